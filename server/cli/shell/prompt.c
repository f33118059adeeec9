/* SPDX-License-Identifier: MIT */
#include "cli/shell/prompt.h"

#include "cli/shell/pager.h"
#include "protocol/line/verbs.h"

#include <fcntl.h>
#include <histedit.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>
#include <wchar.h>

enum { HISTORY_LINES = 1000 };

struct pl_prompt {
    EditLine *edit;
    History *history;
    char *history_path; /* NULL: no home */
    pl_completion_names names;
    void *state;
    struct pl_bytes begun; /* the lines of the statement before this one */
    bool cancelled;
};

/* --- Tab --- */

/* libedit counts what it deletes in characters. */
static int count_characters(struct pl_bytes text)
{
    int count = 0;

    for (size_t i = 0; i < text.len; i++)
        count += ((uint8_t)text.data[i] & 0xC0) != 0x80; /* the others continue a character */
    return count;
}

/* Print lines in columns, as ls does. */
static void print_in_columns(struct pl_bytes lines)
{
    int width, height, widest = 0, column = 0;
    const char *at = lines.data, *end = at + lines.len, *newline;

    for (; at < end; at = newline + 1) {
        newline = memchr(at, '\n', (size_t)(end - at));
        if (newline - at > widest)
            widest = (int)(newline - at);
    }
    pl_terminal_size(&width, &height);
    putchar('\n');
    for (at = lines.data; at < end; at = newline + 1) {
        newline = memchr(at, '\n', (size_t)(end - at));
        column += widest + 2;
        if (newline + 1 == end || column + widest > width) {
            printf("%.*s\n", (int)(newline - at), at);
            column = 0;
        } else {
            printf("%.*s%*s", (int)(newline - at), at,
                   widest + 2 - count_characters(pl_bytes(at, (size_t)(newline - at))), "");
        }
    }
}

static unsigned char insert(EditLine *edit, struct pl_completion *c)
{
    size_t common = c->common.len;

    pl_buf_append_bytes(&c->common, pl_str(c->count == 1 ? c->end : ""));
    pl_buf_append_byte(&c->common, '\0');
    if (c->count == 0 || pl_buf_status(&c->common) != 0 || pl_buf_status(&c->words) != 0)
        return CC_REFRESH_BEEP;
    if (c->count > 1 && common <= c->typed.len) {
        print_in_columns(pl_buf_view(&c->words));
        return CC_REDISPLAY;
    }
    el_deletestr(edit, count_characters(c->typed));
    return el_insertstr(edit, c->common.data) != 0 ? CC_REFRESH_BEEP : CC_REFRESH;
}

static unsigned char complete(EditLine *edit, int key)
{
    const LineInfo *info = el_line(edit);
    struct pl_completion completion;
    struct pl_buf text = { 0 };
    struct pl_prompt *prompt;
    unsigned char action;

    (void)key;
    el_get(edit, EL_CLIENTDATA, &prompt);
    pl_buf_append_bytes(&text, prompt->begun);
    if (prompt->begun.len > 0)
        pl_buf_append_byte(&text, ' ');
    pl_buf_append(&text, info->buffer, (size_t)(info->cursor - info->buffer));
    pl_complete(pl_buf_view(&text), prompt->names, prompt->state, &completion);
    action = insert(edit, &completion);
    pl_completion_deinit(&completion);
    pl_buf_deinit(&text);
    return action;
}

/* --- pasted text --- */

/*
 * Terminals put brackets around pasted text if they are told to. Then a tab in it is no key, and a pager that a
 * pasted statement opens does not read the statements after it.
 */
#define PASTE_BEGINS "\\e[200~" /* in the words of EL_BIND */
#define PASTE_ENDS   L"\033[201~"

static void append_pasted(struct pl_buf *text, wchar_t c)
{
    static const wchar_t quote = L'V' & 31; /* inserts the next key as it is */

    if (c == L'\t')
        pl_buf_append(text, &quote, sizeof quote);
    if (c == L'\r')
        c = L'\n';
    if (c >= L' ' || c == L'\t' || c == L'\n' || c == L'\033')
        pl_buf_append(text, &c, sizeof c);
}

static bool ends_with(const struct pl_buf *text, const wchar_t *end, size_t len)
{
    return text->len >= len && memcmp(text->data + text->len - len, end, len) == 0;
}

static void set_paste_brackets(bool wanted)
{
    const char *terminal = getenv("TERM");

    if (terminal == NULL || strcmp(terminal, "dumb") == 0)
        return;
    fputs(wanted ? "\033[?2004h" : "\033[?2004l", stdout);
    fflush(stdout);
}

/* The text is read to its end, and then taken as if it was typed. */
static unsigned char paste(EditLine *edit, int key)
{
    static const size_t end_len = sizeof PASTE_ENDS - sizeof(wchar_t);
    struct pl_buf text = { 0 };
    wchar_t c;

    (void)key;
    while (!ends_with(&text, PASTE_ENDS, end_len) && pl_buf_status(&text) == 0 && el_wgetc(edit, &c) == 1)
        append_pasted(&text, c);
    if (ends_with(&text, PASTE_ENDS, end_len))
        text.len -= end_len;
    c = L'\0';
    pl_buf_append(&text, &c, sizeof c);
    if (pl_buf_status(&text) == 0)
        el_wpush(edit, (const wchar_t *)(const void *)text.data);
    pl_buf_deinit(&text);
    return CC_NORM;
}

/* --- Ctrl-C and Ctrl-Z --- */

/* End the line as Return does. It stays on the screen, and pl_prompt_read() reports that it was cancelled. */
static unsigned char cancel(EditLine *edit, int key)
{
    const LineInfo *info = el_line(edit);
    struct pl_prompt *prompt;

    (void)key;
    el_get(edit, EL_CLIENTDATA, &prompt);
    prompt->cancelled = true;
    el_cursor(edit, (int)(info->lastchar - info->cursor));
    el_insertstr(edit, "^C");
    el_push(edit, "\n");
    return CC_REFRESH;
}

/* With EL_SIGNAL, libedit restores the terminal before the process stops, and sets it again afterwards. */
static unsigned char suspend(EditLine *edit, int key)
{
    (void)edit, (void)key;
    raise(SIGTSTP);
    return CC_REDISPLAY;
}

/* --- history --- */

static char *path_of_history(void)
{
    const char *home = getenv("HOME");
    char *path = NULL;

    if (home == NULL || *home == '\0' || asprintf(&path, "%s/.perilune_history", home) < 0)
        return NULL;
    return path;
}

/* The history file has libedit's format: octal escapes as in C. */
static void append_escaped(struct pl_buf *out, struct pl_bytes text)
{
    for (size_t i = 0; i < text.len; i++) {
        uint8_t byte = (uint8_t)text.data[i];

        if (byte <= ' ' || byte == '\\' || byte == 0x7F)
            pl_buf_append_format(out, "\\%03o", byte);
        else
            pl_buf_append_byte(out, byte);
    }
    pl_buf_append_byte(out, '\n');
}

/*
 * One write for each statement, because several shells may use the file. Statements may contain private data,
 * so only the user may read it.
 */
static void append_to_file(const char *path, struct pl_bytes statement)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, S_IRUSR | S_IWUSR);
    struct pl_buf text = { 0 };

    if (fd < 0)
        return;
    if (lseek(fd, 0, SEEK_END) == 0)
        pl_buf_append_bytes(&text, pl_str("_HiStOrY_V2_\n"));
    append_escaped(&text, statement);
    if (pl_buf_status(&text) == 0)
        (void)!write(fd, text.data, text.len);
    pl_buf_deinit(&text);
    close(fd);
}

/* A typing error in AUTH must not give its secret away. */
static bool has_secret(const char *statement)
{
    return pl_verb_guess(pl_bytes(statement, strcspn(statement, " \t"))) == &pl_verbs[PL_VERB_AUTH];
}

void pl_prompt_remember(struct pl_prompt *prompt, struct pl_bytes statement)
{
    struct pl_buf text = { 0 };
    HistEvent event;

    pl_buf_append_bytes(&text, statement);
    pl_buf_append_byte(&text, '\0');
    if (pl_buf_status(&text) == 0 && !has_secret(text.data)) {
        history(prompt->history, &event, H_ENTER, text.data);
        if (prompt->history_path != NULL)
            append_to_file(prompt->history_path, statement);
    }
    pl_buf_deinit(&text);
}

/* Every statement is appended to the file, so it is shortened here when it has become long. */
static void open_history(struct pl_prompt *prompt)
{
    HistEvent event;

    history(prompt->history, &event, H_SETSIZE, HISTORY_LINES);
    history(prompt->history, &event, H_SETUNIQUE, 1);
    prompt->history_path = path_of_history();
    if (prompt->history_path != NULL &&
        history(prompt->history, &event, H_LOAD, prompt->history_path) > 2 * HISTORY_LINES)
        history(prompt->history, &event, H_SAVE, prompt->history_path);
}

/* --- the prompt --- */

static char *prompt_text(EditLine *edit)
{
    static char first[] = "> ", next[] = ". ";
    struct pl_prompt *prompt;

    el_get(edit, EL_CLIENTDATA, &prompt);
    return prompt->begun.len > 0 ? next : first;
}

static void bind_keys(EditLine *edit)
{
    static const struct {
        const char *key, *function;
    } keys[] = {
        { "^I", "complete" },
        { "^C", "cancel" },
        { "^Z", "suspend" },
        { PASTE_BEGINS, "paste" },
        { "\\e[1;5D", "ed-prev-word" }, /* Ctrl and Alt with the arrows */
        { "\\e[1;5C", "em-next-word" },
        { "\\e[1;3D", "ed-prev-word" },
        { "\\e[1;3C", "em-next-word" },
        { "\\e[5~", "ed-search-prev-history" }, /* Page up and down */
        { "\\e[6~", "ed-search-next-history" },
        { "\\e[2~", "ed-unassigned" }, /* Insert */
    };

    el_set(edit, EL_ADDFN, "complete", "complete a word", complete);
    el_set(edit, EL_ADDFN, "cancel", "forget the line", cancel);
    el_set(edit, EL_ADDFN, "suspend", "stop the shell for a while", suspend);
    el_set(edit, EL_ADDFN, "paste", "take pasted text", paste);
    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++)
        el_set(edit, EL_BIND, keys[i].key, keys[i].function, NULL);
    /* While a line is edited, Ctrl-C and Ctrl-Z are plain keys and send no signals. */
    el_set(edit, EL_SETTY, "-d", "-isig", NULL);
}

struct pl_prompt *pl_prompt_open(pl_completion_names names, void *state)
{
    struct pl_prompt *prompt = calloc(1, sizeof *prompt);

    if (prompt == NULL)
        return NULL;
    prompt->names = names;
    prompt->state = state;
    prompt->edit = el_init("perilune", stdin, stdout, stderr);
    prompt->history = history_init();
    if (prompt->edit == NULL || prompt->history == NULL) {
        pl_prompt_close(prompt);
        return NULL;
    }
    open_history(prompt);
    el_set(prompt->edit, EL_CLIENTDATA, prompt);
    el_set(prompt->edit, EL_PROMPT, prompt_text);
    el_set(prompt->edit, EL_SIGNAL, 1);
    el_set(prompt->edit, EL_EDITOR, "emacs");
    el_set(prompt->edit, EL_HIST, history, prompt->history);
    bind_keys(prompt->edit);
    el_source(prompt->edit, NULL);
    return prompt;
}

enum pl_prompt_state pl_prompt_read(struct pl_prompt *prompt, struct pl_bytes begun, struct pl_bytes *out)
{
    const char *line;
    int len;

    prompt->begun = begun;
    prompt->cancelled = false;
    set_paste_brackets(true);
    line = el_gets(prompt->edit, &len);
    set_paste_brackets(false);
    if (prompt->cancelled)
        return PL_PROMPT_CANCELLED;
    if (line == NULL || len <= 0)
        return PL_PROMPT_END;
    if (line[len - 1] == '\n')
        len--;
    *out = pl_bytes(line, (size_t)len);
    return PL_PROMPT_LINE;
}

void pl_prompt_close(struct pl_prompt *prompt)
{
    if (prompt->history != NULL)
        history_end(prompt->history);
    if (prompt->edit != NULL)
        el_end(prompt->edit);
    free(prompt->history_path);
    free(prompt);
}
