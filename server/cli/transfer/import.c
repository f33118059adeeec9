/* SPDX-License-Identifier: MIT */
#include "cli/format/s3_manifest.h"
#include "cli/transfer/backup_reader.h"
#include "cli/transfer/export_order.h"
#include "cli/transfer/import_sort.h"
#include "cli/transfer/import_swaps.h"
#include "cli/transfer/loader.h"
#include "cli/transfer/preview.h"
#include "cli/transfer/progress.h"
#include "cli/transfer/seen_keys.h"
#include "engine/execute/expiry.h"
#include "model/json/tree.h"
#include "model/table_properties.h"

#include <inttypes.h>

/* So much of a file's text is written in the file's order, so that a small import begins at once, and needs no temporary file. */
constexpr uint64_t UNSORTED_BYTES = 64 << 20;

/*
 *     file ─▸ format ─▸ row_read ─┬───────────┬─▸ send_row ─▸ loader ┄▸ row_done ─▸ state
 *                                 ╰─▸ sort ───╯      ╰─▸ preview, in a dry run
 */
struct importer {
    const struct pl_transfer *transfer;
    struct pl_table *table;
    struct pl_export_period period; /* of an S3 export */
    bool was_empty;                 /* the table, when the import began */
    bool is_resumed;
    bool has_failed;  /* to sort or write rows, and not to read them */
    bool lacks_pages; /* the file is only the beginning of a Scan or Query */
    struct pl_seen_keys seen;
    struct pl_reason refusal; /* of the last row that was rejected for its spelling */
    uint64_t blank_count;     /* rows in which an index's key is null or empty */
    struct pl_reason blank;   /* about the first of them */
    struct pl_buf item;       /* the last such row, without those attributes */
    struct pl_preview preview;
    bool needs_file_order;           /* the result could depend on it */
    uint64_t read_count, read_bytes; /* of rows and their texts */
    uint64_t skip_count;             /* rows that an earlier attempt has done */
    struct pl_import_sort sort;
    struct pl_loader loader;
    struct pl_import_swaps swaps;
    struct pl_import_state state;
    struct pl_progress_meter meter;
};

/* A file does not say which shape its items have, so this warns whenever they could have an older one. */
static void warn_of_migration(const cJSON *description)
{
    const cJSON *all = pl_json_get(description, "migrations"),
                *last = cJSON_GetArrayItem(all, cJSON_GetArraySize(all) - 1);

    if (last != NULL)
        pl_progress_note("warning: imported items are not migrated. If these are from before the migration "
                         "%s, they keep their old shape",
                         pl_json_get_text(last, "name", ""));
}

/* Functions may read other items, a unique value goes to the first row that has it, and calls that are due run as they arrive. */
static bool needs_file_order(const struct importer *importer, const cJSON *description)
{
    bool runs_lua =
        pl_json_get(description, "before_write") != NULL || pl_json_get(description, "triggers") != NULL;

    return (runs_lua && !importer->transfer->is_raw) || pl_json_get(description, "schedule") != NULL ||
           pl_table_has_unique_index(importer->table) || pl_table_has_claims(importer->table);
}

/* Of all that DESCRIBE says, formats need the key attributes, the ttl and the declared types. */
static int read_description(struct importer *importer, struct pl_bytes text, struct pl_reason *why)
{
    static const char *const members[] = { "table",      "partition_key", "sort_key", "indexes",
                                           "throughput", "attributes",    "ttl" };
    cJSON *description = cJSON_ParseWithLength(text.data, text.len), *definition = cJSON_CreateObject();
    uint64_t created_ms, item_count;
    int rc = PL_ENOMEM;

    for (size_t i = 0; i < sizeof members / sizeof members[0]; i++)
        cJSON_AddItemReferenceToObject(definition, members[i], pl_json_get(description, members[i]));
    if (definition != NULL)
        rc = pl_table_from_json(definition, true, &importer->table, why);
    if (rc == 0 && pl_manifest_count(description, "created_ms", &created_ms))
        importer->table->created_ms = (int64_t)created_ms;
    importer->needs_file_order = rc != 0 || needs_file_order(importer, description);
    warn_of_migration(description);
    importer->was_empty = pl_manifest_count(description, "items", &item_count) && item_count == 0;
    cJSON_Delete(definition);
    cJSON_Delete(description);
    return rc;
}

static int find_table(struct importer *importer, struct pl_database *db, struct pl_reason *why)
{
    const char *name = importer->transfer->table;
    struct pl_reply_line reply;
    int rc = pl_database_ask(db, &reply, why, "DESCRIBE %s", name);

    if (rc == PL_ENOTABLE)
        return pl_reason_set(why, rc, "there is no table %s: make it first, with CREATE or a Lua module",
                             name);
    return rc != 0 ? rc : read_description(importer, reply.text, why);
}

static uint64_t put_count(const struct importer *importer)
{
    const struct pl_import_state *state = &importer->state;
    uint64_t skipped_count = importer->transfer->keeps_existing ? state->counts.replaced : 0;

    return state->counts.rows - state->counts.rejected - state->counts.deleted - state->deferred_count -
           skipped_count;
}

static void reject(struct pl_row *row, const char *reason)
{
    row->kind = PL_ROW_REJECTED;
    row->reason = reason;
    row->item = (struct pl_item){ 0 };
}

/* Such an item would never expire, escape its type, or be missing from an index. Typed JSON comes from a table, and is exact. */
static void check_spelling(struct importer *importer, struct pl_row *row)
{
    struct pl_bytes rest = row->item.bytes, name;
    struct pl_value value;

    while (pl_attribute_take(&rest, &name, &value)) {
        struct pl_bytes defined = pl_format_similar_name(importer->table, name);

        if (defined.len == 0 || pl_item_find(row->item, defined, &value))
            continue;
        pl_reason_set(
            &importer->refusal, 0,
            "the row has %.*s, but the table's definition spells it %.*s. Rename the attribute, or add "
            "--raw to store it as it is",
            (int)name.len, name.data, (int)defined.len, defined.data);
        reject(row, importer->refusal.text);
        return;
    }
}

/* The server would refuse the row, unless its item has that value already. So only a dry run rejects it here. */
static void check_ttl(struct importer *importer, struct pl_row *row)
{
    struct pl_clock clock = pl_clock_system();

    if (pl_expiry_check_change(importer->table, NULL, NULL, row->item, pl_clock_wall_ms(&clock),
                               &importer->refusal) == 0)
        return;
    row->keeps_any_ttl = !row->is_plain_json && row->header.len == 0;
    if (importer->transfer->is_dry_run && !row->keeps_any_ttl)
        reject(row, importer->refusal.text);
}

static int check_key(struct importer *importer, struct pl_row *row, struct pl_seen_key key)
{
    int rc = pl_seen_keys_add(&importer->seen, key);

    if (rc != PL_EEXISTS)
        return rc;
    reject(row, importer->transfer->keeps_existing
                    ? "an earlier row has the same key, but other values. If this one is right, import it "
                      "without --if-absent"
                    : "an earlier row has the same key, but other values. Use a table whose key tells them "
                      "apart, or add --duplicates last to keep the last one");
    return 0;
}

/* The table would refuse such a value. A function may compute its index's key from any value. */
static bool is_blank_index_key(const struct pl_table *table, struct pl_bytes name, struct pl_value value)
{
    if (value.type != PL_TYPE_NULL && !(value.type == PL_TYPE_S && value.payload.len == 0))
        return false;
    for (uint32_t i = 0; i < table->index_count; i++)
        if (table->indexes[i].projection != PL_PROJECT_FUNCTION &&
            pl_key_schema_has(&table->indexes[i].keys, name))
            return !pl_key_schema_has(&table->keys, name);
    return false;
}

/* Other databases write null or "" where there is no value. Like an empty cell in CSV, that keeps the item out of the index. */
static int omit_blank_index_keys(struct importer *importer, struct pl_row *row)
{
    struct pl_bytes rest = row->item.bytes, name;
    const char *uncopied = rest.data;
    struct pl_value value;

    pl_buf_clear(&importer->item);
    for (const char *start = rest.data; pl_attribute_take(&rest, &name, &value); start = rest.data) {
        if (!is_blank_index_key(importer->table, name, value))
            continue;
        if (importer->blank.text[0] == '\0')
            (void)pl_reason_set(&importer->blank, 0, "%.*s in %s:%" PRIu64, (int)name.len, name.data,
                                row->file, row->line);
        pl_buf_append(&importer->item, uncopied, (size_t)(start - uncopied));
        uncopied = rest.data;
    }
    if (uncopied == row->item.bytes.data)
        return 0;
    importer->blank_count++;
    row->is_verbatim = false;
    pl_buf_append(&importer->item, uncopied, (size_t)(rest.data - uncopied));
    return importer->item.failed ? PL_ENOMEM : pl_item_check(pl_buf_view(&importer->item), &row->item);
}

/* `key` is set if the row must be compared with earlier ones. */
static int check_row(struct importer *importer, struct pl_row *row, struct pl_seen_key *key)
{
    const struct pl_transfer *transfer = importer->transfer;
    int rc = 0;

    if (row->kind == PL_ROW_DELETE && transfer->keeps_existing)
        reject(row, "the row is a delete, and --if-absent changes no existing item");
    if (row->kind == PL_ROW_PUT && row->is_plain_json && !transfer->is_raw)
        check_spelling(importer, row);
    if (row->kind == PL_ROW_PUT && importer->table->ttl_attribute.len > 0 && !transfer->is_raw)
        check_ttl(importer, row);
    if (row->kind == PL_ROW_PUT && importer->table->index_count > 0)
        rc = omit_blank_index_keys(importer, row);
    if (rc != 0 || row->kind == PL_ROW_REJECTED || row->is_change || transfer->keeps_last_duplicate)
        return rc;
    return pl_seen_keys_hash(&importer->seen, &importer->table->keys, row->item, row->kind == PL_ROW_DELETE,
                             key);
}

/* A resumed import checks the rows that it skips too, because their keys may come again. */
static int send_row(void *state, struct pl_row *row, struct pl_seen_key key, bool is_done,
                    struct pl_reason *why)
{
    struct importer *importer = state;
    int rc = check_key(importer, row, key);

    if (rc != 0 || is_done)
        return rc;
    if (importer->transfer->is_dry_run)
        return pl_preview_add(&importer->preview, row, why);
    rc = pl_loader_add(&importer->loader, row, why);
    if (rc == 0 && pl_swaps_are_full(&importer->swaps.swaps))
        rc = pl_import_swaps_flush(&importer->swaps, pl_loader_flush(&importer->loader, why), why);
    /* An overlong row is reported at once, because skipping the rest of it can take long. */
    return rc == 0 && row->is_truncated ? pl_loader_flush(&importer->loader, why) : rc;
}

static int flush_rows(void *state, struct pl_reason *why)
{
    return pl_loader_flush(&((struct importer *)state)->loader, why);
}

static bool sorts(const struct importer *importer)
{
    return !importer->transfer->is_dry_run && !importer->needs_file_order &&
           (importer->read_bytes > UNSORTED_BYTES || importer->loader.db->fill != NULL);
}

static void advise_on_indexes(const struct importer *importer)
{
    if (importer->was_empty && importer->loader.db->fill == NULL &&
        (pl_table_properties(importer->table) & PL_TABLE_HAS_GLOBAL_INDEX) != 0)
        pl_progress_note("a large import is much faster if the table gets its global indexes afterwards");
}

static int row_read(void *state, const struct pl_row *read, struct pl_reason *why)
{
    struct importer *importer = state;
    struct pl_row row = *read;
    struct pl_seen_key key = { 0 };
    int rc = check_row(importer, &row, &key);
    bool is_done = importer->read_count < importer->skip_count;

    if (rc != 0)
        return rc;
    row.number = importer->read_count++;
    importer->read_bytes += row.text.len;
    if (importer->state.header.len == 0 && !is_done && !importer->transfer->is_dry_run)
        pl_buf_append_bytes(&importer->state.header, row.header);
    if (is_done || !sorts(importer))
        return send_row(importer, &row, key, is_done, why);
    if (importer->sort.rows == NULL)
        advise_on_indexes(importer);
    rc = pl_import_sort_add(&importer->sort, &row, key, why);
    importer->has_failed = rc != 0;
    return rc;
}

static int pipe_paused(void *state, struct pl_reason *why)
{
    struct importer *importer = state;
    int rc = pl_import_sort_send(&importer->sort, false, why);

    importer->has_failed = rc != 0;
    return rc;
}

static int row_done(void *state, const struct pl_row *row, struct pl_reason *why)
{
    struct importer *importer = state;
    int rc = importer->sort.is_sending ? pl_import_sort_done(&importer->sort, row, why)
                                       : pl_import_swaps_add(&importer->swaps, row, why);

    return rc != 0 ? rc : pl_progress_show(&importer->meter, put_count(importer), why);
}

static int period_read(void *state, const struct pl_export_period *period, struct pl_reason *why)
{
    struct importer *importer = state;

    importer->period = *period;
    if (importer->transfer->allows_any_order ||
        (importer->transfer->keeps_existing && !period->is_incremental))
        return 0;
    return pl_export_order_check(importer->table, period,
                                 importer->was_empty    ? PL_EXPORT_INTO_EMPTY
                                 : importer->is_resumed ? PL_EXPORT_RESUMED
                                                        : PL_EXPORT_INTO_ITEMS,
                                 why);
}

static void left_out(void *state, const char *file, struct pl_bytes source)
{
    (void)file;
    ((struct importer *)state)->lacks_pages |= source.len == 0;
}

static int read_file(struct importer *importer, struct pl_reason *why)
{
    struct pl_read_job job = { .path = importer->transfer->path,
                               .format = importer->transfer->format,
                               .table = importer->table,
                               .options = importer->transfer->read_options,
                               .row = row_read,
                               .period = period_read,
                               .note = pl_progress_note,
                               .left_out = left_out,
                               .pause = pipe_paused,
                               .state = importer };

    if (job.path != NULL && pl_folder_has(job.path, PL_BACKUP_MANIFEST) &&
        pl_folder_has(job.path, PL_BACKUP_BLOCKS))
        return pl_reason_set(why, PL_EINVALID, "%s is a backup: use perilune restore --table %s --as NAME",
                             job.path, importer->transfer->table);
    return pl_format_read(&job, why);
}

/* `read_rc` is the result of reading the file. The rows before its damage count. Returns the first failure. */
static int finish_rows(struct importer *importer, int read_rc, struct pl_reason *why)
{
    struct pl_directory_fill *fill = importer->loader.db->fill;
    struct pl_reason failure = { 0 };
    int rc;

    if (importer->has_failed || importer->loader.failed || read_rc == PL_ECANCELLED)
        return read_rc;
    rc = pl_import_sort_send(&importer->sort, true, &failure);
    if (rc == 0)
        rc = pl_loader_flush(&importer->loader, &failure);
    if (rc == 0 && fill != NULL)
        rc = pl_directory_fill_finish(fill, &failure);
    if (rc == 0)
        importer->state.is_tentative = false;
    return rc != 0 ? pl_reason_set(why, rc, "%s", pl_reason_text(&failure, rc)) : read_rc;
}

static int load_rows(struct importer *importer, struct pl_database *db, struct pl_reason *why)
{
    const struct pl_transfer *transfer = importer->transfer;
    int rc;

    importer->skip_count = importer->state.counts.rows;
    importer->is_resumed = importer->skip_count > 0 || importer->state.portion.end_row != 0;
    importer->loader = (struct pl_loader){
        .db = db, .table = transfer->table, .done = row_done, .state = importer, .is_raw = transfer->is_raw
    };
    if (transfer->keeps_existing)
        importer->loader.absent_key = importer->table->keys.partition->name;
    else
        importer->loader.keeps_items =
            pl_table_has_unique_index(importer->table) || pl_table_has_claims(importer->table);
    importer->swaps = (struct pl_import_swaps){ db, importer->table, &importer->state, transfer->is_raw };
    importer->sort = (struct pl_import_sort){ .table = importer->table,
                                              .state = &importer->state,
                                              .seen = &importer->seen,
                                              .meter = &importer->meter,
                                              .is_spread = db->directory == NULL,
                                              .is_pipe = !pl_path_can_be_read_again(transfer->path),
                                              .send = send_row,
                                              .flush = flush_rows,
                                              .callback_state = importer };
    importer->state.is_tentative = pl_directory_can_fill(db->directory);
    rc = importer->state.is_tentative ? pl_database_begin_fill(db, transfer->table, why) : 0;
    if (rc == 0)
        rc = finish_rows(importer, read_file(importer, why), why);
    pl_import_sort_deinit(&importer->sort);
    pl_loader_deinit(&importer->loader);
    rc = pl_import_swaps_flush(&importer->swaps, rc, why);
    if (rc == 0 && importer->period.to_ms != 0 && (!transfer->keeps_existing || importer->was_empty))
        pl_export_order_record(importer->table, &importer->period);
    return pl_import_state_close(&importer->state, rc, why);
}

static void report_replaced(const struct importer *importer)
{
    uint64_t count = importer->state.counts.replaced;
    const char *rows = count == 1 ? "row" : "rows";
    bool has_repeated = importer->is_resumed || importer->loader.lost_replies;

    if (importer->transfer->keeps_existing)
        pl_progress_note("skipped %" PRIu64 " %s whose key the table already had%s", count, rows,
                         has_repeated ? ", counting rows that were sent twice" : "");
    else if (has_repeated)
        pl_progress_note("up to %" PRIu64
                         " %s replaced an item with the same key, counting rows that were sent twice",
                         count, rows);
    else
        pl_progress_note("%" PRIu64 " %s replaced an item with the same key", count, rows);
}

static void report_stop(const struct importer *importer, int rc)
{
    const struct pl_import_state *state = &importer->state;
    bool is_damaged = rc == PL_ESYNTAX || rc == PL_EINVALID || rc == PL_ECORRUPT || rc == PL_ELIMIT;
    const char *advice =
        state->progress_path[0] != '\0' && !is_damaged ? "; the same command goes on from there" : "";

    if (state->is_tentative && importer->read_count > 0)
        pl_progress_note("nothing was imported");
    else if (state->is_in_portion)
        pl_progress_note("stopped after row %" PRIu64 ", and %" PRIu64 " of the later rows%s",
                         state->portion.before.rows, state->counts.rows - state->portion.before.rows, advice);
    else if (state->counts.rows > 0)
        pl_progress_note("stopped after row %" PRIu64 "%s", state->counts.rows, advice);
}

static int tell_result(const struct importer *importer, int rc, struct pl_reason *why)
{
    const struct pl_import_state *state = &importer->state;

    if (rc != 0) {
        report_stop(importer, rc);
        return rc;
    }
    pl_progress_end(&importer->meter, put_count(importer), "into", importer->transfer->table);
    if (state->counts.deleted > 0)
        pl_progress_note("and deleted %" PRIu64, state->counts.deleted);
    if (state->counts.replaced > 0)
        report_replaced(importer);
    if (state->counts.rejected > 0)
        return pl_reason_set(why, PL_EREJECTED, "%" PRIu64 " %s rejected: see %s", state->counts.rejected,
                             state->counts.rejected == 1 ? "row was" : "rows were", state->rejected_path);
    return 0;
}

static int import_file(struct importer *importer, struct pl_database *db, struct pl_reason *why)
{
    int rc = pl_import_state_open(&importer->state, importer->transfer, (uint64_t)importer->table->created_ms,
                                  why);

    return rc != 0 ? rc : tell_result(importer, load_rows(importer, db, why), why);
}

static int preview_file(struct importer *importer, struct pl_reason *why)
{
    int rc = pl_preview_open(&importer->preview, importer->table, why);

    importer->preview.may_replace_rows = importer->transfer->keeps_last_duplicate;
    return rc != 0 ? rc : pl_preview_close(&importer->preview, read_file(importer, why), why);
}

int pl_transfer_import(const struct pl_transfer *transfer, struct pl_database *db, struct pl_reason *why)
{
    struct importer importer = { .transfer = transfer, .meter = pl_progress_begin("imported", 0) };
    int rc = find_table(&importer, db, why);

    if (rc == 0)
        rc = transfer->is_dry_run ? preview_file(&importer, why) : import_file(&importer, db, why);
    if (importer.blank_count > 0)
        pl_progress_note("left out a null or empty key of an index in %" PRIu64
                         " %s, such as %s. That index omits such items",
                         importer.blank_count, importer.blank_count == 1 ? "row" : "rows",
                         importer.blank.text);
    if (importer.lacks_pages)
        pl_progress_note(
            "the file ends with a LastEvaluatedKey or NextToken, so its table may have more items. "
            "Save the remaining pages, and import them too");
    pl_seen_keys_deinit(&importer.seen);
    pl_buf_deinit(&importer.item);
    pl_table_unref(importer.table);
    return rc == 0 && importer.lacks_pages ? PL_TRANSFER_PARTIAL : rc;
}
