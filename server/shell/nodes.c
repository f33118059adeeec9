/* SPDX-License-Identifier: MIT */
#include "shell/nodes.h"

#include "base/clock.h"
#include "base/text.h"
#include "shell/admin.h"
#include "shell/flag.h"
#include "shell/shell.h"

#include <cjson/cJSON.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { EXIT_FAILED = 1, EXIT_USAGE = 2, NODES_MAX = 256 };
enum {
    TIMEOUT_S = 300,
    TIMEOUT_S_MAX = 1000000,
    LAST_ATTEMPT_S = 2, /* after the timeout, so that the last attempt can report its own reason */
    RETRY_MS = 250,
    STEADY_MS = 6000, /* an older release notices a silent node after 5 s */
};

struct nodes {
    const char *verb, *name; /* LEAD or REMOVE, and of which node; NULL: list or wait */
    struct pl_admin admin;
    bool json, waits;
    unsigned long timeout_s;
};

/* ---- asking ----------------------------------------------------------------------------------------- */

static uint64_t now_ms(void)
{
    struct pl_clock clock = pl_clock_system();

    return pl_clock_monotonic_ns(&clock) / 1000000;
}

static const char *text_of(const cJSON *row, const char *name)
{
    const char *text = cJSON_GetStringValue(cJSON_GetObjectItem(row, name));

    return text == NULL ? "" : text;
}

static bool is(const cJSON *row, const char *name, const char *value)
{
    return strcmp(text_of(row, name), value) == 0;
}

/* The reply to NODES; the caller's. PL_ENOTFOUND: it is a single server. */
static int ask_for_nodes(struct nodes *nodes, cJSON **out, struct pl_reason *why)
{
    cJSON *all = NULL;
    int rc = pl_admin_ask(&nodes->admin, "NODES", &all, why);

    if (rc == 0 && !cJSON_IsArray(all))
        rc = pl_reason_set(why, PL_ESYNTAX, "the reply to NODES is not a list");
    if (rc == 0 && is(cJSON_GetArrayItem(all, 0), "state", "alone"))
        rc = pl_reason_set(why, PL_ENOTFOUND, "this server is in no cluster: it was started without --peer");
    if (rc == 0)
        *out = all;
    else
        cJSON_Delete(all);
    return rc;
}

/* ---- what follows from it --------------------------------------------------------------------------- */

static int by_name(const void *a, const void *b)
{
    return strcmp(text_of(*(cJSON *const *)a, "node"), text_of(*(cJSON *const *)b, "node"));
}

static double number_of(const cJSON *row, const char *name)
{
    return cJSON_HasObjectItem(row, name) ? cJSON_GetNumberValue(cJSON_GetObjectItem(row, name)) : 0;
}

/* How far each is behind the one that leads, in entries of the log. */
static void add_lag(cJSON *all)
{
    double newest = 0;

    for (cJSON *row = all->child; row != NULL; row = row->next)
        if (is(row, "role", "leader"))
            newest = number_of(row, "applied");
    for (cJSON *row = all->child; row != NULL && newest > 0; row = row->next)
        if (cJSON_HasObjectItem(row, "applied"))
            cJSON_AddNumberToObject(row, "entries_behind",
                                    newest > number_of(row, "applied") ? newest - number_of(row, "applied")
                                                                       : 0);
}

static void add_text(char *text, size_t size, const char *format, ...) __attribute__((format(printf, 3, 4)));

static void add_text(char *text, size_t size, const char *format, ...)
{
    size_t len = strlen(text);
    va_list args;

    va_start(args, format);
    vsnprintf(text + len, size - len, format, args);
    va_end(args);
}

/* Older releases report no `problem`, only some of its causes. */
static void add_problem(const cJSON *voter, char *text, size_t size)
{
    const char *separator = text[0] == '\0' ? "" : "; ";

    if (cJSON_HasObjectItem(voter, "problem"))
        add_text(text, size, "%s%s", separator, text_of(voter, "problem"));
    else if (!is(voter, "state", "up") || cJSON_HasObjectItem(voter, "full") ||
             cJSON_HasObjectItem(voter, "lacks_modules"))
        add_text(text, size, "%s%s is not ready", separator, text_of(voter, "node"));
}

/* What a write survives. True: any one node may fail. */
static bool judge(const cJSON *all, char *out, size_t size)
{
    char missing[512] = "", problems[512] = "";
    int voters = 0, up = 0;

    for (const cJSON *row = all->child; row != NULL; row = row->next) {
        if (!cJSON_IsTrue(cJSON_GetObjectItem(row, "votes")))
            continue;
        voters++;
        add_problem(row, problems, sizeof problems);
        if (is(row, "state", "missing"))
            add_text(missing, sizeof missing, "%s%s", missing[0] == '\0' ? "" : " or ", text_of(row, "node"));
        else
            up++;
    }
    if (voters == 0)
        snprintf(out, size, "this node does not know yet who votes");
    else if (voters == 1)
        snprintf(
            out, size,
            "a write is on one disk when it is acknowledged. Once three nodes vote it is on two, and any "
            "one may fail");
    else if (up == 2 && voters == 2)
        snprintf(
            out, size,
            "a write is on two disks when it is acknowledged. Neither node may fail until a third one votes");
    else if (up == voters && problems[0] != '\0')
        snprintf(out, size,
                 "a write is on two disks when it is acknowledged. It is not safe to stop a node: %s",
                 problems);
    else if (up == voters)
        snprintf(out, size, "a write is on two disks when it is acknowledged, and any one node may fail");
    else if (up * 2 > voters)
        snprintf(
            out, size,
            "a write is on two disks when it is acknowledged. No other node that votes may fail until %s is "
            "back",
            missing);
    else
        snprintf(out, size, "nothing is written until %s is back", missing);
    return voters >= 3 && problems[0] == '\0';
}

/* ---- waiting ----------------------------------------------------------------------------------------- */

static bool has_code(const struct pl_reason *reply, int error)
{
    return strncmp(reply->text, pl_error_code(error), strlen(pl_error_code(error))) == 0;
}

/* `*unsafe_ms` is the last time at which the list did not look safe. */
static int check_once(struct nodes *nodes, uint64_t *unsafe_ms, struct pl_reason *why)
{
    cJSON *all = NULL;
    char verdict[1024];
    int rc = ask_for_nodes(nodes, &all, why);

    if (rc == 0 && !judge(all, verdict, sizeof verdict))
        rc = pl_reason_set(why, PL_EINVALID, "%s", verdict);
    cJSON_Delete(all);
    if (rc != 0) {
        *unsafe_ms = now_ms();
        return rc;
    }
    rc = pl_admin_ask(&nodes->admin, "NODE CHECK", NULL, why);
    if (rc == 0 || !has_code(why, PL_ESYNTAX))
        return rc;
    /* During an upgrade the leader may not know this request yet. */
    if (now_ms() - *unsafe_ms >= STEADY_MS)
        return 0;
    return pl_reason_set(why, PL_EINVALID, "nodes of an older release must stay up for %d s",
                         STEADY_MS / 1000);
}

/* A signal handler has no other place for its state, and cannot format a message. */
static char overdue_message[96];
static const struct nodes *overdue_nodes;

static void exit_overdue(int number)
{
    const char *address = overdue_nodes->admin.current;

    (void)number;
    (void)!write(STDERR_FILENO, overdue_message, strlen(overdue_message));
    (void)!write(STDERR_FILENO, address, strcspn(address, ","));
    (void)!write(STDERR_FILENO, "\n", 1);
    _exit(EXIT_FAILED);
}

/* Only a signal also ends an attempt that is blocked in name resolution. */
static void set_deadline(const struct nodes *nodes)
{
    overdue_nodes = nodes;
    snprintf(overdue_message, sizeof overdue_message, "perilune node: timed out after %lu s: no answer from ",
             nodes->timeout_s);
    signal(SIGALRM, exit_overdue);
    alarm((unsigned)nodes->timeout_s + LAST_ATTEMPT_S);
}

static int wait_until_safe(struct nodes *nodes, struct pl_reason *why)
{
    uint64_t began_ms = now_ms(), unsafe_ms = began_ms;

    if (nodes->timeout_s > 0)
        set_deadline(nodes);
    for (;;) {
        struct pl_reason last = { { 0 } };
        int rc = check_once(nodes, &unsafe_ms, &last);

        if (rc == 0 || rc == PL_ENOTFOUND || rc == PL_EAUTH || has_code(&last, PL_EAUTH))
            return pl_reason_set(why, rc, "%s", last.text);
        if (now_ms() - began_ms >= nodes->timeout_s * 1000)
            return pl_reason_set(why, rc, "timed out after %lu s: %s", nodes->timeout_s,
                                 pl_reason_text(&last, rc));
        usleep(RETRY_MS * 1000);
    }
}

/* ---- showing ---------------------------------------------------------------------------------------- */

/* "2 ms", "1.4 s" */
static void add_time(char *text, size_t size, double ms)
{
    add_text(text, size, ms < 1000 ? "%.0f ms" : "%.1f s", ms < 1000 ? ms : ms / 1000);
}

/* How far a node is with the copy, or how long ago the others had what it has now. */
static void describe_lag(const cJSON *all, const cJSON *row, char *out, size_t size)
{
    char bytes[PL_TEXT_SIZE_MAX];
    const char *leader = "";

    for (const cJSON *other = all->child; other != NULL; other = other->next)
        if (is(other, "role", "leader"))
            leader = text_of(other, "node");
    out[0] = '\0';
    if (cJSON_HasObjectItem(row, "damaged")) {
        add_text(out, size, "damaged");
    } else if (cJSON_HasObjectItem(row, "lacks_modules")) {
        add_text(out, size, "cannot load the Lua modules");
    } else if (cJSON_HasObjectItem(row, "copied_percent")) {
        pl_text_size(bytes, number_of(row, "copy_bytes"));
        if (cJSON_HasObjectItem(row, "copy_bytes"))
            add_text(out, size, "%s from %s: ", bytes, leader);
        add_text(out, size, "%.0f %%", number_of(row, "copied_percent"));
        if (cJSON_HasObjectItem(row, "copy_left_ms"))
            add_text(out, size, ", %.0f s left", number_of(row, "copy_left_ms") / 1000);
    } else if (number_of(row, "behind_ms") > 0) {
        add_time(out, size, number_of(row, "behind_ms"));
        add_text(out, size, " behind");
    }
}

struct widths {
    int name, zone, lag;
};

static void print_row(const cJSON *all, const cJSON *row, const struct widths *widths)
{
    char lag[128], room[64] = "";

    describe_lag(all, row, lag, sizeof lag);
    if (cJSON_HasObjectItem(row, "full"))
        snprintf(room, sizeof room, "disk full");
    else if (number_of(row, "disk_free_bytes") > 0)
        snprintf(room, sizeof room, "%.1f GB free", number_of(row, "disk_free_bytes") / 1e9);
    printf("  %-*s  %-*s  %-8s  %-7s  %-*s  %-13s  %s\n", widths->name, text_of(row, "node"), widths->zone,
           text_of(row, "zone"), text_of(row, "role"), text_of(row, "state"), widths->lag, lag, room,
           text_of(row, "release"));
}

static void widen(int *width, const char *text)
{
    int len = (int)strlen(text);

    *width = len > *width ? len : *width;
}

static void print_text(const cJSON *all)
{
    struct widths widths = { .lag = 12 };
    char text[1024];
    int count = 0;

    for (const cJSON *row = all->child; row != NULL; row = row->next) {
        count += !is(row, "state", "gone");
        widen(&widths.name, text_of(row, "node"));
        widen(&widths.zone, text_of(row, "zone"));
        describe_lag(all, row, text, sizeof text);
        widen(&widths.lag, text);
    }
    for (const cJSON *row = all->child; row != NULL; row = row->next)
        print_row(all, row, &widths);
    judge(all, text, sizeof text);
    printf("  %d %s: %s.\n", count, count == 1 ? "node" : "nodes", text);
}

static int print_json(const cJSON *all)
{
    cJSON *whole = cJSON_CreateObject();
    char *text, writes[1024];

    judge(all, writes, sizeof writes);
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
    cJSON *rows[NODES_MAX], *sorted = cJSON_CreateArray();
    int count = 0, rc = 0;

    while (count < NODES_MAX && cJSON_GetArraySize(all) > 0)
        rows[count++] = cJSON_DetachItemFromArray(all, 0);
    qsort(rows, (size_t)count, sizeof rows[0], by_name);
    for (int i = 0; i < count; i++)
        cJSON_AddItemToArray(sorted, rows[i]);
    cJSON_Delete(all);
    add_lag(sorted);
    if (nodes->json)
        rc = print_json(sorted);
    else
        print_text(sorted);
    cJSON_Delete(sorted);
    return rc;
}

/* ---- arguments -------------------------------------------------------------------------------------- */

static int wrong_arguments(const char *sentence, const char *found)
{
    fprintf(stderr, "perilune node: %s%s\n", sentence, found);
    return EXIT_USAGE;
}

void pl_nodes_print_flags(FILE *out)
{
    pl_admin_print_flags(out);
    fprintf(out, "  %-24s %s\n", "--json", "print the list as JSON");
    fprintf(out, "  %-24s %s [%d]\n", "--timeout S", "seconds after which wait gives up; 0 checks once",
            TIMEOUT_S);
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
    nodes->name = count > 1 ? args[1] : "";
    if (nodes->name[0] == '\0' || strncmp(nodes->name, "--", 2) == 0 ||
        strpbrk(nodes->name, " \t\r\n;") != NULL)
        return wrong_arguments("expected a node's name after ", action);
    return 0;
}

static bool read_seconds(const char *text, unsigned long *out)
{
    char *end;

    *out = strtoul(text, &end, 10);
    return end != text && *end == '\0' && *out <= TIMEOUT_S_MAX;
}

static int read_arguments(struct nodes *nodes, int count, char **args)
{
    if (read_action(nodes, count, args) != 0)
        return EXIT_USAGE;
    for (int i = nodes->verb == NULL ? 1 : 2; i < count; i++) {
        bool connect = pl_flag_is(args[i], "--connect");
        bool timeout = nodes->waits && pl_flag_is(args[i], "--timeout");
        const char *value;

        if (strcmp(args[i], "--json") == 0 && nodes->verb == NULL && !nodes->waits)
            nodes->json = true;
        else if (!connect && !timeout && !pl_flag_is(args[i], "--user"))
            return wrong_arguments(nodes->waits ? "expected --connect, --user or --timeout, found "
                                                : "expected --connect, --user, or --json after list, found ",
                                   args[i]);
        else if ((value = pl_flag_take_value(count, args, &i)) == NULL)
            return wrong_arguments("a value is missing after ", args[i]);
        else if (connect)
            nodes->admin.addresses = value;
        else if (!timeout)
            nodes->admin.user = value;
        else if (!read_seconds(value, &nodes->timeout_s))
            return wrong_arguments("expected a number of seconds after --timeout, found ", value);
    }
    return 0;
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

/* A drain takes as long as a copy of the data. The server answers every 15 s, and is asked again. */
static int drain(struct nodes *nodes, struct pl_reason *why)
{
    char statement[256];
    bool has_begun = false;

    snprintf(statement, sizeof statement, "NODE REMOVE %.200s", nodes->name);
    for (;;) {
        int rc = pl_admin_ask(&nodes->admin, statement, NULL, why);
        const char *progress = rc == 0 ? NULL : strstr(why->text, "still draining ");

        if (progress == NULL)
            return has_begun && rc != 0 && has_code(why, PL_ENOTFOUND) ? 0 : rc;
        has_begun = true;
        puts(progress);
        fflush(stdout);
    }
}

/* As one statement of the shell, which waits while nobody leads. */
static int run_command(const struct nodes *nodes, pl_shell_secret_fn configured)
{
    char statement[256];
    const char *args[] = {
        "-c", statement, "--connect", nodes->admin.addresses, "--user", nodes->admin.user
    };

    snprintf(statement, sizeof statement, "NODE %s %.200s", nodes->verb, nodes->name);
    return pl_shell_main(nodes->admin.user == NULL ? 4 : 6, (char **)args, configured);
}

static int run(struct nodes *nodes, pl_shell_secret_fn configured)
{
    struct pl_reason why = { { 0 } };
    cJSON *all = NULL;
    int rc = pl_admin_open(&nodes->admin, configured, &why);

    if (rc != 0)
        return fail(&why, rc);
    if (nodes->verb != NULL && (strcmp(nodes->verb, "REMOVE") != 0 || !is_ring(nodes)))
        return run_command(nodes, configured);
    if (nodes->verb != NULL)
        rc = drain(nodes, &why);
    else
        rc = nodes->waits ? wait_until_safe(nodes, &why) : ask_for_nodes(nodes, &all, &why);
    alarm(0);
    if (rc != 0)
        return fail(&why, rc);
    if (all != NULL)
        return show(nodes, all);
    puts("OK");
    return 0;
}

int pl_nodes_main(int arg_count, char **args, pl_shell_secret_fn configured)
{
    struct nodes nodes = { .admin.addresses = PL_ADMIN_ADDRESS, .timeout_s = TIMEOUT_S };
    int code = read_arguments(&nodes, arg_count, args);

    if (code == 0)
        code = run(&nodes, configured);
    pl_admin_close(&nodes.admin);
    return code;
}
