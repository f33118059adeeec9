/* SPDX-License-Identifier: MIT */
#include "daemon/loop/loop.h"

#include <stdlib.h>
#include <time.h>

const struct pl_tables *pl_loop_tables(struct pl_loop *loop)
{
    if (loop->options.backend != NULL)
        return loop->options.backend->tables(loop);
    if (!loop->is_spread)
        return pl_router_tables(loop->router);
    if (loop->tables == NULL || loop->tables->catalog_version == 0 ||
        loop->tables->catalog_version != pl_node_catalog_version(loop->options.node)) {
        pl_tables_unref(loop->tables);
        loop->tables = pl_node_copied_tables(loop->options.node);
    }
    return loop->tables;
}

struct pl_peer_link_options pl_loop_peer_link_options(struct pl_loop *loop,
                                                      const struct pl_peer_link_events *events)
{
    return (struct pl_peer_link_options){ .loop = &loop->uv, .scratch = loop->scratch, .events = events };
}

/* --- from other threads --- */

/* The mailbox is small, because sockets stay in it only until the loop's next turn. */
static int put_into_mailbox(struct pl_loop *loop, struct pl_loop_arrival arrival)
{
    if (loop->mailbox_count == loop->mailbox_capacity) {
        uint32_t capacity = loop->mailbox_capacity == 0 ? 16 : loop->mailbox_capacity * 2;
        struct pl_loop_arrival *grown = realloc(loop->mailbox, capacity * sizeof *grown);

        if (grown == NULL)
            return PL_ENOMEM;
        loop->mailbox = grown;
        loop->mailbox_capacity = capacity;
    }
    loop->mailbox[loop->mailbox_count++] = arrival;
    return 0;
}

static int send_arrival(struct pl_loop *loop, struct pl_loop_arrival arrival)
{
    int rc;

    uv_mutex_lock(&loop->mailbox_lock);
    rc = loop->stop_wanted ? PL_ECLOSED : put_into_mailbox(loop, arrival);
    uv_mutex_unlock(&loop->mailbox_lock);
    if (rc != 0)
        return rc;
    atomic_fetch_add(&loop->connection_count, 1);
    uv_async_send(&loop->wake);
    return 0;
}

int pl_loop_adopt(struct pl_loop *loop, const struct pl_client_kind *kind, int fd)
{
    return send_arrival(loop, (struct pl_loop_arrival){ .kind = kind, .fd = fd });
}

int pl_loop_take_over(struct pl_loop *loop, struct pl_client *client, int fd)
{
    return send_arrival(loop, (struct pl_loop_arrival){ .client = client, .fd = fd });
}

/* The loop is woken under the lock, because it may close its handle as soon as it has run the errand. */
static int post_errand(struct pl_loop *loop, struct pl_loop_errand *errand, bool is_awaited)
{
    int rc;

    uv_mutex_lock(&loop->mailbox_lock);
    rc = loop->stop_wanted && !is_awaited ? PL_ECLOSED : 0;
    if (rc == 0) {
        errand->next = loop->errands;
        loop->errands = errand;
        uv_async_send(&loop->wake);
    }
    uv_mutex_unlock(&loop->mailbox_lock);
    return rc;
}

int pl_loop_send_errand(struct pl_loop *loop, struct pl_loop_errand *errand)
{
    return post_errand(loop, errand, false);
}

void pl_loop_return_errand(struct pl_loop *loop, struct pl_loop_errand *errand)
{
    (void)post_errand(loop, errand, true);
}

void pl_loop_migrate(struct pl_loop *loop, struct pl_loop *to, uint32_t one_in)
{
    uv_mutex_lock(&loop->mailbox_lock);
    loop->migration_wanted.to = to;
    loop->migration_wanted.one_in = one_in;
    loop->migration_wanted.round++;
    uv_mutex_unlock(&loop->mailbox_lock);
    uv_async_send(&loop->wake);
}

void pl_loop_work(const struct pl_loop *loop, struct pl_loop_work *out)
{
    struct timespec time = { 0 };
    clockid_t clock;

    if (pthread_getcpuclockid(loop->thread, &clock) == 0)
        clock_gettime(clock, &time);
    out->cpu_ns = (uint64_t)time.tv_sec * 1000000000 + (uint64_t)time.tv_nsec;
    out->receipts = atomic_load_explicit(&loop->receipts, memory_order_relaxed);
}

void pl_loop_stop(struct pl_loop *loop)
{
    uv_mutex_lock(&loop->mailbox_lock);
    loop->stop_wanted = true;
    uv_mutex_unlock(&loop->mailbox_lock);
    uv_async_send(&loop->wake);
}

uint32_t pl_loop_connection_count(const struct pl_loop *loop)
{
    return atomic_load(&loop->connection_count);
}
