/* SPDX-License-Identifier: MIT */
#include "cli/repository/read_ahead.h"

#include <pthread.h>
#include <stdlib.h>

enum { LANES = 8 };

/* A thread that downloads every LANES-th object. */
struct lane {
    struct pl_object_read_ahead *ahead;
    struct pl_repository *repository;
    pthread_t thread;
    uint64_t first;
    bool is_full; /* under the lock. While it is true, the taker owns the members below */
    struct pl_buf object;
    int rc;
    struct pl_reason why;
};

struct pl_object_read_ahead {
    struct pl_object_read_ahead_series series;
    uint64_t taken_count;
    pthread_mutex_t lock;
    pthread_cond_t changed;
    bool is_closing;          /* under the lock */
    atomic_bool is_abandoned; /* the same for the repositories, which do not take the lock */
    struct lane lanes[LANES];
    size_t lane_count; /* that run */
};

/* False: it is closing. */
static bool wait_until(struct lane *lane, bool is_full)
{
    struct pl_object_read_ahead *ahead = lane->ahead;
    bool is_closing;

    pthread_mutex_lock(&ahead->lock);
    while (lane->is_full != is_full && !ahead->is_closing)
        pthread_cond_wait(&ahead->changed, &ahead->lock);
    is_closing = ahead->is_closing;
    pthread_mutex_unlock(&ahead->lock);
    return !is_closing;
}

static void announce(struct pl_object_read_ahead *ahead, bool *flag, bool value)
{
    pthread_mutex_lock(&ahead->lock);
    *flag = value;
    pthread_cond_broadcast(&ahead->changed);
    pthread_mutex_unlock(&ahead->lock);
}

static void *download(void *state)
{
    struct lane *lane = state;
    const struct pl_object_read_ahead_series *series = &lane->ahead->series;
    char name[PL_REPOSITORY_NAME_MAX];

    for (uint64_t number = lane->first; number <= series->last && wait_until(lane, false); number += LANES) {
        series->name(series->state, number, name);
        lane->rc = pl_repository_get(lane->repository, name, &lane->object, &lane->why);
        announce(lane->ahead, &lane->is_full, true);
    }
    return NULL;
}

static int start_lane(struct pl_object_read_ahead *ahead, const struct pl_repository_options *options,
                      struct pl_reason *why)
{
    struct lane *lane = &ahead->lanes[ahead->lane_count];
    struct pl_repository_options own = *options;
    int rc;

    own.is_confirmed = true; /* the series comes from there */
    own.is_abandoned = &ahead->is_abandoned;
    rc = pl_repository_open(&own, &lane->repository, why);
    if (rc != 0)
        return rc;
    lane->ahead = ahead;
    lane->first = ahead->series.first + ahead->lane_count;
    if (pthread_create(&lane->thread, NULL, download, lane) != 0) {
        pl_repository_close(lane->repository);
        return pl_reason_set(why, PL_ELIMIT, "cannot start a thread");
    }
    ahead->lane_count++;
    return 0;
}

int pl_object_read_ahead_open(const struct pl_repository_options *options,
                              const struct pl_object_read_ahead_series *series,
                              struct pl_object_read_ahead **out, struct pl_reason *why)
{
    struct pl_object_read_ahead *ahead = calloc(1, sizeof *ahead);
    int rc = 0;

    if (ahead == NULL)
        return PL_ENOMEM;
    ahead->series = *series;
    pthread_mutex_init(&ahead->lock, NULL);
    pthread_cond_init(&ahead->changed, NULL);
    while (rc == 0 && ahead->lane_count < LANES)
        rc = start_lane(ahead, options, why);
    if (rc != 0) {
        pl_object_read_ahead_close(ahead);
        return rc;
    }
    *out = ahead;
    return 0;
}

int pl_object_read_ahead_take(struct pl_object_read_ahead *ahead, struct pl_buf *out, struct pl_reason *why)
{
    struct lane *lane = &ahead->lanes[ahead->taken_count++ % LANES];
    int rc;

    wait_until(lane, true);
    pl_buf_deinit(out);
    *out = lane->object;
    lane->object = (struct pl_buf){ 0 };
    rc = lane->rc == 0 ? 0 : pl_reason_set(why, lane->rc, "%s", lane->why.text);
    announce(ahead, &lane->is_full, false);
    return rc;
}

void pl_object_read_ahead_close(struct pl_object_read_ahead *ahead)
{
    if (ahead == NULL)
        return;
    announce(ahead, &ahead->is_closing, true);
    ahead->is_abandoned = true;
    for (size_t i = 0; i < ahead->lane_count; i++) {
        pthread_join(ahead->lanes[i].thread, NULL);
        pl_repository_close(ahead->lanes[i].repository);
        pl_buf_deinit(&ahead->lanes[i].object);
    }
    pthread_cond_destroy(&ahead->changed);
    pthread_mutex_destroy(&ahead->lock);
    free(ahead);
}
