/* SPDX-License-Identifier: MIT */
#include "node/embed/disk.h"

#include <fcntl.h>

/*
 * The program waits while a journal segment is made, so pauses would help nobody. Zeros that are really written make
 * the syncs of single writes faster. Otherwise they only double what is written.
 */
static int allocate_segment(void *state, struct pl_file *file, uint64_t from, uint64_t to, bool paced,
                            struct pl_reason *why)
{
    const struct pl_embed_disk *disk = state;
    struct pl_disk system = pl_disk_system();

    (void)paced;
    if ((!disk->syncs_each_write || disk->owes_sync) &&
        fallocate(file->fd, 0, (off_t)from, (off_t)(to - from)) == 0)
        return pl_disk_sync(&system, file, why);
    return pl_disk_allocate(&system, file, from, to, false, why);
}

/* During a load, the disk works while the next items are converted. So little is left for the sync. */
static int write_ahead(void *state, struct pl_file *file, const void *from, size_t len, uint64_t offset,
                       struct pl_reason *why)
{
    enum { AHEAD_BYTES = 1 << 20 };
    struct pl_embed_disk *disk = state;
    struct pl_disk system = pl_disk_system();
    int rc = pl_disk_write(&system, file, from, len, offset, why);

    if (rc != 0 || !disk->owes_sync || (disk->unsent_bytes += len) < AHEAD_BYTES)
        return rc;
    disk->unsent_bytes = 0;
    (void)pl_disk_write_back(file->fd, SYNC_FILE_RANGE_WRITE); /* the sync reports a failure */
    return 0;
}

struct pl_disk pl_embed_disk_functions(struct pl_embed_disk *disk)
{
    struct pl_disk functions = pl_disk_system();

    functions.allocate = allocate_segment;
    functions.write = write_ahead;
    functions.state = disk;
    return functions;
}
