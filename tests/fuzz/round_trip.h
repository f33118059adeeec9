/* SPDX-License-Identifier: MIT */
#ifndef PL_TESTS_FUZZ_ROUND_TRIP_H
#define PL_TESTS_FUZZ_ROUND_TRIP_H

#include "cli/format/json_lines.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

/* Any file is refused with a sentence, or gives sound items, which are the same after an export and an import. */
static const struct pl_table table = {
    .name = { "Things", 6 }, .keys = { .partition = { { { "Id", 2 }, PL_TYPE_S } }, .partition_count = 1 }
};

/* Keeps the items that the table would take. */
static int keep_row(void *items, const struct pl_row *row, struct pl_reason *why)
{
    struct pl_value key;
    struct pl_item item;

    (void)why;
    PL_ASSERT(row->line > 0);
    if (row->kind == PL_ROW_REJECTED) {
        PL_ASSERT(row->reason[0] != '\0');
        return 0;
    }
    PL_ASSERT(pl_item_check(row->item.bytes, &item) == 0);
    if (pl_item_find(item, pl_str("Id"), &key) && key.type == PL_TYPE_S && key.payload.len > 0) {
        pl_buf_append_varint(items, (uint32_t)item.bytes.len);
        pl_buf_append_bytes(items, item.bytes);
    }
    return 0;
}

static int give_item(void *rest, struct pl_item *out, struct pl_reason *why)
{
    (void)why;
    return pl_element_take(rest, &out->bytes);
}

static void ignore_note(const char *format, ...)
{
    (void)format;
}

/* Typed lines may also be a part of an incremental S3 export. */
static void read_changes(const struct pl_read_job *job)
{
    struct pl_input input;
    struct pl_json_rows rows = { .job = job, .input = &input, .are_changes = true };

    if (pl_input_open(&input, job->path, NULL, NULL) == 0)
        (void)pl_json_lines_read(&rows, NULL);
    pl_input_close(&input);
    pl_json_rows_deinit(&rows);
}

static void round_trip(struct pl_bytes file, struct pl_read_options options, enum pl_format in,
                       enum pl_format out)
{
    struct pl_buf items = { 0 }, again = { 0 };
    struct pl_reason why = { "" };
    struct pl_bytes rest;
    char path[32];
    struct pl_read_job job = { .path = path,
                               .format = in,
                               .table = &table,
                               .options = options,
                               .row = keep_row,
                               .note = ignore_note,
                               .state = &items };
    int fd = memfd_create("fuzz", 0);

    snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    PL_ASSERT(write(fd, file.data, file.len) == (ssize_t)file.len);
    PL_ASSERT(pl_format_read(&job, &why) == 0 || why.text[0] != '\0');
    if (in == PL_FORMAT_DYNAMODB_JSON)
        read_changes(&job);
    rest = pl_buf_view(&items);
    if (rest.len > 0) {
        PL_ASSERT(
            pl_format_write(&(struct pl_write_job){ path, out, &table, .next = give_item, .state = &rest },
                            &why) == 0);
        job.options = (struct pl_read_options){ 0 };
        job.format = PL_FORMAT_DETECT;
        job.state = &again;
        PL_ASSERT(pl_format_read(&job, &why) == 0 &&
                  pl_bytes_equal(pl_buf_view(&items), pl_buf_view(&again)));
    }
    close(fd);
    pl_buf_deinit(&items);
    pl_buf_deinit(&again);
}

#endif
