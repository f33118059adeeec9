/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_GATEWAY_GATEWAY_H
#define PL_DAEMON_GATEWAY_GATEWAY_H

#include "daemon/gateway/address.h"
#include "daemon/http/http_shared.h"
#include "daemon/loop/client.h"

/**
 * The public port. It has I/O loops of its own, so a flood there delays no private client's turn. It knows no procedures and no
 * routes. Each request becomes one CALL that is marked as public, and the node that runs it checks its `callers`.
 *
 *     connection.h ─▸ request.h ─┬─▸ files.h
 *                                ├─▸ call.h ─▸ daemon/line/line_call.h
 *                                └─▸ socket.h ─▸ message.h ─▸ call.h
 *
 * This is what those loops share.
 */
struct pl_gateway_options {
    const char *folder;  /* --gateway-files; may be NULL */
    const char *origins; /* as in daemon/http/web_origin.h */
    const struct pl_proxies *proxies;
    uint64_t rate;
    size_t body_bytes_max;
    uint32_t connections_max;
    size_t budget_bytes; /* of each loop (daemon/loop/budget.h) */
    uint32_t loop_count;
};

enum {
    PL_GATEWAY_SOCKET_CALLS_MAX = 128,
    PL_GATEWAY_RUNNING_CALLS_MAX = 256, /* of those that may not wait */
    PL_GATEWAY_ADDRESS_SHARE =
        10, /* an address gets one in so many connections, and bytes for waiting calls */
    PL_GATEWAY_WAIT_MS_MAX = 30'000,
    PL_GATEWAY_SILENCE_MS_MAX = 60'000,
};

/** Why the gateway itself refuses something. X(name, label) */
#define PL_GATEWAY_REFUSAL_MAP(X)                                                                            \
    X(ORIGIN, "origin")                                                                                      \
    X(RATE, "rate")                                                                                          \
    X(SIZE, "size")                                                                                          \
    X(MALFORMED, "malformed")                                                                                \
    X(CONNECTIONS, "address_connections")                                                                    \
    X(WAITING, "address_waiting")                                                                            \
    X(SOCKET_CALLS, "socket_calls")                                                                          \
    X(RUNNING, "running_calls")

enum pl_gateway_refusal {
#define PL_GATEWAY_REFUSAL_NAME(name, label) PL_REFUSED_##name,
    PL_GATEWAY_REFUSAL_MAP(PL_GATEWAY_REFUSAL_NAME)
#undef PL_GATEWAY_REFUSAL_NAME
        PL_REFUSED_TOTAL
};

struct pl_gateway {
    struct pl_gateway_options options;
    struct pl_http_options http;
    struct pl_limits *limits;
    atomic_uint address_connections_max;
    atomic_uint connections, sockets, running_calls;
    _Atomic uint64_t refusals[PL_REFUSED_TOTAL];

    pthread_mutex_t reloading;
    pthread_mutex_t lock; /* of `files` */
    struct pl_public_files *files;
};

/** Reads the files. The texts and proxies of `options` are lent until it is closed. Errors are those of files.h. */
[[nodiscard]] int pl_gateway_open(const struct pl_gateway_options *options, struct pl_gateway **out,
                                  struct pl_reason *why);
/** After its loops have ended. NULL is allowed. */
void pl_gateway_close(struct pl_gateway *gateway);

/** Turn the options of a server's private loops into those of the gateway's. */
void pl_gateway_adapt_loop(struct pl_gateway *gateway, struct pl_loop_options *options);

/** The limit of open files allows only `count` connections. Then one address must still not get all of them. */
void pl_gateway_limit_connections(struct pl_gateway *gateway, uint32_t count);

/** For the listener. */
extern const struct pl_client_kind pl_gateway_connection_kind;

/** Read the files again. After a failure the old ones stay. Any thread that may wait for the disk. */
[[nodiscard]] int pl_gateway_reload(struct pl_gateway *gateway, struct pl_reason *why);

/** Append its metrics in the text format of Prometheus. Any thread. */
void pl_gateway_write_metrics(const struct pl_gateway *gateway, struct pl_buf *out);

/* --- for its loops --- */

static inline struct pl_gateway *pl_gateway_of(const struct pl_client *client)
{
    return pl_container_of(client->loop->options.http, struct pl_gateway, http);
}

/** A reference to the current files. */
struct pl_public_files *pl_gateway_files(struct pl_gateway *gateway);

static inline void pl_gateway_count_refusal(const struct pl_client *client, enum pl_gateway_refusal refusal)
{
    atomic_fetch_add_explicit(&pl_gateway_of(client)->refusals[refusal], 1, memory_order_relaxed);
}

#endif
