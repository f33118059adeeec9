/* SPDX-License-Identifier: MIT */
#include "engine/execute/write_warnings.h"

#include "base/timed_wait.h"
#include "model/record.h"

/* Once an hour for each event and a table's or an index's `id`. */
static void warn_of_item(struct pl_evaluator *e, uint32_t id, const char *event, const struct pl_reason *text)
{
    enum { PAUSE_MS = 60 * 60 * 1000 };
    uint64_t *quiet_until_ns =
        &e->quiet_until_ns[(id + pl_key_hash(pl_str(event))) % (sizeof e->quiet_until_ns / sizeof(uint64_t))];

    if (e->logger == NULL || pl_clock_monotonic_ns(&e->clock) < *quiet_until_ns)
        return;
    *quiet_until_ns = pl_clock_monotonic_ns(&e->clock) + PAUSE_MS * PL_MS_NS;
    pl_log(e->logger, PL_LOG_WARN, event, "%s", text->text);
}

void pl_warn_of_wrong_ttl(struct pl_evaluator *e, const struct pl_table *table, struct pl_item item)
{
    struct pl_reason text;

    if (pl_item_mistake_in_ttl(table, item, &e->clock, &text))
        warn_of_item(e, table->id, "an item will not expire", &text);
}

void pl_warn_of_old_shape(struct pl_evaluator *e, const struct pl_table *table, struct pl_item item)
{
    struct pl_reason text;

    if (pl_item_mistake_in_shape(&e->old_shapes, table, item, &text))
        warn_of_item(e, table->id, "an item was written in an old shape", &text);
}

void pl_warn_of_misspelt_keys(struct pl_evaluator *e, const struct pl_table *table, struct pl_item item)
{
    struct pl_reason text;

    for (uint32_t i = 0; i < table->index_count; i++)
        if (pl_item_mistake_in_index(table, &table->indexes[i], item, &text))
            warn_of_item(e, table->indexes[i].id, "an item is missing from an index", &text);
}

void pl_warn_of_lost_digits(struct pl_evaluator *e, const struct pl_table *table, struct pl_item item,
                            const struct pl_reason *cause)
{
    struct pl_reason text;

    pl_reason_set(&text, 0, "table %.*s: %s", (int)table->name.len, table->name.data, cause->text);
    pl_item_mistake_add_key(table, item, &text);
    warn_of_item(e, table->id, "a sum has lost digits", &text);
}

void pl_warn_of_entry(const struct pl_index_work *work, const struct pl_index *index, struct pl_item item,
                      const struct pl_reason *text)
{
    struct pl_reason keyed = *text;

    pl_item_mistake_add_key(work->table, item, &keyed);
    warn_of_item(work->warn_state, index->id, "an item is missing from an index", &keyed);
}

static bool is_crowded(struct pl_bytes record)
{
    enum { MANY = 32, MANY_IF_LARGE = 8, LARGE_BYTES = 256 << 10 };
    uint32_t lacking = record.len >= LARGE_BYTES ? MANY_IF_LARGE : MANY;
    struct pl_record_cursor cursor;
    struct pl_record_entry entry;

    if (pl_record_open(record, &cursor) != 0)
        return false;
    while (lacking > 0 && pl_record_next(&cursor, &entry))
        lacking--;
    return lacking == 0;
}

/* `index` is NULL for the table's own keys. */
static void warn_of_keys(struct pl_evaluator *e, const struct pl_table *table, const struct pl_index *index)
{
    struct pl_bytes name = index != NULL ? index->name : pl_str("");
    struct pl_reason text;

    pl_reason_set(
        &text, 0,
        "%.*s%s%.*s: keys that share about their first 490 bytes are stored together, so each write "
        "rewrites them all. Shorten their common beginning, or move it into the partition key",
        (int)table->name.len, table->name.data, index != NULL ? "/" : "", (int)name.len, name.data);
    warn_of_item(e, index != NULL ? index->id : table->id, "long keys that begin alike slow writes down",
                 &text);
}

void pl_warn_of_shared_record(struct pl_evaluator *e, const struct pl_tables *tables, struct pl_bytes key,
                              struct pl_bytes record)
{
    uint8_t kind = (uint8_t)key.data[PL_KEY_KIND_BYTES - 1];
    uint32_t id = pl_get_be32(key.data + PL_KEY_KIND_BYTES);

    if ((kind != PL_KIND_ITEM && kind != PL_KIND_LOCAL_INDEX && kind != PL_KIND_GLOBAL_INDEX) ||
        !is_crowded(record))
        return;
    for (uint32_t t = 0; t < tables->count; t++) {
        const struct pl_table *table = tables->tables[t];

        if (table->id == id)
            warn_of_keys(e, table, NULL);
        for (uint32_t i = 0; i < table->index_count; i++)
            if (table->indexes[i].id == id)
                warn_of_keys(e, table, &table->indexes[i]);
    }
}
