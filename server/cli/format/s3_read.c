/* SPDX-License-Identifier: MIT */
#include "cli/format/formats.h"
#include "cli/format/json_lines.h"
#include "cli/format/s3_manifest.h"

#include <inttypes.h>
#include <libgen.h>

enum { SUMMARY_BYTES_MAX = 1 << 20 };

struct reader {
    const struct pl_read_job *job;
    char folder[PATH_MAX]; /* of the manifests */
    struct pl_s3_summary summary;
    uint64_t listed_items;
    struct pl_reason *why;
};

/* ---- finding the export ----------------------------------------------------------------------------- */

bool pl_s3_detect(const char *folder)
{
    char found[PATH_MAX];

    return pl_folder_has(folder, "AWSDynamoDB") || pl_folder_has(folder, PL_S3_SUMMARY) ||
           pl_folder_search(folder, PL_S3_SUMMARY, found) > 0;
}

/* People name the manifest, its folder, or the folder that they have copied the bucket to. */
static int find_folder(struct reader *reader, const char *given)
{
    char path[PATH_MAX];
    unsigned count;
    int rc = pl_path_format(path, reader->why, "%s%s", given,
                            pl_folder_has(given, "AWSDynamoDB") ? "/AWSDynamoDB" : "");

    if (rc != 0)
        return rc;
    if (pl_folder_has(path, PL_S3_SUMMARY))
        return pl_path_format(reader->folder, reader->why, "%s", path);
    if (strcmp(basename(path), PL_S3_SUMMARY) == 0)
        return pl_path_format(reader->folder, reader->why, "%s", dirname(path));
    count = pl_folder_search(path, PL_S3_SUMMARY, reader->folder);
    if (count == 0)
        return pl_reason_set(reader->why, PL_EINVALID,
                             "%s is neither an S3 export nor a dynamodump folder: there is no " PL_S3_SUMMARY,
                             given);
    if (count > 1)
        return pl_reason_set(reader->why, PL_EINVALID,
                             "%s holds %u exports: import their folders one by one, the oldest first", path,
                             count);
    return 0;
}

static int read_summary(struct reader *reader)
{
    struct pl_buf text = { 0 };
    char path[PATH_MAX];
    int rc = pl_path_format(path, reader->why, "%s/" PL_S3_SUMMARY, reader->folder);

    if (rc == 0)
        rc = pl_file_read(path, SUMMARY_BYTES_MAX, &text, reader->why);
    if (rc == 0)
        rc = pl_s3_summary_parse(pl_buf_view(&text), &reader->summary, reader->why);
    pl_buf_deinit(&text);
    return rc;
}

/* ---- its parts -------------------------------------------------------------------------------------- */

typedef int (*part_fn)(struct reader *reader, const struct pl_s3_part *part, const char *path);

static int verify_part(struct reader *reader, const struct pl_s3_part *part, const char *path)
{
    char md5[PL_S3_MD5_TEXT_BYTES];
    int rc = pl_s3_md5(path, md5, reader->why);

    reader->listed_items += part->item_count;
    if (rc == 0 && strcmp(md5, part->md5) != 0)
        return pl_reason_set(reader->why, PL_ECORRUPT,
                             "%s does not have the checksum that the manifest lists: copy it again", path);
    return rc;
}

static int read_part(struct reader *reader, const struct pl_s3_part *part, const char *path)
{
    struct pl_input input;
    struct pl_json_rows rows = { .job = reader->job,
                                 .input = &input,
                                 .are_changes = reader->summary.period.is_incremental };
    int rc = pl_input_open(&input, path, reader->job->options.encoding, reader->why);

    if (rc == 0)
        rc = pl_json_lines_read(&rows, reader->why);
    pl_input_close(&input);
    pl_json_rows_deinit(&rows);
    if (rc == 0 && rows.count != part->item_count)
        return pl_reason_set(reader->why, PL_ECORRUPT,
                             "%s has %" PRIu64 " rows, and the manifest lists %" PRIu64, path, rows.count,
                             part->item_count);
    return rc;
}

static int visit_part(struct reader *reader, struct pl_bytes line, part_fn visit)
{
    const char *data =
        reader->summary.period.is_incremental && !pl_folder_has(reader->folder, "data") ? "../data" : "data";
    struct pl_s3_part part;
    char path[PATH_MAX];
    int rc = pl_s3_part_parse(line, &part, reader->why);

    if (rc == 0)
        rc = pl_path_format(path, reader->why, "%s/%s/%s", reader->folder, data, part.name);
    return rc != 0 ? rc : visit(reader, &part, path);
}

static int visit_parts(struct reader *reader, part_fn visit)
{
    struct pl_input list;
    struct pl_bytes line;
    char path[PATH_MAX];
    int rc = pl_path_format(path, reader->why, "%s/" PL_S3_FILES, reader->folder);

    if (rc != 0)
        return rc;
    rc = pl_input_open(&list, path, NULL, reader->why);
    while (rc >= 0 && (rc = pl_input_next(&list, &line, reader->why)) == 1)
        if (pl_input_without_line_end(line).len > 0)
            rc = visit_part(reader, line, visit);
    pl_input_close(&list);
    return rc;
}

int pl_s3_read(const struct pl_read_job *job, struct pl_reason *why)
{
    struct reader reader = { .job = job, .why = why };
    int rc = find_folder(&reader, job->path);

    if (rc == 0)
        rc = read_summary(&reader);
    if (rc == 0)
        rc = job->period(job->state, &reader.summary.period, why);
    if (rc == 0)
        rc = visit_parts(&reader, verify_part);
    if (rc == 0 && reader.listed_items != reader.summary.item_count)
        return pl_reason_set(why, PL_ECORRUPT,
                             PL_S3_FILES " lists %" PRIu64 " items, and " PL_S3_SUMMARY " %" PRIu64
                                         ": copy both again",
                             reader.listed_items, reader.summary.item_count);
    return rc != 0 ? rc : visit_parts(&reader, read_part);
}
