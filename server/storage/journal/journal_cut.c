/* SPDX-License-Identifier: MIT */
#include "storage/journal/journal_contents.h"

#include <stdlib.h>

/*
 * From the last one backwards, with a sync for each name: a crash in between leaves a journal that can be cut
 * again in the same way.
 */
static int set_aside(const struct pl_journal_files *files, const struct pl_journal_contents *contents,
                     size_t first, struct pl_reason *why)
{
    for (size_t i = contents->segment_count; i-- > first;) {
        char *from = pl_journal_segment_path(files, contents->segments[i].number, ".journal");
        char *to = pl_journal_segment_path(files, contents->segments[i].number, ".damaged");
        int rc = from == NULL || to == NULL ? PL_ENOMEM : pl_disk_rename(files->disk, from, to, why);

        free(from);
        free(to);
        if (rc == 0)
            rc = pl_disk_sync_names(files->disk, files->names, why);
        if (rc != 0)
            return rc;
    }
    return 0;
}

static int blank(const struct pl_journal_files *files, const struct pl_journal_segment *damaged,
                 uint64_t offset, struct pl_reason *why)
{
    struct pl_journal_segment segment = { 0 };
    int rc = pl_journal_segment_open(files, damaged->number, ".journal", &segment, why);

    if (rc != 0)
        return rc;
    rc = pl_disk_allocate(files->disk, segment.file, offset, segment.bytes, false, why);
    if (rc == 0)
        rc = pl_disk_sync(files->disk, segment.file, why);
    pl_journal_segment_close(files, &segment);
    return rc;
}

static int cut_at_damage(const struct pl_journal_files *files, const struct pl_journal_contents *contents,
                         struct pl_reason *why)
{
    bool keep_part = contents->damaged_offset > 0;
    int rc;

    if (contents->damaged == 0 && !keep_part)
        return PL_ECORRUPT; /* nothing would be left to open; `why` names the place */
    rc = set_aside(files, contents, contents->damaged + keep_part, why);
    if (rc == 0 && keep_part)
        rc = blank(files, &contents->segments[contents->damaged], contents->damaged_offset, why);
    return rc;
}

/* Each round ends the journal earlier than the one before, so the loop ends. */
static int cut_until_sound(const struct pl_journal_files *files, uint64_t *end, struct pl_reason *why)
{
    for (;;) {
        struct pl_journal_contents contents;
        int rc = pl_journal_contents_read(files->disk, files->dir, NULL, NULL, &contents, why);
        bool sound = rc == 0;

        if (sound)
            *end = contents.end;
        else if (rc == PL_ECORRUPT)
            rc = cut_at_damage(files, &contents, why);
        pl_journal_contents_deinit(&contents);
        if (sound || rc != 0)
            return rc;
    }
}

int pl_journal_cut(const struct pl_disk *disk, const char *dir, uint64_t *end, struct pl_reason *why)
{
    struct pl_journal_files files = { .disk = disk, .dir = dir };
    int rc = pl_disk_open_dir(disk, dir, &files.names, why);

    if (rc == 0)
        rc = cut_until_sound(&files, end, why);
    pl_disk_close(disk, files.names);
    return rc;
}
