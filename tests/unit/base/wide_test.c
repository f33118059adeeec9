/* SPDX-License-Identifier: MIT */
#include "base/bytes.h"
#include "base/wide.h"
#include "model/json/run_avx2.h"

#include <stdlib.h>

#include "test.h"

/* What is read sixteen bytes at a time, against plain loops that look at one byte after the other. */

enum { LEN_MAX = 150 };

static uint64_t state = UINT64_C(88172645463325252);

static uint32_t random_below(uint32_t limit)
{
    state ^= state << 13;
    state ^= state >> 7;
    state ^= state << 17;
    return (uint32_t)(state >> 32) % limit;
}

static bool ends_run(unsigned char c)
{
    return c < 0x20 || c == '"' || c == '\\';
}

/* In memory of exactly that size: the sanitizer sees a look behind its end. */
static char *letters(size_t len)
{
    char *text = calloc(len > 0 ? len : 1, 1);

    for (size_t i = 0; i < len; i++)
        text[i] = (char)('a' + random_below(26));
    return text;
}

static void check_run(const char *text, size_t len)
{
    char copy[LEN_MAX + PL_JSON_RUN_ROOM];
    size_t half = len / 2;
    uint64_t high = 0;
    size_t run = 0;
    bool beyond_ascii = false;

    while (run < len && !ends_run((unsigned char)text[run]))
        beyond_ascii |= (text[run++] & 0x80) != 0;
    CHECK((size_t)(pl_json_run(text, text + len, &high) - text) == run);
    CHECK(!beyond_ascii || (high & PL_JSON_HIGH_BITS) != 0);
    high = 0;
    CHECK((size_t)(pl_json_run_plain(text, text + len, &high) - text) == run);
    CHECK(beyond_ascii == ((high & PL_JSON_HIGH_BITS) != 0));
    CHECK(pl_json_copy_run(copy, text, len) == (run == len));
    CHECK(run < len || memcmp(copy, text, len) == 0);
    CHECK(pl_json_copy_run_within(copy, text, half, text + len) == (run >= half));
    CHECK(run < half || memcmp(copy, text, half) == 0);
#if defined(__x86_64__)
    if (len < PL_JSON_AVX2_BYTES || !__builtin_cpu_supports("avx2"))
        return;
    memset(copy, 0, sizeof copy);
    CHECK(pl_json_copy_run_avx2(copy, text, len) == (run == len));
    CHECK(memcmp(copy, text, len) == 0 && copy[len] == 0);
    CHECK(pl_json_copy_run_avx2(copy, text, half) == (run >= half));
#endif
}

static void every_byte_at_every_place_ends_a_run_or_does_not(void)
{
    for (size_t len = 0; len <= 82; len += len < 40 ? 1 : 7) {
        char *text = letters(len);

        check_run(text, len);
        for (size_t at = 0; at < len; at++) {
            char before = text[at];

            for (int c = 0; c < 256; c++) {
                text[at] = (char)c;
                check_run(text, len);
            }
            text[at] = before;
        }
        free(text);
    }
}

static void the_first_of_several_ends_counts(void)
{
    for (int i = 0; i < 20000; i++) {
        size_t len = random_below(LEN_MAX);
        char *text = letters(len);

        for (uint32_t ends = random_below(4); ends > 0 && len > 0; ends--)
            text[random_below((uint32_t)len)] = "\"\\\x1f\x80\xff\n"[random_below(6)];
        check_run(text, len);
        free(text);
    }
}

/* By the table's definition: decode, then ask whether this is the character's only form. */
static size_t character(const uint8_t *p, size_t left)
{
    static const uint32_t least[] = { 0, 0, 0x80, 0x800, 0x10000 };
    size_t len = p[0] < 0x80 ? 1 : p[0] < 0xC0 ? 0 : p[0] < 0xE0 ? 2 : p[0] < 0xF0 ? 3 : p[0] < 0xF8 ? 4 : 0;
    uint32_t code;

    if (len <= 1 || len > left)
        return len <= left ? len : 0;
    code = p[0] & (0x7Fu >> len);
    for (size_t i = 1; i < len; i++) {
        if ((p[i] & 0xC0) != 0x80)
            return 0;
        code = code << 6 | (p[i] & 0x3F);
    }
    return code < least[len] || code > 0x10FFFF || (code >= 0xD800 && code < 0xE000) ? 0 : len;
}

static bool is_utf8(const char *text, size_t len)
{
    size_t at = 0, step = 1;

    for (; at < len && step > 0; at += step)
        step = character((const uint8_t *)text + at, len - at);
    return step > 0;
}

static void utf8_is_what_its_definition_says(void)
{
    static const char *const parts[] = { "\xc3\xbc", "\xe2\x82\xac", "\xf0\x9f\x8c\x99", "\xed\xa0\x80",
                                         "\xc0\x80", "\x80",         "\xf4\x90\x80\x80", "\xe2\x82" };
    int sound = 0;

    for (int i = 0; i < 50000; i++) {
        size_t len = random_below(LEN_MAX);
        char *text = letters(len);

        for (uint32_t count = random_below(4); count > 0; count--) {
            const char *part = parts[random_below(random_below(2) ? 3 : 8)];
            size_t part_len = strlen(part);

            if (part_len <= len)
                memcpy(text + random_below((uint32_t)(len - part_len + 1)), part, part_len);
        }
        CHECK(pl_bytes_is_utf8(pl_bytes(text, len)) == is_utf8(text, len));
        sound += is_utf8(text, len);
        free(text);
    }
    CHECK(sound > 1000 && sound < 49000);
}

int main(void)
{
    RUN(every_byte_at_every_place_ends_a_run_or_does_not);
    RUN(the_first_of_several_ends_counts);
    RUN(utf8_is_what_its_definition_says);
    return test_summary();
}
