/* SPDX-License-Identifier: MIT */
#include "model/cron.h"

#include "test.h"

#include <time.h>

static int64_t at(const char *text)
{
    struct tm date = { 0 };

    CHECK(strptime(text, "%F %T", &date) != NULL);
    return timegm(&date);
}

static void the_times_around_a_moment_are_found(void)
{
    static const char *const cases[][3] = {
        { "* * * * *", "2026-03-04 10:20:00", "2026-03-04 10:21:00" },
        { "*/15 * * * * *", "2026-03-04 10:20:30", "2026-03-04 10:20:45" },
        { " 0\t3  * * * ", "2026-03-04 03:00:00", "2026-03-05 03:00:00" },
        { "5/20 9-17/2 * * *", "2026-03-04 09:45:00", "2026-03-04 11:05:00" },
        { "0 0 31 * *", "2026-01-31 00:00:00", "2026-03-31 00:00:00" },
        { "0 0 29 FEB *", "2024-02-29 00:00:00", "2028-02-29 00:00:00" },
        { "0 0 * * 7", "2026-03-01 00:00:00", "2026-03-08 00:00:00" },
        { "0 0 * * fri-sun", "2026-03-01 00:00:00", "2026-03-06 00:00:00" },
        { "0 0 3,20 * fri", "2026-03-03 00:00:00", "2026-03-06 00:00:00" },
        { "0 0 */2 * fri", "2026-02-27 00:00:00", "2026-03-13 00:00:00" },
        { "@yearly", "2026-01-01 00:00:00", "2027-01-01 00:00:00" },
    };
    int64_t wednesday_s = at("2026-03-04 10:20:30");
    struct pl_cron cron;

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        CHECK(pl_cron_parse(pl_str(cases[i][0]), &cron, NULL) == 0);
        CHECK(pl_cron_latest(&cron, wednesday_s) == at(cases[i][1]));
        CHECK(pl_cron_next(&cron, wednesday_s) == at(cases[i][2]));
        CHECK(pl_cron_next(&cron, INT64_MAX) > 0 && pl_cron_latest(&cron, INT64_MIN) <= 0);
    }
}

static void a_bad_schedule_is_refused_with_its_field(void)
{
    static const char *const cases[][2] = {
        { "", "found 0" },
        { "* * * *", "found 4" },
        { "* * * * * * *", "found 7" },
        { "@reboot", "@hourly" },
        { "60 * * * *", "valid minute" },
        { "60 * * * * *", "valid second" },
        { "* 5-3 * * *", "valid hour" },
        { "* * 0 * *", "day of the month" },
        { "* * * march *", "valid month" },
        { "* * * * 8", "day of the week" },
        { "*/0 * * * *", "\"*/0\"" },
        { "*/90 * * * *", "\"*/90\"" },
        { "1, * * * *", "\"1,\"" },
        { "4294967297 * * * *", "valid minute" },
        { "0 0 31 2,4 *", "never" },
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct pl_reason why = { 0 };
        struct pl_cron cron;

        CHECK(pl_cron_parse(pl_str(cases[i][0]), &cron, &why) == PL_EINVALID);
        CHECK(strstr(why.text, cases[i][1]) != NULL);
    }
}

int main(void)
{
    RUN(the_times_around_a_moment_are_found);
    RUN(a_bad_schedule_is_refused_with_its_field);
    return test_summary();
}
