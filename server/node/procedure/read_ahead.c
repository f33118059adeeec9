/* SPDX-License-Identifier: MIT */
#include "node/procedure/read_ahead.h"

#include "model/transaction.h"

enum { FIRST_PAGE_ITEMS = 128, PAGE_ITEMS_MAX = 1000, AHEAD_BYTES_MAX = 8 * PL_TRANSACTION_BYTES_MAX };

static void lower_limit(struct pl_operation *walk, uint64_t limit)
{
    if (walk->asked.walk.limit == 0 || walk->asked.walk.limit > limit)
        walk->asked.walk.limit = (uint32_t)limit;
}

void pl_read_ahead_shorten(struct pl_operation *walk, uint32_t first)
{
    const struct pl_iteration *loop = walk->asked.iteration;

    if (loop == NULL)
        return;
    lower_limit(walk, PAGE_ITEMS_MAX);
    lower_limit(walk, loop->scanned > first ? loop->scanned : first);
}

void pl_read_ahead_begin(struct pl_read_ahead *ahead, struct pl_operation *query)
{
    const struct pl_read_set *reads = query->plan.read_set;
    struct pl_iteration *loop = query->asked.iteration;
    uint32_t counted;
    bool is_spent;

    ahead->item_count -= loop->ahead_items;
    ahead->size_bytes -= loop->ahead_bytes;
    loop->ahead_items = 0;
    loop->ahead_bytes = 0;
    ahead->items_before = reads->item_count;
    ahead->bytes_before = reads->size_bytes;
    counted = reads->item_count - ahead->item_count;
    is_spent = ahead->item_count > PL_READ_SET_ITEMS_MAX || ahead->size_bytes > PL_TRANSACTION_BYTES_MAX;
    pl_read_ahead_shorten(query, is_spent ? 1 : FIRST_PAGE_ITEMS);
    lower_limit(query, counted < PL_READ_SET_ITEMS_MAX ? PL_READ_SET_ITEMS_MAX - counted : 1);
}

/* The loop needs the page's first row in any case. An empty page counts only if it is the loop's first. */
void pl_read_ahead_end(struct pl_read_ahead *ahead, const struct pl_operation *query)
{
    const struct pl_read_set *reads = query->plan.read_set;
    struct pl_iteration *loop = query->asked.iteration;
    uint64_t rows = query->reply.scanned, size_bytes = reads->size_bytes - ahead->bytes_before;
    uint32_t items = reads->item_count - ahead->items_before;
    uint32_t needed = rows > 0 || loop->scanned == 0;

    /* The range itself, and rows that the function has deleted, never count. */
    ahead->item_count += items > needed ? items - needed : 0;
    if (rows == 0 || items == 0)
        return;
    loop->ahead_items = (rows < items ? (uint32_t)rows : items) - 1;
    loop->ahead_bytes = ahead->size_bytes > AHEAD_BYTES_MAX ? 0 : size_bytes - size_bytes / rows;
    ahead->size_bytes += loop->ahead_bytes;
}
