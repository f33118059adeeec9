/* SPDX-License-Identifier: MIT */
#include "member_rig.h"

/* A member that may be an old copy of its directory, and what its leader knows about it. */

static atomic_bool is_admitted;

static void restart_unadmitted(struct rig *r)
{
    atomic_store(&is_admitted, false);
    r->options.is_admitted = &is_admitted;
    r->options.run = 8;
    reopen(r, false);
}

static void run_for_ms(struct rig *r, int ms)
{
    for (int i = 0; i < ms; i += 10)
        turn_node(r);
}

static void the_only_voter_does_not_elect_itself_before_it_is_admitted(void)
{
    struct pl_shard_stats before;
    struct rig r;

    make_log(&r);
    restart_unadmitted(&r);
    before = pl_shard_stats(r.shard);
    run_for_ms(&r, 2000);
    CHECK(pl_shard_stats(r.shard).term == before.term);
    CHECK(pl_shard_stats(r.shard).last_entry == before.last_entry);
    atomic_store(&is_admitted, true);
    wait_for_lead(&r);
    end(&r);
}

static void a_follower_only_listens_before_it_is_admitted(void)
{
    struct pl_consensus_message append = {
        .kind = PL_CONSENSUS_APPEND, .term = 1, .last = 1, .entry_term = 1
    };
    struct pl_group_message *reply;
    struct pl_buf entry = { 0 };
    struct rig r;

    begin_one_of_three(&r);
    restart_unadmitted(&r);
    run_for_ms(&r, 1000);
    say(&r, 2, append, nothing_at(&entry, 1, 1));
    say(&r, 2, (struct pl_consensus_message){ .kind = PL_CONSENSUS_STAND, .term = 1 }, pl_str(""));
    say(&r, 3, (struct pl_consensus_message){ .kind = PL_CONSENSUS_VOTE, .term = 2, .transfer = true },
        pl_str(""));
    CHECK(pl_shard_take_messages(r.shard) == NULL);
    CHECK(pl_shard_stats(r.shard).leader == 2 && pl_shard_stats(r.shard).term == 1);
    CHECK(pl_shard_stats(r.shard).last_entry == 0);

    atomic_store(&is_admitted, true);
    say(&r, 2, append, nothing_at(&entry, 1, 1));
    reply = sent(&r, PL_CONSENSUS_APPEND_REPLY);
    CHECK(reply != NULL && reply->consensus.stored == 1 && reply->consensus.index_term == r.options.run);
    pl_group_message_free(reply);
    pl_buf_deinit(&entry);
    end(&r);
}

static void a_receipt_outlasts_the_lead(void)
{
    struct pl_shard_stats stats;
    struct rig r;

    begin_one_of_three(&r);
    elect(&r);
    stats = pl_shard_stats(r.shard);
    CHECK(stats.receipts[0].member == 0); /* node 2 answers like an older release */
    say(&r, 3,
        (struct pl_consensus_message){ .kind = PL_CONSENSUS_APPEND_REPLY,
                                       .term = stats.term,
                                       .index_term = 8,
                                       .stored = stats.last_entry,
                                       .granted = true },
        pl_str(""));
    run_for_ms(&r, 2000);
    stats = pl_shard_stats(r.shard);
    CHECK(!stats.leads && stats.receipts[0].member == 3);
    CHECK(pl_mark_rejects(stats.receipts[0].mark, 9, stats.last_entry - 1));
    CHECK(!pl_mark_rejects(stats.receipts[0].mark, 9, stats.last_entry));
    CHECK(!pl_mark_rejects(stats.receipts[0].mark, 8, 0));
    end(&r);
}

/* Another leader may cut the others from a sound member's log. */
static void a_receipt_covers_only_entries_that_were_committed_in_its_term(void)
{
    struct pl_consensus_message reply = { .kind = PL_CONSENSUS_APPEND_REPLY,
                                          .from = 2,
                                          .term = 1,
                                          .index_term = 8,
                                          .stored = 10,
                                          .granted = true };
    struct pl_receipts receipts = { 0 };

    pl_receipts_hear(&receipts, 1, &reply);
    pl_receipts_commit(&receipts, 1, 6);
    CHECK(receipts.each[0].mark.entry == 6);
    pl_receipts_hear(&receipts, 3, &reply);
    pl_receipts_commit(&receipts, 3, 20);
    CHECK(receipts.each[0].mark.entry == 6);
    reply.term = 3;
    reply.stored = 7;
    pl_receipts_hear(&receipts, 3, &reply);
    pl_receipts_commit(&receipts, 3, 20);
    CHECK(receipts.each[0].mark.entry == 7);
}

int main(void)
{
    RUN(the_only_voter_does_not_elect_itself_before_it_is_admitted);
    RUN(a_follower_only_listens_before_it_is_admitted);
    RUN(a_receipt_outlasts_the_lead);
    RUN(a_receipt_covers_only_entries_that_were_committed_in_its_term);
    return test_summary();
}
