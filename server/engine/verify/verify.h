/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_VERIFY_VERIFY_H
#define PL_ENGINE_VERIFY_VERIFY_H

#include "engine/records/transit.h"
#include "engine/records/write_view.h"
#include "model/tables.h"

/**
 * Compares all stored data with each other, on one snapshot. It checks every value's checksum, every item's
 * form and place, and every item's entry in every index. In the other direction, it checks the item of every
 * index entry, of every expiry and of every stored place of a function's entry. It also checks the size of
 * collections, versions, histories, backups, stream records, what triggers keep, and the counters. It only reads, and may take long, so it
 * runs on a worker.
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
    /* Not NULL: all groups' snapshots are of one moment, with all queued entries delivered. See pl_verify_write_sums(). */
    struct pl_buf *sums;
    /* Found. */
    struct pl_transit transit;
    bool skips_indexes; /* a global index was not compared with its table, and has no sums */
    uint64_t items, entries, expiries, stream_records, size_bytes, faults;
    struct pl_buf *sentences; /* one line for each of the first hundred faults */
};

/** 0 when everything was read, even if it has faults: see `faults`. PL_ENOMEM, PL_EIO when it could not be read. */
int pl_verify(struct pl_verify *verify);

/* --- shared by its files --- */

bool pl_verify_owns(const struct pl_verify *verify, uint32_t partition);

/** What the counters say of the owned partitions. */
struct pl_count pl_verify_counted(const struct pl_verify *verify, uint32_t id);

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

/**
 * A group has only some of a global index's entries and items. So for each partition it adds up the hashes of the entries that
 * its items should have there, and subtracts those that it finds. Over all groups, each such sum must be 0. This appends them to
 * `verify->sums` as a JSON member and a comma: "Table/Index":[0,..],
 */
void pl_verify_write_sums(struct pl_verify *verify, const struct pl_table *table,
                          const struct pl_index *index, const uint32_t *sums);

/** A copy of the counters, for pl_verify. */
int pl_counters_copy(struct pl_counters *counters, struct pl_counters **out);

#endif
