/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_BACKGROUND_FLUSH_H
#define PL_STORAGE_STORE_BACKGROUND_FLUSH_H

#include "base/side_thread.h"
#include "storage/store/state.h"

/** A flush of a state on a thread of its own, for an owner that has no workers. Set `state`, and zero the rest. */
struct pl_background_flush {
    struct pl_state *state;
    struct pl_side_thread flusher;
    bool is_begun;
    int rc;
};

/** Wait for the last flush, freeze the active table, and begin to flush that. Fails as the next function, or with PL_ENOMEM. */
[[nodiscard]] int pl_background_flush_begin(struct pl_background_flush *flush);

/** Wait until the frozen table, if there is one, is in the store, and drop it. Fails as pl_state_flush(), and then always does. */
int pl_background_flush_wait(struct pl_background_flush *flush);

#endif
