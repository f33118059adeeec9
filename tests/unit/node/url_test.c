/* SPDX-License-Identifier: MIT */
#include "node/task/url.h"

#include "test.h"

static bool allows(const char *hosts, const char *url)
{
    struct pl_url_host host;

    CHECK(pl_url_check_hosts(hosts, false, NULL) == 0);
    CHECK(pl_url_parse(pl_str(url), &host, NULL) == 0);
    return pl_url_is_allowed(&host, hosts);
}

static void only_listed_hosts_are_allowed(void)
{
    CHECK(!allows(NULL, "http://a.test") && !allows("", "http://a.test"));
    CHECK(allows("b.test, a.test,", "HTTP://A.test:81/x"));
    CHECK(!allows("a.test", "http://aa.test") && !allows("a.test", "http://a.test.b.test"));
    CHECK(!allows("a.test", "http://b.test#@a.test") && !allows("a.test", "http://b.test?@a.test"));
    CHECK(allows("a.test:443", "https://a.test") && !allows("a.test:443", "http://a.test"));
    CHECK(allows("[::1]:80", "http://[::1]/") && !allows("[::1]:80", "http://[::1]:81/"));
    CHECK(allows("*.a.test", "http://x.y.a.test"));
    CHECK(!allows("*.a.test", "http://a.test") && !allows("*.a.test", "http://xxa.test"));
}

static void an_ambiguous_url_is_refused_without_being_quoted(void)
{
    static const char *const urls[] = { "a.test",
                                        "ftp://a.test",
                                        "http:///a.test",
                                        "http://a.test@b.test",
                                        "http://a.test:80@b.test",
                                        "http://a.test\\.b.test",
                                        "http://%61.test",
                                        "http://a.test:",
                                        "http://a.test:0",
                                        "http://a.test:65616",
                                        "http://[::1",
                                        "http://a.test/\r\n",
                                        "http://a.test/ x",
                                        "http://a.test/\xc3\xa4" };
    static const char with_nul[] = "http://a.test\0.b.test";
    struct pl_url_host host;

    for (size_t i = 0; i < sizeof urls / sizeof *urls; i++) {
        struct pl_reason why = { 0 };

        CHECK(pl_url_parse(pl_str(urls[i]), &host, &why) == PL_EINVALID);
        CHECK(why.text[0] != '\0' && strstr(why.text, ".test") == NULL);
    }
    CHECK(pl_url_parse(pl_bytes(with_nul, sizeof with_nul - 1), &host, NULL) == PL_EINVALID);
}

static void a_bad_list_of_hosts_is_refused(void)
{
    static const char *const lists[] = { "*",        "*.",  "*a.test", ".a.test", "https://a.test",
                                         "a.test/x", "a b", "a,::1" };

    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++)
        CHECK(pl_url_check_hosts(lists[i], false, NULL) == PL_ECONFIG);
}

int main(void)
{
    RUN(only_listed_hosts_are_allowed);
    RUN(an_ambiguous_url_is_refused_without_being_quoted);
    RUN(a_bad_list_of_hosts_is_refused);
    return test_summary();
}
