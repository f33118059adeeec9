/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_LOADER_H
#define PL_NODE_LOADER_H

#include "node/scripts.h"

/**
 * Loads the Lua modules that nobody has asked for with RELOAD: those that a node starts with, and in a cluster each set that
 * comes into its catalog. It does so on a thread of its own, because Lua needs a large stack and may take seconds.
 *
 *     open ─▸ (the shard is opened) ─▸ start ─▸ turn, turn, ... ─▸ close
 *
 * It belongs to the thread that has the shard.
 */
struct pl_loader {
    struct pl_host *host;
    uint64_t own_hash; /* of `--scripts`, until that was compared with the catalog's; else 0 */
    uint64_t hash;     /* of the catalog's set that is being loaded */
    bool running;
    pthread_t thread;
    atomic_bool
        is_stopping; /* the workers end all Lua code now, so a failure says nothing about the modules. Any thread */

    /* The thread's, until it is `done`. */
    struct pl_scripts scripts;
    int rc;
    struct pl_reason why;
    atomic_bool done;
};

/** Load `--scripts`. Call it before the data directory is opened: then a wrong definition changes nothing there. */
int pl_loader_open(struct pl_loader *loader, struct pl_host *host, struct pl_reason *why);

/** Give the shard its modules, before it has a driver. Waits for them, and in a one-node database for their tables. */
int pl_loader_start(struct pl_loader *loader, struct pl_shard *shard, struct pl_reason *why);

/** After each turn of a member's shard. Never waits. */
void pl_loader_turn(struct pl_loader *loader, struct pl_shard *shard);

/** Waits for the thread. Zeroes are allowed, and so is a loader that failed to open. */
void pl_loader_close(struct pl_loader *loader);

#endif
