/* SPDX-License-Identifier: MIT */
#include "node/procedure/migrated.h"

#include "engine/execute/commit.h"
#include "engine/execute/prepare.h"

enum { QUERY_PASSES_MAX = 4, SCAN_PAGE_ITEMS = 200 };

/* NULL unless it has an unfinished migration. */
static struct pl_table *find_migrating(struct pl_executor *executor, const struct pl_operation *part)
{
    struct pl_table *table = pl_tables_find(executor->tables(executor), part->asked.table_name);

    return table != NULL && pl_table_migration_id(table) != 0 ? table : NULL;
}

static int fail(struct pl_operation *request, const struct pl_operation *cause)
{
    request->reply.rc = pl_operation_refuse(request, cause->reply.rc, "%s", pl_reply_sentence(&cause->reply));
    return request->reply.rc;
}

static int refuse(struct pl_operation *request, const char *advice)
{
    request->reply.rc =
        pl_operation_refuse(request, PL_EOVERLOAD, "the table %.*s is being migrated, %s",
                            (int)request->asked.table_name.len, request->asked.table_name.data, advice);
    return request->reply.rc;
}

static int refuse_index(struct pl_operation *request)
{
    return refuse(request, "so a function cannot read this index, which still has entries of the old shape: "
                           "try again when the migration is finished, or read the table itself");
}

/* PL_ECONFLICT is no failure: the items are migrated, and differ from the set. */
static int commit_reads(struct pl_executor *executor, const struct pl_read_set *reads,
                        struct pl_bytes entries, struct pl_operation *request)
{
    struct pl_commit commit = { .reads = entries, .seed = reads->seed };
    struct pl_operation op;
    int rc;

    if (pl_buf_status(&reads->entries) != 0)
        return pl_operation_fail(request, PL_ENOMEM, NULL);
    pl_operation_init(&op, PL_OP_COMMIT);
    op.plan.commit = &commit;
    rc = pl_executor_run(executor, &op);
    if (rc != 0 && rc != PL_ECONFLICT)
        fail(request, &op);
    pl_operation_deinit(&op);
    return rc;
}

/* Each item has its own commit, because the first conflict of one group would end it in the others. */
static int migrate_item(struct pl_executor *executor, const struct pl_table *table, struct pl_item key,
                        struct pl_operation *request)
{
    struct pl_read_set reads = { .seed = 1 };
    struct pl_operation get;
    int rc;

    pl_operation_init(&get, PL_OP_GET);
    rc = pl_prepare_place(&get, table, key, executor->partition_count);
    if (rc == 0) {
        pl_read_set_add_item(&reads, &get.plan.place, NULL);
        rc = commit_reads(executor, &reads, pl_buf_view(&reads.entries), request);
    }
    pl_operation_deinit(&get);
    pl_buf_deinit(&reads.entries);
    if (rc == PL_ENOMEM)
        return pl_operation_fail(request, rc, NULL);
    return rc == PL_ECONFLICT || rc == PL_ECORRUPT ? 0 : rc; /* the request itself reports a wrong key */
}

int pl_migrate_items_of(struct pl_executor *executor, struct pl_operation *request)
{
    uint32_t count;
    struct pl_operation *parts = pl_request_parts(request, &count);
    int rc = 0;

    for (uint32_t i = 0; i < count && rc == 0; i++) {
        const struct pl_table *table = find_migrating(executor, &parts[i]);

        if (table == NULL)
            continue;
        if (parts[i].name == PL_OP_GET)
            parts[i].asked.needs_lease = true; /* a follower may not have the migrated item yet */
        rc = migrate_item(executor, table, parts[i].asked.item, request);
    }
    return rc;
}

static int ignore_row(struct pl_operation *op, struct pl_item item)
{
    (void)op;
    (void)item;
    return 0;
}

/* A trial of `asked` finds the range of items that the query needs. For an index, the trial's page must have them all. */
static int migrate_page(struct pl_executor *executor, struct pl_operation *query,
                        const struct pl_asked *asked)
{
    struct pl_read_set reads = { .seed = pl_random_next(&executor->random) | 1 };
    struct pl_operation trial;
    int rc;

    pl_operation_init(&trial, PL_OP_QUERY);
    trial.asked = *asked;
    trial.asked.needs_lease = true;
    trial.row = ignore_row;
    trial.plan.read_set = &reads;
    rc = pl_executor_run(executor, &trial);
    if (rc == 0 && query->asked.walk.index_name.len > 0 && trial.reply.has_last_key)
        rc = refuse_index(query);
    else if (rc == 0)
        rc = commit_reads(executor, &reads, pl_buf_view(&reads.entries), query);
    else
        rc = rc == PL_EINVALID || rc == PL_ENOTABLE ? 0 : fail(query, &trial); /* the query reports those */
    pl_operation_deinit(&trial);
    pl_buf_deinit(&reads.entries);
    return rc;
}

/* Migrated items may be smaller, so that more fit on the page. A conflict in the last pass comes from other writers. */
static int migrate_query(struct pl_executor *executor, struct pl_operation *query,
                         const struct pl_asked *asked)
{
    int rc = PL_ECONFLICT;

    query->asked.needs_lease = true;
    for (int pass = 0; pass < QUERY_PASSES_MAX && rc == PL_ECONFLICT; pass++)
        rc = migrate_page(executor, query, asked);
    return rc == PL_ECONFLICT ? 0 : rc;
}

/* Any item of the partition key may enter the range of a local index when it is migrated. */
static int migrate_partition_key(struct pl_executor *executor, struct pl_operation *query,
                                 struct pl_bytes attribute, struct pl_value value)
{
    struct pl_expr_placeholder name = { .name = pl_str("#p"), .attribute = attribute };
    struct pl_expr_placeholder key = { .name = pl_str(":p"), .value = value };
    struct pl_asked asked = {
        .table_name = query->asked.table_name,
        .params = { .arena = &query->arena,
                    .names = &name,
                    .name_count = 1,
                    .values = &key,
                    .value_count = 1 },
        .key_condition_text = pl_str("#p = :p"),
        .walk.limit = PL_READ_SET_ITEMS_MAX,
    };

    return migrate_query(executor, query, &asked);
}

/* Any item of the table may enter the range of a global index or a scan, and only the end of the migration shows which do. */
static int migrate_index(struct pl_executor *executor, struct pl_operation *request)
{
    struct pl_key_condition where = { 0 };
    struct pl_operation parsed;
    int rc;

    pl_operation_init(&parsed, request->name);
    parsed.asked = request->asked;
    if (request->name == PL_OP_SCAN ||
        pl_prepare(&parsed, executor->tables(executor), executor->partition_count) != 0 ||
        parsed.plan.index->global ||
        pl_key_condition_fit(parsed.plan.walk.key_parts, &parsed.plan.index->keys, &where, NULL) != 0)
        rc = refuse_index(request);
    else
        rc = migrate_partition_key(executor, request, parsed.plan.table->keys.partition[0].name,
                                   where.partition[0]);
    pl_operation_deinit(&parsed);
    return rc;
}

/* ---- scans -------------------------------------------------------------------------------------------- */

struct scan_trial {
    struct pl_operation op, get; /* `get` has the place of the last row */
    struct pl_table *table;
    uint32_t partition_count;
    struct pl_read_set reads;
};

static int note_row(struct pl_operation *op, struct pl_item item)
{
    struct scan_trial *trial = pl_container_of(op, struct scan_trial, op);
    int rc = pl_prepare_place(&trial->get, trial->table, item, trial->partition_count);

    if (rc == 0)
        pl_read_set_add_item(&trial->reads, &trial->get.plan.place, NULL);
    return rc;
}

/* Each partition has its own commit, for the same reason as single items. */
static int commit_by_partition(struct pl_executor *executor, const struct pl_read_set *reads,
                               struct pl_operation *scan)
{
    struct pl_bytes rest = pl_buf_view(&reads->entries);
    struct pl_read first, next;
    int rc = pl_buf_status(&reads->entries) == 0 ? 0 : pl_operation_fail(scan, PL_ENOMEM, NULL);

    while ((rc == 0 || rc == PL_ECONFLICT) && pl_read_set_take(&rest, &first)) {
        struct pl_bytes ahead = rest;

        while (pl_read_set_take(&ahead, &next) &&
               pl_get_be16(next.place.key.data) == pl_get_be16(first.place.key.data))
            rest = ahead;
        rc = commit_reads(executor, reads, pl_bytes(first.whole.data, (size_t)(rest.data - first.whole.data)),
                          scan);
    }
    return rc == PL_ECONFLICT ? 0 : rc;
}

/* A trial without filter finds twice as many items as the page will have. */
static int migrate_scan(struct pl_executor *executor, struct pl_table *table, struct pl_operation *scan,
                        struct pl_migrated_page *page)
{
    struct pl_asked_walk *walk = &scan->asked.walk;
    struct scan_trial trial = { .table = pl_table_ref(table),
                                .partition_count = executor->partition_count,
                                .reads.seed = 1 };
    int rc;

    pl_operation_init(&trial.get, PL_OP_GET);
    pl_operation_init(&trial.op, PL_OP_SCAN);
    scan->asked.needs_lease = trial.op.asked.needs_lease = true;
    trial.op.asked.table_name = scan->asked.table_name;
    trial.op.asked.walk = *walk;
    trial.op.asked.walk.select = PL_SELECT_DEFAULT;
    trial.op.asked.walk.limit =
        2 * (walk->limit == 0 || walk->limit > SCAN_PAGE_ITEMS ? SCAN_PAGE_ITEMS : walk->limit);
    trial.op.row = note_row;
    rc = pl_executor_run(executor, &trial.op);
    rc = rc != 0 ? fail(scan, &trial.op) : commit_by_partition(executor, &trial.reads, scan);
    page->has_end = rc == 0 && trial.op.reply.has_last_key && trial.op.reply.scanned > 0;
    if (page->has_end) {
        walk->limit = (uint32_t)(trial.op.reply.scanned + 1) / 2;
        page->end.len = (uint16_t)trial.get.plan.place.key.len;
        memcpy(page->end.bytes, trial.get.plan.place.key.data, page->end.len);
    }
    pl_operation_deinit(&trial.op);
    pl_operation_deinit(&trial.get);
    pl_buf_deinit(&trial.reads.entries);
    pl_table_unref(trial.table);
    return rc;
}

int pl_migrate_after_read(struct pl_executor *executor, struct pl_operation *request,
                          const struct pl_migrated_page *page)
{
    const struct pl_table *table = page->has_end ? find_migrating(executor, request) : NULL;
    struct pl_operation get;
    bool is_within;

    if (table == NULL)
        return 0;
    pl_operation_init(&get, PL_OP_GET);
    is_within = request->reply.has_last_key &&
                pl_prepare_place(&get, table, request->reply.last_key, executor->partition_count) == 0 &&
                pl_bytes_compare(get.plan.place.key, pl_key_view(&page->end)) <= 0;
    pl_operation_deinit(&get);
    return is_within ? 0 : refuse(request, "and items were deleted during the scan: try again");
}

int pl_migrate_before_read(struct pl_executor *executor, struct pl_operation *request,
                           struct pl_migrated_page *page)
{
    const struct pl_asked *asked = &request->asked;
    struct pl_table *table;

    page->has_end = false;
    if (request->name == PL_OP_GET || request->name == PL_OP_BATCH_GET || request->name == PL_OP_TRANSACT_GET)
        return pl_migrate_items_of(executor, request);
    if ((request->name != PL_OP_QUERY && request->name != PL_OP_SCAN) ||
        (table = find_migrating(executor, request)) == NULL)
        return 0;
    if (asked->walk.index_name.len > 0)
        return migrate_index(executor, request);
    if (asked->walk.select == PL_SELECT_COUNT && asked->filter_text.len == 0)
        return 0;
    return request->name == PL_OP_QUERY ? migrate_query(executor, request, asked)
                                        : migrate_scan(executor, table, request, page);
}

/* ---- code from before a migration --------------------------------------------------------------------- */

/* A module may omit a finished migration, so only a waiting script shows that this one may be older than that. */
static bool predates(struct pl_script *script, bool is_replaced, const struct pl_table *table)
{
    const struct pl_migration *last;
    const struct pl_table_script *module;
    const struct pl_table *listed;

    if (table->migration_count == 0)
        return false;
    last = &table->migrations[table->migration_count - 1];
    if (last->begun_ms == 0 || (last->id == 0 && !is_replaced))
        return false;
    module = script == NULL ? NULL : pl_script_table(script, table->name);
    if (module == NULL)
        return is_replaced;
    listed = pl_table_script_definition(module);
    for (uint32_t i = 0; i < listed->migration_count; i++)
        if (pl_bytes_equal(listed->migrations[i].name, last->name))
            return false;
    return true;
}

bool pl_migrate_has_outdated(struct pl_executor *executor, struct pl_script *script, bool is_replaced,
                             const struct pl_operation *commit)
{
    const struct pl_tables *tables = is_replaced ? executor->tables(executor) : NULL;

    for (uint32_t i = 0; tables != NULL && i < tables->count; i++)
        if (predates(script, true, tables->tables[i]))
            return true;
    /* In a ring, a group has the new tables before it has loaded the modules. */
    for (uint32_t i = 0; i < commit->child_count; i++)
        if (predates(script, is_replaced, commit->children[i].plan.table))
            return true;
    return false;
}

bool pl_migrate_has_outdated_task(struct pl_executor *executor, struct pl_script *script, int64_t replaced_ms,
                                  struct pl_operation *request)
{
    uint32_t count;
    const struct pl_operation *parts = pl_request_parts(request, &count);

    for (uint32_t i = 0; i < count && parts[i].asked.table_name.len > 0; i++) {
        const struct pl_table *table = pl_tables_find(executor->tables(executor), parts[i].asked.table_name);

        if (table != NULL && table->migration_count > 0 &&
            predates(script, table->migrations[table->migration_count - 1].begun_ms >= replaced_ms, table))
            return true;
    }
    return false;
}
