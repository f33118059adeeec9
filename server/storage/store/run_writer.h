/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_RUN_WRITER_H
#define PL_STORAGE_STORE_RUN_WRITER_H

#include "storage/store/piece_writer.h"
#include "storage/store/runs.h"

/** Puts records into new pieces, for a flush or for one step of a merge. Failures are those of piece_writer.h. */
struct pl_run_writer {
    struct pl_runs *runs;
    uint64_t piece_bytes;
    uint32_t older;  /* the first of the current list's runs that are older than these records */
    bool takes_tree; /* so nothing is older */

    struct pl_piece_writer *piece; /* NULL: none is begun */
    struct pl_run finished;

    /* The sample of what small records hide. */
    uint64_t span, span_count; /* of the last one, and how many that span has had */
    uint64_t sampled_bytes;
};

/** Deletes the pieces that no list has taken. */
void pl_run_writer_deinit(struct pl_run_writer *writer);

/** Keys must grow. A discarded record is left out, and so is a tombstone if nothing older may have its key. */
int pl_run_writer_add(struct pl_run_writer *writer, const struct pl_run_record *record,
                      struct pl_reason *why);

/** Finish the last piece. */
int pl_run_writer_finish(struct pl_run_writer *writer, struct pl_reason *why);

/** Finish the last piece, and move all to the end of `run`. */
int pl_run_writer_move_to(struct pl_run_writer *writer, struct pl_run *run, struct pl_reason *why);

/** The end of a flush: commit the records as the newest run, together with `txn`. This takes `txn`, which may be NULL. */
int pl_run_writer_commit(struct pl_run_writer *writer, struct pl_txn *txn, struct pl_reason *why);

#endif
