/* SPDX-License-Identifier: MIT */
#include "cli/copy/report.h"

#include "base/folder.h"
#include "base/text.h"
#include "cli/copy/advice.h"
#include "cli/copy/rejections.h"
#include "cli/copy/schema.h"
#include "cli/transfer/progress.h"
#include "model/json/json.h"

#include <fcntl.h>
#include <inttypes.h>
#include <sys/param.h>
#include <unistd.h>

enum { SHOWN_REJECTIONS_MAX = 10, TERMINAL_MS = 500, LOG_MS = 10000, BAR_WIDTH = 16 };

#define COUNTS "scanned=%" PRIu64 " changed=%" PRIu64 " rejected=%" PRIu64

/* ---- rows ------------------------------------------------------------------------------------------- */

static void begin_line(struct pl_buf *out, const struct pl_copy_table *table, const struct pl_copy_row *row)
{
    pl_buf_append_format(out, "{\"table\":\"%s\",\"key\":", table->sides[PL_COPY_SOURCE].name);
    pl_json_write_item(out, PL_JSON_TYPED, (struct pl_item){ .bytes = row->canonical_key });
}

/* A killed command may have left half a line, which must not spoil the next one. */
static int open_for_appending(const char *path, FILE **out, struct pl_reason *why)
{
    int fd = open(path, O_RDWR | O_CREAT | O_APPEND | O_NOFOLLOW | O_CLOEXEC, 0600);
    char last;

    if (fd < 0)
        return pl_file_failed("write", path, why);
    *out = fdopen(fd, "a");
    if (*out == NULL) {
        close(fd);
        return PL_ENOMEM;
    }
    if (pread(fd, &last, 1, lseek(fd, 0, SEEK_END) - 1) == 1 && last != '\n')
        fputc('\n', *out);
    return pl_file_sync_name(path, why);
}

/* As in the rejected rows of an import, `row` is a string. A refused delete has none. */
static int save_row(struct pl_copy_table *table, enum pl_copy_side side, const struct pl_copy_row *row,
                    const char *reason, struct pl_reason *why)
{
    FILE **file = side == PL_COPY_SOURCE ? &table->rejected : &table->replaced;
    struct pl_buf line = { 0 };
    char path[PATH_MAX];
    int rc;

    snprintf(path, sizeof path, "%s.%s", table->sides[PL_COPY_TARGET].name,
             side == PL_COPY_SOURCE ? "rejected" : "replaced");
    begin_line(&line, table, row);
    pl_buf_append_bytes(&line, pl_str(",\"reason\":"));
    pl_json_write_string(&line, pl_str(reason));
    if (row->items[side].len > 0) {
        pl_buf_append_bytes(&line, pl_str(",\"row\":"));
        pl_json_write_string(&line, row->items[side]);
    }
    pl_buf_append_bytes(&line, pl_str("}\n"));
    rc = pl_buf_status(&line);
    if (rc == 0 && *file == NULL)
        rc = open_for_appending(path, file, why);
    if (rc == 0 && (fwrite(line.data, line.len, 1, *file) != 1 || fflush(*file) != 0))
        rc = pl_file_failed("write", path, why);
    pl_buf_deinit(&line);
    return rc;
}

int pl_copy_report_rejected(struct pl_copy_table *table, const struct pl_copy_row *row, const char *reason,
                            struct pl_reason *why)
{
    bool is_new;
    int rc;

    pthread_mutex_lock(&table->copy->lock);
    rc = pl_copy_rejections_add(table, row, row->items[PL_COPY_SOURCE].len == 0, &is_new);
    if (is_new && table->rejections.reported_count++ < SHOWN_REJECTIONS_MAX)
        pl_progress_note("%s: rejected %.*s: %s", table->sides[PL_COPY_SOURCE].name, (int)row->key.len,
                         row->key.data, reason);
    if (rc == 0 && (is_new || !table->rejections.is_retrying))
        rc = save_row(table, PL_COPY_SOURCE, row, reason, why);
    pthread_mutex_unlock(&table->copy->lock);
    return rc;
}

int pl_copy_report_replaced(struct pl_copy_table *table, const struct pl_copy_row *row, const char *reason,
                            struct pl_reason *why)
{
    return save_row(table, PL_COPY_TARGET, row, reason, why);
}

void pl_copy_report_unrepaired(struct pl_copy_table *table, const struct pl_copy_row *row)
{
    if (table->unrepaired_count++ < SHOWN_REJECTIONS_MAX)
        pl_progress_note("%s: %.*s still differs after it was written", table->sides[PL_COPY_SOURCE].name,
                         (int)row->key.len, row->key.data);
}

int pl_copy_report_sync(struct pl_copy_table *table, struct pl_reason *why)
{
    if ((table->rejected != NULL && fdatasync(fileno(table->rejected)) != 0) ||
        (table->replaced != NULL && fdatasync(fileno(table->replaced)) != 0))
        return pl_file_failed("save the rejected or replaced items of", table->sides[PL_COPY_TARGET].name,
                              why);
    return 0;
}

void pl_copy_report_close(struct pl_copy_table *table)
{
    if (table->rejected != NULL)
        fclose(table->rejected);
    if (table->replaced != NULL)
        fclose(table->replaced);
}

int pl_copy_report_difference(struct pl_copy_table *table, const struct pl_copy_row *row,
                              const char *difference, struct pl_reason *why)
{
    struct pl_buf line = { 0 };
    int rc;

    table->different_count++;
    begin_line(&line, table, row);
    rc = pl_buf_status(&line);
    if (isatty(STDOUT_FILENO))
        fputs("\033[K", stdout); /* the progress bar may be on this line */
    if (rc == 0)
        pl_text_print(stdout, false, "%.*s,\"difference\":\"%s\"}\n", (int)line.len, line.data, difference);
    pl_buf_deinit(&line);
    return fflush(stdout) == 0 ? rc : pl_file_failed("write", "to standard output", why);
}

/* ---- totals ----------------------------------------------------------------------------------------- */

/* DynamoDB updates ItemCount only every six hours, so this is an estimate. */
static void print_bar(const struct pl_copy *copy)
{
    double scanned = 0, total = 0;

    for (const struct pl_copy_table *table = copy->tables; table < copy->tables + copy->table_count;
         table++) {
        double count = (double)table->scanned_count;
        double expected = pl_json_get_number(table->sides[PL_COPY_SOURCE].description, "ItemCount", 0);

        scanned += count;
        total += table->phase >= PL_COPY_INDEXING ? count : MAX(expected, count + 1);
    }
    fputc('[', stderr);
    for (int i = 1; i <= BAR_WIDTH; i++)
        fputc(i * total <= BAR_WIDTH * scanned ? '#' : '.', stderr);
    fprintf(stderr, "] %d %% ", total > 0 ? (int)(100 * scanned / total) : 100);
}

void pl_copy_report_progress(struct pl_copy *copy)
{
    uint64_t scanned = 0, changed = 0, rejected = 0, held = 0;
    bool is_terminal = isatty(STDERR_FILENO);
    int64_t lag_ms = 0;

    if (pl_progress_now_ms() - copy->shown_ms < (is_terminal ? TERMINAL_MS : LOG_MS))
        return;
    copy->shown_ms = pl_progress_now_ms();
    for (const struct pl_copy_table *table = copy->tables; table < copy->tables + copy->table_count;
         table++) {
        scanned += table->scanned_count;
        held += table->held_count;
        changed += table->changed_count;
        rejected += table->rejected_count;
        lag_ms = MAX(lag_ms, table->lag_ms);
        if (table->copying_since_ms != 0)
            lag_ms = MAX(lag_ms, pl_copy_source_now_ms(copy) - table->copying_since_ms);
    }
    if (is_terminal)
        print_bar(copy);
    fprintf(stderr, COUNTS " lag_s=%" PRId64, scanned, changed, rejected, lag_ms / 1000);
    if (held > 0)
        fprintf(stderr, " sorting=%" PRIu64, held);
    fputs(is_terminal ? "\033[K\r" : "\n", stderr);
}

static bool report_comparison(const struct pl_copy_table *table)
{
    const char *name = table->sides[PL_COPY_SOURCE].name;

    pl_progress_note("%s: compared with %s: scanned=%" PRIu64 " different=%" PRIu64, name,
                     table->sides[PL_COPY_TARGET].name, table->scanned_count, table->different_count);
    if (strcmp(table->sides[PL_COPY_SOURCE].id, table->sides[PL_COPY_TARGET].id) == 0)
        pl_progress_note("%s: warning: both sides have the same table ID. Unless one was restored from a "
                         "backup of the other, the table was compared with itself",
                         name);
    if (table->different_count > 0) {
        pl_progress_note("%s: if no copy is still catching up, add --repair to correct the "
                         "target. " PL_COPY_REPAIR_WARNING,
                         name);
        pl_copy_advise_repair(table->copy, table, true);
    }
    if (table->unsettled_count > 0) {
        pl_progress_note("%s: %" PRIu64 " of the items kept changing on both sides, and could not be "
                         "compared. Verify again when the writers have stopped",
                         name, table->unsettled_count);
        pl_copy_advise_verify(table);
    }
    return table->different_count == 0 && table->unsettled_count == 0;
}

bool pl_copy_report_result(const struct pl_copy_table *table)
{
    const char *name = table->sides[PL_COPY_SOURCE].name, *target = table->sides[PL_COPY_TARGET].name;

    if (!table->copy->options.writes)
        return report_comparison(table);
    pl_progress_note("%s: copied to %s: " COUNTS, name, target, table->scanned_count, table->changed_count,
                     table->rejected_count);
    if (table->copy->options.compares)
        pl_progress_note("%s: the repair found different=%" PRIu64, name, table->different_count);
    if (table->replaced != NULL)
        pl_progress_note("%s: the items that were overwritten or deleted are in %s.replaced", name, target);
    if (table->phase != PL_COPY_FINISHED)
        pl_progress_note("%s: the stream is quiet but still enabled, so the source can have later changes",
                         name);
    if (table->rejections.accepted_count > 0)
        pl_progress_note("%s: the target has since accepted %" PRIu64 " of the items in %s.rejected", name,
                         table->rejections.accepted_count, target);
    if (table->rejected_count > 0)
        pl_progress_note("%s: the target has refused the writes in %s.rejected. Remove the cause, and run "
                         "the command again with --repair. " PL_COPY_REPAIR_WARNING,
                         name, target);
    if (table->unrepaired_count > 0)
        pl_progress_note("%s: %" PRIu64
                         " of the repaired items still differ. Stop what changes them in the target, such as "
                         "before_write or a trigger, and repair again",
                         name, table->unrepaired_count);
    if (table->remaining_count > 0)
        pl_progress_note("%s: the copy is not complete, because at least %" PRIu64
                         " of the items differ. If the source is right, add "
                         "--repair. " PL_COPY_REPAIR_WARNING,
                         name, table->remaining_count);
    if (table->rejected_count == 0 && table->unrepaired_count == 0 && table->remaining_count == 0)
        return true;
    pl_copy_advise_repair(table->copy, table, true);
    return false;
}
