/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_PROCEDURE_PAGE_H
#define PL_NODE_PROCEDURE_PAGE_H

#include "engine/execute/read.h"
#include "node/procedure/executor.h"

/**
 * One page of a function's query, scan or search, in which the stored rows of some items are replaced: by the function's own writes
 * (runner.h), or by the migrated items (migrated.h).
 *
 *     open ─▸ the caller runs `stored` ─▸ remove or take rows ─▸ add items ─▸ close
 *
 * `stored` reads the same keys as the request, without its filter and projection. Those are applied at the end. The page covers the
 * keys up to the last one that `stored` has read, and new rows outside of them are left to other pages.
 *
 * For a search, `stored` keeps the condition, and the rows are its hits. Added items are tested, scored and projected.
 * Stored hits stay as they are, so a caller that does not take them all must let `stored` ask what the request asks.
 *
 * A failure's message is put into the request's reply.
 */
struct pl_result_page {
    struct pl_executor *executor;
    struct pl_operation *request;
    struct pl_operation parsed; /* a prepared copy of the request */
    struct pl_operation stored;
    bool is_count;   /* of a ranked index. It has no rows: see pl_result_page_count_write() */
    bool is_rekeyed; /* after pl_result_page_add(): see engine/execute/index_preview.h */

    /* Private. */
    const struct pl_result_page_kind *kind;
    struct pl_probe *probe; /* of a search */
    struct pl_buf rows, scratch;
    struct pl_bytes start, end; /* the rows come after the first, and not after the second. Empty: no bound */
    const struct pl_item *adding; /* during pl_result_page_add_and_locate(): the present item */
    struct pl_bytes *entry_tail;  /* and the place for its result */
    int64_t count_change;         /* by the function's own writes */
    bool checks_filter;           /* the items are fetched only for pl_read_check_filter() */
};

/** `request` must not be prepared, and `page` must not move. Close it after a failure too. */
int pl_result_page_open(struct pl_result_page *page, struct pl_executor *executor,
                        struct pl_operation *request);

/** Call this when `stored` has its reply. Returns its failure, if it has one. */
int pl_result_page_receive(struct pl_result_page *page);

/* The next four functions, and pl_result_page_is_short(), are only for a query of a table or of a local index. */

/** Whether the item of a prepared write can have a row on the page. More exact once it is received. */
bool pl_result_page_may_have(const struct pl_result_page *page, const struct pl_operation *write);

/** Whether the page covers a row with this encoded sort key. It must be received. */
bool pl_result_page_covers(const struct pl_result_page *page, struct pl_bytes tail);

/** Remove the rows of the items with these encoded sort keys. It may sort `tails`. */
void pl_result_page_remove(struct pl_result_page *page, struct pl_bytes *tails, uint32_t tail_count);

/**
 * Like pl_result_page_add(), for an index. `entry_tails` must be zeroed. For each item that has an entry, on the page or not, it gets the
 * entry's encoded sort key, which lives as long as the page.
 */
int pl_result_page_add_and_locate(struct pl_result_page *page, const struct pl_item *items, uint32_t count,
                                  struct pl_bytes *entry_tails);

/** With `is_count`: count the `image` of a final write in place of its stored item, which is read for that. A delete has no bytes. */
[[nodiscard]] int pl_result_page_count_write(struct pl_result_page *page, const struct pl_operation *write,
                                             struct pl_item image);

/** Remove all rows, and return one for each of their items. The list lives as long as the page. PL_ENOMEM. */
int pl_result_page_take(struct pl_result_page *page, struct pl_item **rows, uint32_t *count);

/** The entries on the page of a query or scan. The list lives as long as the page. PL_ENOMEM. */
int pl_result_page_list(struct pl_result_page *page, struct pl_item **entries, uint32_t *count);

/** Add the rows that these items have on the page. They are copied. For an index this waits for the shard, even without items. */
int pl_result_page_add(struct pl_result_page *page, const struct pl_item *items, uint32_t count);

/** True if so many rows were removed that `stored` needs a higher limit to fill the page. */
bool pl_result_page_is_short(const struct pl_result_page *page);

/** If `rc` is 0, give the request its rows and its reply. Frees the page, and returns `rc` or a new failure. */
int pl_result_page_close(struct pl_result_page *page, int rc);

#endif
