/* SPDX-License-Identifier: MIT */
#include "cli/check_scripts.h"

#include "engine/script/diagnostics/review.h"
#include "engine/script/script_modules.h"

#include <stdio.h>

static size_t print(const struct pl_findings *findings)
{
    for (size_t i = 0; i < pl_findings_count(findings); i++)
        puts(pl_findings_at(findings, i)->message.text);
    return pl_findings_count(findings);
}

int pl_check_scripts(const struct pl_script *script, struct pl_reason *why)
{
    struct pl_findings predicted = { 0 };
    size_t count = 0;
    int rc;

    if (!pl_script_module(script, 0, &(struct pl_script_module){ 0 }))
        return pl_reason_set(
            why, PL_ECONFIG,
            "this folder has no .lua file: name the folder that the server gets as --scripts");
    rc = pl_script_review(script, &predicted);
    if (rc == 0) {
        count = print(pl_script_findings(script));
        count += print(&predicted);
        printf("%s Only your tests can find the mistakes that show at run time.\n",
               count > 0 ? "There may be more." : "No mistakes were found.");
    }
    pl_buf_deinit(&predicted.all);
    return count == 0 ? rc
                      : pl_reason_set(why, PL_ECONFIG, "found %zu mistake%s", count, count > 1 ? "s" : "");
}
