/* SPDX-License-Identifier: MIT */
#ifndef PL_BASE_LOGGER_H
#define PL_BASE_LOGGER_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

/** What operators read: one line for each event, on stderr. Safe to call from any thread. */

enum pl_log_level { PL_LOG_DEBUG, PL_LOG_INFO, PL_LOG_WARN, PL_LOG_ERROR };
enum pl_log_format { PL_LOG_TEXT, PL_LOG_JSON };

/**
 * A client or a failing disk can cause some events very often, and their log lines must not fill the disk. Of
 * each event, PL_LOG_LINES_MAX lines are written in PL_LOG_PERIOD_MS. Later ones are counted, and the next
 * line of that event says how many were left out. Zeroed memory is ready for use, except for the lock.
 */
enum { PL_LOG_LINES_MAX = 20, PL_LOG_PERIOD_MS = 10000, PL_LOG_EVENTS_MAX = 32 };

struct pl_log_quota {
    pthread_mutex_t lock;
    struct pl_log_event {
        const char *what; /* NULL: free */
        uint64_t since_ms;
        uint32_t lines;
        uint32_t left_out;
    } events[PL_LOG_EVENTS_MAX];
};

struct pl_logger {
    FILE *out; /* NULL: say nothing */
    enum pl_log_level least;
    enum pl_log_format format;
    struct pl_log_quota *quota; /* NULL: every line is written */

    /* Unless this is NULL, it replaces `least`. Any thread may change it, and copies of the logger follow. */
    _Atomic(enum pl_log_level) *live_least;
};

/** A copy of `logger` that writes every line. `logger` may be NULL, and the copy then writes nothing. */
struct pl_logger pl_logger_without_quota(const struct pl_logger *logger);

/** "debug", "info", "warn" or "error". */
const char *pl_log_level_name(enum pl_log_level level);

/** Are events of this level written? `logger` may be NULL. */
bool pl_log_is_on(const struct pl_logger *logger, enum pl_log_level level);

/**
 * Write one event: `what` is a short lower-case sentence, `format` its details (may be ""). Line breaks and
 * control characters in the details are escaped. `logger` may be NULL. `what` must be a literal, because the
 * quota keeps the pointer. Returns false if the level or the quota has left the event out.
 */
bool pl_log(const struct pl_logger *logger, enum pl_log_level level, const char *what, const char *format,
            ...) __attribute__((format(printf, 4, 5)));

#endif
