/* SPDX-License-Identifier: MIT */
#ifndef PL_TESTS_CLUSTER_TRIO_H
#define PL_TESTS_CLUSTER_TRIO_H

#include "served.h"

#include <stdatomic.h>

/**
 * Three nodes of one cluster: the real server three times, each with a directory of its own. They keep their addresses in all
 * their lives. One thread starts and ends them, and outlives them; others may use the ports. A ring may have more nodes.
 */
enum { TRIO_NODES = 3, TRIO_NODES_MAX = 5, TRIO_FLAGS_MAX = 24, TRIO_RING = 0 };

struct trio_node {
    struct served served; /* `listen` is where clients reach it */
    uint16_t peer_port;   /* where other nodes do */
    /* A node is up from trio_await() until it is killed or stopped. 0: it is not; else its pid. */
    atomic_int up;
    char name[8], peer[24], join[24];
    const char *flags[TRIO_FLAGS_MAX];
};

struct trio {
    struct trio_node nodes[TRIO_NODES_MAX];
    int count;
    struct link link; /* of whoever asks here */
};

/** Finds ports and makes directories. `program` and `flags`, more for all nodes up to a NULL, outlive the struct. */
bool trio_init(struct trio *trio, const char *program, const char *const *flags);
bool trio_init_many(struct trio *trio, const char *program, const char *const *flags, int count);

/** Before the node's start. Both texts outlive the struct. */
void trio_add_flag(struct trio_node *node, const char *flag, const char *value);

/** Starts the first node and lets the others join it. Returns when so many vote. */
bool trio_found(struct trio *trio, int voters);

/** Start a node, or start it again, and wait until it answers. */
bool trio_start(struct trio *trio, int node);

/** Start a node that was lost for good: with an empty directory, and its old name. */
bool trio_replace(struct trio *trio, int node);

/** The reply's first line, which is good until the next request. NULL: the node does not answer. */
const char *trio_ask(struct trio *trio, int node, const char *line);

/** The node that leads; -1 when none says so now. */
int trio_leader(struct trio *trio);

/** Wait until one does. -1: in vain. */
int trio_await_leader(struct trio *trio);

/** NODE LEAD, until that node leads. */
bool trio_give_lead(struct trio *trio, int node);

/** Wait until each node sees all nodes and a leader, and so many of them vote. With TRIO_RING, only that all are up. */
bool trio_await(struct trio *trio, int voters);

/**
 * Wait until all nodes have applied the same, and compare what they hold: the rows of `table` as each of them shows it, and
 * what CHECK says of everything stored. Nobody may write. False, with a sentence on stderr: they differ, or are not sound.
 */
bool trio_agrees(struct trio *trio, const char *table);

void trio_kill(struct trio *trio, int node);

/** Stop a node, or all that run, in good order. False when one says that it failed. */
bool trio_stop_node(struct trio *trio, int node);
bool trio_stop(struct trio *trio);

/** At any time: kill what runs, and remove the directories, unless `keep`. */
void trio_deinit(struct trio *trio, bool keep);

/** The number that follows `label` in a reply. -1: there is no such label, or `reply` is NULL. */
long trio_number_after(const char *reply, const char *label);

#endif
