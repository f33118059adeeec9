/* SPDX-License-Identifier: MIT */
#include "model/json/json.h"
#include "node/node.h"
#include "node/replica/search_pool.h"
#include "node/stream_reader.h"

#include "scratch_tree.h"
#include "test.h"

#include <pthread.h>
#include <stdatomic.h>

/*
 * A node with its threads, and several clients on threads of their own, each with an attachment:
 * what an I/O loop is, without the sockets. Run under ThreadSanitizer too.
 */
enum { CLIENTS = 4, READERS = 2, ROUNDS = 300, COUNTERS = 7 };

struct client {
    struct pl_node *node;
    struct pl_attachment *attachment;
    struct pl_operation op;
    pthread_mutex_t lock;
    pthread_cond_t news;
    bool woken, done;
    int rc;
    uint32_t number;
    uint64_t rows;
    bool well;
    pthread_t thread;
};

static void wake(void *state)
{
    struct client *c = state;

    pthread_mutex_lock(&c->lock);
    c->woken = true;
    pthread_cond_signal(&c->news);
    pthread_mutex_unlock(&c->lock);
}

static void wait_for_news(struct client *c)
{
    pthread_mutex_lock(&c->lock);
    while (!c->woken)
        pthread_cond_wait(&c->news, &c->lock);
    c->woken = false;
    pthread_mutex_unlock(&c->lock);
    pl_attachment_deliver(c->attachment);
}

static void operation_done(struct pl_operation *op)
{
    ((struct client *)op->owner)->done = true;
}

static int count_row(struct pl_operation *op, struct pl_item item)
{
    (void)item;
    ((struct client *)op->owner)->rows++;
    return 0;
}

static void ask(struct client *c, enum pl_operation_name name, const char *table)
{
    pl_operation_reset(&c->op, name);
    c->op.asked.table_name = pl_str(table);
    c->op.asked.params.literals = true;
    c->op.owner = c;
    c->op.done = operation_done;
    c->op.row = count_row;
    c->rows = 0;
}

static int run(struct client *c)
{
    c->done = false;
    if (!pl_router_run(pl_attachment_router(c->attachment), &c->op)) {
        pl_attachment_flush(c->attachment);
        while (!c->done)
            wait_for_news(c);
    }
    return c->op.reply.rc;
}

static void rest(struct client *c)
{
    pl_router_release_snapshot(pl_attachment_router(c->attachment));
}

static bool give_item(struct client *c, const char *json)
{
    return pl_json_read_item(pl_str(json), PL_JSON_PLAIN, &c->op.arena, &c->op.bytes, &c->op.asked.item,
                             NULL) == 0;
}

static void attach(struct client *c, struct pl_node *node)
{
    *c = (struct client){ .node = node };
    pthread_mutex_init(&c->lock, NULL);
    pthread_cond_init(&c->news, NULL);
    CHECK(pl_node_attach(node, wake, c, &c->attachment) == 0);
}

static void detach(struct client *c)
{
    pl_operation_deinit(&c->op);
    pl_attachment_close(c->attachment);
    pthread_mutex_destroy(&c->lock);
    pthread_cond_destroy(&c->news);
}

static struct pl_node *open_node(const char *path)
{
    struct pl_reason why = { 0 };
    struct pl_node_options options = { .settings.path = path,
                                       .clock = pl_clock_system(),
                                       .random = pl_random_system(),
                                       .reader_count = CLIENTS + READERS + 2,
                                       .threads = true };
    struct pl_node *node;

    CHECK_MSG(pl_node_open(&options, &node, &why) == 0, "%s", why.text);
    return node;
}

static bool add_one(struct client *c, uint32_t counter)
{
    char key[64];

    ask(c, PL_OP_UPDATE, "Counters");
    snprintf(key, sizeof key, "{\"Name\":\"c%u\"}", counter);
    c->op.asked.update_text = pl_str("SET Total = if_not_exists(Total, 0) + 1");
    return give_item(c, key) && run(c) == 0;
}

static bool put_and_find(struct client *c, uint32_t round)
{
    char json[128], key[128];

    snprintf(json, sizeof json, "{\"Name\":\"n%u-%u\",\"Group\":\"g%u\"}", c->number, round, c->number);
    snprintf(key, sizeof key, "{\"Name\":\"n%u-%u\"}", c->number, round);
    ask(c, PL_OP_PUT, "Counters");
    if (!give_item(c, json) || run(c) != 0)
        return false;
    /* What was acknowledged is seen at once, by key and by index. */
    ask(c, PL_OP_GET, "Counters");
    if (!give_item(c, key) || run(c) != 0 || !c->op.reply.has_item)
        return false;
    ask(c, PL_OP_QUERY, "Counters");
    c->op.asked.walk.index_name = pl_str("ByGroup");
    snprintf(key, sizeof key, "Group = \"g%u\"", c->number);
    c->op.asked.key_condition_text = pl_arena_copy(&c->op.arena, pl_str(key));
    if (run(c) != 0 || c->rows != round + 1)
        return false;
    rest(c);
    return true;
}

static void *be_client(void *arg)
{
    struct client *c = arg;

    c->well = true;
    for (uint32_t i = 0; i < ROUNDS && c->well; i++)
        c->well = add_one(c, i % COUNTERS) && put_and_find(c, i);
    return NULL;
}

static void create_table(struct client *c)
{
    ask(c, PL_OP_CREATE, "");
    c->op.asked.definition =
        pl_str("{\"table\":\"Counters\",\"partition_key\":\"Name:S\",\"stream\":\"keys_only\","
               "\"indexes\":{\"ByGroup\":{"
               "\"partition_key\":\"Group:S\",\"sort_key\":\"Name:S\"}}}");
    CHECK_MSG(run(c) == 0, "%s", pl_reply_sentence(&c->op.reply));
}

struct report {
    struct client *client;
    bool arrived, well;
};

static void take_report(void *state, int rc, struct pl_bytes text)
{
    struct report *report = state;

    report->arrived = true;
    report->well = rc == 0 && memmem(text.data, text.len, "\"ok\":true", 9) != NULL;
    if (!report->well)
        fprintf(stderr, "check: %d %.*s\n", rc, (int)text.len, text.data);
}

static bool check_is_well(struct client *c)
{
    struct report report = { .client = c };

    if (pl_node_check(c->attachment, take_report, &report) != 0)
        return false;
    while (!report.arrived)
        wait_for_news(c);
    return report.well;
}

static uint64_t total_of_counters(struct client *c)
{
    uint64_t total = 0;

    for (uint32_t i = 0; i < COUNTERS; i++) {
        struct pl_number number;
        struct pl_value value;
        char key[64];
        int64_t n = 0;

        snprintf(key, sizeof key, "{\"Name\":\"c%u\"}", i);
        ask(c, PL_OP_GET, "Counters");
        CHECK(give_item(c, key) && run(c) == 0 && c->op.reply.has_item);
        CHECK(pl_item_find(c->op.reply.item, pl_str("Total"), &value));
        pl_value_number(value, &number);
        CHECK(pl_number_to_int64(&number, &n));
        total += (uint64_t)n;
        rest(c);
    }
    return total;
}

/* ---- who follows -------------------------------------------------------------------------------------- */

/* Sleeps until it is told of more: a wake that is lost would leave it asleep. */
struct follow {
    struct client client;
    struct pl_stream_reader *reader;
    bool ready;
    uint64_t seen, misplaced;
    uint64_t newest[64]; /* of each shard */
};

static void set_ready(void *state)
{
    ((struct follow *)state)->ready = true;
}

static int see(void *state, const struct pl_stream_record *record, struct pl_item keys)
{
    struct follow *f = state;

    (void)keys;
    f->seen++;
    f->misplaced += record->sequence <= f->newest[record->partition];
    f->newest[record->partition] = record->sequence;
    return 0;
}

/* Every round of every client writes two items. */
static void *be_reader(void *arg)
{
    struct follow *f = arg;
    struct pl_stream_reader_progress progress = { .more = true };
    int rc = 0;

    while (rc == 0 && f->seen < (uint64_t)CLIENTS * ROUNDS * 2) {
        f->ready = false;
        rc = pl_stream_reader_read(f->reader, see, f, &progress);
        while (rc == 0 && !progress.more && !f->ready && f->seen < (uint64_t)CLIENTS * ROUNDS * 2)
            wait_for_news(&f->client);
    }
    f->client.well = rc == 0;
    return NULL;
}

static void start_reader(struct follow *f, struct pl_node *node)
{
    struct pl_stream_reader_options options = {
        .table_name = pl_str("Counters"), .from = pl_str("latest"), .ready = set_ready, .state = f
    };

    *f = (struct follow){ .seen = 0 };
    attach(&f->client, node);
    CHECK(pl_stream_reader_open(f->client.attachment, &options, &f->reader, NULL) == 0);
    CHECK(pthread_create(&f->client.thread, NULL, be_reader, f) == 0);
}

static void join_reader(struct follow *f)
{
    pthread_join(f->client.thread, NULL);
    CHECK(f->client.well && f->seen == (uint64_t)CLIENTS * ROUNDS * 2 && f->misplaced == 0);
    pl_stream_reader_close(f->reader);
    detach(&f->client);
}

/* ---- all together ------------------------------------------------------------------------------------- */

static void run_clients(struct pl_node *node, struct client *main_client)
{
    struct client clients[CLIENTS];
    struct follow readers[READERS];

    for (int i = 0; i < READERS; i++)
        start_reader(&readers[i], node);
    for (uint32_t i = 0; i < CLIENTS; i++) {
        attach(&clients[i], node);
        clients[i].number = i;
    }
    for (uint32_t i = 0; i < CLIENTS; i++)
        CHECK(pthread_create(&clients[i].thread, NULL, be_client, &clients[i]) == 0);
    /* Meanwhile everything stored is compared with everything else, and a new index is filled. */
    CHECK(check_is_well(main_client));
    ask(main_client, PL_OP_ALTER, "Counters");
    main_client->op.asked.definition = pl_str("{\"indexes\":{\"Again\":{\"partition_key\":\"Group:S\"}}}");
    CHECK_MSG(run(main_client) == 0, "%s", pl_reply_sentence(&main_client->op.reply));
    rest(main_client);
    for (uint32_t i = 0; i < CLIENTS; i++)
        pthread_join(clients[i].thread, NULL);
    for (uint32_t i = 0; i < CLIENTS; i++) {
        CHECK_MSG(clients[i].well, "client %u: %s", i, pl_reply_sentence(&clients[i].op.reply));
        detach(&clients[i]);
    }
    for (int i = 0; i < READERS; i++)
        join_reader(&readers[i]);
}

static void many_clients_lose_no_update_and_find_what_they_wrote(void)
{
    const char *path = scratch_fresh("node");
    struct pl_node *node = open_node(path);
    struct client c;

    attach(&c, node);
    create_table(&c);
    run_clients(node, &c);
    CHECK(total_of_counters(&c) == (uint64_t)CLIENTS * ROUNDS);
    CHECK(check_is_well(&c));
    detach(&c);
    pl_node_close(node);

    node = open_node(path);
    attach(&c, node);
    CHECK(total_of_counters(&c) == (uint64_t)CLIENTS * ROUNDS);
    CHECK(check_is_well(&c));
    detach(&c);
    pl_node_close(node);
}

/* ---- a lack of memory ---------------------------------------------------------------------------------- */

static atomic_bool memory_is_short, was_missed;

int __real_pl_state_set_many(struct pl_state *state, const struct pl_memtable_entry *entries, size_t count);
int __wrap_pl_state_set_many(struct pl_state *state, const struct pl_memtable_entry *entries, size_t count);

int __wrap_pl_state_set_many(struct pl_state *state, const struct pl_memtable_entry *entries, size_t count)
{
    if (!atomic_load(&memory_is_short))
        return __real_pl_state_set_many(state, entries, count);
    atomic_store(&was_missed, true);
    return PL_ENOMEM;
}

static void *put_one(void *arg)
{
    struct client *c = arg;

    ask(c, PL_OP_PUT, "Counters");
    c->well = give_item(c, "{\"Name\":\"patient\",\"Group\":\"g\"}") && run(c) == 0;
    return NULL;
}

/* Each refusal is a turn of the shard, and many of them are over soon. */
static void a_durable_write_waits_for_memory_by_the_clock(void)
{
    struct pl_node *node = open_node(scratch_fresh("node"));
    struct client patient, busy;
    uint32_t refused = 0;

    attach(&patient, node);
    attach(&busy, node);
    create_table(&busy);
    atomic_store(&memory_is_short, true);
    CHECK(pthread_create(&patient.thread, NULL, put_one, &patient) == 0);
    while (!atomic_load(&was_missed)) /* else a request of the other one could wait in the same batch */
        sched_yield();
    while (refused < 500) {
        ask(&busy, PL_OP_DELETE, "Counters");
        CHECK(give_item(&busy, "{\"Name\":\"none\"}"));
        refused += run(&busy) == PL_ENOMEM;
    }
    atomic_store(&memory_is_short, false);
    pthread_join(patient.thread, NULL);
    CHECK_MSG(patient.well, "%s", pl_reply_sentence(&patient.op.reply));
    detach(&patient);
    detach(&busy);
    pl_node_close(node);
}

/* ---- many searches ------------------------------------------------------------------------------------- */

enum { SEARCHES_MAX = PL_SEARCHES_RUNNING_MAX + PL_SEARCHES_WAITING_MAX };

/* While the test holds this, no search gets on. */
static pthread_mutex_t search_gate = PTHREAD_MUTEX_INITIALIZER;

static atomic_bool has_short_slices, is_abandoned;
static atomic_int switch_count; /* from one search to another */
static _Atomic uintptr_t last_search;

int __real_pl_search_run(struct pl_search *search, uint64_t time_ns);
int __wrap_pl_search_run(struct pl_search *search, uint64_t time_ns);

int __wrap_pl_search_run(struct pl_search *search, uint64_t time_ns)
{
    pthread_mutex_lock(&search_gate);
    pthread_mutex_unlock(&search_gate);
    switch_count += atomic_exchange(&last_search, (uintptr_t)search) != (uintptr_t)search;
    return __real_pl_search_run(search, has_short_slices ? 0 : time_ns);
}

struct searches {
    struct client client;
    struct pl_value vector;
    struct pl_operation ops[SEARCHES_MAX + 1];
    uint32_t pending;
};

static void search_done(struct pl_operation *op)
{
    ((struct searches *)op->owner)->pending--;
}

/* False: it has ended at once. */
static bool begin_search(struct searches *s, int number)
{
    struct pl_operation *op = &s->ops[number];

    pl_operation_reset(op, PL_OP_SEARCH);
    op->asked.table_name = pl_str("Places");
    op->asked.walk.index_name = pl_str("Near");
    op->asked.vector = &s->vector;
    op->owner = s;
    op->done = search_done;
    op->is_abandoned = number >= PL_SEARCHES_RUNNING_MAX ? &is_abandoned : NULL;
    if (pl_router_run(pl_attachment_router(s->client.attachment), op))
        return false;
    s->pending++;
    return true;
}

static void hold_and_fill_queue(struct searches *s)
{
    pthread_mutex_lock(&search_gate);
    for (int i = 0; i < SEARCHES_MAX; i++)
        CHECK(begin_search(s, i));
}

/* The first `count` searches must succeed, and the others must have been refused. */
static void let_searches_end(struct searches *s, int count)
{
    pthread_mutex_unlock(&search_gate);
    while (s->pending > 0)
        wait_for_news(&s->client);
    for (int i = 0; i < SEARCHES_MAX; i++)
        CHECK(i < count ? s->ops[i].reply.rc == 0 && s->ops[i].reply.count == 1
                        : s->ops[i].reply.rc == PL_ECLOSED);
}

static struct pl_node *open_places(struct searches *s)
{
    struct pl_node *node = open_node(scratch_fresh("node"));
    struct client *c = &s->client;

    attach(c, node);
    ask(c, PL_OP_CREATE, "");
    c->op.asked.definition = pl_str("{\"table\":\"Places\",\"partition_key\":\"Id:N\","
                                    "\"indexes\":{\"Near\":{\"vector\":\"V\",\"dimensions\":2}}}");
    CHECK(run(c) == 0);
    ask(c, PL_OP_PUT, "Places");
    CHECK(give_item(c, "{\"Id\":1,\"V\":[3,4]}") && run(c) == 0);
    ask(c, PL_OP_PUT, "Places");
    CHECK(give_item(c, "{\"V\":[1,1]}"));
    CHECK(pl_item_find(c->op.asked.item, pl_str("V"), &s->vector));
    return node;
}

static void close_places(struct searches *s, struct pl_node *node)
{
    for (int i = 0; i <= SEARCHES_MAX; i++)
        pl_operation_deinit(&s->ops[i]);
    detach(&s->client);
    pl_node_close(node);
}

static void an_abandoned_search_ends_without_a_result(void)
{
    static struct searches s;
    struct pl_node *node = open_places(&s);

    hold_and_fill_queue(&s);
    is_abandoned = true;
    let_searches_end(&s, PL_SEARCHES_RUNNING_MAX);
    is_abandoned = false;
    close_places(&s, node);
}

/* Several threads may each begin one before the limit is reached. So a search can be interrupted, but not after each of its slices. */
static void searches_over_their_memory_limit_run_one_at_a_time(void)
{
    static struct searches s;
    struct pl_node *node = open_places(&s);

    pl_node_limit_searches(node, 1);
    has_short_slices = true;
    switch_count = 0;
    hold_and_fill_queue(&s);
    let_searches_end(&s, SEARCHES_MAX);
    has_short_slices = false;
    CHECK_MSG(switch_count <= 4 * SEARCHES_MAX, "%d", switch_count);
    close_places(&s, node);
}

static void a_full_queue_throttles_searches_and_a_stop_refuses_the_waiting_ones(void)
{
    static struct searches s;
    struct pl_node *node = open_places(&s);
    struct client *c = &s.client;

    hold_and_fill_queue(&s);
    CHECK(!begin_search(&s, SEARCHES_MAX) && s.ops[SEARCHES_MAX].reply.rc == PL_EOVERLOAD);
    let_searches_end(&s, SEARCHES_MAX);

    hold_and_fill_queue(&s);
    pl_node_refuse_waiting_searches(node);
    while (s.pending > PL_SEARCHES_RUNNING_MAX)
        wait_for_news(c);
    CHECK(!begin_search(&s, SEARCHES_MAX) && s.ops[SEARCHES_MAX].reply.rc == PL_ECLOSED);
    let_searches_end(&s, PL_SEARCHES_RUNNING_MAX);
    close_places(&s, node);
}

int main(void)
{
    RUN(many_clients_lose_no_update_and_find_what_they_wrote);
    RUN(a_durable_write_waits_for_memory_by_the_clock);
    RUN(an_abandoned_search_ends_without_a_result);
    RUN(searches_over_their_memory_limit_run_one_at_a_time);
    RUN(a_full_queue_throttles_searches_and_a_stop_refuses_the_waiting_ones);
    return test_summary();
}
