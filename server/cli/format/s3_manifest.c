/* SPDX-License-Identifier: MIT */
#include "cli/format/s3_manifest.h"

#include "base/timestamp.h"
#include "cli/format/cancel.h"
#include "model/json/tree.h"

#include <nettle/base64.h>
#include <nettle/md5.h>

bool pl_manifest_count(const cJSON *object, const char *name, uint64_t *out)
{
    const cJSON *number = pl_json_get(object, name);

    if (!cJSON_IsNumber(number) || number->valuedouble < 0 || number->valuedouble > 0x1p53)
        return false;
    *out = (uint64_t)number->valuedouble;
    return (double)*out == number->valuedouble;
}

/* A table that was deleted and created again has the same ARN, but another ID. */
static void name_source(const cJSON *summary, char out[PL_EXPORT_SOURCE_BYTES])
{
    const char *arn = pl_json_get_text(summary, "tableArn", ""),
               *id = pl_json_get_text(summary, "tableId", "");

    snprintf(out, PL_EXPORT_SOURCE_BYTES, "%.400s%s%.64s", arn, id[0] != '\0' ? " with the ID " : "", id);
}

int pl_s3_summary_parse(struct pl_bytes text, struct pl_s3_summary *out, struct pl_reason *why)
{
    cJSON *json = cJSON_ParseWithLength(text.data, text.len);
    const char *format = pl_json_get_text(json, "outputFormat", ""),
               *type = pl_json_get_text(json, "exportType", "FULL_EXPORT");
    int rc = 0;

    name_source(json, out->period.source);
    out->period.is_incremental = strcmp(type, "INCREMENTAL_EXPORT") == 0;
    out->period.from_ms = pl_timestamp_parse(pl_json_get_text(json, "exportFromTime", ""));
    out->period.to_ms = pl_timestamp_parse(
        pl_json_get_text(json, out->period.is_incremental ? "exportToTime" : "exportTime", ""));
    if (strcmp(format, "ION") == 0)
        rc = pl_reason_set(
            why, PL_EINVALID,
            "the export is in Amazon Ion, which is not supported: export the table as DYNAMODB_JSON");
    else if (strcmp(format, "DYNAMODB_JSON") != 0 || !pl_manifest_count(json, "itemCount", &out->item_count))
        rc = pl_reason_set(why, PL_EINVALID,
                           PL_S3_SUMMARY
                           ": expected JSON with an itemCount and the outputFormat DYNAMODB_JSON");
    else if (!out->period.is_incremental && strcmp(type, "FULL_EXPORT") != 0)
        rc = pl_reason_set(why, PL_EINVALID, PL_S3_SUMMARY ": the exportType %.40s is not supported", type);
    cJSON_Delete(json);
    return rc;
}

int pl_s3_part_parse(struct pl_bytes line, struct pl_s3_part *out, struct pl_reason *why)
{
    cJSON *json = cJSON_ParseWithLength(line.data, line.len);
    const char *key = pl_json_get_text(json, "dataFileS3Key", ""),
               *md5 = pl_json_get_text(json, "md5Checksum", "");
    const char *slash = strrchr(key, '/'), *name = slash != NULL ? slash + 1 : key;
    bool valid = name[0] != '\0' && strlen(name) < sizeof out->name && strlen(md5) == sizeof out->md5 - 1 &&
                 pl_manifest_count(json, "itemCount", &out->item_count);

    if (valid) {
        strcpy(out->name, name);
        strcpy(out->md5, md5);
    }
    cJSON_Delete(json);
    return valid ? 0
                 : pl_reason_set(why, PL_EINVALID,
                                 PL_S3_FILES
                                 ": expected dataFileS3Key, md5Checksum and itemCount on each line");
}

int pl_s3_md5(const char *path, char out[PL_S3_MD5_TEXT_BYTES], struct pl_reason *why)
{
    uint8_t chunk[64 << 10], digest[MD5_DIGEST_SIZE];
    FILE *file = fopen(path, "re");
    struct md5_ctx md5;
    int rc;

    if (file == NULL)
        return pl_file_failed("read", path, why);
    md5_init(&md5);
    for (size_t len; (rc = pl_cancel_check(why)) == 0 && (len = fread(chunk, 1, sizeof chunk, file)) > 0;)
        md5_update(&md5, len, chunk);
    if (ferror(file))
        rc = pl_file_failed("read", path, why);
    fclose(file);
    md5_digest(&md5, sizeof digest, digest);
    base64_encode_raw(out, sizeof digest, digest);
    out[PL_S3_MD5_TEXT_BYTES - 1] = '\0';
    return rc;
}
