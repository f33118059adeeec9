/* SPDX-License-Identifier: MIT */
#include "daemon/proxy/origin_internal.h"

enum {
    STARVED_MS = 200
}; /* two ticks of origin.c, at each of which a thread that still lacks a slot says so again */

uint64_t pl_origin_fair_share(const struct pl_origin *origin)
{
    const struct pl_proxy_options *options = &origin->thread->proxy->options;

    return options->settings.origin_connections / options->loop_count;
}

bool pl_origin_take_slot(struct pl_origin *origin)
{
    struct pl_proxy *proxy = origin->thread->proxy;

    if (origin->connection_count > 0 && --proxy->spare_connections < 0) {
        proxy->spare_connections++;
        if (origin->connection_count < pl_origin_fair_share(origin))
            proxy->starved_until_ms = uv_now(&origin->thread->loop->uv) + STARVED_MS;
        return false;
    }
    origin->connection_count++;
    return true;
}

void pl_origin_return_slot(struct pl_origin *origin)
{
    if (--origin->connection_count > 0)
        origin->thread->proxy->spare_connections++;
}

bool pl_origin_owes_slot(const struct pl_origin *origin)
{
    return origin->connection_count > pl_origin_fair_share(origin) &&
           uv_now(&origin->thread->loop->uv) < origin->thread->proxy->starved_until_ms;
}
