/* SPDX-License-Identifier: MIT */
/* Any bytes are refused with a sentence, or are a HELLO that says the same when it is written again. */
#include "protocol/peer/hello.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void require(bool truth)
{
    if (!truth)
        abort();
}

static void check_same(const struct pl_hello *a, const struct pl_hello *b)
{
    require(a->use == b->use && a->run == b->run && a->node == b->node && a->wall_ms == b->wall_ms);
    require(a->partitions == b->partitions && a->named == b->named && a->start_entry == b->start_entry);
    require(memcmp(a->cluster, b->cluster, sizeof a->cluster) == 0);
    require(memcmp(a->directory, b->directory, sizeof a->directory) == 0);
    require(strcmp(a->release, b->release) == 0 && strcmp(a->name, b->name) == 0);
    require(strcmp(a->zone, b->zone) == 0 && strcmp(a->address, b->address) == 0);
    require(strcmp(a->peer_address, b->peer_address) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct pl_reason why = { { 0 } };
    struct pl_hello hello, again;
    struct pl_buf written = { 0 };

    pl_refusal_decode(pl_bytes(data, size), &why);
    require(why.text[0] != '\0');
    why.text[0] = '\0';
    if (pl_hello_decode(pl_bytes(data, size), &hello, &why) != 0) {
        require(why.text[0] != '\0');
        return 0;
    }
    pl_hello_encode(&hello, &written);
    require(pl_hello_decode(pl_buf_view(&written), &again, NULL) == 0);
    check_same(&hello, &again);
    pl_buf_deinit(&written);
    return 0;
}
