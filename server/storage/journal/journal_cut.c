/* SPDX-License-Identifier: MIT */
#include "storage/journal/journal_contents.h"

#include "storage/journal/journal_durable.h"
#include "storage/journal/journal_reader.h"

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
    return rc != 0 ? rc : pl_journal_durable_remove(files, why);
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

/* ---- what a cut would lose ---- */

struct search {
    struct pl_journal_reader reader;
    enum pl_journal_kind kind;
    struct pl_buf *payload;
    struct pl_journal_record found; /* without its payload; of kind 0: none yet */
    struct pl_reason *why;
};

/* A tail that was cut earlier has a lower generation, whatever its position. */
static bool is_newer(const struct pl_journal_record *a, const struct pl_journal_record *b)
{
    return a->generation != b->generation ? a->generation > b->generation : a->position >= b->position;
}

/* A segment whose header is damaged has no record that could be recognised. */
static int search_file(struct search *search, struct pl_file *file)
{
    char bytes[PL_JOURNAL_SEGMENT_HEADER_BYTES] = { 0 };
    struct pl_journal_header header;
    struct pl_journal_record record;
    uint64_t size;
    size_t got;
    int rc = pl_disk_read(search->reader.disk, file, bytes, sizeof bytes, 0, &got, search->why);

    if (rc == 0)
        rc = pl_disk_size(search->reader.disk, file, &size, search->why);
    if (rc != 0 || size <= PL_JOURNAL_DATA_OFFSET || pl_journal_header_decode(bytes, &header, NULL) != 0)
        return rc;
    search->reader.identity = header.identity;
    pl_journal_reader_aim(&search->reader, file, header.start, size, header.generation);
    while ((rc = pl_journal_reader_search(&search->reader, &record, search->why)) == 0)
        if (record.kind == search->kind && is_newer(&record, &search->found)) {
            search->found = record;
            pl_buf_clear(search->payload);
            pl_buf_append_bytes(search->payload, record.payload);
        }
    return rc == PL_ENOTFOUND ? pl_buf_status(search->payload) : rc;
}

static int search_segment(struct search *search, const char *dir, const char *name)
{
    char *path = pl_disk_join(dir, name);
    struct pl_file *file = NULL;
    int rc =
        path == NULL ? PL_ENOMEM : pl_disk_open(search->reader.disk, path, PL_DISK_READ, &file, search->why);

    if (rc == 0)
        rc = search_file(search, file);
    pl_disk_close(search->reader.disk, file);
    free(path);
    return rc;
}

int pl_journal_find_last(const struct pl_disk *disk, const char *dir, enum pl_journal_kind kind,
                         struct pl_buf *payload, struct pl_reason *why)
{
    struct search search = { .reader.disk = disk, .kind = kind, .payload = payload, .why = why };
    struct pl_names names = { 0 };
    uint64_t number;
    int rc = pl_disk_list(disk, dir, &names, why);

    for (size_t i = 0; i < names.count && rc == 0; i++)
        if (pl_journal_segment_number(names.names[i], ".journal", &number))
            rc = search_segment(&search, dir, names.names[i]);
    pl_names_deinit(&names);
    pl_journal_reader_deinit(&search.reader);
    return rc == 0 && search.found.kind == 0 ? PL_ENOTFOUND : rc;
}
