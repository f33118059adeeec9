/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_RAFT_GROUP_INTERNAL_H
#define PL_STORAGE_RAFT_GROUP_INTERNAL_H

#include "storage/raft/entries.h"
#include "storage/raft/followers.h"
#include "storage/raft/group.h"

/**
 * What the files of a group share, and nobody else sees:
 *
 *     group.c        the log while it is kept: entries, votes, messages
 *     group_start.c  the log as the journal has it at start
 */

/** What the journal has said so far, at start. */
struct pl_group_reading {
    uint64_t next;    /* the index that the next entry must have; 0: any */
    bool whole;       /* since then no entry can begin before the journal does */
    uint64_t partial; /* the last entry that does; 0: none */
    uint64_t commit;  /* the highest that was told */
    uint64_t term;    /* of the last vote */
    uint16_t vote;
    bool copying;              /* the state was, then or when the log began anew */
    uint64_t promised;         /* in that case */
    struct pl_group_head base; /* where the log begins, if the journal still says so */
    uint64_t base_position;
    struct pl_group_members {
        uint64_t index;
        struct pl_members members;
    } *members; /* what entries say about members, in order */
    uint32_t members_count;
    bool is_salvaged; /* the last checkpoint is PL_JOURNAL_SALVAGED */
};

struct pl_group {
    struct pl_group_options options;
    struct pl_journal *journal;
    struct pl_consensus *consensus; /* NULL: a directory of one node */
    struct pl_entries entries;
    struct pl_group_reading reading;

    /* Changes that no ENTRY has closed yet. */
    uint32_t open_count;
    uint64_t open_begin;     /* position of the first */
    struct pl_buf open;      /* as in entry.h */
    uint32_t open_in_memory; /* so many of them are there: all, or the entry is read from the journal */

    /* The state here is not the log's: it must be copied. */
    bool blank;      /* there is no log yet either */
    bool lacks;      /* the log goes on, and its state was lost */
    bool behind;     /* the state is whole, and the log ends before the leader's begins */
    uint16_t source; /* who leads, as far as is known */
    uint64_t source_term;
    uint64_t base_end; /* the record that begins the log anew, until consensus knows that it is on disk */

    uint64_t
        promised;    /* at start, should the state turn out to be still copied: see pl_consensus_promised() */
    uint64_t stored; /* consensus knows that so many entries are on disk */
    uint64_t vote_end,
        vote_term; /* the last vote: where its record ends; term 0: consensus knows that it is on disk */
    uint64_t lead_term, lead_index; /* 0: this node does not lead */
    struct pl_group_message *messages, **messages_end;
    uint32_t message_count;

    struct pl_followers followers; /* while this node leads */
    uint64_t applied;              /* as the shard has last said */
    bool full, unhealthy, stops;   /* likewise */

    int read_error; /* see pl_group_take_read_error() */
    struct pl_reason read_why;
};

/** Forget changes that are void. */
void pl_group_drop_open(struct pl_group *group);

#endif
