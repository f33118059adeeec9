/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_MAINTENANCE_FINISHED_H
#define PL_ENGINE_MAINTENANCE_FINISHED_H

#include "engine/catalog/catalog.h"

/**
 * With several groups: the backfills and cleanups of which this group has done its part. They stay in the catalog until all
 * groups have. The list is only in memory, so a new leader looks again. Zeroes are an empty one.
 */
struct pl_finished {
    struct pl_finished_work {
        uint32_t id;
        bool is_backfill;
    } *each;
    uint32_t count;
};

/** Leaves zeroes. */
void pl_finished_deinit(struct pl_finished *finished);

/** PL_ENOMEM. */
int pl_finished_add(struct pl_finished *finished, uint32_t id, bool is_backfill);
bool pl_finished_has(const struct pl_finished *finished, uint32_t id, bool is_backfill);

/** How many backfills and cleanups of the catalog are not in the list. */
uint32_t pl_finished_count_missing(const struct pl_finished *finished, const struct pl_catalog *catalog);

/** End those of the catalog that are in the list, and append the effects. Fails as the changes in catalog.h. */
int pl_finished_conclude(const struct pl_finished *finished, struct pl_catalog *catalog,
                         struct pl_buf *change);

#endif
