/* SPDX-License-Identifier: MIT */
#include "shell/ring.h"

#include "base/experimental.h"
#include "shell/admin.h"
#include "shell/flag.h"

#include <cjson/cJSON.h>

enum { EXIT_FAILED = 1, EXIT_USAGE = 2 };

struct command {
    struct pl_admin admin;
    bool turns_on, json;
};

void pl_ring_print_flags(FILE *out)
{
    pl_admin_print_flags(out);
    fprintf(out, "  %-24s %s\n", "--json", "print the ring as JSON");
}

static int read_arguments(struct command *command, int count, char **args, struct pl_reason *why)
{
    command->turns_on = count > 0 && strcmp(args[0], "on") == 0;
    for (int i = command->turns_on; i < count; i++) {
        bool is_connect = pl_flag_is(args[i], "--connect");
        const char *value;

        if (strcmp(args[i], "--json") == 0)
            command->json = true;
        else if (!is_connect && !pl_flag_is(args[i], "--user"))
            return pl_reason_set(why, PL_EINVALID, "expected %s--connect, --user or --json, found %s",
                                 i == 0 ? "on, " : "", args[i]);
        else if ((value = pl_flag_take_value(count, args, &i)) == NULL)
            return pl_reason_set(why, PL_EINVALID, "a value is missing after %s", args[i]);
        else
            *(is_connect ? &command->admin.addresses : &command->admin.user) = value;
    }
    return 0;
}

static const char *text_of(const cJSON *ring, const char *name)
{
    return cJSON_GetStringValue(cJSON_GetObjectItem(ring, name));
}

static void print_names(const char *title, const cJSON *names)
{
    const cJSON *name;

    printf("  %-10s", title);
    cJSON_ArrayForEach(name, names) printf(" %s", cJSON_IsString(name) ? name->valuestring : "?");
    putchar('\n');
}

static void print_ring(const cJSON *ring)
{
    int count = cJSON_GetArraySize(cJSON_GetObjectItem(ring, "nodes"));

    printf("The ring is on: %d %s, and %.0f partitions in one group.\n", count, count == 1 ? "node" : "nodes",
           cJSON_GetNumberValue(cJSON_GetObjectItem(ring, "partitions")));
    printf("  %-10s %s\n", "leader", text_of(ring, "leader") != NULL ? text_of(ring, "leader") : "none");
    print_names("replicas", cJSON_GetObjectItem(ring, "holders"));
    print_names("voters", cJSON_GetObjectItem(ring, "voters"));
    printf("  %-10s %s\n", "next step", text_of(ring, "step") != NULL ? text_of(ring, "step") : "none");
}

static void print_off(const cJSON *ring)
{
    if (!cJSON_HasObjectItem(ring, "prepared")) {
        puts("The ring is off: every node has all data. In a cluster, perilune ring on turns it on.");
        return;
    }
    puts("The ring is off, because perilune ring on was interrupted: run it again.\n"
         "Older releases can no longer open the directories of these nodes:");
    print_names("prepared", cJSON_GetObjectItem(ring, "prepared"));
}

static int show(struct command *command, struct pl_reason *why)
{
    cJSON *ring = NULL;
    char *text;
    int rc = pl_admin_ask(&command->admin, "RING", &ring, why);

    if (rc != 0)
        return rc;
    if (command->json) {
        text = cJSON_PrintUnformatted(ring);
        rc = text == NULL || puts(text) == EOF ? PL_EIO : 0;
        cJSON_free(text);
    } else if (cJSON_HasObjectItem(ring, "version")) {
        print_ring(ring);
    } else {
        print_off(ring);
    }
    cJSON_Delete(ring);
    return rc;
}

static int turn_on(struct command *command, struct pl_reason *why)
{
    const char *unknown = pl_error_code(PL_ESYNTAX);
    int rc;

    if (!pl_ring_is_allowed())
        return pl_reason_set(why, PL_EINVALID, "%s", PL_RING_EXPERIMENTAL);
    rc = pl_admin_ask(&command->admin, "RING ON EXPERIMENTAL", NULL, why);
    if (rc != 0 && strncmp(why->text, unknown, strlen(unknown)) == 0)
        return pl_reason_set(why, rc,
                             "the node that was asked runs an older release: upgrade all nodes first");
    if (rc != 0 || command->json)
        return rc != 0 ? rc : show(command, why);
    puts("OK: the ring is on. Older releases cannot open these directories any more.");
    return 0;
}

int pl_ring_main(int arg_count, char **args, pl_shell_secret_fn configured)
{
    struct command command = { .admin.addresses = PL_ADMIN_ADDRESS };
    struct pl_reason why = { { 0 } };
    int rc = read_arguments(&command, arg_count, args, &why), code = rc != 0 ? EXIT_USAGE : EXIT_FAILED;

    if (rc == 0)
        rc = pl_admin_open(&command.admin, configured, &why);
    if (rc == 0)
        rc = command.turns_on ? turn_on(&command, &why) : show(&command, &why);
    pl_admin_close(&command.admin);
    if (rc == 0)
        return 0;
    fprintf(stderr, "perilune ring: %s\n", pl_reason_text(&why, rc));
    return code;
}
