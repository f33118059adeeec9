/* SPDX-License-Identifier: MIT */
#include "node/worker/run_slots.h"

void pl_run_slots_init(struct pl_run_slots *slots, uint32_t ordinary_count, pthread_mutex_t *lock,
                       void (*lent)(struct pl_run_slots *slots))
{
    *slots = (struct pl_run_slots){ .lock = lock, .lent = lent, .ordinary_count = ordinary_count };
    pthread_cond_init(&slots->may_resume, NULL);
}

void pl_run_slots_deinit(struct pl_run_slots *slots)
{
    pthread_cond_destroy(&slots->may_resume);
}

static uint32_t left_of(uint32_t count, uint32_t used)
{
    return used < count ? count - used : 0;
}

uint32_t pl_run_slots_free(const struct pl_run_slots *slots, enum pl_slot_kind kind)
{
    uint32_t used = slots->running[PL_SLOT_ORDINARY] + slots->resuming;
    uint32_t ordinary = left_of(slots->ordinary_count, used);
    uint32_t all = left_of(ordinary + 1, slots->running[PL_SLOT_SHORT]);

    return kind == PL_SLOT_SHORT || all < ordinary ? all : ordinary;
}

bool pl_run_slots_are_borrowed(const struct pl_run_slots *slots)
{
    return slots->running[PL_SLOT_ORDINARY] + slots->waiting[PL_SLOT_ORDINARY] >= slots->ordinary_count;
}

void pl_run_slots_take(struct pl_run_slots *slots, enum pl_slot_kind kind)
{
    slots->running[kind]++;
}

void pl_run_slots_release(struct pl_run_slots *slots, enum pl_slot_kind kind)
{
    slots->running[kind]--;
    if (kind == PL_SLOT_ORDINARY && slots->resuming > 0)
        pthread_cond_signal(&slots->may_resume);
}

bool pl_run_slots_lend(struct pl_run_slots *slots, enum pl_slot_kind kind)
{
    if (pl_run_slots_waiting(slots) >= PL_LENT_SLOTS_MAX)
        return false;
    pl_run_slots_release(slots, kind);
    slots->waiting[kind]++;
    slots->lent(slots);
    return true;
}

void pl_run_slots_take_back(struct pl_run_slots *slots, enum pl_slot_kind kind)
{
    if (kind == PL_SLOT_ORDINARY) {
        slots->resuming++;
        while (slots->running[kind] > slots->ordinary_count)
            pthread_cond_wait(&slots->may_resume, slots->lock);
        slots->resuming--;
    }
    slots->waiting[kind]--;
    pl_run_slots_take(slots, kind);
}
