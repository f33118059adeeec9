/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_MEMTABLE_H
#define PL_STORAGE_STORE_MEMTABLE_H

#include "base/bytes.h"
#include "base/error.h"

/**
 * Ordered keys and their newest values, in memory: a skip list that one thread writes while any number read,
 * without a lock.
 *
 *     level 2   ●───────────────────▸ k4 ───────────────▸ end
 *     level 1   ●─────────▸ k2 ─────▸ k4 ───────▸ k6 ───▸ end
 *     level 0   ●──▸ k1 ──▸ k2 ─▸ k3 ▸ k4 ─▸ k5 ─▸ k6 ──▸ end      every key, in byte order
 *
 * Beside it is a hash table of the same nodes. It finds one key, or that there is none, without a walk down
 * the list.
 *
 * A node is complete before it is linked in, and is never moved or removed; a value is replaced by one
 * pointer. Old values stay in memory until the whole table is freed, so the holder of a reference may keep
 * views into it. A deletion is a value too (a tombstone): it hides what the store below has.
 *
 * Every value belongs to a version, a number that the writer chooses and never lowers, and points to the
 * value before it. A reader as of a version sees nothing of later ones, so many keys can change at once.
 */
struct pl_memtable;

/**
 * One reference. NULL: no memory. `seed` must be a number that clients cannot know: otherwise they could
 * choose keys that have the same hash.
 */
struct pl_memtable *pl_memtable_new(uint64_t seed);
/** As pl_memtable_new(), with the seed of `before`, and with room for about as many keys as `before` has. */
struct pl_memtable *pl_memtable_new_after(const struct pl_memtable *before);

struct pl_memtable *pl_memtable_ref(struct pl_memtable *table);
void pl_memtable_unref(struct pl_memtable *table); /* NULL is allowed; any thread */

/**
 * Give up a reference in steps, because freeing a large table takes long. Once it is the last reference, each call frees
 * about `bytes`. True: the table is gone. Until then, only this function and pl_memtable_unref() may be called.
 */
bool pl_memtable_free_some(struct pl_memtable *table, size_t bytes);

/**
 * A table grows into its *spares* first, which are blocks of earlier tables, so that the kernel need not clear new pages. They do
 * not count towards its size. This takes some from `flushed`, unless that still has readers. Afterwards `flushed` can only be freed.
 * These three functions are for the writer.
 */
void pl_memtable_recycle(struct pl_memtable *table, struct pl_memtable *flushed, size_t spare_bytes_max);
void pl_memtable_take_spares(struct pl_memtable *table, struct pl_memtable *from);
/** Free the spares beyond `bytes_max`. Returns the size of those that are left. */
size_t pl_memtable_limit_spares(struct pl_memtable *table, size_t bytes_max);

/**
 * Set `key` or, with `tombstone`, delete it. Only the writer's thread. PL_ENOMEM changes nothing. `key` has
 * at most 65535 bytes.
 */
int pl_memtable_set(struct pl_memtable *table, struct pl_bytes key, struct pl_bytes value, bool tombstone);

/**
 * Set up to PL_MEMTABLE_MANY_MAX keys, with the same result as one after the other. Their places are searched
 * together, so that they wait for memory together. After PL_ENOMEM any of them may have been set. Setting all
 * again is harmless, and takes memory only for the rest.
 */
struct pl_memtable_entry {
    struct pl_bytes key, value;
    bool tombstone;
};
enum { PL_MEMTABLE_MANY_MAX = 16 };
int pl_memtable_set_many(struct pl_memtable *table, const struct pl_memtable_entry *entries, size_t count);

/** Values that are set from now on belong to `version`; at first to 0. Only the writer's thread. */
void pl_memtable_set_version(struct pl_memtable *table, uint64_t version);

/* Both are for the writer's thread, or for a table that is no longer written. */

/** Memory taken so far, old values included. */
size_t pl_memtable_size_bytes(const struct pl_memtable *table);
/** The number of keys. */
size_t pl_memtable_count(const struct pl_memtable *table);

/** The hash that pl_memtable_get() needs with a key. Several tables with the same seed can share it. */
uint64_t pl_memtable_hash(const struct pl_memtable *table, struct pl_bytes key);

/**
 * Any thread. The views are good as long as a reference is held. False: the table has neither a value nor a
 * tombstone for `key`.
 */
bool pl_memtable_get(const struct pl_memtable *table, struct pl_bytes key, uint64_t hash,
                     struct pl_memtable_entry *out);

/** Prefetch the memory that pl_memtable_get() needs for these keys, for all together. At most PL_MEMTABLE_MANY_MAX. */
void pl_memtable_prefetch(const struct pl_memtable *table, const uint64_t *hashes, size_t count);

/** As pl_memtable_get(), but only for values of `version` or an earlier one. */
bool pl_memtable_get_at(const struct pl_memtable *table, struct pl_bytes key, uint64_t hash, uint64_t version,
                        struct pl_memtable_entry *out);

/** A place in a table: a node, NULL past either end. Good as long as a reference is held. */
struct pl_memtable_node;

const struct pl_memtable_node *pl_memtable_first(const struct pl_memtable *table);
const struct pl_memtable_node *pl_memtable_seek(const struct pl_memtable *table, struct pl_bytes at_least);
const struct pl_memtable_node *pl_memtable_seek_before(const struct pl_memtable *table,
                                                       struct pl_bytes below);
const struct pl_memtable_node *pl_memtable_next(const struct pl_memtable_node *node);
/**
 * As pl_memtable_next(), for what goes some nodes ahead of a walk: prefetches the value of `node`, and the next node. NULL is
 * allowed.
 */
const struct pl_memtable_node *pl_memtable_next_ahead(const struct pl_memtable_node *node);
struct pl_bytes pl_memtable_key(const struct pl_memtable_node *node);
void pl_memtable_read(const struct pl_memtable_node *node, struct pl_memtable_entry *out);
/** As of `version`. False: the key was not there yet. */
bool pl_memtable_read_at(const struct pl_memtable_node *node, uint64_t version,
                         struct pl_memtable_entry *out);

#endif
