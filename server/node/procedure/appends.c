/* SPDX-License-Identifier: MIT */
#include "node/procedure/appends.h"

#include "model/expr/update.h"
#include "node/procedure/migrated.h"

struct pl_element_write {
    struct pl_element_write *next;
    uint32_t position;
    struct pl_bytes table_name;
    struct pl_item key;
    struct pl_operation get; /* only during pl_appends_find() */
    uint32_t element_count;
    struct pl_path elements[];
};

void pl_appends_deinit(struct pl_appends *appends)
{
    pl_arena_deinit(&appends->arena);
}

static bool sets_element(const struct pl_action *action)
{
    return action->kind != PL_ACTION_REMOVE && action->kind != PL_ACTION_DELETE &&
           action->path->steps[action->path->step_count - 1].is_index;
}

static int copy_path(struct pl_arena *arena, const struct pl_path *path, struct pl_path *out)
{
    struct pl_path_step *steps = pl_arena_alloc(arena, path->step_count * sizeof *steps);

    if (steps == NULL)
        return PL_ENOMEM;
    for (uint32_t i = 0; i < path->step_count; i++) {
        steps[i] = path->steps[i];
        if (!steps[i].is_index && (steps[i].name = pl_arena_copy(arena, steps[i].name)).data == NULL)
            return PL_ENOMEM;
    }
    *out = (struct pl_path){ steps, path->step_count };
    return 0;
}

static int collect_parsed(struct pl_appends *appends, const struct pl_operation *write, uint32_t position)
{
    const struct pl_update *update = write->plan.update;
    struct pl_element_write *copy;
    uint32_t count = 0;

    for (uint32_t i = 0; update != NULL && i < update->action_count; i++)
        count += sets_element(&update->actions[i]);
    if (count == 0)
        return 0;
    copy = pl_arena_zalloc(&appends->arena, 1, sizeof *copy + count * sizeof copy->elements[0]);
    if (copy == NULL)
        return PL_ENOMEM;
    for (const struct pl_action *action = update->actions; copy->element_count < count; action++)
        if (sets_element(action) &&
            copy_path(&appends->arena, action->path, &copy->elements[copy->element_count++]) != 0)
            return PL_ENOMEM;
    copy->table_name = pl_arena_copy(&appends->arena, write->asked.table_name);
    copy->key = (struct pl_item){ pl_arena_copy(&appends->arena, write->asked.item.bytes),
                                  write->asked.item.size_bytes };
    if (copy->table_name.data == NULL || copy->key.bytes.data == NULL)
        return PL_ENOMEM;
    copy->position = position;
    copy->next = appends->writes;
    appends->writes = copy;
    return 0;
}

/* An update that is invalid appends nothing, because its request will fail. */
static int collect_text(struct pl_appends *appends, const struct pl_operation *write, uint32_t position)
{
    struct pl_bytes text = write->asked.update_text;
    struct pl_operation parsed;
    int rc;

    if (text.len == 0 || memchr(text.data, '[', text.len) == NULL)
        return 0;
    pl_operation_init(&parsed, write->name);
    parsed.asked = write->asked;
    rc = pl_operation_parse(&parsed);
    if (rc == 0)
        rc = collect_parsed(appends, &parsed, position);
    pl_operation_deinit(&parsed);
    return rc == PL_ENOMEM ? rc : 0;
}

int pl_appends_collect(struct pl_appends *appends, const struct pl_operation *writes, uint32_t count)
{
    int rc = 0;

    for (uint32_t i = 0; i < count && i < PL_TRANSACTION_CHILDREN_MAX && rc == 0; i++)
        if (writes[i].name == PL_OP_UPDATE)
            rc = writes[i].plan.update != NULL ? collect_parsed(appends, &writes[i], i)
                                               : collect_text(appends, &writes[i], i);
    return rc;
}

/* Without its table, a valid key or the list itself, the update fails. */
static bool would_append(const struct pl_element_write *write)
{
    const struct pl_reply *reply = &write->get.reply;
    struct pl_value value;

    if (reply->rc != 0)
        return reply->rc != PL_ENOTABLE && reply->rc != PL_EINVALID;
    for (uint32_t i = 0; reply->has_item && i < write->element_count; i++) {
        struct pl_path element = write->elements[i], list = { element.steps, element.step_count - 1 };

        if (pl_path_find(&list, &reply->item, &value) && value.type == PL_TYPE_L &&
            !pl_path_find(&element, &reply->item, &value))
            return true;
    }
    return false;
}

bool pl_appends_find(struct pl_appends *appends, struct pl_executor *executor)
{
    bool has_found = false;

    if (appends->writes == NULL)
        return false;
    for (struct pl_element_write *write = appends->writes; write != NULL; write = write->next) {
        pl_operation_init(&write->get, PL_OP_GET);
        write->get.asked.table_name = write->table_name;
        write->get.asked.item = write->key;
        write->get.asked.is_free = write->get.asked.consistent = true;
        if (pl_migrate_items_of(executor, &write->get) == 0)
            executor->submit(executor, &write->get);
    }
    executor->wait(executor);
    for (struct pl_element_write *write = appends->writes; write != NULL; write = write->next) {
        appends->found[write->position] = would_append(write);
        has_found |= appends->found[write->position];
        pl_operation_deinit(&write->get);
    }
    return has_found;
}
