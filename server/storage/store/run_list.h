/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_RUN_LIST_H
#define PL_STORAGE_STORE_RUN_LIST_H

#include "storage/store/piece_cursor.h"
#include "storage/store/store.h"

#include <stdatomic.h>

/**
 * The sorted runs of a store as of one commit, newest first. The first run that has a key has its value. The last run is the *base*.
 *
 * A merge's output follows its inputs. It grows by a piece in each step, and the inputs' `from` rises to where it has come:
 *
 *     input                 ┊ piece │ piece │
 *     input                 ┊   piece   │  piece  │ piece │
 *     output   │ piece │ piece │
 *                           ▴ position
 *
 * So each step leaves a list with the same values, and the next step may come after a restart, or never.
 */
struct pl_run_key {
    uint16_t len;
    char bytes[PL_STORE_KEY_MAX];
};

enum pl_run_state { PL_RUN_COMPLETE, PL_RUN_MERGES_RUNS, PL_RUN_MERGES_TREE_TOO };

struct pl_run {
    struct pl_piece **pieces; /* in the order of their keys; none only in an output */
    uint32_t piece_count;
    uint64_t bytes, dead_bytes; /* of all its pieces */
    struct pl_run_key from;     /* below it, the run counts as empty */

    /* Of an output. */
    enum pl_run_state state;
    uint32_t input_count;
    struct pl_run_key position; /* the first key that is not merged yet */
};

struct pl_run_list {
    struct pl_run *runs;
    uint32_t count;
    uint64_t kinds;      /* see pl_store_begin_runs() */
    bool tree_has_items; /* keys of those kinds may still be in the tree, which then is older than all runs */
    uint64_t next_number; /* of a piece */

    /* Only in memory, for runs.c. */
    uint64_t flush_count;        /* lists with the same count have the same values */
    uint64_t txn_id, end_txn_id; /* the commits that have this list; the second one is excluded */
    atomic_uint reader_count;
    struct pl_run_list *older;
};

static inline struct pl_bytes pl_run_key_view(const struct pl_run_key *key)
{
    return pl_bytes(key->bytes, key->len);
}

/** A longer key is cut. */
void pl_run_key_set(struct pl_run_key *key, struct pl_bytes bytes);

/** True if keys that begin like this one belong in runs. */
static inline bool pl_run_list_takes(const struct pl_run_list *list, struct pl_bytes key)
{
    return key.len > PL_STORE_KIND_AT && (uint8_t)key.data[PL_STORE_KIND_AT] < 64 &&
           (list->kinds >> key.data[PL_STORE_KIND_AT] & 1) != 0;
}

/** The first piece that does not end before `key`, or `piece_count`. This ignores `from`. */
uint32_t pl_run_find_piece(const struct pl_run *run, struct pl_bytes key);

/*
 * Only the worker makes and frees lists, and it changes one only before its commit. A piece belongs to all runs that name it, and ends
 * with the last of them. If `folder` is not NULL, its file is then removed. The only failure is PL_ENOMEM.
 */

/** On failure, a piece that no run names stays the caller's. */
int pl_run_append(struct pl_run *run, struct pl_piece *piece);
void pl_run_deinit(struct pl_run *run, const struct pl_piece_folder *folder);

/** `list` may be NULL, for an empty one. NULL: no memory. */
struct pl_run_list *pl_run_list_copy(const struct pl_run_list *list);
/** NULL is allowed. */
void pl_run_list_free(struct pl_run_list *list, const struct pl_piece_folder *folder);

/** Of all its pieces' files. */
uint64_t pl_run_list_bytes(const struct pl_run_list *list);

/** Insert an empty run before the one at `index`. */
int pl_run_list_insert(struct pl_run_list *list, uint32_t index);
/** Its pieces must be named by an older list too. */
void pl_run_list_remove(struct pl_run_list *list, uint32_t index);
/** Raise `from`, and drop the pieces below it, which an older list must name too. */
void pl_run_raise_from(struct pl_run *run, struct pl_bytes from);

#define PL_RUN_LIST_KEY "\xff\xffruns" /* in the tree */

/** Failures show in pl_buf_status(). */
void pl_run_list_write(const struct pl_run_list *list, struct pl_buf *out);
/** The pieces are not mapped yet. PL_ECORRUPT, PL_ENOMEM. */
int pl_run_list_read(struct pl_bytes stored, struct pl_run_list **out);

#endif
