/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_MAINTENANCE_TRIM_H
#define PL_ENGINE_MAINTENANCE_TRIM_H

#include "engine/execute/writer.h"

/** The trigger with the oldest record that is kept beyond the retention. */
struct pl_trim_holder {
    uint32_t table_id, trigger_id; /* 0: there is none */
    int64_t oldest_ms;
};

/**
 * Trims stream records after their retention, and forgets closed streams. Records in a trigger's backlog are not deleted.
 * Starts as zeroes with `retention_ms`.
 */
struct pl_trim {
    uint32_t retention_ms;
    uint32_t stream_id; /* the round's next stream has this id or a higher one; 0: between two rounds */
    uint32_t partition;
    uint64_t round_ns;                         /* when the last round began; 0: there was none */
    struct pl_trim_holder holder, next_holder; /* as of the last complete round, and of this one so far */
};

/** The view must be renewed. Returns 1 if the round goes on, 0 if it is over or not due, or an error. */
int pl_trim_step(struct pl_trim *trim, struct pl_writer *writer);

#endif
