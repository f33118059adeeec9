/* SPDX-License-Identifier: MIT */
#include "daemon/local/controls.h"

#include "model/json/tree.h"
#include "protocol/dynamo/call.h"

#include <stdio.h>

enum {
    BODY_BYTES_MAX = 4096,
    TIMES_MAX = 1000000000,
    ITEMS_MAX = 100,
    ADVANCE_S_MAX = 4 * 365 * 24 * 3600, /* an item whose time is five years ago would not expire */
    WAIT_MS_MAX = 600000,
    SETTLE_MS_DEFAULT = 30000
};

/* ---- fields ----------------------------------------------------------------------------------------- */

/* The place of `word` in a list with ", " between its words, counted from 1. 0: it is not there. */
static unsigned place_in(const char *list, const char *word)
{
    for (unsigned place = 1; *list != '\0'; place++) {
        size_t len = strcspn(list, ",");

        if (pl_bytes_equal(pl_bytes(list, len), pl_str(word)))
            return place;
        list += len + strspn(list + len, ", ");
    }
    return 0;
}

/* The caller deletes `*out`, also after a failure. An empty body leaves it NULL, which has no fields. */
static int parse(struct pl_bytes body, const char *fields, cJSON **out, struct pl_reason *why)
{
    if (body.len == 0)
        return 0;
    if (body.len <= BODY_BYTES_MAX && pl_table_check_text(body, why) == 0)
        *out = cJSON_ParseWithLength(body.data, body.len);
    if (*out == NULL || !cJSON_IsObject(*out))
        return pl_reason_set(why, PL_EINVALID, "the body must be a JSON object of at most %d bytes",
                             BODY_BYTES_MAX);
    for (const cJSON *field = (*out)->child; field != NULL; field = field->next)
        if (place_in(fields, field->string) == 0)
            return pl_reason_set(why, PL_EINVALID, "%s: expected one of the fields %s", field->string,
                                 fields);
    return 0;
}

/* Without the field, `out` keeps its value. */
static int read_count(const cJSON *json, const char *name, uint32_t most, uint32_t *out,
                      struct pl_reason *why)
{
    double number = pl_json_get_number(json, name, 0);

    if (pl_json_get(json, name) == NULL)
        return 0;
    if (number < 1 || number > most || number != (uint32_t)number)
        return pl_reason_set(why, PL_EINVALID, "%s: expected a whole number from 1 to %u", name, most);
    *out = (uint32_t)number;
    return 0;
}

/* ---- POST /fail ------------------------------------------------------------------------------------- */

static int read_kind(const cJSON *json, struct pl_fault_rule *rule, struct pl_reason *why)
{
    /* In the order of enum pl_fault_kind. */
    static const char kinds[] = "throttling, unprocessed, conflict, error, error_after_write, delay";

    rule->fault.kind = place_in(kinds, pl_json_get_text(json, "kind", ""));
    if (rule->fault.kind == PL_FAULT_NONE)
        return pl_reason_set(why, PL_EINVALID, "kind: expected one of %s", kinds);
    if ((rule->fault.kind == PL_FAULT_DELAY) != (pl_json_get(json, "delay_ms") != NULL))
        return pl_reason_set(why, PL_EINVALID, "delay_ms: the kind delay needs it, and no other kind has it");
    if (rule->fault.kind != PL_FAULT_UNPROCESSED && pl_json_get(json, "items") != NULL)
        return pl_reason_set(why, PL_EINVALID, "items: only the kind unprocessed has it");
    return 0;
}

static int read_operation(const cJSON *json, struct pl_fault_rule *rule, struct pl_reason *why)
{
    static const char *const only[PL_FAULT_KIND_COUNT] = {
        [PL_FAULT_UNPROCESSED] = "BatchGetItem, BatchWriteItem",
        [PL_FAULT_CONFLICT] = "PutItem, UpdateItem, DeleteItem, TransactGetItems, TransactWriteItems, "
                              "ExecuteStatement, BatchExecuteStatement, ExecuteTransaction, CALL",
        [PL_FAULT_ERROR_AFTER_WRITE] = "PutItem, UpdateItem, DeleteItem, BatchWriteItem, TransactWriteItems, "
                                       "ExecuteStatement, BatchExecuteStatement, ExecuteTransaction, CALL, "
                                       "CreateTable, UpdateTable, DeleteTable",
    };
    const char *name = pl_json_get_text(json, "operation", ""), *allowed = only[rule->fault.kind];

    if (pl_json_get(json, "operation") == NULL)
        return 0;
    if (allowed != NULL && place_in(allowed, name) == 0)
        return pl_reason_set(why, PL_EINVALID, "operation: for this kind, expected one of %s", allowed);
    for (uint32_t i = 0; i < PL_DYNAMO_CALL_TOTAL; i++)
        if (strcmp(pl_dynamo_calls[i]->name, name) == 0)
            rule->call = pl_dynamo_calls[i];
    rule->is_for_procedures = strcmp(name, "CALL") == 0;
    if (rule->call == NULL && !rule->is_for_procedures)
        return pl_reason_set(why, PL_EINVALID,
                             "operation: expected one of DynamoDB's API, such as PutItem, or CALL");
    return 0;
}

static int read_table(const cJSON *json, const struct pl_tables *tables, struct pl_fault_rule *rule,
                      struct pl_reason *why)
{
    static const char without_table[] =
        "CALL, ListTables, DescribeEndpoints, DescribeLimits, ListExports, ListImports, ListGlobalTables";
    const char *name = pl_json_get_text(json, "table", "");
    const char *operation = pl_json_get_text(json, "operation", "");

    if (pl_json_get(json, "table") == NULL)
        return 0;
    if (place_in(without_table, operation) != 0)
        return pl_reason_set(why, PL_EINVALID, "table: %s names no table", operation);
    if (!pl_table_name_is_valid(pl_str(name)))
        return pl_reason_set(why, PL_EINVALID, "table: expected the name of a table");
    if (rule->call != &pl_dynamo_create_table && pl_tables_find(tables, pl_str(name)) == NULL)
        return pl_reason_set(why, PL_EINVALID, "table: there is no table %s", name);
    snprintf(rule->table, sizeof rule->table, "%s", name);
    return 0;
}

int pl_controls_read_fault(struct pl_bytes body, const struct pl_tables *tables, struct pl_fault_rule *out,
                           struct pl_reason *why)
{
    cJSON *json = NULL;
    int rc = parse(body, "kind, operation, table, times, items, delay_ms", &json, why);

    *out = (struct pl_fault_rule){ .times = 1 };
    if (rc == 0)
        rc = read_kind(json, out, why);
    if (rc == 0)
        rc = read_operation(json, out, why);
    if (rc == 0)
        rc = read_table(json, tables, out, why);
    if (rc == 0)
        rc = read_count(json, "times", TIMES_MAX, &out->times, why);
    if (rc == 0)
        rc = read_count(json, "items", ITEMS_MAX, &out->items, why);
    if (rc == 0)
        rc = read_count(json, "delay_ms", WAIT_MS_MAX, &out->fault.delay_ms, why);
    cJSON_Delete(json);
    return rc;
}

/* ---- POST /settle ----------------------------------------------------------------------------------- */

int pl_controls_read_settle(struct pl_bytes body, struct pl_settle_options *out, struct pl_reason *why)
{
    cJSON *json = NULL;
    int rc = parse(body, "timeout_ms, retries", &json, why);
    const cJSON *retries = pl_json_get(json, "retries");

    *out = (struct pl_settle_options){ .timeout_ms = SETTLE_MS_DEFAULT,
                                       .waits_for_retries = cJSON_IsTrue(retries) };
    if (rc == 0 && retries != NULL && !cJSON_IsBool(retries))
        rc = pl_reason_set(why, PL_EINVALID, "retries: expected true or false");
    if (rc == 0)
        rc = read_count(json, "timeout_ms", WAIT_MS_MAX, &out->timeout_ms, why);
    cJSON_Delete(json);
    return rc;
}

/* ---- POST /advance ---------------------------------------------------------------------------------- */

int pl_controls_read_advance(struct pl_bytes body, struct pl_advance_options *out, struct pl_reason *why)
{
    cJSON *json = NULL;
    int rc = parse(body, "seconds, timeout_ms", &json, why);
    double seconds = pl_json_get_number(json, "seconds", -1);

    if (rc == 0 && (seconds < 0 || seconds > ADVANCE_S_MAX))
        rc = pl_reason_set(why, PL_EINVALID, "seconds: expected a number from 0 to %d", ADVANCE_S_MAX);
    if (rc == 0) {
        *out = (struct pl_advance_options){ (int64_t)(seconds * 1000), SETTLE_MS_DEFAULT };
        rc = read_count(json, "timeout_ms", WAIT_MS_MAX, &out->timeout_ms, why);
    }
    cJSON_Delete(json);
    return rc;
}
