/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_REPLICA_DRIVER_H
#define PL_NODE_REPLICA_DRIVER_H

#include "base/histogram.h"
#include "node/replica/round.h"

#include <pthread.h>

/**
 * Drives one shard. It gives the shard a thread, a second one for its syncs, and a third for checkpoints and
 * journal segments. The shard's thread runs one round (round.h) after the other. Without threads the driver turns the
 * shard in the caller's thread.
 *
 *     I/O threads ──ops──▸ inbox ─▸ shard thread ─▸ pl_round_callbacks.finished
 *                                     ▲      │ sealed
 *                               synced│      ▼
 *                                    sync thread            checkpointer: checkpoints, journal segments
 *
 * In a cluster, messages of the other members come by the inbox too. A member without threads is at rest, to be checked: jobs
 * run, but it takes no operations, and its log stays as it is.
 */
struct pl_driver;

/** Takes the shard: pl_driver_stop() closes it. */
int pl_driver_start(struct pl_shard *shard, bool threads, const struct pl_round_callbacks *callbacks,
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

/** As pl_shard_confirm_operations(). Any thread. */
void pl_driver_confirm_operations(struct pl_driver *driver, struct pl_operation_queue operations);

/** Wait for pl_shard_confirm(), and return its result. Any thread but the shard's. */
int pl_driver_confirm(struct pl_driver *driver);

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
