/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_REPLICA_DRIVER_H
#define PL_NODE_REPLICA_DRIVER_H

#include "base/histogram.h"
#include "engine/shard/shard.h"

#include <pthread.h>

/**
 * Drives one shard. It gives the shard a thread, a second one for its syncs, and a third for checkpoints and
 * journal segments. Without threads it turns the shard in the caller's thread.
 *
 *     I/O threads ──ops──▸ inbox ─▸ shard thread ─▸ pl_driver_callbacks.finished
 *                                     ▲      │ sealed
 *                               synced│      ▼
 *                                    sync thread            checkpointer: checkpoints, journal segments
 *
 * In a cluster, messages of the other members come by the inbox too. A member without threads is at rest, to be checked: jobs
 * run, but it takes no operations, and its log stays as it is.
 */
struct pl_driver;

struct pl_driver_callbacks {
    /** Operations are finished: a list linked by `next`. Called on the shard's thread. */
    void (*finished)(void *state, struct pl_operation *first);
    /** There is a newer set of tables; takes the reference. Called before the operations that made it are finished. */
    void (*tables)(void *state, struct pl_tables *tables);
    /** Stream records were applied. Called before the operations that made them are finished. */
    void (*streamed)(void *state);
    /** There are invalidations that a reader waits for. */
    void (*invalidated)(void *state);
    /** The shard has failed for good. Called once. */
    void (*failed)(void *state, int rc, const char *sentence);
    /** For other members of the cluster, a list that is the callee's now. Called on the shard's thread: it must not wait. */
    void (*messages)(void *state, struct pl_group_message *first);
    /** A message of another member was taken up: the callee's again. `rc` is 0, or PL_ECORRUPT: it was none. Shard's thread. */
    void (*received)(void *state, struct pl_group_message *message, int rc);
    /** A member's role, after each turn. Called before any operation is finished whose entry it covers. */
    void (*role)(void *state, const struct pl_shard_role *role);
    /** The shard is at work, and leads in this term; 0: it does not. Called on its thread before each turn. */
    void (*beat)(void *state, uint64_t lead_term);
    /** A member's shard has had a turn, which is every few milliseconds. Called on its thread: it must not wait. */
    void (*turned)(void *state, struct pl_shard *shard);
    /** The state here is copied from node `from`: ask it for the next part (shard.h). Called on the shard's thread. */
    void (*ask_copy)(void *state, uint16_t from, struct pl_bytes request);
    void *state;
};

/** Takes the shard: pl_driver_stop() closes it. */
int pl_driver_start(struct pl_shard *shard, bool threads, const struct pl_driver_callbacks *callbacks,
                    struct pl_driver **out, struct pl_reason *why);

/**
 * Hand the lead over to another member, if there is one who takes it within a second. Waits, while messages come and go.
 * Returns false if it was still waiting for a member after that second.
 */
bool pl_driver_leave(struct pl_driver *driver);

/** Finish what was submitted, close the shard with a last checkpoint, end the threads. */
int pl_driver_stop(struct pl_driver *driver, struct pl_reason *why);

/** Hand over operations, linked by `next`. Any thread. Without threads, returns when all are finished. */
void pl_driver_submit(struct pl_driver *driver, struct pl_operation *first, struct pl_operation *last);

/** Hand over a message of another member, until `received` gives it back. Any thread. */
void pl_driver_receive(struct pl_driver *driver, struct pl_group_message *message);

/** See pl_shard_learn_commit(). It also holds for entries that arrive later. Any thread. */
void pl_driver_learn_commit(struct pl_driver *driver, uint64_t term, uint64_t entry);

/**
 * Run `body` on the shard's thread, between two turns. Any thread; returns at once (without
 * threads: when it has run). `job` is the caller's memory until `body` is called.
 */
struct pl_driver_job {
    void (*body)(struct pl_shard *shard, struct pl_driver_job *job);
    struct pl_driver_job *next;
};
void pl_driver_run(struct pl_driver *driver, struct pl_driver_job *job);

/** The same, but it waits for `body` and returns its result. Any thread but the shard's. */
int pl_driver_call(struct pl_driver *driver, int (*body)(struct pl_shard *shard, void *state), void *state);

/** As of the last turn. Any thread. */
struct pl_shard_stats pl_driver_stats(struct pl_driver *driver);

/** What its threads have done since the start; zeroes without threads. Any thread. */
struct pl_driver_times {
    struct pl_histogram syncs;
    uint64_t checkpoint_ns;
    uint64_t paced_ns;      /* in which pl_shard_is_paced() was true */
    uint64_t log_entries;   /* appended as a leader */
    uint64_t raft_messages; /* sent */
};
struct pl_driver_times pl_driver_times(struct pl_driver *driver);
/** The share of a core that the shard's thread has used lately. Call it regularly, because it takes the samples. Any thread. */
uint32_t pl_driver_cpu_percent(struct pl_driver *driver);
/** How long the oldest entry of the cluster's log has waited here to be applied. 0: none waits. Any thread. */
uint64_t pl_driver_behind_ms(struct pl_driver *driver);

/**
 * Start a thread with the stack size that running Lua needs. Its name has up to 15 bytes, and profilers and
 * `top -H` show it. 0 or PL_ENOMEM.
 */
int pl_driver_thread(pthread_t *thread, const char *name, void *(*body)(void *), void *arg);

#endif
