/* SPDX-License-Identifier: MIT */
#include "node/stats.h"
#include "node/worker/trigger_stats.h"

#include "model/json/tree.h"
#include "model/tzdata.h"
#include "node/internal.h"
#include "node/metrics.h"
#include "node/node_clock.h"
#include "node/router/metrics_sum.h"
#include "node/router/table_stats.h"
#include "node/scripts.h"
#include "node/space_meter.h"
#include "node/stream/feed.h"

#include <math.h>

/* ---- the node ----------------------------------------------------------------------------------------- */

static void merge(struct pl_metric_values *all, struct pl_metric_values replica, uint16_t group)
{
    for (int i = 0; i < PL_METRIC_TOTAL; i++) {
        enum pl_metric_scope scope = pl_metrics[i].scope;

        if (scope == PL_METRIC_OF_SUM)
            all->of[i] += replica.of[i];
        else if (scope == PL_METRIC_OF_META ? group == PL_META_GROUP : replica.of[i] > all->of[i])
            all->of[i] = replica.of[i];
    }
}

static void add_metric(cJSON *json, const struct pl_metric *metric, double value)
{
    if (isnan(value))
        return;
    if (pl_metric_words(metric) != NULL)
        pl_json_add_text(json, metric->field, pl_metric_words(metric)[(int)value]);
    else if (metric->kind == PL_METRIC_FLAG)
        pl_json_add_bool(json, metric->field, value != 0);
    else
        pl_json_add_number(json, metric->field, value);
}

static void add_metrics(cJSON *json, struct pl_node *node)
{
    struct pl_host *hosts[PL_RING_HELD_MAX];
    uint32_t count = pl_host_hold_all(node, hosts);
    struct pl_metric_values own = pl_metrics_of_node(node, hosts, count),
                            all = pl_metrics_of_replica(node, NULL);

    for (uint32_t i = 0; i < count; i++) {
        merge(&all, pl_metrics_of_replica(node, hosts[i]->replica), hosts[i]->group);
        pl_host_release(hosts[i]);
    }
    for (int i = 0; i < PL_METRIC_TOTAL; i++)
        add_metric(json, &pl_metrics[i], pl_metric_is_of_replica(&pl_metrics[i]) ? all.of[i] : own.of[i]);
}

void pl_node_count_order_wait(struct pl_node *node)
{
    atomic_fetch_add_explicit(&node->order_waits, 1, memory_order_relaxed);
}

void pl_node_count_misrouted_call(struct pl_node *node)
{
    atomic_fetch_add_explicit(&node->misrouted_calls, 1, memory_order_relaxed);
}

static void add_defined_procedures(cJSON *json, struct pl_host *host)
{
    pthread_mutex_lock(&host->lock);
    if (host->defined_procedures.len > 0)
        pl_json_add_raw(json, "defined_procedures", &host->defined_procedures);
    pthread_mutex_unlock(&host->lock);
}

int pl_node_find_procedure(struct pl_node *node, struct pl_bytes name)
{
    struct pl_host *hosts[PL_RING_HELD_MAX];
    uint32_t count = pl_host_hold_all(node, hosts);
    int rc = node->options.cluster == NULL ? PL_ENOTFOUND : PL_ECLOSED;

    for (uint32_t i = 0; i < count; i++) {
        pthread_mutex_lock(&hosts[i]->lock);
        if (rc != 0 && hosts[i]->procedure_names.len > 0)
            rc = pl_scripts_define(pl_buf_view(&hosts[i]->procedure_names), name) ? 0 : PL_ENOTFOUND;
        pthread_mutex_unlock(&hosts[i]->lock);
        pl_host_release(hosts[i]);
    }
    return rc;
}

static int add_node_stats(cJSON *json, struct pl_node *node, struct pl_replica *replica)
{
    struct pl_host *host = replica == NULL ? NULL : replica->owner;
    char paused[PL_CLOCK_EXPLANATION_BYTES];
    int rc;

    add_metrics(json, node);
    pl_space_meter_add_node(node, json);
    if (pl_node_explain_clock(node, paused) != PL_PAUSES_NOTHING)
        cJSON_AddStringToObject(json, "clock_problem", paused);
    if (pl_tzdata_version() != NULL)
        pl_json_add_text(json, "tzdata", pl_tzdata_version());
    if (host != NULL)
        add_defined_procedures(json, host);
    rc = host == NULL ? 0 : pl_tasks_stats(host->tasks, json);
    return rc != 0 ? rc : pl_procedures_stats(&node->procedure_counts, json);
}

/* ---- a table ------------------------------------------------------------------------------------------ */

/* Add one of the last errors of the table's functions since the start. Without any, there is no list. */
static void show_failure(void *state, const struct pl_script_failure *failure)
{
    cJSON *list = pl_json_get(state, "errors");
    cJSON *at = pl_json_add_object(list != NULL ? list : pl_json_add_array(state, "errors"), NULL);

    pl_json_add_text(at, "function", failure->function);
    pl_json_add_text(at, "event", failure->event);
    pl_json_add_number(at, "times", failure->count);
    pl_json_add_number(at, "last_at", (double)failure->last_ms / 1000);
    pl_json_add_text(at, "error", failure->sentence);
}

/* NULL: there is no memory for a snapshot, and the lag is left out. */
static struct pl_snapshot *stream_snapshot(struct pl_attachment *attachment)
{
    struct pl_feed_source source;

    return pl_attachment_feed_source(attachment, &source) == 0 ? source.snapshot : NULL;
}

void pl_node_show_regions(struct pl_node *node, pl_node_regions_fn add, void *state)
{
    node->add_regions = add;
    node->regions_state = state;
}

static int add_table_stats(cJSON *json, struct pl_attachment *attachment, struct pl_host *host,
                           struct pl_bytes name, struct pl_span span)
{
    struct pl_replica *replica = host->replica;
    struct pl_node *node = host->node;
    struct pl_tables *tables = pl_replica_tables(replica);
    struct pl_table *table = pl_tables_find(tables, name);
    int rc = 0;

    if (table != NULL) {
        rc = pl_table_stats(table, replica->counters, span, replica->left_out, &node->hot_keys,
                            &node->options.clock, json);
        pl_space_meter_add_table(node, host->group, table, json);
        pl_tasks_add_table_stats(host->tasks, table, span, json);
        if (table->module.len > 0)
            pl_json_add_bytes(json, "module", table->module);
        if (rc == 0 && pl_table_migration_id(table) != 0)
            rc = pl_table_stats_add_migration(table, replica->counters, span, stream_snapshot(attachment),
                                              json);
        if (rc == 0)
            rc = pl_triggers_stats(host->triggers, table, replica->counters, span,
                                   stream_snapshot(attachment), json);
        if (rc == 0 && table->global != NULL && node->add_regions != NULL)
            rc = node->add_regions(node->regions_state, table, json);
        if (rc == 0)
            pl_script_log_failures(node->script_log, name, show_failure, json);
    }
    pl_tables_unref(tables);
    return rc;
}

/* ---- the reply ---------------------------------------------------------------------------------------- */

void pl_node_stats(struct pl_attachment *attachment, struct pl_bytes name, struct pl_buf *out)
{
    struct pl_replica *replica = pl_attachment_replica(attachment);
    cJSON *json = cJSON_CreateObject();
    int rc = 0;

    if (name.len == 0)
        rc = add_node_stats(json, pl_attachment_node(attachment), replica);
    else if (replica != NULL)
        rc = add_table_stats(
            json, attachment, replica->owner, name,
            (struct pl_span){ 0, (uint16_t)(pl_attachment_node(attachment)->partition_count - 1) });
    if (rc != 0)
        pl_json_fail(json);
    pl_json_print_and_delete(json, out);
}

int pl_node_metrics_part(struct pl_attachment *attachment, struct pl_bytes name, struct pl_span span,
                         struct pl_buf *out)
{
    struct pl_host *host = pl_attachment_replica(attachment)->owner;
    cJSON *json = cJSON_CreateObject();
    int rc = json == NULL ? PL_ENOMEM : add_table_stats(json, attachment, host, name, span);

    if (rc == 0)
        rc = pl_metrics_write_part(json, pl_node_facts(host->node)->node, out);
    cJSON_Delete(json);
    return rc;
}
