/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_MEMBERSHIP_JOIN_NAMES_H
#define PL_DAEMON_MEMBERSHIP_JOIN_NAMES_H

#include "daemon/peers/lookup.h"
#include "daemon/peers/peers.h"

/**
 * Checks the host names of --join before a cluster is created. A stale DNS record can lead the name of a missing node with data to
 * an empty node. That is ruled out if a node confirms the name, by advertising it or by being named so. Any other name is either
 * stale or an alias, and only time tells these apart. Begin with zeroes and `join`. No function waits.
 */
struct pl_join_names {
    const struct pl_address_list *join;
    struct pl_lookup pending[PL_ADDRESS_LIST_MAX];
    struct pl_lookup resolved[PL_ADDRESS_LIST_MAX]; /* the last answers; empty after a failure */
    uint64_t due_ms;
};

/** From the least doubt to the most. */
enum pl_name_doubt {
    PL_NAME_CONFIRMED, /* or it is no single node's name */
    PL_NAME_ALIAS,     /* no node confirms any name of the list */
    PL_NAME_SUSPECT,   /* nodes confirm other names of the list, or another name has the same address */
    PL_NAME_UNKNOWN,   /* it does not resolve now, although the links remember an address */
};

/** Call this often. It resolves the names once a second. */
void pl_join_names_resolve(struct pl_join_names *names, uint64_t now_ms);
void pl_join_names_deinit(struct pl_join_names *names);

/** The greatest doubt about any name. Unless there is none, `*host` points to that name in `join`. */
enum pl_name_doubt pl_join_names_check(const struct pl_join_names *names, const struct pl_hello *self,
                                       const struct pl_peer_status *others, uint32_t count,
                                       const char **host);

#endif
