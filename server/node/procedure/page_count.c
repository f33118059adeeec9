/* SPDX-License-Identifier: MIT */
#include "node/procedure/page_internal.h"

#include "engine/execute/ranked_index.h"
#include "node/procedure/fetch.h"
#include "node/procedure/migrated.h"

static int open_count(struct pl_result_page *page)
{
    page->stored.plan.read_set = page->request->plan.read_set;
    return 0;
}

/* Only an index that has just lost its ranks has a further page. */
static int receive_count(struct pl_result_page *page)
{
    return page->stored.reply.has_last_key ? PL_ECONFLICT : 0;
}

static int take_nothing(struct pl_result_page *page, struct pl_item **rows, uint32_t *count)
{
    (void)page;
    *rows = NULL;
    *count = 0;
    return 0;
}

/* No rows were taken, so there are no items. A migration only asks whether it changes the index. */
static int add_nothing(struct pl_result_page *page, const struct pl_item *items, uint32_t count)
{
    return pl_result_page_preview(page, items, count, NULL);
}

/* A final delete has its key only in the encoded form. */
static int init_get(struct pl_result_page *page, const struct pl_operation *write, struct pl_operation *get)
{
    const struct pl_key_schema *keys = &write->plan.table->keys;
    struct pl_bytes pk = write->plan.pk, tail = write->plan.tail;
    struct pl_item key = { .bytes = pl_str("") };
    struct pl_builder b;
    int rc;

    pl_buf_clear(&page->scratch);
    pl_builder_init(&b, &page->scratch, &page->parsed.arena);
    pl_builder_begin_item(&b);
    pl_builder_name(&b, keys->partition[0].name);
    rc = pl_key_decode_component(&pk, keys->partition[0].type, &b, &page->parsed.arena);
    if (rc == 0) {
        pl_builder_name(&b, keys->sort[0].name);
        rc = pl_key_decode_component(&tail, keys->sort[0].type, &b, &page->parsed.arena);
    }
    if (rc == 0) {
        pl_builder_end(&b);
        rc = pl_builder_finish_item(&b, &key, NULL);
    }
    return pl_fetch_init_get(get, write->plan.table, key) != 0 ? PL_ENOMEM : rc;
}

int pl_result_page_count_write(struct pl_result_page *page, const struct pl_operation *write,
                               struct pl_item image)
{
    struct pl_operation get;
    int rc = init_get(page, write, &get);

    get.plan.read_set = page->request->plan.read_set;
    if (rc == 0)
        rc = pl_migrate_and_run(page->executor, &get);
    if (rc == 0)
        page->count_change += (image.bytes.len > 0 && pl_ranked_includes(&page->parsed, image)) -
                              (get.reply.has_item && pl_ranked_includes(&page->parsed, get.reply.item));
    else
        pl_operation_fail(page->request, rc, get.reply.why);
    pl_operation_deinit(&get);
    return rc;
}

/* The sum can be negative if an item has changed between the reads. Then a validated run does not commit. */
static int give_count(struct pl_result_page *page)
{
    int64_t sum = (int64_t)page->stored.reply.count + page->count_change;
    uint64_t count = sum > 0 ? (uint64_t)sum : 0;

    page->request->reply = (struct pl_reply){ .count = count, .scanned = count };
    return pl_result_page_keep_capacity(page);
}

const struct pl_result_page_kind pl_result_page_of_count = {
    .open = open_count, .receive = receive_count, .take = take_nothing, .add = add_nothing, .give = give_count
};
