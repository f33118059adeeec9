/* SPDX-License-Identifier: MIT */
#include "node/procedure/lookup.h"

#include "base/fields.h"
#include "engine/execute/index_preview.h"
#include "engine/execute/lookup.h"
#include "engine/execute/prepare.h"
#include "node/procedure/migrated.h"

struct lookup {
    struct pl_runner *runner;
    struct pl_operation *get;
    struct pl_operation parsed; /* a prepared copy without expressions */
    struct pl_buf claims;       /* the keys of one item's claims, each after its length */
};

static void init_step(struct pl_operation *step, const struct pl_operation *get)
{
    pl_operation_init(step, PL_OP_GET);
    step->asked.table_name = get->asked.table_name;
    step->asked.item = get->asked.item;
    step->asked.params.literals = get->asked.params.literals;
    step->asked.walk.index_name = get->asked.walk.index_name;
    step->asked.walk.claims = PL_CLAIMS_FIND_OWNER;
}

static int prepare(const struct lookup *l, struct pl_operation *op)
{
    struct pl_executor *executor = l->runner->executor;

    return pl_prepare(op, executor->tables(executor), executor->partition_count);
}

/* ---- the function's own writes ------------------------------------------------------------------------ */

static int add_claim(void *state, struct pl_item entry, struct pl_item item)
{
    struct lookup *l = state;
    struct pl_key key;
    int rc = pl_lookup_claim_key(l->parsed.plan.index, l->runner->executor->partition_count, entry, &key);

    (void)item;
    if (rc == 0)
        pl_fields_put_sized(&l->claims, pl_key_view(&key));
    return rc == 0 || rc == PL_ENOTFOUND ? pl_buf_status(&l->claims) : rc;
}

static int add_computed_claims(struct lookup *l, struct pl_item item)
{
    struct pl_index_preview preview = { .table_id = l->parsed.plan.table->id,
                                        .index_id = l->parsed.plan.index->id,
                                        .items = &item,
                                        .item_count = 1,
                                        .take = add_claim,
                                        .state = l };
    struct pl_commit commit = { .preview = &preview };
    struct pl_operation op;
    int rc;

    pl_operation_init(&op, PL_OP_DRY_RUN);
    op.plan.commit = &commit;
    rc = pl_executor_run(l->runner->executor, &op);
    if (rc != 0)
        pl_operation_fail(l->get, rc, op.reply.why);
    pl_operation_deinit(&op);
    return rc;
}

/* Only the shard can compute entries, so the buffer remembers the result. `out` is good until the next call. */
static int find_claims(struct lookup *l, uint32_t position, struct pl_item image, struct pl_bytes *out)
{
    struct pl_write_buffer *buffer = &l->runner->buffer;
    const struct pl_index *index = l->parsed.plan.index;
    const struct pl_bytes *known = pl_write_buffer_find_entry(buffer, position, index->id);
    int rc;

    if (known != NULL) {
        *out = *known;
        return 0;
    }
    pl_buf_clear(&l->claims);
    rc =
        index->projection == PL_PROJECT_FUNCTION ? add_computed_claims(l, image) : add_claim(l, image, image);
    *out = pl_buf_view(&l->claims);
    return rc != 0
               ? rc
               : pl_write_buffer_note_entry(buffer, pl_runner_arena(l->runner), position, index->id, *out);
}

/* 1 if the write at `position` leaves its item with the value. `image` gets that item. */
static int gives_value(struct lookup *l, uint32_t position, struct pl_item *image)
{
    struct pl_write_buffer *buffer = &l->runner->buffer;
    struct pl_fields claims = { 0 };
    int rc = buffer->writes[position].name == PL_OP_DELETE
                 ? 0
                 : pl_runner_settle(l->runner, l->get, &buffer->writes[position]);

    if (rc != 0 || buffer->writes[position].name == PL_OP_DELETE)
        return rc;
    *image = pl_write_buffer_image(buffer, position, buffer->added_count);
    rc = find_claims(l, position, *image, &claims.rest);
    while (rc == 0 && pl_fields_remain(&claims))
        rc = pl_bytes_equal(pl_fields_take_sized(&claims), l->parsed.plan.place.key);
    return rc;
}

/* 1 if `get` has its reply. */
static int answer_from_writes(struct lookup *l)
{
    struct pl_buf found = { 0 };
    struct pl_item image = { 0 };
    int rc;

    pl_write_buffer_find_table(&l->runner->buffer, l->parsed.plan.table, &found);
    rc = pl_buf_status(&found);
    for (size_t i = 0; rc == 0 && i < found.len / sizeof(uint32_t); i++)
        rc = gives_value(l, ((const uint32_t *)(void *)found.data)[i], &image);
    pl_buf_deinit(&found);
    if (rc != 1)
        return rc;
    rc = prepare(l, l->get);
    if (rc == 0)
        rc = pl_read_fetched(l->get, image);
    return rc != 0 ? rc : 1;
}

/* ---- the stored state --------------------------------------------------------------------------------- */

/* `owner` is the key that the claim names. If the function has written that item, it no longer has the value. */
static int read_owner(struct lookup *l, struct pl_item owner)
{
    struct pl_operation *get = l->get;
    int rc = pl_prepare_place(&l->parsed, l->parsed.plan.table, owner, l->runner->executor->partition_count);

    if (rc != 0 || pl_write_buffer_has_item(&l->runner->buffer, &l->parsed.plan.place))
        return rc != 0 ? rc : prepare(l, get);
    get->reply.item = owner;
    rc = pl_lookup_follow(get);
    get->asked.consistent = false; /* the commit validates it */
    get->plan.read_set = &l->runner->reads;
    return rc != 0 ? rc : pl_migrate_and_run(l->runner->executor, get);
}

static int answer_from_store(struct lookup *l)
{
    struct pl_operation step;
    int rc;

    init_step(&step, l->get);
    step.plan.read_set = &l->runner->reads;
    rc = pl_executor_run(l->runner->executor, &step);
    if (rc != 0)
        pl_operation_fail(l->get, rc, step.reply.why);
    else if (step.reply.has_item)
        rc = read_owner(l, step.reply.item);
    else if ((rc = prepare(l, l->get)) == 0)
        l->get->reply.capacity.table_halves = step.reply.capacity.table_halves;
    pl_operation_deinit(&step);
    return rc;
}

int pl_runner_look_up(struct pl_runner *runner, struct pl_operation *get)
{
    struct lookup l = { .runner = runner, .get = get };
    int rc;

    init_step(&l.parsed, get);
    rc = prepare(&l, &l.parsed) != 0 ? prepare(&l, get) : 0;
    if (rc == 0 && l.parsed.reply.rc != 0)
        rc = PL_ECONFLICT; /* the tables have just changed */
    if (rc == 0)
        rc = answer_from_writes(&l);
    if (rc == 0)
        rc = answer_from_store(&l);
    pl_operation_deinit(&l.parsed);
    pl_buf_deinit(&l.claims);
    return rc < 0 ? rc : 0;
}
