/* SPDX-License-Identifier: MIT */
#include "storage/raft/members.h"

#include "storage/raft/entry.h"

/* `count`: it is not there. */
static uint8_t place_of(const uint16_t *nodes, uint8_t count, uint16_t node)
{
    uint8_t at = 0;

    while (at < count && nodes[at] != node)
        at++;
    return at;
}

static bool lists(const uint16_t *nodes, uint8_t count, uint16_t node)
{
    return place_of(nodes, count, node) < count;
}

bool pl_members_has(const struct pl_members *members, uint16_t node)
{
    return lists(members->voters, members->voter_count, node) ||
           lists(members->old_voters, members->old_voter_count, node) ||
           lists(members->learners, members->learner_count, node);
}

bool pl_members_has_voter(const struct pl_members *members, uint16_t node)
{
    return lists(members->voters, members->voter_count, node) &&
           (members->old_voter_count == 0 || lists(members->old_voters, members->old_voter_count, node));
}

/* An old voter may be needed until the change is through. */
bool pl_members_has_removed(const struct pl_members *members, uint16_t node)
{
    return lists(members->removed, members->removed_count, node) && !pl_members_has(members, node);
}

bool pl_members_equal(const struct pl_members *a, const struct pl_members *b)
{
    uint8_t of_a[PL_MEMBERS_BYTES_MAX], of_b[PL_MEMBERS_BYTES_MAX];

    return pl_bytes_equal(pl_bytes(of_a, pl_members_encode(a, of_a)),
                          pl_bytes(of_b, pl_members_encode(b, of_b)));
}

static void drop(uint16_t *nodes, uint8_t *count, uint16_t node)
{
    uint8_t at = place_of(nodes, *count, node);

    if (at < *count)
        memmove(nodes + at, nodes + at + 1, (size_t)(--*count - at) * sizeof *nodes);
}

void pl_members_drop(struct pl_members *members, uint16_t node)
{
    drop(members->voters, &members->voter_count, node);
    drop(members->learners, &members->learner_count, node);
}

void pl_members_remove(struct pl_members *members, uint16_t node)
{
    pl_members_drop(members, node);
    if (members->removed_count == PL_REMOVED_MAX)
        drop(members->removed, &members->removed_count, members->removed[0]);
    members->removed[members->removed_count++] = node;
}
