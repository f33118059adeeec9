/* SPDX-License-Identifier: MIT */
#include "engine/two_phase/holds.h"

#include "base/invariant.h"
#include "base/timed_wait.h"
#include "engine/catalog/catalog.h"
#include "engine/records/change.h"

#include <stdlib.h>

enum { INQUIRE_MS = 50, OLD_MS = 1000 };

struct pl_hold {
    struct pl_hash_entry link;
    struct pl_hold *next_released;
    struct pl_lock_request *request;
    struct pl_lock_id attempt, prepare;
    uint16_t partition, coordinator;
    bool is_stored; /* false: see pl_holds_reserve() */
    uint32_t inquiries;
    uint64_t granted_ns;
    uint64_t since_ns;  /* of the prepare, or of the last inquiry */
    uint64_t batch;     /* that has released it */
    size_t intents_len; /* 0 if it is stored */
    char intents[];
};

static uint64_t hash_of(struct pl_lock_id attempt)
{
    return attempt.counter << 16 | attempt.group;
}

static struct pl_hold *hold_at(struct pl_hash_entry *link)
{
    return pl_container_of(link, struct pl_hold, link);
}

bool pl_holds_has(const struct pl_holds *holds, struct pl_lock_id attempt, bool of_claims)
{
    PL_HASH_TABLE_EACH_WITH (at, &holds->held, hash_of(attempt))
        if (pl_lock_id_equal(hold_at(at)->attempt, attempt) &&
            pl_prepare_is_of_claims(hold_at(at)->prepare) == of_claims)
            return true;
    return false;
}

bool pl_holds_are_stalled(const struct pl_holds *holds, const struct pl_leader_turn *turn)
{
    PL_HASH_TABLE_EACH (at, &holds->held)
        if (hold_at(at)->request->is_awaited && pl_leader_turn_is_overdue(turn, hold_at(at)->granted_ns))
            return true;
    return false;
}

/* ---- adding and releasing ----------------------------------------------------------------------------- */

static int add(struct pl_holds *holds, const struct pl_leader_turn *turn, struct pl_bytes key,
               struct pl_bytes value, bool is_stored)
{
    struct pl_lock_record record;
    struct pl_lock_request *request;
    struct pl_hold *hold;

    if (pl_lock_record_read(key, value, &record) != 0 || record.coordinator >= turn->writer.partition_count)
        return PL_ECORRUPT;
    request = pl_lock_request_new(record.keys, record.priority);
    if (is_stored)
        record.intents.len = 0;
    hold = request == NULL ? NULL : malloc(sizeof *hold + record.intents.len);
    if (hold == NULL) {
        free(request);
        return PL_ENOMEM;
    }
    *hold = (struct pl_hold){ .request = request,
                              .attempt = record.attempt,
                              .prepare = record.prepare,
                              .partition = record.partition,
                              .coordinator = record.coordinator,
                              .is_stored = is_stored,
                              .granted_ns = turn->now_ns,
                              .since_ns = turn->now_ns,
                              .intents_len = record.intents.len };
    memcpy(hold->intents, record.intents.data, record.intents.len);
    pl_hash_table_add(&holds->held, &hold->link, hash_of(record.attempt));
    holds->has_changed = request->is_held = true;
    pl_lock_table_add(holds->locks, request);
    return 0;
}

static void release(struct pl_holds *holds, struct pl_hold *hold, uint64_t batch)
{
    PL_ASSERT(hold->request->is_held);
    pl_hash_table_remove(&holds->held, &hold->link);
    hold->next_released = holds->released;
    hold->batch = batch;
    holds->released = hold;
    holds->has_changed = true;
    pl_lock_table_remove(holds->locks, hold->request);
}

static void free_released(struct pl_holds *holds, uint64_t applied_batch)
{
    for (struct pl_hold **at = &holds->released, *hold; (hold = *at) != NULL;) {
        if (hold->batch > applied_batch) {
            at = &hold->next_released;
            continue;
        }
        *at = hold->next_released;
        pl_lock_table_admit_readers(holds->locks, hold->request);
        free(hold->request);
        free(hold);
    }
}

int pl_holds_load(struct pl_holds *holds, const struct pl_leader_turn *turn, uint16_t partition)
{
    struct pl_keyspace space = { PL_KIND_LOCK, 0, turn->writer.partition_count };
    struct pl_snapshot *snapshot = turn->writer.view->snapshot;
    struct pl_bytes key, value;
    struct pl_key first;
    int rc;

    pl_key_partition_start(&first, &space, partition, 0);
    rc = pl_snapshot_seek_in(snapshot, pl_key_view(&first), PL_KEY_KIND_BYTES, &key, &value);
    while (rc == 0 && pl_key_in_partition(key, &space, partition)) {
        rc = add(holds, turn, key, value, true);
        if (rc == 0)
            rc = pl_snapshot_next(snapshot, &key, &value);
    }
    return rc == PL_ENOTFOUND ? 0 : rc;
}

int pl_holds_append(struct pl_holds *holds, struct pl_leader_turn *turn, struct pl_bytes change, bool grows)
{
    struct pl_bytes rest = change;
    struct pl_effect effect = { 0 };
    struct pl_lock_record last;
    size_t before = holds->held.count;
    int rc = 0;

    while (rc == 0 && pl_change_take(&rest, &effect) == 1)
        rc = add(holds, turn, effect.key, effect.value, true);
    if (holds->held.count == before || pl_lock_record_read(effect.key, effect.value, &last) != 0)
        return rc;
    if (rc == 0)
        rc = turn->writer.append(&turn->writer, last.partition, change,
                                 grows ? PL_JOURNAL_GROW : PL_JOURNAL_SHRINK);
    while (rc != 0 && holds->held.count > before)
        release(holds, hold_at(holds->held.newest), 0);
    return rc;
}

int pl_holds_reserve(struct pl_holds *holds, const struct pl_leader_turn *turn, struct pl_bytes change)
{
    struct pl_effect effect;
    int rc = 0;

    while (rc == 0 && pl_change_take(&change, &effect) == 1)
        rc = add(holds, turn, effect.key, effect.value, false);
    return rc;
}

bool pl_holds_copy_intents(const struct pl_holds *holds, struct pl_lock_id attempt, uint16_t partition,
                           struct pl_lock_id prepare, struct pl_buf *intents)
{
    PL_HASH_TABLE_EACH_WITH (at, &holds->held, hash_of(attempt)) {
        const struct pl_hold *hold = hold_at(at);

        if (hold->partition == partition && pl_lock_id_equal(hold->prepare, prepare)) {
            pl_buf_append(intents, hold->intents, hold->intents_len);
            return true;
        }
    }
    return false;
}

void pl_holds_release_unstored(struct pl_holds *holds, const struct pl_leader_turn *turn,
                               struct pl_lock_id attempt)
{
    uint64_t batch = turn->newest_batch(turn);

    PL_HASH_TABLE_EACH_WITH (at, &holds->held, hash_of(attempt))
        if (!hold_at(at)->is_stored && pl_lock_id_equal(hold_at(at)->attempt, attempt))
            release(holds, hold_at(at), batch);
}

void pl_holds_drop(struct pl_holds *holds, uint16_t partition, uint64_t batch)
{
    PL_HASH_TABLE_EACH (at, &holds->held)
        if (hold_at(at)->partition == partition)
            release(holds, hold_at(at), batch);
}

void pl_holds_clear(struct pl_holds *holds)
{
    PL_HASH_TABLE_EACH (at, &holds->held)
        release(holds, hold_at(at), 0);
    pl_hash_table_deinit(&holds->held);
    free_released(holds, UINT64_MAX);
}

/* ---- resolving ---------------------------------------------------------------------------------------- */

static bool has_puts(struct pl_bytes intents)
{
    struct pl_fields in = { .rest = intents };
    struct pl_intent intent;

    while (pl_intent_take(&in, &intent))
        if (intent.is_claim ? intent.claim.added > 0 : intent.has_item)
            return true;
    return false;
}

/* Puts wait for disk space, with their locks. In the journal's reserve they would leave nothing for deletes. */
static int write_intents(struct pl_holds *holds, struct pl_leader_turn *turn, struct pl_bytes key,
                         uint64_t commit_ms, bool *is_complete)
{
    struct pl_writer *writer = &turn->writer;
    struct pl_buf *change = &holds->transact->change;
    struct pl_lock_record record;
    struct pl_bytes value;
    bool grows;
    int rc = pl_write_view_get(writer->view, key, &value);

    if (rc != 0 || pl_lock_record_read(key, value, &record) != 0)
        return rc != 0 ? rc : PL_ECORRUPT;
    grows = has_puts(record.intents);
    rc = grows ? turn->space_error : 0;
    if (rc == 0)
        rc = pl_transact_resolve(holds->transact, writer->evaluator, &record.intents, commit_ms,
                                 writer->catalog->tables, writer->script);
    if (rc != 0)
        return rc;
    *is_complete = record.intents.len == 0;
    if (*is_complete)
        pl_change_delete(change, key);
    else
        pl_lock_record_put(change, &record);
    rc = pl_buf_status(change);
    return rc != 0 ? rc
                   : writer->append(writer, record.partition, pl_buf_view(change),
                                    grows ? PL_JOURNAL_GROW : PL_JOURNAL_SHRINK);
}

static int delete_record(struct pl_leader_turn *turn, uint16_t partition, struct pl_bytes key)
{
    struct pl_buf *change = &turn->writer.evaluator->change;

    pl_buf_clear(change);
    pl_change_delete(change, key);
    if (pl_buf_status(change) != 0)
        return PL_ENOMEM;
    return turn->writer.append(&turn->writer, partition, pl_buf_view(change), PL_JOURNAL_SHRINK);
}

/* False: the hold stays. */
static bool resolve(struct pl_holds *holds, struct pl_leader_turn *turn, struct pl_hold *hold,
                    const struct pl_resolution *resolution)
{
    uint8_t bytes[PL_LOCK_RECORD_KEY_BYTES];
    struct pl_bytes key = pl_lock_record_key(bytes, PL_KIND_LOCK, hold->partition, hold->prepare);
    bool is_complete = true;
    int rc = 0;

    if (resolution->commits &&
        !PL_PEER_KEEPS(hold->is_stored && pl_writer_owns(&turn->writer, hold->partition))) {
        pl_log(turn->writer.evaluator->logger, PL_LOG_WARN, "left out a message",
               "it commits a transaction that has no stored lock in partition %u", hold->partition);
        return false;
    }
    if (hold->is_stored)
        rc = resolution->commits ? write_intents(holds, turn, key, resolution->time_ms, &is_complete)
                                 : delete_record(turn, hold->partition, key);
    if (rc != 0 || !is_complete)
        return false;
    release(holds, hold, turn->newest_batch(turn));
    return true;
}

/* The answer to a commit waits for the index entries of its writes. */
struct answer {
    struct pl_outbox_waiter waiter;
    struct pl_rpc_queue *rpcs;
    struct pl_resolution resolution;
    uint16_t to;
    uint64_t term, batch;
};

static void send_answer(struct pl_outbox_waiter *waiter, const struct pl_leader_turn *turn)
{
    struct answer *answer = pl_container_of(waiter, struct answer, waiter);

    if (turn != NULL && turn->term == answer->term)
        pl_resolution_send(answer->rpcs, answer->to, PL_MESSAGE_RESOLVED, &answer->resolution, answer->batch);
    free(answer);
}

/* A deposed leader lacks the locks that its successor has stored, and would take them for resolved. It knows those that it has made. */
static uint64_t batch_for_answer(const struct pl_holds *holds, const struct pl_leader_turn *turn,
                                 struct pl_lock_id prepare)
{
    bool is_own = prepare.group == holds->rpcs->group && prepare.term == turn->term;

    return is_own ? turn->newest_batch(turn) : turn->confirming_batch(turn);
}

static void answer_commit(struct pl_holds *holds, const struct pl_leader_turn *turn, uint16_t to,
                          const struct pl_resolution *resolution)
{
    struct answer *answer = malloc(sizeof *answer);

    if (answer == NULL)
        return;
    *answer = (struct answer){ .waiter.done = send_answer,
                               .rpcs = holds->rpcs,
                               .resolution = *resolution,
                               .to = to,
                               .term = turn->term,
                               .batch = batch_for_answer(holds, turn, resolution->prepare) };
    answer->resolution.is_owner = pl_writer_owns(&turn->writer, resolution->partition);
    if (!pl_outbox_await(holds->outbox, &answer->waiter, turn->now_ns))
        send_answer(&answer->waiter, turn);
}

static bool is_meant(const struct pl_hold *hold, const struct pl_resolution *resolution)
{
    if (!pl_lock_id_equal(hold->attempt, resolution->attempt))
        return false;
    if (resolution->prepare.term == 0)
        return !resolution->commits;
    return hold->partition == resolution->partition && pl_lock_id_equal(hold->prepare, resolution->prepare);
}

void pl_holds_resolve(struct pl_holds *holds, struct pl_leader_turn *turn, uint16_t from,
                      const struct pl_resolution *resolution)
{
    bool was_held = false;

    pl_outbox_begin(holds->outbox);
    PL_HASH_TABLE_EACH_WITH (at, &holds->held, hash_of(resolution->attempt)) {
        if (!is_meant(hold_at(at), resolution))
            continue;
        if (!resolve(holds, turn, hold_at(at), resolution))
            return;
        was_held = true;
    }
    if (!resolution->commits)
        return;
    if (!was_held)
        pl_outbox_touch(holds->outbox,
                        resolution->partition); /* the first RESOLVE's entries may still be queued */
    answer_commit(holds, turn, from, resolution);
}

/* ---- inquiries ---------------------------------------------------------------------------------------- */

static void inquire(struct pl_holds *holds, const struct pl_leader_turn *turn, struct pl_hold *hold)
{
    struct pl_resolution inquiry = { .attempt = hold->attempt,
                                     .partition = hold->partition,
                                     .prepare = hold->prepare,
                                     .coordinator = hold->coordinator };
    uint16_t group = pl_rpc_queue_owner(holds->rpcs, turn->writer.epochs, hold->coordinator);

    if (!pl_timed_wait_passed(turn->now_ns, hold->since_ns, hold->request->is_awaited ? INQUIRE_MS : OLD_MS))
        return;
    hold->since_ns = turn->now_ns;
    pl_resolution_send(holds->rpcs, group, PL_MESSAGE_INQUIRE, &inquiry, 0);
    if (hold->inquiries++ > 0)
        pl_rpc_queue_doubt(holds->rpcs, hold->coordinator, group);
}

void pl_holds_step(struct pl_holds *holds, const struct pl_leader_turn *turn)
{
    free_released(holds, turn->applied_batch);
    if (holds->held.count == 0 || turn->now_ns < holds->inquire_ns)
        return;
    holds->inquire_ns = turn->now_ns + INQUIRE_MS * PL_MS_NS;
    PL_HASH_TABLE_EACH (at, &holds->held)
        inquire(holds, turn, hold_at(at));
}
