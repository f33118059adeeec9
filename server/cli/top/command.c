/* SPDX-License-Identifier: MIT */
#include "cli/top/command.h"

#include "base/config_file.h"
#include "base/machine.h"
#include "base/text.h"
#include "cli/top/sections.h"
#include "cli/top/terminal.h"

#include <locale.h>
#include <stdlib.h>
#include <unistd.h>

enum { EXIT_FAILED = 1, EXIT_USAGE = 2 };
enum {
    INTERVAL_MS = 2000, /* also in the help, as is the next */
    ROWS = 10,
    PATIENCE_MS = 10000, /* with a silent node, when it prints once */
    POLL_US = 20000,
    REDRAW_MS = 1000, /* without news, because ages grow */
    UNLIMITED_WIDTH = 1000,
    SPACIOUS_HEIGHT = 40, /* from here on, an empty line parts the sections */
    OVERVIEW = -1,
};

struct command {
    struct pl_connect_options options;
    struct pl_connector connector;
    struct pl_top_probes probes;
    uint32_t interval_ms, rows;
    bool once;
};

/* ---- arguments ---------------------------------------------------------------------------------------- */

enum { INTERVAL = PL_FLAG_OWN, ONCE, ROW_COUNT };

static const struct pl_flag flags[] = {
    PL_CONNECT_FLAGS("line protocol address of a server, or of any node", ", which needs admin=*"),
    [INTERVAL] = { "--interval", "S", "seconds between two samples, over which rates are measured [2]", 0 },
    [ONCE] = { "--once", "", "print once and exit, as it does without a terminal", 0 },
    [ROW_COUNT] = { "--rows", "N", "rows of each section when it prints once [10]", 0 },
    { 0 },
};

void pl_top_print_flags(FILE *out)
{
    pl_flag_print(flags, 0, 24, out);
}

static int read_number(const struct pl_flag_reader *reader, double least, double most, double factor,
                       uint32_t *out, struct pl_reason *why)
{
    char *end;
    double number = strtod(reader->value, &end);

    if (*end != '\0' || !(number >= least && number <= most))
        return pl_reason_set(why, PL_EINVALID, "expected a number from %g to %.0f after %s, found %s", least,
                             most, flags[reader->row].name, pl_config_shown(reader->value));
    *out = (uint32_t)(number * factor);
    return 0;
}

static int read_arguments(struct command *command, int count, char **args, struct pl_reason *why)
{
    struct pl_flag_reader reader = {
        .flags = flags, .connect = &command->options, .count = count, .args = args
    };
    int rc = 0;

    for (int i = 0; i < count && rc == 0; i++) {
        rc = pl_flag_read(&reader, &i, why);
        if (rc == PL_ENOTFOUND)
            rc = pl_reason_set(why, PL_EINVALID, "unexpected argument %s: see perilune help top",
                               pl_config_shown(args[i]));
        else if (rc == 0 && reader.row == INTERVAL)
            rc = read_number(&reader, 0.1, 3600, 1000, &command->interval_ms, why);
        else if (rc == 0 && reader.row == ROW_COUNT)
            rc = read_number(&reader, 1, 1e6, 1, &command->rows, why);
        command->once = command->once || reader.row == ONCE;
    }
    return rc != 0 ? rc : pl_address_parse_list(command->options.addresses, &command->connector.nodes, why);
}

/* ---- printing once ------------------------------------------------------------------------------------ */

static void deinit_sheets(struct pl_sheet sheets[PL_TOP_SECTION_COUNT])
{
    for (int i = 0; i < PL_TOP_SECTION_COUNT; i++)
        pl_sheet_deinit(&sheets[i]);
}

/* The problems take no space while there are none. */
static int first_section(const struct pl_sheet *sheets)
{
    return pl_sheet_row_count(&sheets[PL_TOP_PROBLEMS]) > 0 ? PL_TOP_PROBLEMS : PL_TOP_NODES;
}

/* Under the lock. True if each node has given two samples, or has failed. */
static bool has_rates(const struct pl_top_probes *probes)
{
    for (const struct pl_top_probe *probe = probes->first; probe != NULL; probe = probe->next)
        if (!probe->has_left && probe->before.stats == NULL && probe->problem.text[0] == '\0')
            return false;
    return true;
}

static int check_complete(const struct pl_top_probes *probes, uint64_t now_ms, struct pl_reason *why)
{
    struct pl_reason names = { "" };
    int count = 0;

    for (const struct pl_top_probe *probe = probes->first; probe != NULL; probe = probe->next) {
        struct pl_reason earlier = names;

        if (!probe->has_left && !pl_top_probe_is_current(probe, now_ms))
            pl_reason_set(&names, 0, "%s%s%s", earlier.text, count++ > 0 ? ", " : "", probe->name);
    }
    if (count == 0)
        return 0;
    return pl_reason_set(why, PL_ECLOSED, "%s %s not answered, so the numbers are incomplete", names.text,
                         count == 1 ? "has" : "have");
}

static int print_once(struct command *command, struct pl_reason *why)
{
    struct pl_top_probes *probes = &command->probes;
    struct pl_sheet sheets[PL_TOP_SECTION_COUNT] = { 0 };
    uint64_t now_ms, until_ms = pl_machine_uptime_ms() + command->interval_ms + PATIENCE_MS;
    int rc;

    pthread_mutex_lock(&probes->lock);
    while ((now_ms = pl_machine_uptime_ms()) < until_ms &&
           !(has_rates(probes) && probes->has_asked_problems)) {
        pthread_mutex_unlock(&probes->lock);
        usleep(POLL_US);
        pthread_mutex_lock(&probes->lock);
    }
    rc = pl_top_sections_fill(probes, now_ms, sheets);
    for (int first = first_section(sheets), i = first; rc == 0 && i < PL_TOP_SECTION_COUNT; i++) {
        fputs(i > first ? "\n" : "", stdout);
        pl_sheet_print(&sheets[i], i == PL_TOP_NODES ? SIZE_MAX : command->rows, UNLIMITED_WIDTH, false,
                       stdout);
    }
    if (rc == 0)
        rc = check_complete(probes, now_ms, why);
    pthread_mutex_unlock(&probes->lock);
    deinit_sheets(sheets);
    return fflush(stdout) == 0 || rc != 0 ? rc : pl_reason_set(why, PL_EIO, "cannot write the output");
}

/* ---- live --------------------------------------------------------------------------------------------- */

/* The problems get up to a third. Then the sections take turns until the lines are used up. Returns how many are left. */
static int share_lines(const struct pl_sheet *sheets, int lines, size_t rows[PL_TOP_SECTION_COUNT])
{
    size_t problems = pl_sheet_row_count(&sheets[PL_TOP_PROBLEMS]), third = (size_t)lines / 3;

    rows[PL_TOP_PROBLEMS] = problems < third ? problems : third;
    lines -= (int)rows[PL_TOP_PROBLEMS];
    for (int before = -1; lines > 0 && lines != before;) {
        before = lines;
        for (int i = PL_TOP_SECTION_COUNT - 1; i >= 0 && lines > 0; i--) {
            bool wants = rows[i] < pl_sheet_row_count(&sheets[i]);

            rows[i] += wants;
            lines -= wants;
        }
    }
    return lines;
}

/* Returns how many of the lines are left. */
static int print_overview(struct pl_sheet *sheets, int width, int lines, FILE *out)
{
    size_t rows[PL_TOP_SECTION_COUNT] = { 0 };
    bool is_spacious = lines >= SPACIOUS_HEIGHT - 1;
    int first = lines < PL_TOP_SECTION_COUNT ? PL_TOP_NODES : first_section(sheets);
    int count = lines < PL_TOP_SECTION_COUNT - first ? lines : PL_TOP_SECTION_COUNT - first;

    lines = share_lines(sheets, lines - count - (is_spacious ? count - 1 : 0), rows);
    for (int i = first; i < first + count; i++) {
        fputs(is_spacious && i > first ? "\n" : "", out);
        pl_sheet_print(&sheets[i], rows[i], width, true, out);
    }
    return lines;
}

static void print_screen(struct pl_sheet *sheets, int view, const struct pl_terminal *terminal, FILE *out)
{
    int lines = terminal->height - 1;

    if (view == OVERVIEW) {
        lines = print_overview(sheets, terminal->width, lines, out);
    } else if (lines-- > 0) {
        size_t count = pl_sheet_row_count(&sheets[view]);

        pl_sheet_print(&sheets[view], (size_t)lines, terminal->width, true, out);
        lines -= count < (size_t)lines ? (int)count : lines;
    }
    while (lines-- > 0)
        fputc('\n', out);
    pl_sheet_print_text("0 all 1 nodes 2 procs 3 tables 4 keys 5 slow 6 clients 7 disk 8 problems q quit",
                        terminal->width, out);
}

static int draw(struct pl_top_probes *probes, int view, const struct pl_terminal *terminal)
{
    struct pl_sheet sheets[PL_TOP_SECTION_COUNT] = { 0 };
    char *text = NULL;
    size_t len = 0;
    FILE *out = open_memstream(&text, &len);
    int rc;

    if (out == NULL)
        return PL_ENOMEM;
    pthread_mutex_lock(&probes->lock);
    rc = pl_top_sections_fill(probes, pl_machine_uptime_ms(), sheets);
    if (rc == 0)
        print_screen(sheets, view, terminal, out);
    pthread_mutex_unlock(&probes->lock);
    deinit_sheets(sheets);
    if (fclose(out) != 0)
        rc = PL_ENOMEM;
    if (rc == 0)
        pl_terminal_show(pl_bytes(text, len));
    free(text);
    return rc;
}

static uint64_t changes_of(struct pl_top_probes *probes)
{
    uint64_t changes;

    pthread_mutex_lock(&probes->lock);
    changes = probes->changes;
    pthread_mutex_unlock(&probes->lock);
    return changes;
}

static int show_live(struct pl_top_probes *probes, struct pl_terminal *terminal)
{
    uint64_t drawn_changes = 0, drawn_ms = pl_machine_uptime_ms();
    int view = OVERVIEW, rc = 0, key;

    while (rc == 0 && (key = pl_terminal_wait(terminal)) != PL_TERMINAL_ENDED && key != 'q') {
        uint64_t changes = changes_of(probes), now_ms = pl_machine_uptime_ms();

        if (key >= '0' && key <= '0' + PL_TOP_SECTION_COUNT)
            view = key == '0' ? OVERVIEW : key == '8' ? PL_TOP_PROBLEMS : key - '0';
        if (key == PL_TERMINAL_NOTHING && changes == drawn_changes && now_ms - drawn_ms < REDRAW_MS)
            continue;
        rc = draw(probes, view, terminal);
        drawn_changes = changes;
        drawn_ms = now_ms;
    }
    pl_terminal_close(terminal);
    return rc;
}

/* ---- the command -------------------------------------------------------------------------------------- */

static int report(int rc, const struct pl_reason *why, int code)
{
    if (rc != 0)
        pl_text_print(stderr, true, "perilune top: %s\n", pl_reason_text(why, rc));
    return rc == 0 ? 0 : code;
}

static int run(struct command *command)
{
    struct pl_reason why = { { 0 } };
    struct pl_terminal terminal;
    int rc = pl_top_probes_start(&command->probes, &command->connector, command->interval_ms, &why), code;

    if (rc == 0) {
        why.text[0] = '\0';
        rc = !command->once && pl_terminal_open(&terminal) ? show_live(&command->probes, &terminal)
                                                           : print_once(command, &why);
    }
    code = report(rc, &why, EXIT_FAILED);
    if (!pl_top_probes_stop(&command->probes))
        _exit(code);
    return code;
}

int pl_top_main(int arg_count, char **args, pl_shell_secret_fn configured)
{
    struct command command = { .options.addresses = PL_CONNECT_ADDRESS,
                               .interval_ms = INTERVAL_MS,
                               .rows = ROWS };
    struct pl_reason why = { { 0 } };
    int code = report(read_arguments(&command, arg_count, args, &why), &why, EXIT_USAGE);

    setlocale(LC_CTYPE, "C.UTF-8");
    if (code == 0)
        code = report(pl_connector_load(&command.connector, &command.options, configured, &why), &why,
                      EXIT_FAILED);
    if (code == 0)
        code = run(&command);
    pl_connector_deinit(&command.connector);
    return code;
}
