/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_TEXT_COPY_H
#define PL_ENGINE_TEXT_COPY_H

#include "base/clock.h"
#include "engine/text/inverted.h"
#include "model/table.h"
#include "storage/store/state.h"

#include <pthread.h>

/**
 * One copy of a text index: an inverted index that follows the items in a replica's store. It first *loads* them, and then reads
 * again each key that a write has *noted*. It has the items of all partitions in the store, whoever owns them.
 *
 * engine/text/copies.h owns the copies and collects their notes.
 */
struct pl_text_copy {
    /* These never change. */
    struct pl_table *table; /* a reference */
    const struct pl_index *index;
    uint32_t partition_count;
    bool is_of_tenant; /* it has only the partition keys with `hash` */
    uint64_t hash;

    /* They change under the lock, and may be read without it. */
    atomic_bool is_loaded, is_compacting;
    atomic_int failure;             /* it has freed its index, and does nothing more */
    _Atomic uint64_t applied_bytes; /* of all notes so far */

    pthread_rwlock_t lock;
    struct pl_inverted *inverted; /* NULL before the load, and after a failure */
    struct pl_buf position;       /* the store key at which the load goes on */
    struct pl_buf notes;          /* that were taken, from `notes_at` on: key length u16 ▸ store key */
    size_t notes_at;
    void *buckets; /* a tree of the shortened keys in the index */
    struct pl_text_budget budget;
};

/** The members that never change must be set, and also `budget`. */
void pl_text_copy_init(struct pl_text_copy *copy);
void pl_text_copy_deinit(struct pl_text_copy *copy);

/** Append a note to `notes`. */
void pl_text_copy_note(struct pl_buf *notes, struct pl_bytes store_key);

/*
 * The next functions need the write lock. The snapshot must be renewed, and is not older than any note in `notes`. They work until
 * `until_ns`, but do at least one step. After a failure call pl_text_copy_fail(). PL_ELIMIT, PL_ENOMEM, PL_EIO, PL_ECORRUPT.
 */
int pl_text_copy_load(struct pl_text_copy *copy, struct pl_snapshot *snapshot, const struct pl_clock *clock,
                      uint64_t until_ns);
/**
 * The copy is loaded, and `notes` is not empty. It is freed when all of it is applied. With `is_brief` it stops before an item that
 * would take long, even if that is the first.
 */
int pl_text_copy_apply(struct pl_text_copy *copy, struct pl_snapshot *snapshot, const struct pl_clock *clock,
                       uint64_t until_ns, bool is_brief);
/** Do one step. */
int pl_text_copy_compact(struct pl_text_copy *copy);

void pl_text_copy_fail(struct pl_text_copy *copy, int rc);

#endif
