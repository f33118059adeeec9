/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_READ_H
#define PL_ENGINE_EXECUTE_READ_H

#include "base/clock.h"
#include "engine/records/inflight.h"
#include "engine/script/sandbox/run_budget.h"
#include "model/operation.h"
#include "storage/store/state.h"

/**
 * Reads: GET, QUERY and SCAN of a prepared operation, on any thread, on that thread's
 * own snapshot. Never waits, never runs a script.
 *
 *     GET     one look-up
 *     QUERY   one walk over the tails of one partition key, within [low, high)
 *     SCAN    a walk in hash order over every partition, or over a segment of the hash space
 *
 * A page ends after `limit` items, or with the item that takes it past 1 MB; items are
 * counted before the filter. A filter that takes long ends it sooner (model/expr/cost.h).
 */
struct pl_read_context {
    struct pl_snapshot *snapshot;    /* renewed */
    struct pl_read_overlay *overlay; /* NULL, except in a direct run (direct.h) */
    uint32_t partition_count;
    struct pl_clock clock;   /* read only for provisioned tables and costly filters */
    struct pl_arena scratch; /* a row's projection; emptied for each row */
    struct pl_buf row_bytes;
    struct pl_deferred_charges *deferred; /* NULL: reads are charged at once (admission.h) */
};

/** With this, a GET or QUERY on the shard's thread also sees the writes in flight. */
struct pl_read_overlay {
    const struct pl_inflight *inflight;
    struct pl_fronts *fronts; /* those that go with `inflight` (engine/records/front.h); may be NULL */
    struct pl_run_budget
        *budget;           /* pays for each record. A read that it does not cover fails with PL_EOVERLOAD */
    bool has_met_write;    /* out: a read has come to a key in flight */
    struct pl_buf records; /* scratch memory, which the owner frees */
};

enum { PL_READ_PAGE_BYTES_MAX = 1 << 20 };

void pl_read_context_deinit(struct pl_read_context *context);

/**
 * Run the operation, if there is capacity for it (engine/execute/admission.h). Rows go to `op->row`, the rest into
 * `op->reply`. Returns the reply's `rc`. Views in the reply are good until the snapshot is reset.
 */
int pl_read(struct pl_read_context *context, struct pl_operation *op);

/** Answer a prepared GET with the item that another group has sent, which has NULL bytes if it is absent. PL_ENOMEM. */
int pl_read_fetched(struct pl_operation *get, struct pl_item item);

/** A row of a table or index. `item` is the entry again, unless the read fetches items. */
struct pl_read_row {
    struct pl_item entry, item;
};

/**
 * Give one row to a prepared QUERY or SCAN, as if it had found it: apply its filter, projection and limit, and count the row in
 * the reply. Returns 1 when the page is full, and has its last key. `context` needs no snapshot.
 */
int pl_read_offer(struct pl_read_context *context, struct pl_operation *op, struct pl_read_row row);

/**
 * A filter would take an attribute that a `project` function has not returned for absent, and so pass what it should hide. Only the
 * rows show that. If the first function is true, a walk checks its rows with the second, which refuses `op` with PL_EINVALID.
 */
bool pl_read_filters_computed(const struct pl_operation *op);
int pl_read_check_filter(struct pl_operation *op, struct pl_read_row row);

/** Adjacent partitions. */
struct pl_span {
    uint16_t first, last;
};

/** The partitions that an operation is sent for: those of its run, or all if it is not routed. */
struct pl_span pl_run_span(const struct pl_asked_run *run, uint32_t partition_count);

/** The partitions that a prepared GET, QUERY or SCAN may read. Of a SCAN, only those within its run count. */
struct pl_span pl_read_span(const struct pl_operation *op, uint32_t partition_count);

/** The hashes that a SCAN covers: [first, last], both included. */
void pl_read_segment(const struct pl_asked_walk *asked, uint64_t *first, uint64_t *last);

/** The place of the item that an entry of a local index belongs to, with its keys in `arena`. PL_ECORRUPT, PL_ENOMEM. */
int pl_read_locate_item(const struct pl_table *table, uint32_t partition_count, struct pl_item entry,
                        struct pl_arena *arena, struct pl_place *out);

/** The items or index entries that a prepared QUERY or SCAN walks over. */
struct pl_keyspace pl_read_keyspace(const struct pl_operation *op, uint32_t partition_count);

#endif
