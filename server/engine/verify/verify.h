/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_VERIFY_VERIFY_H
#define PL_ENGINE_VERIFY_VERIFY_H

#include "engine/records/transit.h"
#include "engine/records/write_view.h"
#include "engine/verify/verify_sums.h"
#include "model/tables.h"

/**
 * Compares all stored data with each other, on one snapshot. It checks every value's checksum, every item's
 * form and place, and every item's entry in every index. In the other direction, it checks the item of every
 * index entry, of every expiry and of every stored place of a function's entry. It also checks the size of
 * collections, versions, histories, backups, stream records, what triggers keep, and the counters. It only reads, and may take long, so it
 * runs on a worker.
 *
 * An active global index is compared by sums (verify_sums.h). If all its entries are here and the sums differ, the table is
 * checked once more with lookups, which name the faults.
 *
 * The counters are those of the same moment as the snapshot: see pl_shard_on_checkpoint().
 */
struct pl_verify {
    struct pl_snapshot *snapshot; /* renewed, of a state that does not change */
    const struct pl_tables *tables;
    struct pl_counters *counters;
    uint32_t partition_count;
    const struct pl_ownership
        *ownership; /* other partitions may be incoming or half deleted. NULL: it owns all */
    /* Not NULL: all groups' snapshots are of one moment, with all queued entries delivered. See pl_index_sums_write(). */
    struct pl_buf *sums;
    bool has_narrow_sums; /* as in 0.7.0 */
    /*
     * For passing_check.h, in place of `counters` and `sums`. The owned partitions must be neighbours. `found_counts` receives each
     * struct pl_found_count. `balances` has a struct pl_index_balance for each active global index, to which its sums are added.
     */
    struct pl_buf *found_counts, *balances;
    /* Found. */
    struct pl_transit transit;
    bool skips_indexes; /* a global index was not compared with its table, and has no sums */
    uint64_t items, entries, expiries, stream_records, size_bytes, faults;
    struct pl_buf *sentences; /* one line for each of the first hundred faults */
};

/** 0 when everything was read, even if it has faults: see `faults`. PL_ENOMEM, PL_EIO when it could not be read. */
int pl_verify(struct pl_verify *verify);

enum pl_count_comparison { PL_COUNT_ITEMS_AND_BYTES, PL_COUNT_ITEMS, PL_COUNT_ITEMS_AT_MOST };

/** What the counters of `id` must say of the partitions from `first` to `last`. */
struct pl_found_count {
    uint32_t id;
    uint16_t first, last;
    enum pl_count_comparison comparison;
    int64_t items, size_bytes;
};

bool pl_found_count_agrees(const struct pl_found_count *found, struct pl_counters *counters);

/* --- shared by its files --- */

bool pl_verify_owns(const struct pl_verify *verify, uint32_t partition);

/** False if the counter of one partition disagrees with what was found. */
bool pl_verify_count(struct pl_verify *verify, uint32_t id, uint16_t partition,
                     enum pl_count_comparison comparison, int64_t items);

/** The same for the sum over the owned partitions, which `counted` then has. */
bool pl_verify_total(struct pl_verify *verify, uint32_t id, int64_t items, int64_t size_bytes,
                     struct pl_count *counted);

/** Count a fault, and describe it unless there are enough descriptions. */
void pl_verify_fault(struct pl_verify *verify, const char *format, ...) __attribute__((format(printf, 2, 3)));

/** Every record of every stream, the closed ones too: readable, and in its item's partition. */
int pl_verify_streams(struct pl_verify *verify);

/** A global table: each item has one live version, and each version one entry in the list of changes. */
int pl_verify_versions(struct pl_verify *verify, const struct pl_write_view *view,
                       const struct pl_table *table);

/** A unique index: the count of each value is right, and is 1 once the index is complete. */
int pl_verify_unique(struct pl_verify *verify, const struct pl_write_view *view, const struct pl_table *table,
                     const struct pl_index *index);

/** A ranked index: its records count exactly its entries. */
int pl_verify_ranks(struct pl_verify *verify, const struct pl_table *table, const struct pl_index *index);

/** A unique global index: its claims name the owners of its entries. No entry or committed transaction may be under way. */
int pl_verify_claims(struct pl_verify *verify, const struct pl_write_view *view, const struct pl_table *table,
                     const struct pl_index *index);

/** A table with a history: its records are readable, in order, in their items' partitions, and counted. */
int pl_verify_history(struct pl_verify *verify, const struct pl_table *table);

/** Every trigger's positions and dead letters: readable, and as many dead letters as are counted. */
int pl_verify_triggers(struct pl_verify *verify);

/** Count the records of queues and transactions between groups, and verify their form. */
int pl_verify_transit(struct pl_verify *verify);

/** A copy of the counters, for pl_verify. */
int pl_counters_copy(struct pl_counters *counters, struct pl_counters **out);

#endif
