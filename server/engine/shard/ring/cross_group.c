/* SPDX-License-Identifier: MIT */
#include "engine/shard/ring/cross_group.h"

#include "engine/execute/commit.h"
#include "engine/execute/prepare.h"
#include "engine/outbox/receiver.h"
#include "engine/records/history.h"
#include "engine/shard/calls/fetches.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/checkpoint.h"
#include "engine/shard/dispatch.h"
#include "engine/shard/health.h"
#include "engine/shard/internal.h"
#include "engine/shard/leadership.h"
#include "engine/shard/maintain.h"
#include "engine/shard/pipeline.h"
#include "engine/shard/ring/rebalance.h"
#include "engine/shard/turn.h"
#include "engine/two_phase/coordinator.h"
#include "engine/two_phase/participant.h"

#include <stdlib.h>

enum { INBOX_BYTES_MAX = 64 << 20, EXPIRIES_MAX = 1024 };

/* The messages of one RPC. */
struct letter {
    struct letter *next;
    uint16_t from;
    size_t len;
    struct pl_fields rest;
    char bytes[];
};

/* The delete of an expired item that has become a transaction. Nobody waits for its reply. */
struct expiry {
    struct expiry *next, **at;
    uint64_t *count;
    struct pl_operation op;
};

struct pl_cross_group {
    struct pl_lock_table *locks;
    struct pl_outbox *outbox;
    struct pl_participant *participant;
    struct pl_coordinator *coordinator;
    struct pl_outbox_routes routes;
    struct pl_fetches fetches;
    struct letter *inbox, **inbox_end;
    size_t inbox_bytes;
    struct expiry *expiries;
    uint32_t expiry_count;
    uint32_t unloaded; /* 1 + a partition that was gained, and whose records could not be loaded yet */
    bool is_loaded;    /* for a leadership, which may be over */
    bool is_stopping;
};

/* ---- a turn ------------------------------------------------------------------------------------------- */

static bool may_write(const struct pl_leader_turn *turn)
{
    struct pl_shard *shard = turn->writer.state;

    return !shard->is_paused && shard->cross_group->unloaded == 0 && pl_shard_is_in_office(shard) &&
           pl_shard_check_writable(shard) == 0 && pl_shard_memory_has_room(shard) &&
           pl_shard_pipeline_has_room(shard);
}

static uint64_t newest_batch(const struct pl_leader_turn *turn)
{
    return pl_shard_changed_batch(turn->writer.state);
}

static uint64_t confirming_batch(const struct pl_leader_turn *turn)
{
    return pl_shard_confirming_batch(turn->writer.state);
}

static bool leads(const struct pl_shard *shard)
{
    return pl_shard_leads(shard) && !pl_shard_has_failed(shard);
}

/* The caller has renewed the view. */
static struct pl_leader_turn turn_of(struct pl_shard *shard)
{
    return (struct pl_leader_turn){ .writer = pl_shard_writer(shard),
                                    .term = leads(shard) ? pl_shard_lead_term(shard) : 0,
                                    .now_ns = pl_shard_now_ns(shard),
                                    .applied_batch = pl_shard_applied_batch(shard),
                                    .space_error = pl_shard_check_space(shard),
                                    .is_blocked = shard->barriers != NULL,
                                    .is_stopping = shard->cross_group->is_stopping,
                                    .may_write = may_write,
                                    .newest_batch = newest_batch,
                                    .confirming_batch = confirming_batch };
}

static void set_crossing(struct pl_shard *shard, bool crosses)
{
    struct pl_cross_group *x = shard->cross_group;

    x->routes = pl_outbox_routes(x->outbox, pl_shard_own_epochs(shard));
    shard->crosses_groups = crosses;
    shard->evaluator.routes = crosses ? &x->routes : NULL;
    shard->evaluator.locks = crosses ? x->locks : NULL;
}

static void drop_oldest_letter(struct pl_cross_group *x)
{
    struct letter *letter = x->inbox;

    x->inbox = letter->next;
    if (x->inbox == NULL)
        x->inbox_end = &x->inbox;
    PL_ASSERT(x->inbox_bytes >= sizeof *letter + letter->len);
    x->inbox_bytes -= sizeof *letter + letter->len;
    free(letter);
}

void pl_shard_receive_messages(struct pl_shard *shard, uint16_t from, struct pl_bytes body)
{
    struct pl_cross_group *x = shard->cross_group;
    struct letter *letter = x->inbox_bytes < INBOX_BYTES_MAX ? malloc(sizeof *letter + body.len) : NULL;

    if (letter == NULL)
        return;
    *letter =
        (struct letter){ .from = from, .len = body.len, .rest.rest = pl_bytes(letter->bytes, body.len) };
    memcpy(letter->bytes, body.data, body.len);
    *x->inbox_end = letter;
    x->inbox_end = &letter->next;
    x->inbox_bytes += sizeof *letter + body.len;
    set_crossing(shard, true);
}

static void receive_entries(struct pl_shard *shard, struct pl_leader_turn *turn, uint16_t from,
                            struct pl_bytes body)
{
    size_t change_count = pl_shard_gathering(shard)->change_count;

    pl_outbox_receive(turn, &shard->rpcs, from, body);
    if (pl_shard_gathering(shard)->change_count > change_count)
        pl_shard_count_delivery(shard);
}

static void hear(struct pl_shard *shard, struct pl_leader_turn *turn, struct letter *letter)
{
    struct pl_cross_group *x = shard->cross_group;
    enum pl_group_message_kind kind = (enum pl_group_message_kind)pl_fields_take(&letter->rest, 1, UINT8_MAX);
    struct pl_bytes body = pl_fields_take_sized(&letter->rest);

    if (kind == PL_MESSAGE_DELIVER)
        receive_entries(shard, turn, letter->from, body);
    else if (kind == PL_MESSAGE_FETCH)
        pl_fetches_serve(&x->fetches, turn, letter->from, body);
    else if (kind == PL_MESSAGE_FETCHED)
        pl_fetches_hear(&x->fetches, shard, letter->from, body);
    else if (kind == PL_MESSAGE_DELIVERED)
        pl_outbox_hear(x->outbox, turn, letter->from, body);
    else if (kind == PL_MESSAGE_PREPARE || kind == PL_MESSAGE_RESOLVE)
        pl_participant_hear(x->participant, turn, letter->from, kind, body);
    else if (kind == PL_MESSAGE_PREPARED || kind == PL_MESSAGE_RESOLVED || kind == PL_MESSAGE_INQUIRE)
        pl_coordinator_hear(x->coordinator, turn, letter->from, kind, body);
}

static int load_partition(struct pl_cross_group *x, const struct pl_leader_turn *turn, uint16_t partition)
{
    int rc = pl_outbox_load(x->outbox, turn, partition);

    if (rc == 0)
        rc = pl_coordinator_load(x->coordinator, turn, partition);
    return rc != 0 ? rc : pl_participant_load(x->participant, turn, partition);
}

static void load_gained(struct pl_cross_group *x, const struct pl_leader_turn *turn)
{
    const struct pl_writer *writer = &turn->writer;
    uint16_t partition = (uint16_t)(x->unloaded - 1);

    if (pl_history_load_clock(&writer->evaluator->history, writer->view->snapshot, writer->catalog->tables,
                              partition) != 0 ||
        load_partition(x, turn, partition) != 0)
        return;
    x->unloaded = 0;
    pl_lock_table_set_incomplete(x->locks, false);
}

/* True: work is left for lack of time. */
static bool step_as_leader(struct pl_shard *shard, struct pl_leader_turn *turn)
{
    struct pl_cross_group *x = shard->cross_group;
    bool is_late = false;

    if (x->unloaded != 0)
        load_gained(x, turn);
    while (x->inbox != NULL && !is_late && may_write(turn)) {
        if (pl_fields_remain(&x->inbox->rest))
            hear(shard, turn, x->inbox);
        else
            drop_oldest_letter(x);
        is_late = x->inbox != NULL && pl_shard_must_yield(shard, turn->now_ns);
    }
    return pl_participant_step(x->participant, turn) || is_late;
}

static bool is_idle(const struct pl_cross_group *x)
{
    return x->inbox == NULL && x->fetches.count == 0 && x->unloaded == 0 &&
           pl_outbox_stats(x->outbox).queues == 0 && pl_participant_stats(x->participant).is_idle &&
           pl_coordinator_stats(x->coordinator).is_idle;
}

/* With one group a connection's writes are pipelined, so none may overtake one that waits. */
static bool must_hold_writes(const struct pl_shard *shard)
{
    const struct pl_cross_group *x = shard->cross_group;

    return x->unloaded != 0 || (!shard->is_spread && (pl_participant_stats(x->participant).waiters > 0 ||
                                                      pl_coordinator_stats(x->coordinator).operations > 0));
}

bool pl_shard_step_cross_group(struct pl_shard *shard)
{
    struct pl_cross_group *x = shard->cross_group;
    struct pl_leader_turn turn;
    bool is_late;

    if (!shard->is_spread && !shard->crosses_groups)
        return false;
    if (!leads(shard))
        pl_shard_lose_cross_group(shard);
    set_crossing(shard, shard->is_spread || !is_idle(x));
    if (is_idle(x) || pl_shard_renew_view(shard) != 0) {
        shard->holds_writes = shard->holds_writes || x->unloaded != 0;
        return false;
    }
    turn = turn_of(shard);
    is_late = turn.term != 0 && step_as_leader(shard, &turn);
    if (!shard->is_spread)
        pl_coordinator_end_reservations(x->coordinator);
    pl_coordinator_step(x->coordinator, &turn);
    pl_outbox_step(x->outbox, &turn);
    pl_fetches_step(&x->fetches, &turn);
    shard->holds_writes = shard->holds_writes || must_hold_writes(shard);
    if (turn.term == 0)
        pl_shard_drop_view(shard);
    return is_late;
}

/* ---- partitions and leadership ------------------------------------------------------------------------ */

void pl_shard_lose_cross_group(struct pl_shard *shard)
{
    struct pl_cross_group *x = shard->cross_group;

    if (!x->is_loaded)
        return;
    x->is_loaded = false;
    x->unloaded = 0;
    pl_lock_table_set_incomplete(x->locks, true); /* a shard that has failed may still serve reads */
    pl_coordinator_lose_lead(x->coordinator);
    pl_participant_lose_lead(x->participant);
    pl_outbox_give_up(x->outbox, PL_OUTBOX_ALL);
    pl_rpc_queue_clear(&shard->rpcs);
    while (x->inbox != NULL)
        drop_oldest_letter(x);
}

/* The catalog gets its version when the data first spreads. Before that there are no such records. */
int pl_shard_load_cross_group(struct pl_shard *shard)
{
    struct pl_cross_group *x = shard->cross_group;
    struct pl_leader_turn turn;
    int rc;

    pl_shard_lose_cross_group(shard);
    x->is_loaded = true;
    pl_lock_table_set_incomplete(x->locks,
                                 false); /* nobody reads consistently before the lead is published */
    if (!shard->is_spread && pl_shard_catalog(shard)->tables->catalog_version == 0)
        return 0;
    set_crossing(shard, true);
    rc = pl_shard_renew_view(shard);
    turn = turn_of(shard);
    for (uint32_t p = 0; p < shard->partition_count && rc == 0; p++)
        if (x->routes.epochs[p] != 0)
            rc = load_partition(x, &turn, (uint16_t)p);
    pl_shard_drop_view(shard);
    return rc;
}

/* A gained partition is loaded later in the same turn, before anything is evaluated or applied. */
void pl_shard_change_owner(struct pl_shard *shard, uint16_t partition)
{
    struct pl_cross_group *x = shard->cross_group;
    struct pl_leader_turn turn = turn_of(shard);

    if (x->routes.epochs[partition] != 0) {
        PL_ASSERT(x->unloaded == 0 || x->unloaded == 1U + partition);
        x->unloaded = 1U + partition;
        pl_lock_table_set_incomplete(x->locks, true);
        return;
    }
    pl_coordinator_drop(x->coordinator, partition);
    pl_participant_drop(x->participant, &turn, partition);
    pl_outbox_give_up(x->outbox, partition);
}

bool pl_shard_has_loaded(const struct pl_shard *shard)
{
    return shard->cross_group->unloaded == 0;
}

void pl_shard_stop_cross_group(struct pl_shard *shard)
{
    if (shard->cross_group != NULL)
        shard->cross_group->is_stopping = true;
}

/* ---- operations --------------------------------------------------------------------------------------- */

static bool is_transaction(const struct pl_operation *op)
{
    return op->name == PL_OP_TRANSACT_GET || op->name == PL_OP_TRANSACT_WRITE || op->name == PL_OP_CALL ||
           op->name == PL_OP_COMMIT || op->name == PL_OP_UPDATE_PROGRESS;
}

/* Without a token, any partition can coordinate a function's commit. The sender does not learn its epoch. */
static int check_owner(const struct pl_shard *shard, struct pl_operation *op)
{
    const uint32_t *epochs = shard->cross_group->routes.epochs;

    if (op->name != PL_OP_COMMIT && (op->name != PL_OP_CALL || op->asked.token.data != NULL)) {
        op->reply.epoch = shard->is_spread ? epochs[op->plan.partition] : 0;
        return epochs[op->plan.partition] != 0 ? 0 : PL_EMOVED;
    }
    for (uint32_t p = 0; p < shard->partition_count && epochs[op->plan.partition] == 0; p++)
        op->plan.partition = (uint16_t)p;
    return epochs[op->plan.partition] != 0 ? 0 : PL_EMOVED;
}

static bool is_rerun(const struct pl_operation *op)
{
    return op->plan.commit != NULL && op->plan.commit->history.conflicts > 0;
}

/* A function that conflicts again needs a reservation, which only an attempt can get. */
static bool needs_attempt(const struct pl_shard *shard, struct pl_operation *op)
{
    const struct pl_cross_group *x = shard->cross_group;
    struct pl_bytes reads = op->plan.commit != NULL ? op->plan.commit->reads : pl_str("");
    bool needs = pl_coordinator_has_token(x->coordinator, op);
    struct pl_read read;

    for (struct pl_operation *child = op->children; child < op->children + op->child_count; child++) {
        child->reply.epoch = shard->is_spread ? x->routes.epochs[child->plan.partition] : 0;
        needs = needs || x->routes.epochs[child->plan.partition] == 0;
    }
    while (!needs && pl_read_set_take(&reads, &read))
        needs = x->routes.epochs[pl_get_be16(read.place.key.data)] == 0;
    return needs || (shard->is_spread && is_rerun(op) &&
                     pl_read_set_validate(op->plan.commit->reads, op->plan.commit->seed,
                                          &shard->evaluator.view) == PL_ECONFLICT);
}

/* Of another group, only one partition is known to be in one place. */
static bool writes_in_one_group(const struct pl_cross_group *x, const struct pl_operation *call)
{
    uint16_t first = call->children[0].plan.partition;

    for (uint32_t i = 1; i < call->child_count; i++) {
        uint16_t partition = call->children[i].plan.partition;

        if (partition != first && (x->routes.epochs[first] == 0 || x->routes.epochs[partition] == 0))
            return false;
    }
    return true;
}

/*
 * See `remote_read_id` of struct pl_reply_call. The call may have run in the group of that read. A session is named only if no other
 * read is remote, because no option avoids its read.
 */
static uint32_t find_remote_read(const struct pl_cross_group *x, const struct pl_operation *call)
{
    struct pl_bytes reads = call->plan.commit->reads, own = pl_commit_own_reads(call->plan.commit);
    struct pl_read read;
    bool writes_here;
    uint32_t id = 0;

    if (call->child_count == 0 || !writes_in_one_group(x, call))
        return 0;
    writes_here = x->routes.epochs[call->children[0].plan.partition] != 0;
    while (pl_read_set_take(&reads, &read)) {
        if ((x->routes.epochs[pl_get_be16(read.place.key.data)] != 0) == writes_here)
            continue;
        id = pl_get_be32(read.place.key.data + PL_KEY_KIND_BYTES);
        if (reads.len < own.len)
            break;
    }
    return id;
}

/*
 * A run that ends in a wait shows nothing to anybody, so it needs no attempt. Parking checks its reads of this group, and
 * the next poll reads the others again. Only an attempt can check a token across groups, or end a reservation there.
 */
static bool only_waits(const struct pl_operation *op)
{
    const struct pl_commit *run = op->plan.commit;

    return op->name == PL_OP_CALL && run->failure == PL_EINPROGRESS && op->asked.token.data == NULL &&
           run->history.reservation.term == 0;
}

static int admit(struct pl_shard *shard, struct pl_operation *op, bool has_waited)
{
    struct pl_cross_group *x = shard->cross_group;
    struct pl_leader_turn turn;
    int rc;

    pl_outbox_begin(x->outbox);
    if (op->name == PL_OP_UPDATE_JOB || op->name == PL_OP_DRY_RUN ||
        pl_operation_kind(op->name) == PL_OPERATION_SCHEMA)
        return 0;
    rc = check_owner(shard, op);
    if (rc == 0 && is_transaction(op) && needs_attempt(shard, op)) {
        if (only_waits(op))
            return pl_commit_report_failure(op, op->plan.commit);
        turn = turn_of(shard);
        op->reply.crosses_groups = op->name != PL_OP_TRANSACT_GET;
        if (op->name == PL_OP_CALL)
            op->reply.call.remote_read_id = find_remote_read(x, op);
        rc = pl_coordinator_begin(x->coordinator, &turn, op);
        return rc != 0 ? rc : 1;
    }
    if (rc == 0 && is_transaction(op))
        pl_coordinator_end_reservation(x->coordinator, op);
    if (rc != 0 || has_waited || (pl_lock_table_is_empty(x->locks) && !op->plan.has_waited))
        return rc;
    turn = turn_of(shard);
    return pl_participant_admit(x->participant, &turn, op,
                                pl_coordinator_next_priority(x->coordinator, &shard->options.clock));
}

int pl_shard_admit(struct pl_shard *shard, struct pl_operation *op)
{
    int rc = admit(shard, op, false);

    shard->holds_writes = shard->holds_writes || must_hold_writes(shard);
    return rc;
}

static void resume(void *state, struct pl_operation *op, int rc)
{
    struct pl_shard *shard = state;

    if (rc != 0) {
        op->reply.rc = rc;
        pl_shard_finish(shard, op);
        return;
    }
    rc = admit(shard, op, true);
    if (rc != 1)
        pl_shard_evaluate(shard, op, rc);
}

/* In its operation's arena. */
struct held_reply {
    struct pl_outbox_waiter waiter;
    struct pl_operation *op;
};

static void release_reply(struct pl_outbox_waiter *waiter, const struct pl_leader_turn *turn)
{
    if (turn != NULL)
        pl_shard_finish(turn->writer.state, pl_container_of(waiter, struct held_reply, waiter)->op);
}

/* Jobs and webhooks also send writes of single items. The flag is only for those of clients. */
static uint32_t index_wait_ms(const struct pl_shard *shard, const struct pl_operation *op)
{
    const uint64_t *flag = shard->options.settings.index_wait_ms;
    bool is_plain = (op->name == PL_OP_PUT || op->name == PL_OP_UPDATE || op->name == PL_OP_DELETE) &&
                    (op->asked.actor == PL_ACTOR_CLIENT || op->asked.actor == PL_ACTOR_RAW);

    return is_plain && flag != NULL ? (uint32_t)*flag : PL_CROSS_GROUP_WAIT_MS;
}

/* The sender of a function's commit does not know its partitions, so it is told the same as of writes to other groups. */
void pl_shard_await_entries(struct pl_shard *shard, struct pl_operation *op)
{
    struct pl_cross_group *x = shard->cross_group;
    bool is_function = is_transaction(op) && op->plan.commit != NULL;
    uint32_t wait_ms = index_wait_ms(shard, op);
    struct held_reply *held;

    if (is_function && op->plan.commit->awaits_indexes)
        pl_outbox_touch(x->outbox, PL_OUTBOX_ALL);
    op->reply.crosses_groups = pl_outbox_is_touched(x->outbox) ||
                               (is_function && (op->child_count > 0 || op->plan.commit->awaits_indexes));
    if (!pl_outbox_is_touched(x->outbox) || x->is_stopping || wait_ms == 0)
        return;
    held = pl_arena_alloc(&op->arena, sizeof *held);
    if (held == NULL)
        return;
    *held = (struct held_reply){ .waiter = { .done = release_reply, .op = op }, .op = op };
    if (wait_ms < PL_CROSS_GROUP_WAIT_MS)
        held->waiter.limit_ms = wait_ms;
    op->holds += pl_outbox_await(x->outbox, &held->waiter, pl_shard_now_ns(shard));
}

void pl_shard_fetch(struct pl_shard *shard, struct pl_operation *call)
{
    set_crossing(shard, true);
    pl_fetches_begin(&shard->cross_group->fetches, shard, call);
}

void pl_shard_touch_queues(struct pl_shard *shard)
{
    pl_outbox_touch(shard->cross_group->outbox, PL_OUTBOX_ALL);
}

int pl_shard_reserve_queues(struct pl_shard *shard, struct pl_bytes change)
{
    return pl_outbox_reserve(shard->cross_group->outbox, shard->cross_group->routes.epochs, change);
}

void pl_shard_note_queues(struct pl_shard *shard, struct pl_bytes change)
{
    pl_outbox_note(shard->cross_group->outbox, change, pl_shard_now_ns(shard));
}

bool pl_shard_begin_backfill_step(struct pl_shard *shard)
{
    pl_outbox_begin(shard->cross_group->outbox);
    return !pl_outbox_stats(shard->cross_group->outbox).is_gated;
}

void pl_shard_end_backfill_step(struct pl_shard *shard)
{
    pl_outbox_gate(shard->cross_group->outbox);
}

/* ---- writes that need a transaction for their claims --------------------------------------------------- */

int pl_shard_coordinate(struct pl_shard *shard, struct pl_operation *op)
{
    struct pl_leader_turn turn = turn_of(shard);
    int rc;

    op->reply.rc = 0;
    op->reply.why = NULL;
    op->reply.crosses_groups = true;
    if (op->plan.commit != NULL)
        op->plan.commit->is_current = false;
    rc = pl_coordinator_begin(shard->cross_group->coordinator, &turn, op);
    shard->holds_writes = shard->holds_writes || must_hold_writes(shard);
    return rc;
}

static void free_expiry(struct pl_cross_group *x, struct expiry *expiry)
{
    *expiry->at = expiry->next;
    if (expiry->next != NULL)
        expiry->next->at = expiry->at;
    x->expiry_count--;
    pl_operation_deinit(&expiry->op);
    free(expiry);
}

int pl_shard_coordinate_expiry(struct pl_shard *shard, const struct pl_table *table, struct pl_item keys,
                               uint64_t *count)
{
    struct pl_cross_group *x = shard->cross_group;
    struct expiry *expiry = x->expiry_count < EXPIRIES_MAX ? malloc(sizeof *expiry) : NULL;
    int rc;

    if (expiry == NULL)
        return x->expiry_count < EXPIRIES_MAX ? PL_ENOMEM : PL_EOVERLOAD;
    *expiry = (struct expiry){ .next = x->expiries, .at = &x->expiries, .count = count };
    if (expiry->next != NULL)
        expiry->next->at = &expiry->next;
    x->expiries = expiry;
    x->expiry_count++;
    pl_operation_init(&expiry->op, PL_OP_DELETE);
    expiry->op.owner = x;
    expiry->op.asked.actor = PL_ACTOR_EXPIRY;
    rc = pl_prepare_place(&expiry->op, table, keys, shard->partition_count);
    expiry->op.plan.table = pl_table_ref((struct pl_table *)table);
    if (rc == 0)
        rc = pl_shard_coordinate(shard, &expiry->op);
    if (rc != 0)
        free_expiry(x, expiry);
    return rc;
}

/* As pl_shard_finish(), if `op` is an expiry. It needs no batch, because nobody is told of it. */
static bool finish_expiry(struct pl_cross_group *x, struct pl_operation *op)
{
    struct expiry *expiry;

    if (op->owner != x)
        return false;
    if (op->holds > 0) {
        op->holds--;
        return true;
    }
    expiry = pl_container_of(op, struct expiry, op);
    *expiry->count += op->reply.rc == 0 || op->reply.rc == PL_EUNSURE;
    free_expiry(x, expiry);
    return true;
}

/* ---- opening and closing ------------------------------------------------------------------------------ */

/* If the token is known, the index entries of its first request may still be queued. */
static int note_repetition(struct pl_shard *shard, int rc)
{
    if (rc == 1)
        pl_shard_touch_queues(shard);
    return rc;
}

static int check(void *state, struct pl_operation *op)
{
    return note_repetition(state, pl_shard_check_attempt(state, op));
}

static int commit(void *state, struct pl_operation *op, struct pl_bytes record)
{
    return note_repetition(state, pl_shard_commit_attempt(state, op, record));
}

static int refuse(void *state, struct pl_operation *op, int rc, bool out_of_time)
{
    return pl_shard_refuse_attempt(state, op, rc, out_of_time);
}

static void answer(void *state, struct pl_operation *op, int rc)
{
    struct pl_shard *shard = state;

    op->reply.rc = rc;
    if (finish_expiry(shard->cross_group, op) || (rc == PL_EOVERLOAD && pl_shard_await_fill(shard, op)))
        return;
    if (pl_is_single_write(op)) {
        op->reply.has_item = op->reply.has_item && (rc == 0 || rc == PL_ECONDITION);
        op->reply.epoch = shard->is_spread ? shard->cross_group->routes.epochs[op->plan.partition] : 0;
        op->reply.crosses_groups = rc == 0;
    }
    /* A reply that is held waits for the resolves, and those wait for the entries. */
    if (rc == 0 && op->holds == 0 && op->name != PL_OP_TRANSACT_GET) {
        pl_shard_await_entries(shard, op);
        op->reply.crosses_groups = true;
    }
    shard->stats.transactions += op->name != PL_OP_UPDATE_PROGRESS && !pl_is_single_write(op);
    shard->stats.writes += op->name != PL_OP_TRANSACT_GET;
    pl_shard_finish_when_durable(shard, op);
}

static void release(void *state, struct pl_operation *op)
{
    struct pl_shard *shard = state;

    if (!finish_expiry(shard->cross_group, op))
        pl_shard_finish(shard, op);
}

struct pl_cross_group *pl_cross_group_new(struct pl_shard *shard)
{
    struct pl_coordinator_callbacks callbacks = { check, commit, refuse, answer, release, shard };
    struct pl_cross_group *x = calloc(1, sizeof *x);

    if (x == NULL)
        return NULL;
    x->inbox_end = &x->inbox;
    x->locks = pl_lock_table_new();
    x->outbox = pl_outbox_new(&shard->rpcs, shard->partition_count);
    x->participant = pl_participant_new(&(struct pl_participant_options){ x->locks, &shard->rpcs, x->outbox,
                                                                          &shard->transact, resume, shard });
    if (x->participant != NULL)
        x->coordinator = pl_coordinator_new(&shard->rpcs, pl_participant_holds(x->participant), &callbacks);
    if (x->locks == NULL || x->outbox == NULL || x->coordinator == NULL || x->participant == NULL) {
        pl_cross_group_free(x);
        return NULL;
    }
    x->routes = pl_outbox_routes(x->outbox, pl_shard_own_epochs(shard));
    return x;
}

void pl_cross_group_free(struct pl_cross_group *x)
{
    if (x == NULL)
        return;
    while (x->inbox != NULL)
        drop_oldest_letter(x);
    pl_participant_free(x->participant);
    pl_coordinator_free(x->coordinator);
    while (x->expiries != NULL)
        free_expiry(x, x->expiries);
    pl_outbox_free(x->outbox);
    pl_peek_deinit(&x->fetches.peek);
    free(x->locks);
    free(x);
}

const struct pl_lock_table *pl_shard_locks(const struct pl_shard *shard)
{
    return shard->cross_group == NULL ? NULL : shard->cross_group->locks;
}

bool pl_shard_has_transactions(const struct pl_shard *shard)
{
    const struct pl_cross_group *x = shard->cross_group;

    return shard->crosses_groups &&
           (!pl_lock_table_is_empty(x->locks) || pl_coordinator_stats(x->coordinator).operations > 0);
}

bool pl_shard_awaits_readers(const struct pl_shard *shard)
{
    return shard->crosses_groups && pl_participant_stats(shard->cross_group->participant).awaits_readers;
}

struct pl_cross_group_stats pl_shard_cross_group_stats(const struct pl_shard *shard)
{
    const struct pl_cross_group *x = shard->cross_group;
    struct pl_participant_stats participant;
    struct pl_coordinator_stats coordinator;

    if (x == NULL)
        return (struct pl_cross_group_stats){ 0 };
    participant = pl_participant_stats(x->participant);
    coordinator = pl_coordinator_stats(x->coordinator);
    return (struct pl_cross_group_stats){
        .outbox = pl_outbox_stats(x->outbox),
        .locks = participant.locks,
        .lock_waits = participant.waits,
        .shared_adds = participant.shared_adds,
        .attempts = coordinator.attempts,
        .retries = coordinator.retries,
        .unresolved = coordinator.unresolved,
        .waiting = participant.waiters + coordinator.operations + pl_outbox_stats(x->outbox).waits +
                   x->fetches.count,
        .is_idle = is_idle(x),
    };
}
