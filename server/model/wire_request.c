/* SPDX-License-Identifier: MIT */
#include "model/wire.h"

#include "model/caller.h"
#include "model/expr/update.h"
#include "model/expr/wire.h"
#include "model/text/request.h"
#include "model/token_home.h"
#include "model/transaction.h"

#define OP PL_WIRE_OPERATION

/* ---- placeholders ----------------------------------------------------------------------------------- */

static void put_placeholders(struct pl_buf *out, const struct pl_expr_placeholder *list, uint32_t count,
                             bool of_values)
{
    pl_wire_put_number(out, count);
    for (uint32_t i = 0; i < count; i++) {
        pl_wire_put_bytes(out, list[i].name);
        if (of_values)
            pl_wire_put_value(out, list[i].value);
        else
            pl_wire_put_bytes(out, list[i].attribute);
    }
}

/* The router checks the names of placeholders and of attributes, and reports mistakes to the client. */
static struct pl_expr_placeholder *take_placeholders(struct pl_wire_reader *r, uint32_t *count,
                                                     bool of_values)
{
    struct pl_expr_placeholder *list;

    *count = pl_wire_take_count(r);
    list = pl_wire_alloc(r, *count, sizeof *list);
    for (uint32_t i = 0; list != NULL && i < *count && r->rc == 0; i++) {
        list[i].name = pl_wire_take_text(r);
        if (of_values)
            list[i].value = pl_wire_check_value(r, pl_wire_take_unchecked_value(r));
        else
            list[i].attribute = pl_wire_take_bytes(r);
    }
    return list;
}

static void put_names(struct pl_buf *out, const void *field)
{
    const struct pl_expr_params *params = pl_container_of(field, const struct pl_expr_params, names);

    put_placeholders(out, params->names, params->name_count, false);
}

static void take_names(struct pl_wire_reader *r, void *field)
{
    struct pl_expr_params *params = pl_container_of(field, struct pl_expr_params, names);

    params->names = take_placeholders(r, &params->name_count, false);
}

static void put_values(struct pl_buf *out, const void *field)
{
    const struct pl_expr_params *params = pl_container_of(field, const struct pl_expr_params, values);

    put_placeholders(out, params->values, params->value_count, true);
}

static void take_values(struct pl_wire_reader *r, void *field)
{
    struct pl_expr_params *params = pl_container_of(field, struct pl_expr_params, values);

    params->values = take_placeholders(r, &params->value_count, true);
}

/* ---- expressions without a text --------------------------------------------------------------------- */

static void put_key_conditions(struct pl_buf *out, const void *field)
{
    const struct pl_asked_walk *walk = pl_container_of(field, const struct pl_asked_walk, key_conditions);

    pl_wire_put_number(out, walk->key_condition_count);
    for (uint32_t i = 0; i < walk->key_condition_count; i++) {
        const struct pl_legacy_condition *condition = &walk->key_conditions[i];

        pl_wire_put_bytes(out, condition->attribute);
        pl_wire_put_number(out, condition->comparison);
        pl_wire_put_number(out, condition->value_count);
        for (uint32_t v = 0; v < condition->value_count; v++)
            pl_wire_put_value(out, condition->values[v]);
    }
}

/* PartiQL may cut a string that is too long for a key inside a character. The router refuses it by its length. */
static struct pl_value take_key_value(struct pl_wire_reader *r)
{
    struct pl_value value = pl_wire_take_unchecked_value(r);

    if (value.type == PL_TYPE_S && value.payload.len > PL_PARTITION_KEY_MAX)
        return value;
    return pl_wire_check_value(r, value);
}

static void take_key_condition(struct pl_wire_reader *r, struct pl_legacy_condition *condition)
{
    struct pl_value *values;

    condition->attribute = pl_wire_take_text(r);
    condition->comparison = (enum pl_legacy_operator)pl_wire_take_number(r, PL_LEGACY_CONTAINS);
    condition->value_count = pl_wire_take_count(r);
    condition->values = values = pl_wire_alloc(r, condition->value_count, sizeof *values);
    for (uint32_t i = 0; values != NULL && i < condition->value_count && r->rc == 0; i++)
        values[i] = take_key_value(r);
    if (r->rc == 0)
        pl_wire_require_ok(r, pl_legacy_condition_check(condition, NULL),
                           "a key condition has the wrong values");
}

static void take_key_conditions(struct pl_wire_reader *r, void *field)
{
    struct pl_asked_walk *walk = pl_container_of(field, struct pl_asked_walk, key_conditions);
    struct pl_legacy_condition *conditions;

    walk->key_condition_count = pl_wire_take_count(r);
    walk->key_conditions = conditions = pl_wire_alloc(r, walk->key_condition_count, sizeof *conditions);
    for (uint32_t i = 0; conditions != NULL && i < walk->key_condition_count && r->rc == 0; i++)
        take_key_condition(r, &conditions[i]);
}

static void put_condition(struct pl_buf *out, const void *field)
{
    pl_wire_put_condition(out, *(struct pl_condition *const *)field);
}

static void take_condition(struct pl_wire_reader *r, void *field)
{
    *(struct pl_condition **)field = pl_wire_take_condition(r);
}

static void put_update(struct pl_buf *out, const void *field)
{
    pl_wire_put_update(out, *(struct pl_update *const *)field);
}

/* A tree that stands for a text with literals must add numbers as that text would. */
static void take_update(struct pl_wire_reader *r, void *field)
{
    struct pl_operation *op = pl_container_of(field, struct pl_operation, plan.update);

    op->plan.update = pl_wire_take_update(r);
    if (op->plan.update != NULL)
        op->plan.update->drops_digits = op->asked.params.literals;
}

static void put_projection(struct pl_buf *out, const void *field)
{
    pl_wire_put_projection(out, *(struct pl_projection *const *)field);
}

static void take_projection(struct pl_wire_reader *r, void *field)
{
    *(struct pl_projection **)field = pl_wire_take_projection(r);
}

static void put_token_home(struct pl_buf *out, const void *field)
{
    const struct pl_token_home *home = *(struct pl_token_home *const *)field;

    pl_wire_put_number(out, home->partition);
    pl_wire_put_number(out, home->stamp_ms);
}

static void take_token_home(struct pl_wire_reader *r, void *field)
{
    struct pl_token_home *home = pl_wire_alloc(r, 1, sizeof *home);

    if (home == NULL)
        return;
    home->partition = (uint16_t)pl_wire_take_number(r, UINT16_MAX);
    home->stamp_ms = pl_wire_take_number(r, UINT64_C(1) << 53);
    *(struct pl_token_home **)field = home;
}

/* ---- the fields ------------------------------------------------------------------------------------- */

#define MEMBERS(first, last) PL_WIRE_MEMBERS(struct pl_operation, first, last)
#define MEMBER(name)         MEMBERS(name, name)
#define WITH_TOKEN           (OP(TRANSACT_GET) | OP(TRANSACT_WRITE) | OP(CALL))

/* All that a codec sets. The first seven are the most frequent, and fit into a mask of one byte. */
static const struct pl_wire_field fields[] = {
    { MEMBER(asked.table_name), PL_WIRE_TEXT },
    { MEMBER(asked.item), PL_WIRE_ITEM },
    { MEMBER(asked.params.literals), .max = 1 },
    { MEMBER(asked.consistent), .max = 1 },
    { MEMBER(asked.report), .max = PL_CAPACITY_INDEXES },
    { MEMBER(asked.condition_text), PL_WIRE_TEXT },
    { MEMBER(asked.update_text), PL_WIRE_TEXT },

    { MEMBERS(asked.params.names, asked.params.name_count), .put = put_names, .take = take_names },
    { MEMBERS(asked.params.values, asked.params.value_count), .put = put_values, .take = take_values },
    { MEMBER(asked.params.generated_placeholders), .max = 1 },
    { MEMBER(asked.projection_text), PL_WIRE_TEXT },
    { MEMBER(asked.key_condition_text), PL_WIRE_TEXT },
    { MEMBER(asked.filter_text), PL_WIRE_TEXT },

    { MEMBER(asked.returns), .max = PL_RETURN_UPDATED_NEW },
    { MEMBER(asked.return_old_on_failure), .max = 1 },
    { MEMBER(asked.failure_costs_old), .max = 1 },
    { MEMBER(asked.condition_name), PL_WIRE_TEXT },
    { MEMBER(asked.condition_args), PL_WIRE_VALUE },
    { MEMBER(asked.actor), .max = PL_ACTOR_TRIGGER_PROCEDURE },
    { MEMBER(asked.cascade_depth), .max = UINT8_MAX },
    { MEMBER(asked.unvalidated), .max = 1 },
    { MEMBER(features), .max = UINT64_MAX },

    { MEMBER(asked.walk.index_name), PL_WIRE_TEXT },
    { MEMBER(asked.walk.select), .max = PL_SELECT_COUNT },
    { MEMBER(asked.walk.limit), .max = UINT32_MAX },
    { MEMBER(asked.walk.page_bytes), .max = UINT32_MAX },
    { MEMBER(asked.walk.descending), .max = 1 },
    { MEMBER(asked.walk.has_start_key), .max = 1 },
    { MEMBER(asked.walk.start_key), PL_WIRE_ITEM },
    { MEMBER(asked.walk.has_segment), .max = 1 },
    { MEMBER(asked.walk.segment), .max = UINT32_MAX },
    { MEMBER(asked.walk.segment_count), .max = UINT32_MAX },
    { MEMBER(asked.walk.legacy), .max = 1 },
    { MEMBER(asked.walk.of_statement), .max = 1 },
    { MEMBER(asked.walk.filters_entries), .max = 1 },
    /* A scan's page would not end. For a CALL, see walk_of_call(). */
    { MEMBER(asked.walk.looks_ahead), .max = 1, .operations = OP(QUERY) | OP(CALL) },
    { MEMBERS(asked.walk.key_conditions, asked.walk.key_condition_count), .put = put_key_conditions,
      .take = take_key_conditions },

    { MEMBER(plan.condition), .put = put_condition, .take = take_condition },
    { MEMBER(plan.filter), .put = put_condition, .take = take_condition },
    { MEMBER(plan.update), .put = put_update, .take = take_update },
    { MEMBER(plan.projection), .put = put_projection, .take = take_projection },
    { MEMBER(plan.walk.has_sort_condition), .max = 1 },
    { MEMBER(plan.walk.low), PL_WIRE_BYTES },
    { MEMBER(plan.walk.high), PL_WIRE_BYTES },

    /* These share their memory in a union. */
    { MEMBER(asked.token), PL_WIRE_TEXT, .operations = WITH_TOKEN | OP(LOCATE_TOKEN) },
    { MEMBER(asked.statements), PL_WIRE_BYTES, .operations = WITH_TOKEN }, /* or `procedure` */
    { MEMBER(asked.records.id), .max = UINT32_MAX, .operations = OP(RECORDS) },
    { MEMBER(asked.records.partition), .max = UINT16_MAX, .operations = OP(RECORDS) },
    { MEMBER(asked.records.from), .max = PL_RECORDS_AFTER, .operations = OP(RECORDS) },
    { MEMBER(asked.records.after), .max = UINT64_MAX, .operations = OP(RECORDS) },

    { MEMBER(asked.run.epochs), PL_WIRE_BYTES },
    { MEMBER(asked.run.first), .max = UINT16_MAX },
    { MEMBER(asked.walk.read_bytes), .max = UINT32_MAX },
    { MEMBER(asked.needs_leader), .max = 1 },
    { MEMBER(asked.waits_for_locks), .max = 1 },
    { MEMBER(asked.wants_metrics), .max = 1, .operations = OP(DESCRIBE) },
    { MEMBER(asked.dead_letter), PL_WIRE_BYTES, .operations = PL_WIRE_DEAD_LETTERS },
    { MEMBER(asked.is_free), .max = 1, .operations = OP(GET) },
    { MEMBER(asked.read_seed), .max = UINT64_MAX, .operations = OP(GET) | OP(QUERY) | OP(SCAN) },
    { MEMBER(asked.region.body), PL_WIRE_BYTES, .operations = PL_WIRE_REGIONS },
    { MEMBER(asked.region.partition), .max = UINT16_MAX, .operations = PL_WIRE_REGIONS },
    { MEMBER(asked.token_home), .put = put_token_home, .take = take_token_home,
      .operations = OP(TRANSACT_WRITE) | OP(CALL) | OP(LOCATE_TOKEN) },
    { MEMBER(asked.text), .put = pl_text_request_put, .take = pl_text_request_take,
      .operations = OP(SEARCH) },
    { MEMBER(asked.walk.claims), .max = PL_CLAIMS_DUPLICATES, .operations = OP(GET) | OP(QUERY) | OP(SCAN) },
};
static const struct pl_wire_layout layout = { fields, sizeof fields / sizeof fields[0] };

/* ---- operations ------------------------------------------------------------------------------------- */

enum { BATCH_GET_MAX = 100, BATCH_WRITE_MAX = 25 };

/* A kind's position is its number on the wire. */
static const struct kind {
    enum pl_operation_name name;
    uint64_t children; /* the set of operations that they may be */
    uint32_t children_max;
} kinds[] = {
    { PL_OP_PUT },
    { PL_OP_GET },
    { PL_OP_UPDATE },
    { PL_OP_DELETE },
    { PL_OP_QUERY },
    { PL_OP_SCAN },
    { PL_OP_BATCH_GET, OP(GET), BATCH_GET_MAX },
    { PL_OP_BATCH_WRITE, OP(PUT) | OP(DELETE), BATCH_WRITE_MAX },
    { PL_OP_TRANSACT_GET, OP(GET), PL_TRANSACTION_CHILDREN_MAX },
    { PL_OP_TRANSACT_WRITE, OP(PUT) | OP(UPDATE) | OP(DELETE) | OP(CONDITION_CHECK),
      PL_TRANSACTION_CHILDREN_MAX },
    { PL_OP_CONDITION_CHECK },
    { PL_OP_RECORDS },
    { PL_OP_DESCRIBE },
    { PL_OP_DEAD_LETTERS },
    { PL_OP_REPLAY_DEAD_LETTERS },
    { PL_OP_PURGE_DEAD_LETTERS },
    { PL_OP_CALL },
    { PL_OP_REGION_READ },
    { PL_OP_REGION_WRITE },
    { PL_OP_REGION_ALTER },
    { PL_OP_SEARCH },
    { PL_OP_LOCATE_TOKEN },
};
enum { KIND_COUNT = sizeof kinds / sizeof kinds[0] };

/* KIND_COUNT when it has none. */
static uint32_t kind_number(enum pl_operation_name name)
{
    uint32_t i = 0;

    while (i < KIND_COUNT && kinds[i].name != name)
        i++;
    return i;
}

bool pl_wire_needs_run(const struct pl_operation *op)
{
    return ((OP(DESCRIBE) | PL_WIRE_DEAD_LETTERS) >> op->name & 1) != 0;
}

bool pl_wire_carries(const struct pl_operation *op)
{
    if (pl_wire_needs_run(op))
        return op->asked.run.epochs.len > 0;
    return kind_number(op->name) < KIND_COUNT && op->name != PL_OP_CONDITION_CHECK &&
           op->plan.read_set == NULL && !op->plan.is_final;
}

/* Children of a batch share names, placeholders and trees, which may be large. They travel only once. */
static const struct pl_operation *previous_of(const struct pl_operation *op, uint32_t child)
{
    return child == 0 ? op : &op->children[child - 1];
}

static bool has_call_fields(const struct pl_operation *op)
{
    return ((OP(CALL) | OP(TRANSACT_WRITE) | OP(LOCATE_TOKEN)) >> op->name & 1) != 0;
}

/* On the wire, `asked.call` has the places of `asked.walk`, where 0.7.0 expects it. */
static struct pl_asked_walk walk_of_call(const struct pl_asked_call *call)
{
    return (struct pl_asked_walk){ .segment_count = (uint32_t)(call->deadline_ms >> 32),
                                   .page_bytes = (uint32_t)call->deadline_ms,
                                   .limit = call->wait_ms,
                                   .segment = call->target,
                                   .index_name = call->seen,
                                   .looks_ahead = call->is_live,
                                   .has_segment = call->allows_redirect };
}

static struct pl_asked_call call_of_walk(const struct pl_asked_walk *walk)
{
    return (struct pl_asked_call){ .deadline_ms = (uint64_t)walk->segment_count << 32 | walk->page_bytes,
                                   .wait_ms = walk->limit,
                                   .target = walk->segment,
                                   .seen = walk->index_name,
                                   .is_live = walk->looks_ahead,
                                   .allows_redirect = walk->has_segment };
}

static void put_call(struct pl_buf *out, const struct pl_operation *op)
{
    struct pl_operation sent = *op;

    sent.asked.walk = walk_of_call(&op->asked.call);
    pl_wire_put_fields(out, &layout, op->name, &sent, NULL);
    /* 0.7.0 refuses a request that goes on here, so it never runs a public call as a trusted one. */
    if (pl_caller_of(op) != NULL)
        pl_caller_put(out, op->asked.caller);
}

void pl_wire_write_request(const struct pl_operation *op, struct pl_buf *out)
{
    uint32_t kind = kind_number(op->name);

    PL_ASSERT(kind < KIND_COUNT && pl_wire_carries(op));
    pl_wire_put_number(out, kind);
    if (has_call_fields(op))
        put_call(out, op);
    else
        pl_wire_put_fields(out, &layout, op->name, op, NULL);
    if (kinds[kind].children != 0)
        pl_wire_put_number(out, op->child_count);
    for (uint32_t i = 0; i < op->child_count; i++) {
        pl_wire_put_number(out, kind_number(op->children[i].name));
        pl_wire_put_fields(out, &layout, op->children[i].name, &op->children[i], previous_of(op, i));
    }
}

/* `allowed` is a set of operations. */
static const struct kind *take_operation(struct pl_wire_reader *r, uint64_t allowed, struct pl_operation *op,
                                         const struct pl_operation *previous)
{
    const struct kind *kind = &kinds[pl_wire_take_number(r, KIND_COUNT - 1)];

    pl_wire_require(r, (allowed >> kind->name & 1) != 0,
                    "an operation is of a kind that is not allowed there");
    op->name = kind->name;
    op->asked.params.arena = &op->arena;
    pl_wire_take_fields(r, &layout, op->name, op, previous);
    pl_wire_require(r, (op->features & ~pl_features_supported()) == 0,
                    "it needs a feature that this release does not have");
    pl_wire_require(r, pl_actor_stored(op->asked.actor) <= PL_ACTOR_RAW, "its actor is unknown");
    pl_wire_require(r, op->asked.run.epochs.len % PL_RUN_EPOCH_BYTES == 0, "its partitions are malformed");
    pl_wire_require(r, !pl_wire_needs_run(op) || op->asked.run.epochs.len > 0, "it names no partitions");
    return kind;
}

static void take_children(struct pl_wire_reader *r, const struct kind *kind, struct pl_operation *op)
{
    /* It may be one group's part of a function's commit (engine/two_phase/attempt.c). */
    bool is_large = op->name == PL_OP_TRANSACT_WRITE;
    uint32_t count =
        (uint32_t)pl_wire_take_number(r, is_large ? PL_TRANSACTION_WRITES_MAX : kind->children_max);

    op->children = pl_wire_alloc(r, count, sizeof *op->children);
    for (uint32_t i = 0; op->children != NULL && i < count && r->rc == 0; i++) {
        pl_operation_init(&op->children[i], PL_OP_GET);
        op->child_count++;
        op->children[i].parent = op;
        take_operation(r, kind->children, &op->children[i], previous_of(op, i));
    }
}

int pl_wire_read_request(struct pl_bytes bytes, struct pl_operation *op, struct pl_reason *why)
{
    struct pl_wire_reader r = { .in = bytes, .arena = &op->arena };
    const struct kind *kind;

    pl_wire_keep_rest(&r);
    kind = take_operation(&r, ~OP(CONDITION_CHECK), op, NULL);
    if (kind->children != 0)
        take_children(&r, kind, op);
    if (op->name == PL_OP_CALL && r.in.len > 0)
        op->asked.caller = pl_caller_take(&r);
    if (has_call_fields(op)) {
        op->asked.call = call_of_walk(&op->asked.walk);
        op->asked.walk = (struct pl_asked_walk){ 0 };
    }
    return pl_wire_finish(&r, "request", why);
}
