/* SPDX-License-Identifier: MIT */
#include "cli/archive/maintainer.h"

#include "cli/format/cancel.h"

#include <inttypes.h>
#include <stdlib.h>

enum {
    SAMPLE_INTERVALS = 12,
    ONCE_PATIENCE_MS = 20000, /* --once gives up after 30 s */
    RETRY_MS_MAX = 10000,     /* between two tries of a verification */
    PRUNE_INTERVAL_MS = 24 * 3600 * 1000,
    OUTAGE_MS = 10 * 60 * 1000, /* that a prune waits for at most */
    CHEAP_COMMITS = 100,
    CHEAP_BYTES = 1 << 20,
};

static uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

uint64_t pl_maintainer_patience_ms(const struct pl_archive_options *options)
{
    return smaller(PL_COLLECTOR_PATIENCE_INTERVALS * options->interval_ms,
                   options->runs_once ? ONCE_PATIENCE_MS : UINT64_MAX);
}

/* ---- verifying -------------------------------------------------------------------------------------- */

/* Whether the last read has shown that waiting cannot help. A folder whose disk is not mounted has lost nothing. */
static bool has_found_damage(const struct pl_timeline *timeline, struct pl_reason *why)
{
    return timeline->bad_commit != 0 && pl_timeline_check_folder(timeline, why) == 0;
}

static void log_loss(const struct pl_logger *logger, const struct pl_timeline *timeline, uint64_t number,
                     int rc)
{
    pl_log(logger, PL_LOG_ERROR, "the archive lacks a commit",
           "commit %" PRIu64 " of the timeline %s is %s, so a new base follows", number, timeline->name,
           timeline->bad_commit == 0 ? "unreadable"
           : rc == PL_ENOTFOUND      ? "missing"
           : rc == PL_ECORRUPT       ? "damaged"
                                     : "damaged, or has another key or format");
    pl_log(logger, PL_LOG_WARN, "the archive has a gap", "from commit %" PRIu64 " to the new base", number);
}

/* A restore finds the timeline and its newest commit in listings. */
static int check_listings(struct pl_timeline *timeline, uint64_t last, struct pl_reason *why)
{
    struct pl_timeline_objects objects = { 0 };
    char name[PL_TIMELINE_NAME_MAX];
    int rc = pl_timeline_choose(timeline, memcpy(name, timeline->name, sizeof name), why);

    if (rc == 0)
        rc = pl_timeline_list_objects(timeline, &objects, why);
    if (rc == 0 && objects.each[objects.count - 1].number < last)
        rc = pl_reason_set(why, PL_EIO, "the listing of the timeline %s lacks commit %" PRIu64, name, last);
    free(objects.each);
    return rc;
}

/*
 * Read these commits and then the listings, for as long as that makes progress. Returns 0 if there is a verdict: `lost`
 * is then a commit, or 0. A failure means that the listings fail, or that the command was cancelled. It uses only the
 * collector's options and logger, so the thread can call it.
 */
static int verify(const struct pl_collector *c, struct pl_timeline *timeline, uint64_t first, uint64_t last,
                  uint64_t *lost, struct pl_reason *why)
{
    struct pl_timeline_walk walk = { .first = first, .last = last };
    uint64_t stuck_at = 0, deadline_ms = 0; /* the number after `last` stands for the listings */
    bool is_read = false;
    int rc;

    for (;;) {
        uint64_t failed_at;

        rc = is_read ? 0 : pl_timeline_walk(timeline, &walk, why);
        is_read = rc == 0;
        if (is_read && (rc = check_listings(timeline, last, why)) == 0)
            return 0;
        if (pl_cancel_was_requested())
            return PL_ECANCELLED;
        failed_at = is_read ? last + 1 : timeline->failed_commit != 0 ? timeline->failed_commit : walk.first;
        if (!is_read && has_found_damage(timeline, why)) {
            stuck_at = failed_at;
            break;
        }
        if (stuck_at == 0)
            pl_log(c->logger, PL_LOG_ERROR, "did not verify the archive", "%s", pl_reason_text(why, rc));
        if (failed_at > stuck_at) {
            stuck_at = failed_at;
            deadline_ms = pl_progress_now_ms() + pl_maintainer_patience_ms(c->options);
        }
        if (pl_progress_now_ms() >= deadline_ms)
            break;
        walk.first =
            stuck_at > first ? stuck_at - 1 : first; /* a commit is checked against the one before it */
        pl_cancel_sleep(smaller(pl_maintainer_patience_ms(c->options) / SAMPLE_INTERVALS, RETRY_MS_MAX));
    }
    if (is_read)
        return rc;
    *lost = stuck_at;
    log_loss(c->logger, timeline, stuck_at, rc);
    return 0;
}

int pl_maintainer_verify_now(struct pl_maintainer *m, struct pl_reason *why)
{
    struct pl_collector *c = m->collector;
    const struct pl_archive_commit_base *base = pl_archive_commit_newest_base(&c->head);
    uint64_t lost = 0;
    int rc = verify(c, c->timeline, base->first_commit, c->head.number, &lost, why);

    if (rc == 0)
        pl_collector_take_verdict(c, base->id, lost);
    return rc;
}

static bool is_due_or_cheap(const struct pl_collector *c, const struct pl_archive_commit_base *base)
{
    return pl_collector_unverified_ms(base) >= c->options->verify_interval_ms ||
           (c->head.number - base->first_commit < CHEAP_COMMITS &&
            base->bytes + c->head.log_bytes < CHEAP_BYTES);
}

int pl_maintainer_check_once(struct pl_maintainer *m, struct pl_reason *why)
{
    struct pl_collector *c = m->collector;
    const struct pl_archive_commit_base *base = pl_archive_commit_newest_base(&c->head);
    struct pl_timeline_objects objects;
    uint64_t missing, lost = 0;
    int rc;

    if (!pl_collector_is_whole(&c->head) || c->verified.id == base->id)
        return 0;
    if (is_due_or_cheap(c, base))
        return pl_maintainer_verify_now(m, why);
    rc = pl_timeline_list_objects(c->timeline, &objects, why);
    missing = pl_timeline_first_missing(&objects, base->first_commit);
    free(objects.each);
    if (rc == 0 && missing <= c->head.number)
        rc = verify(c, c->timeline, missing, missing, &lost, why);
    if (lost != 0)
        pl_collector_take_verdict(c, base->id, lost);
    return rc;
}

/* ---- samples ---------------------------------------------------------------------------------------- */

static int try_commit(struct pl_timeline *timeline, uint64_t number, struct pl_reason *why)
{
    struct pl_archive_commit commit = { 0 };
    int rc = pl_timeline_read(timeline, number, &commit, why);

    pl_archive_commit_deinit(&commit);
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
    int rc;

    if (m->sample_commit < base->usable_commit || m->sample_commit > c->head.number) {
        m->sample_commit = base->usable_commit;
        m->failed_sample_count = 0;
    }
    rc = try_commit(c->timeline, m->sample_commit, &why);
    if (rc == 0) {
        m->sample_commit = c->head.number;
        m->failed_sample_count = 0;
    } else if (has_found_damage(c->timeline, &why) ||
               ++m->failed_sample_count > PL_COLLECTOR_PATIENCE_INTERVALS / SAMPLE_INTERVALS) {
        log_loss(c->logger, c->timeline, m->sample_commit, rc);
        pl_collector_take_verdict(c, base->id, m->sample_commit);
    } else {
        c->needs_commit = true;
    }
}

/* The pause can last for days, so it ends when the storage returns the commit that has caused it. */
static void watch_pause(struct pl_collector *c)
{
    struct pl_reason ignored = { { 0 } };

    if (pl_progress_now_ms() < c->base_paused_until_ms && c->verified.damaged_commit != 0 &&
        try_commit(c->timeline, c->verified.damaged_commit, &ignored) == 0)
        c->base_paused_until_ms = 0;
}

void pl_maintainer_sample(struct pl_maintainer *m)
{
    const struct pl_archive_commit_base *base = pl_collector_sound_base(m->collector);

    if (pl_progress_now_ms() < m->sample_due_ms)
        return;
    if (base != NULL)
        read_sample(m, base);
    else
        watch_pause(m->collector);
    m->sample_due_ms = pl_progress_now_ms() + SAMPLE_INTERVALS * m->collector->options->interval_ms;
}

/* ---- the thread ------------------------------------------------------------------------------------- */

/* Returns the commit that it could not read, or 0. */
static uint64_t prune(const struct pl_collector *c, const struct pl_timeline *verified)
{
    struct pl_repository_options storage = *verified->options;
    struct pl_reason why = { { 0 } };
    struct pl_archive_pruned pruned = { 0 };
    struct pl_timeline timeline;
    int rc;

    storage.retry_ms = smaller(pl_maintainer_patience_ms(c->options), OUTAGE_MS);
    rc = pl_timeline_reopen(verified, &storage, &timeline, &why);
    if (rc == 0)
        rc = pl_archive_prune_timeline(&timeline, c->options->keep_ms, false, &pruned, &why);
    if (rc != 0 && rc != PL_ECANCELLED)
        pl_log(c->logger, rc == PL_EDENIED ? PL_LOG_INFO : PL_LOG_ERROR, "did not prune the archive", "%s",
               pl_reason_text(&why, rc));
    else if (pruned.deleted_count > 0)
        pl_log(c->logger, PL_LOG_INFO, "pruned the archive", "deleted %" PRIu64 " commits",
               pruned.deleted_count);
    if (rc == 0 && pruned.has_kept_more)
        pl_log(c->logger, PL_LOG_INFO, "kept older commits", "%s", PL_ARCHIVE_KEPT_MORE);
    pl_timeline_close(&timeline);
    return timeline.failed_commit;
}

static void *maintain(void *state)
{
    struct pl_maintainer *m = state;
    struct pl_reason why = { { 0 } };

    if (m->last_commit != 0)
        m->rc = verify(m->collector, &m->timeline, m->first_commit, m->last_commit, &m->lost_commit, &why);
    if (m->rc == 0 && m->lost_commit == 0) {
        uint64_t failed_commit;

        m->has_verified = m->last_commit != 0;
        failed_commit = prune(m->collector, &m->timeline);
        if (failed_commit >= m->base.first_commit) /* pruning reads the newest base too */
            m->rc = verify(m->collector, &m->timeline, failed_commit, failed_commit, &m->lost_commit, &why);
    }
    m->has_ended = true;
    return NULL;
}

/* It verifies from `first_commit` on, unless that is 0. False: it could not start, so that stays due. */
static bool start(struct pl_maintainer *m, const struct pl_archive_commit_base *base, uint64_t first_commit)
{
    struct pl_collector *c = m->collector;
    struct pl_reason why = { { 0 } };
    int rc;

    m->storage = *c->timeline->options;
    m->storage.note = NULL;
    m->key_changes = c->timeline->key_changes;
    memcpy(m->name, c->timeline->name, sizeof m->name);
    m->base = *base;
    m->first_commit = first_commit;
    m->last_commit = first_commit != 0 ? c->head.number : 0;
    m->lost_commit = 0;
    m->rc = 0;
    m->has_ended = false;
    rc = pl_timeline_reopen(c->timeline, &m->storage, &m->timeline, &why);
    if (rc == 0 && pthread_create(&m->thread, NULL, maintain, m) != 0)
        rc = pl_reason_set(&why, PL_ELIMIT, "cannot start a thread");
    m->is_started = rc == 0;
    if (rc == 0)
        return true;
    pl_log(c->logger, PL_LOG_ERROR, "did not verify the archive", "%s", pl_reason_text(&why, rc));
    pl_timeline_close(&m->timeline);
    c->needs_proof |= first_commit != 0;
    return false;
}

static bool has_same_timeline(const struct pl_maintainer *m)
{
    return strcmp(m->name, m->collector->timeline->name) == 0;
}

static void take_results(struct pl_maintainer *m)
{
    struct pl_collector *c = m->collector;
    bool has_ended = m->has_ended;

    if (atomic_exchange(&m->has_verified, false) && has_same_timeline(m))
        pl_collector_take_proof(c, m->base.id);
    if (!has_ended)
        return;
    pl_maintainer_deinit(m);
    m->is_unlisted = m->rc != 0;
    if (!has_same_timeline(m))
        return;
    if (m->lost_commit != 0)
        pl_collector_take_verdict(c, m->base.id, m->lost_commit);
    c->needs_proof |= m->is_unlisted; /* a new base would not help */
}

void pl_maintainer_step(struct pl_maintainer *m)
{
    const struct pl_collector *c = m->collector;
    const struct pl_archive_commit_base *base;
    uint64_t now_ms = pl_progress_now_ms();

    if (m->is_started)
        take_results(m);
    base = pl_collector_sound_base(c);
    if (m->is_started || base == NULL)
        return;
    if (now_ms >= m->verify_due_ms || base->id != m->base.id || !has_same_timeline(m) ||
        m->key_changes != c->timeline->key_changes)
        m->verify_due_ms = start(m, base, base->first_commit) ? now_ms + c->options->verify_interval_ms : 0;
    else if (m->is_unlisted || now_ms >= m->prune_due_ms)
        (void)start(m, base, m->is_unlisted ? c->head.number : 0);
    if (m->is_started)
        m->prune_due_ms = now_ms + PRUNE_INTERVAL_MS;
}

void pl_maintainer_deinit(struct pl_maintainer *m)
{
    if (!m->is_started)
        return;
    pthread_join(m->thread, NULL);
    pl_timeline_close(&m->timeline);
    m->is_started = false;
}
