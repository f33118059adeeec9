/* SPDX-License-Identifier: MIT */
#include "cli/cluster/region_list.h"

#include "cli/cluster/admin.h"
#include "cli/shell/grid.h"
#include "model/json/tree.h"

enum { STATE_WIDTH = sizeof "copying" - 1, CLOCK_DIFFERENCE_MS = 10000, DETAILS_BYTES = 1024 };

struct widths {
    int table, region, state;
};

static void add_duration(char *text, double ms, const char *before, const char *after)
{
    static const struct {
        double ms, from_ms;
        const char *unit;
    } units[] = { { 864e5, 1728e5, "days" },
                  { 36e5, 72e5, "h" },
                  { 6e4, 12e4, "min" },
                  { 1e3, 2e3, "s" },
                  { 1, 0, "ms" } };
    size_t i = 0;

    while (units[i].from_ms > 0 && ms < units[i].from_ms)
        i++;
    pl_admin_append(text, DETAILS_BYTES, "  %s%.0f %s%s", before, ms / units[i].ms, units[i].unit, after);
}

static void describe(const cJSON *row, char *text)
{
    double conflicts = pl_admin_number(row, "conflicts"), ahead_ms = pl_admin_number(row, "clock_ahead_ms");

    text[0] = '\0';
    if (cJSON_HasObjectItem(row, "percent"))
        pl_admin_append(text, DETAILS_BYTES, "  %.0f %%", pl_admin_number(row, "percent"));
    if (cJSON_HasObjectItem(row, "paused"))
        pl_admin_append(text, DETAILS_BYTES, "  paused");
    if (cJSON_HasObjectItem(row, "missing_ms"))
        add_duration(text, pl_admin_number(row, "missing_ms"),
                     cJSON_HasObjectItem(row, "never_heard") ? "missing for at least " : "missing for ", "");
    else if (pl_admin_is(row, "state", "active") && cJSON_HasObjectItem(row, "lag_ms"))
        add_duration(text, pl_admin_number(row, "lag_ms"), "", " behind");
    else if (pl_admin_is(row, "state", "active") && cJSON_HasObjectItem(row, "region"))
        pl_admin_append(text, DETAILS_BYTES, "  lag unknown");
    if (conflicts > 0)
        pl_admin_append(text, DETAILS_BYTES, "  %.0f %s", conflicts,
                        conflicts == 1 ? "conflict" : "conflicts");
    if (ahead_ms > CLOCK_DIFFERENCE_MS)
        add_duration(text, ahead_ms, "its clock is ", " ahead");
    if (ahead_ms < -CLOCK_DIFFERENCE_MS)
        add_duration(text, -ahead_ms, "its clock is ", " slow");
    if (cJSON_HasObjectItem(row, "modules_differ"))
        pl_admin_append(text, DETAILS_BYTES, "  modules differ");
    if (cJSON_HasObjectItem(row, "problem"))
        pl_admin_append(text, DETAILS_BYTES, "  %s", pl_admin_text(row, "problem"));
}

/* A problem can quote what another machine has sent. */
static void print_row(const cJSON *table, const char *region, const cJSON *row, const struct widths *widths)
{
    char details[DETAILS_BYTES], line[2 * DETAILS_BYTES];

    describe(row, details);
    snprintf(line, sizeof line, "  %-*s  %-*s  %-*s%s", widths->table, pl_admin_text(table, "table"),
             widths->region, region, details[0] == '\0' ? 0 : widths->state, pl_admin_text(row, "state"),
             details);
    pl_grid_print_text(pl_str(line), stdout);
    putchar('\n');
}

static const cJSON *first_region(const cJSON *table)
{
    return cJSON_GetArrayItem(pl_json_get(table, "regions"), 0);
}

static bool needs_own_row(const cJSON *table)
{
    return !pl_admin_is(table, "state", "active") || cJSON_HasObjectItem(table, "problem") ||
           first_region(table) == NULL;
}

static void make_room(struct widths *widths, const char *region, const cJSON *row)
{
    if ((int)strlen(region) > widths->region)
        widths->region = (int)strlen(region);
    if ((int)strlen(pl_admin_text(row, "state")) > widths->state)
        widths->state = (int)strlen(pl_admin_text(row, "state"));
}

void pl_region_list_print(const cJSON *list)
{
    const cJSON *first = cJSON_GetArrayItem(pl_json_get(list, "tables"), 0);
    struct widths widths = { .state = STATE_WIDTH };
    char here[128];

    snprintf(here, sizeof here, "%s (here)", pl_admin_text(list, "region"));
    if (first == NULL)
        puts("  no global tables");
    for (const cJSON *table = first; table != NULL; table = table->next) {
        if ((int)strlen(pl_admin_text(table, "table")) > widths.table)
            widths.table = (int)strlen(pl_admin_text(table, "table"));
        if (needs_own_row(table))
            make_room(&widths, here, table);
        for (const cJSON *row = first_region(table); row != NULL; row = row->next)
            make_room(&widths, pl_admin_text(row, "region"), row);
    }
    for (const cJSON *table = first; table != NULL; table = table->next) {
        if (needs_own_row(table))
            print_row(table, here, table, &widths);
        for (const cJSON *row = first_region(table); row != NULL; row = row->next)
            print_row(table, pl_admin_text(row, "region"), row, &widths);
    }
}
