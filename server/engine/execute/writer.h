/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_WRITER_H
#define PL_ENGINE_EXECUTE_WRITER_H

#include "base/trusted_clock.h"
#include "engine/execute/evaluate.h"
#include "storage/journal/journal.h"

struct pl_catalog;
struct pl_counters;
struct pl_lock_table;

/**
 * What a leader lends to work that makes its own changes, such as a backfill or expiry. That work knows nothing of
 * batches, the log or leadership. A writer is valid for one call, on the shard's thread.
 */
struct pl_writer {
    const struct pl_write_view *view; /* the applied state, under the writes in flight */
    struct pl_evaluator *evaluator;   /* reads through `view` */
    const struct pl_catalog *catalog; /* as of the newest change; `change_catalog` updates it */
    struct pl_script *script;         /* NULL: there are no modules */
    struct pl_counters *counters;     /* of what is applied */
    const struct pl_clock *clock;
    struct pl_trusted_clock *trust; /* of which `clock` is the view; NULL: that is always believed */
    uint32_t partition_count;
    const uint32_t *epochs; /* by partition, as in engine/records/ownership.h; NULL: the group owns all */
    bool
        shares_catalog; /* with other groups, so a backfill or cleanup is not over when this group has done its part */
    bool copies_catalog;               /* from the meta group, so it must not change it */
    const struct pl_lock_table *locks; /* NULL: no transaction across groups holds any */
    bool is_full;                      /* the store must not grow */
    bool is_damaged;                   /* the store has met damage */
    uint64_t run_kinds;                /* a bit for each kind of key that this store keeps in sorted runs */
    uint64_t last_batch;               /* the batch with this writer's last change; 0: it has made none */

    /** Call this before reading `view`. PL_ENOMEM, PL_EIO. */
    int (*renew_view)(struct pl_writer *writer);
    /** Add a change to the log. `change` is copied. A failure changes nothing. */
    int (*append)(struct pl_writer *writer, uint16_t partition, struct pl_bytes change,
                  enum pl_journal_use use);
    /**
     * Replace the catalog by its modified copy `next`, and append `change`, which must not make the store larger.
     * `rc` is the result of modifying the copy; unless it is 0, it is only returned. Always takes `next` and `change`.
     */
    int (*change_catalog)(struct pl_writer *writer, int rc, struct pl_catalog *next, struct pl_buf *change);
    /** pl_schema_stop_fill(), which replaces the catalog's tables. A group that copies the catalog only asks for it, as above. */
    int (*stop_fill)(struct pl_writer *writer, uint32_t fill_id);
    /**
     * Begin a transaction that deletes the expired item with `keys`, whose evaluation has returned PL_ELOCKED. If that commits, it
     * adds 1 to `*count`, which must last as long as the shard. PL_EOVERLOAD: too many are under way. PL_ENOMEM, PL_ECORRUPT.
     */
    int (*expire_later)(struct pl_writer *writer, const struct pl_table *table, struct pl_item keys,
                        uint64_t *count);
    /** Let a backfill's next step, and the report of its end, wait until all index entries that are queued now have arrived. */
    void (*await_queues)(struct pl_writer *writer);
    void *state;
};

static inline bool pl_writer_owns(const struct pl_writer *writer, uint32_t partition)
{
    return writer->epochs == NULL || writer->epochs[partition] != 0;
}

#endif
