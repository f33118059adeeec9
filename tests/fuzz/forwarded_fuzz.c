/* SPDX-License-Identifier: MIT */
/* Any bytes are refused with a sentence, or are a forwarded request, a reply or an opening that is written in the same bytes again. */
#include "protocol/peer/rpc_frames.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static int copy_open(struct pl_bytes bytes, struct pl_buf *out, struct pl_reason *why)
{
    struct pl_rpc_open open;
    int rc = pl_rpc_read_open(bytes, &open, why);

    if (rc == 0)
        pl_rpc_write_open(out, &open);
    return rc;
}

static int copy_request(struct pl_bytes bytes, struct pl_buf *out, struct pl_reason *why)
{
    struct pl_rpc_request request;
    int rc = pl_rpc_read_request(bytes, &request, why);

    if (rc == 0)
        pl_rpc_write_request(out, &request);
    return rc;
}

static int copy_reply(struct pl_bytes bytes, struct pl_buf *out, struct pl_reason *why)
{
    enum pl_rpc_protocol protocol = bytes.len % 2 == 0 ? PL_RPC_LINE : PL_RPC_HTTP;
    char head[PL_RPC_REPLY_HEAD_BYTES];
    struct pl_rpc_reply reply;
    int rc = pl_rpc_read_reply(bytes, protocol, &reply, why);

    if (rc != 0)
        return rc;
    pl_rpc_write_reply_head(head, &reply);
    pl_buf_append(out, head, sizeof head);
    pl_buf_append_bytes(out, reply.bytes);
    return 0;
}

static void check(int (*copy)(struct pl_bytes, struct pl_buf *, struct pl_reason *), struct pl_bytes bytes)
{
    struct pl_reason why = { { 0 } };
    struct pl_buf written = { 0 };

    PL_ASSERT(copy(bytes, &written, &why) == 0 ? pl_bytes_equal(pl_buf_view(&written), bytes)
                                               : why.text[0] != '\0');
    pl_buf_deinit(&written);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    check(copy_open, pl_bytes(data, size));
    check(copy_request, pl_bytes(data, size));
    check(copy_reply, pl_bytes(data, size));
    return 0;
}
