/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_KEYRING_H
#define PL_DAEMON_KEYRING_H

#include "base/logger.h"
#include "protocol/access/key_set.h"

struct pl_loop;

/**
 * The current keys of a server with a keys file. The main thread loads them, and wakes the loops, which then adopt them.
 * Zeroed memory is ready for use, except for the lock.
 */
struct pl_keyring {
    pthread_mutex_t lock;
    struct pl_key_set *set; /* NULL: none was loaded yet */
};

/** At the start: take the keys of the file and `others`. PL_ECONFIG: the file is faulty, or open to all users. PL_ENOMEM. */
int pl_keyring_load(struct pl_keyring *keyring, const char *path, const struct pl_access_keys *others,
                    struct pl_reason *why);

/** Apply what is sound in the file, log the result, and wake the loops. If the file cannot be read, the old keys stay. */
void pl_keyring_reload(struct pl_keyring *keyring, const char *path, const struct pl_access_keys *others,
                       struct pl_loop *const *loops, uint32_t loop_count, const struct pl_logger *logger);

void pl_keyring_deinit(struct pl_keyring *keyring);

/** On the loop's thread, or before it starts: use the newest keys, and check the open connections against them. */
void pl_keyring_adopt(struct pl_loop *loop);

#endif
