/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_EMBED_DISK_H
#define PL_NODE_EMBED_DISK_H

#include "storage/disk/disk.h"

/** The system's disk as an embedded database uses it, whose program waits for each write. */
struct pl_embed_disk {
    bool syncs_each_write; /* PL_SYNC_ALWAYS */
    bool owes_sync;        /* for the writes of a load */
    size_t unsent_bytes;   /* that a load has written, and the disk was not yet asked to store */
};

/** `disk` must live as long as the result is used. */
struct pl_disk pl_embed_disk_functions(struct pl_embed_disk *disk);

#endif
