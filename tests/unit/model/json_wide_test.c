/* SPDX-License-Identifier: MIT */
#include "model/json/json.h"

#include "random_item.h"
#include "test.h"

/*
 * An item is written with AVX2 if the processor has that. The same entries in a map never are, and must give the same
 * text.
 */

static struct pl_arena arena;
static struct pl_buf stored;

/* The item ends with its allocation, and the buffers begin empty, so the sanitizer sees each access beyond them. */
static void check_item(struct pl_item item)
{
    char *exact = malloc(item.bytes.len + (item.bytes.len == 0));
    bool agree = true;

    if (item.bytes.len > 0)
        item.bytes.data = memcpy(exact, item.bytes.data, item.bytes.len);
    for (enum pl_json_dialect dialect = PL_JSON_PLAIN; dialect <= PL_JSON_TYPED; dialect++) {
        struct pl_buf wide = { 0 }, plain = { 0 };

        pl_json_write_value(&plain, dialect, (struct pl_value){ .type = PL_TYPE_M, .payload = item.bytes });
        if (dialect == PL_JSON_TYPED || pl_bytes_has_prefix(pl_buf_view(&plain), pl_str("{\"$map\":"))) {
            pl_buf_append_bytes(&wide, pl_str(dialect == PL_JSON_TYPED ? "{\"M\":" : "{\"$map\":"));
            plain.len--;
        }
        pl_json_write_item(&wide, dialect, item);
        agree = agree && pl_bytes_equal(pl_buf_view(&wide), pl_buf_view(&plain));
        pl_buf_deinit(&wide);
        pl_buf_deinit(&plain);
    }
    free(exact);
    CHECK_MSG(agree, "an item of %zu bytes", item.bytes.len);
}

static void check_strings(struct pl_bytes name, struct pl_bytes value, struct pl_bytes last_value)
{
    struct pl_builder b;
    struct pl_item item;

    pl_arena_reset(&arena);
    pl_buf_clear(&stored);
    pl_builder_init(&b, &stored, &arena);
    pl_builder_begin_item(&b);
    pl_builder_name(&b, name);
    pl_builder_string(&b, value);
    pl_builder_name(&b, pl_str("zz"));
    pl_builder_string(&b, last_value);
    pl_builder_end(&b);
    CHECK(pl_builder_finish_item(&b, &item, NULL) == 0);
    check_item(item);
}

static void an_escape_is_found_at_every_place_of_every_length(void)
{
    static const char special[] = "\"\\\x1f\0 !#[]\x7f";
    char text[140];

    memset(text, 'a', sizeof text);
    for (size_t len = 1; len <= sizeof text; len++)
        for (size_t at = 0; at < len; at++) {
            text[at] = special[(len + at) % (sizeof special - 1)];
            check_strings(pl_bytes(text, len), pl_str("b"), pl_bytes(text, at));
            check_strings(pl_str("a"), pl_bytes(text, len), pl_bytes(text, at));
            check_strings(pl_str("a"), pl_bytes(text, at), pl_bytes(text, len));
            text[at] = 'a';
        }
}

static void random_items_are_written_alike(void)
{
    uint64_t seed = test_seed();
    struct pl_item item;

    for (int i = 0; i < test_count(3000, 100000); i++) {
        pl_arena_reset(&arena);
        pl_buf_clear(&stored);
        CHECK(random_item(&seed, &stored, &arena, &item) == 0);
        check_item(item);
    }
}

int main(void)
{
    RUN(an_escape_is_found_at_every_place_of_every_length);
    RUN(random_items_are_written_alike);
    pl_arena_deinit(&arena);
    pl_buf_deinit(&stored);
    return test_summary();
}
