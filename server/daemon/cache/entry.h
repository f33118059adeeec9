/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_CACHE_ENTRY_H
#define PL_DAEMON_CACHE_ENTRY_H

#include "daemon/cache/cache.h"

/**
 * An entry and its memory. With an allocation for each, a few small entries that stay popular would keep most of the heap
 * resident after the others have left. So a stripe packs entries into *segments*, and moves the survivors out of the emptiest one
 * when holes add up. Segments and large entries are blocks that malloc() maps, and returns to the system at once.
 */
enum { PL_SEGMENT_BYTES = 512 << 10, PL_ENTRIES_IN_SEGMENT_MIN = 4 };

enum pl_entry_place { PL_ENTRY_SMALL, PL_ENTRY_MAIN, PL_ENTRY_PENDING, PL_ENTRY_REMOVED };

/** What identifies an entry, apart from the bytes of its key. */
struct pl_entry_name {
    struct pl_scope scope;
    uint64_t hash;
    uint32_t lengths[2];
};

/** The two parts of the key follow it, and then the value's bytes. */
struct pl_cache_entry {
    struct pl_cache_value value;
    struct pl_entry_name name;
    uint64_t generation, expires_ns;
    struct pl_segment *segment; /* NULL: it is an allocation of its own */
    atomic_uint references;

    /* The stripe's. */
    uint8_t place; /* enum pl_entry_place */
    uint8_t hits;
    struct pl_cache_entry *next_by_key;
    struct pl_cache_entry *next_by_scope, **at_by_scope;
    struct pl_cache_entry *older, *newer;
};

/** Entries follow it, one after the other. All but `references` is the stripe's. */
struct pl_segment {
    struct pl_segment *next;
    atomic_uint references; /* the stripe's, and one for each entry that is referenced */
    size_t used_bytes, removed_bytes;
};

/** A multiple of 8. */
static inline size_t pl_entry_size(const struct pl_cache_entry *entry, size_t value_len)
{
    return (sizeof *entry + entry->name.lengths[0] + entry->name.lengths[1] + value_len + 7) & ~(size_t)7;
}

static inline struct pl_cache_entry *pl_segment_entry_at(struct pl_segment *segment, size_t offset)
{
    return (struct pl_cache_entry *)((char *)(segment + 1) + offset);
}

/**
 * A new entry with one reference, which has the key of `like` and a copy of `value`. It is appended to `segment`, which must have
 * room. Without one it is allocated, and may be NULL.
 */
struct pl_cache_entry *pl_entry_new(const struct pl_cache_entry *like, const struct pl_cache_value *value,
                                    struct pl_segment *segment);

static inline const struct pl_cache_value *pl_entry_share(struct pl_cache_entry *entry)
{
    atomic_fetch_add_explicit(&entry->references, 1, memory_order_relaxed);
    return &entry->value;
}

/** On any thread. */
void pl_entry_release(struct pl_cache_entry *entry);

/** With one reference. NULL: no memory. */
struct pl_segment *pl_segment_new(size_t bytes);
void pl_segment_release(struct pl_segment *segment);

#endif
