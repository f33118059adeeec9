/* SPDX-License-Identifier: MIT */
#include "protocol/peer/hello.h"

#include "test.h"

static struct pl_hello a_hello(void)
{
    struct pl_hello hello = { .use = PL_LINK_REST,
                              .cluster = { 1, 2, 3 },
                              .directory = { 255, 254 },
                              .run = UINT64_C(0xFEDCBA9876543210),
                              .node = 65535,
                              .partitions = 4096,
                              .features = UINT64_C(0x8000000140000001),
                              .named = true,
                              .release = "0.3.0",
                              .name = "n\xC3\xBCrnberg",
                              .zone = "a",
                              .address = "[::1]:7890",
                              .peer_address = "127.0.0.1:7891",
                              .wall_ms = -5 };

    return hello;
}

static struct pl_buf encoded(const struct pl_hello *hello)
{
    struct pl_buf out = { 0 };

    pl_hello_encode(hello, &out);
    CHECK(pl_buf_status(&out) == 0 && out.len <= PL_HELLO_BYTES_MAX);
    return out;
}

static void what_is_said_is_understood(void)
{
    struct pl_hello hello = a_hello(), got;
    struct pl_buf bytes = encoded(&hello);

    CHECK(pl_hello_decode(pl_buf_view(&bytes), &got, NULL) == 0);
    CHECK(got.protocol_lowest == PL_PROTOCOL_LOWEST && got.protocol_highest == PL_PROTOCOL_HIGHEST);
    got.protocol_lowest = got.protocol_highest = 0;
    CHECK(got.use == hello.use && got.run == hello.run && got.node == hello.node && got.wall_ms == -5);
    CHECK(got.partitions == hello.partitions && got.named && got.features == hello.features);
    CHECK(memcmp(got.cluster, hello.cluster, sizeof got.cluster) == 0);
    CHECK(memcmp(got.directory, hello.directory, sizeof got.directory) == 0);
    CHECK(strcmp(got.release, hello.release) == 0 && strcmp(got.name, hello.name) == 0);
    CHECK(strcmp(got.zone, hello.zone) == 0 && strcmp(got.address, hello.address) == 0);
    CHECK(strcmp(got.peer_address, hello.peer_address) == 0);
    pl_buf_deinit(&bytes);
}

static void the_longest_texts_fit(void)
{
    struct pl_hello hello = a_hello(), got;
    struct pl_buf bytes;

    memset(hello.name, 'n', sizeof hello.name - 1);
    memset(hello.zone, 'z', sizeof hello.zone - 1);
    memset(hello.release, 'r', sizeof hello.release - 1);
    memset(hello.address, 'a', sizeof hello.address - 1);
    memset(hello.peer_address, 'p', sizeof hello.peer_address - 1);
    bytes = encoded(&hello);
    CHECK(pl_hello_decode(pl_buf_view(&bytes), &got, NULL) == 0);
    CHECK(strcmp(got.address, hello.address) == 0 && strcmp(got.name, hello.name) == 0);
    pl_buf_deinit(&bytes);
}

static void fields_of_later_versions_are_skipped(void)
{
    struct pl_hello hello = a_hello(), got;
    struct pl_buf bytes = encoded(&hello);

    pl_buf_append(&bytes, "\xC8\x03\0new\xFF\0\0", 9);
    CHECK(pl_hello_decode(pl_buf_view(&bytes), &got, NULL) == 0 && got.node == hello.node);
    pl_buf_deinit(&bytes);
}

/* The protocols stand at the same place in every version, and what else a later one says is not looked at. */
static void check_protocols(uint16_t lowest, uint16_t highest, int expected, const char *sentence)
{
    char bytes[] = "PRLN\0\0\0\0whatever";
    struct pl_reason why = { { 0 } };
    struct pl_hello got;

    pl_put_le16(bytes + 4, lowest);
    pl_put_le16(bytes + 6, highest);
    CHECK(pl_hello_decode(pl_bytes(bytes, sizeof bytes - 1), &got, &why) == expected);
    CHECK_MSG(strstr(why.text, sentence) != NULL, "%s", why.text);
}

static void a_version_without_a_common_protocol_is_told_which_node_is_older(void)
{
    check_protocols(7, 9, PL_EFORMAT,
                    "it speaks the protocols 7 to 9, and this node 2 to 3: upgrade this node");
    check_protocols(1, 1, PL_EFORMAT, "upgrade the other node");
    check_protocols(2, 1, PL_ESYNTAX, "lowest protocol is above its highest");
}

static void check_broken(struct pl_bytes bytes, const char *sentence)
{
    struct pl_reason why = { { 0 } };
    struct pl_hello got = { .node = 77 };

    CHECK(pl_hello_decode(bytes, &got, &why) == PL_ESYNTAX && got.node == 77);
    CHECK_MSG(strstr(why.text, sentence) != NULL, "%s", why.text);
}

static void what_is_no_hello_is_refused_with_a_sentence(void)
{
    static const char *const fields[] = {
        "\x01\x01\0\x03", /* a link for nothing known */
        "\x02\x01\0\0",   /* an id of one byte */
        "\x04\x01\0\0",   /* a number that is too short */
        "\x07\x01\0\n",   /* a name of two lines */
        "\x07\x01\0\xFF", /* one that is no UTF-8 */
        "\x07\x40\0aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", /* too long */
    };
    static const size_t lens[] = { 4, 4, 4, 4, 4, 67 };
    struct pl_hello hello = a_hello();
    struct pl_buf bytes = encoded(&hello);
    size_t len = bytes.len;

    check_broken(pl_bytes(NULL, 0), "does not begin like one");
    check_broken(pl_str("GET / HTTP/1.1\r\n\r\n"), "does not begin like one");
    check_broken(pl_bytes("PRLN\x02\0\x02\0", 8), "does not say who that is");
    check_broken(pl_bytes(bytes.data, len - 1), "cut short");
    check_broken(pl_bytes(bytes.data, 9), "cut short");
    for (size_t i = 0; i < sizeof lens / sizeof lens[0]; i++) {
        pl_buf_append(&bytes, fields[i], lens[i]);
        check_broken(pl_buf_view(&bytes), "is not valid");
        bytes.len = len;
    }
    pl_buf_deinit(&bytes);
}

static void a_refusal_is_shown_whatever_it_holds(void)
{
    static char text[5000];
    struct pl_reason shown;

    pl_refusal_decode(pl_str("the name n1 is in use"), &shown);
    CHECK(strcmp(shown.text, "the name n1 is in use") == 0);
    pl_refusal_decode(pl_bytes(NULL, 0), &shown);
    CHECK(strcmp(shown.text, "it gives no reason") == 0);
    pl_refusal_decode(pl_bytes("a\0b", 3), &shown);
    CHECK(strcmp(shown.text, "it gives no reason") == 0);
    pl_refusal_decode(pl_bytes("\xFF", 1), &shown);
    CHECK(strcmp(shown.text, "it gives no reason") == 0);
    memset(text, 'x', sizeof text);
    pl_refusal_decode(pl_bytes(text, sizeof text), &shown);
    CHECK(strlen(shown.text) == PL_REFUSAL_BYTES_MAX);
}

int main(void)
{
    RUN(what_is_said_is_understood);
    RUN(the_longest_texts_fit);
    RUN(fields_of_later_versions_are_skipped);
    RUN(a_version_without_a_common_protocol_is_told_which_node_is_older);
    RUN(what_is_no_hello_is_refused_with_a_sentence);
    RUN(a_refusal_is_shown_whatever_it_holds);
    return test_summary();
}
