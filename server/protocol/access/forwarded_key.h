/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_ACCESS_FORWARDED_KEY_H
#define PL_PROTOCOL_ACCESS_FORWARDED_KEY_H

#include "protocol/access/permission.h"

/**
 * The node that has a client may not know which table holds sessions. So it marks the writes that it forwards for a key without
 * `admin` on all, and the leader decides about them again with pl_forwarded_key.
 *
 * The mark is the body of a line, or the host of an HTTP call. 0.7.0 ignores both in a write.
 */
#define PL_MARK_WITHOUT_ADMIN "\rwithout admin"

/** A cache signs with its own key, so it marks such writes too. This mark ends the line or the body, where it is only white space. */
#define PL_MARK_OF_CACHE " \t \t"

static inline bool pl_has_mark_of_cache(struct pl_bytes request)
{
    size_t len = strlen(PL_MARK_OF_CACHE);

    return request.len >= len && memcmp(request.data + request.len - len, PL_MARK_OF_CACHE, len) == 0;
}

/** It may do everything, so only `lacks_admin` of struct pl_access limits it. */
extern const struct pl_access_key pl_forwarded_key;

/** `key` may be NULL. */
static inline bool pl_key_needs_mark(const struct pl_access_key *key)
{
    return key != NULL && key->is_limited && !pl_key_may(key, PL_PERMISSION_ADMIN, PL_EVERYTHING);
}

#endif
