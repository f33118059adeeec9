/* SPDX-License-Identifier: MIT */
#include "cluster_internal.h"

#include <raft.h>

/*
 * storage/raft/consensus.h as far as the simulated cluster uses it, with libraft behind it:
 *
 *     call ─▸ raft_event ─▸ raft_step() ─▸ raft_update ─▸ pl_consensus_step
 *
 * libraft counts one entry more: its first one names the founders, and every node has that. It needs fences:
 *
 *  - The only voter starts in a new term, once that is on disk. It would lead in its old one again.
 *  - Members change one at a time, after an entry of the leader's own term is committed. The voters never shrink to one.
 *  - An entry about members travels alone. Behind others, it would be remembered under the first one's index.
 *  - Entries that the receiver keeps no longer are not shown to it. It would append them to its log.
 *  - Late refusals of what was confirmed since are dropped. The leader would never send that node an entry again.
 *
 * What remains are standstills. A voter that is cut off while it is made one denies its vote, and so does one whose term is
 * ahead of a better log's. A leader that is to vote no more counts itself among the voters that it reaches, and stays.
 */
enum { FOUNDERS_TERM = 1, PARTS_MAX = PL_CONSENSUS_MESSAGES_MAX / NODES };

/* A member's rank. */
enum { NO_MEMBER, LEARNER, VOTER };

struct pl_consensus {
    struct raft raft;
    struct pl_consensus_options options;
    enum { CLOSED, OPENING, OPEN } state; /* OPENING: its new term is on the way to the disk */
    struct log log;                       /* each entry has the members as of it */
    uint64_t commit;
    bool copying; /* until `copy` is on disk */
    struct raft_snapshot_metadata copy;
    bool changing; /* until the members are those wanted, or it leads no more */
    struct pl_members wanted;
};

static const char *const addresses[NODES + 1] = { "0", "1", "2", "3", "4", "5" };

static uint64_t to_theirs(uint64_t index)
{
    return index + 1;
}

static uint64_t to_ours(raft_index index)
{
    return index > 0 ? index - 1 : 0;
}

/* ---- members ---------------------------------------------------------------------------------------- */

static int rank_of(const struct pl_members *members, uint16_t node)
{
    if (is_listed(members->voters, members->voter_count, node))
        return VOTER;
    return is_listed(members->learners, members->learner_count, node) ? LEARNER : NO_MEMBER;
}

static struct raft_configuration to_configuration(const struct pl_members *members)
{
    struct raft_configuration configuration;

    raft_configuration_init(&configuration);
    for (uint16_t i = 1; i <= NODES; i++) {
        int rank = rank_of(members, i);

        if (rank != NO_MEMBER && raft_configuration_add(&configuration, i, addresses[i],
                                                        rank == VOTER ? RAFT_VOTER : RAFT_STANDBY) != 0)
            abort();
    }
    return configuration;
}

static const struct pl_members *members_at(struct log *log, uint64_t index)
{
    return index <= log->base ? &log->members : &at(log, index)->members;
}

static bool is_only_voter(struct pl_consensus *c)
{
    const struct pl_members *members = members_at(&c->log, c->log.last);

    return members->voter_count == 1 && members->voters[0] == c->options.node;
}

/* Who is to change next: those who rise come first, and the leader comes last. 0: nobody. */
static uint16_t next_to_change(const struct pl_members *now, const struct pl_members *wanted, uint16_t leader)
{
    for (uint16_t i = 1; i <= NODES; i++)
        if (rank_of(now, i) < rank_of(wanted, i))
            return i;
    for (uint16_t i = 1; i <= NODES; i++)
        if (i != leader && rank_of(now, i) > rank_of(wanted, i))
            return i;
    return rank_of(now, leader) > rank_of(wanted, leader) ? leader : 0;
}

/* A newcomer learns before it votes. */
static struct pl_members with_next_change(const struct pl_members *now, const struct pl_members *wanted,
                                          uint16_t node)
{
    struct pl_members members = { 0 };

    for (uint16_t i = 1; i <= NODES; i++) {
        int rank = rank_of(now, i);

        if (i == node)
            rank = rank < rank_of(wanted, i) ? rank + 1 : rank_of(wanted, i);
        if (rank == VOTER)
            members.voters[members.voter_count++] = i;
        if (rank == LEARNER)
            members.learners[members.learner_count++] = i;
    }
    return members;
}

/* ---- entries ---------------------------------------------------------------------------------------- */

/* libraft knows an entry by its term alone, but wants some bytes with it. `members`: NULL, or what it is about. */
static struct raft_entry make_entry(uint64_t term, const struct pl_members *members)
{
    struct raft_entry entry = { .term = term, .type = RAFT_COMMAND, .buf = { raft_calloc(1, 8), 8 } };

    if (members != NULL) {
        struct raft_configuration configuration = to_configuration(members);

        raft_free(entry.buf.base);
        entry.type = RAFT_CHANGE;
        if (raft_configuration_encode(&configuration, &entry.buf) != 0)
            abort();
        raft_configuration_close(&configuration);
    }
    entry.batch = entry.buf.base;
    return entry;
}

static void add_to_log(struct log *log, uint64_t term, const struct pl_members *members)
{
    struct entry entry = { .term = term, .has_members = members != NULL };

    entry.members = members != NULL ? *members : *members_at(log, log->last);
    log->last++;
    *at(log, log->last) = entry;
}

/* Up to which entry they can be sent together. */
static uint64_t end_of_part(struct log *log, uint64_t first, uint64_t last)
{
    while (first < last && !at(log, first)->has_members && !at(log, first + 1)->has_members &&
           at(log, first)->term == at(log, first + 1)->term)
        first++;
    return first;
}

/* ---- out: what libraft wants ------------------------------------------------------------------------ */

/* NULL: there is no room. That is a lost message, as there are others. */
static struct pl_consensus_message *add_message(struct pl_consensus *c, struct pl_consensus_step *step,
                                                enum pl_consensus_kind kind, uint16_t to)
{
    struct pl_consensus_message *message;

    if (step->message_count == PL_CONSENSUS_MESSAGES_MAX)
        return NULL;
    message = &step->messages[step->message_count++];
    *message = (struct pl_consensus_message){
        .kind = kind, .from = c->options.node, .to = to, .term = raft_current_term(&c->raft)
    };
    return message;
}

static void send_entries(struct pl_consensus *c, uint16_t to, const struct raft_append_entries *append,
                         struct pl_consensus_step *step)
{
    uint64_t index = to_ours(append->prev_log_index);
    uint64_t last = to_ours(append->prev_log_index + append->n_entries);

    for (int part = 0; part == 0 || (part < PARTS_MAX && index < last); part++) {
        struct pl_consensus_message *message = add_message(c, step, PL_CONSENSUS_APPEND, to);

        if (message == NULL)
            return;
        message->index = message->last = index;
        message->index_term = term_at(&c->log, index);
        message->commit = to_ours(append->leader_commit);
        if (index == last)
            return;
        index = message->last = end_of_part(&c->log, index + 1, last);
        message->entry_term = at(&c->log, index)->term;
        message->has_members = at(&c->log, index)->has_members;
        message->members = at(&c->log, index)->members;
    }
}

static void send_vote(struct pl_consensus_message *message, const struct raft_request_vote *vote)
{
    message->term = vote->term;
    message->index = to_ours(vote->last_log_index);
    message->index_term = vote->last_log_term;
    message->trial = vote->pre_vote;
    message->transfer = vote->disrupt_leader;
}

static void send_answer(struct pl_consensus_message *message, const struct raft_append_entries_result *result)
{
    message->granted = result->rejected == 0;
    message->index = to_ours(result->rejected);
    message->last = to_ours(result->last_log_index);
    message->stored = message->granted ? message->last : 0;
}

static void send_message(struct pl_consensus *c, const struct raft_message *theirs,
                         struct pl_consensus_step *step)
{
    static const enum pl_consensus_kind kinds[] = {
        [RAFT_APPEND_ENTRIES_RESULT] = PL_CONSENSUS_APPEND_REPLY,
        [RAFT_REQUEST_VOTE] = PL_CONSENSUS_VOTE,
        [RAFT_REQUEST_VOTE_RESULT] = PL_CONSENSUS_VOTE_REPLY,
        [RAFT_INSTALL_SNAPSHOT] = PL_CONSENSUS_COPY,
        [RAFT_TIMEOUT_NOW] = PL_CONSENSUS_STAND,
    };
    uint16_t to = (uint16_t)theirs->server_id;
    struct pl_consensus_message *message;

    if (theirs->type == RAFT_APPEND_ENTRIES) {
        send_entries(c, to, &theirs->append_entries, step);
        return;
    }
    message = add_message(c, step, kinds[theirs->type], to);
    if (message == NULL)
        return;
    if (theirs->type == RAFT_APPEND_ENTRIES_RESULT) {
        send_answer(message, &theirs->append_entries_result);
    } else if (theirs->type == RAFT_REQUEST_VOTE) {
        send_vote(message, &theirs->request_vote);
    } else if (theirs->type == RAFT_REQUEST_VOTE_RESULT) {
        message->term = theirs->request_vote_result.term;
        message->trial = theirs->request_vote_result.pre_vote;
        message->granted = theirs->request_vote_result.vote_granted;
    } else if (theirs->type == RAFT_INSTALL_SNAPSHOT) {
        message->index = c->log.base;
        message->index_term = c->log.base_term;
        message->has_members = true;
        message->members = c->log.members;
    } else {
        message->index = to_ours(theirs->timeout_now.last_log_index);
        message->index_term = theirs->timeout_now.last_log_term;
    }
}

/* `members`: of the last one, or NULL. */
static void take_entries(struct pl_consensus *c, const struct raft_update *update,
                         const struct pl_members *members, struct pl_consensus_step *step)
{
    const struct raft_entry *entries = update->entries.batch;
    uint32_t count = update->entries.n;

    step->first = to_ours(update->entries.index);
    step->last = step->first + count - 1;
    step->term = entries[0].term;
    step->has_members = members != NULL;
    if (members != NULL)
        step->members = *members;
    if (step->first <= c->log.last)
        step->cut = step->first;
    c->log.last = step->first - 1;
    for (uint32_t i = 0; i < count; i++)
        add_to_log(&c->log, step->term, i + 1 == count ? members : NULL);
    raft_free(entries[0].batch);
}

static void begin_copy(struct pl_consensus *c, const struct raft_update *update,
                       const struct pl_members *members, struct pl_consensus_step *step)
{
    step->copied = c->copying = true;
    c->copy = update->snapshot.metadata;
    c->log.base = c->log.last = c->commit = to_ours(c->copy.index);
    c->log.base_term = c->copy.term;
    c->log.members = *members;
    raft_free(update->snapshot.chunk.base);
}

static bool handle(struct pl_consensus *c, uint64_t now_ns, struct raft_event *event,
                   const struct pl_members *members, struct pl_consensus_step *step);

/*
 * The only voter takes all that it has for committed, whatever the term: here that counts from its own first entry on.
 * libraft itself has to be told when a change of members is committed.
 */
static void advance_commit(struct pl_consensus *c, uint64_t now_ns, struct pl_consensus_step *step)
{
    uint64_t commit = to_ours(raft_commit_index(&c->raft));
    uint64_t change = to_ours(c->raft.configuration_uncommitted_index);
    struct raft_event event = { .type = RAFT_CONFIGURATION };

    if (commit > c->commit &&
        (raft_state(&c->raft) != RAFT_LEADER || term_at(&c->log, commit) == raft_current_term(&c->raft)))
        c->commit = commit;
    if (change == 0 || change > c->commit)
        return;
    event.configuration.index = to_theirs(change);
    event.configuration.conf = to_configuration(members_at(&c->log, change));
    handle(c, now_ns, &event, NULL, step);
}

/* `members`: of the event's last entry, or NULL. False: libraft refuses. */
static bool handle(struct pl_consensus *c, uint64_t now_ns, struct raft_event *event,
                   const struct pl_members *members, struct pl_consensus_step *step)
{
    struct raft_update update;

    event->time = now_ns / MS;
    if (raft_step(&c->raft, event, &update) != 0)
        return false;
    if ((update.flags & (RAFT_UPDATE_CURRENT_TERM | RAFT_UPDATE_VOTED_FOR)) != 0)
        step->store_vote = true;
    if ((update.flags & (RAFT_UPDATE_ENTRIES)) != 0)
        take_entries(c, &update, members, step);
    if ((update.flags & (RAFT_UPDATE_SNAPSHOT)) != 0)
        begin_copy(c, &update, members, step);
    if ((update.flags & (RAFT_UPDATE_MESSAGES)) != 0)
        for (unsigned i = 0; i < update.messages.n; i++)
            send_message(c, &update.messages.batch[i], step);
    advance_commit(c, now_ns, step);
    return true;
}

/* ---- start ------------------------------------------------------------------------------------------ */

static void prepare(struct pl_consensus *c)
{
    if (raft_init(&c->raft, NULL, NULL, c->options.node, addresses[c->options.node]) != 0)
        abort();
    c->raft.tracer = NULL;
    c->raft.current_term = c->options.term > 0 ? c->options.term : FOUNDERS_TERM;
    c->raft.voted_for = c->options.vote;
    raft_seed(&c->raft, (unsigned)pl_random_next(&c->options.random));
    raft_set_pre_vote(&c->raft, true);
    raft_set_heartbeat_timeout(&c->raft, 50);
    raft_set_election_timeout(&c->raft, 300);
    raft_set_install_snapshot_timeout(&c->raft, 300);
    raft_set_max_inflight_entries(&c->raft, c->options.entries_in_flight);
}

int pl_consensus_new(const struct pl_consensus_options *options, uint64_t now_ns, struct pl_consensus **out)
{
    struct pl_consensus *c = calloc(1, sizeof *c);

    (void)now_ns;
    if (c == NULL)
        return PL_ENOMEM;
    c->options = *options;
    c->log.base = c->log.last = options->base_index;
    c->log.base_term = options->base_index > 0 ? options->base_term : FOUNDERS_TERM;
    c->log.members = options->base_members;
    c->commit = options->commit;
    prepare(c);
    *out = c;
    return 0;
}

void pl_consensus_free(struct pl_consensus *c)
{
    if (c->copying)
        raft_configuration_close(&c->copy.configuration);
    raft_close(&c->raft, NULL);
    free(c);
}

int pl_consensus_restore(struct pl_consensus *c, uint64_t term, const struct pl_members *members)
{
    add_to_log(&c->log, term, members);
    return 0;
}

static void open_raft(struct pl_consensus *c, uint64_t now_ns, struct pl_consensus_step *step)
{
    struct log *log = &c->log;
    struct raft_entry *entries = malloc((log->last - log->base + 1) * sizeof *entries);
    struct raft_snapshot_metadata base = { .index = to_theirs(log->base), .term = log->base_term };
    struct raft_event event = { .type = RAFT_START };
    unsigned count = 0;

    event.start.term = raft_current_term(&c->raft);
    event.start.voted_for = raft_voted_for(&c->raft);
    event.start.start_index = 1;
    if (log->base > 0) {
        base.configuration = to_configuration(&log->members);
        base.configuration_index = base.index;
        event.start.metadata = &base;
        event.start.start_index = base.index + 1;
    } else {
        entries[count++] = make_entry(FOUNDERS_TERM, &log->members);
    }
    for (uint64_t i = log->base + 1; i <= log->last; i++)
        entries[count++] =
            make_entry(at(log, i)->term, at(log, i)->has_members ? &at(log, i)->members : NULL);
    event.start.entries = entries;
    event.start.n_entries = count;
    c->state = OPEN;
    if (!handle(c, now_ns, &event, NULL, step))
        abort();
    while (count > 0)
        raft_free(entries[--count].batch);
    free(entries);
}

static void start(struct pl_consensus *c, uint64_t now_ns, struct pl_consensus_step *step)
{
    if (!is_only_voter(c)) {
        open_raft(c, now_ns, step);
        return;
    }
    c->state = OPENING;
    c->raft.current_term++;
    c->raft.voted_for = c->options.node;
    step->store_vote = true;
}

/* ---- in: what happens ------------------------------------------------------------------------------- */

static bool submit(struct pl_consensus *c, uint64_t now_ns, const struct pl_members *members,
                   struct pl_consensus_step *step)
{
    struct raft_entry entry = make_entry(raft_current_term(&c->raft), members);
    struct raft_event event = { .type = RAFT_SUBMIT, .submit = { .entries = &entry, .n = 1 } };
    bool taken = c->state == OPEN && handle(c, now_ns, &event, members, step);

    if (!taken)
        raft_free(entry.batch);
    return taken;
}

static bool has_committed_in_term(struct pl_consensus *c)
{
    return raft_state(&c->raft) == RAFT_LEADER && term_at(&c->log, c->commit) == raft_current_term(&c->raft);
}

/* It has on disk that it is a learner. */
static bool has_learned(struct pl_consensus *c, uint16_t node)
{
    raft_index stored;

    return raft_match_index(&c->raft, node, &stored) == 0 && stored >= c->raft.configuration_committed_index;
}

/* Refused while the change before is not committed. */
static void change_next(struct pl_consensus *c, uint64_t now_ns, struct pl_consensus_step *step)
{
    const struct pl_members *now = members_at(&c->log, c->log.last);
    uint16_t node = next_to_change(now, &c->wanted, c->options.node);
    struct pl_members next = with_next_change(now, &c->wanted, node);
    bool is_last = next_to_change(&next, &c->wanted, c->options.node) == 0;

    if (rank_of(now, node) == LEARNER && rank_of(&next, node) == VOTER && !has_learned(c, node))
        return;
    if (submit(c, now_ns, is_last ? &c->wanted : &next, step) && is_last)
        c->changing = false;
}

/* libraft begins its lead with an entry only when others wait to be committed. */
static void lead(struct pl_consensus *c, uint64_t now_ns, struct pl_consensus_step *step)
{
    if (term_at(&c->log, c->log.last) != raft_current_term(&c->raft))
        submit(c, now_ns, NULL, step);
    else if (c->changing && has_committed_in_term(c))
        change_next(c, now_ns, step);
}

void pl_consensus_tick(struct pl_consensus *c, uint64_t now_ns, struct pl_consensus_step *step)
{
    struct raft_event event = { .type = RAFT_TIMEOUT };

    *step = (struct pl_consensus_step){ 0 };
    if (c->state == OPEN && now_ns / MS >= raft_timeout(&c->raft)) {
        handle(c, now_ns, &event, NULL, step);
    } else if (c->state == OPEN && raft_state(&c->raft) == RAFT_LEADER) {
        lead(c, now_ns, step);
    } else if (c->state == OPEN) {
        c->changing = false;
    } else if (c->state == CLOSED) {
        start(c, now_ns, step);
    }
}

static void receive_entries(struct pl_consensus *c, uint64_t now_ns,
                            const struct pl_consensus_message *message, struct raft_message *theirs,
                            struct pl_consensus_step *step)
{
    uint64_t index = message->index > c->log.base ? message->index : c->log.base;
    uint64_t count = message->last > index ? message->last - index : 0;
    struct raft_entry *entries = malloc((count + 1) * sizeof *entries);
    struct raft_event event = { .type = RAFT_RECEIVE, .receive.message = theirs };

    if (count > 0)
        entries[0] = make_entry(message->entry_term, message->has_members ? &message->members : NULL);
    for (uint64_t i = 1; i < count; i++)
        entries[i] = entries[0];
    theirs->append_entries = (struct raft_append_entries){
        .term = message->term,
        .prev_log_index = to_theirs(index),
        .prev_log_term = index == message->index ? message->index_term : c->log.base_term,
        .leader_commit = to_theirs(message->commit),
        .entries = entries,
        .n_entries = (unsigned)count,
    };
    step->received = true;
    handle(c, now_ns, &event, message->has_members ? &message->members : NULL, step);
    free(entries);
}

static void fill_message(struct raft_message *theirs, const struct pl_consensus_message *message)
{
    if (message->kind == PL_CONSENSUS_VOTE) {
        theirs->type = RAFT_REQUEST_VOTE;
        theirs->request_vote = (struct raft_request_vote){
            .version = 2,
            .term = message->term,
            .candidate_id = message->from,
            .last_log_index = to_theirs(message->index),
            .last_log_term = message->index_term,
            .disrupt_leader = message->transfer,
            .pre_vote = message->trial,
        };
    } else if (message->kind == PL_CONSENSUS_VOTE_REPLY) {
        theirs->type = RAFT_REQUEST_VOTE_RESULT;
        theirs->request_vote_result = (struct raft_request_vote_result){
            .version = 2, .term = message->term, .vote_granted = message->granted, .pre_vote = message->trial
        };
    } else if (message->kind == PL_CONSENSUS_APPEND_REPLY) {
        theirs->type = RAFT_APPEND_ENTRIES_RESULT;
        theirs->append_entries_result = (struct raft_append_entries_result){
            .term = message->term,
            .rejected = message->granted ? 0 : to_theirs(message->index),
            .last_log_index = to_theirs(message->last),
        };
    } else if (message->kind == PL_CONSENSUS_STAND) {
        theirs->type = RAFT_TIMEOUT_NOW;
        theirs->timeout_now = (struct raft_timeout_now){
            .term = message->term,
            .last_log_index = to_theirs(message->index),
            .last_log_term = message->index_term,
        };
    } else {
        theirs->type = RAFT_INSTALL_SNAPSHOT;
        theirs->install_snapshot = (struct raft_install_snapshot){
            .term = message->term,
            .last_index = to_theirs(message->index),
            .last_term = message->index_term,
            .conf = to_configuration(&message->members),
            .conf_index = to_theirs(message->index),
            .data = { raft_calloc(1, 8), 8 },
        };
    }
}

/* It refuses what it has confirmed since. */
static bool is_outdated(struct pl_consensus *c, const struct pl_consensus_message *message)
{
    raft_index stored;

    return message->kind == PL_CONSENSUS_APPEND_REPLY && !message->granted &&
           message->term == raft_current_term(&c->raft) &&
           raft_match_index(&c->raft, message->from, &stored) == 0 && to_theirs(message->last) < stored;
}

/* To an older term's leader libraft answers with fields that it has never set: only the term counts. */
static bool refuse_old_term(struct pl_consensus *c, const struct pl_consensus_message *message,
                            struct pl_consensus_step *step)
{
    bool is_old = message->term < raft_current_term(&c->raft) &&
                  (message->kind == PL_CONSENSUS_APPEND || message->kind == PL_CONSENSUS_COPY);

    if (is_old)
        add_message(c, step, PL_CONSENSUS_APPEND_REPLY, message->from)->index = message->index;
    return is_old;
}

void pl_consensus_receive(struct pl_consensus *c, uint64_t now_ns, const struct pl_consensus_message *message,
                          struct pl_consensus_step *step)
{
    struct raft_message theirs = { .type = RAFT_APPEND_ENTRIES,
                                   .server_id = message->from,
                                   .server_address = addresses[message->from] };
    struct raft_event event = { .type = RAFT_RECEIVE, .receive.message = &theirs };
    const struct pl_members *members = message->has_members ? &message->members : NULL;

    *step = (struct pl_consensus_step){ 0 };
    if (c->state != OPEN || refuse_old_term(c, message, step) || is_outdated(c, message))
        return;
    /* libraft looks at a candidate's fields here in any state, and leaks a copy that comes while it stores one. */
    if ((message->kind == PL_CONSENSUS_VOTE_REPLY && raft_state(&c->raft) != RAFT_CANDIDATE) ||
        (message->kind == PL_CONSENSUS_COPY && c->copying))
        return;
    if (message->kind == PL_CONSENSUS_APPEND) {
        receive_entries(c, now_ns, message, &theirs, step);
    } else {
        fill_message(&theirs, message);
        handle(c, now_ns, &event, members, step);
    }
}

uint64_t pl_consensus_append(struct pl_consensus *c, uint64_t now_ns, struct pl_consensus_step *step)
{
    *step = (struct pl_consensus_step){ 0 };
    return submit(c, now_ns, NULL, step) ? c->log.last : 0;
}

void pl_consensus_stored(struct pl_consensus *c, uint64_t now_ns, uint64_t index, uint64_t term,
                         struct pl_consensus_step *step)
{
    struct raft_event event = { .type = RAFT_PERSISTED_ENTRIES };

    (void)term;
    *step = (struct pl_consensus_step){ 0 };
    event.persisted_entries.index = to_theirs(index);
    if (c->copying) {
        event.type = RAFT_PERSISTED_SNAPSHOT;
        event.persisted_snapshot.metadata = c->copy;
        event.persisted_snapshot.offset = 0;
        event.persisted_snapshot.last = true;
        c->copying = false;
    }
    handle(c, now_ns, &event, NULL, step);
}

void pl_consensus_vote_stored(struct pl_consensus *c, uint64_t now_ns, uint64_t term,
                              struct pl_consensus_step *step)
{
    *step = (struct pl_consensus_step){ 0 };
    if (c->state == OPENING && term == raft_current_term(&c->raft))
        open_raft(c, now_ns, step);
}

bool pl_consensus_change(struct pl_consensus *c, uint64_t now_ns, const struct pl_members *to,
                         struct pl_consensus_step *step)
{
    (void)now_ns;
    *step = (struct pl_consensus_step){ 0 };
    if (!has_committed_in_term(c) || raft_transferee(&c->raft) != 0)
        return false;
    c->changing = true;
    c->wanted = *to;
    return true;
}

bool pl_consensus_give(struct pl_consensus *c, uint64_t now_ns, uint16_t node, struct pl_consensus_step *step)
{
    struct raft_event event = { .type = RAFT_TRANSFER, .transfer.server_id = node };

    *step = (struct pl_consensus_step){ 0 };
    return handle(c, now_ns, &event, NULL, step);
}

void pl_consensus_set_lazy(struct pl_consensus *c, bool is_lazy)
{
    (void)c;
    (void)is_lazy;
}

void pl_consensus_trim(struct pl_consensus *c, uint64_t index)
{
    struct raft_event event = { .type = RAFT_SNAPSHOT, .time = c->raft.now };
    struct raft_snapshot_metadata *base = &event.snapshot.metadata;
    struct raft_update update;

    c->log.members = *members_at(&c->log, index);
    c->log.base_term = term_at(&c->log, index);
    c->log.base = index;
    if (c->state != OPEN)
        return;
    base->index = base->configuration_index = to_theirs(index);
    base->term = c->log.base_term;
    base->configuration = to_configuration(&c->log.members);
    if (raft_step(&c->raft, &event, &update) != 0)
        abort();
}

/* ---- what is so now --------------------------------------------------------------------------------- */

enum pl_consensus_role pl_consensus_role(const struct pl_consensus *c)
{
    switch (c->raft.state) {
    case RAFT_LEADER:
        return PL_CONSENSUS_LEADER;
    case RAFT_CANDIDATE:
        return PL_CONSENSUS_CANDIDATE;
    default:
        return PL_CONSENSUS_FOLLOWER;
    }
}

uint64_t pl_consensus_term(const struct pl_consensus *c)
{
    return raft_current_term(&c->raft);
}

uint16_t pl_consensus_vote(const struct pl_consensus *c)
{
    return (uint16_t)raft_voted_for(&c->raft);
}

uint64_t pl_consensus_commit(const struct pl_consensus *c)
{
    return c->commit;
}

uint64_t pl_consensus_last(const struct pl_consensus *c)
{
    return c->log.last;
}

const struct pl_members *pl_consensus_members(const struct pl_consensus *c, uint64_t index)
{
    return index == c->log.base ? &c->log.members : &c->log.entries[index % ENTRIES_MAX].members;
}

uint64_t pl_consensus_take_ticket(struct pl_consensus *c)
{
    (void)c;
    return 1;
}

bool pl_consensus_wants_round(const struct pl_consensus *c)
{
    (void)c;
    return false;
}

void pl_consensus_begin_round(struct pl_consensus *c, uint64_t now_ns, struct pl_consensus_step *step)
{
    (void)c, (void)now_ns, (void)step;
    abort();
}

uint64_t pl_consensus_confirmed(const struct pl_consensus *c)
{
    (void)c;
    return 0;
}
