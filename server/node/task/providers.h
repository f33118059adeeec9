/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_TASK_PROVIDERS_H
#define PL_NODE_TASK_PROVIDERS_H

#include "base/clock.h"
#include "base/list.h"
#include "engine/script/diagnostics/log.h"
#include "model/errand.h"
#include "node/task/http_client.h"

#include <pthread.h>

/**
 * The keys of the OpenID providers that a node's modules name. A check fetches them when they are ten minutes old, or lack its token's
 * key. But a provider is asked at most every five seconds, and by one thread at a time. If it does not answer, its keys serve for a day
 * longer. Any thread may use this.
 */
struct pl_providers {
    struct pl_clock clock;
    struct pl_script_log *log; /* may be NULL */

    pthread_mutex_t lock; /* protects the rest */
    pthread_cond_t fetched;
    struct pl_list known; /* the most recently used one is the last */
    uint32_t count;
};

void pl_providers_init(struct pl_providers *providers, struct pl_clock clock, struct pl_script_log *log);
void pl_providers_deinit(struct pl_providers *providers);

/**
 * Answer an errand that checks a token. With a `client`, this may wait for the provider, until the client is cancelled. Without one, it
 * returns false instead. The answer PL_ECLOSED means that there are no keys, and the log says why.
 */
bool pl_providers_check(struct pl_providers *providers, struct pl_errand *errand,
                        struct pl_http_client *client);

#endif
