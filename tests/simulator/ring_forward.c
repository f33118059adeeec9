/* SPDX-License-Identifier: MIT */
#include "ring.h"

#include "daemon/forward/remote_operation.h"
#include "daemon/loop/loop.h"
#include "daemon/rpc/rpc_client.h"
#include "model/wire.h"

/*
 * What a client's node does in daemon/forward/leg.c and daemon/rpc/rpc_client.c, which need a loop. The routing table, the roles with
 * their watermarks, and the encoding and states of a forwarded request are the real ones.
 */

/* ---- sending ------------------------------------------------------------------------------------------ */

/* A partition that moves is read alone. */
static void name_run(struct ring_client *client, struct pl_route route, uint8_t *epochs)
{
    const struct pl_routing_table *routing = &client->home->machine->routing;
    bool is_long = (client->doing == RING_SCANNING || client->doing == RING_COUNTING) && !route.is_moving;

    pl_put_le32(epochs, route.epoch);
    for (; is_long && client->end < RING_PARTITIONS; client->end++) {
        struct pl_route next = pl_routing_table_route(routing, client->end, client->refusals);

        if (next.group != route.group || next.is_moving)
            break;
        pl_put_le32(epochs + (size_t)(client->end - client->first) * PL_RUN_EPOCH_BYTES, next.epoch);
    }
    client->op.asked.run = (struct pl_asked_run){
        .first = client->first,
        .epochs = pl_bytes(epochs, (size_t)(client->end - client->first) * PL_RUN_EPOCH_BYTES)
    };
}

/* Returns the group. */
static uint16_t aim(struct ring *ring, struct ring_client *client, uint8_t *epochs)
{
    const struct pl_routing_table *routing = &client->home->machine->routing;
    struct pl_route route;

    client->first = client->op.name == PL_OP_TRANSACT_WRITE
                        ? pl_key_partition(pl_key_hash(client->op.asked.token), RING_PARTITIONS)
                        : ring->counters[client->counter].partition;
    client->end = client->first + 1;
    client->is_routed = atomic_load(&routing->is_spread);
    client->version = client->home->machine->local.ring.version;
    client->op.asked.run = (struct pl_asked_run){ 0 };
    if (!client->is_routed && client->doing == RING_SCANNING) {
        client->first = 0;
        client->end = RING_PARTITIONS;
    }
    if (!client->is_routed)
        return PL_META_GROUP;
    route = pl_routing_table_route(routing, client->first, client->refusals);
    if (pl_operation_kind(client->op.name) == PL_OPERATION_READ)
        name_run(client, route, epochs);
    return route.group;
}

/* Unlike a server, it also asks replicas that are not known to be current: they must refuse by themselves. */
static uint16_t choose_reader(struct ring *ring, const struct ring_client *client,
                              const struct ring_port *port)
{
    const struct machine *machine = client->home->machine;
    const struct pl_ring_group *group = pl_ring_find_group(&machine->local.ring, port->group);
    uint64_t applied_entry;

    if (group != NULL && ring_chance(ring, 2) == 0)
        return group->replicas[ring_chance(ring, group->replica_count)].node;
    return pl_role_serves_reads(&port->role) ? machine->number : pl_role_nearby(&port->role, &applied_entry);
}

static bool has_key(const struct ring_client *client)
{
    return client->op.name == PL_OP_GET || client->op.name == PL_OP_UPDATE || client->op.name == PL_OP_PUT;
}

/* The digest changes with the schema, as that of a node's own tables does. */
static struct pl_role_keys keys_of(const struct ring *ring, const struct ring_client *client)
{
    if (!has_key(client))
        return (struct pl_role_keys){ 0 };
    return (struct pl_role_keys){ pl_wire_tables_digest(ring->groups[PL_META_GROUP].tables),
                                  &ring->counters[client->counter].hash, 1 };
}

/* As lacks_watermark() in leg.c. */
static void cover_crossings(struct ring_client *client, const struct pl_role *role)
{
    const struct pl_routing_table *routing = &client->home->machine->routing;

    if (atomic_load(&routing->crossings) != atomic_load(&role->crossings))
        client->crossings = atomic_load(&routing->crossings);
    if (!has_key(client) && atomic_load(&routing->index_crossings) != atomic_load(&role->index_crossings))
        client->index_crossings = atomic_load(&routing->index_crossings);
    if (client->crossings != 0)
        client->forward.keys = (struct pl_role_keys){ 0 };
    client->forward.raises_watermark = client->crossings != 0 || client->index_crossings != 0;
}

/* As pl_forward_choose(), in a ring of one group. */
static bool runs_here(const struct ring_client *client, const struct pl_role *role)
{
    return !pl_rpc_client_takes(role, &client->op) ||
           (!pl_rpc_client_needs_leader(&client->op) &&
            pl_role_serves_read(role, pl_role_watermark_of(role, &client->forward.keys)));
}

/* Returns the node; 0: nobody leads. */
static uint16_t address(struct ring *ring, struct ring_client *client, struct ring_envelope *envelope)
{
    struct ring_port *port = ring_port_of(client->home, envelope->group);
    struct pl_leader leader = pl_role_leader(&port->role);
    uint16_t reader =
        client->forward.is_eventual && client->refusals == 0 ? choose_reader(ring, client, port) : 0;

    client->is_nearby = reader != 0 && reader != client->home->machine->number && reader != leader.node;
    envelope->entry = client->forward.request.watermark;
    envelope->term = reader != 0 ? PL_RPC_ANY_TERM : leader.term;
    return reader != 0 ? reader : leader.node;
}

/* As write_request() in leg.c. Returns the node; 0: nobody leads. */
static uint16_t encode(struct ring *ring, struct ring_client *client, struct ring_envelope *envelope,
                       struct pl_buf *request)
{
    struct pl_role *role = &ring_port_of(client->home, envelope->group)->role;

    client->forward = (struct pl_forward){ .is_routed = client->is_routed,
                                           .keys = keys_of(ring, client),
                                           .reply = &client->reply };
    client->crossings = client->index_crossings = 0;
    client->is_nearby = false;
    if (!client->is_routed && runs_here(client, role)) {
        pl_wire_write_request(&client->op, request);
        return client->home->machine->number;
    }
    if (client->is_routed && !pl_rpc_client_needs_leader(&client->op))
        cover_crossings(client, role);
    client->op.asked.needs_leader = client->forward.raises_watermark;
    if (pl_remote_operation_prepare(&client->forward, role, &client->op, NULL, request) != 0)
        abort();
    client->op.asked.needs_leader = false;
    return address(ring, client, envelope);
}

bool ring_forward_send(struct ring *ring, struct ring_client *client)
{
    uint8_t epochs[RING_PARTITIONS * PL_RUN_EPOCH_BYTES];
    struct ring_envelope envelope = { .client = (uint32_t)(client - ring->clients),
                                      .group = aim(ring, client, epochs),
                                      .request = client->request };
    struct pl_buf request = { 0 }, note = { 0 };
    uint16_t to = pl_wire_carries(&client->op) ? encode(ring, client, &envelope, &request) : 0;

    if (to != 0) {
        pl_retry_queue_add(&client->forward.alone, &client->forward, ring->machines.now_ms);
        pl_forward_sent(&client->forward);
        pl_buf_append_byte(&note, RING_REQUEST);
        pl_buf_append(&note, &envelope, sizeof envelope);
        pl_buf_append_bytes(&note, pl_buf_view(&request));
        ring_node_send(client->home, to, &note);
    }
    pl_buf_deinit(&request);
    pl_buf_deinit(&note);
    return to != 0;
}

/* ---- replies ------------------------------------------------------------------------------------------ */

/* As learn() in leg.c. The children of a transaction are of the client's counter and the next one. */
static void learn_routes(struct ring *ring, struct ring_client *client, struct ring_port *port, int rc)
{
    struct pl_routing_table *routing = &client->home->machine->routing;
    const struct pl_operation *op = &client->op;

    if (op->reply.crosses_groups || rc == PL_EUNSURE)
        atomic_fetch_add(has_key(client) && rc == 0 ? &routing->index_crossings : &routing->crossings, 1);
    pl_role_cover_crossings(&port->role, client->crossings, client->index_crossings);
    (void)pl_routing_table_learn(routing, client->first, port->group, op->reply.epoch);
    for (uint32_t i = 0; i < op->child_count; i++)
        (void)pl_routing_table_learn(routing, ring->counters[(client->counter + i) % RING_COUNTERS].partition,
                                     port->group, op->children[i].reply.epoch);
}

int ring_forward_take_reply(struct ring *ring, struct ring_client *client,
                            const struct ring_envelope *envelope, struct pl_bytes reply)
{
    static struct pl_loop loop; /* of which only the routing table is used */
    struct ring_port *port = ring_port_of(client->home, envelope->group);
    struct replica *replica = machine_replica(client->home->machine, envelope->group);
    struct pl_forward *forward = &client->forward;
    struct pl_rpc_reply head = { envelope->outcome, PL_RPC_DONE, envelope->reply_term, envelope->entry,
                                 reply };
    int rc;

    if (envelope->outcome == PL_OUTCOME_REFUSED)
        return PL_ENOTLEADER;
    pl_forward_replied(forward, &head, ring->machines.now_ms);
    if (forward->entry != 0 && envelope->term != 0)
        pl_role_acknowledge_keys(&port->role, &forward->keys, forward->entry);
    if (forward->entry != 0 && !forward->is_routed && replica != NULL)
        replica_learn_commit(replica, head.term, head.entry);
    loop.routing = &client->home->machine->routing;
    pl_remote_operation_complete(forward, &loop, NULL, &client->op);
    rc = client->op.reply.rc;
    if (forward->is_routed && (rc == 0 || rc == PL_EUNSURE))
        learn_routes(ring, client, port, rc);
    return rc;
}
