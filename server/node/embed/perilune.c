/* SPDX-License-Identifier: MIT */
#include "node/embed/perilune.h"

#include "base/machine.h"
#include "base/timed_wait.h"
#include "base/trusted_clock.h"
#include "engine/script/program.h"
#include "node/embed/blocking_call.h"
#include "node/embed/disk.h"
#include "node/embed/given_clock.h"
#include "node/embedded.h"
#include "node/internal.h"
#include "node/scripts.h"
#include "node/stream_reader.h"
#include "node/task/errands.h"
#include "storage/disk/disk_fork.h"
#include "storage/disk/disk_memory.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

enum { TRIGGERS_MS = 100 };  /* after a call that wrote something */
enum { DUE_MS_MAX = 60000 }; /* a job may be due again by the time it ends */
enum { TICKS_PER_SYNC_INTERVAL = 8 };
enum { SEGMENT_BYTES = 8 << 20 }; /* of the journal, which keeps about three while it is open */
/* The address space that the store takes at first. The program may need it for itself, or for many databases. */
enum { MAP_BYTES = 1 << 30, MAP_BYTES_UNDER_LIMIT = 1 << 20 };

struct pl_perilune {
    struct pl_node *node;
    struct pl_disk disk;
    struct pl_attachment *attachment;
    struct pl_perilune_call *calls; /* begun and not ended, or still running */
    struct pl_perilune_tail *tails;
    struct pl_perilune_call *spare; /* one that ended, with its memory */
    struct pl_runner runner;
    struct pl_db_callbacks transaction; /* zeroes: none is open */
    char duplicate[8192];               /* of the last commit: the longest keys and names take half of it */

    /*
     * The outcome of a reload or a check. It is kept here, because a call that finds no room continues in a
     * later one.
     */
    bool answered;
    int answer;
    struct pl_reason why;
    struct pl_buf report;

    struct pl_arena texts; /* of the settings, which the node uses until it is closed */

    struct pl_program *program;    /* NULL: none */
    struct pl_disk_memory *memory; /* NULL: the data is on a disk */
    struct pl_embed_disk writes;

    struct pl_clock clock;
    struct pl_given_clock given_clock;
    bool has_given_clock;
    uint64_t tick_every_ns; /* 0: there is no sync interval to keep */
    uint64_t next_tick_ns;
    int64_t expiry_period_ms;
    int64_t expired_ms; /* the wall clock when a call last deleted all expired items */
};

/* ---- opening and closing ---------------------------------------------------------------------------- */

/* Replace `*text`, which may be NULL, by a copy with `prefix` before it. */
static int keep_text(struct pl_perilune *db, const char *prefix, const char **text)
{
    size_t size;
    char *copy;

    if (*text == NULL)
        return 0;
    size = strlen(prefix) + strlen(*text) + 1;
    copy = pl_arena_alloc(&db->texts, size);
    if (copy == NULL)
        return PL_ENOMEM;
    snprintf(copy, size, "%s%s", prefix, *text);
    *text = copy;
    return 0;
}

/* A path is made absolute, because the program may change its working directory later. */
static int keep_path(struct pl_perilune *db, const char **path, struct pl_reason *why)
{
    char directory[PATH_MAX + 1] = "";

    if (*path != NULL && **path != '/' && **path != '\0') {
        if (getcwd(directory, PATH_MAX) == NULL)
            return pl_reason_set(why, PL_EIO, "%s: the working directory: %s", *path, strerror(errno));
        memcpy(directory + strlen(directory), "/", 2);
    }
    return keep_text(db, directory, path);
}

static int keep_settings(struct pl_perilune *db, struct pl_engine_settings *settings, struct pl_reason *why)
{
    const char **paths[] = { &settings->path, &settings->scripts, &settings->script_settings,
                             &settings->script_ca };
    int rc = keep_text(db, "", &settings->script_hosts);

    if (rc == 0)
        rc = keep_text(db, "", &settings->script_proxy);
    for (size_t i = 0; rc == 0 && i < sizeof paths / sizeof paths[0]; i++)
        rc = keep_path(db, paths[i], why);
    if (settings->sync.mode == PL_SYNC_INTERVAL)
        db->tick_every_ns = (uint64_t)settings->sync.interval_ms * 1000000 / TICKS_PER_SYNC_INTERVAL;
    return rc;
}

static int choose_disk(struct pl_perilune *db, const struct pl_perilune_options *options,
                       struct pl_engine_settings *settings, struct pl_disk *out, struct pl_reason *why)
{
    int rc = options->in_memory ? pl_disk_memory_new(&db->memory, why) : 0;

    if (db->memory != NULL) {
        *out = pl_disk_memory_functions(db->memory);
        settings->path = pl_disk_memory_path(db->memory);
        settings->sync = (struct pl_sync){ .mode = PL_SYNC_NEVER };
    } else if (options->disk != NULL) {
        *out = *options->disk;
    } else {
        *out = pl_embed_disk_functions(&db->writes);
    }
    db->writes.syncs_each_write = settings->sync.mode == PL_SYNC_ALWAYS;
    return rc != 0 ? rc : pl_disk_bind_to_process(out);
}

/* A job counts its runs from when it is first looked at, which must be before the program moves its clock. */
static void plan_jobs(struct pl_perilune *db)
{
    if (db->has_given_clock && db->transaction.run == NULL)
        pl_perilune_run_triggers(db);
}

static void free_db(struct pl_perilune *db)
{
    pl_disk_memory_free(db->memory);
    pl_buf_deinit(&db->report);
    pl_arena_deinit(&db->texts);
    free(db);
}

static int open_node(struct pl_perilune *db, const struct pl_perilune_options *options, struct pl_reason *why)
{
    uint64_t map_bytes = pl_machine_limits_address_space() ? MAP_BYTES_UNDER_LIMIT : MAP_BYTES;
    struct pl_node_options node = { .settings = options->settings,
                                    .journal_segment_bytes = SEGMENT_BYTES,
                                    .shrinks_journal = !options->in_memory,
                                    .reader_count = 1,
                                    .program = options->program,
                                    .http = options->http,
                                    .clock = db->clock,
                                    .clock_settle_ms = db->has_given_clock ? 0 : PL_CLOCK_SETTLE_MS,
                                    .random = pl_random_system(),
                                    .disk = &db->disk,
                                    .map_bytes = map_bytes,
                                    .logger = options->logger,
                                    .script_logger = options->script_logger };
    int rc = choose_disk(db, options, &node.settings, &db->disk, why);

    if (rc == 0)
        rc = keep_settings(db, &node.settings, why);
    if (rc == 0)
        rc = pl_node_open(&node, &db->node, why);
    if (db->memory != NULL)
        pl_disk_memory_hide(db->memory);
    if (rc == 0)
        db->expiry_period_ms = (int64_t)pl_node_expiry_period_ms(db->node);
    return rc != 0 ? rc : pl_node_attach(db->node, NULL, NULL, &db->attachment);
}

int pl_perilune_open(const struct pl_perilune_options *options, struct pl_perilune **out,
                     struct pl_reason *why)
{
    struct pl_perilune *db = calloc(1, sizeof *db);
    int rc;

    if (db == NULL)
        return PL_ENOMEM;
    db->program = options->program;
    db->has_given_clock = options->has_given_clock;
    db->clock =
        db->has_given_clock ? pl_given_clock_init(&db->given_clock, options->wall_ms) : pl_clock_system();
    rc = open_node(db, options, why);
    if (rc != 0) {
        pl_node_close(db->node);
        free_db(db);
        return rc;
    }
    if (db->program != NULL)
        db->program->clock = db->clock;
    plan_jobs(db);
    *out = db;
    return 0;
}

bool pl_perilune_is_inherited(const struct pl_perilune *db)
{
    return pl_disk_is_inherited(&db->disk);
}

void pl_perilune_set_time(struct pl_perilune *db, int64_t wall_ms)
{
    pl_given_clock_set(&db->given_clock, wall_ms);
}

static void free_call(struct pl_perilune_call *call)
{
    pl_operation_deinit(&call->op);
    pl_arena_deinit(&call->request_arena);
    pl_buf_deinit(&call->rows);
    free(call);
}

/* The node has forgotten the calls that were running. Their owner still has to end them. */
static void let_go(struct pl_perilune_call *call)
{
    call->db = NULL;
    call->next = NULL;
    call->running = false;
    if (call->ended)
        free_call(call);
}

static void end_tail(struct pl_perilune_tail *tail);

void pl_perilune_close(struct pl_perilune *db)
{
    struct pl_perilune_call *call, *next;

    if (db == NULL || pl_perilune_is_inherited(db))
        return;
    while (db->tails != NULL)
        end_tail(db->tails);
    pl_runner_deinit(&db->runner);
    pl_attachment_close(db->attachment);
    pl_node_close(db->node);
    for (call = db->calls; call != NULL; call = next) {
        next = call->next;
        let_go(call);
    }
    if (db->spare != NULL)
        free_call(db->spare);
    free_db(db);
}

/* ---- calls ------------------------------------------------------------------------------------------ */

struct pl_perilune_call *pl_perilune_begin(struct pl_perilune *db, enum pl_operation_name name)
{
    struct pl_perilune_call *call = db->spare;

    db->spare = NULL;
    if (call == NULL)
        call = calloc(1, sizeof *call);
    if (call == NULL)
        return NULL;
    call->op.name = name; /* all else is empty */
    call->db = db;
    call->running = call->ended = false;
    call->next = db->calls;
    db->calls = call;
    return call;
}

static void unlink_call(struct pl_perilune_call *call)
{
    struct pl_perilune_call **at = &call->db->calls;

    while (*at != call)
        at = &(*at)->next;
    *at = call->next;
}

/* Free children and large buffers at once, and keep the rest for the next call. */
static void keep_spare(struct pl_perilune *db, struct pl_perilune_call *call)
{
    enum { KEPT_BYTES_MAX = 256 << 10 };

    if (db->spare != NULL || call->rows.capacity > KEPT_BYTES_MAX ||
        pl_operation_buffer_bytes(&call->op) > KEPT_BYTES_MAX) {
        free_call(call);
        return;
    }
    pl_operation_reset(&call->op, PL_OP_GET);
    pl_buf_clear(&call->rows);
    db->spare = call;
}

void pl_perilune_end(struct pl_perilune_call *call)
{
    if (call == NULL)
        return;
    if (call->db == NULL) {
        free_call(call);
        return;
    }
    call->ended = true;
    if (call->running)
        return; /* finished() ends it, or the database's close */
    unlink_call(call);
    keep_spare(call->db, call);
}

static void finished(struct pl_operation *op)
{
    struct pl_perilune_call *call = op->owner;

    call->running = false;
    if (call->ended)
        pl_perilune_end(call);
}

static int keep_row(struct pl_operation *op, struct pl_item item)
{
    struct pl_operation *request = op->parent != NULL ? op->parent : op;
    struct pl_perilune_call *call = pl_container_of(request, struct pl_perilune_call, op);

    pl_rows_append(&call->rows, op, item);
    return pl_buf_status(&call->rows);
}

/* The bytes lie in the store's page, and a finalizer of the host may write while it reads the reply: copy them. */
static int own(struct pl_perilune_call *call, struct pl_item *item)
{
    struct pl_bytes copy = pl_arena_copy(&call->op.arena, item->bytes);

    if (copy.data == NULL)
        return pl_operation_fail(&call->op, PL_ENOMEM, NULL);
    item->bytes = copy;
    return 0;
}

static int take_reply(struct pl_perilune_call *call)
{
    struct pl_reply *reply = &call->op.reply;

    if (reply->has_item && own(call, &reply->item) != 0)
        return reply->rc;
    if (reply->has_last_key && own(call, &reply->last_key) != 0)
        return reply->rc;
    return reply->rc;
}

/*
 * Reads that follow one another share a snapshot. It ends before the shard does anything: it would hold up what
 * a checkpoint frees, and be out of date afterwards.
 */
static void end_snapshot(struct pl_perilune *db)
{
    pl_router_release_snapshot(pl_attachment_router(db->attachment));
}

/* A failure is final, so the sync stays owed and pl_perilune_sync() reports it. */
static void pay_sync(struct pl_perilune *db)
{
    if (!db->writes.owes_sync)
        return;
    end_snapshot(db);
    db->writes.owes_sync = pl_node_sync(db->node) != 0;
}

/* No thread syncs the last writes before a pause, so calls that write nothing must do it. */
static void keep_sync_interval(struct pl_perilune *db)
{
    uint64_t now_ns;

    pay_sync(db);
    if (db->tick_every_ns == 0 || db->transaction.run != NULL)
        return;
    now_ns = pl_clock_monotonic_ns(&db->clock);
    if (now_ns < db->next_tick_ns)
        return;
    db->next_tick_ns = now_ns + db->tick_every_ns;
    end_snapshot(db);
    pl_attachment_tick(db->attachment);
}

/* No thread deletes expired items, so a call does it if they may have waited longer than they would on a server. */
static void delete_expired(struct pl_perilune *db)
{
    int64_t now_ms = pl_clock_wall_ms(&db->clock);

    if (db->transaction.run != NULL || llabs(now_ms - db->expired_ms) < db->expiry_period_ms)
        return;
    db->expired_ms = now_ms;
    end_snapshot(db);
    pl_node_store_clock_step(db->node);
    pl_node_delete_expired(db->node);
}

static bool is_in_program(const struct pl_perilune *db)
{
    return db->program != NULL && db->program->depth > 0;
}

static int change_program(struct pl_perilune *db, struct pl_program_definition *added,
                          struct pl_bytes removed, struct pl_reason *why);

/* No table can be dropped while a loaded script defines it. */
static int forget_definition(struct pl_perilune *db, struct pl_operation *drop)
{
    const struct pl_table *table =
        db->program == NULL ? NULL : pl_program_table(db->program, drop->asked.table_name);

    if (table == NULL || table->is_attached)
        return 0;
    if (table->deletion_protection)
        return pl_operation_refuse(drop, PL_EINVALID,
                                   "the table is protected against deletion: define it without "
                                   "deletion_protection first");
    return change_program(db, NULL, drop->asked.table_name, pl_operation_why(drop));
}

static int run_once(struct pl_perilune_call *call)
{
    struct pl_operation *op = &call->op;
    struct pl_perilune *db = call->db;
    bool writes = pl_operation_kind(op->name) != PL_OPERATION_READ;
    int rc;

    if (db == NULL)
        return pl_operation_refuse(op, PL_ECLOSED, "the database is closed");
    op->row = keep_row;
    if (is_in_program(db))
        return db->program->callbacks->run(db->program->callbacks->state, op, call->site);
    keep_sync_interval(db);
    delete_expired(db);
    if (writes || op->name == PL_OP_TRANSACT_GET)
        end_snapshot(db);
    if (db->transaction.run != NULL)
        return db->transaction.run(db->transaction.state, op, call->site);
    rc = op->name == PL_OP_DROP ? forget_definition(db, op) : 0;
    if (rc != 0)
        return pl_operation_fail(op, rc, NULL);
    op->done = finished;
    op->owner = call;
    call->running = true;
    if (pl_router_run(pl_attachment_router(db->attachment), op))
        call->running = false;
    else
        pl_attachment_flush(db->attachment);
    if (call->running)
        return PL_EUNSURE; /* the shard still owns the reply */
    rc = take_reply(call);
    if (writes)
        pl_perilune_run_triggers(db);
    return rc;
}

static void do_timed_work(struct pl_perilune *db)
{
    keep_sync_interval(db);
    delete_expired(db);
    pl_perilune_run_triggers(db);
}

int pl_perilune_run(struct pl_perilune_call *call)
{
    struct pl_perilune *db = call->db;
    int rc;

    if (pl_call_wait_ms(&call->op) == 0 || db == NULL)
        return run_once(call);
    if (pl_perilune_transaction(db) != NULL)
        return pl_db_refuse_waiting_call(&call->op);
    pl_node_set_wait(db->node, pl_call_wait_ms(&call->op));
    rc = pl_blocking_call_run(&(struct pl_blocking_call){ call, db->attachment, db->clock,
                                                          db->has_given_clock, run_once, do_timed_work });
    pl_node_set_wait(db->node, 0);
    return rc;
}

static void child_finished(struct pl_operation *child)
{
    struct pl_perilune_call *call = child->owner;

    if (--call->op.pending == 0)
        finished(&call->op);
}

int pl_perilune_run_children(struct pl_perilune_call *call, uint32_t count)
{
    struct pl_perilune *db = call->db;

    end_snapshot(db);
    call->op.owner = call;
    for (uint32_t i = 0; i < count; i++) {
        struct pl_operation *child = &call->op.children[i];

        child->owner = call;
        child->done = child_finished;
        if (!pl_router_run(pl_attachment_router(db->attachment), child))
            call->op.pending++;
        else if (child->reply.rc != 0)
            break; /* the later ones are not run, and their replies stay empty */
    }
    call->running = call->op.pending > 0;
    db->writes.owes_sync = db->writes.syncs_each_write;
    pl_node_flush_unsynced(db->attachment);
    return call->running ? PL_EUNSURE : 0;
}

int pl_perilune_sync(struct pl_perilune *db)
{
    pay_sync(db);
    if (db->writes.owes_sync)
        return PL_EUNSURE;
    pl_perilune_run_triggers(db);
    return 0;
}

/* ---- function transactions -------------------------------------------------------------------------- */

int pl_perilune_begin_transaction(struct pl_perilune *db, uint32_t conflicts)
{
    int rc = pl_node_executor(db->node, &db->runner.executor);

    delete_expired(db);
    end_snapshot(db);
    if (rc == 0)
        db->transaction = pl_runner_begin(&db->runner, &(struct pl_runner_options){ .conflicts = conflicts });
    return rc;
}

const struct pl_db_callbacks *pl_perilune_transaction(const struct pl_perilune *db)
{
    if (db != NULL && is_in_program(db))
        return db->program->callbacks;
    return db != NULL && db->transaction.run != NULL ? &db->transaction : NULL;
}

const struct pl_call_checker *pl_perilune_call_checker(const struct pl_perilune *db)
{
    return db == NULL ? NULL : pl_node_call_checker(db->node);
}

pl_feature_set pl_perilune_features(const struct pl_perilune *db)
{
    return db == NULL ? 0 : pl_node_features(db->node);
}

static struct pl_item keep_duplicate(struct pl_perilune *db, struct pl_item duplicate)
{
    if (duplicate.bytes.len > sizeof db->duplicate)
        return (struct pl_item){ 0 };
    duplicate.bytes.data = memcpy(db->duplicate, duplicate.bytes.data, duplicate.bytes.len);
    return duplicate;
}

int pl_perilune_end_transaction(struct pl_perilune *db, int rc, struct pl_item *duplicate,
                                struct pl_reason *why)
{
    struct pl_operation commit;

    db->transaction = (struct pl_db_callbacks){ 0 };
    rc = pl_runner_outcome(&db->runner, rc, why);
    if (rc != 0)
        return pl_runner_rollback(&db->runner, rc, why);
    pl_operation_init(&commit, PL_OP_COMMIT);
    rc = pl_runner_commit(&db->runner, &commit, why);
    if (pl_operation_duplicate(&commit) != NULL)
        *duplicate = keep_duplicate(db, *pl_operation_duplicate(&commit));
    pl_operation_deinit(&commit);
    pl_perilune_run_triggers(db);
    return rc;
}

/* ---- tails ------------------------------------------------------------------------------------------ */

struct pl_perilune_tail {
    struct pl_perilune *db; /* NULL: closed */
    struct pl_perilune_tail *next;
    struct pl_stream_reader *reader;
    /* Records that were read, some at a time: each a struct pl_perilune_record and the bytes of its items. */
    struct pl_buf batch;
    size_t taken_bytes;
};

int pl_perilune_tail_open(struct pl_perilune *db, struct pl_bytes table, struct pl_bytes from,
                          struct pl_perilune_tail **out, struct pl_reason *why)
{
    struct pl_stream_reader_options options = { .table_name = table, .from = from };
    struct pl_perilune_tail *tail = calloc(1, sizeof *tail);
    int rc;

    if (tail == NULL)
        return PL_ENOMEM;
    rc = pl_stream_reader_open(db->attachment, &options, &tail->reader, why);
    if (rc != 0) {
        free(tail);
        return rc;
    }
    tail->db = db;
    tail->next = db->tails;
    db->tails = tail;
    *out = tail;
    return 0;
}

static void end_tail(struct pl_perilune_tail *tail)
{
    struct pl_perilune_tail **at = &tail->db->tails;

    while (*at != tail)
        at = &(*at)->next;
    *at = tail->next;
    if (!pl_perilune_is_inherited(tail->db))
        pl_stream_reader_close(tail->reader);
    tail->db = NULL;
}

void pl_perilune_tail_close(struct pl_perilune_tail *tail)
{
    if (tail == NULL)
        return;
    if (tail->db != NULL)
        end_tail(tail);
    pl_buf_deinit(&tail->batch);
    free(tail);
}

static int keep_record(void *state, const struct pl_stream_record *record, struct pl_item keys)
{
    struct pl_perilune_tail *tail = state;
    struct pl_perilune_record kept = { .event = record->event,
                                       .partition = record->partition,
                                       .sequence = record->sequence,
                                       .at_ms = record->at_ms,
                                       .by_expiry = record->actor == PL_ACTOR_EXPIRY,
                                       .by_migration = pl_actor_is_migration(record->actor),
                                       .has_new = record->has_new,
                                       .has_old = record->has_old,
                                       .keys = keys,
                                       .new = record->new,
                                       .old = record->old };

    size_t before = tail->batch.len;

    pl_buf_append(&tail->batch, &kept, sizeof kept);
    pl_buf_append_bytes(&tail->batch, kept.keys.bytes);
    pl_buf_append_bytes(&tail->batch, kept.new.bytes);
    pl_buf_append_bytes(&tail->batch, kept.old.bytes);
    if (pl_buf_status(&tail->batch) == 0)
        return 0;
    tail->batch.len = before; /* this one comes again */
    tail->batch.failed = false;
    return PL_ENOMEM;
}

static struct pl_bytes step_over(struct pl_bytes *rest, size_t len)
{
    struct pl_bytes bytes = pl_bytes(rest->data, len);

    rest->data += len;
    rest->len -= len;
    return bytes;
}

/* The record at the front of the batch's rest. Its items' views point to where their bytes are now. */
static struct pl_perilune_record take_record(struct pl_bytes *rest)
{
    struct pl_perilune_record record;

    memcpy(&record, step_over(rest, sizeof record).data, sizeof record);
    record.keys.bytes = step_over(rest, record.keys.bytes.len);
    record.new.bytes = step_over(rest, record.new.bytes.len);
    record.old.bytes = step_over(rest, record.old.bytes.len);
    return record;
}

static struct pl_bytes rest_of(const struct pl_perilune_tail *tail)
{
    return pl_bytes(tail->batch.data + tail->taken_bytes, tail->batch.len - tail->taken_bytes);
}

static int read_batch(struct pl_perilune_tail *tail)
{
    struct pl_stream_reader_progress progress = { .more = true };
    int rc = 0;

    pl_buf_clear(&tail->batch);
    tail->taken_bytes = 0;
    while (rc == 0 && progress.more && tail->batch.len == 0)
        rc = pl_stream_reader_read(tail->reader, keep_record, tail, &progress);
    /* The records that were read before the failure come first. */
    return tail->batch.len > 0 ? 0 : rc;
}

int pl_perilune_tail_next(struct pl_perilune_tail *tail, struct pl_perilune_record *out)
{
    struct pl_bytes rest;
    int rc = 0;

    if (tail->db == NULL)
        return PL_ECLOSED;
    if (is_in_program(tail->db))
        return PL_EINUSE;
    keep_sync_interval(tail->db);
    if (tail->taken_bytes == tail->batch.len)
        rc = read_batch(tail);
    if (rc != 0)
        return rc;
    if (tail->batch.len == 0)
        return PL_ENOTFOUND;
    rest = rest_of(tail);
    *out = take_record(&rest);
    tail->taken_bytes = tail->batch.len - rest.len;
    return 0;
}

/* Records that were read but not taken will be read again, so that the position is exact. */
static void give_back_rest(struct pl_perilune_tail *tail)
{
    struct pl_bytes rest = rest_of(tail);

    while (rest.len > 0) {
        struct pl_perilune_record record = take_record(&rest);

        pl_stream_reader_give_back(tail->reader, record.partition, record.sequence);
    }
    pl_buf_clear(&tail->batch);
    tail->taken_bytes = 0;
}

int pl_perilune_tail_position(struct pl_perilune_tail *tail, struct pl_buf *out)
{
    if (tail->db == NULL)
        return PL_ECLOSED;
    give_back_rest(tail);
    pl_stream_reader_position(tail->reader, out);
    return pl_buf_status(out);
}

/* ---- other calls ------------------------------------------------------------------------------------ */

static void take_report(void *state, int rc, struct pl_bytes report)
{
    struct pl_perilune *db = state;

    db->answered = true;
    db->answer = rc;
    pl_buf_clear(&db->report);
    pl_buf_append_bytes(&db->report, report);
}

static void take_answer(void *state, int rc, const struct pl_reason *why, struct pl_bytes report)
{
    struct pl_perilune *db = state;

    take_report(db, rc, report);
    pl_reason_set(&db->why, rc, "%s", pl_reason_text(why, rc));
}

/* `rc` is the result of starting the reload. */
static int outcome_of_reload(struct pl_perilune *db, int rc, struct pl_reason *why)
{
    if (rc != 0)
        return rc;
    if (!db->answered)
        return pl_reason_set(why, PL_EUNSURE, "the disk has no room to change the tables");
    if (db->answer != 0)
        pl_reason_set(why, db->answer, "%s", pl_reason_text(&db->why, db->answer));
    return db->answer;
}

int pl_perilune_reload(struct pl_perilune *db, struct pl_reason *why)
{
    int rc;

    end_snapshot(db);
    db->answered = false;
    rc = outcome_of_reload(db, pl_node_reload(db->attachment, pl_bytes(NULL, 0), take_answer, db), why);
    plan_jobs(db);
    return rc;
}

static int change_program(struct pl_perilune *db, struct pl_program_definition *added,
                          struct pl_bytes removed, struct pl_reason *why)
{
    bool has_switched = false;
    int rc = pl_program_stage(db->program, added, removed);

    end_snapshot(db);
    db->answered = false;
    if (rc == 0)
        rc = pl_node_apply_program(db->attachment, take_answer, db, &has_switched, why);
    pl_program_settle(db->program, has_switched);
    return outcome_of_reload(db, rc, why);
}

int pl_perilune_define(struct pl_perilune *db, struct pl_program_definition *definition,
                       struct pl_reason *why)
{
    const struct pl_table *plain = definition->has_table_functions ? NULL : definition->module.table;
    int rc = change_program(db, definition, pl_str(""), why); /* frees a definition that has no parts */

    /* A table without functions is an ordinary one from now on, which ALTER may change. */
    if (rc == 0 && plain != NULL)
        rc = change_program(db, NULL, plain->name, why);
    if (rc == 0)
        pl_perilune_run_triggers(db);
    return rc;
}

int pl_perilune_backup(struct pl_perilune *db, const char *path, struct pl_reason *why)
{
    end_snapshot(db);
    return pl_node_write_backup(db->node, path, why);
}

static int append_report(const struct pl_perilune *db, struct pl_buf *out)
{
    pl_buf_append_bytes(out, pl_buf_view(&db->report));
    return pl_buf_status(&db->report) != 0 ? PL_ENOMEM : pl_buf_status(out);
}

int pl_perilune_check(struct pl_perilune *db, struct pl_buf *report)
{
    int rc;

    end_snapshot(db);
    db->answered = false;
    rc = pl_node_check(db->attachment, take_report, db);
    if (rc == 0)
        rc = db->answered ? db->answer : PL_EUNSURE;
    return rc != 0 ? rc : append_report(db, report);
}

int pl_perilune_check_reload(struct pl_perilune *db, struct pl_buf *report, struct pl_reason *why)
{
    int rc;

    end_snapshot(db);
    db->answered = false;
    rc = outcome_of_reload(
        db, pl_node_check_reload(db->attachment, pl_bytes(NULL, 0), pl_bytes(NULL, 0), take_answer, db), why);
    return rc != 0 ? rc : append_report(db, report);
}

uint64_t pl_perilune_run_triggers(struct pl_perilune *db)
{
    keep_sync_interval(db);
    end_snapshot(db);
    return pl_node_run_triggers(db->node, TRIGGERS_MS);
}

uint64_t pl_perilune_run_due(struct pl_perilune *db)
{
    uint64_t start_ns = pl_clock_monotonic_ns(&db->clock), triggers_ms, timed_ms;

    pay_sync(db);
    do {
        bool has_written;

        end_snapshot(db);
        has_written = pl_node_run_timed_work(db->node);
        triggers_ms = pl_node_run_triggers(db->node, TRIGGERS_MS);
        timed_ms = triggers_ms > 0 && !has_written ? pl_node_timed_work_ms(db->node) : 0;
        if (timed_ms > 0)
            return triggers_ms < timed_ms ? triggers_ms : timed_ms;
    } while (!pl_timed_wait_passed(pl_clock_monotonic_ns(&db->clock), start_ns, DUE_MS_MAX));
    return 0;
}

void pl_perilune_stats(struct pl_perilune *db, struct pl_bytes table, struct pl_buf *out)
{
    keep_sync_interval(db);
    pl_node_stats(db->attachment, table, out);
}

void pl_perilune_identity(struct pl_perilune *db, char out[PL_NODE_DATABASE_ID_LEN + 1])
{
    pl_node_database_id(db->node, out);
}

bool pl_perilune_setting(struct pl_perilune *db, struct pl_bytes name, struct pl_bytes *value)
{
    return pl_node_script_setting(db->node, name, value);
}

const struct pl_tables *pl_perilune_tables(struct pl_perilune *db)
{
    const struct pl_db_callbacks *transaction = pl_perilune_transaction(db);

    return transaction != NULL ? transaction->tables(transaction->state)
                               : pl_router_tables(pl_attachment_router(db->attachment));
}

void pl_perilune_run_errand(struct pl_perilune *db, struct pl_errand *errand)
{
    pl_errands_run(db->node->errands, errand, NULL, NULL);
}
