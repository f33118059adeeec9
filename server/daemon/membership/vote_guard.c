/* SPDX-License-Identifier: MIT */
#include "daemon/membership/vote_guard.h"

enum { GUARD_MS = 10000 }; /* for a node that is connected and never stands, as when its disk hangs */

size_t pl_vote_guard_encode(const struct pl_testimony *own, uint32_t count, char *out)
{
    for (uint32_t i = 0; i < count; i++, out += PL_VOTE_GUARD_LOG_BYTES) {
        pl_put_le16(out, own[i].group);
        pl_put_le64(out + 2, own[i].log.end.term);
        pl_put_le64(out + 10, own[i].log.end.index);
        pl_put_le64(out + 18, own[i].log.commit);
    }
    return (size_t)count * PL_VOTE_GUARD_LOG_BYTES;
}

static void drop(struct pl_vote_guard *guard, uint32_t place)
{
    guard->each[place] = guard->each[--guard->count];
}

void pl_vote_guard_hear(struct pl_vote_guard *guard, uint16_t from, struct pl_bytes logs)
{
    const uint32_t capacity = sizeof guard->each / sizeof guard->each[0];

    if (guard->until_ms != 0)
        return;
    for (uint32_t i = guard->count; i-- > 0;)
        if (guard->each[i].node == from)
            drop(guard, i);
    for (size_t at = 0; at + PL_VOTE_GUARD_LOG_BYTES <= logs.len && guard->count < capacity;
         at += PL_VOTE_GUARD_LOG_BYTES)
        guard->each[guard->count++] = (struct pl_guarded_log){ .node = from,
                                                               .group = pl_get_le16(logs.data + at),
                                                               .end.term = pl_get_le64(logs.data + at + 2),
                                                               .end.index = pl_get_le64(logs.data + at + 10),
                                                               .commit = pl_get_le64(logs.data + at + 18) };
}

/* NULL: this node has no replica of the group. */
static const struct pl_log_status *find_log(const struct pl_testimony *own, uint32_t count, uint16_t group)
{
    for (uint32_t i = 0; i < count; i++)
        if (own[i].group == group)
            return &own[i].log;
    return NULL;
}

bool pl_vote_guard_finds_old_copy(const struct pl_vote_guard *guard, const struct pl_testimony *own,
                                  uint32_t count)
{
    for (const struct pl_guarded_log *other = guard->each; other < guard->each + guard->count; other++) {
        const struct pl_log_status *log = find_log(own, count, other->group);

        if (log != NULL && log->is_only_voter && log->end.index < other->commit)
            return true;
    }
    return false;
}

bool pl_vote_guard_track(struct pl_vote_guard *guard, const struct pl_roster *roster,
                         const struct pl_testimony *own, uint32_t count)
{
    if (guard->until_ms == 0)
        guard->until_ms = roster->now_ms + GUARD_MS;
    for (uint32_t i = guard->count; i-- > 0;) {
        const struct pl_roster_node *node = pl_roster_find(roster, guard->each[i].node);
        const struct pl_log_status *log = find_log(own, count, guard->each[i].group);

        if (roster->now_ms >= guard->until_ms || node == NULL || !node->connected || log == NULL ||
            !pl_log_end_is_older(log->end, guard->each[i].end))
            drop(guard, i);
    }
    return guard->count > 0;
}

bool pl_vote_guard_allows(const struct pl_vote_guard *guard, uint16_t group, struct pl_log_end end)
{
    for (const struct pl_guarded_log *other = guard->each; other < guard->each + guard->count; other++)
        if (other->group == group && pl_log_end_is_older(end, other->end))
            return false;
    return true;
}
