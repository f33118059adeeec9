/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_HOST_H
#define PL_NODE_HOST_H

#include "node/loader.h"
#include "node/procedure/run_lock.h"
#include "node/worker/procedures.h"
#include "node/worker/tasks.h"
#include "storage/ring/board.h"

/**
 * A replica with everything that works for it: its Lua modules, and the workers that run procedures, triggers and tasks.
 * They begin and end together, so a worker never sees its replica change.
 *
 *     new ─▸ open ─▸ (it is in the node's replica set) ─▸ close
 */
struct pl_host {
    struct pl_node *node;
    uint16_t group;             /* only group 0 runs jobs */
    struct pl_host *next;       /* among those of the other groups (placement.c) */
    struct pl_replica *replica; /* NULL until it is open */
    struct pl_loader loader;
    struct pl_reload_gate reload_gate;
    struct pl_procedures *procedures;
    struct pl_run_lock run_lock;             /* shared by procedures and triggers */
    struct pl_triggers *triggers;            /* NULL: there are no modules, and so no functions to run */
    struct pl_tasks *tasks;                  /* NULL if `triggers` is */
    struct pl_attachment_source attachments; /* of the workers */
    pthread_mutex_t start_lock;              /* held while the workers of those two are started */
    atomic_bool may_start;                   /* they are neither started nor stopped */
    pthread_mutex_t lock;                    /* of the next five */
    struct pl_replica_report report;         /* in a ring: as of the last few turns */
    struct pl_buf defined;                   /* by the modules that are loaded: see struct pl_scripts */
    struct pl_findings findings;             /* the same */
    struct pl_buf defined_procedures;        /* the same */
    struct pl_buf procedure_names;           /* the same */
    struct pl_buf code_hashes;               /* the same */
    uint64_t announced_version;              /* of the ring metadata, by the shard's thread */
    uint64_t report_ns;                      /* when the shard's thread made the report */
    atomic_uint_fast64_t scrubbed_ns; /* when its last scrub ended (node/backup/scrub.h); 0: none has */
    atomic_uint snapshot_parts;       /* that are open (snapshot_part.h) */
    atomic_bool reads_archive_page;   /* node/archive/call.h */
};

/** Group 0 loads the node's `--scripts`. It needs no data directory, so a wrong definition changes nothing there. */
int pl_host_new(struct pl_node *node, uint16_t group, struct pl_host **out, struct pl_reason *why);

/**
 * Recover or create the replica, start all threads, and add it to the node's set. After a failure, close the host. With
 * `founds`, a further group of a ring begins its log here.
 */
int pl_host_open(struct pl_host *host, uint16_t member_id, bool founds, struct pl_reason *why);

/**
 * Start the workers of triggers and tasks, unless that is done. A further group of a ring does so only when it first leads
 * with triggers, so that its other replicas cost no threads. Any thread. PL_ENOMEM, PL_EIO: call it again.
 */
int pl_host_start_triggers(struct pl_host *host);

/** Without threads: let an open host run triggers and tasks, though it began without modules. Errors as pl_tasks_new(). */
int pl_host_add_triggers(struct pl_host *host, struct pl_reason *why);

/** See pl_node_end_triggers(). One thread at a time. */
void pl_host_stop_workers(struct pl_host *host);

/** Take it out of the set, wait until nobody holds it, finish what is queued, and free it. NULL is allowed. */
void pl_host_close(struct pl_host *host);

/** The node's open host of group 0, which stays open until pl_host_release(). NULL: the node has no replica. Any thread. */
struct pl_host *pl_host_hold(struct pl_node *node);
struct pl_host *pl_host_hold_group(struct pl_node *node, uint16_t group);
/** The same for all of them. Returns how many. */
uint32_t pl_host_hold_all(struct pl_node *node, struct pl_host *out[PL_RING_HELD_MAX]);
/** NULL is allowed. Any thread. */
void pl_host_release(struct pl_host *host);

/** In a ring, after each turn of the shard and on its thread: send its RPCs, and keep its report current (ring_api.c). */
void pl_host_serve_ring(struct pl_host *host, struct pl_shard *shard);

/** Log which tables miss their modules. */
void pl_host_warn_of_missing_modules(struct pl_host *host);
/** The same for one table that no loaded module defines. */
void pl_host_warn_of_missing_module(const struct pl_host *host, const struct pl_logger *logger,
                                    const struct pl_table *table);

#endif
