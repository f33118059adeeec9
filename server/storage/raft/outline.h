/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_RAFT_OUTLINE_H
#define PL_STORAGE_RAFT_OUTLINE_H

#include "storage/raft/consensus.h"

/**
 * A log as consensus sees it: no bytes, only which term each entry is of, and which entries are about members. Terms
 * never fall, so that entries of one term are a run:
 *
 *     base                     last
 *      12 │ 13 14 15 │ 16 │ 17 18        term_run { first 13, term 3 } { 16, 5 } { 17, 6 }
 */
struct pl_outline {
    uint64_t base_index, base_term; /* the log begins after this entry */
    uint64_t last;
    struct pl_term_run {
        uint64_t first, term;
    } *runs;
    struct pl_configuration {
        uint64_t index;
        struct pl_members members;
    } *configurations; /* the first is the one as of the base */
    uint32_t run_count, run_capacity, configuration_count, configuration_capacity;
};

/** PL_ENOMEM. */
int pl_outline_init(struct pl_outline *outline, uint64_t base_index, uint64_t base_term,
                    const struct pl_members *members);
void pl_outline_deinit(struct pl_outline *outline);

/** Make room for one pl_outline_extend(). PL_ENOMEM. */
int pl_outline_reserve(struct pl_outline *outline);
/** Entries up to `last`, all of `term`. `members` is NULL, or what the last of them says. */
void pl_outline_extend(struct pl_outline *outline, uint64_t last, uint64_t term,
                       const struct pl_members *members);
/** Entries from `first` on are void. */
void pl_outline_cut(struct pl_outline *outline, uint64_t first);
/** The log begins after `index`, which it has. */
void pl_outline_trim(struct pl_outline *outline, uint64_t index);
/** The log is empty, and begins after `index`. */
void pl_outline_restart(struct pl_outline *outline, uint64_t index, uint64_t term,
                        const struct pl_members *members);

/** From the base to the last. */
uint64_t pl_outline_term(const struct pl_outline *outline, uint64_t index);
/** The last entry of a term that is not above `term`, up to `index`. At least the base. */
uint64_t pl_outline_last_of(const struct pl_outline *outline, uint64_t index, uint64_t term);
/** As of an entry from the base on; and where that was said. */
const struct pl_configuration *pl_outline_configuration(const struct pl_outline *outline, uint64_t index);

#endif
