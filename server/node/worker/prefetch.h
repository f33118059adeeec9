/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_WORKER_PREFETCH_H
#define PL_NODE_WORKER_PREFETCH_H

#include "node/worker/procedures.h"
#include "node/worker/scout.h"

/**
 * Decides when a call gets a scouting run (scout.h), and gives the fetched answers to its real run. Direct runs and workers use it
 * in the same way:
 *
 *     begin ─▸ is due? ─ no ─▸ the real run: find, answer, miss ─▸ end
 *       ▴         └ yes ─▸ scout ─▸ the shard fetches ┐
 *       └┄┄┄┄┄┄┄┄┄┄┄┄┄┄┄┄┄┄┄┄┄┄┄┄┄┄┄┄┄┄┄┄┄┄┄┄┄┄┄┄┄┄┄┄┄┘
 *
 * A *miss* is a read of another group that no scouting run has foreseen. After one, the procedure's calls scout before they run,
 * for as long as that pays. So real runs are seldom interrupted, which would empty their modules' caches.
 *
 * A scouting run may do twice the work of the procedure's costliest real run, which lets it fill the same caches. Its variables are
 * reset only after misses, which a cached guess may have caused, and only as often as those misses have cost more than the resets.
 */
enum { PL_PREFETCH_PROFILES = 1024 };

/** Shared by a host's threads. By a hash of the procedure's name, for each round: it is scouted while this is positive. */
struct pl_prefetch_scores {
    atomic_int all[PL_PREFETCH_PROFILES][PL_REMOTE_ROUNDS_MAX];
    atomic_int retries[PL_PREFETCH_PROFILES]; /* the same for a run that follows a call's first conflict */
    atomic_int work[PL_PREFETCH_PROFILES];    /* of the costliest real run since the modules were loaded */
};

/** Forget the work of real runs, because there are new modules. Any thread. */
void pl_prefetch_scores_forget_work(struct pl_prefetch_scores *scores);

/** Set `scout.options`, `scores` and `counts`, and zero the rest. It belongs to one thread. */
struct pl_prefetch {
    struct pl_scout scout;
    struct pl_prefetch_scores *scores;
    struct pl_procedure_counts *counts;
    struct pl_hot_keys *hot_keys; /* NULL until it is needed */
    struct pl_buf request;        /* scratch memory */

    /* By profile: the work that may still go into resetting the variables of this thread's scouting runs. */
    int32_t reset_credits[PL_PREFETCH_PROFILES];
    bool has_reset; /* for the coming scouting run */

    /* Of the current run. */
    struct pl_operation *call; /* NULL: it makes every read by itself */
    uint32_t misses, used_answers, used_rounds;
    uint64_t used_rows;
    bool is_interrupted; /* by too many misses, so the call must scout now */
};

void pl_prefetch_deinit(struct pl_prefetch *prefetch);

/** Call this before each run. `call` is NULL if there is only one group. True: a scouting run is due. */
bool pl_prefetch_begin(struct pl_prefetch *prefetch, struct pl_operation *call);

/** Call this before pl_script_scout(), whose clone it may reset. `script` is that of the real runs. */
void pl_prefetch_prepare_scout(struct pl_prefetch *prefetch, struct pl_script *script);

/**
 * Make a scouting run, within the source's budget or a smaller one. `work_left` is negative afterwards only if the source's own
 * budget was too small. True: the call is discarded, and its reads are due. False: go on with the real run.
 */
bool pl_prefetch_scout(struct pl_prefetch *prefetch, const struct pl_scout_source *source);

/** The fetched item of a prepared request, good until the run's end. The caller must add it to the read set. NULL: there is none. */
const struct pl_item *pl_prefetch_find(struct pl_prefetch *prefetch, const struct pl_tables *tables,
                                       const struct pl_operation *part);

/** Answer a prepared GET with that item, and count it for this node's hot keys. Returns the `rc` of its reply. */
int pl_prefetch_answer_get(struct pl_prefetch *prefetch, struct pl_operation *get, struct pl_item item);

/** True: the unprepared QUERY is of a global index and was fetched, and now has its rows and its reply. */
bool pl_prefetch_answer_query(struct pl_prefetch *prefetch, const struct pl_tables *tables,
                              struct pl_operation *query);

/**
 * The real run lacks an answer to this read of another group: a prepared request for one item, or a query of a global index.
 * This may set `is_interrupted`.
 */
void pl_prefetch_miss(struct pl_prefetch *prefetch, const struct pl_tables *tables,
                      const struct pl_operation *part);

/** The real run has come to its end, with this read set. */
void pl_prefetch_end(struct pl_prefetch *prefetch, const struct pl_read_set *read_set);

#endif
