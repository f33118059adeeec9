/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_NET_CERTIFICATE_H
#define PL_PROTOCOL_NET_CERTIFICATE_H

#include "protocol/net/openssl.h"

#include <time.h>

/*
 * For tls.c: OpenSSL's contexts for TLS with certificates. All files are PEM. Call pl_openssl_load() first.
 * Failures are PL_ECONFIG with a message that names the file, and PL_ENOMEM. The caller frees `*out`.
 */

/** A server's context. `chain_path` has its certificate, followed by those of intermediate authorities. */
int pl_certificate_load(const char *chain_path, const char *key_path, SSL_CTX **out, struct pl_reason *why);

/** When the first certificate of a server's chain expires. */
time_t pl_certificate_expiry(SSL_CTX *context);

/** What is wrong with the dates of a server's chain: "has expired" or "is not valid yet". NULL: nothing. */
const char *pl_certificate_check_dates(SSL_CTX *context, time_t now);

/** A client's context, which trusts the authorities in `path`, or those of the system if it is NULL. */
int pl_certificate_load_authorities(const char *path, SSL_CTX **out, struct pl_reason *why);

/** Make a client accept only a certificate for `host`, which is a name or an IP address. False: out of memory. */
bool pl_certificate_expect_host(SSL *ssl, const char *host);

#endif
