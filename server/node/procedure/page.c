/* SPDX-License-Identifier: MIT */
#include "node/procedure/page_internal.h"

#include "engine/execute/commit.h"
#include "engine/execute/index_preview.h"
#include "engine/execute/prepare.h"
#include "engine/execute/ranked_index.h"

static int adopt(struct pl_result_page *page, const struct pl_operation *op)
{
    return op->reply.rc == 0 ? 0 : pl_operation_fail(page->request, op->reply.rc, op->reply.why);
}

int pl_result_page_keep(struct pl_arena *arena, struct pl_bytes *bytes)
{
    *bytes = pl_arena_copy(arena, *bytes);
    return bytes->data == NULL ? PL_ENOMEM : 0;
}

int pl_result_page_keep_capacity(const struct pl_result_page *page)
{
    struct pl_capacity *capacity = &page->request->reply.capacity;
    int rc;

    *capacity = page->stored.reply.capacity;
    rc = pl_capacity_keep(capacity, &page->request->arena);
    for (uint32_t i = 0; i < capacity->index_count && rc == 0; i++)
        rc = pl_result_page_keep(&page->request->arena, &capacity->indexes[i].name);
    return rc;
}

int pl_result_page_preview(struct pl_result_page *page, const struct pl_item *items, uint32_t count,
                           int (*take)(void *state, struct pl_item entry, struct pl_item item))
{
    struct pl_index_preview preview = { .table_id = page->parsed.plan.table->id,
                                        .index_id = page->parsed.plan.index->id,
                                        .text_index = page->parsed.plan.index->name,
                                        .items = items,
                                        .item_count = count,
                                        .take = take,
                                        .state = page };
    struct pl_commit commit = { .preview = &preview };
    struct pl_operation op;
    int rc;

    pl_operation_init(&op, PL_OP_DRY_RUN);
    op.plan.commit = &commit;
    pl_executor_run(page->executor, &op);
    rc = adopt(page, &op);
    pl_operation_deinit(&op);
    page->is_rekeyed = preview.is_rekeyed;
    return rc;
}

static struct pl_expr_placeholder *copy_as_unused(struct pl_arena *arena,
                                                  const struct pl_expr_placeholder *all, uint32_t count)
{
    struct pl_expr_placeholder *copy = pl_arena_zalloc(arena, count + 1, sizeof *copy);

    for (uint32_t i = 0; copy != NULL && i < count; i++) {
        copy[i] = all[i];
        copy[i].used = false;
    }
    return copy;
}

static void drop_unused(struct pl_expr_placeholder **all, uint32_t *count)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < *count; i++)
        if ((*all)[i].used)
            (*all)[kept++] = (*all)[i];
    *count = kept;
    if (kept == 0)
        *all = NULL;
}

/* A request with unused placeholders is refused, so only those of the key condition, or of a search's condition, stay. */
static int drop_expressions(struct pl_operation *op)
{
    struct pl_expr_params *params = &op->asked.params, trial;
    struct pl_key_parts *parts;
    struct pl_condition *condition;
    int rc = 0;

    op->asked.projection_text = (struct pl_bytes){ 0 };
    if (op->name != PL_OP_SEARCH)
        op->asked.filter_text = (struct pl_bytes){ 0 };
    params->arena = &op->arena;
    params->names_sorted = params->values_sorted = NULL;
    params->names = copy_as_unused(&op->arena, params->names, params->name_count);
    params->values = copy_as_unused(&op->arena, params->values, params->value_count);
    if (params->names == NULL || params->values == NULL)
        return PL_ENOMEM;
    trial = *params;
    if (op->name == PL_OP_QUERY)
        rc = pl_key_condition_parse(&trial, op->asked.key_condition_text, &parts, pl_operation_why(op));
    else if (op->asked.filter_text.data != NULL)
        rc = pl_condition_parse(&trial, PL_EXPR_SEARCH, op->asked.filter_text, &condition,
                                pl_operation_why(op));
    drop_unused(&params->names, &params->name_count);
    drop_unused(&params->values, &params->value_count);
    return rc;
}

int pl_result_page_open(struct pl_result_page *page, struct pl_executor *executor,
                        struct pl_operation *request)
{
    int rc;

    *page = (struct pl_result_page){ .executor = executor,
                                     .request = request,
                                     .kind = request->name == PL_OP_SEARCH ? &pl_result_page_of_hits
                                                                           : &pl_result_page_of_rows };
    pl_operation_init(&page->parsed, request->name);
    pl_operation_init(&page->stored, request->name);
    page->parsed.asked = page->stored.asked = request->asked;
    if (pl_prepare(&page->parsed, executor->tables(executor), executor->partition_count) != 0)
        return adopt(page, &page->parsed);
    page->is_count = pl_ranked_answers(&page->parsed);
    if (page->is_count)
        page->kind = &pl_result_page_of_count;
    rc = drop_expressions(&page->stored);
    return rc != 0 ? rc : page->kind->open(page);
}

int pl_result_page_receive(struct pl_result_page *page)
{
    int rc = adopt(page, &page->stored);

    return rc != 0 ? rc : page->kind->receive(page);
}

int pl_result_page_take(struct pl_result_page *page, struct pl_item **rows, uint32_t *count)
{
    return page->kind->take(page, rows, count);
}

int pl_result_page_add(struct pl_result_page *page, const struct pl_item *items, uint32_t count)
{
    return page->kind->add(page, items, count);
}

int pl_result_page_close(struct pl_result_page *page, int rc)
{
    if (rc == 0)
        rc = page->kind->give(page);
    pl_operation_deinit(&page->parsed);
    pl_operation_deinit(&page->stored);
    pl_buf_deinit(&page->rows);
    pl_buf_deinit(&page->scratch);
    page->request->reply.rc = rc;
    return rc;
}
