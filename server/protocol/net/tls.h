/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_NET_TLS_H
#define PL_PROTOCOL_NET_TLS_H

#include "protocol/net/secret.h"

#include <time.h>

/**
 * Nodes use TLS 1.3 with the cluster's secret as pre-shared key: both sides prove that they have it, and nobody needs a
 * certificate. Clients use TLS 1.2 or 1.3, and verify the server's certificate. This only turns bytes into others; the caller
 * has the socket:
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

/*
 * The same for a server with a certificate, and for its clients. Without `authorities_path`, a client trusts the system's
 * authorities. PL_ECONFIG also names a file that cannot be used.
 */
int pl_tls_keys_new_server(const char *chain_path, const char *key_path, struct pl_tls_keys **out,
                           struct pl_reason *why);
int pl_tls_keys_new_client(const char *authorities_path, struct pl_tls_keys **out, struct pl_reason *why);

/** The flag that a client's error messages advise in place of --tls-ca. `flag` outlives `keys`. */
void pl_tls_keys_set_authority_flag(struct pl_tls_keys *keys, const char *flag);

/** Replace a server's certificate, while other threads make connections. Open ones are unaffected. A failure changes nothing. */
int pl_tls_keys_reload(struct pl_tls_keys *keys, const char *chain_path, const char *key_path,
                       struct pl_reason *why);

/** When a server's certificate expires. Only on the thread that reloads. */
time_t pl_tls_keys_expiry(const struct pl_tls_keys *keys);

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
/** A client's end. It accepts only a certificate for `host`, which is a name or an IP address. */
int pl_tls_new_client(struct pl_tls_keys *keys, const char *host, struct pl_buf *out, struct pl_tls **tls);
/** NULL is allowed. */
void pl_tls_free(struct pl_tls *tls);

/** The connection has another owner: from now on it writes to `out`. */
void pl_tls_move(struct pl_tls *tls, struct pl_buf *out);

/** The handshake is complete. Only then may anything be written. */
bool pl_tls_is_open(const struct pl_tls *tls);

/**
 * Take bytes of the socket from the front of `in`, and write up to `room` plain ones to `to`. 0 with `len` 0: all of `in` was
 * taken, and more must come. PL_ECLOSED: the other side sends no more. Any other failure ends the connection:
 *
 *     PL_EAUTH      the handshake failed, for example because of another secret or an untrusted certificate
 *     PL_EINVALID   with certificates: the other side does not speak TLS. `in` is unchanged
 *     PL_ESYNTAX    a record is damaged
 *     PL_ENOMEM
 */
int pl_tls_read(struct pl_tls *tls, struct pl_bytes *in, char *to, size_t room, size_t *len,
                struct pl_reason *why);

/** PL_ENOMEM; then the connection is of no use. */
int pl_tls_write(struct pl_tls *tls, struct pl_bytes plain);

/** Tell the other side that nothing more will be written. Does nothing before the handshake, after a failure, or a second time. */
void pl_tls_shut(struct pl_tls *tls);

#endif
