/* SPDX-License-Identifier: MIT */
#include "store/store_internal.h"

#include "base/clock.h"
#include "base/deadline.h"

#include <errno.h>
#include <fcntl.h>
#include <time.h>

#define PAUSE_NS_MIN (5 * PL_MS_NS)
#define PAUSE_NS_MAX (20 * PL_MS_NS)

/* Where the file system lacks this call, the checkpoint's sync writes everything at once. */
static int sync_range(int fd, unsigned flags)
{
    return sync_file_range(fd, 0, 0, flags) == 0 || errno == ENOSYS || errno == EINVAL || errno == ESPIPE
               ? 0
               : PL_EIO;
}

/*
 * The journal's syncs wait for whatever the disk is doing. So the disk gets one transaction at a time. If it was still busy
 * with the last one, it is then left to others for as long as that wait took.
 */
int pl_store_write_behind(struct pl_store *store)
{
    struct pl_clock clock = pl_clock_system();
    uint64_t began_ns = pl_clock_monotonic_ns(&clock), waited_ns;
    mdb_filehandle_t fd;

    if (mdb_env_get_fd(store->env, &fd) != 0 || sync_range(fd, SYNC_FILE_RANGE_WAIT_BEFORE) != 0)
        return PL_EIO;
    waited_ns = pl_clock_monotonic_ns(&clock) - began_ns;
    if (waited_ns >= PAUSE_NS_MIN)
        nanosleep(
            &(struct timespec){ .tv_nsec = (long)(waited_ns < PAUSE_NS_MAX ? waited_ns : PAUSE_NS_MAX) },
            NULL);
    return sync_range(fd, SYNC_FILE_RANGE_WRITE);
}
