/* SPDX-License-Identifier: MIT */
#include "member_rig.h"

#include "daemon/membership/discovery.h"
#include "daemon/membership/gate.h"
#include "daemon/membership/rebuild.h"
#include "fault_disk.h"
#include "storage/disk/quarantine.h"
#include "storage/raft/leader_clock.h"

#define SECOND_NS UINT64_C(1000000000)

/* ---- a member with a bad disk ----------------------------------------------------------------------- */

static void begin_with_faults(struct rig *r, struct fault_disk *fault)
{
    begin_one_of_three(r);
    fault_disk_init(fault, r->disk);
    r->disk = fault->disk;
}

/* Node 2 reports that it has the whole log. True if it is then told to take over. */
static bool hands_over(struct rig *r, bool follower_is_healthy)
{
    struct pl_shard_stats stats = pl_shard_stats(r->shard);
    struct pl_consensus_message reply = { .kind = PL_CONSENSUS_APPEND_REPLY,
                                          .term = stats.term,
                                          .index = stats.last_entry,
                                          .stored = stats.last_entry,
                                          .entry_term = !follower_is_healthy,
                                          .granted = true };
    struct pl_group_message *stand;
    bool told;

    say(r, 2, reply, pl_str(""));
    pass_ms(r, 10);
    stand = sent(r, PL_CONSENSUS_STAND);
    told = stand != NULL;
    pl_group_message_free(stand);
    return told;
}

static void a_leader_without_a_next_segment_hands_over_to_a_healthy_voter_and_recovers(void)
{
    struct fault_disk fault;
    struct rig r;

    begin_with_faults(&r, &fault);
    elect(&r);
    CHECK(!hands_over(&r, true));
    fault_disk_fail(&fault, FAULT_ALLOCATE, 1, true, PL_EIO);
    CHECK(pl_shard_run_prepare(r.shard, &r.why) == PL_EIO);
    CHECK(!hands_over(&r, false));
    CHECK(pl_shard_stats(r.shard).health == PL_SHARD_FAILING);
    CHECK(hands_over(&r, true));
    fault_disk_heal(&fault);
    for (int i = 0; i < 110; i++)
        turn_node(&r);
    CHECK(pl_shard_stats(r.shard).health == PL_SHARD_HEALTHY);
    run_until_idle(&r);
    end(&r);
}

static void an_unhealthy_leader_waits_for_a_slow_successor_and_does_not_compete_with_it(void)
{
    struct pl_consensus_message reply = {
        .kind = PL_CONSENSUS_APPEND_REPLY, .term = 1, .index = 1, .stored = 1, .granted = true
    };
    struct pl_members members;
    struct fault_disk fault;
    struct rig r;

    begin_with_faults(&r, &fault);
    elect(&r);
    members = pl_shard_members(r.shard);
    CHECK(pl_shard_change_members(r.shard, &members)); /* an entry that node 2 takes 700 ms to store */
    fault_disk_fail(&fault, FAULT_ALLOCATE, 1, true, PL_EIO);
    CHECK(pl_shard_run_prepare(r.shard, &r.why) == PL_EIO);
    for (int i = 0; i < 14; i++) {
        say(&r, 2, reply, pl_str(""));
        pass_ms(&r, 50);
        CHECK(!pl_shard_give_lead(r.shard, 3)); /* the first handover is still under way */
    }
    CHECK(hands_over(&r, true));
    for (int i = 0; i < 80; i++)
        turn_node(&r);
    CHECK(!pl_shard_is_elected(r.shard) && pl_shard_stats(r.shard).term == 1);
    run_until_idle(&r);
    end(&r);
}

static bool was_sent(struct rig *r, enum pl_consensus_kind kind)
{
    struct pl_group_message *message = sent(r, kind);
    bool was = message != NULL;

    pl_group_message_free(message);
    return was;
}

static void a_node_that_stops_says_so_and_does_not_take_the_lead(void)
{
    struct pl_consensus_message append = { .kind = PL_CONSENSUS_APPEND, .term = 1 };
    struct pl_group_message *reply;
    struct rig r;

    begin_one_of_three(&r);
    CHECK(!pl_shard_leave_for_good(r.shard));
    say(&r, 2, append, pl_str(""));
    reply = sent(&r, PL_CONSENSUS_APPEND_REPLY);
    CHECK(reply != NULL && reply->consensus.granted && reply->consensus.entry_term == 2);
    pl_group_message_free(reply);
    say(&r, 2, (struct pl_consensus_message){ .kind = PL_CONSENSUS_STAND, .term = 1 }, pl_str(""));
    CHECK(!was_sent(&r, PL_CONSENSUS_VOTE) && pl_shard_stats(r.shard).term == 1);
    end(&r);
}

static void the_lead_is_not_handed_to_a_node_that_stops(void)
{
    struct pl_consensus_message stops = { .kind = PL_CONSENSUS_APPEND_REPLY,
                                          .term = 1,
                                          .index = 1,
                                          .stored = 2,
                                          .entry_term = 2,
                                          .granted = true };
    struct pl_members members;
    struct rig r;

    begin_one_of_three(&r);
    elect(&r);
    members = pl_shard_members(r.shard);
    CHECK(pl_shard_change_members(r.shard, &members)); /* the handover waits for this entry */
    CHECK(pl_shard_give_lead(r.shard, 2));
    say(&r, 2, stops, pl_str(""));
    CHECK(!was_sent(&r, PL_CONSENSUS_STAND) && !pl_shard_give_lead(r.shard, 2));
    for (int i = 0; i < 3; i++)
        CHECK(pl_shard_leave(r.shard) && !was_sent(&r, PL_CONSENSUS_STAND));
    say(&r, 3, stops, pl_str(""));
    CHECK(!pl_shard_leave(r.shard));
    stops.entry_term = 0; /* it was restarted */
    say(&r, 2, stops, pl_str(""));
    CHECK(pl_shard_give_lead(r.shard, 2) && was_sent(&r, PL_CONSENSUS_STAND));
    end(&r);
}

static void a_follower_keeps_and_answers_its_leader_while_entries_do_not_fit(void)
{
    struct pl_consensus_message append = {
        .kind = PL_CONSENSUS_APPEND, .term = 1, .last = 20000, .entry_term = 1
    };
    struct pl_buf entry = { 0 }, entries = { 0 };
    struct pl_group_message *reply;
    struct fault_disk fault;
    struct rig r;

    begin_with_faults(&r, &fault);
    fault.free_bytes = 1;
    for (uint64_t i = 1; i <= append.last; i++)
        pl_buf_append_bytes(&entries, nothing_at(&entry, i, 1));
    for (int i = 0; i < 5; i++) {
        say(&r, 2, append, pl_buf_view(&entries));
        pass_ms(&r, 250);
        CHECK(pl_shard_stats(r.shard).leader == 2 && pl_shard_stats(r.shard).last_entry == 0);
    }
    pl_group_message_free(sent(&r, PL_CONSENSUS_APPEND_REPLY));
    say(&r, 2, append, pl_buf_view(&entries));
    reply = sent(&r, PL_CONSENSUS_APPEND_REPLY);
    CHECK(reply != NULL && reply->full && reply->consensus.granted && reply->consensus.stored == 0);
    pl_group_message_free(reply);
    pl_buf_deinit(&entry);
    pl_buf_deinit(&entries);
    run_until_idle(&r);
    end(&r);
}

static void the_election_timeout_is_a_setting(void)
{
    struct rig r;

    begin_one_of_three(&r);
    r.options.settings.election_timeout_ms = 5000;
    reopen(&r, true);
    pass_ms(&r, 4990);
    CHECK(sent(&r, PL_CONSENSUS_VOTE) == NULL);
    elect_within(&r, 510);
    end(&r);
}

/* ---- a follower that lags --------------------------------------------------------------------------- */

static void a_message_that_was_queued_counts_as_old(void)
{
    struct pl_leader_clock clock = { 0 };

    CHECK(pl_leader_clock_translate(&clock, 1, 900 * SECOND_NS, 10 * SECOND_NS) == 10 * SECOND_NS);
    CHECK(pl_leader_clock_translate(&clock, 1, 901 * SECOND_NS, 16 * SECOND_NS) / SECOND_NS == 11);
    CHECK(pl_leader_clock_translate(&clock, 1, 899 * SECOND_NS, 16 * SECOND_NS) == 0);
    /* Neither a clock that drifts by a thousandth nor the clock of another leader is a lag. */
    CHECK(pl_leader_clock_translate(&clock, 1, 1900 * SECOND_NS, 1011 * SECOND_NS) == 1011 * SECOND_NS);
    CHECK(pl_leader_clock_translate(&clock, 2, SECOND_NS, 1012 * SECOND_NS) == 1012 * SECOND_NS);
}

static void an_isolated_node_serves_no_state_before_its_own_write(void)
{
    struct pl_shard_role state = { .whole = true, .applied_entry = 4 };
    struct pl_role role;

    pl_role_init(&role);
    pl_role_publish(&role, &state);
    pl_role_set_isolated(&role, true);
    CHECK(pl_role_serves_reads(&role));
    pl_role_acknowledge(&role, 5);
    CHECK(pl_role_knows_tables(&role));
    pl_role_acknowledge_tables(&role, 5);
    CHECK(!pl_role_knows_tables(&role));
    CHECK(!pl_role_serves_reads(&role));
    state.applied_entry = 5;
    pl_role_publish(&role, &state);
    CHECK(pl_role_serves_reads(&role));
    CHECK(pl_role_knows_tables(&role));
    pl_role_deinit(&role);
}

/* ---- rebuilding ------------------------------------------------------------------------------------- */

/* As node 2 sees it at 5000 ms. */
static void make_roster(struct pl_roster *roster, uint16_t leader)
{
    *roster = (struct pl_roster){ .count = 3,
                                  .now_ms = 5000,
                                  .standing = { .leader = leader,
                                                .members = { .voters = { 2, 1, 3 }, .voter_count = 3 } } };
    for (int i = 0; i < 3; i++)
        roster->each[i] =
            (struct pl_roster_node){ .node = roster->standing.members.voters[i],
                                     .connected = true,
                                     .status = { .whole = true,
                                                 .leader = leader,
                                                 .heard = { { .node = 1 }, { .node = 2 }, { .node = 3 } },
                                                 .heard_count = 3 },
                                     .status_ms = 5000,
                                     .caught_up_ms = 5000 };
}

static void a_node_is_rebuilt_only_when_it_can_be_spared(void)
{
    struct pl_roster roster;

    make_roster(&roster, 1);
    CHECK(pl_rebuild_check(&roster, NULL) == 0);
    for (int obstacle = 0; obstacle < 11; obstacle++) {
        make_roster(&roster, obstacle == 0 ? 0 : obstacle == 1 ? 2 : 1);
        roster.each[1].connected = obstacle != 2;
        roster.each[1].status.whole = obstacle != 3;
        roster.each[1].status.full = obstacle == 4;
        roster.each[1].status.damaged = obstacle == 5;
        roster.standing.members.voter_count = obstacle == 6 ? 2 : 3;
        roster.standing.members.old_voter_count = obstacle == 7;
        roster.each[2].status.damaged = obstacle == 8;
        roster.each[2].status_ms = obstacle == 9 ? 1000 : 5000;
        roster.each[2].caught_up_ms = obstacle == 10 ? 1000 : 5000;
        CHECK_MSG(pl_rebuild_check(&roster, NULL) == PL_ECLOSED, "obstacle %d", obstacle);
    }
}

static bool has(const struct rig *r, const char *name)
{
    return access(scratch_path(r->path, name), F_OK) == 0;
}

static void setting_files_aside_is_all_or_nothing_after_any_failure(void)
{
    int rc = PL_EIO;

    for (uint64_t call = 1; rc != 0; call++) {
        struct pl_datadir_facts former;
        struct fault_disk fault;
        struct rig r;

        begin_member(&r);
        close_rig(&r, true);
        fault_disk_init(&fault, r.disk);
        fault.free_bytes = UINT64_C(1) << 40;
        fault_disk_fail(&fault, FAULT_ANY, call, true, PL_EIO);
        rc = pl_quarantine_begin(&fault.disk, r.path, &r.why);
        CHECK((rc == 0) == (fault.failures == 0) && fault.open_files == 0);
        CHECK(pl_quarantine_resume(&r.disk, r.path, &former, &r.why) == 0);
        if (former.node == 0) {
            CHECK(rc != 0 && has(&r, "format") && has(&r, "journal/0") && has(&r, "data/0.mdb"));
        } else {
            CHECK(has(&r, "damaged/journal/0") && has(&r, "damaged/data/0.mdb"));
            CHECK(open_member(&r, 1) == PL_EFORMAT); /* it founds no second database */
            CHECK(pl_quarantine_discard(&r.disk, r.path, &r.why) == 0);
            CHECK(!has(&r, "damaged") && !has(&r, "damaged.old"));
        }
        scratch_remove(r.path);
    }
}

static void files_are_not_set_aside_in_use_without_space_or_over_earlier_ones(void)
{
    struct fault_disk fault;
    struct rig r;

    begin_with_faults(&r, &fault);
    CHECK(pl_quarantine_begin(&r.disk, r.path, &r.why) == PL_ELOCKED);
    close_rig(&r, true);
    fault.free_bytes = 1 << 20;
    CHECK(pl_quarantine_begin(&r.disk, r.path, &r.why) == PL_EFULL);
    fault.free_bytes = UINT64_C(1) << 40;
    CHECK(rename(scratch_path(r.path, "journal"), scratch_path(r.path, "elsewhere")) == 0);
    CHECK(symlink("elsewhere", scratch_path(r.path, "journal")) == 0);
    CHECK(pl_quarantine_begin(&r.disk, r.path, &r.why) == PL_ECONFIG);
    CHECK(unlink(scratch_path(r.path, "journal")) == 0);
    CHECK(pl_quarantine_begin(&r.disk, r.path, &r.why) == 0);
    scratch_write(scratch_path(r.path, "format"), "new", 3);
    CHECK(pl_quarantine_begin(&r.disk, r.path, &r.why) == PL_EINUSE);
}

/* ---- stopping, and starting without data ------------------------------------------------------------ */

static void a_peer_may_call_after_the_engine_is_closed(void)
{
    struct pl_cluster_options options = { 0 };
    struct pl_neighbours neighbours = { 0 };
    struct pl_node_cluster member;

    pl_neighbours_init(&neighbours, &options, &member);
    make_roster(&neighbours.roster, 1);
    CHECK(pl_gate_admit(&neighbours, &(struct pl_hello){ .node = 3, .name = "n3" }, NULL) == 0);
    CHECK(pl_gate_may_share_name(&neighbours, 3, 2) && !pl_gate_may_share_name(&neighbours, 4, 2));
    pl_neighbours_deinit(&neighbours);
}

static void a_bootstrapped_cluster_cannot_depend_on_one_disk(void)
{
    struct pl_cluster_options options = {
        .settings = { .peer.host = "127.0.0.1", .join.count = 3, .bootstrap_expect = 3, .ring = true }
    };
    struct pl_reason why;

    CHECK(pl_cluster_check(&options, &why) == PL_ECONFIG && strstr(why.text, "--voters 1") != NULL);
    options.settings.voters = 1; /* the choice "3" */
    CHECK(pl_cluster_check(&options, &why) == 0);
}

static void a_wiped_founder_listens_longer_where_packets_can_be_lost(void)
{
    CHECK(pl_discovery_listen_ms(&(struct pl_address){ .host = "127.0.0.1" }) == 2600);
    CHECK(pl_discovery_listen_ms(&(struct pl_address){ .host = "0.0.0.0" }) == 9000);
}

int main(void)
{
    RUN(a_leader_without_a_next_segment_hands_over_to_a_healthy_voter_and_recovers);
    RUN(an_unhealthy_leader_waits_for_a_slow_successor_and_does_not_compete_with_it);
    RUN(a_node_that_stops_says_so_and_does_not_take_the_lead);
    RUN(the_lead_is_not_handed_to_a_node_that_stops);
    RUN(a_follower_keeps_and_answers_its_leader_while_entries_do_not_fit);
    RUN(the_election_timeout_is_a_setting);
    RUN(a_message_that_was_queued_counts_as_old);
    RUN(an_isolated_node_serves_no_state_before_its_own_write);
    RUN(a_node_is_rebuilt_only_when_it_can_be_spared);
    RUN(setting_files_aside_is_all_or_nothing_after_any_failure);
    RUN(files_are_not_set_aside_in_use_without_space_or_over_earlier_ones);
    RUN(a_peer_may_call_after_the_engine_is_closed);
    RUN(a_bootstrapped_cluster_cannot_depend_on_one_disk);
    RUN(a_wiped_founder_listens_longer_where_packets_can_be_lost);
    return test_summary();
}
