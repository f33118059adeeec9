/* SPDX-License-Identifier: MIT */
#include "node/last_run.h"

#include <stdlib.h>

enum {
    FILE_BYTES = 3 * 8,
    TIME_BITS = 48,
    TRUSTED_GRAIN_MS = 3600 * 1000,
    SLOW_GRAIN_MS =
        PL_CLOCK_STEP_MS / 2, /* a leap still covers the stamps that are so much newer than the file */
};

/* NULL after a failure. */
static struct pl_file *open_file(const struct pl_disk *disk, const char *dir, int flags)
{
    char *path = pl_disk_join(dir, "data/.last-run");
    struct pl_file *file = NULL;

    if (path != NULL)
        (void)pl_disk_open(disk, path, flags, &file, NULL);
    free(path);
    return file;
}

static struct pl_last_run read_file(const struct pl_disk *disk, const char *dir)
{
    struct pl_file *file = open_file(disk, dir, PL_DISK_READ);
    struct pl_last_run run = { 0 };
    uint8_t bytes[FILE_BYTES];

    if (file != NULL && pl_disk_read(disk, file, bytes, sizeof bytes, 0, NULL, NULL) == 0 &&
        (pl_get_le64(bytes) | pl_get_le64(bytes + 8) | pl_get_le64(bytes + 16)) >> TIME_BITS == 0)
        run = (struct pl_last_run){ (int64_t)pl_get_le64(bytes), (int64_t)pl_get_le64(bytes + 8),
                                    (int64_t)pl_get_le64(bytes + 16) };
    pl_disk_close(disk, file);
    return run;
}

static void write_file(const struct pl_disk *disk, const char *dir, const struct pl_last_run *run)
{
    struct pl_file *file = open_file(disk, dir, PL_DISK_WRITE | PL_DISK_CREATE);
    uint8_t bytes[FILE_BYTES];

    pl_put_le64(bytes, (uint64_t)run->trusted_ms);
    pl_put_le64(bytes + 8, (uint64_t)run->slow_since_ms);
    pl_put_le64(bytes + 16, (uint64_t)run->slow_until_ms);
    if (file != NULL)
        (void)pl_disk_write(disk, file, bytes, sizeof bytes, 0, NULL);
    pl_disk_close(disk, file);
}

static int64_t wall_ms(struct pl_trusted_clock *trust)
{
    struct pl_clock view = pl_trusted_clock_view(trust);

    return pl_clock_wall_ms(&view);
}

/* If the clock was slow, all of the apparent downtime may be its correction. So that time does not count for ages. */
struct pl_last_run pl_last_run_load(const struct pl_disk *disk, const char *dir,
                                    struct pl_trusted_clock *trust)
{
    struct pl_last_run run = read_file(disk, dir);
    struct pl_clock_leap leap = { .first_ms = run.slow_since_ms - PL_CLOCK_SETTLE_MS,
                                  .last_ms = run.slow_until_ms + PL_CLOCK_STEP_MS,
                                  .size_ms = wall_ms(trust) - run.slow_until_ms };

    if (run.slow_until_ms != 0 && leap.size_ms > PL_CLOCK_STEP_MS)
        pl_trusted_clock_add_leaps(trust, &(struct pl_clock_leaps){ .count = 1, .each = { leap } });
    pl_trusted_clock_set_last_run(trust, run.trusted_ms);
    return run;
}

void pl_last_run_update(struct pl_last_run *stored, const struct pl_disk *disk, const char *dir,
                        struct pl_trusted_clock *trust, bool is_closing)
{
    int64_t now_ms = wall_ms(trust);

    if (pl_trusted_clock_may_be_slow(trust)) {
        if (!is_closing && llabs(now_ms - stored->slow_until_ms) < SLOW_GRAIN_MS)
            return;
        /* After a jump or a long downtime, the earlier stamps have a leap of their own. */
        if (now_ms < stored->slow_since_ms || now_ms > stored->slow_until_ms + PL_CLOCK_SETTLE_MS)
            stored->slow_since_ms = now_ms;
        stored->slow_until_ms = now_ms;
    } else if (!pl_trusted_clock_is_in_doubt(trust) &&
               (is_closing || stored->slow_until_ms != 0 || now_ms < stored->trusted_ms ||
                now_ms >= stored->trusted_ms + TRUSTED_GRAIN_MS)) {
        *stored = (struct pl_last_run){ .trusted_ms = now_ms };
    } else {
        return;
    }
    write_file(disk, dir, stored);
}
