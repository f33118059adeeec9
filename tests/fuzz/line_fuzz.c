/* SPDX-License-Identifier: MIT */
#include "protocol/line/line.h"
#include "protocol/line/line_simple_get.h"
#include "simple_key.h"

#include <stdlib.h>

/*
 * Any bytes are lines. Each is read, parsed and answered; the answer must be whole
 * lines of UTF-8, and an operation must be good for the next line after a failure.
 */
/* Of a transaction every second one is refused, and shows what it was asked with. */
static void answer_children(struct pl_operation *op)
{
    if (op->name == PL_OP_TRANSACT_WRITE)
        op->reply.rc = PL_ECANCELLED;
    for (uint32_t i = 0; i < op->child_count; i += 2) {
        struct pl_operation *child = &op->children[i];

        child->reply.rc = op->name == PL_OP_TRANSACT_WRITE ? PL_ECONDITION : 0;
        child->reply.has_item = true;
        child->reply.item = child->asked.item;
    }
}

static void answer(struct pl_bytes text, struct pl_operation *op, struct pl_buf *out)
{
    struct pl_line line;
    struct pl_reason why = { { 0 } };
    int rc;

    pl_operation_reset(op, PL_OP_GET);
    pl_buf_clear(out);
    rc = pl_line_read(text, &line, &why);
    if (rc == 0)
        rc = pl_line_parse(&line, op, &why);
    if (rc != 0) {
        pl_line_write_error(out, line.tag, rc, &why);
    } else {
        op->reply.has_item = op->asked.item.bytes.len > 0;
        op->reply.item = op->asked.item;
        op->reply.has_last_key = op->asked.walk.has_start_key;
        op->reply.last_key = op->asked.walk.start_key;
        answer_children(op);
        pl_line_write_reply(out, line.tag, op);
    }
    if (pl_buf_status(out) != 0 || out->len == 0 || out->data[out->len - 1] != '\n')
        abort();
    if (!pl_bytes_is_utf8(pl_buf_view(out)))
        abort();
}

/* What the short path takes from the front of `in` is its first line, and means the same to the general parser. */
static void compare_paths(struct pl_bytes in, size_t line_len, struct pl_operation *op)
{
    struct pl_line_simple_get get;
    struct pl_line line;

    if (!pl_line_take_simple_get(in, &get))
        return;
    if (get.len != line_len + 1 || get.text.len != line_len - (in.data[line_len - 1] == '\r') ||
        pl_line_read(get.text, &line, NULL) != 0 || !pl_bytes_equal(line.tag, get.tag) ||
        !pl_bytes_equal(line.rest, get.rest))
        abort();
    pl_operation_reset(op, PL_OP_PUT);
    compare_simple_get(get.table, &get.key, pl_line_parse(&line, op, NULL), op);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct pl_bytes rest = pl_bytes(data, size);
    struct pl_operation op;
    struct pl_buf out = { 0 };

    pl_operation_init(&op, PL_OP_GET);
    while (rest.len > 0) {
        const char *newline = memchr(rest.data, '\n', rest.len);
        size_t len = newline == NULL ? rest.len : (size_t)(newline - rest.data);

        if (!pl_line_is_blank(pl_bytes(rest.data, len)))
            answer(pl_bytes(rest.data, len), &op, &out);
        compare_paths(rest, len, &op);
        len += newline != NULL;
        rest = pl_bytes(rest.data + len, rest.len - len);
    }
    pl_operation_deinit(&op);
    pl_buf_deinit(&out);
    return 0;
}
