/* SPDX-License-Identifier: MIT */
#include "storage/store/guard.h"

#include "base/error.h"

#include <fcntl.h>
#include <limits.h>
#include <setjmp.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { LINE_BYTES = PATH_MAX + 128 };

/* This is file-level state because a signal's handler belongs to the process. */
static struct sigaction previous_action;
static _Thread_local sigjmp_buf *volatile innermost;

int pl_guard_run(int (*volatile body)(void *arg), void *volatile arg)
{
    sigjmp_buf jump, *volatile outer = innermost;
    volatile int rc = PL_ECORRUPT;

    if (sigsetjmp(jump, 0) == 0) {
        innermost = &jump;
        rc = body(arg);
    }
    innermost = outer;
    return rc;
}

void pl_guard_escape(void)
{
    if (innermost != NULL)
        siglongjmp(*innermost, 1);
}

/* ---- the handler, which must not allocate or lock ---- */

static bool read_line(int fd, char line[LINE_BYTES])
{
    size_t len = 0;

    while (len < LINE_BYTES - 1 && read(fd, line + len, 1) == 1 && line[len] != '\n')
        len++;
    line[len] = '\0';
    return len > 0;
}

/* The path of the file that is mapped at `address`, as a view of `line`. NULL: there is none. */
static const char *find_file(uintptr_t address, char line[LINE_BYTES])
{
    int fd = open("/proc/self/maps", O_RDONLY | O_CLOEXEC);
    const char *path = NULL;
    char *dash;

    if (fd < 0)
        return NULL;
    while (path == NULL && read_line(fd, line))
        if (strtoull(line, &dash, 16) <= address && *dash == '-' && address < strtoull(dash + 1, NULL, 16))
            path = strchr(line, '/');
    close(fd);
    return path;
}

static bool print(const char *text)
{
    return write(STDERR_FILENO, text, strlen(text)) > 0;
}

static void exit_if_in_store(uintptr_t address)
{
    char line[LINE_BYTES];
    const char *path = find_file(address, line);

    if (path == NULL || strstr(path, ".mdb") == NULL)
        return;
    if (print("perilune: a read error in ") && print(path))
        print(" ends the process: check the disk, and run perilune check\n");
    _exit(EXIT_FAILURE);
}

/* A guard saves no signal mask, which would cost a system call. If SIGBUS stayed blocked, the next one would kill the process. */
static void escape_from_handler(const ucontext_t *interrupted)
{
    if (innermost != NULL)
        pthread_sigmask(SIG_SETMASK, &interrupted->uc_sigmask, NULL);
    pl_guard_escape();
}

static void on_bus_error(int number, siginfo_t *info, void *context)
{
    if (info->si_code > 0) { /* a fault, and not kill() */
        escape_from_handler(context);
        exit_if_in_store((uintptr_t)info->si_addr);
    }
    if ((previous_action.sa_flags & SA_SIGINFO) != 0) {
        previous_action.sa_sigaction(number, info, context);
        return;
    }
    sigaction(number, &previous_action, NULL);
    raise(number);
}

void pl_guard_install(void)
{
    struct sigaction action = { .sa_sigaction = on_bus_error, .sa_flags = SA_SIGINFO };

    sigaction(SIGBUS, &action, &previous_action);
}

/* Lua unloads the module that has the handler's code. */
__attribute__((destructor)) static void uninstall(void)
{
    struct sigaction action;

    if (sigaction(SIGBUS, NULL, &action) == 0 && action.sa_sigaction == on_bus_error)
        sigaction(SIGBUS, &previous_action, NULL);
}
