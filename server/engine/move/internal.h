/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_MOVE_INTERNAL_H
#define PL_ENGINE_MOVE_INTERNAL_H

#include "engine/move/mover.h"

/* What the files of this folder share. Functions that return an int return 0 or the failure of the step. */

/** So far the source's log may be ahead of a target. It bounds what is left to copy after the handoff. */
enum { PL_MOVE_LAG_BYTES_MAX = 4 << 20 };

/** Append `change` and the record `next`, which becomes the mover's. Takes `change`. */
int pl_mover_store(struct pl_mover *mover, struct pl_mover_step *step, const struct pl_move *next,
                   struct pl_buf *change, enum pl_journal_use use);

/** The same, and the group owns the move's partition in `epoch` from then on; 0: it does not. */
int pl_mover_store_owner(struct pl_mover *mover, struct pl_mover_step *step, const struct pl_move *next,
                         uint32_t epoch);

/** Delete some of the records of the move's partition. With the last ones, also its counts, and store `next`. */
int pl_mover_wipe(struct pl_mover *mover, struct pl_mover_step *step, const struct pl_move *next);

/** As pl_snapshot_seek(), but the first record of the partition behind `after`, which may be empty. */
int pl_mover_seek(struct pl_snapshot *snapshot, uint16_t partition, const struct pl_key *after,
                  struct pl_bytes *key, struct pl_bytes *value);

/** Append the partition's counts, multiplied by `sign`, as effects. Returns the sum of their bytes. `change` may be NULL. */
uint64_t pl_mover_add_counts(struct pl_counters *counters, uint16_t partition, int sign,
                             struct pl_buf *change);

/** Forget what the target knows of its links. */
void pl_move_target_reset(struct pl_mover *mover);

/** True if `bytes` are an answer that continues where the target stands. `out` has views of them. */
bool pl_move_target_awaits(const struct pl_mover *mover, struct pl_bytes bytes, struct pl_move_answer *out);

int pl_move_source_step(struct pl_mover *mover, struct pl_mover_step *step);
int pl_move_target_step(struct pl_mover *mover, struct pl_mover_step *step);

#endif
