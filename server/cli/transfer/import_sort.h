/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_TRANSFER_IMPORT_SORT_H
#define PL_CLI_TRANSFER_IMPORT_SORT_H

#include "base/sorter.h"
#include "cli/transfer/import_state.h"
#include "cli/transfer/progress.h"
#include "cli/transfer/seen_keys.h"

/**
 * Gives an import's rows the order of the store, one portion at a time. The rows of one key keep their order, and the rejected ones
 * get back that of the file, so the result is the same as without it.
 *
 *     add ─▸ sorter ─▸ send ─▸ the caller's loader ┄▸ done ─┬──────────────────────────┬─▸ state
 *                                                           ╰─ rejected ─▸ sorter ─────╯
 *
 * Set the members before `rows`, and zero the others.
 */
struct pl_import_sort {
    const struct pl_table *table;
    struct pl_import_state *state;
    struct pl_seen_keys *seen;
    struct pl_progress_meter *meter; /* of the imported items, whose total becomes known here */
    bool is_spread;                  /* see pl_key_spread_order() */
    bool is_pipe;
    /** Gets each row in the new order. With `is_done`, an earlier attempt has written it, and only its key must be checked. */
    int (*send)(void *state, struct pl_row *row, struct pl_seen_key key, bool is_done, struct pl_reason *why);
    /** Waits until all rows that were sent are done. */
    int (*flush)(void *state, struct pl_reason *why);
    void *callback_state;

    struct pl_sorter *rows, *rejected; /* NULL until the first row */
    struct pl_buf key, value;
    struct pl_progress_meter read_meter;
    uint64_t end_row, began_ms; /* of the portion */
    bool is_sending;
};

/** Copy the next row of the file. If the portion is then complete, it is sent. */
[[nodiscard]] int pl_import_sort_add(struct pl_import_sort *sort, const struct pl_row *row,
                                     struct pl_seen_key key, struct pl_reason *why);

/** Send the rows so far, and wait until they are done. `is_last`: no more will be added. */
[[nodiscard]] int pl_import_sort_send(struct pl_import_sort *sort, bool is_last, struct pl_reason *why);

/** While `is_sending`, use this in place of pl_import_state_add(). */
[[nodiscard]] int pl_import_sort_done(struct pl_import_sort *sort, const struct pl_row *row,
                                      struct pl_reason *why);

/** Rows that were not sent are dropped. */
void pl_import_sort_deinit(struct pl_import_sort *sort);

#endif
