/* SPDX-License-Identifier: MIT */
#ifndef PL_NET_TLS_H
#define PL_NET_TLS_H

#include "net/secret.h"

/**
 * TLS 1.3 between nodes, with the cluster's secret as pre-shared key: both sides prove that they have it, and nobody needs a
 * certificate. It only turns bytes into others; who calls it has the socket:
 *
 *     socket ── in ─▸ pl_tls_read() ─▸ plain bytes          plain bytes ─▸ pl_tls_write() ── out ─▸ socket
 *
 * Both may write to `out`, also when they fail: the other side is to be told.
 */
struct pl_tls;

/**
 * What all connections of a node have in common. `secrets` is copied. PL_ENOMEM, also when OpenSSL had none for what this
 * needs. PL_ECONFIG, with a sentence: it is not installed.
 */
struct pl_tls_keys;
int pl_tls_keys_new(const struct pl_secrets *secrets, struct pl_tls_keys **out, struct pl_reason *why);
/**
 * A key is renewed after so many records, long before it is worn out (RFC 8446, section 5.5). At first after 4 million of them, which
 * are 64 GB or less. Before there are connections.
 */
void pl_tls_keys_renew_after(struct pl_tls_keys *keys, uint32_t records);
/** After all that use it. NULL is allowed. */
void pl_tls_keys_free(struct pl_tls_keys *keys);

/**
 * One end of a connection. The one that `dials` speaks first: its greeting is in `out` when this returns. `out` must live as long
 * as the connection. PL_ENOMEM.
 */
int pl_tls_new(struct pl_tls_keys *keys, bool dials, struct pl_buf *out, struct pl_tls **tls);
/** NULL is allowed. */
void pl_tls_free(struct pl_tls *tls);

/** The connection has another owner: from now on it writes to `out`. */
void pl_tls_move(struct pl_tls *tls, struct pl_buf *out);

/** Both sides have proven themselves. Only then may anything be written. */
bool pl_tls_is_open(const struct pl_tls *tls);

/**
 * Take bytes of the socket from the front of `in`, and write up to `room` plain ones to `to`. 0 with `len` 0: all of `in` was
 * taken, and more must come. PL_EAUTH, with a sentence: the other side has another secret, or none. PL_ECLOSED: it has said that
 * it ends. PL_ESYNTAX: what comes is no TLS. PL_ENOMEM. After a failure the connection is of no use.
 */
int pl_tls_read(struct pl_tls *tls, struct pl_bytes *in, char *to, size_t room, size_t *len,
                struct pl_reason *why);

/** PL_ENOMEM; then the connection is of no use. */
int pl_tls_write(struct pl_tls *tls, struct pl_bytes plain);

#endif
