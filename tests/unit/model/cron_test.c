/* SPDX-License-Identifier: MIT */
#include "model/cron.h"

#include "model/tzdata.h"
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

/* The model is a daemon that wakes each minute, and remembers the latest local time that it has seen. */
static void compare_with_daemon(const char *schedule, const char *zone, int64_t from_s)
{
    struct pl_cron plain, zoned;
    int64_t seen_s, last_s;

    CHECK(pl_cron_parse(pl_str(schedule), &plain, NULL) == 0);
    zoned = plain;
    CHECK(pl_tzdata_find(pl_str(zone), &zoned.zone, NULL) == 0);
    seen_s = from_s + pl_zone_offset_at(zoned.zone, from_s).east_s;
    last_s = pl_cron_latest(&zoned, from_s);
    for (int64_t time_s = from_s + 60; time_s < from_s + INT64_C(3) * 86400; time_s += 60) {
        int64_t local_s = time_s + pl_zone_offset_at(zoned.zone, time_s).east_s;
        bool runs = pl_cron_next(&plain, plain.has_fixed_times ? seen_s : local_s - 1) <= local_s;

        CHECK_MSG((pl_cron_next(&zoned, last_s) == time_s) == runs, "%s in %s", schedule, zone);
        CHECK(pl_cron_next(&zoned, time_s - 1) == pl_cron_next(&zoned, last_s));
        seen_s = local_s > seen_s ? local_s : seen_s;
        last_s = runs ? time_s : last_s;
        CHECK_MSG(pl_cron_latest(&zoned, time_s) == last_s, "%s in %s", schedule, zone);
    }
}

static void a_schedule_follows_the_changes_of_its_zone(void)
{
    static const char *const schedules[] = { "30 2 * * *", "0,45 0-3,23 * * *", "@hourly", "*/20 2 * * *" };
    static const char *const changes[][2] = {
        { "Europe/Berlin", "2027-03-27 00:00:00" },       { "Europe/Berlin", "2027-10-30 00:00:00" },
        { "Australia/Lord_Howe", "2027-04-02 00:00:00" }, { "America/Santiago", "2022-04-02 00:00:00" },
        { "Pacific/Apia", "2011-12-29 00:00:00" },
    };

    for (size_t s = 0; s < sizeof schedules / sizeof schedules[0]; s++)
        for (size_t c = 0; c < sizeof changes / sizeof changes[0]; c++)
            compare_with_daemon(schedules[s], changes[c][0], at(changes[c][1]));
}

static void a_schedule_that_the_clocks_always_skip_never_comes(void)
{
    struct pl_cron cron;

    CHECK(pl_cron_parse(pl_str("* 2 25-31 3 */7"), &cron, NULL) == 0);
    CHECK(pl_tzdata_find(pl_str("Europe/Berlin"), &cron.zone, NULL) == 0);
    CHECK(pl_cron_next(&cron, at("2027-01-01 00:00:00")) == at("9999-12-31 23:59:59"));
}

int main(void)
{
    RUN(the_times_around_a_moment_are_found);
    RUN(a_bad_schedule_is_refused_with_its_field);
    RUN(a_schedule_follows_the_changes_of_its_zone);
    RUN(a_schedule_that_the_clocks_always_skip_never_comes);
    return test_summary();
}
