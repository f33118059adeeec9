/* SPDX-License-Identifier: MIT */
#ifndef PL_TESTS_SIMULATOR_RING_H
#define PL_TESTS_SIMULATOR_RING_H

#include "machines.h"

#include "daemon/forward/token_route.h"
#include "daemon/membership/roll_call.h"
#include "daemon/rpc/retry_queue.h"
#include "engine/execute/direct.h"
#include "engine/execute/wait.h"
#include "engine/move/move.h"
#include "engine/records/progress.h"
#include "engine/shard/backup/barrier.h"
#include "engine/shard/ring/ring.h"
#include "node/replica/role.h"
#include "node/router/router.h"
#include "protocol/peer/rpc_frames.h"

#include <stdlib.h>

/**
 * A ring of four to seven machines (machines.h) with real shards, routers, rosters, boards and the planner. Only what has
 * threads or sockets in a server is played here:
 *
 *     ring_nodes.c     what a node does in each tick: status, metadata, its replicas, the planner's next step
 *     ring_server.c    a node's routers, which run the operations that it is sent
 *     ring_clients.c   clients on all nodes, and what their answers must be
 *     ring_forward.c   how their nodes route, and keep their watermarks
 *     ring_tellers.c   more clients, with transactions, functions and trigger steps on a few accounts
 *     ring_reactions.c tellers that act at once on what the others do
 *     ring_calls.c     the operations that those stand for
 *     ring_direct.c    their functions as direct runs, which may wait
 *     ring_history.c   their requests and the accounts' versions, which must have a serial order
 *     ring_indexes.c   what must be true of global indexes
 *     ring_claims.c    what must be true of unique ones
 *     ring_snapshots.c functions that read one state of a ring with one group
 *     ring_schedule.c  scheduled calls, and what must be true of them
 *     ring_schema.c    changes of tables
 *     ring_barrier.c   barriers for backups
 *     ring_copies.c    old copies of a node's directory, and what must be true of their admission
 *     ring_archive.c   an archiver, and in ring_restore.c what must be true of its restores
 *     ring_truth.c     what the groups have committed, and what must be true of it
 *     ring_run.c       faults and operators
 *     ring_rest.c      what must be true in the end
 */
enum {
    RING_PARTITIONS = 8,
    RING_CLIENTS = 6,
    RING_COUNTERS = 4 * RING_CLIENTS,
    RING_RECORDS_MAX = 16, /* in one reply */
    RING_OLD_RPCS = 64,
    RING_PARTS_MAX = 2 * RING_PARTITIONS,
    RING_GROUPS_MAX = 256,
    RING_VERSIONS_MAX = 4096,
    RING_VOTERS = 3,
    RING_NOBODY = RING_GROUPS_MAX,

    RING_TELLERS = 24,
    RING_BUSY_TELLERS = 4, /* the first ones. The others only react */
    RING_BRANCHES = 6,     /* partition keys of the accounts */
    RING_BRANCH_ACCOUNTS = 5,
    RING_ACCOUNTS = RING_BRANCHES * RING_BRANCH_ACCOUNTS,
    RING_REGISTERS =
        RING_ACCOUNTS + RING_PARTITIONS, /* after the accounts, a trigger's progress in each partition */
    RING_REQUESTS_MAX = 4096,
    RING_KEYSPACES_MAX = 512,
    RING_PREPARES_MAX = 64,
    RING_UNREAD = -1,
};

#define RING_COUNTERS_TABLE "Counters"
#define RING_ACCOUNTS_TABLE "Accounts"
#define RING_CALLS_TABLE    "Calls"
#define RING_FATES_TABLE    "Fates"
#define RING_SCRATCH_TABLE  "Scratch" /* comes and goes; only the replicas' own checks look at it */

enum ring_note {
    RING_STATUS,
    RING_METADATA,
    RING_GROUP_RPC,
    RING_REQUEST,
    RING_REPLY,
    RING_CALL,
    RING_RESULT,
    RING_REFUSAL
};

/** How often things have happened. X(name, description) */
#define RING_EVENT_MAP(X)                                                                                    \
    X(MS, "milliseconds")                                                                                    \
    X(SPREAD_MS, "milliseconds with faults and data in several groups")                                      \
    X(WRITES, "writes")                                                                                      \
    X(READS, "reads")                                                                                        \
    X(SCANS, "scans and counts")                                                                             \
    X(RECORDS, "stream records")                                                                             \
    X(TRIMMED_STREAMS, "streams that were trimmed past their reader")                                        \
    X(TOKENS, "transactions with a token")                                                                   \
    X(HOME_COMMITS, "requests that succeeded where a pointer had led them")                                  \
    X(MET_POINTERS, "requests that met a pointer without having asked for it")                               \
    X(HOME_WRITES, "tokens that were stored behind a pointer")                                               \
    X(HOME_IN_CRASH, "such tokens while a node was down")                                                    \
    X(HOME_IN_CUT, "such tokens while a link was cut")                                                       \
    X(HOME_IN_MOVE, "such tokens while their group took part in a move")                                     \
    X(HOME_IN_SKEW, "such tokens by a wrong clock")                                                          \
    X(HOME_UPGRADED, "such tokens in a ring that had committed without the feature")                         \
    X(HOME_RESTORED, "such tokens in restores")                                                              \
    X(OWN_WRITES, "commits across groups that wrote the coordinator's own items")                            \
    X(OWN_IN_CRASH, "such commits while a node was down")                                                    \
    X(OWN_IN_CUT, "such commits while a link was cut")                                                       \
    X(OWN_IN_MOVE, "such commits while their group took part in a move")                                     \
    X(OWN_IN_SKEW, "such commits by a wrong clock")                                                          \
    X(OWN_UPGRADED, "such commits in a ring that had committed without the feature")                         \
    X(OWN_RESTORED, "such commits in restores")                                                              \
    X(LARGE_COMMITS, "functions and steps that have committed up to 10,000 writes")                          \
    X(CLAIMS, "claims of unique values that were stored")                                                    \
    X(SHARED_CLAIMS, "of them with several owners, after a fill")                                            \
    X(WHOLE_SCANS, "scans of one state")                                                                     \
    X(OUTDATED_SCANS, "scans that met a write")                                                              \
    X(SNAPSHOTS, "functions that have read a table and its global index in one snapshot")                    \
    X(SCHEDULED, "scheduled calls")                                                                          \
    X(UNSCHEDULED, "of them replaced or cancelled")                                                          \
    X(DEAD_CALLS, "of them left as dead letters")                                                            \
    X(IDLE_RUNS, "runs of scheduled calls whose item had changed")                                           \
    X(DUPLICATES, "writes that a unique index has refused")                                                  \
    X(PREPARES, "lock records")                                                                              \
    X(SHARED_PREPARES, "of them with amounts to add")                                                        \
    X(MOVED_AMOUNTS, "such records that were copied in a move")                                              \
    X(REORDERED_ADDS, "ADDs that took effect after one that was decided later")                              \
    X(COMMITS, "commits across groups")                                                                      \
    X(COMMITTED, "requests that have written accounts")                                                      \
    X(ACCOUNT_READS, "consistent reads of accounts")                                                         \
    X(HELD_READS, "reads that have waited for a lock")                                                       \
    X(CANCELLED, "transactions whose condition failed")                                                      \
    X(REPEATED_TOKENS, "tokens that were answered again")                                                    \
    X(FUNCTIONS, "commits of functions")                                                                     \
    X(DIRECT_CALLS, "of them in direct runs")                                                                \
    X(DIRECT_RERUNS, "direct runs that were repeated after a wait for a lock")                               \
    X(WAKE_UPS, "parked calls that were woken")                                                              \
    X(INTERRUPTIONS, "waiting calls that were interrupted")                                                  \
    X(RESERVATIONS, "conflicts that left a reservation")                                                     \
    X(STEPS, "steps of a trigger")                                                                           \
    X(UNCONFIRMED, "requests that took effect without their client knowing")                                 \
    X(EXPIRED_WAITS, "requests that waited in vain")                                                         \
    X(MOVED_RECORDS, "records of locks, commits and queues that were copied in a move")                      \
    X(QUEUED, "queued records of index entries")                                                             \
    X(INDEXES, "global indexes that several groups have filled")                                             \
    X(CALM, "seeds without faults")                                                                          \
    X(SPARE_REQUESTS, "answers through a node without a replica")                                            \
    X(NEARBY_READS, "reads at another node that does not lead")                                              \
    X(OWN_READS, "eventual reads of a write that their node has acknowledged")                               \
    X(OWN_READS_AFTER_START, "of them where the node has restarted in between")                              \
    X(CROSSINGS, "writes of counters that have crossed groups")                                              \
    X(STALE_ROUTES, "requests for a partition that was not there")                                           \
    X(ONE_GROUP, "seeds with one group")                                                                     \
    X(VERSIONS, "versions of the metadata")                                                                  \
    X(PLACED, "replicas placed")                                                                             \
    X(RETIRED, "replicas retired")                                                                           \
    X(VOTES, "changes of the members")                                                                       \
    X(TRANSFERS, "transfers of the lead")                                                                    \
    X(FOUNDED, "groups founded")                                                                             \
    X(DISSOLVED, "groups removed")                                                                           \
    X(GATHERED, "returns to one group")                                                                      \
    X(MOVES, "moves")                                                                                        \
    X(ORDERED, "moves that an operator ordered")                                                             \
    X(CANCELS, "moves cancelled")                                                                            \
    X(ABORTS, "moves aborted")                                                                               \
    X(TRIMMED_LOGS, "copies that began again, because the source's log was trimmed")                         \
    X(COPY_FAILOVERS, "failovers while a partition was copied")                                              \
    X(HANDOFF_FAILOVERS, "failovers during a handoff")                                                       \
    X(FREEZES, "leaders that were paused with their clocks")                                                 \
    X(ASKED_DEPOSED, "requests that a deposed leader got")                                                   \
    X(PAIR_CUTS, "cuts between two nodes")                                                                   \
    X(OLD_RPCS_SENT, "RPCs between groups that came again much later")                                       \
    X(SCHEMA_CHANGES, "schema changes")                                                                      \
    X(SCHEMA_IN_MOVES, "schema changes during a move")                                                       \
    X(BACKFILLS, "backfills that several groups have ended")                                                 \
    X(BARRIERS, "barriers that were accepted")                                                               \
    X(BARRIERS_IN_MOVES, "barriers that were accepted during a move")                                        \
    X(BROKEN_BARRIERS, "barriers that failed")                                                               \
    X(RESTORES, "restores from an archive")                                                                  \
    X(ARCHIVE_GAPS, "gaps in an archive")                                                                    \
    X(GONE, "nodes that no longer counted as missing")                                                       \
    X(RETURNS, "nodes that returned after that")                                                             \
    X(CRASHES, "crashes")                                                                                    \
    X(AIMED_RESTARTS, "of them with a start at once, after a reply or beside a slow leader")                 \
    X(TORN_CHANGES, "crashes while the metadata or a replica changed")                                       \
    X(FULL_DISKS, "writes that a full disk refused")                                                         \
    X(DEATHS, "long absences")                                                                               \
    X(LOST_DISKS, "machines replaced by name")                                                               \
    X(OLD_COPIES, "old copies that were put back")                                                           \
    X(REFUSED_COPIES, "of them that were refused")                                                           \
    X(ADMITTED_COPIES, "of them that no reachable node could tell from the newest")                          \
    X(DRAINS, "drains")                                                                                      \
    X(REMOVED, "removed nodes that noticed it")

enum ring_event {
#define RING_EVENT_NAME(name, description) RING_##name,
    RING_EVENT_MAP(RING_EVENT_NAME)
#undef RING_EVENT_NAME
        RING_EVENTS
};

/** A node's way to one group, whether it has a replica of it or not. */
struct ring_port {
    struct ring_node *node;
    uint16_t group;
    struct pl_role role;
    struct pl_group_report lead; /* that was announced last */
    struct pl_router *router;    /* NULL until there is a replica */
    struct pl_router *observer;  /* the simulator of regions reads with it, unconfirmed */
    uint64_t mute_term;          /* in which the replica was deposed, and had nothing left to answer */
    bool has_applied;            /* more, in this round */
    uint64_t release_ms;         /* until then the router keeps its snapshot, as in a long turn of a loop */
    uint64_t watched[RING_COUNTERS]; /* what ring_clients_watch_source() has read from this replica */
    struct ring_served *served, *dropped;
    struct pl_snapshot *pinned; /* for ring_snapshots.c; NULL until it needs one */
    struct ring_dispatcher *dispatcher, *dropped_dispatcher; /* for ring_schedule.c; the same */
};

/** The beginning of what ring_server_begin() keeps with an operation. */
struct ring_errand {
    /** The operation has its reply. It is not called if the replica is closed first. */
    void (*finish)(struct ring_errand *errand, const struct pl_operation *op);
    struct ring_port *port;
    struct pl_commit commit;
    struct pl_read_set read_set;
};

struct ring_node {
    struct machine *machine;
    char zone[2];
    uint8_t groups;         /* that it should lead */
    bool has_set_groups;    /* as with --groups */
    bool is_dead;           /* it is not started again while there are faults */
    bool is_excluded;       /* it has found that it was removed */
    uint64_t deaf_until_ms; /* it takes no metadata, so that its routes go stale */

    /* Its clients remember these when it restarts. */
    uint64_t acknowledged[RING_COUNTERS]; /* the highest value of each that a client was told of here */
    uint64_t acknowledged_run;            /* in which it has last done so; 0: never */
    uint32_t last_raised;                 /* that counter */

    /* Since its start. */
    uint64_t run, start_entry, start_version, sent, tick_ms;
    uint64_t heard[MACHINES_MAX + 1]; /* the number of each machine's last status */
    struct pl_roster roster;
    struct pl_roll_call_admission admission;
    struct pl_vote_guard guard;
    uint32_t testimony_count; /* as of the last tick */
    struct pl_testimony testimonies[2 * PL_RING_HELD_MAX];
    struct pl_buf received; /* metadata */
    struct ring_port *ports[RING_GROUPS_MAX];
    struct pl_hot_keys_set hot_keys;
    struct pl_planner_step last_step; /* of the meta group */
};

/** In front of an operation, and of its reply. */
struct ring_envelope {
    uint32_t client;
    uint16_t group;
    uint64_t request;
    uint64_t term;  /* of the leader that it is for, or PL_RPC_ANY_TERM; 0: it is no RPC */
    uint64_t entry; /* the watermark, and in the reply what is applied */
    uint64_t reply_term;
    enum pl_outcome outcome;
};

/** One client raises it. */
struct ring_counter {
    uint64_t hash; /* of its key */
    uint16_t partition;
    uint64_t least, most; /* the highest that any reply has shown, and that it can have reached */
    uint64_t streamed;    /* the value in its last stream record that was read */
    bool may_skip;        /* later records were trimmed */
    bool is_verified;     /* a consistent read was answered */
};

struct ring_client {
    struct pl_operation op;
    enum ring_task {
        RING_IDLE,
        RING_RAISING,
        RING_GETTING,
        RING_SCANNING,
        RING_COUNTING,
        RING_TAILING,
        RING_SCRIBBLING
    } doing;
    struct ring_node *home;
    uint32_t counter;    /* the key that it asks about */
    uint16_t first, end; /* the partitions that it was sent for last */
    uint64_t request;    /* 0: it waits to be sent again */
    uint64_t version;    /* of the metadata that it was routed by */
    uint64_t due_ms;
    uint32_t refusals;
    uint32_t rereads; /* so many of its next requests read what its node has acknowledged last */
    bool is_routed, is_nearby;
    struct pl_forward forward;
    struct pl_buf reply;
    uint64_t crossings, index_crossings; /* that the reply makes the watermark cover; 0: none */
    uint64_t at_least[RING_COUNTERS];    /* what the answers must be */
    struct ring_row {
        uint64_t counter, value;
    } rows[RING_COUNTERS + 1];
    uint32_t row_count;
};

/** What a teller asks for, however often it is sent. Its number is its place in the history, from 1 on. */
struct ring_request {
    enum ring_kind {
        RING_UPDATE,
        RING_TRANSACT_WRITE,
        RING_FUNCTION, /* one run: its reads, and its commit */
        RING_STEP,
        RING_TRANSACT_GET, /* from here on they only read */
        RING_GET,          /* and from here on in one place */
        RING_QUERY,
        RING_SNAPSHOT, /* of a barrier */
    } kind;
    int16_t reads[RING_REGISTERS];  /* the version that it has seen or requires, or RING_UNREAD */
    uint8_t writes[RING_REGISTERS]; /* how many versions it adds */
    uint16_t bulk, stored_bulk; /* further items that it puts, all over the ring; those that were committed */
    bool has_token;
    bool has_own_items; /* they were written with its COMMIT record */
    bool only_adds;     /* its writes may share their locks, so they need not be in the serial order */
    bool has_succeeded, has_effects, is_ordered;
    uint32_t handoffs;                  /* of the ring, when it began */
    uint32_t open_sends;                /* that were not refused */
    uint64_t begun, decided, cancelled; /* moments of the history; 0: none */
    uint64_t begun_ms;
    int16_t failed_at
        [RING_ACCOUNTS]; /* once cancelled: the versions on which conditions have failed; 0: none has */
};

/** Version 0 of a register is its absence. */
struct ring_history {
    struct ring_request requests[RING_REQUESTS_MAX];
    uint16_t count;
    uint64_t moment;
    uint32_t just_written; /* a bit for each account that has got a version in this millisecond */
    uint16_t last_writer;  /* of an account, in the change that is noted now; 0: none */
    uint16_t half_written; /* a request that has just had its first effect; 0: none */
    struct ring_register {
        int16_t shown_version; /* the highest that an unvalidated get has returned */
        int16_t version;
        uint64_t writer_sum;
        uint16_t writers[2 * RING_REQUESTS_MAX]; /* by version */
    } registers[RING_REGISTERS];
};

struct ring_read {
    uint16_t account;
    bool is_range; /* a query of its branch */
};

/** One operation of a request, in a note. A read set follows it, on its way to a commit or back from a read. */
struct ring_call {
    struct ring_envelope envelope;
    uint64_t sent_ms;
    uint16_t request;
    enum pl_operation_name name;
    uint16_t account; /* GET, QUERY */
    uint16_t partition;
    uint32_t epoch; /* 0: it is not routed */
    bool uses_index, waits_for_locks;
    bool
        is_unvalidated; /* a get whose answer stays out of the read set. The function then gets the item again */
    bool is_repeated; /* after a success */
    /* It scans and counts the partitions of `reads`, between two rounds of versions. */
    bool scans, asks_version, counts;
    struct pl_commit_history history;
    struct pl_token_route token;

    /* Of a function. */
    struct ring_read reads[3];
    uint32_t read_count;
    bool is_direct;          /* the shard runs it, so its reads are no calls of their own */
    uint32_t wait_ms;        /* 0: it does not wait */
    int16_t awaited_version; /* of the account of its first read */

    /* On the way back. */
    int rc;
    bool needs_worker, is_interrupted;
    uint16_t token_home;
    uint64_t stamp_ms, scan_version;
    int16_t versions[RING_ACCOUNTS];
};

struct ring_teller {
    struct ring_node *home;
    struct ring_call call; /* `request` 0: it is idle. `envelope.request` 0: it waits to be sent again */
    uint64_t due_ms;
    uint32_t sends;
    uint16_t acknowledged; /* a request whose effects are looked for in the next millisecond */

    /* Of a function. */
    uint32_t next_read;
    struct pl_buf read_set;
    uint64_t scan_versions[3]; /* for each of `call.reads` */
    int64_t uncounted_rows[3]; /* the same: those of the scan, minus the count */
};

struct ring_indexes {
    /* The newest version that an entry has had, by index id, account and the entry's partition. */
    int16_t versions[RING_KEYSPACES_MAX][RING_ACCOUNTS][RING_PARTITIONS];
    uint32_t lasting_id, filling_id; /* of the accounts' indexes; 0: none */
    uint32_t unique_id;              /* the same */
    int16_t to_fill[RING_ACCOUNTS];  /* the versions when that was added */
};

/** One change at a time is asked for. */
struct ring_schema {
    const struct ring_schema_change *change; /* the last one */
    struct ring_node *node;                  /* where it waits; NULL: it does not */
    bool is_acknowledged, is_checked;
    uint64_t due_ms;
    uint32_t pause_ms;  /* at most, between two; 0: there are none but the first */
    uint32_t stream_id; /* of the counters; 0: they are not created yet */
    bool has_accounts;  /* and all other tables that last */
};

/** One at a time is under way. */
struct ring_barrier {
    struct ring_part {
        enum { RING_PART_ASKED, RING_PART_WAITING, RING_PART_DONE } state; /* in this round */
        uint16_t group, leader;
        struct replica *replica; /* that keeps `barrier` */
        struct pl_shard_barrier barrier;
        uint64_t due_ms, catalog_version;
        struct replica_grounds grounds; /* of its replica, at the snapshot */
    } parts[RING_PARTS_MAX];
    uint32_t count; /* 0: none is under way */
    enum { RING_BLOCK, RING_CATCH_UP, RING_TAKE, RING_UNBLOCK } round;
    struct ring_request *request;
    uint64_t index_sum, claim_sum;
    struct ring_prepares {
        struct pl_lock_id ids[RING_PREPARES_MAX];
        uint32_t count;
    } locked, committed; /* by the snapshots' LOCK and COMMIT records */
    struct {
        uint16_t group, claims;
        uint64_t effects;
    } taken[RING_PARTITIONS];
    bool is_mixed, is_lagging, has_failed;
    uint64_t due_ms;
    uint32_t pause_ms; /* at most, between two; 0: there is only the last one */
};

/** As of the newest entry that any replica has applied. */
struct ring_group {
    uint64_t entry, term;
    uint64_t data_entry;   /* the last one that a barrier would have held back */
    uint64_t gained_entry; /* with its last new partition */
    struct pl_members members;
    struct pl_tables *tables;
    struct pl_move move;
};

struct ring_partition {
    uint16_t owner; /* or RING_NOBODY */
    uint32_t epoch;
    uint64_t sequence, catalog_version;
    uint64_t effects;     /* that its owners have applied to it */
    uint64_t digest;      /* at the handoff; 0: not taken yet */
    uint32_t whole_epoch; /* of the last move whose target had all of that */
    uint64_t position;    /* of the clients, in the counters' stream */
    bool is_trimmed;      /* past that */
};

/** One at a time exists. */
struct ring_copy {
    struct ring_node *node; /* NULL: there is none */
    uint16_t number;
    uint64_t due_ms, put_back_ms; /* 0: it is not put back yet */
    struct ring_witness {
        uint64_t run;
        bool was_unreachable;
        uint64_t entries[RING_VERSIONS_MAX]; /* that it has seen the node's replicas have, by their ids */
    } witnesses[MACHINES_MAX + 1];
};

struct ring {
    struct machines machines;
    struct ring_node nodes[MACHINES_MAX + 1]; /* by their places */
    struct ring_client clients[RING_CLIENTS];
    struct ring_counter counters[RING_COUNTERS];
    struct ring_teller tellers[RING_TELLERS];
    struct ring_history history;
    struct ring_indexes indexes;
    uint16_t branch_partitions[RING_BRANCHES];
    struct ring_schema schema;
    struct ring_barrier barrier;
    struct ring_copy copy;
    struct ring_archive *archive;        /* NULL: this run has none */
    uint64_t replace_after_ms, found_ms; /* from then on the operator asks for `ring on` */
    uint32_t think_ms, scribble_bytes;
    bool has_ballast;      /* the table of scribbles stays as it is */
    uint32_t ballast_left; /* so many more of them are new items that stay */
    bool has_shared_adds;  /* the variant RING_SHARED_ADDS */
    bool has_faults;       /* other than uneven speeds */
    bool is_uneven;        /* the variant RING_UNEVEN */
    uint32_t teller_think_ms, hot_branches;
    uint32_t readers;    /* of 8 requests of busy tellers, so many are drawn as transactions that only read */
    uint32_t late_ms;    /* at most, until a router turns to a read that has waited for locks */
    uint32_t just_shown; /* 1 + a counter of which a reply has just shown a new value; 0: none */
    struct ring_node *just_acknowledged; /* has told a client of its write in this millisecond; NULL: none */
    uint64_t next_wait_ms;               /* no waiting call begins before it */
    struct pl_wait_counts wait_counts;
    uint64_t calm_ms;         /* what is sent from then on must succeed */
    uint64_t abandoned_ms[2]; /* when tellers last lost track of a reservation, the newest first */
    uint32_t long_turn_ms;    /* see struct ring_port */
    uint32_t torn;            /* of 1000 changes of the metadata or a replica, the power goes in so many */
    bool is_resting;          /* clients only verify */
    bool is_silent;           /* not even that */
    bool has_scans;           /* the functions that only read scan */
    bool has_bulk;            /* some functions and steps are large */
    bool has_claims;          /* the variant RING_UNIQUE */
    bool has_schedule;        /* the variant RING_SCHEDULE */
    bool has_backup;          /* a barrier was accepted since then */
    bool has_old_commits;     /* across groups, without PL_FEATURE_RING_TRANSACTIONS */
    uint32_t handoffs;
    uint64_t requests;
    struct pl_buf old_rpcs[RING_OLD_RPCS];
    /* For so long no RPC between groups arrives, and one client fills the log of a move's source. */
    uint64_t flood_until_ms;
    uint16_t flooded;         /* or RING_NOBODY */
    uint64_t outage_until_ms; /* for so long one group gets no RPCs from the others */
    uint16_t unreachable;
    uint16_t transacting; /* a group that has just applied a step of a transaction, or RING_NOBODY */
    uint16_t last_moved;  /* a partition */
    uint16_t stepped;     /* a group whose move has just taken a step, or RING_NOBODY */
    uint64_t events[RING_EVENTS];

    /* What all nodes together have seen. */
    struct pl_ring newest;
    uint64_t catalogs[RING_VERSIONS_MAX]; /* the digests of their tables */
    struct {
        uint16_t node, group;
        bool is_retired;
        bool was_opened;
    } replicas[RING_VERSIONS_MAX];
    bool may_leave[RING_VERSIONS_MAX]; /* by node numbers: it was drained or replaced */
    struct ring_group groups[RING_GROUPS_MAX];
    uint16_t last_group;
    struct ring_partition partitions[RING_PARTITIONS];
};

#define RING_FAIL(ring, format, ...)                                                                         \
    MACHINES_FAIL(&(ring)->machines, "at %llu ms " format, (unsigned long long)(ring)->machines.now_ms,      \
                  ##__VA_ARGS__)

static inline struct ring *ring_of(const struct machine *machine)
{
    return pl_container_of(machine->all, struct ring, machines);
}

static inline struct ring_node *ring_node_of(const struct machine *machine)
{
    return &ring_of(machine)->nodes[machine->place];
}

/** The machine that has, or had, this number. */
static inline struct ring_node *ring_place_of(struct ring *ring, uint16_t number)
{
    return &ring->nodes[(number - 1) % ring->machines.count + 1];
}

/** Whether its tables need PL_FEATURE_NEWEST. */
static inline bool ring_has_new_tables(const struct ring *ring)
{
    return ring->has_claims || ring->has_schedule;
}

static inline uint64_t ring_chance(struct ring *ring, uint64_t n)
{
    return machines_chance(&ring->machines, n);
}

static inline struct ring_node *ring_any_node(struct ring *ring)
{
    return &ring->nodes[1 + ring_chance(ring, ring->machines.count)];
}

/* ring_nodes.c */

/** Call the first after a machine has started, and the second instead of machine_crash(). */
void ring_node_begin(struct ring_node *node);
void ring_node_crash(struct ring_node *node);
void ring_node_opened(struct replica *replica);
void ring_node_publish_role(struct replica *replica, const struct pl_shard_role *role);
void ring_node_turned(struct replica *replica);
void ring_node_noted(struct machine *machine, uint16_t from, struct pl_bytes note);
/** Each millisecond, while it runs. */
void ring_node_pass_ms(struct ring_node *node);
/** At once, if it is for the node itself. */
void ring_node_send(struct ring_node *node, uint16_t to, const struct pl_buf *note);
/** The replica that leads and is in touch with a majority; NULL: none. */
struct replica *ring_find_leader(struct ring *ring, uint16_t group);
/** Give it to the meta group's leader. True: that has taken it. */
bool ring_order(struct ring *ring, struct pl_planner_order order);
/** One of the last RPCs between groups comes again. */
void ring_repeat_old_rpc(struct ring *ring);

/* ring_server.c */

struct ring_port *ring_port_of(struct ring_node *node, uint16_t group);
void ring_server_opened(struct replica *replica);
void ring_server_closing(struct replica *replica);
void ring_server_finished(struct replica *replica, struct pl_operation *op);
/** Each millisecond, while the node runs. */
void ring_server_pass_ms(struct ring_node *node);
/** True if the replica has an operation that it has not answered. */
bool ring_server_is_busy(const struct replica *replica);
/** The node has ended. */
void ring_server_end(struct ring_node *node);
void ring_server_serve(struct ring_node *node, uint16_t from, const struct ring_envelope *envelope,
                       struct pl_bytes request);
void ring_server_call(struct ring_node *node, uint16_t from, const struct ring_call *call,
                      struct pl_bytes read_set);
/** An operation for the port's replica, with `size` zeroed bytes that begin with `*errand`. ring_server_run() must follow. */
struct pl_operation *ring_server_begin(struct ring_port *port, enum pl_operation_name name, size_t size,
                                       struct ring_errand **errand);
void ring_server_run(struct pl_operation *op);
/** The node has a replica of the meta group. ring_schema_answered() follows, unless that is closed. */
void ring_server_change_schema(struct ring_node *node, enum pl_operation_name name, const char *table,
                               const char *definition);

/* ring_clients.c */

/** 0 if the item lacks it. */
uint64_t ring_number_in(struct pl_item item, const char *name);
void ring_read_item(struct pl_operation *op, const char *json);

/** A consistent read has shown it since the clients rest, and its stream was read up to that. */
bool ring_counter_is_verified(const struct ring_counter *counter);

void ring_clients_init(struct ring *ring);
void ring_clients_deinit(struct ring *ring);
/** The node has ended. */
void ring_clients_end(struct ring_node *node);
void ring_clients_take_reply(struct ring *ring, const struct ring_envelope *envelope, struct pl_bytes reply);
void ring_clients_pass_ms(struct ring *ring);
/** Its replica has applied more. If that gives a partition away, read from it directly. */
void ring_clients_watch_source(struct ring_port *port);

/* ring_forward.c */

/** Send the client's operation where its node would. False: no leader is known, so nothing was sent. */
bool ring_forward_send(struct ring *ring, struct ring_client *client);
/** Its node learns from the reply, and gives it to the operation. Returns its result. */
int ring_forward_take_reply(struct ring *ring, struct ring_client *client,
                            const struct ring_envelope *envelope, struct pl_bytes reply);

/* ring_tellers.c */

void ring_tellers_deinit(struct ring *ring);
/** A node is about to send this reply, which may never arrive. */
void ring_tellers_note_reply(struct ring *ring, const struct ring_call *call);
void ring_tellers_take_result(struct ring *ring, const struct ring_call *call, struct pl_bytes read_set);
void ring_tellers_pass_ms(struct ring *ring);
/** Make an idle teller get, query or update the account at once. */
void ring_teller_ask(struct ring *ring, struct ring_teller *teller, enum ring_kind kind, uint16_t account);
/** Make an idle teller call a function that waits for one of the account's next versions. */
void ring_teller_wait_for(struct ring *ring, struct ring_teller *teller, uint16_t account);

/* ring_reactions.c */

/** Each millisecond, before the tellers act. */
void ring_reactions_pass_ms(struct ring *ring);
/** True if a teller's request has had an effect elsewhere, and has yet to write in the branch that begins with account `first`. */
bool ring_branch_lacks_write(const struct ring *ring, uint16_t first);

/* ring_calls.c */

/** What an operation points to. */
struct ring_call_memory {
    struct ring_call call;
    struct pl_commit commit;
    struct pl_read_set read_set;
    struct pl_progress_update step;

    /* Of a direct call. */
    struct ring *ring;
    struct pl_direct_runner runner;
    struct pl_wait wait;
    uint32_t overdue_ms; /* for so long it has stayed parked without a reason */
};

/** The partition whose leader a write or a transaction is sent to. */
uint16_t ring_call_coordinator(const struct ring *ring, uint16_t request);
/** Make the operation of `memory->call`, as a codec or a worker would. False: the replica lacks the accounts. */
bool ring_call_build(const struct replica *replica, struct ring_call_memory *memory, struct pl_operation *op);
/** Make a GET ask for the account, or a QUERY for its branch. */
void ring_call_ask_to_read(struct pl_operation *op, uint16_t account, bool uses_index);
/** Give a function's commit the writes of its request. */
void ring_call_add_writes(const struct ring *ring, uint16_t request, const struct pl_tables *tables,
                          struct pl_operation *op);
/** Note the version of an account that was read. */
void ring_call_take_item(struct ring_call *call, struct pl_item item);
/** Put the reply into `memory->call`. */
void ring_call_conclude(struct ring_call_memory *memory, const struct pl_operation *op);

/* ring_direct.c */

/** Let the shard run the CALL `op`, whose commit is `memory->commit`. */
void ring_direct_prepare(struct ring_call_memory *memory, const struct machine *machine,
                         struct pl_operation *op);
/** Each millisecond in which the replica has a waiting call: it must be woken once its account has changed. */
void ring_direct_watch(struct ring_call_memory *memory, const struct replica *replica);

/* ring_history.c */

/** NULL: the history is full. */
struct ring_request *ring_history_begin(struct ring *ring, enum ring_kind kind);
/** It has succeeded or had an effect at any replica, so what begins from now on comes after it. */
void ring_history_decide(struct ring *ring, struct ring_request *request);
/** Its conditions have failed on these versions, by accounts. That is a read, which needs its place in the order too. */
void ring_history_cancel(struct ring *ring, struct ring_request *request, const int16_t *versions);
/** The account that an item or an index entry belongs to; RING_ACCOUNTS if it is of another table. */
uint16_t ring_account_of(struct pl_item item);
/** The owner of the partition has applied this PUT. */
void ring_history_note(struct ring *ring, struct pl_bytes key, struct pl_bytes value);
/** An unvalidated get has returned this version. A turn's replies come before its entries are noted, so the check follows the turn. */
void ring_history_show(struct ring *ring, uint16_t account, int16_t version);
void ring_history_check_shown(struct ring *ring);
/** The last version that the request has given the register; 0: none. */
int16_t ring_history_version_of(const struct ring *ring, uint16_t request, uint16_t reg);
/** When nothing is under way any more. */
void ring_history_check(struct ring *ring);

/* ring_indexes.c */

/** The owner of the partition has applied this PUT of an entry. */
void ring_indexes_note(struct ring *ring, struct pl_bytes key, struct pl_bytes value);
/** The meta group has applied a new catalog. */
void ring_indexes_follow(struct ring *ring, const struct pl_tables *tables);
/** Whether the index has had an entry for this version of the account, or for a later one. */
bool ring_index_has(const struct ring *ring, uint32_t id, uint16_t account, int16_t version);
/**
 * The hashes of the entries that the items of a partition should have in active global indexes, minus those of the entries that
 * it has. Over all partitions that is 0. `accounts` gets the versions of its accounts.
 */
uint64_t ring_indexes_sum(struct replica *replica, uint16_t partition, int16_t *accounts);

/* ring_claims.c */

/** The owner of the partition has applied this PUT of a claim. */
void ring_claims_note(struct ring *ring, uint16_t group, struct pl_bytes key, struct pl_bytes value);
/** The encoded key of the only owner in a claim's record. */
struct pl_bytes ring_claim_owner(struct pl_bytes value);
/** As ring_indexes_sum(), for the claims of active indexes. */
uint64_t ring_claims_sum(struct replica *replica, uint16_t partition);

/* ring_snapshots.c */

void ring_snapshots_pass_ms(struct ring *ring);

/* ring_schedule.c */

/** Each millisecond in which the replica's node runs. */
void ring_schedule_pass_ms(struct replica *replica);
/** The port's dispatcher has submitted a call. */
void ring_schedule_take_call(struct ring_port *port, struct pl_operation *call);
/** Whether `op` was a get of the dispatcher, which now has it back. */
bool ring_schedule_finished(struct replica *replica, struct pl_operation *op);
void ring_schedule_free(struct ring_dispatcher *dispatcher);
/** Whether the partition has a call that is no dead letter. */
bool ring_schedule_is_pending(struct replica *owner, uint16_t partition);
/** Once none has: each call was run once, or else cancelled, or is a dead letter. */
void ring_schedule_check(struct ring *ring, struct replica *const owners[RING_PARTITIONS]);

/* ring_schema.c */

void ring_schema_pass_ms(struct ring *ring);
void ring_schema_answered(struct ring *ring, const struct pl_operation *op);
/** What was acknowledged holds at each owner. */
void ring_schema_check(struct ring *ring);

/* ring_barrier.c */

void ring_barrier_pass_ms(struct ring *ring);
/** A COMMIT record was just applied, and its resolves have not left yet. */
void ring_barrier_aim(struct ring *ring);
void ring_barrier_closing(struct replica *replica);

/* ring_copies.c */

void ring_copies_pass_ms(struct ring *ring);
/** The newest directory returns, and the copy is deleted. */
void ring_copies_end(struct ring *ring);
/** `witness` has seen that a replica of node `number` has the log up to `entry`. */
void ring_copies_note(struct ring_node *witness, uint16_t number, uint16_t replica, uint64_t entry);
/** `witness` keeps out this run of `node`, which must be an old copy. */
void ring_copies_refuse(struct ring_node *witness, struct ring_node *node, uint64_t run);
/** The roll call has admitted the node. False: it was an old copy, and has ended. */
bool ring_copies_admit(struct ring_node *node);

/* ring_truth.c */

void ring_truth_init(struct ring *ring);
void ring_truth_deinit(struct ring *ring);
/** Whether a partition is outside the meta group. */
bool ring_is_spread(const struct ring *ring);
/** Check the entries that this replica is the first to have applied. */
void ring_truth_follow(struct replica *replica, const struct pl_shard_role *role);
/** The replica's records agree with each other and with its counts. Its group is in no move. */
void ring_truth_verify(struct replica *replica);
/** Of the records that move with the partition, and of its counts. 0: there are none. */
uint64_t ring_truth_digest(struct replica *replica, uint16_t partition);

/* ring_rest.c */

/** What is not yet as it should be after the faults have stopped; NULL: nothing. */
const char *ring_find_unrest(struct ring *ring);
/** Once there is none: no replica has a record that it should not have. */
void ring_check_remains(struct ring *ring);
/** What is still under way between the groups when nobody writes; NULL: nothing. */
const char *ring_find_leftover(struct ring *ring);
/** Once there is none: the global indexes equal their tables, and the accounts are what was written last. */
void ring_check_data(struct ring *ring);

/* ring_run.c */

enum ring_variant {
    RING_PLAIN,
    RING_WITH_OLD_COPIES,
    RING_SHARED_ADDS, /* most writes of accounts only add, and their table lets them share locks */
    RING_WITH_ARCHIVE,
    RING_MANY_COMMITS, /* also with an archive */
    RING_NARROW,       /* a move and a copy over links of limited rate */
    RING_UNEVEN,       /* lasting differences in speed, and tellers that interfere with each other */
    RING_LARGE,        /* some commits have thousands of writes */
    RING_UNIQUE,       /* the tables have unique global indexes. Half of the seeds are also uneven */
    RING_WITH_SCANS, /* functions scan and count. Odd seeds are also uneven, and the others often have one group */
    RING_DEPOSED,  /* frozen leaders, and transactions that only read */
    RING_SCHEDULE, /* calls are scheduled, replaced and cancelled */
};

/** Adds to `events`. `failure` is empty afterwards, or says what went wrong. */
void ring_run(uint64_t seed, enum ring_variant variant, const char *folder, uint64_t events[RING_EVENTS],
              char failure[512]);

#endif
