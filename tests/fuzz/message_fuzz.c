/* SPDX-License-Identifier: MIT */
/* Any bytes are refused with a sentence, or are a message of the consensus that is written in the same bytes again. */
#include "storage/raft/message.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void require(bool truth)
{
    if (!truth)
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct pl_group_message *message;
    struct pl_reason why = { { 0 } };
    struct pl_buf written = { 0 };

    if (pl_group_message_decode(pl_bytes(data, size), &message, &why) != 0) {
        require(why.text[0] != '\0');
        return 0;
    }
    pl_group_message_encode(message, &written);
    require(pl_bytes_equal(pl_buf_view(&written), pl_bytes(data, size)));
    pl_buf_deinit(&written);
    pl_group_message_free(message);
    return 0;
}
