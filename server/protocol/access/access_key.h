/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_ACCESS_ACCESS_KEY_H
#define PL_PROTOCOL_ACCESS_ACCESS_KEY_H

#include "base/error.h"

/**
 * Access keys: an id, and a secret that only its owner and the server have. Neither port is told the secret. Requests of
 * DynamoDB's API are signed with it (protocol/http/sigv4.h); a connection of the line protocol proves once that it has it:
 *
 *     nonce     random text from the server, good for one proof
 *     proof     HMAC-SHA-256 of that text under the secret, as lower-case hex
 */
struct pl_access_key {
    struct pl_bytes id, secret;
    bool is_limited; /* to its grants (protocol/access/permission.h). Otherwise it has full access */
    uint32_t grant_count;
    const struct pl_grant *grants;
};

struct pl_access_keys {
    const struct pl_access_key *keys;
    uint32_t count;
    bool is_sorted; /* by id */
};

enum { PL_ACCESS_NONCE_LEN = 32, PL_ACCESS_PROOF_LEN = 64 };

/**
 * Read "ID:SECRET", or several with commas between. The keys are views of `text`; `out->keys` is to be freed, also after
 * a failure. PL_ECONFIG: it is no such list. Nothing is said of what stands there, for it may be a secret.
 */
int pl_access_keys_read(const char *text, struct pl_access_keys *out);

/** The first key with this id, or NULL. It takes as many steps whichever it is, and if there is none. */
const struct pl_access_key *pl_access_key_find(const struct pl_access_keys *keys, struct pl_bytes id);

void pl_access_proof_make(struct pl_bytes secret, struct pl_bytes nonce, char proof[PL_ACCESS_PROOF_LEN]);

/**
 * Whose proof is it? There is at least one key. PL_EAUTH: nobody's, and neither time nor answer tell whether there is
 * such an id.
 */
int pl_access_proof_verify(const struct pl_access_keys *keys, struct pl_bytes id, struct pl_bytes nonce,
                           struct pl_bytes proof, const struct pl_access_key **out);

#endif
