/* SPDX-License-Identifier: MIT */
#include "ring.h"

#include "base/timed_wait.h"
#include "engine/execute/prepare.h"

/*
 * A teller's function as a direct run (engine/execute/direct.h), in place of a procedure in Lua. It reads accounts of its own group,
 * and then writes. A waiting call first waits until its first account has reached a version.
 */
enum {
    WAKE_MS_MAX = 400
}; /* enough for a wave (engine/shard/calls/parked_calls.c) for each waiting teller */

static int take_row(struct pl_operation *op, struct pl_item item)
{
    ring_call_take_item(op->owner, item);
    return 0;
}

/* False: it belongs to another group. */
static bool read_account(struct ring_call_memory *memory, struct ring_read read,
                         const struct pl_direct_view *view, struct pl_read_context *context)
{
    struct pl_operation op;

    if (!pl_direct_view_owns(view, memory->ring->branch_partitions[read.account / RING_BRANCH_ACCOUNTS]))
        return false;
    pl_operation_init(&op, read.is_range ? PL_OP_QUERY : PL_OP_GET);
    ring_call_ask_to_read(&op, read.account, memory->call.uses_index);
    op.owner = &memory->call;
    op.row = take_row;
    op.plan.read_set = &memory->read_set;
    if (pl_prepare(&op, view->tables, RING_PARTITIONS) != 0 || pl_read(context, &op) != 0)
        RING_FAIL(memory->ring, "a direct run cannot read: %s", pl_reply_sentence(&op.reply));
    if (op.reply.has_item)
        ring_call_take_item(&memory->call, op.reply.item);
    pl_operation_deinit(&op);
    return true;
}

static bool read_accounts(struct ring_call_memory *memory, const struct pl_direct_view *view)
{
    struct pl_run_budget budget = { .work_left = INT64_MAX };
    struct pl_read_overlay overlay = { .inflight = view->data->inflight,
                                       .fronts = view->fronts,
                                       .budget = &budget };
    struct pl_read_context context = { .snapshot = view->data->snapshot,
                                       .overlay = &overlay,
                                       .partition_count = RING_PARTITIONS,
                                       .clock = memory->wait.clock };
    bool has_all = true;

    memset(memory->call.versions, 0, sizeof memory->call.versions);
    pl_read_set_clear(&memory->read_set);
    for (uint32_t i = 0; i < memory->call.read_count && has_all; i++)
        has_all = read_account(memory, memory->call.reads[i], view, &context);
    pl_read_context_deinit(&context);
    pl_buf_deinit(&overlay.records);
    return has_all;
}

static bool must_wait(const struct ring_call_memory *memory)
{
    const struct ring_call *call = &memory->call;

    return call->wait_ms > 0 && call->versions[call->reads[0].account] < call->awaited_version &&
           pl_clock_monotonic_ns(&memory->wait.clock) < memory->wait.deadline_ns;
}

/* As pl_procedure_run() and db:wait() do. */
static int run(struct pl_direct_runner *runner, struct pl_operation *op, const struct pl_direct_view *view)
{
    struct ring_call_memory *memory = pl_container_of(runner, struct ring_call_memory, runner);
    struct pl_commit *commit = &memory->commit;

    memory->ring->events[RING_WAKE_UPS] += memory->wait.is_woken;
    memory->ring->events[RING_DIRECT_RERUNS] += commit->is_discarded && !memory->wait.is_woken;
    memory->wait.is_wanted = memory->wait.is_woken = memory->wait.must_poll = false;
    memory->call.needs_worker = !read_accounts(memory, view);
    if (memory->call.needs_worker)
        return PL_ECONFLICT;
    *commit = (struct pl_commit){ .reads = pl_buf_view(&memory->read_set.entries),
                                  .seed = memory->read_set.seed,
                                  .message = "",
                                  .direct = runner,
                                  .wait = commit->wait,
                                  .history = commit->history };
    memory->wait.is_wanted = must_wait(memory);
    if (memory->wait.is_wanted) {
        commit->failure = PL_EINPROGRESS;
        commit->message = PL_WORDS_CALL_WAITS;
    } else {
        ring_call_add_writes(memory->ring, memory->call.request, view->tables, op);
    }
    return 0;
}

void ring_direct_prepare(struct ring_call_memory *memory, const struct machine *machine,
                         struct pl_operation *op)
{
    const struct ring_call *call = &memory->call;
    uint64_t now_ns = pl_clock_monotonic_ns(&machine->clock);
    char name[32];

    /* Calls of the same name that have read the same form a cohort, which expects them to do the same. */
    snprintf(name, sizeof name, "await_%u_%d", call->reads[0].account, call->awaited_version);
    op->asked.procedure = pl_arena_copy(&op->arena, pl_str(name));
    op->asked.call.wait_ms = call->wait_ms;
    memory->ring = ring_of(machine);
    memory->runner.run = run;
    memory->wait = (struct pl_wait){ .call = op,
                                     .counts = &memory->ring->wait_counts,
                                     .clock = machine->clock,
                                     .began_ns = now_ns,
                                     .deadline_ns = now_ns + call->wait_ms * PL_MS_NS };
    pl_list_init(&memory->wait.link);
    memory->commit.direct = &memory->runner;
    memory->commit.wait = call->wait_ms > 0 ? &memory->wait : NULL;
}

void ring_direct_watch(struct ring_call_memory *memory, const struct replica *replica)
{
    struct ring *ring = memory->ring;
    uint16_t account = memory->call.reads[0].account;
    uint16_t partition = ring->branch_partitions[account / RING_BRANCH_ACCOUNTS];
    bool is_due = !pl_list_is_empty(&memory->wait.link) &&
                  ring->history.registers[account].version >= memory->call.awaited_version &&
                  ring->partitions[partition].owner == replica->group && replica_is_in_touch(replica);

    memory->overdue_ms = is_due ? memory->overdue_ms + 1 : 0;
    if (memory->overdue_ms > WAKE_MS_MAX)
        RING_FAIL(ring, "request %u stays parked, although account %u has the version that it waits for",
                  memory->call.request, account);
}
