/* SPDX-License-Identifier: MIT */
#include "daemon/membership/discovery.h"

#include "test.h"

static const struct pl_peer_status b = { .address.host = "127.0.0.2",
                                         .hello = { .name = "b", .expects = 3 },
                                         .connected = true };
static const struct pl_peer_status c = { .address.host = "127.0.0.3",
                                         .hello = { .name = "c", .expects = 3 },
                                         .connected = true };

static bool a_creates(const struct pl_peer_status *others, uint32_t count)
{
    return pl_discovery_may_create(&(struct pl_hello){ .name = "a", .expects = 3 }, others, count, NULL);
}

static void only_the_first_of_exactly_the_expected_nodes_creates_the_cluster(void)
{
    struct pl_peer_status others[] = { b, c, { .hello = { .name = "d", .expects = 3 }, .connected = true } };

    for (uint32_t count = 0; count <= 3; count++)
        CHECK(a_creates(others, count) == (count == 2));
    CHECK(!pl_discovery_may_create(&others[2].hello, others, 2, NULL));
}

static void all_nodes_must_be_empty_and_expect_the_same_number(void)
{
    struct pl_peer_status others[] = { b, c };

    others[1].hello.expects = 5;
    CHECK(!a_creates(others, 2));
    others[1] = c;
    others[1].hello.node = 7;
    CHECK(!a_creates(others, 2));
}

static bool blocks(struct pl_peer_status silent)
{
    return !a_creates((struct pl_peer_status[]){ b, c, silent }, 3);
}

static void a_silent_address_blocks_it_if_a_node_could_be_there(void)
{
    CHECK(blocks((struct pl_peer_status){ .address.host = "127.0.0.4" }));
    CHECK(blocks((struct pl_peer_status){ .address.host = "unresolved" }));
    CHECK(blocks((struct pl_peer_status){ .address.host = "::1", .hello.name = "d" }));
    CHECK(!blocks((struct pl_peer_status){ .address.host = "::1" }));
    CHECK(!blocks((struct pl_peer_status){ .address.host = "127.0.0.4", .hello.name = "c" }));
}

int main(void)
{
    RUN(only_the_first_of_exactly_the_expected_nodes_creates_the_cluster);
    RUN(all_nodes_must_be_empty_and_expect_the_same_number);
    RUN(a_silent_address_blocks_it_if_a_node_could_be_there);
    return test_summary();
}
