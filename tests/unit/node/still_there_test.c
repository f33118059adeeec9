/* SPDX-License-Identifier: MIT */
#include "node/router/still_there.h"

#include "engine/execute/claim_fill.h"

#include "test.h"

static struct pl_table *users_with(const char *index, uint32_t index_id)
{
    struct pl_table *table;
    char text[200];

    snprintf(text, sizeof text,
             "{\"table\":\"Users\",\"partition_key\":\"Id:N\","
             "\"indexes\":{\"%s\":{\"partition_key\":\"Mail:S\",\"unique\":true}}}",
             index);
    CHECK(pl_table_from_text(pl_str(text), false, &table, NULL) == 0);
    table->id = 1;
    table->indexes[0].id = index_id;
    return table;
}

/* A get by the index ByMail with the id 2 has waited, and the table now has this index. */
static int check_get(const char *index, uint32_t index_id, bool *waits_for_fill)
{
    struct pl_table *now = users_with(index, index_id);
    struct pl_tables *empty = pl_tables_new(), *tables = pl_tables_with(empty, now->id, now);
    struct pl_operation op;
    int rc;

    pl_operation_init(&op, PL_OP_GET);
    op.plan.table = users_with("ByMail", 2);
    op.plan.index = op.plan.table->indexes;
    rc = op.reply.rc = pl_check_still_there(tables, &op);
    *waits_for_fill = pl_claim_fill_has_refused(&op.reply);
    pl_operation_deinit(&op);
    pl_tables_unref(tables);
    pl_tables_unref(empty);
    pl_table_unref(now);
    return rc;
}

static void an_index_that_was_changed_is_being_filled_and_not_missing(void)
{
    bool waits_for_fill;

    CHECK(check_get("ByMail", 2, &waits_for_fill) == 0);
    CHECK(check_get("ByMail", 3, &waits_for_fill) == PL_EOVERLOAD && waits_for_fill);
    CHECK(check_get("Other", 3, &waits_for_fill) == PL_EINVALID && !waits_for_fill);
}

int main(void)
{
    RUN(an_index_that_was_changed_is_being_filled_and_not_missing);
    return test_summary();
}
