/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_STREAM_SCHEDULE_H
#define PL_NODE_STREAM_SCHEDULE_H

#include "engine/records/ownership.h"
#include "model/tables.h"
#include "node/stream/trigger.h"
#include "node/task/wait_limit.h"

/**
 * All lanes of all triggers, and which of them have something to do. A worker takes one, does a step with it
 * (trigger.h), and gives it back. When threads share a schedule, they lock it around these calls, and not
 * around the step.
 *
 *     learn ─▸ take ─▸ (a step, unlocked) ─▸ give back ─▸ take ─▸ ...   until nothing is ready before `due_ns`
 *
 * Lanes take turns, so a lane that always has more to do delays the others by one step at most.
 *
 * Each partition has one more lane for the retries of an unordered trigger. Those lanes take at most half of the trigger's workers, so
 * that retries which time out do not hold up new records.
 *
 * The `deliver` triggers whose receivers are slow share a part of the threads, so that they do not hold up the others, or jobs.
 *
 * After a change of `parallel`, a partition keeps its old slots until they all stand at one position, because new slots could
 * not tell which records are done. Meanwhile no lane reads beyond the foremost one, unless a lane waits for a retry.
 */
struct pl_schedule;

struct pl_schedule_options {
    uint32_t partition_count;
    const struct pl_sequences *sequences;
    const struct pl_engine_settings *settings;
    uint32_t deliveries_max; /* tasks of one `deliver` trigger that may be taken at the same time */
    uint64_t rest_ns; /* an idle lane of such a trigger rests this long, so that it skips records in bulk */
    uint64_t
        save_ns; /* an idle lane saves what it has passed after this time for each slot; 0: only after trimming */
};

int pl_schedule_new(const struct pl_schedule_options *options, struct pl_schedule **out);
/** No task may be taken. NULL is allowed. */
void pl_schedule_free(struct pl_schedule *schedule);

/**
 * Learn the newest tables. Unchanged triggers go on. Others end when no task has them, and new ones begin.
 * PL_ENOMEM: some were not learned; call it again.
 */
int pl_schedule_learn(struct pl_schedule *schedule, const struct pl_tables *tables);

/**
 * Learn which partitions the group owns; at first it owns all. Only those have lanes. When a partition's epoch changes, its
 * lanes end as soon as no task has one, and new ones begin at the stored checkpoints.
 */
void pl_schedule_own(struct pl_schedule *schedule, const struct pl_ownership *ownership);

/** A task: a place to load, or a lane that has something to do. */
struct pl_schedule_task {
    struct pl_schedule_entry *entry;
    const struct pl_trigger_source *source;
    uint16_t partition;
    uint64_t applied;              /* how far the lane may read */
    struct pl_trigger_lane *lanes; /* to load: PL_PROGRESS_SLOTS_MAX of them; NULL: the task is a step */
    struct pl_trigger_lane *lane;

    /* Private: the time and the trigger's count of records when it was taken. */
    uint64_t began_ns, records_before;
};

/**
 * Take a task of a `deliver` trigger, or of a `run` trigger. False: nothing is due before `*due_ns` (UINT64_MAX:
 * nothing until something is applied or given back). It skips the triggers that `limit` defers, which may be NULL.
 */
bool pl_schedule_take(struct pl_schedule *schedule, bool deliver, const struct pl_wait_limit *limit,
                      uint64_t now_ns, struct pl_schedule_task *out, uint64_t *due_ns);
/** Give the task back with its result: what the step returned or, after loading, `rc`. True: a changed trigger may have waited for it. */
bool pl_schedule_give_back(struct pl_schedule *schedule, const struct pl_schedule_task *task, int rc,
                           enum pl_lane_step step, uint64_t now_ns);

/**
 * Save what all lanes have passed, so that the next start repeats nothing. No task may be taken. It gives up at
 * `deadline_ns` and at the first failure, which leaves the checkpoints as a crash would.
 */
void pl_schedule_save(struct pl_schedule *schedule, struct pl_trigger_context *context, uint64_t deadline_ns);

/** Shorten the pauses and batch windows of the lanes that are not taken, as if this time had passed. */
void pl_schedule_skip_time(struct pl_schedule *schedule, uint64_t time_ns);
/** True if no task is taken, and the last searches have shown that none is due. */
bool pl_schedule_is_idle(const struct pl_schedule *schedule, uint64_t now_ns);

/** Hold a trigger, by its id, so that it does not end. NULL: there is none. */
struct pl_schedule_entry *pl_schedule_hold(struct pl_schedule *schedule, uint32_t trigger_id,
                                           const struct pl_trigger_source **source);
void pl_schedule_release(struct pl_schedule *schedule, struct pl_schedule_entry *entry);

/** The state of a trigger. */
struct pl_schedule_report {
    uint64_t runs, records, failures, dead_letters, conflicts; /* since the start */
    uint64_t waiting;                                          /* lanes that pause after a failure */
    uint64_t failing_ms;                                       /* for which every delivery has failed */
    int64_t oldest_ms; /* the time of the oldest record that is held and not done; 0: there is none */
};
bool pl_schedule_report(struct pl_schedule *schedule, uint32_t trigger_id, uint64_t now_ns,
                        struct pl_schedule_report *out);
/**
 * The position of each slot: all its records up to there are done. False: not known, because no step was done
 * there yet.
 */
bool pl_schedule_positions(struct pl_schedule *schedule, uint32_t trigger_id, uint16_t partition,
                           struct pl_slot_positions *positions);

#endif
