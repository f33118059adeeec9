/* SPDX-License-Identifier: MIT */
#include "cli/transfer/progress.h"

#include "base/text.h"
#include "cli/format/cancel.h"

#include <inttypes.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

enum { TERMINAL_MS = 500, LOG_MS = 10000 };

uint64_t pl_progress_now_ms(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

struct pl_progress_meter pl_progress_begin(const char *verb, uint64_t total)
{
    return (struct pl_progress_meter){
        .verb = verb, .total = total, .unit = "items", .start_ms = pl_progress_now_ms()
    };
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
            fprintf(stderr, "%" PRIu64 " %s %s so far%s%s", count, meter->unit, meter->verb, percent,
                    terminal ? "\033[K\r" : "\n");
        meter->shown_ms = ms;
    }
    return pl_cancel_check(why);
}

void pl_progress_phase(const struct pl_progress_meter *meter, const char *phase)
{
    if (pl_progress_now_ms() - meter->start_ms >= LOG_MS)
        pl_progress_note("%s", phase);
}

void pl_progress_end(const struct pl_progress_meter *meter, uint64_t count, const char *preposition,
                     const char *name)
{
    pl_progress_note("%s %" PRIu64 " %s %s %s in %.1f s", meter->verb, count, count == 1 ? "item" : "items",
                     preposition, name, (double)(pl_progress_now_ms() - meter->start_ms) / 1000);
}

void pl_progress_note(const char *format, ...)
{
    struct pl_buf escaped = { 0 };
    va_list args;
    char *text;

    va_start(args, format);
    if (vasprintf(&text, format, args) >= 0) {
        pl_text_escape(&escaped, pl_str(text));
        free(text);
    }
    va_end(args);
    pl_buf_append_byte(&escaped, '\0');
    fprintf(stderr, "%s%s\n", isatty(STDERR_FILENO) ? "\033[K" : "",
            escaped.failed ? pl_error_sentence(PL_ENOMEM) : escaped.data);
    pl_buf_deinit(&escaped);
}
