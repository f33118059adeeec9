/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_LINE_LINE_AUTHORIZE_H
#define PL_PROTOCOL_LINE_LINE_AUTHORIZE_H

#include "protocol/access/permission.h"
#include "protocol/line/line.h"

/** Require all that a parsed line needs. PL_EDENIED; PL_ENOMEM. */
int pl_line_authorize(struct pl_access *access, const struct pl_line *line, struct pl_operation *op);

/**
 * For a PUT, UPDATE or DEL that is not parsed yet. True: however its arguments are read, `key` may send it, and it is no
 * administrative action. False: only pl_line_authorize() can tell.
 */
bool pl_line_is_surely_allowed(const struct pl_line *line, const struct pl_access_key *key);

/** Remove from a reply to TABLES the tables that `key` may not see; with NULL, all. A lack of memory shows in pl_buf_status(). */
void pl_line_filter_tables(struct pl_buf *reply, struct pl_bytes tag, const struct pl_access_key *key);

#endif
