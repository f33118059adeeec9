/* SPDX-License-Identifier: MIT */
#include "node/worker/run_slots.h"

#include "test.h"

#include <sched.h>

enum { ORDINARY = 2 };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct pl_run_slots slots;
static uint32_t lent_count;

static void count_lent(struct pl_run_slots *unused)
{
    (void)unused;
    lent_count++;
}

/* All ordinary slots are taken, and the caller has the lock. */
static void begin(void)
{
    pl_run_slots_init(&slots, ORDINARY, &lock, count_lent);
    lent_count = 0;
    pthread_mutex_lock(&lock);
    for (int i = 0; i < ORDINARY; i++)
        pl_run_slots_take(&slots, PL_SLOT_ORDINARY);
}

static void end(void)
{
    pthread_mutex_unlock(&lock);
    pl_run_slots_deinit(&slots);
}

static bool has_free(uint32_t ordinary, uint32_t for_short_runs)
{
    return pl_run_slots_free(&slots, PL_SLOT_ORDINARY) == ordinary &&
           pl_run_slots_free(&slots, PL_SLOT_SHORT) == for_short_runs;
}

static void one_short_run_fits_beside_the_ordinary_ones(void)
{
    begin();
    CHECK(has_free(0, 1));
    pl_run_slots_take(&slots, PL_SLOT_SHORT);
    CHECK(has_free(0, 0));
    pl_run_slots_release(&slots, PL_SLOT_ORDINARY);
    CHECK(has_free(1, 1) && !pl_run_slots_are_borrowed(&slots));
    end();
}

static void a_waiting_run_lends_its_slot(void)
{
    begin();
    CHECK(pl_run_slots_lend(&slots, PL_SLOT_ORDINARY) && lent_count == 1);
    CHECK(has_free(1, 2) && pl_run_slots_are_borrowed(&slots) && pl_run_slots_under_way(&slots) == ORDINARY);
    pl_run_slots_take_back(&slots, PL_SLOT_ORDINARY);
    CHECK(has_free(0, 1));
    end();
}

static void the_number_of_waiting_runs_is_bounded_and_short_ones_resume_at_once(void)
{
    begin();
    for (int i = 0; i < PL_LENT_SLOTS_MAX; i++) {
        pl_run_slots_take(&slots, PL_SLOT_SHORT);
        CHECK(pl_run_slots_lend(&slots, PL_SLOT_SHORT) && has_free(0, 1));
    }
    CHECK(!pl_run_slots_lend(&slots, PL_SLOT_ORDINARY) && has_free(0, 1) && lent_count == PL_LENT_SLOTS_MAX);
    for (int i = 0; i < PL_LENT_SLOTS_MAX; i++)
        pl_run_slots_take_back(&slots, PL_SLOT_SHORT);
    CHECK(has_free(0, 0) && pl_run_slots_waiting(&slots) == 0);
    end();
}

static void *resume(void *unused)
{
    pthread_mutex_lock(&lock);
    pl_run_slots_take_back(&slots, PL_SLOT_ORDINARY);
    pthread_mutex_unlock(&lock);
    return unused;
}

static void only_one_further_ordinary_run_resumes_and_the_next_goes_before_new_ones(void)
{
    pthread_t thread;

    begin();
    for (int i = 0; i < ORDINARY; i++) {
        CHECK(pl_run_slots_lend(&slots, PL_SLOT_ORDINARY));
        pl_run_slots_take(&slots, PL_SLOT_ORDINARY);
    }
    pl_run_slots_take_back(&slots, PL_SLOT_ORDINARY);
    CHECK(pthread_create(&thread, NULL, resume, NULL) == 0);
    while (slots.resuming == 0 && pl_run_slots_waiting(&slots) > 0) {
        pthread_mutex_unlock(&lock);
        sched_yield();
        pthread_mutex_lock(&lock);
    }
    CHECK(slots.running[PL_SLOT_ORDINARY] == ORDINARY + 1);
    pl_run_slots_release(&slots, PL_SLOT_ORDINARY);
    pl_run_slots_release(&slots, PL_SLOT_ORDINARY);
    CHECK(has_free(0, 1));
    pthread_mutex_unlock(&lock);
    pthread_join(thread, NULL);
    pthread_mutex_lock(&lock);
    CHECK(slots.running[PL_SLOT_ORDINARY] == ORDINARY && pl_run_slots_waiting(&slots) == 0);
    end();
}

int main(void)
{
    RUN(one_short_run_fits_beside_the_ordinary_ones);
    RUN(a_waiting_run_lends_its_slot);
    RUN(the_number_of_waiting_runs_is_bounded_and_short_ones_resume_at_once);
    RUN(only_one_further_ordinary_run_resumes_and_the_next_goes_before_new_ones);
    return test_summary();
}
