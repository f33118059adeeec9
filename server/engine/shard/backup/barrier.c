/* SPDX-License-Identifier: MIT */
#include "engine/shard/backup/barrier.h"

#include "base/fields.h"
#include "base/timed_wait.h"
#include "engine/records/ownership.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/health.h"
#include "engine/shard/internal.h"
#include "engine/shard/leadership.h"
#include "engine/shard/pipeline.h"
#include "engine/shard/ring/cross_group.h"
#include "engine/shard/state_receiver.h"

static uint64_t catalog_version(const struct pl_shard *shard)
{
    return pl_shard_catalog(shard)->tables->catalog_version;
}

int pl_shard_block(struct pl_shard *shard, struct pl_shard_barrier *barrier)
{
    if (!pl_shard_leads(shard) || pl_shard_has_failed(shard))
        return PL_ENOTLEADER;
    *barrier = (struct pl_shard_barrier){ .ready = barrier->ready,
                                          .is_long = barrier->is_long,
                                          .next = shard->barriers,
                                          .term = pl_shard_lead_term(shard),
                                          .since_ns = pl_shard_now_ns(shard),
                                          .progress_ns = pl_shard_now_ns(shard),
                                          .is_waiting = true };
    shard->barriers = barrier;
    return 0;
}

int pl_shard_catch_up(struct pl_shard_barrier *barrier)
{
    barrier->is_waiting = barrier->failure == 0;
    barrier->is_quiet = false;
    return barrier->failure;
}

/* RELOAD and the copying of the catalog do not pass through the queue of writes, so they are detected instead of held back. */
static int check_unchanged(const struct pl_shard *shard, const struct pl_shard_barrier *barrier)
{
    if (!pl_shard_leads(shard) || pl_shard_lead_term(shard) != barrier->term || pl_shard_has_failed(shard))
        return PL_ENOTLEADER;
    return barrier->is_blocked && catalog_version(shard) != barrier->catalog_version ? PL_EINUSE : 0;
}

int pl_shard_unblock(struct pl_shard *shard, struct pl_shard_barrier *barrier)
{
    struct pl_shard_barrier **at = &shard->barriers;

    if (barrier->failure != 0)
        return barrier->failure;
    while (*at != barrier)
        at = &(*at)->next;
    *at = barrier->next;
    return check_unchanged(shard, barrier);
}

static void confirmed(struct pl_shard *shard, struct pl_confirmation *confirmation, int rc)
{
    struct pl_shard_barrier *barrier = pl_container_of(confirmation, struct pl_shard_barrier, confirmation);

    barrier->ready(shard, barrier,
                   rc == 0 && pl_shard_lead_term(shard) != barrier->term ? PL_ENOTLEADER : rc);
}

/* A successor would not have been blocked. */
void pl_shard_end_barrier(struct pl_shard *shard, struct pl_shard_barrier *barrier)
{
    int rc = pl_shard_unblock(shard, barrier);

    barrier->confirmation.done = confirmed;
    if (rc == 0)
        pl_shard_confirm(shard, &barrier->confirmation);
    else
        barrier->ready(shard, barrier, rc);
}

/* What has ended the wait may itself be a change that is not applied yet. */
static bool is_round_over(struct pl_shard *shard, struct pl_shard_barrier *barrier)
{
    struct pl_cross_group_stats stats = pl_shard_cross_group_stats(shard);
    const struct pl_batch *gathering = pl_shard_gathering(shard);

    if (!barrier->is_quiet)
        barrier->batch = gathering->number - pl_batch_is_empty(gathering);
    barrier->is_quiet = stats.unresolved == 0 && !(barrier->is_blocked && stats.outbox.is_delivering);
    barrier->is_lagging = barrier->is_lagging || (barrier->is_blocked && stats.outbox.is_lagging);
    return barrier->is_quiet && barrier->batch <= pl_shard_applied_batch(shard) &&
           pl_shard_catalog_is_applied(shard) && !pl_shard_is_stuck(shard);
}

/* Locks count because they show the progress of other groups, for which this one may be waiting. */
static void note_progress(struct pl_shard *shard, struct pl_shard_barrier *barrier)
{
    struct pl_cross_group_stats stats = pl_shard_cross_group_stats(shard);
    uint64_t work_left = (uint64_t)stats.unresolved + stats.locks + stats.outbox.queues + barrier->is_waiting;

    if (work_left < barrier->work_left)
        barrier->progress_ns = pl_shard_now_ns(shard);
    barrier->work_left = work_left;
}

static bool is_overdue(const struct pl_shard_barrier *barrier, uint64_t now_ns)
{
    return pl_timed_wait_passed(now_ns, barrier->since_ns,
                                barrier->is_long ? PL_BARRIER_MS_MAX : PL_BARRIER_MS) ||
           pl_timed_wait_passed(now_ns, barrier->progress_ns, PL_BARRIER_LONG_MS);
}

bool pl_shard_keep_barriers(struct pl_shard *shard)
{
    for (struct pl_shard_barrier **at = &shard->barriers, *barrier; (barrier = *at) != NULL;) {
        barrier->failure = check_unchanged(shard, barrier);
        note_progress(shard, barrier);
        if (barrier->failure == 0 && is_overdue(barrier, pl_shard_now_ns(shard)))
            barrier->failure = PL_ECLOSED;
        if (barrier->failure != 0)
            *at = barrier->next;
        else
            at = &barrier->next;
        if (!barrier->is_waiting || (barrier->failure == 0 && !is_round_over(shard, barrier)))
            continue;
        barrier->is_waiting = false;
        barrier->is_blocked = true;
        barrier->catalog_version = catalog_version(shard);
        barrier->ready(shard, barrier, barrier->failure);
    }
    return shard->barriers != NULL;
}

int pl_shard_write_claim(struct pl_shard *shard, struct pl_buf *out)
{
    struct pl_ownership ownership;
    int rc;

    pl_shard_drop_view(shard);
    rc = pl_shard_is_receiving(shard) ? PL_ENOTLEADER : pl_shard_renew_view(shard);
    if (rc == 0)
        rc = pl_ownership_read(shard->evaluator.view.snapshot, (uint16_t)shard->options.number, &ownership);
    pl_fields_put(out, catalog_version(shard), 8);
    for (uint32_t p = 0; rc == 0 && p < shard->partition_count; p++)
        pl_buf_append_byte(out, pl_ownership_epoch(&ownership, p) != 0);
    pl_shard_drop_view(shard);
    return rc != 0 ? rc : pl_buf_status(out);
}
