/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_RAFT_ENTRIES_H
#define PL_STORAGE_RAFT_ENTRIES_H

#include "storage/raft/entry.h"

/**
 * The entries of a group's log that this node has: where each stands in the journal, and the bytes of the newest ones.
 *
 *     journal   C C E1 · C · E2 V C C C E3        C change, E its ENTRY, V a record that is no entry's
 *               └─────┘  └────┘   └──────┘        begin, end
 *
 * An entry about members that comes while a leader's batch gathers stands among that batch's changes, and shares its begin.
 */
struct pl_entries {
    uint64_t first; /* the index of at[0] */
    struct pl_entry {
        uint64_t term;
        uint64_t begin, end; /* positions of its first record, and behind its ENTRY */
        char *bytes;         /* as in entry.h; NULL: the journal has them */
        size_t len;
    } *at;
    size_t count, capacity;
    size_t kept_bytes;
    size_t forgotten; /* so many from the first on have no bytes */

    struct pl_journal_cursor *cursor; /* stands behind the entry `read`, or is NULL */
    uint64_t read;
    struct pl_buf scratch;
};

void pl_entries_deinit(struct pl_entries *entries);

/** The index of the newest; first - 1 when there is none. */
static inline uint64_t pl_entries_last(const struct pl_entries *entries)
{
    return entries->first + entries->count - 1;
}

const struct pl_entry *pl_entries_find(const struct pl_entries *entries, uint64_t index);

/** Make room, so that the next `count` calls of pl_entries_add() cannot fail. PL_ENOMEM. */
int pl_entries_reserve(struct pl_entries *entries, size_t count);

/** The next entry; its bytes, which malloc() gave, are taken over. */
void pl_entries_add(struct pl_entries *entries, const struct pl_entry *entry);

/** Those from `index` on are void. */
void pl_entries_cut(struct pl_entries *entries, uint64_t index);

/** All are void; the next is `first`. */
void pl_entries_restart(struct pl_entries *entries, uint64_t first);

/** Those up to `index` are wanted no longer. */
void pl_entries_trim(struct pl_entries *entries, uint64_t index);

/** Let go of the oldest bytes beyond what is kept, if the journal has them written. */
void pl_entries_forget(struct pl_entries *entries, uint64_t written);

/**
 * The entry's bytes, good until the next call. PL_ENOTFOUND: it is not here, or neither in memory nor written yet. Also what
 * reading the journal can return.
 */
int pl_entries_read(struct pl_entries *entries, struct pl_journal *journal, uint64_t index,
                    struct pl_bytes *out, struct pl_reason *why);

#endif
