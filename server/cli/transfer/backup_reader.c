/* SPDX-License-Identifier: MIT */
#include "cli/transfer/backup_reader.h"

#include "base/feature.h"
#include "cli/format/cancel.h"
#include "cli/format/s3_manifest.h"
#include "cli/transfer/progress.h"
#include "engine/shard/backup/backup.h"
#include "model/base64.h"
#include "model/json/tree.h"
#include "storage/disk/backup_block.h"
#include "storage/disk/datadir.h"
#include "storage/raft/state_transfer.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

enum { MANIFEST_BYTES_MAX = 256 << 20 };

/* ---- the manifest ----------------------------------------------------------------------------------- */

static int parse_tables(const cJSON *list, struct pl_backup_manifest *manifest)
{
    if (!cJSON_IsArray(list))
        return PL_ECORRUPT;
    manifest->tables = calloc((size_t)cJSON_GetArraySize(list) + 1, sizeof *manifest->tables);
    if (manifest->tables == NULL)
        return PL_ENOMEM;
    for (const cJSON *json = list->child; json != NULL; json = json->next) {
        struct pl_backup_table *table = &manifest->tables[manifest->table_count++];
        const cJSON *definition = pl_json_get(json, "definition");
        int rc =
            definition == NULL ? PL_ECORRUPT : pl_table_from_json(definition, true, &table->definition, NULL);

        if (rc != 0 || !pl_manifest_count(json, "id", &table->id) ||
            !pl_manifest_count(json, "items", &table->item_count))
            return rc == PL_ENOMEM ? rc : PL_ECORRUPT;
        for (const cJSON *migration = cJSON_GetArrayItem(pl_json_get(definition, "migrations"), 0);
             migration != NULL; migration = migration->next)
            table->is_migrating = pl_json_get(migration, "run") != NULL; /* the unfinished ones are last */
        manifest->needs_modules |= cJSON_IsTrue(pl_json_get(json, "has_module"));
        manifest->item_count += table->item_count;
    }
    return 0;
}

static int parse_features(const cJSON *list, pl_feature_set *features, struct pl_reason *why)
{
    if (!cJSON_IsArray(list))
        return PL_ECORRUPT;
    for (const cJSON *word = list->child; word != NULL; word = word->next) {
        if (!cJSON_IsString(word))
            return PL_ECORRUPT;
        if (pl_feature_find(pl_str(word->valuestring)) == 0)
            return pl_reason_set(
                why, PL_EFORMAT,
                "the backup uses the feature %s, which this version does not have: use a newer Perilune",
                word->valuestring);
        *features |= pl_feature_find(pl_str(word->valuestring));
    }
    return 0;
}

static int parse_format(const cJSON *json, struct pl_backup_manifest *out, struct pl_reason *why)
{
    if (!pl_manifest_count(json, "format", &out->format) || out->format == 0)
        return PL_ECORRUPT;
    if (out->format == PL_BACKUP_FORMAT)
        return 0;
    if (out->format == PL_BACKUP_FORMAT_FEATURES)
        return parse_features(pl_json_get(json, "features"), &out->features, why);
    return pl_reason_set(why, PL_EFORMAT,
                         "the backup has format %" PRIu64
                         ", and this version reads format %d or %d: use a newer Perilune",
                         out->format, PL_BACKUP_FORMAT, PL_BACKUP_FORMAT_FEATURES);
}

static int parse_contents(const cJSON *json, struct pl_backup_manifest *out)
{
    if (!pl_manifest_count(json, "at_ms", &out->at_ms) ||
        !pl_manifest_count(json, "partitions", &out->partition_count) ||
        __builtin_popcountll(out->partition_count) != 1 || out->partition_count > PL_DATADIR_PARTITIONS_MAX)
        return PL_ECORRUPT;
    if (!pl_manifest_count(json, "gap_after_ms", &out->gap_after_ms) || out->gap_after_ms > out->at_ms)
        out->gap_after_ms = out->at_ms;
    out->rebuilds_indexes = cJSON_IsTrue(pl_json_get(json, "rebuilds_indexes"));
    out->is_mixed = cJSON_IsTrue(pl_json_get(json, "mixed"));
    return parse_tables(pl_json_get(json, "tables"), out);
}

int pl_backup_manifest_parse(struct pl_bytes text, struct pl_backup_manifest *out, struct pl_reason *why)
{
    cJSON *json = cJSON_ParseWithLength(text.data, text.len);
    int rc = parse_format(json, out, why);

    if (rc == 0)
        rc = parse_contents(json, out);
    cJSON_Delete(json);
    return rc;
}

void pl_backup_manifest_deinit(struct pl_backup_manifest *manifest)
{
    for (size_t i = 0; i < manifest->table_count; i++)
        pl_table_unref(manifest->tables[i].definition);
    free(manifest->tables);
}

void pl_backup_manifest_warn(const struct pl_backup_manifest *manifest)
{
    if (manifest->is_mixed)
        pl_progress_note(
            "warning: the backup is not of one moment: its groups may lack different amounts of the "
            "latest writes, and so part of a transaction");
    if (manifest->rebuilds_indexes)
        pl_progress_note("the global indexes are rebuilt when the restored database is first served");
}

/* ---- opening ---------------------------------------------------------------------------------------- */

static int damaged(const struct pl_backup_reader *reader, const char *what, struct pl_reason *why)
{
    if (reader->db != NULL)
        return pl_reason_set(why, PL_ECORRUPT, "what the database sent is damaged: %s", what);
    return pl_reason_set(why, PL_ECORRUPT, "the backup in %s is damaged: %s", reader->folder, what);
}

static int begin(struct pl_backup_reader *reader, struct pl_reason *why)
{
    int rc = pl_buf_status(&reader->manifest_text);

    if (rc == 0)
        rc = pl_backup_manifest_parse(pl_buf_view(&reader->manifest_text), &reader->manifest, why);
    reader->chain = pl_backup_chain_begin(pl_buf_view(&reader->manifest_text));
    reader->items.done = true;
    return rc == PL_ECORRUPT ? damaged(reader, "its manifest cannot be read", why) : rc;
}

int pl_backup_reader_request(struct pl_backup_reader *reader, struct pl_database *db, const char *table,
                             struct pl_reason *why)
{
    struct pl_reply_line line;
    int rc = pl_database_ask(db, &line, why, "BACKUP %s", table);

    *reader = (struct pl_backup_reader){ .db = db };
    if (rc != 0)
        return rc == PL_ENOTABLE ? pl_reason_set(why, rc, "there is no table %s", table) : rc;
    pl_buf_append_bytes(&reader->manifest_text, line.text);
    rc = begin(reader, why);
    if (rc == 0 && table[0] != '\0' && reader->manifest.table_count != 1)
        return damaged(reader, "its manifest is not of one table", why);
    return rc;
}

int pl_backup_reader_open(struct pl_backup_reader *reader, const char *folder, struct pl_reason *why)
{
    char path[PATH_MAX];
    int rc = pl_path_format(path, why, "%s/" PL_BACKUP_MANIFEST, folder);

    *reader = (struct pl_backup_reader){ .folder = folder };
    if (rc == 0)
        rc = pl_file_read(path, MANIFEST_BYTES_MAX, &reader->manifest_text, why);
    if (rc == PL_ENOTFOUND)
        return pl_reason_set(why, rc, "%s holds no complete backup: there is no " PL_BACKUP_MANIFEST, folder);
    if (rc == 0)
        rc = begin(reader, why);
    if (rc == 0)
        rc = pl_path_format(path, why, "%s/" PL_BACKUP_BLOCKS, folder);
    if (rc != 0)
        return rc;
    reader->file = fopen(path, "re");
    return reader->file == NULL ? pl_file_failed("read", path, why) : 0;
}

void pl_backup_reader_close(struct pl_backup_reader *reader)
{
    if (reader->file != NULL)
        fclose(reader->file);
    pl_backup_manifest_deinit(&reader->manifest);
    pl_buf_deinit(&reader->manifest_text);
    pl_buf_deinit(&reader->block);
    pl_buf_deinit(&reader->modules);
}

/* ---- blocks ----------------------------------------------------------------------------------------- */

/* What is no block leaves too few bytes, and so fails the verification. */
static int receive_block(struct pl_backup_reader *reader, struct pl_reason *why)
{
    struct pl_reply_line line;
    int rc = pl_database_receive(reader->db, &line, why);

    if (rc == 0 && line.text.len > 2)
        (void)pl_base64_read(pl_bytes(line.text.data + 1, line.text.len - 2), &reader->block);
    return rc != 0 ? rc : pl_buf_status(&reader->block);
}

static int read_bytes(struct pl_backup_reader *reader, size_t len, struct pl_reason *why)
{
    char *to = pl_buf_reserve(&reader->block, len);

    if (to == NULL)
        return PL_ENOMEM;
    reader->block.len += len;
    if (fread(to, 1, len, reader->file) == len)
        return 0;
    return ferror(reader->file) ? pl_file_failed("read the backup in", reader->folder, why)
                                : damaged(reader, "it is cut short", why);
}

static int read_block(struct pl_backup_reader *reader, struct pl_reason *why)
{
    int rc = read_bytes(reader, PL_BACKUP_HEADER_BYTES, why);

    if (rc == 0 && pl_get_le32(reader->block.data) <= PL_BACKUP_BLOCK_BYTES_MAX)
        rc = read_bytes(reader, pl_get_le32(reader->block.data), why);
    return rc;
}

/* The id of the table whose items stand under `key`; 0: it is a record of another kind. */
static uint32_t table_of(struct pl_bytes key)
{
    return key.len > PL_KEY_PREFIX_BYTES && key.data[2] == PL_KIND_ITEM ? pl_get_be32(key.data + 3) : 0;
}

/* NULL also for a dropped table, whose items wait to be swept. */
static struct pl_backup_table *find_table(const struct pl_backup_manifest *manifest, uint32_t id)
{
    for (size_t i = 0; i < manifest->table_count; i++)
        if (manifest->tables[i].id == id)
            return &manifest->tables[i];
    return NULL;
}

/* Count the block's items, and keep its modules. */
static int survey_block(struct pl_backup_reader *reader)
{
    struct pl_bytes rest = reader->records, key, value, modules;
    struct pl_backup_table *table = NULL;
    struct pl_record_cursor cursor;
    struct pl_record_entry entry;
    uint32_t id = 0;
    int rc;

    while ((rc = pl_state_transfer_take_record(&rest, &key, &value)) == 1) {
        if (table_of(key) != id) {
            id = table_of(key);
            table = find_table(&reader->manifest, id);
        }
        if (id == 0 && pl_backup_find_modules(key, value, &modules))
            pl_buf_append_bytes(&reader->modules, modules);
        if (table != NULL && pl_record_open(value, &cursor) != 0)
            return PL_ECORRUPT;
        for (; table != NULL && pl_record_next(&cursor, &entry); reader->item_count++)
            table->seen_count++;
    }
    return rc;
}

static int compare_counts(const struct pl_backup_reader *reader, struct pl_reason *why)
{
    for (size_t i = 0; i < reader->manifest.table_count; i++) {
        const struct pl_backup_table *table = &reader->manifest.tables[i];
        struct pl_reason what;

        if (table->seen_count == table->item_count)
            continue;
        pl_reason_set(&what, 0, "%.*s has %" PRIu64 " items, and should have %" PRIu64,
                      (int)table->definition->name.len, table->definition->name.data, table->seen_count,
                      table->item_count);
        return damaged(reader, what.text, why);
    }
    return 0;
}

int pl_backup_reader_next_block(struct pl_backup_reader *reader, struct pl_reason *why)
{
    struct pl_reason what;
    int rc;

    if (reader->ended)
        return compare_counts(reader, why);
    reader->offset += reader->block.len;
    pl_buf_clear(&reader->block);
    rc = pl_cancel_check(why);
    if (rc == 0)
        rc = reader->db != NULL ? receive_block(reader, why) : read_block(reader, why);
    if (rc != 0)
        return rc;
    if (!pl_backup_block_verify(pl_buf_view(&reader->block), &reader->chain, &reader->records) ||
        survey_block(reader) != 0) {
        pl_reason_set(&what, 0, "%sthe block at byte %" PRIu64 " fails its checksum",
                      reader->offset == 0 ? "the manifest or " : "", reader->offset);
        return damaged(reader, what.text, why);
    }
    reader->ended = reader->records.len == 0;
    return pl_buf_status(&reader->modules) != 0 ? PL_ENOMEM : 1;
}

/* A slow consumer can need longer for one block than the server waits. A failure shows when the next block is read. */
static void show_life(struct pl_backup_reader *reader)
{
    enum { ALIVE_MS = 1000 };

    if (reader->db == NULL || pl_progress_now_ms() - reader->alive_ms < ALIVE_MS)
        return;
    reader->alive_ms = pl_progress_now_ms();
    pl_shell_client_nudge(&reader->db->client);
}

int pl_backup_reader_next_item(struct pl_backup_reader *reader, uint64_t table_id, struct pl_item *out,
                               struct pl_reason *why)
{
    struct pl_record_entry entry;
    struct pl_bytes key, value;

    show_life(reader);
    while (!pl_record_next(&reader->items, &entry)) {
        int rc = 1;

        if (pl_state_transfer_take_record(&reader->records, &key, &value) != 1)
            rc = pl_backup_reader_next_block(reader, why);
        else if (table_of(key) == table_id)
            (void)pl_record_open(value, &reader->items); /* survey_block() has opened it */
        if (rc != 1)
            return rc;
    }
    return pl_item_check(entry.item.bytes, out) == 0 ? 1 : damaged(reader, "an item cannot be read", why);
}

/* ---- whole folders ---------------------------------------------------------------------------------- */

int pl_backup_reader_verify(struct pl_backup_reader *reader, struct pl_reason *why)
{
    int rc;

    posix_fadvise(fileno(reader->file), 0, 0, POSIX_FADV_DONTNEED); /* read the disk, not the cache */
    while ((rc = pl_backup_reader_next_block(reader, why)) == 1)
        continue;
    return rc;
}

static bool has_file(const char *folder, const char *name)
{
    char path[PATH_MAX];

    return pl_path_format(path, NULL, "%s/%s", folder, name) == 0 && access(path, F_OK) == 0;
}

bool pl_backup_is_in(const char *folder)
{
    return !has_file(folder, "format") &&
           (has_file(folder, PL_BACKUP_MANIFEST) || has_file(folder, PL_BACKUP_BLOCKS));
}

int pl_backup_verify(const char *folder, struct pl_reason *why)
{
    struct pl_backup_reader reader;
    int rc = pl_backup_reader_open(&reader, folder, why);

    if (rc == 0)
        rc = pl_backup_reader_verify(&reader, why);
    pl_backup_reader_close(&reader);
    return rc;
}
