/* SPDX-License-Identifier: MIT */
#include "base/config_file.h"
#include "base/descriptors.h"
#include "base/process.h"
#include "base/text.h"
#include "cli/archive/commands.h"
#include "cli/check.h"
#include "cli/check_scripts.h"
#include "cli/cluster/nodes.h"
#include "cli/cluster/regions.h"
#include "cli/cluster/ring.h"
#include "cli/copy/command.h"
#include "cli/help_text.h"
#include "cli/key.h"
#include "cli/local/command_line.h"
#include "cli/local/seed_files.h"
#include "cli/openapi.h"
#include "cli/project.h"
#include "cli/scripts_command.h"
#include "cli/shell/shell.h"
#include "cli/top/command.h"
#include "cli/transfer/commands.h"
#include "cli/upgrade.h"
#include "cli/version.h"
#include "daemon/cache_server.h"
#include "daemon/server.h"
#include "protocol/access/key_set.h"
#include "protocol/net/secret.h"

#include <signal.h>
#include <stdlib.h>

extern char **environ;

struct command {
    const char *name;
    const char *usage;
    const char *summary;
    int (*run)(int count, char **args); /* the arguments after the name */
};

static int usage_error(const char *command, const char *sentence)
{
    fprintf(stderr, "perilune %s: %s\n", command, sentence);
    return PL_EXIT_USAGE;
}

typedef int (*config_read_fn)(struct pl_config *config, int count, char *const *args,
                              char *const *environment, struct pl_reason *why);

static int run_server(const char *command, config_read_fn read_config, int count, char **args)
{
    struct pl_config config;
    struct pl_reason why = { { 0 } };
    int rc, code;

    rc = read_config(&config, count, args, environ, &why);
    if (rc == 0 && !config.print)
        rc = pl_config_check_empty(&config, &why);
    if (rc == 0 && !config.print)
        rc = pl_config_check_secrets(&config, &why);
    if (rc != 0) {
        code = rc == PL_EINVALID ? PL_EXIT_USAGE : rc == PL_ECONFIG ? PL_EXIT_CONFIG : PL_EXIT_FAILURE;
        fprintf(stderr, "perilune %s: %s\n", command, pl_reason_text(&why, rc));
    } else if (config.print) {
        pl_config_print(&config, stdout);
        code = PL_EXIT_OK;
    } else {
        signal(SIGHUP, SIG_IGN); /* a reload must not end a server that is still starting */
        config.read_seed = pl_seed_files_read;
        code =
            config.is_cache ? pl_cache_server_run(&config, environ, stdout) : pl_server_run(&config, stdout);
    }
    pl_config_deinit(&config);
    return code;
}

static int serve(int count, char **args)
{
    return run_server("serve", pl_config_read, count, args);
}

static int cache(int count, char **args)
{
    return run_server("cache", pl_config_read_cache, count, args);
}

static int version(int count, char **args);
static int help(int count, char **args);

static int local(int count, char **args)
{
    for (int i = 0; i < count; i++) {
        if (strcmp(args[i], "-help") == 0)
            return help(1, (char *[]){ "local" });
        if (strcmp(args[i], "-version") == 0)
            return version(0, NULL);
    }
    return run_server("local", pl_local_command_line_read, count, args);
}

/* The shell finds the secret of an access key where a server that is started here has it. */
static int find_secret(struct pl_bytes id, struct pl_buf *out, struct pl_reason *why)
{
    const struct pl_access_key *key = NULL;
    struct pl_key_set *set = NULL;
    struct pl_config config;
    int rc = pl_config_read(&config, 0, NULL, environ, why);

    if (rc == 0)
        key = pl_access_key_find(&config.clients.access_keys, id);
    if (rc == 0 && key == NULL && config.server.keys_file != NULL)
        rc = pl_key_set_read(config.server.keys_file, &config.clients.access_keys, NULL, &set, why);
    if (set != NULL)
        key = pl_access_key_find(pl_key_set_keys(set), id);
    if (key != NULL)
        pl_buf_append_bytes(out, key->secret);
    pl_key_set_unref(set);
    pl_config_deinit(&config);
    return rc != 0 ? rc : key == NULL ? PL_ENOTFOUND : pl_buf_status(out);
}

static int shell(int count, char **args)
{
    signal(
        SIGPIPE,
        SIG_DFL); /* `| head -1` has what it wanted: the next line ends the shell too, as it ends any program */
    return pl_shell_main(count, args, find_secret);
}

static int top(int count, char **args)
{
    return pl_top_main(count, args, find_secret);
}

static int node(int count, char **args)
{
    return pl_nodes_main(count, args, find_secret);
}

static int ring(int count, char **args)
{
    return pl_ring_main(count, args, find_secret);
}

static int region(int count, char **args)
{
    return pl_regions_main(count, args, find_secret);
}

static int export_table(int count, char **args)
{
    return pl_transfer_main("export", count, args, find_secret);
}

static int import_table(int count, char **args)
{
    return pl_transfer_main("import", count, args, find_secret);
}

static int backup(int count, char **args)
{
    return pl_transfer_main("backup", count, args, find_secret);
}

static int restore(int count, char **args)
{
    if (pl_archive_is_meant(count, args))
        return pl_archive_restore_main(count, args, find_secret);
    return pl_transfer_main("restore", count, args, find_secret);
}

static int archive(int count, char **args)
{
    return pl_archive_main(count, args, find_secret);
}

static int upgrade(int count, char **args)
{
    return pl_upgrade_main(count, args, find_secret);
}

static int cut_journal(const char *data_path)
{
    struct pl_reason why = { { 0 } };
    uint64_t end = 0;
    int rc = pl_check_cut_journal(data_path, &end, &why);

    if (rc != 0) {
        fprintf(stderr, "perilune check: %s\n", pl_reason_text(&why, rc));
        return PL_EXIT_FAILURE;
    }
    printf("the journal of %s ends at position %llu now\n", data_path, (unsigned long long)end);
    if (why.text[0] != '\0')
        printf("%s\n", why.text);
    return PL_EXIT_OK;
}

static int check_scripts(int count, char **args)
{
    struct pl_reason why = { { 0 } };
    int rc = pl_scripts_command_run(count, args, pl_check_scripts, &why);

    if (rc == PL_SCRIPTS_COMMAND_USAGE)
        return usage_error("check", "expected --scripts DIR [--script-settings FILE]");
    if (rc == 0)
        return PL_EXIT_OK;
    fflush(stdout);
    fprintf(stderr, "perilune check: %s\n", pl_reason_text(&why, rc));
    return PL_EXIT_FAILURE;
}

static void print_check_flags(FILE *out)
{
    fprintf(out, "  %-36s %s\n", "--cut-journal",
            "truncate the journal at the first damaged record; all later writes are lost");
    pl_scripts_command_print_flags(out);
}

static int check(int count, char **args)
{
    struct pl_buf report = { 0 };
    struct pl_reason why = { { 0 } };
    int rc;

    if (count > 0 && pl_bytes_has_prefix(pl_str(args[0]), pl_str("--script")))
        return check_scripts(count, args);
    if (count == 2 && strcmp(args[0], "--cut-journal") == 0)
        return cut_journal(args[1]);
    if (count != 1)
        return usage_error("check", "expected one data directory or backup: see perilune help check");
    rc = pl_check_directory(args[0], &report, &why);
    if (report.len > 0)
        printf("%.*s\n", (int)report.len, report.data);
    if (rc != 0)
        fprintf(stderr, "perilune check: %s\n", pl_reason_text(&why, rc));
    pl_buf_deinit(&report);
    return rc == 0 ? PL_EXIT_OK : PL_EXIT_FAILURE;
}

static int secret(int count, char **args)
{
    struct pl_reason why = { { 0 } };
    int rc;

    if (count != 1 || args[0][0] == '-')
        return usage_error("secret", "expected the name of a new file: perilune secret FILE");
    rc = pl_secret_make(args[0], &why);
    if (rc == 0)
        return PL_EXIT_OK;
    fprintf(stderr, "perilune secret: %s\n", pl_reason_text(&why, rc));
    return PL_EXIT_FAILURE;
}

static int new_project(int count, char **args)
{
    bool is_flag_first = count == 2 && strcmp(args[0], "--web") == 0;
    bool is_web = is_flag_first || (count == 2 && strcmp(args[1], "--web") == 0);
    const struct pl_project_file *files = is_web ? pl_web_project_files : pl_project_files;
    const char *folder = count == 1 || is_web ? args[is_flag_first ? 1 : 0] : "";
    struct pl_reason why = { { 0 } };
    int rc;

    if (folder[0] == '-' || folder[0] == '\0')
        return usage_error("new", "expected the project's folder: perilune new DIR");
    rc = pl_project_create(folder, files, &why);
    if (rc != 0) {
        fprintf(stderr, "perilune new: %s\n", pl_reason_text(&why, rc));
        return PL_EXIT_FAILURE;
    }
    printf("created a project in %s:\n", folder);
    for (const struct pl_project_file *file = files; file->name != NULL; file++)
        printf("  %s\n", file->name);
    puts(is_web ? "In that folder, run `perilune serve --watch`, and open http://127.0.0.1:8080."
                : "In that folder, `busted` runs its tests and `perilune serve` starts a server.");
    return PL_EXIT_OK;
}

static int version(int count, char **args)
{
    if (count == 1 && strcmp(args[0], "--lua") == 0)
        pl_version_print_lua();
    else if (count == 0)
        printf("perilune %s\n", PL_VERSION);
    else
        return usage_error("version", "takes no arguments");
    return PL_EXIT_OK;
}

static const struct command commands[] = {
    { "new", "perilune new DIR [--web]", "create a project with tables, a procedure, a trigger and tests",
      new_project },
    { "serve", "perilune serve [flags]", "run a server", serve },
    { "local", "perilune local [-port N] [-inMemory | -dbPath DIR] [-sharedDb] [flags]",
      "run a server for tests, in place of DynamoDB Local", local },
    { "cache", "perilune cache --origin URL [--origin-line HOST:PORT] [flags]",
      "run a cache in front of a server, a cluster or another DynamoDB endpoint", cache },
    { "shell", "perilune shell [--connect HOST:PORT,...] [--user ID] [-c COMMAND]... [--file FILE]",
      "send statements to a server, interactively or from a file", shell },
    { "top", "perilune top [--connect HOST:PORT,...] [--user ID] [--interval S] [--once]",
      "show live where the time and the disk space of a server or a cluster go", top },
    { "node",
      "perilune node list [--json] | lead NAME | remove NAME... | wait [--connect HOST:PORT,...] [--user ID]",
      "list the nodes of a cluster, choose the leader, remove a node, or wait until one may stop", node },
    { "ring",
      "perilune ring [wait | where TABLE KEY | move PARTITION GROUP | groups N|auto | pause | resume | on] "
      "[flags]",
      "show where a cluster keeps its data, or change how its ring spreads it", ring },
    { "region",
      "perilune region add | list | wait | verify | remove | pause | resume | rejoin | keep ... [flags]",
      "replicate tables between regions, watch them and compare them", region },
    { "export", "perilune export [--connect HOST:PORT | --data DIR] [flags] TABLE [FILE]",
      "write a table's items to a file", export_table },
    { "import", "perilune import [--connect HOST:PORT | --data DIR] [flags] TABLE [FILE]",
      "load rows from a file into a table", import_table },
    { "copy", "perilune copy --from URL --to URL [--follow | --verify] [flags] TABLE[=TARGET]...",
      "copy live tables between two DynamoDB endpoints, or compare them", pl_copy_main },
    { "backup", "perilune backup [--connect HOST:PORT | --data DIR] FOLDER",
      "save a consistent snapshot of the database", backup },
    { "restore",
      "perilune restore [--connect HOST:PORT --table NAME [--as NAME]] FOLDER [DATA] | --table NAME --at "
      "TIME --as NAME | ARCHIVE --key-file FILE [--at TIME] DATA",
      "restore a data directory or one table from a backup or an archive, or a table to an earlier time",
      restore },
    { "archive",
      "perilune archive run | list | verify | prune --key-file FILE [flags] s3://BUCKET/PREFIX | FOLDER",
      "copy every change to S3 or a folder, to restore any moment from there", archive },
    { "check", "perilune check [--cut-journal] DATA | --scripts DIR",
      "verify a backup, a data directory that is not in use, or Lua modules", check },
    { "upgrade", "perilune upgrade [--connect HOST:PORT,... | --data DIR] [--user ID]",
      "finish an upgrade: enable what this release adds, and give up the way back", upgrade },
    { "openapi", "perilune openapi --scripts DIR [--script-settings FILE]",
      "print an OpenAPI document for the procedures of Lua modules", pl_openapi_main },
    { "key", "perilune key new ID PERMISSION=NAMES... [--keys-file FILE]",
      "create an access key with the permissions read, write, call, replicate or admin", pl_key_main },
    { "secret", "perilune secret FILE",
      "create the secret file that the nodes of a cluster share, or an archive's key", secret },
    { "version", "perilune version [--lua]", "print the version", version },
    { "help", "perilune help [command]", "list the commands, or show the flags of one", help },
};

enum { COMMAND_COUNT = sizeof commands / sizeof commands[0] };

static const struct command *find_command(const char *name)
{
    for (int i = 0; i < COMMAND_COUNT; i++)
        if (strcmp(commands[i].name, name) == 0)
            return &commands[i];
    return NULL;
}

static void print_commands(const void *unused, FILE *out)
{
    (void)unused;
    fprintf(out, "perilune %s: a database server that you script in Lua\n\n", PL_VERSION);
    for (int i = 0; i < COMMAND_COUNT; i++)
        fprintf(out, "  perilune %-9s %s\n", commands[i].name, commands[i].summary);
}

static void print_command(const void *subject, FILE *out)
{
    const struct command *command = subject;

    fprintf(out, "%s\n%s\n", command->usage, command->summary);
    if (command->run == serve)
        pl_config_print_flags(out);
    else if (command->run == local)
        pl_local_command_line_print_flags(out);
    else if (command->run == cache)
        pl_config_print_cache_flags(out);
    else if (command->run == shell)
        pl_shell_print_flags(out);
    else if (command->run == top)
        pl_top_print_flags(out);
    else if (command->run == node)
        pl_nodes_print_flags(out);
    else if (command->run == ring)
        pl_ring_print_flags(out);
    else if (command->run == region)
        pl_regions_print_flags(out);
    else if (command->run == archive)
        pl_archive_print_flags(out);
    else if (command->run == upgrade)
        pl_upgrade_print_flags(out);
    else if (command->run == pl_copy_main)
        pl_copy_print_flags(out);
    else if (command->run == pl_key_main)
        pl_key_print_flags(out);
    else if (command->run == pl_openapi_main)
        pl_scripts_command_print_flags(out);
    else if (command->run == new_project)
        fprintf(out, "  %-36s %s\n", "--web", "begin with a live chat for browsers");
    else if (command->run == version)
        fprintf(out, "  %-36s %s\n", "--lua", "print the version of the Lua that runs the modules instead");
    else if (command->run == check)
        print_check_flags(out);
    else
        pl_transfer_print_flags(command->name, out);
    if (command->run == restore)
        pl_archive_print_restore_flags(out);
}

/* NULL: no command is like it. */
static const char *suggest_command(const char *name)
{
    static const struct {
        const char *word, *command;
    } synonyms[] = { { "init", "new" },    { "create", "new" },    { "start", "serve" }, { "run", "serve" },
                     { "cli", "shell" },   { "connect", "shell" }, { "repl", "shell" },  { "dump", "export" },
                     { "load", "import" }, { "cluster", "node" },  { "verify", "check" } };
    size_t nearest = strlen(name) / 3 + 1; /* typing errors are fewer */
    const char *found = NULL;

    for (size_t i = 0; i < sizeof synonyms / sizeof synonyms[0]; i++)
        if (strcmp(name, synonyms[i].word) == 0)
            return synonyms[i].command;
    for (int i = 0; i < COMMAND_COUNT; i++) {
        uint32_t distance = pl_text_distance(pl_str(name), pl_str(commands[i].name));

        if (distance < nearest) {
            nearest = distance;
            found = commands[i].name;
        }
    }
    return found;
}

static void print_suggestion(const char *name)
{
    const char *suggestion = suggest_command(name);

    if (suggestion != NULL)
        fprintf(stderr, "Did you mean `perilune %s`?\n", suggestion);
}

static int help(int count, char **args)
{
    const struct command *command = count > 0 ? find_command(args[0]) : NULL;

    if (count > 0 && command == NULL) {
        usage_error("help", "there is no such command");
        print_suggestion(args[0]);
        return PL_EXIT_USAGE;
    }
    pl_help_text_show(stdout, command != NULL ? print_command : print_commands, command);
    return PL_EXIT_OK;
}

static const char *without_dashes(const char *name)
{
    static const struct {
        const char *flag, *command;
    } flags[] = { { "--help", "help" }, { "-h", "help" }, { "--version", "version" }, { "-v", "version" } };

    for (size_t i = 0; i < sizeof flags / sizeof flags[0]; i++)
        if (strcmp(name, flags[i].flag) == 0)
            return flags[i].command;
    return name;
}

static bool asks_for_help(int count, char **args)
{
    for (int i = 0; i < count; i++)
        if (strcmp(args[i], "--help") == 0 || strcmp(args[i], "-h") == 0)
            return true;
    return false;
}

/* The image amazon/dynamodb-local has `java` as its entry point, so its commands are Java's arguments. */
static bool is_for_java(int count, char **args)
{
    for (int i = 0; i < count && args[0][0] == '-'; i++)
        if (strcmp(args[i], "-jar") == 0)
            return true;
    return false;
}

int main(int count, char **args)
{
    const struct command *command;

    pl_descriptors_occupy_standard();
    pl_process_end_on_signals();
    /* A disconnected client causes an error of its socket, and must not end the process. */
    signal(SIGPIPE, SIG_IGN);
    signal(SIGXFSZ, SIG_IGN); /* a limit on file sizes is reported like a full disk */
    if (count < 2) {
        pl_help_text_show(stderr, print_commands, NULL);
        return PL_EXIT_USAGE;
    }
    if (is_for_java(count - 1, args + 1))
        return local(count - 1, args + 1);
    command = find_command(without_dashes(args[1]));
    if (command == NULL) {
        fprintf(stderr, "perilune: there is no command '%s'\n", pl_config_shown(args[1]));
        print_suggestion(args[1]);
        fputc('\n', stderr);
        pl_help_text_show(stderr, print_commands, NULL);
        return PL_EXIT_USAGE;
    }
    if (asks_for_help(count - 2, args + 2))
        return help(1, (char *[]){ (char *)command->name });
    return command->run(count - 2, args + 2);
}
