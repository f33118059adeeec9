/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_WORKER_RELOAD_GATE_H
#define PL_NODE_WORKER_RELOAD_GATE_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

/**
 * A reload gives the workers its modules at once, but readers get its tables only when they are durable. New code must not run
 * in between, because it would miss its migrations and indexes. So a worker that has taken new modules waits at this gate.
 *
 * The gate opens when the shard has answered every reload, which it also does when it fails. In a ring the answer waits for the
 * other groups, so there the gate is opened earlier, as soon as the tables are visible.
 */
struct pl_reload_gate {
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    bool is_closed;      /* the shard's thread writes it under the mutex, and may read it without */
    uint32_t unanswered; /* reloads; the shard's thread */
};

void pl_reload_gate_init(struct pl_reload_gate *gate);
void pl_reload_gate_deinit(struct pl_reload_gate *gate);

/** On the shard's thread: a reload is about to give out its modules; it has its answer; the newest tables are visible. */
void pl_reload_gate_begin(struct pl_reload_gate *gate);
void pl_reload_gate_end(struct pl_reload_gate *gate);
void pl_reload_gate_open(struct pl_reload_gate *gate);

/** Wait until the gate is open, or `*stopping` is true. Whoever sets that calls pl_reload_gate_wake() afterwards. */
void pl_reload_gate_wait(struct pl_reload_gate *gate, const atomic_bool *stopping);
void pl_reload_gate_wake(struct pl_reload_gate *gate);

#endif
