/* SPDX-License-Identifier: MIT */
#include "protocol/line/verdict.h"

#include "model/json/tree.h"

#include <stdarg.h>
#include <stdio.h>

static const char *text_of(const cJSON *row, const char *name)
{
    return pl_json_get_text(row, name, "");
}

static bool is(const cJSON *row, const char *name, const char *text)
{
    return strcmp(text_of(row, name), text) == 0;
}

__attribute__((format(printf, 3, 4))) static void append(char *text, size_t size, const char *format, ...)
{
    size_t len = strlen(text);
    va_list args;

    va_start(args, format);
    vsnprintf(text + len, size - len, format, args);
    va_end(args);
}

/* Move the first of those that are not sorted yet to the end, until all have been moved. */
void pl_verdict_sort(cJSON *all)
{
    for (int left = cJSON_GetArraySize(all); left > 0; left--) {
        cJSON *first = all->child, *row = first;

        for (int i = 0; i < left; i++, row = row->next)
            if (strcmp(text_of(row, "node"), text_of(first, "node")) < 0)
                first = row;
        cJSON_AddItemToArray(all, cJSON_DetachItemViaPointer(all, first));
    }
}

/* ---- groups and zones --------------------------------------------------------------------------------- */

/* Nodes name their groups only if there are several. `group` is NULL otherwise. */
static const cJSON *groups_of(const cJSON *row)
{
    return pl_json_get(row, "votes_in");
}

static bool votes_in(const cJSON *row, const cJSON *group)
{
    const cJSON *own;

    if (group == NULL)
        return cJSON_IsTrue(pl_json_get(row, "votes"));
    cJSON_ArrayForEach(own, groups_of(row)) if (cJSON_Compare(own, group, true)) return true;
    return false;
}

static bool counts(const cJSON *row)
{
    return !is(row, "state", "gone");
}

static bool share_zone(const cJSON *a, const cJSON *b)
{
    return a != b && counts(b) && is(b, "zone", text_of(a, "zone"));
}

int pl_verdict_count_zones(const cJSON *all)
{
    int zones = 0;

    for (const cJSON *row = all->child; row != NULL; row = row->next) {
        const cJSON *earlier = all->child;

        if (counts(row) && is(row, "zone", ""))
            return 0;
        while (earlier != row && !share_zone(row, earlier))
            earlier = earlier->next;
        zones += counts(row) && earlier == row;
    }
    return zones;
}

bool pl_verdict_holds_all_alone(const cJSON *all, const cJSON *row)
{
    bool has_spread = false;

    for (const cJSON *other = all->child; other != NULL; other = other->next) {
        const cJSON *group;

        if (share_zone(row, other))
            return false;
        cJSON_ArrayForEach(group, groups_of(other)) if (!votes_in(row, group)) return false;
        has_spread =
            has_spread || (is(other, "state", "up") && cJSON_GetArraySize(groups_of(other)) > 0 &&
                           cJSON_GetArraySize(groups_of(other)) < cJSON_GetArraySize(groups_of(row)));
    }
    return has_spread && is(row, "state", "up") && pl_verdict_count_zones(all) > 1 &&
           pl_verdict_count_zones(all) <= 3;
}

/* ---- the sentence ------------------------------------------------------------------------------------- */

struct tally {
    const char *group; /* NULL: the only one */
    int voters, up;
    char missing[512];
    bool shares_zone; /* two of its voters do */
};

static struct tally count_voters(const cJSON *all, const cJSON *group)
{
    struct tally tally = { .group = cJSON_GetStringValue(group) };

    for (const cJSON *row = all->child; row != NULL; row = row->next) {
        if (!votes_in(row, group))
            continue;
        tally.voters++;
        if (is(row, "state", "missing"))
            append(tally.missing, sizeof tally.missing, "%s%s", tally.missing[0] == '\0' ? "" : " or ",
                   text_of(row, "node"));
        else
            tally.up++;
        for (const cJSON *other = row->next; other != NULL; other = other->next)
            tally.shares_zone = tally.shares_zone || (share_zone(row, other) && votes_in(other, group));
    }
    return tally;
}

/* How many more of its voters may fail. Of two groups that can spare none, one with a missing voter comes first. */
static int margin_of(const struct tally *tally)
{
    return 2 * (tally->up - tally->voters / 2 - 1) - (tally->up < tally->voters);
}

/* Its `shares_zone` is about any group. */
static struct tally find_weakest(const cJSON *all)
{
    struct tally weakest = { 0 };
    bool shares_zone = false;

    if (groups_of(all->child) == NULL)
        return count_voters(all, NULL);
    for (const cJSON *row = all->child; row != NULL; row = row->next) {
        const cJSON *group;

        cJSON_ArrayForEach(group, groups_of(row))
        {
            struct tally tally = count_voters(all, group);

            shares_zone = shares_zone || tally.shares_zone;
            if (weakest.voters == 0 || margin_of(&tally) < margin_of(&weakest))
                weakest = tally;
        }
    }
    weakest.shares_zone = shares_zone;
    return weakest;
}

bool pl_verdict_lacks_majority(const cJSON *all)
{
    struct tally tally = find_weakest(all);

    return tally.voters > 0 && tally.up * 2 <= tally.voters;
}

static void add_problem(const cJSON *row, char *text, size_t size)
{
    if (cJSON_HasObjectItem(row, "problem"))
        append(text, size, "%s%s", text[0] == '\0' ? "" : "; ", text_of(row, "problem"));
}

static void describe_two_disks(const cJSON *all, const struct tally *tally, const char *problems, char *out,
                               size_t size)
{
    bool has_zones = tally->group != NULL && pl_verdict_count_zones(all) > 1;

    snprintf(out, size, "a write is on two disks when it is acknowledged");
    if (tally->up < tally->voters)
        append(out, size, ". No other node that votes%s may fail until %s is back",
               tally->group != NULL ? " in its groups" : "", tally->missing);
    else if (tally->voters == 2)
        append(out, size, ". Neither node may fail until a third one votes");
    else if (problems[0] != '\0')
        append(out, size, ". It is not safe to stop a node: %s", problems);
    else if (has_zones && !tally->shares_zone)
        append(out, size, ", and any one zone may fail");
    else
        append(out, size, ", and any one node may fail%s", has_zones ? ", but not every zone" : "");
}

/* The sentence is about the weakest group, so it has named only that group's missing voters. */
static void add_all_missing(const cJSON *all, int named_count, char *out, size_t size)
{
    char names[512] = "";
    int count = 0;

    for (const cJSON *row = all->child; row != NULL; row = row->next)
        if (is(row, "state", "missing"))
            append(names, sizeof names, "%s%s", count++ == 0 ? "" : ", ", text_of(row, "node"));
    if (count > named_count)
        append(out, size, ". In all, %d nodes are missing: %s", count, names);
}

bool pl_verdict_judge(const cJSON *all, char *out, size_t size)
{
    struct tally tally = find_weakest(all);
    char problems[512] = "";

    for (const cJSON *row = all->child; row != NULL; row = row->next)
        add_problem(row, problems, sizeof problems);
    if (tally.voters == 0)
        snprintf(out, size, "this node does not know yet who votes");
    else if (tally.voters == 1 && (tally.up == 1 || tally.group == NULL))
        snprintf(
            out, size,
            "a write is on one disk when it is acknowledged. Once three nodes vote it is on two, and any "
            "one may fail");
    else if (tally.up * 2 > tally.voters)
        describe_two_disks(all, &tally, problems, out, size);
    else if (tally.group != NULL)
        snprintf(out, size, "nothing is written to %s until %s is back: see perilune ring", tally.group,
                 tally.missing);
    else
        snprintf(out, size, "nothing is written until %s is back", tally.missing);
    if (tally.up < tally.voters)
        add_all_missing(all, tally.voters - tally.up, out, size);
    return tally.voters >= 3 && problems[0] == '\0';
}
