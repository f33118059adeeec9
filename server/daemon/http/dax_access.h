/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_HTTP_DAX_ACCESS_H
#define PL_DAEMON_HTTP_DAX_ACCESS_H

#include "daemon/loop/client.h"
#include "protocol/dax/dax.h"

/**
 * Who a DAX connection is. A client signs a fixed HTTP request now and then, and gets no reply. The signature is checked as
 * on the HTTP port, and a refusal is the reply to each later request. Zeroed memory is a new connection.
 */
struct pl_dax_access {
    const struct pl_access_key *key; /* NULL: none was accepted */
    struct pl_key_set *keys;         /* a reference to the set that has `key`, if there is a keys file */
    const char *refusal_type;
    struct pl_buf refusal; /* its message, with a NUL */
};

/** Check the PL_DAX_AUTHORIZE that `call` has begun. It replaces the previous one. */
void pl_dax_access_authorize(struct pl_dax_access *access, struct pl_client *client,
                             struct pl_dax_call *call);

/**
 * NULL if requests may run, with `key` (which is NULL in a server without keys). Otherwise the type of the error, with its
 * `*message`. A key that was revoked, or whose secret has changed, is refused from now on.
 */
const char *pl_dax_access_check(struct pl_dax_access *access, struct pl_loop *loop, const char **message);

/** May the accepted key write to any table? */
bool pl_dax_access_may_write(const struct pl_dax_access *access);

void pl_dax_access_deinit(struct pl_dax_access *access);

#endif
