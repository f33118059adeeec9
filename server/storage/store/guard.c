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

enum { LINE_BYTES = PATH_MAX + 128, NULL_PAGE_BYTES = 4096 };

struct guard {
    sigjmp_buf jump;
    volatile bool is_for_lmdb;
};

/* This is file-level state because a signal's handler belongs to the process. */
static struct sigaction previous_bus_action, previous_segv_action;
static _Thread_local struct guard *volatile innermost;

static int run(int (*volatile body)(void *arg), void *volatile arg, bool is_for_lmdb)
{
    struct guard guard, *volatile outer = innermost;
    volatile int rc = PL_ECORRUPT;

    guard.is_for_lmdb = is_for_lmdb;
    if (sigsetjmp(guard.jump, 0) == 0) {
        innermost = &guard;
        rc = body(arg);
    }
    innermost = outer;
    return rc;
}

int pl_guard_run(int (*body)(void *arg), void *arg)
{
    return run(body, arg, false);
}

int pl_guard_run_lmdb(int (*body)(void *arg), void *arg)
{
    return run(body, arg, true);
}

void pl_guard_escape(void)
{
    if (innermost != NULL)
        siglongjmp(innermost->jump, 1);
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

/* A guard saves no signal mask, which would cost a system call. If the signal stayed blocked, the next one would kill the process. */
static void escape_from_handler(const ucontext_t *interrupted)
{
    if (innermost != NULL)
        pthread_sigmask(SIG_SETMASK, &interrupted->uc_sigmask, NULL);
    pl_guard_escape();
}

static struct sigaction *previous_action_of(int number)
{
    return number == SIGBUS ? &previous_bus_action : &previous_segv_action;
}

static void on_fault(int number, siginfo_t *info, void *context)
{
    const struct sigaction *previous = previous_action_of(number);
    bool is_fault = info->si_code > 0; /* and not kill() */

    if (is_fault && number == SIGBUS) {
        escape_from_handler(context);
        exit_if_in_store((uintptr_t)info->si_addr);
    } else if (is_fault && (uintptr_t)info->si_addr < NULL_PAGE_BYTES && innermost != NULL &&
               innermost->is_for_lmdb) {
        escape_from_handler(context);
    }
    if ((previous->sa_flags & SA_SIGINFO) != 0) {
        previous->sa_sigaction(number, info, context);
        return;
    }
    sigaction(number, previous, NULL);
    raise(number);
}

void pl_guard_install(void)
{
    struct sigaction action = { .sa_sigaction = on_fault, .sa_flags = SA_SIGINFO };

    sigaction(SIGBUS, &action, &previous_bus_action);
    action.sa_flags |= SA_ONSTACK; /* so that the previous handler still hears of a stack overflow */
    sigaction(SIGSEGV, &action, &previous_segv_action);
}

static void restore_action(int number)
{
    struct sigaction action;

    if (sigaction(number, NULL, &action) == 0 && action.sa_sigaction == on_fault)
        sigaction(number, previous_action_of(number), NULL);
}

/* Lua unloads the module that has the handler's code. */
__attribute__((destructor)) static void uninstall(void)
{
    restore_action(SIGBUS);
    restore_action(SIGSEGV);
}
