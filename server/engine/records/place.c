/* SPDX-License-Identifier: MIT */
#include "engine/records/place.h"

#include "engine/records/change.h"
#include "model/record.h"

static int keep_key(struct pl_place *out, const struct pl_key *key, struct pl_arena *arena)
{
    out->key = pl_arena_copy(arena, pl_key_view(key));
    return out->key.data == NULL ? PL_ENOMEM : 0;
}

int pl_place_make_in(struct pl_place *out, const struct pl_keyspace *space, char *bytes, size_t pk_len,
                     size_t tail_len, struct pl_arena *arena)
{
    struct pl_bytes full = pl_bytes(bytes + PL_KEY_HEAD_BYTES, pk_len + tail_len);
    struct pl_key key;

    if (pl_key_complete(bytes, space, pk_len, tail_len)) {
        *out = (struct pl_place){ .key = pl_bytes(bytes, PL_KEY_HEAD_BYTES + full.len) };
        return 0;
    }
    pl_key_build(&key, space, pl_bytes(full.data, pk_len), pl_bytes(full.data + pk_len, tail_len));
    out->full = full;
    return keep_key(out, &key, arena);
}

/* pk ▸ tail behind `room` bytes, in the arena. NULL: no memory. */
static inline char *copy_full(struct pl_bytes pk, struct pl_bytes tail, size_t room, struct pl_arena *arena)
{
    char *bytes = pl_arena_alloc(arena, room + pk.len + tail.len);

    if (bytes == NULL)
        return NULL;
    memcpy(bytes + room, pk.data, pk.len);
    if (tail.len > 0)
        memcpy(bytes + room + pk.len, tail.data, tail.len);
    return bytes;
}

int pl_place_make(struct pl_place *out, const struct pl_keyspace *space, struct pl_bytes pk,
                  struct pl_bytes tail, struct pl_arena *arena)
{
    char *bytes = copy_full(pk, tail, PL_KEY_HEAD_BYTES, arena);

    return bytes == NULL ? PL_ENOMEM : pl_place_make_in(out, space, bytes, pk.len, tail.len, arena);
}

int pl_place_make_at(struct pl_place *out, const struct pl_keyspace *space, uint64_t second,
                     struct pl_bytes pk, struct pl_bytes tail, struct pl_arena *arena)
{
    struct pl_key key;

    pl_key_build_at(&key, space, second, pk, tail);
    out->full = (struct pl_bytes){ 0 };
    if (key.shortened) {
        out->full = pl_bytes(copy_full(pk, tail, 0, arena), pk.len + tail.len);
        if (out->full.data == NULL)
            return PL_ENOMEM;
    }
    return keep_key(out, &key, arena);
}

bool pl_place_equal(const struct pl_place *a, const struct pl_place *b)
{
    return pl_bytes_equal(a->key, b->key) && pl_bytes_equal(a->full, b->full);
}

int pl_place_get(const struct pl_place *place, const struct pl_write_view *view, struct pl_item *out)
{
    struct pl_bytes record;
    int rc = pl_write_view_get(view, place->key, &record);

    if (rc != 0)
        return rc;
    return pl_record_find(record, place->full, out) ? 0 : PL_ENOTFOUND;
}

static int set_in_bucket(const struct pl_place *place, const struct pl_write_view *view,
                         const struct pl_item *item, struct pl_buf *scratch, struct pl_buf *change)
{
    struct pl_bytes record = { 0 };
    int rc = pl_write_view_get(view, place->key, &record);

    if (rc != 0 && rc != PL_ENOTFOUND)
        return rc;
    pl_buf_clear(scratch);
    pl_record_write_bucket(scratch, record, place->full, item);
    rc = pl_buf_status(scratch);
    if (rc != 0)
        return rc;
    if (scratch->len == 0)
        pl_change_delete(change, place->key);
    else
        pl_change_put(change, place->key, pl_buf_view(scratch));
    return pl_buf_status(change);
}

int pl_place_set(const struct pl_place *place, const struct pl_write_view *view, const struct pl_item *item,
                 struct pl_buf *scratch, struct pl_buf *change)
{
    size_t begun;

    if (place->full.len > 0)
        return set_in_bucket(place, view, item, scratch, change);
    if (item == NULL) {
        pl_change_delete(change, place->key);
        return pl_buf_status(change);
    }
    begun = pl_change_begin_put(change, place->key);
    pl_record_write_single(change, *item);
    pl_change_end_put(change, begun);
    return pl_buf_status(change);
}
