/* SPDX-License-Identifier: MIT */
#include "cli/scripts_command.h"

#include "cli/client/flag.h"
#include "engine/script/modules/pack.h"
#include "node/replica/driver.h"
#include "node/script_folder.h"

enum { SCRIPTS, SETTINGS, FLAG_COUNT };

static const struct pl_flag flags[] = {
    [SCRIPTS] = { "--scripts", "DIR", "the folder of the Lua modules", 0 },
    [SETTINGS] = { "--script-settings", "FILE", "the settings that they read while loading", 0 },
    { 0 },
};

struct command {
    const char *paths[FLAG_COUNT]; /* NULL: the flag is absent */
    int (*use)(const struct pl_script *script, struct pl_reason *why);
    int rc;
    struct pl_reason *why;
};

void pl_scripts_command_print_flags(FILE *out)
{
    pl_flag_print(flags, 0, 36, out);
}

static void *load_and_use(void *state)
{
    struct command *command = state;
    struct pl_script_limits limits = { .counts_cpu_time = true };
    struct pl_script *script = NULL;
    struct pl_buf packed = { 0 };
    int rc = pl_script_settings_new(&limits.settings);

    if (rc == 0)
        rc = pl_script_settings_read(limits.settings, command->paths[SETTINGS], command->why);
    if (rc == 0)
        rc = pl_script_folder_pack(command->paths[SCRIPTS], &packed, command->why);
    if (rc == 0)
        rc = pl_pack_load(pl_buf_view(&packed), &limits, pl_clock_system(), NULL, &script, command->why);
    if (rc == PL_ECONFIG)
        pl_script_folder_explain(command->paths[SCRIPTS], command->why);
    command->rc = rc != 0 ? rc : command->use(script, command->why);
    pl_script_free(script);
    pl_script_settings_free(limits.settings);
    pl_buf_deinit(&packed);
    return NULL;
}

int pl_scripts_command_run(int count, char **args,
                           int (*use)(const struct pl_script *script, struct pl_reason *why),
                           struct pl_reason *why)
{
    struct pl_flag_reader reader = { .flags = flags, .count = count, .args = args };
    struct command command = { .use = use, .rc = PL_ENOMEM, .why = why };
    pthread_t thread;
    int i = 0;

    for (; i < count && pl_flag_read(&reader, &i, NULL) == 0; i++)
        command.paths[reader.row] = reader.value;
    if (i < count || command.paths[SCRIPTS] == NULL)
        return PL_SCRIPTS_COMMAND_USAGE;
    if (pl_driver_thread(&thread, "pl-scripts", load_and_use, &command) == 0)
        pthread_join(thread, NULL);
    return command.rc;
}
