/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_TRIAL_H
#define PL_ENGINE_EXECUTE_TRIAL_H

#include "engine/execute/migrate.h"

/**
 * Tries a table's next definition on a sample of its items, for RELOAD CHECK. Nothing is stored.
 *
 *     stored item ─▸ unfinished migrations ─▸ indexes, declared types ─▸ findings
 */
struct pl_trial_finding {
    uint32_t items;
    struct pl_reason error; /* of the first */
};

struct pl_index_trial {
    bool is_tried;    /* it is new or changed, or the items change */
    uint32_t indexed; /* items with an entry */
    struct pl_trial_finding
        left_out; /* the index cannot take the item, or misses an entry through a likely mistake */
    struct pl_trial_finding dropped; /* the item has an entry now, and would have none */
    struct pl_trial_finding refuse_updates;
    struct pl_trial_finding duplicates; /* an earlier item of the sample has its value in a unique index */
    bool pauses_unique; /* the index keeps the counts of its values, but an item gets another value */
    struct pl_trial_value *values; /* private: those of the sample so far */
};

struct pl_type_trial {
    bool is_tried;
    struct pl_trial_finding wrong_type, missing;
};

struct pl_trial {
    const struct pl_table *before, *after;
    struct pl_migration_trial migration;
    uint32_t tried;
    struct pl_trial_finding new_errors; /* a `project` fails, and the one that it replaces did not */
    struct pl_index_trial *indexes;     /* for each index of `after` */
    struct pl_type_trial *types;        /* for each of its declared attributes */

    /* Private. */
    const struct pl_writer *writer;
    struct pl_table_script *old_module, *new_module;
    struct pl_arena arena, scratch;
};

/** Returns 1 if there is something to try, and otherwise 0 or PL_ENOMEM. The tables are borrowed. Always deinit the trial. */
int pl_trial_init(struct pl_trial *trial, const struct pl_table *before, const struct pl_table *after);
void pl_trial_deinit(struct pl_trial *trial);

/** `writer` has the modules in force, and `script` the new ones, which must define the table. PL_ENOMEM, PL_EIO, PL_ECORRUPT. */
int pl_trial_run(struct pl_trial *trial, struct pl_writer writer, struct pl_script *script);

#endif
