/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_MEMBERSHIP_REACH_H
#define PL_DAEMON_MEMBERSHIP_REACH_H

#include "daemon/membership/roster.h"

/**
 * Which nodes can reach each other. Statuses show that the two permanent links work, no matter who has dialled them. Requests
 * also need a new connection from any node to any node that may lead. So a node dials each of those for a test when it has
 * met it and when NODE CHECK asks, and again every second after a failure. roll_call.h carries the results.
 */

/** The `origin` of a connection that is only a test. */
#define PL_REACH_ORIGIN UINT32_MAX

/** Note that a connection for requests was asked for, or has been made. `node` may be NULL. */
void pl_reach_note_dial(struct pl_roster_node *node, uint64_t now_ms);
void pl_reach_note_link(struct pl_roster_node *node, uint64_t now_ms);

/** Ask for a test of each node that was not reached since then. */
void pl_reach_want_tests(struct pl_roster *roster, uint64_t since_ms);

/**
 * With each tick: choose the nodes to test now, and note if this node cannot reach one. Then call pl_reach_dial() with a copy of
 * the roster.
 */
void pl_reach_track(struct pl_roster *roster);
void pl_reach_dial(const struct pl_roster *roster, struct pl_peers *peers);

/** True if this node needs a link to `node`, and has been without it for some seconds. */
bool pl_reach_is_lost(const struct pl_roster *roster, const struct pl_roster_node *node);

/** True if this node needs no link to `node`, or the links have worked since then. */
bool pl_reach_is_proven(const struct pl_roster *roster, const struct pl_roster_node *node, uint64_t since_ms);

/** Note that `from` has lost `other`. False: that one is missing here too, so that no link is to blame. `other` may be NULL. */
bool pl_reach_note_lost(struct pl_roster_node *from, const struct pl_roster_node *other, uint64_t now_ms);

/** PL_EINVALID, with both names, if `node` has just said that it cannot reach another that is up. Otherwise 0. */
int pl_reach_check(const struct pl_roster *roster, const struct pl_roster_node *node, struct pl_reason *why);

/** 0 if all members that are up have proven their links since then. Otherwise PL_EINVALID with the first that has not. */
int pl_reach_check_proofs(const struct pl_roster *roster, uint64_t since_ms, struct pl_reason *why);

#endif
