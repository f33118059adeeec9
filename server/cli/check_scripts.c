/* SPDX-License-Identifier: MIT */
#include "cli/check_scripts.h"

#include "engine/script/diagnostics/review.h"
#include "engine/script/script_modules.h"

#include <stdio.h>

static size_t print(const struct pl_findings *findings, const char *prefix)
{
    for (size_t i = 0; i < pl_findings_count(findings); i++)
        printf("%s%s\n", prefix, pl_findings_at(findings, i)->message.text);
    return pl_findings_count(findings);
}

static void print_summary(size_t mistake_count, size_t note_count)
{
    const char *verdict = "No mistakes were found.";

    if (mistake_count > 0)
        verdict = "There may be more.";
    else if (note_count > 0)
        verdict = "The modules load, but check the line of each note.";
    printf("%s Only your tests can find the mistakes that show at run time.\n", verdict);
}

int pl_check_scripts(const struct pl_script *script, struct pl_reason *why)
{
    struct pl_findings predicted = { 0 }, notes = { 0 };
    size_t count = 0;
    int rc;

    if (!pl_script_module(script, 0, &(struct pl_script_module){ 0 }))
        return pl_reason_set(
            why, PL_ECONFIG,
            "this folder has no .lua file: name the folder that the server gets as --scripts");
    rc = pl_script_review(script, &predicted, &notes);
    if (rc == 0) {
        count = print(pl_script_findings(script), "");
        count += print(&predicted, "");
        print_summary(count, print(&notes, "note: "));
    }
    pl_buf_deinit(&predicted.all);
    pl_buf_deinit(&notes.all);
    return count == 0 ? rc
                      : pl_reason_set(why, PL_ECONFIG, "found %zu mistake%s", count, count > 1 ? "s" : "");
}
