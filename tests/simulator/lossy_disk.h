/* SPDX-License-Identifier: MIT */
#ifndef PL_TESTS_SIMULATOR_LOSSY_DISK_H
#define PL_TESTS_SIMULATOR_LOSSY_DISK_H

#include "storage/disk/disk.h"

/**
 * A disk whose power can go: what was written and never synced is then lost, or a part of it. Names, and what allocating and
 * truncating do, are durable at once (tests/crash loses those too). LMDB writes past it, as a file system may that has just
 * written everything back.
 */
struct lossy_disk {
    struct pl_disk disk; /* hand this out; points back here, so do not move the struct */
    struct pl_disk below;
    uint64_t calls_left; /* until the power goes; UINT64_MAX: it stays */
    bool full;           /* no room for anything new */
    bool corrupt;        /* reads return flipped bits, until the power comes back */
    bool failing;        /* new files cannot be allocated, until the power comes back */
    struct lossy_write {
        struct lossy_write *older;
        uint64_t file; /* its inode */
        int fd;
        bool owns_fd; /* the file was closed meanwhile */
        uint64_t offset, len;
        char before[];
    } *writes; /* not yet synced, newest first */
};

void lossy_disk_init(struct lossy_disk *lossy, struct pl_disk below);

static inline bool lossy_disk_is_dead(const struct lossy_disk *lossy)
{
    return lossy->calls_left == 0;
}

/** All that was written so far is safe, as if the file system had written it back unasked. */
void lossy_disk_write_back(struct lossy_disk *lossy);

/** The power was gone, and is back. `random` draws what of the unsynced writes is lost. True: a part of one. */
bool lossy_disk_revive(struct lossy_disk *lossy, uint64_t *random);

#endif
