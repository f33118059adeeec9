/* SPDX-License-Identifier: MIT */
#include "cli/cluster/nodes.h"

#include "base/config_file.h"
#include "base/machine.h"
#include "base/text.h"
#include "cli/cluster/admin.h"
#include "cli/shell/shell.h"
#include "model/matched_words.h"
#include "protocol/line/line_reply.h"
#include "protocol/line/verdict.h"

#include <cjson/cJSON.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { EXIT_FAILED = 1, EXIT_USAGE = 2 };
enum {
    TIMEOUT_S = 300,     /* also in the help */
    PATIENCE_MS = 30000, /* of a drain, with a cluster that does not answer */
    RETRY_MS = 250,
};

struct nodes {
    const char *verb, *name; /* LEAD or REMOVE, and of which node; NULL: list or wait */
    struct pl_admin admin;
    const char **names; /* all that were given; the array is owned */
    int name_count;
    bool json, waits, removes, if_present;
    unsigned long timeout_s;
};

/* ---- asking ----------------------------------------------------------------------------------------- */

/* The reply to NODES; the caller's. PL_ENOTFOUND: it is a single server. */
static int ask_for_nodes(struct nodes *nodes, cJSON **out, struct pl_reason *why)
{
    cJSON *all = NULL;
    int rc = pl_admin_ask(&nodes->admin, "NODE LIST", &all, why);

    if (rc == PL_EINVALID) /* a cache has refused it */
        rc = pl_admin_ask(&nodes->admin, "NODES", &all, why);
    if (rc == 0 && !cJSON_IsArray(all))
        rc = pl_reason_set(why, PL_ESYNTAX, "the reply to NODES is not a list");
    if (rc == 0 && pl_admin_is(cJSON_GetArrayItem(all, 0), "state", "alone"))
        rc = pl_reason_set(why, PL_ENOTFOUND, "this server is in no cluster: it was started without --peer");
    if (rc == 0)
        *out = all;
    else
        cJSON_Delete(all);
    return rc;
}

/* ---- what follows from it --------------------------------------------------------------------------- */

/* How far each is behind the one that leads, in entries of the log. */
static void add_lag(cJSON *all)
{
    double newest = 0;

    for (cJSON *row = all->child; row != NULL; row = row->next)
        if (pl_admin_is(row, "role", "leader"))
            newest = pl_admin_number(row, "applied");
    for (cJSON *row = all->child; row != NULL && newest > 0; row = row->next)
        if (cJSON_HasObjectItem(row, "applied"))
            cJSON_AddNumberToObject(
                row, "entries_behind",
                newest > pl_admin_number(row, "applied") ? newest - pl_admin_number(row, "applied") : 0);
}

/* ---- waiting ----------------------------------------------------------------------------------------- */

static int check_once(struct nodes *nodes, struct pl_reason *why)
{
    cJSON *all = NULL;
    char verdict[1024];
    int rc = ask_for_nodes(nodes, &all, why);

    if (rc == 0 && !pl_verdict_judge(all, verdict, sizeof verdict))
        rc = pl_reason_set(why, PL_EINVALID, "%s", verdict);
    cJSON_Delete(all);
    return rc != 0 ? rc : pl_admin_ask(&nodes->admin, "NODE CHECK", NULL, why);
}

static int wait_until_safe(struct nodes *nodes, struct pl_reason *why)
{
    uint64_t began_ms = pl_machine_uptime_ms();

    if (nodes->timeout_s > 0)
        pl_admin_set_deadline(&nodes->admin, "node", nodes->timeout_s);
    for (;;) {
        struct pl_reason last = { { 0 } };
        int rc = check_once(nodes, &last);

        if (rc == 0 || rc == PL_ENOTFOUND || pl_admin_is_refused(&nodes->admin, rc, &last))
            return pl_reason_set(why, rc, "%s", last.text);
        if (pl_machine_uptime_ms() - began_ms >= nodes->timeout_s * 1000)
            return pl_reason_set(why, rc, "timed out after %lu s: %s", nodes->timeout_s,
                                 pl_reason_text(&last, rc));
        usleep(RETRY_MS * 1000);
    }
}

/* ---- showing ---------------------------------------------------------------------------------------- */

/* "2 ms", "1.4 s" */
static void add_time(char *text, size_t size, double ms)
{
    pl_admin_append(text, size, ms < 1000 ? "%.0f ms" : "%.1f s", ms < 1000 ? ms : ms / 1000);
}

static void describe_lead_wait(const cJSON *row, char *out, size_t size)
{
    double losses = pl_admin_number(row, "lead_losses");

    if (losses > 1)
        pl_admin_append(out, size, "lost the lead %.0f times", losses);
    else
        pl_admin_append(out, size, "lost the lead");
    pl_admin_append(out, size, ", waits %.0f s", pl_admin_number(row, "lead_wait_ms") / 1000);
}

/* What is wrong with a node, how far it is with the copy, or how long ago the others had what it has now. */
static void describe_lag(const cJSON *all, const cJSON *row, char *out, size_t size)
{
    char bytes[PL_TEXT_SIZE_MAX];
    const char *leader = "";

    for (const cJSON *other = all->child; other != NULL; other = other->next)
        if (pl_admin_is(other, "role", "leader"))
            leader = pl_admin_text(other, "node");
    out[0] = '\0';
    if (cJSON_HasObjectItem(row, "damaged")) {
        pl_admin_append(out, size, "damaged");
    } else if (cJSON_HasObjectItem(row, "lacks_modules")) {
        pl_admin_append(out, size, "cannot load the Lua modules");
    } else if (cJSON_HasObjectItem(row, "copied_percent")) {
        pl_text_size(bytes, pl_admin_number(row, "copy_bytes"));
        if (cJSON_HasObjectItem(row, "copy_bytes"))
            pl_admin_append(out, size, "%s from %s: ", bytes, leader);
        pl_admin_append(out, size, "%.0f %%", pl_admin_number(row, "copied_percent"));
        if (cJSON_HasObjectItem(row, "copy_left_ms"))
            pl_admin_append(out, size, ", %.0f s left", pl_admin_number(row, "copy_left_ms") / 1000);
    } else if (cJSON_HasObjectItem(row, "lead_wait_ms")) {
        describe_lead_wait(row, out, size);
    } else if (pl_admin_number(row, "behind_ms") > 0) {
        add_time(out, size, pl_admin_number(row, "behind_ms"));
        pl_admin_append(out, size, " behind");
    }
}

struct widths {
    int name, zone, state, lag, count, size;
};

static bool is_spread(const cJSON *all)
{
    return cJSON_HasObjectItem(all->child, "votes_in");
}

/* With several groups a node has many roles, so the partitions are counted instead. */
static void print_role(const cJSON *all, const cJSON *row, const struct widths *widths)
{
    char size[PL_TEXT_SIZE_MAX];

    pl_text_size(size, pl_admin_number(row, "bytes"));
    if (is_spread(all))
        printf("leads %*.0f  holds %*.0f  %*s", widths->count, pl_admin_number(row, "leads"), widths->count,
               pl_admin_number(row, "partitions"), widths->size, size);
    else
        printf("%-8s", pl_admin_text(row, "role"));
}

static void print_row(const cJSON *all, const cJSON *row, const struct widths *widths)
{
    char lag[128], room[64] = "";

    describe_lag(all, row, lag, sizeof lag);
    if (cJSON_HasObjectItem(row, "full"))
        snprintf(room, sizeof room, "disk full");
    else if (pl_admin_number(row, "disk_free_bytes") > 0)
        snprintf(room, sizeof room, "%.1f GB free", pl_admin_number(row, "disk_free_bytes") / 1e9);
    printf("  %-*s  %-*s  ", widths->name, pl_admin_text(row, "node"), widths->zone,
           pl_admin_text(row, "zone"));
    print_role(all, row, widths);
    printf("  %-*s  %-*s  %-13s  %s\n", widths->state, pl_admin_text(row, "state"), widths->lag, lag, room,
           pl_admin_text(row, "release"));
}

static void widen(int *width, const char *text)
{
    int len = (int)strlen(text);

    *width = len > *width ? len : *width;
}

static void print_advice(const cJSON *all, const char *indent)
{
    for (const cJSON *row = all->child; row != NULL; row = row->next)
        if (pl_verdict_holds_all_alone(all, row))
            printf("%s%s is alone in zone %s, so it holds all data. Add a node there.\n", indent,
                   pl_admin_text(row, "node"), pl_admin_text(row, "zone"));
}

static void print_text(const cJSON *all)
{
    struct widths widths = { .state = 7, .lag = 12 };
    char text[1024];
    int count = 0;

    for (const cJSON *row = all->child; row != NULL; row = row->next) {
        count += !pl_admin_is(row, "state", "gone");
        widen(&widths.name, pl_admin_text(row, "node"));
        widen(&widths.zone, pl_admin_text(row, "zone"));
        widen(&widths.state, pl_admin_text(row, "state"));
        snprintf(text, sizeof text, "%.0f", pl_admin_number(row, "partitions"));
        widen(&widths.count, text);
        pl_text_size(text, pl_admin_number(row, "bytes"));
        widen(&widths.size, text);
        describe_lag(all, row, text, sizeof text);
        widen(&widths.lag, text);
    }
    for (const cJSON *row = all->child; row != NULL; row = row->next)
        print_row(all, row, &widths);
    pl_verdict_judge(all, text, sizeof text);
    printf("  %d %s", count, count == 1 ? "node" : "nodes");
    if (is_spread(all) && pl_verdict_count_zones(all) > 1)
        printf(" in %d zones", pl_verdict_count_zones(all));
    printf(": %s.\n", text);
    if (pl_verdict_lacks_majority(all))
        puts("  If the missing nodes are lost for good, new ones cannot replace them. Keep the remaining "
             "directories,\n"
             "  and follow \"Restoring a cluster\" in backup.md of the manual.");
    print_advice(all, "  ");
}

static int print_json(const cJSON *all)
{
    cJSON *whole = cJSON_CreateObject();
    char *text, writes[1024];

    pl_verdict_judge(all, writes, sizeof writes);
    cJSON_AddItemReferenceToObject(whole, "nodes", (cJSON *)all);
    cJSON_AddStringToObject(whole, "writes", writes);
    text = cJSON_PrintUnformatted(whole);
    if (text != NULL)
        puts(text);
    cJSON_free(text);
    cJSON_Delete(whole);
    return text == NULL ? EXIT_FAILED : 0;
}

/* Takes the list. */
static int show(const struct nodes *nodes, cJSON *all)
{
    int rc = 0;

    pl_verdict_sort(all);
    add_lag(all);
    if (nodes->json)
        rc = print_json(all);
    else
        print_text(all);
    cJSON_Delete(all);
    return rc;
}

/* ---- arguments -------------------------------------------------------------------------------------- */

static int wrong_arguments(const char *sentence, const char *found)
{
    fprintf(stderr, "perilune node: %s%s\n", sentence, pl_config_shown(found));
    return EXIT_USAGE;
}

enum { JSON = PL_FLAG_OWN, TIMEOUT, IF_PRESENT };
enum { LIST = 1, WAIT = 2, REMOVE = 4 };

static const struct pl_flag flags[] = {
    PL_ADMIN_FLAGS,
    [JSON] = { "--json", "", "print the list as JSON", LIST },
    [TIMEOUT] = { "--timeout", "S", "seconds after which wait gives up; 0 checks once [300]", WAIT },
    [IF_PRESENT] = { "--if-present", "", "let remove skip the names that the cluster does not have", REMOVE },
    { 0 },
};

void pl_nodes_print_flags(FILE *out)
{
    pl_flag_print(flags, LIST | WAIT | REMOVE, 24, out);
}

static int add_name(struct nodes *nodes, const char *action, const char *name)
{
    if (name[0] == '\0' || strncmp(name, "--", 2) == 0 || strpbrk(name, " \t\r\n;") != NULL)
        return wrong_arguments("expected a node's name after ", action);
    nodes->name = nodes->names[nodes->name_count++] = name;
    return 0;
}

static int read_action(struct nodes *nodes, int count, char **args)
{
    const char *action = count == 0 ? "" : args[0];

    nodes->waits = strcmp(action, "wait") == 0;
    if (nodes->waits || strcmp(action, "list") == 0)
        return 0;
    nodes->verb = strcmp(action, "lead") == 0 ? "LEAD" : strcmp(action, "remove") == 0 ? "REMOVE" : NULL;
    if (nodes->verb == NULL)
        return wrong_arguments("expected: perilune node list | lead NAME | remove NAME | wait", "");
    nodes->removes = strcmp(action, "remove") == 0;
    return nodes->removes ? 0 : add_name(nodes, action, count > 1 ? args[1] : "");
}

static int read_arguments(struct nodes *nodes, int count, char **args)
{
    struct pl_flag_reader reader = {
        .flags = flags, .connect = &nodes->admin.options, .count = count, .args = args
    };

    if (read_action(nodes, count, args) != 0)
        return EXIT_USAGE;
    reader.command = nodes->waits ? WAIT : nodes->verb == NULL ? LIST : nodes->removes ? REMOVE : 0;
    for (int i = 1 + nodes->name_count; i < count; i++) {
        struct pl_reason why;
        int rc = pl_flag_read(&reader, &i, &why);

        if (rc == PL_ENOTFOUND && nodes->removes && (nodes->name_count == 0 || args[i][0] != '-')) {
            if (add_name(nodes, args[0], args[i]) != 0)
                return EXIT_USAGE;
            continue;
        }
        if (rc == PL_ENOTFOUND)
            return wrong_arguments(nodes->waits ? "expected --connect, --user or --timeout, found "
                                                : "expected --connect, --user, or --json after list, found ",
                                   args[i]);
        if (rc == 0 && reader.row == TIMEOUT)
            rc = pl_admin_read_seconds(reader.value, &nodes->timeout_s, &why);
        if (rc != 0)
            return wrong_arguments(why.text, "");
        nodes->json = nodes->json || reader.row == JSON;
        nodes->if_present = nodes->if_present || reader.row == IF_PRESENT;
    }
    return nodes->removes && nodes->name_count == 0 ? add_name(nodes, args[0], "") : 0;
}

static int fail(const struct pl_reason *why, int rc)
{
    fprintf(stderr, "perilune node: %s\n", pl_reason_text(why, rc));
    return EXIT_FAILED;
}

static bool is_ring(struct nodes *nodes)
{
    cJSON *ring = NULL;
    bool is_on =
        pl_admin_ask(&nodes->admin, "RING", &ring, NULL) == 0 && cJSON_HasObjectItem(ring, "version");

    cJSON_Delete(ring);
    return is_on;
}

static const cJSON *find_row(const cJSON *all, const char *name)
{
    const cJSON *row = all->child;

    while (row != NULL && !pl_admin_is(row, "node", name))
        row = row->next;
    return row;
}

static bool is_listed(struct nodes *nodes)
{
    cJSON *all = NULL;
    bool found = ask_for_nodes(nodes, &all, NULL) == 0 && find_row(all, nodes->name) != NULL;

    cJSON_Delete(all);
    return found;
}

/* A failover, or a connection that was lost. */
static bool may_pass(int rc, const struct pl_reason *why)
{
    return (rc != PL_EINVALID && rc != PL_EMISMATCH) || pl_admin_has_code(why, PL_ENOTLEADER) ||
           pl_admin_has_code(why, PL_EUNSURE) || pl_admin_has_code(why, PL_ECLOSED);
}

/*
 * A drain takes as long as a copy of the data. The server answers every 15 s, and is asked again. The leader may change
 * meanwhile, and the next one does not know a node whose drain has ended.
 */
static int drain(struct nodes *nodes, struct pl_reason *why)
{
    bool may_be_gone = nodes->if_present || nodes->name_count > 1 || is_listed(nodes);
    uint64_t heard_ms = pl_machine_uptime_ms();
    struct pl_admin_stall stall = { 0 };
    char statement[256];

    snprintf(statement, sizeof statement, "NODE REMOVE %.200s", nodes->name);
    for (;;) {
        int rc = pl_admin_ask(&nodes->admin, statement, NULL, why);
        const char *progress = rc == 0 ? NULL : strstr(why->text, PL_WORDS_DRAINING);

        if (rc == 0 || (may_be_gone && pl_admin_has_code(why, PL_ENOTFOUND)))
            return 0;
        if (progress != NULL) {
            const char *step = strstr(progress, ": "); /* the size before it changes with clients' writes */

            puts(progress);
            fflush(stdout);
            heard_ms = pl_machine_uptime_ms();
            if (pl_admin_check_stall(&stall, step != NULL ? step + 2 : progress, heard_ms, why) != 0)
                return PL_EINVALID;
        } else if (!may_pass(rc, why) || pl_machine_uptime_ms() - heard_ms >= PATIENCE_MS) {
            return rc;
        } else {
            usleep(RETRY_MS * 1000);
        }
    }
}

/* A removal cannot be cancelled, so a misspelt name must be found before the first one. The node that answers goes last. */
static int prepare_names(struct nodes *nodes, struct pl_reason *why)
{
    cJSON *all = NULL;
    int rc = ask_for_nodes(nodes, &all, why), last = nodes->name_count - 1;

    for (int i = last; i >= 0 && rc == 0; i--) {
        const char *name = nodes->names[i];
        const cJSON *row = find_row(all, name);

        if (row == NULL && !nodes->if_present)
            rc = pl_reason_set(why, PL_ENOTFOUND, "the cluster has no node %s, so none was removed",
                               pl_config_shown(name));
        if (cJSON_IsTrue(cJSON_GetObjectItem(row, "self"))) {
            nodes->names[i] = nodes->names[last];
            nodes->names[last] = name;
        }
    }
    cJSON_Delete(all);
    return rc;
}

static int drain_all(struct nodes *nodes, struct pl_reason *why)
{
    int rc = nodes->name_count > 1 ? prepare_names(nodes, why) : 0;

    for (int i = 0; i < nodes->name_count && rc == 0; i++) {
        nodes->name = nodes->names[i];
        rc = drain(nodes, why);
        if (rc == 0 && nodes->name_count > 1) {
            printf("%s is not in the cluster any more\n", nodes->name);
            fflush(stdout);
        }
    }
    return rc;
}

/* As one statement of the shell, which waits while nobody leads. */
static int run_command(const struct nodes *nodes, pl_shell_secret_fn configured)
{
    const struct pl_connect_options *options = &nodes->admin.options;
    char statement[256];
    const char *args[9] = { "-c", statement, "--connect", options->addresses };
    int count = 4;

    snprintf(statement, sizeof statement, "NODE %s %.200s", nodes->verb, nodes->name);
    if (options->user != NULL) {
        args[count++] = "--user";
        args[count++] = options->user;
    }
    if (options->uses_tls)
        args[count++] = "--tls";
    if (options->authorities_path != NULL) {
        args[count++] = "--tls-ca";
        args[count++] = options->authorities_path;
    }
    return pl_shell_main(count, (char **)args, configured);
}

static int run(struct nodes *nodes, pl_shell_secret_fn configured)
{
    struct pl_reason why = { { 0 } };
    cJSON *all = NULL;
    int rc = pl_admin_open(&nodes->admin, configured, &why);

    if (rc != 0)
        return fail(&why, rc);
    if (nodes->name_count == 1 && !nodes->if_present && (!nodes->removes || !is_ring(nodes)))
        return run_command(nodes, configured);
    if (nodes->verb != NULL)
        rc = drain_all(nodes, &why);
    else
        rc = nodes->waits ? wait_until_safe(nodes, &why) : ask_for_nodes(nodes, &all, &why);
    alarm(0);
    if (rc != 0)
        return fail(&why, rc);
    if (all != NULL)
        return show(nodes, all);
    puts("OK");
    if (nodes->verb != NULL && ask_for_nodes(nodes, &all, NULL) == 0)
        print_advice(all, "");
    cJSON_Delete(all);
    return 0;
}

int pl_nodes_main(int arg_count, char **args, pl_shell_secret_fn configured)
{
    struct nodes nodes = { .admin.options.addresses = PL_CONNECT_ADDRESS, .timeout_s = TIMEOUT_S };
    int code;

    nodes.names = calloc((size_t)arg_count + 1, sizeof *nodes.names);
    code = nodes.names == NULL ? fail(NULL, PL_ENOMEM) : read_arguments(&nodes, arg_count, args);
    if (code == 0)
        code = run(&nodes, configured);
    pl_admin_close(&nodes.admin);
    free(nodes.names);
    return code;
}
