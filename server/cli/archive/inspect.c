/* SPDX-License-Identifier: MIT */
#include "base/text.h"
#include "base/timestamp.h"
#include "cli/archive/archive.h"

#include <inttypes.h>
#include <stdlib.h>

/* perilune archive list and perilune archive verify. */

/* `head` begins as zeroes. */
typedef int (*inspect_fn)(const struct pl_archive_options *options, struct pl_timeline *timeline,
                          struct pl_archive_commit *head, struct pl_reason *why);

static int inspect(const struct pl_archive_options *options, struct pl_timeline *timeline, inspect_fn look,
                   bool *has_base, struct pl_reason *why)
{
    struct pl_archive_commit head = { 0 };
    int rc = look(options, timeline, &head, why);

    *has_base |= head.base_count > 0;
    pl_archive_commit_deinit(&head);
    return rc;
}

/* A timeline that cannot be read must not hide the others. Sets `*has_base` if any has a complete base. */
static int inspect_all(const struct pl_archive_options *options, struct pl_timeline *timeline,
                       inspect_fn look, bool *has_base, struct pl_reason *why)
{
    struct pl_timeline_names names;
    size_t failed_count = 0;
    int rc;

    if (options->timeline != NULL) {
        rc = pl_timeline_choose(timeline, options->timeline, why);
        return rc != 0 ? rc : inspect(options, timeline, look, has_base, why);
    }
    rc = pl_timeline_list_names(timeline, &names, why);
    for (size_t i = 0; rc == 0 && i < names.count; i++) {
        memcpy(timeline->name, names.each[i], sizeof timeline->name);
        rc = inspect(options, timeline, look, has_base, why);
        if (rc == 0 || rc == PL_ECANCELLED || names.count == 1)
            continue;
        fflush(stdout);
        pl_progress_note("timeline %s: %s", timeline->name, pl_reason_text(why, rc));
        failed_count++;
        rc = 0;
    }
    free(names.each);
    return rc != 0 || failed_count == 0
               ? rc
               : pl_reason_set(why, PL_ECORRUPT, "%zu of %zu timelines failed", failed_count, names.count);
}

static void print_range(const char *label, uint64_t from_ms, uint64_t until_ms)
{
    char from[PL_TIMESTAMP_BYTES], until[PL_TIMESTAMP_BYTES];

    pl_timestamp_format((int64_t)from_ms, from);
    pl_timestamp_format((int64_t)until_ms, until);
    printf("  %-15s %s to %s\n", label, from, until);
}

/* End a base's times where the last intact commit before `lost` has ended them. They are empty if there is none. */
static int end_base_before(struct pl_timeline *timeline, struct pl_archive_commit_base *base, uint64_t lost,
                           struct pl_reason *why)
{
    struct pl_archive_commit last = { 0 };
    const struct pl_archive_commit_base *then;
    int rc = pl_timeline_read_intact(timeline, lost, &last, why);

    then = rc == 0 ? pl_archive_commit_find_base(&last, base->id) : NULL;
    if (then == NULL || then->until_ms < base->until_ms)
        base->until_ms = then == NULL ? 0 : then->until_ms;
    pl_archive_commit_deinit(&last);
    return rc == PL_ENOTFOUND ? 0 : rc;
}

/* Take the commits that an archiver could not read out of `objects`, unless they were repaired since. */
static int drop_damaged(struct pl_timeline *timeline, const struct pl_archive_commit *head,
                        struct pl_timeline_objects *objects, struct pl_reason *why)
{
    struct pl_archive_commit commit = { 0 };
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < head->base_count; i++) {
        size_t kept = 0;

        if (head->bases[i].damaged_commit == 0)
            continue;
        rc = pl_timeline_read(timeline, head->bases[i].damaged_commit, &commit, why);
        if (timeline->failed_commit == 0)
            continue;
        for (size_t j = 0; j < objects->count; j++)
            if (objects->each[j].number != timeline->failed_commit)
                objects->each[kept++] = objects->each[j];
        objects->count = kept;
        rc = 0;
    }
    pl_archive_commit_deinit(&commit);
    return rc;
}

/* Leave in `head` only the bases and the times that can be restored from these objects. */
static int drop_lost_times(struct pl_timeline *timeline, const struct pl_timeline_objects *objects,
                           struct pl_archive_commit *head, struct pl_reason *why)
{
    size_t kept = 0;
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < head->base_count; i++) {
        struct pl_archive_commit_base base = head->bases[i];
        uint64_t missing = pl_timeline_first_missing(objects, base.first_commit);

        if (missing > base.usable_commit && missing <= head->number)
            rc = end_base_before(timeline, &base, missing, why);
        if (missing > base.usable_commit && base.until_ms != 0) {
            head->bases[kept++] = base;
        } else if (kept > 0 && head->bases[kept - 1].until_ms >= base.from_ms) {
            head->bases[kept - 1].until_ms = base.from_ms - 1; /* a restore would choose the lost base */
        }
    }
    head->base_count = kept;
    return rc;
}

static void print_ranges(const char *label, const struct pl_archive_commit_ranges *ranges)
{
    for (size_t i = 0; i < ranges->count; i++)
        print_range(label, ranges->each[i].from_ms, ranges->each[i].until_ms);
}

static void print_gaps(const struct pl_archive_commit *head)
{
    for (size_t i = 1; i < head->base_count; i++)
        if (head->bases[i].from_ms > head->bases[i - 1].until_ms + 1)
            print_range("gap", head->bases[i - 1].until_ms + 1, head->bases[i].from_ms - 1);
    print_ranges("gap", &head->ranges[PL_RANGE_GAP]);
}

/* The gaps are in the order of their beginnings. */
static void print_between_gaps(const char *label, const struct pl_archive_commit_ranges *gaps,
                               uint64_t from_ms, uint64_t until_ms)
{
    for (size_t i = 0; i < gaps->count && gaps->each[i].from_ms <= until_ms; i++) {
        if (gaps->each[i].from_ms > from_ms)
            print_range(label, from_ms, gaps->each[i].from_ms - 1);
        if (gaps->each[i].until_ms >= from_ms)
            from_ms = gaps->each[i].until_ms + 1;
    }
    if (from_ms <= until_ms)
        print_range(label, from_ms, until_ms);
}

/* Bases whose times overlap form one window. */
static void print_windows(const char *label, const struct pl_archive_commit *head)
{
    for (size_t i = 0, first = 0; i < head->base_count; i++) {
        if (i + 1 < head->base_count && head->bases[i + 1].from_ms <= head->bases[i].until_ms)
            continue;
        print_between_gaps(label, &head->ranges[PL_RANGE_GAP], head->bases[first].from_ms,
                           head->bases[i].until_ms);
        first = i + 1;
    }
    if (head->base_count == 0)
        printf("  %-15s %s\n", label, "nothing, until a base is complete");
    print_gaps(head);
    print_ranges("clock in doubt", &head->ranges[PL_RANGE_UNSURE]);
    print_ranges("clock set back", &head->ranges[PL_RANGE_SET_BACK]);
}

static void print_commits(const struct pl_archive_commit *head, const struct pl_timeline_objects *objects)
{
    uint64_t expected = head->first_kept;

    printf("  %-15s %" PRIu64 " to %" PRIu64 "\n", "commits", head->first_kept, head->number);
    for (size_t i = 0; i < objects->count && objects->each[i].number <= head->number; i++) {
        uint64_t number = objects->each[i].number;

        if (number > expected)
            printf("  %-15s %" PRIu64 " to %" PRIu64 "\n", "missing commits", expected, number - 1);
        if (number >= expected)
            expected = number + 1;
    }
}

static void print_base(const struct pl_archive_commit_base *base)
{
    char size[PL_TEXT_SIZE_MAX], from[PL_TIMESTAMP_BYTES] = "unfinished";

    pl_text_size(size, (double)base->bytes);
    if (base->usable_commit != 0)
        pl_timestamp_format((int64_t)base->from_ms, from);
    printf("  %-15s %s, %s, from commit %" PRIu64 "\n", "base", from, size, base->first_commit);
}

static void print_summary(const struct pl_timeline *timeline, const struct pl_archive_commit *head,
                          const struct pl_timeline_objects *objects)
{
    pl_text_print(stdout, true, "timeline %s of database %s\n", timeline->name, head->database);
    print_windows("restorable", head);
    print_commits(head, objects);
    for (size_t i = 0; i < head->base_count; i++)
        print_base(&head->bases[i]);
    if (head->unfinished.id != 0)
        print_base(&head->unfinished);
}

/* The storage's clock helps when the database's was wrong, and it needs no download. */
static void print_commit_times(const struct pl_archive_commit *head,
                               const struct pl_timeline_objects *objects)
{
    char stored[PL_TIMESTAMP_BYTES];

    for (size_t i = 0; i < objects->count && objects->each[i].number <= head->number; i++) {
        pl_timestamp_format(objects->each[i].modified_ms, stored);
        if (objects->each[i].number >= head->first_kept)
            printf("  %-15s %" PRIu64 " stored at %s\n", "commit", objects->each[i].number, stored);
    }
}

/* The objects are listed again, because only a listing that begins after `head` was written is sure to have all its commits. */
static int print_head(const struct pl_archive_options *options, struct pl_timeline *timeline,
                      struct pl_archive_commit *head, bool is_newest, struct pl_reason *why)
{
    struct pl_timeline_objects objects;
    int rc = pl_timeline_list_objects(timeline, &objects, why);

    if (rc == 0)
        rc = drop_damaged(timeline, head, &objects, why);
    if (rc == 0)
        rc = drop_lost_times(timeline, &objects, head, why);
    if (rc == 0 && is_newest) {
        print_summary(timeline, head, &objects);
    } else if (rc == 0) {
        printf("timeline %s cannot be read after commit %" PRIu64 "\n", timeline->name, head->number);
        print_windows("still restorable", head);
    }
    if (rc == 0 && head->origin.host[0] != '\0')
        pl_text_print(stdout, true, "  %-15s %s\n", "host", head->origin.host);
    if (rc == 0 && options->lists_commits)
        print_commit_times(head, &objects);
    free(objects.each);
    return rc;
}

static int print_timeline(const struct pl_archive_options *options, struct pl_timeline *timeline,
                          struct pl_archive_commit *head, struct pl_reason *why)
{
    struct pl_reason ignored = { { 0 } };
    int rc = pl_timeline_read_head(timeline, head, why);

    if (rc == 0)
        return print_head(options, timeline, head, true, why);
    if (timeline->failed_commit != 0 &&
        pl_timeline_read_intact(timeline, timeline->failed_commit, head, &ignored) == 0)
        (void)print_head(options, timeline, head, false, &ignored);
    return rc;
}

int pl_archive_list(const struct pl_archive_options *options, struct pl_timeline *timeline,
                    struct pl_reason *why)
{
    return inspect_all(options, timeline, print_timeline, &(bool){ false }, why);
}

/* Replaces `head` with the newest commit. */
static bool was_pruned(struct pl_timeline *timeline, struct pl_archive_commit *head)
{
    uint64_t missing = timeline->bad_commit;
    struct pl_reason ignored = { { 0 } };

    return missing != 0 && pl_timeline_read_head(timeline, head, &ignored) == 0 && head->first_kept > missing;
}

static int verify_timeline(const struct pl_archive_options *options, struct pl_timeline *timeline,
                           struct pl_archive_commit *head, struct pl_reason *why)
{
    int rc = pl_timeline_read_head(timeline, head, why);

    (void)options;
    if (rc != 0)
        return rc;
    do
        rc = pl_timeline_walk(
            timeline,
            &(struct pl_timeline_walk){ .first = head->first_kept, .last = head->number, .verb = "verified" },
            why);
    while (rc == PL_ENOTFOUND && was_pruned(timeline, head));
    if (rc != 0)
        return rc;
    print_gaps(head);
    fflush(stdout);
    pl_progress_note("verified commits %" PRIu64 " to %" PRIu64 " of the timeline %s%s", head->first_kept,
                     head->number, timeline->name,
                     head->base_count == 0 ? ", which has no complete base" : "");
    return 0;
}

int pl_archive_verify(const struct pl_archive_options *options, struct pl_timeline *timeline,
                      struct pl_reason *why)
{
    bool has_base = false;
    int rc = inspect_all(options, timeline, verify_timeline, &has_base, why);

    if (rc != 0 || has_base)
        return rc;
    return pl_reason_set(why, PL_ENOTFOUND, "nothing can be restored, because %s complete base",
                         options->timeline != NULL ? "this timeline has no" : "no timeline has a");
}
