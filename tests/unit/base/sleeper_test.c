/* SPDX-License-Identifier: MIT */
#include "base/sleeper.h"

#include "base/timed_wait.h"

#include "test.h"

/* Two threads that pass a number to and fro. */
struct table {
    pthread_mutex_t lock;
    struct pl_sleeper players[2];
    uint32_t number; /* even: the first player's turn */
};

enum { PASSES = 20000 };

static void sit_down(struct table *table)
{
    *table = (struct table){ .lock = PTHREAD_MUTEX_INITIALIZER };
    pl_sleeper_init(&table->players[0]);
    pl_sleeper_init(&table->players[1]);
}

static void get_up(struct table *table)
{
    pl_sleeper_deinit(&table->players[0]);
    pl_sleeper_deinit(&table->players[1]);
    pthread_mutex_destroy(&table->lock);
}

static void play(struct table *table, uint32_t me)
{
    for (uint32_t i = 0; i < PASSES; i++) {
        pthread_mutex_lock(&table->lock);
        while (table->number % 2 != me)
            pl_sleeper_sleep(&table->players[me], &table->lock, NULL);
        table->number++;
        pl_sleeper_unlock_and_wake(&table->players[1 - me], &table->lock);
    }
}

static void *play_second(void *table)
{
    play(table, 1);
    return NULL;
}

static void no_wake_up_is_lost(void)
{
    struct table table;
    pthread_t second;

    sit_down(&table);
    CHECK(pthread_create(&second, NULL, play_second, &table) == 0);
    play(&table, 0);
    pthread_join(second, NULL);
    CHECK(table.number == 2 * PASSES);
    get_up(&table);
}

static void a_sleep_ends_at_its_deadline(void)
{
    struct timespec until = pl_timed_wait_end(20 * PL_MS_NS), now;
    struct table table;

    sit_down(&table);
    pthread_mutex_lock(&table.lock);
    while (pl_sleeper_sleep(&table.players[0], &table.lock, &until))
        ;
    pthread_mutex_unlock(&table.lock);
    now = pl_timed_wait_end(0);
    CHECK(now.tv_sec > until.tv_sec || (now.tv_sec == until.tv_sec && now.tv_nsec >= until.tv_nsec));
    get_up(&table);
}

static void who_is_awake_is_not_woken(void)
{
    struct timespec until;
    struct table table;

    sit_down(&table);
    pthread_mutex_lock(&table.lock);
    pl_sleeper_unlock_and_wake(&table.players[0], &table.lock);
    pthread_mutex_lock(&table.lock);
    until = pl_timed_wait_end(PL_MS_NS);
    CHECK(!pl_sleeper_sleep(&table.players[0], &table.lock, &until));
    pthread_mutex_unlock(&table.lock);
    get_up(&table);
}

int main(void)
{
    RUN(no_wake_up_is_lost);
    RUN(a_sleep_ends_at_its_deadline);
    RUN(who_is_awake_is_not_woken);
    return test_summary();
}
