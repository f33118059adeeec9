/* SPDX-License-Identifier: MIT */
#include "engine/maintenance/expiry_cursors.h"

#include "engine/execute/expiry.h"

#include <stdlib.h>

static void free_of_table(const struct pl_expiry_cursors *cursors, struct pl_expiry_table_cursors *of_table)
{
    for (uint32_t p = 0; p < cursors->partition_count; p++)
        pl_buf_deinit(&of_table->at[p].position);
    free(of_table->at);
}

void pl_expiry_cursors_reset(struct pl_expiry_cursors *cursors)
{
    for (uint32_t i = 0; i < cursors->count; i++)
        free_of_table(cursors, &cursors->by_table[i]);
    cursors->count = 0;
}

void pl_expiry_cursors_deinit(struct pl_expiry_cursors *cursors)
{
    pl_expiry_cursors_reset(cursors);
    free(cursors->by_table);
    *cursors = (struct pl_expiry_cursors){ 0 };
}

static struct pl_expiry_table_cursors *find(const struct pl_expiry_cursors *cursors, uint32_t id)
{
    for (uint32_t i = 0; i < cursors->count; i++)
        if (cursors->by_table[i].id == id)
            return &cursors->by_table[i];
    return NULL;
}

struct pl_expiry_cursor *pl_expiry_cursors_of(struct pl_expiry_cursors *cursors, uint32_t id)
{
    struct pl_expiry_table_cursors *of_table = find(cursors, id);
    struct pl_expiry_table_cursors *grown;

    if (of_table != NULL)
        return of_table->at;
    grown = realloc(cursors->by_table, (cursors->count + 1) * sizeof *grown);
    if (grown == NULL)
        return NULL;
    cursors->by_table = grown;
    of_table = &grown[cursors->count];
    of_table->id = id;
    of_table->at = calloc(cursors->partition_count, sizeof *of_table->at);
    if (of_table->at == NULL)
        return NULL;
    cursors->count++;
    return of_table->at;
}

void pl_expiry_cursors_note(struct pl_expiry_cursors *cursors, struct pl_bytes key)
{
    struct pl_expiry_table_cursors *of_table = find(cursors, pl_get_be32(key.data + 3));
    uint64_t second = pl_expiry_key_second(key);
    struct pl_expiry_cursor *cursor;

    if (of_table == NULL)
        return;
    cursor = &of_table->at[pl_get_be16(key.data)];
    if (second < cursor->next)
        cursor->next = second;
}

static bool is_kept(uint32_t id, const struct pl_tables *tables)
{
    for (uint32_t i = 0; i < tables->count; i++)
        if (tables->tables[i]->expiry_id == id)
            return true;
    return false;
}

void pl_expiry_cursors_tidy(struct pl_expiry_cursors *cursors, const struct pl_tables *tables)
{
    uint32_t i = 0;

    while (i < cursors->count) {
        if (is_kept(cursors->by_table[i].id, tables)) {
            i++;
            continue;
        }
        free_of_table(cursors, &cursors->by_table[i]);
        cursors->by_table[i] = cursors->by_table[--cursors->count];
    }
}
