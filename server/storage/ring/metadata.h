/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_RING_METADATA_H
#define PL_STORAGE_RING_METADATA_H

#include "base/error.h"
#include "storage/raft/members.h"

/**
 * The ring metadata: which nodes belong to the cluster, which groups there are, where their replicas are, and which group
 * owns each partition. It is plain data. The leader of the meta group commits each version to its log (engine/shard/ring/ring.h), and
 * nodes pass committed versions on to each other.
 *
 * The meta group is group 0. It is never dissolved and always owns partition 0. Raft knows replicas, not nodes: a node that
 * loses a replica and gets one again is a new member. Ids of groups and replicas, and epochs, are never used again.
 */
enum {
    PL_RING_REVISION = 3, /* of the stored form, which is frozen: metadata.c says how it may be extended */
    PL_RING_REVISION_STAMPED = 4, /* the same with `stamp_ms`. It needs PL_FEATURE_ARCHIVE */
    PL_RING_NODES_MAX = 128,
    PL_RING_SLOTS = PL_RING_NODES_MAX + 8, /* a node that drains leaves room for its replacement */
    PL_RING_GROUPS_MAX = 192,
    PL_RING_MOVES_MAX = PL_RING_GROUPS_MAX / 2,
    PL_RING_PARTITIONS_MAX = 4096,
    PL_RING_REPLICAS_MAX = PL_VOTERS_MAX + PL_LEARNERS_MAX, /* of one group */
    PL_RING_HELD_MAX = 64,                                  /* replicas on one node */
    PL_RING_OLD_IDS_MAX = PL_RING_REPLICAS_MAX + PL_REMOVED_MAX,
    PL_RING_TEXT_MAX = 64, /* with its NUL */
    PL_RING_DIRECTORY_BYTES = 16,
    PL_RING_BYTES_MAX = 128 << 10,
    PL_META_GROUP = 0,
    PL_FIRST_EPOCH = 1, /* of a partition that has never moved */
};

enum pl_ring_node_state {
    PL_RING_ACTIVE,
    PL_RING_GONE,     /* missing for long, and it holds nothing. It is active again when it returns */
    PL_RING_DRAINING, /* removed or replaced. It leaves the metadata once it holds nothing */
};

struct pl_ring_node {
    uint16_t id; /* the number in its data directory */
    enum pl_ring_node_state state;
    uint8_t groups;      /* how many it should lead */
    bool has_set_groups; /* that number is from --groups, and not the default */
    uint8_t directory[PL_RING_DIRECTORY_BYTES];
    char name[PL_RING_TEXT_MAX];
    char zone[PL_RING_TEXT_MAX]; /* empty: it is a zone of its own */
};

struct pl_ring_replica {
    uint16_t id, node;
    bool is_leaving;  /* it keeps its vote until another replica can take it */
    uint32_t added_s; /* wall time; 0 for the first replicas of a group */
};

struct pl_ring_group {
    uint16_t id;
    uint16_t home;      /* the node that should lead it; 0: any */
    uint16_t founder;   /* the replica that begins its log; 0: it has begun */
    bool is_dissolving; /* it gives away its partitions, and then leaves the metadata */
    bool is_uneven; /* a move by size or load has set its number of partitions, so that is not evened out */
    uint16_t guest; /* the node that `node lead` has chosen instead of `home`; 0: none */
    uint64_t guest_term; /* that choice holds up to this term */
    uint64_t version;    /* of the metadata in which `replicas` last changed */
    uint32_t last_epoch; /* of the last move that has changed its partitions; 0: none */
    uint32_t replica_count;
    struct pl_ring_replica replicas[PL_RING_REPLICAS_MAX];
};

struct pl_ring_owner {
    uint32_t epoch; /* of the move that brought it there, or PL_FIRST_EPOCH */
    uint32_t
        pinned_s; /* wall time at which an operator, or its size or load, has placed it; 0: neither has */
    uint16_t group;
    bool is_hot; /* it has so much load that its group gives away all other partitions */
};

enum pl_ring_move_state {
    PL_RING_MOVE_BEGUN,
    PL_RING_MOVE_CANCELLED, /* the target gives up, unless it has asked for the handoff already */
    PL_RING_MOVE_GAINED,    /* the target owns the partition, so the source deletes its copy */
};

/** A group takes part in one move at a time. engine/move/move.h has the protocol. */
struct pl_ring_move {
    uint32_t epoch;
    uint16_t partition, from, to;
    enum pl_ring_move_state state;
};

struct pl_ring {
    uint64_t version; /* 0: the ring is off, and all else is zero */
    uint32_t node_count, group_count, move_count, partition_count, old_id_count;
    uint16_t last_id, last_group; /* that were given to a new replica, and to a new group */
    uint32_t last_epoch;
    uint16_t groups_wanted; /* by `ring groups`; 0: as the nodes say */
    bool is_paused;         /* by `ring pause`: the planner founds no group and begins no move */
    /* If the ring had several groups and has one again: from this entry of its log on, that owns all partitions. */
    uint64_t gathered_entry;
    /* Only in the nodes' copies: the archive's time when this version was read from the log (engine/shard/archive/stamps.h); 0: none. */
    int64_t stamp_ms;
    uint16_t old_ids[PL_RING_OLD_IDS_MAX]; /* of the members before `ring on`, which were node numbers */
    struct pl_ring_node nodes[PL_RING_SLOTS];
    struct pl_ring_group groups[PL_RING_GROUPS_MAX]; /* ordered by id, so the meta group is the first */
    struct pl_ring_move moves[PL_RING_MOVES_MAX];
    struct pl_ring_owner owners[PL_RING_PARTITIONS_MAX];
};

/* Each returns NULL if there is none. Those that take a group accept NULL. */
const struct pl_ring_node *pl_ring_find_node(const struct pl_ring *ring, uint16_t node);
const struct pl_ring_group *pl_ring_find_group(const struct pl_ring *ring, uint16_t group);
const struct pl_ring_replica *pl_ring_find_replica(const struct pl_ring_group *group, uint16_t id);
const struct pl_ring_replica *pl_ring_replica_on(const struct pl_ring_group *group, uint16_t node);
/** The move that has the group as its source or target. */
const struct pl_ring_move *pl_ring_move_of(const struct pl_ring *ring, uint16_t group);

/** How many replicas the node has, and how many partitions the group owns. */
uint32_t pl_ring_count_held(const struct pl_ring *ring, uint16_t node);
uint32_t pl_ring_count_owned(const struct pl_ring *ring, uint16_t group);

/** Place a replica with an id that was never used. False: there is no room, or no id is left. */
bool pl_ring_add_replica(struct pl_ring *ring, struct pl_ring_group *group, uint16_t node);

/** Failures show in pl_buf_status(). */
void pl_ring_encode(const struct pl_ring *ring, struct pl_buf *out);

/** Give encoded metadata without a stamp this one, which is not 0. Failures show in pl_buf_status(). */
void pl_ring_add_stamp(struct pl_buf *encoded, int64_t stamp_ms);

/** PL_EFORMAT: another revision. PL_ECORRUPT: anything else. After a failure `out` is written in part. */
int pl_ring_decode(struct pl_bytes bytes, struct pl_ring *out, struct pl_reason *why);

/** Of encoded metadata, without checking the rest; 0 if it is too short. */
uint64_t pl_ring_version_of(struct pl_bytes bytes);
uint32_t pl_ring_group_count_of(struct pl_bytes bytes);

#endif
