/* SPDX-License-Identifier: MIT */
#include "ring.h"

#include "engine/execute/prepare.h"
#include "model/caller.h"
#include "model/record.h"
#include "node/procedure/due_item.h"
#include "node/worker/due_calls.h"

#include <stdarg.h>

/*
 * Each leader has a server's dispatcher, whose calls take their items as a server's runs do. In place of Lua, direct runs write down
 * the *fate* of each call in the same transaction, mostly in another group:
 *
 *     a plan    schedules the call Id under one of a few keys, or none    adds Planned to its fate, and Cancelled to that of the old one
 *     a run     takes the call's item                                     adds Ran to its fate
 */
constexpr uint64_t OWNERS = 12;
constexpr uint64_t PROCEDURES = 2;
constexpr uint64_t PLAN_PAUSE_MS = 25;
constexpr uint64_t DELAY_MS_MAX = 500;
constexpr uint64_t QUEUED_MS_MAX = 20;
constexpr uint64_t POLL_MS = 200;
/* The calls whose Id is a multiple of these. */
constexpr uint64_t FAILS_ONCE = 8;
constexpr uint64_t FAILS_ALWAYS = 16;
constexpr size_t WRITES_MAX = 3;
constexpr size_t TEXT_BYTES = 160;

struct ring_dispatcher {
    struct pl_due_calls *calls;
    uint64_t term, due_ms;
    struct pl_operation_queue queued; /* as for the workers of a server */
};

struct run {
    struct ring_errand errand;
    struct pl_direct_runner runner;
    struct pl_operation *submitted; /* by the dispatcher; NULL: this is a plan */
    uint64_t owner, procedure;
    uint64_t id; /* that a plan schedules; 0: it only cancels */
    int64_t at_ms;

    /* During a direct run. */
    struct pl_operation *op;
    const struct pl_direct_view *view;
    struct pl_read_context context;
};

static struct ring *ring_of_run(const struct run *run)
{
    return ring_of(run->errand.port->node->machine);
}

/* ---- requests of a run -------------------------------------------------------------------------------- */

static void prepare(struct run *run, struct pl_operation *request)
{
    if (pl_prepare(request, run->view->tables, RING_PARTITIONS) != 0)
        RING_FAIL(ring_of_run(run), "a request is wrong: %s", pl_reply_sentence(&request->reply));
}

static struct pl_operation *add_write(struct run *run, enum pl_operation_name name, const char *table)
{
    struct pl_operation *write = &run->op->children[run->op->child_count++];

    pl_operation_init(write, name);
    write->asked.table_name = pl_str(table);
    write->asked.params.literals = true;
    return write;
}

/* A server would go on with a worker where this gives up. */
static int get(struct run *run, struct pl_operation *request)
{
    prepare(run, request);
    if (!pl_direct_view_owns(run->view, request->plan.partition))
        return PL_ECONFLICT;
    request->plan.read_set = &run->errand.read_set;
    return pl_read(&run->context, request);
}

static int run_request(void *state, struct pl_operation *request, struct pl_call_site)
{
    struct run *run = state;
    struct pl_operation *write;

    if (request->name == PL_OP_GET)
        return get(run, request);
    write = add_write(run, request->name, RING_CALLS_TABLE);
    write->asked.item = request->asked.item;
    write->asked.item.bytes = pl_arena_copy(&write->arena, request->asked.item.bytes);
    prepare(run, write);
    return 0;
}

[[gnu::format(printf, 2, 3)]] static void ask_for(struct pl_operation *request, const char *format, ...)
{
    char json[TEXT_BYTES];
    va_list args;

    va_start(args, format);
    vsnprintf(json, sizeof json, format, args);
    va_end(args);
    ring_read_item(request, json);
}

static void add_to_fate(struct run *run, uint64_t id, const char *update)
{
    struct pl_operation *write = add_write(run, PL_OP_UPDATE, RING_FATES_TABLE);

    ask_for(write, "{\"Id\":%llu}", (unsigned long long)id);
    write->asked.update_text = pl_str(update);
    prepare(run, write);
}

static uint64_t id_of(struct pl_item item)
{
    struct pl_value args;

    if (!pl_item_find(item, pl_str(PL_SCHEDULE_ARGS), &args))
        abort();
    return ring_number_in((struct pl_item){ args.payload }, "Id");
}

/* ---- the two functions -------------------------------------------------------------------------------- */

static int plan(struct run *run)
{
    unsigned owner = (unsigned)run->owner, procedure = (unsigned)run->procedure;
    struct pl_operation old, *write;
    int rc;

    pl_operation_init(&old, PL_OP_GET);
    old.asked.table_name = pl_str(RING_CALLS_TABLE);
    ask_for(&old, "{\"Owner\":%u,\"Call\":\"p%u/k\"}", owner, procedure);
    rc = get(run, &old);
    if (rc == 0 && old.reply.has_item)
        add_to_fate(run, id_of(old.reply.item), "ADD Cancelled 1");
    pl_operation_deinit(&old);
    if (rc != 0)
        return rc;
    write = add_write(run, run->id != 0 ? PL_OP_PUT : PL_OP_DELETE, RING_CALLS_TABLE);
    if (run->id == 0) {
        ask_for(write, "{\"Owner\":%u,\"Call\":\"p%u/k\"}", owner, procedure);
    } else {
        ask_for(write,
                "{\"Owner\":%u,\"Call\":\"p%u/k\",\"Args\":{\"Id\":%llu},\"At\":%llde-3,\"Retries\":1}",
                owner, procedure, (unsigned long long)run->id, (long long)run->at_ms);
        add_to_fate(run, run->id, "ADD Planned 1");
    }
    prepare(run, write);
    return 0;
}

static int run_call(struct run *run)
{
    const struct pl_due_call *due = run->submitted->asked.caller->due;
    uint64_t id = ring_number_in(run->submitted->asked.item, "Id");
    struct pl_scheduled_call call;
    bool must_run;
    int rc = pl_due_item_take(due, &(struct pl_db_callbacks){ .run = run_request, .state = run }, &must_run);

    ring_of_run(run)->events[RING_IDLE_RUNS] += rc == 0 && run->op->child_count == 0;
    if (!must_run)
        return rc;
    (void)pl_schedule_read(due->item, &call);
    if (pl_clock_wall_ms(&run->context.clock) < call.at_ms)
        RING_FAIL(ring_of_run(run), "call %llu runs early", (unsigned long long)id);
    if (id % FAILS_ALWAYS == 0 || (id % FAILS_ONCE == 0 && call.attempts == 0))
        return PL_ESCRIPT;
    add_to_fate(run, id, "ADD Ran 1");
    return 0;
}

static void drop_writes(struct pl_operation *op)
{
    while (op->child_count > 0)
        pl_operation_deinit(&op->children[--op->child_count]);
}

static int run_directly(struct pl_direct_runner *runner, struct pl_operation *op,
                        const struct pl_direct_view *view)
{
    struct run *run = pl_container_of(runner, struct run, runner);
    struct pl_run_budget budget = { .work_left = INT64_MAX };
    struct pl_read_overlay overlay = { .inflight = view->data->inflight,
                                       .fronts = view->fronts,
                                       .budget = &budget };
    struct pl_commit *commit = &run->errand.commit;
    int rc;

    if (pl_tables_find(view->tables, pl_str(RING_CALLS_TABLE)) == NULL)
        return PL_ECONFLICT;
    run->op = op;
    run->view = view;
    run->context = (struct pl_read_context){ .snapshot = view->data->snapshot,
                                             .overlay = &overlay,
                                             .partition_count = RING_PARTITIONS,
                                             .clock = run->errand.port->node->machine->clock };
    op->children = pl_arena_alloc(&op->arena, WRITES_MAX * sizeof *op->children);
    pl_read_set_clear(&run->errand.read_set);
    rc = run->submitted != NULL ? run_call(run) : plan(run);
    pl_read_context_deinit(&run->context);
    pl_buf_deinit(&overlay.records);
    if (rc != 0)
        drop_writes(op);
    *commit = (struct pl_commit){ .reads = pl_buf_view(&run->errand.read_set.entries),
                                  .failure = rc == PL_ESCRIPT ? rc : 0,
                                  .message = rc == PL_ESCRIPT ? "it has failed" : "",
                                  .direct = runner,
                                  .history = commit->history };
    return rc == PL_ESCRIPT ? 0 : rc;
}

/* ---- a leader's runs ---------------------------------------------------------------------------------- */

/* A plan is not repeated, so its fate shows whether it has taken effect. */
static void finish(struct ring_errand *errand, const struct pl_operation *op)
{
    struct run *run = pl_container_of(errand, struct run, errand);

    if (run->submitted == NULL)
        return;
    run->submitted->reply.rc = op->reply.rc;
    run->submitted->done(run->submitted);
    errand->port->dispatcher->due_ms = 0;
}

static void start(struct ring_port *port, struct run asked)
{
    struct ring_errand *errand;
    struct pl_operation *op = ring_server_begin(port, PL_OP_CALL, sizeof asked, &errand);
    struct run *run = pl_container_of(errand, struct run, errand);

    asked.errand = (struct ring_errand){ .finish = finish, .port = port, .commit.direct = &run->runner };
    asked.runner.run = run_directly;
    *run = asked;
    op->asked.procedure = pl_str(asked.submitted != NULL ? "run" : "plan");
    while (op->plan.partition + 1 < RING_PARTITIONS &&
           ring_of_run(run)->partitions[op->plan.partition].owner != port->group)
        op->plan.partition++;
    ring_server_run(op);
}

static void start_plan(struct ring *ring, struct ring_port *port)
{
    int64_t delay_ms = ring_chance(ring, 4) == 0 ? 0 : (int64_t)ring_chance(ring, DELAY_MS_MAX);
    struct run asked = { .at_ms = pl_clock_wall_ms(&port->node->machine->clock) + delay_ms };

    asked.owner = ring_chance(ring, OWNERS);
    asked.procedure = ring_chance(ring, PROCEDURES);
    asked.id = ring_chance(ring, 5) == 0 ? 0 : ++ring->requests;
    start(port, asked);
}

void ring_schedule_take_call(struct ring_port *port, struct pl_operation *call)
{
    pl_operation_queue_push(&port->dispatcher->queued, call);
}

static struct ring_dispatcher *dispatcher_of(struct ring_port *port)
{
    if (port->dispatcher == NULL && (port->dispatcher = calloc(1, sizeof *port->dispatcher)) != NULL)
        port->dispatcher->calls = pl_due_calls_new(port->node->machine->clock, false);
    if (port->dispatcher == NULL || port->dispatcher->calls == NULL)
        abort();
    return port->dispatcher;
}

void ring_schedule_pass_ms(struct replica *replica)
{
    struct ring *ring = ring_of(replica->machine);
    struct ring_port *port = ring_port_of(ring_node_of(replica->machine), replica->group);
    struct ring_dispatcher *dispatcher = dispatcher_of(port);
    struct pl_due_source source = { port->router, pl_shard_due_notes(replica->shard), RING_PARTITIONS, NULL };
    uint64_t term = pl_lead_term(pl_shard_lead(replica->shard));

    if (term != dispatcher->term || (term != 0 && (ring->machines.now_ms >= dispatcher->due_ms ||
                                                   !pl_due_notes_are_empty(source.notes)))) {
        uint64_t wait_ms = pl_due_calls_dispatch(dispatcher->calls, source, term);

        dispatcher->term = term;
        dispatcher->due_ms = ring->machines.now_ms + (wait_ms < POLL_MS ? wait_ms : POLL_MS);
    }
    if (dispatcher->queued.first != NULL && ring_chance(ring, QUEUED_MS_MAX / 2) == 0)
        while (dispatcher->queued.first != NULL)
            start(port, (struct run){ .submitted = pl_operation_queue_pop(&dispatcher->queued) });
    if (term != 0 && ring->schema.has_accounts && !ring->machines.healed &&
        ring_chance(ring, PLAN_PAUSE_MS) == 0)
        start_plan(ring, port);
}

bool ring_schedule_finished(struct replica *replica, struct pl_operation *op)
{
    struct ring_port *port = ring_port_of(ring_node_of(replica->machine), replica->group);

    if (op->name != PL_OP_GET || !pl_bytes_equal(op->asked.table_name, pl_str(RING_CALLS_TABLE)))
        return false;
    pl_router_returned(port->router, op);
    port->dispatcher->due_ms = 0;
    return true;
}

void ring_schedule_free(struct ring_dispatcher *dispatcher)
{
    if (dispatcher != NULL)
        pl_due_calls_free(dispatcher->calls);
    free(dispatcher);
}

/* ---- in the end --------------------------------------------------------------------------------------- */

/* Returns the sum of what `visit` returns for the items of a table in a partition. */
static uint64_t sum_items(struct replica *owner, uint16_t partition, const char *name,
                          uint64_t (*visit)(struct ring *ring, struct pl_item item))
{
    struct pl_keyspace space = { PL_KIND_ITEM, pl_tables_find(owner->tables, pl_str(name))->id,
                                 RING_PARTITIONS };
    struct pl_bytes key, record;
    struct pl_key first;
    struct pl_item item;
    uint64_t sum = 0;
    int rc = pl_snapshot_renew(owner->snapshot);

    pl_key_partition_start(&first, &space, partition, 0);
    if (rc == 0)
        rc = pl_snapshot_seek(owner->snapshot, pl_key_view(&first), &key, &record);
    for (; rc == 0 && pl_key_in_partition(key, &space, partition);
         rc = pl_snapshot_next(owner->snapshot, &key, &record))
        if (pl_record_find(record, pl_str(""), &item))
            sum += visit(ring_of(owner->machine), item);
    pl_snapshot_reset(owner->snapshot);
    return sum;
}

static uint64_t count_pending(struct ring *, struct pl_item item)
{
    return !pl_item_find(item, pl_str(PL_SCHEDULE_DEAD_AT), &(struct pl_value){ 0 });
}

bool ring_schedule_is_pending(struct replica *owner, uint16_t partition)
{
    return sum_items(owner, partition, RING_CALLS_TABLE, count_pending) > 0;
}

static uint64_t hash_id(uint64_t id)
{
    return pl_key_hash(pl_bytes(&id, sizeof id));
}

static uint64_t hash_dead_letter(struct ring *ring, struct pl_item item)
{
    if (id_of(item) % FAILS_ALWAYS != 0)
        RING_FAIL(ring, "call %llu is a dead letter without a cause", (unsigned long long)id_of(item));
    ring->events[RING_DEAD_CALLS]++;
    return hash_id(id_of(item));
}

static uint64_t hash_open_fate(struct ring *ring, struct pl_item fate)
{
    uint64_t id = ring_number_in(fate, "Id"),
             ends = ring_number_in(fate, "Ran") + ring_number_in(fate, "Cancelled");

    if (ends > ring_number_in(fate, "Planned"))
        RING_FAIL(ring, "call %llu has run twice, or after it was cancelled", (unsigned long long)id);
    ring->events[RING_SCHEDULED]++;
    ring->events[RING_UNSCHEDULED] += ring_number_in(fate, "Cancelled");
    return ends == 0 ? hash_id(id) : 0;
}

void ring_schedule_check(struct ring *ring, struct replica *const owners[RING_PARTITIONS])
{
    uint64_t sum = 0;

    for (uint16_t p = 0; p < (uint16_t)RING_PARTITIONS; p++)
        sum += sum_items(owners[p], p, RING_FATES_TABLE, hash_open_fate) -
               sum_items(owners[p], p, RING_CALLS_TABLE, hash_dead_letter);
    if (sum != 0)
        RING_FAIL(ring, "a scheduled call is lost");
}
