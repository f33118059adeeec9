/* SPDX-License-Identifier: MIT */
#include "cli/archive/collector.h"

#include "base/clock.h"
#include "base/text.h"
#include "base/timestamp.h"
#include "cli/archive/log_scan.h"
#include "cli/format/cancel.h"
#include "engine/archive/progress.h"

#include <inttypes.h>

enum {
    COMMIT_BYTES = 8 << 20,
    IDLE_COMMIT_MS = 5 * 60 * 1000,
    EXPIRY_WARNING_INTERVAL_MS = 3600 * 1000,
    LOG_REPLIES_MAX = 16, /* of one group in a round, so that a backlog does not hold back the others */
    PAGING_MS = 1000,     /* in a round */
    /* A large log causes an early base. These keep a small, busy database from making one all the time. */
    EARLY_BASE_LOG_BYTES = 64 << 20,
    EARLY_BASE_AGE_MS = 60 * 60 * 1000,
    /* Each commit costs a restore one request. A large base is not copied again to save only a few of them. */
    BASE_COMMITS_MIN = 10000,
    BASE_BYTES_PER_COMMIT = 256 << 10,
    CLOCK_SKEW_MS_MAX = 5000, /* between two machines that run the archiver */
    VERIFIED_LONG_AGO_MS = 1,
};

static uint64_t wall_ms(void)
{
    struct pl_clock clock = pl_clock_system();

    return (uint64_t)pl_clock_wall_ms(&clock);
}

static uint64_t restorable_ms(const struct pl_archive_commit *commit)
{
    return commit->base_count == 0 ? 0 : pl_archive_commit_newest_base(commit)->until_ms;
}

static bool has_intact_base(const struct pl_archive_commit *commit)
{
    return commit->base_count > 0 && pl_archive_commit_newest_base(commit)->damaged_commit == 0;
}

bool pl_collector_is_whole(const struct pl_archive_commit *commit)
{
    return has_intact_base(commit) && !commit->has_gap;
}

void pl_collector_deinit(struct pl_collector *c)
{
    pl_archive_commit_deinit(&c->head);
    pl_archive_commit_deinit(&c->next);
    pl_buf_deinit(&c->pieces);
}

int pl_collector_rewind(struct pl_collector *c)
{
    int rc = pl_archive_commit_copy(&c->head, &c->next);

    pl_archive_commit_advance(&c->next);
    memcpy(c->next.archiver, c->id, sizeof c->id);
    c->next.origin = c->origin;
    if (c->next.settled_ms == 0)
        c->next.settled_ms = restorable_ms(&c->next);
    pl_buf_clear(&c->pieces);
    c->has_changes = false;
    return rc;
}

/* A failed request leaves out only its own part of the round. */
static int skip_on_failure(struct pl_collector *c, int rc, const struct pl_reason *why)
{
    if (rc >= 0 || rc == PL_ECANCELLED || rc == PL_ECONFIG)
        return rc;
    if (c->skipped_rc == 0) {
        c->skipped_rc = rc;
        c->skipped_why = *why;
    }
    return 0;
}

/* ---- committing ------------------------------------------------------------------------------------- */

/* The database may then release its log up to the cursors of `head`. `next` has no change that `head` lacks. */
static int report(struct pl_collector *c, struct pl_reason *why)
{
    uint64_t through_ms =
        has_intact_base(&c->next) && !c->needs_proof ? restorable_ms(&c->next) : PL_ARCHIVE_NOTHING_MS;

    if (c->skips_reports)
        return 0;
    for (size_t i = 0; i < c->head.group_count; i++) {
        const struct pl_archive_commit_group *group = &c->head.groups[i];
        int rc;

        if (group->cursor[0] == '\0' || strcmp(group->cursor, PL_CURSOR_OF_NEW_GROUP) == 0)
            continue;
        rc = pl_archive_source_ask(c->source, why, "DONE %" PRIu64 " %s %" PRIu64 " %s %" PRIu64, group->id,
                                   c->label, c->head.number, group->cursor, through_ms);
        rc = skip_on_failure(c, rc, why);
        if (rc < 0 || rc == PL_ARCHIVE_IS_STALE || (rc > 0 && group->id == 0))
            return rc;
    }
    return 0;
}

/* A commit with this process's ID is either its own, whose upload seemed to fail, or that of a prune. */
static int follow_winner(struct pl_collector *c, struct pl_reason *why)
{
    int rc = pl_timeline_read(c->timeline, c->next.number, &c->head, why);

    return rc != 0 ? rc : strcmp(c->head.archiver, c->id) == 0 ? PL_EEXISTS : PL_ARCHIVE_IS_STALE;
}

static void note_new_base(struct pl_collector *c)
{
    const struct pl_archive_commit_base *base = pl_archive_commit_newest_base(&c->next);
    char from[PL_TIMESTAMP_BYTES], size[PL_TEXT_SIZE_MAX];

    if (base == NULL || base->usable_commit != c->next.number)
        return;
    c->needs_base = false;
    pl_timestamp_format((int64_t)base->from_ms, from);
    pl_text_size(size, (double)base->bytes);
    pl_log(c->logger, PL_LOG_INFO, "archived a base", "%s, restorable from %s", size, from);
}

/* Even a rule that leaves enough days deletes the archive of a lost database, which no longer gets new bases. */
static void warn_of_expiry(struct pl_collector *c)
{
    const char *expiration = c->timeline->repository->expiration;

    if (expiration[0] == '\0' || pl_progress_now_ms() < c->expiry_warning_due_ms)
        return;
    c->expiry_warning_due_ms = pl_progress_now_ms() + EXPIRY_WARNING_INTERVAL_MS;
    pl_log(c->logger, PL_LOG_WARN, "a lifecycle rule will delete the archive",
           "restrict the bucket's rule to noncurrent versions. Commit %" PRIu64 " has %s", c->next.number,
           expiration);
}

static int commit(struct pl_collector *c, struct pl_reason *why)
{
    int rc = pl_buf_status(&c->pieces);

    if (rc == 0)
        rc = pl_timeline_write(c->timeline, &c->next, pl_buf_view(&c->pieces), why);
    if (rc != 0)
        return rc == PL_EEXISTS ? follow_winner(c, why) : rc;
    note_new_base(c);
    warn_of_expiry(c);
    c->needs_commit = false;
    c->committed_ms = pl_progress_now_ms();
    rc = pl_archive_commit_copy(&c->next, &c->head);
    if (rc == 0)
        rc = pl_collector_rewind(c);
    return rc != 0 ? rc : report(c, why);
}

/* `next` must already have the position after this piece. Pointers into `next` are invalid afterwards. */
static int add_piece(struct pl_collector *c, uint64_t base_id, struct pl_reason *why)
{
    pl_archive_commit_append_piece(
        &c->pieces, (struct pl_archive_commit_piece){ (uint32_t)base_id, pl_buf_view(&c->source->data) });
    if (pl_cancel_was_requested())
        return PL_ECANCELLED;
    return c->pieces.len < COMMIT_BYTES ? pl_buf_status(&c->pieces) : commit(c, why);
}

/* A change is restorable only when all groups have a later stamp, so those stamps cannot wait. */
static int end_round(struct pl_collector *c, struct pl_reason *why)
{
    uint64_t old_ms = restorable_ms(&c->head), new_ms = restorable_ms(&c->next);

    if (c->has_changes || c->needs_commit ||
        (new_ms > old_ms && (old_ms < c->next.written_ms || c->options->runs_once || c->is_stopping ||
                             pl_progress_now_ms() - c->committed_ms >= IDLE_COMMIT_MS)))
        return commit(c, why);
    return report(c, why);
}

/* ---- bases ------------------------------------------------------------------------------------------ */

static uint64_t commits_per_base(const struct pl_collector *c, const struct pl_archive_commit_base *base)
{
    uint64_t count = base->bytes / BASE_BYTES_PER_COMMIT;

    if (c->options->base_commit_count != 0)
        return c->options->base_commit_count;
    return count > BASE_COMMITS_MIN ? count : BASE_COMMITS_MIN;
}

static bool is_base_due(const struct pl_collector *c)
{
    const struct pl_archive_commit *next = &c->next;
    const struct pl_archive_commit_base *newest = pl_archive_commit_newest_base(next);
    uint64_t now_ms = wall_ms(), age_ms;

    if (next->unfinished.id != 0 || (newest != NULL && pl_progress_now_ms() < c->base_paused_until_ms))
        return false;
    if (newest == NULL || !pl_collector_is_whole(next) || c->needs_base ||
        c->head.number - newest->usable_commit >= commits_per_base(c, newest))
        return true;
    age_ms = now_ms > newest->began_ms ? now_ms - newest->began_ms : newest->began_ms - now_ms;
    return age_ms >= c->options->base_interval_ms ||
           (age_ms >= EARLY_BASE_AGE_MS && next->log_bytes > newest->bytes &&
            next->log_bytes > EARLY_BASE_LOG_BYTES);
}

static void abandon_base(struct pl_collector *c)
{
    c->needs_base |= c->next.unfinished.id != 0;
    c->next.unfinished = (struct pl_archive_commit_base){ 0 };
    c->next.after[0] = '\0';
    for (size_t i = 0; i < c->next.group_count; i++)
        c->next.groups[i].lacks_pages = false;
    c->has_backlog = true;
}

const struct pl_archive_commit_base *pl_collector_sound_base(const struct pl_collector *c)
{
    const struct pl_archive_commit_base *base = pl_archive_commit_newest_base(&c->head);

    if (!has_intact_base(&c->head) || (c->verified.id == base->id && c->verified.damaged_commit != 0))
        return NULL;
    return base;
}

uint64_t pl_collector_unverified_ms(const struct pl_archive_commit_base *base)
{
    uint64_t now_ms = wall_ms(), last_ms = base->verified_ms != 0 ? base->verified_ms : base->began_ms;

    if (last_ms > now_ms + CLOCK_SKEW_MS_MAX)
        return UINT64_MAX;
    return now_ms > last_ms ? now_ms - last_ms : 0;
}

static bool is_sound_base(const struct pl_collector *c, uint64_t base_id)
{
    const struct pl_archive_commit_base *base = pl_collector_sound_base(c);

    return base != NULL && base->id == base_id;
}

void pl_collector_take_proof(struct pl_collector *c, uint64_t base_id)
{
    if (!is_sound_base(c, base_id))
        return;
    c->has_backlog |= c->needs_proof; /* only the next round tells the database */
    c->needs_proof = false;
    c->lost_base_count = 0;
    c->base_paused_until_ms = 0;
    c->verified = (struct pl_archive_commit_base){ .id = base_id, .verified_ms = wall_ms() };
}

/* The first lost base is replaced at once. */
static void pause_bases(struct pl_collector *c)
{
    uint64_t pause_ms = PL_COLLECTOR_PATIENCE_INTERVALS * c->options->interval_ms;

    if (++c->lost_base_count == 1)
        return;
    for (uint32_t i = 2; i < c->lost_base_count && pause_ms < c->options->base_interval_ms; i++)
        pause_ms *= 2;
    if (pause_ms > c->options->base_interval_ms)
        pause_ms = c->options->base_interval_ms;
    c->base_paused_until_ms = pl_progress_now_ms() + pause_ms;
    pl_log(c->logger, PL_LOG_ERROR, "the new base is lost too",
           "no write is protected, and the next base waits for %" PRIu64 " s", pause_ms / 1000);
}

void pl_collector_take_verdict(struct pl_collector *c, uint64_t base_id, uint64_t damaged_commit)
{
    if (damaged_commit == 0)
        pl_collector_take_proof(c, base_id);
    else if (is_sound_base(c, base_id))
        pause_bases(c);
    c->has_backlog |= damaged_commit != 0; /* only the next round tells the database */
    if (base_id >= c->verified.id)
        c->verified = (struct pl_archive_commit_base){ .id = base_id,
                                                       .verified_ms = damaged_commit == 0 ? wall_ms() : 0,
                                                       .damaged_commit = damaged_commit };
}

/* An unfinished base may have lost commits too. */
static void apply_verdict(struct pl_collector *c)
{
    struct pl_archive_commit_base *base = pl_archive_commit_find_base(&c->next, c->verified.id);

    if (base == NULL)
        return;
    base->verified_ms = c->verified.verified_ms;
    if (c->verified.damaged_commit == 0 ||
        (base->damaged_commit != 0 && base->damaged_commit <= c->verified.damaged_commit))
        return;
    if (base->damaged_commit == 0)
        abandon_base(c);
    base->damaged_commit = c->verified.damaged_commit;
    c->has_changes = true;
}

static bool has_log(const struct pl_archive_commit *commit)
{
    return commit->base_count > 0 && !commit->has_gap;
}

/* Add the groups of a reply to INFO that are not known yet. */
static int add_groups(struct pl_collector *c, const cJSON *ids, const char *cursor)
{
    const cJSON *id;
    int rc = 0;

    cJSON_ArrayForEach(id, ids)
    {
        struct pl_archive_commit_group group = { .id = (uint64_t)id->valueint };

        pl_text_fill(group.cursor, sizeof group.cursor, cursor);
        if (rc == 0 && pl_archive_commit_find_group(&c->next, group.id) == NULL)
            rc = pl_archive_commit_add_group(&c->next, &group);
    }
    return rc;
}

/* Group 0 decides which timeline the database has. Another group can still have an earlier one. */
static int start_group(struct pl_collector *c, uint64_t id, struct pl_reason *why)
{
    int rc = pl_archive_source_ask(c->source, why, "START %" PRIu64 " %s", id, c->label);

    if (rc != PL_ARCHIVE_IS_TAKEN)
        return rc;
    rc = pl_archive_source_ask(c->source, why, "OFF %" PRIu64, id);
    return rc != 0 ? rc : pl_archive_source_ask(c->source, why, "START %" PRIu64 " %s", id, c->label);
}

/* The caller deletes `*out`, also after a failure. */
static int list_groups(struct pl_collector *c, cJSON **out, struct pl_reason *why)
{
    int rc = pl_archive_source_ask(c->source, why, "INFO");

    if (rc != 0)
        return rc;
    if (strcmp(pl_json_get_text(c->source->reply, "destination", ""), c->label) != 0)
        return PL_ARCHIVE_IS_TAKEN;
    *out = cJSON_DetachItemFromObjectCaseSensitive(c->source->reply, "groups");
    return cJSON_GetArraySize(*out) > 0 ? 0 : pl_reason_set(why, PL_EIO, "the database lists no groups");
}

static int begin_base(struct pl_collector *c, struct pl_reason *why)
{
    struct pl_archive_commit *next = &c->next;
    cJSON *ids = NULL, *id;
    int rc = list_groups(c, &ids, why);

    cJSON_ArrayForEach(id, ids) if (rc == 0 && id->valueint != 0) rc =
        start_group(c, (uint64_t)id->valueint, why);
    if (rc == 0 && !has_log(next))
        next->group_count = 0; /* their first pages will say where their logs begin */
    if (rc == 0)
        rc = add_groups(c, ids, has_log(next) ? PL_CURSOR_OF_NEW_GROUP : "");
    if (rc == 0) {
        cJSON_ArrayForEach(id, ids) pl_archive_commit_find_group(next, (uint64_t)id->valueint)->lacks_pages =
            true;
        next->unfinished = (struct pl_archive_commit_base){ .id = ++next->last_base_id,
                                                            .first_commit = next->number,
                                                            .began_ms = wall_ms() };
        next->log_bytes = 0;
    }
    cJSON_Delete(ids);
    return rc == PL_ARCHIVE_IS_GONE ? 0 : skip_on_failure(c, rc, why);
}

static struct pl_archive_commit_group *first_without_pages(const struct pl_archive_commit *commit)
{
    for (size_t i = 0; i < commit->group_count; i++)
        if (commit->groups[i].lacks_pages)
            return &commit->groups[i];
    return NULL;
}

/* ---- reading ---------------------------------------------------------------------------------------- */

static void record_gap(struct pl_collector *c, uint64_t group_id)
{
    pl_log(c->logger, PL_LOG_WARN, "the archive has a gap",
           "the log of group %" PRIu64 " is no longer kept, so a new base follows", group_id);
    abandon_base(c);
    c->next.has_gap = true;
    c->next.group_count = 0;
    c->has_changes = true;
}

/* A group is removed before the archive has its last move only if the archiver was away for long. Later times do not need it. */
static int record_lost_log(struct pl_collector *c, const struct pl_archive_commit_group *group)
{
    uint64_t last_ms = group->through_ms > c->next.settled_ms ? group->through_ms : c->next.settled_ms;

    if (c->next.base_count == 0 || group->needed_ms <= last_ms + 1)
        return 0;
    pl_log(c->logger, PL_LOG_WARN, "the archive has a gap",
           "group %" PRIu64 " was dissolved before all of its log was archived", group->id);
    return pl_archive_commit_add_range(&c->next, PL_RANGE_GAP,
                                       (struct pl_archive_commit_range){ last_ms + 1, group->needed_ms - 1 });
}

static int forget_group(struct pl_collector *c, uint64_t id)
{
    struct pl_archive_commit *next = &c->next;
    struct pl_archive_commit_group *group = pl_archive_commit_find_group(next, id);
    int rc = record_lost_log(c, group);

    if (next->unfinished.id != 0)
        abandon_base(c);
    next->group_count--;
    memmove(group, group + 1, (size_t)(next->groups + next->group_count - group) * sizeof *group);
    c->has_changes = true;
    return rc;
}

/* Act on a reply to PAGE or LOG that has no data. */
static int take_refusal(struct pl_collector *c, uint64_t id, int rc, const struct pl_reason *why)
{
    if (rc == PL_ARCHIVE_IS_GONE)
        return forget_group(c, id);
    if (rc == PL_ARCHIVE_IS_TRIMMED || (rc == PL_ARCHIVE_IS_OFF && id != 0))
        record_gap(c, id);
    else
        return skip_on_failure(c, rc, why);
    return 0;
}

static int copy_word(const struct pl_collector *c, const char *name, char *to, size_t size,
                     struct pl_reason *why)
{
    const char *word = pl_json_get_text(c->source->reply, name, "");

    if (strlen(word) >= size)
        return pl_reason_set(why, PL_ELIMIT, "the database has sent a position that is too long");
    pl_text_fill(to, size, word);
    return 0;
}

static int take_page(struct pl_collector *c, struct pl_archive_commit_group *group, struct pl_reason *why)
{
    struct pl_archive_commit *next = &c->next;
    uint64_t at_ms = pl_archive_source_number(c->source, "at_ms");
    int rc = copy_word(c, "next", next->after, sizeof next->after, why);

    if (rc == 0 && group->cursor[0] == '\0')
        rc = copy_word(c, "cursor", group->cursor, sizeof group->cursor, why);
    group->lacks_pages = next->after[0] != '\0';
    if (at_ms > next->unfinished.from_ms)
        next->unfinished.from_ms = at_ms;
    next->unfinished.bytes += c->source->data.len;
    c->has_changes = true;
    c->has_backlog = true;
    return rc != 0 ? rc : add_piece(c, next->unfinished.id, why);
}

static int read_pages(struct pl_collector *c, struct pl_reason *why)
{
    uint64_t start_ms = pl_progress_now_ms();
    struct pl_archive_commit_group *group;
    int rc = 0;

    while (rc == 0 && pl_progress_now_ms() - start_ms < PAGING_MS &&
           (group = first_without_pages(&c->next)) != NULL) {
        rc = pl_archive_source_ask(c->source, why, "PAGE %" PRIu64 "%s%s", group->id,
                                   c->next.after[0] != '\0' ? " " : "", c->next.after);
        if (rc != 0)
            return take_refusal(c, group->id, rc, why);
        rc = take_page(c, group, why);
    }
    return rc;
}

static int take_log(struct pl_collector *c, uint64_t id, struct pl_reason *why)
{
    uint64_t through_ms = pl_archive_source_number(c->source, "through_ms");
    int rc = pl_archive_scan_log(&c->next, id, pl_buf_view(&c->source->data), why);
    struct pl_archive_commit_group *group = pl_archive_commit_find_group(&c->next, id);

    if (rc == 0)
        rc = copy_word(c, "cursor", group->cursor, sizeof group->cursor, why);
    if (through_ms > group->through_ms)
        group->through_ms = through_ms;
    if (cJSON_IsTrue(pl_json_get(c->source->reply, "has_writes"))) {
        c->has_changes = true;
        /* The reply can end with writes of the next millisecond, which only a later stamp completes. */
        if (through_ms >= c->next.written_ms)
            c->next.written_ms = through_ms + 1;
    }
    c->next.log_bytes += c->source->data.len;
    return rc != 0 ? rc : add_piece(c, 0, why);
}

static int read_log(struct pl_collector *c, uint64_t id, struct pl_reason *why)
{
    for (int i = 0; i < LOG_REPLIES_MAX; i++) {
        struct pl_archive_commit_group *group = pl_archive_commit_find_group(&c->next, id);
        int rc = pl_archive_source_ask(c->source, why, "LOG %" PRIu64 " %s", id, group->cursor);
        bool has_more = cJSON_IsTrue(pl_json_get(c->source->reply, "more"));

        if (rc != 0)
            return take_refusal(c, id, rc, why);
        rc = take_log(c, id, why);
        if (rc != 0 || !has_more)
            return rc;
    }
    c->has_backlog = true;
    return 0;
}

/* It goes backwards, because reading a group can remove it from the list. */
static int read_logs(struct pl_collector *c, bool reads_only_new, struct pl_reason *why)
{
    int rc = 0;

    for (size_t i = c->next.group_count; rc == 0 && i > 0 && i <= c->next.group_count; i--) {
        const struct pl_archive_commit_group *group = &c->next.groups[i - 1];

        if (reads_only_new ? strcmp(group->cursor, PL_CURSOR_OF_NEW_GROUP) == 0 : group->cursor[0] != '\0')
            rc = read_log(c, group->id, why);
    }
    return rc;
}

/* ---- the restorable time ---------------------------------------------------------------------------- */

static uint64_t lowest_through_ms(const struct pl_archive_commit *commit, const cJSON *ids)
{
    uint64_t lowest_ms = UINT64_MAX;
    const cJSON *id;

    cJSON_ArrayForEach(id, ids)
    {
        const struct pl_archive_commit_group *group =
            pl_archive_commit_find_group(commit, (uint64_t)id->valueint);
        uint64_t through_ms = group == NULL ? 0 : group->through_ms;

        lowest_ms = through_ms < lowest_ms ? through_ms : lowest_ms;
    }
    return lowest_ms;
}

static int extend_bases(struct pl_collector *c, uint64_t until_ms)
{
    struct pl_archive_commit *next = &c->next;
    struct pl_archive_commit_base base = next->unfinished;

    if (has_log(next) && until_ms > restorable_ms(next))
        pl_archive_commit_newest_base(next)->until_ms = until_ms;
    if (base.id == 0 || first_without_pages(next) != NULL || until_ms < base.from_ms)
        return 0;
    base.until_ms = until_ms;
    base.usable_commit = next->number;
    next->unfinished = (struct pl_archive_commit_base){ 0 };
    next->has_gap = false;
    c->has_changes = true;
    return pl_archive_commit_add_base(next, &base);
}

/* The groups are listed after their logs were read, so no group can be missed that had data at the resulting time. */
static int advance(struct pl_collector *c, struct pl_reason *why)
{
    cJSON *ids = NULL;
    int rc;

    if (!has_log(&c->next) && c->next.unfinished.id == 0)
        return 0;
    rc = list_groups(c, &ids, why);
    if (rc != 0) {
        cJSON_Delete(ids);
        return skip_on_failure(c, rc, why);
    }
    rc = add_groups(c, ids, PL_CURSOR_OF_NEW_GROUP);
    if (rc == 0)
        rc = read_logs(c, true, why);
    if (rc == 0)
        rc = extend_bases(c, lowest_through_ms(&c->next, ids));
    if (rc == 0 && c->next.group_count > (size_t)cJSON_GetArraySize(ids))
        c->has_backlog = true; /* the next round finds out about the group that is not listed */
    if (rc == 0 && !c->has_backlog && c->skipped_rc == 0)
        c->next.settled_ms = restorable_ms(&c->next);
    cJSON_Delete(ids);
    return rc;
}

/*
 * An archiver that keeps restarting never sees a verification fail for long enough. But the archive shows that none has
 * succeeded since one was due. The next commit records that, so that no later time on the clock can make it look recent.
 */
static void note_overdue_verification(struct pl_collector *c)
{
    const struct pl_archive_commit_base *base = pl_collector_sound_base(c);
    uint64_t limit_ms =
        c->options->verify_interval_ms + PL_COLLECTOR_PATIENCE_INTERVALS * c->options->interval_ms;

    if (base == NULL || c->verified.id != 0 || c->options->runs_once ||
        pl_collector_unverified_ms(base) <= limit_ms)
        return;
    c->needs_proof = true;
    c->verified = (struct pl_archive_commit_base){ .id = base->id, .verified_ms = VERIFIED_LONG_AGO_MS };
}

int pl_collector_run_round(struct pl_collector *c, struct pl_reason *why)
{
    bool skips_base;
    int rc;

    c->has_backlog = false;
    c->skipped_rc = 0;
    note_overdue_verification(c);
    apply_verdict(c);
    c->needs_proof |= c->next.base_count > 0 && !has_intact_base(&c->next);
    /* The database learns of a loss at once, because the storage may refuse the commit that records it. */
    rc = has_intact_base(&c->head) && !has_intact_base(&c->next) ? report(c, why) : 0;
    skips_base = c->is_stopping && pl_collector_is_whole(&c->next);
    if (rc == 0 && !skips_base && is_base_due(c))
        rc = begin_base(c, why);
    if (rc == 0)
        rc = read_logs(c, false, why);
    if (rc == 0 && !skips_base)
        rc = read_pages(c, why);
    if (rc == 0)
        rc = advance(c, why);
    return rc != 0 ? rc : end_round(c, why);
}
