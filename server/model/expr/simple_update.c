/* SPDX-License-Identifier: MIT */
#include "model/expr/simple_update.h"

#include "model/short_integer.h"

/* ---- trees ---- */

/* What one action points to. */
struct operands {
    struct pl_path path;
    struct pl_path_step step;
    struct pl_expr_node value;
};

static bool has_right_operand(const struct pl_simple_action *action)
{
    bool is_set = action->value.type >= PL_TYPE_SS;

    if (action->kind == PL_ACTION_ADD)
        return is_set || action->value.type == PL_TYPE_N;
    return is_set || action->kind != PL_ACTION_DELETE;
}

static struct pl_bytes keep(char **to, struct pl_bytes bytes)
{
    struct pl_bytes copy = pl_bytes(*to, bytes.len);

    if (bytes.data != NULL)
        *to = mempcpy(*to, bytes.data, bytes.len);
    return copy;
}

static struct pl_action make_action(const struct pl_simple_action *from, struct operands *operands,
                                    char **bytes)
{
    struct pl_value value = from->value;

    operands->step = (struct pl_path_step){ .name = keep(bytes, from->name) };
    operands->path = (struct pl_path){ .steps = &operands->step, .step_count = 1 };
    if (from->kind == PL_ACTION_REMOVE)
        return (struct pl_action){ .kind = from->kind, .path = &operands->path };
    value.whole = keep(bytes, value.whole);
    value.payload.data = *bytes - value.payload.len;
    operands->value = (struct pl_expr_node){ .kind = PL_EXPR_NODE_VALUE, .value = value };
    return (struct pl_action){ .kind = from->kind, .path = &operands->path, .value = &operands->value };
}

/* Insert the target of an action among those of the earlier ones. False: one of them has the same attribute. */
static bool insert_target(struct pl_update *update, uint32_t order)
{
    const struct pl_path *path = update->actions[order].path;
    uint32_t at = order;

    for (; at > 0; at--) {
        int sign = pl_bytes_compare(update->targets[at - 1].path->steps->name, path->steps->name);

        if (sign == 0)
            return false;
        if (sign < 0)
            break;
        update->targets[at] = update->targets[at - 1];
    }
    update->targets[at] = (struct pl_target){ .path = path, .order = order };
    return true;
}

/* One block has the update, its four lists, and then the names and values. */
int pl_simple_update_make(struct pl_arena *arena, const struct pl_simple_action *actions, uint32_t count,
                          struct pl_update **out)
{
    struct pl_update *update;
    struct operands *operands;
    size_t size_bytes = sizeof *update + count * (sizeof *update->actions + sizeof *update->targets +
                                                  sizeof(struct pl_path *) + sizeof *operands);
    char *bytes;

    for (uint32_t i = 0; i < count; i++)
        size_bytes += actions[i].name.len + actions[i].value.whole.len;
    update = pl_arena_alloc(arena, size_bytes);
    if (update == NULL)
        return PL_ENOMEM;
    *update =
        (struct pl_update){ .actions = (void *)(update + 1), .action_count = count, .drops_digits = true };
    update->targets = (void *)(update->actions + count);
    update->paths = (void *)(update->targets + count);
    operands = (void *)(update->paths + count);
    bytes = (void *)(operands + count);
    for (uint32_t i = 0; i < count; i++) {
        update->actions[i] = make_action(&actions[i], &operands[i], &bytes);
        update->paths[i] = update->actions[i].path;
        update->creates |= actions[i].kind == PL_ACTION_SET || actions[i].kind == PL_ACTION_ADD;
        if (!has_right_operand(&actions[i]) || !insert_target(update, i))
            return PL_EINVALID;
    }
    *out = update;
    return 0;
}

bool pl_update_is_simple(const struct pl_update *update)
{
    if (update->legacy || update->action_count == 0 || update->action_count > PL_SIMPLE_ACTIONS_MAX)
        return false;
    for (const struct pl_action *at = update->actions; at < update->actions + update->action_count; at++)
        if (at->path->step_count != 1 || (at->value != NULL && at->value->kind != PL_EXPR_NODE_VALUE))
            return false;
    return true;
}

struct pl_update *pl_simple_update_copy(struct pl_arena *arena, const struct pl_update *update)
{
    struct pl_simple_action actions[PL_SIMPLE_ACTIONS_MAX];
    struct pl_update *copy;

    for (uint32_t i = 0; i < update->action_count; i++) {
        const struct pl_action *action = &update->actions[i];

        actions[i] = (struct pl_simple_action){ .kind = action->kind, .name = action->path->steps->name };
        if (action->value != NULL)
            actions[i].value = action->value->value;
    }
    if (pl_simple_update_make(arena, actions, update->action_count, &copy) != 0)
        return NULL;
    copy->drops_digits = update->drops_digits;
    return copy;
}

size_t pl_simple_update_value_bytes(const struct pl_update *update)
{
    size_t sum = 0;

    for (uint32_t i = 0; i < update->action_count; i++)
        sum += update->actions[i].value != NULL ? update->actions[i].value->value.whole.len : 0;
    return sum;
}

/* ---- applying ---- */

__attribute__((flatten)) static bool find_next(struct pl_bytes *entries, struct pl_bytes wanted,
                                               struct pl_value *out)
{
    struct pl_bytes name;

    while (pl_attribute_take(entries, &name, out))
        if (name.len == wanted.len && name.data[0] == wanted.data[0] && pl_bytes_equal(name, wanted))
            return true;
    return false;
}

/* Returns the end of the new value, or NULL if the shortcut does not apply. */
static char *write_value(const struct pl_action *action, struct pl_value old, char *to, uint32_t *size_bytes)
{
    struct pl_value given = action->value->value;
    int64_t stored, amount;
    size_t len;

    if (action->kind == PL_ACTION_SET) {
        *size_bytes += pl_value_size_bytes(given);
        return mempcpy(to, given.whole.data, given.whole.len);
    }
    if (action->kind != PL_ACTION_ADD || old.type != PL_TYPE_N || given.type != PL_TYPE_N ||
        !pl_short_integer_decode(old.payload, &stored) || !pl_short_integer_decode(given.payload, &amount) ||
        !pl_integer_is_short(stored + amount))
        return NULL;
    len = pl_short_integer_encode(stored + amount, (uint8_t *)to + 2);
    to[0] = PL_TYPE_N;
    to[1] = (char)len;
    *size_bytes += pl_short_integer_size_bytes(stored + amount, len);
    return to + 2 + len;
}

/* NULL unless each action has a scalar. */
static char *reserve(const struct pl_update *update, struct pl_item old, struct pl_buf *buf)
{
    size_t room_bytes = old.bytes.len;

    for (const struct pl_action *at = update->actions; at < update->actions + update->action_count; at++) {
        if (at->value == NULL || pl_type_has_wide_length(at->value->value.type))
            return NULL;
        room_bytes += at->value->value.whole.len + PL_SHORT_INTEGER_ENCODED_MAX;
    }
    return pl_buf_reserve(buf, room_bytes);
}

bool pl_simple_update_apply(const struct pl_update *update, struct pl_item old, struct pl_buf *buf,
                            struct pl_item *out)
{
    struct pl_bytes rest = old.bytes;
    char *first = pl_update_is_simple(update) ? reserve(update, old, buf) : NULL, *to = first;
    uint32_t size_bytes = old.size_bytes;

    for (uint32_t i = 0; i < update->action_count && to != NULL; i++) {
        const struct pl_action *action = &update->actions[update->targets[i].order];
        const char *untouched = rest.data;
        struct pl_value value;

        if (!find_next(&rest, action->path->steps->name, &value))
            return false;
        to = mempcpy(to, untouched, (size_t)(value.whole.data - untouched));
        size_bytes -= pl_value_size_bytes(value);
        to = write_value(action, value, to, &size_bytes);
    }
    if (to == NULL)
        return false;
    to = mempcpy(to, rest.data, rest.len);
    buf->len += (size_t)(to - first);
    *out = (struct pl_item){ .bytes = pl_bytes(first, (size_t)(to - first)), .size_bytes = size_bytes };
    return true;
}
