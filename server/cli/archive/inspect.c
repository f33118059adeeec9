/* SPDX-License-Identifier: MIT */
#include "base/text.h"
#include "base/timestamp.h"
#include "cli/archive/archive.h"

#include <inttypes.h>
#include <stdlib.h>

/* perilune archive list and perilune archive verify. */

typedef int (*inspect_fn)(struct pl_timeline *timeline, struct pl_archive_commit *head,
                          struct pl_reason *why);

static int inspect(struct pl_timeline *timeline, inspect_fn look, struct pl_reason *why)
{
    struct pl_archive_commit head = { 0 };
    int rc = pl_timeline_read_head(timeline, &head, why);

    if (rc == 0)
        rc = look(timeline, &head, why);
    pl_archive_commit_deinit(&head);
    return rc;
}

/* A timeline that cannot be read must not hide the others. */
static int inspect_all(const struct pl_archive_options *options, struct pl_timeline *timeline,
                       inspect_fn look, struct pl_reason *why)
{
    struct pl_timeline_names names;
    size_t failed_count = 0;
    int rc;

    if (options->timeline != NULL) {
        rc = pl_timeline_choose(timeline, options->timeline, why);
        return rc != 0 ? rc : inspect(timeline, look, why);
    }
    rc = pl_timeline_list_names(timeline, &names, why);
    for (size_t i = 0; rc == 0 && i < names.count; i++) {
        memcpy(timeline->name, names.each[i], sizeof timeline->name);
        rc = inspect(timeline, look, why);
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

/* End a base's times where the commit before the missing one has ended them. */
static int end_base_before(struct pl_timeline *timeline, struct pl_archive_commit_base *base,
                           uint64_t missing, struct pl_reason *why)
{
    struct pl_archive_commit last = { 0 };
    int rc = pl_timeline_read(timeline, missing - 1, &last, why);
    const struct pl_archive_commit_base *then = rc == 0 ? pl_archive_commit_find_base(&last, base->id) : NULL;

    if (then != NULL && then->until_ms < base->until_ms)
        base->until_ms = then->until_ms;
    pl_archive_commit_deinit(&last);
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

        if (missing > base.usable_commit) {
            rc = missing > head->number ? 0 : end_base_before(timeline, &base, missing, why);
            head->bases[kept++] = base;
        } else if (kept > 0 && head->bases[kept - 1].until_ms >= base.from_ms) {
            head->bases[kept - 1].until_ms = base.from_ms - 1; /* a restore would choose the lost base */
        }
    }
    head->base_count = kept;
    return rc;
}

/* Bases whose times overlap form one window. */
static void print_windows(const struct pl_archive_commit *head)
{
    for (size_t i = 0, first = 0; i < head->base_count; i++) {
        if (i + 1 < head->base_count && head->bases[i + 1].from_ms <= head->bases[i].until_ms)
            continue;
        print_range("restorable", head->bases[first].from_ms, head->bases[i].until_ms);
        first = i + 1;
    }
    if (head->base_count == 0)
        printf("  %-15s %s\n", "restorable", "nothing, until a base is complete");
    for (size_t i = 0; i < head->unsure_count; i++)
        print_range("clock in doubt", head->unsure[i].from_ms, head->unsure[i].until_ms);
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

/* The objects are listed again, because only a listing that begins after `head` was written is sure to have all its commits. */
static int print_timeline(struct pl_timeline *timeline, struct pl_archive_commit *head, struct pl_reason *why)
{
    struct pl_timeline_objects objects;
    int rc = pl_timeline_list_objects(timeline, &objects, why);

    if (rc == 0)
        rc = drop_lost_times(timeline, &objects, head, why);
    if (rc == 0) {
        pl_text_print(stdout, true, "timeline %s of database %s\n", timeline->name, head->database);
        print_windows(head);
        print_commits(head, &objects);
        for (size_t i = 0; i < head->base_count; i++)
            print_base(&head->bases[i]);
        if (head->unfinished.id != 0)
            print_base(&head->unfinished);
    }
    free(objects.each);
    return rc;
}

int pl_archive_list(const struct pl_archive_options *options, struct pl_timeline *timeline,
                    struct pl_reason *why)
{
    return inspect_all(options, timeline, print_timeline, why);
}

static int verify_timeline(struct pl_timeline *timeline, struct pl_archive_commit *head,
                           struct pl_reason *why)
{
    struct pl_timeline_walk walk = { .first = head->first_kept, .last = head->number, .verb = "verified" };
    int rc = pl_timeline_walk(timeline, &walk, why);

    if (rc == 0)
        pl_progress_note("verified commits %" PRIu64 " to %" PRIu64 " of the timeline %s%s", walk.first,
                         walk.last, timeline->name,
                         head->base_count == 0 ? ", which has no complete base" : "");
    return rc;
}

int pl_archive_verify(const struct pl_archive_options *options, struct pl_timeline *timeline,
                      struct pl_reason *why)
{
    return inspect_all(options, timeline, verify_timeline, why);
}
