/* SPDX-License-Identifier: MIT */
#include "ring.h"

#include "daemon/rpc/rpc_client.h"
#include "engine/shard/confirmation.h"
#include "model/caller.h"
#include "model/wire.h"

/* An operation at the node that runs it. */
struct ring_served {
    struct pl_operation op;
    struct ring_port *port;
    uint16_t from;
    struct ring_envelope envelope;
    struct pl_buf rows;
    struct ring_call_memory teller; /* `call.request` 0: it is another client's */
    struct ring_errand *errand;     /* NULL unless it is from ring_server_begin() */
    uint64_t due_ms; /* it is back from the shard, and its router turns to it then; 0: it is not */
    struct replica_grounds grounds; /* of the replica, when it came */
    struct ring_served *next;
};

/* ---- ports -------------------------------------------------------------------------------------------- */

struct ring_port *ring_port_of(struct ring_node *node, uint16_t group)
{
    struct ring_port *port = node->ports[group];

    if (port != NULL)
        return port;
    port = node->ports[group] = malloc(sizeof *port);
    if (port == NULL)
        abort();
    *port = (struct ring_port){ .node = node, .group = group };
    pl_role_init(&port->role);
    return port;
}

static struct replica *replica_of(const struct ring_port *port)
{
    return machine_replica(port->node->machine, port->group);
}

static void submit(void *state, uint32_t shard, struct pl_operation *op)
{
    struct replica *replica = replica_of(state);

    (void)shard;
    op->next = NULL;
    pl_shard_submit(replica->shard, op);
    replica->is_woken = true;
}

static void confirm(void *state, struct pl_operation *op)
{
    struct replica *replica = replica_of(state);

    op->next = NULL;
    pl_shard_confirm_operations(replica->shard, (struct pl_operation_queue){ op, op });
    replica->is_woken = true;
}

static struct pl_tables *tables(void *state)
{
    return pl_tables_ref(replica_of(state)->tables);
}

static struct pl_fill_progress filled(void *, uint32_t)
{
    return (struct pl_fill_progress){};
}

/* The function has run already, or the shard runs it. Its teller runs it again after a conflict. */
static bool commit_call(void *state, struct pl_operation *op)
{
    if (op->reply.rc != 0)
        return true;
    if (pl_call_is_due(op))
        ring_schedule_take_call(state, op);
    else
        submit(state, 0, op);
    return false;
}

static void tell_leader(void *state, struct pl_reason *why)
{
    (void)state;
    (void)why;
}

void ring_server_opened(struct replica *replica)
{
    struct ring_port *port = ring_port_of(ring_node_of(replica->machine), replica->group);
    struct pl_router_options options = {
        .partition_count = RING_PARTITIONS,
        .shard_count = 1,
        .clock = replica->machine->clock,
        .hot_keys = &port->node->hot_keys,
        .callbacks = { .submit = submit,
                       .confirm = confirm,
                       .tables = tables,
                       .filled = filled,
                       .call = commit_call,
                       .tell_leader = tell_leader,
                       .state = port },
    };
    struct pl_router_replica parts = { .state = pl_shard_state(replica->shard),
                                       .counters = pl_shard_counters(replica->shard),
                                       .lead = pl_shard_lead(replica->shard),
                                       .sequences = pl_shard_sequences(replica->shard),
                                       .dir = replica->machine->dir,
                                       .group = replica->group,
                                       .locks = pl_shard_locks(replica->shard),
                                       .may_lack_partitions = pl_shard_may_lack_partitions(replica->shard) };

    if ((port->router == NULL && pl_router_new(&options, &port->router) != 0) ||
        pl_router_set_replica(port->router, &parts) != 0)
        abort();
}

static void free_first(struct ring_served **list)
{
    struct ring_served *served = *list;

    *list = served->next;
    pl_operation_deinit(&served->op);
    pl_buf_deinit(&served->rows);
    pl_read_set_deinit(&served->teller.read_set);
    if (served->errand != NULL)
        pl_read_set_deinit(&served->errand->read_set);
    free(served->errand);
    free(served);
}

static void free_dropped(struct ring_port *port)
{
    while (port->dropped != NULL)
        free_first(&port->dropped);
    ring_schedule_free(port->dropped_dispatcher);
    port->dropped_dispatcher = NULL;
}

/* The shard still has the operations, so they are freed later. */
void ring_server_closing(struct replica *replica)
{
    struct ring_port *port = ring_port_of(ring_node_of(replica->machine), replica->group);
    struct ring_schema *schema = &ring_of(replica->machine)->schema;

    if (replica->group == PL_META_GROUP && schema->node == port->node)
        schema->node = NULL;
    ring_barrier_closing(replica);
    pl_snapshot_close(port->pinned);
    port->pinned = NULL;
    free_dropped(port);
    port->dropped = port->served;
    port->served = NULL;
    port->dropped_dispatcher = port->dispatcher;
    port->dispatcher = NULL;
    memset(port->watched, 0, sizeof port->watched);
    (void)pl_router_set_replica(port->router, NULL);
    pl_role_retire(&port->role);
    pl_role_clear(&port->role);
}

void ring_server_end(struct ring_node *node)
{
    for (struct ring_port **port = node->ports; port < node->ports + RING_GROUPS_MAX; port++) {
        if (*port == NULL)
            continue;
        free_dropped(*port);
        pl_router_free((*port)->router);
        pl_role_deinit(&(*port)->role);
        free(*port);
        *port = NULL;
    }
}

/* ---- operations --------------------------------------------------------------------------------------- */

/* In a server a router has a thread of its own, which may be busy. */
void ring_server_finished(struct replica *replica, struct pl_operation *op)
{
    struct ring *ring = ring_of(replica->machine);
    struct ring_served *served = op->owner;

    if (ring_schedule_finished(replica, op))
        return;
    if (op->plan.has_waited && ring->late_ms > 0 && !ring->machines.healed)
        served->due_ms = ring->machines.now_ms + ring_chance(ring, ring->late_ms);
    else
        pl_router_returned(served->port->router, op);
}

/* A late read goes on as soon as it could show a later write without an earlier one, and now and then after any change. */
static bool goes_on(struct ring *ring, const struct ring_served *served)
{
    uint16_t account = served->teller.call.account,
             first = (uint16_t)(account - account % RING_BRANCH_ACCOUNTS);
    bool has_changed = (ring->history.just_written >> first) % (1U << RING_BRANCH_ACCOUNTS) != 0;

    return served->due_ms <= ring->machines.now_ms ||
           (has_changed && (ring_branch_lacks_write(ring, first) || ring_chance(ring, 16) == 0));
}

void ring_server_pass_ms(struct ring_node *node)
{
    for (struct replica *replica = &node->machine->meta; replica != NULL; replica = replica->next) {
        struct ring_port *port = ring_port_of(node, replica->group);

        if (ring_of(node->machine)->has_schedule && replica->shard != NULL)
            ring_schedule_pass_ms(replica);
        for (struct ring_served *served = port->served, *next; served != NULL; served = next) {
            next = served->next;
            if (served->teller.commit.wait != NULL)
                ring_direct_watch(&served->teller, replica);
            if (served->due_ms != 0 && goes_on(ring_of(node->machine), served)) {
                served->due_ms = 0;
                pl_router_returned(port->router, &served->op);
            }
        }
    }
}

bool ring_server_is_busy(const struct replica *replica)
{
    return ring_port_of(ring_node_of(replica->machine), replica->group)->served != NULL;
}

static void send_reply(struct ring_served *served)
{
    struct pl_buf note = { 0 };

    served->envelope.outcome = pl_outcome_of(&served->op);
    served->envelope.entry = pl_role_applied(&served->port->role);
    served->envelope.reply_term = pl_role_leader(&served->port->role).term;
    pl_buf_append_byte(&note, RING_REPLY);
    pl_buf_append(&note, &served->envelope, sizeof served->envelope);
    if (served->envelope.outcome != PL_OUTCOME_REFUSED) {
        pl_buf_append_bytes(&note, pl_buf_view(&served->rows));
        pl_wire_write_reply(&served->op, &note);
    }
    ring_node_send(served->port->node, served->from, &note);
    pl_buf_deinit(&note);
}

static void send_result(struct ring_served *served)
{
    struct pl_buf note = { 0 };

    ring_call_conclude(&served->teller, &served->op);
    ring_tellers_note_reply(ring_of(served->port->node->machine), &served->teller.call);
    pl_buf_append_byte(&note, RING_RESULT);
    pl_buf_append(&note, &served->teller.call, sizeof served->teller.call);
    pl_buf_append_bytes(&note, pl_buf_view(&served->teller.read_set.entries));
    ring_node_send(served->port->node, served->from, &note);
    pl_buf_deinit(&note);
}

/* Whatever needs the leader, and the claim that a table does not exist. */
static void check_grounds(const struct ring_served *served)
{
    const struct pl_operation *op = &served->op;
    int rc = op->reply.rc;
    const char *what = NULL;

    if (served->grounds.term == 0)
        return;
    if (rc == PL_ENOTABLE)
        what = "that a table does not exist";
    else if (rc == PL_ECONDITION || rc == PL_ECANCELLED)
        what = "a failed condition";
    else if (rc == 0 && (op->name == PL_OP_TRANSACT_GET || pl_operation_kind(op->name) != PL_OPERATION_READ))
        what = "a transaction or a write";
    else if (rc == 0 && pl_rpc_client_needs_leader(op))
        what = op->asked.consistent ? "a consistent read" : "a read that needs the leader";
    if (what != NULL)
        replica_check_answer(replica_of(served->port), served->grounds, what);
}

static void answer(struct pl_operation *op)
{
    struct ring_served *served = op->owner, **at = &served->port->served;

    if (op->plan.has_waited) {
        pl_router_read_after_wait(served->port->router, op);
        ring_of(served->port->node->machine)->events[RING_HELD_READS]++;
    }
    check_grounds(served);
    if (served->errand != NULL)
        served->errand->finish(served->errand, op);
    else if (pl_operation_kind(op->name) == PL_OPERATION_SCHEMA)
        ring_schema_answered(ring_of(served->port->node->machine), op);
    else if (served->teller.call.request != 0)
        send_result(served);
    else
        send_reply(served);
    while (*at != served)
        at = &(*at)->next;
    free_first(at);
}

static int write_row(struct pl_operation *op, struct pl_item item)
{
    struct ring_served *served = op->owner;

    if (served->teller.call.request != 0)
        ring_call_take_item(&served->teller.call, item);
    else
        pl_wire_write_row(op, item, &served->rows);
    return 0;
}

static int write_record(struct pl_operation *op, const struct pl_reply_record *record)
{
    pl_wire_write_record(record, &((struct ring_served *)op->owner)->rows);
    return 0;
}

static struct ring_served *new_served(struct ring_port *port, enum pl_operation_name name)
{
    struct ring_served *served = calloc(1, sizeof *served);

    if (served == NULL)
        abort();
    served->port = port;
    served->next = port->served;
    port->served = served;
    pl_operation_init(&served->op, name);
    return served;
}

/* As in pl_leg_get_directly(). */
static bool is_direct_get(const struct ring_served *served)
{
    return served->op.name == PL_OP_GET && served->op.plan.read_set == NULL &&
           served->from == served->port->node->machine->number;
}

static void resume(struct pl_operation *op)
{
    if (pl_router_run(((struct ring_served *)op->owner)->port->router, op))
        answer(op);
}

static void run(struct ring_served *served, bool is_allowed)
{
    struct ring_port *port = served->port;
    struct ring *ring = ring_of(port->node->machine);

    served->op.owner = served;
    served->op.done = answer;
    served->op.resume = resume;
    served->op.row = write_row;
    served->op.record = write_record;
    if (!is_allowed) {
        served->op.reply.rc = PL_ENOTLEADER;
        answer(&served->op);
        return;
    }
    if (replica_of(port) != NULL)
        served->grounds = replica_grounds_of(replica_of(port));
    ring->events[RING_ASKED_DEPOSED] += served->grounds.is_deposed;
    if (ring->machines.now_ms >= port->release_ms) {
        pl_router_release_snapshot(port->router);
        port->release_ms = ring->machines.now_ms + ring_chance(ring, ring->long_turn_ms);
    }
    pl_router_renew_tables(port->router);
    if ((is_direct_get(served) && pl_router_try_get(port->router, &served->op)) ||
        pl_router_run(port->router, &served->op))
        answer(&served->op);
}

void ring_server_serve(struct ring_node *node, uint16_t from, const struct ring_envelope *envelope,
                       struct pl_bytes request)
{
    struct ring_port *port = ring_port_of(node, envelope->group);
    struct ring_served *served = new_served(port, PL_OP_GET);
    bool has_term = envelope->term == PL_RPC_ANY_TERM || envelope->term == pl_role_lead_term(&port->role);

    served->from = from;
    served->envelope = *envelope;
    if (pl_wire_read_request(request, &served->op, NULL) != 0)
        RING_FAIL(ring_of(node->machine), "an operation cannot be read");
    run(served, envelope->term == 0 || (has_term && pl_role_serves_others(&port->role, envelope->entry)));
}

void ring_server_call(struct ring_node *node, uint16_t from, const struct ring_call *call,
                      struct pl_bytes read_set)
{
    struct ring_port *port = ring_port_of(node, call->envelope.group);
    struct ring_served *served =
        new_served(port, call->token.step == PL_TOKEN_ASKING ? PL_OP_LOCATE_TOKEN : call->name);

    served->from = from;
    served->teller.call = *call;
    pl_buf_append_bytes(&served->teller.read_set.entries, read_set);
    run(served, call->envelope.term == pl_role_lead_term(&port->role) && replica_of(port) != NULL &&
                    ring_call_build(replica_of(port), &served->teller, &served->op));
}

struct pl_operation *ring_server_begin(struct ring_port *port, enum pl_operation_name name, size_t size,
                                       struct ring_errand **errand)
{
    struct ring_served *served = new_served(port, name);

    *errand = served->errand = calloc(1, size);
    if (*errand == NULL)
        abort();
    served->errand->port = port;
    served->op.plan.commit = &served->errand->commit;
    return &served->op;
}

void ring_server_run(struct pl_operation *op)
{
    run(pl_container_of(op, struct ring_served, op), true);
}

void ring_server_change_schema(struct ring_node *node, enum pl_operation_name name, const char *table,
                               const char *definition)
{
    struct ring_served *served = new_served(ring_port_of(node, PL_META_GROUP), name);

    served->op.asked.table_name = pl_str(table);
    served->op.asked.definition = pl_str(definition);
    run(served, true);
}
