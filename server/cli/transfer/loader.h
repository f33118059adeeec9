/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_TRANSFER_LOADER_H
#define PL_CLI_TRANSFER_LOADER_H

#include "cli/format/format.h"
#include "cli/transfer/database.h"

/**
 * Writes rows to a table, many ahead of their replies. A row is kept until it is answered:
 *
 *     queue   │ done │ sent ··············· │ waiting ··· │
 *                    first                  next
 *
 * After a transient failure all rows from the failed one on are sent again, in order, so that the last row of a key
 * always wins. The window then starts at one row, and grows with each reply.
 *
 * During a direct fill of the database, each row is done at once.
 *
 * Set the members before `queue`, and zero the others.
 */
struct pl_loader {
    struct pl_database *db;
    const char *table;
    /** A row was written or is rejected; it has no `header`, and an `item` only with `keeps_items`. Called in the order of the rows. */
    int (*done)(void *state, const struct pl_row *row, struct pl_reason *why);
    void *state;
    bool is_raw; /* skip before_write and triggers */
    bool keeps_items;
    /* The name of the partition key, if existing items are to stay. `has_replaced` then means that the row was skipped. */
    struct pl_bytes absent_key;

    struct pl_buf queue, request;
    size_t first, next; /* offsets */
    uint32_t in_flight, window;
    bool failed;
    bool orders_by_item; /* ORDER ITEM was sent on this connection */
    bool lost_replies;   /* so a row that is sent again may be reported as replacing its own item */
};

/** The row is copied; it may be a rejected one. Waits while too many are unanswered. */
int pl_loader_add(struct pl_loader *loader, const struct pl_row *row, struct pl_reason *why);

/** Wait until all rows are done. Not after the loader has `failed`. */
int pl_loader_flush(struct pl_loader *loader, struct pl_reason *why);

/** Discards outstanding replies, so that the connection can be used on. */
void pl_loader_deinit(struct pl_loader *loader);

#endif
