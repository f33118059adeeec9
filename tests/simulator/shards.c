/* SPDX-License-Identifier: MIT */
#include "shards.h"

#include "machines.h"

#include "engine/execute/prepare.h"
#include "engine/execute/read.h"
#include "engine/shard/applier.h"
#include "engine/shard/internal.h"
#include "model/json/json.h"
#include "storage/raft/group_internal.h"
#include "unit/support/scratch_tree.h"

enum {
    MACHINES = 4,
    CLIENTS = 6,
    VOTERS = 3,
    HEAL_MS = 4000,
    REST_MS = 10000,
    READ_MS = 1500,
    GROW_MS = 1000,
    HANG_MS_MAX = 2400, /* of a sync: long enough for a leader to hand over */
};

#define NEW_YEAR_2026_MS INT64_C(1767225600000)

static const char *const table = "Simulated";
static const char *const definition =
    "{\"table\":\"Simulated\",\"partition_key\":\"P:S\",\"stream\":\"new_image\"}";

/*
 * Each has two items of its own, so it knows what they must hold: a register that is only ever set from what it was, and a
 * counter that each write raises by one.
 */
struct client {
    struct pl_operation op;
    enum { IDLE, SETTING, COUNTING, REFUSED, ABSENT, READING_REGISTER, READING_COUNTER } doing;
    struct machine *machine;        /* where `op` is */
    struct replica_grounds grounds; /* there, when `op` came */
    struct machine_entry entry;     /* of `op`, once it is known to have one */
    uint64_t next_ms;
    uint16_t home;  /* the node that it asks; now and then it moves */
    uint64_t value; /* of the register */
    bool unsure;    /* or one more */
    uint64_t count_least, count_most;
    uint64_t shown_value, shown_count; /* the highest that any read has given, at any node */
    /* A read, of anybody's item, is confirmed, takes its snapshot, and looks at the term later. */
    struct pl_confirmation confirmation;
    struct client *subject;
    uint64_t term, read, read_least;
    char text[128];
    char json[2600];
};

struct simulation {
    struct machines machines;
    uint32_t density[SHARDS_FAULTS]; /* in 100,000 milliseconds of a machine, or of a leader */
    uint32_t down_ms;                /* after a crash, on average */
    uint32_t think_ms;               /* between a client's operations */
    struct shards_outcome *outcome;
    struct client clients[CLIENTS];
    struct pl_operation create;
    struct machine *creating; /* where `create` is */
    bool created;
    bool resting; /* clients begin nothing new */
    bool grows;   /* some do not belong to it yet, or there are fewer than three voters */
};

#define FAIL(simulation, ...) MACHINES_FAIL(&(simulation)->machines, __VA_ARGS__)

static struct simulation *simulation_of(struct machine *machine)
{
    return pl_container_of(machine->all, struct simulation, machines);
}

static bool failed(const struct simulation *simulation)
{
    return machines_failed(&simulation->machines);
}

static uint64_t chance(struct simulation *simulation, uint64_t n)
{
    return machines_chance(&simulation->machines, n);
}

static bool strikes(struct simulation *simulation, enum shards_fault fault)
{
    bool struck = !simulation->machines.healed && chance(simulation, 100000) < simulation->density[fault];

    simulation->outcome->faults[fault] += struck;
    return struck;
}

static bool loses_disks(const struct simulation *simulation)
{
    return simulation->density[SHARDS_LOSE_DISK] > 0;
}

/* ---- clients ---------------------------------------------------------------------------------------- */

static void begin(struct client *client, enum pl_operation_name name, const char *json)
{
    struct pl_reason why = { 0 };

    pl_operation_reset(&client->op, name);
    client->op.asked.table_name = pl_str(table);
    client->op.asked.params.literals = true;
    if (pl_json_read_item(pl_str(json), PL_JSON_PLAIN, &client->op.arena, &client->op.bytes,
                          &client->op.asked.item, &why) != 0)
        abort();
}

static uint32_t partitions_of(const struct machine *machine)
{
    return pl_datadir_facts(machine->dir)->partition_count;
}

static void submit(struct client *client, struct machine *machine, int doing)
{
    int rc = pl_prepare(&client->op, machine->meta.tables, partitions_of(machine));

    if (rc == PL_ENOTABLE)
        return; /* this node has not heard of it yet */
    if (rc != 0) {
        FAIL(simulation_of(machine), "a client's operation is refused: %s",
             pl_reason_text(client->op.reply.why, rc));
        return;
    }
    client->doing = doing;
    client->machine = machine;
    client->grounds = replica_grounds_of(&machine->meta);
    client->entry = (struct machine_entry){ 0 };
    pl_shard_submit(machine->meta.shard, &client->op);
}

static size_t number_of(struct simulation *simulation, const struct client *client)
{
    return (size_t)(client - simulation->clients);
}

/* Now and then a long one, so that segments and pages turn over. */
static void put_register(struct client *client, struct machine *machine)
{
    struct simulation *simulation = simulation_of(machine);
    int filler = chance(simulation, 10) == 0 ? (int)chance(simulation, 2400) : (int)chance(simulation, 60);

    snprintf(client->json, sizeof client->json, "{\"P\":\"r%zu\",\"V\":%llu,\"F\":\"%0*d\"}",
             number_of(simulation, client), (unsigned long long)client->value + 1, filler + 1, 0);
    begin(client, PL_OP_PUT, client->json);
    if (client->value == 0)
        snprintf(client->text, sizeof client->text, "attribute_not_exists(P)");
    else
        snprintf(client->text, sizeof client->text, "V = %llu", (unsigned long long)client->value);
    client->op.asked.condition_text = pl_str(client->text);
    submit(client, machine, SETTING);
}

static void raise_counter(struct client *client, struct machine *machine)
{
    snprintf(client->json, sizeof client->json, "{\"P\":\"c%zu\"}",
             number_of(simulation_of(machine), client));
    begin(client, PL_OP_UPDATE, client->json);
    client->op.asked.update_text = pl_str("SET V = if_not_exists(V, 0) + 1");
    submit(client, machine, COUNTING);
}

/* Its reply tells of the state, and has no entry of its own. */
static void put_what_is_there(struct client *client, struct machine *machine)
{
    snprintf(client->json, sizeof client->json, "{\"P\":\"r%zu\"}",
             number_of(simulation_of(machine), client));
    begin(client, PL_OP_PUT, client->json);
    client->op.asked.condition_text = pl_str("attribute_not_exists(P)");
    submit(client, machine, REFUSED);
}

static void delete_nothing(struct client *client, struct machine *machine)
{
    begin(client, PL_OP_DELETE, "{\"P\":\"nobody\"}");
    submit(client, machine, ABSENT);
}

static uint64_t least_of(const struct client *client, bool counter)
{
    uint64_t acknowledged = counter ? client->count_least : client->value;
    uint64_t shown = counter ? client->shown_count : client->shown_value;

    return shown > acknowledged ? shown : acknowledged;
}

/* True if no reply has shown that value before. */
static bool note_shown(struct client *subject, bool counter, uint64_t value)
{
    if (value <= least_of(subject, counter))
        return false;
    *(counter ? &subject->shown_count : &subject->shown_value) = value;
    return true;
}

static uint64_t most_of(const struct client *client, bool counter)
{
    return counter ? client->count_most + (client->doing == COUNTING)
                   : client->value + (client->unsure || client->doing == SETTING);
}

/* What a machine has of the item that belongs to `subject`; 0: nothing. `client` is who asks. */
static uint64_t read_item(struct client *client, struct machine *machine, const struct client *subject,
                          bool counter)
{
    struct pl_read_context context = { .partition_count = partitions_of(machine),
                                       .snapshot = machine->meta.snapshot,
                                       .clock = machine->clock };
    char text[PL_NUMBER_TEXT_MAX + 1] = "0";
    struct pl_value value;
    struct pl_number number;

    snprintf(client->json, sizeof client->json, "{\"P\":\"%c%zu\"}", counter ? 'c' : 'r',
             number_of(simulation_of(machine), subject));
    begin(client, PL_OP_GET, client->json);
    if (pl_prepare(&client->op, machine->meta.tables, partitions_of(machine)) != 0 ||
        pl_snapshot_renew(machine->meta.snapshot) != 0 || pl_read(&context, &client->op) != 0)
        FAIL(simulation_of(machine), "node %u cannot read", machine->number);
    if (client->op.reply.has_item && pl_item_find(client->op.reply.item, pl_str("V"), &value)) {
        pl_value_number(value, &number);
        text[pl_number_format(&number, text)] = '\0';
    }
    pl_snapshot_reset(machine->meta.snapshot);
    pl_read_context_deinit(&context);
    return strtoull(text, NULL, 10);
}

/* The second step of a consistent read: the term, and then the snapshot. */
static void read_confirmed(struct pl_shard *shard, struct pl_confirmation *confirmation, int rc)
{
    struct client *client = pl_container_of(confirmation, struct client, confirmation);
    struct machine *machine = client->machine;

    client->term = rc == 0 ? pl_lead_term(pl_shard_lead(shard)) : 0;
    if (client->term != 0)
        client->read = read_item(client, machine, client->subject, client->doing == READING_COUNTER);
    client->next_ms = machine->all->now_ms +
                      machines_chance(machine->all, machines_chance(machine->all, 20) == 0 ? READ_MS : 3);
}

static void begin_read(struct client *client, struct machine *machine, struct client *subject, int doing)
{
    if (pl_tables_find(machine->meta.tables, pl_str(table)) == NULL)
        return;
    client->read_least = least_of(subject, doing == READING_COUNTER);
    client->subject = subject;
    client->doing = doing;
    client->machine = machine;
    client->grounds = replica_grounds_of(&machine->meta);
    client->next_ms = UINT64_MAX;
    client->confirmation.done = read_confirmed;
    pl_shard_confirm(machine->meta.shard, &client->confirmation);
}

static void check_read(struct client *client, const struct machine *machine, bool counter)
{
    struct simulation *simulation = simulation_of((struct machine *)machine);
    uint64_t most = most_of(client->subject, counter);

    if (client->read < client->read_least || client->read > most)
        FAIL(simulation, "at %llu ms node %u gives %llu for %c%zu, which is %llu to %llu",
             (unsigned long long)simulation->machines.now_ms, machine->number,
             (unsigned long long)client->read, counter ? 'c' : 'r', number_of(simulation, client->subject),
             (unsigned long long)client->read_least, (unsigned long long)most);
}

/* The last step: it was the newest only if the term has lasted. */
static void end_read(struct client *client)
{
    struct machine *machine = client->machine;
    bool counter = client->doing == READING_COUNTER;

    client->doing = IDLE;
    client->machine = NULL;
    if (!pl_lead_lasts(pl_shard_lead(machine->meta.shard), client->term))
        return;
    replica_check_answer(&machine->meta, client->grounds, "a consistent read");
    simulation_of(machine)->outcome->reads++;
    check_read(client, machine, counter);
    note_shown(client->subject, counter, client->read);
    if (client->subject != client)
        return;
    if (counter) {
        client->count_least = client->count_most = client->read;
    } else {
        client->value = client->read;
        client->unsure = false;
    }
}

/* Nobody knows what became of its operation. */
static void lose_client(struct client *client)
{
    if (client->doing == SETTING)
        client->unsure = true;
    if (client->doing == COUNTING)
        client->count_most++;
    if (client->next_ms == UINT64_MAX)
        client->next_ms = 0;
    client->doing = IDLE;
    client->machine = NULL;
}

static void succeed(struct client *client)
{
    if (client->doing == SETTING)
        client->value++;
    if (client->doing == COUNTING) {
        client->count_least++;
        client->count_most++;
    }
}

/* A reply without grounds is wrong only now and then, so the grounds are asked for. */
static void check_grounds(struct simulation *simulation, const struct client *client, bool answered)
{
    const struct machine *machine = client->machine;

    if (answered)
        replica_check_answer(&machine->meta, client->grounds, "a write");
    if (client->op.reply.rc == PL_ENOTLEADER && !machine_knows_fate(machine, client->entry))
        FAIL(simulation, "node %u calls a write undone whose entry %llu may still be committed",
             machine->number, (unsigned long long)client->entry.index);
}

static void take_reply(struct simulation *simulation, struct client *client)
{
    int rc = client->op.reply.rc;
    bool expected = client->doing == REFUSED ? rc == PL_ECONDITION : rc == 0;

    client->next_ms = simulation->machines.now_ms + chance(simulation, simulation->think_ms + 1);
    check_grounds(simulation, client, expected);
    if (expected) {
        simulation->outcome->writes++;
        succeed(client);
    } else if (rc == PL_EUNSURE) {
        simulation->outcome->unsure++;
        lose_client(client);
    } else if (rc != PL_ENOTLEADER && rc != PL_EFULL && rc != PL_ENOMEM && rc != PL_EREADONLY &&
               !(rc == PL_EIO && client->machine->failing_until_ms != 0)) {
        FAIL(simulation, "at %llu ms node %u answers %s to r%zu (%d), which is %llu",
             (unsigned long long)simulation->machines.now_ms, client->machine->number, pl_error_name(rc),
             number_of(simulation, client), (int)client->doing, (unsigned long long)client->value);
    }
    client->doing = IDLE;
    client->machine = NULL;
}

static void take_finished(struct replica *replica, struct pl_operation *op)
{
    struct simulation *simulation = simulation_of(replica->machine);

    if (op == &simulation->create) {
        simulation->creating = NULL;
        simulation->created = op->reply.rc == 0 || op->reply.rc == PL_EINUSE;
        return;
    }
    for (int i = 0; i < CLIENTS; i++)
        if (op == &simulation->clients[i].op)
            take_reply(simulation, &simulation->clients[i]);
}

/* Mostly it asks only who believes to lead. */
static bool would_ask(struct simulation *simulation, struct machine *machine)
{
    return machine_runs(machine) &&
           (pl_shard_stats(machine->meta.shard).leads || chance(simulation, 20) == 0);
}

/*
 * If all asked any leader, all would wait for one that is cut off, and nobody were left to write at the next leader and then
 * come back to the old one.
 */
static struct machine *choose_machine(struct simulation *simulation, struct client *client)
{
    struct machine *machine = &simulation->machines.at[client->home];
    bool content = client->home != 0 && would_ask(simulation, machine);

    if (client->home == 0 || chance(simulation, content ? 50 : 10) == 0)
        client->home = (uint16_t)(1 + chance(simulation, MACHINES));
    return content ? machine : NULL;
}

static void create_table(struct simulation *simulation)
{
    struct machine *machine = &simulation->machines.at[1 + chance(simulation, MACHINES)];

    if (simulation->creating != NULL || !would_ask(simulation, machine))
        return;
    pl_operation_reset(&simulation->create, PL_OP_CREATE);
    simulation->create.asked.definition = pl_str(definition);
    simulation->creating = machine;
    pl_shard_submit(machine->meta.shard, &simulation->create);
}

/* At any node. If it shows something new, the client at once asks those that believe to lead. */
static void read_eventually(struct simulation *simulation, struct client *client)
{
    struct machine *machine = &simulation->machines.at[1 + chance(simulation, MACHINES)];
    bool counter = chance(simulation, 2) == 0;

    if (!machine_runs(machine) || machine->meta.percent < 100 || machine->meta.tables == NULL ||
        pl_tables_find(machine->meta.tables, pl_str(table)) == NULL)
        return;
    client->subject = &simulation->clients[chance(simulation, CLIENTS)];
    client->read_least = 0;
    client->read = read_item(client, machine, client->subject, counter);
    simulation->outcome->eventual_reads++;
    check_read(client, machine, counter);
    if (!note_shown(client->subject, counter, client->read))
        return;
    for (machine = simulation->machines.at + 1; machine <= simulation->machines.at + MACHINES; machine++)
        if (client->doing == IDLE && machine_runs(machine) && machine->meta.led &&
            machine->meta.tables != NULL)
            begin_read(client, machine, client->subject, counter ? READING_COUNTER : READING_REGISTER);
}

static void act(struct client *client, struct machine *machine)
{
    struct simulation *simulation = simulation_of(machine);
    struct client *anybody = &simulation->clients[chance(simulation, CLIENTS)];

    switch (chance(simulation, 8)) {
    case 0:
        if (client->value == 0)
            put_register(client, machine);
        else
            put_what_is_there(client, machine);
        return;
    case 1:
        delete_nothing(client, machine);
        return;
    case 2:
        begin_read(client, machine, anybody, READING_COUNTER);
        return;
    case 3:
        begin_read(client, machine, anybody, READING_REGISTER);
        return;
    case 4:
    case 5:
        raise_counter(client, machine);
        return;
    default:
        put_register(client, machine);
    }
}

static void ask(struct simulation *simulation, struct client *client)
{
    struct machine *machine;

    if (client->doing == SETTING || client->doing == COUNTING)
        machine_find_entry(client->machine, &client->op, &client->entry);
    if (simulation->machines.now_ms < client->next_ms)
        return;
    if (client->doing == READING_REGISTER || client->doing == READING_COUNTER) {
        if (machine_runs(client->machine))
            end_read(client);
        return;
    }
    if (client->doing == IDLE && !simulation->resting && chance(simulation, 4) == 0)
        read_eventually(simulation, client);
    machine = client->doing == IDLE && !simulation->resting ? choose_machine(simulation, client) : NULL;
    if (machine == NULL || machine->meta.tables == NULL)
        return;
    if (client->unsure)
        begin_read(client, machine, client, READING_REGISTER);
    else
        act(client, machine);
}

/* ---- faults ----------------------------------------------------------------------------------------- */

/* Also which there are, and how dense: a mild mix finds little, and with too dense a one nobody ever leads. */
static void draw_faults(struct simulation *simulation)
{
    static const uint32_t most[SHARDS_FAULTS] = {
        [SHARDS_CRASH] = 60,        [SHARDS_BLACKOUT] = 10,       [SHARDS_CUT] = 20,
        [SHARDS_CUT_LEADER] = 100,  [SHARDS_PAUSE] = 20,          [SHARDS_SLOW_DISK] = 30,
        [SHARDS_FULL_DISK] = 30,    [SHARDS_HAND_OVER] = 60,      [SHARDS_MEMBERS] = 60,
        [SHARDS_CUT_COPY] = 500,    [SHARDS_CRASH_COPY] = 500,    [SHARDS_LOSE_DISK] = 60,
        [SHARDS_LEADER_COPY] = 500, [SHARDS_FAILING_DISK] = 30,   [SHARDS_CORRUPTION] = 300,
        [SHARDS_RESTART] = 1000,    [SHARDS_FREEZE_LEADER] = 100,
    };
    struct machines *machines = &simulation->machines;
    uint64_t density = 1 + chance(simulation, 10);

#define DRAW(most) (chance(simulation, 2) == 0 ? 0 : (uint32_t)(chance(simulation, most) * density / 5))
    for (int i = 0; i < SHARDS_FAULTS; i++)
        simulation->density[i] = DRAW(most[i]);
    machines->loss = DRAW(200);
    machines->doubled = DRAW(100);
    machines->late = DRAW(100);
    machines->delay_ms = DRAW(30);
#undef DRAW
    machines->slow_sync_ms =
        100 + (uint32_t)chance(simulation, chance(simulation, 4) == 0 ? HANG_MS_MAX : 900);
    machines->crashes_at_start = simulation->density[SHARDS_CRASH] > 0;
    simulation->down_ms = 1 + (uint32_t)chance(simulation, 400);
    simulation->think_ms = (uint32_t)chance(simulation, 40);
    if (chance(simulation, 2) == 0)
        machines_draw_speeds(machines, MACHINES_SLOW_DISKS);
}

static bool lists(const uint16_t *nodes, uint8_t count, uint16_t node)
{
    for (uint8_t i = 0; i < count; i++)
        if (nodes[i] == node)
            return true;
    return false;
}

/* One that has lost its disk keeps its vote until another is whole. */
static struct pl_members keep_voters(const struct machine *leader)
{
    struct pl_members members = pl_shard_members(leader->meta.shard);

    members.old_voter_count = members.learner_count = 0;
    for (uint16_t i = 1; i <= MACHINES; i++)
        if (!lists(members.voters, members.voter_count, leader->all->at[i].number))
            members.learners[members.learner_count++] = leader->all->at[i].number;
    return members;
}

/*
 * The leader, and those after it that are whole; the others follow without a vote. With fewer than three voters it is the only one:
 * of two, each could stop all writes. But where disks are lost, none is ever the only one that has everything.
 */
static struct pl_members members_around(struct machine *leader, uint8_t voter_count)
{
    struct pl_members members = { 0 };

    for (uint16_t i = 0; i < MACHINES; i++) {
        uint16_t node = leader->all->at[(leader->place - 1 + i) % MACHINES + 1].number;

        if (members.voter_count < voter_count && pl_shard_is_whole(leader->meta.shard, node))
            members.voters[members.voter_count++] = node;
        else
            members.learners[members.learner_count++] = node;
    }
    if (members.voter_count == voter_count)
        return members;
    return loses_disks(simulation_of(leader)) ? keep_voters(leader) : members_around(leader, 1);
}

static void hand_over(struct machine *leader)
{
    uint64_t place = 1 + machines_chance(leader->all, MACHINES);

    pl_shard_give_lead(leader->meta.shard, leader->all->at[place].number);
}

static void disturb_leader(struct machine *machine)
{
    struct simulation *simulation = simulation_of(machine);
    struct pl_members members;

    if (!pl_shard_stats(machine->meta.shard).leads)
        return;
    if (strikes(simulation, SHARDS_CUT_LEADER))
        machines_cut_links(machine->all, machine->place);
    if (strikes(simulation, SHARDS_FREEZE_LEADER))
        machine_freeze(machine);
    if (strikes(simulation, SHARDS_HAND_OVER))
        hand_over(machine);
    if (!strikes(simulation, SHARDS_MEMBERS))
        return;
    members = members_around(machine, chance(simulation, 3) == 0 && !loses_disks(simulation) ? 1 : VOTERS);
    pl_shard_change_members(machine->meta.shard, &members);
}

/* Those that ask it do not learn what becomes of that. */
static void crash(struct machine *machine)
{
    struct simulation *simulation = simulation_of(machine);

    for (int i = 0; i < CLIENTS; i++)
        if (simulation->clients[i].machine == machine)
            lose_client(&simulation->clients[i]);
    if (simulation->creating == machine)
        simulation->creating = NULL;
    machine_crash(machine);
}

/* At its start a follower applies what its journal calls committed, which the leader may not have applied. */
static void restart_follower(struct machine *leader)
{
    struct machine *follower =
        &leader->all->at[(leader->place + machines_chance(leader->all, MACHINES - 1)) % MACHINES + 1];

    if (follower->meta.shard == NULL)
        return;
    crash(follower);
    machine_start(follower);
}

static void strike(struct machine *machine)
{
    struct simulation *simulation = simulation_of(machine);
    uint64_t now_ms = machine->all->now_ms;

    if (machine->meta.shard == NULL) {
        if (chance(simulation, simulation->down_ms) == 0)
            machine_start(machine);
        return;
    }
    if (strikes(simulation, SHARDS_CUT))
        machines_cut_links(machine->all, machine->place);
    if (strikes(simulation, SHARDS_PAUSE))
        machine->paused_until_ms = now_ms + chance(simulation, 1500);
    if (strikes(simulation, SHARDS_SLOW_DISK))
        machine->slow_until_ms = now_ms + chance(simulation, 1000);
    if (strikes(simulation, SHARDS_FULL_DISK))
        machine->full_until_ms = now_ms + chance(simulation, 1500);
    if (strikes(simulation, SHARDS_FAILING_DISK))
        machine->failing_until_ms = now_ms + chance(simulation, 1500);
    if (machine_runs(machine))
        disturb_leader(machine);
    if (replica_leads_slowly(&machine->meta) && strikes(simulation, SHARDS_RESTART))
        restart_follower(machine);
    if (strikes(simulation, SHARDS_CRASH))
        crash(machine);
}

static struct machine *find_leader(struct simulation *simulation)
{
    for (uint16_t i = 1; i <= MACHINES; i++) {
        struct machine *machine = &simulation->machines.at[i];

        if (machine->meta.shard != NULL && replica_is_in_touch(&machine->meta))
            return machine;
    }
    return NULL;
}

/* Three vote, and all machines are members as the nodes that they are now. */
static bool is_complete(struct simulation *simulation, const struct pl_members *members)
{
    for (uint16_t i = 1; i <= MACHINES; i++)
        if (!lists(members->voters, members->voter_count, simulation->machines.at[i].number) &&
            !lists(members->learners, members->learner_count, simulation->machines.at[i].number))
            return false;
    return members->voter_count == VOTERS && members->old_voter_count == 0 &&
           members->voter_count + members->learner_count == MACHINES;
}

/* What is committed is on two of three disks. So no other may be lost before the place of the last one is taken. */
static bool may_lose_disk(struct simulation *simulation)
{
    struct machine *leader = loses_disks(simulation) ? find_leader(simulation) : NULL;
    struct pl_members members;

    if (leader == NULL)
        return false;
    members = pl_shard_members(leader->meta.shard);
    return is_complete(simulation, &members);
}

static void lose_disk(struct machine *machine)
{
    struct simulation *simulation = simulation_of(machine);

    if (machine->meta.shard != NULL)
        crash(machine);
    machine_lose_disk(machine);
    simulation->outcome->lost_disks++;
    simulation->grows = true;
}

static struct machine *find_corrupt(struct simulation *simulation)
{
    for (uint16_t i = 1; i <= MACHINES; i++)
        if (simulation->machines.at[i].disk.corrupt)
            return &simulation->machines.at[i];
    return NULL;
}

/*
 * The leader loses its cached copies of the entries that it has applied, as it does with a long log. A follower that
 * lags gets them only if the leader hands over.
 */
static void corrupt_journal(struct machine *leader)
{
    struct pl_entries *entries = &leader->meta.shard->group->entries;

    for (size_t i = 0; entries->first + i <= pl_shard_applied(leader->meta.shard)->entry; i++) {
        entries->kept_bytes -= entries->at[i].len;
        free(entries->at[i].bytes);
        entries->at[i].bytes = NULL;
        entries->at[i].len = 0;
    }
    leader->disk.corrupt = true;
}

/* One disk is bad at a time. As in a server, its node is replaced once it has noticed and another one leads. */
static void damage_disks(struct simulation *simulation)
{
    struct machine *corrupt = find_corrupt(simulation);

    if (!may_lose_disk(simulation))
        return;
    if (corrupt == NULL) {
        if (strikes(simulation, SHARDS_CORRUPTION))
            corrupt_journal(find_leader(simulation));
    } else if (corrupt->meta.shard != NULL && corrupt != find_leader(simulation) &&
               pl_shard_role(corrupt->meta.shard).corrupt) {
        lose_disk(corrupt);
        simulation->outcome->rebuilds++;
    }
}

static void disturb_leader_of_copy(struct machine *leader)
{
    switch (machines_chance(
        leader->all,
        may_lose_disk(simulation_of(leader)) && find_corrupt(simulation_of(leader)) == NULL ? 6 : 3)) {
    case 0:
        crash(leader);
        break;
    case 1:
        machines_cut_links(leader->all, leader->place);
        break;
    case 2:
        hand_over(leader);
        break;
    default:
        lose_disk(leader);
    }
}

/* Only while there is something to break off. */
static void disturb_copy(struct machine *machine)
{
    struct simulation *simulation = simulation_of(machine);
    uint16_t from = (uint16_t)(1 + chance(simulation, MACHINES));
    struct machine *leader;

    if (machine->meta.percent == 100)
        return;
    if (strikes(simulation, SHARDS_CUT_COPY))
        machines_cut_links(machine->all, machine->place);
    leader = find_leader(simulation);
    if (leader != NULL && strikes(simulation, SHARDS_LEADER_COPY))
        disturb_leader_of_copy(leader);
    if (!strikes(simulation, SHARDS_CRASH_COPY))
        return;
    if (chance(simulation, 2) == 0 && simulation->machines.at[from].meta.shard != NULL)
        machine = &simulation->machines.at[from];
    crash(machine);
}

static void strike_all(struct simulation *simulation)
{
    bool dark = strikes(simulation, SHARDS_BLACKOUT);

    damage_disks(simulation);
    for (uint16_t i = 1; i <= MACHINES && !failed(simulation); i++) {
        strike(&simulation->machines.at[i]);
        if (may_lose_disk(simulation) && find_corrupt(simulation) == NULL &&
            strikes(simulation, SHARDS_LOSE_DISK))
            lose_disk(&simulation->machines.at[i]);
        if (simulation->machines.at[i].meta.shard != NULL)
            disturb_copy(&simulation->machines.at[i]);
        if (dark && simulation->machines.at[i].meta.shard != NULL)
            crash(&simulation->machines.at[i]);
    }
}

/* ---- the run ---------------------------------------------------------------------------------------- */

/* Newcomers follow first. As soon as three nodes are whole, they are voters. */
static void grow(struct simulation *simulation)
{
    if (chance(simulation, simulation->machines.healed ? 100 : GROW_MS) > 0)
        return;
    for (uint16_t i = 1; i <= MACHINES && simulation->grows; i++) {
        struct machine *machine = &simulation->machines.at[i];
        struct pl_members members;

        if (!machine_runs(machine) || !pl_shard_stats(machine->meta.shard).leads)
            continue;
        members = pl_shard_members(machine->meta.shard);
        simulation->grows = !is_complete(simulation, &members);
        members = members_around(machine, VOTERS);
        if (simulation->grows)
            (void)pl_shard_change_members(machine->meta.shard, &members);
    }
}

static void pass_ms(struct simulation *simulation)
{
    machines_pass_ms(&simulation->machines);
    if (!simulation->machines.healed)
        strike_all(simulation);
    if (simulation->grows)
        grow(simulation);
    if (!simulation->created)
        create_table(simulation);
    for (int i = 0; i < CLIENTS && simulation->created && !failed(simulation); i++)
        ask(simulation, &simulation->clients[i]);
}

static void demand_writes(struct simulation *simulation)
{
    uint64_t wanted = simulation->outcome->writes + CLIENTS;

    for (int i = 0; i < PL_CONSENSUS_BACKOFF_MS_MAX && !failed(simulation) && find_leader(simulation) == NULL;
         i++)
        pass_ms(simulation);
    for (int i = 0; i < HEAL_MS && !failed(simulation) && simulation->outcome->writes < wanted; i++)
        pass_ms(simulation);
    if (simulation->outcome->writes < wanted)
        FAIL(simulation, "writes do not succeed within %d ms after healing", HEAL_MS);
}

static bool have_answers(const struct simulation *simulation)
{
    for (int i = 0; i < CLIENTS; i++)
        if (simulation->clients[i].doing != IDLE)
            return false;
    return true;
}

static void tell_entries(struct simulation *simulation)
{
    char text[256] = "";
    size_t len = 0;

    for (uint16_t i = 1; i <= MACHINES; i++) {
        const struct machine *machine = &simulation->machines.at[i];
        struct pl_shard_stats stats = pl_shard_stats(machine->meta.shard);

        len += (size_t)snprintf(text + len, sizeof text - len, "%s node %u %llu%s%s", i == 1 ? "" : ",", i,
                                (unsigned long long)stats.applied_entry, stats.leads ? " (leads)" : "",
                                stats.whole ? "" : " (copying)");
    }
    FAIL(simulation, "the nodes do not come to the same entry within %d ms:%s", REST_MS, text);
}

/* Clients begin nothing new: they get their answers, the last entries reach everybody, and states are compared. */
static void come_to_rest(struct simulation *simulation)
{
    simulation->resting = true;
    for (int i = 0; i < REST_MS && !failed(simulation) &&
                    (i < 200 || !have_answers(simulation) || !machines_agree(&simulation->machines));
         i++)
        pass_ms(simulation);
    if (!failed(simulation) && !have_answers(simulation))
        FAIL(simulation, "an operation is not answered within %d ms", REST_MS);
    if (!failed(simulation) && !machines_agree(&simulation->machines))
        tell_entries(simulation);
}

/* Nothing that was acknowledged is missing, or was done twice. */
static void check_items(struct simulation *simulation)
{
    struct machine *machine = &simulation->machines.at[1 + chance(simulation, MACHINES)];

    for (int i = 0; i < 2 * CLIENTS && !failed(simulation); i++) {
        struct client *client = &simulation->clients[i / 2];
        bool counter = i % 2 == 1;

        client->subject = client;
        client->read_least = least_of(client, counter);
        client->read = read_item(client, machine, client, counter);
        check_read(client, machine, counter);
    }
}

static void heal_and_check(struct simulation *simulation)
{
    machines_heal(&simulation->machines);
    simulation->grows = true; /* the leader may have lost its entry about that */
    demand_writes(simulation);
    if (!failed(simulation))
        come_to_rest(simulation);
    if (!failed(simulation))
        check_items(simulation);
    simulation->resting = false;
}

/* Random corruption is seldom noticed, because that takes a follower that needs old entries. */
static void corrupt_what_a_follower_lacks(struct simulation *simulation)
{
    struct machines *machines = &simulation->machines;
    struct machine *leader;
    uint16_t lagging;

    for (int i = 0; i < HEAL_MS && !failed(simulation) && simulation->grows; i++)
        pass_ms(simulation);
    leader = find_leader(simulation);
    if (leader == NULL || simulation->grows || find_corrupt(simulation) != NULL)
        return;
    lagging = leader->place % MACHINES + 1;
    machines->cut_until_ms[leader->place][lagging] = UINT64_MAX;
    demand_writes(simulation);
    corrupt_journal(leader);
    heal_and_check(simulation);
    if (failed(simulation) || !pl_shard_role(leader->meta.shard).corrupt)
        return;
    if (pl_shard_stats(leader->meta.shard).leads)
        FAIL(simulation, "node %u still leads although its journal is corrupt", leader->number);
    lose_disk(leader);
    simulation->outcome->rebuilds++;
    heal_and_check(simulation);
}

static void begin_simulation(struct simulation *simulation, const struct shards_options *options)
{
    struct machines *machines = &simulation->machines;

    machines->random = options->seed * UINT64_C(0x9E3779B97F4A7C15) + 1;
    machines->count = MACHINES;
    machines->wall_ms = NEW_YEAR_2026_MS;
    machines->finished = take_finished;
    machines->begins_with_one = options->old != NULL;
    machines->founders =
        (struct pl_members){ .voters = { 1, 2, 3 },
                             .voter_count = options->old != NULL || chance(simulation, 3) == 0 ? 1 : VOTERS };
    machines->keep_log_bytes = chance(simulation, 3) == 0 ? 0 : 1 + chance(simulation, 32 << 10);
    machines->segment_bytes = chance(simulation, 2) == 0 ? 256 << 10 : 16 << 10;
    machines->page_bytes = 500 + (uint32_t)chance(simulation, 16000);
    simulation->grows = true;
    for (int i = 0; i <= 1 && options->old != NULL; i++) {
        char name[2] = { (char)('0' + i), '\0' };

        scratch_copy(options->old, scratch_path(options->folder, name));
    }
    draw_faults(simulation);
    machines_open(machines, options->folder, (uint32_t)chance(simulation, 20));
    pl_operation_init(&simulation->create, PL_OP_CREATE);
    for (int i = 0; i < CLIENTS; i++)
        pl_operation_init(&simulation->clients[i].op, PL_OP_GET);
}

static void end_simulation(struct simulation *simulation)
{
    const struct machines *machines = &simulation->machines;
    struct shards_outcome *outcome = simulation->outcome;

    outcome->entries = machines->entries;
    outcome->leads = machines->leads;
    outcome->crashes = machines->crashes;
    outcome->short_starts = machines->short_starts;
    outcome->torn = machines->torn;
    outcome->checkpoints = machines->checkpoints;
    outcome->copies = machines->copies;
    outcome->pages = machines->pages;
    outcome->resumed_copies = machines->resumed;
    outcome->leads_in_copies = machines->leads_in_copies;
    outcome->dropped = machines->dropped;
    snprintf(outcome->failure, sizeof outcome->failure, "%s", machines->failure);
    machines_close(&simulation->machines);
    pl_operation_deinit(&simulation->create);
    for (int i = 0; i < CLIENTS; i++)
        pl_operation_deinit(&simulation->clients[i].op);
    free(simulation);
}

void shards_run(const struct shards_options *options, struct shards_outcome *outcome)
{
    struct simulation *simulation = calloc(1, sizeof *simulation);

    if (simulation == NULL)
        abort();
    *outcome = (struct shards_outcome){ 0 };
    simulation->outcome = outcome;
    begin_simulation(simulation, options);
    while (simulation->machines.now_ms < options->run_ms && !failed(simulation))
        pass_ms(simulation);
    heal_and_check(simulation);
    if (options->ends_corrupt && !failed(simulation))
        corrupt_what_a_follower_lacks(simulation);
    end_simulation(simulation);
}
