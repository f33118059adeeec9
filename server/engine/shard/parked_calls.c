/* SPDX-License-Identifier: MIT */
#include "engine/shard/parked_calls.h"

#include "base/deadline.h"
#include "engine/execute/commit.h"
#include "engine/execute/wait.h"
#include "engine/records/change.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/health.h"
#include "engine/shard/internal.h"
#include "engine/shard/leadership.h"
#include "engine/shard/pipeline.h"
#include "engine/shard/rebalance.h"
#include "engine/shard/watches.h"

#include <stdlib.h>
#include <xxhash.h>

enum {
    PARKED_BYTES_MAX = 256 << 20,
    USED_BYTES_MAX = 16 << 10, /* a call whose runs have used more is interrupted, which frees that memory */
    POLL_MS = 1000,
    SWEEP_MS = 100,
    SWEEP_PAUSE_NS = 5000, /* for each call, so that sweeps take about a hundredth of the thread */
    IDLE_PAUSE_NS = 20000, /* the same while no time runs out */
    TIMER_MS_MAX = 60000,
    WAVE_MS = 50, /* a woken call may be slow, or fail without coming back here */
    WAVE_MAX = 1024,
    WAVE_GROWTH = 2,
};

struct pl_parked_calls {
    struct pl_watches watches;
    struct pl_operation_queue arrived;
    struct pl_buf reads; /* scratch */
    size_t count, used_bytes;
    uint64_t term;
    uint64_t swept_ns, sweep_ns; /* the last sweep and the next */
    bool has_news;
    bool is_outdated; /* the tables or the partitions have changed */
};

void pl_parked_calls_free(struct pl_parked_calls *parked)
{
    if (parked == NULL)
        return;
    pl_watches_deinit(&parked->watches);
    pl_buf_deinit(&parked->reads);
    free(parked);
}

static bool is_unused(const struct pl_parked_calls *parked)
{
    return parked == NULL || (parked->count == 0 && parked->arrived.first == NULL);
}

/* ---- leaving ---- */

static void unpark(struct pl_parked_calls *parked, struct pl_wait *wait)
{
    pl_list_remove(&wait->link);
    parked->count--;
    parked->used_bytes -= wait->used_bytes;
    atomic_fetch_sub(&wait->counts->parked, 1);
}

/* The call still has the reply of its last run. */
static void interrupt(struct pl_shard *shard, struct pl_wait *wait)
{
    wait->is_wanted = false;
    pl_shard_finish(shard, wait->call);
}

static bool must_leave(const struct pl_wait *wait)
{
    return atomic_load(&wait->is_withdrawn) || wait->reloads != atomic_load(&wait->counts->reloads);
}

/* False: it was interrupted instead. */
static bool wake(struct pl_shard *shard, struct pl_wait *wait)
{
    struct pl_operation *call = wait->call;

    if (must_leave(wait) || (wait->was_woken && wait->used_bytes > USED_BYTES_MAX)) {
        interrupt(shard, wait);
        return false;
    }
    atomic_fetch_add(&wait->counts->wakeups, 1);
    wait->is_wanted = false;
    wait->is_woken = wait->was_woken = true;
    pl_commit_discard(call);
    call->plan.commit->history = (struct pl_commit_history){ 0 };
    call->next = NULL;
    if (call->plan.commit->direct != NULL) {
        pl_shard_submit(shard, call);
    } else {
        call->reply.rc = PL_ECONFLICT;
        pl_shard_finish(shard, call);
    }
    return true;
}

/* ---- waves ---- */

/* The call's outcome is known. Returns the watch that has woken it, or NULL. */
static struct pl_read_watch *report_back(struct pl_parked_calls *parked, struct pl_wait *wait)
{
    struct pl_read_watch *watch = parked == NULL || wait->watch_id == 0
                                      ? NULL
                                      : pl_watches_find(&parked->watches, wait->watch_hash, wait->watch_id);

    wait->watch_id = 0;
    if (watch == NULL || watch->away == 0)
        return NULL;
    watch->away--;
    parked->has_news = true;
    return watch;
}

/* Cohorts take turns. False: that was the last call, and the watch is freed. */
static bool wake_next(struct pl_shard *shard, struct pl_read_watch *watch)
{
    struct pl_watches *watches = &shard->parked->watches;
    struct pl_subscription *first = pl_container_of(watch->subscriptions.next, struct pl_subscription, link);
    struct pl_cohort *cohort = first->cohort;
    struct pl_wait *wait = pl_container_of(cohort->calls.next, struct pl_wait, link);
    uint64_t hash = watch->slot.hash, id = watch->id;

    unpark(shard->parked, wait);
    if (wake(shard, wait)) {
        wait->cohort = cohort->signature;
        wait->watch_hash = hash;
        wait->watch_id = id;
        watch->away++;
    }
    pl_list_remove(&first->link);
    pl_list_append(&watch->subscriptions, &first->link);
    if (pl_list_is_empty(&cohort->calls))
        pl_watches_remove_cohort(watches, cohort);
    return pl_watches_find(watches, hash, id) != NULL;
}

/* After an error the calls run again, and report it if it lasts. */
static bool holds(struct pl_shard *shard, const struct pl_read_watch *watch)
{
    if (watch->until_ms != 0)
        return pl_clock_wall_ms(&shard->options.clock) < watch->until_ms;
    return pl_shard_renew_view(shard) == 0 &&
           pl_read_check(&watch->read, shard->seed, &shard->evaluator.view) == 0;
}

static void check_watch(struct pl_shard *shard, struct pl_read_watch *watch, uint64_t now_ns)
{
    uint32_t wave = watch->next_wave + WAVE_GROWTH * watch->away;

    if (watch->away > 0 && !pl_deadline_passed(now_ns, watch->woken_ns, WAVE_MS))
        return;
    watch->away = watch->next_wave = 0;
    watch->woken_ns = now_ns;
    if (holds(shard, watch)) {
        pl_list_remove(&watch->changed);
        return;
    }
    while (wake_next(shard, watch))
        if (watch->away > 0 && (watch->away >= wave || watch->away == WAVE_MAX))
            break;
}

/* Waking a call may free any other watch. */
static void check_changed(struct pl_shard *shard, uint64_t now_ns)
{
    struct pl_watches *watches = &shard->parked->watches;
    struct pl_list unchecked;

    pl_list_init(&unchecked);
    pl_list_append_all(&unchecked, &watches->changed);
    while (!pl_list_is_empty(&unchecked)) {
        struct pl_read_watch *watch = pl_container_of(unchecked.next, struct pl_read_watch, changed);

        pl_list_remove(&watch->changed);
        pl_watches_mark(watches, watch);
        check_watch(shard, watch, now_ns);
    }
}

static void note_key(struct pl_parked_calls *parked, struct pl_bytes key)
{
    int kind = key.len < PL_KEY_KIND_BYTES ? 0 : (uint8_t)key.data[PL_KEY_KIND_BYTES - 1];

    if ((kind == PL_KIND_ITEM || kind == PL_KIND_LOCAL_INDEX) && key.len >= PL_KEY_PREFIX_BYTES)
        pl_watches_mark_key(&parked->watches, key);
    else if (kind == PL_KIND_CATALOG || kind == PL_KIND_OWNER || kind == PL_KIND_DISCARD)
        parked->is_outdated = true;
}

void pl_shard_notify_parked(struct pl_shard *shard, const struct pl_batch *batch)
{
    struct pl_effect effect;

    for (size_t i = 0; i < batch->change_count && !is_unused(shard->parked); i++)
        for (struct pl_bytes rest = batch->changes[i].bytes; pl_change_take(&rest, &effect) == 1;)
            if (effect.kind != PL_EFFECT_COUNT)
                note_key(shard->parked, effect.key);
}

/* ---- time ---- */

static void sweep_by(struct pl_parked_calls *parked, uint64_t due_ns)
{
    uint64_t earliest_ns = parked->swept_ns + parked->count * SWEEP_PAUSE_NS;

    due_ns = due_ns < earliest_ns ? earliest_ns : due_ns;
    if (due_ns < parked->sweep_ns)
        parked->sweep_ns = due_ns;
}

/* The wall clock may jump, so each sweep converts the time again. */
static void check_timer(struct pl_parked_calls *parked, struct pl_read_watch *timer, uint64_t now_ns,
                        int64_t wall_ms)
{
    if (timer == NULL || timer->until_ms > wall_ms + TIMER_MS_MAX)
        return;
    if (timer->until_ms <= wall_ms)
        pl_watches_mark(&parked->watches, timer);
    else
        sweep_by(parked, now_ns + (uint64_t)(timer->until_ms - wall_ms) * PL_MS_NS);
}

/* A call that polls is interrupted, because its sender may know a better group by now. */
static void sweep_call(struct pl_shard *shard, struct pl_wait *wait, bool must_poll, uint64_t now_ns)
{
    struct pl_parked_calls *parked = shard->parked;

    if (parked->is_outdated || must_leave(wait) ||
        (must_poll && pl_deadline_passed(now_ns, wait->parked_ns, POLL_MS))) {
        unpark(parked, wait);
        interrupt(shard, wait);
    } else if (now_ns >= wait->deadline_ns) {
        unpark(parked, wait);
        wake(shard, wait);
    } else {
        sweep_by(parked, wait->deadline_ns);
    }
}

static void sweep(struct pl_shard *shard, uint64_t now_ns)
{
    struct pl_parked_calls *parked = shard->parked;
    int64_t wall_ms = pl_clock_wall_ms(&shard->options.clock);

    parked->swept_ns = now_ns;
    parked->sweep_ns = now_ns + SWEEP_MS * PL_MS_NS + parked->count * IDLE_PAUSE_NS;
    PL_LIST_EACH (at, &parked->watches.cohorts) {
        struct pl_cohort *cohort = pl_container_of(at, struct pl_cohort, link);

        PL_LIST_EACH (call, &cohort->calls) {
            sweep_call(shard, pl_container_of(call, struct pl_wait, link), cohort->must_poll, now_ns);
        }
        if (pl_list_is_empty(&cohort->calls))
            pl_watches_remove_cohort(&parked->watches, cohort);
        else
            check_timer(parked, cohort->timer, now_ns, wall_ms);
    }
    parked->is_outdated = false;
}

/* ---- parking ---- */

static bool owns(struct pl_shard *shard, const struct pl_read *read)
{
    return (!shard->crosses_groups && shard->is_meta) ||
           pl_shard_own_epochs(shard)[pl_get_be16(read->place.key.data)] != 0;
}

/* No write would ever wake a call whose table was dropped between its run and now. */
static bool is_of_dropped_table(struct pl_shard *shard, struct pl_bytes key)
{
    return key.data[PL_KEY_KIND_BYTES - 1] == PL_KIND_ITEM &&
           pl_tables_find_id(pl_shard_catalog(shard)->tables, pl_get_be32(key.data + PL_KEY_KIND_BYTES)) ==
               NULL;
}

/* Validate the reads of this group, and copy them with the shard's own seed, so that equal reads have equal bytes. */
static int copy_reads(struct pl_shard *shard, struct pl_wait *wait, struct pl_buf *out)
{
    const struct pl_commit *commit = wait->call->plan.commit;
    struct pl_bytes rest = commit->reads;
    struct pl_read read;
    int rc = pl_shard_renew_view(shard);

    pl_buf_clear(out);
    while (rc == 0 && pl_read_set_take(&rest, &read)) {
        if (!owns(shard, &read)) {
            wait->must_poll = true;
            rc = out->len == 0 && pl_call_allows_redirect(wait->call) ? PL_EMOVED : 0;
            continue;
        }
        if (is_of_dropped_table(shard, read.place.key))
            return PL_EMOVED;
        rc = pl_read_check(&read, commit->seed, &shard->evaluator.view);
        if (rc == 0)
            rc = pl_read_renew(&read, shard->seed, &shard->evaluator.view, out);
    }
    return rc;
}

static struct pl_digest signature_of(const struct pl_wait *wait, struct pl_bytes reads, uint64_t seed)
{
    const struct pl_asked *asked = &wait->call->asked;
    XXH128_hash_t parts[] = { XXH3_128bits_withSeed(asked->procedure.data, asked->procedure.len, seed),
                              XXH3_128bits_withSeed(asked->item.bytes.data, asked->item.bytes.len, seed),
                              XXH3_128bits_withSeed(reads.data, reads.len, seed),
                              { (uint64_t)wait->until_ms, wait->reloads << 1 | wait->must_poll } };
    XXH128_hash_t hash = XXH3_128bits(parts, sizeof parts);

    return (struct pl_digest){ hash.high64, hash.low64 };
}

static int join_cohort(struct pl_shard *shard, struct pl_wait *wait, struct pl_bytes reads, uint64_t now_ns)
{
    struct pl_parked_calls *parked = shard->parked;
    struct pl_digest signature = signature_of(wait, reads, shard->seed);
    struct pl_cohort *cohort = pl_watches_find_cohort(&parked->watches, signature);
    struct pl_cohort *previous = pl_watches_find_cohort(&parked->watches, wait->cohort);

    if (cohort == NULL)
        cohort = pl_watches_add_cohort(&parked->watches, signature, reads, wait->until_ms);
    if (cohort == NULL)
        return PL_ENOMEM;
    cohort->must_poll = wait->must_poll;
    pl_list_append(&cohort->calls, &wait->link);
    if (previous != NULL && previous != cohort) {
        pl_list_append_all(&cohort->calls, &previous->calls);
        pl_watches_remove_cohort(&parked->watches, previous);
    }
    wait->parked_ns = now_ns;
    parked->count++;
    parked->used_bytes += wait->used_bytes;
    atomic_fetch_add(&wait->counts->parked, 1);
    sweep_by(parked, wait->deadline_ns);
    check_timer(parked, cohort->timer, now_ns, pl_clock_wall_ms(&shard->options.clock));
    return 0;
}

static void refuse(struct pl_shard *shard, struct pl_wait *wait, int rc)
{
    wait->call->reply = (struct pl_reply){ .rc = rc };
    if (rc == PL_EOVERLOAD)
        pl_operation_refuse(wait->call, rc,
                            "the waiting calls and what they have read already use %d MiB: try again later",
                            PARKED_BYTES_MAX >> 20);
    interrupt(shard, wait);
}

static void park(struct pl_shard *shard, struct pl_wait *wait, uint64_t now_ns)
{
    struct pl_parked_calls *parked = shard->parked;
    struct pl_read_watch *watch = report_back(parked, wait);
    int rc = must_leave(wait) ? PL_EMOVED : copy_reads(shard, wait, &parked->reads);

    if (rc == 0 && watch != NULL)
        watch->next_wave += WAVE_GROWTH;
    if (rc == 0 && parked->used_bytes + parked->watches.size_bytes > PARKED_BYTES_MAX)
        rc = PL_EOVERLOAD;
    if (rc == 0)
        rc = join_cohort(shard, wait, pl_buf_view(&parked->reads), now_ns);
    if (rc == PL_ECONFLICT)
        wake(shard, wait);
    else if (rc == PL_EMOVED)
        interrupt(shard, wait);
    else if (rc != 0)
        refuse(shard, wait, rc);
}

static bool add_arrival(struct pl_shard *shard, struct pl_operation *call)
{
    if (shard->parked == NULL) {
        shard->parked = calloc(1, sizeof *shard->parked);
        if (shard->parked == NULL) {
            call->reply = (struct pl_reply){ .rc = PL_ENOMEM };
            return false;
        }
        pl_watches_init(&shard->parked->watches);
    }
    pl_operation_queue_push(&shard->parked->arrived, call);
    shard->parked->has_news = true;
    return true;
}

/* A call that has written nothing has taken nothing away from the others, so they will probably all answer too. */
bool pl_shard_keep_call(struct pl_shard *shard, struct pl_operation *call)
{
    struct pl_wait *wait = call->plan.commit == NULL ? NULL : call->plan.commit->wait;
    struct pl_read_watch *watch;

    if (wait == NULL || call->reply.rc == PL_ECONFLICT)
        return false;
    if (wait->is_wanted && call->reply.rc == PL_EINPROGRESS && !must_leave(wait) &&
        !shard->has_stopped_parking)
        return add_arrival(shard, call);
    watch = report_back(shard->parked, wait);
    if (watch != NULL)
        watch->next_wave += call->reply.rc == 0 && call->child_count == 0 ? WAVE_MAX : WAVE_GROWTH;
    return false;
}

/* ---- steps ---- */

void pl_shard_step_parked(struct pl_shard *shard)
{
    struct pl_parked_calls *parked = shard->parked;
    uint64_t now_ns, term;
    bool may_park;

    if (is_unused(parked))
        return;
    now_ns = pl_shard_now_ns(shard);
    may_park = pl_shard_leads(shard) && !pl_shard_has_failed(shard) && !shard->has_stopped_parking;
    term = may_park && shard->member ? pl_shard_lead_term(shard) : 0;
    if (!may_park || term != parked->term) {
        parked->term = term;
        parked->is_outdated = true;
        sweep(shard, now_ns);
    }
    while (parked->arrived.first != NULL) {
        struct pl_wait *wait = pl_operation_queue_pop(&parked->arrived)->plan.commit->wait;

        if (may_park)
            park(shard, wait, now_ns);
        else
            interrupt(shard, wait);
    }
    if (now_ns >= parked->sweep_ns)
        sweep(shard, now_ns);
    parked->has_news = false;
    check_changed(shard, now_ns);
}

uint64_t pl_shard_parked_due_in_ms(const struct pl_shard *shard)
{
    const struct pl_parked_calls *parked = shard->parked;
    uint64_t now_ns, due_ms;

    if (is_unused(parked))
        return UINT64_MAX;
    now_ns = pl_shard_now_ns(shard);
    if (parked->has_news || now_ns >= parked->sweep_ns)
        return 0;
    due_ms = (parked->sweep_ns - now_ns) / PL_MS_NS + 1;
    return due_ms < WAVE_MS || pl_list_is_empty(&parked->watches.changed) ? due_ms : WAVE_MS;
}

void pl_shard_stop_parking(struct pl_shard *shard)
{
    shard->has_stopped_parking = true;
    pl_shard_step_parked(shard);
}
