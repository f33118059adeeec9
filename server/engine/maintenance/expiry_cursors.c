/* SPDX-License-Identifier: MIT */
#include "engine/maintenance/expiry_cursors.h"

#include "engine/execute/expiry.h"

#include <stdlib.h>

static void free_of_table(const struct pl_expiry_cursors *cursors, struct pl_expiry_table_cursors *of_table)
{
    for (uint32_t p = 0; of_table->at != NULL && p < cursors->partition_count; p++)
        pl_buf_deinit(&of_table->at[p].position);
    free(of_table->at);
}

void pl_expiry_cursors_reset(struct pl_expiry_cursors *cursors)
{
    for (uint32_t i = 0; i < cursors->count; i++)
        free_of_table(cursors, &cursors->by_table[i]);
    free(cursors->by_table);
    pl_tables_unref(cursors->tables);
    *cursors = (struct pl_expiry_cursors){ .partition_count = cursors->partition_count };
}

void pl_expiry_cursors_deinit(struct pl_expiry_cursors *cursors)
{
    pl_expiry_cursors_reset(cursors);
}

static uint32_t lower_bound(const struct pl_expiry_cursors *cursors, uint32_t id)
{
    uint32_t low = 0, high = cursors->count;

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (cursors->by_table[middle].id < id)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static struct pl_expiry_table_cursors *find(const struct pl_expiry_cursors *cursors, uint32_t id)
{
    uint32_t i = lower_bound(cursors, id);

    return i < cursors->count && cursors->by_table[i].id == id ? &cursors->by_table[i] : NULL;
}

static int compare_ids(const void *left, const void *right)
{
    const struct pl_expiry_table_cursors *a = left, *b = right;

    return (a->id > b->id) - (a->id < b->id);
}

static struct pl_expiry_table_cursors take_over(struct pl_expiry_cursors *cursors,
                                                const struct pl_table *table)
{
    struct pl_expiry_table_cursors taken = { .id = table->expiry_id, .table = table };
    struct pl_expiry_table_cursors *old = find(cursors, table->expiry_id);

    if (old != NULL) {
        taken.next = old->next;
        taken.at = old->at;
        old->at = NULL;
    }
    return taken;
}

int pl_expiry_cursors_follow(struct pl_expiry_cursors *cursors, struct pl_tables *tables)
{
    struct pl_expiry_cursors next = { .partition_count = cursors->partition_count };

    if (cursors->tables == tables)
        return 0;
    for (uint32_t i = 0; i < tables->count; i++) {
        if (tables->tables[i]->expiry_id == 0 || tables->tables[i]->is_schedule)
            continue;
        if (next.by_table == NULL)
            next.by_table = calloc(tables->count - i, sizeof *next.by_table);
        if (next.by_table == NULL)
            return PL_ENOMEM;
        next.by_table[next.count++] = take_over(cursors, tables->tables[i]);
    }
    if (next.count > 0)
        qsort(next.by_table, next.count, sizeof *next.by_table, compare_ids);
    next.tables = pl_tables_ref(tables);
    pl_expiry_cursors_reset(cursors);
    *cursors = next;
    return 0;
}

static bool is_due(const struct pl_expiry_cursors *cursors, struct pl_expiry_table_cursors *of_table,
                   uint64_t now_s)
{
    uint64_t next = UINT64_MAX;

    if (of_table->at == NULL || of_table->next > now_s)
        return of_table->at == NULL;
    for (uint32_t p = 0; p < cursors->partition_count && next > now_s; p++)
        if (pl_expiry_cursor_due_s(&of_table->at[p]) < next)
            next = pl_expiry_cursor_due_s(&of_table->at[p]);
    of_table->next = next > now_s ? next : 0;
    return next <= now_s;
}

struct pl_expiry_table_cursors *pl_expiry_cursors_find_due(struct pl_expiry_cursors *cursors, uint32_t id,
                                                           uint64_t now_s)
{
    for (uint32_t i = lower_bound(cursors, id); i < cursors->count; i++)
        if (is_due(cursors, &cursors->by_table[i], now_s))
            return &cursors->by_table[i];
    return NULL;
}

void pl_expiry_cursors_note(struct pl_expiry_cursors *cursors, struct pl_bytes key)
{
    struct pl_expiry_table_cursors *of_table = find(cursors, pl_get_be32(key.data + 3));
    uint64_t second = pl_expiry_key_second(key);
    struct pl_expiry_cursor *cursor;

    if (of_table == NULL || of_table->at == NULL)
        return;
    cursor = &of_table->at[pl_get_be16(key.data)];
    if (second < cursor->next)
        cursor->next = second;
    if (second < of_table->next)
        of_table->next = second;
}
