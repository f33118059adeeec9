/* SPDX-License-Identifier: MIT */
#include "node/replica/replica_set.h"

void pl_replica_set_init(struct pl_replica_set *set)
{
    set->first = NULL;
    pl_watchers_init(&set->watchers);
    pthread_mutex_init(&set->lock, NULL);
    pthread_cond_init(&set->released, NULL);
}

void pl_replica_set_deinit(struct pl_replica_set *set)
{
    PL_ASSERT(set->first == NULL);
    pl_watchers_deinit(&set->watchers);
    pthread_mutex_destroy(&set->lock);
    pthread_cond_destroy(&set->released);
}

void pl_replica_set_add(struct pl_replica_set *set, struct pl_replica *replica)
{
    pthread_mutex_lock(&set->lock);
    replica->next = set->first;
    set->first = replica;
    pthread_mutex_unlock(&set->lock);
    pl_watchers_notify(&set->watchers);
}

void pl_replica_set_remove(struct pl_replica_set *set, struct pl_replica *replica)
{
    struct pl_replica **at = &set->first;

    pthread_mutex_lock(&set->lock);
    while (*at != replica)
        at = &(*at)->next;
    *at = replica->next;
    pthread_mutex_unlock(&set->lock);
    pl_watchers_notify(&set->watchers);
    pthread_mutex_lock(&set->lock);
    while (replica->references > 0)
        pthread_cond_wait(&set->released, &set->lock);
    pthread_mutex_unlock(&set->lock);
}

static struct pl_replica *get(struct pl_replica_set *set, bool by_group, uint16_t id)
{
    struct pl_replica *replica;

    pthread_mutex_lock(&set->lock);
    for (replica = set->first; replica != NULL && (by_group ? replica->group : replica->member_id) != id;)
        replica = replica->next;
    if (replica != NULL)
        replica->references++;
    pthread_mutex_unlock(&set->lock);
    return replica;
}

struct pl_replica *pl_replica_set_get(struct pl_replica_set *set, uint16_t group)
{
    return get(set, true, group);
}

struct pl_replica *pl_replica_set_get_member(struct pl_replica_set *set, uint16_t member_id)
{
    return get(set, false, member_id);
}

uint32_t pl_replica_set_get_all(struct pl_replica_set *set, struct pl_replica *out[PL_RING_HELD_MAX])
{
    uint32_t count = 0;

    pthread_mutex_lock(&set->lock);
    for (struct pl_replica *replica = set->first; replica != NULL && count < PL_RING_HELD_MAX;
         replica = replica->next) {
        replica->references++;
        out[count++] = replica;
    }
    pthread_mutex_unlock(&set->lock);
    return count;
}

void pl_replica_set_put(struct pl_replica_set *set, struct pl_replica *replica)
{
    if (replica == NULL)
        return;
    pthread_mutex_lock(&set->lock);
    if (--replica->references == 0)
        pthread_cond_broadcast(&set->released);
    pthread_mutex_unlock(&set->lock);
}
