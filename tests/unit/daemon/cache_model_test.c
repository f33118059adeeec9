/* SPDX-License-Identifier: MIT */
/*
 * The real cache, buffers and replies to WATCH, between a modelled ring and a modelled network. Leaders change, partitions
 * move, buffers wrap, and messages are late or lost. No read may miss a write that is older than the cache lease, or that
 * the cache has acknowledged, and each reader gets one answer.
 */
#include "daemon/cache/watch.h"
#include "daemon/line/watch_reply.h"
#include "engine/records/change.h"

#include "cache_fixture.h"

enum { GROUPS = 2, REPLICAS = 2, PARTITIONS = 4, KEYS = 8, STALE_MS = 300, STEPS = 3000, BUFFER = 4 };

static const char *const pks[KEYS / 2] = { "a", "b", "c", "d" }, *const tails[2] = { "1", "2" };

struct replica {
    struct pl_invalidations *invalidations;
    struct pl_lead lead;
    uint32_t epochs[PARTITIONS];
};

/* Something that happens later. Readers and procedures wait in one too. */
struct event {
    struct event *next;
    uint64_t due_ns;
    void (*happen)(struct event *event);

    int key, group;
    uint32_t version, versions[KEYS];
    struct pl_cache_fill *fill;
    struct pl_cache_waiter waiter;
    struct replica *replica;
    struct pl_watch_request request;
    struct pl_buf text;
};

static struct {
    uint64_t random;
    struct event *events;
    struct pl_cache_watch *watch;
    struct group {
        struct replica replicas[REPLICAS];
        int leader, believed_leader;
        uint64_t term, cut_until_ns;
        struct pl_watch_group watched;
    } groups[GROUPS];
    int owners[PARTITIONS];
    uint32_t versions[KEYS], required[KEYS]; /* the second: what a read that begins now must see */
    int waiting;
} world;

static struct pl_tables *tables;
static uint64_t seed, hit_count, read_count;

static uint32_t below(uint32_t end)
{
    return (uint32_t)((test_random(&world.random) >> 20) % end);
}

static uint64_t delay_ns(void)
{
    return 1 + below(below(25) == 0 ? 2 * STALE_MS : 8) * MS;
}

static void schedule(struct event *event, uint64_t in_ns, void (*happen)(struct event *event))
{
    struct event **at = &world.events;

    event->due_ns = now_ns + in_ns;
    event->happen = happen;
    while (*at != NULL && (*at)->due_ns <= event->due_ns)
        at = &(*at)->next;
    event->next = *at;
    *at = event;
}

static struct event *new_event(int key, uint32_t version)
{
    struct event *event = calloc(1, sizeof *event);

    CHECK(event != NULL);
    event->key = key;
    event->version = version;
    return event;
}

static void end_event(struct event *event)
{
    pl_buf_deinit(&event->text);
    free(event);
}

/* ---- the ring ---- */

static struct replica *leader_of(int group)
{
    return &world.groups[group].replicas[world.groups[group].leader];
}

/* The new leader's buffer lacks what was written meanwhile, as after a state transfer. */
static void elect(int id)
{
    struct group *group = &world.groups[id];
    struct replica *old = leader_of(id);

    pl_lead_publish(&old->lead, 0, false);
    group->leader = (group->leader + 1) % REPLICAS;
    memcpy(leader_of(id)->epochs, old->epochs, sizeof old->epochs);
    pl_lead_publish(&leader_of(id)->lead, ++group->term, false);
}

static void move(uint32_t partition)
{
    uint32_t *source = &leader_of(world.owners[partition])->epochs[partition];

    world.owners[partition] = (world.owners[partition] + 1) % GROUPS;
    leader_of(world.owners[partition])->epochs[partition] = *source + 1;
    *source = 0;
}

static void require(struct event *write)
{
    if (write->version > world.required[write->key])
        world.required[write->key] = write->version;
    end_event(write);
}

static uint32_t write_at_origin(int key)
{
    struct pl_keyspace space = { .kind = PL_KIND_ITEM, .id = users.id, .partition_count = PARTITIONS };
    struct pl_buf change = { 0 };
    struct pl_invalidations *invalidations;
    struct pl_key store_key;

    pl_key_build(&store_key, &space, pl_str(pks[key / 2]), pl_str(tails[key % 2]));
    pl_change_delete(&change, pl_key_view(&store_key));
    invalidations = leader_of(world.owners[pl_get_be16(store_key.bytes)])->invalidations;
    if (pl_invalidations_begin(invalidations)) {
        pl_invalidations_add(invalidations, pl_buf_view(&change));
        pl_invalidations_end(invalidations);
    }
    pl_buf_deinit(&change);
    schedule(new_event(key, ++world.versions[key]), STALE_MS * MS, require);
    return world.versions[key];
}

/* ---- WATCH ---- */

static uint64_t read_clock(void *state)
{
    (void)state;
    return now_ns;
}

static uint64_t draw(void *state)
{
    return test_random(state);
}

static struct pl_tables *give_tables(void *state)
{
    (void)state;
    return pl_tables_ref(tables);
}

static int give_ownership(void *state, struct pl_ownership *out)
{
    struct replica *replica = state;

    *out = (struct pl_ownership){ .epochs = pl_bytes(replica->epochs, sizeof replica->epochs) };
    return 0;
}

static void watch_failed(struct event *event)
{
    struct group *group = &world.groups[event->group];

    pl_cache_watch_fail(&group->watched, &event->request);
    if (below(4) == 0 && group->believed_leader != group->leader) {
        group->believed_leader = group->leader;
        pl_cache_watch_abandon(&group->watched);
    }
    end_event(event);
}

static void watch_answered(struct event *event)
{
    CHECK(pl_cache_watch_reply(world.watch, &world.groups[event->group].watched, &event->request,
                               pl_buf_view(&event->text), now_ns) == 0);
    end_event(event);
}

static void watch_arrived(struct event *event)
{
    struct pl_watch_source source = { .invalidations = event->replica->invalidations,
                                      .lead = &event->replica->lead,
                                      .clock = { .monotonic_ns = read_clock },
                                      .random = { draw, &world.random },
                                      .database = "d1",
                                      .partition_count = PARTITIONS,
                                      .tables = give_tables,
                                      .ownership = give_ownership,
                                      .state = event->replica };
    struct pl_bytes json = pl_bytes(event->text.data + strlen("WATCH "), event->text.len - strlen("WATCH "));
    struct pl_watch_question question;
    struct pl_arena arena = { 0 };
    struct pl_buf reply = { 0 };
    int rc;

    CHECK(pl_watch_question_read(json, &arena, &question, NULL) == 0);
    question.waits = question.waits && now_ns < event->request.sent_ns + 100 * MS;
    rc = pl_watch_reply(&source, &question, &reply);
    pl_arena_deinit(&arena);
    if (rc == PL_WATCH_IDLE || rc == PL_WATCH_SKIPPED) {
        schedule(event, 10 * MS, watch_arrived);
        return;
    }
    pl_buf_deinit(&event->text);
    event->text = reply;
    schedule(event, delay_ns(), rc != PL_WATCH_ANSWERED || below(30) == 0 ? watch_failed : watch_answered);
}

static void ask(int id)
{
    struct group *group = &world.groups[id];
    struct event *event = new_event(0, 0);

    event->group = id;
    event->replica = &group->replicas[group->believed_leader];
    if (pl_cache_watch_next(world.watch, &group->watched, now_ns, &event->request, &event->text))
        schedule(event, delay_ns(), now_ns < group->cut_until_ns ? watch_failed : watch_arrived);
    else
        end_event(event);
}

/* ---- clients ---- */

static struct pl_cache_key item_of(int key)
{
    return item(pks[key / 2], tails[key % 2]);
}

static void write_answered(struct event *write)
{
    struct pl_cache_key key = item_of(write->key);

    pl_cache_written(cache, &key, false, now_ns);
    require(write);
}

static void procedure_synced(struct pl_cache_waiter *waiter, const struct pl_cache_value *value)
{
    CHECK(value == NULL);
    world.waiting--;
    require(pl_container_of(waiter, struct event, waiter));
}

static void procedure_answered(struct event *write)
{
    world.waiting++;
    write->waiter.done = procedure_synced;
    pl_cache_sync(thread, now_ns, &write->waiter);
}

static void fill_answered(struct event *event)
{
    struct pl_cache_value value = { .bytes = pl_bytes(event->versions, sizeof event->versions),
                                    .rc = below(30) == 0 ? PL_ECLOSED : 0 };

    pl_cache_finish(event->fill, &value);
    end_event(event);
}

static void fill_arrived(struct event *event)
{
    memcpy(event->versions, world.versions, sizeof world.versions);
    schedule(event, delay_ns(), fill_answered);
}

static void read_answered(struct pl_cache_waiter *waiter, const struct pl_cache_value *value)
{
    struct event *read = pl_container_of(waiter, struct event, waiter);

    for (size_t key = 0; key < KEYS && value->rc == 0; key++)
        CHECK_MSG(pl_get_le32(value->bytes.data + 4 * key) >= read->versions[key], "seed %llu, key %zu",
                  (unsigned long long)seed, key);
    pl_cache_release(value);
    world.waiting--;
    end_event(read);
}

static void read_through_cache(int target, enum pl_cache_kind kind)
{
    struct pl_cache_key key = kind == PL_CACHE_ITEM    ? item_of(target)
                              : kind == PL_CACHE_QUERY ? query(NULL, pks[target / 2], pks[target / 2])
                                                       : scan(NULL);
    struct event *read = new_event(target, 0), *filling;
    const struct pl_cache_value *value = pl_cache_get(thread, &key, now_ns);
    struct pl_cache_fill *fill = NULL;

    for (int i = 0; i < KEYS; i++)
        if (i == target || kind == PL_CACHE_SCAN || (kind == PL_CACHE_QUERY && i / 2 == target / 2))
            read->versions[i] = world.required[i];
    read->waiter.done = read_answered;
    world.waiting++;
    read_count++;
    hit_count += value != NULL;
    if (value != NULL) {
        read_answered(&read->waiter, value);
    } else if (pl_cache_miss(thread, &key, now_ns, &read->waiter, &fill) == PL_CACHE_PASS) {
        world.waiting--;
        end_event(read);
    } else if (fill != NULL) {
        filling = new_event(target, 0);
        filling->fill = fill;
        schedule(filling, delay_ns(), fill_arrived);
    }
}

/* ---- a run ---- */

static void act(void)
{
    uint32_t choice = below(1000);
    int key = (int)below(KEYS), group = (int)below(GROUPS);

    if (choice < 3)
        elect(group);
    else if (choice < 8)
        move(below(PARTITIONS));
    else if (choice < 11)
        world.groups[group].cut_until_ns = now_ns + below(4 * STALE_MS) * MS;
    else if (choice < 50)
        write_at_origin(key);
    else if (choice < 70)
        schedule(new_event(key, write_at_origin(key)), delay_ns(),
                 choice < 60 ? write_answered : procedure_answered);
    else
        read_through_cache(key, choice % 4 < 2    ? PL_CACHE_ITEM
                                : choice % 4 == 2 ? PL_CACHE_QUERY
                                                  : PL_CACHE_SCAN);
}

static void pass_time(uint64_t until_ns)
{
    while (world.events != NULL && world.events->due_ns <= until_ns) {
        struct event *event = world.events;

        world.events = event->next;
        now_ns = event->due_ns;
        event->happen(event);
    }
    now_ns = until_ns;
    pl_cache_watch_tick(world.watch, now_ns);
    pl_cache_deliver(thread);
}

static void ignore(void *state, struct pl_bytes bytes)
{
    (void)state;
    (void)bytes;
}

static void run(void)
{
    memset(&world, 0, sizeof world);
    world.random = seed * 0x9E3779B97F4A7C15ULL;
    open_cache(1 << 20, STALE_MS);
    world.watch = pl_cache_watch_start(cache, &(struct pl_cache_watch_events){ do_nothing, ignore, ignore });
    for (int id = 0; id < GROUPS; id++) {
        world.groups[id].watched.id = (uint16_t)id;
        for (int i = 0; i < REPLICAS; i++)
            CHECK((world.groups[id].replicas[i].invalidations = pl_invalidations_new(BUFFER)) != NULL);
        elect(id);
    }
    for (int partition = 0; partition < PARTITIONS; partition++)
        leader_of(0)->epochs[partition] = 1;
    for (int step = 0; step < STEPS; step++) {
        pass_time(now_ns + 1 + below(6) * MS);
        for (int id = 0; id < GROUPS; id++)
            ask(id);
        act();
    }
    pass_time(now_ns + 10000 * MS);
    CHECK_MSG(world.waiting == 0 && world.events == NULL, "seed %llu", (unsigned long long)seed);
    for (int i = 0; i < GROUPS * REPLICAS; i++)
        pl_invalidations_free(world.groups[i / REPLICAS].replicas[i % REPLICAS].invalidations);
}

static void no_read_is_too_old_and_each_has_one_answer(void)
{
    struct pl_tables *none = pl_tables_new();

    atomic_init(&users.references, 1);
    tables = pl_tables_with(none, users.id, &users);
    pl_tables_unref(none);
    for (seed = test_seed(); seed < test_seed() + (uint64_t)test_count(100, 2000); seed++)
        run();
    pl_tables_unref(tables);
    printf("%llu reads, %llu hits\n", (unsigned long long)read_count, (unsigned long long)hit_count);
    CHECK(hit_count > read_count / 10);
}

int main(void)
{
    RUN(no_read_is_too_old_and_each_has_one_answer);
    close_cache();
    return test_summary();
}
