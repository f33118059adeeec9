/* SPDX-License-Identifier: MIT */
#include "engine/shard/ring/catalog_sync.h"

#include "base/timed_wait.h"
#include "engine/catalog/sync.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/internal.h"
#include "engine/shard/leadership.h"
#include "engine/shard/pipeline.h"
#include "engine/shard/ring/rebalance.h"

#include <stdlib.h>

enum { ASK_AGAIN_MS = 400, ASK_DOUBLINGS_MAX = 4, SYNC_MS = 10000, LEADERLESS_MS = 3000 };

/* In its operation's arena. */
struct wait {
    struct wait *next;
    struct pl_operation *op;
    uint64_t version, since_ns;
};

struct pl_catalog_sync {
    uint64_t asked_version, asked_term, asked_ns;
    uint32_t doublings; /* of the pause, because a large catalog may still be on its way */

    /* The meta group's. */
    struct wait *waits; /* oldest first */
    bool is_stopped, has_leaderless;
    uint16_t slowest, leaderless; /* groups */
};

struct pl_catalog_sync *pl_catalog_sync_new(void)
{
    return calloc(1, sizeof(struct pl_catalog_sync));
}

void pl_catalog_sync_free(struct pl_catalog_sync *sync)
{
    free(sync);
}

static uint64_t own_version(const struct pl_shard *shard)
{
    return pl_shard_catalog(shard)->tables->catalog_version;
}

/* ---- copying it --------------------------------------------------------------------------------------- */

static void ask_for_newest(struct pl_shard *shard, const struct pl_planner_view *view)
{
    struct pl_catalog_sync *sync = shard->catalog_sync;
    const struct pl_board_group *newest = NULL;
    uint64_t version = own_version(shard);
    struct pl_buf rpc = { 0 };

    for (const struct pl_board_group *group = view->board.groups;
         group < view->board.groups + view->board.group_count; group++)
        if (group->report.catalog_version > version && pl_board_has_leader(group, view->now_ms)) {
            newest = group;
            version = group->report.catalog_version;
        }
    if (newest == NULL ||
        (version == sync->asked_version && newest->report.term == sync->asked_term &&
         !pl_timed_wait_passed(pl_shard_now_ns(shard), sync->asked_ns, ASK_AGAIN_MS << sync->doublings)))
        return;
    if (version != sync->asked_version || newest->report.term != sync->asked_term)
        sync->doublings = 0;
    else
        sync->doublings += sync->doublings < ASK_DOUBLINGS_MAX;
    sync->asked_term = newest->report.term;
    sync->asked_version = version;
    sync->asked_ns = pl_shard_now_ns(shard);
    pl_group_rpc_write_head(&rpc, PL_GROUP_RPC_ASK_CATALOG, (uint16_t)shard->options.number);
    pl_rpc_queue_add(&shard->rpcs, newest->id, &rpc);
}

void pl_shard_send_catalog(struct pl_shard *shard, uint16_t to)
{
    struct pl_buf rpc = { 0 };
    int rc;

    pl_shard_drop_view(shard);
    rc = pl_shard_renew_view(shard);
    pl_group_rpc_write_head(&rpc, PL_GROUP_RPC_CATALOG, (uint16_t)shard->options.number);
    if (rc == 0 && pl_catalog_pack(shard->evaluator.view.snapshot, &rpc) == 0)
        pl_rpc_queue_add(&shard->rpcs, to, &rpc);
    else
        pl_buf_deinit(&rpc);
}

/* It may use the journal's reserve, so that a table can be dropped on a full disk. */
void pl_shard_take_catalog(struct pl_shard *shard, struct pl_bytes packed)
{
    struct pl_reason why = { 0 };
    struct pl_buf change = { 0 };
    struct pl_catalog next;
    int rc;

    if (shard->is_meta || !pl_shard_catalog_is_applied(shard) || pl_catalog_init(&next) != 0)
        return;
    next.limiters = shard->options.limiters;
    pl_shard_drop_view(shard);
    rc = pl_shard_renew_view(shard);
    if (rc == 0)
        rc = pl_catalog_sync(packed, shard->evaluator.view.snapshot, &next, &change, &why);
    if (rc == 0 && next.tables->catalog_version <= own_version(shard))
        rc = PL_EINUSE;
    rc = pl_shard_adopt_catalog(shard, rc, &next, &change, PL_JOURNAL_SHRINK, &why);
    if (rc != 0 && rc != PL_EINUSE)
        pl_log(shard->options.logger, PL_LOG_WARN, "cannot follow the ring",
               "g%u cannot take the catalog: %s", shard->options.number, pl_reason_text(&why, rc));
}

/* ---- changing it -------------------------------------------------------------------------------------- */

int pl_shard_check_groups(const struct pl_shard *shard, struct pl_reason *why)
{
    if (!shard->is_spread || !shard->catalog_sync->has_leaderless)
        return 0;
    return pl_reason_set(why, PL_ECLOSED,
                         "tables cannot be changed while g%u has no leader: see perilune ring",
                         shard->catalog_sync->leaderless);
}

int pl_shard_check_catalog_size(struct pl_shard *shard, const struct pl_catalog *next, struct pl_reason *why)
{
    if (!shard->member || !pl_shard_may_have_ring(shard))
        return 0;
    return pl_catalog_check_size(pl_shard_catalog(shard), next, why);
}

static void give_up(struct pl_shard *shard, struct pl_operation *op)
{
    op->reply.rc = pl_operation_refuse(
        op, PL_EUNSURE, "the change is stored, but g%u does not have it yet, and will get it later",
        shard->catalog_sync->slowest);
    pl_log(shard->options.logger, PL_LOG_WARN, "a change takes effect despite its error",
           "new tables or modules are stored, and g%u will get them later", shard->catalog_sync->slowest);
    pl_shard_finish(shard, op);
}

void pl_shard_finish_when_synced(struct pl_shard *shard, struct pl_operation *op, uint64_t version)
{
    struct wait *wait = shard->catalog_sync->is_stopped ? NULL : pl_arena_alloc(&op->arena, sizeof *wait);
    struct wait **end = &shard->catalog_sync->waits;

    if (wait == NULL) {
        give_up(shard, op);
        return;
    }
    *wait = (struct wait){ .op = op, .version = version, .since_ns = pl_shard_now_ns(shard) };
    while (*end != NULL)
        end = &(*end)->next;
    *end = wait;
}

static struct pl_operation *take_oldest(struct pl_catalog_sync *sync)
{
    struct wait *wait = sync->waits;

    sync->waits = wait->next;
    return wait->op;
}

void pl_shard_end_schema_waits(struct pl_shard *shard, bool stops)
{
    struct pl_catalog_sync *sync = shard->catalog_sync;

    sync->is_stopped = sync->is_stopped || stops;
    while (sync->waits != NULL &&
           (stops || pl_timed_wait_passed(pl_shard_now_ns(shard), sync->waits->since_ns, SYNC_MS)))
        give_up(shard, take_oldest(sync));
}

/* Any other group gets partitions only from these, and not before it has their catalog. */
static bool may_own(const struct pl_ring *ring, uint16_t group)
{
    return pl_ring_move_of(ring, group) != NULL || pl_ring_count_owned(ring, group) > 0;
}

static void answer_synced(struct pl_shard *shard, const struct pl_ring *ring,
                          const struct pl_planner_view *view)
{
    struct pl_catalog_sync *sync = shard->catalog_sync;
    uint64_t oldest = UINT64_MAX;

    sync->has_leaderless = false;
    for (uint32_t i = 1; i < ring->group_count; i++) {
        const struct pl_board_group *group = pl_board_find(&view->board, ring->groups[i].id);
        uint64_t version = group == NULL ? 0 : group->report.catalog_version;

        if (!may_own(ring, ring->groups[i].id))
            continue;
        if (version < oldest) {
            oldest = version;
            sync->slowest = ring->groups[i].id;
        }
        if (group != NULL && view->now_ms > group->led_ms + LEADERLESS_MS) {
            sync->has_leaderless = true;
            sync->leaderless = group->id;
        }
    }
    while (sync->waits != NULL && sync->waits->version <= oldest)
        pl_shard_finish(shard, take_oldest(sync));
}

void pl_shard_compare_catalogs(struct pl_shard *shard, const struct pl_ring *ring,
                               const struct pl_planner_view *view)
{
    if (shard->is_meta)
        answer_synced(shard, ring, view);
    else if (pl_shard_leads(shard))
        ask_for_newest(shard, view);
}
