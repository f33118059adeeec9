/* SPDX-License-Identifier: MIT */
#include "ring.h"

#include "engine/execute/prepare.h"
#include "engine/execute/scan_version.h"

#include <stdarg.h>

enum { READ_SEED = 28, TOKEN_BYTES = 16, TEXT_BYTES = 80, CHILDREN_MAX = 8 /* without the bulk */ };

static __attribute__((format(printf, 2, 3))) struct pl_bytes text(struct pl_operation *op, const char *format,
                                                                  ...)
{
    char line[TEXT_BYTES];
    va_list args;

    va_start(args, format);
    vsnprintf(line, sizeof line, format, args);
    va_end(args);
    return pl_arena_copy(&op->arena, pl_str(line));
}

static struct pl_bytes token_of(char bytes[TOKEN_BYTES], uint16_t request)
{
    snprintf(bytes, TOKEN_BYTES, "teller-%u", request);
    return pl_str(bytes);
}

static bool touches(const struct ring_request *request, int reg)
{
    return request->writes[reg] > 0 || request->reads[reg] != RING_UNREAD;
}

/* Any leader takes the commit of a function without a token. */
uint16_t ring_call_coordinator(const struct ring *ring, uint16_t number)
{
    const struct ring_request *request = &ring->history.requests[number];
    char token[TOKEN_BYTES];
    int reg = request->kind == RING_STEP ? RING_ACCOUNTS : 0;

    if (request->has_token)
        return pl_key_partition(pl_key_hash(token_of(token, number)), RING_PARTITIONS);
    if (request->kind == RING_FUNCTION)
        return number % RING_PARTITIONS;
    while (!touches(request, reg))
        reg++;
    return reg >= RING_ACCOUNTS ? (uint16_t)(reg - RING_ACCOUNTS)
                                : ring->branch_partitions[reg / RING_BRANCH_ACCOUNTS];
}

/* ---- requests ----------------------------------------------------------------------------------------- */

static void name_account(struct pl_operation *op, int account)
{
    char key[32];

    snprintf(key, sizeof key, "{\"P\":%d,\"S\":%d}", account / RING_BRANCH_ACCOUNTS,
             account % RING_BRANCH_ACCOUNTS);
    op->asked.table_name = pl_str(RING_ACCOUNTS_TABLE);
    op->asked.params.literals = true;
    ring_read_item(op, key);
}

/* G and H are the keys of global indexes. They have few values, so that an entry moves away and comes back. */
static void ask_to_write(const struct ring *ring, struct pl_operation *op, int account, unsigned request)
{
    name_account(op, account);
    if (ring->history.requests[request].only_adds)
        op->asked.update_text = text(op, "ADD V 1, W %u", request);
    else if (ring->has_shared_adds)
        op->asked.update_text = text(op, "SET G = %u ADD V 1, W %u", request % 4, request);
    else if (ring->has_claims)
        op->asked.update_text = text(op, "SET W = %u, G = %u, H = %u, U = %u ADD V 1", request, request % 4,
                                     request % 7, request * RING_ACCOUNTS + (unsigned)account);
    else
        op->asked.update_text =
            text(op, "SET W = %u, G = %u, H = %u ADD V 1", request, request % 4, request % 7);
}

static struct pl_operation *add_child(struct pl_operation *op, enum pl_operation_name name)
{
    if (op->children == NULL)
        op->children = pl_arena_alloc(&op->arena, CHILDREN_MAX * sizeof *op->children);
    if (op->children == NULL)
        abort();
    pl_operation_init(&op->children[op->child_count], name);
    return &op->children[op->child_count++];
}

static void add_action(const struct ring *ring, struct pl_operation *op, int account, unsigned number)
{
    const struct ring_request *request = &ring->history.requests[number];
    struct pl_operation *child =
        add_child(op, request->writes[account] > 0 ? PL_OP_UPDATE : PL_OP_CONDITION_CHECK);

    if (child->name == PL_OP_UPDATE)
        ask_to_write(ring, child, account, number);
    else
        name_account(child, account);
    child->asked.return_old_on_failure = true;
    if (request->reads[account] != RING_UNREAD)
        child->asked.condition_text = request->reads[account] == 0
                                          ? pl_str("attribute_not_exists(V)")
                                          : text(child, "V = %d", request->reads[account]);
}

static void build_transaction(const struct ring *ring, unsigned number, struct pl_operation *op)
{
    const struct ring_request *request = &ring->history.requests[number];

    for (int a = 0; a < RING_ACCOUNTS; a++)
        if (touches(request, a) && op->name == PL_OP_TRANSACT_GET)
            name_account(add_child(op, PL_OP_GET), a);
        else if (touches(request, a))
            add_action(ring, op, a, number);
}

/* These items are no accounts, because they lack W. */
static void add_bulk(uint16_t number, unsigned count, const struct pl_tables *tables, struct pl_operation *op)
{
    for (unsigned i = 0; i < count; i++) {
        struct pl_operation *child = add_child(op, PL_OP_PUT);
        char item[TEXT_BYTES];

        snprintf(item, sizeof item, "{\"P\":%u,\"S\":%u,\"Bulk\":%u}", RING_BRANCHES + i, number, number);
        child->asked.table_name = pl_str(RING_ACCOUNTS_TABLE);
        ring_read_item(child, item);
        if (pl_prepare(child, tables, RING_PARTITIONS) != 0)
            abort();
    }
}

void ring_call_add_writes(const struct ring *ring, uint16_t number, const struct pl_tables *tables,
                          struct pl_operation *op)
{
    unsigned bulk = ring->history.requests[number].bulk;

    op->children = pl_arena_alloc(&op->arena, (CHILDREN_MAX + bulk) * sizeof *op->children);
    if (op->children == NULL)
        abort();
    add_bulk(number, bulk, tables, op);
    for (int a = 0; a < RING_ACCOUNTS; a++)
        for (int i = 0; i < ring->history.requests[number].writes[a]; i++) {
            struct pl_operation *child = add_child(op, PL_OP_UPDATE);

            ask_to_write(ring, child, a, number);
            if (pl_prepare(child, tables, RING_PARTITIONS) != 0)
                abort();
        }
}

static void build_commit(const struct replica *replica, struct ring_call_memory *memory,
                         struct pl_operation *op)
{
    memory->commit = (struct pl_commit){ .reads = pl_buf_view(&memory->read_set.entries),
                                         .seed = READ_SEED,
                                         .history = memory->call.history };
    op->plan.commit = &memory->commit;
    op->plan.digest.low = memory->call.request;
    op->plan.partition = memory->call.partition;
    memory->read_set.seed = READ_SEED;
    if (memory->call.is_direct)
        ring_direct_prepare(memory, replica->machine, op);
    else
        ring_call_add_writes(ring_of(replica->machine), memory->call.request, replica->tables, op);
}

static void build_step(const struct ring *ring, struct ring_call_memory *memory, const struct pl_table *table,
                       struct pl_operation *op)
{
    int reg = RING_ACCOUNTS + memory->call.partition;

    memory->step = (struct pl_progress_update){
        .table_id = table->id,
        .trigger_id = table->triggers[0].id,
        .moves = true,
        .from = ring->history.registers[reg].writers[ring->history.requests[memory->call.request].reads[reg]],
        .to = { .sequence = memory->call.request, .parallel = 1 },
    };
    op->asked.progress_update = &memory->step;
}

void ring_call_ask_to_read(struct pl_operation *op, uint16_t account, bool uses_index)
{
    if (op->name == PL_OP_GET) {
        name_account(op, account);
        return;
    }
    op->asked.table_name = pl_str(RING_ACCOUNTS_TABLE);
    op->asked.params.literals = true;
    op->asked.key_condition_text = text(op, "P = %d", account / RING_BRANCH_ACCOUNTS);
    op->asked.walk.index_name = pl_str(uses_index ? "ByW" : "");
}

static void build_read(const struct ring_request *request, struct ring_call_memory *memory,
                       struct pl_operation *op)
{
    const struct ring_call *call = &memory->call;
    uint8_t epoch[PL_RUN_EPOCH_BYTES];

    if (call->scans)
        pl_scan_version_ask(op, pl_str(RING_ACCOUNTS_TABLE), call->partition, RING_PARTITIONS);
    else
        ring_call_ask_to_read(op, call->account, call->uses_index);
    pl_put_le32(epoch, call->epoch);
    if (call->epoch != 0)
        op->asked.run = (struct pl_asked_run){ pl_arena_copy(&op->arena, pl_bytes(epoch, sizeof epoch)),
                                               call->partition };
    op->asked.consistent = request->kind >= RING_GET;
    if (call->scans && !call->asks_version) {
        op->asked.read_seed = 0;
        op->asked.walk.select = call->counts ? PL_SELECT_COUNT : PL_SELECT_DEFAULT;
    }
    if (op->asked.consistent || call->scans)
        return;
    op->asked.needs_leader = true;
    op->asked.waits_for_locks = call->waits_for_locks;
    memory->read_set.seed = READ_SEED;
    op->plan.read_set = &memory->read_set;
}

bool ring_call_build(const struct replica *replica, struct ring_call_memory *memory, struct pl_operation *op)
{
    const struct ring *ring = ring_of(replica->machine);
    const struct pl_table *table = pl_tables_find(replica->tables, pl_str(RING_ACCOUNTS_TABLE));
    uint16_t number = memory->call.request;
    const struct ring_request *request = &ring->history.requests[number];
    char token[TOKEN_BYTES];

    if (table == NULL)
        return false;
    if (op->name == PL_OP_GET || op->name == PL_OP_QUERY || op->name == PL_OP_SCAN) {
        build_read(request, memory, op);
        return true;
    }
    /* The base may come much later. */
    if (ring->has_shared_adds && memory->call.envelope.group == PL_META_GROUP)
        op->features = PL_FEATURE_SHARED_LOCKS;
    if (request->has_token)
        op->asked.token = pl_arena_copy(&op->arena, token_of(token, number));
    if (memory->call.token.step != PL_TOKEN_TO_HASH)
        op->asked.token_home = &memory->call.token.home;
    if (op->name == PL_OP_LOCATE_TOKEN)
        return true;
    if (op->name == PL_OP_UPDATE)
        ask_to_write(ring, op, memory->call.account, number);
    else if (op->name == PL_OP_TRANSACT_GET || op->name == PL_OP_TRANSACT_WRITE)
        build_transaction(ring, number, op);
    else
        build_commit(replica, memory, op);
    if (op->name == PL_OP_UPDATE_PROGRESS)
        build_step(ring, memory, table, op);
    return true;
}

/* ---- replies ------------------------------------------------------------------------------------------ */

void ring_call_take_item(struct ring_call *call, struct pl_item item)
{
    call->versions[ring_account_of(item)] = (int16_t)ring_number_in(item, "V");
}

void ring_call_conclude(struct ring_call_memory *memory, const struct pl_operation *op)
{
    memory->call.rc = op->reply.rc;
    memory->call.token_home = op->reply.token_home;
    memory->call.scan_version = op->reply.count;
    memory->call.stamp_ms = op->reply.stamp_ms;
    if (op->reply.epoch != 0)
        memory->call.epoch = op->reply.epoch;
    if (op->name == PL_OP_CALL || op->name == PL_OP_UPDATE_PROGRESS) {
        memory->call.history = memory->commit.history;
        pl_buf_clear(&memory->read_set.entries);
    }
    memory->call.is_interrupted = op->name == PL_OP_CALL && pl_call_is_interrupted(op);
    if (op->reply.rc != 0 && op->reply.rc != PL_ECANCELLED)
        return;
    if (op->reply.has_item)
        ring_call_take_item(&memory->call, op->reply.item);
    for (uint32_t i = 0; i < op->child_count; i++)
        if (op->children[i].reply.has_item)
            ring_call_take_item(&memory->call, op->children[i].reply.item);
}
