/* SPDX-License-Identifier: MIT */
#include "format/json_lines.h"
#include "round_trip.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static int read_changes(const struct pl_read_job *job, struct pl_reason *why)
{
    return pl_json_lines_read(job, job->path, PL_LINES_CHANGES, &(uint64_t){ 0 }, why);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct pl_read_options none = { 0 };
    struct pl_bytes file = pl_bytes(data, size);

    round_trip(file, none, pl_json_lines_read_plain, pl_csv_write, pl_csv_read);
    round_trip(file, none, pl_json_lines_read_typed, pl_json_lines_write_plain, pl_json_lines_read_plain);
    round_trip(file, none, read_changes, pl_json_lines_write_typed, pl_json_lines_read_typed);
    return 0;
}
