/* SPDX-License-Identifier: MIT */
#include "cli/archive/maintainer.h"

#include "base/clock.h"

#include <inttypes.h>
#include <stdlib.h>

enum {
    SAMPLE_INTERVALS = 12,
    RETRY_INTERVALS = 120, /* after the storage has failed during a verification */
    PRUNE_INTERVAL_MS = 24 * 3600 * 1000,
    OUTAGE_MS = 10 * 60 * 1000, /* that a verification waits for, because it would have to begin again */
    CHEAP_COMMITS = 100,
    CHEAP_BYTES = 1 << 20,
};

/* ---- finding damage --------------------------------------------------------------------------------- */

/* Returns 0 and sets `out` if the failure `rc` is damage. A folder whose disk is not mounted has lost nothing. */
static int find_damage(struct pl_timeline *timeline, int rc, const struct pl_logger *logger, uint64_t *out,
                       struct pl_reason *why)
{
    if (rc == 0 || timeline->bad_commit == 0)
        return rc;
    if (pl_timeline_check_folder(timeline, why) != 0)
        return PL_EIO;
    *out = timeline->bad_commit;
    pl_log(logger, PL_LOG_ERROR, "the archive lacks a commit",
           "commit %" PRIu64 " of the timeline %s is %s, so a new base follows", *out, timeline->name,
           rc == PL_ENOTFOUND  ? "missing"
           : rc == PL_ECORRUPT ? "damaged"
                               : "damaged, or has another key or format");
    pl_log(logger, PL_LOG_WARN, "the archive has a gap", "from commit %" PRIu64 " to the new base", *out);
    return 0;
}

static int verify(struct pl_timeline *timeline, uint64_t first, uint64_t last, const struct pl_logger *logger,
                  uint64_t *damaged_commit, struct pl_reason *why)
{
    int rc = pl_timeline_walk(timeline, &(struct pl_timeline_walk){ .first = first, .last = last }, why);

    return find_damage(timeline, rc, logger, damaged_commit, why);
}

static int check_commit(struct pl_collector *c, uint64_t number, struct pl_reason *why)
{
    struct pl_archive_commit commit = { 0 };
    uint64_t damaged_commit = 0;
    int rc = find_damage(c->timeline, pl_timeline_read(c->timeline, number, &commit, why), c->logger,
                         &damaged_commit, why);

    pl_archive_commit_deinit(&commit);
    if (damaged_commit != 0)
        pl_collector_take_verdict(c, pl_archive_commit_newest_base(&c->head)->id, damaged_commit);
    return rc;
}

/*
 * The sample was stored before the previous one was read, so it is gone if the bucket was emptied at any time since. If the storage
 * fails, a commit is tried, so that the lag of an idle database shows the failure too.
 */
static void read_sample(struct pl_maintainer *m, const struct pl_archive_commit_base *base)
{
    struct pl_collector *c = m->collector;
    struct pl_reason why = { { 0 } };

    if (m->sample_commit < base->usable_commit || m->sample_commit > c->head.number)
        m->sample_commit = base->usable_commit;
    if (check_commit(c, m->sample_commit, &why) == 0)
        m->sample_commit = c->head.number;
    else
        c->needs_commit = true;
}

static bool is_due_or_cheap(const struct pl_collector *c, const struct pl_archive_commit_base *base)
{
    struct pl_clock clock = pl_clock_system();
    uint64_t last_ms = base->verified_ms != 0 ? base->verified_ms : base->began_ms;

    return (uint64_t)llabs(pl_clock_wall_ms(&clock) - (int64_t)last_ms) >= c->options->verify_interval_ms ||
           (c->head.number - base->first_commit < CHEAP_COMMITS &&
            base->bytes + c->head.log_bytes < CHEAP_BYTES);
}

int pl_maintainer_check_once(struct pl_maintainer *m, struct pl_reason *why)
{
    struct pl_collector *c = m->collector;
    const struct pl_archive_commit_base *base = pl_archive_commit_newest_base(&c->head);
    struct pl_timeline_objects objects;
    uint64_t lost = 0;
    int rc;

    if (!pl_collector_is_whole(&c->head) || c->verified.id == base->id)
        return 0;
    if (is_due_or_cheap(c, base)) {
        rc = verify(c->timeline, base->first_commit, c->head.number, c->logger, &lost, why);
        if (rc == 0)
            pl_collector_take_verdict(c, base->id, lost);
        return rc;
    }
    rc = pl_timeline_list_objects(c->timeline, &objects, why);
    lost = pl_timeline_first_missing(&objects, base->first_commit);
    free(objects.each);
    return rc != 0 || lost > c->head.number ? rc : check_commit(c, lost, why);
}

/* ---- the thread ------------------------------------------------------------------------------------- */

static void prune(struct pl_timeline *timeline, uint64_t keep_ms, const struct pl_logger *logger)
{
    struct pl_reason why = { { 0 } };
    struct pl_archive_pruned pruned = { 0 };
    int rc = pl_archive_prune_timeline(timeline, keep_ms, false, &pruned, &why);

    if (rc != 0 && rc != PL_ECANCELLED)
        pl_log(logger, rc == PL_EDENIED ? PL_LOG_INFO : PL_LOG_ERROR, "did not prune the archive", "%s",
               pl_reason_text(&why, rc));
    else if (pruned.deleted_count > 0)
        pl_log(logger, PL_LOG_INFO, "pruned the archive", "deleted %" PRIu64 " commits",
               pruned.deleted_count);
    if (rc == 0 && pruned.has_kept_more)
        pl_log(logger, PL_LOG_INFO, "kept older commits", "%s", PL_ARCHIVE_KEPT_MORE);
}

static void *maintain(void *state)
{
    struct pl_maintainer *m = state;
    const struct pl_logger *logger = m->collector->logger;
    struct pl_reason why = { { 0 } };

    m->rc = pl_repository_open(m->timeline.options, &m->timeline.repository, &why);
    if (m->rc == 0 && m->last_commit != 0)
        m->rc = verify(&m->timeline, m->base.first_commit, m->last_commit, logger, &m->damaged_commit, &why);
    if (m->rc != 0 && m->rc != PL_ECANCELLED)
        pl_log(logger, PL_LOG_ERROR, "did not verify the archive", "%s", pl_reason_text(&why, m->rc));
    if (m->rc == 0 && m->damaged_commit == 0)
        prune(&m->timeline, m->collector->options->keep_ms, logger);
    /* Pruning reads the newest base too. */
    if (m->rc == 0 && m->damaged_commit == 0 && m->timeline.bad_commit >= m->base.first_commit)
        m->rc = verify(&m->timeline, m->timeline.bad_commit, m->timeline.bad_commit, logger,
                       &m->damaged_commit, &why);
    pl_timeline_close(&m->timeline);
    m->has_ended = true;
    return NULL;
}

/* The thread gets the collector's keys, because the file may be unreadable now. */
static void start(struct pl_maintainer *m, const struct pl_archive_commit_base *base, bool verifies,
                  uint64_t now_ms)
{
    const struct pl_collector *c = m->collector;

    m->storage = *c->timeline->options;
    m->storage.retry_ms = OUTAGE_MS;
    m->storage.note = NULL;
    m->timeline = (struct pl_timeline){ .options = &m->storage,
                                        .key_path = c->timeline->key_path,
                                        .secrets = c->timeline->secrets };
    memcpy(m->timeline.name, c->timeline->name, sizeof m->timeline.name);
    m->key_changes = c->timeline->key_changes;
    m->base = *base;
    m->last_commit = verifies ? c->head.number : 0;
    m->damaged_commit = 0;
    m->has_ended = false;
    m->is_started = pthread_create(&m->thread, NULL, maintain, m) == 0;
    m->prune_due_ms = now_ms + PRUNE_INTERVAL_MS;
    if (verifies)
        m->verify_due_ms = now_ms + (m->is_started ? c->options->verify_interval_ms : 0);
    if (!m->is_started)
        pl_timeline_close(&m->timeline);
}

static bool has_same_timeline(const struct pl_maintainer *m)
{
    return strcmp(m->timeline.name, m->collector->timeline->name) == 0;
}

static void finish(struct pl_maintainer *m, uint64_t now_ms)
{
    uint64_t retry_ms = now_ms + RETRY_INTERVALS * m->collector->options->interval_ms;

    pl_maintainer_deinit(m);
    if (m->damaged_commit != 0 && has_same_timeline(m))
        pl_collector_take_verdict(m->collector, m->base.id, m->damaged_commit);
    if (m->rc != 0 && retry_ms < m->verify_due_ms)
        m->verify_due_ms = retry_ms;
}

void pl_maintainer_step(struct pl_maintainer *m)
{
    const struct pl_collector *c = m->collector;
    const struct pl_archive_commit_base *base = pl_archive_commit_newest_base(&c->head);
    uint64_t now_ms = pl_progress_now_ms();

    if (m->is_started && m->has_ended)
        finish(m, now_ms);
    if (base == NULL || base->damaged_commit != 0 || c->verified.id == base->id)
        return;
    if (!m->is_started) {
        bool verifies = now_ms >= m->verify_due_ms || base->id != m->base.id || !has_same_timeline(m) ||
                        m->key_changes != c->timeline->key_changes;

        if (verifies || now_ms >= m->prune_due_ms)
            start(m, base, verifies, now_ms);
    }
    if (now_ms >= m->sample_due_ms) {
        m->sample_due_ms = now_ms + SAMPLE_INTERVALS * c->options->interval_ms;
        read_sample(m, base);
    }
}

void pl_maintainer_deinit(struct pl_maintainer *m)
{
    if (m->is_started)
        pthread_join(m->thread, NULL);
    m->is_started = false;
}
