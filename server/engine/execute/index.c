/* SPDX-License-Identifier: MIT */
#include "engine/execute/index.h"

#include "engine/execute/claim_fill.h"
#include "engine/execute/computed_index.h"
#include "engine/execute/index_vector.h"
#include "engine/execute/prepare.h"
#include "engine/execute/ranked_index.h"
#include "engine/execute/unique.h"
#include "engine/records/change.h"
#include "engine/records/claim.h"

/* ---- what an entry holds ---------------------------------------------------------------------------- */

static bool is_computed(const struct pl_index *index)
{
    return index->projection == PL_PROJECT_FUNCTION;
}

static bool is_projected(const struct pl_table *table, const struct pl_index *index, struct pl_bytes name)
{
    if (pl_key_schema_has(&index->keys, name) || pl_key_schema_has(&table->keys, name))
        return true;
    for (uint32_t i = 0; i < index->name_count; i++)
        if (pl_bytes_equal(index->names[i], name))
            return true;
    return false;
}

static void add_named(struct pl_builder *b, const struct pl_index_work *work, const struct pl_index *index,
                      struct pl_item item)
{
    struct pl_bytes in = item.bytes, name;
    struct pl_value value;

    while (pl_attribute_take(&in, &name, &value)) {
        if (!is_projected(work->table, index, name))
            continue;
        pl_builder_name(b, name);
        pl_builder_value(b, value);
    }
}

static bool has_attributes(struct pl_item item, const struct pl_key_attribute *attributes, uint32_t count)
{
    struct pl_value value;

    for (uint32_t i = 0; i < count; i++)
        if (!pl_item_find(item, attributes[i].name, &value) || value.type == PL_TYPE_NULL)
            return false;
    return true;
}

static uint64_t named_bytes(const struct pl_table *table, const struct pl_index *index, struct pl_item item)
{
    struct pl_bytes in = item.bytes, name;
    struct pl_value value;
    uint64_t bytes = 0;

    while (pl_attribute_take(&in, &name, &value))
        if (is_projected(table, index, name))
            bytes += name.len + pl_value_size_bytes(value);
    return bytes;
}

uint64_t pl_index_local_bytes_of(const struct pl_table *table, struct pl_item item)
{
    uint64_t bytes = 0;

    for (uint32_t i = 0; i < table->index_count; i++) {
        const struct pl_index *index = &table->indexes[i];

        if (!pl_index_is_local(index) || index->projection == PL_PROJECT_FUNCTION ||
            !has_attributes(item, index->keys.sort, index->keys.sort_count))
            continue;
        bytes += index->projection == PL_PROJECT_ALL ? item.size_bytes : named_bytes(table, index, item);
    }
    return bytes;
}

/* Copy the bytes of a built item into the arena, which lives as long as the evaluation. */
static int finish_entry(struct pl_builder *b, struct pl_buf *buf, struct pl_arena *arena, struct pl_item *out,
                        struct pl_reason *why)
{
    struct pl_item item;
    int rc = pl_builder_finish_item(b, &item, why);

    if (rc == 0) {
        item.bytes = pl_arena_copy(arena, item.bytes);
        if (item.bytes.data == NULL)
            rc = PL_ENOMEM;
        else
            *out = item;
    }
    pl_buf_deinit(buf);
    return rc;
}

static int entry_item(const struct pl_index_work *work, const struct pl_index *index,
                      const struct pl_item *item, struct pl_item *out, struct pl_reason *why)
{
    struct pl_buf buf = { 0 };
    struct pl_builder b;

    if (index->projection == PL_PROJECT_ALL) {
        *out = *item;
        return 0;
    }
    pl_builder_init(&b, &buf, work->arena);
    pl_builder_begin_item(&b);
    add_named(&b, work, index, *item);
    pl_builder_end(&b);
    return finish_entry(&b, &buf, work->arena, out, why);
}

/* ---- the entry's place ------------------------------------------------------------------------------ */

int pl_index_update_failure(enum pl_key_found found, const struct pl_key_attribute *bad,
                            struct pl_reason *why)
{
    switch (found) {
    case PL_KEY_WRONG_TYPE:
        return pl_reason_set(
            why, PL_EINVALID,
            "The update expression attempted to update the secondary index key to unsupported type");
    case PL_KEY_EMPTY:
        return pl_reason_set(
            why, PL_EINVALID,
            "One or more parameter values are not valid. The update expression attempted to update a "
            "secondary index key to a value that is not supported. The AttributeValue for a key "
            "attribute cannot contain an empty %s value.",
            bad->type == PL_TYPE_B ? "binary" : "string");
    default:
        return pl_reason_set(
            why, PL_EINVALID,
            "The update expression attempted to update the secondary index key beyond allowed size limits");
    }
}

void pl_index_name_key(const struct pl_table *table, const struct pl_index *index,
                       const struct pl_key_attribute *bad, struct pl_item item, struct pl_reason *why)
{
    struct pl_value value;
    bool is_null = pl_item_find(item, bad->name, &value) && value.type == PL_TYPE_NULL;
    struct pl_reason start;

    if (why == NULL)
        return;
    start = *why;
    pl_reason_set(why, PL_EINVALID, "%s (table %.*s, index %.*s has the key %.*s:%s%s)", start.text,
                  (int)table->name.len, table->name.data, (int)index->name.len, index->name.data,
                  (int)bad->name.len, bad->name.data, pl_type_name(bad->type),
                  is_null ? ", which is null in the item: remove that attribute, or declare it as optional"
                          : "");
}

static int key_failure(const struct pl_index_work *work, const struct pl_index *index,
                       enum pl_key_found found, const struct pl_key_attribute *bad, struct pl_item entry,
                       struct pl_reason *why)
{
    int rc = work->by_update ? pl_index_update_failure(found, bad, why)
                             : pl_prepare_index_key_failure(found, index, bad, entry, why);

    if (work->names_causes && (work->by_update || found == PL_KEY_TOO_LONG))
        pl_index_name_key(work->table, index, bad, entry, why);
    return rc;
}

static int encode_place(const struct pl_index_work *work, const struct pl_index *index, struct pl_item entry,
                        struct pl_buf *full, struct pl_place *out, struct pl_reason *why)
{
    struct pl_keyspace space = { index->global ? PL_KIND_GLOBAL_INDEX : PL_KIND_LOCAL_INDEX, index->id,
                                 work->partition_count };
    const struct pl_key_attribute *bad = NULL;
    size_t pk_len, unused;
    enum pl_key_found found = pl_key_schema_append(&index->keys, entry, full, &pk_len, &bad);

    if (found == PL_KEY_MISSING)
        return PL_ENOTFOUND;
    if (found != PL_KEY_WHOLE)
        return key_failure(work, index, found, bad, entry, why);
    if (pl_key_schema_append(&work->table->keys, entry, full, &unused, NULL) != PL_KEY_WHOLE)
        return PL_ECORRUPT; /* an item in the table has its key */
    if (pl_buf_status(full) != 0)
        return PL_ENOMEM;
    return pl_place_make(out, &space, pl_bytes(full->data, pk_len),
                         pl_bytes(full->data + pk_len, full->len - pk_len), work->arena);
}

static int first_computed(const struct pl_index_work *work, const struct pl_index *index,
                          const struct pl_item *item, struct pl_index_entry *out, struct pl_reason *why)
{
    struct pl_computed_entries entries;
    int rc = pl_computed_entries_of(work, index, item, &entries, why);

    if (rc != 0 || entries.count == 0)
        return rc != 0 ? rc : PL_ENOTFOUND;
    out->item = entries.all[0].item;
    return pl_computed_entry_place(work, index, &entries, &entries.all[0], &out->place);
}

int pl_index_entry_of(const struct pl_index_work *work, const struct pl_index *index,
                      const struct pl_item *item, struct pl_index_entry *out, struct pl_reason *why)
{
    struct pl_buf full = { 0 };
    int rc;

    if (is_computed(index))
        return first_computed(work, index, item, out, why);
    if (index->vector != NULL)
        return pl_vector_entry_of(work, index, *item, false, out, why);
    rc = entry_item(work, index, item, &out->item, why);
    if (rc == 0)
        rc = encode_place(work, index, out->item, &full, &out->place, why);
    pl_buf_deinit(&full);
    return rc;
}

int pl_index_find_item(const struct pl_index_work *work, struct pl_item like, struct pl_item *out)
{
    struct pl_keyspace space = { PL_KIND_ITEM, work->table->id, work->partition_count };
    struct pl_buf pk = { 0 }, tail = { 0 };
    struct pl_place place;
    int rc = PL_ENOTFOUND;

    if (pl_key_schema_encode(&work->table->keys, like, &pk, &tail, NULL) == PL_KEY_WHOLE)
        rc = pl_buf_status(&pk) != 0 || pl_buf_status(&tail) != 0
                 ? PL_ENOMEM
                 : pl_place_make(&place, &space, pl_buf_view(&pk), pl_buf_view(&tail), work->arena);
    if (rc == 0)
        rc = pl_place_get(&place, work->view, out);
    pl_buf_deinit(&pk);
    pl_buf_deinit(&tail);
    return rc;
}

/* ---- the effects ------------------------------------------------------------------------------------ */

int pl_index_is_queued(const struct pl_index_work *work, const struct pl_index *index,
                       const struct pl_place *place)
{
    struct pl_outbox_pair pair = { work->partition, pl_get_be16(place->key.data) };

    if (work->routes == NULL)
        return 0;
    if (work->routes->epochs[pair.source] == 0)
        return 1;
    return index->global ? pl_outbox_is_needed(work->routes, work->view, pair) : 0;
}

/*
 * True if claims change wherever entries are really added or removed, without a check. That holds while an index is filled, and
 * for a write that was prepared before then.
 */
static bool claims_follow_entries(const struct pl_index_work *work, const struct pl_index *index)
{
    if (work->resolved == NULL)
        return work->claims == NULL || index->state != PL_INDEX_ACTIVE;
    for (struct pl_fields in = { .rest = work->claimed_indexes }; pl_fields_remain(&in);)
        if (pl_fields_take_u32(&in) == index->id)
            return false;
    return true;
}

/* A resolve leaves the claims that were prepared to their own resolves. */
static int change_claim(const struct pl_index_work *work, const struct pl_index *index,
                        const struct pl_place *entry, bool is_added, bool is_queued)
{
    bool follows = claims_follow_entries(work, index);
    struct pl_claim_change change;
    int rc;

    if (follows ? is_queued : work->resolved != NULL)
        return 0;
    rc = pl_claim_change_of(work->table, index, entry, is_added, work->arena, &change);
    if (rc != 0 || follows)
        return rc != 0 ? rc : pl_claim_apply(work->view, &change, work->arena, work->change, NULL);
    pl_claim_change_put(work->claims, &change);
    return pl_buf_status(work->claims);
}

int pl_index_route_entry(const struct pl_index_work *work, const struct pl_index *index,
                         const struct pl_place *place, const struct pl_item *before,
                         const struct pl_item *after)
{
    uint32_t old_bytes = before != NULL ? before->size_bytes : 0,
             new_bytes = after != NULL ? after->size_bytes : 0;
    int queued = pl_index_is_queued(work, index, place);

    if (queued < 0)
        return queued;
    if (index->is_unique && !queued && (before == NULL || after == NULL)) {
        int rc = pl_unique_count(work->view, index, place, after != NULL, work->change);

        if (rc != 0)
            return rc;
    }
    if (index->has_claims && (before == NULL || after == NULL)) {
        int rc = change_claim(work, index, place, after != NULL, queued);

        if (rc != 0)
            return rc;
    }
    if (queued)
        pl_outbox_put_entry(work->queued, place, after,
                            index->has_claims && claims_follow_entries(work, index));
    else
        pl_change_count(work->change, pl_get_be16(place->key.data), index->id,
                        (after != NULL) - (before != NULL), (int64_t)new_bytes - old_bytes);
    if (index->vector == NULL) /* as in DynamoDB, those cost no capacity units */
        pl_capacity_add_index(work->capacity, index->name, index->global,
                              pl_capacity_write(old_bytes, new_bytes));
    return !queued;
}

/* Either entry may be NULL. If neither is, they have the same place. */
static int set_entry(const struct pl_index_work *work, const struct pl_index *index,
                     const struct pl_index_entry *before, const struct pl_index_entry *after)
{
    const struct pl_place *place = after != NULL ? &after->place : &before->place;
    const struct pl_item *item = after != NULL ? &after->item : NULL;
    int rc = pl_index_route_entry(work, index, place, before != NULL ? &before->item : NULL, item);

    return rc == 1 ? pl_place_set(place, work->view, item, work->scratch, work->change) : rc;
}

/* PL_ENOTFOUND: there is none. A queued entry is assumed to be there: deleting one that is not does no harm. */
static int stored_entry(const struct pl_index_work *work, const struct pl_index *index,
                        const struct pl_item *item, struct pl_index_entry *out)
{
    struct pl_reason unheard;
    bool has_null = index->vector != NULL && pl_vector_has_null_filter(index, *item);
    int rc = pl_index_is_refilling(index) ? pl_computed_index_release(work, index, *item, out) : PL_ENOTFOUND;

    if (rc != PL_ENOTFOUND)
        return rc;
    rc = has_null ? pl_vector_entry_of(work, index, *item, true, out, &unheard)
                  : pl_index_entry_of(work, index, item, out, &unheard);
    if (rc == PL_EINVALID)
        return PL_ENOTFOUND; /* written before the index existed, which could not take it when it was filled */
    /* While an index is being filled, an entry may still be missing: only what is stored counts. */
    if (rc != 0 || (index->state != PL_INDEX_BACKFILLING && !has_null))
        return rc;
    rc = pl_index_is_queued(work, index, &out->place);
    if (rc != 0)
        return rc == 1 ? 0 : rc;
    return pl_place_get(&out->place, work->view, &out->item);
}

/*
 * A bucket is written as a whole. When an entry moves within one bucket, two effects would both be made from
 * the old bucket, and the second would undo the first. So the second is made from the result of the first.
 */
static int move_in_bucket(const struct pl_index_work *work, const struct pl_index *index,
                          const struct pl_index_entry *before, const struct pl_index_entry *after)
{
    struct pl_inflight *own;
    struct pl_effect effect;
    struct pl_bytes made;
    size_t from = work->change->len;
    struct pl_write_view view = { .under = work->view, .snapshot = work->view->snapshot };
    struct pl_index_work second = *work;
    int rc;

    rc = set_entry(work, index, before, NULL);
    if (rc != 0)
        return rc;
    rc = pl_inflight_new(0, &own);
    if (rc != 0)
        return rc;
    made = pl_arena_copy(work->arena, pl_bytes(work->change->data + from, work->change->len - from));
    rc = made.data == NULL ? PL_ENOMEM : 0;
    while (rc == 0 && pl_change_take(&made, &effect) == 1)
        if (effect.kind != PL_EFFECT_COUNT)
            rc = pl_inflight_set(own, 1, effect.key, effect.value, effect.kind == PL_EFFECT_DELETE);
    view.inflight = own;
    second.view = &view;
    if (rc == 0)
        rc = set_entry(&second, index, NULL, after);
    pl_inflight_free(own);
    return rc;
}

/* `attributes` of the index's key. Those of the table's key are the same in both items. */
static bool share(const struct pl_table *table, const struct pl_key_attribute *attributes, uint32_t count,
                  struct pl_item a, struct pl_item b)
{
    struct pl_value in_a, in_b;

    for (uint32_t i = 0; i < count; i++)
        if (!pl_key_schema_has(&table->keys, attributes[i].name) &&
            (!pl_item_find(a, attributes[i].name, &in_a) || !pl_item_find(b, attributes[i].name, &in_b) ||
             !pl_value_equal(in_a, in_b)))
            return false;
    return true;
}

/* The entry surely stays at its place, which is then the new one's. Most writes leave the index's key as it is. */
static bool stays(const struct pl_index_work *work, const struct pl_index *index,
                  const struct pl_item *before, const struct pl_item *after)
{
    const struct pl_key_schema *keys = &index->keys;

    return before != NULL && after != NULL && index->state == PL_INDEX_ACTIVE && index->vector == NULL &&
           share(work->table, keys->partition, keys->partition_count, *before, *after) &&
           share(work->table, keys->sort, keys->sort_count, *before, *after);
}

/* After a prepare this happens if the index was defined later, and its backfill does the same. */
bool pl_index_leaves_out(const struct pl_index_work *work, int rc)
{
    if (work->resolved != NULL)
        return pl_index_cannot_take(rc);
    if (work->left_out == NULL || !pl_index_cannot_take(rc))
        return false;
    ++*work->left_out;
    return true;
}

static int update_plain(const struct pl_index_work *work, const struct pl_index *index,
                        const struct pl_item *before, const struct pl_item *after,
                        struct pl_index_local_bytes *local, struct pl_reason *why)
{
    struct pl_index_entry old, new;
    int has = after == NULL ? PL_ENOTFOUND : pl_index_entry_of(work, index, after, &new, why), had, rc;

    if (has == PL_ENOTFOUND && after != NULL && work->lacks_entry != NULL)
        *work->lacks_entry = true;
    if (has == PL_EINVALID && pl_index_leaves_out(work, has))
        has = PL_ENOTFOUND;
    if (has != 0 && has != PL_ENOTFOUND)
        return has;
    if (has == 0 && stays(work, index, before, after)) {
        old = new;
        had = entry_item(work, index, before, &old.item, why);
    } else {
        had = before == NULL ? PL_ENOTFOUND : stored_entry(work, index, before, &old);
    }
    if (had != 0 && had != PL_ENOTFOUND)
        return had;
    if (had == 0 && pl_index_is_local(index))
        local->before += old.item.size_bytes;
    if (has == 0 && pl_index_is_local(index))
        local->after += new.item.size_bytes;
    if (index->is_ranked &&
        (rc = pl_ranked_update(work, index, had == 0 ? &old.place : NULL, has == 0 ? &new.place : NULL)) != 0)
        return rc;
    if (had != 0)
        return has != 0 ? 0 : set_entry(work, index, NULL, &new);
    if (has != 0)
        return set_entry(work, index, &old, NULL);
    if (pl_place_equal(&old.place, &new.place))
        return pl_bytes_equal(old.item.bytes, new.item.bytes) ? 0 : set_entry(work, index, &old, &new);
    if (pl_bytes_equal(old.place.key, new.place.key))
        return move_in_bucket(work, index, &old, &new);
    rc = set_entry(work, index, &old, NULL);
    return rc != 0 ? rc : set_entry(work, index, NULL, &new);
}

static int update_one(const struct pl_index_work *work, const struct pl_index *index,
                      const struct pl_item *before, const struct pl_item *after,
                      struct pl_index_local_bytes *local, struct pl_reason *why)
{
    if (index->has_claims && index->state != PL_INDEX_ACTIVE && work->claims != NULL && after != NULL) {
        int rc = pl_claim_fill_admit(work, index, before, after, why);

        if (rc != 0)
            return rc;
    }
    if (index->vector != NULL && before != NULL && after != NULL &&
        pl_vector_entry_is_same(index, *before, *after))
        return 0;
    return is_computed(index) ? pl_computed_index_update(work, index, before, after, local, why)
                              : update_plain(work, index, before, after, local, why);
}

/* Deletes and resolves are never throttled. Frees `work->queued`. */
static int push_queued(const struct pl_index_work *work, bool may_throttle, int rc, struct pl_reason *why)
{
    struct pl_bytes entries = pl_buf_view(work->queued);

    if (rc == 0)
        rc = pl_buf_status(work->queued);
    if (rc == 0 && may_throttle && pl_outbox_is_full(work->routes, entries))
        rc = pl_reason_set(
            why, PL_ETHROUGHPUT,
            "a global index of %.*s is too far behind, because its group is slow or has no leader: "
            "see perilune ring",
            (int)work->table->name.len, work->table->name.data);
    if (rc == 0)
        rc =
            pl_outbox_push(work->routes, work->view, work->partition, work->table->id, entries, work->change);
    pl_buf_deinit(work->queued);
    return rc;
}

static int update_all(const struct pl_index_work *work, const struct pl_item *before,
                      const struct pl_item *after, struct pl_index_local_bytes *local, struct pl_reason *why)
{
    int rc = 0;

    *local = (struct pl_index_local_bytes){ 0 };
    for (uint32_t i = 0; i < work->table->index_count && rc == 0; i++)
        rc = update_one(work, &work->table->indexes[i], before, after, local, why);
    return rc;
}

int pl_index_update(const struct pl_index_work *work, const struct pl_item *before,
                    const struct pl_item *after, struct pl_index_local_bytes *local, struct pl_reason *why)
{
    struct pl_buf queued = { 0 };
    struct pl_index_work routed;

    if (work->routes == NULL)
        return update_all(work, before, after, local, why);
    routed = *work;
    routed.queued = &queued;
    return push_queued(&routed, after != NULL && work->resolved == NULL,
                       update_all(&routed, before, after, local, why), why);
}

static int fill_computed(const struct pl_index_work *work, const struct pl_index *index,
                         const struct pl_item *item, struct pl_reason *why)
{
    struct pl_index_local_bytes unused = { 0 };
    struct pl_computed_entries stored;
    int rc = pl_computed_index_recall(work, index, *item, &stored);

    if (rc != 0 || stored.count > 0)
        return rc; /* a write has filled it already */
    return pl_computed_index_update(work, index, NULL, item, &unused, why);
}

static int fill(const struct pl_index_work *work, const struct pl_index *index, const struct pl_item *item,
                struct pl_reason *why)
{
    struct pl_index_entry entry;
    struct pl_item there;
    int rc;

    if (is_computed(index))
        return fill_computed(work, index, item, why);
    rc = pl_index_entry_of(work, index, item, &entry, why);
    if (rc != 0)
        return rc == PL_ENOTFOUND ? 0 : rc;
    rc = pl_index_is_queued(work, index, &entry.place);
    if (rc == 0)
        rc = pl_place_get(&entry.place, work->view, &there);
    if (rc != 1 && rc != PL_ENOTFOUND)
        return rc;
    rc = index->is_ranked ? pl_ranked_update(work, index, NULL, &entry.place) : 0;
    return rc != 0 ? rc : set_entry(work, index, NULL, &entry);
}

int pl_index_fill(const struct pl_index_work *work, const struct pl_index *index, const struct pl_item *item,
                  struct pl_reason *why)
{
    struct pl_buf queued = { 0 };
    struct pl_index_work routed = *work;

    routed.queued = &queued;
    routed.is_fill = true;
    return push_queued(&routed, false, fill(&routed, index, item, why), why);
}

int pl_index_replace(const struct pl_index_work *work, const struct pl_index *index,
                     const struct pl_item *item, bool is_left_out, struct pl_reason *why)
{
    struct pl_index_local_bytes unused = { 0 };
    struct pl_buf queued = { 0 };
    struct pl_index_work routed = *work;

    routed.queued = &queued;
    routed.is_fill = true;
    return push_queued(&routed, false,
                       update_one(&routed, index, item, is_left_out ? NULL : item, &unused, why), why);
}
