/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_TEXT_INVERTED_INTERNAL_H
#define PL_ENGINE_TEXT_INVERTED_INTERNAL_H

#include "engine/text/classes.h"
#include "engine/text/inverted.h"
#include "engine/text/vocabulary.h"

/** What the index keeps of an item. It stays when the number dies, for the rankings that began before. */
struct pl_text_entry {
    uint64_t fields_hash;
    uint32_t length; /* the weighted number of its words */
    uint32_t class;
    uint32_t neighbors_end; /* they start where those of the number before end */
    uint16_t partition;
};

struct pl_text_partition {
    uint32_t live_count;
    uint16_t partition;
};

/** All that a compaction replaces. */
struct pl_text_contents {
    struct pl_name_set keys; /* an item's number is that of its key. Each has a struct pl_text_entry */
    struct pl_text_classes classes;
    char *neighbors; /* of all numbers (engine/text/neighbors.h) */
    uint32_t neighbors_capacity;
    struct pl_vocabulary vocabulary;
    uint64_t *live; /* a bit for each number */
    uint32_t live_capacity;
    uint32_t live_count;
    uint64_t live_length, dead_length;
    struct pl_text_partition *partitions; /* those of all numbers. Many indexes have only one */
    uint32_t partition_count, partition_capacity;
};

struct pl_inverted {
    struct pl_text_memory memory;
    struct pl_text_contents contents;
    struct pl_text_compaction *compaction; /* NULL unless one is unfinished */
    uint64_t generation;                   /* it rises when a compaction begins, or a grouping is abandoned */
    uint8_t language;
};

static inline struct pl_text_entry *pl_text_entry_at(const struct pl_text_contents *contents, uint32_t number)
{
    return (struct pl_text_entry *)contents->keys.values + number;
}

static inline uint32_t pl_text_neighbors_start(const struct pl_text_contents *contents, uint32_t number)
{
    return number == 0 ? 0 : pl_text_entry_at(contents, number - 1)->neighbors_end;
}

static inline struct pl_bytes pl_text_neighbors_at(const struct pl_text_contents *contents, uint32_t number)
{
    uint32_t start = pl_text_neighbors_start(contents, number);

    return pl_bytes(contents->neighbors + start, pl_text_entry_at(contents, number)->neighbors_end - start);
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
