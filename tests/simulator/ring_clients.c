/* SPDX-License-Identifier: MIT */
#include "ring.h"

#include "model/json/json.h"

enum {
    PATIENCE_MS = 1000,
    REFUSALS_MAX = 6,
    SCRIBBLE_BYTES_MAX = 12000,
    CONTENDERS = 8, /* counters whose scribbles swap unique values */
    UNIQUE_VALUES = 32,
    REREAD_MS = 8,
    REREADS_AFTER_CRASH = 12
};

void ring_read_item(struct pl_operation *op, const char *json)
{
    if (pl_json_read_item(pl_str(json), PL_JSON_PLAIN, &op->arena, &op->bytes, &op->asked.item, NULL) != 0)
        abort();
}

static void read_key(struct pl_operation *op, uint32_t counter)
{
    char key[32];

    snprintf(key, sizeof key, "{\"P\":%u}", counter);
    ring_read_item(op, key);
}

uint64_t ring_number_in(struct pl_item item, const char *name)
{
    char text[PL_NUMBER_TEXT_MAX + 1] = "0";
    struct pl_number number;
    struct pl_value value;

    if (pl_item_find(item, pl_str(name), &value)) {
        pl_value_number(value, &number);
        text[pl_number_format(&number, text)] = '\0';
    }
    return strtoull(text, NULL, 10);
}

static uint64_t hash_of(struct pl_operation *op, uint32_t counter)
{
    struct pl_value value;

    pl_operation_reset(op, PL_OP_GET);
    read_key(op, counter);
    if (!pl_item_find(op->asked.item, pl_str("P"), &value))
        abort();
    pl_key_append_component(&op->key_bytes, value);
    return pl_key_hash(pl_buf_view(&op->key_bytes));
}

void ring_clients_init(struct ring *ring)
{
    for (int i = 0; i < RING_CLIENTS; i++)
        pl_operation_init(&ring->clients[i].op, PL_OP_GET);
    for (uint32_t i = 0; i < RING_COUNTERS; i++) {
        ring->counters[i].hash = hash_of(&ring->clients[0].op, i);
        ring->counters[i].partition = pl_key_partition(ring->counters[i].hash, RING_PARTITIONS);
    }
    for (uint32_t i = 0; i < RING_BRANCHES; i++)
        ring->branch_partitions[i] = ring->counters[i].partition; /* they have the same keys */
}

void ring_clients_deinit(struct ring *ring)
{
    for (int i = 0; i < RING_CLIENTS; i++) {
        pl_operation_deinit(&ring->clients[i].op);
        pl_buf_deinit(&ring->clients[i].reply);
    }
}

/* They stay with it for a while, because it must still show their writes when it is back. */
void ring_clients_end(struct ring_node *node)
{
    struct ring *ring = ring_of(node->machine);

    for (struct ring_client *client = ring->clients; client < ring->clients + RING_CLIENTS; client++)
        if (client->home == node) {
            client->doing = RING_IDLE;
            client->rereads = REREADS_AFTER_CRASH;
            client->due_ms = 0;
        }
}

static bool floods(const struct ring *ring, const struct ring_client *client)
{
    return client == ring->clients && ring->flooded != RING_NOBODY &&
           ring->machines.now_ms < ring->flood_until_ms;
}

/* ---- what an answer must be --------------------------------------------------------------------------- */

static bool is_in_run(const struct ring *ring, const struct ring_client *client, uint64_t counter)
{
    return counter < RING_COUNTERS && ring->counters[counter].partition >= client->first &&
           ring->counters[counter].partition < client->end;
}

/* What any reply has shown, no later write or consistent read may miss. */
static void note_shown(struct ring *ring, uint32_t counter, uint64_t value)
{
    if (value <= ring->counters[counter].least)
        return;
    ring->counters[counter].least = value;
    ring->just_shown = 1 + counter;
}

static void check_value(struct ring *ring, const struct ring_client *client, uint32_t number, uint64_t value)
{
    struct ring_counter *counter = &ring->counters[number];

    if (value < client->at_least[number] || value > counter->most)
        RING_FAIL(ring,
                  "node %u gives %llu for counter %u of partition %u (task %d%s), which is %llu to %llu",
                  client->home->machine->number, (unsigned long long)value, number, counter->partition,
                  (int)client->doing, client->op.asked.consistent ? ", consistent" : "",
                  (unsigned long long)client->at_least[number], (unsigned long long)counter->most);
    note_shown(ring, number, value);
    counter->is_verified = counter->is_verified || client->op.asked.consistent;
}

/* The reply of a transaction has no item, but the counter is now higher than when it began. */
static void check_raise(struct ring *ring, struct ring_client *client)
{
    struct ring_node *home = client->home;
    uint64_t value = client->op.name == PL_OP_UPDATE ? ring_number_in(client->op.reply.item, "V")
                                                     : client->at_least[client->counter];

    check_value(ring, client, client->counter, value);
    if (value > home->acknowledged[client->counter])
        home->acknowledged[client->counter] = value;
    home->acknowledged_run = home->run;
    home->last_raised = client->counter;
    client->rereads = ring_chance(ring, 2) == 0;
    ring->just_acknowledged = home;
    ring->events[RING_WRITES]++;
    ring->events[RING_CROSSINGS] += client->op.reply.crosses_groups;
}

static void check_get(struct ring *ring, struct ring_client *client)
{
    bool is_own = !client->op.asked.consistent && client->at_least[client->counter] > 0;

    check_value(ring, client, client->counter,
                client->op.reply.has_item ? ring_number_in(client->op.reply.item, "V") : 0);
    ring->events[RING_READS]++;
    ring->events[RING_OWN_READS] += is_own;
    ring->events[RING_OWN_READS_AFTER_START] += is_own && client->home->acknowledged_run != client->home->run;
}

static void check_scan(struct ring *ring, const struct ring_client *client)
{
    uint64_t values[RING_COUNTERS] = { 0 };

    for (const struct ring_row *row = client->rows; row < client->rows + client->row_count; row++)
        if (!is_in_run(ring, client, row->counter) || values[row->counter] != 0)
            RING_FAIL(ring, "a scan has counter %llu twice, or unasked", (unsigned long long)row->counter);
        else
            values[row->counter] = row->value;
    for (uint32_t i = 0; i < RING_COUNTERS; i++)
        if (is_in_run(ring, client, i))
            check_value(ring, client, i, values[i]);
    ring->events[RING_SCANS]++;
}

static void check_count(struct ring *ring, const struct ring_client *client)
{
    int64_t count = client->op.reply.keyspace_sizes[0].items, least = 0, most = 0;

    for (uint32_t i = 0; i < RING_COUNTERS; i++) {
        least += is_in_run(ring, client, i) && client->at_least[i] > 0;
        most += is_in_run(ring, client, i) && ring->counters[i].most > 0;
    }
    if (count < least || count > most)
        RING_FAIL(ring, "%lld counters are counted where there are %lld to %lld", (long long)count,
                  (long long)least, (long long)most);
    ring->events[RING_SCANS]++;
}

static void check_record(struct ring *ring, const struct ring_row *row)
{
    struct ring_counter *counter = &ring->counters[row->counter % RING_COUNTERS];

    if (row->value <= counter->streamed || row->value > counter->most ||
        (row->value != counter->streamed + 1 && !counter->may_skip))
        RING_FAIL(ring, "the stream goes from %llu to %llu for counter %llu",
                  (unsigned long long)counter->streamed, (unsigned long long)row->value,
                  (unsigned long long)row->counter);
    note_shown(ring, (uint32_t)(counter - ring->counters), row->value);
    counter->streamed = row->value;
    counter->may_skip = false;
    ring->events[RING_RECORDS]++;
}

/* All clients share one position in each partition. */
static void check_records(struct ring *ring, const struct ring_client *client)
{
    struct ring_partition *partition = &ring->partitions[client->first];
    const struct pl_operation *op = &client->op;

    if (op->asked.records.after != partition->position)
        return;
    partition->is_trimmed = op->reply.rc == PL_ETRIMMED;
    if (partition->is_trimmed || op->reply.position <= partition->position)
        return;
    partition->position = op->reply.position;
    for (uint32_t i = 0; i < client->row_count; i++)
        check_record(ring, &client->rows[i]);
    if (op->asked.records.from != PL_RECORDS_OLDEST)
        return;
    for (uint32_t i = 0; i < RING_COUNTERS; i++)
        ring->counters[i].may_skip |= is_in_run(ring, client, i);
    ring->events[RING_TRIMMED_STREAMS]++;
}

static void check_answer(struct ring *ring, struct ring_client *client, const struct ring_envelope *envelope)
{
    if (client->doing == RING_RAISING)
        check_raise(ring, client);
    else if (client->doing == RING_GETTING)
        check_get(ring, client);
    else if (client->doing == RING_SCANNING)
        check_scan(ring, client);
    else if (client->doing == RING_COUNTING)
        check_count(ring, client);
    else if (client->doing == RING_TAILING)
        check_records(ring, client);
    ring->events[RING_TOKENS] += client->op.name == PL_OP_TRANSACT_WRITE;
    ring->events[RING_SPARE_REQUESTS] += machine_replica(client->home->machine, envelope->group) == NULL;
    ring->events[RING_NEARBY_READS] += client->is_nearby;
}

/* ---- replies ------------------------------------------------------------------------------------------ */

static int take_row(struct pl_operation *op, struct pl_item item)
{
    struct ring_client *client = op->owner;

    if (client->row_count <= RING_COUNTERS)
        client->rows[client->row_count++] =
            (struct ring_row){ ring_number_in(item, "P"), ring_number_in(item, "V") };
    return 0;
}

static int take_record(struct pl_operation *op, const struct pl_reply_record *record)
{
    return take_row(op, record->new);
}

/* Nothing was done. A group may lack a table for a moment, which a server learns from the digest of the tables. */
static bool is_refusal(const struct ring_client *client, int rc)
{
    return rc == PL_ENOTLEADER || rc == PL_EMOVED || (rc == PL_ENOTABLE && client->doing != RING_SCRIBBLING);
}

/* A fill refuses new values with PL_EOVERLOAD. */
static bool is_from_unique_index(const struct ring *ring, const struct ring_client *client, int rc)
{
    return ring->has_claims && client->doing == RING_SCRIBBLING &&
           (rc == PL_EREJECTED || rc == PL_ECANCELLED || rc == PL_EOVERLOAD);
}

static void finish(struct ring *ring, struct ring_client *client, int rc)
{
    bool may_repeat = is_refusal(client, rc) && client->refusals < REFUSALS_MAX;
    uint32_t pause_ms = client->rereads > 0 ? REREAD_MS : ring->think_ms;

    if (client->doing == RING_RAISING && rc != 0 && rc != PL_EUNSURE)
        ring->counters[client->counter].most--;
    ring->events[RING_STALE_ROUTES] += rc == PL_EMOVED;
    ring->events[RING_FULL_DISKS] += rc == PL_EFULL;
    client->request = 0;
    client->refusals++;
    client->due_ms =
        ring->machines.now_ms + 1 + ring_chance(ring, may_repeat ? 4 * client->refusals : pause_ms);
    if (rc == 0 && floods(ring, client))
        client->due_ms = 0;
    if (!may_repeat)
        client->doing = RING_IDLE;
}

void ring_clients_take_reply(struct ring *ring, const struct ring_envelope *envelope, struct pl_bytes reply)
{
    struct ring_client *client = &ring->clients[envelope->client];
    struct pl_operation *op = &client->op;
    int rc;

    if (client->doing == RING_IDLE || client->request != envelope->request)
        return;
    rc = ring_forward_take_reply(ring, client, envelope, reply);
    if (rc == PL_EMOVED && !client->is_routed && client->version == ring->newest.version)
        RING_FAIL(ring, "a partition is not found in a ring of one group"); /* a server would not try again */
    if (rc == 0 || rc == PL_ETRIMMED)
        check_answer(ring, client, envelope);
    else if (is_from_unique_index(ring, client, rc))
        ring->events[RING_DUPLICATES] += rc != PL_EOVERLOAD;
    else if (!is_refusal(client, rc) && rc != PL_EUNSURE && rc != PL_EFULL && rc != PL_ENOMEM &&
             rc != PL_ENOTABLE && rc != PL_ECLOSED)
        RING_FAIL(ring, "a client gets %s: %s", pl_error_name(rc), pl_reply_sentence(&op->reply));
    finish(ring, client, rc);
}

/* ---- a reader that stays ------------------------------------------------------------------------------ */

/* Its snapshot sees the handoff and the cleanup, which must not make an item go back or vanish. */
void ring_clients_watch_source(struct ring_port *port)
{
    struct ring *ring = ring_of(port->node->machine);
    const struct pl_ring_move *move = pl_ring_move_of(&ring->newest, port->group);
    struct pl_operation op;
    uint32_t counter = 0;
    uint64_t value;

    if (move == NULL || move->from != port->group || !pl_role_is_whole(&port->role))
        return;
    while (counter < RING_COUNTERS &&
           (ring->counters[counter].partition != move->partition || ring->counters[counter].least == 0))
        counter++;
    if (counter == RING_COUNTERS)
        return;
    pl_operation_init(&op, PL_OP_GET);
    op.asked.table_name = pl_str(RING_COUNTERS_TABLE);
    read_key(&op, counter);
    if (pl_router_try_get(port->router, &op) && op.reply.rc == 0) {
        value = op.reply.has_item ? ring_number_in(op.reply.item, "V") : 0;
        if (value < port->watched[counter])
            RING_FAIL(ring, "counter %u goes back to %llu at a replica of g%u", counter,
                      (unsigned long long)value, port->group);
        port->watched[counter] = value;
    }
    pl_operation_deinit(&op);
}

/* ---- requests ----------------------------------------------------------------------------------------- */

static void send_request(struct ring *ring, struct ring_client *client)
{
    client->request = ++ring->requests;
    client->due_ms = ring->machines.now_ms + PATIENCE_MS;
    client->row_count = 0;
    client->op.reply = (struct pl_reply){ 0 };
    ring->counters[client->counter].most += client->doing == RING_RAISING;
    if (!ring_forward_send(ring, client))
        finish(ring, client, PL_ENOTLEADER);
}

/* Its token may belong to another group than its items. The caller initializes the children. */
static void begin_transaction(struct ring *ring, struct pl_operation *op, uint32_t child_count)
{
    char token[24];

    pl_operation_reset(op, PL_OP_TRANSACT_WRITE);
    snprintf(token, sizeof token, "%llu", (unsigned long long)ring->requests);
    op->asked.token = pl_arena_copy(&op->arena, pl_str(token));
    op->children = pl_arena_alloc(&op->arena, child_count * sizeof *op->children);
    if (op->children == NULL)
        abort();
    op->child_count = child_count;
}

/* E and F are the attributes of a TTL, and far in the future. */
static void ask_to_raise(struct ring *ring, struct ring_client *client)
{
    struct pl_operation *update = &client->op;

    client->counter += (uint32_t)(client - ring->clients) - client->counter % RING_CLIENTS;
    client->at_least[client->counter] = ring->counters[client->counter].least + 1;
    if (ring_chance(ring, 4) == 0) {
        begin_transaction(ring, &client->op, 1);
        update = client->op.children;
        pl_operation_init(update, PL_OP_UPDATE);
        update->asked.table_name = pl_str(RING_COUNTERS_TABLE);
        update->asked.params.literals = true;
    } else {
        update->asked.returns = PL_RETURN_ALL_NEW;
    }
    update->asked.update_text = pl_str("SET E = 4000000000, F = 4100000000 ADD V 1");
    read_key(update, client->counter);
}

static void ask_for_records(struct ring *ring, struct ring_client *client)
{
    uint16_t p = ring->counters[client->counter].partition;

    client->op.asked.walk.limit = RING_RECORDS_MAX;
    client->op.asked.records.id = ring->schema.stream_id;
    client->op.asked.records.partition = p;
    client->op.asked.records.from = ring->partitions[p].is_trimmed ? PL_RECORDS_OLDEST : PL_RECORDS_AFTER;
    client->op.asked.records.after = ring->partitions[p].position;
}

/* It also deletes an item. Returns the PUT. */
static struct pl_operation *begin_scribbles(struct ring *ring, struct pl_operation *op, uint32_t counter)
{
    char key[32];

    begin_transaction(ring, op, 2);
    pl_operation_init(&op->children[1], PL_OP_DELETE);
    op->children[1].asked.table_name = pl_str(RING_SCRATCH_TABLE);
    snprintf(key, sizeof key, "{\"P\":%u,\"S\":0}", (counter + 1) % RING_COUNTERS);
    ring_read_item(&op->children[1], key);
    pl_operation_init(op->children, PL_OP_PUT);
    return op->children;
}

/* Two neighbours get two values in either order, so they often swap them. */
static void ask_to_swap(struct ring *ring, struct ring_client *client)
{
    uint64_t now_s = ((uint64_t)ring->machines.wall_ms + ring->machines.now_ms) / 1000;
    uint32_t order = (uint32_t)ring_chance(ring, 2);

    client->counter = client->counter % CONTENDERS / 2 * 2;
    begin_transaction(ring, &client->op, 2);
    for (uint32_t i = 0; i < 2; i++) {
        char item[100];

        snprintf(item, sizeof item, "{\"P\":%u,\"S\":0,\"E\":%llu,\"U\":%u}", client->counter + i,
                 (unsigned long long)now_s + 1, client->counter + (i ^ order));
        pl_operation_init(&client->op.children[i], PL_OP_PUT);
        client->op.children[i].asked.table_name = pl_str(RING_SCRATCH_TABLE);
        ring_read_item(&client->op.children[i], item);
    }
}

/* These items fill the log, and soon expire. */
static void ask_to_scribble(struct ring *ring, struct ring_client *client)
{
    struct pl_operation *op =
        ring_chance(ring, 4) == 0 ? begin_scribbles(ring, &client->op, client->counter) : &client->op;
    uint64_t now_s = ((uint64_t)ring->machines.wall_ms + ring->machines.now_ms) / 1000;
    unsigned long long expires_s = now_s + ring_chance(ring, 4);
    int sort_key = (int)ring_chance(ring, 2),
        padding = floods(ring, client) ? SCRIBBLE_BYTES_MAX : (int)ring_chance(ring, ring->scribble_bytes);
    char item[SCRIBBLE_BYTES_MAX + 150], values[50] = "";

    if (ring->ballast_left > 0) {
        sort_key = 1 + (int)ring->ballast_left--;
        padding = SCRIBBLE_BYTES_MAX;
        expires_s += 3600;
    }
    if (ring->has_claims) {
        unsigned value = (unsigned)ring_chance(ring, UNIQUE_VALUES);

        snprintf(values, sizeof values, "\"U\":%u,\"T\":%u,", value,
                 (unsigned)ring_chance(ring, UNIQUE_VALUES));
    }
    snprintf(item, sizeof item, "{%s\"P\":%u,\"S\":%d,\"V\":%d,\"E\":%llu,\"X\":\"%*s\"}", values,
             client->counter, sort_key, padding, expires_s, padding, "");
    op->asked.table_name = pl_str(RING_SCRATCH_TABLE);
    ring_read_item(op, item);
}

static enum ring_task choose_task(struct ring *ring, const struct ring_counter *counter)
{
    static const enum ring_task tasks[] = { RING_SCANNING, RING_TAILING, RING_COUNTING,   RING_GETTING,
                                            RING_GETTING,  RING_GETTING, RING_RAISING,    RING_RAISING,
                                            RING_RAISING,  RING_RAISING, RING_SCRIBBLING, RING_SCRIBBLING };

    if (ring->is_resting)
        return counter->is_verified ? RING_TAILING : RING_SCANNING;
    if (ring->ballast_left > 0 || (ring->has_claims && ring_chance(ring, 2) == 0))
        return RING_SCRIBBLING;
    return tasks[ring_chance(ring, sizeof tasks / sizeof tasks[0])];
}

/* Only gets and scans can be consistent. */
static void start(struct ring *ring, struct ring_client *client, bool is_consistent)
{
    static const enum pl_operation_name names[] = {
        [RING_RAISING] = PL_OP_UPDATE,    [RING_GETTING] = PL_OP_GET,     [RING_SCANNING] = PL_OP_SCAN,
        [RING_COUNTING] = PL_OP_DESCRIBE, [RING_TAILING] = PL_OP_RECORDS, [RING_SCRIBBLING] = PL_OP_PUT,
    };
    struct pl_operation *op = &client->op;
    bool may_be_consistent = client->doing == RING_GETTING || client->doing == RING_SCANNING;

    pl_operation_reset(op, names[client->doing]);
    op->asked.table_name = pl_str(RING_COUNTERS_TABLE);
    op->asked.params.literals = true;
    op->asked.consistent = may_be_consistent && is_consistent;
    for (int i = 0; i < RING_COUNTERS; i++)
        client->at_least[i] = op->asked.consistent ? ring->counters[i].least : client->home->acknowledged[i];
    if (client->doing == RING_RAISING)
        ask_to_raise(ring, client);
    else if (client->doing == RING_GETTING)
        read_key(op, client->counter);
    else if (client->doing == RING_TAILING)
        ask_for_records(ring, client);
    else if (client->doing == RING_SCRIBBLING && ring->has_claims && ring_chance(ring, 4) == 0)
        ask_to_swap(ring, client);
    else if (client->doing == RING_SCRIBBLING)
        ask_to_scribble(ring, client);
    op->owner = client;
    op->row = take_row;
    op->record = take_record;
    client->refusals = 0;
    send_request(ring, client);
}

bool ring_counter_is_verified(const struct ring_counter *counter)
{
    return counter->is_verified && (counter->streamed >= counter->least || counter->may_skip);
}

/* Often the last one again, or one that moves or has just moved. */
static uint32_t choose_counter(struct ring *ring, const struct ring_client *client)
{
    uint64_t way = ring_chance(ring, 3);
    uint32_t counter = (uint32_t)ring_chance(ring, RING_COUNTERS);

    for (int i = 0; ring->is_resting && i < RING_COUNTERS; i++, counter = (counter + 1) % RING_COUNTERS)
        if (!ring_counter_is_verified(&ring->counters[counter]))
            return counter;
    for (int i = 0; way == 1 && i < RING_COUNTERS && ring->counters[counter].partition != ring->last_moved;
         i++)
        counter = (counter + 1) % RING_COUNTERS;
    return way == 0 ? client->counter : counter;
}

/* A replica that lacks a write soon has it, so the read that would miss it must follow at once. */
static void reread(struct ring *ring, struct ring_client *client)
{
    client->rereads--;
    client->due_ms = ring->machines.now_ms + 1 + ring_chance(ring, REREAD_MS);
    if (!machine_runs(client->home->machine))
        return;
    client->counter = client->home->last_raised;
    client->doing = RING_GETTING;
    start(ring, client, false);
}

/* Some reply has just shown a new value. Another client at once reads that counter consistently. */
static void confirm(struct ring *ring, uint32_t counter)
{
    for (struct ring_client *client = ring->clients; client < ring->clients + RING_CLIENTS; client++) {
        if (client->doing != RING_IDLE || client->rereads > 0 || client->home == NULL ||
            !machine_runs(client->home->machine))
            continue;
        client->counter = counter;
        client->doing = RING_GETTING;
        start(ring, client, true);
        return;
    }
}

static void begin(struct ring *ring, struct ring_client *client)
{
    client->doing = RING_IDLE; /* if it was not, nobody knows what became of it */
    if (client->rereads > 0 && !ring->is_resting) {
        reread(ring, client);
        return;
    }
    client->rereads = 0;
    if (client->home == NULL || ring_chance(ring, 30) == 0)
        client->home = ring_any_node(ring);
    if (!machine_runs(client->home->machine)) {
        client->home = NULL;
        return;
    }
    client->counter = choose_counter(ring, client);
    if (ring->is_resting && ring_counter_is_verified(&ring->counters[client->counter]))
        return;
    client->doing = choose_task(ring, &ring->counters[client->counter]);
    for (uint32_t i = 0; floods(ring, client) && i < RING_COUNTERS; i++)
        if (ring->partitions[ring->counters[i].partition].owner == ring->flooded) {
            client->doing = RING_SCRIBBLING;
            client->counter = i;
        }
    start(ring, client, ring->is_resting || ring_chance(ring, 3) == 0);
}

void ring_clients_pass_ms(struct ring *ring)
{
    uint32_t shown = ring->just_shown;

    ring->just_shown = 0;
    if (shown != 0 && ring->is_uneven && !ring->machines.healed)
        confirm(ring, shown - 1);
    for (struct ring_client *client = ring->clients; client < ring->clients + RING_CLIENTS; client++) {
        if (ring->schema.stream_id == 0 || ring->machines.now_ms < client->due_ms)
            continue;
        if (client->doing == RING_IDLE || client->request != 0)
            begin(ring, client);
        else if (machine_runs(client->home->machine))
            send_request(ring, client);
    }
}
