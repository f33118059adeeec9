/* SPDX-License-Identifier: MIT */
#include "front/forwarding.h"

#include "front/loop.h"

#include <stdlib.h>

struct arrival {
    struct pl_forwarding_link link;
    struct arrival *next;
};

struct mailbox {
    struct pl_loop *loop; /* NULL: it has not begun, or has ended */
    struct arrival *first;
    atomic_bool filled; /* a loop looks each time when it is woken, and takes no lock for that */
};

struct pl_forwarding {
    struct pl_forwarding_options options;
    atomic_uint waiting;
    atomic_size_t waiting_bytes;

    pthread_mutex_t lock; /* of what follows */
    uint32_t joined;
    struct mailbox mailboxes[]; /* by origin, from 1 */
};

struct pl_forwarding *pl_forwarding_new(const struct pl_forwarding_options *options)
{
    struct pl_forwarding *forwarding =
        calloc(1, sizeof *forwarding + options->loop_count * sizeof forwarding->mailboxes[0]);

    if (forwarding == NULL)
        return NULL;
    forwarding->options = *options;
    pthread_mutex_init(&forwarding->lock, NULL);
    return forwarding;
}

void pl_forwarding_free(struct pl_forwarding *forwarding)
{
    if (forwarding == NULL)
        return;
    PL_ASSERT(atomic_load(&forwarding->waiting) == 0);
    pthread_mutex_destroy(&forwarding->lock);
    free(forwarding);
}

const struct pl_forwarding_options *pl_forwarding_options(const struct pl_forwarding *forwarding)
{
    return &forwarding->options;
}

/* --- links --- */

uint32_t pl_forwarding_join(struct pl_forwarding *forwarding, struct pl_loop *loop)
{
    uint32_t origin;

    pthread_mutex_lock(&forwarding->lock);
    origin = ++forwarding->joined;
    PL_ASSERT(origin <= forwarding->options.loop_count);
    forwarding->mailboxes[origin - 1].loop = loop;
    pthread_mutex_unlock(&forwarding->lock);
    return origin;
}

/* Under the lock. */
static bool post(struct mailbox *mailbox, struct pl_forwarding_link link)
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
void pl_forwarding_adopt(struct pl_forwarding *forwarding, uint16_t node, uint32_t origin,
                         struct pl_peer_socket socket)
{
    struct pl_forwarding_link link = { .socket = socket, .node = node, .dialled = origin != 0 };
    uint32_t at = link.dialled ? origin - 1 : node % forwarding->options.loop_count;

    pthread_mutex_lock(&forwarding->lock);
    if (!post(&forwarding->mailboxes[at], link))
        pl_peer_socket_close(socket);
    pthread_mutex_unlock(&forwarding->lock);
}

bool pl_forwarding_take_link(struct pl_forwarding *forwarding, uint32_t origin,
                             struct pl_forwarding_link *out)
{
    struct mailbox *mailbox = &forwarding->mailboxes[origin - 1];
    struct arrival *arrival;

    if (!atomic_load(&mailbox->filled))
        return false;
    pthread_mutex_lock(&forwarding->lock);
    arrival = mailbox->first;
    mailbox->first = arrival->next;
    atomic_store(&mailbox->filled, mailbox->first != NULL);
    pthread_mutex_unlock(&forwarding->lock);
    *out = arrival->link;
    free(arrival);
    return true;
}

void pl_forwarding_leave(struct pl_forwarding *forwarding, uint32_t origin)
{
    struct pl_forwarding_link link;

    pthread_mutex_lock(&forwarding->lock);
    forwarding->mailboxes[origin - 1].loop = NULL;
    pthread_mutex_unlock(&forwarding->lock);
    while (pl_forwarding_take_link(forwarding, origin, &link))
        pl_peer_socket_close(link.socket);
}

/* --- room --- */

bool pl_forwarding_begin_wait(struct pl_forwarding *forwarding, size_t bytes)
{
    uint32_t count = atomic_fetch_add(&forwarding->waiting, 1) + 1;
    size_t all_bytes = atomic_fetch_add(&forwarding->waiting_bytes, bytes) + bytes;

    return count <= forwarding->options.waiting_max && all_bytes <= forwarding->options.waiting_bytes_max;
}

void pl_forwarding_end_wait(struct pl_forwarding *forwarding, size_t bytes)
{
    atomic_fetch_sub(&forwarding->waiting, 1);
    atomic_fetch_sub(&forwarding->waiting_bytes, bytes);
}
