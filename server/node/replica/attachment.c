/* SPDX-License-Identifier: MIT */
#include "node/replica/attachment.h"

#include "base/prefetch.h"
#include "node/replica/search_pool.h"
#include "node/router/cold_queue.h"
#include "node/stream/feed.h"

#include <sched.h>
#include <stdlib.h>
#include <unistd.h>

struct pl_attachment {
    const struct pl_attachment_source *source;
    struct pl_replica *replica; /* a reference, unless it is the source's */
    uint16_t group;
    struct pl_router *router;
    void (*wake)(void *state);
    void *wake_state;
    struct pl_operation_queue to_shard, to_loader, to_confirm;
    struct pl_operation_queue rehearsed; /* back from the loader, and waiting for their turn */

    pthread_mutex_t lock; /* of what comes back */
    struct pl_operation_queue returned;
    struct pl_message *messages;
    atomic_uint jobs;   /* reloads and checks under way: there must be none at the end */
    atomic_uint wakers; /* threads that have put something here and are about to tell */

    struct pl_snapshot *stream_snapshot; /* NULL until a stream is read */
    struct pl_watcher watcher;
    struct pl_watcher set_watcher; /* of the replica set */
    struct pl_watch set_watch;
    struct pl_cold_alert search_alert;
};

/* ---- attachments ------------------------------------------------------------------------------------ */

static void send_later(struct pl_attachment *attachment, struct pl_operation_queue *outgoing,
                       struct pl_operation *op)
{
    op->origin = attachment;
    pl_operation_queue_push(outgoing, op);
}

static void router_submit(void *state, uint32_t shard, struct pl_operation *op)
{
    struct pl_attachment *attachment = state;

    (void)shard; /* there is one */
    send_later(attachment, &attachment->to_shard, op);
}

static void router_load(void *state, struct pl_operation *op)
{
    struct pl_attachment *attachment = state;

    send_later(attachment, &attachment->to_loader, op);
}

static void router_confirm(void *state, struct pl_operation *op)
{
    struct pl_attachment *attachment = state;

    send_later(attachment, &attachment->to_confirm, op);
}

static struct pl_tables *router_tables(void *state)
{
    struct pl_attachment *attachment = state;

    if (attachment->replica == NULL)
        return attachment->source->tables(attachment->source->node);
    return pl_replica_tables(attachment->replica);
}

static struct pl_fill_progress router_filled(void *state, uint32_t id)
{
    struct pl_attachment *attachment = state;
    struct pl_maintenance_stats stats = pl_driver_stats(attachment->replica->driver).maintenance;

    if (stats.background == PL_BACKGROUND_FILLING && stats.background_id == id)
        return stats.fill;
    for (size_t i = 0; i < PL_ENDED_FILLS_MAX; i++)
        if (stats.ended_fill_ids[i] == id)
            return (struct pl_fill_progress){ PL_FILL_ENDED };
    return (struct pl_fill_progress){ PL_FILL_WALKING };
}

static int router_metrics(void *state, struct pl_bytes table, struct pl_span span, struct pl_buf *out)
{
    struct pl_attachment *attachment = state;

    return attachment->source->metrics(attachment, table, span, out);
}

static void router_dead_letters(void *state, struct pl_operation *op)
{
    struct pl_attachment *attachment = state;

    op->origin = attachment;
    attachment->source->dead_letters(attachment->replica, op);
}

static bool router_call(void *state, struct pl_operation *op)
{
    struct pl_attachment *attachment = state;

    op->origin = attachment;
    if (attachment->replica != NULL)
        return attachment->source->call(attachment->replica, op);
    if (op->reply.rc == PL_ECONFLICT)
        op->reply.rc =
            PL_ENOTLEADER; /* it came back from a replica that is gone, and must run again elsewhere */
    return true;
}

static bool router_search(void *state, struct pl_operation *op)
{
    struct pl_attachment *attachment = state;

    op->origin = attachment;
    return pl_search_pool_run(attachment->source, attachment->replica, &attachment->search_alert, op);
}

static void router_tell_leader(void *state, struct pl_reason *why)
{
    struct pl_attachment *attachment = state;

    attachment->source->tell_leader(attachment->source->node, why);
}

static int use_replica(struct pl_attachment *attachment, struct pl_replica *replica)
{
    struct pl_router_replica parts = { replica->state,
                                       replica->counters,
                                       replica->lead,
                                       replica->sequences,
                                       replica->lead == NULL ? NULL : replica->dir,
                                       replica->group,
                                       replica->locks,
                                       replica->may_lack_partitions };
    int rc = pl_router_set_replica(attachment->router, &parts);

    if (rc == 0)
        attachment->replica = replica;
    return rc;
}

/* Operations that the shard has already come back by themselves, at the latest when it stops. */
static void drop_replica(struct pl_attachment *attachment)
{
    struct pl_replica *replica = attachment->replica;

    (void)pl_router_set_replica(attachment->router, NULL);
    attachment->replica = NULL;
    pl_watcher_deliver_now(&attachment->watcher);
    pl_snapshot_close(attachment->stream_snapshot);
    attachment->stream_snapshot = NULL;
    if (attachment->source->replica == NULL)
        pl_replica_set_put(attachment->source->replicas, replica);
}

static int follow_set(struct pl_attachment *attachment)
{
    struct pl_replica_set *set = attachment->source->replicas;
    struct pl_replica *newest = pl_replica_set_get(set, attachment->group);
    int rc;

    if (newest == attachment->replica) {
        pl_replica_set_put(set, newest);
        return 0;
    }
    if (attachment->replica != NULL) {
        pl_attachment_flush(attachment);
        drop_replica(attachment);
    }
    rc = newest == NULL ? 0 : use_replica(attachment, newest);
    if (rc != 0)
        pl_replica_set_put(set, newest);
    return rc;
}

/* Without memory requests go to another node, and the next delivery tries again. */
static void set_changed(struct pl_watch *watch)
{
    struct pl_attachment *attachment = pl_container_of(watch, struct pl_attachment, set_watch);

    if (follow_set(attachment) != 0)
        atomic_store(&attachment->set_watcher.notified, true);
}

int pl_attachment_open(const struct pl_attachment_source *source, uint16_t group, void (*wake)(void *state),
                       void *state, struct pl_attachment **out)
{
    struct pl_attachment *attachment = calloc(1, sizeof *attachment);
    struct pl_router_options options = { .partition_count = source->partition_count,
                                         .shard_count = 1,
                                         .clock = source->clock,
                                         .hot_keys = source->hot_keys,
                                         .logger = source->logger };
    int rc;

    if (attachment == NULL)
        return PL_ENOMEM;
    attachment->source = source;
    attachment->group = group;
    attachment->wake = wake;
    attachment->wake_state = state;
    attachment->set_watch.notified = set_changed;
    pl_watcher_init(&attachment->watcher, source->watchers, wake, state);
    attachment->watcher.is_worker = source->replica != NULL;
    pl_watcher_init(&attachment->set_watcher, &source->replicas->watchers, wake, state);
    options.callbacks =
        (struct pl_router_callbacks){ .submit = router_submit,
                                      .load = source->threads ? router_load : NULL,
                                      .confirm = source->replica == NULL ? router_confirm : NULL,
                                      .tables = router_tables,
                                      .filled = router_filled,
                                      .metrics = router_metrics,
                                      .dead_letters = router_dead_letters,
                                      .call = router_call,
                                      .search = router_search,
                                      .tell_leader = router_tell_leader,
                                      .state = attachment };
    rc = pl_router_new(&options, &attachment->router);
    if (rc != 0) {
        free(attachment);
        return rc;
    }
    pthread_mutex_init(&attachment->lock, NULL);
    if (source->replica == NULL)
        pl_watcher_add(&attachment->set_watcher, &attachment->set_watch);
    rc = source->replica == NULL ? follow_set(attachment) : use_replica(attachment, source->replica);
    if (rc != 0) {
        pl_attachment_close(attachment);
        return rc;
    }
    *out = attachment;
    return 0;
}

void pl_attachment_close(struct pl_attachment *attachment)
{
    if (attachment == NULL)
        return;
    while (pl_router_has_cold(attachment->router)) { /* for a stream's reader that was closed meanwhile */
        usleep(1000);
        pl_attachment_deliver(attachment);
    }
    PL_ASSERT(attachment->returned.first == NULL && attachment->to_shard.first == NULL &&
              attachment->to_loader.first == NULL && attachment->to_confirm.first == NULL);
    PL_ASSERT(atomic_load(&attachment->jobs) == 0 && attachment->watcher.watches == NULL);
    while (atomic_load(&attachment->wakers) > 0)
        sched_yield();
    if (attachment->source->replica == NULL)
        pl_watcher_remove(&attachment->set_watcher, &attachment->set_watch);
    drop_replica(attachment);
    pl_router_free(attachment->router);
    pthread_mutex_destroy(&attachment->lock);
    free(attachment);
}

struct pl_node *pl_attachment_node(struct pl_attachment *attachment)
{
    return attachment->source->node;
}

struct pl_router *pl_attachment_router(struct pl_attachment *attachment)
{
    return attachment->router;
}

struct pl_replica *pl_attachment_replica(struct pl_attachment *attachment)
{
    return attachment->replica;
}

void pl_attachment_flush_cold(struct pl_attachment *attachment)
{
    struct pl_operation_queue to_loader = attachment->to_loader;

    attachment->to_loader = (struct pl_operation_queue){ 0 };
    if (to_loader.first != NULL)
        pl_cold_loader_submit(attachment->replica->loader, to_loader.first, to_loader.last);
}

static void flush_unconfirmed(struct pl_attachment *attachment)
{
    struct pl_operation_queue to_confirm = attachment->to_confirm;

    attachment->to_confirm = (struct pl_operation_queue){ 0 };
    if (to_confirm.first != NULL)
        pl_driver_confirm_operations(attachment->replica->driver, to_confirm);
}

void pl_attachment_flush(struct pl_attachment *attachment)
{
    struct pl_operation_queue to_shard;

    pl_router_flush(attachment->router);
    to_shard = attachment->to_shard;
    attachment->to_shard = (struct pl_operation_queue){ 0 };
    if (to_shard.first != NULL)
        pl_driver_submit(attachment->replica->driver, to_shard.first, to_shard.last);
    pl_attachment_flush_cold(attachment);
    flush_unconfirmed(attachment);
    if (attachment->source->threads)
        return;
    do
        pl_attachment_deliver(attachment);
    while (attachment->returned.first != NULL); /* a CALL that ran again after a conflict */
}

void pl_attachment_tick(struct pl_attachment *attachment)
{
    PL_ASSERT(!attachment->source->threads);
    pl_driver_submit(attachment->replica->driver, NULL, NULL);
    pl_attachment_deliver(attachment);
}

/* Many walks often come back together. If all of them ran in one turn, every short request would wait for them. */
static void resume_some_walks(struct pl_attachment *attachment)
{
    enum { WALKS_IN_A_TURN = 2 };

    for (int i = 0; i < WALKS_IN_A_TURN && attachment->rehearsed.first != NULL; i++)
        pl_router_returned(attachment->router, pl_operation_queue_pop(&attachment->rehearsed));
    if (attachment->rehearsed.first != NULL)
        attachment->wake(attachment->wake_state);
}

void pl_attachment_deliver(struct pl_attachment *attachment)
{
    enum { OWNER_BYTES = 768 }; /* of the request that most operations begin */
    struct pl_operation *op;
    struct pl_message *message;

    pthread_mutex_lock(&attachment->lock);
    op = pl_operation_queue_take_all(&attachment->returned);
    message = attachment->messages;
    attachment->messages = NULL;
    pthread_mutex_unlock(&attachment->lock);
    while (op != NULL) {
        struct pl_operation *next = op->next;

        if (next != NULL) /* another core had it last */
            pl_prefetch(next, sizeof *next + OWNER_BYTES);
        if (op->cold != NULL && op->cold->rehearsal != NULL && attachment->wake != NULL)
            pl_operation_queue_push(&attachment->rehearsed, op);
        else
            pl_router_returned(attachment->router, op);
        op = next;
    }
    resume_some_walks(attachment);
    while (message != NULL) {
        struct pl_message *next = message->next;

        atomic_fetch_sub(&attachment->jobs, 1);
        message->deliver(message);
        message = next;
    }
    pl_watcher_deliver(&attachment->watcher);
    pl_watcher_deliver(&attachment->set_watcher);
}

/* ---- replies and messages ---------------------------------------------------------------------------- */

/*
 * Wake the attachment's thread when the lock is free again: it often runs at once, and wants the lock. Then it
 * may also find all that it waits for, and close the attachment, so that must wait for `wakers`.
 */
static void unlock_and_wake(struct pl_attachment *attachment)
{
    atomic_fetch_add(&attachment->wakers, 1);
    pthread_mutex_unlock(&attachment->lock);
    if (attachment->wake != NULL)
        attachment->wake(attachment->wake_state);
    atomic_fetch_sub(&attachment->wakers, 1);
}

void pl_attachment_return(struct pl_operation *first, struct pl_operation *last)
{
    struct pl_attachment *attachment = first->origin;
    bool was_empty;

    last->next = NULL;
    pthread_mutex_lock(&attachment->lock);
    was_empty = attachment->returned.first == NULL && attachment->messages == NULL;
    pl_operation_queue_append(&attachment->returned, first, last);
    if (was_empty)
        unlock_and_wake(attachment);
    else
        pthread_mutex_unlock(&attachment->lock);
}

void pl_attachment_post(struct pl_message *message)
{
    struct pl_attachment *attachment = message->attachment;

    pthread_mutex_lock(&attachment->lock);
    message->next = attachment->messages;
    attachment->messages = message;
    unlock_and_wake(attachment);
}

static void deliver_job(struct pl_message *message)
{
    struct pl_attachment_job *job = pl_container_of(message, struct pl_attachment_job, message);

    if (job->threaded)
        pthread_join(job->thread, NULL);
    job->done(job);
}

static void *run_job(void *arg)
{
    struct pl_attachment_job *job = arg;

    job->body(job);
    return NULL;
}

int pl_attachment_start_job(struct pl_attachment *attachment, struct pl_attachment_job *job)
{
    int rc;

    job->message.attachment = attachment;
    job->message.deliver = deliver_job;
    job->threaded = attachment->source->threads;
    atomic_fetch_add(&attachment->jobs, 1);
    if (!job->threaded) {
        run_job(job);
        pl_attachment_deliver(attachment);
        return 0;
    }
    rc = pl_driver_thread(&job->thread, "pl-job", run_job, job);
    if (rc != 0)
        atomic_fetch_sub(&attachment->jobs, 1);
    return rc;
}

/* ---- streams ------------------------------------------------------------------------------------------ */

void pl_attachment_watch(struct pl_attachment *attachment, struct pl_watch *watch)
{
    pl_watcher_add(&attachment->watcher, watch);
}

void pl_attachment_unwatch(struct pl_attachment *attachment, struct pl_watch *watch)
{
    pl_watcher_remove(&attachment->watcher, watch);
}

struct pl_watch *pl_attachment_watches(const struct pl_attachment *attachment)
{
    return attachment->watcher.watches;
}

int pl_attachment_feed_source(struct pl_attachment *attachment, struct pl_feed_source *out)
{
    const struct pl_attachment_source *source = attachment->source;
    int rc = attachment->replica == NULL ? PL_ENOTLEADER : 0;

    if (rc == 0 && attachment->stream_snapshot == NULL)
        rc = pl_snapshot_open(attachment->replica->state, &attachment->stream_snapshot);
    if (rc == 0)
        *out = (struct pl_feed_source){ .snapshot = attachment->stream_snapshot,
                                        .sequences = attachment->replica->sequences,
                                        .partition_count = source->partition_count,
                                        .is_member = attachment->replica->lead != NULL,
                                        .group = attachment->replica->group };
    return rc;
}
