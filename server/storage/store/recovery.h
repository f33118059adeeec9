/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_RECOVERY_H
#define PL_STORAGE_STORE_RECOVERY_H

#include "storage/disk/datadir.h"
#include "storage/journal/journal.h"
#include "storage/store/checkpoint.h"
#include "storage/store/store.h"

/**
 * Recovery opens a shard's files. Every start takes the same path, after a clean stop, `kill -9` or power
 * loss, so the path is tested all the time.
 *
 *     open the journal   its torn tail is cut; the last CHECKPOINT record is found
 *     check the file     it is long enough, and belongs to this directory
 *     put meta back      both meta pages as of the checkpoint, and sync
 *     verify             as many pages as the options say; all, when the file is small or a copy
 *     open the store     with the pieces that it lists, and pin the checkpoint's state before the first write
 *     replay             the journal's records after the checkpoint, into the caller's memory
 *
 * It can be interrupted at any point without a loss: the next start takes the same path again.
 *
 * A new shard is made in three steps. The store is made under another name, synced and renamed. Then the journal is
 * made, and then a first CHECKPOINT record is made durable. When this was interrupted before the last step, the start
 * finds a shard without any record, and makes it again.
 */

/**
 * One replayed record, of kind CHANGE, in order. Records that the checkpoint holds already are not passed.
 * Keep its result in memory for the next flush; `store` is as of the checkpoint. A result that is not 0 ends
 * recovery with that result. PL_ENOTFOUND must not be returned.
 */
typedef int (*pl_recovery_replay_fn)(void *arg, struct pl_store *store,
                                     const struct pl_journal_record *record);

struct pl_recovery_options {
    struct pl_store_options store;     /* `create` is not read */
    struct pl_journal_options journal; /* `disk` is not read */
    uint64_t verify_pages;    /* verify so many pages before LMDB reads them; 0: 4096; UINT64_MAX: all */
    uint64_t piece_bytes;     /* see struct pl_store_run_options */
    uint64_t dirty_bytes_max; /* of one transaction of a flush; 0: 4 MiB */
    const struct pl_logger *logger; /* may be NULL */
    pl_journal_visit_fn
        visit; /* sees every record of the journal before anything else is done; may be NULL */
    void *visit_arg;
    struct pl_rescue
        *rescue; /* open a copy of what is readable (rescue.h). Only with a read-only disk; may be NULL */
};

/** A shard's files, open. Close with pl_recovery_close(), or part by part: checkpoint, journal, store. */
struct pl_recovered {
    struct pl_store *store;
    struct pl_journal *journal;
    struct pl_checkpoint *checkpoint;
    struct pl_scratch_disk *scratch; /* has what a rescue has read of a damaged journal; else NULL */
    uint64_t replay_from;            /* where the checkpoint said to begin */
    uint64_t replayed_records;
    bool created; /* the shard is new */
};

/**
 * Open shard `shard` of `dir` with the state of its last durable write. `disk` and `dir` outlive the result.
 * On failure nothing is left open.
 *
 * PL_ECORRUPT: the files are damaged or do not belong together; `why` says which and where. PL_EFORMAT:
 * written by a newer version. Also whatever `body` returned, and PL_EIO, PL_EFULL, PL_ENOMEM.
 */
int pl_recovery_open(const struct pl_disk *disk, const struct pl_datadir *dir, uint32_t shard,
                     const struct pl_recovery_options *options, pl_recovery_replay_fn body, void *arg,
                     struct pl_recovered *out, struct pl_reason *why);

/** Nothing in flight on any worker. Zeroed is allowed. */
void pl_recovery_close(struct pl_recovered *recovered);

/**
 * Make a whole checkpoint in the calling thread, journal record included. This is for a clean stop, so that
 * the next start replays nothing, and for programs without workers. The journal must have nothing in flight,
 * and the store must hold all its records.
 */
int pl_recovery_checkpoint(struct pl_recovered *recovered, struct pl_reason *why);

/** The same of a store that lacks what the journal has from `replay_from` on. */
int pl_recovery_checkpoint_at(struct pl_recovered *recovered, uint64_t replay_from, struct pl_reason *why);

#endif
