/* SPDX-License-Identifier: MIT */
#include "engine/execute/computed_entries.h"

#include "engine/execute/item_mistakes.h"
#include "engine/script/diagnostics/sentence.h"
#include "engine/script/values/bind_item.h"
#include "model/json/json.h"

#define NAME(bytes) (int)(bytes).len, (bytes).data

/* A resolve cannot fail, so the results that stay locked must fit into one change beside the effects of a write. */
enum { PREPARED_BYTES_MAX = 8 << 20 };

enum { SHOWN_VALUE_BYTES_MAX = 60 };

/* ---- keys and places -------------------------------------------------------------------------------- */

static int keep(const struct pl_index_work *work, const struct pl_buf *buf, struct pl_bytes *out)
{
    *out = pl_arena_copy(work->arena, pl_buf_view(buf));
    return out->data == NULL ? PL_ENOMEM : pl_buf_status(buf);
}

int pl_computed_entries_init(struct pl_computed_entries *entries, const struct pl_index_work *work,
                             struct pl_item like)
{
    struct pl_buf key = { 0 };
    int rc = PL_ECORRUPT;

    *entries = (struct pl_computed_entries){ 0 };
    if (pl_key_schema_append(&work->table->keys, like, &key, &entries->item_pk_len, NULL) == PL_KEY_WHOLE)
        rc = keep(work, &key, &entries->item_key);
    pl_buf_deinit(&key);
    return rc;
}

/* One of many entries can only be found by its value. */
static int refuse_key(const struct pl_index *index, const struct pl_key_attribute *bad, struct pl_item entry,
                      bool is_listed, struct pl_reason *why)
{
    struct pl_bytes shown = pl_str("");
    struct pl_buf json = { 0 };
    struct pl_value value;

    if (is_listed && pl_item_find(entry, bad->name, &value))
        pl_json_write_value(&json, PL_JSON_PLAIN, value);
    if (json.len > 0)
        shown = pl_bytes_shortened(pl_buf_view(&json), SHOWN_VALUE_BYTES_MAX);
    pl_reason_set(
        why, PL_ESCRIPT, "indexes.%.*s.project: %.*s must be a non-empty %s within the key limits%s%.*s%s",
        NAME(index->name), NAME(bad->name), pl_type_name(bad->type),
        shown.len > 0 ? ", but one entry has " : "", NAME(shown), shown.len < json.len ? "..." : "");
    pl_buf_deinit(&json);
    return PL_ESCRIPT;
}

static bool is_copied(struct pl_bytes name, struct pl_item entry, struct pl_item item)
{
    struct pl_value in_entry, in_item;

    return pl_item_find(entry, name, &in_entry) && pl_item_find(item, name, &in_item) &&
           pl_value_equal(in_entry, in_item);
}

enum { OVERLONG = 1 };

/*
 * The entry's key becomes a view of `key`. `lister` is the item if the entry is one of a list, and otherwise NULL. OVERLONG: the
 * function has computed a key that is too long. An attribute of the item is still refused, because it would cost all entries.
 */
static int encode_key(const struct pl_index *index, struct pl_computed_entry *entry,
                      const struct pl_item *lister, struct pl_buf *key, struct pl_reason *why)
{
    const struct pl_key_attribute *bad = NULL;
    enum pl_key_found found;

    pl_buf_clear(key);
    found = pl_key_schema_append(&index->keys, entry->item, key, &entry->pk_len, &bad);
    entry->key = pl_buf_view(key);
    if (found == PL_KEY_WHOLE || found == PL_KEY_MISSING)
        return found == PL_KEY_WHOLE ? pl_buf_status(key) : PL_ENOTFOUND;
    if (found == PL_KEY_TOO_LONG && lister != NULL && !is_copied(bad->name, entry->item, *lister))
        return OVERLONG;
    return refuse_key(index, bad, entry->item, lister != NULL, why);
}

int pl_computed_entry_encode(const struct pl_index_work *work, const struct pl_index *index,
                             struct pl_computed_entry *entry, struct pl_reason *why)
{
    struct pl_buf key = { 0 };
    int rc = encode_key(index, entry, NULL, &key, why);

    if (rc == 0)
        rc = keep(work, &key, &entry->key);
    pl_buf_deinit(&key);
    return rc;
}

bool pl_computed_entries_find(const struct pl_computed_entries *entries, struct pl_bytes key, uint32_t *at)
{
    uint32_t low = 0, high = entries->count;

    while (low < high) {
        uint32_t middle = (low + high) / 2;

        if (pl_bytes_compare(entries->all[middle].key, key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    *at = low;
    return low < entries->count && pl_bytes_equal(entries->all[low].key, key);
}

int pl_computed_entry_place(const struct pl_index_work *work, const struct pl_index *index,
                            const struct pl_computed_entries *entries, const struct pl_computed_entry *entry,
                            struct pl_place *out)
{
    struct pl_keyspace space = { index->global ? PL_KIND_GLOBAL_INDEX : PL_KIND_LOCAL_INDEX, index->id,
                                 work->partition_count };
    size_t len = entry->key.len + entries->item_key.len;
    char *bytes = pl_arena_alloc(work->arena, PL_KEY_HEAD_BYTES + len);

    if (bytes == NULL)
        return PL_ENOMEM;
    memcpy(bytes + PL_KEY_HEAD_BYTES, entry->key.data, entry->key.len);
    memcpy(bytes + PL_KEY_HEAD_BYTES + entry->key.len, entries->item_key.data, entries->item_key.len);
    return pl_place_make_in(out, &space, bytes, entry->pk_len, len - entry->pk_len, work->arena);
}

/* ---- the function's result -------------------------------------------------------------------------- */

struct attribute {
    struct pl_bytes name;
    struct pl_value value;
    struct pl_bytes whole; /* both, encoded */
};

/* One call of pl_computed_entries_of(). */
struct job {
    const struct pl_index_work *work;
    const struct pl_index *index;
    const struct pl_item *item;
    struct pl_reason *why;

    enum pl_projected kind;
    struct pl_item result;
    struct attribute *keys; /* those of the item that are keys of the table or the index, in their order */
    uint32_t key_count;
    uint64_t size_bytes;     /* of the entries so far */
    struct pl_bytes keyless; /* the first result that lacks a key; NULL: none does */
    struct pl_buf result_bytes, entry_bytes, key_bytes;
};

static int refuse_list(const struct job *job)
{
    return pl_reason_set(
        job->why, PL_EINVALID,
        "the item has too many entries in the index %.*s of %.*s: the limit is %d entries and %d MB",
        NAME(job->index->name), NAME(job->work->table->name), PL_COMPUTED_ENTRIES_MAX,
        PL_COMPUTED_BYTES_MAX >> 20);
}

static int call_function(struct job *job)
{
    const struct pl_index_work *work = job->work;
    const struct pl_table *definition;
    const struct pl_index *defined;
    int rc;

    if (work->script == NULL) {
        pl_reason_set(job->why, PL_ESCRIPT,
                      "indexes.%.*s: the module with its project function" PL_SENTENCE_NOT_LOADED,
                      NAME(job->index->name));
        return pl_sentence_name_table(job->why, work->table);
    }
    definition = pl_table_script_definition(work->script);
    defined = pl_table_index(definition, job->index->name);
    if (defined == NULL)
        return pl_reason_set(job->why, PL_ESCRIPT,
                             "indexes.%.*s: the loaded module has no project function for it",
                             NAME(job->index->name));
    rc = pl_script_project(work->script, (uint32_t)(defined - definition->indexes), job->item, work->arena,
                           &job->result_bytes, &job->result, &job->kind, job->why);
    return rc == PL_EINVALID ? refuse_list(job) : rc;
}

static bool is_well_formed(enum pl_projected kind, struct pl_bytes result)
{
    struct pl_fields list = { .rest = result };
    struct pl_item unused;

    if (kind != PL_PROJECTED_LIST)
        return pl_item_check(result, &unused) == 0;
    while (pl_fields_remain(&list))
        pl_fields_require(&list, pl_item_check(pl_fields_take_sized(&list), &unused) == 0);
    return !list.failed;
}

/* PL_ENOTFOUND: the prepare has not called this function. */
static int take_prepared(struct job *job, uint32_t function_id)
{
    struct pl_fields in = { .rest = *job->work->resolved };

    while (pl_fields_remain(&in)) {
        uint32_t id = pl_fields_take_u32(&in);

        job->kind = (enum pl_projected)pl_fields_take(&in, 1, PL_PROJECTED_LIST);
        job->result.bytes = job->kind != PL_PROJECTED_NOTHING ? pl_fields_take_sized(&in) : pl_str("");
        if (id == function_id && !in.failed)
            return is_well_formed(job->kind, job->result.bytes) ? 0 : PL_ECORRUPT;
    }
    return in.failed ? PL_ECORRUPT : PL_ENOTFOUND;
}

static int put_prepared(const struct job *job, uint32_t function_id, int rc)
{
    struct pl_buf *results = job->work->results;
    enum pl_projected kind = rc == 0 ? job->kind : PL_PROJECTED_NOTHING;

    if (kind == PL_PROJECTED_LIST && results->len + job->result.bytes.len > PREPARED_BYTES_MAX)
        return pl_reason_set(job->why, PL_ELIMIT,
                             "with the entries of the index %.*s, the transaction writes more than %d MB in "
                             "one group: change fewer items",
                             NAME(job->index->name), PREPARED_BYTES_MAX >> 20);
    pl_fields_put(results, function_id, 4);
    pl_fields_put(results, kind, 1);
    if (kind != PL_PROJECTED_NOTHING)
        pl_fields_put_sized(results, job->result.bytes);
    return rc;
}

/* A result from before the latest rebuild is not used. */
static int get_result(struct job *job)
{
    uint32_t function_id = job->index->rebuild_id != 0 ? job->index->rebuild_id : job->index->id;
    int rc = job->work->resolved != NULL ? take_prepared(job, function_id) : PL_ENOTFOUND;

    if (rc == PL_ENOTFOUND)
        rc = call_function(job);
    return job->work->results != NULL ? put_prepared(job, function_id, rc) : rc;
}

/* ---- entries ---------------------------------------------------------------------------------------- */

static bool take_attribute(struct pl_bytes *in, struct attribute *out)
{
    struct pl_bytes start = *in;

    if (!pl_attribute_take(in, &out->name, &out->value))
        return false;
    out->whole = pl_bytes(start.data, start.len - in->len);
    return true;
}

static void find_keys(struct job *job)
{
    struct pl_bytes in = job->item->bytes;
    struct attribute attribute;

    while (take_attribute(&in, &attribute))
        if (pl_key_schema_has(&job->work->table->keys, attribute.name) ||
            pl_key_schema_has(&job->index->keys, attribute.name))
            job->keys[job->key_count++] = attribute;
}

/* A null in an optional attribute counts as absent. */
static bool is_null_key(const struct job *job, const struct attribute *attribute)
{
    return attribute->value.type == PL_TYPE_NULL && pl_key_schema_has(&job->index->keys, attribute->name) &&
           pl_declared_types_is_optional(job->work->table->attributes, attribute->name);
}

/*
 * The item's own key replaces what the function has returned for it. Keys of the index that the function has not computed come
 * from the item. Both are sorted by name already, so they are merged. The result is a view of `job->entry_bytes`.
 */
static struct pl_item add_keys(struct job *job, struct pl_bytes computed)
{
    const struct attribute *key = job->keys, *end = key + job->key_count;
    struct attribute next = { 0 };
    bool has_next = take_attribute(&computed, &next);
    uint32_t size_bytes = 0;

    pl_buf_clear(&job->entry_bytes);
    while (has_next || key < end) {
        int order = !has_next ? 1 : key == end ? -1 : pl_bytes_compare(next.name, key->name);
        bool takes_key = order > 0 || (order == 0 && pl_key_schema_has(&job->work->table->keys, key->name));
        const struct attribute *taken = takes_key ? key : &next;

        if (!is_null_key(job, taken)) {
            pl_buf_append_bytes(&job->entry_bytes, taken->whole);
            size_bytes += (uint32_t)taken->name.len + pl_value_size_bytes(taken->value);
        }
        key += order >= 0;
        if (order <= 0)
            has_next = take_attribute(&computed, &next);
    }
    return (struct pl_item){ pl_buf_view(&job->entry_bytes), size_bytes };
}

/* Without its entry, nothing would keep a second item from taking a unique value. An item that is stored keeps its other values. */
static int skip_overlong(struct job *job)
{
    const struct pl_index_work *work = job->work;
    struct pl_reason text;

    if (job->index->has_claims && !work->is_fill && work->resolved == NULL)
        return pl_reason_set(job->why, PL_ESCRIPT,
                             "indexes.%.*s.project: one entry has a unique value beyond the key limits",
                             NAME(job->index->name));
    if (work->warn == NULL)
        return 0;
    pl_reason_set(&text, 0, "index %.*s/%.*s: an entry is skipped, because its key is too long",
                  NAME(work->table->name), NAME(job->index->name));
    work->warn(work, job->index, *job->item, &text);
    return 0;
}

/* Of entries with equal keys, the first stays. One that lacks a key is none. */
static int add_entry(struct job *job, struct pl_bytes computed, struct pl_computed_entries *entries)
{
    struct pl_computed_entry entry = { .item = add_keys(job, computed) };
    uint32_t at;
    int rc = pl_buf_status(&job->entry_bytes);

    if (rc == 0)
        rc = encode_key(job->index, &entry, entries->is_list ? job->item : NULL, &job->key_bytes, job->why);
    if (rc == OVERLONG)
        return skip_overlong(job);
    if (rc == PL_ESCRIPT && job->work->has_wrong_key != NULL)
        *job->work->has_wrong_key = true;
    if (rc == PL_ENOTFOUND && job->keyless.data == NULL)
        job->keyless = computed.len > 0 ? computed : pl_str("");
    if (rc != 0 || pl_computed_entries_find(entries, entry.key, &at))
        return rc == PL_ENOTFOUND ? 0 : rc;
    job->size_bytes += entry.item.size_bytes;
    if (entries->count == PL_COMPUTED_ENTRIES_MAX ||
        (entries->is_list && job->size_bytes > PL_COMPUTED_BYTES_MAX))
        return refuse_list(job);
    if (keep(job->work, &job->entry_bytes, &entry.item.bytes) != 0 ||
        keep(job->work, &job->key_bytes, &entry.key) != 0)
        return PL_ENOMEM;
    if (entries->is_list)
        entry.hash = pl_key_hash(entry.item.bytes);
    memmove(entries->all + at + 1, entries->all + at, (entries->count++ - at) * sizeof entry);
    entries->all[at] = entry;
    return 0;
}

static size_t count_room(const struct job *job)
{
    struct pl_fields list = { .rest = job->result.bytes };
    size_t count = 0;

    if (job->kind != PL_PROJECTED_LIST)
        return 1;
    for (; count < PL_COMPUTED_ENTRIES_MAX && pl_fields_remain(&list); count++)
        (void)pl_fields_take_sized(&list);
    return count;
}

static int add_entries(struct job *job, struct pl_computed_entries *entries)
{
    struct pl_fields list = { .rest = job->result.bytes };
    int rc = pl_computed_entries_init(entries, job->work, *job->item);

    entries->is_list = job->kind == PL_PROJECTED_LIST;
    entries->all = pl_arena_alloc(job->work->arena, count_room(job) * sizeof *entries->all);
    if (rc != 0 || entries->all == NULL)
        return rc != 0 ? rc : PL_ENOMEM;
    find_keys(job);
    if (!entries->is_list)
        return add_entry(job, job->result.bytes, entries);
    while (rc == 0 && pl_fields_remain(&list))
        rc = add_entry(job, pl_fields_take_sized(&list), entries);
    return rc;
}

static void look_for_mistake(struct job *job, const struct pl_computed_entries *entries)
{
    const struct pl_index_work *work = job->work;
    struct pl_reason text;

    if (entries->count > 0)
        pl_item_mistake_note_entry(job->index);
    if (job->keyless.data != NULL &&
        pl_item_mistake_in_entry(work->table, job->index, *job->item,
                                 (struct pl_item){ .bytes = job->keyless }, entries->is_list, &text))
        work->warn(work, job->index, *job->item, &text);
}

static int compute(const struct pl_index_work *work, const struct pl_index *index, const struct pl_item *item,
                   struct pl_computed_entries *out, struct pl_reason *why)
{
    struct attribute keys[4 * PL_KEY_COMPONENTS_MAX];
    struct job job = { .work = work, .index = index, .item = item, .why = why, .keys = keys };
    int rc = get_result(&job);

    if (rc == 0 && job.kind != PL_PROJECTED_NOTHING)
        rc = add_entries(&job, out);
    if (rc == 0 && job.kind != PL_PROJECTED_NOTHING && work->warn != NULL)
        look_for_mistake(&job, out);
    if (rc != 0 || job.kind == PL_PROJECTED_NOTHING)
        *out = (struct pl_computed_entries){ 0 };
    pl_buf_deinit(&job.result_bytes);
    pl_buf_deinit(&job.entry_bytes);
    pl_buf_deinit(&job.key_bytes);
    return rc;
}

/* ---- the function's inputs -------------------------------------------------------------------------- */

static bool take_input(const struct pl_table *table, const struct pl_index *index, struct pl_bytes *in,
                       struct attribute *out)
{
    while (take_attribute(in, out))
        if (pl_index_has_input(table, index, out->name))
            return true;
    return false;
}

bool pl_computed_inputs_are_same(const struct pl_table *table, const struct pl_index *index, struct pl_item a,
                                 struct pl_item b)
{
    struct attribute in_a, in_b;

    if (index->input_count == 0)
        return false;
    while (take_input(table, index, &a.bytes, &in_a))
        if (!take_input(table, index, &b.bytes, &in_b) || !pl_bytes_equal(in_a.whole, in_b.whole))
            return false;
    return !take_input(table, index, &b.bytes, &in_b);
}

/* `*item` becomes a view of `bytes`. */
static int keep_inputs(const struct pl_table *table, const struct pl_index *index, struct pl_buf *bytes,
                       struct pl_item *item)
{
    struct attribute input;
    uint32_t size_bytes = 0;

    while (take_input(table, index, &item->bytes, &input)) {
        pl_buf_append_bytes(bytes, input.whole);
        size_bytes += (uint32_t)input.name.len + pl_value_size_bytes(input.value);
    }
    *item = (struct pl_item){ pl_buf_view(bytes), size_bytes };
    return pl_buf_status(bytes);
}

static int compute_from_inputs(const struct pl_index_work *work, const struct pl_index *index,
                               struct pl_item item, struct pl_computed_entries *out, struct pl_reason *why)
{
    struct pl_item inputs = item;
    struct pl_buf bytes = { 0 };
    struct pl_reason text;
    int rc = keep_inputs(work->table, index, &bytes, &inputs);

    if (rc == 0)
        rc = compute(work, index, &inputs, out, why);
    if (work->warn != NULL && out->count == 0 && pl_item_mistake_in_inputs(work->table, index, item, &text))
        work->warn(work, index, item, &text);
    pl_buf_deinit(&bytes);
    return rc;
}

bool pl_computed_function_fails(const struct pl_index_work *work, const struct pl_index *index,
                                struct pl_item item)
{
    struct pl_index_work quiet = *work;
    struct pl_computed_entries unused;
    struct pl_reason unheard = { 0 };
    bool has_wrong_key = false;

    quiet.warn = NULL;
    quiet.results = NULL;
    quiet.is_fill = true;
    quiet.has_wrong_key = &has_wrong_key;
    return index->projection == PL_PROJECT_FUNCTION &&
           pl_index_cannot_take(pl_computed_entries_of(&quiet, index, &item, &unused, &unheard)) &&
           !has_wrong_key;
}

int pl_computed_entries_of(const struct pl_index_work *work, const struct pl_index *index,
                           const struct pl_item *item, struct pl_computed_entries *out, struct pl_reason *why)
{
    *out = (struct pl_computed_entries){ 0 };
    return index->input_count == 0 ? compute(work, index, item, out, why)
                                   : compute_from_inputs(work, index, *item, out, why);
}
