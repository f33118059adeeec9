/* SPDX-License-Identifier: MIT */
#include "storage/store/background_flush.h"

static void *run(void *state)
{
    struct pl_background_flush *flush = state;

    flush->rc = pl_state_flush(flush->state);
    return NULL;
}

int pl_background_flush_begin(struct pl_background_flush *flush)
{
    int rc = pl_background_flush_wait(flush);

    if (rc == 0)
        rc = pl_state_freeze(flush->state);
    if (rc != 0)
        return rc;
    flush->is_begun = true;
    pl_side_thread_start(&flush->flusher, run, flush);
    return 0;
}

int pl_background_flush_wait(struct pl_background_flush *flush)
{
    if (!flush->is_begun)
        return flush->rc;
    pl_side_thread_wait(&flush->flusher);
    flush->is_begun = false;
    if (flush->rc == 0)
        pl_state_drop_frozen(flush->state);
    return flush->rc;
}
