/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_FORMAT_S3_MANIFEST_H
#define PL_CLI_FORMAT_S3_MANIFEST_H

#include "cli/format/file.h"
#include "cli/format/format.h"

/**
 * The manifests of DynamoDB's export to S3:
 *
 *     AWSDynamoDB/ID/manifest-summary.json   the kind of export, and how many items it has
 *     AWSDynamoDB/ID/manifest-files.json     a line for each part
 *     AWSDynamoDB/ID/data/PART.json.gz       of a full export
 *     AWSDynamoDB/data/PART.json.gz          of an incremental one
 */
#define PL_S3_SUMMARY "manifest-summary.json"
#define PL_S3_FILES   "manifest-files.json"

enum { PL_S3_MD5_TEXT_BYTES = 25 }; /* base64, with its NUL */

struct pl_s3_summary {
    struct pl_export_period period;
    uint64_t item_count;
};

struct pl_s3_part {
    char name[NAME_MAX + 1]; /* without folders: a manifest cannot point to files elsewhere */
    char md5[PL_S3_MD5_TEXT_BYTES];
    uint64_t item_count;
};

/* PL_EINVALID, with a sentence. */
int pl_s3_summary_parse(struct pl_bytes text, struct pl_s3_summary *out, struct pl_reason *why);
int pl_s3_part_parse(struct pl_bytes line, struct pl_s3_part *out, struct pl_reason *why);

/** The checksum of a file, as a manifest has it. */
int pl_s3_md5(const char *path, char out[PL_S3_MD5_TEXT_BYTES], struct pl_reason *why);

struct cJSON;
/** The member `name` of any manifest. False unless it is a whole number from 0 to 2^53. */
bool pl_manifest_count(const struct cJSON *object, const char *name, uint64_t *out);

#endif
