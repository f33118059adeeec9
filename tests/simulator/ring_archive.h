/* SPDX-License-Identifier: MIT */
#ifndef PL_TESTS_SIMULATOR_RING_ARCHIVE_H
#define PL_TESTS_SIMULATOR_RING_ARCHIVE_H

#include "ring.h"

#include "engine/shard/archive/archive.h"

/** An archiver that makes one request at a time (ring_archive.c), and restores from what it has collected (ring_restore.c). */
enum { RING_SKEW_MS_MAX = 400, RING_SAMPLE_MS = 50, RING_SAMPLES_MAX = 2048 };

/** A base, and the log that goes with it. */
struct ring_window {
    struct ring_window *older;
    struct pl_buf pages, log;    /* chunks, each behind its length */
    int64_t from_ms, through_ms; /* what must be restorable */
};

struct ring_archive {
    const char *folder;
    struct pl_archive_call call;
    enum ring_archive_step {
        RING_ARCHIVE_LIST, /* these three make a base */
        RING_ARCHIVE_START,
        RING_ARCHIVE_PAGE,
        RING_ARCHIVE_LOG, /* and these a round */
        RING_ARCHIVE_INFO,
        RING_ARCHIVE_DONE,
    } step;
    uint16_t group; /* that it is at */
    uint64_t due_ms, number;
    uint32_t pause_ms, chunk_bytes;
    bool is_continued; /* the log goes on across the base that is being made */
    struct ring_archived {
        bool is_listed, has_cursor, is_read;
        struct pl_archive_cursor cursor;
        int64_t through_ms;
    } groups[RING_GROUPS_MAX];

    struct ring_window *window; /* the newest */

    /* What was true at the beginning of each RING_SAMPLE_MS. */
    struct ring_sample {
        int16_t versions[RING_REGISTERS];
        uint16_t request_count;
    } samples[RING_SAMPLES_MAX];
};

/** Call this before the machines start. It gives them different clocks. `folder` must last. */
void ring_archive_begin(struct ring *ring, const char *folder);
void ring_archive_pass_ms(struct ring *ring);
/** True once it can restore the present of a moment ago. */
bool ring_archive_has_reached(const struct ring *ring, uint64_t now_ms);
/** When nothing is under way any more: check restores, unless the run has failed, and free it. */
void ring_archive_end(struct ring *ring);

/** Restore some of its times. */
void ring_restore_check(struct ring *ring, const struct ring_window *window);

#endif
