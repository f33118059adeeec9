/* SPDX-License-Identifier: MIT */
#include "base/clock.h"
#include "base/text.h"
#include "cli/transfer/backup_reader.h"
#include "cli/transfer/loader.h"
#include "cli/transfer/progress.h"
#include "cli/transfer/transfer.h"
#include "engine/catalog/catalog.h"
#include "model/json/tree.h"

enum { SUFFIX_DIGITS = 8, STEM_MAX = PL_TABLE_NAME_MAX - (sizeof PL_CATALOG_INCOMPLETE - 1) - SUFFIX_DIGITS };

/*
 *     verify the backup ─▸ CREATE with keys and indexes ─▸ put the items ─▸ ALTER for the name and other settings
 *
 * So the items are neither throttled nor streamed, and the table can be dropped after a failure. Until the last step
 * it is named NAME.incomplete-restore-1a2b3c4d, so even a killed process leaves nothing that looks complete. The
 * random suffix keeps two restores from writing to one table.
 */
struct restore {
    const struct pl_transfer *transfer;
    struct pl_database *db;
    struct pl_backup_reader reader;
    const struct pl_backup_table *table;
    struct pl_progress_meter meter;
    uint64_t count;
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

static int find_id(struct restore *restore, const char *name, double *id)
{
    struct pl_reply_line reply;
    cJSON *description;
    int rc = pl_database_ask(restore->db, &reply, restore->why, "DESCRIBE %s", name);

    if (rc != 0)
        return rc;
    description = cJSON_ParseWithLength(reply.text.data, reply.text.len);
    if (description == NULL)
        return PL_ENOMEM;
    *id = cJSON_GetNumberValue(pl_json_get(description, "id"));
    cJSON_Delete(description);
    return 0;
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
    restore->count = 0;
    while (rc == 0 && (rc = pl_backup_reader_next_item(&restore->reader, restore->table->id, &row.item,
                                                       restore->why)) == 1)
        rc = pl_loader_add(&loader, &row, restore->why);
    if (rc == 0)
        rc = pl_loader_flush(&loader, restore->why);
    pl_loader_deinit(&loader);
    return rc;
}

static int complete_table(struct restore *restore, const char *definition)
{
    struct pl_reply_line reply;
    double id, renamed_id;
    int rc = find_id(restore, restore->staging, &id);

    if (rc != 0)
        return rc;
    rc = pl_database_ask(restore->db, &reply, restore->why, "ALTER %s %s", restore->staging, definition);
    /* After a failover the request is sent again, and the first one may have renamed the table. */
    if (rc == PL_ENOTABLE && find_id(restore, restore->transfer->new_name, &renamed_id) == 0 &&
        renamed_id == id)
        return 0;
    return rc == PL_EINUSE ? refuse_name(restore) : rc;
}

static int make_table(struct restore *restore, const char *bare, const char *complete)
{
    struct pl_reply_line reply;
    int rc = pl_database_ask(restore->db, &reply, restore->why, "CREATE %s %s", restore->staging, bare);

    if (rc != 0)
        return rc;
    rc = put_items(restore);
    if (rc == 0)
        rc = complete_table(restore, complete);
    if (rc != 0)
        drop_incomplete(restore, restore->staging);
    return rc;
}

static int make_table_in_place(struct restore *restore, const char *bare, const char *complete)
{
    int rc;

    pl_progress_note(
        "the server runs an older release, which cannot rename a table: restoring it again as %s",
        restore->transfer->new_name);
    pl_text_fill(restore->staging, sizeof restore->staging, restore->transfer->new_name);
    restore->why->text[0] = '\0';
    pl_backup_reader_close(&restore->reader);
    rc = pl_backup_reader_open(&restore->reader, restore->transfer->path, restore->why);
    if (rc == 0)
        rc = find_table(restore);
    return rc != 0 ? rc : make_table(restore, bare, complete);
}

static int restore_table(struct restore *restore)
{
    cJSON *definition = pl_table_to_json(restore->table->definition);
    char *complete = NULL, *bare;
    int rc;

    cJSON_DeleteItemFromObject(definition, "table");
    remove_functions(definition);
    pl_table_delete_fields(definition, PL_TABLE_FIELD_NOT_RESTORED);
    if (cJSON_AddStringToObject(definition, "table", restore->transfer->new_name) != NULL)
        complete = cJSON_PrintUnformatted(definition);
    remove_settings(definition);
    bare = cJSON_PrintUnformatted(definition);
    cJSON_Delete(definition);
    rc = complete == NULL || bare == NULL ? PL_ENOMEM : make_table(restore, bare, complete);
    if (rc == PL_EINVALID && strstr(restore->why->text, "a table cannot be renamed") != NULL)
        rc = make_table_in_place(restore, bare, complete);
    cJSON_free(complete);
    cJSON_free(bare);
    return rc;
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
        pl_progress_end(&restore.meter, restore.count, "to", transfer->new_name);
    pl_backup_reader_close(&restore.reader);
    return rc;
}
