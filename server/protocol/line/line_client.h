/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_LINE_LINE_CLIENT_H
#define PL_PROTOCOL_LINE_LINE_CLIENT_H

#include "protocol/net/address.h"
#include "protocol/net/link.h"

#include <stdatomic.h>

/**
 * One connection of the line protocol to another database, on a libuv loop. Nothing in it blocks. Requests get tags, so
 * any number may be open, and each reply is handed over in one piece.
 *
 *     pause ─▸ resolve ─▸ connect ─▸ TLS, AUTH ─▸ greet ▸ ready
 *       ▴         │          │           │          │       │
 *       └─────────┴──────────┴───────────┴──────────┴───────┘  after a failure, the next address
 *
 * A request that is made while the client is not ready waits until every address has been tried once. No request is
 * repeated unless it asks for that. An idle connection sends PING, and one that stays silent is closed. Everything happens on the loop's thread.
 */
struct pl_line_client;
struct pl_tls_keys;

/** All pointers are lent until `closed`. */
struct pl_line_client_options {
    uv_loop_t *loop;
    struct pl_link_scratch *scratch;
    const struct pl_address_list *addresses; /* of one database */
    uint32_t first_address;                  /* the index of the one that is tried first */
    struct pl_tls_keys *tls; /* NULL: plain text. Otherwise chain and host name are verified */
    const char *user;        /* the id of an access key; NULL: no AUTH */
    uint32_t silence_ms;     /* also the limit for each attempt to connect, besides the delay of a proof */
    uint32_t patience_ms;    /* replaces it, if it is longer, while sent requests are open */
    uint32_t requests_max;   /* open at one time */
    size_t reply_bytes_max;  /* of all incomplete replies together; more ends the connection */
    /**
     * NULL, or a bit for each address that is silent now, shared between threads. A client with a `witness_bit` has one address and
     * no requests, and keeps that bit up to date. The others leave a silent address, unless all are silent.
     */
    atomic_uint *silent;
    unsigned witness_bit;
    /** Append the proof for a nonce (protocol/access/access_key.h). Needed only with a `user`. */
    int (*prove)(void *state, struct pl_bytes nonce, struct pl_buf *out, struct pl_reason *why);
    bool
        proof_names_user; /* `prove` appends the key's id and a space first, so that the key can be replaced */
    /**
     * NULL, or each connection asks for the database's identity before it carries a request. False, with a message: the
     * connection is refused. It is not called for a server that reports none.
     */
    bool (*accepts)(void *state, const struct pl_address *address, struct pl_bytes id,
                    struct pl_bytes instance, struct pl_reason *why);
    /** NULL, or a counter that other threads raise when `accepts` must be asked again. That ends the connection. */
    const atomic_uint *replacements;
    /** Optional: a connection to `address`, or an attempt at one, has ended. */
    void (*left)(void *state, const struct pl_address *address);
    /** The last call after pl_line_client_close(). The client is freed already. */
    void (*closed)(void *state);
    void *state;
};

/**
 * With 0, `reply` has the reply's lines without their tags, each with its line feed, and is good during the call. Its last line
 * may be an ERR. Any other `rc` has a sentence, and the request may or may not have been executed.
 */
typedef void (*pl_line_client_done_fn)(void *state, int rc, const struct pl_reason *why,
                                       struct pl_bytes reply);

/** It begins to connect in the loop's next turn. PL_ENOMEM. */
int pl_line_client_open(const struct pl_line_client_options *options, struct pl_line_client **out);

/**
 * Send `line`, which has no tag and no line feed, and is copied. After 0, `done` is called exactly once, later. PL_EOVERLOAD:
 * too many are open. PL_ECLOSED, PL_ENOMEM.
 */
int pl_line_client_send(struct pl_line_client *client, struct pl_bytes line, uint32_t timeout_ms,
                        pl_line_client_done_fn done, void *state);

/** How pl_line_client_send_as() treats a request. */
enum {
    /*
     * It gets no tag, so the server keeps it in order with others like it. Its time counts from the reply to the one before it. If
     * its own is late, the connection is closed.
     */
    PL_LINE_CLIENT_IN_ORDER = 1 << 0,
    /* Once it may have reached the server, its failure is PL_EUNSURE. Any other failure means that it was not executed. */
    PL_LINE_CLIENT_WRITE = 1 << 1,
    /* If its connection ends, it is sent again to the next address. It may then run after requests that followed it. */
    PL_LINE_CLIENT_REPEATABLE = 1 << 2,
    /*
     * Its time counts from when a large reply last made progress, because its own may wait behind that on a slow link. It ends after
     * 15 times its time in any case.
     */
    PL_LINE_CLIENT_PATIENT = 1 << 3,
};

/** As pl_line_client_send(), with a sum of these flags. */
int pl_line_client_send_as(struct pl_line_client *client, struct pl_bytes line, unsigned flags,
                           uint32_t timeout_ms, pl_line_client_done_fn done, void *state);

/** Stop reading, or go on. Replies that were read already still arrive. Silence does not count meanwhile, but deadlines do. */
void pl_line_client_hold(struct pl_line_client *client, bool is_held);

/** The index of the address that it uses, or will try next. */
uint32_t pl_line_client_address(const struct pl_line_client *client);

/** If there is another address, give up this connection for it. */
void pl_line_client_move_on(struct pl_line_client *client);

/**
 * Tell the server that no more requests will come, and give the open ones `timeout_ms` for their replies. The
 * caller must send nothing more, and close the client afterwards. Returns false if some bytes are not sent yet.
 */
bool pl_line_client_shut(struct pl_line_client *client, uint32_t timeout_ms);

/** Open requests fail with PL_ECLOSED, and then `closed` is called; both later. A running name lookup is waited for. */
void pl_line_client_close(struct pl_line_client *client);

#endif
