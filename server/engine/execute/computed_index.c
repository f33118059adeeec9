/* SPDX-License-Identifier: MIT */
#include "engine/execute/computed_index.h"

#include "engine/records/bucket.h"
#include "engine/records/change.h"

#define LIST_NAME pl_bytes("", 1)

/* Of a write's effects up to the end of a list. The rest of a journal record is for the entries that it deletes. */
enum { CHANGE_BYTES_MAX = 16 << 20 };

/* ---- the record of an item's entries ---------------------------------------------------------------- */

static int locate_record(const struct pl_index_work *work, const struct pl_index *index,
                         const struct pl_computed_entries *entries, struct pl_place *out)
{
    struct pl_keyspace space = { PL_KIND_INDEX_PLACE, index->id, work->partition_count };
    struct pl_bytes key = entries->item_key;
    size_t pk_len = entries->item_pk_len;

    return pl_place_make(out, &space, pl_bytes(key.data, pk_len),
                         pl_bytes(key.data + pk_len, key.len - pk_len), work->arena);
}

static void put_listed(struct pl_buf *list, const struct pl_computed_entry *entry)
{
    pl_buf_append_varint(list, (uint32_t)entry->key.len);
    pl_buf_append_bytes(list, entry->key);
    pl_buf_append_varint(list, (uint32_t)entry->pk_len);
    pl_buf_append_varint(list, entry->item.size_bytes);
    pl_fields_put(list, entry->hash, sizeof entry->hash);
}

static bool take_listed(struct pl_bytes *list, struct pl_computed_entry *out)
{
    uint32_t pk_len;

    if (!pl_element_step(list, &out->key) || !pl_item_take_length(list, &pk_len) || pk_len > out->key.len ||
        !pl_item_take_length(list, &out->item.size_bytes) || list->len < sizeof out->hash)
        return false;
    out->pk_len = pk_len;
    out->hash = pl_get_le64(list->data);
    *list = pl_bytes(list->data + sizeof out->hash, list->len - sizeof out->hash);
    return true;
}

static int read_list(const struct pl_index_work *work, struct pl_bytes list, struct pl_computed_entries *out)
{
    struct pl_computed_entry unused;

    for (struct pl_bytes rest = list; rest.len > 0; out->count++)
        if (!take_listed(&rest, &unused))
            return PL_ECORRUPT;
    out->is_list = true;
    out->all = pl_arena_zalloc(work->arena, out->count, sizeof *out->all);
    if (out->all == NULL)
        return PL_ENOMEM;
    for (uint32_t i = 0; i < out->count; i++)
        (void)take_listed(&list, &out->all[i]);
    return 0;
}

static int read_single(const struct pl_index_work *work, const struct pl_index *index, struct pl_item keys,
                       struct pl_computed_entries *out)
{
    int rc;

    out->all = pl_arena_zalloc(work->arena, 1, sizeof *out->all);
    if (out->all == NULL)
        return PL_ENOMEM;
    out->count = 1;
    out->all->item = keys;
    rc = pl_computed_entry_encode(work, index, out->all, NULL);
    out->all->item.bytes = pl_bytes(NULL, 0);
    return rc == PL_ENOTFOUND || rc == PL_ESCRIPT ? PL_ECORRUPT : rc;
}

static int read_record(const struct pl_index_work *work, const struct pl_index *index, struct pl_item record,
                       struct pl_computed_entries *out)
{
    struct pl_value list;

    return pl_item_find(record, LIST_NAME, &list) ? read_list(work, list.payload, out)
                                                  : read_single(work, index, record, out);
}

int pl_computed_index_recall(const struct pl_index_work *work, const struct pl_index *index,
                             struct pl_item like, struct pl_computed_entries *out)
{
    struct pl_place place;
    struct pl_item record;
    int rc = pl_computed_entries_init(out, work, like);

    if (rc == 0)
        rc = locate_record(work, index, out, &place);
    if (rc == 0)
        rc = pl_place_get(&place, work->view, &record);
    if (rc != 0)
        return rc == PL_ENOTFOUND ? 0 : rc;
    return read_record(work, index, record, out);
}

static bool have_same_keys(const struct pl_computed_entries *a, const struct pl_computed_entries *b)
{
    bool same = a->count == b->count;

    for (uint32_t i = 0; i < a->count && same; i++)
        same = pl_bytes_equal(a->all[i].key, b->all[i].key);
    return same;
}

bool pl_computed_index_changes_keys(const struct pl_index_work *work, const struct pl_index *index,
                                    struct pl_item like)
{
    struct pl_bytes change = pl_buf_view(work->change);
    struct pl_computed_entries old, new = { 0 };
    struct pl_effect effect;
    struct pl_place place;
    struct pl_item record;

    if (pl_computed_index_recall(work, index, like, &old) != 0 ||
        locate_record(work, index, &old, &place) != 0)
        return true;
    while (pl_change_take(&change, &effect) == 1)
        if (effect.kind != PL_EFFECT_COUNT && pl_bytes_equal(effect.key, place.key))
            return effect.kind != PL_EFFECT_PUT || !pl_record_find(effect.value, place.full, &record) ||
                   read_record(work, index, record, &new) != 0 || !have_same_keys(&old, &new);
    return false;
}

static int build_record(const struct pl_index_work *work, const struct pl_index *index,
                        const struct pl_computed_entries *entries, struct pl_buf *buf, struct pl_item *out)
{
    struct pl_bytes in = entries->all[0].item.bytes, name;
    struct pl_value value;
    struct pl_builder b;

    pl_builder_init(&b, buf, work->arena);
    pl_builder_begin_item(&b);
    if (entries->is_list) {
        pl_buf_clear(work->scratch);
        for (uint32_t i = 0; i < entries->count; i++)
            put_listed(work->scratch, &entries->all[i]);
        if (pl_buf_status(work->scratch) != 0)
            return PL_ENOMEM;
        pl_builder_name(&b, LIST_NAME);
        pl_builder_binary(&b, pl_buf_view(work->scratch));
    }
    while (pl_attribute_take(&in, &name, &value)) {
        if (!pl_key_schema_has(&work->table->keys, name) &&
            (entries->is_list || !pl_key_schema_has(&index->keys, name)))
            continue;
        pl_builder_name(&b, name);
        pl_builder_value(&b, value);
    }
    pl_builder_end(&b);
    return pl_builder_finish_item(&b, out, NULL);
}

/* ---- the effects ------------------------------------------------------------------------------------ */

struct update {
    const struct pl_index_work *work;
    const struct pl_index *index;
    struct pl_computed_entries old, new;
    struct pl_bucket bucket; /* entries that share one come in a row, because they are sorted */
    bool is_record_stale;
};

/* They have the item's key if they have an entry. */
static const struct pl_computed_entries *either(const struct update *u)
{
    return u->new.count > 0 ? &u->new : &u->old;
}

static int remember(const struct update *u)
{
    const struct pl_index_work *work = u->work;
    struct pl_buf buf = { 0 };
    struct pl_place place;
    struct pl_item record;
    int rc = locate_record(work, u->index, either(u), &place);

    if (rc == 0 && u->new.count > 0)
        rc = build_record(work, u->index, &u->new, &buf, &record);
    if (rc == 0)
        rc = pl_place_set(&place, work->view, u->new.count > 0 ? &record : NULL, work->scratch, work->change);
    pl_buf_deinit(&buf);
    return rc;
}

static int store(struct update *u, const struct pl_place *place, const struct pl_item *item)
{
    const struct pl_index_work *work = u->work;
    struct pl_item unused;
    int rc = 0;

    if (place->full.len == 0)
        return pl_place_set(place, work->view, item, NULL, work->change);
    if (!pl_bucket_takes(&u->bucket, place)) {
        rc = pl_bucket_close(&u->bucket, work->change);
        if (rc == 0)
            rc = pl_bucket_open(&u->bucket, place->key, work->view, work->scratch);
    }
    if (rc == 0)
        (void)pl_bucket_set(&u->bucket, place, item, &unused);
    return rc;
}

/* The size and content of a single entry are not remembered. One that is queued stays unknown, and is always replaced. */
static int read_entry(const struct update *u, const struct pl_place *place, struct pl_computed_entry *entry)
{
    int rc = pl_index_is_queued(u->work, u->index, place);

    if (rc == 0)
        rc = pl_place_get(place, u->work->view, &entry->item);
    return rc == PL_ENOTFOUND ? PL_ECORRUPT : rc == 1 ? 0 : rc;
}

/* Either entry may be NULL. If neither is, they have the same key. */
static int replace_entry(struct update *u, struct pl_computed_entry *old, const struct pl_computed_entry *new)
{
    const struct pl_item *item = new != NULL ? &new->item : NULL;
    bool stays = old != NULL && item != NULL;
    struct pl_place place;
    int rc;

    if (stays && u->old.is_list && u->new.is_list && old->hash == new->hash &&
        old->item.size_bytes == item->size_bytes)
        return 0;
    u->is_record_stale |= !stays || u->old.is_list || u->new.is_list;
    rc = pl_computed_entry_place(u->work, u->index, either(u), old != NULL ? old : new, &place);
    if (rc == 0 && old != NULL && !u->old.is_list)
        rc = read_entry(u, &place, old);
    if (rc != 0 || (stays && pl_bytes_equal(old->item.bytes, item->bytes)))
        return rc;
    rc = pl_index_route_entry(u->work, u->index, &place, old != NULL ? &old->item : NULL, item);
    return rc == 1 ? store(u, &place, item) : rc;
}

/* In a refill, an item without a record may still have the entry of a projection that was no function. */
static int recall_plain_entry(struct update *u, struct pl_item item)
{
    struct pl_computed_entry *entry = pl_arena_zalloc(u->work->arena, 1, sizeof *entry);
    struct pl_place place;
    int rc;

    if (entry == NULL)
        return PL_ENOMEM;
    entry->item = item;
    rc = pl_computed_entry_encode(u->work, u->index, entry, NULL);
    if (rc == 0)
        rc = pl_computed_entry_place(u->work, u->index, &u->old, entry, &place);
    if (rc == 0)
        rc = pl_place_get(&place, u->work->view, &entry->item);
    if (rc != 0)
        return rc == PL_ENOTFOUND || pl_index_cannot_take(rc) ? 0 : rc;
    u->old.all = entry;
    u->old.count = 1;
    u->is_record_stale = true;
    return 0;
}

/* A dry run of another group's item has fetched the item, but not its record. The function gives the same entries. */
static int compute_foreign_entries(struct update *u, const struct pl_item *item)
{
    struct pl_index_work quiet = *u->work;
    struct pl_reason unheard = { 0 };
    int rc;

    quiet.warn = NULL;
    rc = pl_computed_entries_of(&quiet, u->index, item, &u->old, &unheard);
    return pl_index_cannot_take(rc) ? 0 : rc;
}

static int replace_entries(struct update *u)
{
    uint32_t i = 0, j = 0;
    int rc = 0;

    while (rc == 0 && (i < u->old.count || j < u->new.count)) {
        int order = i == u->old.count   ? 1
                    : j == u->new.count ? -1
                                        : pl_bytes_compare(u->old.all[i].key, u->new.all[j].key);

        rc = replace_entry(u, order <= 0 ? &u->old.all[i] : NULL, order >= 0 ? &u->new.all[j] : NULL);
        i += order <= 0;
        j += order >= 0;
    }
    if (rc == 0)
        rc = pl_bucket_close(&u->bucket, u->work->change);
    return rc == 0 && u->is_record_stale ? remember(u) : rc;
}

/* Each index may have 4 MB, but all effects of a write are one record of the journal. */
static int check_room(const struct update *u, struct pl_reason *why)
{
    size_t bytes = u->work->change->len + (u->work->queued != NULL ? u->work->queued->len : 0);

    for (uint32_t i = 0; i < u->new.count; i++)
        bytes += u->new.all[i].item.bytes.len + 2 * u->new.all[i].key.len + u->new.item_key.len;
    if (bytes <= CHANGE_BYTES_MAX)
        return 0;
    return pl_reason_set(why, PL_EINVALID,
                         "with its entries in the index %.*s, the write changes more than %d MB",
                         (int)u->index->name.len, u->index->name.data, CHANGE_BYTES_MAX >> 20);
}

static int compute(struct update *u, const struct pl_item *item, struct pl_reason *why)
{
    int rc = pl_computed_entries_of(u->work, u->index, item, &u->new, why);

    if (rc == 0 && u->new.is_list && u->work->resolved == NULL)
        rc = check_room(u, why);
    if (rc == 0 || !pl_index_leaves_out(u->work, rc))
        return rc;
    u->new.count = 0;
    return 0;
}

/* The entry of a local index stays as it is, but still counts toward its item's limit. */
static int measure_entry(struct update *u, struct pl_item item, struct pl_index_local_bytes *local)
{
    struct pl_place place;
    int rc = pl_computed_index_recall(u->work, u->index, item, &u->old);

    if (rc != 0 || u->old.count == 0)
        return rc;
    rc = pl_computed_entry_place(u->work, u->index, &u->old, u->old.all, &place);
    if (rc == 0)
        rc = read_entry(u, &place, u->old.all);
    local->before += u->old.all->item.size_bytes;
    local->after += u->old.all->item.size_bytes;
    return rc;
}

int pl_computed_index_update(const struct pl_index_work *work, const struct pl_index *index,
                             const struct pl_item *before, const struct pl_item *after,
                             struct pl_index_local_bytes *local, struct pl_reason *why)
{
    struct update u = { .work = work, .index = index };
    int rc;

    if (before != NULL && after != NULL && !work->is_fill &&
        pl_computed_inputs_are_same(work->table, index, *before, *after))
        return index->global ? 0 : measure_entry(&u, *before, local);
    rc = after != NULL ? compute(&u, after, why) : 0;
    if (rc == 0 && before != NULL)
        rc = work->routes != NULL && work->routes->epochs[work->partition] == 0
                 ? compute_foreign_entries(&u, before)
                 : pl_computed_index_recall(work, index, *before, &u.old);
    if (rc == 0 && before != NULL && u.old.count == 0 && pl_index_is_refilling(index))
        rc = recall_plain_entry(&u, *before);
    if (rc == 0)
        rc = replace_entries(&u);
    if (rc != 0 || index->global)
        return rc;
    local->before += u.old.count > 0 ? u.old.all[0].item.size_bytes : 0;
    local->after += u.new.count > 0 ? u.new.all[0].item.size_bytes : 0;
    return 0;
}

int pl_computed_index_release(const struct pl_index_work *work, const struct pl_index *index,
                              struct pl_item like, struct pl_index_entry *out)
{
    struct update u = { .work = work, .index = index };
    int rc = pl_computed_index_recall(work, index, like, &u.old);

    if (rc != 0 || u.old.count == 0)
        return rc != 0 ? rc : PL_ENOTFOUND;
    rc = pl_computed_entry_place(work, index, &u.old, u.old.all, &out->place);
    if (rc == 0)
        rc = read_entry(&u, &out->place, u.old.all);
    out->item = u.old.all->item;
    return rc != 0 ? rc : remember(&u);
}
