/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_COMPARISON_H
#define PL_NODE_COMPARISON_H

#include "model/key.h"
#include "node/node.h"

/**
 * A *comparison* makes all replicas of a group read their records, and compares their digests (digest.h). Any node can run one,
 * in steps, with `compare` of struct pl_node_roster. Each step covers one range at one log entry, so writes go on, and no
 * snapshot is kept for long. Between two steps it holds nothing, and may be abandoned.
 *
 * A step returns PL_COMPARISON_UNFINISHED, 0 after the last group, or PL_ECLOSED when the server stops.
 */
enum { PL_COMPARISON_UNFINISHED = 1 };

enum pl_comparison_finding {
    PL_COMPARISON_FAULT,    /* a replica is damaged, or differs */
    PL_COMPARISON_OMISSION, /* a replica was not read to its end */
};

struct pl_replica_comparison {
    /* The caller sets these, and zeroes the rest. */
    uint32_t next_group, last_group; /* those with one replica are left out */
    uint32_t step_bytes;
    /** Called during a step. May be NULL. */
    void (*found)(struct pl_replica_comparison *comparison, enum pl_comparison_finding finding,
                  const char *text);

    uint16_t group;
    bool is_ring;
    uint32_t replica_count; /* that still take part; 0: between two groups */
    struct pl_compared_replica {
        uint16_t node, id;
        char name[PL_DATADIR_NAME_MAX];
    } replicas[PL_CONSENSUS_PEERS_MAX];
    struct pl_key position; /* of the next range */
    uint64_t margin;        /* entries that the group applies while a request travels */
    uint64_t progress_ms;   /* monotonic: when the last range was read, or a replica was given up */
    uint16_t suspect;       /* the node whose replica has differed once in this range; 0: none */
    bool has_dispute;       /* a difference without a majority was reported for this group */
};

#endif
