/* SPDX-License-Identifier: MIT */
#include "ring.h"

#include "engine/execute/prepare.h"

/*
 * With one group, a function that scans asks the shard to pin a snapshot (node/procedure/one_state.h). When the reply comes, later
 * writes have been applied. A scan, a count and queries of a global index must still agree, even just after the groups were gathered.
 */
constexpr uint64_t PAUSE_MS = 20;
constexpr int INDEX_KEYS = 4; /* the values of G (ring_calls.c) */

static int take_row(struct pl_operation *op, struct pl_item item)
{
    ring_call_take_item(op->owner, item);
    return 0;
}

/* Returns the count of the reply. `key` is that of a query of ByG, or NULL for a scan. */
static uint64_t walk(struct replica *replica, const char *key, enum pl_select select, struct ring_call *rows)
{
    struct pl_read_context context = {
        .snapshot = ring_port_of(ring_node_of(replica->machine), replica->group)->pinned,
        .partition_count = RING_PARTITIONS,
        .clock = replica->machine->clock
    };
    struct pl_operation op;
    uint64_t count;

    pl_operation_init(&op, key == NULL ? PL_OP_SCAN : PL_OP_QUERY);
    op.asked.table_name = pl_str(RING_ACCOUNTS_TABLE);
    op.asked.params.literals = true;
    op.asked.walk.select = select;
    if (key != NULL) {
        op.asked.key_condition_text = pl_str(key);
        op.asked.walk.index_name = pl_str("ByG");
    }
    op.owner = rows;
    op.row = take_row;
    if (pl_prepare(&op, replica->tables, RING_PARTITIONS) != 0 || pl_read(&context, &op) != 0)
        RING_FAIL(ring_of(replica->machine), "a snapshot cannot be read: %s", pl_reply_sentence(&op.reply));
    count = op.reply.count;
    pl_operation_deinit(&op);
    pl_read_context_deinit(&context);
    return count;
}

static void compare_reads(struct replica *replica)
{
    struct ring_call items = { 0 }, entries = { 0 };
    uint64_t count = walk(replica, NULL, PL_SELECT_DEFAULT, &items);

    if (walk(replica, NULL, PL_SELECT_COUNT, NULL) != count)
        RING_FAIL(ring_of(replica->machine), "a snapshot counts other items than it has");
    for (int g = 0; g < INDEX_KEYS; g++) {
        char key[] = { 'G', '=', (char)('0' + g), '\0' };

        count -= walk(replica, key, PL_SELECT_DEFAULT, &entries);
    }
    if (count != 0 || memcmp(items.versions, entries.versions, sizeof items.versions) != 0)
        RING_FAIL(ring_of(replica->machine), "a global index differs from its table in one snapshot");
    ring_of(replica->machine)->events[RING_SNAPSHOTS]++;
}

static void pinned(struct ring_errand *errand, const struct pl_operation *op)
{
    struct ring_port *port = errand->port;
    struct replica *replica = machine_replica(port->node->machine, port->group);

    if (op->reply.rc == 0 && errand->commit.pinned != NULL && pl_snapshot_is_renewed(port->pinned) &&
        pl_tables_find(replica->tables, pl_str(RING_ACCOUNTS_TABLE)) != NULL)
        compare_reads(replica);
    pl_snapshot_reset(port->pinned);
}

void ring_snapshots_pass_ms(struct ring *ring)
{
    struct replica *leader = ring->schema.has_accounts && !ring->has_shared_adds && !ring->is_resting &&
                                     ring_chance(ring, PAUSE_MS) == 0
                                 ? ring_find_leader(ring, PL_META_GROUP)
                                 : NULL;
    struct ring_errand *errand;
    struct pl_operation *op;
    struct ring_port *port;

    if (leader == NULL || !machine_runs(leader->machine) || atomic_load(&leader->machine->routing.is_spread))
        return;
    port = ring_port_of(ring_node_of(leader->machine), PL_META_GROUP);
    if (port->pinned == NULL && pl_snapshot_open(pl_shard_state(leader->shard), &port->pinned) != 0)
        abort();
    op = ring_server_begin(port, PL_OP_COMMIT, sizeof *errand, &errand);
    errand->finish = pinned;
    errand->commit.pinned = port->pinned;
    ring_server_run(op);
}
