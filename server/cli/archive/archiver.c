/* SPDX-License-Identifier: MIT */
#include "base/text.h"
#include "base/timestamp.h"
#include "cli/archive/maintainer.h"
#include "cli/format/cancel.h"

#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

/*
 * perilune archive run. The process keeps nothing on its own disk. The database names its timeline, and the newest commit there
 * says where to continue:
 *
 *     DETACHED ── attach ──▸ ACTIVE ── another archiver has won a commit ──▸ STANDING_BY
 *         ▴  ╰───── the database has forked, or has another timeline ─╯           │
 *         ╰──────────────────── the other archiver is silent ─────────────────────╯
 *
 * An archiver whose storage may be a mirror of the archive stands by before it attaches, so that it cannot displace the real one.
 */
enum mode { DETACHED, ACTIVE, STANDING_BY };

enum {
    SILENT_INTERVALS = 3,
    RETRY_MS = 1000,
    SETTLE_MS = 100,     /* between the rounds of a base that only waits for later stamps */
    PATIENCE_MS = 30000, /* of --once */
    STOP_S = 20,         /* for the last upload, after a signal */
    STORAGE_BITS = 40,   /* which JSON keeps exactly */
};

struct archiver {
    const struct pl_archive_options *options;
    struct pl_timeline *timeline;
    struct pl_logger logger;
    struct pl_archive_source source;
    struct pl_collector collector;
    struct pl_maintainer maintainer;
    struct pl_progress_meter meter; /* of an unfinished base */
    enum mode mode;
    char forked_timeline[PL_TIMELINE_NAME_MAX]; /* which must not be continued */
    bool is_probed, is_connected, has_worked, is_finished, is_hopeless, has_key_failed;
    uint64_t others_interval_ms; /* of the archiver that has written the newest commit; 0: unknown */
    bool yields;        /* it stands by only to learn whether another archiver is alive, and ends if so */
    uint64_t silent_ms; /* of that one, at the last look */
    uint64_t goal_ms;   /* the time that --once or a stop must make restorable; 0: not known yet */
    uint64_t unreadable_head,
        unreadable_since_ms;   /* the newest commit, while only earlier ones can be read */
    uint64_t failing_since_ms; /* 0: the last step has succeeded */
    struct pl_reason failure;  /* the last one that was logged */
};

/* What ARCHIVE INFO says. */
struct info {
    char database[PL_COMMIT_DATABASE_MAX];
    char label[PL_COLLECTOR_LABEL_MAX + 1]; /* empty: the database is not archived */
    const char *timeline;                   /* the end of `label`; empty if that names none */
    uint64_t number;
    uint64_t silent_ms; /* since an archiver has last reported */
};

static bool is_ending(const struct archiver *a)
{
    return a->options->runs_once || a->collector.is_stopping;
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
    info->silent_ms = pl_archive_source_number(&a->source, "silent_ms");
    if (rc == 0 && a->source.db.client.instance[0] == '\0')
        return pl_reason_set(why, PL_ECLOSED, "the node has not joined its cluster yet");
    return rc;
}

static bool is_silent(const struct archiver *a, const struct info *info)
{
    return info->silent_ms > SILENT_INTERVALS * a->options->interval_ms &&
           info->silent_ms > SILENT_INTERVALS * a->others_interval_ms;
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

static uint64_t hash_storage(const struct archiver *a)
{
    const char *endpoint = a->options->repository.endpoint;
    char label[PL_COLLECTOR_LABEL_MAX];

    make_label(a, label);
    if (endpoint == NULL && pl_repository_is_s3(label))
        endpoint = getenv(getenv("AWS_ENDPOINT_URL") != NULL ? "AWS_ENDPOINT_URL" : "AWS_ENDPOINT_URL_S3");
    return (pl_key_hash(pl_str(label)) ^ pl_key_hash(pl_str(endpoint != NULL ? endpoint : ""))) >>
               (64 - STORAGE_BITS) |
           1;
}

static struct pl_archive_commit_origin describe_origin(const struct archiver *a)
{
    struct pl_archive_commit_origin origin = { .lineage = pl_archive_source_lineage(&a->source),
                                               .storage = hash_storage(a),
                                               .interval_ms =
                                                   a->options->runs_once ? 0 : a->options->interval_ms };
    char host[HOST_NAME_MAX + 1] = "";

    (void)gethostname(host, HOST_NAME_MAX);
    snprintf(origin.host, sizeof origin.host, "%s, connected to %.120s", host,
             a->options->transfer.database.connect.addresses);
    return origin;
}

/* An idle database gets a commit too if its origin is new, because that is what keeps copies and mirrors out. */
static int activate(struct archiver *a, const struct info *info, const char *label)
{
    struct pl_collector *c = &a->collector;

    if (strcmp(c->label, label) != 0) {
        c->verified = (struct pl_archive_commit_base){ 0 };
        a->goal_ms = 0;
    }
    a->unreadable_head = 0;
    c->origin = describe_origin(a);
    if (c->skips_reports) {
        c->origin.storage = c->head.origin.storage;
        c->origin.interval_ms = c->head.origin.interval_ms;
        pl_log(&a->logger, PL_LOG_WARN, "another archiver uses another path or endpoint",
               "%s may be a mirror, so this run does not lower the database's lag",
               a->options->repository.destination);
    }
    c->needs_commit = c->head.number != 0 && (c->origin.storage != c->head.origin.storage ||
                                              c->origin.interval_ms != c->head.origin.interval_ms);
    memcpy(c->head.database, info->database, sizeof info->database);
    pl_text_fill(c->label, sizeof c->label, label);
    pl_log(&a->logger, PL_LOG_INFO, "archiving", "to %s, timeline %s, from commit %" PRIu64,
           a->options->repository.destination, a->timeline->name, c->head.number + 1);
    a->mode = ACTIVE;
    return pl_collector_rewind(c);
}

/* Names sort by their time, which has only whole seconds. */
static void name_timeline(char out[PL_TIMELINE_NAME_MAX], const char *newest)
{
    pl_timeline_make_name(out);
    if (strncmp(out, newest, strcspn(out, "-")) == 0 && strcmp(out, newest) < 0) {
        pl_cancel_sleep(1000);
        pl_timeline_make_name(out);
    }
}

/* If another archiver starts its timeline first, this one stays detached, and finds that timeline next. */
static int begin_timeline(struct archiver *a, const struct info *info, const char *cause,
                          struct pl_reason *why)
{
    struct pl_timeline_names others;
    char label[PL_COLLECTOR_LABEL_MAX];
    int rc = pl_timeline_list_names(a->timeline, &others, why);

    name_timeline(a->timeline->name, others.count > 0 ? others.each[others.count - 1] : "");
    free(others.each);
    if (rc != 0 && rc != PL_ENOTFOUND)
        return rc;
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

static int refuse_destination(const struct archiver *a, const struct info *info, const char *problem,
                              struct pl_reason *why)
{
    return pl_reason_set(why, PL_EINUSE,
                         "the database is archived to %s, and %s %s. To change the "
                         "destination, stop the other archiver and run: perilune shell -c 'ARCHIVE OFF'",
                         info->label, a->options->repository.destination, problem);
}

static int await_silence(struct archiver *a, const struct info *info, bool yields)
{
    pl_log(&a->logger, PL_LOG_INFO, "standing by",
           "another archiver may be writing the timeline %s to another storage", a->timeline->name);
    pl_archive_commit_deinit(&a->collector.head);
    a->mode = STANDING_BY;
    a->yields = yields;
    a->silent_ms = info->silent_ms;
    return 0;
}

static bool has_own_label(const struct archiver *a, const struct info *info)
{
    char label[PL_COLLECTOR_LABEL_MAX];

    make_label(a, label);
    return strcmp(label, info->label) == 0;
}

/* The database's timeline has no commit here. Its first one is still to come, it is at another destination, or all were deleted. */
static int attach_without_commits(struct archiver *a, const struct info *info, struct pl_reason *why)
{
    int rc = info->number == 0 ? 0 : pl_timeline_check_folder(a->timeline, why);

    if (rc != 0 && strcmp(a->collector.label, info->label) == 0)
        return rc;
    if (rc != 0 || !has_own_label(a, info))
        return refuse_destination(a, info, "does not have that timeline", why);
    pl_archive_commit_deinit(&a->collector.head);
    if (info->number == 0)
        return activate(a, info, info->label);
    if (!is_silent(a, info))
        return await_silence(a, info, true);
    pl_log(&a->logger, PL_LOG_WARN, "the archive has a gap",
           "all commits of the timeline %s are missing, so a new timeline follows", info->timeline);
    return begin_timeline(a, info, "all commits of the last one are missing", why);
}

static bool is_copy(const struct archiver *a, const struct info *info)
{
    const struct pl_archive_commit *head = &a->collector.head;

    return strcmp(a->forked_timeline, info->timeline) == 0 ||
           (head->number != 0 && strcmp(head->database, info->database) != 0) ||
           (head->origin.lineage != 0 && head->origin.lineage != pl_archive_source_lineage(&a->source));
}

/*
 * `head` is the newest intact commit, or zeroes, and `last` is the highest number in the storage. An archive that was moved or is
 * mounted elsewhere looks like a mirror. It is continued if it is complete, and nobody writes to the old place.
 */
static int attach_to_commits(struct archiver *a, const struct info *info, uint64_t last,
                             struct pl_reason *why)
{
    const struct pl_archive_commit *head = &a->collector.head;
    bool is_behind = info->number > last, is_damaged = head->number < last;
    bool is_elsewhere =
        head->origin.storage != 0 ? head->origin.storage != hash_storage(a) : !has_own_label(a, info);
    bool has_writer_ended = head->origin.storage != 0 && head->origin.interval_ms == 0;

    a->others_interval_ms = head->origin.interval_ms;
    if (is_copy(a, info))
        return begin_timeline(a, info, "this database is a copy or an earlier state of the archived one",
                              why);
    if (is_elsewhere && (is_behind || is_damaged))
        return refuse_destination(a, info, "is a copy of that archive without its newest commit", why);
    if ((is_behind || (is_elsewhere && !has_writer_ended)) && !is_silent(a, info)) {
        if (is_behind || !a->options->runs_once)
            return await_silence(a, info, is_behind);
        a->collector.skips_reports = true;
    }
    if (is_damaged)
        return begin_timeline(a, info, "the newest commit of the last one is damaged", why);
    if (is_behind)
        return begin_timeline(a, info, "the newest commits of the last one are missing", why);
    return activate(a, info, info->label);
}

/*
 * Reading the newest commit has failed with `failure`. If that commit is lost, read the newest intact one into `head`,
 * or zero that. An error of the storage counts as a loss only if it lasts, and an earlier commit can be read. Otherwise
 * an outage or a wrong permission would end the timeline.
 */
static int pass_lost_head(struct archiver *a, int failure, struct pl_reason *why)
{
    struct pl_timeline *timeline = a->timeline;
    struct pl_reason ignored = { { 0 } };
    uint64_t last = timeline->failed_commit, now_ms = pl_progress_now_ms();
    bool is_damaged = timeline->bad_commit != 0;
    int rc;

    if (last == 0 || (is_damaged && failure != PL_ECORRUPT && !pl_timeline_has_damaged_header(timeline)))
        return failure;
    rc = pl_timeline_read_intact(timeline, last, &a->collector.head, is_damaged ? why : &ignored);
    if (is_damaged) {
        if (rc == PL_ENOTFOUND)
            pl_archive_commit_deinit(&a->collector.head);
        return rc == PL_ENOTFOUND ? 0 : rc;
    }
    if (rc != 0 || a->unreadable_head != last) {
        a->unreadable_head = rc == 0 ? last : 0;
        a->unreadable_since_ms = now_ms;
    }
    if (rc != 0)
        return failure;
    return now_ms - a->unreadable_since_ms >= pl_maintainer_patience_ms(a->options) ? 0 : PL_EIO;
}

/* The database is asked first, so the repository must have at least the commit that it names. */
static int attach(struct archiver *a, struct pl_reason *why)
{
    struct pl_archive_commit *head = &a->collector.head;
    struct info info;
    uint64_t last;
    int rc = read_info(a, &info, why);

    if (rc != 0)
        return rc;
    a->collector.skips_reports = false;
    if (info.label[0] == '\0')
        return begin_timeline(a, &info, "this database is new, restored, or was taken off its archive", why);
    pl_text_fill(a->timeline->name, sizeof a->timeline->name, info.timeline);
    rc = info.timeline[0] == '\0' ? PL_ENOTFOUND : pl_timeline_read_head(a->timeline, head, why);
    if (rc == PL_ENOTFOUND)
        return attach_without_commits(a, &info, why);
    last = rc == 0 ? head->number : a->timeline->failed_commit;
    if (rc != 0)
        rc = pass_lost_head(a, rc, why);
    return rc != 0 ? rc : attach_to_commits(a, &info, last, why);
}

/* ---- steps ------------------------------------------------------------------------------------------ */

static int stand_by(struct archiver *a, struct pl_reason *why)
{
    struct info info;
    int rc = read_info(a, &info, why);

    if (rc != 0)
        return rc;
    if (is_silent(a, &info) || strcmp(info.timeline, a->timeline->name) != 0)
        a->mode = DETACHED;
    else if (a->yields && info.silent_ms < a->silent_ms)
        return refuse_destination(a, &info, "may be only a copy of what its running archiver writes", why);
    a->silent_ms = info.silent_ms;
    return 0;
}

/*
 * The first round without a backlog has read all that was acknowledged before the start or the signal. With several groups, the
 * last of those changes becomes restorable only in a later round.
 */
static bool has_caught_up(struct archiver *a)
{
    const struct pl_collector *c = &a->collector;

    if (c->has_backlog || !pl_collector_is_whole(&c->head) ||
        (!c->is_stopping && (c->needs_base || c->head.unfinished.id != 0)))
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

/* The archiver is about to end with success. If the storage has lost a base, the new one is read back first. */
static int try_to_finish(struct archiver *a, struct pl_reason *why)
{
    const struct pl_collector *c = &a->collector;

    a->is_hopeless = !pl_collector_is_whole(&c->head) && pl_progress_now_ms() < c->base_paused_until_ms;
    if (a->is_hopeless)
        return pl_reason_set(why, PL_EIO,
                             "no write is protected, because the new base cannot be read either");
    if (!has_caught_up(a))
        return 0;
    a->is_finished = !c->needs_proof;
    return a->is_finished ? 0 : pl_maintainer_verify_now(&a->maintainer, why);
}

static int run_round(struct archiver *a, struct pl_reason *why)
{
    struct pl_collector *c = &a->collector;
    int rc = pl_collector_run_round(c, why);

    show_progress(a);
    if (rc <= 0 && !is_ending(a))
        pl_maintainer_step(&a->maintainer); /* a full storage fails each round until it is pruned */
    if (rc == 0 && c->skipped_rc != 0) {
        pl_archive_source_leave_node(&a->source);
        *why = c->skipped_why;
        return c->skipped_rc;
    }
    if (rc == 0) {
        a->has_worked = true;
        if (is_ending(a))
            return try_to_finish(a, why);
        pl_maintainer_sample(&a->maintainer);
        return 0;
    }
    if (rc == PL_ARCHIVE_IS_FORKED)
        memcpy(a->forked_timeline, a->timeline->name, sizeof a->forked_timeline);
    if (rc == PL_ARCHIVE_IS_STALE && !is_ending(a)) {
        pl_log(&a->logger, PL_LOG_INFO, "standing by", "another archiver writes the timeline %s",
               a->timeline->name);
        a->mode = STANDING_BY;
        a->has_worked = true;
        a->yields = false;
        a->others_interval_ms = c->head.origin.interval_ms;
    } else if (rc > 0 || pl_collector_rewind(c) != 0) {
        a->mode = DETACHED;
    }
    c->has_backlog = true;
    return rc > 0 || rc == PL_EEXISTS ? 0 : rc;
}

static void reload_key(struct archiver *a)
{
    struct pl_reason why = { { 0 } };
    uint32_t changes = a->timeline->key_changes;
    int rc = pl_timeline_reload_key(a->timeline, &why);

    if (rc != 0 && !a->has_key_failed)
        pl_log(&a->logger, PL_LOG_ERROR, "kept the old keys of the archive", "%s", pl_reason_text(&why, rc));
    if (a->timeline->key_changes != changes)
        pl_log(&a->logger, PL_LOG_INFO, "read new keys of the archive", "from %s", a->options->key_path);
    a->has_key_failed = rc != 0;
}

/* This starts the lag of a database without an archive. It may be down or too old for that, which stops nothing. */
static void announce(struct archiver *a)
{
    struct pl_reason ignored = { { 0 } };

    if (pl_archive_source_connect(&a->source, &ignored) == 0)
        (void)pl_archive_source_ask(&a->source, &ignored, "ANNOUNCE");
}

static int step(struct archiver *a, struct pl_reason *why)
{
    int rc;

    if (a->mode == DETACHED && !is_ending(a))
        announce(a);
    rc = a->is_probed ? 0 : pl_repository_probe(a->timeline->repository, why);
    a->is_probed = rc == 0;
    if (rc == 0)
        rc = pl_archive_source_connect(&a->source, why);
    a->is_connected = rc == 0;
    /* A copy can come up at the address of its original. */
    if (rc == PL_EMISMATCH || (rc == 0 && a->mode == ACTIVE &&
                               pl_archive_source_lineage(&a->source) != a->collector.origin.lineage))
        a->mode = DETACHED;
    if (rc != 0)
        return rc;
    if (a->mode == ACTIVE)
        return run_round(a, why);
    rc = a->mode == STANDING_BY ? stand_by(a, why) : attach(a, why);
    if (rc == 0 && a->mode == ACTIVE && a->options->runs_once &&
        (rc = pl_maintainer_check_once(&a->maintainer, why)) != 0)
        a->mode = DETACHED;
    if (rc != 0)
        pl_archive_source_leave_node(&a->source);
    return rc == 0 && a->mode == ACTIVE ? run_round(a, why) : rc;
}

/* Wrong settings end the process at its start. Later, the same errors are more likely an outage, such as an expired token. */
static bool is_final(const struct archiver *a, int rc)
{
    if (rc == PL_EINUSE || a->is_hopeless ||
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
        return a->yields ? SETTLE_MS : ms;
    if (a->mode == ACTIVE && c->has_backlog)
        return 0;
    return (a->mode == DETACHED || c->next.unfinished.id != 0 || is_ending(a)) && ms > SETTLE_MS ? SETTLE_MS
                                                                                                 : ms;
}

static void pause_until(const struct archiver *a, uint64_t due_ms)
{
    for (uint64_t now_ms; (now_ms = pl_progress_now_ms()) < due_ms &&
                          (a->collector.is_stopping || !pl_cancel_was_announced());)
        usleep(1000 * (due_ms - now_ms < SETTLE_MS ? (unsigned)(due_ms - now_ms) : SETTLE_MS));
}

/*
 * After a signal, an archiver that stands by uploads too, because the other one may have ended. It does not wait for a database that
 * has stopped first.
 */
static bool goes_on(struct archiver *a)
{
    if (a->is_finished || pl_cancel_was_requested())
        return false;
    if (a->collector.is_stopping)
        return a->mode != STANDING_BY && a->is_connected;
    a->collector.is_stopping = pl_cancel_was_announced();
    if (a->collector.is_stopping && a->mode == STANDING_BY)
        a->mode = DETACHED;
    return true;
}

static int report_end(const struct archiver *a, struct pl_reason *why)
{
    char until[PL_TIMESTAMP_BYTES];

    if (!a->is_finished && !a->options->runs_once && a->mode != STANDING_BY) {
        pl_log(&a->logger, PL_LOG_WARN, "stopped without the last writes", "%s",
               "the database keeps them for the next archiver");
        return pl_reason_set(why, PL_EIO, "the last writes may not be archived");
    }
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
                          .maintainer.collector = &a.collector };
    int rc = 0;

    pl_archive_commit_make_id(a.collector.id);
    if (!options->runs_once)
        pl_cancel_on_signals_after(STOP_S);
    while (rc == 0 && goes_on(&a)) {
        uint64_t start_ms = pl_progress_now_ms();

        reload_key(&a);
        why->text[0] = '\0';
        rc = step(&a, why);
        rc = pl_cancel_was_requested() ? 0 : take_result(&a, rc, why);
        if (rc == 0 && !a.is_finished && !(a.collector.is_stopping && a.mode == STANDING_BY))
            pause_until(&a, start_ms + period_ms(&a));
    }
    if (rc == 0)
        rc = report_end(&a, why);
    pl_cancel_request();
    pl_maintainer_deinit(&a.maintainer);
    pl_collector_deinit(&a.collector);
    pl_archive_source_close(&a.source);
    return rc;
}
