/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_STRAYS_H
#define PL_STORAGE_STORE_STRAYS_H

#include "storage/store/piece.h"
#include "storage/store/rescue.h"

/**
 * A *stray* is an intact record of an item that a rescue must leave out, because nothing proves that it is current. That
 * happens when damage destroys both a branch of the tree and the list of free pages, or the list of runs. LMDB often
 * writes all of these next to each other, so one stretch of bad sectors can turn a whole table into strays.
 *
 * A stray may be an old version, or belong to a deleted item. So strays stay out of the copy. They are collected in a
 * store of their own, `rescue->strays`, with each distinct version once.
 */
struct pl_stray_search {
    struct pl_rescue *rescue;
    const struct pl_rescue_source *source; /* only records within its losses are collected */
    struct pl_txn *copy; /* has the dictionaries, and gets those that only their files still have */
    const struct pl_piece_folder *folder;
    const struct pl_checkpoint_facts *facts;
    bool in_tree, in_pieces; /* where to look */
};

/** Damage is passed over. Failures are PL_ENOMEM, and those of pl_store_open() and pl_txn_commit(). */
int pl_strays_collect(const struct pl_stray_search *search, struct pl_reason *why);

/** Visits the strays within accepted losses, table by table. The versions of an item follow each other, in no particular order. */
struct pl_stray_walk {
    uint32_t table_id;
    struct pl_bytes record; /* not compressed; a view until the next step */
    struct pl_reader *reader;
    struct pl_cursor *cursor;
};

/** The first step needs a zeroed walk. PL_ENOTFOUND at the end. After any result, call pl_stray_walk_end(). */
int pl_stray_walk_step(struct pl_stray_walk *walk, const struct pl_rescue *rescue);
void pl_stray_walk_end(struct pl_stray_walk *walk);

#endif
