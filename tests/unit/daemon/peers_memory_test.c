/* SPDX-License-Identifier: MIT */
#include "daemon/peers/peers.h"

#include "base/oldest_peer.h"
#include "failing_crypto.h"
#include "test.h"
#include "wrapped_allocation.h"

#include <signal.h>
#include <stdatomic.h>
#include <unistd.h>

/*
 * Two nodes meet while allocations fail, on whatever thread and in OpenSSL too: from the n-th on, a few of them. It costs
 * time, and nothing else: they are connected in the end, and messages arrive.
 */
enum { HEARTBEAT_MS = 5 };

static atomic_long allocations, fail_from = LONG_MAX, fail_count;

static bool allocation_fails(void)
{
    long n = atomic_fetch_add(&allocations, 1), from = atomic_load(&fail_from);

    return n >= from && n - from < atomic_load(&fail_count);
}

struct member {
    struct pl_peers *peers;
    struct pl_peers_options options;
    atomic_uint count;
};

static struct pl_secrets secrets = { .each[0] = { "0123456789abcdef0123456789abcdef", 32 }, .count = 1 };

static void received(void *state, struct pl_group_message *message)
{
    struct member *member = state;

    atomic_fetch_add(&member->count, 1);
    pl_peers_take_back(member->peers, message);
}

static struct member prepared(struct member *member, uint8_t number, bool secret)
{
    struct member made = {
        .options = { .self = { .directory = { number }, .features = PL_OLDEST_PEER_FEATURE, .node = number },
                     .listen = { .host = "127.0.0.1" },
                     .secrets = secret ? &secrets : NULL,
                     .heartbeat_ms = HEARTBEAT_MS,
                     .clock = pl_clock_system(),
                     .random = pl_random_system(),
                     .events = { .received = received, .state = member } }
    };

    snprintf(made.options.self.name, sizeof made.options.self.name, "n%u", number);
    return made;
}

/* Starting fails whole, and then works. */
static void start(struct member *member)
{
    int rc = PL_ENOMEM;

    for (int i = 0; i < 1000 && rc == PL_ENOMEM; i++)
        rc = pl_peers_start(&member->options, &member->peers, NULL);
    CHECK(rc == 0);
    pl_peers_open_inbox(member->peers, true);
}

static void say_something(struct member *from, uint16_t to)
{
    struct pl_group_message *message = calloc(1, sizeof *message);

    if (message == NULL)
        return;
    message->node = to;
    message->consensus =
        (struct pl_consensus_message){ .kind = PL_CONSENSUS_STAND, .from = 3 - to, .to = to };
    pl_peers_send(from->peers, message);
}

/* False: there are fewer allocations than that. */
static bool try_to_meet(long from, long count, bool secret)
{
    static struct member a, b;
    int waited_ms = 0;

    a = prepared(&a, 1, secret);
    b = prepared(&b, 2, secret);
    atomic_store(&allocations, 0);
    atomic_store(&fail_count, count);
    atomic_store(&fail_from, from);
    start(&a);
    start(&b);
    while (pl_peers_dial(a.peers, pl_peers_address(b.peers)) != 0)
        continue;
    for (; waited_ms < test_patience_ms() && (atomic_load(&a.count) == 0 || atomic_load(&b.count) == 0);
         waited_ms += 2) {
        say_something(&a, 2);
        say_something(&b, 1);
        usleep(2000);
    }
    atomic_store(&fail_from, LONG_MAX);
    pl_peers_stop(a.peers);
    pl_peers_stop(b.peers);
    CHECK_MSG(waited_ms < test_patience_ms(), "%ld allocations from the %ldth on", count, from);
    return atomic_load(&allocations) > from && from < 6000;
}

static void meet_without_memory(bool secret, uint64_t step)
{
    uint64_t seed = test_seed();

    for (long count = 1; count <= 100; count *= 100)
        for (long n = 0; try_to_meet(n, count, secret); n += 1 + (long)(test_random(&seed) % step))
            continue;
}

static void nodes_meet_although_memory_was_short(void)
{
    meet_without_memory(false, 5);
    meet_without_memory(true, 500);
}

int main(void)
{
    signal(SIGPIPE, SIG_IGN);
    if (!failing_crypto())
        return 1;
    RUN(nodes_meet_although_memory_was_short);
    return test_summary();
}
