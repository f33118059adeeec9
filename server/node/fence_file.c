/* SPDX-License-Identifier: MIT */
#include "node/fence_file.h"

#include "storage/disk/datadir.h"

#include <stdlib.h>

/* An incarnation that does not fit is only confirmed again after a restart. */
enum { READ_BYTES_MAX = 1 << 20 };

static int write_file(const struct pl_disk *disk, const char *dir, struct pl_bytes admitted,
                      struct pl_reason *why)
{
    char *path = pl_disk_join(dir, PL_DATADIR_FENCE),
         *fresh_path = pl_disk_join(dir, PL_DATADIR_FENCE ".new");
    int rc = path == NULL || fresh_path == NULL ? PL_ENOMEM
                                                : pl_disk_replace(disk, dir, fresh_path, path, admitted, why);

    free(path);
    free(fresh_path);
    return rc;
}

static int remove_file(const struct pl_disk *disk, const char *dir)
{
    char *path = pl_disk_join(dir, PL_DATADIR_FENCE);
    int rc = path == NULL ? PL_ENOMEM : pl_disk_remove(disk, path, NULL);

    free(path);
    return rc == 0 || rc == PL_ENOTFOUND ? pl_disk_sync_dir(disk, dir, NULL) : rc;
}

int pl_fence_file_create(const struct pl_disk *disk, const char *dir, struct pl_reason *why)
{
    return write_file(disk, dir, pl_str(""), why);
}

int pl_fence_file_load(struct pl_fence_file *stored, const struct pl_disk *disk, const char *dir,
                       struct pl_fence *fence, struct pl_reason *why)
{
    char *path = pl_disk_join(dir, PL_DATADIR_FENCE), *bytes;
    struct pl_reason failure = { "" };
    struct pl_file *file;
    int rc = path == NULL ? PL_ENOMEM : pl_disk_open(disk, path, PL_DISK_READ, &file, &failure);

    free(path);
    if (rc != 0)
        return rc == PL_ENOTFOUND ? 0 : pl_reason_set(why, rc, "%s", pl_reason_text(&failure, rc));
    bytes = malloc(READ_BYTES_MAX);
    rc = bytes == NULL ? PL_ENOMEM : pl_disk_read(disk, file, bytes, READ_BYTES_MAX, 0, &stored->bytes, why);
    pl_disk_close(disk, file);
    if (rc == 0)
        rc = pl_fence_raise(fence, pl_bytes(bytes, stored->bytes));
    stored->exists = rc == 0; /* or else an update would remove it */
    free(bytes);
    return rc;
}

void pl_fence_file_update(struct pl_fence_file *stored, const struct pl_disk *disk, const char *dir,
                          struct pl_fence *fence)
{
    struct pl_buf admitted = { 0 };

    if (!stored->exists)
        return;
    if (!pl_fence_is_up(fence)) {
        stored->exists = remove_file(disk, dir) != 0;
        return;
    }
    pl_fence_copy(fence, &admitted);
    if (pl_buf_status(&admitted) == 0 && admitted.len > stored->bytes &&
        write_file(disk, dir, pl_buf_view(&admitted), NULL) == 0)
        stored->bytes = admitted.len;
    pl_buf_deinit(&admitted);
}
