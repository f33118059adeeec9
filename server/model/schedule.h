/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_SCHEDULE_H
#define PL_MODEL_SCHEDULE_H

#include "model/item.h"

/**
 * A *scheduled call* is an item of a table with `is_schedule`. Its run deletes that item in the procedure's own transaction, so it
 * takes effect once, however often it is submitted.
 *
 *     {"Owner": "ann", "Call": "erase/account", "Args": {"user": "ann"}, "At": 1800086400.25}
 *
 * It has an entry among its table's expiries (engine/execute/expiry.h). In the place of the second, that has a *slot*: 16 bits of a
 * hash of the procedure's name, and 48 bits of milliseconds.
 */
#define PL_SCHEDULE_CALL     "Call" /* the procedure, a slash and the key */
#define PL_SCHEDULE_ARGS     "Args"
#define PL_SCHEDULE_AT       "At"
#define PL_SCHEDULE_RETRIES  "Retries"
#define PL_SCHEDULE_ATTEMPTS "Attempts"
#define PL_SCHEDULE_ERROR    "Error"
#define PL_SCHEDULE_DEAD_AT  "DeadAt"
#define PL_SCHEDULE_INDEX    "Dead"

constexpr int64_t PL_SCHEDULE_SECONDS_END = 100'000'000'000;
constexpr int64_t PL_SCHEDULE_RETRIES_MAX = 10'000;
constexpr unsigned PL_SLOT_TIME_BITS = 48;
constexpr uint64_t PL_SLOT_TIME_MASK = (UINT64_C(1) << PL_SLOT_TIME_BITS) - 1;

/** What a call is to do, as views of its item. */
struct pl_scheduled_call {
    struct pl_bytes procedure;
    struct pl_item args;
    int64_t at_ms, retries, attempts;
};

/** NULL, or what is wrong with the item. `out` is set either way. */
const char *pl_schedule_read(struct pl_item item, struct pl_scheduled_call *out);

/** False for a dead letter. A malformed item is due at once, so that it becomes one. */
bool pl_schedule_slot(struct pl_item item, uint64_t *slot);

/** Build in `buf` what `item` becomes after a failure: a later call, or with `is_final` or after its last retry a dead letter. */
[[nodiscard]] int pl_schedule_after_failure(struct pl_item item, const char *error, bool is_final,
                                            int64_t now_ms, struct pl_arena *arena, struct pl_buf *buf,
                                            struct pl_item *out);

/** The item for which a CALL was submitted. The call does nothing unless the table still has exactly this. */
struct pl_due_call {
    struct pl_bytes table;
    struct pl_item key, item;
    struct pl_item replacement; /* if it has bytes, the call only puts this, and runs no procedure */
};

#endif
