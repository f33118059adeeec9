/* SPDX-License-Identifier: MIT */
#ifndef PL_TESTS_CLUSTER_SHUFFLER_H
#define PL_TESTS_CLUSTER_SHUFFLER_H

#include "caller.h"

/**
 * An operator who moves random partitions of a ring all the time, while the ring moves others back for its balance. It counts
 * the moves that it has seen take effect. There is one at a time.
 */
enum { SHUFFLED_PARTITIONS = 8, SHUFFLED_GROUPS_MAX = 16 };

/** A reply to RING. Nodes are numbered as in `struct trio`. */
struct layout {
    long version;
    bool is_balanced;
    int group_count, move_count;
    struct layout_group {
        int id, leader; /* leader -1: none */
    } groups[SHUFFLED_GROUPS_MAX];
    struct layout_move {
        int partition, from, to;
    } moves[SHUFFLED_GROUPS_MAX];
    int owners[SHUFFLED_PARTITIONS];
};

/** On any thread, also before the start. False: there was no answer, and the caller goes on to the next node. */
bool shuffler_look(struct caller *caller, struct layout *out);

/** -1: it has none. */
int layout_leader(const struct layout *layout, int group);

bool shuffler_start(const struct trio *trio, uint64_t seed);

/** From now on it also cancels moves, and changes the number of groups. */
void shuffler_go_wild(void);

/** At any time, also twice. The ring may stay paused, or with another number of groups. */
void shuffler_stop(void);

unsigned shuffler_moves(void);

/** A number that grows when the partition arrives in the group that the move leads to. */
unsigned shuffler_arrivals(const struct layout_move *move);

#endif
