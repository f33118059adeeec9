/* SPDX-License-Identifier: MIT */
/*
 * The way of a read from a scouting run through a fetch to the real run, with the events that a running ring shows too seldom.
 * The call is in group 1. Group 0 has the item with P = 0, and its index entry. The two shards only hold the messages.
 */
#include "engine/execute/cold.h"
#include "engine/records/ownership.h"
#include "engine/shard/calls/fetches.h"
#include "engine/shard/internal.h"
#include "model/live_read.h"
#include "node/procedure/call.h"
#include "node/worker/prefetch.h"
#include "node/worker/relay.h"

#include "cross_group_rig.h"
#include "test.h"

#define GET   "db:get('Items', { P = 0 }) "
#define QUERY "db:query('Items/ByG', { G = 0 })() "

static struct fixture {
    struct rig caller, owner;
    struct pl_shard caller_shard, owner_shard;
    struct pl_fetches asking, serving;
    struct pl_routing_table routing;
    struct pl_replica replica;
    struct pl_attachment_source attachments;
    struct pl_workers_options options;
    struct pl_procedure_counts counts;
    struct pl_prefetch_scores scores;
    struct pl_prefetch prefetch;
    struct pl_operation call;
    struct pl_buf message;
    bool is_cold, is_resumed;
} f;

/* ---- what the linker puts in place of a running shard and of the page cache --------------------------- */

const uint32_t *__wrap_pl_shard_own_epochs(const struct pl_shard *shard);
uint64_t __wrap_pl_shard_lead_term(const struct pl_shard *shard);
void __wrap_pl_shard_finish(struct pl_shard *shard, struct pl_operation *op);
bool __wrap_pl_snapshot_is_cold(struct pl_snapshot *snapshot, const struct pl_store_range *range);
bool __wrap_pl_cold_check(struct pl_cold_alert *alert, struct pl_snapshot *snapshot, struct pl_fronts *fronts,
                          uint32_t partition_count, struct pl_operation *op);

const uint32_t *__wrap_pl_shard_own_epochs(const struct pl_shard *shard)
{
    (void)shard;
    return f.caller.epochs;
}

uint64_t __wrap_pl_shard_lead_term(const struct pl_shard *shard)
{
    (void)shard;
    return f.caller.turn.term;
}

void __wrap_pl_shard_finish(struct pl_shard *shard, struct pl_operation *op)
{
    (void)shard;
    f.is_resumed = pl_procedure_retry(op);
}

bool __wrap_pl_snapshot_is_cold(struct pl_snapshot *snapshot, const struct pl_store_range *range)
{
    (void)snapshot, (void)range;
    return f.is_cold;
}

bool __wrap_pl_cold_check(struct pl_cold_alert *alert, struct pl_snapshot *snapshot, struct pl_fronts *fronts,
                          uint32_t partition_count, struct pl_operation *op)
{
    (void)alert, (void)snapshot, (void)fronts, (void)partition_count, (void)op;
    return f.is_cold;
}

/* ---- the steps ---------------------------------------------------------------------------------------- */

static struct pl_remote_reads *reads(void)
{
    return f.call.plan.commit == NULL ? NULL : f.call.plan.commit->remote;
}

static void end(void)
{
    pl_remote_reads_clear(reads());
    pl_operation_deinit(&f.call);
    pl_prefetch_deinit(&f.prefetch);
    pl_peek_deinit(&f.serving.peek);
    pl_rpc_queue_clear(&f.caller_shard.rpcs);
    pl_rpc_queue_clear(&f.owner_shard.rpcs);
    pl_buf_deinit(&f.message);
    rig_close(&f.caller);
    rig_close(&f.owner);
    memset(&f, 0, sizeof f);
}

static void begin(void)
{
    end();
    rig_open(&f.owner, 0);
    rig_open(&f.caller, 1);
    rig_require(rig_write(&f.owner, 0, "SET G = 0") == 0);
    f.caller_shard.is_spread = true;
    f.caller_shard.rpcs.group = f.replica.group = 1;
    f.caller_shard.rpcs.routing = f.replica.routing = &f.routing;
    f.caller_shard.options.clock = f.options.clock = f.caller.evaluator.clock;
    f.attachments.replica = &f.replica;
    f.attachments.partition_count = RIG_PARTITIONS;
    f.options.attachments = &f.attachments;
    f.counts.fetched_bytes_max = UINT64_MAX;
    f.prefetch.scout.options = &f.options;
    f.prefetch.scores = &f.scores;
    f.prefetch.counts = &f.counts;
    pl_operation_init(&f.call, PL_OP_CALL);
    f.call.asked.procedure = f.call.asked.item.bytes = pl_str("");
    rig_require(pl_procedure_prepare(&f.call, RIG_PARTITIONS) == 0);
}

/* True: the run has found new reads, and their fetch has begun. */
static bool scout(const char *lua)
{
    struct pl_run_budget budget = { .work_left = 4 << 20, .time_ms = 60000 };
    struct pl_eval_options eval = { .time_ms = 60000, .memory_bytes = 8 << 20, .clock = f.options.clock };
    struct pl_scout_source source = { .eval = &eval,
                                      .tables = f.caller.catalog.tables,
                                      .snapshot = f.caller.evaluator.view.snapshot,
                                      .budget = &budget };

    f.call.asked.lua_source = pl_str(lua);
    f.is_resumed = false;
    pl_prefetch_begin(&f.prefetch, &f.call);
    if (f.prefetch.call == NULL || !pl_prefetch_scout(&f.prefetch, &source))
        return false;
    pl_fetches_begin(&f.asking, &f.caller_shard, &f.call);
    return true;
}

static void take_message(struct pl_shard *shard)
{
    enum { HEAD_BYTES = 8 }; /* of the RPC and of its only message */
    struct pl_group_rpc *rpc = pl_rpc_queue_take(&shard->rpcs, 0);

    rig_require(rpc != NULL && rpc->next == NULL);
    pl_buf_clear(&f.message);
    pl_buf_append(&f.message, rpc->bytes.data + HEAD_BYTES, rpc->bytes.len - HEAD_BYTES);
    pl_group_rpc_free(rpc);
}

/* Deliver the last answer, perhaps again. */
static void hear(void)
{
    pl_fetches_hear(&f.asking, &f.caller_shard, 0, pl_buf_view(&f.message));
}

/* Returns the number of answered reads. */
static int fetch(void)
{
    const struct pl_remote_read *read = reads()->wanted;
    struct pl_leader_turn turn = f.owner.turn;
    int count = 0;

    turn.writer.state = &f.owner_shard;
    take_message(&f.caller_shard);
    pl_fetches_serve(&f.serving, &turn, 1, pl_buf_view(&f.message));
    take_message(&f.owner_shard);
    hear();
    for (; read != NULL; read = read->next)
        count += read->is_answered;
    return count;
}

static void pass_ms(uint64_t ms)
{
    struct pl_leader_turn turn;

    f.caller.turn.now_ns += ms * 1000000;
    turn = f.caller.turn;
    turn.writer.state = &f.caller_shard;
    pl_fetches_step(&f.asking, &turn);
}

/* What a real run gets for the item. NULL: it must read that by itself. */
static const struct pl_item *answer(void)
{
    const struct pl_item *item;
    struct pl_operation get;

    pl_operation_init(&get, PL_OP_GET);
    rig_ask(&get, 0, NULL);
    rig_require(pl_prepare(&get, f.caller.catalog.tables, RIG_PARTITIONS) == 0);
    pl_prefetch_begin(&f.prefetch, &f.call);
    item = pl_prefetch_find(&f.prefetch, f.caller.catalog.tables, &get);
    pl_operation_deinit(&get);
    return item;
}

/* ---- scouting ----------------------------------------------------------------------------------------- */

static void one_message_fetches_an_item_and_a_query(void)
{
    begin();
    CHECK(scout(GET QUERY) && !f.is_resumed && fetch() == 2 && f.is_resumed);
    CHECK(answer() != NULL && answer()->bytes.len > 0 && !scout(GET QUERY));
}

/* Fetch the item for a live read, and end its real run with a wait. */
static void park_live_read(bool reads_other_item_first)
{
    static struct pl_relay relay;
    struct pl_wait wait = { .is_wanted = true };
    struct pl_read_set set = { 0 };

    begin();
    f.options.relay = &relay;
    pl_live_read_set_seen(&f.call, pl_str(""));
    rig_require(scout(GET) && fetch() == 1);
    if (reads_other_item_first)
        pl_read_set_add_item(
            &set, &(struct pl_place){ pl_str("the key of an item of this group"), pl_str("") }, NULL);
    pl_read_set_add_item(&set, &reads()->last->place, answer());
    f.call.plan.commit->wait = &wait;
    pl_prefetch_end(&f.prefetch, &set);
    f.call.plan.commit->wait = NULL;
    pl_read_set_deinit(&set);
}

static void a_woken_live_read_fetches_its_first_items_without_scouting(void)
{
    for (unsigned is_second = 0; is_second <= 1; is_second++) {
        park_live_read(is_second);
        CHECK(answer() == NULL);
        CHECK(scout(GET) && fetch() == 1 && answer() != NULL);
        CHECK(f.counts.scouting_runs == 1 + is_second);
    }
}

static void a_guess_is_no_answer(void)
{
    static const char lua[] = "if " GET "then " QUERY "end";

    begin();
    CHECK(scout(lua) && fetch() == 1 && scout(lua) && fetch() == 1);
    pl_remote_reads_clear(reads());
    CHECK(scout(lua) && reads()->count == 2); /* so it has guessed the item */
    pass_ms(1000);
    CHECK(answer() == NULL);
}

static void what_a_scouting_run_prints_or_returns_is_not_in_the_reply(void)
{
    begin();
    CHECK(!scout("print 'a guess' db:put('Items', { P = 0 }) return 1"));
    CHECK(f.call.reply.text.len == 0 && f.call.reply.result == NULL && f.call.child_count == 0);
}

static void a_scouting_run_ends_with_its_budget(void)
{
    begin();
    CHECK(scout(GET "for _ = 1, 10000000 do end " QUERY) && reads()->count == 1);
}

static void a_scouting_run_ends_when_it_keeps_repeating_a_read(void)
{
    begin();
    CHECK(scout("for _ = 1, 20 do " GET "end " QUERY) && reads()->count == 1 && fetch() == 1);
    CHECK(scout("for _ = 1, 20 do " GET "end " QUERY) && reads()->count == 2 && fetch() == 1);
    CHECK(!scout("for _ = 1, 20 do " QUERY "end db:get('Items', { P = 2 })") && reads()->count == 2);
}

static void there_is_no_fourth_round(void)
{
    begin();
    CHECK(scout(GET) && fetch() == 1 && scout(QUERY) && fetch() == 1);
    CHECK(scout("db:query('Items', { P = 0 })()") && fetch() == 1);
    CHECK(!scout("db:get('Items', { P = 2 })"));
}

static void nothing_is_fetched_after_three_conflicts(void)
{
    begin();
    for (int i = 0; i < 3; i++) {
        CHECK(scout(GET) && fetch() == 1);
        f.call.plan.commit->is_discarded = false;
        CHECK(pl_procedure_retry(&f.call) && answer() == NULL);
    }
    CHECK(!scout(GET));
}

static bool is_due_after(uint32_t conflicts)
{
    pl_procedure_call_of(&f.call)->conflicts = conflicts;
    return pl_prefetch_begin(&f.prefetch, &f.call);
}

static void a_retry_begins_by_scouting_unless_most_calls_conflict(void)
{
    begin();
    for (int i = 0; i < PL_PREFETCH_PROFILES; i++)
        f.scores.all[i][0] = 1;
    for (int i = 1; i <= 1000; i++)
        CHECK(is_due_after(0) && (i % 4 != 0 || is_due_after(1)));
    CHECK(!is_due_after(2));
    for (int i = 0; i < 1000; i++)
        CHECK(is_due_after(0) && (!is_due_after(1) || i < 100));
    for (int i = 0; i < 100; i++)
        CHECK(is_due_after(0));
    CHECK(is_due_after(1));
}

/* ---- reads that stay unanswered ----------------------------------------------------------------------- */

static void a_cold_item_is_not_read(void)
{
    begin();
    f.is_cold = true;
    CHECK(scout(GET) && fetch() == 0 && f.is_resumed && answer() == NULL);
}

static void cold_rows_are_not_read(void)
{
    begin();
    f.is_cold = true;
    CHECK(scout(QUERY) && fetch() == 0 && f.is_resumed);
}

static void a_group_with_another_catalog_answers_nothing(void)
{
    begin();
    f.owner.catalog.tables->catalog_version++;
    CHECK(scout(GET QUERY) && fetch() == 0 && f.is_resumed);
}

static void answers_end_with_their_catalog(void)
{
    begin();
    CHECK(scout(GET) && fetch() == 1);
    f.caller.catalog.tables->catalog_version++;
    CHECK(answer() == NULL);
    CHECK(!scout(GET QUERY) && answer() == NULL);
}

static void a_partition_that_is_leaving_is_not_read(void)
{
    begin();
    f.owner.epochs[0] = 0;
    CHECK(scout(GET QUERY) && fetch() == 0 && f.is_resumed);
}

static void a_partition_is_not_read_before_its_arrival_is_applied(void)
{
    begin();
    pl_ownership_put(f.owner.epochs, RIG_PARTITIONS, 0, 0, &f.message);
    CHECK(rig_append(&f.owner.turn.writer, 0, pl_buf_view(&f.message), PL_JOURNAL_GROW) == 0);
    CHECK(scout(GET QUERY) && fetch() == 0 && f.is_resumed);
}

/* ---- lost and late messages --------------------------------------------------------------------------- */

static void a_call_goes_on_alone_after_a_lost_message(void)
{
    begin();
    CHECK(scout(GET));
    pass_ms(999);
    CHECK(!f.is_resumed);
    pass_ms(1);
    CHECK(f.is_resumed && !scout(QUERY));
}

static void the_answer_to_an_earlier_fetch_is_dropped(void)
{
    begin();
    CHECK(scout(GET) && fetch() == 1 && rig_write(&f.owner, 0, NULL) == 0);
    pl_remote_reads_clear(reads());
    CHECK(scout(GET));
    hear();
    CHECK(!f.is_resumed && fetch() == 1 && answer()->bytes.data == NULL);
}

/* ---- memory ------------------------------------------------------------------------------------------- */

static void an_answer_beyond_the_limit_of_its_call_is_dropped(void)
{
    static char filler[PL_REMOTE_CALL_BYTES_MAX];

    begin();
    CHECK(scout(GET));
    CHECK(pl_remote_reads_keep(reads(), pl_bytes(filler, sizeof filler - f.counts.fetched_bytes)).data !=
          NULL);
    CHECK(fetch() == 0 && f.is_resumed && f.counts.fetched_bytes == sizeof filler);
}

static void an_answer_beyond_the_limit_of_the_node_is_dropped(void)
{
    uint64_t others_bytes;

    begin();
    f.counts.fetched_bytes_max = 4096;
    CHECK(scout(GET));
    others_bytes = 4096 - f.counts.fetched_bytes;
    f.counts.fetched_bytes += others_bytes;
    CHECK(fetch() == 0 && f.is_resumed);
    pl_remote_reads_clear(reads());
    CHECK(f.counts.fetched_bytes == others_bytes);
}

int main(void)
{
    RUN(one_message_fetches_an_item_and_a_query);
    RUN(a_woken_live_read_fetches_its_first_items_without_scouting);
    RUN(a_guess_is_no_answer);
    RUN(what_a_scouting_run_prints_or_returns_is_not_in_the_reply);
    RUN(a_scouting_run_ends_with_its_budget);
    RUN(a_scouting_run_ends_when_it_keeps_repeating_a_read);
    RUN(there_is_no_fourth_round);
    RUN(nothing_is_fetched_after_three_conflicts);
    RUN(a_retry_begins_by_scouting_unless_most_calls_conflict);
    RUN(a_cold_item_is_not_read);
    RUN(cold_rows_are_not_read);
    RUN(a_group_with_another_catalog_answers_nothing);
    RUN(answers_end_with_their_catalog);
    RUN(a_partition_that_is_leaving_is_not_read);
    RUN(a_partition_is_not_read_before_its_arrival_is_applied);
    RUN(a_call_goes_on_alone_after_a_lost_message);
    RUN(the_answer_to_an_earlier_fetch_is_dropped);
    RUN(an_answer_beyond_the_limit_of_its_call_is_dropped);
    RUN(an_answer_beyond_the_limit_of_the_node_is_dropped);
    end();
    return test_summary();
}
