/* SPDX-License-Identifier: MIT */
#ifndef PL_TESTS_CLUSTER_CALLER_H
#define PL_TESTS_CLUSTER_CALLER_H

#include "trio.h"

#include <stdatomic.h>

/**
 * A client that finds a node that answers: it follows refusals (`NotLeaderException ADDRESS leads`), or tries the next
 * node. Each thread has its own.
 */
struct caller {
    const struct trio *trio;
    unsigned patience_ms;        /* with an answer */
    const atomic_bool *gives_up; /* set when nobody waits for it any more; may be NULL */
    int node;                    /* that it is connected to, or tries next */
    int up;                      /* of that node, when the connection was made */
    uint64_t asked_ns;           /* when it last sent anything, by the monotonic clock */
    struct link link;
};

void caller_init(struct caller *caller, const struct trio *trio, unsigned patience_ms);

/** Have a connection. False when it gives up, or no node took one for long. */
bool caller_connect(struct caller *caller);

/** If that node is up, the next request goes there. */
void caller_go_to(struct caller *caller, int node);

/** Its node has been up ever since the connection was made. */
bool caller_node_stayed_up(const struct caller *caller);

/** A connection that is lost: the next one is to another node. */
void caller_lose(struct caller *caller);

/** True when `reply` says that nothing was done for want of a leader. */
bool caller_finds_no_leader(const char *reply);

/** True when `reply` says that nothing was done, because a partition of a ring could not be reached. */
bool caller_finds_no_owner(const char *reply);

/** As caller_finds_no_leader(), and then the next connection is to the leader that it names, or to the next node. */
bool caller_is_sent_on(struct caller *caller, const char *reply);

/** True when `reply` says that nobody knows whether it was done. */
bool caller_is_unsure(const char *reply);

/** The first line of the reply. NULL: there was no connection, or it was lost; so it may have been done, or may still be. */
const char *caller_ask_once(struct caller *caller, const char *line);

/** Have one request done, on a connection of its own. False, with the reply on stderr: it was not. */
bool caller_order(const struct trio *trio, const char *line);

/** The same for a request that may be repeated, until no failover interrupts it. A CREATE may find its table. */
bool caller_insist(const struct trio *trio, const char *line);

uint64_t caller_now_ns(void);

#endif
