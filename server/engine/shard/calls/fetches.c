/* SPDX-License-Identifier: MIT */
#include "engine/shard/calls/fetches.h"

#include "base/timed_wait.h"
#include "engine/execute/direct.h"
#include "engine/execute/prepare.h"
#include "engine/records/ownership.h"
#include "engine/shard/internal.h"
#include "engine/shard/leadership.h"
#include "engine/shard/pipeline.h"
#include "engine/shard/ring/rebalance.h"
#include "model/wire.h"

enum {
    WAIT_MS = 1000,
    PATIENT_READS =
        1000, /* one by one they would take as long, so their call also waits for a silent group */
    SERVED_WORK_MAX = 24 << 20, /* for one message: about the rows that a call may read */
    MESSAGE_BYTES_MAX = 4 << 20,
};

static struct pl_remote_reads *reads_of(const struct pl_operation *call)
{
    return call->plan.commit->remote;
}

/* ---- asking ------------------------------------------------------------------------------------------- */

static void resume(struct pl_shard *shard, struct pl_operation *call)
{
    reads_of(call)->wanted = NULL;
    call->next = NULL;
    if (pl_is_direct_call(call)) {
        pl_shard_submit(shard, call);
        return;
    }
    call->reply.rc = PL_ECONFLICT;
    pl_shard_finish(shard, call);
}

/* A read that is left out gets this group's own number, from which no answer comes. */
static void ask_group(struct pl_fetches *fetches, struct pl_rpc_queue *rpcs, struct pl_remote_reads *reads,
                      struct pl_remote_read *first)
{
    uint16_t group = first->group;
    bool is_silent = reads->count < PATIENT_READS && (fetches->silent[group / 8] >> group % 8 & 1) != 0;

    pl_fields_put(&rpcs->message, reads->id, 8);
    pl_fields_put(&rpcs->message, reads->catalog_version, 8);
    for (struct pl_remote_read *read = first; read != NULL; read = read->next) {
        if (read->group != group)
            continue;
        read->round = reads->rounds;
        if (is_silent || rpcs->message.len > MESSAGE_BYTES_MAX) {
            read->group = rpcs->group;
            reads->has_failed = true;
            continue;
        }
        reads->pending++;
        pl_fields_put(&rpcs->message, read->is_query, 1);
        pl_fields_put(&rpcs->message, read->partition, 2);
        pl_fields_put_sized(&rpcs->message, read->place.key);
        pl_fields_put_sized(&rpcs->message, read->place.full);
    }
    pl_rpc_queue_send(rpcs, group, PL_MESSAGE_FETCH, 0);
}

void pl_fetches_begin(struct pl_fetches *fetches, struct pl_shard *shard, struct pl_operation *call)
{
    struct pl_remote_reads *reads = reads_of(call);
    const uint32_t *epochs = shard->is_spread ? pl_shard_own_epochs(shard) : NULL;

    reads->is_due = false;
    reads->rounds++;
    reads->pending = 0;
    reads->id = pl_shard_lead_term(shard) << 32 | ++fetches->serial;
    reads->since_ns = pl_shard_now_ns(shard);
    for (struct pl_remote_read *read = reads->wanted; read != NULL; read = read->next)
        read->group = pl_rpc_queue_owner(&shard->rpcs, epochs, read->partition);
    for (struct pl_remote_read *read = reads->wanted; read != NULL; read = read->next)
        if (read->round == 0 && read->group != shard->rpcs.group)
            ask_group(fetches, &shard->rpcs, reads, read);
    if (reads->pending == 0) {
        resume(shard, call);
        return;
    }
    pl_operation_queue_push(&fetches->calls, call);
    fetches->count++;
}

/* ---- answering ---------------------------------------------------------------------------------------- */

static int write_row(struct pl_operation *query, struct pl_item item)
{
    pl_wire_write_row(query, item, query->owner);
    return 0;
}

static int serve_query(struct pl_peek *peek, const struct pl_writer *writer, struct pl_bytes request,
                       struct pl_buf *out)
{
    struct pl_operation query;
    int rc;

    pl_operation_init(&query, PL_OP_QUERY);
    rc = pl_wire_read_request(request, &query, NULL);
    query.row = write_row;
    query.owner = out;
    if (rc == 0)
        rc = query.name == PL_OP_QUERY ? pl_prepare(&query, writer->catalog->tables, writer->partition_count)
                                       : PL_ESYNTAX;
    if (rc == 0)
        rc = pl_peek_query(peek, &query);
    if (rc == 0)
        pl_wire_write_reply(&query, out);
    pl_operation_deinit(&query);
    return rc;
}

/* No commit validates a query of a global index, so the applied state must own the partition too, and not only the newest. */
static bool owns(const struct pl_writer *writer, const struct pl_ownership *applied, uint16_t partition)
{
    return pl_writer_owns(writer, partition) && pl_ownership_epoch(applied, partition) != 0;
}

/* With NULL for `applied`, the read stays unanswered. Returns whether it is a query. */
static bool serve_read(struct pl_peek *peek, const struct pl_writer *writer,
                       const struct pl_ownership *applied, struct pl_fields *in, struct pl_buf *out)
{
    bool is_query = pl_fields_take_bool(in);
    uint16_t partition = (uint16_t)pl_fields_take(in, 2, writer->partition_count - 1);
    struct pl_place place = { .key = pl_fields_take_sized(in) };
    size_t begun = pl_fields_begin_sized(out);
    struct pl_item item = { 0 };
    int rc = PL_EMOVED;

    place.full = pl_fields_take_sized(in);
    pl_fields_require(in, is_query ||
                              (place.key.len >= PL_KEY_PREFIX_BYTES && place.key.len <= PL_KEY_BYTES_MAX));
    if (!in->failed && applied != NULL && owns(writer, applied, partition) && out->len < MESSAGE_BYTES_MAX)
        rc = is_query ? serve_query(peek, writer, place.key, out) : pl_peek_item(peek, &place, &item);
    if (rc == 0)
        pl_buf_append_bytes(out, item.bytes);
    pl_fields_end_sized(out, begun);
    pl_fields_put(out, rc == 0, 1);
    return is_query;
}

void pl_fetches_serve(struct pl_fetches *fetches, const struct pl_leader_turn *turn, uint16_t from,
                      struct pl_bytes body)
{
    const struct pl_writer *writer = &turn->writer;
    struct pl_rpc_queue *rpcs = &((struct pl_shard *)writer->state)->rpcs;
    struct pl_run_budget budget = { .work_left = SERVED_WORK_MAX };
    struct pl_fields in = { .rest = body };
    struct pl_ownership applied;
    bool can_read, has_query = false;

    pl_fields_put(&rpcs->message, pl_fields_take_u64(&in), 8);
    can_read = pl_fields_take_u64(&in) == writer->catalog->tables->catalog_version &&
               pl_ownership_read(writer->view->snapshot, rpcs->group, &applied) == 0 &&
               pl_peek_begin(&fetches->peek, writer->view->snapshot, writer->partition_count, *writer->clock,
                             &budget) == 0;
    while (pl_fields_remain(&in))
        has_query |= serve_read(&fetches->peek, writer, can_read ? &applied : NULL, &in, &rpcs->message);
    if (in.failed)
        pl_buf_clear(&rpcs->message);
    else /* the commit validates items, and so confirms them */
        pl_rpc_queue_send(rpcs, from, PL_MESSAGE_FETCHED, has_query ? turn->confirming_batch(turn) : 0);
}

/* ---- the end of a wait -------------------------------------------------------------------------------- */

static void take_answer(struct pl_remote_read *read, struct pl_fields *in)
{
    struct pl_bytes bytes = pl_fields_take_sized(in);

    read->answer.bytes = bytes.len > 0 ? bytes : (struct pl_bytes){ 0 };
    read->is_answered = pl_fields_take_bool(in) &&
                        (read->is_query || bytes.len == 0 || pl_item_check(bytes, &read->answer) == 0);
}

/* `before` is the previous call in the list, or NULL. */
static void end_wait(struct pl_fetches *fetches, struct pl_shard *shard, struct pl_operation *before,
                     struct pl_operation *call)
{
    *(before == NULL ? &fetches->calls.first : &before->next) = call->next;
    if (fetches->calls.last == call)
        fetches->calls.last = before;
    fetches->count--;
    resume(shard, call);
}

void pl_fetches_hear(struct pl_fetches *fetches, struct pl_shard *shard, uint16_t from, struct pl_bytes body)
{
    struct pl_fields in = { .rest = body };
    uint64_t id = pl_fields_take_u64(&in);
    struct pl_operation *call = fetches->calls.first, *before = NULL;
    struct pl_remote_reads *reads;

    fetches->silent[from / 8] &= (uint8_t)~(1U << from % 8);
    for (; call != NULL && reads_of(call)->id != id; call = call->next)
        before = call;
    if (call == NULL || from == shard->rpcs.group)
        return;
    reads = reads_of(call);
    in.rest = pl_remote_reads_keep(reads, in.rest);
    for (struct pl_remote_read *read = reads->wanted; read != NULL; read = read->next) {
        if (read->group != from)
            continue;
        take_answer(read, &in);
        read->group = shard->rpcs.group;
        reads->pending--;
    }
    reads->has_failed |= in.failed;
    if (reads->pending == 0)
        end_wait(fetches, shard, before, call);
}

void pl_fetches_step(struct pl_fetches *fetches, const struct pl_leader_turn *turn)
{
    while (fetches->calls.first != NULL) {
        struct pl_remote_reads *reads = reads_of(fetches->calls.first);
        bool is_late = turn->now_ns >= reads->since_ns + WAIT_MS * PL_MS_NS;

        if (!is_late && turn->term != 0 && !turn->is_stopping)
            return;
        for (const struct pl_remote_read *read = reads->wanted; is_late && read != NULL; read = read->next)
            fetches->silent[read->group / 8] |= (uint8_t)(1U << read->group % 8);
        reads->has_failed = true;
        end_wait(fetches, turn->writer.state, NULL, fetches->calls.first);
    }
}
