/* SPDX-License-Identifier: MIT */
#include "cli/local/command_line.h"

#include "base/config_file.h"
#include "cli/client/flag.h"
#include "cli/format/file.h"

#include <fnmatch.h>
#include <stdlib.h>

enum {
    PORT,
    IN_MEMORY,
    DB_PATH,
    SHARED_DB,
    CORS,
    DELAY,
    VERSION,
    STRICT,
    MAX_PAIRS,
    EXIT_WITH_STDIN,
    JAR,
    TELEMETRY,
    OPTIMIZE,
    FLAG_COUNT
};

static const struct pl_flag flags[FLAG_COUNT + 1] = {
    [PORT] = { "-port", "N", "port of the DynamoDB API; 0 picks a free port [8000]", 0 },
    [IN_MEMORY] = { "-inMemory", "", "keep the data in memory only", 0 },
    [DB_PATH] = { "-dbPath", "DIR", "store the data in the folder perilune-local of this directory [.]", 0 },
    [SHARED_DB] = { "-sharedDb", "", "all clients see the same tables, whatever their access key and region",
                    0 },
    [CORS] = { "-cors", "ORIGIN,...", "web pages besides those on loopback that may use the server, or *",
               0 },
    [DELAY] = { "-delayTransientStatuses", "",
                "report tables and indexes as CREATING or UPDATING for a second", 0 },
    [VERSION] = { "-version", "", "print the version, then exit", 0 },
    [STRICT] = { "--strict", "", "also refuse the mistakes that AWS refuses and DynamoDB Local accepts", 0 },
    [MAX_PAIRS] = { "--max-pairs", "N", "maximum number of pairs of access key and region, up to 256 [64]",
                    0 },
    [EXIT_WITH_STDIN] = { "--exit-with-stdin", "",
                          "stop at the end of standard input, such as a pipe from a test run", 0 },
    [JAR] = { "-jar", "FILE", NULL, 0 },
    [TELEMETRY] = { "-disableTelemetry", "", NULL, 0 },
    [OPTIMIZE] = { "-optimizeDbBeforeStartup", "", NULL, 0 },
};

void pl_local_command_line_print_flags(FILE *out)
{
    pl_flag_print(flags, 0, 26, out);
    fputs("The flags of perilune serve work too, such as --seed and --scripts. Those of Java are ignored.\n",
          out);
}

enum { ADDED_WORDS_MAX = 10, PAIRS_DEFAULT = 64 };

struct command_line {
    const char *values[FLAG_COUNT]; /* NULL: not given */
    char **words;                   /* for pl_config_read_local() */
    int word_count;
    uint32_t pairs_max;
    char folder[PATH_MAX], address[PL_ADDRESS_TEXT_MAX];
};

/* ---- reading ---------------------------------------------------------------------------------------- */

/* Local also takes its flags with two dashes. PL_ENOTFOUND: it is none of the table. */
static int read_own_flag(struct command_line *line, int count, char *const *args, int *at,
                         struct pl_reason *why)
{
    char *pair[] = { args[*at], *at + 1 < count ? args[*at + 1] : NULL };
    struct pl_flag_reader reader = { .flags = flags, .count = pair[1] == NULL ? 1 : 2, .args = pair };
    int last = 0, rc = pl_flag_read(&reader, &last, why);

    if (rc == PL_ENOTFOUND && strncmp(pair[0], "--", 2) == 0) {
        pair[0]++;
        rc = pl_flag_read(&reader, &last, why);
    }
    if (rc == 0)
        line->values[reader.row] = reader.value;
    *at += last;
    return rc;
}

/* True for a flag of the Java launcher. If its value is the next word, `*at` moves there. */
static bool skip_java_flag(const char *word, int *at)
{
    static const char *const alone[] = { "-[DX]*",
                                         "-server",
                                         "-client",
                                         "-[ed]a",
                                         "-[ed]a:*",
                                         "-[ed]sa",
                                         "-enableassertions*",
                                         "-disableassertions*",
                                         "-verbose*",
                                         "-javaagent:*",
                                         "-agent*:*",
                                         "-showversion",
                                         "--show-version",
                                         "--enable-preview" };
    static const char *const with_value[] = { "--add-opens",
                                              "--add-exports",
                                              "--add-reads",
                                              "--add-modules",
                                              "--enable-native-access",
                                              "--illegal-access",
                                              "--illegal-native-access",
                                              "--sun-misc-unsafe-memory-access",
                                              "--module-path",
                                              "--class-path",
                                              "-classpath",
                                              "-cp" };
    size_t len = strcspn(word, "=");

    for (size_t i = 0; i < sizeof alone / sizeof alone[0]; i++)
        if (fnmatch(alone[i], word, 0) == 0)
            return true;
    for (size_t i = 0; i < sizeof with_value / sizeof with_value[0]; i++) {
        if (pl_bytes_equal(pl_bytes(word, len), pl_str(with_value[i]))) {
            *at += word[len] == '\0';
            return true;
        }
    }
    return false;
}

static int read_words(struct command_line *line, int count, char *const *args, struct pl_reason *why)
{
    for (int i = 0; i < count; i++) {
        char *word = args[i];
        int rc = read_own_flag(line, count, args, &i, why);

        if (rc != 0 && rc != PL_ENOTFOUND)
            return rc;
        if (rc == 0 || skip_java_flag(word, &i))
            continue;
        if (word[0] == '-' && word[1] != '-')
            return pl_reason_set(why, PL_EINVALID, "there is no flag %s: see perilune help local",
                                 pl_config_shown(word));
        line->words[line->word_count++] = word;
    }
    return 0;
}

/* ---- the folder ------------------------------------------------------------------------------------- */

/* Local has one SQLite file for all clients, or one for each pair: KEY_REGION.db. */
static bool is_file_of_local(const char *folder, const char *name)
{
    char path[PATH_MAX], start[16] = "";
    FILE *file;

    if (strcmp(name, "shared-local-instance.db") == 0)
        return true;
    if (!pl_path_has_extension(name, ".db") || strchr(name, '_') == NULL ||
        pl_path_format(path, NULL, "%s/%s", folder, name) != 0)
        return false;
    file = fopen(path, "re");
    if (file == NULL)
        return false;
    start[fread(start, 1, sizeof start - 1, file)] = '\0';
    fclose(file);
    return strcmp(start, "SQLite format 3") == 0;
}

static int check_db_path(const char *path, struct pl_reason *why)
{
    struct pl_disk disk = pl_disk_system();
    struct pl_names names = { 0 };
    int rc = 0;

    if (pl_disk_list(&disk, path, &names, NULL) != 0)
        return pl_reason_set(why, PL_ECONFIG, "-dbPath: %s is not a directory that can be read", path);
    for (size_t i = 0; i < names.count && rc == 0; i++)
        if (is_file_of_local(path, names.names[i]))
            rc = pl_reason_set(why, PL_ECONFIG,
                               "-dbPath: %s is a file of DynamoDB Local, which Perilune cannot read. Name "
                               "another directory. To copy a table, run "
                               "DynamoDB Local, save the output of `aws dynamodb scan` as TABLE.json, and "
                               "load it with --seed",
                               names.names[i]);
    pl_names_deinit(&names);
    return rc;
}

/* ---- settings --------------------------------------------------------------------------------------- */

static void add(struct command_line *line, const char *flag, const char *value)
{
    line->words[line->word_count++] = (char *)flag;
    line->words[line->word_count++] = (char *)value;
}

/* Without the flag, `out` keeps its value. */
static int read_number(const struct command_line *line, int row, uint32_t least, uint32_t most, uint32_t *out,
                       struct pl_reason *why)
{
    const char *text = line->values[row];
    unsigned long long number;

    if (text == NULL)
        return 0;
    number = strtoull(text, NULL, 10);
    if (text[0] == '\0' || text[strspn(text, "0123456789")] != '\0' || number < least || number > most)
        return pl_reason_set(why, PL_EINVALID, "%s: expected a number from %u to %u, found '%s'",
                             flags[row].name, least, most, pl_config_shown(text));
    *out = (uint32_t)number;
    return 0;
}

static int translate(struct command_line *line, struct pl_reason *why)
{
    const char *const *values = line->values;
    int rc;

    if (values[IN_MEMORY] != NULL && values[DB_PATH] != NULL)
        return pl_reason_set(why, PL_EINVALID, "-inMemory cannot be used with -dbPath: it stores nothing");
    if (values[IN_MEMORY] != NULL)
        add(line, "--in-memory", "yes");
    if (values[CORS] != NULL)
        add(line, "--http-origins", values[CORS]);
    if (values[DELAY] != NULL)
        add(line, "--table-delay-ms", "1000");
    if (values[DB_PATH] == NULL)
        return 0;
    add(line, "--data", line->folder);
    rc = check_db_path(values[DB_PATH], why);
    return rc != 0 ? rc : pl_path_format(line->folder, why, "%s/perilune-local", values[DB_PATH]);
}

static int read_settings(struct command_line *line, struct pl_config *config, char *const *environment,
                         struct pl_reason *why)
{
    struct pl_local_mode mode = { .imitates_local = true,
                                  .pairs_max = line->pairs_max,
                                  .separates_pairs = line->values[SHARED_DB] == NULL,
                                  .is_lenient = line->values[STRICT] == NULL,
                                  .exits_with_stdin = line->values[EXIT_WITH_STDIN] != NULL };

    pl_config_deinit(config);
    return pl_config_read_local(config, mode, line->word_count, line->words, environment, why);
}

/* The host is the one that the settings have without -port. */
static int add_port(struct command_line *line, struct pl_address address, struct pl_reason *why)
{
    uint32_t port = address.port;
    int rc = read_number(line, PORT, 0, UINT16_MAX, &port, why);

    if (rc != 0)
        return rc;
    address.port = (uint16_t)port;
    pl_address_format(&address, line->address);
    add(line, "--http", line->address);
    return 0;
}

int pl_local_command_line_read(struct pl_config *config, int count, char *const *args,
                               char *const *environment, struct pl_reason *why)
{
    struct command_line line = { .words = calloc((size_t)count + ADDED_WORDS_MAX, sizeof(char *)),
                                 .pairs_max = PAIRS_DEFAULT };
    int rc = line.words == NULL ? PL_ENOMEM : read_words(&line, count, args, why);

    *config = (struct pl_config){ 0 };
    if (rc == 0)
        rc = read_number(&line, MAX_PAIRS, 1, PL_LOCAL_PAIRS_MAX, &line.pairs_max, why);
    if (rc == 0)
        rc = translate(&line, why);
    if (rc == 0)
        rc = read_settings(&line, config, environment, why);
    if (rc == 0 && line.values[PORT] != NULL) {
        rc = add_port(&line, config->server.http, why);
        if (rc == 0)
            rc = read_settings(&line, config, environment, why);
    }
    free((void *)line.words);
    return rc;
}
