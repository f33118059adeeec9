/* SPDX-License-Identifier: MIT */
#include "storage/raft/message.h"

#include <stdlib.h>

enum { HEAD_BYTES = 72 };
enum { TRIAL = 1, TRANSFER = 2, GRANTED = 4, HAS_MEMBERS = 8, COPYING = 16, FULL = 128 };

void pl_group_message_encode(const struct pl_group_message *message, struct pl_buf *out)
{
    const struct pl_consensus_message *from = &message->consensus;
    uint8_t members[PL_MEMBERS_BYTES_MAX];
    size_t members_len = from->has_members ? pl_members_encode(&from->members, members) : 0;
    char head[HEAD_BYTES];

    head[0] = (char)from->kind;
    head[1] = (char)((from->trial ? TRIAL : 0) | (from->transfer ? TRANSFER : 0) |
                     (from->granted ? GRANTED : 0) | (from->has_members ? HAS_MEMBERS : 0) |
                     (from->copying ? COPYING : 0) | (message->full ? FULL : 0));
    pl_put_le16(head + 2, from->from);
    pl_put_le16(head + 4, from->to);
    pl_put_le16(head + 6, (uint16_t)members_len);
    pl_put_le64(head + 8, from->term);
    pl_put_le64(head + 16, from->index);
    pl_put_le64(head + 24, from->index_term);
    pl_put_le64(head + 32, from->last);
    pl_put_le64(head + 40, from->entry_term);
    pl_put_le64(head + 48, from->commit);
    pl_put_le64(head + 56, from->stored);
    pl_put_le64(head + 64, from->clock_ns);
    pl_buf_append(out, head, sizeof head);
    pl_buf_append(out, members, members_len);
    pl_buf_append_bytes(out, pl_buf_view(&message->entries));
}

/* ---- reading ---------------------------------------------------------------------------------------- */

/* What a message of each kind may say besides its numbers. */
static const uint8_t flags_of[] = {
    [PL_CONSENSUS_VOTE] = TRIAL | TRANSFER,
    [PL_CONSENSUS_VOTE_REPLY] = TRIAL | GRANTED,
    [PL_CONSENSUS_APPEND] = HAS_MEMBERS,
    [PL_CONSENSUS_APPEND_REPLY] = GRANTED | COPYING | FULL,
    [PL_CONSENSUS_STAND] = 0,
    [PL_CONSENSUS_COPY] = HAS_MEMBERS,
};

static int wrong(struct pl_reason *why, const char *what)
{
    return pl_reason_set(why, PL_ESYNTAX, "a message of the consensus %s", what);
}

static void get_head(const char *head, struct pl_consensus_message *to)
{
    uint8_t flags = (uint8_t)head[1];

    *to = (struct pl_consensus_message){ .kind = (enum pl_consensus_kind)(uint8_t)head[0],
                                         .from = pl_get_le16(head + 2),
                                         .to = pl_get_le16(head + 4),
                                         .term = pl_get_le64(head + 8),
                                         .index = pl_get_le64(head + 16),
                                         .index_term = pl_get_le64(head + 24),
                                         .last = pl_get_le64(head + 32),
                                         .entry_term = pl_get_le64(head + 40),
                                         .commit = pl_get_le64(head + 48),
                                         .stored = pl_get_le64(head + 56),
                                         .clock_ns = pl_get_le64(head + 64),
                                         .trial = (flags & TRIAL) != 0,
                                         .transfer = (flags & TRANSFER) != 0,
                                         .granted = (flags & GRANTED) != 0,
                                         .has_members = (flags & HAS_MEMBERS) != 0,
                                         .copying = (flags & COPYING) != 0 };
}

static int check_head(const char *head, const struct pl_consensus_message *message, struct pl_reason *why)
{
    uint8_t kind = (uint8_t)head[0], flags = (uint8_t)head[1];

    if (kind >= sizeof flags_of)
        return wrong(why, "is of no known kind");
    if ((flags & ~flags_of[kind]) != 0)
        return wrong(why, "says what its kind does not");
    if (message->from == 0 || message->to == 0 || message->from == message->to)
        return wrong(why, "does not go from one node to another");
    if (kind == PL_CONSENSUS_COPY && !message->has_members)
        return wrong(why, "names no members for a copy");
    if (kind == PL_CONSENSUS_APPEND &&
        (message->last < message->index || message->entry_term > message->term ||
         message->index_term > message->entry_term))
        return wrong(why, "has entries that contradict each other");
    return 0;
}

static int check_entries(const struct pl_consensus_message *message, struct pl_bytes entries,
                         struct pl_reason *why)
{
    bool has_some = message->kind == PL_CONSENSUS_APPEND && message->last > message->index;

    return has_some == (entries.len > 0) ? 0 : wrong(why, "does not have the entries that it speaks of");
}

static int read_message(struct pl_bytes payload, struct pl_consensus_message *out, struct pl_bytes *entries,
                        struct pl_reason *why)
{
    size_t members_len;
    int rc;

    if (payload.len < HEAD_BYTES)
        return wrong(why, "is cut short");
    get_head(payload.data, out);
    rc = check_head(payload.data, out, why);
    if (rc != 0)
        return rc;
    members_len = pl_get_le16(payload.data + 6);
    if (members_len > payload.len - HEAD_BYTES)
        return wrong(why, "is cut short");
    if (out->has_members ? !pl_members_decode(pl_bytes(payload.data + HEAD_BYTES, members_len), &out->members)
                         : members_len > 0)
        return wrong(why, "has members that cannot be");
    *entries = pl_bytes(payload.data + HEAD_BYTES + members_len, payload.len - HEAD_BYTES - members_len);
    return check_entries(out, *entries, why);
}

int pl_group_message_decode(struct pl_bytes payload, struct pl_group_message **out, struct pl_reason *why)
{
    struct pl_consensus_message consensus;
    struct pl_group_message *message;
    struct pl_bytes entries = { 0 };
    int rc = read_message(payload, &consensus, &entries, why);

    if (rc != 0)
        return rc;
    message = calloc(1, sizeof *message);
    if (message == NULL)
        return PL_ENOMEM;
    message->consensus = consensus;
    message->full = ((uint8_t)payload.data[1] & FULL) != 0;
    pl_buf_append_bytes(&message->entries, entries);
    rc = pl_buf_status(&message->entries);
    if (rc != 0)
        pl_group_message_free(message);
    else
        *out = message;
    return rc;
}
