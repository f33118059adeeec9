/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_RING_BOARD_H
#define PL_STORAGE_RING_BOARD_H

#include "storage/raft/receipts.h"
#include "storage/ring/lead_record.h"
#include "storage/ring/usage.h"

/** What replicas report about themselves in their node's status, and the newest such reports that a node has heard. */

/** How far a group has come in its last move. engine/move/move.h describes the steps. */
enum pl_move_state {
    PL_MOVE_NONE,
    /* The target. */
    PL_MOVE_COPYING,
    PL_MOVE_ASKING,   /* for the handoff. From here on it cannot be cancelled */
    PL_MOVE_COMPLETE, /* it has all data and counts */
    PL_MOVE_GAINED,   /* final */
    PL_MOVE_ABORTING,
    PL_MOVE_ABORTED, /* final, and its copy is deleted */
    /* The source. It stores nothing about a move before the handoff. */
    PL_MOVE_HANDED_OFF,
    PL_MOVE_GIVEN, /* final, and its copy is deleted */
};

/** What a group's leader has applied. A report may be old, and may come from a leader that was deposed since. */
struct pl_group_report {
    uint64_t term; /* 0: the replica is not the leader, and all else is zero */
    /* No leader of the group will change the members by metadata that is older than this. 0: they are being changed. */
    uint64_t version;
    struct pl_members members;            /* replica ids */
    uint16_t whole[PL_RING_REPLICAS_MAX]; /* the members that have all data, then zeroes */
    uint64_t catalog_version;
    bool is_maintained; /* its partitions need no more backfill or cleanup for that catalog */
    uint32_t move_epoch;
    enum pl_move_state move_state;
    /* Only with PL_FEATURE_ARCHIVE: see engine/shard/archive/stamps.h. */
    int64_t stamp_ms;    /* 0: it does not stamp. pl_group_report_equal() ignores it */
    bool awaits_archive; /* which lacks its last move, so the group should not be removed yet */
};

/** For at most so long, a dissolved group is kept for the archive. */
enum { PL_ARCHIVE_WAIT_MS = 10 * 60000 };

struct pl_replica_health {
    bool is_whole;          /* false: its state is still copied */
    bool is_fit;            /* its files are not damaged, and it has room for writes */
    bool lacks_modules;     /* those of the catalog do not load */
    uint8_t copied_percent; /* while it is not whole */
    uint64_t applied_entry;
    uint64_t store_bytes, live_bytes; /* the store's file, and the part of it that has records */
    /* These show a directory that was put back: no later run may start with less than what was safe. */
    uint64_t run;         /* of its node. Older releases send another number that differs with each start */
    uint64_t start_entry; /* where its log ended when it was opened */
    uint64_t safe_entry;  /* its log reaches this entry after any restart */
};

struct pl_replica_report {
    uint16_t id, group;
    struct pl_replica_health health;
    struct pl_group_report lead;
    /* Of a leader. */
    uint8_t move_percent; /* of the partition that it receives */
    uint64_t writes;      /* evaluated since the replica was opened */
    struct pl_usage usage;
    struct pl_lead_witness witness; /* is not encoded */
};

/** Failures show in pl_buf_status(), and in `in`. */
void pl_replica_report_encode(const struct pl_replica_report *report, struct pl_buf *out);
void pl_replica_report_decode(struct pl_fields *in, struct pl_replica_report *out);

bool pl_group_report_equal(const struct pl_group_report *a, const struct pl_group_report *b);

/** Times are monotonic; 0: never. */
struct pl_board_group {
    uint16_t id;
    uint16_t leader;               /* the node that has sent `report`; 0: none yet */
    struct pl_group_report report; /* the last one of the highest term */
    uint64_t led_ms;               /* when that came; without one, when the group became known */
    bool has_resigned;             /* that node has said since that it does not lead */
    uint8_t move_percent;
    uint64_t writes, writes_ms; /* a sample, from which the rate is computed */
    uint32_t writes_per_second;
    struct pl_usage usage;
    struct pl_lead_record lead_record;
    uint32_t replica_count;
    struct pl_board_replica {
        uint16_t id;
        struct pl_replica_health health;
        uint64_t heard_ms;
        struct pl_mark mark; /* the highest from its reports and from receipts */
    } replicas[PL_RING_REPLICAS_MAX];
};

/** Plain data. Zeroes are an empty board. */
struct pl_board {
    uint32_t group_count;
    struct pl_board_group groups[PL_RING_GROUPS_MAX];
};

/** List exactly the groups and replicas of `ring`, in its order. What is known of them is kept. */
void pl_board_follow(struct pl_board *board, const struct pl_ring *ring, uint64_t now_ms);

/** What a report has changed. Each includes those before it. */
enum pl_board_news { PL_BOARD_NOTHING, PL_BOARD_FOR_PLANNER, PL_BOARD_FOR_ALL };

/** Take a report of `node`. One of a replica that is not listed is ignored. */
enum pl_board_news pl_board_hear(struct pl_board *board, uint16_t node,
                                 const struct pl_replica_report *report, uint64_t now_ms);

/** Ask this before pl_board_hear(). True if the replica lacks entries of its mark. */
bool pl_board_is_forgetful(const struct pl_board *board, const struct pl_replica_report *report);

/* Each returns NULL if it is not listed. The second accepts NULL. */
const struct pl_board_group *pl_board_find(const struct pl_board *board, uint16_t group);
const struct pl_board_replica *pl_board_find_replica(const struct pl_board_group *group, uint16_t id);

/** True if the group's leader has reported lately. `group` may be NULL. */
bool pl_board_has_leader(const struct pl_board_group *group, uint64_t now_ms);

#endif
