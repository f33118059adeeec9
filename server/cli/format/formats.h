/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_FORMAT_FORMATS_H
#define PL_CLI_FORMAT_FORMATS_H

#include "cli/format/format.h"
#include "cli/format/input.h"

/** The readers and writers that format.c chooses from. They return what pl_format_read() and pl_format_write() do. */

/** Reads the open `input` twice, so that an ambiguous file is refused before its first row is passed on. */
int pl_csv_read(const struct pl_read_job *job, struct pl_input *input, struct pl_reason *why);
/** Keeps the items in a temporary file until all columns are known. */
int pl_csv_write(const struct pl_write_job *job, char delimiter, struct pl_reason *why);

/** Reads JSON lines or JSON documents from the open `input`. `is_last`: no file with further pages follows. */
int pl_json_file_read(const struct pl_read_job *job, struct pl_input *input, bool is_last,
                      struct pl_reason *why);

/** True if `folder` is an S3 export, or contains any. */
bool pl_s3_detect(const char *folder);
/** The job's path leads to an export's manifest. The checksums of all parts are verified before the first row. */
int pl_s3_read(const struct pl_read_job *job, struct pl_reason *why);
/** The job's path is a folder that is new or empty. */
int pl_s3_write(const struct pl_write_job *job, struct pl_reason *why);

/** True if `folder` is the dump of a table by dynamodump, or contains such dumps. */
bool pl_dynamodump_detect(const char *folder);
int pl_dynamodump_read(const struct pl_read_job *job, struct pl_reason *why);

#endif
