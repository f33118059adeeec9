/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_MEMBERSHIP_GATE_H
#define PL_DAEMON_MEMBERSHIP_GATE_H

#include "base/feature_set.h"
#include "daemon/membership/neighbours.h"

/** Which nodes may connect, and what follows when others refuse this one. */

/** The word for one of `features` that the node lacks; NULL: it supports them all. */
const char *pl_gate_find_unsupported(const struct pl_hello *hello, pl_feature_set features);

/** PL_EAUTH, with a sentence, if `other` has access keys. For a node that has none, and is not meant to be open. */
int pl_gate_refuse_keys(const struct pl_hello *other, struct pl_reason *why);

/** True if this node is the whole cluster. */
bool pl_gate_is_only_member(const struct pl_roster *roster);

/** On the peers thread: see the events of these names in peers.h. */
int pl_gate_admit(struct pl_neighbours *neighbours, const struct pl_hello *hello, struct pl_reason *why);
bool pl_gate_may_share_name(struct pl_neighbours *neighbours, uint16_t node, uint16_t other);
void pl_gate_calling(struct pl_neighbours *neighbours, const struct pl_address *address,
                     struct pl_hello *hello);
void pl_gate_met_foreign(struct pl_neighbours *neighbours, const struct pl_hello *hello);

/** True if another node refuses this one because its name is in use. */
bool pl_gate_is_name_refused(const char *name, const struct pl_peer_status *links, uint32_t count);

/**
 * A newcomer that waited for a running member's name would replace that member at its next restart. So this gives PL_ECONFIG,
 * with a sentence, once the name has been in use for some seconds. `deadline_ms` is 0 at first.
 */
int pl_gate_limit_wait_for_name(uint64_t *deadline_ms, bool is_in_use, const char *name, uint64_t now_ms,
                                struct pl_reason *why);

/* The rest is for each tick. */

/** Exclude this node if a link's trouble is a refusal that says so. */
void pl_gate_note_refusal(struct pl_roster *roster, const struct pl_reason *trouble);

/** True if this node is no member yet, and has copied nothing. */
bool pl_gate_is_newcomer(const struct pl_roster *roster);

/** Exclude a newcomer as forgetful if another node has its number. Of two such nodes, one that the cluster has accepted stays. */
void pl_gate_check_number(struct pl_roster *roster, const struct pl_peer_status *links, uint32_t count);

/** Close the links to nodes that are excluded. */
void pl_gate_drop_excluded(struct pl_neighbours *neighbours, const struct pl_roster *roster,
                           const struct pl_peer_status *links, uint32_t count);

/** pl_gate_limit_wait_for_name(), for a node that has a directory. */
int pl_gate_check_name(struct pl_neighbours *neighbours, const struct pl_roster *roster,
                       const struct pl_peer_status *links, uint32_t count, struct pl_reason *why);

/** PL_ECONFIG, with a sentence: --join leads to another cluster. */
int pl_gate_check_join(const struct pl_neighbours *neighbours, const struct pl_roster *roster,
                       const struct pl_peer_status *links, uint32_t count, struct pl_reason *why);

#endif
