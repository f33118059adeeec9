/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_PEER_HANDSHAKER_H
#define PL_PROTOCOL_PEER_HANDSHAKER_H

#include <pthread.h>
#include <stdbool.h>
#include <uv.h>

/**
 * A thread that computes the TLS handshakes of a loop's links, one step at a time and in order.
 *
 * A key exchange takes milliseconds of CPU time. On a starved machine the scheduler makes a thread pay for that with a
 * pause of up to seconds, which the loop that carries the heartbeats cannot afford.
 *
 * All functions are for the loop's thread. The thread starts with the first job. If it cannot, the loop does the work.
 */
struct pl_handshake_job {
    void (*run)(struct pl_handshake_job *job);  /* on the thread */
    void (*done)(struct pl_handshake_job *job); /* later, on the loop */
    struct pl_handshake_job *next;
};

struct pl_handshaker {
    uv_async_t finished;
    pthread_t thread;
    bool has_thread;

    pthread_mutex_t lock; /* of what follows */
    pthread_cond_t wake;
    struct pl_handshake_queue {
        struct pl_handshake_job *first, **end;
    } waiting, done;
    bool must_stop;
};

/** `loop` has another uv_async_t already, so this cannot fail. */
void pl_handshaker_open(struct pl_handshaker *handshaker, uv_loop_t *loop);

/** `job` must live until its `done`, which is called exactly once, and never from here. */
void pl_handshaker_add(struct pl_handshaker *handshaker, struct pl_handshake_job *job);

/**
 * Wait for the job that runs, and call `done` of all jobs, also of those that have not run. These calls must add no
 * job. The memory stays in use until the loop has closed its handles.
 */
void pl_handshaker_close(struct pl_handshaker *handshaker);

#endif
