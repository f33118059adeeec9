/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_MEMBERSHIP_ROSTER_H
#define PL_DAEMON_MEMBERSHIP_ROSTER_H

#include "daemon/membership/status.h"
#include "daemon/peers/peers.h"
#include "node/node_instance.h"

/** Why a node has no place in its cluster any more. It can only join as a new one. */
enum pl_exclusion {
    PL_NOT_EXCLUDED,
    PL_EXCLUDED_REMOVED,
    PL_EXCLUDED_FORGETFUL, /* it lacks entries that it has answered for */
    PL_EXCLUDED_CUT,       /* it may: its journal was cut */
    PL_EXCLUDED_DUPLICATE, /* it lost its directory, and then created a second cluster */
    PL_EXCLUDED_FORKED,    /* it has committed entries that the leader lacks */
    PL_EXCLUSIONS,
};

struct pl_roster_node {
    uint16_t node;
    char name[PL_HELLO_TEXT_MAX];
    char address[PL_HELLO_ADDRESS_MAX]; /* where other nodes reach it; empty: not known */
    uint16_t replica;    /* of group 0, that it should hold; 0: none. While the ring is off, it is `node` */
    struct pl_mark mark; /* of that replica */
    bool is_partner;     /* in a ring: it has a replica of a group that this node has one of */

    /* Only since the start. From its HELLO: */
    bool connected;
    bool is_new_link; /* no status has come since */
    bool named;       /* it may replace a member that has its name */
    uint64_t run, start_entry;
    uint64_t forgetful_run; /* in which a replica of another group lacked entries; 0: none */
    bool is_forgetful;      /* that was shown since its last status began */
    uint64_t forked_run;    /* in which it had committed entries that a leader here lacks; 0: none */
    uint8_t directory[PL_HELLO_ID_BYTES];
    char zone[PL_HELLO_TEXT_MAX], release[PL_HELLO_TEXT_MAX];
    char clients[PL_HELLO_ADDRESS_MAX]; /* where they reach it */

    struct pl_status status;
    uint64_t status_ms; /* when that came, monotonic; 0: none since it is connected */
    bool has_clock;
    int64_t clock_offset_ms; /* its wall clock less the monotonic clock here; kept while it is missing */

    /* Kept by health.c. Times are monotonic. */
    uint64_t heard_ms;     /* its last status, or else when it became known; kept while it is missing */
    uint64_t up_ms;        /* since then it has been heard without a break; 0: it is not heard */
    uint64_t caught_up_ms; /* it has applied all that the leader had at this time */
    uint64_t target_entry, target_ms; /* the position of the leader that it must reach next */

    /* Kept by roll_call.c. */
    uint64_t question_ms; /* of its question that is not answered yet, by its own clock; 0: none */
    bool wants_probe;
    uint64_t
        answered_ms;  /* when the newest question that it has answered was asked; 0: it has answered none */
    uint64_t hang_ms; /* when it last said that its disk hangs; 0: never */
    struct pl_link_test {
        uint64_t question_ms, received_ms; /* of its newest LINK_QUESTION: by its clock, and by this one */
        bool is_answer_due;
        uint64_t proven_ms; /* the newest question since which all its links have worked */
        uint16_t unproven;  /* otherwise a node that is heard here, and that it has not reached yet */
    } links;

    /* Kept by reach.c. */
    uint16_t cut_from; /* a node that is heard here, and that it could not reach at `cut_ms` */
    uint64_t cut_ms;
    struct pl_reach {
        uint64_t linked_ms;  /* when this node last made a connection for requests to it; 0: not yet */
        uint64_t wanted_ms;  /* since then another one has been wanted; 0: none is */
        uint64_t dialled_ms; /* the last attempt at that */
        bool is_due;         /* this tick makes one */
    } reach;

    /* Kept by module_watch.c. */
    uint64_t modules_hash; /* of the cluster's modules, as it last told them as the leader */
    int64_t reloaded_ms;   /* which it has told with that hash (struct pl_node_standing) */
    struct pl_module_files {
        uint64_t hash;      /* of its --scripts; 0: they cannot be read */
        bool is_superseded; /* the cluster has run these files, and has then got others */
        uint64_t heard_ms;  /* 0: it has not reported any */
    } files;
};

/** The nodes of a cluster as this one knows them: the members, and whoever else is connected. Plain data, which may be copied. */
struct pl_roster {
    struct pl_roster_node each[1 + PL_PEERS_MAX]; /* this node is the first */
    uint32_t count;
    struct pl_node_standing standing;
    struct pl_ring ring;
    struct pl_board board;
    uint64_t board_ms;         /* monotonic: when the board last got this node's own reports */
    struct pl_ring_status own; /* the fields of this node's status that the engine's standing does not give */
    uint64_t replace_after_ms, balance_window_ms, balance_min_writes;
    enum pl_exclusion exclusion; /* of this node */
    bool
        has_adopted_data; /* this node has created the cluster from a one-node database, such as a restored one */
    struct pl_lineage lineage;
    uint64_t run_files_hash; /* stores `run_hash` of struct pl_module_watch */
    uint32_t voters_wanted, partitions;
    uint32_t link_slack_ms; /* on a starved machine, a new link to another node may take so much longer */
    uint64_t now_ms;        /* monotonic: when this was brought up to date */
};

/** NULL: it is not known. */
const struct pl_roster_node *pl_roster_find(const struct pl_roster *roster, uint16_t node);
/** Another node. A new one is called by its number until its name is known. NULL: it is this one, or there is no room. */
struct pl_roster_node *pl_roster_find_or_add(struct pl_roster *roster, uint16_t node);

/** Take what the engine says of this node and of the members. Who has gone and is no member is dropped. */
void pl_roster_set_standing(struct pl_roster *roster, const struct pl_node_standing *standing);

/** From now on the metadata says who is a member. */
void pl_roster_set_ring(struct pl_roster *roster, const struct pl_ring *ring);

static inline bool pl_roster_is_ring(const struct pl_roster *roster)
{
    return roster->ring.version != 0;
}

/** Of the cluster. In a ring, a member need not hold a replica. */
bool pl_roster_is_member(const struct pl_roster *roster, const struct pl_roster_node *node);
bool pl_roster_holds_replica(const struct pl_roster *roster, const struct pl_roster_node *node);
/** True if the ring lists the node in this state. */
bool pl_roster_has_state(const struct pl_roster *roster, const struct pl_roster_node *node,
                         enum pl_ring_node_state state);
bool pl_roster_votes(const struct pl_roster *roster, const struct pl_roster_node *node);
/** It is connected, and says that it has the whole state. */
bool pl_roster_is_up(const struct pl_roster_node *node);
/** What keeps it from leading, as in "it ..."; NULL: nothing. */
const char *pl_roster_why_not_leader(const struct pl_roster *roster, const struct pl_roster_node *node);
/** Of the other nodes that could lead, the one that has applied most; NULL: there is none. */
const struct pl_roster_node *pl_roster_heir(const struct pl_roster *roster);
/** The member with the same name whose place this node would take; 0: there is none. */
uint16_t pl_roster_namesake(const struct pl_roster *roster, const struct pl_roster_node *newcomer);
/** False for a newcomer whose name belongs to a member that it may not replace. */
bool pl_roster_is_welcome(const struct pl_roster *roster, const struct pl_roster_node *node);
/** How many voters there should be. Votes are taken away only if a majority asks for it, and no connected voter disagrees. */
uint32_t pl_roster_voters_agreed(const struct pl_roster *roster);

/** The marks to tell others, and those that another has told. */
void pl_roster_marks(const struct pl_roster *roster, struct pl_marks *out);
void pl_roster_raise_marks(struct pl_roster *roster, const struct pl_marks *marks);

/** Raise the marks by what a replica here has seen as a leader. Marks from a status are a moment old, and these are exact. */
void pl_roster_take_testimony(struct pl_roster *roster, const struct pl_testimony *testimony);

/**
 * Ask this before the board hears a report of `from`, whose HELLO speaks only of group 0. False: the replica lacks entries, and
 * this run of the node is excluded from now on.
 */
bool pl_roster_accept_report(const struct pl_roster *roster, struct pl_roster_node *from,
                             const struct pl_replica_report *report);

/** May this run of a node take part, which began with the log up to `start_entry`? */
enum pl_exclusion pl_roster_judge(const struct pl_roster *roster, uint16_t node, uint64_t run,
                                  uint64_t start_entry);
/** PL_ECONFIG, with what has happened to that node and what to do; 0 for PL_NOT_EXCLUDED. */
int pl_exclusion_explain(enum pl_exclusion exclusion, const char *name, struct pl_reason *why);
/** The same about this node, for its own operator. */
int pl_roster_explain_exclusion(const struct pl_roster *roster, struct pl_reason *why);

/**
 * What is needed after a restart, as text: a line for each other node, and one if this node is excluded. Failures show in
 * pl_buf_status().
 *
 *     node name address run entry      and in a ring: replica partner
 *     excluded removed|forgetful|cut|duplicate|forked
 *     adopted data
 *     lineage directory inode          see struct pl_lineage
 *     modules hash                     see `run_files_hash`
 *     mark group replica run entry     for the replicas of a ring's further groups
 */
void pl_roster_print(const struct pl_roster *roster, struct pl_buf *out);
/**
 * Add what such a text says. Lines that cannot be read are passed over: other nodes tell the rest. So are the marks of replicas
 * that the board does not list.
 */
void pl_roster_parse(struct pl_roster *roster, struct pl_bytes text);

#endif
