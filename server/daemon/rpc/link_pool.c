/* SPDX-License-Identifier: MIT */
#include "daemon/rpc/link_pool.h"

#include "daemon/loop/loop.h"

#include <stdlib.h>

struct arrival {
    struct pl_link_pool_link link;
    struct arrival *next;
};

struct mailbox {
    struct pl_loop *loop; /* NULL: it has not begun, or has ended */
    struct arrival *first;
    atomic_bool filled; /* a loop looks each time when it is woken, and takes no lock for that */
};

struct pl_link_pool {
    struct pl_link_pool_options options;
    atomic_uint waiting;
    atomic_size_t waiting_bytes;

    pthread_mutex_t lock; /* of what follows */
    uint32_t joined;
    struct mailbox mailboxes[]; /* by origin, from 1 */
};

static uint32_t mailbox_count(const struct pl_link_pool_options *options)
{
    return options->loop_count + options->gateway_loop_count + 1;
}

struct pl_link_pool *pl_link_pool_new(const struct pl_link_pool_options *options)
{
    struct pl_link_pool *link_pool =
        calloc(1, sizeof *link_pool + mailbox_count(options) * sizeof link_pool->mailboxes[0]);

    if (link_pool == NULL)
        return NULL;
    link_pool->options = *options;
    pthread_mutex_init(&link_pool->lock, NULL);
    return link_pool;
}

void pl_link_pool_free(struct pl_link_pool *link_pool)
{
    if (link_pool == NULL)
        return;
    PL_ASSERT(atomic_load(&link_pool->waiting) == 0);
    pthread_mutex_destroy(&link_pool->lock);
    free(link_pool);
}

const struct pl_link_pool_options *pl_link_pool_options(const struct pl_link_pool *link_pool)
{
    return &link_pool->options;
}

/* --- links --- */

uint32_t pl_link_pool_join(struct pl_link_pool *link_pool, struct pl_loop *loop)
{
    uint32_t origin;

    pthread_mutex_lock(&link_pool->lock);
    origin = ++link_pool->joined;
    PL_ASSERT(origin <= mailbox_count(&link_pool->options));
    link_pool->mailboxes[origin - 1].loop = loop;
    pthread_mutex_unlock(&link_pool->lock);
    return origin;
}

/* Under the lock. */
static bool post(struct mailbox *mailbox, struct pl_link_pool_link link)
{
    struct arrival *arrival = mailbox->loop == NULL ? NULL : malloc(sizeof *arrival), **end = &mailbox->first;

    if (arrival == NULL)
        return false;
    *arrival = (struct arrival){ .link = link };
    while (*end != NULL)
        end = &(*end)->next;
    *end = arrival;
    atomic_store(&mailbox->filled, true);
    uv_async_send(&mailbox->loop->wake);
    return true;
}

/* All links of a node come to one loop, which can then end an old link before it reads from the one that replaces it. */
void pl_link_pool_adopt(struct pl_link_pool *link_pool, uint16_t node, uint32_t origin,
                        struct pl_peer_socket socket)
{
    struct pl_link_pool_link link = { .socket = socket, .node = node, .dialled = origin != 0 };
    uint32_t count = link_pool->options.loop_count - link_pool->options.has_reserve;
    uint32_t at = link.dialled ? origin - 1 : node % count;

    pthread_mutex_lock(&link_pool->lock);
    if (!post(&link_pool->mailboxes[at], link))
        pl_peer_socket_close(socket);
    pthread_mutex_unlock(&link_pool->lock);
}

bool pl_link_pool_take_link(struct pl_link_pool *link_pool, uint32_t origin, struct pl_link_pool_link *out)
{
    struct mailbox *mailbox = &link_pool->mailboxes[origin - 1];
    struct arrival *arrival;

    if (!atomic_load(&mailbox->filled))
        return false;
    pthread_mutex_lock(&link_pool->lock);
    arrival = mailbox->first;
    mailbox->first = arrival->next;
    atomic_store(&mailbox->filled, mailbox->first != NULL);
    pthread_mutex_unlock(&link_pool->lock);
    *out = arrival->link;
    free(arrival);
    return true;
}

void pl_link_pool_leave(struct pl_link_pool *link_pool, uint32_t origin)
{
    struct pl_link_pool_link link;

    pthread_mutex_lock(&link_pool->lock);
    link_pool->mailboxes[origin - 1].loop = NULL;
    pthread_mutex_unlock(&link_pool->lock);
    while (pl_link_pool_take_link(link_pool, origin, &link))
        pl_peer_socket_close(link.socket);
}

/* --- room --- */

bool pl_link_pool_begin_wait(struct pl_link_pool *link_pool, size_t bytes)
{
    uint32_t count = atomic_fetch_add(&link_pool->waiting, 1) + 1;
    size_t all_bytes = atomic_fetch_add(&link_pool->waiting_bytes, bytes) + bytes;

    return count <= link_pool->options.waiting_max && all_bytes <= link_pool->options.waiting_bytes_max;
}

void pl_link_pool_end_wait(struct pl_link_pool *link_pool, size_t bytes)
{
    atomic_fetch_sub(&link_pool->waiting, 1);
    atomic_fetch_sub(&link_pool->waiting_bytes, bytes);
}
