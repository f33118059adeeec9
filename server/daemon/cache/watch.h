/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_CACHE_WATCH_H
#define PL_DAEMON_CACHE_WATCH_H

#include "daemon/cache/cache.h"

/**
 * The cache's side of WATCH: what to ask each group, and what its reply means. It is passive, and belongs to one thread.
 *
 *     next ─▸ (the group's leader) ┄▸ reply: invalidate ─▸ check the tables ─▸ extend the cache leases
 *
 * A reply proves that the cache has missed no write from before the request was sent. So a lease runs from that moment.
 *
 * Each group has one long poll open. A procedure or a new table needs an answer at once, so a second request may join it. Of two
 * replies that continue from the same position, only the first counts.
 */
struct pl_cache_watch;

struct pl_cache_watch_events {
    /** There is work for pl_cache_watch_next(). Called on any thread, under a lock. */
    void (*wake)(void *state);
    /**
     * The table was dropped or altered, so its definition must be read again. Until then, its reads are passed through.
     * Called within pl_cache_watch_reply().
     */
    void (*table_changed)(void *state, struct pl_bytes name);
    void *state;
};

/** The cache must have a `max_stale_ms`. The result lives as long as the cache. */
struct pl_cache_watch *pl_cache_watch_start(struct pl_cache *cache,
                                            const struct pl_cache_watch_events *events);

/** End all cache leases, and answer those who wait. No event follows. */
void pl_cache_watch_stop(struct pl_cache_watch *watch);

enum { PL_WATCH_POSITION_MAX = 32, PL_WATCH_CATALOG_MAX = 16 };

/** The caller's memory for one group. It begins as zeroes and `id`. The rest is private. */
struct pl_watch_group {
    uint16_t id;
    char position[PL_WATCH_POSITION_MAX + 1], catalog[PL_WATCH_CATALOG_MAX + 1];
    uint64_t moves;        /* how often the position has changed */
    uint64_t poll, prompt; /* the numbers of the open requests; 0: none */
    uint64_t fresh_ns;     /* when the newest request was sent whose reply had all invalidations */
    uint32_t serial;       /* of the tables that the group has confirmed (daemon/cache/leases.h) */
};

/** What a request was sent with. */
struct pl_watch_request {
    uint64_t number, moves, sent_ns;
    uint32_t serial;
};

/**
 * If the group should be asked now, append the line, without tag and line feed, and return true. The request must then end in
 * pl_cache_watch_reply() or pl_cache_watch_fail(). Call it after each reply and each `wake`.
 */
bool pl_cache_watch_next(struct pl_cache_watch *watch, struct pl_watch_group *group, uint64_t now_ns,
                         struct pl_watch_request *request, struct pl_buf *line);

/** `json` is what follows OK. PL_ESYNTAX: it is malformed, or memory is short, and no lease was extended. */
int pl_cache_watch_reply(struct pl_cache_watch *watch, struct pl_watch_group *group,
                         const struct pl_watch_request *request, struct pl_bytes json, uint64_t now_ns);

/** False: the request had been abandoned. */
bool pl_cache_watch_fail(struct pl_watch_group *group, const struct pl_watch_request *request);

/** The group has another leader, so do not wait for its open requests. They must still end as usual. */
void pl_cache_watch_abandon(struct pl_watch_group *group);

/** Answer the waiters of pl_cache_sync() that are due. Call it after replies and `wake`, and every few milliseconds. */
void pl_cache_watch_tick(struct pl_cache_watch *watch, uint64_t now_ns);

/** True if every partition has a cache lease from a request that was sent at most `age_ms` ago. */
bool pl_cache_watch_is_complete(const struct pl_cache_watch *watch, uint64_t now_ns, uint32_t age_ms);

#endif
