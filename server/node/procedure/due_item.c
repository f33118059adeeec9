/* SPDX-License-Identifier: MIT */
#include "node/procedure/due_item.h"

static int request(const struct pl_due_call *due, const struct pl_db_callbacks *db, struct pl_operation *op,
                   struct pl_item item)
{
    op->asked.table_name = due->table;
    op->asked.item = item;
    return db->run(db->state, op, (struct pl_call_site){ .file = pl_str("") });
}

int pl_due_item_take(const struct pl_due_call *due, const struct pl_db_callbacks *db, bool *must_run)
{
    bool replaces = due->replacement.bytes.len > 0, is_same;
    struct pl_operation op;
    int rc;

    pl_operation_init(&op, PL_OP_GET);
    rc = request(due, db, &op, due->key);
    is_same = rc == 0 && op.reply.has_item && pl_bytes_equal(op.reply.item.bytes, due->item.bytes);
    if (is_same) {
        pl_operation_reset(&op, replaces ? PL_OP_PUT : PL_OP_DELETE);
        rc = request(due, db, &op, replaces ? due->replacement : due->key);
    }
    pl_operation_deinit(&op);
    *must_run = rc == 0 && is_same && !replaces;
    return rc;
}
