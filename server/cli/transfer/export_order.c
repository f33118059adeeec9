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

/* What is recorded of the last import. */
struct last {
    int64_t until_ms; /* 0: nothing is */
    char until[PL_TIMESTAMP_BYTES], source[PL_EXPORT_SOURCE_BYTES];
    bool has_other_source;
};

/* Repeating the last export is harmless, and is how corrected rules get another try at its rows. */
static int check_full(const struct last *last, const struct pl_export_period *period,
                      enum pl_export_target target, struct pl_reason *why)
{
    bool is_older = period->to_ms < last->until_ms;

    if (target == PL_EXPORT_INTO_EMPTY || last->until_ms == 0 || (target == PL_EXPORT_RESUMED && !is_older) ||
        (period->to_ms == last->until_ms && !last->has_other_source))
        return 0;
    return pl_reason_set(
        why, PL_EINVALID,
        "the table already has the items of an export of %s. This full export %s. Import it into an "
        "empty table, or add --any-order",
        last->until,
        last->has_other_source ? "is of another table"
        : is_older             ? "may be older, and would then undo newer changes"
                               : "cannot remove the items that were deleted since");
}

static int check_incremental(const struct last *last, const struct pl_export_period *period,
                             enum pl_export_target target, struct pl_reason *why)
{
    char from[PL_TIMESTAMP_BYTES], to[PL_TIMESTAMP_BYTES];

    if (last->has_other_source)
        return pl_reason_set(
            why, PL_EINVALID,
            "this export is of %s, but the last imported one was of %s. Add --any-order to import "
            "the changes of another table",
            period->source, last->source);
    if (last->until_ms == 0 || period->from_ms == 0 || period->to_ms == 0)
        return target != PL_EXPORT_INTO_ITEMS
                   ? 0
                   : pl_reason_set(
                         why, PL_EINVALID,
                         "cannot check the order of this incremental export, because %s. It could undo "
                         "newer changes. Add --any-order if it is the next one",
                         last->until_ms == 0 ? "no earlier import into this table is recorded on this machine"
                                             : "its manifest has no times");
    pl_timestamp_format(period->from_ms, from);
    pl_timestamp_format(period->to_ms, to);
    if (period->from_ms > last->until_ms)
        return pl_reason_set(why, PL_EINVALID,
                             "an export was skipped: the changes from %s to %s are missing. Import them "
                             "first, or add --any-order",
                             last->until, from);
    if (period->to_ms < last->until_ms)
        return pl_reason_set(why, PL_EINVALID,
                             "this export is out of order: it ends at %s, and would undo newer changes up to "
                             "%s. Add --any-order to import it anyway",
                             to, last->until);
    return 0;
}

int pl_export_order_check(const struct pl_table *table, const struct pl_export_period *period,
                          enum pl_export_target target, struct pl_reason *why)
{
    struct last last = { .until_ms = imported_until_ms(table) };

    pl_timestamp_format(last.until_ms, last.until);
    read_line(table, SOURCE_FILE, last.source);
    last.has_other_source =
        last.source[0] != '\0' && period->source[0] != '\0' && strcmp(last.source, period->source) != 0;
    return (period->is_incremental ? check_incremental : check_full)(&last, period, target, why);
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
