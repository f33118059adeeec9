/* SPDX-License-Identifier: MIT */
#include "engine/execute/unique.h"

#include "engine/execute/lock_table.h"
#include "engine/records/change.h"
#include "model/record.h"

#include <xxhash.h>

#define NAME(bytes) (int)(bytes).len, (bytes).data

enum { KIND_AT = 2, ID_AT = 3, PLAIN_BYTES_MAX = 256 };

static struct pl_bytes skip(struct pl_bytes bytes, size_t len)
{
    return pl_bytes(bytes.data + len, bytes.len - len);
}

static void append(struct pl_key *key, const void *bytes, size_t len)
{
    memcpy(key->bytes + key->len, bytes, len);
    key->len = (uint16_t)(key->len + len);
}

int pl_unique_key(const struct pl_index *index, const struct pl_place *entry, struct pl_key *out)
{
    XXH128_canonical_t digest;
    struct pl_bytes full;
    size_t pk_len, len;

    if (entry->key.len <= PL_KEY_HEAD_BYTES)
        return PL_ECORRUPT;
    full = entry->full.len > 0 ? entry->full : skip(entry->key, PL_KEY_HEAD_BYTES);
    pk_len = pl_key_component_length(full, index->keys.partition[0].type);
    len = pk_len + pl_key_component_length(skip(full, pk_len), index->keys.sort[0].type);
    if (pk_len == 0 || len == pk_len)
        return PL_ECORRUPT;
    out->len = 0;
    out->shortened = len > PLAIN_BYTES_MAX;
    append(out, entry->key.data, PL_KEY_PREFIX_BYTES);
    out->bytes[KIND_AT] = PL_KIND_UNIQUE;
    append(out, full.data, out->shortened ? PLAIN_BYTES_MAX : len);
    if (out->shortened) {
        XXH128_canonicalFromHash(&digest, XXH3_128bits(full.data, len));
        append(out, &digest, sizeof digest);
    }
    return 0;
}

int pl_unique_get(const struct pl_write_view *view, struct pl_bytes key, uint64_t *out)
{
    struct pl_bytes value;
    int rc = pl_write_view_get(view, key, &value);

    if (rc != 0 && rc != PL_ENOTFOUND)
        return rc;
    if (rc == 0 && value.len != sizeof *out)
        return PL_ECORRUPT;
    *out = rc == 0 ? pl_get_le64(value.data) : 0;
    return 0;
}

int pl_unique_count(const struct pl_write_view *view, const struct pl_index *index,
                    const struct pl_place *entry, bool is_added, struct pl_buf *change)
{
    uint64_t count = 0;
    char value[sizeof count];
    struct pl_key key;
    int rc = pl_unique_key(index, entry, &key);

    if (rc == 0)
        rc = pl_unique_get(view, pl_key_view(&key), &count);
    if (rc != 0)
        return rc;
    if (!is_added && count <= 1) {
        pl_change_delete(change, pl_key_view(&key));
        return 0;
    }
    pl_put_le64(value, is_added ? count + 1 : count - 1);
    pl_change_put(change, pl_key_view(&key), pl_bytes(value, sizeof value));
    return 0;
}

static bool take_count(struct pl_bytes *change, struct pl_effect *out)
{
    while (pl_change_take(change, out) == 1)
        if (out->kind == PL_EFFECT_PUT && out->key.data[KIND_AT] == PL_KIND_UNIQUE)
            return true;
    return false;
}

bool pl_unique_is_in(struct pl_bytes change)
{
    struct pl_effect unused;

    return take_count(&change, &unused);
}

/* An entry that `change` stores, and that has the value of the count at `key`. */
static bool find_entry(const struct pl_index *index, struct pl_bytes change, struct pl_bytes key,
                       struct pl_item *out)
{
    struct pl_record_cursor cursor;
    struct pl_record_entry entry;
    struct pl_effect effect;
    struct pl_key value;

    while (pl_change_take(&change, &effect) == 1) {
        if (effect.kind != PL_EFFECT_PUT || effect.key.data[KIND_AT] != PL_KIND_LOCAL_INDEX ||
            pl_get_be32(effect.key.data + ID_AT) != index->id || pl_record_open(effect.value, &cursor) != 0)
            continue;
        while (pl_record_next(&cursor, &entry)) {
            *out = entry.item;
            if (pl_unique_key(index, &(struct pl_place){ effect.key, entry.full_key }, &value) == 0 &&
                pl_bytes_equal(pl_key_view(&value), key))
                return true;
        }
    }
    return false;
}

static void describe(const struct pl_table *table, const struct pl_index *index, struct pl_item entry,
                     struct pl_operation *op)
{
    struct pl_buf bytes = { 0 };
    struct pl_item duplicate;
    struct pl_bytes name;
    struct pl_value value;
    struct pl_builder b;

    pl_builder_init(&b, &bytes, &op->arena);
    pl_builder_begin_item(&b);
    pl_builder_name(&b, pl_str("table"));
    pl_builder_string(&b, table->name);
    pl_builder_name(&b, pl_str("index"));
    pl_builder_string(&b, index->name);
    pl_builder_name(&b, pl_str("key"));
    pl_builder_begin_map(&b);
    while (pl_attribute_take(&entry.bytes, &name, &value)) {
        if (!pl_key_schema_has(&index->keys, name))
            continue;
        pl_builder_name(&b, name);
        pl_builder_value(&b, value);
    }
    pl_builder_end(&b);
    pl_builder_end(&b);
    if (pl_builder_finish_item(&b, &duplicate, NULL) == 0)
        pl_operation_set_duplicate(op, &duplicate);
    pl_buf_deinit(&bytes);
}

/* The reply does not name the other item, because a client that may only write must not learn of it. */
static int refuse(const struct pl_table *table, struct pl_bytes change, struct pl_bytes key,
                  struct pl_operation *op, struct pl_reason *why)
{
    const struct pl_index *index = table->indexes;
    struct pl_item entry;

    while (index->id != pl_get_be32(key.data + ID_AT))
        index++;
    if (find_entry(index, change, key, &entry))
        describe(table, index, entry, op);
    return pl_reason_set(
        why, PL_EREJECTED, PL_DUPLICATE_REFUSAL "%.*s already has an item with this %.*s and %.*s",
        NAME(index->name), NAME(index->keys.partition[0].name), NAME(index->keys.sort[0].name));
}

int pl_unique_check(const struct pl_table *table, struct pl_bytes change, const struct pl_write_view *before,
                    const struct pl_write_view *after, struct pl_operation *op, struct pl_reason *why)
{
    struct pl_effect effect;
    struct pl_bytes rest = change;
    int rc = 0;

    while (rc == 0 && take_count(&rest, &effect)) {
        uint64_t old_count = 0, count = pl_get_le64(effect.value.data);

        if (count == 1)
            continue;
        rc = pl_unique_get(before, effect.key, &old_count);
        if (rc == 0 && after != NULL)
            rc = pl_unique_get(after, effect.key, &count);
        if (rc == 0 && count > 1 && count > old_count)
            rc = refuse(table, change, effect.key, op, why);
    }
    return rc;
}

bool pl_unique_is_locked(const struct pl_lock_table *locks, const struct pl_place *item)
{
    struct pl_place values = pl_unique_lock_place(item);

    return locks != NULL && pl_lock_table_is_written(locks, &values);
}
