/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_RESCUE_H
#define PL_STORAGE_STORE_RESCUE_H

#include "base/fields.h"
#include "storage/store/checkpoint.h"

/**
 * Copies all that is readable in a damaged store into a new tree, for `perilune backup --salvage`. It changes none of the store's files.
 *
 * The tree is read without LMDB (store_verifier.h), and then the runs are applied, from the oldest to the newest. Where a run is
 * unreadable, each older record that it may have replaced is deleted. So a key has its newest value, or none.
 */
struct pl_rescue {
    const char *folder; /* for the copies, whose names are removed once they are open */
    uint64_t
        run_kinds; /* see pl_store_begin_runs(). All records of these kinds are lost with a list of runs */
    uint8_t item_kind; /* of the records that strays.h collects; 0: none */

    /* Results, which start as zeroes. */
    struct pl_rescue_source *sources; /* the one that was copied last comes first */
    struct pl_reason cause;           /* damage in a store whose losses are accepted, or else in any store */
    struct pl_buf report;             /* lines for the user, from engine/shard/backup/backup_salvage.h */
    struct pl_buf
        orphans; /* from there too: the ids of tables that have items but no definition, each as a u32 */
    struct pl_store *strays; /* see strays.h; may be NULL */
};

/** One store of a rescue. A cluster has several, and the backup takes only some partitions from each. */
struct pl_rescue_source {
    struct pl_rescue_source *next;
    uint32_t number;
    const struct pl_store *copy; /* set by whoever opens the copy again */
    struct pl_buf losses;        /* see pl_rescue_take_loss() */
    struct pl_buf accepted;      /* the parts of the losses that the backup has too, in the same form */
    struct pl_reason cause;      /* the last damage */
    struct pl_buf report;        /* lines that the user gets only if a loss is accepted */
    bool awaits_metadata;        /* see engine/shard/backup/backup_losses.h */
};

void pl_rescue_deinit(struct pl_rescue *rescue);

/** Records of some kinds may be missing from `from` up to `to`, which is excluded. */
struct pl_rescue_loss {
    uint64_t kinds; /* a bit for each */
    struct pl_bytes from, to;
};

/** Take the next one from a view of `losses`. False: none is left. */
bool pl_rescue_take_loss(struct pl_fields *losses, struct pl_rescue_loss *out);

/** True if it may have had a key with this prefix, which includes the kind. */
bool pl_rescue_loss_touches(const struct pl_rescue_loss *loss, struct pl_bytes prefix);
/** The same for any of the `losses`. */
bool pl_rescue_may_lack(const struct pl_buf *losses, struct pl_bytes prefix);
/** True if any of the `losses` overlaps `range`. */
bool pl_rescue_may_lack_any(const struct pl_buf *losses, struct pl_rescue_loss range);

/** The records of these kinds are complete again. */
void pl_rescue_regain(struct pl_rescue_source *source, uint64_t kinds);

/** The backup takes `range` from this source, with whatever is lost there. PL_ENOMEM. */
int pl_rescue_accept(struct pl_rescue *rescue, struct pl_rescue_source *source, struct pl_rescue_loss range);
/** True if any loss was accepted. */
bool pl_rescue_has_losses(const struct pl_rescue *rescue);

/** The journal at `path` cannot complete a partial checkpoint, so any record may be missing or old. PL_ENOMEM. */
int pl_rescue_lose_journal(struct pl_rescue_source *source, const char *path);

/** NULL: `rescue` is NULL, or has not made this copy. */
struct pl_rescue_source *pl_rescue_find_source(const struct pl_rescue *rescue, const struct pl_store *copy);

/**
 * Copy the store at `path`, as of the checkpoint `facts`, into the empty store `to`, and add it to the sources. Failures are
 * those of opening the file, and of pl_txn_commit().
 */
int pl_rescue_copy(struct pl_rescue *rescue, const char *path, const struct pl_checkpoint_facts *facts,
                   const struct pl_store_run_options *options, struct pl_store *to, struct pl_reason *why);

#endif
