/* SPDX-License-Identifier: MIT */
/*
 * How a torn tail differs from damage.
 *
 * A power loss can spoil only what was not synced, and that is the end of the last segment. So the segment is
 * cut at its first bad record: nothing behind it was acknowledged. But every record says how far the journal
 * was known to be durable when it was written. When a sound record behind the bad one says that the bad one
 * was durable, the disk has lost data, perhaps with acknowledged writes. Such a journal must not be cut
 * silently.
 *
 *     good │ good │ BAD │ sound, durable <= BAD │ ...       torn: ends at BAD
 *     good │ good │ BAD │ sound, durable >  BAD │ ...       damaged
 *
 * No record follows the last ones, so the file `durable` says the same of them (journal_durable.h).
 */
#include "storage/journal/journal_contents.h"

#include "storage/journal/journal_durable.h"
#include "storage/journal/journal_reader.h"

#include <inttypes.h>
#include <stdlib.h>

#define HOW_TO_REPAIR                                                                                        \
    "Restore the data directory from a backup or a replica, or give up what follows with "                   \
    "`perilune check --cut-journal`."

struct scan {
    struct pl_journal_files files;
    struct pl_journal_contents *contents;
    struct pl_journal_header *headers; /* one a segment */
    struct pl_journal_reader reader;
    uint64_t durable; /* by the file `durable`; 0: not known */
    pl_journal_visit_fn visit;
    void *arg;
    struct pl_reason *why;
};

static int add_number(uint64_t **numbers, size_t *count, uint64_t number)
{
    uint64_t *grown = realloc(*numbers, (*count + 1) * sizeof *grown);

    if (grown == NULL)
        return PL_ENOMEM;
    grown[(*count)++] = number;
    *numbers = grown;
    return 0;
}

static int add_segment(struct pl_journal_contents *contents, uint64_t sequence)
{
    struct pl_journal_segment *grown =
        realloc(contents->segments, (contents->segment_count + 1) * sizeof *grown);

    if (grown == NULL)
        return PL_ENOMEM;
    grown[contents->segment_count++] = (struct pl_journal_segment){ .number = sequence };
    contents->segments = grown;
    return 0;
}

static int add_name(struct pl_journal_contents *contents, const char *name)
{
    uint64_t number;

    if (pl_journal_segment_number(name, ".journal", &number))
        return add_segment(contents, number);
    if (pl_journal_segment_number(name, ".reserve", &number))
        return add_number(&contents->spares, &contents->spare_count, number);
    if (pl_journal_segment_number(name, ".making", &number))
        return add_number(&contents->unfinished, &contents->unfinished_count, number);
    return 0; /* not a segment, or kept by a repair */
}

static int list_segments(struct scan *scan)
{
    struct pl_names names = { 0 };
    int rc = pl_disk_list(scan->files.disk, scan->files.dir, &names, scan->why);

    if (rc != 0)
        return rc;
    for (size_t i = 0; rc == 0 && i < names.count; i++)
        rc = add_name(scan->contents, names.names[i]);
    pl_names_deinit(&names);
    if (rc == 0 && scan->contents->segment_count == 0)
        rc = pl_reason_set(scan->why, PL_ENOTFOUND, "%s holds no journal", scan->files.dir);
    return rc;
}

static int damaged(struct scan *scan, size_t segment, uint64_t offset)
{
    scan->contents->damaged = segment;
    scan->contents->damaged_offset = offset;
    return PL_ECORRUPT;
}

static int bad_header(struct scan *scan, size_t i, const char *what)
{
    struct pl_journal_contents *contents = scan->contents;

    (void)damaged(scan, i, 0);
    return pl_reason_set(scan->why, PL_ECORRUPT,
                         "journal segment %s/%016" PRIx64
                         ".journal is damaged at offset 0 (%s): all its records, "
                         "and all after them, are lost. " HOW_TO_REPAIR,
                         scan->files.dir, contents->segments[i].number, what);
}

static int check_header(struct scan *scan, size_t i, struct pl_file *file)
{
    struct pl_journal_segment *segment = &scan->contents->segments[i];
    struct pl_journal_header *header = &scan->headers[i];
    char bytes[PL_JOURNAL_SEGMENT_HEADER_BYTES];
    uint32_t format = 0;
    uint64_t size;
    size_t got;
    int rc = pl_disk_read(scan->files.disk, file, bytes, sizeof bytes, 0, &got, scan->why);

    if (rc == 0)
        rc = pl_disk_size(scan->files.disk, file, &size, scan->why);
    if (rc != 0)
        return rc;
    if (got < sizeof bytes)
        return bad_header(scan, i, "the file is too short");
    rc = pl_journal_header_decode(bytes, header, &format);
    if (rc == PL_EFORMAT)
        return pl_reason_set(scan->why, PL_EFORMAT, "%s has journal format %u; this version knows up to %d",
                             file->path, format, PL_JOURNAL_FORMAT);
    if (rc != 0)
        return bad_header(scan, i, "its header failed its checksum");
    if (header->sequence != segment->number || (i > 0 && header->identity != scan->headers[0].identity))
        return bad_header(scan, i, "it belongs to another place or another journal");
    if (header->bytes != size || size <= PL_JOURNAL_DATA_OFFSET + PL_JOURNAL_RECORD_HEADER_BYTES)
        return bad_header(scan, i, "the file does not have the size it was made with");
    segment->start = header->start;
    segment->bytes = header->bytes;
    if (header->generation > scan->contents->generation)
        scan->contents->generation = header->generation;
    return 0;
}

static int with_file(struct scan *scan, size_t i, int (*body)(struct scan *, size_t, struct pl_file *))
{
    char *path = pl_journal_segment_path(&scan->files, scan->contents->segments[i].number, ".journal");
    struct pl_file *file = NULL;
    int rc;

    if (path == NULL)
        return PL_ENOMEM;
    rc = pl_disk_open(scan->files.disk, path, PL_DISK_READ, &file, scan->why);
    if (rc == 0)
        rc = body(scan, i, file);
    pl_disk_close(scan->files.disk, file);
    free(path);
    return rc;
}

/* The segment that should follow the first `count` is not there. */
static int missing_segment(struct scan *scan, size_t count)
{
    (void)damaged(scan, count, 0);
    return pl_reason_set(scan->why, PL_ECORRUPT,
                         "journal segment %s/%016" PRIx64 ".journal is missing: its records, and all after "
                         "them, are lost. " HOW_TO_REPAIR,
                         scan->files.dir, scan->contents->segments[count - 1].number + 1);
}

static int check_headers(struct scan *scan)
{
    struct pl_journal_contents *contents = scan->contents;

    for (size_t i = 0; i < contents->segment_count; i++) {
        int rc;

        if (i > 0 && contents->segments[i].number != contents->segments[i - 1].number + 1)
            return missing_segment(scan, i);
        rc = with_file(scan, i, check_header);
        if (rc != 0)
            return rc;
    }
    contents->identity = scan->headers[0].identity;
    contents->start = contents->end = scan->headers[0].start;
    return 0;
}

static int bad_record(struct scan *scan, size_t i, uint64_t offset, uint64_t known_end)
{
    uint64_t position = scan->contents->segments[i].start + (offset - PL_JOURNAL_DATA_OFFSET);

    (void)damaged(scan, i, offset);
    return pl_reason_set(scan->why, PL_ECORRUPT,
                         "journal segment %s/%016" PRIx64 ".journal is damaged at offset %" PRIu64
                         ": positions %" PRIu64 " to %" PRIu64
                         " were durable, and what is between them is lost. " HOW_TO_REPAIR,
                         scan->files.dir, scan->contents->segments[i].number, offset, position, known_end);
}

/* The last segment's records stop at `offset`: is that the end of the journal, or damage with records behind it? */
static int judge_tail(struct scan *scan, size_t i, uint64_t offset)
{
    struct pl_journal_contents *contents = scan->contents;
    struct pl_journal_record later;
    uint64_t durable = scan->durable, torn_bytes = 0;
    int rc = pl_journal_reader_torn_bytes(&scan->reader, &torn_bytes, scan->why);

    if (rc != 0)
        return rc;
    while ((rc = pl_journal_reader_search(&scan->reader, &later, scan->why)) == 0) {
        if (later.durable > durable)
            durable = later.durable;
        if (later.generation > contents->generation)
            contents->generation = later.generation;
        if (later.generation >= scan->reader.generation) /* older ones were cut by an earlier opening */
            torn_bytes = scan->reader.offset - offset;
    }
    if (rc != PL_ENOTFOUND)
        return rc;
    if (durable > contents->end)
        return bad_record(scan, i, offset, durable);
    contents->tail.torn_bytes = torn_bytes;
    return 0;
}

static int see(struct scan *scan, const struct pl_journal_record *record)
{
    struct pl_journal_contents *contents = scan->contents;

    if (record->generation > contents->generation)
        contents->generation = record->generation;
    if (record->durable > contents->durable)
        contents->durable = record->durable;
    if (record->kind == PL_JOURNAL_END)
        return 0;
    contents->end = record->position + pl_journal_record_bytes(record->payload.len);
    contents->records++;
    return scan->visit != NULL ? scan->visit(scan->arg, record) : 0;
}

static int scan_records(struct scan *scan, size_t i, struct pl_file *file)
{
    struct pl_journal_contents *contents = scan->contents;
    bool last = i + 1 == contents->segment_count;
    uint64_t offset;

    pl_journal_reader_aim(&scan->reader, file, contents->segments[i].start, contents->segments[i].bytes,
                          scan->headers[i].generation);
    for (;;) {
        struct pl_journal_record record;
        int rc;

        offset = scan->reader.offset;
        rc = pl_journal_reader_next(&scan->reader, &record, scan->why);
        if (rc == PL_ENOTFOUND)
            break;
        if (rc == 0)
            rc = see(scan, &record);
        if (rc != 0)
            return rc;
        if (record.kind == PL_JOURNAL_END) {
            contents->ended = last;
            return last || contents->segments[i + 1].start == contents->end
                       ? 0
                       : bad_record(scan, i, offset, contents->segments[i + 1].start);
        }
    }
    if (last)
        return judge_tail(scan, i, offset);
    if (contents->segments[i + 1].start == contents->end)
        return 0; /* only the END is damaged, and nothing is lost with it */
    return bad_record(scan, i, offset, contents->segments[contents->segment_count - 1].start);
}

static int read_durable_file(struct scan *scan)
{
    struct pl_journal_durable_facts facts;
    int rc = pl_journal_durable_read(&scan->files, &facts, scan->why);

    if (rc == 0 && facts.identity == scan->contents->identity)
        scan->durable = facts.position;
    return rc;
}

static int scan_all(struct scan *scan)
{
    int rc = list_segments(scan);

    if (rc != 0)
        return rc;
    scan->headers = calloc(scan->contents->segment_count, sizeof *scan->headers);
    if (scan->headers == NULL)
        return PL_ENOMEM;
    rc = check_headers(scan);
    if (rc == 0)
        rc = read_durable_file(scan);
    scan->reader.disk = scan->files.disk;
    scan->reader.identity = scan->contents->identity;
    for (size_t i = 0; rc == 0 && i < scan->contents->segment_count; i++)
        rc = with_file(scan, i, scan_records);
    if (rc == 0 && scan->contents->ended && scan->durable > scan->contents->end)
        rc = missing_segment(scan, scan->contents->segment_count);
    scan->contents->tail.lacks_durable_file = scan->durable == 0 && scan->contents->end > 0;
    return rc;
}

int pl_journal_contents_read(const struct pl_disk *disk, const char *dir, pl_journal_visit_fn visit,
                             void *arg, struct pl_journal_contents *contents, struct pl_reason *why)
{
    struct scan scan = {
        .files = { .disk = disk, .dir = dir },
        .contents = contents,
        .visit = visit,
        .arg = arg,
        .why = why,
    };
    int rc;

    *contents = (struct pl_journal_contents){ 0 };
    rc = scan_all(&scan);
    pl_journal_reader_deinit(&scan.reader);
    free(scan.headers);
    return rc;
}

void pl_journal_contents_deinit(struct pl_journal_contents *contents)
{
    free(contents->segments);
    free(contents->spares);
    free(contents->unfinished);
    *contents = (struct pl_journal_contents){ 0 };
}

int pl_journal_verify(const struct pl_disk *disk, const char *dir, pl_journal_visit_fn visit, void *arg,
                      struct pl_journal_extent *extent, struct pl_reason *why)
{
    struct pl_journal_contents contents;
    int rc = pl_journal_contents_read(disk, dir, visit, arg, &contents, why);

    if (rc == 0)
        *extent = (struct pl_journal_extent){
            .start = contents.start,
            .end = contents.end,
            .records = contents.records,
            .tail = contents.tail,
        };
    pl_journal_contents_deinit(&contents);
    return rc;
}
