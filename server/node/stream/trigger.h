/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_STREAM_TRIGGER_H
#define PL_NODE_STREAM_TRIGGER_H

#include "base/logger.h"
#include "base/settings.h"
#include "engine/execute/dead_letter.h"
#include "engine/records/progress.h"
#include "engine/script/script.h"
#include "node/procedure/runner.h"
#include "node/stream/failure_streak.h"
#include "node/stream/lane.h"

#include <stdatomic.h>

/**
 * Runs triggers: the lanes of a trigger through its table's stream, and single steps on them. The lane
 * decides what a step does (lane.h), and this code does it:
 *
 *     read   records are copied off a snapshot, a bounded piece, and the snapshot is given back
 *     run    the Lua function, on what was copied: nothing of the database is held meanwhile
 *     move   one change: the function's transaction (node/procedure/runner.h), the checkpoint, dead letters
 *
 * A step waits for its reads and writes like any client. So it belongs on a thread that has nothing else to
 * do. Only the commit across groups of a lane that is behind may be left to the caller: see struct pl_trigger_commit.
 */

/** What a trigger has done since the server started. */
struct pl_trigger_stats {
    atomic_uint_fast64_t runs, records, failures, dead_letters, conflicts;
    struct pl_failure_streak failed_deliveries; /* begins again when the trigger is changed */
};

/**
 * The memory for records that all lanes of a node share. No lane reads while it is used up. A lane that
 * pauses while more than half of it is used frees its records, so that others can continue. Each worker may
 * exceed the limit by what one read takes (PL_LANE_BYTES_MAX and a record).
 */
struct pl_trigger_budget {
    atomic_uint_fast64_t held_bytes;
    uint64_t max_bytes;
};
#define PL_TRIGGER_HELD_BYTES_MAX (UINT64_C(64) << 20)

/** One trigger of one table, as it was declared. A changed declaration makes a new one. */
struct pl_trigger_source {
    struct pl_table *table;           /* a reference; its name, keys and stream are used */
    struct pl_trigger trigger;        /* the name is in `table` */
    int64_t retention_ms;             /* of the stream */
    struct pl_trigger_stats *stats;   /* outlives this; may be NULL in tests */
    struct pl_trigger_budget *budget; /* outlives this */
};

/** A source without `stats` and `budget`. It borrows `table`. */
struct pl_trigger_source pl_trigger_source_of(struct pl_table *table, const struct pl_trigger *trigger,
                                              const struct pl_engine_settings *settings);

/**
 * The commit of a step, for a caller that steps other lanes while it is under way. The caller initializes `op` as an
 * UPDATE_PROGRESS and lends it in the context. If the step sets `is_ready`, the caller submits `op`, and calls
 * pl_trigger_finish_step() when that has its reply. Until then the lane must not be used. In the end the caller deinitializes `op`.
 */
struct pl_trigger_commit {
    struct pl_operation op;
    bool is_ready;

    /* Private. */
    struct pl_commit commit;
    struct pl_progress_update progress_update;
};

/** What a worker lends to its steps. All of it belongs to the worker, or may be used by any thread. */
struct pl_trigger_context {
    struct pl_snapshot *snapshot; /* renewed and reset within a step */
    uint64_t database_id;         /* for the ids of a `run` function's records */
    uint32_t partition_count;
    bool is_member; /* of a cluster: then `group` may own only some partitions */
    uint16_t group;
    struct pl_script *script;         /* NULL: none is loaded */
    struct pl_runner runner;          /* with the worker's executor */
    struct pl_task *task;             /* node/task/task.h; NULL unless the worker runs `deliver` triggers */
    struct pl_trigger_commit *commit; /* for the next step; NULL: that waits for its commit */
    void *state;
    /** True while the server ends: failures then are not the function's. */
    bool (*is_ending)(void *state);
    struct pl_clock clock;
    struct pl_trusted_clock *trust; /* of which `clock` is the view; NULL: that is always believed */
    struct pl_random random;
    const struct pl_logger *logger;
    struct pl_script_log *script_log; /* why functions fail, and what they wait for */
    /* Its scratch memory. */
    struct pl_buf effects, scratch;
};

void pl_trigger_context_deinit(struct pl_trigger_context *context);

/**
 * The sum of the epochs in which the group owns these partitions now (engine/records/ownership.h). If it is the same before and
 * after a read, none of them has moved meanwhile. PL_EMOVED: one is not owned. PL_EIO, PL_ECORRUPT.
 */
int pl_trigger_read_epochs(struct pl_trigger_context *context, struct pl_span span, uint64_t *out);
/** The same, and PL_EMOVED too if the sum is not `epochs`. */
int pl_trigger_check_epochs(struct pl_trigger_context *context, struct pl_span span, uint64_t epochs);

/** A slot of a partition and its lane. */
struct pl_trigger_lane {
    struct pl_lane lane;
    uint16_t partition;
    uint8_t slot;
    uint8_t parallel;     /* the slots of the partition, which may be those of an earlier definition */
    bool is_for_retries;  /* it is no slot, but runs the partition's retries (engine/execute/retry.h) */
    bool has_found_retry; /* it has stored or seen one; the schedule resets this */
    bool
        may_have_marks; /* false: none of the records that it has yet to pass has marks (engine/records/addition_mark.h) */
    bool may_have_fresh_letters; /* false: none of its items has one (engine/records/fresh_letter.h) */
    bool replaces_slots;         /* for pl_trigger_load() */
    uint32_t epoch;  /* in which the group owns the partition. In any other, the lane does nothing */
    bool loaded;     /* it knows its checkpoint */
    uint64_t passed; /* how far the lane of the trigger's previous definition had come, saved or not */
    uint32_t
        window_max; /* records in a run: halved by a conflict or limit, doubled by a success. 0: no limit */
    uint32_t conflicts; /* in a row */
    struct pl_commit_history history;
    size_t charged_bytes; /* charged to the budget; to be subtracted when the lane is freed */
};

/**
 * Find out how many slots a partition has, and where they stand. `lanes` has PL_PROGRESS_SLOTS_MAX lanes with their `epoch`.
 * With `replaces_slots`, all old slots have come to `passed`, and as many as the trigger now has begin there.
 * After a failure the lanes must be loaded again.
 */
int pl_trigger_load(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                    uint16_t partition, struct pl_trigger_lane *lanes);

/**
 * Do the next step of a loaded lane, which handles one batch of records at most. `applied` must be read from the
 * partition's sequences before the call. PL_LANE_IDLE, PL_LANE_WAIT: see lane.h; anything else: call again.
 * Afterwards the lane may need to be loaded again.
 */
enum pl_lane_step pl_trigger_step(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                                  struct pl_trigger_lane *at, uint64_t applied);

/** The rest of the step that has left `commit`. It may run the function again, and `context->commit` must be NULL. */
void pl_trigger_finish_step(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                            struct pl_trigger_lane *at, const struct pl_trigger_commit *commit);

/** Move the checkpoint over the records that the lane has passed without a write, if there are any. */
int pl_trigger_save(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                    struct pl_trigger_lane *at);

/** True for an error that the function or the record has caused: not transient, no unknown outcome, no lost race. */
bool pl_trigger_is_failure(int rc);

/**
 * Run the dead letter once more. It is deleted when that succeeds, and kept with its new error after pl_trigger_is_failure().
 * PL_EINUSE: it is gone already, or it `must_be_fresh` and was overtaken meanwhile. Then the buffered writes were not made.
 */
int pl_trigger_replay(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                      const struct pl_dead_letter *letter, bool must_be_fresh, struct pl_reason *why);

/** True if a run of 0.6.0 or older for this dead letter has stored additions, which a replay would repeat. */
bool pl_trigger_is_partly_applied(const struct pl_dead_letter *letter);

/** Append to `context->effects` the removal of the dead letter and of its other records. PL_EIO, PL_ECORRUPT, PL_ENOMEM. */
int pl_trigger_delete_dead_letter(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                                  const struct pl_dead_letter *letter);
/** Make the change of `context->effects`, on dead letters of one partition. PL_EINUSE: one of them is gone. */
int pl_trigger_change(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                      uint16_t partition, struct pl_reason *why);

#endif
