/* SPDX-License-Identifier: MIT */
#include "load/template.h"

#include "load/wire.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static unsigned count_words(const char *text)
{
    unsigned count = 1;

    for (; *text != '\0'; text++)
        count += *text == ' ';
    return count;
}

bool template_is_valid(const char *text, enum protocol protocol)
{
    for (const char *at = strchr(text, '<'); at != NULL; at = strchr(at + 1, '<')) {
        bool is_hot = at[1] == '~';
        const char *digits = at + 1 + is_hot;

        if (strncmp(at, "<id>", 4) != 0 &&
            (digits[strspn(digits, "0123456789")] != '>' || strtoull(digits, NULL, 10) < (is_hot ? 2u : 1u)))
            return false;
    }
    return protocol != PROTOCOL_GRPC && protocol != PROTOCOL_MEMCACHED && strlen(text) <= TEMPLATE_TEXT_MAX &&
           (protocol == PROTOCOL_LINE || count_words(text) <= TEMPLATE_WORDS_MAX);
}

/* 40 bits. Only the generator's high bits are random enough. */
static uint64_t draw(uint64_t *seed)
{
    *seed = *seed * UINT64_C(6364136223846793005) + 1;
    return *seed >> 24;
}

/* The rejection method of Devroye, "Non-Uniform Random Variate Generation" (1986), section X.6. */
static uint64_t draw_hot(uint64_t *seed, uint64_t count, uint64_t previous)
{
    for (;;) {
        double u = (double)(draw(seed) + 1) * 0x1p-40, v = (double)draw(seed) * 0x1p-40;
        double rank = floor(1 / (u * u)), t = sqrt(1 + 1 / rank);

        if (rank <= (double)count && (uint64_t)rank != previous &&
            v * rank * (t - 1) / (M_SQRT2 - 1) <= t / M_SQRT2)
            return (uint64_t)rank;
    }
}

/* The functions below return the end of what they wrote. */

static char *expand(char *out, const char *text, uint64_t seed, uint64_t id)
{
    uint64_t hot = 0;

    for (; *text != '\0'; text++) {
        uint64_t number = id;

        if (*text != '<') {
            *out++ = *text;
            continue;
        }
        if (text[1] == '~')
            number = hot = draw_hot(&seed, strtoull(text + 2, NULL, 10), hot);
        else if (text[1] != 'i')
            number = 1 + draw(&seed) % (uint64_t)strtoull(text + 1, NULL, 10);
        out += sprintf(out, "%" PRIu64, number);
        text += strcspn(text, ">");
    }
    *out = '\0';
    return out;
}

static char *put_resp(char *out, char *words)
{
    out += sprintf(out, "*%u\r\n", count_words(words));
    for (const char *word; (word = strsep(&words, " ")) != NULL;)
        out += sprintf(out, "$%zu\r\n%s\r\n", strlen(word), word);
    return out;
}

/* In MessagePack: the length, { REQUEST_TYPE: CALL }, and { FUNCTION_NAME: name, TUPLE: arguments }. */
static char *put_iproto(char *out, const char *words)
{
    size_t name_len = strcspn(words, " ");
    char *at = PUT_LITERAL(out, "\xce....\x81\x00\x0a\x82\x22\xda");

    at = mempcpy(put_big_endian(at, 2, name_len), words, name_len);
    at = put_big_endian(PUT_LITERAL(at, "\x21\xdc"), 2, count_words(words) - 1);
    while ((words = strchr(words, ' ')) != NULL)
        at = put_big_endian(PUT_LITERAL(at, "\xcf"), 8, strtoull(++words, NULL, 10));
    put_big_endian(out + 1, 4, (uint64_t)(at - out - 5));
    return at;
}

/* Bind for the statement "s" with arguments as text, then Execute and Sync. */
static char *put_postgres(char *out, const char *words)
{
    char *at = put_big_endian(PUT_LITERAL(out, "B....\0s\0\0\0"), 2, count_words(words) - 1);

    while ((words = strchr(words, ' ')) != NULL) {
        size_t len = strcspn(++words, " ");

        at = mempcpy(put_big_endian(at, 4, len), words, len);
    }
    at = end_postgres_message(out, put_big_endian(at, 2, 0));
    return PUT_LITERAL(at, POSTGRES_EXECUTE POSTGRES_SYNC);
}

size_t template_write(const char *text, enum protocol protocol, uint64_t seed, uint64_t id, char *out)
{
    char words[TEMPLATE_REQUEST_MAX];

    if (protocol == PROTOCOL_LINE)
        return (size_t)(PUT_LITERAL(expand(out, text, seed, id), "\n") - out);
    expand(words, text, seed, id);
    if (protocol == PROTOCOL_RESP)
        return (size_t)(put_resp(out, words) - out);
    return (size_t)((protocol == PROTOCOL_IPROTO ? put_iproto(out, words) : put_postgres(out, words)) - out);
}

/* StartupMessage of protocol 3.0, Parse for the statement "s", and Sync. */
size_t template_write_postgres_start(const char *text, char *out)
{
    char *parse = PUT_LITERAL(out, POSTGRES_STARTUP);
    char *at = PUT_LITERAL(parse, "P....s\0");

    at += sprintf(at, "SELECT %.*s(", (int)strcspn(text, " "), text);
    for (unsigned i = 1; i < count_words(text); i++)
        at += sprintf(at, "%s$%u", i > 1 ? "," : "", i);
    at = end_postgres_message(parse, PUT_LITERAL(at, ")\0\0\0"));
    return (size_t)(PUT_LITERAL(at, POSTGRES_SYNC) - out);
}
