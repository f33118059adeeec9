/* SPDX-License-Identifier: MIT */
#include "node/space_census.h"

#include "engine/execute/dead_letter.h"
#include "engine/records/progress.h"
#include "storage/store/footprint.h"

#include <math.h>
#include <stdlib.h>

#define NO_TABLE  UINT32_MAX
#define LAST_SPAN ((UINT64_C(1) << 8 * PL_SPAN_BYTES) - 1)
#define TOLERANCE 0.02 /* of the store's used bytes */

enum { SAMPLE_SIZE_MIN = 4096, SAMPLE_SIZE_MAX = 2 << 20, SAMPLE_GROWTH = 8 };

/* ---- whose a keyspace is ------------------------------------------------------------------------------ */

struct keyspace {
    uint32_t id;
    uint32_t table; /* its index in the set, or NO_TABLE */
    enum pl_space_part part;
};

static void add_keyspace(struct pl_buf *keyspaces, uint32_t id, uint32_t table, enum pl_space_part part)
{
    if (id != 0)
        pl_buf_append(keyspaces, &(struct keyspace){ id, table, part }, sizeof(struct keyspace));
}

static void add_table(struct pl_buf *keyspaces, const struct pl_table *table, uint32_t at)
{
    bool is_backup = at == NO_TABLE;
    enum pl_space_part items = is_backup ? PL_SPACE_BACKUPS : PL_SPACE_ITEMS;
    enum pl_space_part indexes = is_backup ? PL_SPACE_BACKUPS : PL_SPACE_INDEXES;

    add_keyspace(keyspaces, table->id, at, items);
    add_keyspace(keyspaces, table->versions_id, at, items);
    add_keyspace(keyspaces, table->history.id, at, is_backup ? PL_SPACE_BACKUPS : PL_SPACE_HISTORY);
    add_keyspace(keyspaces, table->expiry_id, at, indexes);
    add_keyspace(keyspaces, table->collection_id, at, indexes);
    for (uint32_t i = 0; i < table->index_count; i++)
        add_keyspace(keyspaces, table->indexes[i].id, at, indexes);
    if (is_backup)
        return;
    add_keyspace(keyspaces, pl_table_migration_id(table), at, PL_SPACE_ITEMS);
    add_keyspace(keyspaces, table->stream_id, at, PL_SPACE_STREAM);
    for (uint32_t i = 0; i < table->trigger_count; i++)
        add_keyspace(keyspaces, table->triggers[i].id, at, PL_SPACE_BACKLOG);
}

static uint32_t index_of(const struct pl_tables *tables, uint32_t id)
{
    for (uint32_t i = 0; i < tables->count; i++)
        if (tables->tables[i]->id == id)
            return i;
    return NO_TABLE;
}

static int compare_ids(const void *a, const void *b)
{
    uint32_t x = ((const struct keyspace *)a)->id, y = ((const struct keyspace *)b)->id;

    return (x > y) - (x < y);
}

int pl_space_census_init(struct pl_space_census *census, struct pl_tables *tables)
{
    struct pl_buf *keyspaces = &census->keyspaces;
    const struct pl_table *table;

    *census = (struct pl_space_census){ .tables = tables,
                                        .rows = calloc(tables->count + 1, sizeof *census->rows),
                                        .sample_size = SAMPLE_SIZE_MIN };
    if (census->rows == NULL)
        return PL_ENOMEM;
    for (uint32_t i = 0; i < tables->count; i++)
        census->rows[i].id = tables->tables[i]->id;
    for (uint32_t i = 0; (table = pl_tables_stored_at(tables, i)) != NULL; i++)
        add_table(keyspaces, table, i < tables->count ? i : NO_TABLE);
    for (uint32_t i = 0; i < tables->closed_stream_count; i++) {
        table = tables->closed_streams[i].table;
        add_keyspace(keyspaces, table->stream_id, index_of(tables, table->id), PL_SPACE_STREAM);
    }
    if (pl_buf_status(keyspaces) == 0 && keyspaces->len > 0)
        qsort(keyspaces->data, keyspaces->len / sizeof(struct keyspace), sizeof(struct keyspace),
              compare_ids);
    return pl_buf_status(keyspaces);
}

void pl_space_census_deinit(struct pl_space_census *census)
{
    pl_tables_unref(census->tables);
    pl_buf_deinit(&census->keyspaces);
    free(census->rows);
}

static uint16_t partition_of(uint64_t span)
{
    return (uint16_t)(span >> 40);
}

static uint8_t kind_of(uint64_t span)
{
    return (uint8_t)(span >> 32);
}

/* The other kinds have something else than a keyspace's id in its place. */
static bool is_of_a_table(uint8_t kind)
{
    return (kind >= PL_KIND_ITEM && kind <= PL_KIND_TRIGGER) || kind == PL_KIND_COLLECTION ||
           (kind >= PL_KIND_VERSION && kind <= PL_KIND_RANK);
}

static struct keyspace find_keyspace(const struct pl_space_census *census)
{
    struct keyspace other = { (uint32_t)census->span, NO_TABLE, PL_SPACE_OTHER };
    const struct keyspace *found = NULL;

    if (is_of_a_table(kind_of(census->span)) && census->keyspaces.len > 0)
        found = bsearch(&other, census->keyspaces.data, census->keyspaces.len / sizeof other, sizeof other,
                        compare_ids);
    return found != NULL ? *found : other;
}

/* ---- measuring a span --------------------------------------------------------------------------------- */

enum { SECTIONS_MAX = 3 };

/* A span's keys from `from` up to those of the next section. */
struct section {
    enum pl_space_part part;
    struct pl_bytes from;
    uint8_t room[PL_PROGRESS_KEY_BYTES];
};

/* The backlog begins after the checkpoint of the slowest trigger. */
static int find_backlog(struct pl_snapshot *snapshot, const struct pl_table *table, uint16_t partition,
                        struct section *out)
{
    uint64_t done = UINT64_MAX - 1;

    for (uint32_t i = 0; i < table->trigger_count; i++) {
        struct pl_slot_positions positions;
        int rc = pl_slot_positions_get(snapshot, partition, table->triggers[i].id, &positions);

        if (rc != 0)
            return rc;
        if (pl_slot_positions_least(&positions) < done)
            done = pl_slot_positions_least(&positions);
    }
    out->part = PL_SPACE_BACKLOG;
    out->from = pl_stream_key(out->room, partition, table->stream_id, done + 1);
    return 0;
}

/* Fills in the sections after the first. Returns how many there are in all, or an error. */
static int divide(const struct pl_space_census *census, struct pl_snapshot *snapshot,
                  struct keyspace keyspace, struct section *sections)
{
    const struct pl_table *table = keyspace.table == NO_TABLE ? NULL : census->tables->tables[keyspace.table];
    uint16_t partition = partition_of(census->span);
    int rc;

    if (table != NULL && kind_of(census->span) == PL_KIND_TRIGGER) {
        sections[0].part = PL_SPACE_STREAM;  /* the checkpoints */
        sections[1].part = PL_SPACE_BACKLOG; /* the retries (engine/execute/retry.h) */
        sections[1].from = pl_progress_key(sections[1].room, partition, keyspace.id, UINT8_MAX);
        sections[2].part = PL_SPACE_DEAD_LETTERS;
        sections[2].from = pl_dead_letter_key(sections[2].room, partition, keyspace.id, 1);
        return 3;
    }
    if (table == NULL || table->trigger_count == 0 || keyspace.id != table->stream_id)
        return 1;
    rc = find_backlog(snapshot, table, partition, &sections[1]);
    return rc != 0 ? rc : 2;
}

static struct pl_bytes prefix_of(uint64_t span, char room[PL_SPAN_BYTES + 1])
{
    return pl_bytes(pl_span_start(span, room).data, PL_SPAN_BYTES);
}

static void count(struct pl_space_census *census, uint32_t table, enum pl_space_part part,
                  const struct pl_footprint *footprint)
{
    double bytes = footprint->stored_bytes + footprint->recent_bytes;

    census->bytes[part] += bytes;
    census->recent_bytes += footprint->recent_bytes;
    census->overflow_bytes += footprint->overflow_bytes;
    census->overflow_variance += footprint->overflow_variance;
    if (table != NO_TABLE)
        census->rows[table].bytes[part] += bytes;
}

static int measure_span(struct pl_space_census *census, struct pl_snapshot *snapshot)
{
    char first[PL_SPAN_BYTES + 1], end[PL_SPAN_BYTES + 1];
    struct keyspace keyspace = find_keyspace(census);
    struct section sections[SECTIONS_MAX + 1] = { { keyspace.part, prefix_of(census->span, first) } };
    struct pl_footprint footprints[SECTIONS_MAX];
    int section_count = divide(census, snapshot, keyspace, sections);

    if (section_count < 0)
        return section_count;
    sections[section_count].from = prefix_of(census->span + 1, end);
    for (int i = 0; i < section_count; i++) {
        struct pl_footprint_range range = { sections[i].from, sections[i + 1].from, census->sample_size };
        int rc = pl_snapshot_footprint(snapshot, range, &footprints[i]);

        if (rc != 0)
            return rc;
    }
    for (int i = 0; i < section_count; i++) {
        count(census, keyspace.table, sections[i].part, &footprints[i]);
        census->span = footprints[i].next_span;
    }
    return 0;
}

/* ---- the whole ---------------------------------------------------------------------------------------- */

/*
 * Writes change the total during the census, so anything between its first and last value is right. The variance shows
 * an excess in one table that hides a lack in another.
 */
static bool needs_larger_sample(const struct pl_space_census *census, struct pl_footprint_totals totals)
{
    double tolerance = TOLERANCE * (double)totals.used_bytes;
    double first = census->first_overflow_bytes, last = (double)totals.overflow_bytes;

    if (census->sample_size >= totals.leaf_count || census->sample_size >= SAMPLE_SIZE_MAX)
        return false;
    return census->overflow_bytes < fmin(first, last) - tolerance ||
           census->overflow_bytes > fmax(first, last) + tolerance ||
           census->overflow_variance > tolerance * tolerance;
}

static void begin_with_larger_sample(struct pl_space_census *census)
{
    for (uint32_t i = 0; i < census->tables->count; i++)
        memset(census->rows[i].bytes, 0, sizeof census->rows[i].bytes);
    *census = (struct pl_space_census){ .rows = census->rows,
                                        .tables = census->tables,
                                        .keyspaces = census->keyspaces,
                                        .sample_size = census->sample_size * SAMPLE_GROWTH };
}

bool pl_space_census_is_done(const struct pl_space_census *census)
{
    return census->span >= LAST_SPAN;
}

int pl_space_census_step(struct pl_space_census *census, struct pl_snapshot *snapshot)
{
    int rc;

    if (census->span == 0)
        census->first_overflow_bytes = (double)pl_snapshot_footprint_totals(snapshot).overflow_bytes;
    rc = measure_span(census, snapshot);
    if (pl_space_census_is_done(census) &&
        needs_larger_sample(census, pl_snapshot_footprint_totals(snapshot)))
        begin_with_larger_sample(census);
    return rc;
}
