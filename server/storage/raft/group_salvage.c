/* SPDX-License-Identifier: MIT */
#include "storage/raft/group_salvage.h"

#include "storage/raft/group_internal.h"

/* The inverse of pl_group_position(). An entry about members can lie inside the batch after it, so an exact match comes first. */
static size_t count_before(const struct pl_entries *entries, uint64_t position)
{
    size_t count = 0;

    for (size_t i = 0; i < entries->count; i++) {
        if (entries->at[i].begin == position)
            return i;
        if (entries->at[i].begin < position)
            count = i + 1;
    }
    return count;
}

bool pl_group_infer_head(const struct pl_group *group, uint64_t replay_from, struct pl_group_head *stored)
{
    const struct pl_entries *entries = &group->entries;
    size_t count = count_before(entries, replay_from);

    if (group->reading.copying || entries->count == 0)
        return false;
    if (stored->known)
        return true;
    if (count == 0)
        *stored = group->reading.base;
    else
        *stored = (struct pl_group_head){ .known = true,
                                          .index = entries->first + count - 1,
                                          .term = entries->at[count - 1].term };
    return stored->known;
}

bool pl_group_continues(const struct pl_group *newer, const struct pl_group *older, uint64_t index)
{
    return pl_entries_find(&newer->entries, index + 1) != NULL && index <= pl_group_last(older) &&
           pl_group_term_of(newer, index) == pl_group_term_of(older, index);
}
