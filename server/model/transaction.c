/* SPDX-License-Identifier: MIT */
#include "model/transaction.h"

#include "model/expr/wire.h"

#include <stdio.h>
#include <stdlib.h>
#define XXH_INLINE_ALL        /* for a state on the stack */
#define XXH_NO_INLINE_HINTS 1 /* GCC cannot follow them at -Og */
#include <xxhash.h>

/* ---- limits ----------------------------------------------------------------------------------------- */

#define ONE_ERROR "1 validation error detected: "

int pl_transaction_check_count(uint64_t count, struct pl_reason *why)
{
    if (count == 0)
        return pl_reason_set(why, PL_EINVALID,
                             ONE_ERROR "Value '[]' at 'transactItems' failed to satisfy constraint: Member "
                                       "must have length greater than or equal to 1");
    if (count > PL_TRANSACTION_CHILDREN_MAX)
        return pl_reason_set(why, PL_EINVALID,
                             ONE_ERROR "Value at 'transactItems' failed to satisfy constraint: Member must "
                                       "have length less than or equal to %d",
                             PL_TRANSACTION_CHILDREN_MAX);
    return 0;
}

static size_t character_count(struct pl_bytes text)
{
    size_t count = 0;

    for (size_t i = 0; i < text.len; i++)
        count += ((uint8_t)text.data[i] & 0xC0) != 0x80;
    return count;
}

int pl_transaction_check_token(struct pl_bytes token, struct pl_reason *why)
{
    size_t count = character_count(token);

    if (count == 0)
        return pl_reason_set(why, PL_EINVALID,
                             ONE_ERROR "Value '' at 'clientRequestToken' failed to satisfy constraint: "
                                       "Member must have length greater than or equal to 1");
    if (count > PL_TRANSACTION_TOKEN_MAX)
        return pl_reason_set(why, PL_EINVALID,
                             ONE_ERROR "Value '%.*s' at 'clientRequestToken' failed to satisfy constraint: "
                                       "Member must have length less than or equal to %d",
                             (int)token.len, token.data, PL_TRANSACTION_TOKEN_MAX);
    return 0;
}

/* The control character keeps these apart from the tokens that programs choose. */
static const char implied_mark[] = "\037sdk";

struct pl_bytes pl_transaction_implied_token(struct pl_bytes id, struct pl_arena *arena)
{
    XXH128_hash_t hash = XXH3_128bits(id.data, id.len);
    char token[PL_TRANSACTION_TOKEN_MAX + 1];

    snprintf(token, sizeof token, "%s%016llx%016llx", implied_mark, (unsigned long long)hash.high64,
             (unsigned long long)hash.low64);
    return pl_arena_copy(arena, pl_str(token));
}

bool pl_transaction_stores_token(const struct pl_operation *op)
{
    return op->asked.token.data != NULL &&
           (op->child_count > 0 || !pl_bytes_has_prefix(op->asked.token, pl_str(implied_mark)));
}

static uint64_t placeholder_bytes(const struct pl_expr_params *params)
{
    uint64_t sum = 0;

    for (uint32_t i = 0; i < params->name_count; i++)
        sum += params->names[i].name.len + params->names[i].attribute.len;
    for (uint32_t i = 0; i < params->value_count; i++)
        sum += params->values[i].name.len + params->values[i].value.whole.len;
    return sum;
}

uint64_t pl_transaction_request_bytes(const struct pl_operation *op)
{
    uint64_t sum = 0;

    for (uint32_t i = 0; i < op->child_count; i++) {
        const struct pl_operation *child = &op->children[i];

        sum += child->asked.table_name.len + child->asked.item.size_bytes + child->asked.condition_text.len +
               child->asked.update_text.len + child->asked.projection_text.len +
               placeholder_bytes(&child->asked.params);
        if (child->asked.condition_args != NULL)
            sum += child->asked.condition_args->whole.len;
    }
    return sum;
}

/* ---- the digest ------------------------------------------------------------------------------------- */

static void add_text(XXH3_state_t *state, struct pl_bytes text)
{
    uint64_t len = text.len;

    XXH3_128bits_update(state, &len, sizeof len);
    if (len > 0)
        XXH3_128bits_update(state, text.data, text.len);
}

static int compare_names(const void *left, const void *right)
{
    const struct pl_expr_placeholder *const *a = left, *const *b = right;

    return pl_bytes_compare((*a)->name, (*b)->name);
}

/* An SDK that sends a map again may send it in another order. */
static void add_placeholders(XXH3_state_t *state, const struct pl_expr_placeholder *list, uint32_t count,
                             const struct pl_expr_placeholder **sorted)
{
    uint64_t length = count;

    for (uint32_t i = 0; i < count; i++)
        sorted[i] = &list[i];
    if (count > 1)
        qsort(sorted, count, sizeof *sorted, compare_names);
    XXH3_128bits_update(state, &length, sizeof length);
    for (uint32_t i = 0; i < count; i++) {
        add_text(state, sorted[i]->name);
        add_text(state, sorted[i]->attribute);
        add_text(state, sorted[i]->value.whole);
    }
}

/* Digests are stored with their tokens, so these numbers must stay when operations are added. */
static const uint8_t child_numbers[PL_OP_COUNT] = {
    [PL_OP_PUT] = 0, [PL_OP_GET] = 1, [PL_OP_UPDATE] = 2, [PL_OP_DELETE] = 3, [PL_OP_CONDITION_CHECK] = 10,
};

static int add_child(XXH3_state_t *state, const struct pl_operation *child)
{
    const struct pl_expr_params *params = &child->asked.params;
    uint32_t most = params->name_count > params->value_count ? params->name_count : params->value_count;
    const struct pl_expr_placeholder **sorted = NULL;
    uint8_t kind[] = { child_numbers[child->name], child->asked.return_old_on_failure,
                       child->asked.condition_args != NULL };

    if (most > 0) {
        sorted = malloc(most * sizeof *sorted);
        if (sorted == NULL)
            return PL_ENOMEM;
    }
    XXH3_128bits_update(state, kind, sizeof kind);
    add_text(state, child->asked.table_name);
    add_text(state, child->asked.item.bytes);
    add_text(state, child->asked.condition_text);
    add_text(state, child->asked.condition_name);
    if (child->asked.condition_args != NULL)
        add_text(state, child->asked.condition_args->whole);
    add_text(state, child->asked.update_text);
    add_placeholders(state, params->names, params->name_count, sorted);
    add_placeholders(state, params->values, params->value_count, sorted);
    free(sorted);
    return 0;
}

/* The wire form of a statement's trees has only their meaning. */
static int add_trees(XXH3_state_t *state, const struct pl_operation *child)
{
    struct pl_buf trees = { 0 };
    int rc;

    if (child->plan.update != NULL)
        pl_wire_put_update(&trees, child->plan.update);
    if (child->plan.condition != NULL)
        pl_wire_put_condition(&trees, child->plan.condition);
    add_text(state, pl_buf_view(&trees));
    rc = pl_buf_status(&trees);
    pl_buf_deinit(&trees);
    return rc;
}

static int make_digest(const struct pl_operation *op, bool as_release_7, struct pl_digest *out)
{
    bool has_statements = op->asked.statements.len > 0;
    XXH3_state_t state;
    XXH128_hash_t hash;
    int rc = 0;

    XXH3_128bits_reset(&state);
    if (!as_release_7)
        add_text(&state, op->asked.answer_form);
    else if (has_statements)
        add_text(&state, op->asked.statements);
    for (uint32_t i = 0; i < op->child_count && rc == 0; i++) {
        rc = add_child(&state, &op->children[i]);
        if (rc == 0 && has_statements && !as_release_7)
            rc = add_trees(&state, &op->children[i]);
    }
    hash = XXH3_128bits_digest(&state);
    if (rc == 0)
        *out = (struct pl_digest){ .high = hash.high64, .low = hash.low64 };
    return rc;
}

int pl_transaction_digest(const struct pl_operation *op, struct pl_digest *out)
{
    return make_digest(op, op->asked.answer_form.len == 0, out);
}

int pl_transaction_digest_of_release_7(const struct pl_operation *op, struct pl_digest *out)
{
    return make_digest(op, true, out);
}

/* ---- the reply -------------------------------------------------------------------------------------- */

/* In the list of reasons DynamoDB uses the names of its exceptions, but calls two of them errors. */
struct pl_bytes pl_transaction_reason_code(int rc)
{
    static const char ending[] = "Exception";
    struct pl_bytes code = pl_str(pl_error_code(rc));
    size_t len = sizeof ending - 1;

    if (rc == 0)
        return pl_str("None");
    if (rc == PL_EINVALID)
        return pl_str("ValidationError");
    if (pl_bytes_equal(code, pl_str("ThrottlingException")))
        return pl_str("ThrottlingError");
    if (code.len > len && memcmp(code.data + code.len - len, ending, len) == 0)
        code.len -= len;
    return code;
}

void pl_transaction_write_sentence(struct pl_buf *out, const struct pl_operation *op)
{
    pl_buf_append_bytes(out, pl_str(pl_error_sentence(PL_ECANCELLED)));
    for (uint32_t i = 0; i < op->child_count; i++) {
        pl_buf_append_bytes(out, pl_str(i == 0 ? " [" : ", "));
        pl_buf_append_bytes(out, pl_transaction_reason_code(op->children[i].reply.rc));
    }
    pl_buf_append_bytes(out, pl_str("]"));
}

bool pl_transaction_capacity(const struct pl_operation *op, uint32_t i,
                             struct pl_index_capacity indexes[PL_CAPACITY_INDEXES_MAX],
                             struct pl_capacity *out)
{
    struct pl_bytes table = op->children[i].asked.table_name;

    for (uint32_t earlier = 0; earlier < i; earlier++)
        if (pl_bytes_equal(op->children[earlier].asked.table_name, table))
            return false;
    *out = (struct pl_capacity){ .indexes = indexes };
    for (; i < op->child_count; i++)
        if (pl_bytes_equal(op->children[i].asked.table_name, table))
            pl_capacity_add(out, &op->children[i].reply.capacity);
    return true;
}
