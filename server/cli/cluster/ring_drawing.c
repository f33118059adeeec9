/* SPDX-License-Identifier: MIT */
#include "cli/cluster/ring_drawing.h"

#include "base/text.h"
#include "cli/cluster/admin.h"
#include "model/json/tree.h"

enum { COLUMNS_MAX = 64, LABEL_COLUMNS = 16, NAMES_BYTES = 512 };

static int count_of(const cJSON *object, const char *name)
{
    return cJSON_GetArraySize(pl_json_get(object, name));
}

/* `last` stands before the last name. */
static void join(const cJSON *names, const char *between, const char *last, char out[NAMES_BYTES])
{
    const cJSON *name;

    out[0] = '\0';
    cJSON_ArrayForEach(name, names)
    {
        const char *separator = name->next == NULL ? last : between;

        pl_admin_append(out, NAMES_BYTES, "%s%s", out[0] == '\0' ? "" : separator,
                        cJSON_IsString(name) ? name->valuestring : "?");
    }
}

/* ---- the step ----------------------------------------------------------------------------------------- */

static int count_held(const cJSON *ring, const char *node)
{
    const cJSON *group;
    int held = 0;

    cJSON_ArrayForEach(group, pl_json_get(ring, "groups"))
    {
        if (pl_admin_is(group, "leader", node) || pl_json_contains(pl_json_get(group, "followers"), node))
            held += count_of(group, "partitions");
    }
    return held;
}

static void describe_balance(const cJSON *ring, struct pl_reason *out)
{
    int total = (int)pl_admin_number(ring, "partitions"), least = total, most = 0;
    const cJSON *node;

    cJSON_ArrayForEach(node, pl_json_get(ring, "nodes"))
    {
        int held = cJSON_IsString(node) ? count_held(ring, node->valuestring) : 0;

        least = held < least ? held : least;
        most = held > most ? held : most;
    }
    if (count_of(ring, "groups") <= 1)
        pl_reason_set(out, 0, "balanced: all data is in one group");
    else if (least == most)
        pl_reason_set(out, 0, "balanced: each node holds %d of %d partitions", most, total);
    else
        pl_reason_set(out, 0, "balanced: each node holds %d to %d of %d partitions", least, most, total);
}

void pl_ring_describe_step(const cJSON *ring, struct pl_reason *out)
{
    double left = pl_admin_number(ring, "moves_left");

    if (cJSON_IsTrue(pl_json_get(ring, "balanced"))) {
        describe_balance(ring, out);
        return;
    }
    pl_reason_set(out, 0, "%s", pl_admin_text(ring, "step"));
    if (left > 0 && !cJSON_HasObjectItem(ring, "unconfirmed"))
        pl_admin_append(out->text, sizeof out->text, ". %.0f %s left", left, left == 1 ? "move" : "moves");
}

/* ---- the drawing -------------------------------------------------------------------------------------- */

struct layout {
    int partitions, columns;
    int group, leader, followers, size; /* widths */
};

static void widen(int *width, const char *text)
{
    *width = (int)strlen(text) > *width ? (int)strlen(text) : *width;
}

static const char *leader_of(const cJSON *group)
{
    return cJSON_HasObjectItem(group, "leader") ? pl_admin_text(group, "leader") : "-";
}

static struct layout lay_out(const cJSON *ring)
{
    struct layout layout = { .partitions = (int)pl_admin_number(ring, "partitions") };
    char text[NAMES_BYTES];
    const cJSON *group;

    layout.partitions = layout.partitions < 1 ? 1 : layout.partitions;
    layout.columns = layout.partitions < COLUMNS_MAX ? layout.partitions : COLUMNS_MAX;
    cJSON_ArrayForEach(group, pl_json_get(ring, "groups"))
    {
        widen(&layout.group, pl_admin_text(group, "group"));
        widen(&layout.leader, leader_of(group));
        join(pl_json_get(group, "followers"), " ", " ", text);
        widen(&layout.followers, text);
        pl_text_size(text, pl_admin_number(group, "bytes"));
        widen(&layout.size, text);
    }
    return layout;
}

static void print_scale(const struct layout *layout)
{
    char scale[COLUMNS_MAX + LABEL_COLUMNS] = "", last[LABEL_COLUMNS];
    int last_len = snprintf(last, sizeof last, "%d", layout->partitions - 1);

    for (int column = 0; column < layout->columns; column += LABEL_COLUMNS)
        pl_admin_append(scale, sizeof scale, "%-*d", LABEL_COLUMNS,
                        column * (layout->partitions / layout->columns));
    printf("  %*s  %.*s%s  leader, followers\n", layout->group, "", layout->columns - last_len, scale, last);
}

/* -1: there is no such partition. */
static int column_of(const struct layout *layout, const cJSON *partition)
{
    if (!cJSON_IsNumber(partition) || partition->valueint < 0 || partition->valueint >= layout->partitions)
        return -1;
    return (int)((int64_t)partition->valueint * layout->columns / layout->partitions);
}

static void draw_arcs(const cJSON *ring, const cJSON *group, const struct layout *layout,
                      char out[COLUMNS_MAX + 1])
{
    int owned[COLUMNS_MAX] = { 0 }, column;
    const cJSON *at;

    cJSON_ArrayForEach(at, pl_json_get(group, "partitions"))
    {
        if ((column = column_of(layout, at)) >= 0)
            owned[column]++;
    }
    for (column = 0; column < layout->columns; column++)
        out[column] = ".+#"[(owned[column] > 0) + (owned[column] == layout->partitions / layout->columns)];
    out[layout->columns] = '\0';
    cJSON_ArrayForEach(at, pl_json_get(ring, "moves"))
    {
        column = column_of(layout, pl_json_get(at, "partition"));
        if (column >= 0 && out[column] != '#' && pl_admin_is(at, "to", pl_admin_text(group, "group")) &&
            !cJSON_HasObjectItem(at, "cancelled"))
            out[column] = '>';
    }
}

/* "7,460" */
static void print_count(unsigned long count)
{
    unsigned long unit = 1;

    while (count / unit >= 1000)
        unit *= 1000;
    printf("%lu", count / unit);
    while ((unit /= 1000) > 0)
        printf(",%03lu", count / unit % 1000);
}

static void print_missing(const cJSON *group, const char *before)
{
    char names[NAMES_BYTES];

    join(pl_json_get(group, "missing"), ", ", ", ", names);
    if (names[0] != '\0')
        printf("%s%s %s missing", before, names, count_of(group, "missing") == 1 ? "is" : "are");
}

static void print_group(const cJSON *ring, const cJSON *group, const struct layout *layout)
{
    char arcs[COLUMNS_MAX + 1], followers[NAMES_BYTES], size[PL_TEXT_SIZE_MAX];

    draw_arcs(ring, group, layout, arcs);
    join(pl_json_get(group, "followers"), " ", " ", followers);
    pl_text_size(size, pl_admin_number(group, "bytes"));
    printf("  %-*s  %s  %-*s  %-*s  %*s  ", layout->group, pl_admin_text(group, "group"), arcs,
           layout->leader, leader_of(group), layout->followers, followers, layout->size, size);
    print_count((unsigned long)pl_admin_number(group, "writes_per_second"));
    printf(" writes/s%s", cJSON_HasObjectItem(group, "dissolving") ? "  dissolving" : "");
    print_missing(group, "  ");
    putchar('\n');
}

static void print_hot(const cJSON *ring)
{
    const cJSON *hot;

    cJSON_ArrayForEach(hot, pl_json_get(ring, "hot"))
    {
        printf("Partition %.0f is hot", pl_admin_number(hot, "partition"));
        if (cJSON_HasObjectItem(hot, "writes_per_second")) {
            printf(" (");
            print_count((unsigned long)pl_admin_number(hot, "writes_per_second"));
            printf(" writes/s)");
        }
        printf(", so %s is reserved for it.\n", pl_admin_text(hot, "group"));
    }
    if (count_of(ring, "hot") > 0)
        puts("STATS TABLE lists the hot keys of a table, and perilune ring where gives the partition of a "
             "key.");
}

static void print_busy(const cJSON *ring)
{
    char names[NAMES_BYTES];

    join(pl_json_get(ring, "busy"), ", ", " and ", names);
    if (names[0] != '\0')
        printf("A group's thread is more than 70 %% busy on %s, which limits its writes. perilune ring "
               "groups N adds groups.\n",
               names);
}

static void print_spares(const cJSON *ring)
{
    int spares = count_of(ring, "nodes") - count_of(ring, "holders");

    if (spares > 0 && cJSON_IsTrue(pl_json_get(ring, "balanced")) &&
        !cJSON_HasObjectItem(ring, "groups_wanted"))
        printf("%d %s no data. By default, every third node adds a group; perilune ring groups N sets their "
               "number.\n",
               spares, spares == 1 ? "node holds" : "nodes hold");
}

static void print_off(const cJSON *ring)
{
    char names[NAMES_BYTES];

    if (!cJSON_HasObjectItem(ring, "prepared")) {
        puts("The ring is off: every node has all data. In a cluster, perilune ring on turns it on.");
        return;
    }
    join(pl_json_get(ring, "prepared"), " ", " ", names);
    printf("The ring is off, because perilune ring on was interrupted: run it again.\n"
           "Older releases can no longer open the directories of these nodes: %s\n",
           names);
}

static void print_title(const cJSON *ring)
{
    int nodes = count_of(ring, "nodes"), groups = count_of(ring, "groups");

    printf("The ring is %s: %d %s, and %.0f partitions in ",
           cJSON_IsTrue(pl_json_get(ring, "paused")) ? "paused" : "on", nodes, nodes == 1 ? "node" : "nodes",
           pl_admin_number(ring, "partitions"));
    if (groups == 1)
        printf("one group");
    else
        printf("%d groups", groups);
    if (cJSON_HasObjectItem(ring, "groups_wanted"))
        printf(" (perilune ring groups %.0f)", pl_admin_number(ring, "groups_wanted"));
    puts(".");
}

void pl_ring_draw(const cJSON *ring)
{
    struct layout layout = lay_out(ring);
    struct pl_reason step;
    const cJSON *group;

    if (!cJSON_HasObjectItem(ring, "version")) {
        print_off(ring);
        return;
    }
    print_title(ring);
    print_scale(&layout);
    cJSON_ArrayForEach(group, pl_json_get(ring, "groups")) print_group(ring, group, &layout);
    print_hot(ring);
    print_busy(ring);
    print_spares(ring);
    if (cJSON_HasObjectItem(ring, "problem") && !cJSON_HasObjectItem(ring, "step"))
        printf("It is not safe to stop a node: %s.\n", pl_admin_text(ring, "problem"));
    pl_ring_describe_step(ring, &step);
    puts(step.text);
    if (cJSON_HasObjectItem(ring, "unconfirmed"))
        puts("This is what one node has heard, and it may be out of date.");
}

void pl_ring_print_where(const cJSON *where)
{
    char followers[NAMES_BYTES];

    printf("partition %.0f", pl_admin_number(where, "partition"));
    if (!cJSON_HasObjectItem(where, "group")) {
        puts(": the ring is off, so every node has it");
        return;
    }
    printf(", group %s: %s leads", pl_admin_text(where, "group"),
           cJSON_HasObjectItem(where, "leader") ? pl_admin_text(where, "leader") : "nobody");
    join(pl_json_get(where, "followers"), ", ", " and ", followers);
    if (followers[0] != '\0')
        printf(", %s %s", followers, count_of(where, "followers") == 1 ? "follows" : "follow");
    print_missing(where, "; ");
    if (cJSON_HasObjectItem(where, "moving_to"))
        printf("; it is moving to %s", pl_admin_text(where, "moving_to"));
    putchar('\n');
}
