/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_TOP_PROBE_H
#define PL_CLI_TOP_PROBE_H

#include "cli/client/connector.h"

#include <pthread.h>

struct cJSON;

/** What a node has answered at one moment. A reply that the node has refused is NULL. */
struct pl_top_sample {
    struct cJSON *stats; /* NULL: there is no sample */
    struct cJSON *metrics, *config, *nodes;
    struct cJSON *clients; /* an array of the rows of CLIENTS */
    uint64_t at_ms;        /* monotonic */
};

/** A *probe* asks one node again and again. Each has its own thread, so a node that hangs delays no other. */
struct pl_top_probe {
    struct pl_top_probe *next;
    char name[PL_ADDRESS_TEXT_MAX]; /* of the node, or the address of a server that is in no cluster */
    struct pl_top_sample now,
        before;               /* `before` is from the same connection, so the node has not restarted since */
    struct pl_reason problem; /* empty unless the last attempt has failed */
    uint64_t began_ms;
    bool has_left; /* the cluster no longer lists the node */

    /* Private. */
    struct pl_top_probes *all;
    struct pl_address address;
    bool is_given; /* the user has named the address */
    pthread_t thread;
};

struct pl_top_probes {
    pthread_mutex_t lock; /* hold it to read the probes, `changes` and the problems */
    struct pl_top_probe *first;
    uint64_t changes; /* grows whenever a probe has news */
    uint32_t interval_ms;

    /* One node answers PROBLEMS for all. That can take seconds, so it has a thread of its own. */
    struct cJSON *problems, *problems_end; /* the rows, and what follows END. NULL: no node has answered */
    bool has_asked_problems;

    /* Private. */
    const struct pl_connector *connector;
    pthread_cond_t wake;
    pthread_t problems_thread;
    bool has_problems_thread, stops;
};

/**
 * Reach a node through `connector`, and start a probe for it and for each other node of its cluster. Nodes that join
 * later get one too. `connector` must not change or end until pl_top_probes_stop(), which is needed after a failure
 * too. It fails if that first node does not answer, or refuses STATS.
 */
int pl_top_probes_start(struct pl_top_probes *probes, struct pl_connector *connector, uint32_t interval_ms,
                        struct pl_reason *why);

/** Under the lock: true if the node's last answer is recent. */
bool pl_top_probe_is_current(const struct pl_top_probe *probe, uint64_t now_ms);

/** False: a probe still waits for its node. Nothing is freed then, and the process must end with _exit(). */
bool pl_top_probes_stop(struct pl_top_probes *probes);

#endif
