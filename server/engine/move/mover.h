/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_MOVE_MOVER_H
#define PL_ENGINE_MOVE_MOVER_H

#include "base/logger.h"
#include "base/pace.h"
#include "engine/execute/writer.h"
#include "engine/move/move.h"
#include "engine/records/counters.h"
#include "storage/raft/group.h"

/**
 * A leader's side of moves (move.h), and its knowledge of which partitions its group owns. It is passive: RPCs come in, and
 * changes and RPCs go out. Call all functions on the shard's thread.
 */
struct pl_mover_options {
    uint16_t group;
    uint32_t partition_count;
    uint64_t bytes_per_second; /* of pages that it takes; 0: 64 MiB */
    uint32_t page_bytes;       /* on a fast link; 0: 512 KiB */
    const struct pl_logger *logger;
};

/** What the leader lends for one step. */
struct pl_mover_step {
    struct pl_writer *writer;
    struct pl_group *log;
    struct pl_counters *counters;
    const struct pl_sequences *sequences;
    uint64_t applied_entry, now_ns;
    bool is_full;    /* the store must not grow */
    bool has_memory; /* for a page */
    bool is_blocked; /* no partition may change its owner now */

    /* Set by the step. */
    struct pl_buf rpc; /* the caller's; empty: none */
    uint16_t rpc_to;
    bool has_changed_owner;
};

/** Only the files of this folder change it. */
struct pl_mover {
    struct pl_mover_options options;
    uint32_t *epochs;            /* by partition, as of the newest change; 0: not owned */
    struct pl_move move;         /* as of the newest change */
    struct pl_ring_move planned; /* what the ring metadata says; no epoch: nothing */
    struct pl_key wiped;         /* the last key that was deleted */
    int failure;                 /* of the last step */
    uint64_t retry_ns;

    /* The source's. */
    bool has_pull;
    uint16_t puller;
    struct pl_move_pull pull;
    uint64_t answered_ns, answered_position; /* in the journal, behind the effects that were sent last */

    /* The target's. */
    struct pl_buf answer; /* that has come; empty: none */
    uint64_t answer_ns;   /* when it came */
    uint64_t pull_ns;     /* when the next pull is due, unless one is open */
    /* A page crosses two links, and the next one crosses the first meanwhile. It must fit both. */
    struct pl_pace from_source, to_followers;
    uint64_t stored_bytes; /* of the page that is on its way to the followers */
    uint64_t partition_bytes;
};

/** PL_ENOMEM. */
int pl_mover_init(struct pl_mover *mover, const struct pl_mover_options *options);
void pl_mover_deinit(struct pl_mover *mover);

/** This replica is about to lead: forget all, and read what is applied. PL_EIO, PL_ECORRUPT. */
int pl_mover_load(struct pl_mover *mover, struct pl_snapshot *snapshot);

/** The group's move in committed metadata, which may be outdated; NULL: none. */
void pl_mover_follow(struct pl_mover *mover, const struct pl_ring_move *planned);

/** Keep a PULL or an ANSWER, without its head, for the next step. What is malformed is dropped. */
void pl_mover_hear(struct pl_mover *mover, enum pl_group_rpc_kind kind, uint16_t from, struct pl_bytes bytes,
                   uint64_t now_ns);

/** False if a step would do nothing. */
bool pl_mover_has_work(const struct pl_mover *mover);

/** Call this only when the changes of the last step are applied. Failures are logged, and the step is repeated later. */
void pl_mover_step(struct pl_mover *mover, struct pl_mover_step *step);

/** True if writes should wait, because the log would run away from a target. `position` is behind what is applied. */
bool pl_mover_throttles(const struct pl_mover *mover, uint64_t position, uint64_t now_ns);

/** How much of the partition the target has. */
uint8_t pl_mover_percent(const struct pl_mover *mover);

#endif
