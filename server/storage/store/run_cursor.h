/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_RUN_CURSOR_H
#define PL_STORAGE_STORE_RUN_CURSOR_H

#include "storage/store/run_list.h"

/** Walks over several runs and the tree as if they were one run. Of records with the same key it gives the newest, even a tombstone. */
struct pl_run_cursor;

/** What a walk covers. The list and the tree's cursor must last as long as the walk. */
struct pl_run_sources {
    const struct pl_run_list *list;
    uint32_t first, count;  /* of its runs */
    struct pl_cursor *tree; /* NULL: the walk leaves it out */
    bool only_items;        /* of the tree, only keys that belong in runs. Only for a walk upwards */
    size_t prefix_len;      /* the walk ends where keys no longer begin with so much of its first key */
    const struct pl_discards *discards; /* see struct pl_piece_cursor */
    const struct pl_page_probe *probe;  /* see store.h; may be NULL */
};

/** NULL: no memory. */
struct pl_run_cursor *pl_run_cursor_new(void);
/** NULL is allowed. */
void pl_run_cursor_free(struct pl_run_cursor *cursor);

/**
 * With `by` 1, go to the first key that is not below `key`, and with -1 to the last one below it. A step goes on in that direction.
 * The record is good until the next call, and its views as long as the sources. PL_ENOTFOUND, PL_ECORRUPT, PL_ENOMEM.
 */
int pl_run_cursor_seek(struct pl_run_cursor *cursor, const struct pl_run_sources *sources,
                       struct pl_bytes key, int by, const struct pl_run_record **out);
int pl_run_cursor_step(struct pl_run_cursor *cursor, const struct pl_run_record **out);

/** The size of the records that steps have passed since the seek, hidden ones included. */
uint64_t pl_run_cursor_passed_bytes(const struct pl_run_cursor *cursor);

#endif
