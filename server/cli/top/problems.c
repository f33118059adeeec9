/* SPDX-License-Identifier: MIT */
#include "cli/top/problems.h"

#include "model/json/tree.h"

enum { NAME, KIND, NODE, SUMMARY, ERROR };

static const struct pl_sheet_column columns[] = {
    [NAME] = { "PROBLEM", PL_SHEET_NAME, 0 }, [KIND] = { "KIND", PL_SHEET_TEXT, 1 },
    [NODE] = { "NODE", PL_SHEET_TEXT, 2 },    [SUMMARY] = { "SUMMARY", PL_SHEET_TEXT, 0 },
    [ERROR] = { "ERROR", PL_SHEET_TEXT, 0 },  { 0 },
};

/* The rows keep the server's order. */
static void add_problem(struct pl_sheet *sheet, const cJSON *problem, bool shows_node)
{
    const char *table = pl_json_get_text(problem, "table", NULL),
               *name = pl_json_get_text(problem, "name", "");
    const char *path = table == NULL ? NULL : pl_sheet_format(sheet, "%s/%s", table, name);
    struct pl_sheet_row row = pl_sheet_empty_row();

    row.texts[NAME] = path != NULL ? path : name;
    row.texts[KIND] = pl_json_get_text(problem, "kind", NULL);
    row.texts[NODE] = shows_node ? pl_json_get_text(problem, "node", NULL) : NULL;
    row.texts[SUMMARY] = pl_json_get_text(problem, "summary", NULL);
    row.texts[ERROR] = pl_json_get_text(problem, "error", NULL);
    row.weights[0] = -(double)pl_sheet_row_count(sheet);
    pl_sheet_add(sheet, &row);
}

int pl_top_problems_fill(const struct pl_top_probes *probes, struct pl_sheet *sheet)
{
    struct pl_sheet_row gap = pl_sheet_empty_row();
    const cJSON *problem;

    sheet->columns = columns;
    sheet->when_empty = probes->problems == NULL ? "unknown: no node has answered PROBLEMS" : NULL;
    gap.texts[NAME] = "(incomplete)";
    gap.texts[SUMMARY] = pl_json_get_text(probes->problems_end, "incomplete", NULL);
    if (gap.texts[SUMMARY] != NULL)
        pl_sheet_add(sheet, &gap);
    cJSON_ArrayForEach(problem, probes->problems) add_problem(sheet, problem, probes->first->next != NULL);
    return pl_buf_status(&sheet->rows);
}
