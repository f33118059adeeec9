/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_CHECKPOINT_H
#define PL_STORAGE_STORE_CHECKPOINT_H

#include "base/bytes.h"

#include "storage/disk/disk.h"
#include "storage/journal/journal.h"
#include "storage/store/store.h"

/**
 * Commits to the store do not wait for the disk, so after a power loss its file is a mixture of old and new
 * pages. A checkpoint makes one state of it, T, safe:
 *
 *     worker   pl_checkpoint_begin     pins T: no page of it is written again; copies its two meta pages
 *     worker   pl_checkpoint_run       write-back, paced, then one fdatasync: all pages of T are on disk
 *     shard    pl_checkpoint_payload   ▸ append as a CHECKPOINT record, sealed and synced with the rest
 *     shard    pl_checkpoint_finish    once that record is durable: releases the state before T,
 *                                      and says from where on the journal is still needed
 *
 * Recovery restores T's meta pages and replays the journal from there. Between begin and finish two states
 * are pinned, T and the one before. So the newest durable CHECKPOINT record always names a state that is
 * pinned. Without the pins, half of all power losses would break the file.
 *
 * The worker is the one that has just flushed T into the store (state.h). All other calls come from the
 * shard's thread. Begin, run and finish (or abandon) follow each other. A failure of pl_checkpoint_run() is
 * final: the disk may have dropped what it failed to write, so the shard stops taking writes.
 */
struct pl_checkpoint;

/**
 * Open the checkpoints of `store`, whose file has the identity `id` (PL_CHECKPOINT_ID_BYTES). All three
 * outlive them. This pins the newest state at once, so call it before the first write transaction.
 * pl_recovery_open() does this.
 */
int pl_checkpoint_open(const struct pl_disk *disk, struct pl_store *store, const uint8_t *id, uint32_t shard,
                       struct pl_checkpoint **out, struct pl_reason *why);

/** Nothing may be in flight on a worker. Releases the pins, so the store must be closed next. NULL is allowed. */
void pl_checkpoint_close(struct pl_checkpoint *checkpoint);

/**
 * Worker: begin a checkpoint, between write transactions. `replay_from` is the journal position of the first
 * record that the store does not hold yet. PL_EINUSE: one is under way.
 */
int pl_checkpoint_begin(struct pl_checkpoint *checkpoint, uint64_t replay_from, struct pl_reason *why);

/** Before begin: set `is_partial` (see below) for the checkpoints from now on. */
void pl_checkpoint_set_partial(struct pl_checkpoint *checkpoint, bool is_partial);

/** Worker: write the state to disk and wait until it is there. */
int pl_checkpoint_run(struct pl_checkpoint *checkpoint, struct pl_reason *why);

/** After run: the bytes of the CHECKPOINT record are appended to `out`. */
void pl_checkpoint_payload(const struct pl_checkpoint *checkpoint, struct pl_buf *out);

/** The record is durable. Journal records before `keep_from` are no longer needed (pl_journal_trim()). */
void pl_checkpoint_finish(struct pl_checkpoint *checkpoint, uint64_t *keep_from);

/** It failed, or will not be recorded: recovery will use the state before. */
void pl_checkpoint_abandon(struct pl_checkpoint *checkpoint);

/** True from begin until finish or abandon. */
bool pl_checkpoint_busy(const struct pl_checkpoint *checkpoint);

/** The state that is pinned and durable. */
uint64_t pl_checkpoint_txn_id(const struct pl_checkpoint *checkpoint);

/* ---- what the record says, for recovery.h ---- */

enum {
    PL_CHECKPOINT_ID_BYTES = 16,
    PL_CHECKPOINT_META_BYTES = 152 /* page header and meta: all that LMDB reads of a meta page */
};

struct pl_checkpoint_facts {
    uint8_t id[PL_CHECKPOINT_ID_BYTES];
    uint32_t shard;
    uint32_t page_bytes;
    uint64_t txn_id;
    uint64_t last_page; /* the file has at least (last_page + 1) * page_bytes */
    uint64_t replay_from;
    bool
        is_partial; /* the store has some keys of later records, so it is consistent only after their replay */
    uint8_t meta[2][PL_CHECKPOINT_META_BYTES];
};

/** Append the payload that has these facts to `out`. */
void pl_checkpoint_write(const struct pl_checkpoint_facts *facts, struct pl_buf *out);

/** Append a CHECKPOINT record, and wait until it is durable. Only while no other thread uses the journal. */
int pl_checkpoint_append(struct pl_journal *journal, struct pl_bytes payload, uint64_t index,
                         struct pl_reason *why);

/** PL_EFORMAT: the two meta pages of the store at `path` are in another format of LMDB. Damage is left to other checks. */
int pl_checkpoint_check_format(const char *path, const uint8_t *meta, const uint8_t *other_meta,
                               struct pl_reason *why);

/** PL_EFORMAT: written by a newer version. PL_ECORRUPT: no checkpoint at all, or one that contradicts itself. */
int pl_checkpoint_read(struct pl_bytes payload, struct pl_checkpoint_facts *out, struct pl_reason *why);

#endif
