/* SPDX-License-Identifier: MIT */
#include "node/backup/scrub.h"

#include "base/deadline.h"
#include "base/sleeper.h"
#include "node/backup/snapshot_sum.h"
#include "node/internal.h"

#include <stdlib.h>

enum {
    STEP_BYTES = 128 << 10, /* read from one snapshot, so that no old pages are kept for long */
    RECORD_BYTES_MIN = 256, /* a small record counts as this much */
    PAUSE_MS = 16,          /* after each step: at most 8 MiB a second */
    LOOK_MS = 1000,
    FIRST_MS_MAX = 3600 * 1000, /* a node that restarts every day must be scrubbed too */
    UNFINISHED = 1,
};

static uint64_t now_ns(const struct pl_node *node)
{
    return pl_clock_monotonic_ns(&node->options.clock);
}

/* ---- reading ------------------------------------------------------------------------------------------ */

static int read_records(struct pl_snapshot *snapshot, struct pl_buf *position)
{
    /* No key is empty, or less than a zero byte. */
    struct pl_bytes key = position->len > 0 ? pl_buf_view(position) : pl_bytes("", 1), value;
    int rc = pl_snapshot_seek(snapshot, key, &key, &value);

    for (size_t bytes = 0; rc == 0 && bytes < STEP_BYTES; rc = pl_snapshot_next(snapshot, &key, &value))
        bytes += key.len + value.len > RECORD_BYTES_MIN ? key.len + value.len : RECORD_BYTES_MIN;
    if (rc != 0)
        return rc == PL_ENOTFOUND ? 0 : rc;
    pl_buf_clear(position);
    pl_buf_append_bytes(position, key);
    return pl_buf_status(position) != 0 ? PL_ENOMEM : UNFINISHED;
}

/* `position` is the next key, and empty at first. Returns UNFINISHED, 0 after the last record, or an error. */
static int scrub_step(struct pl_host *host, struct pl_buf *position)
{
    struct pl_snapshot *snapshot = NULL;
    int rc = pl_snapshot_open(host->replica->state, &snapshot);

    if (rc == 0)
        rc = pl_snapshot_renew(snapshot);
    if (rc == 0)
        rc = read_records(snapshot, position);
    pl_snapshot_close(snapshot);
    if (rc == 0)
        atomic_store(&host->scrubbed_ns, now_ns(host->node));
    return rc;
}

/* ---- in the background -------------------------------------------------------------------------------- */

struct pl_scrubber {
    struct pl_node *node;
    uint64_t interval_ms;
    pthread_t thread;
    pthread_mutex_t lock; /* of the next two */
    struct pl_sleeper sleeper;
    bool stops;
};

/* False: the thread must end. */
static bool pause_for(struct pl_scrubber *scrubber, uint32_t ms)
{
    struct timespec until = pl_deadline_in(ms * PL_MS_NS);
    bool goes_on;

    pthread_mutex_lock(&scrubber->lock);
    while (!scrubber->stops && pl_sleeper_sleep(&scrubber->sleeper, &scrubber->lock, &until))
        continue;
    goes_on = !scrubber->stops;
    pthread_mutex_unlock(&scrubber->lock);
    return goes_on;
}

static bool is_due(const struct pl_scrubber *scrubber, struct pl_host *host)
{
    uint64_t last_ns = atomic_load(&host->scrubbed_ns), ms = scrubber->interval_ms;

    if (!pl_role_is_whole(host->replica->role) || pl_role_is_corrupt(host->replica->role))
        return false;
    if (last_ns != 0)
        return pl_deadline_passed(now_ns(host->node), last_ns, ms);
    return pl_deadline_passed(now_ns(host->node), host->replica->opened_ns,
                              ms < FIRST_MS_MAX ? ms : FIRST_MS_MAX);
}

/* The host is held only during a step, so that the ring can take the replica away meanwhile. */
static void scrub_slowly(struct pl_scrubber *scrubber, uint16_t group, uint16_t id)
{
    struct pl_buf position = { 0 };
    int rc;

    do {
        struct pl_host *host = pl_host_hold_group(scrubber->node, group);
        bool is_wanted = host != NULL && host->replica->member_id == id && is_due(scrubber, host);

        rc = is_wanted ? scrub_step(host, &position) : 0;
        pl_host_release(host);
    } while (rc == UNFINISHED && pause_for(scrubber, PAUSE_MS));
    pl_buf_deinit(&position);
}

/* The shard reports damage. After any other failure the replica stays due. */
static void *run_scrubber(void *arg)
{
    struct pl_scrubber *scrubber = arg;

    while (pause_for(scrubber, LOOK_MS)) {
        struct pl_host *hosts[PL_RING_HELD_MAX];
        uint16_t groups[PL_RING_HELD_MAX], ids[PL_RING_HELD_MAX];
        uint32_t count = pl_host_hold_all(scrubber->node, hosts);

        for (uint32_t i = 0; i < count; i++) {
            groups[i] = hosts[i]->group;
            ids[i] = hosts[i]->replica->member_id;
            pl_host_release(hosts[i]);
        }
        for (uint32_t i = 0; i < count; i++)
            scrub_slowly(scrubber, groups[i], ids[i]);
    }
    return NULL;
}

static void free_scrubber(struct pl_scrubber *scrubber)
{
    pl_sleeper_deinit(&scrubber->sleeper);
    pthread_mutex_destroy(&scrubber->lock);
    free(scrubber);
}

int pl_scrubber_start(struct pl_node *node, uint64_t interval_ms, struct pl_scrubber **out)
{
    struct pl_scrubber *scrubber = malloc(sizeof *scrubber);
    int rc;

    if (scrubber == NULL)
        return PL_ENOMEM;
    *scrubber = (struct pl_scrubber){ .node = node, .interval_ms = interval_ms };
    pthread_mutex_init(&scrubber->lock, NULL);
    pl_sleeper_init(&scrubber->sleeper);
    rc = pl_driver_thread(&scrubber->thread, "pl-scrub", run_scrubber, scrubber);
    if (rc != 0) {
        free_scrubber(scrubber);
        return rc;
    }
    *out = scrubber;
    return 0;
}

void pl_scrubber_stop(struct pl_scrubber *scrubber)
{
    if (scrubber == NULL)
        return;
    pthread_mutex_lock(&scrubber->lock);
    scrubber->stops = true;
    pl_sleeper_unlock_and_wake(&scrubber->sleeper, &scrubber->lock);
    pthread_join(scrubber->thread, NULL);
    free_scrubber(scrubber);
}

/* ---- for CHECK ---------------------------------------------------------------------------------------- */

struct check {
    struct pl_attachment_job job;
    struct pl_node *node;
    struct pl_buf *report;
    int rc;
    pl_node_report_fn done;
    void *state;
};

static int check_follower(struct pl_host *host, struct pl_buf *report)
{
    const struct pl_role *role = host->replica->role;
    struct pl_buf position = { 0 };
    struct pl_reason fault;
    int rc = pl_role_lead_term(role) == 0 ? UNFINISHED : 0;

    while (rc == UNFINISHED)
        rc = pl_role_is_whole(role) ? scrub_step(host, &position) : 0;
    pl_buf_deinit(&position);
    if (rc != PL_ECORRUPT && rc != PL_EIO)
        return rc;
    pl_reason_set(&fault, rc, "g%u: the replica on %s %s", host->group, pl_node_facts(host->node)->name,
                  rc == PL_EIO ? "cannot be read" : "has a damaged record or page");
    return pl_snapshot_sum_fault(report, fault.text);
}

static void run_check(struct pl_attachment_job *job)
{
    struct check *check = pl_container_of(job, struct check, job);
    struct pl_host *hosts[PL_RING_HELD_MAX];

    for (uint32_t left = pl_host_hold_all(check->node, hosts); left-- > 0; pl_host_release(hosts[left]))
        if (check->rc == 0)
            check->rc = check_follower(hosts[left], check->report);
    pl_attachment_post(&job->message);
}

static void finish_check(struct pl_attachment_job *job)
{
    struct check *check = pl_container_of(job, struct check, job);

    check->done(check->state, check->rc, pl_buf_view(check->report));
    free(check);
}

int pl_scrub_followers(struct pl_attachment *attachment, struct pl_buf *report, pl_node_report_fn done,
                       void *state)
{
    struct check *check = malloc(sizeof *check);
    int rc;

    if (check == NULL)
        return PL_ENOMEM;
    *check = (struct check){ .job = { .body = run_check, .done = finish_check },
                             .node = pl_attachment_node(attachment),
                             .report = report,
                             .done = done,
                             .state = state };
    rc = pl_attachment_start_job(attachment, &check->job);
    if (rc != 0)
        free(check);
    return rc;
}
