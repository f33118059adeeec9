/* SPDX-License-Identifier: MIT */
#include "engine/script/settings.h"

#include "base/config_file.h"
#include "base/text.h"
#include "engine/script/diagnostics/sentence.h"

#include <ctype.h>
#include <pthread.h>
#include <stdlib.h>

enum {
    SHORT_VALUE_BYTES = 5, /* a value of at most this length may be part of a word by chance */
    PREFIX_BYTES_MIN =
        12, /* so much of a value's beginning is hidden too: a message may have been truncated */
};

/* Replaced entries are kept, because a loaded module may still hold their values. */
struct entry {
    struct entry *next;
    struct pl_bytes name, value; /* both in `bytes` */
    bool is_current;
    uint32_t line; /* in the text that is being parsed; 0: not seen there */
    char bytes[];
};

struct pl_script_settings {
    pthread_mutex_t lock;
    struct entry *entries;
};

int pl_script_settings_new(struct pl_script_settings **out)
{
    struct pl_script_settings *settings = calloc(1, sizeof *settings);

    if (settings == NULL)
        return PL_ENOMEM;
    pthread_mutex_init(&settings->lock, NULL);
    *out = settings;
    return 0;
}

void pl_script_settings_free(struct pl_script_settings *settings)
{
    if (settings == NULL)
        return;
    while (settings->entries != NULL) {
        struct entry *entry = settings->entries;

        settings->entries = entry->next;
        free(entry);
    }
    pthread_mutex_destroy(&settings->lock);
    free(settings);
}

/* ---- parsing ----------------------------------------------------------------------------------------- */

static struct entry *add_entry(struct pl_script_settings *settings, struct pl_bytes name,
                               struct pl_bytes value)
{
    struct entry *entry = calloc(1, sizeof *entry + name.len + value.len);

    if (entry == NULL)
        return NULL;
    entry->name = pl_bytes(memcpy(entry->bytes, name.data, name.len), name.len);
    entry->value = pl_bytes(memcpy(entry->bytes + name.len, value.data, value.len), value.len);
    entry->next = settings->entries;
    settings->entries = entry;
    return entry;
}

static int parse_line(struct pl_script_settings *settings, char *text, size_t len, uint32_t number,
                      struct pl_reason *why)
{
    struct pl_config_line line;
    struct entry *found = NULL;

    /* The parser's own message may quote the line. */
    if (pl_config_line_read(text, len, &line, NULL) != 0 || (line.key.len == 0 && line.value.len > 0))
        return pl_reason_set(why, PL_ECONFIG,
                             "expected name = value, on one line, in UTF-8 and with matching quotes");
    if (line.key.len == 0)
        return 0;
    for (struct entry *entry = settings->entries; entry != NULL; entry = entry->next) {
        if (!pl_bytes_equal(entry->name, line.key))
            continue;
        if (entry->line != 0)
            return pl_reason_set(why, PL_ECONFIG, "this name is already set on line %u",
                                 (unsigned)entry->line);
        if (pl_bytes_equal(entry->value, line.value))
            found = entry;
    }
    if (found == NULL)
        found = add_entry(settings, line.key, line.value);
    if (found == NULL)
        return PL_ENOMEM;
    found->line = number;
    return 0;
}

static int parse_lines(struct pl_script_settings *settings, const char *file, struct pl_buf *text,
                       struct pl_reason *why)
{
    struct pl_reason problem = { 0 };
    uint32_t number = 0;

    if (text->len > 0 && pl_text_clean(text->data, &text->len, &problem) != 0)
        return pl_reason_set(why, PL_ECONFIG, "%s: %s", file, problem.text);
    for (size_t at = 0; at < text->len;) {
        char *line = text->data + at, *end = memchr(line, '\n', text->len - at);
        size_t len = end != NULL ? (size_t)(end - line) : text->len - at;
        int rc = parse_line(settings, line, len, ++number, &problem);

        if (rc != 0)
            return pl_reason_set(why, rc, "%s:%u: %s", file, (unsigned)number, pl_reason_text(&problem, rc));
        at += len + 1;
    }
    return 0;
}

int pl_script_settings_parse(struct pl_script_settings *settings, const char *file, struct pl_bytes text,
                             struct pl_reason *why)
{
    struct pl_buf copy = { 0 };
    int rc;

    if (text.len > PL_SCRIPT_SETTINGS_BYTES_MAX)
        return pl_reason_set(why, PL_ECONFIG, "%s: the file has more than %d bytes", file,
                             (int)PL_SCRIPT_SETTINGS_BYTES_MAX);
    pl_buf_append_bytes(&copy, text);
    pthread_mutex_lock(&settings->lock);
    rc = pl_buf_status(&copy);
    if (rc == 0)
        rc = parse_lines(settings, file, &copy, why);
    for (struct entry *entry = settings->entries; entry != NULL; entry = entry->next) {
        if (rc == 0)
            entry->is_current = entry->line != 0;
        entry->line = 0;
    }
    pthread_mutex_unlock(&settings->lock);
    pl_buf_deinit(&copy);
    return rc;
}

bool pl_script_settings_get(struct pl_script_settings *settings, struct pl_bytes name, struct pl_bytes *value)
{
    const struct entry *entry;

    if (settings == NULL)
        return false;
    pthread_mutex_lock(&settings->lock);
    entry = settings->entries;
    while (entry != NULL && !(entry->is_current && pl_bytes_equal(entry->name, name)))
        entry = entry->next;
    pthread_mutex_unlock(&settings->lock);
    if (entry != NULL)
        *value = entry->value;
    return entry != NULL;
}

/* ---- redaction --------------------------------------------------------------------------------------- */

static bool is_inside_word(struct pl_bytes text, size_t at)
{
    return at > 0 && at < text.len && isalnum((unsigned char)text.data[at - 1]) &&
           isalnum((unsigned char)text.data[at]);
}

/*
 * Where `value` ends if it occurs in `text` at `at`, otherwise 0. `escaped` expects the backslashes that JSON and
 * "%q" add. Error messages have spaces in place of tabs.
 */
static size_t match(struct pl_bytes value, struct pl_bytes text, size_t at, bool escaped)
{
    size_t end = at, matched = 0;

    for (; matched < value.len; matched++) {
        char c = value.data[matched];
        size_t next = end + (escaped && (c == '"' || c == '\\'));

        if (next >= text.len || (next > end && text.data[end] != '\\') ||
            (text.data[next] != c && !(c == '\t' && text.data[next] == ' ')))
            break;
        end = next + 1;
    }
    if (matched < value.len && matched < PREFIX_BYTES_MIN)
        return 0;
    while (end < text.len && ((uint8_t)text.data[end] & 0xC0) == 0x80)
        end++; /* a prefix may end inside a character */
    if (value.len <= SHORT_VALUE_BYTES && (is_inside_word(text, at) || is_inside_word(text, end)))
        return 0;
    return matched > 0 ? end : 0;
}

static size_t longest_match(const struct entry *entries, struct pl_bytes text, size_t at)
{
    size_t longest = 0;

    for (const struct entry *entry = entries; entry != NULL; entry = entry->next)
        for (int escaped = 0; escaped <= 1; escaped++) {
            size_t end = match(entry->value, text, at, escaped);

            longest = end > longest ? end : longest;
        }
    return longest;
}

struct pl_bytes pl_script_settings_redact(struct pl_script_settings *settings, struct pl_bytes text, char *to,
                                          size_t capacity)
{
    const struct entry *entries = NULL;
    size_t kept = pl_sentence_position_len(text), at = 0, len = 0;

    /* Entries are added at the front, and their values never change, so the walk needs no lock. */
    if (settings != NULL) {
        pthread_mutex_lock(&settings->lock);
        entries = settings->entries;
        pthread_mutex_unlock(&settings->lock);
    }
    while (at < text.len) {
        size_t end = at < kept ? 0 : longest_match(entries, text, at);
        size_t width = pl_utf8_length((const uint8_t *)text.data + at, text.len - at);
        struct pl_bytes piece = end != 0 ? pl_str("***") : pl_bytes(text.data + at, width > 0 ? width : 1);

        if (piece.len > capacity - len)
            break;
        memcpy(to + len, piece.data, piece.len);
        len += piece.len;
        at = end != 0 ? end : at + piece.len;
    }
    return pl_bytes(to, len);
}
