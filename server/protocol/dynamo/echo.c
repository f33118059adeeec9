/* SPDX-License-Identifier: MIT */
#include "protocol/dynamo/echo.h"

#include <ctype.h>

enum { SHOWN_BYTES_MAX = 16384 }; /* more than the longest statement */

void pl_dynamo_echo_name(struct pl_buf *out, struct pl_bytes name)
{
    pl_buf_append_byte(out, (uint8_t)tolower((unsigned char)name.data[0]));
    pl_buf_append(out, name.data + 1, name.len - 1);
}

static void write_compact(struct pl_buf *out, struct pl_bytes json)
{
    bool quoted = false, escaped = false;

    for (size_t i = 0; i < json.len; i++) {
        char c = json.data[i];

        pl_buf_append(out, &c, quoted || (unsigned char)c > ' ');
        quoted ^= c == '"' && !escaped;
        escaped = c == '\\' && !escaped;
    }
}

static void write_node(struct pl_buf *out, const struct pl_dynamo_node *node);

static void write_structure(struct pl_buf *out, const struct pl_dynamo_node *node)
{
    pl_buf_append_format(out, "%s(", node->shape->name);
    for (uint32_t i = 0; i < node->shape->member_count; i++) {
        pl_buf_append_bytes(out, pl_str(i > 0 ? ", " : ""));
        pl_dynamo_echo_name(out, pl_str(node->shape->members[i].name));
        pl_buf_append_byte(out, '=');
        write_node(out, node->members[i]);
    }
    pl_buf_append_byte(out, ')');
}

static void write_collection(struct pl_buf *out, const struct pl_dynamo_node *node)
{
    bool is_map = node->shape->kind == PL_DYNAMO_MAP;

    pl_buf_append_byte(out, is_map ? '{' : '[');
    for (const struct pl_dynamo_node *at = node->first; at != NULL; at = at->next) {
        pl_buf_append_bytes(out, pl_str(at != node->first ? ", " : ""));
        pl_buf_append_bytes(out, at->name);
        pl_buf_append(out, "=", is_map);
        write_node(out, at);
    }
    pl_buf_append_byte(out, is_map ? '}' : ']');
}

static void write_node(struct pl_buf *out, const struct pl_dynamo_node *node)
{
    if (node == NULL)
        pl_buf_append_bytes(out, pl_str("null"));
    else if (node->shape->kind == PL_DYNAMO_STRUCTURE)
        write_structure(out, node);
    else if (node->shape->kind == PL_DYNAMO_LIST || node->shape->kind == PL_DYNAMO_MAP)
        write_collection(out, node);
    else if (node->shape->kind == PL_DYNAMO_INTEGER || node->shape->kind == PL_DYNAMO_LONG)
        pl_buf_append_format(out, "%lld", (long long)node->number);
    else
        pl_buf_append_bytes(out, node->text);
}

void pl_dynamo_echo(struct pl_buf *out, const struct pl_dynamo_node *node, bool as_json)
{
    size_t end = out->len + SHOWN_BYTES_MAX;

    if (as_json)
        write_compact(out, node->text);
    else
        write_node(out, node);
    if (out->len <= end)
        return;
    out->len = pl_bytes_shortened(pl_buf_view(out), end).len;
    pl_buf_append_bytes(out, pl_str("..."));
}
