/* SPDX-License-Identifier: MIT */
#include "node/worker/scout.h"

#include "base/crash.h"
#include "engine/execute/prepare.h"
#include "engine/execute/prepare_transaction.h"
#include "engine/script/library/run_context.h"
#include "model/live_read.h"
#include "model/wire.h"
#include "node/procedure/callers.h"
#include "node/procedure/read_ahead.h"
#include "node/procedure/write_buffer.h"

enum {
    FIRST_PAGE_ITEMS = 128,
    RECENT_READS = 64,
    REPEATS_FREE = 4,
    REPEATS_PER_READ = 4, /* each further read allows so many repeats of earlier ones */
};

struct run {
    struct pl_scout *scout;
    const struct pl_tables *tables;
    uint32_t partition_count;
    struct pl_remote_reads *reads;
    struct pl_buf request; /* of the current query */
    const struct pl_scout_source *source;
    uint64_t extra_work;
    uint64_t recent_reads[RECENT_READS]; /* hashes of keys and queries */
    int64_t repeats_left;
    bool may_wait, is_aborted;
};

void pl_scout_deinit(struct pl_scout *scout)
{
    pl_guesses_deinit(&scout->guesses);
    pl_peek_deinit(&scout->peek);
}

bool pl_scout_is_remote(const struct pl_scout *scout, uint16_t partition)
{
    const struct pl_replica *replica = scout->options->attachments->replica;

    return pl_routing_table_route(replica->routing, partition, 0).group != replica->group;
}

/* A stored item may be read again and again. A guess or a query may be the condition of a loop that never ends here. */
static void note_read(struct run *run, struct pl_bytes key, bool may_repeat)
{
    uint64_t hash = pl_key_hash(key), *recent = &run->recent_reads[hash % RECENT_READS];

    if (*recent != hash)
        run->repeats_left += REPEATS_PER_READ;
    else if (!may_repeat)
        run->is_aborted |= --run->repeats_left < 0;
    *recent = hash;
}

static void extend_budget(struct run *run)
{
    const struct pl_scout_source *source = run->source;

    if (source->budget->work_left < 0 || run->extra_work + source->work_per_read > source->extra_work_max)
        return;
    run->extra_work += source->work_per_read;
    source->budget->work_left += (int64_t)source->work_per_read;
}

/* NULL: there is no answer yet. */
static const struct pl_item *want(struct run *run, const struct pl_operation *part,
                                  const struct pl_place *place, uint16_t partition)
{
    bool is_query = part->name == PL_OP_QUERY;
    const struct pl_remote_read *read = pl_remote_reads_find(run->reads, place, is_query);

    if (read == NULL && pl_remote_reads_allow(part->plan.table)) {
        run->is_aborted |= !pl_remote_reads_add(run->reads, place, is_query, partition);
        extend_budget(run);
    }
    return read != NULL && read->is_answered ? &read->answer : NULL;
}

static struct pl_item read_item(struct run *run, struct pl_operation *part, struct pl_call_site site)
{
    struct pl_scout *scout = run->scout;
    const struct pl_item *known = NULL;
    struct pl_item item;

    if (pl_scout_is_remote(scout, part->plan.partition))
        known = want(run, part, &part->plan.place, part->plan.partition);
    else if (pl_peek_item(&scout->peek, &part->plan.place, &item) == 0)
        known = &item;
    note_read(run, part->plan.place.key, known != NULL && part->name == PL_OP_GET);
    if (known != NULL) {
        pl_guesses_note(&scout->guesses, site, part->plan.table->name, *known);
        return *known;
    }
    item = pl_guesses_get(&scout->guesses, site, part->plan.table->name);
    if (item.bytes.data != NULL)
        item.bytes = pl_arena_copy(&part->arena, item.bytes);
    return item;
}

static int prepare(const struct run *run, struct pl_operation *request)
{
    if (request->name == PL_OP_BATCH_GET || request->name == PL_OP_BATCH_WRITE)
        return pl_prepare_batch(request, run->tables, run->partition_count);
    if (request->name == PL_OP_TRANSACT_GET || request->name == PL_OP_TRANSACT_WRITE)
        return pl_prepare_transaction(request, run->tables, run->partition_count);
    return pl_prepare(request, run->tables, run->partition_count);
}

/* Every condition holds, and a write returns the stored item. */
static int read_items(struct run *run, struct pl_operation *request, struct pl_call_site site)
{
    uint32_t count;
    struct pl_operation *parts = pl_request_parts(request, &count);
    int rc = prepare(run, request);

    if (!pl_run_budget_spend(run->scout->peek.overlay.budget,
                             (uint64_t)request->child_count * PL_WORK_OF_REQUEST))
        return PL_EOVERLOAD;
    for (struct pl_operation *part = parts; part < parts + count && rc == 0; part++) {
        struct pl_item item = read_item(run, part, site);

        if (part->name == PL_OP_GET || part->asked.returns != PL_RETURN_NONE)
            rc = pl_read_fetched(part, item);
        if (request->name == PL_OP_BATCH_GET && part->reply.has_item) {
            part->parent = request;
            rc = request->row(part, part->reply.item);
        }
    }
    return rc;
}

/* A real run never uses the fetched rows of a table or local index. They only lead the next scouting run to further keys. */
static int read_rows(struct run *run, struct pl_operation *query)
{
    const struct pl_item *answer;
    uint16_t partition;

    pl_buf_clear(&run->request);
    pl_wire_write_request(query, &run->request);
    if (pl_buf_status(&run->request) != 0 || prepare(run, query) != 0)
        return PL_EINVALID;
    note_read(run, pl_buf_view(&run->request), false);
    partition = pl_read_span(query, run->partition_count).first;
    if (query->asked.walk.select == PL_SELECT_COUNT &&
        (query->plan.index == NULL || !query->plan.index->global))
        return 0;
    if (!pl_scout_is_remote(run->scout, partition)) {
        pl_read_ahead_shorten(query, FIRST_PAGE_ITEMS);
        return pl_peek_query(&run->scout->peek, query);
    }
    answer = want(run, query, &(struct pl_place){ .key = pl_buf_view(&run->request) }, partition);
    return answer == NULL ? 0 : pl_wire_read_reply(answer->bytes, NULL, query, NULL);
}

static int dispatch(struct run *run, struct pl_operation *request, struct pl_call_site site)
{
    switch (request->name) {
    case PL_OP_QUERY:
        return read_rows(run, request);
    case PL_OP_GET: /* a lookup is never fetched ahead, and finds nothing here */
        return pl_operation_is_lookup(request) ? prepare(run, request) : read_items(run, request, site);
    case PL_OP_BATCH_GET:
    case PL_OP_TRANSACT_GET:
        return read_items(run, request, site);
    case PL_OP_PUT:
    case PL_OP_UPDATE:
    case PL_OP_DELETE:
    case PL_OP_BATCH_WRITE:
    case PL_OP_TRANSACT_WRITE:
        return pl_write_is_blind(request) ? 0 : read_items(run, request, site);
    case PL_OP_SCAN:
        return 0;
    default:
        return PL_EINVALID;
    }
}

static int run_request(void *state, struct pl_operation *request, struct pl_call_site site)
{
    struct run *run = state;

    pl_snapshot_release_values(run->scout->peek.context.snapshot);
    request->reply.rc = dispatch(run, request, site);
    run->is_aborted |= request->reply.rc != 0;
    return request->reply.rc;
}

static void ignore_refusal(void *state, const struct pl_operation *request, int rc, struct pl_call_site site)
{
    (void)state, (void)request, (void)rc, (void)site;
}

static bool ends_at_wait(void *state, int64_t until_ms)
{
    (void)until_ms;
    return ((struct run *)state)->may_wait;
}

static bool ends_at_errand(struct pl_run_context *context, struct pl_errand *errand)
{
    (void)context, (void)errand;
    return false;
}

/* It reads the session, so that this is fetched too, and takes it for valid. False: the run has ended. */
static bool assume_caller(const struct run *run, const struct pl_caller *caller,
                          const struct pl_db_callbacks *db)
{
    struct pl_session_check check = { .db = db, .tables = run->tables };

    if (caller == NULL)
        return true;
    db->context->id = caller->id;
    db->context->session = caller->session;
    db->context->address = caller->address;
    return pl_callers_check_session(caller, &check) == 0;
}

static void call_function(struct run *run, const struct pl_operation *call,
                          const struct pl_scout_source *source)
{
    struct pl_run_context context = { .run_errand = ends_at_errand };
    struct pl_db_callbacks db = { .run = run_request,
                                  .refused = ignore_refusal,
                                  .wait = ends_at_wait,
                                  .state = run,
                                  .context = &context,
                                  .aborted = &run->is_aborted,
                                  .skips_blind_writes = true };
    const struct pl_routine *routine;
    struct pl_arena arena = { 0 };
    struct pl_buf result = { 0 };
    struct pl_routine_call arguments = {
        .args = call->asked.item, .arena = &arena, .buf = &result, .budget = source->budget
    };
    struct pl_reason why = { 0 };
    struct pl_bytes printed;
    struct pl_crash_context running = { "procedure", .name = call->asked.procedure };
    const struct pl_crash_context *outer = pl_crash_set_context(&running);

    if (pl_operation_is_eval(call))
        (void)pl_eval(source->eval, call->asked.lua_source, &arguments, &db, &printed, &why);
    else if (pl_callers_find_routine(call, source->script, &arguments, &routine, &why) == 0 &&
             assume_caller(run, call->asked.caller, &db))
        (void)pl_script_call_routine(source->script, routine, &arguments, &db, &why);
    pl_crash_set_context(outer);
    pl_arena_deinit(&arena);
    pl_buf_deinit(&result);
}

uint64_t pl_scout_run(struct pl_scout *scout, const struct pl_operation *call,
                      const struct pl_scout_source *source)
{
    struct run run = { .scout = scout,
                       .tables = source->tables,
                       .partition_count = scout->options->attachments->partition_count,
                       .reads = call->plan.commit->remote,
                       .source = source,
                       .repeats_left = REPEATS_FREE,
                       .may_wait = call->plan.commit->wait != NULL && !pl_call_is_live(call) };
    int64_t work = source->budget->work_left;

    if (pl_peek_begin(&scout->peek, source->snapshot, run.partition_count, scout->options->clock,
                      source->budget) != 0)
        return 0;
    call_function(&run, call, source);
    pl_buf_deinit(&run.request);
    return (uint64_t)(work - source->budget->work_left) + run.extra_work;
}
