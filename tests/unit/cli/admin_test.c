/* SPDX-License-Identifier: MIT */
#include "cli/cluster/admin.h"

#include "test.h"

#define MINUTE_MS UINT64_C(60000)

static void a_wait_ends_only_when_one_step_has_not_advanced_for_long(void)
{
    struct pl_admin_stall stall = { 0 };
    struct pl_reason why = { { 0 } };

    CHECK(pl_admin_check_stall(&stall, "copying: 1 %", 100 * MINUTE_MS, &why) == 0);
    CHECK(pl_admin_check_stall(&stall, "copying: 1 %", 114 * MINUTE_MS, &why) == 0);
    CHECK(pl_admin_check_stall(&stall, "copying: 2 %", 120 * MINUTE_MS, &why) == 0);
    CHECK(pl_admin_check_stall(&stall, "copying: 2 %", 134 * MINUTE_MS, &why) == 0);
    CHECK(pl_admin_check_stall(&stall, "copying: 2 %", 135 * MINUTE_MS, &why) == PL_EINVALID);
    CHECK(strstr(why.text, "no progress for 15 min: copying: 2 %. The ring continues") == why.text);
}

int main(void)
{
    RUN(a_wait_ends_only_when_one_step_has_not_advanced_for_long);
    return test_summary();
}
