/* SPDX-License-Identifier: MIT */
#include "model/stream_json.h"

#include "model/json/json.h"

#include <inttypes.h>

void pl_stream_json_write_sequence(struct pl_buf *out, uint64_t sequence)
{
    pl_buf_append_format(out, "1%020" PRIu64, sequence);
}

const char *pl_stream_json_view_type(enum pl_stream_view view)
{
    static const char *const names[] = { "", "KEYS_ONLY", "NEW_IMAGE", "OLD_IMAGE", "NEW_AND_OLD_IMAGES" };

    return names[view];
}

static void write_image(struct pl_buf *out, const char *name, struct pl_item item)
{
    pl_buf_append_format(out, ",\"%s\":", name);
    pl_json_write_item(out, PL_JSON_TYPED, item);
}

static void write_data(struct pl_buf *out, const struct pl_reply_record *record)
{
    pl_buf_append_format(out, "\"dynamodb\":{\"ApproximateCreationDateTime\":%" PRId64, record->at_ms / 1000);
    write_image(out, "Keys", record->keys);
    if (record->has_new)
        write_image(out, "NewImage", record->new);
    if (record->has_old)
        write_image(out, "OldImage", record->old);
    pl_buf_append_bytes(out, pl_str(",\"SequenceNumber\":\""));
    pl_stream_json_write_sequence(out, record->sequence);
    pl_buf_append_format(out, "\",\"SizeBytes\":%u,\"StreamViewType\":\"%s\"}", record->size_bytes,
                         pl_stream_json_view_type(record->view));
}

void pl_stream_json_write_record(struct pl_buf *out, const struct pl_stream_json_source *source,
                                 const struct pl_reply_record *record)
{
    const char *event = record->event[0] == 'i' ? "INSERT" : record->event[0] == 'm' ? "MODIFY" : "REMOVE";
    bool is_for_lambda = source->arn.len > 0;

    pl_buf_append_format(out,
                         "{\"eventID\":\"%08" PRIx32 "%08" PRIx32 "%016" PRIx64 "\",\"eventName\":\"%s\","
                         "\"eventVersion\":\"1.1\",\"eventSource\":\"aws:dynamodb\",\"awsRegion\":\"",
                         source->stream_id, source->partition, record->sequence, event);
    pl_buf_append_bytes(out, source->region);
    pl_buf_append_bytes(out, pl_str("\","));
    write_data(out, record);
    if (record->by_service)
        pl_buf_append_format(out, ",\"userIdentity\":{\"%s\":\"Service\",\"%s\":\"dynamodb.amazonaws.com\"}",
                             is_for_lambda ? "type" : "Type", is_for_lambda ? "principalId" : "PrincipalId");
    if (is_for_lambda) {
        pl_buf_append_bytes(out, pl_str(",\"eventSourceARN\":"));
        pl_json_write_string(out, source->arn);
    }
    pl_buf_append_byte(out, '}');
}
