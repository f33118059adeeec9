/* SPDX-License-Identifier: MIT */
#include "cli/transfer/import_sort.h"

#include "base/fields.h"
#include "model/key.h"

constexpr size_t RUN_BYTES = 16 << 20;
constexpr uint64_t PIPE_PORTION_MS = 60000;

/* ---- rows as records -------------------------------------------------------------------------------- */

/* In a record it is followed by the file's name, the row's text, and the reason or else the item. */
struct row_head {
    uint64_t number, line;
    struct pl_seen_key key;
    uint32_t file_bytes, text_bytes;
    uint8_t kind;
    bool is_truncated, is_verbatim, keeps_any_ttl;
};

static int add_record(struct pl_import_sort *sort, struct pl_sorter *sorter, struct pl_sorted record,
                      const struct pl_row *row, struct pl_seen_key key)
{
    struct row_head head = { .number = row->number,
                             .line = row->line,
                             .key = key,
                             .file_bytes = (uint32_t)strlen(row->file) + 1,
                             .text_bytes = (uint32_t)row->text.len,
                             .kind = (uint8_t)row->kind,
                             .is_truncated = row->is_truncated,
                             .is_verbatim = row->is_verbatim,
                             .keeps_any_ttl = row->keeps_any_ttl };

    pl_buf_clear(&sort->value);
    pl_buf_append(&sort->value, &head, sizeof head);
    pl_buf_append(&sort->value, row->file, head.file_bytes);
    pl_buf_append_bytes(&sort->value, row->text);
    if (row->kind == PL_ROW_REJECTED)
        pl_buf_append(&sort->value, row->reason, strlen(row->reason) + 1);
    else if (!row->is_verbatim)
        pl_buf_append_bytes(&sort->value, row->item.bytes);
    record.value = pl_buf_view(&sort->value);
    return pl_buf_status(&sort->value) != 0 ? PL_ENOMEM : pl_sorter_add(sorter, record);
}

/* 1, or 0 after the last. A verbatim row has no item. */
static int take_row(struct pl_sorter *sorter, struct pl_row *row, struct pl_seen_key *key,
                    struct pl_reason *why)
{
    struct pl_sorted record;
    struct pl_fields in = { 0 };
    struct row_head head;
    int rc = pl_sorter_take(sorter, &record);

    if (rc == PL_EIO)
        return pl_reason_set(why, rc, "cannot read the sorted rows back from %s. TMPDIR names another folder",
                             pl_temporary_folder());
    if (rc != 1)
        return rc;
    memcpy(&head, record.value.data, sizeof head);
    in.rest = pl_bytes(record.value.data + sizeof head, record.value.len - sizeof head);
    *key = head.key;
    *row = (struct pl_row){ .kind = head.kind,
                            .number = head.number,
                            .line = head.line,
                            .file = pl_fields_take_bytes(&in, head.file_bytes).data,
                            .is_truncated = head.is_truncated,
                            .is_verbatim = head.is_verbatim,
                            .keeps_any_ttl = head.keeps_any_ttl };
    row->text = pl_fields_take_bytes(&in, head.text_bytes);
    if (row->kind == PL_ROW_REJECTED)
        row->reason = in.rest.data;
    else
        row->item.bytes = in.rest;
    return 1;
}

/* ---- rejected rows ---------------------------------------------------------------------------------- */

static int write_rejected(struct pl_import_sort *sort, struct pl_reason *why)
{
    struct pl_seen_key unused;
    struct pl_row row;
    int rc = 0;

    while (rc == 0 && (rc = take_row(sort->rejected, &row, &unused, why)) == 1)
        rc = pl_import_state_add_deferred(sort->state, &row, why);
    return rc;
}

int pl_import_sort_done(struct pl_import_sort *sort, const struct pl_row *row, struct pl_reason *why)
{
    int rc;

    if (row->kind != PL_ROW_REJECTED)
        return pl_import_state_add(sort->state, row, why);
    pl_import_state_defer(sort->state);
    rc = add_record(sort, sort->rejected, (struct pl_sorted){ .order = row->number }, row,
                    (struct pl_seen_key){ 0 });
    return rc == 0 && pl_sorter_is_full(sort->rejected) ? write_rejected(sort, why) : rc;
}

/* ---- portions --------------------------------------------------------------------------------------- */

/* Where a collection has a limit, the order of its rows decides which of them still fit. */
static bool sorts_by_whole_key(const struct pl_import_sort *sort)
{
    for (uint32_t i = 0; i < sort->table->index_count; i++)
        if (pl_index_is_local(&sort->table->indexes[i]))
            return false;
    return true;
}

static uint32_t order_of(const struct pl_import_sort *sort)
{
    return (uint32_t)sort->is_spread << 1 | sorts_by_whole_key(sort);
}

static int send_rows(struct pl_import_sort *sort, uint64_t done_count, struct pl_reason *why)
{
    struct pl_seen_key key = {};
    struct pl_row row;
    int rc = 0;

    for (uint64_t i = 0; rc == 0 && (rc = take_row(sort->rows, &row, &key, why)) == 1; i++)
        rc = sort->send(sort->callback_state, &row, key, i < done_count, why);
    return rc != 0 ? rc : sort->flush(sort->callback_state, why);
}

int pl_import_sort_send(struct pl_import_sort *sort, bool is_last, struct pl_reason *why)
{
    struct pl_reason ignored;
    int rc, written;

    if (sort->rows == NULL || pl_sorter_count(sort->rows) == 0)
        return 0;
    sort->meter->total = is_last ? sort->end_row : 0;
    sort->seen->has_only_neighbours_left = is_last && sorts_by_whole_key(sort);
    sort->is_sending = true;
    rc = send_rows(sort, pl_import_state_begin_portion(sort->state, sort->end_row, order_of(sort)), why);
    sort->is_sending = false;
    written = write_rejected(sort, rc == 0 ? why : &ignored);
    if (rc == 0 && written == 0)
        pl_import_state_end_portion(sort->state);
    return rc != 0 ? rc : written;
}

static int begin_portion(struct pl_import_sort *sort, struct pl_reason *why)
{
    if (sort->rows == NULL) {
        sort->rows = pl_sorter_new(&(struct pl_sorter_options){ pl_temporary_folder(), RUN_BYTES });
        sort->rejected = pl_sorter_new(&(struct pl_sorter_options){ pl_temporary_folder(), RUN_BYTES });
        sort->read_meter = pl_progress_begin("read for sorting", 0);
        sort->read_meter.unit = "rows";
    }
    sort->began_ms = pl_progress_now_ms();
    return sort->rows == NULL || sort->rejected == NULL ? PL_ENOMEM : sort->flush(sort->callback_state, why);
}

/* Rows without a valid key come last, because no progress is saved after a rejected one. */
static int add_row(struct pl_import_sort *sort, const struct pl_row *row, struct pl_seen_key key)
{
    struct pl_sorted record = { .order = UINT64_MAX };
    size_t partition_bytes;

    pl_buf_clear(&sort->key);
    if (row->kind != PL_ROW_REJECTED && pl_key_schema_append(&sort->table->keys, row->item, &sort->key,
                                                             &partition_bytes, NULL) == PL_KEY_WHOLE) {
        uint64_t hash;

        if (pl_buf_status(&sort->key) != 0)
            return PL_ENOMEM;
        hash = pl_key_hash(pl_bytes(sort->key.data, partition_bytes));
        record.order = sort->is_spread ? pl_key_spread_order(hash) : hash;
        record.key = pl_bytes(sort->key.data, sorts_by_whole_key(sort) ? sort->key.len : partition_bytes);
    }
    return add_record(sort, sort->rows, record, row, key);
}

/* An earlier attempt's count of rows fits only its own portion. A pipe may never end, and cannot be read again. */
static bool is_complete(const struct pl_import_sort *sort)
{
    return pl_sorter_is_full(sort->rows) || sort->end_row == sort->state->portion.end_row ||
           (sort->is_pipe && pl_progress_now_ms() - sort->began_ms >= PIPE_PORTION_MS);
}

int pl_import_sort_add(struct pl_import_sort *sort, const struct pl_row *row, struct pl_seen_key key,
                       struct pl_reason *why)
{
    int rc = sort->rows == NULL || pl_sorter_count(sort->rows) == 0 ? begin_portion(sort, why) : 0;

    if (rc == 0)
        rc = add_row(sort, row, key);
    if (rc != 0)
        return rc;
    sort->end_row = row->number + 1;
    return is_complete(sort) ? pl_import_sort_send(sort, false, why)
                             : pl_progress_show(&sort->read_meter, sort->end_row, why);
}

void pl_import_sort_deinit(struct pl_import_sort *sort)
{
    pl_sorter_free(sort->rows);
    pl_sorter_free(sort->rejected);
    pl_buf_deinit(&sort->key);
    pl_buf_deinit(&sort->value);
}
