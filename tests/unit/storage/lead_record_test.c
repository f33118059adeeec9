/* SPDX-License-Identifier: MIT */
/* How long a group's home waits for the lead, on a simulated clock. Node 1 is the home, and node 2 keeps the record. */
#include "storage/ring/lead_record.h"

#include "test.h"

enum { HOME = 1, SELF = 2, OTHER = 3, S = 1000, REPLACE_AFTER_MS = 600 * S };

static struct pl_ring ring;
static struct pl_lead_record record;
static struct pl_lead_witness own;
static uint64_t now_ms, term, run;

static void follow(void)
{
    pl_lead_record_follow(&record, &ring, &ring.groups[1]);
}

static void hear(uint16_t node, uint64_t lead_term)
{
    pl_lead_record_hear(&record, node, node == HOME ? run : 1, lead_term,
                        node == SELF ? &own : &(struct pl_lead_witness){ 0 }, now_ms);
}

static void elect(uint16_t node)
{
    hear(node, ++term);
}

static uint64_t wait_s(void)
{
    return pl_lead_record_wait_ms(&record, REPLACE_AFTER_MS, now_ms) / S;
}

static void begin(void)
{
    ring = (struct pl_ring){ .version = 1, .group_count = 2 };
    ring.groups[1] = (struct pl_ring_group){
        .id = 1, .home = HOME, .replica_count = 3, .replicas = { { 11, HOME }, { 12, SELF }, { 13, OTHER } }
    };
    record = (struct pl_lead_record){ 0 };
    own = (struct pl_lead_witness){ .is_own = true };
    now_ms = term = run = 1;
    follow();
    elect(HOME);
}

static void wait_and_hand_back(void)
{
    now_ms += wait_s() * S;
    own.offer_term = term;
    hear(SELF, 0);
    elect(HOME);
}

static void the_wait_doubles_from_30_s_up_to_ten_minutes(void)
{
    static const uint64_t waits_s[] = { 30, 60, 120, 240, 480, 600, 600, 600, 600, 600, 600, 600 };

    begin();
    for (size_t i = 0; i < sizeof waits_s / sizeof waits_s[0]; i++) {
        elect(SELF);
        CHECK(wait_s() == waits_s[i] && record.losses.count == i + 1);
        CHECK(pl_lead_record_wait_ms(&record, 2 * S, now_ms) == 2 * S);
        CHECK(pl_lead_record_wait_ms(&record, REPLACE_AFTER_MS, now_ms + waits_s[i] * S) == 0);
        wait_and_hand_back();
    }
}

static void losses_are_forgotten_after_an_hour_without_one(void)
{
    begin();
    elect(SELF);
    elect(HOME);
    now_ms += PL_LEAD_FORGET_MS - 1;
    elect(SELF);
    CHECK(wait_s() == 60);
    elect(HOME);
    now_ms += PL_LEAD_FORGET_MS;
    elect(SELF);
    CHECK(wait_s() == 30);
}

static void a_node_that_wins_an_election_meanwhile_leads_and_then_begins_the_same_wait_again(void)
{
    begin();
    elect(SELF);
    now_ms += 20 * S;
    elect(HOME);
    CHECK(wait_s() == 0);
    elect(SELF);
    CHECK(wait_s() == 30 && record.losses.count == 1);
}

static void elections_among_the_others_and_late_reports_change_nothing(void)
{
    begin();
    elect(OTHER);
    now_ms += 10 * S;
    hear(HOME, term - 1);
    elect(SELF);
    elect(SELF);
    CHECK(wait_s() == 20);
}

static void a_farewell_excuses_only_the_term_in_which_the_home_has_said_it(void)
{
    begin();
    pl_lead_record_hear_farewell(&record, HOME);
    elect(SELF);
    CHECK(wait_s() == 0);
    wait_and_hand_back();
    pl_lead_record_hear_farewell(&record, OTHER);
    elect(SELF);
    pl_lead_record_hear_farewell(&record, HOME);
    CHECK(wait_s() == 30);
}

static void a_handover_counts_unless_a_restart_follows_it(void)
{
    begin();
    elect(SELF);
    run++; /* a crash */
    hear(HOME, 0);
    CHECK(wait_s() == 30);
    wait_and_hand_back();
    own.is_heir = true;
    elect(SELF);
    hear(HOME, 0);
    CHECK(wait_s() == 60); /* its disk may hang */
    run++;
    hear(HOME, 0);
    CHECK(wait_s() == 0 && record.losses.count == 1);
}

static void a_handover_that_fails_counts(void)
{
    begin();
    pl_lead_record_hear_farewell(&record, HOME);
    elect(SELF);
    own.offer_term = term;
    for (own.ended_offers = 0; own.ended_offers < 3; own.ended_offers++) {
        hear(SELF, term);
        CHECK(wait_s() == 0);
    }
    hear(SELF, term);
    now_ms += 30 * S;
    hear(SELF, term);
    CHECK(wait_s() == 0 && record.losses.count == 1);
    own.ended_offers++;
    hear(SELF, term);
    CHECK(wait_s() == 60);
    now_ms += 60 * S;
    elect(SELF); /* the home was told to stand, and has not won */
    CHECK(wait_s() == 120);
}

static void node_lead_is_no_loss_and_clears_the_record(void)
{
    for (int is_late = 0; is_late < 2; is_late++) {
        begin();
        elect(SELF);
        wait_and_hand_back();
        ring.groups[1].guest = SELF;
        ring.groups[1].guest_term = term + 1;
        if (!is_late)
            follow();
        elect(SELF);
        follow();
        CHECK(wait_s() == 0);
        elect(HOME);
        elect(SELF);
        follow();
        CHECK(wait_s() == 30);
    }
}

static void only_a_home_that_stays_can_lose_the_lead(void)
{
    for (int reason = 0; reason < 4; reason++) {
        begin();
        ring.group_count -= reason == 0;
        ring.groups[1].is_dissolving = reason == 1;
        ring.groups[1].replicas[0].is_leaving = reason == 2;
        ring.groups[1].home = reason == 3 ? OTHER : HOME;
        follow();
        elect(SELF);
        CHECK(wait_s() == 0);
    }
}

static void the_losses_of_another_leader_count_once_it_has_told_them(void)
{
    const struct pl_lead_losses told = { .count = 3, .last_ms = 1 - 20 * S };

    begin();
    elect(OTHER);
    pl_lead_record_confirm(&record, term - 1, told);
    CHECK(wait_s() == 0);
    pl_lead_record_confirm(&record, term, told);
    CHECK(wait_s() == 100);
    elect(SELF);
    CHECK(wait_s() == 100);
}

int main(void)
{
    RUN(the_wait_doubles_from_30_s_up_to_ten_minutes);
    RUN(losses_are_forgotten_after_an_hour_without_one);
    RUN(a_node_that_wins_an_election_meanwhile_leads_and_then_begins_the_same_wait_again);
    RUN(elections_among_the_others_and_late_reports_change_nothing);
    RUN(a_farewell_excuses_only_the_term_in_which_the_home_has_said_it);
    RUN(a_handover_counts_unless_a_restart_follows_it);
    RUN(a_handover_that_fails_counts);
    RUN(node_lead_is_no_loss_and_clears_the_record);
    RUN(only_a_home_that_stays_can_lose_the_lead);
    RUN(the_losses_of_another_leader_count_once_it_has_told_them);
    return test_summary();
}
