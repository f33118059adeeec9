/* SPDX-License-Identifier: MIT */
#include "cli/cluster/ring.h"

#include "base/config_file.h"
#include "base/machine.h"
#include "cli/cluster/admin.h"
#include "cli/cluster/ring_drawing.h"
#include "model/json/tree.h"

#include <unistd.h>

enum { EXIT_FAILED = 1, EXIT_USAGE = 2, WORDS_MAX = 2 };
enum {
    POLL_MS = 250,
    PROGRESS_MS = 2000, /* between two lines */
    SETTLED_MS = 1000,  /* a node that has just started may not have reached the leader yet */
    STUCK_MS = 10000,   /* long enough for an election, or for a node that restarts */
};

struct command {
    const struct action *action;
    const char *words[WORDS_MAX];
    struct pl_admin admin;
    bool json, has_timeout;
    unsigned long timeout_s;
    unsigned long node_count; /* --nodes; 0: not given */
};

struct action {
    const char *name, *verb;
    int word_count;
    const char *words; /* for the help */
    int (*run)(struct command *command, struct pl_reason *why);
    const char *done; /* what an order prints */
};

enum { JSON = PL_FLAG_OWN, TIMEOUT, NODES };

static const struct pl_flag flags[] = {
    PL_ADMIN_FLAGS,
    [JSON] = { "--json", "", "print the ring, or the place of a key, as JSON", 0 },
    [TIMEOUT] = { "--timeout", "S", "seconds after which wait gives up; 0 checks once", 0 },
    [NODES] = { "--nodes", "N", "wait also until the ring has at least N nodes", 0 },
    { 0 },
};

void pl_ring_print_flags(FILE *out)
{
    pl_flag_print(flags, 0, 24, out);
}

/* ---- asking ------------------------------------------------------------------------------------------- */

/* The action's request with its words. */
static int ask(struct command *command, cJSON **reply, struct pl_reason *why)
{
    struct pl_buf request = { 0 };
    int rc;

    pl_buf_append_format(&request, "RING %s", command->action->verb);
    for (int i = 0; i < command->action->word_count; i++)
        pl_buf_append_format(&request, " %s", command->words[i]);
    pl_buf_append_byte(&request, '\0');
    rc = pl_buf_status(&request);
    if (rc == 0)
        rc = pl_admin_ask(&command->admin, request.data, reply, why);
    pl_buf_deinit(&request);
    return rc;
}

/* Takes the reply. */
static int print(const struct command *command, cJSON *reply, void (*for_people)(const cJSON *reply))
{
    char *text = command->json ? cJSON_PrintUnformatted(reply) : NULL;
    int rc = reply == NULL || (command->json && (text == NULL || puts(text) == EOF)) ? PL_EIO : 0;

    if (rc == 0 && !command->json)
        for_people(reply);
    cJSON_free(text);
    cJSON_Delete(reply);
    return rc;
}

/* NODE LIST returns when each node has answered or counts as silent, so RING then shows none as present that has just died. */
static int ask_for_ring(struct command *command, cJSON **ring, struct pl_reason *why)
{
    int rc = pl_admin_ask(&command->admin, "NODE LIST", NULL, why);

    return rc != 0 ? rc : pl_admin_ask(&command->admin, "RING", ring, why);
}

static int show(struct command *command, struct pl_reason *why)
{
    cJSON *ring = NULL;
    int rc = ask_for_ring(command, &ring, why);

    return rc != 0 ? rc : print(command, ring, pl_ring_draw);
}

static int where(struct command *command, struct pl_reason *why)
{
    cJSON *place = NULL;
    int rc = ask(command, &place, why);

    return rc != 0 ? rc : print(command, place, pl_ring_print_where);
}

static int order(struct command *command, struct pl_reason *why)
{
    int rc = ask(command, NULL, why);

    if (rc != 0 || command->json)
        return rc != 0 ? rc : show(command, why);
    puts(command->action->done);
    return 0;
}

static int set_groups(struct command *command, struct pl_reason *why)
{
    if (strcmp(command->words[0], "auto") == 0)
        command->words[0] = "AUTO";
    return order(command, why);
}

/* ---- waiting ------------------------------------------------------------------------------------------ */

enum state { BUSY, BALANCED, STUCK };

/* Times are monotonic. */
struct wait {
    cJSON *ring; /* the last reply; NULL: the last request has failed */
    struct pl_reason step;
    enum state state;
    uint64_t state_ms; /* since when */
    struct pl_reason printed;
    uint64_t printed_ms;
    double moves_at_first; /* the most that were left */
    uint64_t first_ms;     /* when the first of these was done; 0: none is yet */
};

/* The ring cannot know of nodes that have yet to connect. */
static bool lacks_nodes(const struct command *command, struct wait *wait)
{
    unsigned long count = (unsigned long)cJSON_GetArraySize(pl_json_get(wait->ring, "nodes"));

    if (count >= command->node_count)
        return false;
    pl_reason_set(&wait->step, 0, "%lu of %lu nodes have joined", count, command->node_count);
    return true;
}

/* Fails only if asking again cannot help. */
static int look(struct command *command, struct wait *wait, struct pl_reason *why)
{
    enum state state = STUCK;
    int rc;

    cJSON_Delete(wait->ring);
    wait->ring = NULL;
    rc = ask_for_ring(command, &wait->ring, &wait->step);
    if (rc != 0 && pl_admin_is_refused(&command->admin, rc, &wait->step))
        return pl_reason_set(why, rc, "%s", wait->step.text);
    if (rc == 0 && !cJSON_HasObjectItem(wait->ring, "version"))
        pl_reason_set(&wait->step, 0,
                      "the ring is off: see perilune ring on"); /* or the node has just joined */
    else if (rc == 0)
        pl_ring_describe_step(wait->ring, &wait->step);
    if (cJSON_HasObjectItem(wait->ring, "version") && !cJSON_HasObjectItem(wait->ring, "stuck"))
        state = cJSON_IsTrue(pl_json_get(wait->ring, "balanced")) ? BALANCED : BUSY;
    if (state == BALANCED && lacks_nodes(command, wait))
        state = BUSY;
    if (state != wait->state)
        wait->state_ms = pl_machine_uptime_ms();
    wait->state = state;
    return 0;
}

/* At the pace of the moves so far. 0: it is too early to say. */
static double estimate_seconds(struct wait *wait, uint64_t now_ms)
{
    double left = pl_admin_number(wait->ring, "moves_left");

    if (cJSON_HasObjectItem(wait->ring, "unconfirmed"))
        return 0;
    if (left > wait->moves_at_first) {
        wait->moves_at_first = left;
        wait->first_ms = 0;
    } else if (left < wait->moves_at_first && wait->first_ms == 0) {
        wait->moves_at_first = left;
        wait->first_ms = now_ms;
    }
    if (left == wait->moves_at_first || wait->first_ms == 0)
        return 0;
    return left * (double)(now_ms - wait->first_ms) / 1000 / (wait->moves_at_first - left);
}

static void print_progress(struct wait *wait, uint64_t now_ms)
{
    double left_s = estimate_seconds(wait, now_ms);

    if (now_ms - wait->printed_ms < PROGRESS_MS || strcmp(wait->step.text, wait->printed.text) == 0)
        return;
    fputs(wait->step.text, stdout);
    if (left_s >= 1)
        printf(left_s < 100 ? ", about %.0f s" : ", about %.0f min", left_s < 100 ? left_s : left_s / 60);
    putchar('\n');
    fflush(stdout);
    wait->printed = wait->step;
    wait->printed_ms = now_ms;
}

static int follow(struct command *command, struct wait *wait, struct pl_reason *why)
{
    uint64_t began_ms = pl_machine_uptime_ms();
    struct pl_admin_stall stall = { 0 };

    for (;; usleep(POLL_MS * 1000)) {
        int rc = look(command, wait, why);
        uint64_t now_ms = pl_machine_uptime_ms();
        bool is_late = command->has_timeout && now_ms - began_ms >= command->timeout_s * 1000;

        if (rc != 0 || (wait->state == BALANCED && (is_late || now_ms - wait->state_ms >= SETTLED_MS)))
            return rc;
        if (wait->state == STUCK && now_ms - wait->state_ms >= STUCK_MS)
            return pl_reason_set(why, PL_EINVALID, "nothing can go on: %s", wait->step.text);
        if (is_late)
            return pl_reason_set(why, PL_EINVALID, "timed out after %lu s: %s", command->timeout_s,
                                 wait->step.text);
        if (!command->has_timeout && pl_admin_check_stall(&stall, wait->step.text, now_ms, why) != 0)
            return PL_EINVALID;
        if (wait->state != BALANCED && wait->ring != NULL && !command->json)
            print_progress(wait, now_ms);
    }
}

static void print_step(const cJSON *ring)
{
    struct pl_reason step;

    pl_ring_describe_step(ring, &step);
    puts(step.text);
}

static int wait_until_balanced(struct command *command, struct pl_reason *why)
{
    struct wait wait = { 0 };
    int rc;

    if (command->has_timeout && command->timeout_s > 0)
        pl_admin_set_deadline(&command->admin, "ring", command->timeout_s);
    rc = follow(command, &wait, why);
    alarm(0);
    if (rc == 0)
        return print(command, wait.ring, print_step);
    cJSON_Delete(wait.ring);
    return rc;
}

/* ---- arguments ---------------------------------------------------------------------------------------- */

static const struct action actions[] = {
    { .name = "", .run = show },
    { .name = "wait", .run = wait_until_balanced },
    { "where", "WHERE", 2, "TABLE KEY", where, NULL },
    { "move", "MOVE", 2, "PARTITION GROUP", order, "OK: perilune ring wait shows the progress." },
    { "groups", "GROUPS", 1, "N|auto", set_groups, "OK: perilune ring wait shows the progress." },
    { "pause", "PAUSE", 0, NULL, order, "OK: no partition moves by itself until perilune ring resume." },
    { "resume", "RESUME", 0, NULL, order, "OK" },
    { "on", "ON", 0, NULL, order, "OK: the ring is on, and data spreads from the fourth node on." },
};

static int read_action(struct command *command, const char *name, struct pl_reason *why)
{
    for (size_t i = 1; i < sizeof actions / sizeof actions[0]; i++)
        if (strcmp(name, actions[i].name) == 0)
            command->action = &actions[i];
    if (command->action != actions)
        return 0;
    return pl_reason_set(why, PL_EINVALID,
                         "expected wait, where, move, groups, pause, resume or on, found %s",
                         pl_config_shown(name));
}

static int read_node_count(struct command *command, const char *value, struct pl_reason *why)
{
    if (pl_admin_read_seconds(value, &command->node_count, NULL) == 0 && command->node_count > 0)
        return 0;
    return pl_reason_set(why, PL_EINVALID, "expected a number from 1 on after --nodes, found %s", value);
}

static int read_flag(struct command *command, struct pl_flag_reader *reader, int *at, struct pl_reason *why)
{
    int rc = pl_flag_read(reader, at, why);

    if (rc == PL_ENOTFOUND)
        return pl_reason_set(why, PL_EINVALID,
                             "expected --connect, --user, --json, --nodes or --timeout, found %s",
                             pl_config_shown(reader->args[*at]));
    command->json = command->json || reader->row == JSON;
    command->has_timeout = command->has_timeout || reader->row == TIMEOUT;
    if (rc == 0 && reader->row == TIMEOUT)
        return pl_admin_read_seconds(reader->value, &command->timeout_s, why);
    return rc == 0 && reader->row == NODES ? read_node_count(command, reader->value, why) : rc;
}

/* A line break in a word would begin another request. */
static int read_arguments(struct command *command, int count, char **args, struct pl_reason *why)
{
    struct pl_flag_reader reader = {
        .flags = flags, .connect = &command->admin.options, .count = count, .args = args
    };
    int words = 0, rc = 0;

    for (int i = 0; i < count && rc == 0; i++) {
        if (strncmp(args[i], "--", 2) == 0)
            rc = read_flag(command, &reader, &i, why);
        else if (command->action == actions)
            rc = read_action(command, args[i], why);
        else if (words == command->action->word_count || strpbrk(args[i], "\r\n") != NULL)
            rc = pl_reason_set(why, PL_EINVALID, "unexpected argument: %s", pl_config_shown(args[i]));
        else
            command->words[words++] = args[i];
    }
    if (rc == 0 && words < command->action->word_count)
        return pl_reason_set(why, PL_EINVALID, "expected: perilune ring %s %s", command->action->name,
                             command->action->words);
    if (rc == 0 && (command->has_timeout || command->node_count > 0) &&
        command->action->run != wait_until_balanced)
        return pl_reason_set(why, PL_EINVALID, "%s is only for perilune ring wait",
                             command->has_timeout ? "--timeout" : "--nodes");
    return rc;
}

int pl_ring_main(int arg_count, char **args, pl_shell_secret_fn configured)
{
    struct command command = { .action = actions, .admin.options.addresses = PL_CONNECT_ADDRESS };
    struct pl_reason why = { { 0 } };
    int rc = read_arguments(&command, arg_count, args, &why), code = rc != 0 ? EXIT_USAGE : EXIT_FAILED;

    if (rc == 0)
        rc = pl_admin_open(&command.admin, configured, &why);
    if (rc == 0)
        rc = command.action->run(&command, &why);
    pl_admin_close(&command.admin);
    if (rc == 0)
        return 0;
    fprintf(stderr, "perilune ring: %s\n", pl_reason_text(&why, rc));
    return code;
}
