/* SPDX-License-Identifier: MIT */
#include "cli/format/json_lines.h"

#include "cli/format/json_scan.h"
#include "cli/format/output.h"

int pl_json_lines_read(struct pl_json_rows *rows, struct pl_reason *why)
{
    struct pl_bytes line;
    int rc = 0;

    while (rc >= 0 && (rc = pl_input_next(rows->input, &line, why)) != 0) {
        if (rc == PL_ELIMIT) {
            rc = pl_json_rows_reject_overlong(rows, why);
            if (rc == 0)
                rc = pl_input_skip_line(rows->input, why);
        } else if (rc == 1) {
            line = pl_bytes_trim(pl_input_without_line_end(line));
            if (line.len > 0)
                rc = pl_json_rows_add(rows, line, rows->input->line, why);
        }
    }
    return rc;
}

static bool is_row(const struct pl_table *table, struct pl_bytes line)
{
    struct pl_json_scan scan = { 0 };
    struct pl_bytes item = pl_json_scan_find(line, pl_str("Item")), key = table->keys.partition[0].name;

    return pl_json_scan(&scan, line) == line.len && scan.is_complete &&
           (pl_json_scan_find(line, key).len > 0 || pl_json_scan_find(item, key).len > 0);
}

struct pl_json_preamble pl_json_lines_find_preamble(const struct pl_table *table, struct pl_bytes start)
{
    enum { LINES_MAX = 100 };

    for (uint32_t count = 0; count <= LINES_MAX && start.len > 0; count++) {
        struct pl_bytes line;
        size_t len = 0;

        while (len < start.len && start.data[len] != '\n' && start.data[len] != '\r')
            len++;
        line = pl_bytes_trim(pl_bytes(start.data, len));
        if (pl_json_begins_with(line, '{') || pl_json_begins_with(line, '['))
            return (struct pl_json_preamble){ .line_count = count, .precedes_row = is_row(table, line) };
        len += len + 1 < start.len && start.data[len] == '\r' && start.data[len + 1] == '\n';
        len += len < start.len;
        start = pl_bytes(start.data + len, start.len - len);
    }
    return (struct pl_json_preamble){ 0 };
}

static void write_line(struct pl_buf *out, enum pl_json_dialect dialect, struct pl_item item)
{
    if (dialect == PL_JSON_PLAIN) {
        pl_json_write_item(out, PL_JSON_PLAIN, item);
    } else {
        pl_buf_append_bytes(out, pl_str("{\"Item\":"));
        pl_json_write_item(out, PL_JSON_TYPED, item);
        pl_buf_append_byte(out, '}');
    }
    pl_buf_append_byte(out, '\n');
}

int pl_json_lines_write(const struct pl_write_job *job, const char *path, enum pl_json_dialect dialect,
                        uint64_t count_max, uint64_t *count, struct pl_reason *why)
{
    struct pl_output output;
    struct pl_item item;
    int rc = pl_output_open(&output, path, why);

    if (rc != 0)
        return rc;
    for (*count = 0; rc == 0 && *count < count_max && (rc = job->next(job->state, &item, why)) == 1;
         ++*count) {
        write_line(&output.pending, dialect, item);
        rc = pl_output_drain(&output, why);
    }
    return pl_output_close(&output, rc, why);
}
