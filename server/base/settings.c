/* SPDX-License-Identifier: MIT */
#include "base/settings.h"

#include "base/config_file.h"

#include <inttypes.h>
#include <stdio.h>

#define ENGINE_ROW(field, ...) PL_SETTING_ROW(offsetof(struct pl_engine_settings, field), field, __VA_ARGS__)

const struct pl_setting pl_engine_setting_rows[] = {
    PL_ENGINE_SETTINGS(ENGINE_ROW) /* and the end: */ { 0 },
};

void pl_engine_settings_complete(struct pl_engine_settings *settings)
{
    for (const struct pl_setting *row = pl_engine_setting_rows; row->name != NULL; row++)
        if (pl_setting_is_number(row) && row->least > 0 && *(uint64_t *)((char *)settings + row->place) == 0)
            pl_setting_read(row, row->fallback, settings, NULL);
}

bool pl_setting_is_number(const struct pl_setting *setting)
{
    return setting->kind <= PL_SETTING_MEGABYTES;
}

/* ---- reading the texts ------------------------------------------------------------------------------ */

static int wrong(const struct pl_setting *setting, const char *text, const char *expected,
                 struct pl_reason *why)
{
    return pl_reason_set(why, PL_ECONFIG, "%s: expected %s, found '%s'", setting->name, expected,
                         pl_config_shown(text));
}

static bool read_whole(const char *text, uint64_t least, uint64_t most, uint64_t *out)
{
    uint64_t number = 0;

    if (*text == '\0')
        return false;
    for (; *text != '\0'; text++) {
        if (*text < '0' || *text > '9' || number > most)
            return false;
        number = number * 10 + (uint64_t)(*text - '0');
    }
    if (number < least || number > most)
        return false;
    *out = number;
    return true;
}

static int read_number(const struct pl_setting *setting, const char *text, uint64_t unit, uint64_t *out,
                       struct pl_reason *why)
{
    char expected[96];
    uint64_t number;

    if (!read_whole(text, setting->least, setting->most, &number)) {
        snprintf(expected, sizeof expected, "a whole number from %" PRIu64 " to %" PRIu64, setting->least,
                 setting->most);
        return wrong(setting, text, expected, why);
    }
    *out = number * unit;
    return 0;
}

static int read_power_of_two(const struct pl_setting *setting, const char *text, uint64_t *out,
                             struct pl_reason *why)
{
    char expected[96];
    uint64_t number;

    if (!read_whole(text, setting->least, setting->most, &number) || (number & (number - 1)) != 0) {
        snprintf(expected, sizeof expected, "a power of two from %" PRIu64 " to %" PRIu64, setting->least,
                 setting->most);
        return wrong(setting, text, expected, why);
    }
    *out = number;
    return 0;
}

/* YAML and the tools that read it write `true` for yes and on, and `false` for no and off. */
static bool means(const char *text, struct pl_bytes word)
{
    if (strcmp(text, "true") == 0)
        return pl_bytes_equal(word, pl_str("yes")) || pl_bytes_equal(word, pl_str("on"));
    if (strcmp(text, "false") == 0)
        return pl_bytes_equal(word, pl_str("no")) || pl_bytes_equal(word, pl_str("off"));
    return pl_bytes_equal(word, pl_str(text));
}

static int read_choice(const struct pl_setting *setting, const char *text, unsigned *out,
                       struct pl_reason *why)
{
    const char *word = setting->argument, *end;

    for (unsigned i = 0;; i++, word = end + 1) {
        end = word + strcspn(word, "|");
        if (means(text, pl_bytes(word, (size_t)(end - word)))) {
            *out = i;
            return 0;
        }
        if (*end == '\0')
            return wrong(setting, text, setting->argument, why);
    }
}

static int read_text(const struct pl_setting *setting, const char *text, const char **out,
                     struct pl_reason *why)
{
    if (*text == '\0' && setting->least > 0)
        return wrong(setting, text, "a path", why);
    *out = *text == '\0' ? NULL : text;
    return 0;
}

static int read_name(const struct pl_setting *setting, const char *text, struct pl_bytes *out,
                     struct pl_reason *why)
{
    size_t len = strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789-");
    char expected[96];

    if (len == 0 || len > setting->most || text[len] != '\0') {
        snprintf(expected, sizeof expected, "a name such as %s", setting->fallback);
        return wrong(setting, text, expected, why);
    }
    *out = pl_bytes(text, len);
    return 0;
}

static int read_digits(const struct pl_setting *setting, const char *text, struct pl_bytes *out,
                       struct pl_reason *why)
{
    size_t len = strspn(text, "0123456789");
    char expected[96];

    if (len != setting->least || text[len] != '\0') {
        snprintf(expected, sizeof expected, "%" PRIu64 " digits", setting->least);
        return wrong(setting, text, expected, why);
    }
    *out = pl_bytes(text, len);
    return 0;
}

static int read_sync(const struct pl_setting *setting, const char *text, struct pl_sync *out,
                     struct pl_reason *why)
{
    static const char interval[] = "interval:";
    struct pl_sync sync = { .mode = PL_SYNC_INTERVAL };
    uint64_t ms = 0;

    if (strcmp(text, "always") == 0)
        sync.mode = PL_SYNC_ALWAYS;
    else if (strcmp(text, "never") == 0)
        sync.mode = PL_SYNC_NEVER;
    else if (strncmp(text, interval, sizeof interval - 1) != 0 ||
             !read_whole(text + sizeof interval - 1 + strspn(text + sizeof interval - 1, " "), 1, 3600000,
                         &ms))
        return wrong(setting, text, "always, never or interval:MS (1 to 3600000)", why);
    sync.interval_ms = (uint32_t)ms;
    *out = sync;
    return 0;
}

int pl_setting_read(const struct pl_setting *setting, const char *text, void *settings, struct pl_reason *why)
{
    void *field = (char *)settings + setting->place;

    switch (setting->kind) {
    case PL_SETTING_NUMBER:
        return read_number(setting, text, 1, field, why);
    case PL_SETTING_POWER_OF_TWO:
        return read_power_of_two(setting, text, field, why);
    case PL_SETTING_SECONDS:
        return read_number(setting, text, 1000, field, why);
    case PL_SETTING_MEGABYTES:
        return read_number(setting, text, 1 << 20, field, why);
    case PL_SETTING_CHOICE:
        return read_choice(setting, text, field, why);
    case PL_SETTING_TEXT:
        return read_text(setting, text, field, why);
    case PL_SETTING_NAME:
        return read_name(setting, text, field, why);
    case PL_SETTING_DIGITS:
        return read_digits(setting, text, field, why);
    case PL_SETTING_SYNC:
        return read_sync(setting, text, field, why);
    case PL_SETTING_ADDRESS:
    case PL_SETTING_ADDRESS_OR_OFF:
    case PL_SETTING_ADDRESS_LIST:
    case PL_SETTING_ACCESS_KEYS:
        break;
    }
    PL_ASSERT(false); /* config.c reads these itself */
}
