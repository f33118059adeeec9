/* SPDX-License-Identifier: MIT */
#include "node/replica/state_sender.h"

#include "base/timed_wait.h"
#include "engine/shard/state_receiver.h"

#include <stdlib.h>
#include <sys/param.h>

enum {
    WAITING_MAX = 16,
    IDLE_AFTER_MS = 1000,
    LEAST_PERCENT = 3, /* of a state, from which the rest is estimated */
};

struct part {
    struct part *next;
    struct pl_driver_job job;
    struct pl_state_sender *sender;
    uint16_t other;      /* who has sent it */
    struct pl_buf bytes; /* as they came */
    struct pl_buf answer;
};

/* Of the state that comes to this node, since it began, or went on after a restart. */
struct taken {
    uint64_t bytes, since_ns;
    uint32_t first_percent, percent;
};

struct pl_state_sender {
    struct pl_state_sender_options options;
    struct pl_snapshot *snapshot; /* the thread's, like the next two */
    uint64_t changes, changed_ns; /* the shard's count of writes, and when it was last seen to grow */
    pthread_t thread;
    pthread_mutex_t lock; /* of what follows */
    pthread_cond_t wake;
    struct part *first, **end; /* requests */
    uint32_t waiting;          /* parts that are anywhere */
    bool stop;
    struct taken taken;
};

/* ---- parts ------------------------------------------------------------------------------------------ */

static void free_part(struct part *part)
{
    struct pl_state_sender *sender = part->sender;

    pthread_mutex_lock(&sender->lock);
    sender->waiting--;
    pthread_mutex_unlock(&sender->lock);
    pl_buf_deinit(&part->bytes);
    pl_buf_deinit(&part->answer);
    free(part);
}

/* NULL: it is dropped. */
static struct part *new_part(struct pl_state_sender *sender, uint16_t other, struct pl_bytes bytes)
{
    struct part *part = sender == NULL ? NULL : calloc(1, sizeof *part);
    bool fits;

    if (part == NULL)
        return NULL;
    part->sender = sender;
    part->other = other;
    pl_buf_append_bytes(&part->bytes, bytes);
    pthread_mutex_lock(&sender->lock);
    fits = sender->waiting++ < WAITING_MAX;
    pthread_mutex_unlock(&sender->lock);
    if (fits && pl_buf_status(&part->bytes) == 0)
        return part;
    free_part(part);
    return NULL;
}

static void tell(const struct part *part, int rc, const struct pl_reason *why)
{
    pl_log(part->sender->options.logger, PL_LOG_WARN, "left out a part of a copy", "node %u: %s", part->other,
           pl_reason_text(why, rc));
}

/* ---- answering -------------------------------------------------------------------------------------- */

static void complete(struct pl_shard *shard, struct pl_driver_job *job)
{
    struct part *part = pl_container_of(job, struct part, job);
    const struct pl_transport *transport = part->sender->options.transport;

    if (pl_shard_complete_copy(shard, &part->answer) == 0 && pl_buf_status(&part->answer) == 0)
        transport->send_copy(transport->state, part->other, part->sender->options.group,
                             pl_buf_view(&part->answer));
    free_part(part);
}

/* The requests of other groups are not noted, but their writes show as changes. */
static bool is_idle(struct pl_state_sender *sender, uint64_t changes)
{
    const _Atomic uint64_t *requested_ns = sender->options.requested_ns;
    uint64_t last_ns = requested_ns != NULL ? atomic_load(requested_ns) : 0;
    uint64_t now_ns = pl_clock_monotonic_ns(&sender->options.clock);

    if (changes != sender->changes)
        sender->changed_ns = now_ns;
    sender->changes = changes;
    return requested_ns != NULL &&
           pl_timed_wait_passed(now_ns, MAX(last_ns, sender->changed_ns), IDLE_AFTER_MS);
}

static void answer(struct pl_state_sender *sender, struct part *part)
{
    struct pl_shard_stats before = pl_driver_stats(sender->options.driver);
    int rc = pl_shard_read_copy(sender->snapshot, &before, pl_buf_view(&part->bytes), &part->answer);

    if (rc == 0 && is_idle(sender, before.writes + before.transactions))
        pl_state_transfer_mark_idle(&part->answer, pl_buf_view(&part->bytes));
    if (rc == 0) {
        part->job.body = complete;
        pl_driver_run(sender->options.driver, &part->job);
        return;
    }
    if (rc != PL_ENOTLEADER)
        tell(part, rc, NULL);
    free_part(part);
}

static void *serve(void *arg)
{
    struct pl_state_sender *sender = arg;

    pthread_mutex_lock(&sender->lock);
    while (!sender->stop) {
        struct part *part = sender->first;

        if (part == NULL) {
            pthread_cond_wait(&sender->wake, &sender->lock);
            continue;
        }
        sender->first = part->next;
        if (sender->first == NULL)
            sender->end = &sender->first;
        pthread_mutex_unlock(&sender->lock);
        answer(sender, part);
        pthread_mutex_lock(&sender->lock);
    }
    pthread_mutex_unlock(&sender->lock);
    return NULL;
}

void pl_state_sender_take_request(struct pl_state_sender *sender, uint16_t from, struct pl_bytes request)
{
    struct part *part = new_part(sender, from, request);

    if (part == NULL)
        return;
    pthread_mutex_lock(&sender->lock);
    *sender->end = part;
    sender->end = &part->next;
    pthread_cond_signal(&sender->wake);
    pthread_mutex_unlock(&sender->lock);
}

/* ---- taking ----------------------------------------------------------------------------------------- */

/* Less than before: the copy has begun anew. */
static void note_taken(struct pl_state_sender *sender, uint64_t bytes, uint32_t percent)
{
    struct taken *taken = &sender->taken;

    pthread_mutex_lock(&sender->lock);
    if (taken->since_ns == 0 || percent < taken->percent)
        *taken = (struct taken){ .since_ns = pl_clock_monotonic_ns(&sender->options.clock),
                                 .first_percent = percent };
    taken->bytes += bytes;
    taken->percent = percent;
    pthread_mutex_unlock(&sender->lock);
}

/* Keys are spread evenly, so what is to come resembles what has come. */
struct pl_copy_progress pl_state_sender_progress(struct pl_state_sender *sender, uint32_t percent)
{
    struct pl_copy_progress copying = { .percent = percent };
    uint64_t took_ms, done;
    struct taken taken;

    if (sender == NULL)
        return copying;
    pthread_mutex_lock(&sender->lock);
    taken = sender->taken;
    pthread_mutex_unlock(&sender->lock);
    if (taken.percent < taken.first_percent + LEAST_PERCENT)
        return copying;
    done = taken.percent - taken.first_percent;
    took_ms = (pl_clock_monotonic_ns(&sender->options.clock) - taken.since_ns) / 1000000;
    copying.bytes = taken.bytes * 100 / done;
    copying.left_ms = took_ms * (100 - taken.percent) / done;
    return copying;
}

static void take(struct pl_shard *shard, struct pl_driver_job *job)
{
    struct part *part = pl_container_of(job, struct part, job);
    struct pl_reason why = { 0 };
    const struct pl_state_sender_options *options = &part->sender->options;
    uint16_t from =
        pl_routing_table_node_of(options->routing, *options->asked) == part->other ? *options->asked : 0;
    uint64_t before = pl_shard_transfer(shard)->taken_bytes, after;
    int rc = from == 0 ? 0 : pl_shard_take_copy(shard, from, pl_buf_view(&part->bytes), &why);

    after = pl_shard_transfer(shard)->taken_bytes; /* a page that came twice counts once */
    if (rc != 0)
        tell(part, rc, &why);
    else if (!pl_shard_stats(shard).whole)
        note_taken(part->sender, after > before ? after - before : 0, pl_shard_stats(shard).copied_percent);
    free_part(part);
}

void pl_state_sender_take_answer(struct pl_state_sender *sender, uint16_t from, struct pl_bytes answer)
{
    struct part *part = new_part(sender, from, answer);

    if (part == NULL)
        return;
    part->job.body = take;
    pl_driver_run(sender->options.driver, &part->job);
}

/* ---- the thread ------------------------------------------------------------------------------------- */

int pl_state_sender_start(const struct pl_state_sender_options *options, struct pl_state_sender **out)
{
    struct pl_state_sender *sender = calloc(1, sizeof *sender);
    int rc;

    if (sender == NULL)
        return PL_ENOMEM;
    sender->options = *options;
    sender->end = &sender->first;
    pthread_mutex_init(&sender->lock, NULL);
    pthread_cond_init(&sender->wake, NULL);
    rc = pl_snapshot_open(options->state, &sender->snapshot);
    if (rc == 0 && pthread_create(&sender->thread, NULL, serve, sender) != 0)
        rc = PL_ENOMEM;
    if (rc != 0) {
        pl_snapshot_close(sender->snapshot);
        pl_state_sender_free(sender);
        return rc;
    }
    pthread_setname_np(sender->thread, "pl-copies");
    *out = sender;
    return 0;
}

void pl_state_sender_stop(struct pl_state_sender *sender)
{
    if (sender == NULL)
        return;
    pthread_mutex_lock(&sender->lock);
    sender->stop = true;
    pthread_cond_signal(&sender->wake);
    pthread_mutex_unlock(&sender->lock);
    pthread_join(sender->thread, NULL);
    pl_snapshot_close(sender->snapshot);
    while (sender->first != NULL) {
        struct part *next = sender->first->next;

        free_part(sender->first);
        sender->first = next;
    }
}

void pl_state_sender_free(struct pl_state_sender *sender)
{
    if (sender == NULL)
        return;
    pthread_mutex_destroy(&sender->lock);
    pthread_cond_destroy(&sender->wake);
    free(sender);
}
