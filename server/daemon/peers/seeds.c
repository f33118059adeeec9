/* SPDX-License-Identifier: MIT */
#include "daemon/peers/internal.h"

/*
 * A seed is a host name that no known node advertises as its own. It may stand for all nodes, as the name of a
 * Kubernetes service does, or point to the wrong node for a while. Seeds are resolved periodically. Each of their
 * IP addresses gets a probe in the table of nodes, unless this node or a connected one has answered there.
 */

enum {
    SEARCHING_MS = 1000, /* between queries while nodes are missing */
    SETTLED_MS = 10000,
    OWN_ANSWER_MS = 5000,
};

/* --- who has answered where --- */

void pl_seeds_note_answer(const struct pl_contact *contact)
{
    struct pl_peers *peers = contact->peers;
    struct pl_answer *slot = peers->answers;

    for (struct pl_answer *at = peers->answers; at < peers->answers + PL_ANSWERS_MAX; at++) {
        if (pl_endpoint_equal(&at->endpoint, &contact->endpoint)) {
            slot = at;
            break;
        }
        if (at->at_ms < slot->at_ms)
            slot = at;
    }
    *slot = (struct pl_answer){ contact->endpoint, contact->hello.run, uv_now(&peers->uv) };
}

bool pl_seeds_is_taken(struct pl_peers *peers, const union pl_endpoint *endpoint,
                       const struct pl_address *except)
{
    const struct pl_answer *answer = peers->answers;
    bool is_alone = true;

    while (!pl_endpoint_equal(&answer->endpoint, endpoint))
        if (++answer == peers->answers + PL_ANSWERS_MAX)
            return false;
    for (const struct pl_peer_node *node = peers->nodes; node < peers->nodes + peers->node_count; node++) {
        if (!pl_peer_node_is_connected(node))
            continue;
        if (node->status.hello.run == answer->run)
            return !pl_address_equal(&node->status.address, except);
        is_alone = false;
    }
    /* A load balancer that has sent this node to itself may choose another node next time. */
    return answer->run == peers->options.self.run &&
           (!is_alone || uv_now(&peers->uv) - answer->at_ms < OWN_ANSWER_MS);
}

/* --- the list --- */

bool pl_seeds_has(const struct pl_peers *peers, const struct pl_address *name)
{
    for (uint32_t i = 0; i < peers->seed_count; i++)
        if (pl_address_equal(&peers->seeds[i].name, name))
            return true;
    return false;
}

static void remove_seed(struct pl_peers *peers, uint32_t i)
{
    pl_lookup_clear(&peers->seeds[i].lookup);
    peers->seeds[i] = peers->seeds[--peers->seed_count];
}

/* In a full list the last seed gives way, because the first ones come from the command line. */
void pl_seeds_add(const struct pl_peer_node *node)
{
    struct pl_peers *peers = node->peers;
    struct pl_seed seed = { .name = node->status.address,
                            .lookup = node->lookup,
                            .is_listed = node->status.is_listed };

    if (!pl_lookup_is_name(&seed.name) || pl_seeds_has(peers, &seed.name))
        return;
    if (peers->seed_count == PL_SEEDS_MAX)
        remove_seed(peers, PL_SEEDS_MAX - 1);
    seed.lookup.query = NULL;
    peers->seeds[peers->seed_count++] = seed;
}

void pl_seeds_clear(struct pl_peers *peers)
{
    while (peers->seed_count > 0)
        remove_seed(peers, 0);
}

/* --- probing --- */

static bool is_searching(const struct pl_peers *peers)
{
    uint32_t connected = 0;

    for (const struct pl_peer_node *node = peers->nodes; node < peers->nodes + peers->node_count; node++) {
        if (node->used && !pl_peer_node_is_connected(node))
            return true;
        connected += node->used;
    }
    return connected == 0 || peers->options.self.node == 0;
}

static bool is_wanted(struct pl_peers *peers, const union pl_endpoint *endpoint)
{
    for (const struct pl_seed *seed = peers->seeds; seed < peers->seeds + peers->seed_count; seed++)
        if (pl_lookup_has(&seed->lookup, endpoint))
            return !pl_seeds_is_taken(peers, endpoint, &seed->name);
    return false;
}

static void probe(struct pl_peers *peers, struct pl_seed *seed, uint64_t now_ms)
{
    if (now_ms - seed->queried_ms >= (is_searching(peers) ? SEARCHING_MS : SETTLED_MS)) {
        seed->queried_ms = now_ms;
        pl_lookup_start(&seed->lookup, &seed->name);
    }
    pl_lookup_poll(&seed->lookup);
    for (uint32_t i = 0; i < seed->lookup.count; i++)
        if (!pl_seeds_is_taken(peers, &seed->lookup.found[i], &seed->name))
            pl_peer_node_add_probe(peers, &seed->lookup.found[i]);
}

static bool leads_to(const struct pl_seed *seed, const struct pl_peer_node *node)
{
    const struct pl_answer *answers = node->peers->answers;
    union pl_endpoint numeric;

    if (pl_address_equal(&node->status.address, &seed->name) ||
        (pl_endpoint_parse(&node->status.address, &numeric) && pl_lookup_has(&seed->lookup, &numeric)))
        return true;
    for (const struct pl_answer *at = answers; at < answers + PL_ANSWERS_MAX && at->at_ms != 0; at++)
        if (at->run == node->status.hello.run && pl_lookup_has(&seed->lookup, &at->endpoint))
            return true;
    return false;
}

static void mark_listed(struct pl_peers *peers, const struct pl_seed *seed)
{
    for (struct pl_peer_node *node = peers->nodes; node < peers->nodes + peers->node_count; node++) {
        if (!node->used || !seed->is_listed || !leads_to(seed, node))
            continue;
        node->status.is_listed = true;
        node->status.is_dual_stack =
            pl_lookup_count(&seed->lookup, AF_INET) > 0 && pl_lookup_count(&seed->lookup, AF_INET6) > 0;
    }
}

void pl_seeds_tick(struct pl_peers *peers, uint64_t now_ms)
{
    bool is_starting;

    uv_mutex_lock(&peers->inbox_lock);
    is_starting = !peers->inbox_open;
    uv_mutex_unlock(&peers->inbox_lock);
    for (uint32_t i = 0; i < peers->seed_count;) {
        bool is_advertised = pl_peer_node_find_address(peers, &peers->seeds[i].name) != NULL;

        if (!is_advertised)
            probe(peers, &peers->seeds[i], now_ms);
        if (is_starting)
            mark_listed(peers, &peers->seeds[i]);
        if (is_advertised)
            remove_seed(peers, i);
        else
            i++;
    }
    /* A dial in progress may finish: the other side may have replaced a link by it already. */
    for (struct pl_peer_node *node = peers->nodes; node < peers->nodes + peers->node_count; node++)
        if (node->used && node->is_probe && node->dialled[PL_LINK_REST] == NULL &&
            !is_wanted(peers, &node->endpoint))
            pl_peer_node_drop(node);
}
