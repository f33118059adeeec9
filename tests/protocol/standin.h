/* SPDX-License-Identifier: MIT */
#ifndef PL_TESTS_PROTOCOL_STANDIN_H
#define PL_TESTS_PROTOCOL_STANDIN_H

#include "node/node.h"

#include <stdatomic.h>

/**
 * Stands in for the engine: defines, in its place, the functions that server/daemon calls (of node/node.h,
 * node/replica/attachment.h, node/stream_reader.h and node/router/router.h). It remembers items by their attribute `id` for one loop, holds
 * writes back for as long as a test wants, and counts what it is asked. The table "Big" gives
 * STANDIN_BIG_ROWS rows of about a kilobyte to every SCAN, "Huge" more than a frame holds, and "Pages" one row a page, seven
 * times. "Elsewhere" is led by another node, and the lead for "Lapsing" ends after its first row. Every table
 * has the same stream: `records` numbered from 1, {"n":1} and so on, a kilobyte each in the table "Big".
 */
enum { STANDIN_ITEMS_MAX = 4096, STANDIN_BIG_ROWS = 1000, STANDIN_PAGES = 7 };

#define STANDIN_NOBODY_LEADS "- nobody leads: n2, n3 are missing"
#define STANDIN_MODULES      "packed modules"

struct pl_stream_reader;

struct standin {
    struct pl_stream_reader *tail_list; /* those under way */
    struct pl_tables *tables;
    struct pl_buf items[STANDIN_ITEMS_MAX];
    uint32_t item_count;
    struct pl_operation *first, *last; /* written, and not yet given back */
    struct pl_operation *deferred_first,
        *deferred_last; /* GETs that wait for the flush, as the router's do */
    void (*wake)(void *wake_state);
    void *wake_state;
    pl_node_done_fn reloaded;
    void *reload_state;
    struct pl_arena arena;
    struct pl_buf key;
    const char *nodes; /* the reply to NODES */

    /* Between the test and the loop's thread. */
    atomic_bool hold;
    atomic_uint refuses;  /* so many writes or RELOADs come back with PL_ENOTLEADER */
    atomic_ullong commit; /* as the leader has told */
    atomic_uint puts, scans, pending, pending_max, attached;
    atomic_uint records, records_read, tails;
    atomic_bool stream_ended, stream_trimmed;
};

/** Positive while the stand-in itself allocates: a test that makes allocations fail spares those. */
extern _Thread_local volatile int standin_inside; /* GCC takes for granted that calloc() does not read it */
/** True on the loop's thread, once it is attached. */
extern _Thread_local bool standin_loop_thread;

void standin_init(struct standin *standin);
void standin_deinit(struct standin *standin);
/** What a loop takes for its node. */
struct pl_node *standin_node(struct standin *standin);

/** So many records stand in the stream now. Any thread. */
void standin_stream(struct standin *standin, uint32_t records);

/** Give back what was held, from any thread. */
void standin_release(struct standin *standin);

/** The setting `io_uring`, which a server takes from the same variable. With "on", even a single client uses it. */
unsigned standin_io_uring(void);

#endif
