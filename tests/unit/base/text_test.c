/* SPDX-License-Identifier: MIT */
#include "base/text.h"

#include "test.h"

static char text[64];
static size_t len;
static struct pl_reason why;

static int clean(const void *bytes, size_t count)
{
    memcpy(text, bytes, count);
    len = count;
    return pl_text_clean(text, &len, &why);
}

#define CLEAN(literal) clean(literal, sizeof(literal) - 1)
#define IS(literal)    (len == sizeof(literal) - 1 && memcmp(text, literal, len) == 0)

static void every_line_end_becomes_a_line_feed(void)
{
    CHECK(CLEAN("a\r\n\r\nb\rc\n\rd\r") == 0 && IS("a\n\nb\nc\n\nd\n"));
    CHECK(CLEAN("") == 0 && len == 0);
}

static void a_mark_is_taken_off_the_beginning_alone(void)
{
    CHECK(CLEAN("\xEF\xBB\xBF"
                "a\xEF\xBB\xBF") == 0 &&
          IS("a\xEF\xBB\xBF"));
    CHECK(CLEAN("\xEF\xBB\xBF") == 0 && len == 0);
    CHECK(CLEAN("\xEF\xBB") == 0 && len == 2);
}

static void a_zero_byte_is_refused(void)
{
    CHECK(CLEAN("\xFE\xFF\0a") == PL_ECONFIG && strstr(why.text, "is not UTF-8") != NULL);
    CHECK(CLEAN("a\0\r\0") == PL_ECONFIG && IS("a\0\r\0"));
}

static void the_line_of_another_encoding_is_found(void)
{
    CHECK(pl_text_line_of_other_encoding(pl_str("caf\xC3\xA9\n\n")) == 0);
    CHECK(pl_text_line_of_other_encoding(pl_str("\n\ncaf\xE9")) == 3);
    CHECK(pl_text_line_of_other_encoding(pl_str("caf\xC3\n\xA9")) == 1);
    CHECK(pl_text_line_of_other_encoding(pl_str("")) == 0);
}

static uint32_t distance(const char *a, const char *b)
{
    uint32_t there = pl_text_distance(pl_str(a), pl_str(b));

    CHECK(pl_text_distance(pl_str(b), pl_str(a)) == there);
    return there;
}

static void a_distance_counts_typing_errors(void)
{
    char longest[65] = { 0 };

    CHECK(distance("data", "data") == 0 && distance("", "data") == 4);
    CHECK(distance("data", "dta") == 1 && distance("data", "dara") == 1 && distance("data", "adta") == 1);
    CHECK(distance("sync", "snycs") == 2 && distance("kitten", "sitting") == 3);
    memset(longest, 'a', 64);
    CHECK(distance(longest, "data") == UINT32_MAX && distance(longest + 1, "a") == 62);
}

static void a_field_takes_what_fits(void)
{
    char field[4];

    pl_text_fill(field, sizeof field, "abcdef");
    CHECK(strcmp(field, "abc") == 0);
    pl_text_fill(field, sizeof field, NULL);
    CHECK(field[0] == '\0');
}

static bool size_is(double bytes, const char *wanted)
{
    char size[PL_TEXT_SIZE_MAX];

    pl_text_size(size, bytes);
    return strcmp(size, wanted) == 0;
}

static void a_size_has_the_digits_that_matter(void)
{
    CHECK(size_is(0, "0.0 MB") && size_is(310000, "0.3 MB") && size_is(412e6, "412 MB"));
    CHECK(size_is(3.14e9, "3.1 GB") && size_is(412.71e9, "412.7 GB"));
}

int main(void)
{
    RUN(a_size_has_the_digits_that_matter);
    RUN(a_field_takes_what_fits);
    RUN(every_line_end_becomes_a_line_feed);
    RUN(a_mark_is_taken_off_the_beginning_alone);
    RUN(a_zero_byte_is_refused);
    RUN(the_line_of_another_encoding_is_found);
    RUN(a_distance_counts_typing_errors);
    return test_summary();
}
