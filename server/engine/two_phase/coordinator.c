/* SPDX-License-Identifier: MIT */
#include "engine/two_phase/coordinator.h"

#include "base/hash_table.h"
#include "base/timed_wait.h"
#include "engine/catalog/catalog.h"
#include "engine/records/change.h"
#include "engine/records/ownership.h"
#include "engine/records/progress.h"
#include "engine/two_phase/attempt.h"
#include "model/token_home.h"

#include <stdlib.h>

enum {
    TOKEN_SLOTS = 4096,
    TRANSACTIONS_MAX = 65536,
    REPEAT_MS = 100,
    RETRY_MS = 2,
    RETRY_MS_MAX = 20,
    RESERVE_MS = 1000,
    DELETE_MS = 50, /* a batch of its own would delay the next client's write, so deletions are collected */
};

enum state {
    RESTING,   /* before an attempt */
    PREPARING, /* and then waiting for its turn to commit */
    RESERVED,  /* it has answered with a conflict, and keeps its locks for the next run */
    RESOLVING,
    RESOLVED, /* its record is still to be deleted */
    ORPHANED, /* it was committed, perhaps, before the leadership ended. Only its reply is left */
    ENDED,    /* the next sweep frees it */
};

struct transaction {
    struct pl_hash_entry link; /* by the counter of its id */
    enum state state;
    struct pl_attempt attempt;
    struct pl_operation *op; /* NULL: it is answered */
    uint64_t token_hash;     /* 0: none, or it keeps no other waiting any more */
    uint64_t since_ns;       /* of its beginning, and then of its commit */
    uint64_t due_ns;
    uint32_t pauses;
};

struct pl_coordinator {
    struct pl_rpc_queue *rpcs;
    struct pl_holds *holds;
    struct pl_coordinator_callbacks callbacks;
    struct pl_coordinator_stats stats;
    uint64_t counter;
    uint64_t due_ns;                   /* of the next sweep */
    struct pl_buf change, own_intents; /* scratch */
    struct pl_hash_table transactions;
    uint32_t tokens[TOKEN_SLOTS]; /* how many transactions have a token with that hash */
};

struct pl_coordinator *pl_coordinator_new(struct pl_rpc_queue *rpcs, struct pl_holds *holds,
                                          const struct pl_coordinator_callbacks *callbacks)
{
    struct pl_coordinator *c = calloc(1, sizeof *c);

    if (c == NULL)
        return NULL;
    c->rpcs = rpcs;
    c->holds = holds;
    c->callbacks = *callbacks;
    return c;
}

static struct transaction *transaction_at(struct pl_hash_entry *link)
{
    return pl_container_of(link, struct transaction, link);
}

static void forget(struct pl_coordinator *c, struct transaction *t)
{
    pl_hash_table_remove(&c->transactions, &t->link);
    pl_attempt_deinit(&t->attempt);
    free(t);
}

void pl_coordinator_free(struct pl_coordinator *c)
{
    if (c == NULL)
        return;
    PL_HASH_TABLE_EACH (at, &c->transactions)
        forget(c, transaction_at(at));
    pl_hash_table_deinit(&c->transactions);
    pl_buf_deinit(&c->change);
    pl_buf_deinit(&c->own_intents);
    free(c);
}

struct pl_coordinator_stats pl_coordinator_stats(const struct pl_coordinator *c)
{
    struct pl_coordinator_stats stats = c->stats;

    stats.is_idle = c->transactions.count == 0;
    return stats;
}

/* ---- the transactions in memory ----------------------------------------------------------------------- */

static void wake_at(struct pl_coordinator *c, struct transaction *t, uint64_t due_ns)
{
    t->due_ns = due_ns;
    c->due_ns = due_ns < c->due_ns ? due_ns : c->due_ns;
}

static void set_token(struct pl_coordinator *c, struct transaction *t, uint64_t hash)
{
    c->tokens[t->token_hash % TOKEN_SLOTS] -= t->token_hash != 0;
    c->tokens[hash % TOKEN_SLOTS] += hash != 0;
    t->token_hash = hash;
}

static void set_state(struct pl_coordinator *c, struct transaction *t, enum state state)
{
    PL_ASSERT(t->state < RESOLVING || state >= t->state); /* a commit is final */
    c->stats.unresolved += (uint32_t)(state == RESOLVING) - (uint32_t)(t->state == RESOLVING);
    t->state = state;
    if (state != RESTING && state != PREPARING && state != RESOLVING)
        set_token(c, t, 0);
}

/* NULL: no memory. */
static struct transaction *add(struct pl_coordinator *c, struct pl_lock_id id, uint16_t partition,
                               uint64_t now_ns)
{
    struct transaction *t = malloc(sizeof *t);

    if (t == NULL)
        return NULL;
    *t = (struct transaction){ .attempt = { .id = id, .coordinator = partition }, .since_ns = now_ns };
    pl_hash_table_add(&c->transactions, &t->link, id.counter);
    wake_at(c, t, now_ns);
    return t;
}

/* NULL: no such attempt is running or committed. */
static struct transaction *find(const struct pl_coordinator *c, struct pl_lock_id id)
{
    PL_HASH_TABLE_EACH_WITH (at, &c->transactions, id.counter) {
        struct transaction *t = transaction_at(at);

        if (t->state >= PREPARING && t->state <= RESOLVED && pl_lock_id_equal(t->attempt.id, id))
            return t;
    }
    return NULL;
}

static struct pl_operation *take_operation(struct pl_coordinator *c, struct transaction *t)
{
    struct pl_operation *op = t->op;

    PL_ASSERT(op != NULL && c->stats.operations > 0);
    c->stats.operations--;
    t->op = NULL;
    return op;
}

static void release(struct pl_coordinator *c, struct transaction *t)
{
    if (t->op != NULL)
        c->callbacks.release(c->callbacks.state, take_operation(c, t));
}

/* ---- ending without a commit -------------------------------------------------------------------------- */

void pl_coordinator_end_reservation(struct pl_coordinator *c, const struct pl_operation *op)
{
    const struct pl_commit *commit = op->plan.commit;
    struct transaction *reservation =
        commit == NULL || commit->history.reservation.term == 0 ? NULL : find(c, commit->history.reservation);

    if (reservation == NULL || reservation->state != RESERVED)
        return;
    pl_attempt_abort(&reservation->attempt, c->rpcs);
    set_state(c, reservation, ENDED);
}

static void end_reservation(struct pl_coordinator *c, struct transaction *t)
{
    t->attempt.has_reservation = false;
    pl_coordinator_end_reservation(c, t->op);
}

static void abort_transaction(struct pl_coordinator *c, struct transaction *t)
{
    PL_ASSERT(t->state == RESTING || t->state == PREPARING);
    pl_attempt_abort(&t->attempt, c->rpcs);
    end_reservation(c, t);
    set_state(c, t, ENDED);
}

/*
 * The reply rests on what was read, which includes this group's writes in flight. So other groups keep their locks until those are
 * applied. Otherwise they could acknowledge a later write, and a get after that could still miss what this transaction has seen.
 */
static void conclude(struct pl_coordinator *c, const struct pl_leader_turn *turn, struct transaction *t,
                     int rc)
{
    pl_holds_release_unstored(c->holds, turn, t->attempt.id);
    pl_attempt_release(&t->attempt, c->rpcs, turn->newest_batch(turn));
    PL_ASSERT(t->attempt.part_count == 0); /* so the abort releases nothing early */
    abort_transaction(c, t);
    c->callbacks.answer(c->callbacks.state, take_operation(c, t), rc == 1 ? 0 : rc);
}

/* Nothing was done, and the reply rests on nothing. */
static void fail(struct pl_coordinator *c, struct transaction *t, int rc)
{
    abort_transaction(c, t);
    t->op->reply.rc = rc;
    t->op->reply.has_item = false;
    if (rc != PL_ECLOSED)
        t->op->reply.why = NULL;
    for (uint32_t i = 0; i < t->op->child_count; i++)
        t->op->children[i].reply = (struct pl_reply){ 0 };
    release(c, t);
}

static bool is_overdue(const struct pl_leader_turn *turn, const struct transaction *t)
{
    return pl_leader_turn_is_overdue(turn, t->since_ns + t->attempt.transit_ms * PL_MS_NS);
}

static void time_out(struct pl_coordinator *c, struct transaction *t, const struct pl_leader_turn *turn)
{
    uint16_t group = c->rpcs->group;

    for (uint32_t i = 0; i < t->attempt.part_count; i++)
        if (t->attempt.parts[i].state == PL_PART_SENT)
            group = t->attempt.parts[i].group;
    if (turn->is_stopping || t->attempt.reserves)
        fail(c, t, turn->is_stopping ? PL_ENOTLEADER : PL_ECONFLICT);
    else
        fail(c, t,
             pl_operation_refuse(
                 t->op, PL_ECLOSED,
                 "the transaction could not commit within %u s, and nothing was done: g%u has no "
                 "leader, or other transactions keep its items locked",
                 (PL_CROSS_GROUP_WAIT_MS + t->attempt.transit_ms) / 1000, group));
}

static void rest(struct pl_coordinator *c, struct transaction *t, uint64_t due_ns)
{
    pl_attempt_abort(&t->attempt, c->rpcs);
    set_state(c, t, RESTING);
    wake_at(c, t, due_ns);
}

static void pause_before_retry(struct pl_coordinator *c, struct transaction *t, uint64_t now_ns)
{
    uint64_t ms = (uint64_t)t->pauses++ * RETRY_MS;

    rest(c, t, now_ns + (ms < RETRY_MS_MAX ? ms : RETRY_MS_MAX) * PL_MS_NS);
}

/* ---- resolving ---------------------------------------------------------------------------------------- */

static void send_resolve(struct pl_coordinator *c, const struct pl_leader_turn *turn,
                         const struct transaction *t, const struct pl_attempt_share *share)
{
    struct pl_resolution resolution = { .attempt = t->attempt.id,
                                        .partition = share->partition,
                                        .prepare = share->prepare,
                                        .commits = true,
                                        .time_ms = t->attempt.time_ms };

    pl_resolution_send(c->rpcs, pl_rpc_queue_owner(c->rpcs, turn->writer.epochs, share->partition),
                       PL_MESSAGE_RESOLVE, &resolution, turn->newest_batch(turn));
}

static void send_resolves(struct pl_coordinator *c, const struct pl_leader_turn *turn, struct transaction *t)
{
    bool doubts = ++t->attempt.repeats % PL_ATTEMPT_DOUBT_REPEATS == 0;

    for (uint32_t i = 0; i < t->attempt.share_count; i++) {
        const struct pl_attempt_share *share = &t->attempt.shares[i];

        if (share->is_resolved)
            continue;
        if (doubts)
            pl_rpc_queue_doubt(c->rpcs, share->partition,
                               pl_rpc_queue_owner(c->rpcs, turn->writer.epochs, share->partition));
        send_resolve(c, turn, t, share);
    }
    wake_at(c, t, turn->now_ns + REPEAT_MS * PL_MS_NS);
}

static int report_unresolved(struct pl_operation *op)
{
    return pl_operation_refuse(op, PL_EUNSURE,
                               "%s: not all groups of the transaction have confirmed it, see perilune ring",
                               pl_error_sentence(PL_EUNSURE));
}

/* The wait begins when the commit's batch is through. A failure before that would be mistaken for "nothing was written". */
static bool has_waited_for_resolves(const struct pl_leader_turn *turn, struct transaction *t)
{
    if (t->op->holds > 0) {
        t->since_ns = turn->now_ns;
        return false;
    }
    return turn->is_stopping ||
           pl_timed_wait_passed(turn->now_ns, t->since_ns, PL_RESOLVE_WAIT_MS + t->attempt.transit_ms);
}

/* No client waits for a trigger, unless it replays a dead letter. After an error, a webhook would repeat its writes. */
static bool is_from_trigger(const struct pl_operation *op)
{
    if (op->name == PL_OP_UPDATE_PROGRESS)
        return !op->asked.progress_update->needs_letters;
    return op->asked.actor == PL_ACTOR_TRIGGER && op->asked.cascade_depth > 0; /* a job has that actor too */
}

/* Scans and eventual reads do not wait for locks, so a client that is told of success could miss some of the writes. */
static void release_unresolved(struct pl_coordinator *c, struct transaction *t)
{
    bool only_reads = t->op->name == PL_OP_CALL && t->op->child_count == 0;

    if (t->op->reply.rc == 0 && !only_reads && !is_from_trigger(t->op))
        t->op->reply.rc = report_unresolved(t->op);
    t->op->reply.has_item = t->op->reply.has_item && t->op->reply.rc == 0;
    release(c, t);
}

/* After a handoff the new owner does the same. This leader goes on only for its client's reply. */
static void keep_resolving(struct pl_coordinator *c, const struct pl_leader_turn *turn, struct transaction *t)
{
    if (t->op != NULL && has_waited_for_resolves(turn, t))
        release_unresolved(c, t);
    if (t->op == NULL && !pl_writer_owns(&turn->writer, t->attempt.coordinator))
        set_state(c, t, ENDED);
    else
        send_resolves(c, turn, t);
}

static void hear_resolved(struct pl_coordinator *c, const struct pl_leader_turn *turn, uint16_t from,
                          const struct pl_resolution *resolved)
{
    struct transaction *t = find(c, resolved->attempt);
    struct pl_attempt_share *share =
        t == NULL || t->state != RESOLVING ? NULL : pl_attempt_share_of(&t->attempt, resolved);
    uint64_t period_ns = DELETE_MS * PL_MS_NS;

    if (share == NULL || share->is_resolved)
        return;
    if (!resolved->is_owner) {
        pl_rpc_queue_doubt(c->rpcs, share->partition, from);
        wake_at(c, t, turn->now_ns + RETRY_MS * PL_MS_NS);
        return;
    }
    PL_ASSERT(c->stats.unresolved > 0);
    share->is_resolved = true;
    for (uint32_t i = 0; i < t->attempt.share_count; i++)
        if (!t->attempt.shares[i].is_resolved)
            return;
    release(c, t);
    set_state(c, t, RESOLVED);
    wake_at(c, t, turn->now_ns - turn->now_ns % period_ns + period_ns);
}

static struct pl_bytes key_of(const struct transaction *t, uint8_t key[PL_LOCK_RECORD_KEY_BYTES])
{
    return pl_lock_record_key(key, PL_KIND_COMMIT, t->attempt.coordinator, t->attempt.id);
}

static void delete_record(struct pl_coordinator *c, struct pl_leader_turn *turn, struct transaction *t)
{
    uint8_t key[PL_LOCK_RECORD_KEY_BYTES];

    pl_buf_clear(&c->change);
    pl_change_delete(&c->change, key_of(t, key));
    if (!pl_writer_owns(&turn->writer, t->attempt.coordinator) ||
        (turn->may_write(turn) && pl_buf_status(&c->change) == 0 &&
         turn->writer.append(&turn->writer, t->attempt.coordinator, pl_buf_view(&c->change),
                             PL_JOURNAL_SHRINK) == 0))
        set_state(c, t, ENDED);
    else
        wake_at(c, t, turn->now_ns + DELETE_MS * PL_MS_NS);
}

/* A second prepare of a committed attempt has another id, and is aborted. A deposed leader does not know its successor's attempts. */
static void hear_inquiry(struct pl_coordinator *c, const struct pl_leader_turn *turn, uint16_t from,
                         struct pl_resolution *inquiry)
{
    const struct transaction *t = find(c, inquiry->attempt);
    const struct pl_attempt_share *share = t == NULL ? NULL : pl_attempt_share_of(&t->attempt, inquiry);

    if (!pl_writer_owns(&turn->writer, inquiry->coordinator) || inquiry->prepare.term == 0 ||
        (t != NULL && t->state < RESOLVING))
        return;
    inquiry->commits = share != NULL && pl_lock_id_equal(share->prepare, inquiry->prepare);
    inquiry->time_ms = share != NULL ? t->attempt.time_ms : 0;
    pl_resolution_send(c->rpcs, from, PL_MESSAGE_RESOLVE, inquiry, turn->confirming_batch(turn));
}

/* The next leader deletes the record after the resolves. The cleanup after a handoff deletes it too, which proves nothing. */
static bool is_record_deleted(const struct pl_coordinator *c, struct pl_snapshot *snapshot,
                              const struct transaction *t)
{
    uint8_t key[PL_LOCK_RECORD_KEY_BYTES];
    struct pl_ownership ownership;
    struct pl_bytes value;

    return pl_ownership_read(snapshot, c->rpcs->group, &ownership) == 0 &&
           pl_ownership_epoch(&ownership, t->attempt.coordinator) != 0 &&
           pl_snapshot_get(snapshot, key_of(t, key), &value) == PL_ENOTFOUND;
}

/* Once the operation's batch is through, only this hold is left. */
static void watch_orphan(struct pl_coordinator *c, const struct pl_leader_turn *turn, struct transaction *t)
{
    if (t->op->reply.rc != 0 || (t->op->holds == 0 && is_record_deleted(c, turn->writer.view->snapshot, t)))
        release(c, t);
    else if (has_waited_for_resolves(turn, t))
        release_unresolved(c, t);
    if (t->op == NULL)
        set_state(c, t, ENDED);
    else
        wake_at(c, t, turn->now_ns + RETRY_MS * PL_MS_NS);
}

/* ---- deciding ----------------------------------------------------------------------------------------- */

/* Begin `c->change` with the effects of `c->own_intents`. 1: they have outgrown one change, so the next attempt stores its locks. */
static int resolve_own(struct pl_coordinator *c, const struct pl_leader_turn *turn,
                       const struct transaction *t)
{
    const struct pl_writer *writer = &turn->writer;
    struct pl_bytes intents = pl_buf_view(&c->own_intents);
    uint64_t commit_ms = t->attempt.time_ms;
    int rc = pl_buf_status(&c->own_intents);

    pl_buf_clear(&c->change);
    pl_outbox_begin(c->holds->outbox);
    if (rc != 0 || intents.len == 0)
        return rc;
    rc = pl_transact_resolve(c->holds->transact, writer->evaluator, &intents, commit_ms,
                             writer->catalog->tables, writer->script);
    pl_buf_append_bytes(&c->change, pl_buf_view(&c->holds->transact->change));
    return rc != 0 ? rc : intents.len > 0;
}

/* These are written. A RESOLVE is only of use for its answer, which waits for their index entries. */
static void skip_own_resolves(const struct pl_coordinator *c, struct pl_attempt *attempt)
{
    if (pl_outbox_is_touched(c->holds->outbox))
        return;
    for (uint32_t i = 0; i < attempt->share_count; i++)
        attempt->shares[i].is_resolved = pl_attempt_share_is_in_memory(&attempt->shares[i]);
}

static void commit(struct pl_coordinator *c, const struct pl_leader_turn *turn, struct transaction *t)
{
    uint64_t now_ms = (uint64_t)pl_clock_wall_ms(turn->writer.clock);
    struct pl_operation *op = t->op;
    bool needs_record = pl_attempt_writes(&t->attempt, op, true);
    int rc;

    PL_ASSERT(t->state == PREPARING && turn->term == t->attempt.id.term);
    PL_ASSERT(pl_writer_owns(&turn->writer, t->attempt.coordinator));
    PL_ASSERT(pl_attempt_is_prepared(&t->attempt));
    t->attempt.time_ms = now_ms > t->attempt.time_ms ? now_ms : t->attempt.time_ms;
    rc = resolve_own(c, turn, t);
    if (rc == 1) {
        pause_before_retry(c, t, turn->now_ns);
        return;
    }
    if (needs_record)
        pl_attempt_put_record(&t->attempt, t->token_hash, &c->change);
    if (rc == 0)
        rc = pl_buf_status(&c->change);
    if (rc == 0)
        rc = c->callbacks.commit(c->callbacks.state, op, pl_buf_view(&c->change));
    if (rc != 0 || !needs_record) {
        conclude(c, turn, t, rc);
        return;
    }
    pl_holds_release_unstored(c->holds, turn, t->attempt.id);
    skip_own_resolves(c, &t->attempt);
    end_reservation(c, t);
    set_state(c, t, RESOLVING);
    t->since_ns = turn->now_ns;
    op->holds++;
    c->callbacks.answer(c->callbacks.state, op, 0);
    t->attempt.repeats = 0;
    send_resolves(c, turn, t);
}

static void decide(struct pl_coordinator *c, const struct pl_leader_turn *turn, struct transaction *t)
{
    struct pl_attempt *attempt = &t->attempt;

    pl_buf_clear(&c->own_intents);
    if (attempt->reserves) {
        t->op->plan.commit->history.reservation = attempt->id;
        t->op->reply.rc = PL_ECONFLICT;
        t->op->reply.why = NULL;
        release(c, t);
        set_state(c, t, RESERVED);
        wake_at(c, t, turn->now_ns + RESERVE_MS * PL_MS_NS);
    } else if (!pl_attempt_copy_own_intents(attempt, c->holds, turn, &c->own_intents)) {
        pause_before_retry(c, t, turn->now_ns);
    } else if (attempt->failure != 0) {
        conclude(c, turn, t,
                 c->callbacks.refuse(c->callbacks.state, t->op, attempt->failure, attempt->out_of_time));
    } else {
        commit(c, turn, t);
    }
}

/* ---- preparing ---------------------------------------------------------------------------------------- */

static bool may_write(const struct pl_leader_turn *turn)
{
    return !turn->is_blocked && turn->may_write(turn);
}

static void keep_preparing(struct pl_coordinator *c, const struct pl_leader_turn *turn, struct transaction *t,
                           bool again)
{
    int rc = pl_attempt_prepare(&t->attempt, c->rpcs, turn, t->op, again);

    if (rc == PL_EMOVED)
        pause_before_retry(c, t, turn->now_ns);
    else if (rc != 0)
        conclude(c, turn, t, c->callbacks.refuse(c->callbacks.state, t->op, rc, false));
    else if (!pl_attempt_is_answered(&t->attempt))
        wake_at(c, t, turn->now_ns + REPEAT_MS * PL_MS_NS);
    else if (may_write(turn))
        decide(c, turn, t);
    else
        wake_at(c, t, turn->now_ns + 1);
}

/* A committed one counts until its resolves, so that the repetition's client finds the writes. */
static const struct transaction *find_twin(const struct pl_coordinator *c, const struct transaction *t)
{
    if (t->token_hash == 0 || c->tokens[t->token_hash % TOKEN_SLOTS] <= 1)
        return NULL;
    PL_HASH_TABLE_EACH (at, &c->transactions) {
        const struct transaction *other = transaction_at(at);

        if (other->token_hash == t->token_hash &&
            (other->state == RESOLVING || other->attempt.id.counter < t->attempt.id.counter))
            return other;
    }
    return NULL;
}

static void begin_attempt(struct pl_coordinator *c, const struct pl_leader_turn *turn, struct transaction *t)
{
    int rc = t->attempt.reserves ? 0 : c->callbacks.check(c->callbacks.state, t->op);

    if (rc == 0)
        rc = pl_attempt_plan(&t->attempt, c->rpcs, turn, t->op);
    if (rc != 0) {
        conclude(c, turn, t, rc);
        return;
    }
    c->stats.attempts++;
    c->stats.retries += t->attempt.id.retry > 0;
    t->attempt.id.retry++;
    set_state(c, t, PREPARING);
    keep_preparing(c, turn, t, false);
}

static bool has_committed_before(struct pl_coordinator *c, const struct transaction *t)
{
    return t->token_hash != 0 && c->callbacks.check(c->callbacks.state, t->op) == 1;
}

static void end_rest(struct pl_coordinator *c, const struct pl_leader_turn *turn, struct transaction *t)
{
    const struct transaction *twin = find_twin(c, t);

    if (!is_overdue(turn, t) && t->attempt.id.retry < UINT16_MAX) {
        if (twin == NULL && may_write(turn))
            begin_attempt(c, turn, t);
        else
            wake_at(c, t, turn->now_ns + (twin == NULL ? 1 : RETRY_MS * PL_MS_NS));
    } else if (!turn->is_stopping && has_committed_before(c, t)) {
        conclude(c, turn, t, twin == NULL ? 0 : report_unresolved(t->op));
    } else if (twin == NULL || turn->is_stopping) {
        time_out(c, t, turn);
    } else {
        fail(c, t, PL_EINPROGRESS);
    }
}

/* From the function's second run on, its next one gets a reservation, so that it does not starve. */
static void hear_conflict(struct pl_coordinator *c, const struct pl_leader_turn *turn, struct transaction *t)
{
    const struct pl_commit *commit = t->op->plan.commit;

    if (commit == NULL || commit->history.conflicts == 0) {
        fail(c, t, PL_ECONFLICT);
        return;
    }
    end_reservation(c, t);
    t->attempt.reserves = true;
    rest(c, t, turn->now_ns);
}

static void hear_death(struct pl_coordinator *c, const struct pl_leader_turn *turn, struct transaction *t,
                       uint16_t part)
{
    for (uint32_t i = 0; i < t->attempt.share_count; i++)
        if (t->attempt.shares[i].part == part && !t->attempt.is_in_second_round)
            t->attempt.first = 1U + t->attempt.shares[i].partition;
    end_reservation(c, t);             /* the older request may be waiting for it */
    if (t->attempt.is_in_second_round) /* the next attempt cannot begin with the claims, and wait there */
        pause_before_retry(c, t, turn->now_ns);
    else
        rest(c, t, turn->now_ns);
}

static void hear_prepared(struct pl_coordinator *c, const struct pl_leader_turn *turn,
                          const struct pl_prepared *prepared)
{
    struct transaction *t = find(c, prepared->attempt);

    if (t == NULL || t->state != PREPARING || prepared->part >= t->attempt.part_count ||
        t->attempt.parts[prepared->part].state != PL_PART_SENT)
        return;
    if (prepared->result == PL_PREPARED_MOVED)
        pl_rpc_queue_doubt(c->rpcs, prepared->partition, t->attempt.parts[prepared->part].group);
    if (prepared->result == PL_PREPARED_DIED) {
        hear_death(c, turn, t, prepared->part);
    } else if (prepared->result == PL_PREPARED_MOVED || prepared->result == PL_PREPARED_RETRY) {
        pause_before_retry(c, t, turn->now_ns);
    } else {
        pl_attempt_take_answer(&t->attempt, prepared, t->op);
        if (t->attempt.failure == PL_ECONFLICT)
            hear_conflict(c, turn, t);
        else
            keep_preparing(c, turn, t, false);
    }
}

/* ---- the interface ------------------------------------------------------------------------------------ */

struct pl_priority pl_coordinator_next_priority(struct pl_coordinator *c, const struct pl_clock *clock)
{
    return (struct pl_priority){ (uint64_t)pl_clock_wall_ms(clock), ++c->counter << 16 | c->rpcs->group };
}

static uint64_t token_hash_of(const struct pl_operation *op)
{
    return pl_operation_has_token(op) ? pl_key_hash(op->asked.token) | UINT64_C(1) << 63 : 0;
}

bool pl_coordinator_has_token(const struct pl_coordinator *c, const struct pl_operation *op)
{
    uint64_t hash = token_hash_of(op);

    return hash != 0 && c->tokens[hash % TOKEN_SLOTS] > 0;
}

int pl_coordinator_begin(struct pl_coordinator *c, struct pl_leader_turn *turn, struct pl_operation *op)
{
    struct pl_commit *commit = op->plan.commit;
    struct pl_priority priority = pl_coordinator_next_priority(c, turn->writer.clock);
    struct pl_lock_id id = { .group = c->rpcs->group, .term = turn->term, .counter = c->counter };
    struct transaction *t =
        c->transactions.count < TRANSACTIONS_MAX ? add(c, id, op->plan.partition, turn->now_ns) : NULL;

    if (t == NULL)
        return c->transactions.count < TRANSACTIONS_MAX ? PL_ENOMEM : PL_EOVERLOAD;
    if (commit != NULL && commit->history.priority.serial == 0)
        commit->history.priority = priority;
    t->op = op;
    t->attempt.priority = commit != NULL ? commit->history.priority : priority;
    t->attempt.has_reservation = commit != NULL && find(c, commit->history.reservation) != NULL;
    c->stats.operations++;
    set_token(c, t, token_hash_of(op));
    end_rest(c, turn, t);
    return 0;
}

void pl_coordinator_hear(struct pl_coordinator *c, struct pl_leader_turn *turn, uint16_t from,
                         enum pl_group_message_kind kind, struct pl_bytes body)
{
    struct pl_resolution resolution;
    struct pl_prepared prepared;

    if (kind == PL_MESSAGE_PREPARED) {
        if (pl_prepared_read(body, turn->writer.partition_count, &prepared))
            hear_prepared(c, turn, &prepared);
    } else if (pl_resolution_read(body, kind, turn->writer.partition_count, &resolution)) {
        if (kind == PL_MESSAGE_RESOLVED)
            hear_resolved(c, turn, from, &resolution);
        else
            hear_inquiry(c, turn, from, &resolution);
    }
}

static void advance(struct pl_coordinator *c, struct pl_leader_turn *turn, struct transaction *t)
{
    switch (t->state) {
    case RESTING:
        end_rest(c, turn, t);
        break;
    case PREPARING:
        if (is_overdue(turn, t))
            time_out(c, t, turn);
        else
            keep_preparing(c, turn, t, true);
        break;
    case RESERVED:
        pl_attempt_abort(&t->attempt, c->rpcs);
        set_state(c, t, ENDED);
        break;
    case RESOLVING:
        keep_resolving(c, turn, t);
        break;
    case RESOLVED:
        delete_record(c, turn, t);
        break;
    case ORPHANED:
        watch_orphan(c, turn, t);
        break;
    case ENDED:
        break;
    }
}

void pl_coordinator_step(struct pl_coordinator *c, struct pl_leader_turn *turn)
{
    if (c->transactions.count == 0 || (turn->now_ns < c->due_ns && !turn->is_stopping))
        return;
    c->due_ns = turn->now_ns + REPEAT_MS * PL_MS_NS;
    PL_HASH_TABLE_EACH (at, &c->transactions) {
        struct transaction *t = transaction_at(at);

        if (t->due_ns <= turn->now_ns || (turn->is_stopping && t->op != NULL))
            advance(c, turn, t);
        if (t->state == ENDED) {
            PL_ASSERT(t->op == NULL && t->token_hash == 0);
            forget(c, t);
        } else {
            wake_at(c, t, t->due_ns);
        }
    }
}

/* ---- partitions and leadership ------------------------------------------------------------------------ */

/* The partition may have come back while this leader was still resolving its transaction. */
static int load_record(struct pl_coordinator *c, const struct pl_leader_turn *turn, struct pl_bytes key,
                       struct pl_bytes value)
{
    struct pl_commit_record record;
    struct transaction *t;
    int rc = pl_commit_record_read(key, value, &record);

    if (rc != 0 || find(c, record.attempt) != NULL)
        return rc;
    t = add(c, record.attempt, record.partition, turn->now_ns);
    if (t == NULL)
        return PL_ENOMEM;
    rc = pl_attempt_restore(&t->attempt, &record, turn->writer.partition_count);
    set_token(c, t, record.token_hash);
    set_state(c, t, rc == 0 ? RESOLVING : ENDED);
    return rc;
}

int pl_coordinator_load(struct pl_coordinator *c, const struct pl_leader_turn *turn, uint16_t partition)
{
    struct pl_keyspace space = { PL_KIND_COMMIT, 0, turn->writer.partition_count };
    struct pl_snapshot *snapshot = turn->writer.view->snapshot;
    struct pl_bytes key, value;
    struct pl_key first;
    int rc;

    pl_key_partition_start(&first, &space, partition, 0);
    rc = pl_snapshot_seek_in(snapshot, pl_key_view(&first), PL_KEY_KIND_BYTES, &key, &value);
    while (rc == 0 && pl_key_in_partition(key, &space, partition)) {
        rc = load_record(c, turn, key, value);
        if (rc == 0)
            rc = pl_snapshot_next(snapshot, &key, &value);
    }
    return rc == PL_ENOTFOUND ? 0 : rc;
}

void pl_coordinator_end_reservations(struct pl_coordinator *c)
{
    PL_HASH_TABLE_EACH (at, &c->transactions) {
        struct transaction *t = transaction_at(at);

        if (t->state == RESERVED)
            wake_at(c, t, 0);
        else if (t->attempt.reserves && t->state < RESERVED)
            fail(c, t, PL_ECONFLICT);
    }
}

void pl_coordinator_drop(struct pl_coordinator *c, uint16_t partition)
{
    PL_HASH_TABLE_EACH (at, &c->transactions) {
        struct transaction *t = transaction_at(at);

        if (t->attempt.coordinator == partition && (t->state == RESTING || t->state == PREPARING))
            fail(c, t, PL_EMOVED);
    }
}

/* A commit that was in flight may be lost, so the next leadership begins from the stored records alone. */
void pl_coordinator_lose_lead(struct pl_coordinator *c)
{
    PL_HASH_TABLE_EACH (at, &c->transactions) {
        struct transaction *t = transaction_at(at);

        if (t->state == RESTING || t->state == PREPARING)
            fail(c, t, PL_ENOTLEADER);
        set_state(c, t, t->op != NULL ? ORPHANED : ENDED);
        wake_at(c, t, 0);
    }
}
