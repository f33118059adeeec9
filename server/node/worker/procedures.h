/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_WORKER_PROCEDURES_H
#define PL_NODE_WORKER_PROCEDURES_H

#include "engine/execute/wait.h"
#include "node/worker/worker.h"

/**
 * The queue and the workers that run a host's procedures (node/procedure/call.h). The threads start with the first
 * call. Short and contended calls run on the shard's thread instead (direct.h). In an engine without threads a call
 * runs in its caller's thread.
 *
 * There are --trigger-threads ordinary slots (run_slots.h). One more is used only while all of those are busy, for limited runs
 * (limited_run.h). So long calls cannot take all threads. Each slot has a permanent thread, and extra ones start while runs wait for
 * the disk (extra_workers.h). call_scheduler.h decides the order.
 */
struct pl_procedures;
struct cJSON;

/** Since the start. All hosts of a node share them. */
struct pl_procedure_counts {
    atomic_uint_fast64_t calls, conflicts, failures, direct_runs, eager_runs, abandoned_runs;
    atomic_uint_fast64_t limited_runs, long_calls;
    atomic_uint_fast64_t scouting_runs, fetched_reads, fetched_bytes; /* the last is the present amount */
    atomic_uint_fast64_t fetched_bytes_max;
    struct pl_wait_counts waits;
};

/** Of the permanent threads. */
static inline uint32_t pl_procedures_thread_count(const struct pl_engine_settings *settings)
{
    return (uint32_t)settings->trigger_threads + 1;
}

int pl_procedures_new(const struct pl_workers_options *options, struct pl_procedure_counts *counts,
                      struct pl_procedures **out);
/** End running procedures, and refuse waiting and later calls. A second call does nothing. */
void pl_procedures_stop(struct pl_procedures *procedures);
/** It must be stopped or unused. NULL is allowed. */
void pl_procedures_free(struct pl_procedures *procedures);

/** As pl_workers_load() and pl_workers_switch(). Nothing is loaded if no module has procedures. */
int pl_procedures_load(struct pl_procedures *procedures, const struct pl_script *script,
                       struct pl_worker_scripts *out, struct pl_reason *why);
void pl_procedures_switch(struct pl_procedures *procedures, struct pl_worker_scripts *scripts);

/** While the catalog has newer modules than the workers, calls get PL_ENOTLEADER, so their node sends them again. Any thread. */
void pl_procedures_await_modules(struct pl_procedures *procedures, bool awaits);

/**
 * The workers have the modules and tables of this catalog version. Outside the meta group, a live read that has seen a later one
 * gets PL_EMOVED (node/procedure/live_read.h). Any thread.
 */
void pl_procedures_set_catalog_version(struct pl_procedures *procedures, uint64_t version);

/**
 * Take a new CALL, or one that has come back with an error. False: it will come back through pl_attachment_return().
 * True: it has its final error, or else it is new, and the caller must submit it to the shard. Any thread.
 */
bool pl_procedures_call(struct pl_procedures *procedures, struct pl_operation *op);

/** Without threads: the executor for the embedding program's own transactions. PL_ENOMEM, PL_EIO. */
int pl_procedures_executor(struct pl_procedures *procedures, struct pl_executor **out);

/** Add the member "procedures" to STATS, once there has been a call. Any thread. PL_ENOMEM. */
int pl_procedures_stats(const struct pl_procedure_counts *counts, struct cJSON *json);

#endif
