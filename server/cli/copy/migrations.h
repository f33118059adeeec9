/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_COPY_MIGRATIONS_H
#define PL_CLI_COPY_MIGRATIONS_H

#include "cli/copy/copy.h"

/**
 * A Perilune table remembers its finished migrations by name. A target without those names would run them again on the copied
 * items, as soon as it gets the source's module.
 */

/** Add the source's names to a CreateTable request. Other servers skip the member. */
void pl_copy_migrations_define(const struct pl_copy_table *table, cJSON *request);

/**
 * Check the last descriptions, of which the target's may be missing. PL_EINVALID: the source has an unfinished migration or does not
 * list the names, or a Perilune target lacks one. A command that only compares always passes.
 */
int pl_copy_migrations_check(const struct pl_copy_table *table, struct pl_reason *why);

#endif
