/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_REPLICA_LAG_H
#define PL_NODE_REPLICA_LAG_H

#include <stdint.h>

enum { PL_LAG_SAMPLES_MAX = 64 };

/**
 * How long a member of a cluster is behind the log that it hears, as time: people cannot judge numbers of entries. Zeroes are an
 * empty one.
 */
struct pl_lag {
    struct {
        uint64_t entry; /* the newest that had come */
        uint64_t at_ms; /* at this time */
    } samples[PL_LAG_SAMPLES_MAX];
    uint32_t count; /* of what is not applied yet, oldest first */
};

/** `newest` is the last entry of the log here, now. */
void pl_lag_note(struct pl_lag *lag, uint64_t newest, uint64_t applied, uint64_t now_ms);

/** How long ago the oldest entry came that is not applied. 0: all are. A long time may be too long, for samples are thinned out. */
uint64_t pl_lag_ms(const struct pl_lag *lag, uint64_t now_ms);

#endif
