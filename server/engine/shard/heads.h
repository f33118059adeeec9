/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_HEADS_H
#define PL_ENGINE_SHARD_HEADS_H

#include "engine/records/counters.h"
#include "engine/records/sequence.h"
#include "storage/raft/group.h"
#include "storage/raft/state_transfer.h"
#include "storage/store/state.h"

/** Where a partition stands: its changes are numbered from 1 on, and none is left out. */
struct pl_head {
    uint64_t last;    /* the newest that was appended */
    uint64_t applied; /* the newest that every read sees */
};

/**
 * What a shard stores about its partitions besides their items, as records of kind HEAD. They are written
 * only with a checkpoint; after it the journal has the changes. They are this node's own, like that of kind
 * GROUP, which only a member of a cluster has:
 *
 *     partition u16 ▸ HEAD ▸ 0 u32         applied u64 ▸ sequence floor + 1 u64 ▸ last sequence u64
 *     partition u16 ▸ HEAD ▸ id u32        items i64 ▸ bytes i64 of that table or index
 *     partition u16 ▸ GROUP                index u64 ▸ term u64 ▸ members (storage/raft/entry.h): so much of the log
 *     partition u16 ▸ GROUP ▸ 1 u8         has all pages u8 ▸ whole at u64 ▸ last key: only while it is copied
 *
 * Between the stages of a flush, the last record is the *flush mark*: a copy that has all pages, and whose last key is one byte, which no
 * real key is. Releases without stages take it for a copy, and so serve nothing before they have applied the flush's entries.
 */
struct pl_heads {
    uint32_t partition_count;
    struct pl_head *at; /* one for each partition */
    struct pl_sequences *sequences;
    struct pl_counters *counters;
    struct pl_group_head *group;    /* not known: there is no such record */
    struct pl_state_transfer *copy; /* not under way: the same */
};

/** True for their keys. */
bool pl_heads_is_in(struct pl_bytes key);

/**
 * A change was found in the journal at the start, and recovery is about to apply it. PL_ECORRUPT when one
 * before it is missing.
 */
int pl_head_replay(struct pl_head *head, const struct pl_journal_record *record, struct pl_reason *why);

/** Load everything. PL_ECORRUPT with a sentence. */
int pl_heads_load(const struct pl_heads *heads, struct pl_txn *txn, struct pl_reason *why);

/** Write what has changed; counts that are 0 are removed. Call pl_counters_mark_stored() when all of it was written. */
int pl_heads_write(const struct pl_heads *heads, struct pl_state *state);

enum { PL_FLUSH_MARK_BYTES = 14 };

/** The rules for a flush of the entries up to `index`, which is 0 on a single server. The result has views of `room`. */
struct pl_flush_stages pl_heads_flush_stages(uint64_t index, uint8_t room[PL_FLUSH_MARK_BYTES]);

/** For a copy of the state (storage/raft/state_transfer.h): append them as records, without what concerns only this node. */
int pl_heads_pack(const struct pl_heads *heads, struct pl_buf *out);

/** Take those of another node in place of one's own. After a failure they are of no use until this succeeds. PL_ECORRUPT. */
int pl_heads_unpack(const struct pl_heads *heads, struct pl_bytes records);

/* ---- for a restore ---- */

enum { PL_HEAD_BYTES = 24 };

/**
 * The value to restore for a record of a backup, which may be a view of `room`. A partition's sequence floor is raised beyond any
 * number that the original database can have used until `now_ms`. So a position from after the backup skips no new record.
 */
struct pl_bytes pl_heads_restored_value(struct pl_bytes key, struct pl_bytes value, int64_t now_ms,
                                        uint8_t room[PL_HEAD_BYTES]);

/** Add the record to `counters`, if it is one of theirs. PL_ECORRUPT, PL_ENOMEM. */
int pl_heads_count_restored(struct pl_bytes key, struct pl_bytes value, struct pl_counters *counters);

#endif
