/* SPDX-License-Identifier: MIT */
#include "node/worker/reload_gate.h"

void pl_reload_gate_init(struct pl_reload_gate *gate)
{
    *gate = (struct pl_reload_gate){ .is_closed = false };
    pthread_mutex_init(&gate->mutex, NULL);
    pthread_cond_init(&gate->changed, NULL);
}

void pl_reload_gate_deinit(struct pl_reload_gate *gate)
{
    pthread_mutex_destroy(&gate->mutex);
    pthread_cond_destroy(&gate->changed);
}

static void set_closed(struct pl_reload_gate *gate, bool is_closed)
{
    pthread_mutex_lock(&gate->mutex);
    gate->is_closed = is_closed;
    pthread_cond_broadcast(&gate->changed);
    pthread_mutex_unlock(&gate->mutex);
}

void pl_reload_gate_begin(struct pl_reload_gate *gate)
{
    gate->unanswered++;
    set_closed(gate, true);
}

void pl_reload_gate_end(struct pl_reload_gate *gate)
{
    if (--gate->unanswered == 0)
        set_closed(gate, false);
}

void pl_reload_gate_open(struct pl_reload_gate *gate)
{
    set_closed(gate, false);
}

void pl_reload_gate_wait(struct pl_reload_gate *gate, const atomic_bool *stopping)
{
    pthread_mutex_lock(&gate->mutex);
    while (gate->is_closed && !atomic_load(stopping))
        pthread_cond_wait(&gate->changed, &gate->mutex);
    pthread_mutex_unlock(&gate->mutex);
}

void pl_reload_gate_wake(struct pl_reload_gate *gate)
{
    pthread_mutex_lock(&gate->mutex);
    pthread_cond_broadcast(&gate->changed);
    pthread_mutex_unlock(&gate->mutex);
}
