/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_ADMISSION_H
#define PL_ENGINE_EXECUTE_ADMISSION_H

#include "base/clock.h"
#include "model/operation.h"

/**
 * Decides whether a provisioned table, or one of its global indexes, has capacity left for a request
 * (model/allowance.h), and charges what the request used:
 *
 *     read, or write of the table ─▸ evaluate ─▸ write of each global index that changes ─▸ commit ─▸ charge
 *
 * A rate that is only described refuses no request. A table on demand costs one comparison. A read is
 * admitted where it runs, and a write at its partition's leader.
 */

/** `index` is NULL for the table itself. 0, or PL_ETHROUGHPUT with DynamoDB's sentence in `why`. Any thread. */
int pl_admission_read(const struct pl_table *table, const struct pl_index *index,
                      const struct pl_clock *clock, struct pl_reason *why);

/** The table's own part of a write, before it is evaluated. */
int pl_admission_write(const struct pl_table *table, const struct pl_clock *clock, struct pl_reason *why);

/**
 * The second part of a write. An index whose entries the write changes (`touched` lists them) must have
 * capacity left, or the whole write is refused. Call it before anything is committed.
 */
int pl_admission_indexes(const struct pl_table *table, const struct pl_capacity *touched,
                         const struct pl_clock *clock, struct pl_reason *why);

/**
 * May a new index be filled further? Only while it has capacity left. Its entries are charged like any write;
 * reading the items is free. A local index is filled free of charge.
 */
bool pl_admission_fills(const struct pl_index *index, const struct pl_clock *clock);

/** Charge what was used; the table pays for its local indexes. `used` says whether it was read or written. */
void pl_admission_charge(const struct pl_table *table, const struct pl_capacity *used,
                         const struct pl_clock *clock);

/** False if the table is on demand, or its rates are only described. */
bool pl_admission_is_enforced(const struct pl_table *table);

/** What a run has used that may yet be abandoned. Zeroes are an empty list, and its owner frees `entries`. */
struct pl_deferred_charges {
    struct pl_buf entries;
};

/** Add the charge to `deferred`. If that is NULL or gets no memory, this is pl_admission_charge(). */
void pl_admission_defer(const struct pl_table *table, const struct pl_capacity *used,
                        const struct pl_clock *clock, struct pl_deferred_charges *deferred);

/** True if one of the charges would leave an enforced rate without capacity. */
bool pl_deferred_charges_use_all(const struct pl_deferred_charges *deferred, uint64_t now_ns);

/** Empty the list. With `charges` its entries are charged, and otherwise they are dropped. */
void pl_deferred_charges_end(struct pl_deferred_charges *deferred, bool charges,
                             const struct pl_clock *clock);

#endif
