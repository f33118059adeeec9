/* SPDX-License-Identifier: MIT */
/* What a member of a cluster may do while it leads, and while it does not. The lead is the test's, in place of a shard's. */
#include "model/json/json.h"
#include "node/internal.h"
#include "rig.h"
#include "storage/raft/lead.h"
#include "test.h"

struct fixture {
    struct rig rig;
    struct pl_lead lead;
};

/* Attachments know the lead from their beginning. */
static void start(struct fixture *f, const char *scripts)
{
    *f = (struct fixture){ 0 };
    rig_init(&f->rig, NULL);
    f->rig.scripts = scripts;
    CHECK_MSG(rig_open(&f->rig) == 0, "%s", f->rig.why.text);
    f->rig.node->host->replica->lead = &f->lead;
    pl_attachment_close(f->rig.attachment);
    CHECK(pl_node_attach(f->rig.node, NULL, NULL, &f->rig.attachment) == 0);
}

/* As the only voter. Confirmations are tested in confirmation_test.c. */
static void lead(struct fixture *f, uint64_t term)
{
    pl_lead_publish(&f->lead, term, term != 0);
}

/* ---- reads ------------------------------------------------------------------------------------------ */

static const char *const consistent_reads[] = {
    "GET Things {\"P\":\"a\"} CONSISTENT",
    "QUERY Things WHERE P = \"a\" CONSISTENT",
    "SCAN Things CONSISTENT",
    "BATCH GET {\"Things\":[{\"P\":\"a\"}]} CONSISTENT",
};

static void start_with_an_item(struct fixture *f)
{
    start(f, NULL);
    rig_must(&f->rig, "CREATE Things {\"partition_key\":\"P:S\"}");
    rig_must(&f->rig, "PUT Things {\"P\":\"a\"}");
}

static void check_consistent_reads(struct fixture *f, int rc)
{
    for (size_t i = 0; i < sizeof consistent_reads / sizeof consistent_reads[0]; i++) {
        CHECK_MSG(rig_ask(&f->rig, consistent_reads[i]) == rc, "%s: %.*s", consistent_reads[i],
                  (int)f->rig.reply.len, f->rig.reply.data);
        CHECK((memmem(f->rig.reply.data, f->rig.reply.len, "\"a\"", 3) != NULL) == (rc == 0));
    }
}

static void consistent_reads_need_the_lead(void)
{
    struct fixture f;

    start_with_an_item(&f);
    check_consistent_reads(&f, PL_ENOTLEADER);
    lead(&f, 7);
    check_consistent_reads(&f, 0);
    lead(&f, 0);
    check_consistent_reads(&f, PL_ENOTLEADER);
    rig_must(&f.rig, "GET Things {\"P\":\"a\"}");
    CHECK(f.rig.op.reply.has_item);
    rig_deinit(&f.rig);
}

static void a_missing_table_is_told_only_by_the_leader(void)
{
    struct fixture f;

    start(&f, NULL);
    lead(&f, 7);
    CHECK(rig_ask(&f.rig, "GET Newest {\"P\":\"a\"}") == PL_ENOTABLE);
    lead(&f, 0);
    CHECK(rig_ask(&f.rig, "GET Newest {\"P\":\"a\"}") == PL_ENOTLEADER);
    rig_deinit(&f.rig);
}

/* Another node leads for a moment, and then this one again. */
static int lose_and_lead(struct pl_operation *op, struct pl_item item)
{
    struct fixture *f = op->owner;

    (void)item;
    lead(f, 9);
    return 0;
}

static void a_read_over_which_the_lead_changed_was_not_the_newest(void)
{
    struct pl_operation op;
    struct fixture f;

    start_with_an_item(&f);
    lead(&f, 7);
    pl_operation_init(&op, PL_OP_SCAN);
    op.asked.table_name = pl_str("Things");
    op.asked.consistent = true;
    op.row = lose_and_lead;
    op.owner = &f;
    CHECK(pl_router_run(pl_attachment_router(f.rig.attachment), &op));
    CHECK_MSG(op.reply.rc == PL_ENOTLEADER, "%s", pl_error_name(op.reply.rc));
    pl_operation_deinit(&op);
    rig_deinit(&f.rig);
}

static void deferred(struct pl_operation *op)
{
    (void)op;
}

static void a_get_that_was_put_off_needs_the_lead_of_its_own_time(void)
{
    struct pl_operation op;
    struct pl_reason why;
    struct fixture f;

    start_with_an_item(&f);
    lead(&f, 7);
    pl_operation_init(&op, PL_OP_GET);
    op.asked.table_name = pl_str("Things");
    op.asked.consistent = op.asked.deferrable = true;
    op.done = deferred;
    CHECK(pl_json_read_item(pl_str("{\"P\":\"a\"}"), PL_JSON_PLAIN, &op.arena, &op.bytes, &op.asked.item,
                            &why) == 0);
    CHECK(!pl_router_run(pl_attachment_router(f.rig.attachment), &op));
    lead(&f, 0);
    pl_attachment_flush(f.rig.attachment);
    CHECK(op.reply.rc == PL_ENOTLEADER && !op.reply.has_item);
    pl_operation_deinit(&op);
    rig_deinit(&f.rig);
}

/* ---- triggers --------------------------------------------------------------------------------------- */

static void run_triggers(struct fixture *f)
{
    for (int i = 0; i < 10; i++) {
        rig_pass_ms(&f->rig, 1000);
        pl_node_run_triggers(f->rig.node, 1000);
    }
}

/* How often the trigger of Orders has handled this one; 0: never. */
static int times_told(struct fixture *f, const char *id)
{
    char line[64], reply[256];
    const char *at;

    snprintf(line, sizeof line, "GET Told {\"Id\":\"%s\"}", id);
    rig_must(&f->rig, line);
    snprintf(reply, sizeof reply, "%.*s", (int)f->rig.reply.len, f->rig.reply.data);
    at = strstr(reply, "\"Times\":");
    return at == NULL ? 0 : atoi(at + 8);
}

static void triggers_stand_still_unless_this_node_leads(void)
{
    struct fixture f;

    start(&f, PL_TABLES);
    rig_must(&f.rig, "PUT Orders {\"Id\":\"a\"}");
    run_triggers(&f);
    CHECK(times_told(&f, "a") == 0);
    CHECK(rig_ask(&f.rig, "DEADLETTERS Orders/tell PURGE ALL") == PL_ENOTLEADER);
    lead(&f, 7);
    run_triggers(&f);
    CHECK(times_told(&f, "a") == 1);
    rig_must(&f.rig, "DEADLETTERS Orders/tell PURGE ALL");
    lead(&f, 0);
    rig_must(&f.rig, "PUT Orders {\"Id\":\"b\"}");
    run_triggers(&f);
    CHECK(times_told(&f, "b") == 0);
    lead(&f, 8);
    run_triggers(&f);
    rig_must(&f.rig, "PUT Orders {\"Id\":\"c\"}");
    lead(&f, 10); /* nobody here has seen that another node led in between */
    run_triggers(&f);
    CHECK(times_told(&f, "a") == 1 && times_told(&f, "b") == 1 && times_told(&f, "c") == 1);
    rig_deinit(&f.rig);
}

/* ---- batches ---------------------------------------------------------------------------------------- */

static void ignore(struct pl_operation *op)
{
    (void)op;
}

/* A batch of two writes that come back like this ends with `rc`, and so many unprocessed. */
static void check_batch(struct fixture *f, int first, int second, int rc, uint32_t unprocessed)
{
    struct pl_operation batch, children[2];

    pl_operation_init(&batch, PL_OP_BATCH_WRITE);
    batch.children = children;
    batch.child_count = batch.pending = 2;
    batch.done = ignore;
    for (int i = 0; i < 2; i++) {
        pl_operation_init(&children[i], PL_OP_PUT);
        children[i].parent = &batch;
        children[i].reply.rc = i == 0 ? first : second;
        pl_router_returned(pl_attachment_router(f->rig.attachment), &children[i]);
    }
    CHECK(batch.reply.rc == rc && batch.reply.unprocessed == unprocessed);
    pl_operation_deinit(&batch);
}

static void a_batch_is_left_to_the_next_leader_only_when_none_of_it_was_done(void)
{
    struct fixture f;

    start(&f, NULL);
    check_batch(&f, PL_ENOTLEADER, PL_ENOTLEADER, PL_ENOTLEADER, 0);
    check_batch(&f, PL_ENOTLEADER, 0, 0, 1);
    check_batch(&f, PL_ENOTLEADER, PL_EUNSURE, PL_EUNSURE, 0);
    rig_deinit(&f.rig);
}

int main(void)
{
    RUN(consistent_reads_need_the_lead);
    RUN(a_missing_table_is_told_only_by_the_leader);
    RUN(a_read_over_which_the_lead_changed_was_not_the_newest);
    RUN(a_get_that_was_put_off_needs_the_lead_of_its_own_time);
    RUN(triggers_stand_still_unless_this_node_leads);
    RUN(a_batch_is_left_to_the_next_leader_only_when_none_of_it_was_done);
    return test_summary();
}
