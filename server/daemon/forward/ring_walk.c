/* SPDX-License-Identifier: MIT */
#include "daemon/forward/ring_walk.h"

#include "daemon/forward/leg.h"
#include "engine/execute/dead_letter.h"
#include "node/router/metrics_sum.h"

#include <stdio.h>

/* In the operation's arena. */
struct walk {
    struct pl_operation *op;
    struct pl_operation part; /* for one run */
    struct pl_leg leg;
    struct pl_metrics_sum sum;
    bool is_incomplete;
    uint16_t absent;                      /* the last group that was left out */
    char last[PL_DEAD_LETTER_NAME_BYTES]; /* the id of the last row */
};

static uint32_t partition_count(const struct walk *walk)
{
    return pl_node_partition_count(walk->leg.loop->options.node);
}

/* Clients take PL_ENOTLEADER as advice to ask another node, which would not help. */
static void end(struct walk *walk, int rc)
{
    struct pl_operation *op = walk->op;
    const struct pl_reason *why = walk->part.reply.rc == rc ? walk->part.reply.why : NULL;

    if (rc != 0 && op->name != PL_OP_DEAD_LETTERS && op->reply.count > 0)
        pl_operation_refuse(op, rc, "%s (%llu were %s: ask again for the others)", pl_reason_text(why, rc),
                            (unsigned long long)op->reply.count,
                            op->name == PL_OP_PURGE_DEAD_LETTERS ? "purged" : "replayed");
    else if (rc != 0)
        pl_operation_fail(op, rc, why);
    op->reply.rc = rc == PL_ENOTLEADER ? PL_ECLOSED : rc;
    pl_leg_deinit(&walk->leg);
    pl_operation_deinit(&walk->part);
    pl_metrics_sum_deinit(&walk->sum);
    walk->leg.loop->scatters--;
}

static void finish(struct walk *walk, int rc)
{
    end(walk, rc);
    walk->op->done(walk->op);
}

static void finish_with_sum(struct walk *walk)
{
    struct pl_operation *op = walk->op;
    struct pl_buf text = { 0 };
    int rc = pl_metrics_sum_write(&walk->sum, walk->is_incomplete, &text);

    if (rc == 0)
        op->reply.text = pl_arena_copy(&op->arena, pl_buf_view(&text));
    pl_buf_deinit(&text);
    finish(walk, rc == 0 && op->reply.text.data == NULL ? PL_ENOMEM : rc);
}

static int take_row(struct pl_operation *part, struct pl_item item)
{
    struct walk *walk = pl_container_of(part, struct walk, part);
    struct pl_value id;

    if (pl_item_find(item, pl_str("id"), &id))
        snprintf(walk->last, sizeof walk->last, "%.*s", (int)id.payload.len, id.payload.data);
    return walk->op->row == NULL ? 0 : walk->op->row(walk->op, item);
}

static bool send_part(struct walk *walk, uint32_t first)
{
    struct pl_asked asked = walk->part.asked;

    pl_operation_reset(&walk->part, walk->op->name);
    walk->part.asked = asked;
    walk->part.row = take_row;
    walk->part.is_abandoned = walk->op->is_abandoned;
    walk->leg.first = first;
    return pl_leg_send(&walk->leg);
}

static void go_on(struct walk *walk, uint32_t first)
{
    pl_rpc_client_hurry(&walk->leg.loop->meta->rpc_client);
    if (!send_part(walk, first))
        finish(walk, walk->part.reply.rc);
}

/* ---- metrics ------------------------------------------------------------------------------------------ */

static void measured(struct pl_leg *leg)
{
    struct walk *walk = leg->owner;
    int rc = walk->part.reply.rc;
    uint32_t next;

    if (rc == PL_ENOTLEADER) {
        walk->is_incomplete = true;
        walk->absent = leg->group;
        rc = 0;
    } else if (rc == 0) {
        rc = pl_metrics_sum_add(&walk->sum, walk->part.reply.text, leg->group);
    }
    next = walk->is_incomplete ? pl_leg_next_without(leg, walk->absent) : leg->next;
    if (rc != 0)
        finish(walk, rc);
    else if (next == 0)
        finish_with_sum(walk);
    else
        go_on(walk, next);
}

/* ---- dead letters ------------------------------------------------------------------------------------- */

/* A page has a last key only if another dead letter follows. So a full page goes on to the next runs, which add no row. */
static void listed(struct pl_leg *leg)
{
    struct walk *walk = leg->owner;
    struct pl_operation *op = walk->op;
    const struct pl_reply *reply = &walk->part.reply;
    struct pl_asked_walk *asked = &walk->part.asked.walk;
    uint32_t limit = op->asked.walk.limit == 0 ? PL_DEAD_LETTERS_PAGE_DEFAULT : op->asked.walk.limit;

    op->reply.scanned = op->reply.count += reply->count;
    if (reply->rc != 0 || (!reply->has_last_key && leg->next == 0)) {
        finish(walk, reply->rc);
    } else if (reply->has_last_key) {
        finish(walk, pl_dead_letters_set_last_key(op, pl_str(walk->last)));
    } else {
        asked->limit = limit - (uint32_t)op->reply.count;
        asked->page_bytes = asked->limit == 0 ? PL_READ_PAGE_BYTES_MAX : reply->page_bytes;
        go_on(walk, leg->next);
    }
}

/* What is not valid goes to partition 0, whose group words the error. */
static uint32_t first_partition(struct walk *walk)
{
    uint16_t partition;
    uint64_t sequence;

    if (walk->op->name == PL_OP_DESCRIBE || pl_dead_letters_start(&walk->part, &partition, &sequence) != 0)
        return 0;
    return partition < partition_count(walk) ? partition : partition_count(walk) - 1;
}

/* The run was interrupted, and names the last dead letter that it has handled. */
static void resume(struct walk *walk)
{
    struct pl_asked_walk *asked = &walk->part.asked.walk;

    asked->has_start_key = true;
    asked->start_key = walk->part.reply.last_key;
    asked->start_key.bytes = pl_arena_copy(&walk->op->arena, asked->start_key.bytes);
    if (asked->start_key.bytes.data == NULL)
        finish(walk, PL_ENOMEM);
    else
        go_on(walk, first_partition(walk));
}

static void changed(struct pl_leg *leg)
{
    struct walk *walk = leg->owner;
    const struct pl_reply *reply = &walk->part.reply;
    int rc = reply->rc != 0 ? reply->rc : pl_metrics_sum_add(&walk->sum, reply->text, leg->group);

    walk->op->reply.count += reply->count;
    if (rc != 0)
        finish(walk, rc);
    else if (reply->has_last_key)
        resume(walk);
    else if (leg->next == 0 || walk->op->asked.dead_letter.len > 0)
        finish_with_sum(walk);
    else
        go_on(walk, leg->next);
}

/* ---- the interface ------------------------------------------------------------------------------------ */

bool pl_ring_walk_run(struct pl_loop *loop, struct pl_operation *op, const struct pl_link *client)
{
    struct walk *walk = pl_arena_zalloc(&op->arena, 1, sizeof *walk);

    if (walk == NULL) {
        op->reply.rc = PL_ENOMEM;
        return true;
    }
    walk->op = op;
    pl_operation_init(&walk->part, op->name);
    walk->part.asked = op->asked;
    walk->part.asked.consistent = true; /* triggers run on the leaders */
    walk->leg = (struct pl_leg){ .loop = loop, .op = &walk->part, .client = client, .owner = walk };
    walk->leg.done = op->name == PL_OP_DESCRIBE       ? measured
                     : op->name == PL_OP_DEAD_LETTERS ? listed
                                                      : changed;
    loop->scatters++;
    if (send_part(walk, first_partition(walk)))
        return false;
    end(walk, walk->part.reply.rc);
    return true;
}
