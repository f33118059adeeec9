/* SPDX-License-Identifier: MIT */
#include "node/problems.h"
#include "engine/records/claim.h"
#include "node/worker/trigger_stats.h"

#include "base/feature.h"
#include "base/text.h"
#include "engine/script/diagnostics/log_recent.h"
#include "model/json/tree.h"
#include "model/schedule.h"
#include "node/internal.h"
#include "node/metrics.h"
#include "node/owned.h"
#include "node/router/table_stats.h"
#include "node/worker/due_calls.h"

#include <stdlib.h>

enum { LAG_MS_MAX = 60000 }; /* beyond a trigger's batch window */

struct report {
    struct pl_attachment_job job;
    struct pl_node *node;
    enum pl_problems_subject subject;
    struct pl_buf text;
    pl_node_report_fn done;
    void *state;
};

static cJSON *add_row(cJSON *rows, const char *kind, struct pl_bytes table, struct pl_bytes name)
{
    cJSON *row = pl_json_add_object(rows, NULL);

    pl_json_add_text(row, "kind", kind);
    if (table.len > 0)
        pl_json_add_bytes(row, "table", table);
    pl_json_add_bytes(row, "name", name);
    return row;
}

/* ---- what the node holds ------------------------------------------------------------------------------ */

/* NULL: the trigger keeps up. `stats` is its part of STATS. */
static const char *state_of(const struct pl_trigger *trigger, const cJSON *stats)
{
    bool is_late = pl_json_get_number(stats, "lag_ms", 0) > LAG_MS_MAX + trigger->batch_window_ms;

    if (trigger->is_omitted)
        return "omitted";
    if (pl_json_get(stats, "lag_ms") == NULL)
        return "unknown";
    if (pl_json_get(stats, "paused") != NULL)
        return is_late ? "paused" : NULL;
    if (pl_json_get_number(stats, "waiting", 0) > 0 || pl_json_get_number(stats, "failing_ms", 0) > 0)
        return "failing";
    return is_late ? "lagging" : NULL;
}

static void add_trigger(cJSON *rows, const struct pl_table *table, const struct pl_trigger *trigger,
                        const cJSON *stats)
{
    const char *state = state_of(trigger, stats);
    double dead_letters = pl_json_get_number(stats, "dead_letters", 0);
    cJSON *row;

    if (dead_letters > 0)
        pl_json_add_number(add_row(rows, "dead_letters", table->name, trigger->name), "count", dead_letters);
    if (state == NULL)
        return;
    row = add_row(rows, "trigger", table->name, trigger->name);
    pl_json_add_text(row, "state", state);
    if (pl_json_get(stats, "lag_ms") == NULL)
        return;
    pl_json_add_number(row, "count", pl_json_get_number(stats, "lag_records", 0));
    pl_json_add_number(row, "lag_ms", pl_json_get_number(stats, "lag_ms", 0));
}

/* The counter of a migration has its errors in the place of a size. */
static void add_migration(cJSON *rows, const struct pl_owned *owned, const struct pl_table *table,
                          struct pl_span span)
{
    struct pl_counters *counters = owned->host->replica->counters;
    uint32_t id = pl_table_migration_id(table);
    struct pl_reason redacted;
    const char *error;
    cJSON *row, *stats;

    if (id == 0 || pl_counters_sum(counters, id, span.first, span.last).size_bytes == 0)
        return;
    row = add_row(rows, "migration", table->name, table->migrations[table->migration_count - 1].name);
    stats = cJSON_CreateObject();
    if (pl_table_stats_add_migration(table, counters, span, owned->snapshot, stats) != 0)
        pl_json_fail(rows);
    error = pl_json_get_text(pl_json_get(stats, "migration"), "error", NULL);
    if (error != NULL)
        pl_json_add_text(row, "error", pl_script_log_redact(owned->host->node->script_log, error, &redacted));
    cJSON_Delete(stats);
}

static void add_triggers(cJSON *rows, const struct pl_owned *owned, struct pl_table *table,
                         struct pl_span span)
{
    cJSON *stats = cJSON_CreateObject();

    if (pl_triggers_stats(owned->host->triggers, table, owned->host->replica->counters, span, owned->snapshot,
                          stats) != 0)
        pl_json_fail(rows);
    for (uint32_t i = 0; i < table->trigger_count; i++)
        add_trigger(rows, table, &table->triggers[i],
                    pl_json_find(pl_json_get(stats, "triggers"), table->triggers[i].name));
    cJSON_Delete(stats);
}

/* Such a table asks for replication, but has none. */
static void add_global_table(cJSON *rows, const struct pl_engine_settings *settings,
                             const struct pl_table *table)
{
    bool is_local = table->global == NULL, is_named = false;
    cJSON *row;

    for (uint32_t i = 0; settings->regions != NULL && i < table->region_count; i++)
        is_named = is_named || pl_bytes_equal(table->regions[i], settings->region);
    if (!is_named || (!is_local && table->global->state != PL_GLOBAL_DETACHED))
        return;
    row = add_row(rows, "global_table", pl_str(""), table->name);
    pl_json_add_text(row, "state", is_local ? "local" : "detached");
    pl_json_add_text(row, "event",
                     is_local
                         ? "is not replicated until all its regions have answered: see perilune region list"
                         : "is detached, and refuses writes: see perilune region list");
}

static void add_shared_values(cJSON *rows, const struct pl_owned *owned, const struct pl_table *table,
                              const struct pl_index *index)
{
    int64_t count = 0;

    for (uint32_t i = 0; i < owned->span_count; i++)
        count += pl_claim_count_shared(owned->host->replica->counters, index, owned->spans[i].first,
                                       owned->spans[i].last);
    if (count > 0)
        pl_json_add_text(add_row(rows, "index", table->name, index->name), "state", "shared");
}

static void add_dead_calls(cJSON *rows, const struct pl_owned *owned, const struct pl_table *table,
                           struct pl_span span)
{
    int64_t count = pl_due_calls_count_dead(owned->host->replica->counters, table, span);

    if (count > 0)
        pl_json_add_number(add_row(rows, "dead_letters", table->name, pl_str(PL_SCHEDULE_INDEX)), "count",
                           (double)count);
}

static void add_table(cJSON *rows, const struct pl_owned *owned, struct pl_table *table)
{
    for (uint32_t i = 0; i < owned->span_count; i++) {
        add_triggers(rows, owned, table, owned->spans[i]);
        add_dead_calls(rows, owned, table, owned->spans[i]);
        add_migration(rows, owned, table, owned->spans[i]);
    }
    for (uint32_t i = 0; i < table->index_count; i++)
        add_shared_values(rows, owned, table, &table->indexes[i]);
    if (owned->host->group == PL_META_GROUP)
        add_global_table(rows, &owned->host->node->options.settings, table);
    for (uint32_t i = 0; owned->host->group == PL_META_GROUP && i < table->index_count; i++) {
        const struct pl_index *index = &table->indexes[i];

        if (pl_index_is_stopped(index) || (index->is_unique && !pl_index_has_all_counts(index)) ||
            (index->has_claims && index->state == PL_INDEX_BACKFILLING))
            pl_json_add_text(add_row(rows, "index", table->name, index->name), "state",
                             index->has_duplicates        ? "duplicates"
                             : pl_index_is_stopped(index) ? "stopped"
                                                          : "paused");
    }
}

static void add_findings(cJSON *rows, struct pl_host *host)
{
    pthread_mutex_lock(&host->lock);
    for (size_t i = 0; i < pl_findings_count(&host->findings); i++) {
        const char *text = pl_findings_at(&host->findings, i)->message.text;
        bool is_of_upgrade = pl_findings_at(&host->findings, i)->hash == 0; /* see review.h */
        cJSON *row;

        if (is_of_upgrade && (pl_node_features(host->node) & PL_FEATURE_RELEASE_8) != 0)
            continue;
        row = add_row(rows, is_of_upgrade ? "upgrade" : "module", pl_str(""),
                      pl_bytes(text, strcspn(text, ":")));
        pl_json_add_text(row, "event",
                         is_of_upgrade ? "must be checked before the upgrade"
                                       : "must be corrected with its next edit");
        pl_json_add_text(row, "place", text);
        pl_json_add_text(row, "error", text);
    }
    pthread_mutex_unlock(&host->lock);
}

/* If the store cannot be read, its partitions are not listed, and so the reply is incomplete. */
static void add_group(cJSON *json, struct pl_host *host)
{
    struct pl_tables *tables = pl_replica_tables(host->replica);
    struct pl_owned owned;

    if (pl_owned_open(host, &owned) == 0) {
        for (uint32_t i = 0; i < tables->count; i++)
            add_table(pl_json_get(json, "rows"), &owned, tables->tables[i]);
        for (uint32_t i = 0; i < owned.span_count; i++)
            for (uint32_t p = owned.spans[i].first; p <= owned.spans[i].last; p++)
                pl_json_add_number(pl_json_get(json, "partitions"), NULL, p);
        if (host->group == PL_META_GROUP)
            add_findings(pl_json_get(json, "rows"), host);
        pl_json_add_if_true(json, "leads_jobs", host->group == PL_META_GROUP);
    }
    pl_owned_close(&owned);
    pl_tables_unref(tables);
}

static void add_storage_row(cJSON *rows, const struct pl_node *node, const char *state, const char *summary)
{
    const struct pl_datadir_facts *facts = pl_node_facts(node);
    cJSON *row = add_row(rows, "storage", pl_str(""), pl_str(facts->node != 0 ? facts->name : "server"));

    pl_json_add_text(row, "state", state);
    pl_json_add_text(row, "event", summary);
}

/* These are the metrics of the alerts, so that both agree. */
static void add_storage(cJSON *rows, struct pl_node *node, struct pl_host *const *hosts, uint32_t count)
{
    bool is_full = false;

    for (uint32_t i = 0; i < count; i++)
        is_full = is_full || pl_metrics_of_replica(node, hosts[i]->replica).of[PL_METRIC_LARGEST_full] > 0;
    if (pl_metrics_of_node(node, hosts, count).of[PL_METRIC_NODE_damaged] > 0)
        add_storage_row(rows, node, "damaged", "has a damaged store or journal");
    if (is_full)
        add_storage_row(rows, node, "full", "has a full disk, and rejects puts");
}

static void add_text_index(void *rows, const struct pl_text_copy *copy, const char *cause)
{
    cJSON *row = add_row(rows, "index", copy->table->name, copy->index->name);

    pl_json_add_text(row, "state", "unsearchable");
    pl_json_add_text(row, "error", cause);
}

static void add_replicas(cJSON *json, struct pl_node *node)
{
    struct pl_host *hosts[PL_RING_HELD_MAX];
    uint32_t count = pl_host_hold_all(node, hosts);

    pl_json_add_array(json, "partitions");
    add_storage(pl_json_get(json, "rows"), node, hosts, count);
    for (uint32_t i = 0; i < count; i++) {
        const struct pl_replica *replica = hosts[i]->replica;

        pl_text_copies_report_failures(replica->text_copies, add_text_index, pl_json_get(json, "rows"));
        if (replica->lead == NULL || pl_role_lead_term(replica->role) != 0)
            add_group(json, hosts[i]);
        if (hosts[i]->group == PL_META_GROUP)
            pl_tasks_report_jobs(hosts[i]->tasks, json);
        pl_host_release(hosts[i]);
    }
}

static void add_jobs(cJSON *json, struct pl_node *node)
{
    struct pl_host *host = pl_host_hold_group(node, PL_META_GROUP);
    uint64_t term;

    if (host == NULL)
        return;
    term = host->replica->lead == NULL ? 1 : pl_role_lead_term(host->replica->role);
    if (term != 0 && pl_tasks_stats(host->tasks, json) == 0)
        pl_json_add_number(json, "term", term);
    pl_host_release(host);
}

/* ---- what its scripts have logged --------------------------------------------------------------------- */

static void add_failure(void *rows, const char *table, const char *place,
                        const struct pl_script_failure *failure)
{
    cJSON *row = add_row(rows, failure->level == PL_LOG_ERROR ? "script" : "warning", pl_str(table),
                         pl_str(failure->function));

    pl_json_add_text(row, "event", failure->event);
    pl_json_add_text(row, "place", place);
    pl_json_add_number(row, "count", failure->count);
    pl_json_add_number(row, "last_at", (double)failure->last_ms / 1000);
    pl_json_add_text(row, "error", failure->sentence);
}

static void add_message(void *rows, const struct pl_script_message *message)
{
    cJSON *row = pl_json_add_object(rows, NULL);

    pl_json_add_number(row, "at", (double)message->at_ms / 1000);
    pl_json_add_text(row, "level", pl_log_level_name(message->level));
    pl_json_add_text(row, "message", message->text);
}

/* ---- the report --------------------------------------------------------------------------------------- */

static int64_t started_ms(const struct pl_node *node)
{
    const struct pl_clock *clock = &node->options.clock;

    return pl_clock_wall_ms(clock) - (int64_t)((pl_clock_monotonic_ns(clock) - node->opened_ns) / 1000000);
}

static void make_report(struct pl_attachment_job *job)
{
    struct report *report = pl_container_of(job, struct report, job);
    cJSON *json = cJSON_CreateObject(), *rows = pl_json_add_array(json, "rows");
    int64_t since_s = started_ms(report->node) / 1000;
    struct pl_buf raw = { 0 };

    pl_json_add_number(json, "since", (double)since_s);
    if (report->subject == PL_PROBLEMS_LOG) {
        pl_script_log_recent_messages(report->node->script_log, add_message, rows);
    } else if (report->subject == PL_PROBLEMS_JOBS) {
        add_jobs(json, report->node);
    } else {
        add_replicas(json, report->node);
        pl_script_log_recent_failures(report->node->script_log, add_failure, rows);
    }
    if (pl_json_print_and_delete(json, &raw) == 0)
        pl_text_escape(&report->text, pl_buf_view(&raw)); /* a script's text need not be UTF-8 */
    else
        report->text.failed = true;
    pl_buf_deinit(&raw);
    pl_attachment_post(&job->message);
}

static void deliver_report(struct pl_attachment_job *job)
{
    struct report *report = pl_container_of(job, struct report, job);

    report->done(report->state, pl_buf_status(&report->text), pl_buf_view(&report->text));
    pl_buf_deinit(&report->text);
    free(report);
}

int pl_node_report_problems(struct pl_attachment *attachment, enum pl_problems_subject subject,
                            pl_node_report_fn done, void *state)
{
    struct report *report = malloc(sizeof *report);
    int rc;

    if (report == NULL)
        return PL_ENOMEM;
    *report = (struct report){ .job = { .body = make_report, .done = deliver_report },
                               .node = pl_attachment_node(attachment),
                               .subject = subject,
                               .done = done,
                               .state = state };
    rc = pl_attachment_start_job(attachment, &report->job);
    if (rc != 0)
        free(report);
    return rc;
}
