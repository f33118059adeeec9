/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_STREAM_OVERTAKEN_H
#define PL_NODE_STREAM_OVERTAKEN_H

#include "node/stream/trigger.h"

/**
 * Finds out whether a dead letter is overtaken: its trigger has handled a later record of the same item, so a replay would put old
 * data over newer data. A tracked letter has a record that says so (engine/records/fresh_letter.h).
 *
 * For a letter from before PL_FEATURE_RELEASE_7 the stream is searched. Any later record of its item counts that the trigger has
 * passed without keeping a dead letter, and so does any later record that is trimmed. One search serves many letters, if they are
 * checked in their order. Zeroed memory is ready.
 */
struct pl_letter_search {
    uint16_t partition;
    uint64_t first, last;              /* the sequence numbers of the letters that `items` covers */
    struct pl_buf items;               /* sorted by hash */
    struct pl_slot_positions searched; /* how far the records of each slot have been looked at */
};

void pl_letter_search_deinit(struct pl_letter_search *search);

/** The letter must not be a view into the context's snapshot. PL_EINUSE: it is gone. PL_ENOMEM, PL_EIO, PL_ECORRUPT. */
int pl_letter_is_overtaken(struct pl_letter_search *search, struct pl_trigger_context *context,
                           const struct pl_trigger_source *source, const struct pl_dead_letter *letter,
                           bool *out);

#endif
