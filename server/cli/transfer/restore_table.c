/* SPDX-License-Identifier: MIT */
#include "base/clock.h"
#include "base/text.h"
#include "cli/format/s3_manifest.h"
#include "cli/transfer/backup_reader.h"
#include "cli/transfer/loader.h"
#include "cli/transfer/progress.h"
#include "cli/transfer/transfer.h"
#include "engine/catalog/catalog.h"
#include "model/json/tree.h"

#include <unistd.h>

enum { SUFFIX_DIGITS = 8, STEM_MAX = PL_TABLE_NAME_MAX - (sizeof PL_CATALOG_INCOMPLETE - 1) - SUFFIX_DIGITS };
enum { POLL_US = 50000, STALLED_MS = 60000 };

/*
 *     verify the backup ─▸ CREATE with the keys ─▸ put the items ─▸ add the indexes ─▸ ALTER for the name and other settings
 *
 * So the items are neither throttled nor streamed, and the table can be dropped after a failure. Until the last step
 * it is named NAME.incomplete-restore-1a2b3c4d, so even a killed process leaves nothing that looks complete. The
 * random suffix keeps two restores from writing to one table.
 *
 * A backfill is faster than scattered entries. It also skips the items that the original index has skipped, and that a put would
 * not accept.
 */
struct restore {
    const struct pl_transfer *transfer;
    struct pl_database *db;
    struct pl_backup_reader reader;
    const struct pl_backup_table *table;
    struct pl_progress_meter meter;
    uint64_t count;
    uint64_t id;        /* of the new table */
    char *late_indexes; /* the patch that adds the indexes after the items, or NULL */
    bool has_duplicates, leaves_backfill;
    char staging[PL_TABLE_NAME_MAX + 1]; /* the table's name while it is filled */
    struct pl_reason *why;
};

static int find_table(struct restore *restore)
{
    const struct pl_backup_manifest *manifest = &restore->reader.manifest;

    for (size_t i = 0; i < manifest->table_count; i++) {
        restore->table = &manifest->tables[i];
        if (pl_bytes_equal(restore->table->definition->name, pl_str(restore->transfer->table)))
            return 0;
    }
    return pl_reason_set(restore->why, PL_ENOTABLE,
                         "the backup has no table %s: %s/" PL_BACKUP_MANIFEST " lists its tables",
                         restore->transfer->table, restore->transfer->path);
}

/* ---- the definition --------------------------------------------------------------------------------- */

static void leave_out(cJSON *parent, cJSON *member, const char *kind)
{
    pl_progress_note("left out, because only a Lua module can define it: %s%s", kind, member->string);
    cJSON_Delete(cJSON_DetachItemViaPointer(parent, member));
}

static void remove_functions(cJSON *definition)
{
    cJSON *indexes = pl_json_get(definition, "indexes");

    for (cJSON *field = cJSON_GetArrayItem(definition, 0), *next; field != NULL; field = next) {
        next = field->next;
        if (pl_table_field_has(field->string, PL_TABLE_FIELD_LUA_CODE))
            leave_out(definition, field, "");
    }
    for (cJSON *index = cJSON_GetArrayItem(indexes, 0), *next; index != NULL; index = next) {
        next = index->next;
        if (cJSON_IsObject(pl_json_get(index, "project")))
            leave_out(indexes, index, "the index ");
    }
}

static void remove_settings(cJSON *definition)
{
    cJSON *indexes = pl_json_get(definition, "indexes");

    pl_table_delete_fields(definition, PL_TABLE_FIELD_SET_AFTER_RESTORE);
    for (cJSON *index = cJSON_GetArrayItem(indexes, 0); index != NULL; index = index->next)
        cJSON_DeleteItemFromObject(index, "throughput");
}

/* ---- names ------------------------------------------------------------------------------------------ */

static int refuse_name(struct restore *restore)
{
    return pl_reason_set(restore->why, PL_EINUSE,
                         "the table %s already exists: give the restored one another name with --as",
                         restore->transfer->new_name);
}

/* The caller deletes `*out`. */
static int describe(struct restore *restore, const char *name, cJSON **out)
{
    struct pl_reply_line reply;
    int rc = pl_database_ask(restore->db, &reply, restore->why, "DESCRIBE %s", name);

    if (rc != 0)
        return rc;
    *out = cJSON_ParseWithLength(reply.text.data, reply.text.len);
    return *out == NULL ? PL_ENOMEM : 0;
}

/* Sets `id`. */
static int identify(struct restore *restore, const char *name)
{
    cJSON *description = NULL;
    int rc = describe(restore, name, &description);

    (void)pl_manifest_count(description, "id", &restore->id);
    cJSON_Delete(description);
    return rc;
}

/* Append the names of the database's tables, each with its NUL. */
static int list_tables(struct restore *restore, struct pl_buf *names)
{
    struct pl_reply_line reply;
    int rc = pl_database_ask(restore->db, &reply, restore->why, "TABLES");

    while (rc == 0 && reply.kind == PL_REPLY_ROW) {
        cJSON *row = cJSON_ParseWithLength(reply.text.data, reply.text.len);
        const char *name = pl_json_get_text(row, "table", NULL);

        if (name != NULL)
            pl_buf_append(names, name, strlen(name) + 1);
        cJSON_Delete(row);
        rc = pl_database_receive(restore->db, &reply, restore->why);
    }
    return rc != 0 ? rc : pl_buf_status(names);
}

static void drop_incomplete(struct restore *restore, const char *name)
{
    struct pl_reply_line reply;
    struct pl_reason ignored;
    int rc = pl_database_ask(restore->db, &reply, &ignored, "DROP %s", name);

    if (rc == 0)
        pl_progress_note("dropped the incomplete table %s", name);
    else if (rc != PL_ENOTABLE)
        pl_progress_note("the table %s is incomplete, and could not be dropped: DROP it before you try again",
                         name);
}

/* Also checks that the final name is free, and drops what a killed restore to that name has left. */
static int choose_staging_name(struct restore *restore)
{
    struct pl_random random = pl_random_system();
    size_t len = (size_t)snprintf(restore->staging, sizeof restore->staging,
                                  "%.*s" PL_CATALOG_INCOMPLETE "%0*x", STEM_MAX, restore->transfer->new_name,
                                  SUFFIX_DIGITS, (uint32_t)pl_random_next(&random));
    struct pl_buf names = { 0 };
    int rc = list_tables(restore, &names);

    for (size_t at = 0; rc == 0 && at < names.len; at += strlen(names.data + at) + 1) {
        const char *name = names.data + at;

        if (strcmp(name, restore->transfer->new_name) == 0)
            rc = refuse_name(restore);
        else if (strlen(name) == len && memcmp(name, restore->staging, len - SUFFIX_DIGITS) == 0)
            drop_incomplete(restore, name);
    }
    pl_buf_deinit(&names);
    return rc;
}

/* ---- the table -------------------------------------------------------------------------------------- */

static int row_done(void *state, const struct pl_row *row, struct pl_reason *why)
{
    struct restore *restore = state;

    if (row->kind == PL_ROW_REJECTED)
        return pl_reason_set(why, PL_EINVALID, "an item was refused: %s", row->reason);
    return pl_progress_show(&restore->meter, ++restore->count, why);
}

static int put_items(struct restore *restore)
{
    struct pl_loader loader = {
        .db = restore->db, .table = restore->staging, .done = row_done, .state = restore
    };
    struct pl_row row = { .kind = PL_ROW_PUT, .file = "" };
    int rc = 0;

    restore->meter = pl_progress_begin("restored", restore->table->item_count);
    while (rc == 0 && (rc = pl_backup_reader_next_item(&restore->reader, restore->table->id, &row.item,
                                                       restore->why)) == 1)
        rc = pl_loader_add(&loader, &row, restore->why);
    if (rc == 0)
        rc = pl_loader_flush(&loader, restore->why);
    pl_loader_deinit(&loader);
    return rc;
}

struct backfills {
    uint64_t entry_count, read_count; /* of all indexes */
    bool is_sorting;
};

/* 1: an index is still being backfilled. */
static int is_backfilling(struct restore *restore, struct backfills *out)
{
    cJSON *description = NULL;
    int rc = describe(restore, restore->staging, &description);

    for (const cJSON *index = cJSON_GetArrayItem(pl_json_get(description, "index_state"), 0); index != NULL;
         index = index->next) {
        uint64_t count;

        out->entry_count += pl_manifest_count(index, "items", &count) ? count : 0;
        if (pl_manifest_count(index, "items_read", &count) || pl_manifest_count(index, "items_done", &count))
            out->read_count += count;
        out->is_sorting |= strcmp(pl_json_get_text(index, "phase", ""), "sorting") == 0;
        if (strcmp(pl_json_get_text(index, "state", ""), "duplicates") == 0)
            restore->has_duplicates = true;
        else if (strcmp(pl_json_get_text(index, "state", ""), "active") != 0)
            rc = 1;
    }
    cJSON_Delete(description);
    return rc;
}

/* A backfill that does not advance is left to the server. */
static int add_indexes(struct restore *restore)
{
    struct pl_progress_meter meter = pl_progress_begin("indexed", 0);
    uint64_t advanced_ms = meter.start_ms, last_count = 0;
    struct pl_reply_line reply;
    int rc = pl_database_ask(restore->db, &reply, restore->why, "ALTER %s %s", restore->staging,
                             restore->late_indexes);

    while (rc == 0 && pl_progress_now_ms() - advanced_ms < STALLED_MS) {
        struct backfills now = { 0 };

        rc = is_backfilling(restore, &now);
        if (rc != 1)
            return rc;
        if (now.entry_count + now.read_count != last_count)
            advanced_ms = pl_progress_now_ms();
        last_count = now.entry_count + now.read_count;
        usleep(POLL_US);
        meter.unit = now.is_sorting ? "items" : "index entries";
        meter.verb = now.is_sorting ? "read for an index" : "stored";
        rc = pl_progress_show(&meter, now.is_sorting ? now.read_count : now.entry_count, restore->why);
    }
    restore->leaves_backfill = true;
    return rc;
}

static int complete_table(struct restore *restore, const char *definition)
{
    struct pl_reply_line reply;
    uint64_t id = restore->id;
    int rc = pl_database_ask(restore->db, &reply, restore->why, "ALTER %s %s", restore->staging, definition);

    /* After a failover the request is sent again, and the first one may have renamed the table. */
    if (rc == PL_ENOTABLE && identify(restore, restore->transfer->new_name) == 0 && restore->id == id)
        return 0;
    return rc == PL_EINUSE ? refuse_name(restore) : rc;
}

static int make_table(struct restore *restore, const cJSON *bare, const char *complete)
{
    char *text = cJSON_PrintUnformatted(bare);
    struct pl_reply_line reply;
    int rc = text == NULL
                 ? PL_ENOMEM
                 : pl_database_ask(restore->db, &reply, restore->why, "CREATE %s %s", restore->staging, text);

    cJSON_free(text);
    if (rc != 0)
        return rc;
    rc = identify(restore, restore->staging);
    if (rc == 0)
        rc = put_items(restore);
    if (rc == 0 && restore->late_indexes != NULL)
        rc = add_indexes(restore);
    if (rc == 0)
        rc = complete_table(restore, complete);
    if (rc != 0)
        drop_incomplete(restore, restore->staging);
    return rc;
}

/* The declared types go with the indexes, because they decide whether a backfill takes an item with a null. NULL: no memory. */
static char *print_index_patch(const cJSON *bare, const char *complete)
{
    cJSON *definition = cJSON_Parse(complete), *patch = cJSON_CreateObject();
    cJSON *types = pl_json_get(definition, "attributes");
    char *text = NULL;

    if (definition != NULL &&
        cJSON_AddItemReferenceToObject(patch, "indexes", pl_json_get(bare, "indexes")) &&
        (types == NULL || cJSON_AddItemReferenceToObject(patch, "attributes", types)))
        text = cJSON_PrintUnformatted(patch);
    cJSON_Delete(patch);
    cJSON_Delete(definition);
    return text;
}

static int postpone_indexes(struct restore *restore, cJSON *bare, const char *complete)
{
    if (cJSON_GetArraySize(pl_json_get(bare, "indexes")) == 0)
        return 0;
    restore->late_indexes = print_index_patch(bare, complete);
    cJSON_DeleteItemFromObject(bare, "indexes");
    return restore->late_indexes == NULL ? PL_ENOMEM : 0;
}

static int restore_table(struct restore *restore)
{
    cJSON *definition = pl_table_to_json(restore->table->definition);
    char *complete = NULL;
    int rc;

    cJSON_DeleteItemFromObject(definition, "table");
    remove_functions(definition);
    if (cJSON_HasObjectItem(definition, "regions"))
        pl_progress_note("left out, so that old items reach no other region: regions");
    pl_table_delete_fields(definition, PL_TABLE_FIELD_NOT_RESTORED);
    if (cJSON_HasObjectItem(definition, "ttl"))
        pl_progress_note("left out, so that expired items stay: ttl. ALTER sets it again");
    cJSON_DeleteItemFromObject(definition, "ttl");
    if (cJSON_AddStringToObject(definition, "table", restore->transfer->new_name) != NULL)
        complete = cJSON_PrintUnformatted(definition);
    remove_settings(definition);
    rc = complete == NULL ? PL_ENOMEM : postpone_indexes(restore, definition, complete);
    if (rc == 0)
        rc = make_table(restore, definition, complete);
    cJSON_free(complete);
    cJSON_free(restore->late_indexes);
    cJSON_Delete(definition);
    return rc;
}

/* ---- afterwards ------------------------------------------------------------------------------------- */

static void report_result(const struct restore *restore)
{
    pl_progress_end(&restore->meter, restore->count, "to", restore->transfer->new_name);
    if (restore->has_duplicates)
        pl_progress_note("warning: a unique index has duplicates: see DESCRIBE and STATS %s",
                         restore->transfer->new_name);
    if (restore->leaves_backfill)
        pl_progress_note(
            "warning: the indexes cannot be read until a server has backfilled them: see DESCRIBE %s",
            restore->transfer->new_name);
}

int pl_transfer_restore_table(const struct pl_transfer *transfer, struct pl_database *db,
                              struct pl_reason *why)
{
    struct restore restore = { .transfer = transfer, .db = db, .why = why };
    int rc = pl_backup_reader_open(&restore.reader, transfer->path, why);

    if (rc == 0)
        rc = pl_backup_verify(transfer->path, why);
    if (rc == 0)
        rc = find_table(&restore);
    if (rc == 0 && restore.table->is_migrating)
        rc = pl_reason_set(
            why, PL_EINVALID,
            "the backup was made during a migration of %s, so only some of its items are migrated: "
            "restore the whole backup, or use another one",
            transfer->table);
    if (rc == 0)
        rc = choose_staging_name(&restore);
    if (rc == 0)
        rc = restore_table(&restore);
    if (rc == 0)
        report_result(&restore);
    pl_backup_reader_close(&restore.reader);
    return rc;
}
