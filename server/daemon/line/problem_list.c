/* SPDX-License-Identifier: MIT */
#include "daemon/line/problem_list.h"

#include "model/json/tree.h"
#include "protocol/line/line.h"

#include <stdlib.h>

enum { LOG_ROWS_MAX = 200 };

/* In the order of the reply. A later release may report others, which come last. */
enum kind {
    STORAGE,
    JOB,
    TRIGGER,
    DEAD_LETTERS,
    MIGRATION,
    INDEX,
    GLOBAL_TABLE,
    SCRIPT,
    MODULE,
    WARNING,
    OTHER
};

static const char *const kind_names[OTHER] = { "storage",   "job",    "trigger",      "dead_letters",
                                               "migration", "index",  "global_table", "script",
                                               "module",    "warning" };

/* A row while it is sorted. The texts belong to `row`, which belongs to the list. */
struct entry {
    cJSON *row;
    enum kind kind;
    const char *table, *name;
    size_t arrival;
    bool is_hidden;
};

static double number_of(const cJSON *row, const char *field)
{
    return pl_json_get_number(row, field, 0);
}

static const char *text_of(const cJSON *row, const char *field)
{
    return pl_json_get_text(row, field, "");
}

static bool has_state(const cJSON *row, const char *state)
{
    return strcmp(text_of(row, "state"), state) == 0;
}

/* --- gathering --- */

void pl_problem_list_init(struct pl_problem_list *list, enum pl_problems_subject subject,
                          uint32_t partition_count)
{
    *list = (struct pl_problem_list){ .subject = subject,
                                      .rows = cJSON_CreateArray(),
                                      .unanswered = cJSON_CreateArray(),
                                      .unknown_jobs = cJSON_CreateArray() };
    for (uint32_t p = 0; p < partition_count; p++)
        pl_buf_append_byte(&list->examined, 0);
}

void pl_problem_list_deinit(struct pl_problem_list *list)
{
    cJSON_Delete(list->rows);
    cJSON_Delete(list->unanswered);
    cJSON_Delete(list->unknown_jobs);
    pl_buf_deinit(&list->gaps);
    pl_buf_deinit(&list->examined);
}

static void take_report(struct pl_problem_list *list, const char *node, const cJSON *report)
{
    cJSON *rows = pl_json_get(report, "rows");
    const cJSON *partition, *name;

    while (rows->child != NULL) {
        cJSON *row = pl_json_add(list->rows, NULL, cJSON_DetachItemFromArray(rows, 0));

        pl_json_add_text(row, "node", pl_json_get_text(row, "ran_on", node));
    }
    cJSON_ArrayForEach(name, pl_json_get(report, "unknown_jobs"))
    {
        if (cJSON_IsString(name))
            pl_json_add_text(list->unknown_jobs, NULL, name->valuestring);
    }
    cJSON_ArrayForEach(partition, pl_json_get(report, "partitions"))
    {
        if ((size_t)partition->valueint < list->examined.len)
            list->examined.data[partition->valueint] = 1;
    }
    list->has_job_leader = list->has_job_leader || cJSON_IsTrue(pl_json_get(report, "leads_jobs"));
    if (number_of(report, "since") > list->since_s)
        list->since_s = number_of(report, "since");
}

/* A deposed leader may not know it yet, so the latest term counts. */
static void take_jobs(struct pl_problem_list *list, const char *node, const cJSON *report)
{
    const cJSON *job;

    if (number_of(report, "term") <= list->jobs_term)
        return;
    list->jobs_term = number_of(report, "term");
    list->since_s = number_of(report, "since");
    cJSON_Delete(list->rows);
    list->rows = cJSON_CreateArray();
    cJSON_ArrayForEach(job, pl_json_get(report, "jobs"))
    {
        cJSON *row = pl_json_add(list->rows, NULL, cJSON_Duplicate(job, true));

        pl_json_add_text(row, "name", job->string);
        pl_json_add_text(row, "node", node);
    }
}

void pl_problem_list_add(struct pl_problem_list *list, const char *node, int rc, struct pl_bytes report)
{
    cJSON *json = rc == 0 ? cJSON_ParseWithLength(report.data, report.len) : NULL;

    if (!cJSON_IsArray(pl_json_get(json, "rows"))) {
        pl_json_add_text(list->unanswered, NULL, node);
        if (list->subject != PL_PROBLEMS_JOBS)
            pl_buf_append_format(&list->gaps, "%s%s has not answered", list->gaps.len > 0 ? "; " : "", node);
    } else if (list->subject == PL_PROBLEMS_JOBS) {
        take_jobs(list, node, json);
    } else {
        take_report(list, node, json);
    }
    cJSON_Delete(json);
}

/* --- sorting --- */

static struct entry entry_of(cJSON *row, size_t arrival)
{
    struct entry entry = {
        .row = row, .table = text_of(row, "table"), .name = text_of(row, "name"), .arrival = arrival
    };

    while (entry.kind < OTHER && strcmp(kind_names[entry.kind], text_of(row, "kind")) != 0)
        entry.kind++;
    return entry;
}

/* 0 if both describe the same thing. */
static int compare_subjects(const void *first, const void *second)
{
    const struct entry *a = first, *b = second;
    int order = (int)a->kind - (int)b->kind;

    order = order != 0 ? order : strcmp(a->table, b->table);
    order = order != 0 ? order : strcmp(a->name, b->name);
    order = order != 0 ? order : strcmp(text_of(a->row, "event"), text_of(b->row, "event"));
    return order != 0 ? order : strcmp(text_of(a->row, "place"), text_of(b->row, "place"));
}

/* Of the rows about one thing, the one that stands for all comes last. Terms order a job's runs, because clocks can be wrong. */
static int compare_entries(const void *first, const void *second)
{
    static const char *const fields[] = { "term", "last_at", "lag_ms", "at" };
    const struct entry *a = first, *b = second;
    int order = compare_subjects(a, b);

    for (size_t i = 0; order == 0 && i < sizeof fields / sizeof fields[0]; i++) {
        double x = number_of(a->row, fields[i]), y = number_of(b->row, fields[i]);

        order = (x > y) - (x < y);
    }
    return order != 0 ? order : (a->arrival > b->arrival) - (a->arrival < b->arrival);
}

/* --- merging --- */

static void copy_field(cJSON *to, const cJSON *from, const char *field)
{
    cJSON_DeleteItemFromObjectCaseSensitive(to, field);
    if (pl_json_get(from, field) != NULL)
        pl_json_add(to, field, cJSON_Duplicate(pl_json_get(from, field), false));
}

/* A job may have succeeded between the failures at two leaders, so those are not added up. */
static void absorb(struct entry *entry, const struct entry *earlier)
{
    cJSON *count = pl_json_get(entry->row, "count");

    if (count != NULL && entry->kind != JOB)
        cJSON_SetNumberHelper(count, count->valuedouble + number_of(earlier->row, "count"));
    if (has_state(earlier->row, "failing"))
        copy_field(entry->row, earlier->row, "state");
}

/* Keep one entry for each thing, and none for a job whose latest run has succeeded. Returns how many are left. */
static size_t merge_entries(struct entry *entries, size_t count)
{
    size_t kept = 0;

    for (size_t i = 0; i < count; i++) {
        if (i + 1 < count && entries[i].kind != OTHER && compare_subjects(&entries[i], &entries[i + 1]) == 0)
            absorb(&entries[i + 1], &entries[i]);
        else if (entries[i].kind != JOB || number_of(entries[i].row, "count") > 0)
            entries[kept++] = entries[i];
    }
    return kept;
}

/* An error needs no row if its job, trigger or migration has one. Only a trigger's rows come without an error, and get the newest. */
static void attribute_error(struct entry *entries, size_t count, struct entry *error)
{
    static const char *const prefixes[] = {
        [JOB] = "jobs.", [TRIGGER] = "triggers.", [DEAD_LETTERS] = "triggers.", [MIGRATION] = "migrations."
    };

    for (enum kind kind = JOB; kind <= MIGRATION; kind++) {
        struct entry wanted = { .kind = kind, .table = error->table }, *owner;

        if (!pl_bytes_has_prefix(pl_str(error->name), pl_str(prefixes[kind])))
            continue;
        wanted.name = error->name + strlen(prefixes[kind]);
        owner = bsearch(&wanted, entries, count, sizeof *entries, compare_subjects);
        error->is_hidden = error->is_hidden || owner != NULL;
        if (owner == NULL || kind == JOB || kind == MIGRATION ||
            number_of(owner->row, "last_at") > number_of(error->row, "last_at"))
            continue;
        copy_field(owner->row, error->row, "last_at");
        copy_field(owner->row, error->row, "error");
        copy_field(owner->row, error->row, "node");
    }
}

static void add_summary(const struct entry *entry)
{
    cJSON *row = entry->row;
    double count = number_of(row, "count");
    const char *plural = count == 1 ? "" : "s";
    struct pl_reason summary;

    if (entry->kind == JOB)
        pl_reason_set(&summary, 0, "has failed %.0f time%s", count, plural);
    else if (entry->kind == TRIGGER && has_state(row, "unknown"))
        pl_reason_set(&summary, 0, "lacks its module, or cannot read its stream");
    else if (entry->kind == TRIGGER)
        pl_reason_set(&summary, 0, "is %s, %.0f record%s behind", text_of(row, "state"), count, plural);
    else if (entry->kind == DEAD_LETTERS)
        pl_reason_set(&summary, 0, "has %.0f dead letter%s", count, plural);
    else if (entry->kind == MIGRATION)
        pl_reason_set(&summary, 0, "has stopped");
    else if (entry->kind == INDEX && has_state(row, "unsearchable"))
        pl_reason_set(&summary, 0, "cannot be searched");
    else if (entry->kind == INDEX)
        pl_reason_set(&summary, 0,
                      has_state(row, "paused")    ? "may refuse writes until it is filled"
                      : has_state(row, "stopped") ? "has stopped at an item: see STATS of its table"
                      : has_state(row, "shared")  ? "has duplicates: scan it with DUPLICATES"
                                                  : "has stopped at duplicates");
    else
        pl_reason_set(&summary, 0, "%s", text_of(row, "event"));
    pl_json_add_text(row, "summary", summary.text);
}

/* Returns how many entries are left. */
static size_t merge_problems(struct entry *entries, size_t count)
{
    count = merge_entries(entries, count);
    for (size_t i = 0; i < count; i++)
        if (entries[i].kind == SCRIPT)
            attribute_error(entries, count, &entries[i]);
    for (size_t i = 0; i < count; i++) {
        add_summary(&entries[i]);
        cJSON_DeleteItemFromObjectCaseSensitive(entries[i].row, "term");
        cJSON_DeleteItemFromObjectCaseSensitive(entries[i].row, "ran_on");
        cJSON_DeleteItemFromObjectCaseSensitive(entries[i].row, "place");
    }
    return count;
}

/* --- the reply --- */

/* A job whose result the leader does not know is no gap if another node remembers it. `entries` are sorted. */
static void note_unknown_jobs(struct pl_problem_list *list, const struct entry *entries, size_t count)
{
    const char *first = NULL;
    const cJSON *name;
    size_t others = 0;

    cJSON_ArrayForEach(name, list->unknown_jobs)
    {
        struct entry wanted = { .kind = JOB, .table = "", .name = name->valuestring };

        if (bsearch(&wanted, entries, count, sizeof *entries, compare_subjects) != NULL)
            continue;
        if (first == NULL)
            first = wanted.name;
        else
            others++;
    }
    if (first == NULL)
        return;
    pl_buf_append_format(&list->gaps, "the job %s", first);
    if (others > 0)
        pl_buf_append_format(&list->gaps, " and %zu more", others);
    pl_buf_append_format(&list->gaps, " %s no stored result, and no run since a restart",
                         others > 0 ? "have" : "has");
}

/* Even if all nodes have answered, none may have led a partition at that moment. */
static bool lacks_leader(const struct pl_problem_list *list)
{
    return list->subject == PL_PROBLEMS_LIST &&
           (!list->has_job_leader || memchr(list->examined.data, 0, list->examined.len) != NULL);
}

static int print_end(const struct pl_problem_list *list, size_t count, struct pl_buf *out)
{
    cJSON *end = cJSON_CreateObject();

    pl_json_add_number(end, "count", (double)count);
    pl_json_add(end, "unanswered", cJSON_Duplicate(list->unanswered, true));
    if (list->gaps.len > 0)
        pl_json_add_bytes(end, "incomplete", pl_buf_view(&list->gaps));
    else if (list->subject == PL_PROBLEMS_JOBS && list->jobs_term == 0)
        pl_json_add_text(end, "incomplete", "no leader has reported on the jobs");
    else if (lacks_leader(list))
        pl_json_add_text(end, "incomplete", "no leader has reported on a part of the data");
    if (list->since_s > 0)
        pl_json_add_number(end, "since", list->since_s);
    return pl_json_print_and_delete(end, out);
}

static int write_lines(const struct pl_problem_list *list, const struct entry *entries, size_t count,
                       struct pl_bytes tag, struct pl_buf *out)
{
    struct pl_buf json = { 0 };
    size_t written = 0;
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < count; i++) {
        if (entries[i].is_hidden)
            continue;
        rc = pl_json_print(entries[i].row, &json);
        pl_line_write_row_of(out, tag, pl_buf_view(&json));
        pl_buf_clear(&json);
        written++;
    }
    if (rc == 0)
        rc = print_end(list, written, &json);
    pl_line_write_end_of(out, tag, pl_buf_view(&json));
    pl_buf_deinit(&json);
    return rc;
}

int pl_problem_list_write(struct pl_problem_list *list, struct pl_bytes tag, struct pl_buf *out)
{
    struct entry *entries;
    size_t count = 0, first = 0;
    int rc;

    if (pl_json_status(list->rows) != 0 || pl_json_status(list->unanswered) != 0 ||
        pl_json_status(list->unknown_jobs) != 0 || pl_buf_status(&list->examined) != 0)
        return PL_ENOMEM;
    entries = calloc((size_t)cJSON_GetArraySize(list->rows) + 1, sizeof *entries);
    if (entries == NULL)
        return PL_ENOMEM;
    for (cJSON *row = list->rows->child; row != NULL; row = row->next, count++)
        entries[count] = entry_of(row, count);
    qsort(entries, count, sizeof *entries, compare_entries);
    if (list->gaps.len == 0) /* otherwise a node that has not answered may know them */
        note_unknown_jobs(list, entries, count);
    if (list->subject == PL_PROBLEMS_LIST)
        count = merge_problems(entries, count);
    else if (list->subject == PL_PROBLEMS_LOG && count > LOG_ROWS_MAX)
        first = count - LOG_ROWS_MAX;
    rc = pl_buf_status(&list->gaps);
    if (rc == 0)
        rc = write_lines(list, entries + first, count - first, tag, out);
    free(entries);
    return rc;
}
