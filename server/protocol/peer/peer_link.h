/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_PEER_PEER_LINK_H
#define PL_PROTOCOL_PEER_PEER_LINK_H

#include "protocol/net/link.h"
#include "protocol/net/tls.h"
#include "protocol/peer/frame.h"

/**
 * A connection to another node, on a libuv loop: frames over TLS, or over plain TCP where there is no secret.
 *
 *     dial ─▸ connected ─┬▸ proven (TLS) ─▸ opened ─▸ received, received ... ─▸ ended ─▸ closed
 *     accept ────────────┘       └───────────────── what fails ends it ───────────┘
 *
 * Everything happens on the loop's thread, except that a handshaker may compute the steps of the TLS handshake.
 */
struct pl_handshaker;
struct pl_handshake_step;
struct pl_peer_link;

struct pl_peer_link_events {
    /** The other side has proven that it has the secret, or there is none. Frames may be sent from now on. */
    void (*opened)(struct pl_peer_link *link);
    /** The frame is good until this returns. */
    void (*received)(struct pl_peer_link *link, const struct pl_frame *frame);
    /** The connection has ended, or was never made: `why` says it to people. It closes itself. Not after pl_peer_link_close(). */
    void (*ended)(struct pl_peer_link *link, const struct pl_reason *why);
    /** The last call: from now on the owner may free or reuse the memory. */
    void (*closed)(struct pl_peer_link *link);
    /** What a flush could not send has been sent. May be NULL. */
    void (*drained)(struct pl_peer_link *link);
};

/** Shared by all links of a loop. */
struct pl_peer_scratch {
    struct pl_link_scratch wire;
    char plain[64 * 1024];
};

struct pl_peer_link_options {
    uv_loop_t *loop;
    struct pl_peer_scratch *scratch;
    struct pl_tls_keys *keys; /* NULL: plain */
    const struct pl_peer_link_events *events;
    struct pl_handshaker *handshaker; /* NULL: the loop computes handshakes. It is closed after the links */
};

struct pl_peer_link {
    struct pl_link link;
    uv_connect_t connect;
    struct pl_peer_link_options options;
    struct pl_tls *tls;
    struct pl_peer_link *twin;      /* see pl_peer_link_pair() */
    struct pl_handshake_step *step; /* at the handshaker. It has the TLS meanwhile, and nothing is read */
    struct pl_frame_reader reader;  /* its owner may change `payload_max` between two frames */
    struct pl_buf wire, plain;      /* what came while the link was held */
    uint64_t heard_ms;              /* when bytes last came, by uv_now(); at first, when it began */
    int detached_fd;                /* 0: the connection ends with this link */
    int dial_errno;                 /* why pl_peer_link_dial() has failed */
    bool dials, open, held;
    bool greeted; /* bytes came */
    bool framed;  /* and a whole frame */
    bool hung_up; /* the other side has closed it between two frames */
};

/** Take over a socket that was accepted. On failure `fd` is closed; `closed` is called later all the same. */
int pl_peer_link_accept(struct pl_peer_link *link, const struct pl_peer_link_options *options, int fd);

/** Connect. After a failure `closed` is called later, and nothing else. */
int pl_peer_link_dial(struct pl_peer_link *link, const struct pl_peer_link_options *options,
                      const struct sockaddr *to);

/**
 * Gather frames, as pl_frame_append() writes them. A link never refuses bytes: its owner looks at pl_peer_link_unsent() before it
 * makes more.
 */
void pl_peer_link_send(struct pl_peer_link *link, struct pl_bytes frames);

/** Send what was gathered. A failure means that the connection is broken, or there was no memory: close it. */
int pl_peer_link_flush(struct pl_peer_link *link);

/** Send the frames of a turn together, as few records of TLS, and flush. `frames` is empty afterwards. */
int pl_peer_link_flush_frames(struct pl_peer_link *link, struct pl_buf *frames);

/**
 * Two plain links on one loop are the ends of one connection. From now on pl_peer_link_flush_frames() gives the frames straight to
 * the other end, whose `received` is called within it. So call that not from within an event, and send in no other way. The sockets
 * only report the end of the connection.
 */
void pl_peer_link_pair(struct pl_peer_link *a, struct pl_peer_link *b);

size_t pl_peer_link_unsent(const struct pl_peer_link *link);

/** Read nothing more, and give no further frame, until the link goes on. May be called for each frame that comes. */
void pl_peer_link_hold(struct pl_peer_link *link);
/** Not from within an event of any link. */
void pl_peer_link_go_on(struct pl_peer_link *link);

/** Closing twice is allowed and does nothing. Unsent bytes are lost. */
void pl_peer_link_close(struct pl_peer_link *link);

/** An open connection on its way from one loop to another. */
struct pl_peer_socket {
    int fd;
    struct pl_tls *tls; /* NULL: plain */
};

/**
 * Close the link, but not its connection. Nothing may be on its way in either direction. `closed` must call
 * pl_peer_link_take_socket(), which returns false when the connection has ended all the same.
 */
void pl_peer_link_detach(struct pl_peer_link *link);
bool pl_peer_link_take_socket(struct pl_peer_link *link, struct pl_peer_socket *out);

/** Go on with the connection; `opened` is not called. Takes `socket`, also on failure: then `closed` is called later. */
int pl_peer_link_adopt(struct pl_peer_link *link, const struct pl_peer_link_options *options,
                       struct pl_peer_socket socket);

/** For one that nobody adopts. */
void pl_peer_socket_close(struct pl_peer_socket socket);

#endif
