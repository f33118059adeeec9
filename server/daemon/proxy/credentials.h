/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_PROXY_CREDENTIALS_H
#define PL_DAEMON_PROXY_CREDENTIALS_H

#include "daemon/proxy/proxy.h"
#include "protocol/http/sigv4.h"

/**
 * The key with which a cache meets its origin, for all threads. It comes from the first of these that is given, and from
 * nowhere else:
 *
 *     --origin-credentials FILE   AWS's format: the profile --origin-user, or "default". It is read again when it changes
 *     --origin-user ID            that one of the cache's own access keys
 *     the environment             AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN
 */

/** `*out` becomes NULL if there are none. PL_ECONFIG, with a sentence that has no secret; PL_ENOMEM. */
int pl_credentials_open(const struct pl_proxy_options *options, struct pl_credentials **out,
                        struct pl_reason *why);
void pl_credentials_free(struct pl_credentials *credentials); /* NULL is allowed */

/** The cache's access keys were read again. `credentials` may be NULL. */
void pl_credentials_adopt_keys(struct pl_credentials *credentials, const struct pl_access_keys *keys);

/** Give `signer` the newest key, unless `*version` shows that it has it. Without credentials that is a key which nobody knows. */
void pl_credentials_renew(struct pl_credentials *credentials, struct pl_sigv4_signer *signer,
                          uint64_t *version);

/** The id that the key had at the start, with which a line connection asks for its nonce. NULL without credentials. */
const char *pl_credentials_user(const struct pl_credentials *credentials);

/** Append the id of the newest key, a space, and its proof. */
void pl_credentials_prove(struct pl_credentials *credentials, struct pl_bytes nonce, struct pl_buf *out);

#endif
