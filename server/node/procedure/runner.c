/* SPDX-License-Identifier: MIT */
#include "node/procedure/runner.h"

#include "base/timed_wait.h"
#include "engine/execute/prepare.h"
#include "engine/execute/prepare_transaction.h"
#include "engine/execute/wait.h"
#include "engine/records/place.h"
#include "engine/script/functions.h"
#include "model/refusal.h"
#include "node/procedure/fetch.h"
#include "node/procedure/guesses.h"
#include "node/procedure/lookup.h"
#include "node/procedure/migrated.h"
#include "node/procedure/own_writes.h"
#include "node/procedure/run_lock.h"

enum { EXCLUSIVE_AFTER_CONFLICTS = 2 };

#define READS_ADVICE ": read less in each call, or pass unvalidated = true where no rule depends on the read"

void pl_runner_deinit(struct pl_runner *runner)
{
    pl_write_buffer_deinit(&runner->buffer);
    pl_arena_deinit(&runner->arena);
    pl_read_set_deinit(&runner->reads);
}

/* With several groups, a reservation (engine/execute/commit.h) does the work of the run lock. */
static bool is_spread(const struct pl_runner *runner)
{
    return runner->executor->is_spread(runner->executor);
}

/* Only a worker of the only group can see more by asking the shard. */
static bool has_conflicts_on_worker(const struct pl_runner *runner, uint32_t conflicts)
{
    return runner->options.conflicts >= conflicts && !runner->executor->is_direct &&
           runner->one_state.tables == NULL && !is_spread(runner);
}

/* Add the tables of `request` to the claim of an exclusive run. Other runs claim nothing. */
static struct pl_claim claim_tables(struct pl_runner *runner, struct pl_operation *request)
{
    uint32_t count;
    const struct pl_operation *parts = pl_request_parts(request, &count);

    if (!has_conflicts_on_worker(runner, EXCLUSIVE_AFTER_CONFLICTS))
        return (struct pl_claim){ 0 };
    for (uint32_t i = 0; i < count; i++)
        runner->claimed_tables |= pl_claim_bit(parts[i].asked.table_name);
    return (struct pl_claim){ .run = runner->reads.seed, .tables = runner->claimed_tables };
}

static struct pl_claim end_claim(const struct pl_runner *runner)
{
    return (struct pl_claim){ .run = runner->claimed_tables != 0 ? runner->reads.seed : 0 };
}

static void unlock(struct pl_runner *runner)
{
    if (runner->lock_generation != 0)
        pl_run_lock_release(runner->executor->run_lock, runner->lock_generation);
    runner->lock_generation = 0;
}

/* ---- failures --------------------------------------------------------------------------------------- */

bool pl_runner_is_transient(int rc)
{
    return rc == PL_ENOMEM || rc == PL_EFULL || rc == PL_EIO || rc == PL_EREADONLY || rc == PL_EOVERLOAD ||
           rc == PL_ETHROUGHPUT || rc == PL_ECONFLICT || rc == PL_ECLOSED || rc == PL_ENOTFOUND ||
           rc == PL_ENOTLEADER || rc == PL_EMOVED || rc == PL_EREGION;
}

/* A cancelled transaction has the cause only in the replies of its children. */
static int cause_of(const struct pl_operation *request, int rc)
{
    return rc == PL_ECANCELLED ? pl_commit_find_refused(request, rc)->reply.rc : rc;
}

static void fail_run(void *state, const struct pl_operation *request, int rc, struct pl_call_site site)
{
    struct pl_runner *runner = state;

    if (runner->failure == 0)
        runner->failure =
            pl_commit_explain(pl_commit_find_refused(request, rc), site, cause_of(request, rc), &runner->why);
}

/* The function goes on, so that it can refuse the call in its own words. */
static void note_refused_write(void *state, const struct pl_operation *write, int rc,
                               struct pl_call_site site)
{
    struct pl_runner *runner = state;
    int cause = cause_of(write, rc);

    if (runner->failure == 0 && !runner->exceeds_limit && (cause == PL_ECONDITION || cause == PL_EREJECTED))
        runner->refusal_hash = pl_key_hash(pl_str(pl_reason_text(write->reply.why, rc))) | 1;
    fail_run(runner, write, rc, site);
}

static bool has_only_refused_write(const struct pl_runner *runner)
{
    return runner->refusal_hash != 0 && !runner->aborted;
}

bool pl_runner_has_own_refusal(const struct pl_runner *runner, int rc, const struct pl_reason *why)
{
    if (rc != PL_EREJECTED || runner->failure == 0)
        return rc == PL_EREJECTED;
    return has_only_refused_write(runner) && why != NULL &&
           (pl_key_hash(pl_str(why->text)) | 1) != runner->refusal_hash &&
           strstr(why->text, PL_WORDS_RETURNED_FALSE) == NULL;
}

void pl_runner_discard_writes(struct pl_runner *runner)
{
    pl_write_buffer_clear(&runner->buffer);
    if (has_only_refused_write(runner))
        runner->failure = 0;
}

static int exceed_limit(struct pl_runner *runner, struct pl_operation *request, const char *limit)
{
    runner->exceeds_limit = true;
    return pl_operation_refuse(request, PL_ELIMIT, "%s", limit);
}

/* A run that needs no validation keeps its reads only as long as they fit, for a call that waits. */
static int check_read_set(struct pl_runner *runner, struct pl_operation *request)
{
    struct pl_read_set *reads = &runner->reads;
    bool has_too_many = reads->item_count - runner->ahead.item_count > PL_READ_SET_ITEMS_MAX;

    if (!has_too_many && reads->size_bytes - runner->ahead.size_bytes <= PL_TRANSACTION_BYTES_MAX &&
        reads->entries.len <= PL_TRANSACTION_BYTES_MAX)
        return pl_buf_status(&reads->entries);
    if (!runner->one_state.is_final)
        return exceed_limit(runner, request,
                            has_too_many ? "a transaction can read at most 10000 items" READS_ADVICE
                                         : "a transaction can read at most 4 MB" READS_ADVICE);
    pl_read_set_clear(reads);
    runner->ahead = (struct pl_read_ahead){ 0 };
    return 0;
}

/* ---- dry runs --------------------------------------------------------------------------------------- */

/* Then the dry run's own fetch is the only read of a BATCH_GET. */
static bool fetches_items(const struct pl_runner *runner)
{
    return runner->one_state.tables != NULL || is_spread(runner);
}

/* A failure of the dry run itself, such as a refused earlier write, fails the run. */
static int send_dry_run(struct pl_runner *runner, struct pl_operation *request, struct pl_item *images,
                        struct pl_read_set *reads)
{
    struct pl_operation op;
    struct pl_dry_run asked = {
        .writes = runner->buffer.found, .request = request, .images = images, .read_set = reads
    };
    struct pl_commit commit = { .dry_run = &asked, .claim = claim_tables(runner, request) };
    uint32_t count;
    struct pl_operation *parts = pl_request_parts(request, &count);
    int rc;

    /* The parts name different items, so no write is found twice. */
    for (uint32_t i = 0; i < count; i++)
        asked.write_count = pl_write_buffer_find(&runner->buffer, &parts[i].plan.place, asked.write_count);
    pl_operation_init(&op, PL_OP_DRY_RUN);
    op.plan.commit = &commit;
    op.plan.partition = parts[0].plan.partition;
    runner->has_dry_run = true;
    if (fetches_items(runner))
        rc = pl_fetch_stored(runner->executor, &op, request->name == PL_OP_BATCH_GET);
    else /* a direct run's dry run looks at its items by itself */
        rc = runner->executor->is_direct ? 0 : pl_executor_load_items(runner->executor, request);
    if (rc == 0)
        rc = pl_executor_run(runner->executor, &op);
    if (rc != 0)
        runner->failure = pl_reason_copy(&runner->why, rc, op.reply.why);
    /* A dry run leaves out the writes of other items, which might have made room in a full collection. */
    runner->exceeds_limit =
        commit.exceeds_limit || (runner->buffer.count > asked.write_count &&
                                 (rc != 0 ? rc : cause_of(request, request->reply.rc)) == PL_ECOLLECTION);
    pl_operation_deinit(&op);
    return rc;
}

static int dry_run(struct pl_runner *runner, struct pl_operation *request, struct pl_item *images)
{
    int rc = send_dry_run(runner, request, images, &runner->reads);

    if (rc == 0)
        rc = check_read_set(runner, request);
    return rc != 0 ? rc : request->reply.rc;
}

int pl_runner_settle(struct pl_runner *runner, struct pl_operation *request, const struct pl_operation *write)
{
    struct pl_operation get;
    int rc;

    if (write->plan.is_final)
        return 0;
    rc = pl_fetch_init_get(&get, write->plan.table, write->asked.item);
    get.plan.table = pl_table_ref(write->plan.table);
    if (rc == 0)
        rc = pl_prepare_place(&get, get.plan.table, get.asked.item, runner->executor->partition_count);
    if (rc == 0)
        rc = pl_migrate_items_of(runner->executor, &get);
    if (rc == 0)
        rc = send_dry_run(runner, &get, NULL, &runner->reads);
    if (rc != 0)
        pl_operation_fail(request, rc, get.reply.why);
    pl_operation_deinit(&get);
    return rc;
}

/* ---- writes ----------------------------------------------------------------------------------------- */

static int make_room(struct pl_runner *runner, struct pl_operation *request, const struct pl_operation *write,
                     const struct pl_item *image)
{
    if (pl_write_buffer_has_room(&runner->buffer, write, image) ||
        (!runner->options.can_split && pl_write_buffer_can_combine(&runner->buffer, write, image)))
        return 0;
    return exceed_limit(runner, request,
                        runner->buffer.count == PL_TRANSACTION_WRITES_MAX
                            ? "a transaction can make at most 10000 writes: divide the work, or use a job"
                            : "a transaction can write at most 4 MB");
}

static int combine_updates(struct pl_runner *runner, struct pl_arena *arena, struct pl_operation *request,
                           struct pl_call_site site)
{
    struct pl_write_buffer *buffer = &runner->buffer;
    struct pl_write_repeat repeat;
    int rc = 0;

    while (rc >= 0 && pl_write_buffer_find_repeat(buffer, &repeat)) {
        rc = pl_write_buffer_combine(buffer, arena, repeat);
        if (rc == 0)
            rc = pl_runner_settle(runner, request, &buffer->writes[repeat.later]);
    }
    if (rc >= 0)
        return 0;
    fail_run(runner, request, rc, site);
    return rc;
}

static int add_to_buffer(struct pl_runner *runner, struct pl_operation *request, struct pl_operation *write,
                         const struct pl_item *image, struct pl_call_site site)
{
    struct pl_arena *arena = pl_runner_arena(runner);
    int rc = make_room(runner, request, write, image);

    if (rc == 0)
        rc = pl_write_buffer_add(&runner->buffer, arena, write, image, site);
    return rc == 0 && runner->buffer.count > PL_WRITE_BUFFER_UNCOMBINED_MAX && !runner->options.can_split
               ? combine_updates(runner, arena, request, site)
               : rc;
}

static int prepare_write(struct pl_runner *runner, struct pl_operation *request)
{
    const struct pl_tables *tables = runner->executor->tables(runner->executor);
    uint32_t partition_count = runner->executor->partition_count;

    if (request->name == PL_OP_BATCH_WRITE)
        return pl_prepare_batch(request, tables, partition_count);
    if (request->name != PL_OP_TRANSACT_WRITE)
        return pl_prepare(request, tables, partition_count);
    if (request->asked.token.data != NULL)
        return exceed_limit(runner, request, "db:transact cannot have a token inside another transaction");
    return pl_prepare_transaction(request, tables, partition_count);
}

/* Such an update would be buffered as a delete, which in a global table would also delete another region's insert. */
static bool creates_nothing(const struct pl_operation *write, struct pl_item image)
{
    return write->name == PL_OP_UPDATE && image.bytes.data == NULL && write->plan.table->global != NULL;
}

static int buffer_write(struct pl_runner *runner, struct pl_operation *request, struct pl_call_site site)
{
    struct pl_item room[PL_TRANSACTION_CHILDREN_MAX], *images = room;
    bool is_blind = pl_write_is_blind(request);
    uint32_t count;
    struct pl_operation *parts = pl_request_parts(request, &count);
    int rc = prepare_write(runner, request);

    if (count > PL_TRANSACTION_CHILDREN_MAX &&
        (images = pl_arena_alloc(&request->arena, count * sizeof *images)) == NULL)
        return PL_ENOMEM;
    pl_request_set_actor(request, runner->options.actor, runner->options.cascade_depth);
    if (rc == 0 && !is_blind && is_spread(runner) &&
        (rc = pl_migrate_items_of(runner->executor, request)) != 0)
        fail_run(runner, request, rc, site);
    if (rc == 0 && !is_blind)
        rc = dry_run(runner, request, images);
    else if (rc == 0 &&
             runner->executor->budget != NULL) /* other runs fetch all written items at their end */
        rc = pl_executor_load_items(runner->executor, request);
    if (rc == PL_ECANCELLED && request->name == PL_OP_BATCH_WRITE) {
        request->reply.why = pl_commit_find_refused(request, rc)->reply.why;
        return cause_of(request, rc);
    }
    for (uint32_t i = 0; i < count && rc == 0; i++)
        if (parts[i].name != PL_OP_CONDITION_CHECK && (is_blind || !creates_nothing(&parts[i], images[i])))
            rc = add_to_buffer(runner, request, &parts[i], is_blind ? NULL : &images[i], site);
    return rc;
}

/* ---- reads ------------------------------------------------------------------------------------------ */

static void note_unvalidated(struct pl_runner *runner)
{
    runner->has_unvalidated = true;
    if (runner->options.wait != NULL)
        runner->options.wait->must_poll = true;
}

/* An item that was fetched ahead is as new as a consistent get needs only if the commit validates it. */
static bool skips_validation(const struct pl_operation *gets)
{
    return gets->asked.unvalidated && !gets->asked.consistent;
}

/* The dry run of a GET or BATCH_GET. What an earlier update makes of an item is stored, so that always needs validation. */
static int get_at_shard(struct pl_runner *runner, struct pl_operation *gets)
{
    struct pl_read_set ignored = { .seed = runner->reads.seed };
    uint32_t count;
    const struct pl_operation *parts = pl_request_parts(gets, &count);
    int rc = 0;

    if (!skips_validation(gets))
        return dry_run(runner, gets, NULL);
    for (uint32_t i = 0; i < count && rc == 0; i++) {
        uint32_t found = pl_write_buffer_find(&runner->buffer, &parts[i].plan.place, 0);

        if (found > 0)
            rc = pl_runner_settle(runner, gets, runner->buffer.found[found - 1]);
    }
    if (rc == 0)
        rc = send_dry_run(runner, gets, NULL, &ignored);
    pl_read_set_deinit(&ignored);
    if (rc == 0)
        rc = check_read_set(runner, gets);
    return rc != 0 ? rc : gets->reply.rc;
}

/* The ordinary read checks and charges the request, also when a dry run then replaces its result. */
static int run_get(struct pl_runner *runner, struct pl_operation *get)
{
    bool reads_at_shard = !skips_validation(get) && has_conflicts_on_worker(runner, 1);
    int rc;

    if (skips_validation(get))
        note_unvalidated(runner);
    else if (!reads_at_shard)
        get->plan.read_set = &runner->reads;
    rc = pl_migrate_and_run(runner->executor, get);
    if (rc != 0)
        return rc;
    if (reads_at_shard || pl_write_buffer_has_item(&runner->buffer, &get->plan.place))
        return get_at_shard(runner, get);
    return check_read_set(runner, get);
}

static int prepare_batch(struct pl_executor *executor, struct pl_operation *batch)
{
    int rc = pl_migrate_items_of(executor, batch);

    for (uint32_t i = 0; i < batch->child_count; i++)
        batch->children[i].parent = batch;
    return rc != 0 ? rc : pl_prepare_batch(batch, executor->tables(executor), executor->partition_count);
}

static int run_gets(struct pl_runner *runner, struct pl_operation *request)
{
    pl_row_fn row = request->row;
    int rc;

    if (skips_validation(request))
        note_unvalidated(runner);
    request->row = NULL;
    rc = request->name == PL_OP_BATCH_GET && fetches_items(runner)
             ? prepare_batch(runner->executor, request)
             : pl_migrate_and_run(runner->executor, request);
    if (rc == 0)
        rc = get_at_shard(runner, request);
    if (rc == 0 && request->reply.unprocessed > 0)
        rc = PL_ETHROUGHPUT; /* the unprocessed items would look absent */
    for (uint32_t i = 0; i < request->child_count && rc == 0 && request->name == PL_OP_BATCH_GET; i++)
        if (request->children[i].reply.has_item)
            rc = row(&request->children[i], request->children[i].reply.item);
    return rc;
}

static const struct pl_index *index_of(struct pl_runner *runner, const struct pl_operation *walk)
{
    const struct pl_table *table =
        pl_tables_find(runner->executor->tables(runner->executor), walk->asked.table_name);

    return table == NULL ? NULL : pl_table_index(table, walk->asked.walk.index_name);
}

static bool can_be_validated(struct pl_runner *runner, const struct pl_operation *walk)
{
    const struct pl_index *index = index_of(runner, walk);

    return walk->name == PL_OP_QUERY && (index == NULL || !index->global);
}

/* Such a count has one page, so it is no loop whose pages should begin short. */
static bool is_ranked_count(struct pl_runner *runner, const struct pl_operation *query)
{
    const struct pl_asked_walk *asked = &query->asked.walk;
    const struct pl_index *index = asked->select == PL_SELECT_COUNT ? index_of(runner, query) : NULL;

    return index != NULL && index->is_ranked && query->asked.filter_text.len == 0 && asked->limit == 0 &&
           !asked->has_start_key;
}

/* A loop sees the writes that were made before it began, so that it does not meet the rows that its own body writes. */
static uint32_t count_visible_writes(const struct pl_runner *runner, const struct pl_operation *walk)
{
    struct pl_iteration *loop = walk->asked.iteration;

    if (loop == NULL)
        return runner->buffer.added_count;
    if (loop->run_seed != runner->reads.seed)
        *loop = (struct pl_iteration){ .run_seed = runner->reads.seed,
                                       .write_count = runner->buffer.added_count };
    return loop->write_count;
}

static int run_query(struct pl_runner *runner, struct pl_operation *query, uint32_t write_count)
{
    bool reads_ahead;
    int rc;

    if (is_ranked_count(runner, query))
        query->asked.iteration = NULL;
    reads_ahead = query->asked.iteration != NULL && !query->asked.unvalidated && !runner->one_state.is_final;
    if (!query->asked.unvalidated)
        query->plan.read_set = &runner->reads;
    if (reads_ahead)
        pl_read_ahead_begin(&runner->ahead, query);
    rc = write_count == 0 ? pl_migrate_and_run(runner->executor, query)
                          : pl_runner_query_with_writes(runner, query, write_count);
    if (rc == 0 && reads_ahead)
        pl_read_ahead_end(&runner->ahead, query);
    return rc != 0 ? rc : check_read_set(runner, query);
}

static int commit_nothing(struct pl_runner *runner, struct pl_claim claim)
{
    struct pl_commit nothing = { .claim = claim };
    struct pl_operation op;
    int rc;

    pl_operation_init(&op, PL_OP_COMMIT);
    op.plan.commit = &nothing;
    rc = pl_executor_run(runner->executor, &op);
    pl_operation_deinit(&op);
    return rc;
}

/* A query sees only applied writes. An empty commit returns when all commits before it are applied. */
static int wait_for_earlier_commits(struct pl_runner *runner, struct pl_operation *walk)
{
    struct pl_claim claim = claim_tables(runner, walk);

    if (claim.tables == 0 || (runner->awaited_tables & pl_claim_bit(walk->asked.table_name)) != 0)
        return 0;
    runner->awaited_tables = runner->claimed_tables;
    return commit_nothing(runner, claim);
}

/*
 * A slow search of a text has most likely waited for a load, and a slow lookup for the leaders of its two groups. That is no fault of
 * the function, so it does not count against the time limit. The sum is bounded, so that an endless loop of such reads still ends.
 */
static int run_excused(struct pl_runner *runner, struct pl_operation *read,
                       int (*run)(struct pl_runner *runner, struct pl_operation *read))
{
    enum { SLOW_MS = 50, EXCUSED_MS = 10000 };
    struct pl_executor *executor = runner->executor;
    uint64_t began_ns = pl_clock_monotonic_ns(&executor->clock), excused_ns = executor->excused_ns;
    int rc = run(runner, read);
    uint64_t took_ns = pl_clock_monotonic_ns(&executor->clock) - began_ns;

    if (took_ns >= SLOW_MS * PL_MS_NS && runner->slow_reads_ns < EXCUSED_MS * PL_MS_NS) {
        runner->slow_reads_ns += took_ns;
        executor->excused_ns = excused_ns + took_ns;
    }
    return rc;
}

static int run_in_store(struct pl_runner *runner, struct pl_operation *walk)
{
    return pl_migrate_and_run(runner->executor, walk);
}

static int run_lookup(struct pl_runner *runner, struct pl_operation *get)
{
    int rc = wait_for_earlier_commits(runner, get);

    if (rc == 0)
        rc = run_excused(runner, get, pl_runner_look_up);
    return rc != 0 ? rc : check_read_set(runner, get);
}

/* A trigger has no result, and a run that has written will fail. A search may lag. */
static bool needs_one_state(const struct pl_runner *runner, const struct pl_operation *walk)
{
    return runner->options.has_result && runner->buffer.count == 0 && !walk->asked.unvalidated &&
           walk->name != PL_OP_SEARCH;
}

static int run_in_one_state(struct pl_runner *runner, struct pl_operation *walk)
{
    int rc = pl_one_state_begin_page(runner, walk);

    if (rc != 0)
        return rc;
    unlock(runner); /* or else exclusive runs would wait for a long scan */
    rc = run_in_store(runner, walk);
    if (rc == 0)
        pl_one_state_end_page(runner, walk);
    return rc;
}

static int run_walk(struct pl_runner *runner, struct pl_operation *walk, struct pl_call_site site)
{
    uint32_t write_count = count_visible_writes(runner, walk);
    int rc = wait_for_earlier_commits(runner, walk);

    if (write_count > 0 && !pl_write_buffer_has_table(&runner->buffer, walk->asked.table_name, write_count))
        write_count = 0;
    if (rc != 0)
        return rc;
    runner->has_scan |= walk->name != PL_OP_QUERY;
    if (walk->asked.unvalidated || !can_be_validated(runner, walk))
        note_unvalidated(runner);
    if (can_be_validated(runner, walk))
        return run_query(runner, walk, write_count);
    if (needs_one_state(runner, walk))
        rc = run_in_one_state(runner, walk);
    else
        rc = walk->asked.text != NULL ? run_excused(runner, walk, run_in_store) : run_in_store(runner, walk);
    if (rc == 0 && write_count > 0)
        rc = exceed_limit(
            runner, walk,
            walk->asked.text != NULL
                ? "a search cannot see the transaction's own writes: run it before them"
                : "a query, scan or count cannot see the transaction's own writes: run it before "
                  "them, or use db:get");
    if (rc == 0 && runner->options.strict && !walk->asked.unvalidated) {
        pl_operation_refuse(
            walk, 0,
            "a %s that writes cannot rely on %s, because "
            "concurrent writes to them are not detected: use db:get, or pass unvalidated = true",
            runner->options.actor == PL_ACTOR_TRIGGER ? "trigger" : "procedure",
            walk->asked.text != NULL ? "a search" : "a scan, a table's count or a global index");
        pl_commit_explain(walk, site, PL_EINVALID, &runner->unvalidated);
    }
    return rc;
}

/* ---- requests --------------------------------------------------------------------------------------- */

static int forbid(struct pl_runner *runner, struct pl_operation *request, struct pl_call_site site,
                  const char *message)
{
    pl_operation_refuse(request, PL_EINVALID, "%s", message);
    fail_run(runner, request, PL_EINVALID, site);
    return PL_EINVALID;
}

static int dispatch(struct pl_runner *runner, struct pl_operation *request, struct pl_call_site site)
{
    switch (request->name) {
    case PL_OP_GET:
        return pl_operation_is_lookup(request) ? run_lookup(runner, request) : run_get(runner, request);
    case PL_OP_BATCH_GET:
    case PL_OP_TRANSACT_GET:
        return run_gets(runner, request);
    case PL_OP_QUERY:
    case PL_OP_SCAN:
    case PL_OP_SEARCH:
        return run_walk(runner, request, site);
    case PL_OP_PUT:
    case PL_OP_UPDATE:
    case PL_OP_DELETE:
    case PL_OP_BATCH_WRITE:
    case PL_OP_TRANSACT_WRITE:
        if (runner->options.is_live)
            return forbid(runner, request, site,
                          "a live read cannot write: use a plain call for this procedure");
        return buffer_write(runner, request, site);
    default:
        return forbid(runner, request, site,
                      request->name == PL_OP_CALL
                          ? "db:call is not allowed inside a transaction: call the Lua function directly"
                          : "only items can be read and written inside a transaction");
    }
}

/* A function may handle only a failed condition or a refusal. It could mistake any other error for an absent item. */
static void note_error(void *state, const struct pl_operation *request, int rc, struct pl_call_site site)
{
    struct pl_runner *runner = state;
    int cause = cause_of(request, rc);
    bool is_refusal = cause == PL_ECONDITION || cause == PL_EREJECTED;

    if ((runner->options.waits_for_indexes && pl_prepare_met_backfill(request, rc)) ||
        (runner->options.is_live &&
         pl_prepare_met_other_tables(request, rc, runner->executor->tables(runner->executor))))
        fail_run(runner, request, PL_EOVERLOAD, site);
    else if (runner->exceeds_limit || !is_refusal)
        fail_run(runner, request, rc, site);
}

static void note_guesses(struct pl_guesses *guesses, struct pl_operation *request, struct pl_call_site site)
{
    uint32_t count;
    const struct pl_operation *parts = pl_request_parts(request, &count);

    for (const struct pl_operation *part = parts; part < parts + count; part++)
        if (part->name == PL_OP_GET)
            pl_guesses_note(guesses, site, part->asked.table_name,
                            part->reply.has_item ? part->reply.item : (struct pl_item){ 0 });
}

static int run_request(void *state, struct pl_operation *request, struct pl_call_site site)
{
    struct pl_runner *runner = state;
    int rc;

    runner->paused_ms = 0;
    runner->features |= request->features;
    rc = runner->failure != 0 ? runner->failure : dispatch(runner, request, site);
    request->reply.rc = rc;
    if (runner->executor->excused_ns >= PL_MS_NS) {
        runner->paused_ms += (uint32_t)(runner->executor->excused_ns / PL_MS_NS);
        runner->executor->excused_ns %= PL_MS_NS;
    }
    if (rc == 0 && runner->executor->guesses != NULL)
        note_guesses(runner->executor->guesses, request, site);
    if (rc == 0)
        return 0;
    note_error(runner, request, rc, site);
    if (runner->failure == 0)
        return rc;
    runner->aborted = true;
    request->reply.has_item = false;
    return pl_operation_fail(request, runner->failure, &runner->why);
}

bool pl_runner_wait(void *state, int64_t until_ms)
{
    struct pl_runner *runner = state;
    struct pl_wait *wait = runner->options.wait;

    if (wait == NULL || runner->failure != 0 || (until_ms != 0 && until_ms <= wait->began_ms) ||
        pl_clock_monotonic_ns(&wait->clock) >= wait->deadline_ns)
        return false;
    wait->is_wanted = runner->aborted = true;
    wait->until_ms = until_ms;
    wait->used_bytes += sizeof runner->why + runner->reads.entries.len + runner->buffer.size_bytes;
    runner->failure = pl_reason_set(&runner->why, PL_EINPROGRESS, PL_WORDS_CALL_WAITS);
    return true;
}

/* ---- the beginning and the end ---------------------------------------------------------------------- */

/*
 * The seed also identifies a run, for its claim and for the writes that its loops see. A live read without conflicts has
 * neither. Such runs share one seed, so that their read sets can be compared.
 */
static uint64_t choose_seed(struct pl_runner *runner)
{
    if (runner->first_seed == 0)
        runner->first_seed = pl_random_next(&runner->executor->random);
    return runner->first_seed +
           (runner->options.is_live && runner->options.conflicts == 0 ? 0 : ++runner->run_count);
}

static const struct pl_tables *newest_tables(void *state)
{
    struct pl_runner *runner = state;

    return runner->executor->tables(runner->executor);
}

struct pl_db_callbacks pl_runner_begin(struct pl_runner *runner, const struct pl_runner_options *options)
{
    struct pl_executor *executor = runner->executor;

    runner->options = *options;
    runner->exceeds_limit = runner->aborted = runner->has_dry_run = runner->has_scan = false;
    runner->has_unvalidated = false;
    runner->failure = 0;
    runner->features = runner->refusal_hash = 0;
    runner->slow_reads_ns = 0;
    runner->ahead = (struct pl_read_ahead){ 0 };
    executor->migration_wait_ns = executor->excused_ns = executor->suspended_ns = 0;
    runner->unvalidated.text[0] = '\0';
    runner->reads.seed = choose_seed(runner);
    /* A run that fails or waits may still be validated, so every other one is exclusive. */
    if (options->wants_snapshot && options->conflicts % 2 == 1 && has_conflicts_on_worker(runner, 1))
        pl_one_state_pin(runner);
    if (executor->run_lock != NULL && runner->one_state.tables == NULL && !is_spread(runner))
        runner->lock_generation =
            pl_run_lock_acquire(executor->run_lock, options->conflicts >= EXCLUSIVE_AFTER_CONFLICTS);
    return (struct pl_db_callbacks){ .run = run_request,
                                     .refused = note_refused_write,
                                     .failed = note_error,
                                     .tables = newest_tables,
                                     .state = runner,
                                     .aborted = &runner->aborted,
                                     .paused_ms = &runner->paused_ms,
                                     .is_transaction = true };
}

int pl_runner_outcome(struct pl_runner *runner, int rc, struct pl_reason *why)
{
    if (pl_buf_status(&runner->reads.entries) != 0) {
        pl_read_set_clear(&runner->reads); /* its last entry is incomplete */
        return pl_reason_set(why, PL_ENOMEM, "%s", pl_error_sentence(PL_ENOMEM));
    }
    if (runner->failure != 0 && !pl_runner_has_own_refusal(runner, rc, why))
        return pl_reason_copy(why, runner->failure, &runner->why);
    if (rc == 0 && runner->buffer.count > 0 && runner->unvalidated.text[0] != '\0')
        return pl_reason_set(why, PL_EINVALID, "%s", runner->unvalidated.text);
    runner->paused_ms = 0;
    return pl_one_state_conclude(runner, rc, why);
}

void pl_runner_suspend(struct pl_runner *runner)
{
    runner->is_suspended =
        runner->lock_generation != 0 && runner->options.conflicts < EXCLUSIVE_AFTER_CONFLICTS;
    if (runner->is_suspended)
        unlock(runner);
}

void pl_runner_resume(struct pl_runner *runner)
{
    if (runner->is_suspended)
        runner->lock_generation = pl_run_lock_acquire(runner->executor->run_lock, false);
    runner->is_suspended = false;
}

void pl_runner_end(struct pl_runner *runner)
{
    unlock(runner);
    pl_one_state_end(runner);
    runner->options.history = NULL;
    runner->claimed_tables = runner->awaited_tables = 0;
    pl_write_buffer_clear(&runner->buffer);
    pl_arena_reset(&runner->arena);
    pl_read_set_clear(&runner->reads);
    runner->executor->wait(runner->executor); /* so that the next run sees the newest tables */
}

/* If that commit fails, the shard has lost its lead or failed, and the claim expires by itself. */
void pl_runner_abandon(struct pl_runner *runner)
{
    unlock(runner);
    if (runner->claimed_tables != 0)
        (void)commit_nothing(runner, end_claim(runner));
    pl_runner_end(runner);
}

static struct pl_commit_history history_of(const struct pl_runner *runner)
{
    struct pl_commit_history history = { 0 };

    if (runner->options.history == NULL || runner->options.conflicts == 0)
        return history;
    history = *runner->options.history;
    history.conflicts = runner->options.conflicts;
    return history;
}

int pl_runner_commit(struct pl_runner *runner, struct pl_operation *op, struct pl_reason *why)
{
    struct pl_commit commit = { .reads = pl_buf_view(&runner->reads.entries),
                                .seed = runner->reads.seed,
                                .claim = end_claim(runner),
                                .history = history_of(runner) };

    op->features |= runner->features;
    op->plan.commit = &commit;
    op->children = runner->buffer.writes;
    op->child_count = runner->buffer.count;
    runner->executor->submit(runner->executor, op);
    unlock(runner);
    runner->executor->wait(runner->executor);
    if (op->reply.rc != 0)
        pl_reason_copy(why, op->reply.rc, op->reply.why);
    runner->exceeds_limit = runner->exceeds_limit || commit.exceeds_limit;
    if (runner->options.history != NULL)
        *runner->options.history = commit.history;
    op->plan.commit = NULL;
    op->child_count = 0;
    pl_runner_end(runner);
    return op->reply.rc;
}

int pl_runner_rollback(struct pl_runner *runner, int rc, struct pl_reason *why)
{
    struct pl_operation op;

    pl_write_buffer_clear(&runner->buffer);
    if (runner->reads.item_count > 0 && !pl_runner_is_transient(rc)) {
        pl_operation_init(&op, PL_OP_COMMIT);
        if (pl_runner_commit(runner, &op, why) != 0)
            rc = op.reply.rc;
        pl_operation_deinit(&op);
    }
    pl_runner_end(runner);
    return rc;
}

int pl_runner_hand_over(struct pl_runner *runner, struct pl_operation *op, int rc,
                        const struct pl_reason *why)
{
    struct pl_write_buffer *buffer = &runner->buffer;
    struct pl_commit *commit = op->plan.commit;
    const char *message = rc == 0 ? "" : pl_reason_text(why, rc);
    struct pl_item details;

    if (rc != 0)
        pl_write_buffer_clear(buffer);
    *commit =
        (struct pl_commit){ .reads = pl_arena_copy(&op->arena, pl_buf_view(&runner->reads.entries)),
                            .seed = runner->reads.seed,
                            .claim = end_claim(runner),
                            .direct = commit->direct,
                            .remote = commit->remote,
                            .wait = commit->wait,
                            .history = history_of(runner),
                            .failure = rc,
                            .message =
                                pl_arena_copy(&op->arena, pl_bytes(message, strlen(message) + 1)).data };
    if (rc != 0 && pl_reason_details(why, rc, &details)) {
        commit->details = pl_arena_copy(&op->arena, details.bytes);
        if (commit->details.data == NULL)
            return PL_ENOMEM;
    }
    op->features |= runner->features;
    op->children = pl_arena_alloc(&op->arena, buffer->count * sizeof *op->children);
    if (commit->reads.data == NULL || commit->message == NULL || op->children == NULL)
        return PL_ENOMEM;
    for (; op->child_count < buffer->count; op->child_count++)
        op->children[op->child_count] = buffer->writes[op->child_count];
    buffer->count = 0;
    return 0;
}
