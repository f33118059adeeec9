/* SPDX-License-Identifier: MIT */
#include "node/router/gather.h"

static int adopt_failure(struct pl_operation *batch, const struct pl_operation *child)
{
    batch->reply.why = child->reply.why; /* its memory lives as long as the batch's */
    batch->reply.rc = child->reply.rc;
    return child->reply.rc;
}

/* Report the child as unprocessed: the client sends it again. The others go on. */
static void leave_out(struct pl_operation *batch, struct pl_operation *child)
{
    child->reply.rc = PL_ETHROUGHPUT;
    batch->reply.unprocessed++;
}

/* When no child was processed, the batch fails as a single request would. */
static void fail_if_all_left_out(struct pl_operation *batch)
{
    if (batch->reply.rc == 0 && batch->child_count > 0 && batch->reply.unprocessed == batch->child_count)
        adopt_failure(batch, &batch->children[0]);
}

int pl_gather_read(struct pl_operation *batch, struct pl_operation *child, uint64_t *size_bytes)
{
    int rc = child->reply.rc;

    if (rc == 0 && child->reply.has_item)
        *size_bytes += child->reply.item.size_bytes;
    if (rc == PL_ETHROUGHPUT || *size_bytes > PL_BATCH_GET_BYTES_MAX) {
        leave_out(batch, child);
        return 0;
    }
    if (rc != 0)
        return adopt_failure(batch, child);
    pl_capacity_add(&batch->reply.capacity, &child->reply.capacity);
    batch->reply.scanned++;
    if (!child->reply.has_item)
        return 0;
    batch->reply.count++;
    return batch->row == NULL ? 0 : batch->row(child, child->reply.item);
}

/* A batch may be done in part. So the reply to a failed one says how much of it was done. */
static void tell_what_was_done(struct pl_operation *batch)
{
    const struct pl_reason *first = batch->reply.why;

    if (batch->reply.rc == 0 || batch->reply.count == 0)
        return;
    batch->reply.why = NULL;
    pl_operation_refuse(batch, batch->reply.rc, "%s (%llu of the batch's %u writes were done)",
                        pl_reason_text(first, batch->reply.rc), (unsigned long long)batch->reply.count,
                        batch->child_count);
}

void pl_gather_write(struct pl_operation *batch, struct pl_operation *child)
{
    batch->reply.scanned++;
    batch->reply.crosses_groups = batch->reply.crosses_groups || child->reply.crosses_groups;
    if (child->reply.rc == PL_ETHROUGHPUT || child->reply.rc == PL_EMOVED) {
        leave_out(batch, child);
        return;
    }
    pl_capacity_add(&batch->reply.capacity, &child->reply.capacity);
    if (child->reply.rc == 0)
        batch->reply.count++;
    else if (batch->reply.rc == 0 || batch->reply.rc == PL_ENOTLEADER)
        adopt_failure(batch, child);
}

/* PL_ENOTLEADER says that nothing was done. When the lead was lost halfway, the rest is unprocessed instead. */
static void leave_rest_to_next_leader(struct pl_operation *batch)
{
    if (batch->reply.rc != PL_ENOTLEADER || batch->reply.count == 0)
        return;
    batch->reply.rc = 0;
    batch->reply.why = NULL;
    for (uint32_t i = 0; i < batch->child_count; i++)
        if (batch->children[i].reply.rc == PL_ENOTLEADER)
            leave_out(batch, &batch->children[i]);
}

void pl_gather_end(struct pl_operation *batch)
{
    if (batch->name == PL_OP_BATCH_WRITE)
        leave_rest_to_next_leader(batch);
    fail_if_all_left_out(batch);
    if (batch->name == PL_OP_BATCH_WRITE)
        tell_what_was_done(batch);
}
