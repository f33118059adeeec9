/* SPDX-License-Identifier: MIT */
#include "format/input.h"
#include "format/json_lines.h"
#include "format/s3_manifest.h"

#include <dirent.h>
#include <inttypes.h>
#include <libgen.h>
#include <unistd.h>

enum { SUMMARY_BYTES_MAX = 1 << 20 };

struct reader {
    const struct pl_read_job *job;
    char folder[PATH_MAX]; /* of the manifests */
    struct pl_s3_summary summary;
    uint64_t listed_items;
    struct pl_reason *why;
};

/* ---- finding the export ----------------------------------------------------------------------------- */

static bool has(const char *folder, const char *name)
{
    char path[PATH_MAX];

    return pl_path_format(path, NULL, "%s/%s", folder, name) == 0 && access(path, F_OK) == 0;
}

/* How many of the folders in `parent` are exports. The last one becomes the reader's. */
static unsigned find_exports(struct reader *reader, const char *parent)
{
    DIR *dir = opendir(parent);
    char path[PATH_MAX];
    unsigned count = 0;

    if (dir == NULL)
        return 0;
    for (struct dirent *entry; (entry = readdir(dir)) != NULL;) {
        if (entry->d_name[0] == '.' || pl_path_format(path, NULL, "%s/%s", parent, entry->d_name) != 0 ||
            !has(path, PL_S3_SUMMARY))
            continue;
        strcpy(reader->folder, path);
        count++;
    }
    closedir(dir);
    return count;
}

/* People name the manifest, its folder, or the folder that they have copied the bucket to. */
static int find_folder(struct reader *reader, const char *given)
{
    char path[PATH_MAX];
    unsigned count;
    int rc =
        pl_path_format(path, reader->why, "%s%s", given, has(given, "AWSDynamoDB") ? "/AWSDynamoDB" : "");

    if (rc != 0)
        return rc;
    if (has(path, PL_S3_SUMMARY))
        return pl_path_format(reader->folder, reader->why, "%s", path);
    if (strcmp(basename(path), PL_S3_SUMMARY) == 0)
        return pl_path_format(reader->folder, reader->why, "%s", dirname(path));
    count = find_exports(reader, path);
    if (count == 0)
        return pl_reason_set(reader->why, PL_EINVALID,
                             "%s holds no export of DynamoDB: there is no " PL_S3_SUMMARY, given);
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
    uint64_t count;
    int rc =
        pl_json_lines_read(reader->job, path, reader->summary.incremental ? PL_LINES_CHANGES : PL_LINES_TYPED,
                           &count, reader->why);

    if (rc == 0 && count != part->item_count)
        return pl_reason_set(reader->why, PL_ECORRUPT,
                             "%s has %" PRIu64 " rows, and the manifest lists %" PRIu64, path, count,
                             part->item_count);
    return rc;
}

static int visit_part(struct reader *reader, struct pl_bytes line, part_fn visit)
{
    const char *data = reader->summary.incremental && !has(reader->folder, "data") ? "../data" : "data";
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
    rc = pl_input_open(&list, path, NULL, false, reader->why);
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
        rc = visit_parts(&reader, verify_part);
    if (rc == 0 && reader.listed_items != reader.summary.item_count)
        return pl_reason_set(why, PL_ECORRUPT,
                             PL_S3_FILES " lists %" PRIu64 " items, and " PL_S3_SUMMARY " %" PRIu64
                                         ": copy both again",
                             reader.listed_items, reader.summary.item_count);
    return rc != 0 ? rc : visit_parts(&reader, read_part);
}
