/* SPDX-License-Identifier: MIT */
#include "cli/copy/write.h"

#include "cli/copy/compare.h"
#include "cli/copy/duplicates.h"
#include "cli/copy/items.h"
#include "cli/copy/rejections.h"
#include "cli/copy/report.h"
#include "cli/copy/sample.h"
#include "cli/copy/schema.h"

size_t pl_copy_drop_unproven_deletes(struct pl_copy_row *rows, size_t count)
{
    size_t kept_count = 0;

    for (size_t i = 0; i < count; i++)
        if (rows[i].items[PL_COPY_SOURCE].len > 0 || !rows[i].lacks_removal)
            rows[kept_count++] = rows[i];
    return kept_count;
}

static int read_back(struct pl_copy_table *table, struct pl_copy_row *rows, size_t count,
                     struct pl_reason *why)
{
    int rc = pl_copy_items_look_up(table, PL_COPY_TARGET, rows, count, why);

    for (size_t i = 0; i < count && rc == 0; i++) {
        if (rows[i].is_refused || pl_copy_compare_row(table, &rows[i]) == NULL)
            continue;
        rows[i].is_refused = true;
        pl_copy_report_unrepaired(table, &rows[i]);
    }
    return rc;
}

/* The rows were read by the table's name, and the description shows that this name still meant the same table. */
int pl_copy_write(struct pl_copy_table *table, struct pl_copy_row *rows, size_t count, struct pl_reason *why)
{
    int rc = count == 0 ? 0 : pl_copy_schema_describe(table, PL_COPY_SOURCE, why);

    if (rc != 0)
        return rc;
    /*
     * An item can be absent because the source was restored to a time before it. If it was deleted instead, that record is
     * still to come, unless the stream has ended.
     */
    if (pl_copy_schema_has_stream(table))
        count = pl_copy_drop_unproven_deletes(rows, count);
    rc = pl_copy_items_write(table, rows, count, why);
    for (size_t i = 0; i < count && rc == 0; i++)
        if (!rows[i].is_refused)
            pl_copy_rejections_remove(table, rows[i].canonical_key);
    rc = pl_copy_duplicates_write(table, rows, count, rc, why);
    if (rc == 0 && table->copy->options.compares)
        rc = read_back(table, rows, count, why);
    return rc != 0 ? rc : pl_copy_sample_add(table, rows, count);
}
