/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_PROCEDURE_GUESSES_H
#define PL_NODE_PROCEDURE_GUESSES_H

#include "model/operation.h"

enum { PL_GUESSES_MAX = 128, PL_GUESS_BYTES_MAX = 16 << 10 };

/**
 * The last item that each line of Lua code has read from each table. A scouting run gets it in place of an item that is not
 * fetched yet, because it probably has the attributes that the code expects. Zeroes are empty. It belongs to one thread.
 */
struct pl_guesses {
    struct pl_guess {
        uint64_t hash; /* of the line and the table. 0: unused */
        struct pl_buf bytes;
        uint32_t size_bytes;
    } all[PL_GUESSES_MAX];
    uint32_t evictions;
};

void pl_guesses_deinit(struct pl_guesses *guesses);

/** Copy `item`, unless it is too large. An absent one has NULL bytes. */
void pl_guesses_note(struct pl_guesses *guesses, struct pl_call_site site, struct pl_bytes table,
                     struct pl_item item);

/** A view, good until the next note. Without a guess, the item is absent. */
struct pl_item pl_guesses_get(struct pl_guesses *guesses, struct pl_call_site site, struct pl_bytes table);

#endif
