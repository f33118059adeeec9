/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_STORE_VERIFIER_H
#define PL_STORAGE_STORE_STORE_VERIFIER_H

#include "base/bytes.h"

#include "storage/disk/disk.h"
#include "storage/store/checkpoint.h"

/**
 * Reads a store's file without LMDB, which trusts what it reads. Every page that can be reached from a meta
 * page is checked, and no byte in the file can crash the verifier.
 *
 * Each page is used once, with the right number and kind. Its nodes lie inside it and do not overlap. Keys
 * grow, and stay between those of the branch above. All leaves are equally deep. Long values have their
 * pages, and each value has its checksum. The free list names pages in order, once, and none that is in use.
 * The counts in the meta page agree. A leaf that can only have records of a discarded keyspace (discards.h) may be damaged.
 *
 *     rc = pl_store_verifier_open(disk, path, NULL, &verifier, &why);
 *     while (rc == 0 && !pl_store_verifier_done(verifier))
 *         rc = pl_store_verifier_step(verifier, 256, &why);
 *     pl_store_verifier_close(verifier);
 *
 * Branch pages come first, so that a step with a budget checks the most important pages.
 */
struct pl_store_verifier;

struct pl_store_verifier_report {
    uint64_t txn_id;
    uint64_t page_count;   /* in the file, as the meta page says */
    uint64_t branch_pages; /* of both trees, as are the next two */
    uint64_t leaf_pages;
    uint64_t overflow_pages;
    uint64_t free_pages;  /* on the free list */
    uint64_t lost_pages;  /* neither used nor free: harmless, but never used again */
    uint64_t entry_count; /* keys, the store's own record among them */
    uint64_t value_bytes;
};

/**
 * Verify the file at `path` as of the checkpoint `facts`, or of its newest meta page when NULL. What is
 * verified must not change: nobody has the file open, or the state is pinned. PL_ECORRUPT: the meta page is
 * wrong, or the file shorter than it says.
 */
int pl_store_verifier_open(const struct pl_disk *disk, const char *path,
                           const struct pl_checkpoint_facts *facts, struct pl_store_verifier **out,
                           struct pl_reason *why);

/** From now on, damage that can only affect dictionaries (dictionaries.h) is no failure, because they have other copies. */
void pl_store_verifier_forgive_dictionaries(struct pl_store_verifier *verifier);

/**
 * Verify up to `pages` more pages (a leaf's long values count with it). PL_ECORRUPT: damage; `why` says where
 * and what. After a failure it cannot go on.
 */
int pl_store_verifier_step(struct pl_store_verifier *verifier, uint64_t pages, struct pl_reason *why);

bool pl_store_verifier_done(const struct pl_store_verifier *verifier);

/** What was seen so far; lost_pages only when done. */
const struct pl_store_verifier_report *pl_store_verifier_report(const struct pl_store_verifier *verifier);

void pl_store_verifier_close(struct pl_store_verifier *verifier);

/** All of it in one call. `report` may be NULL. */
int pl_store_verify_file(const struct pl_disk *disk, const char *path,
                         const struct pl_checkpoint_facts *facts, struct pl_store_verifier_report *report,
                         struct pl_reason *why);

/** Gets the tree's records in the order of their keys, the store's own among them. */
struct pl_store_visitor {
    int (*record)(void *arg, struct pl_bytes key, struct pl_bytes value); /* a failure ends the walk */
    /** Records may be missing between the last one and the next. `least` is a bound below them, which has no checksum and may be empty. */
    void (*damage)(void *arg, struct pl_bytes least, const char *sentence);
    void *arg;
    /** May be NULL. Gets each branch, and each leaf before its records, if its layout and keys are right. */
    void (*page)(void *arg, const uint8_t *page, uint32_t node_count);
};

/** Verify in the same way, but go on after each page or value that is damaged or cannot be read. */
int pl_store_visit_file(const struct pl_disk *disk, const char *path, const struct pl_checkpoint_facts *facts,
                        const struct pl_store_visitor *visitor, struct pl_reason *why);

/** As the meta page says: the pages of the file, and the leaves and records of the main tree. */
struct pl_store_verifier_totals {
    uint64_t page_count, leaf_count, entry_count;
};

/** Open a verifier for pl_store_verifier_visit_page() only. PL_ECORRUPT: the free list does not prove which pages are in use. */
int pl_store_verifier_open_pages(const struct pl_disk *disk, const char *path,
                                 const struct pl_checkpoint_facts *facts,
                                 struct pl_store_verifier_totals *totals, struct pl_store_verifier **out,
                                 struct pl_reason *why);

/** The same without the free list, so that old copies of pages are visited too. */
int pl_store_verifier_open_all_pages(const struct pl_disk *disk, const char *path,
                                     const struct pl_checkpoint_facts *facts,
                                     struct pl_store_verifier_totals *totals, struct pl_store_verifier **out,
                                     struct pl_reason *why);

enum { PL_STORE_FIRST_PAGE = 2 }; /* after the meta pages */

/**
 * Visit one page without the branches above it, at most once, and advance `*number` to the next page that may be a leaf or branch.
 * `*number` is below `page_count`. A page that is free or of another kind counts as damage.
 */
int pl_store_verifier_visit_page(struct pl_store_verifier *verifier, const struct pl_store_visitor *visitor,
                                 uint64_t *number);

#endif
