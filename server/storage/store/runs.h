/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_RUNS_H
#define PL_STORAGE_STORE_RUNS_H

#include "storage/store/run_gaps.h"

#include <pthread.h>

/**
 * Keeps a store's lists of runs, and the files of their pieces. Only files of this folder include it.
 *
 * The list is a record of the tree. So each change of it is a commit, and restoring a checkpoint restores its list. A reader holds the list
 * of its transaction, and so does a checkpoint's pin. A piece is deleted when no list that is held names it.
 *
 * Unless a function says otherwise, it is for the thread that writes the store, or for another while that one rests.
 */
struct pl_runs {
    struct pl_store *store;
    struct pl_piece_folder folder;
    char *folder_path;
    struct pl_file *names; /* the folder, to sync its names; NULL: there are no runs yet */
    uint64_t piece_bytes_min;
    uint64_t next_number;
    struct pl_run_list *current; /* NULL: there are no runs yet */
    struct pl_run_gaps gaps;     /* any thread */

    /* For merge.c. */
    bool has_damage;
    uint32_t damaged_count;           /* so many of the oldest runs are no longer merged */
    bool lacked_space;                /* in the last step */
    int64_t owed_bytes;               /* that merges must pass before a flush goes on */
    _Atomic uint64_t discarded_bytes; /* in the current list's pieces */
    _Atomic uint64_t
        skipped_keys; /* by walks in long gaps, since the last merge of all runs above the base */
    _Atomic uint64_t written_bytes, forced_steps; /* see struct pl_store_runs */

    pthread_mutex_t lock;       /* of what follows */
    struct pl_run_list *newest; /* its commit may be under way. The others follow it */
    uint64_t first_txn_id;      /* earlier commits have no list */
    uint64_t disk_bytes;        /* of all lists' pieces */
    uint64_t piece_bytes;       /* at which a new piece is full */
};

/** NULL is allowed. No reader may be left. */
void pl_runs_free(struct pl_runs *runs);

/**
 * Any thread: hold the list of a reader's transaction, which is NULL if it has none. False: that list is gone, because the reader has
 * taken so long to ask. It must be renewed again.
 */
bool pl_runs_hold(struct pl_runs *runs, uint64_t txn_id, struct pl_run_list **out);

static inline void pl_runs_release(struct pl_run_list *list)
{
    atomic_fetch_sub_explicit(&list->reader_count, 1, memory_order_release);
}

static inline void pl_runs_note_skipped(struct pl_runs *runs, uint64_t count)
{
    atomic_fetch_add_explicit(&runs->skipped_keys, count, memory_order_relaxed);
}

/**
 * Sync the names of new pieces, and commit `txn` with `next` as its list. This takes both, also if it fails, and then deletes the pieces
 * that only `next` names. Failures are those of pl_txn_commit().
 */
int pl_runs_commit(struct pl_runs *runs, struct pl_txn *txn, struct pl_run_list *next, struct pl_reason *why);

/** Update `discarded_bytes`, after the store's discards have changed. */
void pl_runs_count_discarded(struct pl_runs *runs);

/** True if a former list is no longer held. */
bool pl_runs_have_garbage(struct pl_runs *runs);
/** Free such lists, and delete the pieces that only they name. */
void pl_runs_collect_garbage(struct pl_runs *runs);

#endif
