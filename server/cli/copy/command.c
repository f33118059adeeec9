/* SPDX-License-Identifier: MIT */
#include "cli/copy/command.h"

#include "cli/client/flag.h"
#include "cli/copy/advice.h"
#include "cli/copy/copy.h"
#include "cli/format/cancel.h"
#include "cli/transfer/progress.h"

#include <stdlib.h>

enum { EXIT_USAGE = 2, SEGMENTS_DEFAULT = 4, COUNT_MAX = 1000000000 };

/* Each side has these flags, from FROM or TO on. */
enum { URL, REGION, CREDENTIALS, PROFILE, CA, PROXY, SIDE_FLAG_COUNT };
enum {
    FROM,
    FROM_STREAMS = FROM + SIDE_FLAG_COUNT,
    TO,
    PROGRESS = TO + SIDE_FLAG_COUNT,
    FOLLOW,
    UNTIL_QUIET,
    NO_SCAN,
    SEGMENTS,
    RATE,
    VERIFY,
    REPAIR,
    FLAG_COUNT
};

static const struct pl_flag flags[FLAG_COUNT + 1] = {
    [FROM + URL] = { "--from", "URL", "the DynamoDB endpoint of the source, which is only read", 0 },
    [FROM + REGION] = { "--from-region", "NAME",
                        "the source's region [that of an AWS host, AWS_REGION, or us-east-1]", 0 },
    [FROM + CREDENTIALS] = { "--from-credentials", "FILE",
                             "AWS's credentials file [AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY]", 0 },
    [FROM + PROFILE] = { "--from-profile", "NAME", "the profile in that file, or else in ~/.aws/credentials",
                         0 },
    [FROM + CA] = { "--from-ca", "FILE", "trust these certificate authorities for the source", 0 },
    [FROM + PROXY] = { "--from-proxy", "URL",
                       "reach the source through this proxy; env takes it from https_proxy", 0 },
    [FROM_STREAMS] = { "--from-streams", "URL",
                       "the endpoint of its streams [--from, with streams. before an AWS host]", 0 },
    [TO + URL] = { "--to", "URL", "the DynamoDB endpoint of the target", 0 },
    [TO + REGION] = { "--to-region", "NAME", "as --from-region, for the target", 0 },
    [TO + CREDENTIALS] = { "--to-credentials", "FILE", "as --from-credentials, for the target", 0 },
    [TO + PROFILE] = { "--to-profile", "NAME", "as --from-profile, for the target", 0 },
    [TO + CA] = { "--to-ca", "FILE", "as --from-ca, for the target", 0 },
    [TO + PROXY] = { "--to-proxy", "URL", "as --from-proxy, for the target", 0 },
    [PROGRESS] = { "--progress", "FILE", "save the position here, so that the same command resumes", 0 },
    [FOLLOW] = { "--follow", "", "also copy changes, until the source's stream is disabled and fully read",
                 0 },
    [UNTIL_QUIET] = { "--until-quiet", "SECONDS", "end --follow after this long without a change", 0 },
    [NO_SCAN] = { "--no-scan", "", "with --follow: copy only the items that the stream has records of", 0 },
    [SEGMENTS] = { "--segments", "N", "scan this many parts of a table in parallel [4]", 0 },
    [RATE] = { "--rate", "N", "copy or compare at most this many items a second", 0 },
    [VERIFY] = { "--verify", "", "compare the tables instead, and print the keys that differ", 0 },
    [REPAIR] = { "--repair", "", "compare, and correct a target that no application writes", 0 },
};

void pl_copy_print_flags(FILE *out)
{
    pl_flag_print(flags, 0, 28, out);
}

static bool read_name(const char *text, size_t len, char out[PL_COPY_NAME_MAX])
{
    static const char allowed[] = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ.-_";

    if (len == 0 || len >= PL_COPY_NAME_MAX || strspn(text, allowed) != len)
        return false;
    memcpy(out, text, len);
    out[len] = '\0';
    return true;
}

static int add_table(struct pl_copy *copy, const char *word, struct pl_reason *why)
{
    struct pl_copy_table *table = &copy->tables[copy->table_count++];
    size_t len = strcspn(word, "=");
    const char *target = word[len] == '=' ? word + len + 1 : word;

    table->copy = copy;
    if (!read_name(word, len, table->sides[PL_COPY_SOURCE].name) ||
        !read_name(target, strlen(target), table->sides[PL_COPY_TARGET].name))
        return pl_reason_set(
            why, PL_EINVALID,
            "expected TABLE or SOURCE=TARGET, with names of letters, digits, dots, hyphens and underscores");
    for (const struct pl_copy_table *other = copy->tables; other < table; other++)
        if (strcmp(other->sides[PL_COPY_TARGET].name, target) == 0)
            return pl_reason_set(why, PL_EINVALID, "the target %s is named twice", target);
    return 0;
}

static int take_flag(struct pl_flag_reader *reader, int *at, const char **values, struct pl_reason *why)
{
    const char *arg = reader->args[*at];
    int rc = pl_flag_read(reader, at, NULL), row = reader->row;

    if (row < 0)
        return pl_reason_set(why, PL_EINVALID, "there is no flag %.*s: see perilune help copy",
                             (int)strcspn(arg, "="), arg);
    if (values[row] != NULL)
        return pl_reason_set(why, PL_EINVALID, "%s is given twice", flags[row].name);
    if (rc == PL_ENOTFOUND)
        return pl_reason_set(why, PL_EINVALID, "%s takes no value", flags[row].name);
    /* A forgotten value must not swallow --verify. */
    if (flags[row].argument[0] != '\0' && (reader->value[0] == '\0' || strncmp(reader->value, "--", 2) == 0))
        return pl_reason_set(why, PL_EINVALID, "expected %s after %s", flags[row].argument, flags[row].name);
    values[row] = reader->value;
    return 0;
}

static int check_combination(const char *const *values, struct pl_reason *why)
{
    static const int needs[][2] = { { UNTIL_QUIET, FOLLOW }, { NO_SCAN, FOLLOW } };
    const char *extension = values[PROGRESS] == NULL ? NULL : strrchr(values[PROGRESS], '.');

    for (size_t i = 0; i < sizeof needs / sizeof needs[0]; i++)
        if (values[needs[i][0]] != NULL && values[needs[i][1]] == NULL)
            return pl_reason_set(why, PL_EINVALID, "%s needs %s", flags[needs[i][0]].name,
                                 flags[needs[i][1]].name);
    if (values[VERIFY] != NULL && values[REPAIR] == NULL &&
        (values[FOLLOW] != NULL || values[PROGRESS] != NULL))
        return pl_reason_set(why, PL_EINVALID,
                             "--verify compares once, so it takes neither --follow nor --progress");
    if (values[REPAIR] != NULL && values[NO_SCAN] != NULL)
        return pl_reason_set(why, PL_EINVALID, "--repair scans both tables, so it does not take --no-scan");
    if (extension != NULL && strcasecmp(extension, ".gz") == 0)
        return pl_reason_set(why, PL_EINVALID, "a progress file cannot be compressed");
    return 0;
}

/* Leaves `out` alone if the flag is not given. */
static int read_count(const char *const *values, int row, uint32_t max, uint32_t *out, struct pl_reason *why)
{
    const char *text = values[row];
    unsigned long long count;

    if (text == NULL)
        return 0;
    count = strtoull(text, NULL, 10);
    if (text[strspn(text, "0123456789")] != '\0' || count < 1 || count > max)
        return pl_reason_set(why, PL_EINVALID, "%s takes a whole number from 1 to %u", flags[row].name, max);
    *out = (uint32_t)count;
    return 0;
}

static int read_options(const char *const *values, struct pl_copy_options *options, struct pl_reason *why)
{
    int rc = check_combination(values, why);

    *options = (struct pl_copy_options){ .progress_path = values[PROGRESS],
                                         .follows = values[FOLLOW] != NULL,
                                         .scans = values[NO_SCAN] == NULL,
                                         .compares = values[VERIFY] != NULL || values[REPAIR] != NULL,
                                         .writes = values[VERIFY] == NULL || values[REPAIR] != NULL,
                                         .segment_count = SEGMENTS_DEFAULT };
    if (rc == 0)
        rc = read_count(values, SEGMENTS, PL_COPY_SEGMENTS_MAX, &options->segment_count, why);
    if (rc == 0)
        rc = read_count(values, RATE, COUNT_MAX, &options->rate, why);
    return rc != 0 ? rc : read_count(values, UNTIL_QUIET, COUNT_MAX, &options->quiet_s, why);
}

static int init_endpoint(struct pl_copy *copy, int side, const char *const *values, struct pl_reason *why)
{
    int first = side == PL_COPY_TARGET ? TO : FROM;
    struct pl_copy_endpoint_options options = { .url = values[first + URL],
                                                .streams_url = values[FROM_STREAMS],
                                                .region = values[first + REGION],
                                                .credentials = values[first + CREDENTIALS],
                                                .profile = values[first + PROFILE],
                                                .ca_file = values[first + CA],
                                                .proxy = values[first + PROXY],
                                                .region_flag = flags[first + REGION].name,
                                                .credentials_flag = flags[first + CREDENTIALS].name,
                                                .ca_flag = flags[first + CA].name,
                                                .proxy_flag = flags[first + PROXY].name };
    struct pl_reason failure = { { 0 } };
    int rc = pl_copy_endpoint_init(&copy->endpoints[side], &options, side == PL_COPY_STREAMS, &failure);

    return rc == 0 ? 0
                   : pl_reason_set(why, rc, "%s: %s",
                                   flags[side == PL_COPY_STREAMS ? FROM_STREAMS : first].name, failure.text);
}

/* A proxy's URL can have a password, which no message may show. */
static void write_lasting_flags(const char *const *values, struct pl_buf *out)
{
    for (int row = 0; row < FLAG_COUNT; row++) {
        if (values[row] == NULL || (row >= PROGRESS && row != SEGMENTS && row != RATE))
            continue;
        pl_copy_append_word(out, flags[row].name);
        if ((row == FROM + PROXY || row == TO + PROXY) && strchr(values[row], '@') != NULL)
            pl_buf_append_bytes(out, pl_str(" \"$PROXY_URL\""));
        else
            pl_copy_append_word(out, values[row]);
    }
}

static int read_arguments(struct pl_copy *copy, int count, char **args, struct pl_reason *why)
{
    struct pl_flag_reader reader = { .flags = flags, .count = count, .args = args };
    const char *values[FLAG_COUNT] = { 0 };
    bool only_tables = false;
    int rc = 0;

    for (int i = 0; i < count && rc == 0; i++) {
        if (!only_tables && strcmp(args[i], "--") == 0)
            only_tables = true;
        else
            rc = only_tables || args[i][0] != '-' ? add_table(copy, args[i], why)
                                                  : take_flag(&reader, &i, values, why);
    }
    if (rc == 0 && (values[FROM] == NULL || values[TO] == NULL || copy->table_count == 0))
        return pl_reason_set(why, PL_EINVALID,
                             "expected --from URL, --to URL and at least one table: see perilune help copy");
    if (rc == 0)
        rc = read_options(values, &copy->options, why);
    for (int side = 0; side < PL_COPY_ENDPOINT_COUNT && rc == 0; side++)
        rc = init_endpoint(copy, side, values, why);
    write_lasting_flags(values, &copy->lasting_flags);
    return rc;
}

int pl_copy_main(int count, char **args)
{
    struct pl_copy copy = { .tables = calloc((size_t)count + 1, sizeof *copy.tables),
                            .lock = PTHREAD_MUTEX_INITIALIZER };
    struct pl_reason why = { { 0 } };
    int rc = copy.tables == NULL ? PL_ENOMEM : read_arguments(&copy, count, args, &why), code = EXIT_USAGE;

    if (rc == 0) {
        pl_cancel_on_signals();
        code = pl_copy_run(&copy) ? EXIT_SUCCESS : EXIT_FAILURE;
    } else {
        pl_progress_note("perilune copy: %s", pl_reason_text(&why, rc));
    }
    for (int side = 0; side < PL_COPY_ENDPOINT_COUNT; side++)
        pl_copy_endpoint_deinit(&copy.endpoints[side]);
    pl_buf_deinit(&copy.lasting_flags);
    free(copy.tables);
    return code;
}
