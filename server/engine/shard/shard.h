/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_SHARD_H
#define PL_ENGINE_SHARD_SHARD_H

#include "base/clock.h"
#include "base/feature_set.h"
#include "base/logger.h"
#include "base/settings.h"
#include "engine/execute/lock_table.h"
#include "engine/maintenance/scheduler.h"
#include "engine/outbox/sender.h"
#include "engine/records/sequence.h"
#include "engine/script/script.h"
#include "model/operation.h"
#include "model/tables.h"
#include "storage/raft/group.h"
#include "storage/raft/lead.h"
#include "storage/raft/receipts.h"
#include "storage/raft/state_transfer.h"
#include "storage/store/recovery.h"

/**
 * A shard: one journal, one state (what is applied: memory over a store, storage/store/state.h), and the writes of
 * their partitions, one at a time. It is passive: it has no thread, no socket and no clock, and never waits.
 * Its driver calls, from one thread (the shard's):
 *
 *     submit      queue operations
 *     turn        evaluate what is queued, append it to the journal, seal a batch when none is in flight
 *     end_sync    the batch in flight is durable (or has failed)
 *     apply       put durable batches into memory, where reads see them; their operations are finished
 *     take        the finished operations
 *     tick        regularly: checkpoints, room, the journal's marks
 *
 * and, from a worker while the shard goes on:
 *
 *     run_sync        when pl_shard_wants_sync(): write and sync the batch in flight
 *     run_checkpoint  when pl_shard_wants_checkpoint(): flush what is frozen into the store or compact it, and make that durable
 *     run_prepare     when pl_shard_wants_prepare(): the next journal segment
 *
 * A program with a single thread calls them in turn, as embedding programs and simulators do. The way of a
 * write:
 *
 *     queue ─▸ evaluate ─▸ append ┄▸ synced ─▸ apply ─▸ finished
 */
struct pl_pending_gaps;
struct pl_fence;
struct pl_shard;
struct pl_shard_stats;
struct pl_text_keeper;
struct pl_trusted_clock;

/**
 * Returns 0 if all of `members`, and all other connected nodes, support `features`. Otherwise returns an error
 * that names a node. Called on the shard's thread.
 */
struct pl_feature_check {
    int (*run)(void *state, const struct pl_members *members, pl_feature_set features, struct pl_reason *why);
    void *state;
    bool (*peer_has_runs)(void *state); /* true if another node has reported sorted runs; may be NULL */
};

/**
 * False while this node must not help to elect a log that ends there, because it may have forgotten newer entries. Called on the
 * shard's thread.
 */
struct pl_vote_check {
    bool (*allows)(void *state, uint16_t group, struct pl_log_end end);
    void *state;
};

/** For `settings.memory_bytes`. A restart replays up to this much, which takes a few seconds. */
enum { PL_SHARD_MEMORY_BYTES_DEFAULT = 1 << 30 };

struct pl_shard_options {
    const struct pl_disk *disk; /* outlives the shard */
    struct pl_datadir *dir;
    uint32_t number; /* in a ring, its group's id */
    struct pl_recovery_options recovery;
    struct pl_engine_settings settings; /* zeroes: the defaults */
    struct pl_sorter_options sorting;   /* of backfills; zeroes: the defaults. `folder` is not read */
    uint32_t checkpoint_interval_ms;    /* 0: 5000 */
    uint64_t checkpoint_journal_bytes;  /* 0: it follows the size of the store (memory.h) */
    atomic_uint *shard_count; /* of the open shards that share `settings.memory_bytes`; NULL: it is alone */
    bool has_regions; /* a new table with `regions` refuses clients until it has joined or was founded */
    uint32_t purge_period_ms; /* between two rounds of purging tombstones; 0: 60000 */
    bool upgrades_data;       /* see upgrade.h. False for commands that only read */
    bool shrinks_journal;     /* when it is closed cleanly; not for a member */
    struct pl_clock clock;
    struct pl_trusted_clock *trust;       /* of which `clock` is the view; NULL: that is always believed */
    struct pl_pending_gaps *pending_gaps; /* of the node; NULL: it keeps none */
    struct pl_fence *fence;               /* of the node; may be NULL */
    struct pl_text_keeper *text_keeper;   /* of the node; NULL: it has no text searches */
    const struct pl_logger *logger;
    /* Only for a directory that is a member's of a cluster. */
    struct pl_limiters *limiters; /* the node's, which outlive the shard; NULL: it has its own allowances */
    uint16_t member_id;           /* of its replica; 0: the number of the directory's node */
    struct pl_members founders;   /* when it begins a log; none: this node alone */
    bool joins;              /* a new directory begins no log, but waits for a copy of its cluster's state */
    uint64_t keep_log_bytes; /* of the journal, for members that lag; 0: 256 MiB */
    uint64_t copy_bytes_per_second;         /* that this node takes; 0: 64 MiB, but any from an idle source */
    uint32_t copy_page_bytes;               /* see base/pace.h; 0: 1 MiB, and half of that in a move */
    const struct pl_routing_table *routing; /* of a ring; outlives the shard */
    uint64_t run;                           /* differs with each start of the node: see receipts.h */
    /* Until it is set, the shard only listens: it neither stands, votes nor stores entries. NULL: it is set. */
    const atomic_bool *is_admitted;
    struct pl_vote_check vote_check; /* zeroes: it allows all */
    const atomic_uint *slack_ms;     /* see pl_consensus_set_slack(); NULL: none */

    struct pl_feature_check feature_check; /* zeroes: all nodes run this release */

    /* Told of each change that this shard makes to its tables, before any of their data is deleted. Zeroes: nobody is. */
    struct {
        void (*changed)(void *state, const struct pl_tables *before, const struct pl_tables *after);
        void *state;
    } table_observer;
};

/** Recover the shard's files and its state in memory. Waits for the disk. */
int pl_shard_open(const struct pl_shard_options *options, struct pl_shard **out, struct pl_reason *why);

/**
 * Nothing may be in flight on a worker. Operations that were never finished are dropped. With `clean`, it
 * takes a last checkpoint, so that the next start replays nothing. If that fails, the failure is returned,
 * but no data is lost.
 */
int pl_shard_close(struct pl_shard *shard, bool clean, struct pl_reason *why);

/* Each lives as long as the shard. */
struct pl_store *pl_shard_store(struct pl_shard *shard);
struct pl_state *pl_shard_state(struct pl_shard *shard);
struct pl_counters *pl_shard_counters(struct pl_shard *shard);
const struct pl_sequences *pl_shard_sequences(struct pl_shard *shard);
struct pl_due_notes *pl_shard_due_notes(struct pl_shard *shard);
struct pl_left_out *pl_shard_left_out(struct pl_shard *shard);
struct pl_vector_blocks *pl_shard_vector_blocks(struct pl_shard *shard);  /* engine/vector/blocks.h */
struct pl_text_copies *pl_shard_text_copies(struct pl_shard *shard);      /* engine/text/copies.h */
struct pl_invalidations *pl_shard_invalidations(struct pl_shard *shard);  /* engine/execute/invalidations.h */
const struct pl_lock_table *pl_shard_locks(const struct pl_shard *shard); /* NULL on a single server */

/**
 * Becomes true before readers can see that a partition has left, and stays so. The log may get that far before the node has stored the
 * ring's metadata, which a full disk can delay for any time.
 */
const atomic_bool *pl_shard_may_lack_partitions(const struct pl_shard *shard);

/** What recovery found. */
struct pl_shard_start {
    uint64_t replayed_records;
    bool created;
};
struct pl_shard_start pl_shard_start(const struct pl_shard *shard);

/**
 * Queue a list of prepared operations, linked by `next`, oldest first. The shard owns them until
 * pl_shard_take() returns them.
 */
void pl_shard_submit(struct pl_shard *shard, struct pl_operation *first);

/** Evaluate and append. Returns true when there is more to do at once (the queue is not empty, or background work goes on). */
bool pl_shard_turn(struct pl_shard *shard);

/** A batch is sealed and waits for pl_shard_run_sync(). */
bool pl_shard_wants_sync(const struct pl_shard *shard);
/** Worker. Hand the result to pl_shard_end_sync(). */
int pl_shard_run_sync(struct pl_shard *shard, struct pl_reason *why);
/** A failure is final: see pl_shard_failed(). */
void pl_shard_end_sync(struct pl_shard *shard, int rc, const struct pl_reason *why);

/** Make what is durable visible. Without memory for it, the batch stays where it is: call again later. */
void pl_shard_apply(struct pl_shard *shard);

/** True when a batch is durable and waits for pl_shard_apply() (or for memory). */
bool pl_shard_wants_apply(const struct pl_shard *shard);

/** True when the last pl_shard_apply() found no memory. Do not call it again at once. */
bool pl_shard_is_stuck(const struct pl_shard *shard);

/** True while an operation waits for its reply, or a hook for its checkpoint. */
bool pl_shard_has_waiting(const struct pl_shard *shard);

/**
 * End all waiting for memory that may never come. Writes that are durable but cannot be applied are finished
 * with PL_EUNSURE: they become visible when there is memory, or with the next start. Hooks that wait for a
 * checkpoint get the failure.
 */
void pl_shard_fail_waiting(struct pl_shard *shard);

/** The finished operations, oldest first, linked by `next`; NULL: none. */
struct pl_operation *pl_shard_take(struct pl_shard *shard);

/**
 * The set of tables as of the last applied batch, with a reference for the caller. NULL when it is not newer
 * than the last one taken.
 */
struct pl_tables *pl_shard_take_tables(struct pl_shard *shard);

/** True when stream records were applied since the last call: readers of streams should be notified. */
bool pl_shard_take_streamed(struct pl_shard *shard);
/** The same for invalidations that a reader waits for (engine/execute/invalidations.h). */
bool pl_shard_take_invalidated(struct pl_shard *shard);

/** Work that depends on time. Call it at least every 100 ms or so while there is work, and after a second without. */
void pl_shard_tick(struct pl_shard *shard);

/** Nothing queued, in flight or unapplied. */
bool pl_shard_is_idle(const struct pl_shard *shard);

/** True while an index is being filled or a keyspace swept: turns go on with it as batches are applied. */
bool pl_shard_has_background_work(const struct pl_shard *shard);

/** Stop background work until the next start, which continues it: closing must not wait for a large table. */
void pl_shard_stop_background_work(struct pl_shard *shard);

/** From now on pl_shard_run_checkpoint() may sleep, to leave the disk to the journal. Only if it has a thread of its own. */
void pl_shard_start_pacing(struct pl_shard *shard);

/** What was applied is frozen, or the store needs compaction. Either waits for pl_shard_run_checkpoint(). */
bool pl_shard_wants_checkpoint(const struct pl_shard *shard);
/** Writes wait for the running checkpoint to advance. Nothing signals that, so give the shard a turn each millisecond. */
bool pl_shard_is_paced(const struct pl_shard *shard);
/** Worker; no other thread may write to the store. Hand the result to pl_shard_end_checkpoint(). */
int pl_shard_run_checkpoint(struct pl_shard *shard, struct pl_reason *why);
/** After PL_EFULL or PL_ENOMEM puts stop, and a later tick tries again. Any other failure is final. */
void pl_shard_end_checkpoint(struct pl_shard *shard, int rc, const struct pl_reason *why);

/** The journal's next segment is wanted: see pl_journal_prepare(). */
bool pl_shard_wants_prepare(const struct pl_shard *shard);
/** Worker. A failure may be tried again. */
int pl_shard_run_prepare(struct pl_shard *shard, struct pl_reason *why);

/**
 * Gives access to the store and the counters as of the same moment, the next checkpoint. `frozen` is called
 * when everything applied is about to be flushed: copy the counters then. `flushed` is called when it is in
 * the store, before anything else gets there: take a snapshot of the store alone then. A state that is copied from another node
 * is none to look at: `flushed` gets PL_ENOTLEADER, perhaps at once.
 */
struct pl_shard_checkpoint_hook {
    void (*frozen)(struct pl_shard *shard, struct pl_shard_checkpoint_hook *hook);
    void (*flushed)(struct pl_shard *shard, struct pl_shard_checkpoint_hook *hook, int rc);
    struct pl_shard_checkpoint_hook *next;
};
void pl_shard_on_checkpoint(struct pl_shard *shard, struct pl_shard_checkpoint_hook *hook);

/*
 * A member of a cluster (its directory says so) keeps a log with others. Who drives it ticks it every 10 ms or so, and
 * carries messages. Writes that come to a shard that does not lead are finished with PL_ENOTLEADER.
 */

/** A member must not forget what it has answered for: PL_ECONFIG unless its journal is always synced. */
int pl_shard_check_member_settings(const struct pl_engine_settings *settings, struct pl_reason *why);

/** A message from another member; it stays the caller's. PL_ECORRUPT: it is none. */
int pl_shard_receive(struct pl_shard *shard, const struct pl_group_message *message);

/** Messages to others, oldest first, which are yours now. After each turn, tick or end of a sync there may be some. */
struct pl_group_message *pl_shard_take_messages(struct pl_shard *shard);

/** A leader's: this member has all of the state. Others must get no vote: they could not go on without this node. */
bool pl_shard_is_whole(const struct pl_shard *shard, uint16_t node);

/** There is no link to this member: writes are not throttled for it. */
void pl_shard_forget_follower(struct pl_shard *shard, uint16_t node);

/** As of what is applied. A change may be under way. */
struct pl_members pl_shard_members(const struct pl_shard *shard);

/** Replace the members, or hand the lead to another. False: not now, or not from here. */
bool pl_shard_change_members(struct pl_shard *shard, const struct pl_members *to);
bool pl_shard_give_lead(struct pl_shard *shard, uint16_t node);

/**
 * When this node cannot evaluate writes: hand the lead to whoever takes it. Call it after each turn for as long as it returns true. False: this
 * node does not lead, or nobody else may.
 */
bool pl_shard_leave(struct pl_shard *shard);
/** The same when this node ends. The lead is then no longer handed to it. */
bool pl_shard_leave_for_good(struct pl_shard *shard);

/** True from winning an election until losing the lead, even before this node evaluates writes. */
bool pl_shard_is_elected(const struct pl_shard *shard);

uint64_t pl_shard_election_timeout_ms(const struct pl_shard *shard);

/** The state of a member's own disk. Unless it is healthy, the member leads only while no healthy voter can. */
enum pl_shard_health {
    PL_SHARD_HEALTHY,
    PL_SHARD_FAILING, /* the journal cannot be extended or read; this may pass */
    PL_SHARD_CORRUPT, /* the store or the journal is damaged; this lasts until the shard is closed */
};

/** What decides where a client's request can be answered. */
struct pl_shard_role {
    uint64_t term;
    uint16_t leader;    /* in that term; 0: none is known */
    uint64_t lead_term; /* in which this node evaluates writes, and serves consistent reads; 0: it does not */
    uint64_t applied_entry;
    uint64_t behind_ms; /* since a follower last had all that was committed; UINT64_MAX: not yet */
    bool whole;         /* false: its state is still copied */
    bool corrupt;       /* its health is PL_SHARD_CORRUPT */
    bool disk_hangs;    /* only its driver knows, and sets this */
};
struct pl_shard_role pl_shard_role(const struct pl_shard *shard);

/** A node in `term` knows that the log is committed up to `entry`: a follower need not wait for a heartbeat to apply it. */
void pl_shard_learn_commit(struct pl_shard *shard, uint64_t term, uint64_t entry);

/** The term in which this node leads, and does not hand over: it may tell the others that it is alive. 0: it must not. */
uint64_t pl_shard_beat(const struct pl_shard *shard);

/*
 * A node that has no state of its own, or one that is too old for what the others keep of their log, copies another's
 * (storage/raft/state_transfer.h), while it follows already. Until it is whole it has no tables, so that nobody reads there.
 *
 *     newcomer, shard's thread   pl_shard_ask_copy()        after each turn
 *     leader, any thread         pl_shard_read_copy()
 *     leader, shard's thread     pl_shard_complete_copy()
 *     newcomer, shard's thread   pl_shard_take_copy()
 *
 * Whoever carries requests and answers may lose, double and delay them.
 */

/** The next request is appended. Returns the node that it is for; 0: there is none now. */
uint16_t pl_shard_ask_copy(struct pl_shard *shard, struct pl_buf *request);

/**
 * Begin to answer a request: with records, from a snapshot of the calling thread's own. `before` is from before this call.
 * PL_EINVALID: it is no request. PL_ENOTLEADER: drop it.
 */
int pl_shard_read_copy(struct pl_snapshot *snapshot, const struct pl_shard_stats *before,
                       struct pl_bytes request, struct pl_buf *answer);
/** Say of which moment it is. PL_ENOTLEADER: drop it. */
int pl_shard_complete_copy(struct pl_shard *shard, struct pl_buf *answer);

/** PL_EINVALID: it is none, or from a cluster with another number of partitions. */
int pl_shard_take_copy(struct pl_shard *shard, uint16_t from, struct pl_bytes answer, struct pl_reason *why);

/** For other threads. NULL on a single server. Lives as long as the shard. */
const struct pl_lead *pl_shard_lead(const struct pl_shard *shard);

/** 0, or why the shard takes no more writes until the next start. */
int pl_shard_failed(const struct pl_shard *shard, const char **sentence);

/**
 * Switch to a newly loaded set of modules, whose definitions become the tables'. A member also stores their texts, `packed`
 * (engine/script/modules/pack.h); PL_ENOTLEADER unless it is elected. When one definition is refused, nothing changes and the old modules stay. Takes
 * `script` on success, and frees the old one. `op` carries the reply, and is finished when the new definitions are durable.
 */
int pl_shard_load(struct pl_shard *shard, struct pl_script *script, struct pl_bytes packed,
                  struct pl_operation *op);

/**
 * Fail as pl_shard_load() would, but change nothing. `tables` receives a reference to the tables that it would leave, and
 * `features` those that it would enable. Its warnings go to `logger`.
 */
int pl_shard_preview_load(struct pl_shard *shard, struct pl_script *script, struct pl_bytes packed,
                          const struct pl_logger *logger, struct pl_tables **tables, pl_feature_set *features,
                          struct pl_reason *why);

/**
 * The tables as of the newest change, even if that is not durable yet, with a reference for the caller. Comparing
 * them before and after pl_shard_load() shows what the modules have changed.
 */
struct pl_tables *pl_shard_newest_tables(struct pl_shard *shard);

/**
 * The modules that a member is started with; takes both. They become the cluster's if this node leads while the catalog has
 * none.
 */
void pl_shard_start_modules(struct pl_shard *shard, struct pl_script *script, struct pl_buf *packed);

/** The hash of the modules in the catalog; 0: it has none. A member leads only with these. */
uint64_t pl_shard_catalog_modules(const struct pl_shard *shard);

/**
 * They should be loaded now: read them, load them on another thread, and end with pl_shard_take_modules() or
 * pl_shard_fail_modules(), with the hash as of the reading.
 */
bool pl_shard_wants_modules(const struct pl_shard *shard);
/** Append the packed set. */
int pl_shard_read_modules(struct pl_shard *shard, struct pl_buf *packed);
/** True: `script` is taken. False: the catalog has others by now. */
bool pl_shard_take_modules(struct pl_shard *shard, uint64_t hash, struct pl_script *script);
void pl_shard_fail_modules(struct pl_shard *shard, uint64_t hash, const char *sentence);

/** A leader's work between the groups of a ring. */
struct pl_cross_group_stats {
    struct pl_outbox_stats outbox;
    uint32_t locks;      /* LOCK records */
    uint32_t unresolved; /* transactions that have committed here, and may still hold locks */
    uint32_t waiting;    /* requests and replies, for locks or for other groups */
    uint64_t lock_waits, shared_adds, attempts, retries; /* since the start */
    bool is_idle;
};

struct pl_shard_stats {
    uint64_t writes, transactions, conditions_failed, batches, changes, checkpoints;
    uint64_t moves; /* partitions that it has gained as a leader */
    uint64_t journal_start, journal_end, journal_durable, applied_position;
    uint64_t unflushed_bytes;                    /* of memory, for writes that no checkpoint has completed */
    uint64_t archive_lag_ms, archive_kept_bytes; /* zeroes without an archive */
    size_t queued, inflight_keys, script_bytes;
    uint64_t applied_entry, last_entry; /* of a cluster's log */
    uint16_t leader;                    /* of the cluster, as far as this node knows; 0: it does not */
    uint16_t forgetful;                 /* a leader's: see pl_consensus_forgetful() */
    uint16_t forked;                    /* see pl_consensus_forked() */
    struct pl_receipt receipts[PL_CONSENSUS_PEERS_MAX];
    struct pl_log_status log;
    uint64_t term;
    uint64_t safe_entry;       /* the log here reaches this entry after any restart */
    uint64_t confirmed_ns;     /* see pl_consensus_confirmed() */
    struct pl_members members; /* as of what is applied */
    bool leads;
    bool whole;              /* false: its state is still copied */
    uint32_t copied_percent; /* then: how much of it is here */
    bool full;
    enum pl_shard_health health;
    uint64_t modules_hash; /* pl_shard_catalog_modules() */
    bool lacks_modules;    /* those of the cluster's catalog do not load here */
    uint64_t current_ns;   /* a follower has applied all that it knew to be committed at this time */
    struct pl_maintenance_stats maintenance;
    struct pl_cross_group_stats cross_group;
    pl_feature_set features; /* enabled (base/feature.h) */
};
/** Shard's thread. */
struct pl_shard_stats pl_shard_stats(const struct pl_shard *shard);

#endif
