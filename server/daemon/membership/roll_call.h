/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_MEMBERSHIP_ROLL_CALL_H
#define PL_DAEMON_MEMBERSHIP_ROLL_CALL_H

#include "daemon/membership/vote_guard.h"

/**
 * A status may have been sent at any time, so a node that needs current evidence asks all others:
 *
 *     status, QUESTION ══▸ the next tick ══ status, ANSWER ══▸
 *
 * Both use one link, which keeps their order. So an answer shows that the other node has checked this node's reports, and
 * that its own status is newer than the question. A node does not answer one that it has found forgetful.
 *
 * The payload of PL_FRAME_ROLL_CALL is a kind u8, and then:
 *
 *     QUESTION, PROBE           the monotonic time of the question at the asking node, u64
 *     ANSWER                    that time, and the sender's logs (vote_guard.h)
 *     UNHEARD                   numbers of nodes, u16 each
 *     LINK_QUESTION             such a time, which stays the same when the question is repeated
 *     LINK_ANSWER               that time, and the numbers of the nodes that the sender has not reached since it first came
 */
enum pl_roll_call_kind {
    PL_ROLL_CALL_QUESTION,
    PL_ROLL_CALL_PROBE, /* a question that also asks for pl_node_probe_groups() */
    PL_ROLL_CALL_ANSWER,
    PL_ROLL_CALL_UNHEARD, /* follows each status, while the sender has not reached these members for some seconds */
    PL_ROLL_CALL_DIGEST_REQUEST, /* this and the next: see digest_service.h */
    PL_ROLL_CALL_DIGEST,
    PL_ROLL_CALL_LINK_QUESTION, /* this and the next: see reach.h */
    PL_ROLL_CALL_LINK_ANSWER,
    PL_ROLL_CALL_DISK_HANGS,     /* follows each status while that is so: see disk_watch.h */
    PL_ROLL_CALL_CLOCK_QUESTION, /* this and the next: see clock_call.h */
    PL_ROLL_CALL_CLOCK_ANSWER,
    PL_ROLL_CALL_MODULE_FILES, /* this and the next: see module_watch.h */
    PL_ROLL_CALL_MODULES,
    PL_ROLL_CALL_LEAD_LOSSES, /* this and the next: see lead_losses.h */
    PL_ROLL_CALL_FAREWELL,
};

/** A node gets these frames once it has sent a status. One that still looks for its cluster sends none. */
static inline bool pl_roll_call_reaches(const struct pl_roster_node *node)
{
    return node->connected && node->status_ms != 0;
}

/** Ask the nodes that have answered no question since `since_ms`. A question may be lost, like any frame. Any thread. */
void pl_roll_call_ask(const struct pl_roster *roster, struct pl_peers *peers, enum pl_roll_call_kind kind,
                      uint64_t since_ms);

/** Ask the nodes whose links are not proven since `since_ms`. Repeat it until they are. Any thread. */
void pl_roll_call_ask_links(const struct pl_roster *roster, struct pl_peers *peers, uint64_t since_ms);

/** Tell all nodes that this one begins to stop in order. */
void pl_roll_call_say_farewell(const struct pl_roster *roster, struct pl_peers *peers);

/** After a status for all nodes: send them pl_lead_losses_encode(). */
void pl_roll_call_tell_losses(const struct pl_roster *roster, struct pl_peers *peers);

/** Note a frame of `from`. What is malformed or unknown is ignored. True if the next tick should answer it soon. */
bool pl_roll_call_hear(struct pl_roster *roster, struct pl_vote_guard *guard, struct pl_roster_node *from,
                       struct pl_bytes payload, uint64_t now_ms);

/** True if the node has asked, and may have an answer. */
bool pl_roll_call_is_due(const struct pl_roster *roster, const struct pl_roster_node *node);

/** After each status: send the answers that are due, and what is wrong here. Then clear the questions in the original roster. */
void pl_roll_call_answer(const struct pl_roster *roster, struct pl_peers *peers, struct pl_node *node);
void pl_roll_call_clear(struct pl_roster *roster);

/** True if the node has answered a question that was asked at `since_ms` or later. */
bool pl_roll_call_has_answered(const struct pl_roster_node *node, uint64_t since_ms);

/**
 * After a start, this node may be an old copy of its directory. Its vote could then elect a leader that lacks acknowledged
 * writes, and any running node may be the only one that can tell. So it takes no part in consensus until it is admitted.
 * Zeroes are the state at the start. Times are monotonic.
 */
struct pl_roll_call_admission {
    /* Nodes that this directory has never met may be dialling. Unless one accepts it, an only voter waits that long for them. */
    uint64_t listen_ms;
    uint64_t began_ms;
    uint64_t reported_ms;  /* since then its status has had all replicas that it should hold; 0: it has not */
    uint64_t ring_version; /* that says which those are */
};

/** True while `listen_ms` delays the admission. */
bool pl_roll_call_is_listening(const struct pl_roll_call_admission *admission,
                               const struct pl_roster *roster);

/**
 * Call this after each status, with its reports. True once every other node has accepted this one or cannot be reached. Nodes
 * that do not respond are given up after some seconds. After false, ask those that have not answered since `reported_ms`.
 */
bool pl_roll_call_admit(struct pl_roll_call_admission *admission, const struct pl_roster *roster,
                        const struct pl_replica_report *reports, uint32_t report_count,
                        const struct pl_peer_status *links, uint32_t link_count);

#endif
