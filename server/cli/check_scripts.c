/* SPDX-License-Identifier: MIT */
#include "cli/check_scripts.h"

#include "engine/script/diagnostics/review.h"

#include <stdio.h>

static size_t print(const struct pl_findings *findings, const char *prefix)
{
    for (size_t i = 0; i < pl_findings_count(findings); i++)
        printf("%s%s\n", prefix, pl_findings_at(findings, i)->message.text);
    return pl_findings_count(findings);
}

int pl_check_scripts(const struct pl_script *script, struct pl_reason *why)
{
    struct pl_findings predicted = { 0 }, notes = { 0 };
    int rc = pl_script_review(script, &predicted, &notes);
    size_t count = 0;

    if (rc == 0) {
        count = print(pl_script_findings(script), "");
        count += print(&predicted, "");
        print(&notes, "note: ");
        printf("%s Only your tests can find the mistakes that show at run time.\n",
               count > 0 ? "There may be more." : "No mistakes were found.");
    }
    pl_buf_deinit(&predicted.all);
    pl_buf_deinit(&notes.all);
    return count == 0 ? rc
                      : pl_reason_set(why, PL_ECONFIG, "found %zu mistake%s", count, count > 1 ? "s" : "");
}
