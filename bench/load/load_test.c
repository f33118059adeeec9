/* SPDX-License-Identifier: MIT */
#include "load/histogram.h"
#include "load/reply.h"
#include "load/request.h"
#include "load/template.h"
#include "load/timeline.h"
#include "load/zipf.h"

#include "test.h"

static void a_percentile_is_known_to_a_hundredth(void)
{
    static struct histogram h;

    for (uint64_t us = 1; us <= 100000; us++)
        histogram_add(&h, us * 1000);
    CHECK(histogram_percentile_ns(&h, 0.5) >= 50000000 && histogram_percentile_ns(&h, 0.5) <= 50500000);
    CHECK(histogram_percentile_ns(&h, 0.99) >= 99000000 && histogram_percentile_ns(&h, 0.99) <= 100000000);
    CHECK(histogram_percentile_ns(&h, 1) == 100000000);
    CHECK(h.max_ns == 100000000 && h.total == 100000);
}

static void the_ends_of_the_histogram_hold(void)
{
    static struct histogram h;

    CHECK(histogram_percentile_ns(&h, 0.5) == 0);
    histogram_add(&h, 0);
    CHECK(histogram_percentile_ns(&h, 0.99) == 0);
    histogram_add(&h, UINT64_MAX);
    CHECK(h.max_ns == UINT64_MAX && h.total == 2);
}

static void a_stall_shows_as_empty_windows(void)
{
    static struct timeline t;
    char text[512] = { 0 };
    FILE *out = fmemopen(text, sizeof text, "w");

    timeline_start(&t, 1000, 1000000);
    timeline_add(&t, 2000, 5000);
    timeline_add(&t, 3000, 5000);
    timeline_add(&t, 2500000, 2000000);
    timeline_print(&t, 3500000, out);
    fclose(out);
    CHECK(strcmp(text, "[{\"per_second\":2000,\"p99_us\":5.0,\"max_us\":5.0},"
                       "{\"per_second\":0,\"p99_us\":0.0,\"max_us\":0.0},"
                       "{\"per_second\":1000,\"p99_us\":2000.0,\"max_us\":2000.0}]") == 0);
}

/* Of a million ranks, the first has 6.5 % of the weight, and the first thousand have 50 %. */
static void zipf_ranks_have_their_weights(void)
{
    enum { COUNT = 1000000, DRAWS = 10000 };
    uint32_t first = 0, low = 0;
    struct zipf zipf;

    zipf_init(&zipf, COUNT);
    for (uint64_t i = 0; i < DRAWS; i++) {
        uint64_t rank = zipf_rank(&zipf, UINT64_MAX / DRAWS * i);

        first += rank == 0;
        low += rank < 1000;
    }
    CHECK(first > 640 && first < 660 && low > 4900 && low < 5200);
    CHECK(zipf_rank(&zipf, UINT64_MAX) == COUNT - 1);
}

static void keys_beyond_ten_million_differ(void)
{
    struct request r;
    char out[64] = { 0 };

    CHECK(request_init(&r, PROTOCOL_LINE, OPERATION_GET, 16) == 0);
    request_write(&r, 19000042, 0, 0, out);
    CHECK(strstr(out, "kj000042") != NULL);
    request_deinit(&r);
}

static bool request_is(enum protocol protocol, enum operation operation, const char *wanted)
{
    struct request r;
    char out[256] = { 0 };
    bool same;

    if (request_init(&r, protocol, operation, 16) != 0)
        return false;
    request_write(&r, 42, 107, 9, out);
    same = strlen(out) == r.len && strlen(wanted) == r.len;
    for (size_t i = 0; same && wanted[i] != '\0'; i++) /* '~' stands for a letter of the value */
        same = wanted[i] == '~' ? out[i] >= 'a' && out[i] <= 'z' : out[i] == wanted[i];
    request_deinit(&r);
    return same;
}

static void requests_are_as_the_protocols_write_them(void)
{
    CHECK(request_is(PROTOCOL_LINE, OPERATION_PUT,
                     "PUT Bench {\"K\":\"k0000042\",\"V\":\"0000000009~~~~~~\"}\n"));
    CHECK(request_is(PROTOCOL_LINE, OPERATION_GET, "GET Bench {\"K\":\"k0000042\"}\n"));
    CHECK(request_is(PROTOCOL_LINE, OPERATION_QUERY, "QUERY BenchRange WHERE P = \"p0000042\" LIMIT 100\n"));
    CHECK(
        request_is(PROTOCOL_LINE, OPERATION_TRANSACT_2,
                   "TRANSACT [{\"put\":\"Bench\",\"item\":{\"K\":\"k0000042-0\",\"V\":\"0000000009~~~~~~\"}},"
                   "{\"put\":\"Bench\",\"item\":{\"K\":\"k0000042-1\",\"V\":\"0000000009~~~~~~\"}}]\n"));
    CHECK(request_is(PROTOCOL_LINE, OPERATION_PUT_TRIGGER_KEYS,
                     "PUT BenchTriggerKeys {\"K\":\"k0000042\",\"V\":\"0000000009~~~~~~\"}\n"));
    CHECK(request_is(PROTOCOL_LINE, OPERATION_FILL_RANGES,
                     "PUT BenchRange {\"P\":\"p0000042\",\"S\":107,\"V\":\"107~~~~~~~~~~~~~\"}\n"));
    CHECK(request_is(PROTOCOL_RESP, OPERATION_PUT,
                     "*3\r\n$3\r\nSET\r\n$8\r\nk0000042\r\n$16\r\n0000000009~~~~~~\r\n"));
    CHECK(request_is(PROTOCOL_LINE, OPERATION_GET_CONSISTENT, "GET Bench {\"K\":\"k0000042\"} CONSISTENT\n"));
    CHECK(request_is(PROTOCOL_RESP, OPERATION_GET, "*2\r\n$3\r\nGET\r\n$8\r\nk0000042\r\n"));
    CHECK(request_is(PROTOCOL_RESP, OPERATION_FILL_RANGES,
                     "*4\r\n$4\r\nZADD\r\n$8\r\np0000042\r\n$3\r\n107\r\n$16\r\n107~~~~~~~~~~~~~\r\n"));
}

/* Replies must count the same however the socket cuts them, so every cut into two is tried. */
static bool counts_bytes(enum protocol protocol, const char *text, size_t len, int64_t replies,
                         struct reply_totals wanted)
{
    for (size_t cut = 0; cut <= len; cut++) {
        struct reply_reader r = { .protocol = protocol };
        struct reply_totals totals = { 0 };
        int64_t first = reply_count(&r, text, cut, &totals);
        int64_t second = reply_count(&r, text + cut, len - cut, &totals);

        if (first < 0 || second < 0 || first + second != replies || totals.errors != wanted.errors ||
            totals.empty != wanted.empty || totals.rows != wanted.rows ||
            strcmp(totals.first_error, wanted.first_error) != 0)
            return false;
    }
    return true;
}

static bool counts(enum protocol protocol, const char *text, int64_t replies, struct reply_totals wanted)
{
    return counts_bytes(protocol, text, strlen(text), replies, wanted);
}

static void line_replies_count_however_they_are_cut(void)
{
    CHECK(counts(PROTOCOL_LINE, "OK {\"K\":\"k1\",\"V\":\"v\"}\nOK {}\n", 2,
                 (struct reply_totals){ .empty = 1 }));
    CHECK(counts(PROTOCOL_LINE, "ROW {\"S\":1}\nROW {\"S\":2}\nEND {\"Count\":2}\n", 1,
                 (struct reply_totals){ .rows = 2 }));
    CHECK(counts(PROTOCOL_LINE, "ERR ValidationException no\nOK {\"K\":\"k1\"}\n", 2,
                 (struct reply_totals){ .errors = 1, .first_error = "ERR ValidationException no" }));
    CHECK(counts(PROTOCOL_LINE, "ROW {\"S\":1}\nOK {\"unfi", 0, (struct reply_totals){ .rows = 1 }));
}

static void resp_replies_count_however_they_are_cut(void)
{
    CHECK(
        counts(PROTOCOL_RESP, "+OK\r\n:1\r\n$3\r\na\nb\r\n$-1\r\n", 4, (struct reply_totals){ .empty = 1 }));
    CHECK(counts(PROTOCOL_RESP, "*2\r\n$1\r\na\r\n$0\r\n\r\n*0\r\n", 2,
                 (struct reply_totals){ .rows = 2, .empty = 1 }));
    CHECK(counts(PROTOCOL_RESP, "*2\r\n*1\r\n:1\r\n+x\r\n+OK\r\n", 2, (struct reply_totals){ .rows = 3 }));
    CHECK(counts(PROTOCOL_RESP, "-ERR no\r\n+OK\r\n", 2,
                 (struct reply_totals){ .errors = 1, .first_error = "-ERR no\r\n" }));
}

static void http_replies_count_however_they_are_cut(void)
{
    CHECK(counts(PROTOCOL_HTTP,
                 "HTTP/1.1 200 OK\r\nContent-Length: 3\r\nA: b\r\n\r\n{\n}HTTP/1.1 400 No\r\n\r\n", 2,
                 (struct reply_totals){ .errors = 1, .first_error = "HTTP/1.1 400 No\r\n" }));
}

static void memcached_replies_count_however_they_are_cut(void)
{
    CHECK(request_is(PROTOCOL_MEMCACHED, OPERATION_GET, "get k0000042\r\n"));
    CHECK(request_is(PROTOCOL_MEMCACHED, OPERATION_PUT, "set k0000042 0 0 16\r\n0000000009~~~~~~\r\n"));
    CHECK(counts(PROTOCOL_MEMCACHED, "STORED\r\nVALUE k 0 3\r\nEND\r\nEND\r\nEND\r\nERROR\r\n", 4,
                 (struct reply_totals){ .empty = 1, .errors = 1, .first_error = "ERROR\r" }));
}

static void grpc_replies_count_however_they_are_cut(void)
{
    static const char frames[] = "\0\0\0\4\0\0\0\0\0"                           /* settings */
                                 "\0\0\1\1\4\0\0\0\1\x88"                       /* stream 1 begins */
                                 "\0\0\13\0\0\0\0\0\1\0\0\0\0\6\12\2\10\1\40\1" /* it has found something */
                                 "\0\0\11\0\0\0\0\0\3\0\0\0\0\4\12\2\10\1"      /* stream 3 has not */
                                 "\0\0\1\1\5\0\0\0\3\xbe\0\0\1\1\5\0\0\0\1\xbe" /* both end */
                                 "\0\0\1\1\5\0\0\0\5\xbf";                      /* stream 5 fails */

    CHECK(counts_bytes(PROTOCOL_GRPC, frames, sizeof frames - 1, 3,
                       (struct reply_totals){
                           .empty = 1, .errors = 1, .first_error = "a gRPC call ended without a message" }));
}

static void framed_replies_count_however_they_are_cut(void)
{
    static const char iproto[] = "\xce\0\0\0\7\x81\0\xce\0\0\0\0\xce\0\0\0\11\x81\0\xce\0\0\x80\1no";
    static const char postgres[] = "2\0\0\0\4D\0\0\0\6ZEZ\0\0\0\5IE\0\0\0\6noZ\0\0\0\5I";

    CHECK(counts_bytes(PROTOCOL_IPROTO, iproto, sizeof iproto - 1, 2,
                       (struct reply_totals){ .errors = 1, .first_error = "            no" }));
    CHECK(counts_bytes(PROTOCOL_POSTGRES, postgres, sizeof postgres - 1, 2,
                       (struct reply_totals){ .errors = 1, .rows = 1, .first_error = "E    no" }));
}

static void templates_get_their_numbers(void)
{
    static const char resp[] = "*3\r\n$1\r\nf\r\n$1\r\n1\r\n$2\r\n42\r\n";
    char out[TEMPLATE_REQUEST_MAX];
    unsigned pairs = 0;

    CHECK(template_write("f <1> <id>", PROTOCOL_RESP, 7, 42, out) == sizeof resp - 1);
    CHECK(memcmp(out, resp, sizeof resp - 1) == 0);
    for (uint64_t seed = 0; seed < 1000; seed++) {
        CHECK(template_write("<4><4>", PROTOCOL_LINE, seed, 0, out) == 3);
        pairs |= 1u << (4 * (out[0] - '1') + out[1] - '1');
    }
    CHECK(pairs == 0xffff);
}

/* Of nine numbers, the first has the share 1 / (1 + 2^-1.5 + ... + 9^-1.5), which is 0.509. */
static void hot_numbers_follow_zipfs_law_and_differ(void)
{
    char out[TEMPLATE_REQUEST_MAX];
    unsigned ones = 0;

    for (uint64_t seed = 0; seed < 20000; seed++) {
        CHECK(template_write("<~9><~9>", PROTOCOL_LINE, seed, 0, out) == 3 && out[0] != out[1]);
        ones += out[0] == '1';
    }
    CHECK_MSG(ones > 9900 && ones < 10500, "%u", ones);
}

static void bad_templates_are_refused(void)
{
    CHECK(template_is_valid("f <~2>", PROTOCOL_LINE) && !template_is_valid("f <~1>", PROTOCOL_LINE));
    CHECK(template_is_valid("f <10> <id>", PROTOCOL_POSTGRES));
    CHECK(!template_is_valid("f <0>", PROTOCOL_LINE) && !template_is_valid("f <10", PROTOCOL_LINE));
    CHECK(!template_is_valid("f <x>", PROTOCOL_LINE) && !template_is_valid("f", PROTOCOL_GRPC));
    CHECK(!template_is_valid("f 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15", PROTOCOL_IPROTO));
}

static void what_is_no_reply_is_refused(void)
{
    struct reply_reader line = { .protocol = PROTOCOL_LINE }, resp = { .protocol = PROTOCOL_RESP };
    struct reply_reader grpc = { .protocol = PROTOCOL_GRPC };
    struct reply_totals totals = { 0 };

    CHECK(reply_count(&grpc, "HTTP/1.1 400\r\n", 14, &totals) == -1);
    CHECK(reply_count(&line, "HTTP/1.1 400\r\n", 14, &totals) == -1);
    CHECK(reply_count(&resp, "HTTP/1.1 400\r\n", 14, &totals) == -1);
}

int main(void)
{
    RUN(a_percentile_is_known_to_a_hundredth);
    RUN(the_ends_of_the_histogram_hold);
    RUN(a_stall_shows_as_empty_windows);
    RUN(zipf_ranks_have_their_weights);
    RUN(keys_beyond_ten_million_differ);
    RUN(requests_are_as_the_protocols_write_them);
    RUN(line_replies_count_however_they_are_cut);
    RUN(resp_replies_count_however_they_are_cut);
    RUN(http_replies_count_however_they_are_cut);
    RUN(memcached_replies_count_however_they_are_cut);
    RUN(grpc_replies_count_however_they_are_cut);
    RUN(framed_replies_count_however_they_are_cut);
    RUN(templates_get_their_numbers);
    RUN(hot_numbers_follow_zipfs_law_and_differ);
    RUN(bad_templates_are_refused);
    RUN(what_is_no_reply_is_refused);
    return test_summary();
}
