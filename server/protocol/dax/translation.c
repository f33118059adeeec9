/* SPDX-License-Identifier: MIT */
#include "protocol/dax/translation.h"

#include "model/json/json.h"

enum { KEPT_BYTES_MAX = 16 * 1024, BUFFER_COUNT = 7, BREAK_BYTE = 0xff, NULL_BYTE = 0xf6 };

/* --- the call --- */

struct buffers {
    struct pl_buf *each[BUFFER_COUNT];
};

static struct buffers buffers_of(struct pl_dax_call *call)
{
    return (struct buffers){ { &call->json, &call->placed_names, &call->placed_values, &call->item,
                               &call->list, &call->last_list, &call->capacities } };
}

void pl_dax_call_reset(struct pl_dax_call *call)
{
    struct buffers buffers = buffers_of(call);

    for (int i = 0; i < BUFFER_COUNT; i++) {
        if (buffers.each[i]->capacity > KEPT_BYTES_MAX)
            pl_buf_deinit(buffers.each[i]);
        pl_buf_clear(buffers.each[i]);
    }
    pl_arena_reset(&call->arena);
    pl_arena_reset(&call->scratch);
    call->rc = 0;
    call->why.text[0] = '\0';
    call->table_name = pl_str("");
    call->tables = NULL;
    call->parts = NULL;
    call->capacity_count = 0;
}

struct pl_bytes pl_dax_take_table_name(const struct pl_dax_table **table)
{
    struct pl_bytes name = (*table)->name;

    *table = (*table)->next;
    return name;
}

int pl_dax_call_begin(struct pl_dax_call *call, const struct pl_dax_frame *frame)
{
    call->method = frame->method;
    call->arguments = frame->arguments.len == 0 ? pl_str("") : pl_arena_copy(&call->arena, frame->arguments);
    return call->arguments.data == NULL ? PL_ENOMEM : 0;
}

void pl_dax_call_deinit(struct pl_dax_call *call)
{
    struct buffers buffers = buffers_of(call);

    for (int i = 0; i < BUFFER_COUNT; i++)
        pl_buf_deinit(buffers.each[i]);
    pl_arena_deinit(&call->arena);
    pl_arena_deinit(&call->scratch);
}

void pl_dax_fail(struct pl_dax_call *call, int rc, const char *message)
{
    if (call->rc != 0 || rc == 0)
        return;
    call->rc = message == NULL ? rc : pl_reason_set(&call->why, rc, "%s", message);
}

void pl_dax_unexpected(struct pl_dax_call *call, const char *what)
{
    if (call->rc == 0)
        call->rc = pl_reason_set(&call->why, PL_ESYNTAX, "the DAX request is malformed: expected %s", what);
}

void pl_dax_limit_size(struct pl_dax_call *call)
{
    if (call->json.len + call->placed_names.len + call->placed_values.len > PL_DAX_REQUEST_BYTES_MAX)
        pl_dax_fail(call, PL_EINVALID, "the request is longer than 16 MiB as DynamoDB's JSON");
}

int pl_dax_status(struct pl_dax_call *call)
{
    struct buffers buffers = buffers_of(call);

    for (int i = 0; i < BUFFER_COUNT; i++)
        if (buffers.each[i]->failed)
            pl_dax_fail(call, PL_ENOMEM, NULL);
    return call->rc;
}

void *pl_dax_allocate(struct pl_dax_call *call, size_t count, size_t size)
{
    void *memory = call->rc != 0 ? NULL : pl_arena_zalloc(&call->scratch, count, size);

    if (memory == NULL)
        pl_dax_fail(call, PL_ENOMEM, NULL);
    return memory;
}

const struct pl_dax_table *pl_dax_find_table(const struct pl_dax_call *call, struct pl_bytes name)
{
    const struct pl_dax_table *table = call->tables;

    while (table != NULL && !pl_bytes_equal(table->name, name))
        table = table->next;
    return table;
}

static struct pl_bytes keep(struct pl_dax_call *call, struct pl_bytes bytes)
{
    struct pl_bytes copy = bytes.len == 0 ? pl_str("") : pl_arena_copy(&call->arena, bytes);

    if (copy.data == NULL)
        pl_dax_fail(call, PL_ENOMEM, NULL);
    return copy;
}

const struct pl_dax_table *pl_dax_add_table(struct pl_dax_call *call, struct pl_dax_table table)
{
    struct pl_dax_table *added = pl_arena_alloc(&call->arena, sizeof *added);

    table.next = call->tables;
    table.name = keep(call, table.name);
    for (uint32_t i = 0; i < table.key_count; i++)
        table.keys[i].name = keep(call, table.keys[i].name);
    if (added == NULL || call->rc != 0) {
        pl_dax_fail(call, PL_ENOMEM, NULL);
        return NULL;
    }
    *added = table;
    call->tables = added;
    return added;
}

/* --- reading CBOR --- */

static struct pl_cbor_token take_token(struct pl_dax_call *call, struct pl_bytes *in)
{
    struct pl_cbor_token token;
    size_t len = pl_cbor_read(call->rc == 0 ? *in : pl_str(""), &token);

    if (token.type == PL_CBOR_BAD)
        pl_dax_unexpected(call, "a CBOR value");
    else
        *in = pl_bytes(in->data + len, in->len - len);
    return token;
}

static bool take_byte(struct pl_bytes *in, uint8_t byte)
{
    if (in->len == 0 || (uint8_t)in->data[0] != byte)
        return false;
    *in = pl_bytes(in->data + 1, in->len - 1);
    return true;
}

/* Returns the length. With `to` NULL it only measures. */
static size_t copy_chunks(struct pl_dax_call *call, struct pl_bytes *in, enum pl_cbor_type type, char *to)
{
    size_t len = 0;

    while (call->rc == 0 && !take_byte(in, BREAK_BYTE)) {
        struct pl_cbor_token chunk = take_token(call, in);

        if (chunk.type != type || chunk.is_indefinite)
            pl_dax_unexpected(call, "the next part of a string");
        else if (to != NULL)
            memcpy(to + len, chunk.bytes.data, chunk.bytes.len);
        len += chunk.bytes.len;
    }
    return len;
}

struct pl_cbor_token pl_dax_take(struct pl_dax_call *call, struct pl_bytes *in)
{
    struct pl_cbor_token token = take_token(call, in);
    struct pl_bytes ahead = *in;
    size_t len;
    char *joined;

    if (!token.is_indefinite || (token.type != PL_CBOR_BYTES && token.type != PL_CBOR_TEXT))
        return token;
    len = copy_chunks(call, &ahead, token.type, NULL);
    joined = len == 0 ? NULL : pl_dax_allocate(call, len, 1);
    copy_chunks(call, in, token.type, joined);
    return (struct pl_cbor_token){ .type = call->rc == 0 ? token.type : PL_CBOR_BAD,
                                   .bytes = joined == NULL ? pl_str("") : pl_bytes(joined, len) };
}

bool pl_dax_take_null(struct pl_bytes *in)
{
    return take_byte(in, NULL_BYTE);
}

struct pl_bytes pl_dax_take_string(struct pl_dax_call *call, struct pl_bytes *in)
{
    struct pl_cbor_token token = pl_dax_take(call, in);

    if (token.type == PL_CBOR_BYTES || token.type == PL_CBOR_TEXT)
        return token.bytes;
    pl_dax_unexpected(call, "a string");
    return pl_str("");
}

uint64_t pl_dax_take_unsigned(struct pl_dax_call *call, struct pl_bytes *in, uint64_t max)
{
    struct pl_cbor_token token = take_token(call, in);

    if ((token.type == PL_CBOR_UNSIGNED || token.type == PL_CBOR_BOOL) && token.number <= max)
        return token.number;
    pl_dax_unexpected(call, "a known code");
    return 0;
}

int64_t pl_dax_take_integer(struct pl_dax_call *call, struct pl_bytes *in)
{
    struct pl_cbor_token token = take_token(call, in);

    if ((token.type == PL_CBOR_UNSIGNED || token.type == PL_CBOR_NEGATIVE) && token.number <= INT64_MAX)
        return token.type == PL_CBOR_UNSIGNED ? (int64_t)token.number : -1 - (int64_t)token.number;
    pl_dax_unexpected(call, "an integer");
    return 0;
}

static void skip(struct pl_dax_call *call, struct pl_bytes *in, uint32_t depth)
{
    struct pl_cbor_token token = take_token(call, in);
    struct pl_dax_sequence parts;

    while (token.type == PL_CBOR_TAG)
        token = take_token(call, in);
    if (token.type == PL_CBOR_BREAK || depth > PL_DAX_DEPTH_MAX)
        pl_dax_unexpected(call, "a value with at most 1024 levels");
    if (token.type != PL_CBOR_ARRAY && token.type != PL_CBOR_MAP && !token.is_indefinite)
        return;
    parts = (struct pl_dax_sequence){ .left = token.number, .is_indefinite = token.is_indefinite };
    while (pl_dax_next(call, in, &parts)) {
        skip(call, in, depth + 1);
        if (token.type == PL_CBOR_MAP)
            skip(call, in, depth + 1);
    }
}

struct pl_bytes pl_dax_take_raw(struct pl_dax_call *call, struct pl_bytes *in)
{
    struct pl_bytes before = *in;

    skip(call, in, 0);
    return pl_bytes(before.data, before.len - in->len);
}

struct pl_dax_sequence pl_dax_enter(struct pl_dax_call *call, struct pl_bytes *in, enum pl_cbor_type type)
{
    struct pl_cbor_token token = take_token(call, in);

    if (token.type != type)
        pl_dax_unexpected(call, type == PL_CBOR_MAP ? "a map" : "an array");
    return (struct pl_dax_sequence){ .left = token.number, .is_indefinite = token.is_indefinite };
}

bool pl_dax_next(struct pl_dax_call *call, struct pl_bytes *in, struct pl_dax_sequence *sequence)
{
    if (sequence->is_indefinite && take_byte(in, BREAK_BYTE))
        sequence->is_indefinite = false;
    if (call->rc != 0 || (!sequence->is_indefinite && sequence->left == 0))
        return false;
    if (!sequence->is_indefinite)
        sequence->left--;
    sequence->taken++;
    return true;
}

void pl_dax_require_next(struct pl_dax_call *call, struct pl_bytes *in, struct pl_dax_sequence *sequence)
{
    if (!pl_dax_next(call, in, sequence))
        pl_dax_unexpected(call, "a longer array");
}

void pl_dax_leave(struct pl_dax_call *call, struct pl_bytes *in, struct pl_dax_sequence *sequence)
{
    if (pl_dax_next(call, in, sequence))
        pl_dax_unexpected(call, "a shorter array");
}

/* --- writing JSON --- */

void pl_dax_print_comma(struct pl_buf *out)
{
    if (out->len > 0 && out->data[out->len - 1] != '{' && out->data[out->len - 1] != '[')
        pl_buf_append_byte(out, ',');
}

void pl_dax_print_member(struct pl_buf *out, const char *name)
{
    pl_dax_print_comma(out);
    pl_dax_print(out, "\"");
    pl_dax_print(out, name);
    pl_dax_print(out, "\":");
}

void pl_dax_print_unsigned(struct pl_buf *out, uint64_t number)
{
    char digits[20];
    size_t at = sizeof digits;

    do
        digits[--at] = (char)('0' + number % 10);
    while ((number /= 10) > 0);
    pl_buf_append(out, digits + at, sizeof digits - at);
}

void pl_dax_print_string(struct pl_dax_call *call, struct pl_buf *out, struct pl_bytes text)
{
    if (!pl_bytes_is_utf8(text))
        pl_dax_unexpected(call, "text in UTF-8");
    if (call->rc == 0)
        pl_json_write_string(out, text);
    pl_dax_limit_size(call);
}
