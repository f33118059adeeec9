/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_REPLICA_ROUND_H
#define PL_NODE_REPLICA_ROUND_H

#include "engine/shard/shard.h"

/**
 * What a shard's thread does each time that it wakes, and in which order. It has no threads, locks or clock of its own, so a
 * server's driver (driver.h) and the simulators run the same code.
 *
 *     pl_round_begin()    receive ─▸ tick ─▸ end confirmations ─▸ finish and start a sync ─▸ send
 *     the caller          other work on the shard, such as the driver's jobs
 *     pl_round_end()      apply ─▸ reply ─▸ the shard's turn ─▸ start a sync ─▸ send ─▸ start other tasks ─▸ reply
 *
 * Messages leave before anything is applied, and the thread may lose its processor in between. All functions belong to the
 * shard's thread.
 */
enum {
    PL_ROUND_TICK_MS = 50,        /* the time between two ticks, at least */
    PL_ROUND_MEMBER_TICK_MS = 10, /* the same in a cluster, where others wait for signs of life */
};

struct pl_round_callbacks {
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

/** Work that waits for the disk. One task of each kind may be under way at a time. */
enum pl_disk_task { PL_DISK_SYNC, PL_DISK_CHECKPOINT, PL_DISK_PREPARE, PL_DISK_TASKS };

/** Whoever runs the rounds provides their clock, and has their tasks done with pl_round_run_task(). */
struct pl_round_host {
    uint64_t (*now_ms)(void *state); /* monotonic */
    /** Begin the task. True: it is done already. */
    bool (*start)(void *state, enum pl_disk_task task);
    /** True if the task that was started is done. It is not asked about again. */
    bool (*collect)(void *state, enum pl_disk_task task);
    void *state;
};

/** What has come from other threads since the last round. */
struct pl_round_inbox {
    struct pl_group_message *messages; /* of other members. Each goes back through `received` */
    struct pl_round_commit {
        uint64_t term, entry;
    } commit;    /* the newest that a reply of the leader has told of: see pl_shard_learn_commit() */
    bool leaves; /* hand the lead to another member, for good */
    bool stops;  /* the shard is about to be closed */
};

/** The state that lasts from round to round. The host may read it. */
struct pl_round {
    struct pl_shard *shard;
    struct pl_round_callbacks callbacks;
    struct pl_round_host host;
    bool is_member; /* of a cluster */
    bool has_reported_failure;
    bool has_heard;            /* another member, in the last round */
    bool hands_over;           /* others may still take the lead: see pl_shard_leave() */
    uint64_t stuck_ms;         /* since when a durable batch finds no memory to be applied; 0: none does */
    uint64_t applied_entry;    /* as last published */
    uint64_t ticked_ms;        /* when the last tick was */
    uint64_t sync_ms;          /* when the last sync began */
    uint64_t follower_sync_ms; /* how long the last sync took that ended before this node was elected */
    uint64_t sent_messages;
    struct pl_buf copy_request; /* scratch */
    struct pl_round_task {
        bool is_busy; /* it was started, and is not collected yet */
        int rc;       /* this and `why` belong to the thread that runs it, until it is collected */
        struct pl_reason why;
    } tasks[PL_DISK_TASKS];
};

/** The shard stays the caller's. */
void pl_round_init(struct pl_round *round, struct pl_shard *shard, const struct pl_round_callbacks *callbacks,
                   const struct pl_round_host *host);
void pl_round_deinit(struct pl_round *round);

void pl_round_begin(struct pl_round *round, const struct pl_round_inbox *inbox);

/** True if the next round should follow at once. */
bool pl_round_end(struct pl_round *round);

/** Give the callbacks the shard's new tables, its role and its finished operations. Each round does this by itself. */
void pl_round_hand_out(struct pl_round *round);

/** Do a task that was started. Unlike the other functions, it may run on any thread. It waits for the disk. */
void pl_round_run_task(struct pl_round *round, enum pl_disk_task task);

bool pl_round_has_busy_task(const struct pl_round *round);

/** True once a durable batch has found no memory for so long that its writers were told. */
bool pl_round_is_stuck_for_long(const struct pl_round *round);

#endif
