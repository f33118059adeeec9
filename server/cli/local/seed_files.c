/* SPDX-License-Identifier: MIT */
#include "cli/local/seed_files.h"

#include "cli/format/file.h"
#include "cli/format/format.h"
#include "cli/local/seed_tables.h"
#include "model/json/json.h"

#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

enum { DEFINITION_BYTES_MAX = 64 << 20 };

struct file {
    char path[PATH_MAX];
    enum pl_seed_kind kind;
    cJSON *model;          /* of PL_SEED_MODEL */
    uint64_t mistake_line; /* where it stops being JSON; 0: it is JSON, or was not parsed */
};

/* ---- tables ----------------------------------------------------------------------------------------- */

static uint64_t line_of(const char *text, const char *at)
{
    uint64_t line = 1;

    for (; text < at; text++)
        line += *text == '\n';
    return line;
}

/* A file that does not parse as one value may still have an item on each line. */
static int read_tables(struct pl_seed *seed, struct file *file, struct pl_reason *why)
{
    struct pl_buf text = { 0 };
    const char *end = NULL;
    cJSON *json = NULL;
    int rc;

    if ((!pl_path_has_extension(file->path, ".json") && !pl_path_has_extension(file->path, ".template")) ||
        pl_folder_has(file->path, "."))
        return 0;
    rc = pl_file_read(file->path, DEFINITION_BYTES_MAX, &text, why);
    pl_buf_append_byte(&text, '\0');
    if (rc == 0)
        rc = pl_buf_status(&text);
    if (rc == 0)
        json = cJSON_ParseWithOpts(text.data, &end, true);
    if (json == NULL && end != NULL)
        file->mistake_line = line_of(text.data, end);
    pl_buf_deinit(&text);
    file->kind = pl_seed_tables_detect(json);
    if (rc == 0)
        rc = pl_seed_tables_add(seed, json, file->path, why);
    if (file->kind == PL_SEED_MODEL)
        file->model = json;
    else
        cJSON_Delete(json);
    return rc == PL_ELIMIT ? 0 : rc;
}

/* ---- items ------------------------------------------------------------------------------------------ */

struct loader {
    struct pl_seed *seed;
    const struct pl_table *table;
    struct pl_buf body;
};

static int add_row(void *state, const struct pl_row *row, struct pl_reason *why)
{
    struct loader *loader = state;
    struct pl_buf *body = &loader->body;
    bool is_put = row->kind == PL_ROW_PUT;
    char place[PATH_MAX + 32];

    snprintf(place, sizeof place, "%s:%" PRIu64, row->file, row->line);
    if (row->kind == PL_ROW_REJECTED)
        return pl_reason_set(why, PL_ECONFIG, "%s: %s", place, row->reason);
    pl_buf_clear(body);
    pl_buf_append_bytes(body, pl_str("{\"TableName\":"));
    pl_json_write_string(body, loader->table->name);
    pl_buf_append_bytes(body, pl_str(is_put ? ",\"Item\":" : ",\"Key\":"));
    pl_json_write_item(body, PL_JSON_TYPED, row->item);
    pl_buf_append_byte(body, '}');
    if (pl_buf_status(body) != 0)
        return PL_ENOMEM;
    return pl_seed_add(loader->seed, is_put ? PL_SEED_PUT_ITEM : PL_SEED_DELETE_ITEM, pl_buf_view(body),
                       place);
}

static int accept_period(void *state, const struct pl_export_period *period, struct pl_reason *why)
{
    (void)state, (void)period, (void)why;
    return 0;
}

/* The notes are about how a file is read, and recommend flags of `import`. A dry run of that command shows them. */
static void ignore_note(const char *format, ...)
{
    (void)format;
}

static int read_items(struct pl_seed *seed, const char *path, const struct pl_table *table,
                      const char *source, struct pl_reason *why)
{
    struct loader loader = { .seed = seed, .table = table };
    struct pl_read_job job = { .path = path,
                               .table = table,
                               .options.source = source,
                               .row = add_row,
                               .period = accept_period,
                               .note = ignore_note,
                               .state = &loader };
    int rc = pl_format_read(&job, why);

    pl_buf_deinit(&loader.body);
    return rc;
}

static int read_model_items(struct pl_seed *seed, const struct file *file, const struct pl_tables *tables,
                            struct pl_reason *why)
{
    int rc = 0;

    for (const cJSON *table = pl_json_get(file->model, "DataModel")->child; table != NULL && rc == 0;
         table = table->next) {
        const char *name = pl_json_get_text(table, "TableName", "");
        const struct pl_table *found = pl_tables_find(tables, pl_str(name));

        rc = found == NULL ? pl_reason_set(why, PL_ECONFIG, "%s: there is no table %s", file->path, name)
                           : read_items(seed, file->path, found, name, why);
    }
    return rc;
}

/* Names of tables may have dots, so the longest match counts: Users.2.csv is for Users.2 if that exists, else for Users. */
static const struct pl_table *table_of(const char *path, const struct pl_tables *tables)
{
    const char *name = basename(path);

    for (const char *end = name + strlen(name); end != NULL; end = memrchr(name, '.', (size_t)(end - name))) {
        const struct pl_table *table = pl_tables_find(tables, pl_bytes(name, (size_t)(end - name)));

        if (table != NULL)
            return table;
    }
    return NULL;
}

static int read_file_items(struct pl_seed *seed, const struct file *file, const struct pl_tables *tables,
                           struct pl_reason *why)
{
    const struct pl_table *table = table_of(file->path, tables);

    if (file->kind != PL_SEED_NO_TABLES)
        return file->kind == PL_SEED_MODEL ? read_model_items(seed, file, tables, why) : 0;
    if (table != NULL)
        return read_items(seed, file->path, table, NULL, why);
    if (file->mistake_line != 0)
        return pl_reason_set(why, PL_ECONFIG,
                             "%s:%" PRIu64
                             ": this is not valid JSON, and the file is not named after a table",
                             file->path, file->mistake_line);
    return pl_reason_set(
        why, PL_ECONFIG,
        "%s defines no table in JSON, and is not named after one, such as TABLE.csv or TABLE.jsonl",
        file->path);
}

/* ---- the files -------------------------------------------------------------------------------------- */

static int read_all(struct pl_seed *seed, struct file *files, size_t count, struct pl_local_session *session,
                    struct pl_reason *why)
{
    struct pl_tables *tables;
    int rc = 0;

    for (size_t i = 0; i < count && rc == 0; i++)
        rc = read_tables(seed, &files[i], why);
    if (rc == 0)
        rc = pl_seed_try(seed, session, why);
    tables = pl_node_tables(pl_attachment_node(session->attachment));
    /* A definition with a syntax error comes first, because it is why other files have no table. */
    for (size_t i = 0; i < count && rc == 0; i++)
        if (files[i].mistake_line != 0 && table_of(files[i].path, tables) == NULL)
            rc = read_file_items(seed, &files[i], tables, why);
    for (size_t i = 0; i < count && rc == 0; i++)
        rc = read_file_items(seed, &files[i], tables, why);
    pl_tables_unref(tables);
    return rc != 0 ? rc : pl_seed_try(seed, session, why);
}

static bool is_skipped(const char *name)
{
    return name[0] == '.' || pl_path_has_extension(name, ".md");
}

int pl_seed_files_read(struct pl_seed *seed, const char *path, struct pl_local_session *session,
                       struct pl_reason *why)
{
    struct pl_disk disk = pl_disk_system();
    struct pl_names names = { 0 };
    bool is_folder = pl_folder_has(path, ".");
    int rc = is_folder                 ? pl_disk_list(&disk, path, &names, why)
             : access(path, R_OK) == 0 ? 0
                                       : pl_file_failed("read", path, why);
    struct file *files = calloc(names.count + 1, sizeof *files);
    size_t count = 0;

    if (files == NULL)
        rc = PL_ENOMEM;
    if (rc == 0 && !is_folder)
        rc = pl_path_format(files[count++].path, why, "%s", path);
    for (size_t i = 0; i < names.count && rc == 0; i++)
        if (!is_skipped(names.names[i]))
            rc = pl_path_format(files[count++].path, why, "%s/%s", path, names.names[i]);
    if (rc == 0)
        rc = read_all(seed, files, count, session, why);
    for (size_t i = 0; i < count; i++)
        cJSON_Delete(files[i].model);
    free(files);
    pl_names_deinit(&names);
    return rc == 0 || rc == PL_ENOMEM || rc == PL_EFULL ? rc : PL_ECONFIG;
}
