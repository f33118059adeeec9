/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_PROCEDURE_RUNNER_H
#define PL_NODE_PROCEDURE_RUNNER_H

#include "engine/execute/commit.h"
#include "engine/script/db/bind_db.h"
#include "node/procedure/executor.h"
#include "node/procedure/one_state.h"
#include "node/procedure/read_ahead.h"
#include "node/procedure/write_buffer.h"

/**
 * Runs the requests of a Lua function as one serializable transaction, by optimistic concurrency control.
 *
 *     begin ─▸ the function's requests ─▸ outcome ─▸ commit, rollback or hand_over
 *
 *     a read           runs on this thread, and joins the read set
 *     a blind write    waits in the write buffer
 *     any other write  is evaluated by a dry run on the shard. Its item joins the read set, and its result the
 *                      write buffer. A get of a written item needs a dry run too, and so does a query (page.h)
 *
 * The caller runs the function again after PL_ECONFLICT. From the second run on, gets are dry runs, which also
 * see writes that are still on their way to the disk. From the third on, the run is exclusive (run_lock.h).
 * A call that has only read gets a snapshot for its second run, and needs no validation if it again writes nothing.
 * One that scans or reads a global index gets it at once (one_state.h).
 * A direct run needs none of this, because all its reads see those writes.
 * With several groups, reads go to their owners, a dry run first fetches its items (fetch.h), and a commit that
 * conflicts again reserves its read set for the next run.
 *
 * A runner belongs to one thread and serves one run after another. Zeroed memory with an `executor` is ready.
 */
enum { PL_RUNNER_CONFLICTS_MAX = 10 };

struct pl_runner_options {
    struct pl_arena *arena; /* for pl_runner_hand_over(): that of its operation. Otherwise NULL */
    enum pl_actor actor;    /* of the writes */
    uint8_t cascade_depth;
    uint32_t conflicts;                /* of the runs before this one */
    struct pl_commit_history *history; /* which the caller keeps from one run to the next. May be NULL */
    struct pl_wait *wait;              /* of a call that may wait (engine/execute/wait.h). Otherwise NULL */
    bool wants_snapshot;               /* the last run wrote nothing */
    bool is_live;                      /* a live read: a write fails the run */
    bool has_result;                   /* so its scans must show one state (one_state.h) */
    bool strict;                       /* a run that writes must mark the reads that cannot be validated */
    bool waits_for_indexes; /* an index that is being backfilled fails the run with a transient error */
    bool can_split; /* the caller divides a run with too many writes, so repeated updates are not combined */
};

/** For live_read.c, which notices results that change without a cause. */
struct pl_recent_result {
    uint64_t inputs, version; /* hashes of a run's name, arguments and reads, and of its result */
    uint32_t changes;         /* of `version` in a row, with these inputs */
};
enum { PL_RECENT_RESULTS = 64 };

struct pl_runner {
    struct pl_executor *executor;
    struct pl_runner_options options;
    struct pl_write_buffer buffer;
    struct pl_read_set reads;
    bool exceeds_limit;   /* the run or its commit failed only because it does not fit into a transaction */
    bool has_dry_run;     /* the run has made one */
    bool has_scan;        /* or a search */
    bool has_unvalidated; /* it has made a read that the commit does not validate */
    struct pl_one_state one_state;

    /* Private. */
    struct pl_arena arena;    /* of the buffered writes, unless the options have one */
    uint64_t lock_generation; /* 0: the run lock is not held */
    bool is_suspended;        /* it has given up its share of the run lock */
    bool aborted;             /* the function must end at once */
    uint64_t claimed_tables;  /* by this exclusive run (engine/execute/commit.h) */
    uint64_t awaited_tables;  /* those of them whose earlier writes are all applied */
    pl_feature_set features;  /* that its requests have asked for */
    int failure;              /* makes the run fail, whatever the function does */
    uint64_t refusal_hash; /* if that is a refused write: of the message that the function got. Otherwise 0 */
    uint32_t paused_ms;    /* of the current request */
    uint64_t slow_reads_ns; /* of the run: what its time limit has not counted */
    struct pl_read_ahead ahead;
    struct pl_reason why;           /* of `failure` */
    struct pl_reason unvalidated;   /* the error if a strict run writes; empty: it may write */
    uint64_t first_seed, run_count; /* for the seeds of `reads` */
    struct pl_recent_result recent_results[PL_RECENT_RESULTS];
};

void pl_runner_deinit(struct pl_runner *runner);

/** Begin a run, and return the callbacks for the function's `db`. May wait for the run lock. */
struct pl_db_callbacks pl_runner_begin(struct pl_runner *runner, const struct pl_runner_options *options);

/** The callback for db:wait(), which only a procedure gets. `state` is the runner. */
bool pl_runner_wait(void *state, int64_t until_ms);

/** Whether the function has ended with a refusal of its own. After a refused write, that takes a message of its own. */
bool pl_runner_has_own_refusal(const struct pl_runner *runner, int rc, const struct pl_reason *why);

/** The function's result reports an error, so its writes are dropped, and a refused one among them does not fail the run. */
void pl_runner_discard_writes(struct pl_runner *runner);

/** The result of the run, given the function's own result in `rc` and `why`. */
int pl_runner_outcome(struct pl_runner *runner, int rc, struct pl_reason *why);

/**
 * Commit with `op`, a COMMIT or an UPDATE_PROGRESS without children, and wait for the reply. Ends the run.
 * Outside a run it just runs `op`. `why` may be NULL.
 */
int pl_runner_commit(struct pl_runner *runner, struct pl_operation *op, struct pl_reason *why);

/**
 * End a run that failed with `rc`, and write nothing. Returns `rc` if what it read is still true, and otherwise
 * PL_ECONFLICT or the error that prevented the validation.
 */
int pl_runner_rollback(struct pl_runner *runner, int rc, struct pl_reason *why);

/**
 * Move the read set into `op->plan.commit`, with the writes as `op`'s children, or else the failure `rc`. The
 * caller submits `op` and then ends the run. PL_ENOMEM.
 */
int pl_runner_hand_over(struct pl_runner *runner, struct pl_operation *op, int rc,
                        const struct pl_reason *why);

/** End the run and discard what is left of it. A second call does nothing. */
void pl_runner_end(struct pl_runner *runner);

/** The same for a run whose commit will not reach the shard, and so cannot end its claim. */
void pl_runner_abandon(struct pl_runner *runner);

/**
 * Call these around a wait for the disk. A run gives up its share of the run lock meanwhile, because an exclusive run would wait for it,
 * and all later runs for that one. They do nothing between two runs.
 */
void pl_runner_suspend(struct pl_runner *runner);
void pl_runner_resume(struct pl_runner *runner);

/** Whether `rc` is an error that the function has not caused, and that may soon be over. */
bool pl_runner_is_transient(int rc);

#endif
