/* SPDX-License-Identifier: MIT */
#include "engine/script/diagnostics/log.h"

#include "engine/script/diagnostics/log_recent.h"
#include "failing_allocation.h"
#include "test.h"

/* A clock that stands until it is moved, and a log that is read as text. */
static uint64_t now_ns;

static uint64_t fake_ns(void *state)
{
    (void)state;
    return now_ns;
}

static int64_t fake_ms(void *state)
{
    (void)state;
    return (int64_t)(now_ns / 1000000);
}

static char *text;
static size_t text_len;
static struct pl_logger logger;
static struct pl_script_log *script_log;

static void begin_at(enum pl_log_level least)
{
    struct pl_clock clock = { .monotonic_ns = fake_ns, .wall_ms = fake_ms };

    now_ns = UINT64_C(1000000000) * 1000;
    logger = (struct pl_logger){ .out = open_memstream(&text, &text_len), .least = least };
    if (logger.out == NULL || pl_script_log_new(&logger, clock, &script_log) != 0)
        abort();
}

static void begin(void)
{
    begin_at(PL_LOG_INFO);
}

static void end(void)
{
    pl_script_log_free(script_log);
    fclose(logger.out);
    free(text);
}

static void pass(uint64_t seconds)
{
    now_ns += seconds * UINT64_C(1000000000);
    pl_script_log_tick(script_log);
}

static void fail(const char *function, const char *sentence)
{
    pl_script_log_failure(script_log, PL_LOG_ERROR, "it failed", pl_str("Orders"), pl_str(function),
                          sentence);
}

/* How many lines have `part`. */
static int lines_with(const char *part)
{
    int count = 0;

    fflush(logger.out);
    for (const char *at = text; (at = strstr(at, part)) != NULL; at++)
        count++;
    return count;
}

static void a_failure_is_written_at_once_and_then_once_a_minute_with_its_count(void)
{
    begin();
    fail("before_write", "orders.lua:3: one");
    CHECK(lines_with("table Orders, before_write, times=1: orders.lua:3: one") == 1);
    for (int i = 0; i < 50; i++) {
        fail("before_write", "orders.lua:3: more");
        pass(1);
    }
    CHECK(lines_with("\n") == 1);
    pass(10);
    CHECK(lines_with("times=50: orders.lua:3: more") == 1);
    pass(600);
    CHECK(lines_with("\n") == 2); /* none came since */
    fail("before_write", "orders.lua:3: late");
    CHECK(lines_with("times=1: orders.lua:3: late") == 1);
    end();
}

static void another_line_or_function_is_another_kind(void)
{
    begin();
    fail("before_write", "orders.lua:3: no item k1");
    fail("before_write", "orders.lua:3: no item k2");
    fail("before_write", "orders.lua:4: no item k1");
    fail("triggers.t", "orders.lua:3: no item k1");
    fail("triggers.t", "not today");
    fail("triggers.t", "not: tomorrow");
    CHECK(lines_with("\n") == 4);
    end();
}

static void what_was_held_back_is_written_at_the_end(void)
{
    begin();
    for (int i = 0; i < 3; i++)
        fail("before_write", "orders.lua:3: again");
    pl_script_log_free(script_log);
    script_log = NULL;
    CHECK(lines_with("times=2: orders.lua:3: again") == 1);
    end();
}

struct seen {
    int kinds;
    uint64_t count;
    int64_t last_ms;
    char sentence[64];
};

static void see(void *state, const struct pl_script_failure *failure)
{
    struct seen *seen = state;

    seen->kinds++;
    seen->count += failure->count;
    seen->last_ms = failure->last_ms;
    snprintf(seen->sentence, sizeof seen->sentence, "%s", failure->sentence);
}

static void failures_are_remembered_by_table(void)
{
    struct seen seen = { 0 }, none = { 0 };

    begin();
    fail("before_write", "orders.lua:3: one");
    pass(5);
    fail("before_write", "orders.lua:3: two");
    pl_script_log_failures(script_log, pl_str("Orders"), see, &seen);
    pl_script_log_failures(script_log, pl_str("Order"), see, &none);
    CHECK(seen.kinds == 1 && seen.count == 2 && seen.last_ms == 1005000);
    CHECK(strcmp(seen.sentence, "orders.lua:3: two") == 0);
    CHECK(none.kinds == 0);
    end();
}

static void of_too_many_kinds_the_newest_are_remembered_and_none_goes_unwritten(void)
{
    struct seen seen = { 0 };
    char sentence[64];

    begin();
    for (int i = 0; i < PL_SCRIPT_LOG_KINDS_MAX + 10; i++) {
        snprintf(sentence, sizeof sentence, "orders.lua:%d: no", i + 1);
        fail("before_write", sentence);
        fail("before_write", sentence);
        now_ns += 1000000;
    }
    pl_script_log_failures(script_log, pl_str("Orders"), see, &seen);
    CHECK(seen.kinds == PL_SCRIPT_LOG_KINDS_MAX);
    CHECK(lines_with("\n") == PL_SCRIPT_LOG_KINDS_MAX + 20); /* the second of those forgotten, as they went */
    end();
}

static void a_module_that_logs_too_much_is_cut_and_the_rest_counted(void)
{
    begin();
    for (int i = 0; i < 1000; i++)
        pl_script_log_message(script_log, PL_LOG_INFO, "orders.lua:3: hello");
    pl_script_log_message(script_log, PL_LOG_WARN, "users.lua:1: hello");
    CHECK(lines_with("orders.lua:3: hello") == PL_SCRIPT_LOG_MESSAGES_MAX);
    CHECK(lines_with("warn  script: users.lua:1: hello") == 1);
    pass(PL_SCRIPT_LOG_LEFT_OUT_S);
    CHECK(lines_with("messages were left out") == 2);
    CHECK(lines_with("orders.lua: 1 messages were left out") +
              lines_with("orders.lua: 899 messages were left out") ==
          2);
    for (int i = 0; i < 1000; i++)
        pl_script_log_message(script_log, PL_LOG_INFO, "orders.lua:3: hello");
    CHECK(lines_with("orders.lua:3: hello") == 2 * PL_SCRIPT_LOG_MESSAGES_MAX);
    pass(3);
    for (int i = 0; i < 1000; i++)
        pl_script_log_message(script_log, PL_LOG_INFO, "orders.lua:3: hello");
    CHECK(lines_with("orders.lua:3: hello") ==
          2 * PL_SCRIPT_LOG_MESSAGES_MAX + 3 * PL_SCRIPT_LOG_MESSAGES_PER_S);
    end();
}

static void what_the_level_hides_takes_nobodys_place(void)
{
    begin_at(PL_LOG_WARN);
    for (int i = 0; i < 1000; i++)
        pl_script_log_message(script_log, PL_LOG_INFO, "orders.lua:3: hello");
    pl_script_log_message(script_log, PL_LOG_ERROR, "orders.lua:3: at last");
    CHECK(lines_with("\n") == 1 && lines_with("at last") == 1);
    end();
}

static void without_memory_it_stays_whole(void)
{
    int failures = 0;

    for (long n = 0;; n++) {
        struct seen seen = { 0 };

        begin();
        if (!allocation_failing(n, false)) {
            end();
            break;
        }
        fail("before_write", "orders.lua:3: one");
        pl_script_log_message(script_log, PL_LOG_INFO, "orders.lua:3: hello");
        failures += allocation_failed();
        fail("before_write", "orders.lua:3: two");
        pl_script_log_failures(script_log, pl_str("Orders"), see, &seen);
        CHECK(seen.kinds == 1 && (seen.count == 2 || seen.count == 1));
        CHECK(strcmp(seen.sentence, "orders.lua:3: two") == 0);
        end();
    }
    CHECK(failures > 2);
}

static void count_failure(void *count, const char *table, const char *place,
                          const struct pl_script_failure *failure)
{
    (void)table, (void)place, (void)failure;
    ++*(int *)count;
}

static int count_recent(void)
{
    int count = 0;

    pl_script_log_recent_failures(script_log, count_failure, &count);
    return count;
}

static void a_failure_is_recent_for_ten_minutes_after_it_last_happened(void)
{
    begin();
    fail("before_write", "orders.lua:3: one");
    pl_script_log_once(script_log, "it is odd", pl_str("Lua"), "orders.lua:4: two");
    pass(599);
    CHECK(count_recent() == 2);
    pl_script_log_once(script_log, "it is odd", pl_str("Lua"), "orders.lua:4: two");
    pass(1);
    CHECK(count_recent() == 1);
    pass(599);
    CHECK(count_recent() == 0);
    end();
}

int main(void)
{
    RUN(a_failure_is_written_at_once_and_then_once_a_minute_with_its_count);
    RUN(another_line_or_function_is_another_kind);
    RUN(what_was_held_back_is_written_at_the_end);
    RUN(failures_are_remembered_by_table);
    RUN(of_too_many_kinds_the_newest_are_remembered_and_none_goes_unwritten);
    RUN(a_module_that_logs_too_much_is_cut_and_the_rest_counted);
    RUN(what_the_level_hides_takes_nobodys_place);
    RUN(without_memory_it_stays_whole);
    RUN(a_failure_is_recent_for_ten_minutes_after_it_last_happened);
    return test_summary();
}
