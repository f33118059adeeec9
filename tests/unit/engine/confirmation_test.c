/* SPDX-License-Identifier: MIT */
/* A leader of three tells nothing of its state before a follower has answered a later message. Its clock stands still throughout. */
#include "engine/shard/archive/archive.h"
#include "engine/shard/backup/barrier.h"
#include "engine/shard/confirmation.h"
#include "engine/shard/recovery/history_gaps.h"
#include "engine/shard/ring/cross_group.h"
#include "engine/shard/ring/ring.h"
#include "engine/two_phase/messages.h"

#include "member_rig.h"

enum { OTHER_GROUP = 7 };

static void begin_leader(struct rig *r)
{
    struct pl_operation op;

    begin_one_of_three(r);
    elect(r);
    pl_operation_init(&op, PL_OP_CREATE);
    op.asked.definition = pl_str(things);
    CHECK(answer_to(r, &op) == 0);
    pl_operation_deinit(&op);
    take_tables(r);
}

static void step(struct rig *r)
{
    run_until_idle(r);
    pl_shard_step_confirmations(r->shard);
}

/* Node 2 answers the round, which must be due, and has no entries. */
static void answer_round(struct rig *r)
{
    uint64_t last = pl_shard_stats(r->shard).last_entry;

    CHECK(follow(r) && pl_shard_stats(r->shard).last_entry == last);
    step(r);
}

static void depose(struct rig *r)
{
    say(r, 3, (struct pl_consensus_message){ .kind = PL_CONSENSUS_APPEND_REPLY, .term = 100 }, pl_str(""));
    step(r);
}

/* ---- readers beside the shard ---- */

struct reader {
    struct pl_confirmation confirmation;
    int rc; /* 1: it waits */
};

static void note_result(struct pl_shard *shard, struct pl_confirmation *confirmation, int rc)
{
    (void)shard;
    pl_container_of(confirmation, struct reader, confirmation)->rc = rc;
}

static void ask(struct rig *r, struct reader *reader)
{
    *reader = (struct reader){ .confirmation.done = note_result, .rc = 1 };
    pl_shard_confirm(r->shard, &reader->confirmation);
}

static void those_who_come_during_a_round_share_the_next(void)
{
    struct reader first, second, third;
    struct pl_group_message *round;
    struct rig r;

    begin_leader(&r);
    ask(&r, &first);
    round = sent(&r, PL_CONSENSUS_APPEND);
    ask(&r, &second);
    ask(&r, &third);
    step(&r);
    CHECK(round != NULL && first.rc == 1 && pl_shard_take_messages(r.shard) == NULL);
    round->consensus.kind = PL_CONSENSUS_APPEND_REPLY;
    round->consensus.granted = true;
    round->consensus.stored = round->consensus.index;
    round->consensus.last = round->consensus.entry_term = 0;
    say(&r, 2, round->consensus, pl_str(""));
    step(&r);
    CHECK(first.rc == 0 && second.rc == 1 && third.rc == 1);
    say(&r, 2, round->consensus, pl_str("")); /* it is doubled */
    step(&r);
    CHECK(second.rc == 1);
    answer_round(&r);
    CHECK(second.rc == 0 && third.rc == 0 && !follow(&r));
    pl_group_message_free(round);
    end(&r);
}

static void readers_are_refused_when_the_lead_ends(void)
{
    struct reader first, second;
    struct rig r;

    begin_leader(&r);
    ask(&r, &first);
    ask(&r, &second);
    depose(&r);
    CHECK(first.rc == PL_ENOTLEADER && second.rc == PL_ENOTLEADER);
    ask(&r, &first);
    CHECK(first.rc == PL_ENOTLEADER);
    end(&r);
}

/* A follower's links repeat an old heartbeat while a long message arrives, and it answers that. */
static void readers_wait_for_three_seconds_at_most(void)
{
    struct pl_consensus_message old = { .kind = PL_CONSENSUS_APPEND_REPLY, .granted = true };
    struct reader reader;
    struct rig r;

    begin_leader(&r);
    old.term = pl_shard_stats(r.shard).term;
    ask(&r, &reader);
    for (int ms = 0; ms <= 3000; ms += 100) {
        step(&r);
        CHECK(reader.rc == (ms < 3000 ? 1 : PL_ENOTLEADER));
        pass_ms(&r, 100);
        say(&r, 2, old, pl_str(""));
    }
    CHECK(pl_shard_stats(r.shard).leads);
    end(&r);
}

static void a_sole_voter_asks_nobody(void)
{
    struct reader reader;
    struct rig r;

    begin_member(&r);
    wait_for_lead(&r);
    ask(&r, &reader);
    CHECK(reader.rc == 0 && pl_lead_is_sole(pl_shard_lead(r.shard)));
    end(&r);
}

/* ---- what the shard evaluates ---- */

static void a_reply_without_an_entry_waits_for_a_round(void)
{
    struct pl_operation op;
    struct rig r;

    begin_leader(&r);
    CHECK(!pl_lead_is_sole(pl_shard_lead(r.shard)));
    CHECK(prepare(&r, &op, PL_OP_DELETE, "{\"P\":\"nobody\"}") == 0);
    pl_shard_submit(r.shard, &op);
    step(&r);
    CHECK(pl_shard_take(r.shard) == NULL);
    answer_round(&r);
    CHECK(pl_shard_take(r.shard) == &op && op.reply.rc == 0);
    pl_operation_deinit(&op);
    end(&r);
}

static void a_write_needs_no_round(void)
{
    struct pl_operation op;
    struct rig r;

    begin_leader(&r);
    prepare_put(&r, &op, "{\"P\":\"a\"}");
    pl_shard_submit(r.shard, &op);
    step(&r);
    CHECK(follow(&r) && pl_shard_take(r.shard) == &op && op.reply.rc == 0);
    CHECK(pl_shard_take_messages(r.shard) == NULL);
    pl_operation_deinit(&op);
    end(&r);
}

/* Its reads may be those of a deposed leader, which was elected again meanwhile. */
static void a_call_that_ran_in_another_term_is_refused(void)
{
    struct pl_commit commit = { 0 };
    struct pl_operation op;
    struct rig r;

    begin_leader(&r);
    commit.term = pl_shard_stats(r.shard).term;
    depose(&r);
    elect(&r);
    pl_operation_init(&op, PL_OP_CALL);
    op.plan.commit = &commit;
    CHECK(answer_to(&r, &op) == PL_ENOTLEADER);
    pl_operation_deinit(&op);
    end(&r);
}

static int barrier_rc;

static void note_barrier(struct pl_shard *shard, struct pl_shard_barrier *barrier, int rc)
{
    (void)shard;
    (void)barrier;
    barrier_rc = rc;
}

static void the_end_of_a_barrier_waits_for_a_round(void)
{
    struct pl_shard_barrier barrier = { .ready = note_barrier };
    struct rig r;

    begin_leader(&r);
    CHECK(pl_shard_block(r.shard, &barrier) == 0);
    step(&r);
    barrier_rc = 1;
    pl_shard_end_barrier(r.shard, &barrier);
    step(&r);
    CHECK(barrier_rc == 1);
    answer_round(&r);
    CHECK(barrier_rc == 0);
    end(&r);
}

static void the_archiver_waits_for_a_round(void)
{
    struct pl_archive_call call = { .request.action = PL_ARCHIVE_INFO };
    struct rig r;

    begin_leader(&r);
    CHECK(pl_shard_step_archive(r.shard, &call, &r.why) == PL_ARCHIVE_WAITS);
    answer_round(&r);
    CHECK(pl_shard_step_archive(r.shard, &call, &r.why) == 0);
    pl_archive_reply_deinit(&call.reply);
    end(&r);
}

/* ---- answers to other groups ---- */

static bool has_answered(struct rig *r)
{
    struct pl_group_rpc *rpc = pl_shard_take_rpcs(r->shard);

    CHECK(rpc == NULL || rpc->next == NULL);
    if (rpc == NULL)
        return false;
    pl_group_rpc_free(rpc);
    return true;
}

static void check_answer_waits(struct rig *r)
{
    step(r);
    CHECK(!has_answered(r));
    answer_round(r);
    CHECK(has_answered(r));
}

static void hear(struct rig *r, struct pl_rpc_queue *other)
{
    struct pl_group_rpc *rpc = pl_rpc_queue_take(other, 0);

    pl_shard_receive_rpc(r->shard, pl_buf_view(&rpc->bytes));
    pl_group_rpc_free(rpc);
    pl_rpc_queue_clear(other);
}

/* Of a transaction that a later leader has begun or prepared. */
static void check_resolution_waits(enum pl_group_message_kind kind)
{
    struct pl_lock_id id = { .term = 100, .counter = 1 };
    struct pl_resolution resolution = { .attempt = id, .prepare = id, .commits = kind == PL_MESSAGE_RESOLVE };
    struct pl_rpc_queue other = { .group = OTHER_GROUP };
    struct rig r;

    begin_leader(&r);
    pl_resolution_send(&other, 0, kind, &resolution, 0);
    hear(&r, &other);
    check_answer_waits(&r);
    end(&r);
}

static void the_answer_to_an_inquiry_waits_for_a_round(void)
{
    check_resolution_waits(PL_MESSAGE_INQUIRE);
}

static void the_answer_to_a_resolve_of_unknown_locks_waits_for_a_round(void)
{
    check_resolution_waits(PL_MESSAGE_RESOLVE);
}

/* It takes no locks, so it has no entry whose commit would confirm the lead. */
static void the_answer_to_a_prepare_that_only_validates_waits_for_a_round(void)
{
    struct pl_prepare_message message = { .attempt = { .term = 100, .counter = 1 },
                                          .purpose = PL_PREPARE_FUNCTION,
                                          .only_validates = true,
                                          .op.name = PL_OP_TRANSACT_WRITE };
    struct pl_rpc_queue other = { .group = OTHER_GROUP };
    struct rig r;

    begin_leader(&r);
    message.catalog_version = r.tables->catalog_version;
    pl_prepare_message_write(&message, &other.message);
    pl_rpc_queue_send(&other, 0, PL_MESSAGE_PREPARE, 0);
    hear(&r, &other);
    check_answer_waits(&r);
    end(&r);
}

static void fetch(struct rig *r, bool is_query)
{
    static const char key[PL_KEY_PREFIX_BYTES];
    struct pl_rpc_queue other = { .group = OTHER_GROUP };

    pl_fields_put(&other.message, 1, 8);
    pl_fields_put(&other.message, r->tables->catalog_version, 8);
    pl_fields_put(&other.message, is_query, 1);
    pl_fields_put(&other.message, 0, 2);
    pl_fields_put_sized(&other.message, pl_bytes(key, sizeof key));
    pl_fields_put_sized(&other.message, pl_str(""));
    pl_rpc_queue_send(&other, 0, PL_MESSAGE_FETCH, 0);
    hear(r, &other);
}

/* A commit validates items, but no query of a global index. */
static void only_a_fetched_query_waits_for_a_round(void)
{
    struct rig r;

    begin_leader(&r);
    fetch(&r, false);
    step(&r);
    CHECK(has_answered(&r));
    fetch(&r, true);
    check_answer_waits(&r);
    end(&r);
}

static void the_answer_about_a_gap_waits_for_a_round(void)
{
    static const char question[8 + 4 + 8];
    struct rig r;

    begin_leader(&r);
    pl_shard_answer_about_gap(r.shard, pl_bytes(question, sizeof question));
    check_answer_waits(&r);
    end(&r);
}

int main(void)
{
    RUN(those_who_come_during_a_round_share_the_next);
    RUN(readers_are_refused_when_the_lead_ends);
    RUN(readers_wait_for_three_seconds_at_most);
    RUN(a_sole_voter_asks_nobody);
    RUN(a_reply_without_an_entry_waits_for_a_round);
    RUN(a_write_needs_no_round);
    RUN(a_call_that_ran_in_another_term_is_refused);
    RUN(the_end_of_a_barrier_waits_for_a_round);
    RUN(the_archiver_waits_for_a_round);
    RUN(the_answer_to_an_inquiry_waits_for_a_round);
    RUN(the_answer_to_a_resolve_of_unknown_locks_waits_for_a_round);
    RUN(the_answer_to_a_prepare_that_only_validates_waits_for_a_round);
    RUN(only_a_fetched_query_waits_for_a_round);
    RUN(the_answer_about_a_gap_waits_for_a_round);
    return test_summary();
}
