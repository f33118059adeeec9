/* SPDX-License-Identifier: MIT */
#include "engine/execute/shared_lock.h"

#include "engine/execute/commit.h"
#include "engine/records/place.h"
#include "model/expr/sum.h"
#include "model/expr/update.h"
#include "model/table_properties.h"

/* ---- what a write and its table allow ----------------------------------------------------------------- */

static bool is_blind(const struct pl_operation *write)
{
    return write->plan.condition == NULL && write->asked.condition_name.len == 0 &&
           write->asked.returns == PL_RETURN_NONE && write->asked.walk.select != PL_SELECT_COUNT;
}

/*
 * Histories and regions order an item's writes by their times, and the holders may be resolved in another order.
 * A function may refuse any item. The entries of a local index count toward the limits of the item and its collection.
 */
static bool takes_any_order(const struct pl_table *table)
{
    uint32_t supported = PL_TABLE_HAS_TTL | PL_TABLE_HAS_STREAM | PL_TABLE_HAS_TRIGGERS |
                         PL_TABLE_HAS_CONDITIONS | PL_TABLE_HAS_DECLARED_TYPES | PL_TABLE_HAS_THROUGHPUT |
                         PL_TABLE_HAS_GLOBAL_INDEX | PL_TABLE_HAS_CLAIMS;

    return pl_table_has_only(table, supported);
}

static struct pl_bytes name_of(const struct pl_action *action)
{
    return action->path->steps[0].name;
}

bool pl_write_commutes(const struct pl_operation *write, const struct pl_table *table)
{
    const struct pl_update *update = write->plan.update;

    if (write->name != PL_OP_UPDATE || !pl_update_only_adds(update) || !is_blind(write) ||
        !takes_any_order(table))
        return false;
    for (const struct pl_action *add = update->actions; add < update->actions + update->action_count; add++)
        if (add->path->step_count != 1 || pl_table_find_key(table, name_of(add)) != NULL)
            return false;
    return true;
}

/* ---- room for all holders ----------------------------------------------------------------------------- */

static bool is_short_number(struct pl_value value, int digits_before_point)
{
    unsigned __int128 limit = 1;
    struct pl_number number;

    if (value.type != PL_TYPE_N)
        return false;
    pl_value_number(value, &number);
    if (number.exponent < -PL_SHARED_LOCK_DECIMALS)
        return false;
    for (int i = number.exponent; i < digits_before_point; i++)
        limit *= 10;
    return number.coefficient < limit;
}

/* `stored` is only the key if the item is absent. */
static bool has_room(const struct pl_update *update, struct pl_item stored)
{
    size_t growth_bytes = 0;
    struct pl_value value;

    for (const struct pl_action *add = update->actions; add < update->actions + update->action_count; add++) {
        if (!is_short_number(add->value->value, PL_SHARED_LOCK_AMOUNT_DIGITS) ||
            (pl_item_find(stored, name_of(add), &value) &&
             !is_short_number(value, PL_SHARED_LOCK_STORED_DIGITS)))
            return false;
        growth_bytes += name_of(add).len + PL_NUMBER_ENCODED_MAX;
    }
    return growth_bytes <= PL_SHARED_LOCK_GROWTH_MAX &&
           stored.size_bytes <= PL_ITEM_SIZE_MAX - PL_SHARED_LOCK_WRITES_MAX * PL_SHARED_LOCK_GROWTH_MAX;
}

/* The operation's own version of the table may be outdated. `write_count` is the number of its writes. */
static bool may_share(const struct pl_write_view *view, const struct pl_lock_table *locks,
                      const struct pl_tables *tables, const struct pl_operation *write, uint32_t write_count)
{
    const struct pl_table *table = pl_tables_find_id(tables, write->plan.table->id);
    struct pl_item stored;
    int rc;

    if (table == NULL || !pl_write_commutes(write, table) ||
        pl_lock_table_count_sharers(locks, &write->plan.place) + write_count > PL_SHARED_LOCK_WRITES_MAX)
        return false;
    rc = pl_place_get(&write->plan.place, view, &stored);
    /* Only a new item is refused for lack of a declared attribute, and another holder might create it first. */
    if (rc == PL_ENOTFOUND && table->attributes.count == 0)
        return has_room(write->plan.update, write->asked.item);
    return rc == 0 && has_room(write->plan.update, stored);
}

/* An ADD after another kind of write does not meet the stored item, whose room was checked. */
static bool has_exclusive_twin(const struct pl_operation *write, const struct pl_operation *writes,
                               uint32_t count)
{
    for (const struct pl_operation *other = writes; other < writes + count; other++)
        if (!other->plan.shares_lock && pl_place_equal(&other->plan.place, &write->plan.place))
            return true;
    return false;
}

uint32_t pl_shared_lock_choose(const struct pl_write_view *view, const struct pl_lock_table *locks,
                               const struct pl_tables *tables, struct pl_operation *op)
{
    uint32_t count, shared_count = 0;
    struct pl_operation *writes = pl_request_parts(op, &count);

    for (struct pl_operation *write = writes; write < writes + count; write++)
        write->plan.shares_lock = write->name == PL_OP_UPDATE && may_share(view, locks, tables, write, count);
    for (struct pl_operation *write = writes; write < writes + count; write++) {
        write->plan.shares_lock = write->plan.shares_lock && !has_exclusive_twin(write, writes, count);
        shared_count += write->plan.shares_lock;
    }
    return shared_count;
}

/* ---- the resolve -------------------------------------------------------------------------------------- */

static bool put_sum(struct pl_builder *builder, struct pl_value stored, struct pl_value amount)
{
    struct pl_number left, right, sum;

    if (stored.type != PL_TYPE_N || amount.type != PL_TYPE_N)
        return false;
    pl_value_number(stored, &left);
    pl_value_number(amount, &right);
    if (pl_number_add(&left, &right, &sum, NULL) != 0)
        return false;
    pl_builder_number(builder, &sum);
    return true;
}

int pl_shared_lock_add(const struct pl_table *table, struct pl_item stored, struct pl_item amounts,
                       struct pl_arena *arena, struct pl_buf *buf, struct pl_item *out)
{
    struct pl_builder builder;
    struct pl_value value, amount;
    struct pl_bytes name;

    pl_buf_clear(buf);
    pl_builder_init(&builder, buf, arena);
    pl_builder_begin_item(&builder);
    for (struct pl_bytes rest = stored.bytes; pl_attribute_take(&rest, &name, &value);) {
        pl_builder_name(&builder, name);
        if (!pl_item_find(amounts, name, &amount) || pl_key_schema_has(&table->keys, name))
            pl_builder_value(&builder, value);
        else if (!put_sum(&builder, value, amount))
            return PL_ECORRUPT;
    }
    for (struct pl_bytes rest = amounts.bytes; pl_attribute_take(&rest, &name, &amount);) {
        if (pl_item_find(stored, name, &value))
            continue;
        pl_builder_name(&builder, name);
        pl_builder_value(&builder, amount);
    }
    pl_builder_end(&builder);
    return pl_builder_finish_item(&builder, out, NULL);
}
