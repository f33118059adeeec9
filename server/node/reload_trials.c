/* SPDX-License-Identifier: MIT */
#include "node/reload_trials.h"

#include "engine/script/diagnostics/rules.h"
#include "engine/script/script_modules.h"
#include "engine/shard/migrations.h"
#include "model/json/tree.h"

struct report {
    struct pl_shard *shard;
    struct pl_script *script;
    struct pl_bytes others;
    cJSON *migrations, *samples; /* NULL: nothing is reported */
    struct pl_reason *why;
};

static void add_error(const struct report *r, cJSON *to, struct pl_reason *error)
{
    pl_script_redact(r->script, error);
    pl_json_add_text(to, "error", error->text);
}

/* ---- migrations --------------------------------------------------------------------------------------- */

static void add_names(cJSON *to, const struct pl_table *table, const struct pl_table_script *module)
{
    cJSON *names = pl_json_add_array(to, "names"), *triggers = pl_json_add_array(to, "triggers");
    bool reaches_triggers = false;

    for (uint32_t i = 0; i < table->migration_count; i++)
        if (table->migrations[i].id != 0) {
            pl_json_add_bytes(names, NULL, table->migrations[i].name);
            reaches_triggers = reaches_triggers || !pl_migrate_is_raw(module, table->migrations[i].name);
        }
    for (uint32_t i = 0; i < table->trigger_count && reaches_triggers; i++)
        if (table->triggers[i].on_modify)
            pl_json_add_bytes(triggers, NULL, table->triggers[i].name);
}

static void add_migration(const struct report *r, const struct pl_table *table,
                          struct pl_migration_trial *trial)
{
    cJSON *to = pl_json_add_object(r->migrations, NULL);

    pl_json_add_bytes(to, "table", table->name);
    add_names(to, table, pl_script_table(r->script, table->name));
    pl_json_add_number(to, "tried", trial->tried);
    pl_json_add_number(to, "changed", trial->changed);
    if (trial->error.text[0] != '\0') {
        add_error(r, to, &trial->error);
    } else if (trial->changed > 0) {
        pl_json_add_raw(to, "before", &trial->before);
        pl_json_add_raw(to, "after", &trial->after);
    }
}

/* ---- indexes and declared types ----------------------------------------------------------------------- */

static void add_finding(const struct report *r, cJSON *to, const char *kind, struct pl_trial_finding *finding)
{
    if (finding->items == 0)
        return;
    to = pl_json_add_object(to, kind);
    pl_json_add_number(to, "items", finding->items);
    add_error(r, to, &finding->error);
}

static void add_indexes(const struct report *r, cJSON *to, struct pl_trial *trial)
{
    for (uint32_t i = 0; i < trial->after->index_count; i++) {
        const struct pl_index *index = &trial->after->indexes[i];
        struct pl_index_trial *found = &trial->indexes[i];
        cJSON *at;

        if (!found->is_tried)
            continue;
        at = pl_json_add_named_object(to, index->name);
        pl_json_add_number(at, "indexed", found->indexed);
        pl_json_add_if_true(at, "keys_change",
                            index->state == PL_INDEX_ACTIVE &&
                                (trial->migration.rekeyed_indexes >> i & 1) != 0);
        pl_json_add_if_true(at, "unique_pauses", found->pauses_unique);
        add_finding(r, at, "duplicates", &found->duplicates);
        add_finding(r, at, "dropped", &found->dropped);
        add_finding(r, at, "left_out", &found->left_out);
        add_finding(r, at, "refuse_updates", &found->refuse_updates);
    }
}

static void add_types(const struct report *r, cJSON *to, struct pl_trial *trial)
{
    for (uint32_t i = 0; i < trial->after->attributes.count; i++) {
        struct pl_type_trial *found = &trial->types[i];
        cJSON *at;

        if (found->wrong_type.items == 0 && found->missing.items == 0)
            continue;
        at = pl_json_add_named_object(to, trial->after->attributes.all[i].name);
        add_finding(r, at, "wrong_type", &found->wrong_type);
        add_finding(r, at, "missing", &found->missing);
    }
}

static void add_sample(const struct report *r, struct pl_trial *trial, bool is_incomplete)
{
    cJSON *to = pl_json_add_object(r->samples, NULL);

    pl_json_add_bytes(to, "table", trial->after->name);
    pl_json_add_number(to, "tried", trial->tried);
    pl_json_add_if_true(to, "counts_incomplete", is_incomplete);
    add_indexes(r, pl_json_add_object(to, "indexes"), trial);
    add_types(r, pl_json_add_object(to, "attributes"), trial);
}

/* ---- all tables --------------------------------------------------------------------------------------- */

/* Only an item's own group knows whether it has passed a migration that has begun. */
static struct pl_bytes find_others(const struct report *r, const struct pl_table *before)
{
    struct pl_fields in = { .rest = r->others };

    while (pl_table_migration_id(before) == 0 && pl_fields_remain(&in)) {
        struct pl_bytes name = pl_fields_take_sized(&in);
        struct pl_bytes items = pl_fields_take_sized(&in);

        if (pl_bytes_equal(name, before->name))
            return items.len > 0 ? items : pl_str("");
    }
    return (struct pl_bytes){ 0 };
}

static int refuse_new_error(const struct report *r, const struct pl_trial *trial)
{
    const struct pl_reason *error =
        trial->new_errors.items > 0 ? &trial->new_errors.error : &trial->migration.error;

    if (trial->before == trial->after || (trial->new_errors.items == 0 && !pl_rules_has_raised(error)))
        return 0;
    pl_reason_set(r->why, PL_ECONFIG, "the table %.*s has an item for which its module would fail: %s",
                  (int)trial->after->name.len, trial->after->name.data, error->text);
    pl_script_redact(r->script, r->why);
    return PL_ECONFIG;
}

static int try_table(const struct report *r, const struct pl_table *before, const struct pl_table *after)
{
    struct pl_trial trial;
    int rc = pl_trial_init(&trial, before, after);

    if (rc == 1) {
        trial.migration.others = find_others(r, before);
        rc = pl_shard_run_trial(r->shard, r->script, &trial);
        if (r->migrations != NULL && pl_table_migration_id(after) != 0)
            add_migration(r, after, &trial.migration);
        if (r->samples != NULL && (trial.tried > 0 || rc == 1))
            add_sample(r, &trial, rc == 1);
        if (rc >= 0)
            rc = refuse_new_error(r, &trial);
    }
    pl_trial_deinit(&trial);
    return rc < 0 ? rc : 0;
}

static int write_list(const char *field, cJSON *list, struct pl_buf *out)
{
    if (pl_json_status(list) != 0 || list->child == NULL)
        return pl_json_status(list);
    pl_buf_append_format(out, ",\"%s\":", field);
    return pl_json_print(list, out);
}

int pl_reload_trials_write(struct pl_shard *shard, struct pl_script *script, const struct pl_tables *before,
                           const struct pl_tables *after, struct pl_bytes samples, struct pl_buf *out,
                           struct pl_reason *why)
{
    struct report r = { shard, script, samples, cJSON_CreateArray(), cJSON_CreateArray(), why };
    int rc = 0;

    for (uint32_t i = 0; i < after->count && rc == 0; i++) {
        const struct pl_table *table = after->tables[i], *current = pl_tables_find(before, table->name);

        if (current != NULL && pl_script_table(script, table->name) != NULL)
            rc = try_table(&r, current, table);
    }
    if (rc == 0)
        rc = write_list("migrations", r.migrations, out);
    if (rc == 0)
        rc = write_list("samples", r.samples, out);
    cJSON_Delete(r.migrations);
    cJSON_Delete(r.samples);
    return rc;
}

/* A program's closures are not tried, because they may have effects. */
static bool is_defined_in_file(const struct pl_script *script, struct pl_bytes table)
{
    struct pl_script_module each;

    for (uint32_t i = 0; pl_script_module(script, i, &each); i++)
        if (each.module->table != NULL && pl_bytes_equal(each.module->table->name, table))
            return true;
    return false;
}

int pl_reload_trials_check_rules(struct pl_shard *shard, struct pl_script *script, struct pl_bytes packed,
                                 struct pl_reason *why)
{
    struct report r = { .shard = shard, .script = script, .why = why };
    struct pl_logger silent = { 0 };
    struct pl_tables *before, *after;
    pl_feature_set features;
    struct pl_reason unused = { 0 }; /* the reload itself reports such a failure */
    int rc = 0;

    if (pl_shard_preview_load(shard, script, packed, &silent, &after, &features, &unused) != 0)
        return 0;
    before = pl_shard_newest_tables(shard);
    for (uint32_t i = 0; i < after->count && rc != PL_ECONFIG; i++) {
        const struct pl_table *table = after->tables[i], *current = pl_tables_find(before, table->name);

        if (current != NULL && current != table && is_defined_in_file(script, table->name))
            rc = try_table(&r, current, table);
    }
    pl_tables_unref(before);
    pl_tables_unref(after);
    return rc == PL_ECONFIG ? rc : 0; /* a damaged item must not prevent every reload */
}
