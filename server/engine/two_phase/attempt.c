/* SPDX-License-Identifier: MIT */
#include "engine/two_phase/attempt.h"

#include "base/feature.h"
#include "engine/catalog/catalog.h"
#include "engine/execute/claims.h"
#include "model/token_home.h"
#include "model/transaction.h"
#include "model/wire.h"

#include <stdlib.h>
#include <sys/param.h>

enum { SEARCHED_SHARES_MAX = 32 }; /* a transaction that may have more finds them by their partition */

void pl_attempt_deinit(struct pl_attempt *attempt)
{
    free(attempt->shares);
    free(attempt->parts);
    free(attempt->positions);
    pl_buf_deinit(&attempt->claims);
    attempt->is_in_second_round = false;
    attempt->positions = NULL;
    attempt->shares = NULL;
    attempt->parts = NULL;
    attempt->share_count = attempt->part_count = 0;
}

static struct pl_attempt_share *search_share(const struct pl_attempt *attempt, uint16_t partition,
                                             bool is_of_claims)
{
    for (uint32_t i = 0; i < attempt->share_count; i++)
        if (attempt->shares[i].partition == partition && attempt->shares[i].is_of_claims == is_of_claims)
            return &attempt->shares[i];
    return NULL;
}

struct pl_attempt_share *pl_attempt_share(const struct pl_attempt *attempt, uint16_t partition)
{
    if (attempt->positions != NULL)
        return attempt->positions[partition] == 0 ? NULL
                                                  : &attempt->shares[attempt->positions[partition] - 1];
    return search_share(attempt, partition, false);
}

struct pl_attempt_share *pl_attempt_share_of(const struct pl_attempt *attempt,
                                             const struct pl_resolution *resolution)
{
    return pl_prepare_is_of_claims(resolution->prepare) ? search_share(attempt, resolution->partition, true)
                                                        : pl_attempt_share(attempt, resolution->partition);
}

static struct pl_bytes reads_of(const struct pl_operation *op)
{
    return op->plan.commit != NULL ? op->plan.commit->reads : pl_str("");
}

static uint16_t partition_of(const struct pl_read *read)
{
    return pl_get_be16(read->place.key.data);
}

static uint32_t child_count(const struct pl_attempt *attempt, const struct pl_operation *op)
{
    return pl_is_single_write(op) ? 1 : attempt->reserves ? 0 : op->child_count;
}

/* A single write is its own only child. */
static struct pl_operation *child_at(const struct pl_operation *op, uint32_t position)
{
    return pl_is_single_write(op) ? (struct pl_operation *)op : &op->children[position];
}

/* ---- planning ----------------------------------------------------------------------------------------- */

/* Add a share to the present round, and return its part. */
static struct pl_attempt_part *append_share(struct pl_attempt *attempt, const struct pl_rpc_queue *rpcs,
                                            const struct pl_leader_turn *turn, uint16_t partition)
{
    uint16_t group = pl_rpc_queue_owner(rpcs, turn->writer.epochs, partition), part = 0;
    bool is_of_claims = attempt->is_in_second_round;

    while (part < attempt->part_count &&
           (attempt->parts[part].group != group || attempt->parts[part].is_of_claims != is_of_claims))
        part++;
    if (part == attempt->part_count)
        attempt->parts[attempt->part_count++] =
            (struct pl_attempt_part){ .group = group, .is_of_claims = is_of_claims };
    attempt->shares[attempt->share_count++] =
        (struct pl_attempt_share){ .partition = partition, .part = part, .is_of_claims = is_of_claims };
    return &attempt->parts[part];
}

/* Returns the part that has the partition in the first round. */
static struct pl_attempt_part *add_share(struct pl_attempt *attempt, const struct pl_rpc_queue *rpcs,
                                         const struct pl_leader_turn *turn, uint16_t partition)
{
    const struct pl_attempt_share *share = pl_attempt_share(attempt, partition);

    if (share != NULL)
        return &attempt->parts[share->part];
    if (attempt->positions != NULL)
        attempt->positions[partition] = (uint16_t)(attempt->share_count + 1);
    return append_share(attempt, rpcs, turn, partition);
}

bool pl_attempt_writes(const struct pl_attempt *attempt, const struct pl_operation *op, bool only_stored)
{
    for (uint32_t i = 0; i < child_count(attempt, op); i++) {
        const struct pl_operation *child = child_at(op, i);

        if (child->name != PL_OP_GET && child->name != PL_OP_CONDITION_CHECK &&
            !(only_stored && pl_attempt_share_is_in_memory(pl_attempt_share(attempt, child->plan.partition))))
            return true;
    }
    for (uint32_t i = 0; i < attempt->share_count; i++)
        if (attempt->shares[i].is_of_claims && !pl_attempt_share_is_in_memory(&attempt->shares[i]))
            return true;
    return false;
}

static bool stores_nothing(const struct pl_attempt *attempt, const struct pl_operation *op)
{
    return op->name != PL_OP_UPDATE_PROGRESS && !pl_operation_has_token(op) &&
           !pl_attempt_writes(attempt, op, false);
}

/*
 * A transaction that stores nothing takes place at the moment at which one other group looks at its items, if the own ones are
 * locked by then. Two other groups would look at different moments. A commit would come after that moment.
 */
static void plan_validation(struct pl_attempt *attempt, uint16_t own_group, const struct pl_operation *op)
{
    uint32_t own = 0, others = 0;

    for (uint32_t i = 0; i < attempt->part_count; i++)
        others += attempt->parts[i].group != own_group;
    if (others != 1 || attempt->first != 0 || attempt->reserves || !stores_nothing(attempt, op))
        return;
    for (uint32_t i = 0; i < attempt->share_count; i++) {
        struct pl_attempt_part *part = &attempt->parts[attempt->shares[i].part];

        part->only_validates = part->group != own_group;
        own = part->only_validates ? own : 1U + attempt->shares[i].partition;
    }
    attempt->first = own;
}

int pl_attempt_plan(struct pl_attempt *attempt, const struct pl_rpc_queue *rpcs,
                    const struct pl_leader_turn *turn, struct pl_operation *op)
{
    size_t most = 1 + op->child_count;
    struct pl_bytes reads;
    struct pl_read read;

    for (reads = reads_of(op); pl_read_set_take(&reads, &read);)
        most++;
    pl_attempt_deinit(attempt);
    attempt->large_bytes = 0;
    attempt->shares = calloc(most, sizeof *attempt->shares);
    attempt->parts = calloc(most, sizeof *attempt->parts);
    if (most > SEARCHED_SHARES_MAX)
        attempt->positions = calloc(turn->writer.partition_count, sizeof *attempt->positions);
    if (attempt->shares == NULL || attempt->parts == NULL ||
        (most > SEARCHED_SHARES_MAX && attempt->positions == NULL))
        return PL_ENOMEM;
    for (uint32_t i = 0; i < child_count(attempt, op); i++)
        add_share(attempt, rpcs, turn, child_at(op, i)->plan.partition)->child_count++;
    for (reads = reads_of(op); pl_read_set_take(&reads, &read);)
        add_share(attempt, rpcs, turn, partition_of(&read));
    for (uint32_t i = 0; i < op->child_count; i++)
        op->children[i].reply = (struct pl_reply){ 0 };
    if (pl_is_single_write(op))
        op->reply = (struct pl_reply){ 0 };
    plan_validation(attempt, rpcs->group, op);
    op->reply.why = NULL;
    attempt->repeats = 0;
    attempt->catalog_version = turn->writer.catalog->tables->catalog_version;
    attempt->failure = 0;
    attempt->out_of_time = false;
    return 0;
}

static int make_room(struct pl_attempt *attempt, size_t more)
{
    void *shares = realloc(attempt->shares, (attempt->share_count + more) * sizeof *attempt->shares), *parts;

    if (shares == NULL)
        return PL_ENOMEM;
    attempt->shares = shares;
    parts = realloc(attempt->parts, (attempt->part_count + more) * sizeof *attempt->parts);
    if (parts == NULL)
        return PL_ENOMEM;
    attempt->parts = parts;
    return 0;
}

/* The sum is sorted, so the claims of a partition come in a row. */
static int plan_second_round(struct pl_attempt *attempt, const struct pl_rpc_queue *rpcs,
                             const struct pl_leader_turn *turn)
{
    struct pl_arena arena = { 0 };
    struct pl_claim_change change;
    struct pl_fields in;
    uint32_t last = UINT32_MAX;
    int rc = pl_claim_changes_sum(&attempt->claims, &arena);

    pl_arena_deinit(&arena);
    attempt->is_in_second_round = true;
    in = (struct pl_fields){ .rest = pl_buf_view(&attempt->claims) };
    while (rc == 0 && pl_claim_change_take(&in, &change)) {
        if (pl_claim_change_partition(&change) == last)
            continue;
        last = pl_claim_change_partition(&change);
        rc = make_room(attempt, 1);
        if (rc == 0)
            append_share(attempt, rpcs, turn, (uint16_t)last);
    }
    return rc;
}

/* ---- preparing ---------------------------------------------------------------------------------------- */

static bool is_in_part(const struct pl_attempt *attempt, uint16_t partition, uint32_t part)
{
    return pl_attempt_share(attempt, partition)->part == part;
}

/* The copies own nothing, so free only `out->children`. The children's capacity is needed by index, to charge it. */
static int copy_part(const struct pl_attempt *attempt, uint32_t part, const struct pl_operation *op,
                     struct pl_operation *out)
{
    pl_operation_init(out, op->name == PL_OP_TRANSACT_GET ? PL_OP_TRANSACT_GET : PL_OP_TRANSACT_WRITE);
    out->asked.report = PL_CAPACITY_INDEXES;
    /* Without this mark, 0.7.0 drops a longer prepare as malformed. */
    out->features = attempt->parts[part].child_count > PL_TRANSACTION_CHILDREN_MAX ? PL_FEATURE_RELEASE_7 : 0;
    out->children = malloc((1 + attempt->parts[part].child_count) * sizeof *out->children);
    for (uint32_t i = 0; out->children != NULL && i < child_count(attempt, op); i++)
        if (is_in_part(attempt, child_at(op, i)->plan.partition, part))
            pl_prepare_message_copy_child(&out->children[out->child_count++], child_at(op, i));
    return out->children == NULL ? PL_ENOMEM : 0;
}

static int write_prepare(const struct pl_attempt *attempt, struct pl_prepare_message *prepare,
                         const struct pl_operation *op, struct pl_buf *out)
{
    struct pl_buf own = { 0 };
    struct pl_read read;
    int rc = copy_part(attempt, prepare->part, op, &prepare->op);

    for (struct pl_bytes reads = reads_of(op); pl_read_set_take(&reads, &read);)
        if (is_in_part(attempt, partition_of(&read), prepare->part))
            pl_buf_append_bytes(&own, read.whole);
    prepare->commit.reads = pl_buf_view(&own);
    if (rc == 0)
        rc = pl_buf_status(&own);
    if (rc == 0)
        pl_prepare_message_write(prepare, out);
    pl_buf_deinit(&own);
    free(prepare->op.children);
    return rc;
}

/* The second round holds the locks of the first, so it must not wait for an older request. */
static int write_claims(const struct pl_attempt *attempt, struct pl_prepare_message *prepare,
                        struct pl_buf *out)
{
    const struct pl_attempt_share *share = attempt->shares;
    struct pl_fields in = { .rest = pl_buf_view(&attempt->claims) };
    struct pl_claim_change change;
    struct pl_buf own = { 0 };
    int rc;

    while (pl_claim_change_take(&in, &change)) {
        while (!share->is_of_claims || share->partition != pl_claim_change_partition(&change))
            share++;
        if (share->part == prepare->part)
            pl_claim_change_put(&own, &change);
    }
    prepare->purpose = PL_PREPARE_CLAIMS;
    prepare->holds_nothing = false;
    prepare->claims = pl_buf_view(&own);
    rc = pl_buf_status(&own);
    if (rc == 0)
        pl_prepare_message_write(prepare, out);
    pl_buf_deinit(&own);
    return rc;
}

static bool may_only_validate(const struct pl_attempt *attempt, uint16_t own_group,
                              const struct pl_operation *op, uint32_t part)
{
    for (uint32_t i = 0; i < attempt->part_count; i++)
        if (i != part &&
            (attempt->parts[i].group != own_group || attempt->parts[i].state != PL_PART_ANSWERED))
            return false;
    return stores_nothing(attempt, op);
}

enum {
    LARGE_BYTES = 8 << 10,
    REPEATS_PER_PROBE = 5,
    TRANSIT_BYTES_PER_MS =
        40, /* a third of 1 Mbit/s: a prepare goes to the leader, and from there to two followers */
    TRANSIT_MS_MAX = 100000, /* within PL_TOKEN_COMMIT_MS */
};

static void note_size(struct pl_attempt *attempt, struct pl_attempt_part *part, size_t bytes)
{
    part->is_large = bytes > LARGE_BYTES;
    attempt->large_bytes += part->is_large ? bytes : 0;
    attempt->transit_ms =
        (uint32_t)MAX(attempt->transit_ms, MIN(attempt->large_bytes / TRANSIT_BYTES_PER_MS, TRANSIT_MS_MAX));
}

/*
 * The own items were read with the writes that are still in flight. A validation leaves only when those are applied. Otherwise the
 * other group could acknowledge a later write, and a get after that could still miss what this transaction has seen.
 */
static int send_part(struct pl_attempt *attempt, struct pl_rpc_queue *rpcs, const struct pl_leader_turn *turn,
                     struct pl_operation *op, uint32_t part)
{
    struct pl_prepare_message prepare = {
        .attempt = attempt->id,
        .part = (uint16_t)part,
        .priority = attempt->priority,
        .coordinator = attempt->coordinator,
        .catalog_version = attempt->catalog_version,
        .holds_nothing = !attempt->has_reservation && (attempt->part_count == 1 || attempt->first != 0),
        .only_validates = attempt->parts[part].only_validates,
        .is_single = pl_is_single_write(op),
    };
    int rc;

    PL_ASSERT(!prepare.only_validates || may_only_validate(attempt, rpcs->group, op, part));
    if (op->plan.commit != NULL) {
        prepare.purpose = attempt->reserves ? PL_PREPARE_RESERVATION : PL_PREPARE_FUNCTION;
        prepare.commit.seed = op->plan.commit->seed;
    }
    rc = attempt->parts[part].is_of_claims ? write_claims(attempt, &prepare, &rpcs->message)
                                           : write_prepare(attempt, &prepare, op, &rpcs->message);
    if (rc == 0 && rpcs->message.len > PL_JOURNAL_PAYLOAD_MAX)
        rc = pl_operation_refuse(op, PL_ELIMIT,
                                 "the transaction's expressions are too large: change fewer items");
    if (rc != 0) {
        pl_buf_deinit(&rpcs->message);
        return rc;
    }
    attempt->parts[part].state = PL_PART_SENT;
    note_size(attempt, &attempt->parts[part], rpcs->message.len);
    pl_rpc_queue_send(rpcs, attempt->parts[part].group, PL_MESSAGE_PREPARE,
                      prepare.only_validates ? turn->newest_batch(turn) : 0);
    return 0;
}

static bool has_moved(const struct pl_attempt *attempt, struct pl_rpc_queue *rpcs,
                      const struct pl_leader_turn *turn)
{
    for (const struct pl_attempt_share *share = attempt->shares;
         share < attempt->shares + attempt->share_count; share++) {
        const struct pl_attempt_part *part = &attempt->parts[share->part];

        if (part->state != PL_PART_SENT)
            continue;
        if (attempt->repeats % PL_ATTEMPT_DOUBT_REPEATS == 0)
            pl_rpc_queue_doubt(rpcs, share->partition, part->group);
        if (pl_rpc_queue_owner(rpcs, turn->writer.epochs, share->partition) != part->group)
            return true;
    }
    return false;
}

/* A copy of a large prepare would hold up a slow link for as long again. If the first was lost, the probe ends the attempt. */
static void send_probe(const struct pl_attempt *attempt, struct pl_rpc_queue *rpcs, uint32_t part)
{
    pl_prepare_message_write_probe(attempt->id, (uint16_t)part, &rpcs->message);
    pl_rpc_queue_send(rpcs, attempt->parts[part].group, PL_MESSAGE_PREPARE, 0);
}

int pl_attempt_prepare(struct pl_attempt *attempt, struct pl_rpc_queue *rpcs,
                       const struct pl_leader_turn *turn, struct pl_operation *op, bool again)
{
    const struct pl_attempt_share *first =
        attempt->first == 0 ? NULL : pl_attempt_share(attempt, (uint16_t)(attempt->first - 1));
    int rc = 0;

    attempt->repeats += again;
    if (again && has_moved(attempt, rpcs, turn))
        return PL_EMOVED;
    if (first == NULL || attempt->parts[first->part].state == PL_PART_ANSWERED) {
        attempt->first = 0;
        first = NULL;
    }
    if (attempt->claims.len > 0 && !attempt->is_in_second_round && pl_attempt_is_prepared(attempt))
        rc = plan_second_round(attempt, rpcs, turn);
    for (uint32_t part = 0; part < attempt->part_count && rc == 0; part++) {
        const struct pl_attempt_part *at = &attempt->parts[part];
        bool is_repeat = again && at->state == PL_PART_SENT;

        if (first != NULL && part != first->part)
            continue;
        if (at->state == PL_PART_UNSENT || (is_repeat && !at->is_large))
            rc = send_part(attempt, rpcs, turn, op, part);
        else if (is_repeat && attempt->repeats % REPEATS_PER_PROBE == 0)
            send_probe(attempt, rpcs, part);
    }
    return rc;
}

/* What the replies point to must live as long as the operation, so they are read into its arena. */
static int read_replies(const struct pl_attempt *attempt, const struct pl_prepared *prepared,
                        struct pl_operation *op, struct pl_reason **why)
{
    struct pl_operation part;
    int rc = copy_part(attempt, prepared->part, op, &part);

    part.arena = op->arena;
    if (rc == 0)
        rc = pl_wire_read_reply(prepared->reply, NULL, &part, NULL);
    op->arena = part.arena;
    for (uint32_t i = 0, taken = 0; rc == 0 && i < child_count(attempt, op); i++)
        if (is_in_part(attempt, child_at(op, i)->plan.partition, prepared->part))
            child_at(op, i)->reply = part.children[taken++].reply;
    free(part.children);
    *why = part.reply.why;
    if (rc != 0)
        return rc == PL_ENOMEM ? rc : PL_EIO;
    if (part.reply.rc == 0 && (prepared->result != PL_PREPARED_LOCKED || prepared->prepare.term == 0))
        return PL_EIO;
    return part.reply.rc;
}

/* A participant knows a writer only by its position in the part. */
static int gather_claims(struct pl_attempt *attempt, const struct pl_prepared *prepared,
                         const struct pl_operation *op)
{
    uint32_t count = 0,
             *positions = calloc(1 + attempt->parts[prepared->part].child_count, sizeof *positions);
    struct pl_fields in = { .rest = prepared->claims };
    struct pl_claim_change change;

    if (positions == NULL)
        return PL_ENOMEM;
    for (uint32_t i = 0; i < child_count(attempt, op); i++)
        if (is_in_part(attempt, child_at(op, i)->plan.partition, prepared->part))
            positions[count++] = i;
    while (pl_claim_change_take(&in, &change)) {
        pl_fields_require(&in, change.writer < count);
        change.writer = positions[MIN(change.writer, count)];
        pl_claim_change_put(&attempt->claims, &change);
    }
    free(positions);
    return in.failed ? PL_EIO : pl_buf_status(&attempt->claims);
}

static int refuse_duplicates(const struct pl_attempt *attempt, struct pl_bytes refused,
                             struct pl_operation *op)
{
    struct pl_fields in = { .rest = refused };
    struct pl_claim_change change;

    while (pl_claim_change_take(&in, &change)) {
        if (change.writer >= child_count(attempt, op))
            return PL_EIO;
        pl_claims_refuse(child_at(op, change.writer), &change, &(struct pl_reason){ 0 });
    }
    return PL_ECANCELLED;
}

/* Returns the part's failure, which the reply gives as `rc`. */
static int take_claims(struct pl_attempt *attempt, const struct pl_prepared *prepared,
                       struct pl_operation *op, int rc)
{
    bool is_of_claims = attempt->parts[prepared->part].is_of_claims;

    if (rc == 0 && is_of_claims != pl_prepare_is_of_claims(prepared->prepare))
        return PL_EIO;
    if (prepared->claims.len == 0)
        return rc;
    if (is_of_claims)
        return rc == PL_EREJECTED ? refuse_duplicates(attempt, prepared->claims, op) : PL_EIO;
    return rc != 0 ? rc : gather_claims(attempt, prepared, op);
}

/* A cancellation lists all children, so any other failure goes before it. A conflict makes all else meaningless. */
void pl_attempt_take_answer(struct pl_attempt *attempt, const struct pl_prepared *prepared,
                            struct pl_operation *op)
{
    struct pl_reason *why;
    int rc = take_claims(attempt, prepared, op, read_replies(attempt, prepared, op, &why));

    PL_ASSERT(attempt->parts[prepared->part].state == PL_PART_SENT);
    attempt->parts[prepared->part].state = PL_PART_ANSWERED;
    attempt->out_of_time = attempt->out_of_time || prepared->out_of_time;
    attempt->time_ms = prepared->time_ms > attempt->time_ms ? prepared->time_ms : attempt->time_ms;
    for (uint32_t i = 0; i < attempt->share_count; i++)
        if (attempt->shares[i].part == prepared->part)
            attempt->shares[i].prepare = prepared->prepare;
    if (rc != 0 && (attempt->failure == 0 || attempt->failure == PL_ECANCELLED || rc == PL_ECONFLICT)) {
        attempt->failure = rc;
        if (rc != PL_ECANCELLED || !pl_is_single_write(op)) /* that has its own refusal */
            op->reply.why = why;
    }
}

bool pl_attempt_is_answered(const struct pl_attempt *attempt)
{
    for (uint32_t i = 0; i < attempt->part_count; i++)
        if (attempt->parts[i].state != PL_PART_ANSWERED)
            return false;
    return true;
}

bool pl_attempt_is_prepared(const struct pl_attempt *attempt)
{
    for (uint32_t i = 0; i < attempt->share_count; i++)
        if (attempt->shares[i].prepare.term == 0)
            return false;
    return attempt->failure == 0 && pl_attempt_is_answered(attempt);
}

bool pl_attempt_copy_own_intents(const struct pl_attempt *attempt, const struct pl_holds *holds,
                                 const struct pl_leader_turn *turn, struct pl_buf *intents)
{
    for (uint32_t i = 0; i < attempt->share_count; i++) {
        const struct pl_attempt_share *share = &attempt->shares[i];

        if (!pl_attempt_share_is_in_memory(share))
            continue;
        if (attempt->catalog_version != turn->writer.catalog->tables->catalog_version)
            return false;
        if (!pl_holds_copy_intents(holds, attempt->id, share->partition, share->prepare, intents))
            return false;
    }
    return true;
}

void pl_attempt_release(struct pl_attempt *attempt, struct pl_rpc_queue *rpcs, uint64_t batch)
{
    struct pl_resolution abort = { .attempt = attempt->id };

    for (uint32_t i = 0; i < attempt->part_count; i++) {
        const struct pl_attempt_part *part = &attempt->parts[i];

        if (part->state == PL_PART_SENT || (part->state == PL_PART_ANSWERED && !part->only_validates))
            pl_resolution_send(rpcs, part->group, PL_MESSAGE_RESOLVE, &abort, batch);
    }
    pl_attempt_deinit(attempt);
}

void pl_attempt_abort(struct pl_attempt *attempt, struct pl_rpc_queue *rpcs)
{
    pl_attempt_release(attempt, rpcs, 0);
}

/* ---- the COMMIT record -------------------------------------------------------------------------------- */

void pl_attempt_put_record(const struct pl_attempt *attempt, uint64_t token_hash, struct pl_buf *change)
{
    struct pl_buf prepares = { 0 };

    for (uint32_t i = 0; i < attempt->share_count; i++) {
        pl_fields_put(&prepares, attempt->shares[i].partition, 2);
        pl_lock_id_put(&prepares, attempt->shares[i].prepare);
    }
    pl_commit_record_put(change, &(struct pl_commit_record){ .partition = attempt->coordinator,
                                                             .attempt = attempt->id,
                                                             .time_ms = attempt->time_ms,
                                                             .token_hash = token_hash,
                                                             .prepares = pl_buf_view(&prepares) });
    change->failed = change->failed || prepares.failed;
    pl_buf_deinit(&prepares);
}

int pl_attempt_restore(struct pl_attempt *attempt, const struct pl_commit_record *record,
                       uint32_t partition_count)
{
    struct pl_fields in = { .rest = record->prepares };

    attempt->time_ms = record->time_ms;
    attempt->shares = calloc(1 + record->prepares.len / PL_COMMIT_PREPARE_BYTES, sizeof *attempt->shares);
    if (attempt->shares == NULL)
        return PL_ENOMEM;
    while (pl_fields_remain(&in)) {
        struct pl_attempt_share *share = &attempt->shares[attempt->share_count++];

        share->partition = (uint16_t)pl_fields_take(&in, 2, partition_count - 1);
        share->prepare = pl_lock_id_take(&in);
        share->is_of_claims = pl_prepare_is_of_claims(share->prepare);
    }
    return in.failed ? PL_ECORRUPT : 0;
}
