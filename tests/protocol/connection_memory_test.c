/* SPDX-License-Identifier: MIT */
#include "daemon/line/connection.h"
#include "standin.h"
#include "starving.h"

#include "daemon/io_thread.h"
#include "test.h"

#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

/*
 * Every allocation that a conversation costs the loop's thread fails in turn, once or with all
 * that follow. The client then gets an ERR, or loses its connection: the next one is served.
 */
static const char *const conversation[] = {
    "PUT T {\"id\":1,\"v\":[1,{\"a\":\"b\"}]} IF #n = :v NAMES {\"#n\":\"v\"} VALUES "
    "{\":v\":{\"$set\":[1,2]}}\n",
    "GET T {\"id\":1}\n#t GET T {\"id\":1} SELECT v\n#u PUT T {\"id\":2}\n",
    "BATCH WRITE {\"T\":{\"put\":[{\"id\":3}],\"delete\":[{\"id\":4}]}}\n",
    "TRANSACT TOKEN \"t\" "
    "[{\"put\":\"T\",\"item\":{\"id\":5}},{\"update\":\"T\",\"key\":{\"id\":6},\"set\":\"SET v = :v\","
    "\"values\":{\":v\":[1]},\"if\":\"v = :v\"}] CAPACITY TOTAL\n",
    "TRANSACT [{\"get\":\"T\",\"key\":{\"id\":5},\"project\":\"v\"},{\"get\":\"T\",\"key\":{\"id\":6}}]\n",
    "COUNT Pages\nSCAN T\nRELOAD\nSTATS\nTABLES\n",
    "CREATE Carts {\"partition_key\":\"id:N\"}\nHELP\nHELP PUT\nNONSENSE\n",
    "#f TAIL T FROM oldest\n",
    "\nTAIL T FROM latest\n",
    "UPDATE T {\"id\":1} SET a = 1, b = ", /* in two pieces, so that the first must be kept */
    "2 RETURN ALL_NEW\nQUIT\n",
};

/*
 * With access keys: a client without one tries to put three items, and the owner of a key puts one. No lack of memory may
 * let the first one in. All nonces are the same here, so the proof can be made beforehand.
 */
static const struct pl_access_key key = { { "app", 3 }, { "secret", 6 } };
static const char nonce[] = "00000000000000000000000000000000";
static char proof_line[256];
static const char *const conversation_with_keys[] = {
    "PUT T {\"id\":1}\n#a HELP PUT\nAUTH app\n",
    "AUTH app 0000000000000000000000000000000000000000000000000000000000000000\n"
    "PUT T {\"id\":1}\nPUT T {\"id\":2}\nPUT T {\"id\":3}\nAUTH app\n",
    proof_line,
};

static uint64_t no_random(void *state)
{
    (void)state;
    return 0;
}

static void write_proof_line(void)
{
    char proof[PL_ACCESS_PROOF_LEN];

    pl_access_proof_make(key.secret, pl_str(nonce), proof);
    snprintf(proof_line, sizeof proof_line, "AUTH app %.*s\nPUT T {\"id\":4}\n", PL_ACCESS_PROOF_LEN, proof);
}

/* True when the n-th allocation was reached. */
static bool try_failing_with_keys(long n, bool and_all_after)
{
    struct pl_loop_options options = {
        .settings = { .line_bytes_max = 4096,
                      .in_flight_max = 8,
                      .drain_timeout_ms = 5000,
                      .access_keys = { &key, 1 } },
        .unsent_bytes_max = 1 << 20,
        .random = { .next = no_random },
    };
    struct standin standin;
    struct pl_loop *loop;
    uint32_t items;
    bool reached;

    standin_init(&standin);
    options.node = standin_node(&standin);
    CHECK(pl_loop_start(&options, &loop) == 0);
    starving_begin(n, and_all_after);
    starving_converse(loop, &pl_connection_kind, conversation_with_keys,
                      sizeof conversation_with_keys / sizeof conversation_with_keys[0]);
    reached = starving_end();
    pl_loop_stop(loop);
    pl_loop_join(loop);
    items = standin.item_count;
    standin_deinit(&standin);
    CHECK_MSG(items == 1 || (reached && items == 0), "allocation %ld: %u items", n, items);
    return reached;
}

static void a_lack_of_memory_lets_nobody_in(void)
{
    write_proof_line();
    for (int for_good = 0; for_good < 2; for_good++) {
        long n = 0;

        while (try_failing_with_keys(n, for_good))
            n++;
        CHECK_MSG(n > 5, "only %ld allocations were reached", n);
    }
}

/* True when the n-th allocation was reached. */
static bool try_failing(long n, bool and_all_after)
{
    struct standin standin;
    struct pl_loop_options options = {
        .settings.line_bytes_max = 4096,
        .unsent_bytes_max = 1 << 20,
        .settings.in_flight_max = 8,
        .settings.drain_timeout_ms = 5000,
    };
    struct pl_loop *loop;
    char reply[4] = "";
    bool reached;
    int ends[2];

    standin_init(&standin);
    options.node = standin_node(&standin);
    CHECK(pl_loop_start(&options, &loop) == 0);
    atomic_store(&standin.records, 3);
    starving_begin(n, and_all_after);
    starving_converse(loop, &pl_connection_kind, conversation, sizeof conversation / sizeof conversation[0]);
    reached = starving_end();
    CHECK(socketpair(AF_UNIX, SOCK_STREAM, 0, ends) == 0);
    CHECK(pl_loop_adopt(loop, &pl_connection_kind, ends[1]) == 0);
    CHECK(send(ends[0], "PING\n", 5, MSG_NOSIGNAL) == 5);
    CHECK_MSG(recv(ends[0], reply, 3, MSG_WAITALL) == 3 && memcmp(reply, "OK\n", 3) == 0, "allocation %ld",
              n);
    close(ends[0]);
    pl_loop_stop(loop);
    pl_loop_join(loop);
    CHECK(atomic_load(&standin.tails) == 0);
    CHECK(atomic_load(&standin.attached) == 0 && atomic_load(&standin.pending) == 0);
    standin_deinit(&standin);
    return reached;
}

static void one_failed_allocation_costs_at_most_its_connection(void)
{
    long n = 0;

    while (try_failing(n, false))
        n++;
    CHECK_MSG(n > 15, "only %ld allocations were reached", n);
}

static void no_memory_at_all_costs_at_most_the_connections(void)
{
    long n = 0;

    while (try_failing(n, true))
        n++;
    CHECK_MSG(n > 15, "only %ld allocations were reached", n);
}

int main(void)
{
    signal(SIGPIPE, SIG_IGN);
    RUN(a_lack_of_memory_lets_nobody_in);
    RUN(one_failed_allocation_costs_at_most_its_connection);
    RUN(no_memory_at_all_costs_at_most_the_connections);
    return test_summary();
}
