/* SPDX-License-Identifier: MIT */
#include "protocol/dynamo/backups.h"
#include "protocol/dynamo/description.h"
#include "protocol/dynamo/settings.h"

/* UpdateContinuousBackups and DescribeContinuousBackups: a table's `recovery_days`. */

static const struct pl_dynamo_member describe_members[] = { { "TableName", &pl_dynamo_table_name, true } };
static const struct pl_dynamo_shape describe_input = PL_DYNAMO_STRUCTURE_OF("Input", describe_members);

static const struct pl_dynamo_shape period = {
    .kind = PL_DYNAMO_INTEGER, .has_min = true, .min = 1, .max = PL_RECOVERY_DAYS_MAX
};
static const struct pl_dynamo_member specification_members[] = {
    { "PointInTimeRecoveryEnabled", &pl_dynamo_boolean, true },
    { "RecoveryPeriodInDays", &period, false },
};
static const struct pl_dynamo_shape specification =
    PL_DYNAMO_STRUCTURE_OF("PointInTimeRecoverySpecification", specification_members);
static const struct pl_dynamo_member update_members[] = {
    { "TableName", &pl_dynamo_table_name, true },
    { "PointInTimeRecoverySpecification", &specification, true },
};
static const struct pl_dynamo_shape update_input =
    PL_DYNAMO_STRUCTURE_OF("UpdateContinuousBackupsInput", update_members);

struct pl_recovery_window pl_dynamo_recovery_window(const struct pl_table *table, int64_t now_ms)
{
    struct pl_recovery_window window = pl_recovery_window(table, now_ms);

    window.earliest_ms -= window.earliest_ms % 1000;
    window.latest_ms -= window.latest_ms % 1000;
    return window;
}

static int write_description(struct pl_dynamo_request *request, const struct pl_table *table)
{
    struct pl_buf *out = &request->body;

    pl_buf_append_format(out,
                         "{\"ContinuousBackupsDescription\":{\"ContinuousBackupsStatus\":\"ENABLED\","
                         "\"PointInTimeRecoveryDescription\":{\"PointInTimeRecoveryStatus\":\"%s\"",
                         table->recovery_days > 0 ? "ENABLED" : "DISABLED");
    if (table->recovery_days > 0) {
        struct pl_recovery_window window = pl_dynamo_recovery_window(table, request->context->now_ms);

        pl_buf_append_format(
            out, ",\"RecoveryPeriodInDays\":%u,\"EarliestRestorableDateTime\":", table->recovery_days);
        pl_dynamo_time_write(out, window.earliest_ms);
        pl_buf_append_bytes(out, pl_str(",\"LatestRestorableDateTime\":"));
        pl_dynamo_time_write(out, window.latest_ms);
    }
    pl_buf_append_bytes(out, pl_str("}}}"));
    return 0;
}

static int begin_describe(struct pl_dynamo_request *request)
{
    const struct pl_table *table;
    int rc = pl_dynamo_backup_find_table(request, &table);

    return rc != 0 ? rc : write_description(request, table);
}

static int begin_update(struct pl_dynamo_request *request)
{
    const struct pl_dynamo_node *asked = pl_dynamo_get(request->input, "PointInTimeRecoverySpecification");
    const struct pl_dynamo_node *given = pl_dynamo_get(asked, "RecoveryPeriodInDays");
    bool enables = pl_dynamo_get_bool(asked, "PointInTimeRecoveryEnabled");
    uint32_t days = given != NULL ? (uint32_t)given->number : enables ? PL_RECOVERY_DAYS_MAX : 0;
    const struct pl_table *table;
    int rc;

    if (!enables && given != NULL)
        return pl_dynamo_invalid(request,
                                 "Invalid Request: Cannot specify RecoveryPeriodInDays when disabling "
                                 "point-in-time recovery.");
    rc = pl_dynamo_backup_find_table(request, &table);
    if (rc != 0)
        return rc;
    if (days == table->recovery_days)
        return write_description(request, table);
    if (pl_dynamo_table_state_for_change(table, request->context) == PL_DYNAMO_TABLE_CREATING)
        return pl_dynamo_error(request, "ContinuousBackupsUnavailableException",
                               "Backups are being enabled for the table: %.*s. Please retry later",
                               (int)table->name.len, table->name.data);
    if (enables)
        pl_buf_append_format(&request->bytes, "{\"recovery_days\":%u}", days);
    else
        pl_buf_append_bytes(&request->bytes, pl_str("{\"recovery_days\":null}"));
    return pl_dynamo_alter(request, table);
}

static int finish_update(struct pl_dynamo_request *request)
{
    if (request->op.name == PL_OP_ALTER)
        return pl_dynamo_describe(request, request->op.asked.table_name);
    return write_description(request, request->op.plan.table);
}

const struct pl_dynamo_call pl_dynamo_describe_continuous_backups = { .name = "DescribeContinuousBackups",
                                                                      .input = &describe_input,
                                                                      .begin = begin_describe };
const struct pl_dynamo_call pl_dynamo_update_continuous_backups = { .name = "UpdateContinuousBackups",
                                                                    .input = &update_input,
                                                                    .begin = begin_update,
                                                                    .finish = finish_update,
                                                                    .failed = pl_dynamo_backup_failed };
