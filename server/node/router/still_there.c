/* SPDX-License-Identifier: MIT */
#include "node/router/still_there.h"

#include "engine/execute/prepare.h"
#include "model/matched_words.h"

/* The shard checks a write's table itself. */
static int check_read(const struct pl_tables *tables, struct pl_operation *op,
                      const struct pl_operation *read)
{
    const struct pl_table *table;
    const struct pl_index *index;

    if (read->name != PL_OP_GET && read->name != PL_OP_QUERY && read->name != PL_OP_SCAN &&
        read->name != PL_OP_SEARCH)
        return 0;
    table = pl_tables_find_id(tables, read->plan.table->id);
    if (table == NULL)
        return pl_operation_fail(op, PL_ENOTABLE, NULL);
    if (read->plan.index == NULL)
        return 0;
    index = pl_table_any_index(table, read->plan.index->name);
    if (index != NULL && index->id == read->plan.index->id)
        return 0;
    if (index != NULL) /* it was changed. A lookup in a ring knows these words, and waits for the fill */
        return pl_operation_refuse(op, PL_EOVERLOAD, "the %sindex %.*s" PL_WORDS_BEING_FILLED "the read",
                                   index->has_claims ? "unique " : "", (int)index->name.len,
                                   index->name.data);
    return pl_operation_refuse(op, PL_EINVALID, PL_NO_SUCH_INDEX "%.*s", (int)read->plan.index->name.len,
                               read->plan.index->name.data);
}

int pl_check_still_there(const struct pl_tables *tables, struct pl_operation *op)
{
    int rc = check_read(tables, op, op);

    for (uint32_t i = 0; i < op->child_count && rc == 0 && op->name == PL_OP_BATCH_GET; i++)
        rc = check_read(tables, op, &op->children[i]);
    return rc;
}
