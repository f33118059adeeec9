/* SPDX-License-Identifier: MIT */
#include "cli/archive/archive.h"
#include "cli/format/cancel.h"

#include <inttypes.h>
#include <stdlib.h>

/*
 *     choose the oldest base to keep ─▸ verify the two newest ─▸ commit the new beginning ─▸ delete what is before it
 *
 * A storage that is full refuses that commit, so the last two steps then change places.
 *
 * Ages are counted back from the newest commit, both by the database's stamps and by the storage's clock. So one wrong clock
 * deletes nothing early, and an archive whose database is lost does not age at all. With a folder, both may be the same clock.
 * If that jumps forward, it leaves a pause between two commits, so a pause counts for at most PAUSE_MS_MAX.
 */
enum { BASES_MIN = 2, TRIES_MAX = 100, PAUSE_MS_MAX = 24 * 3600 * 1000 };

/* How long before the newest object a commit was stored, if no pause counts for more than `pause_max_ms`. Negative: unknown. */
static int64_t find_age_ms(const struct pl_timeline_objects *objects, uint64_t number, int64_t pause_max_ms)
{
    const struct pl_timeline_object *newest = &objects->each[objects->count - 1], *object = newest;
    int64_t counted_ms = 0, age_ms;

    for (; object > objects->each && object->number > number; object--) {
        int64_t pause_ms = object->modified_ms - object[-1].modified_ms;

        if (pause_ms > 0)
            counted_ms += pause_ms < pause_max_ms ? pause_ms : pause_max_ms;
    }
    if (object->number != number || object->modified_ms <= 0)
        return -1;
    age_ms = newest->modified_ms - object->modified_ms;
    return counted_ms < age_ms ? counted_ms : age_ms;
}

/* The newest base that is usable at the beginning of the window. NULL: no base may go. */
static const struct pl_archive_commit_base *choose_oldest(const struct pl_archive_commit *head,
                                                          const struct pl_timeline_objects *objects,
                                                          uint64_t keep_ms, int64_t pause_max_ms)
{
    for (size_t i = head->base_count > BASES_MIN ? head->base_count - BASES_MIN : 0; i > 0; i--) {
        const struct pl_archive_commit_base *base = &head->bases[i];

        if (base->from_ms + keep_ms <= pl_archive_commit_newest_base(head)->until_ms &&
            find_age_ms(objects, base->usable_commit, pause_max_ms) >= (int64_t)keep_ms)
            return base;
    }
    return NULL;
}

static int verify_newest(struct pl_timeline *timeline, const struct pl_archive_commit *head,
                         bool shows_progress, struct pl_reason *why)
{
    struct pl_timeline_walk walk = { .first = head->bases[head->base_count - BASES_MIN].first_commit,
                                     .last = head->number,
                                     .verb = shows_progress ? "verified" : NULL };
    struct pl_reason failure = { { 0 } };
    int rc = pl_timeline_walk(timeline, &walk, &failure);

    return rc == 0
               ? 0
               : pl_reason_set(why, rc,
                               "nothing was deleted, because the two newest bases could not be verified: %s",
                               pl_reason_text(&failure, rc));
}

static void forget_before(struct pl_archive_commit *commit, const struct pl_archive_commit_base *oldest)
{
    size_t kept = 0;

    for (size_t i = 0; i < commit->base_count; i++)
        if (commit->bases[i].id >= oldest->id)
            commit->bases[kept++] = commit->bases[i];
    commit->base_count = kept;
    for (struct pl_archive_commit_ranges *list = commit->ranges; list < commit->ranges + PL_RANGE_KINDS;
         list++) {
        kept = 0;
        for (size_t i = 0; i < list->count; i++)
            if (list->each[i].until_ms >= oldest->from_ms)
                list->each[kept++] = list->each[i];
        list->count = kept;
    }
    if (commit->first_kept < oldest->first_commit)
        commit->first_kept = oldest->first_commit;
}

/* The commit keeps the archiver's ID, so a running archiver continues after it. `head` becomes that commit. */
static int commit_beginning(struct pl_timeline *timeline, struct pl_archive_commit *head,
                            struct pl_archive_commit_base oldest, struct pl_reason *why)
{
    int rc = pl_timeline_read_head(timeline, head, why);

    for (int i = 0; rc == 0; i++) {
        pl_archive_commit_advance(head);
        forget_before(head, &oldest);
        rc = pl_timeline_write(timeline, head, pl_str(""), why);
        if (rc != PL_EEXISTS || i == TRIES_MAX)
            break;
        rc = pl_timeline_read(timeline, head->number, head, why);
    }
    return rc;
}

static int delete_before(struct pl_timeline *timeline, const struct pl_timeline_objects *objects,
                         uint64_t first_kept, bool shows_progress, uint64_t *deleted_count,
                         struct pl_reason *why)
{
    struct pl_progress_meter meter = pl_progress_begin("deleted", 0);
    int rc = 0;

    meter.unit = "commits";
    for (size_t i = 0; rc == 0 && i < objects->count && objects->each[i].number < first_kept; i++) {
        rc = pl_cancel_was_requested() ? pl_reason_set(why, PL_ECANCELLED, "interrupted")
                                       : pl_timeline_delete(timeline, objects->each[i].number, why);
        *deleted_count += rc == 0;
        if (rc == 0 && shows_progress)
            rc = pl_progress_show(&meter, *deleted_count, why);
    }
    return rc;
}

/* A full storage may answer like one that is down, so this does not wait for it. */
static int try_commit_beginning(struct pl_timeline *timeline, struct pl_archive_commit *head,
                                struct pl_archive_commit_base oldest)
{
    struct pl_repository_options options = *timeline->options;
    struct pl_reason ignored = { { 0 } };
    struct pl_timeline impatient;
    int rc;

    options.retry_ms = 0;
    rc = pl_timeline_reopen(timeline, &options, &impatient, &ignored);
    if (rc == 0)
        rc = commit_beginning(&impatient, head, oldest, &ignored);
    pl_timeline_close(&impatient);
    return rc;
}

static int prune_before(struct pl_timeline *timeline, const struct pl_timeline_objects *objects,
                        struct pl_archive_commit *head, struct pl_archive_commit_base oldest,
                        bool shows_progress, uint64_t *deleted_count, struct pl_reason *why)
{
    struct pl_reason failure = { { 0 } };
    bool is_committed;
    int rc =
        pl_timeline_delete(timeline, 0, why); /* there is no commit 0, so this only tests the permission */

    if (rc == 0)
        rc = verify_newest(timeline, head, shows_progress, why);
    if (rc != 0)
        return rc;
    is_committed = try_commit_beginning(timeline, head, oldest) == 0;
    rc = delete_before(timeline, objects, oldest.first_commit, shows_progress, deleted_count, why);
    if (rc != 0 || is_committed)
        return rc;
    rc = commit_beginning(timeline, head, oldest, &failure);
    if (rc == 0)
        return 0;
    return pl_reason_set(why, rc,
                         "deleted %" PRIu64 " commits, which count as missing until a prune can upload: %s",
                         *deleted_count, pl_reason_text(&failure, rc));
}

int pl_archive_prune_timeline(struct pl_timeline *timeline, uint64_t keep_ms, bool shows_progress,
                              struct pl_archive_pruned *pruned, struct pl_reason *why)
{
    const struct pl_archive_commit_base *oldest = NULL;
    struct pl_timeline_objects objects;
    struct pl_archive_commit head = { 0 };
    int rc = pl_timeline_list_objects(timeline, &objects, why);

    if (rc == 0)
        rc = pl_timeline_read(timeline, objects.each[objects.count - 1].number, &head, why);
    if (rc == 0) {
        oldest = choose_oldest(&head, &objects, keep_ms, PAUSE_MS_MAX);
        pruned->has_kept_more = oldest != choose_oldest(&head, &objects, keep_ms, INT64_MAX);
    }
    if (oldest != NULL)
        rc = prune_before(timeline, &objects, &head, *oldest, shows_progress, &pruned->deleted_count, why);
    else if (rc == 0)
        rc = delete_before(timeline, &objects, head.first_kept, shows_progress, &pruned->deleted_count, why);
    pl_archive_commit_deinit(&head);
    free(objects.each);
    return rc;
}

int pl_archive_prune(const struct pl_archive_options *options, struct pl_timeline *timeline,
                     struct pl_reason *why)
{
    struct pl_archive_pruned pruned = { 0 };
    int rc = pl_timeline_choose(timeline, options->timeline, why);

    if (rc == 0)
        rc = pl_archive_prune_timeline(timeline, options->keep_ms, true, &pruned, why);
    if (rc == 0 && pruned.has_kept_more)
        pl_progress_note("kept older commits: %s", PL_ARCHIVE_KEPT_MORE);
    if (rc == 0)
        pl_progress_note("deleted %" PRIu64 " commit%s of the timeline %s", pruned.deleted_count,
                         pruned.deleted_count == 1 ? "" : "s", timeline->name);
    return rc;
}
