/* SPDX-License-Identifier: MIT */
#include "cli/shell/pager.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

/* -F: leave at once if everything fits. -R: show colours. -X: keep the text on the screen afterwards. */
static const char usual[] = "if command -v less >/dev/null; then exec less -FRX; else exec more; fi";

void pl_terminal_size(int *columns, int *lines)
{
    struct winsize size = { 0 };

    ioctl(STDOUT_FILENO, TIOCGWINSZ, &size);
    *columns = size.ws_col > 0 ? size.ws_col : 80;
    *lines = size.ws_row > 0 ? size.ws_row : 24;
}

FILE *pl_pager_open(struct pl_pager *pager, bool wanted)
{
    const char *command = getenv("PAGER");

    *pager = (struct pl_pager){ 0 };
    if (wanted && (command == NULL || *command != '\0'))
        pager->held = open_memstream(&pager->text, &pager->text_len);
    return pager->held != NULL ? pager->held : stdout;
}

/* Counts bytes instead of columns, so it may use the pager too early. There `less -F` counts again. */
static bool fits(const struct pl_pager *pager)
{
    int columns, lines, used = 0;
    const char *at = pager->text, *newline;

    pl_terminal_size(&columns, &lines);
    while (used < lines && (newline = strchr(at, '\n')) != NULL) {
        used += 1 + (int)((newline - at) / columns);
        at = newline + 1;
    }
    return used < lines;
}

/* A person who leaves the pager early closes its pipe. That and Ctrl-C must not end the shell. */
static void start_program(struct pl_pager *pager)
{
    const char *command = getenv("PAGER");

    fflush(stdout);
    pager->program = popen(command != NULL ? command : usual, "we");
    pager->broken_pipe_before = signal(SIGPIPE, SIG_IGN);
    pager->interrupt_before = signal(SIGINT, SIG_IGN);
}

static void release_text(struct pl_pager *pager, FILE *out)
{
    fclose(pager->held);
    pager->held = NULL;
    fwrite(pager->text, 1, pager->text_len, out);
    free(pager->text);
    pager->text = NULL;
}

bool pl_pager_show(struct pl_pager *pager, FILE **out)
{
    if (pager->held != NULL) {
        fflush(pager->held);
        if (fits(pager))
            return true;
        start_program(pager);
        *out = pager->program != NULL ? pager->program : stdout;
        release_text(pager, *out);
    }
    return fflush(*out) == 0;
}

void pl_pager_close(struct pl_pager *pager)
{
    if (pager->held != NULL)
        release_text(pager, stdout);
    if (pager->program == NULL)
        return;
    pclose(pager->program);
    signal(SIGPIPE, pager->broken_pipe_before);
    signal(SIGINT, pager->interrupt_before);
}
