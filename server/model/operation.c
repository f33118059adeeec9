/* SPDX-License-Identifier: MIT */
#include "model/operation.h"

#include "model/refusal.h"

enum pl_operation_kind pl_operation_kind(enum pl_operation_name name)
{
    static const enum pl_operation_kind kinds[] = {
#define PL_OPERATION_KIND(op, kind) [PL_OP_##op] = PL_OPERATION_##kind,
        PL_OPERATION_MAP(PL_OPERATION_KIND)
#undef PL_OPERATION_KIND
    };

    return kinds[name];
}

const char *pl_actor_name(enum pl_actor actor)
{
    if (pl_actor_is_migration(actor))
        return "migration";
    return actor == PL_ACTOR_TRIGGER ? "trigger" : actor == PL_ACTOR_EXPIRY ? "expiry" : "client";
}

/* All but its memory. */
static void clear(struct pl_operation *op, enum pl_operation_name name)
{
    memset(op, 0, offsetof(struct pl_operation, arena));
    op->name = name;
}

void pl_operation_init(struct pl_operation *op, enum pl_operation_name name)
{
    clear(op, name);
    op->arena = (struct pl_arena){ 0 };
    op->bytes = op->key_bytes = op->reply_bytes = (struct pl_buf){ 0 };
}

static void release(struct pl_operation *op)
{
    /* The array itself is in this operation's arena. Each child has its own table reference and memory. */
    for (uint32_t i = 0; i < op->child_count; i++)
        pl_operation_deinit(&op->children[i]);
    pl_table_unref(op->plan.table);
}

void pl_operation_reset(struct pl_operation *op, enum pl_operation_name name)
{
    release(op);
    pl_arena_reset(&op->arena);
    pl_buf_clear(&op->bytes);
    pl_buf_clear(&op->key_bytes);
    pl_buf_clear(&op->reply_bytes);
    clear(op, name);
}

void pl_operation_deinit(struct pl_operation *op)
{
    release(op);
    pl_arena_deinit(&op->arena);
    pl_buf_deinit(&op->bytes);
    pl_buf_deinit(&op->key_bytes);
    pl_buf_deinit(&op->reply_bytes);
    clear(op, 0);
}

const char *pl_reply_sentence(const struct pl_reply *reply)
{
    return pl_reason_text(reply->why, reply->rc);
}

struct pl_reason *pl_operation_why(struct pl_operation *op)
{
    if (op->reply.why == NULL) {
        op->reply.why = pl_arena_alloc(&op->arena, sizeof *op->reply.why);
        if (op->reply.why != NULL)
            op->reply.why->text[0] = '\0';
    }
    return op->reply.why;
}

int pl_operation_refuse(struct pl_operation *op, int rc, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    pl_reason_vset(pl_operation_why(op), rc, format, args);
    va_end(args);
    return rc;
}

int pl_operation_fail(struct pl_operation *op, int rc, const struct pl_reason *why)
{
    op->reply.rc = rc;
    if (why != NULL && why != op->reply.why && why->text[0] != '\0')
        pl_reason_copy(pl_operation_why(op), rc, why);
    return rc;
}

int pl_operation_parse(struct pl_operation *op)
{
    struct pl_reason *why = pl_operation_why(op);
    int rc = 0;

    op->asked.params.arena = &op->arena;
    if (op->asked.update_text.data != NULL)
        rc = pl_update_parse(&op->asked.params, op->asked.update_text, &op->plan.update, why);
    if (rc == 0 && op->asked.condition_text.data != NULL)
        rc = pl_condition_parse(&op->asked.params, PL_EXPR_CONDITION, op->asked.condition_text,
                                &op->plan.condition, why);
    /* A key condition that was written from a Lua table may come with its parts. */
    if (rc == 0 && op->asked.key_condition_text.data != NULL && op->plan.walk.key_parts == NULL)
        rc = pl_key_condition_parse(&op->asked.params, op->asked.key_condition_text, &op->plan.walk.key_parts,
                                    why);
    if (rc == 0 && op->asked.filter_text.data != NULL)
        rc = pl_condition_parse(&op->asked.params, op->name == PL_OP_SEARCH ? PL_EXPR_SEARCH : PL_EXPR_FILTER,
                                op->asked.filter_text, &op->plan.filter, why);
    if (rc == 0 && op->asked.projection_text.data != NULL)
        rc = pl_projection_parse(&op->asked.params, op->asked.projection_text, &op->plan.projection, why);
    return rc != 0 ? rc : pl_expr_check_used(&op->asked.params, why);
}

const struct pl_item *pl_operation_duplicate(const struct pl_operation *op)
{
    if (op->reply.rc != PL_EREJECTED)
        return NULL;
    for (uint32_t i = 0; op->name == PL_OP_BATCH_WRITE && i < op->child_count; i++)
        if (op->children[i].reply.rc == PL_EREJECTED)
            return op->children[i].reply.duplicate;
    return op->reply.duplicate;
}

void pl_operation_set_duplicate(struct pl_operation *op, const struct pl_item *duplicate)
{
    struct pl_item *copy = duplicate == NULL ? NULL : pl_arena_alloc(&op->arena, sizeof *copy);

    if (copy != NULL)
        *copy = (struct pl_item){ pl_arena_copy(&op->arena, duplicate->bytes), duplicate->size_bytes };
    op->reply.duplicate = copy != NULL && copy->bytes.data != NULL ? copy : NULL;
}
