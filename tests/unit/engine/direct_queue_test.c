/* SPDX-License-Identifier: MIT */
#include "base/timed_wait.h"
#include "engine/shard/calls/direct_queue.h"
#include "test.h"

enum { CALLS = 600, NOW_NS = 1000, CALL_NS = 10000 };

static struct pl_direct_queue queue;
static struct pl_operation calls[CALLS];
static uint32_t used;

static struct pl_operation *new_call(const char *name)
{
    calls[used] = (struct pl_operation){ .name = PL_OP_CALL, .asked.procedure = pl_str(name) };
    return &calls[used++];
}

static void begin(void)
{
    queue = (struct pl_direct_queue){ 0 };
    used = 0;
}

static void push(const char *name, uint32_t count, uint64_t cost_ns)
{
    for (uint32_t i = 0; i < count; i++)
        pl_direct_queue_push(&queue, new_call(name));
    for (int i = 0; i < 200; i++)
        pl_direct_queue_note_cost(&queue, pl_call_flow(&calls[used - 1]), cost_ns);
}

/* Take up one slice, and return how many of its calls have this name. */
static uint32_t take_slice(const char *name, size_t length, uint64_t now_ns)
{
    struct pl_operation_queue slice = { 0 };
    uint32_t count = 0;

    pl_direct_queue_release(&queue, &slice, length, now_ns);
    for (const struct pl_operation *op = slice.first; op != NULL; op = op->next) {
        count += pl_bytes_equal(op->asked.procedure, pl_str(name));
        pl_direct_queue_note_taken(&queue, op);
    }
    return count;
}

static void a_call_does_not_wait_behind_a_busy_procedure(void)
{
    begin();
    push("busy", 500, CALL_NS);
    push("rare", 1, CALL_NS);
    CHECK(take_slice("rare", 0, NOW_NS) == 1);
    CHECK(queue.count > 450);
}

static void procedures_share_the_time_and_not_the_number_of_calls(void)
{
    uint32_t cheap;

    begin();
    push("cheap", 300, CALL_NS / 10);
    push("costly", 300, CALL_NS);
    cheap = take_slice("cheap", 0, NOW_NS);
    CHECK(cheap > 5 * (600 - queue.count - cheap) && queue.count + cheap < 600);
}

static void slices_are_short_beside_few_writes_and_long_beside_many(void)
{
    uint32_t alone, beside_one;

    begin();
    push("busy", CALLS, CALL_NS);
    alone = take_slice("busy", 0, NOW_NS);
    beside_one = take_slice("busy", 1, NOW_NS);
    CHECK(beside_one > 0 && beside_one * 4 < alone);
    CHECK(take_slice("busy", 0, NOW_NS) == beside_one);
    CHECK(take_slice("busy", 1000, NOW_NS) >= alone);
}

static void the_next_slice_waits_for_the_last(void)
{
    struct pl_operation_queue slice = { 0 };

    begin();
    push("busy", CALLS, CALL_NS);
    CHECK(pl_direct_queue_is_ready(&queue));
    pl_direct_queue_release(&queue, &slice, 0, NOW_NS);
    CHECK(!pl_direct_queue_is_ready(&queue) && take_slice("busy", 0, NOW_NS) == 0);
    pl_direct_queue_note_taken(&queue, slice.last);
    CHECK(take_slice("busy", 0, NOW_NS) > 0);
}

static bool is_claimed(const char *table_name)
{
    struct pl_table table = { .name = pl_str(table_name) };
    struct pl_operation write = { .plan.table = &table };

    return pl_direct_queue_is_claimed(&queue, &(struct pl_operation){ .children = &write, .child_count = 1 });
}

static struct pl_operation *claim(uint64_t run, const char *table_name)
{
    uint64_t tables = table_name == NULL ? 0 : pl_claim_bit(pl_str(table_name));

    return pl_direct_queue_claim(&queue, (struct pl_claim){ run, tables }).first;
}

static void a_claim_blocks_the_writers_of_its_tables_until_its_own_end(void)
{
    begin();
    claim(1, "Seats");
    CHECK(is_claimed("Seats") && !is_claimed("Notes"));
    pl_direct_queue_block(&queue, new_call("book"));
    CHECK(!pl_direct_queue_is_ready(&queue) && take_slice("book", 0, NOW_NS) == 0);
    CHECK(claim(2, NULL) == NULL && is_claimed("Seats"));
    CHECK(claim(1, NULL) == &calls[0] && !is_claimed("Seats") && queue.count == 0);
}

static void a_claim_that_blocks_for_too_long_is_lost_for_good(void)
{
    begin();
    claim(1, "Seats");
    pl_direct_queue_block(&queue, new_call("book"));
    CHECK(take_slice("book", 0, NOW_NS) == 0);
    CHECK(take_slice("book", 0, NOW_NS + (PL_CLAIM_WAIT_MS - 1) * PL_MS_NS) == 0);
    CHECK(take_slice("book", 0, NOW_NS + (PL_CLAIM_WAIT_MS + 1) * PL_MS_NS) == 1);
    claim(1, "Seats");
    CHECK(!is_claimed("Seats"));
    claim(2, "Seats");
    CHECK(is_claimed("Seats"));
}

int main(void)
{
    RUN(a_call_does_not_wait_behind_a_busy_procedure);
    RUN(procedures_share_the_time_and_not_the_number_of_calls);
    RUN(slices_are_short_beside_few_writes_and_long_beside_many);
    RUN(the_next_slice_waits_for_the_last);
    RUN(a_claim_blocks_the_writers_of_its_tables_until_its_own_end);
    RUN(a_claim_that_blocks_for_too_long_is_lost_for_good);
    return test_summary();
}
