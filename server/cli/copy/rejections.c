/* SPDX-License-Identifier: MIT */
#include "cli/copy/rejections.h"

#include "cli/copy/items.h"
#include "cli/copy/write.h"
#include "cli/transfer/progress.h"

#include <stdlib.h>
#include <sys/param.h>

enum {
    KEYS_MAX = 10000,
    PAUSE_MS_MIN = 10000,
    PAUSE_FACTOR = 20, /* times the duration of a retry, so that hopeless items hardly delay the others */
};

/* ---- the list --------------------------------------------------------------------------------------- */

/* `*at` becomes the key's index, or the one at which to insert it. */
static bool find(const struct pl_copy_rejections *list, struct pl_bytes canonical_key, size_t *at)
{
    *at = 0;
    for (size_t end = list->count; *at < end;) {
        size_t middle = (*at + end) / 2;

        if (pl_bytes_compare(list->all[middle].canonical_key, canonical_key) < 0)
            *at = middle + 1;
        else
            end = middle;
    }
    return *at < list->count && pl_bytes_equal(list->all[*at].canonical_key, canonical_key);
}

static int insert(struct pl_copy_rejections *list, size_t at, const struct pl_copy_row *row, bool is_delete)
{
    struct pl_copy_rejection *all = reallocarray(list->all, list->count + 1, sizeof *all);
    char *memory;

    if (all == NULL)
        return PL_ENOMEM;
    list->all = all;
    memory = malloc(row->key.len + row->canonical_key.len);
    if (memory == NULL)
        return PL_ENOMEM;
    memcpy(memory, row->key.data, row->key.len);
    memcpy(memory + row->key.len, row->canonical_key.data, row->canonical_key.len);
    memmove(all + at + 1, all + at, (list->count++ - at) * sizeof *all);
    all[at] =
        (struct pl_copy_rejection){ .key = pl_bytes(memory, row->key.len),
                                    .canonical_key = pl_bytes(memory + row->key.len, row->canonical_key.len),
                                    .memory = memory,
                                    .is_delete = is_delete };
    return 0;
}

int pl_copy_rejections_add(struct pl_copy_table *table, const struct pl_copy_row *row, bool is_delete,
                           bool *is_new)
{
    struct pl_copy_rejections *list = &table->rejections;
    size_t at;

    *is_new = !find(list, row->canonical_key, &at);
    if (!*is_new) {
        list->all[at].is_delete = is_delete;
        return 0;
    }
    if (list->count == 0)
        list->next_retry_ms = pl_progress_now_ms() + PAUSE_MS_MIN;
    table->rejected_count++;
    return list->count < KEYS_MAX ? insert(list, at, row, is_delete) : 0;
}

void pl_copy_rejections_remove(struct pl_copy_table *table, struct pl_bytes canonical_key)
{
    struct pl_copy_rejections *list = &table->rejections;
    size_t at;

    if (!find(list, canonical_key, &at))
        return;
    free(list->all[at].memory);
    memmove(list->all + at, list->all + at + 1, (--list->count - at) * sizeof *list->all);
    list->accepted_count++;
    table->rejected_count--;
}

void pl_copy_rejections_deinit(struct pl_copy_rejections *rejections)
{
    for (size_t i = 0; i < rejections->count; i++)
        free(rejections->all[i].memory);
    free(rejections->all);
}

/* ---- retrying --------------------------------------------------------------------------------------- */

/* A rejected put never becomes a delete here. The source may have been restored, and a real delete has its own record. */
static int copy_again(struct pl_copy_table *table, struct pl_copy_row *rows, size_t count,
                      struct pl_reason *why)
{
    int rc = pl_copy_items_look_up(table, PL_COPY_SOURCE, rows, count, why);

    return rc != 0 ? rc : pl_copy_write(table, rows, pl_copy_drop_unproven_deletes(rows, count), why);
}

/* The rows have their own keys, because the writes change the list. */
static int list_rows(const struct pl_copy_table *table, struct pl_copy_rows *rows, struct pl_reason *why)
{
    int rc = 0;

    for (size_t i = 0; i < table->rejections.count && rc == 0; i++) {
        const struct pl_copy_rejection *rejection = &table->rejections.all[i];
        struct pl_copy_row row = { .lacks_removal = !rejection->is_delete };

        rc = pl_copy_row_set_key(&row, table, rejection->key, &rows->arena, why);
        if (rc == 0)
            rc = pl_copy_rows_add(rows, &row);
    }
    return rc;
}

int pl_copy_rejections_retry(struct pl_copy_table *table, struct pl_reason *why)
{
    struct pl_copy_rejections *list = &table->rejections;
    uint64_t begun_ms = pl_progress_now_ms(), ended_ms;
    struct pl_copy_rows rows = { 0 };
    int rc;

    if (list->count == 0 || table->phase != PL_COPY_FOLLOWING)
        return 0;
    rc = list_rows(table, &rows, why);
    list->is_retrying = true;
    if (rc == 0)
        rc = pl_copy_items_slice(table, rows.all, rows.count, copy_again, why);
    list->is_retrying = false;
    ended_ms = pl_progress_now_ms();
    list->next_retry_ms = ended_ms + MAX(PAUSE_MS_MIN, PAUSE_FACTOR * (ended_ms - begun_ms));
    table->copy->has_unsaved_progress = true;
    pl_copy_rows_deinit(&rows);
    return rc;
}
