/* SPDX-License-Identifier: MIT */
#include "engine/execute/trial.h"

#include "engine/execute/computed_index.h"
#include "engine/execute/lookup.h"
#include "engine/execute/unique.h"

#define NAME(bytes) (int)(bytes).len, (bytes).data

int pl_trial_init(struct pl_trial *trial, const struct pl_table *before, const struct pl_table *after)
{
    bool migrates = pl_table_migration_id(after) != 0, has_work = migrates;

    *trial = (struct pl_trial){ .before = before, .after = after };
    trial->indexes = pl_arena_zalloc(&trial->arena, after->index_count, sizeof *trial->indexes);
    trial->types = pl_arena_zalloc(&trial->arena, after->attributes.count, sizeof *trial->types);
    if (trial->indexes == NULL || trial->types == NULL)
        return PL_ENOMEM;
    for (uint32_t i = 0; i < after->attributes.count; i++) {
        const struct pl_declared_type *new = &after->attributes.all[i];
        const struct pl_declared_type *old = pl_declared_types_find(before->attributes, new->name);

        trial->types[i].is_tried =
            migrates || old == NULL || old->type != new->type || old->is_optional != new->is_optional;
        has_work |= trial->types[i].is_tried;
    }
    /* Without an optional type, an index refuses the nulls that it has skipped. */
    has_work |= after->index_count > 0 && after->attributes.count < before->attributes.count;
    for (uint32_t i = 0; i < after->index_count; i++)
        trial->indexes[i].is_tried = has_work;
    for (uint32_t i = 0; i < after->index_count; i++) {
        const struct pl_index *new = &after->indexes[i], *old = pl_table_index(before, new->name);

        /* An edited function gets the next writes, even if its version prevents a rebuild. */
        if (old == NULL || old->id != new->id || old->rebuild_id != new->rebuild_id ||
            (new->projection == PL_PROJECT_FUNCTION && before != after))
            trial->indexes[i].is_tried = has_work = true;
    }
    return has_work;
}

void pl_trial_deinit(struct pl_trial *trial)
{
    pl_buf_deinit(&trial->migration.before);
    pl_buf_deinit(&trial->migration.after);
    pl_arena_deinit(&trial->arena);
    pl_arena_deinit(&trial->scratch);
}

/* One item of the sample. */
struct visit {
    struct pl_trial *trial;
    struct pl_item old, new;
    bool is_own;
};

static void count(const struct visit *v, struct pl_trial_finding *finding, const struct pl_reason *error)
{
    if (finding->items++ > 0)
        return;
    finding->error = *error;
    pl_item_mistake_add_key(v->trial->after, v->old, &finding->error);
}

static struct pl_index_work index_work(struct pl_trial *trial, const struct pl_table *table,
                                       struct pl_table_script *module)
{
    return (struct pl_index_work){ .view = trial->writer->view,
                                   .partition_count = trial->writer->partition_count,
                                   .table = table,
                                   .script = module,
                                   .arena = &trial->scratch };
}

/* The present index that `index` continues or replaces, or NULL. A unique index keeps its id under a new name. */
static const struct pl_index *find_old_index(const struct pl_table *before, const struct pl_index *index)
{
    for (uint32_t i = 0; i < before->index_count; i++)
        if (before->indexes[i].id == index->id)
            return &before->indexes[i];
    return pl_table_index(before, index->name);
}

/* The place of the item's first entry in a present index, which may be NULL. PL_ENOTFOUND: it has none. */
static int find_old_entry(const struct visit *v, const struct pl_index *index, struct pl_place *out)
{
    struct pl_index_work work = index_work(v->trial, v->trial->before, v->trial->old_module);
    struct pl_computed_entries stored;
    struct pl_index_entry entry;
    struct pl_reason unused;
    int rc;

    if (index == NULL)
        return PL_ENOTFOUND;
    if (index->projection != PL_PROJECT_FUNCTION || !v->is_own) {
        rc = pl_index_entry_of(&work, index, &v->old, &entry, &unused);
        if (rc == 0)
            *out = entry.place;
        return pl_index_cannot_take(rc) ? PL_ENOTFOUND : rc;
    }
    rc = pl_computed_index_recall(&work, index, v->old, &stored);
    if (rc != 0 || stored.count == 0)
        return rc != 0 ? rc : PL_ENOTFOUND;
    return pl_computed_entry_place(&work, index, &stored, stored.all, out);
}

struct pl_trial_value {
    struct pl_trial_value *next;
    struct pl_key key;
};

static int find_duplicate(const struct visit *v, const struct pl_index *index,
                          const struct pl_index_entry *entry, struct pl_index_trial *found)
{
    struct pl_bytes sort_key = index->keys.sort_count > 0 ? index->keys.sort[0].name : pl_str("");
    struct pl_trial_value *value = pl_arena_alloc(&v->trial->arena, sizeof *value);
    struct pl_reason why;
    int rc = value == NULL       ? PL_ENOMEM
             : index->has_claims ? pl_lookup_claim_key(index, 1, entry->item, &value->key)
                                 : pl_unique_key(index, &entry->place, &value->key);

    if (rc != 0)
        return rc;
    for (const struct pl_trial_value *other = found->values; other != NULL; other = other->next) {
        if (!pl_bytes_equal(pl_key_view(&other->key), pl_key_view(&value->key)))
            continue;
        pl_reason_set(&why, 0, "the unique index %.*s would have several items with this %.*s%s%.*s",
                      NAME(index->name), NAME(index->keys.partition[0].name), sort_key.len > 0 ? " and " : "",
                      NAME(sort_key));
        count(v, &found->duplicates, &why);
        return 0;
    }
    value->next = found->values;
    found->values = value;
    return 0;
}

/* A rebuild counts an item's new value only when it reaches the item. A migration's writes are checked like any others. */
static int try_unique(const struct visit *v, const struct pl_index *index, const struct pl_index_entry *entry,
                      struct pl_index_trial *found)
{
    const struct pl_index *old = find_old_index(v->trial->before, index);
    struct pl_place old_entry;
    int rc = find_duplicate(v, index, entry, found);

    if (rc != 0 || old == NULL || old->id != index->id || !pl_bytes_equal(v->old.bytes, v->new.bytes))
        return rc;
    rc = find_old_entry(v, old, &old_entry);
    found->pauses_unique |= rc == PL_ENOTFOUND || (rc == 0 && !pl_place_equal(&old_entry, &entry->place));
    return rc == PL_ENOTFOUND ? 0 : rc;
}

static void explain_absence(const struct pl_index *index, struct pl_item item, struct pl_reason *out)
{
    const struct pl_key_attribute *key = NULL;
    struct pl_buf unused = { 0 };

    (void)pl_key_schema_encode(&index->keys, item, &unused, &unused, &key);
    pl_buf_deinit(&unused);
    if (index->projection == PL_PROJECT_FUNCTION)
        pl_reason_set(out, 0, "indexes.%.*s.project returns no entry with all keys", NAME(index->name));
    else if (key != NULL)
        pl_reason_set(out, 0, "the key %.*s is missing", NAME(key->name));
    else if (index->vector != NULL)
        pl_reason_set(out, 0, "the vector %.*s is missing", NAME(index->vector->attribute));
}

static void keep_warning(const struct pl_index_work *work, const struct pl_index *index, struct pl_item item,
                         const struct pl_reason *text)
{
    (void)index;
    (void)item;
    *(struct pl_reason *)work->warn_state = *text;
}

static bool has_failed_before(const struct visit *v, const struct pl_index *index)
{
    struct pl_index_work work = index_work(v->trial, v->trial->before, v->trial->old_module);
    const struct pl_index *old = find_old_index(v->trial->before, index);

    return old != NULL && pl_computed_function_fails(&work, old, v->old);
}

static int try_index(const struct visit *v, const struct pl_index *index, struct pl_index_trial *found)
{
    struct pl_index_work work = index_work(v->trial, v->trial->after, v->trial->new_module);
    struct pl_reason why = { 0 };
    struct pl_index_entry entry;
    int rc;

    work.warn = keep_warning;
    work.warn_state = &why;
    rc = pl_index_entry_of(&work, index, &v->new, &entry, &why);
    if (rc != 0 && rc != PL_ENOTFOUND && !pl_index_cannot_take(rc))
        return rc;
    if (pl_index_cannot_take(rc) && pl_computed_function_fails(&work, index, v->new) &&
        !has_failed_before(v, index))
        count(v, &v->trial->new_errors, &why);
    if (pl_index_cannot_take(rc) &&
        index->vector == NULL) /* a vector index ignores updates of other attributes */
        count(v, &found->refuse_updates, &why);
    if (why.text[0] != '\0' || pl_item_mistake_in_index(work.table, index, v->new, &why))
        count(v, &found->left_out, &why);
    else if (rc != 0)
        explain_absence(index, v->new, &why);
    found->indexed += rc == 0;
    if (rc == 0 && (index->is_unique || index->has_claims))
        return try_unique(v, index, &entry, found);
    if (rc != 0 && (rc = find_old_entry(v, find_old_index(v->trial->before, index), &entry.place)) == 0)
        count(v, &found->dropped, &why);
    return rc == PL_ENOTFOUND ? 0 : rc;
}

static void try_type(const struct visit *v, uint32_t position)
{
    const struct pl_table *table = v->trial->after;
    struct pl_type_trial *found = &v->trial->types[position];
    struct pl_value unused;
    struct pl_reason why;

    if (found->is_tried && pl_item_mistake_in_type(table, position, v->new, &why))
        count(v,
              pl_item_find(v->new, table->attributes.all[position].name, &unused) ? &found->wrong_type
                                                                                  : &found->missing,
              &why);
}

static int visit(struct pl_migration_trial *migration, struct pl_item old, struct pl_item new, bool is_own)
{
    struct pl_trial *trial = pl_container_of(migration, struct pl_trial, migration);
    struct visit v = { trial, old, new, is_own };
    int rc = 0;

    trial->tried++;
    for (uint32_t i = 0; i < trial->after->attributes.count; i++)
        try_type(&v, i);
    for (uint32_t i = 0; i < trial->after->index_count && rc == 0; i++) {
        pl_arena_reset(&trial->scratch);
        if (trial->indexes[i].is_tried)
            rc = try_index(&v, &trial->after->indexes[i], &trial->indexes[i]);
    }
    return rc;
}

int pl_trial_run(struct pl_trial *trial, struct pl_writer writer, struct pl_script *script)
{
    int rc;

    trial->old_module = writer.script == NULL ? NULL : pl_script_table(writer.script, trial->after->name);
    trial->new_module = pl_script_table(script, trial->after->name);
    trial->migration.visit = visit;
    trial->writer = &writer;
    writer.script = script;
    writer.is_full = false; /* a trial needs no disk space */
    rc = pl_migrate_try(&writer, trial->after, &trial->migration);
    trial->writer = NULL;
    return rc;
}
