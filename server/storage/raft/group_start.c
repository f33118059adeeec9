/* SPDX-License-Identifier: MIT */
#include "storage/raft/group_internal.h"

#include "storage/journal/journal_record.h"

#include <inttypes.h>
#include <stdlib.h>

/* ---- reading the journal ---------------------------------------------------------------------------- */

static int contradicts(const struct pl_journal_record *record, struct pl_reason *why, const char *what,
                       uint64_t a, uint64_t b)
{
    struct pl_reason detail;

    pl_reason_set(&detail, PL_ECORRUPT, what, a, b);
    return pl_reason_set(why, PL_ECORRUPT,
                         "the journal contradicts itself at position %" PRIu64 ": %s. " PL_GROUP_WHAT_TO_DO,
                         record->position, detail.text);
}

static int remember_members(struct pl_group_reading *reading, uint64_t index,
                            const struct pl_members *members)
{
    struct pl_group_members *grown = realloc(reading->members, (reading->members_count + 1) * sizeof *grown);

    if (grown == NULL)
        return PL_ENOMEM;
    grown[reading->members_count++] = (struct pl_group_members){ .index = index, .members = *members };
    reading->members = grown;
    return 0;
}

/* Of the newest entry, or the one before the log; 0: not known. */
static uint64_t newest_term(const struct pl_group *group)
{
    return group->entries.count == 0 ? group->reading.base.term
                                     : group->entries.at[group->entries.count - 1].term;
}

static int check_entry(struct pl_group *group, const struct pl_journal_record *record,
                       const struct pl_entry_end *end, struct pl_reason *why)
{
    const struct pl_group_reading *reading = &group->reading;
    uint64_t term = newest_term(group);

    if (record->index == 0 || record->term == 0)
        return contradicts(record, why, "there is no entry %" PRIu64 " of term %" PRIu64, record->index,
                           record->term);
    if (reading->next != 0 && record->index != reading->next)
        return contradicts(record, why, "entry %" PRIu64 " stands where %" PRIu64 " should", record->index,
                           reading->next);
    if (end->type == PL_ENTRY_BATCH && end->change_count != group->open_count &&
        (reading->whole || end->change_count < group->open_count))
        return contradicts(record, why, "an entry of %" PRIu64 " changes closes %" PRIu64, end->change_count,
                           group->open_count);
    if (record->term < term)
        return contradicts(record, why, "an entry of term %" PRIu64 " follows one of %" PRIu64, record->term,
                           term);
    if (end->commit > record->index)
        return contradicts(record, why, "entry %" PRIu64 " is the last, and %" PRIu64 " is committed",
                           record->index, end->commit);
    return 0;
}

static int read_entry(struct pl_group *group, const struct pl_journal_record *record, struct pl_reason *why)
{
    struct pl_group_reading *reading = &group->reading;
    struct pl_entry entry = { .term = record->term,
                              .begin = group->open_count > 0 ? group->open_begin : record->position,
                              .end = record->position + pl_journal_record_bytes(record->payload.len) };
    struct pl_entry_end end;
    int rc;

    if (!pl_entry_end_decode(record->payload, &end))
        return contradicts(record, why, "the end of entry %" PRIu64 " of term %" PRIu64 " cannot be read",
                           record->index, record->term);
    rc = check_entry(group, record, &end, why);
    if (rc == 0)
        rc = pl_entries_reserve(&group->entries, 1);
    if (rc == 0 && end.type == PL_ENTRY_MEMBERS)
        rc = remember_members(reading, record->index, &end.members);
    if (rc != 0)
        return rc;
    if (reading->next == 0)
        group->entries.first = record->index;
    pl_entries_add(&group->entries, &entry);
    reading->next = record->index + 1;
    if (end.commit > reading->commit)
        reading->commit = end.commit;
    if (end.type != PL_ENTRY_BATCH)
        return 0;
    /* The journal may begin within a batch, and an entry about members may stand in what is left of it. */
    if (end.change_count > group->open_count)
        reading->partial = record->index;
    reading->whole = true;
    group->open_count = 0;
    return 0;
}

static int read_cut(struct pl_group *group, const struct pl_journal_record *record, struct pl_reason *why)
{
    struct pl_group_reading *reading = &group->reading;

    if (record->index <= reading->commit)
        return contradicts(record, why,
                           "entries from %" PRIu64 " on are given up, and those up to %" PRIu64
                           " were committed",
                           record->index, reading->commit);
    if (reading->next != 0 && record->index > reading->next)
        return contradicts(record, why,
                           "entries from %" PRIu64 " on are given up, and there are none from %" PRIu64,
                           record->index, reading->next);
    /* The journal may begin among entries that are void. */
    if (group->entries.count == 0 || record->index < group->entries.first)
        pl_entries_restart(&group->entries, record->index);
    else
        pl_entries_cut(&group->entries, record->index);
    if (reading->partial >= record->index)
        reading->partial = 0;
    if (reading->promised >= record->index)
        reading->promised = record->index - 1;
    while (reading->members_count > 0 && reading->members[reading->members_count - 1].index >= record->index)
        reading->members_count--;
    reading->next = record->index;
    reading->whole = true;
    group->open_count = 0;
    return 0;
}

static int read_vote(struct pl_group *group, const struct pl_journal_record *record, struct pl_reason *why)
{
    struct pl_group_reading *reading = &group->reading;

    if (record->term < reading->term ||
        (record->term == reading->term && reading->vote != 0 && record->index != reading->vote))
        return contradicts(record, why, "a vote in term %" PRIu64 " follows another in term %" PRIu64,
                           record->term, reading->term);
    if (record->term < newest_term(group))
        return contradicts(record, why, "a vote in term %" PRIu64 " follows an entry of term %" PRIu64,
                           record->term, newest_term(group));
    if (record->index > UINT16_MAX)
        return contradicts(record, why,
                           "the vote in term %" PRIu64 " is for node %" PRIu64 ", which cannot be",
                           record->term, record->index);
    if (record->payload.len != 0 && record->payload.len != PL_VOTE_PAYLOAD_MAX)
        return contradicts(record, why,
                           "a vote in term %" PRIu64 " has %" PRIu64 " bytes that cannot be read",
                           record->term, record->payload.len);
    reading->term = record->term;
    reading->vote = (uint16_t)record->index;
    reading->copying = record->payload.len > 0;
    if (reading->copying)
        reading->promised = pl_get_le64(record->payload.data);
    return 0;
}

static int read_base(struct pl_group *group, const struct pl_journal_record *record, struct pl_reason *why)
{
    struct pl_group_reading *reading = &group->reading;
    bool blank = record->index == 0 && record->payload.len == 0;

    /* It begins anew with a copy of a later state. */
    if (reading->next != 0 && record->index <= reading->commit)
        return contradicts(record, why, "the log begins after entry %" PRIu64 ", and had come to %" PRIu64,
                           record->index, reading->next - 1);
    if (!blank && !pl_members_decode(record->payload, &reading->base.members))
        return contradicts(record, why,
                           "the log begins after entry %" PRIu64 " of term %" PRIu64 " with no members",
                           record->index, record->term);
    reading->base.known = true;
    reading->base.index = reading->commit = record->index;
    reading->base.term = record->term;
    reading->base_position = record->position;
    reading->copying = true;
    reading->promised = record->index;
    reading->next = record->index + 1;
    reading->partial = 0;
    reading->members_count = 0;
    pl_entries_restart(&group->entries, reading->next);
    reading->whole = true;
    group->open_count = 0; /* what stands before it is older than the log */
    return 0;
}

int pl_group_read(struct pl_group *group, const struct pl_journal_record *record, struct pl_reason *why)
{
    if (group->options.node == 0)
        return 0;
    switch (record->kind) {
    case PL_JOURNAL_CHANGE:
        if (group->open_count++ == 0)
            group->open_begin = record->position;
        return 0;
    case PL_JOURNAL_ENTRY:
        return read_entry(group, record, why);
    case PL_JOURNAL_VOTE:
        return read_vote(group, record, why);
    case PL_JOURNAL_CUT:
        return read_cut(group, record, why);
    case PL_JOURNAL_BASE:
        return read_base(group, record, why);
    case PL_JOURNAL_CHECKPOINT:
        group->reading.is_salvaged = record->index == PL_JOURNAL_SALVAGED;
        return 0;
    default:
        return 0;
    }
}

bool pl_group_is_older(const struct pl_group *group, const struct pl_group_head *stored,
                       const struct pl_journal_record *record)
{
    const struct pl_group_reading *reading = &group->reading;

    if (group->options.node == 0)
        return true;
    if (stored->known || reading->base.index > 0)
        return false;
    return reading->base.known ? record->position < reading->base_position : reading->next == 0;
}

/* ---- going on --------------------------------------------------------------------------------------- */

/* A new log, which begins with the state that is there; or with nothing, until there is a copy. */
static int found(struct pl_group *group, struct pl_group_head *applied, struct pl_reason *why)
{
    uint8_t payload[PL_MEMBERS_BYTES_MAX];
    struct pl_journal_record record = { .kind = PL_JOURNAL_BASE, .partition = group->options.partition };
    uint64_t end;
    int rc;

    if (!group->options.joins && !pl_members_valid(&group->options.founders))
        return pl_reason_set(why, PL_ECONFIG,
                             "the founders of a cluster must be different nodes with numbers from 1 on");
    applied->known = true;
    applied->index = applied->term = 0;
    group->blank = group->options.joins;
    if (!group->blank) {
        applied->members = group->options.founders;
        record.payload = pl_bytes(payload, pl_members_encode(&applied->members, payload));
    }
    rc = pl_journal_append(group->journal, &record, PL_JOURNAL_SHRINK, NULL, why);
    if (rc != 0)
        return rc;
    if (!pl_journal_seal(group->journal, true, &end))
        return PL_EREADONLY;
    rc = pl_journal_run_sync(group->journal, why);
    pl_journal_end_sync(group->journal, rc);
    group->entries.first = 1;
    group->open_count = 0;
    return rc;
}

/* The term that the journal knows of this entry. False: it knows none. */
static bool find_term(const struct pl_group *group, uint64_t index, uint64_t *term)
{
    const struct pl_entry *entry = pl_entries_find(&group->entries, index);

    if (entry == NULL && (!group->reading.base.known || group->reading.base.index != index))
        return false;
    *term = entry != NULL ? entry->term : group->reading.base.term;
    return true;
}

/* The newest entry that the state shows, wholly or in part. It was applied here, so it is committed. */
static uint64_t newest_shown(const struct pl_group_head *applied)
{
    return applied->flush_index > applied->index ? applied->flush_index : applied->index;
}

/* Is the state one of this log's? */
static int check_applied(const struct pl_group *group, const struct pl_group_head *applied,
                         struct pl_reason *why)
{
    uint64_t term;

    if (group->reading.next == 0 && newest_shown(applied) == applied->index)
        return 0;
    if (newest_shown(applied) >= group->reading.next)
        return pl_reason_set(why, PL_ECORRUPT,
                             "this node has answered for entry %" PRIu64
                             " of its cluster's log, and its journal ends before entry %" PRIu64
                             ". " PL_GROUP_WHAT_TO_DO,
                             newest_shown(applied), group->reading.next);
    if (applied->index + 1 < group->entries.first || applied->index < group->reading.partial)
        return pl_reason_set(why, PL_ECORRUPT,
                             "the store holds the cluster's log up to entry %" PRIu64
                             ", and the journal begins %s entry %" PRIu64 ". " PL_GROUP_WHAT_TO_DO,
                             applied->index, group->reading.partial == 0 ? "with" : "within",
                             group->reading.partial == 0 ? group->entries.first : group->reading.partial);
    if (find_term(group, applied->index, &term) && term != applied->term)
        return pl_reason_set(why, PL_ECORRUPT,
                             "the store holds entry %" PRIu64 " of term %" PRIu64
                             ", and the journal has it of term %" PRIu64 ". " PL_GROUP_WHAT_TO_DO,
                             applied->index, applied->term, term);
    if (find_term(group, applied->index + 1, &term) && term < applied->term)
        return pl_reason_set(why, PL_ECORRUPT,
                             "the store holds entry %" PRIu64 " of term %" PRIu64
                             ", and in the journal one of term %" PRIu64 " follows. " PL_GROUP_WHAT_TO_DO,
                             applied->index, applied->term, term);
    return 0;
}

/*
 * From where on the log can be told to others: from its beginning, or the first entry that is whole here. The members as
 * of then are known from the state, or from an entry about them that stands between.
 */
static struct pl_group_head choose_base(const struct pl_group *group, const struct pl_group_head *applied)
{
    const struct pl_group_reading *reading = &group->reading;
    struct pl_group_head base = *applied;

    if (reading->base.known)
        return reading->base;
    if (group->entries.count == 0 || applied->index < group->entries.first)
        return base;
    base.index = reading->partial != 0 ? reading->partial : group->entries.first;
    for (uint32_t i = 0; i < reading->members_count && reading->members[i].index <= applied->index; i++) {
        base.members = reading->members[i].members;
        if (reading->members[i].index >= base.index) {
            base.index = reading->members[i].index;
            break;
        }
    }
    base.term = pl_entries_find(&group->entries, base.index)->term;
    return base;
}

static const struct pl_members *members_at(const struct pl_group_reading *reading, uint64_t index)
{
    for (uint32_t i = 0; i < reading->members_count; i++)
        if (reading->members[i].index == index)
            return &reading->members[i].members;
    return NULL;
}

static int resume(struct pl_group *group, uint64_t now_ns, const struct pl_group_head *applied)
{
    const struct pl_group_reading *reading = &group->reading;
    struct pl_group_head base = choose_base(group, applied);
    struct pl_consensus_options options = {
        .node = group->options.node,
        .heartbeat_ms = group->options.heartbeat_ms,
        .election_ms = group->options.election_ms,
        .timeout_ms = group->options.timeout_ms,
        .random = group->options.random,
        .term = reading->term,
        .vote = reading->vote,
        .base_index = base.index,
        .base_term = base.term,
        .base_members = base.members,
        .commit = reading->commit > newest_shown(applied) ? reading->commit : newest_shown(applied),
    };
    uint64_t newest = group->entries.count == 0 ? base.term : newest_term(group);
    int rc;

    /* Entries of a term may reach the disk before its VOTE; nothing was promised in it then. */
    if (newest > options.term) {
        options.term = newest;
        options.vote = 0;
    }
    rc = pl_consensus_new(&options, now_ns, &group->consensus);
    if (group->entries.count > 0)
        pl_entries_trim(&group->entries, base.index);
    if (group->entries.count == 0)
        group->entries.first = base.index + 1;
    for (size_t i = 0; i < group->entries.count && rc == 0; i++)
        rc = pl_consensus_restore(group->consensus, group->entries.at[i].term,
                                  members_at(reading, group->entries.first + i));
    group->promised = reading->copying ? reading->promised : UINT64_MAX;
    group->stored = pl_entries_last(&group->entries);
    group->entries.forgotten = group->entries.count;
    return rc;
}

/* The process ended within an entry: what there is of it must not become part of the next. */
static int cut_open(struct pl_group *group, struct pl_reason *why)
{
    struct pl_journal_record record = { .kind = PL_JOURNAL_CUT,
                                        .partition = group->options.partition,
                                        .index = pl_entries_last(&group->entries) + 1 };

    if (group->open_count == 0)
        return 0;
    group->open_count = 0;
    return pl_journal_append(group->journal, &record, PL_JOURNAL_SHRINK, NULL, why);
}

/* The log begins with a copy, and the store has nothing of that yet. */
static bool has_lost_state(const struct pl_group *group, const struct pl_group_head *applied)
{
    const struct pl_group_head *base = &group->reading.base;

    return base->known &&
           (base->members.voter_count == 0 || (applied->known ? applied->index : 0) < base->index);
}

/* The store knows nothing of a log: there is none yet, or it begins with what the store holds. */
static int begin_log(struct pl_group *group, struct pl_group_head *applied, struct pl_reason *why)
{
    const struct pl_group_reading *reading = &group->reading;

    if (reading->base.known && reading->base.index == 0) {
        *applied = reading->base;
        return 0;
    }
    if (reading->next == 0 && reading->term == 0)
        return found(group, applied, why);
    return pl_reason_set(
        why, PL_ECORRUPT,
        "the journal has records of a cluster's log, and the store does not say which of its "
        "entries it holds. " PL_GROUP_WHAT_TO_DO);
}

/* The journal was cut before entries that the store holds, so the log begins anew behind them. */
static int skip_to(struct pl_group *group, const struct pl_group_head *applied, struct pl_reason *why)
{
    uint8_t payload[PL_MEMBERS_BYTES_MAX];
    struct pl_journal_record record = { .kind = PL_JOURNAL_BASE,
                                        .partition = group->options.partition,
                                        .index = applied->index,
                                        .term = applied->term,
                                        .payload = pl_bytes(payload,
                                                            pl_members_encode(&applied->members, payload)) };
    int rc = pl_journal_append(group->journal, &record, PL_JOURNAL_SHRINK, &record.position, why);

    return rc != 0 ? rc : read_base(group, &record, why);
}

bool pl_group_has_log(const struct pl_group *group)
{
    return group->reading.next != 0 || group->reading.term != 0;
}

int pl_group_start(struct pl_group *group, struct pl_journal *journal, uint64_t now_ns,
                   struct pl_group_head *applied, struct pl_reason *why)
{
    int rc = 0;

    group->journal = journal;
    if (group->options.node == 0)
        return 0;
    if (has_lost_state(group, applied)) {
        *applied = group->reading.base;
        group->blank = applied->members.voter_count == 0;
        group->lacks = true;
    } else if (!applied->known) {
        rc = begin_log(group, applied, why);
    } else if (group->reading.is_salvaged && applied->index >= group->reading.next) {
        rc = skip_to(group, applied, why);
    }
    if (rc == 0)
        rc = check_applied(group, applied, why);
    if (rc == 0)
        rc = resume(group, now_ns, applied);
    if (rc == 0)
        rc = cut_open(group, why);
    free(group->reading.members);
    group->reading = (struct pl_group_reading){ 0 };
    return rc;
}
