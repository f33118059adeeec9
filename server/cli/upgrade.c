/* SPDX-License-Identifier: MIT */
#include "cli/upgrade.h"

#include "base/config_file.h"
#include "cli/transfer/database.h"

enum { EXIT_FAILED = 1, EXIT_USAGE = 2 };
enum { DATA = PL_FLAG_OWN };

static const struct pl_flag flags[] = {
    PL_CONNECT_FLAGS("the server, or nodes of a cluster", ""),
    [DATA] = { "--data", "DIR", "use a data directory that no server has open", 0 },
    { 0 },
};

void pl_upgrade_print_flags(FILE *out)
{
    pl_flag_print(flags, 0, 24, out);
}

static int read_arguments(struct pl_database_options *options, int count, char **args, struct pl_reason *why)
{
    struct pl_flag_reader reader = {
        .flags = flags, .connect = &options->connect, .count = count, .args = args
    };
    bool names_server = false;

    for (int i = 0; i < count; i++) {
        int rc = pl_flag_read(&reader, &i, why);

        if (rc == PL_ENOTFOUND)
            return pl_reason_set(why, PL_EINVALID, "expected --connect, --user or --data, found %s",
                                 pl_config_shown(args[i]));
        if (rc != 0)
            return rc;
        if (reader.row == DATA)
            options->directory.path = reader.value;
        else
            names_server = true;
    }
    if (names_server && options->directory.path != NULL)
        return pl_reason_set(why, PL_EINVALID, "give either --data or the flags of a connection");
    return 0;
}

static int upgrade(struct pl_database *db, struct pl_reason *why)
{
    struct pl_reply_line reply = { 0 };
    int rc = pl_database_ask(db, &reply, why, "UPGRADE");

    if (rc != 0)
        return rc;
    puts(pl_bytes_equal(pl_bytes_trim(reply.text), pl_str("{\"enabled\":[]}"))
             ? "OK: the database already has all that release " PL_VERSION " adds."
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
    int rc = read_arguments(&options, arg_count, args, &why), code = rc != 0 ? EXIT_USAGE : EXIT_FAILED;

    if (rc == 0) {
        rc = pl_database_open(&db, &options, &why);
        if (rc == 0)
            rc = upgrade(&db, &why);
        pl_database_close(&db);
    }
    if (rc == 0)
        return 0;
    fprintf(stderr, "perilune upgrade: %s\n", pl_reason_text(&why, rc));
    return code;
}
