/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LINE_TAIL_H
#define PL_DAEMON_LINE_TAIL_H

#include "daemon/forward/remote_tail.h"
#include "daemon/loop/client.h"

/** For whom a TAIL reads. Everything is lent until it has ended. */
struct pl_tail_owner {
    struct pl_client *client;
    struct pl_buf *out;
    struct pl_tail **slot;             /* points to the TAIL while it runs, and is NULL afterwards */
    const struct pl_loop_guest *guest; /* whose table it is; NULL: the loop's node has it */
    /**
     * NULL: the TAIL follows the stream. Otherwise it reads one page of the records up to now, writes no rows of positions, and
     * then calls this, never from within pl_tail_begin().
     */
    void (*page_ended)(struct pl_tail **slot);
};

/**
 * A running TAIL; a connection has one at most. While there may be something to read, it is on its loop's
 * list and reads a little in each turn. It stops while the client does not take what it was sent, and then
 * costs nothing:
 *
 *     begin ─▸ go_on ─┬─▸ more: again next turn
 *                ▲    ├┄▸ nothing more: the position is told; until the reader says `ready`
 *                │    └┄▸ too much unsent: until the client has taken it
 *                └──────────┘
 *
 * It ends with the client's next line, with its stream, with a failure, or with the connection. When the
 * client only shuts down its output, the TAIL ends after the records up to that moment.
 */
struct pl_tail {
    struct pl_tail_owner owner;
    struct pl_tail *next;            /* on the loop's list */
    struct pl_stream_reader *reader; /* NULL: no replica here has all partitions, and `remote` reads */
    struct pl_remote_tail *remote;
    struct pl_buf tag, table;
    bool opening;    /* its first position is not known yet, so the client's next line must wait */
    uint64_t count;  /* records told */
    uint64_t cut_ms; /* when `reader` found the node isolated; 0: it is not */
    bool listed;     /* on the loop's list */
    bool told;       /* the client knows the position */
    bool over;       /* it ended while on the list, and is freed in its turn */
    bool waits;      /* until the client has taken what it was sent */
};

/** On failure no TAIL has begun, and nothing was written. */
int pl_tail_begin(const struct pl_tail_owner *owner, struct pl_bytes tag, struct pl_bytes table,
                  struct pl_bytes from, struct pl_reason *why);

/** Write END and free the tail. This may free a connection that has disconnected. */
void pl_tail_end(struct pl_tail *tail);

/** Its turn. */
void pl_tail_go_on(struct pl_tail *tail);

/** Output was sent, the client sends no more, or it has disconnected. */
void pl_tail_resume(struct pl_tail *tail);

/** Call this every second. It fails a TAIL that has waited for 10 s at a node that is cut off from its cluster. */
void pl_tail_tick(struct pl_tail *tail, uint64_t now_ms);

#endif
