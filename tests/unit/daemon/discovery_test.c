/* SPDX-License-Identifier: MIT */
#include "daemon/membership/discovery.h"

#include "daemon/membership/join_names.h"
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

static void only_the_first_of_at_least_the_expected_nodes_creates_the_cluster(void)
{
    struct pl_peer_status others[] = { b, c, { .hello = { .name = "d", .expects = 3 }, .connected = true } };

    for (uint32_t count = 0; count <= 3; count++)
        CHECK(a_creates(others, count) == (count >= 2));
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
    CHECK(blocks((struct pl_peer_status){ .address.host = "::1", .is_listed = true }));
    CHECK(
        !blocks((struct pl_peer_status){ .address.host = "::1", .is_listed = true, .is_dual_stack = true }));
    CHECK(!blocks((struct pl_peer_status){ .address.host = "127.0.0.4", .hello.name = "c" }));
}

static void a_silent_node_is_skipped_only_if_it_was_empty_is_not_listed_and_sorts_later(void)
{
    CHECK(!blocks((struct pl_peer_status){ .hello = { .name = "d", .expects = 3 } }));
    CHECK(!blocks((struct pl_peer_status){ .hello = { .name = "d", .keys = PL_HELLO_WITH_KEYS } }));
    CHECK(blocks((struct pl_peer_status){ .hello = { .name = "d", .expects = 3 }, .is_listed = true }));
    CHECK(blocks((struct pl_peer_status){ .hello = { .name = "A", .expects = 3 } }));
    CHECK(blocks((struct pl_peer_status){ .hello = { .name = "d", .expects = 3, .node = 7 } }));
    CHECK(blocks(
        (struct pl_peer_status){ .hello = { .name = "d", .keys = PL_HELLO_WITH_KEYS, .partitions = 64 } }));
}

static void a_node_without_the_flag_is_ignored_only_if_it_is_empty_and_not_listed(void)
{
    struct pl_peer_status further = { .hello = { .name = "A", .keys = PL_HELLO_WITH_KEYS },
                                      .connected = true };
    struct pl_peer_status damaged = further, restored = further, listed = further;

    damaged.hello.keys = PL_HELLO_KEYS_UNKNOWN;
    restored.hello.partitions = 64;
    listed.is_listed = true;
    CHECK(!blocks(further) && blocks(damaged) && blocks(restored) && blocks(listed));
    CHECK(!a_creates((struct pl_peer_status[]){ b, further }, 2));
}

static void a_node_with_data_founds_whatever_its_name(void)
{
    struct pl_hello self = { .name = "z", .expects = 3, .partitions = 64 };
    struct pl_peer_status others[] = { b, c, { .address.host = "127.0.0.4", .is_listed = true } };

    for (uint32_t count = 0; count <= 3; count++)
        CHECK(pl_discovery_may_create(&self, others, count, NULL) == (count == 2));
}

static bool has_met(const char *list, const char *advertised)
{
    struct pl_peer_status other = b;
    struct pl_address_list join;

    CHECK(pl_address_parse_list(list, &join, NULL) == 0);
    snprintf(other.hello.peer_address, sizeof other.hello.peer_address, "%s", advertised);
    return pl_discovery_has_met_all(&(struct pl_hello){ .peer_address = "db0.test:1" }, &join, &other, 1,
                                    NULL);
}

static void another_node_does_not_count_for_a_numbered_name(void)
{
    CHECK(has_met("db0.test:1,db1.test:1", "db1.test:1"));
    CHECK(!has_met("db0.test:1,db1.test:1", "db14.test:1"));
    CHECK(has_met("db0.test:1,db1.test:1", "0.0.0.0:1"));
    CHECK(has_met("db.test:1,127.0.0.2:1", "db1.test:1"));
}

/* `answers` has one address for each of the first names. The nodes are a, which advertises east.test, and b. */
static enum pl_name_doubt doubt_about(const char *list, const char *answers)
{
    struct pl_address_list join, addresses;
    struct pl_join_names names = { .join = &join };
    const char *host;

    CHECK(pl_address_parse_list(list, &join, NULL) == 0);
    CHECK(pl_address_parse_list(answers, &addresses, NULL) == 0);
    for (uint32_t i = 0; i < addresses.count; i++)
        pl_lookup_start(&names.resolved[i], &addresses.each[i]);
    return pl_join_names_check(&names, &(struct pl_hello){ .name = "a", .peer_address = "east.test:1" }, &b,
                               1, &host);
}

static void a_host_name_is_doubted_unless_a_node_confirms_it(void)
{
    const char *two = "127.0.0.1:1,127.0.0.2:1";

    CHECK(doubt_about("EAST:1,b.test.:1", two) == PL_NAME_CONFIRMED);
    CHECK(doubt_about("localhost:1,127.0.0.2:1", two) == PL_NAME_CONFIRMED);
    CHECK(doubt_about("x:1,y:1", two) == PL_NAME_ALIAS);
    CHECK(doubt_about("x:1,y:1", "127.0.0.2:1,127.0.0.2:1") == PL_NAME_SUSPECT);
    CHECK(doubt_about("east.test:1,beta.test:1", two) == PL_NAME_SUSPECT);
    CHECK(doubt_about("east.other:1,b:1", two) == PL_NAME_SUSPECT);
    CHECK(doubt_about("a:1,b:1,x:1", two) == PL_NAME_UNKNOWN);
}

static void a_creator_goes_on_only_when_all_listed_nodes_have_joined(void)
{
    struct pl_peer_status others[] = { b, c, b, { .address.host = "unresolved", .is_listed = true } };

    others[0].is_listed = true;
    others[2].hello.node = 7;
    for (uint32_t count = 0; count <= 4; count++)
        CHECK(pl_discovery_have_all_joined(others, count, false, NULL) == (count == 3));
    CHECK(pl_discovery_have_all_joined(others, 0, true, NULL));
}

int main(void)
{
    RUN(only_the_first_of_at_least_the_expected_nodes_creates_the_cluster);
    RUN(all_nodes_must_be_empty_and_expect_the_same_number);
    RUN(a_silent_address_blocks_it_if_a_node_could_be_there);
    RUN(a_silent_node_is_skipped_only_if_it_was_empty_is_not_listed_and_sorts_later);
    RUN(a_node_without_the_flag_is_ignored_only_if_it_is_empty_and_not_listed);
    RUN(a_node_with_data_founds_whatever_its_name);
    RUN(another_node_does_not_count_for_a_numbered_name);
    RUN(a_host_name_is_doubted_unless_a_node_confirms_it);
    RUN(a_creator_goes_on_only_when_all_listed_nodes_have_joined);
    return test_summary();
}
