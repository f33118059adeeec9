/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_MAINTENANCE_TRIM_H
#define PL_ENGINE_MAINTENANCE_TRIM_H

#include "engine/execute/writer.h"

/** Deletes stream records after their retention, and forgets closed streams. Starts as zeroes with `retention_ms`. */
struct pl_trim {
    uint32_t retention_ms;
    uint32_t stream_id; /* the round's next stream has this id or a higher one; 0: between two rounds */
    uint32_t partition;
    uint64_t round_ns; /* when the last round began; 0: there was none */
};

/** The view must be renewed. Returns 1 if the round goes on, 0 if it is over or not due, or an error. */
int pl_trim_step(struct pl_trim *trim, struct pl_writer *writer);

#endif
