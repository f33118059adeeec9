/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_MEMBERSHIP_STATUS_H
#define PL_DAEMON_MEMBERSHIP_STATUS_H

#include "node/node.h"
#include "protocol/peer/hello.h"

/**
 * What each node tells all others a few times a second, as the payload of PL_FRAME_STATUS. Numbers are little-endian. Later
 * versions may add flags, and bytes at the end.
 *
 *     0 flags u8   1 percent copied u8   2 number of marks u8   3 wall_ms   11 applied_entry   19 behind_ms
 *     27 disk_free_bytes   35 bytes of the copy   43 its left_ms, all u64   51 marks, the view, and the ring if a flag says so
 *
 *     mark   0 node u16   2 run u64   10 entry u64   18 length u8   19 name
 *     view   0 leader u16   2 number of voters heard u8   3 for each: node u16, age_ms u16
 *     ring   0 flags u8   1 version   9 tables_digest   17 lead_term   25 catalog_version, all u64   33 disk_bytes u64
 *            41 groups u8   42 length u8   43 members, and then the reports of its replicas up to the end (storage/ring/board.h)
 *
 * A node with sorted runs says so in the flags of the ring. Without a ring, that byte of flags comes alone.
 */
struct pl_status {
    int64_t wall_ms; /* the machine's own clock */
    /* As in struct pl_node_standing: */
    bool whole, full, lacks_modules, damaged;
    uint64_t applied_entry, behind_ms, disk_free_bytes;
    struct pl_copy_progress copying;

    bool has_runs;        /* its directory has that feature */
    bool wants_one_voter; /* it was started with --voters 1 */
    uint16_t leader;      /* 0: it knows of none */
    uint8_t heard_count;
    struct pl_heard {
        uint16_t node, age_ms;
    } heard[PL_VOTERS_MAX]; /* the voters whose status it has received recently */

    bool has_ring; /* its directory has the ring's feature, and the fields below are set */
    struct pl_ring_status {
        uint64_t version;                        /* of its metadata; 0: `ring on` has not come that far */
        uint64_t tables_digest, catalog_version; /* of the tables that it was sent */
        uint64_t lead_term;                      /* in which it is elected; 0: it is not */
        uint64_t disk_bytes;
        bool has_replica; /* of the meta group, which `lead_term` and `members` are about too */
        bool wants_to_join, cannot_place;
        bool misses_partner; /* see pl_groups_misses_partner() */
        uint8_t groups;      /* as in struct pl_ring_node */
        bool has_set_groups;
        bool leads_busy_group;     /* see pl_node_leads_busy_group() */
        struct pl_members members; /* nodes, as its replica knows them */
    } ring;
};

/** All that the sender knows, its own too. So a node learns the marks and names of members that it has never met. */
struct pl_marks {
    struct pl_named_mark {
        uint16_t node; /* in a ring, the id of its replica */
        char name[PL_DATADIR_NAME_MAX];
        struct pl_mark mark;
    } each[PL_CONSENSUS_PEERS_MAX];
    uint8_t count;
};

/** Append the payload. With `has_ring`, reports may be appended after it. Failures show in pl_buf_status(). */
void pl_status_encode(const struct pl_status *status, const struct pl_marks *marks, struct pl_buf *out);

/** `reports` gets a view of them. False: it is none, and all three may be written in part. */
bool pl_status_decode(struct pl_bytes payload, struct pl_status *status, struct pl_marks *marks,
                      struct pl_bytes *reports);

#endif
