/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_PROCEDURE_PAGE_INTERNAL_H
#define PL_NODE_PROCEDURE_PAGE_INTERNAL_H

#include "node/procedure/page.h"

/** What differs between the rows of a query or scan (page_rows.c), the hits of a search (page_hits.c) and the count of a
 * ranked index (page_count.c). See page.h for each function. */
struct pl_result_page_kind {
    int (*open)(struct pl_result_page *page);
    int (*receive)(struct pl_result_page *page);
    int (*take)(struct pl_result_page *page, struct pl_item **rows, uint32_t *count);
    int (*add)(struct pl_result_page *page, const struct pl_item *items, uint32_t count);
    int (*give)(struct pl_result_page *page); /* the rows and the reply, to the request */
};

extern const struct pl_result_page_kind pl_result_page_of_rows, pl_result_page_of_hits,
    pl_result_page_of_count;

/** Ask the shard for the index entries of `items`, and set `is_rekeyed`. `take` gets the page as its state. */
int pl_result_page_preview(struct pl_result_page *page, const struct pl_item *items, uint32_t count,
                           int (*take)(void *state, struct pl_item entry, struct pl_item item));

/** Give the request's reply the capacity that `stored` has used. PL_ENOMEM. */
int pl_result_page_keep_capacity(const struct pl_result_page *page);

/** Replace the view by a copy in `arena`. PL_ENOMEM. */
int pl_result_page_keep(struct pl_arena *arena, struct pl_bytes *bytes);

#endif
