/* SPDX-License-Identifier: MIT */
#include "cli/top/terminal.h"

#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <unistd.h>

enum { WAIT_MS = 200, DEFAULT_WIDTH = 80, DEFAULT_HEIGHT = 24 };

/* The second screen, without a cursor and without wrapping. */
#define ENTER "\033[?1049h\033[?25l\033[?7l"
#define LEAVE "\033[?7h\033[?25h\033[?1049l"

/* A signal handler has no other place for its state. */
static atomic_bool is_ended;

static void end(int number)
{
    (void)number;
    atomic_store(&is_ended, true);
}

/* True if the size has changed. */
static bool measure(struct pl_terminal *terminal)
{
    struct pl_terminal old = *terminal;
    struct winsize size = { 0 };

    (void)ioctl(STDOUT_FILENO, TIOCGWINSZ, &size);
    terminal->width = size.ws_col > 0 ? size.ws_col : DEFAULT_WIDTH;
    terminal->height = size.ws_row > 0 ? size.ws_row : DEFAULT_HEIGHT;
    return terminal->width != old.width || terminal->height != old.height;
}

bool pl_terminal_open(struct pl_terminal *terminal)
{
    static const int signals[] = { SIGINT, SIGTERM, SIGHUP, SIGQUIT };
    const char *type = getenv("TERM");
    struct termios keys;

    *terminal = (struct pl_terminal){ 0 };
    if (!isatty(STDOUT_FILENO) || (type != NULL && strcmp(type, "dumb") == 0) ||
        tcgetattr(STDIN_FILENO, &terminal->before) != 0)
        return false;
    for (size_t i = 0; i < sizeof signals / sizeof signals[0]; i++)
        signal(signals[i], end);
    keys = terminal->before;
    keys.c_lflag &= ~(tcflag_t)(ICANON | ECHO);
    keys.c_cc[VMIN] = 1;
    keys.c_cc[VSUSP] = _POSIX_VDISABLE; /* the shell would get the terminal in this state */
    (void)tcsetattr(STDIN_FILENO, TCSANOW, &keys);
    (void)measure(terminal);
    fputs(ENTER, stdout);
    return true;
}

void pl_terminal_close(struct pl_terminal *terminal)
{
    fputs(LEAVE, stdout);
    fflush(stdout);
    (void)tcsetattr(STDIN_FILENO, TCSAFLUSH, &terminal->before);
}

/* Each line is erased just before it is written, so that the screen does not flicker. */
void pl_terminal_show(struct pl_bytes lines)
{
    for (int row = 1; lines.len > 0; row++) {
        const char *line_end = memchr(lines.data, '\n', lines.len);
        size_t len = line_end == NULL ? lines.len : (size_t)(line_end - lines.data);
        size_t taken = len + (line_end != NULL);

        printf("\033[%dH\033[K%.*s", row, (int)len, lines.data);
        lines = pl_bytes(lines.data + taken, lines.len - taken);
    }
    fflush(stdout);
}

int pl_terminal_wait(struct pl_terminal *terminal)
{
    struct pollfd input = { .fd = STDIN_FILENO, .events = POLLIN };
    bool has_input = poll(&input, 1, WAIT_MS) > 0;
    unsigned char keys[16];
    ssize_t len = has_input ? read(STDIN_FILENO, keys, sizeof keys) : 0;

    if (atomic_load(&is_ended) || (has_input && len <= 0))
        return PL_TERMINAL_ENDED;
    if (len > 0) /* a special key sends an escape and further characters, which are dropped */
        return keys[0] == '\033' ? keys[0] : keys[len - 1];
    return measure(terminal) ? PL_TERMINAL_RESIZED : PL_TERMINAL_NOTHING;
}
