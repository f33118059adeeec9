/* SPDX-License-Identifier: MIT */
#include "daemon/membership/module_watch.h"

#include "test.h"

enum { OLD = 1, NEW = 2, MINUTE_MS = 60000 };

static struct pl_roster roster;
static struct pl_module_watch watch;

/* This node leads three voters, which run OLD and all have the files `hash`. */
static void begin(uint64_t hash)
{
    watch = (struct pl_module_watch){ .own.hash = hash };
    roster = (struct pl_roster){ .count = 3,
                                 .standing = { .leads = true,
                                               .whole = true,
                                               .leader = 1,
                                               .modules_hash = OLD,
                                               .members = { .voter_count = 3, .voters = { 1, 2, 3 } } } };
    for (uint16_t i = 0; i < 3; i++)
        roster.each[i] = (struct pl_roster_node){ .node = i + 1, .connected = true, .files.hash = hash };
}

static int count_reloads(uint64_t duration_ms, uint16_t silent)
{
    int count = 0;

    for (uint64_t end_ms = roster.now_ms + duration_ms; roster.now_ms < end_ms; roster.now_ms += 250) {
        struct pl_buf modules = { 0 };

        for (int i = 1; i < 3; i++)
            if (roster.each[i].node != silent)
                roster.each[i].files.heard_ms = roster.now_ms;
        pl_module_watch_compare(&watch, &roster);
        count += pl_module_watch_take(&watch, roster.now_ms, &modules);
        pl_buf_deinit(&modules);
    }
    return count;
}

static void all_nodes_that_are_up_must_agree_and_be_a_majority(void)
{
    begin(NEW);
    CHECK(count_reloads(MINUTE_MS, 3) == 0);
    roster.each[2].files.hash = OLD;
    CHECK(count_reloads(MINUTE_MS, 0) == 0);
    roster.each[1].connected = roster.each[2].connected = false;
    CHECK(count_reloads(MINUTE_MS, 0) == 0);
    roster.each[1].connected = true;
    CHECK(count_reloads(2000, 0) == 1);
    roster.standing.modules_hash = NEW;
    CHECK(count_reloads(MINUTE_MS, 0) == 0);
}

static void a_failed_reload_is_repeated_ever_less_often(void)
{
    begin(NEW);
    CHECK(count_reloads(MINUTE_MS, 0) == 4);
    CHECK(count_reloads(MINUTE_MS, 0) == 1);
}

static void unreadable_files_are_not_loaded(void)
{
    begin(0);
    CHECK(count_reloads(MINUTE_MS, 0) == 0 && watch.differs);
}

static void a_reload_is_not_undone_while_its_node_is_late_or_away(void)
{
    begin(OLD);
    CHECK(count_reloads(MINUTE_MS, 0) == 0);
    roster.standing.modules_hash = NEW;
    CHECK(count_reloads(5000, 0) == 0);
    roster.each[2].connected = false;
    CHECK(count_reloads(MINUTE_MS, 0) == 0);
    roster.each[2].connected = true;
    CHECK(count_reloads(11000, 0) == 1);
}

int main(void)
{
    RUN(all_nodes_that_are_up_must_agree_and_be_a_majority);
    RUN(a_failed_reload_is_repeated_ever_less_often);
    RUN(unreadable_files_are_not_loaded);
    RUN(a_reload_is_not_undone_while_its_node_is_late_or_away);
    return test_summary();
}
