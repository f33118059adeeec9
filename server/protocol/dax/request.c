/* SPDX-License-Identifier: MIT */
#include "protocol/access/permission.h"
#include "protocol/dax/expression.h"
#include "protocol/dax/value.h"

/* --- options: null, or a map. They are the last argument of every data operation --- */

enum option {
    PROJECTION = 0,
    CONSISTENT_READ = 2,
    RETURN_CAPACITY = 3,
    CONDITION = 4,
    RETURN_METRICS = 6,
    RETURN_VALUES = 7,
    UPDATE = 8,
    START_KEY = 9,
    FILTER = 10,
    INDEX_NAME = 11,
    LIMIT = 13,
    FORWARD = 14,
    SELECT = 15,
    SEGMENT = 16,
    TOTAL_SEGMENTS = 17,
    TOKEN = 19,
};

/* `words` has the JSON for each code, or NULL. Returns the code. */
static uint64_t print_choice(struct pl_dax_call *call, struct pl_bytes *in, const char *member,
                             const char *const *words, size_t word_count)
{
    uint64_t code = pl_dax_take_unsigned(call, in, word_count - 1);

    if (words[code] == NULL) {
        pl_dax_unexpected(call, "a known code");
    } else if (words[code][0] != '\0') {
        pl_dax_print_member(&call->json, member);
        pl_dax_print(&call->json, words[code]);
    }
    return code;
}

/* An empty word is the default, which is left out. */
static const char *const true_or_default[] = { "", "true" }, *const false_or_default[] = { "false", "" };

static void print_integer(struct pl_dax_call *call, struct pl_bytes *in, const char *member)
{
    pl_dax_print_member(&call->json, member);
    pl_buf_append_format(&call->json, "%lld", (long long)pl_dax_take_integer(call, in));
}

static void print_text(struct pl_dax_call *call, const char *member, struct pl_bytes text)
{
    pl_dax_print_member(&call->json, member);
    pl_dax_print_string(call, &call->json, text);
}

static void begin_member(struct pl_dax_call *call, const char *member, const char *bracket)
{
    pl_dax_print_member(&call->json, member);
    pl_dax_print(&call->json, bracket);
}

static void print_return_values(struct pl_dax_call *call, struct pl_bytes *in)
{
    enum { UPDATED_OLD = 3, UPDATED_NEW = 5 };
    static const char *const words[] = { NULL,          "",
                                         "\"ALL_OLD\"", "\"UPDATED_OLD\"",
                                         "\"ALL_NEW\"", "\"UPDATED_NEW\"" };
    uint64_t code = print_choice(call, in, "ReturnValues", words, 6);

    call->returns_updated = code == UPDATED_OLD || code == UPDATED_NEW;
}

static void print_option(struct pl_dax_call *call, uint64_t option, struct pl_bytes *in,
                         struct pl_dax_part *part)
{
    static const char *const capacities[] = { "", "\"TOTAL\"", "\"INDEXES\"" }, *const metrics[] = {
        "", "\"SIZE\""
    };
    static const char *const selections[] = { NULL, "\"ALL_ATTRIBUTES\"", "\"ALL_PROJECTED_ATTRIBUTES\"",
                                              "\"COUNT\"", "\"SPECIFIC_ATTRIBUTES\"" };

    switch (option) {
    case PROJECTION:
        part->projection = pl_dax_print_projection(call, pl_dax_take_raw(call, in));
        break;
    case CONDITION:
    case FILTER:
        pl_dax_print_condition(call, option == FILTER ? "FilterExpression" : "ConditionExpression",
                               pl_dax_take_raw(call, in));
        break;
    case UPDATE:
        pl_dax_print_update(call, pl_dax_take_raw(call, in));
        break;
    case CONSISTENT_READ:
        print_choice(call, in, "ConsistentRead", true_or_default, 2);
        break;
    case FORWARD:
        print_choice(call, in, "ScanIndexForward", false_or_default, 2);
        break;
    case RETURN_CAPACITY:
        print_choice(call, in, "ReturnConsumedCapacity", capacities, 3);
        break;
    case RETURN_METRICS:
        print_choice(call, in, "ReturnItemCollectionMetrics", metrics, 2);
        break;
    case RETURN_VALUES:
        print_return_values(call, in);
        break;
    case SELECT:
        print_choice(call, in, "Select", selections, 5);
        break;
    case LIMIT:
    case SEGMENT:
    case TOTAL_SEGMENTS:
        print_integer(call, in, option == LIMIT ? "Limit" : option == SEGMENT ? "Segment" : "TotalSegments");
        break;
    case INDEX_NAME:
        call->has_index = true;
        print_text(call, "IndexName", pl_dax_take_string(call, in));
        break;
    case TOKEN:
        print_text(call, "ClientRequestToken", pl_dax_take_string(call, in));
        break;
    default:
        pl_dax_unexpected(call, "a known option");
    }
}

/* `part` is NULL for a batch or a transaction. */
static void print_options(struct pl_dax_call *call, struct pl_bytes *in, struct pl_dax_part *part)
{
    struct pl_dax_sequence options = { 0 };
    struct pl_bytes start_key = { 0 };
    uint32_t seen = 0;

    if (!pl_dax_take_null(in))
        options = pl_dax_enter(call, in, PL_CBOR_MAP);
    while (pl_dax_next(call, in, &options)) {
        uint64_t option = pl_dax_take_unsigned(call, in, TOKEN);

        if ((seen >> option & 1) != 0 || (part == NULL && (option == PROJECTION || option == START_KEY)))
            pl_dax_unexpected(call, "another option");
        else if (pl_dax_take_null(in))
            continue;
        else if (option == START_KEY)
            start_key = pl_dax_take_string(call, in);
        else
            print_option(call, option, in, part);
        seen |= 1U << option;
    }
    if (start_key.data != NULL) { /* its form depends on the index, which may come after it */
        begin_member(call, "ExclusiveStartKey", "{");
        if (call->has_index)
            pl_dax_print_named_key(call, start_key);
        else
            pl_dax_print_key(call, start_key, part->table);
        pl_dax_print(&call->json, "}");
    }
    pl_dax_print_placeholders(call);
}

/* --- tables and keys --- */

static const struct pl_dax_table *find_table(struct pl_dax_call *call, struct pl_bytes name)
{
    const struct pl_dax_table *met = pl_dax_find_table(call, name);
    const struct pl_table *known;

    if (met != NULL || call->rc != 0)
        return met;
    known = call->known_tables == NULL ? NULL : pl_tables_find(call->known_tables, name);
    if (known == NULL || (call->key != NULL && !pl_key_may(call->key, PL_PERMISSION_DESCRIBE, name))) {
        call->missing_table = name;
        pl_dax_fail(call, PL_ENOTABLE, NULL);
        return NULL;
    }
    return pl_dax_add_table(call,
                            (struct pl_dax_table){ .name = name,
                                                   .keys = { known->keys.partition[0], known->keys.sort[0] },
                                                   .key_count = 1U + known->keys.sort_count });
}

/* Reads a table's name. NULL after a failure. */
static struct pl_dax_part *add_part(struct pl_dax_call *call, struct pl_bytes *in)
{
    struct pl_bytes name = pl_dax_take_string(call, in);
    const struct pl_dax_table *table;
    struct pl_dax_part *part;

    if (++call->part_count > PL_DAX_PARTS_MAX)
        pl_dax_fail(call, PL_EINVALID, "Member must have length less than or equal to 100");
    if (call->part_count == 1)
        call->table_name = name;
    table = find_table(call, name);
    part = pl_dax_allocate(call, 1, sizeof *part);
    if (part == NULL)
        return NULL;
    part->table = table;
    *(call->parts == NULL ? &call->parts : &call->last_part->next) = part;
    call->last_part = part;
    return part;
}

/* With `values`, an item. Otherwise a key. */
static void print_keyed(struct pl_dax_call *call, const struct pl_dax_part *part, struct pl_bytes key,
                        struct pl_bytes *values)
{
    begin_member(call, values != NULL ? "Item" : "Key", "{");
    pl_dax_print_key(call, key, part->table);
    if (values != NULL)
        pl_dax_print_values(call, pl_dax_take_string(call, values));
    pl_dax_print(&call->json, "}");
}

/* --- calls --- */

/* table; then a key, a key and values, a key condition, or nothing. */
static struct pl_dax_part *print_single(struct pl_dax_call *call, struct pl_bytes *in)
{
    struct pl_dax_part *part = add_part(call, in);

    if (part == NULL)
        return NULL;
    print_text(call, "TableName", part->table->name);
    if (call->method == PL_DAX_QUERY)
        pl_dax_print_condition(call, "KeyConditionExpression", pl_dax_take_raw(call, in));
    else if (call->method != PL_DAX_SCAN)
        print_keyed(call, part, pl_dax_take_string(call, in), call->method == PL_DAX_PUT ? in : NULL);
    return part;
}

/* Of a longer list of a batch only so much is translated, which is enough for the API to refuse it. */
enum { PRINTED_KEYS_MAX = PL_DAX_PARTS_MAX + 1 };

/* [consistent, projection or null, [key, ..]] */
static void print_batch_gets(struct pl_dax_call *call, struct pl_bytes *in, struct pl_dax_part *part)
{
    struct pl_dax_sequence fields = pl_dax_enter(call, in, PL_CBOR_ARRAY), keys;

    pl_dax_print(&call->json, ":{");
    pl_dax_require_next(call, in, &fields);
    print_option(call, CONSISTENT_READ, in, part);
    pl_dax_require_next(call, in, &fields);
    print_option(call, PROJECTION, in, part);
    pl_dax_print_placeholders(call);
    pl_dax_require_next(call, in, &fields);
    keys = pl_dax_enter(call, in, PL_CBOR_ARRAY);
    begin_member(call, "Keys", "[");
    while (pl_dax_next(call, in, &keys)) {
        struct pl_bytes key = pl_dax_take_string(call, in);

        if (keys.taken > PRINTED_KEYS_MAX)
            continue;
        pl_dax_print(&call->json, keys.taken > 1 ? ",{" : "{");
        pl_dax_print_key(call, key, part->table);
        pl_dax_print(&call->json, "}");
    }
    pl_dax_leave(call, in, &fields);
    pl_dax_print(&call->json, "]}");
}

/* [key, values or null, key, ..] */
static void print_batch_writes(struct pl_dax_call *call, struct pl_bytes *in, const struct pl_dax_part *part)
{
    struct pl_dax_sequence writes = pl_dax_enter(call, in, PL_CBOR_ARRAY);

    pl_dax_print(&call->json, ":[");
    while (pl_dax_next(call, in, &writes)) {
        struct pl_bytes key = pl_dax_take_string(call, in);
        bool is_delete;

        pl_dax_require_next(call, in, &writes);
        if (writes.taken / 2 > PRINTED_KEYS_MAX) {
            pl_dax_take_raw(call, in);
            continue;
        }
        pl_dax_print(&call->json, writes.taken > 2 ? ",{" : "{");
        is_delete = pl_dax_take_null(in);
        begin_member(call, is_delete ? "DeleteRequest" : "PutRequest", "{");
        print_keyed(call, part, key, is_delete ? NULL : in);
        pl_dax_print(&call->json, "}}");
    }
    pl_dax_print(&call->json, "]");
}

/* {table: what to do there} */
static void print_batch(struct pl_dax_call *call, struct pl_bytes *in)
{
    struct pl_dax_sequence tables = pl_dax_enter(call, in, PL_CBOR_MAP);

    begin_member(call, "RequestItems", "{");
    while (pl_dax_next(call, in, &tables)) {
        struct pl_dax_part *part = add_part(call, in);

        if (part == NULL)
            break;
        pl_dax_print_comma(&call->json);
        pl_dax_print_string(call, &call->json, part->table->name);
        if (call->method == PL_DAX_BATCH_GET)
            print_batch_gets(call, in, part);
        else
            print_batch_writes(call, in, part);
    }
    pl_dax_print(&call->json, "}");
}

/* A transaction's arguments are parallel arrays, each with one element for each item. A null stands for all nulls. */
enum { GET_TABLE, GET_KEY, GET_PROJECTION, GET_COLUMN_COUNT };
enum { KIND, TABLE, KEY, VALUES, UNUSED, ON_FAILURE, ITEM_CONDITION, ITEM_UPDATE, WRITE_COLUMN_COUNT };

struct column {
    struct pl_bytes in;
    struct pl_dax_sequence elements;
    bool is_null;
};

static void print_transact_get(struct pl_dax_call *call, struct pl_bytes *row)
{
    struct pl_dax_part *part = add_part(call, &row[GET_TABLE]);

    if (part == NULL)
        return;
    begin_member(call, "Get", "{");
    print_text(call, "TableName", part->table->name);
    print_keyed(call, part, pl_dax_take_string(call, &row[GET_KEY]), NULL);
    part->projection = pl_dax_print_projection(call, row[GET_PROJECTION]);
}

static void print_transact_write(struct pl_dax_call *call, struct pl_bytes *row)
{
    enum { PUT_KIND = 2, DELETE_KIND = 7, UPDATE_KIND = 9, CHECK_KIND = 12 };
    static const char *const kinds[] = { [PUT_KIND] = "Put",
                                         [DELETE_KIND] = "Delete",
                                         [UPDATE_KIND] = "Update",
                                         [CHECK_KIND] = "ConditionCheck" };
    static const char *const on_failure[] = { NULL, "", "\"ALL_OLD\"" };
    uint64_t kind = pl_dax_take_unsigned(call, &row[KIND], CHECK_KIND);
    struct pl_dax_part *part = add_part(call, &row[TABLE]);

    if (part == NULL || kinds[kind] == NULL) {
        pl_dax_unexpected(call, "a put, update, delete or check");
        return;
    }
    begin_member(call, kinds[kind], "{");
    print_text(call, "TableName", part->table->name);
    print_keyed(call, part, pl_dax_take_string(call, &row[KEY]), kind == PUT_KIND ? &row[VALUES] : NULL);
    if (!pl_dax_take_null(&row[ON_FAILURE]))
        print_choice(call, &row[ON_FAILURE], "ReturnValuesOnConditionCheckFailure", on_failure, 3);
    pl_dax_print_condition(call, "ConditionExpression", row[ITEM_CONDITION]);
    pl_dax_print_update(call, row[ITEM_UPDATE]);
}

static void print_transaction(struct pl_dax_call *call, struct pl_bytes *in)
{
    size_t count = call->method == PL_DAX_TRANSACT_GET ? GET_COLUMN_COUNT : WRITE_COLUMN_COUNT;
    struct column columns[WRITE_COLUMN_COUNT] = { 0 };
    struct pl_bytes row[WRITE_COLUMN_COUNT] = { 0 };

    for (size_t i = 0; i < count; i++) {
        columns[i].in = pl_dax_take_raw(call, in);
        columns[i].is_null = i > 0 && pl_dax_take_null(&columns[i].in);
        if (!columns[i].is_null)
            columns[i].elements = pl_dax_enter(call, &columns[i].in, PL_CBOR_ARRAY);
    }
    begin_member(call, "TransactItems", "[");
    while (pl_dax_next(call, &columns[0].in, &columns[0].elements)) {
        for (size_t i = 0; i < count; i++) {
            if (i > 0 && !columns[i].is_null)
                pl_dax_require_next(call, &columns[i].in, &columns[i].elements);
            row[i] = columns[i].is_null ? pl_str("\xf6") : pl_dax_take_raw(call, &columns[i].in);
        }
        pl_dax_print(&call->json, columns[0].elements.taken > 1 ? ",{" : "{");
        if (call->method == PL_DAX_TRANSACT_GET)
            print_transact_get(call, row);
        else
            print_transact_write(call, row);
        pl_dax_print_placeholders(call);
        pl_dax_print(&call->json, "}}");
    }
    for (size_t i = 1; i < count; i++)
        pl_dax_leave(call, &columns[i].in, &columns[i].elements);
    pl_dax_print(&call->json, "]");
}

static int print_description_request(struct pl_dax_call *call, struct pl_bytes table)
{
    call->json.len = 0;
    pl_dax_print(&call->json, "{");
    print_text(call, "TableName", table);
    pl_dax_print(&call->json, "}");
    return pl_dax_status(call);
}

int pl_dax_translate(struct pl_dax_call *call, const struct pl_tables *tables,
                     const struct pl_access_key *key)
{
    struct pl_bytes in = call->arguments;
    struct pl_dax_part *part = NULL;

    if (call->method == PL_DAX_KEY_SCHEMA) {
        call->table_name = pl_dax_take_string(call, &in);
        return print_description_request(call, call->table_name);
    }
    pl_arena_reset(&call->scratch);
    call->known_tables = tables;
    call->key = key;
    call->parts = NULL;
    call->table_name = pl_str("");
    call->has_index = call->returns_updated = false;
    call->part_count = call->name_count = call->value_count = 0;
    call->json.len = call->placed_names.len = call->placed_values.len = 0;
    pl_dax_print(&call->json, "{");
    if (call->method == PL_DAX_BATCH_GET || call->method == PL_DAX_BATCH_WRITE)
        print_batch(call, &in);
    else if (call->method == PL_DAX_TRANSACT_GET || call->method == PL_DAX_TRANSACT_WRITE)
        print_transaction(call, &in);
    else
        part = print_single(call, &in);
    print_options(call, &in, part);
    pl_dax_print(&call->json, "}");
    if (pl_dax_status(call) != PL_ENOTABLE)
        return call->rc;
    call->rc = 0;
    call->placed_names.len = call->placed_values.len = 0;
    return print_description_request(call, call->missing_table) != 0 ? call->rc : PL_ENOTABLE;
}

/* --- other methods --- */

int pl_dax_read_list(struct pl_dax_call *call)
{
    struct pl_bytes in = call->arguments;
    struct pl_dax_sequence names = pl_dax_enter(call, &in, PL_CBOR_ARRAY);
    size_t item_bytes = 0; /* of the smallest item with these names */

    pl_dax_print(&call->json, "[");
    while (pl_dax_next(call, &in, &names)) {
        struct pl_bytes name = pl_dax_take_string(call, &in);

        item_bytes += name.len + (name.len == 0);
        if (item_bytes > PL_ITEM_SIZE_MAX)
            pl_dax_fail(call, PL_EINVALID, "Item size has exceeded the maximum allowed size");
        pl_dax_print_comma(&call->json);
        pl_dax_print_string(call, &call->json, name);
    }
    pl_dax_print(&call->json, "]");
    return pl_dax_status(call);
}

static struct pl_bytes cut_line(struct pl_bytes *text)
{
    const char *end = memchr(text->data, '\n', text->len);
    struct pl_bytes line = pl_bytes(text->data, end == NULL ? text->len : (size_t)(end - text->data));
    size_t used = line.len + (end != NULL);

    *text = pl_bytes(text->data + used, text->len - used);
    return line;
}

/* A word must not be able to add a header, or another part to its own. */
static void print_word(struct pl_dax_call *call, const char *before, struct pl_bytes word)
{
    for (size_t i = 0; i < word.len; i++)
        if ((uint8_t)word.data[i] <= ' ' || (uint8_t)word.data[i] > '~' || word.data[i] == ',')
            pl_dax_unexpected(call, "an access key and a signature in printable characters");
    pl_dax_print(&call->json, before);
    pl_buf_append_bytes(&call->json, word);
}

/* The arguments begin with the key's id, the signature and the string to sign, whose lines include the time and the scope. */
int pl_dax_read_authorization(struct pl_dax_call *call)
{
    struct pl_bytes in = call->arguments;
    struct pl_bytes id = pl_dax_take_string(call, &in);
    struct pl_bytes signature = pl_dax_take_string(call, &in);
    struct pl_bytes signed_text = pl_dax_take_string(call, &in);
    struct pl_bytes algorithm = cut_line(&signed_text);

    print_word(call, "POST / HTTP/1.1\r\nHost: dax.amazonaws.com\r\nX-Amz-Date: ", cut_line(&signed_text));
    print_word(call, "\r\nAuthorization: ", algorithm);
    print_word(call, " Credential=", id);
    print_word(call, "/", cut_line(&signed_text));
    print_word(call, ", SignedHeaders=host;x-amz-date, Signature=", signature);
    pl_dax_print(&call->json, "\r\n\r\n");
    return pl_dax_status(call);
}
