/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_GATEWAY_MESSAGE_H
#define PL_DAEMON_GATEWAY_MESSAGE_H

#include "daemon/http/json_call.h"

/**
 * What a client sends over the gateway's WebSocket:
 *
 *     {"id":1,"call":"add","args":{..},"session":"..","key":"..","deadline":1799440000000,"wait":25}
 *     {"id":2,"read":"list","args":{..},"session":"..","seen":"..","wait":25}
 *     {"cancel":2}
 *
 * Only `id`, and `call` or `read`, are needed. A member that is null is absent.
 */
struct pl_socket_message {
    uint64_t id;
    bool has_id; /* of a request. It may be true after a failure too */
    bool cancels;
    struct pl_bytes session;
    struct pl_json_call call;
};

/** `out` gets views into `text` and `arena`. PL_ESYNTAX, PL_ENOMEM. */
[[nodiscard]] int pl_socket_message_read(struct pl_bytes text, struct pl_arena *arena,
                                         struct pl_socket_message *out, struct pl_reason *why);

#endif
