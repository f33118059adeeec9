/* SPDX-License-Identifier: MIT */
#include "model/tzdata.h"

#include "base/text.h"

#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdlib.h>

enum { FILE_BYTES_MAX = 16 << 10, LINE_BYTES_MAX = 256, TYPOS_MAX = 2 };

#define CAPITALS "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define CATALOG  "tzdata.zi" /* the source of all zones, with their names and the release */

/* The whole process shares this list, as it shares the files. It only grows, and has no lock that a fork could inherit. */
static struct cached_zone {
    struct cached_zone *older;
    struct pl_zone *zone;
    char name[PL_ZONE_NAME_MAX + 1], version[16];
} *_Atomic newest;

static FILE *open_file(const char *name)
{
    const char *folder = getenv("TZDIR");
    char path[PATH_MAX];

    snprintf(path, sizeof path, "%s/%s", folder != NULL && folder[0] != '\0' ? folder : "/usr/share/zoneinfo",
             name);
    return fopen(path, "re");
}

/* ---- unknown names ---- */

static struct pl_bytes lower_case(const char *name, char out[PL_ZONE_NAME_MAX + 1])
{
    size_t len = 0;

    for (; name[len] != '\0'; len++)
        out[len] = (char)tolower((unsigned char)name[len]);
    return pl_bytes(out, len);
}

static uint32_t count_typos(const char *a, const char *b)
{
    char lower_a[PL_ZONE_NAME_MAX + 1], lower_b[PL_ZONE_NAME_MAX + 1];

    return pl_text_distance(lower_case(a, lower_a), lower_case(b, lower_b));
}

/* A city with a wrong or missing continent counts as one typo. An offset gets no suggestion, because Etc/GMT+2 means UTC-2. */
static void find_likely(FILE *catalog, const char *name, char likely[PL_ZONE_NAME_MAX + 1])
{
    char line[LINE_BYTES_MAX], known[PL_ZONE_NAME_MAX + 1];
    uint32_t fewest = strpbrk(name, "0123456789") != NULL || strlen(name) <= 4 ? 1 : TYPOS_MAX + 1;

    while (fgets(line, sizeof line, catalog) != NULL) {
        uint32_t typos, in_city;

        if (sscanf(line, "Z %63s", known) != 1 && sscanf(line, "L %*s %63s", known) != 1)
            continue;
        typos = count_typos(name, known);
        in_city = 1 + count_typos(basename(name), basename(known));
        if (typos >= fewest && in_city >= fewest)
            continue;
        fewest = typos < in_city ? typos : in_city;
        memcpy(likely, known, sizeof known);
    }
}

static int explain_unknown(const char *name, struct pl_reason *why)
{
    char likely[PL_ZONE_NAME_MAX + 1] = "";
    FILE *catalog = open_file(CATALOG);

    if (catalog == NULL)
        return pl_reason_set(why, PL_ENOTFOUND,
                             "this machine lacks the time zone \"%s\": install the package tzdata", name);
    find_likely(catalog, name, likely);
    fclose(catalog);
    if (likely[0] == '\0')
        return pl_reason_set(why, PL_ENOTFOUND,
                             "there is no time zone \"%s\": expected a name such as \"Europe/Berlin\"", name);
    if (strcmp(likely, name) == 0)
        return pl_reason_set(why, PL_ENOTFOUND,
                             "this machine lacks the time zone \"%s\": install the package tzdata-legacy",
                             name);
    return pl_reason_set(why, PL_ENOTFOUND, "there is no time zone \"%s\": did you mean \"%s\"?", name,
                         likely);
}

/* ---- reading ---- */

/* This leaves out other paths, second spellings of a path, and files such as "localtime", which differ between machines. */
static bool is_iana_name(const char *name)
{
    return strspn(name, CAPITALS) > 0 && strstr(name, "//") == NULL &&
           name[strspn(name, CAPITALS "abcdefghijklmnopqrstuvwxyz0123456789/_+-")] == '\0';
}

static int read_zone(const char *name, struct pl_zone **out, struct pl_reason *why)
{
    char bytes[FILE_BYTES_MAX];
    FILE *file = open_file(name);
    size_t len = file == NULL ? 0 : fread(bytes, 1, sizeof bytes, file);
    int error = file == NULL || ferror(file) ? errno : 0, rc;

    if (file != NULL)
        fclose(file);
    if (error == ENOENT || error == ENOTDIR || error == EISDIR)
        return explain_unknown(name, why);
    if (error != 0)
        return pl_reason_set(why, PL_EIO, "cannot read the time zone \"%s\": %s", name, strerror(error));
    rc = pl_zone_parse(pl_bytes(bytes, len), out);
    return rc != PL_ECORRUPT
               ? rc
               : pl_reason_set(why, rc,
                               "the file of the time zone \"%s\" is damaged, or has an unknown format", name);
}

static void read_version(struct cached_zone *cached)
{
    FILE *catalog = open_file(CATALOG);

    if (catalog == NULL || fscanf(catalog, "# version %15[0-9a-z]", cached->version) != 1)
        pl_text_fill(cached->version, sizeof cached->version, "unknown");
    if (catalog != NULL)
        fclose(catalog);
}

/* Two threads may both add a zone, which does no harm. */
static int add(const char *name, const struct pl_zone **out, struct pl_reason *why)
{
    struct cached_zone *cached = calloc(1, sizeof *cached);
    int rc = cached == NULL ? PL_ENOMEM : read_zone(name, &cached->zone, why);

    if (rc != 0) {
        free(cached);
        return rc == PL_ENOMEM ? pl_reason_set(why, rc, "%s", pl_error_sentence(rc)) : rc;
    }
    pl_text_fill(cached->name, sizeof cached->name, name);
    read_version(cached);
    *out = cached->zone;
    while (!atomic_compare_exchange_weak(&newest, &cached->older, cached))
        continue;
    return 0;
}

int pl_tzdata_find(struct pl_bytes name, const struct pl_zone **out, struct pl_reason *why)
{
    char text[PL_ZONE_NAME_MAX + 1] = "";

    memcpy(text, name.data, pl_bytes_shortened(name, PL_ZONE_NAME_MAX).len);
    if (strlen(text) != name.len)
        return pl_reason_set(why, PL_ENOTFOUND,
                             "expected the name of a time zone, such as \"Europe/Berlin\"");
    if (strcmp(text, "UTC") == 0) {
        *out = NULL;
        return 0;
    }
    for (const struct cached_zone *cached = newest; cached != NULL; cached = cached->older)
        if (strcmp(cached->name, text) == 0) {
            *out = cached->zone;
            return 0;
        }
    return is_iana_name(text) ? add(text, out, why) : explain_unknown(text, why);
}

const char *pl_tzdata_version(void)
{
    const char *version = NULL;

    for (const struct cached_zone *cached = newest; cached != NULL; cached = cached->older)
        version = cached->version;
    return version;
}
