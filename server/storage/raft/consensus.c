/* SPDX-License-Identifier: MIT */
#include "storage/raft/consensus_internal.h"

#include <stdlib.h>
#include <sys/param.h>

/*
 * The rules that keep the log safe, beside those of the Raft paper. Each has its planted fault in tests/mutants.md.
 *
 *  1. A vote is on disk before it leaves this node, and before one's own counts.
 *  2. An entry is answered for when it is on disk and known to be the present leader's. What is committed always may be.
 *  3. A leader counts copies only of entries of its own term. Older ones are committed with them, or earlier, when a member
 *     knows that another leader has committed them: whoever leads has all that is committed.
 *  4. One change of members at a time, and only after an entry of the leader's own term is committed.
 *  5. A vote does not depend on the voter's own configuration. A voter of the newest one may stand, and one of the one
 *     before it as long as the newest is not committed; and whoever has refused a voter because its own log is newer.
 *  6. A node that has heard a leader within the least election time answers no request for votes but a transfer's. It
 *     waits as long after a start. Leaders of 0.6.0 rely on both, because they answer reads without a confirmation.
 *  7. A ticket is above the clock value of every message so far, even if the clock stands still. So only the answer to a
 *     later message confirms it.
 *  8. Only progress brings more messages, so late and doubled answers cause none.
 *  9. The configuration that counts is the newest in the log, committed or not.
 * 10. A member whose state is still being copied counts for no commit and does not stand: it could not go on alone. It votes,
 *     or there might be no majority for the one that it copies from. What came to its log meanwhile keeps nobody from being
 *     elected, for it has answered for none of that.
 * 11. The field `stored` of an APPEND has the latest time, on the leader's clock, at which there was certainly no later leader.
 *     A deposed leader cannot raise it. Releases up to 0.5.0 send 0, and ignore it.
 */

enum { HEARTBEAT_MS = 50, ELECTION_MS = 300, ENTRIES_IN_FLIGHT = 1024, SLOW_HANDOVER_TIMEOUTS = 10 };
enum { LAZY_MS = 10 };

#define MS UINT64_C(1000000)

/* ---- members ---------------------------------------------------------------------------------------- */

const struct pl_configuration *pl_consensus_newest(const struct pl_consensus *c)
{
    return pl_outline_configuration(&c->log, c->log.last);
}

static const struct pl_members *members(const struct pl_consensus *c)
{
    return &pl_consensus_newest(c)->members;
}

static bool is_alone(const struct pl_consensus *c)
{
    const struct pl_members *all = members(c);

    return all->old_voter_count == 0 && all->voter_count == 1 && all->voters[0] == c->options.node;
}

static struct peer *find_peer(const struct pl_consensus *c, uint16_t node)
{
    for (uint32_t i = 0; i < c->peer_count; i++)
        if (c->peers[i].node == node)
            return (struct peer *)&c->peers[i];
    return NULL;
}

/* ---- messages --------------------------------------------------------------------------------------- */

struct pl_consensus_message *pl_consensus_send(struct pl_consensus *c, enum pl_consensus_kind kind,
                                               uint16_t to)
{
    struct pl_consensus_message *message = &c->step->messages[c->step->message_count++];

    PL_ASSERT(c->step->message_count <= PL_CONSENSUS_MESSAGES_MAX);
    *message = (struct pl_consensus_message){
        .kind = kind, .from = c->options.node, .to = to, .term = c->term, .commit = c->commit
    };
    return message;
}

static void send_copy(struct pl_consensus *c, uint16_t to)
{
    struct pl_consensus_message *message = pl_consensus_send(c, PL_CONSENSUS_COPY, to);

    message->index = c->log.base_index;
    message->index_term = c->log.base_term;
    message->has_members = true;
    message->members = pl_outline_configuration(&c->log, c->log.base_index)->members;
    message->clock_ns = pl_consensus_stamp(c);
}

/* The next entries for a member: of one term, and none behind one about members. */
static uint64_t end_of_message(const struct pl_consensus *c, const struct peer *peer)
{
    uint64_t first = peer->sent + 1, last = peer->matched + c->options.entries_in_flight;
    uint64_t term;

    if (peer->probing || peer->sent < c->log.base_index || first > c->log.last || last < first)
        return peer->sent;
    if (last > c->log.last)
        last = c->log.last;
    term = pl_outline_term(&c->log, first);
    last = pl_outline_last_of(&c->log, last, term);
    for (uint32_t i = 0; i < c->log.configuration_count; i++)
        if (c->log.configurations[i].index >= first && c->log.configurations[i].index < last)
            last = c->log.configurations[i].index;
    return last;
}

/* Rule 11. Never 0. */
static uint64_t confirmed_ns(const struct pl_consensus *c)
{
    uint64_t ns = pl_consensus_answered(c);

    return ns == 0 ? 1 : MIN(ns, c->stamp_ns);
}

static void send_up_to(struct pl_consensus *c, struct peer *peer, uint64_t last)
{
    struct pl_consensus_message *message;
    const struct pl_configuration *configuration;

    if (peer->sent < c->log.base_index) {
        send_copy(c, peer->node);
        return;
    }
    message = pl_consensus_send(c, PL_CONSENSUS_APPEND, peer->node);
    message->index = peer->sent;
    message->index_term = pl_outline_term(&c->log, peer->sent);
    message->last = last;
    message->entry_term = pl_outline_term(&c->log, message->last);
    message->clock_ns = pl_consensus_stamp(c);
    message->stored = confirmed_ns(c);
    configuration = pl_outline_configuration(&c->log, message->last);
    if (message->last > message->index && configuration->index == message->last) {
        message->has_members = true;
        message->members = configuration->members;
    }
    if (message->last > peer->sent)
        peer->sent_ns = c->now_ns;
    peer->sent = message->last;
}

/* Entries when there are some and the member can take them; else this is a heartbeat. */
static void send_append(struct pl_consensus *c, struct peer *peer)
{
    peer->is_held = false;
    send_up_to(c, peer, end_of_message(c, peer));
}

/* A commit needs only one of two followers. Changes of members and handovers wait for nobody. */
static bool may_hold(const struct pl_consensus *c, const struct peer *peer)
{
    const struct peer *prompt = c->is_lazy ? find_peer(c, c->prompt) : NULL;
    const struct pl_configuration *now = pl_consensus_newest(c);

    if (prompt == NULL || prompt == peer || prompt->probing || prompt->counted == 0)
        return false;
    return c->peer_count == 2 && now->members.voter_count == 3 && now->members.old_voter_count == 0 &&
           now->index <= c->commit && c->successor == 0 && peer->sent_ns != 0 &&
           c->now_ns - peer->sent_ns < LAZY_MS * MS;
}

static void offer_entries(struct pl_consensus *c, struct peer *peer)
{
    bool has_entries = end_of_message(c, peer) > peer->sent;

    peer->is_held = has_entries && may_hold(c, peer);
    if (has_entries && !peer->is_held)
        send_append(c, peer);
}

static void offer_held_entries(struct pl_consensus *c)
{
    for (uint32_t i = 0; i < c->peer_count; i++)
        if (c->peers[i].is_held)
            offer_entries(c, &c->peers[i]);
}

static void send_to_all(struct pl_consensus *c)
{
    for (uint32_t i = 0; i < c->peer_count; i++)
        send_append(c, &c->peers[i]);
}

/* Without entries, so that the answer waits for no disk. */
static void ask_voters(struct pl_consensus *c, bool are_quick)
{
    for (struct peer *peer = c->peers; peer < c->peers + c->peer_count; peer++)
        if (peer->is_quick == are_quick && pl_consensus_is_voter(members(c), peer->node))
            send_up_to(c, peer, peer->sent);
}

/* ---- roles ------------------------------------------------------------------------------------------ */

static void begin(struct pl_consensus *c, uint64_t now_ns, struct pl_consensus_step *step)
{
    c->now_ns = now_ns;
    c->step = step;
    step->store_vote = step->received = step->has_members = step->copied = false;
    step->cut = step->first = step->last = step->term = 0;
    step->message_count = 0;
}

void pl_consensus_wait(struct pl_consensus *c)
{
    c->due_ns = c->now_ns + c->timeout_ns + pl_random_next(&c->options.random) % c->timeout_ns;
    if (c->reluctant)
        c->due_ns += 2 * c->timeout_ns;
}

static void follow(struct pl_consensus *c, uint16_t leader)
{
    c->role = PL_CONSENSUS_FOLLOWER;
    c->leader = leader;
    pl_consensus_wait(c);
}

void pl_consensus_store_vote(struct pl_consensus *c, uint64_t term, uint16_t vote)
{
    c->term = term;
    c->vote = vote;
    c->vote_stored = false;
    c->voted_ns = c->now_ns;
    c->step->store_vote = true;
}

/* Of another leader's log, only what is committed is known to be the same. */
void pl_consensus_begin_term(struct pl_consensus *c, uint64_t term, uint16_t vote)
{
    pl_consensus_store_vote(c, term, vote);
    c->agreed = c->answered = c->commit;
    c->leader_clock_ns = 0;
}

void pl_consensus_enter_term(struct pl_consensus *c, uint64_t term)
{
    pl_consensus_begin_term(c, term, 0);
    follow(c, 0);
}

/* Members that are new here begin at the end of the log; the first answer says what they have. */
static void learn_peers(struct pl_consensus *c)
{
    const struct pl_members *all = members(c);
    const struct {
        const uint16_t *nodes;
        uint32_t count;
    } lists[] = { { all->voters, all->voter_count },
                  { all->old_voters, all->old_voter_count },
                  { all->learners, all->learner_count } };
    struct peer peers[PL_CONSENSUS_PEERS_MAX];
    uint32_t count = 0;

    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++)
        for (uint32_t j = 0; j < lists[i].count; j++) {
            uint16_t node = lists[i].nodes[j];
            struct peer *known = find_peer(c, node);
            bool twice = false;

            for (uint32_t k = 0; k < count; k++)
                twice = twice || peers[k].node == node;
            if (node == c->options.node || twice)
                continue;
            peers[count] = (struct peer){
                .node = node, .probing = true, .is_quick = true, .sent = c->log.last, .heard_ns = c->now_ns
            };
            if (known != NULL)
                peers[count] = *known;
            count++;
        }
    for (uint32_t i = 0; i < count; i++)
        c->peers[i] = peers[i];
    c->peer_count = count;
}

/* ---- the leader's log ------------------------------------------------------------------------------- */

/* One more entry of this node's own. False: there is no memory. */
static bool append_own(struct pl_consensus *c, const struct pl_members *about)
{
    uint64_t index = c->log.last + 1;

    if (pl_outline_reserve(&c->log) != 0)
        return false;
    PL_ASSERT(c->step->first == 0);
    pl_outline_extend(&c->log, index, c->term, about);
    c->step->first = c->step->last = index;
    c->step->term = c->term;
    if (about != NULL) {
        c->step->has_members = true;
        c->step->members = *about;
        learn_peers(c);
    }
    for (uint32_t i = 0; i < c->peer_count; i++)
        offer_entries(c, &c->peers[i]);
    return true;
}

static bool leads_in_own_term(const struct pl_consensus *c)
{
    return c->role == PL_CONSENSUS_LEADER && pl_outline_term(&c->log, c->commit) == c->term;
}

/* The old voters leave once both halves agree; a leader that is no member any more goes when that is committed. */
static void complete_change(struct pl_consensus *c)
{
    const struct pl_configuration *now = pl_consensus_newest(c);
    struct pl_members next = now->members;

    if (!leads_in_own_term(c) || now->index > c->commit)
        return;
    if (next.old_voter_count > 0) {
        next.old_voter_count = 0;
        append_own(c, &next);
    } else if (!pl_consensus_is_voter(&next, c->options.node)) {
        send_to_all(c);
        follow(c, 0);
    }
}

static uint64_t stored_by(const struct pl_consensus *c, uint16_t node)
{
    const struct peer *peer = find_peer(c, node);

    if (node == c->options.node)
        return c->stored;
    return peer == NULL ? 0 : peer->counted;
}

static void advance_commit(struct pl_consensus *c)
{
    uint64_t index = pl_consensus_majority(c, stored_by);

    if (index <= c->commit || pl_outline_term(&c->log, index) != c->term)
        return;
    c->commit = index;
    complete_change(c);
}

/* ---- winning ----------------------------------------------------------------------------------------- */

void pl_consensus_lead(struct pl_consensus *c)
{
    c->role = PL_CONSENSUS_LEADER;
    c->leader = c->options.node;
    c->due_ns = c->now_ns + c->heartbeat_ns;
    c->obstructs = false; /* who leads brings its log to the others */
    c->successor = c->prompt = 0;
    c->gave = false;
    c->round = 0;
    c->backoff_ns = 0;
    c->peer_count = 0;
    learn_peers(c);
    if (append_own(c, NULL))
        send_to_all(c);
    else
        follow(c, 0);
}

/* ---- following -------------------------------------------------------------------------------------- */

static uint64_t answered_for(const struct pl_consensus *c)
{
    uint64_t known = c->agreed > c->commit ? c->agreed : c->commit;

    return c->stored < known ? c->stored : known;
}

static struct pl_consensus_message *answer(struct pl_consensus *c, uint16_t leader, uint64_t index,
                                           bool granted)
{
    struct pl_consensus_message *reply = pl_consensus_send(c, PL_CONSENSUS_APPEND_REPLY, leader);

    reply->index = index;
    reply->granted = granted;
    reply->stored = c->answered = answered_for(c);
    reply->clock_ns = c->leader_clock_ns;
    reply->copying = c->copying;
    c->answered_ns = c->now_ns;
    return reply;
}

/*
 * Of an entry that is committed only the index travels. All that is committed is in the log of whoever leads in a later term, so
 * the index means the same entry here, up to where this log is known to be the `same`.
 */
static void learn_commit(struct pl_consensus *c, uint64_t commit, uint64_t same)
{
    uint64_t index = commit < same ? commit : same;

    if (index > c->commit)
        c->commit = index;
}

/* Until the least election time has passed, this node votes for nobody else: rule 6. */
static void hear(struct pl_consensus *c, const struct pl_consensus_message *message)
{
    PL_ASSERT(c->role != PL_CONSENSUS_LEADER);
    follow(c, message->from);
    c->heard_ns = c->now_ns;
    c->backoff_ns = 0;
    c->obstructs = false;
    if (message->clock_ns > c->leader_clock_ns)
        c->leader_clock_ns = message->clock_ns;
}

/* The entries that are not here yet, in place of others that are. False: there is no memory, and nothing has changed. */
static bool take_entries(struct pl_consensus *c, const struct pl_consensus_message *message)
{
    uint64_t same = message->index;

    while (same < message->last && same < c->log.last &&
           pl_outline_term(&c->log, same + 1) == message->entry_term)
        same++;
    if (same == message->last)
        return true;
    if (pl_outline_reserve(&c->log) != 0)
        return false;
    if (same < c->log.last) {
        PL_ASSERT(same >= c->commit);
        pl_outline_cut(&c->log, same + 1);
        c->step->cut = same + 1;
        c->stored = c->stored < same ? c->stored : same;
        c->promised = c->promised < same ? c->promised : same;
    }
    pl_outline_extend(&c->log, message->last, message->entry_term,
                      message->has_members ? &message->members : NULL);
    c->step->first = same + 1;
    c->step->last = message->last;
    c->step->term = message->entry_term;
    c->step->received = true;
    return true;
}

/* What lies before the log's base is committed, and so the same everywhere. */
static void skip_to_base(const struct pl_consensus *c, struct pl_consensus_message *message)
{
    if (message->index >= c->log.base_index)
        return;
    message->index = c->log.base_index;
    message->index_term = c->log.base_term;
    if (message->last < message->index)
        message->last = message->index;
}

static void refuse_append(struct pl_consensus *c, const struct pl_consensus_message *message)
{
    struct pl_consensus_message *reply = answer(c, message->from, message->index, false);
    uint64_t before = message->index - 1;

    reply->last =
        pl_outline_last_of(&c->log, before < c->log.last ? before : c->log.last, message->index_term);
    reply->entry_term = pl_outline_term(&c->log, reply->last);
}

/* New entries are answered for when they are on disk; only a leader that has heard nothing for a while hears sooner. */
static void receive_append(struct pl_consensus *c, const struct pl_consensus_message *message)
{
    struct pl_consensus_message rest = *message;

    hear(c, message);
    skip_to_base(c, &rest);
    if (rest.index > c->log.last || pl_outline_term(&c->log, rest.index) != rest.index_term) {
        refuse_append(c, message);
        return;
    }
    if (!take_entries(c, &rest))
        return;
    if (rest.last > c->agreed)
        c->agreed = rest.last;
    learn_commit(c, message->commit, c->agreed);
    if (c->step->first == 0 || c->now_ns - c->answered_ns >= c->heartbeat_ns)
        answer(c, message->from, message->index, true);
}

/* A late message must not take away what this node has answered for since: a log that has the entry goes on. */
static bool has_entry(const struct pl_consensus *c, uint64_t index, uint64_t term)
{
    return index <= c->commit || (index <= c->log.last && pl_outline_term(&c->log, index) == term);
}

static void receive_copy(struct pl_consensus *c, const struct pl_consensus_message *message)
{
    hear(c, message);
    if (!has_entry(c, message->index, message->index_term)) {
        pl_outline_restart(&c->log, message->index, message->index_term, &message->members);
        c->stored = 0;
        c->promised = message->index;
        c->step->copied = true;
    }
    if (message->index > c->agreed)
        c->agreed = message->index;
    if (message->index > c->commit)
        c->commit = message->index;
    answer(c, message->from, message->index, true);
}

/* ---- leading ---------------------------------------------------------------------------------------- */

static void tell_successor(struct pl_consensus *c)
{
    const struct peer *peer = find_peer(c, c->successor);

    if (c->successor == 0 || c->gave || peer == NULL || peer->counted != c->log.last)
        return;
    c->gave = true;
    pl_consensus_send(c, PL_CONSENSUS_STAND, c->successor);
}

/*
 * The logs part somewhere before `index`. Neither side looks behind entries that are newer than the other's there, so each
 * round passes a whole term.
 */
static void look_before(struct pl_consensus *c, struct peer *peer, const struct pl_consensus_message *message)
{
    uint64_t last = message->last;

    if (message->index <= peer->matched || (peer->probing && message->index != peer->sent))
        return;
    if (last > c->log.base_index)
        last = pl_outline_last_of(&c->log, last, message->entry_term);
    peer->probing = true;
    peer->sent = last > peer->matched ? last : peer->matched;
    send_append(c, peer);
}

/* It says so after it has heard what was sent when the entry was matched already: this is no late message. */
static bool has_forgotten(const struct peer *peer, const struct pl_consensus_message *message)
{
    return message->index <= peer->matched && message->clock_ns > peer->matched_ns;
}

static void receive_append_reply(struct pl_consensus *c, const struct pl_consensus_message *message)
{
    struct peer *peer = find_peer(c, message->from);
    bool progress;

    if (c->role != PL_CONSENSUS_LEADER || peer == NULL)
        return;
    peer->heard_ns = c->now_ns;
    if (message->clock_ns > peer->clock_ns) {
        peer->is_quick = message->clock_ns > pl_consensus_answered(c);
        peer->clock_ns = message->clock_ns;
    }
    /* One that copies its state may wait for just that, and nobody may be left without it who counts. */
    learn_commit(c, message->commit, c->log.last);
    if (!message->granted) {
        if (has_forgotten(peer, message))
            peer->forgot_ns = c->now_ns;
        look_before(c, peer, message);
        return;
    }
    progress = message->stored > peer->matched || (peer->probing && message->index == peer->sent);
    if (message->copying) {
        peer->counted = 0; /* it may have lost its state since */
    } else if (message->stored > peer->counted) {
        peer->counted = message->stored;
        progress = true;
        if (peer->counted > stored_by(c, c->prompt))
            c->prompt = peer->node;
    }
    if (message->stored > peer->matched) {
        peer->matched = message->stored;
        peer->matched_ns = MAX(c->now_ns, c->stamp_ns);
    }
    if (peer->sent < peer->matched || (peer->probing && message->index == peer->sent)) {
        peer->probing = false;
        peer->sent = peer->sent > peer->matched ? peer->sent : peer->matched;
    }
    if (!progress)
        return;
    advance_commit(c);
    if (c->role != PL_CONSENSUS_LEADER)
        return;
    offer_entries(c, peer);
    tell_successor(c);
}

static uint64_t heard_of(const struct pl_consensus *c, uint16_t node)
{
    const struct peer *peer = find_peer(c, node);

    if (node == c->options.node)
        return UINT64_MAX;
    return peer == NULL ? 0 : peer->heard_ns;
}

static bool has_lost_majority(const struct pl_consensus *c)
{
    uint64_t heard_ns = pl_consensus_majority(c, heard_of);

    return heard_ns < c->now_ns && c->now_ns - heard_ns > 2 * c->timeout_ns;
}

/* Writes pause during a handover. Only a node that should not lead waits for a successor that answers but is slow. */
static uint64_t handover_limit_ns(const struct pl_consensus *c)
{
    if (!c->gave && c->now_ns - heard_of(c, c->successor) > c->election_ns)
        return c->election_ns;
    return c->reluctant && !c->gave ? SLOW_HANDOVER_TIMEOUTS * c->timeout_ns : c->timeout_ns;
}

/* The quick voters have not answered in time. If the others do not either, the heartbeats repeat the question. */
static void widen_round(struct pl_consensus *c)
{
    if (c->round_ns == 0 || c->now_ns - c->round_ns < LAZY_MS * MS)
        return;
    c->round_ns = 0;
    if (pl_consensus_answered(c) < c->round)
        ask_voters(c, false);
}

static void go_on_leading(struct pl_consensus *c)
{
    if (has_lost_majority(c)) {
        follow(c, 0);
        return;
    }
    if (c->successor != 0 && c->now_ns - c->successor_ns > handover_limit_ns(c)) {
        c->successor = 0;
        if (c->gave) { /* the message may still arrive: only another term ends that */
            if (c->reluctant)
                follow(c, 0); /* as a candidate it would beat a successor with a slower disk */
            else
                pl_election_stand(c, false, true);
            return;
        }
    }
    if (c->now_ns < c->due_ns) {
        offer_held_entries(c);
        widen_round(c);
        return;
    }
    c->due_ns = c->now_ns + c->heartbeat_ns;
    send_to_all(c);
    complete_change(c);
}

/* ---- events ----------------------------------------------------------------------------------------- */

void pl_consensus_tick(struct pl_consensus *c, uint64_t now_ns, struct pl_consensus_step *step)
{
    begin(c, now_ns, step);
    if (c->term == 0 && is_alone(c) && now_ns > c->heard_ns)
        c->due_ns = now_ns; /* a new group has had no leader, so rule 6 protects none */
    if (c->role == PL_CONSENSUS_LEADER)
        go_on_leading(c);
    else if (now_ns >= c->due_ns && c->vote_stored && pl_election_may_stand(c))
        pl_election_time_out(c);
    else if (now_ns >= c->due_ns && !c->copying) /* a copy goes on asking it for pages */
        c->leader = 0; /* or a node without a vote would name a dead leader for ever */
}

void pl_consensus_receive(struct pl_consensus *c, uint64_t now_ns, const struct pl_consensus_message *message,
                          struct pl_consensus_step *step)
{
    bool from_leader = message->kind == PL_CONSENSUS_APPEND || message->kind == PL_CONSENSUS_COPY;

    begin(c, now_ns, step);
    if (message->kind == PL_CONSENSUS_VOTE) {
        pl_election_receive(c, message);
        return;
    }
    if (message->term > c->term && !(message->trial && message->granted))
        pl_consensus_enter_term(c, message->term);
    if (message->kind == PL_CONSENSUS_VOTE_REPLY) {
        pl_election_receive_reply(c, message);
    } else if (message->term < c->term) {
        if (from_leader) /* it learns the term, and steps down */
            pl_consensus_send(c, PL_CONSENSUS_APPEND_REPLY, message->from);
    } else if (pl_fork_notice(c, message)) {
        return;
    } else if (message->kind == PL_CONSENSUS_APPEND) {
        receive_append(c, message);
    } else if (message->kind == PL_CONSENSUS_APPEND_REPLY) {
        receive_append_reply(c, message);
    } else if (message->kind == PL_CONSENSUS_COPY) {
        receive_copy(c, message);
    } else if (c->leader == message->from && pl_election_may_stand(c)) {
        pl_election_stand(c, false, true);
    }
}

uint64_t pl_consensus_append(struct pl_consensus *c, uint64_t now_ns, struct pl_consensus_step *step)
{
    begin(c, now_ns, step);
    if (c->role != PL_CONSENSUS_LEADER || c->successor != 0 || !append_own(c, NULL))
        return 0;
    return c->log.last;
}

void pl_consensus_stored(struct pl_consensus *c, uint64_t now_ns, uint64_t index, uint64_t term,
                         struct pl_consensus_step *step)
{
    begin(c, now_ns, step);
    /* It may have been cut since, or trimmed. */
    if (index <= c->stored || index < c->log.base_index || index > c->log.last ||
        pl_outline_term(&c->log, index) != term)
        return;
    c->stored = index;
    if (c->role == PL_CONSENSUS_LEADER)
        advance_commit(c);
    else if (c->leader != 0 && answered_for(c) > c->answered)
        answer(c, c->leader, answered_for(c), true);
}

void pl_consensus_shortened(struct pl_consensus *c, uint16_t node, uint64_t last)
{
    struct peer *peer = find_peer(c, node);

    if (peer != NULL && peer->sent > last && last >= peer->matched) {
        peer->sent = last;
        peer->sent_ns = 0;
    }
}

void pl_consensus_vote_stored(struct pl_consensus *c, uint64_t now_ns, uint64_t term,
                              struct pl_consensus_step *step)
{
    begin(c, now_ns, step);
    if (term != c->term || c->vote_stored)
        return;
    c->vote_stored = true;
    if (c->leader == 0 && c->vote != 0)
        pl_election_await_votes(c);
    if (c->role != PL_CONSENSUS_CANDIDATE || c->trial || c->vote != c->options.node)
        return;
    pl_election_count(c, c->options.node);
}

static bool equal_voters(const struct pl_members *a, const struct pl_members *b)
{
    for (uint32_t i = 0; i < a->voter_count; i++)
        if (!pl_consensus_lists(b->voters, b->voter_count, a->voters[i]))
            return false;
    return a->voter_count == b->voter_count;
}

bool pl_consensus_change(struct pl_consensus *c, uint64_t now_ns, const struct pl_members *to,
                         struct pl_consensus_step *step)
{
    const struct pl_configuration *now = pl_consensus_newest(c);
    struct pl_members next = *to;

    begin(c, now_ns, step);
    if (!leads_in_own_term(c) || c->successor != 0 || now->index > c->commit ||
        now->members.old_voter_count > 0 || to->voter_count == 0)
        return false;
    if (!equal_voters(&now->members, to)) {
        next.old_voter_count = now->members.voter_count;
        for (uint32_t i = 0; i < next.old_voter_count; i++)
            next.old_voters[i] = now->members.voters[i];
    }
    return append_own(c, &next);
}

bool pl_consensus_give(struct pl_consensus *c, uint64_t now_ns, uint16_t node, struct pl_consensus_step *step)
{
    begin(c, now_ns, step);
    if (c->role != PL_CONSENSUS_LEADER || c->successor != 0 || c->gave || node == c->options.node ||
        !pl_consensus_lists(members(c)->voters, members(c)->voter_count, node))
        return false;
    c->successor = node;
    c->successor_ns = now_ns;
    offer_held_entries(c);
    tell_successor(c);
    return true;
}

void pl_consensus_withdraw(struct pl_consensus *c, uint16_t node)
{
    if (c->successor == node && !c->gave)
        c->successor = 0;
}

/* ---- opening and closing ---------------------------------------------------------------------------- */

static uint64_t or_default(uint64_t value, uint64_t fallback)
{
    return value == 0 ? fallback : value;
}

int pl_consensus_new(const struct pl_consensus_options *options, uint64_t now_ns, struct pl_consensus **out)
{
    struct pl_consensus *c = calloc(1, sizeof *c);
    int rc;

    if (c == NULL)
        return PL_ENOMEM;
    rc = pl_outline_init(&c->log, options->base_index, options->base_term, &options->base_members);
    if (rc != 0) {
        free(c);
        return rc;
    }
    c->options = *options;
    c->options.entries_in_flight = (uint32_t)or_default(options->entries_in_flight, ENTRIES_IN_FLIGHT);
    c->heartbeat_ns = or_default(options->heartbeat_ms, HEARTBEAT_MS) * MS;
    c->election_ns = or_default(options->election_ms, ELECTION_MS) * MS;
    pl_consensus_set_slack(c, 0);
    c->term = options->term;
    c->vote = options->vote;
    c->vote_stored = true;
    c->commit = c->agreed = c->answered = options->commit;
    c->stored = options->base_index;
    c->now_ns = c->heard_ns = now_ns;
    pl_consensus_wait(c);
    *out = c;
    return 0;
}

void pl_consensus_free(struct pl_consensus *c)
{
    if (c == NULL)
        return;
    pl_outline_deinit(&c->log);
    free(c);
}

int pl_consensus_restore(struct pl_consensus *c, uint64_t term, const struct pl_members *about)
{
    int rc = pl_outline_reserve(&c->log);

    if (rc != 0)
        return rc;
    pl_outline_extend(&c->log, c->log.last + 1, term, about);
    c->stored = c->log.last;
    return 0;
}

void pl_consensus_set_lazy(struct pl_consensus *c, bool is_lazy)
{
    c->is_lazy = is_lazy;
}

void pl_consensus_set_reluctant(struct pl_consensus *c, bool reluctant)
{
    c->reluctant = reluctant;
}

/* What is not on disk yet was never answered for. Votes that are on their way must not make it lead. */
void pl_consensus_set_copying(struct pl_consensus *c, bool copying)
{
    if (copying && !c->copying)
        c->promised = c->stored;
    if (copying && c->role == PL_CONSENSUS_CANDIDATE)
        follow(c, 0);
    c->copying = copying;
}

uint64_t pl_consensus_promised(const struct pl_consensus *c)
{
    return c->copying ? c->promised : UINT64_MAX;
}

void pl_consensus_resume_copying(struct pl_consensus *c, uint64_t promised)
{
    c->copying = true;
    c->promised = promised < c->log.last ? promised : c->log.last;
}

void pl_consensus_learn_commit(struct pl_consensus *c, uint64_t index)
{
    PL_ASSERT(c->role != PL_CONSENSUS_LEADER);
    learn_commit(c, index, c->agreed);
}

bool pl_consensus_is_whole(const struct pl_consensus *c, uint16_t node)
{
    return node == c->options.node ? !c->copying : stored_by(c, node) > 0;
}

void pl_consensus_trim(struct pl_consensus *c, uint64_t index)
{
    PL_ASSERT(index <= c->commit);
    if (index > c->log.base_index)
        pl_outline_trim(&c->log, index);
}

/* ---- confirming the lead ---------------------------------------------------------------------------- */

void pl_consensus_begin_round(struct pl_consensus *c, uint64_t now_ns, struct pl_consensus_step *step)
{
    begin(c, now_ns, step);
    if (!pl_consensus_wants_round(c))
        return;
    c->round = pl_consensus_stamp(c);
    c->round_ns = now_ns;
    ask_voters(c, true);
}

uint64_t pl_consensus_confirmed(const struct pl_consensus *c)
{
    return leads_in_own_term(c) ? pl_consensus_answered(c) : 0;
}

bool pl_consensus_is_in_office(const struct pl_consensus *c)
{
    return leads_in_own_term(c) && !c->gave;
}
