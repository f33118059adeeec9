/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_PROXY_ORIGIN_H
#define PL_DAEMON_PROXY_ORIGIN_H

#include "daemon/proxy/proxy.h"
#include "protocol/dynamo/call.h"

/**
 * One thread's HTTP connections to the origin. Each carries one call at a time. Calls wait in a queue for a free connection,
 * and are signed when they leave.
 *
 * New connections go to one URL until it fails, and then to the next. A call that has not left waits until every URL has failed
 * once. A read is sent again if its connection ends before any byte of the reply, or to another URL after status 503. A write
 * that may have left is never sent again.
 *
 * A call with a leader takes a free connection to the URL that has the same place in --origin as the leader in --origin-line. It
 * never waits for one: if there is none, it joins the queue, and one is opened for later calls.
 *
 * With several URLs, one that keeps a call waiting gets a *check*: a ListTables on a connection of its own, beyond the limit. That
 * tells a slow call from a silent node. All threads leave a silent node, and its reads are sent again.
 *
 * Only the reply to a fill names the database. So if the origin has several addresses, any other call waits until its connection
 * has answered a fill, which is a ListTables if need be. A URL that keeps no connection open is checked each second instead.
 * Calls to it name the database in X-Perilune-Database, and any other database refuses them, unless it is of an older release.
 */
struct pl_origin_answer {
    /**
     * 0: the origin has answered with JSON, which may be an error. Otherwise `text` is a sentence: PL_EUNSURE for a write that
     * may have happened, PL_ECLOSED for all else.
     */
    int rc;
    uint16_t status;
    int error; /* for a status other than 200: the nearest of base/error.h */
    struct pl_bytes text;
};

/** The caller's memory, which stays until `done`, as do the bytes of `body`. */
struct pl_origin_call {
    const struct pl_dynamo_call *call;
    struct pl_bytes body;
    struct pl_bytes invocation_id; /* of the client's SDK; empty: none */
    bool is_write;
    bool is_fill;    /* a Perilune origin reads its newest state */
    bool is_probe;   /* a ListTables of the cache's own, so an error is no client's mistake */
    uint32_t leader; /* see leaders.h */
    /** `reply` is good during the call. */
    void (*done)(struct pl_origin_call *call, const struct pl_origin_answer *reply);

    /* Private. */
    struct pl_origin_call *next;
    uint64_t deadline_ms;
    uint32_t repeats;
};

int pl_origin_open(struct pl_proxy_thread *thread, struct pl_origin **out); /* PL_ENOMEM */

/** After 0, `done` is called exactly once, later, within --origin-timeout. PL_EOVERLOAD, PL_ECLOSED. */
int pl_origin_send(struct pl_origin *origin, struct pl_origin_call *call);

/** With several URLs, ask each one once for its database's identity. */
void pl_origin_survey(struct pl_origin *origin);

/** At the end of each turn: give the waiting calls to connections. */
void pl_origin_flush(struct pl_origin *origin);

/** Is a call waiting or under way? */
bool pl_origin_is_busy(const struct pl_origin *origin);

/** Fail all calls. It holds the thread until its handles are closed, and may then be freed. */
void pl_origin_close(struct pl_origin *origin);
void pl_origin_free(struct pl_origin *origin); /* NULL is allowed */

/** What the waiters of a fill get for a reply that is no success. `note` is the HTTP status of JSON, or 0 for a sentence. */
struct pl_cache_value pl_origin_failure(const struct pl_origin_answer *reply);

/** The same when pl_origin_send() has failed, or with PL_ESYNTAX when the reply's JSON is not what the call returns. */
struct pl_cache_value pl_origin_failure_of(int rc);

#endif
