/* SPDX-License-Identifier: MIT */
#include "node/router/cold_queue.h"

#include "node/node.h"

#include "scratch_tree.h"
#include "test.h"

static struct pl_attachment *attachment;

static void ignore(struct pl_operation *op)
{
    (void)op;
}

static void change_schema(enum pl_operation_name name, const char *definition)
{
    struct pl_operation op;

    pl_operation_init(&op, name);
    op.asked.table_name = pl_str("Things");
    op.asked.definition = pl_str(definition);
    op.done = ignore;
    if (!pl_router_run(pl_attachment_router(attachment), &op))
        pl_attachment_flush(attachment);
    CHECK_MSG(op.reply.rc == 0, "%s", pl_reply_sentence(&op.reply));
    pl_operation_deinit(&op);
}

/* A node without threads has no loader. So the read is prepared by one run, and then marked as cold. */
static int scan_across(const char *index, enum pl_operation_name change, const char *definition)
{
    struct pl_router *router = pl_attachment_router(attachment);
    struct pl_cold_state cold = { .generation = 1 };
    struct pl_operation op;
    int rc;

    pl_operation_init(&op, PL_OP_SCAN);
    op.asked.table_name = pl_str("Things");
    op.asked.walk.index_name = pl_str(index);
    CHECK(pl_router_run(router, &op) && op.reply.rc == 0);
    change_schema(change, definition);
    op.cold = &cold;
    CHECK(pl_router_run(router, &op));
    rc = op.reply.rc;
    pl_operation_deinit(&op);
    return rc;
}

static void a_cold_read_fails_if_its_table_or_index_was_dropped(void)
{
    struct pl_node_options options = { .settings.path = scratch(),
                                       .settings.sync.mode = PL_SYNC_NEVER,
                                       .clock = pl_clock_system(),
                                       .random = pl_random_system() };
    struct pl_reason why = { "" };
    struct pl_node *node;

    CHECK_MSG(pl_node_open(&options, &node, &why) == 0, "%s", why.text);
    CHECK(pl_node_attach(node, NULL, NULL, &attachment) == 0);
    change_schema(PL_OP_CREATE, "{\"table\":\"Things\",\"partition_key\":\"P:S\","
                                "\"indexes\":{\"ByA\":{\"partition_key\":\"A:S\"}}}");
    CHECK(scan_across("ByA", PL_OP_ALTER, "{\"ttl\":\"Until\"}") == 0);
    CHECK(scan_across("ByA", PL_OP_ALTER, "{\"indexes\":{\"ByA\":null}}") == PL_EINVALID);
    CHECK(scan_across("", PL_OP_DROP, "") == PL_ENOTABLE);
    pl_attachment_close(attachment);
    pl_node_close(node);
}

int main(void)
{
    RUN(a_cold_read_fails_if_its_table_or_index_was_dropped);
    return test_summary();
}
