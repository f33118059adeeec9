/* SPDX-License-Identifier: MIT */
#include "caller.h"
#include "test.h"
#include "world.h"

#include <pthread.h>

/*
 * Two connections to a follower, while its leaders are killed. One writes numbered values without waiting for the replies, and
 * the table's stream shows in which order they were applied. The other reads each of its writes back, eventually consistent.
 *
 *     order_test PERILUNE SURROUNDINGS
 */
enum {
    VALUES = 10000,
    FAILOVERS = 5,
    WINDOW = 200, /* requests that wait for their replies */
    FOLLOWER = 2,
    FOLLOWER_SYNC_US = 5000, /* the others commit without it */
    PATIENCE_MS = 30000,
};

static const char *program, *library;
static struct trio trio;
static struct world world;

static struct {
    struct link link;
    int sent, answered, unknown;
    bool acknowledged[VALUES + 1];
} pipeline;

static struct {
    pthread_t thread;
    struct link link;
    bool started;
    atomic_bool ends;
    long reads;
    char wrong[256]; /* empty: nothing was */
} reader;

static void connect_to_follower(struct link *link)
{
    CHECK(link_open(link, trio.nodes[FOLLOWER].served.listen));
    link_be_patient(link, PATIENCE_MS);
}

/* ---- own writes ------------------------------------------------------------------------------------- */

static void write_and_read(long value)
{
    const char *reply;
    char line[64];

    snprintf(line, sizeof line, "PUT Own {\"K\":\"k\",\"V\":%ld}\n", value);
    reply = link_ask(&reader.link, line);
    if (reply != NULL && caller_is_unsure(reply))
        return;
    if (reply != NULL && strcmp(reply, "OK") == 0)
        reply = link_ask(&reader.link, "GET Own {\"K\":\"k\"}\n");
    if (trio_number_after(reply, "\"V\":") != value)
        snprintf(reader.wrong, sizeof reader.wrong, "after writing %ld: %.200s", value,
                 reply != NULL ? reply : "no reply");
    reader.reads++;
}

static void *read_own_writes(void *arg)
{
    for (long value = 1; !atomic_load(&reader.ends) && reader.wrong[0] == '\0'; value++)
        write_and_read(value);
    return arg;
}

/* ---- order ------------------------------------------------------------------------------------------ */

static void take_reply(void)
{
    const char *reply = link_take(&pipeline.link);

    CHECK(reply != NULL);
    CHECK_MSG(strcmp(reply, "OK") == 0 || caller_is_unsure(reply), "%s", reply);
    pipeline.acknowledged[++pipeline.answered] = !caller_is_unsure(reply);
    pipeline.unknown += caller_is_unsure(reply);
}

static void send_values(int count, int window)
{
    char line[64];

    while (count-- > 0) {
        while (pipeline.sent - pipeline.answered >= window)
            take_reply();
        snprintf(line, sizeof line, "PUT Numbered {\"K\":\"k\",\"V\":%d}\n", ++pipeline.sent);
        CHECK(link_send(&pipeline.link, line));
    }
}

/* Some values are with the leader when it dies, some come while there is none, and some when there is the next. */
static void send_through_a_failover(int leader)
{
    CHECK(trio_give_lead(&trio, leader));
    send_values(VALUES / FAILOVERS / 2, WINDOW);
    trio_kill(&trio, leader);
    send_values(VALUES / FAILOVERS / 2, 2 * WINDOW);
    CHECK(trio_start(&trio, leader));
    CHECK(trio_await(&trio, 3));
}

static void check_stream(void)
{
    const char *row;
    long last = 0;

    CHECK(link_send(&pipeline.link, "TAIL Numbered FROM oldest\n"));
    while (last < VALUES) {
        long value;

        row = link_take(&pipeline.link);
        CHECK_MSG(row != NULL, "the stream ends with %ld", last);
        value = trio_number_after(row, "\"V\":");
        if (value == -1)
            continue;
        CHECK_MSG(value > last && value <= VALUES, "%ld was applied after %ld", value, last);
        while (++last < value)
            CHECK_MSG(!pipeline.acknowledged[last], "%ld was not applied before %ld", last, value);
    }
}

static void pipelined_writes_are_applied_in_their_order(void)
{
    CHECK(trio_init(&trio, program, NULL));
    CHECK(world_open(&world, &trio, library));
    world.nodes[FOLLOWER].around->sync_us = FOLLOWER_SYNC_US;
    CHECK(trio_found(&trio, 3));
    CHECK(caller_order(&trio, "CREATE Numbered {\"partition_key\":\"K:S\",\"stream\":\"new_image\"}\n"));
    CHECK(caller_order(&trio, "CREATE Own {\"partition_key\":\"K:S\"}\n"));
    connect_to_follower(&pipeline.link);
    connect_to_follower(&reader.link);
    reader.started = pthread_create(&reader.thread, NULL, read_own_writes, NULL) == 0;
    for (int i = 0; i < FAILOVERS; i++)
        send_through_a_failover(i % FOLLOWER);
    while (pipeline.answered < VALUES)
        take_reply();
    printf("%d values, %d of unknown outcome\n", VALUES, pipeline.unknown);
    check_stream();
}

static void meanwhile_own_writes_were_read_back(void)
{
    CHECK(reader.started);
    atomic_store(&reader.ends, true);
    pthread_join(reader.thread, NULL);
    printf("%ld writes read back\n", reader.reads);
    CHECK_MSG(reader.wrong[0] == '\0', "%s", reader.wrong);
    CHECK(reader.reads > FAILOVERS);
}

int main(int count, char **args)
{
    if (count != 3) {
        fprintf(stderr, "usage: order_test PERILUNE SURROUNDINGS\n");
        return 2;
    }
    program = args[1];
    library = args[2];
    RUN(pipelined_writes_are_applied_in_their_order);
    RUN(meanwhile_own_writes_were_read_back);
    trio_deinit(&trio, test_fail_count > 0 && getenv("PL_KEEP") != NULL);
    world_close(&world);
    return test_summary();
}
