/* SPDX-License-Identifier: MIT */
#include "engine/script/diagnostics/sentence.h"

#include "engine/script/program.h"

#include <ctype.h>

bool pl_sentence_is_of_passing_failure(const char *message)
{
    static const char *const parts[] = { PL_SENTENCE_TIME, PL_SENTENCE_INSTRUCTIONS, PL_SENTENCE_MEMORY,
                                         PL_SENTENCE_NOT_LOADED, PL_SENTENCE_MIGRATION };

    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++)
        if (strstr(message, parts[i]) != NULL)
            return true;
    return false;
}

int pl_sentence_set(struct pl_reason *why, int rc, struct pl_bytes text)
{
    bool utf8 = pl_bytes_is_utf8(text);
    char line[PL_REASON_MAX];
    size_t len = text.len < sizeof line ? text.len : sizeof line - 1;

    for (size_t i = 0; i < len; i++) {
        unsigned char c = (unsigned char)text.data[i];

        line[i] = c < 0x20 || c == 0x7F ? ' ' : c >= 0x80 && !utf8 ? '?' : (char)c;
    }
    while (utf8 && !pl_bytes_is_utf8(pl_bytes(line, len)))
        len--; /* cut inside a character */
    return pl_reason_set(why, rc, "%.*s", (int)len, line);
}

size_t pl_sentence_position_len(struct pl_bytes text)
{
    const char *colon = memchr(text.data, ':', text.len);
    size_t len = colon == NULL ? 0 : (size_t)(colon - text.data);

    if (len < 4 || memcmp(colon - 4, ".lua", 4) != 0 || memchr(text.data, ' ', len) != NULL)
        return 0;
    do
        len++;
    while (len < text.len && isdigit((unsigned char)text.data[len]));
    return len < text.len && text.data[len] == ':' ? len + 1 : 0;
}

void pl_sentence_name_file(struct pl_reason *why, const char *file)
{
    struct pl_reason named = { 0 };
    size_t len = strlen(file);

    if (why == NULL || pl_sentence_position_len(pl_str(why->text)) > 0 ||
        (strncmp(why->text, file, len) == 0 && why->text[len] == ':'))
        return;
    /* The sentence is cut where that makes it too long. */
    pl_reason_set(&named, 0, "%s: %s", file, why->text);
    *why = named;
}

int pl_sentence_name_table(struct pl_reason *why, const struct pl_table *table)
{
    struct pl_reason start;

    if (why == NULL)
        return PL_ESCRIPT;
    start = *why;
    if (pl_bytes_equal(table->module, pl_str(PL_PROGRAM_MODULE)))
        return pl_reason_set(why, PL_ESCRIPT,
                             "%s: call db:define for the table %.*s after each perilune.open", start.text,
                             (int)table->name.len, table->name.data);
    return pl_reason_set(why, PL_ESCRIPT, "%s: table %.*s, module %.*s", start.text, (int)table->name.len,
                         table->name.data, (int)table->module.len, table->module.data);
}
