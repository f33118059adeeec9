/* SPDX-License-Identifier: MIT */
#include "base/timestamp.h"
#include "cli/format/formats.h"
#include "cli/format/json_lines.h"
#include "cli/format/output.h"
#include "cli/format/s3_manifest.h"

#include <inttypes.h>
#include <sys/stat.h>

enum { PART_ITEMS = 250000 };

/* Write the part, and append its line to `list`. */
static int write_part(const struct pl_write_job *job, const char *folder, struct pl_s3_part *part,
                      struct pl_buf *list, struct pl_reason *why)
{
    char path[PATH_MAX];
    int rc = pl_path_format(path, why, "%s/data/%s", folder, part->name);

    if (rc == 0)
        rc = pl_json_lines_write(job, path, PL_JSON_TYPED, PART_ITEMS, &part->item_count, why);
    if (rc == 0)
        rc = pl_s3_md5(path, part->md5, why);
    if (rc != 0)
        return rc;
    pl_buf_append_format(list,
                         "{\"itemCount\":%" PRIu64 ",\"md5Checksum\":\"%s\",\"dataFileS3Key\":\"data/%s\"}\n",
                         part->item_count, part->md5, part->name);
    return pl_buf_status(list);
}

static int write_parts(const struct pl_write_job *job, const char *folder, uint64_t *item_count,
                       struct pl_reason *why)
{
    struct pl_s3_part part = { .item_count = PART_ITEMS };
    struct pl_buf list = { 0 };
    char path[PATH_MAX];
    int rc = pl_path_format(path, why, "%s/data", folder);

    if (rc == 0 && mkdir(path, 0777) != 0)
        rc = pl_file_failed("create the folder", path, why);
    for (unsigned number = 1; rc == 0 && part.item_count == PART_ITEMS; number++) {
        snprintf(part.name, sizeof part.name, "%06u.json.gz", number);
        rc = write_part(job, folder, &part, &list, why);
        *item_count += part.item_count;
    }
    if (rc == 0)
        rc = pl_output_write_file(folder, PL_S3_FILES, pl_buf_view(&list), why);
    pl_buf_deinit(&list);
    return rc;
}

static int write_summary(const struct pl_write_job *job, const char *folder, uint64_t item_count,
                         struct pl_reason *why)
{
    char text[512], moment[PL_TIMESTAMP_BYTES];

    pl_timestamp_format(job->at_ms, moment);
    snprintf(text, sizeof text,
             "{\"version\":\"2020-06-30\",\"exportTime\":\"%s\",\"manifestFilesS3Key\":\"" PL_S3_FILES "\","
             "\"itemCount\":%" PRIu64 ",\"outputFormat\":\"DYNAMODB_JSON\",\"exportType\":\"FULL_EXPORT\"}\n",
             moment, item_count);
    return pl_output_write_file(folder, PL_S3_SUMMARY, pl_str(text), why);
}

int pl_s3_write(const struct pl_write_job *job, struct pl_reason *why)
{
    struct pl_new_folder folder;
    uint64_t item_count = 0;
    int rc = pl_new_folder_open(&folder, job->path, why);

    if (rc != 0)
        return rc;
    rc = write_parts(job, folder.staging, &item_count, why);
    if (rc == 0)
        rc = write_summary(job, folder.staging, item_count, why);
    return pl_new_folder_close(&folder, rc, PL_S3_SUMMARY, why);
}
