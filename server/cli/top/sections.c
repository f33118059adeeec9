/* SPDX-License-Identifier: MIT */
#include "cli/top/sections.h"

#include "cli/top/problems.h"
#include "model/json/tree.h"

#include <math.h>
#include <stdlib.h>

static double number_of(const cJSON *object, const char *name)
{
    return pl_json_get_number(object, name, NAN);
}

static const char *text_of(const cJSON *object, const char *name)
{
    return pl_json_get_text(object, name, NULL);
}

static double sum_of(const cJSON *numbers)
{
    const cJSON *number;
    double sum = 0;

    cJSON_ArrayForEach(number, numbers) sum += number->valuedouble;
    return sum;
}

/* Between the last two samples. NaN while there is only one. */
static double seconds_of(const struct pl_top_probe *probe)
{
    return probe->before.stats == NULL || probe->now.at_ms == probe->before.at_ms
               ? NAN
               : (double)(probe->now.at_ms - probe->before.at_ms) / 1000;
}

/* NULL for a server that is in no cluster. */
static const char *node_name(const struct pl_top_probe *probe)
{
    return probe->now.nodes != NULL ? probe->name : NULL;
}

/* NaN is no term of a sum. */
static double add(double a, double b)
{
    return isnan(a) ? b : isnan(b) ? a : a + b;
}

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct pl_sheet_row *)a)->texts[0], ((const struct pl_sheet_row *)b)->texts[0]);
}

/* Join the rows that have the same name. Their numbers are added, except in the column `largest`, which may be -1. */
static void merge_rows(struct pl_sheet *sheet, int largest)
{
    size_t count = pl_sheet_row_count(sheet), kept = 0;

    if (count > 1)
        qsort(sheet->rows.data, count, sizeof(struct pl_sheet_row), by_name);
    for (size_t i = 0; i < count; i++) {
        struct pl_sheet_row *row = pl_sheet_row(sheet, i),
                            *last = kept == 0 ? NULL : pl_sheet_row(sheet, kept - 1);

        if (last == NULL || by_name(last, row) != 0)
            *pl_sheet_row(sheet, kept++) = *row;
        else
            for (int c = 0; c < PL_SHEET_COLUMNS_MAX; c++) {
                last->numbers[c] = (c == largest ? fmax : add)(last->numbers[c], row->numbers[c]);
                last->texts[c] = last->texts[c] != NULL ? last->texts[c] : row->texts[c];
            }
    }
    sheet->rows.len = kept * sizeof(struct pl_sheet_row);
}

/* ---- nodes -------------------------------------------------------------------------------------------- */

enum { NODE_NAME, NODE_RATE, NODE_CPU, NODE_MEMORY, NODE_CLIENTS, NODE_DATA, NODE_DISK_FREE, NODE_PROBLEM };

static const struct pl_sheet_column node_columns[] = {
    [NODE_NAME] = { "NODE", PL_SHEET_NAME, 0 },
    [NODE_RATE] = { "REQUESTS/S", PL_SHEET_COUNT, 0 },
    [NODE_CPU] = { "CPU", PL_SHEET_PERCENT, 1 },
    [NODE_MEMORY] = { "MEMORY", PL_SHEET_BYTES, 4 },
    [NODE_CLIENTS] = { "CLIENTS", PL_SHEET_COUNT, 5 },
    [NODE_DATA] = { "DATA", PL_SHEET_BYTES, 2 },
    [NODE_DISK_FREE] = { "DISK FREE", PL_SHEET_BYTES, 3 },
    [NODE_PROBLEM] = { "PROBLEM", PL_SHEET_TEXT, 0 },
    { 0 },
};

static double request_count(const struct pl_top_sample *sample)
{
    const cJSON *operations = pl_json_get(sample->metrics, "requests"), *operation;
    double count = 0;

    cJSON_ArrayForEach(operation, operations) count += sum_of(pl_json_get(operation, "buckets"));
    return operations == NULL ? NAN : count;
}

static const char *problem_of(const struct pl_top_sample *sample)
{
    if (cJSON_IsTrue(pl_json_get(sample->stats, "full")))
        return "the disk is full";
    return cJSON_IsTrue(pl_json_get(sample->stats, "damaged")) ? "damaged" : NULL;
}

static void add_node(struct pl_sheet *sheet, const struct pl_top_probe *probe)
{
    const struct pl_top_sample *now = &probe->now, *before = &probe->before;
    const cJSON *space = pl_json_get(now->stats, "space_bytes");
    struct pl_sheet_row row = pl_sheet_empty_row();

    row.texts[NODE_NAME] = probe->name;
    row.numbers[NODE_RATE] = (request_count(now) - request_count(before)) / seconds_of(probe);
    row.numbers[NODE_CPU] =
        (number_of(now->metrics, "cpu_seconds") - number_of(before->metrics, "cpu_seconds")) /
        seconds_of(probe);
    row.numbers[NODE_MEMORY] = number_of(now->metrics, "memory_bytes");
    row.numbers[NODE_CLIENTS] = number_of(now->metrics, "connections");
    row.numbers[NODE_DATA] = space == NULL ? NAN : sum_of(space);
    row.numbers[NODE_DISK_FREE] = number_of(now->stats, "disk_free_bytes");
    row.texts[NODE_PROBLEM] = problem_of(now);
    row.weights[0] = row.texts[NODE_PROBLEM] != NULL;
    row.weights[1] = fmax(row.numbers[NODE_CPU], 0);
    pl_sheet_add(sheet, &row);
}

static void add_silent_node(struct pl_sheet *sheet, const struct pl_top_probe *probe, uint64_t now_ms)
{
    uint64_t since_ms = probe->now.stats != NULL ? probe->now.at_ms : probe->began_ms;
    struct pl_sheet_row row = pl_sheet_empty_row();

    row.texts[NODE_NAME] = probe->name;
    row.texts[NODE_PROBLEM] =
        probe->problem.text[0] != '\0'
            ? probe->problem.text
            : pl_sheet_format(sheet, "no answer for %.0f s", (double)(now_ms - since_ms) / 1000);
    row.weights[0] = 2;
    pl_sheet_add(sheet, &row);
}

/* ---- procedures, tables and access keys --------------------------------------------------------------- */

/* The last two are not shown. They count the calls whose time is known. */
enum {
    NAME,
    CALL_RATE,
    ERROR_RATE,
    MEAN,
    BUSY,
    CALLS,
    ERRORS,
    TIME,
    LONGEST,
    REMOTE_READS,
    TIMED_RATE,
    TIMED_CALLS
};

/* clang-format off */
#define REQUEST_COLUMNS(title)                                                                               \
    { [NAME] = { title, PL_SHEET_NAME, 0 },                                                                  \
      [CALL_RATE] = { "CALLS/S", PL_SHEET_COUNT, 0 },                                                        \
      [ERROR_RATE] = { "ERRORS/S", PL_SHEET_COUNT, 2 },                                                      \
      [MEAN] = { "MEAN", PL_SHEET_MS, 0 },                                                                   \
      [BUSY] = { "TIME/S", PL_SHEET_MS, 1 },                                                                 \
      [CALLS] = { "CALLS", PL_SHEET_COUNT, 4 },                                                              \
      [ERRORS] = { "ERRORS", PL_SHEET_COUNT, 6 },                                                            \
      [TIME] = { "TIME", PL_SHEET_MS, 3 },                                                                   \
      [LONGEST] = { "LONGEST", PL_SHEET_MS, 5 },                                                             \
      [REMOTE_READS] = { "CROSSES GROUPS TO READ", PL_SHEET_NAME, 0 },                                       \
      { 0 } }
/* clang-format on */

static const struct pl_sheet_column procedure_columns[] = REQUEST_COLUMNS("PROCEDURE"),
                                    table_columns[] = REQUEST_COLUMNS("TABLE"),
                                    key_columns[] = REQUEST_COLUMNS("ACCESS KEY");

/* A rate is a sum of rows: the newer counts divided by the time, and the older ones divided by its negative. */
static void add_counts(struct pl_sheet *sheet, const cJSON *all, double seconds, bool is_newer)
{
    for (const cJSON *counts = cJSON_IsObject(all) ? all->child : NULL; counts != NULL;
         counts = counts->next) {
        struct pl_sheet_row row = pl_sheet_empty_row();
        double timed = number_of(counts, "calls") - pl_json_get_number(counts, "untimed", 0);

        row.texts[NAME] = counts->string;
        row.numbers[TIMED_RATE] = timed / seconds;
        row.numbers[CALL_RATE] = number_of(counts, "calls") / seconds;
        row.numbers[ERROR_RATE] = number_of(counts, "errors") / seconds;
        row.numbers[BUSY] = number_of(counts, "total_ms") / seconds;
        if (is_newer) {
            row.numbers[TIMED_CALLS] = timed;
            row.numbers[CALLS] = number_of(counts, "calls");
            row.numbers[ERRORS] = number_of(counts, "errors");
            row.numbers[TIME] = number_of(counts, "total_ms");
            row.numbers[LONGEST] = number_of(counts, "max_ms");
            row.texts[REMOTE_READS] = text_of(counts, "remote_reads");
        }
        pl_sheet_add(sheet, &row);
    }
}

static void add_requests(struct pl_sheet *sheet, const struct pl_top_probe *probe, const char *field)
{
    if (probe->now.clients == NULL)
        sheet->when_empty = "unknown";
    add_counts(sheet, pl_json_get(probe->now.stats, field), seconds_of(probe), true);
    add_counts(sheet, pl_json_get(probe->before.stats, field), -seconds_of(probe), false);
    merge_rows(sheet, LONGEST);
}

/* Without recent calls, the mean is that of all. */
static void finish_requests(struct pl_sheet *sheet)
{
    const double rounding_error = 1e-4;

    for (size_t i = 0; i < pl_sheet_row_count(sheet); i++) {
        struct pl_sheet_row *row = pl_sheet_row(sheet, i);
        double *n = row->numbers;

        for (int c = CALL_RATE; c <= BUSY; c++)
            n[c] = n[c] < rounding_error ? 0 : n[c];
        if (n[CALL_RATE] > 0 && n[TIMED_RATE] < rounding_error)
            n[BUSY] = NAN;
        if (n[TIMED_CALLS] == 0)
            n[TIME] = n[LONGEST] = NAN;
        n[MEAN] = n[CALL_RATE] > 0 ? n[BUSY] / n[TIMED_RATE] : n[TIME] / n[TIMED_CALLS];
        row->weights[0] = fmax(n[BUSY], 0);
        row->weights[1] = fmax(n[TIME], 0);
    }
}

/* ---- slow requests ------------------------------------------------------------------------------------ */

enum {
    SLOW_REQUEST,
    SLOW_TOOK,
    SLOW_AGO,
    SLOW_REMOTE_READS,
    SLOW_OUTCOME,
    SLOW_KEY,
    SLOW_CLIENT,
    SLOW_NODE,
    SLOW_ID
};

static const struct pl_sheet_column slow_columns[] = {
    [SLOW_REQUEST] = { "SLOW REQUEST", PL_SHEET_NAME, 0 },
    [SLOW_TOOK] = { "TOOK", PL_SHEET_MS, 0 },
    [SLOW_AGO] = { "AGO", PL_SHEET_MS, 1 },
    [SLOW_REMOTE_READS] = { "CROSSED GROUPS TO READ", PL_SHEET_NAME, 1 },
    [SLOW_OUTCOME] = { "OUTCOME", PL_SHEET_TEXT, 5 },
    [SLOW_KEY] = { "KEY", PL_SHEET_NAME, 2 },
    [SLOW_CLIENT] = { "CLIENT", PL_SHEET_NAME, 4 },
    [SLOW_NODE] = { "NODE", PL_SHEET_NAME, 3 },
    [SLOW_ID] = { "REQUEST ID", PL_SHEET_TEXT, 6 },
    { 0 },
};

/* "CALL report"; NULL: the object describes no request. */
static const char *request_of(struct pl_sheet *sheet, const cJSON *object)
{
    const char *operation = text_of(object, "operation");
    const char *subject = pl_json_get_text(object, "procedure", text_of(object, "table"));

    return operation == NULL || subject == NULL ? operation
                                                : pl_sheet_format(sheet, "%s %s", operation, subject);
}

static void add_slow_requests(struct pl_sheet *sheet, const struct pl_top_probe *probe, uint64_t now_ms)
{
    const cJSON *slow;

    if (number_of(probe->now.config, "slow-ms") == 0)
        sheet->when_empty = "the slow log is off: CONFIG SET slow-ms 100 turns it on";
    cJSON_ArrayForEach(slow, pl_json_get(probe->now.stats, "slow_requests"))
    {
        struct pl_sheet_row row = pl_sheet_empty_row();

        row.texts[SLOW_REQUEST] = request_of(sheet, slow);
        row.numbers[SLOW_TOOK] = number_of(slow, "ms");
        row.numbers[SLOW_AGO] = number_of(slow, "age_ms") + (double)(now_ms - probe->now.at_ms);
        row.texts[SLOW_REMOTE_READS] = text_of(slow, "remote_reads");
        row.texts[SLOW_OUTCOME] = text_of(slow, "outcome");
        row.texts[SLOW_KEY] = text_of(slow, "key");
        row.texts[SLOW_CLIENT] = text_of(slow, "address");
        row.texts[SLOW_NODE] = node_name(probe);
        row.texts[SLOW_ID] = text_of(slow, "request_id");
        row.weights[0] = -fmax(row.numbers[SLOW_AGO], 0);
        pl_sheet_add(sheet, &row);
    }
}

/* ---- connections -------------------------------------------------------------------------------------- */

enum {
    CLIENT_ADDRESS,
    CLIENT_NODE,
    CLIENT_ID,
    CLIENT_KEY,
    CLIENT_RATE,
    CLIENT_MEMORY,
    CLIENT_AGE,
    CLIENT_STATE,
    CLIENT_REQUEST,
    CLIENT_FOR,
};

static const struct pl_sheet_column client_columns[] = {
    [CLIENT_ADDRESS] = { "CONNECTION", PL_SHEET_NAME, 0 },
    [CLIENT_NODE] = { "NODE", PL_SHEET_NAME, 0 },
    [CLIENT_ID] = { "ID", PL_SHEET_ID, 0 },
    [CLIENT_KEY] = { "KEY", PL_SHEET_NAME, 1 },
    [CLIENT_RATE] = { "REQUESTS/S", PL_SHEET_COUNT, 0 },
    [CLIENT_MEMORY] = { "MEMORY", PL_SHEET_BYTES, 5 },
    [CLIENT_AGE] = { "AGE", PL_SHEET_MS, 6 },
    [CLIENT_STATE] = { "STATE", PL_SHEET_TEXT, 4 },
    [CLIENT_REQUEST] = { "REQUEST", PL_SHEET_NAME, 2 },
    [CLIENT_FOR] = { "FOR", PL_SHEET_MS, 3 },
    { 0 },
};

static const char *address_of(struct pl_sheet *sheet, const cJSON *client)
{
    const char *host = pl_json_get_text(client, "address", "?");

    return pl_sheet_format(sheet, strchr(host, ':') != NULL ? "[%s]:%.0f" : "%s:%.0f", host,
                           pl_json_get_number(client, "port", 0));
}

/* Many requests put a connection at the top, and so does one that has run for long. */
static void add_client(struct pl_sheet *sheet, const struct pl_top_probe *probe, const cJSON *client,
                       double requests_before)
{
    struct pl_sheet_row row = pl_sheet_empty_row();
    bool is_running = strcmp(pl_json_get_text(client, "state", ""), "running") == 0;

    row.texts[CLIENT_ADDRESS] = address_of(sheet, client);
    row.texts[CLIENT_NODE] = node_name(probe);
    row.numbers[CLIENT_ID] = number_of(client, "id");
    row.texts[CLIENT_KEY] = text_of(client, "key");
    row.numbers[CLIENT_RATE] = (number_of(client, "requests") - requests_before) / seconds_of(probe);
    row.numbers[CLIENT_MEMORY] = number_of(client, "memory_bytes");
    row.numbers[CLIENT_AGE] = number_of(client, "age_ms");
    row.texts[CLIENT_STATE] = text_of(client, "state");
    row.texts[CLIENT_REQUEST] = request_of(sheet, client);
    row.numbers[CLIENT_FOR] = number_of(client, "request_ms");
    row.weights[0] = fmax(row.numbers[CLIENT_RATE], 0) + (is_running ? fmax(row.numbers[CLIENT_FOR], 0) : 0);
    row.weights[1] = fmax(row.numbers[CLIENT_MEMORY], 0);
    pl_sheet_add(sheet, &row);
}

/* Both lists are sorted by id. */
static void add_clients(struct pl_sheet *sheet, const struct pl_top_probe *probe)
{
    const cJSON *client, *before = cJSON_GetArrayItem(probe->before.clients, 0);

    cJSON_ArrayForEach(client, probe->now.clients)
    {
        double id = number_of(client, "id");

        while (before != NULL && number_of(before, "id") < id)
            before = before->next;
        if (!cJSON_IsTrue(pl_json_get(client, "self")))
            add_client(sheet, probe, client,
                       number_of(before, "id") == id ? number_of(before, "requests") : 0);
    }
}

/* ---- disk space --------------------------------------------------------------------------------------- */

enum { SPACE_NAME, SPACE_TOTAL, SPACE_FIRST_PART, SPACE_PART_COUNT = 6 };

static const struct pl_sheet_column space_columns[] = {
    { "DISK SPACE", PL_SHEET_NAME, 0 },    { "TOTAL", PL_SHEET_BYTES, 0 },   { "ITEMS", PL_SHEET_BYTES, 1 },
    { "INDEXES", PL_SHEET_BYTES, 4 },      { "STREAM", PL_SHEET_BYTES, 2 },  { "BACKLOG", PL_SHEET_BYTES, 3 },
    { "DEAD LETTERS", PL_SHEET_BYTES, 6 }, { "HISTORY", PL_SHEET_BYTES, 5 }, { 0 },
};

static const char *const table_parts[SPACE_PART_COUNT] = { "items_bytes",        "indexes_bytes",
                                                           "stream_bytes",       "backlog_bytes",
                                                           "dead_letters_bytes", "recovery_history_bytes" };

static struct pl_sheet_row space_row(const char *name, const cJSON *parts)
{
    struct pl_sheet_row row = pl_sheet_empty_row();

    row.texts[SPACE_NAME] = name;
    row.numbers[SPACE_TOTAL] = 0;
    for (int i = 0; i < SPACE_PART_COUNT; i++) {
        row.numbers[SPACE_FIRST_PART + i] = pl_json_get_number(parts, table_parts[i], 0);
        row.numbers[SPACE_TOTAL] += row.numbers[SPACE_FIRST_PART + i];
    }
    return row;
}

static void add_other_space(struct pl_sheet *sheet, const char *name, double bytes)
{
    struct pl_sheet_row row = pl_sheet_empty_row();

    row.texts[SPACE_NAME] = name;
    row.numbers[SPACE_TOTAL] = bytes;
    if (bytes > 0)
        pl_sheet_add(sheet, &row);
}

/* A node lists only its largest tables, and the rest remains of its sum. */
static void add_space(struct pl_sheet *sheet, const struct pl_top_probe *probe)
{
    const cJSON *space = pl_json_get(probe->now.stats, "space_bytes");
    const cJSON *tables = pl_json_get(probe->now.stats, "table_space_bytes");
    struct pl_sheet_row rest = space_row("(other tables)", space);

    sheet->when_empty = "not measured";
    for (const cJSON *table = cJSON_IsObject(tables) ? tables->child : NULL; table != NULL;
         table = table->next) {
        struct pl_sheet_row row = space_row(table->string, table);

        for (int c = SPACE_TOTAL; c < SPACE_FIRST_PART + SPACE_PART_COUNT; c++)
            rest.numbers[c] -= row.numbers[c];
        pl_sheet_add(sheet, &row);
    }
    if (rest.numbers[SPACE_TOTAL] > 0)
        pl_sheet_add(sheet, &rest);
    add_other_space(sheet, "(backups)", number_of(space, "backups_bytes"));
    add_other_space(sheet, "(other)", number_of(space, "other_bytes"));
    add_other_space(sheet, "(journal)", number_of(space, "journal_bytes"));
    add_other_space(sheet, "(free pages)", number_of(space, "free_bytes"));
    merge_rows(sheet, -1);
}

/* Tables come first. Their names have no brackets. */
static void finish_space(struct pl_sheet *sheet)
{
    for (size_t i = 0; i < pl_sheet_row_count(sheet); i++) {
        struct pl_sheet_row *row = pl_sheet_row(sheet, i);

        row->weights[0] = row->texts[SPACE_NAME][0] != '(';
        row->weights[1] = row->numbers[SPACE_TOTAL];
    }
}

/* ---- all ---------------------------------------------------------------------------------------------- */

static void add_probe(struct pl_sheet *sheets, const struct pl_top_probe *probe, uint64_t now_ms)
{
    add_node(&sheets[PL_TOP_NODES], probe);
    add_requests(&sheets[PL_TOP_PROCEDURES], probe, "procedure_requests");
    add_requests(&sheets[PL_TOP_TABLES], probe, "table_requests");
    add_requests(&sheets[PL_TOP_KEYS], probe, "key_requests");
    add_slow_requests(&sheets[PL_TOP_SLOW_REQUESTS], probe, now_ms);
    add_clients(&sheets[PL_TOP_CONNECTIONS], probe);
    add_space(&sheets[PL_TOP_SPACE], probe);
}

int pl_top_sections_fill(const struct pl_top_probes *probes, uint64_t now_ms,
                         struct pl_sheet sheets[PL_TOP_SECTION_COUNT])
{
    static const struct pl_sheet_column *const columns[PL_TOP_SECTION_COUNT] = {
        [PL_TOP_NODES] = node_columns,         [PL_TOP_PROCEDURES] = procedure_columns,
        [PL_TOP_TABLES] = table_columns,       [PL_TOP_KEYS] = key_columns,
        [PL_TOP_SLOW_REQUESTS] = slow_columns, [PL_TOP_CONNECTIONS] = client_columns,
        [PL_TOP_SPACE] = space_columns,
    };
    int rc = pl_top_problems_fill(probes, &sheets[PL_TOP_PROBLEMS]);

    for (const struct pl_top_probe *probe = probes->first; probe != NULL; probe = probe->next) {
        if (probe->has_left)
            continue;
        if (pl_top_probe_is_current(probe, now_ms))
            add_probe(sheets, probe, now_ms);
        else
            add_silent_node(&sheets[PL_TOP_NODES], probe, now_ms);
    }
    for (int i = PL_TOP_PROCEDURES; i <= PL_TOP_KEYS; i++)
        finish_requests(&sheets[i]);
    finish_space(&sheets[PL_TOP_SPACE]);
    for (int i = PL_TOP_NODES; i < PL_TOP_SECTION_COUNT; i++) {
        sheets[i].columns = columns[i];
        rc = rc != 0 ? rc : pl_buf_status(&sheets[i].rows);
    }
    return rc;
}
