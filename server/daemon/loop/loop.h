/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LOOP_LOOP_H
#define PL_DAEMON_LOOP_LOOP_H

#include "base/clock.h"
#include "base/list.h"
#include "base/logger.h"
#include "base/settings.h"
#include "daemon/loop/auth_delay.h"
#include "daemon/loop/backend.h"
#include "daemon/loop/budget.h"
#include "daemon/loop/request_metrics.h"
#include "node/node.h"
#include "protocol/access/access_key.h"
#include "protocol/net/link.h"
#include "protocol/peer/peer_link.h"

#include <stdatomic.h>

/**
 * The state of one I/O thread (io_thread.h): a libuv loop, its connections, and its attachment to the database.
 *
 * Only the functions before "for the clients on this loop" may be called from other threads.
 */
struct pl_http_shared;
struct pl_loop;
struct pl_client;
struct pl_client_kind;
struct pl_dax_shared;
struct pl_dynamo_leniency;
struct pl_key_predictor;
struct pl_link_batch;
struct pl_link_pool;
struct pl_local;
struct pl_long_poll;
struct pl_port;
struct pl_region_driver;
struct pl_region_question;
struct pl_request;
struct pl_tail;

struct pl_http_options;

/** The settings of connections, whatever their protocol. */
struct pl_client_settings {
    PL_CLIENT_SETTINGS(PL_SETTING_FIELD)
};

struct pl_loop_options {
    struct pl_node *node;       /* outlives the loop. NULL in a cache */
    struct pl_backend *backend; /* in a cache, else NULL. It outlives the loop */
    const struct pl_logger *logger;
    struct pl_request_metrics *requests; /* may be NULL. Lent until pl_loop_join() */
    struct pl_request_meter *meter;      /* this loop's; NULL if `requests` is */
    struct pl_loop *const *loops; /* all that serve clients. They are there before the first client is */
    uint32_t loop_count;
    struct pl_client_settings settings;
    struct pl_keyring
        *keyring; /* NULL: no keys file. Else its keys replace those of `settings`. Outlives the loop */
    size_t unsent_bytes_max; /* a connection with more unsent reply bytes runs no further request */
    size_t budget_bytes;     /* for all clients of this loop (budget.h); 0: no limit */
    struct pl_random random; /* of nonces; asked only where there are access keys */
    const struct pl_http_options *http;  /* NULL: nobody speaks HTTP here. Lent until pl_loop_join() */
    struct pl_dax_shared *dax;           /* NULL: nobody speaks DAX here. Lent as long */
    struct pl_tls_keys *tls;             /* NULL: clients speak plain text. Lent as long */
    struct pl_link_pool *link_pool;      /* NULL: the node is in no cluster. Lent as long */
    struct pl_region_driver *regions;    /* NULL: the node has no global tables. Lent as long */
    struct pl_local *local;              /* NULL, except in a server for tests. Lent as long */
    struct pl_dynamo_leniency *leniency; /* NULL: requests are checked as at AWS. Lent as long */
    bool runs_regions;                   /* this loop is the driver's own */
};

/** Hand over a connected socket, whose client speaks `kind`. PL_ENOMEM leaves `fd` with the caller. */
int pl_loop_adopt(struct pl_loop *loop, const struct pl_client_kind *kind, int fd);

/** Finish all requests, close every connection, end the thread. Returns at once. */
void pl_loop_stop(struct pl_loop *loop);

/** Connections that are open or on their way to this loop. */
uint32_t pl_loop_connection_count(const struct pl_loop *loop);

/**
 * From now on, of the connections that are served here, one in `one_in` moves to `to`, when no request of it is under way.
 * The others stay until the next call. 0: none moves. Without `to`, each moves to the loop where it was opened.
 */
void pl_loop_migrate(struct pl_loop *loop, struct pl_loop *to, uint32_t one_in);

/** Work for another loop's thread. */
struct pl_loop_errand {
    struct pl_loop_errand *next;
    void (*run)(struct pl_loop_errand *errand, struct pl_loop *loop);
};

/** Have `run` called once on the loop's thread, in its next turn. PL_ECLOSED: the loop is stopping. */
int pl_loop_send_errand(struct pl_loop *loop, struct pl_loop_errand *errand);

/** The same for a loop that cannot end before the errand has run, because one of its requests waits for it. */
void pl_loop_return_errand(struct pl_loop *loop, struct pl_loop_errand *errand);

/** What the thread has done since its start. */
struct pl_loop_work {
    uint64_t cpu_ns;
    uint64_t receipts; /* how often it got bytes from a client */
};

void pl_loop_work(const struct pl_loop *loop, struct pl_loop_work *out);

/* --- for the clients on this loop --- */

struct pl_loop_links {
    struct pl_client *previous, *next;
};

/** A socket on its way to the loop. */
struct pl_loop_arrival {
    const struct pl_client_kind *kind;
    struct pl_client *client; /* whose it is; NULL: a new one's */
    int fd;
};

/** Hand over a client of another loop, with its socket. PL_ECLOSED and PL_ENOMEM leave both with the caller. */
int pl_loop_take_over(struct pl_loop *loop, struct pl_client *client, int fd);

/** For a link to another node on this loop. */
struct pl_peer_link_options pl_loop_peer_link_options(struct pl_loop *loop,
                                                      const struct pl_peer_link_events *events);

/** The tables with which requests are parsed. With several groups they are the node's newest. Good until the next call. */
const struct pl_tables *pl_loop_tables(struct pl_loop *loop);

/** An attachment to another node than the loop's own, for a pair of `perilune local`. It takes part in every turn until the loop ends. */
struct pl_loop_guest {
    struct pl_loop_guest *next;
    struct pl_node *node; /* outlives the loop */
    struct pl_attachment *attachment;
};

/** Where connections move to. */
struct pl_loop_migration {
    struct pl_loop *to; /* NULL: back to where each was opened */
    uint32_t one_in;    /* 0: none moves */
    uint32_t round;     /* grows with each pl_loop_migrate() */
};

/** Only the loop's thread uses it, except the mailbox. */
struct pl_loop {
    struct pl_loop_options options;
    struct pl_attachment *attachment; /* the way into the engine */
    struct pl_router *router;         /* the attachment's */
    struct pl_loop_guest *guests;
    void *backend_state; /* in a cache, instead of both; NULL once it is detached */
    uv_loop_t uv;
    uv_thread_t thread;
    uv_async_t wake;
    uv_prepare_t prepare;
    uv_check_t check;
    uv_idle_t idle; /* running while there is deferred work, so that the loop does not sleep */
    uv_timer_t tick, poll_timer;
    struct pl_peer_scratch *scratch;
    struct pl_link_batch *batch;   /* reads and sends for the clients */
    int uring_errno;               /* why the thread has not got io_uring at its start; else 0 */
    _Atomic int64_t backup_sent_s; /* wall time of the last complete BACKUP of all tables. Any thread */

    struct pl_client *clients;              /* all of them */
    struct pl_client *dirty;                /* have output to send this turn */
    struct pl_client *deferred;             /* have more to do next turn */
    struct pl_request *counting;            /* COUNTs with more pages to read */
    struct pl_tail *tailing, *tailing_last; /* TAILs that have more to read, or may have; they take turns */
    struct pl_long_poll *polls;             /* that wait */
    struct pl_request *spare;               /* empty requests, kept for reuse */
    uint32_t spare_count;
    uint32_t line_count; /* of all connections; it wraps around */
    size_t large_spare_bytes;
    struct pl_buf words; /* scratch for replies that are composed */
    struct pl_budget budget;
    struct pl_list waiting_calls;         /* daemon/line/waiting_call.h */
    struct pl_budget_share waiting_share; /* of all those together */
    bool has_departures;                  /* the client of one may have left in this turn */
    struct pl_client *consuming;          /* whose input is being handled; NULL: nobody's */
    struct pl_auth_delay auth_delay;
    struct pl_key_set *keys; /* a reference to those of the keyring that are in use; NULL without one */
    struct pl_http_shared *http_shared; /* what connections of HTTP share; NULL without options.http */

    /* In a cluster; else `role` is NULL. */
    struct pl_role *role;
    uint32_t origin;      /* this loop's number, for other nodes */
    struct pl_port *meta; /* of group 0, with this loop's role and attachment. The other ports follow it */
    bool is_spread;       /* the ring has several groups. It changes only between two turns */
    struct pl_routing_table *routing;
    struct pl_tables *tables;                   /* see pl_loop_tables() */
    struct pl_buf key_parts[2];                 /* scratch of leg.c */
    struct pl_key_predictor *key_predictor;     /* of leg.c; NULL before the first call */
    uint32_t scatters;                          /* under way (scatter.h) */
    uint64_t remote_backups;                    /* how many it has begun */
    struct pl_rpc_server *rpc_servers;          /* of nodes that forward to this one, newest first */
    const struct pl_rpc_handlers *rpc_handlers; /* for their requests */

    struct pl_loop_migration migration;
    uint32_t migration_seen; /* clients in this round */

    bool touched; /* something happened since the last end_turn() */
    bool stopping;
    bool runs_regions; /* until the driver has stopped */
    uint64_t stop_deadline_ms;
    bool gave_up_forwarded;

    uv_mutex_t mailbox_lock;
    struct pl_loop_arrival *mailbox;
    uint32_t mailbox_count, mailbox_capacity;
    struct pl_region_question *region_answers;
    struct pl_loop_errand *errands;
    bool stop_wanted;
    struct pl_loop_migration migration_wanted;
    atomic_uint connection_count;
    _Atomic uint64_t last_client_id; /* all loops use that of the first one */
    atomic_ullong receipts;          /* written by the loop's thread only */
    int start_rc;
    uv_sem_t started;
};

#endif
