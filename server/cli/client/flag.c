/* SPDX-License-Identifier: MIT */
#include "cli/client/flag.h"

static bool belongs_to(const struct pl_flag *flag, unsigned command)
{
    return flag->only == 0 || (flag->only & command) != 0;
}

static int find_row(const struct pl_flag_reader *reader, struct pl_bytes name)
{
    for (const struct pl_flag *flag = reader->flags; flag->name != NULL; flag++)
        if (belongs_to(flag, reader->command) && pl_bytes_equal(name, pl_str(flag->name)))
            return (int)(flag - reader->flags);
    return -1;
}

static void set_connect_option(struct pl_connect_options *options, int row, const char *value)
{
    if (row == PL_FLAG_CONNECT)
        options->addresses = value;
    else if (row == PL_FLAG_USER)
        options->user = value;
    else if (row == PL_FLAG_TLS_CA)
        options->authorities_path = value;
    options->uses_tls = options->uses_tls || row == PL_FLAG_TLS || row == PL_FLAG_TLS_CA;
}

int pl_flag_read(struct pl_flag_reader *reader, int *at, struct pl_reason *why)
{
    const char *arg = reader->args[*at];
    size_t len = strcspn(arg, "=");
    bool is_switch;

    reader->value = "";
    reader->row = find_row(reader, pl_bytes(arg, len));
    is_switch = reader->row >= 0 && reader->flags[reader->row].argument[0] == '\0';
    if (reader->row < 0 || (is_switch && arg[len] == '='))
        return PL_ENOTFOUND;
    if (arg[len] == '=')
        reader->value = arg + len + 1;
    else if (!is_switch && *at + 1 == reader->count)
        return pl_reason_set(why, PL_EINVALID, "a value is missing after %s", arg);
    else if (!is_switch)
        reader->value = reader->args[++*at];
    if (reader->connect != NULL)
        set_connect_option(reader->connect, reader->row, reader->value);
    return 0;
}

void pl_flag_print(const struct pl_flag *flags, unsigned command, int width, FILE *out)
{
    for (const struct pl_flag *flag = flags; flag->name != NULL; flag++)
        if (flag->help != NULL && belongs_to(flag, command))
            fprintf(out, "  %s %-*s %s\n", flag->name, width - 1 - (int)strlen(flag->name), flag->argument,
                    flag->help);
}
