/* SPDX-License-Identifier: MIT */
#include "cli/cluster/regions.h"

#include "base/config_file.h"
#include "base/machine.h"
#include "cli/client/json_member.h"
#include "cli/cluster/admin.h"
#include "cli/cluster/region_list.h"
#include "cli/shell/grid.h"
#include "model/json/json.h"
#include "model/json/tree.h"
#include "model/matched_words.h"
#include "model/table.h"

#include <locale.h>
#include <unistd.h>

enum { EXIT_FAILED = 1, EXIT_USAGE = 2 };
enum {
    TIMEOUT_S = 300, /* also in the help */
    RETRY_MS = 100,
    ANSWER_S = 20 /* the server takes up to about 15 s for one request */
};

struct command {
    const struct action *action;
    const char *table, *region; /* empty if not given */
    struct pl_admin admin;
    bool has_option;
    unsigned long timeout_s;
    uint64_t deadline_ms;
    struct pl_buf request, text; /* the last request, and the JSON of its reply */
    cJSON *reply;

    /* Of verify. */
    struct pl_buf cursor; /* of the next page, with its NUL */
    uint64_t items, different, shown;
};

struct action {
    const char *name, *verb;
    enum { TABLE = 1, REGION = 2, OPTIONAL = 4, WAITS = 8 } takes;
    const char *option; /* its own flag; NULL: none */
    int (*run)(struct command *command, struct pl_reason *why);
    const char *usage, *summary;
};

/* ---- asking ------------------------------------------------------------------------------------------- */

/* `verb`, the command's table, and `rest`. */
static int ask(struct command *command, const char *verb, const char *rest, struct pl_reason *why)
{
    int rc;

    pl_buf_clear(&command->request);
    pl_buf_append_format(&command->request, "REGION %s%s%s%s%s", verb, command->table[0] != '\0' ? " " : "",
                         command->table, rest[0] != '\0' ? " " : "", rest);
    pl_buf_append_byte(&command->request, '\0');
    cJSON_Delete(command->reply);
    command->reply = NULL;
    rc = pl_buf_status(&command->request);
    if (rc == 0)
        rc = pl_admin_ask_text(&command->admin, command->request.data, &command->text, why);
    if (rc != 0)
        return rc;
    command->reply = cJSON_ParseWithLength(command->text.data, command->text.len);
    return cJSON_IsObject(command->reply) ? 0
                                          : pl_reason_set(why, PL_EINVALID, "the reply is no JSON object");
}

static void start_clock(struct command *command)
{
    command->deadline_ms = pl_machine_uptime_ms() + command->timeout_s * 1000;
    pl_admin_set_deadline(&command->admin, "region", command->timeout_s + ANSWER_S);
}

/* A reply's message without its code. */
static const char *message_of(int rc, const struct pl_reason *why)
{
    const char *text = pl_reason_text(why, rc);
    size_t len = strcspn(text, " ");
    bool has_code = memmem(text, len, "Exception", strlen("Exception")) != NULL ||
                    pl_admin_has_code(why, PL_ECLOSED) || pl_admin_has_code(why, PL_EUNSURE);

    return rc == PL_EINVALID && has_code && text[len] == ' ' ? text + len + 1 : text;
}

/* ServiceUnavailable passes by itself, unless the table is detached: only an operator can end that. */
static bool is_final(const struct pl_admin *admin, int rc, const struct pl_reason *why)
{
    if (rc != PL_EINVALID)
        return rc == 0 || pl_admin_is_refused(admin, rc, why);
    if (pl_admin_has_code(why, PL_ECLOSED))
        return strstr(why->text, PL_WORDS_IS_DETACHED) != NULL;
    return !pl_admin_has_code(why, PL_ENOTLEADER) && !pl_admin_has_code(why, PL_EUNSURE);
}

/* Repeat `attempt` while it is not done (PL_EINUSE), and through failovers and restarts. */
static int repeat(struct command *command, int (*attempt)(struct command *command, struct pl_reason *why),
                  struct pl_reason *why)
{
    for (;;) {
        struct pl_reason last = { { 0 } };
        int rc = attempt(command, &last);

        if (is_final(&command->admin, rc, &last))
            return pl_reason_set(why, rc, "%s", last.text);
        if (pl_machine_uptime_ms() >= command->deadline_ms)
            return pl_reason_set(why, PL_ECLOSED, "timed out after %lu s: %s", command->timeout_s,
                                 message_of(rc, &last));
        usleep(RETRY_MS * 1000);
    }
}

static const cJSON *first_of(const cJSON *object, const char *list)
{
    return cJSON_GetArrayItem(pl_json_get(object, list), 0);
}

/* Keys are users' text, and messages can quote other machines, so control characters are escaped. */
static void print_line(FILE *out, struct pl_bytes start, const char *rest)
{
    pl_grid_print_text(start, out);
    pl_grid_print_text(pl_str(rest), out);
    fputc('\n', out);
}

static int refuse_output(struct pl_reason *why)
{
    return pl_reason_set(why, PL_EIO, "cannot write to the standard output");
}

/* ---- changes ------------------------------------------------------------------------------------------ */

static int order(struct command *command, struct pl_reason *why)
{
    const char *word = strcmp(command->action->verb, "KEEP") == 0 ? "FORCE" : "DISCARD";
    int rc = ask(command, command->action->verb, command->has_option ? word : command->region, why);

    if (rc == 0)
        puts("OK");
    return rc;
}

static int check_removed(struct command *command, struct pl_reason *why)
{
    int rc = ask(command, "LIST", "", why);
    const cJSON *table = first_of(command->reply, "tables"), *row = first_of(table, "regions");

    if (rc != 0)
        return rc;
    while (row != NULL && !pl_admin_is(row, "region", command->region))
        row = row->next;
    if (pl_admin_is(command->reply, "region", command->region))
        row = table;
    if (row == NULL || pl_admin_is(row, "state", "absent") || pl_admin_is(row, "state", "detached"))
        return 0;
    return pl_reason_set(why, PL_EINUSE, "%s is still leaving%s%s", command->region,
                         cJSON_HasObjectItem(row, "problem") ? ": " : "", pl_admin_text(row, "problem"));
}

static int remove_region(struct command *command, struct pl_reason *why)
{
    char rest[PL_REGION_NAME_MAX + sizeof " FORCE"];
    int rc;

    snprintf(rest, sizeof rest, "%s%s", command->region, command->has_option ? " FORCE" : "");
    rc = ask(command, "REMOVE", rest, why);
    if (rc == 0 && !pl_admin_is(command->reply, "state", "removed"))
        rc = repeat(command, check_removed, why);
    if (rc == 0)
        puts("OK");
    return rc;
}

/* ---- list and wait ------------------------------------------------------------------------------------ */

static int list(struct command *command, struct pl_reason *why)
{
    int rc = ask(command, "LIST", "", why);

    if (rc == 0 && command->has_option)
        print_line(stdout, pl_buf_view(&command->text), "");
    else if (rc == 0)
        pl_region_list_print(command->reply);
    return rc;
}

static int check_caught_up(struct command *command, struct pl_reason *why)
{
    uint64_t now_ms = pl_machine_uptime_ms();
    char seconds[24];
    const cJSON *row;
    int rc;

    snprintf(seconds, sizeof seconds, "%llu",
             now_ms < command->deadline_ms ? (unsigned long long)(command->deadline_ms - now_ms + 999) / 1000
                                           : 0);
    rc = ask(command, "WAIT", seconds, why);
    row = first_of(command->reply, "regions");
    if (rc != 0 || cJSON_IsTrue(pl_json_get(command->reply, "done")))
        return rc;
    while (row != NULL && cJSON_IsTrue(pl_json_get(row, "done")))
        row = row->next;
    if (cJSON_HasObjectItem(row, "problem"))
        return pl_reason_set(why, PL_EINUSE, "%s", pl_admin_text(row, "problem"));
    return pl_reason_set(why, PL_EINUSE, "%s does not have all that was written here",
                         pl_admin_text(row, "region"));
}

static int wait_for_others(struct command *command, struct pl_reason *why)
{
    int rc = repeat(command, check_caught_up, why);
    const cJSON *row = first_of(command->reply, "regions");

    if (rc == 0 && row == NULL)
        printf("%s is in no other region\n", command->table);
    for (; rc == 0 && row != NULL; row = row->next)
        print_line(stdout, pl_str(pl_admin_text(row, "region")), " has all that was written here");
    return rc;
}

/* ---- verify ------------------------------------------------------------------------------------------- */

/* A key is printed as the server wrote it, because cJSON would round a long number. */
static void print_differences(struct command *command)
{
    const cJSON *difference = first_of(command->reply, "differences");
    struct pl_arena arena = { 0 };
    struct pl_json_reader reader;
    bool more = false;

    pl_json_reader_init(&reader, pl_json_member_find(pl_buf_view(&command->text), "differences", &arena),
                        &arena);
    if (difference != NULL)
        pl_json_enter_array(&reader, &more, NULL);
    for (; difference != NULL && more; difference = difference->next, command->shown++) {
        const char *start = reader.at;

        if (pl_json_skip(&reader, NULL) != 0)
            break;
        pl_grid_print_text(pl_json_member_find(pl_bytes(start, (size_t)(reader.at - start)), "key", &arena),
                           stdout);
        print_line(stdout, pl_str(": "), pl_admin_text(difference, "problem"));
        more = pl_json_next(&reader, ']', &more, NULL) == 0 && more;
    }
    pl_arena_deinit(&arena);
    fflush(stdout);
}

static void print_verdict(const struct command *command)
{
    const cJSON *first = first_of(command->reply, "regions");

    printf("%s: %llu %s, ", command->table, (unsigned long long)command->items,
           command->items == 1 ? "item" : "items");
    if (command->different == 0)
        printf(first != NULL && first->next == NULL ? "only in " : "the same in ");
    else
        printf("%llu different in ", (unsigned long long)command->different);
    for (const cJSON *region = first; region != NULL; region = region->next) {
        printf("%s", region == first ? "" : region->next == NULL ? " and " : ", ");
        pl_grid_print_text(pl_str(cJSON_IsString(region) ? region->valuestring : "?"), stdout);
    }
    if (command->shown < command->different)
        printf(" (%llu are shown)", (unsigned long long)command->shown);
    putchar('\n');
}

static int ask_for_page(struct command *command, struct pl_reason *why)
{
    return ask(command, "VERIFY", command->cursor.len > 0 ? command->cursor.data : "", why);
}

static int ask_for_list(struct command *command, struct pl_reason *why)
{
    return ask(command, "LIST", "", why);
}

/* VERIFY compares the regions that have joined. The list also has those that the definition names, and says why they have not. */
static int check_all_compared(struct command *command, struct pl_reason *why)
{
    cJSON *compared = cJSON_DetachItemFromObject(command->reply, "regions");
    const cJSON *row;
    int rc;

    start_clock(command);
    rc = repeat(command, ask_for_list, why);
    row = first_of(first_of(command->reply, "tables"), "regions");
    while (row != NULL && pl_json_contains(compared, pl_admin_text(row, "region")))
        row = row->next;
    cJSON_Delete(compared);
    if (rc != 0 || row == NULL)
        return rc;
    return pl_reason_set(why, PL_EINVALID, "%s was not compared: %s", pl_admin_text(row, "region"),
                         cJSON_HasObjectItem(row, "problem") ? pl_admin_text(row, "problem")
                                                             : "it has not joined the table");
}

/* The timeout applies to each page, so it does not limit the size of the table. */
static int verify(struct command *command, struct pl_reason *why)
{
    do {
        int rc;

        start_clock(command);
        rc = repeat(command, ask_for_page, why);
        if (rc != 0)
            return rc;
        alarm(0); /* the output may wait for a pager */
        command->items += (uint64_t)pl_admin_number(command->reply, "items");
        command->different += (uint64_t)pl_admin_number(command->reply, "different");
        print_differences(command);
        pl_buf_clear(&command->cursor);
        pl_buf_append_bytes(&command->cursor, pl_str(pl_admin_text(command->reply, "next")));
        pl_buf_append_byte(&command->cursor, '\0');
        if (pl_buf_status(&command->cursor) != 0)
            return PL_ENOMEM;
    } while (command->cursor.len > 1);
    print_verdict(command);
    return fflush(stdout) != 0 ? refuse_output(why) : check_all_compared(command, why);
}

/* ---- arguments ---------------------------------------------------------------------------------------- */

static const struct action actions[] = {
    { "add", "ADD", TABLE | REGION, NULL, order, "add TABLE REGION",
      "copy a table to another region, and replicate it from then on" },
    { "list", "LIST", TABLE | OPTIONAL, "--json", list, "list [TABLE] [--json]",
      "show the regions of global tables, with their states and lag" },
    { "wait", "WAIT", TABLE | WAITS, NULL, wait_for_others, "wait TABLE",
      "wait until the other regions have all that was written here" },
    { "verify", "VERIFY", TABLE | WAITS, NULL, verify, "verify TABLE", "compare all items in all regions" },
    { "remove", "REMOVE", TABLE | REGION | WAITS, "--force", remove_region, "remove TABLE REGION [--force]",
      "detach the table in a region; --force gives up what only that region has" },
    { "pause", "PAUSE", REGION, NULL, order, "pause REGION", "cut the links to a region" },
    { "resume", "RESUME", REGION, NULL, order, "resume REGION", "restore them" },
    { "rejoin", "REJOIN", TABLE, "--discard", order, "rejoin TABLE --discard",
      "delete a detached or split table's items, and copy those of the other regions" },
    { "keep", "KEEP", TABLE, "--force", order, "keep TABLE [--force]",
      "make a table writable here without the other regions" },
};

enum { ACTION_COUNT = sizeof actions / sizeof actions[0] };

enum { TIMEOUT = PL_FLAG_OWN };

static const struct pl_flag flags[] = {
    PL_ADMIN_FLAGS,
    [TIMEOUT] = { "--timeout", "S", "seconds after which wait, remove, or one page of verify gives up [300]",
                  WAITS },
    { 0 },
};

void pl_regions_print_flags(FILE *out)
{
    for (int i = 0; i < ACTION_COUNT; i++)
        fprintf(out, "  %-30s %s\n", actions[i].usage, actions[i].summary);
    fputc('\n', out);
    pl_flag_print(flags, WAITS, 24, out);
}

static int take_word(struct command *command, const char *word, struct pl_reason *why)
{
    if ((command->action->takes & TABLE) != 0 && command->table[0] == '\0') {
        command->table = word;
        return pl_table_name_is_valid(pl_str(word))
                   ? 0
                   : pl_reason_set(why, PL_EINVALID, "expected a table's name, found %s",
                                   pl_config_shown(word));
    }
    if ((command->action->takes & REGION) == 0 || command->region[0] != '\0')
        return pl_reason_set(why, PL_EINVALID, "expected: perilune region %s", command->action->usage);
    command->region = word;
    return pl_region_name_is_valid(pl_str(word))
               ? 0
               : pl_reason_set(why, PL_EINVALID, "expected a region's name, found %s", pl_config_shown(word));
}

static int take_flag(struct command *command, int count, char **args, int *at, struct pl_reason *why)
{
    const struct action *action = command->action;
    struct pl_flag_reader reader = { .flags = flags,
                                     .command = action->takes,
                                     .connect = &command->admin.options,
                                     .count = count,
                                     .args = args };
    int rc;

    if (action->option != NULL && strcmp(args[*at], action->option) == 0) {
        command->has_option = true;
        return 0;
    }
    rc = pl_flag_read(&reader, at, why);
    if (rc == PL_ENOTFOUND)
        return pl_reason_set(why, PL_EINVALID, "%s has no flag %s: see perilune help region", action->name,
                             pl_config_shown(args[*at]));
    return rc == 0 && reader.row == TIMEOUT ? pl_admin_read_seconds(reader.value, &command->timeout_s, why)
                                            : rc;
}

static int check_complete(const struct command *command, struct pl_reason *why)
{
    const struct action *action = command->action;

    if (((action->takes & (TABLE | OPTIONAL)) == TABLE && command->table[0] == '\0') ||
        ((action->takes & REGION) != 0 && command->region[0] == '\0'))
        return pl_reason_set(why, PL_EINVALID, "expected: perilune region %s", action->usage);
    if (strcmp(action->verb, "REJOIN") == 0 && !command->has_option)
        return pl_reason_set(
            why, PL_EINVALID,
            "rejoin deletes all items of %s in this region: export what you need, then add --discard",
            command->table);
    return 0;
}

static int read_arguments(struct command *command, int count, char **args, struct pl_reason *why)
{
    int rc = 0;

    for (int i = 0; count > 0 && i < ACTION_COUNT; i++)
        if (strcmp(args[0], actions[i].name) == 0)
            command->action = &actions[i];
    if (command->action == NULL) {
        pl_reason_set(
            why, PL_EINVALID,
            "expected: perilune region add | list | wait | verify | remove | pause | resume | rejoin | keep");
        return PL_EINVALID;
    }
    for (int i = 1; rc == 0 && i < count; i++)
        rc = strncmp(args[i], "--", 2) == 0 ? take_flag(command, count, args, &i, why)
                                            : take_word(command, args[i], why);
    return rc != 0 ? rc : check_complete(command, why);
}

/* ---- the command -------------------------------------------------------------------------------------- */

/* The server names the request's word, and the user needs the flag. */
static void print_failure(const char *message)
{
    const char *word = strstr(message, PL_WORDS_ADD_FORCE);

    fputs("perilune region: ", stderr);
    if (word == NULL) {
        print_line(stderr, pl_str(message), "");
        return;
    }
    pl_grid_print_text(pl_bytes(message, (size_t)(word - message)), stderr);
    print_line(stderr, pl_str("add --force"), word + strlen(PL_WORDS_ADD_FORCE));
}

static int run(struct command *command, pl_shell_secret_fn configured)
{
    struct pl_reason why = { { 0 } };
    int rc = pl_admin_open(&command->admin, configured, &why);

    if (rc == 0) {
        start_clock(command);
        rc = command->action->run(command, &why);
        alarm(0);
    }
    if (rc == 0 && fflush(stdout) != 0)
        rc = refuse_output(&why);
    if (rc != 0)
        print_failure(message_of(rc, &why));
    return rc != 0 || command->different > 0 ? EXIT_FAILED : 0;
}

int pl_regions_main(int arg_count, char **args, pl_shell_secret_fn configured)
{
    struct command command = {
        .table = "", .region = "", .admin.options.addresses = PL_CONNECT_ADDRESS, .timeout_s = TIMEOUT_S
    };
    struct pl_reason why = { { 0 } };
    int code = EXIT_USAGE;

    setlocale(LC_CTYPE, "C.UTF-8");
    if (read_arguments(&command, arg_count, args, &why) == 0)
        code = run(&command, configured);
    else
        print_failure(why.text);
    pl_admin_close(&command.admin);
    pl_buf_deinit(&command.request);
    pl_buf_deinit(&command.text);
    pl_buf_deinit(&command.cursor);
    cJSON_Delete(command.reply);
    return code;
}
