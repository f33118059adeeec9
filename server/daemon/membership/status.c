/* SPDX-License-Identifier: MIT */
#include "daemon/membership/status.h"

#include "storage/raft/entry.h"

#include <ctype.h>

enum { HEAD_BYTES = 51, MARK_BYTES = 19, VIEW_BYTES = 3, HEARD_BYTES = 4, RING_BYTES = 43 };
enum {
    WHOLE = 1,
    FULL = 2,
    LACKS_MODULES = 4,
    DAMAGED = 8,
    WANTS_ONE_VOTER = 16,
    HAS_RING = 64, /* 0.7.0 also sets 32 and 128 */
};
enum {
    HAS_REPLICA = 1,
    WANTS_TO_JOIN = 2,
    CANNOT_PLACE = 4,
    HAS_SET_GROUPS = 8,
    MISSES_PARTNER = 16,
    LEADS_BUSY_GROUP = 32
};

enum { HAS_RUNS = 128 }; /* among the flags of the ring */

static void add_mark(const struct pl_named_mark *of, struct pl_buf *out)
{
    char head[MARK_BYTES];

    pl_put_le16(head, of->node);
    pl_put_le64(head + 2, of->mark.run);
    pl_put_le64(head + 10, of->mark.entry);
    head[18] = (char)strlen(of->name);
    pl_buf_append(out, head, sizeof head);
    pl_buf_append_bytes(out, pl_str(of->name));
}

static void add_view(const struct pl_status *status, struct pl_buf *out)
{
    char bytes[VIEW_BYTES + PL_VOTERS_MAX * HEARD_BYTES], *at = bytes + VIEW_BYTES;

    pl_put_le16(bytes, status->leader);
    bytes[2] = (char)status->heard_count;
    for (int i = 0; i < status->heard_count; i++, at += HEARD_BYTES) {
        pl_put_le16(at, status->heard[i].node);
        pl_put_le16(at + 2, status->heard[i].age_ms);
    }
    pl_buf_append(out, bytes, (size_t)(at - bytes));
}

static void add_ring(const struct pl_ring_status *ring, uint8_t flags, struct pl_buf *out)
{
    uint8_t bytes[RING_BYTES + PL_MEMBERS_BYTES_MAX];

    bytes[0] = flags | (ring->has_replica ? HAS_REPLICA : 0) | (ring->wants_to_join ? WANTS_TO_JOIN : 0) |
               (ring->cannot_place ? CANNOT_PLACE : 0) | (ring->has_set_groups ? HAS_SET_GROUPS : 0) |
               (ring->misses_partner ? MISSES_PARTNER : 0) | (ring->leads_busy_group ? LEADS_BUSY_GROUP : 0);
    pl_put_le64(bytes + 1, ring->version);
    pl_put_le64(bytes + 9, ring->tables_digest);
    pl_put_le64(bytes + 17, ring->lead_term);
    pl_put_le64(bytes + 25, ring->catalog_version);
    pl_put_le64(bytes + 33, ring->disk_bytes);
    bytes[41] = ring->groups;
    bytes[42] =
        ring->members.voter_count == 0 ? 0 : (uint8_t)pl_members_encode(&ring->members, bytes + RING_BYTES);
    pl_buf_append(out, bytes, RING_BYTES + bytes[42]);
}

void pl_status_encode(const struct pl_status *status, const struct pl_marks *marks, struct pl_buf *out)
{
    char head[HEAD_BYTES];

    head[0] = (char)((status->whole ? WHOLE : 0) | (status->full ? FULL : 0) |
                     (status->lacks_modules ? LACKS_MODULES : 0) | (status->damaged ? DAMAGED : 0) |
                     (status->wants_one_voter ? WANTS_ONE_VOTER : 0) | (status->has_ring ? HAS_RING : 0));
    head[1] = (char)status->copying.percent;
    head[2] = (char)marks->count;
    pl_put_le64(head + 3, (uint64_t)status->wall_ms);
    pl_put_le64(head + 11, status->applied_entry);
    pl_put_le64(head + 19, status->behind_ms);
    pl_put_le64(head + 27, status->disk_free_bytes);
    pl_put_le64(head + 35, status->copying.bytes);
    pl_put_le64(head + 43, status->copying.left_ms);
    pl_buf_append(out, head, sizeof head);
    for (int i = 0; i < marks->count; i++)
        add_mark(&marks->each[i], out);
    add_view(status, out);
    if (status->has_ring)
        add_ring(&status->ring, status->has_runs ? HAS_RUNS : 0, out);
    else if (status->has_runs)
        pl_buf_append_byte(out, HAS_RUNS);
}

/* A name is kept in a file as one word. */
static bool take_mark(struct pl_bytes *rest, struct pl_named_mark *out)
{
    size_t len = rest->len < MARK_BYTES ? 0 : (uint8_t)rest->data[18];

    if (len == 0 || len >= sizeof out->name || rest->len < MARK_BYTES + len)
        return false;
    *out = (struct pl_named_mark){ .node = pl_get_le16(rest->data),
                                   .mark = { .run = pl_get_le64(rest->data + 2),
                                             .entry = pl_get_le64(rest->data + 10) } };
    memcpy(out->name, rest->data + MARK_BYTES, len);
    *rest = pl_bytes(rest->data + MARK_BYTES + len, rest->len - MARK_BYTES - len);
    for (size_t i = 0; i < len; i++)
        if (!isgraph((unsigned char)out->name[i]))
            return false;
    return true;
}

static bool take_view(struct pl_bytes *rest, struct pl_status *status)
{
    size_t count = rest->len < VIEW_BYTES ? 0 : (uint8_t)rest->data[2],
           len = VIEW_BYTES + count * HEARD_BYTES;

    if (count > PL_VOTERS_MAX || rest->len < len)
        return false;
    status->leader = pl_get_le16(rest->data);
    status->heard_count = (uint8_t)count;
    for (size_t i = 0; i < count; i++) {
        const char *at = rest->data + VIEW_BYTES + i * HEARD_BYTES;

        status->heard[i] = (struct pl_heard){ .node = pl_get_le16(at), .age_ms = pl_get_le16(at + 2) };
    }
    *rest = pl_bytes(rest->data + len, rest->len - len);
    return true;
}

static bool take_ring(struct pl_bytes rest, struct pl_ring_status *ring, struct pl_bytes *reports)
{
    size_t len = rest.len < RING_BYTES ? 0 : (uint8_t)rest.data[42];

    if (rest.len < RING_BYTES + len)
        return false;
    *ring = (struct pl_ring_status){ .has_replica = (rest.data[0] & HAS_REPLICA) != 0,
                                     .wants_to_join = (rest.data[0] & WANTS_TO_JOIN) != 0,
                                     .version = pl_get_le64(rest.data + 1),
                                     .tables_digest = pl_get_le64(rest.data + 9),
                                     .lead_term = pl_get_le64(rest.data + 17),
                                     .catalog_version = pl_get_le64(rest.data + 25),
                                     .disk_bytes = pl_get_le64(rest.data + 33),
                                     .groups = (uint8_t)rest.data[41],
                                     .cannot_place = (rest.data[0] & CANNOT_PLACE) != 0,
                                     .leads_busy_group = (rest.data[0] & LEADS_BUSY_GROUP) != 0,
                                     .misses_partner = (rest.data[0] & MISSES_PARTNER) != 0,
                                     .has_set_groups = (rest.data[0] & HAS_SET_GROUPS) != 0 };
    *reports = pl_bytes(rest.data + RING_BYTES + len, rest.len - RING_BYTES - len);
    return len == 0 || pl_members_decode(pl_bytes(rest.data + RING_BYTES, len), &ring->members);
}

bool pl_status_decode(struct pl_bytes payload, struct pl_status *status, struct pl_marks *marks,
                      struct pl_bytes *reports)
{
    const char *head = payload.data;

    *reports = pl_bytes(NULL, 0);
    if (payload.len < HEAD_BYTES || (uint8_t)head[2] > PL_CONSENSUS_PEERS_MAX)
        return false;
    *status = (struct pl_status){ .whole = (head[0] & WHOLE) != 0,
                                  .full = (head[0] & FULL) != 0,
                                  .lacks_modules = (head[0] & LACKS_MODULES) != 0,
                                  .damaged = (head[0] & DAMAGED) != 0,
                                  .wants_one_voter = (head[0] & WANTS_ONE_VOTER) != 0,
                                  .has_ring = (head[0] & HAS_RING) != 0,
                                  .wall_ms = (int64_t)pl_get_le64(head + 3),
                                  .applied_entry = pl_get_le64(head + 11),
                                  .behind_ms = pl_get_le64(head + 19),
                                  .disk_free_bytes = pl_get_le64(head + 27),
                                  .copying = { .percent = (uint8_t)head[1],
                                               .bytes = pl_get_le64(head + 35),
                                               .left_ms = pl_get_le64(head + 43) } };
    marks->count = (uint8_t)head[2];
    payload = pl_bytes(head + HEAD_BYTES, payload.len - HEAD_BYTES);
    for (int i = 0; i < marks->count; i++)
        if (!take_mark(&payload, &marks->each[i]))
            return false;
    if (!take_view(&payload, status))
        return false;
    status->has_runs = payload.len > 0 && (payload.data[0] & HAS_RUNS) != 0;
    return !status->has_ring || take_ring(payload, &status->ring, reports);
}
