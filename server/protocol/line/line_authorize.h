/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_LINE_LINE_AUTHORIZE_H
#define PL_PROTOCOL_LINE_LINE_AUTHORIZE_H

#include "protocol/access/permission.h"
#include "protocol/line/line.h"

/** Require all that a parsed line needs. PL_EDENIED; PL_ENOMEM. */
int pl_line_authorize(struct pl_access *access, const struct pl_line *line, struct pl_operation *op);

/** Remove from a reply to TABLES the tables that `key` may not see; with NULL, all. A lack of memory shows in pl_buf_status(). */
void pl_line_filter_tables(struct pl_buf *reply, struct pl_bytes tag, const struct pl_access_key *key);

#endif
