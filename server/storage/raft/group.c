/* SPDX-License-Identifier: MIT */
#include "storage/raft/group_internal.h"

#include "storage/journal/journal_record.h"

#include <stdlib.h>

#define KEEP_LOG_BYTES (UINT64_C(256) << 20)

enum {
    /* What an event may write beside entries of others: a CUT, an entry of its own, a vote. */
    ENTRY_ROOM = PL_JOURNAL_RECORD_HEADER_BYTES + PL_ENTRY_PAYLOAD_MAX + PL_JOURNAL_ALIGN,
    EVENT_ROOM = ENTRY_ROOM + 2 * PL_JOURNAL_RECORD_HEADER_BYTES + PL_VOTE_PAYLOAD_MAX,
    MESSAGE_ENTRIES_BYTES = 1 << 20, /* the next heartbeat waits behind them */
    MESSAGES_MAX = 4096,             /* that wait for a slow disk; more are lost */
    TERM_OF_ONE_NODE = 1,
};

enum { REPORT_UNHEALTHY = 1, REPORT_STOPS = 2 }; /* see struct pl_group_message */

int pl_group_new(const struct pl_group_options *options, struct pl_group **out)
{
    struct pl_group *group = calloc(1, sizeof *group);

    if (group == NULL)
        return PL_ENOMEM;
    group->options = *options;
    group->messages_end = &group->messages;
    if (group->options.keep_log_bytes == 0)
        group->options.keep_log_bytes = KEEP_LOG_BYTES;
    if (group->options.founders.voter_count == 0)
        group->options.founders = (struct pl_members){ .voters = { options->node }, .voter_count = 1 };
    *out = group;
    return 0;
}

void pl_group_message_free(struct pl_group_message *message)
{
    if (message == NULL)
        return;
    pl_buf_deinit(&message->entries);
    free(message);
}

void pl_group_free(struct pl_group *group)
{
    if (group == NULL)
        return;
    while (group->messages != NULL) {
        struct pl_group_message *next = group->messages->next;

        pl_group_message_free(group->messages);
        group->messages = next;
    }
    pl_entries_deinit(&group->entries);
    pl_buf_deinit(&group->open);
    pl_consensus_free(group->consensus);
    free(group->reading.members);
    free(group);
}

/* ---- changes ---------------------------------------------------------------------------------------- */

/* With the first change of an entry there is room for its end: closing it cannot fail for want of that. */
static int append_open(struct pl_group *group, struct pl_journal_record *record, enum pl_journal_use use,
                       struct pl_reason *why)
{
    size_t before = group->open.len;
    bool kept = group->open_in_memory == group->open_count && !pl_group_is_alone(group);
    uint64_t position;
    int rc = pl_entries_reserve(&group->entries, 2);

    record->term = pl_consensus_term(group->consensus);
    if (rc == 0)
        rc = pl_journal_hold(group->journal, EVENT_ROOM + ENTRY_ROOM, why);
    if (rc == 0 && kept) {
        pl_entry_add_record(&group->open, record);
        rc = pl_buf_status(&group->open);
        group->open.failed = false;
    }
    if (rc == 0)
        rc = pl_journal_append(group->journal, record, use, &position, why);
    if (rc != 0) {
        group->open.len = before;
        return rc;
    }
    group->open_in_memory += kept;
    if (group->open_count++ == 0)
        group->open_begin = position;
    return 0;
}

int pl_group_append(struct pl_group *group, uint16_t partition, uint64_t index, struct pl_bytes change,
                    enum pl_journal_use use, struct pl_reason *why)
{
    struct pl_journal_record record = { .kind = PL_JOURNAL_CHANGE,
                                        .partition = partition,
                                        .index = index,
                                        .term = TERM_OF_ONE_NODE,
                                        .payload = change };

    if (group->consensus == NULL)
        return pl_journal_append(group->journal, &record, use, NULL, why);
    return append_open(group, &record, use, why);
}

void pl_group_drop_open(struct pl_group *group)
{
    group->open_count = group->open_in_memory = 0;
    pl_buf_clear(&group->open);
}

/* ---- what consensus wants written ------------------------------------------------------------------- */

/*
 * A journal that has failed takes nothing more, and says so to the shard. What is not written never becomes durable, so
 * nobody is told of it.
 */
static uint64_t write_record(struct pl_group *group, struct pl_journal_record *record)
{
    uint64_t position = pl_journal_end(group->journal);

    record->partition = group->options.partition;
    (void)pl_journal_append(group->journal, record, PL_JOURNAL_HELD, NULL, NULL);
    return position;
}

static void write_cut(struct pl_group *group, uint64_t index)
{
    struct pl_journal_record record = { .kind = PL_JOURNAL_CUT, .index = index };

    write_record(group, &record);
    pl_entries_cut(&group->entries, index);
    pl_group_drop_open(group);
    if (group->stored >= index)
        group->stored = index - 1;
}

/* The entry's bytes, if there is memory for them; else the journal has them. */
static void keep_bytes(struct pl_entry *entry, struct pl_buf *bytes)
{
    if (pl_buf_status(bytes) != 0) {
        pl_buf_deinit(bytes);
        return;
    }
    entry->bytes = bytes->data;
    entry->len = bytes->len;
    *bytes = (struct pl_buf){ 0 };
}

/*
 * The commit index that other members may learn. They apply up to it, and must show no write that a consistent read at the leader
 * would lack. What is stored here is not enough, because messages leave before it is applied.
 */
static uint64_t visible_commit(const struct pl_group *group, uint64_t commit)
{
    return commit < group->applied ? commit : group->applied;
}

/* An entry of this node's own. `closes`: of what was appended; else it says something of the log itself. */
static void write_own(struct pl_group *group, const struct pl_consensus_step *step, bool closes)
{
    struct pl_entry_end end = { .type = step->has_members ? PL_ENTRY_MEMBERS
                                        : closes          ? PL_ENTRY_BATCH
                                                          : PL_ENTRY_NOTHING,
                                .change_count = closes ? group->open_count : 0,
                                .commit = visible_commit(group, pl_consensus_commit(group->consensus)),
                                .members = step->members };
    struct pl_journal_record record = { .kind = PL_JOURNAL_ENTRY, .index = step->first, .term = step->term };
    struct pl_entry entry = { .term = step->term };
    struct pl_buf alone = { 0 }, *bytes = closes ? &group->open : &alone;
    bool whole = !closes || group->open_in_memory == group->open_count;
    uint8_t payload[PL_ENTRY_PAYLOAD_MAX];

    PL_ASSERT(step->first == pl_entries_last(&group->entries) + 1 && end.commit <= step->first);
    record.payload = pl_bytes(payload, pl_entry_end_encode(&end, payload));
    entry.begin = write_record(group, &record);
    entry.end = entry.begin + pl_journal_record_bytes(record.payload.len);
    if (group->open_count > 0)
        entry.begin = group->open_begin;
    if (whole && !pl_group_is_alone(group)) {
        pl_entry_add_record(bytes, &record);
        keep_bytes(&entry, bytes);
    }
    pl_entries_add(&group->entries, &entry);
    if (closes)
        pl_group_drop_open(group);
}

/* The log begins anew, behind the state that is copied. */
static void write_base(struct pl_group *group, const struct pl_consensus_message *copy)
{
    uint8_t payload[PL_MEMBERS_BYTES_MAX];
    struct pl_journal_record record = { .kind = PL_JOURNAL_BASE,
                                        .index = copy->index,
                                        .term = copy->index_term };

    record.payload = pl_bytes(payload, pl_members_encode(&copy->members, payload));
    write_record(group, &record);
    group->base_end = pl_journal_end(group->journal);
    group->stored = copy->index;
    pl_entries_restart(&group->entries, copy->index + 1);
    pl_group_drop_open(group);
}

static void write_received(struct pl_group *group, uint64_t index, uint64_t term, struct pl_bytes bytes)
{
    struct pl_entry entry = { .term = term, .begin = pl_journal_end(group->journal) };
    struct pl_journal_record record;
    struct pl_bytes rest = bytes;
    struct pl_buf copy = { 0 };

    while (pl_entry_take_record(&rest, &record) == 1)
        (void)pl_journal_append(group->journal, &record, PL_JOURNAL_HELD, NULL, NULL);
    entry.end = pl_journal_end(group->journal);
    PL_ASSERT(index == pl_entries_last(&group->entries) + 1);
    pl_buf_append_bytes(&copy, bytes);
    keep_bytes(&entry, &copy);
    pl_entries_add(&group->entries, &entry);
}

/* They were looked through in pl_group_receive(). */
static void write_all_received(struct pl_group *group, const struct pl_consensus_step *step,
                               const struct pl_group_message *message)
{
    struct pl_bytes rest = pl_buf_view(&message->entries);
    struct pl_entry_view entry;

    for (uint64_t i = message->consensus.index + 1; i <= step->last; i++) {
        int rc = pl_entry_take(&rest, i, step->term, &entry);

        PL_ASSERT(rc == 0);
        if (i >= step->first)
            write_received(group, i, step->term, entry.bytes);
    }
}

/* It comes before the checkpoint of a state that is not whole, so a start knows what was promised before the copy. */
static int write_vote(struct pl_group *group, enum pl_journal_use use, struct pl_reason *why)
{
    struct pl_journal_record record = { .kind = PL_JOURNAL_VOTE,
                                        .partition = group->options.partition,
                                        .index = pl_consensus_vote(group->consensus),
                                        .term = pl_consensus_term(group->consensus) };
    uint64_t promised = pl_consensus_promised(group->consensus);
    char payload[PL_VOTE_PAYLOAD_MAX];

    if (promised != UINT64_MAX) {
        pl_put_le64(payload, promised);
        record.payload = pl_bytes(payload, sizeof payload);
    }
    return pl_journal_append(group->journal, &record, use, NULL, why);
}

int pl_group_repeat_vote(struct pl_group *group, struct pl_reason *why)
{
    return group->consensus == NULL ? 0 : write_vote(group, PL_JOURNAL_SHRINK, why);
}

/* ---- the disks of followers ------------------------------------------------------------------------- */

void pl_group_set_applied(struct pl_group *group, uint64_t index)
{
    group->applied = index;
}

void pl_group_set_full(struct pl_group *group, bool full)
{
    group->full = full;
}

void pl_group_set_unhealthy(struct pl_group *group, bool unhealthy)
{
    group->unhealthy = unhealthy;
}

void pl_group_set_stopping(struct pl_group *group)
{
    group->stops = true;
}

bool pl_group_is_stopping(const struct pl_group *group, uint16_t node)
{
    return pl_followers_stops(&group->followers, node);
}

static bool carries_report(const struct pl_consensus_message *head)
{
    return head->kind == PL_CONSENSUS_APPEND_REPLY && head->granted;
}

static void add_report(const struct pl_group *group, struct pl_group_message *message)
{
    uint64_t stored = pl_group_position(group, message->consensus.stored);
    uint64_t applied = pl_group_position(group, group->applied);

    message->consensus.last = stored > applied ? stored - applied : 0;
    message->consensus.entry_term = group->stops ? REPORT_STOPS : group->unhealthy ? REPORT_UNHEALTHY : 0;
    message->full = group->full;
}

static const struct pl_members *newest_members(const struct pl_group *group)
{
    return pl_consensus_members(group->consensus, pl_consensus_last(group->consensus));
}

static void take_report(struct pl_group *group, uint64_t now_ns, const struct pl_group_message *message)
{
    const struct pl_consensus_message *head = &message->consensus;
    const struct pl_members *members = newest_members(group);
    struct pl_follower_report report = { .node = head->from,
                                         .copying = head->copying,
                                         .full = message->full,
                                         .unhealthy = head->entry_term == REPORT_UNHEALTHY,
                                         .stops = head->entry_term == REPORT_STOPS,
                                         .stored = pl_group_position(group, head->stored),
                                         .unapplied_bytes = head->last };

    if (head->term != group->lead_term || head->stored + 1 < group->entries.first)
        return;
    for (uint32_t i = 0; i < members->voter_count; i++)
        report.votes = report.votes || members->voters[i] == head->from;
    pl_followers_hear(&group->followers, now_ns, &report, pl_journal_end(group->journal));
}

bool pl_group_is_throttled(const struct pl_group *group)
{
    return pl_followers_throttle(&group->followers, pl_journal_end(group->journal));
}

void pl_group_forget_follower(struct pl_group *group, uint16_t node)
{
    pl_followers_forget(&group->followers, node);
}

static bool is_majority(const struct pl_group *group, uint32_t voters)
{
    return 2 * voters > newest_members(group)->voter_count;
}

bool pl_group_majority_is_full(const struct pl_group *group, uint64_t now_ns)
{
    struct pl_followers_room room = pl_followers_room(&group->followers, now_ns);

    return room.without > 0 && !is_majority(group, room.with + !group->full);
}

/* Writes pause during a handover, so a voter that lags is not asked: it may need the very entry that is damaged. */
static void give_to_healthy(struct pl_group *group, uint64_t now_ns)
{
    const struct pl_entry *committed =
        pl_entries_find(&group->entries, pl_consensus_commit(group->consensus));
    uint16_t successor =
        pl_followers_find_healthy(&group->followers, now_ns, committed == NULL ? 0 : committed->end);

    if (successor != 0)
        (void)pl_group_give(group, now_ns, successor);
}

/* A leader without room hands over, if the others can go on without it. */
static void heed_followers(struct pl_group *group, uint64_t now_ns)
{
    struct pl_followers_room room = pl_followers_room(&group->followers, now_ns);

    pl_followers_tick(&group->followers, now_ns, pl_journal_end(group->journal));
    if (group->full && is_majority(group, room.with))
        (void)pl_group_give(group, now_ns, room.successor);
    else if (group->unhealthy)
        give_to_healthy(group, now_ns);
}

/* ---- messages --------------------------------------------------------------------------------------- */

static int read_for_follower(struct pl_group *group, uint64_t index, struct pl_bytes *out)
{
    struct pl_reason why;
    int rc;

    why.text[0] = '\0';
    rc = pl_group_entry(group, index, out, &why);
    if (rc == PL_ECORRUPT || rc == PL_EIO)
        group->read_error = pl_reason_set(&group->read_why, rc, "log entry %llu cannot be read: %s",
                                          (unsigned long long)index, pl_reason_text(&why, rc));
    return rc;
}

int pl_group_take_read_error(struct pl_group *group, struct pl_reason *why)
{
    int rc = group->read_error;

    group->read_error = 0;
    return rc == 0 ? 0 : pl_reason_set(why, rc, "%s", group->read_why.text);
}

/* As many as fit, but a longer one goes alone; none when the first is neither in memory nor written yet: consensus takes that for a loss. */
static bool add_entries(struct pl_group *group, struct pl_group_message *message)
{
    struct pl_consensus_message *head = &message->consensus;
    uint64_t i;

    for (i = head->index + 1; i <= head->last; i++) {
        struct pl_bytes bytes;

        if (read_for_follower(group, i, &bytes) != 0 ||
            (message->entries.len > 0 && message->entries.len + bytes.len > MESSAGE_ENTRIES_BYTES))
            break;
        pl_buf_append_bytes(&message->entries, bytes);
    }
    if (i <= head->last)
        head->has_members = false; /* it is the last entry that is about them */
    head->last = i - 1;
    return head->last > head->index && pl_buf_status(&message->entries) == 0;
}

static void post(struct pl_group *group, const struct pl_consensus_message *consensus)
{
    struct pl_group_message *message;

    if (group->message_count == MESSAGES_MAX)
        return;
    message = calloc(1, sizeof *message);
    if (message == NULL)
        return;
    message->consensus = *consensus;
    message->after = group->vote_end;
    if (carries_report(consensus))
        add_report(group, message);
    if (consensus->kind == PL_CONSENSUS_APPEND && consensus->last > consensus->index &&
        !add_entries(group, message)) {
        pl_group_message_free(message);
        return;
    }
    if (message->consensus.last < consensus->last)
        pl_consensus_shortened(group->consensus, consensus->to, message->consensus.last);
    *group->messages_end = message;
    group->messages_end = &message->next;
    group->message_count++;
}

struct pl_group_message *pl_group_take_messages(struct pl_group *group)
{
    struct pl_group_message *first = group->messages, **end = &first;

    if (first == NULL)
        return NULL;
    while (*end != NULL && (*end)->after <= pl_journal_durable(group->journal)) {
        struct pl_consensus_message *head = &(*end)->consensus;

        if (head->kind == PL_CONSENSUS_APPEND)
            head->commit = visible_commit(group, head->commit);
        group->message_count--;
        end = &(*end)->next;
    }
    group->messages = *end;
    if (group->messages == NULL)
        group->messages_end = &group->messages;
    *end = NULL;
    return first;
}

/* ---- events ----------------------------------------------------------------------------------------- */

/* For what an event may write, the end of an open entry, and `more`. */
static bool make_room(struct pl_group *group, size_t entries, uint64_t more)
{
    uint64_t room = EVENT_ROOM + (group->open_count > 0 ? ENTRY_ROOM : 0) + more;

    return pl_entries_reserve(&group->entries, entries + 2) == 0 &&
           pl_journal_hold(group->journal, room, NULL) == 0;
}

/* True when this node leads no longer in the term in which it did, even if it leads in another already. */
static bool note_lead(struct pl_group *group, const struct pl_consensus_step *step)
{
    uint64_t term =
        pl_consensus_role(group->consensus) == PL_CONSENSUS_LEADER ? pl_consensus_term(group->consensus) : 0;

    if (term == group->lead_term)
        return false;
    group->followers = (struct pl_followers){ 0 };
    group->lead_term = term;
    group->lead_index = term == 0 ? 0 : step->first;
    return true;
}

/* What only gathered did not happen once the lead is lost: it is cut before another leader's first entry. */
static void carry_out(struct pl_group *group, const struct pl_consensus_step *step,
                      const struct pl_group_message *message, bool closes)
{
    bool lost = note_lead(group, step);

    if (step->copied)
        write_base(group, &message->consensus);
    if (step->cut != 0)
        write_cut(group, step->cut);
    else if (lost && group->open_count > 0)
        write_cut(group, pl_entries_last(&group->entries) + 1);
    if (step->first != 0 && step->received)
        write_all_received(group, step, message);
    else if (step->first != 0)
        write_own(group, step, closes);
    if (step->store_vote) {
        /* A vote that cannot be written never leaves. */
        group->vote_end =
            write_vote(group, PL_JOURNAL_HELD, NULL) == 0 ? pl_journal_end(group->journal) : UINT64_MAX;
        group->vote_term = pl_consensus_term(group->consensus);
    }
    for (uint32_t i = 0; i < step->message_count; i++)
        post(group, &step->messages[i]);
    pl_entries_forget(&group->entries, pl_journal_written(group->journal));
}

static void tell_vote(struct pl_group *group, uint64_t now_ns)
{
    struct pl_consensus_step step;
    uint64_t term = group->vote_term;

    if (term == 0 || group->vote_end > pl_journal_durable(group->journal) || !make_room(group, 0, 0))
        return;
    group->vote_term = 0;
    pl_consensus_vote_stored(group->consensus, now_ns, term, &step);
    carry_out(group, &step, NULL, false);
}

/* Since the last call it has become durable. */
static bool has_new_base(const struct pl_group *group)
{
    return group->base_end != 0 && group->base_end <= pl_journal_durable(group->journal);
}

void pl_group_stored(struct pl_group *group, uint64_t now_ns)
{
    const struct pl_entry *entry;
    struct pl_consensus_step step;
    uint64_t stored = group->stored;

    if (group->consensus == NULL)
        return;
    tell_vote(group, now_ns);
    stored = group->stored;
    while ((entry = pl_entries_find(&group->entries, stored + 1)) != NULL &&
           entry->end <= pl_journal_durable(group->journal))
        stored++;
    if ((stored == group->stored && !has_new_base(group)) || !make_room(group, 0, 0))
        return;
    group->stored = stored;
    group->base_end = 0;
    pl_consensus_stored(group->consensus, now_ns, stored, pl_consensus_term_of(group->consensus, stored),
                        &step);
    carry_out(group, &step, NULL, false);
}

void pl_group_tick(struct pl_group *group, uint64_t now_ns)
{
    struct pl_consensus_step step;

    if (group->consensus == NULL)
        return;
    pl_group_stored(group, now_ns);
    if (group->lead_term != 0)
        heed_followers(group, now_ns);
    if (!make_room(group, 0, 0))
        return;
    pl_consensus_tick(group->consensus, now_ns, &step);
    carry_out(group, &step, NULL, false);
}

/* All that was announced is there, and nothing else; `*room` is what it takes in the journal. */
static int check_entries(const struct pl_group_message *message, uint64_t *room)
{
    const struct pl_consensus_message *head = &message->consensus;
    uint64_t last = head->kind == PL_CONSENSUS_APPEND ? head->last : head->index;
    struct pl_bytes rest = pl_buf_view(&message->entries);
    struct pl_entry_view entry;

    if (last < head->index)
        return PL_ECORRUPT;
    for (uint64_t i = head->index + 1; i <= last; i++) {
        if (pl_entry_take(&rest, i, head->entry_term, &entry) != 0 ||
            (entry.end.type == PL_ENTRY_MEMBERS) != (i == last && head->has_members))
            return PL_ECORRUPT;
        *room += entry.room;
    }
    return rest.len > 0 ? PL_ECORRUPT : 0;
}

/* Is the entry here, or was it? What lies before the log is committed, and so the same everywhere. */
static bool has_entry(const struct pl_group *group, uint64_t index, uint64_t term)
{
    if (index + 1 < group->entries.first)
        return true;
    return index <= pl_entries_last(&group->entries) && pl_consensus_term_of(group->consensus, index) == term;
}

/* False: the message is of no use before there is a copy of its sender's state. */
static bool can_follow(struct pl_group *group, const struct pl_consensus_message *head)
{
    bool from_leader = head->kind == PL_CONSENSUS_APPEND || head->kind == PL_CONSENSUS_COPY;

    if (from_leader && head->term >= group->source_term) {
        group->source = head->from;
        group->source_term = head->term;
        group->behind = !group->blank && head->kind == PL_CONSENSUS_COPY &&
                        !has_entry(group, head->index, head->index_term);
    }
    return !group->blank && (!group->behind || head->kind != PL_CONSENSUS_COPY);
}

/*
 * Entries that cannot be stored still show that the leader is alive. The reply of a full follower makes the leader refuse puts,
 * and lets it go on serving reads. After other failures there is no reply, so that a leader whose followers can store nothing
 * steps down instead of keeping its clients waiting.
 */
static void receive_as_heartbeat(struct pl_group *group, uint64_t now_ns,
                                 const struct pl_consensus_message *head)
{
    struct pl_group_message heartbeat = { .consensus = *head };
    struct pl_consensus_step step;

    if (head->kind != PL_CONSENSUS_APPEND || !make_room(group, 0, 0))
        return;
    heartbeat.consensus.last = head->index;
    heartbeat.consensus.entry_term = head->index_term;
    heartbeat.consensus.has_members = false;
    pl_consensus_receive(group->consensus, now_ns, &heartbeat.consensus, &step);
    if (!group->full)
        step.message_count = 0;
    carry_out(group, &step, &heartbeat, false);
}

int pl_group_receive(struct pl_group *group, uint64_t now_ns, const struct pl_group_message *message)
{
    const struct pl_consensus_message *head = &message->consensus;
    struct pl_consensus_step step;
    uint64_t room = 0;
    int rc = check_entries(message, &room);

    if (rc != 0 || group->consensus == NULL || !can_follow(group, head))
        return rc;
    if (group->stops && head->kind == PL_CONSENSUS_STAND)
        return 0;
    if (carries_report(head) && head->entry_term == REPORT_STOPS)
        pl_consensus_withdraw(group->consensus, head->from);
    if (!make_room(group, head->kind == PL_CONSENSUS_APPEND ? head->last - head->index : 0, room)) {
        receive_as_heartbeat(group, now_ns, head);
        return 0;
    }
    pl_consensus_receive(group->consensus, now_ns, head, &step);
    carry_out(group, &step, message, false);
    if (carries_report(head))
        take_report(group, now_ns, message);
    return 0;
}

uint64_t pl_group_close(struct pl_group *group, uint64_t now_ns)
{
    struct pl_consensus_step step;
    uint64_t index;

    if (group->lead_term == 0 || pl_entries_reserve(&group->entries, 1) != 0)
        return 0;
    index = pl_consensus_append(group->consensus, now_ns, &step);
    carry_out(group, &step, NULL, true);
    return index;
}

void pl_group_begin_round(struct pl_group *group, uint64_t now_ns)
{
    struct pl_consensus_step step;

    pl_consensus_begin_round(group->consensus, now_ns, &step);
    carry_out(group, &step, NULL, false);
}

bool pl_group_change_members(struct pl_group *group, uint64_t now_ns, const struct pl_members *to)
{
    struct pl_consensus_step step;
    bool begun;

    if (group->consensus == NULL || !pl_members_valid(to) || !make_room(group, 0, 0))
        return false;
    begun = pl_consensus_change(group->consensus, now_ns, to, &step);
    carry_out(group, &step, NULL, false);
    return begun;
}

bool pl_group_give(struct pl_group *group, uint64_t now_ns, uint16_t node)
{
    struct pl_consensus_step step;
    bool begun;

    if (group->consensus == NULL || pl_group_is_stopping(group, node) || !make_room(group, 0, 0))
        return false;
    begun = pl_consensus_give(group->consensus, now_ns, node, &step);
    carry_out(group, &step, NULL, false);
    return begun;
}

/* ---- a copy of the state ---------------------------------------------------------------------------- */

bool pl_group_lacks_state(const struct pl_group *group)
{
    return group->blank || group->lacks || group->behind;
}

uint16_t pl_group_copy_from(const struct pl_group *group)
{
    return pl_group_lacks_state(group) && group->lead_term == 0 ? group->source : 0;
}

uint64_t pl_group_source_term(const struct pl_group *group)
{
    return group->source_term;
}

void pl_group_drop_state(struct pl_group *group)
{
    group->lacks = true;
    pl_consensus_set_copying(group->consensus, true);
}

void pl_group_resume_copying(struct pl_group *group)
{
    pl_consensus_resume_copying(group->consensus, group->promised);
}

void pl_group_end_copying(struct pl_group *group)
{
    pl_consensus_set_copying(group->consensus, false);
}

void pl_group_learn_commit(struct pl_group *group, uint64_t index)
{
    pl_consensus_learn_commit(group->consensus, index);
}

void pl_group_set_lazy(struct pl_group *group, bool is_lazy)
{
    pl_consensus_set_lazy(group->consensus, is_lazy);
}

void pl_group_set_slack(struct pl_group *group, uint32_t slack_ms)
{
    pl_consensus_set_slack(group->consensus, slack_ms);
}

void pl_group_set_reluctant(struct pl_group *group, bool reluctant)
{
    pl_consensus_set_reluctant(group->consensus, reluctant);
}

bool pl_group_is_whole(const struct pl_group *group, uint16_t node)
{
    return group->lead_term != 0 && pl_consensus_is_whole(group->consensus, node);
}

bool pl_group_can_adopt(struct pl_group *group, uint64_t term, const struct pl_group_head *head)
{
    return group->lead_term == 0 && pl_group_lacks_state(group) &&
           term >= pl_consensus_term(group->consensus) && head->index + 1 >= group->entries.first &&
           make_room(group, 0, ENTRY_ROOM);
}

bool pl_group_adopt(struct pl_group *group, uint64_t now_ns, uint16_t leader, uint64_t term,
                    const struct pl_group_head *head)
{
    struct pl_group_message message = { .consensus = { .kind = PL_CONSENSUS_COPY,
                                                       .from = leader,
                                                       .to = group->options.node,
                                                       .term = term,
                                                       .index = head->index,
                                                       .index_term = head->term,
                                                       .has_members = true,
                                                       .members = head->members } };
    struct pl_consensus_step step;

    if (!pl_group_can_adopt(group, term, head))
        return false;
    pl_consensus_receive(group->consensus, now_ns, &message.consensus, &step);
    carry_out(group, &step, &message, false);
    group->blank = group->lacks = group->behind = false;
    return true;
}

/* ---- what is so now --------------------------------------------------------------------------------- */

bool pl_group_wants_sync(const struct pl_group *group)
{
    return group->consensus != NULL && group->open_count == 0 &&
           pl_journal_end(group->journal) > pl_journal_written(group->journal);
}

bool pl_group_is_alone(const struct pl_group *group)
{
    const struct pl_members *members;

    if (group->consensus == NULL)
        return true;
    members = newest_members(group);
    return members->voter_count == 1 && members->voters[0] == group->options.node &&
           members->old_voter_count == 0 && members->learner_count == 0;
}

uint64_t pl_group_applicable(const struct pl_group *group)
{
    uint64_t commit = pl_consensus_commit(group->consensus);

    return commit < group->stored ? commit : group->stored;
}

int pl_group_entry(struct pl_group *group, uint64_t index, struct pl_bytes *out, struct pl_reason *why)
{
    return pl_entries_read(&group->entries, group->journal, index, out, why);
}

struct pl_group_head pl_group_head_at(const struct pl_group *group, uint64_t index)
{
    return (struct pl_group_head){ .known = true,
                                   .index = index,
                                   .term = pl_consensus_term_of(group->consensus, index),
                                   .members = *pl_consensus_members(group->consensus, index) };
}

uint64_t pl_group_position(const struct pl_group *group, uint64_t index)
{
    const struct pl_entry *next = pl_entries_find(&group->entries, index + 1);

    if (next != NULL)
        return next->begin;
    return group->open_count > 0 ? group->open_begin : pl_journal_end(group->journal);
}

uint64_t pl_group_take_ticket(struct pl_group *group)
{
    return group->consensus == NULL ? 1 : pl_consensus_take_ticket(group->consensus);
}

uint64_t pl_group_keep_from(const struct pl_group *group, uint64_t position)
{
    if (pl_group_is_alone(group))
        return position;
    return position > group->options.keep_log_bytes ? position - group->options.keep_log_bytes : 0;
}

/* Only an entry that is whole can be told to others. */
void pl_group_trimmed(struct pl_group *group)
{
    uint64_t start = pl_journal_start(group->journal), index;

    if (group->consensus == NULL)
        return;
    index = group->entries.first;
    while (index <= pl_entries_last(&group->entries) &&
           pl_entries_find(&group->entries, index)->begin < start)
        index++;
    if (index == group->entries.first)
        return;
    pl_consensus_trim(group->consensus, index - 1);
    pl_entries_trim(&group->entries, index - 1);
}
