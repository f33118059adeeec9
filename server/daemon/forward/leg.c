/* SPDX-License-Identifier: MIT */
/*
 * In a ring with several groups, each partition belongs to one group, and any node accepts any request. A *leg* takes
 * one operation from this node to the group that owns its partition, and brings the reply back. scatter.c cuts batches
 * and scans into legs. All of this runs on the I/O thread of the client's connection.
 *
 *     pl_leg_send() ─▸ aim ─▸ sent ┄▸ returned ─┬─ a result, or a final error ──────────▸ done
 *                       ▴                       ├─ refused, and nothing was done ──────╮
 *                       │                       ╰─ told where its token is stored ─────┤
 *                       ╰──────────────────────────────────────────────────────────────╯
 *
 * The normal path of a write:
 *
 *  1. aim() hashes the item's key to a partition, and looks up its group in this node's routing table.
 *  2. write_request() encodes the operation, and the group's RPC client sends it to the group's leader, even if that is
 *     this node. The client waits for a leader if there is none, and decides what to send again after a broken link
 *     (daemon/rpc/retry_queue.h).
 *  3. The leader checks that it has the same table definitions as the sender and still owns the partition. It evaluates
 *     the write, and replies when a majority has stored it and the leader has applied it.
 *  4. returned() puts the reply into the operation, and calls `done`. learn() notes the partition's *epoch*, which
 *     counts its owners. The RPC client has raised the key's *watermark* to the write's log entry. This node's later
 *     reads carry both, and a replica that is behind them refuses, so a client reads its own writes.
 *
 * Refusals. The routing table may be out of date, so a group may answer PL_EMOVED, or have no leader. Nothing was done
 * then. After PL_EMOVED the leg is aimed again with the newest routes and tables. Without a leader, that happens only if
 * another group could take it. While a partition moves, the tries alternate between its old and its new group. From the
 * second refusal on, they pause in between. The leg gives up after twice the time that a request waits for a leader
 * (daemon/README.md). A write whose outcome is unknown (PL_EUNSURE) is never aimed again. A group also answers PL_EMOVED
 * if its tables differ from the sender's, or if it lacks a feature. Then every fifth try asks the meta group to enable it.
 *
 * Calls. Which items a procedure will use is not known before it runs. A call without a token goes to the group of the
 * key that key_predictor.h expects, or else to any group. A wrong guess only costs time. A live read that
 * must wait in another group is redirected there (model/live_read.h).
 *
 * Tokens. A request with a token goes to the partition that stores the token, its *home* (model/token_home.h). That is
 * the partition of the token's hash, unless that partition has a *pointer* to another one. If the items are in another
 * group, the leg first asks for a pointer to them, so that one group can commit both items and token (token_route.h).
 */
#include "daemon/forward/leg.h"

#include "base/machine.h"
#include "daemon/forward/call_key.h"
#include "daemon/forward/key_predictor.h"
#include "daemon/forward/remote_operation.h"
#include "daemon/forward/request_keys.h"
#include "daemon/forward/stamped.h"
#include "daemon/loop/client.h"
#include "engine/execute/read.h"
#include "model/attempt_deadline.h"
#include "model/live_read.h"
#include "model/wire.h"
#include "node/stats.h"

#include <limits.h>

enum {
    PAUSE_MS = 2, /* for each refusal so far */
    PAUSE_MS_MAX = 40,
    TOKEN_STEPS_MAX = 8, /* replies that only say where the token is stored */

    /*
     * See must_ask_meta_group(). The first try there comes after both groups of a move have refused. The period is odd,
     * so that those tries do not always take the turn of the same group.
     */
    FIRST_META_GROUP_TRY = 2,
    META_GROUP_TRY_PERIOD = 5,
};

static uint32_t partition_count(const struct pl_loop *loop)
{
    return pl_node_partition_count(loop->options.node);
}

static bool is_transaction(const struct pl_operation *op)
{
    return op->name == PL_OP_TRANSACT_GET || op->name == PL_OP_TRANSACT_WRITE;
}

/* ---- which partitions it needs ------------------------------------------------------------------------ */

static int note_children(struct pl_leg *leg, const struct pl_operation *copy)
{
    leg->partitions = pl_arena_alloc(&leg->op->arena, copy->child_count * sizeof *leg->partitions);
    for (uint32_t i = 0; leg->partitions != NULL && i < copy->child_count; i++)
        leg->partitions[i] = copy->children[i].plan.partition;
    return leg->partitions == NULL ? PL_ENOMEM : 0;
}

static int locate_copy(struct pl_leg *leg, struct pl_span *out)
{
    struct pl_operation copy;
    int rc;

    pl_operation_init(&copy, PL_OP_GET);
    rc = pl_request_keys_prepare_copy(leg->loop, leg->tables, leg->op, &copy);
    leg->is_valid_batch = rc == 0 && pl_leg_is_batch(&copy) && copy.child_count > 0;
    leg->has_key = rc == 0 && pl_request_keys_hash_query(&copy, &leg->key_hash);
    if (rc == 0)
        *out = pl_read_span(&copy, partition_count(leg->loop));
    if (rc == 0 && is_transaction(&copy))
        rc = note_children(leg, &copy);
    pl_operation_deinit(&copy);
    return rc;
}

uint32_t pl_leg_next_without(const struct pl_leg *leg, uint16_t group)
{
    uint32_t next = leg->next;

    while (next != 0 && pl_routing_table_route(leg->loop->routing, (uint16_t)next, 0).group == group)
        next = (next + 1) % partition_count(leg->loop);
    return next;
}

static bool may_run_anywhere(const struct pl_operation *op)
{
    return op->name == PL_OP_CALL && op->asked.token.data == NULL;
}

static bool is_led_here(const struct pl_loop *loop, uint16_t group)
{
    const struct pl_port *port = loop->meta;

    while (port != NULL && port->group != group)
        port = port->next;
    return port != NULL && pl_role_lead_term(port->role) != 0;
}

static bool has_leader(struct pl_loop *loop, uint16_t group)
{
    const struct pl_port *port = pl_port_of(loop, group);

    return port != NULL && pl_role_leader(port->role).node != 0;
}

/*
 * A random partition for a call that may run anywhere. The first try prefers a group that this node leads, which saves
 * a hop. Otherwise any group with a leader will do.
 */
static uint16_t choose_partition(const struct pl_leg *leg)
{
    struct pl_loop *loop = leg->loop;
    uint64_t now_ns = uv_hrtime();
    uint32_t count = partition_count(loop), previous = UINT32_MAX;
    uint16_t start = pl_key_partition(pl_key_hash(pl_bytes(&now_ns, sizeof now_ns)), count), chosen = start;
    bool is_chosen = false;

    for (uint32_t i = 0; i < count; i++) {
        uint16_t partition = (uint16_t)((start + i) % count);
        uint16_t group = pl_routing_table_route(loop->routing, partition, leg->refusals).group;

        if (group == previous)
            continue;
        previous = group;
        if (leg->refusals == 0 && is_led_here(loop, group))
            return partition;
        if (!is_chosen && has_leader(loop, group)) {
            is_chosen = true;
            chosen = partition;
        }
    }
    return chosen;
}

/* The prediction may be wrong, so the call must not wait for a group that has no leader or has refused it. */
static uint16_t predict_partition(const struct pl_leg *leg)
{
    struct pl_loop *loop = leg->loop;
    uint16_t partition;
    uint64_t hash;

    if (leg->refusals == 0 && leg->op->asked.call.target != 0)
        return (uint16_t)(leg->op->asked.call.target - 1);
    /* Only the meta group accepts every version that a subscriber may have (node/procedure/live_read.h). */
    if (leg->refusals % 2 == 1 && pl_call_is_live(leg->op) && has_leader(loop, PL_META_GROUP))
        return 0;
    if (leg->refusals > 0 || loop->key_predictor == NULL ||
        !pl_key_predictor_predict(loop->key_predictor, leg->op, &hash))
        return choose_partition(leg);
    partition = pl_key_partition(hash, partition_count(loop));
    return has_leader(loop, pl_routing_table_route(loop->routing, partition, 0).group)
               ? partition
               : choose_partition(leg);
}

static uint16_t hashed_partition(const struct pl_leg *leg)
{
    return pl_token_hash_partition(leg->op->asked.token, partition_count(leg->loop));
}

/*
 * Find the partitions that the operation needs. An invalid one goes to partition 0, whose owner is the meta group. That
 * group has the newest tables, so its error message is the right one.
 */
static int locate(struct pl_leg *leg, struct pl_span *out)
{
    const struct pl_operation *op = leg->op;
    uint32_t count = partition_count(leg->loop);

    *out = (struct pl_span){ 0 };
    leg->partitions = NULL;
    leg->is_valid_batch = false;
    leg->has_key = pl_request_keys_hash(leg->loop, leg->tables, op, false, &leg->key_hash);
    if (leg->has_key)
        out->first = out->last = pl_key_partition(leg->key_hash, count);
    else if (op->name == PL_OP_RECORDS)
        out->first = out->last = op->asked.records.partition < count ? op->asked.records.partition : 0;
    else if (op->name == PL_OP_REGION_READ || op->name == PL_OP_REGION_WRITE)
        out->first = out->last = op->asked.region.partition < count ? op->asked.region.partition : 0;
    else if (op->name == PL_OP_CALL)
        out->first = out->last = may_run_anywhere(op) ? predict_partition(leg) : hashed_partition(leg);
    else if (pl_wire_needs_run(op))
        out->last = (uint16_t)(count - 1);
    else if (locate_copy(leg, out) == PL_ENOMEM)
        return PL_ENOMEM;
    if (leg->first > out->first)
        out->first = (uint16_t)leg->first;
    if (leg->end != 0 && leg->end <= out->last)
        out->last = (uint16_t)(leg->end - 1);
    return 0;
}

/* ---- sending ------------------------------------------------------------------------------------------ */

static struct pl_route route_of(const struct pl_leg *leg, uint32_t partition)
{
    return pl_routing_table_route(leg->loop->routing, (uint16_t)partition, leg->refusals);
}

/*
 * Tell the group which partitions to read, and in which epochs this node knows them: the first of `span`, and those
 * after it that the same group owns. A partition that moves is read alone, so that its refusals delay no others.
 */
static int name_run(struct pl_leg *leg, struct pl_span span, struct pl_route route)
{
    struct pl_buf *epochs = &leg->loop->key_parts[0];
    uint32_t end = span.first + 1U;

    pl_buf_clear(epochs);
    pl_fields_put(epochs, route.epoch, PL_RUN_EPOCH_BYTES);
    for (; end <= span.last && !route.is_moving; end++) {
        struct pl_route next = route_of(leg, end);

        if (next.group != route.group || next.is_moving)
            break;
        pl_fields_put(epochs, next.epoch, PL_RUN_EPOCH_BYTES);
    }
    leg->next = end <= span.last ? end : 0;
    leg->op->asked.run = (struct pl_asked_run){ .first = span.first, .epochs = pl_buf_view(epochs) };
    return pl_buf_status(epochs);
}

/* The same for all wanted partitions of the group. Those between them get the epoch 0. */
static int name_marked(struct pl_leg *leg, struct pl_span span, struct pl_route route)
{
    struct pl_buf *epochs = &leg->loop->key_parts[0];

    pl_buf_clear(epochs);
    leg->next = 0;
    for (uint32_t i = span.first; i <= span.last; i++) {
        struct pl_route own = i == span.first ? route : route_of(leg, i);
        bool is_named = i == span.first || (leg->marks[i] != PL_LEG_UNWANTED && own.group == route.group &&
                                            !own.is_moving && !route.is_moving);

        if (leg->marks[i] != PL_LEG_UNWANTED)
            leg->marks[i] = is_named ? PL_LEG_NAMED : PL_LEG_WANTED;
        if (leg->marks[i] == PL_LEG_WANTED && leg->next == 0)
            leg->next = i;
        pl_fields_put(epochs, !is_named ? 0 : own.epoch > 0 ? own.epoch : 1, PL_RUN_EPOCH_BYTES);
    }
    leg->op->asked.run = (struct pl_asked_run){ .first = span.first, .epochs = pl_buf_view(epochs) };
    return pl_buf_status(epochs);
}

/* The group is about to get this partition. Open the link to its leader now, so that no request waits for that. */
static void expect_requests(struct pl_loop *loop, uint16_t group)
{
    struct pl_port *port = pl_port_of(loop, group);

    if (port != NULL)
        port->rpc_client.is_expected = true;
}

/* A partition of the request's items. False if they are not known, or are in several groups. */
static bool find_data(const struct pl_leg *leg, uint16_t *partition)
{
    uint64_t hash;

    if (leg->op->name == PL_OP_CALL) {
        if (leg->loop->key_predictor == NULL ||
            !pl_key_predictor_predict(leg->loop->key_predictor, leg->op, &hash))
            return false;
        *partition = pl_key_partition(hash, partition_count(leg->loop));
        return true;
    }
    *partition = leg->partitions[0];
    for (uint32_t i = 1; i < leg->op->child_count; i++)
        if (route_of(leg, leg->partitions[i]).group != route_of(leg, *partition).group)
            return false;
    return true;
}

/*
 * The partition that should store the token: one in the group of the items, or else `hashed`. Once a pointer is stored,
 * every retry with that token must go to its home. So a group without a leader, or with an unfit disk, is not proposed:
 * the retries would keep failing there, even if the prediction was wrong and the items are elsewhere.
 */
static uint16_t propose_home(const struct pl_leg *leg, uint16_t hashed)
{
    uint16_t partition, group;

    if (!find_data(leg, &partition))
        return hashed;
    group = route_of(leg, partition).group;
    if (!has_leader(leg->loop, group) || atomic_load(&pl_port_of(leg->loop, group)->role->is_unfit))
        return hashed;
    return group != route_of(leg, hashed).group ? partition : hashed;
}

/* An invalid transaction has no partitions. It is sent only for its error message, so its token needs no home. */
static void aim_token(struct pl_leg *leg, struct pl_span *span)
{
    if (leg->op->name == PL_OP_CALL || leg->partitions != NULL)
        span->first = span->last =
            pl_token_route_aim(&leg->token, hashed_partition(leg), propose_home(leg, hashed_partition(leg)),
                               pl_machine_uptime_ms());
    else
        leg->token = (struct pl_token_route){ 0 };
}

/*
 * Only the meta group can enable a feature. Any other group refuses an operation whose feature is not enabled, with the
 * same PL_EMOVED as for a partition that has moved. So some tries of such an operation go to the meta group. It enables
 * the feature before it looks at the partition, and a later try succeeds once the owner has copied the catalog.
 */
static bool must_ask_meta_group(const struct pl_leg *leg)
{
    return leg->op->features != 0 && leg->refusals % META_GROUP_TRY_PERIOD == FIRST_META_GROUP_TRY;
}

/* Choose `partition` and `group` for the next try. */
static int aim(struct pl_leg *leg)
{
    struct pl_span span;
    struct pl_route route;
    int rc = locate(leg, &span);

    if (rc != 0 || leg->is_valid_batch)
        return rc;
    if (pl_operation_has_token(leg->op))
        aim_token(leg, &span);
    route = route_of(leg, span.first);
    leg->partition = span.first;
    if (route.is_moving)
        expect_requests(leg->loop, route.other);
    if (leg->partitions == NULL && (pl_operation_kind(leg->op->name) == PL_OPERATION_READ ||
                                    pl_wire_needs_run(leg->op) || leg->op->name == PL_OP_CALL))
        rc = leg->marks != NULL ? name_marked(leg, span, route) : name_run(leg, span, route);
    leg->group = must_ask_meta_group(leg) ? PL_META_GROUP : route.group;
    return rc;
}

static void returned(struct pl_forward *forward, int rc, const struct pl_reason *why);

/*
 * After a write that may have reached other groups, this node's watermarks do not cover it. The next eventual read of each
 * group therefore goes to its leader, whose reply raises the watermark. If only global indexes have changed in other groups, a read
 * of one partition key need not.
 */
static bool lacks_watermark(struct pl_leg *leg, const struct pl_port *port)
{
    leg->role = port->role;
    leg->crossings = atomic_load(&leg->loop->routing->crossings);
    if (pl_rpc_client_needs_leader(leg->op) || leg->crossings == atomic_load(&port->role->crossings))
        leg->crossings = 0;
    leg->index_crossings = atomic_load(&leg->loop->routing->index_crossings);
    if (leg->has_key || pl_rpc_client_needs_leader(leg->op) ||
        leg->index_crossings == atomic_load(&port->role->index_crossings))
        leg->index_crossings = 0;
    return leg->crossings != 0 || leg->index_crossings != 0;
}

/* The reply to a read that covers crossings stands for writes of any key. Those of global indexes concern no key at all. */
static struct pl_role_keys keys_of(struct pl_leg *leg)
{
    if (leg->crossings != 0 || (!leg->has_key && leg->index_crossings == 0))
        return (struct pl_role_keys){ 0 };
    return (struct pl_role_keys){ pl_wire_tables_digest(leg->tables), &leg->key_hash, leg->has_key ? 1 : 0 };
}

static int encode(struct pl_leg *leg, struct pl_role *role)
{
    struct pl_operation sent;

    if (leg->token.step == PL_TOKEN_TO_HASH)
        return pl_remote_operation_prepare(&leg->forward, role, leg->op, leg->tables, &leg->request);
    if (leg->token.step == PL_TOKEN_ASKING) {
        sent = (struct pl_operation){ .name = PL_OP_LOCATE_TOKEN, .asked.token = leg->op->asked.token };
        sent.asked.call.deadline_ms = pl_attempt_deadline_ms(leg->op);
    } else {
        sent = *leg->op;
        leg->forward.expires_ms = leg->token.expires_ms;
    }
    sent.asked.token_home = &leg->token.home;
    return pl_remote_operation_prepare(&leg->forward, role, &sent, leg->tables, &leg->request);
}

static int write_request(struct pl_leg *leg, const struct pl_port *port)
{
    bool needs_leader = leg->op->asked.needs_leader;
    int rc;

    leg->forward = (struct pl_forward){
        .client = leg->client, .is_routed = true, .reply = &leg->reply, .done = returned
    };
    leg->forward.raises_watermark = lacks_watermark(leg, port);
    leg->forward.keys = keys_of(leg);
    leg->op->asked.needs_leader = leg->forward.raises_watermark || needs_leader;
    rc = encode(leg, port->role);
    leg->op->asked.needs_leader = needs_leader;
    if (leg->op->name == PL_OP_CALL)
        leg->forward.request.head = pl_str(PL_CALL_KEY_REQUEST);
    if (pl_forward_is_stamped(&leg->forward) && rc == 0)
        rc = pl_stamped_write_request(&leg->forward, &leg->op->arena);
    if (leg->refusals > 0)
        leg->forward.is_eventual = false; /* a follower may have refused only because it lags */
    if (leg->refusals == 0 && leg->pause_ms > 0)
        leg->forward.alone.resume_ms = uv_now(&leg->loop->uv) + leg->pause_ms;
    if (leg->refusals > 1)
        leg->forward.alone.resume_ms =
            uv_now(&leg->loop->uv) +
            (leg->refusals * PAUSE_MS < PAUSE_MS_MAX ? leg->refusals * PAUSE_MS : PAUSE_MS_MAX);
    return rc;
}

/* The node may get newer tables at any moment. The group must compare its own with those that chose the partitions. */
static bool try_to_send(struct pl_leg *leg)
{
    struct pl_port *port;
    int rc;

    pl_tables_unref(leg->tables);
    leg->tables = pl_tables_ref((struct pl_tables *)pl_loop_tables(leg->loop));
    rc = aim(leg);
    if (leg->is_valid_batch)
        return false;
    port = rc == 0 ? pl_port_of(leg->loop, leg->group) : NULL;
    if (rc == 0)
        rc = port == NULL ? PL_ENOMEM : write_request(leg, port);
    leg->op->asked.run = (struct pl_asked_run){ 0 };
    leg->op->reply.rc = rc;
    if (rc == 0)
        pl_rpc_client_add(&port->rpc_client, NULL, &leg->forward);
    return rc == 0;
}

bool pl_leg_send(struct pl_leg *leg)
{
    leg->refusals = 0;
    leg->begun_ms = uv_now(&leg->loop->uv);
    return try_to_send(leg);
}

void pl_leg_deinit(struct pl_leg *leg)
{
    pl_tables_unref(leg->tables);
    pl_buf_deinit(&leg->request);
    pl_buf_deinit(&leg->reply);
}

/* ---- direct gets -------------------------------------------------------------------------------------- */

/* A get without an RPC needs the same checks that write_request() asks for and pl_remote_operation_serve() makes. */
static bool may_read_here(struct pl_port *port, const struct pl_operation *op, const struct pl_tables *tables,
                          uint64_t hash)
{
    struct pl_role *role = port->role;
    bool has_watermark = atomic_load(&port->loop->routing->crossings) == atomic_load(&role->crossings);
    uint64_t digest = pl_wire_tables_digest(tables);
    struct pl_role_keys keys = { digest, &hash, 1 };

    if (pl_rpc_client_needs_leader(op) ? pl_role_lead_term(role) == 0 : !has_watermark)
        return false;
    if (!pl_role_serves_others(role, pl_role_watermark_of(role, &keys)) || pl_port_attach(port) != 0)
        return false;
    port->loop->touched = true; /* the end of the turn releases the router's tables and snapshot */
    pl_router_renew_tables(port->router);
    return digest != 0 && digest == pl_wire_tables_digest(pl_router_tables(port->router));
}

bool pl_leg_get_directly(struct pl_loop *loop, struct pl_operation *op)
{
    const struct pl_tables *tables = pl_loop_tables(loop);
    uint8_t epoch[PL_RUN_EPOCH_BYTES];
    struct pl_route route;
    struct pl_port *port;
    uint16_t partition;
    uint64_t hash;
    bool is_done;

    if (op->asked.read_seed != 0 || op->plan.table != NULL ||
        !pl_request_keys_hash(loop, tables, op, false, &hash))
        return false;
    partition = pl_key_partition(hash, partition_count(loop));
    route = pl_routing_table_route(loop->routing, partition, 0);
    port = pl_port_of(loop, route.group);
    if (port == NULL || !may_read_here(port, op, tables, hash))
        return false;
    pl_put_le32(epoch, route.epoch);
    op->asked.run = (struct pl_asked_run){ .first = partition, .epochs = pl_bytes(epoch, sizeof epoch) };
    is_done = pl_router_try_get(port->router, op);
    op->asked.run = (struct pl_asked_run){ 0 };
    if (is_done && op->reply.rc == 0)
        (void)pl_routing_table_learn(loop->routing, partition, route.group, op->reply.epoch);
    return is_done;
}

/* ---- replies ------------------------------------------------------------------------------------------ */

static void learn_owner(const struct pl_leg *leg, uint32_t partition, uint32_t epoch)
{
    if (!pl_routing_table_learn(leg->loop->routing, (uint16_t)partition, leg->group, epoch))
        pl_log(leg->loop->options.logger, PL_LOG_WARN, "left out a message",
               "g%u claims partition %u in epoch %u, in which another group owns it", leg->group, partition,
               epoch);
}

/* From then on, this node's reads of the partition go to no replica that is behind this reply. */
static void learn(struct pl_leg *leg)
{
    const struct pl_operation *op = leg->op;
    struct pl_routing_table *routing = leg->loop->routing;

    if (op->reply.crosses_groups || op->reply.rc == PL_EUNSURE)
        atomic_fetch_add(leg->has_key && op->reply.rc == 0 ? &routing->index_crossings : &routing->crossings,
                         1);
    if (leg->forward.raises_watermark)
        pl_role_cover_crossings(leg->role, leg->crossings, leg->index_crossings);
    if (!may_run_anywhere(op))
        learn_owner(leg, leg->partition, op->reply.epoch);
    for (uint32_t i = 0; leg->partitions != NULL && i < op->child_count; i++)
        learn_owner(leg, leg->partitions[i], op->children[i].reply.epoch);
}

/* Without memory for a predictor, calls run at any group. */
static void learn_key(struct pl_leg *leg, struct pl_bytes key)
{
    struct pl_loop *loop = leg->loop;
    uint16_t partition = pl_key_partition(pl_key_hash(key), partition_count(loop));

    if (may_run_anywhere(leg->op) && pl_routing_table_route(loop->routing, partition, 0).group != leg->group)
        pl_node_count_misrouted_call(loop->options.node);
    if (loop->key_predictor == NULL)
        loop->key_predictor = pl_key_predictor_new();
    if (loop->key_predictor != NULL)
        pl_key_predictor_learn(loop->key_predictor, leg->op, key);
}

/* A group without a leader may have given the partition away, or have been dissolved. */
static bool has_other_route(const struct pl_leg *leg)
{
    return (may_run_anywhere(leg->op) && !leg->loop->stopping) ||
           pl_routing_table_route(leg->loop->routing, (uint16_t)leg->partition, leg->refusals + 1).group !=
               leg->group;
}

static bool may_repeat(const struct pl_leg *leg)
{
    uint32_t wait_ms = pl_link_pool_options(leg->loop->options.link_pool)->wait_ms;
    int rc = leg->op->reply.rc;

    return (rc == PL_EMOVED || (rc == PL_ENOTLEADER && has_other_route(leg))) &&
           uv_now(&leg->loop->uv) - leg->begun_ms < 2 * (uint64_t)wait_ms &&
           (leg->client == NULL || !leg->client->closing);
}

/* After the last refusal, replace its error message with one that tells the user what to do. */
static void explain(struct pl_leg *leg, bool is_stale)
{
    struct pl_operation *op = leg->op;
    struct pl_buf missing = { 0 };

    if (op->reply.rc == PL_EMOVED && is_stale) {
        pl_operation_refuse(op, PL_EMOVED,
                            "g%u has other tables than this node, and nothing was done: see perilune ring",
                            leg->group);
    } else if (op->reply.rc == PL_EMOVED) {
        pl_operation_refuse(op, PL_EMOVED,
                            "partition %u is between two groups, and nothing was done: see perilune ring",
                            leg->partition);
    } else if (op->reply.rc == PL_ENOTLEADER) {
        pl_node_tell_missing(leg->loop->options.node, &missing);
        pl_operation_refuse(op, PL_ENOTLEADER, "partition %u has no leader: %.*s", leg->partition,
                            missing.len > 0 ? (int)missing.len : INT_MAX,
                            missing.len > 0 ? missing.data : "try again in a moment");
    }
    pl_buf_deinit(&missing);
}

/* Take off what follows the operation's reply. Returns the key of a call, if there is one. */
static struct pl_bytes take_trailer(struct pl_forward *forward)
{
    if (forward->request.head.len == 0)
        return pl_str("");
    if (pl_forward_is_stamped(forward))
        pl_stamped_take_reply(forward);
    return pl_call_key_take(forward);
}

/*
 * Take the reply to a LOCATE_TOKEN. If it is unknown whether the pointer was stored, the request itself has still done
 * nothing. So PL_EUNSURE becomes PL_EMOVED, which may be repeated.
 */
static void take_token_home(struct pl_leg *leg)
{
    struct pl_operation locate;
    int rc;

    pl_operation_init(&locate, PL_OP_LOCATE_TOKEN);
    pl_remote_operation_complete(&leg->forward, leg->loop, NULL, &locate);
    rc = locate.reply.rc;
    if (rc == 0 && (locate.reply.token_home == 0 || locate.reply.token_home > partition_count(leg->loop)))
        rc = PL_EIO;
    if (rc == 0) {
        learn_owner(leg, leg->partition, locate.reply.epoch);
        leg->op->reply =
            (struct pl_reply){ .token_home = locate.reply.token_home, .stamp_ms = locate.reply.stamp_ms };
    } else {
        pl_operation_fail(leg->op, rc == PL_EUNSURE ? PL_EMOVED : rc, locate.reply.why);
    }
    pl_operation_deinit(&locate);
}

/* The time that a call has spent in db:wait counts against its next wait. */
static void prepare_next_step(struct pl_leg *leg)
{
    struct pl_operation *op = leg->op;
    uint64_t spent_ms = uv_now(&leg->loop->uv) - leg->begun_ms;
    uint32_t wait_ms = pl_call_wait_ms(op);

    if (wait_ms > 0)
        op->asked.call.wait_ms = wait_ms > spent_ms ? wait_ms - (uint32_t)spent_ms : 1;
    op->reply = (struct pl_reply){ 0 };
    pl_rpc_client_hurry(&leg->loop->meta->rpc_client);
}

/* Send the next step of token_route.h. */
static void take_token_step(struct pl_leg *leg)
{
    struct pl_operation *op = leg->op;

    prepare_next_step(leg);
    if (++leg->token_steps > TOKEN_STEPS_MAX)
        op->reply.rc = pl_operation_refuse(
            op, PL_ECLOSED,
            "a call with a token must commit within %d s of reaching its group, and nothing was done",
            PL_TOKEN_COMMIT_MS / 1000);
    if (op->reply.rc != 0 || !pl_leg_send(leg))
        leg->done(leg);
}

/* Only a client's own call may wait. If that client has left, the redirect remains an ordinary interruption. */
static void follow_redirect(struct pl_leg *leg)
{
    if (leg->client != NULL && !pl_container_of(leg->client, struct pl_client, link)->has_left) {
        prepare_next_step(leg);
        if (pl_leg_send(leg))
            return;
    }
    leg->done(leg);
}

static void returned(struct pl_forward *forward, int rc, const struct pl_reason *why)
{
    struct pl_leg *leg = pl_container_of(forward, struct pl_leg, forward);
    bool is_stale = rc == 0 && forward->status == PL_RPC_STALE;
    struct pl_bytes key = rc == 0 ? take_trailer(forward) : pl_str("");
    struct pl_operation *op = leg->op;

    if (key.len > 0 && op->name == PL_OP_CALL)
        learn_key(leg, key);
    op->reply = (struct pl_reply){ 0 };
    if (rc != 0 || is_stale)
        pl_operation_fail(op, is_stale ? PL_EMOVED : rc, why);
    else if (leg->token.step == PL_TOKEN_ASKING)
        take_token_home(leg);
    else
        pl_remote_operation_complete(forward, leg->loop, leg->needs_plan ? leg->tables : NULL, op);
    if (pl_operation_has_token(op) && pl_token_route_follow(&leg->token, hashed_partition(leg), &op->reply)) {
        take_token_step(leg);
        return;
    }
    if (pl_live_read_take_redirect(op, partition_count(leg->loop))) {
        follow_redirect(leg);
        return;
    }
    if (op->reply.rc == 0 || op->reply.rc == PL_EUNSURE)
        learn(leg);
    if (may_repeat(leg)) {
        leg->refusals++;
        op->reply = (struct pl_reply){ 0 };
        pl_rpc_client_hurry(&leg->loop->meta->rpc_client);
        if (try_to_send(leg))
            return;
    }
    explain(leg, is_stale);
    leg->done(leg);
}
