/* SPDX-License-Identifier: MIT */
#include "cli/format/formats.h"
#include "cli/format/gunzip.h"
#include "cli/format/json_lines.h"
#include "cli/format/json_scan.h"
#include "cli/format/s3_manifest.h"

/* The content counts more than the name: JSON lines are found under any name, and a CSV title may begin with a bracket. */
static bool looks_like_json(const char *path, struct pl_bytes start)
{
    struct pl_bytes first = pl_json_skip_space(start), second;

    if (first.len == 0 || pl_path_has_extension(path, ".json") || pl_path_has_extension(path, ".jsonl") ||
        pl_path_has_extension(path, ".ndjson"))
        return true;
    second = pl_json_skip_space(pl_bytes(first.data + 1, first.len - 1));
    if (first.data[0] == '{')
        return pl_json_begins_with(second, '"') ||
               !(pl_path_has_extension(path, ".csv") || pl_path_has_extension(path, ".tsv"));
    return first.data[0] == '[' && (second.len == 0 || strchr("{[]\"", second.data[0]) != NULL);
}

/* The column list of an INSERT statement could pass for a CSV header. */
static bool looks_like_sql(const char *path, struct pl_bytes start)
{
    static const char *const beginnings[] = { "-- MySQL dump",       "-- MariaDB dump", "--\n-- PostgreSQL",
                                              "PRAGMA foreign_keys", "CREATE TABLE ",   "INSERT INTO " };

    for (size_t i = 0; i < sizeof beginnings / sizeof beginnings[0]; i++)
        if (pl_bytes_has_prefix(start, pl_str(beginnings[i])))
            return true;
    return pl_path_has_extension(path, ".sql") && !looks_like_json(path, start);
}

static bool is_csv_file(const struct pl_read_job *job, struct pl_bytes start)
{
    if (job->format != PL_FORMAT_DETECT)
        return job->format == PL_FORMAT_CSV;
    return !looks_like_json(job->path, start) &&
           (pl_path_has_extension(job->path, ".csv") || pl_path_has_extension(job->path, ".tsv") ||
            !pl_json_lines_find_preamble(job->table, start).precedes_row);
}

/* No export begins like this, because it sorts "file" before "line". */
static bool looks_like_rejected_rows(struct pl_bytes start)
{
    return pl_bytes_has_prefix(start, pl_str("{\"line\":")) &&
           pl_json_scan_find(start, pl_str("reason")).len > 0 &&
           pl_json_scan_find(start, pl_str("file")).len > 0 &&
           pl_json_scan_find(start, pl_str("row")).len > 0;
}

static int check_content(const struct pl_read_job *job, const struct pl_input *input, struct pl_reason *why)
{
    if (looks_like_sql(job->path, pl_input_buffered(input)))
        return pl_reason_set(why, PL_EINVALID, "%s is an SQL script: export the table as CSV with a header",
                             input->name);
    if (looks_like_rejected_rows(pl_input_buffered(input)))
        return pl_reason_set(
            why, PL_EINVALID,
            "%s is a list of rejected rows. Extract them first: jq -rs '.[0].header // empty, "
            ".[].row'. To import the list itself, add --format json",
            input->name);
    return 0;
}

static int read_file(const struct pl_read_job *job, struct pl_reason *why)
{
    struct pl_input input;
    int rc = pl_input_open(&input, job->path, job->options.encoding, why);

    if (rc == 0 && input.is_pipe)
        pl_gunzip_report_pauses(input.file, job->pause, job->state);
    if (rc == 0 && job->format == PL_FORMAT_DETECT)
        rc = check_content(job, &input, why);
    if (rc == 0)
        rc = is_csv_file(job, pl_input_buffered(&input)) ? pl_csv_read(job, &input, why)
                                                         : pl_json_file_read(job, &input, true, why);
    pl_input_close(&input);
    return rc;
}

int pl_format_read(const struct pl_read_job *job, struct pl_reason *why)
{
    if (job->format == PL_FORMAT_S3)
        return pl_s3_read(job, why);
    if (job->path == NULL || job->format == PL_FORMAT_CSV)
        return read_file(job, why);
    if (!pl_s3_detect(job->path) && pl_dynamodump_detect(job->path))
        return pl_dynamodump_read(job, why);
    if (pl_folder_has(job->path, ".") || strcmp(basename(job->path), PL_S3_SUMMARY) == 0)
        return pl_s3_read(job, why);
    return read_file(job, why);
}

static int write_by_extension(const struct pl_write_job *job, struct pl_reason *why)
{
    static const char *const unsupported[] = { ".xlsx", ".xls", ".ods", ".parquet", ".ion",
                                               ".xml",  ".zip", ".zst", ".xz",      ".bz2" };

    if (pl_path_has_extension(job->path, ".csv"))
        return pl_csv_write(job, ',', why);
    if (pl_path_has_extension(job->path, ".tsv"))
        return pl_csv_write(job, '\t', why);
    for (size_t i = 0; i < sizeof unsupported / sizeof unsupported[0]; i++)
        if (pl_path_has_extension(job->path, unsupported[i]))
            return pl_reason_set(
                why, PL_EINVALID,
                "cannot write %s files: use a name with .csv, .tsv or .jsonl, or add --format",
                unsupported[i]);
    return pl_json_lines_write(job, job->path, PL_JSON_PLAIN, UINT64_MAX, &(uint64_t){ 0 }, why);
}

int pl_format_write(const struct pl_write_job *job, struct pl_reason *why)
{
    switch (job->format) {
    case PL_FORMAT_DETECT:
        return write_by_extension(job, why);
    case PL_FORMAT_CSV:
        return pl_csv_write(job, ',', why);
    case PL_FORMAT_S3:
        return pl_s3_write(job, why);
    default:
        return pl_json_lines_write(job, job->path,
                                   job->format == PL_FORMAT_JSON ? PL_JSON_PLAIN : PL_JSON_TYPED, UINT64_MAX,
                                   &(uint64_t){ 0 }, why);
    }
}

static struct pl_bytes similar_key(const struct pl_key_schema *keys, struct pl_bytes name)
{
    for (int k = 0; k < keys->partition_count + keys->sort_count; k++) {
        const struct pl_key_attribute *key =
            k < keys->partition_count ? &keys->partition[k] : &keys->sort[k - keys->partition_count];

        if (pl_name_equal_ignoring_case(key->name, name))
            return key->name;
    }
    return pl_str("");
}

static struct pl_bytes similar_searched_name(const struct pl_index *index, struct pl_bytes name)
{
    for (uint8_t i = 0; i < index->text->filter_count; i++)
        if (pl_name_equal_ignoring_case(index->text->filters[i].name, name))
            return index->text->filters[i].name;
    for (uint8_t i = 0; i < index->text->fields.count; i++)
        if (pl_name_equal_ignoring_case(index->text->fields.list[i].name, name))
            return index->text->fields.list[i].name;
    return similar_key(&index->keys, name);
}

enum pl_type pl_format_searched_type(const struct pl_table *table, struct pl_bytes name, bool *is_text)
{
    *is_text = false;
    for (uint32_t i = 0; i < table->text_index_count; i++) {
        const struct pl_text_fields *fields = &table->text_indexes[i].text->fields;
        const struct pl_key_attribute *key = pl_index_find_attribute(&table->text_indexes[i], name);

        if (key != NULL) {
            *is_text = false;
            return key->type;
        }
        for (uint8_t k = 0; k < fields->count; k++)
            *is_text |= pl_bytes_equal(fields->list[k].name, name);
    }
    return *is_text ? PL_TYPE_S : 0;
}

bool pl_format_is_defined_name(const struct pl_table *table, struct pl_bytes name)
{
    return pl_table_find_key(table, name) != NULL || pl_bytes_equal(table->ttl_attribute, name) ||
           pl_declared_types_find(table->attributes, name) != NULL;
}

struct pl_bytes pl_format_similar_name(const struct pl_table *table, struct pl_bytes name)
{
    struct pl_bytes found = pl_str("");
    bool is_text;

    if (name.len > 0 && pl_name_equal_ignoring_case(table->ttl_attribute, name))
        found = table->ttl_attribute;
    /* A function may compute its index's key from the attribute as it is spelled. */
    for (uint32_t i = 0; i < table->index_count && found.len == 0; i++)
        if (table->indexes[i].projection != PL_PROJECT_FUNCTION)
            found = similar_key(&table->indexes[i].keys, name);
    for (uint32_t i = 0; i < table->attributes.count && found.len == 0; i++)
        if (pl_name_equal_ignoring_case(table->attributes.all[i].name, name))
            found = table->attributes.all[i].name;
    for (uint32_t i = 0; i < table->text_index_count && found.len == 0; i++)
        found = similar_searched_name(&table->text_indexes[i], name);
    return found.len == 0 || pl_format_is_defined_name(table, name) ||
                   pl_format_searched_type(table, name, &is_text) != 0
               ? pl_str("")
               : found;
}
