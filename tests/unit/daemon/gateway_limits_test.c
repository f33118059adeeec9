/* SPDX-License-Identifier: MIT */
#include "daemon/gateway/address.h"
#include "daemon/gateway/limits.h"

#include "test.h"

enum { RATE = 10, HERE = 7, THERE = 8 };

constexpr uint64_t SECOND_NS = 1'000'000'000;
constexpr uint64_t NOW_NS = 1000 * SECOND_NS;

/* How many requests pass at one instant. */
static int burst(struct pl_limits *limits, uint64_t network, const char *session, uint64_t now_ns)
{
    int passed = 0;

    for (int i = 0; i < 1000; i++)
        passed += pl_limits_take(limits, pl_limits_caller(limits, network, pl_str(session)), now_ns) == 0;
    return passed;
}

static void a_session_gets_its_rate_and_a_burst_of_twice_that(void)
{
    struct pl_limits *limits = pl_limits_new(RATE, test_seed());

    CHECK(burst(limits, HERE, "ann", NOW_NS) == 2 * RATE);
    CHECK(burst(limits, THERE, "ann", NOW_NS) == 0);
    CHECK(burst(limits, HERE, "ann", NOW_NS + SECOND_NS) == RATE);
    CHECK(burst(limits, HERE, "ann", NOW_NS + 60 * SECOND_NS) == 2 * RATE);
    pl_limits_free(limits);
}

static void an_address_gets_five_times_that_in_all(void)
{
    static const char *const sessions[] = { "", "a", "b", "c", "d" };
    struct pl_limits *limits = pl_limits_new(RATE, test_seed());

    for (size_t i = 0; i < sizeof sessions / sizeof sessions[0]; i++)
        CHECK(burst(limits, HERE, sessions[i], NOW_NS) == 2 * RATE);
    CHECK(burst(limits, HERE, "e", NOW_NS) == 0);
    CHECK(burst(limits, THERE, "e", NOW_NS) == 2 * RATE);
    CHECK(burst(limits, THERE, "", NOW_NS) == 2 * RATE);
    pl_limits_free(limits);
}

static void a_debt_outlasts_a_crowd_of_other_addresses(void)
{
    struct pl_limits *limits = pl_limits_new(RATE, test_seed());
    struct pl_payer payer = pl_limits_caller(limits, HERE, pl_str("ann"));

    pl_limits_charge(limits, payer, 12 * RATE - 1, NOW_NS);
    for (uint64_t network = 100; network < 200'000; network++)
        CHECK(pl_limits_take(limits, pl_limits_visitor(limits, network), NOW_NS) == 0);
    CHECK(pl_limits_take(limits, pl_limits_caller(limits, THERE, pl_str("ann")), NOW_NS) == 10);
    pl_limits_free(limits);
}

static void holdings_are_counted_for_each_address_even_without_a_rate(void)
{
    struct pl_limits *limits = pl_limits_new(0, test_seed());

    CHECK(burst(limits, HERE, "", NOW_NS) == 1000);
    CHECK(pl_limits_hold(limits, HERE, PL_HOLDING_WAITING_BYTES, 11, 10) == 0);
    CHECK(pl_limits_hold(limits, HERE, PL_HOLDING_WAITING_BYTES, 6, 10) == 6);
    CHECK(pl_limits_hold(limits, HERE, PL_HOLDING_WAITING_BYTES, 5, 10) == 0);
    CHECK(pl_limits_hold(limits, HERE, PL_HOLDING_CONNECTIONS, 1, 1) == 1);
    CHECK(pl_limits_hold(limits, THERE, PL_HOLDING_CONNECTIONS, 1, 1) == 1);
    pl_limits_release(limits, HERE, PL_HOLDING_WAITING_BYTES, 6);
    CHECK(pl_limits_hold(limits, HERE, PL_HOLDING_CONNECTIONS, 1, 1) == 0);
    pl_limits_release(limits, HERE, PL_HOLDING_CONNECTIONS, 1);
    pl_limits_release(limits, THERE, PL_HOLDING_CONNECTIONS, 1);
    pl_limits_free(limits);
}

static uint64_t network_of(const char *text)
{
    struct pl_client_address address;

    CHECK(pl_client_address_read(pl_str(text), &address));
    return address.network;
}

static void a_64_bit_prefix_is_one_address(void)
{
    CHECK(network_of("2001:db8::1") == network_of("[2001:db8::ffff:1:2:3]:443"));
    CHECK(network_of("2001:db8::1") != network_of("2001:db8:0:1::1"));
    CHECK(network_of("203.0.113.7:80") == network_of("::ffff:203.0.113.7"));
    CHECK(network_of("::ffff:203.0.113.7") != network_of("::ffff:203.0.113.8"));
}

static void only_what_named_proxies_have_added_is_believed(void)
{
    static const char *const rows[][3] = {
        { "10.0.0.1", "203.0.113.7", "203.0.113.7" },
        { "10.128.0.1", "203.0.113.7", "10.128.0.1" },
        { "::ffff:10.0.0.1", "198.51.100.1, 203.0.113.7 , 192.0.2.9", "203.0.113.7" },
        { "2001:db8::5", "198.51.100.1\r\nx-forwarded-for: 203.0.113.7:4711", "203.0.113.7" },
        { "10.0.0.1", "203.0.113.7, unknown, 10.0.0.2", "10.0.0.2" },
        { "10.0.0.1", "", "10.0.0.1" },
    };
    struct pl_proxies proxies;

    CHECK(pl_proxies_read("10.0.0.0/9, 192.0.2.9,2001:db8::/32", &proxies, NULL) == 0);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct pl_client_address address;
        struct pl_http_head head;
        char text[200];

        snprintf(text, sizeof text, "GET / HTTP/1.1\r\nHost: h\r\nX-Forwarded-For: %s\r\n\r\n", rows[i][1]);
        CHECK(pl_http_head_read(&head, pl_str(text)) == 0 &&
              pl_client_address_read(pl_str(rows[i][0]), &address));
        pl_proxies_follow(&proxies, &head, &address);
        CHECK_MSG(strcmp(address.text, rows[i][2]) == 0, "row %zu gives %s", i, address.text);
    }
}

static void a_wrong_list_of_proxies_is_refused(void)
{
    static const char *const lists[] = { "10.0.0.0/33", "::/129", "10.0.0.0/",          "/8",
                                         "10.0.0.1,",   "proxy",  "10.0.0.0/4294967304" };
    struct pl_proxies proxies;

    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++)
        CHECK_MSG(pl_proxies_read(lists[i], &proxies, NULL) == PL_ECONFIG, "%s", lists[i]);
}

int main(void)
{
    RUN(a_session_gets_its_rate_and_a_burst_of_twice_that);
    RUN(an_address_gets_five_times_that_in_all);
    RUN(a_debt_outlasts_a_crowd_of_other_addresses);
    RUN(holdings_are_counted_for_each_address_even_without_a_rate);
    RUN(a_64_bit_prefix_is_one_address);
    RUN(only_what_named_proxies_have_added_is_believed);
    RUN(a_wrong_list_of_proxies_is_refused);
    return test_summary();
}
