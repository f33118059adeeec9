/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_RECORDS_INFLIGHT_H
#define PL_ENGINE_RECORDS_INFLIGHT_H

#include "base/bytes.h"
#include "base/error.h"

/**
 * The in-flight overlay holds the newest image of every store key with an effect that is journaled but not
 * yet applied. Evaluation reads through it. So it need not wait for the disk and the followers, and a write
 * sees earlier writes of the same turn. Readers never look here, because what is in flight is not yet
 * durable.
 *
 *     key ──▸ overlay ──(not there)──▸ state
 *
 * It belongs to one shard and its thread. Keys and images are views into the batch that made them.
 * pl_inflight_forget() must remove a batch's entries before the batch's memory is freed.
 */
struct pl_inflight;

/** `seed` must be a number that clients cannot know, because they choose the keys. */
int pl_inflight_new(uint64_t seed, struct pl_inflight **out);
void pl_inflight_free(struct pl_inflight *inflight);

/**
 * Make `value` the newest image of `key`; `tombstone` says that there is none. `batch`
 * numbers grow. PL_ENOMEM leaves the overlay as it was.
 */
int pl_inflight_set(struct pl_inflight *inflight, uint64_t batch, struct pl_bytes key, struct pl_bytes value,
                    bool tombstone);

enum pl_inflight_found { PL_INFLIGHT_UNKNOWN, PL_INFLIGHT_VALUE, PL_INFLIGHT_TOMBSTONE };

enum pl_inflight_found pl_inflight_get(const struct pl_inflight *inflight, struct pl_bytes key,
                                       struct pl_bytes *out);

/** Room for `count` more keys, so that the next `count` sets cannot fail. Forgetting a key may take that room back. */
int pl_inflight_reserve(struct pl_inflight *inflight, size_t count);

/** `key`'s image of `batch` is applied: remove it, unless a later batch wrote the key again. */
void pl_inflight_forget(struct pl_inflight *inflight, uint64_t batch, struct pl_bytes key);

/** Remove all entries. Memory that was needed for many keys is freed. */
void pl_inflight_clear(struct pl_inflight *inflight);

/** Call `each` for every key that has an image, and not for tombstones; in no order. */
void pl_inflight_each(const struct pl_inflight *inflight,
                      void (*each)(void *state, struct pl_bytes key, struct pl_bytes value), void *state);

/** Whether `matches` is true for any key, including those of tombstones. */
bool pl_inflight_any(const struct pl_inflight *inflight, bool (*matches)(void *state, struct pl_bytes key),
                     void *state);

size_t pl_inflight_count(const struct pl_inflight *inflight);

#endif
