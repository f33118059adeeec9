/* SPDX-License-Identifier: MIT */
#include "engine/execute/migration_record.h"

#include "base/fields.h"
#include "engine/records/change.h"

static struct pl_bytes cursor_key(struct pl_key *key, uint32_t id, uint16_t partition)
{
    pl_key_partition_start(key, &(struct pl_keyspace){ PL_KIND_MIGRATION, id, 1 }, partition, 0);
    return pl_key_view(key);
}

bool pl_migration_cursor_read(struct pl_bytes key, struct pl_bytes value, struct pl_migration_cursor *out)
{
    struct pl_fields in = { .rest = value };

    if (key.len != PL_KEY_PREFIX_BYTES)
        return false;
    out->is_done = pl_fields_take_bool(&in);
    out->items = pl_fields_take(&in, 8, INT64_MAX);
    out->last_key = pl_fields_take_sized(&in);
    out->error = in.rest;
    return !in.failed && out->last_key.len <= PL_KEY_BYTES_MAX;
}

int pl_migration_cursor_get(const struct pl_write_view *view, uint32_t id, uint16_t partition,
                            struct pl_migration_cursor *out)
{
    struct pl_key storage;
    struct pl_bytes key = cursor_key(&storage, id, partition), value;
    int rc = view->inflight == NULL ? pl_snapshot_get(view->snapshot, key, &value)
                                    : pl_write_view_get(view, key, &value);

    *out = (struct pl_migration_cursor){ .last_key = pl_str(""), .error = pl_str("") };
    if (rc != 0)
        return rc == PL_ENOTFOUND ? 0 : rc;
    return pl_migration_cursor_read(key, value, out) ? 0 : PL_ECORRUPT;
}

void pl_migration_cursor_put(struct pl_buf *change, uint32_t id, uint16_t partition,
                             const struct pl_migration_cursor *old, const struct pl_migration_cursor *new)
{
    struct pl_key key;
    size_t begun = pl_change_begin_put(change, cursor_key(&key, id, partition));

    pl_fields_put(change, new->is_done, 1);
    pl_fields_put(change, new->items, 8);
    pl_fields_put_sized(change, new->last_key);
    pl_buf_append_bytes(change, new->error);
    pl_change_end_put(change, begun);
    pl_change_count(change, partition, id, (int64_t)(new->items - old->items),
                    (new->error.len > 0) - (old->error.len > 0));
}

struct pl_bytes pl_migration_find_error(struct pl_snapshot *snapshot, uint32_t id, uint16_t first,
                                        uint16_t last)
{
    struct pl_write_view applied = { .snapshot = snapshot };
    struct pl_migration_cursor cursor;

    for (uint32_t p = first; p <= last; p++)
        if (pl_migration_cursor_get(&applied, id, (uint16_t)p, &cursor) == 0 && cursor.error.len > 0)
            return cursor.error;
    return pl_str("");
}

static struct pl_place place_of_mark(struct pl_key *key, uint32_t id, const struct pl_place *item)
{
    memcpy(key->bytes, item->key.data, item->key.len);
    key->len = (uint16_t)item->key.len;
    key->bytes[2] = PL_KIND_MIGRATION;
    pl_put_be32(key->bytes + 3, id);
    return (struct pl_place){ pl_key_view(key), item->full };
}

int pl_migration_has_passed(const struct pl_write_view *view, uint32_t id, const struct pl_place *item)
{
    struct pl_migration_cursor cursor;
    struct pl_place mark;
    struct pl_item empty;
    struct pl_key key;
    int rc = pl_migration_cursor_get(view, id, pl_get_be16(item->key.data), &cursor);

    if (rc != 0)
        return rc;
    if (cursor.is_done || pl_bytes_compare(item->key, cursor.last_key) <= 0)
        return 1;
    mark = place_of_mark(&key, id, item);
    rc = pl_place_get(&mark, view, &empty);
    return rc == 0 ? 1 : rc == PL_ENOTFOUND ? 0 : rc;
}

int pl_migration_mark(const struct pl_write_view *view, uint32_t id, const struct pl_place *item,
                      struct pl_buf *scratch, struct pl_buf *change)
{
    struct pl_key key;
    struct pl_place mark = place_of_mark(&key, id, item);

    return pl_place_set(&mark, view, &(struct pl_item){ .bytes = pl_str("") }, scratch, change);
}
