/* SPDX-License-Identifier: MIT */
#include "engine/shard/modules.h"

#include "base/timed_wait.h"
#include "engine/catalog/schema.h"
#include "engine/catalog/schema_attach.h"
#include "engine/catalog/schema_migration.h"
#include "engine/catalog/schema_recovery.h"
#include "engine/catalog/schema_region.h"
#include "engine/catalog/schema_triggers.h"
#include "engine/script/diagnostics/repairs.h"
#include "engine/script/modules/pack.h"
#include "engine/script/modules/zones.h"
#include "engine/shard/accepted_code.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/code_hash.h"
#include "engine/shard/features.h"
#include "engine/shard/former_modules.h"
#include "engine/shard/health.h"
#include "engine/shard/internal.h"
#include "engine/shard/leadership.h"
#include "engine/shard/pipeline.h"
#include "engine/shard/ring/catalog_sync.h"
#include "engine/shard/state_receiver.h"
#include "engine/upgrade/terms.h"

#include <stdlib.h>

/*
 * New Lua modules change the tables that they define. In a cluster the same change puts their texts into the catalog, and each
 * member keeps loaded what its catalog has:
 *
 *     another set is applied ─▸ read ┄▸ loaded by whoever drives the shard ┬▸ take: it may lead
 *                                ▲                                         └▸ fail: it leaves the lead to others
 *                                └──────────────────────── after a pause ──────┘
 */
enum { RETRY_MS_MIN = 1000, RETRY_MS_MAX = 64000 };

struct pl_modules {
    struct pl_script *script;
    uint64_t hash;                   /* a member's: of the set that `script` was loaded from */
    struct pl_buf first;             /* that set, packed, if it may become the cluster's first */
    struct pl_buf packed;            /* a single server's loaded set, for backups */
    uint64_t failed_hash, failed_ns; /* of the last set that did not load */
    uint32_t retry_ms;               /* 0: none has failed */
    uint32_t next_id; /* the catalog's, before the change that the next set brings. 0: unknown */
};

static void unload(struct pl_modules *modules)
{
    pl_script_free(modules->script);
    pl_buf_deinit(&modules->first);
    pl_buf_deinit(&modules->packed);
}

struct pl_modules *pl_modules_new(void)
{
    return calloc(1, sizeof(struct pl_modules));
}

void pl_modules_free(struct pl_modules *modules)
{
    if (modules == NULL)
        return;
    unload(modules);
    free(modules);
}

struct pl_script *pl_shard_script(const struct pl_shard *shard)
{
    return shard->modules->script;
}

bool pl_shard_has_same_modules(const struct pl_shard *shard, struct pl_bytes packed)
{
    return shard->member ? pl_pack_hash(packed) == pl_shard_catalog(shard)->modules_hash
                         : pl_bytes_equal(packed, pl_shard_packed_modules(shard));
}

/* ---- loading ------------------------------------------------------------------------------------------ */

static const char *changed_key(const struct pl_key_schema *old, const struct pl_key_schema *new)
{
    bool same = pl_bytes_equal(old->partition[0].name, new->partition[0].name) &&
                old->partition[0].type == new->partition[0].type;

    return same ? "sort_key" : "partition_key";
}

/* Write `problem` like any other mistake in a module: with the file, and the line of `field`. */
static int locate(const struct pl_table_script *module, const char *field, int rc,
                  const struct pl_reason *problem, struct pl_reason *why)
{
    struct pl_bytes file = pl_table_script_definition(module)->module;

    if (file.len == 0) /* from db:define, without functions */
        return pl_reason_set(why, rc, "%s", problem->text);
    return pl_reason_set(why, rc, "%.*s:%u: %s", (int)file.len, file.data,
                         (unsigned)pl_table_script_line(module, field), problem->text);
}

/* A table that is being restored does not have the hash of its module yet. */
static bool is_new_code(const struct pl_shard *shard, const struct pl_table_script *module,
                        const struct pl_table *current)
{
    const struct pl_table_script *loaded =
        pl_shard_script(shard) == NULL ? NULL : pl_script_table(pl_shard_script(shard), current->name);

    return pl_code_hash_has_changed(shard, module, current) &&
           (loaded == NULL || pl_table_script_full_hash(loaded) != pl_table_script_full_hash(module));
}

static int check_change(struct pl_shard *shard, const struct pl_table_script *module, struct pl_reason *why)
{
    const struct pl_table *definition = pl_table_script_definition(module);
    const struct pl_table *current = pl_tables_find(pl_shard_catalog(shard)->tables, definition->name);
    struct pl_reason problem;
    int rc = pl_schema_check_omitted_triggers(current, definition, &problem);

    if (rc != 0)
        return locate(module, "triggers", rc, &problem, why);
    if (current == NULL)
        return 0;
    if (definition->is_attached) {
        rc = pl_schema_check_attachable(current, &problem);
        return rc == 0 ? 0 : locate(module, "attach", rc, &problem, why);
    }
    /* Other groups may have items. */
    rc = pl_schema_check_keys(current, definition,
                              shard->is_spread || pl_counters_total(shard->counters, current->id).items > 0,
                              &problem);
    if (rc != 0)
        return locate(module, changed_key(&current->keys, &definition->keys), rc, &problem, why);
    rc = pl_schema_check_migrations(current, definition, &problem);
    if (rc == 0 && is_new_code(shard, module, current))
        rc = pl_schema_check_rollback(current, definition, &problem);
    return rc == 0 ? 0 : locate(module, "migrations", rc, &problem, why);
}

/* A restore's writes must not reach streams and triggers, so its table is defined when it ends: see engine/shard/recovery/restores.h. */
static bool is_being_restored(const struct pl_catalog *catalog, struct pl_bytes name)
{
    const struct pl_table *table = pl_tables_find(catalog->tables, name);

    return table != NULL && table->origin.fill_id != 0;
}

static bool had_region(const struct pl_script *loaded, const struct pl_routine *job)
{
    const struct pl_routine *old = pl_script_find_routine(loaded, PL_ROUTINE_JOB, pl_str(job->name));

    return old != NULL && strcmp(old->region, job->region) == 0;
}

/* Jobs are not in the catalog, so a start cannot tell a misspelt name from a region that has just left the flags. */
static int check_jobs(struct pl_shard *shard, const struct pl_script *script, const struct pl_logger *logger,
                      struct pl_reason *why)
{
    const struct pl_engine_settings *settings = &shard->options.settings;
    const struct pl_script *loaded = pl_shard_script(shard);
    const struct pl_routine *job;
    struct pl_reason problem;

    for (uint32_t i = 0; script != NULL && (job = pl_script_routine(script, PL_ROUTINE_JOB, i)) != NULL;
         i++) {
        if (job->region[0] == '\0' ||
            pl_schema_check_region_name(pl_str(job->file), pl_str(job->region), settings->region,
                                        settings->regions, &problem) == 0)
            continue;
        if (loaded != NULL && !had_region(loaded, job))
            return pl_reason_set(why, PL_EINVALID, "%s", problem.text);
        pl_log(logger, PL_LOG_WARN, "a job names an unknown region", "%s: %s", job->name, problem.text);
    }
    return pl_zones_check_jobs(script, why);
}

static bool keeps_index(const struct pl_table *table, const struct pl_index *old)
{
    for (uint32_t i = 0; i < table->index_count; i++)
        if (table->indexes[i].id == old->id)
            return (table->indexes[i].is_unique || !old->is_unique) &&
                   (table->indexes[i].has_claims || !old->has_claims);
    return false;
}

/* A table's first module never had these, so their absence is no sign that its author wants them gone. */
static int check_takeover(struct pl_shard *shard, const struct pl_table_script *module,
                          const struct pl_table *table, struct pl_reason *why)
{
    const struct pl_table *old = pl_tables_find(pl_shard_catalog(shard)->tables, table->name);
    struct pl_buf lost = { 0 };
    struct pl_reason problem;
    int rc;

    if (old == NULL || pl_table_is_defined_by_module(old) || !pl_table_is_defined_by_module(table))
        return 0;
    if (old->stream_id != 0 && old->stream != table->stream)
        pl_buf_append_bytes(&lost, pl_str(", stream"));
    if (old->expiry_id != 0 && old->expiry_id != table->expiry_id)
        pl_buf_append_bytes(&lost, pl_str(", ttl"));
    if (old->deletion_protection && !table->deletion_protection)
        pl_buf_append_bytes(&lost, pl_str(", deletion_protection"));
    if (old->throughput.provisioned && !table->throughput.provisioned)
        pl_buf_append_bytes(&lost, pl_str(", throughput"));
    for (uint32_t i = 0; i < old->attributes.count; i++) {
        struct pl_bytes name = old->attributes.all[i].name;

        if (pl_declared_types_find(table->attributes, name) == NULL)
            pl_buf_append_format(&lost, ", attributes.%.*s", (int)name.len, name.data);
    }
    for (uint32_t i = 0; i < old->index_count; i++)
        if (!keeps_index(table, &old->indexes[i]))
            pl_buf_append_format(&lost, ", index %.*s", (int)old->indexes[i].name.len,
                                 old->indexes[i].name.data);
    for (const struct pl_index *index = old->text_indexes;
         index != NULL && index < old->text_indexes + old->text_index_count; index++)
        if (pl_table_any_index(table, index->name) == NULL)
            pl_buf_append_format(&lost, ", index %.*s", (int)index->name.len, index->name.data);
    rc = pl_buf_status(&lost);
    if (rc == 0 && lost.len > 0) {
        pl_reason_set(
            &problem, 0,
            "the first module of the table %.*s lacks or changes its%.*s: repeat that in the module, "
            "use attach = true, or change it with ALTER first",
            (int)table->name.len, table->name.data, (int)lost.len - 1, lost.data + 1);
        rc = locate(module, "table", PL_EINVALID, &problem, why);
    }
    pl_buf_deinit(&lost);
    return rc;
}

/* 0.7.0 would not load such a module. */
static pl_feature_set features_of_procedures(const struct pl_script *script)
{
    const struct pl_routine *procedure;

    for (uint32_t i = 0; (procedure = pl_script_routine(script, PL_ROUTINE_PROCEDURE, i)) != NULL; i++)
        if (procedure->callers != PL_CALLERS_TRUSTED)
            return PL_FEATURE_RELEASE_8;
    return 0;
}

/* A table whose module was removed counts too. */
static int check_sessions(const struct pl_tables *tables, struct pl_reason *why)
{
    for (uint32_t i = 0; tables->sessions != NULL && i < tables->count; i++)
        if (tables->tables[i]->holds_sessions && tables->tables[i] != tables->sessions)
            return pl_reason_set(
                why, PL_EINVALID,
                "both %.*s and %.*s would hold sessions: drop one, or define it without sessions",
                (int)tables->tables[i]->name.len, tables->tables[i]->name.data,
                (int)tables->sessions->name.len, tables->sessions->name.data);
    return 0;
}

static int check_schedules(const struct pl_tables *tables, struct pl_reason *why)
{
    for (uint32_t i = 0; i < tables->count; i++) {
        const struct pl_table *table = tables->tables[i];
        const struct pl_table *chosen =
            table->is_schedule ? tables->schedules[table->keys.partition[0].type - PL_TYPE_S] : table;

        if (chosen != table)
            return pl_reason_set(why, PL_EINVALID,
                                 "both %.*s and %.*s would hold the scheduled calls of one type of owner: "
                                 "drop one, or define it without schedule",
                                 (int)table->name.len, table->name.data, (int)chosen->name.len,
                                 chosen->name.data);
    }
    return 0;
}

static int define_tables(struct pl_shard *shard, struct pl_script *script, const struct pl_logger *logger,
                         struct pl_catalog *next, struct pl_buf *change, struct pl_reason *why)
{
    int rc = pl_shard_check_code(shard, script, why);

    if (rc == 0)
        rc = check_jobs(shard, script, logger, why);
    for (uint32_t i = 0; i < pl_script_table_count(script) && rc == 0; i++) {
        const struct pl_table_script *module = pl_script_table(script, pl_script_definition(script, i)->name);
        const struct pl_table *definition = pl_table_script_definition(module);

        rc = check_change(shard, module, why);
        if (rc == 0 && !is_being_restored(next, definition->name))
            rc = pl_schema_create_or_alter(next, definition, pl_code_hash_choose(shard, module, next),
                                           pl_clock_wall_ms(&shard->options.clock), change, why);
        if (rc == 0 && !is_being_restored(next, definition->name))
            rc = pl_code_hash_follow_edit(shard, module, next, change);
        if (rc == 0 && !definition->is_attached)
            rc = check_takeover(shard, module, pl_tables_find(next->tables, definition->name), why);
    }
    next->features |= features_of_procedures(script);
    if (rc == 0)
        rc = check_sessions(next->tables, why);
    if (rc == 0)
        rc = check_schedules(next->tables, why);
    if (rc == 0 && pl_shard_check_space(shard) == 0)
        rc = pl_upgrade_renew_terms(script, logger, pl_shard_catalog(shard)->next_id, next, change);
    return rc != 0 ? rc
                   : pl_schema_check_regions(pl_shard_catalog(shard)->tables, next->tables,
                                             shard->options.settings.region, shard->options.settings.regions,
                                             why);
}

bool pl_shard_keeps_old_entries(struct pl_shard *shard, struct pl_script *script,
                                const struct pl_table *table, const struct pl_index *index)
{
    const struct pl_table_script *module = pl_script_table(script, table->name);
    const struct pl_table *current = pl_tables_find(pl_shard_catalog(shard)->tables, table->name);
    const struct pl_index *old = current == NULL ? NULL : pl_table_index(current, index->name);

    return module != NULL && old != NULL && old->id == index->id && index->version != 0 &&
           old->version == index->version && pl_code_hash_has_changed(shard, module, current);
}

static void log_kept_indexes(struct pl_shard *shard, struct pl_script *script, const struct pl_logger *logger,
                             const struct pl_table *table)
{
    for (uint32_t i = 0; i < table->index_count; i++) {
        const struct pl_index *index = &table->indexes[i];

        if (pl_shard_keeps_old_entries(shard, script, table, index))
            pl_log(logger, PL_LOG_WARN, "an index keeps its entries although its code has changed",
                   "table %.*s, index %.*s: change its version if its function now returns other results",
                   (int)table->name.len, table->name.data, (int)index->name.len, index->name.data);
    }
}

static void log_doubtful_migrations(struct pl_shard *shard, struct pl_script *script,
                                    const struct pl_logger *logger, struct pl_bytes name)
{
    const struct pl_table_script *module = pl_script_table(script, name);
    const struct pl_table *current = pl_tables_find(pl_shard_catalog(shard)->tables, name);
    const struct pl_table *table =
        module == NULL || current == NULL ? NULL : pl_table_script_definition(module);
    struct pl_reason doubt, text;

    if (table == NULL || table->is_attached)
        return;
    for (uint32_t i = 0; i < table->migration_count; i++) {
        struct pl_bytes edited = table->migrations[i].name;

        if (!pl_schema_migration_was_edited(current, &table->migrations[i]))
            continue;
        pl_reason_set(&doubt, 0,
                      "the migration %.*s was edited, but it is finished and never runs again: "
                      "add one with another name if the items must change",
                      (int)edited.len, edited.data);
        locate(module, "migrations", 0, &doubt, &text);
        pl_log(logger, PL_LOG_WARN, "a script has a likely mistake", "%s", text.text);
    }
}

static void log_waiting(const struct pl_logger *logger, const struct pl_table *definition,
                        const struct pl_tables *next)
{
    const struct pl_table *table = pl_tables_find(next, definition->name);

    if (definition->is_attached && (table == NULL || (table->trigger_count > 0 && table->stream_id == 0)))
        pl_log(logger, table == NULL ? PL_LOG_INFO : PL_LOG_WARN, "an attached module waits",
               "table %.*s: %s", (int)definition->name.len, definition->name.data,
               table == NULL ? "it does not exist yet" : "its triggers need a stream");
}

static void log_doubts(struct pl_shard *shard, struct pl_script *script, const struct pl_logger *logger,
                       const struct pl_tables *next)
{
    for (uint32_t i = 0; i < pl_script_table_count(script); i++)
        log_waiting(logger, pl_script_definition(script, i), next);
    for (uint32_t i = 0; i < next->count; i++) {
        log_kept_indexes(shard, script, logger, next->tables[i]);
        log_doubtful_migrations(shard, script, logger, next->tables[i]->name);
    }
}

/* A reload starts the backfill of such an index again, even if no module has changed. */
static bool has_stopped_index(const struct pl_tables *tables)
{
    for (uint32_t t = 0; t < tables->count; t++)
        for (uint32_t i = 0; i < tables->tables[t]->index_count; i++)
            if (tables->tables[t]->indexes[i].has_duplicates)
                return true;
    return false;
}

static int define(struct pl_shard *shard, struct pl_script *script, struct pl_bytes packed,
                  struct pl_reason *why)
{
    struct pl_catalog next;
    struct pl_buf change = { 0 };
    bool shrinks;
    int rc;

    if (shard->member && pl_pack_hash(packed) == pl_shard_catalog(shard)->modules_hash &&
        !has_stopped_index(pl_shard_catalog(shard)->tables))
        return 0;
    rc = pl_catalog_copy(pl_shard_catalog(shard), &next);
    if (rc != 0)
        return rc;
    rc = define_tables(shard, script, shard->options.logger, &next, &change, why);
    if (rc == 0)
        rc = pl_shard_accept_code(shard, script, &change);
    if (rc == 0 && shard->options.has_regions)
        rc = pl_schema_await_regions(&next, pl_shard_catalog(shard)->next_id, shard->options.settings.region,
                                     &change);
    if (rc == 0 && shard->member && next.modules_hash != 0)
        rc = pl_shard_retire_modules(shard, &change);
    if (rc == 0 && shard->member)
        rc = pl_catalog_set_modules(&next, packed, &change);
    if (rc == 0)
        log_doubts(shard, script, shard->options.logger, next.tables);
    shrinks = pl_schema_shortens_recovery(pl_shard_catalog(shard), &next);
    return pl_shard_adopt_catalog(shard, rc, &next, &change, shrinks ? PL_JOURNAL_SHRINK : PL_JOURNAL_GROW,
                                  why);
}

static void use(struct pl_shard *shard, struct pl_script *script, uint64_t hash)
{
    const struct pl_catalog *catalog = pl_shard_catalog(shard);
    uint32_t first_new_id = shard->modules->next_id != 0 ? shard->modules->next_id : catalog->next_id;

    unload(shard->modules);
    *shard->modules = (struct pl_modules){ .script = script, .hash = hash, .next_id = catalog->next_id };
    if (script != NULL && (!shard->member || pl_shard_has_modules(shard))) {
        pl_code_hash_log_outdated(script, catalog, shard->options.logger);
        if (shard->is_meta)
            pl_shard_log_findings(script, shard->options.logger);
        pl_repairs_log_indexes(script, catalog->tables, first_new_id, shard->options.logger);
    }
}

/* An elected node takes new modules though it lacks the old ones: else nobody could replace a set that no node can load. */
static int define_and_lead(struct pl_shard *shard, struct pl_script *script, struct pl_bytes packed,
                           struct pl_reason *why)
{
    int rc = pl_shard_prepare_lead(shard) ? define(shard, script, packed, why) : PL_ENOTLEADER;

    if (rc == 0)
        pl_shard_take_lead(shard);
    return rc;
}

static int check_for_cluster(struct pl_shard *shard, struct pl_bytes packed, struct pl_reason *why)
{
    uint64_t stored = pl_shard_catalog(shard)->modules_hash;

    if (pl_pack_is_empty(packed) && stored != 0 && stored != pl_pack_hash(packed))
        return pl_reason_set(
            why, PL_EINVALID,
            "this node's scripts directory is empty, so RELOAD would remove all modules of the cluster: "
            "ask a node that has the files. To remove them on purpose, reload a single module "
            "that returns { procedures = {} }");
    return 0;
}

int pl_shard_load(struct pl_shard *shard, struct pl_script *script, struct pl_bytes packed,
                  struct pl_operation *op)
{
    struct pl_reason *why = pl_operation_why(op);
    int rc = pl_shard_check_running(shard);
    struct pl_buf copy = { 0 };

    if (rc == 0 && shard->member) {
        rc = check_for_cluster(shard, packed, why);
    } else if (rc == 0) {
        pl_buf_append_bytes(&copy, packed);
        rc = pl_buf_status(&copy);
    }
    shard->modules->next_id = pl_shard_catalog(shard)->next_id;
    if (rc == 0)
        rc = pl_shard_leads(shard) ? define(shard, script, packed, why)
                                   : define_and_lead(shard, script, packed, why);
    if (rc != 0) {
        pl_buf_deinit(&copy);
        return rc;
    }
    use(shard, script, pl_shard_catalog(shard)->modules_hash);
    shard->modules->packed = copy;
    (void)pl_shard_archive_modules(shard, NULL); /* the archiver's next request tries again */
    pl_shard_finish_when_durable(shard, op);
    return 0;
}

/* A node that cannot load the cluster's modules answers from its own catalog, because there may be no leader to ask. */
int pl_shard_preview_load(struct pl_shard *shard, struct pl_script *script, struct pl_bytes packed,
                          const struct pl_logger *logger, struct pl_tables **tables, pl_feature_set *features,
                          struct pl_reason *why)
{
    struct pl_catalog next;
    struct pl_buf unused = { 0 };
    int rc = pl_shard_check_running(shard);

    if (rc == 0 && shard->member)
        rc = check_for_cluster(shard, packed, why);
    if (rc == 0 && !pl_shard_leads(shard) && !pl_shard_lacks_modules(shard))
        rc = PL_ENOTLEADER;
    if (rc == 0)
        rc = pl_catalog_copy(pl_shard_catalog(shard), &next);
    if (rc != 0)
        return rc;
    next.limiters = NULL; /* they would remember the ids of tables that are never created */
    next.modules_bytes = packed.len;
    rc = define_tables(shard, script, logger, &next, &unused, why);
    if (rc == 0)
        rc = pl_shard_check_features(shard, next.features, why);
    if (rc == 0 && !pl_schema_shortens_recovery(pl_shard_catalog(shard), &next))
        rc = pl_shard_check_catalog_size(shard, &next, why);
    if (rc == 0) {
        log_doubts(shard, script, logger, next.tables);
        pl_code_hash_log_outdated(script, &next, logger);
        pl_shard_log_findings(script, logger);
        pl_repairs_log_indexes(script, next.tables, pl_shard_catalog(shard)->next_id, logger);
        *tables = pl_tables_ref(next.tables);
        *features = next.features & ~pl_shard_catalog(shard)->features;
    }
    pl_buf_deinit(&unused);
    pl_catalog_deinit(&next);
    return rc;
}

struct pl_tables *pl_shard_newest_tables(struct pl_shard *shard)
{
    return pl_tables_ref(pl_shard_catalog(shard)->tables);
}

struct pl_bytes pl_shard_packed_modules(const struct pl_shard *shard)
{
    return pl_buf_view(&shard->modules->packed);
}

/* ---- a cluster's first modules ---------------------------------------------------------------------- */

void pl_shard_start_modules(struct pl_shard *shard, struct pl_script *script, struct pl_buf *packed)
{
    use(shard, script, pl_pack_hash(pl_buf_view(packed)));
    shard->modules->first = *packed;
    *packed = (struct pl_buf){ 0 };
}

static bool brings_first(const struct pl_shard *shard)
{
    return pl_shard_catalog(shard)->modules_hash == 0 && shard->modules->first.len > 0;
}

/*
 * A founder changes its tables as a one-node database does when it starts. In a cluster from before the catalog had modules,
 * chance decides who leads first, so that node must have the tables' own.
 */
static int check_first(struct pl_shard *shard, struct pl_reason *why)
{
    const struct pl_tables *tables = pl_shard_catalog(shard)->tables;

    if (pl_group_is_alone(shard->group) && pl_script_table_count(shard->modules->script) > 0)
        return 0;
    for (uint32_t i = 0; i < tables->count; i++) {
        const struct pl_table *table = tables->tables[i];
        const struct pl_table_script *own = pl_script_table(shard->modules->script, table->name);

        if (table->module.len > 0 &&
            (own == NULL || !pl_code_hash_matches(own, pl_catalog_code(pl_shard_catalog(shard), table->id))))
            return pl_reason_set(
                why, PL_ECONFIG, "this node lacks the %.*s that the table %.*s was defined by",
                (int)table->module.len, table->module.data, (int)table->name.len, table->name.data);
    }
    return 0;
}

void pl_shard_define_first(struct pl_shard *shard)
{
    struct pl_reason why = { 0 };
    int rc;

    if (!brings_first(shard))
        return;
    rc = check_first(shard, &why);
    if (rc == 0)
        rc = define(shard, shard->modules->script, pl_buf_view(&shard->modules->first), &why);
    if (rc == 0 || rc == PL_ENOMEM)
        return;
    pl_log(shard->options.logger, PL_LOG_ERROR, "the tables are not what the Lua modules say", "%s",
           pl_reason_text(&why, rc));
    pl_buf_deinit(&shard->modules->first);
}

/* ---- following the catalog -------------------------------------------------------------------------- */

uint64_t pl_shard_catalog_modules(const struct pl_shard *shard)
{
    return pl_shard_catalog(shard)->modules_hash;
}

bool pl_shard_has_modules(const struct pl_shard *shard)
{
    return shard->modules->hash == pl_shard_catalog(shard)->modules_hash;
}

bool pl_shard_lacks_modules(const struct pl_shard *shard)
{
    return shard->modules->retry_ms != 0 &&
           shard->modules->failed_hash == pl_shard_catalog(shard)->modules_hash;
}

bool pl_shard_wants_modules(const struct pl_shard *shard)
{
    if (pl_shard_has_modules(shard) || brings_first(shard) || pl_shard_catalog_is_stale(shard) ||
        pl_shard_is_receiving(shard) || !pl_shard_catalog_is_applied(shard))
        return false;
    return !pl_shard_lacks_modules(shard) ||
           pl_timed_wait_passed(pl_shard_now_ns(shard), shard->modules->failed_ns, shard->modules->retry_ms);
}

int pl_shard_read_modules(struct pl_shard *shard, struct pl_buf *packed)
{
    struct pl_bytes stored;
    int rc;

    pl_shard_drop_view(shard);
    rc = pl_shard_renew_view(shard);
    if (rc == 0)
        rc = pl_catalog_read_modules(shard->evaluator.view.snapshot, &stored);
    if (rc == 0)
        pl_buf_append_bytes(packed, stored);
    else if (rc == PL_ENOTFOUND)
        pl_pack_begin(packed);
    pl_shard_drop_view(shard);
    return rc == 0 || rc == PL_ENOTFOUND ? pl_buf_status(packed) : rc;
}

static bool is_still_wanted(const struct pl_shard *shard, uint64_t hash)
{
    return hash == pl_shard_catalog(shard)->modules_hash && !pl_shard_has_modules(shard);
}

bool pl_shard_take_modules(struct pl_shard *shard, uint64_t hash, struct pl_script *script)
{
    if (!is_still_wanted(shard, hash))
        return false;
    use(shard, script, hash);
    return true;
}

/* It is tried again, because a busy machine may have missed the time limit, or lacked memory. */
void pl_shard_fail_modules(struct pl_shard *shard, uint64_t hash, const char *sentence)
{
    struct pl_modules *modules = shard->modules;

    if (!is_still_wanted(shard, hash))
        return;
    if (!pl_shard_lacks_modules(shard)) {
        if (sentence != NULL) /* else the node is stopping */
            pl_log(shard->options.logger, PL_LOG_ERROR,
                   "this node does not lead: it cannot load the cluster's Lua modules", "%s", sentence);
        modules->retry_ms = RETRY_MS_MIN;
    } else if (modules->retry_ms < RETRY_MS_MAX) {
        modules->retry_ms *= 2;
    }
    modules->failed_hash = hash;
    modules->failed_ns = pl_shard_now_ns(shard);
}
