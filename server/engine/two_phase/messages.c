/* SPDX-License-Identifier: MIT */
#include "engine/two_phase/messages.h"

#include "engine/records/place.h"
#include "model/wire.h"

/* ---- PREPARE ------------------------------------------------------------------------------------------ */

enum { HOLDS_NOTHING = 1, ONLY_VALIDATES = 2, IS_SINGLE = 4 };

void pl_prepare_message_copy_child(struct pl_operation *to, const struct pl_operation *child)
{
    const struct pl_asked *asked = &child->asked;

    *to = (struct pl_operation){
        .name = child->name,
        .features = asked->actor == PL_ACTOR_RAW ? PL_FEATURE_RAW_WRITES : 0,
        .asked = { .table_name = child->plan.table->name,
                   .item = asked->item,
                   .params.literals = asked->params.literals,
                   .condition_name = asked->condition_name,
                   .condition_args = asked->condition_args,
                   .returns = asked->returns,
                   .return_old_on_failure = asked->return_old_on_failure,
                   .failure_costs_old = asked->failure_costs_old,
                   .actor = asked->actor,
                   .cascade_depth = asked->cascade_depth,
                   .walk.select = asked->walk.select },
        .plan = { .condition = child->plan.condition,
                  .update = child->plan.update,
                  .projection = child->plan.projection,
                  .pk = child->plan.pk,
                  .tail = child->plan.tail,
                  .is_final = child->plan.is_final },
    };
    if (asked->item.bytes.len == 0)
        to->asked.item.bytes.data = NULL; /* a final DELETE has no key item */
}

static void write_head(const struct pl_prepare_message *prepare, struct pl_buf *out)
{
    pl_lock_id_put(out, prepare->attempt);
    pl_fields_put(out, prepare->part, 2);
    pl_priority_put(out, prepare->priority);
    pl_fields_put(out, prepare->coordinator, 2);
    pl_fields_put(out, prepare->catalog_version, 8);
    pl_fields_put(out, prepare->purpose, 1);
    pl_fields_put(out,
                  (prepare->holds_nothing ? HOLDS_NOTHING : 0) |
                      (prepare->only_validates ? ONLY_VALIDATES : 0) | (prepare->is_single ? IS_SINGLE : 0),
                  1);
    pl_fields_put(out, prepare->commit.seed, 8);
}

void pl_prepare_message_write_probe(struct pl_lock_id attempt, uint16_t part, struct pl_buf *out)
{
    write_head(&(struct pl_prepare_message){ attempt, part, .catalog_version = UINT64_MAX }, out);
}

void pl_prepare_message_write(const struct pl_prepare_message *prepare, struct pl_buf *out)
{
    const struct pl_operation *op = &prepare->op;
    size_t begun;

    write_head(prepare, out);
    if (prepare->purpose == PL_PREPARE_CLAIMS) {
        pl_fields_put_sized(out, prepare->claims);
        return;
    }
    pl_fields_put_sized(out, prepare->commit.reads);
    begun = pl_fields_begin_sized(out);
    pl_wire_write_request(op, out);
    pl_fields_end_sized(out, begun);
    for (const struct pl_operation *child = op->children; child < op->children + op->child_count; child++) {
        pl_fields_put(out, child->plan.is_final, 1);
        pl_fields_put_sized(out, child->plan.pk);
        pl_fields_put_sized(out, child->plan.tail);
    }
}

static int place_child(struct pl_operation *child, struct pl_fields *in, const struct pl_tables *tables,
                       uint32_t partition_count)
{
    struct pl_table *table = pl_tables_find(tables, child->asked.table_name);
    struct pl_arena *arena = &child->parent->arena;
    struct pl_plan *plan = &child->plan;
    int rc;

    plan->is_final = pl_fields_take_bool(in);
    plan->pk = pl_arena_copy(arena, pl_fields_take_sized(in));
    plan->tail = pl_arena_copy(arena, pl_fields_take_sized(in));
    if (plan->pk.data == NULL || plan->tail.data == NULL)
        return PL_ENOMEM;
    if (in->failed || table == NULL || plan->pk.len == 0)
        return PL_ESYNTAX;
    plan->table = pl_table_ref(table);
    rc = pl_place_make(&plan->place, &(struct pl_keyspace){ PL_KIND_ITEM, table->id, partition_count },
                       plan->pk, plan->tail, arena);
    plan->partition = pl_key_partition(pl_key_hash(plan->pk), partition_count);
    return rc;
}

static bool is_read_set(struct pl_bytes entries)
{
    struct pl_read read;

    while (pl_read_set_take(&entries, &read))
        continue;
    return entries.len == 0;
}

/* A claim is locked by the hash in its key, so that must belong to the key's partition. */
static bool are_claims(struct pl_bytes list, uint32_t partition_count)
{
    struct pl_fields in = { .rest = list };
    struct pl_claim_change change;

    while (pl_claim_change_take(&in, &change)) {
        uint64_t hash = pl_lock_key_of(&(struct pl_place){ .key = change.key }, PL_LOCK_WRITE).pk_hash;

        pl_fields_require(&in, pl_key_partition(hash, partition_count) == pl_claim_change_partition(&change));
    }
    return !in.failed;
}

static int read_claims(struct pl_fields *in, uint32_t partition_count, struct pl_prepare_message *out)
{
    out->op.name = PL_OP_TRANSACT_WRITE;
    out->claims = pl_arena_copy(&out->op.arena, pl_fields_take_sized(in));
    if (out->claims.data == NULL)
        return PL_ENOMEM;
    return out->claims.len > 0 && are_claims(out->claims, partition_count) ? 0 : PL_ESYNTAX;
}

static int read_request(struct pl_fields *in, const struct pl_tables *tables, uint32_t partition_count,
                        struct pl_prepare_message *out)
{
    struct pl_operation *op = &out->op;
    int rc;

    out->commit.reads = pl_arena_copy(&op->arena, pl_fields_take_sized(in));
    rc =
        out->commit.reads.data == NULL ? PL_ENOMEM : pl_wire_read_request(pl_fields_take_sized(in), op, NULL);
    if (rc == 0 && ((op->name != PL_OP_TRANSACT_GET && op->name != PL_OP_TRANSACT_WRITE) ||
                    !is_read_set(out->commit.reads)))
        rc = PL_ESYNTAX;
    for (uint32_t i = 0; i < op->child_count && rc == 0; i++)
        rc = place_child(&op->children[i], in, tables, partition_count);
    if (rc != 0 || out->purpose == PL_PREPARE_TRANSACTION)
        return rc;
    if (op->name != PL_OP_TRANSACT_WRITE)
        return PL_ESYNTAX;
    op->name = PL_OP_COMMIT;
    op->plan.commit = &out->commit;
    return 0;
}

int pl_prepare_message_read(struct pl_bytes body, const struct pl_tables *tables, uint32_t partition_count,
                            struct pl_prepare_message *out)
{
    struct pl_fields in = { .rest = body };
    uint64_t flags;

    out->attempt = pl_lock_id_take(&in);
    out->part = pl_fields_take_u16(&in);
    out->priority = pl_priority_take(&in);
    out->coordinator = (uint16_t)pl_fields_take(&in, 2, partition_count - 1);
    out->catalog_version = pl_fields_take_u64(&in);
    out->purpose = (enum pl_prepare_purpose)pl_fields_take(&in, 1, PL_PREPARE_CLAIMS);
    flags = pl_fields_take(&in, 1, HOLDS_NOTHING | ONLY_VALIDATES | IS_SINGLE);
    out->holds_nothing = (flags & HOLDS_NOTHING) != 0;
    out->only_validates = (flags & ONLY_VALIDATES) != 0;
    out->is_single = (flags & IS_SINGLE) != 0;
    out->commit.seed = pl_fields_take_u64(&in);
    if (in.failed)
        return PL_ESYNTAX;
    if (out->catalog_version != tables->catalog_version)
        return PL_EMOVED;
    return out->purpose == PL_PREPARE_CLAIMS ? read_claims(&in, partition_count, out)
                                             : read_request(&in, tables, partition_count, out);
}

/* ---- the others --------------------------------------------------------------------------------------- */

enum { OUT_OF_TIME = 1, HAS_CLAIMS = 2 };

void pl_prepared_write(const struct pl_prepared *prepared, struct pl_buf *out)
{
    pl_lock_id_put(out, prepared->attempt);
    pl_fields_put(out, prepared->part, 2);
    pl_fields_put(out, prepared->result, 1);
    pl_fields_put(out, prepared->partition, 2);
    pl_lock_id_put(out, prepared->prepare);
    pl_fields_put(out,
                  (prepared->out_of_time ? OUT_OF_TIME : 0) | (prepared->claims.len > 0 ? HAS_CLAIMS : 0), 1);
    pl_fields_put(out, prepared->time_ms, 8);
    if (prepared->claims.len > 0)
        pl_fields_put_sized(out, prepared->claims);
}

bool pl_prepared_read(struct pl_bytes body, uint32_t partition_count, struct pl_prepared *out)
{
    struct pl_fields in = { .rest = body };
    uint64_t marks;

    out->attempt = pl_lock_id_take(&in);
    out->part = pl_fields_take_u16(&in);
    out->result = (enum pl_prepare_result)pl_fields_take(&in, 1, PL_PREPARED_RETRY);
    out->partition = (uint16_t)pl_fields_take(&in, 2, partition_count - 1);
    out->prepare = pl_lock_id_take(&in);
    marks = pl_fields_take(&in, 1, OUT_OF_TIME | HAS_CLAIMS);
    out->out_of_time = (marks & OUT_OF_TIME) != 0;
    out->time_ms = pl_fields_take_u64(&in);
    out->claims = (marks & HAS_CLAIMS) != 0 ? pl_fields_take_sized(&in) : pl_str("");
    out->reply = in.rest;
    return !in.failed && are_claims(out->claims, partition_count);
}

void pl_resolution_send(struct pl_rpc_queue *rpcs, uint16_t group, enum pl_group_message_kind kind,
                        const struct pl_resolution *resolution, uint64_t batch)
{
    struct pl_buf *out = &rpcs->message;

    pl_lock_id_put(out, resolution->attempt);
    pl_fields_put(out, resolution->partition, 2);
    if (kind != PL_MESSAGE_RESOLVED)
        pl_lock_id_put(out, resolution->prepare);
    if (kind == PL_MESSAGE_INQUIRE)
        pl_fields_put(out, resolution->coordinator, 2);
    else
        pl_fields_put(out, kind == PL_MESSAGE_RESOLVE ? resolution->commits : resolution->is_owner, 1);
    if (kind == PL_MESSAGE_RESOLVE && resolution->commits && resolution->time_ms != 0)
        pl_fields_put(out, resolution->time_ms, 8);
    if (kind == PL_MESSAGE_RESOLVED && pl_prepare_is_of_claims(resolution->prepare))
        pl_fields_put(out, 1, 1);
    pl_rpc_queue_send(rpcs, group, kind, batch);
}

bool pl_resolution_read(struct pl_bytes body, enum pl_group_message_kind kind, uint32_t partition_count,
                        struct pl_resolution *out)
{
    struct pl_fields in = { .rest = body };

    *out = (struct pl_resolution){ .attempt = pl_lock_id_take(&in) };
    out->partition = (uint16_t)pl_fields_take(&in, 2, partition_count - 1);
    if (kind != PL_MESSAGE_RESOLVED)
        out->prepare = pl_lock_id_take(&in);
    if (kind == PL_MESSAGE_INQUIRE)
        out->coordinator = (uint16_t)pl_fields_take(&in, 2, partition_count - 1);
    else
        *(kind == PL_MESSAGE_RESOLVE ? &out->commits : &out->is_owner) = pl_fields_take_bool(&in);
    if (kind == PL_MESSAGE_RESOLVED && pl_fields_remain(&in) && pl_fields_take_bool(&in))
        out->prepare.retry = PL_PREPARE_OF_CLAIMS;
    if (out->commits && pl_fields_remain(&in))
        out->time_ms = pl_fields_take_u64(&in);
    return !in.failed;
}
