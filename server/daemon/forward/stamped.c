/* SPDX-License-Identifier: MIT */
#include "daemon/forward/stamped.h"

#include "base/fields.h"
#include "engine/archive/stamp.h"

const struct pl_link_events pl_stamped_events = { 0 };

static struct pl_shared_time *time_of(const struct pl_forward *forward)
{
    return pl_container_of(forward->client, const struct pl_stamped_client, link)->time;
}

static bool take_time(struct pl_bytes *bytes, struct pl_shared_time *time)
{
    uint64_t ms;

    if (bytes->len < PL_STAMPED_BYTES)
        return false;
    bytes->len -= PL_STAMPED_BYTES;
    ms = pl_get_le64(bytes->data + bytes->len);
    if (ms <= (uint64_t)PL_ARCHIVE_MS_MAX)
        pl_shared_time_raise(time, (int64_t)ms);
    return true;
}

int pl_stamped_write_request(struct pl_forward *forward, struct pl_arena *arena)
{
    struct pl_bytes *head = &forward->request.head;
    char *longer = pl_arena_alloc(arena, head->len + PL_STAMPED_BYTES);

    if (longer == NULL)
        return PL_ENOMEM;
    if (head->len > 0)
        memcpy(longer, head->data, head->len);
    pl_put_le64(longer + head->len, (uint64_t)pl_shared_time_ms(time_of(forward)));
    *head = pl_bytes(longer, head->len + PL_STAMPED_BYTES);
    return 0;
}

/* A reply that is too short becomes an empty one, which cannot be read. */
void pl_stamped_take_reply(struct pl_forward *forward)
{
    struct pl_bytes reply = pl_buf_view(forward->reply);

    if (forward->status == PL_RPC_DONE || forward->status == PL_RPC_DONE_WITH_KEY)
        forward->reply->len = take_time(&reply, time_of(forward)) ? reply.len : 0;
}

bool pl_stamped_take_request(struct pl_bytes *head, struct pl_shared_time *time)
{
    return take_time(head, time);
}

void pl_stamped_write_reply(const struct pl_shared_time *time, struct pl_buf *reply)
{
    pl_fields_put(reply, (uint64_t)pl_shared_time_ms(time), PL_STAMPED_BYTES);
}
