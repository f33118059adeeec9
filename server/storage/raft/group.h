/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_RAFT_GROUP_H
#define PL_STORAGE_RAFT_GROUP_H

#include "storage/raft/entry.h"

/**
 * A group: partitions with one log, and this node's part in keeping it. Every change of the partitions goes through it.
 *
 *     leader     append, append ... close ─▸ an entry ┬▸ journal ─▸ stored here ┬▸ committed ─▸ to be applied
 *     follower                     receive ─▸ entries ┘       a majority has it ┘
 *
 * A directory of one node has no log: there a group knows only its journal, and what is durable is committed. All below
 * pl_group_append() is for members of a cluster, whose consensus (consensus.h) is stepped here. An event without room for
 * what it may have to write does not happen: to the others this node is silent then, and to it a message is lost.
 *
 * The shard's thread owns it. `now_ns` is monotonic.
 */
struct pl_group;

/** When a node's log is damaged. It must not vote: it may have forgotten what it once answered for. */
#define PL_GROUP_WHAT_TO_DO "Start this node with an empty directory, and let it join its cluster anew."

struct pl_group_options {
    uint16_t node;         /* 0: a directory of one node */
    uint16_t partition;    /* the group's first */
    uint32_t heartbeat_ms; /* see consensus.h */
    uint32_t election_ms, timeout_ms;
    uint64_t keep_log_bytes;    /* of journal, for members that lag; 0: 256 MiB */
    struct pl_members founders; /* of a new log; none: this node alone */
    bool joins;                 /* begin no log, but wait for a copy of another's state */
    struct pl_random random;
};

/** How much of the log a state has, as it is written with a checkpoint. */
struct pl_group_head {
    bool known; /* false: the state is a one-node database's */
    uint64_t index, term;
    struct pl_members members;
    uint64_t
        flush_index; /* of an unfinished flush: the state has parts of the entries up to this one; 0: none */
};

int pl_group_new(const struct pl_group_options *options, struct pl_group **out);
/** Before the journal is closed. NULL is allowed. */
void pl_group_free(struct pl_group *group);

/**
 * At start, every record of the journal in order. PL_ECORRUPT: they contradict each other, or what was committed; `why` says
 * how, and what to do.
 */
int pl_group_read(struct pl_group *group, const struct pl_journal_record *record, struct pl_reason *why);

/**
 * At start, a CHANGE that the store does not have: true when it counts as it does in a one-node database, because it is older
 * than the log. All others are entries'. `stored` is the store's.
 */
bool pl_group_is_older(const struct pl_group *group, const struct pl_group_head *stored,
                       const struct pl_journal_record *record);

/** The journal that was read has a log already. */
bool pl_group_has_log(const struct pl_group *group);

/**
 * All was read: go on from there. A directory without a log founds one. `applied` is the state's, and known afterwards. Waits
 * for the disk. PL_ECORRUPT: this node has less than the state tells of.
 */
int pl_group_start(struct pl_group *group, struct pl_journal *journal, uint64_t now_ns,
                   struct pl_group_head *applied, struct pl_reason *why);

/** Append a change, number `index` of its partition. A failure (PL_EFULL, PL_ENOMEM, PL_EINVALID, PL_EREADONLY) changes nothing. */
int pl_group_append(struct pl_group *group, uint16_t partition, uint64_t index, struct pl_bytes change,
                    enum pl_journal_use use, struct pl_reason *why);

/* ---- members of a cluster --------------------------------------------------------------------------- */

/**
 * What travels between members. Free with pl_group_message_free(). Consensus does not use `last` of an APPEND_REPLY that is
 * granted: there it says how many bytes of the log its sender has stored and not yet applied. Likewise `entry_term` is 1 there if
 * the sender is unhealthy, and 2 if it stops. Older releases send 0 and ignore it, whereas they would reject a new flag.
 */
struct pl_group_message {
    struct pl_group_message *next;
    struct pl_consensus_message consensus;
    struct pl_buf entries; /* those that it speaks of, one behind the other (entry.h) */
    uint16_t node;         /* that it goes to, or has come from. Members need not have their nodes' numbers */
    bool full;             /* APPEND_REPLY: its sender has no room for puts */
    uint64_t after;        /* the sender's own: it leaves when the journal is durable up to here */
};
void pl_group_message_free(struct pl_group_message *message);

/** What was appended becomes an entry: its index. 0: not now; it goes on gathering. */
uint64_t pl_group_close(struct pl_group *group, uint64_t now_ns);

/** At least every 10 ms or so. */
void pl_group_tick(struct pl_group *group, uint64_t now_ns);

/** Messages of others. PL_ECORRUPT: it is none, and nothing has happened. */
int pl_group_receive(struct pl_group *group, uint64_t now_ns, const struct pl_group_message *message);

/** The journal has become durable further than before. */
void pl_group_stored(struct pl_group *group, uint64_t now_ns);

/** Replace the members, or hand over the lead: see consensus.h. False also when `to` cannot be members (entry.h). */
bool pl_group_change_members(struct pl_group *group, uint64_t now_ns, const struct pl_members *to);
bool pl_group_give(struct pl_group *group, uint64_t now_ns, uint16_t node);

/** Call this when reads see the entry. A leader tells of no later commit, and a follower reports how far it is behind. */
void pl_group_set_applied(struct pl_group *group, uint64_t index);

/** A follower tells its leader with each answer whether it has room. */
void pl_group_set_full(struct pl_group *group, bool full);

/** An unhealthy node still stores entries and votes, but hands the lead to a healthy voter whenever there is one. */
void pl_group_set_unhealthy(struct pl_group *group, bool unhealthy);

/** This node is shutting down. It still stores entries and votes, but the lead is no longer handed to it. */
void pl_group_set_stopping(struct pl_group *group);
/** A leader's: that member has said so. */
bool pl_group_is_stopping(const struct pl_group *group, uint16_t node);

/** PL_ECORRUPT or PL_EIO if an entry for a follower could not be read from the journal since the last call, else 0. */
int pl_group_take_read_error(struct pl_group *group, struct pl_reason *why);

/** A leader's: a member lags so far that the next write must wait for a later tick (followers.h). */
bool pl_group_is_throttled(const struct pl_group *group);
/** See pl_followers_forget(). */
void pl_group_forget_follower(struct pl_group *group, uint16_t node);

/** A leader's: for want of room, no majority could keep more data. */
bool pl_group_majority_is_full(const struct pl_group *group, uint64_t now_ns);

/** Those that may leave, oldest first; yours. NULL: none. */
struct pl_group_message *pl_group_take_messages(struct pl_group *group);

/** Something waits in the journal for its next seal. */
bool pl_group_wants_sync(const struct pl_group *group);

/** The term in which this node leads; 0: it does not. */
uint64_t pl_group_lead_term(const struct pl_group *group);
/** The first entry of that term: all up to it must be applied before anything is judged. */
uint64_t pl_group_lead_index(const struct pl_group *group);
/** There is no other member, so that nobody else can lead. */
bool pl_group_is_alone(const struct pl_group *group);
uint16_t pl_group_leader(const struct pl_group *group);
/** To look at; as long as the group. */
const struct pl_consensus *pl_group_consensus(const struct pl_group *group);

/**
 * The state here must be replaced by a copy (state_transfer.h): it is another log's, or was lost, or the log here ends before the
 * leader's begins.
 */
bool pl_group_lacks_state(const struct pl_group *group);
/** From which node; 0: it need not be, or nobody is known who leads. */
uint16_t pl_group_copy_from(const struct pl_group *group);
/** The term of the newest leader that was heard. */
uint64_t pl_group_source_term(const struct pl_group *group);

/** What the state has is of no use any more. */
void pl_group_drop_state(struct pl_group *group);

/** Would pl_group_adopt() succeed? Ask before the state here is dropped. */
bool pl_group_can_adopt(struct pl_group *group, uint64_t term, const struct pl_group_head *head);
/**
 * The state will be the one at `head`, told by `leader` in `term`: entries up to there are void here, or known to be the same.
 * False: not now, or that is old news.
 */
bool pl_group_adopt(struct pl_group *group, uint64_t now_ns, uint16_t leader, uint64_t term,
                    const struct pl_group_head *head);

/**
 * While it is copied, this node does not stand, and counts for nothing: see pl_consensus_set_copying(). That begins with
 * pl_group_drop_state(), or at start, when the state is found not to be whole; and it ends when a checkpoint says so.
 */
void pl_group_resume_copying(struct pl_group *group);
void pl_group_end_copying(struct pl_group *group);

/** See pl_consensus_set_lazy(). */
void pl_group_set_lazy(struct pl_group *group, bool is_lazy);

/** See pl_consensus_set_slack(). */
void pl_group_set_slack(struct pl_group *group, uint32_t slack_ms);

/** See pl_consensus_set_reluctant(). */
void pl_group_set_reluctant(struct pl_group *group, bool reluctant);

/** The newest term that this node has heard of. */
uint64_t pl_group_term(const struct pl_group *group);

/** See pl_consensus_learn_commit(). */
void pl_group_learn_commit(struct pl_group *group, uint64_t index);

/** A leader's: this member has its state, as far as is known. Only such a one should get a vote. */
bool pl_group_is_whole(const struct pl_group *group, uint16_t node);

/** The oldest entry that is not trimmed. */
uint64_t pl_group_first(const struct pl_group *group);

/** The newest entry in the log, and the newest that is committed and stored here: up to it all may be applied. */
uint64_t pl_group_last(const struct pl_group *group);
uint64_t pl_group_applicable(const struct pl_group *group);

/** The term of an entry that is committed and not yet trimmed. */
uint64_t pl_group_term_of(const struct pl_group *group, uint64_t index);

/** Its bytes (entry.h), good until the next call. As pl_entries_read(). */
int pl_group_entry(struct pl_group *group, uint64_t index, struct pl_bytes *out, struct pl_reason *why);

/** Of a state that has all up to `index`: its head, and from where in the journal all that it lacks is found. */
struct pl_group_head pl_group_head_at(const struct pl_group *group, uint64_t index);
uint64_t pl_group_position(const struct pl_group *group, uint64_t index);

/** See pl_consensus_take_ticket(). On a single server every ticket is confirmed, and there are no rounds. */
uint64_t pl_group_take_ticket(struct pl_group *group);
void pl_group_begin_round(struct pl_group *group, uint64_t now_ns);
uint64_t pl_group_confirmed(const struct pl_group *group);

/** Write the vote again, so that it outlives what is trimmed. */
int pl_group_repeat_vote(struct pl_group *group, struct pl_reason *why);

/** A checkpoint needs the journal from `position` on only: from where members that lag do. */
uint64_t pl_group_keep_from(const struct pl_group *group, uint64_t position);

/** The journal was trimmed. */
void pl_group_trimmed(struct pl_group *group);

#endif
