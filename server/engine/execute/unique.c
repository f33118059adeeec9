/* SPDX-License-Identifier: MIT */
#include "engine/execute/unique.h"

#include "engine/execute/computed_entries.h"
#include "engine/execute/lock_table.h"
#include "engine/records/change.h"
#include "engine/records/claim.h"
#include "model/record.h"

#include <xxhash.h>

#define NAME(bytes) (int)(bytes).len, (bytes).data

enum { KIND_AT = 2, ID_AT = 3, PLAIN_BYTES_MAX = 256 };

constexpr uint64_t MARK = UINT64_C(1) << 63;

/* What one write or transaction may spend on comparing items, while an index is filled. A small item costs 1. */
enum { COMPARISON_COST_MAX = 4096, COST_OF_FUNCTION = 4, BYTES_PER_COST = 1024 };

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

/* The count together with its mark. */
static int get_record(const struct pl_write_view *view, struct pl_bytes key, uint64_t *out)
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

static void replace_record(struct pl_bytes key, uint64_t old, uint64_t new, struct pl_buf *change)
{
    int shared = (new > (MARK | 1)) - (old > (MARK | 1));
    char value[sizeof new];

    pl_put_le64(value, new);
    if (new == 0)
        pl_change_delete(change, key);
    else
        pl_change_put(change, key, pl_bytes(value, sizeof value));
    if (shared != 0)
        pl_change_count(change, pl_get_be16(key.data), pl_claim_shared_id(pl_get_be32(key.data + ID_AT)),
                        shared, 0);
}

int pl_unique_get(const struct pl_write_view *view, struct pl_bytes key, uint64_t *out)
{
    int rc = get_record(view, key, out);

    if (rc == 0)
        *out &= ~MARK;
    return rc;
}

int pl_unique_count(const struct pl_write_view *view, const struct pl_index *index,
                    const struct pl_place *entry, bool is_added, struct pl_buf *change)
{
    uint64_t old = 0;
    struct pl_key key;
    int rc = pl_unique_key(index, entry, &key);

    if (rc == 0)
        rc = get_record(view, pl_key_view(&key), &old);
    if (rc == 0)
        replace_record(pl_key_view(&key), old, is_added ? old + 1 : old - ((old & ~MARK) > 0), change);
    return rc;
}

int pl_unique_mark(const struct pl_write_view *view, struct pl_bytes key, struct pl_buf *change)
{
    uint64_t old = 0;
    int rc = get_record(view, key, &old);

    if (rc == 0 && (old & MARK) == 0)
        replace_record(key, old, old | MARK, change);
    return rc;
}

bool pl_unique_is_marked(struct pl_bytes value)
{
    return value.len == sizeof MARK && (pl_get_le64(value.data) & MARK) != 0;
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

static const struct pl_index *index_of(const struct pl_table *table, struct pl_bytes count_key)
{
    const struct pl_index *index = table->indexes;

    while (index->id != pl_get_be32(count_key.data + ID_AT))
        index++;
    return index;
}

static bool mentions(const struct pl_operation *write, struct pl_bytes name)
{
    struct pl_path_list targets =
        write->plan.update != NULL ? pl_update_targets(write->plan.update) : (struct pl_path_list){ 0 };
    struct pl_value unused;

    for (uint32_t i = 0; i < targets.count; i++)
        if (pl_bytes_equal(targets.paths[i]->steps[0].name, name))
            return true;
    return pl_item_find(write->asked.item, name, &unused);
}

/* A computed key may have a name that the writer has never heard of. */
int pl_unique_explain(const struct pl_index *index, const struct pl_operation *write, struct pl_reason *why)
{
    const struct pl_key_schema *keys = &index->keys;
    struct pl_buf names = { 0 };
    bool names_source = false;

    for (uint32_t i = 0; i < (uint32_t)keys->partition_count + keys->sort_count; i++) {
        struct pl_bytes name =
            (i < keys->partition_count ? keys->partition[i] : keys->sort[i - keys->partition_count]).name;

        pl_buf_append_format(&names, "%s%.*s", i == 0 ? "" : " and ", NAME(name));
        names_source |= index->projection == PL_PROJECT_FUNCTION && write != NULL && !mentions(write, name);
    }
    if (names_source)
        pl_buf_append_format(&names, ", which it computes from %s",
                             index->input_count == 0 ? "the item" : "");
    for (uint32_t i = 0; names_source && i < index->input_count; i++)
        pl_buf_append_format(&names, "%s%.*s", i == 0 ? "" : " and ", NAME(index->inputs[i]));
    pl_reason_set(why, PL_EREJECTED, PL_DUPLICATE_REFUSAL "%.*s already has an item with this %.*s",
                  NAME(index->name),
                  NAME(pl_buf_status(&names) == 0 ? pl_buf_view(&names) : pl_str("value")));
    pl_buf_deinit(&names);
    return PL_EREJECTED;
}

/* The reply does not name the other item, because a client that may only write must not learn of it. */
static int refuse(const struct pl_unique_write *write, struct pl_bytes key, struct pl_reason *why)
{
    const struct pl_index *index = index_of(write->table, key);
    struct pl_item entry;

    if (find_entry(index, write->change, key, &entry))
        describe(write->table, index, entry, write->op);
    return pl_unique_explain(index, write->op, why);
}

/* ---- while an index is filled ----------------------------------------------------------------------- */

/* A search for a value among the items of the write's partition key. Its steps return FOUND, TOO_MANY, 0 or a failure. */
struct search {
    struct pl_unique_check *check;
    const struct pl_place *own; /* the written item */
    struct pl_bytes prefix;     /* of the keys of those items */
    const struct pl_index *index;
    struct pl_bytes value; /* the key of its count */
    struct pl_index_work work;
};

enum { FOUND = 1, TOO_MANY };

static int compare_item(struct search *s, struct pl_item item)
{
    struct pl_reason unheard = { 0 };
    struct pl_index_entry entry;
    struct pl_key value;
    int rc = pl_index_entry_of(&s->work, s->index, &item, &entry, &unheard);

    if (rc == 0)
        rc = pl_unique_key(s->index, &entry.place, &value);
    pl_arena_reset(s->work.arena);
    if (rc != 0)
        return rc == PL_ENOTFOUND || pl_index_cannot_take(rc) ? 0 : rc;
    return pl_bytes_equal(pl_key_view(&value), s->value) ? FOUND : 0;
}

static int search_record(struct search *s, struct pl_bytes key, struct pl_bytes record)
{
    struct pl_record_cursor cursor;
    struct pl_record_entry entry;
    int rc = pl_record_open(record, &cursor);

    while (rc == 0 && pl_record_next(&cursor, &entry)) {
        s->check->cost += entry.item.size_bytes / BYTES_PER_COST +
                          (s->index->projection == PL_PROJECT_FUNCTION ? COST_OF_FUNCTION : 0);
        if (!pl_bytes_equal(key, s->own->key) || !pl_bytes_equal(entry.full_key, s->own->full))
            rc = compare_item(s, entry.item);
    }
    return rc;
}

static bool is_searched_key(void *search, struct pl_bytes key)
{
    return pl_bytes_has_prefix(key, ((const struct search *)search)->prefix);
}

/* The cursor misses new items that are in flight. They have their counts, unless they are older than the index. */
static int search_items(struct search *s)
{
    const struct pl_write_view *view = s->work.view, *before = s->check->before;
    struct pl_bytes key, record;
    int rc;

    if (!before->same_catalog && pl_inflight_any(before->inflight, is_searched_key, s))
        return TOO_MANY;
    rc = pl_snapshot_seek_in(view->snapshot, s->prefix, PL_KEY_PREFIX_BYTES, &key, &record);
    while (rc == 0 && pl_bytes_has_prefix(key, s->prefix)) {
        if (++s->check->cost > COMPARISON_COST_MAX)
            return TOO_MANY;
        if (pl_write_view_overlaid(view, key, &record) != PL_INFLIGHT_TOMBSTONE)
            rc = search_record(s, key, record);
        pl_snapshot_release_step(view->snapshot);
        if (rc == 0)
            rc = pl_snapshot_next(view->snapshot, &key, &record);
    }
    return rc == PL_ENOTFOUND ? 0 : rc;
}

/* A write that keeps its item's value only gives it the entry that the backfill would. */
static int search_other_holder(struct search *s)
{
    struct pl_item old;
    bool is_correction;
    int rc = pl_place_get(s->own, s->check->before, &old);

    if (rc == 0)
        rc = compare_item(s, old);
    if (rc == FOUND)
        return 0;
    is_correction = rc == 0 && s->index->fill_mode != PL_FILL_SKIPS &&
                    pl_computed_function_fails(&s->work, s->index, old);
    if (rc == 0 || rc == PL_ENOTFOUND)
        rc = search_items(s);
    return rc == TOO_MANY && is_correction ? 0 : rc; /* the fill cannot end without it */
}

/* A backfill that has stopped at duplicates needs writes to go on. A refill without a function has all its counts. */
static bool may_wait_for_fill(const struct pl_index *index)
{
    return !index->has_duplicates &&
           (!pl_index_is_refilling(index) || index->projection == PL_PROJECT_FUNCTION);
}

static int check_uncounted(struct pl_unique_check *check, const struct pl_unique_write *write,
                           struct pl_bytes value, struct pl_reason *why)
{
    struct pl_arena arena = { 0 };
    struct pl_buf scratch = { 0 };
    struct search s = { .check = check,
                        .own = &write->op->plan.place,
                        .prefix = pl_bytes(write->op->plan.place.key.data, PL_KEY_PREFIX_BYTES),
                        .index = index_of(write->table, value),
                        .value = value,
                        .work = { .view = check->after != NULL ? check->after : check->before,
                                  .partition_count = check->partition_count,
                                  .table = write->table,
                                  .script = write->script,
                                  .arena = &arena,
                                  .scratch = &scratch } };
    int rc = search_other_holder(&s);

    pl_arena_deinit(&arena);
    pl_buf_deinit(&scratch);
    if (rc == FOUND)
        return refuse(write, value, why);
    if (rc == TOO_MANY && may_wait_for_fill(s.index))
        return pl_reason_set(why, PL_EOVERLOAD,
                             "the unique index %.*s is being filled, and cannot check a new value for this "
                             "%.*s yet: retry the write",
                             NAME(s.index->name), NAME(s.index->keys.partition[0].name));
    return rc == TOO_MANY ? 0 : rc;
}

/* A backfill may be waiting for a migration, and checks the values of that one itself. */
static bool may_lack_counts(const struct pl_unique_write *write, struct pl_bytes value)
{
    const struct pl_index *index = index_of(write->table, value);

    return (index->state == PL_INDEX_BACKFILLING || index->is_rebuilding) &&
           !pl_actor_is_migration(write->op->asked.actor);
}

int pl_unique_check(struct pl_unique_check *check, const struct pl_unique_write *write, struct pl_reason *why)
{
    struct pl_bytes rest = write->change;
    struct pl_effect effect;
    int rc = 0;

    while (rc == 0 && take_count(&rest, &effect)) {
        uint64_t old_count = 0, count = pl_get_le64(effect.value.data) & ~MARK;

        if (count == 1 && !may_lack_counts(write, effect.key))
            continue;
        rc = pl_unique_get(check->before, effect.key, &old_count);
        if (rc == 0 && check->after != NULL)
            rc = pl_unique_get(check->after, effect.key, &count);
        if (rc != 0 || count <= old_count)
            continue;
        if (count > 1)
            rc = refuse(write, effect.key, why);
        else if (may_lack_counts(write, effect.key))
            rc = check_uncounted(check, write, effect.key, why);
    }
    return rc;
}

bool pl_unique_is_locked(const struct pl_lock_table *locks, const struct pl_place *item)
{
    struct pl_place values = pl_unique_lock_place(item);

    return locks != NULL && pl_lock_table_is_written(locks, &values);
}
