/* SPDX-License-Identifier: MIT */
#include "engine/region/message.h"

#include "model/json/json.h"

int pl_message_read(struct pl_bytes text, struct pl_buf *memory, struct pl_region_message *out,
                    struct pl_reason *why)
{
    struct pl_arena arena = { 0 };
    struct pl_item item;
    int rc = pl_json_read_item(text, PL_JSON_PLAIN, &arena, memory, &item, why);

    pl_arena_deinit(&arena);
    if (rc == 0)
        *out = (struct pl_region_message){ .members = item.bytes };
    return rc;
}

static bool find(struct pl_region_message *message, struct pl_bytes name, enum pl_type type,
                 struct pl_value *out)
{
    if (!pl_map_find(message->members, name, out))
        return false;
    pl_message_require(message, out->type == type);
    return out->type == type;
}

static struct pl_bytes payload_of(struct pl_region_message *message, struct pl_bytes name, enum pl_type type)
{
    struct pl_value value;

    return find(message, name, type, &value) ? value.payload : pl_str("");
}

static bool to_u64(struct pl_value value, uint64_t *out)
{
    struct pl_number number;

    pl_value_number(value, &number);
    for (; number.exponent > 0 && number.coefficient <= UINT64_MAX; number.exponent--)
        number.coefficient *= 10;
    *out = (uint64_t)number.coefficient;
    return !number.negative && number.exponent == 0 && number.coefficient <= UINT64_MAX;
}

bool pl_message_has(const struct pl_region_message *message, const char *name)
{
    struct pl_value value;

    return pl_map_find(message->members, pl_str(name), &value);
}

bool pl_message_flag(struct pl_region_message *message, const char *name)
{
    struct pl_value value;

    return find(message, pl_str(name), PL_TYPE_BOOL, &value) && pl_value_bool(value);
}

uint64_t pl_message_number(struct pl_region_message *message, const char *name, uint64_t most)
{
    struct pl_value value;
    uint64_t number;

    if (!find(message, pl_str(name), PL_TYPE_N, &value))
        return 0;
    if (to_u64(value, &number) && number <= most)
        return number;
    message->is_malformed = true;
    return 0;
}

struct pl_bytes pl_message_text(struct pl_region_message *message, const char *name)
{
    return payload_of(message, pl_str(name), PL_TYPE_S);
}

struct pl_bytes pl_message_binary(struct pl_region_message *message, const char *name)
{
    return payload_of(message, pl_str(name), PL_TYPE_B);
}

struct pl_region_message pl_message_object(struct pl_region_message *message, struct pl_bytes name)
{
    return (struct pl_region_message){ .members = payload_of(message, name, PL_TYPE_M) };
}

struct pl_bytes pl_message_list(struct pl_region_message *message, const char *name)
{
    return payload_of(message, pl_str(name), PL_TYPE_L);
}

bool pl_message_take_object(struct pl_bytes *list, struct pl_region_message *out)
{
    struct pl_bytes rest = *list;
    struct pl_value value;

    if (!pl_value_take(&rest, &value) || value.type != PL_TYPE_M)
        return false;
    *out = (struct pl_region_message){ .members = value.payload };
    *list = rest;
    return true;
}

bool pl_message_take_number(struct pl_bytes *list, uint64_t *out)
{
    struct pl_value value;

    return pl_value_take(list, &value) && value.type == PL_TYPE_N && to_u64(value, out);
}

/* ---- writing ------------------------------------------------------------------------------------------ */

static void separate(struct pl_buf *out)
{
    if (out->len > 0 && strchr("{[: ", out->data[out->len - 1]) == NULL)
        pl_buf_append_byte(out, ',');
}

void pl_message_put_name(struct pl_buf *out, struct pl_bytes name)
{
    separate(out);
    pl_json_write_string(out, name);
    pl_buf_append_byte(out, ':');
}

static void begin_member(struct pl_buf *out, const char *name)
{
    if (name != NULL)
        pl_message_put_name(out, pl_str(name));
    else
        separate(out);
}

void pl_message_open(struct pl_buf *out, const char *name, char bracket)
{
    begin_member(out, name);
    pl_buf_append_byte(out, (uint8_t)bracket);
}

void pl_message_put_flag(struct pl_buf *out, const char *name, bool flag)
{
    begin_member(out, name);
    pl_buf_append_bytes(out, pl_str(flag ? "true" : "false"));
}

void pl_message_put_number(struct pl_buf *out, const char *name, uint64_t number)
{
    char digits[20], *first = digits + sizeof digits;

    do
        *--first = (char)('0' + number % 10);
    while ((number /= 10) > 0);
    begin_member(out, name);
    pl_buf_append(out, first, (size_t)(digits + sizeof digits - first));
}

/* An error message may quote what another program has sent. */
void pl_message_put_text(struct pl_buf *out, const char *name, struct pl_bytes text)
{
    begin_member(out, name);
    pl_json_write_string(out, pl_bytes_is_utf8(text) ? text : pl_str("(not UTF-8)"));
}

void pl_message_put_binary(struct pl_buf *out, const char *name, struct pl_bytes bytes)
{
    begin_member(out, name);
    pl_buf_append_bytes(out, pl_str("{\"$binary\":\""));
    pl_base64_write(out, bytes);
    pl_buf_append_bytes(out, pl_str("\"}"));
}
