/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_COMPUTED_INDEX_H
#define PL_ENGINE_EXECUTE_COMPUTED_INDEX_H

#include "engine/execute/computed_entries.h"

/**
 * Keeps an index up to date whose entries a function computes. The function is called once, when the item is written: a second
 * call may give another result, or fail. So a record under the item's own key (kind INDEX_PLACE) remembers the entries. It is an
 * item with the table's key attributes, and:
 *
 *     for one entry   the index's key attributes
 *     for a list      a binary attribute whose name is a zero byte, which no key's name is (PL_FEATURE_INDEX_LISTS).
 *                     For each entry, by key: length varint ▸ key ▸ pk_len varint ▸ size_bytes varint ▸ hash u64 (little-endian)
 *
 * With the sizes and hashes, a write neither reads nor sends the entries of a list that stay as they are.
 */

/**
 * The entries that are remembered for the item whose key `like` has, which may be none. Their items have no bytes, and only those
 * of a list have their true size. PL_ECORRUPT, PL_EIO, PL_ENOMEM.
 */
int pl_computed_index_recall(const struct pl_index_work *work, const struct pl_index *index,
                             struct pl_item like, struct pl_computed_entries *out);

/** True if `work->change`, which is not appended yet, adds or deletes an entry of that item, or if its record cannot be read. */
bool pl_computed_index_changes_keys(const struct pl_index_work *work, const struct pl_index *index,
                                    struct pl_item like);

/** As pl_index_update() for one index, but it adds to `local`. If pl_index_cannot_take() the failure, no effects were added. */
int pl_computed_index_update(const struct pl_index_work *work, const struct pl_index *index,
                             const struct pl_item *before, const struct pl_item *after,
                             struct pl_index_local_bytes *local, struct pl_reason *why);

/**
 * For the refill of a local index that no longer has a function: find the entry that a function has made for the item,
 * and add the effect that deletes its record. The entry itself stays. PL_ENOTFOUND: there is no record.
 */
int pl_computed_index_release(const struct pl_index_work *work, const struct pl_index *index,
                              struct pl_item like, struct pl_index_entry *out);

#endif
