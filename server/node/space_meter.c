/* SPDX-License-Identifier: MIT */
#include "node/space_meter.h"

#include "base/machine.h"
#include "base/prometheus.h"
#include "base/sleeper.h"
#include "base/timed_wait.h"
#include "model/json/tree.h"
#include "model/json/writer.h"
#include "node/internal.h"
#include "node/space_census.h"
#include "storage/store/footprint.h"

#include <math.h>
#include <stdlib.h>
#include <sys/stat.h>

enum {
    PAUSE_MS = 1000,
    IDLE_PAUSE_MS = 3000, /* each wake-up adds to an idle server's CPU time */
    STEP_MS = 10,         /* with one snapshot, so that no old pages are kept for long */
    REST_FACTOR = 200,    /* it rests so many times as long as it has worked */
    ASKED_REST_FACTOR = 20,
    UNASKED_REST_MS = 10000, /* at least, unless writes have just ended */
    TRIES_MAX = 20,          /* of a step that meets a commit */
    LISTED_TABLES_MAX = 100,
    STAT_BLOCK_BYTES = 512,
};

static const struct {
    const char *label, *field;
} parts[PL_SPACE_PART_COUNT] = {
    [PL_SPACE_ITEMS] = { "items", "items_bytes" },
    [PL_SPACE_INDEXES] = { "indexes", "indexes_bytes" },
    [PL_SPACE_STREAM] = { "stream", "stream_bytes" },
    [PL_SPACE_BACKLOG] = { "backlog", "backlog_bytes" },
    [PL_SPACE_DEAD_LETTERS] = { "dead_letters", "dead_letters_bytes" },
    [PL_SPACE_HISTORY] = { "history", "recovery_history_bytes" },
    [PL_SPACE_BACKUPS] = { "backups", "backups_bytes" },
    [PL_SPACE_OTHER] = { "other", "other_bytes" },
    [PL_SPACE_JOURNAL] = { "journal", "journal_bytes" },
    [PL_SPACE_FREE] = { "free", "free_bytes" },
};

/* While these stay the same, so does the result of a census. */
struct replica_version {
    uint64_t opened_ns, txn_id, journal_end, unflushed_bytes;
};

struct report {
    uint16_t group;
    struct replica_version version;
    double bytes[PL_SPACE_PART_COUNT], recent_bytes;
    struct pl_buf rows; /* a struct pl_table_space for each table that takes space, sorted by id */
};

struct result {
    struct report reports[PL_RING_HELD_MAX];
    uint32_t report_count;
    struct pl_buf space, space_by_table; /* as JSON */
    uint64_t measured_ms;                /* when the measuring began */
};

struct pl_space_meter {
    struct pl_node *node;
    pthread_t thread;
    atomic_bool stops, is_asked;

    /* Of what follows. Only the meter's thread changes the result, so that one reads it without the lock. */
    pthread_mutex_t lock;
    struct pl_sleeper sleeper;
    struct result result;
};

static const struct report *find_report(const struct pl_space_meter *meter, uint16_t group)
{
    for (uint32_t i = 0; i < meter->result.report_count; i++)
        if (meter->result.reports[i].group == group)
            return &meter->result.reports[i];
    return NULL;
}

/* ---- rows --------------------------------------------------------------------------------------------- */

static size_t row_count(const struct pl_buf *rows)
{
    return rows->len / sizeof(struct pl_table_space);
}

static struct pl_table_space *row_at(const struct pl_buf *rows, size_t i)
{
    return (struct pl_table_space *)(void *)rows->data + i;
}

static double total_of(const struct pl_table_space *row)
{
    double total = 0;

    for (int part = 0; part < PL_SPACE_TABLE_PART_COUNT; part++)
        total += row->bytes[part];
    return total;
}

static int by_id(const void *a, const void *b)
{
    const struct pl_table_space *x = a, *y = b;

    return (x->id > y->id) - (x->id < y->id);
}

static int largest_first(const void *a, const void *b)
{
    return total_of(a) == total_of(b) ? by_id(a, b) : total_of(a) < total_of(b) ? 1 : -1;
}

static void sort_rows(struct pl_buf *rows, int (*compare)(const void *, const void *))
{
    if (row_count(rows) > 1)
        qsort(rows->data, row_count(rows), sizeof(struct pl_table_space), compare);
}

/* False: the group was not measured yet. */
static bool find_row(struct pl_space_meter *meter, uint16_t group, uint32_t id, struct pl_table_space *out)
{
    const struct report *report;
    const struct pl_table_space *row = NULL;

    *out = (struct pl_table_space){ .id = id };
    pthread_mutex_lock(&meter->lock);
    report = find_report(meter, group);
    if (report != NULL && report->rows.len > 0)
        row = bsearch(out, report->rows.data, row_count(&report->rows), sizeof *out, by_id);
    if (row != NULL)
        *out = *row;
    pthread_mutex_unlock(&meter->lock);
    return report != NULL;
}

/* ---- measuring a replica. It is held only during a step, because closing it waits for all who hold it ---- */

/* NULL: the replica has left the node. */
static struct pl_host *hold_host(struct pl_space_meter *meter, const struct report *report)
{
    struct pl_host *host = pl_host_hold_group(meter->node, report->group);

    if (host != NULL && host->replica->opened_ns == report->version.opened_ns)
        return host;
    pl_host_release(host);
    return NULL;
}

static struct replica_version version_of(struct pl_replica *replica)
{
    struct pl_shard_stats shard = pl_driver_stats(replica->driver);
    struct pl_store_lag lag;

    pl_store_lag(replica->store, &lag);
    return (struct replica_version){ replica->opened_ns, lag.last_txn_id, shard.journal_end,
                                     shard.unflushed_bytes };
}

static int advance(struct pl_space_census *census, struct pl_replica *replica)
{
    uint64_t began_ms = pl_machine_uptime_ms();
    struct pl_snapshot *snapshot = NULL;
    int rc = pl_snapshot_open(replica->state, &snapshot);

    if (rc == 0)
        rc = pl_snapshot_renew(snapshot);
    while (rc == 0 && !pl_space_census_is_done(census)) {
        rc = pl_space_census_step(census, snapshot);
        if (pl_machine_uptime_ms() - began_ms >= STEP_MS)
            break;
    }
    pl_snapshot_close(snapshot);
    return rc;
}

static int finish_census(struct pl_space_meter *meter, const struct report *report,
                         struct pl_space_census *census)
{
    for (int tries = 0; !pl_space_census_is_done(census);) {
        struct pl_host *host = atomic_load(&meter->stops) ? NULL : hold_host(meter, report);
        int rc = host == NULL ? PL_ECLOSED : advance(census, host->replica);

        pl_host_release(host);
        tries = rc == PL_EOVERLOAD ? tries + 1 : 0;
        if (rc != 0 && (rc != PL_EOVERLOAD || tries == TRIES_MAX))
            return rc;
    }
    return 0;
}

static int count_records(struct pl_space_meter *meter, struct report *report)
{
    struct pl_host *host = hold_host(meter, report);
    struct pl_space_census census = { 0 };
    int rc = host == NULL ? PL_ECLOSED : pl_space_census_init(&census, pl_replica_tables(host->replica));

    pl_host_release(host);
    if (rc == 0)
        rc = finish_census(meter, report, &census);
    for (uint32_t i = 0; rc == 0 && i < census.tables->count; i++)
        if (total_of(&census.rows[i]) > 0)
            pl_buf_append(&report->rows, &census.rows[i], sizeof census.rows[i]);
    sort_rows(&report->rows, by_id);
    memcpy(report->bytes, census.bytes, sizeof report->bytes);
    report->recent_bytes = census.recent_bytes;
    pl_space_census_deinit(&census);
    return rc;
}

/* A file may be renamed or deleted at any moment, and is then left out. */
static int measure_folder(const struct pl_disk *disk, const char *folder, double *out)
{
    struct pl_names names = { 0 };
    int rc = pl_disk_list(disk, folder, &names, NULL);

    *out = 0;
    for (size_t i = 0; rc == 0 && i < names.count; i++) {
        char *path = pl_disk_join(folder, names.names[i]);
        struct stat file;

        if (path == NULL)
            rc = PL_ENOMEM;
        else if (stat(path, &file) == 0)
            *out += (double)file.st_blocks * STAT_BLOCK_BYTES;
        free(path);
    }
    pl_names_deinit(&names);
    return rc;
}

/* The snapshot is closed first, because pl_store_room() may wait for a growth of the map, which waits for snapshots. */
static int measure_free(struct pl_replica *replica, double *out)
{
    struct pl_snapshot *snapshot = NULL;
    struct pl_store_room room = { 0 };
    int rc = pl_snapshot_open(replica->state, &snapshot);
    uint64_t used_bytes;

    if (rc == 0)
        rc = pl_snapshot_renew(snapshot);
    used_bytes = rc == 0 ? pl_snapshot_footprint_totals(snapshot).used_bytes : 0;
    pl_snapshot_close(snapshot);
    if (rc == 0)
        rc = pl_store_room(replica->store, &room);
    *out = fmax((double)(room.disk_bytes + room.headroom_bytes) - (double)used_bytes, 0);
    return rc;
}

/* Recent writes count for their tables, so they are taken off the journal. */
static int measure_files(struct pl_space_meter *meter, struct report *report)
{
    struct pl_host *host = hold_host(meter, report);
    double journal_bytes = 0;
    int rc = host == NULL ? PL_ECLOSED : measure_free(host->replica, &report->bytes[PL_SPACE_FREE]);

    if (rc == 0)
        rc = measure_folder(&meter->node->disk, pl_datadir_journal_path(host->replica->dir, report->group),
                            &journal_bytes);
    pl_host_release(host);
    report->bytes[PL_SPACE_JOURNAL] = fmax(journal_bytes - report->recent_bytes, 0);
    return rc;
}

/* `report` has its group and its version. After a failure, its rows must be freed too. */
static int measure_replica(struct pl_space_meter *meter, struct report *report)
{
    const struct report *last = find_report(meter, report->group);
    int rc = 0;

    if (last != NULL && memcmp(&last->version, &report->version, sizeof last->version) == 0) {
        *report = *last;
        report->rows = (struct pl_buf){ 0 };
        pl_buf_append_bytes(&report->rows, pl_buf_view(&last->rows));
    } else {
        rc = count_records(meter, report);
    }
    if (rc == 0)
        rc = measure_files(meter, report);
    return rc != 0 ? rc : pl_buf_status(&report->rows);
}

/* ---- the sums for STATS ------------------------------------------------------------------------------- */

static void write_parts(struct pl_json_writer *w, const double *bytes, int count)
{
    pl_json_begin_object(w, NULL);
    for (int part = 0; part < count; part++)
        pl_json_put_uint(w, parts[part].field, (uint64_t)ceil(bytes[part]));
    pl_json_end_object(w);
}

static void write_space(const struct report *reports, uint32_t count, struct pl_buf *out)
{
    double bytes[PL_SPACE_PART_COUNT] = { 0 };

    for (uint32_t i = 0; i < count; i++)
        for (int part = 0; part < PL_SPACE_PART_COUNT; part++)
            bytes[part] += reports[i].bytes[part];
    write_parts(&(struct pl_json_writer){ .out = out }, bytes, PL_SPACE_PART_COUNT);
}

/* Add up the rows of each table. */
static void merge_rows(struct pl_buf *rows)
{
    size_t kept = 0;

    sort_rows(rows, by_id);
    for (size_t i = 0; i < row_count(rows); i++) {
        const struct pl_table_space *row = row_at(rows, i);

        if (kept == 0 || row_at(rows, kept - 1)->id != row->id)
            *row_at(rows, kept++) = *row;
        else
            for (int part = 0; part < PL_SPACE_TABLE_PART_COUNT; part++)
                row_at(rows, kept - 1)->bytes[part] += row->bytes[part];
    }
    rows->len = kept * sizeof(struct pl_table_space);
}

static void write_largest_tables(struct pl_node *node, const struct report *reports, uint32_t count,
                                 struct pl_buf *out)
{
    struct pl_json_writer w = { .out = out };
    struct pl_tables *tables = pl_node_tables(node);
    struct pl_buf rows = { 0 };

    for (uint32_t i = 0; tables != NULL && i < count; i++) {
        pl_buf_append_bytes(&rows, pl_buf_view(&reports[i].rows));
        merge_rows(&rows);
    }
    sort_rows(&rows, largest_first);
    pl_json_begin_object(&w, NULL);
    for (size_t i = 0; i < row_count(&rows) && i < LISTED_TABLES_MAX; i++) {
        const struct pl_table *table = pl_tables_find_id(tables, row_at(&rows, i)->id);

        if (table == NULL)
            continue;
        pl_json_put_name(&w, table->name);
        write_parts(&w, row_at(&rows, i)->bytes, PL_SPACE_TABLE_PART_COUNT);
    }
    pl_json_end_object(&w);
    out->failed = out->failed || rows.failed;
    pl_buf_deinit(&rows);
    pl_tables_unref(tables);
}

/* ---- the thread --------------------------------------------------------------------------------------- */

static uint32_t list_replicas(struct pl_node *node, struct report out[PL_RING_HELD_MAX])
{
    struct pl_host *hosts[PL_RING_HELD_MAX];
    uint32_t count = pl_host_hold_all(node, hosts);

    for (uint32_t i = 0; i < count; i++) {
        out[i] = (struct report){ .group = hosts[i]->group, .version = version_of(hosts[i]->replica) };
        pl_host_release(hosts[i]);
    }
    return count;
}

static void deinit_result(struct result *result)
{
    for (uint32_t i = 0; i < result->report_count; i++)
        pl_buf_deinit(&result->reports[i].rows);
    pl_buf_deinit(&result->space);
    pl_buf_deinit(&result->space_by_table);
}

/* After a failure the last result stays, and its age grows. The shard reports damage. */
static void measure(struct pl_space_meter *meter)
{
    struct result result = { .measured_ms = pl_machine_uptime_ms() };
    int rc = 0;

    result.report_count = list_replicas(meter->node, result.reports);
    for (uint32_t i = 0; rc == 0 && i < result.report_count; i++)
        rc = measure_replica(meter, &result.reports[i]);
    if (rc == 0) {
        write_space(result.reports, result.report_count, &result.space);
        write_largest_tables(meter->node, result.reports, result.report_count, &result.space_by_table);
    }
    if (rc == 0 && !result.space.failed && !result.space_by_table.failed) {
        struct result last = meter->result;

        pthread_mutex_lock(&meter->lock);
        meter->result = result;
        pthread_mutex_unlock(&meter->lock);
        result = last;
    }
    deinit_result(&result);
}

/* False: the thread must end. */
static bool pause_briefly(struct pl_space_meter *meter, uint64_t pause_ms)
{
    struct timespec until = pl_timed_wait_end(pause_ms * PL_MS_NS);

    pthread_mutex_lock(&meter->lock);
    while (!atomic_load(&meter->stops) && pl_sleeper_sleep(&meter->sleeper, &meter->lock, &until))
        continue;
    pthread_mutex_unlock(&meter->lock);
    return !atomic_load(&meter->stops);
}

static bool have_same_versions(const struct result *a, const struct result *b)
{
    if (a->report_count != b->report_count)
        return false;
    for (uint32_t i = 0; i < a->report_count; i++)
        if (memcmp(&a->reports[i].version, &b->reports[i].version, sizeof a->reports[i].version) != 0)
            return false;
    return true;
}

static void *run_meter(void *arg)
{
    struct pl_space_meter *meter = arg;
    struct result look = { 0 }; /* only its versions */
    uint64_t ended_ms = 0, worked_ms = 0;
    bool is_idle;

    do {
        uint64_t rested_ms = pl_machine_uptime_ms() - ended_ms, began_ms;
        bool is_asked = atomic_load(&meter->is_asked), is_measured, have_writes_ended;
        struct result last_look = look;

        look.report_count = list_replicas(meter->node, look.reports);
        is_measured = have_same_versions(&look, &meter->result);
        have_writes_ended = !is_measured && have_same_versions(&look, &last_look);
        is_idle = is_measured && !is_asked;
        if (rested_ms < worked_ms * (is_asked ? ASKED_REST_FACTOR : REST_FACTOR) ||
            (ended_ms != 0 && rested_ms < UNASKED_REST_MS && !is_asked && !have_writes_ended))
            continue;
        began_ms = pl_machine_uptime_ms();
        atomic_store(&meter->is_asked, false);
        measure(meter);
        ended_ms = pl_machine_uptime_ms();
        worked_ms = ended_ms - began_ms;
    } while (pause_briefly(meter, is_idle ? IDLE_PAUSE_MS : PAUSE_MS));
    return NULL;
}

static void free_meter(struct pl_space_meter *meter)
{
    deinit_result(&meter->result);
    pl_sleeper_deinit(&meter->sleeper);
    pthread_mutex_destroy(&meter->lock);
    free(meter);
}

int pl_space_meter_start(struct pl_node *node)
{
    struct pl_space_meter *meter = calloc(1, sizeof *meter);
    int rc;

    if (meter == NULL)
        return PL_ENOMEM;
    meter->node = node;
    pthread_mutex_init(&meter->lock, NULL);
    pl_sleeper_init(&meter->sleeper);
    rc = pl_driver_thread(&meter->thread, "pl-space", run_meter, meter);
    if (rc == 0)
        atomic_store(&node->space_meter, meter);
    else
        free_meter(meter);
    return rc;
}

void pl_space_meter_stop(struct pl_node *node)
{
    struct pl_space_meter *meter = atomic_exchange(&node->space_meter, NULL);

    if (meter == NULL)
        return;
    pthread_mutex_lock(&meter->lock);
    atomic_store(&meter->stops, true);
    pl_sleeper_unlock_and_wake(&meter->sleeper, &meter->lock);
    pthread_join(meter->thread, NULL);
    free_meter(meter);
}

/* ---- for those who ask -------------------------------------------------------------------------------- */

/* NULL: the node has no meter. */
static struct pl_space_meter *ask(struct pl_node *node)
{
    struct pl_space_meter *meter = atomic_load(&node->space_meter);

    if (meter != NULL)
        atomic_store(&meter->is_asked, true);
    return meter;
}

/* Under the lock. */
static double age_ms(const struct pl_space_meter *meter)
{
    return (double)(pl_machine_uptime_ms() - meter->result.measured_ms);
}

void pl_space_meter_add_node(struct pl_node *node, cJSON *json)
{
    struct pl_space_meter *meter = ask(node);

    if (meter == NULL)
        return;
    pthread_mutex_lock(&meter->lock);
    if (meter->result.report_count > 0) {
        pl_json_add_raw(json, "space_bytes", &meter->result.space);
        if (meter->result.space_by_table.len > strlen("{}"))
            pl_json_add_raw(json, "table_space_bytes", &meter->result.space_by_table);
        pl_json_add_number(json, "space_age_ms", age_ms(meter));
    }
    pthread_mutex_unlock(&meter->lock);
}

void pl_space_meter_add_table(struct pl_node *node, uint16_t group, const struct pl_table *table, cJSON *json)
{
    struct pl_space_meter *meter = ask(node);
    struct pl_table_space row;
    cJSON *space;

    if (meter == NULL || !find_row(meter, group, table->id, &row))
        return;
    space = pl_json_add_object(json, "space_bytes");
    for (int part = 0; part < PL_SPACE_TABLE_PART_COUNT; part++)
        pl_json_add_number(space, parts[part].field, ceil(row.bytes[part]));
}

/* A table has series only for its items, and for the other parts that take space. */
static void write_samples(const char *name, uint16_t group, const struct pl_table *table, const double *bytes,
                          struct pl_buf *out)
{
    struct pl_buf labels = { 0 };
    char group_name[8];

    snprintf(group_name, sizeof group_name, "g%u", group);
    for (int part = 0; part < (table == NULL ? PL_SPACE_PART_COUNT : PL_SPACE_TABLE_PART_COUNT); part++) {
        if (table != NULL && part != PL_SPACE_ITEMS && bytes[part] == 0)
            continue;
        pl_buf_clear(&labels);
        pl_prometheus_add_label(&labels, "group", pl_str(group_name));
        if (table != NULL)
            pl_prometheus_add_label(&labels, "table", table->name);
        pl_prometheus_add_label(&labels, "part", pl_str(parts[part].label));
        pl_prometheus_write_sample(out, name, &labels, ceil(bytes[part]));
    }
    pl_buf_deinit(&labels);
}

static void write_table_samples(struct pl_space_meter *meter, const char *name, struct pl_host *host,
                                uint32_t tables_max, struct pl_buf *out)
{
    struct pl_tables *tables = pl_replica_tables(host->replica);
    struct pl_table_space row;

    for (uint32_t i = 0; i < tables->count && i < tables_max; i++)
        if (find_row(meter, host->group, tables->tables[i]->id, &row))
            write_samples(name, host->group, tables->tables[i], row.bytes, out);
    pl_tables_unref(tables);
}

static void write_replica_series(struct pl_space_meter *meter, struct pl_buf *out)
{
    static const char name[] = "perilune_space_bytes", age_name[] = "perilune_space_age_seconds";
    const struct result *result = &meter->result;

    pthread_mutex_lock(&meter->lock);
    pl_prometheus_write_head(out, name, "gauge", "Disk space of the replica, by what takes it.");
    for (uint32_t i = 0; i < result->report_count; i++)
        write_samples(name, result->reports[i].group, NULL, result->reports[i].bytes, out);
    pl_prometheus_write_head(out, age_name, "gauge", "Time since the disk space was measured.");
    if (result->report_count > 0)
        pl_prometheus_write_sample(out, age_name, NULL, age_ms(meter) / 1000);
    pthread_mutex_unlock(&meter->lock);
}

void pl_space_meter_write_series(struct pl_node *node, uint32_t tables_max, struct pl_buf *out)
{
    static const char name[] = "perilune_table_space_bytes";
    struct pl_space_meter *meter = ask(node);
    struct pl_host *hosts[PL_RING_HELD_MAX];

    if (meter == NULL)
        return;
    write_replica_series(meter, out);
    pl_prometheus_write_head(out, name, "gauge", "Disk space of the table in the replica, by what takes it.");
    for (uint32_t i = 0, count = pl_host_hold_all(node, hosts); i < count; pl_host_release(hosts[i++]))
        write_table_samples(meter, name, hosts[i], tables_max, out);
}
