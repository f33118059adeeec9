/* SPDX-License-Identifier: MIT */
#include "engine/shard/ring/ring.h"

#include "engine/records/change.h"
#include "engine/shard/applier.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/health.h"
#include "engine/shard/internal.h"
#include "engine/shard/leadership.h"
#include "engine/shard/maintain.h"
#include "engine/shard/modules.h"
#include "engine/shard/pipeline.h"
#include "engine/shard/ring/catalog_sync.h"
#include "engine/shard/ring/rebalance.h"
#include "engine/shard/state_receiver.h"

enum { TRANSFER_WAIT_MS = 30000 }; /* see pl_shard_awaits_archive() */

struct pl_bytes pl_shard_ring_key(void)
{
    static const char key[7] = { 0, 0, PL_KIND_RING };

    return pl_bytes(key, sizeof key);
}

bool pl_shard_is_ring_key(struct pl_bytes key)
{
    return key.len > 2 && (key.data[2] == PL_KIND_RING || key.data[2] == PL_KIND_OWNER ||
                           pl_bytes_equal(key, pl_catalog_version_key()));
}

/* The last stamp that is applied is not earlier than the entry that has made the metadata. */
static int add_stamp(struct pl_shard *shard, struct pl_buf *metadata)
{
    struct pl_stamp stamp;
    struct pl_bytes value;
    int rc = pl_snapshot_get(shard->evaluator.view.snapshot, pl_archive_key(PL_ARCHIVE_STAMP), &value);

    if (rc != 0)
        return rc;
    if (!pl_stamp_read(value, &stamp))
        return PL_ECORRUPT;
    if ((stamp.flags & PL_STAMP_OFF) == 0)
        pl_ring_add_stamp(metadata, stamp.at_ms);
    return 0;
}

int pl_shard_read_ring(struct pl_shard *shard, uint64_t known, struct pl_buf *out)
{
    struct pl_bytes value;
    int rc = pl_shard_is_receiving(shard) ? PL_ENOTFOUND : pl_shard_renew_view(shard);

    if (rc == 0)
        rc = pl_snapshot_get(shard->evaluator.view.snapshot, pl_shard_ring_key(), &value);
    if (rc == 0 && pl_ring_version_of(value) > known) {
        pl_buf_append_bytes(out, value);
        rc = add_stamp(shard, out);
    }
    pl_shard_drop_view(shard);
    return rc == 0 || rc == PL_ENOTFOUND ? pl_buf_status(out) : rc;
}

bool pl_shard_may_have_ring(struct pl_shard *shard)
{
    struct pl_bytes value;

    return pl_shard_renew_view(shard) != 0 ||
           pl_write_view_get(&shard->evaluator.view, pl_shard_ring_key(), &value) != PL_ENOTFOUND;
}

bool pl_shard_take_ring_change(struct pl_shard *shard)
{
    bool is_applied = shard->ring_batch != 0 && shard->ring_batch <= pl_shard_applied_batch(shard);

    if (is_applied)
        shard->ring_batch = 0;
    return is_applied;
}

/* ---- the metadata ------------------------------------------------------------------------------------- */

/* A step may rely only on what is committed. */
static int load(struct pl_shard *shard, struct pl_ring *out, struct pl_reason *why)
{
    struct pl_bytes value;
    int rc = pl_shard_renew_view(shard);

    if (rc != 0)
        return rc;
    if (pl_write_view_overlaid(&shard->evaluator.view, pl_shard_ring_key(), &value) != PL_INFLIGHT_UNKNOWN)
        return PL_EINUSE;
    rc = pl_snapshot_get(shard->evaluator.view.snapshot, pl_shard_ring_key(), &value);
    return rc != 0 ? rc : pl_ring_decode(value, out, why);
}

/* From then on each change of the catalog raises it. */
static int give_catalog_version(struct pl_shard *shard, struct pl_reason *why)
{
    struct pl_buf change = { 0 };
    struct pl_catalog next;
    int rc = pl_catalog_copy(pl_shard_catalog(shard), &next);

    if (rc != 0)
        return rc;
    rc = pl_catalog_set_version(&next, 1, &change);
    return pl_shard_adopt_catalog(shard, rc, &next, &change, PL_JOURNAL_SHRINK, why);
}

/* It may use the journal's reserve, so that a node with a full disk can still be replaced. */
static int store(struct pl_shard *shard, struct pl_ring *ring, struct pl_reason *why)
{
    bool is_spread = ring->group_count > 1;
    struct pl_buf change = { 0 };
    size_t begun = pl_change_begin_put(&change, pl_shard_ring_key());
    int rc;

    if (shard->is_spread && !is_spread)
        ring->gathered_entry = pl_shard_applied(shard)->entry;
    pl_ring_encode(ring, &change);
    pl_change_end_put(&change, begun);
    rc = pl_buf_status(&change);
    if (rc == 0 && is_spread && pl_shard_catalog(shard)->tables->catalog_version == 0)
        rc = give_catalog_version(shard, why);
    if (rc == 0)
        rc = pl_shard_append_placement(shard, pl_buf_view(&change), why);
    pl_buf_deinit(&change);
    if (rc != 0)
        return rc;
    if (is_spread != shard->is_spread)
        pl_maintenance_wake(shard->maintenance);
    shard->is_spread = is_spread;
    shard->ring_batch = pl_shard_gathering(shard)->number;
    return 0;
}

/* ---- steps of any group ------------------------------------------------------------------------------- */

static bool is_up(const struct pl_planner_view *view, uint16_t node)
{
    for (uint32_t i = 0; i < view->node_count; i++)
        if (view->nodes[i].identity.id == node)
            return view->nodes[i].is_up;
    return false;
}

static void complete_view(struct pl_shard *shard, struct pl_ring_request *request)
{
    struct pl_planner_view *view = &request->view;
    struct pl_replica_report own = pl_shard_report(shard);
    const struct pl_board_replica *known;

    pl_board_follow(&view->board, &request->ring, view->now_ms);
    known = pl_board_find_replica(pl_board_find(&view->board, own.group), own.id);
    own.health.store_bytes = known == NULL ? 0 : known->health.store_bytes;
    own.health.live_bytes = known == NULL ? 0 : known->health.live_bytes;
    pl_board_hear(&view->board, pl_datadir_facts(shard->options.dir)->node, &own, view->now_ms);
    /* Only the meta group acts on reports, and there this cannot fail. The others just keep up with a clock that is ahead. */
    for (uint32_t i = 0; i < view->board.group_count; i++)
        (void)pl_shard_hear_stamp(shard, view->board.groups[i].report.stamp_ms);
    view->wall_s = (uint32_t)(pl_clock_wall_ms(&shard->options.clock) / 1000);
    view->needs_maintenance =
        pl_finished_count_missing(&(struct pl_finished){ 0 }, pl_shard_catalog(shard)) > 0;
}

/* The replica of the group's home, if that must wait before it gets the lead back. Otherwise 0. */
static uint16_t find_waiting_home(const struct pl_planner_view *view, const struct pl_ring_group *group)
{
    const struct pl_board_group *known = pl_board_find(&view->board, group->id);
    const struct pl_ring_replica *home = pl_ring_replica_on(group, group->home);

    if (known == NULL || home == NULL)
        return 0;
    return pl_lead_record_wait_ms(&known->lead_record, view->replace_after_ms, view->now_ms) > 0 ? home->id
                                                                                                 : 0;
}

/* The board then has the successor's report, and a plan by that would not fit this replica's log. */
static bool knows_successor(const struct pl_shard *shard, const struct pl_planner_view *view, uint16_t group)
{
    const struct pl_board_group *known = pl_board_find(&view->board, group);

    return known != NULL && known->report.term > pl_shard_lead_term(shard);
}

/* What cannot be done now is tried again with the next request. */
static void step_in_group(struct pl_shard *shard, const struct pl_ring_request *request,
                          struct pl_planner_step *step)
{
    const struct pl_ring_group *group = pl_ring_find_group(&request->ring, (uint16_t)shard->options.number);
    const struct pl_ring_move *move;
    bool has_begun = false;

    if (group == NULL)
        return;
    move = pl_ring_move_of(&request->ring, group->id);
    if (move != NULL && pl_shard_hear_stamp(shard, request->ring.stamp_ms) != 0)
        return;
    pl_shard_follow_move(shard, move);
    for (uint32_t i = 0; i < group->replica_count; i++)
        if (!is_up(&request->view, group->replicas[i].node))
            pl_shard_forget_follower(shard, group->replicas[i].id);
    pl_shard_set_last_heir(shard, find_waiting_home(&request->view, group));
    if (pl_shard_follow_members(shard, group->version) != 0 || !pl_shard_members_are_settled(shard) ||
        knows_successor(shard, &request->view, group->id))
        return;
    pl_planner_next_in_group(&request->ring, group->id, &request->view, step);
    if (step->action == PL_PLAN_MEMBERS)
        has_begun = pl_shard_change_members(shard, &step->members);
    else if (step->action == PL_PLAN_TRANSFER &&
             !pl_shard_awaits_archive(shard, &shard->stamper.after_members, TRANSFER_WAIT_MS))
        has_begun = pl_shard_give_lead(shard, step->heir);
    if (has_begun && step->action == PL_PLAN_MEMBERS)
        pl_shard_begin_archive_wait(shard, &shard->stamper.after_members);
    if (has_begun && step->action == PL_PLAN_TRANSFER &&
        pl_ring_find_replica(group, step->heir)->node == group->home)
        pl_shard_note_offer(shard);
    if (!has_begun)
        *step = (struct pl_planner_step){ .action = PL_PLAN_NOTHING };
}

/* ---- steps of the meta group -------------------------------------------------------------------------- */

/* A report counts only if it is newer than the catalog and than the group's last move. */
static bool have_all_maintained(const struct pl_shard *shard, const struct pl_ring_request *request)
{
    const struct pl_ring *ring = &request->ring;

    for (const struct pl_ring_group *group = ring->groups; group < ring->groups + ring->group_count;
         group++) {
        const struct pl_group_report *report = &pl_board_find(&request->view.board, group->id)->report;

        if (pl_ring_count_owned(ring, group->id) > 0 &&
            (!report->is_maintained || report->move_epoch < group->last_epoch ||
             report->catalog_version != pl_shard_catalog(shard)->tables->catalog_version))
            return false;
    }
    return ring->move_count == 0;
}

static int step_in_ring(struct pl_shard *shard, struct pl_ring_request *request, struct pl_planner_step *step)
{
    struct pl_writer writer = pl_shard_writer(shard);

    if (shard->is_spread && request->view.needs_maintenance && have_all_maintained(shard, request))
        (void)pl_maintenance_conclude(shard->maintenance, &writer); /* the next request tries again */
    pl_planner_next(&request->ring, &request->view, step);
    return step->action == PL_PLAN_METADATA ? store(shard, &request->ring, &step->text) : 0;
}

static int obey(struct pl_shard *shard, struct pl_ring_request *request, struct pl_reason *why)
{
    int rc = pl_planner_obey(&request->ring, &request->order, &request->view, why);

    return rc == 1 ? store(shard, &request->ring, why) : rc;
}

static int found(struct pl_shard *shard, struct pl_ring_request *request, struct pl_reason *why)
{
    struct pl_members members = pl_shard_members(shard);
    int rc = pl_shard_members_are_settled(shard)
                 ? pl_planner_found(&request->ring, &members, shard->partition_count, &request->view, why)
                 : PL_EINUSE;

    return rc != 0 ? rc : store(shard, &request->ring, why);
}

/* The node's copy may lack a move that was planned before a schema change, so the meta group uses its own. */
static int complete_ring(struct pl_shard *shard, struct pl_ring *ring, struct pl_reason *why)
{
    if (!shard->is_meta)
        return 0;
    if (!pl_shard_leads(shard))
        pl_shard_drop_view(shard);
    return pl_shard_is_receiving(shard) ? PL_ENOTLEADER : load(shard, ring, why);
}

int pl_shard_plan(struct pl_shard *shard, struct pl_ring_request *request, struct pl_planner_step *step)
{
    int refusal = pl_shard_is_in_office(shard) ? pl_shard_check_writable(shard) : PL_ENOTLEADER, rc;

    *step = (struct pl_planner_step){ .action = PL_PLAN_NOTHING };
    rc = complete_ring(shard, &request->ring, &step->text);
    if (rc == 0)
        pl_shard_compare_catalogs(shard, &request->ring, &request->view);
    if (refusal != 0)
        return refusal;
    if (request->kind == PL_RING_FOUND)
        return rc == PL_ENOTFOUND ? found(shard, request, &step->text) : rc;
    if (rc != 0)
        return rc;
    pl_shard_measure(shard, request->view.balance_window_ms);
    complete_view(shard, request);
    if (request->kind == PL_RING_LOOK)
        return 0;
    if (request->kind == PL_RING_ORDER)
        return obey(shard, request, &step->text);
    step_in_group(shard, request, step);
    return shard->is_meta && step->action == PL_PLAN_NOTHING ? step_in_ring(shard, request, step) : 0;
}
