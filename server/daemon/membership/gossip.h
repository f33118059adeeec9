/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_MEMBERSHIP_GOSSIP_H
#define PL_DAEMON_MEMBERSHIP_GOSSIP_H

#include "daemon/membership/cluster.h"
#include "daemon/membership/roster.h"

/**
 * Spreads the ring metadata, and the tables that nodes without a replica need. Each status says what its sender has.
 * The leader sends newer versions at once; other nodes do so after a while, in case it cannot.
 *
 *     the replica here ─┬▸ take ─▸ DIR/ring ─▸ spread ─▸ nodes whose status is behind
 *     another node ─────┘
 *
 * Called on the main thread, unless a function says otherwise.
 */
struct pl_gossip {
    const struct pl_logger *logger;
    pthread_mutex_t lock;       /* of the next two */
    struct pl_buf ring, tables; /* received, and not taken yet */
    uint64_t sent_ms, sent_digest;
    uint64_t pause_ms, repeat_ms; /* the same tables are not sent again before the second */
    struct pl_reason failure;     /* as last logged */
    bool lacks_ring;              /* the newest metadata that has come could not be stored */
};

/** `gossip` is zeroed. */
void pl_gossip_init(struct pl_gossip *gossip, const struct pl_logger *logger);
void pl_gossip_deinit(struct pl_gossip *gossip);

/** The payload of a PL_FRAME_RING or PL_FRAME_TABLES, which is copied. Any thread. */
void pl_gossip_hear(struct pl_gossip *gossip, enum pl_frame_kind kind, struct pl_bytes payload);

/**
 * Give the node what has come. 1: it has stored the metadata `out`, which is newer than `known_version`. PL_ENOTFOUND: the
 * node was removed from the ring. Otherwise 0; failures are logged, and others send the same again.
 */
int pl_gossip_take(struct pl_gossip *gossip, struct pl_node *node, uint64_t known_version,
                   struct pl_ring *out);

/** The digest of the node's tables, for its status. */
uint64_t pl_gossip_tables_digest(struct pl_node *node);

void pl_gossip_spread(struct pl_gossip *gossip, struct pl_node *node, struct pl_peers *peers,
                      const struct pl_roster *roster);

#endif
