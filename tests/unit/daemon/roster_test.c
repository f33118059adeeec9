/* SPDX-License-Identifier: MIT */
#include "daemon/membership/clocks.h"
#include "daemon/membership/compare.h"
#include "daemon/membership/gate.h"
#include "daemon/membership/groups.h"
#include "daemon/membership/health.h"
#include "daemon/membership/reach.h"
#include "daemon/membership/report.h"
#include "daemon/membership/roll_call.h"
#include "daemon/membership/status_pace.h"

#include "failing_allocation.h"
#include "model/matched_words.h"
#include "test.h"

#include <cjson/cJSON.h>

#define NOON_MS INT64_C(1767268800000)
#define DAY_MS  INT64_C(86400000)

static struct pl_vote_guard guard;

static const struct pl_members three = { .voters = { 1, 2, 3 }, .voter_count = 3 };
static const struct pl_members one_of_three = {
    .voters = { 1 }, .voter_count = 1, .learners = { 2, 3 }, .learner_count = 2
};

/* In its run 7, with the log up to entry 100. It has heard nobody. */
static struct pl_roster roster_of(uint16_t self, struct pl_members members)
{
    struct pl_roster roster = { .each[0] = { .node = self, .connected = true, .run = 7, .status_ms = 1 },
                                .count = 1,
                                .voters_wanted = 3 };

    snprintf(roster.each[0].name, sizeof roster.each[0].name, "n%u", self);
    pl_roster_set_standing(&roster, &(struct pl_node_standing){
                                        .members = members, .leader = 1, .whole = true, .safe_entry = 100 });
    return roster;
}

static void tell(const struct pl_roster *from, struct pl_roster *to)
{
    struct pl_roster_node *node = pl_roster_find_or_add(to, from->each[0].node);
    struct pl_status status = from->each[0].status;
    struct pl_buf payload = { 0 };
    struct pl_marks marks;
    struct pl_bytes reports;

    pl_roster_marks(from, &marks);
    pl_health_describe(from, &status);
    pl_status_encode(&status, &marks, &payload);
    for (size_t len = 0; len <= payload.len; len++)
        CHECK(pl_status_decode(pl_bytes(payload.data, len), &node->status, &marks, &reports) ==
              (len == payload.len));
    pl_roster_raise_marks(to, &marks);
    node->connected = true;
    node->status_ms = 1;
    pl_buf_deinit(&payload);
}

/* ---- who is kept out -------------------------------------------------------------------------------- */

static void a_mark_reaches_nodes_that_never_met_its_member_and_outlives_a_restart(void)
{
    struct pl_roster n1 = roster_of(1, three), n2 = roster_of(2, three), n3 = roster_of(3, three), again = n3,
                     ignorant = n1;
    struct pl_buf text = { 0 };

    tell(&n2, &n1);
    tell(&n1, &n3);
    tell(&ignorant, &n3);
    pl_roster_print(&n3, &text);
    pl_roster_parse(&again, pl_buf_view(&text));
    CHECK(strcmp(pl_roster_find(&again, 2)->name, "n2") == 0);
    CHECK(pl_roster_judge(&again, 2, 8, 99) == PL_EXCLUDED_FORGETFUL);
    CHECK(pl_roster_judge(&again, 2, 8, 100) == PL_NOT_EXCLUDED);
    CHECK(pl_roster_judge(&again, 2, 7, 0) == PL_NOT_EXCLUDED); /* the run that has come so far */
    pl_buf_deinit(&text);
}

static void what_only_the_leader_has_noticed_reaches_the_others(void)
{
    struct pl_roster n1 = roster_of(1, three), n2 = roster_of(2, three), n3 = roster_of(3, three);
    struct pl_node_standing standing = n1.standing;

    tell(&n2, &n1);
    pl_roster_find_or_add(&n1, 2)->start_entry = 103;
    CHECK(pl_roster_judge(&n1, 2, 7, 103) == PL_NOT_EXCLUDED);
    standing.forgetful = 2;
    pl_roster_set_standing(&n1, &standing);
    tell(&n1, &n3);
    tell(&n2, &n3);
    CHECK(pl_roster_judge(&n3, 2, 7, 103) == PL_EXCLUDED_FORGETFUL);
}

static void lines_without_marks_are_read_and_damaged_ones_passed_over(void)
{
    struct pl_roster roster = roster_of(1, three);

    pl_roster_parse(&roster, pl_str("what\n\n1 other a:1\n0 none a:1\n2 n2 b:2\n3 n3 c"));
    CHECK(roster.count == 3 && strcmp(roster.each[0].name, "n1") == 0 && roster.exclusion == PL_NOT_EXCLUDED);
    CHECK(strcmp(pl_roster_find(&roster, 2)->address, "b:2") == 0 &&
          pl_roster_find(&roster, 3)->address[0] == '\0');
}

static void the_last_that_were_removed_travel_with_the_members(void)
{
    struct pl_members members = three, read;
    uint8_t bytes[PL_MEMBERS_BYTES_MAX];
    size_t len;

    for (uint16_t i = 0; i < PL_REMOVED_MAX; i++)
        pl_members_remove(&members, (uint16_t)(10 + i));
    pl_members_remove(&members, 2);
    len = pl_members_encode(&members, bytes);
    CHECK(!pl_members_decode(pl_bytes(bytes, len - 1), &read) &&
          pl_members_decode(pl_bytes(bytes, len), &read));
    CHECK(read.voter_count == 2 && pl_members_has_voter(&read, 1) && pl_members_has_voter(&read, 3));
    CHECK(pl_members_has_removed(&read, 2) && pl_members_has_removed(&read, 11) &&
          !pl_members_has_removed(&read, 10));
    read.old_voters[read.old_voter_count++] = 2;
    CHECK(!pl_members_has_removed(&read, 2));
}

/* ---- what is shown ---------------------------------------------------------------------------------- */

static bool shows(const struct pl_roster *roster, const char *text)
{
    struct pl_buf out = { 0 };
    bool found;

    pl_report_nodes(roster, &out);
    found = memmem(out.data, out.len, text, strlen(text)) != NULL;
    pl_buf_deinit(&out);
    return found;
}

static void a_third_node_is_up_when_all_three_vote(void)
{
    struct pl_roster n1 = roster_of(1, one_of_three), n2 = roster_of(2, one_of_three),
                     n3 = roster_of(3, one_of_three);

    tell(&n2, &n1);
    CHECK(!shows(&n1, "joining"));
    tell(&n3, &n1);
    CHECK(shows(&n1, "joining"));
    n1.standing.members = three;
    n1.standing.members.old_voters[n1.standing.members.old_voter_count++] = 1;
    CHECK(shows(&n1, "joining"));
    n1.standing.members = three;
    CHECK(!shows(&n1, "joining"));
}

static void report_all(const struct pl_roster *roster, struct pl_buf *out)
{
    pl_report_nodes(roster, out);
    pl_report_ring(roster, NULL, out);
    pl_report_part(roster, out);
    pl_roster_print(roster, out);
}

static void without_memory_a_report_fails_whole(void)
{
    struct pl_roster n1 = roster_of(1, three), n2 = roster_of(2, three);
    long n;

    tell(&n2, &n1);
    cJSON_InitHooks(&(cJSON_Hooks){ .malloc_fn = malloc, .free_fn = free });
    for (n = 0; allocation_failing(n, false); n++) {
        struct pl_buf out = { 0 };

        report_all(&n1, &out);
        CHECK(allocation_failed() == (pl_buf_status(&out) != 0));
        pl_buf_deinit(&out);
    }
    CHECK(n > 100);
}

/* ---- health and membership --------------------------------------------------------------------------- */

/* The roster of n1, after all three have exchanged their status twice. */
static struct pl_roster healthy(void)
{
    struct pl_roster all[] = { roster_of(1, three), roster_of(2, three), roster_of(3, three) };

    for (int i = 0; i < 6; i++) {
        tell(&all[i % 3], &all[(i + 1) % 3]);
        tell(&all[i % 3], &all[(i + 2) % 3]);
    }
    all[0].each[0].status_ms = UINT64_MAX;
    return all[0];
}

static bool has_problem(const struct pl_roster *roster, const char *problem)
{
    struct pl_reason why;

    return pl_health_check(roster, (struct pl_health_demand){ 0 }, &why) == PL_EINVALID &&
           strcmp(why.text, problem) == 0 && shows(roster, problem);
}

/* Each problem outranks those before it. */
static void every_problem_of_a_voter_makes_the_cluster_unsafe(void)
{
    struct pl_roster roster = healthy();
    struct pl_status *n2 = &roster.each[1].status;

    CHECK(pl_health_check(&roster, (struct pl_health_demand){ 0 }, NULL) == 0 && !shows(&roster, "problem"));
    CHECK(pl_health_check(&roster, (struct pl_health_demand){ .since_ms = 2 }, NULL) == PL_EINVALID);
    CHECK(pl_health_check(&roster, (struct pl_health_demand){ .entry = 1 }, NULL) == PL_EINVALID);
    n2->heard_count = 1;
    CHECK(has_problem(&roster, "n2 cannot reach n3"));
    n2->leader = 0;
    CHECK(has_problem(&roster, "n2 does not follow the leader"));
    roster.standing.leader = 2;
    CHECK(shows(&roster, "n2 has not confirmed that it is the leader"));
    roster.standing.leader = 1;
    pl_roll_call_hear(&roster, &guard, &roster.each[1], pl_bytes(&(char){ PL_ROLL_CALL_DISK_HANGS }, 1), 1);
    CHECK(has_problem(&roster, "n2 has a disk that hangs"));
    n2->full = true;
    CHECK(has_problem(&roster, "n2 has no room on its disk"));
    n2->whole = false;
    CHECK(has_problem(&roster, "n2 has not copied all data yet"));
    n2->damaged = true;
    CHECK(has_problem(&roster, "n2 has damaged files"));
    pl_health_track(&roster, 2000);
    CHECK(has_problem(&roster, "n2 is missing"));
}

static void a_follower_may_trail_the_leader_but_not_fall_ever_further_behind(void)
{
    struct pl_roster roster = healthy();

    for (uint64_t now_ms = 250; now_ms <= 20000; now_ms += 250) {
        roster.each[0].status.applied_entry = now_ms;
        roster.each[1].status.applied_entry = now_ms - 250;
        roster.each[2].status.applied_entry = now_ms / 2;
        roster.each[1].status_ms = roster.each[2].status_ms = now_ms;
        pl_health_track(&roster, now_ms);
    }
    CHECK(has_problem(&roster, "n3 has not caught up with the leader"));
}

static void votes_are_taken_away_only_by_agreement(void)
{
    struct pl_roster roster = healthy();

    roster.each[0].status.wants_one_voter = roster.each[1].status.wants_one_voter = true;
    CHECK(pl_roster_voters_agreed(&roster) == 3);
    roster.each[2].connected = false;
    CHECK(pl_roster_voters_agreed(&roster) == 1);
    roster.each[1].connected = false;
    CHECK(pl_roster_voters_agreed(&roster) == 3);
}

/* ---- clocks ----------------------------------------------------------------------------------------- */

struct machine {
    int64_t passed_ms, ahead_ms;
    struct pl_clocks clocks;
    struct pl_roster roster;
};

static uint64_t monotonic_ns(void *state)
{
    return (uint64_t)((struct machine *)state)->passed_ms * 1000000;
}

static int64_t wall_ms(void *state)
{
    const struct machine *m = state;

    return NOON_MS + m->passed_ms + m->ahead_ms;
}

static void boot(struct machine *m, struct pl_members members, int64_t ahead_ms)
{
    *m = (struct machine){ .ahead_ms = ahead_ms, .roster = roster_of(1, members) };
    pl_clocks_init(&m->clocks, (struct pl_clock){ monotonic_ns, wall_ms, m });
}

static enum pl_clock_verdict hear(struct machine *m, uint16_t node, int64_t ahead_ms)
{
    pl_clocks_note(&m->clocks, pl_roster_find_or_add(&m->roster, node), NOON_MS + m->passed_ms + ahead_ms);
    return pl_clocks_compare(&m->clocks, &m->roster);
}

/* Of the engine's clock. */
static int64_t error_ms(struct machine *m)
{
    struct pl_clock clock = pl_clocks_corrected(&m->clocks);

    return pl_clock_wall_ms(&clock) - NOON_MS - m->passed_ms;
}

static void a_clock_is_right_only_with_a_majority_of_members(void)
{
    struct machine m;

    boot(&m, three, DAY_MS);
    m.passed_ms = DAY_MS;
    CHECK(hear(&m, 9, DAY_MS) == PL_CLOCK_UNCOMPARED);
    CHECK(hear(&m, 2, 0) == PL_CLOCK_DISPUTED);
    CHECK(hear(&m, 3, 2 * DAY_MS) == PL_CLOCK_DISPUTED);
    CHECK(hear(&m, 3, 0) == PL_CLOCK_WRONG && error_ms(&m) == 0);
    m.ahead_ms = PL_CLOCK_STEP_MS + 1;
    CHECK(hear(&m, 3, 0) == PL_CLOCK_WRONG && error_ms(&m) == 0);
    m.ahead_ms = PL_CLOCK_STEP_MS;
    CHECK(hear(&m, 3, 0) == PL_CLOCK_RIGHT && error_ms(&m) == 0);
}

/* Both other nodes' readings have travelled for this long. */
static void hear_both(struct machine *m, int64_t late_ms)
{
    m->passed_ms += 250;
    hear(m, 2, -late_ms);
    hear(m, 3, -late_ms);
}

static void the_earlier_time_goes_on_exactly_after_a_step_of_any_size(void)
{
    static const int64_t steps_ms[] = { -DAY_MS, -9000, -1000, 1000, 9000, DAY_MS };
    struct machine m;

    boot(&m, three, 0);
    for (size_t i = 0; i < sizeof steps_ms / sizeof *steps_ms; i++) {
        m.ahead_ms = 0;
        hear_both(&m, 30);
        m.ahead_ms = steps_ms[i];
        for (int round = 0; round < 50; round++) {
            CHECK_MSG(error_ms(&m) == 0, "step %zu, round %d", i, round);
            hear_both(&m, round == 10 ? 400 : 30);
        }
    }
}

static void a_clock_that_is_wrong_at_the_start_is_replaced_by_the_best_median(void)
{
    struct machine m;

    boot(&m, three, 3000);
    hear_both(&m, 40);
    CHECK(error_ms(&m) == -40);
    hear_both(&m, 1);
    hear_both(&m, 40);
    CHECK(error_ms(&m) == -1);
}

static void a_lower_median_is_followed_only_if_it_lasts(void)
{
    struct machine m;

    boot(&m, three, 0);
    hear_both(&m, 0);
    m.passed_ms += 8000;
    hear_both(&m, 8000);
    CHECK(error_ms(&m) == 0);
    hear_both(&m, 0);
    for (int round = 0; round <= 20; round++)
        hear_both(&m, 3000);
    CHECK(error_ms(&m) == -3000);
}

static void of_two_clocks_that_differ_a_little_each_node_uses_its_own(void)
{
    struct machine m;

    boot(&m, three, 0);
    CHECK(hear(&m, 2, 3000) == PL_CLOCK_RIGHT && error_ms(&m) == 0);
}

static void a_jump_is_not_followed_until_others_have_made_it_too(void)
{
    struct machine m;

    boot(&m, three, 0);
    CHECK(hear(&m, 2, 0) == PL_CLOCK_RIGHT);
    m.ahead_ms = -DAY_MS;
    m.passed_ms += 5000;
    CHECK(error_ms(&m) == 0);
    CHECK(hear(&m, 2, 0) == PL_CLOCK_DISPUTED && error_ms(&m) == 0);
    CHECK(hear(&m, 2, -DAY_MS) == PL_CLOCK_RIGHT && error_ms(&m) == -DAY_MS);
}

static void a_single_voter_waits_a_while_for_the_clocks_of_its_followers(void)
{
    struct machine m;

    boot(&m, one_of_three, 0);
    CHECK(pl_clocks_compare(&m.clocks, &m.roster) == PL_CLOCK_UNCOMPARED);
    m.passed_ms = PL_CLOCKS_WAIT_MS;
    CHECK(pl_clocks_compare(&m.clocks, &m.roster) == PL_CLOCK_RIGHT);
}

/* ---- roll calls --------------------------------------------------------------------------------------- */

enum { BEGAN_MS = 100000 };

/* Node 1 holds replica 11 of g1, and node 2 holds replica 12. Node 3 holds group 0. */
static struct pl_roster *ring_roster(void)
{
    static struct pl_roster roster;
    static const struct pl_ring ring = {
        .version = 5,
        .node_count = 3,
        .group_count = 2,
        .nodes = { { .id = 1 }, { .id = 2, .name = "n2" }, { .id = 3, .name = "n3" } },
        .groups = { { .id = 0, .replica_count = 1, .replicas = { { .id = 3, .node = 3 } } },
                    { .id = 1,
                      .replica_count = 2,
                      .replicas = { { .id = 11, .node = 1 }, { .id = 12, .node = 2 } } } },
    };

    roster = roster_of(1, three);
    pl_roster_set_ring(&roster, &ring);
    pl_board_follow(&roster.board, &ring, BEGAN_MS);
    roster.now_ms = BEGAN_MS;
    return &roster;
}

static void the_ring_names_a_leader_that_says_it_is_busy(void)
{
    struct pl_roster *n1 = ring_roster(), n2 = roster_of(2, three);
    struct pl_buf out = { 0 };

    for (int is_busy = 1; is_busy >= 0; is_busy--) {
        n2.own.leads_busy_group = is_busy;
        pl_roster_set_standing(&n2,
                               &(struct pl_node_standing){ .members = three, .features = PL_FEATURE_RING });
        tell(&n2, n1);
        pl_roster_find_or_add(n1, 2)->status_ms = BEGAN_MS;
        pl_buf_clear(&out);
        pl_report_ring(n1, NULL, &out);
        pl_buf_append(&out, "", 1);
        CHECK(strstr(out.data, is_busy ? "\"busy\":[\"n2\"]" : "\"busy\":[]") != NULL);
    }
    pl_buf_deinit(&out);
}

static const struct pl_replica_report own_report = { .id = 11, .group = 1 };

static void hear_answer(struct pl_roster *roster, uint16_t from, uint64_t asked_ms)
{
    char payload[9] = { PL_ROLL_CALL_ANSWER };

    pl_put_le64(payload + 1, asked_ms);
    for (size_t len = 0; len <= sizeof payload; len++)
        CHECK(!pl_roll_call_hear(roster, &guard, pl_roster_find_or_add(roster, from), pl_bytes(payload, len),
                                 roster->now_ms));
}

/* The roster lists no node as connected, so nothing is sent. */
static void a_node_votes_when_all_that_run_have_accepted_it(void)
{
    struct pl_roster *roster = ring_roster();
    struct pl_roster_node *n2 = pl_roster_find_or_add(roster, 2);
    struct pl_peer_status links[] = { { .connected = true, .hello.node = 2 }, { .trouble = { "refused" } } };
    struct pl_roll_call_admission admission = { 0 };

    CHECK(!pl_roll_call_admit(&admission, roster, &own_report, 1, links, 2));
    n2->status_ms = BEGAN_MS;
    n2->status = (struct pl_status){ .ring.version = 5 };
    hear_answer(roster, 2, BEGAN_MS - 1);
    CHECK(!pl_roll_call_admit(&admission, roster, &own_report, 1, links, 2));
    hear_answer(roster, 2, BEGAN_MS);
    CHECK(pl_roll_call_admit(&admission, roster, &own_report, 1, links, 2));

    links[1].was_refused = true;
    CHECK(!pl_roll_call_admit(&admission, roster, &own_report, 1, links, 2));
    pl_reason_set(&links[1].trouble, 0, PL_WORDS_NAME_IN_USE, "n1"); /* it has refused its own replacement */
    CHECK(pl_roll_call_admit(&admission, roster, &own_report, 1, links, 2));
    links[1] = (struct pl_peer_status){ 0 };
    CHECK(!pl_roll_call_admit(&admission, roster, &own_report, 1, links, 2));

    /* An answer does not cover the replicas that are opened after the question. */
    roster->now_ms++;
    roster->ring.version = 4;
    n2->status.ring.version = 4;
    CHECK(!pl_roll_call_admit(&admission, roster, &own_report, 1, links, 1));
    n2->status.ring.version = 6;
    CHECK(!pl_roll_call_admit(&admission, roster, &own_report, 1, links, 1));
    roster->ring.version = 6;
    CHECK(!pl_roll_call_admit(&admission, roster, &own_report, 0, links, 1));
    CHECK(!pl_roll_call_admit(&admission, roster, &own_report, 1, links, 1));
    hear_answer(roster, 2, roster->now_ms);
    CHECK(!pl_roll_call_admit(&admission, roster, &(struct pl_replica_report){ .id = 10, .group = 1 }, 1,
                              links, 1));
    CHECK(pl_roll_call_admit(&admission, roster, &own_report, 1, links, 1));
}

static void silent_nodes_delay_a_vote_only_for_a_while(void)
{
    struct pl_roster *roster = ring_roster();
    struct pl_peer_status links[] = { { .connected = true, .hello.node = 2 }, { .connected = false } };
    struct pl_roll_call_admission admission = { 0 };

    strcpy(pl_roster_find_or_add(roster, 3)->address, "127.0.0.1:3");
    CHECK(!pl_roll_call_admit(&admission, roster, &own_report, 1, links, 0));
    roster->now_ms += 3000;
    CHECK(pl_roll_call_admit(&admission, roster, &own_report, 1, links + 1, 1));
    CHECK(!pl_roll_call_admit(&admission, roster, &own_report, 1, links, 2));
    roster->now_ms += 7000;
    CHECK(pl_roll_call_admit(&admission, roster, &own_report, 1, links, 2));
    roster->exclusion = PL_EXCLUDED_FORGETFUL;
    CHECK(!pl_roll_call_admit(&admission, roster, &own_report, 1, links, 2));
}

static void an_only_voter_listens_for_nodes_that_it_has_never_met(void)
{
    struct pl_roster *roster = ring_roster();
    struct pl_roster_node *n2 = pl_roster_find_or_add(roster, 2);
    struct pl_peer_status no_links[1] = { 0 };
    struct pl_roll_call_admission admission = { .listen_ms = 2000 };

    roster->standing.members = (struct pl_members){ .voters = { 1, 2, 3 }, .voter_count = 3 };
    CHECK(pl_roll_call_admit(&admission, roster, &own_report, 1, no_links, 0));
    roster->standing.members.voter_count = 1;
    CHECK(!pl_roll_call_admit(&admission, roster, &own_report, 1, no_links, 0));
    n2->status_ms = BEGAN_MS;
    CHECK(!pl_roll_call_admit(&admission, roster, &own_report, 1, no_links, 0));
    hear_answer(roster, 2, BEGAN_MS);
    CHECK(pl_roll_call_admit(&admission, roster, &own_report, 1, no_links, 0));
    n2->status_ms = 0;
    roster->now_ms += 2000;
    CHECK(pl_roll_call_admit(&admission, roster, &own_report, 1, no_links, 0));
}

static void far_nodes_get_news_at_once_and_the_rest_later(void)
{
    struct pl_roster *roster = ring_roster();
    struct pl_roster_node *n2 = pl_roster_find_or_add(roster, 2);
    struct pl_status status = { .heard_count = 1 };
    struct pl_status_pace pace = { 0 };
    struct pl_instance instance = { 0 };
    char report[] = "a";

    for (int change = 0; change < 9; change++) {
        status.full = change >= 1;
        report[0] = change >= 2 ? 'b' : 'a';
        instance.start = change >= 3;
        roster->each[0].clock_offset_ms = change >= 4 ? 10 : 0;
        n2->connected = true;
        n2->run = change >= 5 ? 8 : 7;
        n2->question_ms = change == 6;
        n2->status_ms = change != 7;
        roster->now_ms += change == 8 ? 500 : 1;
        CHECK(pl_status_pace_is_for_all(&pace, roster, status, pl_str(report), instance));
        n2->question_ms = 0;
        n2->status_ms = 1;
        roster->now_ms += 250;
        status.wall_ms += 250;
        status.disk_free_bytes++;
        status.heard[0].age_ms++;
        CHECK(!pl_status_pace_is_for_all(&pace, roster, status, pl_str(report), instance));
    }
    pl_buf_deinit(&pace.said);
}

static void a_node_that_has_closed_the_link_is_awaited_until_it_is_dialled_again(void)
{
    struct pl_roster *roster = ring_roster();
    struct pl_peer_status link = { .hello.node = 2, .trouble = { "closed" }, .was_cut = true };
    struct pl_roll_call_admission admission = { 0 };

    CHECK(!pl_roll_call_admit(&admission, roster, &own_report, 1, &link, 1));
    link.was_cut = false;
    CHECK(pl_roll_call_admit(&admission, roster, &own_report, 1, &link, 1));
    link.was_cut = true;
    roster->now_ms += 3000;
    CHECK(!pl_roll_call_admit(&admission, roster, &own_report, 1, &link, 1));
    roster->now_ms += 7000;
    CHECK(pl_roll_call_admit(&admission, roster, &own_report, 1, &link, 1));
}

static void an_answer_from_before_a_restart_of_the_machine_does_not_count(void)
{
    struct pl_roster *roster = ring_roster();
    struct pl_roster_node *n2 = pl_roster_find_or_add(roster, 2);

    n2->status_ms = BEGAN_MS;
    hear_answer(roster, 2, BEGAN_MS + 1);
    CHECK(!pl_roll_call_has_answered(n2, BEGAN_MS));
    hear_answer(roster, 2, BEGAN_MS);
    CHECK(pl_roll_call_has_answered(n2, BEGAN_MS));
}

/* In its run 8. It has asked, and reported its replica of group 1. */
static struct pl_roster_node *meet(struct pl_roster *roster, uint16_t number, uint64_t start_entry)
{
    struct pl_roster_node *node = pl_roster_find_or_add(roster, number);
    struct pl_replica_report report = { .id = 10 + number,
                                        .group = 1,
                                        .health = { .run = 8, .start_entry = start_entry } };

    node->connected = true;
    node->run = 8;
    node->start_entry = start_entry;
    node->question_ms = BEGAN_MS;
    if (pl_roster_accept_report(roster, node, &report))
        pl_board_hear(&roster->board, number, &report, BEGAN_MS);
    return node;
}

static void a_copy_that_is_younger_than_the_last_status_gets_no_answer(void)
{
    const struct pl_testimony of_g0 = { .receipts = { { 3, { 7, 50 } } } },
                              of_g1 = { .group = 1, .receipts = { { 12, { 7, 50 } } } };

    for (int i = 0; i < 8; i++) {
        const struct pl_testimony *testimony = i & 1 ? &of_g0 : &of_g1;
        bool comes_first = i & 2, is_sound = i & 4;
        struct pl_roster *roster = ring_roster();
        struct pl_roster_node *node;

        if (comes_first)
            pl_roster_take_testimony(roster, testimony);
        node = meet(roster, testimony == &of_g0 ? 3 : 2, is_sound ? 50 : 49);
        if (!comes_first)
            pl_roster_take_testimony(roster, testimony);
        CHECK(pl_roll_call_is_due(roster, node) == is_sound);
        CHECK((pl_roster_judge(roster, node->node, 8, node->start_entry) == PL_NOT_EXCLUDED) == is_sound);
    }
}

static void a_follower_that_has_lost_entries_of_a_further_group_is_excluded(void)
{
    struct pl_roster *roster = ring_roster();

    meet(roster, 2, 50);
    pl_roster_take_testimony(roster, &(struct pl_testimony){ .group = 1 });
    CHECK(pl_roster_judge(roster, 2, 8, 50) == PL_NOT_EXCLUDED);
    pl_roster_take_testimony(roster, &(struct pl_testimony){ .group = 1, .forgetful = 12 });
    CHECK(pl_roster_judge(roster, 2, 8, 50) == PL_EXCLUDED_FORGETFUL);
}

static void a_newcomer_does_not_wait_for_the_name_of_a_running_member(void)
{
    static struct pl_neighbours neighbours;
    struct pl_roster *roster = ring_roster();
    struct pl_roster_node *n2 = meet(roster, 2, 0);

    strcpy(roster->each[0].name, "n2");
    for (int is_member = 1; is_member >= 0; is_member--) {
        roster->each[0].node = is_member ? 1 : 9;
        n2->status_ms = roster->now_ms;
        CHECK(pl_gate_check_name(&neighbours, roster, NULL, 0, NULL) == 0);
        n2->status_ms = roster->now_ms += 10000;
        CHECK(pl_gate_check_name(&neighbours, roster, NULL, 0, NULL) == (is_member ? 0 : PL_ECONFIG));
    }
    n2->connected = false;
    CHECK(pl_gate_check_name(&neighbours, roster, NULL, 0, NULL) == 0);
}

static void a_second_replacement_takes_the_place_of_the_first(void)
{
    struct pl_roster *roster = ring_roster();
    struct pl_ring ring = roster->ring;
    struct pl_roster_node *newcomer;

    ring.nodes[1].state = PL_RING_DRAINING;
    ring.nodes[ring.node_count++] = (struct pl_ring_node){ .id = 8, .name = "n2" };
    pl_roster_set_ring(roster, &ring);
    newcomer = meet(roster, 9, 0);
    strcpy(newcomer->name, "n2");
    CHECK(pl_roster_namesake(roster, newcomer) == 8);
}

static void of_two_newcomers_with_one_number_the_refused_one_gives_way(void)
{
    struct pl_peer_status links[2] = { { .connected = true } };
    struct pl_roster *roster = ring_roster();

    strcpy(roster->each[0].name, "n8");
    roster->each[0].node = 9;
    pl_reason_set(&links[1].trouble, 0, "it refuses this node: n8 and n9 both are number 9 of the cluster");
    pl_gate_check_number(roster, links, 2);
    CHECK(roster->exclusion == PL_NOT_EXCLUDED);
    links[0] = links[1];
    roster->each[0].node = 1; /* a member */
    pl_gate_check_number(roster, links, 2);
    CHECK(roster->exclusion == PL_NOT_EXCLUDED);
    roster->each[0].node = 9;
    pl_gate_check_number(roster, links, 2);
    CHECK(roster->exclusion == PL_EXCLUDED_FORGETFUL);
}

static void the_marks_of_further_groups_outlive_a_restart(void)
{
    struct pl_roster *roster = ring_roster();
    struct pl_replica_report report = { .id = 12, .group = 1, .health = { .run = 7, .safe_entry = 50 } };
    struct pl_buf text = { 0 };

    pl_board_hear(&roster->board, 2, &report, BEGAN_MS);
    pl_roster_print(roster, &text);
    roster = ring_roster();
    report.health = (struct pl_replica_health){ .run = 8, .start_entry = 49 };
    CHECK(!pl_board_is_forgetful(&roster->board, &report));
    pl_roster_parse(roster, pl_buf_view(&text));
    CHECK(pl_board_is_forgetful(&roster->board, &report));
    report.health.start_entry = 50;
    CHECK(!pl_board_is_forgetful(&roster->board, &report));
    pl_buf_deinit(&text);
}

static void a_cut_link_between_two_nodes_that_are_up_is_named(void)
{
    static const char unheard[] = { PL_ROLL_CALL_UNHEARD, 9, 0, 3, 0 };
    struct pl_roster *roster = ring_roster();
    struct pl_roster_node *n2 = pl_roster_find_or_add(roster, 2), *n3 = pl_roster_find_or_add(roster, 3);
    struct pl_reason why;

    n2->connected = true;
    n2->status_ms = BEGAN_MS;
    pl_roll_call_hear(roster, &guard, n2, pl_bytes(unheard, sizeof unheard), BEGAN_MS);
    CHECK(pl_groups_check(roster, NULL, 0, &why) == 0);
    n3->connected = true;
    n3->status_ms = BEGAN_MS;
    n3->up_ms = BEGAN_MS - 5000;
    pl_roll_call_hear(roster, &guard, n2, pl_bytes(unheard, sizeof unheard), BEGAN_MS);
    CHECK(pl_groups_check(roster, NULL, 0, &why) != 0 && strcmp(why.text, "n2 cannot reach n3") == 0);
    CHECK(pl_groups_check_node(roster, n2, &why) != 0 && pl_groups_check_node(roster, n3, &why) == 0);
    roster->now_ms += 1000;
    CHECK(pl_groups_check(roster, NULL, 0, &why) == 0);
}

static void hear_links(struct pl_roster *roster, struct pl_roster_node *from, uint64_t asked_ms,
                       uint16_t unproven)
{
    char payload[11] = { PL_ROLL_CALL_LINK_ANSWER };

    pl_put_le64(payload + 1, asked_ms);
    pl_put_le16(payload + 9, unproven);
    pl_roll_call_hear(roster, &guard, from, pl_bytes(payload, sizeof payload), roster->now_ms);
}

static bool lacks_proof(const struct pl_roster *roster, const char *sentence)
{
    struct pl_reason why;

    return pl_reach_check_proofs(roster, BEGAN_MS, &why) != 0 && strcmp(why.text, sentence) == 0;
}

static void links_count_only_if_they_have_worked_since_the_question(void)
{
    struct pl_roster roster = healthy();
    struct pl_roster_node *n2 = pl_roster_find_or_add(&roster, 2), *n3 = pl_roster_find_or_add(&roster, 3);

    roster.now_ms = n2->status_ms = n2->answered_ms = n3->answered_ms = BEGAN_MS;
    n3->status_ms = BEGAN_MS - 1;
    pl_reach_note_link(n2, BEGAN_MS - 1);
    CHECK(lacks_proof(&roster, "n1 cannot reach n2"));
    pl_reach_note_link(n2, BEGAN_MS);
    pl_reach_note_link(n3, BEGAN_MS);
    hear_links(&roster, n2, BEGAN_MS - 1, 0);
    CHECK(lacks_proof(&roster, "n2 cannot reach all other nodes"));
    hear_links(&roster, n2, BEGAN_MS, 3);
    CHECK(lacks_proof(&roster, "n2 cannot reach n3"));
    hear_links(&roster, n2, BEGAN_MS, 9); /* that node is not heard here either */
    CHECK(lacks_proof(&roster, "n1 cannot reach n3"));
    n3->status_ms = BEGAN_MS;
    CHECK(lacks_proof(&roster, "n3 cannot reach all other nodes"));
    hear_links(&roster, n3, BEGAN_MS, 9);
    CHECK(pl_reach_check_proofs(&roster, BEGAN_MS, NULL) == 0);
}

static void the_list_has_a_problem_whenever_the_verdict_has_one(void)
{
    struct pl_roster roster = healthy();

    roster.standing.members.old_voters[roster.standing.members.old_voter_count++] = 1;
    CHECK(has_problem(&roster, "the voters are being changed"));
}

/* One letter for each replica: its digest. */
static int outlier_of(const char *digests)
{
    struct pl_digest_round round = { .count = (uint32_t)strlen(digests) };

    for (uint32_t i = 0; i < round.count; i++)
        round.calls[i].answer =
            (struct pl_digest_answer){ .status = PL_DIGEST_DONE, .digest = (uint8_t)digests[i] };
    return pl_compare_find_outlier(&round);
}

static void only_a_replica_that_stands_alone_against_one_opinion_is_an_outlier(void)
{
    CHECK(outlier_of("") == PL_COMPARE_EQUAL && outlier_of("a") == PL_COMPARE_EQUAL);
    CHECK(outlier_of("aa") == PL_COMPARE_EQUAL && outlier_of("aaaaa") == PL_COMPARE_EQUAL);
    CHECK(outlier_of("baa") == 0 && outlier_of("aba") == 1 && outlier_of("aaab") == 3);
    CHECK(outlier_of("ab") == PL_COMPARE_DISPUTED && outlier_of("abc") == PL_COMPARE_DISPUTED);
    CHECK(outlier_of("aabb") == PL_COMPARE_DISPUTED && outlier_of("aabbc") == PL_COMPARE_DISPUTED);
    CHECK(outlier_of("aaabb") == PL_COMPARE_DISPUTED);
}

int main(void)
{
    RUN(a_mark_reaches_nodes_that_never_met_its_member_and_outlives_a_restart);
    RUN(what_only_the_leader_has_noticed_reaches_the_others);
    RUN(lines_without_marks_are_read_and_damaged_ones_passed_over);
    RUN(the_last_that_were_removed_travel_with_the_members);
    RUN(a_third_node_is_up_when_all_three_vote);
    RUN(without_memory_a_report_fails_whole);
    RUN(every_problem_of_a_voter_makes_the_cluster_unsafe);
    RUN(a_follower_may_trail_the_leader_but_not_fall_ever_further_behind);
    RUN(votes_are_taken_away_only_by_agreement);
    RUN(a_clock_is_right_only_with_a_majority_of_members);
    RUN(the_earlier_time_goes_on_exactly_after_a_step_of_any_size);
    RUN(a_clock_that_is_wrong_at_the_start_is_replaced_by_the_best_median);
    RUN(a_lower_median_is_followed_only_if_it_lasts);
    RUN(of_two_clocks_that_differ_a_little_each_node_uses_its_own);
    RUN(a_jump_is_not_followed_until_others_have_made_it_too);
    RUN(a_single_voter_waits_a_while_for_the_clocks_of_its_followers);
    RUN(a_node_votes_when_all_that_run_have_accepted_it);
    RUN(silent_nodes_delay_a_vote_only_for_a_while);
    RUN(an_only_voter_listens_for_nodes_that_it_has_never_met);
    RUN(far_nodes_get_news_at_once_and_the_rest_later);
    RUN(a_node_that_has_closed_the_link_is_awaited_until_it_is_dialled_again);
    RUN(an_answer_from_before_a_restart_of_the_machine_does_not_count);
    RUN(a_copy_that_is_younger_than_the_last_status_gets_no_answer);
    RUN(a_follower_that_has_lost_entries_of_a_further_group_is_excluded);
    RUN(a_newcomer_does_not_wait_for_the_name_of_a_running_member);
    RUN(a_second_replacement_takes_the_place_of_the_first);
    RUN(of_two_newcomers_with_one_number_the_refused_one_gives_way);
    RUN(the_marks_of_further_groups_outlive_a_restart);
    RUN(a_cut_link_between_two_nodes_that_are_up_is_named);
    RUN(links_count_only_if_they_have_worked_since_the_question);
    RUN(the_list_has_a_problem_whenever_the_verdict_has_one);
    RUN(the_ring_names_a_leader_that_says_it_is_busy);
    RUN(only_a_replica_that_stands_alone_against_one_opinion_is_an_outlier);
    return test_summary();
}
