/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_CACHE_STRIPE_H
#define PL_DAEMON_CACHE_STRIPE_H

#include "daemon/cache/entry.h"

#include <pthread.h>

/**
 * A share of the cache's entries and of its budget. One hash table finds entries by key, another by scope. Eviction is S3-FIFO
 * by bytes, in which a hit moves nothing:
 *
 *     new ─▸ small queue ─ was hit ─▸ main queue ─▸ out        the main queue gives another round for each hit, up to three
 *                 ▾ was not              ▴
 *               ghost ───── returns ─────┘                     a ghost is 32 bits of the key's hash
 *
 * The caller holds `lock` for every function that takes a stripe, except init and deinit.
 */
struct pl_stripe {
    _Alignas(64) pthread_mutex_t lock;
    struct pl_stripe_bucket *buckets;
    size_t bucket_count; /* a power of two */
    uint64_t seed;
    struct pl_stripe_queue {
        struct pl_cache_entry *oldest, *newest;
        size_t bytes;
    } queues[2];
    struct pl_segment *segments; /* new entries go into the first */
    size_t
        removed_bytes; /* the holes in them, which are not charged. Above an eighth of the budget, segments are freed */
    size_t bytes_max;
    size_t stored_count;
    uint64_t invalidated, evicted;
};

/** The low bits choose a bucket, so a stripe must be chosen by the high ones. */
static inline uint64_t pl_scope_hash(struct pl_scope scope, uint64_t seed)
{
    uint64_t x = (scope.pk_hash ^ seed) * 0x9E3779B97F4A7C15ULL;

    x = (x ^ x >> 32 ^ ((uint64_t)scope.id << 32 | scope.key_hash)) * 0xD6E8FEB86659FD93ULL;
    x = (x ^ x >> 32) * 0xD6E8FEB86659FD93ULL;
    return x ^ x >> 32;
}

/** PL_ENOMEM, after which it must still be deinitialized. */
int pl_stripe_init(struct pl_stripe *stripe, size_t bytes_max, uint64_t seed);
void pl_stripe_deinit(struct pl_stripe *stripe);

/** A stored or pending entry, or NULL. */
struct pl_cache_entry *pl_stripe_find(const struct pl_stripe *stripe, const struct pl_entry_name *name,
                                      const struct pl_bytes parts[2]);

/** A pending entry can be found and invalidated. It is not charged, and its memory stays the caller's. */
void pl_stripe_add_pending(struct pl_stripe *stripe, struct pl_cache_entry *entry);

/** Keep a copy of an entry that is in no segment, or a reference, unless it is too large. Others are evicted for it. */
void pl_stripe_store(struct pl_stripe *stripe, struct pl_cache_entry *entry);

/** Remove a stored or pending entry. A stored one leaves a ghost. */
void pl_stripe_remove(struct pl_stripe *stripe, struct pl_cache_entry *entry);

void pl_stripe_invalidate(struct pl_stripe *stripe, struct pl_scope scope);

size_t pl_stripe_bytes(const struct pl_stripe *stripe);

/** Note a hit, and take a reference. */
static inline const struct pl_cache_value *pl_entry_hit(struct pl_cache_entry *entry)
{
    entry->hits += entry->hits < 3;
    return pl_entry_share(entry);
}

#endif
