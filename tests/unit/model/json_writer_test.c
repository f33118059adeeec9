/* SPDX-License-Identifier: MIT */
#include "model/json/writer.h"

#include "base/error.h"
#include "failing_allocation.h"
#include "test.h"

/* Frees `out`. */
static void expect(struct pl_buf *out, const char *json)
{
    CHECK_MSG(pl_buf_status(out) == 0 && pl_bytes_equal(pl_buf_view(out), pl_str(json)), "%.*s",
              (int)out->len, out->data);
    pl_buf_deinit(out);
}

static void commas_stand_between_values_at_every_depth(void)
{
    struct pl_buf out = { 0 };
    struct pl_json_writer w = { .out = &out };

    pl_buf_append_bytes(&out, pl_str("OK"));
    pl_json_begin_object(&w, NULL);
    pl_json_begin_array(&w, "a");
    pl_json_begin_object(&w, NULL);
    pl_json_end_object(&w);
    pl_json_begin_array(&w, NULL);
    pl_json_end_array(&w);
    pl_json_put_bool(&w, NULL, true);
    pl_json_end_array(&w);
    pl_json_put_name(&w, pl_bytes("name", 2));
    pl_json_begin_object(&w, NULL);
    pl_json_put_bool(&w, "off", false);
    pl_json_put_raw(&w, "raw", pl_str("1.50"));
    pl_json_end_object(&w);
    pl_buf_append_bytes(pl_json_begin_value(&w, "own"), pl_str("null"));
    pl_json_put_item(&w, "item", PL_JSON_PLAIN, (struct pl_item){ .bytes = pl_str("") });
    pl_json_end_object(&w);
    expect(&out, "OK{\"a\":[{},[],true],\"na\":{\"off\":false,\"raw\":1.50},\"own\":null,\"item\":{}}");
}

static void integers_keep_every_digit(void)
{
    struct pl_buf out = { 0 };
    struct pl_json_writer w = { .out = &out, .needs_comma = true };

    pl_json_put_int(&w, NULL, INT64_MIN);
    pl_json_put_int(&w, NULL, 0);
    pl_json_put_int(&w, NULL, INT64_MAX);
    pl_json_put_uint(&w, NULL, UINT64_MAX);
    expect(&out, ",-9223372036854775808,0,9223372036854775807,18446744073709551615");
}

static void names_and_strings_are_valid_json_whatever_their_bytes(void)
{
    struct pl_buf out = { 0 };
    struct pl_json_writer w = { .out = &out };

    pl_json_put_bytes(&w, "a\"b", pl_bytes("\\\0\xC3\xA4", 4));
    pl_json_put_text(&w, "\xFF", "x\xC3\"\xC3\xA4\xE2\x82");
    pl_json_put_bytes(&w, "", (struct pl_bytes){ 0 });
    expect(&out, "\"a\\\"b\":\"\\\\\\u0000ä\",\"\uFFFD\":\"x\uFFFD\\\"ä\uFFFD\uFFFD\",\"\":\"\"");
}

static void a_lack_of_memory_shows_in_the_buffer(void)
{
    long n;

    for (n = 0; allocation_failing(n, false); n++) {
        struct pl_buf out = { 0 };

        pl_json_put_text(&(struct pl_json_writer){ .out = &out }, "name", "\xFF");
        CHECK_MSG(pl_buf_status(&out) == (allocation_failed() ? PL_ENOMEM : 0), "allocation %ld", n);
        pl_buf_deinit(&out);
    }
    CHECK(n >= 2);
}

int main(void)
{
    RUN(commas_stand_between_values_at_every_depth);
    RUN(integers_keep_every_digit);
    RUN(names_and_strings_are_valid_json_whatever_their_bytes);
    RUN(a_lack_of_memory_shows_in_the_buffer);
    return test_summary();
}
