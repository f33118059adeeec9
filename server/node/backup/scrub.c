/* SPDX-License-Identifier: MIT */
#include "node/backup/scrub.h"

#include "base/sleeper.h"
#include "base/timed_wait.h"
#include "node/backup/snapshot_sum.h"
#include "node/comparison.h"
#include "node/internal.h"
#include "storage/store/findings.h"

#include <stdlib.h>

enum {
    STEP_BYTES = 128 << 10, /* read from one snapshot, so that no old pages are kept for long */
    RECORD_BYTES_MIN = 256, /* a small record counts as this much */
    BYTES_PER_SECOND = 8 << 20,
    COMPARE_BYTES = 1 << 20, /* in one step of a comparison, which costs two round trips */
    COMPARE_PAUSE_MS = 250,  /* the last record of a step can add 400 KB */
    CHECK_BYTES = 8 << 20,
    LOOK_MS = 1000,
    SOON_MS = 3600 * 1000,
    UNFINISHED = 1,
};

static uint64_t now_ns(const struct pl_node *node)
{
    return pl_clock_monotonic_ns(&node->options.clock);
}

/* ---- reading ------------------------------------------------------------------------------------------ */

/* The scrub of one replica. Its host is held only during a step, because closing a replica waits for all who hold it. */
struct scrub {
    uint16_t group, id;
    struct pl_buf position; /* the next key; empty at first */
    size_t step_bytes;      /* that the last step has read. One large record is more than STEP_BYTES */
    uint64_t finding_count; /* of the store, when the scrub began */
    bool has_read_records;
    uint64_t piece_number; /* the pieces from this number on are verified */
};

static uint32_t list_scrubs(struct pl_node *node, struct scrub out[PL_RING_HELD_MAX])
{
    struct pl_host *hosts[PL_RING_HELD_MAX];
    uint32_t count = pl_host_hold_all(node, hosts);

    for (uint32_t i = 0; i < count; i++) {
        out[i] = (struct scrub){ .group = hosts[i]->group,
                                 .id = hosts[i]->replica->member_id,
                                 .piece_number = UINT64_MAX };
        pl_host_release(hosts[i]);
    }
    return count;
}

/* NULL: the replica has left the node, or is being copied. */
static struct pl_host *hold_host(struct pl_node *node, const struct scrub *scrub)
{
    struct pl_host *host = pl_host_hold_group(node, scrub->group);

    if (host != NULL && host->replica->member_id == scrub->id &&
        (node->options.cluster == NULL || pl_role_is_whole(host->replica->role)))
        return host;
    pl_host_release(host);
    return NULL;
}

static int read_records(struct pl_snapshot *snapshot, struct scrub *scrub)
{
    /* No key is empty, or less than a zero byte. */
    struct pl_bytes key = scrub->position.len > 0 ? pl_buf_view(&scrub->position) : pl_bytes("", 1), value;
    int rc = pl_snapshot_seek(snapshot, key, &key, &value);
    size_t bytes = 0;

    for (; rc == 0 && bytes < STEP_BYTES; rc = pl_snapshot_next(snapshot, &key, &value))
        bytes += key.len + value.len > RECORD_BYTES_MIN ? key.len + value.len : RECORD_BYTES_MIN;
    scrub->step_bytes = bytes;
    if (rc != 0)
        return rc == PL_ENOTFOUND ? 0 : rc;
    pl_buf_clear(&scrub->position);
    pl_buf_append_bytes(&scrub->position, key);
    return pl_buf_status(&scrub->position) != 0 ? PL_ENOMEM : UNFINISHED;
}

static int begin_scrub(struct pl_snapshot *snapshot, const struct pl_store *store, struct scrub *scrub)
{
    int rc;

    scrub->finding_count = pl_store_count_findings(store);
    rc = pl_snapshot_verify_names(snapshot, NULL);
    return rc != 0 ? rc : pl_snapshot_verify_dictionaries(snapshot);
}

/* An earlier finding may be in a part of a sorted run that no current record needs. */
static int read_piece(struct pl_snapshot *snapshot, struct scrub *scrub)
{
    int rc = pl_snapshot_verify_older_piece(snapshot, &scrub->piece_number, &scrub->step_bytes);

    if (rc == PL_ENOTFOUND)
        return 0;
    return rc != 0 ? rc : UNFINISHED;
}

/* Returns UNFINISHED, 0 at the end, or an error. */
static int scrub_step(struct pl_host *host, struct scrub *scrub)
{
    struct pl_store *store = host->replica->store;
    struct pl_snapshot *snapshot = NULL;
    int rc = pl_snapshot_open(host->replica->state, &snapshot);

    if (rc == 0)
        rc = pl_snapshot_renew(snapshot);
    if (rc == 0 && !scrub->has_read_records && scrub->position.len == 0)
        rc = begin_scrub(snapshot, store, scrub);
    if (rc == 0 && !scrub->has_read_records)
        rc = read_records(snapshot, scrub);
    scrub->has_read_records = rc == 0;
    if (rc == 0 && pl_store_has_findings(store))
        rc = read_piece(snapshot, scrub);
    pl_snapshot_close(snapshot);
    if (rc == 0)
        pl_store_clear_findings(store, scrub->finding_count);
    if (rc == 0 || (rc == PL_ECORRUPT && pl_store_has_findings(store)))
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
    struct timespec until = pl_timed_wait_end(ms * PL_MS_NS);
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

    if (pl_role_is_corrupt(host->replica->role))
        return false;
    /* A node that restarts every day must be scrubbed too, and an alert should end soon after its cause. */
    if (ms > SOON_MS && (last_ns == 0 || pl_store_has_findings(host->replica->store)))
        ms = SOON_MS;
    return pl_timed_wait_passed(now_ns(host->node), last_ns != 0 ? last_ns : host->replica->opened_ns, ms);
}

/* Afterwards the replicas that have taken part to the end are no longer due. */
static void compare_slowly(struct pl_scrubber *scrubber, const struct scrub *scrub)
{
    const struct pl_node_roster *roster = &scrubber->node->cluster.roster;
    struct pl_replica_comparison comparison = { .next_group = scrub->group,
                                                .last_group = scrub->group,
                                                .step_bytes = COMPARE_BYTES };
    struct pl_host *host = hold_host(scrubber->node, scrub);
    bool is_wanted = host != NULL && roster->compare != NULL && pl_role_lead_term(host->replica->role) != 0 &&
                     is_due(scrubber, host);

    pl_host_release(host);
    while (is_wanted && roster->compare(roster->state, &comparison) == PL_COMPARISON_UNFINISHED)
        is_wanted = pause_for(scrubber, COMPARE_PAUSE_MS);
}

static void scrub_slowly(struct pl_scrubber *scrubber, struct scrub *scrub)
{
    int rc;

    do {
        struct pl_host *host = hold_host(scrubber->node, scrub);

        rc = host != NULL && is_due(scrubber, host) ? scrub_step(host, scrub) : 0;
        pl_host_release(host);
    } while (rc == UNFINISHED &&
             pause_for(scrubber, (uint32_t)(scrub->step_bytes * 1000 / BYTES_PER_SECOND) + 1));
    pl_buf_deinit(&scrub->position);
}

/* The shard reports damage. After any other failure the replica stays due. */
static void *run_scrubber(void *arg)
{
    struct pl_scrubber *scrubber = arg;

    while (pause_for(scrubber, LOOK_MS)) {
        struct scrub scrubs[PL_RING_HELD_MAX];
        uint32_t count = list_scrubs(scrubber->node, scrubs);

        for (uint32_t i = 0; i < count; i++) {
            compare_slowly(scrubber, &scrubs[i]);
            scrub_slowly(scrubber, &scrubs[i]);
        }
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
    struct pl_attachment *attachment;
    struct pl_replica_comparison comparison;
    struct pl_buf report;
    int rc, report_rc;
    bool (*is_wanted)(void *state);
    pl_node_report_fn done;
    void *state;
};

static void add_finding(struct pl_replica_comparison *comparison, enum pl_comparison_finding finding,
                        const char *text)
{
    struct check *check = pl_container_of(comparison, struct check, comparison);

    if (check->report_rc == 0)
        check->report_rc = finding == PL_COMPARISON_FAULT ? pl_snapshot_sum_fault(&check->report, text)
                                                          : pl_snapshot_sum_omission(&check->report, text);
}

static void run_step(struct pl_attachment_job *job)
{
    struct check *check = pl_container_of(job, struct check, job);
    const struct pl_node_roster *roster = &pl_attachment_node(check->attachment)->cluster.roster;

    check->rc = roster->compare == NULL ? 0 : roster->compare(roster->state, &check->comparison);
    pl_attachment_post(&job->message);
}

static void free_check(struct check *check)
{
    pl_buf_deinit(&check->report);
    free(check);
}

static void end_step(struct pl_attachment_job *job)
{
    struct check *check = pl_container_of(job, struct check, job);
    int rc = check->report_rc != 0 ? check->report_rc : check->rc;

    if (rc == PL_COMPARISON_UNFINISHED) {
        rc = check->is_wanted(check->state) ? pl_attachment_start_job(check->attachment, job) : PL_ECLOSED;
        if (rc == 0)
            return;
    }
    check->done(check->state, rc, rc == 0 ? pl_buf_view(&check->report) : pl_str(""));
    free_check(check);
}

int pl_scrub_all(struct pl_attachment *attachment, struct pl_bytes report, bool (*is_wanted)(void *state),
                 pl_node_report_fn done, void *state)
{
    struct check *check = malloc(sizeof *check);
    int rc;

    if (check == NULL)
        return PL_ENOMEM;
    *check = (struct check){
        .job = { .body = run_step, .done = end_step },
        .attachment = attachment,
        .comparison = { .last_group = UINT16_MAX, .step_bytes = CHECK_BYTES, .found = add_finding },
        .is_wanted = is_wanted,
        .done = done,
        .state = state
    };
    pl_buf_append_bytes(&check->report, report);
    rc = pl_buf_status(&check->report);
    if (rc == 0)
        rc = pl_attachment_start_job(attachment, &check->job);
    if (rc != 0)
        free_check(check);
    return rc;
}
