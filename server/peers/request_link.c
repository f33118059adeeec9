/* SPDX-License-Identifier: MIT */
#include "peers/internal.h"

#include <stdlib.h>

/*
 * A link for forwarded requests is only made here. Once both sides have said HELLO it leaves for a thread that serves clients,
 * so no request passes this one, and none holds up a heartbeat:
 *
 *     want ┄▸ looked up ─▸ dial ─┬▸ HELLO, HELLO ─▸ detach ┄▸ closed here: hand over
 *                       accept ──┘
 */

/** A link that is dialled once the node's host is looked up. */
struct pl_wanted_link {
    struct pl_wanted_link *next;
    struct pl_lookup *lookup;
    uint16_t node;
    uint32_t origin;
};

static struct pl_peer_node *find_connected(struct pl_peers *peers, uint16_t number)
{
    struct pl_peer_node *node = pl_peer_node_find(peers, number);

    return node != NULL && node->links[PL_LINK_CONSENSUS] != NULL ? node : NULL;
}

void pl_request_link_want(struct pl_peers *peers, uint16_t number, uint32_t origin)
{
    struct pl_peer_node *node = find_connected(peers, number);
    struct pl_wanted_link *wanted;

    for (wanted = peers->wanted; wanted != NULL; wanted = wanted->next)
        if (wanted->node == number && wanted->origin == origin)
            return;
    wanted = node == NULL ? NULL : malloc(sizeof *wanted);
    if (wanted == NULL)
        return;
    *wanted = (struct pl_wanted_link){ .next = peers->wanted,
                                       .lookup = pl_lookup_new(&node->status.address),
                                       .node = number,
                                       .origin = origin };
    peers->wanted = wanted;
    pl_request_link_dial_wanted(peers);
}

/* Of a host's addresses each attempt takes the next. */
static void dial(struct pl_peers *peers, const struct addrinfo *found, uint32_t origin)
{
    const struct sockaddr *to = pl_peer_node_choose_address(found, peers->request_link_attempts++);

    if (pl_peer_node_may_dial(peers, to))
        pl_contact_dial_for_requests(peers, origin, to);
}

void pl_request_link_dial_wanted(struct pl_peers *peers)
{
    for (struct pl_wanted_link **at = &peers->wanted, *wanted; (wanted = *at) != NULL;) {
        const struct addrinfo *found = NULL;

        if (!peers->stopping && wanted->lookup != NULL && !pl_lookup_has_ended(wanted->lookup, &found)) {
            at = &wanted->next;
            continue;
        }
        if (found != NULL)
            dial(peers, found, wanted->origin);
        *at = wanted->next;
        pl_lookup_free(wanted->lookup);
        free(wanted);
    }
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
    struct pl_peer_socket socket;

    if (!pl_peer_link_take_socket(&contact->link, &socket))
        return;
    uv_mutex_lock(&peers->inbox_lock);
    if (peers->inbox_open && events->linked != NULL)
        events->linked(events->state, contact->hello.node, contact->origin, socket);
    else
        pl_peer_socket_close(socket);
    uv_mutex_unlock(&peers->inbox_lock);
}
