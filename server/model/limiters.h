/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_LIMITERS_H
#define PL_MODEL_LIMITERS_H

#include "model/tables.h"

#include <pthread.h>

/**
 * The allowances of a cluster's node, by the id of their table or global index. Each has the whole rate, and all replicas on
 * the node use the same. In a ring, each node reports four times a second what it has taken, and the others take that too:
 *
 *     replicas ─▸ allowance ─▸ report ══ PL_FRAME_CHARGES ══▸ hear ─▸ allowance ◂─ replicas
 *
 * Between two reports the nodes may together admit too much, which becomes debt. A report also says what the sender has left,
 * and the lowest figure counts. That corrects lost reports, and the full bucket of a node that has restarted.
 *
 *     report   for each table or index that was used or throttled: id u32 ▸ read ▸ write
 *     read, write   units u64 ▸ halves u64 ▸ left_ns i64, little-endian, as in struct pl_allowance_report
 *
 * Any thread may call these functions. Requests do not take the lock.
 */
struct pl_limiters {
    pthread_mutex_t lock;
    struct pl_limiter *each; /* sorted by id */
    uint32_t count, capacity;
    /* Of the catalog that has set the rates. */
    uint64_t catalog_version;
    uint32_t group;
};

/** `limiters` is zeroed. */
void pl_limiters_init(struct pl_limiters *limiters);
void pl_limiters_deinit(struct pl_limiters *limiters);

/** Like pl_table_share(), but the table gets the node's allowances. PL_ENOMEM. */
int pl_limiters_share(struct pl_limiters *limiters, struct pl_table *table);

/** Call pl_table_provision() for the tables of a group's replica, unless another replica has newer ones. */
void pl_limiters_provision(struct pl_limiters *limiters, const struct pl_tables *tables, uint32_t group,
                           bool all_enforced, uint64_t now_ns);

/**
 * Append the next report, which is empty if nothing has happened, and free the allowances that no table uses. Failures show
 * in pl_buf_status().
 */
void pl_limiters_report(struct pl_limiters *limiters, uint64_t now_ns, struct pl_buf *out);

/** Apply another node's report. Unknown ids and an incomplete last entry are ignored. */
void pl_limiters_hear(struct pl_limiters *limiters, struct pl_bytes report, uint64_t now_ns);

#endif
