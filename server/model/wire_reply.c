/* SPDX-License-Identifier: MIT */
#include "model/wire.h"

#include "model/filter_check.h"
#include "model/refusal.h"
#include "model/text/request.h"
#include "model/wire_format.h"

#define OP    PL_WIRE_OPERATION
#define WALKS (OP(QUERY) | OP(SCAN))

/* The number before each part of a reply. The row of a batch's child has ROW plus the child's index. */
enum { END = 0, ROW = 1 };

static bool is_walk(const struct pl_operation *op)
{
    return op->name == PL_OP_QUERY || op->name == PL_OP_SCAN;
}

/* An item travels when its bytes are not NULL, which an empty item's may be. */
static struct pl_item item_if(bool present, struct pl_item item)
{
    if (!present)
        return (struct pl_item){ 0 };
    return item.bytes.data != NULL ? item : (struct pl_item){ .bytes = pl_str("") };
}

/* ---- rows and records ------------------------------------------------------------------------------- */

void pl_wire_write_row(const struct pl_operation *op, struct pl_item item, struct pl_buf *out)
{
    pl_wire_put_number(out, ROW + (op->parent == NULL ? 0 : (uint64_t)(op - op->parent->children)));
    pl_wire_put_number(out, item.size_bytes);
    pl_wire_put_bytes(out, item.bytes);
}

/* The size travels, so that the item is walked only when it is checked. */
static int take_row(struct pl_wire_reader *r, struct pl_operation *op, uint32_t child, bool delivers)
{
    struct pl_item item = { .size_bytes = (uint32_t)pl_wire_take_number(r, UINT32_MAX) };

    item.bytes = pl_wire_take_bytes(r);
    if (!delivers)
        pl_wire_check_item(r, item.bytes);
    else if (op->row != NULL)
        return op->row(op->name == PL_OP_BATCH_GET ? &op->children[child] : op, item);
    return 0;
}

static const char *const events[] = { "insert", "modify", "remove" };
enum { LAST_EVENT = sizeof events / sizeof events[0] - 1 };

struct record {
    struct pl_reply_record record;
    uint8_t event; /* index in `events` */
};

#define OF_RECORD(name) PL_WIRE_MEMBERS(struct record, name, name)

static const struct pl_wire_field record_fields[] = {
    { OF_RECORD(event), .max = LAST_EVENT },
    { OF_RECORD(record.view), .max = PL_STREAM_NEW_AND_OLD_IMAGES },
    { OF_RECORD(record.at_ms), .max = UINT64_MAX },
    { OF_RECORD(record.sequence), .max = UINT64_MAX },
    { OF_RECORD(record.size_bytes), .max = UINT32_MAX },
    { OF_RECORD(record.keys), PL_WIRE_ITEM },
    { OF_RECORD(record.new), PL_WIRE_ITEM },
    { OF_RECORD(record.old), PL_WIRE_ITEM },
    { OF_RECORD(record.by_service), .max = 1 },
};
static const struct pl_wire_layout record_layout = { record_fields,
                                                     sizeof record_fields / sizeof record_fields[0] };

void pl_wire_write_record(const struct pl_reply_record *record, struct pl_buf *out)
{
    struct record sent = { .record = *record };

    while (sent.event < LAST_EVENT && strcmp(events[sent.event], record->event) != 0)
        sent.event++;
    sent.record.keys = item_if(true, record->keys);
    sent.record.new = item_if(record->has_new, record->new);
    sent.record.old = item_if(record->has_old, record->old);
    pl_wire_put_number(out, ROW);
    pl_wire_put_fields(out, &record_layout, PL_OP_RECORDS, &sent, NULL);
}

static int take_record(struct pl_wire_reader *r, struct pl_operation *op, bool delivers)
{
    struct record got = { 0 };
    struct pl_reply_record *record = &got.record;

    pl_wire_take_fields(r, &record_layout, PL_OP_RECORDS, &got, NULL);
    pl_wire_require(r, record->view != PL_STREAM_OFF && record->keys.bytes.data != NULL,
                    "a stream record is incomplete");
    record->event = events[got.event];
    record->has_new = record->new.bytes.data != NULL;
    record->has_old = record->old.bytes.data != NULL;
    return delivers && op->record != NULL ? op->record(op, record) : 0;
}

static bool has_rows(const struct pl_operation *op)
{
    return op->name == PL_OP_RECORDS || op->name == PL_OP_DEAD_LETTERS ||
           (is_walk(op) && op->asked.walk.select != PL_SELECT_COUNT);
}

/* Read up to the END twice: first to check, and then with `delivers`. Returns the failure of a callback. */
static int take_rows(struct pl_wire_reader *r, struct pl_operation *op, bool delivers)
{
    uint32_t next_child = 0, number;
    int rc = 0;

    while (rc == 0 && (number = (uint32_t)pl_wire_take_number(r, UINT32_MAX)) != END) {
        uint32_t child = number - ROW;
        bool expected = op->name == PL_OP_BATCH_GET ? child >= next_child && child < op->child_count
                                                    : child == 0 && has_rows(op);

        if (!pl_wire_require(r, expected, "a row does not belong to the request"))
            break;
        next_child = child + 1;
        rc = op->name == PL_OP_RECORDS ? take_record(r, op, delivers) : take_row(r, op, child, delivers);
    }
    return rc;
}

/* ---- the result of one operation -------------------------------------------------------------------- */

/* A sentence that quotes a long name may have been cut inside a character. The reader would refuse that. */
static void put_sentence(struct pl_buf *out, const void *field)
{
    struct pl_bytes text = pl_str((*(struct pl_reason *const *)field)->text);

    pl_wire_put_number(out, text.len);
    for (size_t at = 0, len; at < text.len; at += len > 0 ? len : 1) {
        len = pl_utf8_length((const uint8_t *)text.data + at, text.len - at);
        pl_buf_append_bytes(out, len > 0 ? pl_bytes(text.data + at, len) : pl_str("?"));
    }
}

static void take_sentence(struct pl_wire_reader *r, void *field)
{
    struct pl_bytes text = pl_wire_take_text(r);
    struct pl_reason *why;

    pl_wire_require(r, text.len < PL_REASON_MAX && memchr(text.data, 0, text.len) == NULL,
                    "an error message is malformed");
    why = pl_wire_alloc(r, 1, sizeof *why);
    if (why != NULL)
        memcpy(why->text, text.data, text.len);
    *(struct pl_reason **)field = why;
}

/* The kind of an index is 0 if it is local, and 1 if it is global. This one needs PL_FEATURE_RELEASE_8. */
enum { VECTOR_INDEX = 2 };

static void put_indexes(struct pl_buf *out, const void *field)
{
    const struct pl_capacity *capacity = pl_container_of(field, const struct pl_capacity, indexes);

    pl_wire_put_number(out, capacity->index_count);
    for (uint32_t i = 0; i < capacity->index_count; i++) {
        const struct pl_index_capacity *index = &capacity->indexes[i];

        pl_wire_put_bytes(out, index->name);
        pl_wire_put_number(out, index->vector_bytes > 0 ? VECTOR_INDEX : index->global);
        pl_wire_put_number(out, index->vector_bytes > 0 ? index->vector_bytes : index->halves);
    }
}

/* The list has the places of a sum, so that pl_capacity_add() can add to it. */
static void take_indexes(struct pl_wire_reader *r, void *field)
{
    struct pl_capacity *capacity = pl_container_of(field, struct pl_capacity, indexes);
    uint32_t count = (uint32_t)pl_wire_take_number(r, PL_CAPACITY_INDEXES_MAX);

    capacity->indexes = pl_wire_alloc(r, PL_CAPACITY_INDEXES_MAX, sizeof *capacity->indexes);
    for (; capacity->indexes != NULL && capacity->index_count < count; capacity->index_count++) {
        struct pl_index_capacity *index = &capacity->indexes[capacity->index_count];
        uint64_t kind;

        index->name = pl_wire_take_text(r);
        kind = pl_wire_take_number(r, VECTOR_INDEX);
        index->global = kind == 1;
        index->vector_bytes = kind == VECTOR_INDEX ? (uint32_t)pl_wire_take_number(r, UINT32_MAX) : 0;
        index->halves = kind == VECTOR_INDEX ? 0 : pl_wire_take_number(r, UINT64_MAX);
    }
}

static void put_sizes(struct pl_buf *out, const void *field)
{
    const struct pl_reply *reply = pl_container_of(field, const struct pl_reply, keyspace_sizes);

    pl_wire_put_number(out, reply->keyspace_count);
    for (uint32_t i = 0; i < reply->keyspace_count; i++) {
        pl_wire_put_number(out, (uint64_t)reply->keyspace_sizes[i].items);
        pl_wire_put_number(out, (uint64_t)reply->keyspace_sizes[i].size_bytes);
    }
}

static void take_sizes(struct pl_wire_reader *r, void *field)
{
    struct pl_reply *reply = pl_container_of(field, struct pl_reply, keyspace_sizes);
    uint32_t count = pl_wire_take_count(r);

    reply->keyspace_sizes = pl_wire_alloc(r, count, sizeof *reply->keyspace_sizes);
    for (; reply->keyspace_sizes != NULL && reply->keyspace_count < count; reply->keyspace_count++) {
        reply->keyspace_sizes[reply->keyspace_count].items = (int64_t)pl_wire_take_number(r, UINT64_MAX);
        reply->keyspace_sizes[reply->keyspace_count].size_bytes = (int64_t)pl_wire_take_number(r, UINT64_MAX);
    }
}

static void put_reads(struct pl_buf *out, const void *field)
{
    const struct pl_reply_reads *reads = *(const struct pl_reply_reads *const *)field;

    pl_wire_put_bytes(out, reads->entries);
    pl_wire_put_number(out, reads->item_count);
    pl_wire_put_number(out, reads->size_bytes);
}

static void take_reads(struct pl_wire_reader *r, void *field)
{
    struct pl_reply_reads *reads = pl_wire_alloc(r, 1, sizeof *reads);

    if (reads == NULL)
        return;
    reads->entries = pl_wire_take_bytes(r);
    reads->item_count = (uint32_t)pl_wire_take_number(r, INT32_MAX);
    reads->size_bytes = pl_wire_take_number(r, UINT32_MAX);
    *(struct pl_reply_reads **)field = reads;
}

struct result {
    struct pl_reply reply;
    uint32_t error;            /* -rc */
    bool has_table, has_index; /* the router found them: the wording of a failure depends on that */
};

#define MEMBERS(first, last) PL_WIRE_MEMBERS(struct result, first, last)
#define MEMBER(name)         MEMBERS(name, name)

static const struct pl_wire_field result_fields[] = {
    { MEMBER(error), .max = INT32_MAX },
    { MEMBER(reply.why), .put = put_sentence, .take = take_sentence },
    { MEMBER(has_table), .max = 1 },
    { MEMBER(reply.item), PL_WIRE_ITEM },
    { MEMBER(reply.capacity.table_halves), .max = UINT64_MAX },
    { MEMBER(reply.capacity.writes), .max = 1 },
    { MEMBER(reply.count), .max = UINT64_MAX },
    { MEMBER(reply.scanned), .max = UINT64_MAX },
    { MEMBER(reply.page_bytes), .max = UINT32_MAX },
    { MEMBER(reply.last_key), PL_WIRE_ITEM, .operations = WALKS | PL_WIRE_DEAD_LETTERS },
    { MEMBER(has_index), .max = 1, .operations = WALKS | OP(SEARCH) },
    { MEMBERS(reply.capacity.indexes, reply.capacity.index_count), .put = put_indexes, .take = take_indexes },
    { MEMBER(reply.has_collection), .max = 1 },
    { MEMBER(reply.collection_bytes), .max = UINT64_MAX },
    { MEMBER(reply.unprocessed), .max = UINT32_MAX, .operations = OP(BATCH_GET) | OP(BATCH_WRITE) },
    { MEMBER(reply.position), .max = UINT64_MAX,
      .operations = OP(RECORDS) | OP(LOCATE_TOKEN) }, /* or `stamp_ms` */
    { MEMBER(reply.epoch), .max = UINT32_MAX },
    { MEMBER(reply.read_bytes), .max = UINT32_MAX, .operations = OP(SCAN) },
    { MEMBERS(reply.keyspace_sizes, reply.keyspace_count), .put = put_sizes, .take = take_sizes,
      .operations = OP(DESCRIBE) },
    { MEMBER(reply.crosses_groups), .max = 1 },
    { MEMBER(reply.text), PL_WIRE_BYTES,
      .operations = OP(DESCRIBE) | OP(CALL) | OP(SEARCH) | WALKS | PL_WIRE_DEAD_LETTERS | PL_WIRE_REGIONS },
    { MEMBER(reply.reads), .put = put_reads, .take = take_reads, .operations = OP(GET) | OP(QUERY) },
    { MEMBER(reply.result), PL_WIRE_VALUE, .operations = OP(CALL) },
    { MEMBER(reply.is_verbatim), .max = 1 },
    { MEMBER(reply.token_home), .max = UINT16_MAX },
    { MEMBER(reply.text_page), .put = pl_text_page_put, .take = pl_text_page_take, .operations = OP(SEARCH) },
};
static const struct pl_wire_layout result_layout = { result_fields,
                                                     sizeof result_fields / sizeof result_fields[0] };

/* `op` is `request` or one of its children. */
static void put_result(struct pl_buf *out, const struct pl_operation *request, const struct pl_operation *op)
{
    struct result result = { .reply = op->reply,
                             .error = (uint32_t)-op->reply.rc,
                             .has_table = op->plan.table != NULL,
                             .has_index = op->plan.index != NULL };
    struct pl_reply *reply = &result.reply;

    if (reply->rc == 0 || (reply->why != NULL && reply->why->text[0] == '\0'))
        reply->why = NULL;
    reply->item = item_if(reply->has_item && request->name != PL_OP_BATCH_GET, reply->item);
    /* It travels as the item, for which older nodes have a field. Their clients expect none after a single write. */
    if (reply->rc == PL_EREJECTED && reply->duplicate != NULL && (op != request || op->asked.shows_duplicate))
        reply->item = *reply->duplicate;
    else if (reply->rc == PL_EREJECTED)
        pl_reason_details(reply->why, reply->rc, &reply->item);
    if (op->name == PL_OP_CALL) { /* `reply.call` has the places where 0.7.0 expects it */
        reply->count = reply->call.redirect;
        reply->scanned = reply->call.working_ns;
        reply->page_bytes = reply->call.remote_read_id;
    }
    reply->last_key = item_if(reply->has_last_key, reply->last_key);
    if (request->asked.report == PL_CAPACITY_NONE || reply->capacity.index_count == 0)
        reply->capacity = (struct pl_capacity){ .table_halves = pl_capacity_total(&reply->capacity),
                                                .writes = reply->capacity.writes };
    pl_wire_put_fields(out, &result_layout, op->name, &result, NULL);
}

/* The children of a CALL are its procedure's writes, which the sender does not have. */
void pl_wire_write_reply(const struct pl_operation *op, struct pl_buf *out)
{
    pl_wire_put_number(out, END);
    put_result(out, op, op);
    for (uint32_t i = 0; i < op->child_count && op->name != PL_OP_CALL; i++)
        put_result(out, op, &op->children[i]);
}

static bool is_known(int rc)
{
#define IS_ERROR(name, number, code, sentence) || rc == (number)
    return rc == 0 PL_ERROR_MAP(IS_ERROR);
#undef IS_ERROR
}

/* ---- what the router leaves in the plan ------------------------------------------------------------- */

static struct pl_table *find_table(const struct pl_tables *tables, const struct pl_operation *op)
{
    const struct pl_closed_stream *closed =
        op->name == PL_OP_RECORDS ? pl_tables_find_closed(tables, op->asked.records.id) : NULL;

    return closed != NULL ? closed->table : pl_tables_find_described(tables, op->asked.table_name);
}

/*
 * PartiQL keeps the names of a walk's indexes after the operation is reset, so they must be the table's. A write may
 * have used an index that was added after `tables`.
 */
static void adopt_index_names(struct pl_wire_reader *r, struct pl_operation *op)
{
    struct pl_capacity *capacity = &op->reply.capacity;

    for (uint32_t i = 0; i < capacity->index_count; i++) {
        const struct pl_index *index = pl_table_index(op->plan.table, capacity->indexes[i].name);

        if (index != NULL)
            capacity->indexes[i].name = index->name;
        else
            pl_wire_require(r, !is_walk(op), "it names an index that is not known here");
    }
}

/* DynamoDB's codec words the failure of a query by the parts of its key condition. */
static void parse_key_condition(struct pl_wire_reader *r, struct pl_operation *op)
{
    struct pl_reason ignored;
    int rc;

    if (op->name != PL_OP_QUERY || op->reply.rc != PL_EINVALID || op->asked.key_condition_text.data == NULL)
        return;
    op->asked.params.arena = &op->arena;
    rc = pl_key_condition_parse(&op->asked.params, op->asked.key_condition_text, &op->plan.walk.key_parts,
                                &ignored);
    pl_wire_require_ok(r, rc, "it names a table for a request that is not valid");
}

/* After a success codecs use the table without looking whether it is there. */
static void restore_plan(struct pl_wire_reader *r, const struct pl_tables *tables,
                         const struct result *result, bool succeeded, struct pl_operation *op)
{
    struct pl_table *table = result->has_table ? find_table(tables, op) : NULL;

    if (table == NULL) {
        pl_wire_require(r, !succeeded, "its table is not known here");
        return;
    }
    op->plan.table = pl_table_ref(table);
    if (result->has_index)
        op->plan.index = pl_table_any_index(table, op->asked.walk.index_name);
    adopt_index_names(r, op);
    parse_key_condition(r, op);
}

/* ---- the whole reply -------------------------------------------------------------------------------- */

static bool is_parent(const struct pl_operation *op)
{
    return op->name == PL_OP_BATCH_GET || op->name == PL_OP_BATCH_WRITE || op->name == PL_OP_TRANSACT_GET ||
           op->name == PL_OP_TRANSACT_WRITE || op->name == PL_OP_CALL;
}

/* The item of a refusal has its code and data, or else the duplicate. */
static void take_refusal(struct pl_wire_reader *r, struct pl_reply *reply)
{
    struct pl_item *duplicate = NULL;
    struct pl_value code;

    if (r->rc == 0 && pl_item_find(reply->item, pl_str("code"), &code))
        pl_reason_set_details(reply->why, reply->item.bytes);
    else
        duplicate = pl_wire_alloc(r, 1, sizeof *duplicate);
    if (duplicate != NULL)
        *duplicate = reply->item;
    reply->duplicate = duplicate;
    reply->has_item = false;
}

static void take_result(struct pl_wire_reader *r, const struct pl_tables *tables,
                        const struct pl_operation *request, struct pl_operation *op)
{
    struct result result = { 0 };

    pl_wire_take_fields(r, &result_layout, op->name, &result, NULL);
    op->reply = result.reply;
    op->reply.rc = -(int)result.error;
    op->reply.has_item = op->reply.item.bytes.data != NULL;
    if (op->reply.has_item && op->reply.rc == PL_EREJECTED)
        take_refusal(r, &op->reply);
    op->reply.has_last_key = op->reply.last_key.bytes.data != NULL;
    if (op->name == PL_OP_CALL) {
        op->reply.call = (struct pl_reply_call){ result.reply.scanned, (uint32_t)result.reply.count,
                                                 result.reply.page_bytes };
        op->reply.count = op->reply.scanned = op->reply.page_bytes = 0;
    }
    pl_wire_require(r, op->name != PL_OP_SEARCH || pl_hits_are_valid(op->reply.text), "a hit is malformed");
    pl_wire_require(r, op->reply.rc != 0 || op->asked.text == NULL || op->reply.text_page != NULL,
                    "a search has no statistics");
    pl_wire_require(r, op->reply.unprocessed <= op->child_count, "it leaves out more than was asked for");
    if (pl_wire_require(r, is_known(op->reply.rc), "it has an unknown error code") && tables != NULL &&
        !is_parent(op) && (PL_WIRE_REGIONS >> op->name & 1) == 0)
        restore_plan(r, tables, &result, request->reply.rc == 0, op);
}

static void forget_result(struct pl_operation *op)
{
    pl_table_unref(op->plan.table);
    op->plan.table = NULL;
    op->plan.index = NULL;
    op->reply = (struct pl_reply){ 0 };
}

static void forget_results(struct pl_operation *op)
{
    forget_result(op);
    for (uint32_t i = 0; i < op->child_count; i++)
        forget_result(&op->children[i]);
}

int pl_wire_read_reply(struct pl_bytes bytes, const struct pl_tables *tables, struct pl_operation *op,
                       struct pl_reason *why)
{
    struct pl_wire_reader r = { .in = bytes, .arena = &op->arena }, rows = r;
    int rc;

    forget_results(op);
    take_rows(&r, op, false);
    pl_wire_keep_rest(&r);
    take_result(&r, tables, op, op);
    for (uint32_t i = 0; i < op->child_count; i++) {
        op->children[i].parent = op;
        op->children[i].owner = op->owner;
        take_result(&r, tables, op, &op->children[i]);
    }
    rc = pl_wire_finish(&r, "reply", why);
    if (rc != 0) {
        forget_results(op);
        return rc;
    }
    rc = pl_filter_check_has_questions(op) ? 0 : take_rows(&rows, op, true);
    if (rc != 0)
        op->reply = (struct pl_reply){ .rc = rc };
    return 0;
}
