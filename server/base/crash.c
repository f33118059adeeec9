/* SPDX-License-Identifier: MIT */
#include "base/crash.h"

#include "base/clock.h"
#include "base/timestamp.h"

#include <signal.h>
#include <sys/prctl.h>
#include <unistd.h>

enum { SIGNAL_STACK_BYTES = 64 << 10, NAME_BYTES = 256, THREAD_NAME_BYTES = 16, REPORT_S_MAX = 5 };

/* This is file-level state because a signal's handler belongs to the process. */
static struct fatal_signal {
    int number;
    const char *name;
    struct sigaction previous;
} fatal_signals[] = {
    { SIGSEGV, "SIGSEGV" }, { SIGABRT, "SIGABRT" }, { SIGBUS, "SIGBUS" },
    { SIGILL, "SIGILL" },   { SIGFPE, "SIGFPE" },
};
static struct pl_logger crash_logger;
static _Thread_local const struct pl_crash_context *volatile current;

const struct pl_crash_context *pl_crash_set_context(const struct pl_crash_context *context)
{
    const struct pl_crash_context *outer = current;

    current = context;
    return outer;
}

/* ---- the handler, which must not allocate, because the heap may be damaged or locked ---- */

static const char *copy_printable(struct pl_bytes name, char out[NAME_BYTES])
{
    size_t len = name.len < NAME_BYTES ? name.len : NAME_BYTES - 1;

    for (size_t i = 0; i < len; i++) {
        out[i] = name.data[i];
        if (out[i] < ' ' || out[i] > '~' || out[i] == '"' || out[i] == '\\')
            out[i] = '?';
    }
    out[len] = '\0';
    return out;
}

static void describe(const struct pl_crash_context *context, char *out, size_t size)
{
    char table[NAME_BYTES], name[NAME_BYTES];

    snprintf(out, size, ", while it ran the %s %s%s%s", context->kind, copy_printable(context->table, table),
             context->table.len > 0 ? "/" : "", copy_printable(context->name, name));
}

static bool write_line(const char *event, const char *signal_name)
{
    char now[PL_TIMESTAMP_BYTES], thread[THREAD_NAME_BYTES] = "", function[3 * NAME_BYTES] = "",
                                  line[4 * NAME_BYTES];
    struct pl_clock clock = pl_clock_system();

    pl_timestamp_format(pl_clock_wall_ms(&clock), now);
    prctl(PR_GET_NAME, thread);
    if (current != NULL)
        describe(current, function, sizeof function);
    snprintf(
        line, sizeof line,
        crash_logger.format == PL_LOG_JSON
            ? "{\"time\":\"%s\",\"level\":\"error\",\"event\":\"%s\",\"details\":\"%s in the thread %s%s\"}\n"
            : "%s error %s: %s in the thread %s%s\n",
        now, event, signal_name, thread, function);
    flockfile(crash_logger.out); /* and never unlocked, so that no other thread logs after this line */
    return write(fileno(crash_logger.out), line, strlen(line)) > 0;
}

static void give_up(int number)
{
    _exit(128 + number);
}

static void on_fatal_signal(int number, siginfo_t *info, void *interrupted)
{
    const struct fatal_signal *fatal = fatal_signals;

    while (fatal->number != number)
        fatal++;
    /* The log may be blocked, or this thread may hold the lock of the C library's time functions. */
    signal(SIGALRM, give_up);
    alarm(REPORT_S_MAX);
    write_line("the server has crashed", fatal->name);
    alarm(0);
    sigaction(number, &fatal->previous, NULL);
    if ((fatal->previous.sa_flags & SA_SIGINFO) != 0)
        fatal->previous.sa_sigaction(number, info, interrupted); /* a sanitizer's */
    if (getpid() == 1)
        give_up(number); /* the kernel would drop the signal */
    raise(number);
}

void pl_crash_report_to(const struct pl_logger *logger)
{
    struct sigaction action = { .sa_sigaction = on_fatal_signal, .sa_flags = SA_SIGINFO | SA_ONSTACK };

    crash_logger = *logger;
    for (size_t i = 0; logger->out != NULL && i < sizeof fatal_signals / sizeof fatal_signals[0]; i++)
        sigaction(fatal_signals[i].number, &action, &fatal_signals[i].previous);
}

void *pl_crash_run_with_signal_stack(void *(*body)(void *), void *arg)
{
    char bytes[SIGNAL_STACK_BYTES];
    stack_t before;
    void *result;

    if (crash_logger.out == NULL || sigaltstack(NULL, &before) != 0 || (before.ss_flags & SS_DISABLE) == 0)
        return body(arg);
    sigaltstack(&(stack_t){ .ss_sp = bytes, .ss_size = sizeof bytes }, NULL);
    result = body(arg);
    sigaltstack(&before, NULL);
    return result;
}
