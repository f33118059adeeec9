/* SPDX-License-Identifier: MIT */
#include "cluster_internal.h"

typedef unsigned long long ull;

/* ---- votes and leaders ------------------------------------------------------------------------------ */

/* A vote, its own too, counts when it is on disk, and is the only one of its term. */
static void check_vote(struct cluster *cluster, struct node *node, uint64_t term, uint16_t candidate)
{
    uint16_t *vote = &node->votes[term % TERMS_MAX];

    if (node->term < term || (node->term == term && node->vote != candidate))
        FAIL(cluster, "at %llu ms node %u votes for node %u in term %llu, and has not stored that",
             (ull)cluster->now_ms, number_of(cluster, node), candidate, (ull)term);
    if (*vote != 0 && *vote != candidate)
        FAIL(cluster, "at %llu ms node %u votes for nodes %u and %u in term %llu", (ull)cluster->now_ms,
             number_of(cluster, node), *vote, candidate, (ull)term);
    *vote = candidate;
}

static void check_lead(struct cluster *cluster, struct node *node)
{
    enum pl_consensus_role role = pl_consensus_role(node->core);
    uint64_t term = pl_consensus_term(node->core);
    uint16_t *leader = &cluster->leaders[term % TERMS_MAX];

    if (role != PL_CONSENSUS_LEADER || (node->role == role && node->role_term == term))
        return;
    cluster->outcome->elections++;
    check_vote(cluster, node, term, number_of(cluster, node));
    if (*leader != 0 && *leader != number_of(cluster, node))
        FAIL(cluster, "nodes %u and %u both lead in term %llu", *leader, number_of(cluster, node), (ull)term);
    *leader = number_of(cluster, node);
}

/* Before its start it may have answered a leader of 0.6.0, which counts on it for a while. */
void check_receipt(struct cluster *cluster, struct node *node, const struct pl_consensus_message *message,
                   const struct pl_consensus_step *step)
{
    node->quiet_ns = clock_of(cluster, node);
    if (CONFIRMS_LEAD && message->kind == PL_CONSENSUS_VOTE && !message->transfer &&
        step->message_count > 0 && step->messages[0].granted &&
        clock_of(cluster, node) - node->started_ns < ELECTION_MS * MS)
        FAIL(cluster, "at %llu ms node %u votes, and has only just started", (ull)cluster->now_ms,
             number_of(cluster, node));
}

static bool has_vote(const struct pl_members *members, uint16_t node)
{
    return is_listed(members->voters, members->voter_count, node) ||
           is_listed(members->old_voters, members->old_voter_count, node);
}

/* By the newest members in its log, or by those before them while it does not know that they are replaced. */
static bool may_be_needed(struct cluster *cluster, struct node *node)
{
    uint64_t commit = pl_consensus_commit(node->core), index = node->memory.last;

    while (index > commit && !at(&node->memory, index)->has_members)
        index--;
    return has_vote(newest_members(node), number_of(cluster, node)) ||
           (index > commit &&
            has_vote(pl_consensus_members(node->core, index - 1), number_of(cluster, node)));
}

/* It may be the only one that can be elected. */
void check_tick(struct cluster *cluster, struct node *node)
{
    if (ALWAYS_GOES_ON && pl_consensus_leader(node->core) != 0)
        node->backoff_until_ns = 0;
    if (clock_of(cluster, node) < node->backoff_until_ns)
        return;
    if (ALWAYS_GOES_ON && node->role == PL_CONSENSUS_FOLLOWER &&
        pl_consensus_role(node->core) == PL_CONSENSUS_FOLLOWER && node->last_vote <= node->written &&
        clock_of(cluster, node) - node->quiet_ns > 2 * node->timeout_ms * MS && may_be_needed(cluster, node))
        FAIL(cluster, "at %llu ms node %u hears nobody, and does not stand", (ull)cluster->now_ms,
             number_of(cluster, node));
}

struct node *find_leader(struct cluster *cluster)
{
    struct node *leader = NULL;

    for (uint16_t i = 1; i <= NODES; i++) {
        struct node *node = &cluster->nodes[i];

        if (node->up && pl_consensus_role(node->core) == PL_CONSENSUS_LEADER &&
            (leader == NULL || pl_consensus_term(node->core) > pl_consensus_term(leader->core)))
            leader = node;
    }
    return leader;
}

/* ---- what is answered for --------------------------------------------------------------------------- */

/* It is on disk, and the log there is the leader's up to it. */
static void check_answer(struct cluster *cluster, struct node *node,
                         const struct pl_consensus_message *answer)
{
    struct node *leader = &cluster->nodes[answer->to];
    uint64_t term;

    if (answer->stored <= node->memory.base)
        return;
    term = term_at(&node->memory, answer->stored);
    if (!holds(&node->disk, answer->stored, term))
        FAIL(cluster, "at %llu ms node %u answers for entry %llu, and has not stored it",
             (ull)cluster->now_ms, number_of(cluster, node), (ull)answer->stored);
    if (leader->up && pl_consensus_role(leader->core) == PL_CONSENSUS_LEADER &&
        pl_consensus_term(leader->core) == answer->term && !holds(&leader->memory, answer->stored, term))
        FAIL(cluster, "at %llu ms node %u answers for another entry %llu than its leader's",
             (ull)cluster->now_ms, number_of(cluster, node), (ull)answer->stored);
}

void check_message(struct cluster *cluster, struct node *node, const struct pl_consensus_message *message)
{
    if (message->kind == PL_CONSENSUS_VOTE_REPLY && message->granted && !message->trial)
        check_vote(cluster, node, message->term, message->to);
}

/* ---- what is committed ------------------------------------------------------------------------------ */

static uint32_t disks_with(struct cluster *cluster, const uint16_t *nodes, uint32_t count, uint64_t index,
                           uint64_t term)
{
    uint32_t with = 0;

    for (uint32_t i = 0; i < count; i++)
        with += holds(&cluster->nodes[nodes[i]].disk, index, term);
    return with;
}

static void check_majority(struct cluster *cluster, struct node *node, uint64_t index, uint64_t term)
{
    const struct pl_members *members = pl_consensus_members(node->core, pl_consensus_last(node->core));

    if (2 * disks_with(cluster, members->voters, members->voter_count, index, term) <= members->voter_count ||
        (members->old_voter_count > 0 &&
         2 * disks_with(cluster, members->old_voters, members->old_voter_count, index, term) <=
             members->old_voter_count))
        FAIL(cluster, "at %llu ms node %u commits entry %llu without a majority's disks",
             (ull)cluster->now_ms, number_of(cluster, node), (ull)index);
}

/* Whose ticket is confirmed knows of all that any leader had committed when it was taken: a consistent read there misses nothing. */
void check_tickets(struct cluster *cluster)
{
    for (uint16_t i = 1; i <= NODES; i++) {
        struct node *node = &cluster->nodes[i];

        if (!node->up || node->read.ticket == 0 || pl_consensus_confirmed(node->core) < node->read.ticket)
            continue;
        if (pl_consensus_commit(node->core) < node->read.acknowledged)
            FAIL(cluster, "at %llu ms node %u is confirmed, and does not know that entry %llu is committed",
                 (ull)cluster->now_ms, i, (ull)node->read.acknowledged);
        node->read.ticket = 0;
    }
}

static void commit_entry(struct cluster *cluster, struct node *node, uint64_t index)
{
    struct entry *entry = at(&node->memory, index);
    struct entry *known = &cluster->committed[index % ENTRIES_MAX];

    if (index <= cluster->committed_last) {
        if (known->term != entry->term || known->payload != entry->payload)
            FAIL(cluster, "at %llu ms node %u has another entry %llu than was committed",
                 (ull)cluster->now_ms, number_of(cluster, node), (ull)index);
        return;
    }
    *known = *entry;
    cluster->committed_digest[index % ENTRIES_MAX] =
        mix(index == 1 ? 0 : cluster->committed_digest[(index - 1) % ENTRIES_MAX], entry);
    cluster->committed_last = index;
    cluster->outcome->commits++;
}

/* What is committed is applied: equal digests at equal index. */
static void check_commits(struct cluster *cluster, struct node *node)
{
    uint64_t commit = pl_consensus_commit(node->core);

    /* What was committed before, it may have learned from others. */
    if (commit > node->checked_commit && commit > cluster->committed_last &&
        pl_consensus_role(node->core) == PL_CONSENSUS_LEADER) {
        if (term_at(&node->memory, commit) != pl_consensus_term(node->core))
            FAIL(cluster, "at %llu ms node %u commits an entry of an older term by counting",
                 (ull)cluster->now_ms, number_of(cluster, node));
        check_majority(cluster, node, commit, term_at(&node->memory, commit));
        if (commit > cluster->acknowledged)
            cluster->acknowledged = commit;
    }
    node->checked_commit = commit;
    while (node->applied < commit && node->applied < node->memory.last) {
        node->applied++;
        commit_entry(cluster, node, node->applied);
        node->digest = mix(node->digest, at(&node->memory, node->applied));
        if (node->digest != cluster->committed_digest[node->applied % ENTRIES_MAX])
            FAIL(cluster, "node %u has another state at entry %llu", number_of(cluster, node),
                 (ull)node->applied);
    }
}

void check_step(struct cluster *cluster, struct node *node, const struct pl_consensus_step *step)
{
    for (uint32_t i = 0; i < step->message_count; i++)
        if (step->messages[i].kind == PL_CONSENSUS_APPEND_REPLY)
            check_answer(cluster, node, &step->messages[i]);
    check_lead(cluster, node);
    check_commits(cluster, node);
    if (node->role != PL_CONSENSUS_FOLLOWER)
        node->quiet_ns = clock_of(cluster, node);
    node->role = pl_consensus_role(node->core);
    node->role_term = pl_consensus_term(node->core);
}

/* ---- of a cluster that nothing disturbs ------------------------------------------------------------- */

static bool have_applied(const struct cluster *cluster, const uint16_t *nodes, uint32_t count, uint64_t index)
{
    for (uint32_t i = 0; i < count; i++)
        if (cluster->nodes[nodes[i]].applied < index)
            return false;
    return true;
}

bool is_listed(const uint16_t *nodes, uint32_t count, uint16_t node)
{
    for (uint32_t i = 0; i < count; i++)
        if (nodes[i] == node)
            return true;
    return false;
}

static bool are_equal(const struct pl_members *a, const struct pl_members *b)
{
    return a->voter_count == b->voter_count && a->learner_count == b->learner_count &&
           memcmp(a->voters, b->voters, a->voter_count * sizeof a->voters[0]) == 0 &&
           memcmp(a->learners, b->learners, a->learner_count * sizeof a->learners[0]) == 0;
}

const char *find_unsettled(struct cluster *cluster, const struct pl_members *wanted, uint64_t index)
{
    struct node *leader = find_leader(cluster);
    const struct pl_members *members;

    if (leader == NULL)
        return "nobody leads";
    members = pl_consensus_members(leader->core, pl_consensus_commit(leader->core));
    if (members->old_voter_count > 0 || (wanted != NULL && !are_equal(members, wanted)) ||
        !is_listed(members->voters, members->voter_count, number_of(cluster, leader)))
        return "a change of members does not end";
    if (!have_applied(cluster, members->voters, members->voter_count, index) ||
        !have_applied(cluster, members->learners, members->learner_count, index))
        return "a member does not get what is committed";
    if (CONFIRMS_LEAD && pl_consensus_confirmed(leader->core) < clock_of(cluster, leader) - ELECTION_MS * MS)
        return "no majority confirms the leader";
    return NULL;
}
