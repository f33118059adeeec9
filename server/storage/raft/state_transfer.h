/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_RAFT_STATE_TRANSFER_H
#define PL_STORAGE_RAFT_STATE_TRANSFER_H

#include "storage/raft/consensus.h"
#include "storage/store/state.h"

/**
 * Copying a state to a node that lacks it: a newcomer, or a member whose log ends before the leader's begins.
 *
 *     newcomer   heads? ─┐          ┌─▸ log after A ─────────────── goes into its journal, as to any follower ────┐
 *     leader             └▸ as of A ┘   page 1 at 104   page 2 at 131   last page at 170                           │
 *     newcomer                          └─────────────── into its store ─────┘         entries from A on ─▸ 170: whole
 *
 * The heads are what partitions count: numbers of changes, items, bytes. All other effects of the log are absolute, so
 * repeating entries over records that are newer ends right. Counts are not, therefore the heads are as of A.
 *
 * The newcomer asks for each page, so the other side remembers nothing of a copy. After a crash or a failover it goes on after
 * its last page, at whichever leader there is: their states are equal.
 *
 *     request   0 kind u8   1 `asks_if_idle` u8   2 zero, 2 bytes   4 bytes wanted u32   8 key after which the page begins
 *     answer    0 kind u8   1 `last`, plus 2 for `is_idle`, u8   2 length u16 of `front`   4 partitions u32   8 term u64   16 index u64
 *               24 of heads the term of that entry, of a page `oldest`, u64   32 front ▸ records
 *     front     of heads the members (entry.h), of a page the key that was asked for
 *     record    0 length u16 of the key   2 length u32 of the value   6 key ▸ value
 */
enum pl_state_transfer_kind { PL_STATE_TRANSFER_HEADS = 1, PL_STATE_TRANSFER_PAGE = 2 };

struct pl_state_transfer_request {
    enum pl_state_transfer_kind kind;
    bool asks_if_idle; /* 0.7.0 ignores this, and would take `is_idle` for `last` */
    uint32_t bytes;
    struct pl_bytes after;
};

struct pl_state_transfer_answer {
    enum pl_state_transfer_kind kind;
    bool last;    /* no record follows this page's */
    bool is_idle; /* its sender has no clients */
    uint32_t partition_count;
    uint64_t term;              /* in which its sender leads */
    uint64_t index, index_term; /* heads are as of this entry; a page has nothing that is newer */
    uint64_t oldest;            /* a page has all entries up to this one. Older releases send 0 */
    struct pl_bytes front, records;
};

/** Records that are each node's own, and never copied. */
typedef bool (*pl_state_transfer_own_fn)(struct pl_bytes key);

/** Failures show in pl_buf_status(). */
void pl_state_transfer_write_request(struct pl_buf *out, const struct pl_state_transfer_request *request);
/** All but the records, which are to be appended. */
void pl_state_transfer_write_answer(struct pl_buf *out, const struct pl_state_transfer_answer *answer);
void pl_state_transfer_add_record(struct pl_buf *out, struct pl_bytes key, struct pl_bytes value);

/** Views into `bytes`. False: it is none. */
bool pl_state_transfer_read_request(struct pl_bytes bytes, struct pl_state_transfer_request *out);
bool pl_state_transfer_read_answer(struct pl_bytes bytes, struct pl_state_transfer_answer *out);
/** 1; 0: there is no other; PL_ECORRUPT. */
int pl_state_transfer_take_record(struct pl_bytes *records, struct pl_bytes *key, struct pl_bytes *value);

/**
 * Answer a request for a page. Any thread, with a snapshot of its own, which is renewed and given back here, so that no copy
 * keeps old pages of the store. `oldest` was applied before this call. The newest entry that the snapshot may have seen is only
 * known afterwards, on the shard's thread: pl_state_transfer_stamp().
 */
int pl_state_transfer_read_page(struct pl_snapshot *snapshot, const struct pl_state_transfer_request *request,
                                uint64_t oldest, pl_state_transfer_own_fn is_own, struct pl_buf *out);
void pl_state_transfer_stamp(struct pl_buf *answer, uint32_t partition_count, uint64_t term, uint64_t index);

/** Set `is_idle` in an answer, if its request has asked for that. */
void pl_state_transfer_mark_idle(struct pl_buf *answer, struct pl_bytes request);

/** How far a copy has come. It is kept in the state that it fills. */
struct pl_state_transfer {
    bool under_way; /* the state is not whole: it may show a part of a transaction, or less */
    bool has_heads;
    bool has_pages;       /* all of them */
    uint64_t whole_at;    /* the newest entry that any page may show */
    struct pl_buf after;  /* the last key that was copied; empty: none */
    uint64_t taken_bytes; /* since this process began with it; not kept */
    uint64_t asked_term;  /* of the leader that was asked last; not kept */
};

/**
 * So many bytes are worth a checkpoint, and no more are taken while one is written. What has none is copied again after a
 * crash: a few MiB, or an eighth of what came since the last start.
 */
size_t pl_state_transfer_checkpoint_bytes(const struct pl_state_transfer *copy);

/** Does it go on where the copy stands, with keys that grow? */
bool pl_state_transfer_is_page(const struct pl_state_transfer *copy,
                               const struct pl_state_transfer_answer *page, pl_state_transfer_own_fn is_own);

/**
 * Put a page into `state`: between the last key and the page's end, that has the page's records afterwards and no others.
 * Where there is much to delete, only a part is done, and the next page begins there. PL_ENOMEM: ask
 * for it again. PL_ECORRUPT: what was there is damaged.
 */
int pl_state_transfer_put_page(struct pl_state_transfer *copy, struct pl_state *state,
                               struct pl_snapshot *snapshot, const struct pl_state_transfer_answer *page,
                               pl_state_transfer_own_fn is_own);

#endif
