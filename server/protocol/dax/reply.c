/* SPDX-License-Identifier: MIT */
#include "model/json/json.h"
#include "protocol/dax/value.h"

/* A reply is an empty array and the result, or an error: [code, ..], a message, and [request id, type, HTTP status]. */

/* --- reading the answer --- */

/** The members of an object or the elements of an array. An absent one has none. */
struct cursor {
    struct pl_json_reader json;
    char close;
    bool more, has_begun;
    struct pl_bytes name; /* of the current member */
};

static void check(struct pl_dax_call *call, int rc)
{
    if (rc != 0)
        pl_dax_fail(call, rc == PL_ENOMEM ? rc : PL_ECORRUPT,
                    rc == PL_ENOMEM ? NULL : "the database's answer cannot be translated to DAX");
}

static struct cursor enter(struct pl_dax_call *call, struct pl_bytes text, char close)
{
    struct cursor cursor = { .close = close };

    if (text.len == 0 || pl_bytes_equal(text, pl_str("null")))
        return cursor;
    pl_json_reader_init(&cursor.json, text, &call->scratch);
    check(call, close == '}' ? pl_json_enter_object(&cursor.json, &cursor.more, NULL)
                             : pl_json_enter_array(&cursor.json, &cursor.more, NULL));
    return cursor;
}

/* The caller then takes the value, with take_text() or take_item(). */
static bool next(struct pl_dax_call *call, struct cursor *cursor)
{
    if (call->rc == 0 && cursor->more && cursor->has_begun)
        check(call, pl_json_next(&cursor->json, cursor->close, &cursor->more, NULL));
    if (call->rc == 0 && cursor->more && cursor->close == '}')
        check(call, pl_json_take_name(&cursor->json, &cursor->name, NULL));
    cursor->has_begun = true;
    return call->rc == 0 && cursor->more;
}

static bool is_at(const struct cursor *cursor, const char *name)
{
    return pl_bytes_equal(cursor->name, pl_str(name));
}

/* The value as it is written. Empty after a failure. */
static struct pl_bytes take_text(struct pl_dax_call *call, struct cursor *cursor)
{
    const char *start;

    pl_json_peek(&cursor->json);
    start = cursor->json.at;
    check(call, pl_json_skip(&cursor->json, NULL));
    return pl_bytes(start, call->rc == 0 ? (size_t)(cursor->json.at - start) : 0);
}

/* Good until the next item is read. Empty after a failure. */
static struct pl_item take_item(struct pl_dax_call *call, struct cursor *cursor)
{
    struct pl_item item = { .bytes = pl_str("") };

    call->item.len = 0;
    check(call, pl_json_take_item(&cursor->json, PL_JSON_TYPED, &call->item, &item, NULL));
    return item;
}

/* Move to the member `name` of an object. False: it has none. */
static bool find(struct pl_dax_call *call, struct pl_bytes object, const char *name, struct cursor *cursor)
{
    *cursor = enter(call, object, '}');
    while (next(call, cursor)) {
        if (is_at(cursor, name))
            return true;
        take_text(call, cursor);
    }
    return false;
}

static struct pl_bytes member(struct pl_dax_call *call, struct pl_bytes object, const char *name)
{
    struct cursor cursor;

    return find(call, object, name, &cursor) ? take_text(call, &cursor) : pl_str("");
}

/* `data` is NULL if there is no such member, or if it is no string. */
static struct pl_bytes string_member(struct pl_dax_call *call, struct pl_bytes object, const char *name)
{
    struct pl_bytes text = { 0 };
    struct cursor cursor;

    if (find(call, object, name, &cursor) && pl_json_peek(&cursor.json) == PL_JSON_STRING)
        check(call, pl_json_take_string(&cursor.json, &text, NULL));
    return text;
}

static struct pl_number number_of(struct pl_dax_call *call, struct pl_bytes text)
{
    struct pl_number number = { 0 };

    if (text.len > 0)
        check(call, pl_number_parse(text, &number, NULL));
    return number;
}

static void write_double(struct pl_dax_call *call, struct pl_buf *out, struct pl_bytes text)
{
    struct pl_number number = number_of(call, text);
    bool is_exact;

    pl_cbor_write_double(out, pl_number_to_double(&number, &is_exact));
}

static void write_count(struct pl_dax_call *call, struct pl_buf *out, struct pl_bytes text)
{
    struct pl_number number = number_of(call, text);
    int64_t count = 0;

    check(call, pl_number_to_int64(&number, &count) ? 0 : PL_ECORRUPT);
    pl_cbor_write_integer(out, count);
}

/* --- key schemas --- */

static enum pl_type type_of_attribute(struct pl_dax_call *call, struct pl_bytes definitions,
                                      struct pl_bytes name)
{
    struct cursor cursor = enter(call, definitions, ']');

    while (next(call, &cursor)) {
        struct pl_bytes definition = take_text(call, &cursor);

        if (pl_bytes_equal(string_member(call, definition, "AttributeName"), name))
            return pl_type_from_name(string_member(call, definition, "AttributeType"));
    }
    return 0;
}

static struct pl_dax_table read_table(struct pl_dax_call *call, struct pl_bytes answer)
{
    struct pl_bytes description = member(call, answer, "Table");
    struct pl_bytes definitions = member(call, description, "AttributeDefinitions");
    struct cursor keys = enter(call, member(call, description, "KeySchema"), ']');
    struct pl_dax_table table = { 0 };

    while (table.key_count < 2 && next(call, &keys)) {
        struct pl_key_attribute *key = &table.keys[table.key_count++];

        key->name = string_member(call, take_text(call, &keys), "AttributeName");
        key->type = type_of_attribute(call, definitions, key->name);
        check(call, key->name.len > 0 && key->type >= PL_TYPE_S && key->type <= PL_TYPE_B ? 0 : PL_ECORRUPT);
    }
    check(call, table.key_count == 0 || next(call, &keys) ? PL_ECORRUPT : 0);
    return table;
}

int pl_dax_learn_table(struct pl_dax_call *call, struct pl_bytes answer)
{
    struct pl_dax_table table = read_table(call, answer);

    table.name = call->missing_table;
    pl_dax_add_table(call, table);
    return call->rc;
}

static void write_key_schema(struct pl_dax_call *call, struct pl_bytes answer, struct pl_buf *out)
{
    struct pl_dax_table table = read_table(call, answer);

    pl_cbor_write_map(out, table.key_count);
    for (uint32_t i = 0; call->rc == 0 && i < table.key_count; i++) {
        pl_cbor_write_text(out, table.keys[i].name);
        pl_cbor_write_text(out, pl_str(pl_type_name(table.keys[i].type)));
    }
}

/* --- capacity and item collections --- */

static void write_index_units(struct pl_dax_call *call, struct pl_buf *out, struct pl_bytes indexes)
{
    struct cursor cursor = enter(call, indexes, '}');
    size_t start = out->len, count = 0;

    for (; next(call, &cursor); count++) {
        pl_cbor_write_text(out, cursor.name);
        write_double(call, out, member(call, take_text(call, &cursor), "CapacityUnits"));
    }
    if (count == 0)
        pl_cbor_write_null(out);
    else
        pl_cbor_wrap_map(out, start, count);
}

/* <table, units, the table's own units or null, {global index: units} or null, {local index: units} or null> */
static void write_capacity(struct pl_dax_call *call, struct pl_buf *out, struct pl_bytes capacity)
{
    struct pl_bytes own = member(call, capacity, "Table");
    size_t start = out->len;

    pl_cbor_write_text(out, string_member(call, capacity, "TableName"));
    write_double(call, out, member(call, capacity, "CapacityUnits"));
    if (own.len == 0)
        pl_cbor_write_null(out);
    else
        write_double(call, out, member(call, own, "CapacityUnits"));
    write_index_units(call, out, member(call, capacity, "GlobalSecondaryIndexes"));
    write_index_units(call, out, member(call, capacity, "LocalSecondaryIndexes"));
    pl_cbor_wrap_bytes(out, start);
}

/* In a transaction a capacity is a map, whose keys are numbers. */
static void write_capacity_map(struct pl_dax_call *call, struct pl_buf *out, struct pl_bytes capacity)
{
    enum { TABLE_NAME = 4, TABLE, LAST = 7 };
    static const char *const names[LAST + 1] = {
        NULL,        "CapacityUnits", "ReadCapacityUnits",      "WriteCapacityUnits",
        "TableName", "Table",         "GlobalSecondaryIndexes", "LocalSecondaryIndexes",
    };
    size_t start = out->len, count = 0;

    for (int key = 1; key <= LAST; key++) {
        struct pl_bytes value = member(call, capacity, names[key]);

        if (value.len == 0)
            continue;
        count++;
        pl_cbor_write_integer(out, key);
        if (key < TABLE_NAME) {
            write_double(call, out, value);
        } else if (key == TABLE_NAME) {
            pl_cbor_write_text(out, string_member(call, capacity, names[key]));
        } else if (key == TABLE) {
            write_capacity_map(call, out, value);
        } else {
            struct cursor indexes = enter(call, value, '}');
            size_t indexes_start = out->len, index_count = 0;

            for (; next(call, &indexes); index_count++) {
                pl_cbor_write_text(out, indexes.name);
                write_capacity_map(call, out, take_text(call, &indexes));
            }
            pl_cbor_wrap_map(out, indexes_start, index_count);
        }
    }
    pl_cbor_wrap_map(out, start, count);
}

static void gather_capacities(struct pl_dax_call *call, struct pl_bytes answer)
{
    struct cursor cursor = enter(call, member(call, answer, "ConsumedCapacity"), ']');

    for (; next(call, &cursor); call->capacity_count++) {
        if (call->method == PL_DAX_BATCH_GET || call->method == PL_DAX_BATCH_WRITE)
            write_capacity(call, &call->capacities, take_text(call, &cursor));
        else
            write_capacity_map(call, &call->capacities, take_text(call, &cursor));
    }
}

static void write_capacities(struct pl_dax_call *call, struct pl_bytes answer, struct pl_buf *out)
{
    gather_capacities(call, answer);
    pl_cbor_write_array(out, call->capacity_count);
    pl_buf_append_bytes(out, pl_buf_view(&call->capacities));
}

/* <the partition key's value, low, high> */
static void write_metrics(struct pl_dax_call *call, struct pl_buf *out, struct pl_bytes metrics)
{
    struct pl_item key = { .bytes = pl_str("") };
    size_t start = out->len;
    struct cursor cursor;
    struct pl_bytes name;
    struct pl_value value;

    if (find(call, metrics, "ItemCollectionKey", &cursor))
        key = take_item(call, &cursor);
    if (pl_attribute_take(&key.bytes, &name, &value))
        pl_dax_write_value(out, value);
    else
        check(call, PL_ECORRUPT);
    cursor = enter(call, member(call, metrics, "SizeEstimateRangeGB"), ']');
    for (int i = 0; i < 2; i++)
        write_double(call, out, next(call, &cursor) ? take_text(call, &cursor) : pl_str(""));
    pl_cbor_wrap_bytes(out, start);
}

/* --- objects with a member for each table --- */

/* Appends what `value` becomes in the table's array. Returns the count of those elements. */
typedef size_t table_writer(struct pl_dax_call *call, struct pl_buf *out, struct pl_bytes value,
                            const struct pl_dax_part *part);

static void write_by_table(struct pl_dax_call *call, struct pl_buf *out, struct pl_bytes tables,
                           table_writer *write)
{
    struct cursor cursor = enter(call, tables, '}');
    size_t start = out->len, count = 0;

    for (; next(call, &cursor); count++) {
        const struct pl_dax_part *part = call->parts;
        size_t array_start;

        while (part != NULL && !pl_bytes_equal(part->table->name, cursor.name))
            part = part->next;
        if (part == NULL) {
            check(call, PL_ECORRUPT);
            return;
        }
        pl_cbor_write_text(out, cursor.name);
        array_start = out->len;
        pl_cbor_wrap_array(out, array_start, write(call, out, take_text(call, &cursor), part));
    }
    pl_cbor_wrap_map(out, start, count);
}

static size_t write_table_metrics(struct pl_dax_call *call, struct pl_buf *out, struct pl_bytes value,
                                  const struct pl_dax_part *part)
{
    struct cursor cursor = enter(call, value, ']');
    size_t count = 0;

    (void)part;
    for (; next(call, &cursor); count++)
        write_metrics(call, out, take_text(call, &cursor));
    return count;
}

static size_t write_unprocessed_keys(struct pl_dax_call *call, struct pl_buf *out, struct pl_bytes value,
                                     const struct pl_dax_part *part)
{
    struct cursor cursor = enter(call, member(call, value, "Keys"), ']');
    size_t count = 0;

    for (; next(call, &cursor); count++)
        pl_dax_write_key(call, out, take_item(call, &cursor), part->table);
    return count;
}

/* Each item is a projection, or its key and values. Those two are an array of their own, except in a batch. */
static size_t write_items(struct pl_dax_call *call, struct pl_buf *out, struct pl_bytes value,
                          const struct pl_dax_part *part)
{
    struct cursor cursor = enter(call, value, ']');
    size_t count = 0;

    for (; next(call, &cursor); count++) {
        struct pl_item item = take_item(call, &cursor);

        if (part->projection != NULL) {
            pl_dax_write_projection(out, item, part->projection);
            continue;
        }
        if (call->method == PL_DAX_BATCH_GET)
            count++;
        else
            pl_cbor_write_array(out, 2);
        pl_dax_write_key(call, out, item, part->table);
        pl_dax_write_values(call, out, item, part->table);
    }
    return count;
}

/* --- results --- */

/* The client adds the key that it asked for. */
static void write_item(struct pl_dax_call *call, struct pl_buf *out, struct pl_item item,
                       const struct pl_dax_part *part)
{
    if (part->projection != NULL)
        pl_dax_write_projection(out, item, part->projection);
    else
        pl_dax_write_values(call, out, item, part->table);
}

/* The keys of the map that a call for one table returns. */
enum { ITEM = 0, CAPACITY, ATTRIBUTES, METRICS, ITEMS = 7, COUNT, LAST_KEY, SCANNED_COUNT, RESULT_KEY_COUNT };

static void write_result_member(struct pl_dax_call *call, struct pl_buf *out, int key, struct cursor *cursor)
{
    const struct pl_dax_part *part = call->parts;
    size_t start = out->len;

    if (key == ATTRIBUTES && call->returns_updated)
        pl_dax_write_updated(call, out, take_item(call, cursor));
    else if (key == ITEM || key == ATTRIBUTES)
        write_item(call, out, take_item(call, cursor), part);
    else if (key == CAPACITY)
        write_capacity(call, out, take_text(call, cursor));
    else if (key == METRICS)
        write_metrics(call, out, take_text(call, cursor));
    else if (key == ITEMS)
        pl_cbor_wrap_array(out, start, write_items(call, out, take_text(call, cursor), part));
    else if (key == LAST_KEY && call->has_index)
        pl_dax_write_named_key(out, take_item(call, cursor));
    else if (key == LAST_KEY)
        pl_dax_write_key(call, out, take_item(call, cursor), part->table);
    else
        write_count(call, out, take_text(call, cursor));
}

static void write_result_map(struct pl_dax_call *call, struct pl_bytes answer, struct pl_buf *out)
{
    static const char *const names[RESULT_KEY_COUNT] = {
        [ITEM] = "Item",
        [CAPACITY] = "ConsumedCapacity",
        [ATTRIBUTES] = "Attributes",
        [METRICS] = "ItemCollectionMetrics",
        [ITEMS] = "Items",
        [COUNT] = "Count",
        [LAST_KEY] = "LastEvaluatedKey",
        [SCANNED_COUNT] = "ScannedCount",
    };
    struct cursor cursor = enter(call, answer, '}');
    size_t start = out->len, count = 0;

    while (next(call, &cursor)) {
        int key = 0;

        while (key < RESULT_KEY_COUNT && (names[key] == NULL || !is_at(&cursor, names[key])))
            key++;
        if (key == RESULT_KEY_COUNT || pl_json_peek(&cursor.json) == PL_JSON_NULL) {
            take_text(call, &cursor);
            continue;
        }
        pl_cbor_write_integer(out, key);
        write_result_member(call, out, key, &cursor);
        count++;
    }
    pl_cbor_wrap_map(out, start, count);
}

/* [found, unprocessed], and the capacities. */
static void write_batch_get(struct pl_dax_call *call, struct pl_bytes answer, struct pl_buf *out)
{
    pl_cbor_write_array(out, 2);
    write_by_table(call, out, member(call, answer, "Responses"), write_items);
    write_by_table(call, out, member(call, answer, "UnprocessedKeys"), write_unprocessed_keys);
    write_capacities(call, answer, out);
}

/* Replace the writes of the request, and keep its options. */
static void print_rest_of_batch(struct pl_dax_call *call, struct pl_bytes unprocessed)
{
    struct pl_buf *rest = &call->placed_values, sent = call->json;
    struct cursor cursor;

    if (!find(call, pl_buf_view(&sent), "RequestItems", &cursor))
        return;
    check(call, pl_json_skip_deep(&cursor.json, NULL));
    rest->len = 0;
    pl_dax_print(rest, "{\"RequestItems\":");
    pl_buf_append_bytes(rest, unprocessed);
    pl_buf_append(rest, cursor.json.at, (size_t)(cursor.json.end - cursor.json.at));
    call->json = *rest;
    *rest = sent;
}

/* The unprocessed writes, the capacities and the metrics. False: there are unprocessed writes, and no reply. */
static bool write_batch_write(struct pl_dax_call *call, struct pl_bytes answer, struct pl_buf *out)
{
    struct pl_bytes unprocessed = member(call, answer, "UnprocessedItems");

    if (enter(call, unprocessed, '}').more) {
        gather_capacities(call, answer);
        print_rest_of_batch(call, unprocessed);
        return false;
    }
    pl_cbor_write_map(out, 0);
    write_capacities(call, answer, out);
    write_by_table(call, out, member(call, answer, "ItemCollectionMetrics"), write_table_metrics);
    return true;
}

static void write_item_or_null(struct pl_dax_call *call, struct pl_buf *out, struct pl_bytes object,
                               const struct pl_dax_part *part)
{
    struct cursor cursor;

    if (part != NULL && find(call, object, "Item", &cursor) && pl_json_peek(&cursor.json) != PL_JSON_NULL)
        write_item(call, out, take_item(call, &cursor), part);
    else
        pl_cbor_write_null(out);
}

/* [[item or null, ..], capacities] */
static void write_transact_get(struct pl_dax_call *call, struct pl_bytes answer, struct pl_buf *out)
{
    struct cursor responses = enter(call, member(call, answer, "Responses"), ']');

    pl_cbor_write_array(out, 2);
    pl_cbor_write_array(out, call->part_count);
    for (const struct pl_dax_part *part = call->parts; part != NULL; part = part->next) {
        if (next(call, &responses))
            write_item_or_null(call, out, take_text(call, &responses), part);
        else
            check(call, PL_ECORRUPT);
    }
    write_capacities(call, answer, out);
}

/* [ignored, capacities, metrics] */
static void write_transact_write(struct pl_dax_call *call, struct pl_bytes answer, struct pl_buf *out)
{
    pl_cbor_write_array(out, 3);
    pl_cbor_write_array(out, 0);
    write_capacities(call, answer, out);
    write_by_table(call, out, member(call, answer, "ItemCollectionMetrics"), write_table_metrics);
}

int pl_dax_write_result(struct pl_dax_call *call, struct pl_bytes answer, struct pl_buf *out)
{
    size_t start = out->len;
    bool is_complete = true;

    check(call, answer.len == 0 ? PL_ECORRUPT : 0);
    pl_cbor_write_array(out, 0);
    if (call->method == PL_DAX_KEY_SCHEMA)
        write_key_schema(call, answer, out);
    else if (call->method == PL_DAX_BATCH_GET)
        write_batch_get(call, answer, out);
    else if (call->method == PL_DAX_BATCH_WRITE)
        is_complete = write_batch_write(call, answer, out);
    else if (call->method == PL_DAX_TRANSACT_GET)
        write_transact_get(call, answer, out);
    else if (call->method == PL_DAX_TRANSACT_WRITE)
        write_transact_write(call, answer, out);
    else
        write_result_map(call, answer, out);
    if (pl_dax_status(call) == 0 && is_complete)
        return 0;
    out->len = start;
    return call->rc != 0 ? call->rc : PL_ETHROUGHPUT;
}

/* --- errors --- */

/* Clients go by the codes where they know them, and else by the type's name. They never repeat a write after 47. */
static void write_codes(struct pl_buf *out, struct pl_bytes type)
{
    static const struct {
        const char *type;
        const char *codes;
    } known[] = {
#define DYNAMODB "\x04\x25\x26\x27" /* 4, 37, 38, 39 */
#define ACCESS   "\x04\x17\x1f"     /* 4, 23, 31: the client authorizes again */
        { "ProvisionedThroughputExceededException", DYNAMODB "\x28" },
        { "ResourceNotFoundException", DYNAMODB "\x29" },
        { "ConditionalCheckFailedException", DYNAMODB "\x2b" },
        { "ResourceInUseException", DYNAMODB "\x2d" },
        { "ValidationException", DYNAMODB "\x2e" },
        { "InternalServerError", DYNAMODB "\x2f" },
        { "ItemCollectionSizeLimitExceededException", DYNAMODB "\x30" },
        { "LimitExceededException", DYNAMODB "\x31" },
        { "ThrottlingException", DYNAMODB "\x32" },
        { "TransactionConflictException", DYNAMODB "\x39" },
        { "TransactionCanceledException", DYNAMODB "\x3a" },
        { "TransactionInProgressException", DYNAMODB "\x3b" },
        { "IdempotentParameterMismatchException", DYNAMODB "\x3c" },
        { "RequestLimitExceeded", DYNAMODB "\x3d" },
        { "UnrecognizedClientException", ACCESS "\x20" },
        { "InvalidSignatureException", ACCESS "\x20" },
        { "IncompleteSignatureException", ACCESS "\x20" },
        { "MissingAuthenticationTokenException", ACCESS "\x21" },
    };
    const char *codes = DYNAMODB;

    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++)
        if (pl_bytes_equal(type, pl_str(known[i].type)))
            codes = known[i].codes;
    pl_cbor_write_array(out, strlen(codes));
    for (; *codes != '\0'; codes++)
        pl_cbor_write_integer(out, *codes);
}

/* With `has_reasons`, the caller appends them. */
static void write_error(struct pl_buf *out, struct pl_bytes type, struct pl_bytes message, unsigned status,
                        bool has_reasons)
{
    write_codes(out, type);
    pl_cbor_write_text(out, message);
    pl_cbor_write_array(out, has_reasons ? 4 : 3);
    pl_cbor_write_text(out, pl_str(""));
    pl_cbor_write_text(out, type);
    pl_cbor_write_integer(out, status);
}

void pl_dax_write_error(struct pl_buf *out, const char *type, const char *message)
{
    unsigned status = strcmp(type, "InternalServerError") == 0  ? 500
                      : strcmp(type, "ServiceUnavailable") == 0 ? 503
                                                                : 400;

    write_error(out, pl_str(type), pl_str(message), status, false);
}

static void write_text_or_null(struct pl_buf *out, struct pl_bytes text)
{
    if (text.data == NULL)
        pl_cbor_write_null(out);
    else
        pl_cbor_write_text(out, text);
}

/* [code, message, values, code, ..] */
static void write_reasons(struct pl_dax_call *call, struct pl_buf *out, struct pl_bytes reasons)
{
    const struct pl_dax_part *part = call->parts;
    struct cursor cursor = enter(call, reasons, ']');
    size_t start = out->len, count = 0;

    for (; next(call, &cursor); count += 3) {
        struct pl_bytes reason = take_text(call, &cursor);

        write_text_or_null(out, string_member(call, reason, "Code"));
        write_text_or_null(out, string_member(call, reason, "Message"));
        write_item_or_null(call, out, reason, part);
        part = part == NULL ? NULL : part->next;
    }
    if (pl_dax_status(call) != 0) {
        out->len = start;
        count = 0;
    }
    pl_cbor_wrap_array(out, start, count);
}

struct pl_bytes pl_dax_write_failure(struct pl_dax_call *call, unsigned status, struct pl_bytes answer,
                                     struct pl_buf *out)
{
    struct pl_bytes type = string_member(call, answer, "__type"),
                    message = string_member(call, answer, "message");
    struct pl_bytes reasons = member(call, answer, "CancellationReasons");
    const char *hash = type.len == 0 ? NULL : memrchr(type.data, '#', type.len);

    if (message.data == NULL)
        message = string_member(call, answer, "Message");
    if (hash != NULL)
        type = pl_bytes(hash + 1, type.len - (size_t)(hash + 1 - type.data));
    type = type.len == 0 ? type : pl_arena_copy(&call->scratch, type);
    if (type.len == 0 || type.data == NULL)
        type = pl_str("InternalServerError");
    write_error(out, type, message.data == NULL ? type : message, status, reasons.len > 0);
    if (reasons.len > 0)
        write_reasons(call, out, reasons);
    return type;
}

/* --- other methods --- */

void pl_dax_write_list_number(struct pl_buf *out, uint64_t number)
{
    pl_cbor_write_array(out, 0);
    pl_cbor_write_integer(out, (int64_t)number);
}

int pl_dax_answer_list(struct pl_dax_call *call, struct pl_buf *out)
{
    struct pl_bytes in = call->arguments;
    size_t start = out->len;

    pl_cbor_write_array(out, 0);
    pl_dax_write_list(call, pl_dax_take_unsigned(call, &in, UINT64_MAX), out);
    if (call->rc != 0)
        out->len = start;
    return call->rc;
}

void pl_dax_write_endpoint(struct pl_buf *out, const char *host, struct pl_bytes address, uint16_t port)
{
    enum { ID, HOST, ADDRESS, PORT, ROLE, ZONE, LEADER_SESSION, FIELD_COUNT, LEADER = 1 };

    pl_cbor_write_array(out, 0);
    pl_cbor_write_array(out, 1);
    pl_cbor_write_map(out, FIELD_COUNT);
    for (int field = 0; field < FIELD_COUNT; field++) {
        pl_cbor_write_integer(out, field);
        if (field == HOST || field == ZONE)
            pl_cbor_write_text(out, pl_str(field == HOST ? host : "local"));
        else if (field == ADDRESS)
            pl_cbor_write_bytes(out, address);
        else
            pl_cbor_write_integer(out, field == PORT ? port : LEADER); /* any id and session will do */
    }
}
