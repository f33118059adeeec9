/* SPDX-License-Identifier: MIT */
#ifndef PL_TESTS_CLUSTER_PARTIES_H
#define PL_TESTS_CLUSTER_PARTIES_H

#include "caller.h"
#include "judge.h"
#include "recorder.h"

/**
 * Several histories that are recorded at the same time, and so meet the same faults. Each has a party of eight clients,
 * which are spread over the nodes. A process has one set of parties at a time, which takes over SIGALRM.
 */
enum { PARTIES = 4 };

struct parties {
    struct trio *trio;
    struct party {
        bool is_in_ring; /* so a partition may be out of reach */
        struct recorder recorder;
        struct caller callers[HISTORY_CLIENTS_MAX];
        struct history history;
    } each[PARTIES];
};

bool parties_init(struct parties *parties, struct trio *trio, bool is_ring, uint64_t *random);
/** Also while they record. */
void parties_deinit(struct parties *parties);

/** Begin the next histories, and return after a random part of them. False: one is broken already. */
bool parties_begin(struct parties *parties, bool transactions, uint64_t *random);

/** Wait until they are complete. False, with the reason on stderr: a reply was strange, or none came. */
bool parties_end(struct parties *parties);

/** False, with the history on stderr: judge_history() objects to one. */
bool parties_judge(struct parties *parties, uint64_t *random, struct tally *tally);

#endif
