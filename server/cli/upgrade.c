/* SPDX-License-Identifier: MIT */
#include "cli/upgrade.h"

#include "base/config_file.h"
#include "cli/transfer/database.h"
#include "model/json/tree.h"

#include <string.h>
#include <unistd.h>

enum { EXIT_FAILED = 1, EXIT_USAGE = 2 };
enum { DATA = PL_FLAG_OWN, YES };

static const struct pl_flag flags[] = {
    PL_CONNECT_FLAGS("the server, or nodes of a cluster", ""),
    [DATA] = { "--data", "DIR", "use a data directory that no server has open", 0 },
    [YES] = { "--yes", "", "go on without asking if modules compare values with perilune.null", 0 },
    { 0 },
};

void pl_upgrade_print_flags(FILE *out)
{
    pl_flag_print(flags, 0, 24, out);
}

static int read_arguments(struct pl_database_options *options, bool *is_confirmed, int count, char **args,
                          struct pl_reason *why)
{
    struct pl_flag_reader reader = {
        .flags = flags, .connect = &options->connect, .count = count, .args = args
    };
    bool names_server = false;

    for (int i = 0; i < count; i++) {
        int rc = pl_flag_read(&reader, &i, why);

        if (rc == PL_ENOTFOUND)
            return pl_reason_set(why, PL_EINVALID, "expected --connect, --user, --data or --yes, found %s",
                                 pl_config_shown(args[i]));
        if (rc != 0)
            return rc;
        if (reader.row == DATA)
            options->directory.path = reader.value;
        else if (reader.row == YES)
            *is_confirmed = true;
        else
            names_server = true;
    }
    if (names_server && options->directory.path != NULL)
        return pl_reason_set(why, PL_EINVALID, "give either --data or the flags of a connection");
    return 0;
}

/* Print the lines of the modules whose meaning the upgrade may change, and return their number. */
static int list_changed_lines(struct pl_database *db, struct pl_reason *why)
{
    struct pl_reply_line reply = { 0 };
    int count = 0, rc = pl_database_ask(db, &reply, why, "PROBLEMS");

    for (; rc == 0 && reply.kind == PL_REPLY_ROW; rc = pl_database_receive(db, &reply, why)) {
        cJSON *row = cJSON_ParseWithLength(reply.text.data, reply.text.len);

        if (row == NULL)
            return pl_reason_set(why, PL_ESYNTAX, "the reply to PROBLEMS cannot be read");
        if (strcmp(pl_json_get_text(row, "kind", ""), "upgrade") == 0) {
            puts(pl_json_get_text(row, "error", ""));
            count++;
        }
        cJSON_Delete(row);
    }
    return rc != 0 ? rc : count;
}

static int confirm(struct pl_database *db, bool is_confirmed, struct pl_reason *why)
{
    char answer[8] = "";
    int count = list_changed_lines(db, why);

    fflush(stdout);
    if (count <= 0 || is_confirmed)
        return count < 0 ? count : 0;
    if (isatty(STDIN_FILENO)) {
        fputs("Are these lines right for an attribute that is nil? [y/N] ", stderr);
        if (fgets(answer, sizeof answer, stdin) != NULL && (answer[0] == 'y' || answer[0] == 'Y'))
            return 0;
    }
    return pl_reason_set(why, PL_EINVALID, "nothing was changed: check these lines, and then pass --yes");
}

static bool is_older(const cJSON *json, const char *field)
{
    return strverscmp(pl_json_get_text(json, field, PL_VERSION), PL_VERSION) < 0;
}

/* A server or a leader of an older release also answers UPGRADE with OK, once it has enabled what it knows. */
static int check_releases(struct pl_database *db, const char *verb, struct pl_reason *why)
{
    struct pl_reply_line reply = { 0 };
    int rc = pl_database_ask(db, &reply, why, "%s", verb);
    bool has_older;
    cJSON *json, *node;

    if (rc != 0)
        return rc;
    json = cJSON_ParseWithLength(reply.text.data, reply.text.len);
    if (json == NULL)
        return pl_reason_set(why, PL_ESYNTAX, "the reply to %s cannot be read", verb);
    has_older = is_older(json, "version");
    cJSON_ArrayForEach(node, json) has_older = has_older || is_older(node, "release");
    cJSON_Delete(json);
    return !has_older ? 0
                      : pl_reason_set(why, PL_EINVALID,
                                      "a node runs an older release: install this one on all nodes, and "
                                      "restart them. perilune node list shows their releases");
}

static int upgrade(struct pl_database *db, bool is_remote, struct pl_reason *why)
{
    struct pl_reply_line reply = { 0 };
    int rc = pl_database_ask(db, &reply, why, "UPGRADE");
    bool had_all;

    if (rc != 0)
        return rc;
    had_all = pl_bytes_equal(pl_bytes_trim(reply.text), pl_str("{\"enabled\":[]}"));
    if (is_remote &&
        ((rc = check_releases(db, "HELLO", why)) != 0 || (rc = check_releases(db, "NODES", why)) != 0))
        return rc;
    puts(had_all ? "OK: the database already has all that release " PL_VERSION " adds."
                 : "OK: the database has all that release " PL_VERSION
                   " adds. The way back is closed: older releases can no "
                   "longer open its data, or restore its new backups.");
    return 0;
}

int pl_upgrade_main(int arg_count, char **args, pl_shell_secret_fn configured)
{
    struct pl_database_options options = { .directory.writes = true,
                                           .connect.addresses = PL_CONNECT_ADDRESS,
                                           .find_secret = configured };
    struct pl_reason why = { { 0 } };
    struct pl_database db;
    bool is_confirmed = false;
    int rc = read_arguments(&options, &is_confirmed, arg_count, args, &why),
        code = rc != 0 ? EXIT_USAGE : EXIT_FAILED;

    if (rc == 0) {
        rc = pl_database_open(&db, &options, &why);
        if (rc == 0 && options.directory.path == NULL) /* no modules are loaded for a directory */
            rc = confirm(&db, is_confirmed, &why);
        if (rc == 0)
            rc = upgrade(&db, options.directory.path == NULL, &why);
        pl_database_close(&db);
    }
    if (rc == 0)
        return 0;
    fprintf(stderr, "perilune upgrade: %s\n", pl_reason_text(&why, rc));
    return code;
}
