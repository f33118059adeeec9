/* SPDX-License-Identifier: MIT */
#include "node/worker/worker_relay.h"

#include "base/timed_wait.h"
#include "engine/execute/commit.h"
#include "engine/execute/prepare.h"
#include "model/wire.h"
#include "node/worker/limited_run.h"
#include "node/worker/prefetch.h"
#include "node/worker/relay.h"

enum { SLOW_READ_MS = 5 };

/* In the operation's arena. */
struct pl_worker_relayed {
    struct pl_relay_request request;
    struct pl_worker *worker;
    struct pl_read_set *read_set;
    uint64_t term;
    bool writes;
    struct pl_worker_relayed *next;
};

static const struct pl_replica *replica_of(const struct pl_worker *worker)
{
    return worker->pool->options.attachments->replica;
}

bool pl_worker_is_spread(const struct pl_worker *worker)
{
    const struct pl_replica *replica = replica_of(worker);

    return replica->lead != NULL &&
           (replica->group != PL_META_GROUP || atomic_load(&replica->routing->is_spread));
}

/* ---- reads of the worker's own replica ---------------------------------------------------------------- */

/*
 * The router makes the same checks as for a read from another node: the term, the partition's owner, and locks. If one fails,
 * the read is left as it was, and takes the way through the relay, where it can wait or follow its partition.
 */

static int finish_read(struct pl_worker *worker, struct pl_operation *op, struct pl_read_set *read_set);

static bool get_here(struct pl_worker *worker, struct pl_operation *get, struct pl_read_set *read_set)
{
    get->plan.read_set = read_set;
    if (pl_router_try_get(pl_attachment_router(worker->attachment), get))
        return true;
    get->plan.read_set = NULL;
    return false;
}

/* A query may fail after some of its rows. So a copy of it runs, and keeps its results until it has succeeded. */
struct trial {
    struct pl_operation query;
    struct pl_read_set reads;
    struct pl_buf rows; /* each a struct pl_item, and then its bytes */
};

static int keep_row(struct pl_operation *op, struct pl_item item)
{
    struct pl_buf *rows = &pl_container_of(op, struct trial, query)->rows;

    pl_buf_append(rows, &item, sizeof item);
    pl_buf_append_bytes(rows, item.bytes);
    return pl_buf_status(rows);
}

static int give_rows(struct pl_operation *query, const struct pl_buf *rows)
{
    struct pl_item item;
    int rc = 0;

    for (size_t at = 0; query->row != NULL && at < rows->len && rc == 0; at += sizeof item + item.bytes.len) {
        memcpy(&item, rows->data + at, sizeof item);
        item.bytes.data = rows->data + at + sizeof item;
        rc = query->row(query, item);
    }
    return rc;
}

static int adopt_trial(struct pl_worker *worker, const struct trial *trial, struct pl_operation *query,
                       struct pl_read_set *read_set)
{
    struct pl_reply_reads reads = { pl_buf_view(&trial->reads.entries), trial->reads.item_count,
                                    trial->reads.size_bytes };
    struct pl_bytes *last_key = &query->reply.last_key.bytes;
    int rc = pl_buf_status(&trial->reads.entries);

    query->reply = trial->query.reply;
    if (query->reply.rc != 0)
        return query->reply.rc;
    if (query->reply.has_last_key && (*last_key = pl_arena_copy(&query->arena, *last_key)).data == NULL)
        rc = PL_ENOMEM;
    query->reply.reads = &reads;
    if (rc == 0)
        rc = finish_read(worker, query, read_set);
    query->reply.reads = NULL;
    return rc != 0 ? rc : give_rows(query, &trial->rows);
}

/* The copy borrows the query's arena, where the reply's message and capacity must stay. */
static bool query_here(struct pl_worker *worker, struct pl_operation *query, struct pl_read_set *read_set)
{
    struct trial trial = { .query = { .name = PL_OP_QUERY,
                                      .asked = query->asked,
                                      .plan = query->plan,
                                      .row = query->row != NULL ? keep_row : NULL,
                                      .arena = query->arena },
                           .reads.seed = read_set != NULL ? read_set->seed : 0 };
    bool is_done;

    trial.query.asked.params.arena = &trial.query.arena;
    trial.query.plan.read_set = read_set != NULL ? &trial.reads : NULL;
    is_done = pl_router_run(pl_attachment_router(worker->attachment), &trial.query);
    PL_ASSERT(is_done); /* only a read that names its partitions waits for a lock */
    query->arena = trial.query.arena;
    trial.query.arena = (struct pl_arena){ 0 };
    is_done = trial.query.reply.rc == 0 || trial.query.reply.rc == PL_ETHROUGHPUT;
    if (is_done)
        query->reply.rc = adopt_trial(worker, &trial, query, read_set);
    pl_operation_deinit(&trial.query);
    pl_read_set_deinit(&trial.reads);
    pl_buf_deinit(&trial.rows);
    return is_done;
}

/* True: `op` has its reply. */
static bool read_here(struct pl_worker *worker, struct pl_operation *op, struct pl_read_set *read_set)
{
    bool has_lost_lead = worker->term != 0 && worker->term != pl_lead_term(replica_of(worker)->lead);

    if (op->plan.table != NULL || op->asked.run.epochs.len > 0 || has_lost_lead ||
        atomic_load(&worker->pool->stopping))
        return false;
    if (op->name == PL_OP_GET)
        return get_here(worker, op, read_set);
    return op->name == PL_OP_QUERY && query_here(worker, op, read_set);
}

/* ---- reads that were fetched ahead -------------------------------------------------------------------- */

static bool may_prefetch(const struct pl_worker *worker, const struct pl_operation *op)
{
    return worker->prefetch != NULL && worker->prefetch->call != NULL && op->plan.table == NULL;
}

/* True: the run must end, and `op` has its reply. Reads that travel together count as one. */
static bool note_miss(struct pl_worker *worker, struct pl_operation *op)
{
    if (worker->relayed == NULL)
        pl_prefetch_miss(worker->prefetch, worker->executor.tables(&worker->executor), op);
    worker->executor.guesses = &worker->prefetch->scout.guesses;
    if (worker->prefetch->is_interrupted)
        op->reply.rc = PL_ECONFLICT;
    return worker->prefetch->is_interrupted;
}

/* False: `get` is as it was. */
static bool get_fetched(struct pl_worker *worker, struct pl_operation *get, struct pl_read_set *read_set)
{
    const struct pl_tables *tables = worker->executor.tables(&worker->executor);
    struct pl_plan plan = get->plan;

    if (pl_prepare(get, tables, worker->executor.partition_count) == 0 &&
        pl_scout_is_remote(&worker->prefetch->scout, get->plan.partition)) {
        const struct pl_item *item = pl_prefetch_find(worker->prefetch, tables, get);

        get->plan.read_set = read_set;
        if (item != NULL)
            (void)pl_prefetch_answer_get(worker->prefetch, get, *item);
        if (item != NULL || note_miss(worker, get))
            return true;
    }
    pl_table_unref(get->plan.table);
    get->plan = plan;
    get->reply = (struct pl_reply){ 0 };
    return false;
}

/* True: `op` has its reply. */
static bool read_fetched(struct pl_worker *worker, struct pl_operation *op, struct pl_read_set *read_set,
                         bool of_global_index)
{
    if (!may_prefetch(worker, op) || pl_operation_is_lookup(op))
        return false;
    if (op->name == PL_OP_GET)
        return get_fetched(worker, op, read_set);
    return op->name == PL_OP_QUERY && of_global_index && note_miss(worker, op);
}

/* ---- sending ------------------------------------------------------------------------------------------ */

static int check_lead(void *state)
{
    const struct pl_worker_relayed *relayed = state;
    const struct pl_workers *pool = relayed->worker->pool;
    bool is_leader = pl_lead_lasts(replica_of(relayed->worker)->lead, relayed->term);

    return is_leader && !atomic_load(&pool->stopping) ? 0 : PL_ENOTLEADER;
}

static bool reads_global_index(struct pl_executor *executor, const struct pl_operation *op)
{
    const struct pl_table *table;
    const struct pl_index *index;

    if (op->asked.walk.index_name.len == 0 || pl_operation_is_lookup(op))
        return false;
    table = pl_tables_find(executor->tables(executor), op->asked.table_name);
    index = table == NULL ? NULL : pl_table_index(table, op->asked.walk.index_name);
    return index != NULL && index->global;
}

static int await_indexes(struct pl_executor *executor, struct pl_operation *read)
{
    struct pl_commit commit = { .awaits_indexes = true };
    struct pl_operation op;
    int rc;

    pl_operation_init(&op, PL_OP_COMMIT);
    op.plan.commit = &commit;
    rc = pl_executor_run(executor, &op);
    if (rc != 0)
        read->reply.rc = pl_operation_refuse(read, rc, "%s", pl_reply_sentence(&op.reply));
    pl_operation_deinit(&op);
    return rc;
}

/* Scans and global indexes take no locks, and a transaction takes its own. */
static void ask_for_newest(struct pl_operation *op, bool of_global_index)
{
    uint32_t count;
    struct pl_operation *parts = pl_request_parts(op, &count);

    for (uint32_t i = 0; i < count && op->name != PL_OP_TRANSACT_GET; i++) {
        parts[i].asked.needs_leader = true;
        parts[i].asked.waits_for_locks =
            parts[i].name == PL_OP_GET || (op->name == PL_OP_QUERY && !of_global_index);
    }
}

static void post(struct pl_worker *worker, struct pl_operation *op, struct pl_read_set *read_set)
{
    struct pl_worker_relayed *relayed = pl_arena_alloc(&op->arena, sizeof *relayed);

    if (relayed == NULL) {
        op->reply.rc = PL_ENOMEM;
        return;
    }
    *relayed = (struct pl_worker_relayed){
        .request = { .op = op,
                     .check = check_lead,
                     .state = relayed,
                     .time = &replica_of(worker)->role->time },
        .worker = worker,
        .read_set = read_set,
        .term = worker->term != 0 ? worker->term : pl_lead_term(replica_of(worker)->lead),
        .writes = pl_operation_kind(op->name) != PL_OPERATION_READ,
        .next = worker->relayed,
    };
    if (read_set != NULL)
        op->asked.read_seed = read_set->seed;
    worker->relayed = relayed;
    pl_relay_post(worker->pool->options.relay, &relayed->request);
}

bool pl_worker_relay_submit(struct pl_worker *worker, struct pl_operation *op)
{
    struct pl_read_set *read_set = NULL;
    bool of_global_index;

    if (!pl_worker_is_spread(worker))
        return false;
    if (op->name == PL_OP_GET || op->name == PL_OP_QUERY) {
        read_set = op->plan.read_set;
        op->plan.read_set = NULL;
    }
    if (op->name != PL_OP_DESCRIBE && !pl_wire_carries(op))
        return false;
    if (op->name == PL_OP_QUERY && may_prefetch(worker, op) &&
        pl_prefetch_answer_query(worker->prefetch, worker->executor.tables(&worker->executor), op))
        return true;
    of_global_index = reads_global_index(&worker->executor, op);
    if (of_global_index && !worker->serves_clients && await_indexes(&worker->executor, op) != 0)
        return true;
    if (pl_operation_kind(op->name) == PL_OPERATION_READ)
        ask_for_newest(op, of_global_index);
    else if ((op->reply.rc = pl_worker_confirm_lead(worker)) != 0)
        return true; /* the next leader may already run the same function */
    if (!read_here(worker, op, read_set) && !read_fetched(worker, op, read_set, of_global_index) &&
        (worker->limited == NULL || pl_limited_run_allows_sending(worker, op)))
        post(worker, op, read_set);
    return true;
}

/* ---- replies ------------------------------------------------------------------------------------------ */

static int prepare_part(struct pl_executor *executor, struct pl_operation *read)
{
    struct pl_reply reply = read->reply;
    int rc;

    pl_table_unref(read->plan.table);
    read->plan.table = NULL;
    read->plan.index = NULL;
    rc = pl_prepare(read, executor->tables(executor), executor->partition_count);
    read->reply = reply;
    return rc;
}

/* The owner has accepted the request, so it fails here only while the two groups have different tables. */
static int prepare_read(struct pl_executor *executor, struct pl_operation *op)
{
    uint32_t count;
    struct pl_operation *parts = pl_request_parts(op, &count);
    int rc = 0;

    for (uint32_t i = 0; i < count && rc == 0; i++)
        if (parts[i].name == PL_OP_GET || parts[i].name == PL_OP_QUERY || parts[i].name == PL_OP_SCAN)
            rc = prepare_part(executor, &parts[i]);
    return rc == 0 || rc == PL_ENOMEM ? rc : PL_ECONFLICT;
}

static int finish_read(struct pl_worker *worker, struct pl_operation *op, struct pl_read_set *read_set)
{
    int rc = prepare_read(&worker->executor, op);

    if (rc != 0 || read_set == NULL)
        return rc;
    op->plan.read_set = read_set;
    if (op->reply.reads == NULL || !pl_read_set_merge(read_set, op->reply.reads))
        return pl_operation_refuse(op, PL_EIO, "another node's reply has no valid read set");
    return 0;
}

static void finish(struct pl_worker_relayed *relayed)
{
    struct pl_operation *op = relayed->request.op;

    if (op->reply.rc == PL_ECLOSED && check_lead(relayed) != 0)
        op->reply = (struct pl_reply){ .rc = PL_ENOTLEADER };
    else if (op->reply.rc == 0 && !relayed->writes && !op->asked.is_free)
        op->reply.rc = finish_read(relayed->worker, op, relayed->read_set);
}

/*
 * Waiting for another group does not count against the budget of a limited run. A slow read may be waiting for that group's disk, so
 * the run lends its slot. Quick reads do not, or every busy ring would have extra workers.
 */
static void await_reply(struct pl_worker *worker, struct pl_worker_relayed *relayed)
{
    bool is_excused = worker->limited != NULL && worker->wait.depth == 0;
    uint64_t began_ns = is_excused ? pl_clock_monotonic_ns(&worker->executor.clock) : 0;
    bool is_slow = worker->runner != NULL && !relayed->writes &&
                   !pl_relay_poll(&relayed->request, SLOW_READ_MS * PL_MS_NS);

    if (!is_slow)
        pl_relay_wait(&relayed->request);
    if (is_excused)
        worker->executor.excused_ns += pl_clock_monotonic_ns(&worker->executor.clock) - began_ns;
    if (!is_slow)
        return;
    (void)pl_worker_begin_wait(worker);
    pl_relay_wait(&relayed->request);
    pl_worker_end_wait(worker);
}

void pl_worker_relay_wait(struct pl_worker *worker)
{
    for (; worker->relayed != NULL; worker->relayed = worker->relayed->next) {
        await_reply(worker, worker->relayed);
        finish(worker->relayed);
    }
}
