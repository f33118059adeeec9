/* SPDX-License-Identifier: MIT */
#include "engine/shard/heads.h"

#include "model/key.h"

enum {
    KEY_BYTES = 2 + 1 + 4,
    HEAD_BYTES = PL_HEAD_BYTES,
    COUNT_BYTES = 16,
    COPY_BYTES = 9,
    FLUSH_MARK = 'f'
};

int pl_head_replay(struct pl_head *head, const struct pl_journal_record *record, struct pl_reason *why)
{
    if (record->index != head->last + 1)
        return pl_reason_set(
            why, PL_ECORRUPT,
            "partition %u: the journal goes from entry %llu to %llu at position %llu: the entries "
            "between are lost",
            record->partition, (unsigned long long)head->last, (unsigned long long)record->index,
            (unsigned long long)record->position);
    head->last = head->applied = record->index;
    return 0;
}

static struct pl_bytes head_key(uint8_t key[KEY_BYTES], uint16_t partition, uint32_t id)
{
    pl_put_be16(key, partition);
    key[2] = PL_KIND_HEAD;
    pl_put_be32(key + 3, id);
    return pl_bytes(key, KEY_BYTES);
}

/* Older releases write 1 in this field, and do not read it. */
static uint64_t floor_of(struct pl_bytes head)
{
    uint64_t stored = pl_get_le64(head.data + 8);

    return stored == 0 ? 0 : stored - 1;
}

static int load_head(const struct pl_heads *heads, uint16_t partition, struct pl_bytes value)
{
    struct pl_head *head = &heads->at[partition];

    if (value.len != HEAD_BYTES)
        return PL_ECORRUPT;
    head->applied = head->last = pl_get_le64(value.data);
    heads->sequences->at[partition].floor = floor_of(value);
    pl_sequences_restore(heads->sequences, partition, pl_get_le64(value.data + 16));
    return 0;
}

static int load_count(const struct pl_heads *heads, uint16_t partition, uint32_t id, struct pl_bytes value)
{
    if (value.len != COUNT_BYTES)
        return PL_ECORRUPT;
    return pl_counters_add(heads->counters, partition, id, (int64_t)pl_get_le64(value.data),
                           (int64_t)pl_get_le64(value.data + 8));
}

static int load_partition(const struct pl_heads *heads, struct pl_cursor *cursor, uint16_t partition)
{
    uint8_t first[KEY_BYTES];
    struct pl_bytes key, value;
    int rc = pl_cursor_seek_in(cursor, head_key(first, partition, 0), 3, &key, &value);

    while (rc == 0 && key.len == KEY_BYTES && memcmp(key.data, first, 3) == 0) {
        uint32_t id = pl_get_be32(key.data + 3);

        rc = id == 0 ? load_head(heads, partition, value) : load_count(heads, partition, id, value);
        if (rc == 0)
            rc = pl_cursor_next(cursor, &key, &value);
    }
    return rc == PL_ENOTFOUND ? 0 : rc;
}

bool pl_heads_is_in(struct pl_bytes key)
{
    return key.len >= 3 && (key.data[2] == PL_KIND_HEAD || key.data[2] == PL_KIND_GROUP);
}

static struct pl_bytes group_key(uint8_t key[3])
{
    pl_put_be16(key, 0);
    key[2] = PL_KIND_GROUP;
    return pl_bytes(key, 3);
}

static struct pl_bytes copy_key(uint8_t key[4])
{
    group_key(key);
    key[3] = 1;
    return pl_bytes(key, 4);
}

static int load_group(const struct pl_heads *heads, struct pl_cursor *cursor)
{
    struct pl_bytes key, value;
    uint8_t wanted[3];
    int rc = pl_cursor_seek_in(cursor, group_key(wanted), sizeof wanted, &key, &value);

    if (rc == PL_ENOTFOUND || (rc == 0 && !pl_bytes_equal(key, pl_bytes(wanted, sizeof wanted))))
        return 0;
    if (rc != 0)
        return rc;
    if (value.len < 16 ||
        !pl_members_decode(pl_bytes(value.data + 16, value.len - 16), &heads->group->members))
        return PL_ECORRUPT;
    heads->group->known = true;
    heads->group->index = pl_get_le64(value.data);
    heads->group->term = pl_get_le64(value.data + 8);
    return 0;
}

static int load_copy(const struct pl_heads *heads, struct pl_txn *txn)
{
    struct pl_state_transfer *copy = heads->copy;
    struct pl_bytes value;
    uint8_t key[4];
    int rc = pl_txn_get(txn, copy_key(key), &value);

    if (rc != 0)
        return rc == PL_ENOTFOUND ? 0 : rc;
    if (value.len < COPY_BYTES || !heads->group->known)
        return PL_ECORRUPT;
    if (value.len == COPY_BYTES + 1 && value.data[0] == 1 && value.data[COPY_BYTES] == FLUSH_MARK) {
        heads->group->flush_index = pl_get_le64(value.data + 1);
        return 0;
    }
    copy->under_way = copy->has_heads = true;
    copy->has_pages = value.data[0] != 0;
    copy->whole_at = pl_get_le64(value.data + 1);
    pl_buf_clear(&copy->after);
    pl_buf_append(&copy->after, value.data + COPY_BYTES, value.len - COPY_BYTES);
    return pl_buf_status(&copy->after);
}

int pl_heads_load(const struct pl_heads *heads, struct pl_txn *txn, struct pl_reason *why)
{
    struct pl_cursor *cursor;
    int rc = pl_cursor_open(txn, &cursor);

    if (rc != 0)
        return rc;
    for (uint32_t p = 0; p < heads->partition_count && rc == 0; p++) {
        rc = load_partition(heads, cursor, (uint16_t)p);
        if (rc == PL_ECORRUPT)
            pl_reason_set(why, rc, "the counters of partition %u cannot be read", p);
    }
    if (rc == 0) {
        rc = load_group(heads, cursor);
        if (rc == 0)
            rc = load_copy(heads, txn);
        if (rc == PL_ECORRUPT)
            pl_reason_set(why, rc, "the store does not say which entries of its cluster's log it holds");
    }
    pl_cursor_close(cursor);
    if (rc == 0)
        pl_counters_mark_stored(heads->counters);
    return rc;
}

/* Zeros when it has none yet. */
static struct pl_bytes encode_head(const struct pl_heads *heads, uint16_t partition,
                                   uint8_t value[HEAD_BYTES])
{
    pl_put_le64(value, heads->at[partition].applied);
    pl_put_le64(value + 8, heads->sequences->at[partition].floor + 1);
    pl_put_le64(value + 16, pl_sequences_applied(heads->sequences, partition));
    return pl_bytes(value, HEAD_BYTES);
}

static int write_head(const struct pl_heads *heads, struct pl_state *state, uint16_t partition)
{
    uint8_t key[KEY_BYTES], value[HEAD_BYTES];

    if (heads->at[partition].applied == 0 && pl_sequences_applied(heads->sequences, partition) == 0 &&
        heads->sequences->at[partition].floor == 0)
        return 0;
    return pl_state_set(state, head_key(key, partition, 0), encode_head(heads, partition, value), false);
}

static int write_group(const struct pl_heads *heads, struct pl_state *state)
{
    uint8_t key[3], value[16 + PL_MEMBERS_BYTES_MAX];
    size_t len;

    if (!heads->group->known)
        return 0;
    pl_put_le64(value, heads->group->index);
    pl_put_le64(value + 8, heads->group->term);
    len = 16 + pl_members_encode(&heads->group->members, value + 16);
    return pl_state_set(state, group_key(key), pl_bytes(value, len), false);
}

static int write_copy(const struct pl_heads *heads, struct pl_state *state)
{
    const struct pl_state_transfer *copy = heads->copy;
    uint8_t key[4], value[COPY_BYTES + PL_STORE_KEY_MAX] = { copy->has_pages };

    if (!copy->under_way)
        return heads->group->known ? pl_state_set(state, copy_key(key), pl_bytes(NULL, 0), true) : 0;
    pl_put_le64(value + 1, copy->whole_at);
    if (copy->after.len > 0)
        memcpy(value + COPY_BYTES, copy->after.data, copy->after.len);
    return pl_state_set(state, copy_key(key), pl_bytes(value, COPY_BYTES + copy->after.len), false);
}

static struct pl_bytes encode_count(const struct pl_count *count, uint8_t value[COUNT_BYTES])
{
    pl_put_le64(value, (uint64_t)count->items);
    pl_put_le64(value + 8, (uint64_t)count->size_bytes);
    return pl_bytes(value, COUNT_BYTES);
}

static int write_count(void *state, const struct pl_count *count)
{
    bool gone = count->items == 0 && count->size_bytes == 0;
    uint8_t key[KEY_BYTES], value[COUNT_BYTES];

    return pl_state_set(state, head_key(key, count->partition, count->id),
                        gone ? pl_bytes(NULL, 0) : encode_count(count, value), gone);
}

int pl_heads_write(const struct pl_heads *heads, struct pl_state *state)
{
    int rc = write_group(heads, state);

    if (rc == 0)
        rc = write_copy(heads, state);
    for (uint32_t p = 0; p < heads->partition_count && rc == 0; p++)
        rc = write_head(heads, state, (uint16_t)p);
    return rc != 0 ? rc : pl_counters_each_changed(heads->counters, write_count, state);
}

/* A replay adds to the counters, and a member loads its catalog before it applies its log. So all kinds before the items come last. */
struct pl_flush_stages pl_heads_flush_stages(uint64_t index, uint8_t room[PL_FLUSH_MARK_BYTES])
{
    struct pl_flush_stages stages = { .last_kinds = (UINT64_C(1) << PL_KIND_ITEM) - 1 };

    if (index == 0)
        return stages;
    room[0] = 1;
    pl_put_le64(room + 1, index);
    room[COPY_BYTES] = FLUSH_MARK;
    stages.mark_value = pl_bytes(room, COPY_BYTES + 1);
    stages.mark_key = copy_key(room + COPY_BYTES + 1);
    return stages;
}

/* ---- for a copy ------------------------------------------------------------------------------------- */

static int pack_count(void *out, const struct pl_count *count)
{
    uint8_t key[KEY_BYTES], value[COUNT_BYTES];

    pl_state_transfer_add_record(out, head_key(key, count->partition, count->id), encode_count(count, value));
    return 0;
}

int pl_heads_pack(const struct pl_heads *heads, struct pl_buf *out)
{
    uint8_t key[KEY_BYTES], value[HEAD_BYTES];

    for (uint32_t p = 0; p < heads->partition_count; p++)
        pl_state_transfer_add_record(out, head_key(key, (uint16_t)p, 0),
                                     encode_head(heads, (uint16_t)p, value));
    pl_counters_each(heads->counters, pack_count, out);
    return pl_buf_status(out);
}

static int forget_count(void *counters, const struct pl_count *count)
{
    return pl_counters_add(counters, count->partition, count->id, -count->items, -count->size_bytes);
}

int pl_heads_unpack(const struct pl_heads *heads, struct pl_bytes records)
{
    struct pl_bytes key, value;
    int rc = pl_counters_each(heads->counters, forget_count, heads->counters);

    while (rc == 0 && (rc = pl_state_transfer_take_record(&records, &key, &value)) == 1) {
        uint16_t partition = key.len == KEY_BYTES ? pl_get_be16(key.data) : UINT16_MAX;
        uint32_t id = key.len == KEY_BYTES ? pl_get_be32(key.data + 3) : 0;

        if (partition >= heads->partition_count || key.data[2] != PL_KIND_HEAD)
            return PL_ECORRUPT;
        rc = id == 0 ? load_head(heads, partition, value) : load_count(heads, partition, id, value);
    }
    return rc;
}

/* ---- for a restore ---------------------------------------------------------------------------------- */

/*
 * A partition uses less than one number per microsecond, so the time is also beyond the numbers of any earlier restore
 * of the same backup. The fixed step is for a clock that is behind.
 */
static uint64_t floor_after_restore(struct pl_bytes head, int64_t now_ms)
{
    uint64_t applied = pl_get_le64(head.data + 16),
             last = applied > floor_of(head) ? applied : floor_of(head);
    uint64_t by_clock = now_ms > 0 ? (uint64_t)now_ms * 1000 : 0;

    return by_clock > last ? by_clock : last + (UINT64_C(1) << 40);
}

struct pl_bytes pl_heads_restored_value(struct pl_bytes key, struct pl_bytes value, int64_t now_ms,
                                        uint8_t room[PL_HEAD_BYTES])
{
    if (key.len != KEY_BYTES || key.data[2] != PL_KIND_HEAD || pl_get_be32(key.data + 3) != 0 ||
        value.len != HEAD_BYTES)
        return value;
    memcpy(room, value.data, HEAD_BYTES);
    pl_put_le64(room + 8, floor_after_restore(value, now_ms) + 1);
    return pl_bytes(room, HEAD_BYTES);
}

int pl_heads_count_restored(struct pl_bytes key, struct pl_bytes value, struct pl_counters *counters)
{
    if (key.len != KEY_BYTES || key.data[2] != PL_KIND_HEAD || pl_get_be32(key.data + 3) == 0)
        return 0;
    return load_count(&(struct pl_heads){ .counters = counters }, pl_get_be16(key.data),
                      pl_get_be32(key.data + 3), value);
}
