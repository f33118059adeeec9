/* SPDX-License-Identifier: MIT */
#include "engine/maintenance/stopped_fills.h"

#include "base/timed_wait.h"
#include "engine/catalog/schema.h"
#include "engine/execute/computed_entries.h"
#include "model/record.h"

#include <stdlib.h>

/* Several periods of the reports, because one may be lost. */
constexpr uint32_t SILENCE_MS = 3500;

struct pl_stopped_fill {
    struct pl_stopped_fill *next;
    uint32_t fill_id;
    struct pl_buf key;    /* of the item's record; empty: this leader knows of no such item */
    uint64_t reported_ns; /* in the meta group: the time of the last report */
};

static void remove_fill(struct pl_stopped_fill **at)
{
    struct pl_stopped_fill *fill = *at;

    *at = fill->next;
    pl_buf_deinit(&fill->key);
    free(fill);
}

void pl_stopped_fills_deinit(struct pl_stopped_fills *fills)
{
    while (fills->first != NULL)
        remove_fill(&fills->first);
}

/* NULL: no memory. */
static struct pl_stopped_fill *find_or_add(struct pl_stopped_fills *fills, uint32_t fill_id, uint64_t now_ns)
{
    struct pl_stopped_fill **at = &fills->first;

    while (*at != NULL && (*at)->fill_id != fill_id)
        at = &(*at)->next;
    if (*at == NULL && (*at = malloc(sizeof **at)) != NULL)
        **at = (struct pl_stopped_fill){ .fill_id = fill_id, .reported_ns = now_ns };
    return *at;
}

int pl_stopped_fills_add(struct pl_stopped_fills *fills, uint32_t fill_id, struct pl_bytes key)
{
    struct pl_stopped_fill *fill = find_or_add(fills, fill_id, 0);

    if (fill == NULL)
        return PL_ENOMEM;
    pl_buf_clear(&fill->key);
    pl_buf_append_bytes(&fill->key, key);
    return pl_buf_status(&fill->key);
}

/* Without memory, the backfill only begins again too early. */
void pl_stopped_fills_note_report(struct pl_stopped_fills *fills, uint32_t fill_id, uint64_t now_ns)
{
    struct pl_stopped_fill *fill = find_or_add(fills, fill_id, now_ns);

    if (fill != NULL)
        fill->reported_ns = now_ns;
}

/* ---- the group that has the item ---------------------------------------------------------------------- */

/* 1: the function still fails for an item of the record. */
static int try_record(const struct pl_writer *writer, const struct pl_table *table,
                      const struct pl_index *index, struct pl_bytes key)
{
    struct pl_arena arena = { 0 };
    struct pl_index_work work = { .view = writer->view,
                                  .partition_count = writer->partition_count,
                                  .table = table,
                                  .script = writer->script == NULL
                                                ? NULL
                                                : pl_script_table(writer->script, table->name),
                                  .arena = &arena };
    struct pl_record_cursor cursor;
    struct pl_record_entry entry;
    struct pl_bytes record;
    int rc = pl_writer_owns(writer, pl_get_be16(key.data)) ? pl_write_view_get(writer->view, key, &record)
                                                           : PL_ENOTFOUND;

    if (rc == 0)
        rc = pl_record_open(record, &cursor);
    while (rc == 0 && pl_record_next(&cursor, &entry))
        rc = pl_computed_function_fails(&work, index, entry.item);
    pl_arena_deinit(&arena);
    return rc == PL_ENOTFOUND ? 0 : rc;
}

static int report_items(struct pl_stopped_fills *fills, struct pl_writer *writer)
{
    for (struct pl_stopped_fill **at = &fills->first, *fill; (fill = *at) != NULL;) {
        const struct pl_table *table;
        const struct pl_index *index = pl_schema_find_fill(writer->catalog, fill->fill_id, &table);
        int rc;

        if (index == NULL) {
            remove_fill(at);
            continue;
        }
        at = &fill->next;
        rc = fill->key.len == 0 ? 0 : try_record(writer, table, index, pl_buf_view(&fill->key));
        if (rc == 0)
            pl_buf_clear(&fill->key);
        else if (rc == 1)
            rc = writer->stop_fill(writer, fill->fill_id);
        if (rc < 0)
            return rc;
    }
    return 0;
}

/* ---- the meta group ----------------------------------------------------------------------------------- */

static int resume(struct pl_writer *writer, uint32_t fill_id)
{
    struct pl_buf change = { 0 };
    struct pl_catalog next;
    int rc = pl_catalog_copy(writer->catalog, &next);

    return rc != 0 ? rc
                   : writer->change_catalog(writer, pl_schema_resume_fill(&next, fill_id, &change), &next,
                                            &change);
}

static bool is_unreported(struct pl_stopped_fills *fills, const struct pl_writer *writer, uint32_t fill_id)
{
    uint64_t now_ns = pl_clock_monotonic_ns(writer->clock);
    const struct pl_stopped_fill *fill = find_or_add(fills, fill_id, now_ns);

    return fill != NULL && fill->key.len == 0 &&
           (!writer->shares_catalog || pl_timed_wait_passed(now_ns, fill->reported_ns, SILENCE_MS));
}

int pl_stopped_fills_step(struct pl_stopped_fills *fills, struct pl_writer *writer)
{
    int rc = report_items(fills, writer);
    const struct pl_tables *tables = writer->catalog->tables;

    for (uint32_t t = 0; t < tables->count && rc == 0 && !writer->copies_catalog; t++) {
        for (uint32_t i = 0; i < tables->tables[t]->index_count; i++) {
            const struct pl_index *index = &tables->tables[t]->indexes[i];

            if (index->fill_mode == PL_FILL_IS_STOPPED &&
                is_unreported(fills, writer, pl_index_unfinished_fill_id(index)))
                return resume(writer, pl_index_unfinished_fill_id(index));
        }
    }
    return rc;
}
