/* SPDX-License-Identifier: MIT */
#include "transfer/backup_reader.h"
#include "transfer/loader.h"
#include "transfer/progress.h"
#include "transfer/transfer.h"

#include <cjson/cJSON.h>

/*
 *     verify the backup ─▸ CREATE with keys and indexes ─▸ put the items ─▸ ALTER for all other settings
 *
 * So the items are neither throttled nor streamed, and the table can be dropped after a failure.
 */
struct restore {
    const struct pl_transfer *transfer;
    struct pl_database *db;
    struct pl_backup_reader reader;
    const struct pl_backup_table *table;
    struct pl_progress_meter meter;
    uint64_t count;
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
    if (member == NULL)
        return;
    pl_progress_note("left out, because only a Lua module can define it: %s%s", kind, member->string);
    cJSON_Delete(cJSON_DetachItemViaPointer(parent, member));
}

static void remove_functions(cJSON *definition)
{
    static const char *const members[] = { "before_write", "conditions", "triggers" };
    cJSON *indexes = cJSON_GetObjectItem(definition, "indexes");

    for (size_t i = 0; i < sizeof members / sizeof members[0]; i++)
        leave_out(definition, cJSON_GetObjectItem(definition, members[i]), "");
    for (cJSON *index = cJSON_GetArrayItem(indexes, 0), *next; index != NULL; index = next) {
        next = index->next;
        if (cJSON_IsObject(cJSON_GetObjectItem(index, "project")))
            leave_out(indexes, index, "the index ");
    }
}

static void remove_settings(cJSON *definition)
{
    static const char *const members[] = { "ttl", "stream", "throughput", "deletion_protection", "dynamodb" };
    cJSON *indexes = cJSON_GetObjectItem(definition, "indexes");

    for (size_t i = 0; i < sizeof members / sizeof members[0]; i++)
        cJSON_DeleteItemFromObject(definition, members[i]);
    for (cJSON *index = cJSON_GetArrayItem(indexes, 0); index != NULL; index = index->next)
        cJSON_DeleteItemFromObject(index, "throughput");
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
        .db = restore->db, .table = restore->transfer->new_name, .done = row_done, .state = restore
    };
    struct pl_row row = { .kind = PL_ROW_PUT, .file = "" };
    int rc = 0;

    while (rc == 0 && (rc = pl_backup_reader_next_item(&restore->reader, restore->table->id, &row.item,
                                                       restore->why)) == 1)
        rc = pl_loader_add(&loader, &row, restore->why);
    if (rc == 0)
        rc = pl_loader_flush(&loader, restore->why);
    pl_loader_deinit(&loader);
    return rc;
}

static int make_table(struct restore *restore, const char *bare, const char *complete)
{
    const char *name = restore->transfer->new_name;
    struct pl_reply_line reply;
    struct pl_reason ignored;
    int rc = pl_database_ask(restore->db, &reply, restore->why, "CREATE %s %s", name, bare);

    if (rc == PL_EINUSE)
        return pl_reason_set(restore->why, rc,
                             "there is a table %s already: give the restored one another name with --as",
                             name);
    if (rc != 0)
        return rc;
    rc = put_items(restore);
    if (rc == 0 && strcmp(bare, complete) != 0)
        rc = pl_database_ask(restore->db, &reply, restore->why, "ALTER %s %s", name, complete);
    if (rc != 0 && pl_database_ask(restore->db, &reply, &ignored, "DROP %s", name) != 0)
        pl_progress_note("the table %s is incomplete, and could not be dropped: DROP it before you try again",
                         name);
    return rc;
}

static int restore_table(struct restore *restore)
{
    cJSON *definition = pl_table_to_json(restore->table->definition);
    char *complete, *bare;
    int rc;

    cJSON_DeleteItemFromObject(definition, "table");
    remove_functions(definition);
    complete = cJSON_PrintUnformatted(definition);
    remove_settings(definition);
    bare = cJSON_PrintUnformatted(definition);
    cJSON_Delete(definition);
    restore->meter = pl_progress_begin("restored", restore->table->item_count);
    rc = complete == NULL || bare == NULL ? PL_ENOMEM : make_table(restore, bare, complete);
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
    if (rc == 0)
        rc = restore_table(&restore);
    if (rc == 0)
        pl_progress_end(&restore.meter, restore.count, "to", transfer->new_name);
    pl_backup_reader_close(&restore.reader);
    return rc;
}
