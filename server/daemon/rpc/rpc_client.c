/* SPDX-License-Identifier: MIT */
#include "daemon/rpc/rpc_client.h"

#include "base/machine.h"
#include "daemon/loop/loop.h"
#include "daemon/rpc/port.h"

enum {
    TICK_MS = 10,
    RETRY_PAUSE_MS = 5,
    LINKING_MS = 300,
};

static struct pl_link_pool *shared(const struct pl_rpc_client *rpc_client)
{
    return rpc_client->loop->options.link_pool;
}

static uint64_t now_ms(const struct pl_rpc_client *rpc_client)
{
    return uv_now(&rpc_client->loop->uv);
}

/* --- being woken --- */

static void wake(void *state)
{
    uv_async_send(&((struct pl_loop *)state)->wake);
}

/* The turn that the wake has brought looks at the role anyway. */
static void notified(struct pl_watch *watch)
{
    (void)watch;
}

static void ticked(uv_timer_t *timer)
{
    pl_container_of(timer, struct pl_rpc_client, timer)->loop->touched = true;
}

/* Each entry that is applied wakes the watchers of the role, so the loop watches only while it waits for an entry or a leader. */
static void watch(struct pl_rpc_client *rpc_client, bool wanted)
{
    bool needs_role = wanted && (rpc_client->awaits_entry || !rpc_client->ready);

    if (needs_role && rpc_client->watcher.watches == NULL)
        pl_watcher_add(&rpc_client->watcher, &rpc_client->watch);
    else if (!needs_role && rpc_client->watcher.watches != NULL)
        pl_watcher_remove(&rpc_client->watcher, &rpc_client->watch);
    if (wanted == rpc_client->is_ticking)
        return;
    rpc_client->is_ticking = wanted;
    if (wanted)
        uv_timer_start(&rpc_client->timer, ticked, TICK_MS, TICK_MS);
    else
        uv_timer_stop(&rpc_client->timer);
}

void pl_rpc_client_open(struct pl_rpc_client *rpc_client, struct pl_port *port)
{
    *rpc_client = (struct pl_rpc_client){ .loop = port->loop,
                                          .role = port->role,
                                          .link = { .loop = port->loop, .port = port },
                                          .nearby = { .loop = port->loop, .port = port, .is_nearby = true },
                                          .queues_end = &rpc_client->queues,
                                          .watch.notified = notified };
    pl_watcher_init(&rpc_client->watcher, &port->role->watchers, wake, port->loop);
    uv_timer_init(&port->loop->uv, &rpc_client->timer);
}

void pl_rpc_client_hurry(struct pl_rpc_client *rpc_client)
{
    wake(rpc_client->loop);
}

bool pl_rpc_client_adopt(struct pl_rpc_client *rpc_client, uint16_t node, struct pl_peer_socket socket)
{
    struct pl_node_link *link =
        pl_node_link_awaits(&rpc_client->link, node) ? &rpc_client->link : &rpc_client->nearby;

    if (!pl_node_link_awaits(link, node))
        return false;
    pl_node_link_adopt(link, node, socket);
    return true;
}

static void closed(uv_handle_t *timer)
{
    struct pl_rpc_client *rpc_client = pl_container_of((uv_timer_t *)timer, struct pl_rpc_client, timer);

    rpc_client->is_closed = rpc_client->loop->touched = true;
}

void pl_rpc_client_close_links(struct pl_rpc_client *rpc_client)
{
    pl_node_link_close(&rpc_client->link);
    pl_node_link_close(&rpc_client->nearby);
}

bool pl_rpc_client_close(struct pl_rpc_client *rpc_client)
{
    pl_rpc_client_close_links(rpc_client);
    if (rpc_client->queues != NULL)
        return false; /* abandoned ones, which end in the next turn */
    watch(rpc_client, false);
    if (!uv_is_closing((uv_handle_t *)&rpc_client->timer))
        uv_close((uv_handle_t *)&rpc_client->timer, closed);
    return rpc_client->link.state == PL_NODE_LINK_NONE && rpc_client->nearby.state == PL_NODE_LINK_NONE;
}

/* --- taking requests --- */

bool pl_rpc_client_needs_leader(const struct pl_operation *op)
{
    bool needs = pl_operation_kind(op->name) != PL_OPERATION_READ || op->name == PL_OP_TRANSACT_GET ||
                 op->asked.consistent || op->asked.needs_leader || op->asked.waits_for_locks;

    for (uint32_t i = 0; i < op->child_count && !needs; i++)
        needs = op->children[i].asked.consistent;
    return needs;
}

static size_t bytes_of(const struct pl_forward *forward)
{
    return forward->request.head.len + forward->request.body.len;
}

static void end_wait(struct pl_rpc_client *rpc_client, struct pl_forward *forward)
{
    if (forward->counted)
        pl_link_pool_end_wait(shared(rpc_client), bytes_of(forward));
    forward->counted = false;
}

/* A link to a leader that is known is made within moments: until then the bounds of each client are enough. */
static bool expects_link(const struct pl_rpc_client *rpc_client)
{
    return pl_role_leader(rpc_client->role).node != 0 &&
           now_ms(rpc_client) - rpc_client->served_ms < LINKING_MS;
}

static void begin_wait(struct pl_rpc_client *rpc_client, struct pl_forward *forward)
{
    static const struct pl_reason no_room = {
        "nobody leads, and too many requests wait for a leader already: try again in a moment"
    };

    forward->counted = true;
    if (pl_link_pool_begin_wait(shared(rpc_client), bytes_of(forward)) || expects_link(rpc_client))
        return;
    end_wait(rpc_client, forward);
    pl_forward_fail(forward, PL_ECLOSED, &no_room);
}

static void enlist(struct pl_rpc_client *rpc_client, struct pl_retry_queue *queue)
{
    queue->next = NULL;
    *rpc_client->queues_end = queue;
    rpc_client->queues_end = &queue->next;
}

static bool counts_as_away(const struct pl_forward *forward)
{
    return forward->is_routed || forward->may_wait;
}

void pl_rpc_client_take_back(struct pl_rpc_client *rpc_client, struct pl_forward *forward)
{
    if (!counts_as_away(forward))
        return;
    rpc_client->away--;
    enlist(rpc_client, forward->queue);
    rpc_client->loop->touched = true;
}

void pl_rpc_client_add(struct pl_rpc_client *rpc_client, struct pl_retry_queue *queue,
                       struct pl_forward *forward)
{
    if (rpc_client->ready || !pl_rpc_client_is_busy(rpc_client))
        rpc_client->served_ms = now_ms(rpc_client);
    rpc_client->has_nearby_reads = rpc_client->has_nearby_reads || forward->is_eventual;
    if (queue == NULL)
        queue = &forward->alone;
    if (queue->first == NULL)
        enlist(rpc_client, queue);
    pl_retry_queue_add(queue, forward, now_ms(rpc_client));
    if (!rpc_client->ready || pl_role_leader(rpc_client->role).node == 0)
        begin_wait(rpc_client, forward);
    watch(rpc_client, true);
}

/* --- a turn --- */

static bool has_waited(const struct pl_rpc_client *rpc_client, const struct pl_forward *forward, uint32_t ms)
{
    return now_ms(rpc_client) - forward->since_ms >= ms;
}

static bool is_abandoned(const struct pl_forward *forward)
{
    return forward->abandoned || (forward->client != NULL && forward->client->closing);
}

/* What the nearby replica has refused or lost goes to the leader. */
static struct pl_node_link *link_for(struct pl_rpc_client *rpc_client, const struct pl_forward *forward)
{
    bool is_nearby = forward->is_eventual && !forward->retried && rpc_client->nearby_ready &&
                     pl_node_link_nearby_serves(&rpc_client->nearby, forward->request.watermark);

    return is_nearby ? &rpc_client->nearby : &rpc_client->link;
}

static void send_queue(struct pl_rpc_client *rpc_client, struct pl_retry_queue *queue)
{
    struct pl_forward *forward;

    if (pl_retry_queue_resume(queue))
        queue->resume_ms = now_ms(rpc_client) + RETRY_PAUSE_MS;
    if (!rpc_client->ready || now_ms(rpc_client) < queue->resume_ms)
        return;
    while ((forward = pl_retry_queue_take_unsent(queue)) != NULL) {
        end_wait(rpc_client, forward);
        if (is_abandoned(forward))
            pl_forward_fail(forward, PL_ECLOSED, NULL);
        else if (forward->expires_ms != 0 && pl_machine_uptime_ms() >= forward->expires_ms)
            pl_forward_fail(forward, PL_EMOVED, NULL);
        else
            pl_node_link_send(link_for(rpc_client, forward), forward);
    }
}

static bool waits_in_vain(const struct pl_rpc_client *rpc_client, const struct pl_forward *forward)
{
    return is_abandoned(forward) || (!rpc_client->ready && pl_role_is_isolated(rpc_client->role)) ||
           has_waited(rpc_client, forward, pl_link_pool_options(shared(rpc_client))->wait_ms);
}

/*
 * After a write of items, the watermark keeps reads from a replica that lacks it. But requests are parsed with the tables of the
 * replica here, so a change of tables is waited for.
 */
static bool waits_for_entry(const struct pl_rpc_client *rpc_client, const struct pl_forward *forward)
{
    if (forward->outcome != PL_OUTCOME_ALTERED || forward->is_routed ||
        (pl_role_is_ring(rpc_client->role) && !pl_role_is_whole(rpc_client->role)))
        return false;
    return forward->entry > pl_role_applied(rpc_client->role) &&
           !has_waited(rpc_client, forward, pl_link_pool_options(shared(rpc_client))->wait_ms);
}

static bool is_over(const struct pl_rpc_client *rpc_client, const struct pl_forward *forward)
{
    switch (forward->state) {
    case PL_FORWARD_WAITING:
        return waits_in_vain(rpc_client, forward);
    case PL_FORWARD_ANSWERED:
        return !waits_for_entry(rpc_client, forward);
    default:
        return forward->state == PL_FORWARD_FAILED;
    }
}

/*
 * The leader routes a client's own bytes itself, and its reply has only the meta group's entry. A node that has just joined does
 * not even know yet whether there are other groups.
 */
static bool may_have_crossed_groups(const struct pl_forward *forward)
{
    return forward->outcome == PL_OUTCOME_WRITTEN && forward->request.protocol != PL_RPC_OPERATION;
}

static void finish(struct pl_rpc_client *rpc_client, struct pl_forward *forward)
{
    struct pl_reason who_leads;

    end_wait(rpc_client, forward);
    if (forward->state == PL_FORWARD_WAITING) {
        pl_node_tell_leader(rpc_client->loop->options.node, &who_leads);
        pl_forward_fail(forward, PL_ENOTLEADER, &who_leads);
    }
    if (forward->entry != 0)
        pl_role_acknowledge_keys(rpc_client->role, &forward->keys, forward->entry);
    if (may_have_crossed_groups(forward))
        atomic_fetch_add(&rpc_client->loop->routing->crossings, 1);
    if (forward->outcome == PL_OUTCOME_ALTERED)
        pl_role_acknowledge_tables(rpc_client->role, forward->entry);
    forward->done(forward, forward->rc, forward->why);
}

/* False: it is empty, and may have been freed with its last request. */
static bool finish_queue(struct pl_rpc_client *rpc_client, struct pl_retry_queue *queue)
{
    bool more = true;

    while (more && is_over(rpc_client, queue->first)) {
        struct pl_forward *forward = pl_retry_queue_take(queue);

        more = queue->first != NULL;
        finish(rpc_client, forward);
    }
    if (more && queue->first->state == PL_FORWARD_ANSWERED)
        rpc_client->awaits_entry = true;
    return more;
}

static void update_nearby(struct pl_rpc_client *rpc_client)
{
    rpc_client->nearby_ready = pl_node_link_update(&rpc_client->nearby, rpc_client->has_nearby_reads);
    rpc_client->has_nearby_reads = false;
}

void pl_rpc_client_end_turn(struct pl_rpc_client *rpc_client)
{
    struct pl_retry_queue *queue, *next;
    bool is_ring = pl_role_is_ring(rpc_client->role);

    pl_watcher_deliver(&rpc_client->watcher);
    rpc_client->ready =
        pl_node_link_update(&rpc_client->link, rpc_client->queues != NULL || rpc_client->is_expected);
    rpc_client->is_expected = rpc_client->awaits_entry = false;
    if (is_ring)
        update_nearby(rpc_client);
    queue = rpc_client->queues;
    rpc_client->queues = NULL;
    rpc_client->queues_end = &rpc_client->queues;
    for (; queue != NULL; queue = next) {
        next = queue->next;
        send_queue(rpc_client, queue);
        if (counts_as_away(queue->first) && queue->first->state == PL_FORWARD_SENT)
            rpc_client->away++;
        else if (finish_queue(rpc_client, queue))
            enlist(rpc_client, queue);
    }
    watch(rpc_client, pl_rpc_client_is_busy(rpc_client));
    /* While more replies are to come, so are more entries, which tell the replica without waking it once more. */
    if (rpc_client->awaits_entry || rpc_client->queues == NULL)
        pl_node_link_report_commit(&rpc_client->link);
    pl_node_link_flush(&rpc_client->link);
    if (is_ring)
        pl_node_link_flush(&rpc_client->nearby);
}
