/* SPDX-License-Identifier: MIT */
#include "format/s3_manifest.h"
#include "transfer/import_state.h"
#include "transfer/loader.h"
#include "transfer/progress.h"

#include <cjson/cJSON.h>
#include <inttypes.h>

/*     file ─▸ format ─▸ row_read ─▸ loader ┄▸ row_done ─▸ state */
struct importer {
    const struct pl_transfer *transfer;
    struct pl_table *table;
    uint64_t created_ms; /* of the table */
    uint64_t skip_count; /* rows that an earlier attempt has done */
    struct pl_loader loader;
    struct pl_import_state state;
    struct pl_progress_meter meter;
};

/* Of all that DESCRIBE says, formats need the key attributes. */
static int read_description(struct importer *importer, struct pl_bytes text, struct pl_reason *why)
{
    static const char *const members[] = { "table", "partition_key", "sort_key", "indexes", "throughput" };
    cJSON *description = cJSON_ParseWithLength(text.data, text.len), *definition = cJSON_CreateObject();
    int rc = PL_ENOMEM;

    for (size_t i = 0; i < sizeof members / sizeof members[0]; i++)
        cJSON_AddItemReferenceToObject(definition, members[i], cJSON_GetObjectItem(description, members[i]));
    if (definition != NULL)
        rc = pl_table_from_json(definition, true, &importer->table, why);
    (void)pl_manifest_count(description, "created_ms", &importer->created_ms);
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

static uint64_t put_count(const struct pl_import_state *state)
{
    return state->row_count - state->rejected_count - state->deleted_count;
}

static int row_read(void *state, const struct pl_row *row, struct pl_reason *why)
{
    struct importer *importer = state;

    if (importer->skip_count == 0)
        return pl_loader_add(&importer->loader, row, why);
    importer->skip_count--;
    return pl_progress_check_signals(why);
}

static int row_done(void *state, const struct pl_row *row, struct pl_reason *why)
{
    struct importer *importer = state;
    int rc = pl_import_state_add(&importer->state, row, why);

    return rc != 0 ? rc : pl_progress_show(&importer->meter, put_count(&importer->state), why);
}

static int load_rows(struct importer *importer, struct pl_database *db, struct pl_reason *why)
{
    const struct pl_transfer *transfer = importer->transfer;
    struct pl_read_job job = { .path = transfer->path,
                               .table = importer->table,
                               .options = transfer->read_options,
                               .row = row_read,
                               .note = pl_progress_note,
                               .state = importer };
    struct pl_reason ignored;
    int rc;

    importer->skip_count = importer->state.row_count;
    importer->loader =
        (struct pl_loader){ .db = db, .table = transfer->table, .done = row_done, .state = importer };
    rc = transfer->format->read(&job, why);
    if (rc == 0)
        rc = pl_loader_flush(&importer->loader, why);
    else if (!importer->loader.failed)
        (void)pl_loader_flush(&importer->loader, &ignored); /* the rows before a file's damage count */
    pl_loader_deinit(&importer->loader);
    return pl_import_state_close(&importer->state, rc, why);
}

static int tell_result(const struct importer *importer, int rc, struct pl_reason *why)
{
    const struct pl_import_state *state = &importer->state;

    if (rc != 0 && state->row_count > 0)
        pl_progress_note("stopped after row %" PRIu64 "%s", state->row_count,
                         state->progress_path[0] != '\0' ? "; the same command goes on from there" : "");
    if (rc != 0)
        return rc;
    pl_progress_end(&importer->meter, put_count(state), "into", importer->transfer->table);
    if (state->deleted_count > 0)
        pl_progress_note("and deleted %" PRIu64, state->deleted_count);
    if (state->rejected_count > 0)
        return pl_reason_set(why, PL_EREJECTED, "%" PRIu64 " %s rejected: see %s", state->rejected_count,
                             state->rejected_count == 1 ? "row was" : "rows were", state->rejected_path);
    return 0;
}

int pl_transfer_import(const struct pl_transfer *transfer, struct pl_database *db, struct pl_reason *why)
{
    struct importer importer = { .transfer = transfer, .meter = pl_progress_begin("imported", 0) };
    int rc = find_table(&importer, db, why);

    if (rc == 0)
        rc = pl_import_state_open(&importer.state, transfer, importer.created_ms, why);
    if (rc == 0)
        rc = tell_result(&importer, load_rows(&importer, db, why), why);
    pl_table_unref(importer.table);
    return rc;
}
