/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_RAFT_ENTRY_H
#define PL_STORAGE_RAFT_ENTRY_H

#include "storage/journal/journal.h"
#include "storage/raft/consensus.h"

/**
 * An entry of a group's log: the changes of one batch, in order, and an ENTRY record that closes them. In the journal they
 * are records like any other; in memory, and on their way to another node, they stand one behind the other:
 *
 *     record   0 length u32 of the payload   4 kind u8   5 zero u8   6 partition u16   8 index u64   16 term u64   24 payload
 *
 *     ENTRY    0 type u8   1 zero, 3 bytes   4 changes u32   8 commit u64   16 members, when it is about them
 *     VOTE     0 promised u64, while the state is copied: see pl_consensus_promised()
 *     BASE     members; none: this node waits for a copy of its cluster's state
 *     members  voters u8, old voters u8, learners u8, and their nodes in this order, u16 each; if nodes were removed,
 *              their number u8, and they
 */
enum pl_entry_type {
    PL_ENTRY_BATCH = 1,
    PL_ENTRY_NOTHING = 2, /* begins a leader's term */
    PL_ENTRY_MEMBERS = 3,
};

enum {
    PL_VOTE_PAYLOAD_MAX = 8,
    PL_MEMBERS_BYTES_MAX = 4 + 2 * (2 * PL_VOTERS_MAX + PL_LEARNERS_MAX + PL_REMOVED_MAX),
    PL_ENTRY_PAYLOAD_MAX = 16 + PL_MEMBERS_BYTES_MAX,
};

struct pl_entry_end {
    enum pl_entry_type type;
    uint32_t change_count;
    uint64_t commit; /* known when it was written */
    struct pl_members members;
};

/** There are voters, and in each list a node stands once: twice, it would count twice. */
bool pl_members_valid(const struct pl_members *members);

/** Both return the bytes written, at most PL_MEMBERS_BYTES_MAX and PL_ENTRY_PAYLOAD_MAX. */
size_t pl_members_encode(const struct pl_members *members, uint8_t *to);
size_t pl_entry_end_encode(const struct pl_entry_end *end, uint8_t *to);

/** False: they are none. */
bool pl_members_decode(struct pl_bytes bytes, struct pl_members *out);
bool pl_entry_end_decode(struct pl_bytes payload, struct pl_entry_end *out);

/** Append a record. Failures show in pl_buf_status(). */
void pl_entry_add_record(struct pl_buf *entry, const struct pl_journal_record *record);

/** The next record, its payload a view. 1; 0: there is none; PL_ECORRUPT. */
int pl_entry_take_record(struct pl_bytes *entry, struct pl_journal_record *out);

struct pl_entry_view {
    struct pl_bytes bytes;
    struct pl_entry_end end;
    uint64_t room; /* that its records take in a journal */
};

/** Take the entry at the front of `in`: changes, and an ENTRY that closes all of them, of this index and term. PL_ECORRUPT. */
int pl_entry_take(struct pl_bytes *in, uint64_t index, uint64_t term, struct pl_entry_view *out);

#endif
