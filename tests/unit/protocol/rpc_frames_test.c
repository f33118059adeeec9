/* SPDX-License-Identifier: MIT */
#include "protocol/peer/rpc_frames.h"

#include "test.h"

static void a_forwarded_call_stays_a_fill_and_older_nodes_do_not_know_its_target(void)
{
    struct pl_bytes target = pl_str("DynamoDB_20120810.GetItem");

    for (int is_fill = 0; is_fill < 2; is_fill++) {
        struct pl_rpc_request read, sent = { .protocol = PL_RPC_HTTP, .head = target, .is_fill = is_fill };
        struct pl_buf payload = { 0 };

        pl_rpc_write_request(&payload, &sent);
        CHECK(pl_rpc_read_request(pl_buf_view(&payload), &read, NULL) == 0);
        CHECK(read.is_fill == is_fill && pl_bytes_equal(read.head, target));

        payload.data[0] = PL_RPC_LINE; /* whose head is read as it is */
        CHECK(pl_rpc_read_request(pl_buf_view(&payload), &read, NULL) == 0);
        CHECK(!read.is_fill && pl_bytes_equal(read.head, target) == !is_fill);
        pl_buf_deinit(&payload);
    }
}

int main(void)
{
    RUN(a_forwarded_call_stays_a_fill_and_older_nodes_do_not_know_its_target);
    return test_summary();
}
