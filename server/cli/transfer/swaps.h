/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_TRANSFER_SWAPS_H
#define PL_CLI_TRANSFER_SWAPS_H

#include "base/arena.h"
#include "base/error.h"
#include "base/hash_table.h"

/**
 * Writes the items that a unique index has refused only because of their order. Such an item needs a value that another
 * item gives up when it is written too. The items are set aside until all others are written. Then each waits for the
 * holder of its value:
 *
 *     a chain   A ─▸ B ─▸ C          C is written first, then B, then A
 *     a cycle   A ─▸ B ─▸ C ─▸ A     all three are written in one transaction
 *
 * Only the database knows an item's values, because a function may compute them. So the holders are found by trying.
 * This file knows no protocol: the caller's functions talk to the database.
 */
struct pl_swap {
    struct pl_bytes key;  /* equal for all spellings of the item's key */
    struct pl_bytes item; /* in the caller's form */
    struct pl_bytes note; /* whatever else the caller needs */
    const char *refusal;  /* the database's first message */
    bool is_stored;       /* the table is known to have an item with this key */

    /* Private. */
    struct pl_hash_entry link;
    enum { PL_SWAP_WAITING, PL_SWAP_TRIED, PL_SWAP_DONE } state;
    size_t position, group_start; /* in the stack, while it is TRIED */
};

struct pl_swap_refusal {
    struct pl_reason reason; /* empty: each item's first message still applies */
    struct pl_buf holder;    /* the `key` of the item that has a refused value; empty: unknown */
};

/** Set the first three members, and zero the rest. */
struct pl_swaps {
    /** Put the items in one transaction. PL_EREJECTED: it was refused, as `refusal` says. Other failures end the work. */
    int (*write)(void *state, struct pl_swap *const *items, size_t count, struct pl_swap_refusal *refusal,
                 struct pl_reason *why);
    /** Called once for each item. `reason` is NULL if it was written. */
    int (*done)(void *state, const struct pl_swap *item, const char *reason, struct pl_reason *why);
    void *state;

    struct pl_arena arena;
    struct pl_hash_table items;
    size_t size_bytes;
};

/** True if this is the message of a unique index. */
bool pl_swaps_is_duplicate(const char *refusal);

/** Set aside a copy of `item`. An earlier one with its key is given up. PL_ENOMEM, and the failures of `done`. */
int pl_swaps_add(struct pl_swaps *swaps, const struct pl_swap *item, struct pl_reason *why);

/** A later write of that key has succeeded, so an item that waits must not replace it. It is reported as refused. */
int pl_swaps_give_up(struct pl_swaps *swaps, struct pl_bytes key, struct pl_reason *why);

/** True if an item with this key was added, even if it is done. So `write` can add each holder that it finds, once. */
bool pl_swaps_have_seen(const struct pl_swaps *swaps, struct pl_bytes key);

/** True if the items take so much memory that they should be written now. */
bool pl_swaps_are_full(const struct pl_swaps *swaps);

/** Write what can be written. After a failure, the rest is left for pl_swaps_end(). */
int pl_swaps_write(struct pl_swaps *swaps, struct pl_reason *why);

/** Report the items that still wait as refused, and free all memory. Items can then be added again. */
int pl_swaps_end(struct pl_swaps *swaps, struct pl_reason *why);

#endif
