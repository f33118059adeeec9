/* SPDX-License-Identifier: MIT */
/*
 * A record's way to the disk, in steps of the owner (its thread) and of the sync worker:
 *
 *     owner    append     the record is planned into a segment and copied into `gather`
 *     owner    seal       `gather` becomes `flight`
 *     worker   run_sync   `flight` is written where it was planned, and synced; then the file `durable` says so
 *     owner    end_sync   positions move: the records are durable
 *
 * The segment is chosen at append, so a full disk is found before a write is accepted. Where the next segment
 * begins, the batch has a cut (│):
 *
 *     flight   ███████████│█████████    cuts: at │, spare 9
 *     run_sync write up to │, END, sync;  spare 9 becomes the current segment;  write the rest, sync
 *
 * What the workers share with the owner (spares, trimmed segments, whether the disk is full) is in the pool.
 */
#include "storage/journal/journal_contents.h"
#include "storage/journal/journal_durable.h"
#include "storage/journal/journal_internal.h"
#include "storage/journal/journal_pool.h"

#include <stdatomic.h>
#include <stdlib.h>

enum {
    RESERVE_SHARE = 8, /* one eighth of a segment is for deletes and checkpoints */
    BUFFER_KEPT_BYTES = 4 << 20,
    REWRITE_BYTES = 256 << 10,
    BLOCK_BYTES = 4096, /* of the file system. A batch's buffer has so many to spare: see write_end() */
};

/** The point in a batch at which it goes on in the next segment. */
struct cut {
    size_t at; /* bytes of the batch that still belong to the segment before */
    struct pl_journal_segment segment;
};

struct batch {
    struct pl_buf bytes;
    struct cut *cuts;
    size_t cut_count;
    size_t cut_capacity;
    uint64_t first;    /* position of its first byte */
    uint64_t durable;  /* the `durable` that its records will have */
    uint64_t data_end; /* end of the journal's last record that is no MARK: losing a MARK loses nothing */
    bool sync;
    bool syncs_durable_file;
};

struct pl_journal {
    struct pl_journal_files files;
    char *dir;
    uint32_t generation;
    atomic_bool failed;

    /* The owner's. */
    struct pl_journal_segment *live; /* in order; not open */
    size_t live_count;
    size_t live_capacity;
    struct batch gather;
    struct batch flight;
    bool in_flight;
    uint64_t end;
    uint64_t written;
    uint64_t durable;
    uint64_t said;       /* highest `durable` in a written record */
    uint64_t unsaid;     /* end of the last record that is no MARK */
    uint64_t plan_room;  /* what still fits into the segment where the next record goes */
    uint64_t plan_bytes; /* that segment's size */
    uint64_t held;       /* of that room: see pl_journal_hold() */
    struct pl_journal_tail tail_at_open;
    bool is_durable_file_due; /* the next batch that is synced also syncs that file */

    struct pl_journal_segment current;           /* the sync worker's: what it writes to */
    struct pl_journal_durable_file durable_file; /* the sync worker's */

    struct pl_journal_pool pool;
};

/* ---- Room ---- */

/* The room that the spares must have so that a record of so many bytes does not need the reserve. */
static uint64_t missing_room(const struct pl_journal *journal, uint64_t record_bytes)
{
    uint64_t needed = record_bytes + journal->plan_bytes / RESERVE_SHARE;
    uint64_t room = record_bytes <= journal->plan_room ? journal->plan_room : 0;

    return needed > room ? needed - room : 0;
}

static int reserve_cut(struct batch *batch)
{
    size_t capacity = batch->cut_capacity == 0 ? 4 : batch->cut_capacity * 2;
    struct cut *grown;

    if (batch->cut_count < batch->cut_capacity)
        return 0;
    grown = realloc(batch->cuts, capacity * sizeof *grown);
    if (grown == NULL)
        return PL_ENOMEM;
    batch->cuts = grown;
    batch->cut_capacity = capacity;
    return 0;
}

static int reserve_live(struct pl_journal *journal, size_t more)
{
    size_t capacity = journal->live_count + more + 8;
    struct pl_journal_segment *grown;

    if (journal->live_count + more <= journal->live_capacity)
        return 0;
    grown = realloc(journal->live, capacity * sizeof *grown);
    if (grown == NULL)
        return PL_ENOMEM;
    journal->live = grown;
    journal->live_capacity = capacity;
    return 0;
}

/* From here on records go to another segment. */
static int plan_cut(struct pl_journal *journal, uint64_t record_bytes, struct pl_reason *why)
{
    struct batch *batch = &journal->gather;
    struct pl_journal_segment spare;
    int rc = reserve_cut(batch);

    if (rc == 0)
        rc = reserve_live(journal, batch->cut_count + journal->flight.cut_count + 1);
    if (rc != 0)
        return rc;
    rc = pl_journal_pool_take(&journal->pool, record_bytes, &spare, why);
    if (rc != 0)
        return rc;
    batch->cuts[batch->cut_count++] = (struct cut){ .at = batch->bytes.len, .segment = spare };
    journal->plan_bytes = spare.bytes;
    journal->plan_room = pl_journal_segment_room(&spare);
    return 0;
}

static int plan(struct pl_journal *journal, uint64_t record_bytes, enum pl_journal_use use,
                struct pl_reason *why)
{
    uint64_t missing = use == PL_JOURNAL_GROW ? missing_room(journal, record_bytes) : 0;
    int rc;

    pl_journal_pool_set_urgent(&journal->pool, journal->plan_room < record_bytes + journal->plan_bytes / 2);
    rc = missing > 0 ? pl_journal_pool_provide(&journal->pool, missing, record_bytes, why) : 0;
    if (rc != 0)
        return rc;
    return record_bytes <= journal->plan_room ? 0 : plan_cut(journal, record_bytes, why);
}

/* ---- Gathering ---- */

static int gather(struct pl_journal *journal, struct pl_journal_record record, enum pl_journal_use use,
                  struct pl_reason *why)
{
    uint64_t bytes = pl_journal_record_bytes(record.payload.len);
    uint64_t others = use == PL_JOURNAL_HELD ? 0 : journal->held;
    struct pl_buf *buf = &journal->gather.bytes;
    char *to = pl_buf_reserve(buf, bytes + others + BLOCK_BYTES);
    int rc;

    PL_ASSERT(use != PL_JOURNAL_HELD || bytes <= journal->held);
    if (to == NULL) {
        buf->failed = false; /* nothing was lost: the caller gets the failure now */
        return PL_ENOMEM;
    }
    rc = plan(journal, bytes + others, use, why);
    if (rc != 0)
        return rc;
    if (use == PL_JOURNAL_HELD)
        journal->held -= bytes;
    record.position = journal->end;
    record.generation = journal->generation;
    pl_journal_record_encode(to, &record);
    buf->len += bytes;
    journal->plan_room -= bytes;
    journal->end += bytes;
    return 0;
}

int pl_journal_append(struct pl_journal *journal, const struct pl_journal_record *record,
                      enum pl_journal_use use, uint64_t *position, struct pl_reason *why)
{
    uint64_t begins = journal->end;
    int rc;

    if (pl_journal_failed(journal))
        return PL_EREADONLY;
    if (record->payload.len > PL_JOURNAL_PAYLOAD_MAX)
        return pl_reason_set(why, PL_EINVALID, "a journal record holds at most %d bytes, not %zu",
                             PL_JOURNAL_PAYLOAD_MAX, record->payload.len);
    PL_ASSERT(record->kind != 0 && record->kind != PL_JOURNAL_END);
    rc = gather(journal, *record, use, why);
    if (rc != 0)
        return rc;
    if (record->kind != PL_JOURNAL_MARK)
        journal->unsaid = journal->end;
    if (position != NULL)
        *position = begins;
    return 0;
}

int pl_journal_hold(struct pl_journal *journal, uint64_t bytes, struct pl_reason *why)
{
    int rc;

    if (pl_journal_failed(journal))
        return PL_EREADONLY;
    if (bytes <= journal->held)
        return 0;
    if (pl_buf_reserve(&journal->gather.bytes, bytes + BLOCK_BYTES) == NULL) {
        journal->gather.bytes.failed = false;
        return PL_ENOMEM;
    }
    rc = plan(journal, bytes, PL_JOURNAL_SHRINK, why);
    if (rc == 0)
        journal->held = bytes;
    return rc;
}

int pl_journal_mark(struct pl_journal *journal)
{
    struct pl_journal_record mark = { .kind = PL_JOURNAL_MARK };

    if (pl_journal_failed(journal))
        return PL_EREADONLY;
    if (journal->in_flight || journal->gather.bytes.len > 0 || journal->durable < journal->unsaid ||
        journal->said >= journal->unsaid)
        return 0;
    pl_journal_schedule_durable_file(journal);
    return gather(journal, mark, PL_JOURNAL_SHRINK, NULL);
}

void pl_journal_schedule_durable_file(struct pl_journal *journal)
{
    journal->is_durable_file_due = true;
}

bool pl_journal_is_syncing_durable_file(const struct pl_journal *journal)
{
    return journal->in_flight && journal->flight.sync && journal->flight.syncs_durable_file;
}

bool pl_journal_seal(struct pl_journal *journal, bool sync, uint64_t *end)
{
    struct batch swapped = journal->flight;

    if (pl_journal_failed(journal) || journal->in_flight)
        return false;
    if (journal->gather.bytes.len == 0 && (!sync || journal->durable == journal->written))
        return false;
    journal->flight = journal->gather;
    journal->gather = swapped;
    journal->gather.first = journal->end;
    journal->flight.durable = journal->durable;
    journal->flight.data_end = journal->unsaid;
    journal->flight.sync = sync;
    journal->flight.syncs_durable_file = journal->is_durable_file_due;
    if (sync)
        journal->is_durable_file_due = false;
    journal->in_flight = true;
    journal->held = 0;
    *end = journal->end;
    return true;
}

/* ---- The worker's part ---- */

static void stamp(struct pl_journal *journal, struct batch *batch)
{
    for (size_t at = 0; at < batch->bytes.len;)
        at += pl_journal_record_stamp(batch->bytes.data + at, journal->files.identity, batch->durable);
}

static int write_at(struct pl_journal *journal, const char *from, size_t len, uint64_t position,
                    struct pl_reason *why)
{
    struct pl_journal_segment *to = &journal->current;

    if (len == 0)
        return 0;
    return pl_disk_write(journal->files.disk, to->file, from, len,
                         PL_JOURNAL_DATA_OFFSET + (position - to->start), why);
}

/*
 * Write the batch from `from` on. Before the kernel changes a part of a block that is not cached, it reads that block. So a write
 * that begins a block fills it with zeros. Those replace only leftovers, so a torn write can spoil nothing more than without them.
 */
static int write_end(struct pl_journal *journal, struct batch *batch, size_t from, struct pl_reason *why)
{
    const struct pl_journal_segment *to = &journal->current;
    size_t len = batch->bytes.len - from;
    uint64_t end = PL_JOURNAL_DATA_OFFSET + (batch->first + batch->bytes.len - to->start);
    size_t used = end % BLOCK_BYTES, zeros = BLOCK_BYTES - used;

    if (used > 0 && used <= len && end + zeros <= to->bytes) {
        memset(batch->bytes.data + batch->bytes.len, 0, zeros);
        len += zeros;
    }
    return write_at(journal, batch->bytes.data + from, len, batch->first + from, why);
}

/* Complete the current segment. Only when that is durable does the next one get its name. */
static int turn_over(struct pl_journal *journal, const struct batch *batch, struct cut *cut,
                     struct pl_reason *why)
{
    struct pl_journal_record end = {
        .kind = PL_JOURNAL_END,
        .position = batch->first + cut->at,
        .generation = journal->generation,
    };
    char bytes[PL_JOURNAL_RECORD_HEADER_BYTES];
    uint64_t sequence = journal->current.number + 1;
    int rc;

    pl_journal_record_encode(bytes, &end);
    pl_journal_record_stamp(bytes, journal->files.identity, batch->durable);
    rc = write_at(journal, bytes, sizeof bytes, end.position, why);
    if (rc == 0)
        rc = pl_disk_sync(journal->files.disk, journal->current.file, why);
    if (rc == 0)
        rc = pl_journal_segment_begin(&journal->files, &cut->segment, sequence, end.position,
                                      journal->generation, why);
    if (rc != 0)
        return rc;
    pl_journal_segment_close(&journal->files, &journal->current);
    journal->current = cut->segment;
    cut->segment.file = NULL; /* `current` closes it from now on */
    return 0;
}

int pl_journal_run_sync(struct pl_journal *journal, struct pl_reason *why)
{
    struct batch *batch = &journal->flight;
    size_t from = 0;
    int rc = 0;

    stamp(journal, batch);
    for (size_t i = 0; rc == 0 && i < batch->cut_count; i++) {
        struct cut *cut = &batch->cuts[i];

        rc = write_at(journal, batch->bytes.data + from, cut->at - from, batch->first + from, why);
        if (rc == 0)
            rc = turn_over(journal, batch, cut, why);
        from = cut->at;
    }
    if (rc == 0)
        rc = write_end(journal, batch, from, why);
    if (rc == 0 && batch->sync)
        rc = pl_disk_sync(journal->files.disk, journal->current.file, why);
    if (rc != 0 || !batch->sync)
        return rc;
    return pl_journal_durable_write(&journal->files, &journal->durable_file, batch->data_end,
                                    batch->syncs_durable_file, why);
}

static void empty(struct pl_journal *journal, struct batch *batch)
{
    for (size_t i = 0; i < batch->cut_count; i++)
        pl_journal_segment_close(&journal->files, &batch->cuts[i].segment);
    batch->cut_count = 0;
    if (batch->bytes.capacity > BUFFER_KEPT_BYTES)
        pl_buf_deinit(&batch->bytes);
    else
        pl_buf_clear(&batch->bytes);
}

void pl_journal_end_sync(struct pl_journal *journal, int rc)
{
    struct batch *batch = &journal->flight;

    PL_ASSERT(journal->in_flight);
    journal->in_flight = false;
    if (rc != 0) {
        atomic_store(&journal->failed, true);
        return;
    }
    for (size_t i = 0; i < batch->cut_count; i++)
        journal->live[journal->live_count++] = batch->cuts[i].segment; /* room was made in plan_cut() */
    if (batch->bytes.len > 0)
        journal->said = batch->durable;
    journal->written = batch->first + batch->bytes.len;
    if (batch->sync)
        journal->durable = journal->written;
    empty(journal, batch);
}

/* ---- Positions ---- */

uint64_t pl_journal_start(const struct pl_journal *journal)
{
    return journal->live[0].start;
}

uint64_t pl_journal_durable(const struct pl_journal *journal)
{
    return journal->durable;
}

uint64_t pl_journal_written(const struct pl_journal *journal)
{
    return journal->written;
}

uint64_t pl_journal_end(const struct pl_journal *journal)
{
    return journal->end;
}

struct pl_journal_tail pl_journal_tail_at_open(const struct pl_journal *journal)
{
    return journal->tail_at_open;
}

bool pl_journal_failed(const struct pl_journal *journal)
{
    return atomic_load(&journal->failed);
}

bool pl_journal_full(struct pl_journal *journal)
{
    return pl_journal_pool_full(&journal->pool);
}

/* ---- Trimming and preparing ---- */

void pl_journal_trim(struct pl_journal *journal, uint64_t position)
{
    size_t gone = 0;

    while (gone + 1 < journal->live_count && journal->live[gone + 1].start <= position &&
           pl_journal_pool_trim(&journal->pool, &journal->live[gone]))
        gone++;
    journal->live_count -= gone;
    memmove(journal->live, journal->live + gone, journal->live_count * sizeof journal->live[0]);
}

void pl_journal_keep_spares(struct pl_journal *journal, uint64_t bytes)
{
    enum { EXTRA_MAX = PL_JOURNAL_SPARES_MAX * 3 / 4 }; /* a record that fits no spare needs another one */
    uint64_t count = bytes / journal->pool.segment_bytes;

    atomic_store(&journal->pool.extra_spares, count < EXTRA_MAX ? count : EXTRA_MAX);
}

void pl_journal_leave_free(struct pl_journal *journal, uint64_t bytes)
{
    atomic_store(&journal->pool.leave_free_bytes, bytes);
}

bool pl_journal_wants_prepare(struct pl_journal *journal)
{
    bool low = journal->plan_room < journal->plan_bytes / 4 * 3;

    return !pl_journal_failed(journal) && pl_journal_pool_wants(&journal->pool, low);
}

bool pl_journal_is_ahead(struct pl_journal *journal)
{
    return journal->plan_room >= journal->plan_bytes / 4 || pl_journal_pool_is_ahead(&journal->pool);
}

int pl_journal_prepare(struct pl_journal *journal, struct pl_reason *why)
{
    int rc = pl_journal_failed(journal) ? PL_EREADONLY : pl_journal_pool_prepare(&journal->pool, why);

    if (rc == PL_EUNSURE)
        atomic_store(&journal->failed, true);
    return rc;
}

int pl_journal_remove_unused(struct pl_journal *journal)
{
    return pl_journal_failed(journal) ? PL_EREADONLY : pl_journal_pool_clear(&journal->pool);
}

bool pl_journal_begin_small_segment(struct pl_journal *journal)
{
    if (journal->plan_bytes <= PL_JOURNAL_FIRST_SEGMENT_BYTES || pl_journal_remove_unused(journal) != 0)
        return false;
    journal->pool.made_bytes = PL_JOURNAL_FIRST_SEGMENT_BYTES / 4; /* the next size is computed from this */
    return plan_cut(journal, 0, NULL) == 0;
}

/* ---- Making, opening, closing ---- */

static uint64_t or_default(uint64_t bytes, uint64_t otherwise)
{
    return bytes != 0 ? bytes : otherwise;
}

/* Even on failure `out` may hold a journal, which must be closed. */
static int new_journal(const char *dir, const struct pl_journal_options *options, struct pl_journal **out,
                       struct pl_reason *why)
{
    struct pl_journal *journal = calloc(1, sizeof *journal);

    if (journal == NULL)
        return PL_ENOMEM;
    journal->dir = strdup(dir);
    if (journal->dir == NULL) {
        free(journal);
        return PL_ENOMEM;
    }
    journal->files = (struct pl_journal_files){ .disk = options->disk, .dir = journal->dir };
    pl_journal_pool_init(&journal->pool, &journal->files,
                         or_default(options->segment_bytes, PL_JOURNAL_SEGMENT_BYTES));
    *out = journal;
    return pl_disk_open_dir(options->disk, dir, &journal->files.names, why);
}

void pl_journal_close(struct pl_journal *journal)
{
    if (journal == NULL)
        return;
    PL_ASSERT(!journal->in_flight);
    empty(journal, &journal->gather);
    empty(journal, &journal->flight);
    pl_buf_deinit(&journal->gather.bytes);
    pl_buf_deinit(&journal->flight.bytes);
    free(journal->gather.cuts);
    free(journal->flight.cuts);
    pl_journal_segment_close(&journal->files, &journal->current);
    pl_journal_durable_close(&journal->files, &journal->durable_file);
    pl_journal_pool_deinit(&journal->pool);
    pl_disk_close(journal->files.disk, journal->files.names);
    free(journal->live);
    free(journal->dir);
    free(journal);
}

/* The current segment is known. The next record goes to `position`. */
static int stand_at(struct pl_journal *journal, uint64_t position)
{
    int rc = reserve_live(journal, 1);

    if (rc != 0)
        return rc;
    journal->live[journal->live_count] = journal->current;
    journal->live[journal->live_count++].file = NULL;
    journal->plan_bytes = journal->current.bytes;
    journal->plan_room = pl_journal_segment_room(&journal->current) - (position - journal->current.start);
    journal->end = journal->written = journal->durable = journal->gather.first = position;
    return 0;
}

/* Make a spare the first or next segment. On failure it stays in `current`, to be closed with the journal. */
static int begin_segment(struct pl_journal *journal, uint64_t sequence, uint64_t start, struct pl_reason *why)
{
    int rc = pl_journal_pool_take(&journal->pool, 0, &journal->current, why);

    if (rc != 0)
        return rc;
    return pl_journal_segment_begin(&journal->files, &journal->current, sequence, start, journal->generation,
                                    why);
}

/* Is there no journal of that name, and no file of an earlier attempt to make one? */
static int clear_name(const struct pl_journal_files *files, const char *name, struct pl_reason *why)
{
    uint64_t number;

    if (pl_journal_segment_number(name, ".journal", &number))
        return pl_reason_set(why, PL_EINUSE, "%s holds a journal already", files->dir);
    if (pl_journal_segment_number(name, ".reserve", &number))
        return pl_journal_segment_remove(files, number, ".reserve", why);
    if (pl_journal_segment_number(name, ".making", &number))
        return pl_journal_segment_remove(files, number, ".making", why);
    return 0;
}

static int clear_dir(const struct pl_journal_files *files, struct pl_reason *why)
{
    struct pl_names names = { 0 };
    int rc = pl_disk_list(files->disk, files->dir, &names, why);

    for (size_t i = 0; rc == 0 && i < names.count; i++)
        rc = clear_name(files, names.names[i], why);
    pl_names_deinit(&names);
    return rc;
}

/* A new journal must not hide that the segments of an earlier one were lost. */
static int refuse_lost_journal(const struct pl_journal_files *files, struct pl_reason *why)
{
    struct pl_journal_durable_facts facts;
    int rc = pl_journal_durable_read(files, &facts, why);

    if (rc != 0 || facts.position == 0)
        return rc;
    return pl_reason_set(
        why, PL_ECORRUPT,
        "all segments of the journal %s are missing. Restore the data directory from a backup or a replica.",
        files->dir);
}

/* Make a first segment of the requested size, whatever spares an earlier attempt left. */
static int make_first(struct pl_journal *journal, const struct pl_journal_options *options,
                      struct pl_reason *why)
{
    uint64_t bytes = or_default(options->first_segment_bytes, PL_JOURNAL_FIRST_SEGMENT_BYTES);
    int rc;

    if (bytes > journal->pool.segment_bytes)
        bytes = journal->pool.segment_bytes;
    journal->files.identity = pl_random_next(&options->random);
    journal->generation = 1;
    journal->pool.made_bytes = bytes / 4; /* the next segment's size is computed from this */
    rc = begin_segment(journal, 1, 0, why);
    if (rc == 0)
        rc = stand_at(journal, 0);
    if (rc != 0)
        (void)pl_journal_segment_remove(&journal->files, 1, ".journal", NULL);
    return rc;
}

int pl_journal_create(const char *dir, const struct pl_journal_options *options, struct pl_journal **journal,
                      struct pl_reason *why)
{
    struct pl_journal *made = NULL;
    int rc = new_journal(dir, options, &made, why);

    if (rc == 0)
        rc = clear_dir(&made->files, why);
    if (rc == 0)
        rc = refuse_lost_journal(&made->files, why);
    if (rc == 0)
        rc = pl_journal_durable_open(&made->files, &made->durable_file, why);
    if (rc == 0)
        rc = make_first(made, options, why);
    if (rc != 0) {
        pl_journal_close(made);
        return rc;
    }
    *journal = made;
    return 0;
}

static int tidy(struct pl_journal *journal, const struct pl_journal_contents *contents, struct pl_reason *why)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < contents->unfinished_count; i++) {
        rc = pl_journal_segment_remove(&journal->files, contents->unfinished[i], ".making", why);
        if (contents->unfinished[i] >= journal->pool.next_number)
            journal->pool.next_number = contents->unfinished[i] + 1;
    }
    for (size_t i = 0; rc == 0 && i < contents->spare_count; i++)
        rc = pl_journal_pool_adopt(&journal->pool, contents->spares[i], why);
    return rc;
}

/*
 * The bytes that were read may be only in the kernel's memory. The process before may have been killed before
 * its sync. Or its sync failed: then another sync of unchanged pages succeeds and writes nothing. So what is
 * not known to be durable is written again, byte for byte, and synced.
 */
static int rewrite(struct pl_journal *journal, uint64_t from, uint64_t to, struct pl_reason *why)
{
    const struct pl_disk *disk = journal->files.disk;
    char *bytes = malloc(REWRITE_BYTES);
    int rc = bytes == NULL ? PL_ENOMEM : 0;

    while (rc == 0 && from < to) {
        size_t len = to - from < REWRITE_BYTES ? (size_t)(to - from) : REWRITE_BYTES;

        rc = pl_disk_read(disk, journal->current.file, bytes, len, from, NULL, why);
        if (rc == 0)
            rc = pl_disk_write(disk, journal->current.file, bytes, len, from, why);
        from += len;
    }
    free(bytes);
    return rc != 0 ? rc : pl_disk_sync(disk, journal->current.file, why);
}

static int secure(struct pl_journal *journal, const struct pl_journal_contents *contents,
                  struct pl_reason *why)
{
    uint64_t start = journal->current.start;
    uint64_t from = contents->durable > start ? contents->durable - start : 0;
    uint64_t to = contents->end - start + (contents->ended ? PL_JOURNAL_RECORD_HEADER_BYTES : 0);
    int rc = rewrite(journal, PL_JOURNAL_DATA_OFFSET + from, PL_JOURNAL_DATA_OFFSET + to, why);

    if (rc == 0)
        rc = pl_journal_durable_open(&journal->files, &journal->durable_file, why);
    if (rc == 0)
        rc = pl_disk_sync_names(journal->files.disk, journal->files.names, why);
    if (rc == 0)
        rc = pl_journal_durable_write(&journal->files, &journal->durable_file, contents->end, false, why);
    return rc;
}

/* All segments but the last are unchanged. The last one is opened and made durable. */
static int resume(struct pl_journal *journal, const struct pl_journal_contents *contents,
                  struct pl_reason *why)
{
    const struct pl_journal_segment *last = &contents->segments[contents->segment_count - 1];
    int rc = reserve_live(journal, contents->segment_count);

    if (rc != 0)
        return rc;
    journal->files.identity = contents->identity;
    journal->generation = contents->generation + 1;
    journal->live_count = contents->segment_count - 1;
    memcpy(journal->live, contents->segments, journal->live_count * sizeof *last);
    journal->current.start = last->start;
    rc = pl_journal_segment_open(&journal->files, last->number, ".journal", &journal->current, why);
    if (rc == 0)
        rc = secure(journal, contents, why);
    if (rc == 0)
        rc = tidy(journal, contents, why);
    if (rc != 0)
        return rc;
    journal->pool.made_bytes =
        last->bytes < journal->pool.segment_bytes ? last->bytes : journal->pool.segment_bytes;
    journal->said = contents->durable;
    journal->unsaid = contents->end;
    journal->tail_at_open = contents->tail;
    rc = stand_at(journal, contents->end);
    if (rc == 0 && contents->ended)
        journal->plan_room = 0; /* it has its END: the first record begins the next segment */
    return rc;
}

int pl_journal_open(const char *dir, const struct pl_journal_options *options, pl_journal_visit_fn visit,
                    void *arg, struct pl_journal **journal, struct pl_reason *why)
{
    struct pl_journal_contents contents;
    struct pl_journal *opened = NULL;
    int rc = pl_journal_contents_read(options->disk, dir, visit, arg, &contents, why);

    if (rc == 0)
        rc = new_journal(dir, options, &opened, why);
    if (rc == 0)
        rc = resume(opened, &contents, why);
    pl_journal_contents_deinit(&contents);
    if (rc != 0) {
        pl_journal_close(opened);
        return rc;
    }
    *journal = opened;
    return 0;
}

/* ---- For the cursor ---- */

const struct pl_journal_files *pl_journal_files_of(const struct pl_journal *journal)
{
    return &journal->files;
}

bool pl_journal_find(const struct pl_journal *journal, uint64_t position, struct pl_journal_segment *segment,
                     uint64_t *next_start)
{
    for (size_t i = journal->live_count; i-- > 0;) {
        if (journal->live[i].start > position)
            continue;
        *segment = journal->live[i];
        *next_start = i + 1 < journal->live_count ? journal->live[i + 1].start : UINT64_MAX;
        return true;
    }
    return false;
}
