/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_SPACE_CENSUS_H
#define PL_NODE_SPACE_CENSUS_H

#include "model/tables.h"
#include "storage/store/state.h"

/**
 * A *census* goes over all keyspaces of a replica, and adds the disk space of each (storage/store/footprint.h) to a
 * part of its table. It advances one span at a time, and each step may use another snapshot.
 *
 * One leaf can point to 40 MB of long values, so a sample of the leaves can miss most of a table, or count it several times.
 * The tree knows the total size of those values. A census that does not explain it begins again, with a larger sample.
 */
enum pl_space_part {
    /* Of a table. */
    PL_SPACE_ITEMS,
    PL_SPACE_INDEXES,
    PL_SPACE_STREAM,
    PL_SPACE_BACKLOG,
    PL_SPACE_DEAD_LETTERS,
    PL_SPACE_HISTORY,
    /* Only of a whole replica. */
    PL_SPACE_BACKUPS,
    PL_SPACE_OTHER,
    PL_SPACE_JOURNAL,
    PL_SPACE_FREE,
    PL_SPACE_PART_COUNT,
    PL_SPACE_TABLE_PART_COUNT = PL_SPACE_BACKUPS,
};

struct pl_table_space {
    uint32_t id;
    double bytes[PL_SPACE_TABLE_PART_COUNT];
};

struct pl_space_census {
    /* The result. The journal and the free space are left at 0. */
    double bytes[PL_SPACE_PART_COUNT];
    double recent_bytes;         /* of those, what only the journal has */
    struct pl_table_space *rows; /* one for each of `tables`, in their order */
    struct pl_tables *tables;

    struct pl_buf keyspaces;
    uint64_t span; /* the next one */
    uint64_t sample_size;
    double overflow_bytes, overflow_variance; /* the sums of the footprints */
    double first_overflow_bytes;              /* the exact total at the first step */
};

/** Takes the reference to `tables`. Call pl_space_census_deinit() after a failure too. PL_ENOMEM. */
int pl_space_census_init(struct pl_space_census *census, struct pl_tables *tables);
void pl_space_census_deinit(struct pl_space_census *census);

bool pl_space_census_is_done(const struct pl_space_census *census);

/** Measure the next span. Fails as pl_snapshot_footprint() does, and has then counted nothing. */
int pl_space_census_step(struct pl_space_census *census, struct pl_snapshot *snapshot);

#endif
