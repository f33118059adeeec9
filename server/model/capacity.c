/* SPDX-License-Identifier: MIT */
#include "model/capacity.h"

#include "base/error.h"

static uint64_t units(uint64_t size_bytes, uint64_t unit_bytes)
{
    uint64_t count = (size_bytes + unit_bytes - 1) / unit_bytes;

    return count == 0 ? 1 : count;
}

uint64_t pl_capacity_read(uint64_t size_bytes, bool consistent)
{
    return units(size_bytes, PL_READ_UNIT_BYTES) * (consistent ? 2 : 1);
}

uint64_t pl_capacity_write(uint64_t before_bytes, uint64_t after_bytes)
{
    return 2 * units(before_bytes > after_bytes ? before_bytes : after_bytes, PL_WRITE_UNIT_BYTES);
}

/* The place of the index `name`, which may be a new one. NULL: there is none left. */
static struct pl_index_capacity *place_of(struct pl_capacity *sum, struct pl_bytes name, bool global,
                                          bool is_vector)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < sum->index_count; i++) {
        if ((sum->indexes[i].vector_bytes > 0) != is_vector)
            continue;
        if (pl_bytes_equal(sum->indexes[i].name, name))
            return &sum->indexes[i];
        count++;
    }
    if (sum->indexes == NULL || count == PL_CAPACITY_CHARGED_MAX ||
        sum->index_count == PL_CAPACITY_INDEXES_MAX)
        return NULL;
    sum->indexes[sum->index_count] = (struct pl_index_capacity){ .name = name, .global = global };
    return &sum->indexes[sum->index_count++];
}

void pl_capacity_add_index(struct pl_capacity *sum, struct pl_bytes name, bool global, uint64_t halves)
{
    struct pl_index_capacity *place = place_of(sum, name, global, false);

    if (place != NULL)
        place->halves += halves;
    else
        sum->table_halves += halves;
}

void pl_capacity_add_vector(struct pl_capacity *sum, struct pl_bytes name, uint32_t bytes)
{
    struct pl_index_capacity *place = place_of(sum, name, false, true);

    if (place != NULL)
        place->vector_bytes += bytes;
}

void pl_capacity_add(struct pl_capacity *sum, const struct pl_capacity *part)
{
    sum->table_halves += part->table_halves;
    sum->writes = part->writes;
    for (uint32_t i = 0; i < part->index_count; i++) {
        const struct pl_index_capacity *index = &part->indexes[i];

        if (index->vector_bytes > 0)
            pl_capacity_add_vector(sum, index->name, index->vector_bytes);
        else
            pl_capacity_add_index(sum, index->name, index->global, index->halves);
    }
}

int pl_capacity_keep(struct pl_capacity *capacity, struct pl_arena *arena)
{
    size_t size_bytes = capacity->index_count * sizeof *capacity->indexes;
    struct pl_index_capacity *kept = NULL;

    if (size_bytes > 0) {
        kept = pl_arena_alloc(arena, size_bytes);
        if (kept == NULL)
            return PL_ENOMEM;
        memcpy(kept, capacity->indexes, size_bytes);
    }
    capacity->indexes = kept;
    return 0;
}

uint64_t pl_capacity_total(const struct pl_capacity *capacity)
{
    uint64_t sum = capacity->table_halves;

    for (uint32_t i = 0; i < capacity->index_count; i++)
        sum += capacity->indexes[i].halves;
    return sum;
}
