/* SPDX-License-Identifier: MIT */
#include "cli/transfer/commands.h"

#include "cli/format/cancel.h"
#include "cli/format/file.h"
#include "cli/transfer/progress.h"
#include "cli/transfer/transfer.h"

#include <stdlib.h>
#include <unistd.h>

enum { EXIT_USAGE = 2, EXIT_PARTIAL = 3, WORDS_MAX = 2 };
enum { EXPORT = 1, IMPORT = 2, BACKUP = 4, RESTORE = 8 };

static const struct command {
    const char *name;
    unsigned bit;
    int (*run)(const struct pl_transfer *transfer, struct pl_database *db, struct pl_reason *why);
    const char *expected;
} commands[] = {
    { "export", EXPORT, pl_transfer_export, "TABLE [FILE]" },
    { "import", IMPORT, pl_transfer_import, "TABLE [FILE]" },
    { "backup", BACKUP, pl_transfer_backup, "one FOLDER" },
    { "restore", RESTORE, pl_transfer_restore_table, "FOLDER DATA without flags, or --table NAME FOLDER" },
};

enum flag_name {
    DATA = PL_FLAG_OWN,
    SCRIPTS,
    SALVAGE,
    FORMAT,
    DRY_RUN,
    RAW,
    IF_ABSENT,
    DUPLICATES,
    SOURCE,
    ANY_ORDER,
    ENCODING,
    DELIMITER,
    DECIMAL,
    DATES,
    TYPE,
    NULL_WORD,
    TOTALS,
    HEADER,
    QUOTES,
    REJECTED,
    PROGRESS,
    TABLE,
    AS,
    AT,
    FLAG_COUNT
};

/* An argument with bars is a choice, in the order of the values that its words stand for. */
static const struct pl_flag flags[FLAG_COUNT + 1] = {
    PL_CONNECT_FLAGS("the server, or nodes of a cluster", ""),
    [DATA] = { "--data", "DIR", "use a data directory that no server has open; backup takes several", 0 },
    [SCRIPTS] = { "--scripts", "DIR", "with --data: the Lua modules of its tables", IMPORT | BACKUP },
    [SALVAGE] = { "--salvage", "", "with --data: save what is readable of a damaged store", BACKUP },
    [FORMAT] = { "--format", "json|dynamodb-json|csv|s3", "the file format [from the file's name or content]",
                 EXPORT | IMPORT },
    [DRY_RUN] = { "--dry-run", "", "show the types and the first items, and write nothing", IMPORT },
    [RAW] = { "--raw", "", "skip before_write and triggers, and accept misspelt names in JSON", IMPORT },
    [IF_ABSENT] = { "--if-absent", "", "add only the items that the table lacks", IMPORT },
    [DUPLICATES] = { "--duplicates", "reject|last",
                     "for a row whose key an earlier, different row has [reject]", IMPORT },
    [SOURCE] = { "--source", "NAME", "the table or array to read, if the input has several", IMPORT },
    [ANY_ORDER] = { "--any-order", "", "accept an S3 export that may not continue the last one", IMPORT },
    [ENCODING] = { "--encoding", "NAME", "the encoding if it is not UTF-8, such as UTF-16 or windows-1252",
                   IMPORT },
    [DELIMITER] = { "--delimiter", "CHARACTER", "CSV: the character between cells, or tab", IMPORT },
    [DECIMAL] = { "--decimal", "point|comma", "CSV: the decimal mark; COLUMN:point for one column", IMPORT },
    [DATES] = { "--dates", "dmy|mdy|text", "CSV: how to read 01/02/2026; COLUMN:dmy for one column", IMPORT },
    [TYPE] = { "--type", "COLUMN:TYPE", "CSV: a column's type, such as S, N or JSON; repeatable", IMPORT },
    [NULL_WORD] = { "--null", "WORD", "CSV: text that means a missing value; repeatable", IMPORT },
    [TOTALS] = { "--totals", "skip|keep", "CSV: for a last row that begins with a word such as Total",
                 IMPORT },
    [HEADER] = { "--header", "LINE", "CSV: the line number of the header", IMPORT },
    [QUOTES] = { "--quotes", "csv|none", "CSV: whether double quotes enclose cells", IMPORT },
    [REJECTED] = { "--rejected", "FILE", "write rejected rows to this file [FILE.rejected]", IMPORT },
    [PROGRESS] = { "--progress", "FILE", "save the position for resuming here [FILE.progress]", IMPORT },
    [TABLE] = { "--table", "NAME", "restore only this table, into an existing database", RESTORE },
    [AS] = { "--as", "NAME", "the name of the restored table", RESTORE },
    [AT] = { "--at", "TIME",
             "from a table's history or an archive: 2026-01-31T12:00:00Z, 10m (ago) or latest", RESTORE },
};

struct arguments {
    const struct command *command;
    const char *values[FLAG_COUNT], *words[WORDS_MAX];
    int choices[FLAG_COUNT]; /* from 1; 0: not given */
    int word_count, flag_count;
    const char **directories; /* all values of --data */
    size_t directory_count;
    struct pl_transfer transfer;
    struct pl_reason why;
};

static const struct command *find_command(const char *name)
{
    for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++)
        if (strcmp(commands[i].name, name) == 0)
            return &commands[i];
    return NULL;
}

void pl_transfer_print_flags(const char *name, FILE *out)
{
    const struct command *command = find_command(name);

    if (command != NULL)
        pl_flag_print(flags, command->bit, 36, out);
}

/* ---- reading the command line ----------------------------------------------------------------------- */

static int find_choice(const char *choices, const char *word)
{
    for (int number = 1;; number++) {
        size_t len = strcspn(choices, "|");

        if (pl_bytes_equal(pl_bytes(choices, len), pl_str(word)))
            return number;
        if (choices[len] == '\0')
            return 0;
        choices += len + 1;
    }
}

/* NULL: the flag has only one value. */
static struct pl_option_list *list_for(struct pl_read_options *options, int flag, const char *value)
{
    if (flag == DECIMAL && strchr(value, ':') != NULL)
        return &options->decimals;
    if (flag == DATES && strchr(value, ':') != NULL)
        return &options->date_orders;
    return flag == TYPE ? &options->types : flag == NULL_WORD ? &options->nulls : NULL;
}

static int take_value(struct arguments *a, int i, const char *value)
{
    struct pl_option_list *list = list_for(&a->transfer.read_options, i, value);

    if (list != NULL)
        list->values[list->count++] = value;
    else
        a->choices[i] = find_choice(flags[i].argument, value);
    if (i == FORMAT && strcasecmp(value, "ion") == 0)
        return pl_reason_set(&a->why, PL_EINVALID, "Amazon Ion is not supported: use DynamoDB's JSON");
    if (value[0] == '\0' || (list == NULL && a->choices[i] == 0 && strchr(flags[i].argument, '|') != NULL))
        return pl_reason_set(&a->why, PL_EINVALID, "expected %s after %s", flags[i].argument, flags[i].name);
    if (i == DATA)
        a->directories[a->directory_count++] = value;
    a->values[i] = value;
    return 0;
}

static int take_flag(struct arguments *a, struct pl_flag_reader *reader, int *at)
{
    const char *arg = reader->args[*at];
    int rc = pl_flag_read(reader, at, NULL), i = reader->row;

    if (i < 0)
        return pl_reason_set(&a->why, PL_EINVALID, "there is no flag %.*s: see perilune help %s",
                             (int)strcspn(arg, "="), arg, a->command->name);
    a->flag_count++;
    if (flags[i].argument[0] != '\0')
        return take_value(a, i, reader->value);
    a->values[i] = arg;
    return rc == 0 ? 0 : pl_reason_set(&a->why, PL_EINVALID, "%s takes no value", flags[i].name);
}

static int wrong_words(struct arguments *a)
{
    return pl_reason_set(&a->why, PL_EINVALID, "expected %s: see perilune help %s", a->command->expected,
                         a->command->name);
}

static int split(struct arguments *a, int count, char **args)
{
    struct pl_flag_reader reader = { .flags = flags,
                                     .command = a->command->bit,
                                     .connect = &a->transfer.database.connect,
                                     .count = count,
                                     .args = args };
    bool only_words = false;
    int rc = 0;

    for (int i = 0; i < count && rc == 0; i++) {
        const char *arg = args[i];

        if (strcmp(arg, "--") == 0)
            only_words = true;
        else if (!only_words && arg[0] == '-' && arg[1] != '\0')
            rc = take_flag(a, &reader, &i);
        else if (a->word_count < WORDS_MAX)
            a->words[a->word_count++] = arg;
        else
            rc = wrong_words(a);
    }
    return rc;
}

static int assign_words(struct arguments *a)
{
    struct pl_transfer *transfer = &a->transfer;

    if (a->command->bit & (EXPORT | IMPORT)) {
        transfer->table = a->words[0];
        transfer->path = a->word_count == 2 && strcmp(a->words[1], "-") != 0 ? a->words[1] : NULL;
        return a->word_count > 0 ? 0 : wrong_words(a);
    }
    transfer->table = a->values[TABLE];
    transfer->path = a->words[0];
    transfer->destination = a->words[1];
    if (a->values[AT] != NULL && (transfer->table == NULL || a->values[AS] == NULL || a->word_count > 0))
        return pl_reason_set(&a->why, PL_EINVALID, "--at needs --table and --as, and takes no FOLDER");
    if (a->values[AT] != NULL) {
        const char *problem = pl_transfer_read_time(a->values[AT], &transfer->at_ms);

        return problem == NULL ? 0 : pl_reason_set(&a->why, PL_EINVALID, "%s", problem);
    }
    if (a->command->bit == RESTORE && transfer->table == NULL)
        return a->word_count == 2 && a->flag_count == 0 ? 0 : wrong_words(a);
    return a->word_count == 1 ? 0 : wrong_words(a);
}

static bool has_any(const struct arguments *a, enum flag_name first, enum flag_name last)
{
    while (first <= last && a->values[first] == NULL)
        first++;
    return first <= last;
}

/* Returns 0 if `text` is NULL or not a number. */
static uint64_t read_line_number(const char *text)
{
    return text != NULL && text[strspn(text, "0123456789")] == '\0' ? strtoull(text, NULL, 10) : 0;
}

/* 0: it is none. */
static char read_delimiter(const char *text)
{
    if (strcmp(text, "tab") == 0 || strcmp(text, "\\t") == 0)
        return '\t';
    return text[1] == '\0' && strchr("\"\r\n", text[0]) == NULL ? text[0] : '\0';
}

static void assign_flags(struct arguments *a)
{
    struct pl_transfer *transfer = &a->transfer;

    transfer->database.directory = (struct pl_directory_options){
        .path = a->values[DATA],
        .scripts = a->command->bit == IMPORT ? a->values[SCRIPTS] : NULL,
        .writes = a->command->bit & (IMPORT | RESTORE),
        .fills_indexes = a->command->bit == RESTORE,
        .filled_table =
            a->command->bit == IMPORT && pl_path_can_be_read_again(transfer->path) ? transfer->table : NULL
    };
    if (a->command->bit == BACKUP && a->directory_count > 1) {
        transfer->database.directory.companions = a->directories;
        transfer->database.directory.companion_count = a->directory_count - 1; /* the last one is `path` */
    }
    transfer->format =
        a->values[FORMAT] == NULL && has_any(a, DELIMITER, QUOTES) ? PL_FORMAT_CSV : a->choices[FORMAT];
    transfer->is_raw = a->values[RAW] != NULL;
    transfer->keeps_existing = a->values[IF_ABSENT] != NULL;
    transfer->keeps_last_duplicate =
        a->values[DUPLICATES] != NULL && strcmp(a->values[DUPLICATES], "last") == 0;
    transfer->allows_any_order = a->values[ANY_ORDER] != NULL;
    transfer->is_dry_run = a->values[DRY_RUN] != NULL;
    if (transfer->is_dry_run) /* loading modules could create or alter tables */
        transfer->database.directory = (struct pl_directory_options){ .path = a->values[DATA] };
    transfer->new_name = a->values[AS] != NULL ? a->values[AS] : transfer->table;
    transfer->scripts = a->values[SCRIPTS];
    transfer->rejected_path = a->values[REJECTED];
    transfer->progress_path = a->values[PROGRESS];
    transfer->read_options.encoding = a->values[ENCODING];
    transfer->read_options.delimiter =
        a->values[DELIMITER] != NULL ? read_delimiter(a->values[DELIMITER]) : '\0';
    transfer->read_options.decimal = a->choices[DECIMAL];
    transfer->read_options.dates = a->choices[DATES];
    transfer->read_options.totals = a->choices[TOTALS];
    transfer->read_options.quotes = a->choices[QUOTES];
    transfer->read_options.header_line = read_line_number(a->values[HEADER]);
    transfer->read_options.source = a->values[SOURCE];
}

/* NULL: they fit together. */
static const char *find_conflict(const struct arguments *a)
{
    const struct pl_transfer *transfer = &a->transfer;

    if (a->values[DATA] != NULL && (a->values[PL_FLAG_CONNECT] != NULL || a->values[PL_FLAG_USER] != NULL))
        return "--data goes with neither --connect nor --user";
    if (a->values[DATA] != NULL && transfer->database.connect.uses_tls)
        return "--tls and --tls-ca apply to a server, not to --data";
    if (a->values[DATA] != NULL && a->values[AT] != NULL) /* a directory at rest does no background work */
        return "--at needs a running server: start one with perilune serve --data, and use --connect";
    if (a->values[SCRIPTS] != NULL && a->values[DATA] == NULL)
        return "--scripts requires --data: a running server uses its own modules";
    if (a->values[SALVAGE] != NULL && a->values[DATA] == NULL)
        return "--salvage requires --data: stop the server first";
    if (has_any(a, DELIMITER, TYPE) && transfer->format != PL_FORMAT_CSV)
        return "--delimiter, --decimal, --dates and --type apply only to CSV";
    if (a->values[TOTALS] != NULL && transfer->format != PL_FORMAT_CSV)
        return "--totals applies only to CSV";
    if (transfer->keeps_last_duplicate && transfer->keeps_existing)
        return "--if-absent keeps the first row of a key, so it does not take --duplicates last";
    if (has_any(a, NULL_WORD, QUOTES) && transfer->format != PL_FORMAT_CSV)
        return "--null, --header and --quotes apply only to CSV";
    if (a->values[HEADER] != NULL && transfer->read_options.header_line == 0)
        return "expected a line number after --header";
    if (a->values[DELIMITER] != NULL && transfer->read_options.delimiter == '\0')
        return "expected one ASCII character, or tab, after --delimiter";
    if (transfer->format == PL_FORMAT_S3 && transfer->path == NULL)
        return "--format s3 needs a folder after the table";
    if (transfer->table != NULL && !(pl_table_name_is_valid(pl_str(transfer->table)) &&
                                     pl_table_name_is_valid(pl_str(transfer->new_name))))
        return "a table's name has 3 to 255 letters, digits, dots, hyphens and underscores";
    return NULL;
}

static int read_arguments(struct arguments *a, int count, char **args)
{
    const char *conflict;
    int rc = split(a, count, args);

    if (rc == 0)
        rc = assign_words(a);
    if (rc != 0)
        return rc;
    assign_flags(a);
    conflict = find_conflict(a);
    return conflict == NULL ? 0 : pl_reason_set(&a->why, PL_EINVALID, "%s", conflict);
}

/* ---- running ---------------------------------------------------------------------------------------- */

static int run(struct arguments *a)
{
    struct pl_database db;
    int rc;

    pl_cancel_on_signals();
    if (a->transfer.destination != NULL)
        return pl_transfer_restore(&a->transfer, &a->why);
    if (a->values[SALVAGE] != NULL)
        return pl_transfer_salvage(&a->transfer, &a->why);
    rc = pl_database_open(&db, &a->transfer.database, &a->why);
    if (rc == 0)
        rc = (a->values[AT] != NULL ? pl_transfer_restore_time : a->command->run)(&a->transfer, &db, &a->why);
    pl_database_close(&db);
    return rc;
}

int pl_transfer_main(const char *command, int arg_count, char **args, pl_shell_secret_fn configured)
{
    size_t capacity = (size_t)arg_count + 1;
    const char **types = calloc(capacity, sizeof *types), **decimals = calloc(capacity, sizeof *decimals),
               **nulls = calloc(capacity, sizeof *nulls),
               **date_orders = calloc(capacity, sizeof *date_orders),
               **directories = calloc(capacity, sizeof *directories);
    struct pl_read_options lists = { .types.values = types,
                                     .decimals.values = decimals,
                                     .date_orders.values = date_orders,
                                     .nulls.values = nulls };
    struct arguments a = { .command = find_command(command),
                           .directories = directories,
                           .transfer = { .database = { .connect.addresses = PL_CONNECT_ADDRESS,
                                                       .find_secret = configured },
                                         .read_options = lists } };
    int rc = types == NULL || decimals == NULL || nulls == NULL || date_orders == NULL || directories == NULL
                 ? PL_ENOMEM
                 : read_arguments(&a, arg_count, args);
    int failure = rc == PL_EINVALID ? EXIT_USAGE : EXIT_FAILURE;

    if (rc == 0)
        rc = run(&a);
    if (rc != 0 && rc != PL_TRANSFER_PARTIAL)
        pl_progress_note("perilune %s: %s", command, pl_reason_text(&a.why, rc));
    free(types);
    free(decimals);
    free(nulls);
    free(date_orders);
    free(directories);
    return rc == 0 ? EXIT_SUCCESS : rc == PL_TRANSFER_PARTIAL ? EXIT_PARTIAL : failure;
}
