/* SPDX-License-Identifier: MIT */
#ifndef PL_TESTS_CLUSTER_CUSTOMERS_H
#define PL_TESTS_CLUSTER_CUSTOMERS_H

#include "bank.h"
#include "caller.h"

#include <pthread.h>

/** Clients of the banks (bank.h), spread over the nodes, who go on whatever happens to the nodes. */
struct customers {
    struct bank_books books;
    struct customer {
        pthread_t thread;
        int home; /* its node */
        bool calls_procedure;
        struct caller caller;
        struct bank_client client;
    } each[2 * TRIO_NODES];
    int started;
    atomic_bool ends;
};

/** Open the accounts, and begin. A ring must serve the modules in tests/cluster/bank. */
bool customers_start(struct customers *customers, const struct trio *trio, bool is_ring, uint64_t seed);

/** Also of zeroes, and twice. */
void customers_stop(struct customers *customers);

#endif
