/* SPDX-License-Identifier: MIT */
#include "daemon/forward/call_key.h"

#include "engine/execute/live_read.h"

enum { READS_MAX = 16 }; /* that are compared with the writes */

/* A store key has the hash of its partition key, but does not say where that ends. Empty: it has only a digest of it. */
static struct pl_bytes key_of_read(const struct pl_read *read)
{
    struct pl_bytes stored = read->place.key;
    uint64_t hash = pl_get_be64(stored.data + PL_KEY_SPACE_BYTES);

    for (size_t len = 1; len <= PL_KEY_PLAIN_PK_MAX && PL_KEY_HEAD_BYTES + len <= stored.len; len++)
        if (pl_key_hash(pl_bytes(stored.data + PL_KEY_HEAD_BYTES, len)) == hash)
            return pl_bytes(stored.data + PL_KEY_HEAD_BYTES, len);
    return pl_str("");
}

static const struct pl_operation *find_write(const struct pl_operation *call, const struct pl_read *read)
{
    for (const struct pl_operation *write = call->children; write < call->children + call->child_count;
         write++)
        if (memcmp(write->plan.place.key.data + PL_KEY_SPACE_BYTES, read->place.key.data + PL_KEY_SPACE_BYTES,
                   PL_KEY_PREFIX_BYTES - PL_KEY_SPACE_BYTES) == 0)
            return write;
    return NULL;
}

static struct pl_bytes key_of(const struct pl_operation *call)
{
    struct pl_bytes reads = pl_commit_own_reads(call->plan.commit);
    struct pl_read read;

    for (uint32_t i = 0; i < READS_MAX && call->child_count > 0 && pl_read_set_take(&reads, &read); i++) {
        const struct pl_operation *write = find_write(call, &read);

        if (write != NULL)
            return write->plan.pk;
    }
    reads = pl_commit_own_reads(call->plan.commit);
    if (pl_call_is_live(call) ? pl_live_read_find_anchor(call, &read) : pl_read_set_take(&reads, &read))
        return key_of_read(&read);
    if (call->child_count > 0)
        return call->children[0].plan.pk;
    reads = call->plan.commit->reads; /* at most its session */
    return pl_read_set_take(&reads, &read) ? key_of_read(&read) : pl_str("");
}

bool pl_call_key_write(const struct pl_operation *call, struct pl_buf *reply)
{
    struct pl_bytes key = call->plan.commit != NULL ? key_of(call) : pl_str("");
    uint8_t len = (uint8_t)key.len;

    if (key.len == 0 || key.len > PL_KEY_PLAIN_PK_MAX)
        return false;
    pl_buf_append_bytes(reply, key);
    pl_buf_append(reply, &len, sizeof len);
    return true;
}

/* A length that does not fit leaves an empty reply, which cannot be read. */
struct pl_bytes pl_call_key_take(struct pl_forward *forward)
{
    struct pl_buf *reply = forward->reply;
    size_t len = reply->len > 0 ? (uint8_t)reply->data[reply->len - 1] : 0;

    if (forward->status != PL_RPC_DONE_WITH_KEY)
        return pl_str("");
    forward->status = PL_RPC_DONE;
    if (len >= reply->len) {
        pl_buf_clear(reply);
        return pl_str("");
    }
    reply->len -= len + 1;
    return pl_bytes(reply->data + reply->len, len);
}
