/* SPDX-License-Identifier: MIT */
#include "daemon/forward/scatter.h"

#include "daemon/forward/filter_check.h"
#include "daemon/forward/leg.h"
#include "daemon/forward/ring_lookup.h"
#include "daemon/forward/ring_search.h"
#include "daemon/forward/ring_walk.h"
#include "model/filter_check.h"
#include "node/router/describe.h"
#include "node/router/gather.h"

/* In the operation's arena. */
struct scatter {
    struct pl_loop *loop;
    struct pl_operation *op;
    uint32_t leg_count, pending;
    struct walk *walk; /* NULL unless it goes from run to run */
    struct pl_leg legs[];
};

struct walk {
    struct pl_asked_walk asked; /* as it was at first */
    struct pl_reply sum;        /* of the runs so far */
    uint64_t index_halves;
    /* DESCRIBE */
    struct pl_table *table;          /* a reference, from the first run on */
    struct pl_bytes migration_error; /* of the first run that has one */
    bool is_incomplete;
    uint16_t absent; /* the last group that was left out */
};

/* Clients take PL_ENOTLEADER as advice to ask another node, which would not help. */
static void end(struct scatter *scatter)
{
    for (uint32_t i = 0; i < scatter->leg_count; i++)
        pl_leg_deinit(&scatter->legs[i]);
    if (scatter->walk != NULL) {
        scatter->op->asked.walk = scatter->walk->asked;
        pl_table_unref(scatter->walk->table);
    }
    if (pl_filter_check_accepts_questions(scatter->op))
        pl_filter_check_accept_questions(scatter->op, false);
    if (scatter->op->reply.rc == PL_ENOTLEADER)
        scatter->op->reply.rc = PL_ECLOSED;
    scatter->loop->scatters--;
}

static void finish(struct scatter *scatter)
{
    end(scatter);
    scatter->op->done(scatter->op);
}

static void single_done(struct pl_leg *leg)
{
    if (pl_filter_check_has_questions(leg->op))
        pl_filter_check_run(leg);
    else
        finish(leg->owner);
}

/* ---- batches ------------------------------------------------------------------------------------------ */

static void gather(struct pl_operation *batch)
{
    uint64_t size_bytes = 0;
    int rc = 0;

    /* Without memory for this, the indexes' capacity counts as the table's. */
    if (batch->asked.report == PL_CAPACITY_INDEXES)
        batch->reply.capacity.indexes =
            pl_arena_alloc(&batch->arena, PL_CAPACITY_INDEXES_MAX * sizeof(struct pl_index_capacity));
    for (struct pl_operation *child = batch->children;
         child < batch->children + batch->child_count && rc == 0; child++) {
        if (child->reply.rc == PL_ENOTLEADER || child->reply.rc == PL_EMOVED) {
            child->reply.rc = PL_ETHROUGHPUT;
            child->reply.unprocessed = 1; /* it was not throttled: its group did not answer */
        }
        if (batch->name == PL_OP_BATCH_WRITE)
            pl_gather_write(batch, child);
        else
            batch->reply.rc = rc = pl_gather_read(batch, child, &size_bytes);
    }
    pl_gather_end(batch);
    if (batch->reply.rc == PL_ETHROUGHPUT && batch->children[0].reply.unprocessed > 0)
        batch->reply.rc = PL_ECLOSED;
}

/* A codec names the table of a child that is left out too. */
static void find_table(const struct pl_leg *leg)
{
    struct pl_table *table = pl_tables_find(leg->tables, leg->op->asked.table_name);

    if (table != NULL)
        leg->op->plan.table = pl_table_ref(table);
    else if (leg->op->reply.rc != PL_EUNSURE)
        leg->op->reply = (struct pl_reply){ .rc = PL_ENOTABLE };
}

static void child_done(struct pl_leg *leg)
{
    struct scatter *scatter = leg->owner;

    if (leg->needs_plan && leg->op->plan.table == NULL)
        find_table(leg);
    if (--scatter->pending > 0)
        return;
    gather(scatter->op);
    finish(scatter);
}

static bool send_children(struct scatter *scatter)
{
    struct pl_operation *batch = scatter->op;

    for (uint32_t i = 0; i < batch->child_count; i++) {
        struct pl_operation *child = &batch->children[i];

        child->parent = batch;
        child->owner = batch->owner;
        child->features = batch->features;
        child->asked.report = batch->asked.report;
        if (child->name == PL_OP_PUT)
            child->asked.shows_duplicate = true; /* the batch's reply takes it from the child */
        scatter->legs[i].op = child;
        scatter->legs[i].done = child_done;
        scatter->pending += pl_leg_send(&scatter->legs[i]);
    }
    if (scatter->pending == 0)
        gather(batch);
    return scatter->pending > 0;
}

static void batch_done(struct pl_leg *leg)
{
    if (!leg->is_valid_batch || !send_children(leg->owner))
        finish(leg->owner);
}

/* One mistake fails the whole batch before anything is done. Then it is sent in one piece, for its error. */
static bool send_batch(struct scatter *scatter)
{
    struct pl_leg *leg = &scatter->legs[0];

    leg->op = scatter->op;
    leg->done = batch_done;
    return pl_leg_send(leg) || (leg->is_valid_batch && send_children(scatter));
}

/* ---- walks -------------------------------------------------------------------------------------------- */

static void go_on(struct scatter *scatter, uint32_t first)
{
    scatter->legs[0].first = first;
    pl_rpc_client_hurry(&scatter->loop->meta->rpc_client);
    if (!pl_leg_send(&scatter->legs[0]))
        finish(scatter);
}

static void scan_done(struct pl_leg *leg)
{
    struct scatter *scatter = leg->owner;
    struct walk *walk = scatter->walk;
    struct pl_reply *reply = &scatter->op->reply;
    struct pl_asked_walk *asked = &scatter->op->asked.walk;

    if (pl_filter_check_has_questions(leg->op)) {
        pl_filter_check_run(leg);
        return;
    }
    reply->count = walk->sum.count += reply->count;
    reply->scanned = walk->sum.scanned += reply->scanned;
    reply->capacity.table_halves = walk->sum.capacity.table_halves += reply->capacity.table_halves;
    if (reply->capacity.index_count > 0)
        reply->capacity.indexes[0].halves = walk->index_halves += reply->capacity.indexes[0].halves;
    if (reply->rc != 0 || reply->has_last_key || leg->next == 0) {
        finish(scatter);
        return;
    }
    asked->has_start_key = false;
    asked->start_key = (struct pl_item){ 0 };
    asked->limit = walk->asked.limit == 0 ? 0 : walk->asked.limit - (uint32_t)reply->scanned;
    asked->page_bytes = reply->page_bytes;
    asked->read_bytes = reply->read_bytes;
    go_on(scatter, leg->next);
}

static int begin_sizes(struct walk *walk, struct pl_operation *op, struct pl_table *table)
{
    pl_table_unref(walk->table);
    walk->table = pl_table_ref(table);
    walk->migration_error = pl_str("");
    walk->sum.keyspace_count = pl_describe_count_sizes(table);
    walk->sum.keyspace_sizes =
        pl_arena_zalloc(&op->arena, walk->sum.keyspace_count, sizeof *walk->sum.keyspace_sizes);
    return walk->sum.keyspace_sizes == NULL ? PL_ENOMEM : 0;
}

static bool has_same_keyspaces(const struct pl_table *a, const struct pl_table *b)
{
    bool is_same = a != NULL && a->id == b->id && a->index_count == b->index_count &&
                   pl_table_migration_id(a) == pl_table_migration_id(b);

    for (uint32_t i = 0; is_same && i < a->index_count; i++)
        is_same = a->indexes[i].id == b->indexes[i].id;
    return is_same;
}

/* Returns 1 if the table has changed since the first run, so that the walk must begin again. */
static int add_sizes(struct walk *walk, const struct pl_leg *leg, struct pl_table *table)
{
    const struct pl_reply *reply = &leg->op->reply;
    int rc = leg->first == 0 ? begin_sizes(walk, leg->op, table) : !has_same_keyspaces(walk->table, table);

    if (rc == 0 && reply->rc == PL_ENOTLEADER) {
        walk->is_incomplete = true;
        walk->absent = leg->group;
    }
    if (rc == 0 && reply->rc == 0 && reply->text.len > 0 && walk->migration_error.len == 0) {
        walk->migration_error = pl_arena_copy(&leg->op->arena, reply->text);
        rc = walk->migration_error.data == NULL ? PL_ENOMEM : 0;
    }
    for (uint32_t i = 0; rc == 0 && i < reply->keyspace_count && i < walk->sum.keyspace_count; i++) {
        walk->sum.keyspace_sizes[i].items += reply->keyspace_sizes[i].items;
        walk->sum.keyspace_sizes[i].size_bytes += reply->keyspace_sizes[i].size_bytes;
    }
    return rc;
}

static int describe(struct walk *walk, struct pl_operation *op, struct pl_table *table, int64_t now_ms)
{
    struct pl_description description = { .table = table,
                                          .sizes = walk->sum.keyspace_sizes,
                                          .migration_error = walk->migration_error,
                                          .is_incomplete = walk->is_incomplete,
                                          .now_ms = now_ms };
    int rc;

    pl_table_unref(op->plan.table);
    op->plan.table = pl_table_ref(table);
    op->reply = walk->sum;
    op->reply.unprocessed = walk->is_incomplete;
    pl_buf_clear(&op->reply_bytes);
    rc = pl_describe_table(&description, &op->reply_bytes);
    op->reply.text = pl_buf_view(&op->reply_bytes);
    return rc;
}

static void describe_done(struct pl_leg *leg)
{
    struct scatter *scatter = leg->owner;
    struct pl_operation *op = scatter->op;
    struct pl_table *table = pl_tables_find_described(leg->tables, op->asked.table_name);
    int rc = op->reply.rc;
    uint32_t next = 0;

    if ((rc == 0 || rc == PL_ENOTLEADER) && table != NULL)
        rc = add_sizes(scatter->walk, leg, table);
    else if (rc == 0)
        rc = PL_ENOTABLE;
    if (rc == 0)
        next = scatter->walk->is_incomplete ? pl_leg_next_without(leg, scatter->walk->absent) : leg->next;
    if (rc == 1 || next != 0) {
        go_on(scatter, next);
        return;
    }
    op->reply.rc =
        rc != 0 ? rc : describe(scatter->walk, op, table, pl_node_wall_ms(scatter->loop->options.node));
    finish(scatter);
}

/* ---- the interface ------------------------------------------------------------------------------------ */

static bool filters_index(const struct pl_operation *op)
{
    return (op->name == PL_OP_QUERY || op->name == PL_OP_SCAN) && op->asked.walk.index_name.len > 0 &&
           (op->asked.filter_text.len > 0 || op->plan.filter != NULL);
}

static bool send_whole(struct scatter *scatter)
{
    struct pl_operation *op = scatter->op;
    struct pl_leg *leg = &scatter->legs[0];

    if (filters_index(op))
        pl_filter_check_accept_questions(op, true);
    leg->op = op;
    leg->done = op->name == PL_OP_SCAN ? scan_done : op->name == PL_OP_DESCRIBE ? describe_done : single_done;
    if (leg->done == single_done)
        return pl_leg_send(leg);
    scatter->walk = pl_arena_zalloc(&op->arena, 1, sizeof *scatter->walk);
    if (scatter->walk == NULL) {
        op->reply.rc = PL_ENOMEM;
        return false;
    }
    scatter->walk->asked = op->asked.walk;
    return pl_leg_send(leg);
}

bool pl_scatter_run(struct pl_loop *loop, struct pl_operation *op, const struct pl_link *client,
                    bool needs_plan)
{
    bool has_children = pl_leg_is_batch(op) && op->child_count > 0;
    uint32_t count = has_children ? op->child_count : 1;
    struct scatter *scatter;

    if (op->name == PL_OP_GET && pl_leg_get_directly(loop, op))
        return true;
    if (op->asked.walk.claims == PL_CLAIMS_LOOKUP)
        return pl_ring_lookup_run(loop, op, client, needs_plan);
    if (op->name == PL_OP_SEARCH)
        return pl_ring_search_run(loop, op, client, needs_plan);
    if (pl_ring_walk_takes(op))
        return pl_ring_walk_run(loop, op, client);
    scatter = pl_arena_zalloc(&op->arena, 1, sizeof *scatter + count * sizeof scatter->legs[0]);
    if (scatter == NULL) {
        op->reply.rc = PL_ENOMEM;
        return true;
    }
    *scatter = (struct scatter){ .loop = loop, .op = op, .leg_count = count };
    for (struct pl_leg *leg = scatter->legs; leg < scatter->legs + count; leg++) {
        leg->loop = loop;
        leg->client = client;
        leg->needs_plan = needs_plan;
        leg->owner = scatter;
    }
    loop->scatters++;
    if (has_children ? send_batch(scatter) : send_whole(scatter))
        return false;
    end(scatter);
    return true;
}
