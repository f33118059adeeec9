/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_INTERNAL_H
#define PL_ENGINE_SHARD_INTERNAL_H

#include "base/trusted_clock.h"
#include "engine/shard/shard.h"

#include "engine/archive/lag.h"
#include "engine/execute/evaluate.h"
#include "engine/execute/invalidations.h"
#include "engine/execute/transact.h"
#include "engine/records/counters.h"
#include "engine/records/due_notes.h"
#include "engine/shard/archive/stamps.h"
#include "engine/shard/calls/direct_queue.h"
#include "engine/shard/confirmation.h"
#include "engine/shard/fill_waits.h"
#include "engine/shard/heads.h"
#include "engine/shard/memory.h"
#include "engine/shard/recovery/history_gaps.h"
#include "engine/text/copies.h"
#include "engine/vector/blocks.h"

/**
 * What the parts of a shard share. Only files of this folder include it. Each part keeps its own state private, and
 * offers the others the functions in its header. The path of a write:
 *
 *     turn ─▸ dispatch ─▸ pipeline ┄▸ applier ┄▸ checkpoint
 */
struct pl_shard {
    /* Fixed once the shard is open. */
    struct pl_shard_options options;
    uint32_t partition_count;
    uint64_t seed; /* for the hashes of clients' keys */
    bool member;   /* of a cluster */
    bool is_meta;  /* it makes the catalog. Only the further groups of a ring do not */

    atomic_bool may_lack_partitions; /* pl_shard_may_lack_partitions() */

    /* A leader's, in a ring. Each write looks at them. */
    bool is_spread;                    /* there are several groups (ring.c) */
    bool holds_writes;                 /* for this turn (rebalance.c) */
    bool is_paused;                    /* the same without barriers, so also for other groups' messages */
    bool crosses_groups;               /* cross_group.h */
    bool is_stamping;                  /* stamps.h; also on a single server */
    uint64_t ring_batch;               /* with a change of the metadata that was not announced yet (ring.c) */
    struct pl_shard_barrier *barriers; /* that block it now (barrier.h) */

    /* The data. */
    struct pl_recovered files;
    struct pl_group *group;       /* the log; on a single server, what is durable is committed */
    struct pl_group_head stored;  /* how much of the log the store has */
    struct pl_state *state;       /* the store, and what is applied but not in it yet */
    struct pl_inflight *inflight; /* what is appended but not applied yet */
    struct pl_head *heads;        /* one for each partition */
    struct pl_sequences sequences;
    struct pl_due_notes due_notes;
    struct pl_counters *counters;
    struct pl_left_out *left_out;
    struct pl_invalidations *invalidations;
    struct pl_vector_blocks *vector_blocks;
    struct pl_text_copies *text_copies;
    struct pl_memory_limits memory_limits; /* set by memory.c */
    struct pl_store_room room;             /* from which they were computed */
    bool has_suggested_runs;               /* run_gate.h */

    /* Working memory for evaluating writes. The view's snapshot belongs to the shard. */
    struct pl_evaluator evaluator;
    struct pl_transact transact;
    struct pl_shard_stats stats; /* only the counters of events are kept up to date */

    /* The parts. */
    struct pl_gap_watch gap_watch;
    struct pl_direct_queue direct;
    struct pl_fill_waits fill_waits;
    struct pl_confirmations confirmations;
    struct pl_stamper stamper;
    uint64_t archive_watched_ns; /* archive_log.h */
    struct pl_archive_lag archive_lag;
    bool awaits_archiver;                   /* it has led since an ARCHIVE ANNOUNCE, and has no archive yet */
    struct pl_turn_queue *queue;            /* turn.h */
    struct pl_pipeline *pipeline;           /* pipeline.h */
    struct pl_applier *applier;             /* applier.h */
    struct pl_checkpointer *checkpointer;   /* checkpoint.h */
    struct pl_health *health;               /* health.h */
    struct pl_catalog_state *catalog_state; /* catalog_state.h */
    struct pl_modules *modules;             /* modules.h */
    struct pl_leadership *leadership;       /* leadership.h */
    struct pl_state_receiver *receiver;     /* state_receiver.h */
    struct pl_maintenance *maintenance;     /* engine/maintenance/scheduler.h */
    struct pl_rebalance *rebalance;         /* rebalance.h */
    struct pl_catalog_sync *catalog_sync;   /* catalog_sync.h */
    struct pl_cross_group *cross_group;     /* cross_group.h; NULL on a single server */
    struct pl_rpc_queue rpcs;               /* for other groups */
    struct pl_parked_calls *parked;         /* parked_calls.h */
    bool has_stopped_parking;
};

uint64_t pl_shard_now_ns(const struct pl_shard *shard);

/** True while other members have not confirmed the wall clock, so that nothing may be taken for old. Ask before reading it. */

static inline bool pl_shard_doubts_clock(const struct pl_shard *shard)
{
    return pl_trusted_clock_is_in_doubt(shard->options.trust);
}

/** Let the evaluator see what is applied. PL_ENOMEM, PL_EIO. */
int pl_shard_renew_view(struct pl_shard *shard);
/** Release that view, which pins old pages of the store. */
void pl_shard_drop_view(struct pl_shard *shard);

/** Raise the clock of histories to all that is applied. Call it before the first write as a leader. PL_ENOMEM, PL_EIO. */
int pl_shard_load_history_clock(struct pl_shard *shard);

/** For a sorter whose file lies in the data directory. */
struct pl_sorter_options pl_shard_sorting(const struct pl_shard *shard);

/** The state of the partitions that is written with a checkpoint. */
struct pl_heads pl_shard_heads(struct pl_shard *shard);

#endif
