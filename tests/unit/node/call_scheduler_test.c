/* SPDX-License-Identifier: MIT */
#include "node/worker/call_scheduler.h"

#include "base/timed_wait.h"
#include "engine/execute/commit.h"
#include "engine/execute/wait.h"
#include "model/attempt_deadline.h"
#include "test.h"

enum { CALLS = 2000 };

struct call {
    struct pl_operation op;
    struct pl_commit commit;
    struct pl_wait wait;
};

static struct pl_call_scheduler scheduler;
static struct call calls[CALLS];
static uint32_t used;

static void begin(void)
{
    scheduler = (struct pl_call_scheduler){ 0 };
    used = 0;
}

/* `waker_hash` is 0 for a plain call. */
static struct pl_operation *new_call(const char *name, uint64_t waker_hash)
{
    struct call *call = &calls[used++];

    call->op = (struct pl_operation){ .name = PL_OP_CALL,
                                      .asked.procedure = pl_str(name),
                                      .plan.commit = &call->commit };
    call->commit = (struct pl_commit){ .wait = &call->wait };
    call->wait.was_woken = waker_hash != 0;
    call->wait.waker_hash = waker_hash;
    return &call->op;
}

static struct pl_operation *push(const char *name, uint64_t waker_hash, uint32_t count,
                                 enum pl_call_length length)
{
    for (uint32_t i = 0; i < count; i++)
        pl_call_scheduler_push(&scheduler, new_call(name, waker_hash), length);
    return &calls[used - 1].op;
}

static bool is_named(const struct pl_operation *call, const char *name)
{
    return pl_bytes_equal(call->asked.procedure, pl_str(name));
}

/* One worker runs calls until it gets `wanted`. Those of "slow" take `slow_ms`, and others 0.1 ms. Returns the number of slow runs. */
static uint32_t count_slow_runs_before(const struct pl_operation *wanted, uint64_t slow_ms)
{
    struct pl_call_turn turn;
    uint32_t count = 0;

    while (pl_call_scheduler_take(&scheduler, PL_FREE_ORDINARY, 0, &turn)) {
        turn.time_ns = is_named(turn.call, "slow") ? slow_ms * PL_MS_NS : PL_MS_NS / 10;
        pl_call_scheduler_charge(&scheduler, &turn);
        if (turn.call == wanted)
            return count;
        count += is_named(turn.call, "slow");
    }
    return UINT32_MAX;
}

static void the_short_thread_gets_a_budget_and_no_long_call(void)
{
    struct pl_call_turn turn;

    begin();
    push("a", 0, 1, PL_CALL_IS_LONG);
    CHECK(!pl_call_scheduler_has_short(&scheduler) &&
          !pl_call_scheduler_take(&scheduler, PL_FREE_SHORT, 0, &turn));
    push("b", 0, 1, PL_CALL_MAY_BE_SHORT);
    CHECK(pl_call_scheduler_has_short(&scheduler) &&
          pl_call_scheduler_take(&scheduler, PL_FREE_SHORT, 0, &turn));
    CHECK(is_named(turn.call, "b") && turn.budget_ms == PL_LIMITED_RUN_MS);
    CHECK(pl_call_scheduler_take(&scheduler, PL_FREE_ORDINARY, 0, &turn) && is_named(turn.call, "a") &&
          turn.budget_ms == 0);
    CHECK(scheduler.count == 0 && !pl_call_scheduler_take(&scheduler, PL_FREE_ORDINARY, 0, &turn));
}

static void a_borrowed_slot_limits_only_calls_that_may_be_short(void)
{
    struct pl_call_turn turn;

    begin();
    push("a", 0, 1, PL_CALL_MAY_BE_SHORT);
    CHECK(pl_call_scheduler_take(&scheduler, PL_FREE_BORROWED, 0, &turn) && turn.is_short &&
          turn.budget_ms == PL_LIMITED_RUN_MS);
    push("a", 0, 1, PL_CALL_IS_LONG);
    CHECK(pl_call_scheduler_take(&scheduler, PL_FREE_BORROWED, 0, &turn) && !turn.is_short &&
          turn.budget_ms == 0);
}

static void a_call_with_a_reservation_goes_first_and_is_never_limited(void)
{
    struct pl_call_turn turn;

    begin();
    push("plain", 0, 5, PL_CALL_MAY_BE_SHORT);
    for (int length = 0; length < PL_CALL_LENGTHS; length++) {
        struct pl_operation *call = new_call(length == PL_CALL_IS_LONG ? "long" : "short", 0);

        call->plan.commit->history.reservation.term = 1;
        pl_call_scheduler_push(&scheduler, call, (enum pl_call_length)length);
    }
    CHECK(pl_call_scheduler_take(&scheduler, PL_FREE_SHORT, 0, &turn) && is_named(turn.call, "short") &&
          turn.budget_ms == 0);
    CHECK(pl_call_scheduler_take(&scheduler, PL_FREE_SHORT, 0, &turn) && is_named(turn.call, "plain"));
    CHECK(pl_call_scheduler_take(&scheduler, PL_FREE_ORDINARY, 0, &turn) && is_named(turn.call, "long"));
}

static void procedures_share_the_time_and_not_the_number_of_runs(void)
{
    begin();
    push("slow", 0, 100, PL_CALL_MAY_BE_SHORT);
    CHECK(count_slow_runs_before(push("quick", 0, 300, PL_CALL_MAY_BE_SHORT), 10) <= 5);
}

static void woken_calls_share_the_time_with_plain_ones_however_many_flows_they_have(void)
{
    begin();
    for (uint64_t key = 1; key <= 200; key++)
        push("slow", key, 1, PL_CALL_MAY_BE_SHORT);
    CHECK(count_slow_runs_before(push("quick", 0, 300, PL_CALL_MAY_BE_SHORT), 10) <= 5);
}

static void a_viewer_does_not_wait_for_the_crowd_of_any_other_partition_key(void)
{
    for (uint64_t key = 2; key < 200; key++) {
        begin();
        push("slow", 1, 400, PL_CALL_MAY_BE_SHORT);
        CHECK(count_slow_runs_before(push("slow", key, 1, PL_CALL_MAY_BE_SHORT), 40) <= 1);
    }
}

static void neither_queue_starves_the_other(void)
{
    begin();
    push("slow", 0, 1000, PL_CALL_MAY_BE_SHORT);
    CHECK(count_slow_runs_before(push("long", 0, 1, PL_CALL_IS_LONG), 1) <= 1);
    begin();
    push("slow", 0, 1000, PL_CALL_IS_LONG);
    CHECK(count_slow_runs_before(push("quick", 0, 100, PL_CALL_MAY_BE_SHORT), 1500) <= 1);
}

static void a_flow_saves_nothing_up_while_it_is_empty(void)
{
    begin();
    CHECK(count_slow_runs_before(push("quick", 0, 1000, PL_CALL_MAY_BE_SHORT), 1) == 0);
    push("slow", 0, 500, PL_CALL_MAY_BE_SHORT);
    CHECK(count_slow_runs_before(push("quick", 0, 1, PL_CALL_MAY_BE_SHORT), 1) <= 1);
}

/* Returns the budget that a call would have got on the short thread. */
static uint32_t run_after_abandonment(uint64_t time_ms)
{
    struct pl_call_turn turn;
    uint32_t budget_ms;

    push("p", 0, 1, PL_CALL_MAY_BE_SHORT);
    CHECK(pl_call_scheduler_take(&scheduler, PL_FREE_SHORT, 0, &turn));
    budget_ms = turn.budget_ms;
    turn.is_abandoned = true;
    turn.time_ns = budget_ms * PL_MS_NS;
    pl_call_scheduler_charge(&scheduler, &turn);
    pl_call_scheduler_push(&scheduler, turn.call, PL_CALL_IS_LONG);
    CHECK(pl_call_scheduler_take(&scheduler, PL_FREE_ORDINARY, 0, &turn));
    turn.time_ns = time_ms * PL_MS_NS;
    pl_call_scheduler_charge(&scheduler, &turn);
    return budget_ms;
}

static void the_budget_shrinks_only_while_abandoned_runs_would_waste_much(void)
{
    begin();
    for (int i = 0; i < 50; i++)
        CHECK(run_after_abandonment(1500) == PL_LIMITED_RUN_MS);
    for (int i = 0; i < 16; i++)
        CHECK(run_after_abandonment(100) == PL_LIMITED_RUN_MS);
    CHECK(run_after_abandonment(20) < PL_LIMITED_RUN_MS);
    CHECK(run_after_abandonment(100) == PL_LIMITED_RUN_MS);
}

static struct pl_operation *push_until(uint64_t deadline_ms)
{
    struct pl_operation *call = push("slow", 0, 1, PL_CALL_IS_LONG);

    call->asked.token = pl_str("token");
    call->asked.call.deadline_ms = deadline_ms;
    return call;
}

/* A run takes 100 ms. */
static struct pl_call_turn take_at(uint64_t now_ms)
{
    struct pl_call_turn turn = { 0 };

    (void)pl_call_scheduler_take(&scheduler, PL_FREE_ORDINARY, now_ms, &turn);
    turn.time_ns = turn.is_overdue ? 0 : 100 * PL_MS_NS;
    pl_call_scheduler_charge(&scheduler, &turn);
    return turn;
}

static void a_late_call_lets_others_pass_and_is_overdue_only_after_its_deadline(void)
{
    struct pl_operation *first, *second, *timely;
    struct pl_call_turn turn;

    begin();
    push_until(5000);
    CHECK(!take_at(1000).is_overdue);
    first = push_until(1050);
    second = push_until(1070);
    timely = push_until(5000);
    CHECK(take_at(1000).call == timely);
    timely = push_until(5000);
    turn = take_at(1060);
    CHECK(turn.call == first && turn.is_overdue);
    CHECK(take_at(1060).call == timely);
    turn = take_at(1070);
    CHECK(turn.call == second && !turn.is_overdue && scheduler.count == 0);
}

/* A call arrives every 50 ms, and has a second. */
static void under_overload_the_calls_that_run_end_in_time(void)
{
    uint64_t now_ms = 1000, arrival_ms = now_ms;

    begin();
    while (used < 500) {
        struct pl_call_turn turn;

        for (; arrival_ms <= now_ms; arrival_ms += 50)
            push_until(arrival_ms + 1000);
        turn = take_at(now_ms);
        now_ms += turn.time_ns / PL_MS_NS;
        CHECK(turn.is_overdue || now_ms <= pl_attempt_deadline_ms(turn.call));
    }
    CHECK(scheduler.count < 30);
}

int main(void)
{
    RUN(the_short_thread_gets_a_budget_and_no_long_call);
    RUN(a_borrowed_slot_limits_only_calls_that_may_be_short);
    RUN(a_call_with_a_reservation_goes_first_and_is_never_limited);
    RUN(procedures_share_the_time_and_not_the_number_of_runs);
    RUN(woken_calls_share_the_time_with_plain_ones_however_many_flows_they_have);
    RUN(a_viewer_does_not_wait_for_the_crowd_of_any_other_partition_key);
    RUN(neither_queue_starves_the_other);
    RUN(a_flow_saves_nothing_up_while_it_is_empty);
    RUN(the_budget_shrinks_only_while_abandoned_runs_would_waste_much);
    RUN(a_late_call_lets_others_pass_and_is_overdue_only_after_its_deadline);
    RUN(under_overload_the_calls_that_run_end_in_time);
    return test_summary();
}
