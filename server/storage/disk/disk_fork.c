/* SPDX-License-Identifier: MIT */
#include "storage/disk/disk_fork.h"

#include <pthread.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

struct lock {
    struct lock *next;
    struct pl_file *file;
};

/* This state is at file level because the handlers of a fork take no argument. */
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct lock *locks;
static bool has_handlers;

/* One higher in each child. It changes only while the child has a single thread, so it is read without the mutex. */
static uint32_t generation = 1;

static void before_fork(void)
{
    pthread_mutex_lock(&mutex);
}

static void after_fork_in_parent(void)
{
    pthread_mutex_unlock(&mutex);
}

/* Closing a copy of a descriptor leaves the parent's lock in place. */
static void after_fork_in_child(void)
{
    generation++;
    for (struct lock *lock = locks; lock != NULL; lock = lock->next) {
        if (lock->file->fd >= 0)
            close(lock->file->fd);
        lock->file->fd = -1;
    }
    pthread_mutex_unlock(&mutex);
}

static void add_handlers(void)
{
    has_handlers = pthread_atfork(before_fork, after_fork_in_parent, after_fork_in_child) == 0;
}

int pl_disk_bind_to_process(struct pl_disk *disk)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    pthread_once(&once, add_handlers);
    if (!has_handlers)
        return PL_ENOMEM;
    disk->fork_generation = generation;
    return 0;
}

bool pl_disk_is_inherited(const struct pl_disk *disk)
{
    return disk->fork_generation != 0 && disk->fork_generation != generation;
}

int pl_disk_fork_add_lock(struct pl_file *file)
{
    struct lock *lock = malloc(sizeof *lock);

    if (lock == NULL)
        return PL_ENOMEM;
    pthread_mutex_lock(&mutex);
    *lock = (struct lock){ .next = locks, .file = file };
    locks = lock;
    pthread_mutex_unlock(&mutex);
    return 0;
}

/* Closing alone would not unlock the file while a child that has not run yet still has a copy of the descriptor. */
void pl_disk_fork_remove_lock(struct pl_file *file)
{
    struct lock **at = &locks, *lock;

    pthread_mutex_lock(&mutex);
    while (*at != NULL && (*at)->file != file)
        at = &(*at)->next;
    lock = *at;
    if (lock != NULL) {
        (void)flock(file->fd, LOCK_UN);
        *at = lock->next;
    }
    pthread_mutex_unlock(&mutex);
    free(lock);
}
