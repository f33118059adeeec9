/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_CLIENT_CLIENT_H
#define PL_CLI_CLIENT_CLIENT_H

#include "protocol/line/line_reply.h"
#include "protocol/net/address.h"
#include "protocol/net/tls.h"

enum {
    PL_SHELL_PROBE_MS = 5000, /* for a first answer, when another attempt can follow */
    PL_SHELL_SILENCE_MS = 20000,
    PL_SHELL_DATABASE_ID_MAX = 65,
};

/**
 * A blocking client of the line protocol. It can send any number of requests ahead, and reads the replies
 * line by line.
 *
 * A request may take any time while the server shows signs of life: heartbeats or, without them, answers to a PING on
 * a second connection. After PL_SHELL_SILENCE_MS without one, the wait fails with PL_ECLOSED.
 */
struct pl_shell_client {
    int fd;                      /* -1: not connected */
    struct pl_buf input, output; /* plain text */
    struct pl_tls *tls;          /* NULL: none */
    struct pl_buf encrypted;     /* with TLS: what is sent next */
    size_t taken_bytes;          /* of the input: lines that the caller has got already */
    size_t sent_bytes;           /* of the output */
    /** Optional; set it after connecting. While it returns true, 3 s without progress close the connection. */
    bool (*gives_up)(void);
    bool is_tailing; /* when gives_up() turns true, an empty line is sent to end the TAIL */
    struct pl_address address;
    char database[PL_SHELL_DATABASE_ID_MAX]; /* the server's identity; empty: it has not reported one */
    char instance[PL_SHELL_DATABASE_ID_MAX]; /* see model/instance.h */
    char founded_from[PL_SHELL_DATABASE_ID_MAX];
    uint32_t timeout_ms; /* 0: none, for a server in this process */
    uint32_t silent_ms;  /* time spent waiting since the last sign of life */
    uint32_t stalled_ms; /* time spent waiting without progress while gives_up() was true */
    bool needs_pings;
    bool timed_out; /* why it was closed; kept until it connects again */
};

/**
 * `tls` is lent, or NULL for plain text. The handshake is part of the first request, which is not sent to a server that
 * cannot be verified. That request then fails with PL_ECONFIG.
 */
int pl_shell_client_connect(struct pl_shell_client *client, const struct pl_address *address,
                            struct pl_tls_keys *tls, struct pl_reason *why);
void pl_shell_client_close(struct pl_shell_client *client);

/** Break the connection when it is closed, or when the process ends. After a normal close the server finishes its requests. */
void pl_shell_client_reset_at_close(struct pl_shell_client *client);

/**
 * Ask for heartbeats and the database's identity. The kernel accepts connections for a paused process, so the server
 * must answer within `timeout_ms`. On failure the client is closed.
 */
int pl_shell_client_greet(struct pl_shell_client *client, uint32_t timeout_ms, struct pl_reason *why);

/** True when the server has closed the connection and there is nothing left to read. Does not wait. */
bool pl_shell_client_is_lost(struct pl_shell_client *client);

/** Copy a line (without its end). It is sent while the next reply is waited for. PL_ENOMEM. */
int pl_shell_client_queue(struct pl_shell_client *client, struct pl_bytes line, struct pl_reason *why);

/** How many bytes are queued and not yet sent. */
size_t pl_shell_client_unsent_bytes(const struct pl_shell_client *client);

/** Send an empty line, which has no reply, if that is possible at once. It reads nothing. */
void pl_shell_client_nudge(struct pl_shell_client *client);

/**
 * Show the server that we have the secret of an access key, which stays here. 0 also when the server asks for none. On
 * failure, of which PL_EAUTH is the server's verdict, the client is closed.
 */
int pl_shell_client_authenticate(struct pl_shell_client *client, struct pl_bytes id, struct pl_bytes secret,
                                 struct pl_reason *why);

/** Queue a line, and send all. PL_ECLOSED when the connection is gone; then the client is closed. */
int pl_shell_client_send(struct pl_shell_client *client, struct pl_bytes line, struct pl_reason *why);

/** True when the next line of a reply is there already. */
bool pl_shell_client_has_line(const struct pl_shell_client *client);

/** Wait for the reply's next line, which is good until the next call, and is never malformed. */
int pl_shell_client_receive(struct pl_shell_client *client, struct pl_reply_line *out, struct pl_reason *why);

#endif
