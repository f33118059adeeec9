/* SPDX-License-Identifier: MIT */
#include "engine/execute/index.h"

#include "engine/execute/prepare.h"
#include "engine/records/change.h"
#include "engine/script/sentence.h"

/* ---- what an entry holds ---------------------------------------------------------------------------- */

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
        if (!pl_item_find(item, attributes[i].name, &value))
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

        if (index->global || index->projection == PL_PROJECT_FUNCTION ||
            !has_attributes(item, index->keys.sort, index->keys.sort_count))
            continue;
        bytes += index->projection == PL_PROJECT_ALL ? item.size_bytes : named_bytes(table, index, item);
    }
    return bytes;
}

/*
 * The item from the function's result. The item's own key replaces what the function returned for it. Index
 * keys that the function did not compute come from the item.
 */
static void add_computed(struct pl_builder *b, const struct pl_index_work *work, const struct pl_index *index,
                         struct pl_item item, struct pl_item computed)
{
    struct pl_bytes in = computed.bytes, name;
    struct pl_value value, unused;

    while (pl_attribute_take(&in, &name, &value)) {
        if (pl_key_schema_has(&work->table->keys, name))
            continue;
        pl_builder_name(b, name);
        pl_builder_value(b, value);
    }
    in = item.bytes;
    while (pl_attribute_take(&in, &name, &value)) {
        if (!pl_key_schema_has(&work->table->keys, name) &&
            (!pl_key_schema_has(&index->keys, name) || pl_item_find(computed, name, &unused)))
            continue;
        pl_builder_name(b, name);
        pl_builder_value(b, value);
    }
}

static int call_function(const struct pl_index_work *work, const struct pl_index *index,
                         const struct pl_item *item, struct pl_buf *buf, struct pl_item *out,
                         struct pl_reason *why)
{
    const struct pl_table *definition;
    bool skipped;
    int rc;

    if (work->script == NULL) {
        pl_reason_set(why, PL_ESCRIPT, "indexes.%.*s: the module with its project function is not loaded",
                      (int)index->name.len, index->name.data);
        return pl_sentence_name_table(why, work->table);
    }
    definition = pl_table_script_definition(work->script);
    for (uint32_t i = 0; i < definition->index_count; i++) {
        if (!pl_bytes_equal(definition->indexes[i].name, index->name))
            continue;
        rc = pl_script_project(work->script, i, item, work->arena, buf, out, &skipped, why);
        return rc == 0 && skipped ? PL_ENOTFOUND : rc;
    }
    return pl_reason_set(why, PL_ESCRIPT, "indexes.%.*s: the loaded module has no project function for it",
                         (int)index->name.len, index->name.data);
}

/* PL_ENOTFOUND: the function gives the item no entry. A result from before the latest rebuild is not used. */
static int compute(const struct pl_index_work *work, const struct pl_index *index, const struct pl_item *item,
                   struct pl_buf *buf, struct pl_item *out, struct pl_reason *why)
{
    struct pl_fields known = { .rest = work->resolved != NULL ? *work->resolved : pl_str("") };
    uint32_t function_id = index->rebuild_id != 0 ? index->rebuild_id : index->id;
    int rc;

    while (pl_fields_remain(&known)) {
        uint32_t id = pl_fields_take_u32(&known);
        bool has_entry = pl_item_field_take(&known, out);

        if (id == function_id && !known.failed)
            return has_entry ? 0 : PL_ENOTFOUND;
    }
    rc = known.failed ? PL_ECORRUPT : call_function(work, index, item, buf, out, why);
    if (work->results != NULL) {
        pl_fields_put(work->results, function_id, 4);
        pl_item_field_put(work->results, rc == 0 ? out : NULL);
    }
    return rc;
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
    struct pl_buf buf = { 0 }, computed_bytes = { 0 };
    struct pl_item computed;
    struct pl_builder b;
    int rc;

    if (index->projection == PL_PROJECT_ALL) {
        *out = *item;
        return 0;
    }
    pl_builder_init(&b, &buf, work->arena);
    pl_builder_begin_item(&b);
    if (index->projection == PL_PROJECT_FUNCTION) {
        rc = compute(work, index, item, &computed_bytes, &computed, why);
        if (rc != 0) {
            pl_buf_deinit(&computed_bytes);
            pl_buf_deinit(&buf);
            return rc;
        }
        add_computed(&b, work, index, *item, computed);
    } else {
        add_named(&b, work, index, *item);
    }
    pl_builder_end(&b);
    pl_buf_deinit(&computed_bytes);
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

static int key_failure(const struct pl_index_work *work, const struct pl_index *index,
                       enum pl_key_found found, const struct pl_key_attribute *bad, struct pl_item entry,
                       struct pl_reason *why)
{
    if (index->projection == PL_PROJECT_FUNCTION)
        return pl_reason_set(why, PL_ESCRIPT,
                             "indexes.%.*s.project: %.*s must be a non-empty %s within the key limits",
                             (int)index->name.len, index->name.data, (int)bad->name.len, bad->name.data,
                             pl_type_name(bad->type));
    if (work->by_update)
        return pl_index_update_failure(found, bad, why);
    return pl_prepare_index_key_failure(found, index, bad, entry, why);
}

static int encode_place(const struct pl_index_work *work, const struct pl_index *index, struct pl_item entry,
                        struct pl_buf *pk, struct pl_buf *tail, struct pl_buf *base, struct pl_place *out,
                        struct pl_reason *why)
{
    struct pl_keyspace space = { index->global ? PL_KIND_GLOBAL_INDEX : PL_KIND_LOCAL_INDEX, index->id,
                                 work->partition_count };
    const struct pl_key_attribute *bad = NULL;
    enum pl_key_found found = pl_key_schema_encode(&index->keys, entry, pk, tail, &bad);

    if (found == PL_KEY_MISSING)
        return PL_ENOTFOUND;
    if (found != PL_KEY_WHOLE)
        return key_failure(work, index, found, bad, entry, why);
    if (pl_key_schema_encode(&work->table->keys, entry, tail, base, NULL) != PL_KEY_WHOLE)
        return PL_ECORRUPT; /* an item in the table has its key */
    pl_buf_append_bytes(tail, pl_buf_view(base));
    if (pl_buf_status(pk) != 0 || pl_buf_status(tail) != 0 || pl_buf_status(base) != 0)
        return PL_ENOMEM;
    return pl_place_make(out, &space, pl_buf_view(pk), pl_buf_view(tail), work->arena);
}

int pl_index_entry_of(const struct pl_index_work *work, const struct pl_index *index,
                      const struct pl_item *item, struct pl_index_entry *out, struct pl_reason *why)
{
    struct pl_buf pk = { 0 }, tail = { 0 }, base = { 0 };
    int rc = entry_item(work, index, item, &out->item, why);

    out->has_only_keys = false;
    if (rc == 0)
        rc = encode_place(work, index, out->item, &pk, &tail, &base, &out->place, why);
    pl_buf_deinit(&pk);
    pl_buf_deinit(&tail);
    pl_buf_deinit(&base);
    return rc;
}

/* ---- stored places of functions' entries ------------------------------------------------------------ */

static bool is_computed(const struct pl_index *index)
{
    return index->projection == PL_PROJECT_FUNCTION;
}

/* The place where the entry's position is stored. `item` is the item or its entry, because both have the item's key. */
static int memory_of(const struct pl_index_work *work, const struct pl_index *index, struct pl_item item,
                     struct pl_place *out)
{
    struct pl_keyspace space = { PL_KIND_INDEX_PLACE, index->id, work->partition_count };
    struct pl_buf pk = { 0 }, tail = { 0 };
    int rc = PL_ECORRUPT; /* an item in the table has its key */

    if (pl_key_schema_encode(&work->table->keys, item, &pk, &tail, NULL) == PL_KEY_WHOLE)
        rc = pl_buf_status(&pk) != 0 || pl_buf_status(&tail) != 0
                 ? PL_ENOMEM
                 : pl_place_make(out, &space, pl_buf_view(&pk), pl_buf_view(&tail), work->arena);
    pl_buf_deinit(&pk);
    pl_buf_deinit(&tail);
    return rc;
}

/* The key attributes of an entry, which determine its place. */
static int keys_of(const struct pl_index_work *work, const struct pl_index *index, struct pl_item entry,
                   struct pl_item *out)
{
    struct pl_buf buf = { 0 };
    struct pl_bytes in = entry.bytes, name;
    struct pl_value value;
    struct pl_builder b;

    pl_builder_init(&b, &buf, work->arena);
    pl_builder_begin_item(&b);
    while (pl_attribute_take(&in, &name, &value)) {
        if (!pl_key_schema_has(&index->keys, name) && !pl_key_schema_has(&work->table->keys, name))
            continue;
        pl_builder_name(&b, name);
        pl_builder_value(&b, value);
    }
    pl_builder_end(&b);
    return finish_entry(&b, &buf, work->arena, out, NULL);
}

static int remember(const struct pl_index_work *work, const struct pl_index *index, struct pl_item entry)
{
    struct pl_place memory;
    struct pl_item keys;
    int rc = memory_of(work, index, entry, &memory);

    if (rc == 0)
        rc = keys_of(work, index, entry, &keys);
    return rc != 0 ? rc : pl_place_set(&memory, work->view, &keys, work->scratch, work->change);
}

static int forget(const struct pl_index_work *work, const struct pl_index *index, struct pl_item entry)
{
    struct pl_place memory;
    int rc = memory_of(work, index, entry, &memory);

    return rc != 0 ? rc : pl_place_set(&memory, work->view, NULL, work->scratch, work->change);
}

/* Gives the entry's place and keys. PL_ENOTFOUND: the function has no entry for this item. */
static int recall(const struct pl_index_work *work, const struct pl_index *index, struct pl_item item,
                  struct pl_index_entry *out)
{
    struct pl_buf pk = { 0 }, tail = { 0 }, base = { 0 };
    struct pl_place memory;
    int rc = memory_of(work, index, item, &memory);

    if (rc == 0)
        rc = pl_place_get(&memory, work->view, &out->item);
    if (rc == 0) {
        rc = encode_place(work, index, out->item, &pk, &tail, &base, &out->place, NULL);
        if (rc == PL_ENOTFOUND || rc == PL_ESCRIPT)
            rc = PL_ECORRUPT;
    }
    pl_buf_deinit(&pk);
    pl_buf_deinit(&tail);
    pl_buf_deinit(&base);
    return rc;
}

/* ---- the effects ------------------------------------------------------------------------------------ */

/* 1 if the entry is not written or read here, but queued. A dry run may evaluate an item of another group. */
static int is_queued(const struct pl_index_work *work, const struct pl_index *index,
                     const struct pl_place *place)
{
    struct pl_outbox_pair pair = { work->partition, pl_get_be16(place->key.data) };

    if (work->routes == NULL)
        return 0;
    if (work->routes->epochs[pair.source] == 0)
        return 1;
    return index->global ? pl_outbox_is_needed(work->routes, work->view, pair) : 0;
}

/* Either entry may be NULL. If neither is, they have the same place. */
static int set_entry(const struct pl_index_work *work, const struct pl_index *index,
                     const struct pl_index_entry *before, const struct pl_index_entry *after)
{
    const struct pl_place *place = after != NULL ? &after->place : &before->place;
    const struct pl_item *item = after != NULL ? &after->item : NULL;
    uint32_t old_bytes = before != NULL ? before->item.size_bytes : 0,
             new_bytes = item != NULL ? item->size_bytes : 0;
    int queued = is_queued(work, index, place), rc = 0;

    if (queued < 0)
        return queued;
    if (!queued)
        pl_change_count(work->change, pl_get_be16(place->key.data), index->id,
                        (after != NULL) - (before != NULL), (int64_t)new_bytes - old_bytes);
    pl_capacity_add_index(work->capacity, index->name, index->global,
                          pl_capacity_write(old_bytes, new_bytes));
    if (is_computed(index) && (before == NULL || after == NULL))
        rc = after != NULL ? remember(work, index, after->item) : forget(work, index, before->item);
    if (rc != 0 || !queued)
        return rc != 0 ? rc : pl_place_set(place, work->view, item, work->scratch, work->change);
    pl_outbox_put_entry(work->queued, place, item);
    return 0;
}

/* A queued entry is assumed to be there: deleting one that is not does no harm. */
int pl_index_entry_stored(const struct pl_index_work *work, const struct pl_index *index,
                          const struct pl_item *item, struct pl_index_entry *out)
{
    struct pl_reason unheard;
    int rc = is_computed(index) ? recall(work, index, *item, out)
                                : pl_index_entry_of(work, index, item, out, &unheard);

    if (rc == PL_EINVALID && !is_computed(index))
        return PL_ENOTFOUND; /* written before the index existed, which could not take it when it was filled */
    /* While an index is being filled, an entry may still be missing: only what is stored counts. */
    if (rc != 0 || (!is_computed(index) && index->state != PL_INDEX_BACKFILLING))
        return rc;
    rc = is_queued(work, index, &out->place);
    out->has_only_keys = rc == 1 && is_computed(index);
    if (rc != 0)
        return rc == 1 ? 0 : rc;
    rc = pl_place_get(&out->place, work->view, &out->item);
    return rc == PL_ENOTFOUND && is_computed(index) ? PL_ECORRUPT : rc;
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

    return before != NULL && after != NULL && !is_computed(index) && index->state == PL_INDEX_ACTIVE &&
           share(work->table, keys->partition, keys->partition_count, *before, *after) &&
           share(work->table, keys->sort, keys->sort_count, *before, *after);
}

static int update_one(const struct pl_index_work *work, const struct pl_index *index,
                      const struct pl_item *before, const struct pl_item *after,
                      struct pl_index_local_bytes *local, struct pl_reason *why)
{
    struct pl_index_entry old, new;
    int has = after == NULL ? PL_ENOTFOUND : pl_index_entry_of(work, index, after, &new, why), had, rc;

    if (has == PL_ENOTFOUND && after != NULL && work->lacks_entry != NULL)
        *work->lacks_entry = true;
    /* After a prepare this happens if the index was defined later, and its backfill does the same. */
    if ((has == PL_EINVALID || has == PL_ESCRIPT) && (work->resolved != NULL || work->left_out != NULL)) {
        has = PL_ENOTFOUND;
        if (work->left_out != NULL)
            ++*work->left_out;
    }
    if (has == 0 && stays(work, index, before, after)) {
        old = new;
        had = entry_item(work, index, before, &old.item, why);
    } else {
        had = before == NULL ? PL_ENOTFOUND : pl_index_entry_stored(work, index, before, &old);
    }
    if (had != 0 && had != PL_ENOTFOUND)
        return had;
    if (has != 0 && has != PL_ENOTFOUND)
        return has;
    if (had == 0 && !index->global)
        local->before += old.item.size_bytes;
    if (has == 0 && !index->global)
        local->after += new.item.size_bytes;
    if (had != 0)
        return has != 0 ? 0 : set_entry(work, index, NULL, &new);
    if (has != 0)
        return set_entry(work, index, &old, NULL);
    if (pl_place_equal(&old.place, &new.place))
        return !old.has_only_keys && pl_bytes_equal(old.item.bytes, new.item.bytes)
                   ? 0
                   : set_entry(work, index, &old, &new);
    if (pl_bytes_equal(old.place.key, new.place.key))
        return move_in_bucket(work, index, &old, &new);
    rc = set_entry(work, index, &old, NULL);
    return rc != 0 ? rc : set_entry(work, index, NULL, &new);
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
        rc = pl_outbox_push(work->view, work->partition, work->table->id, entries, work->change);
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

static int fill(const struct pl_index_work *work, const struct pl_index *index, const struct pl_item *item,
                struct pl_reason *why)
{
    struct pl_index_entry entry;
    struct pl_item there;
    int rc;

    if (is_computed(index)) {
        rc = recall(work, index, *item, &entry);
        if (rc != PL_ENOTFOUND)
            return rc; /* a write has filled it already */
    }
    rc = pl_index_entry_of(work, index, item, &entry, why);
    if (rc != 0)
        return rc == PL_ENOTFOUND ? 0 : rc;
    rc = is_queued(work, index, &entry.place);
    if (rc == 0)
        rc = pl_place_get(&entry.place, work->view, &there);
    return rc == 1 || rc == PL_ENOTFOUND ? set_entry(work, index, NULL, &entry) : rc;
}

int pl_index_fill(const struct pl_index_work *work, const struct pl_index *index, const struct pl_item *item,
                  struct pl_reason *why)
{
    struct pl_buf queued = { 0 };
    struct pl_index_work routed = *work;

    routed.queued = &queued;
    return push_queued(&routed, false, fill(&routed, index, item, why), why);
}

int pl_index_replace(const struct pl_index_work *work, const struct pl_index *index,
                     const struct pl_item *item, bool is_left_out, struct pl_reason *why)
{
    struct pl_index_local_bytes unused = { 0 };
    struct pl_buf queued = { 0 };
    struct pl_index_work routed = *work;

    routed.queued = &queued;
    return push_queued(&routed, false,
                       update_one(&routed, index, item, is_left_out ? NULL : item, &unused, why), why);
}
