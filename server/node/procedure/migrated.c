/* SPDX-License-Identifier: MIT */
#include "node/procedure/migrated.h"

#include "base/timed_wait.h"
#include "engine/execute/commit.h"
#include "engine/execute/index_preview.h"
#include "engine/execute/migrate.h"
#include "engine/execute/prepare.h"
#include "model/record.h"
#include "node/procedure/fetch.h"
#include "node/procedure/page.h"
#include "node/procedure/read_ahead.h"
#include "node/procedure/run_lock.h"

#include <stdlib.h>

enum {
    QUERY_PASSES_MAX = 4,
    SCAN_PAGE_ITEMS = 200,
    FIRST_PAGE_ITEMS = 32, /* of a loop over an index */
    PARALLEL_ITEMS = 64,
    COLLECTION_PAGE_ITEMS = 1000,
    COLLECTION_PAGES_MAX = 200,
    FEW_ITEMS = 16,
};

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

/* ---- waiting ------------------------------------------------------------------------------------------ */

/* A run with a budget starts again where it has none. */
static int give_up(struct pl_executor *executor, struct pl_operation *request)
{
    if (executor->budget != NULL)
        executor->budget->is_abandoned = true;
    return refuse(request, "and the items of this read are not ready yet: try again");
}

static int check_patience(struct pl_executor *executor, struct pl_operation *request)
{
    uint64_t patience_ns = executor->migration_patience_ms * PL_MS_NS;

    if (executor->budget != NULL)
        patience_ns += executor->suspended_ns;
    return patience_ns != 0 && executor->migration_wait_ns >= patience_ns ? give_up(executor, request) : 0;
}

/*
 * Even one item waits behind the slices of others, and short calls would queue for the short thread if each held it for that long.
 * A run that migrates many items keeps its slot, because otherwise the slices of many such runs would stand before each write.
 */
static void await_commits(struct pl_executor *executor, uint64_t item_count)
{
    if (item_count <= FEW_ITEMS && executor->wait_suspended != NULL)
        executor->wait_suspended(executor);
    else
        executor->wait(executor);
}

/* Where no patience limits the waits, only those that have made progress are excused. So an endless loop of reads still ends. */
static void note_wait(struct pl_executor *executor, uint64_t began_ns, bool has_made_progress)
{
    uint64_t waited_ns = pl_clock_monotonic_ns(&executor->clock) - began_ns;

    executor->migration_wait_ns += waited_ns;
    if (executor->budget == NULL && (executor->migration_patience_ms != 0 || has_made_progress))
        executor->excused_ns += waited_ns;
}

/* ---- snapshots ---------------------------------------------------------------------------------------- */

/* 1 if one of the record's items is pending. */
static int has_pending_item(const struct pl_write_view *view, const struct pl_table *table,
                            struct pl_bytes key, struct pl_bytes record)
{
    struct pl_record_cursor cursor;
    struct pl_record_entry entry;
    uint32_t first = table->migration_count;
    int rc = pl_record_open(record, &cursor);

    while (rc == 0 && first == table->migration_count && pl_record_next(&cursor, &entry))
        rc = pl_migrate_find_pending(view, table, &(struct pl_place){ key, entry.full_key }, &first);
    return rc != 0 ? rc : first < table->migration_count;
}

/* The same for all that the entry of a read set covers. */
static int has_pending(const struct pl_write_view *view, const struct pl_table *table,
                       const struct pl_read *read)
{
    struct pl_bytes key = read->place.key, record;
    int rc = read->is_range ? pl_snapshot_seek_in(view->snapshot, key, PL_KEY_PREFIX_BYTES, &key, &record)
                            : pl_snapshot_get(view->snapshot, key, &record);

    while (rc == 0 && (!read->is_range || pl_bytes_compare(key, read->place.full) < 0)) {
        rc = has_pending_item(view, table, key, record);
        if (rc == 0)
            rc = read->is_range ? pl_snapshot_next(view->snapshot, &key, &record) : PL_ENOTFOUND;
    }
    return rc == PL_ENOTFOUND ? 0 : rc;
}

/* False if the run reads from a snapshot in which these items are migrated. It gives up any other, which would never show them. */
static bool needs_commit(struct pl_executor *executor, struct pl_bytes entries)
{
    struct pl_write_view view = { .snapshot = executor->pinned };
    struct pl_read read;

    while (executor->pinned != NULL && pl_read_set_take(&entries, &read)) {
        const struct pl_table *table =
            read.place.key.data[2] != PL_KIND_ITEM
                ? NULL
                : pl_tables_find_id(executor->tables(executor), pl_get_be32(read.place.key.data + 3));

        if (table != NULL && has_pending(&view, table, &read) != 0)
            executor->pin(executor, false);
    }
    return executor->pinned == NULL;
}

/* ---- commits ------------------------------------------------------------------------------------------ */

enum { UNFINISHED = 1 };

/* The workers of a pool send their repeated slices one at a time, so that a write does not wait behind a slice of each. */
static int commit_slice(struct pl_executor *executor, struct pl_bytes entries, uint64_t item_count,
                        bool is_repeat, struct pl_operation *request)
{
    struct pl_commit commit = { .reads = entries, .seed = PL_MIGRATION_SLICE_SEED };
    uint64_t began_ns = pl_clock_monotonic_ns(&executor->clock);
    uint64_t generation =
        is_repeat && executor->slice_lock != NULL ? pl_run_lock_acquire(executor->slice_lock, true) : 0;
    struct pl_operation op;
    int rc;

    pl_operation_init(&op, PL_OP_COMMIT);
    op.plan.commit = &commit;
    executor->submit(executor, &op);
    await_commits(executor, item_count);
    rc = op.reply.rc;
    if (generation != 0)
        pl_run_lock_release(executor->slice_lock, generation);
    if (pl_migrate_is_unfinished(&op.reply))
        rc = UNFINISHED;
    else if (rc != 0 && rc != PL_ECONFLICT)
        fail(request, &op);
    pl_operation_deinit(&op);
    note_wait(executor, began_ns, rc == UNFINISHED || is_repeat);
    return rc;
}

/* `entries` is a part of `reads`. PL_ECONFLICT is no failure: the items are migrated, and differ from the set. */
static int commit_reads(struct pl_executor *executor, const struct pl_read_set *reads,
                        struct pl_bytes entries, struct pl_operation *request)
{
    int rc = pl_buf_status(&reads->entries) != 0 ? pl_operation_fail(request, PL_ENOMEM, NULL)
                                                 : check_patience(executor, request);

    if (rc == 0 && needs_commit(executor, entries))
        rc = commit_slice(executor, entries, reads->item_count, false, request);
    while (rc == UNFINISHED) {
        if (executor->budget != NULL || !executor->pause(executor, 0))
            return give_up(executor, request);
        rc = check_patience(executor, request);
        if (rc == 0)
            rc = commit_slice(executor, entries, reads->item_count, true, request);
    }
    return rc;
}

/* Each item has its own commit, because the first conflict of one group would end it in the others. */
struct item_commit {
    struct pl_operation op;
    struct pl_commit commit;
    struct pl_read_set reads;
};

static void begin_item(struct pl_executor *executor, const struct pl_table *table, struct pl_item key,
                       struct item_commit *item)
{
    struct pl_operation get;
    int rc;

    item->reads = (struct pl_read_set){ .seed = 1 };
    pl_operation_init(&item->op, PL_OP_COMMIT);
    pl_operation_init(&get, PL_OP_GET);
    rc = pl_prepare_place(&get, table, key, executor->partition_count);
    if (rc == 0) {
        (void)pl_executor_load_items(executor, &get); /* the commit of an abandoned run is refused */
        pl_read_set_add_item(&item->reads, &get.plan.place, NULL);
        rc = pl_buf_status(&item->reads.entries);
    }
    pl_operation_deinit(&get);
    item->commit = (struct pl_commit){ .reads = pl_buf_view(&item->reads.entries), .seed = item->reads.seed };
    item->op.plan.commit = &item->commit;
    if (rc == 0 && needs_commit(executor, item->commit.reads))
        executor->submit(executor, &item->op);
    else if (rc != PL_ECORRUPT) /* the request itself reports a wrong key */
        item->op.reply.rc = rc;
}

static int end_items(struct pl_executor *executor, struct item_commit *items, uint32_t count,
                     struct pl_operation *request)
{
    uint64_t began_ns = pl_clock_monotonic_ns(&executor->clock);
    int rc = 0;

    await_commits(executor, count);
    note_wait(executor, began_ns, false);
    for (uint32_t i = 0; i < count; i++) {
        if (rc == 0 && items[i].op.reply.rc != 0 && items[i].op.reply.rc != PL_ECONFLICT)
            rc = fail(request, &items[i].op);
        pl_operation_deinit(&items[i].op);
        pl_read_set_deinit(&items[i].reads);
    }
    return rc;
}

/* The commits are sent together, so that they share a sync. */
static int migrate_parts(struct pl_executor *executor, struct pl_operation *parts, uint32_t count,
                         struct pl_operation *request)
{
    struct item_commit *items = NULL;
    uint32_t begun = 0;
    int rc;

    for (uint32_t i = 0; i < count; i++) {
        const struct pl_table *table = find_migrating(executor, &parts[i]);

        if (table == NULL)
            continue;
        if (items == NULL && (rc = check_patience(executor, request)) != 0)
            return rc;
        if (items == NULL && (items = calloc(count, sizeof *items)) == NULL)
            return pl_operation_fail(request, PL_ENOMEM, NULL);
        if (parts[i].name == PL_OP_GET)
            parts[i].asked.needs_leader = true; /* a follower may not have the migrated item yet */
        begin_item(executor, table, parts[i].asked.item, &items[begun++]);
    }
    rc = begun == 0 ? 0 : end_items(executor, items, begun, request);
    free(items);
    return rc;
}

int pl_migrate_items_of(struct pl_executor *executor, struct pl_operation *request)
{
    uint32_t count;
    struct pl_operation *parts = pl_request_parts(request, &count);

    return migrate_parts(executor, parts, count, request);
}

/* ---- queries ------------------------------------------------------------------------------------------ */

static int ignore_row(struct pl_operation *op, struct pl_item item)
{
    (void)op;
    (void)item;
    return 0;
}

/* What to do with a page that is not the last. */
enum more_pages { MORE_ARE_FINE, MORE_REFUSE_INDEX, MORE_GIVE_UP };

/*
 * A trial of `asked` finds the range of items that `query` needs. `asked` then continues after it, or has no start key at the end.
 * Returns 1 if items have changed since the trial.
 */
static int migrate_page(struct pl_executor *executor, struct pl_operation *query, struct pl_asked *asked,
                        enum more_pages more)
{
    struct pl_read_set reads = { .seed = PL_MIGRATION_SLICE_SEED };
    uint64_t began_ns = pl_clock_monotonic_ns(&executor->clock);
    struct pl_operation trial;
    int rc;

    pl_operation_init(&trial, PL_OP_QUERY);
    trial.asked = *asked;
    trial.asked.needs_leader = true;
    trial.row = ignore_row;
    trial.plan.read_set = &reads;
    rc = pl_executor_run(executor, &trial) != 0 ? fail(query, &trial) : 0;
    note_wait(executor, began_ns, false);
    asked->walk.has_start_key = rc == 0 && trial.reply.has_last_key;
    if (asked->walk.has_start_key) {
        asked->walk.start_key = trial.reply.last_key;
        asked->walk.start_key.bytes = pl_arena_copy(&query->arena, trial.reply.last_key.bytes);
        if (asked->walk.start_key.bytes.data == NULL)
            rc = pl_operation_fail(query, PL_ENOMEM, NULL);
        else if (more == MORE_REFUSE_INDEX)
            rc = refuse_index(query);
        else if (more == MORE_GIVE_UP)
            rc = give_up(executor, query);
    }
    if (rc == 0 && commit_reads(executor, &reads, pl_buf_view(&reads.entries), query) != 0)
        rc = query->reply.rc != 0 ? query->reply.rc : 1;
    pl_operation_deinit(&trial);
    pl_read_set_deinit(&reads);
    return rc;
}

/* Migrated items may be smaller, so that more fit on the page. A change in the last pass comes from other writers. */
static int run_query(struct pl_executor *executor, struct pl_operation *query)
{
    int rc = 1;

    for (int pass = 0; pass < QUERY_PASSES_MAX && rc == 1; pass++) {
        struct pl_asked asked = query->asked;

        rc = migrate_page(executor, query, &asked, MORE_ARE_FINE);
    }
    return rc < 0 ? rc : pl_executor_run(executor, query);
}

/* ---- indexes ------------------------------------------------------------------------------------------ */

static int walk_collection(struct pl_result_page *page, struct pl_value partition_key)
{
    struct pl_operation *query = page->request;
    struct pl_expr_placeholder name = { .name = pl_str("#p"),
                                        .attribute = page->parsed.plan.table->keys.partition[0].name };
    struct pl_expr_placeholder key = { .name = pl_str(":p"), .value = partition_key };
    struct pl_asked asked = {
        .table_name = query->asked.table_name,
        .params = { .arena = &query->arena,
                    .names = &name,
                    .name_count = 1,
                    .values = &key,
                    .value_count = 1 },
        .key_condition_text = pl_str("#p = :p"),
        .walk = { .limit = COLLECTION_PAGE_ITEMS, .select = PL_SELECT_COUNT },
    };
    enum more_pages more = MORE_ARE_FINE;

    if (page->is_rekeyed)
        more = MORE_REFUSE_INDEX;
    else if (page->executor->budget != NULL) /* it could not finish, so others need not wait for its slice */
        more = MORE_GIVE_UP;
    for (int i = 0; i < COLLECTION_PAGES_MAX; i++) {
        int rc = migrate_page(page->executor, query, &asked, more);

        if (rc < 0 || !asked.walk.has_start_key)
            return rc < 0 ? rc : 0;
    }
    return refuse_index(query);
}

/* Any item of the partition key may enter the range of a local index. New items are never pending, so one walk is enough. */
static int migrate_collection(struct pl_result_page *page)
{
    const struct pl_plan *plan = &page->parsed.plan;
    uint64_t hash = pl_key_hash(plan->pk) + pl_table_migration_id(plan->table);
    uint64_t *known = &page->executor->migrated_keys[hash % PL_MIGRATED_KEYS_MAX];
    struct pl_key_condition where = { 0 };
    int rc;

    if (*known == hash)
        return 0;
    rc = pl_key_condition_fit(plan->walk.key_parts, &plan->index->keys, &where, NULL);
    if (rc == 0)
        rc = pl_result_page_add(page, NULL, 0);
    if (rc == 0)
        rc = walk_collection(page, where.partition[0]);
    if (rc == 0)
        *known = hash;
    return rc;
}

/* Migrate the items of `rows`, read them, and put their entries on the page. `gets` is memory for as many operations. */
static int add_migrated(struct pl_result_page *page, const struct pl_item *rows, uint32_t count,
                        struct pl_operation *gets)
{
    struct pl_executor *executor = page->executor;
    struct pl_item items[PARALLEL_ITEMS] = { 0 };
    uint32_t found = 0;
    int rc = 0;

    for (uint32_t i = 0; i < count; i++)
        if (pl_fetch_init_get(&gets[i], page->parsed.plan.table, rows[i]) != 0)
            rc = PL_ENOMEM;
    if (rc == 0)
        rc = migrate_parts(executor, gets, count, page->request);
    for (uint32_t i = 0; i < count && rc == 0; i++)
        executor->submit(executor, &gets[i]);
    executor->wait(executor);
    for (uint32_t i = 0; i < count && rc == 0; i++)
        if (gets[i].reply.rc != 0)
            rc = fail(page->request, &gets[i]);
        else if (gets[i].reply.has_item)
            items[found++] = gets[i].reply.item;
    if (rc == 0)
        rc = pl_result_page_add(page, items, found);
    for (uint32_t i = 0; i < count; i++)
        pl_operation_deinit(&gets[i]);
    return rc;
}

static int replace_rows(struct pl_result_page *page)
{
    struct pl_operation *gets = calloc(PARALLEL_ITEMS, sizeof *gets);
    struct pl_item *rows = NULL;
    uint32_t count = 0;
    int rc = gets == NULL ? PL_ENOMEM : pl_result_page_take(page, &rows, &count);

    for (uint32_t i = 0; i < count && rc == 0; i += PARALLEL_ITEMS)
        rc = add_migrated(page, rows + i, count - i < PARALLEL_ITEMS ? count - i : PARALLEL_ITEMS, gets);
    free(gets);
    return rc;
}

/* The shard is about to read these items, and must not wait for the disk. */
static int load_items_of(struct pl_result_page *page, const struct pl_item *entries, uint32_t count)
{
    int rc = 0;

    for (uint32_t i = 0; i < count && rc == 0; i++) {
        struct pl_operation get;

        pl_operation_init(&get, PL_OP_GET);
        rc = pl_prepare_place(&get, page->parsed.plan.table, entries[i], page->executor->partition_count);
        if (rc == 0)
            rc = pl_executor_load_items(page->executor, &get);
        pl_operation_deinit(&get);
    }
    return rc;
}

/* Returns how many of the first entries stay as they are. 0: one of them may change. */
static uint32_t count_unchanged(struct pl_result_page *page, const struct pl_item *entries, uint32_t count)
{
    struct pl_index_preview preview = { .table_id = page->parsed.plan.table->id,
                                        .index_id = page->parsed.plan.index->id,
                                        .items = entries,
                                        .item_count = count };
    struct pl_commit commit = { .preview = &preview };
    uint64_t began_ns = pl_clock_monotonic_ns(&page->executor->clock);
    struct pl_operation op;
    int rc;

    pl_operation_init(&op, PL_OP_DRY_RUN);
    op.plan.commit = &commit;
    rc = pl_executor_run(page->executor, &op);
    pl_operation_deinit(&op);
    note_wait(page->executor, began_ns, true);
    return rc != 0 || preview.has_found_change ? 0 : preview.unchanged_count;
}

/* A page that the migration leaves alone need not wait until its items are written. Only their own shard can tell. */
static int update_rows(struct pl_result_page *page)
{
    struct pl_executor *executor = page->executor;
    struct pl_item *entries;
    uint32_t count, unchanged;
    int rc;

    if (page->is_rekeyed || page->request->name == PL_OP_SEARCH || page->parsed.plan.walk.fetches_item ||
        executor->is_direct || executor->is_spread(executor))
        return replace_rows(page);
    rc = pl_result_page_list(page, &entries, &count);
    if (rc == 0)
        rc = load_items_of(page, entries, count);
    for (uint32_t i = 0; rc == 0 && i < count; i += unchanged) {
        rc = check_patience(executor, page->request);
        unchanged = rc == 0 ? count_unchanged(page, entries + i, count - i) : 0;
        if (rc == 0 && unchanged == 0)
            return replace_rows(page);
    }
    return rc;
}

/* Such a read depends only on keys. */
static bool only_counts(const struct pl_operation *request)
{
    return request->asked.walk.select == PL_SELECT_COUNT && request->asked.filter_text.len == 0;
}

static int read_stored(struct pl_result_page *page)
{
    pl_executor_run(page->executor, &page->stored);
    return pl_result_page_receive(page);
}

static int read_index(struct pl_result_page *page)
{
    struct pl_operation *request = page->request;
    bool may_miss = request->asked.unvalidated;
    int rc;

    if (!may_miss && request->name == PL_OP_QUERY && !page->parsed.plan.index->global) {
        rc = migrate_collection(page);
        return rc != 0 ? rc : read_stored(page);
    }
    rc = pl_result_page_add(page, NULL, 0);
    if (rc == 0 && page->is_rekeyed && !may_miss)
        return refuse_index(request);
    if (rc == 0)
        rc = read_stored(page);
    if (rc == 0 && (page->is_rekeyed || !only_counts(request)))
        rc = update_rows(page);
    return rc == 0 && page->is_rekeyed && !may_miss ? refuse_index(request) : rc;
}

static int run_on_index(struct pl_executor *executor, struct pl_operation *request)
{
    struct pl_result_page page;
    int rc;

    pl_read_ahead_shorten(request, FIRST_PAGE_ITEMS);
    rc = pl_result_page_open(&page, executor, request);
    return pl_result_page_close(&page, rc != 0 ? rc : read_index(&page));
}

/* A hit is lost if its item was deleted meanwhile, or no longer matches. Another pass finds the item that takes its place. */
static int run_search(struct pl_executor *executor, struct pl_operation *search)
{
    for (int pass = 0; pass < QUERY_PASSES_MAX; pass++) {
        struct pl_result_page page;
        uint64_t stored_count;
        int rc = pl_result_page_open(&page, executor, search);

        if (rc == 0)
            rc = read_index(&page);
        stored_count = page.stored.reply.count;
        rc = pl_result_page_close(&page, rc);
        if (rc != 0 || search->reply.count == stored_count)
            return rc;
    }
    return search->asked.unvalidated ? 0
                                     : refuse(search, "and items were changed during the search: try again");
}

/* ---- scans -------------------------------------------------------------------------------------------- */

/* How far the items of a scan's page are migrated. */
struct scan_bound {
    bool has_end;
    struct pl_key end;
};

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
                        struct scan_bound *page)
{
    struct pl_asked_walk *walk = &scan->asked.walk;
    struct scan_trial trial = { .table = pl_table_ref(table),
                                .partition_count = executor->partition_count,
                                .reads.seed = PL_MIGRATION_SLICE_SEED };
    int rc;

    pl_operation_init(&trial.get, PL_OP_GET);
    pl_operation_init(&trial.op, PL_OP_SCAN);
    trial.op.asked.needs_leader = true;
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
    pl_read_set_deinit(&trial.reads);
    pl_table_unref(trial.table);
    return rc;
}

/* After concurrent deletes a scan may have gone beyond what is migrated. */
static int check_scan(struct pl_executor *executor, struct pl_operation *request,
                      const struct scan_bound *page)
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

static int run_scan(struct pl_executor *executor, struct pl_table *table, struct pl_operation *scan)
{
    struct scan_bound bound;
    int rc = migrate_scan(executor, table, scan, &bound);

    if (rc == 0)
        rc = pl_executor_run(executor, scan);
    return rc != 0 ? rc : check_scan(executor, scan, &bound);
}

/* A first lookup finds the item to migrate. A migration never changes the value. */
static int migrate_owner(struct pl_executor *executor, struct pl_operation *lookup)
{
    struct pl_operation trial, get;
    int rc;

    if (find_migrating(executor, lookup) == NULL)
        return 0;
    lookup->asked.needs_leader = true;
    pl_operation_init(&trial, PL_OP_GET);
    trial.asked.table_name = lookup->asked.table_name;
    trial.asked.item = lookup->asked.item;
    trial.asked.walk = lookup->asked.walk;
    trial.asked.needs_leader = true;
    rc = pl_executor_run(executor, &trial) != 0 ? fail(lookup, &trial) : 0;
    if (rc == 0 && trial.reply.has_item) {
        rc = pl_fetch_init_get(&get, trial.plan.table, trial.reply.item);
        rc = rc != 0 ? pl_operation_fail(lookup, rc, NULL) : migrate_parts(executor, &get, 1, lookup);
        pl_operation_deinit(&get);
    }
    pl_operation_deinit(&trial);
    return rc;
}

int pl_migrate_and_run(struct pl_executor *executor, struct pl_operation *request)
{
    enum pl_operation_name name = request->name;
    struct pl_table *table = name == PL_OP_QUERY || name == PL_OP_SCAN || name == PL_OP_SEARCH
                                 ? find_migrating(executor, request)
                                 : NULL;
    bool of_index = request->asked.walk.index_name.len > 0;

    if (pl_operation_is_lookup(request))
        return migrate_owner(executor, request) != 0 ? request->reply.rc : pl_executor_run(executor, request);
    if ((name == PL_OP_GET || name == PL_OP_BATCH_GET || name == PL_OP_TRANSACT_GET) &&
        pl_migrate_items_of(executor, request) != 0)
        return request->reply.rc;
    /* The commit migrates what a validated count has read, which would then be a conflict. */
    if (table == NULL || (!of_index && only_counts(request) && request->plan.read_set == NULL))
        return pl_executor_run(executor, request);
    request->asked.needs_leader = true;
    if (name == PL_OP_SEARCH)
        return run_search(executor, request);
    if (of_index)
        return run_on_index(executor, request);
    return name == PL_OP_QUERY ? run_query(executor, request) : run_scan(executor, table, request);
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
