/* SPDX-License-Identifier: MIT */
/*
 *     ask ┄▸ answered ─▸ conclude ─┬─ the rows, or a failure ─▸ finish
 *      ▴                           ╰─ undecided: repeat ┄▸ repeated ─╮
 *      ╰─────────────────────────────────────────────────────────────╯
 */
#include "daemon/forward/filter_check.h"

#include "base/fields.h"
#include "model/filter_check.h"
#include "model/wire.h"

#include <stdlib.h>

enum {
    PROBES_MAX = 64, /* on their way at once */
    REPEATS_MAX = 8,
    SHORT_PAGE_ITEMS = 64,
};

/* One question on its way. */
struct probe {
    struct pl_operation get;
    struct pl_leg leg;
};

struct check {
    struct pl_leg *leg;
    struct pl_fields questions; /* those that are not asked yet */
    uint32_t pending, repeats;
    bool is_undecided;
    int rc; /* of the first failure */
    struct pl_reason why;

    /* As the leg and its operation had them at first. */
    void (*done)(struct pl_leg *leg);
    void *owner;
    uint32_t limit;
    bool needs_leader;
};

static void ask(struct check *check);

static void finish(struct check *check)
{
    struct pl_leg *leg = check->leg;

    leg->done = check->done;
    leg->owner = check->owner;
    leg->op->asked.walk.limit = check->limit;
    leg->op->asked.needs_leader = check->needs_leader;
    if (check->rc != 0) {
        leg->op->reply = (struct pl_reply){ 0 };
        pl_operation_fail(leg->op, check->rc, &check->why);
    }
    free(check);
    leg->done(leg);
}

static void begin_page(struct check *check)
{
    check->questions = (struct pl_fields){ .rest = check->leg->op->reply.text };
    check->is_undecided = false;
    ask(check);
}

static void repeated(struct pl_leg *leg)
{
    if (pl_filter_check_has_questions(leg->op))
        begin_page(leg->owner);
    else
        finish(leg->owner);
}

/* An answer is undecided if the entry was too old by then. The leader's entries are newer, and a short page is checked sooner. */
static void repeat(struct check *check)
{
    struct pl_operation *op = check->leg->op;

    if (op->reply.scanned > SHORT_PAGE_ITEMS)
        op->asked.walk.limit = (uint32_t)(op->reply.scanned / 4);
    op->asked.needs_leader = true;
    op->reply = (struct pl_reply){ 0 };
    pl_rpc_client_hurry(&check->leg->loop->meta->rpc_client);
    if (!pl_leg_send(check->leg))
        finish(check);
}

/* The leg still has the reply's bytes. */
static int give_rows(struct check *check)
{
    struct pl_leg *leg = check->leg;
    int rc;

    pl_filter_check_accept_questions(leg->op, false);
    rc = pl_wire_read_reply(pl_buf_view(&leg->reply), leg->needs_plan ? leg->tables : NULL, leg->op,
                            &check->why);
    pl_filter_check_accept_questions(leg->op, true);
    leg->op->reply.text = (struct pl_bytes){ 0 };
    return rc;
}

static void conclude(struct check *check)
{
    if (check->rc == 0 && check->is_undecided && ++check->repeats <= REPEATS_MAX) {
        repeat(check);
        return;
    }
    if (check->rc == 0 && check->is_undecided)
        check->rc =
            pl_reason_set(&check->why, PL_EOVERLOAD,
                          "the index is too far behind its items to check the filter: try again later");
    if (check->rc == 0)
        check->rc = give_rows(check);
    finish(check);
}

static void end_probe(struct check *check, struct probe *probe)
{
    const struct pl_reply *reply = &probe->get.reply;

    if (reply->rc == PL_ECONFLICT)
        check->is_undecided = true;
    else if (reply->rc != 0 && check->rc == 0)
        check->rc = pl_reason_set(&check->why, reply->rc, "%s", pl_reply_sentence(reply));
    pl_leg_deinit(&probe->leg);
    pl_operation_deinit(&probe->get);
    free(probe);
}

static void answered(struct pl_leg *leg)
{
    struct check *check = leg->owner;

    check->pending--;
    end_probe(check, pl_container_of(leg, struct probe, leg));
    pl_rpc_client_hurry(&check->leg->loop->meta->rpc_client);
    ask(check);
}

/* Only the leader is sure to have an item that is as new as its entry. */
static void send_probe(struct check *check, struct probe *probe)
{
    const struct pl_leg *walk = check->leg;
    struct pl_operation *get = &probe->get;
    struct pl_bytes key = pl_fields_take_sized(&check->questions);

    pl_operation_init(get, PL_OP_GET);
    get->asked.table_name = walk->op->asked.table_name;
    get->asked.needs_leader = get->asked.is_free = true;
    pl_filter_check_set_question(get, pl_fields_take_sized(&check->questions));
    probe->leg = (struct pl_leg){
        .loop = walk->loop, .op = get, .client = walk->client, .done = answered, .owner = check
    };
    if (check->questions.failed || pl_item_check(key, &get->asked.item) != 0) {
        get->reply.rc = pl_operation_refuse(get, PL_EIO, "another node's reply has a malformed question");
    } else if (pl_leg_send(&probe->leg)) {
        check->pending++;
        return;
    }
    end_probe(check, probe);
}

static void ask(struct check *check)
{
    while (check->rc == 0 && !check->is_undecided && check->pending < PROBES_MAX &&
           pl_fields_remain(&check->questions)) {
        struct probe *probe = malloc(sizeof *probe);

        if (probe == NULL)
            check->rc = PL_ENOMEM;
        else
            send_probe(check, probe);
    }
    if (check->pending == 0)
        conclude(check);
}

void pl_filter_check_run(struct pl_leg *leg)
{
    struct check *check = malloc(sizeof *check);

    if (check == NULL) {
        leg->op->reply = (struct pl_reply){ .rc = PL_ENOMEM };
        leg->done(leg);
        return;
    }
    *check = (struct check){ .leg = leg,
                             .done = leg->done,
                             .owner = leg->owner,
                             .limit = leg->op->asked.walk.limit,
                             .needs_leader = leg->op->asked.needs_leader };
    leg->done = repeated;
    leg->owner = check;
    pl_rpc_client_hurry(&leg->loop->meta->rpc_client);
    begin_page(check);
}
