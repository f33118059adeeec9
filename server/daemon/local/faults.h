/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LOCAL_FAULTS_H
#define PL_DAEMON_LOCAL_FAULTS_H

#include "protocol/dynamo/dynamo.h"

#include <pthread.h>

/**
 * Failures that a test has asked for. Before an operation of a call runs, the oldest rule that matches it gives the call a
 * fault. Most faults become the operation's reply, so the codec reports them exactly as it reports real ones.
 */
enum pl_fault_kind {
    PL_FAULT_NONE,
    PL_FAULT_THROTTLING,
    PL_FAULT_UNPROCESSED,
    PL_FAULT_CONFLICT,
    PL_FAULT_ERROR,
    PL_FAULT_ERROR_AFTER_WRITE, /* this and the next are left to whoever answers the call */
    PL_FAULT_DELAY,
    PL_FAULT_KIND_COUNT
};

struct pl_fault {
    enum pl_fault_kind kind;
    uint32_t delay_ms;
};

struct pl_fault_rule {
    struct pl_fault fault;
    uint32_t times;                    /* how many more calls get it; at least 1 */
    uint32_t items;                    /* that stay unprocessed; 0: half of those that match, rounded up */
    const struct pl_dynamo_call *call; /* NULL: any that reads or writes items */
    bool is_for_procedures;            /* only those, however they are called */
    char table[PL_TABLE_NAME_MAX + 1]; /* empty: any */
};

struct pl_node;

/** The rules of all databases of a server. A node only identifies its database. Any thread may use them. */
struct pl_faults {
    pthread_mutex_t lock;
    struct pl_fault_entry *first;
};

enum { PL_FAULT_RULES_MAX = 100 }; /* for each database */

/** The message of an internal error. */
extern const struct pl_reason pl_fault_reason;

void pl_faults_init(struct pl_faults *faults);
void pl_faults_deinit(struct pl_faults *faults);

/** Copies `rule`. PL_EINVALID: the database has too many. PL_ENOMEM. */
int pl_faults_add(struct pl_faults *faults, const struct pl_node *node, const struct pl_fault_rule *rule,
                  struct pl_reason *why);

/** Remove the rules of one database, or of all if `node` is NULL. */
void pl_faults_clear(struct pl_faults *faults, const struct pl_node *node);

/**
 * Apply the oldest matching rule to `request->op`, which has not run yet, and put its fault into `out`. True: the operation
 * has failed, and must not run. The request of POST /call/NAME has no `call`.
 */
bool pl_faults_inject(struct pl_faults *faults, const struct pl_node *node, struct pl_dynamo_request *request,
                      struct pl_fault *out);

#endif
