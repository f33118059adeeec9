/* SPDX-License-Identifier: MIT */
#ifndef PL_TESTS_UNIT_CROSS_GROUP_RIG_H
#define PL_TESTS_UNIT_CROSS_GROUP_RIG_H

#include "engine/catalog/schema.h"
#include "engine/execute/prepare.h"
#include "engine/execute/prepare_transaction.h"
#include "engine/outbox/receiver.h"
#include "engine/records/change.h"
#include "engine/two_phase/coordinator.h"
#include "engine/two_phase/participant.h"
#include "model/json/json.h"

#include "fresh_store.h"

/**
 * A leader's work between groups, without a shard. There are two partitions. A change is visible at once, but its messages
 * leave only while the group is not `stalled`, and they go wherever the test carries them.
 */
enum { RIG_PARTITIONS = 2 };

struct rig {
    struct pl_store *store;
    struct pl_state *state;
    struct pl_inflight *inflight;
    struct pl_catalog catalog;
    struct pl_evaluator evaluator;
    struct pl_transact transact;
    uint32_t epochs[RIG_PARTITIONS];
    struct pl_outbox_routes routes;
    struct pl_rpc_queue rpcs;
    struct pl_lock_table *locks;
    struct pl_outbox *outbox;
    struct pl_participant *participant;
    struct pl_coordinator *coordinator;
    struct pl_leader_turn turn;
    bool is_stalled;
    struct pl_bytes token; /* for rig_begin() */
    bool knows_token;
    uint64_t batch;
    uint32_t replies;
};

static inline void rig_require(bool condition)
{
    if (!condition)
        abort();
}

/* ---- what a shard would do ---------------------------------------------------------------------------- */

static inline int rig_append(struct pl_writer *writer, uint16_t partition, struct pl_bytes change,
                             enum pl_journal_use use)
{
    struct rig *rig = writer->state;
    struct pl_effect effect;

    (void)partition;
    if (use == PL_JOURNAL_GROW && rig->turn.space_error != 0)
        return rig->turn.space_error;
    rig_require(pl_outbox_reserve(rig->outbox, rig->epochs, change) == 0);
    for (struct pl_bytes rest = change; pl_change_take(&rest, &effect) == 1;)
        if (effect.kind != PL_EFFECT_COUNT)
            rig_require(pl_state_set(rig->state, effect.key, effect.value, effect.kind == PL_EFFECT_DELETE) ==
                        0);
    pl_outbox_note(rig->outbox, change, rig->turn.now_ns);
    rig->batch++;
    return pl_snapshot_renew(rig->evaluator.view.snapshot);
}

static inline bool rig_may_write(const struct pl_leader_turn *turn)
{
    return turn->term != 0;
}

static inline uint64_t rig_newest_batch(const struct pl_leader_turn *turn)
{
    return ((struct rig *)turn->writer.state)->batch;
}

static inline int rig_check(void *state, struct pl_operation *op)
{
    return op->asked.token.data != NULL && ((struct rig *)state)->knows_token;
}

static inline int rig_commit(void *state, struct pl_operation *op, struct pl_bytes record)
{
    return rig_append(&((struct rig *)state)->turn.writer, op->plan.partition, record, PL_JOURNAL_GROW);
}

static inline int rig_refuse(void *state, struct pl_operation *op, int rc, bool out_of_time)
{
    (void)state;
    (void)op;
    (void)out_of_time;
    return rc;
}

static inline void rig_release(void *state, struct pl_operation *op)
{
    if (op->holds > 0)
        op->holds--;
    else
        ((struct rig *)state)->replies++;
}

static inline void rig_answer(void *state, struct pl_operation *op, int rc)
{
    op->reply.rc = rc;
    rig_release(state, op);
}

static inline uint64_t rig_monotonic_ns(void *state)
{
    return ((struct rig *)state)->turn.now_ns;
}

static inline int64_t rig_wall_ms(void *state)
{
    return (int64_t)(rig_monotonic_ns(state) / 1000000);
}

/* ---- what a node would do for its router -------------------------------------------------------------- */

static inline struct pl_tables *rig_tables(void *state)
{
    return pl_tables_ref(((struct rig *)state)->catalog.tables);
}

static inline void rig_tell_leader(void *state, struct pl_reason *why)
{
    (void)state;
    (void)why;
}

/* ---- opening and closing ------------------------------------------------------------------------------ */

static inline void rig_create_table(struct rig *rig)
{
    static const char text[] = "{\"table\":\"Items\",\"partition_key\":\"P:N\","
                               "\"indexes\":{\"ByG\":{\"partition_key\":\"G:N\",\"project\":\"all\"}}}";
    struct pl_table *definition = NULL;
    struct pl_buf change = { 0 };

    rig_require(pl_catalog_init(&rig->catalog) == 0 && pl_schema_parse(pl_str(text), &definition, NULL) == 0);
    rig_require(pl_schema_create(&rig->catalog, definition, 0, 1, &change, NULL) == 0);
    pl_table_unref(definition);
    pl_buf_deinit(&change);
}

/** The group owns the partition of its number. */
static inline void rig_open(struct rig *rig, uint16_t group)
{
    struct pl_coordinator_callbacks callbacks = { rig_check,  rig_commit,  rig_refuse,
                                                  rig_answer, rig_release, rig };

    *rig = (struct rig){ .rpcs.group = group,
                         .store = fresh_store(group == 0 ? "g0" : "g1",
                                              (struct pl_store_options){ .map_bytes = 1 << 20 }) };
    rig_require(rig->store != NULL && pl_state_new(rig->store, 1 << 20, 0, &rig->state) == 0 &&
                pl_inflight_new(0, &rig->inflight) == 0);
    rig_create_table(rig);
    rig->epochs[group] = 1;
    rig->locks = pl_lock_table_new();
    rig->outbox = pl_outbox_new(&rig->rpcs, RIG_PARTITIONS);
    rig->participant = pl_participant_new(&(struct pl_participant_options){
        rig->locks, &rig->rpcs, rig->outbox, &rig->transact, rig_answer, rig });
    rig->coordinator = pl_coordinator_new(&rig->rpcs, pl_participant_holds(rig->participant), &callbacks);
    rig->routes = pl_outbox_routes(rig->outbox, rig->epochs);
    rig->evaluator = (struct pl_evaluator){
        .view.inflight = rig->inflight,
        .partition_count = RIG_PARTITIONS,
        .clock = { .monotonic_ns = rig_monotonic_ns, .wall_ms = rig_wall_ms, .state = rig },
        .routes = &rig->routes
    };
    rig_require(pl_snapshot_open(rig->state, &rig->evaluator.view.snapshot) == 0 &&
                pl_snapshot_renew(rig->evaluator.view.snapshot) == 0);
    rig->turn = (struct pl_leader_turn){ .writer = { .view = &rig->evaluator.view,
                                                     .evaluator = &rig->evaluator,
                                                     .catalog = &rig->catalog,
                                                     .clock = &rig->evaluator.clock,
                                                     .partition_count = RIG_PARTITIONS,
                                                     .epochs = rig->epochs,
                                                     .append = rig_append,
                                                     .state = rig },
                                         .term = 1,
                                         .now_ns = 1000000,
                                         .may_write = rig_may_write,
                                         .newest_batch = rig_newest_batch,
                                         .confirming_batch = rig_newest_batch };
}

/** Zeroes are allowed. */
static inline void rig_close(struct rig *rig)
{
    if (rig->store == NULL)
        return;
    pl_participant_free(rig->participant);
    pl_coordinator_free(rig->coordinator);
    pl_outbox_free(rig->outbox);
    free(rig->locks);
    pl_rpc_queue_clear(&rig->rpcs);
    pl_transact_deinit(&rig->transact);
    pl_snapshot_close(rig->evaluator.view.snapshot);
    pl_evaluator_deinit(&rig->evaluator);
    pl_catalog_deinit(&rig->catalog);
    pl_inflight_free(rig->inflight);
    pl_state_free(rig->state);
    pl_store_close(rig->store);
    rig->store = NULL;
}

/* ---- messages and time -------------------------------------------------------------------------------- */

static inline void rig_pass_ms(struct rig *rig, uint64_t ms)
{
    rig->turn.now_ns += ms * 1000000;
    if (!rig->is_stalled)
        rig->turn.applied_batch = rig->batch;
    pl_participant_step(rig->participant, &rig->turn);
    pl_coordinator_step(rig->coordinator, &rig->turn);
    pl_outbox_step(rig->outbox, &rig->turn);
}

/** Replace `messages` with those that may leave. */
static inline void rig_take(struct rig *rig, struct pl_buf *messages)
{
    enum { HEAD_BYTES = 3 };

    rig_pass_ms(rig, 0);
    pl_buf_clear(messages);
    for (struct pl_group_rpc *rpc = pl_rpc_queue_take(&rig->rpcs, rig->turn.applied_batch), *next;
         rpc != NULL; rpc = next) {
        next = rpc->next;
        pl_buf_append(messages, rpc->bytes.data + HEAD_BYTES, rpc->bytes.len - HEAD_BYTES);
        pl_group_rpc_free(rpc);
    }
}

static inline void rig_hear_from(struct rig *rig, uint16_t from, struct pl_bytes messages)
{
    for (struct pl_fields in = { .rest = messages }; pl_fields_remain(&in);) {
        enum pl_group_message_kind kind = (enum pl_group_message_kind)pl_fields_take(&in, 1, UINT8_MAX);
        struct pl_bytes body = pl_fields_take_sized(&in);

        if (kind == PL_MESSAGE_DELIVER)
            pl_outbox_receive(&rig->turn, &rig->rpcs, from, body);
        else if (kind == PL_MESSAGE_DELIVERED)
            pl_outbox_hear(rig->outbox, &rig->turn, from, body);
        else if (kind == PL_MESSAGE_PREPARE || kind == PL_MESSAGE_RESOLVE)
            pl_participant_hear(rig->participant, &rig->turn, from, kind, body);
        else if (kind == PL_MESSAGE_PREPARED || kind == PL_MESSAGE_RESOLVED || kind == PL_MESSAGE_INQUIRE)
            pl_coordinator_hear(rig->coordinator, &rig->turn, from, kind, body);
    }
}

static inline void rig_hear(struct rig *rig, struct pl_bytes messages)
{
    rig_hear_from(rig, rig->rpcs.group == 0, messages);
}

/* ---- operations --------------------------------------------------------------------------------------- */

/** `op` is fresh. Its item is the one with P = `key`. `update` may be NULL. */
static inline void rig_ask(struct pl_operation *op, int key, const char *update)
{
    char json[32];

    snprintf(json, sizeof json, "{\"P\":%d}", key);
    op->asked.table_name = pl_str("Items");
    op->asked.params.literals = true;
    if (update != NULL)
        op->asked.update_text = pl_arena_copy(&op->arena, pl_str(update));
    rig_require(
        pl_json_read_item(pl_str(json), PL_JSON_PLAIN, &op->arena, &op->bytes, &op->asked.item, NULL) == 0);
}

/** Update the item in the group's own partition, or delete it if `update` is NULL. Returns the failure. */
static inline int rig_write(struct rig *rig, int key, const char *update)
{
    struct pl_operation op;
    int rc;

    pl_operation_init(&op, update != NULL ? PL_OP_UPDATE : PL_OP_DELETE);
    rig_ask(&op, key, update);
    rc = pl_prepare(&op, rig->catalog.tables, RIG_PARTITIONS);
    if (rc == 0)
        rc = pl_evaluate(&rig->evaluator, &op, op.plan.table, NULL);
    if (rc == 0)
        rc = rig_append(&rig->turn.writer, rig->rpcs.group, pl_buf_view(&rig->evaluator.change),
                        PL_JOURNAL_GROW);
    pl_operation_deinit(&op);
    return rc;
}

/** Make a transaction of one update. `op` needs pl_operation_deinit(). */
static inline void rig_prepare(struct rig *rig, struct pl_operation *op, int key, const char *update)
{
    pl_operation_init(op, PL_OP_TRANSACT_WRITE);
    op->children = pl_arena_alloc(&op->arena, sizeof *op->children);
    rig_require(op->children != NULL);
    op->child_count = 1;
    pl_operation_init(op->children, PL_OP_UPDATE);
    rig_ask(op->children, key, update);
    rig_require(pl_prepare_transaction(op, rig->catalog.tables, RIG_PARTITIONS) == 0);
    op->plan.partition = rig->rpcs.group;
    op->asked.token = rig->token;
}

/** Begin a transaction of one update, which this group coordinates. `op` needs pl_operation_deinit(). */
static inline void rig_begin(struct rig *rig, struct pl_operation *op, int key, const char *update)
{
    rig_prepare(rig, op, key, update);
    rig_require(pl_coordinator_begin(rig->coordinator, &rig->turn, op) == 0);
}

#endif
