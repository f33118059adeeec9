/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_INDEX_PREVIEW_H
#define PL_ENGINE_EXECUTE_INDEX_PREVIEW_H

#include "engine/execute/writer.h"
#include "model/tables.h"

/** Asks the shard for the entries that items would have in an index. Only the shard may call a `project` function. */
struct pl_index_preview {
    uint32_t table_id, index_id;
    struct pl_bytes text_index;  /* the name of one, instead of `index_id`. Then only `is_rekeyed` is set */
    const struct pl_item *items; /* they need not be stored, and may belong to other groups */
    uint32_t item_count;
    /** Called on the shard's thread for each entry, which is good during the call. A failure ends the preview. */
    int (*take)(void *state, struct pl_item entry, struct pl_item item);
    void *state;
    /*
     * Without `take`, `items` are stored entries of the index, whose items this group owns. The shard checks as many as it can in one
     * slice (migrate.h), and stops at the first one that the unfinished migrations may change.
     */
    uint32_t unchanged_count; /* out */
    bool has_found_change;    /* out */
    bool is_rekeyed;          /* out: an unfinished migration was seen to change this index's keys */
};

/**
 * An item that the index cannot take has no entries. PL_EOVERLOAD: the index or its module is gone.
 * PL_ENOMEM, and the failures of `take`.
 */
int pl_index_preview_run(struct pl_writer *writer, const struct pl_tables *tables,
                         struct pl_index_preview *preview);

#endif
