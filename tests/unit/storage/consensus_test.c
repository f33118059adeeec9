/* SPDX-License-Identifier: MIT */
#include "storage/raft/consensus.h"

#include "failing_allocation.h"
#include "test.h"

/* What a simulation meets too seldom: tests/simulator has the rest. */

#define MS UINT64_C(1000000)

static uint64_t next_random(void *state)
{
    return test_random(state);
}

static struct pl_consensus *open_at(uint64_t now_ns, uint64_t term, uint32_t voters)
{
    static uint64_t random = 1;
    struct pl_consensus_options options = { .node = 1, .random = { next_random, &random }, .term = term };
    struct pl_consensus *c;

    for (uint16_t i = 0; i < voters; i++)
        options.base_members.voters[i] = (uint16_t)(i + 1);
    options.base_members.voter_count = (uint8_t)voters;
    CHECK(pl_consensus_new(&options, now_ns, &c) == 0);
    return c;
}

/* Node 3 votes for this one, which is one of three. */
static void elect(struct pl_consensus *c, uint64_t now_ns, struct pl_consensus_step *step)
{
    struct pl_consensus_message reply = {
        .kind = PL_CONSENSUS_VOTE_REPLY, .from = 3, .to = 1, .granted = true, .trial = true
    };

    pl_consensus_tick(c, now_ns, step);
    reply.term = pl_consensus_term(c) + 1;
    pl_consensus_receive(c, now_ns, &reply, step);
    CHECK(step->store_vote && pl_consensus_term(c) == reply.term);
    pl_consensus_vote_stored(c, now_ns, reply.term, step);
    reply.trial = false;
    pl_consensus_receive(c, now_ns, &reply, step);
    CHECK(pl_consensus_role(c) == PL_CONSENSUS_LEADER);
}

/* A single voter, which leads and has committed its first entry. */
static struct pl_consensus *open_alone(uint64_t now_ns)
{
    struct pl_consensus *c = open_at(0, 0, 1);
    struct pl_consensus_step step;

    pl_consensus_tick(c, now_ns, &step);
    pl_consensus_vote_stored(c, now_ns, 1, &step);
    pl_consensus_stored(c, now_ns, 1, 1, &step);
    CHECK(pl_consensus_commit(c) == 1);
    return c;
}

static void with_slack_a_node_stands_later_and_waits_longer_for_its_followers(void)
{
    struct pl_consensus *c = open_at(0, 0, 3);
    struct pl_consensus_step step;

    pl_consensus_set_slack(c, 1000);
    elect(c, 700 * MS, &step);
    pl_consensus_tick(c, 3300 * MS, &step);
    CHECK(pl_consensus_role(c) == PL_CONSENSUS_LEADER && pl_consensus_confirmed(c) == 0);
    pl_consensus_tick(c, 3301 * MS, &step);
    CHECK(pl_consensus_role(c) == PL_CONSENSUS_FOLLOWER);
    pl_consensus_tick(c, 4600 * MS, &step);
    CHECK(step.message_count == 0);
    pl_consensus_tick(c, 5901 * MS, &step);
    CHECK(pl_consensus_role(c) == PL_CONSENSUS_CANDIDATE);
    pl_consensus_free(c);
}

/* A late refusal says nothing of that. */
static void a_member_that_lacks_what_it_has_answered_for_is_named(void)
{
    struct pl_consensus *c = open_at(0, 0, 3);
    struct pl_consensus_message reply = {
        .kind = PL_CONSENSUS_APPEND_REPLY, .from = 2, .to = 1, .index = 1, .stored = 1, .granted = true
    };
    struct pl_consensus_step step;

    elect(c, 700 * MS, &step);
    reply.term = pl_consensus_term(c);
    reply.clock_ns = 700 * MS;
    pl_consensus_receive(c, 710 * MS, &reply, &step);
    reply.granted = false;
    reply.stored = reply.last = 0;
    pl_consensus_receive(c, 720 * MS, &reply, &step);
    CHECK(pl_consensus_forgetful(c) == 0);
    reply.clock_ns = 720 * MS;
    pl_consensus_receive(c, 730 * MS, &reply, &step);
    CHECK(pl_consensus_forgetful(c) == 2);
    pl_consensus_tick(c, 1100 * MS, &step);
    CHECK(pl_consensus_forgetful(c) == 0); /* it is not heard any more */
    pl_consensus_free(c);
}

static void a_node_without_a_vote_gives_up_a_silent_leader(void)
{
    struct pl_consensus *c = open_at(0, 1, 0);
    struct pl_consensus_message beat = { .kind = PL_CONSENSUS_APPEND, .from = 2, .to = 1, .term = 1 };
    struct pl_consensus_step step;

    pl_consensus_receive(c, 100 * MS, &beat, &step);
    pl_consensus_tick(c, 399 * MS, &step);
    CHECK(pl_consensus_leader(c) == 2);
    pl_consensus_tick(c, 700 * MS, &step);
    CHECK(pl_consensus_leader(c) == 0 && step.message_count == 0);
    pl_consensus_receive(c, 710 * MS, &beat, &step);
    CHECK(pl_consensus_leader(c) == 2);
    pl_consensus_free(c);
}

/* Before its restart it may have answered a leader of 0.6.0, which counts on it. */
static void a_node_that_has_just_started_votes_for_nobody(void)
{
    struct pl_consensus *c = open_at(5000 * MS, 3, 3);
    struct pl_consensus_message vote = { .kind = PL_CONSENSUS_VOTE, .from = 2, .to = 1, .term = 4 };
    struct pl_consensus_step step;

    pl_consensus_receive(c, 5299 * MS, &vote, &step);
    CHECK(step.message_count == 0 && !step.store_vote && pl_consensus_term(c) == 3);
    pl_consensus_receive(c, 5300 * MS, &vote, &step);
    CHECK(step.message_count == 1 && step.messages[0].granted && step.store_vote);
    CHECK(pl_consensus_term(c) == 4 && pl_consensus_vote(c) == 2);
    pl_consensus_free(c);
}

static void the_single_voter_of_a_new_group_stands_at_once(void)
{
    struct pl_consensus *c = open_at(0, 0, 1);
    struct pl_consensus_step step;

    pl_consensus_tick(c, 1 * MS, &step);
    CHECK(step.store_vote && pl_consensus_role(c) == PL_CONSENSUS_CANDIDATE);
    pl_consensus_free(c);
}

static void a_single_voter_waits_too_and_then_leads_alone(void)
{
    struct pl_consensus *c = open_at(0, 1, 1);
    struct pl_consensus_step step;

    pl_consensus_tick(c, 299 * MS, &step);
    CHECK(!step.store_vote && pl_consensus_role(c) == PL_CONSENSUS_FOLLOWER);
    pl_consensus_tick(c, 600 * MS, &step);
    CHECK(step.store_vote && pl_consensus_role(c) == PL_CONSENSUS_CANDIDATE);
    pl_consensus_vote_stored(c, 601 * MS, 2, &step);
    CHECK(pl_consensus_role(c) == PL_CONSENSUS_LEADER && step.first == 1 && step.last == 1);
    CHECK(pl_consensus_confirmed(c) == 0);
    pl_consensus_stored(c, 602 * MS, 1, 2, &step);
    CHECK(pl_consensus_commit(c) == 1 && pl_consensus_confirmed(c) == UINT64_MAX);
    CHECK(pl_consensus_append(c, 603 * MS, &step) == 2 && step.term == 2 && !step.received);
    pl_consensus_free(c);
}

static void a_follower_takes_nothing_from_programs(void)
{
    struct pl_consensus *c = open_at(0, 0, 3);
    struct pl_members members = { .voters = { 1 }, .voter_count = 1 };
    struct pl_consensus_step step;

    CHECK(pl_consensus_append(c, MS, &step) == 0 && step.first == 0);
    CHECK(!pl_consensus_change(c, MS, &members, &step) && !pl_consensus_give(c, MS, 2, &step));
    CHECK(pl_consensus_confirmed(c) == 0 && pl_consensus_leader(c) == 0);
    pl_consensus_free(c);
}

/* It may be the only one that knows of the change: without it nobody could be elected. */
static void a_voter_that_is_leaving_stands_until_that_is_committed(void)
{
    struct pl_consensus *c = open_at(0, 1, 3);
    struct pl_members members = { .voters = { 2, 3 }, .voter_count = 2 };
    struct pl_consensus_step step;

    CHECK(pl_consensus_restore(c, 1, &members) == 0);
    pl_consensus_tick(c, 600 * MS, &step);
    CHECK(step.message_count == 2 && step.messages[0].kind == PL_CONSENSUS_VOTE && step.messages[0].trial);
    pl_consensus_free(c);
}

/* It has entries that no voter has who is left, and one of them counts on its vote. */
static void a_learner_with_the_newest_log_stands_when_it_is_in_the_way(void)
{
    struct pl_consensus_options options = { .node = 1,
                                            .random = { next_random, &(uint64_t){ 1 } },
                                            .term = 2 };
    struct pl_consensus_message vote = {
        .kind = PL_CONSENSUS_VOTE, .from = 2, .to = 1, .term = 3, .trial = true
    };
    struct pl_consensus_message append = { .kind = PL_CONSENSUS_APPEND, .from = 3, .to = 1, .term = 3 };
    struct pl_consensus_step step;
    struct pl_consensus *c;

    options.base_members =
        (struct pl_members){ .voters = { 2, 3 }, .voter_count = 2, .learners = { 1 }, .learner_count = 1 };
    CHECK(pl_consensus_new(&options, 0, &c) == 0 && pl_consensus_restore(c, 2, NULL) == 0);
    pl_consensus_tick(c, 700 * MS, &step);
    CHECK(step.message_count == 0);
    vote.from = 4; /* was removed, and has not heard of it */
    pl_consensus_receive(c, 700 * MS, &vote, &step);
    CHECK(step.message_count == 1 && !step.messages[0].granted);
    pl_consensus_tick(c, 705 * MS, &step);
    CHECK(step.message_count == 0);
    vote.from = 2;
    pl_consensus_receive(c, 706 * MS, &vote, &step);
    CHECK(step.message_count == 1 && !step.messages[0].granted);
    pl_consensus_tick(c, 710 * MS, &step);
    CHECK(step.message_count == 2 && step.messages[0].kind == PL_CONSENSUS_VOTE && step.messages[0].trial);
    pl_consensus_receive(c, 720 * MS, &append, &step);
    CHECK(pl_consensus_leader(c) == 3);
    pl_consensus_tick(c, 2000 * MS, &step);
    CHECK(step.message_count == 0);
    pl_consensus_free(c);
}

/* All that an election writes waits for the disk, the questions to others too. Another election would wait behind them. */
static void a_slow_disk_delays_an_election_and_begins_no_other(void)
{
    struct pl_consensus *c = open_at(0, 0, 1);
    struct pl_consensus_step step;

    pl_consensus_tick(c, 600 * MS, &step);
    CHECK(step.store_vote && pl_consensus_term(c) == 1);
    for (uint64_t ms = 610; ms < 5000; ms += 10) {
        pl_consensus_tick(c, ms * MS, &step);
        CHECK(!step.store_vote && step.message_count == 0);
    }
    pl_consensus_vote_stored(c, 5000 * MS, 1, &step);
    CHECK(pl_consensus_role(c) == PL_CONSENSUS_LEADER && pl_consensus_term(c) == 1);
    pl_consensus_free(c);
}

/* They have never answered, and had no time to. */
static void members_that_are_new_cost_nobody_the_lead(void)
{
    struct pl_consensus *c = open_alone(600 * MS);
    struct pl_members members = { .voters = { 1, 2, 3 }, .voter_count = 3 };
    struct pl_consensus_step step;

    CHECK(pl_consensus_change(c, 5000 * MS, &members, &step) && step.message_count == 0);
    pl_consensus_tick(c, 5010 * MS, &step);
    CHECK(pl_consensus_role(c) == PL_CONSENSUS_LEADER && step.message_count == 2);
    pl_consensus_tick(c, 5600 * MS, &step);
    CHECK(pl_consensus_role(c) == PL_CONSENSUS_LEADER);
    pl_consensus_tick(c, 5610 * MS, &step);
    CHECK(pl_consensus_role(c) == PL_CONSENSUS_FOLLOWER);
    pl_consensus_free(c);
}

/* Until the change is committed, the two that leave may elect one of them. */
static void a_leader_that_is_to_be_alone_is_not_yet(void)
{
    struct pl_consensus *c = open_at(0, 0, 3);
    struct pl_members members = { .voters = { 1 }, .voter_count = 1 };
    struct pl_consensus_message answer = { .kind = PL_CONSENSUS_APPEND_REPLY,
                                           .from = 2,
                                           .to = 1,
                                           .term = 1,
                                           .clock_ns = 600 * MS,
                                           .granted = true };
    struct pl_consensus_step step;

    elect(c, 600 * MS, &step);
    pl_consensus_stored(c, 601 * MS, 1, 1, &step);
    answer.index = answer.stored = 1;
    pl_consensus_receive(c, 602 * MS, &answer, &step);
    CHECK(pl_consensus_change(c, 603 * MS, &members, &step));
    pl_consensus_stored(c, 604 * MS, 2, 1, &step);
    CHECK(pl_consensus_commit(c) == 1 && pl_consensus_confirmed(c) == 600 * MS);
    answer.index = answer.stored = 2;
    pl_consensus_receive(c, 605 * MS, &answer, &step);
    CHECK(pl_consensus_commit(c) == 2 && step.first == 3 && pl_consensus_confirmed(c) == UINT64_MAX);
    pl_consensus_free(c);
}

/* While a script held up this node, its last heartbeat was repeated to the others. Their answers confirm nothing new. */
static void answers_to_old_heartbeats_keep_the_lead(void)
{
    struct pl_consensus *c = open_at(0, 0, 3);
    struct pl_consensus_message answer = { .kind = PL_CONSENSUS_APPEND_REPLY,
                                           .from = 2,
                                           .to = 1,
                                           .term = 1,
                                           .index = 1,
                                           .stored = 1,
                                           .clock_ns = 600 * MS,
                                           .granted = true };
    struct pl_consensus_step step;

    elect(c, 600 * MS, &step);
    pl_consensus_stored(c, 601 * MS, 1, 1, &step);
    pl_consensus_receive(c, 602 * MS, &answer, &step);
    CHECK(pl_consensus_confirmed(c) == 600 * MS);
    pl_consensus_receive(c, 1700 * MS, &answer, &step);
    pl_consensus_tick(c, 1700 * MS, &step);
    CHECK(pl_consensus_role(c) == PL_CONSENSUS_LEADER && pl_consensus_confirmed(c) == 600 * MS);
    pl_consensus_free(c);
}

static uint64_t confirmed_at(struct pl_consensus *c, uint64_t now_ns)
{
    struct pl_consensus_step step;

    pl_consensus_tick(c, now_ns, &step);
    CHECK(step.message_count > 0 && step.messages[0].kind == PL_CONSENSUS_APPEND);
    return step.messages[0].stored;
}

static void a_heartbeat_says_until_when_no_other_has_led(void)
{
    struct pl_consensus *c = open_at(0, 0, 3);
    struct pl_consensus_message answer = { .kind = PL_CONSENSUS_APPEND_REPLY,
                                           .from = 2,
                                           .to = 1,
                                           .term = 1,
                                           .index = 1,
                                           .stored = 1,
                                           .clock_ns = 600 * MS,
                                           .granted = true };
    struct pl_consensus_step step;

    elect(c, 600 * MS, &step);
    pl_consensus_stored(c, 601 * MS, 1, 1, &step);
    CHECK(confirmed_at(c, 650 * MS) == 1); /* 0 would mean an older release */
    pl_consensus_receive(c, 660 * MS, &answer, &step);
    CHECK(confirmed_at(c, 800 * MS) == 600 * MS);
    CHECK(confirmed_at(c, 900 * MS) == 600 * MS);

    answer.clock_ns = 800 * MS;
    pl_consensus_receive(c, 1100 * MS, &answer, &step);
    CHECK(confirmed_at(c, 1100 * MS) == 800 * MS);
    pl_consensus_free(c);
}

/* Returns the clock value of a round, which must go to exactly these nodes, a bit for each. */
static uint64_t check_round(const struct pl_consensus_step *step, uint32_t nodes)
{
    uint32_t asked = 0;

    for (uint32_t i = 0; i < step->message_count; i++) {
        CHECK(step->messages[i].kind == PL_CONSENSUS_APPEND &&
              step->messages[i].last == step->messages[i].index);
        asked |= 1U << step->messages[i].to;
    }
    CHECK_MSG(asked == nodes, "%x", asked);
    return step->messages[0].clock_ns;
}

static void answer_round(struct pl_consensus *c, uint16_t from, uint64_t clock_ns)
{
    struct pl_consensus_message answer = { .kind = PL_CONSENSUS_APPEND_REPLY,
                                           .from = from,
                                           .to = 1,
                                           .term = 1,
                                           .index = 1,
                                           .stored = 1,
                                           .clock_ns = clock_ns,
                                           .granted = true };
    struct pl_consensus_step step;

    pl_consensus_receive(c, 600 * MS, &answer, &step);
}

/* The clock stands still until the end. */
static void only_a_later_message_confirms_a_ticket(void)
{
    struct pl_consensus *c = open_at(0, 0, 3);
    struct pl_consensus_step step;
    uint64_t first, second, round;

    elect(c, 600 * MS, &step);
    pl_consensus_stored(c, 600 * MS, 1, 1, &step);
    first = pl_consensus_take_ticket(c);
    answer_round(c, 3, 600 * MS);
    answer_round(c, 2, 600 * MS);
    CHECK(pl_consensus_confirmed(c) != 0 && pl_consensus_confirmed(c) < first);

    pl_consensus_begin_round(c, 600 * MS, &step);
    round = check_round(&step, 1 << 3);
    second = pl_consensus_take_ticket(c);
    CHECK(pl_consensus_take_ticket(c) == second && !pl_consensus_wants_round(c));
    answer_round(c, 3, round);
    CHECK(pl_consensus_confirmed(c) >= first && pl_consensus_confirmed(c) < second);

    pl_consensus_begin_round(c, 600 * MS, &step);
    check_round(&step, 1 << 3);
    pl_consensus_tick(c, 609 * MS, &step);
    CHECK(step.message_count == 0);
    pl_consensus_tick(c, 610 * MS, &step);
    CHECK(check_round(&step, 1 << 2) >= second);
    pl_consensus_free(c);
}

/* It says that another term has begun, and nothing about the log. */
static void an_answer_to_an_older_term_brings_no_copy(void)
{
    struct pl_consensus_options options = { .node = 1,
                                            .term = 2,
                                            .base_index = 10,
                                            .base_term = 1,
                                            .base_members = { .voters = { 1, 2, 3 }, .voter_count = 3 },
                                            .commit = 10 };
    struct pl_consensus_message late = {
        .kind = PL_CONSENSUS_APPEND, .from = 1, .to = 2, .term = 2, .index = 10, .index_term = 1, .last = 10
    };
    struct pl_consensus *leader, *follower;
    struct pl_consensus_step step, answer;
    uint64_t random = 1;

    options.random = (struct pl_random){ next_random, &random };
    CHECK(pl_consensus_new(&options, 0, &leader) == 0);
    options.node = 2;
    options.term = 3;
    CHECK(pl_consensus_new(&options, 0, &follower) == 0);
    elect(leader, 600 * MS, &step);
    CHECK(pl_consensus_term(leader) == 3);
    pl_consensus_receive(follower, 600 * MS, &late, &answer);
    CHECK(answer.message_count == 1 && answer.messages[0].term == 3);
    pl_consensus_receive(leader, 601 * MS, &answer.messages[0], &step);
    CHECK(step.message_count == 0);
    pl_consensus_free(leader);
    pl_consensus_free(follower);
}

static void restore(struct pl_consensus *c, uint32_t count, uint64_t term)
{
    for (uint32_t i = 0; i < count; i++)
        CHECK(pl_consensus_restore(c, term, NULL) == 0);
}

/* A leader that was cut off has gathered a thousand entries that nobody else has. */
static void where_two_logs_part_is_found_a_term_at_a_time(void)
{
    struct pl_consensus *leader = open_at(0, 5, 3), *follower = open_at(0, 5, 3);
    struct pl_consensus_step step, answer;
    uint32_t rounds = 0;

    restore(leader, 10, 1);
    restore(leader, 2000, 5);
    restore(follower, 10, 1);
    restore(follower, 1000, 3);
    elect(leader, 600 * MS, &step);
    do {
        const struct pl_consensus_message *to_follower = &step.messages[0];

        CHECK(step.message_count > 0 && to_follower->kind == PL_CONSENSUS_APPEND && to_follower->to == 2);
        pl_consensus_receive(follower, 600 * MS, to_follower, &answer);
        if (answer.first != 0)
            break;
        CHECK(answer.message_count == 1);
        answer.messages[0].from = 2; /* both were opened as node 1 */
        pl_consensus_receive(leader, 600 * MS, &answer.messages[0], &step);
    } while (++rounds < 2000);
    CHECK_MSG(rounds <= 4, "%u rounds", rounds);
    CHECK(answer.cut == 11 && answer.first == 11 && answer.term == 5);
    pl_consensus_free(leader);
    pl_consensus_free(follower);
}

/* It has the entries on its disk, but could not go on without the node that it copies from. */
static void a_member_that_copies_a_state_counts_for_no_commit(void)
{
    struct pl_consensus_message reply = { .kind = PL_CONSENSUS_APPEND_REPLY,
                                          .from = 2,
                                          .to = 1,
                                          .index = 1,
                                          .stored = 1,
                                          .granted = true,
                                          .copying = true };
    struct pl_consensus *c = open_at(0, 0, 3);
    struct pl_consensus_step step;

    elect(c, 1000 * MS, &step);
    reply.term = pl_consensus_term(c);
    pl_consensus_stored(c, 1000 * MS, 1, reply.term, &step);
    pl_consensus_receive(c, 1001 * MS, &reply, &step);
    CHECK(pl_consensus_commit(c) == 0 && !pl_consensus_is_whole(c, 2));
    reply.copying = false;
    pl_consensus_receive(c, 1002 * MS, &reply, &step);
    CHECK(pl_consensus_commit(c) == 1 && pl_consensus_is_whole(c, 2));
    pl_consensus_free(c);
}

/* It has answered for nothing that came meanwhile. */
static void a_member_that_copies_a_state_votes_by_what_it_had_before_and_does_not_stand(void)
{
    struct pl_consensus_message vote = {
        .kind = PL_CONSENSUS_VOTE, .from = 2, .to = 1, .term = 9, .index = 2, .index_term = 1
    };
    struct pl_consensus *c = open_at(0, 3, 3);
    struct pl_consensus_step step;

    restore(c, 3, 1);
    pl_consensus_set_copying(c, true);
    restore(c, 2, 1);
    pl_consensus_receive(c, 1000 * MS, &vote, &step);
    CHECK(step.message_count == 1 && !step.messages[0].granted);
    vote.index = 3;
    pl_consensus_tick(c, 9000 * MS, &step);
    CHECK(step.message_count == 0 && pl_consensus_role(c) == PL_CONSENSUS_FOLLOWER);
    pl_consensus_receive(c, 9000 * MS, &vote, &step);
    CHECK(step.message_count == 1 && step.messages[0].granted);
    pl_consensus_free(c);
}

/* Node 2 copies its state, node 3 is lost, and with it the knowledge that entry 4 is committed. Nobody is left who counts. */
static void a_leader_takes_over_what_a_member_knows_to_be_committed(void)
{
    struct pl_consensus_message reply = {
        .kind = PL_CONSENSUS_APPEND_REPLY, .from = 2, .to = 1, .granted = true, .copying = true, .commit = 4
    };
    struct pl_consensus *c = open_at(0, 3, 3);
    struct pl_consensus_step step;

    restore(c, 5, 3);
    elect(c, 1000 * MS, &step);
    pl_consensus_stored(c, 1000 * MS, 6, 4, &step);
    reply.term = pl_consensus_term(c);
    reply.index = reply.stored = 6;
    pl_consensus_receive(c, 1001 * MS, &reply, &step);
    CHECK(pl_consensus_commit(c) == 4 && pl_consensus_confirmed(c) == 0);
    pl_consensus_free(c);
}

/* Another leader's entries may stand there yet. */
static void what_is_committed_elsewhere_counts_as_soon_as_the_log_has_it(void)
{
    struct pl_consensus_message append = {
        .kind = PL_CONSENSUS_APPEND, .from = 2, .to = 1, .term = 4, .last = 2, .entry_term = 2
    };
    struct pl_consensus *c = open_at(0, 3, 3);
    struct pl_consensus_step step;

    restore(c, 3, 1);
    pl_consensus_learn_commit(c, 3);
    CHECK(pl_consensus_commit(c) == 0);
    pl_consensus_receive(c, 1000 * MS, &append, &step);
    pl_consensus_learn_commit(c, 3);
    CHECK(step.cut == 1 && pl_consensus_commit(c) == 2);
    pl_consensus_free(c);
}

static void a_candidate_whose_state_is_dropped_does_not_win(void)
{
    struct pl_consensus_message reply = {
        .kind = PL_CONSENSUS_VOTE_REPLY, .from = 3, .to = 1, .term = 1, .granted = true, .trial = true
    };
    struct pl_consensus *c = open_at(0, 0, 3);
    struct pl_consensus_step step;

    pl_consensus_tick(c, 1000 * MS, &step);
    CHECK(pl_consensus_role(c) == PL_CONSENSUS_CANDIDATE);
    pl_consensus_set_copying(c, true);
    pl_consensus_receive(c, 1001 * MS, &reply, &step);
    CHECK(pl_consensus_role(c) == PL_CONSENSUS_FOLLOWER && !step.store_vote);
    pl_consensus_free(c);
}

static void opening_needs_memory(void)
{
    struct pl_members members = { .voters = { 1 }, .voter_count = 1 };
    uint64_t random = 1;

    for (long n = 0; allocation_failing(n, false); n++) {
        struct pl_consensus_options options = { .node = 1, .random = { next_random, &random } };
        struct pl_consensus *c = NULL;
        int rc = pl_consensus_new(&options, 0, &c);

        for (uint64_t term = 1; term <= 20 && rc == 0; term++)
            rc = pl_consensus_restore(c, term, &members);
        CHECK(rc == (allocation_failed() ? PL_ENOMEM : 0));
        pl_consensus_free(c);
    }
}

/* One of three, whose log has entries of so many terms that the next one needs memory. */
static struct pl_consensus *open_full(void)
{
    struct pl_consensus *c = open_at(0, 8, 3);

    for (uint64_t term = 1; term <= 8; term++)
        restore(c, 1, term);
    return c;
}

static void a_leader_without_memory_appends_nothing(void)
{
    struct pl_members members = { .voters = { 1 }, .voter_count = 1 };
    struct pl_consensus *c = open_alone(600 * MS);
    struct pl_consensus_step step;

    for (uint64_t i = 2; i <= 8; i++) {
        CHECK(pl_consensus_change(c, 700 * MS, &members, &step) && step.first == i);
        pl_consensus_stored(c, 700 * MS, i, 1, &step);
    }
    allocation_failing(0, true);
    CHECK(pl_consensus_append(c, 700 * MS, &step) == 0 && step.first == 0);
    CHECK(!pl_consensus_change(c, 700 * MS, &members, &step) && step.first == 0);
    CHECK(allocation_failed() && pl_consensus_last(c) == 8);
    CHECK(pl_consensus_append(c, 700 * MS, &step) == 9);
    pl_consensus_free(c);
}

static void a_winner_without_memory_does_not_lead(void)
{
    struct pl_consensus *c = open_full();
    struct pl_consensus_message vote = {
        .kind = PL_CONSENSUS_VOTE_REPLY, .from = 3, .to = 1, .granted = true
    };
    struct pl_consensus_step step;

    pl_consensus_tick(c, 600 * MS, &step);
    vote.trial = true;
    vote.term = 9;
    pl_consensus_receive(c, 600 * MS, &vote, &step);
    pl_consensus_vote_stored(c, 600 * MS, 9, &step);
    vote.trial = false;
    allocation_failing(0, true);
    pl_consensus_receive(c, 600 * MS, &vote, &step);
    CHECK(allocation_failed() && pl_consensus_role(c) == PL_CONSENSUS_FOLLOWER && step.message_count == 0);
    pl_consensus_free(c);
}

/* To the leader that looks like a message that was lost. */
static void a_follower_without_memory_answers_for_nothing(void)
{
    struct pl_consensus *c = open_full();
    struct pl_consensus_message append = { .kind = PL_CONSENSUS_APPEND,
                                           .from = 2,
                                           .to = 1,
                                           .term = 9,
                                           .index = 8,
                                           .index_term = 8,
                                           .last = 9,
                                           .entry_term = 9 };
    struct pl_consensus_step step;

    allocation_failing(0, true);
    pl_consensus_receive(c, MS, &append, &step);
    CHECK(allocation_failed() && step.first == 0 && step.message_count == 0 && pl_consensus_last(c) == 8);
    pl_consensus_receive(c, MS, &append, &step);
    CHECK(step.first == 9 && step.last == 9 && pl_consensus_last(c) == 9);
    pl_consensus_free(c);
}

/* ---- the lazy follower -------------------------------------------------------------------------------- */

/* A lazy leader with ticks every 10 ms. Disks and links take no time, but a stalled follower answers nothing. */
struct trio {
    struct pl_consensus *c;
    uint64_t now_ms;
    uint16_t stalled;
    uint32_t appends[4]; /* messages with entries, by node */
};

static void answer_appends(struct trio *trio, const struct pl_consensus_step *step)
{
    struct pl_consensus_message waiting[16];
    struct pl_consensus_step next;
    uint32_t count = step->message_count;

    memcpy(waiting, step->messages, count * sizeof waiting[0]);
    for (uint32_t i = 0; i < count; i++) {
        struct pl_consensus_message reply = waiting[i];

        trio->appends[reply.to] += reply.last > reply.index;
        if (reply.kind != PL_CONSENSUS_APPEND || reply.to == trio->stalled)
            continue;
        reply.kind = PL_CONSENSUS_APPEND_REPLY;
        reply.from = reply.to;
        reply.to = 1;
        reply.stored = reply.last;
        reply.granted = true;
        pl_consensus_receive(trio->c, trio->now_ms * MS, &reply, &next);
        CHECK(count + next.message_count <= 16);
        memcpy(waiting + count, next.messages, next.message_count * sizeof waiting[0]);
        count += next.message_count;
    }
}

static void pass_one_ms(struct trio *trio)
{
    struct pl_consensus_step step;

    if (++trio->now_ms % 10 != 0)
        return;
    pl_consensus_tick(trio->c, trio->now_ms * MS, &step);
    answer_appends(trio, &step);
}

/* Returns how many milliseconds the commit took. */
static uint64_t commit_one(struct trio *trio)
{
    struct pl_consensus_step step;
    uint64_t began_ms = trio->now_ms, index = pl_consensus_append(trio->c, began_ms * MS, &step);

    answer_appends(trio, &step);
    pl_consensus_stored(trio->c, began_ms * MS, index, pl_consensus_term(trio->c), &step);
    while (pl_consensus_commit(trio->c) < index && trio->now_ms < began_ms + 100)
        pass_one_ms(trio);
    return trio->now_ms - began_ms;
}

/* One entry each millisecond, none of which waits. */
static void commit_many(struct trio *trio, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        pass_one_ms(trio);
        CHECK(commit_one(trio) == 0);
    }
}

/* Node 2 answers first. */
static struct trio open_trio(uint64_t now_ms)
{
    struct trio trio = { .c = open_at(0, 0, 3), .now_ms = now_ms };
    struct pl_consensus_step step;

    elect(trio.c, now_ms * MS, &step);
    answer_appends(&trio, &step);
    pl_consensus_set_lazy(trio.c, true);
    return trio;
}

static void the_slower_follower_gets_entries_every_10_ms(void)
{
    struct trio trio = open_trio(700);

    commit_many(&trio, 200);
    CHECK_MSG(trio.appends[2] == 201 && trio.appends[3] == 21, "%u, %u", trio.appends[2], trio.appends[3]);
    pl_consensus_set_lazy(trio.c, false);
    commit_many(&trio, 100);
    CHECK(trio.appends[2] == 301 && trio.appends[3] >= 121);
    pl_consensus_free(trio.c);
}

static void a_stalled_follower_delays_one_commit_by_at_most_20_ms(void)
{
    uint64_t longest_ms = 0;

    for (uint32_t phase = 0; phase < 10 * 60; phase++) {
        struct trio trio = open_trio(700 + phase % 10);

        commit_many(&trio, 1 + phase / 10);
        for (trio.stalled = 2; trio.stalled <= 3; trio.stalled++) {
            uint64_t delay_ms = commit_one(&trio);

            longest_ms = delay_ms > longest_ms ? delay_ms : longest_ms;
            commit_many(&trio, 60);
        }
        pl_consensus_free(trio.c);
    }
    CHECK_MSG(longest_ms >= 10 && longest_ms <= 20, "%llu ms", (unsigned long long)longest_ms);
}

static void a_handover_and_a_change_of_members_reach_the_lazy_follower_at_once(void)
{
    struct pl_members same = { .voters = { 1, 2, 3 }, .voter_count = 3 };
    struct trio trio = open_trio(700);
    struct pl_consensus_step step;

    commit_many(&trio, 3);
    CHECK(trio.appends[3] == 1 && pl_consensus_due_ns(trio.c) == 0);
    CHECK(pl_consensus_change(trio.c, trio.now_ms * MS, &same, &step) && step.message_count == 2);
    answer_appends(&trio, &step);
    commit_many(&trio, 3);
    CHECK(trio.appends[3] == 2 && pl_consensus_give(trio.c, trio.now_ms * MS, 3, &step));
    CHECK(step.message_count == 1 && step.messages[0].to == 3 &&
          step.messages[0].last == pl_consensus_last(trio.c));
    pl_consensus_free(trio.c);
}

int main(void)
{
    RUN(a_node_without_a_vote_gives_up_a_silent_leader);
    RUN(a_node_that_has_just_started_votes_for_nobody);
    RUN(a_voter_that_is_leaving_stands_until_that_is_committed);
    RUN(a_learner_with_the_newest_log_stands_when_it_is_in_the_way);
    RUN(the_single_voter_of_a_new_group_stands_at_once);
    RUN(a_single_voter_waits_too_and_then_leads_alone);
    RUN(a_member_that_lacks_what_it_has_answered_for_is_named);
    RUN(a_follower_takes_nothing_from_programs);
    RUN(a_slow_disk_delays_an_election_and_begins_no_other);
    RUN(members_that_are_new_cost_nobody_the_lead);
    RUN(a_leader_that_is_to_be_alone_is_not_yet);
    RUN(answers_to_old_heartbeats_keep_the_lead);
    RUN(a_heartbeat_says_until_when_no_other_has_led);
    RUN(only_a_later_message_confirms_a_ticket);
    RUN(an_answer_to_an_older_term_brings_no_copy);
    RUN(where_two_logs_part_is_found_a_term_at_a_time);
    RUN(a_member_that_copies_a_state_counts_for_no_commit);
    RUN(a_member_that_copies_a_state_votes_by_what_it_had_before_and_does_not_stand);
    RUN(a_leader_takes_over_what_a_member_knows_to_be_committed);
    RUN(what_is_committed_elsewhere_counts_as_soon_as_the_log_has_it);
    RUN(a_candidate_whose_state_is_dropped_does_not_win);
    RUN(the_slower_follower_gets_entries_every_10_ms);
    RUN(a_stalled_follower_delays_one_commit_by_at_most_20_ms);
    RUN(a_handover_and_a_change_of_members_reach_the_lazy_follower_at_once);
    RUN(with_slack_a_node_stands_later_and_waits_longer_for_its_followers);
    RUN(opening_needs_memory);
    RUN(a_leader_without_memory_appends_nothing);
    RUN(a_winner_without_memory_does_not_lead);
    RUN(a_follower_without_memory_answers_for_nothing);
    return test_summary();
}
