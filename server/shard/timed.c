/* SPDX-License-Identifier: MIT */
#include "shard/internal.h"

/*
 * Timed work: deletes what has expired, and what was kept long enough. Each kind does a step when it is
 * due. While there is more, the next step follows as soon as the last one is applied. So the journal sets its
 * pace, and a write waits for one small step at most. While clients are at work, steps only join their
 * batches, and each is followed by a rest that is a multiple of its time.
 *
 * A step reads the shard's own snapshot, which includes all earlier steps, and commits ordinary changes with
 * pl_shard_append_timed(). So followers and recovery need no clock. It handles a bounded number of records.
 * The view's overlay shows it what writes in flight have changed meanwhile.
 *
 *     1          there is more, go on as soon as this is applied
 *     0          nothing, for a period
 *     negative   a failure, logged once; tried again after a period
 */
static const struct {
    const char *what;   /* as in "cannot <what> for now" */
    uint32_t period_ms; /* 0: as ttl_sweep_ms says */
    int (*step)(struct pl_shard *shard);
} works[] = {
    { "delete what has expired", 0, pl_shard_expire },
    { "forget the tokens of transactions", 1000, pl_shard_forget_tokens },
    { "trim streams", 250, pl_shard_trim },
};

enum {
    WORK_COUNT = sizeof works / sizeof works[0],
    BUSY_MS = 20,
    BUSY_REST = 9, /* the rest is so many times as long as the step: it uses a tenth of the shard's time */
};

_Static_assert((int)WORK_COUNT <= (int)PL_SHARD_TIMED_MAX, "room for each");

int pl_shard_append_timed(struct pl_shard *shard, uint16_t partition, struct pl_bytes change)
{
    int rc = pl_shard_append(shard, partition, change, PL_JOURNAL_SHRINK, NULL);

    if (rc == 0)
        shard->timed_batch = shard->gathering->number;
    return rc;
}

bool pl_shard_doubts_clock(const struct pl_shard *shard)
{
    return shard->options.clock_in_doubt != NULL && atomic_load(shard->options.clock_in_doubt);
}

/* Logged once, however often it is tried again. */
static void note_failure(struct pl_shard *shard, size_t i, int rc)
{
    if (rc != 0 && rc != shard->timed[i].failure)
        pl_log(shard->options.logger, PL_LOG_WARN, "timed work has failed for now", "cannot=%s %s",
               works[i].what, pl_reason_text(NULL, rc));
    shard->timed[i].failure = rc;
}

static uint64_t period_ns(const struct pl_shard *shard, size_t i)
{
    uint32_t ms = works[i].period_ms != 0 ? works[i].period_ms : shard->options.settings.ttl_sweep_ms;

    return ms * UINT64_C(1000000);
}

/* True when the next step of the work may follow at once. */
static bool step(struct pl_shard *shard, size_t i, uint64_t now)
{
    int rc = pl_shard_renew_view(shard);
    uint64_t done;

    if (rc == 0)
        rc = works[i].step(shard);
    note_failure(shard, i, rc < 0 ? rc : 0);
    done = pl_shard_now_ns(shard);
    if (rc != 1)
        shard->timed[i].due_ns = done + period_ns(shard, i);
    else if (shard->busy)
        shard->timed[i].due_ns = done + BUSY_REST * (done - now);
    return rc == 1 && !shard->busy;
}

static bool are_clients_at_work(const struct pl_shard *shard)
{
    return shard->queue_first != NULL || shard->gathering->operation_count > 0 ||
           (shard->in_flight != NULL && shard->in_flight->operation_count > 0);
}

static void note_load(struct pl_shard *shard, uint64_t now)
{
    if (are_clients_at_work(shard)) {
        shard->busy = true;
        shard->busy_ns = now;
    } else if (shard->busy && pl_shard_passed_ms(now, shard->busy_ns, BUSY_MS)) {
        shard->busy = false;
    }
}

bool pl_shard_step_timed_work(struct pl_shard *shard)
{
    uint64_t now = pl_shard_now_ns(shard);
    bool more = false;

    if (!shard->leads || shard->failed != 0 || shard->stuck != 0 || shard->background_stopped ||
        !pl_shard_memory_has_slack(shard) || pl_shard_doubts_clock(shard))
        return false;
    note_load(shard, now);
    if (shard->busy && shard->gathering->operation_count == 0)
        return false; /* in its own batch, the next client would have to wait for its sync */
    for (size_t n = 0; n < WORK_COUNT && shard->timed_batch <= shard->applied_batch; n++) {
        size_t i = shard->timed_next;

        shard->timed_next = (i + 1) % WORK_COUNT;
        if (now >= shard->timed[i].due_ns)
            more = step(shard, i, now) || more;
    }
    return more && shard->timed_batch <= shard->applied_batch;
}
