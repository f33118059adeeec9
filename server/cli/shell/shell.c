/* SPDX-License-Identifier: MIT */
#include "cli/shell/shell.h"

#include "base/config_file.h"
#include "cli/shell/prompt.h"
#include "cli/shell/session.h"

#include <langinfo.h>
#include <locale.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { EXIT_FAILED = 1, EXIT_USAGE = 2, COMMANDS_MAX = 256 };

struct shell {
    struct pl_session session;
    const char *commands[COMMANDS_MAX]; /* of -c */
    int command_count;
    const char *file; /* NULL: none */
    struct pl_connect_options connect;
};

/* --- where statements come from --- */

static void run_commands(struct shell *shell)
{
    for (int i = 0; i < shell->command_count && !shell->session.over; i++) {
        struct pl_source source;

        pl_source_open_text(&source, shell->commands[i]);
        pl_session_run(&shell->session, &source);
        pl_source_close(&source);
    }
}

static void run_file(struct pl_session *session, const char *path)
{
    struct pl_source source;
    struct pl_reason why;

    if (pl_source_open(&source, path, &why) != 0) {
        pl_session_fail(session, why.text);
        return;
    }
    pl_session_run(session, &source);
    pl_source_close(&source);
}

static void run_pipe(struct pl_session *session)
{
    struct pl_source source;

    pl_source_open_pipe(&source);
    pl_session_run(session, &source);
    pl_source_close(&source);
}

static void look_up(void *state, enum pl_lookup_kind kind, struct pl_bytes source, struct pl_buf *names)
{
    struct pl_session *session = state;

    pl_session_look_up(session, kind, source, names);
}

static void run_typed(struct pl_session *session, struct pl_prompt *prompt, struct pl_statement *statement)
{
    pl_prompt_remember(prompt, pl_buf_view(&statement->text));
    pl_session_run_one(session, statement);
    pl_statement_clear(statement);
}

static void talk(struct pl_session *session)
{
    struct pl_prompt *prompt = pl_prompt_open(look_up, session);
    struct pl_statement statement = { 0 };
    enum pl_prompt_state state = PL_PROMPT_LINE;
    struct pl_bytes line;

    if (prompt == NULL) {
        pl_session_fail(session, "out of memory");
        return;
    }
    signal(SIGINT, SIG_IGN); /* a statement that can be interrupted sets its own handler */
    session->interactive = true;
    puts("HELP lists the verbs, HELP verb explains one, Tab completes, Ctrl-D exits.");
    while (!session->over && state != PL_PROMPT_END) {
        state = pl_prompt_read(prompt, pl_buf_view(&statement.text), &line);
        if (state == PL_PROMPT_CANCELLED)
            pl_statement_clear(&statement);
        if (state != PL_PROMPT_LINE)
            continue;
        if (pl_statement_ends_before(&statement, line))
            run_typed(session, prompt, &statement);
        if (pl_statement_add(&statement, line, 1) == PL_STATEMENT_WHOLE)
            run_typed(session, prompt, &statement);
    }
    if (!session->over)
        putchar('\n');
    pl_statement_deinit(&statement);
    pl_prompt_close(prompt);
    session->failed = false; /* a person has seen the error */
}

/* --- arguments --- */

enum { COMMAND = PL_FLAG_OWN, FILE_PATH, FILE_SHORT, STOP_ON_ERROR };

static const struct pl_flag flags[] = {
    PL_CONNECT_FLAGS(
        "line protocol address of the server, or of several cluster nodes",
        "; the secret is read from PERILUNE_ACCESS_KEYS, the configuration file or the terminal"),
    [COMMAND] = { "-c", "COMMAND", "run this statement; can be repeated", 0 },
    [FILE_PATH] = { "--file", "FILE", "run the statements in a file, or - for standard input; short form: -f",
                    0 },
    [FILE_SHORT] = { "-f", "FILE", NULL, 0 },
    [STOP_ON_ERROR] = { "--stop-on-error", "", "stop after the first statement that fails", 0 },
    { 0 },
};

void pl_shell_print_flags(FILE *out)
{
    pl_flag_print(flags, 0, 24, out);
}

static int take_flag(struct shell *shell, int row, const char *value, struct pl_reason *why)
{
    if (row == PL_FLAG_CONNECT)
        return pl_address_parse_list(value, &shell->session.connector.nodes, why);
    if (row == COMMAND && shell->command_count == COMMANDS_MAX)
        return pl_reason_set(why, PL_EINVALID, "too many -c: use --file");
    if (row == COMMAND)
        shell->commands[shell->command_count++] = value;
    else if (row == FILE_PATH || row == FILE_SHORT)
        shell->file = value;
    else if (row == STOP_ON_ERROR)
        shell->session.stop_on_error = true;
    return 0;
}

static int read_arguments(struct shell *shell, int count, char **args)
{
    struct pl_flag_reader reader = {
        .flags = flags, .connect = &shell->connect, .count = count, .args = args
    };
    struct pl_reason why;

    for (int i = 0; i < count; i++) {
        int rc = pl_flag_read(&reader, &i, &why);

        if (rc == PL_ENOTFOUND)
            pl_reason_set(&why, rc, "expected --connect, -c or --file, found %s", pl_config_shown(args[i]));
        if (rc != 0 || take_flag(shell, reader.row, reader.value, &why) != 0) {
            fprintf(stderr, "perilune shell: %s\n", why.text);
            return EXIT_USAGE;
        }
    }
    return 0;
}

static void run_all(struct shell *shell)
{
    struct pl_session *session = &shell->session;

    run_commands(shell);
    if (shell->file != NULL)
        run_file(session, shell->file);
    else if (shell->command_count == 0 && session->person && isatty(STDIN_FILENO))
        talk(session);
    else if (shell->command_count == 0)
        run_pipe(session);
}

/* Kept for as long as the shell runs: it may have to connect again. */
static bool load_credentials(struct shell *shell, pl_shell_secret_fn configured)
{
    struct pl_session *session = &shell->session;
    struct pl_reason why = { { 0 } };
    int rc = pl_connector_load(&session->connector, &shell->connect, configured, &why);

    if (rc != 0)
        pl_session_fail(session, pl_reason_text(&why, rc));
    return rc == 0;
}

/* Such a run is one pipeline, which waits for no reply before it is sent and is never continued elsewhere. */
static bool sends_only_a_file(const struct shell *shell)
{
    const struct pl_connector *connector = &shell->session.connector;
    struct stat file;

    return connector->nodes.count == 1 && connector->user == NULL && connector->tls == NULL &&
           shell->command_count == 0 && shell->file != NULL && stat(shell->file, &file) == 0 &&
           S_ISREG(file.st_mode);
}

/* For the widths of characters only. Without a UTF-8 locale, most terminals still show UTF-8. */
static void choose_locale(void)
{
    setlocale(LC_CTYPE, "");
    if (strcmp(nl_langinfo(CODESET), "UTF-8") != 0)
        setlocale(LC_CTYPE, "C.UTF-8");
}

int pl_shell_main(int arg_count, char **args, pl_shell_secret_fn configured)
{
    struct shell shell = { .session = { .connector.nodes = { { { "127.0.0.1", 7890 } }, 1 },
                                        .client = { .fd = -1 },
                                        .aside = { .fd = -1 } } };
    struct pl_session *session = &shell.session;
    int rc;

    rc = read_arguments(&shell, arg_count, args);
    if (rc != 0)
        return rc;
    choose_locale();
    signal(SIGPIPE, SIG_DFL); /* `perilune shell -c .. | head` ends with head */
    session->person = isatty(STDOUT_FILENO) != 0;
    session->pager = session->person && isatty(STDIN_FILENO) && shell.file == NULL;
    if (load_credentials(&shell, configured)) {
        session->connects_once = sends_only_a_file(&shell);
        if (pl_session_open(session))
            run_all(&shell);
    }
    pl_session_close(session);
    return session->failed ? EXIT_FAILED : 0;
}
