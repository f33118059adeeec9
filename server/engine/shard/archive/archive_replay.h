/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_ARCHIVE_REPLAY_H
#define PL_ENGINE_SHARD_ARCHIVE_REPLAY_H

#include "engine/archive/chunk.h"
#include "engine/archive/stamp.h"
#include "engine/shard/shard.h"

/**
 * Rebuilds one group's state at `at_ms` from its chunks, in a new shard that never has a turn. The pages of a base are of different
 * moments, but the log from the heads on puts that right, as in a state transfer (storage/raft/state_transfer.h).
 *
 * Set the first two fields, and zero the rest. One thread uses it.
 */
struct pl_group_replay {
    struct pl_shard *shard;
    int64_t at_ms;

    bool has_heads, has_pages;
    struct pl_key after; /* the last key of the pages so far */
    int64_t base_ms;     /* the pages show no later change */
    struct pl_archive_cursor cursor;
    int64_t next_ms; /* the rest of the log has no earlier change */
};

/** Add the next chunk. Log that is too old or too new is skipped. PL_ECORRUPT: it is damaged, or does not join. PL_ENOMEM. */
int pl_group_replay_add(struct pl_group_replay *replay, const struct pl_archive_chunk *chunk,
                        struct pl_reason *why);

/** The memory that pl_group_replay_flush() would free. */
size_t pl_group_replay_memory_bytes(const struct pl_group_replay *replay);
/** Move what was added into the store. Waits for the disk. PL_EFULL, PL_EIO, PL_ENOMEM. */
int pl_group_replay_flush(struct pl_group_replay *replay, struct pl_reason *why);

/** True if it has all pages, and all changes up to `at_ms`. It may still have later ones: see `base_ms`. */
bool pl_group_replay_is_complete(const struct pl_group_replay *replay);

/** Make a complete shard ready for a backup. `heir` gets the group to which it has handed off a partition, or else its own. */
int pl_group_replay_finish(struct pl_group_replay *replay, uint16_t *heir, struct pl_reason *why);

#endif
