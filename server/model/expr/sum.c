/* SPDX-License-Identifier: MIT */
#include "model/expr/sum.h"

#include "model/expr/update.h"

bool pl_update_only_adds(const struct pl_update *update)
{
    for (uint32_t i = 0; update != NULL && i < update->action_count; i++)
        if (update->actions[i].kind != PL_ACTION_ADD || update->actions[i].value->value.type != PL_TYPE_N)
            return false;
    return update != NULL;
}

/* In the order of the paths. */
static struct pl_value *amount_at(const struct pl_update *update, uint32_t i)
{
    return &update->actions[update->targets[i].order].value->value;
}

static bool append_sum(struct pl_buf *out, struct pl_value a, struct pl_value b, struct pl_arena *arena)
{
    struct pl_number left, right, sum;
    struct pl_builder builder;
    struct pl_value unused;

    pl_value_number(a, &left);
    pl_value_number(b, &right);
    if (pl_number_add(&left, &right, &sum, NULL) != 0)
        return false;
    pl_builder_init(&builder, out, arena);
    pl_builder_number(&builder, &sum);
    return pl_builder_finish_value(&builder, &unused, NULL) == 0;
}

bool pl_update_add_amounts(struct pl_update *update, const struct pl_update *other, struct pl_arena *arena)
{
    bool fits = update->action_count == other->action_count;
    struct pl_buf built = { 0 };
    struct pl_bytes sums = { 0 };

    for (uint32_t i = 0; i < update->action_count && fits; i++)
        fits = pl_path_equal(update->targets[i].path, other->targets[i].path) &&
               append_sum(&built, *amount_at(update, i), *amount_at(other, i), arena);
    if (fits)
        sums = pl_arena_copy(arena, pl_buf_view(&built));
    pl_buf_deinit(&built);
    if (sums.data == NULL)
        return false;
    for (uint32_t i = 0; i < update->action_count; i++)
        pl_value_take(&sums, amount_at(update, i));
    return true;
}
