/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_COMMIT_H
#define PL_ENGINE_EXECUTE_COMMIT_H

#include "engine/execute/lock.h"
#include "engine/execute/read_set.h"

/**
 * What a function transaction (node/procedure/runner.h) asks of the shard, in `plan.commit` of the operation.
 *
 * A commit is a CALL, COMMIT or UPDATE_PROGRESS whose children are the buffered writes, in order. The shard
 * looks up the token, validates the read set (PL_ECONFLICT), and makes the writes in one change.
 *
 * A DRY_RUN evaluates one request on top of buffered writes, and stores nothing. It is answered at once, even
 * if it saw writes that are not yet durable: its items join the read set, and the commit waits for them.
 */
struct pl_commit {
    struct pl_bytes reads; /* the entries of a read set */
    uint64_t seed;
    int failure;             /* not 0: the function has failed. This is the reply if the read set is valid */
    const char *message;     /* of `failure` */
    struct pl_bytes details; /* if that is a refusal with a code (model/refusal.h) */
    struct pl_dry_run *dry_run;
    struct pl_index_preview *preview; /* a DRY_RUN has this instead of `dry_run`: see index_preview.h */
    bool exceeds_limit; /* out: the writes are too large, or their hooks too slow, for one transaction */
    /*
     * A run that has the run lock to itself asks direct runs not to write the tables that it reads. Each of its dry runs names
     * them, and so does a commit without writes before a query. Its own commit names none, which ends the claim.
     */
    struct pl_claim {
        uint64_t run;    /* the seed of its read set. 0: there is no claim */
        uint64_t tables; /* see pl_claim_bit() */
    } claim;

    /* Of a CALL. */
    struct pl_direct_runner *direct; /* not NULL: the shard runs the function with this (direct.h) */
    struct pl_wait *wait;            /* NULL unless it may wait (wait.h) */
    uint64_t term;                   /* in which a worker's run has begun; 0: outside a cluster */
    uint32_t session_bytes;          /* so many of `reads` are the read of its caller's session */
    bool
        is_shared; /* its reads and result are those of an earlier run, so even a direct run needs validation */
    bool is_current;   /* nothing was written since the run, so the read set is valid */
    bool is_discarded; /* see pl_commit_discard() */

    /* Of a COMMIT without writes: the shard renews and pins this snapshot. If it cannot, it sets this to NULL. */
    struct pl_snapshot *pinned;

    /* With several groups. */
    struct pl_remote_reads *remote; /* of a CALL, kept from run to run (remote_reads.h). May be NULL */
    bool awaits_indexes; /* answer only when the index entries that this group has queued are delivered */
    /* The caller counts the conflicts, and hands the rest from one run's commit to the next. Zeroes for the first run. */
    struct pl_commit_history {
        uint32_t conflicts;
        struct pl_priority priority;
        struct pl_lock_id reservation; /* of what the last run has read (lock_table.h) */
    } history;
};

struct pl_dry_run {
    /*
     * Buffered writes of the request's items, in order. Each becomes *final*: a PUT of the item that it
     * produced, or a DELETE. If one is refused, the DRY_RUN fails.
     */
    struct pl_operation **writes;
    uint32_t write_count;
    struct pl_operation *request; /* prepared; gets its own reply */
    /* Out, if the request writes: each part's item afterwards, in that part's arena. NULL bytes: absent. */
    struct pl_item *images;
    struct pl_read_set *read_set;
    /* With several groups: each part's item as its owner has it, with NULL bytes if it is absent. Otherwise NULL. */
    const struct pl_item *stored;
    struct pl_deferred_charges *deferred; /* NULL: a refused request is charged at once (admission.h) */
};

/** The reads that the function has made itself. They say where a call belongs, and its session does not. */
static inline struct pl_bytes pl_commit_own_reads(const struct pl_commit *commit)
{
    return commit->session_bytes == 0 || commit->session_bytes > commit->reads.len
               ? commit->reads
               : pl_bytes(commit->reads.data + commit->session_bytes,
                          commit->reads.len - commit->session_bytes);
}

static inline bool pl_is_single_write(const struct pl_operation *op)
{
    return op->name == PL_OP_PUT || op->name == PL_OP_UPDATE || op->name == PL_OP_DELETE;
}

/** The operations on single items that `request` consists of: its children, or else itself. */
static inline struct pl_operation *pl_request_parts(struct pl_operation *request, uint32_t *count)
{
    *count = request->child_count > 0 ? request->child_count : 1;
    return request->child_count > 0 ? request->children : request;
}

static inline uint64_t pl_claim_bit(struct pl_bytes table_name)
{
    return UINT64_C(1) << pl_key_hash(table_name) % 64;
}

/** Forget the reads, the writes and the reply of a CALL's run. Unless it runs again, its commit is then a conflict. */
void pl_commit_discard(struct pl_operation *call);

/** Mark the request and its children, for their stream records. */
void pl_request_set_actor(struct pl_operation *request, enum pl_actor actor, uint8_t cascade_depth);

/** The child that made `op` fail with `rc`, or `op` itself if none did. */
const struct pl_operation *pl_commit_find_refused(const struct pl_operation *op, int rc);

/** Write "orders.lua:12: put to Ledger: " and the request's own error message to `why`. Returns `rc`. */
int pl_commit_explain(const struct pl_operation *request, struct pl_call_site site, int rc,
                      struct pl_reason *why);

/** The request's own message within one that pl_commit_explain() has written. */
const char *pl_commit_skip_place(const char *message);

/** Give `op` the message and details of the function's failure, and return that failure. */
int pl_commit_report_failure(struct pl_operation *op, const struct pl_commit *commit);

#endif
