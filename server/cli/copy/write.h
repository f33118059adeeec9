/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_COPY_WRITE_H
#define PL_CLI_COPY_WRITE_H

#include "cli/copy/copy.h"

/**
 * Every write to the target goes through here. It writes rows that were just read from the source, but only if that is
 * still the same table, and deletes only what it has deleted. --repair reads the rows back, so it passes only a slice.
 * This overwrites `rows`.
 */
int pl_copy_write(struct pl_copy_table *table, struct pl_copy_row *rows, size_t count, struct pl_reason *why);

/** Remove the rows that the source lacks, but is not known to have deleted. Returns how many are left. */
size_t pl_copy_drop_unproven_deletes(struct pl_copy_row *rows, size_t count);

#endif
