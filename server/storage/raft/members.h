/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_RAFT_MEMBERS_H
#define PL_STORAGE_RAFT_MEMBERS_H

#include <stdbool.h>
#include <stdint.h>

enum { PL_VOTERS_MAX = 5, PL_LEARNERS_MAX = 4, PL_REMOVED_MAX = 8 };

/**
 * The nodes that have a copy of the log. While voters are replaced there are old ones too, and each decision needs a
 * majority of both (a joint configuration). Nodes have numbers from 1 on.
 */
struct pl_members {
    uint16_t voters[PL_VOTERS_MAX];
    uint16_t old_voters[PL_VOTERS_MAX];
    uint16_t learners[PL_LEARNERS_MAX]; /* follow without a vote */
    /* The last that were removed, oldest first, so that no leader takes them in again. Consensus only carries them. */
    uint16_t removed[PL_REMOVED_MAX];
    uint8_t voter_count, old_voter_count, learner_count, removed_count;
};

/** With a vote or without. */
bool pl_members_has(const struct pl_members *members, uint16_t node);
/** In a joint configuration: in both halves. */
bool pl_members_has_voter(const struct pl_members *members, uint16_t node);
bool pl_members_has_removed(const struct pl_members *members, uint16_t node);
bool pl_members_equal(const struct pl_members *a, const struct pl_members *b);
/** Take it out of the voters and learners. */
void pl_members_drop(struct pl_members *members, uint16_t node);
/** The same, and note it as removed. */
void pl_members_remove(struct pl_members *members, uint16_t node);

#endif
