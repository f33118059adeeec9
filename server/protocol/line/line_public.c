/* SPDX-License-Identifier: MIT */
#include "protocol/line/line_public.h"

#include "model/caller.h"
#include "model/json/json.h"
#include "model/refusal.h"
#include "protocol/line/line_reply.h"

#define BINARY_START "{\"$binary\":\""
#define BINARY_END   "\"}"

void pl_line_write_public(struct pl_buf *line, const struct pl_line_public *client)
{
    bool may_be_session =
        client->session.len <= PL_SESSION_TOKEN_BYTES_MAX && pl_bytes_is_utf8(client->session);

    pl_buf_append_bytes(line, pl_str(" PUBLIC "));
    pl_json_write_string(line, client->address);
    pl_buf_append_format(line, " %u ", client->rate);
    pl_json_write_string(line, may_be_session ? client->session : pl_str(""));
}

void pl_line_write_route(struct pl_buf *line, const struct pl_route_request *request)
{
    struct pl_buf encoded = { 0 };

    pl_route_request_encode(request, &encoded);
    pl_buf_append_bytes(line, pl_str("CALL " PL_ROUTE_PROCEDURE " {\"" PL_ROUTE_ARGUMENT "\":" BINARY_START));
    pl_base64_write(line, pl_buf_view(&encoded));
    pl_buf_append_bytes(line, pl_str(BINARY_END "}"));
    line->failed |= encoded.failed;
    pl_buf_deinit(&encoded);
}

int pl_line_read_route_response(struct pl_bytes json, struct pl_buf *memory, struct pl_route_response *out)
{
    size_t frame_len = strlen(BINARY_START BINARY_END);

    pl_buf_clear(memory);
    if (json.len < frame_len || !pl_bytes_has_prefix(json, pl_str(BINARY_START)))
        return PL_ESYNTAX;
    if (!pl_base64_read(pl_bytes(json.data + strlen(BINARY_START), json.len - frame_len), memory))
        return pl_buf_status(memory) != 0 ? PL_ENOMEM : PL_ESYNTAX;
    return pl_route_response_decode(pl_buf_view(memory), out) ? 0 : PL_ESYNTAX;
}

/* Of an error's rows, only that with a refusal's code and data stays. */
void pl_line_hide_from_public(struct pl_buf *reply)
{
    struct pl_bytes lines = pl_buf_view(reply), message;
    struct pl_buf shown = { .failed = reply->failed };
    struct pl_reply_line last;

    if (pl_bytes_has_prefix(lines, pl_str("OK")))
        return;
    last = pl_reply_line_read_last(lines);
    if (last.kind != PL_REPLY_ERR) {
        last.code = pl_str(pl_error_code(PL_EUNSURE));
        last.message = pl_str(pl_error_sentence(PL_EUNSURE));
    } else if (pl_bytes_has_prefix(lines, pl_str("ROW " PL_REFUSAL_ROW_START))) {
        const char *end = memchr(lines.data, '\n', lines.len);

        pl_buf_append(&shown, lines.data, (size_t)(end + 1 - lines.data));
    }
    message = pl_public_message(last.code, last.message);
    pl_buf_append_format(&shown, "ERR %.*s %.*s\n", (int)last.code.len, last.code.data, (int)message.len,
                         message.len > 0 ? message.data : "");
    pl_buf_deinit(reply);
    *reply = shown;
}
