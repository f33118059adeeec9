/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_STAMPS_H
#define PL_ENGINE_SHARD_STAMPS_H

#include "engine/archive/shared_time.h"
#include "engine/archive/stamp.h"
#include "engine/shard/shard.h"
#include "storage/ring/rpc.h"

/** A ring's step that waits until the archive has the log up to `through_ms`. */
struct pl_archive_wait {
    int64_t through_ms;
    uint64_t began_ns;
};

/**
 * While a database is archived, each leader puts a stamp (engine/archive/stamp.h) before a change whenever its time has advanced.
 * That time is the wall clock's, or the latest that another group has told it, whichever is later. A group tells its time with
 * everything that it says to others, so no effect has an earlier time than its cause:
 *
 *     PL_GROUP_RPC_STAMPED   time u64 ▸ the RPC, with its own head
 *     a leader's report      `stamp_ms` (storage/ring/board.h)
 *     the ring metadata      `stamp_ms` (storage/ring/metadata.h)
 *     a worker's request     and its reply, by way of `shared` (daemon/forward/stamped.h)
 *
 * A group that has never had a stamp begins when it is first told a time. That is how a new group of a ring joins the archive.
 */
struct pl_stamper {
    struct pl_stamp last; /* that was appended */
    int64_t heard_ms;
    struct pl_shared_time *shared; /* may be NULL */
    uint64_t modules_hash;         /* of a single server's set in the log; 0: none */
    struct pl_buf change;

    int64_t archived_ms; /* as the archiver has last told this leader */
    struct pl_archive_wait
        after_move; /* a dissolved group is not removed, or its last handoff would be missing */
    struct pl_archive_wait
        after_members; /* the lead is not handed over, because the log of a new replica begins too late */
};

/** Call this before the first turn. `time` outlives the shard. */
void pl_shard_share_time(struct pl_shard *shard, struct pl_shared_time *time);

/** This replica is about to lead, and all of its log is applied. PL_ENOMEM, PL_EIO, PL_ECORRUPT. */
int pl_shard_load_stamps(struct pl_shard *shard);

/** Begin to stamp, if the leader does not. Fails as pl_shard_write_features(). */
int pl_shard_start_stamps(struct pl_shard *shard, struct pl_reason *why);

/** Call this before a change is appended, while `is_stamping`. It and the next two fail as pl_shard_append(). */
int pl_shard_stamp_if_due(struct pl_shard *shard, struct pl_reason *why);

/** Append a stamp in any case. `flags` are PL_STAMP_CLOSES or PL_STAMP_OFF. */
int pl_shard_stamp(struct pl_shard *shard, unsigned flags, struct pl_reason *why);

/** A single server has its modules in no record, so this appends one if the log lacks the loaded set. */
int pl_shard_archive_modules(struct pl_shard *shard, struct pl_reason *why);

/** The time to tell other groups; 0: it does not stamp. */
int64_t pl_shard_stamp_ms(const struct pl_shard *shard);

/** Another group has told this time, or 0. Call it before acting on what that has said. After a failure, do not act. */
int pl_shard_hear_stamp(struct pl_shard *shard, int64_t stamp_ms);

/** Put the time in front of each RPC of the list. Returns the list without those that lack the memory for it. */
struct pl_group_rpc *pl_shard_stamp_rpcs(struct pl_shard *shard, struct pl_group_rpc *first);

/** If the RPC is stamped, hear its time and step over that. False: drop it. */
bool pl_shard_take_rpc_stamp(struct pl_shard *shard, struct pl_bytes *rpc);

/** Begin one of the stamper's waits, after a step of a move or a change of the members. */
void pl_shard_begin_archive_wait(struct pl_shard *shard, struct pl_archive_wait *wait);

/** True until the archive has the log up to that step, but for at most `patience_ms` after it. */
bool pl_shard_awaits_archive(const struct pl_shard *shard, const struct pl_archive_wait *wait,
                             uint64_t patience_ms);

#endif
