/* SPDX-License-Identifier: MIT */
#include "cli/archive/archive.h"
#include "cli/format/cancel.h"
#include "cli/format/file.h"

#include <stdlib.h>

/* perilune archive verify --restore. The restored directory is never served, so none of its triggers, jobs or expiries run. */

/* A restore only warns of faults, because its user needs the data anyway. Here they are a failure. */
static int check(const char *path, struct pl_reason *why)
{
    struct pl_buf report = { 0 };
    int rc = pl_directory_check(path, &report, why);

    if (rc == 0 && report.len > 0)
        rc = pl_reason_set(why, PL_ECORRUPT, "the restored database has faults: %.*s", (int)report.len,
                           report.data);
    pl_buf_deinit(&report);
    return rc;
}

static int try_timeline(const struct pl_archive_options *options, struct pl_timeline *timeline,
                        const char *name, struct pl_reason *why)
{
    struct pl_archive_options trial = *options;
    char folder[PATH_MAX];
    int rc = pl_folder_make_temporary(folder, why);

    if (rc != 0)
        return rc;
    trial.timeline = name;
    trial.transfer.destination = folder;
    trial.transfer.at_ms = PL_TRANSFER_LATEST;
    trial.transfer.is_trial = true;
    rc = pl_archive_restore(&trial, timeline, why);
    if (rc == 0)
        rc = check(folder, why);
    if (!pl_folder_remove(folder) && rc == 0)
        rc = pl_file_failed("delete", folder, why);
    if (rc == 0)
        pl_progress_note("the timeline %s restores and passes the check; the temporary copy is deleted",
                         name);
    return rc;
}

/* The newest timeline may belong to a copy of the database, so it cannot stand for the others. */
static int try_all(const struct pl_archive_options *options, struct pl_timeline *timeline,
                   struct pl_reason *why)
{
    struct pl_timeline_names names;
    size_t failed_count = 0;
    int rc = pl_timeline_list_names(timeline, &names, why);

    for (size_t i = 0; rc == 0 && i < names.count; i++) {
        rc = try_timeline(options, timeline, names.each[i], why);
        if (rc == 0 || pl_cancel_was_requested() || names.count == 1)
            continue;
        pl_progress_note("timeline %s: %s", names.each[i], pl_reason_text(why, rc));
        failed_count++;
        rc = 0;
    }
    free(names.each);
    if (rc == 0 && failed_count > 0)
        return pl_reason_set(why, PL_ECORRUPT, "%zu of %zu timelines do not restore", failed_count,
                             names.count);
    return rc;
}

int pl_archive_trial_restore(const struct pl_archive_options *options, struct pl_timeline *timeline,
                             struct pl_reason *why)
{
    struct pl_reason failure = { { 0 } };
    int rc, verify_rc = pl_archive_verify(options, timeline, why);

    /* After damage it matters all the more whether the newest state still restores. */
    if (verify_rc != 0 && verify_rc != PL_ECORRUPT && verify_rc != PL_ENOTFOUND &&
        timeline->failed_commit == 0)
        return verify_rc;
    rc = options->timeline != NULL ? try_timeline(options, timeline, options->timeline, &failure)
                                   : try_all(options, timeline, &failure);
    if (rc == 0)
        return verify_rc;
    if (verify_rc != 0 && strcmp(why->text, failure.text) != 0)
        pl_progress_note("%s", pl_reason_text(why, verify_rc));
    *why = failure;
    return rc;
}
