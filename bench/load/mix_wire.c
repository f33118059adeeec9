/* SPDX-License-Identifier: MIT */
#include "load/mix_wire.h"

#include "load/wire.h"

#include <inttypes.h>
#include <stdio.h>

void mix_text_init(struct mix_text *text, uint64_t seed)
{
    static const char letters[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

    text->random = seed;
    for (size_t i = 0; i < sizeof text->bytes; i++)
        text->bytes[i] = letters[mix_hash(text->random++) % (sizeof letters - 1)];
}

static size_t value_bytes(enum mix_kind kind)
{
    return mix_is_for_messages(kind) ? MIX_MESSAGE_BYTES : MIX_ITEM_BYTES;
}

/* The functions that are named put_ return the end of what they wrote. */

static char *put_value(char *out, enum mix_kind kind, struct mix_text *text)
{
    return mempcpy(out, text->bytes + mix_hash(text->random++) % MIX_TEXT_OFFSETS, value_bytes(kind));
}

/* --- the line protocol ------------------------------------------------------------------------------- */

static char *put_line_item(char *out, enum mix_kind kind, const struct mix_row *row, struct mix_text *text)
{
    if (mix_is_for_messages(kind))
        out += sprintf(out, "{\"C\":%" PRIu64 ",\"S\":%" PRIu64 ",\"U\":%" PRIu64 ",\"T\":\"", row->key,
                       row->number, row->author);
    else
        out += sprintf(out, "{\"P\":%" PRIu64 ",\"I\":%" PRIu64 ",\"N\":0,\"V\":\"",
                       row->key / MIX_PARTITION_ITEMS, row->key);
    return PUT_LITERAL(put_value(out, kind, text), "\"}");
}

static char *put_line(char *out, const struct mix_request *r, struct mix_text *text)
{
    const char *table = mix_is_for_messages(r->kind) ? "Messages" : "Items";
    uint64_t key = r->rows[0].key, partition = key / MIX_PARTITION_ITEMS;

    switch (r->kind) {
    case MIX_GET:
        return out + sprintf(out, "GET Items {\"P\":%" PRIu64 ",\"I\":%" PRIu64 "}", partition, key);
    case MIX_SCAN:
        return out + sprintf(out, "QUERY Items WHERE P = %" PRIu64 " AND I >= %" PRIu64 " LIMIT %u",
                             partition, key, r->count);
    case MIX_NEWEST:
        return out + sprintf(out, "QUERY Messages WHERE C = %" PRIu64 " DESC LIMIT %u", key, r->count);
    case MIX_TRANSFER:
        return out +
               sprintf(out, "CALL transfer {\"from\":%" PRIu64 ",\"to\":%" PRIu64 "}", key, r->rows[1].key);
    case MIX_PEEK:
        return out + sprintf(out, "CALL peek {\"id\":%" PRIu64 "}", key);
    case MIX_PUT:
    case MIX_INSERT:
    case MIX_APPEND:
        return put_line_item(out + sprintf(out, "PUT %s ", table), r->kind, &r->rows[0], text);
    default:
        out += sprintf(out, "BATCH WRITE {\"%s\":{\"put\":[", table);
        for (uint32_t i = 0; i < r->count; i++)
            out = put_line_item(i > 0 ? PUT_LITERAL(out, ",") : out, r->kind, &r->rows[i], text);
        return PUT_LITERAL(out, "]}}");
    }
}

/* --- PostgreSQL -------------------------------------------------------------------------------------- */

/* A statement that ends with VALUES gets its rows from put_rows(). */
static const char *const statements[MIX_KINDS] = {
    [MIX_GET] = "SELECT id, n, v FROM items WHERE id = $1",
    [MIX_PUT] = "UPDATE items SET n = 0, v = $2 WHERE id = $1",
    [MIX_INSERT] = "INSERT INTO items VALUES ($1, 0, $2) ON CONFLICT DO NOTHING",
    [MIX_SCAN] = "SELECT id, n, v FROM items WHERE id >= $1 ORDER BY id LIMIT $2",
    [MIX_TRANSFER] = "SELECT transfer($1, $2)",
    [MIX_PEEK] = "SELECT peek($1)",
    [MIX_APPEND] = "INSERT INTO messages VALUES ($1, $2, $3, $4)",
    /* With a parameter for its limit, PostgreSQL would plan this query for each request. */
    [MIX_NEWEST] = "SELECT * FROM messages WHERE c = $1 ORDER BY s DESC LIMIT 50",
    [MIX_LOAD_ITEMS] = "INSERT INTO items VALUES",
    [MIX_LOAD_ITEMS_SORTED] = "INSERT INTO items VALUES",
    [MIX_LOAD_MESSAGES] = "INSERT INTO messages VALUES",
};
_Static_assert(MIX_NEWEST_MESSAGES == 50, "the statement has this limit");

static char *put_rows(char *out, enum mix_kind kind)
{
    for (int i = 0; i < MIX_BATCH_ROWS; i++) {
        *out++ = i > 0 ? ',' : ' ';
        if (mix_is_for_messages(kind))
            out += sprintf(out, "($%d,$%d,$%d,$%d)", 4 * i + 1, 4 * i + 2, 4 * i + 3, 4 * i + 4);
        else
            out += sprintf(out, "($%d,0,$%d)", 2 * i + 1, 2 * i + 2);
    }
    return out;
}

static char *put_parse(char *out, enum mix_kind kind)
{
    char *at = stpcpy(stpcpy(PUT_LITERAL(out, "P...."), mix_kind_names[kind]) + 1, statements[kind]);

    if (kind >= MIX_LOAD_ITEMS)
        at = put_rows(at, kind);
    return end_postgres_message(out, PUT_LITERAL(at, "\0\0\0"));
}

size_t mix_write_postgres_start(const struct mix *mix, char *out)
{
    char *at = PUT_LITERAL(out, POSTGRES_STARTUP);

    for (enum mix_kind kind = 0; kind < MIX_KINDS; kind++)
        if (mix->weights[kind] > 0)
            at = put_parse(at, kind);
    return (size_t)(PUT_LITERAL(at, POSTGRES_SYNC) - out);
}

static char *put_bigint(char *out, uint64_t number)
{
    return put_big_endian(put_big_endian(out, 4, 8), 8, number);
}

/* Their number, and then each with its length. */
static char *put_parameters(char *out, const struct mix_request *r, struct mix_text *text)
{
    bool is_message = mix_is_for_messages(r->kind);

    if (r->kind == MIX_GET || r->kind == MIX_PEEK || r->kind == MIX_NEWEST)
        return put_bigint(put_big_endian(out, 2, 1), r->rows[0].key);
    if (r->kind == MIX_SCAN || r->kind == MIX_TRANSFER)
        return put_bigint(put_bigint(put_big_endian(out, 2, 2), r->rows[0].key),
                          r->kind == MIX_SCAN ? r->count : r->rows[1].key);
    out = put_big_endian(out, 2, (uint64_t)r->count * (is_message ? 4 : 2));
    for (uint32_t i = 0; i < r->count; i++) {
        out = put_bigint(out, r->rows[i].key);
        if (is_message)
            out = put_bigint(put_bigint(out, r->rows[i].number), r->rows[i].author);
        out = put_value(put_big_endian(out, 4, value_bytes(r->kind)), r->kind, text);
    }
    return out;
}

/* Bind, Execute and Sync. */
static char *put_postgres(char *out, const struct mix_request *r, struct mix_text *text)
{
    static const char all_binary[] = "\0\1\0\1";
    char *at = stpcpy(PUT_LITERAL(out, "B....\0"), mix_kind_names[r->kind]) + 1;

    at = put_parameters(PUT_LITERAL(at, all_binary), r, text);
    at = end_postgres_message(out, PUT_LITERAL(at, all_binary));
    return PUT_LITERAL(at, POSTGRES_EXECUTE POSTGRES_SYNC);
}

/* --- both -------------------------------------------------------------------------------------------- */

size_t mix_write(const struct mix_request *request, enum protocol protocol, struct mix_text *text, char *out)
{
    if (protocol == PROTOCOL_POSTGRES)
        return (size_t)(put_postgres(out, request, text) - out);
    return (size_t)(PUT_LITERAL(put_line(out, request, text), "\n") - out);
}

bool mix_reply_is_complete(const struct mix_request *request, enum protocol protocol, uint64_t rows,
                           bool is_empty)
{
    if (protocol == PROTOCOL_LINE && request->kind == MIX_GET)
        return !is_empty;
    if (protocol == PROTOCOL_LINE && request->kind >= MIX_LOAD_ITEMS)
        return is_empty; /* a value would list unprocessed items */
    if (request->kind == MIX_GET || request->kind == MIX_SCAN || request->kind == MIX_NEWEST)
        return rows == request->count;
    return true;
}
