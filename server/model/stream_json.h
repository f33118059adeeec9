/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_STREAM_JSON_H
#define PL_MODEL_STREAM_JSON_H

#include "model/operation.h"

/** Stream records in DynamoDB's JSON, for GetRecords and for Lambda handlers. A lack of memory shows in pl_buf_status(). */

struct pl_stream_json_source {
    uint32_t stream_id, partition;
    struct pl_bytes region;
    struct pl_bytes arn; /* of the stream. If it is not empty, records have Lambda's form */
};

void pl_stream_json_write_record(struct pl_buf *out, const struct pl_stream_json_source *source,
                                 const struct pl_reply_record *record);

/** Without quotes. */
void pl_stream_json_write_sequence(struct pl_buf *out, uint64_t sequence);

/** "NEW_IMAGE". */
const char *pl_stream_json_view_type(enum pl_stream_view view);

#endif
