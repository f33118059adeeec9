/* SPDX-License-Identifier: MIT */
#include "protocol/peer/rpc_frames.h"

#include "base/fields.h"

enum { OPEN_BYTES = 12, GROUP_BYTES = 2, REQUEST_HEAD_BYTES = 5, ROUTE_BYTES = 16 };

enum pl_outcome pl_outcome_of(const struct pl_operation *op)
{
    enum pl_operation_kind kind = pl_operation_kind(op->name);
    int rc = op->reply.rc;

    if (rc == PL_ENOTLEADER)
        return PL_OUTCOME_REFUSED;
    if (kind == PL_OPERATION_READ || (rc != 0 && rc != PL_EUNSURE && op->name != PL_OP_BATCH_WRITE))
        return PL_OUTCOME_UNCHANGED;
    return kind == PL_OPERATION_SCHEMA ? PL_OUTCOME_ALTERED : PL_OUTCOME_WRITTEN;
}

/* --- opening --- */

void pl_rpc_write_open(struct pl_buf *out, const struct pl_rpc_open *open)
{
    char bytes[OPEN_BYTES];

    pl_put_le64(bytes, open->term);
    pl_put_le32(bytes + 8, open->origin);
    pl_buf_append(out, bytes, sizeof bytes);
    if (open->group != 0)
        pl_fields_put(out, open->group, GROUP_BYTES);
}

int pl_rpc_read_open(struct pl_bytes payload, struct pl_rpc_open *out, struct pl_reason *why)
{
    uint16_t group = payload.len == OPEN_BYTES + GROUP_BYTES ? pl_get_le16(payload.data + OPEN_BYTES) : 0;

    if ((payload.len != OPEN_BYTES && group == 0) || pl_get_le64(payload.data) == 0)
        return pl_reason_set(why, PL_ESYNTAX, "it opens the link without naming a term");
    *out = (struct pl_rpc_open){ .term = pl_get_le64(payload.data),
                                 .origin = pl_get_le32(payload.data + 8),
                                 .group = group };
    return 0;
}

/* --- requests --- */

/* No header can contain a line feed. */
static const char fill_suffix[] = "\nfill";
enum { FILL_SUFFIX_LEN = sizeof fill_suffix - 1 };

static struct pl_bytes after(struct pl_bytes bytes, size_t len)
{
    return pl_bytes(bytes.data + len, bytes.len - len);
}

static void write_field(struct pl_buf *out, struct pl_bytes field)
{
    pl_buf_append_varint(out, (uint32_t)field.len);
    pl_buf_append_bytes(out, field);
}

static bool take_field(struct pl_bytes *in, struct pl_bytes *out)
{
    uint32_t len;

    if (!pl_bytes_take_varint(in, &len) || len > in->len)
        return false;
    *out = pl_bytes(in->data, len);
    *in = after(*in, len);
    return true;
}

static void write_host(struct pl_buf *out, const struct pl_rpc_request *request)
{
    bool has_id = request->invocation_id.len > 0;

    pl_buf_append_varint(out, (uint32_t)(request->host.len + has_id + request->invocation_id.len));
    pl_buf_append_bytes(out, request->host);
    pl_buf_append(out, "\n", has_id);
    pl_buf_append_bytes(out, request->invocation_id);
}

static void split_host(struct pl_rpc_request *request)
{
    const char *end = memchr(request->host.data, '\n', request->host.len);

    if (end == NULL || end + 1 == request->host.data + request->host.len)
        return;
    request->invocation_id = after(request->host, (size_t)(end + 1 - request->host.data));
    request->host.len = (size_t)(end - request->host.data);
}

void pl_rpc_write_request(struct pl_buf *out, const struct pl_rpc_request *request)
{
    char head[REQUEST_HEAD_BYTES] = { (char)request->protocol }, route[ROUTE_BYTES];
    struct pl_bytes suffix = pl_bytes(fill_suffix, request->is_fill ? FILL_SUFFIX_LEN : 0);

    pl_put_le32(head + 1, request->table_delay_ms);
    pl_buf_append(out, head, sizeof head);
    pl_buf_append_varint(out, (uint32_t)(request->head.len + suffix.len));
    pl_buf_append_bytes(out, request->head);
    pl_buf_append_bytes(out, suffix);
    write_field(out, request->body);
    write_host(out, request);
    write_field(out, request->region);
    write_field(out, request->account);
    if (request->protocol != PL_RPC_OPERATION)
        return;
    pl_put_le64(route, request->watermark);
    pl_put_le64(route + 8, request->tables_digest);
    pl_buf_append(out, route, sizeof route);
}

static bool take_fields(struct pl_bytes *in, struct pl_rpc_request *out)
{
    return take_field(in, &out->head) && take_field(in, &out->body) && take_field(in, &out->host) &&
           take_field(in, &out->region) && take_field(in, &out->account);
}

int pl_rpc_read_request(struct pl_bytes payload, struct pl_rpc_request *out, struct pl_reason *why)
{
    struct pl_bytes rest = payload.len < REQUEST_HEAD_BYTES ? pl_str("") : after(payload, REQUEST_HEAD_BYTES);
    struct pl_rpc_request request = { 0 };

    if (!take_fields(&rest, &request))
        return pl_reason_set(why, PL_ESYNTAX, "a forwarded request is cut short");
    if ((uint8_t)payload.data[0] > PL_RPC_NAMED ||
        rest.len != (payload.data[0] == PL_RPC_OPERATION ? ROUTE_BYTES : 0))
        return pl_reason_set(why, PL_ESYNTAX, "a forwarded request is of no known form");
    if (rest.len > 0) {
        request.watermark = pl_get_le64(rest.data);
        request.tables_digest = pl_get_le64(rest.data + 8);
    }
    request.protocol = (enum pl_rpc_protocol)payload.data[0];
    request.is_fill =
        request.protocol == PL_RPC_HTTP && request.head.len >= FILL_SUFFIX_LEN &&
        pl_bytes_equal(after(request.head, request.head.len - FILL_SUFFIX_LEN), pl_str(fill_suffix));
    request.head.len -= request.is_fill ? FILL_SUFFIX_LEN : 0;
    if (request.protocol == PL_RPC_HTTP)
        split_host(&request);
    request.table_delay_ms = pl_get_le32(payload.data + 1);
    *out = request;
    return 0;
}

/* --- replies --- */

void pl_rpc_write_reply_head(char to[PL_RPC_REPLY_HEAD_BYTES], const struct pl_rpc_reply *reply)
{
    to[0] = (char)reply->outcome;
    pl_put_le16(to + 1, reply->status);
    pl_put_le64(to + 3, reply->term);
    pl_put_le64(to + 11, reply->entry);
}

/* A client must be able to tell where the reply ends. */
static bool is_whole(const struct pl_rpc_reply *reply, enum pl_rpc_protocol protocol)
{
    if (reply->outcome == PL_OUTCOME_REFUSED)
        return true;
    if (protocol == PL_RPC_HTTP)
        return reply->status == 200 || reply->status == 400 || reply->status == 500 || reply->status == 503;
    if (protocol != PL_RPC_LINE)
        return reply->status <= (protocol == PL_RPC_OPERATION ? PL_RPC_DONE_WITH_KEY : PL_RPC_FAILED);
    return reply->bytes.len > 0 && reply->bytes.data[reply->bytes.len - 1] == '\n';
}

int pl_rpc_read_reply(struct pl_bytes payload, enum pl_rpc_protocol protocol, struct pl_rpc_reply *out,
                      struct pl_reason *why)
{
    struct pl_rpc_reply reply;

    if (payload.len < PL_RPC_REPLY_HEAD_BYTES)
        return pl_reason_set(why, PL_ESYNTAX, "the reply to a forwarded request is cut short");
    reply = (struct pl_rpc_reply){ .outcome = (enum pl_outcome)(uint8_t)payload.data[0],
                                   .status = pl_get_le16(payload.data + 1),
                                   .term = pl_get_le64(payload.data + 3),
                                   .entry = pl_get_le64(payload.data + 11),
                                   .bytes = after(payload, PL_RPC_REPLY_HEAD_BYTES) };
    if (reply.outcome > PL_OUTCOME_ALTERED || !is_whole(&reply, protocol))
        return pl_reason_set(why, PL_ESYNTAX, "the reply to a forwarded request is of no known form");
    *out = reply;
    return 0;
}

/* --- failures --- */

void pl_rpc_write_failure(struct pl_buf *out, int rc, const struct pl_reason *why)
{
    pl_buf_append_byte(out, (uint8_t)-rc);
    pl_buf_append_bytes(out, pl_str(pl_reason_text(why, rc)));
}

int pl_rpc_read_failure(struct pl_bytes bytes, struct pl_reason *why)
{
    int rc = bytes.len == 0 ? 0 : -(uint8_t)bytes.data[0];

    if (!pl_error_is_known(rc) || !pl_bytes_is_utf8(after(bytes, 1)))
        return pl_reason_set(why, PL_EIO, "another node has sent an error that cannot be read");
    bytes = pl_bytes_shortened(after(bytes, 1), sizeof why->text - 1);
    return pl_reason_set(why, rc, "%.*s", (int)bytes.len, bytes.data);
}
