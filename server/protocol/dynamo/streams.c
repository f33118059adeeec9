/* SPDX-License-Identifier: MIT */
#include "model/json/json.h"
#include "protocol/dynamo/arn.h"
#include "protocol/dynamo/call.h"
#include "protocol/dynamo/description.h"
#include "protocol/dynamo/key_schema.h"
#include "protocol/dynamo/stream_names.h"

#include <inttypes.h>
#include <stdlib.h>

#define P           PL_DYNAMO_INVALID
#define NAME(bytes) (int)(bytes).len, (bytes).data

/*
 * The streams API: ListStreams, DescribeStream, GetShardIterator, GetRecords. Each partition is one shard,
 * permanently.
 */

enum { PAGE_MAX = 100, RECORDS_MAX = 1000, ITERATOR_LIFE_MS = 15 * 60 * 1000 };

/* ---- members ---------------------------------------------------------------------------------------- */

static const struct pl_dynamo_shape page_limit = {
    .kind = PL_DYNAMO_INTEGER, .has_min = true, .min = 1, .max = PAGE_MAX
};
static const struct pl_dynamo_shape stream_arn = {
    .kind = PL_DYNAMO_STRING, .has_min = true, .min = 37, .max = 1024, .is_arn = true
};
static const struct pl_dynamo_shape shard_id = {
    .kind = PL_DYNAMO_STRING, .has_min = true, .min = 28, .max = 65
};
static const struct pl_dynamo_shape sequence_number = {
    .kind = PL_DYNAMO_STRING, .has_min = true, .min = 21, .max = 40
};

static const struct pl_dynamo_member list_members[] = {
    { "TableName", &pl_dynamo_table_name, false },
    { "Limit", &page_limit, false },
    { "ExclusiveStartStreamArn", &stream_arn, false },
};
static const struct pl_dynamo_shape list_input = PL_DYNAMO_STRUCTURE_OF("ListStreamsInput", list_members);

static const char *const filter_types[] = { "CHILD_SHARDS", NULL };
static const struct pl_dynamo_shape filter_type = { .kind = PL_DYNAMO_STRING, .words = filter_types };
static const struct pl_dynamo_member filter_members[] = {
    { "Type", &filter_type, true },
    { "ShardId", &shard_id, true },
};
static const struct pl_dynamo_shape filter = PL_DYNAMO_STRUCTURE_OF("ShardFilter", filter_members);
static const struct pl_dynamo_member describe_members[] = {
    { "StreamArn", &stream_arn, true },
    { "Limit", &page_limit, false },
    { "ExclusiveStartShardId", &shard_id, false },
    { "ShardFilter", &filter, false },
};
static const struct pl_dynamo_shape describe_input =
    PL_DYNAMO_STRUCTURE_OF("DescribeStreamInput", describe_members);

static const char *const iterator_types[] = { "AFTER_SEQUENCE_NUMBER", "LATEST",       "AT_SEQUENCE_NUMBER",
                                              "TRIM_HORIZON",          "AT_TIMESTAMP", NULL };
static const struct pl_dynamo_shape iterator_type = { .kind = PL_DYNAMO_STRING, .words = iterator_types };
static const struct pl_dynamo_member iterator_members[] = {
    { "StreamArn", &stream_arn, true },
    { "ShardId", &shard_id, true },
    { "ShardIteratorType", &iterator_type, true },
    { "SequenceNumber", &sequence_number, false },
    { "Timestamp", &pl_dynamo_timestamp, false },
};
static const struct pl_dynamo_shape iterator_input =
    PL_DYNAMO_STRUCTURE_OF("GetShardIteratorInput", iterator_members);

/* It begins with the ARN of its stream. */
static const struct pl_dynamo_shape iterator = {
    .kind = PL_DYNAMO_STRING, .has_min = true, .min = 1, .max = 2048, .is_arn = true
};
static const struct pl_dynamo_shape records_limit = {
    .kind = PL_DYNAMO_INTEGER, .has_min = true, .min = 1, .max = RECORDS_MAX
};
static const struct pl_dynamo_member records_members[] = {
    { "ShardIterator", &iterator, true },
    { "Limit", &records_limit, false },
};
static const struct pl_dynamo_shape records_input =
    PL_DYNAMO_STRUCTURE_OF("GetRecordsInput", records_members);

/* ---- streams ---------------------------------------------------------------------------------------- */

static int no_stream(struct pl_dynamo_request *request, struct pl_bytes arn)
{
    if (request->call == &pl_dynamo_get_shard_iterator)
        return pl_dynamo_error(request, "ResourceNotFoundException",
                               "Requested resource not found: Stream does not exist");
    return pl_dynamo_error(request, "ResourceNotFoundException",
                           "Requested resource not found: Stream: %.*s not found", NAME(arn));
}

static int trimmed(struct pl_dynamo_request *request)
{
    return pl_dynamo_error(request, "TrimmedDataAccessException",
                           "The operation attempted to read past the oldest stream record in a shard");
}

static int find_stream(struct pl_dynamo_request *request, struct pl_bytes arn, const struct pl_table **out)
{
    struct pl_bytes name, label;

    if (!pl_dynamo_stream_arn_split(arn, &name, &label))
        return pl_dynamo_invalid(request, "Invalid StreamArn: Invalid ResourceArn provided as input %.*s",
                                 NAME(arn));
    *out = pl_dynamo_stream_find(request->context->tables, name, label);
    return *out != NULL && pl_dynamo_arn_is_own(request, arn) ? 0 : no_stream(request, arn);
}

/* The stream takes no more records: it was switched off, or its table was dropped. */
static bool is_closed(const struct pl_dynamo_request *request, uint32_t stream_id)
{
    return pl_tables_find_closed(request->context->tables, stream_id) != NULL;
}

static void write_label(struct pl_buf *out, const struct pl_table *table)
{
    pl_buf_append_bytes(out, pl_str("\"StreamLabel\":\""));
    pl_dynamo_label_write(out, table->stream_created_ms);
    pl_buf_append_byte(out, '"');
}

static void write_arn(struct pl_dynamo_request *request, const char *before, const struct pl_table *table)
{
    pl_buf_append_bytes(&request->body, pl_str(before));
    pl_buf_append_byte(&request->body, '"');
    pl_dynamo_stream_arn_write(&request->body, request->context, table);
    pl_buf_append_byte(&request->body, '"');
}

static uint32_t limit_of(struct pl_dynamo_request *request, uint32_t otherwise)
{
    const struct pl_dynamo_node *limit = pl_dynamo_get(request->input, "Limit");

    return limit != NULL ? (uint32_t)limit->number : otherwise;
}

static void write_stream(struct pl_dynamo_request *request, const struct pl_table *table, bool first)
{
    write_arn(request, first ? "{\"StreamArn\":" : ",{\"StreamArn\":", table);
    pl_buf_append_bytes(&request->body, pl_str(",\"TableName\":"));
    pl_json_write_string(&request->body, table->name);
    pl_buf_append_byte(&request->body, ',');
    write_label(&request->body, table);
    pl_buf_append_byte(&request->body, '}');
}

/* By table, and then the newest first, because a table may have had several streams. */
static int compare_streams(const void *a, const void *b)
{
    const struct pl_table *left = *(const struct pl_table *const *)a;
    const struct pl_table *right = *(const struct pl_table *const *)b;
    int order = pl_bytes_compare(left->name, right->name);

    if (order != 0)
        return order;
    return (left->stream_created_ms < right->stream_created_ms) -
           (left->stream_created_ms > right->stream_created_ms);
}

/* All streams that can be read, of one table when `only` is given. NULL: no memory. */
static const struct pl_table **gather_streams(struct pl_dynamo_request *request, struct pl_bytes only,
                                              uint32_t *count)
{
    const struct pl_tables *tables = request->context->tables;
    const struct pl_table **streams = pl_arena_zalloc(
        &request->arena, (size_t)tables->count + tables->closed_stream_count + 1, sizeof *streams);

    *count = 0;
    if (streams == NULL)
        return NULL;
    for (uint32_t i = 0; i < tables->count; i++)
        if (tables->tables[i]->stream != PL_STREAM_OFF)
            streams[(*count)++] = tables->tables[i];
    for (uint32_t i = 0; i < tables->closed_stream_count; i++)
        streams[(*count)++] = tables->closed_streams[i].table;
    for (uint32_t i = 0; only.data != NULL && i < *count;)
        if (pl_bytes_equal(streams[i]->name, only))
            i++;
        else
            streams[i] = streams[--*count];
    qsort(streams, *count, sizeof *streams, compare_streams);
    return streams;
}

/* The first after the stream of this name and label. */
static uint32_t first_after(const struct pl_table *const *streams, uint32_t count, struct pl_bytes name,
                            struct pl_bytes label)
{
    bool passed = false;
    uint32_t i = 0;

    for (; i < count; i++) {
        int order = pl_bytes_compare(streams[i]->name, name);

        if (order > 0 || passed)
            break;
        passed = order == 0 && pl_dynamo_stream_label_is(label, streams[i]->stream_created_ms);
    }
    return i;
}

static int begin_list(struct pl_dynamo_request *request)
{
    struct pl_bytes start = pl_dynamo_get_text(request->input, "ExclusiveStartStreamArn");
    struct pl_bytes after, label;
    uint32_t limit = limit_of(request, PAGE_MAX), count, first = 0, end;
    const struct pl_table **streams =
        gather_streams(request, pl_dynamo_get_text(request->input, "TableName"), &count);

    if (streams == NULL)
        return PL_ENOMEM;
    if (start.data != NULL && !pl_dynamo_stream_arn_split(start, &after, &label))
        return pl_dynamo_invalid(request, "Invalid StreamArn: Invalid ResourceArn provided as input %.*s",
                                 NAME(start));
    if (start.data != NULL)
        first = first_after(streams, count, after, label);
    end = count - first > limit ? first + limit : count;
    pl_buf_append_bytes(&request->body, pl_str("{\"Streams\":["));
    for (uint32_t i = first; i < end; i++)
        write_stream(request, streams[i], i == first);
    pl_buf_append_byte(&request->body, ']');
    if (end < count)
        write_arn(request, ",\"LastEvaluatedStreamArn\":", streams[end - 1]);
    pl_buf_append_byte(&request->body, '}');
    return 0;
}

/* ---- shards ----------------------------------------------------------------------------------------- */

static int begin_records(struct pl_dynamo_request *request, const struct pl_table *table, uint16_t partition,
                         enum pl_records_from from, uint64_t after)
{
    pl_dynamo_operation(request, PL_OP_RECORDS);
    request->op.asked.table_name = pl_arena_copy(&request->arena, table->name);
    request->op.asked.records.id = table->stream_id;
    request->op.asked.records.from = from;
    request->op.asked.records.after = after;
    request->op.asked.records.partition = partition;
    return request->op.asked.table_name.data != NULL ? PL_DYNAMO_GO_ON : PL_ENOMEM;
}

/* A page of a stream's shards. */
struct shards {
    uint32_t first, end; /* partitions */
    bool are_closed;
    uint32_t asked_count;
    uint64_t positions
        [PAGE_MAX]; /* of a closed shard's last record, or an open one's last trimmed record; 0: none */
};

static struct shards *choose_shards(struct pl_dynamo_request *request, const struct pl_table *table)
{
    struct shards *shards = pl_arena_zalloc(&request->arena, 1, sizeof *shards);
    struct pl_bytes start = pl_dynamo_get_text(request->input, "ExclusiveStartShardId");
    uint32_t count = request->context->partition_count, limit = limit_of(request, PAGE_MAX);
    uint16_t partition;

    if (shards == NULL)
        return NULL;
    if (start.data != NULL)
        shards->first = pl_dynamo_shard_id_read(start, table->stream_id, &partition) && partition < count
                            ? partition + 1U
                            : count;
    shards->end = count - shards->first > limit ? shards->first + limit : count;
    if (pl_dynamo_get(request->input, "ShardFilter") != NULL)
        shards->end = shards->first; /* only child shards are wanted, and there are none */
    return shards;
}

/*
 * Readers expect an open shard to be readable from its starting number, so that follows the trimming. A closed shard that
 * never had a record ends where it began.
 */
static void write_shard(struct pl_dynamo_request *request, const struct pl_table *table, uint32_t partition,
                        const struct shards *shards)
{
    uint64_t position = shards->positions[partition - shards->first];
    struct pl_buf *out = &request->body;

    pl_buf_append_bytes(out, pl_str("{\"ShardId\":\""));
    pl_dynamo_shard_id_write(out, table->stream_id, (uint16_t)partition);
    pl_buf_append_bytes(out, pl_str("\",\"SequenceNumberRange\":{\"StartingSequenceNumber\":\""));
    pl_stream_json_write_sequence(out, shards->are_closed ? 1 : position + 1);
    if (shards->are_closed) {
        pl_buf_append_bytes(out, pl_str("\",\"EndingSequenceNumber\":\""));
        pl_stream_json_write_sequence(out, position > 0 ? position : 1);
    }
    pl_buf_append_bytes(out, pl_str("\"}}"));
}

static void write_shards(struct pl_dynamo_request *request, const struct pl_table *table,
                         const struct shards *shards)
{
    struct pl_buf *out = &request->body;

    pl_buf_append_bytes(out, pl_str(",\"Shards\":["));
    for (uint32_t p = shards->first; p < shards->end; p++) {
        pl_buf_append(out, ",", p > shards->first);
        write_shard(request, table, p, shards);
    }
    pl_buf_append_byte(out, ']');
    if (shards->end > shards->first && shards->end < request->context->partition_count) {
        pl_buf_append_bytes(out, pl_str(",\"LastEvaluatedShardId\":\""));
        pl_dynamo_shard_id_write(out, table->stream_id, (uint16_t)(shards->end - 1));
        pl_buf_append_byte(out, '"');
    }
}

static int write_description(struct pl_dynamo_request *request, const struct pl_table *table)
{
    const struct shards *shards = request->state;
    struct pl_buf *out = &request->body;

    write_arn(request, "{\"StreamDescription\":{\"StreamArn\":", table);
    pl_buf_append_byte(out, ',');
    write_label(out, table);
    pl_buf_append_format(
        out, ",\"StreamStatus\":\"%s\",\"StreamViewType\":\"%s\",\"CreationRequestDateTime\":",
        shards->are_closed ? "DISABLED" : "ENABLED", pl_stream_json_view_type(table->stream));
    pl_dynamo_time_write(out, table->stream_created_ms);
    pl_buf_append_bytes(out, pl_str(",\"TableName\":"));
    pl_json_write_string(out, table->name);
    pl_dynamo_key_schema_write(&(struct pl_json_writer){ .out = out, .needs_comma = true }, &table->keys);
    write_shards(request, table, shards);
    pl_buf_append_bytes(out, pl_str("}}"));
    return 0;
}

/* Ask the next shard for its position. When all are known, write the description. */
static int go_on_describing(struct pl_dynamo_request *request, const struct pl_table *table)
{
    struct shards *shards = request->state;
    uint32_t next = shards->first + shards->asked_count;

    if (next == shards->end)
        return write_description(request, table);
    return begin_records(request, table, (uint16_t)next,
                         shards->are_closed ? PL_RECORDS_LAST : PL_RECORDS_OLDEST, 0);
}

static int begin_describe(struct pl_dynamo_request *request)
{
    const struct pl_table *table;
    struct shards *shards;
    int rc = find_stream(request, pl_dynamo_get_text(request->input, "StreamArn"), &table);

    if (rc != 0)
        return rc;
    request->state = shards = choose_shards(request, table);
    if (shards == NULL)
        return PL_ENOMEM;
    shards->are_closed = is_closed(request, table->stream_id);
    return go_on_describing(request, table);
}

/* Look up the stream again: a closed one may be forgotten between two of its shards. */
static int finish_describe(struct pl_dynamo_request *request)
{
    struct shards *shards = request->state;
    const struct pl_table *table;
    int rc = find_stream(request, pl_dynamo_get_text(request->input, "StreamArn"), &table);

    if (rc != 0)
        return rc;
    if (request->op.reply.rc != 0)
        return write_description(request, table);
    shards->positions[shards->asked_count++] = request->op.reply.position;
    return go_on_describing(request, table);
}

/* ---- iterators -------------------------------------------------------------------------------------- */

static int take_sequence(struct pl_dynamo_request *request, bool wanted, uint64_t *out)
{
    struct pl_bytes text = pl_dynamo_get_text(request->input, "SequenceNumber");

    if (wanted && text.data == NULL)
        return pl_dynamo_invalid(request, "Sequence number is required for this iterator type");
    if (!wanted && text.data != NULL)
        return pl_dynamo_invalid(request, "Sequence number must not be specified for this iterator type");
    if (wanted && !pl_dynamo_sequence_read(text, out))
        return pl_dynamo_invalid(request, "Invalid SequenceNumber: %.*s", NAME(text));
    return 0;
}

static int take_time(struct pl_dynamo_request *request, bool wanted, int64_t *out_ms)
{
    const struct pl_dynamo_node *time = pl_dynamo_get(request->input, "Timestamp");

    if (time == NULL || time->number == 0)
        return wanted
                   ? pl_dynamo_invalid(
                         request, P "Valid timestamp must be provided when the iterator type is AT_TIMESTAMP")
                   : 0;
    if (!wanted)
        return pl_dynamo_invalid(request, P "Timestamp should not be passed for this iterator type");
    if (time->number > request->context->now_ms)
        return pl_dynamo_invalid(request,
                                 P "Timestamp parameter cannot be greater than the current timestamp");
    *out_ms = time->number;
    return 0;
}

struct iterator_request {
    bool by_number; /* AT_SEQUENCE_NUMBER, AFTER_SEQUENCE_NUMBER */
    uint64_t position;

    /* AT_TIMESTAMP: a binary search. Records up to `position` are too early or trimmed, and those after `high` are not. */
    bool by_time;
    int64_t at_ms;
    uint64_t high;
    bool found_earlier; /* the record of the last step is too early */
};

static int answer_iterator(struct pl_dynamo_request *request, const struct pl_table *table, uint64_t position)
{
    pl_buf_append_bytes(&request->body, pl_str("{\"ShardIterator\":\""));
    pl_dynamo_iterator_write(&request->body, request->context, table, request->op.asked.records.partition,
                             position);
    pl_buf_append_bytes(&request->body, pl_str("\"}"));
    return 0;
}

static int compare_time(struct pl_operation *op, const struct pl_reply_record *record)
{
    struct iterator_request *asked = pl_dynamo_request_of(op)->state;

    asked->found_earlier = record->at_ms < asked->at_ms;
    return 0;
}

/* Each step reads one record, and at least halves what is left. */
static int go_on_searching(struct pl_dynamo_request *request)
{
    struct iterator_request *asked = request->state;
    const struct pl_table *table;
    int rc = find_stream(request, pl_dynamo_get_text(request->input, "StreamArn"), &table);

    if (rc != 0)
        return rc;
    if (asked->position >= asked->high)
        return answer_iterator(request, table, asked->position);
    asked->found_earlier = false;
    rc = begin_records(request, table, request->op.asked.records.partition, PL_RECORDS_AFTER,
                       asked->position + (asked->high - asked->position) / 2);
    request->op.asked.walk.limit = 1;
    request->op.record = compare_time;
    return rc;
}

static int finish_search_step(struct pl_dynamo_request *request)
{
    struct iterator_request *asked = request->state;
    const struct pl_operation *op = &request->op;

    if (op->asked.records.from == PL_RECORDS_NEWEST)
        asked->high = op->reply.position;
    else if (op->reply.rc == PL_ETRIMMED)
        asked->position = op->asked.records.after + 1;
    else if (asked->found_earlier)
        asked->position = op->reply.position;
    else
        asked->high = op->asked.records.after;
    return go_on_searching(request);
}

/* For a sequence number, too, ask where the shard begins, because no iterator may begin before it. */
static int begin_iterator(struct pl_dynamo_request *request)
{
    struct pl_bytes id = pl_dynamo_get_text(request->input, "ShardId");
    struct pl_bytes arn = pl_dynamo_get_text(request->input, "StreamArn");
    struct pl_bytes type = pl_dynamo_get_text(request->input, "ShardIteratorType");
    bool at = pl_bytes_equal(type, pl_str("AT_SEQUENCE_NUMBER"));
    struct iterator_request *asked = pl_arena_zalloc(&request->arena, 1, sizeof *asked);
    const struct pl_table *table;
    uint64_t sequence = 0;
    uint16_t partition;
    int rc;

    if (asked == NULL)
        return PL_ENOMEM;
    request->state = asked;
    asked->by_number = at || pl_bytes_equal(type, pl_str("AFTER_SEQUENCE_NUMBER"));
    rc = take_sequence(request, asked->by_number, &sequence);
    asked->position = at ? sequence - 1 : sequence;
    asked->by_time = pl_bytes_equal(type, pl_str("AT_TIMESTAMP"));
    if (rc == 0)
        rc = take_time(request, asked->by_time, &asked->at_ms);
    if (rc == 0)
        rc = find_stream(request, arn, &table);
    if (rc != 0)
        return rc;
    if (!pl_dynamo_shard_id_read(id, table->stream_id, &partition) ||
        partition >= request->context->partition_count)
        return pl_dynamo_error(request, "ResourceNotFoundException",
                               "Requested resource not found: Shard does not exist");
    return begin_records(
        request, table, partition,
        asked->by_time || pl_bytes_equal(type, pl_str("LATEST")) ? PL_RECORDS_NEWEST : PL_RECORDS_OLDEST, 0);
}

/* A requested position is not valid when records behind it were trimmed. */
static int finish_iterator(struct pl_dynamo_request *request)
{
    const struct iterator_request *asked = request->state;
    uint64_t position = request->op.reply.position;

    if (asked->by_time)
        return finish_search_step(request);
    if (asked->by_number && asked->position < position)
        return trimmed(request);
    return answer_iterator(request, request->op.plan.table, asked->by_number ? asked->position : position);
}

/* ---- records ---------------------------------------------------------------------------------------- */

static int write_record(struct pl_operation *op, const struct pl_reply_record *record)
{
    struct pl_dynamo_request *request = pl_dynamo_request_of(op);
    struct pl_stream_json_source source = { .stream_id = op->asked.records.id,
                                            .partition = op->asked.records.partition,
                                            .region = request->region };

    pl_buf_append(&request->body, ",", request->row_count++ > 0);
    pl_stream_json_write_record(&request->body, &source, record);
    return pl_buf_status(&request->body);
}

static int begin_get(struct pl_dynamo_request *request)
{
    struct pl_dynamo_iterator from;
    const struct pl_table *table;
    int rc;

    if (!pl_dynamo_iterator_read(pl_dynamo_get_text(request->input, "ShardIterator"), &from))
        return pl_dynamo_invalid(request, "Invalid ShardIterator");
    if (request->context->now_ms - from.made_ms > ITERATOR_LIFE_MS)
        return pl_dynamo_error(request, "ExpiredIteratorException",
                               "Iterator expired. The iterator was created at time %" PRId64
                               " while right now it is %" PRId64 " which is further in the future than the "
                               "tolerated delay of %d milliseconds.",
                               from.made_ms, request->context->now_ms, ITERATOR_LIFE_MS);
    rc = find_stream(request, from.stream_arn, &table);
    if (rc != 0)
        return rc;
    request->region = pl_arena_copy(&request->arena, request->context->region);
    rc = begin_records(request, table, from.partition, PL_RECORDS_AFTER, from.position);
    if (rc != PL_DYNAMO_GO_ON || request->region.data == NULL)
        return PL_ENOMEM;
    request->op.asked.walk.limit = limit_of(request, RECORDS_MAX);
    request->op.record = write_record;
    pl_buf_append_bytes(&request->body, pl_str("{\"Records\":["));
    return rc;
}

/* After the last record of a closed stream there is no next iterator, so its reader ends. */
static int finish_get(struct pl_dynamo_request *request)
{
    if (request->op.reply.count == 0 && is_closed(request, request->op.asked.records.id)) {
        pl_buf_append_bytes(&request->body, pl_str("]}"));
        return 0;
    }
    pl_buf_append_byte(&request->body, ']');
    if (request->op.reply.count > 0)
        pl_buf_append_bytes(&request->body, pl_str(",\"PeriluneApplied\":true")); /* for `perilune copy` */
    pl_buf_append_bytes(&request->body, pl_str(",\"NextShardIterator\":\""));
    pl_dynamo_iterator_write(&request->body, request->context, request->op.plan.table,
                             request->op.asked.records.partition, request->op.reply.position);
    pl_buf_append_bytes(&request->body, pl_str("\"}"));
    return 0;
}

/* The stream may have been forgotten since it was found. */
static int records_failed(struct pl_dynamo_request *request)
{
    int rc = request->op.reply.rc;

    if (rc == PL_ETRIMMED)
        return trimmed(request);
    if (rc == PL_ENOTFOUND || rc == PL_ENOTABLE)
        return pl_dynamo_error(request, "ResourceNotFoundException", "Requested resource not found");
    return rc;
}

/* An open stream is described even while a partition is unavailable. The remaining shards then start at 1. */
static int describe_failed(struct pl_dynamo_request *request)
{
    const struct shards *shards = request->state;
    int rc = request->op.reply.rc;
    bool is_unavailable = rc == PL_ECLOSED || rc == PL_ENOTLEADER || rc == PL_EMOVED || rc == PL_EUNSURE ||
                          rc == PL_EREGION || rc == PL_EOVERLOAD || rc == PL_ECORRUPT;

    return is_unavailable && !shards->are_closed ? finish_describe(request) : records_failed(request);
}

/* Only the steps of a search can meet trimmed records. */
static int iterator_failed(struct pl_dynamo_request *request)
{
    return request->op.reply.rc == PL_ETRIMMED ? finish_search_step(request) : records_failed(request);
}

const struct pl_dynamo_call pl_dynamo_list_streams = {
    .name = "ListStreams", .input = &list_input, .begin = begin_list, .streams = true
};
const struct pl_dynamo_call pl_dynamo_describe_stream = { .name = "DescribeStream",
                                                          .input = &describe_input,
                                                          .begin = begin_describe,
                                                          .finish = finish_describe,
                                                          .failed = describe_failed,
                                                          .streams = true };
const struct pl_dynamo_call pl_dynamo_get_shard_iterator = { .name = "GetShardIterator",
                                                             .input = &iterator_input,
                                                             .begin = begin_iterator,
                                                             .finish = finish_iterator,
                                                             .failed = iterator_failed,
                                                             .streams = true };
const struct pl_dynamo_call pl_dynamo_get_records = { .name = "GetRecords",
                                                      .input = &records_input,
                                                      .begin = begin_get,
                                                      .finish = finish_get,
                                                      .failed = records_failed,
                                                      .streams = true };
