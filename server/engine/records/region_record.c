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

/* `number` is 0 for the run that has written last. */
static struct pl_bytes run_key(uint8_t key[KEY_BYTES_MAX], const struct pl_table *table, uint16_t partition,
                               uint64_t number)
{
    key_of(key, table, partition, NULL);
    pl_put_be64(key + PL_KEY_PREFIX_BYTES, number);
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

static struct pl_bytes time_key(uint8_t key[KEY_BYTES_MAX], const struct pl_table *table, uint16_t partition,
                                const struct pl_region_channel *channel)
{
    key_of(key, table, partition, channel);
    key[CHANNEL_KEY_BYTES] = 2;
    return pl_bytes(key, CHANNEL_KEY_BYTES + 1);
}

int pl_region_channel_time_get(const struct pl_write_view *view, const struct pl_table *table,
                               uint16_t partition, const struct pl_region_channel *channel, uint64_t *at_ms)
{
    uint8_t key[KEY_BYTES_MAX];

    return get_numbers(view, time_key(key, table, partition, channel), &at_ms, 1);
}

void pl_region_channel_time_set(struct pl_buf *change, const struct pl_table *table, uint16_t partition,
                                const struct pl_region_channel *channel, uint64_t at_ms)
{
    uint8_t key[KEY_BYTES_MAX];

    set_numbers(change, time_key(key, table, partition, channel), &at_ms, 1);
}

/* ---- runs --------------------------------------------------------------------------------------------- */

enum {
    RUN_RANDOM_BITS = 28,   /* of a run's id. Those above are its number */
    RUNS_TO_DOUBLE = 256,   /* each so many kept runs double the duration of the next one */
    RUN_DOUBLINGS_MAX = 10, /* about a second */
    TRIMMED_RUNS_MAX = 4096 /* in one change */
};

struct run {
    struct pl_region_mark mark;
    uint64_t writer, began_ns;
    uint64_t kept; /* the past runs with so many numbers before this one's may have a record */
};

static uint64_t number_of(uint64_t run)
{
    return run >> RUN_RANDOM_BITS;
}

/* A past run has only its mark. */
static int get_run(const struct pl_write_view *view, const struct pl_table *table, uint16_t partition,
                   uint64_t number, struct run *out)
{
    uint8_t key[KEY_BYTES_MAX];
    struct pl_fields in = { 0 };
    int rc = pl_write_view_get(view, run_key(key, table, partition, number), &in.rest);

    *out = (struct run){ 0 };
    if (rc != 0)
        return rc == PL_ENOTFOUND ? 0 : rc;
    out->mark.run = pl_fields_take_u64(&in);
    out->mark.sequence = pl_fields_take_u64(&in);
    if (in.rest.len > 0) {
        out->writer = pl_fields_take_u64(&in);
        out->began_ns = pl_fields_take_u64(&in);
        out->kept = pl_fields_take_u64(&in);
    }
    return in.failed || in.rest.len > 0 ? PL_ECORRUPT : 0;
}

static void set_last_run(struct pl_buf *change, const struct pl_table *table, uint16_t partition,
                         const struct run *run)
{
    const uint64_t numbers[] = { run->mark.run, run->mark.sequence, run->writer, run->began_ns, run->kept };
    uint8_t key[KEY_BYTES_MAX];

    set_numbers(change, run_key(key, table, partition, 0), numbers, sizeof numbers / sizeof numbers[0]);
}

int pl_region_mark_get(const struct pl_write_view *view, const struct pl_table *table, uint16_t partition,
                       struct pl_region_mark *out)
{
    struct run last;
    int rc = get_run(view, table, partition, 0, &last);

    *out = last.mark;
    return rc;
}

/* Each write is a run of its own, until that would take too many records. */
static bool has_ended(const struct run *run, struct pl_region_writer writer)
{
    uint64_t doublings = run->kept / RUNS_TO_DOUBLE;
    uint64_t duration_ms = (1U << (doublings < RUN_DOUBLINGS_MAX ? doublings : RUN_DOUBLINGS_MAX)) - 1;

    return run->writer != writer.id || writer.now_ns - run->began_ns >= duration_ms * 1000000;
}

/* A process that resumes from a snapshot has the same random generator as before, but never the same timing. */
static struct run next_run(const struct run *last, struct pl_region_writer writer)
{
    uint64_t seed[] = { last->mark.run, writer.id, writer.now_ns };
    uint64_t random = pl_key_hash(pl_bytes(seed, sizeof seed)) >> (64 - RUN_RANDOM_BITS);

    return (struct run){ .mark.run = (number_of(last->mark.run) + 1) << RUN_RANDOM_BITS | random,
                         .writer = writer.id,
                         .began_ns = writer.now_ns };
}

int pl_region_mark_advance(const struct pl_write_view *view, const struct pl_table *table, uint16_t partition,
                           struct pl_region_writer writer, uint64_t sequence, struct pl_buf *change)
{
    uint8_t key[KEY_BYTES_MAX];
    struct run last, run;
    int rc = get_run(view, table, partition, 0, &last);

    if (rc != 0)
        return rc;
    run = has_ended(&last, writer) ? next_run(&last, writer) : last;
    if (last.mark.run != 0 && last.mark.run != run.mark.run &&
        (last.kept > 0 || pl_global_has_others(table->global))) {
        run.kept = last.kept + 1;
        if (pl_global_has_others(table->global))
            set_numbers(change, run_key(key, table, partition, number_of(last.mark.run)),
                        (uint64_t[]){ last.mark.run, last.mark.sequence }, 2);
    }
    run.mark.sequence = sequence;
    set_last_run(change, table, partition, &run);
    return 0;
}

/* The records are read in the order in which a run passes through them, because a snapshot sees later changes. */
int pl_region_mark_check(const struct pl_write_view *view, const struct pl_table *table, uint16_t partition,
                         struct pl_region_channel channel, struct pl_region_mark mark, bool *is_reached)
{
    struct run run;
    int rc = get_run(view, table, partition, 0, &run);

    if (rc == 0 && mark.run != 0 && run.mark.run != mark.run)
        rc = get_run(view, table, partition, number_of(mark.run), &run);
    if (rc == 0 && mark.run != 0 && run.mark.run != mark.run) {
        rc = pl_region_channel_get(view, table, partition, &channel);
        run.mark.sequence = channel.acknowledged;
    }
    *is_reached = mark.run == 0 || mark.sequence <= run.mark.sequence;
    return rc;
}

struct acknowledgement {
    const struct pl_region_channel *newest;
    uint64_t lowest;
};

static void lower_to_channel(void *state, const struct pl_region_channel *channel)
{
    struct acknowledgement *a = state;

    if (channel->other == a->newest->other && channel->arc_index == a->newest->arc_index)
        channel = a->newest;
    if (channel->acknowledged < a->lowest)
        a->lowest = channel->acknowledged;
}

int pl_region_runs_trim(const struct pl_write_view *view, const struct pl_table *table, uint16_t partition,
                        uint32_t partition_count, const struct pl_region_channel *channel,
                        struct pl_buf *change)
{
    struct acknowledgement all = { channel, UINT64_MAX };
    uint8_t key[KEY_BYTES_MAX];
    struct run last, past;
    uint32_t count = 0;
    int rc = pl_region_each_channel(view, table, partition, partition_count, lower_to_channel, &all);

    if (rc == 0)
        rc = get_run(view, table, partition, 0, &last);
    for (; rc == 0 && last.kept > 0 && count < TRIMMED_RUNS_MAX; count++, last.kept--) {
        uint64_t number = number_of(last.mark.run) - last.kept;

        rc = get_run(view, table, partition, number, &past);
        if (rc != 0 || past.mark.sequence > all.lowest)
            break;
        pl_change_delete(change, run_key(key, table, partition, number));
    }
    if (rc == 0 && count > 0)
        set_last_run(change, table, partition, &last);
    return rc;
}

/* ---- all channels ------------------------------------------------------------------------------------- */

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
