/* SPDX-License-Identifier: MIT */
#include "engine/records/claim.h"

#include "engine/records/change.h"

#include <stdlib.h>
#include <sys/param.h>
#include <xxhash.h>

#define ATTRIBUTE pl_str("c")

enum { KIND_AT = 2, ID_AT = 3, PLAIN_SORT_KEY_MAX = 256, COUNT_BYTES = 8, LENGTH_BYTES = 2 };

static struct pl_bytes skip(struct pl_bytes bytes, size_t len)
{
    return pl_bytes(bytes.data + len, bytes.len - len);
}

/* Take the components of `attributes` off the front of `in`. */
static struct pl_bytes take_components(struct pl_fields *in, const struct pl_key_attribute *attributes,
                                       uint32_t count)
{
    struct pl_bytes from = in->rest;

    for (uint32_t i = 0; i < count; i++) {
        size_t len = pl_key_component_length(in->rest, attributes[i].type);

        pl_fields_require(in, len > 0);
        pl_fields_take_bytes(in, len);
    }
    return pl_bytes(from.data, from.len - in->rest.len);
}

/* ---- the record --------------------------------------------------------------------------------------- */

void pl_claim_key(struct pl_key *out, const struct pl_index *index, uint32_t partition_count,
                  struct pl_bytes pk, struct pl_bytes sk)
{
    XXH128_canonical_t digest;

    if (sk.len > PLAIN_SORT_KEY_MAX) {
        XXH128_canonicalFromHash(&digest, XXH3_128bits(sk.data, sk.len));
        sk = pl_bytes(&digest, sizeof digest);
    }
    pl_key_build(out, &(struct pl_keyspace){ PL_KIND_CLAIM, index->id, partition_count }, pk, sk);
}

int pl_claim_read(struct pl_item item, struct pl_claim_record *out)
{
    struct pl_value value;

    if (!pl_item_find(item, ATTRIBUTE, &value) || value.type != PL_TYPE_B || value.payload.len < COUNT_BYTES)
        return PL_ECORRUPT;
    *out = (struct pl_claim_record){ (int64_t)pl_get_le64(value.payload.data),
                                     skip(value.payload, COUNT_BYTES) };
    return 0;
}

int pl_claim_get(const struct pl_write_view *view, struct pl_bytes key, struct pl_claim_record *out)
{
    struct pl_item item;
    int rc = pl_place_get(&(struct pl_place){ .key = key }, view, &item);

    *out = (struct pl_claim_record){ 0 };
    if (rc != 0)
        return rc == PL_ENOTFOUND ? 0 : rc;
    return pl_claim_read(item, out);
}

int pl_claim_owner(const struct pl_claim_record *claim, const struct pl_table *table, struct pl_bytes *pk,
                   struct pl_bytes *tail)
{
    struct pl_fields in = { .rest = claim->owners };
    uint16_t len = pl_fields_take_u16(&in);

    pl_fields_require(&in, claim->count == 1 && in.rest.len == len);
    *pk = take_components(&in, table->keys.partition, table->keys.partition_count);
    *tail = take_components(&in, table->keys.sort, table->keys.sort_count);
    return in.failed || in.rest.len > 0 ? PL_ECORRUPT : 0;
}

/* ---- changes ------------------------------------------------------------------------------------------ */

const struct pl_index *pl_claim_change_index(const struct pl_claim_change *change,
                                             const struct pl_table *table)
{
    for (uint32_t i = 0; table != NULL && i < table->index_count; i++)
        if (table->indexes[i].id == pl_get_be32(change->key.data + ID_AT))
            return table->indexes[i].has_claims ? &table->indexes[i] : NULL;
    return NULL;
}

int pl_claim_change_of(const struct pl_table *table, const struct pl_index *index,
                       const struct pl_place *entry, bool is_added, struct pl_arena *arena,
                       struct pl_claim_change *out)
{
    struct pl_fields in = { .rest = entry->full.len > 0 ? entry->full : entry->key };
    struct pl_bytes pk, sk;
    struct pl_key key;
    char *bytes, *owners;

    pl_fields_take_bytes(&in, entry->full.len > 0 ? 0 : PL_KEY_HEAD_BYTES);
    pk = take_components(&in, index->keys.partition, index->keys.partition_count);
    sk = take_components(&in, index->keys.sort, index->keys.sort_count);
    if (!pl_fields_remain(&in))
        return PL_ECORRUPT;
    pl_claim_key(&key, index, 1, pk, sk);
    pl_put_be16(key.bytes, pl_get_be16(entry->key.data));
    bytes = pl_arena_alloc(arena, key.len + LENGTH_BYTES + in.rest.len);
    if (bytes == NULL)
        return PL_ENOMEM;
    memcpy(bytes, key.bytes, key.len);
    owners = bytes + key.len;
    pl_put_le16(owners, (uint16_t)in.rest.len);
    memcpy(owners + LENGTH_BYTES, in.rest.data, in.rest.len);
    *out = (struct pl_claim_change){ .table_id = table->id,
                                     .added = is_added ? 1 : -1,
                                     .key = pl_bytes(bytes, key.len),
                                     .value = pl_bytes(pk.data, pk.len + sk.len),
                                     .owners = pl_bytes(owners, LENGTH_BYTES + in.rest.len) };
    return 0;
}

void pl_claim_change_put(struct pl_buf *list, const struct pl_claim_change *change)
{
    pl_fields_put(list, change->table_id, 4);
    pl_fields_put(list, change->writer, 4);
    pl_fields_put(list, (uint32_t)change->added, 4);
    pl_fields_put_sized(list, change->key);
    pl_fields_put_sized(list, change->value);
    pl_fields_put_sized(list, change->owners);
}

bool pl_claim_change_take(struct pl_fields *in, struct pl_claim_change *out)
{
    if (!pl_fields_remain(in))
        return false;
    out->table_id = pl_fields_take_u32(in);
    out->writer = pl_fields_take_u32(in);
    out->added = (int32_t)pl_fields_take_u32(in);
    out->key = pl_fields_take_sized(in);
    out->value = pl_fields_take_sized(in);
    out->owners = pl_fields_take_sized(in);
    pl_fields_require(in, out->key.len > PL_KEY_HEAD_BYTES && out->key.len <= PL_KEY_BYTES_MAX &&
                              out->key.data[KIND_AT] == PL_KIND_CLAIM);
    return !in->failed;
}

/* The result has no zeroes at its end, but its memory does: that has the length of the longer one. NULL: no memory. */
static char *combine(struct pl_bytes a, struct pl_bytes b, size_t room, struct pl_arena *arena, size_t *len)
{
    char *bytes = pl_arena_zalloc(arena, 1, room + MAX(a.len, b.len) + LENGTH_BYTES);

    if (bytes == NULL)
        return NULL;
    for (size_t i = 0; i < a.len; i++)
        bytes[room + i] = a.data[i];
    for (size_t i = 0; i < b.len; i++)
        bytes[room + i] = (char)(bytes[room + i] ^ b.data[i]);
    for (*len = MAX(a.len, b.len); *len > 0 && bytes[room + *len - 1] == 0;)
        --*len;
    return bytes;
}

static int compare_changes(const void *a, const void *b)
{
    return pl_bytes_compare(((const struct pl_claim_change *)a)->key,
                            ((const struct pl_claim_change *)b)->key);
}

static int merge(struct pl_claim_change *sum, const struct pl_claim_change *change, struct pl_arena *arena)
{
    if (change->added > 0)
        sum->writer = MAX(sum->writer, change->writer);
    sum->added += change->added;
    sum->owners.data = combine(sum->owners, change->owners, 0, arena, &sum->owners.len);
    return sum->owners.data == NULL ? PL_ENOMEM : 0;
}

static int put_sums(const struct pl_claim_change *sorted, size_t count, struct pl_arena *arena,
                    struct pl_buf *list)
{
    for (size_t i = 0; i < count;) {
        struct pl_claim_change sum = { sorted[i].table_id, .key = sorted[i].key, .value = sorted[i].value };

        for (; i < count && pl_bytes_equal(sorted[i].key, sum.key); i++)
            if (merge(&sum, &sorted[i], arena) != 0)
                return PL_ENOMEM;
        if (sum.added != 0 || sum.owners.len > 0)
            pl_claim_change_put(list, &sum);
    }
    return pl_buf_status(list);
}

int pl_claim_changes_sum(struct pl_buf *list, struct pl_arena *arena)
{
    struct pl_fields in = { .rest = pl_buf_view(list) };
    struct pl_claim_change *all, unused;
    size_t count = 0;

    if (pl_buf_status(list) != 0)
        return PL_ENOMEM;
    while (pl_claim_change_take(&in, &unused))
        count++;
    if (in.failed || count <= 1)
        return in.failed ? PL_ECORRUPT : 0;
    in.rest = pl_arena_copy(arena, pl_buf_view(list));
    all = pl_arena_zalloc(arena, count, sizeof *all);
    if (in.rest.data == NULL || all == NULL)
        return PL_ENOMEM;
    for (size_t i = 0; i < count; i++)
        (void)pl_claim_change_take(&in, &all[i]);
    qsort(all, count, sizeof *all, compare_changes);
    pl_buf_clear(list);
    return put_sums(all, count, arena, list);
}

static int store(struct pl_bytes key, struct pl_bytes content, struct pl_arena *arena, struct pl_buf *effects)
{
    struct pl_buf bytes = { 0 };
    struct pl_builder b;
    struct pl_item item;
    int rc;

    pl_builder_init(&b, &bytes, arena);
    pl_builder_begin_item(&b);
    pl_builder_name(&b, ATTRIBUTE);
    pl_builder_binary(&b, content);
    pl_builder_end(&b);
    rc = pl_builder_finish_item(&b, &item, NULL);
    if (rc == 0)
        rc = pl_place_set(&(struct pl_place){ .key = key }, NULL, &item, NULL, effects);
    pl_buf_deinit(&bytes);
    return rc;
}

/* The only owner is stored whole, even if its key ends with zeroes. */
static int store_sum(struct pl_bytes key, int64_t count, char *content, size_t len, struct pl_arena *arena,
                     struct pl_buf *effects)
{
    size_t owner_len = LENGTH_BYTES + (size_t)pl_get_le16(content + COUNT_BYTES);

    if (count == 1 && owner_len > len) {
        char *whole = pl_arena_zalloc(arena, 1, COUNT_BYTES + owner_len);

        if (whole == NULL)
            return PL_ENOMEM;
        content = memcpy(whole, content, COUNT_BYTES + len);
        len = owner_len;
    }
    pl_put_le64(content, (uint64_t)count);
    return store(key, pl_bytes(content, COUNT_BYTES + len), arena, effects);
}

int pl_claim_apply(const struct pl_write_view *view, const struct pl_claim_change *change,
                   struct pl_arena *arena, struct pl_buf *effects, int64_t *count)
{
    struct pl_claim_record claim;
    char *content;
    size_t len;
    int rc = pl_claim_get(view, change->key, &claim);

    if (rc != 0)
        return rc;
    content = combine(claim.owners, change->owners, COUNT_BYTES, arena, &len);
    if (content == NULL)
        return PL_ENOMEM;
    if ((claim.count > 1) != (claim.count + change->added > 1))
        pl_change_count(effects, pl_claim_change_partition(change),
                        pl_claim_shared_id(pl_get_be32(change->key.data + ID_AT)), claim.count > 1 ? -1 : 1,
                        0);
    claim.count += change->added;
    if (count != NULL)
        *count = claim.count;
    if (claim.count != 0 || len > 0)
        return store_sum(change->key, claim.count, content, len, arena, effects);
    pl_change_delete(effects, change->key);
    return pl_buf_status(effects);
}
