/* SPDX-License-Identifier: MIT */
#include "engine/execute/claims.h"

#include "engine/execute/lock_table.h"
#include "engine/execute/unique.h"

#include <stdio.h>

#define NAME(bytes) (int)(bytes).len, (bytes).data

/* ---- the refusal -------------------------------------------------------------------------------------- */

static const struct pl_key_attribute *attribute_at(const struct pl_key_schema *keys, uint32_t position)
{
    if (position < keys->partition_count)
        return &keys->partition[position];
    position -= keys->partition_count;
    return position < keys->sort_count ? &keys->sort[position] : NULL;
}

static void set_duplicate(struct pl_operation *write, const struct pl_index *index, struct pl_bytes value)
{
    const struct pl_key_attribute *attribute;
    struct pl_buf bytes = { 0 };
    struct pl_item duplicate;
    struct pl_builder b;
    int rc = 0;

    pl_builder_init(&b, &bytes, &write->arena);
    pl_builder_begin_item(&b);
    pl_builder_name(&b, pl_str("table"));
    pl_builder_string(&b, write->plan.table->name);
    pl_builder_name(&b, pl_str("index"));
    pl_builder_string(&b, index->name);
    pl_builder_name(&b, pl_str("key"));
    pl_builder_begin_map(&b);
    for (uint32_t i = 0; rc == 0 && (attribute = attribute_at(&index->keys, i)) != NULL; i++) {
        pl_builder_name(&b, attribute->name);
        rc = pl_key_decode_component(&value, attribute->type, &b, &write->arena);
    }
    if (rc == 0) {
        pl_builder_end(&b);
        pl_builder_end(&b);
        rc = pl_builder_finish_item(&b, &duplicate, NULL);
    }
    if (rc == 0)
        pl_operation_set_duplicate(write, &duplicate);
    pl_buf_deinit(&bytes);
}

/* It does not name the other item, because a client that may only write must not learn of it. */
int pl_claims_refuse(struct pl_operation *write, const struct pl_claim_change *change, struct pl_reason *why)
{
    const struct pl_index *index = pl_claim_change_index(change, write->plan.table);

    if (write->reply.rc != 0)
        return PL_EREJECTED;
    if (index != NULL) {
        pl_unique_explain(index, write, why);
        set_duplicate(write, index, change->value);
    }
    write->reply.has_item = false;
    return pl_operation_fail(write, PL_EREJECTED, index != NULL ? why : NULL);
}

/* ---- within one group --------------------------------------------------------------------------------- */

static bool are_available(const struct pl_evaluator *evaluator, struct pl_bytes list)
{
    struct pl_fields in = { .rest = list };
    struct pl_claim_change change;

    while (evaluator->routes != NULL && pl_claim_change_take(&in, &change))
        if (evaluator->routes->epochs[pl_claim_change_partition(&change)] == 0 ||
            (evaluator->locks != NULL &&
             pl_lock_table_holds(evaluator->locks, &(struct pl_place){ .key = change.key })))
            return false;
    return true;
}

int pl_claims_store(struct pl_evaluator *evaluator, struct pl_buf *list, struct pl_operation *writes,
                    struct pl_buf *effects)
{
    struct pl_claim_change change;
    struct pl_fields in;
    int refusal = 0, rc = pl_claim_changes_sum(list, &evaluator->arena);

    if (rc == 0 && !are_available(evaluator, pl_buf_view(list)))
        return PL_ELOCKED;
    for (in = (struct pl_fields){ .rest = pl_buf_view(list) };
         rc == 0 && pl_claim_change_take(&in, &change);) {
        int64_t count = 0;

        rc = pl_claim_apply(&evaluator->view, &change, &evaluator->arena, effects, &count);
        if (rc == 0 && pl_claims_is_duplicate(&change, count))
            refusal = pl_claims_refuse(&writes[change.writer], &change, &evaluator->why);
    }
    return rc != 0 ? rc : refusal;
}

/* A migration runs inside other requests, so it can neither wait for another group nor fail on a duplicate there. */
static int refuse_migration(struct pl_evaluator *evaluator, const struct pl_table *table)
{
    struct pl_fields in = { .rest = pl_buf_view(&evaluator->claims) };
    struct pl_claim_change change;
    const struct pl_index *index =
        pl_claim_change_take(&in, &change) ? pl_claim_change_index(&change, table) : NULL;

    if (index == NULL)
        return PL_ECORRUPT;
    return pl_reason_set(&evaluator->why, PL_EREJECTED,
                         "a migration cannot change an item's value in the unique index %.*s: use a job",
                         NAME(index->name));
}

int pl_claims_end_write(struct pl_evaluator *evaluator, struct pl_operation *write,
                        const struct pl_table *table)
{
    if (pl_actor_is_migration(write->asked.actor))
        return refuse_migration(evaluator, table);
    return evaluator->defers_unique
               ? 0
               : pl_claims_store(evaluator, &evaluator->claims, write, &evaluator->change);
}

/* ---- the second round --------------------------------------------------------------------------------- */

void pl_claims_put_lock_keys(struct pl_bytes list, struct pl_buf *keys)
{
    struct pl_fields in = { .rest = list };
    struct pl_claim_change change;

    while (pl_claim_change_take(&in, &change))
        pl_lock_key_put(keys, pl_lock_key_of(&(struct pl_place){ .key = change.key }, PL_LOCK_WRITE));
}

bool pl_claims_grow(struct pl_bytes list)
{
    struct pl_fields in = { .rest = list };
    struct pl_claim_change change;

    while (pl_claim_change_take(&in, &change))
        if (change.added > 0)
            return true;
    return false;
}

int pl_claims_prepare(const struct pl_write_view *view, struct pl_bytes list, struct pl_buf *intents,
                      struct pl_buf *refused)
{
    struct pl_fields in = { .rest = list };
    struct pl_claim_change change;

    while (pl_claim_change_take(&in, &change)) {
        struct pl_claim_record claim;
        int rc = pl_claim_get(view, change.key, &claim);

        if (rc != 0)
            return rc;
        if (pl_claims_is_duplicate(&change, claim.count + change.added))
            pl_claim_change_put(refused, &change);
        pl_intent_put_claim(intents, &change);
    }
    if (pl_buf_status(intents) != 0 || pl_buf_status(refused) != 0)
        return PL_ENOMEM;
    return refused->len > 0 ? PL_EREJECTED : 0;
}
