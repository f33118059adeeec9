/* SPDX-License-Identifier: MIT */
#include "node/reload_report.h"

#include "base/feature.h"
#include "engine/shard/modules.h"
#include "model/json/writer.h"
#include "node/discarded.h"
#include "node/reload_trials.h"

struct report {
    struct pl_host *host;
    struct pl_shard *shard;
    struct pl_script *old_script, *new_script; /* the old one may be NULL */
    const struct pl_logger *logger;
    struct pl_json_writer json;
    bool has_changes;
};

/* ---- writing a change --------------------------------------------------------------------------------- */

/* The object stays open for more fields. `table` may be NULL, and `name` empty. */
static void add_change(struct report *r, const char *action, const char *kind, const struct pl_table *table,
                       struct pl_bytes name)
{
    if (r->has_changes)
        pl_json_end_object(&r->json);
    r->has_changes = true;
    pl_json_begin_object(&r->json, NULL);
    pl_json_put_text(&r->json, "action", action);
    pl_json_put_text(&r->json, "kind", kind);
    if (table != NULL)
        pl_json_put_bytes(&r->json, "table", table->name);
    if (name.len > 0)
        pl_json_put_bytes(&r->json, "name", name);
}

/* ---- the parts of a table ----------------------------------------------------------------------------- */

static void compare_indexes(struct report *r, const struct pl_table *before, const struct pl_table *after)
{
    for (uint32_t i = 0; i < after->index_count; i++) {
        const struct pl_index *index = &after->indexes[i], *old = pl_table_any_index(before, index->name);

        if (pl_shard_keeps_old_entries(r->shard, r->new_script, after, index))
            add_change(r, "keep", "index", after, index->name);
        if (old != NULL && old->id == index->id && old->rebuild_id == index->rebuild_id)
            continue;
        add_change(r, old == NULL ? "create" : "rebuild", "index", after, index->name);
        pl_json_put_bool(&r->json, "readable", index->state == PL_INDEX_ACTIVE);
        if (index->is_unique && !pl_index_has_all_counts(index))
            pl_json_put_bool(&r->json, "unique_pauses", true);
        if (index->has_claims && index->state == PL_INDEX_BACKFILLING)
            pl_json_put_bool(&r->json, "writes_wait", true);
    }
    for (uint32_t i = 0; i < after->text_index_count; i++) {
        const struct pl_index *index = &after->text_indexes[i],
                              *old = pl_table_any_index(before, index->name);

        if (old != NULL && old->text != NULL && pl_text_index_digest(old) == pl_text_index_digest(index))
            continue;
        add_change(r, old == NULL ? "create" : "rebuild", "index", after, index->name);
        pl_json_put_bool(&r->json, "readable", true);
    }
    for (uint32_t i = 0; pl_table_index_at(before, i) != NULL; i++)
        if (pl_table_any_index(after, pl_table_index_at(before, i)->name) == NULL)
            add_change(r, "discard", "index", after, pl_table_index_at(before, i)->name);
}

/* For the expiries and the stream, whose id is 0 when the table has none. */
static void compare_keyspace(struct report *r, const char *kind, const struct pl_table *table,
                             uint32_t old_id, uint32_t new_id)
{
    if (old_id != new_id)
        add_change(r, old_id == 0 ? "create" : new_id == 0 ? "discard" : "rebuild", kind, table, pl_str(""));
}

/* A region that leaves the list stays a replica, so only additions are reported. */
static void compare_regions(struct report *r, const struct pl_table *before, const struct pl_table *after)
{
    for (uint32_t i = 0; i < after->region_count; i++) {
        bool is_new = true;

        for (uint32_t j = 0; j < before->region_count; j++)
            is_new = is_new && !pl_bytes_equal(before->regions[j], after->regions[i]);
        if (is_new)
            add_change(r, "create", "region", after, after->regions[i]);
    }
}

static void add_loss(struct report *r, struct pl_table *table, const struct pl_trigger *trigger,
                     const struct pl_trigger *kept)
{
    struct pl_trigger_loss loss = pl_host_count_loss(r->host, table, trigger, kept);
    bool is_incomplete = loss.is_incomplete || loss.has_other_groups;

    pl_trigger_loss_log(loss, r->logger, table, trigger, kept);
    if (kept != NULL && loss.records == 0 && !is_incomplete)
        return;
    add_change(r, "discard", kept == NULL ? "trigger" : "backlog", table, trigger->name);
    pl_json_put_uint(&r->json, "records", loss.records);
    pl_json_put_uint(&r->json, "dead_letters", loss.dead_letters);
    if (is_incomplete)
        pl_json_put_bool(&r->json, "counts_incomplete", true);
}

static void compare_triggers(struct report *r, struct pl_table *before, const struct pl_table *after)
{
    for (uint32_t i = 0; i < after->trigger_count; i++) {
        const struct pl_trigger *old = pl_table_trigger_by_id(before, after->triggers[i].id);

        if (old == NULL)
            add_change(r, "create", "trigger", after, after->triggers[i].name);
        else if (after->triggers[i].is_omitted && !old->is_omitted)
            add_change(r, "pause", "trigger", after, old->name);
    }
    for (uint32_t i = 0; i < before->trigger_count; i++)
        add_loss(r, before, &before->triggers[i], pl_table_trigger_by_id(after, before->triggers[i].id));
}

/* `before` is NULL for a new table. */
static void compare_table(struct report *r, struct pl_table *before, const struct pl_table *after)
{
    struct pl_table empty = { 0 };

    if (r->old_script != NULL && pl_script_table(r->old_script, after->name) != NULL &&
        pl_script_table(r->new_script, after->name) == NULL) {
        add_change(r, "discard", "module", after, after->module);
        pl_json_put_bool(&r->json, "writable", !pl_table_needs_module(after));
    }
    if (pl_script_table(r->new_script, after->name) == NULL)
        pl_host_warn_of_missing_module(r->host, r->logger, after);
    if (before == after)
        return;
    add_change(r, before == NULL ? "create" : "alter", "table", after, pl_str(""));
    if (before == NULL)
        before = &empty;
    compare_indexes(r, before, after);
    compare_keyspace(r, before->is_schedule || after->is_schedule ? "schedule" : "ttl", after,
                     before->expiry_id, after->expiry_id);
    compare_keyspace(r, "stream", after, before->stream_id, after->stream_id);
    if (after->recovery_days != before->recovery_days)
        add_change(r,
                   before->recovery_days == 0                     ? "create"
                   : after->recovery_days < before->recovery_days ? "discard"
                                                                  : "alter",
                   "recovery", after, pl_str(""));
    compare_triggers(r, before, after);
    compare_regions(r, before, after);
    for (uint32_t i = before->migration_count; i < after->migration_count; i++)
        if (after->migrations[i].id != 0)
            add_change(r, "create", "migration", after, after->migrations[i].name);
}

/* ---- the report --------------------------------------------------------------------------------------- */

/* The routines that `script` has and `other` lacks. Either may be NULL. */
static void add_routines(struct report *r, const char *action, enum pl_routine_kind kind,
                         const struct pl_script *script, const struct pl_script *other)
{
    const struct pl_routine *routine;

    for (uint32_t i = 0; script != NULL && (routine = pl_script_routine(script, kind, i)) != NULL; i++)
        if (other == NULL || pl_script_find_routine(other, kind, pl_str(routine->name)) == NULL)
            add_change(r, action, kind == PL_ROUTINE_JOB ? "job" : "procedure", NULL, pl_str(routine->name));
}

int pl_reload_report(const struct pl_scripts *scripts, struct pl_host *host, struct pl_shard *shard,
                     struct pl_reload_warnings *warnings, struct pl_bytes samples, struct pl_buf *out,
                     struct pl_reason *why)
{
    struct report r = { .host = host,
                        .shard = shard,
                        .old_script = pl_shard_script(shard),
                        .new_script = scripts->script,
                        .logger = &warnings->logger,
                        .json.out = out };
    struct pl_tables *before, *after;
    pl_feature_set features;
    int rc = pl_shard_preview_load(shard, scripts->script, pl_buf_view(&scripts->packed), r.logger, &after,
                                   &features, why);

    if (rc != 0)
        return rc;
    before = pl_shard_newest_tables(shard);
    pl_json_begin_object(&r.json, NULL);
    pl_json_begin_array(&r.json, "changes");
    for (uint32_t i = 0; i < after->count; i++)
        compare_table(&r, pl_tables_find(before, after->tables[i]->name), after->tables[i]);
    for (enum pl_routine_kind kind = PL_ROUTINE_PROCEDURE; kind <= PL_ROUTINE_JOB; kind++) {
        add_routines(&r, "create", kind, r.new_script, r.old_script);
        add_routines(&r, "discard", kind, r.old_script, r.new_script);
    }
    for (; features != 0; features &= features - 1)
        add_change(&r, "enable", "feature", NULL, pl_str(pl_feature_word(features)));
    if (r.has_changes)
        pl_json_end_object(&r.json);
    pl_json_end_array(&r.json);
    if (r.has_changes || !pl_shard_has_same_modules(shard, pl_buf_view(&scripts->packed)))
        rc = pl_reload_warnings_write(warnings, out); /* before a trial logs its failure there */
    if (rc == 0)
        rc = pl_reload_trials_write(shard, r.new_script, before, after, samples, out, why);
    pl_json_end_object(&r.json);
    pl_tables_unref(before);
    pl_tables_unref(after);
    return rc != 0 ? rc : pl_buf_status(out);
}
