/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_RAFT_RECEIPTS_H
#define PL_STORAGE_RAFT_RECEIPTS_H

#include "storage/raft/consensus.h"

/**
 * Which committed entries each member has acknowledged to this one as its leader. A committed entry is never cut, so a member
 * that later starts with a shorter log is an old copy of its directory. Receipts outlast the lead, because a leader whose only
 * follower was put back loses its majority.
 *
 * A granted APPEND_REPLY names its sender's run in `index_term`. Older releases send 0 there, and get no receipt.
 */

/** A member's high-water mark: in this run it had the log up to `entry`, committed and on disk. No later run may begin with less. */
struct pl_mark {
    uint64_t run, entry;
};

/** True if a run that began with the log up to `start_entry` lacks entries. */
static inline bool pl_mark_rejects(struct pl_mark mark, uint64_t run, uint64_t start_entry)
{
    return mark.run != run && start_entry < mark.entry;
}

static inline void pl_mark_raise(struct pl_mark *mark, struct pl_mark to)
{
    if (to.entry > mark->entry)
        *mark = to;
}

struct pl_receipt {
    uint16_t member; /* 0: this one is unused */
    struct pl_mark mark;
};

/** Zeroes are none. */
struct pl_receipts {
    struct pl_receipt each[PL_CONSENSUS_PEERS_MAX];
    struct pl_receipt_pending {
        uint64_t term;
        struct pl_mark stored; /* may not be committed */
    } pending[PL_CONSENSUS_PEERS_MAX];
};

/** Note a message to the leader of `lead_term`. All but acknowledgements in that term are ignored. */
void pl_receipts_hear(struct pl_receipts *receipts, uint64_t lead_term,
                      const struct pl_consensus_message *message);

/** This member leads in `lead_term`, and has committed the log up to `commit`. */
void pl_receipts_commit(struct pl_receipts *receipts, uint64_t lead_term, uint64_t commit);

#endif
