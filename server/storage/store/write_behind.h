/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_WRITE_BEHIND_H
#define PL_STORAGE_STORE_WRITE_BEHIND_H

#include "storage/store/store.h"

#include <pthread.h>

/**
 * Writes the pages of a long series of transactions to the disk while the series goes on, so that the sync at its end does
 * not hold up the journal's syncs. That takes about as long as the transactions, so it has a thread of its own. It replaces
 * no sync.
 */
struct pl_write_behind {
    int fd;
    bool has_thread;
    pthread_t thread;
    pthread_mutex_t lock; /* of everything below */
    pthread_cond_t changed;
    uint64_t committed, started; /* transactions, and those whose pages are on their way */
    bool ends, has_failed;
};

void pl_write_behind_init(struct pl_write_behind *behind, struct pl_store *store);

/** Call this between two transactions. It waits while the disk is several of them behind, and with `is_paced` until all are on their way. */
void pl_write_behind_add(struct pl_write_behind *behind, bool is_paced);

/** End the thread, if there is one. PL_EIO: pages could not be written, which is final. */
int pl_write_behind_deinit(struct pl_write_behind *behind);

#endif
