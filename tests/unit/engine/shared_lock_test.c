/* SPDX-License-Identifier: MIT */
/* The bounds of shared locks, which the simulator of the ring is too small to reach. Group 0 coordinates, and group 1 has the item. */
#include "engine/execute/shared_lock.h"

#include "cross_group_rig.h"
#include "node/router/router.h"
#include "test.h"

enum { KEY = 1, TRANSACTIONS_MAX = PL_SHARED_LOCK_WRITES_MAX + 1 };

#define LARGEST_STORED "9999999999999999999.999999999999999999"
#define LARGEST_AMOUNT "999999999999999.999999999999999999"

static struct rig coordinator, participant;
static struct pl_operation transactions[TRANSACTIONS_MAX];
static struct pl_buf answers[TRANSACTIONS_MAX], messages, json;
static uint32_t begun;

static void end(void)
{
    rig_close(&coordinator);
    rig_close(&participant);
    for (; begun > 0; begun--) {
        pl_operation_deinit(&transactions[begun - 1]);
        pl_buf_deinit(&answers[begun - 1]);
    }
}

static void begin(void)
{
    end();
    rig_open(&coordinator, 0);
    rig_open(&participant, 1);
}

static void carry(struct rig *from, struct rig *to)
{
    rig_take(from, &messages);
    rig_hear(to, pl_buf_view(&messages));
}

/* Until nobody has anything to say. */
static void exchange(void)
{
    do {
        carry(&coordinator, &participant);
        carry(&participant, &coordinator);
    } while (messages.len > 0);
}

/* The participant's answer is kept back. */
static void prepare(const char *update)
{
    rig_begin(&coordinator, &transactions[begun], KEY, update);
    carry(&coordinator, &participant);
    rig_take(&participant, &answers[begun++]);
}

static void commit(uint32_t number)
{
    rig_hear(&coordinator, pl_buf_view(&answers[number]));
    exchange();
}

static struct pl_participant_stats stats(void)
{
    return pl_participant_stats(participant.participant);
}

static struct pl_table *items(void)
{
    return participant.catalog.tables->tables[0];
}

static void init_request(struct pl_operation *op, enum pl_operation_name name, const char *update)
{
    pl_operation_init(op, name);
    rig_ask(op, KEY, update);
    rig_require(pl_prepare(op, participant.catalog.tables, RIG_PARTITIONS) == 0);
}

static void write_item(const char *update)
{
    rig_require(rig_write(&participant, KEY, update) == 0);
}

static bool item_is(const char *expected)
{
    struct pl_operation get;
    struct pl_item item;

    init_request(&get, PL_OP_GET, NULL);
    pl_buf_clear(&json);
    if (pl_evaluate_find(&participant.evaluator, &get, &item) == 0)
        pl_json_write_item(&json, PL_JSON_PLAIN, item);
    pl_operation_deinit(&get);
    return pl_bytes_equal(pl_buf_view(&json), pl_str(expected));
}

/* Deinitializes `op`. */
static bool request_shares(struct pl_operation *op)
{
    uint32_t count =
        pl_shared_lock_choose(&participant.evaluator.view, participant.locks, participant.catalog.tables, op);

    pl_operation_deinit(op);
    return count > 0;
}

static bool shares(const char *update)
{
    struct pl_operation op;

    init_request(&op, PL_OP_UPDATE, update);
    return request_shares(&op);
}

static int admit(struct pl_operation *op)
{
    return pl_participant_admit(
        participant.participant, &participant.turn, op,
        pl_coordinator_next_priority(coordinator.coordinator, &coordinator.evaluator.clock));
}

/* ---- holders ------------------------------------------------------------------------------------------ */

static void holders_commit_in_any_order_and_an_aborted_one_adds_nothing(void)
{
    begin();
    prepare("ADD V 1, A 0.5");
    prepare("ADD V 10");
    prepare("ADD V -100, B 0");
    CHECK(stats().locks == 3 && stats().shared_adds == 3 && item_is(""));
    commit(2);
    CHECK(item_is("{\"B\":0,\"P\":1,\"V\":-100}"));
    commit(0);
    pl_coordinator_lose_lead(coordinator.coordinator);
    exchange();
    CHECK(stats().locks == 0 && item_is("{\"A\":0.5,\"B\":0,\"P\":1,\"V\":-99}"));
}

static void a_new_leader_shares_the_stored_locks_and_adds_each_amount_once(void)
{
    struct pl_buf resolve = { 0 };

    begin();
    prepare("ADD V 1");
    rig_hear(&coordinator, pl_buf_view(&answers[0]));
    rig_take(&coordinator, &resolve);
    for (int i = 0; i < 2; i++) {
        pl_participant_lose_lead(participant.participant);
        CHECK(pl_participant_load(participant.participant, &participant.turn, 1) == 0);
        prepare("ADD V 10");
        CHECK(stats().locks == 2 && stats().waiters == 0);
        rig_hear(&participant, pl_buf_view(&resolve));
    }
    pl_buf_deinit(&resolve);
    commit(1);
    commit(2);
    CHECK(stats().locks == 0 && item_is("{\"P\":1,\"V\":21}"));
}

static void a_plain_addition_passes_the_holders(void)
{
    struct pl_operation op;

    begin();
    prepare("ADD V 1");
    init_request(&op, PL_OP_UPDATE, "ADD V 10");
    CHECK(admit(&op) == 0);
    pl_operation_deinit(&op);
    write_item("ADD V 10");
    commit(0);
    CHECK(item_is("{\"P\":1,\"V\":11}"));
}

static void a_reader_or_writer_goes_before_later_additions(void)
{
    for (int reads = 0; reads < 2; reads++) {
        struct pl_operation op;

        begin();
        prepare("ADD V 1");
        init_request(&op, reads ? PL_OP_GET : PL_OP_UPDATE, reads ? NULL : "SET V = 0");
        CHECK(admit(&op) == 1);
        prepare("ADD V 10");
        CHECK(stats().locks == 1 && stats().waiters == 2 && participant.replies == 0);
        commit(0);
        if (reads) {
            CHECK(stats().awaits_readers && item_is("{\"P\":1,\"V\":1}"));
            rig_pass_ms(&participant, 1000); /* its router never reads */
            exchange();
            exchange();
        }
        CHECK(participant.replies == 1 && op.reply.rc == 0 && item_is("{\"P\":1,\"V\":11}"));
        pl_operation_deinit(&op);
    }
}

static void a_holder_is_resolved_under_a_definition_that_ends_the_sharing(void)
{
    begin();
    prepare("ADD V 1");
    prepare("ADD V 10");
    items()->has_before_write = true;
    items()->properties = 0; /* a real change makes a new table */
    prepare("ADD V 100");
    CHECK(stats().locks == 2 && stats().waiters == 1);
    commit(1);
    commit(0);
    CHECK(transactions[2].reply.rc == PL_ECANCELLED &&
          item_is("{\"P\":1,\"V\":11}")); /* the hook is not loaded */
}

/* ---- a router's reads ------------------------------------------------------------------------------- */

static void wait_at_shard(void *state, uint32_t shard, struct pl_operation *op)
{
    (void)state;
    (void)shard;
    rig_require(admit(op) == 1);
}

static struct pl_hot_keys_set hot_keys;

/* As group 0 it owns all partitions. A router that may lack some never looks into its directory. */
static struct pl_router *open_router(void)
{
    static atomic_bool may_lack_partitions = true;
    struct pl_router_options options = {
        .partition_count = RIG_PARTITIONS,
        .shard_count = 1,
        .clock = participant.evaluator.clock,
        .hot_keys = &hot_keys,
        .callbacks = { .submit = wait_at_shard,
                       .tables = rig_tables,
                       .tell_leader = rig_tell_leader,
                       .state = &participant },
    };
    struct pl_router_replica replica = { .state = participant.state,
                                         .dir = (const void *)&participant,
                                         .locks = participant.locks,
                                         .may_lack_partitions = &may_lack_partitions };
    struct pl_router *router;

    rig_require(pl_router_new(&options, &router) == 0 && pl_router_set_replica(router, &replica) == 0);
    return router;
}

static int share_meanwhile(struct pl_operation *op, struct pl_item item)
{
    (void)op;
    (void)item;
    if (begun == 0)
        prepare("ADD V 10");
    return 0;
}

static void init_query(struct pl_operation *query)
{
    pl_operation_init(query, PL_OP_QUERY);
    query->asked.table_name = pl_str("Items");
    query->asked.params.literals = query->asked.consistent = true;
    query->asked.key_condition_text = pl_str("P = 1");
    query->asked.run =
        (struct pl_asked_run){ .first = 1, .epochs = pl_bytes("\1\0\0\0", PL_RUN_EPOCH_BYTES) };
    query->row = share_meanwhile;
}

static void a_query_is_not_repeated_for_a_lock_that_is_granted_while_it_runs(void)
{
    struct pl_router *router;
    struct pl_operation query;

    begin();
    write_item("ADD V 1");
    router = open_router();
    init_query(&query);
    CHECK(pl_router_run(router, &query) && query.reply.rc == 0 && stats().locks == 1);
    pl_operation_deinit(&query);
    pl_router_free(router);
}

static void a_query_that_has_waited_is_refused_only_if_later_prepares_did_not_wait_for_it(void)
{
    for (int is_late = 0; is_late < 2; is_late++) {
        struct pl_router *router;
        struct pl_operation query;

        begin();
        router = open_router();
        prepare("SET V = 1");
        init_query(&query);
        CHECK(!pl_router_run(router, &query));
        commit(0);
        query.plan.shared_grants = pl_lock_table_position(participant.locks); /* as the shard does */
        prepare("SET V = 2");
        rig_pass_ms(&participant, is_late ? 1000 : 1);
        CHECK(stats().locks == (uint32_t)is_late);
        pl_router_read_after_wait(router, &query);
        CHECK(query.reply.rc == (is_late ? PL_ENOTLEADER : 0));
        rig_pass_ms(&participant, 0);
        CHECK(stats().locks == 1 && stats().waiters == 0);
        pl_operation_deinit(&query);
        pl_router_free(router);
    }
}

static void a_get_that_has_waited_is_refused_only_if_later_additions_did_not_wait_for_it(void)
{
    for (int is_late = 0; is_late < 2; is_late++) {
        struct pl_router *router;
        struct pl_operation get;

        begin();
        router = open_router();
        prepare("ADD V 1");
        pl_operation_init(&get, PL_OP_GET);
        rig_ask(&get, KEY, NULL);
        get.asked.consistent = true;
        get.asked.run =
            (struct pl_asked_run){ .first = 1, .epochs = pl_bytes("\1\0\0\0", PL_RUN_EPOCH_BYTES) };
        CHECK(!pl_router_run(router, &get));
        commit(0);
        get.plan.shared_grants = pl_lock_table_position(participant.locks); /* as the shard does */
        prepare("ADD V 10");
        rig_pass_ms(&participant, is_late ? 1000 : 1);
        CHECK(stats().locks == (uint32_t)is_late);
        write_item("ADD V 100");
        pl_router_read_after_wait(router, &get);
        CHECK(get.reply.rc == (is_late ? PL_ENOTLEADER : 0) && get.reply.has_item == !is_late);
        rig_pass_ms(&participant, 0);
        CHECK(stats().locks == 1 && stats().waiters == 0);
        pl_operation_deinit(&get);
        pl_router_free(router);
    }
}

/* ---- what may share ----------------------------------------------------------------------------------- */

static void only_blind_additions_of_numbers_share(void)
{
    struct pl_operation op;

    begin();
    write_item("SET M = {\"V\":1}, S = \"text\"");
    CHECK(shares("ADD V 1") && shares("ADD V -1.5, W 0"));
    CHECK(!shares("SET V = 1") && !shares("ADD V 1 REMOVE W") && !shares("ADD M.V 1") && !shares("ADD S 1"));
    CHECK(!shares("ADD G 1")); /* the key of an index */
    init_request(&op, PL_OP_UPDATE, "ADD V 1");
    op.asked.returns = PL_RETURN_UPDATED_NEW;
    CHECK(!request_shares(&op));
    init_request(&op, PL_OP_UPDATE, "ADD V 1");
    op.asked.condition_name = pl_str("positive");
    CHECK(!request_shares(&op));
    pl_operation_init(&op, PL_OP_UPDATE);
    rig_ask(&op, KEY, "ADD V 1");
    op.asked.condition_text = pl_str("V < 5");
    CHECK(pl_prepare(&op, participant.catalog.tables, RIG_PARTITIONS) == 0 && !request_shares(&op));
}

static void a_table_that_looks_at_the_sums_or_their_order_does_not_share(void)
{
    struct pl_migration unfinished = { .id = 7 }, finished = { 0 };
    struct pl_index local = { 0 }, computed = { .global = true, .projection = PL_PROJECT_FUNCTION };
    struct pl_global global = { 0 };
    struct pl_table tables[] = {
        { .has_before_write = true },
        { .history.id = 7 },
        { .global = &global },
        { .region_count = 2 },
        { .migrations = &unfinished, .migration_count = 1 },
        { .indexes = &local, .index_count = 1 },
        { .indexes = &computed, .index_count = 1 },
    };
    struct pl_operation op;

    begin();
    init_request(&op, PL_OP_UPDATE, "ADD V 1");
    CHECK(pl_write_commutes(&op, &(struct pl_table){ .migrations = &finished, .migration_count = 1 }));
    for (size_t i = 0; i < sizeof tables / sizeof tables[0]; i++)
        CHECK(!pl_write_commutes(&op, &tables[i]));
    pl_operation_deinit(&op);
}

static void with_declared_types_only_an_existing_item_is_shared(void)
{
    static struct pl_declared_type required = { .type = PL_TYPE_N };

    begin();
    required.name = pl_str("W");
    items()->attributes = (struct pl_declared_types){ &required, 1 };
    CHECK(!shares("ADD V 1"));
    write_item("ADD W 1");
    CHECK(shares("ADD V 1"));
}

static void an_addition_beside_another_write_of_its_item_does_not_share(void)
{
    struct pl_operation writes[2], commit = { .name = PL_OP_COMMIT, .children = writes, .child_count = 2 };

    begin();
    init_request(&writes[0], PL_OP_UPDATE, "SET V = 1E30");
    init_request(&writes[1], PL_OP_UPDATE, "ADD V 1");
    CHECK(!request_shares(&commit));
}

/* ---- room for all holders ----------------------------------------------------------------------------- */

static void long_numbers_do_not_share(void)
{
    begin();
    CHECK(shares("ADD V " LARGEST_AMOUNT) && shares("ADD V -" LARGEST_AMOUNT));
    CHECK(!shares("ADD V 1E15") && !shares("ADD V -1E15") && !shares("ADD V 1E-19") &&
          !shares("ADD V 1E100"));
    write_item("SET A = " LARGEST_STORED ", B = 1E19, C = 1E-19");
    CHECK(shares("ADD A 1") && !shares("ADD B 1") && !shares("ADD C 1"));
}

static void the_most_holders_with_the_longest_numbers_have_an_exact_sum(void)
{
    begin();
    write_item("SET V = " LARGEST_STORED);
    while (begun < TRANSACTIONS_MAX)
        prepare("ADD V " LARGEST_AMOUNT);
    CHECK(stats().locks == PL_SHARED_LOCK_WRITES_MAX && stats().waiters == 1);
    for (uint32_t i = 0; i < PL_SHARED_LOCK_WRITES_MAX; i++)
        commit(i);
    CHECK(stats().locks == 0 && item_is("{\"P\":1,\"V\":10512999999999999999.999999999999999486}"));
}

/* `format` has a %s for so many letters. */
static const char *with_letters(const char *format, size_t count)
{
    static char letters[PL_ITEM_SIZE_MAX], text[PL_ITEM_SIZE_MAX + 32];
    const char *gap = strstr(format, "%s");

    memset(letters, 'x', count);
    snprintf(text, sizeof text, "%.*s%.*s%s", (int)(gap - format), format, (int)count, letters, gap + 2);
    return text;
}

static void an_item_without_room_for_all_holders_is_not_shared(void)
{
    struct pl_operation put;

    begin();
    CHECK(shares(with_letters("ADD %s 1", 200)) && !shares(with_letters("ADD A%s 1", 500)));
    for (size_t letters = 140000; letters <= 150000; letters += 10000) {
        pl_operation_init(&put, PL_OP_PUT);
        put.asked.table_name = pl_str("Items");
        CHECK(pl_json_read_item(pl_str(with_letters("{\"P\":1,\"S\":\"%s\"}", letters)), PL_JSON_PLAIN,
                                &put.arena, &put.bytes, &put.asked.item, NULL) == 0);
        CHECK(pl_prepare(&put, participant.catalog.tables, RIG_PARTITIONS) == 0 &&
              pl_evaluate(&participant.evaluator, &put, put.plan.table, NULL) == 0);
        pl_operation_deinit(&put);
        CHECK(rig_append(&participant.turn.writer, 1, pl_buf_view(&participant.evaluator.change),
                         PL_JOURNAL_GROW) == 0);
        CHECK(shares("ADD V 1") == (letters == 140000));
    }
}

/* Each of the two additions alone fits into 38 digits. */
static void waiters_do_not_share_an_item_that_has_lost_its_room(void)
{
    begin();
    prepare("SET V = 99999999999999999999999999999999999998");
    prepare("ADD V 1");
    prepare("ADD V 1");
    commit(0);
    CHECK(stats().shared_adds == 0 && coordinator.replies == 3);
}

int main(void)
{
    pl_hot_keys_set_init(&hot_keys);
    RUN(holders_commit_in_any_order_and_an_aborted_one_adds_nothing);
    RUN(a_new_leader_shares_the_stored_locks_and_adds_each_amount_once);
    RUN(a_plain_addition_passes_the_holders);
    RUN(a_reader_or_writer_goes_before_later_additions);
    RUN(a_holder_is_resolved_under_a_definition_that_ends_the_sharing);
    RUN(a_query_is_not_repeated_for_a_lock_that_is_granted_while_it_runs);
    RUN(a_query_that_has_waited_is_refused_only_if_later_prepares_did_not_wait_for_it);
    RUN(a_get_that_has_waited_is_refused_only_if_later_additions_did_not_wait_for_it);
    RUN(only_blind_additions_of_numbers_share);
    RUN(a_table_that_looks_at_the_sums_or_their_order_does_not_share);
    RUN(with_declared_types_only_an_existing_item_is_shared);
    RUN(an_addition_beside_another_write_of_its_item_does_not_share);
    RUN(long_numbers_do_not_share);
    RUN(the_most_holders_with_the_longest_numbers_have_an_exact_sum);
    RUN(an_item_without_room_for_all_holders_is_not_shared);
    RUN(waiters_do_not_share_an_item_that_has_lost_its_room);
    end();
    pl_hot_keys_set_deinit(&hot_keys);
    pl_buf_deinit(&messages);
    pl_buf_deinit(&json);
    return test_summary();
}
