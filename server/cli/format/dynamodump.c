/* SPDX-License-Identifier: MIT */
#include "cli/format/formats.h"

#include <dirent.h>
#include <stdlib.h>

/*
 * The folders that dynamodump writes:
 *
 *     dump/TABLE/schema.json
 *     dump/TABLE/data/0001.json    the reply to one Scan request
 */
#define SCHEMA "schema.json"

bool pl_dynamodump_detect(const char *folder)
{
    char table[PATH_MAX];

    return pl_folder_has(folder, SCHEMA) || pl_folder_search(folder, SCHEMA, table) > 0;
}

static int find_table(const struct pl_read_job *job, char out[PATH_MAX], struct pl_reason *why)
{
    struct pl_bytes name = job->options.source != NULL ? pl_str(job->options.source) : job->table->name;
    int rc;

    if (pl_folder_has(job->path, SCHEMA))
        return pl_path_format(out, why, "%s", job->path);
    rc = pl_path_format(out, why, "%s/%.*s", job->path, (int)name.len, name.data);
    if (rc != 0 || pl_folder_has(out, SCHEMA) ||
        (job->options.source == NULL && pl_folder_search(job->path, SCHEMA, out) == 1))
        return rc;
    return pl_reason_set(why, PL_EINVALID, "%s has no table %.*s: choose one of its folders with --source",
                         job->path, (int)name.len, name.data);
}

static int is_page(const struct dirent *entry)
{
    return entry->d_name[0] != '.' && pl_path_has_extension(entry->d_name, ".json");
}

static int read_page(struct pl_read_job job, const char *folder, const char *name, bool is_last,
                     struct pl_reason *why)
{
    struct pl_input input;
    char path[PATH_MAX];
    int rc = pl_path_format(path, why, "%s/%s", folder, name);

    if (rc != 0)
        return rc;
    job.options.source = "Items";
    rc = pl_input_open(&input, path, job.options.encoding, why);
    if (rc == 0)
        rc = pl_json_file_read(&job, &input, is_last, why);
    pl_input_close(&input);
    return rc;
}

static int read_pages(const struct pl_read_job *job, const char *folder, struct pl_reason *why)
{
    struct dirent **pages;
    int count = scandir(folder, &pages, is_page, versionsort), rc = 0;

    if (count < 0)
        return pl_file_failed("read", folder, why);
    for (int i = 0; i < count && rc == 0; i++)
        if (strtol(pages[i]->d_name, NULL, 10) > i + 1)
            rc = pl_reason_set(why, PL_ECORRUPT, "%s/%04d.json is missing: copy the dump again", folder,
                               i + 1);
    for (int i = 0; i < count; i++) {
        if (rc == 0)
            rc = read_page(*job, folder, pages[i]->d_name, i + 1 == count, why);
        free(pages[i]);
    }
    free(pages);
    return rc;
}

int pl_dynamodump_read(const struct pl_read_job *job, struct pl_reason *why)
{
    char table[PATH_MAX], data[PATH_MAX];
    int rc = find_table(job, table, why);

    if (rc == 0)
        rc = pl_path_format(data, why, "%s/data", table);
    return rc != 0 ? rc : read_pages(job, data, why);
}
