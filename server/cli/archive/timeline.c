/* SPDX-License-Identifier: MIT */
#include "cli/archive/timeline.h"

#include "base/text.h"
#include "cli/format/cancel.h"
#include "cli/format/file.h"
#include "cli/repository/read_ahead.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum { NUMBER_DIGITS = 20, SINGLE_STEPS = 4 };

/* The file has the form of a cluster's secret, and the reader's errors call it that. */
static int read_key(const char *path, struct pl_secrets *out, struct pl_reason *why)
{
    static const char secret[] = "the cluster's secret";
    struct pl_reason failure = { { 0 } };
    int rc = pl_secrets_read(path, out, &failure);
    const char *text = failure.text, *at = strstr(text, secret);

    if (rc == 0)
        return 0;
    if (at == NULL)
        return pl_reason_set(why, rc, "%s", pl_reason_text(&failure, rc));
    return pl_reason_set(why, rc, "%.*sthe key file%s", (int)(at - text), text, at + strlen(secret));
}

static bool are_same_keys(const struct pl_secrets *a, const struct pl_secrets *b)
{
    for (uint32_t i = 0; i < a->count && i < b->count; i++)
        if (!pl_bytes_equal(pl_bytes(a->each[i].text, a->each[i].len),
                            pl_bytes(b->each[i].text, b->each[i].len)))
            return false;
    return a->count == b->count;
}

/* A pipe can be read only once. */
int pl_timeline_reload_key(struct pl_timeline *timeline, struct pl_reason *why)
{
    struct pl_secrets secrets = { 0 };
    struct stat file;
    int rc;

    if (timeline->key_path == NULL || (stat(timeline->key_path, &file) == 0 && !S_ISREG(file.st_mode)))
        return 0;
    rc = read_key(timeline->key_path, &secrets, why);
    if (rc == 0 && !are_same_keys(&secrets, &timeline->secrets)) {
        timeline->secrets = secrets;
        timeline->key_changes++;
    }
    pl_secrets_wipe(&secrets);
    return rc;
}

/* A timeline's folder is no archive, and an archiver would begin another timeline inside it. */
static int check_destination(const char *destination, struct pl_reason *why)
{
    char name[PL_TIMELINE_NAME_MAX];
    size_t end = strlen(destination), start;

    while (end > 0 && destination[end - 1] == '/')
        end--;
    for (start = end; start > 0 && destination[start - 1] != '/';)
        start--;
    pl_text_fill(name, sizeof name, destination + start);
    if (end - start != sizeof name - 1 || !pl_timeline_is_name(name))
        return 0;
    return pl_reason_set(why, PL_EINVALID, "%s is one timeline of an archive: name the folder above it, %.*s",
                         name, start > 0 ? (int)start : 2, start > 0 ? destination : "./");
}

int pl_timeline_open(struct pl_timeline *timeline, const struct pl_repository_options *options,
                     const char *key_path, struct pl_reason *why)
{
    int rc;

    *timeline = (struct pl_timeline){ .options = options, .key_path = key_path };
    rc = check_destination(options->destination, why);
    if (rc == 0 && key_path != NULL)
        rc = read_key(key_path, &timeline->secrets, why);
    return rc != 0 ? rc : pl_repository_open(options, &timeline->repository, why);
}

int pl_timeline_reopen(const struct pl_timeline *timeline, const struct pl_repository_options *options,
                       struct pl_timeline *out, struct pl_reason *why)
{
    *out = (struct pl_timeline){ .options = options,
                                 .key_path = timeline->key_path,
                                 .secrets = timeline->secrets };
    memcpy(out->name, timeline->name, sizeof out->name);
    return pl_repository_open(options, &out->repository, why);
}

void pl_timeline_close(struct pl_timeline *timeline)
{
    pl_repository_close(timeline->repository);
    pl_secrets_wipe(&timeline->secrets);
    pl_buf_deinit(&timeline->sealed);
    pl_buf_deinit(&timeline->content);
}

/* ---- names ------------------------------------------------------------------------------------------ */

bool pl_timeline_is_name(const char *text)
{
    int len = 0;

    (void)sscanf(text, "%*8[0-9]T%*6[0-9]Z-%*8[0-9a-f]%n", &len);
    return len == PL_TIMELINE_NAME_MAX - 1 && text[len] == '\0';
}

void pl_timeline_make_name(char out[PL_TIMELINE_NAME_MAX])
{
    char id[PL_COMMIT_ID_MAX], moment[32];
    time_t now_s = time(NULL);
    struct tm calendar;

    pl_archive_commit_make_id(id);
    strftime(moment, sizeof moment, "%Y%m%dT%H%M%SZ", gmtime_r(&now_s, &calendar));
    snprintf(out, PL_TIMELINE_NAME_MAX, "%.16s-%.8s", moment, id);
}

static void note_name(void *names, const struct pl_repository_entry *entry)
{
    if (entry->is_folder && pl_timeline_is_name(entry->name))
        pl_buf_append(names, entry->name, PL_TIMELINE_NAME_MAX);
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(a, b);
}

/* `visit` appends elements of `size` bytes to `out`. It is empty after a failure. */
static int list_sorted(struct pl_timeline *timeline, const char *folder, pl_repository_visit_fn visit,
                       size_t size, int (*compare)(const void *, const void *), struct pl_buf *out,
                       struct pl_reason *why)
{
    int rc = pl_repository_list(timeline->repository, folder, visit, out, why);

    if (rc == 0)
        rc = pl_buf_status(out);
    if (rc != 0)
        pl_buf_deinit(out);
    else if (out->len > 0)
        qsort(out->data, out->len / size, size, compare);
    return rc;
}

static void note_any_object(void *has_objects, const struct pl_repository_entry *entry)
{
    *(bool *)has_objects |= !entry->is_folder && entry->name[0] != '\0';
}

/* A folder that cannot be listed stays, so that its failure shows when it is used. */
static void drop_empty(struct pl_timeline *timeline, struct pl_timeline_names *names)
{
    size_t kept = 0;

    for (size_t i = 0; i < names->count; i++) {
        char folder[PL_REPOSITORY_NAME_MAX];
        struct pl_reason why;
        bool has_objects = false;

        snprintf(folder, sizeof folder, "%s/", names->each[i]);
        if (pl_repository_list(timeline->repository, folder, note_any_object, &has_objects, &why) != 0 ||
            has_objects)
            memmove(names->each[kept++], names->each[i], sizeof *names->each);
    }
    names->count = kept;
}

int pl_timeline_list_names(struct pl_timeline *timeline, struct pl_timeline_names *out, struct pl_reason *why)
{
    struct pl_buf names = { 0 };
    int rc = list_sorted(timeline, "", note_name, sizeof *out->each, compare_names, &names, why);

    *out = (struct pl_timeline_names){ (void *)names.data, names.len / sizeof *out->each };
    if (out->count > 1)
        drop_empty(timeline, out);
    if (rc == 0 && out->count == 0)
        return pl_reason_set(why, PL_ENOTFOUND, "there is no archive in %s",
                             timeline->repository->destination);
    return rc;
}

int pl_timeline_choose(struct pl_timeline *timeline, const char *name, struct pl_reason *why)
{
    struct pl_timeline_names names;
    int rc = pl_timeline_list_names(timeline, &names, why);

    if (rc == 0 && name == NULL && names.count > 1)
        rc = pl_reason_set(
            why, PL_EINVALID,
            "%s has %zu timelines: choose one with --timeline. perilune archive list shows them",
            timeline->repository->destination, names.count);
    else if (rc == 0 && name != NULL &&
             bsearch(name, names.each, names.count, sizeof *names.each, compare_names) == NULL)
        rc = pl_reason_set(why, PL_ENOTFOUND, "%s has no timeline %s", timeline->repository->destination,
                           name);
    else if (rc == 0)
        pl_text_fill(timeline->name, sizeof timeline->name, name != NULL ? name : names.each[0]);
    free(names.each);
    return rc;
}

/* ---- commits ---------------------------------------------------------------------------------------- */

static void name_object(const void *state, uint64_t number, char out[PL_REPOSITORY_NAME_MAX])
{
    const struct pl_timeline *timeline = state;

    snprintf(out, PL_REPOSITORY_NAME_MAX, "%s/%0*" PRIu64, timeline->name, NUMBER_DIGITS, number);
}

static const struct pl_secrets *secrets_of(const struct pl_timeline *timeline)
{
    return timeline->key_path != NULL ? &timeline->secrets : NULL;
}

static void note_object(void *objects, const struct pl_repository_entry *entry)
{
    struct pl_timeline_object object = { strtoull(entry->name, NULL, 10), entry->modified_ms };

    if (!entry->is_folder && strspn(entry->name, "0123456789") == NUMBER_DIGITS &&
        entry->name[NUMBER_DIGITS] == '\0')
        pl_buf_append(objects, &object, sizeof object);
}

static int compare_objects(const void *left, const void *right)
{
    const struct pl_timeline_object *a = left, *b = right;

    return (a->number > b->number) - (a->number < b->number);
}

int pl_timeline_list_objects(struct pl_timeline *timeline, struct pl_timeline_objects *out,
                             struct pl_reason *why)
{
    struct pl_buf objects = { 0 };
    char folder[PL_REPOSITORY_NAME_MAX];
    int rc;

    snprintf(folder, sizeof folder, "%s/", timeline->name);
    rc = list_sorted(timeline, folder, note_object, sizeof *out->each, compare_objects, &objects, why);
    *out = (struct pl_timeline_objects){ (void *)objects.data, objects.len / sizeof *out->each };
    if (rc == 0 && out->count == 0)
        return pl_reason_set(why, PL_ENOTFOUND, "the timeline %s has no commit", timeline->name);
    return rc;
}

uint64_t pl_timeline_first_missing(const struct pl_timeline_objects *objects, uint64_t first)
{
    for (size_t i = 0; i < objects->count; i++)
        first += objects->each[i].number == first;
    return first;
}

/* The object is in `timeline->sealed`. */
static int unseal(struct pl_timeline *timeline, uint64_t number, struct pl_archive_commit *out,
                  struct pl_bytes *pieces, struct pl_reason *why)
{
    char name[PL_REPOSITORY_NAME_MAX];
    int rc;

    name_object(timeline, number, name);

    rc = pl_envelope_open(secrets_of(timeline), name, &timeline->sealed, &timeline->content, why);
    if (rc == PL_ECONFIG && pl_timeline_reload_key(timeline, NULL) == 0)
        rc = pl_envelope_open(secrets_of(timeline), name, &timeline->sealed, &timeline->content, why);
    if (rc != 0)
        return rc;
    rc = pl_archive_commit_decode(pl_buf_view(&timeline->content), out, pieces);
    if (rc == PL_ECORRUPT || (rc == 0 && out->number != number))
        return pl_reason_set(why, PL_ECORRUPT, "the object %s is not a commit", name);
    return rc;
}

/* A changed header looks like another key or format. Those errors can also be the storage's, so it matters whether the object came. */
static int note_result(struct pl_timeline *timeline, uint64_t number, bool was_fetched, int rc)
{
    bool is_bad =
        was_fetched ? rc == PL_ECORRUPT || rc == PL_ECONFIG || rc == PL_EFORMAT : rc == PL_ENOTFOUND;

    timeline->failed_commit = rc < 0 && rc != PL_ECANCELLED ? number : 0;
    timeline->bad_commit = is_bad ? number : 0;
    return rc;
}

int pl_timeline_read(struct pl_timeline *timeline, uint64_t number, struct pl_archive_commit *out,
                     struct pl_reason *why)
{
    char name[PL_REPOSITORY_NAME_MAX];
    struct pl_bytes pieces;
    int rc;

    name_object(timeline, number, name);
    rc = pl_repository_get(timeline->repository, name, &timeline->sealed, why);
    return note_result(timeline, number, rc == 0, rc != 0 ? rc : unseal(timeline, number, out, &pieces, why));
}

int pl_timeline_read_head(struct pl_timeline *timeline, struct pl_archive_commit *out, struct pl_reason *why)
{
    struct pl_timeline_objects objects;
    int rc = pl_timeline_list_objects(timeline, &objects, why);

    timeline->failed_commit = timeline->bad_commit = 0;
    if (rc == 0)
        rc = pl_timeline_read(timeline, objects.each[objects.count - 1].number, out, why);
    free(objects.each);
    return rc;
}

bool pl_timeline_has_damaged_header(struct pl_timeline *timeline)
{
    char name[PL_REPOSITORY_NAME_MAX];

    name_object(timeline, timeline->bad_commit, name);
    return pl_envelope_has_damaged_header(secrets_of(timeline), name, &timeline->sealed);
}

/*
 * A wrong key or a failing storage can affect thousands of commits, which must not all be tried. So after a few such
 * failures the steps double, and a binary search then goes forward again.
 */
static int search_intact(struct pl_timeline *timeline, const struct pl_timeline_objects *objects,
                         struct pl_archive_commit *out, struct pl_reason *why)
{
    size_t first = 0, end = objects->count; /* the objects that may still be the result */
    size_t step = 1, failure_count = 0;

    while (first < end) {
        size_t i = first > 0 ? first + (end - first) / 2 : end - (step < end ? step : end);
        int rc = pl_timeline_read(timeline, objects->each[i].number, out, why);

        if (rc == PL_ECANCELLED || rc == PL_ENOMEM)
            return rc;
        if (rc == 0)
            first = i + 1;
        else
            end = i;
        if (rc != 0 && rc != PL_ECORRUPT && ++failure_count >= SINGLE_STEPS)
            step *= 2;
    }
    return first > 0 ? 0 : PL_ENOTFOUND;
}

int pl_timeline_read_intact(struct pl_timeline *timeline, uint64_t end, struct pl_archive_commit *out,
                            struct pl_reason *why)
{
    struct pl_repository_options options = *timeline->options;
    struct pl_timeline_objects objects;
    struct pl_timeline impatient;
    int rc = pl_timeline_list_objects(timeline, &objects, why);

    if (rc != 0)
        return rc;
    while (objects.count > 0 && objects.each[objects.count - 1].number >= end)
        objects.count--;
    options.retry_ms = 0;
    rc = pl_timeline_reopen(timeline, &options, &impatient, why);
    if (rc == 0)
        rc = search_intact(&impatient, &objects, out, why);
    pl_timeline_close(&impatient);
    free(objects.each);
    return rc;
}

/* If the disk is not mounted, a commit would land in the empty mount point, and later be missing among the others. */
int pl_timeline_check_folder(const struct pl_timeline *timeline, struct pl_reason *why)
{
    const char *destination = timeline->repository->destination;
    char path[PATH_MAX];
    int rc;

    if (pl_repository_is_s3(destination))
        return 0;
    rc = pl_path_format(path, why, "%s/%s", destination, timeline->name);
    if (rc != 0 || access(path, F_OK) == 0 || errno != ENOENT)
        return rc;
    return pl_reason_set(why, PL_EIO, "the folder %s is gone: it was deleted, or its disk is not mounted",
                         path);
}

int pl_timeline_write(struct pl_timeline *timeline, const struct pl_archive_commit *commit,
                      struct pl_bytes pieces, struct pl_reason *why)
{
    char name[PL_REPOSITORY_NAME_MAX];
    int rc = commit->number > 1 ? pl_timeline_check_folder(timeline, why) : 0;

    if (rc != 0)
        return rc;
    name_object(timeline, commit->number, name);
    pl_buf_clear(&timeline->content);
    pl_archive_commit_encode(commit, &timeline->content);
    pl_buf_append_bytes(&timeline->content, pieces);
    rc = pl_buf_status(&timeline->content);
    if (rc == 0)
        rc = pl_envelope_seal(secrets_of(timeline), name, pl_buf_view(&timeline->content), &timeline->sealed);
    return rc != 0 ? rc : pl_repository_put(timeline->repository, name, pl_buf_view(&timeline->sealed), why);
}

int pl_timeline_delete(struct pl_timeline *timeline, uint64_t number, struct pl_reason *why)
{
    char name[PL_REPOSITORY_NAME_MAX];

    name_object(timeline, number, name);
    return pl_repository_delete(timeline->repository, name, why);
}

/* `commit` is the one before `number`, or zeroed. The next one is in `timeline->sealed`. */
static int step(struct pl_timeline *timeline, const struct pl_timeline_walk *walk, uint64_t number,
                struct pl_archive_commit *commit, struct pl_reason *why)
{
    char previous_id[PL_COMMIT_ID_MAX];
    struct pl_bytes pieces = { 0 };
    int rc;

    if (pl_cancel_was_requested())
        return pl_reason_set(why, PL_ECANCELLED, "interrupted");
    memcpy(previous_id, commit->id, sizeof previous_id);
    rc = unseal(timeline, number, commit, &pieces, why);
    if (rc == 0 && number > walk->first && strcmp(previous_id, commit->previous_id) != 0)
        return pl_reason_set(why, PL_ECORRUPT,
                             "commit %" PRIu64 " of the timeline %s does not follow the commit before it",
                             number, timeline->name);
    return rc != 0 || walk->visit == NULL ? rc : walk->visit(walk->state, commit, pieces, why);
}

int pl_timeline_walk(struct pl_timeline *timeline, const struct pl_timeline_walk *walk, struct pl_reason *why)
{
    struct pl_progress_meter meter = pl_progress_begin(walk->verb, walk->last - walk->first + 1);
    struct pl_object_read_ahead_series series = { walk->first, walk->last, name_object, timeline };
    struct pl_object_read_ahead *ahead = NULL;
    struct pl_archive_commit commit = { 0 };
    int rc = pl_object_read_ahead_open(timeline->options, &series, &ahead, why);

    meter.unit = "commits";
    timeline->failed_commit = timeline->bad_commit = 0;
    for (uint64_t number = walk->first; rc == 0 && number <= walk->last; number++) {
        rc = pl_object_read_ahead_take(ahead, &timeline->sealed, why);
        rc =
            note_result(timeline, number, rc == 0, rc != 0 ? rc : step(timeline, walk, number, &commit, why));
        if (rc == 0 && walk->verb != NULL)
            rc = pl_progress_show(&meter, number - walk->first + 1, why);
    }
    pl_object_read_ahead_close(ahead);
    pl_archive_commit_deinit(&commit);
    return rc < 0 ? rc : 0;
}
