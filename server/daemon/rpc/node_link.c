/* SPDX-License-Identifier: MIT */
#include "daemon/rpc/node_link.h"

#include "daemon/loop/client.h"
#include "daemon/rpc/port.h"
#include "daemon/rpc/rpc_server.h"

#include <stdlib.h>
#include <sys/socket.h>

enum {
    DIAL_PAUSE_MS = 150,
    OPEN_PAUSE_MS = 5,
    SILENCE_MS = 5000, /* the other end says something every second */
    REPLACED_MS = 700, /* a leader that has handed over answers at once, one that is cut off never */
    UNANSWERED_MS = 300,
    PROBE_MS = 100,
    SLOTS_MIN = 64,
};

struct pl_node_link_slot {
    struct pl_forward *forward; /* NULL: it is free */
    uint32_t next_free;
};

static void received(struct pl_peer_link *peer, const struct pl_frame *frame);
static void ended(struct pl_peer_link *peer, const struct pl_reason *why);
static void closed(struct pl_peer_link *peer);

static const struct pl_peer_link_events events = { .received = received, .ended = ended, .closed = closed };

static struct pl_node_link *of_peer(struct pl_peer_link *peer)
{
    return pl_container_of(peer, struct pl_node_link, link);
}

static const struct pl_link_pool_options *options_of(const struct pl_node_link *link)
{
    return pl_link_pool_options(link->loop->options.link_pool);
}

static uint64_t now_ms(const struct pl_node_link *link)
{
    return uv_now(&link->loop->uv);
}

static bool is_connected(const struct pl_node_link *link)
{
    return link->state == PL_NODE_LINK_OPENING || link->state == PL_NODE_LINK_READY;
}

/* --- open requests --- */

static void free_slot(struct pl_node_link *link, uint32_t number)
{
    link->slots[number - 1] = (struct pl_node_link_slot){ .next_free = link->free_slot };
    link->free_slot = number;
}

static int reserve_slot(struct pl_node_link *link)
{
    uint32_t count = link->slot_count == 0 ? SLOTS_MIN : 2 * link->slot_count;
    struct pl_node_link_slot *grown;

    if (link->free_slot != 0)
        return 0;
    grown = realloc(link->slots, count * sizeof *grown);
    if (grown == NULL)
        return PL_ENOMEM;
    link->slots = grown;
    for (uint32_t number = count; number > link->slot_count; number--)
        free_slot(link, number);
    link->slot_count = count;
    return 0;
}

static void fill_slot(struct pl_node_link *link, struct pl_forward *forward)
{
    struct pl_node_link_slot *slot = &link->slots[link->free_slot - 1];

    link->free_slot = slot->next_free;
    if (link->open++ == 0)
        link->busy_ms = now_ms(link);
    slot->forward = forward;
}

/* --- ending --- */

static void close_with(struct pl_node_link *link, void (*fate)(struct pl_forward *, uint64_t))
{
    if (!is_connected(link))
        return;
    for (uint32_t i = 0; i < link->slot_count; i++) {
        if (link->slots[i].forward == NULL)
            continue;
        fate(link->slots[i].forward, now_ms(link));
        pl_rpc_client_take_back(&link->port->rpc_client, link->slots[i].forward);
    }
    link->state = PL_NODE_LINK_CLOSING;
    pl_peer_link_close(&link->link);
}

void pl_node_link_close(struct pl_node_link *link)
{
    close_with(link, pl_forward_lost);
}

static void break_off(struct pl_node_link *link, const char *sentence)
{
    if (link->open > 0 && !link->is_nearby)
        pl_log(link->loop->options.logger, PL_LOG_WARN, "lost forwarded requests",
               "%u were open at the leader: %s. Reads are repeated, and the outcome of writes is unknown",
               link->open, sentence);
    pl_node_link_close(link);
}

static void ended(struct pl_peer_link *peer, const struct pl_reason *why)
{
    break_off(of_peer(peer), why->text);
}

static void closed(struct pl_peer_link *peer)
{
    struct pl_node_link *link = of_peer(peer);

    free(link->slots);
    pl_buf_deinit(&link->frames);
    *link = (struct pl_node_link){ .loop = link->loop,
                                   .port = link->port,
                                   .is_nearby = link->is_nearby,
                                   .leader = link->leader,
                                   .due_ms = link->due_ms };
    link->loop->touched = true;
}

/* --- beginning --- */

bool pl_node_link_awaits(const struct pl_node_link *link, uint16_t node)
{
    return link->state == PL_NODE_LINK_NONE && link->is_dialling && node == link->leader.node;
}

void pl_node_link_adopt(struct pl_node_link *link, uint16_t node, struct pl_peer_socket socket)
{
    struct pl_peer_link_options options = pl_loop_peer_link_options(link->loop, &events);

    if (!pl_node_link_awaits(link, node)) {
        pl_peer_socket_close(socket);
        return;
    }
    link->state = PL_NODE_LINK_OPENING;
    link->is_dialling = false;
    link->due_ms = 0;
    if (pl_peer_link_adopt(&link->link, &options, socket) != 0)
        pl_node_link_close(link);
}

static void dial_own_loop(struct pl_node_link *link, uint16_t self)
{
    struct pl_peer_link *server;
    int ends[2];

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
        return;
    server = pl_rpc_server_open(link->loop, self, (struct pl_peer_socket){ .fd = ends[0] });
    pl_node_link_adopt(link, self, (struct pl_peer_socket){ .fd = ends[1] });
    if (server != NULL && is_connected(link))
        pl_peer_link_pair(&link->link, server);
}

static void dial(struct pl_node_link *link)
{
    const struct pl_link_pool_options *options = options_of(link);

    link->due_ms = now_ms(link) + DIAL_PAUSE_MS;
    link->is_dialling = true;
    if (link->leader.node != options->self)
        options->dial(options->state, link->leader.node, link->loop->origin);
    else
        dial_own_loop(link, options->self);
}

static int write_open(struct pl_node_link *link, uint32_t number)
{
    struct pl_rpc_open open = { .term = link->leader.term,
                                .origin = link->port->node != 0 ? PL_RPC_NO_ORIGIN : link->loop->origin,
                                .group = link->port->group };
    size_t begun = pl_frame_begin(&link->frames);

    pl_rpc_write_open(&link->frames, &open);
    return pl_frame_finish(&link->frames, begun, PL_FRAME_OPEN, number);
}

static void ask_to_open(struct pl_node_link *link)
{
    link->due_ms = now_ms(link) + OPEN_PAUSE_MS;
    (void)write_open(link, 0); /* it is asked again */
}

/* --- following the lead --- */

/* Has `is_so` been true at every look for `ms`? */
static bool lasts(uint64_t *since_ms, bool is_so, uint64_t now, uint32_t ms)
{
    if (!is_so || *since_ms == 0)
        *since_ms = is_so ? now : 0;
    return is_so && now - *since_ms >= ms;
}

/*
 * A replaced leader that has long said nothing may be paused, or only wait for a slow disk. It is sent another OPEN, which a
 * running node answers at once.
 */
static bool fails_probe(struct pl_node_link *link, uint64_t now)
{
    if (link->replaced_ms == 0) {
        link->probed_ms = 0;
    } else if (link->probed_ms == 0 && link->open > 0 && now - link->busy_ms >= UNANSWERED_MS &&
               now - link->link.heard_ms >= UNANSWERED_MS) {
        link->probed_ms = now;
        ask_to_open(link);
    }
    return link->link.heard_ms < link->probed_ms && now - link->probed_ms >= PROBE_MS;
}

/* With slow disks, a leader that has handed over needs longer for its answers. Each time it says so, it gets more time. */
static void offer_more_time(struct pl_node_link *link, uint64_t now)
{
    if (link->replaced_ms != 0 && link->open > 0 && now - link->replaced_ms >= PROBE_MS &&
        now >= link->due_ms) {
        ask_to_open(link);
        link->due_ms = now + PROBE_MS;
    }
}

/* An old leader may still know what became of its requests, so it is waited for, but not for long once there is a new one. */
static void close_when_outdated(struct pl_node_link *link, struct pl_leader leader, bool current)
{
    uint64_t now = now_ms(link);
    bool deposed = lasts(&link->deposed_ms, !current, now, options_of(link)->wait_ms);
    bool replaced = lasts(&link->replaced_ms, !current && leader.node != 0, now, REPLACED_MS);

    if (deposed || replaced || fails_probe(link, now) || (link->is_nearby && !current) ||
        (link->open == 0 && leader.term != link->leader.term))
        break_off(link, "it does not lead any more, and does not answer");
    else if (now - link->link.heard_ms > SILENCE_MS)
        break_off(link, "it is silent");
    else
        offer_more_time(link, now);
}

static bool is_nearby_here(const struct pl_node_link *link)
{
    return link->loop->is_spread && pl_role_is_whole(link->port->role);
}

bool pl_node_link_nearby_serves(const struct pl_node_link *link, uint64_t watermark)
{
    uint64_t applied_entry;

    if (is_nearby_here(link))
        return pl_role_serves_read(link->port->role, watermark);
    return pl_role_nearby(link->port->role, &applied_entry) != 0 && applied_entry >= watermark;
}

static struct pl_leader target_of(const struct pl_node_link *link)
{
    struct pl_leader leader = pl_role_leader(link->port->role);
    uint64_t applied_entry;
    uint16_t nearby;

    if (link->port->node != 0)
        return (struct pl_leader){ .term = PL_RPC_ANY_TERM, .node = link->port->node };
    if (!link->is_nearby)
        return leader;
    nearby = is_nearby_here(link) ? options_of(link)->self : pl_role_nearby(link->port->role, &applied_entry);
    return (struct pl_leader){ .term = PL_RPC_ANY_TERM, .node = nearby == leader.node ? 0 : nearby };
}

bool pl_node_link_update(struct pl_node_link *link, bool wanted)
{
    struct pl_leader leader = target_of(link);
    bool current = leader.node == link->leader.node && leader.term == link->leader.term;

    if (is_connected(link))
        close_when_outdated(link, leader, current);
    if (wanted && link->state == PL_NODE_LINK_NONE && leader.node != 0 &&
        (!current || now_ms(link) >= link->due_ms)) {
        link->leader = leader;
        dial(link);
    }
    if (wanted && link->state == PL_NODE_LINK_OPENING && now_ms(link) >= link->due_ms)
        ask_to_open(link);
    return current && link->state == PL_NODE_LINK_READY;
}

/* --- requests and replies --- */

static int write_request(struct pl_node_link *link, const struct pl_forward *forward)
{
    size_t begun = pl_frame_begin(&link->frames);

    pl_rpc_write_request(&link->frames, &forward->request);
    return pl_frame_finish(&link->frames, begun, PL_FRAME_REQUEST, link->free_slot);
}

static bool has_left(const struct pl_forward *forward)
{
    if (forward->is_unwanted != NULL && atomic_load(forward->is_unwanted))
        return true;
    return forward->may_wait && pl_container_of(forward->client, const struct pl_client, link)->has_left;
}

/* The frame for that is an OPEN with the request's number, which an older release takes for a probe. */
static void withdraw_if_left(struct pl_node_link *link, uint32_t number)
{
    struct pl_forward *forward = link->slots[number - 1].forward;

    if (forward != NULL && !forward->is_withdrawn && has_left(forward))
        forward->is_withdrawn = write_open(link, number) == 0;
}

void pl_node_link_withdraw(struct pl_node_link *link)
{
    for (uint32_t number = 1; is_connected(link) && number <= link->slot_count; number++)
        withdraw_if_left(link, number);
}

void pl_node_link_send(struct pl_node_link *link, struct pl_forward *forward)
{
    static const struct pl_reason too_long = {
        "a request of more than 40 MiB cannot be forwarded: send it to the node that leads"
    };
    int rc = reserve_slot(link);
    uint32_t number = link->free_slot;

    if (rc == 0)
        rc = write_request(link, forward);
    if (rc != 0) {
        pl_forward_fail(forward, rc, rc == PL_ELIMIT ? &too_long : NULL);
        return;
    }
    fill_slot(link, forward);
    pl_forward_sent(forward);
    forward->is_withdrawn = false;
    withdraw_if_left(link, number);
}

void pl_node_link_flush(struct pl_node_link *link)
{
    int rc = is_connected(link) ? pl_peer_link_flush_frames(&link->link, &link->frames) : 0;

    if (rc != 0)
        break_off(link, pl_error_sentence(rc));
}

void pl_node_link_report_commit(struct pl_node_link *link)
{
    if (link->commit_entry > pl_role_applied(link->port->role))
        pl_node_learn_commit(link->loop->options.node, link->port->group, link->commit_term,
                             link->commit_entry);
    link->commit_entry = 0;
}

static int hear_reply(struct pl_node_link *link, const struct pl_frame *frame, struct pl_reason *why)
{
    uint32_t number = frame->request;
    struct pl_forward *forward =
        number == 0 || number > link->slot_count ? NULL : link->slots[number - 1].forward;
    struct pl_rpc_reply reply;
    int rc;

    if (forward == NULL)
        return pl_reason_set(why, PL_ESYNTAX, "it answers what nobody has asked");
    rc = pl_rpc_read_reply(frame->payload, forward->request.protocol, &reply, why);
    if (rc != 0)
        return rc;
    free_slot(link, number);
    link->open--;
    if (reply.outcome == PL_OUTCOME_REFUSED)
        pl_forward_refused(forward, now_ms(link));
    else
        pl_forward_replied(forward, &reply, now_ms(link));
    pl_rpc_client_take_back(&link->port->rpc_client, forward);
    if (forward->entry > link->commit_entry && !forward->is_routed) {
        link->commit_term = reply.term;
        link->commit_entry = reply.entry;
    }
    return 0;
}

static void received(struct pl_peer_link *peer, const struct pl_frame *frame)
{
    struct pl_node_link *link = of_peer(peer);
    struct pl_reason why;
    int rc = 0;

    link->loop->touched = true;
    if (frame->kind == PL_FRAME_REPLY)
        rc = hear_reply(link, frame, &why);
    else if (frame->kind == PL_FRAME_OPEN)
        link->state = PL_NODE_LINK_READY;
    else if (frame->kind == PL_FRAME_CLOSE)
        close_with(link, pl_forward_refused);
    else if (frame->kind != PL_FRAME_ALIVE)
        rc = pl_reason_set(&why, PL_ESYNTAX, "it sends a frame of kind %d out of turn", frame->kind);
    else if (frame->payload.len > 0 && link->replaced_ms != 0)
        link->replaced_ms = now_ms(link);
    if (rc != 0)
        break_off(link, why.text);
}
