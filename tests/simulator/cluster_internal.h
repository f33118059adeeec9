/* SPDX-License-Identifier: MIT */
#ifndef PL_TESTS_SIMULATOR_CLUSTER_INTERNAL_H
#define PL_TESTS_SIMULATOR_CLUSTER_INTERNAL_H

#include "cluster.h"

#include "unit/support/test.h"

/**
 * What the files of the simulated cluster share:
 *
 *     cluster.c  nodes, disks, links, faults, time
 *     rules.c    what must be true at every step, and of a cluster that nothing disturbs
 */

#define MS UINT64_C(1000000)

enum { ELECTION_MS = 300 }; /* the default time-out, and how long a node refuses to vote */
enum { WRITES_MAX = 4096, OUTBOX_MAX = 4096, TERMS_MAX = 4096, DELAYS = 1024 };

struct entry {
    uint64_t term, payload;
    bool has_members;
    struct pl_members members;
};

/* Entries from `base` + 1 on; `digest` is of all up to the base. */
struct log {
    uint64_t base, base_term, last, digest;
    struct pl_members members; /* as of the base */
    struct entry entries[ENTRIES_MAX];
};

struct write {
    enum { WRITE_ENTRY, WRITE_CUT, WRITE_VOTE, WRITE_COPY } kind;
    uint64_t index, term; /* VOTE: `index` is the node voted for */
    struct entry entry;
    uint64_t digest;
    uint64_t commit; /* ENTRY: known then */
    uint64_t done_ms;
    bool void_; /* cut since: nobody is told */
};

struct letter {
    struct letter *next;
    struct pl_consensus_message message;
    uint64_t digest; /* COPY */
    uint32_t count;
    struct entry entries[]; /* APPEND */
};

struct box {
    struct letter *first, *last; /* `last` counts only when there is a first */
};

struct waiting {
    uint64_t after; /* the write that must be on disk first */
    struct letter *letter;
};

struct node {
    struct pl_consensus *core;
    bool up;
    uint64_t paused_until_ms, slow_until_ms;
    bool is_frozen;      /* its clock stands still while it pauses */
    uint64_t lost_ms;    /* for so long in all */
    uint64_t rate;       /* of its clock, in 1000 */
    uint64_t offset_ms;  /* what its clock shows more than the cluster's; another one after each start */
    uint64_t started_ns; /* by its clock */
    uint64_t quiet_ns;   /* likewise: since when it follows, and no message has come */
    uint64_t backoff_until_ns; /* likewise: until then it may wait for the election in which it has voted */
    uint32_t timeout_ms;       /* its election time-out */
    uint32_t vote_sync_ms;     /* storing a vote takes this much longer, even after healing */
    uint64_t applied, digest;
    struct log memory;

    /* What survives a crash. */
    struct log disk;
    uint64_t term, commit;
    uint16_t vote;

    struct write writes[WRITES_MAX]; /* a ring */
    uint64_t written, issued, last_vote;
    struct waiting outbox[OUTBOX_MAX];
    uint32_t outbox_count;
    enum pl_consensus_role role;
    uint64_t role_term;
    uint64_t checked_commit;
    struct read {
        uint64_t ticket; /* 0: there is none */
        uint64_t term, acknowledged;
    } read;
    uint16_t votes[TERMS_MAX]; /* for whom it has voted in each term */
};

struct cluster {
    uint64_t seed, random, now_ms, next_payload;
    struct faults faults;
    struct outcome *outcome;
    bool healed;
    struct node nodes[NODES + 1]; /* from 1 on */
    bool cut[NODES + 1][NODES + 1];
    struct box arriving[DELAYS]; /* of each millisecond */
    uint32_t travelling;
    struct entry committed[ENTRIES_MAX];
    uint64_t committed_digest[ENTRIES_MAX];
    uint64_t committed_last;
    uint64_t acknowledged;       /* the last entry that a leader has committed */
    uint16_t leaders[TERMS_MAX]; /* of each term */
};

#define FAIL(cluster, ...)                                                                                   \
    do {                                                                                                     \
        if ((cluster)->outcome->failure[0] == '\0')                                                          \
            snprintf((cluster)->outcome->failure, sizeof(cluster)->outcome->failure, __VA_ARGS__);           \
    } while (0)

static inline bool failed(const struct cluster *cluster)
{
    return cluster->outcome->failure[0] != '\0';
}

static inline uint16_t number_of(const struct cluster *cluster, const struct node *node)
{
    return (uint16_t)(node - cluster->nodes);
}

static inline const struct pl_members *newest_members(const struct node *node)
{
    return pl_consensus_members(node->core, pl_consensus_last(node->core));
}

static inline uint64_t clock_of(const struct cluster *cluster, const struct node *node)
{
    return ((cluster->now_ms - node->lost_ms) * node->rate / 1000 + node->offset_ms) * MS + 1;
}

static inline struct entry *at(struct log *log, uint64_t index)
{
    return &log->entries[index % ENTRIES_MAX];
}

static inline uint64_t term_at(struct log *log, uint64_t index)
{
    return index == log->base ? log->base_term : at(log, index)->term;
}

static inline bool holds(struct log *log, uint64_t index, uint64_t term)
{
    return index <= log->base || (index <= log->last && term_at(log, index) == term);
}

static inline uint64_t mix(uint64_t digest, const struct entry *entry)
{
    return (digest ^ entry->payload ^ entry->term << 32) * UINT64_C(0x9E3779B97F4A7C15) + 1;
}

/* ---- rules.c ---------------------------------------------------------------------------------------- */

/** After each step of a node. */
void check_step(struct cluster *cluster, struct node *node, const struct pl_consensus_step *step);
/** After a step for a message that has come, and after one for a tick; both before check_step(). */
void check_receipt(struct cluster *cluster, struct node *node, const struct pl_consensus_message *message,
                   const struct pl_consensus_step *step);
void check_tick(struct cluster *cluster, struct node *node);
/** When a message leaves. */
void check_message(struct cluster *cluster, struct node *node, const struct pl_consensus_message *message);
/** Each millisecond. */
void check_tickets(struct cluster *cluster);

bool is_listed(const uint16_t *nodes, uint32_t count, uint16_t node);
/** The node that leads in the newest term, or NULL. */
struct node *find_leader(struct cluster *cluster);
/**
 * What is not as it should be some time after the last fault: one node leads, a majority confirms it, and all members have applied
 * entry `index`. `wanted`: NULL, or who they are. NULL: all is well.
 */
const char *find_unsettled(struct cluster *cluster, const struct pl_members *wanted, uint64_t index);

#endif
