/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_REPOSITORY_READ_AHEAD_H
#define PL_CLI_REPOSITORY_READ_AHEAD_H

#include "cli/repository/repository.h"

/**
 * Downloads a series of objects on a few threads, and hands them over in order. A week of an archive has over 100,000 small
 * objects, so a restore would otherwise mostly wait for round trips. Each thread has its own connection, and holds one object.
 */
struct pl_object_read_ahead;

struct pl_object_read_ahead_series {
    uint64_t first, last;
    /** Called on the threads. */
    void (*name)(const void *state, uint64_t number, char out[PL_REPOSITORY_NAME_MAX]);
    const void *state;
};

/** `options` and the series' state must outlive it. */
int pl_object_read_ahead_open(const struct pl_repository_options *options,
                              const struct pl_object_read_ahead_series *series,
                              struct pl_object_read_ahead **out, struct pl_reason *why);

/** Wait for the next object of the series, which must have one more. Returns as pl_repository_get(). */
int pl_object_read_ahead_take(struct pl_object_read_ahead *ahead, struct pl_buf *out, struct pl_reason *why);

/** Ends the downloads that are under way. NULL is allowed. */
void pl_object_read_ahead_close(struct pl_object_read_ahead *ahead);

#endif
