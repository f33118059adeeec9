/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LOOP_AUDIT_H
#define PL_DAEMON_LOOP_AUDIT_H

#include "protocol/access/permission.h"

struct pl_link;
struct pl_loop;

/**
 * Log lines that say what an access key has done. `link` is that of a struct pl_client, and `request` a verb or the name
 * of a call.
 */

/** A proof or signature was wrong. `id` is what the client has sent. */
void pl_audit_wrong_key(const struct pl_loop *loop, const struct pl_link *link, struct pl_bytes id);

void pl_audit_refusal(const struct pl_loop *loop, const struct pl_link *link, const struct pl_access *access,
                      const char *request);

/** It is never suppressed. `subject` is a table or the verb's arguments, and must hold no item data. */
void pl_audit_action(const struct pl_loop *loop, const struct pl_link *link, const struct pl_access *access,
                     const char *request, struct pl_bytes subject);

#endif
