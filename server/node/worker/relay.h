/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_WORKER_RELAY_H
#define PL_NODE_WORKER_RELAY_H

#include "engine/archive/shared_time.h"
#include "model/operation.h"

#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>

/**
 * Carries a worker's operation to an I/O thread. A worker's router reaches only its own replica, and with several groups only
 * an I/O thread has links to the others (daemon/forward/relayed.h).
 *
 *     worker       post ─▸ queue                ┌┄▸ wait returns
 *     I/O thread            └┄▸ take ─▸ ... ─▸ finish
 */
struct pl_node;

/** It belongs to the relay from pl_relay_post() until pl_relay_wait() returns. */
struct pl_relay_request {
    struct pl_operation *op; /* which no router has seen */
    /** Not 0: the operation should not be sent any more. Called on the I/O thread. */
    int (*check)(void *state);
    void *state;
    struct pl_shared_time *time; /* of the worker's group */

    struct pl_relay_request *next; /* the I/O thread's, once it is taken */
    sem_t finished;
};

struct pl_relay {
    struct pl_relay_request *running; /* the I/O thread's own */
    atomic_uint_fast64_t read_count;  /* posted since the start */

    atomic_bool is_filled;     /* the I/O thread looks in each turn, and takes no lock for that */
    pthread_mutex_t lock;      /* of what follows */
    void (*wake)(void *state); /* NULL: no thread takes requests */
    void *state;
    struct pl_relay_request *queued;
};

/** As long as the node is open. */
struct pl_relay *pl_node_relay(struct pl_node *node);

/** `relay` is zeroes. */
void pl_relay_init(struct pl_relay *relay);
void pl_relay_deinit(struct pl_relay *relay);

/** Call pl_relay_wait() once afterwards. The reply is PL_ECLOSED while no thread takes requests. */
void pl_relay_post(struct pl_relay *relay, struct pl_relay_request *request);
/** Wait for the reply, but at most `time_ns`. True: it is there, and pl_relay_wait() will return at once. */
bool pl_relay_poll(struct pl_relay_request *request, uint64_t time_ns);
/** Wait until the operation has its reply. */
void pl_relay_wait(struct pl_relay_request *request);

/* For the one thread that takes requests. */

/** `wake` is called from other threads when there is one. After a call with NULL, those that are queued must still be taken. */
void pl_relay_listen(struct pl_relay *relay, void (*wake)(void *state), void *state);

/** All that are queued, linked by `next`. */
struct pl_relay_request *pl_relay_take(struct pl_relay *relay);

/** The request and its operation are the worker's again. */
void pl_relay_finish(struct pl_relay_request *request);

#endif
