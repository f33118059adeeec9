/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_PROXY_PROXY_H
#define PL_DAEMON_PROXY_PROXY_H

#include "daemon/cache/cache.h"
#include "daemon/loop/loop.h"
#include "daemon/proxy/identity.h"
#include "daemon/proxy/leaders.h"
#include "protocol/line/line_client.h"

/**
 * What stands behind the loops of `perilune cache`. It decides what happens to a request, and talks to the origin.
 *
 *     call.c            a call of DynamoDB's API: a hit, a fill, or passed through
 *     line_*.c          the same for the line protocol
 *     reads.c           reads of items, for all protocols; fill.c asks the origin for them
 *     origin.c          the HTTP connections of one thread; origin_reply.c checks what they receive
 *     tables.c          the origin's tables, as far as they were used
 *     writes.c          what a write invalidates
 *     credentials.c     the cache's own access key
 *     health.c          whether the origin answers
 *     identity.c        which database is the origin
 *     leaders.c         which of its addresses leads a key's partition
 *     origin_watcher.c  the thread that keeps the cache leases
 *
 * The origin evaluates everything. A request that the cache cannot prepare is passed through, and gets the origin's error.
 */
struct pl_credentials;
struct pl_origin_probe;
struct pl_origin;
struct pl_origin_urls;
struct pl_proxy_lines;
struct pl_proxy_tables;
struct pl_origin_watcher;

enum { PL_PROXY_DATABASE_ID_MAX = PL_IDENTITY_BYTES };

struct pl_proxy_settings {
    PL_CACHE_SETTINGS(PL_SETTING_FIELD, PL_SETTING_SKIP)
    bool accepts_stale; /* --origin-line off was given */
};

/** Pointers are lent until pl_proxy_close(). */
struct pl_proxy_options {
    struct pl_proxy_settings settings;
    struct pl_bytes region; /* for signatures */
    const struct pl_access_keys
        *keys;                /* in which --origin-user is looked up; lent only for pl_proxy_open() */
    char *const *environment; /* as long */
    uint32_t loop_count;
    const struct pl_logger *logger;
};

/** One for the process. Its pointers do not change while loops run. */
struct pl_proxy {
    struct pl_backend backend; /* for the options of its loops */
    struct pl_proxy_options options;
    struct pl_cache *cache;
    struct pl_origin_watcher
        *watcher; /* with --origin-line, until pl_proxy_stop(). Only for the main thread */
    struct pl_origin_urls *urls;
    struct pl_tls_keys *origin_tls; /* NULL: the origin's URLs are http://, and its line port is plain too */
    struct pl_credentials *credentials; /* NULL: there are none */
    struct pl_proxy_tables *tables;
    struct pl_proxy_leaders leaders;

    atomic_uint busy_threads;          /* that may still have clients */
    atomic_uint waiting_count;         /* calls in the queues of all threads (origin.h) */
    atomic_size_t waiting_bytes;       /* their bodies */
    atomic_int spare_connections;      /* to the origin, beyond one for each thread */
    _Atomic uint64_t starved_until_ms; /* a thread lacks its share of them; by uv_now() */
    atomic_int health;                 /* see pl_origin_check_health() */
    atomic_bool passes_reads;          /* the origin is Perilune, and --origin-line is missing */
    atomic_bool wants_probe;
    atomic_bool is_key_refused; /* by the origin, since its last good reply */
    atomic_uint silent_lines;   /* a bit for each address of --origin-line (protocol/line/line_client.h) */
    atomic_uint replacements;   /* how often another database has become the origin */
    _Atomic uint64_t
        last_silence; /* when a URL was found silent, times PL_ADDRESS_LIST_MAX, plus its index */

    pthread_mutex_t lock; /* of what follows */
    struct pl_identity identity;
    int failure;
    struct pl_reason failure_reason, health_reason;
    uint64_t bridged_until_ns;    /* how long a cache lease may hide the origin's failure */
    bool has_reached_line;        /* --origin-line has worked once */
    struct pl_reason line_reason; /* until then: why it has failed, or empty */
};

/** PL_ECONFIG, with the flag at fault; PL_ENOMEM. It does not wait for the origin. */
int pl_proxy_open(const struct pl_proxy_options *options, struct pl_proxy **out, struct pl_reason *why);

/** When the loops were told to stop: end the cache leases, so that nothing waits for the origin's reports. */
void pl_proxy_stop(struct pl_proxy *proxy);

/** After the loops have ended. NULL is allowed. */
void pl_proxy_close(struct pl_proxy *proxy);

/** 0, or PL_ECONFIG and the reason why the process must end. */
int pl_proxy_failure(struct pl_proxy *proxy, struct pl_reason *why);

/* --- for the proxy's parts, on any thread --- */

/** False: there is no --origin-line, and only the TTL bounds entries. */
static inline bool pl_proxy_is_watching(const struct pl_proxy *proxy)
{
    return proxy->options.settings.origin_line.count > 0;
}

/** The origin's id, as in its reply to HELLO. Empty: no reply has named it yet. */
void pl_proxy_database_id(struct pl_proxy *proxy, char id[PL_PROXY_DATABASE_ID_MAX]);

/** Append the fields of an HTTP request that no other database runs. Nothing while the origin has no id. */
void pl_proxy_name_database(struct pl_proxy *proxy, struct pl_buf *out);

/**
 * `address` (identity.h), which is called `name`, has answered with the identity `id`. False, with a message: it must not be
 * used. If the database was replaced, the cache forgets its entries and tables.
 */
bool pl_proxy_check_database(struct pl_proxy *proxy, uint32_t address, const char *name, struct pl_bytes id,
                             struct pl_bytes instance, struct pl_reason *why);

/** A connection to `address` has ended. Whatever answers there later is no mistake at the start. */
void pl_proxy_note_attempt(struct pl_proxy *proxy, uint32_t address);

/** The origin has answered on a connection whose identity was checked before. */
void pl_proxy_note_reply(struct pl_proxy *proxy);

/**
 * The options of a connection to --origin-line: addresses, TLS, key and limits. The result points to `dialer`, which
 * must live until its `closed` is called.
 */
struct pl_proxy_dialer {
    struct pl_proxy *proxy;
    void (*closed)(struct pl_proxy_dialer *dialer);
};
struct pl_line_client_options pl_proxy_line_options(struct pl_proxy_dialer *dialer, uv_loop_t *uv,
                                                    struct pl_link_scratch *scratch);

/** Copy the origin's AccessDeniedException so that it says whose key is meant. False: use `reply` as it is. */
bool pl_proxy_reword_denial(struct pl_bytes reply, struct pl_buf *out);

/** The `now_ns` of daemon/cache/cache.h. */
uint64_t pl_proxy_now_ns(void);

/* --- threads --- */

/** What goes on after a wait, on the same thread. */
struct pl_proxy_task {
    void (*run)(struct pl_proxy_task *task);
    struct pl_proxy_task *next;
};

/**
 * The proxy's state for one loop. Only that loop's thread uses it. A callback of libuv that has answered
 * a client, or has left something to flush, sets `loop->touched`.
 */
struct pl_proxy_thread {
    struct pl_proxy *proxy;
    struct pl_loop *loop;
    struct pl_cache_thread *cache;
    struct pl_origin *origin;
    struct pl_proxy_lines *lines;
    struct pl_proxy_thread_tables *tables;
    struct pl_origin_probe *probe; /* only the first thread has one */
    size_t write_through_bytes;    /* of those under way */
    uint32_t
        holds; /* the loop does not end before this is 0: work without a client, and handles that are closing */
    pthread_t id;
    bool has_answers; /* for pl_cache_deliver() */
    bool is_drained;  /* its last client is gone */
    bool is_closing;
};

static inline struct pl_proxy_thread *pl_proxy_thread_of(const struct pl_loop *loop)
{
    return loop->backend_state;
}

static inline void pl_proxy_release(struct pl_proxy_thread *thread)
{
    thread->holds--;
    thread->loop->touched = true;
}

#endif
