/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_NET_LINK_H
#define PL_PROTOCOL_NET_LINK_H

#include "base/error.h"

#include <stdatomic.h>
#include <uv.h>

/**
 * One TCP connection on a libuv loop. Output is gathered in `out` during a turn of the loop and leaves in one
 * piece when the turn ends:
 *
 *     pl_buf_append(pl_link_out(link), ..)   any number of times
 *     pl_link_flush(link)                    once: as much as the kernel takes at once,
 *                                            the rest when it can take more
 *
 * A link never refuses bytes. Its owner keeps the queue short: it looks at pl_link_unsent() before it makes
 * more. pl_link_flush() never calls back. Everything happens on the loop's thread.
 *
 * After pl_link_use_tls(), the owner still sees only plain bytes.
 */
struct pl_link;
struct pl_tls;

struct pl_link_events {
    /** Bytes came. They are good until this returns. */
    void (*received)(struct pl_link *link, struct pl_bytes bytes);
    /** The other side will send no more (0), or the connection broke (PL_ECLOSED, PL_EIO). Called at most once. */
    void (*ended)(struct pl_link *link, int rc);
    /** What a flush could not send has been sent. More may have been gathered since. */
    void (*drained)(struct pl_link *link);
    /** The last call: from now on the owner may free or reuse the link's memory. */
    void (*closed)(struct pl_link *link);
    /**
     * Only with TLS: pl_tls_read() has failed. The owner closes the link, or calls pl_link_use_tls() with NULL to answer in
     * plain text.
     */
    void (*tls_failed)(struct pl_link *link, int rc, const struct pl_reason *why);
    /** Bytes can be read. True: the owner will have them read in this turn (link_batch.h). May be NULL. */
    bool (*readable)(struct pl_link *link);
};

enum { PL_LINK_READ_BYTES = 64 * 1024 };

/** The buffer into which all links of a loop read, one after another. The owner gets the bytes before the next read. */
struct pl_link_scratch {
    char bytes[PL_LINK_READ_BYTES];
    char plain[(64 + 32) * 1024]; /* what they decrypt to, with a record that began in an earlier read */
};

struct pl_link {
    uv_tcp_t tcp;
    uv_write_t write;
    struct pl_buf out;       /* gathered */
    struct pl_buf sending;   /* what a flush could not send: the kernel uses it while `writing` */
    struct pl_tls *tls;      /* NULL: plain text */
    struct pl_buf encrypted; /* what `tls` has written and the kernel has not been offered */
    int send_rc;             /* the failure of a batch's send, which the next flush reports */
    bool reading, writing, ended;
    bool is_batched;     /* it waits in a batch to be read */
    atomic_bool closing; /* any thread may read it */
    struct pl_link_scratch *scratch;
    const struct pl_link_events *events;
};

/**
 * Take over the connected socket `fd`. Does not read yet. On failure `fd` still belongs to the caller, but
 * `closed` is called later all the same.
 */
int pl_link_open(struct pl_link *link, uv_loop_t *loop, int fd, struct pl_link_scratch *scratch,
                 const struct pl_link_events *events);

/**
 * Encrypt from now on, or with NULL no longer. `tls` is lent until then, or until `closed`. Output waits for the end of the
 * handshake.
 */
void pl_link_use_tls(struct pl_link *link, struct pl_tls *tls);

/* Both may be called at any time. A second call in a row does nothing. */
int pl_link_read_start(struct pl_link *link);
void pl_link_read_stop(struct pl_link *link);

static inline struct pl_buf *pl_link_out(struct pl_link *link)
{
    return &link->out;
}

/**
 * Gather `bytes`. Long ones are offered to the kernel at once, behind all that was gathered before them, and only what it
 * does not take is copied.
 */
void pl_link_append(struct pl_link *link, struct pl_bytes bytes);

/**
 * Send what was gathered. PL_ENOMEM when gathering found no memory, PL_ECLOSED or PL_EIO when the connection
 * is broken: the owner then closes the link.
 */
int pl_link_flush(struct pl_link *link);

/** The other end of the connection. */
struct pl_remote {
    char host[64]; /* its address; empty: it has none */
    uint16_t port;
    /** What one client has for itself: an IPv4 address, or the first 64 bits of an IPv6 one. */
    uint64_t network;
};

/** Zeroed when the connection is broken. */
void pl_link_remote(const struct pl_link *link, struct pl_remote *out);

/** Bytes gathered and not yet taken by the kernel. */
size_t pl_link_unsent(const struct pl_link *link);

/** What the kernel holds: bytes that the other side has not acknowledged, and received ones that were not read. System calls. */
size_t pl_link_unacknowledged(const struct pl_link *link);
size_t pl_link_unread(const struct pl_link *link);

/** The memory that the unsent bytes take: a buffer stays until all of it is sent. */
static inline size_t pl_link_held_bytes(const struct pl_link *link)
{
    return link->out.len + link->sending.len + link->encrypted.len;
}

/** From now on the kernel takes little more than it can send at once. The bytes on the network are not limited. */
void pl_link_limit_kernel_queue(struct pl_link *link);

/** The link's descriptor, or -1 once it is closing. */
int pl_link_socket(const struct pl_link *link);

/** Another descriptor of the same socket, for a link that takes this one's place. -1: there is none. */
int pl_link_duplicate(const struct pl_link *link);
void pl_link_drop_duplicate(int fd);

/** Tell the other side that nothing more will be sent. Bytes can still be received. Only when nothing is unsent. */
void pl_link_shut(struct pl_link *link);

/** Closing twice is allowed and does nothing. Unsent bytes are lost. */
void pl_link_close(struct pl_link *link);

/** Reset the connection, and free the unsent bytes now, also those that the kernel has taken. */
void pl_link_abandon(struct pl_link *link);

/* --- for link_batch.c. A `result` is a count of bytes, or a negative errno --- */

/** Read what has come with plain system calls, and call the events. Does nothing unless the link is reading. */
void pl_link_read(struct pl_link *link);

/** The caller has read up to PL_LINK_READ_BYTES from the socket. Call the events, unless the link is closing. */
void pl_link_end_read(struct pl_link *link, const char *bytes, ssize_t result);

/** The bytes that the socket may be given now, or NULL. They stay unsent until pl_link_end_send(). */
struct pl_buf *pl_link_begin_send(struct pl_link *link);
void pl_link_end_send(struct pl_link *link, ssize_t result);

#endif
