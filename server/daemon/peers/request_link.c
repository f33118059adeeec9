/* SPDX-License-Identifier: MIT */
#include "daemon/peers/internal.h"

/*
 * A link for forwarded requests is only made here. Once both sides have said HELLO it leaves for a thread that serves clients,
 * so no request passes this one, and none holds up a heartbeat:
 *
 *     want ─▸ dial ─┬▸ HELLO, HELLO ─▸ detach ┄▸ closed here: hand over
 *          accept ──┘
 */

enum { SLOW_HANDSHAKE_MS = 100, DIAL_PAUSE_MS_MAX = 1200 };

static struct pl_peer_node *find_connected(struct pl_peers *peers, uint16_t number)
{
    struct pl_peer_node *node = pl_peer_node_find(peers, number);

    return node != NULL && node->links[PL_LINK_CONSENSUS] != NULL ? node : NULL;
}

static bool is_slow_handshake(const struct pl_contact *contact, uint64_t now_ms)
{
    bool is_connected = contact->link.open || contact->link.tls != NULL || contact->link.step != NULL;

    return is_connected && now_ms - contact->began_ms >= SLOW_HANDSHAKE_MS;
}

/*
 * More handshakes only slow down a starved node. So while earlier dials wait, the pause between two of them doubles. If one is
 * connected already, the node is reachable but slow, and the longest pause applies at once. That pause is longer if
 * this node is starved itself, and begins again whenever a handshake gets an answer.
 */
static bool must_pause(const struct pl_peers *peers, uint16_t number, uint32_t origin)
{
    uint64_t now_ms = uv_now(&peers->uv), first_ms = UINT64_MAX, last_ms = 0, paused_ms;
    bool is_slow = false;

    for (const struct pl_contact *contact = peers->contacts; contact != NULL; contact = contact->next) {
        if (contact->callee != number || contact->origin != origin || contact->link.link.closing)
            continue;
        first_ms = contact->began_ms < first_ms ? contact->began_ms : first_ms;
        last_ms = contact->began_ms > last_ms ? contact->began_ms : last_ms;
        is_slow = is_slow || is_slow_handshake(contact, now_ms);
        if (contact->link.greeted && contact->link.heard_ms > last_ms)
            last_ms = contact->link.heard_ms;
    }
    paused_ms = now_ms - last_ms;
    return paused_ms < DIAL_PAUSE_MS_MAX + peers->slack.ms &&
           (is_slow || (last_ms > first_ms && paused_ms < last_ms - first_ms));
}

void pl_request_link_want(struct pl_peers *peers, uint16_t number, uint32_t origin)
{
    struct pl_peer_node *node = find_connected(peers, number);

    if (node == NULL || must_pause(peers, number, origin))
        return;
    if (node->is_guess)
        pl_lookup_start(&node->lookup, &node->status.address);
    (void)pl_peer_node_connect(node, PL_LINK_REQUESTS, origin);
    node->attempts += node->is_guess;
}

int pl_request_link_judge(const struct pl_contact *contact, struct pl_reason *why)
{
    const struct pl_peer_node *node = find_connected(contact->peers, contact->hello.node);

    if (node != NULL && node->status.hello.run == contact->hello.run)
        return 0;
    return pl_reason_set(why, PL_EINVALID, "%s forwards requests, and is not connected as a node",
                         contact->hello.name);
}

void pl_request_link_hand_over(struct pl_contact *contact)
{
    struct pl_peers *peers = contact->peers;
    const struct pl_peers_events *events = &peers->options.events;
    struct pl_peer_node *node = find_connected(peers, contact->hello.node);
    struct pl_peer_socket socket;

    if (!pl_peer_link_take_socket(&contact->link, &socket))
        return;
    if (node != NULL && contact->link.dials) {
        node->endpoint = contact->endpoint;
        node->is_guess = false;
    }
    uv_mutex_lock(&peers->inbox_lock);
    if (peers->inbox_open && events->linked != NULL)
        events->linked(events->state, contact->hello.node, contact->origin, socket);
    else
        pl_peer_socket_close(socket);
    uv_mutex_unlock(&peers->inbox_lock);
}
