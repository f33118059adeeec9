/* SPDX-License-Identifier: MIT */

/*
 * The states of a call that db:wait() has ended:
 *
 *     running ─▸ arrived ─▸ parked ─▸ woken ─▸ running, on this thread or on a worker
 *                   │          │
 *                   ╰──────────┴────▸ interrupted: back to its sender, which starts it again (model/call_wait.h)
 *
 * The normal path:
 *
 *  1. A run ends in db:wait(). pl_shard_keep_call() holds back its reply, and puts the call into the queue `arrived`.
 *  2. In the next step, park() checks that the call's token is unused and that its reads are still true. If not, the
 *     call is woken at once. Otherwise it joins the *cohort* of the calls with the same procedure, arguments, caller
 *     and reads. A cohort has a *watch* for each item or range that its calls have read (watches.h).
 *  3. A write is applied, and pl_shard_notify_parked() marks the watches on its keys. That happens on the same thread
 *     as step 2, so no write can come between the check and the parking.
 *  4. In the next step, check_watch() compares each marked watch with the data. If they differ, it wakes the oldest
 *     call of the watch's first cohort. Cohorts take turns.
 *  5. That call runs from its beginning. It answers its client, or arrives here again. Then its watch is checked
 *     again.
 *
 * Step 2 interrupts a call whose first read is of another group, if its sender allows that in order to take it there.
 * For a live read (model/live_read.h), its first query decides.
 * A call for which the parked calls have no memory left fails with PL_EOVERLOAD.
 *
 * Steps 4 and 5 are a *wave*. If the woken call has taken the only job, the data is as it was before, and the other
 * calls stay parked. While the data differs, each wave is larger than the last. If a woken call waits again, the rest
 * of its cohort would do the same, so they move to its new watches without running.
 *
 * Two more things end the state `parked`:
 *
 *  - A *sweep* visits all calls every 100 ms, sooner for a deadline, and less often if there are many. It marks the
 *    watch that db:wait(time) has on the wall clock, and wakes the calls whose time is over. In their next run
 *    db:wait() returns, so the code after it answers. The sweep interrupts those whose client has left or that must
 *    poll, and all after a reload, an election, a move or a change of tables. A call *must poll* if it has read another
 *    group, or has made a read that cannot be validated. It is interrupted after a second.
 *  - When another copy of the call commits its token, the call goes back to `arrived`, and so is woken by step 2.
 */
#include "engine/shard/calls/parked_calls.h"

#include "base/timed_wait.h"
#include "engine/execute/commit.h"
#include "engine/execute/live_read.h"
#include "engine/execute/wait.h"
#include "engine/records/change.h"
#include "engine/shard/calls/watches.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/health.h"
#include "engine/shard/internal.h"
#include "engine/shard/leadership.h"
#include "engine/shard/pipeline.h"
#include "engine/shard/ring/rebalance.h"
#include "engine/shard/tokens.h"
#include "engine/shard/turn.h"
#include "model/caller.h"

#include <stdlib.h>
#include <xxhash.h>

enum {
    PARKED_BYTES_MAX = 256 << 20,
    /* A call that has read what this shard cannot watch runs again after this time. */
    POLL_MS = 1000,
    /* The time between sweeps while no deadline is near. Each parked call adds IDLE_PAUSE_NS to it. */
    SWEEP_MS = 100,
    IDLE_PAUSE_NS = 20000,
    /* Each parked call adds this to the shortest time between sweeps, so they take about 1% of the thread. */
    SWEEP_PAUSE_NS = 5000,
    /* A sweep leaves a time of db:wait() that is further away than this to a later sweep. */
    TIMER_MS_MAX = 60000,
    /* The next wave begins after this time even if calls are missing. They may be slow, or have failed elsewhere. */
    WAVE_MS = 50,
    WAVE_SIZE_MAX = 1024,
    /* Each call of a wave that leaves the watched data changed adds this many calls to the next wave. */
    WAVE_GROWTH = 2,
    TOKEN_BUCKET_COUNT = 4096,
};

struct pl_parked_calls {
    struct pl_watches watches;
    struct pl_operation_queue arrived;
    struct pl_buf reads; /* scratch */
    size_t count;        /* of the parked calls, without the arrived ones */
    size_t used_bytes;   /* the sum of their `used_bytes` */
    uint64_t term;       /* in which they were parked; 0 outside a cluster */
    uint64_t last_sweep_ns, next_sweep_ns;
    bool needs_step; /* a call has arrived, or a woken one has an outcome */
    bool
        is_outdated; /* the tables, the partitions or the leader have changed, so all calls are interrupted */
    /* The parked calls that have a token, by its hash. */
    struct pl_list by_token[TOKEN_BUCKET_COUNT];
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
    pl_list_remove(&wait->token_link);
    wait->total_parked_ns += pl_clock_monotonic_ns(&wait->clock) - wait->parked_ns;
    parked->count--;
    parked->used_bytes -= wait->used_bytes;
    atomic_fetch_sub(&wait->counts->parked, 1);
}

/* The reply of the call's last run is the error that means an interruption, so it only has to be handed out. */
static void interrupt(struct pl_shard *shard, struct pl_wait *wait)
{
    wait->is_wanted = false;
    pl_shard_finish(shard, wait->call);
}

static bool must_be_interrupted(const struct pl_wait *wait)
{
    return atomic_load(&wait->is_withdrawn) || wait->reloads != atomic_load(&wait->counts->reloads);
}

/*
 * Returns false if the call was interrupted instead. A call for a worker goes back to its sender's thread with
 * PL_ECONFLICT, which makes that thread run it again.
 */
static bool wake(struct pl_shard *shard, struct pl_wait *wait)
{
    struct pl_operation *call = wait->call;

    if (must_be_interrupted(wait) || pl_wait_has_lost_client(wait) ||
        (wait->was_woken && wait->used_bytes > PL_WAIT_USED_BYTES_MAX)) {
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

/* The call has answered, or waits again. Returns the watch whose current wave has woken it, or NULL. */
static struct pl_read_watch *note_outcome(struct pl_parked_calls *parked, struct pl_wait *wait)
{
    struct pl_read_watch *watch = parked == NULL || wait->watch_id == 0
                                      ? NULL
                                      : pl_watches_find(&parked->watches, wait->watch_hash, wait->watch_id);

    wait->watch_id = 0;
    if (watch == NULL || watch->woken_count == 0)
        return NULL;
    watch->woken_count--;
    parked->needs_step = true;
    return watch;
}

/*
 * Wake the oldest call of the watch's first cohort, which then moves to the end so that cohorts take turns. Returns
 * false if that was the watch's last call. The watch is then freed.
 */
static bool wake_next(struct pl_shard *shard, struct pl_read_watch *watch)
{
    struct pl_watches *watches = &shard->parked->watches;
    struct pl_subscription *first = pl_container_of(watch->subscriptions.next, struct pl_subscription, link);
    struct pl_cohort *cohort = first->cohort;
    struct pl_wait *wait = pl_container_of(cohort->calls.next, struct pl_wait, link);
    uint64_t hash = watch->slot.hash, id = watch->id;

    unpark(shard->parked, wait);
    wait->waker_hash =
        watch->until_ms != 0 ? 0 : pl_get_be64(watch->read.place.key.data + PL_KEY_SPACE_BYTES);
    if (wake(shard, wait)) {
        wait->cohort = cohort->signature;
        wait->watch_hash = hash;
        wait->watch_id = id;
        watch->woken_count++;
    }
    pl_list_remove(&first->link);
    pl_list_append(&watch->subscriptions, &first->link);
    if (pl_list_is_empty(&cohort->calls))
        pl_watches_remove_cohort(watches, cohort);
    return pl_watches_find(watches, hash, id) != NULL;
}

/* An error of the store counts as a change. The calls then run again, and report the error if it lasts. */
static bool is_unchanged(struct pl_shard *shard, const struct pl_read_watch *watch)
{
    if (watch->until_ms != 0)
        return pl_clock_latest_wall_ms(&shard->options.clock) < watch->until_ms;
    return pl_shard_renew_view(shard) == 0 &&
           pl_read_check(&watch->read, shard->seed, &shard->evaluator.view) == 0;
}

/* Once the last wave is over, unmark the watch or begin the next wave. A wave has at least one call. */
static void check_watch(struct pl_shard *shard, struct pl_read_watch *watch, uint64_t now_ns)
{
    uint32_t wave_size = watch->next_wave_size + WAVE_GROWTH * watch->woken_count; /* late calls count too */

    if (watch->woken_count > 0 && !pl_timed_wait_passed(now_ns, watch->woken_ns, WAVE_MS))
        return;
    watch->woken_count = watch->next_wave_size = 0;
    watch->woken_ns = now_ns;
    if (is_unchanged(shard, watch)) {
        pl_list_remove(&watch->changed);
        return;
    }
    while (wake_next(shard, watch))
        if (watch->woken_count > 0 &&
            (watch->woken_count >= wave_size || watch->woken_count == WAVE_SIZE_MAX))
            break;
}

/* Waking a call may free any other watch, so the loop keeps no pointer to the next one. Those that it has no time for go first next time. */
static void check_changed(struct pl_shard *shard, uint64_t now_ns)
{
    struct pl_watches *watches = &shard->parked->watches;
    struct pl_list unchecked;
    uint64_t began_ns;

    if (pl_list_is_empty(&watches->changed))
        return;
    began_ns = pl_shard_now_ns(shard);
    pl_list_init(&unchecked);
    pl_list_append_all(&unchecked, &watches->changed);
    do {
        struct pl_read_watch *watch = pl_container_of(unchecked.next, struct pl_read_watch, changed);

        pl_list_remove(&watch->changed);
        pl_watches_mark(watches, watch);
        check_watch(shard, watch, now_ns);
    } while (!pl_list_is_empty(&unchecked) && !pl_shard_must_yield(shard, began_ns));
    if (pl_list_is_empty(&unchecked))
        return;
    pl_list_append_all(&unchecked, &watches->changed);
    pl_list_append_all(&watches->changed, &unchecked);
    shard->parked->needs_step = true;
}

/* ---- applied writes ---- */

static struct pl_list *token_bucket(struct pl_parked_calls *parked, uint64_t token_hash)
{
    return &parked->by_token[token_hash % TOKEN_BUCKET_COUNT];
}

static void arrive(struct pl_parked_calls *parked, struct pl_operation *call)
{
    pl_operation_queue_push(&parked->arrived, call);
    parked->needs_step = true;
}

/* A call does not know its cohort. But if it was the only one there, its neighbour is the head of the cohort's list. */
static void leave_cohort(struct pl_parked_calls *parked, struct pl_wait *wait)
{
    struct pl_list *next = wait->link.next;

    unpark(parked, wait);
    if (pl_list_is_empty(next))
        pl_watches_remove_cohort(&parked->watches, pl_container_of(next, struct pl_cohort, calls));
}

/* Equal hashes are enough, because park() looks the token up. */
static void note_token(struct pl_parked_calls *parked, uint64_t token_hash)
{
    struct pl_list *bucket = token_bucket(parked, token_hash);

    PL_LIST_EACH (at, bucket) {
        struct pl_wait *wait = pl_container_of(at, struct pl_wait, token_link);

        if (wait->token_hash != token_hash)
            continue;
        leave_cohort(parked, wait);
        arrive(parked, wait->call);
    }
}

static void note_key(struct pl_parked_calls *parked, struct pl_bytes key)
{
    int kind = key.len < PL_KEY_KIND_BYTES ? 0 : (uint8_t)key.data[PL_KEY_KIND_BYTES - 1];

    if ((kind == PL_KIND_ITEM || kind == PL_KIND_LOCAL_INDEX || kind == PL_KIND_CLAIM) &&
        key.len >= PL_KEY_PREFIX_BYTES)
        pl_watches_mark_key(&parked->watches, key);
    else if (kind == PL_KIND_TOKEN && key.len >= PL_KEY_PREFIX_BYTES)
        note_token(parked, pl_get_be64(key.data + PL_KEY_SPACE_BYTES));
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

/* Bring the next sweep forward to `due_ns`, as far as the shortest time between sweeps allows. */
static void schedule_sweep(struct pl_parked_calls *parked, uint64_t due_ns)
{
    uint64_t earliest_ns = parked->last_sweep_ns + parked->count * SWEEP_PAUSE_NS;

    due_ns = due_ns < earliest_ns ? earliest_ns : due_ns;
    if (due_ns < parked->next_sweep_ns)
        parked->next_sweep_ns = due_ns;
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
        schedule_sweep(parked, now_ns + (uint64_t)(timer->until_ms - wall_ms) * PL_MS_NS);
}

/* A call that polls is interrupted, because its sender may know a better group by now. */
static void sweep_call(struct pl_shard *shard, struct pl_wait *wait, bool must_poll, uint64_t now_ns)
{
    struct pl_parked_calls *parked = shard->parked;

    if (parked->is_outdated || must_be_interrupted(wait) ||
        (must_poll && pl_timed_wait_passed(now_ns, wait->parked_ns, POLL_MS))) {
        unpark(parked, wait);
        interrupt(shard, wait);
    } else if (now_ns >= wait->deadline_ns) {
        unpark(parked, wait);
        wake(shard, wait);
    } else {
        schedule_sweep(parked, wait->deadline_ns);
    }
}

static void sweep(struct pl_shard *shard, uint64_t now_ns)
{
    struct pl_parked_calls *parked = shard->parked;
    int64_t wall_ms = pl_clock_latest_wall_ms(&shard->options.clock);

    parked->last_sweep_ns = now_ns;
    parked->next_sweep_ns = now_ns + SWEEP_MS * PL_MS_NS + parked->count * IDLE_PAUSE_NS;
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

/* True if the call is a live read that should wait in another group. Its reply then says where. */
static bool redirect_live_read(struct pl_shard *shard, struct pl_operation *call)
{
    struct pl_read anchor;

    if (!pl_call_is_live(call) || !pl_live_read_allows_redirect(call) ||
        !pl_live_read_find_anchor(call, &anchor) || owns(shard, &anchor))
        return false;
    pl_live_read_redirect(call, pl_get_be16(anchor.place.key.data));
    return true;
}

/*
 * Validate the token and the reads of this group. Copy those reads with the shard's own seed, so that equal reads have
 * equal bytes. PL_ECONFLICT: the call must run again. PL_EMOVED: it must be interrupted.
 */
static int copy_reads(struct pl_shard *shard, struct pl_wait *wait, struct pl_buf *out)
{
    const struct pl_commit *commit = wait->call->plan.commit;
    struct pl_bytes rest = commit->reads;
    size_t own_len = pl_commit_own_reads(commit).len;
    bool has_own = false;
    struct pl_read read;
    int rc = pl_shard_renew_view(shard);

    pl_buf_clear(out);
    if (redirect_live_read(shard, wait->call))
        return PL_EMOVED;
    if (rc == 0 && pl_shard_is_token_used(shard, wait->call))
        return PL_ECONFLICT;
    while (rc == 0 && pl_read_set_take(&rest, &read)) {
        bool is_session = rest.len >= own_len;

        /* Another group's session causes no polling. The call's next run checks it before it shows anything. */
        if (is_session && !owns(shard, &read))
            continue;
        if (!owns(shard, &read)) {
            wait->must_poll = true;
            /* If its first read is of another group, the sender can choose that group instead. */
            rc = !has_own && wait->call->asked.call.allows_redirect && !pl_call_is_live(wait->call)
                     ? PL_EMOVED
                     : 0;
            continue;
        }
        has_own |= !is_session;
        if (is_of_dropped_table(shard, read.place.key))
            return PL_EMOVED;
        rc = pl_read_check(&read, commit->seed, &shard->evaluator.view);
        if (rc == 0)
            rc = pl_read_renew(&read, shard->seed, &shard->evaluator.view, out);
    }
    return rc;
}

/* Calls with the same signature would do the same if they ran again. */
static struct pl_digest signature_of(const struct pl_wait *wait, struct pl_bytes reads, uint64_t seed)
{
    const struct pl_asked *asked = &wait->call->asked;
    struct pl_bytes seen = pl_live_read_seen_hash(wait->call);
    const struct pl_caller *caller = asked->caller != NULL ? asked->caller : &(struct pl_caller){ 0 };
    XXH128_hash_t parts[] = { XXH3_128bits_withSeed(asked->procedure.data, asked->procedure.len, seed),
                              XXH3_128bits_withSeed(asked->item.bytes.data, asked->item.bytes.len, seed),
                              XXH3_128bits_withSeed(reads.data, reads.len, seed),
                              XXH3_128bits_withSeed(seen.data, seen.len, seed),
                              { (uint64_t)wait->until_ms, wait->reloads },
                              XXH3_128bits_withSeed(caller->id.data, caller->id.len, seed),
                              XXH3_128bits_withSeed(caller->session.data, caller->session.len, seed),
                              { wait->must_poll, caller->is_public } };
    XXH128_hash_t hash = XXH3_128bits(parts, sizeof parts);

    return (struct pl_digest){ hash.high64, hash.low64 };
}

static void index_token(struct pl_parked_calls *parked, struct pl_wait *wait)
{
    pl_list_init(&wait->token_link);
    if (wait->call->asked.token.data == NULL)
        return;
    wait->token_hash = pl_key_hash(wait->call->asked.token);
    pl_list_append(token_bucket(parked, wait->token_hash), &wait->token_link);
}

/* The calls of the cohort from which it was woken follow it. */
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
    index_token(parked, wait);
    wait->cohort = (struct pl_digest){ 0 };
    wait->parked_ns = now_ns;
    parked->count++;
    parked->used_bytes += wait->used_bytes;
    atomic_fetch_add(&wait->counts->parked, 1);
    schedule_sweep(parked, wait->deadline_ns);
    check_timer(parked, cohort->timer, now_ns, pl_clock_latest_wall_ms(&shard->options.clock));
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
    struct pl_read_watch *watch = note_outcome(parked, wait);
    int rc = must_be_interrupted(wait) ? PL_EMOVED : copy_reads(shard, wait, &parked->reads);

    if (rc == 0 && watch != NULL)
        watch->next_wave_size += WAVE_GROWTH;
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

static struct pl_parked_calls *new_parked_calls(void)
{
    struct pl_parked_calls *parked = calloc(1, sizeof *parked);

    if (parked == NULL)
        return NULL;
    pl_watches_init(&parked->watches);
    for (size_t i = 0; i < TOKEN_BUCKET_COUNT; i++)
        pl_list_init(&parked->by_token[i]);
    return parked;
}

static bool add_arrival(struct pl_shard *shard, struct pl_operation *call)
{
    if (shard->parked == NULL)
        shard->parked = new_parked_calls();
    if (shard->parked == NULL) {
        call->reply = (struct pl_reply){ .rc = PL_ENOMEM };
        return false;
    }
    arrive(shard->parked, call);
    return true;
}

bool pl_shard_keep_call(struct pl_shard *shard, struct pl_operation *call)
{
    struct pl_wait *wait = call->plan.commit == NULL ? NULL : call->plan.commit->wait;
    struct pl_read_watch *watch;

    if (wait == NULL || call->reply.rc == PL_ECONFLICT)
        return false;
    if (wait->is_wanted && call->reply.rc == PL_EINPROGRESS && !must_be_interrupted(wait) &&
        !shard->has_stopped_parking)
        return add_arrival(shard, call);
    watch = note_outcome(shard->parked, wait);
    /* A call that has answered without writing has taken nothing away, so the others will probably all answer too. */
    if (watch != NULL)
        watch->next_wave_size += call->reply.rc == 0 && call->child_count == 0 ? WAVE_SIZE_MAX : WAVE_GROWTH;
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
        if (may_park && parked->arrived.first != NULL && pl_shard_must_yield(shard, now_ns))
            break;
    }
    if (now_ns >= parked->next_sweep_ns)
        sweep(shard, now_ns);
    parked->needs_step = parked->arrived.first != NULL;
    check_changed(shard, now_ns);
}

uint64_t pl_shard_parked_due_in_ms(const struct pl_shard *shard)
{
    const struct pl_parked_calls *parked = shard->parked;
    uint64_t now_ns, due_ms;

    if (is_unused(parked))
        return UINT64_MAX;
    now_ns = pl_shard_now_ns(shard);
    if (parked->needs_step || now_ns >= parked->next_sweep_ns)
        return 0;
    due_ms = (parked->next_sweep_ns - now_ns) / PL_MS_NS + 1;
    return due_ms < WAVE_MS || pl_list_is_empty(&parked->watches.changed) ? due_ms : WAVE_MS;
}

void pl_shard_stop_parking(struct pl_shard *shard)
{
    shard->has_stopped_parking = true;
    pl_shard_step_parked(shard);
}
