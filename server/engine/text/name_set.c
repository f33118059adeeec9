/* SPDX-License-Identifier: MIT */
#include "engine/text/name_set.h"

#include "base/prefetch.h"

#include <xxhash.h>

enum { SLOTS_MIN = 4, SLOTS_MAX = 1 << 30, QUICK_SLOTS_MAX = 1 << 15 };

/* Users write the names. The slots' address is the seed, so that they cannot choose names that collide. */
static uint64_t hash_of(const struct pl_name_set *names, struct pl_bytes name)
{
    return XXH3_64bits_withSeed(name.data, name.len, (uintptr_t)names->slots);
}

static uint32_t tag_of(const struct pl_name_set *names, uint64_t hash)
{
    return (uint32_t)(hash >> 32) & ~(names->slot_count - 1);
}

/* The slot of the name, or else the free one where it belongs. */
static uint32_t *find_slot(const struct pl_name_set *names, struct pl_bytes name, uint64_t hash)
{
    uint32_t mask = names->slot_count - 1, tag = tag_of(names, hash);

    for (uint32_t at = (uint32_t)hash & mask;; at = (at + 1) & mask) {
        uint32_t slot = names->slots[at];

        if (slot == 0)
            return &names->slots[at];
        if ((slot & ~mask) != tag)
            continue;
        if (names->values != NULL) /* the caller wants the value next */
            pl_prefetch((char *)names->values + (size_t)((slot & mask) - 1) * names->value_size, 1);
        if (pl_bytes_equal(pl_name_set_at(names, (slot & mask) - 1), name))
            return &names->slots[at];
    }
}

uint32_t pl_name_set_find(const struct pl_name_set *names, struct pl_bytes name)
{
    if (names->count == 0)
        return PL_NO_NAME;
    return (*find_slot(names, name, hash_of(names, name)) & (names->slot_count - 1)) - 1;
}

static void place(struct pl_name_set *names, uint32_t number)
{
    struct pl_bytes name = pl_name_set_at(names, number);
    uint64_t hash = hash_of(names, name);

    *find_slot(names, name, hash) = tag_of(names, hash) | (number + 1);
}

static int reserve_slot(struct pl_name_set *names, struct pl_text_memory *memory)
{
    uint32_t count = names->slot_count == 0 ? SLOTS_MIN : 2 * names->slot_count;
    int rc;

    if (names->count < names->slot_count / 4 * 3)
        return 0;
    if (count > SLOTS_MAX)
        return PL_ELIMIT;
    rc = pl_text_memory_resize(memory, &names->slots, names->slot_count * sizeof *names->slots,
                               count * sizeof *names->slots);
    if (rc != 0)
        return rc;
    names->slot_count = count;
    memset(names->slots, 0, count * sizeof *names->slots);
    for (uint32_t number = 0; number < names->count; number++)
        place(names, number);
    return 0;
}

int pl_name_set_add(struct pl_name_set *names, struct pl_text_memory *memory, struct pl_bytes name,
                    const void *value, uint32_t *number)
{
    uint32_t count = names->count, start = count == 0 ? 0 : names->ends[count - 1];
    /* The extra byte gives even an empty name an address. */
    int rc = pl_text_memory_reserve(memory, &names->text, &names->text_capacity, start + name.len + 1, 1);

    if (rc == 0)
        rc = pl_text_memory_reserve(memory, &names->ends, &names->ends_capacity, count + 1,
                                    sizeof *names->ends);
    if (rc == 0 && names->value_size > 0)
        rc = pl_text_memory_reserve(memory, &names->values, &names->values_capacity, count + 1,
                                    names->value_size);
    if (rc == 0)
        rc = reserve_slot(names, memory);
    if (rc != 0)
        return rc;
    if (name.len > 0)
        memcpy(names->text + start, name.data, name.len);
    if (value != NULL)
        memcpy((char *)names->values + (size_t)count * names->value_size, value, names->value_size);
    names->ends[count] = start + (uint32_t)name.len;
    place(names, count);
    *number = names->count++;
    return 0;
}

int pl_name_set_find_or_add(struct pl_name_set *names, struct pl_text_memory *memory, struct pl_bytes name,
                            const void *value, uint32_t *number)
{
    uint32_t found = pl_name_set_find(names, name);

    if (found == PL_NO_NAME)
        return pl_name_set_add(names, memory, name, value, number);
    *number = found;
    return 0;
}

uint64_t pl_name_set_bytes(const struct pl_name_set *names)
{
    return names->text_capacity + (uint64_t)names->values_capacity * names->value_size +
           ((uint64_t)names->ends_capacity + names->slot_count) * sizeof(uint32_t);
}

bool pl_name_set_adds_quickly(const struct pl_name_set *names, uint32_t count)
{
    return names->slot_count <= QUICK_SLOTS_MAX || names->count + count <= names->slot_count / 4 * 3;
}

void pl_name_set_deinit(struct pl_name_set *names, struct pl_text_memory *memory)
{
    pl_text_memory_free(memory, names->text, names->text_capacity);
    pl_text_memory_free(memory, names->ends, names->ends_capacity * sizeof *names->ends);
    pl_text_memory_free(memory, names->values, (size_t)names->values_capacity * names->value_size);
    pl_text_memory_free(memory, names->slots, names->slot_count * sizeof *names->slots);
}
