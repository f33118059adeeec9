/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_REPLICA_ROLE_H
#define PL_NODE_REPLICA_ROLE_H

#include "engine/archive/shared_time.h"
#include "engine/shard/shard.h"
#include "node/replica/watch.h"

/** Partition keys that share a slot share a watermark, which only sends more reads to the leader. */
enum { PL_ROLE_KEY_SLOTS = 8192 };

/**
 * A node's role in a group, for the threads that serve clients: who leads, and how far the log is applied here. The replica's
 * thread publishes it. In a ring the node may have no replica, and then knows the leader from other nodes. Each request looks
 * at it, so reading takes no lock. All functions may be called from any thread.
 */
struct pl_role {
    atomic_uint_fast64_t leader;    /* the term, and in the lowest 16 bits the node */
    atomic_uint_fast64_t lead_term; /* in which this node evaluates writes; 0: it does not */
    atomic_uint_fast64_t applied_entry;
    atomic_uint_fast64_t
        acknowledged_entry; /* the watermark: the newest whose writes clients of this node were told of */
    atomic_uint_fast64_t tables_entry; /* the same, for changes of tables */
    atomic_bool whole, lags, corrupt, isolated, disk_hangs;
    /* A node does not remember which writes it has acknowledged before its start. These say what covers them. */
    atomic_bool has_caught_up; /* its replica has applied what a leader had at some time since the start */
    atomic_bool has_watermark; /* that, or a confirmed read at the leader has raised the watermark */
    /* Only in a ring. */
    atomic_bool is_ring, retired;
    atomic_bool is_unfit;                 /* see struct pl_role_news */
    atomic_uint_fast64_t crossings;       /* those of the routing table that the watermark covers */
    atomic_uint_fast64_t index_crossings; /* the same for its `index_crossings` */
    atomic_bool is_dissolved;             /* the group has left the ring */
    atomic_uint_fast64_t heard_leader;    /* like `leader` */
    atomic_uint_fast64_t nearby; /* the entry that it has applied, and in the lowest 16 bits the node */
    struct pl_shared_time time;  /* for the archive */
    struct pl_watchers watchers; /* notified when the leader or the applied entry changes */
    /* `acknowledged_entry` in parts, for reads whose partition keys are known. */
    atomic_uint_fast64_t keyless_entry; /* of writes that may have changed any key */
    atomic_uint_fast64_t keys_digest;   /* of the tables by which the keys of the next field were found */
    atomic_uint_fast64_t key_entries[PL_ROLE_KEY_SLOTS];
};

/** The partition keys of all items that a request reads or writes. Zeroes: they are not known. */
struct pl_role_keys {
    uint64_t tables_digest; /* of the tables by which they were found */
    const uint64_t *hashes; /* pl_key_hash() of each */
    uint32_t count;
};

struct pl_leader {
    uint64_t term;
    uint16_t node; /* 0: nobody is known to lead in it */
};

void pl_role_init(struct pl_role *role);
void pl_role_deinit(struct pl_role *role);

/** Call it before any operation is finished whose entry it covers. `now->leader` is a node. */
void pl_role_publish(struct pl_role *role, const struct pl_shard_role *now);

/** Neither a leader nor a majority of the voters is connected, so no election is worth waiting for. A new leader ends it. */
void pl_role_set_isolated(struct pl_role *role, bool isolated);
bool pl_role_is_isolated(const struct pl_role *role);

/** What this node has heard from others in a ring. */
struct pl_role_news {
    struct pl_leader leader; /* a node that says that it leads */
    uint16_t nearby;         /* a node in this zone whose replica serves eventual reads; 0: none */
    uint64_t nearby_entry;   /* that it has applied */
    bool is_unfit;           /* the leader is not heard, or reports a full or damaged disk */
};
void pl_role_hear(struct pl_role *role, const struct pl_role_news *news);

/** True from the first pl_role_hear() on. `role` may be NULL. */
static inline bool pl_role_is_ring(const struct pl_role *role)
{
    return role != NULL && atomic_load(&role->is_ring);
}

/** From the first call on nothing is read from the replica. Call the second once it has stopped. */
void pl_role_retire(struct pl_role *role);
void pl_role_clear(struct pl_role *role);

/** True if this node has a replica with all data. */
bool pl_role_is_whole(const struct pl_role *role);

struct pl_leader pl_role_leader(const struct pl_role *role);

/** The term in which this node evaluates writes; 0: it does not. */
static inline uint64_t pl_role_lead_term(const struct pl_role *role)
{
    return atomic_load(&role->lead_term);
}

uint64_t pl_role_applied(const struct pl_role *role);

/** A client of this node is about to be told of a write that the log has up to `entry`. */
void pl_role_acknowledge(struct pl_role *role, uint64_t entry);

/** The same, but reads of other partition keys need not see that entry. */
void pl_role_acknowledge_keys(struct pl_role *role, const struct pl_role_keys *keys, uint64_t entry);

/** A confirmed read at the leader has raised the watermark. It was sent when the routing table had so many crossings. */
void pl_role_cover_crossings(struct pl_role *role, uint64_t crossings, uint64_t index_crossings);

/** While this is false, an eventual read must be sent to the leader, with `needs_leader`. Call the second function after its reply. */
bool pl_role_has_watermark(const struct pl_role *role);
void pl_role_restore_watermark(struct pl_role *role);

/** True while the replica may lack a write from before this node's start, unless the node is isolated. */
bool pl_role_awaits_catch_up(const struct pl_role *role);

/** Each eventual read that this node sends to another carries it. It covers the writes that it has made as a leader. */
uint64_t pl_role_watermark(const struct pl_role *role);

/** The same for a read of only these keys. It is never higher. */
uint64_t pl_role_watermark_of(const struct pl_role *role, const struct pl_role_keys *keys);

/** Also call this if that write has changed tables. */
void pl_role_acknowledge_tables(struct pl_role *role, uint64_t entry);

/** False while the state is copied, or lacks a change of tables that this node has acknowledged. */
bool pl_role_knows_tables(const struct pl_role *role);

/** True once this node has found its store or journal damaged. */
bool pl_role_is_corrupt(const struct pl_role *role);

/** True if this node follows a leader and stores its entries, so that it will learn what became of its own open writes. */
bool pl_role_is_following(const struct pl_role *role);

/** True if this node has applied every write that it has acknowledged. An isolated one may lack those before its start. */
bool pl_role_has_own_writes(const struct pl_role *role);

/**
 * May eventual reads be answered here? Never while the state is copied or lacks a write that this node has acknowledged.
 * A node that is corrupt, more than 10 s behind its leader, or has not caught up since its start answers them only while it is isolated.
 */
bool pl_role_serves_reads(const struct pl_role *role);

/** The same for one read, which has this watermark. */
bool pl_role_serves_read(const struct pl_role *role, uint64_t watermark);

/** May an eventual read of another node, which carries `watermark`, be answered here? */
bool pl_role_serves_others(const struct pl_role *role, uint64_t watermark);

/** The node in this zone that serves eventual reads; 0: none. `*applied_entry` gets what it has last reported. */
uint16_t pl_role_nearby(const struct pl_role *role, uint64_t *applied_entry);

#endif
