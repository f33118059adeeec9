/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_LEAF_SEARCH_H
#define PL_STORAGE_STORE_LEAF_SEARCH_H

#include "storage/store/store_verifier.h"

/**
 * As pl_store_visit_file(), but also visits the leaves that a damaged root or branch has cut off.
 *
 * The file is full of old copies of leaves, whose checksums are right too. Only the free list distinguishes them. So the search
 * counts only if that list is intact and accounts for all pages outside the tree, no two of the other leaves overlap, and they
 * do not contradict the tree's totals. Otherwise only what the root still leads to is visited, and
 * `*is_searched` becomes false.
 *
 * `cause` receives the damage to a page, even if it costs no record. The search keeps two keys of each leaf in memory.
 */
int pl_leaf_search_visit(const struct pl_disk *disk, const char *path,
                         const struct pl_checkpoint_facts *facts, const struct pl_store_visitor *visitor,
                         bool *is_searched, struct pl_reason *cause, struct pl_reason *why);

#endif
