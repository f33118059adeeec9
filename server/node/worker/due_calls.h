/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_WORKER_DUE_CALLS_H
#define PL_NODE_WORKER_DUE_CALLS_H

#include "engine/records/due_notes.h"
#include "engine/script/diagnostics/log.h"
#include "node/router/router.h"

/**
 * Submits a group's scheduled calls (model/schedule.h) when they are due, as ordinary calls. A second submission is harmless, so
 * nothing here is stored or agreed on. Each procedure has a *lane*, with a cursor in each partition:
 *
 *     the shard's notes ─▸ cursors ─▸ an entry that is due ─▸ flight: get the item ─▸ CALL ─▸ is the entry gone?
 *                                                                                      └─ failed ─▸ CALL that replaces the item
 *
 * It belongs to the thread of one router, which is the dispatcher's (tasks.h), except where a function says otherwise.
 */
struct pl_due_calls;

/** With `is_serial`, each dispatch starts only one more call of a procedure, so that they end in order. NULL: no memory. */
struct pl_due_calls *pl_due_calls_new(struct pl_clock clock, bool is_serial);
/** No router may still have one of its calls. NULL is allowed. */
void pl_due_calls_free(struct pl_due_calls *calls);

/** The replica whose calls they are. It is the same in each dispatch. */
struct pl_due_source {
    struct pl_router *router;
    struct pl_due_notes *notes;
    uint32_t partition_count;
    struct pl_script_log *log; /* NULL: failures are not logged */
};

/**
 * Submit what is due, or with a `term` of 0 nothing. Returns the milliseconds until there may be more to do. Call it again
 * before that if the router has returned a call, the shard has new notes, or the term has changed.
 */
uint64_t pl_due_calls_dispatch(struct pl_due_calls *calls, struct pl_due_source source, uint64_t term);

/** True while the router has some of its calls. */
bool pl_due_calls_are_under_way(const struct pl_due_calls *calls);

/** True once all calls that are due at `wall_ms` have run or have to wait, apart from those of new notes. Any thread. */
bool pl_due_calls_have_run(struct pl_due_calls *calls, int64_t wall_ms);

/** The dead letters of a table in these partitions; 0 unless it is a schedule. Any thread. */
int64_t pl_due_calls_count_dead(struct pl_counters *counters, const struct pl_table *table,
                                struct pl_span span);

/** Add `schedule` to the STATS of such a table. Any thread. */
void pl_due_calls_stats(struct pl_due_calls *calls, struct pl_counters *counters,
                        const struct pl_table *table, struct pl_span span, struct cJSON *json);

#endif
