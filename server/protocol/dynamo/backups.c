/* SPDX-License-Identifier: MIT */
#include "protocol/dynamo/backups.h"

#include "protocol/dynamo/arn.h"
#include "protocol/dynamo/description.h"
#include "protocol/dynamo/key_schema.h"
#include "protocol/dynamo/params.h"

#include <stdio.h>

#define NAME(bytes) (int)(bytes).len, (bytes).data

/* CreateBackup, DescribeBackup, DeleteBackup and ListBackups. */

int pl_dynamo_backup_refuse_table(struct pl_dynamo_request *request, struct pl_bytes name)
{
    return pl_dynamo_error(request, "TableNotFoundException", "Table not found: %.*s", NAME(name));
}

int pl_dynamo_backup_find_table(struct pl_dynamo_request *request, const struct pl_table **out)
{
    struct pl_bytes name = pl_dynamo_table_named(request, pl_dynamo_get_text(request->input, "TableName"));

    *out = pl_tables_find(request->context->tables, name);
    return *out != NULL ? 0 : pl_dynamo_backup_refuse_table(request, name);
}

static int read_arn(struct pl_dynamo_request *request, struct pl_bytes arn, struct pl_dynamo_backup_arn *out)
{
    return pl_dynamo_arn_backup(arn, out) ? 0 : pl_dynamo_invalid(request, "Invalid Backup ARN");
}

static int refuse_backup(struct pl_dynamo_request *request)
{
    return pl_dynamo_error(request, "BackupNotFoundException", "Backup not found: %.*s",
                           NAME(pl_dynamo_get_text(request->input, "BackupArn")));
}

/* The table's name must match, because the permissions were checked for the name in the ARN. */
int pl_dynamo_backup_find(struct pl_dynamo_request *request, const struct pl_table **out)
{
    struct pl_bytes text = pl_dynamo_get_text(request->input, "BackupArn");
    struct pl_dynamo_backup_arn arn;
    int rc = read_arn(request, text, &arn);

    if (rc != 0)
        return rc;
    *out = pl_tables_find_backup(request->context->tables, arn.id);
    if (*out == NULL || !pl_bytes_equal((*out)->name, arn.table) ||
        (*out)->backup.created_ms != arn.created_ms || !pl_dynamo_arn_is_own(request, text))
        return refuse_backup(request);
    return 0;
}

int pl_dynamo_recover(struct pl_dynamo_request *request, struct pl_bytes table_name,
                      struct pl_recovery_request asked)
{
    struct pl_recovery_request *copy = pl_arena_alloc(&request->arena, sizeof *copy);

    table_name = pl_arena_copy(&request->arena, table_name);
    if (copy == NULL || table_name.data == NULL)
        return PL_ENOMEM;
    *copy = asked;
    pl_dynamo_operation(request, PL_OP_RECOVER);
    request->op.asked.table_name = table_name;
    request->op.asked.recovery = copy;
    return PL_DYNAMO_GO_ON;
}

int pl_dynamo_backup_failed(struct pl_dynamo_request *request)
{
    const struct pl_operation *op = &request->op;

    if (op->reply.rc == PL_ENOTABLE)
        return pl_dynamo_backup_refuse_table(request, op->asked.table_name);
    if (op->reply.rc == PL_ENOBACKUP && pl_dynamo_has(request->input, "BackupArn"))
        return refuse_backup(request);
    if (op->reply.rc == PL_EEXISTS)
        return pl_dynamo_error(request, "TableAlreadyExistsException", "Table already exists: %.*s",
                               NAME(op->asked.recovery->name));
    if (op->reply.rc == PL_EINUSE)
        request->error_type = "TableInUseException";
    return op->reply.rc;
}

/* Only a DESCRIBE knows the size, which a ring sums over its groups. */
static int describe(struct pl_dynamo_request *request, uint32_t id)
{
    char text[sizeof PL_BACKUP_PREFIX + 10];
    struct pl_bytes name;

    snprintf(text, sizeof text, PL_BACKUP_PREFIX "%u", id);
    name = pl_arena_copy(&request->arena, pl_str(text));
    return name.data == NULL ? PL_ENOMEM : pl_dynamo_describe(request, name);
}

/* ---- CreateBackup ----------------------------------------------------------------------------------- */

static const struct pl_dynamo_member create_members[] = {
    { "TableName", &pl_dynamo_table_name, true },
    { "BackupName", &pl_dynamo_index_name, true }, /* the rules for both names are the same */
};
static const struct pl_dynamo_shape create_input =
    PL_DYNAMO_STRUCTURE_OF("CreateBackupInput", create_members);

static int begin_create(struct pl_dynamo_request *request)
{
    struct pl_recovery_request asked = { .action = PL_RECOVERY_CREATE_BACKUP,
                                         .name = pl_dynamo_get_text(request->input, "BackupName") };
    const struct pl_table *table;
    int rc = pl_dynamo_backup_find_table(request, &table);

    return rc != 0 ? rc : pl_dynamo_recover(request, table->name, asked);
}

static int finish_create(struct pl_dynamo_request *request)
{
    if (request->op.name == PL_OP_RECOVER)
        return describe(request, (uint32_t)request->op.reply.position);
    pl_buf_append_bytes(&request->body, pl_str("{\"BackupDetails\":"));
    pl_dynamo_backup_write(request, PL_DYNAMO_BACKUP_DETAILS);
    pl_buf_append_byte(&request->body, '}');
    return 0;
}

const struct pl_dynamo_call pl_dynamo_create_backup = { .name = "CreateBackup",
                                                        .input = &create_input,
                                                        .begin = begin_create,
                                                        .finish = finish_create,
                                                        .failed = pl_dynamo_backup_failed };

/* ---- DescribeBackup, DeleteBackup ------------------------------------------------------------------- */

static const struct pl_dynamo_member backup_members[] = { { "BackupArn", &pl_dynamo_any_arn, true } };
static const struct pl_dynamo_shape backup_input = PL_DYNAMO_STRUCTURE_OF("Input", backup_members);

static int begin_describe(struct pl_dynamo_request *request)
{
    const struct pl_table *backup;
    int rc = pl_dynamo_backup_find(request, &backup);

    return rc != 0 ? rc : describe(request, backup->id);
}

static void write_description(struct pl_dynamo_request *request, enum pl_dynamo_backup_form form)
{
    pl_buf_append_bytes(&request->body, pl_str("{\"BackupDescription\":"));
    pl_dynamo_backup_write(request, form);
    pl_buf_append_byte(&request->body, '}');
}

static int finish_describe(struct pl_dynamo_request *request)
{
    write_description(request, PL_DYNAMO_BACKUP_DESCRIPTION);
    return 0;
}

/* The backup is described in its last state, and then deleted. */
static int finish_delete(struct pl_dynamo_request *request)
{
    const struct pl_table *backup = request->op.plan.table;

    if (request->op.name == PL_OP_RECOVER)
        return 0;
    write_description(request, PL_DYNAMO_BACKUP_DELETED);
    return pl_dynamo_recover(
        request, backup->name,
        (struct pl_recovery_request){ .action = PL_RECOVERY_DELETE_BACKUP, .backup_id = backup->id });
}

const struct pl_dynamo_call pl_dynamo_describe_backup = { .name = "DescribeBackup",
                                                          .input = &backup_input,
                                                          .begin = begin_describe,
                                                          .finish = finish_describe,
                                                          .failed = pl_dynamo_backup_failed };
const struct pl_dynamo_call pl_dynamo_delete_backup = { .name = "DeleteBackup",
                                                        .input = &backup_input,
                                                        .begin = begin_describe,
                                                        .finish = finish_delete,
                                                        .failed = pl_dynamo_backup_failed };

/* ---- ListBackups ------------------------------------------------------------------------------------ */

enum { LIMIT_MAX = 100 };

static const struct pl_dynamo_shape limit = {
    .kind = PL_DYNAMO_INTEGER, .has_min = true, .min = 1, .max = LIMIT_MAX
};
static const char *const backup_types[] = { "USER", "SYSTEM", "AWS_BACKUP", "ALL", NULL };
static const struct pl_dynamo_shape backup_type = { .kind = PL_DYNAMO_STRING, .words = backup_types };
static const struct pl_dynamo_member list_members[] = {
    { "TableName", &pl_dynamo_table_name, false },
    { "Limit", &limit, false },
    { "TimeRangeLowerBound", &pl_dynamo_timestamp, false },
    { "TimeRangeUpperBound", &pl_dynamo_timestamp, false },
    { "ExclusiveStartBackupArn", &pl_dynamo_any_arn, false },
    { "BackupType", &backup_type, false },
};
static const struct pl_dynamo_shape list_input = PL_DYNAMO_STRUCTURE_OF("ListBackupsInput", list_members);

/* A page is in the order of ids. Each of its backups is described by an operation of its own. */
struct page {
    struct pl_bytes table_name; /* empty: all */
    int64_t from_ms, before_ms, limit, count;
    bool wants_user, wants_system;
    uint32_t after_id;
};

static bool is_wanted(const struct page *page, const struct pl_table *table)
{
    const struct pl_table_backup *backup = &table->backup;

    return table->id > page->after_id && backup->created_ms >= page->from_ms &&
           backup->created_ms < page->before_ms &&
           (page->table_name.len == 0 || pl_bytes_equal(page->table_name, table->name)) &&
           (backup->kind == PL_BACKUP_USER ? page->wants_user
                                           : backup->kind == PL_BACKUP_SYSTEM && page->wants_system);
}

static int continue_list(struct pl_dynamo_request *request)
{
    const struct pl_tables *tables = request->context->tables;
    struct page *page = request->state;
    uint32_t i = 0;

    while (i < tables->backup_count && !is_wanted(page, tables->backups[i]))
        i++;
    if (i < tables->backup_count && page->count < page->limit) {
        page->after_id = tables->backups[i]->id;
        return describe(request, page->after_id);
    }
    pl_buf_append_byte(&request->body, ']');
    if (i < tables->backup_count) {
        const struct pl_table *last = request->op.plan.table;

        pl_buf_append_bytes(&request->body, pl_str(",\"LastEvaluatedBackupArn\":"));
        pl_dynamo_backup_arn_write(
            &request->body, request->context,
            (struct pl_dynamo_backup_arn){ last->name, last->backup.created_ms, last->id });
    }
    pl_buf_append_byte(&request->body, '}');
    return 0;
}

static int64_t number_or(const struct pl_dynamo_node *input, const char *member, int64_t otherwise)
{
    const struct pl_dynamo_node *node = pl_dynamo_get(input, member);

    return node != NULL ? node->number : otherwise;
}

static int read_page(struct pl_dynamo_request *request, struct page *page)
{
    const struct pl_dynamo_node *in = request->input;
    struct pl_bytes type = pl_dynamo_get_text(in, "BackupType");
    struct pl_bytes start = pl_dynamo_get_text(in, "ExclusiveStartBackupArn");
    bool wants_all = pl_bytes_equal(type, pl_str("ALL"));
    struct pl_dynamo_backup_arn arn = { 0 };
    int rc = start.data != NULL ? read_arn(request, start, &arn) : 0;

    if (rc != 0)
        return rc;
    *page =
        (struct page){ .from_ms = number_or(in, "TimeRangeLowerBound", INT64_MIN),
                       .before_ms = number_or(in, "TimeRangeUpperBound", INT64_MAX),
                       .limit = number_or(in, "Limit", LIMIT_MAX),
                       .wants_user = wants_all || type.data == NULL || pl_bytes_equal(type, pl_str("USER")),
                       .wants_system = wants_all || pl_bytes_equal(type, pl_str("SYSTEM")),
                       .after_id = arn.id };
    if (page->from_ms > page->before_ms)
        return pl_dynamo_invalid(request, PL_DYNAMO_INVALID
                                 "Time range lower bound must be less than or equal to upper bound");
    page->table_name = pl_dynamo_table_named(request, pl_dynamo_get_text(in, "TableName"));
    return 0;
}

static int begin_list(struct pl_dynamo_request *request)
{
    int rc;

    request->state = pl_arena_alloc(&request->arena, sizeof(struct page));
    rc = request->state == NULL ? PL_ENOMEM : read_page(request, request->state);
    if (rc != 0)
        return rc;
    pl_buf_append_bytes(&request->body, pl_str("{\"BackupSummaries\":["));
    return continue_list(request);
}

static int finish_list(struct pl_dynamo_request *request)
{
    struct page *page = request->state;

    pl_buf_append(&request->body, ",", page->count++ > 0);
    pl_dynamo_backup_write(request, PL_DYNAMO_BACKUP_SUMMARY);
    return continue_list(request);
}

/* A backup that was deleted meanwhile is left out. */
static int fail_list(struct pl_dynamo_request *request)
{
    return request->op.reply.rc == PL_ENOBACKUP ? continue_list(request) : request->op.reply.rc;
}

const struct pl_dynamo_call pl_dynamo_list_backups = { .name = "ListBackups",
                                                       .input = &list_input,
                                                       .begin = begin_list,
                                                       .finish = finish_list,
                                                       .failed = fail_list };
