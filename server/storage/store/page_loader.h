/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_PAGE_LOADER_H
#define PL_STORAGE_STORE_PAGE_LOADER_H

#include "storage/store/memtable.h"
#include "storage/store/store.h"

/**
 * Starts to read the tree's pages for the keys that a flush will write next, so that the disk works while the flush does. A leaf can
 * only be found once its branch is there, and a long value once its leaf is. So each of those levels has a *lane*, and the higher
 * ones run further ahead:
 *
 *     keys       ████████│░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░     │ is being written
 *     values             │──────▸
 *     leaves             │─────────────▸
 *     branches           │────────────────────▸
 *
 * It is only on while the thread is seen to read from the disk, so a flush into a cached tree pays almost nothing. All of this is
 * advice: damage ends it, and the write then finds the same.
 */
enum { PL_PAGE_LOADER_LEVELS = 3, PL_PAGE_LOADER_PAGES_MAX = 256 };

struct pl_page_loader_lane {
    const struct pl_memtable_node *next; /* the first whose page has not been requested; NULL: none */
    const struct pl_memtable_node *needed_by[PL_PAGE_LOADER_PAGES_MAX]; /* a ring: each page's first key */
    uint32_t reached_count, requested_count;
};

/** Set the first three fields and zero the others, before each pass over the table. */
struct pl_page_loader {
    const struct pl_memtable *table;
    /** The first node from `node` on that this pass writes, or NULL. */
    const struct pl_memtable_node *(*skip)(const void *arg, const struct pl_memtable_node *node);
    const void *arg;

    uint64_t key_count;
    uint64_t on_until_count; /* of keys */
    long disk_read_count;    /* of the thread, at the last check */
    bool has_long_values;    /* the pass has replaced one */
    struct pl_page_loader_lane lanes[PL_PAGE_LOADER_LEVELS];
};

/** Call it before each write, always on the same thread. With `is_paced`, fewer reads are under way at a time. */
void pl_page_loader_advance(struct pl_page_loader *loader, struct pl_txn *txn,
                            const struct pl_memtable_node *node, bool is_paced);

static inline bool pl_page_loader_is_on(const struct pl_page_loader *loader)
{
    return loader->key_count < loader->on_until_count;
}

/** Start to read the leaves for the keys from `first` to `last`, but no more than `leaves_max`. */
void pl_page_loader_request_range(struct pl_txn *txn, struct pl_bytes first, struct pl_bytes last,
                                  int64_t leaves_max);

#endif
