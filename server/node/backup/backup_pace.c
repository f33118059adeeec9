/* SPDX-License-Identifier: MIT */
#include "node/backup/backup_pace.h"

#include <time.h>

enum {
    /* Sending, verifying and writing a block cost about three times as much as reading it. */
    PAUSE_PER_WORK = 40,
    PAUSE_STEP_NS = 5 * 1000 * 1000,
};

static bool sees_writes(struct pl_backup_pace *pace, struct pl_replica *replica)
{
    struct pl_shard_stats stats = pl_driver_stats(replica->driver);
    bool moved = stats.journal_end != pace->journal_end;

    pace->journal_end = stats.journal_end;
    return moved || stats.inflight_keys > 0;
}

static void pause_for_writers(struct pl_backup_pace *pace, struct pl_replica *replica)
{
    for (uint64_t ns = 0; ns < pace->work_ns * PAUSE_PER_WORK && sees_writes(pace, replica);
         ns += PAUSE_STEP_NS)
        nanosleep(&(struct timespec){ .tv_nsec = PAUSE_STEP_NS }, NULL);
}

/*
 * Writes make the store grow for as long as the snapshot is held. When that has taken a quarter of the
 * free space there are no more pauses, and at three quarters the backup ends, so that writes can go on.
 */
static int give_way(struct pl_backup_pace *pace, struct pl_replica *replica, struct pl_reason *why)
{
    struct pl_store_room room;
    uint64_t grown_bytes;
    int rc = pl_store_room(replica->store, &room);

    if (rc != 0)
        return rc;
    if (pace->first_file_bytes == 0)
        pace->first_file_bytes = room.disk_bytes;
    grown_bytes = room.disk_bytes > pace->first_file_bytes ? room.disk_bytes - pace->first_file_bytes : 0;
    if (grown_bytes > 3 * room.disk_free_bytes)
        return pl_reason_set(
            why, PL_EFULL,
            "the server's disk has no room for both the snapshot and what is written meanwhile: "
            "make room, or try again when less is written");
    if (3 * grown_bytes < room.disk_free_bytes)
        pause_for_writers(pace, replica);
    return 0;
}

static uint64_t processor_ns(void)
{
    struct timespec now;

    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

int pl_backup_pace_begin(struct pl_backup_pace *pace, struct pl_replica *replica, struct pl_reason *why)
{
    int rc = give_way(pace, replica, why);

    pace->start_ns = processor_ns();
    return rc;
}

void pl_backup_pace_end(struct pl_backup_pace *pace)
{
    pace->work_ns = processor_ns() - pace->start_ns;
}
