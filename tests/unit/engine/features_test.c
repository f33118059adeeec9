/* SPDX-License-Identifier: MIT */
/* How a shard enables features. lua/cluster/upgrade_spec.lua tests it against the previous release. */
#include "copy_rig.h"

#include "engine/shard/catalog_state.h"
#include "fault_disk.h"

enum { TURNS = 1000 };

static struct pl_datadir_facts facts_on_disk(struct rig *r)
{
    struct pl_datadir_facts facts;

    CHECK_MSG(pl_datadir_look(&r->disk, r->path, &facts, &r->why) == 0, "%s", r->why.text);
    return facts;
}

static void submit_put(struct rig *r, struct pl_operation *op, pl_feature_set features)
{
    if (pl_shard_lead(r->shard) != NULL && pl_shard_wants_prepare(r->shard))
        CHECK(pl_shard_run_prepare(r->shard, &r->why) == 0);
    prepare_put(r, op, "{\"P\":\"new\"}");
    op->features = features;
    pl_shard_submit(r->shard, op);
    pl_shard_turn(r->shard);
}

static int finish_put(struct rig *r, struct pl_operation *op)
{
    int rc;

    run_until_idle(r);
    CHECK(pl_shard_take(r->shard) == op);
    rc = op->reply.rc;
    pl_operation_deinit(op);
    return rc;
}

static int put_using(struct rig *r, pl_feature_set features)
{
    struct pl_operation op;

    submit_put(r, &op, features);
    return finish_put(r, &op);
}

static void a_feature_is_on_disk_before_the_data_that_needs_it(void)
{
    struct pl_operation op;
    struct rig r;

    start(&r);
    CHECK(schema(&r, PL_OP_CREATE, "", things) == 0);
    put(&r, "{\"P\":\"old\"}");
    CHECK(facts_on_disk(&r).format == PL_DATADIR_FORMAT);
    submit_put(&r, &op, PL_FEATURE_TASKS);
    CHECK(pl_shard_wants_sync(r.shard) && facts_on_disk(&r).features == PL_FEATURE_TASKS);
    CHECK(finish_put(&r, &op) == 0);
    close_rig(&r, false);
    CHECK(open_member(&r, 1) == 0);
    wait_for_lead(&r);
    CHECK(put_using(&r, PL_FEATURE_LIBRARY) == 0);
    CHECK(facts_on_disk(&r).format == PL_DATADIR_FORMAT_FEATURES && facts_on_disk(&r).node == 1);
    CHECK(facts_on_disk(&r).features == (PL_FEATURE_TASKS | PL_FEATURE_LIBRARY));
    check_agreement(&r, 2);
    end(&r);
}

static void nothing_is_written_when_the_feature_cannot_be_recorded(void)
{
    struct fault_disk fault;
    uint64_t failures = 0;
    struct rig r;

    start(&r);
    close_rig(&r, true);
    fault_disk_init(&fault, r.disk);
    r.disk = fault.disk;
    open_rig(&r);
    CHECK(schema(&r, PL_OP_CREATE, "", things) == 0);
    for (;; failures++) {
        struct pl_operation op;

        fault_disk_fail(&fault, FAULT_ANY, failures + 1, true, PL_EIO);
        submit_put(&r, &op, PL_FEATURE_TASKS);
        fault_disk_heal(&fault);
        if (finish_put(&r, &op) == 0)
            break;
        CHECK(failures < 20 && (facts_on_disk(&r).features & ~PL_FEATURE_TASKS) == 0);
        check_agreement(&r, 0);
    }
    CHECK(failures > 4 && facts_on_disk(&r).features == PL_FEATURE_TASKS);
    end(&r);
}

static int check_nodes(void *state, const struct pl_members *members, pl_feature_set features,
                       struct pl_reason *why)
{
    const pl_feature_set *supported = state;

    CHECK(pl_members_has(members, 1));
    return (features & ~*supported) == 0 ? 0 : pl_reason_set(why, PL_EINVALID, "a node is too old");
}

static void an_older_database_gets_the_newest_feature_only_with_upgrade(void)
{
    pl_feature_set supported = 0;
    struct rig r;

    begin_member(&r);
    r.options.feature_check = (struct pl_feature_check){ .run = check_nodes, .state = &supported };
    r.options.upgrades_data = true;
    reopen(&r, true);
    wait_for_lead(&r);
    CHECK(schema(&r, PL_OP_CREATE, "", things) == 0);
    CHECK(facts_on_disk(&r).features == PL_FEATURES_BASE);
    CHECK(put_using(&r, PL_FEATURE_NEWEST) == PL_EINVALID);
    CHECK(schema(&r, PL_OP_UPGRADE, "", "") == PL_EINVALID);
    supported = PL_FEATURE_NEWEST;
    CHECK(put_using(&r, PL_FEATURE_NEWEST) == PL_EINVALID && facts_on_disk(&r).features == PL_FEATURES_BASE);
    check_agreement(&r, 0);
    CHECK(schema(&r, PL_OP_UPGRADE, "", "") == 0);
    CHECK(facts_on_disk(&r).features == (PL_FEATURES_BASE | PL_FEATURE_NEWEST));
    supported = 0;
    reopen(&r, false);
    wait_for_lead(&r);
    CHECK(put_using(&r, PL_FEATURE_NEWEST) == 0 && schema(&r, PL_OP_UPGRADE, "", "") == 0);
    end(&r);
}

static void an_upgrade_that_a_crash_has_interrupted_is_finished_at_the_next_lead(void)
{
    struct rig r;

    begin_member(&r);
    CHECK(pl_datadir_add_features(r.options.dir, PL_FEATURE_NEWEST, &r.why) == 0);
    r.options.upgrades_data = true;
    reopen(&r, false);
    wait_for_lead(&r);
    CHECK(pl_shard_catalog(r.shard)->features == (PL_FEATURES_BASE | PL_FEATURE_NEWEST));
    end(&r);
}

static void a_follower_records_features_from_a_state_transfer_and_from_the_log(void)
{
    struct pair pair;

    begin_pair(&pair, 5);
    CHECK(put_using(&pair.leader, PL_FEATURE_TASKS) == 0);
    open_newcomer(&pair);
    add_newcomer(&pair);
    catch_up(&pair, TURNS);
    CHECK(facts_on_disk(&pair.newcomer).features == PL_FEATURE_TASKS);
    CHECK(put_using(&pair.leader, PL_FEATURE_LIBRARY) == 0);
    catch_up(&pair, TURNS);
    CHECK(facts_on_disk(&pair.newcomer).features == (PL_FEATURE_TASKS | PL_FEATURE_LIBRARY));
    end_pair(&pair);
}

static void a_feature_above_31_is_stored_and_copied_like_any_other(void)
{
    const pl_feature_set both = PL_FEATURE_TASKS | PL_FEATURE_DEFINITIONS_3;
    struct pair pair;

    begin_pair(&pair, 5);
    CHECK(put_using(&pair.leader, PL_FEATURE_DEFINITIONS_3) == 0);
    open_newcomer(&pair);
    add_newcomer(&pair);
    CHECK(put_using(&pair.leader, PL_FEATURE_TASKS) == 0);
    catch_up(&pair, TURNS);
    CHECK(facts_on_disk(&pair.newcomer).features == both);
    end_pair(&pair);
}

static void a_follower_that_cannot_record_a_feature_goes_on_and_records_it_later(void)
{
    struct pair pair;

    begin_pair(&pair, 5);
    open_newcomer(&pair);
    add_newcomer(&pair);
    catch_up(&pair, TURNS);
    CHECK(mkdir(scratch_path(pair.newcomer.path, "format.new"), 0700) == 0);
    CHECK(put_using(&pair.leader, PL_FEATURE_TASKS) == 0);
    catch_up(&pair, TURNS);
    CHECK(facts_on_disk(&pair.newcomer).features == 0);
    CHECK(pl_shard_stats(pair.newcomer.shard).features == PL_FEATURE_TASKS);
    stop_node(&pair.newcomer, false);
    CHECK(rmdir(scratch_path(pair.newcomer.path, "format.new")) == 0);
    open_newcomer(&pair);
    catch_up(&pair, TURNS);
    CHECK(facts_on_disk(&pair.newcomer).features == PL_FEATURE_TASKS);
    end_pair(&pair);
}

int main(void)
{
    RUN(a_feature_is_on_disk_before_the_data_that_needs_it);
    RUN(nothing_is_written_when_the_feature_cannot_be_recorded);
    RUN(an_older_database_gets_the_newest_feature_only_with_upgrade);
    RUN(an_upgrade_that_a_crash_has_interrupted_is_finished_at_the_next_lead);
    RUN(a_follower_records_features_from_a_state_transfer_and_from_the_log);
    RUN(a_feature_above_31_is_stored_and_copied_like_any_other);
    RUN(a_follower_that_cannot_record_a_feature_goes_on_and_records_it_later);
    return test_summary();
}
