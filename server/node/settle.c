/* SPDX-License-Identifier: MIT */
#include "node/settle.h"

#include "engine/records/claim.h"
#include "model/json/tree.h"
#include "node/internal.h"

#define NAME(bytes) (int)(bytes).len, (bytes).data

struct last_error {
    char function[PL_TABLE_NAME_MAX + 32];
    int64_t at_ms;
    struct pl_reason error;
};

static void keep_last_error(void *state, const struct pl_script_failure *failure)
{
    struct last_error *last = state;

    if (failure->level != PL_LOG_ERROR || strcmp(failure->function, last->function) != 0 ||
        failure->last_ms < last->at_ms)
        return;
    last->at_ms = failure->last_ms;
    pl_reason_set(&last->error, 0, "%s", failure->sentence);
}

/* `metrics` is the trigger's member in STATS. A trigger that waits without an error lacks throughput or memory. */
static int check_trigger(struct pl_node *node, const struct pl_table *table, const cJSON *metrics,
                         struct pl_reason *why)
{
    struct last_error last = { 0 };

    if (pl_json_get(metrics, "paused") != NULL || pl_json_get_number(metrics, "lag_records", 1) == 0)
        return 0;
    snprintf(last.function, sizeof last.function, "triggers.%s", metrics->string);
    if (pl_json_get_number(metrics, "waiting", 0) > 0)
        pl_script_log_failures(node->script_log, table->name, keep_last_error, &last);
    if (last.at_ms != 0)
        return pl_reason_set(why, PL_ESCRIPT, "the trigger %.*s/%s has failed: %s", NAME(table->name),
                             metrics->string, last.error.text);
    return pl_reason_set(why, PL_EINUSE, "the trigger %.*s/%s has records left", NAME(table->name),
                         metrics->string);
}

static int check_metrics(struct pl_node *node, const struct pl_table *table, const cJSON *metrics,
                         struct pl_reason *why)
{
    const cJSON *triggers = pl_json_get(metrics, "triggers");
    const char *error = pl_json_get_text(pl_json_get(metrics, "migration"), "error", NULL);
    int rc = 0;

    if (error != NULL)
        return pl_reason_set(why, PL_ESCRIPT, "the migration of %.*s has failed: %s", NAME(table->name),
                             error);
    if (pl_table_migration_id(table) != 0)
        return pl_reason_set(why, PL_EINUSE, "the table %.*s is being migrated", NAME(table->name));
    for (const cJSON *at = triggers == NULL ? NULL : triggers->child; at != NULL && rc == 0; at = at->next)
        rc = check_trigger(node, table, at, why);
    return rc;
}

static int check_functions(struct pl_attachment *attachment, const struct pl_table *table,
                           struct pl_reason *why)
{
    struct pl_buf text = { 0 };
    cJSON *metrics;
    int rc;

    if (table->trigger_count == 0 && pl_table_migration_id(table) == 0)
        return 0;
    pl_node_stats(attachment, table->name, &text);
    metrics = pl_buf_status(&text) != 0 ? NULL : cJSON_ParseWithLength(text.data, text.len);
    rc = metrics == NULL ? PL_ENOMEM : check_metrics(pl_attachment_node(attachment), table, metrics, why);
    cJSON_Delete(metrics);
    pl_buf_deinit(&text);
    return rc;
}

static int check_table(struct pl_attachment *attachment, const struct pl_table *table, struct pl_reason *why)
{
    int rc = check_functions(attachment, table, why);

    if (rc == 0 && table->origin.fill_id != 0)
        return pl_reason_set(why, PL_EINUSE, "the table %.*s is being restored", NAME(table->name));
    for (uint32_t i = 0; i < table->index_count && rc == 0; i++)
        if (table->indexes[i].has_duplicates ||
            pl_claim_count_shared(pl_attachment_replica(attachment)->counters, &table->indexes[i], 0,
                                  UINT16_MAX) > 0)
            rc = pl_reason_set(why, PL_EREJECTED, "the unique index %.*s/%.*s has duplicates",
                               NAME(table->name), NAME(table->indexes[i].name));
        else if (pl_index_is_stopped(&table->indexes[i]))
            rc = pl_reason_set(why, PL_ESCRIPT, "the fill of the index %.*s/%.*s has stopped at an item",
                               NAME(table->name), NAME(table->indexes[i].name));
        else if (pl_index_fill_id(&table->indexes[i]) != 0)
            rc = pl_reason_set(why, PL_EINUSE, "the index %.*s/%.*s is being built", NAME(table->name),
                               NAME(table->indexes[i].name));
    return rc;
}

/* It grows with every stream record. */
static uint64_t sum_sequences(struct pl_attachment *attachment)
{
    uint64_t sum = 0;

    for (uint32_t p = 0; p < pl_attachment_node(attachment)->partition_count; p++)
        sum += pl_sequences_applied(pl_attachment_replica(attachment)->sequences, (uint16_t)p);
    return sum;
}

int pl_node_check_settled(struct pl_attachment *attachment, struct pl_reason *why)
{
    uint64_t before = sum_sequences(attachment);
    struct pl_tables *tables = pl_node_tables(pl_attachment_node(attachment));
    int rc = 0;

    for (uint32_t i = 0; i < tables->count && rc == 0; i++)
        rc = check_table(attachment, tables->tables[i], why);
    pl_tables_unref(tables);
    /* A trigger may have written to a table that was checked before its own. */
    if (rc == 0 && sum_sequences(attachment) != before)
        return pl_reason_set(why, PL_EINUSE, "tables are still being written");
    return rc;
}

void pl_node_forget_script_failures(struct pl_node *node)
{
    pl_script_log_forget_failures(node->script_log);
}
