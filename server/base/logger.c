/* SPDX-License-Identifier: MIT */
#include "base/logger.h"

#include "base/text.h"

#include <inttypes.h>
#include <stdarg.h>
#include <string.h>
#include <time.h>

enum { LINE_MAX_BYTES = 2048 };

struct pl_logger pl_logger_without_quota(const struct pl_logger *logger)
{
    struct pl_logger copy = logger != NULL ? *logger : (struct pl_logger){ 0 };

    copy.quota = NULL;
    return copy;
}

const char *pl_log_level_name(enum pl_log_level level)
{
    static const char *const names[] = { "debug", "info", "warn", "error" };

    return names[level];
}

bool pl_log_is_on(const struct pl_logger *logger, enum pl_log_level level)
{
    if (logger == NULL || logger->out == NULL)
        return false;
    return level >= (logger->live_least != NULL ? atomic_load(logger->live_least) : logger->least);
}

static void append_time(struct pl_buf *line)
{
    struct timespec now;
    struct tm parts;
    char text[32];

    clock_gettime(CLOCK_REALTIME, &now);
    gmtime_r(&now.tv_sec, &parts);
    strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%S", &parts);
    pl_buf_append_format(line, "%s.%03ldZ", text, now.tv_nsec / 1000000);
}

/* An event is one line whatever its details hold, and a JSON line stays JSON, which is UTF-8. */
static void append_escaped(struct pl_buf *line, const char *text, bool json)
{
    for (;; text++) {
        size_t len = strcspn(text, json ? "\n\"\\" : "\n");

        pl_text_escape(line, pl_bytes(text, len));
        text += len;
        if (*text == '\0')
            return;
        pl_buf_append_format(line, *text == '\n' ? "\\u%04x" : "\\%c", *text);
    }
}

static uint64_t now_ms(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

/* The event's own slot, or the slot whose period began first. */
static struct pl_log_event *find_event(struct pl_log_quota *quota, const char *what)
{
    struct pl_log_event *oldest = &quota->events[0];

    for (int i = 0; i < PL_LOG_EVENTS_MAX; i++) {
        struct pl_log_event *event = &quota->events[i];

        if (event->what != NULL && strcmp(event->what, what) == 0)
            return event;
        if (event->since_ms < oldest->since_ms)
            oldest = event;
    }
    *oldest = (struct pl_log_event){ .what = what };
    return oldest;
}

/*
 * May this line be written? If so, `left_out` is the number of lines of this event that were left out since
 * the last one written.
 */
static bool take_line(struct pl_log_quota *quota, const char *what, uint32_t *left_out)
{
    uint64_t now = now_ms();
    struct pl_log_event *event;
    bool allowed;

    pthread_mutex_lock(&quota->lock);
    event = find_event(quota, what);
    if (event->lines == 0 || now - event->since_ms >= PL_LOG_PERIOD_MS) {
        event->since_ms = now;
        event->lines = 0;
    }
    allowed = event->lines < PL_LOG_LINES_MAX;
    if (allowed) {
        event->lines++;
        *left_out = event->left_out;
        event->left_out = 0;
    } else {
        event->left_out++;
    }
    pthread_mutex_unlock(&quota->lock);
    return allowed;
}

bool pl_log(const struct pl_logger *logger, enum pl_log_level level, const char *what, const char *format,
            ...)
{
    char details[LINE_MAX_BYTES];
    struct pl_buf line = { 0 };
    uint32_t left_out = 0;
    bool json;
    va_list args;

    if (!pl_log_is_on(logger, level))
        return false;
    if (logger->quota != NULL && !take_line(logger->quota, what, &left_out))
        return false;
    va_start(args, format);
    vsnprintf(details, sizeof details, format, args);
    va_end(args);

    json = logger->format == PL_LOG_JSON;
    pl_buf_append_format(&line, json ? "{\"time\":\"" : "");
    append_time(&line);
    pl_buf_append_format(&line, json ? "\",\"level\":\"%s\",\"event\":\"" : " %-5s ",
                         pl_log_level_name(level));
    append_escaped(&line, what, json);
    pl_buf_append_format(&line, json ? "\",\"details\":\"" : details[0] == '\0' ? "" : ": ");
    append_escaped(&line, details, json);
    if (left_out > 0)
        pl_buf_append_format(&line, " (%" PRIu32 " such lines before this one were left out)", left_out);
    pl_buf_append_format(&line, json ? "\"}\n" : "\n");
    /* One call a line: stdio locks the stream, so lines of two threads never mix. */
    if (pl_buf_status(&line) == 0)
        fwrite(line.data, 1, line.len, logger->out);
    pl_buf_deinit(&line);
    return true;
}
