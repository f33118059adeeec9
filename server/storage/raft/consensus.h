/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_RAFT_CONSENSUS_H
#define PL_STORAGE_RAFT_CONSENSUS_H

#include "base/clock.h"
#include "base/error.h"
#include "storage/raft/members.h"

/**
 * Raft for one group: who leads, and which entries of its log are committed.
 *
 * It only decides. An event goes in: a message, a tick, a finished write. Out comes a `struct pl_consensus_step`: what to
 * store, and what to send. It has no clock, disk or socket of its own. It knows entries by index and term only; the
 * caller keeps their bytes. Not thread-safe: one thread owns it.
 *
 *     tick, receive, append, stored ──▸ consensus ──▸ step: vote, cut, entries, messages
 *                     ▴                                          │
 *                     └───────────── when it is on disk ◂────────┘
 *
 * What the caller owes:
 *
 *  - It carries out each step in order: `copied` or `cut`, then the entries, then the vote, all through one queue to the disk.
 *  - Messages of a step leave only when every vote that was to be stored so far is on disk.
 *  - pl_consensus_stored() and pl_consensus_vote_stored() are called when that is so, in the same order, and not for
 *    entries that a later step has cut or replaced by a copy.
 *  - `now_ns` is read when the event has happened, and never goes back. With an older time, this node would give up too early
 *    the leader that it hears, and that may count on it (rule 6 of consensus.c).
 *  - Messages may be lost, late, doubled and out of order.
 */
struct pl_consensus;

enum {
    PL_CONSENSUS_PEERS_MAX = 2 * PL_VOTERS_MAX + PL_LEARNERS_MAX,
    PL_CONSENSUS_MESSAGES_MAX = 2 * PL_CONSENSUS_PEERS_MAX,
    PL_CONSENSUS_BACKOFF_MS_MAX = 10000, /* the most extra time that an election gets for slow disks */
};

enum pl_consensus_kind {
    PL_CONSENSUS_VOTE,
    PL_CONSENSUS_VOTE_REPLY,
    PL_CONSENSUS_APPEND, /* with no entry it is a heartbeat */
    PL_CONSENSUS_APPEND_REPLY,
    PL_CONSENSUS_STAND, /* the leader hands over: stand for election now */
    PL_CONSENSUS_COPY, /* the log here begins after `index`: the receiver needs a copy of the state as of then */
};

struct pl_consensus_message {
    enum pl_consensus_kind kind;
    uint16_t from, to;
    uint64_t term;
    uint64_t index,
        index_term; /* VOTE: the last entry. APPEND: the entry before its own. COPY: the last entry copied */
    /* APPEND: its entries are index + 1 to last, all of one term. APPEND_REPLY that `index` is not there: the last entry that
     * may be the leader's, and its term. */
    uint64_t last, entry_term;
    uint64_t commit;   /* APPEND and its reply: what the sender knows to be committed */
    uint64_t stored;   /* APPEND_REPLY: up to here the log is on disk, and the leader's. APPEND: rule 11 */
    uint64_t clock_ns; /* APPEND: the leader's, or a ticket if that is higher. APPEND_REPLY: given back */
    bool trial;        /* VOTE and its reply: would you vote for me? Nothing is promised */
    bool transfer;     /* VOTE: the leader has asked for this election */
    bool granted;      /* VOTE_REPLY: the vote. APPEND_REPLY: `index` is there */
    bool copying;     /* APPEND_REPLY: what the entries change is still being copied: they do not count yet */
    bool has_members; /* APPEND: its last entry is about members. COPY: always */
    struct pl_members members;
};

/** What to do. Valid until the next call. */
struct pl_consensus_step {
    bool store_vote; /* pl_consensus_term() and pl_consensus_vote() */
    uint64_t cut;    /* entries from here on are void; 0: none */
    /** Entries to write, of `term`; 0: none. `received` ones are those of the message, others are the group's own. */
    uint64_t first, last, term;
    bool received;
    bool has_members; /* the last of them is about members; without it, one of the group's own is a no-op */
    struct pl_members members;
    bool copied; /* the log begins anew, after the message's `index`, with the state that came along */
    uint32_t message_count;
    struct pl_consensus_message messages[PL_CONSENSUS_MESSAGES_MAX];
};

enum pl_consensus_role { PL_CONSENSUS_FOLLOWER, PL_CONSENSUS_CANDIDATE, PL_CONSENSUS_LEADER };

struct pl_consensus_options {
    uint16_t node;
    uint32_t heartbeat_ms; /* 0: 50 */
    /** How long a node refuses to vote after hearing a leader; 0: 300. Leaders of 0.6.0 rely on this time. */
    uint32_t election_ms;
    /**
     * An election starts after one to two times this long without a leader. Raised to `election_ms` if it is less.
     * Safety does not depend on it, so nodes may differ.
     */
    uint32_t timeout_ms;
    uint32_t entries_in_flight; /* on their way to one member; 0: 1024 */
    struct pl_random random;

    /* What was stored. A new log begins after index 0 and term 0, with the founder as its only voter. */
    uint64_t term;
    uint16_t vote;
    uint64_t base_index, base_term;
    struct pl_members base_members;
    uint64_t commit; /* known to be committed; at least base_index */
};

/** PL_ENOMEM. What the log has after its base is told by pl_consensus_restore(), before anything else. */
int pl_consensus_new(const struct pl_consensus_options *options, uint64_t now_ns, struct pl_consensus **out);
void pl_consensus_free(struct pl_consensus *c);

/** At start: the next entry on disk. `members` is NULL, or what it says of them. PL_ENOMEM. */
int pl_consensus_restore(struct pl_consensus *c, uint64_t term, const struct pl_members *members);

/* Events. Each fills `step` from scratch. */

/** Every 10 ms or so, but see pl_consensus_due_ns(). Messages that wait are received first. */
void pl_consensus_tick(struct pl_consensus *c, uint64_t now_ns, struct pl_consensus_step *step);
void pl_consensus_receive(struct pl_consensus *c, uint64_t now_ns, const struct pl_consensus_message *message,
                          struct pl_consensus_step *step);

/** A leader's next entry: its index, and it is in `step` too. 0: this node does not lead, hands over, or has no memory. */
uint64_t pl_consensus_append(struct pl_consensus *c, uint64_t now_ns, struct pl_consensus_step *step);

/** The entry `index` of `term` is on disk, and so are all before it. */
void pl_consensus_stored(struct pl_consensus *c, uint64_t now_ns, uint64_t index, uint64_t term,
                         struct pl_consensus_step *step);
/** There was no room for all entries of a message to `node`: `last` is the last that it has. The rest follows when that is answered. */
void pl_consensus_shortened(struct pl_consensus *c, uint16_t node, uint64_t last);
/** The vote of `term` is on disk. */
void pl_consensus_vote_stored(struct pl_consensus *c, uint64_t now_ns, uint64_t term,
                              struct pl_consensus_step *step);

/**
 * Replace the members: `to` has no old voters. Done when a configuration without old voters is committed. A leader that is
 * not in it leads no longer then; whoever wants no pause hands over the lead first. False: this node does not lead, hands over,
 * has committed nothing in its term yet or has no memory, or the last change is not through.
 */
bool pl_consensus_change(struct pl_consensus *c, uint64_t now_ns, const struct pl_members *to,
                         struct pl_consensus_step *step);

/** Hand the lead over to a voter. False: this node does not lead, or `node` is no voter. */
bool pl_consensus_give(struct pl_consensus *c, uint64_t now_ns, uint16_t node,
                       struct pl_consensus_step *step);
/** End a handover to `node`, unless it has been told to stand already. */
void pl_consensus_withdraw(struct pl_consensus *c, uint16_t node);

/**
 * While this is set in a group of three voters, only the follower that answers first gets each entry at once. The other gets
 * them at the first entry or tick after 10 ms, and so syncs less often. If it answers first then, the two swap.
 */
void pl_consensus_set_lazy(struct pl_consensus *c, bool is_lazy);

/** This node lacks CPU time: add so much to `timeout_ms`, from the next time that a timer is set. */
void pl_consensus_set_slack(struct pl_consensus *c, uint32_t slack_ms);

/** This node could not do a leader's work, so it lets the others stand first. It must stand at last: its log may be the newest. */
void pl_consensus_set_reluctant(struct pl_consensus *c, bool reluctant);

/**
 * The state that belongs to this node's log is still being copied. It follows and votes, but does not stand, and no entry is
 * committed because it is here.
 */
void pl_consensus_set_copying(struct pl_consensus *c, bool copying);

/**
 * While it copies: up to this entry the log may have been counted before that began. A node that forgot it could elect one that
 * lacks what is committed; one that claimed more could be in everybody's way. UINT64_MAX: it does not copy.
 */
uint64_t pl_consensus_promised(const struct pl_consensus *c);
/** At start, instead of pl_consensus_set_copying(): it copied already, and had promised so much. */
void pl_consensus_resume_copying(struct pl_consensus *c, uint64_t promised);

/**
 * Another node has said that the entry `index` is committed, as a leader in this term or an older one. It counts here as soon as the
 * log has it from the present leader: tell it again when there are more entries.
 */
void pl_consensus_learn_commit(struct pl_consensus *c, uint64_t index);

/** A leader's: this member is known to have its state. */
bool pl_consensus_is_whole(const struct pl_consensus *c, uint16_t node);

/** Entries up to `index`, which are committed, are kept no longer. */
void pl_consensus_trim(struct pl_consensus *c, uint64_t index);

/* What is so now. */
enum pl_consensus_role pl_consensus_role(const struct pl_consensus *c);
uint64_t pl_consensus_term(const struct pl_consensus *c);
uint16_t pl_consensus_vote(const struct pl_consensus *c);   /* 0: none in this term */
uint16_t pl_consensus_leader(const struct pl_consensus *c); /* 0: not known */
/** A leader's: it is handing over; its own term began with a handover. */
bool pl_consensus_hands_over(const struct pl_consensus *c);
bool pl_consensus_is_heir(const struct pl_consensus *c);
/**
 * A leader's: a member that lacks entries which it has answered for, as after an old copy of its directory was put back; 0: none is heard
 * now. It gets no entries from this leader.
 */
uint16_t pl_consensus_forgetful(const struct pl_consensus *c);
/**
 * A member that has committed entries which the leader lacks; 0: none is heard now. It is this node, or a follower of it. That
 * happens only if an old copy of a directory has voted. The two then ignore each other, so that neither loses its entries.
 */
uint16_t pl_consensus_forked(const struct pl_consensus *c);
/** When a leader's next heartbeat is due, or another node's next election. 0: something else needs the usual ticks. */
uint64_t pl_consensus_due_ns(const struct pl_consensus *c);
uint64_t pl_consensus_commit(const struct pl_consensus *c);
uint64_t pl_consensus_last(const struct pl_consensus *c);
/** The term of an entry from the base on. */
uint64_t pl_consensus_term_of(const struct pl_consensus *c, uint64_t index);
/** As of an entry from the base on. */
const struct pl_members *pl_consensus_members(const struct pl_consensus *c, uint64_t index);

/** Elections compare logs by their last entries. */
struct pl_log_end {
    uint64_t term, index;
};

static inline bool pl_log_end_is_older(struct pl_log_end a, struct pl_log_end b)
{
    return a.term < b.term || (a.term == b.term && a.index < b.index);
}

struct pl_log_status {
    /* Of a node that cannot stand, its last committed entry. So a candidate with such a log can always be found. */
    struct pl_log_end end;
    uint64_t commit;
    bool is_only_voter;
};
struct pl_log_status pl_consensus_log_status(const struct pl_consensus *c);

/** True if it leads, has committed an entry of its term, and has told no other node to stand. */
bool pl_consensus_is_in_office(const struct pl_consensus *c);

/*
 * Confirming the lead, without trusting any clock. A *ticket* stands for the moment at which it is taken. It is confirmed when a
 * majority has answered a later message, which proves that no other node had been elected at that moment. Any APPEND will do, but
 * a *round* is the quickest: one without entries, to as few voters as make a majority. The others are asked after 10 ms. One
 * round is under way at a time, and all tickets that are taken meanwhile share the next.
 */

/** Tickets never fall, and are never 0. */
uint64_t pl_consensus_take_ticket(struct pl_consensus *c);
/** True if a ticket waits for pl_consensus_begin_round(), which is an event. */
bool pl_consensus_wants_round(const struct pl_consensus *c);
void pl_consensus_begin_round(struct pl_consensus *c, uint64_t now_ns, struct pl_consensus_step *step);
/**
 * Tickets up to this one are confirmed. It is also a time on this node's clock, at which the node has led. 0: it does not lead, or
 * has committed nothing in its term. UINT64_MAX: it is the only voter.
 */
uint64_t pl_consensus_confirmed(const struct pl_consensus *c);

#endif
