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

/** It may do everything but put or update a session or a scheduled call. */
extern const struct pl_access_key pl_forwarded_key;

/** `key` may be NULL. */
static inline bool pl_key_needs_mark(const struct pl_access_key *key)
{
    return key != NULL && key->is_limited && !pl_key_may(key, PL_PERMISSION_ADMIN, PL_EVERYTHING);
}

#endif
