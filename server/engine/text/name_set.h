/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_TEXT_NAME_SET_H
#define PL_ENGINE_TEXT_NAME_SET_H

#include "engine/text/memory.h"

/**
 * Byte strings that are numbered in the order in which they were added, each with a value of one size. They are found by hash,
 * and are never removed. Adding one moves the others and their values. Zeroed memory with a `value_size` is an empty set.
 */
struct pl_name_set {
    uint32_t count;
    uint32_t value_size;
    char *text;     /* all names, one after another */
    uint32_t *ends; /* of each name in `text` */
    void *values;
    uint32_t *slots; /* 0, or a name's number + 1 below some bits of its hash */
    uint32_t text_capacity, ends_capacity, values_capacity, slot_count;
};

#define PL_NO_NAME UINT32_MAX

void pl_name_set_deinit(struct pl_name_set *names, struct pl_text_memory *memory);

/** The latest number of that name, or PL_NO_NAME. */
uint32_t pl_name_set_find(const struct pl_name_set *names, struct pl_bytes name);

/** Give a name the next number and a copy of `value`, even if it has a number already. PL_ELIMIT, PL_ENOMEM. */
int pl_name_set_add(struct pl_name_set *names, struct pl_text_memory *memory, struct pl_bytes name,
                    const void *value, uint32_t *number);

/** The same, but only if it has none. */
int pl_name_set_find_or_add(struct pl_name_set *names, struct pl_text_memory *memory, struct pl_bytes name,
                            const void *value, uint32_t *number);

/** About the memory that it takes. */
uint64_t pl_name_set_bytes(const struct pl_name_set *names);

/** False if so many more names could make a large set grow, which takes milliseconds. */
bool pl_name_set_adds_quickly(const struct pl_name_set *names, uint32_t count);

static inline struct pl_bytes pl_name_set_at(const struct pl_name_set *names, uint32_t number)
{
    uint32_t start = number == 0 ? 0 : names->ends[number - 1];

    return pl_bytes(names->text + start, names->ends[number] - start);
}

#endif
