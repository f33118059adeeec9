/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_REGION_REGION_DRIVER_H
#define PL_DAEMON_REGION_REGION_DRIVER_H

#include "daemon/loop/loop.h"

/**
 * Runs a node's part of global tables (engine/region/regions.h) on an I/O loop of its own, which has no clients. The other loops hand
 * it every REGION request.
 *
 *     a client's loop ─ pl_region_ask() ─▸ region/ ─┬▸ region_route.h ─▸ the leader of a partition, on any node
 *            ▴                               │      ├▸ region_links.h ─▸ other regions
 *            └──────── done ◂────────────────┘      └▸ broadcast.h    ─▸ the other nodes
 */
struct pl_region_driver;
struct pl_region_peers;

enum { PL_REGION_NODES_MAX = 256 };

/** All pointers are lent until pl_region_driver_free(). */
struct pl_region_driver_options {
    struct pl_node *node;
    const struct pl_engine_settings *settings;
    const struct pl_region_peers *peers;
    struct pl_tls_keys *tls; /* of a client; NULL: plain text */
    const char *user;        /* NULL: none */
    /** The other nodes that are connected. Returns how many. NULL on a single server. */
    uint32_t (*other_nodes)(void *state, uint16_t out[PL_REGION_NODES_MAX]);
    void *state;
    const struct pl_logger *logger;
};

/** Before any loop starts. Requests fail with PL_ECLOSED until a loop with `runs_regions` has started. PL_ENOMEM. */
int pl_region_driver_new(const struct pl_region_driver_options *options, struct pl_region_driver **out);

/** After all loops were joined, and nobody reads the node's metrics any more. NULL is allowed. */
void pl_region_driver_free(struct pl_region_driver *driver);

/** One REGION request, from the loop that has its client. */
struct pl_region_question {
    /* The owner sets these. */
    struct pl_loop *loop;
    struct pl_bytes text;  /* what follows the verb; lent until `done` */
    bool is_from_node;     /* see broadcast.h */
    struct pl_buf *answer; /* gets the reply's JSON, or the message of a failure */
    void (*done)(struct pl_region_question *question);
    void *owner;

    /* Private. */
    struct pl_region_question *next;
    int rc;
};

/** After 0, `done` is called exactly once, later, on the thread of `question->loop`. Errors have a sentence. */
int pl_region_ask(struct pl_region_question *question, struct pl_reason *why);

/** Put the result of a question into the reply of `op`. */
void pl_region_question_conclude(const struct pl_region_question *question, struct pl_operation *op);

/* --- for loops --- */

/** On the thread of the loop with `runs_regions`, before it runs. */
void pl_region_driver_begin(struct pl_loop *loop);

/** Any loop that has a driver in its options calls this when it is woken. */
void pl_region_driver_woken(struct pl_loop *loop);

#endif
