/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LINE_WATCH_REPLY_H
#define PL_DAEMON_LINE_WATCH_REPLY_H

#include "engine/execute/invalidations.h"
#include "engine/records/ownership.h"
#include "model/tables.h"
#include "storage/raft/lead.h"

/**
 * The origin's side of WATCH, without waiting: what a cache asks of one group, and the reply. daemon/cache/watch.h is the other side.
 *
 *     {"group":4,"after":position,"catalog":digest,"wait":false,"tables":["Users"]}
 *     {"database":id,"position":..,"partitions":64,"term":7,"leads":[[first,last,epoch],..],"catalog":digest,
 *      "tables":{"Users":{"version":1,"ids":[5,6]}},"invalidations":base64,"more":false,"gap":false}
 *
 * The reply has `tables` only if their digest is not the request's. `ids` are those of the table and of its complete indexes.
 */
struct pl_watch_question {
    uint16_t group;
    bool waits;
    struct pl_bytes *names; /* of tables */
    uint32_t name_count;
    struct pl_invalidations_position after;
    uint64_t catalog;
};

/** Views lead into `json` and `arena`. PL_ESYNTAX and PL_EINVALID have a sentence; PL_ENOMEM. */
int pl_watch_question_read(struct pl_bytes json, struct pl_arena *arena, struct pl_watch_question *out,
                           struct pl_reason *why);

/** The replica that answers. Its lead was confirmed after the question arrived. */
struct pl_watch_source {
    struct pl_invalidations *invalidations;
    const struct pl_lead *lead; /* NULL on a single server */
    struct pl_clock clock;
    struct pl_random random;
    char database[33]; /* its id, in hexadecimal */
    uint32_t partition_count;
    /** The newest, with a reference for the caller. */
    struct pl_tables *(*tables)(void *state);
    /** As of now. The view must be good until the reply is written. */
    int (*ownership)(void *state, struct pl_ownership *out);
    void *state;
};

enum pl_watch_outcome {
    PL_WATCH_ANSWERED,
    PL_WATCH_IDLE,    /* nothing was written. The replica's watchers will be notified of the next write */
    PL_WATCH_SKIPPED, /* only other tables were written: `after` has moved, and no notification will come */
};

/**
 * Append the reply, unless the question waits and there is nothing to report. Returns the outcome, or PL_ENOTLEADER if the replica
 * does not lead, PL_ENOMEM, PL_EIO or PL_ECORRUPT.
 */
int pl_watch_reply(const struct pl_watch_source *source, struct pl_watch_question *question,
                   struct pl_buf *out);

#endif
