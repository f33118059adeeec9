/* SPDX-License-Identifier: MIT */
#include "engine/records/region_record.h"

#include "engine/records/change.h"

enum { KEY_BYTES_MAX = PL_KEY_PREFIX_BYTES + 8, CHANNEL_KEY_BYTES = PL_KEY_PREFIX_BYTES + 4 };

/* `channel` is NULL for the head. */
static struct pl_bytes key_of(uint8_t key[KEY_BYTES_MAX], const struct pl_table *table, uint16_t partition,
                              const struct pl_region_channel *channel)
{
    pl_put_be16(key, partition);
    key[2] = PL_KIND_REGION;
    pl_put_be32(key + 3, table->versions_id);
    pl_put_be64(key + 7, channel != NULL ? channel->other : 0);
    if (channel == NULL)
        return pl_bytes(key, PL_KEY_PREFIX_BYTES);
    pl_put_be32(key + PL_KEY_PREFIX_BYTES, channel->arc_index);
    return pl_bytes(key, CHANNEL_KEY_BYTES);
}

static struct pl_bytes mark_key(uint8_t key[KEY_BYTES_MAX], const struct pl_table *table, uint16_t partition,
                                const struct pl_region_channel_mark *entry)
{
    key_of(key, table, partition, &(struct pl_region_channel){ entry->other, entry->arc_index });
    key[CHANNEL_KEY_BYTES] = 1;
    return pl_bytes(key, CHANNEL_KEY_BYTES + 1);
}

/* `run` is 0 for the one that has written last. */
static struct pl_bytes run_key(uint8_t key[KEY_BYTES_MAX], const struct pl_table *table, uint16_t partition,
                               uint64_t run)
{
    key_of(key, table, partition, NULL);
    pl_put_be64(key + PL_KEY_PREFIX_BYTES, run);
    return pl_bytes(key, KEY_BYTES_MAX);
}

static int get_numbers(const struct pl_write_view *view, struct pl_bytes key, uint64_t *const *numbers,
                       size_t count)
{
    struct pl_bytes value;
    int rc = pl_write_view_get(view, key, &value);

    if (rc == 0 && value.len != 8 * count)
        rc = PL_ECORRUPT;
    for (size_t i = 0; i < count; i++)
        *numbers[i] = rc == 0 ? pl_get_le64(value.data + 8 * i) : 0;
    return rc == PL_ENOTFOUND ? 0 : rc;
}

static void set_numbers(struct pl_buf *change, struct pl_bytes key, const uint64_t *numbers, size_t count)
{
    size_t begun = pl_change_begin_put(change, key);

    for (size_t i = 0; i < count; i++)
        pl_fields_put(change, numbers[i], 8);
    pl_change_end_put(change, begun);
}

int pl_region_head_get(const struct pl_write_view *view, const struct pl_table *table, uint16_t partition,
                       struct pl_region_head *out)
{
    uint64_t *const numbers[] = { &out->clock_floor_us, &out->gc_horizon, &out->next_horizon,
                                  &out->purged,         &out->skipped,    &out->retry_us };
    uint8_t key[KEY_BYTES_MAX];

    return get_numbers(view, key_of(key, table, partition, NULL), numbers,
                       sizeof numbers / sizeof numbers[0]);
}

void pl_region_head_set(struct pl_buf *change, const struct pl_table *table, uint16_t partition,
                        const struct pl_region_head *head)
{
    const uint64_t numbers[] = { head->clock_floor_us, head->gc_horizon, head->next_horizon,
                                 head->purged,         head->skipped,    head->retry_us };
    uint8_t key[KEY_BYTES_MAX];

    set_numbers(change, key_of(key, table, partition, NULL), numbers, sizeof numbers / sizeof numbers[0]);
}

int pl_region_channel_get(const struct pl_write_view *view, const struct pl_table *table, uint16_t partition,
                          struct pl_region_channel *channel)
{
    uint64_t *const numbers[] = { &channel->position, &channel->acknowledged, &channel->complete };
    uint8_t key[KEY_BYTES_MAX];

    return get_numbers(view, key_of(key, table, partition, channel), numbers,
                       sizeof numbers / sizeof numbers[0]);
}

void pl_region_channel_set(struct pl_buf *change, const struct pl_table *table, uint16_t partition,
                           const struct pl_region_channel *channel)
{
    const uint64_t numbers[] = { channel->position, channel->acknowledged, channel->complete };
    uint8_t key[KEY_BYTES_MAX];

    set_numbers(change, key_of(key, table, partition, channel), numbers, sizeof numbers / sizeof numbers[0]);
}

int pl_region_channel_mark_get(const struct pl_write_view *view, const struct pl_table *table,
                               uint16_t partition, struct pl_region_channel_mark *entry)
{
    uint64_t *const numbers[] = { &entry->position, &entry->mark.run, &entry->mark.sequence };
    uint8_t key[KEY_BYTES_MAX];

    return get_numbers(view, mark_key(key, table, partition, entry), numbers,
                       sizeof numbers / sizeof numbers[0]);
}

void pl_region_channel_mark_set(struct pl_buf *change, const struct pl_table *table, uint16_t partition,
                                const struct pl_region_channel_mark *entry)
{
    const uint64_t numbers[] = { entry->position, entry->mark.run, entry->mark.sequence };
    uint8_t key[KEY_BYTES_MAX];

    set_numbers(change, mark_key(key, table, partition, entry), numbers, sizeof numbers / sizeof numbers[0]);
}

int pl_region_mark_get(const struct pl_write_view *view, const struct pl_table *table, uint16_t partition,
                       struct pl_region_mark *out)
{
    uint8_t key[KEY_BYTES_MAX];

    return get_numbers(view, run_key(key, table, partition, 0), (uint64_t *[]){ &out->run, &out->sequence },
                       2);
}

int pl_region_mark_advance(const struct pl_write_view *view, const struct pl_table *table, uint16_t partition,
                           struct pl_region_mark mark, struct pl_buf *change)
{
    uint8_t key[KEY_BYTES_MAX];
    struct pl_region_mark last;
    int rc = pl_region_mark_get(view, table, partition, &last);

    if (rc != 0)
        return rc;
    if (last.run != 0 && last.run != mark.run)
        set_numbers(change, run_key(key, table, partition, last.run), &last.sequence, 1);
    set_numbers(change, run_key(key, table, partition, 0), (uint64_t[]){ mark.run, mark.sequence }, 2);
    return 0;
}

int pl_region_mark_check(const struct pl_write_view *view, const struct pl_table *table, uint16_t partition,
                         struct pl_region_mark mark, bool *is_reached)
{
    uint8_t key[KEY_BYTES_MAX];
    struct pl_region_mark last;
    int rc = pl_region_mark_get(view, table, partition, &last);

    if (rc == 0 && mark.run != 0 && last.run != mark.run)
        rc = get_numbers(view, run_key(key, table, partition, mark.run), (uint64_t *[]){ &last.sequence }, 1);
    *is_reached = mark.run == 0 || mark.sequence <= last.sequence;
    return rc;
}

int pl_region_each_channel(const struct pl_write_view *view, const struct pl_table *table, uint16_t partition,
                           uint32_t partition_count,
                           void (*visit)(void *state, const struct pl_region_channel *channel), void *state)
{
    for (uint32_t i = 0; i < table->global->incarnation_count; i++) {
        const struct pl_incarnation *other = &table->global->incarnations[i];
        struct pl_arc first;
        uint32_t count = pl_arcs_of(partition, partition_count, other->partition_count, &first);

        for (uint32_t arc = 0; arc < count && !other->is_removed && other->id != table->global->own; arc++) {
            struct pl_region_channel channel = { .other = other->id, .arc_index = first.index + arc };
            int rc = pl_region_channel_get(view, table, partition, &channel);

            if (rc != 0)
                return rc;
            visit(state, &channel);
        }
    }
    return 0;
}
