/* SPDX-License-Identifier: MIT */
#include "transfer/progress.h"

#include <inttypes.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

enum { TERMINAL_MS = 500, LOG_MS = 10000 };

static atomic_bool interrupted;

static void interrupt(int number)
{
    (void)number;
    interrupted = true;
}

void pl_progress_catch_signals(void)
{
    struct sigaction action = { .sa_handler = interrupt, .sa_flags = SA_RESETHAND };

    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
}

int pl_progress_check_signals(struct pl_reason *why)
{
    if (!interrupted)
        return 0;
    interrupted = false;
    return pl_reason_set(why, PL_ECANCELLED, "interrupted");
}

uint64_t pl_progress_now_ms(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

struct pl_progress_meter pl_progress_begin(const char *verb, uint64_t total)
{
    return (struct pl_progress_meter){ .verb = verb, .total = total, .start_ms = pl_progress_now_ms() };
}

int pl_progress_show(struct pl_progress_meter *meter, uint64_t count, struct pl_reason *why)
{
    uint64_t ms = pl_progress_now_ms() - meter->start_ms;
    char percent[32] = "";

    if (ms - meter->shown_ms >= TERMINAL_MS) {
        bool terminal = isatty(STDERR_FILENO);

        if (meter->total > 0)
            snprintf(percent, sizeof percent, " (%" PRIu64 " %%)", count * 100 / meter->total);
        if (terminal || ms / LOG_MS != meter->shown_ms / LOG_MS)
            fprintf(stderr, "%" PRIu64 " items %s so far%s%s", count, meter->verb, percent,
                    terminal ? "\033[K\r" : "\n");
        meter->shown_ms = ms;
    }
    return pl_progress_check_signals(why);
}

void pl_progress_end(const struct pl_progress_meter *meter, uint64_t count, const char *preposition,
                     const char *name)
{
    pl_progress_note("%s %" PRIu64 " %s %s %s in %.1f s", meter->verb, count, count == 1 ? "item" : "items",
                     preposition, name, (double)(pl_progress_now_ms() - meter->start_ms) / 1000);
}

void pl_progress_note(const char *format, ...)
{
    va_list args;

    if (isatty(STDERR_FILENO))
        fputs("\033[K", stderr);
    va_start(args, format);
    vfprintf(stderr, format, args);
    va_end(args);
    fputc('\n', stderr);
}
