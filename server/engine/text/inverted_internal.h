/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_TEXT_INVERTED_INTERNAL_H
#define PL_ENGINE_TEXT_INVERTED_INTERNAL_H

#include "engine/text/inverted.h"
#include "engine/text/vocabulary.h"

/** What the index keeps of an item. It stays when the number dies, for the rankings that began before. */
struct pl_text_entry {
    uint64_t fields_hash;
    uint32_t length; /* the weighted number of its words */
    uint32_t class;
    uint16_t partition;
};

/** The items with one tenant and the same filter values. Its name is the tenant's number in four bytes, and then those values. */
struct pl_text_class {
    uint64_t total_length; /* of the live items */
    uint32_t item_count;
    uint32_t next_of_tenant; /* an earlier class, or PL_NO_NAME */
};

/** All that a compaction replaces. */
struct pl_text_contents {
    struct pl_name_set keys;    /* an item's number is that of its key. Each has a struct pl_text_entry */
    struct pl_name_set classes; /* each with its struct pl_text_class */
    struct pl_name_set tenants; /* each with the number of its latest class */
    struct pl_vocabulary vocabulary;
    uint64_t *live; /* a bit for each number */
    uint32_t live_capacity;
    uint32_t live_count;
    uint64_t live_length, dead_length;
};

struct pl_inverted {
    struct pl_text_memory memory;
    struct pl_text_contents contents;
    struct pl_text_compaction *compaction; /* NULL unless one is unfinished */
    uint64_t generation;                   /* the number of compactions that have begun */
    uint8_t language;
};

static inline struct pl_text_entry *pl_text_entry_at(const struct pl_text_contents *contents, uint32_t number)
{
    return (struct pl_text_entry *)contents->keys.values + number;
}

static inline struct pl_text_class *pl_text_class_at(const struct pl_text_contents *contents, uint32_t number)
{
    return (struct pl_text_class *)contents->classes.values + number;
}

static inline uint32_t *pl_text_latest_class(const struct pl_text_contents *contents, uint32_t tenant)
{
    return (uint32_t *)contents->tenants.values + tenant;
}

static inline struct pl_bytes pl_text_class_filters(const struct pl_text_contents *contents, uint32_t number)
{
    struct pl_bytes name = pl_name_set_at(&contents->classes, number);

    return pl_bytes(name.data + sizeof(uint32_t), name.len - sizeof(uint32_t));
}

static inline bool pl_bit_test(const uint64_t *bits, uint32_t at)
{
    return bits[at / 64] >> at % 64 & 1;
}

static inline void pl_bit_set(uint64_t *bits, uint32_t at)
{
    bits[at / 64] |= (uint64_t)1 << at % 64;
}

static inline void pl_bit_clear(uint64_t *bits, uint32_t at)
{
    bits[at / 64] &= ~((uint64_t)1 << at % 64);
}

#endif
