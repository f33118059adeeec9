/* SPDX-License-Identifier: MIT */
#include "engine/verify/verify_sums.h"

#include <stdlib.h>
#include <xxhash.h>

/* A sum of 64 bits is kept as two of 32, which JSON's numbers hold exactly. */
enum lane { ENTRIES_LOW, ENTRIES_HIGH, CONTENTS_LOW, CONTENTS_HIGH, UNLISTED, LANE_COUNT };

struct pl_index_sums {
    const struct pl_index *index;
    uint32_t partition_count;
    bool is_narrow, has_lists;
    uint32_t lanes[][LANE_COUNT] __attribute__((counted_by(partition_count)));
};

struct pl_index_sums *pl_index_sums_new(const struct pl_index *index, uint32_t partition_count,
                                        bool is_narrow)
{
    struct pl_index_sums *sums = calloc(1, sizeof *sums + partition_count * sizeof sums->lanes[0]);

    if (sums != NULL) {
        sums->index = index;
        sums->partition_count = partition_count;
        sums->is_narrow = is_narrow;
    }
    return sums;
}

static bool has_function(const struct pl_index_sums *sums)
{
    return sums->index->projection == PL_PROJECT_FUNCTION;
}

static uint32_t *lanes_of(struct pl_index_sums *sums, struct pl_place place)
{
    return sums->lanes[pl_get_be16(place.key.data)];
}

static void add_hash(uint32_t *lanes, uint64_t hash, int sign)
{
    lanes[0] += (uint32_t)sign * (uint32_t)hash;
    lanes[1] += (uint32_t)sign * (uint32_t)(hash >> 32);
}

static uint64_t hash_at(struct pl_place place, uint64_t content_hash)
{
    return XXH3_64bits_withSeed(place.full.data, place.full.len,
                                XXH3_64bits_withSeed(place.key.data, place.key.len, content_hash));
}

static void count(struct pl_index_sums *sums, const struct pl_index_entry *entry,
                  const uint64_t *content_hash, int sign)
{
    struct pl_place place = entry->place;
    uint32_t *lanes = lanes_of(sums, place);

    if (sums->is_narrow) {
        lanes[0] +=
            (uint32_t)sign * (uint32_t)(pl_key_hash(place.key) +
                                        3 * pl_key_hash(has_function(sums) ? place.full : entry->item.bytes));
        return;
    }
    add_hash(lanes + ENTRIES_LOW, hash_at(place, has_function(sums) ? 0 : pl_key_hash(entry->item.bytes)),
             sign);
    if (content_hash != NULL)
        add_hash(lanes + CONTENTS_LOW, hash_at(place, *content_hash), sign);
    else if (has_function(sums))
        lanes[UNLISTED] = 1;
}

void pl_index_sums_expect(struct pl_index_sums *sums, const struct pl_index_entry *entry,
                          const uint64_t *content_hash)
{
    sums->has_lists |= content_hash != NULL;
    count(sums, entry, content_hash, 1);
}

void pl_index_sums_find(struct pl_index_sums *sums, const struct pl_index_entry *entry, bool is_at_its_place)
{
    uint64_t content_hash = has_function(sums) ? pl_key_hash(entry->item.bytes) : 0;

    count(sums, entry, has_function(sums) ? &content_hash : NULL, -1);
    if (!is_at_its_place && !sums->is_narrow)
        add_hash(lanes_of(sums, entry->place), hash_at(entry->place, content_hash), 1);
}

void pl_index_balance_add(struct pl_index_balance *balance, const struct pl_index_sums *sums)
{
    balance->has_lists |= sums->has_lists;
    for (uint32_t p = 0; p < sums->partition_count; p++) {
        for (int lane = 0; lane < UNLISTED; lane++)
            balance->lanes[lane] += sums->lanes[p][lane];
        balance->has_unlisted |= sums->lanes[p][UNLISTED] != 0;
    }
}

bool pl_index_balance_is_even(const struct pl_index_balance *balance)
{
    const uint32_t *lanes = balance->lanes;

    return (lanes[ENTRIES_LOW] | lanes[ENTRIES_HIGH]) == 0 &&
           (balance->has_unlisted ? !balance->has_lists : (lanes[CONTENTS_LOW] | lanes[CONTENTS_HIGH]) == 0);
}

void pl_index_sums_write(const struct pl_index_sums *sums, const struct pl_table *table, struct pl_buf *out)
{
    int lane_count = sums->is_narrow ? 1 : has_function(sums) ? LANE_COUNT : CONTENTS_LOW;

    pl_buf_append_format(out, "\"%.*s/%.*s\":", (int)table->name.len, table->name.data,
                         (int)sums->index->name.len, sums->index->name.data);
    for (uint32_t p = 0; p < sums->partition_count; p++) {
        pl_buf_append_bytes(out, pl_str(p == 0 ? "[" : ","));
        for (int lane = 0; lane < lane_count; lane++)
            pl_buf_append_format(out, "%s%u",
                                 sums->is_narrow ? ""
                                 : lane == 0     ? "["
                                                 : ",",
                                 sums->lanes[p][lane]);
        pl_buf_append_bytes(out, pl_str(sums->is_narrow ? "" : "]"));
    }
    pl_buf_append_bytes(out, pl_str("],"));
}
