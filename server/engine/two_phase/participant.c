/* SPDX-License-Identifier: MIT */
#include "engine/two_phase/participant.h"

#include "base/timed_wait.h"
#include "engine/catalog/catalog.h"
#include "engine/execute/claims.h"
#include "engine/execute/migrate.h"
#include "engine/execute/shared_lock.h"
#include "engine/records/history.h"
#include "engine/two_phase/holds.h"
#include "model/wire.h"

#include <stdlib.h>

enum {
    WAITERS_MAX = 4096,
    LOOK_MS = 50,
    CALL_RENEWALS_MAX = 9, /* of its deadline. So a call waits as long for locks as for a worker */
    READ_MS_MAX = 250,     /* for which a router's read keeps writers away, once its batch is applied */
    IN_MEMORY_BYTES_MAX = 1 << 20, /* of intents and effects, so that the commit has room for them */
    LOCK_BYTES_MAX =
        16 << 20, /* of one prepare's records: a resolve may have to write them again, with effects */
};

struct waiter {
    struct waiter *next;
    struct pl_lock_request *request;
    uint64_t since_ns;
    struct pl_operation *op; /* NULL: it has a prepare instead */
    uint32_t shared_count;   /* of its writes */
    uint16_t from, renewals;
    struct pl_prepare_message prepare[];
};

/* A plain read that has passed the locks, and that its router has yet to carry out. */
struct reader {
    struct reader *next;
    struct pl_lock_request *request;
    uint64_t batch, since_ns;
    uint32_t position; /* in the lock table's log */
};

struct pl_participant {
    struct pl_participant_options options;
    struct waiter *waiters; /* the oldest priority first */
    uint32_t waiter_count;
    struct reader *readers;
    uint64_t waits, prepares, shared_adds;
    uint64_t look_ns;
    struct pl_buf keys, intents, change, pieces, record_intents, refused; /* scratch */
    struct pl_holds holds;
};

struct pl_participant *pl_participant_new(const struct pl_participant_options *options)
{
    struct pl_participant *participant = calloc(1, sizeof *participant);

    if (participant == NULL)
        return NULL;
    participant->options = *options;
    participant->holds.locks = options->locks;
    participant->holds.rpcs = options->rpcs;
    participant->holds.outbox = options->outbox;
    participant->holds.transact = options->transact;
    return participant;
}

struct pl_participant_stats pl_participant_stats(const struct pl_participant *participant)
{
    const struct pl_holds *holds = &participant->holds;

    return (struct pl_participant_stats){
        .locks = (uint32_t)holds->held.count,
        .waiters = participant->waiter_count,
        .waits = participant->waits,
        .shared_adds = participant->shared_adds,
        .awaits_readers = participant->readers != NULL && participant->waiters != NULL,
        .is_idle = holds->held.count == 0 && holds->released == NULL && participant->waiters == NULL &&
                   participant->readers == NULL,
    };
}

struct pl_holds *pl_participant_holds(struct pl_participant *participant)
{
    return &participant->holds;
}

/* ---- shared locks ------------------------------------------------------------------------------------- */

static uint32_t choose_shared(const struct pl_participant *participant, const struct pl_leader_turn *turn,
                              struct pl_operation *op)
{
    return pl_shared_lock_choose(turn->writer.view, participant->options.locks, turn->writer.catalog->tables,
                                 op);
}

/* It may take `*request`, and leave NULL. Without memory the read is only more likely to be repeated. */
static void add_reader(struct pl_participant *participant, const struct pl_leader_turn *turn,
                       const struct pl_operation *op, struct pl_lock_request **request)
{
    bool may_be_repeated = op->name == PL_OP_QUERY || op->name == PL_OP_GET;
    struct reader *reader = may_be_repeated ? malloc(sizeof *reader) : NULL;

    if (reader == NULL)
        return;
    *reader = (struct reader){ .next = participant->readers,
                               .request = *request,
                               .batch = turn->newest_batch(turn),
                               .since_ns = turn->now_ns,
                               .position = pl_lock_table_begin_read(participant->options.locks, *request) };
    participant->readers = reader;
    *request = NULL;
}

static void remove_reader(struct pl_participant *participant, struct reader **at)
{
    struct reader *reader = *at;

    *at = reader->next;
    pl_lock_table_remove(participant->options.locks, reader->request);
    participant->holds.has_changed = true;
    free(reader->request);
    free(reader);
}

static void remove_finished_readers(struct pl_participant *participant, const struct pl_leader_turn *turn)
{
    for (struct reader **at = &participant->readers, *reader; (reader = *at) != NULL;) {
        if (reader->batch > turn->applied_batch)
            reader->since_ns = turn->now_ns;
        if (pl_lock_table_is_reading(participant->options.locks, reader->position) &&
            !pl_timed_wait_passed(turn->now_ns, reader->since_ns, READ_MS_MAX))
            at = &reader->next;
        else
            remove_reader(participant, at);
    }
}

/* ---- the queue ---------------------------------------------------------------------------------------- */

static void free_waiter(struct waiter *waiter)
{
    if (waiter->op == NULL)
        pl_operation_deinit(&waiter->prepare->op);
    free(waiter->request);
    free(waiter);
}

/* One that passes others may be the reason for them to die. */
static void enqueue(struct pl_participant *participant, struct waiter *waiter)
{
    struct waiter **at = &participant->waiters;

    while (*at != NULL && !pl_priority_is_older(waiter->request->priority, (*at)->request->priority))
        at = &(*at)->next;
    waiter->next = *at;
    *at = waiter;
    participant->holds.has_changed = participant->holds.has_changed || waiter->next != NULL;
    participant->waiter_count++;
    participant->waits++;
    pl_lock_table_add(participant->options.locks, waiter->request);
}

static struct waiter *dequeue(struct pl_participant *participant, struct waiter **at)
{
    struct waiter *waiter = *at;

    PL_ASSERT(participant->waiter_count > 0 && !waiter->request->is_held);
    *at = waiter->next;
    participant->waiter_count--;
    pl_lock_table_remove(participant->options.locks, waiter->request);
    return waiter;
}

static int compare_keys(const void *a, const void *b)
{
    return memcmp(a, b, PL_LOCK_KEY_BYTES);
}

/* Each lock of a waiter is compared with all others of its item, so thousands of writes to one item must have one lock. */
static void drop_repeated_keys(struct pl_buf *keys)
{
    size_t len = PL_LOCK_KEY_BYTES;

    qsort(keys->data, keys->len / PL_LOCK_KEY_BYTES, PL_LOCK_KEY_BYTES, compare_keys);
    for (size_t at = len; at < keys->len; at += PL_LOCK_KEY_BYTES)
        if (compare_keys(keys->data + len - PL_LOCK_KEY_BYTES, keys->data + at) != 0) {
            memmove(keys->data + len, keys->data + at, PL_LOCK_KEY_BYTES);
            len += PL_LOCK_KEY_BYTES;
        }
    keys->len = len;
}

/* Leaves the operation's keys in `participant->keys`. NULL: no memory. */
static struct pl_lock_request *request_of(struct pl_participant *participant, const struct pl_operation *op,
                                          enum pl_lock_mode read_mode, struct pl_priority priority)
{
    pl_buf_clear(&participant->keys);
    pl_lock_keys_of(op, read_mode, &participant->keys);
    if (pl_buf_status(&participant->keys) != 0)
        return NULL;
    if (op->child_count >
        PL_SHARED_LOCK_WRITES_MAX) /* check_waiter() needs the order only for shared locks */
        drop_repeated_keys(&participant->keys);
    return pl_lock_request_new(pl_buf_view(&participant->keys), priority);
}

/* NULL: no memory. */
static struct pl_lock_request *request_of_prepare(struct pl_participant *participant,
                                                  const struct pl_prepare_message *prepare)
{
    if (prepare->purpose != PL_PREPARE_CLAIMS)
        return request_of(participant, &prepare->op,
                          prepare->purpose == PL_PREPARE_RESERVATION ? PL_LOCK_RESERVE : PL_LOCK_READ,
                          prepare->priority);
    pl_buf_clear(&participant->keys);
    pl_claims_put_lock_keys(prepare->claims, &participant->keys);
    if (pl_buf_status(&participant->keys) != 0)
        return NULL;
    return pl_lock_request_new(pl_buf_view(&participant->keys), prepare->priority);
}

int pl_participant_admit(struct pl_participant *participant, const struct pl_leader_turn *turn,
                         struct pl_operation *op, struct pl_priority priority)
{
    uint32_t shared_count = choose_shared(participant, turn, op);
    struct pl_lock_request *request = request_of(participant, op, PL_LOCK_READ, priority);
    struct waiter *waiter;

    if (request == NULL)
        return PL_ENOMEM;
    request->holds_nothing = true;
    request->is_plain_read = op->name == PL_OP_GET || op->name == PL_OP_QUERY;
    request->has_reservation =
        !request->is_plain_read && op->plan.commit != NULL && op->plan.commit->history.reservation.term != 0;
    if (request->has_reservation)
        request->priority = op->plan.commit->history.priority;
    if (pl_lock_table_check(participant->options.locks, request) == PL_LOCK_FREE) {
        add_reader(participant, turn, op, &request);
        free(request);
        return 0;
    }
    waiter = participant->waiter_count < WAITERS_MAX ? malloc(sizeof *waiter) : NULL;
    if (waiter == NULL) {
        free(request);
        return participant->waiter_count < WAITERS_MAX ? PL_ENOMEM : PL_EOVERLOAD;
    }
    *waiter = (struct waiter){
        .request = request, .since_ns = turn->now_ns, .op = op, .shared_count = shared_count
    };
    enqueue(participant, waiter);
    return 1;
}

/* ---- a prepare ---------------------------------------------------------------------------------------- */

static void answer(struct pl_participant *participant, const struct pl_leader_turn *turn,
                   const struct waiter *waiter, struct pl_prepared prepared)
{
    struct pl_rpc_queue *rpcs = participant->options.rpcs;
    bool was_evaluated = prepared.result == PL_PREPARED_LOCKED || prepared.result == PL_PREPARED_REFUSED;
    bool waits;

    prepared.attempt = waiter->prepare->attempt;
    prepared.part = waiter->prepare->part;
    prepared.time_ms = (uint64_t)pl_history_clock_now(&turn->writer.evaluator->history, turn->writer.clock);
    pl_prepared_write(&prepared, &rpcs->message);
    if (was_evaluated)
        pl_wire_write_reply(&waiter->prepare->op, &rpcs->message);
    if ((prepared.prepare.retry & PL_PREPARE_IN_MEMORY) != 0) {
        pl_rpc_queue_send(rpcs, waiter->from, PL_MESSAGE_PREPARED,
                          0); /* the commit follows in the same log */
        return;
    }
    /*
     * A prepare that only validates, or is refused, has no entry to prove that this node leads. RETRY must not overtake the
     * answer to an earlier copy of the same prepare.
     */
    waits = was_evaluated || prepared.result == PL_PREPARED_RETRY;
    pl_rpc_queue_send(rpcs, waiter->from, PL_MESSAGE_PREPARED, waits ? turn->confirming_batch(turn) : 0);
}

static bool grows(const struct pl_operation *op)
{
    for (uint32_t i = 0; i < op->child_count; i++)
        if (op->children[i].name == PL_OP_PUT || op->children[i].name == PL_OP_UPDATE)
            return true;
    return false;
}

static bool deletes_into_history(const struct pl_operation *op)
{
    for (uint32_t i = 0; i < op->child_count; i++)
        if (op->children[i].name == PL_OP_DELETE && op->children[i].plan.table->history.id != 0)
            return true;
    return false;
}

static int evaluate_claims(struct pl_participant *participant, const struct pl_leader_turn *turn,
                           struct pl_bytes claims)
{
    int rc;

    pl_buf_clear(&participant->refused);
    rc = pl_claims_prepare(turn->writer.view, claims, &participant->intents, &participant->refused);
    return rc == 0 && pl_claims_grow(claims) ? turn->space_error : rc;
}

/* A single put may replace an item for which the migration fails. Its coordinator stores the item's mark with the commit. */
static int migrate(struct pl_writer *writer, struct pl_prepare_message *prepare)
{
    struct pl_operation *op = &prepare->op;
    int rc;

    if (!prepare->is_single || op->child_count != 1 || pl_table_migration_id(op->children->plan.table) == 0)
        return pl_migrate_for_transaction(writer, writer->catalog->tables, op, op->children, op->child_count,
                                          prepare->commit.reads);
    rc = pl_migrate_for_write(writer, op->children);
    op->reply.why = op->children->reply.why; /* whose memory lives as long as ours */
    return rc == 1 ? 0 : rc;
}

static int evaluate(struct pl_participant *participant, struct pl_leader_turn *turn,
                    struct pl_prepare_message *prepare)
{
    struct pl_writer *writer = &turn->writer;
    struct pl_operation *op = &prepare->op;
    int rc;

    pl_buf_clear(&participant->intents);
    if (prepare->purpose == PL_PREPARE_RESERVATION)
        return 0;
    if (prepare->purpose == PL_PREPARE_CLAIMS)
        return evaluate_claims(participant, turn, prepare->claims);
    if ((writer->catalog->features & PL_FEATURE_MIGRATIONS) != 0 && op->name != PL_OP_TRANSACT_GET) {
        rc = migrate(writer, prepare);
        if (rc != 0)
            return rc;
    }
    rc = pl_read_set_validate(prepare->commit.reads, prepare->commit.seed, writer->view);
    if (rc == 0 && grows(op))
        rc = turn->space_error;
    if (rc == 0 && turn->space_error == PL_EFULL && deletes_into_history(op))
        rc = pl_history_refuse_delete(pl_operation_why(op));
    if (rc != 0)
        return rc;
    writer->evaluator->intents = &participant->intents;
    rc = op->name == PL_OP_TRANSACT_GET
             ? pl_transact_get(writer->evaluator, op)
             : pl_transact_write(participant->options.transact, writer->evaluator, op, writer->script);
    writer->evaluator->intents = NULL;
    if (rc == 0 && op->name != PL_OP_TRANSACT_GET &&
        participant->options.transact->claims.len > LOCK_BYTES_MAX)
        return pl_operation_refuse(
            op, PL_ELIMIT, "the transaction changes more than %d MB of unique values: change fewer items",
            LOCK_BYTES_MAX >> 20);
    return rc;
}

/* The changes of claims for the answer to a prepare whose evaluation has returned `rc`. */
static struct pl_bytes claims_to_report(const struct pl_participant *participant,
                                        const struct pl_prepare_message *prepare, int rc)
{
    if (prepare->purpose == PL_PREPARE_CLAIMS)
        return rc == PL_EREJECTED ? pl_buf_view(&participant->refused) : pl_str("");
    return rc == 0 && participant->intents.len > 0 ? pl_buf_view(&participant->options.transact->claims)
                                                   : pl_str("");
}

static uint16_t partition_of(const struct pl_leader_turn *turn, const struct pl_lock *lock)
{
    return pl_key_partition(lock->key.pk_hash, turn->writer.partition_count);
}

/* A lock or an intent, with the partition whose record gets it. */
struct piece {
    uint16_t partition;
    uint32_t position;          /* among all pieces, so that sorting keeps the order of the writes */
    const struct pl_lock *lock; /* NULL: it is an intent */
    struct pl_bytes intent;
};

static int compare_pieces(const void *a, const void *b)
{
    const struct piece *left = a, *right = b;

    return left->partition != right->partition ? left->partition - right->partition
                                               : (int)left->position - (int)right->position;
}

static int sort_pieces(struct pl_participant *participant, const struct pl_leader_turn *turn,
                       const struct pl_lock_request *request)
{
    struct pl_fields in = { .rest = pl_buf_view(&participant->intents) };
    struct pl_buf *pieces = &participant->pieces;
    struct pl_intent intent;
    uint32_t count = 0;

    pl_buf_clear(pieces);
    for (const struct pl_lock *lock = request->locks; lock < request->locks + request->count; lock++)
        pl_buf_append(pieces, (&(struct piece){ partition_of(turn, lock), count++, lock }),
                      sizeof(struct piece));
    for (struct pl_bytes from = in.rest; pl_intent_take(&in, &intent); from = in.rest) {
        struct piece piece = { intent.partition, count++, NULL, pl_bytes(from.data, from.len - in.rest.len) };

        pl_buf_append(pieces, &piece, sizeof piece);
    }
    if (pl_buf_status(pieces) == 0 && count > 1)
        qsort(pieces->data, count, sizeof(struct piece), compare_pieces);
    return pl_buf_status(pieces);
}

/* Append a copy of `record` for each partition of the sorted pieces to `participant->change`. */
static int put_records(struct pl_participant *participant, struct pl_lock_record record)
{
    const struct piece *pieces = (const void *)participant->pieces.data;
    struct pl_buf *keys = &participant->keys, *intents = &participant->record_intents;
    size_t count = participant->pieces.len / sizeof *pieces;

    for (size_t i = 0; i < count;) {
        pl_buf_clear(keys);
        pl_buf_clear(intents);
        for (record.partition = pieces[i].partition; i < count && pieces[i].partition == record.partition;
             i++)
            if (pieces[i].lock != NULL)
                pl_lock_key_put(keys, pieces[i].lock->key);
            else
                pl_buf_append_bytes(intents, pieces[i].intent);
        if (pl_buf_status(keys) != 0 || pl_buf_status(intents) != 0)
            return PL_ENOMEM;
        record.keys = pl_buf_view(keys);
        record.intents = pl_buf_view(intents);
        pl_lock_record_put(&participant->change, &record);
    }
    return pl_buf_status(&participant->change);
}

/* Such an attempt ends with this leadership, so its locks need not outlast that. Call this after the evaluation. */
static bool may_lock_in_memory(const struct pl_participant *participant, const struct pl_leader_turn *turn,
                               const struct pl_prepare_message *prepare)
{
    bool has_writes = participant->intents.len > 0 && prepare->purpose != PL_PREPARE_CLAIMS;
    size_t effects_len = has_writes ? participant->options.transact->change.len : 0;

    return prepare->attempt.group == participant->options.rpcs->group &&
           prepare->attempt.term == turn->term && prepare->purpose != PL_PREPARE_RESERVATION &&
           participant->intents.len + effects_len <= IN_MEMORY_BYTES_MAX;
}

/* One change has a record for each partition, so all are locked or none. */
static int store_locks(struct pl_participant *participant, struct pl_leader_turn *turn, struct waiter *waiter,
                       struct pl_lock_id id)
{
    struct pl_prepare_message *prepare = waiter->prepare;
    struct pl_buf *change = &participant->change;
    struct pl_lock_record record = { .coordinator = prepare->coordinator,
                                     .prepare = id,
                                     .attempt = prepare->attempt,
                                     .priority = prepare->priority };

    if (prepare->only_validates)
        return 0;
    pl_buf_clear(change);
    if (sort_pieces(participant, turn, waiter->request) != 0 || put_records(participant, record) != 0)
        return PL_ENOMEM;
    if (prepare->purpose == PL_PREPARE_RESERVATION || (id.retry & PL_PREPARE_IN_MEMORY) != 0)
        return pl_holds_reserve(&participant->holds, turn, pl_buf_view(change));
    if (change->len > LOCK_BYTES_MAX)
        return pl_operation_refuse(
            &prepare->op, PL_ELIMIT,
            "the transaction writes more than %d MB of items in one group: change fewer items",
            LOCK_BYTES_MAX >> 20);
    return pl_holds_append(&participant->holds, turn, pl_buf_view(change),
                           grows(&prepare->op) || deletes_into_history(&prepare->op) ||
                               pl_claims_grow(prepare->claims));
}

/* While it waited, a partition may have left, or the catalog changed. */
static bool answer_if_stale(struct pl_participant *participant, const struct pl_leader_turn *turn,
                            const struct waiter *waiter)
{
    const struct pl_lock_request *request = waiter->request;

    for (const struct pl_lock *lock = request->locks; lock < request->locks + request->count; lock++) {
        if (pl_writer_owns(&turn->writer, partition_of(turn, lock)))
            continue;
        answer(participant, turn, waiter,
               (struct pl_prepared){ .result = PL_PREPARED_MOVED, .partition = partition_of(turn, lock) });
        return true;
    }
    if (waiter->prepare->catalog_version == turn->writer.catalog->tables->catalog_version)
        return false;
    answer(participant, turn, waiter, (struct pl_prepared){ .result = PL_PREPARED_RETRY });
    return true;
}

static void run_prepare(struct pl_participant *participant, struct pl_leader_turn *turn,
                        struct waiter *waiter)
{
    struct pl_prepared prepared = { .prepare = { .group = participant->options.rpcs->group,
                                                 .term = turn->term,
                                                 .counter = ++participant->prepares } };
    struct pl_operation *op = &waiter->prepare->op;
    int rc = evaluate(participant, turn, waiter->prepare);

    prepared.out_of_time = rc == PL_ECANCELLED && participant->options.transact->out_of_time;
    if ((rc == 0 || rc == PL_ECANCELLED) && may_lock_in_memory(participant, turn, waiter->prepare))
        prepared.prepare.retry = PL_PREPARE_IN_MEMORY;
    if (waiter->prepare->purpose == PL_PREPARE_CLAIMS)
        prepared.prepare.retry |= PL_PREPARE_OF_CLAIMS;
    if (rc == PL_ECANCELLED) {
        /* The reasons of all groups must be of one moment, so its items stay locked until the abort. */
        pl_buf_clear(&participant->intents);
        (void)store_locks(participant, turn, waiter, prepared.prepare);
    }
    op->reply.rc = rc != 0 ? rc : store_locks(participant, turn, waiter, prepared.prepare);
    prepared.result = op->reply.rc == 0 ? PL_PREPARED_LOCKED : PL_PREPARED_REFUSED;
    prepared.claims = claims_to_report(participant, waiter->prepare, op->reply.rc);
    participant->shared_adds += op->reply.rc == 0 ? waiter->shared_count : 0;
    answer(participant, turn, waiter, prepared);
    if (participant->change.capacity > LOCK_BYTES_MAX / 16) {
        pl_buf_deinit(&participant->change);
        pl_buf_deinit(&participant->intents);
        pl_buf_deinit(&participant->record_intents);
    }
}

static struct waiter **find_prepare(struct pl_participant *participant, struct pl_lock_id attempt)
{
    struct waiter **at = &participant->waiters;

    while (*at != NULL && ((*at)->op != NULL || !pl_lock_id_equal((*at)->prepare->attempt, attempt)))
        at = &(*at)->next;
    return at;
}

/* True if it waits. */
static bool begin_prepare(struct pl_participant *participant, struct pl_leader_turn *turn,
                          struct waiter *waiter)
{
    struct pl_prepare_message *prepare = waiter->prepare;
    enum pl_lock_verdict verdict;

    waiter->shared_count = choose_shared(participant, turn, &prepare->op);
    waiter->request = request_of_prepare(participant, prepare);
    if (waiter->request == NULL || answer_if_stale(participant, turn, waiter))
        return false;
    waiter->request->holds_nothing = prepare->holds_nothing;
    waiter->request->is_prepare = true;
    waiter->request->passes_own_reads = prepare->purpose == PL_PREPARE_CLAIMS;
    verdict = pl_lock_table_check(participant->options.locks, waiter->request);
    if (verdict == PL_LOCK_FREE && !turn->is_blocked) {
        run_prepare(participant, turn, waiter);
        return false;
    }
    if (verdict == PL_LOCK_DIE || participant->waiter_count == WAITERS_MAX) {
        answer(
            participant, turn, waiter,
            (struct pl_prepared){ .result = verdict == PL_LOCK_DIE ? PL_PREPARED_DIED : PL_PREPARED_RETRY });
        return false;
    }
    enqueue(participant, waiter);
    participant->holds.has_changed = participant->holds.has_changed || turn->is_blocked;
    return true;
}

static void hear_prepare(struct pl_participant *participant, struct pl_leader_turn *turn, uint16_t from,
                         struct pl_bytes body)
{
    struct waiter *waiter = calloc(1, sizeof *waiter + sizeof waiter->prepare[0]);
    bool is_new;
    int rc;

    if (waiter == NULL)
        return;
    waiter->from = from;
    waiter->since_ns = turn->now_ns;
    rc = pl_prepare_message_read(body, turn->writer.catalog->tables, turn->writer.partition_count,
                                 waiter->prepare);
    is_new = (rc == 0 || rc == PL_EMOVED) && *find_prepare(participant, waiter->prepare->attempt) == NULL;
    if (is_new && (rc == PL_EMOVED || pl_holds_has(&participant->holds, waiter->prepare->attempt,
                                                   waiter->prepare->purpose == PL_PREPARE_CLAIMS)))
        answer(participant, turn, waiter, (struct pl_prepared){ .result = PL_PREPARED_RETRY });
    else if (is_new && begin_prepare(participant, turn, waiter))
        return;
    free_waiter(waiter);
}

static void hear_resolve(struct pl_participant *participant, struct pl_leader_turn *turn, uint16_t from,
                         struct pl_bytes body)
{
    struct pl_resolution resolution;
    struct waiter **at;

    if (!pl_resolution_read(body, PL_MESSAGE_RESOLVE, turn->writer.partition_count, &resolution))
        return;
    pl_holds_resolve(&participant->holds, turn, from, &resolution);
    if (resolution.prepare.term != 0 || *(at = find_prepare(participant, resolution.attempt)) == NULL)
        return;
    free_waiter(dequeue(participant, at));
    participant->holds.has_changed = true;
}

void pl_participant_hear(struct pl_participant *participant, struct pl_leader_turn *turn, uint16_t from,
                         enum pl_group_message_kind kind, struct pl_bytes body)
{
    if (kind == PL_MESSAGE_PREPARE)
        hear_prepare(participant, turn, from, body);
    else
        hear_resolve(participant, turn, from, body);
}

/* ---- a step ------------------------------------------------------------------------------------------- */

static void give_up(struct pl_participant *participant, const struct pl_leader_turn *turn,
                    struct waiter *waiter)
{
    if (waiter->op == NULL)
        answer(participant, turn, waiter, (struct pl_prepared){ .result = PL_PREPARED_RETRY });
    else if (turn->is_stopping)
        participant->options.resume(participant->options.state, waiter->op, PL_ENOTLEADER);
    else
        participant->options.resume(
            participant->options.state, waiter->op,
            pl_operation_refuse(
                waiter->op, PL_ECLOSED,
                "a transaction has kept the item locked for %d s, and nothing was done: one of its "
                "groups may have no leader, see perilune ring",
                PL_CROSS_GROUP_WAIT_MS / 1000));
}

static void go_on(struct pl_participant *participant, struct pl_leader_turn *turn, struct waiter *waiter,
                  enum pl_lock_verdict verdict)
{
    if (waiter->op != NULL) {
        add_reader(participant, turn, waiter->op, &waiter->request);
        participant->options.resume(participant->options.state, waiter->op, 0);
    } else if (verdict == PL_LOCK_DIE) {
        answer(participant, turn, waiter, (struct pl_prepared){ .result = PL_PREPARED_DIED });
    } else if (!answer_if_stale(participant, turn, waiter)) {
        run_prepare(participant, turn, waiter);
    }
}

/* A waiter with stale reads must rerun its function anyway, so it should not wait for the lock. */
static bool has_stale_reads(const struct pl_leader_turn *turn, const struct waiter *waiter)
{
    const struct pl_operation *op = waiter->op;
    const struct pl_commit *commit = NULL;

    if (op == NULL && waiter->prepare->purpose == PL_PREPARE_FUNCTION)
        commit = &waiter->prepare->commit;
    else if (op != NULL && !waiter->request->is_plain_read)
        commit = op->plan.commit;
    return commit != NULL &&
           pl_read_set_validate(commit->reads, commit->seed, turn->writer.view) == PL_ECONFLICT;
}

/*
 * While it has waited, its items or their tables may have changed, so that a lock can no longer be shared. The locks of an
 * operation's parts come first, in their order.
 */
static enum pl_lock_verdict check_waiter(struct pl_participant *participant,
                                         const struct pl_leader_turn *turn, struct waiter *waiter)
{
    enum pl_lock_verdict verdict = pl_lock_table_check(participant->options.locks, waiter->request);
    struct pl_operation *op = waiter->op != NULL ? waiter->op : &waiter->prepare->op;
    uint32_t count;
    const struct pl_operation *parts = pl_request_parts(op, &count);

    if (verdict != PL_LOCK_FREE || waiter->shared_count == 0)
        return verdict;
    waiter->shared_count = choose_shared(participant, turn, op);
    for (uint32_t i = 0; i < count; i++)
        if (parts[i].name == PL_OP_UPDATE)
            waiter->request->locks[i].key.mode = parts[i].plan.shares_lock ? PL_LOCK_ADD : PL_LOCK_WRITE;
    return pl_lock_table_check(participant->options.locks, waiter->request);
}

/*
 * A call keeps its place in a queue that is long but moves. The calls before it outlast the deadline by running again after
 * each conflict, but a direct call has no reads while it waits, and so never conflicts.
 */
static void renew_deadline(const struct pl_participant *participant, const struct pl_leader_turn *turn,
                           struct waiter *waiter)
{
    if (waiter->op == NULL || waiter->op->name != PL_OP_CALL || waiter->renewals == CALL_RENEWALS_MAX ||
        !pl_leader_turn_is_overdue(turn, waiter->since_ns) || pl_holds_are_stalled(&participant->holds, turn))
        return;
    waiter->since_ns = turn->now_ns;
    waiter->renewals++;
}

/* Returns the time that this has taken. */
static uint64_t serve(struct pl_participant *participant, struct pl_leader_turn *turn, struct waiter *waiter,
                      enum pl_lock_verdict verdict)
{
    uint64_t began_ns = pl_clock_monotonic_ns(turn->writer.clock);

    if (verdict == PL_LOCK_WAIT)
        give_up(participant, turn, waiter);
    else
        go_on(participant, turn, waiter, verdict);
    free_waiter(waiter);
    return pl_clock_monotonic_ns(turn->writer.clock) - began_ns;
}

/*
 * What one waiter does matters only to those behind it, so one pass is enough. A pass that runs out of time starts again at the
 * front. So only serving counts as its time, or else a long queue for one lock would let only one other waiter through in each turn.
 */
static bool serve_waiters(struct pl_participant *participant, struct pl_leader_turn *turn)
{
    uint64_t served_ns = 0;
    bool is_held_up = false, is_late = false;

    for (struct waiter **at = &participant->waiters; *at != NULL && !is_late;) {
        enum pl_lock_verdict verdict = check_waiter(participant, turn, *at);
        struct waiter *waiter = *at;

        if (verdict == PL_LOCK_WAIT && has_stale_reads(turn, waiter))
            verdict = PL_LOCK_FREE; /* to be refused */
        if (verdict == PL_LOCK_WAIT)
            renew_deadline(participant, turn, waiter);
        if (verdict == PL_LOCK_FREE && (turn->is_blocked || !turn->may_write(turn))) {
            is_held_up = true;
            verdict = PL_LOCK_WAIT;
        }
        if (verdict == PL_LOCK_WAIT && !pl_leader_turn_is_overdue(turn, waiter->since_ns)) {
            at = &waiter->next;
            continue;
        }
        served_ns += serve(participant, turn, dequeue(participant, at), verdict);
        is_late = *at != NULL && !turn->is_stopping && served_ns >= PL_TURN_MS * PL_MS_NS;
    }
    participant->holds.has_changed = is_held_up || is_late;
    return is_late;
}

bool pl_participant_step(struct pl_participant *participant, struct pl_leader_turn *turn)
{
    pl_holds_step(&participant->holds, turn);
    remove_finished_readers(participant, turn);
    if (!participant->holds.has_changed && turn->now_ns < participant->look_ns && !turn->is_stopping)
        return false;
    participant->look_ns = turn->now_ns + LOOK_MS * PL_MS_NS;
    return serve_waiters(participant, turn);
}

/* ---- partitions and leadership ------------------------------------------------------------------------ */

int pl_participant_load(struct pl_participant *participant, const struct pl_leader_turn *turn,
                        uint16_t partition)
{
    int rc = pl_holds_load(&participant->holds, turn, partition);

    if (rc != 0)
        pl_holds_drop(&participant->holds, partition, 0);
    return rc;
}

void pl_participant_drop(struct pl_participant *participant, const struct pl_leader_turn *turn,
                         uint16_t partition)
{
    pl_holds_drop(&participant->holds, partition, turn->newest_batch(turn));
}

void pl_participant_lose_lead(struct pl_participant *participant)
{
    while (participant->waiters != NULL) {
        struct waiter *waiter = dequeue(participant, &participant->waiters);

        if (waiter->op != NULL)
            participant->options.resume(participant->options.state, waiter->op, PL_ENOTLEADER);
        free_waiter(waiter);
    }
    while (participant->readers != NULL)
        remove_reader(participant, &participant->readers);
    pl_holds_clear(&participant->holds);
}

void pl_participant_free(struct pl_participant *participant)
{
    if (participant == NULL)
        return;
    while (participant->waiters != NULL)
        free_waiter(dequeue(participant, &participant->waiters));
    while (participant->readers != NULL)
        remove_reader(participant, &participant->readers);
    pl_holds_clear(&participant->holds);
    pl_buf_deinit(&participant->keys);
    pl_buf_deinit(&participant->intents);
    pl_buf_deinit(&participant->change);
    pl_buf_deinit(&participant->pieces);
    pl_buf_deinit(&participant->refused);
    pl_buf_deinit(&participant->record_intents);
    free(participant);
}
