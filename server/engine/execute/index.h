/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_INDEX_H
#define PL_ENGINE_EXECUTE_INDEX_H

#include "engine/records/outbox.h"
#include "engine/script/script.h"
#include "model/operation.h"

/**
 * What a write does to its table's indexes. An entry holds the index's keys, the item's own keys and the
 * projected attributes. It exists only when the item has every key attribute of the index.
 *
 *     item before ──▸ entry before ┐
 *                                  ├──▸ nothing, put, delete, or delete and put
 *     item after  ──▸ entry after  ┘
 *
 * computed_index.h does the same for the entries of a Lua function, of which an item can have several.
 * index_vector.h makes the entries of vector indexes.
 */
struct pl_index_work {
    const struct pl_write_view *view;
    uint32_t partition_count;
    const struct pl_table *table;
    struct pl_table_script *script; /* NULL: no index of the table has a function */
    bool by_update;                 /* an UPDATE made the item, which has other sentences */
    bool names_causes;              /* see pl_prepare_names_causes() */
    bool *has_wrong_key;    /* is set if a function's entry is refused for the value of a key; may be NULL */
    bool *lacks_entry;      /* is set if an index has no entry for the new item; may be NULL */
    struct pl_arena *arena; /* scratch that lives as long as the evaluation */
    struct pl_buf *scratch;
    struct pl_buf *change;        /* receives the effects */
    struct pl_capacity *capacity; /* the sum that receives what they cost */
    bool is_fill;                 /* private: the item is stored already */

    /** Receives the warnings about entries that a function has returned, but that the index does not get. May be NULL. */
    void (*warn)(const struct pl_index_work *work, const struct pl_index *index, struct pl_item item,
                 const struct pl_reason *text);
    void *warn_state;

    /* In a ring. Zeroes: every entry is written directly, and every function is called. */
    const struct pl_outbox_routes *routes;
    uint16_t partition;     /* of the item */
    struct pl_buf *results; /* a prepare: receives the results of the functions (lock.h) */
    const struct pl_bytes
        *resolved;         /* a resolve: those results. An index that cannot take the item leaves it out */
    struct pl_buf *queued; /* private */

    /* For unique global indexes (claims.h). Zeroes: claims follow the entries, and nothing is refused. */
    struct pl_buf *claims;           /* receives the changes of claims */
    struct pl_bytes claimed_indexes; /* a resolve: the indexes whose claims were prepared (lock.h) */

    uint32_t *
        left_out; /* a write from another region: counts the indexes that cannot take the item, and leave it out */
};

/** The size of the entries that an item has in its table's local indexes, before and after a write. */
struct pl_index_local_bytes {
    uint64_t before, after;
};

/** Either item may be NULL, not both. All indexes of the table. */
int pl_index_update(const struct pl_index_work *work, const struct pl_item *before,
                    const struct pl_item *after, struct pl_index_local_bytes *local, struct pl_reason *why);

/** The size of the entries that `item` would have in the local indexes of `table` that no function computes. */
uint64_t pl_index_local_bytes_of(const struct pl_table *table, struct pl_item item);

/** True for the failures which say that an index cannot take an item. They come with a reason. */
static inline bool pl_index_cannot_take(int rc)
{
    return rc == PL_EINVALID || rc == PL_ESCRIPT || rc == PL_EREJECTED;
}

/** One index's entries for an existing item, for a backfill: put unless they are there already. */
int pl_index_fill(const struct pl_index_work *work, const struct pl_index *index, const struct pl_item *item,
                  struct pl_reason *why);

/**
 * For a rebuild: replace the item's stored entries by those that the function computes now, or remove them if `is_left_out`.
 * If the index cannot take the item, no effects were added.
 */
int pl_index_replace(const struct pl_index_work *work, const struct pl_index *index,
                     const struct pl_item *item, bool is_left_out, struct pl_reason *why);

/** An entry: where it stands and what it holds. */
struct pl_index_entry {
    struct pl_place place;
    struct pl_item item;
};

/**
 * The entry that `item` has in `index`. 0, PL_ENOTFOUND when it has none, or why it cannot
 * have one. Everything in `out` lives in `work->arena`. Of a list, this is only the first: see computed_entries.h.
 */
int pl_index_entry_of(const struct pl_index_work *work, const struct pl_index *index,
                      const struct pl_item *item, struct pl_index_entry *out, struct pl_reason *why);

/** The item whose key `like` has, such as that of an entry. PL_ENOTFOUND: there is none, or `like` lacks a part of the key. */
int pl_index_find_item(const struct pl_index_work *work, struct pl_item like, struct pl_item *out);

/** The message for an update that gives an index's key attribute a value that cannot be a key. Returns PL_EINVALID. */
int pl_index_update_failure(enum pl_key_found found, const struct pl_key_attribute *bad,
                            struct pl_reason *why);

/** Add the index and the attribute `bad` of `item` to a message of DynamoDB's that names neither. `why` may be NULL. */
void pl_index_name_key(const struct pl_table *table, const struct pl_index *index,
                       const struct pl_key_attribute *bad, struct pl_item item, struct pl_reason *why);

/* ---- for computed_index.c --------------------------------------------------------------------------- */

/** 1 if the entry is not written or read here, but queued, and else 0 or a failure. A dry run may evaluate an item of another group. */
int pl_index_is_queued(const struct pl_index_work *work, const struct pl_index *index,
                       const struct pl_place *place);

/**
 * Charge for the change of one entry, and queue or count it. Either item may be NULL, and `before` needs only its size. 1: the
 * caller must store the change. 0: it is queued. PL_ECORRUPT, PL_EIO.
 */
int pl_index_route_entry(const struct pl_index_work *work, const struct pl_index *index,
                         const struct pl_place *place, const struct pl_item *before,
                         const struct pl_item *after);

/** Making the entries has failed with `rc`. True if the write cannot be refused any more, and goes on without them. */
bool pl_index_leaves_out(const struct pl_index_work *work, int rc);

#endif
