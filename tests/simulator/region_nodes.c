/* SPDX-License-Identifier: MIT */
#include "region.h"

#include "engine/region/notes.h"
#include "engine/shard/confirmation.h"

#include <sys/param.h>

enum { TICK_MS = 10, POLL_MS = 20, GIVE_UP_MS = 1500, LATE_MS = 1200, QUEUED_MS_MAX = 3500 };

/* A request to a node, and its reply. */
struct region_exchange {
    struct region_exchange *next;
    struct region *to;
    struct region_node *from;    /* `from` is NULL for an operator */
    struct pl_region_call *call; /* NULL: nobody waits */
    enum { TRAVELS, SERVED, RETURNS, LOST } state;
    bool is_for_all;
    uint64_t due_ms, timeout_ms;
    int rc;
    struct pl_buf request, reply;
};

static void *new_zeroes(size_t size)
{
    void *memory = calloc(1, size);

    if (memory == NULL)
        abort();
    return memory;
}

static struct region *region_of(const struct machine *machine)
{
    return pl_container_of(ring_of(machine), struct region, ring);
}

/* ---- what ring_nodes.c asks of a simulator's server ---------------------------------------------------- */

struct ring_port *ring_port_of(struct ring_node *node, uint16_t group)
{
    if (node->ports[group] == NULL) {
        node->ports[group] = new_zeroes(sizeof(struct ring_port));
        node->ports[group]->node = node;
        node->ports[group]->group = group;
        pl_role_init(&node->ports[group]->role);
    }
    return node->ports[group];
}

static struct ring_port *port_of(const struct replica *replica)
{
    return ring_port_of(ring_node_of(replica->machine), replica->group);
}

static void submit(void *state, uint32_t shard, struct pl_operation *op)
{
    (void)shard;
    op->next = NULL;
    pl_shard_submit(((struct replica *)state)->shard, op);
    ((struct replica *)state)->is_woken = true;
}

static void confirm(void *state, struct pl_operation *op)
{
    op->next = NULL;
    pl_shard_confirm_operations(((struct replica *)state)->shard, (struct pl_operation_queue){ op, op });
    ((struct replica *)state)->is_woken = true;
}

static struct pl_tables *tables_of_replica(void *state)
{
    return pl_tables_ref(((struct replica *)state)->tables);
}

static void tell_leader(void *state, struct pl_reason *why)
{
    (void)state;
    (void)why;
}

void ring_server_opened(struct replica *replica)
{
    struct ring_port *port = port_of(replica);
    struct pl_router_options options = {
        replica->machine->all->partition_count,
        1,
        replica->machine->clock,
        &port->node->hot_keys,
        { .submit = submit, .tables = tables_of_replica, .tell_leader = tell_leader, .state = replica }
    };
    struct pl_shard *shard = replica->shard;
    struct pl_router_replica parts = { pl_shard_state(shard), pl_shard_counters(shard),
                                       pl_shard_lead(shard),  pl_shard_sequences(shard),
                                       replica->machine->dir, replica->group,
                                       pl_shard_locks(shard), pl_shard_may_lack_partitions(shard) };

    if (pl_router_new(&options, &port->observer) != 0 || pl_router_set_replica(port->observer, &parts) != 0)
        abort();
    options.callbacks.confirm = confirm;
    if (pl_router_new(&options, &port->router) != 0 || pl_router_set_replica(port->router, &parts) != 0)
        abort();
}

/* The shard still has the operations, so they end later. */
void ring_server_closing(struct replica *replica)
{
    struct ring_port *port = port_of(replica);

    for (struct region_trip *trip = region_of(replica->machine)->world->trips; trip != NULL;
         trip = trip->next)
        if (trip->state == REGION_RUNNING && trip->replica == replica)
            trip->state = REGION_LOST;
    pl_router_free(port->router);
    pl_router_free(port->observer);
    port->router = port->observer = NULL;
    pl_role_retire(&port->role);
    pl_role_clear(&port->role);
}

void ring_server_finished(struct replica *replica, struct pl_operation *op)
{
    pl_router_returned(port_of(replica)->router, op);
}

void ring_server_end(struct ring_node *node)
{
    for (struct ring_port **port = node->ports; port < node->ports + RING_GROUPS_MAX; port++)
        if (*port != NULL) {
            pl_role_deinit(&(*port)->role);
            free(*port);
            *port = NULL;
        }
}

void ring_truth_follow(struct replica *replica, const struct pl_shard_role *role)
{
    struct region *region = region_of(replica->machine);
    struct ring *ring = &region->ring;

    if (replica->group != PL_META_GROUP || !role->whole || role->applied_entry <= region->tables_entry)
        return;
    region->tables_entry = role->applied_entry;
    pl_tables_unref(region->tables);
    region->tables = pl_tables_ref(replica->tables);
    ring->newest.version = UINT64_MAX; /* so that nodes always look for newer metadata */
}

void ring_clients_watch_source(struct ring_port *port)
{
    struct region *region = region_of(port->node->machine);

    region->has_changed = true;
    region->changed_ms = region->world->now_ms;
}

/* No note of these kinds is sent here. */
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wunused-parameter"
/* NOLINTBEGIN(misc-unused-parameters) */
void ring_server_serve(struct ring_node *node, uint16_t from, const struct ring_envelope *envelope,
                       struct pl_bytes request)
{
    abort();
}

void ring_server_call(struct ring_node *node, uint16_t from, const struct ring_call *call,
                      struct pl_bytes read_set)
{
    abort();
}

void ring_clients_take_reply(struct ring *ring, const struct ring_envelope *envelope, struct pl_bytes reply)
{
    abort();
}

void ring_tellers_take_result(struct ring *ring, const struct ring_call *call, struct pl_bytes read_set)
{
    abort();
}
/* NOLINTEND(misc-unused-parameters) */
#pragma GCC diagnostic pop

void region_prepare(struct region *region)
{
    struct machines *machines = &region->ring.machines;

    machines->finished = ring_server_finished;
    machines->opened = ring_node_opened;
    machines->role = ring_node_publish_role;
    machines->turned = ring_node_turned;
    machines->closing = ring_server_closing;
    machines->noted = ring_node_noted;
    for (uint16_t i = 1; i <= machines->count; i++) {
        region->ring.nodes[i].machine = &machines->at[i];
        region->nodes[i] = (struct region_node){ region, &region->ring.nodes[i] };
    }
}

/* ---- operations --------------------------------------------------------------------------------------- */

static uint16_t group_of(const struct ring_node *node, uint16_t partition)
{
    const struct pl_ring *ring = &node->machine->local.ring;

    return ring->version == 0 || partition == UINT16_MAX ? PL_META_GROUP : ring->owners[partition].group;
}

struct replica *region_find_owner(struct region *region, uint16_t partition)
{
    const struct ring_node *newest = &region->ring.nodes[1];

    for (uint16_t i = 2; i <= region->ring.machines.count; i++)
        if (region->ring.machines.at[i].local.ring.version > newest->machine->local.ring.version)
            newest = &region->ring.nodes[i];
    return ring_find_leader(&region->ring, group_of(newest, partition));
}

bool region_run_at(struct replica *replica, struct pl_operation *op)
{
    bool is_complete = pl_router_run(port_of(replica)->observer, op);

    pl_router_release_snapshot(port_of(replica)->observer);
    return is_complete;
}

static bool run_trip(struct region_trip *trip)
{
    struct pl_router *router = port_of(trip->replica)->router;

    trip->grounds = replica_grounds_of(trip->replica);
    pl_router_release_snapshot(router);
    return pl_router_run(router, &trip->op);
}

struct region_trip *region_submit(struct region *region, uint16_t (*build)(struct region_trip *trip),
                                  uint32_t number)
{
    struct region_trip *trip = new_zeroes(sizeof *trip);

    trip->next = region->world->trips;
    trip->region = region;
    trip->build = build;
    trip->number = number;
    trip->begun_ms = region->world->now_ms;
    region->world->trips = trip;
    return trip;
}

/* As the front does, it holds a pull that finds nothing. */
static bool must_hold(struct region_trip *trip)
{
    struct pl_region_request request;
    struct pl_region_result result;

    if (trip->op.name != PL_OP_REGION_READ || pl_region_result_read(&trip->op, &result) != 0 ||
        !result.is_at_end || result.row_count > 0 || pl_region_request_read(&trip->op, &request) != 0)
        return false;
    trip->held_ms = trip->region->world->now_ms;
    trip->hold_until_ms = trip->begun_ms + (result.to != request.after ? MIN(request.wait_ms, REGION_HELLO_MS)
                                                                       : request.wait_ms);
    return trip->held_ms < trip->hold_until_ms;
}

static void arrive(struct pl_operation *op)
{
    struct region_trip *trip = op->owner;
    struct region_world *world = trip->region->world;
    bool is_refused = op->reply.rc == PL_ENOTLEADER || op->reply.rc == PL_EMOVED;
    bool repeats = is_refused ? world->now_ms < trip->begun_ms + GIVE_UP_MS : must_hold(trip);

    if (op->name == PL_OP_REGION_READ && op->reply.rc == 0) {
        if (trip->grounds.term == 0)
            REGION_FAIL(world, "a node of %s answers, although it does not lead", trip->region->name.data);
        replica_check_answer(trip->replica, trip->grounds, "a pull");
    }
    trip->state = repeats ? REGION_TO_SEND : REGION_TO_RETURN;
    trip->due_ms = world->now_ms + (repeats ? POLL_MS : region_chance(world, 3));
}

/* A stale route may lead to any replica, also to that of another partition. */
static void send_trip(struct region_trip *trip)
{
    struct ring_node *any = ring_any_node(&trip->region->ring);
    uint16_t partition;

    pl_operation_reset(&trip->op, PL_OP_GET);
    partition = trip->build(trip);
    trip->op.owner = trip;
    trip->op.done = arrive;
    trip->state = REGION_RUNNING;
    if (region_chance(trip->region->world, 4) == 0 && machine_runs(any->machine))
        trip->replica = machine_replica(
            any->machine,
            group_of(any, trip->origin != NULL && partition != UINT16_MAX
                              ? (uint16_t)ring_chance(&trip->region->ring,
                                                      trip->region->ring.machines.partition_count)
                              : partition));
    else
        trip->replica = region_find_owner(trip->region, partition);
    if (trip->replica == NULL || trip->replica->tables == NULL)
        trip->op.reply.rc = PL_ENOTLEADER;
    if (trip->op.reply.rc != 0 || run_trip(trip))
        arrive(&trip->op);
}

static uint16_t copy_origin(struct region_trip *trip)
{
    struct pl_operation *op = &trip->op;

    op->name = trip->origin->name;
    op->asked = trip->origin->asked;
    op->asked.table_name = pl_arena_copy(&op->arena, op->asked.table_name);
    op->asked.region.body = pl_arena_copy(&op->arena, op->asked.region.body);
    return op->name == PL_OP_REGION_ALTER ? UINT16_MAX : op->asked.region.partition;
}

static void complete_origin(struct region_trip *trip, int rc)
{
    struct pl_operation *op = trip->origin;

    trip->done = NULL;
    trip->origin = NULL;
    if (rc == 0)
        op->reply.text = pl_arena_copy(&op->arena, trip->op.reply.text);
    else
        pl_operation_fail(op, rc, rc == trip->op.reply.rc ? trip->op.reply.why : NULL);
    op->done(op);
}

static void run(void *state, struct pl_operation *op)
{
    struct region_trip *trip = region_submit(((struct region_node *)state)->region, copy_origin, 0);

    trip->done = complete_origin;
    trip->node = state;
    trip->origin = op;
}

/* New ones are put in front, so they wait for the next millisecond. */
static void move_trips(struct region_world *world)
{
    for (struct region_trip *trip = world->trips, *next, **at; trip != NULL; trip = next) {
        bool is_orphan = trip->node != NULL && trip->origin == NULL;

        next = trip->next;
        if (trip->state == REGION_RUNNING || trip->due_ms > world->now_ms)
            continue;
        if (trip->state == REGION_TO_SEND && !is_orphan) {
            if (trip->region->changed_ms >= trip->held_ms || world->now_ms >= trip->hold_until_ms)
                send_trip(trip);
            continue;
        }
        if (trip->done != NULL)
            trip->done(trip, trip->state == REGION_LOST ? PL_EUNSURE : trip->op.reply.rc);
        for (at = &world->trips; *at != trip;)
            at = &(*at)->next;
        *at = next;
        pl_operation_deinit(&trip->op);
        free(trip);
    }
}

/* ---- requests ----------------------------------------------------------------------------------------- */

/* Requests are small, so only replies queue. A HELLO has a connection of its own. */
static void occupy_link(struct region_exchange *exchange)
{
    struct region_world *world = exchange->to->world;
    uint64_t *free_ms =
        &world->link_free_ms[exchange->from->region - world->regions][exchange->to - world->regions];

    if (pl_bytes_has_prefix(pl_buf_view(&exchange->request), pl_str("HELLO")))
        return;
    world->carried_bytes += exchange->state == RETURNS ? exchange->reply.len : exchange->request.len;
    if (world->bytes_per_ms == 0 || exchange->state != RETURNS)
        return;
    exchange->due_ms = *free_ms = MAX(*free_ms, world->now_ms) + exchange->reply.len / world->bytes_per_ms;
    if (*free_ms > world->now_ms + QUEUED_MS_MAX)
        REGION_FAIL(world, "a link is full for %llu ms", (unsigned long long)(*free_ms - world->now_ms));
}

static void travel(struct region_exchange *exchange)
{
    struct region_world *world = exchange->to->world;

    exchange->due_ms = world->now_ms + 1;
    if (exchange->from == NULL || exchange->is_for_all)
        return;
    occupy_link(exchange);
    exchange->due_ms += region_chance(world, world->delay_ms + 1);
    if (region_chance(world, 1000) < world->late)
        exchange->due_ms += region_chance(world, LATE_MS);
    if (region_chance(world, 1000) < world->loss)
        exchange->state = LOST;
}

static struct region_exchange *post(struct region *to, struct region_node *from, struct pl_bytes request)
{
    struct region_exchange *exchange = new_zeroes(sizeof *exchange);

    *exchange = (struct region_exchange){ to->world->exchanges, to, from, .timeout_ms = UINT64_MAX };
    pl_buf_append_bytes(&exchange->request, request);
    to->world->exchanges = exchange;
    return exchange;
}

/* The node could be a copy. With the token of its original, it would acknowledge what the original lacks. */
static void check_token(const struct region_node *node, struct pl_bytes request)
{
    char old[48];
    int len = snprintf(old, sizeof old, "\"token\":%llu", (unsigned long long)node->old_token);

    if (node->old_token != 0 && pl_bytes_has_prefix(request, pl_str("PULL")) &&
        memmem(request.data, request.len, old, (size_t)len) != NULL)
        REGION_FAIL(node->region->world, "%s pulls with the token from before its start",
                    node->region->name.data);
}

static void send_request(void *state, uint32_t index, struct pl_bytes request, uint32_t timeout_ms,
                         struct pl_region_call *call)
{
    struct region_node *node = state;
    struct region_world *world = node->region->world;
    struct region *to = &world->regions[node->region->others[index].data[0] - 'a'];
    struct region_exchange *exchange = post(to, node, request);

    check_token(node, request);
    exchange->call = call;
    exchange->timeout_ms = world->now_ms + timeout_ms;
    travel(exchange);
    if (region_chance(world, 1000) < world->doubled)
        travel(post(to, node, request));
}

static void ask_nodes(void *state, struct pl_bytes request, struct pl_region_call *call)
{
    struct region_exchange *exchange = post(((struct region_node *)state)->region, state, request);

    exchange->call = call;
    exchange->is_for_all = true;
}

void region_command(struct region *region, const char *format, ...)
{
    struct pl_reason request;
    va_list args;

    va_start(args, format);
    pl_reason_vset(&request, 0, format, args);
    va_end(args);
    post(region, NULL, pl_str(request.text));
}

static void answer(void *state, void *client, int rc, struct pl_bytes text)
{
    struct region_exchange *exchange = client;

    (void)state;
    exchange->rc = rc;
    pl_buf_append_bytes(&exchange->reply, text);
    pl_buf_append_bytes(&exchange->reply, pl_str(exchange->is_for_all ? "\n" : ""));
    exchange->state = RETURNS;
    travel(exchange);
}

static void serve(struct region_exchange *exchange)
{
    struct region *to = exchange->to;
    struct region_node *node = &to->nodes[ring_any_node(&to->ring)->machine->place];

    exchange->state = SERVED;
    for (uint16_t i = 1; i <= to->ring.machines.count && exchange->is_for_all; i++)
        if (to->nodes[i].regions != NULL)
            pl_regions_serve(to->nodes[i].regions, pl_buf_view(&exchange->request), true, exchange);
    if (!exchange->is_for_all && node->regions != NULL)
        pl_regions_serve(node->regions, pl_buf_view(&exchange->request), false, exchange);
    else if (exchange->state == SERVED && (!exchange->is_for_all || exchange->reply.len == 0))
        answer(NULL, exchange, PL_ECLOSED, pl_str("the node is down"));
}

static void reply_to_caller(struct region_exchange *exchange, int rc, struct pl_bytes text)
{
    struct pl_region_call *call = exchange->call;

    exchange->call = NULL;
    if (call != NULL)
        pl_regions_replied(call, rc, text);
}

static bool is_cut(const struct region_exchange *exchange)
{
    uint64_t now_ms = exchange->to->world->now_ms;

    return exchange->from != NULL && !exchange->is_for_all &&
           (exchange->from->region->only_answers || now_ms < exchange->to->cut_until_ms ||
            now_ms < exchange->from->region->cut_until_ms);
}

static void move_exchanges(struct region_world *world)
{
    for (struct region_exchange *exchange = world->exchanges, *next, **at; exchange != NULL;
         exchange = next) {
        next = exchange->next;
        if (world->now_ms >= exchange->timeout_ms || is_cut(exchange) ||
            (exchange->state == LOST && world->now_ms >= exchange->due_ms + REGION_HELLO_MS))
            reply_to_caller(exchange, PL_ECLOSED, pl_str("the link is down"));
        if (exchange->state == SERVED || exchange->due_ms > world->now_ms ||
            (exchange->state == LOST && exchange->call != NULL))
            continue;
        if (exchange->state == TRAVELS && !is_cut(exchange)) {
            serve(exchange);
            continue;
        }
        reply_to_caller(exchange, exchange->rc, pl_buf_view(&exchange->reply));
        pl_buf_append_byte(&exchange->request, 0);
        pl_buf_append_byte(&exchange->reply, 0);
        if (exchange->from == NULL)
            region_answered(exchange->to, exchange->request.data, exchange->rc, exchange->reply.data);
        for (at = &world->exchanges; *at != exchange;)
            at = &(*at)->next;
        *at = next;
        pl_buf_deinit(&exchange->request);
        pl_buf_deinit(&exchange->reply);
        free(exchange);
    }
}

/* ---- nodes -------------------------------------------------------------------------------------------- */

/* A follower's tables lag, and a spare gets the leader's. */
static struct pl_tables *tables_of_node(void *state)
{
    const struct region_node *node = state;
    struct pl_tables *tables = node->ring_node->machine->meta.tables;

    tables = tables != NULL ? tables : node->region->tables;
    return tables != NULL ? pl_tables_ref(tables) : NULL;
}

static bool leads(void *state, uint16_t partition)
{
    struct ring_node *node = ((struct region_node *)state)->ring_node;

    return pl_role_lead_term(&ring_port_of(node, group_of(node, partition))->role) != 0;
}

static bool leads_meta(void *state)
{
    return leads(state, UINT16_MAX);
}

static uint64_t next_random(void *state)
{
    return region_chance(state, UINT64_MAX);
}

void region_node_begin(struct region_node *node)
{
    struct region *region = node->region;
    const struct pl_table *table = region_table(region);
    struct pl_regions_options options = { region->name,
                                          region->others,
                                          region->world->count - 1,
                                          region->ring.machines.partition_count,
                                          node->ring_node->machine->clock,
                                          { next_random, region->world },
                                          .limits = region->world->limits,
                                          .trust = node->ring_node->machine->trust,
                                          .driver = { tables_of_node, leads, leads_meta, run, send_request,
                                                      ask_nodes, answer, node } };

    node->old_token = table != NULL && table->global != NULL ? pl_region_notes_of(table->global).token : 0;
    ring_node_begin(node->ring_node);
    if (node->ring_node->machine->dir != NULL && pl_regions_new(&options, &node->regions) != 0)
        abort();
}

/* What the node has sent goes on without it. */
void ring_clients_end(struct ring_node *ring_node)
{
    struct region_node *node = &region_of(ring_node->machine)->nodes[ring_node->machine->place];
    struct region_world *world = node->region->world;

    pl_regions_stop(node->regions);
    for (struct region_trip *trip = world->trips; trip != NULL; trip = trip->next)
        if (trip->node == node && trip->origin != NULL)
            complete_origin(trip, PL_ECLOSED);
    for (struct region_exchange *exchange = world->exchanges; exchange != NULL; exchange = exchange->next)
        if (exchange->from == node)
            reply_to_caller(exchange, PL_ECLOSED, pl_str("the node has ended"));
    pl_regions_stop(node->regions);
    pl_regions_free(node->regions);
    node->regions = NULL;
}

void region_nodes_pass_ms(struct region_world *world)
{
    move_trips(world);
    move_exchanges(world);
    for (struct region *region = world->regions; region < world->regions + world->count + world->has_twin;
         region++)
        for (uint16_t i = 1; i <= region->ring.machines.count && world->now_ms % TICK_MS == 0; i++)
            if (machine_runs(region->nodes[i].ring_node->machine))
                pl_regions_tick(region->nodes[i].regions);
}

void region_nodes_end(struct region_world *world)
{
    while (world->trips != NULL || world->exchanges != NULL) {
        world->now_ms += GIVE_UP_MS;
        move_trips(world);
        move_exchanges(world);
    }
}
