/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_MAINTENANCE_SCHEDULER_H
#define PL_ENGINE_MAINTENANCE_SCHEDULER_H

#include "engine/maintenance/backfill.h"

/**
 * A leader's maintenance, done in small steps between its clients' writes. The scheduler decides which step runs.
 *
 *     background work   backfill.h, cleanup.h           asked for by the catalog; one job at a time
 *     migrations        migration.h                     in rounds, while the catalog has an unfinished one
 *     timed work        expiry.h, tokens.h, trim.h,     periodic
 *                       purge.h, history_trim.h,
 *                       stopped_fills.h
 *
 * Steps make ordinary changes, so followers and recovery need no clock. A step runs only when the previous one of its
 * kind is applied, because it reads from a snapshot. So the journal sets the pace. Call all functions on the shard's
 * thread.
 */
struct pl_maintenance;

struct pl_maintenance_options {
    uint32_t partition_count;
    uint32_t expiry_period_ms;
    uint32_t stream_retention_ms;
    uint32_t purge_period_ms;
    bool holds_migrations; /* only requests migrate items */
    struct pl_backfill_options backfill;
    const struct pl_logger *logger;
};

/** The shard's state before a step. Batches are numbered from 1. */
struct pl_maintenance_conditions {
    uint64_t newest_batch; /* the last one that is not empty */
    uint64_t applied_batch;
    bool is_full;            /* the store must not grow */
    bool has_memory;         /* background work may run */
    bool allows_timed_work;  /* memory is plentiful, and the wall clock can be trusted */
    bool has_undelivered;    /* index entries of a backfill are still on their way to other groups */
    bool has_clients;        /* their writes are queued or on their way to the disk */
    bool joins_client_batch; /* a change made now would share a client's sync */
};

enum pl_background_work { PL_BACKGROUND_IDLE, PL_BACKGROUND_FILLING, PL_BACKGROUND_SWEEPING };

constexpr size_t PL_ENDED_FILLS_MAX = 32;

struct pl_maintenance_stats {
    enum pl_background_work background;
    uint32_t background_id;   /* of the index or expiries being filled, or of the keyspace being deleted */
    uint64_t background_done; /* items or records so far */
    struct pl_fill_progress fill;
    /* The last backfills that this shard has ended. Other groups may still be filling, and readers may not have the new catalog yet. */
    uint32_t ended_fill_ids[PL_ENDED_FILLS_MAX];
    uint64_t expired; /* items deleted since the start */
    uint64_t
        expiry_lag_ms; /* how long the oldest expired item had been due in the last round; 0: there was none */
};

/** NULL: no memory. */
struct pl_maintenance *pl_maintenance_new(const struct pl_maintenance_options *options);
/** NULL is allowed. */
void pl_maintenance_free(struct pl_maintenance *m);

/** Run the steps that are due. Returns true if another can follow at once. Failures are logged and retried. */
bool pl_maintenance_step(struct pl_maintenance *m, struct pl_writer *writer,
                         const struct pl_maintenance_conditions *conditions);

/** Make all timed work due at the next step, however recently clients have written. */
void pl_maintenance_hasten(struct pl_maintenance *m);

/** True if a round of expiry has begun at `wall_ms` or later, has left nothing, and is applied. Otherwise timed work is hastened. */
bool pl_maintenance_expire_until(struct pl_maintenance *m, int64_t wall_ms, uint64_t applied_batch);
/** The clock was put back, so the last round must not count for that. */
void pl_maintenance_forget_expiry_round(struct pl_maintenance *m);

/** Call this regularly: it makes failed background work due again. */
void pl_maintenance_tick(struct pl_maintenance *m, uint64_t now_ns);

/** The catalog may ask for background work: it has changed, or this node has become the leader. */
void pl_maintenance_wake(struct pl_maintenance *m);

/** True if background work may be waiting, and has not failed just now. */
bool pl_maintenance_is_pending(const struct pl_maintenance *m);

/** With several groups: true if this one has done and applied its part of all background work that the catalog asks for. */
bool pl_maintenance_has_finished(const struct pl_maintenance *m, uint64_t applied_batch);

/** The meta group calls this when all groups have finished: it activates the indexes, and forgets the garbage. */
int pl_maintenance_conclude(struct pl_maintenance *m, struct pl_writer *writer);

/** Run no more steps. The next start continues the work. */
void pl_maintenance_stop(struct pl_maintenance *m);
bool pl_maintenance_is_stopped(const struct pl_maintenance *m);

/** Forget all progress, because it may rest on changes that were lost, on a state that was replaced, or on other
 * partitions. */
void pl_maintenance_reset(struct pl_maintenance *m);

/** The backfill that must hear of each appended effect (pl_backfill_note()). Usually NULL. */
struct pl_backfill *pl_maintenance_listener(struct pl_maintenance *m);

/** See pl_stopped_fills_note_report(). */
void pl_maintenance_note_stop(struct pl_maintenance *m, uint32_t fill_id, uint64_t now_ns);

/** An expiry entry (engine/execute/expiry.h) with this key was applied. */
void pl_maintenance_note_expiry(struct pl_maintenance *m, struct pl_bytes key);

struct pl_maintenance_stats pl_maintenance_stats(const struct pl_maintenance *m);

/** True if a trigger's backlog keeps stream records beyond their retention. `out` then names the trigger, as the end of a message. */
bool pl_maintenance_name_backlog(const struct pl_maintenance *m, const struct pl_tables *tables,
                                 struct pl_reason *out);

#endif
