/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_STREAM_RECORD_JSON_H
#define PL_NODE_STREAM_RECORD_JSON_H

#include "engine/records/stream.h"

/**
 * A record as TAIL shows it, on one line, appended to `out`:
 *
 *     {"event":"modify","shard":17,"sequence":"42","at":1700000000.123,"keys":{..},"new":{..},"old":{..}}
 *
 * It has "by":"expiry" when the service itself deleted the item, and the images of the stream's view at that
 * time. `scratch` is a buffer for the keys. A lack of memory shows in both.
 */
void pl_stream_record_write_json(struct pl_buf *out, const struct pl_stream_record *record,
                                 const struct pl_key_schema *keys, struct pl_buf *scratch);

#endif
