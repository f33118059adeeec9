/* SPDX-License-Identifier: MIT */
#include "storage/store/recovery.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/feature.h"
#include "storage/disk/disk_memory.h"
#include "storage/store/page.h"
#include "storage/store/rescue.h"
#include "storage/store/salvage.h"
#include "storage/store/store_verifier.h"

#define VERIFY_PAGES_DEFAULT 4096

/* What one recovery has found out, from the first step to the last. */
struct recovery {
    const struct pl_disk *disk;
    const struct pl_datadir *dir;
    uint32_t shard;
    struct pl_recovery_options options;
    const char *journal_path;
    const char *store_path;
    char *fresh_path;      /* a store being made */
    char *fresh_lock_path; /* LMDB's, beside it, where it lies on the disk */
    struct pl_reason *why;

    struct pl_checkpoint_facts facts; /* the last CHECKPOINT record's */
    bool has_facts;
    uint64_t work_records; /* CHANGE records in the journal */
    struct pl_recovered done;
};

/* ---- the journal ---- */

static int visit(void *arg, const struct pl_journal_record *record)
{
    struct recovery *r = arg;
    int rc = r->options.visit == NULL ? 0 : r->options.visit(r->options.visit_arg, record);

    if (record->kind == PL_JOURNAL_CHANGE)
        r->work_records++;
    if (rc != 0 || record->kind != PL_JOURNAL_CHECKPOINT)
        return rc;
    rc = pl_checkpoint_read(record->payload, &r->facts, r->why);
    r->has_facts = rc == 0;
    return rc;
}

static void report_journal_end(const struct recovery *r)
{
    const struct pl_journal *journal = r->done.journal;
    struct pl_journal_tail tail = pl_journal_tail_at_open(journal);

    if (tail.torn_bytes > 0)
        pl_log(r->options.logger, PL_LOG_WARN, "dropped an incomplete write",
               "journal=%s position=%" PRIu64 " bytes=%" PRIu64, r->journal_path, pl_journal_end(journal),
               tail.torn_bytes);
    if (tail.lacks_durable_file)
        pl_log(r->options.logger, PL_LOG_WARN, "cannot verify the end of the journal",
               "%s/durable is missing or damaged. That is expected once after an upgrade or a cut of the "
               "journal. Otherwise, check the disk and your latest writes",
               r->journal_path);
}

/* 0 also when there is none: `done.journal` stays NULL. */
static int open_journal(struct recovery *r)
{
    int rc = pl_journal_open(r->journal_path, &r->options.journal, visit, r, &r->done.journal, r->why);

    if (rc == 0)
        report_journal_end(r);
    return rc == PL_ENOTFOUND ? 0 : rc;
}

static int append_checkpoint(struct pl_recovered *done, struct pl_buf *payload, struct pl_reason *why)
{
    int rc;

    pl_checkpoint_payload(done->checkpoint, payload);
    rc = pl_buf_status(payload);
    return rc != 0 ? rc : pl_checkpoint_append(done->journal, pl_buf_view(payload), 0, why);
}

int pl_recovery_checkpoint(struct pl_recovered *recovered, struct pl_reason *why)
{
    return pl_recovery_checkpoint_at(recovered, pl_journal_end(recovered->journal), why);
}

int pl_recovery_checkpoint_at(struct pl_recovered *recovered, uint64_t replay_from, struct pl_reason *why)
{
    struct pl_checkpoint *checkpoint = recovered->checkpoint;
    struct pl_buf payload = { 0 };
    uint64_t keep_from;
    int rc;

    rc = pl_checkpoint_begin(checkpoint, replay_from, why);
    if (rc != 0)
        return rc;
    rc = pl_checkpoint_run(checkpoint, why);
    if (rc == 0)
        rc = append_checkpoint(recovered, &payload, why);
    pl_buf_deinit(&payload);
    if (rc != 0) {
        pl_checkpoint_abandon(checkpoint);
        return rc;
    }
    pl_checkpoint_finish(checkpoint, &keep_from);
    pl_journal_trim(recovered->journal, keep_from);
    return 0;
}

/* ---- making a new shard ---- */

static int remove_if_there(const struct pl_disk *disk, const char *path, struct pl_reason *why)
{
    struct pl_reason ignored;
    int rc = pl_disk_remove(disk, path, &ignored);

    return rc == 0 || rc == PL_ENOTFOUND ? 0 : pl_reason_set(why, rc, "%s", ignored.text);
}

static void print_identity(const struct recovery *r, char *identity)
{
    memcpy(identity, pl_datadir_facts(r->dir)->id, PL_DATADIR_ID_BYTES);
    pl_put_le32(identity + PL_DATADIR_ID_BYTES, r->shard);
}

enum { IDENTITY_BYTES = PL_DATADIR_ID_BYTES + 4 };

static int open_store_file(struct recovery *r, const char *path, bool create, struct pl_store **out)
{
    struct pl_store_options options = r->options.store;
    int rc = r->disk->expose == NULL ? 0 : r->disk->expose(r->disk->state, path, r->why);

    options.create = create;
    return rc != 0 ? rc : pl_store_open(path, &options, out, r->why);
}

static int write_fresh_store(struct recovery *r)
{
    char identity[IDENTITY_BYTES];
    struct pl_store *store;
    struct pl_txn *txn;
    int rc = open_store_file(r, r->fresh_path, true, &store);

    if (rc != 0)
        return rc;
    print_identity(r, identity);
    rc = pl_txn_begin(store, &txn);
    if (rc == 0) {
        rc = pl_txn_put_identity(txn, pl_bytes(identity, sizeof identity));
        if (rc == 0)
            rc = pl_txn_commit(txn);
        else
            pl_txn_abort(txn);
    }
    pl_store_close(store);
    return rc == 0 ? 0 : pl_reason_set(r->why, rc, "%s cannot be written", r->fresh_path);
}

static int sync_file(const struct pl_disk *disk, const char *path, struct pl_reason *why)
{
    struct pl_file *file;
    int rc = pl_disk_open(disk, path, PL_DISK_WRITE, &file, why);

    if (rc != 0)
        return rc;
    rc = pl_disk_sync(disk, file, why);
    pl_disk_close(disk, file);
    return rc;
}

/* Made under another name, then renamed: LMDB cannot open a file whose making was interrupted by a power loss. */
static int make_store(struct recovery *r)
{
    int rc = remove_if_there(r->disk, r->fresh_path, r->why);

    if (rc == 0)
        rc = remove_if_there(r->disk, r->fresh_lock_path, r->why);
    if (rc == 0)
        rc = write_fresh_store(r);
    if (rc == 0)
        rc = sync_file(r->disk, r->fresh_path, r->why);
    if (rc == 0)
        rc = remove_if_there(r->disk, r->fresh_lock_path, r->why);
    if (rc == 0)
        rc = pl_disk_rename(r->disk, r->fresh_path, r->store_path, r->why);
    if (rc == 0)
        rc = pl_datadir_sync(r->dir, r->why);
    return rc;
}

/* True when the meta pages show only the writes of make_store(). */
static int look_untouched(struct recovery *r, struct pl_file *file, bool *untouched)
{
    uint8_t meta[PL_PAGE_META_BYTES];
    uint64_t txn_id = 0;
    size_t got;
    int rc;

    *untouched = false;
    rc = pl_disk_read(r->disk, file, meta, sizeof meta, 0, &got, r->why);
    if (rc != 0 || got < sizeof meta || !pl_meta_plausible(meta))
        return rc;
    txn_id = pl_meta_txn_id(meta);
    rc = pl_disk_read(r->disk, file, meta, sizeof meta, pl_meta_page_bytes(meta), &got, r->why);
    if (rc != 0 || got < sizeof meta || !pl_meta_plausible(meta))
        return rc;
    if (pl_meta_txn_id(meta) > txn_id)
        txn_id = pl_meta_txn_id(meta);
    *untouched = txn_id <= 1;
    return 0;
}

/*
 * There is no checkpoint. Either the power failed while the shard was made, or somebody removed its journal.
 * In the second case its store holds data, and must not be changed.
 */
static int refuse_orphan(struct recovery *r)
{
    struct pl_file *file;
    bool untouched;
    int rc;

    if (r->work_records != 0)
        return pl_reason_set(r->why, PL_ECORRUPT,
                             "the journal %s has writes, but no checkpoint to begin from", r->journal_path);
    rc = pl_disk_open(r->disk, r->store_path, PL_DISK_READ, &file, r->why);
    if (rc == PL_ENOTFOUND)
        return 0;
    if (rc != 0)
        return rc;
    rc = look_untouched(r, file, &untouched);
    pl_disk_close(r->disk, file);
    if (rc != 0)
        return rc;
    if (!untouched)
        return pl_reason_set(
            r->why, PL_ECORRUPT,
            "the store %s holds data, but the journal %s that belongs to it is missing or empty",
            r->store_path, r->journal_path);
    return 0; /* make_store() replaces it */
}

static int open_store(struct recovery *r, const char *path);

static int create(struct recovery *r)
{
    int rc = refuse_orphan(r);

    if (rc == 0)
        rc = make_store(r);
    if (rc == 0 && r->done.journal == NULL)
        rc = pl_journal_create(r->journal_path, &r->options.journal, &r->done.journal, r->why);
    if (rc == 0)
        rc = open_store(r, r->store_path);
    if (rc == 0)
        rc = pl_recovery_checkpoint(&r->done, r->why);
    r->done.created = rc == 0;
    return rc;
}

/* ---- opening an existing shard ---- */

static int check_ownership(struct recovery *r)
{
    if (memcmp(r->facts.id, pl_datadir_facts(r->dir)->id, PL_DATADIR_ID_BYTES) != 0 ||
        r->facts.shard != r->shard)
        return pl_reason_set(r->why, PL_ECORRUPT,
                             "the journal %s belongs to another data directory or shard than %s",
                             r->journal_path, pl_datadir_path(r->dir));
    return 0;
}

static int check_length(struct recovery *r, struct pl_file *file)
{
    uint64_t least = (r->facts.last_page + 1) * r->facts.page_bytes;
    uint64_t bytes;
    int rc = pl_disk_size(r->disk, file, &bytes, r->why);

    if (rc != 0)
        return rc;
    if (bytes < least)
        return pl_reason_set(r->why, PL_ECORRUPT,
                             "%s has %" PRIu64 " bytes and should have at least %" PRIu64
                             ": it was cut, or is another file",
                             r->store_path, bytes, least);
    return 0;
}

/* A checkpoint is recorded after its store was synced, so no crash leaves two older meta pages. */
static bool is_older(const struct recovery *r, const uint8_t *meta)
{
    return pl_meta_plausible(meta) && pl_meta_txn_id(meta) < r->facts.txn_id;
}

static int put_meta_back(struct recovery *r, struct pl_file *file)
{
    uint8_t there[2][PL_PAGE_META_BYTES] = { 0 };
    size_t got;
    int rc = 0;

    for (int i = 0; rc == 0 && i < 2; i++)
        rc = pl_disk_read(r->disk, file, there[i], sizeof there[i], (uint64_t)i * r->facts.page_bytes, &got,
                          r->why);
    if (rc == 0) /* before the length, which differs in a store that was converted */
        rc = pl_checkpoint_check_format(r->store_path, there[0], there[1], r->why);
    if (rc == 0)
        rc = check_length(r, file);
    if (rc != 0 || memcmp(there, r->facts.meta, sizeof there) == 0)
        return rc;
    if (pl_datadir_is_copy(r->dir) && is_older(r, there[0]) && is_older(r, there[1]))
        return pl_reason_set(r->why, PL_ECORRUPT, "%s is older than its journal", r->store_path);
    for (int i = 0; rc == 0 && i < 2; i++)
        rc = pl_disk_write(r->disk, file, r->facts.meta[i], sizeof r->facts.meta[i],
                           (uint64_t)i * r->facts.page_bytes, r->why);
    return rc == 0 ? pl_disk_sync(r->disk, file, r->why) : rc;
}

static int restore(struct recovery *r)
{
    struct pl_file *file;
    int rc = pl_disk_open(r->disk, r->store_path, PL_DISK_WRITE, &file, r->why);

    if (rc == PL_ENOTFOUND)
        return pl_reason_set(r->why, PL_ECORRUPT, "the store %s is missing, but its journal is there",
                             r->store_path);
    if (rc != 0)
        return rc;
    rc = put_meta_back(r, file);
    pl_disk_close(r->disk, file);
    return rc;
}

static int verify_store(struct recovery *r)
{
    uint64_t pages = r->options.verify_pages != 0 ? r->options.verify_pages : VERIFY_PAGES_DEFAULT;
    struct pl_store_verifier *verifier;
    int rc = pl_store_verifier_open(r->disk, r->store_path, &r->facts, &verifier, r->why);

    if (rc != 0)
        return rc;
    pl_store_verifier_forgive_dictionaries(verifier); /* pl_compression_open() notes their damage */
    rc = pl_store_verifier_step(verifier, pl_datadir_is_copy(r->dir) ? UINT64_MAX : pages, r->why);
    pl_store_verifier_close(verifier);
    return rc;
}

static int check_identity(struct recovery *r)
{
    char identity[IDENTITY_BYTES];
    struct pl_reader *reader;
    struct pl_bytes found;
    struct pl_txn *txn;
    int rc = pl_reader_open(r->done.store, &reader);

    if (rc != 0)
        return rc;
    print_identity(r, identity);
    rc = pl_reader_renew(reader, &txn);
    if (rc == 0)
        rc = pl_txn_get_identity(txn, &found);
    if (rc == PL_ENOTFOUND || (rc == 0 && !pl_bytes_equal(found, pl_bytes(identity, sizeof identity))))
        rc = pl_reason_set(r->why, PL_ECORRUPT, "%s is the store of another data directory or shard",
                           r->store_path);
    pl_reader_close(reader);
    return rc;
}

static int verify_pieces(struct recovery *r)
{
    struct pl_reader *reader;
    struct pl_txn *txn;
    int rc = pl_reader_open(r->done.store, &reader);

    if (rc != 0)
        return rc;
    rc = pl_reader_renew(reader, &txn);
    if (rc == 0)
        rc = pl_txn_verify_pieces(txn, r->why);
    pl_reader_close(reader);
    return rc;
}

/* The result has a view of `identity`. */
static struct pl_store_run_options run_options(const struct recovery *r, char identity[IDENTITY_BYTES])
{
    print_identity(r, identity);
    return (struct pl_store_run_options){ .disk = r->disk,
                                          .identity = pl_bytes(identity, IDENTITY_BYTES),
                                          .piece_bytes = r->options.piece_bytes,
                                          .may_be_compressed =
                                              (pl_datadir_features(r->dir) & PL_FEATURE_COMPRESSION) != 0,
                                          .may_have_pieces =
                                              (pl_datadir_features(r->dir) & PL_FEATURE_RUNS) != 0 };
}

static int open_runs(struct recovery *r)
{
    char identity[IDENTITY_BYTES] = { 0 };
    struct pl_store_run_options options = run_options(r, identity);
    int rc = pl_store_open_runs(r->done.store, &options, r->why);

    return rc == 0 && pl_datadir_is_copy(r->dir) ? verify_pieces(r) : rc;
}

static int open_store(struct recovery *r, const char *path)
{
    int rc = open_store_file(r, path, false, &r->done.store);

    if (rc == 0)
        rc = check_identity(r);
    if (rc == 0)
        rc = open_runs(r);
    if (rc == 0)
        rc = pl_checkpoint_open(r->disk, r->done.store, pl_datadir_facts(r->dir)->id, r->shard,
                                &r->done.checkpoint, r->why);
    return rc;
}

static int check_pinned(struct recovery *r)
{
    uint64_t txn_id = pl_checkpoint_txn_id(r->done.checkpoint);

    if (txn_id == r->facts.txn_id)
        return 0;
    return pl_reason_set(r->why, PL_ECORRUPT,
                         "%s opened at transaction %" PRIu64 ", not at the checkpoint's %" PRIu64,
                         r->store_path, txn_id, r->facts.txn_id);
}

/* ---- replay ---- */

/* Pass on every record after the checkpoint, once. The caller keeps the results in memory: the store is not changed. */
static int replay(struct recovery *r, pl_recovery_replay_fn body, void *arg)
{
    struct pl_journal_record record;
    struct pl_journal_cursor *cursor;
    int rc = pl_journal_cursor_open(r->done.journal, r->facts.replay_from, &cursor, r->why);

    if (rc == PL_ENOTFOUND)
        return pl_reason_set(r->why, PL_ECORRUPT,
                             "the journal %s no longer holds position %" PRIu64
                             ", from where the checkpoint must be continued",
                             r->journal_path, r->facts.replay_from);
    if (rc != 0)
        return rc;
    while ((rc = pl_journal_cursor_next(cursor, &record, r->why)) == 0) {
        if (record.kind != PL_JOURNAL_CHANGE)
            continue;
        rc = body(arg, r->done.store, &record);
        if (rc != 0)
            break;
        r->done.replayed_records++;
    }
    pl_journal_cursor_close(cursor);
    return rc == PL_ENOTFOUND ? 0 : rc == PL_ECLOSED ? PL_ECORRUPT : rc;
}

/* ---- the whole ---- */

static int open_rescued_copy(struct recovery *r)
{
    char identity[IDENTITY_BYTES] = { 0 }, *path = pl_disk_join(r->options.rescue->folder, "salvage.mdb");
    struct pl_store_run_options options = run_options(r, identity);
    struct pl_reason failure = { 0 };
    struct pl_store *copy = NULL;
    int rc;

    if (path == NULL)
        return PL_ENOMEM;
    rc = pl_store_open(path, &(struct pl_store_options){ .create = true }, &copy, &failure);
    if (rc == 0)
        rc = pl_rescue_copy(r->options.rescue, r->store_path, &r->facts, &options, copy, &failure);
    pl_store_close(copy);
    if (rc == 0)
        rc = open_store(r, path);
    else if (rc == PL_EFULL)
        pl_reason_set(r->why, rc,
                      "the disk is full: the backup's folder needs space for a temporary copy of %s",
                      r->store_path);
    else
        pl_reason_set(r->why, rc, "%s", pl_reason_text(&failure, rc));
    if (rc == 0)
        r->options.rescue->sources->copy = r->done.store;
    unlink(path);
    free(path);
    return rc;
}

static int open_checkpointed(struct recovery *r)
{
    int rc = restore(r);

    if (rc == 0)
        rc = verify_store(r);
    if (rc == 0)
        rc = open_store(r, r->store_path);
    return rc != 0 ? rc : check_pinned(r);
}

static int revive(struct recovery *r, pl_recovery_replay_fn body, void *arg)
{
    int rc = check_ownership(r);

    if (rc == 0)
        rc = r->options.rescue != NULL ? open_rescued_copy(r) : open_checkpointed(r);
    if (rc != 0)
        return rc;
    r->done.replay_from = r->facts.replay_from;
    pl_checkpoint_set_partial(r->done.checkpoint, r->facts.is_partial);
    return replay(r, body, arg);
}

/* ---- the rescue of a journal that cannot be cut ---- */

struct pl_scratch_disk {
    struct pl_disk_memory *memory;
    struct pl_disk writable, read_only;
};

enum { COPY_BATCH_BYTES = 1 << 20 };

static int write_gathered(struct pl_journal *journal, struct pl_reason *why)
{
    uint64_t end;
    int rc;

    if (!pl_journal_seal(journal, true, &end))
        return 0;
    rc = pl_journal_run_sync(journal, why);
    pl_journal_end_sync(journal, rc);
    return rc;
}

static int copy_record(void *arg, const struct pl_journal_record *record)
{
    const struct recovery *r = arg;
    struct pl_journal *copy = r->done.journal;
    int rc;

    if (record->position < r->facts.replay_from || record->kind == PL_JOURNAL_END)
        return 0;
    rc = pl_journal_append(copy, record, PL_JOURNAL_SHRINK, NULL, r->why);
    return rc != 0 || pl_journal_end(copy) - pl_journal_written(copy) < COPY_BATCH_BYTES
               ? rc
               : write_gathered(copy, r->why);
}

static int copy_sound_records(struct recovery *r)
{
    struct pl_journal_extent extent;
    int rc = pl_journal_verify(r->disk, r->journal_path, copy_record, r, &extent, r->why);

    r->facts.replay_from = pl_journal_start(r->done.journal);
    return rc == 0 || rc == PL_ECORRUPT ? write_gathered(r->done.journal, r->why) : rc;
}

/* Opens a copy in memory of the records between the checkpoint's position and the damage. */
static int open_sound_journal(struct recovery *r)
{
    struct pl_scratch_disk *scratch = r->done.scratch = calloc(1, sizeof *scratch);
    struct pl_journal_options options = r->options.journal;
    int rc = scratch == NULL ? PL_ENOMEM : pl_disk_memory_new(&scratch->memory, r->why);
    const char *path;

    if (rc != 0)
        return rc;
    path = pl_disk_memory_path(scratch->memory);
    scratch->writable = pl_disk_memory_functions(scratch->memory);
    scratch->read_only = pl_disk_read_only(&scratch->writable);
    options.disk = &scratch->writable;
    rc = pl_journal_create(path, &options, &r->done.journal, r->why);
    if (rc == 0)
        rc = copy_sound_records(r);
    pl_journal_close(r->done.journal);
    r->done.journal = NULL;
    options.disk = &scratch->read_only;
    return rc != 0 ? rc
                   : pl_journal_open(path, &options, r->options.visit, r->options.visit_arg, &r->done.journal,
                                     r->why);
}

static int open_any_journal(struct recovery *r)
{
    struct pl_checkpoint_facts newest;

    if (r->options.rescue == NULL || pl_salvage_would_tear(r->disk, r->journal_path, &newest, NULL) != 1)
        return open_journal(r);
    r->facts = newest;
    r->has_facts = true;
    return open_sound_journal(r);
}

/* ---- the interface ---- */

static int conclude_copy(struct recovery *r, int rc)
{
    struct pl_reason found;

    if (rc == 0)
        pl_datadir_mark_verified(r->dir);
    if (rc != PL_ECORRUPT)
        return rc;
    pl_reason_set(&found, rc, "%s", pl_reason_text(r->why, rc));
    return pl_reason_set(
        r->why, rc,
        "%s. This directory is a copy. If a server was running while it was made, use perilune backup "
        "instead, or stop the server and copy it again",
        found.text);
}

static char *with_ending(const char *path, const char *ending)
{
    char *text = malloc(strlen(path) + strlen(ending) + 1);

    if (text != NULL)
        sprintf(text, "%s%s", path, ending);
    return text;
}

static bool name_paths(struct recovery *r)
{
    r->journal_path = pl_datadir_journal_path(r->dir, r->shard);
    r->store_path = pl_datadir_store_path(r->dir, r->shard);
    r->fresh_path = with_ending(r->store_path, ".new");
    r->fresh_lock_path = with_ending(r->store_path, ".new-lock");
    return r->fresh_path != NULL && r->fresh_lock_path != NULL;
}

static void report(const struct recovery *r)
{
    if (r->done.created)
        pl_log(r->options.logger, PL_LOG_INFO, "a new shard was made", "shard=%" PRIu32 " store=%s", r->shard,
               r->store_path);
    else
        pl_log(r->options.logger, PL_LOG_INFO, "the shard was recovered",
               "shard=%" PRIu32 " checkpoint=%" PRIu64 " replayed=%" PRIu64, r->shard, r->facts.txn_id,
               r->done.replayed_records);
}

int pl_recovery_open(const struct pl_disk *disk, const struct pl_datadir *dir, uint32_t shard,
                     const struct pl_recovery_options *options, pl_recovery_replay_fn body, void *arg,
                     struct pl_recovered *out, struct pl_reason *why)
{
    struct recovery r = { .disk = disk, .dir = dir, .shard = shard, .options = *options, .why = why };
    int rc = name_paths(&r) ? 0 : PL_ENOMEM;

    r.options.journal.disk = disk;
    if (rc == 0)
        rc = pl_salvage_finish(disk, r.journal_path, why);
    if (rc == 0)
        rc = open_any_journal(&r);
    if (rc == 0)
        rc = r.has_facts ? revive(&r, body, arg) : create(&r);
    if (pl_datadir_is_copy(dir) && options->rescue == NULL)
        rc = conclude_copy(&r, rc);
    if (rc == 0)
        report(&r);
    free(r.fresh_path);
    free(r.fresh_lock_path);
    if (rc != 0) {
        pl_recovery_close(&r.done);
        return rc;
    }
    *out = r.done;
    return 0;
}

void pl_recovery_close(struct pl_recovered *recovered)
{
    pl_checkpoint_close(recovered->checkpoint);
    pl_journal_close(recovered->journal);
    if (recovered->store != NULL)
        pl_store_close(recovered->store);
    if (recovered->scratch != NULL)
        pl_disk_memory_free(recovered->scratch->memory);
    free(recovered->scratch);
    *recovered = (struct pl_recovered){ 0 };
}
