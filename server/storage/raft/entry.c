/* SPDX-License-Identifier: MIT */
#include "storage/raft/entry.h"

#include "storage/journal/journal_record.h"

enum { HEADER_BYTES = 24, END_BYTES = 16 };

/* ---- members ---------------------------------------------------------------------------------------- */

static size_t put_nodes(uint8_t *to, const uint16_t *nodes, uint8_t count)
{
    for (uint8_t i = 0; i < count; i++)
        pl_put_le16(to + 2 * i, nodes[i]);
    return 2 * (size_t)count;
}

size_t pl_members_encode(const struct pl_members *members, uint8_t *to)
{
    size_t len = 3;

    to[0] = members->voter_count;
    to[1] = members->old_voter_count;
    to[2] = members->learner_count;
    len += put_nodes(to + len, members->voters, members->voter_count);
    len += put_nodes(to + len, members->old_voters, members->old_voter_count);
    len += put_nodes(to + len, members->learners, members->learner_count);
    if (members->removed_count == 0)
        return len;
    to[len++] = members->removed_count;
    return len + put_nodes(to + len, members->removed, members->removed_count);
}

static void get_nodes(const char **from, uint16_t *nodes, uint8_t count)
{
    for (uint8_t i = 0; i < count; i++, *from += 2)
        nodes[i] = pl_get_le16(*from);
}

static bool are_distinct(const uint16_t *nodes, uint8_t count)
{
    for (uint8_t i = 0; i < count; i++)
        for (uint8_t j = 0; j < i; j++)
            if (nodes[i] == nodes[j])
                return false;
    return true;
}

static bool have_numbers(const uint16_t *nodes, uint8_t count)
{
    for (uint8_t i = 0; i < count; i++)
        if (nodes[i] == 0)
            return false;
    return true;
}

bool pl_members_valid(const struct pl_members *members)
{
    return members->voter_count > 0 && members->voter_count <= PL_VOTERS_MAX &&
           members->old_voter_count <= PL_VOTERS_MAX && members->learner_count <= PL_LEARNERS_MAX &&
           members->removed_count <= PL_REMOVED_MAX &&
           have_numbers(members->removed, members->removed_count) &&
           have_numbers(members->voters, members->voter_count) &&
           have_numbers(members->old_voters, members->old_voter_count) &&
           have_numbers(members->learners, members->learner_count) &&
           are_distinct(members->voters, members->voter_count) &&
           are_distinct(members->old_voters, members->old_voter_count) &&
           are_distinct(members->learners, members->learner_count);
}

static bool get_removed(const char *from, const char *end, struct pl_members *members)
{
    if (from == end)
        return true;
    members->removed_count = (uint8_t)*from++;
    if (members->removed_count == 0 || members->removed_count > PL_REMOVED_MAX ||
        end - from != 2 * members->removed_count)
        return false;
    get_nodes(&from, members->removed, members->removed_count);
    return true;
}

bool pl_members_decode(struct pl_bytes bytes, struct pl_members *out)
{
    struct pl_members members = { 0 };
    const char *from = bytes.data;

    if (bytes.len < 3)
        return false;
    members.voter_count = (uint8_t)from[0];
    members.old_voter_count = (uint8_t)from[1];
    members.learner_count = (uint8_t)from[2];
    if (members.voter_count > PL_VOTERS_MAX || members.old_voter_count > PL_VOTERS_MAX ||
        members.learner_count > PL_LEARNERS_MAX ||
        bytes.len < 3 + 2 * (size_t)(members.voter_count + members.old_voter_count + members.learner_count))
        return false;
    from += 3;
    get_nodes(&from, members.voters, members.voter_count);
    get_nodes(&from, members.old_voters, members.old_voter_count);
    get_nodes(&from, members.learners, members.learner_count);
    if (!get_removed(from, bytes.data + bytes.len, &members) || !pl_members_valid(&members))
        return false;
    *out = members;
    return true;
}

/* ---- the end of an entry ---------------------------------------------------------------------------- */

size_t pl_entry_end_encode(const struct pl_entry_end *end, uint8_t *to)
{
    memset(to, 0, END_BYTES);
    to[0] = (uint8_t)end->type;
    pl_put_le32(to + 4, end->change_count);
    pl_put_le64(to + 8, end->commit);
    return END_BYTES + (end->type == PL_ENTRY_MEMBERS ? pl_members_encode(&end->members, to + END_BYTES) : 0);
}

bool pl_entry_end_decode(struct pl_bytes payload, struct pl_entry_end *out)
{
    struct pl_entry_end end = { 0 };
    struct pl_bytes rest;

    if (payload.len < END_BYTES)
        return false;
    rest = pl_bytes(payload.data + END_BYTES, payload.len - END_BYTES);
    end.type = (enum pl_entry_type)payload.data[0];
    end.change_count = pl_get_le32(payload.data + 4);
    end.commit = pl_get_le64(payload.data + 8);
    switch (end.type) {
    case PL_ENTRY_BATCH:
        if (end.change_count == 0 || rest.len > 0)
            return false;
        break;
    case PL_ENTRY_NOTHING:
        if (end.change_count > 0 || rest.len > 0)
            return false;
        break;
    case PL_ENTRY_MEMBERS:
        if (end.change_count > 0 || !pl_members_decode(rest, &end.members))
            return false;
        break;
    default:
        return false;
    }
    *out = end;
    return true;
}

/* ---- records, one behind the other ------------------------------------------------------------------ */

void pl_entry_add_record(struct pl_buf *entry, const struct pl_journal_record *record)
{
    char header[HEADER_BYTES] = { 0 };

    pl_put_le32(header, (uint32_t)record->payload.len);
    header[4] = (char)record->kind;
    pl_put_le16(header + 6, record->partition);
    pl_put_le64(header + 8, record->index);
    pl_put_le64(header + 16, record->term);
    pl_buf_append(entry, header, sizeof header);
    pl_buf_append_bytes(entry, record->payload);
}

int pl_entry_take_record(struct pl_bytes *entry, struct pl_journal_record *out)
{
    const char *from = entry->data;
    uint32_t len;

    if (entry->len == 0)
        return 0;
    if (entry->len < HEADER_BYTES)
        return PL_ECORRUPT;
    len = pl_get_le32(from);
    if (len > PL_JOURNAL_PAYLOAD_MAX || len > entry->len - HEADER_BYTES)
        return PL_ECORRUPT;
    *out = (struct pl_journal_record){ .kind = (uint8_t)from[4],
                                       .partition = pl_get_le16(from + 6),
                                       .index = pl_get_le64(from + 8),
                                       .term = pl_get_le64(from + 16),
                                       .payload = pl_bytes(from + HEADER_BYTES, len) };
    *entry = pl_bytes(from + HEADER_BYTES + len, entry->len - HEADER_BYTES - len);
    return 1;
}

int pl_entry_take(struct pl_bytes *in, uint64_t index, uint64_t term, struct pl_entry_view *out)
{
    struct pl_journal_record record = { 0 };
    struct pl_entry_view view = { 0 };
    struct pl_bytes rest = *in;
    uint32_t change_count = 0;

    for (;; change_count++) {
        if (pl_entry_take_record(&rest, &record) != 1)
            return PL_ECORRUPT;
        view.room += pl_journal_record_bytes(record.payload.len);
        if (record.kind == PL_JOURNAL_ENTRY)
            break;
        if (record.kind != PL_JOURNAL_CHANGE)
            return PL_ECORRUPT;
    }
    if (!pl_entry_end_decode(record.payload, &view.end) || view.end.change_count != change_count ||
        record.index != index || record.term != term)
        return PL_ECORRUPT;
    view.bytes = pl_bytes(in->data, in->len - rest.len);
    *in = rest;
    *out = view;
    return 0;
}
