/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_NODE_H
#define PL_NODE_NODE_H

#include "base/clock.h"
#include "base/error.h"
#include "base/feature_set.h"
#include "base/logger.h"
#include "base/settings.h"
#include "engine/shard/ring/ring.h"
#include "node/replica/attachment.h"
#include "node/replica/membership_change.h"
#include "storage/disk/datadir.h"

/**
 * The parts of one server joined together: the data directory, and the set of its replicas with their Lua modules
 * and workers (host.h). In a ring the set changes while the node runs, and may be empty. A node has no sockets: front parts attach to it, each with a router. Several nodes can
 * live in one process.
 */
struct pl_node;

/** What NODE or RING asks for. */
struct pl_node_command {
    enum pl_node_command_kind {
        PL_NODE_LEAD,   /* `name` */
        PL_NODE_REMOVE, /* `name` */
        PL_NODE_LIST,
        PL_NODE_CHECK,
        PL_NODE_RING_ON,
        PL_NODE_RING_ORDER, /* `order` */
        PL_NODE_RING_SHOW,
        PL_NODE_RING_WHERE, /* `order.partition` */
    } kind;
    struct pl_bytes name;
    struct pl_planner_order order;
};

struct pl_replica_comparison;

/** Only whoever has the links knows the other nodes. Called on any thread. Zeroes: this node tells of itself alone. */
struct pl_node_roster {
    /** Append the answers to NODES and RING. */
    void (*nodes)(void *state, struct pl_buf *out);
    void (*ring)(void *state, struct pl_buf *out);
    /** How many members copy the state now. */
    uint32_t (*copies)(void *state);
    /** See pl_node_run_command(). It has a thread of its own, and may wait. */
    int (*command)(void *state, const struct pl_node_command *command, struct pl_buf *answer,
                   struct pl_reason *why);
    /** One step: see comparison.h. It waits too. */
    int (*compare)(void *state, struct pl_replica_comparison *comparison);
    /** See pl_node_find_reload_target(). */
    uint16_t (*find_reload_target)(void *state);
    /** True if the releases of all connected nodes have these features, enabled or not. */
    bool (*all_support)(void *state, pl_feature_set features);
    void *state;
};

/**
 * What a member of a cluster needs. Links to the others are the caller's (daemon/peers/peers.h). `name` and `id` are lent until
 * pl_node_open() returns.
 */
struct pl_node_cluster {
    /* Who this node is. Zeroes: what the directory says; a new one founds a cluster, as its only voter. */
    uint16_t number;
    struct pl_bytes name;
    const uint8_t *id;          /* the cluster's, PL_DATADIR_ID_BYTES */
    struct pl_members founders; /* of a log that begins */
    /** A one-node database may become a member's. Older versions do not open it any more. */
    bool found;
    /** A new directory waits for a copy of the cluster's state. At the next start it says so itself. */
    bool joins;
    pl_feature_set features;        /* that a new member's directory begins with */
    uint64_t copy_bytes_per_second; /* of that copy; 0: 64 MiB, but any from an idle source */

    struct pl_clock
        clock; /* corrected by the others, see pl_node_trust(); zeroes: that of the node's options */
    const atomic_bool *any_node_may_stop; /* the roster's verdict, for the metrics; NULL: there is none */
    uint64_t run;                         /* this and the next three: see struct pl_shard_options */
    const atomic_bool *is_admitted;
    struct pl_vote_check vote_check;
    const atomic_uint *slack_ms;
    struct pl_node_roster roster;
    struct pl_feature_check feature_check;

    /** The other side hands what it carries to pl_node_receive(), pl_node_answer_copy() and pl_node_take_copy(). */
    struct pl_transport transport;
    /**
     * Append the address where clients reach another node, HOST:PORT. Nothing: it is not known. Any thread. `state` is
     * the transport's.
     */
    void (*address)(void *state, uint16_t node, struct pl_buf *out);
};

struct pl_node_options {
    struct pl_engine_settings settings; /* zeroes: the defaults */
    const struct pl_node_cluster
        *cluster; /* NULL: a one-node database. Copied. Without `threads`: at rest (driver.h) */
    uint32_t checkpoint_interval_ms;   /* 0: 5000 */
    uint64_t checkpoint_journal_bytes; /* or sooner, after so much journal; 0: see engine/shard/memory.h */
    uint64_t journal_segment_bytes;    /* 0: up to 64 MiB */
    uint64_t transaction_bytes_max;    /* of dirty pages, in one transaction of a flush; 0: 4 MiB */
    uint64_t map_bytes;      /* of address space that a store takes at first; 0: all that it may ever need */
    uint32_t reader_count;   /* routers that will attach, and a few more for backups and checks */
    bool threads;            /* false: everything runs in the caller's thread (embedding) */
    bool no_background_work; /* read only: nothing is filled, swept, trimmed or expired */
    bool fills_indexes;      /* in spite of that, as a server with --hold does */
    bool keeps_format; /* for commands that only read: an older database does not get the base of features */
    bool read_only;    /* with `no_background_work`: its disk takes no writes (pl_disk_read_only()) */
    struct pl_rescue *rescue; /* with `read_only`: see struct pl_recovery_options */
    struct pl_node *const
        *companions; /* at rest: other nodes that a backup reads too. They outlive this one */
    uint32_t companion_count;
    bool shrinks_journal;       /* when the node is closed; not for a member */
    struct pl_program *program; /* of an embedding program (engine/script/program.h); may be NULL. Kept */
    const struct pl_http_sender *http; /* for tasks; NULL: the network. Kept */
    struct pl_clock clock;
    bool has_movable_clock;   /* see advance.h */
    uint64_t clock_settle_ms; /* see base/trusted_clock.h; 0: `clock` is believed */
    struct pl_random random;
    const struct pl_disk *disk; /* NULL: the machine's own. Copied */
    /** Reads what belongs with the modules, on the thread of a reload that has loaded them. Its failure is the reload's. May be NULL. */
    int (*reload_more)(void *state, struct pl_reason *why);
    void *reload_state;
    const struct pl_logger *logger;
    const struct pl_logger
        *script_logger; /* for what the tables' functions log and fail for; NULL: `logger` */
};

int pl_node_open(const struct pl_node_options *options, struct pl_node **out, struct pl_reason *why);

/**
 * A message from another member, lent until `take_back` is called. Any thread, and not after pl_node_close() has begun, which gives
 * all of them back.
 */
void pl_node_receive(struct pl_node *node, struct pl_group_message *message);

/** A member's, as long as the node is open. */
struct pl_role *pl_node_role(struct pl_node *node);

/*
 * Functions that name no group concern group 0. That is the only one outside a ring, and the meta group within.
 */

/** The role in any group, as long as the node is open. NULL: no memory. Any thread. */
struct pl_role *pl_node_role_in(struct pl_node *node, uint16_t group);

/** As long as the node is open. */
struct pl_routing_table *pl_node_routing(struct pl_node *node);

/** True if that is certain without a confirmation: on a single server, and at the sole voter of the meta group. */
bool pl_node_has_newest_state(struct pl_node *node);

/** A node in `term` knows that the log is committed up to `entry`: apply it here as soon as it is stored. Any thread. */
void pl_node_learn_commit(struct pl_node *node, uint16_t group, uint64_t term, uint64_t entry);

/** True once any replica here has found its store or journal damaged. Any thread. */
bool pl_node_is_corrupt(struct pl_node *node);

/** The sentence of PL_ENOTLEADER: who leads, or who is missing. `why` may be NULL. Any thread. */
void pl_node_tell_leader(struct pl_node *node, struct pl_reason *why);

/** If this node has no vote and no voter can load the stored modules: a voter that takes a RELOAD. Otherwise 0. Any thread. */
uint16_t pl_node_find_reload_target(struct pl_node *node);

/** Append which nodes are missing, as in "n2, n4 are missing", or nothing. Any thread. */
void pl_node_tell_missing(struct pl_node *node, struct pl_buf *out);

/** What node `from` has sent with `ask_copy` or `send_copy`; copied. Any thread, and not after pl_node_close() has begun. */
void pl_node_answer_copy(struct pl_node *node, uint16_t from, uint16_t group, struct pl_bytes request);
void pl_node_take_copy(struct pl_node *node, uint16_t from, uint16_t group, struct pl_bytes answer);
/** The same for `send_rpc`. */
void pl_node_receive_rpc(struct pl_node *node, uint16_t group, struct pl_bytes bytes);

/** See pl_membership_update(). Not after pl_node_close() has begun. */
void pl_node_heed_others(struct pl_node *node, const struct pl_connected_node *connected, uint32_t count,
                         uint32_t voters);

/** Offer the lead to a voter, if this node has it. Returns at once. Any thread. */
void pl_node_give_lead(struct pl_node *node, uint16_t to);

/**
 * Begin to remove a member. Waits for the shard's next turn, on any other thread. False: the members are not `from` any more,
 * another change is under way, or this node does not lead.
 */
bool pl_node_remove_member(struct pl_node *node, const struct pl_members *from, uint16_t member);

/** Append a log entry that changes nothing. Waits and fails like pl_node_remove_member(). */
bool pl_node_probe_members(struct pl_node *node);

/**
 * NODE or RING, with the errors of daemon/membership/command.h; PL_EINVALID outside a cluster. The command is copied, but its `name` is
 * lent until `done` is called, on the attachment's thread. `answer` is JSON or empty, and good during that call.
 */
typedef void (*pl_node_command_fn)(void *state, int rc, const struct pl_reason *why, struct pl_bytes answer);
int pl_node_run_command(struct pl_attachment *attachment, const struct pl_node_command *command,
                        pl_node_command_fn done, void *state);

/** What a member knows of its cluster. Members are given by their nodes' numbers. Any thread. */
struct pl_node_standing {
    uint16_t replica;          /* the id of this node's; 0: it has none, and most of the rest is zero */
    struct pl_members members; /* as of what is applied; no voters: not known yet */
    uint16_t leader;           /* 0: nobody, as far as is known here */
    uint16_t forgetful;        /* a member that lacks what it has answered for to this leader; 0: none */
    bool leads;                /* this node does, and judges */
    bool whole;                /* false: its state is still copied */
    bool full;                 /* puts find no room here */
    bool damaged;              /* its store or journal has failed */
    bool lacks_modules;        /* it cannot load those of the catalog */
    int64_t reloaded_ms;       /* when it has last done a reload as the leader; 0: never */
    uint64_t modules_hash;     /* pl_pack_hash() of the modules in the catalog; 0: it has none */
    struct pl_copy_progress copying;
    uint64_t applied_entry, last_entry;
    uint64_t safe_entry; /* the log here reaches it after any restart */
    uint64_t behind_ms;  /* for so long the oldest entry has waited here to be applied; 0: none waits */
    uint64_t disk_bytes, disk_free_bytes; /* 0: not known */
    uint64_t store_bytes;
    pl_feature_set features; /* enabled (base/feature.h) */
    bool has_outdated_data;  /* it has a whole replica, of any group, but lacks PL_OLDEST_PEER_FEATURE */
};
struct pl_node_standing pl_node_standing(struct pl_node *node);

/** A replica's log, and what it has seen of the other members as their leader. They are given by their ids in the group. */
struct pl_testimony {
    uint16_t group;
    uint16_t forgetful; /* see pl_consensus_forgetful() */
    uint16_t forked;    /* see pl_consensus_forked() */
    struct pl_receipt receipts[PL_CONSENSUS_PEERS_MAX];
    struct pl_log_status log;
};
/** One for each replica. Returns how many. Any thread. */
uint32_t pl_node_testimonies(struct pl_node *node, struct pl_testimony out[PL_RING_HELD_MAX]);

/* The ring. Main thread only, unless a function says otherwise. */

/** Keep older releases out of the directory. Waits for the disk. Any thread. */
int pl_node_prepare_ring(struct pl_node *node, struct pl_reason *why);

/** The newest metadata that this node has stored. */
void pl_node_ring_metadata(struct pl_node *node, struct pl_ring *out);

/** Store committed metadata, and route by it. Waits and fails as pl_ring_local_adopt(). */
int pl_node_adopt_ring(struct pl_node *node, const struct pl_ring *ring, struct pl_reason *why);

/** Begin to open or retire this node's replicas, if the metadata says so. Call it regularly. */
void pl_node_follow_ring(struct pl_node *node);

/** What this node's replicas have to report. Returns how many. */
uint32_t pl_node_reports(struct pl_node *node, struct pl_replica_report out[PL_RING_HELD_MAX]);

/** True if the thread of a group that this node leads has lately used most of a core. Call it regularly. */
bool pl_node_leads_busy_group(struct pl_node *node);

/** True if a replica could not be opened or deleted lately, or that takes long: the planner should choose another node. Any thread. */
bool pl_node_cannot_place(struct pl_node *node);

/** Let requests that wait for a group which `ring` has dissolved go on. */
void pl_node_dissolve_roles(struct pl_node *node, const struct pl_ring *ring);

/**
 * In their next turns, let the shards take the planner's next steps, and look for metadata that is newer than `known_version`.
 * `request` is copied; NULL: only look. Returns at once.
 */
void pl_node_visit_ring(struct pl_node *node, uint64_t known_version, const struct pl_ring_request *request);
/** The encoded metadata that the last visit has found, or nothing. It is the caller's. */
void pl_node_take_applied_ring(struct pl_node *node, struct pl_buf *out);

/** What the planner last did or waited for, while this node led the meta group. Any thread. */
struct pl_planner_step pl_node_last_step(struct pl_node *node);

/** pl_shard_plan() in the shard's next turn, which it waits for. Any thread but the shard's. */
int pl_node_ask_planner(struct pl_node *node, struct pl_ring_request *request, struct pl_reason *why);

/**
 * Tables from another node or from a replica here, with which this node parses requests that it sends on. Those of an older
 * catalog are ignored. Takes the reference. Any thread.
 */
void pl_node_copy_tables(struct pl_node *node, struct pl_tables *tables);
/** The newest of these, with a reference for the caller, and their `catalog_version`. Any thread. */
struct pl_tables *pl_node_copied_tables(struct pl_node *node);
uint64_t pl_node_catalog_version(const struct pl_node *node);

/** See pl_limiters_report() and pl_limiters_hear(). Any thread. */
void pl_node_report_charges(struct pl_node *node, struct pl_buf *out);
void pl_node_hear_charges(struct pl_node *node, struct pl_bytes report);

/** What clients are told while nobody leads: which nodes are missing, or nothing. Exchanged for the last text. Any thread. */
void pl_node_show_missing(struct pl_node *node, struct pl_buf *missing);

/** Append the answers to NODES and RING. Of a one-node database they tell of that node. Failures show in pl_buf_status(). */
void pl_node_nodes(struct pl_node *node, struct pl_buf *out);
void pl_node_ring(struct pl_node *node, struct pl_buf *out);

/** The id in the reply to HELLO, in hexadecimal. It is the same on all nodes of a cluster. */
enum { PL_NODE_DATABASE_ID_LEN = 2 * PL_DATADIR_ID_BYTES };
void pl_node_database_id(const struct pl_node *node, char out[PL_NODE_DATABASE_ID_LEN + 1]);

/** What the directory says of itself: as long as the node is open. */
const struct pl_datadir_facts *pl_node_facts(const struct pl_node *node);

/** A text about other nodes, for after a restart: see storage/disk/datadir.h. Waits for the disk. */
int pl_node_keep_neighbours(struct pl_node *node, struct pl_bytes text, struct pl_reason *why);
int pl_node_neighbours(struct pl_node *node, struct pl_buf *out, struct pl_reason *why);

/**
 * Stop the triggers before the node is closed. No trigger runs any more, and replays of dead letters, which
 * may take long, end with PL_ECLOSED. All else goes on until pl_node_close(), which does this too.
 */
void pl_node_end_triggers(struct pl_node *node);
/** Set the memory for the reads that all calls have fetched ahead. At first there is no limit. */
void pl_node_limit_fetches(struct pl_node *node, size_t bytes);
/** The features that the data directory has recorded. A spare records none of the catalog's. Any thread. */
pl_feature_set pl_node_features(const struct pl_node *node);

/** Set the memory that running searches may hold together. */
void pl_node_limit_searches(struct pl_node *node, size_t bytes);
/** Before the node is closed: searches that would have to wait for their turn fail with PL_ECLOSED from now on. */
void pl_node_refuse_waiting_searches(struct pl_node *node);

/**
 * In a cluster, before the node is closed and while it still hears the others: hand over the lead, so that they need not
 * find out that it is gone. Waits for up to a second.
 */
void pl_node_leave(struct pl_node *node);

/** Finish what is queued, take a checkpoint, close. Every router must have been detached. */
void pl_node_close(struct pl_node *node);

/**
 * Connect the calling thread (attachment.h). `wake` is called from another thread when replies are waiting:
 * the caller then calls pl_attachment_deliver() on its own thread (with libuv, `wake` is a uv_async_send).
 * Without threads, `wake` is never called. pl_attachment_close() ends it.
 */
int pl_node_attach(struct pl_node *node, void (*wake)(void *state), void *state, struct pl_attachment **out);
int pl_node_attach_to(struct pl_node *node, uint16_t group, void (*wake)(void *state), void *state,
                      struct pl_attachment **out);

/**
 * Load the Lua modules again. When the new ones are wrong, the old ones stay, and `why` gives the reason, or
 * is NULL when there is none to give. `done` is called on the attachment's thread.
 *
 * `modules` is empty, to read the scripts directory, or a packed set from another node, which is copied and checked. When they
 * load but this node does not lead, `done` gets PL_ENOTLEADER and the packed set for the leader, good during the call.
 * Loading the same set twice is harmless.
 */
typedef void (*pl_node_done_fn)(void *state, int rc, const struct pl_reason *why, struct pl_bytes modules);
int pl_node_reload(struct pl_attachment *attachment, struct pl_bytes modules, pl_node_done_fn done,
                   void *state);

/** The same, even if this node's files are modules that its cluster has replaced (engine/shard/former_modules.h). */
int pl_node_force_reload(struct pl_attachment *attachment, struct pl_bytes modules, pl_node_done_fn done,
                         void *state);

/**
 * As pl_node_reload(), but nothing changes. After success `done` gets the report of node/reload_report.h in place of the modules.
 *
 * `samples` is empty, or has items that other groups of a ring may own, and must stay until `done`. For each table it has
 * length u32 ▸ name ▸ length u32 ▸ for each item: length u32 ▸ bytes.
 */
int pl_node_check_reload(struct pl_attachment *attachment, struct pl_bytes modules, struct pl_bytes samples,
                         pl_node_done_fn done, void *state);

/**
 * Compare all stored data with each other, as `perilune check` does; `report` receives a JSON object. Runs on
 * a worker. PL_ENOTLEADER: the node has no replica. PL_EMOVED: other groups own partitions too. A node without threads
 * checks all of its replicas.
 */
typedef void (*pl_node_report_fn)(void *state, int rc, struct pl_bytes report);
int pl_node_check(struct pl_attachment *attachment, pl_node_report_fn done, void *state);

/** `add` puts the member "regions" into the metrics of a global table, on any thread. Call this before any other thread attaches. */
struct cJSON;
typedef int (*pl_node_regions_fn)(void *state, const struct pl_table *table, struct cJSON *json);
void pl_node_show_regions(struct pl_node *node, pl_node_regions_fn add, void *state);

/** Figures about the node (or one table, when `table` is not empty) as a JSON object, appended to `out`. */
void pl_node_stats(struct pl_attachment *attachment, struct pl_bytes table, struct pl_buf *out);

/**
 * Without threads: run the triggers that are due, for about `time_ms` at most. Returns the time until one will be due, in ms; 0: there is
 * more to do now; UINT64_MAX: nothing until something is written.
 */
uint64_t pl_node_run_triggers(struct pl_node *node, uint32_t time_ms);

/** If `stored` is the full hash of a loaded module (engine/shard/code_hash.h), its own hash, and else `stored`. Any thread. */
uint64_t pl_node_own_code_hash(struct pl_node *node, uint64_t stored);

/** A table with functions whose module is not loaded. Views are good within the call that shows it. */
struct pl_missing_module {
    struct pl_bytes table, module;
    bool refuses_writes; /* false: only its triggers wait */
};
/** Calls `show` for each. Any thread. */
void pl_node_missing_modules(struct pl_node *node,
                             void (*show)(void *state, const struct pl_missing_module *missing), void *state);

/** Call this regularly: it logs how many lines of the tables' functions were left out. Any thread. */
void pl_node_tick_log(struct pl_node *node);

/** The newest set of tables, with a reference for the caller. Any thread. */
struct pl_tables *pl_node_tables(struct pl_node *node);

uint32_t pl_node_partition_count(const struct pl_node *node);

/** The wall clock that its shards use. */
int64_t pl_node_wall_ms(const struct pl_node *node);

/** Whoever compares clocks with other nodes or regions reports the results here. It is good as long as the node is open. */
struct pl_trusted_clock *pl_node_trust(struct pl_node *node);

/** Call this regularly, from one thread. It notices steps of the clock, and stores doubt for the next start. */
void pl_node_tick_clock(struct pl_node *node);

/** See model/fence.h. It is good as long as the node is open. */
struct pl_fence *pl_node_fence(struct pl_node *node);

/** Call this regularly, from one thread. It stores changes of the fence for the next start. */
void pl_node_tick_fence(struct pl_node *node);

/** Non-zero once a shard has failed for good: the server must exit with status 1 after saying so. */
int pl_node_failed(struct pl_node *node);

struct pl_executor;
/** Without threads: how the program's own transactions reach the data, until the node closes. PL_ENOMEM, PL_EIO. */
int pl_node_executor(struct pl_node *node, struct pl_executor **out);

#endif
