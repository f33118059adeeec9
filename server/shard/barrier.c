/* SPDX-License-Identifier: MIT */
#include "shard/barrier.h"

#include "base/deadline.h"
#include "base/fields.h"
#include "partition/ownership.h"
#include "shard/catalog_state.h"
#include "shard/health.h"
#include "shard/internal.h"
#include "shard/leadership.h"
#include "shard/pipeline.h"
#include "shard/state_receiver.h"

enum { BLOCK_MS = 500 };

static uint64_t catalog_version(const struct pl_shard *shard)
{
    return pl_shard_catalog(shard)->tables->catalog_version;
}

int pl_shard_block(struct pl_shard *shard, struct pl_shard_barrier *barrier)
{
    const struct pl_batch *gathering = pl_shard_gathering(shard);

    if (!pl_shard_leads(shard) || pl_shard_has_failed(shard))
        return PL_ENOTLEADER;
    *barrier = (struct pl_shard_barrier){ .ready = barrier->ready,
                                          .next = shard->barriers,
                                          .term = pl_shard_lead_term(shard),
                                          .since_ns = pl_shard_now_ns(shard),
                                          .batch = gathering->number - pl_batch_is_empty(gathering) };
    shard->barriers = barrier;
    return 0;
}

/* RELOAD and the copying of the catalog do not pass through the queue of writes, so they are detected instead of held back. */
static int check_unchanged(const struct pl_shard *shard, const struct pl_shard_barrier *barrier)
{
    if (!pl_shard_leads(shard) || pl_shard_lead_term(shard) != barrier->term || pl_shard_has_failed(shard))
        return PL_ENOTLEADER;
    return barrier->is_ready && catalog_version(shard) != barrier->catalog_version ? PL_EINUSE : 0;
}

int pl_shard_unblock(struct pl_shard *shard, struct pl_shard_barrier *barrier)
{
    struct pl_shard_barrier **at = &shard->barriers;

    if (barrier->failure != 0)
        return barrier->failure;
    while (*at != barrier)
        at = &(*at)->next;
    *at = barrier->next;
    return pl_shard_may_answer(shard) ? check_unchanged(shard, barrier) : PL_ENOTLEADER;
}

static bool is_all_applied(const struct pl_shard *shard, const struct pl_shard_barrier *barrier)
{
    return barrier->batch <= pl_shard_applied_batch(shard) && pl_shard_catalog_is_applied(shard) &&
           !pl_shard_is_stuck(shard);
}

bool pl_shard_keep_barriers(struct pl_shard *shard)
{
    for (struct pl_shard_barrier **at = &shard->barriers, *barrier; (barrier = *at) != NULL;) {
        barrier->failure = check_unchanged(shard, barrier);
        if (barrier->failure == 0 && pl_deadline_passed(pl_shard_now_ns(shard), barrier->since_ns, BLOCK_MS))
            barrier->failure = PL_ECLOSED;
        if (barrier->failure != 0)
            *at = barrier->next;
        else
            at = &barrier->next;
        if (barrier->is_ready || (barrier->failure == 0 && !is_all_applied(shard, barrier)))
            continue;
        barrier->is_ready = true;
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
