/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LINE_CONNECTION_H
#define PL_DAEMON_LINE_CONNECTION_H

#include "daemon/line/auth.h"
#include "daemon/line/backup.h"
#include "daemon/line/order.h"
#include "daemon/line/tail.h"
#include "daemon/loop/client.h"

/** Which requests without tags may be under way together, in the order in which they may follow each other. */
enum pl_pipeline { PL_PIPELINE_NONE, PL_PIPELINE_GETS, PL_PIPELINE_WRITES };

/**
 * One client of the line protocol. These rules hold for it:
 *
 *   - Requests without a tag behave as if one ran after the other, and are answered in
 *     their order. GETs and then writes that follow one another still travel together; anything else
 *     waits until they are back. What waits stays unread in the input.
 *   - A request with a tag waits for none before it, and may be answered out of turn.
 *   - Simple gets that follow no waiting request are answered at once (daemon/line/simple_gets.h).
 *   - In a cluster, what this node cannot do is forwarded to the leader (daemon/rpc/link_pool.h), under the same rules.
 *   - In a cache, a backend runs the requests (daemon/loop/backend.h), under the same rules.
 *   - A wrong request gets an ERR and costs nothing else. Only a first line of HTTP closes the connection.
 *   - On a server with access keys nothing reaches the engine before an AUTH was right, and what follows an AUTH waits for
 *     its verdict. Permissions are checked here, before a request runs or is forwarded (daemon/line/auth.h).
 *   - A TAIL goes on until the next line, which ends it before anything else is done with that line.
 *   - All that follows a BACKUP waits for its end.
 *   - After HELLO 2, a client that waits gets an empty line every second, as a heartbeat.
 *   - From a client that does not read its replies nothing is read, and after a time it is disconnected (daemon/loop/client.h).
 *
 *      consume ─▸ begin ─▸ run ─┬─▸ finish          answered at once
 *         ▲                     └┄▸ came_back ─▸ answer
 *         └───────── resume ◂───────────┘
 */
struct pl_connection {
    struct pl_client client;
    size_t scanned_bytes; /* how much of the input's last, unfinished line was searched for its end */
    bool skipping;        /* the line was too long: drop bytes up to its end */
    bool has_spoken;      /* its first line has come */
    bool may_be_slow;     /* its latest step was not a single GET or PUT */
    uint64_t read_ns;     /* when the lines that are being consumed were read */
    struct pl_request *first, *last;       /* those without tags, in order */
    struct pl_request *tagged;             /* those with tags that are under way, newest first */
    struct pl_operation_sequence sequence; /* of all but reads with a tag */
    /* With several groups (order.h). */
    struct pl_request
        *held; /* the last request without a tag, while it may not leave. No other begins meanwhile */
    uint32_t scattered; /* requests under way */
    struct pl_order order;

    struct {
        uint32_t lane, count;
    } at_origin; /* in a cache: where its requests without tags are under way (daemon/proxy/line_origin.h) */

    struct pl_tail *tail;            /* under way; NULL: none */
    enum pl_pipeline pipeline;       /* of the last of them */
    uint32_t running;                /* of them, those that are under way on this node */
    bool has_refused;                /* some of them are to be forwarded when none is running */
    struct pl_retry_queue forwarded; /* those that are */
    size_t forwarded_bytes;          /* the weight of all that are forwarded, with or without tags */
    uint32_t items_expected;         /* how many of them may return an item */
    size_t item_bytes;               /* about the largest of their recent replies with an item; 0: none yet */
    struct pl_backup_sender *backup; /* under way; NULL: none */
    struct pl_auth auth;
    uint64_t heartbeat_ms; /* when one was last due; 0: the client has not asked for them */
};

extern const struct pl_client_kind pl_connection_kind;

#endif
