/* SPDX-License-Identifier: MIT */
#include "base/text.h"
#include "base/timestamp.h"
#include "cli/archive/collector.h"
#include "cli/format/cancel.h"

#include <inttypes.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdlib.h>

/*
 * perilune archive run. The process keeps nothing on its own disk. The database names its timeline, and the newest commit there
 * says where to continue:
 *
 *     DETACHED ── attach ──▸ ACTIVE ── another archiver has won a commit ──▸ STANDING_BY
 *         ▴  ╰───── the database has forked, or has another timeline ─╯           │
 *         ╰──────────────────── the other archiver is silent ─────────────────────╯
 */
enum mode { DETACHED, ACTIVE, STANDING_BY };

enum {
    SILENT_INTERVALS = 3,
    RETRY_MS = 1000,
    SETTLE_MS = 100,     /* between the rounds of a base that only waits for later stamps */
    PATIENCE_MS = 30000, /* of --once */
    PRUNE_INTERVAL_MS = 24 * 3600 * 1000,
};

/* Pruning downloads two bases, so it has a thread of its own. */
struct pruner {
    const struct pl_archive_options *options;
    const struct pl_logger *logger;
    char timeline[PL_TIMELINE_NAME_MAX];
    pthread_t thread;
    bool is_started;
    atomic_bool has_ended, needs_base;
    uint64_t started_ms, base_id;       /* of the last start */
    uint64_t first_commit, last_commit; /* that a restore of the newest state read then */
};

struct archiver {
    const struct pl_archive_options *options;
    struct pl_timeline *timeline;
    struct pl_logger logger;
    struct pl_archive_source source;
    struct pl_collector collector;
    struct pruner pruner;
    struct pl_progress_meter meter; /* of an unfinished base */
    enum mode mode;
    char forked_timeline[PL_TIMELINE_NAME_MAX]; /* which must not be continued */
    bool is_probed, has_worked, is_finished;
    uint64_t goal_ms;          /* the time that --once must make restorable; 0: not known yet */
    uint64_t failing_since_ms; /* 0: the last step has succeeded */
    struct pl_reason failure;  /* the last one that was logged */
};

/* What ARCHIVE INFO says. */
struct info {
    char database[PL_COMMIT_DATABASE_MAX];
    char label[PL_COLLECTOR_LABEL_MAX + 1]; /* empty: the database is not archived */
    const char *timeline;                   /* the end of `label`; empty if that names none */
    uint64_t number;
    bool is_silent; /* no archiver has reported for some intervals */
};

/* ---- pruning ---------------------------------------------------------------------------------------- */

/*
 * Without one of the commits since the newest base, nothing that is archived from now on could be restored. They were all written
 * before the listing begins, so it cannot overlook one.
 */
static bool lacks_commit(struct pl_timeline *timeline, uint64_t first, uint64_t last,
                         const struct pl_logger *logger)
{
    struct pl_reason why = { { 0 } };
    struct pl_timeline_objects objects;
    int rc = pl_timeline_list_objects(timeline, &objects, &why);
    uint64_t missing = pl_timeline_first_missing(&objects, first);

    free(objects.each);
    if (rc != 0 || missing > last)
        return false;
    pl_log(logger, PL_LOG_ERROR, "the archive lacks a commit",
           "commit %" PRIu64 " of the timeline %s is missing, so a new base follows", missing,
           timeline->name);
    return true;
}

static void *prune(void *state)
{
    struct pruner *pruner = state;
    const struct pl_archive_options *options = pruner->options;
    struct pl_reason why = { { 0 } };
    struct pl_timeline timeline;
    struct pl_archive_pruned pruned = { 0 };
    int rc = pl_timeline_open(&timeline, &options->repository, options->key_path, &why);

    memcpy(timeline.name, pruner->timeline, sizeof timeline.name);
    if (rc == 0 && lacks_commit(&timeline, pruner->first_commit, pruner->last_commit, pruner->logger))
        pruner->needs_base = true;
    if (rc == 0)
        rc = pl_archive_prune_timeline(&timeline, options->keep_ms, false, &pruned, &why);
    if (rc != 0 && rc != PL_ECANCELLED)
        pl_log(pruner->logger, rc == PL_EDENIED ? PL_LOG_INFO : PL_LOG_ERROR, "did not prune the archive",
               "%s", pl_reason_text(&why, rc));
    else if (pruned.deleted_count > 0)
        pl_log(pruner->logger, PL_LOG_INFO, "pruned the archive", "deleted %" PRIu64 " commits",
               pruned.deleted_count);
    if (rc == 0 && pruned.has_kept_more)
        pl_log(pruner->logger, PL_LOG_INFO, "kept older commits", "%s", PL_ARCHIVE_KEPT_MORE);
    pl_timeline_close(&timeline);
    pruner->has_ended = true;
    return NULL;
}

static void join_pruner(struct pruner *pruner)
{
    if (pruner->is_started)
        pthread_join(pruner->thread, NULL);
    pruner->is_started = false;
}

/* After each new base, and daily. */
static void start_pruner(struct archiver *a)
{
    const struct pl_archive_commit_base *newest = pl_archive_commit_newest_base(&a->collector.head);
    struct pruner *pruner = &a->pruner;
    uint64_t now_ms = pl_progress_now_ms();

    if (atomic_exchange(&pruner->needs_base, false))
        a->collector.needs_base = true;
    if (newest == NULL || (pruner->is_started && !pruner->has_ended) ||
        (newest->id == pruner->base_id && now_ms - pruner->started_ms < PRUNE_INTERVAL_MS))
        return;
    join_pruner(pruner);
    memcpy(pruner->timeline, a->timeline->name, sizeof pruner->timeline);
    pruner->base_id = newest->id;
    pruner->first_commit = newest->first_commit;
    pruner->last_commit = a->collector.head.number;
    pruner->started_ms = now_ms;
    pruner->has_ended = false;
    pruner->is_started = pthread_create(&pruner->thread, NULL, prune, pruner) == 0;
}

/* ---- finding the timeline --------------------------------------------------------------------------- */

static int read_info(struct archiver *a, struct info *info, struct pl_reason *why)
{
    const char *slash;
    int rc = pl_archive_source_ask(&a->source, why, "INFO");

    pl_text_fill(info->database, sizeof info->database, pl_json_get_text(a->source.reply, "database", ""));
    pl_text_fill(info->label, sizeof info->label, pl_json_get_text(a->source.reply, "destination", ""));
    slash = strrchr(info->label, '/');
    info->timeline = slash != NULL && pl_timeline_is_name(slash + 1) ? slash + 1 : "";
    info->number = pl_archive_source_number(&a->source, "number");
    info->is_silent =
        pl_archive_source_number(&a->source, "silent_ms") > SILENT_INTERVALS * a->options->interval_ms;
    return rc;
}

/* One word of printable characters: the destination, a slash and the current timeline. */
static void make_label(const struct archiver *a, char out[PL_COLLECTOR_LABEL_MAX])
{
    const char *destination = a->options->repository.destination;
    char path[PATH_MAX];
    size_t len;

    if (!pl_repository_is_s3(destination) && realpath(destination, path) != NULL)
        destination = path;
    len = strnlen(destination, PL_COLLECTOR_LABEL_MAX - PL_TIMELINE_NAME_MAX - 1);
    for (size_t i = 0; i < len; i++)
        out[i] = (char)(destination[i] > ' ' && destination[i] <= '~' ? destination[i] : '_');
    if (len == 0 || out[len - 1] != '/')
        out[len++] = '/';
    memcpy(out + len, a->timeline->name, PL_TIMELINE_NAME_MAX);
}

static int activate(struct archiver *a, const struct info *info, const char *label)
{
    struct pl_collector *c = &a->collector;

    memcpy(c->head.database, info->database, sizeof info->database);
    pl_text_fill(c->label, sizeof c->label, label);
    pl_log(&a->logger, PL_LOG_INFO, "archiving", "to %s, timeline %s, from commit %" PRIu64,
           a->options->repository.destination, a->timeline->name, c->head.number + 1);
    a->mode = ACTIVE;
    return pl_collector_rewind(c);
}

/* If another archiver starts its timeline first, this one stays detached, and finds that timeline next. */
static int begin_timeline(struct archiver *a, const struct info *info, const char *cause,
                          struct pl_reason *why)
{
    struct pl_timeline_names others;
    char label[PL_COLLECTOR_LABEL_MAX];
    int rc = pl_timeline_list_names(a->timeline, &others, why);

    free(others.each);
    if (rc != 0 && rc != PL_ENOTFOUND)
        return rc;
    pl_timeline_make_name(a->timeline->name);
    make_label(a, label);
    rc = info->label[0] == '\0' ? 0 : pl_archive_source_ask(&a->source, why, "OFF");
    if (rc == 0)
        rc = pl_archive_source_ask(&a->source, why, "START 0 %s", label);
    if (rc != 0)
        return rc < 0 ? rc : 0;
    if (others.count > 0)
        pl_log(&a->logger, PL_LOG_WARN, "began a new timeline",
               "%s, because %s. The earlier ones are kept, so a restore needs --timeline", a->timeline->name,
               cause);
    pl_archive_commit_deinit(&a->collector.head);
    return activate(a, info, label);
}

/* The database's timeline has no commit here. Either its first one is still to come, or it is at another destination. */
static int attach_without_commits(struct archiver *a, const struct info *info, struct pl_reason *why)
{
    char label[PL_COLLECTOR_LABEL_MAX];

    make_label(a, label);
    if (info->number != 0 || strcmp(label, info->label) != 0)
        return pl_reason_set(
            why, PL_EINUSE,
            "the database is archived to %s, and %s does not have that timeline. To change the "
            "destination, stop the other archiver and run: perilune shell -c 'ARCHIVE OFF'",
            info->label, a->options->repository.destination);
    pl_archive_commit_deinit(&a->collector.head);
    return activate(a, info, label);
}

/* The database is asked first, so the repository must have at least the commit that it names. */
static int attach(struct archiver *a, struct pl_reason *why)
{
    struct pl_archive_commit *head = &a->collector.head;
    struct info info;
    int rc = read_info(a, &info, why);

    if (rc != 0)
        return rc;
    if (info.label[0] == '\0')
        return begin_timeline(a, &info, "this database is new, restored, or was taken off its archive", why);
    pl_text_fill(a->timeline->name, sizeof a->timeline->name, info.timeline);
    rc = info.timeline[0] == '\0' ? PL_ENOTFOUND : pl_timeline_read_head(a->timeline, head, why);
    if (rc == PL_ENOTFOUND)
        return attach_without_commits(a, &info, why);
    if (rc == PL_ECORRUPT)
        return begin_timeline(a, &info, "the newest commit of the last one is damaged", why);
    if (rc != 0)
        return rc;
    if (strcmp(head->database, info.database) != 0 || strcmp(a->forked_timeline, info.timeline) == 0)
        return begin_timeline(a, &info, "this database is a copy or an earlier state of the archived one",
                              why);
    if (info.number > head->number)
        return begin_timeline(a, &info, "the newest commits of the last one are missing", why);
    /* --once has no pruner that would notice it. */
    if (a->options->runs_once && head->base_count > 0 &&
        lacks_commit(a->timeline, pl_archive_commit_newest_base(head)->first_commit, head->number,
                     &a->logger))
        a->collector.needs_base = true;
    return activate(a, &info, info.label);
}

/* ---- steps ------------------------------------------------------------------------------------------ */

static int stand_by(struct archiver *a, struct pl_reason *why)
{
    struct info info;
    int rc = read_info(a, &info, why);

    if (rc == 0 && (info.is_silent || strcmp(info.label, a->collector.label) != 0))
        a->mode = DETACHED;
    return rc;
}

/*
 * The first round without a backlog has read all that was acknowledged before the start. With several groups, the last of those
 * changes becomes restorable only in a later round.
 */
static bool has_caught_up(struct archiver *a)
{
    const struct pl_collector *c = &a->collector;

    if (c->has_backlog || c->needs_base || c->head.base_count == 0 || c->head.has_gap ||
        c->head.unfinished.id != 0)
        return false;
    if (a->goal_ms == 0)
        for (size_t i = 0; i < c->next.group_count; i++)
            if (c->next.groups[i].through_ms > a->goal_ms)
                a->goal_ms = c->next.groups[i].through_ms;
    return pl_archive_commit_newest_base(&c->head)->until_ms >= a->goal_ms;
}

static void show_progress(struct archiver *a)
{
    const struct pl_archive_commit_base *base = &a->collector.next.unfinished;

    if (base->id == 0 || a->meter.verb == NULL)
        a->meter = pl_progress_begin("of a base copied", 0);
    a->meter.unit = "MB";
    (void)pl_progress_show(&a->meter, base->bytes >> 20, NULL); /* the main loop looks for a signal */
}

static int run_round(struct archiver *a, struct pl_reason *why)
{
    struct pl_collector *c = &a->collector;
    int rc = pl_collector_run_round(c, why);

    show_progress(a);
    if (rc == 0 && c->skipped_rc != 0) {
        pl_archive_source_leave_node(&a->source);
        *why = c->skipped_why;
        return c->skipped_rc;
    }
    if (rc == 0) {
        a->has_worked = true;
        a->is_finished = a->options->runs_once && has_caught_up(a);
        if (!a->options->runs_once)
            start_pruner(a);
        return 0;
    }
    if (rc == PL_ARCHIVE_FORKED)
        memcpy(a->forked_timeline, a->timeline->name, sizeof a->forked_timeline);
    if (rc == PL_ARCHIVE_STALE && !a->options->runs_once) {
        pl_log(&a->logger, PL_LOG_INFO, "standing by", "another archiver writes the timeline %s",
               a->timeline->name);
        a->mode = STANDING_BY;
        a->has_worked = true;
    } else if (rc > 0 || pl_collector_rewind(c) != 0) {
        a->mode = DETACHED;
    }
    c->has_backlog = true;
    return rc > 0 || rc == PL_EEXISTS ? 0 : rc;
}

static int step(struct archiver *a, struct pl_reason *why)
{
    int rc = a->is_probed ? 0 : pl_repository_probe(a->timeline->repository, why);

    a->is_probed = rc == 0;
    if (rc == 0)
        rc = pl_archive_source_connect(&a->source, why);
    if (rc == PL_EMISMATCH)
        a->mode = DETACHED;
    if (rc != 0)
        return rc;
    if (a->mode == ACTIVE)
        return run_round(a, why);
    rc = a->mode == STANDING_BY ? stand_by(a, why) : attach(a, why);
    if (rc != 0)
        pl_archive_source_leave_node(&a->source);
    return rc == 0 && a->mode == ACTIVE ? run_round(a, why) : rc;
}

/* Wrong settings end the process at its start. Later, the same errors are more likely an outage, such as an expired token. */
static bool is_final(const struct archiver *a, int rc)
{
    if (rc == PL_EINUSE ||
        (a->options->runs_once && pl_progress_now_ms() - a->failing_since_ms >= PATIENCE_MS))
        return true;
    return !a->has_worked && (rc == PL_ECONFIG || rc == PL_EINVALID || rc == PL_EDENIED || rc == PL_EAUTH ||
                              rc == PL_EFORMAT || rc == PL_ENOTFOUND);
}

/* Returns `rc` if it is final. A failure is logged once, however often it repeats. */
static int take_result(struct archiver *a, int rc, const struct pl_reason *why)
{
    if (rc == 0) {
        if (a->failing_since_ms != 0)
            pl_log(&a->logger, PL_LOG_INFO, "archiving works again", "after %" PRIu64 " s",
                   (pl_progress_now_ms() - a->failing_since_ms) / 1000);
        a->failing_since_ms = 0;
        a->failure.text[0] = '\0';
        return 0;
    }
    if (a->failing_since_ms == 0)
        a->failing_since_ms = pl_progress_now_ms();
    if (is_final(a, rc))
        return rc;
    if (strcmp(a->failure.text, pl_reason_text(why, rc)) != 0)
        pl_log(&a->logger, PL_LOG_ERROR, "cannot archive, and will try again", "%s", pl_reason_text(why, rc));
    pl_reason_set(&a->failure, rc, "%s", pl_reason_text(why, rc));
    return 0;
}

/* From the beginning of one step to that of the next. */
static uint64_t period_ms(const struct archiver *a)
{
    const struct pl_collector *c = &a->collector;
    uint64_t ms = a->options->interval_ms;

    if (a->failing_since_ms != 0)
        return ms < RETRY_MS ? ms : RETRY_MS;
    if (a->mode == STANDING_BY)
        return ms;
    if (a->mode == ACTIVE && c->has_backlog)
        return 0;
    return (a->mode == DETACHED || c->next.unfinished.id != 0 || a->options->runs_once) && ms > SETTLE_MS
               ? SETTLE_MS
               : ms;
}

static int report_end(const struct archiver *a, struct pl_reason *why)
{
    char until[PL_TIMESTAMP_BYTES];

    if (!a->is_finished)
        return a->options->runs_once ? pl_reason_set(why, PL_ECANCELLED, "interrupted") : 0;
    pl_timestamp_format((int64_t)pl_archive_commit_newest_base(&a->collector.head)->until_ms, until);
    pl_progress_note("archived up to %s, in commit %" PRIu64, until, a->collector.head.number);
    return 0;
}

int pl_archive_run(const struct pl_archive_options *options, struct pl_timeline *timeline,
                   struct pl_reason *why)
{
    struct archiver a = { .options = options,
                          .timeline = timeline,
                          .logger = { .out = stderr, .least = PL_LOG_INFO },
                          .source.options = &options->transfer.database,
                          .collector = { .options = options,
                                         .logger = &a.logger,
                                         .timeline = timeline,
                                         .source = &a.source,
                                         .needs_base = options->needs_base },
                          .pruner = { .options = options, .logger = &a.logger } };
    int rc = 0;

    pl_archive_commit_make_id(a.collector.id);
    while (rc == 0 && !a.is_finished && !pl_cancel_was_requested()) {
        uint64_t start_ms = pl_progress_now_ms(), spent_ms;

        why->text[0] = '\0';
        rc = step(&a, why);
        rc = pl_cancel_was_requested() ? 0 : take_result(&a, rc, why);
        spent_ms = pl_progress_now_ms() - start_ms;
        if (rc == 0 && !a.is_finished && spent_ms < period_ms(&a))
            pl_cancel_sleep(period_ms(&a) - spent_ms);
    }
    if (rc == 0)
        rc = report_end(&a, why);
    join_pruner(&a.pruner);
    pl_collector_deinit(&a.collector);
    pl_archive_source_close(&a.source);
    return rc;
}
