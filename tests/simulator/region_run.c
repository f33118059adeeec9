/* SPDX-License-Identifier: MIT */
#include "region.h"

#include "engine/shard/health.h"
#include "engine/shard/internal.h"
#include "unit/support/scratch_tree.h"
#include "unit/support/test.h"

enum { RUN_MS = 2500, SETTLE_MS = 60000, IDLE_MS = 600, PURGE_MS = 40, CLOCK_SETTLE_MS = 150 };
enum kind { PUT, DELETE, TRANSACTION, EXPIRING, KINDS };
enum fault {
    CRASH,
    FULL_DISK,
    CUT,
    CUT_INSIDE,
    HAND_OVER,
    JUMP,
    PAUSE,
    LEAVE,
    FORCE,
    RESTORE,
    ALTER,
    MOVE,
    INSPECT,
    FAULTS
};

#define YEAR_MS (365 * PL_DAY_MS)

struct run {
    struct region_world world;
    uint32_t density[FAULTS]; /* in 100,000 milliseconds */
    uint32_t think_ms;
    uint64_t global_ms; /* from then on the table is to be global */
    bool names_regions; /* its definition does, so no ADD is needed */
    bool is_healed;
};

uint64_t region_chance(struct region_world *world, uint64_t n)
{
    return test_random(&world->random) % n;
}

static uint64_t chance(struct run *run, uint64_t n)
{
    return region_chance(&run->world, n);
}

static bool strikes(struct run *run, enum fault fault)
{
    return run->density[fault] > 0 && chance(run, 100000) < run->density[fault];
}

static bool failed(struct run *run)
{
    for (uint32_t i = 0; i < run->world.count + run->world.has_twin; i++)
        if (machines_failed(&run->world.regions[i].ring.machines))
            MACHINES_FAIL(&run->world, "in %c, %.480s", 'a' + i, run->world.regions[i].ring.machines.failure);
    return run->world.failure[0] != '\0';
}

/* ---- clients ------------------------------------------------------------------------------------------ */

static uint16_t build_item(struct region *region, struct pl_operation *op, uint32_t id)
{
    const struct region_write *write = &region->world->writes[id];
    const struct machines *machines = &region->ring.machines;
    int64_t at_ms = machines->wall_ms + (int64_t)machines->now_ms;
    char attributes[96] = "";

    if (region->world->steps_clocks)
        at_ms = REGION_NEW_YEAR_MS + (int64_t)region->world->now_ms + (write->key % 2 == 0 ? 0 : 30000);
    op->name = write->kind == DELETE ? PL_OP_DELETE : PL_OP_PUT;
    if (write->kind != DELETE)
        snprintf(attributes, sizeof attributes, ",\"Id\":%u,\"G\":%u,\"%s\":%lld", id, id % 5,
                 write->kind == EXPIRING || (region->world->steps_clocks && write->kind == PUT) ? "E" : "F",
                 (long long)at_ms / 1000);
    return region_read_item(region, op, write->key, attributes);
}

static uint16_t build_update(struct region *region, struct pl_operation *op, uint32_t id)
{
    char text[64];

    snprintf(text, sizeof text, "SET Id = %u ADD Seen {\"$set\":[%u]}", id, id);
    op->name = PL_OP_UPDATE;
    op->asked.update_text = pl_arena_copy(&op->arena, pl_str(text));
    op->asked.params.literals = true;
    return region_read_item(region, op, region->world->writes[id].key, "");
}

/* A transaction also makes the next write. */
static uint16_t build_write(struct region_trip *trip)
{
    const struct region_write *write = &trip->region->world->writes[trip->number];
    struct pl_operation *op = &trip->op;

    if (write->key < REGION_MERGED_KEYS)
        return build_update(trip->region, op, trip->number);
    if (write->kind != TRANSACTION)
        return build_item(trip->region, op, trip->number);
    op->name = PL_OP_TRANSACT_WRITE;
    op->children = pl_arena_zalloc(&op->arena, 2, sizeof *op->children);
    op->child_count = 2;
    op->children[0].parent = op->children[1].parent = op;
    build_item(trip->region, &op->children[1], trip->number + 1);
    return build_item(trip->region, &op->children[0], trip->number);
}

static void written(struct region_trip *trip, int rc)
{
    struct region_world *world = trip->region->world;
    struct region_write *write = &world->writes[trip->number];

    write->is_acknowledged = rc == 0 && trip->op.name != PL_OP_DELETE;
    world->events[trip->op.name == PL_OP_TRANSACT_WRITE ? REGION_TRANSACTIONS : REGION_WRITES] += rc == 0;
    if (rc == PL_EINVALID)
        REGION_FAIL(world, "a write is refused: %.400s", pl_reply_sentence(&trip->op.reply));
}

static void write_key(struct region *region, uint8_t key, enum kind kind)
{
    struct region_world *world = region->world;

    if (world->write_count + 2 > REGION_WRITES_MAX)
        return;
    region_submit(region, build_write, world->write_count)->done = written;
    world->writes[world->write_count++] = (struct region_write){ key, kind };
    if (kind == TRANSACTION)
        world->writes[world->write_count++] =
            (struct region_write){ key == REGION_KEYS - 1 ? REGION_MERGED_KEYS : key + 1, PUT };
}

/* ---- operators ---------------------------------------------------------------------------------------- */

#define DEFINITION                                                                                           \
    "{\"table\":\"Global\",\"partition_key\":\"P:N\",\"sort_key\":\"S:S\",\"stream\":\"new_and_old_"         \
    "images\"}"

static const char *const schemas[] = {
    DEFINITION,
    "{\"regions\":[\"b\",\"a\"]}",
    "{\"regions\":[\"c\",\"b\",\"a\"]}",
    "{\"regions\":[\"c\",\"d\",\"b\",\"a\"]}",
    "{\"ttl\":\"E\"}",
    "{\"ttl\":null}",
    "{\"indexes\":{\"ByG\":{\"partition_key\":\"G:N\",\"project\":\"all\"}}}",
    "{\"indexes\":{\"ByG\":null}}",
    "{\"indexes\":{\"Near\":{\"sort_key\":\"G:N\"}}}",
    "{\"dynamodb\":{\"class\":\"cold\"}}",
};

enum { FIRST_PATCH = 4, PATCHES = 4, ADD_LOCAL_INDEX = 8, SET_CLASS = 9 };

static uint16_t build_schema(struct region_trip *trip)
{
    trip->op.name = trip->number == 0 ? PL_OP_CREATE : PL_OP_ALTER;
    trip->op.asked.table_name = pl_str(REGION_TABLE);
    trip->op.asked.definition = pl_str(schemas[trip->number]);
    return UINT16_MAX;
}

/* What `perilune restore` does to the catalog. */
static uint16_t build_restore(struct region_trip *trip)
{
    const struct pl_table *table = region_table(trip->region);
    struct pl_global global = *table->global;

    global.state = PL_GLOBAL_DETACHED;
    pl_region_request_write(&(struct pl_region_request){ PL_REGION_SET, table->name, .table_id = table->id,
                                                         .table_version = table->version, .global = &global },
                            &trip->op);
    return UINT16_MAX;
}

/* Whatever has happened, the operator wants the table in all regions. */
static void repair(struct run *run, struct region *region)
{
    const struct pl_table *table = region_table(region);
    struct region *first = run->world.regions;

    if (table == NULL && (region == first || run->names_regions))
        region_submit(region, build_schema, 0);
    else if (run->world.now_ms < run->global_ms)
        return;
    else if (run->names_regions && table->region_count == 0)
        region_submit(region, build_schema, run->world.count - 1);
    else if (table == NULL)
        region_command(first, "ADD Global %s", region->name.data);
    else if (table->global != NULL && table->global->state == PL_GLOBAL_DETACHED && !region->is_unwatched &&
             !region->has_changed)
        region_command(region, "REJOIN Global DISCARD");
}

static void give_orders(struct run *run, struct region *region, struct region *other)
{
    struct region_world *world = &run->world;
    const struct pl_table *table = region_table(other);

    if (strikes(run, PAUSE))
        region_command(region, chance(run, 3) == 0 ? "PAUSE %s" : "RESUME %s", other->name.data);
    if (strikes(run, LEAVE))
        region_command(region, "REMOVE Global %s", other->name.data);
    if (strikes(run, FORCE)) {
        region_command(world->regions, "REMOVE Global %s FORCE", other->name.data);
        world->may_lose_writes = true;
        world->events[REGION_FORCED]++;
    }
    if (strikes(run, RESTORE) && table != NULL && table->global != NULL && table->global->own != 0) {
        region_submit(other, build_restore, 0);
        world->may_lose_writes = true;
        world->events[REGION_RESTORES]++;
    }
    if (strikes(run, ALTER)) {
        region_submit(region, build_schema,
                      FIRST_PATCH +
                          (world->steps_clocks && chance(run, 2) == 0 ? 0 : (uint32_t)chance(run, PATCHES)));
        world->events[REGION_SCHEMA_CHANGES]++;
    }
    if (strikes(run, INSPECT))
        region_command(region, chance(run, 3) == 0 ? "LIST" : "VERIFY Global");
}

/* ---- faults ------------------------------------------------------------------------------------------- */

static bool may_step(const struct region *region)
{
    return region->world->believes_wrong_clocks ||
           region == &region->world->regions[region->world->count - 1];
}

static void step_clock(struct region *region)
{
    static const int64_t steps_ms[] = { 0, 0, 0, 0, 1000, 9000, 12000, 60000, 7200000, PL_DAY_MS, YEAR_MS };
    int64_t step_ms = steps_ms[region_chance(region->world, sizeof steps_ms / sizeof *steps_ms)];

    region->ring.machines.wall_ms =
        REGION_NEW_YEAR_MS + (region_chance(region->world, 3) == 0 ? -step_ms : step_ms);
    region->world->events[REGION_JUMPS]++;
    /* Otherwise the next comparison nearly always comes before an expiry. */
    if (step_ms != 0 && region_chance(region->world, 2) == 0)
        region->cut_until_ms = region->world->now_ms + region_chance(region->world, 1500);
}

/* It takes over what the data directory would keep. */
static void start_clock(struct machine *machine)
{
    struct region *region = pl_container_of(machine->all, struct region, ring.machines);
    struct region_world *world = region->world;
    struct pl_clock_suspicion suspicion = { 0 };

    if (machine->trust != NULL) {
        suspicion = pl_trusted_clock_suspicion(machine->trust);
        pl_trusted_clock_deinit(machine->trust);
    }
    if (world->is_time_true && may_step(region) && region_chance(world, 3) > 0)
        step_clock(region);
    /* The clock may step again before pass_ms() looks at it. */
    if (region->ring.machines.wall_ms > REGION_NEW_YEAR_MS + PL_CLOCK_STEP_MS)
        region->wrong_until_ms = world->now_ms + 1;
    machine->trust = &region->nodes[machine->place].trust;
    pl_trusted_clock_init(machine->trust,
                          &(struct pl_trusted_clock_options){
                              .source = machine->clock,
                              .settle_ms = world->believes_wrong_clocks ? CLOCK_SETTLE_MS : PL_DAY_MS,
                              .has_witness = { [PL_WITNESS_REGIONS] = true } });
    if (region_chance(world, 2) == 0) /* a crash may come before the file is written */
        pl_trusted_clock_inherit(machine->trust, suspicion);
}

/* An operator may also confirm a wrong clock. */
static void disturb_clock(struct run *run, struct region *region, struct machine *machine)
{
    struct region_world *world = &run->world;

    if (world->believes_wrong_clocks && chance(run, 4) == 0)
        pl_trusted_clock_confirm(machine->trust);
    else
        step_clock(may_step(region) ? region : &world->regions[world->count - 1]);
}

static void strike(struct run *run)
{
    struct region_world *world = &run->world;
    struct region *region = &world->regions[chance(run, world->count)];
    struct ring *ring = &region->ring;
    struct ring_node *node = ring_any_node(ring);
    const struct pl_table *table = region_table(region);
    const struct pl_ring *metadata = &node->machine->local.ring;
    uint16_t partition = (uint16_t)chance(run, ring->machines.partition_count);

    if (chance(run, run->think_ms) == 0 && table != NULL &&
        (table->global != NULL || region == world->regions))
        write_key(region, (uint8_t)chance(run, REGION_KEYS), (enum kind)chance(run, KINDS));
    if (strikes(run, CRASH) && node->machine->dir != NULL) {
        ring_node_crash(node);
        world->events[REGION_CRASHES]++;
    }
    if (strikes(run, FULL_DISK))
        node->machine->full_until_ms = ring->machines.now_ms + chance(run, 500);
    if (strikes(run, CUT))
        region->cut_until_ms = world->now_ms + chance(run, 1000);
    if (strikes(run, CUT_INSIDE) && ring->machines.count > 1)
        machines_cut_links(&ring->machines, node->machine->place);
    if (strikes(run, HAND_OVER) && region_find_owner(region, partition) != NULL)
        (void)pl_shard_leave(region_find_owner(region, partition)->shard);
    if (world->steps_clocks && strikes(run, JUMP))
        disturb_clock(run, region, node->machine);
    if (!world->steps_clocks && strikes(run, JUMP)) {
        ring->machines.wall_ms =
            REGION_NEW_YEAR_MS + (int64_t)chance(run, chance(run, 2) == 0 ? 3000 : 60000);
        world->events[REGION_JUMPS]++;
    }
    if (metadata->group_count > 1 && strikes(run, MOVE))
        ring_order(ring, (struct pl_planner_order){
                             PL_PLANNER_MOVE, .partition = partition,
                             .group = metadata->groups[chance(run, metadata->group_count)].id });
    give_orders(run, region, &world->regions[1 + chance(run, world->count - 1)]);
}

static void pass_ms(struct run *run)
{
    struct region_world *world = &run->world;

    world->now_ms++;
    for (struct region *region = world->regions; region < world->regions + world->count + world->has_twin;
         region++) {
        if (region->ring.machines.wall_ms > REGION_NEW_YEAR_MS + PL_CLOCK_STEP_MS)
            region->wrong_until_ms = world->now_ms;
        machines_pass_ms(&region->ring.machines);
        for (uint16_t i = 1; i <= region->ring.machines.count; i++) {
            struct ring_node *node = &region->ring.nodes[i];

            if (node->machine->dir == NULL && chance(run, 100) == 0) {
                machine_start(node->machine);
                region_node_begin(&region->nodes[i]);
            } else if (machine_runs(node->machine) && region->ring.machines.count > 1) {
                ring_node_pass_ms(node);
            }
        }
        if (region->writer != 0 && region->ring.machines.at[1].meta.shard != NULL)
            region->ring.machines.at[1].meta.shard->evaluator.run = region->writer;
        if (world->now_ms % 16 == 0)
            region_look(region);
        if (chance(run, 100) == 0 && !region->is_unwatched)
            repair(run, region);
    }
    region_nodes_pass_ms(world);
    if (!run->is_healed)
        strike(run);
}

/* ---- the end ------------------------------------------------------------------------------------------ */

/* The clocks pass all the times that they have shown, so that no tombstone is from the future. */
static void heal(struct run *run)
{
    struct region_world *world = &run->world;

    run->is_healed = true;
    world->is_time_true = false;
    world->loss = world->doubled = world->late = 0;
    for (struct region *region = world->regions; region < world->regions + world->count; region++) {
        region->ring.machines.healed = true;
        region->ring.machines.wall_ms = REGION_NEW_YEAR_MS + (world->steps_clocks ? 2 * YEAR_MS : 100000);
        memset(region->ring.machines.cut_until_ms, 0, sizeof region->ring.machines.cut_until_ms);
    }
}

/* Only a ring writes by itself. */
static uint64_t count_changes(struct region_world *world)
{
    uint64_t changes = 0;

    for (struct region *region = world->regions; region < world->regions + world->count; region++)
        if (region->ring.found_ms != 0)
            changes += region->tables_entry;
    return changes;
}

/* The regions must agree, and then write nothing for longer than a pull or a round takes. */
static void settle(struct run *run)
{
    struct region_world *world = &run->world;
    uint64_t until_ms = world->now_ms + SETTLE_MS, changes = 0, calm_ms = 0;

    while (calm_ms < IDLE_MS && !failed(run)) {
        const char *unrest = region_find_unrest(world);

        if (unrest == NULL && changes != count_changes(world))
            unrest = "an idle table is written to";
        changes = count_changes(world);
        calm_ms = unrest == NULL ? calm_ms + 20 : 0;
        for (uint32_t i = 0; i < world->count * world->count && unrest != NULL && world->now_ms % 200 < 20;
             i++)
            region_command(&world->regions[i / world->count],
                           getenv("PL_VERBOSE") != NULL && i % (world->count + 1) == 0 ? "LIST" : "RESUME %c",
                           'a' + i % world->count);
        if (unrest != NULL && world->now_ms >= until_ms)
            REGION_FAIL(world, "and %d ms after healing, %s", SETTLE_MS, unrest);
        for (int i = 0; i < 20; i++)
            pass_ms(run);
    }
}

static void copy_disk(struct run *run, struct region *region, const char *from, const char *to)
{
    struct machine *machine = &region->ring.machines.at[1];
    char command[3 * PATH_MAX];

    if (machine->dir != NULL)
        ring_node_crash(&region->ring.nodes[1]);
    lossy_disk_revive(&machine->disk, &run->world.random);
    snprintf(command, sizeof command,
             "cd '%s' && mkdir -p ../%s && rm -rf ../%s/journal ../%s/data/*-piece-* && "
             "cp -r ../%s/journal ../%s/data ../%s/format ../%s",
             machine->path, to, to, to, from, from, from, to);
    if (system(command) != 0) /* NOLINT(cert-env33-c) */
        REGION_FAIL(&run->world, "a disk cannot be copied");
}

static void pass_some_ms(struct run *run, uint32_t ms)
{
    for (uint32_t i = 0; i < ms && !failed(run); i++)
        pass_ms(run);
}

static void put_back(struct run *run, struct region *region, const char *from)
{
    copy_disk(run, region, from, "1");
    region->is_unwatched = true;
    region->tables_entry = 0;
    memset(region->ring.machines.digests, 0, MACHINES_DIGESTS * sizeof *region->ring.machines.digests);
}

static void await_detached(struct run *run, const struct region *region, const char *failure)
{
    for (uint64_t until_ms = run->world.now_ms + SETTLE_MS / 10; !failed(run); pass_ms(run)) {
        if (region_table(region) != NULL && region_table(region)->global->state == PL_GLOBAL_DETACHED)
            return;
        if (run->world.now_ms > until_ms)
            REGION_FAIL(&run->world, "%s", failure);
    }
}

/* Its items were deleted meanwhile, and their tombstones purged. It must notice that, and bring none back. */
static void put_disk_back(struct run *run, struct region *region)
{
    copy_disk(run, region, "1", "old");
    for (int key = REGION_MERGED_KEYS; key < REGION_KEYS; key++)
        write_key(run->world.regions, (uint8_t)key, DELETE);
    settle(run);
    put_back(run, region, "old");
    await_detached(run, region, "a disk that was put back goes on");
    run->world.events[REGION_PUT_BACK]++;
}

/* The copy has lost one write and no acknowledgement, and draws that write's number again before anybody asks. */
static void overtake_original(struct run *run, struct region *region)
{
    enum { KEY = REGION_MERGED_KEYS, WRITES = 8 };
    struct region_world *world = &run->world;
    struct pl_timestamp before;

    if (chance(run, 2) == 0) {
        region->writer = 1;
        write_key(region, KEY, PUT);
        settle(run);
    }
    before = world->regions->keys[KEY].at;
    copy_disk(run, region, "1", "old");
    region->only_answers = true;
    write_key(region, KEY, PUT);
    pass_some_ms(run, 8 * REGION_HELLO_MS);
    if (pl_timestamp_compare(world->regions->keys[KEY].at, before) == 0 ||
        world->write_count + 2 * WRITES > REGION_WRITES_MAX)
        return;
    put_back(run, region, "old");
    region->cut_until_ms = UINT64_MAX;
    for (int i = 0; i < WRITES; i++)
        write_key(region, KEY, PUT);
    pass_some_ms(run, 4 * REGION_HELLO_MS);
    region->cut_until_ms = 0;
    /* The regions differ now. A command must say so even before anybody has pulled from the copy. */
    for (struct region *other = world->regions; other < world->regions + world->count; other++)
        other->only_answers = other != region;
    region_command(region, "WAIT Global 0");
    pass_some_ms(run, 2 * REGION_HELLO_MS);
    for (struct region *other = world->regions; other < world->regions + world->count; other++)
        other->only_answers = other == region;
    await_detached(run, region, "an old copy goes on, and its writes are missed");
    world->events[REGION_RESUMED] += region->writer != 0;
    world->events[REGION_OVERTAKEN]++;
}

static bool has_both_settings(const struct pl_table *table)
{
    return pl_table_index(table, pl_str("Near")) != NULL && table->dynamodb.len > 0 &&
           memmem(table->dynamodb.data, table->dynamodb.len, "cold", 4) != NULL;
}

/* A shard refuses changes until it has noticed that its disk has room again. */
static void await_room(struct run *run, struct region *region)
{
    for (uint64_t until_ms = run->world.now_ms + SETTLE_MS / 10; !failed(run); pass_ms(run)) {
        const struct replica *leader = region_find_owner(region, UINT16_MAX);

        if (leader != NULL && pl_shard_check_space(leader->shard) == 0)
            return;
        if (run->world.now_ms > until_ms)
            REGION_FAIL(&run->world, "a disk with room still counts as full");
    }
}

static void change_two_settings(struct run *run, struct region *region)
{
    struct region_world *world = &run->world;

    await_room(run, region);
    await_room(run, world->regions);
    region->cut_until_ms = world->now_ms + 3 * (uint64_t)REGION_HELLO_MS;
    region_submit(region, build_schema, ADD_LOCAL_INDEX);
    region_submit(world->regions, build_schema, SET_CLASS);
    pass_some_ms(run, 4 * REGION_HELLO_MS);
    settle(run);
    for (uint32_t i = 0; i < world->count && !failed(run); i++)
        if (!has_both_settings(region_table(&world->regions[i])))
            REGION_FAIL(world, "a change of one setting has undone that of another");
    world->events[REGION_MERGES]++;
}

/* Each item takes the link for 0.8 s. A purge or an election may make one cross it twice. */
static void write_over_narrow_links(struct run *run, struct region *region)
{
    enum { ITEMS = REGION_KEYS - REGION_MERGED_KEYS, ITEM_BYTES = 75000, OTHER_BYTES = 300000 };
    struct region_world *world = &run->world;
    uint64_t before = world->carried_bytes;

    if (world->count > 2 || world->limits.memory_bytes != 0 || world->steps_clocks)
        return;
    world->bytes_per_ms = 125;
    world->padding_bytes = ITEM_BYTES;
    for (int key = REGION_MERGED_KEYS; key < REGION_KEYS; key++)
        write_key(region, (uint8_t)key, PUT);
    pass_some_ms(run, REGION_HELLO_MS);
    world->padding_bytes = 0;
    settle(run);
    if (world->carried_bytes - before > ITEMS * ITEM_BYTES * 4 / 3 + OTHER_BYTES)
        REGION_FAIL(world, "the link has carried %llu bytes",
                    (unsigned long long)(world->carried_bytes - before));
    world->events[REGION_NARROW]++;
}

/* In this time each table may have one SYNC and one NEWS on each link. A write must then still arrive at once. */
static void rest(struct run *run, struct region *region)
{
    enum { PERIODS = 20, LINK_BYTES = 2000 };
    struct region_world *world = &run->world;
    struct pl_timestamp at = world->regions->keys[REGION_MERGED_KEYS].at;
    uint64_t before;

    for (const struct region *each = world->regions; each < world->regions + world->count; each++)
        if (each->ring.machines.count > 1 || world->steps_clocks)
            return;
    pass_some_ms(run, PERIODS * REGION_HELLO_MS);
    before = world->carried_bytes;
    pass_some_ms(run, PERIODS * REGION_HELLO_MS);
    if (world->carried_bytes - before > (uint64_t)world->count * (world->count - 1) * LINK_BYTES)
        REGION_FAIL(world, "an idle table has sent %llu bytes",
                    (unsigned long long)(world->carried_bytes - before));
    write_key(region, REGION_MERGED_KEYS, PUT);
    pass_some_ms(run, 2 * REGION_HELLO_MS);
    if (pl_timestamp_compare(world->regions->keys[REGION_MERGED_KEYS].at, at) == 0 &&
        pl_timestamp_compare(region->keys[REGION_MERGED_KEYS].at, at) != 0)
        REGION_FAIL(world, "a write to an idle table does not arrive");
    world->events[REGION_RESTS]++;
}

/* ---- the run ------------------------------------------------------------------------------------------ */

/* With `original`, it gets that region's name and partitions. */
static void open_region(struct run *run, uint32_t place, uint16_t nodes, const char *folder,
                        const struct region *original)
{
    uint32_t index = original != NULL ? (uint32_t)(original->name.data[0] - 'a') % REGION_COUNT : place;
    static const char *const names[REGION_COUNT] = { "a", "b", "c", "d" };
    struct region *region = &run->world.regions[place];
    struct machines *machines = &region->ring.machines;
    char path[PATH_MAX];

    region->world = &run->world;
    region->name = pl_str(names[index]);
    for (uint32_t i = 0; i + 1 < REGION_COUNT; i++)
        region->others[i] = pl_str(names[i + (i >= index)]);
    machines->random = chance(run, UINT64_MAX) | 1;
    machines->wall_ms = REGION_NEW_YEAR_MS;
    machines->before_start = run->world.steps_clocks ? start_clock : NULL;
    machines->count = nodes;
    machines->founders =
        (struct pl_members){ .voters = { 1, 2, 3 }, .voter_count = nodes == 1 ? 1 : RING_VOTERS };
    machines->partition_count = nodes > RING_VOTERS ? REGION_PARTITIONS_MAX : 1U << chance(run, 3);
    if (original != NULL)
        machines->partition_count = original->ring.machines.partition_count;
    machines->is_lazy = true;
    machines->segment_bytes = 64 << 10;
    machines->checkpoint_ms = 3000;
    machines->purge_period_ms = PURGE_MS;
    machines->settings.ttl_sweep_ms = 100;
    region->ring.found_ms = nodes > RING_VOTERS ? 0 : UINT64_MAX;
    region->ring.replace_after_ms = 10 * (uint64_t)SETTLE_MS;
    snprintf(path, sizeof path, "%s/%s", folder, names[place]);
    mkdir(path, 0700);
    region_prepare(region);
    if (nodes > 1 && chance(run, 4) == 0)
        machines_draw_speeds(machines, MACHINES_SLOW_DISKS);
    machines_open(machines, path, 0);
    for (uint16_t i = 1; i <= nodes; i++) {
        region->ring.nodes[i].groups = nodes > RING_VOTERS && i <= 2;
        region->ring.nodes[i].has_set_groups = true;
        region_node_begin(&region->nodes[i]);
    }
}

static void begin(struct run *run, uint64_t seed, const char *folder)
{
    static const uint32_t most[FAULTS] = { [CRASH] = 120,      [FULL_DISK] = 100, [CUT] = 150,
                                           [CUT_INSIDE] = 150, [HAND_OVER] = 300, [JUMP] = 300,
                                           [PAUSE] = 200,      [LEAVE] = 250,     [FORCE] = 60,
                                           [RESTORE] = 40,     [ALTER] = 400,     [MOVE] = 6000,
                                           [INSPECT] = 200 };
    struct region_world *world = &run->world;
    uint64_t large, size;

    world->random = seed * UINT64_C(0x9E3779B97F4A7C15) + 1;
    world->write_count = 1;
    world->count = 2 + (uint32_t)chance(run, chance(run, 4) == 0 ? 3 : 2);
#define DRAW(most) (chance(run, 2) == 0 ? 0 : (uint32_t)chance(run, most))
    for (int i = 0; i < FAULTS; i++)
        run->density[i] = DRAW(most[i]);
    world->loss = DRAW(30);
    world->doubled = DRAW(60);
    world->late = DRAW(120);
    world->delay_ms = DRAW(40);
    world->limits = (struct pl_regions_limits){ REGION_HELLO_MS, 1 + DRAW(60), 1 + DRAW(6), DRAW(3000) };
    run->global_ms = DRAW(600);
#undef DRAW
    run->density[MOVE] += 2000;
    if (world->steps_clocks) {
        run->density[JUMP] += 100;
        run->density[ALTER] += 300;
        run->density[CRASH] += 60;
        run->density[LEAVE] = run->density[FORCE] = run->density[RESTORE] = 0;
        world->is_time_true = true;
        world->believes_wrong_clocks = chance(run, 3) > 0;
        world->may_lose_writes =
            true; /* a wrong start trims streams, and regions differ while one keeps an item */
    }
    run->think_ms = 8 + (uint32_t)chance(run, 60);
    run->names_regions = chance(run, 2) == 0;
    large = chance(run, world->count);
    size = chance(run, 40);
    for (uint32_t i = 0; i < world->count; i++)
        open_region(run, i,
                    i != large || size >= 6 ? 1
                    : size < 2              ? RING_VOTERS + 1
                                            : RING_VOTERS,
                    folder, NULL);
}

/* Regions that agree can have settled while a link is still paused. */
static void resume_links(struct run *run, struct region *region)
{
    for (struct region *other = run->world.regions; other < run->world.regions + run->world.count; other++) {
        if (other == region)
            continue;
        region_command(region, "RESUME %s", other->name.data);
        region_command(other, "RESUME %s", region->name.data);
    }
    pass_some_ms(run, REGION_HELLO_MS);
}

/* It writes, reads ahead of its original, and gives orders. None of that may reach the others. */
static void run_twin(struct run *run, struct region *original, const char *folder)
{
    struct region_world *world = &run->world;
    struct region *twin = &world->regions[world->count];
    uint64_t incarnation = original->incarnation, first = world->regions->incarnation;
    char from[16];

    resume_links(run, original);
    open_region(run, world->count, 1, folder, original);
    world->has_twin = twin->ring.machines.healed = true;
    twin->ring.machines.wall_ms = original->ring.machines.wall_ms;
    copy_disk(run, original, "1", "old");
    snprintf(from, sizeof from, "../%s/old", original->name.data);
    put_back(run, twin, from);
    original->cut_until_ms = world->now_ms + chance(run, 600);
    for (int i = 0; i < 40 && !failed(run); i++) {
        write_key(chance(run, 2) == 0 ? twin : world->regions, (uint8_t)chance(run, REGION_KEYS), PUT);
        if (chance(run, 10) == 0)
            region_command(twin, "REMOVE Global a");
        pass_some_ms(run, 10);
    }
    await_detached(run, twin, "a copy beside its original goes on");
    region_command(twin, chance(run, 2) == 0 ? "REMOVE Global %s" : "REJOIN Global DISCARD", twin->name.data);
    pass_some_ms(run, 3 * REGION_HELLO_MS);
    settle(run);
    if (original->incarnation != incarnation || world->regions->incarnation != first)
        REGION_FAIL(world, "a copy has made a region leave");
    world->events[REGION_TWINS]++;
}

/* What follows a run that has settled. `last` is a single node. */
static void run_last_act(struct run *run, struct region *last, const char *folder)
{
    uint64_t act = chance(run, 12);

    if (act == 0)
        put_disk_back(run, last);
    else if (act == 1)
        overtake_original(run, last);
    else if (act == 2)
        change_two_settings(run, last);
    else if (act == 3 && run->world.count < REGION_COUNT)
        run_twin(run, last, folder);
    else if (act == 4 || act == 5)
        write_over_narrow_links(run, last);
    else if (act == 6)
        rest(run, last);
}

static void end(struct run *run)
{
    struct region_world *world = &run->world;

    for (struct region *region = world->regions; region < world->regions + world->count + world->has_twin;
         region++) {
        world->events[REGION_LEADS] += region->ring.machines.leads;
        for (uint32_t p = 0;
             p < region->ring.machines.partition_count && region->ring.machines.at[1].local.ring.version != 0;
             p++)
            world->events[REGION_MOVES] +=
                region->ring.machines.at[1].local.ring.owners[p].epoch > PL_FIRST_EPOCH;
        for (uint16_t i = 1; i <= region->ring.machines.count; i++)
            if (region->ring.machines.at[i].dir != NULL)
                ring_node_crash(&region->ring.nodes[i]);
    }
    world->events[REGION_MS] = world->now_ms;
    region_nodes_end(world);
    for (struct region *region = world->regions; region < world->regions + world->count + world->has_twin;
         region++) {
        machines_close(&region->ring.machines);
        pl_tables_unref(region->tables);
        for (int i = 0; i < RING_OLD_RPCS; i++)
            pl_buf_deinit(&region->ring.old_rpcs[i]);
    }
}

void region_run(uint64_t seed, bool steps_clocks, const char *folder, uint64_t events[REGION_EVENTS],
                char failure[512])
{
    struct run *run = calloc(1, sizeof *run);
    struct region *last;

    if (run == NULL)
        abort();
    run->world.steps_clocks = steps_clocks;
    begin(run, seed, folder);
    last = &run->world.regions[run->world.count - 1];
    while (run->world.now_ms < RUN_MS * (uint64_t)(last->world->regions[0].ring.machines.count > 1 ? 2 : 1) &&
           !failed(run))
        pass_ms(run);
    heal(run);
    settle(run);
    region_check_end(&run->world);
    if (!failed(run) && last->ring.machines.count == 1)
        run_last_act(run, last, folder);
    memcpy(failure, run->world.failure, sizeof run->world.failure);
    end(run);
    for (int i = 0; i < REGION_EVENTS; i++)
        events[i] += run->world.events[i];
    free(run);
}

/* ---- two regions that found the table at once ---------------------------------------------------------- */

enum { NAME_BOTH_REGIONS = 1, ROUNDS_MS = 10 * REGION_HELLO_MS };

static void define(struct run *run, struct region *region, uint32_t schema)
{
    region_submit(region, build_schema, schema);
    pass_some_ms(run, REGION_HELLO_MS);
}

static void write_and_wait(struct run *run, struct region *region, enum kind kind)
{
    write_key(region, REGION_MERGED_KEYS, kind);
    pass_some_ms(run, REGION_HELLO_MS);
}

static bool is_founding(const struct region_trip *trip)
{
    struct pl_region_request request;

    return trip->origin != NULL && trip->origin->name == PL_OP_REGION_ALTER &&
           pl_region_request_read(trip->origin, &request) == 0 && request.global != NULL &&
           request.global->state == PL_GLOBAL_ACTIVE;
}

/* The region decides to found the table. That is not stored until the trip is due again. NULL: the run has failed. */
static struct region_trip *delay_founding(struct run *run, struct region *region)
{
    region_submit(region, build_schema, NAME_BOTH_REGIONS);
    for (int ms = 0; ms < ROUNDS_MS; ms++) {
        pass_ms(run);
        for (struct region_trip *trip = run->world.trips; trip != NULL; trip = trip->next)
            if (trip->region == region && trip->state == REGION_TO_SEND && is_founding(trip)) {
                trip->due_ms = UINT64_MAX;
                return trip;
            }
    }
    REGION_FAIL(&run->world, "%s does not found the table", region->name.data);
    return NULL;
}

static void check_founder(struct run *run, const struct region *founder, const struct region *other,
                          bool other_has_items)
{
    const struct pl_global *won = region_table(founder)->global, *lost = region_table(other)->global;

    if (won == NULL || won->state != PL_GLOBAL_ACTIVE || won->own != won->founder || lost == NULL)
        REGION_FAIL(&run->world, "%s has not founded the table, or the other is local", founder->name.data);
    else if (lost->state == PL_GLOBAL_ACTIVE && lost->founder != won->founder)
        REGION_FAIL(&run->world, "both regions have founded the table");
    else if (lost->state != (other_has_items ? PL_GLOBAL_DETACHED : PL_GLOBAL_ACTIVE))
        REGION_FAIL(&run->world, "%s is %s", other->name.data, pl_global_state_name(lost->state));
}

/* While the founding of `slow` is on its way, it is empty, and the other region gets `regions`. */
static void race(struct run *run, struct region *slow, struct region *other, const struct region_race *how)
{
    struct region_trip *founding;

    define(run, slow, 0);
    define(run, other, 0);
    if (how->slow_had_item)
        write_and_wait(run, slow, PUT);
    founding = delay_founding(run, slow);
    if (founding == NULL)
        return;
    if (how->slow_had_item)
        write_and_wait(run, slow, DELETE);
    if (how->other_has_item)
        write_and_wait(run, other, PUT);
    define(run, other, NAME_BOTH_REGIONS);
    pass_some_ms(run, ROUNDS_MS / 2);
    founding->due_ms = 0;
    pass_some_ms(run, 2 * ROUNDS_MS);
    if (how->slow_had_item)
        check_founder(run, slow, other, how->other_has_item);
    else
        check_founder(run, other, slow, false);
}

void region_run_race(const struct region_race *how, const char *folder, char failure[512])
{
    struct run *run = calloc(1, sizeof *run);

    if (run == NULL)
        abort();
    run->is_healed = true;
    run->world.random = run->world.write_count = 1;
    run->world.count = 2;
    run->world.limits = (struct pl_regions_limits){ REGION_HELLO_MS, 1, 1 };
    for (uint32_t i = 0; i < run->world.count; i++) {
        open_region(run, i, 1, folder, NULL);
        run->world.regions[i].is_unwatched = run->world.regions[i].ring.machines.healed = true;
    }
    pass_some_ms(run, ROUNDS_MS);
    race(run, &run->world.regions[how->slow], &run->world.regions[1 - how->slow], how);
    memcpy(failure, run->world.failure, sizeof run->world.failure);
    end(run);
    free(run);
}
