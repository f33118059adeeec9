/* SPDX-License-Identifier: MIT */
#include "node/exposition.h"
#include "node/worker/trigger_stats.h"

#include "base/prometheus.h"
#include "engine/script/sandbox/sandbox.h"
#include "model/json/tree.h"
#include "node/internal.h"
#include "node/metrics.h"
#include "node/owned.h"
#include "node/router/metrics_sum.h"
#include "node/router/table_stats.h"
#include "node/space_meter.h"

#include <math.h>
#include <stdlib.h>

enum { NAME_BYTES_MAX = 80 };

static const char syncs_name[] = "perilune_sync_duration_seconds";

/* Samples are found by replica and table, but must be written by metric. */
struct exposition {
    struct pl_node *node;
    struct pl_buf labels; /* of what is being visited: a visitor adds its own, and cuts them off again */
    struct family {
        char name[NAME_BYTES_MAX];
        bool is_in_ms; /* in STATS */
        struct pl_buf samples;
    } families[PL_METRIC_TOTAL];
    struct pl_buf sync_samples;
    bool has_failed;
};

static void name_family(struct family *family, const struct pl_metric *metric)
{
    static const char *const prefixes[] = {
        [PL_METRIC_OF_PROCEDURE] = "procedure_",   [PL_METRIC_OF_JOB] = "job_",
        [PL_METRIC_OF_TABLE] = "table_",           [PL_METRIC_OF_INDEX] = "index_",
        [PL_METRIC_OF_THROUGHPUT] = "throughput_", [PL_METRIC_OF_TRIGGER] = "trigger_",
        [PL_METRIC_OF_REGION] = "region_",
    };
    const char *prefix = prefixes[metric->scope];
    int len = (int)strlen(metric->field);

    family->is_in_ms = strcmp(metric->field + len - 3, "_ms") == 0;
    snprintf(family->name, sizeof family->name, "perilune_%s%.*s%s%s", prefix == NULL ? "" : prefix,
             family->is_in_ms ? len - 3 : len, metric->field, family->is_in_ms ? "_seconds" : "",
             metric->kind == PL_METRIC_COUNTER ? "_total" : "");
}

/* ---- samples ------------------------------------------------------------------------------------------ */

/* Returns the length of the labels before it. */
static size_t add_label(struct exposition *e, const char *name, struct pl_bytes value)
{
    size_t before = e->labels.len;

    pl_prometheus_add_label(&e->labels, name, value);
    return before;
}

static void add_sample(struct exposition *e, int index, double value)
{
    const char *const *words = pl_metric_words(&pl_metrics[index]);
    struct family *family = &e->families[index];

    if (isnan(value))
        return;
    if (words == NULL)
        pl_prometheus_write_sample(&family->samples, family->name, &e->labels,
                                   family->is_in_ms ? value / 1000 : value);
    for (int i = 0; words != NULL && words[i] != NULL; i++) {
        size_t before = add_label(e, pl_metrics[index].field, pl_str(words[i]));

        pl_prometheus_write_sample(&family->samples, family->name, &e->labels, i == (int)value);
        e->labels.len = before;
    }
}

static void add_values(struct exposition *e, struct pl_metric_values values)
{
    for (int i = 0; i < PL_METRIC_TOTAL; i++)
        add_sample(e, i, values.of[i]);
}

/* STATS leaves out a flag that is false. */
static void add_object(struct exposition *e, enum pl_metric_scope scope, const cJSON *object)
{
    for (int i = 0; object != NULL && i < PL_METRIC_TOTAL; i++) {
        const cJSON *value = pl_metrics[i].scope == scope ? pl_json_get(object, pl_metrics[i].field) : NULL;

        if (pl_metrics[i].scope == scope && pl_metrics[i].kind == PL_METRIC_FLAG)
            add_sample(e, i, cJSON_IsTrue(value));
        else if (value != NULL)
            add_sample(e, i, value->valuedouble);
    }
}

/* Each member of `objects`, with its name as a label. */
static void add_each(struct exposition *e, enum pl_metric_scope scope, const char *label,
                     const cJSON *objects)
{
    for (const cJSON *object = objects == NULL ? NULL : objects->child; object != NULL;
         object = object->next) {
        size_t before = add_label(e, label, pl_str(object->string));

        add_object(e, scope, object);
        e->labels.len = before;
    }
}

/* ---- tables ------------------------------------------------------------------------------------------- */

/* As in STATS table, but without what names keys. NULL: no memory. */
static cJSON *describe(struct pl_host *host, const struct pl_table *table, struct pl_span span)
{
    cJSON *json = cJSON_CreateObject();

    if (json != NULL && pl_table_stats(table, host->replica->counters, span, NULL, NULL,
                                       &host->node->options.clock, json) == 0)
        return json;
    cJSON_Delete(json);
    return NULL;
}

static int sum_spans(const struct pl_owned *owned, struct pl_table *table, struct pl_metrics_sum *sum)
{
    struct pl_host *host = owned->host;
    int rc = 0;

    for (uint32_t i = 0; rc == 0 && i < owned->span_count; i++) {
        cJSON *json = describe(host, table, owned->spans[i]);

        if (json == NULL)
            return PL_ENOMEM;
        rc = pl_triggers_stats(host->triggers, table, host->replica->counters, owned->spans[i],
                               owned->snapshot, json);
        pl_tasks_add_table_stats(host->tasks, table, owned->spans[i], json);
        if (rc == 0)
            rc = pl_metrics_sum_take(sum, json, host->group);
        else
            cJSON_Delete(json);
    }
    return rc;
}

static void add_contents(struct exposition *e, const struct pl_owned *owned, struct pl_table *table)
{
    struct pl_metrics_sum sum = { 0 };

    if (sum_spans(owned, table, &sum) != 0)
        e->has_failed = true;
    /* An alert's series exists before the table's first migration. */
    if (sum.json != NULL && table->migration_count == 0 &&
        cJSON_AddNumberToObject(sum.json, "migration_errors", 0) == NULL)
        e->has_failed = true;
    add_object(e, PL_METRIC_OF_TABLE, sum.json);
    add_each(e, PL_METRIC_OF_INDEX, "index", pl_json_get(sum.json, "indexes"));
    add_each(e, PL_METRIC_OF_TRIGGER, "trigger", pl_json_get(sum.json, "triggers"));
    if (table->is_schedule) { /* as a trigger, so that the same alerts apply */
        size_t before = add_label(e, "trigger", pl_str("(schedule)"));

        add_object(e, PL_METRIC_OF_TRIGGER, pl_json_get(sum.json, "schedule"));
        e->labels.len = before;
    }
    pl_metrics_sum_deinit(&sum);
}

static void add_throughput(struct exposition *e, const struct pl_owned *owned, struct pl_table *table)
{
    cJSON *json = describe(owned->host, table, (struct pl_span){ 0 });
    const cJSON *index;

    e->has_failed = e->has_failed || json == NULL;
    add_each(e, PL_METRIC_OF_THROUGHPUT, "access", pl_json_get(json, "throughput"));
    cJSON_ArrayForEach(index, pl_json_get(json, "indexes"))
    {
        size_t before = add_label(e, "index", pl_str(index->string));

        add_each(e, PL_METRIC_OF_THROUGHPUT, "access", pl_json_get(index, "throughput"));
        e->labels.len = before;
    }
    cJSON_Delete(json);
}

static void add_regions(struct exposition *e, const struct pl_owned *owned, struct pl_table *table)
{
    cJSON *json;

    (void)owned;
    if (table->global == NULL)
        return;
    json = cJSON_CreateObject();
    if (json == NULL || e->node->add_regions(e->node->regions_state, table, json) != 0)
        e->has_failed = true;
    add_each(e, PL_METRIC_OF_REGION, "from",
             pl_json_get(json, "regions")); /* `region` is often a label of the target */
    cJSON_Delete(json);
}

static void visit_tables(struct exposition *e, const struct pl_owned *owned,
                         void (*visit)(struct exposition *e, const struct pl_owned *owned,
                                       struct pl_table *table))
{
    struct pl_tables *tables = pl_replica_tables(owned->host->replica);

    for (uint32_t i = 0; i < tables->count && i < PL_EXPOSITION_TABLES_MAX; i++) {
        size_t before = add_label(e, "table", tables->tables[i]->name);

        visit(e, owned, tables->tables[i]);
        e->labels.len = before;
    }
    pl_tables_unref(tables);
}

/* If the store cannot be read, only these metrics are left out: the others show what is wrong. */
static void add_owned(struct exposition *e, struct pl_host *host)
{
    struct pl_owned owned;
    int rc = pl_owned_open(host, &owned);

    if (rc == 0)
        visit_tables(e, &owned, add_contents);
    e->has_failed = e->has_failed || owned.spans == NULL;
    pl_owned_close(&owned);
}

/* ---- the node ----------------------------------------------------------------------------------------- */

static void add_group(struct exposition *e, struct pl_host *host)
{
    struct pl_replica *replica = host->replica;
    struct pl_histogram syncs = pl_driver_times(replica->driver).syncs;
    char name[8];

    snprintf(name, sizeof name, "g%u", host->group);
    add_label(e, "group", pl_str(name));
    add_values(e, pl_metrics_of_replica(e->node, replica));
    pl_histogram_write(&syncs, syncs_name, &e->labels, &e->sync_samples);
    if (replica->lead == NULL || pl_role_lead_term(replica->role) != 0)
        add_owned(e, host);
    e->labels.len = 0;
}

static void add_jobs(struct exposition *e, struct pl_host *meta)
{
    cJSON *json = cJSON_CreateObject();

    if (json == NULL || pl_tasks_stats(meta->tasks, json) != 0)
        e->has_failed = true;
    add_each(e, PL_METRIC_OF_JOB, "name",
             pl_json_get(json, "jobs")); /* the label `job` is Prometheus's own */
    cJSON_Delete(json);
}

static void add_procedures(struct exposition *e)
{
    cJSON *json = cJSON_CreateObject();

    if (json == NULL || pl_procedures_stats(&e->node->procedure_counts, json) != 0)
        e->has_failed = true;
    add_object(e, PL_METRIC_OF_PROCEDURE, pl_json_get(json, "procedures"));
    cJSON_Delete(json);
}

static void add_all(struct exposition *e)
{
    struct pl_host *hosts[PL_RING_HELD_MAX];
    uint32_t count = pl_host_hold_all(e->node, hosts);

    add_values(e, pl_metrics_of_node(e->node, hosts, count));
    add_procedures(e);
    if (count > 0) /* all replicas of a node share their allowances */
        visit_tables(e, &(struct pl_owned){ .host = hosts[0] }, add_throughput);
    if (count > 0 && e->node->add_regions != NULL)
        visit_tables(e, &(struct pl_owned){ .host = hosts[0] }, add_regions);
    for (uint32_t i = 0; i < count; i++) {
        add_group(e, hosts[i]);
        if (hosts[i]->group == PL_META_GROUP)
            add_jobs(e, hosts[i]);
        pl_host_release(hosts[i]);
    }
}

/* STATS has only the Lua states of the shards. */
static void write_lua_memory(struct pl_buf *out)
{
    static const char name[] = "perilune_lua_memory_bytes";

    pl_prometheus_write_head(out, name, "gauge", "Memory of Lua on all threads.");
    pl_prometheus_write_sample(out, name, &(struct pl_buf){ 0 }, (double)pl_sandbox_total_bytes());
}

void pl_exposition_write(struct pl_node *node, struct pl_buf *out)
{
    struct exposition e = { .node = node };

    for (int i = 0; i < PL_METRIC_TOTAL; i++)
        name_family(&e.families[i], &pl_metrics[i]);
    add_all(&e);
    for (int i = 0; i < PL_METRIC_TOTAL; i++) {
        struct family *family = &e.families[i];

        if (family->samples.len > 0)
            pl_prometheus_write_head(out, family->name,
                                     pl_metrics[i].kind == PL_METRIC_COUNTER ? "counter" : "gauge",
                                     pl_metrics[i].help);
        pl_buf_append_bytes(out, pl_buf_view(&family->samples));
        e.has_failed = e.has_failed || family->samples.failed;
        pl_buf_deinit(&family->samples);
    }
    pl_prometheus_write_head(out, syncs_name, "histogram", "Time of a write to the journal, with its flush.");
    pl_buf_append_bytes(out, pl_buf_view(&e.sync_samples));
    write_lua_memory(out);
    pl_space_meter_write_series(node, PL_EXPOSITION_TABLES_MAX, out);
    out->failed = out->failed || e.has_failed || e.sync_samples.failed;
    pl_buf_deinit(&e.sync_samples);
    pl_buf_deinit(&e.labels);
}
