/* SPDX-License-Identifier: MIT */
#include "daemon/forward/remote_operation.h"

#include "engine/execute/prepare.h"
#include "model/call_wait.h"
#include "model/wire.h"

/* The reply's entry covers the writes of any key that this node has acknowledged before its start. */
static void write_first_read(struct pl_forward *forward, struct pl_role *role, const struct pl_operation *op,
                             struct pl_buf *bytes)
{
    struct pl_operation sent = *op;

    sent.asked.needs_leader = true;
    pl_wire_write_request(&sent, bytes);
    forward->is_eventual = false;
    forward->raises_watermark = true;
    forward->restored_role = role;
    forward->keys = (struct pl_role_keys){ 0 };
}

int pl_remote_operation_prepare(struct pl_forward *forward, struct pl_role *role,
                                const struct pl_operation *op, const struct pl_tables *tables,
                                struct pl_buf *bytes)
{
    pl_buf_clear(bytes);
    forward->kind = pl_forward_kind_of(op);
    forward->may_wait = pl_call_wait_ms(op) > 0 && forward->client != NULL;
    forward->is_unwanted =
        forward->may_wait || op->name == PL_OP_REPLAY_DEAD_LETTERS ? op->is_abandoned : NULL;
    forward->is_eventual = !pl_rpc_client_needs_leader(op);
    if (forward->is_eventual && !pl_role_has_watermark(role))
        write_first_read(forward, role, op, bytes);
    else
        pl_wire_write_request(op, bytes);
    forward->request =
        (struct pl_rpc_request){ .protocol = PL_RPC_OPERATION,
                                 .body = pl_buf_view(bytes),
                                 .watermark =
                                     forward->is_eventual ? pl_role_watermark_of(role, &forward->keys) : 0,
                                 .tables_digest = tables == NULL ? 0 : pl_wire_tables_digest(tables) };
    return tables != NULL && forward->request.tables_digest == 0 ? PL_ENOMEM : pl_buf_status(bytes);
}

void pl_remote_operation_complete(const struct pl_forward *forward, const struct pl_loop *loop,
                                  const struct pl_tables *tables, struct pl_operation *op)
{
    struct pl_bytes reply = pl_buf_view(forward->reply);
    struct pl_reason why = { { 0 } }, told;
    int rc;

    if (forward->status != PL_RPC_DONE) {
        pl_operation_fail(op, pl_rpc_read_failure(reply, &why), &why);
        return;
    }
    rc = pl_wire_read_reply(reply, tables, op, &why);
    if (rc == 0 && op->reply.crosses_groups && !forward->is_routed)
        atomic_fetch_add(&loop->routing->crossings, 1); /* the data has spread before this node heard of it */
    if (rc == 0 && op->reply.rc == 0 && forward->restored_role != NULL)
        pl_role_restore_watermark(forward->restored_role);
    if (rc == 0)
        return;
    if (rc == PL_ESYNTAX) {
        pl_log(loop->options.logger, PL_LOG_WARN, "cannot read an RPC", "%s: %s", why.text,
               PL_RPC_UNREADABLE_REMEDY);
        rc = PL_EIO;
    }
    pl_reason_set(&told, rc, "another node's reply cannot be read: %s", pl_reason_text(&why, rc));
    op->reply = (struct pl_reply){ 0 };
    if (forward->outcome >= PL_OUTCOME_WRITTEN)
        pl_operation_fail(op, PL_EUNSURE, NULL);
    else
        pl_operation_fail(op, rc, &told);
}
