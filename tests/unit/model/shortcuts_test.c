/* SPDX-License-Identifier: MIT */
#include "model/expr/simple_update.h"
#include "model/short_integer.h"

#include "test.h"

/* The shortcuts for short integers and simple updates give what the general code gives. */

static uint64_t state;

/* Of any length, often with zeros at the end or next to a power of ten. */
static int64_t random_integer(void)
{
    uint64_t power = pl_power_of_ten((int)(test_random(&state) % (PL_SHORT_INTEGER_DIGITS + 1)));
    uint64_t bits = test_random(&state) >> (1 + test_random(&state) % 63);
    uint64_t choices[] = { bits, bits / power * power, power - 1, power, power + 1 };
    int64_t value = (int64_t)choices[test_random(&state) % 5];

    return test_random(&state) % 2 == 0 ? value : -value;
}

static void short_integers_have_the_encoding_and_size_of_numbers(void)
{
    for (int i = 0; i < 100000; i++) {
        uint8_t general[PL_NUMBER_ENCODED_MAX], fast[PL_SHORT_INTEGER_ENCODED_MAX];
        int64_t value = random_integer(), decoded = 0;
        struct pl_number number;
        size_t len;

        pl_number_from_int64(value, &number);
        len = pl_number_encode(&number, general);
        CHECK(pl_short_integer_decode(pl_bytes(general, len), &decoded) == pl_integer_is_short(value));
        if (!pl_integer_is_short(value))
            continue;
        CHECK(decoded == value);
        CHECK(pl_short_integer_encode(value, fast) == len && memcmp(fast, general, len) == 0);
        CHECK(pl_short_integer_size_bytes(value, len) == pl_number_size_bytes(&number));
    }
}

static void fractions_are_no_short_integers(void)
{
    for (int i = 0; i < 100000; i++) {
        uint8_t encoded[PL_NUMBER_ENCODED_MAX];
        struct pl_number number;
        int64_t unused;

        pl_number_from_int64(random_integer(), &number);
        number.exponent = (int16_t)(-1 - (int)(test_random(&state) % 24));
        CHECK(number.coefficient == 0 ||
              !pl_short_integer_decode(pl_bytes(encoded, pl_number_encode(&number, encoded)), &unused));
    }
}

static void build_scalar(struct pl_builder *b)
{
    struct pl_number number;

    pl_number_from_int64(random_integer(), &number);
    if (test_random(&state) % 8 == 0)
        pl_builder_string(b, pl_bytes("some text", test_random(&state) % 10));
    else
        pl_builder_number(b, &number);
}

static const char *const names[] = { "A", "Aa", "Ab", "B" };

static struct pl_item random_item(struct pl_buf *buf, struct pl_arena *arena)
{
    struct pl_builder b;
    struct pl_item item;

    pl_builder_init(&b, buf, arena);
    pl_builder_begin_item(&b);
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (i > 0 && test_random(&state) % 8 == 0)
            continue;
        pl_builder_name(&b, pl_str(names[i]));
        build_scalar(&b);
    }
    pl_builder_end(&b);
    CHECK(pl_builder_finish_item(&b, &item, NULL) == 0);
    return item;
}

/* Its actions name the attributes of `operands` in reverse order. NULL: one would add a string. */
static struct pl_update *update_with(struct pl_item operands, struct pl_arena *arena)
{
    uint32_t count = pl_value_count((struct pl_value){ .type = PL_TYPE_M, .payload = operands.bytes });
    struct pl_simple_action actions[PL_SIMPLE_ACTIONS_MAX];
    struct pl_update *update = NULL;

    for (uint32_t i = count; i-- > 0;) {
        actions[i].kind = test_random(&state) % 2 == 0 ? PL_ACTION_SET : PL_ACTION_ADD;
        CHECK(pl_attribute_take(&operands.bytes, &actions[i].name, &actions[i].value));
    }
    CHECK(count > 0);
    count = 1 + (uint32_t)(test_random(&state) % count);
    return pl_simple_update_make(arena, actions, count, &update) == 0 ? pl_simple_update_copy(arena, update)
                                                                      : NULL;
}

/* An update in the legacy form is not simple, and gives the same items. */
static void a_simple_update_gives_the_item_of_the_general_code(void)
{
    int shortcuts = 0;

    for (int i = 0; i < 20000; i++) {
        struct pl_buf bufs[4] = { 0 };
        struct pl_arena arena = { 0 };
        struct pl_item old = random_item(&bufs[0], &arena), fast, general;
        struct pl_update *update = update_with(random_item(&bufs[1], &arena), &arena);

        if (update != NULL && pl_simple_update_apply(update, old, &bufs[2], &fast)) {
            update->legacy = true;
            CHECK(!pl_update_is_simple(update));
            CHECK(pl_update_apply(update, old, false, &arena, &bufs[3], &general, NULL) == 0);
            CHECK(pl_bytes_equal(fast.bytes, general.bytes) && fast.size_bytes == general.size_bytes);
            shortcuts++;
        } else {
            CHECK(bufs[2].len == 0);
        }
        for (int j = 0; j < 4; j++)
            pl_buf_deinit(&bufs[j]);
        pl_arena_deinit(&arena);
    }
    CHECK(shortcuts > 2000);
}

int main(void)
{
    state = test_seed();
    RUN(short_integers_have_the_encoding_and_size_of_numbers);
    RUN(fractions_are_no_short_integers);
    RUN(a_simple_update_gives_the_item_of_the_general_code);
    return test_summary();
}
