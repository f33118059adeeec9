/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_FORWARD_STAMPED_H
#define PL_DAEMON_FORWARD_STAMPED_H

#include "daemon/rpc/retry_queue.h"
#include "engine/archive/shared_time.h"

/**
 * While a ring is archived, a worker's request carries the time of the worker's group, and the reply carries that of the group which
 * has served it. So a restore never has the progress of a job or a trigger without the writes that came before it.
 *
 * The time is a u64 at the end of the RPC's head. If the head has one, so has the end of a reply with the status PL_RPC_DONE or
 * PL_RPC_DONE_WITH_KEY. A group stamps only with PL_FEATURE_ARCHIVE, so no older release gets such a request.
 */
enum { PL_STAMPED_BYTES = 8 };

/** Takes the place of a client for a worker's operation. `link` has no socket, and has these events if its requests are stamped. */
struct pl_stamped_client {
    struct pl_link link;
    struct pl_shared_time *time;
};
extern const struct pl_link_events pl_stamped_events;

/* The sender. The other two functions need a forward for which the first is true. */

static inline bool pl_forward_is_stamped(const struct pl_forward *forward)
{
    return forward->client != NULL && forward->client->events == &pl_stamped_events;
}

/** Replace the head by a longer one in `arena`. PL_ENOMEM. */
int pl_stamped_write_request(struct pl_forward *forward, struct pl_arena *arena);

/** Hear the time of a forward that is answered, and take it off the reply. */
void pl_stamped_take_reply(struct pl_forward *forward);

/* The receiver. `time` is that of its group. */

/** Hear the time at the end of `head`, and take it off. False: there is none. */
bool pl_stamped_take_request(struct pl_bytes *head, struct pl_shared_time *time);

void pl_stamped_write_reply(const struct pl_shared_time *time, struct pl_buf *reply);

#endif
