/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_RAFT_CONSENSUS_INTERNAL_H
#define PL_STORAGE_RAFT_CONSENSUS_INTERNAL_H

#include "storage/raft/consensus.h"
#include "storage/raft/outline.h"

/**
 * What the files of consensus share, and nobody else sees:
 *
 *     consensus.c         the log of a leader and of its followers, confirmations, events
 *     election.c          who may stand, who gets a vote, who has won
 *     quorum.c            who votes, and what a majority has reached
 *     ticket.c            the numbers by which a majority confirms the lead
 *     fork.c              members whose committed entries are not the leader's
 *     consensus_status.c  what callers may ask about the present state
 */

/* What a leader knows of another member. */
struct peer {
    uint16_t node;
    bool probing;     /* its log differs from ours somewhere after `matched`: heartbeats look for the place */
    uint64_t matched; /* up to here it has our log on disk */
    uint64_t counted; /* the same, while it had its state */
    uint64_t sent;    /* up to here our log is on its way; while probing, the entry that is asked for */
    uint64_t clock_ns;   /* the newest of our clock values that it has given back; 0: none in this term */
    uint64_t matched_ns; /* when `matched` has grown last */
    uint64_t forgot_ns;  /* when it has last said that it lacks what is matched; 0: never */
    uint64_t heard_ns;   /* when it has last answered; or since when it is a member */
    uint64_t sent_ns;    /* when entries were last sent to it; 0: the next ones must not wait */
    bool is_held;        /* entries wait for it: see pl_consensus_set_lazy() */
    bool is_quick;       /* its last answer came before that of a majority, so a round asks it first */
};

struct pl_consensus {
    struct pl_consensus_options options;
    uint64_t heartbeat_ns, election_ns, timeout_ns;
    struct pl_outline log;
    uint64_t now_ns;
    struct pl_consensus_step *step; /* of the event that is being handled */

    uint64_t term;
    uint16_t vote, leader;
    bool vote_stored;
    enum pl_consensus_role role;
    uint64_t commit;
    uint64_t stored;                /* up to here the log is on disk */
    uint64_t agreed;                /* a follower's: up to here the log is known to be the leader's */
    uint64_t answered, answered_ns; /* for which entry, and when */
    uint64_t heard_ns;              /* from a leader; or the start */
    uint64_t leader_clock_ns;       /* the newest that it has sent in this term */
    uint64_t due_ns;                /* a leader's next heartbeat, the others' next election */
    uint64_t voted_ns;              /* when the last vote was handed to the disk */
    uint64_t backoff_ns;            /* grows with each election that times out; 0 once there is a leader */

    bool copying;      /* the state here is not whole */
    uint64_t promised; /* then: up to here the log may have been counted before */

    /* Since there was a leader last, this node has refused its vote to a voter whose log is older. */
    bool obstructs;
    bool reluctant;

    uint16_t forked; /* see pl_consensus_forked() */
    uint64_t forked_ns;

    /* A candidate's. */
    bool trial, transfer;
    uint16_t granted[PL_CONSENSUS_PEERS_MAX];
    uint32_t granted_count;

    /* A leader's. */
    struct peer peers[PL_CONSENSUS_PEERS_MAX];
    uint32_t peer_count;
    uint16_t successor; /* the lead is being handed over to it; 0: no */
    uint64_t successor_ns;
    bool gave;         /* it was told to stand */
    bool is_lazy;      /* see pl_consensus_set_lazy() */
    uint16_t prompt;   /* the follower that was last ahead of the other; 0: none yet */
    uint64_t stamp_ns; /* the clock value of its newest message, in any term */
    uint64_t ticket;   /* the newest that was taken */
    uint64_t round;    /* the clock value of the last round in this term; 0: none */
    uint64_t round_ns; /* when that began; 0: all voters have been asked */
};

/* ---- consensus.c ---- */

/** The configuration that counts. */
const struct pl_configuration *pl_consensus_newest(const struct pl_consensus *c);

/** A message of this step, to be filled in. */
struct pl_consensus_message *pl_consensus_send(struct pl_consensus *c, enum pl_consensus_kind kind,
                                               uint16_t to);
/** The next election is some time from now. */
void pl_consensus_wait(struct pl_consensus *c);
void pl_consensus_store_vote(struct pl_consensus *c, uint64_t term, uint16_t vote);
void pl_consensus_begin_term(struct pl_consensus *c, uint64_t term, uint16_t vote);
/** Another node has begun the term: become a follower. The leader may not be known yet. */
void pl_consensus_enter_term(struct pl_consensus *c, uint64_t term);
/** The election is won. */
void pl_consensus_lead(struct pl_consensus *c);

/* ---- quorum.c ---- */

/** Is the node in the list? */
bool pl_consensus_lists(const uint16_t *nodes, uint32_t count, uint16_t node);
bool pl_consensus_is_voter(const struct pl_members *members, uint16_t node);
/** The greatest value that a majority has reached; in a joint configuration, a majority of both halves. */
uint64_t pl_consensus_majority(const struct pl_consensus *c,
                               uint64_t (*value_of)(const struct pl_consensus *c, uint16_t node));

/* ---- ticket.c ---- */

/** The clock value for a leader's next message: rule 7. */
uint64_t pl_consensus_stamp(struct pl_consensus *c);
/** That of the newest message that a majority has answered in this term. UINT64_MAX: this node is a majority. */
uint64_t pl_consensus_answered(const struct pl_consensus *c);

/* ---- fork.c ---- */

/** `message` is of the present term. True if it shows a fork, and must be ignored. */
bool pl_fork_notice(struct pl_consensus *c, const struct pl_consensus_message *message);

/* ---- election.c ---- */

bool pl_election_may_stand(const struct pl_consensus *c);
/**
 * Ask for votes. A trial comes first: a node that could not win disturbs nobody, and raises no term. `transfer`: the
 * leader has asked for it.
 */
void pl_election_stand(struct pl_consensus *c, bool trial, bool transfer);
/** The election timer has expired: start a pre-vote. */
void pl_election_time_out(struct pl_consensus *c);

/** This node's vote has reached the disk, and no leader is known: give the other nodes time to store theirs. */
void pl_election_await_votes(struct pl_consensus *c);

/** `node` has voted for this one. */
void pl_election_count(struct pl_consensus *c, uint16_t node);
void pl_election_receive(struct pl_consensus *c, const struct pl_consensus_message *message);
void pl_election_receive_reply(struct pl_consensus *c, const struct pl_consensus_message *message);

#endif
