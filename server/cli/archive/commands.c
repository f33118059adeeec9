/* SPDX-License-Identifier: MIT */
#include "cli/archive/commands.h"

#include "cli/archive/archive.h"
#include "cli/format/cancel.h"
#include "cli/format/file.h"

#include <stdlib.h>

enum { EXIT_USAGE = 2, WORDS_MAX = 2, DIGITS_MAX = 15 };
enum {
    INTERVAL_MS = 5000,
    DAY_MS = 24 * 3600 * 1000,
    BASE_INTERVAL_DAYS = 7,
    KEEP_DAYS = 14,
    RETRY_MS = 15 * 60 * 1000,
    DAYS_MAX = 36500
};
enum { RUN = 1, LIST = 2, VERIFY = 4, PRUNE = 8, RESTORE = 16 };

static const struct action {
    const char *name;
    unsigned bit;
    int (*run)(const struct pl_archive_options *options, struct pl_timeline *timeline, struct pl_reason *why);
    const char *help;
} actions[] = {
    { "run", RUN, pl_archive_run, "archive the database, until a signal stops it" },
    { "list", LIST, pl_archive_list, "show the timelines, and the times that can be restored" },
    { "verify", VERIFY, pl_archive_verify, "download and authenticate every commit" },
    { "prune", PRUNE, pl_archive_prune, "delete what is older than --keep-days" },
}, restore = { "restore", RESTORE, pl_archive_restore, NULL };

enum flag_name {
    KEY_FILE = PL_FLAG_OWN,
    UNENCRYPTED,
    ENDPOINT,
    REGION,
    CREDENTIALS,
    CA,
    PROXY,
    VIRTUAL_HOST,
    ENCRYPTION,
    KMS_KEY,
    RETRY,
    TIMELINE,
    COMMIT,
    KEEP,
    TRIAL_RESTORE,
    INTERVAL,
    BASE_INTERVAL,
    NEW_BASE,
    ONCE,
    BASE_COMMITS,
    VERIFY_INTERVAL,
    COMMITS,
    DATA,
    TABLE,
    AS,
    AT,
    FLAG_COUNT
};

/* The last rows have no help, because the restore of a backup has them too. */
static const struct pl_flag flags[FLAG_COUNT + 1] = {
    PL_CONNECT_FLAGS("run: the server, or nodes of a cluster", ", which needs admin=*"),
    [KEY_FILE] = { "--key-file", "FILE",
                   "the archive's key, from perilune secret; its first line encrypts, and all decrypt", 0 },
    [UNENCRYPTED] = { "--unencrypted", "", "the archive has no key", 0 },
    [ENDPOINT] = { "--s3-endpoint", "URL", "the storage of an s3:// archive [AWS_ENDPOINT_URL]", 0 },
    [REGION] = { "--s3-region", "NAME", "the bucket's region [AWS_REGION, or us-east-1]", 0 },
    [CREDENTIALS] = { "--s3-credentials", "FILE",
                      "AWS's credentials file [AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY]", 0 },
    [CA] = { "--s3-ca", "FILE", "trust these certificate authorities for the storage", 0 },
    [PROXY] = { "--s3-proxy", "URL", "reach the storage through this proxy; env takes it from https_proxy",
                0 },
    [VIRTUAL_HOST] = { "--s3-virtual-host", "", "put the bucket's name before the endpoint's host", 0 },
    [ENCRYPTION] = { "--s3-encryption", "KIND",
                     "ask the storage to encrypt uploads: AES256, aws:kms or aws:kms:dsse", 0 },
    [KMS_KEY] = { "--s3-kms-key", "ID", "the KMS key for --s3-encryption [the bucket's own]", 0 },
    [RETRY] = { "--s3-retry", "DURATION", "repeat a failing request for this long [15m; list: 3s]",
                LIST | VERIFY | PRUNE | RESTORE },
    [TIMELINE] = { "--timeline", "NAME", "one of an archive's timelines", LIST | VERIFY | PRUNE | RESTORE },
    [COMMIT] = { "--commit", "N", "instead of --at: the state as of this commit of the archive", RESTORE },
    [KEEP] = { "--keep-days", "N", "run, prune: keep this many days restorable [run: 14]", RUN | PRUNE },
    [TRIAL_RESTORE] = { "--restore", "", "verify: also restore into a temporary folder, and check the result",
                        VERIFY },
    [INTERVAL] = { "--interval", "DURATION", "run: upload new changes this often, such as 500ms or 1m [5s]",
                   RUN },
    [BASE_INTERVAL] = { "--base-interval", "DURATION",
                        "run: copy the whole database at least this often [7d]", RUN },
    [NEW_BASE] = { "--new-base", "", "run: begin with a copy of the whole database", RUN },
    [ONCE] = { "--once", "", "run: exit as soon as all earlier writes can be restored", RUN },
    [BASE_COMMITS] = { "--base-commits", "N",
                       "run: also copy it after so many uploads [10000, or 4 for each MB of data]", RUN },
    [VERIFY_INTERVAL] = { "--verify-interval", "DURATION",
                          "run: download and verify what a restore needs this often [1d]", RUN },
    [COMMITS] = { "--commits", "", "list: also show the time of each commit", LIST },
    [DATA] = { "--data", "DIR", NULL, RESTORE },
    [TABLE] = { "--table", "NAME", NULL, RESTORE },
    [AS] = { "--as", "NAME", NULL, RESTORE },
    [AT] = { "--at", "TIME", NULL, RESTORE },
};

struct arguments {
    const char *command; /* "archive" or "restore" */
    const struct action *action;
    const char *values[FLAG_COUNT], *words[WORDS_MAX];
    int word_count;
    struct pl_archive_options options;
    struct pl_reason why;
};

void pl_archive_print_flags(FILE *out)
{
    for (size_t i = 0; i < sizeof actions / sizeof actions[0]; i++)
        fprintf(out, "  %-28s %s\n", actions[i].name, actions[i].help);
    pl_flag_print(flags, RUN | LIST | VERIFY | PRUNE, 28, out);
}

void pl_archive_print_restore_flags(FILE *out)
{
    pl_flag_print(flags + PL_FLAG_OWN, RESTORE, 36, out);
}

bool pl_archive_is_meant(int count, char **args)
{
    for (int i = 0; i < count; i++) {
        if (pl_repository_is_s3(args[i]) || pl_folder_has(args[i], PL_REPOSITORY_PROBE))
            return true;
        for (int row = KEY_FILE; row <= COMMIT; row++)
            if (pl_bytes_equal(pl_bytes(args[i], strcspn(args[i], "=")), pl_str(flags[row].name)))
                return true;
    }
    return false;
}

/* ---- reading the command line ----------------------------------------------------------------------- */

static int wrong_words(struct arguments *a)
{
    return pl_reason_set(&a->why, PL_EINVALID, "expected %s: see perilune help %s",
                         a->action == &restore
                             ? "ARCHIVE DATA, or --table NAME ARCHIVE"
                             : "run, list, verify or prune, and then a folder or s3://BUCKET/PREFIX",
                         a->command);
}

static int take_flag(struct arguments *a, struct pl_flag_reader *reader, int *at)
{
    const char *arg = reader->args[*at];
    int rc = pl_flag_read(reader, at, NULL), row = reader->row;

    if (row < 0 || (row < PL_FLAG_OWN && !(a->action->bit & (RUN | RESTORE))))
        return pl_reason_set(&a->why, PL_EINVALID, "%s has no flag %.*s: see perilune help %s",
                             a->action->name, (int)strcspn(arg, "="), arg, a->command);
    a->values[row] = reader->value;
    if (flags[row].argument[0] == '\0')
        return rc == 0 ? 0 : pl_reason_set(&a->why, PL_EINVALID, "%s takes no value", flags[row].name);
    return reader->value[0] != '\0' ? 0
                                    : pl_reason_set(&a->why, PL_EINVALID, "expected %s after %s",
                                                    flags[row].argument, flags[row].name);
}

static int split(struct arguments *a, int count, char **args)
{
    struct pl_flag_reader reader = { .flags = flags,
                                     .command = a->action->bit,
                                     .connect = &a->options.transfer.database.connect,
                                     .count = count,
                                     .args = args };
    bool only_words = false;
    int rc = 0;

    for (int i = 0; i < count && rc == 0; i++) {
        if (strcmp(args[i], "--") == 0)
            only_words = true;
        else if (!only_words && args[i][0] == '-')
            rc = take_flag(a, &reader, &i);
        else if (a->word_count < WORDS_MAX)
            a->words[a->word_count++] = args[i];
        else
            rc = wrong_words(a);
    }
    return rc == 0 && a->word_count != (a->action == &restore && a->values[TABLE] == NULL ? 2 : 1)
               ? wrong_words(a)
               : rc;
}

/* These two leave `out` alone if `text` is NULL. */
static bool read_count(const char *text, uint64_t min, uint64_t max, uint64_t *out)
{
    if (text == NULL)
        return true;
    *out = strtoull(text, NULL, 10);
    return text[strspn(text, "0123456789")] == '\0' && strlen(text) <= DIGITS_MAX && *out >= min &&
           *out <= max;
}

static bool read_duration(const char *text, uint64_t *out_ms)
{
    static const struct {
        const char *name;
        uint64_t ms;
    } units[] = { { "ms", 1 }, { "s", 1000 }, { "m", 60000 }, { "h", 3600000 }, { "d", DAY_MS } };
    size_t len;

    if (text == NULL)
        return true;
    len = strspn(text, "0123456789");
    for (size_t i = 0; i < sizeof units / sizeof units[0] && len <= 9; i++) {
        if (strcmp(text + len, units[i].name) == 0) {
            *out_ms = strtoull(text, NULL, 10) * units[i].ms;
            return *out_ms > 0;
        }
    }
    return false;
}

/* The archiver repeats whole rounds, and somebody waits for a list. The other commands would lose their work. */
static bool assign_repository(struct arguments *a)
{
    a->options.repository =
        (struct pl_repository_options){ .destination = a->words[0],
                                        .endpoint = a->values[ENDPOINT],
                                        .region = a->values[REGION],
                                        .credentials = a->values[CREDENTIALS],
                                        .ca_file = a->values[CA],
                                        .proxy = a->values[PROXY],
                                        .uses_virtual_host = a->values[VIRTUAL_HOST] != NULL,
                                        .encryption = a->values[ENCRYPTION],
                                        .kms_key = a->values[KMS_KEY],
                                        .retry_ms = a->action->bit & (RUN | LIST) ? 0 : RETRY_MS,
                                        .is_confirmed = a->values[RETRY] != NULL,
                                        .note = pl_progress_note };
    return read_duration(a->values[RETRY], &a->options.repository.retry_ms);
}

/* These two return NULL, or an error message. */
static const char *assign_restore(struct arguments *a)
{
    struct pl_transfer *transfer = &a->options.transfer;
    const struct pl_connect_options *connect = &transfer->database.connect;
    bool connects = a->values[PL_FLAG_CONNECT] != NULL || connect->user != NULL || connect->uses_tls;

    transfer->destination = a->words[1];
    transfer->table = a->values[TABLE];
    transfer->new_name = a->values[AS] != NULL ? a->values[AS] : transfer->table;
    transfer->database.directory = (struct pl_directory_options){ .path = a->values[DATA], .writes = true };
    if (transfer->table == NULL && (connects || a->values[AS] != NULL || a->values[DATA] != NULL))
        return "--as, --data and the flags of a connection need --table";
    if (connects && a->values[DATA] != NULL)
        return "--data goes with none of the flags of a connection";
    if (transfer->table != NULL && !(pl_table_name_is_valid(pl_str(transfer->table)) &&
                                     pl_table_name_is_valid(pl_str(transfer->new_name))))
        return "a table's name has 3 to 255 letters, digits, dots, hyphens and underscores";
    if (a->values[AT] != NULL && a->values[COMMIT] != NULL)
        return "use either --at or --commit";
    if (!read_count(a->values[COMMIT], 1, UINT64_MAX, &a->options.commit))
        return "expected the number of a commit after --commit";
    return pl_transfer_read_time(a->values[AT] != NULL ? a->values[AT] : "latest", &transfer->at_ms);
}

static const char *assign(struct arguments *a)
{
    struct pl_archive_options *options = &a->options;
    uint64_t days = KEEP_DAYS;

    if (!assign_repository(a))
        return "expected a duration such as 30s, 10m or 2h after --s3-retry";
    options->key_path = a->values[KEY_FILE];
    options->timeline = a->values[TIMELINE];
    options->runs_once = a->values[ONCE] != NULL;
    options->needs_base = a->values[NEW_BASE] != NULL;
    options->lists_commits = a->values[COMMITS] != NULL;
    if ((a->values[KEY_FILE] == NULL) == (a->values[UNENCRYPTED] == NULL))
        return "an archive needs either --key-file FILE or --unencrypted";
    if (a->action->bit == PRUNE && a->values[KEEP] == NULL)
        return "prune cannot know how many days the archiver keeps: give it the same --keep-days";
    if (!read_count(a->values[KEEP], 0, DAYS_MAX, &days))
        return "expected a number of days, up to 36500, after --keep-days";
    options->keep_ms = days * DAY_MS;
    if (!read_duration(a->values[INTERVAL], &options->interval_ms) ||
        !read_duration(a->values[BASE_INTERVAL], &options->base_interval_ms))
        return "expected a duration such as 500ms, 5s, 10m, 2h or 7d after --interval and --base-interval";
    if (!read_duration(a->values[VERIFY_INTERVAL], &options->verify_interval_ms))
        return "expected a duration such as 2h or 7d after --verify-interval";
    if (!read_count(a->values[BASE_COMMITS], 1, UINT64_MAX, &options->base_commit_count))
        return "expected a number of commits after --base-commits";
    return a->action == &restore ? assign_restore(a) : NULL;
}

static int read_arguments(struct arguments *a, int count, char **args)
{
    const char *problem;
    int rc = a->action == NULL ? wrong_words(a) : split(a, count, args);

    if (rc != 0)
        return rc;
    problem = assign(a);
    return problem == NULL ? 0 : pl_reason_set(&a->why, PL_EINVALID, "%s", problem);
}

/* ---- running ---------------------------------------------------------------------------------------- */

static int run(struct arguments *a)
{
    struct pl_timeline timeline;
    int rc = pl_timeline_open(&timeline, &a->options.repository, a->options.key_path, &a->why);

    pl_cancel_on_signals();
    if (rc == 0)
        rc = (a->values[TRIAL_RESTORE] != NULL ? pl_archive_trial_restore
                                               : a->action->run)(&a->options, &timeline, &a->why);
    pl_timeline_close(&timeline);
    return rc;
}

static int run_command(const char *command, const struct action *action, int count, char **args,
                       pl_shell_secret_fn configured)
{
    struct arguments a = { .command = command,
                           .action = action,
                           .options = { .transfer.database = { .connect.addresses = PL_CONNECT_ADDRESS,
                                                               .find_secret = configured },
                                        .interval_ms = INTERVAL_MS,
                                        .verify_interval_ms = DAY_MS,
                                        .base_interval_ms = (uint64_t)BASE_INTERVAL_DAYS * DAY_MS } };
    int rc = read_arguments(&a, count, args), failure = rc != 0 ? EXIT_USAGE : EXIT_FAILURE;

    if (rc == 0 && action != NULL)
        rc = run(&a);
    if (rc == 0)
        return EXIT_SUCCESS;
    fflush(stdout);
    pl_progress_note("perilune %s: %s", command, pl_reason_text(&a.why, rc));
    return failure;
}

int pl_archive_main(int count, char **args, pl_shell_secret_fn configured)
{
    for (size_t i = 0; count > 0 && i < sizeof actions / sizeof actions[0]; i++)
        if (strcmp(actions[i].name, args[0]) == 0)
            return run_command("archive", &actions[i], count - 1, args + 1, configured);
    return run_command("archive", NULL, count, args, configured);
}

int pl_archive_restore_main(int count, char **args, pl_shell_secret_fn configured)
{
    return run_command("restore", &restore, count, args, configured);
}
