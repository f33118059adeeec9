/* SPDX-License-Identifier: MIT */
#include "storage/ring/rpc.h"

#include <stdlib.h>

enum { OPEN_BYTES_MAX = 1 << 20 };

void pl_group_rpc_write_head(struct pl_buf *out, enum pl_group_rpc_kind kind, uint16_t from)
{
    pl_fields_put(out, kind, 1);
    pl_fields_put(out, from, 2);
}

void pl_group_rpc_free(struct pl_group_rpc *rpc)
{
    pl_buf_deinit(&rpc->bytes);
    free(rpc);
}

/* ---- the queue ---------------------------------------------------------------------------------------- */

void pl_rpc_queue_clear(struct pl_rpc_queue *queue)
{
    while (queue->first != NULL) {
        struct pl_group_rpc *rpc = queue->first;

        queue->first = rpc->next;
        pl_group_rpc_free(rpc);
    }
    pl_buf_deinit(&queue->message);
}

/* The list has the newest first. */
static struct pl_group_rpc *push(struct pl_rpc_queue *queue, uint16_t group, uint64_t batch)
{
    struct pl_group_rpc *rpc = malloc(sizeof *rpc);

    if (rpc == NULL)
        return NULL;
    *rpc = (struct pl_group_rpc){ .next = queue->first, .group = group, .batch = batch };
    queue->first = rpc;
    return rpc;
}

void pl_rpc_queue_add_after(struct pl_rpc_queue *queue, uint16_t group, struct pl_buf *bytes, uint64_t batch)
{
    struct pl_group_rpc *rpc = push(queue, group, batch);

    if (rpc != NULL)
        rpc->bytes = *bytes;
    else
        pl_buf_deinit(bytes);
}

void pl_rpc_queue_add(struct pl_rpc_queue *queue, uint16_t group, struct pl_buf *bytes)
{
    pl_rpc_queue_add_after(queue, group, bytes, 0);
}

static struct pl_group_rpc *open_rpc(struct pl_rpc_queue *queue, uint16_t group, uint64_t batch)
{
    struct pl_group_rpc *rpc = queue->first;

    while (rpc != NULL && !(rpc->is_open && rpc->group == group && rpc->batch == batch))
        rpc = rpc->next;
    if (rpc == NULL && (rpc = push(queue, group, batch)) != NULL)
        pl_group_rpc_write_head(&rpc->bytes, PL_GROUP_RPC_MESSAGES, queue->group);
    return rpc;
}

void pl_rpc_queue_send(struct pl_rpc_queue *queue, uint16_t group, enum pl_group_message_kind kind,
                       uint64_t batch)
{
    struct pl_group_rpc *rpc = pl_buf_status(&queue->message) == 0 ? open_rpc(queue, group, batch) : NULL;

    if (rpc != NULL) {
        pl_fields_put(&rpc->bytes, kind, 1);
        pl_fields_put_sized(&rpc->bytes, pl_buf_view(&queue->message));
        rpc->is_open = rpc->bytes.len < OPEN_BYTES_MAX;
    }
    if (queue->message.capacity > OPEN_BYTES_MAX)
        pl_buf_deinit(&queue->message);
    pl_buf_clear(&queue->message);
}

struct pl_group_rpc *pl_rpc_queue_take(struct pl_rpc_queue *queue, uint64_t applied_batch)
{
    struct pl_group_rpc *taken = NULL;

    for (struct pl_group_rpc **at = &queue->first, *rpc; (rpc = *at) != NULL;) {
        if (rpc->batch > applied_batch) {
            at = &rpc->next;
            continue;
        }
        *at = rpc->next;
        if (pl_buf_status(&rpc->bytes) != 0) {
            pl_group_rpc_free(rpc);
            continue;
        }
        rpc->next = taken;
        taken = rpc;
    }
    return taken;
}

/* ---- addresses ---------------------------------------------------------------------------------------- */

static struct pl_route route_of(const struct pl_rpc_queue *queue, uint16_t partition)
{
    return pl_routing_table_route(queue->routing, partition,
                                  queue->tries_target[partition / 8] >> partition % 8 & 1);
}

uint16_t pl_rpc_queue_owner(const struct pl_rpc_queue *queue, const uint32_t *epochs, uint16_t partition)
{
    struct pl_route route;

    if (epochs == NULL || epochs[partition] != 0 || queue->routing == NULL)
        return queue->group;
    route = route_of(queue, partition);
    return route.is_moving && route.group == queue->group ? route.other : route.group;
}

void pl_rpc_queue_doubt(struct pl_rpc_queue *queue, uint16_t partition, uint16_t group)
{
    struct pl_route route = queue->routing == NULL ? (struct pl_route){ 0 } : route_of(queue, partition);

    if (route.is_moving && route.group == group)
        queue->tries_target[partition / 8] ^= (uint8_t)(1U << partition % 8);
}
