/* SPDX-License-Identifier: MIT */
#include "engine/shard/checkpoint.h"

#include "base/timed_wait.h"
#include "engine/shard/applier.h"
#include "engine/shard/archive/archive_log.h"
#include "engine/shard/health.h"
#include "engine/shard/internal.h"
#include "engine/shard/maintain.h"
#include "engine/shard/pipeline.h"
#include "engine/shard/run_gate.h"
#include "engine/shard/state_receiver.h"
#include "storage/disk/datadir_flush.h"
#include "storage/store/compaction.h"

#include <stdlib.h>

enum {
    COPY_MS = 500,
    REPLAYED_BYTES = 1 << 20,
    BUSY_INTERVALS = 60, /* between the checkpoints of a large store whose writes never pause */
    RUN_INTERVALS =
        12, /* the same for a small store, or with runs, where deletes free nothing before a flush */
    PAUSE_INTERVALS = 2, /* without writes, before compaction does what can wait */
    COMPACTION_RETRY_MS = 1000,
    CHEAP_FLUSH_BYTES = 4 << 20, /* of pages, which are not worth waiting for */
};

struct pl_checkpointer {
    enum {
        CHECKPOINT_NONE,
        CHECKPOINT_BEGUN,    /* what was applied is frozen; a worker flushes and syncs it */
        CHECKPOINT_WAITING,  /* it lacked space or memory: the next tick begins it again */
        CHECKPOINT_RECORDED, /* its record is in the journal, not yet durable */
    } phase;
    struct pl_shard_checkpoint_hook *hooks_waiting; /* for the next checkpoint */
    struct pl_shard_checkpoint_hook *hooks_frozen;  /* for this one */
    uint64_t record;                                /* the journal position of its record */

    /* When the last checkpoint began, and what was applied then (struct pl_applied). */
    uint64_t begun_ns, position, changes;
    /* The last tick that found new changes, and their count then. */
    uint64_t changed_ns, seen_changes;

    uint64_t offered_ns; /* when offer_runs() last asked */
    bool begins_runs;    /* before this flush */
    bool compacts;       /* instead of a flush */
    struct pl_compaction_conditions conditions;
    bool has_compacted;  /* the step has changed the store; set by the worker */
    uint64_t starved_ns; /* when a step last lacked space or memory; 0: never */
    bool is_stopping;
    bool has_yielded; /* the waiting hooks have let a step of compaction go first */

    /* A large flush records a checkpoint after each stage: see storage/store/README.md. */
    bool may_stage;
    bool may_be_listed; /* in the directory, as having an unfinished flush; also set by the worker */
    struct pl_flush_stages stages;
    uint8_t mark[PL_FLUSH_MARK_BYTES];
    bool is_flushed; /* the stage was the last one; set by the worker */
    bool continues;  /* the flush goes on after the checkpoint of its last finished stage */

    uint64_t previous_position; /* of the checkpoint before this one */
    bool may_interrupt;         /* the flush has just lacked space, and has left the store as it was */
    bool interrupts_flush;      /* this step of compaction runs while that flush waits */
};

struct pl_checkpointer *pl_checkpointer_new(void)
{
    return calloc(1, sizeof(struct pl_checkpointer));
}

void pl_checkpointer_free(struct pl_checkpointer *checkpointer)
{
    free(checkpointer);
}

void pl_shard_start_checkpoints(struct pl_shard *shard)
{
    struct pl_store_room room = { 0 };

    (void)pl_store_room(shard->files.store, &room); /* without it, the limits are those of a small store */
    pl_shard_set_memory_limits(shard, &room);
    pl_shard_warn_of_kept_runs(shard);
    pl_store_keep_headroom(shard->files.store, PL_FLUSH_FACTOR * pl_state_active_bytes(shard->state));
    shard->checkpointer->begun_ns = shard->checkpointer->changed_ns = pl_shard_now_ns(shard);
    /* The replayed records still need a checkpoint: otherwise each restart would have more to replay. */
    shard->checkpointer->position = shard->files.replay_from;
    shard->checkpointer->may_be_listed = pl_datadir_is_flushing(shard->options.dir, shard->options.number);
    if (shard->files.replayed_records > 0 || shard->checkpointer->may_be_listed)
        pl_shard_mark_dirty(shard);
}

/* ---- what is not in the store yet --------------------------------------------------------------------- */

bool pl_shard_is_checkpointing(const struct pl_shard *shard)
{
    return shard->checkpointer->phase != CHECKPOINT_NONE && !pl_shard_is_compacting(shard);
}

bool pl_shard_is_compacting(const struct pl_shard *shard)
{
    return shard->checkpointer->phase != CHECKPOINT_NONE && shard->checkpointer->compacts &&
           !shard->checkpointer->interrupts_flush;
}

bool pl_shard_is_dirty(const struct pl_shard *shard)
{
    return pl_shard_applied(shard)->changes != shard->checkpointer->changes;
}

void pl_shard_mark_dirty(struct pl_shard *shard)
{
    shard->checkpointer->changes = UINT64_MAX;
}

uint64_t pl_shard_unflushed_bytes(const struct pl_shard *shard)
{
    return pl_shard_applied(shard)->position - shard->checkpointer->position;
}

bool pl_shard_is_flushing(const struct pl_shard *shard)
{
    return shard->checkpointer->phase == CHECKPOINT_BEGUN ||
           shard->checkpointer->phase == CHECKPOINT_WAITING || shard->checkpointer->interrupts_flush ||
           shard->checkpointer->continues;
}

bool pl_shard_has_next_stage(const struct pl_shard *shard)
{
    return shard->checkpointer->phase == CHECKPOINT_BEGUN && shard->checkpointer->continues;
}

/* ---- hooks -------------------------------------------------------------------------------------------- */

bool pl_shard_has_hooks(const struct pl_shard *shard)
{
    return shard->checkpointer->hooks_waiting != NULL || shard->checkpointer->hooks_frozen != NULL;
}

static void tell(struct pl_shard *shard, struct pl_shard_checkpoint_hook *hook, int rc)
{
    while (hook != NULL) {
        struct pl_shard_checkpoint_hook *next = hook->next;

        hook->flushed(shard, hook, rc); /* `hook` may be freed now */
        hook = next;
    }
}

void pl_shard_tell_waiting(struct pl_shard *shard, int rc)
{
    struct pl_shard_checkpoint_hook *waiting = shard->checkpointer->hooks_waiting;

    shard->checkpointer->hooks_waiting = NULL;
    tell(shard, waiting, rc);
}

void pl_shard_tell_flushed(struct pl_shard *shard, int rc)
{
    struct pl_checkpointer *checkpointer = shard->checkpointer;
    struct pl_shard_checkpoint_hook *frozen = checkpointer->hooks_frozen,
                                    *waiting = rc == 0 ? NULL : checkpointer->hooks_waiting;

    checkpointer->hooks_frozen = NULL;
    if (rc != 0)
        checkpointer->hooks_waiting = NULL;
    tell(shard, frozen, rc);
    tell(shard, waiting, rc);
}

/* Call the hooks that want to see the store as of this checkpoint. */
static void tell_frozen(struct pl_shard *shard)
{
    struct pl_checkpointer *checkpointer = shard->checkpointer;

    checkpointer->hooks_frozen = checkpointer->hooks_waiting;
    checkpointer->hooks_waiting = NULL;
    for (struct pl_shard_checkpoint_hook *hook = checkpointer->hooks_frozen; hook != NULL; hook = hook->next)
        hook->frozen(shard, hook);
}

void pl_shard_on_checkpoint(struct pl_shard *shard, struct pl_shard_checkpoint_hook *hook)
{
    if (pl_shard_has_failed(shard) || pl_shard_is_receiving(shard)) {
        hook->flushed(shard, hook, pl_shard_has_failed(shard) ? PL_EREADONLY : PL_ENOTLEADER);
        return;
    }
    hook->next = shard->checkpointer->hooks_waiting;
    shard->checkpointer->hooks_waiting = hook;
}

/* ---- the phases --------------------------------------------------------------------------------------- */

/* A start completes an unfinished flush from the journal, which lacks the pages of a state transfer. A new store has no position yet. */
static void plan_stages(struct pl_shard *shard)
{
    struct pl_checkpointer *checkpointer = shard->checkpointer;

    checkpointer->may_stage =
        shard->member ? pl_shard_log_continues_store(shard) : checkpointer->position != 0;
    checkpointer->stages = pl_heads_flush_stages(pl_shard_applied(shard)->entry, checkpointer->mark);
}

/* Write the counters and the partitions' heads too, so that the store is complete as of the checkpoint. */
static int freeze(struct pl_shard *shard)
{
    struct pl_heads heads = pl_shard_heads(shard);
    int rc;

    if (shard->member)
        shard->stored = pl_group_head_at(shard->group, pl_shard_applied(shard)->entry);
    rc = pl_heads_write(&heads, shard->state);
    if (rc == 0)
        rc = pl_state_freeze(shard->state);
    if (rc != 0)
        return rc;
    plan_stages(shard);
    pl_counters_mark_stored(shard->counters);
    pl_shard_freeze_copy(shard);
    pl_shard_drop_view(shard);
    return 0;
}

/* Only a checkpoint keeps the pages of a copy: what has come since is copied again after a kill. */
static bool has_pages_to_keep(const struct pl_shard *shard, uint64_t now_ns)
{
    size_t bytes = pl_state_active_bytes(shard->state);

    return pl_shard_is_receiving(shard) &&
           (bytes >= pl_state_transfer_checkpoint_bytes(pl_shard_transfer(shard)) ||
            bytes >= shard->memory_limits.checkpoint_bytes ||
            pl_timed_wait_passed(now_ns, shard->checkpointer->begun_ns, COPY_MS));
}

/* A member that is killed again and again before its first checkpoint would have more to replay at each start. */
static bool has_replayed_much(const struct pl_shard *shard, uint64_t behind)
{
    return shard->member && shard->files.replayed_records > 0 &&
           shard->checkpointer->position == shard->files.replay_from && behind >= REPLAYED_BYTES;
}

/* LMDB reuses no page that was freed after its oldest reader began, so each flush beside a slow export makes the file grow. */
static bool has_old_reader(const struct pl_shard *shard)
{
    struct pl_store_lag lag;

    pl_store_lag(shard->files.store, &lag);
    return lag.oldest_txn_id < lag.pinned_txn_id;
}

/* Unless a flush is cheap, it waits for a pause of the writes, so that more of them share each page. On a full disk, deletes need it soon. */
static bool is_time(const struct pl_shard *shard, uint64_t now_ns)
{
    const struct pl_checkpointer *checkpointer = shard->checkpointer;
    uint64_t interval_ms = shard->options.checkpoint_interval_ms;
    const struct pl_memory_limits *limits = &shard->memory_limits;
    uint64_t leaf_bytes = pl_state_active_count(shard->state) * pl_store_page_bytes(shard->files.store);
    bool may_wait = shard->room.live_bytes > CHEAP_FLUSH_BYTES &&
                    shard->options.checkpoint_journal_bytes == 0 && pl_shard_check_space(shard) == 0;

    if (!pl_timed_wait_passed(now_ns, checkpointer->begun_ns, interval_ms))
        return false;
    if (may_wait && !limits->has_runs && checkpointer->phase == CHECKPOINT_NONE && has_old_reader(shard))
        return false;
    if (!limits->is_store_large && (!may_wait || leaf_bytes <= CHEAP_FLUSH_BYTES))
        return true;
    return pl_timed_wait_passed(now_ns, checkpointer->changed_ns, interval_ms) ||
           pl_timed_wait_passed(
               now_ns, checkpointer->begun_ns,
               (limits->has_runs || !limits->is_store_large ? RUN_INTERVALS : BUSY_INTERVALS) * interval_ms);
}

static bool checkpoint_is_due(const struct pl_shard *shard, uint64_t now_ns)
{
    const struct pl_checkpointer *checkpointer = shard->checkpointer;
    uint64_t behind = pl_shard_unflushed_bytes(shard);

    /* What is applied ends between two batches, unless memory was short within one. */
    if (pl_shard_check_running(shard) != 0 || pl_shard_has_no_heads(shard))
        return false;
    if (checkpointer->hooks_waiting != NULL || pl_shard_transfer_needs_checkpoint(shard))
        return true;
    if (!pl_shard_is_dirty(shard))
        return false;
    return pl_shard_memory_needs_checkpoint(shard) || has_pages_to_keep(shard, now_ns) ||
           has_replayed_much(shard, behind) || is_time(shard, now_ns);
}

static bool is_compaction_starved(const struct pl_checkpointer *checkpointer, uint64_t now_ns)
{
    return checkpointer->starved_ns != 0 &&
           !pl_timed_wait_passed(now_ns, checkpointer->starved_ns, COMPACTION_RETRY_MS);
}

static struct pl_compaction_conditions conditions_at(const struct pl_shard *shard, uint64_t now_ns)
{
    struct pl_compaction_conditions conditions = {
        .is_paused = pl_timed_wait_passed(now_ns, shard->checkpointer->changed_ns,
                                          PAUSE_INTERVALS * (uint64_t)shard->options.checkpoint_interval_ms),
        .room = shard->room
    };

    conditions.room.low = conditions.room.low || shard->checkpointer->may_interrupt;
    return conditions;
}

static void begin_compaction(struct pl_shard *shard, uint64_t now_ns)
{
    struct pl_checkpointer *checkpointer = shard->checkpointer;

    if (checkpointer->is_stopping || pl_shard_has_failed(shard) ||
        is_compaction_starved(checkpointer, now_ns))
        return;
    checkpointer->conditions = conditions_at(shard, now_ns);
    if (!pl_compaction_is_due(shard->files.store, &checkpointer->conditions))
        return;
    checkpointer->interrupts_flush = checkpointer->phase == CHECKPOINT_WAITING;
    checkpointer->phase = CHECKPOINT_BEGUN;
    checkpointer->compacts = true;
    pl_shard_pace_worker(shard);
}

uint64_t pl_shard_compaction_wait_ms(const struct pl_shard *shard)
{
    uint64_t now_ns = pl_shard_now_ns(shard), interval_ms = shard->options.checkpoint_interval_ms;
    struct pl_compaction_conditions conditions = conditions_at(shard, now_ns);

    if (!shard->memory_limits.has_runs || pl_shard_has_failed(shard))
        return UINT64_MAX;
    if (pl_shard_is_checkpointing(shard) || is_compaction_starved(shard->checkpointer, now_ns))
        return COMPACTION_RETRY_MS;
    if (pl_shard_is_compacting(shard) || pl_compaction_is_due(shard->files.store, &conditions))
        return 0;
    conditions.is_paused = true;
    return pl_shard_is_dirty(shard) || pl_compaction_is_due(shard->files.store, &conditions) ? interval_ms
                                                                                             : UINT64_MAX;
}

/* A large store turns into runs even if nobody writes to it. */
static void offer_runs(struct pl_shard *shard, uint64_t now_ns)
{
    struct pl_checkpointer *checkpointer = shard->checkpointer;

    if (!pl_timed_wait_passed(now_ns, checkpointer->offered_ns, shard->options.checkpoint_interval_ms))
        return;
    checkpointer->offered_ns = now_ns;
    if (!checkpointer->is_stopping && pl_shard_should_begin_runs(shard))
        pl_shard_mark_dirty(shard);
}

/* Hooks that follow each other without a gap would leave compaction no turn. */
static bool yield_to_compaction(struct pl_shard *shard, uint64_t now_ns)
{
    struct pl_checkpointer *checkpointer = shard->checkpointer;

    if (!checkpointer->has_yielded && !pl_shard_is_dirty(shard) && !shard->memory_limits.has_runs)
        begin_compaction(shard, now_ns);
    checkpointer->has_yielded = checkpointer->phase != CHECKPOINT_NONE;
    return checkpointer->has_yielded;
}

void pl_shard_begin_checkpoint(struct pl_shard *shard, uint64_t now_ns)
{
    struct pl_checkpointer *checkpointer = shard->checkpointer;
    bool is_paused =
        pl_timed_wait_passed(now_ns, checkpointer->changed_ns, shard->options.checkpoint_interval_ms);
    int rc;

    pl_state_release_some(shard->state, is_paused ? 0 : shard->memory_limits.share_bytes);
    if (checkpointer->seen_changes != pl_shard_applied(shard)->changes) {
        checkpointer->seen_changes = pl_shard_applied(shard)->changes;
        checkpointer->changed_ns = now_ns;
    }
    if (checkpointer->may_interrupt)
        begin_compaction(shard, now_ns);
    checkpointer->may_interrupt = false;
    if (checkpointer->phase == CHECKPOINT_WAITING)
        checkpointer->phase = CHECKPOINT_BEGUN;
    if (checkpointer->phase != CHECKPOINT_NONE)
        return;
    if (!checkpoint_is_due(shard, now_ns)) {
        offer_runs(shard, now_ns);
        begin_compaction(shard, now_ns);
        return;
    }
    if (yield_to_compaction(shard, now_ns))
        return;
    checkpointer->begun_ns = now_ns;
    rc = freeze(shard);
    if (rc != 0) {
        /* A later tick tries again, but the hooks do not wait for it. */
        pl_shard_tell_flushed(shard, rc);
        return;
    }
    tell_frozen(shard);
    checkpointer->phase = CHECKPOINT_BEGUN;
    checkpointer->previous_position = checkpointer->position;
    checkpointer->position = pl_shard_applied(shard)->position;
    checkpointer->changes = pl_shard_applied(shard)->changes;
    checkpointer->compacts = false;
    checkpointer->begins_runs = !checkpointer->is_stopping && pl_shard_should_begin_runs(shard);
    checkpointer->may_stage = checkpointer->may_stage && !checkpointer->begins_runs;
    pl_shard_pace_worker(shard);
}

/*
 * A fast writer can add several runs' worth between two ticks. The merges that so large a flush takes would need as much space again.
 * Beyond memory, such a writer waits for the flush, so that must not wait for a tick.
 */
void pl_shard_begin_urgent_checkpoint(struct pl_shard *shard)
{
    if (shard->checkpointer->phase == CHECKPOINT_NONE && pl_shard_memory_urges_checkpoint(shard))
        pl_shard_begin_checkpoint(shard, pl_shard_now_ns(shard));
}

void pl_shard_start_pacing(struct pl_shard *shard)
{
    atomic_store(&pl_store_pacer(shard->files.store)->is_on, !pl_shard_syncs_at_once(shard));
}

/* A flush must not pause while writers may soon wait for its memory, and not when it is the only way to disk space. */
static bool is_awaited(const struct pl_shard *shard)
{
    const struct pl_checkpointer *checkpointer = shard->checkpointer;

    if (checkpointer->is_stopping || pl_shard_has_hooks(shard))
        return true;
    if (checkpointer->compacts)
        return !checkpointer->interrupts_flush && checkpoint_is_due(shard, pl_shard_now_ns(shard));
    return !pl_shard_memory_has_slack(shard) || pl_shard_memory_needs_checkpoint(shard) ||
           pl_shard_check_space(shard) != 0 || pl_shard_is_receiving(shard) ||
           pl_shard_transfer_needs_checkpoint(shard);
}

void pl_shard_pace_worker(struct pl_shard *shard)
{
    struct pl_pacer *pacer;

    if (shard->checkpointer->phase != CHECKPOINT_BEGUN)
        return;
    pacer = pl_store_pacer(shard->files.store);
    atomic_store_explicit(&pacer->applied_bytes, pl_shard_applied(shard)->position, memory_order_relaxed);
    atomic_store_explicit(&pacer->is_hurried, is_awaited(shard), memory_order_relaxed);
}

void pl_shard_stop_compaction(struct pl_shard *shard)
{
    shard->checkpointer->is_stopping = true;
    pl_shard_pace_worker(shard);
}

bool pl_shard_wants_checkpoint(const struct pl_shard *shard)
{
    return shard->checkpointer->phase == CHECKPOINT_BEGUN;
}

static int sync_store(struct pl_shard *shard, struct pl_reason *why)
{
    const struct pl_checkpointer *checkpointer = shard->checkpointer;
    bool is_within_flush =
        checkpointer->compacts ? checkpointer->interrupts_flush : !checkpointer->is_flushed;
    uint64_t position = is_within_flush ? checkpointer->previous_position : checkpointer->position;
    int rc = pl_checkpoint_begin(shard->files.checkpoint, position, why);

    /* After a failed sync nobody knows what the disk has. */
    return rc == 0 && pl_checkpoint_run(shard->files.checkpoint, why) != 0 ? PL_EIO : rc;
}

static int run_compaction(struct pl_shard *shard, struct pl_reason *why)
{
    struct pl_checkpointer *checkpointer = shard->checkpointer;
    int rc =
        pl_compaction_step(shard->files.store, &checkpointer->conditions, &checkpointer->has_compacted, why);

    return rc == 0 && checkpointer->has_compacted ? sync_store(shard, why) : rc;
}

static bool mark_directory(struct pl_shard *shard)
{
    shard->checkpointer->may_be_listed = true;
    return pl_datadir_set_flushing(shard->options.dir, shard->options.number, true, NULL) == 0;
}

/* Call it when a complete checkpoint is durable. After a failure, the next one or a clean stop tries again. */
static void unmark_directory(struct pl_shard *shard)
{
    if (shard->checkpointer->may_be_listed &&
        pl_datadir_set_flushing(shard->options.dir, shard->options.number, false, NULL) == 0)
        shard->checkpointer->may_be_listed = false;
}

/* Older releases must not meet a partial checkpoint. So while the directory cannot be marked, the flush goes on without one. */
static int flush_stage(struct pl_shard *shard)
{
    struct pl_checkpointer *checkpointer = shard->checkpointer;
    int rc;

    do {
        rc = pl_state_flush_stage(shard->state, checkpointer->may_stage ? &checkpointer->stages : NULL,
                                  &checkpointer->is_flushed);
    } while (rc == 0 && !checkpointer->is_flushed && !mark_directory(shard));
    if (rc == 0)
        pl_checkpoint_set_partial(shard->files.checkpoint, !checkpointer->is_flushed);
    return rc;
}

int pl_shard_run_checkpoint(struct pl_shard *shard, struct pl_reason *why)
{
    int rc;

    if (shard->checkpointer->compacts)
        return run_compaction(shard, why);
    rc = shard->checkpointer->begins_runs ? pl_shard_begin_runs(shard, why) : 0;
    if (rc != 0)
        return rc;
    rc = flush_stage(shard);
    if (rc != 0)
        return pl_reason_set(why, rc, "what is in memory could not be put into the store");
    rc = sync_store(shard, why);
    if (rc != 0 || !shard->checkpointer->is_flushed)
        return rc;
    /* The next checkpoint will probably be as large as this one. */
    pl_store_keep_headroom(shard->files.store, PL_FLUSH_FACTOR * pl_state_frozen_bytes(shard->state));
    return 0;
}

/* The journal has all the data. Puts stop until there is room, and the next tick tries the checkpoint again. */
static void wait_for_room(struct pl_shard *shard, int rc)
{
    shard->checkpointer->phase = CHECKPOINT_WAITING;
    shard->checkpointer->may_interrupt = rc == PL_EFULL && !pl_state_has_begun_flush(shard->state);
    pl_shard_tell_flushed(shard, rc);
}

/* After a step of compaction, a flush that it has interrupted waits again. */
static void end_phases(struct pl_checkpointer *checkpointer)
{
    if (checkpointer->continues)
        checkpointer->phase = CHECKPOINT_BEGUN;
    else
        checkpointer->phase = checkpointer->interrupts_flush ? CHECKPOINT_WAITING : CHECKPOINT_NONE;
    checkpointer->compacts = checkpointer->interrupts_flush = false;
}

static void give_up(struct pl_shard *shard, int rc, const struct pl_reason *why)
{
    pl_shard_fail(shard, rc, why);
    if (pl_checkpoint_busy(shard->files.checkpoint))
        pl_checkpoint_abandon(shard->files.checkpoint);
    shard->checkpointer->interrupts_flush = false;
    shard->checkpointer->phase = CHECKPOINT_NONE;
    pl_shard_tell_flushed(shard, rc);
}

static int append_record(struct pl_shard *shard, struct pl_reason *why)
{
    struct pl_journal_record record = { .kind = PL_JOURNAL_CHECKPOINT };
    struct pl_buf payload = { 0 };
    int rc;

    pl_checkpoint_payload(shard->files.checkpoint, &payload);
    record.payload = pl_buf_view(&payload);
    rc = pl_buf_status(&payload);
    if (rc == 0)
        rc = pl_group_repeat_vote(shard->group, why);
    if (rc == 0)
        rc = pl_journal_append(shard->files.journal, &record, PL_JOURNAL_SHRINK, &shard->checkpointer->record,
                               why);
    pl_buf_deinit(&payload);
    return rc;
}

/* The checkpoint is on the disk. It is valid once its journal record is durable. */
static void record_checkpoint(struct pl_shard *shard)
{
    struct pl_reason why = { 0 };
    int rc = append_record(shard, &why);

    if (rc != 0) {
        pl_log(shard->options.logger, PL_LOG_WARN, "the checkpoint was not recorded", "%s",
               pl_reason_text(&why, rc));
        pl_checkpoint_abandon(shard->files.checkpoint);
        end_phases(shard->checkpointer);
        pl_shard_mark_dirty(shard); /* another checkpoint is due, even without changes */
        return;
    }
    shard->checkpointer->phase = CHECKPOINT_RECORDED;
    pl_shard_force_sync(shard);
}

/* Writes go on while a step lacks space, because it keeps nothing in memory. */
static void end_compaction(struct pl_shard *shard, bool starved)
{
    struct pl_checkpointer *checkpointer = shard->checkpointer;

    pl_shard_drop_view(shard); /* it holds the pieces that were replaced */
    checkpointer->starved_ns = starved ? pl_shard_now_ns(shard) : 0;
    if (checkpointer->has_compacted && starved)
        pl_shard_mark_dirty(shard);
    if (checkpointer->has_compacted && !starved)
        record_checkpoint(shard);
    else
        end_phases(checkpointer);
}

void pl_shard_end_checkpoint(struct pl_shard *shard, int rc, const struct pl_reason *why)
{
    /* After a restart the flush would meet the same damage, so the shard stays up for reads. */
    bool starved =
        rc == PL_EFULL || rc == PL_ENOMEM || (rc == PL_ECORRUPT && pl_store_is_corrupt(shard->files.store));

    if (shard->checkpointer->compacts && (rc == 0 || starved)) {
        end_compaction(shard, starved);
        return;
    }
    shard->checkpointer->continues = rc == 0 && !shard->checkpointer->is_flushed;
    pl_shard_set_starved(shard, starved ? rc : 0);
    if (starved) {
        wait_for_room(shard, rc);
        return;
    }
    if (rc != 0) {
        give_up(shard, rc, why);
        return;
    }
    if (shard->checkpointer->continues) {
        pl_shard_drop_view(shard); /* it holds the pages that the stage has replaced */
        record_checkpoint(shard);
        return;
    }
    pl_shard_drop_view(shard);
    pl_state_drop_frozen(shard->state);
    pl_shard_measure_space(shard);
    pl_shard_tell_flushed(shard, 0);
    record_checkpoint(shard);
}

void pl_shard_finish_checkpoint(struct pl_shard *shard)
{
    struct pl_checkpointer *checkpointer = shard->checkpointer;
    bool compacts = checkpointer->compacts;
    uint64_t keep_from;

    if (checkpointer->phase != CHECKPOINT_RECORDED ||
        pl_journal_durable(shard->files.journal) <= checkpointer->record)
        return;
    pl_checkpoint_finish(shard->files.checkpoint, &keep_from);
    pl_journal_trim(shard->files.journal,
                    pl_shard_keep_for_archive(shard, pl_group_keep_from(shard->group, keep_from)));
    pl_group_trimmed(shard->group);
    end_phases(checkpointer);
    if (checkpointer->continues)
        return;
    if (compacts) {
        /* Waiting for a tick between two steps would leave the worker idle for much of the time. */
        if (checkpointer->phase == CHECKPOINT_NONE && !checkpoint_is_due(shard, pl_shard_now_ns(shard)))
            begin_compaction(shard, pl_shard_now_ns(shard));
        return;
    }
    unmark_directory(shard);
    pl_shard_end_copy(shard);
    shard->stats.checkpoints++;
}

static int checkpoint_at(struct pl_shard *shard, uint64_t position, struct pl_reason *why)
{
    int rc = pl_group_repeat_vote(shard->group, why);

    return rc != 0 ? rc : pl_recovery_checkpoint_at(&shard->files, position, why);
}

int pl_shard_last_checkpoint(struct pl_shard *shard, struct pl_reason *why)
{
    uint64_t position;
    int rc;

    if (shard->checkpointer->may_be_listed)
        pl_shard_mark_dirty(shard);
    /* Without memory, applying may have ended within a batch; the journal has all of it. */
    if (pl_shard_check_running(shard) != 0 || shard->checkpointer->phase != CHECKPOINT_NONE ||
        pl_shard_has_no_heads(shard) || !pl_shard_is_dirty(shard))
        return pl_shard_failed(shard, NULL);
    atomic_store(&pl_store_pacer(shard->files.store)->is_on, false);
    rc = freeze(shard);
    while (rc == 0 && (rc = flush_stage(shard)) == 0 && !shard->checkpointer->is_flushed)
        rc = checkpoint_at(shard, shard->checkpointer->position, why);
    if (rc != 0)
        return rc;
    pl_state_drop_frozen(shard->state);
    position = shard->member ? pl_shard_applied(shard)->position : pl_journal_end(shard->files.journal);
    rc = checkpoint_at(shard, position, why);
    if (rc != 0)
        return rc;
    shard->checkpointer->position = position;
    shard->checkpointer->changes = pl_shard_applied(shard)->changes;
    unmark_directory(shard);
    return 0;
}
