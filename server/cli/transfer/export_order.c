/* SPDX-License-Identifier: MIT */
#include "cli/transfer/export_order.h"

#include "base/timestamp.h"
#include "cli/format/output.h"
#include "cli/transfer/progress.h"

#include <inttypes.h>
#include <stdlib.h>
#include <sys/stat.h>

#define TIME_FILE   "imported"
#define SOURCE_FILE "source"

static int find_file(const struct pl_table *table, const char *extension, char out[PATH_MAX],
                     struct pl_reason *why)
{
    const char *state = getenv("XDG_STATE_HOME"), *home = getenv("HOME");
    struct pl_bytes name = pl_bytes_shortened(table->name, NAME_MAX / 2);
    bool has_state = state != NULL && state[0] == '/';

    if (!has_state && home == NULL)
        return pl_reason_set(why, PL_ENOTFOUND, "neither XDG_STATE_HOME nor HOME is set");
    return pl_path_format(out, why, "%s%s/perilune/%.*s-%" PRId64 ".%s", has_state ? state : home,
                          has_state ? "" : "/.local/state", (int)name.len, name.data, table->created_ms,
                          extension);
}

/* The line is empty if nothing is recorded. */
static void read_line(const struct pl_table *table, const char *extension, char out[PL_EXPORT_SOURCE_BYTES])
{
    struct pl_buf text = { 0 };
    char path[PATH_MAX];

    out[0] = '\0';
    if (find_file(table, extension, path, NULL) == 0 &&
        pl_file_read(path, PL_EXPORT_SOURCE_BYTES, &text, NULL) == 0 && text.len > 0)
        snprintf(out, PL_EXPORT_SOURCE_BYTES, "%.*s", (int)text.len - 1, text.data);
    pl_buf_deinit(&text);
}

/* Returns 0 if nothing is recorded. */
static int64_t imported_until_ms(const struct pl_table *table)
{
    char line[PL_EXPORT_SOURCE_BYTES];

    read_line(table, TIME_FILE, line);
    return pl_timestamp_parse(line);
}

static int check_source(const struct pl_table *table, const struct pl_export_period *period,
                        struct pl_reason *why)
{
    char last[PL_EXPORT_SOURCE_BYTES];

    read_line(table, SOURCE_FILE, last);
    if (last[0] == '\0' || period->source[0] == '\0' || strcmp(last, period->source) == 0)
        return 0;
    pl_progress_note("warning: this export is of %s, but the last imported one was of %s", period->source,
                     last);
    return period->is_incremental
               ? pl_reason_set(
                     why, PL_EINVALID,
                     "this export has the changes of another table. Add --any-order to import it anyway")
               : 0;
}

void pl_export_order_warn_of_deletes(const struct pl_table *table, const struct pl_export_period *period)
{
    int64_t until_ms = imported_until_ms(table);
    char until[PL_TIMESTAMP_BYTES];

    if (period->is_incremental || until_ms == 0 || period->to_ms <= until_ms)
        return;
    pl_timestamp_format(until_ms, until);
    pl_progress_note(
        "warning: items that were deleted at the source since the last imported export, of %s, stay "
        "in the table. To be rid of them, import this full export into an empty table",
        until);
}

int pl_export_order_check(const struct pl_table *table, const struct pl_export_period *period,
                          struct pl_reason *why)
{
    char until[PL_TIMESTAMP_BYTES], from[PL_TIMESTAMP_BYTES], to[PL_TIMESTAMP_BYTES];
    int64_t until_ms = imported_until_ms(table);
    int rc = check_source(table, period, why);

    if (rc != 0)
        return rc;
    pl_timestamp_format(until_ms, until);
    pl_timestamp_format(period->from_ms, from);
    pl_timestamp_format(period->to_ms, to);
    if (!period->is_incremental) {
        if (period->to_ms != 0 && period->to_ms < until_ms)
            pl_progress_note("warning: this export of %s is older than the last imported one, of %s", to,
                             until);
    } else if (until_ms == 0 || period->from_ms == 0 || period->to_ms == 0) {
        pl_progress_note("warning: cannot check the order of this incremental export: %s",
                         until_ms == 0 ? "no earlier import into this table is recorded on this machine"
                                       : "its manifest has no times");
    } else if (period->from_ms > until_ms) {
        return pl_reason_set(why, PL_EINVALID,
                             "an export was skipped: the changes from %s to %s are missing. Import them "
                             "first, or add --any-order",
                             until, from);
    } else if (period->to_ms < until_ms) {
        return pl_reason_set(why, PL_EINVALID,
                             "this export is out of order: it ends at %s, and would undo newer changes up to "
                             "%s. Add --any-order to import it anyway",
                             to, until);
    }
    return 0;
}

/* A failure shows when the file is written. */
static void make_parent_folders(char *path)
{
    for (char *slash = path; (slash = strchr(slash + 1, '/')) != NULL;) {
        *slash = '\0';
        (void)mkdir(path, 0700);
        *slash = '/';
    }
}

static int write_line(const struct pl_table *table, const char *extension, const char *line,
                      struct pl_reason *why)
{
    char path[PATH_MAX] = "";
    struct pl_output output;
    int rc = find_file(table, extension, path, why);

    if (rc != 0)
        return rc;
    make_parent_folders(path);
    rc = pl_output_open(&output, path, why);
    if (rc != 0)
        return rc;
    pl_buf_append_format(&output.pending, "%s\n", line);
    return pl_output_close(&output, 0, why);
}

void pl_export_order_record(const struct pl_table *table, const struct pl_export_period *period)
{
    char until[PL_TIMESTAMP_BYTES];
    struct pl_reason why = { "" };
    int rc = write_line(table, SOURCE_FILE, period->source, &why);

    pl_timestamp_format(period->to_ms, until);
    if (rc == 0)
        rc = write_line(table, TIME_FILE, until, &why);
    if (rc != 0)
        pl_progress_note("warning: the order of later incremental exports cannot be checked: %s",
                         pl_reason_text(&why, rc));
}
