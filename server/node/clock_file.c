/* SPDX-License-Identifier: MIT */
#include "node/clock_file.h"

#include "storage/disk/datadir.h"

#include <stdlib.h>

enum { FILE_BYTES = PL_WITNESSES + 8 };

static bool is_same(const struct pl_clock_suspicion *a, const struct pl_clock_suspicion *b)
{
    return a->stepped_to_ms == b->stepped_to_ms && memcmp(a->differs, b->differs, sizeof a->differs) == 0;
}

struct pl_clock_suspicion pl_clock_file_read(const struct pl_disk *disk, const char *dir)
{
    char *path = pl_disk_join(dir, PL_DATADIR_CLOCK);
    struct pl_clock_suspicion suspicion = { 0 };
    struct pl_file *file = NULL;
    uint8_t bytes[FILE_BYTES];
    int rc = path == NULL ? PL_ENOMEM : pl_disk_open(disk, path, 0, &file, NULL);

    if (rc == 0)
        rc = pl_disk_read(disk, file, bytes, sizeof bytes, 0, NULL, NULL);
    pl_disk_close(disk, file);
    free(path);
    if (rc != 0)
        return (struct pl_clock_suspicion){ .stepped_to_ms = rc != PL_ENOTFOUND };
    for (int witness = 0; witness < PL_WITNESSES; witness++)
        suspicion.differs[witness] = bytes[witness] != 0;
    suspicion.stepped_to_ms = (int64_t)pl_get_le64(bytes + PL_WITNESSES);
    return suspicion;
}

/* In place: it is less than a sector, and an empty file means doubt too. */
static int write_file(const struct pl_disk *disk, const char *path,
                      const struct pl_clock_suspicion *suspicion)
{
    uint8_t bytes[FILE_BYTES];
    struct pl_file *file;
    int rc = pl_disk_open(disk, path, PL_DISK_WRITE | PL_DISK_CREATE, &file, NULL);

    if (rc != 0)
        return rc;
    for (int witness = 0; witness < PL_WITNESSES; witness++)
        bytes[witness] = suspicion->differs[witness];
    pl_put_le64(bytes + PL_WITNESSES, (uint64_t)suspicion->stepped_to_ms);
    rc = pl_disk_write(disk, file, bytes, sizeof bytes, 0, NULL);
    if (rc == 0)
        rc = pl_disk_sync(disk, file, NULL);
    pl_disk_close(disk, file);
    return rc;
}

int pl_clock_file_update(const struct pl_disk *disk, const char *dir, struct pl_clock_suspicion suspicion,
                         struct pl_clock_suspicion *stored)
{
    char *path;
    int rc;

    if (is_same(&suspicion, stored))
        return 0;
    path = pl_disk_join(dir, PL_DATADIR_CLOCK);
    if (path == NULL)
        return PL_ENOMEM;
    rc = is_same(&suspicion, &(struct pl_clock_suspicion){ 0 }) ? pl_disk_remove(disk, path, NULL)
                                                                : write_file(disk, path, &suspicion);
    free(path);
    if (rc == 0 || rc == PL_ENOTFOUND)
        rc = pl_disk_sync_dir(disk, dir, NULL);
    /* A failure may leave an empty file, which must be removed even if the doubt ends before it can be written. */
    *stored = rc == 0 ? suspicion : (struct pl_clock_suspicion){ .stepped_to_ms = -1 };
    return rc;
}
