/* SPDX-License-Identifier: MIT */
/* Any bytes are no request for a part of a state and no answer to one, or say the same when they are written again. */
#include "storage/raft/state_transfer.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void require(bool truth)
{
    if (!truth)
        abort();
}

enum {
    FLAGS_BYTES = 4
}; /* bytes that need not be 0 or 1 where they were read, and the answer's length, which `front` shows */

static void check_written(struct pl_buf *written, struct pl_bytes expected)
{
    require(pl_buf_status(written) == 0 && written->len == expected.len);
    require(memcmp(written->data + FLAGS_BYTES, expected.data + FLAGS_BYTES, expected.len - FLAGS_BYTES) ==
            0);
    pl_buf_deinit(written);
}

/* Records that end within one are damage, and whatever came before it is whole. */
static void check_answer(const struct pl_state_transfer_answer *answer, struct pl_bytes bytes)
{
    struct pl_bytes records = answer->records, key, value;
    struct pl_buf written = { 0 };
    int rc;

    pl_state_transfer_write_answer(&written, answer);
    while ((rc = pl_state_transfer_take_record(&records, &key, &value)) == 1)
        pl_state_transfer_add_record(&written, key, value);
    require(rc == 0 ? records.len == 0 : rc == PL_ECORRUPT);
    check_written(&written, pl_bytes(bytes.data, bytes.len - records.len));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct pl_bytes bytes = pl_bytes(data, size);
    struct pl_state_transfer_request request;
    struct pl_state_transfer_answer answer;
    struct pl_buf written = { 0 };

    if (pl_state_transfer_read_request(bytes, &request)) {
        pl_state_transfer_write_request(&written, &request);
        check_written(&written, bytes);
    }
    if (pl_state_transfer_read_answer(bytes, &answer))
        check_answer(&answer, bytes);
    return 0;
}
