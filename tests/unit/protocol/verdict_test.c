/* SPDX-License-Identifier: MIT */
#include "protocol/line/verdict.h"

#include "test.h"

#include <cjson/cJSON.h>

/* Six nodes in two groups. `states` has a letter for each: u is up, and m is missing. */
static bool verdict_ends_with(const char *states, const char *end)
{
    cJSON *all = cJSON_CreateArray();
    char text[1024];

    for (int i = 0; states[i] != '\0'; i++) {
        snprintf(text, sizeof text, "{\"node\":\"n%d\",\"state\":\"%s\",\"votes_in\":[\"g%d\"]}", i + 1,
                 states[i] == 'u' ? "up" : "missing", i / 3);
        cJSON_AddItemToArray(all, cJSON_Parse(text));
    }
    pl_verdict_judge(all, text, sizeof text);
    cJSON_Delete(all);
    return strlen(text) >= strlen(end) && strcmp(text + strlen(text) - strlen(end), end) == 0;
}

static void the_missing_nodes_of_all_groups_are_named(void)
{
    CHECK(verdict_ends_with("uuuuuu", "any one node may fail"));
    CHECK(verdict_ends_with("uuuumu", "until n5 is back"));
    CHECK(verdict_ends_with("uuummu", "until n4 or n5 is back: see perilune ring"));
    CHECK(verdict_ends_with("umuumu", "until n2 is back. In all, 2 nodes are missing: n2, n5"));
    CHECK(verdict_ends_with("umummu", "see perilune ring. In all, 3 nodes are missing: n2, n4, n5"));
}

int main(void)
{
    RUN(the_missing_nodes_of_all_groups_are_named);
    return test_summary();
}
