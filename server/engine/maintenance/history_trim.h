/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_MAINTENANCE_HISTORY_TRIM_H
#define PL_ENGINE_MAINTENANCE_HISTORY_TRIM_H

#include "engine/execute/writer.h"

/**
 * Deletes the records of histories (engine/records/history.h) that no restore can need. Only the meta group looks at its clock: it
 * moves each history's start in the catalog, and deletes expired system backups. All groups trim up to that start, so a time
 * that the catalog accepts is never trimmed. A history that a restore reads is not trimmed.
 */
struct pl_history_trim {
    bool is_due;         /* set it when the catalog or the group's partitions may have changed */
    uint32_t history_id; /* where the round is; 0: there is none */
    uint32_t partition;
};

/** 1: there is more to do. 0: nothing for now. The view must be renewed, and the previous step applied. */
int pl_history_trim_step(struct pl_history_trim *trim, struct pl_writer *writer);

#endif
