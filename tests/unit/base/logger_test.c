/* SPDX-License-Identifier: MIT */
#include "base/logger.h"

#include "test.h"

static char text[64 << 10];

static unsigned count_of(const char *words)
{
    unsigned count = 0;

    for (const char *at = text; (at = strstr(at, words)) != NULL; at++)
        count++;
    return count;
}

/* Writes `lines` lines of one event, and leaves what was written in `text`. */
static void repeat(struct pl_logger *logger, int lines, const char *what)
{
    logger->out = fmemopen(text, sizeof text, "w");
    CHECK(logger->out != NULL);
    for (int i = 0; i < lines; i++)
        pl_log(logger, PL_LOG_WARN, what, "number %d", i);
    fclose(logger->out);
}

static void an_event_that_comes_too_often_is_counted_and_no_longer_written(void)
{
    struct pl_log_quota quota = { .lock = PTHREAD_MUTEX_INITIALIZER };
    struct pl_logger logger = { .quota = &quota };

    repeat(&logger, 100000, "refused a connection");
    CHECK(count_of("refused a connection: number ") == PL_LOG_LINES_MAX);
    repeat(&logger, 1, "stopping");
    CHECK(count_of("stopping: number 0\n") == 1);
    for (int i = 0; i < PL_LOG_EVENTS_MAX; i++)
        quota.events[i].since_ms -= PL_LOG_PERIOD_MS; /* so much time passes */
    repeat(&logger, 2, "refused a connection");
    CHECK(count_of("number 0 (99980 such lines before this one were left out)\n") == 1);
    CHECK(count_of("number 1\n") == 1);
}

static void more_events_than_there_are_places_are_all_written(void)
{
    static char names[3 * PL_LOG_EVENTS_MAX][16];
    struct pl_log_quota quota = { .lock = PTHREAD_MUTEX_INITIALIZER };
    struct pl_logger logger = { .quota = &quota };

    for (int i = 0; i < 3 * PL_LOG_EVENTS_MAX; i++) {
        snprintf(names[i], sizeof names[i], "event %d", i);
        repeat(&logger, 1, names[i]);
        CHECK(count_of(names[i]) == 1);
    }
}

static void without_a_quota_every_line_is_written(void)
{
    struct pl_logger logger = { 0 };

    repeat(&logger, 500, "replayed");
    CHECK(count_of("replayed: number ") == 500);
}

static void any_bytes_become_one_line_of_json_without_control_characters(void)
{
    struct pl_logger logger = { .format = PL_LOG_JSON, .out = fmemopen(text, sizeof text, "w") };

    CHECK(logger.out != NULL);
    pl_log(&logger, PL_LOG_WARN, "event", "%s", "\xC3\xA9 \xE9 \xC2\x9B \x1B\n\"\\ \xC2");
    fclose(logger.out);
    CHECK(count_of("\"details\":\"\xC3\xA9 \\u00e9 \\u009b \\u001b\\u000a\\\"\\\\ \\u00c2\"}\n") == 1);
}

int main(void)
{
    RUN(any_bytes_become_one_line_of_json_without_control_characters);
    RUN(an_event_that_comes_too_often_is_counted_and_no_longer_written);
    RUN(more_events_than_there_are_places_are_all_written);
    RUN(without_a_quota_every_line_is_written);
    return test_summary();
}
