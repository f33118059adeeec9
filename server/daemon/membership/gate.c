/* SPDX-License-Identifier: MIT */
#include "daemon/membership/gate.h"

#include "base/oldest_peer.h"
#include "base/text.h"
#include "daemon/membership/health.h"
#include "model/matched_words.h"

enum {
    NAME_IN_USE_MS = 10000, /* longer than the links of a dead machine last, and the next attempt to dial */
    REMOVAL_MS = 2000,      /* for the replies that are on their way to a node that was removed */
    ABSENT_MS = 5000,       /* then a node that the ring does not list is dialled no more */
};

const char *pl_gate_find_unsupported(const struct pl_hello *hello, pl_feature_set features)
{
    return pl_feature_word(features & ~hello->features);
}

int pl_gate_refuse_keys(const struct pl_hello *other, struct pl_reason *why)
{
    if (other->keys != PL_HELLO_WITH_KEYS)
        return 0;
    return pl_reason_set(why, PL_EAUTH,
                         "%s requires access keys, and a node without keys would serve the same data to "
                         "anybody: start that node with the same keys, or with --access open",
                         other->name);
}

/* ---- on the peers thread ---------------------------------------------------------------------------- */

/* As of the last tick. The peers thread outlives the engine, so it must not ask the engine itself. */
static struct pl_node_standing last_standing(struct pl_neighbours *neighbours)
{
    struct pl_node_standing standing;

    pthread_mutex_lock(&neighbours->lock);
    standing = neighbours->roster.standing;
    pthread_mutex_unlock(&neighbours->lock);
    return standing;
}

/* A node that started with newer metadata may have retired the replica whose mark is kept here. */
static enum pl_exclusion judge(const struct pl_roster *roster, const struct pl_hello *hello)
{
    if (hello->ring_version > roster->ring.version)
        return PL_NOT_EXCLUDED;
    return pl_roster_judge(roster, hello->node, hello->run, hello->start_entry);
}

/*
 * This release takes the oldest peer's feature for granted. A node of that release does not, and its cluster may even have older
 * nodes. Once all nodes run this release, the first leader enables the feature with the base.
 */
static int check_features(struct pl_node_standing own, const struct pl_hello *hello, struct pl_reason *why)
{
    const char *unsupported = pl_gate_find_unsupported(hello, own.features);

    if (unsupported != NULL)
        return pl_reason_set(
            why, PL_EFORMAT,
            "the cluster uses the feature %s, which node %s does not have: upgrade that node", unsupported,
            hello->name);
    if (own.has_outdated_data && (hello->features & PL_FEATURE_NEWEST) == 0)
        return pl_reason_set(why, PL_EFORMAT,
                             "node %s runs %s, and the database lacks the feature %s: put that release back "
                             "on all nodes, and run its perilune upgrade first",
                             hello->name, hello->release, pl_feature_word(PL_OLDEST_PEER_FEATURE));
    return 0;
}

/* This comes before any vote: so a forgetful node gives none, and a new leader knows the clocks of those that have elected it. */
int pl_gate_admit(struct pl_neighbours *neighbours, const struct pl_hello *hello, struct pl_reason *why)
{
    int rc = check_features(last_standing(neighbours), hello, why);
    struct pl_roster_node *node;
    enum pl_exclusion exclusion;

    if (rc != 0)
        return rc;
    pthread_mutex_lock(&neighbours->lock);
    exclusion = judge(&neighbours->roster, hello);
    node = exclusion == PL_NOT_EXCLUDED ? pl_roster_find_or_add(&neighbours->roster, hello->node) : NULL;
    if (node != NULL) {
        pl_text_fill(node->name, sizeof node->name, hello->name);
        node->is_new_link = true;
        pl_clocks_note(&neighbours->clocks, node, hello->wall_ms);
        pl_clocks_compare(&neighbours->clocks, &neighbours->roster);
    }
    pthread_mutex_unlock(&neighbours->lock);
    return pl_exclusion_explain(exclusion, hello->name, why);
}

/*
 * A member shares its name with its replacement. A node that a ring has replaced must connect too, because only the
 * metadata tells it so. A new node has no number yet, and is refused.
 */
bool pl_gate_may_share_name(struct pl_neighbours *neighbours, uint16_t node, uint16_t other)
{
    const struct pl_roster *roster = &neighbours->roster;
    bool may_share;

    pthread_mutex_lock(&neighbours->lock);
    may_share = pl_roster_is_member(roster, &(struct pl_roster_node){ .node = node }) ||
                (node != 0 && pl_ring_find_node(&roster->ring, other) != NULL);
    pthread_mutex_unlock(&neighbours->lock);
    return may_share;
}

void pl_gate_calling(struct pl_neighbours *neighbours, const struct pl_address *address,
                     struct pl_hello *hello)
{
    const struct pl_roster *roster = &neighbours->roster;
    char text[PL_ADDRESS_TEXT_MAX];

    pl_address_format(address, text);
    pthread_mutex_lock(&neighbours->lock);
    for (const struct pl_roster_node *node = roster->each + 1; node < roster->each + roster->count; node++)
        if (strcmp(node->address, text) == 0 && pl_roster_is_member(roster, node))
            pl_text_fill(hello->callee, sizeof hello->callee, node->name);
    pthread_mutex_unlock(&neighbours->lock);
}

bool pl_gate_is_only_member(const struct pl_roster *roster)
{
    return roster->standing.members.voter_count + roster->standing.members.learner_count == 1 &&
           pl_roster_votes(roster, roster->each) && roster->ring.node_count <= 1;
}

/*
 * A wiped founder that started while the others were unreachable learns of its cluster only now. A restored one is called
 * in the same way, by what is left of the cluster that it replaces.
 */
void pl_gate_met_foreign(struct pl_neighbours *neighbours, const struct pl_hello *hello)
{
    struct pl_roster *roster = &neighbours->roster;

    pthread_mutex_lock(&neighbours->lock);
    if (pl_gate_is_only_member(roster) && !roster->has_adopted_data &&
        strcmp(hello->callee, roster->each[0].name) == 0)
        roster->exclusion = PL_EXCLUDED_DUPLICATE;
    pthread_mutex_unlock(&neighbours->lock);
}

/* ---- the tick --------------------------------------------------------------------------------------- */

/* The trouble may also be this node's own refusal of one that had its name. */
static bool is_refusal(const struct pl_reason *trouble, const char *beginning)
{
    struct pl_reason expected;

    pl_reason_set(&expected, 0, "it refuses this node: %s", beginning);
    return strncmp(trouble->text, expected.text, strlen(expected.text)) == 0;
}

void pl_gate_note_refusal(struct pl_roster *roster, const struct pl_reason *trouble)
{
    struct pl_reason sentence;

    for (enum pl_exclusion i = PL_EXCLUDED_REMOVED; i < PL_EXCLUSIONS; i++) {
        pl_exclusion_explain(i, roster->each[0].name, &sentence);
        if (is_refusal(trouble, sentence.text))
            roster->exclusion = i;
    }
}

bool pl_gate_is_newcomer(const struct pl_roster *roster)
{
    return !pl_roster_is_member(roster, roster->each) && roster->standing.applied_entry == 0;
}

/* The two also refuse each other, so one refusal is not enough. */
void pl_gate_check_number(struct pl_roster *roster, const struct pl_peer_status *links, uint32_t count)
{
    uint32_t accepted = 0, refused = 0;

    for (const struct pl_peer_status *link = links; link < links + count; link++) {
        accepted += link->connected;
        refused += !link->connected && strstr(link->trouble.text, PL_WORDS_NUMBER_IN_USE) != NULL &&
                   is_refusal(&link->trouble, roster->each[0].name);
    }
    if (refused > accepted && roster->exclusion == PL_NOT_EXCLUDED && pl_gate_is_newcomer(roster))
        roster->exclusion = PL_EXCLUDED_FORGETFUL;
}

static bool has_left_ring(const struct pl_roster *roster, const struct pl_peer_status *link)
{
    return pl_roster_is_ring(roster) && link->hello.node != 0 && !link->connected &&
           link->silent_ms >= ABSENT_MS && pl_ring_find_node(&roster->ring, link->hello.node) == NULL;
}

/* The node may end before it dials this one again, because another has refused it first. */
static void log_refusal(const struct pl_neighbours *neighbours, const struct pl_hello *hello,
                        enum pl_exclusion exclusion)
{
    struct pl_reason why;

    pl_exclusion_explain(exclusion, hello->name, &why);
    pl_log(neighbours->options->logger, PL_LOG_WARN, "refused a node", "from %s: %s", hello->peer_address,
           why.text);
}

/* They are dialled no more. One that is running comes again by itself, and the answer to its HELLO tells it why. */
void pl_gate_drop_excluded(struct pl_neighbours *neighbours, const struct pl_roster *roster,
                           const struct pl_peer_status *links, uint32_t count)
{
    uint64_t now = pl_clocks_now_ms(&neighbours->clocks),
             since = neighbours->removal_ms == 0 ? now : neighbours->removal_ms;

    neighbours->removal_ms = 0;
    for (const struct pl_peer_status *link = links; link < links + count; link++) {
        enum pl_exclusion exclusion = judge(roster, &link->hello);
        /* It may have connected just before a feature was enabled. */
        bool too_old = pl_gate_find_unsupported(&link->hello, roster->standing.features) != NULL;
        bool has_wrong_log = exclusion == PL_EXCLUDED_FORGETFUL || exclusion == PL_EXCLUDED_FORKED;

        if (has_wrong_log && link->connected)
            log_refusal(neighbours, &link->hello, exclusion);
        if (has_left_ring(roster, link))
            exclusion = PL_EXCLUDED_REMOVED;
        if (exclusion == PL_EXCLUDED_REMOVED && now - since < REMOVAL_MS)
            neighbours->removal_ms = since;
        else if (exclusion == PL_EXCLUDED_REMOVED || ((has_wrong_log || too_old) && link->connected))
            (void)pl_peers_forget(neighbours->peers, link->hello.node);
    }
}

bool pl_gate_is_name_refused(const char *name, const struct pl_peer_status *links, uint32_t count)
{
    struct pl_reason sentence;

    pl_reason_set(&sentence, 0, PL_WORDS_NAME_IN_USE, name);
    for (const struct pl_peer_status *link = links; link < links + count; link++)
        if (!link->connected && is_refusal(&link->trouble, sentence.text))
            return true;
    return false;
}

int pl_gate_limit_wait_for_name(uint64_t *deadline_ms, bool is_in_use, const char *name, uint64_t now_ms,
                                struct pl_reason *why)
{
    if (!is_in_use || *deadline_ms == 0)
        *deadline_ms = is_in_use ? now_ms + NAME_IN_USE_MS : 0;
    return is_in_use && now_ms >= *deadline_ms ? pl_reason_set(why, PL_ECONFIG, PL_WORDS_NAME_IN_USE, name)
                                               : 0;
}

/* A ring lets a namesake connect. Without the ring, a node that has copied data was taken in, and its namesake must go. */
int pl_gate_check_name(struct pl_neighbours *neighbours, const struct pl_roster *roster,
                       const struct pl_peer_status *links, uint32_t count, struct pl_reason *why)
{
    const struct pl_roster_node *self = roster->each;
    bool is_newcomer = pl_gate_is_newcomer(roster);
    bool is_in_use = is_newcomer && pl_gate_is_name_refused(self->name, links, count);

    for (const struct pl_roster_node *node = self + 1; node < self + roster->count && is_newcomer; node++)
        is_in_use = is_in_use || (pl_health_is_heard(roster, node) && pl_roster_is_member(roster, node) &&
                                  strcmp(node->name, self->name) == 0);
    return pl_gate_limit_wait_for_name(&neighbours->name_deadline_ms, is_in_use, self->name, roster->now_ms,
                                       why);
}

/* This is not stored as an exclusion, because the node may serve its own cluster again without the flag. */
int pl_gate_check_join(const struct pl_neighbours *neighbours, const struct pl_roster *roster,
                       const struct pl_peer_status *links, uint32_t count, struct pl_reason *why)
{
    char address[PL_ADDRESS_TEXT_MAX];

    if (neighbours->options->settings.join.count == 0 || !pl_gate_is_only_member(roster))
        return 0;
    for (const struct pl_peer_status *link = links; link < links + count; link++) {
        if (link->connected || strstr(link->trouble.text, PL_WORDS_FOREIGN_CLUSTER) == NULL)
            continue;
        pl_address_format(&link->address, address);
        return pl_reason_set(why, PL_ECONFIG,
                             "--join leads to %s, but this directory has a cluster of its own: start with an "
                             "empty directory to join, or without --join to serve this data",
                             address);
    }
    return 0;
}
