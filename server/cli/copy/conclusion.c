/* SPDX-License-Identifier: MIT */
#include "cli/copy/conclusion.h"

#include "cli/copy/advice.h"
#include "cli/copy/compare.h"
#include "cli/copy/definition.h"
#include "cli/copy/migrations.h"
#include "cli/copy/sample.h"
#include "cli/copy/schema.h"
#include "cli/transfer/progress.h"

/* It repairs nothing, because after a restore of the source the target has the only copy of some items. */
static int compare_all(struct pl_copy_table *table, struct pl_reason *why)
{
    uint64_t scanned_count = table->scanned_count, different_count = table->different_count;
    int rc;

    pl_progress_note("%s: comparing all items", table->sides[PL_COPY_SOURCE].name);
    rc = pl_copy_compare_all(table, why);
    table->remaining_count = table->different_count - different_count + table->unsettled_count;
    table->scanned_count = scanned_count;
    table->different_count = different_count;
    if (rc != 0 || table->remaining_count > 0)
        return rc;
    pl_progress_note("%s: the items are equal", table->sides[PL_COPY_SOURCE].name);
    table->must_compare = table->has_changed_unseen = false;
    return 0;
}

static void warn_of_later_changes(const struct pl_copy_table *table)
{
    const char *name = table->sides[PL_COPY_SOURCE].name;

    if (table->phase == PL_COPY_FINISHED && table->copy->options.follows && pl_copy_schema_has_stream(table))
        pl_progress_note(
            "%s: warning: the source has a new stream, whose changes this finished copy does not read. "
            "Compare the tables with --verify",
            name);
    else if (table->has_changed_unseen)
        pl_progress_note(
            "%s: warning: some items have changed since they were copied. Compare the tables with --verify",
            name);
    else
        return;
    pl_copy_advise_verify(table);
}

int pl_copy_conclude(struct pl_copy_table *table, struct pl_reason *why)
{
    int rc = 0;

    pl_copy_sample_give_up(table);
    if (table->must_compare)
        rc = compare_all(table, why);
    if (rc == 0)
        rc = pl_copy_schema_describe_both(table, why);
    if (rc == 0)
        rc = pl_copy_migrations_check(table, why); /* one may have begun meanwhile */
    if (rc != 0)
        return rc;
    pl_copy_definition_compare(table);
    warn_of_later_changes(table);
    return 0;
}
