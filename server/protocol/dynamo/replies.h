/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_DYNAMO_REPLIES_H
#define PL_PROTOCOL_DYNAMO_REPLIES_H

#include "model/table.h"

/**
 * Reads the replies of another server, for a cache. Any bytes are safe. Each function returns 0, PL_ENOMEM, or PL_ESYNTAX when
 * `body` is not such a reply. Unknown members are skipped. Views point into `body` or `arena`.
 */

struct pl_dynamo_remote_error {
    struct pl_bytes type; /* without its prefix: "ValidationException" */
    struct pl_bytes message;
    int rc; /* the nearest of base/error.h; PL_EAUTH for all that concern the signature or its key */
};

int pl_dynamo_reply_error(struct pl_bytes body, struct pl_arena *arena, struct pl_dynamo_remote_error *out);

/** `item` is good during the call. If it is unprocessed, it has only the key. A failure ends the reading, and is returned. */
typedef int (*pl_dynamo_reply_item_fn)(void *state, struct pl_item item, bool is_unprocessed);

/** Of GetItem, or of BatchGetItem for one table. */
int pl_dynamo_reply_items(struct pl_bytes body, bool is_batch, struct pl_arena *arena,
                          pl_dynamo_reply_item_fn each, void *state);

/** Of Query or Scan: append it to `out` without its ConsumedCapacity, whose value becomes `capacity` (empty: there is none). */
int pl_dynamo_reply_page(struct pl_bytes body, struct pl_arena *arena, struct pl_buf *out,
                         struct pl_bytes *capacity);

/** Of DescribeTable. The table has only its name, keys, indexes, `created_ms` and `throughput.provisioned`. All ids are 0. */
int pl_dynamo_reply_table(struct pl_bytes body, struct pl_table **out);

/** The same from the JSON of the line protocol's DESCRIBE, which has the ids too. */
int pl_dynamo_reply_native_table(struct pl_bytes body, struct pl_table **out);

#endif
