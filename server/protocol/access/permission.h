/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_ACCESS_PERMISSION_H
#define PL_PROTOCOL_ACCESS_PERMISSION_H

#include "protocol/access/access_key.h"

struct pl_operation;
struct pl_tables;

/**
 * What an access key may do. Each protocol lists what a request needs (pl_line_authorize(), dynamo/authorize.h), and
 * pl_access_require() decides.
 *
 * A decision depends only on the request and the key, never on the tables. So the node that has the client makes it, and
 * it holds wherever the request then runs. The exceptions are the tables of sessions and scheduled calls (forwarded_key.h).
 */
enum pl_permission {
    PL_PERMISSION_UNKNOWN = 0, /* what a request without a rule needs. No grant allows it */
    PL_PERMISSION_READ = 1 << 0,
    PL_PERMISSION_WRITE = 1 << 1,
    PL_PERMISSION_CALL = 1 << 2,
    PL_PERMISSION_REPLICATE = 1 << 3,
    PL_PERMISSION_ADMIN = 1 << 4,
    PL_PERMISSION_DESCRIBE = 1 << 5, /* comes with every permission on a table */
};

/** The word of a keys file, such as "read". For PL_PERMISSION_DESCRIBE, "a permission". */
const char *pl_permission_word(enum pl_permission permission);

/** One permission on the names that match a pattern, in which `*` stands for any characters, or none. */
struct pl_grant {
    unsigned allows;         /* the permission, and those that it includes */
    struct pl_bytes pattern; /* a view */
    size_t prefix_len;       /* before the first `*` */
};

struct pl_grant pl_grant_make(enum pl_permission permission, struct pl_bytes pattern);

/** The name of all tables, and of the server itself. Only the pattern `*` matches it. */
#define PL_EVERYTHING ((struct pl_bytes){ "", 0 })

bool pl_key_may(const struct pl_access_key *key, enum pl_permission permission, struct pl_bytes name);

/** The decision about one request. It starts as zeroes and a key. */
struct pl_access {
    const struct pl_access_key *key;
    const struct pl_tables *tables; /* during the decision, for pl_access_require_put(). May be NULL */
    bool lacks_admin;               /* the request has a mark of forwarded_key.h */
    /* After a refusal, what the key lacks. Otherwise the last PL_PERMISSION_ADMIN that was needed, if any. */
    enum pl_permission permission;
    struct pl_bytes name; /* lives as long as the request */
};

/** The request needs `permission` on a table or procedure. 0 or PL_EDENIED. */
int pl_access_require(struct pl_access *access, enum pl_permission permission, struct pl_bytes name);

/** The request puts or updates an item of `table`. That needs `admin` on all if it signs somebody in, or schedules a call. */
int pl_access_require_put(struct pl_access *access, struct pl_bytes table);

/** True for a table for which that is so. `tables` may be NULL. */
bool pl_access_is_guarded(const struct pl_tables *tables, struct pl_bytes table);

/** Require all that an operation and its children need. PL_EDENIED; PL_ENOMEM. */
int pl_access_require_operation(struct pl_access *access, struct pl_operation *op);

/** Write the message for a refusal of `request`, which is a verb or the name of a call. Returns PL_EDENIED. */
int pl_access_explain(const struct pl_access *access, const char *request, struct pl_reason *why);

#endif
