/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_EMBED_PERILUNE_H
#define PL_NODE_EMBED_PERILUNE_H

#include "engine/records/stream.h"
#include "model/errand.h"
#include "model/rows.h"
#include "node/node.h"
#include "node/procedure/runner.h"

/**
 * The whole engine inside another program: a node without threads and sockets, which works only while it is
 * called. A database belongs to one thread at a time. A call returns when its work is done: a write is then
 * durable (with PL_SYNC_ALWAYS), and the next read sees it.
 *
 *     pl_perilune_open(&options, &db, &why);
 *     call = pl_perilune_begin(db, PL_OP_GET);
 *     call->op.asked.table_name = pl_str("Messages"); ...
 *     rc = pl_perilune_run(call);              call->op.reply says the rest
 *     pl_perilune_end(call);
 *     pl_perilune_close(db);
 *
 * A host that unwinds by longjmp may do that between any two of these functions. The engine calls the host only
 * through `program` and `http`, which must return. Meanwhile the host may only begin and end calls, close tails, and
 * run calls if the program has `callbacks`.
 */
struct pl_perilune;

struct pl_perilune_options {
    struct pl_engine_settings settings; /* `path` says where; zeroes: the defaults. Copied */
    const struct pl_disk *disk;         /* NULL: the machine's own. Copied */
    const struct pl_logger *logger;     /* NULL: silent. Must outlive the database */
    const struct pl_logger
        *script_logger;         /* for the log lines and failures of the tables' functions; NULL: `logger` */
    bool in_memory;             /* then `path`, `sync` and `disk` are not used */
    bool has_given_clock;       /* see pl_perilune_set_time() */
    int64_t wall_ms;            /* the first time of that clock */
    struct pl_program *program; /* for pl_perilune_define(); may be NULL. Must outlive the database */
    const struct pl_http_sender *http; /* NULL: the network. Must outlive the database */
};

/** PL_ELOCKED when the directory is open already, here or in another process, which `why` names. */
int pl_perilune_open(const struct pl_perilune_options *options, struct pl_perilune **out,
                     struct pl_reason *why);

/**
 * Take a checkpoint and close. Calls that were begun may still be ended; pl_perilune_run() returns PL_ECLOSED
 * for them.
 */
void pl_perilune_close(struct pl_perilune *db);

/**
 * True in a forked child of the process that has opened the database. There the host may only end calls, and close
 * tails and the database, which touches no file and leaves its memory allocated. If the fork happens within a
 * function of the program, the engine finishes its call in the child too, but cannot write.
 */
bool pl_perilune_is_inherited(const struct pl_perilune *db);

/** With a given clock (given_clock.h): set it. Do this before each call. */
void pl_perilune_set_time(struct pl_perilune *db, int64_t wall_ms);

/** One request: an operation to fill in, and its result. Its memory is kept for the next one. */
struct pl_perilune_call {
    struct pl_operation op;
    struct pl_buf rows;            /* what QUERY, SCAN and BATCH_GET found: see model/rows.h */
    struct pl_perilune *db;        /* NULL: closed */
    struct pl_arena request_arena; /* of a CALL that waits */
    struct pl_perilune_call *next; /* of the database's list */
    struct pl_call_site site;      /* in a function transaction: set it before the call is run */
    bool running;                  /* the shard has it and has not given it back */
    bool ended;                    /* by the program, while it was running */
};

/** NULL: no memory. */
struct pl_perilune_call *pl_perilune_begin(struct pl_perilune *db, enum pl_operation_name name);

/**
 * Run the call and return the reply's `rc`. Everything in the reply is good until the call ends. PL_EUNSURE:
 * the write is in the journal, but there is no room to apply it; it takes effect when there is.
 */
int pl_perilune_run(struct pl_perilune_call *call);

/**
 * Run the first `count` children of the call, which are PUTs, in order. Each gets its own reply, and the call may be
 * run again. PL_EUNSURE: the replies must not be read. Not within a transaction.
 *
 * The writes are synced by pl_perilune_sync(), or before any other call can see them.
 */
int pl_perilune_run_children(struct pl_perilune_call *call, uint32_t count);
/** Also runs the triggers of those writes. PL_EUNSURE: the writes since the last success may be lost. */
int pl_perilune_sync(struct pl_perilune *db);

/** NULL is allowed. */
void pl_perilune_end(struct pl_perilune_call *call);

/**
 * Begin a function transaction (node/procedure/runner.h): until it ends, all calls of `db` belong to it. `conflicts`
 * counts earlier attempts. There must be no open transaction. PL_ENOMEM, PL_EIO.
 */
int pl_perilune_begin_transaction(struct pl_perilune *db, uint32_t conflicts);
/** The callbacks of the open transaction, or of the program's running function. NULL: there is none, or `db` is NULL. */
const struct pl_db_callbacks *pl_perilune_transaction(const struct pl_perilune *db);

/** Those of base/feature.h. `db` may be NULL. */
pl_feature_set pl_perilune_features(const struct pl_perilune *db);

/** For db:schedule in the program's own code. Good until the modules change. NULL: there are none. */
const struct pl_call_checker *pl_perilune_call_checker(const struct pl_perilune *db);
/**
 * Commit, or roll back if `rc`, the function's result, is an error. Returns the outcome, with its message in
 * `why`. After PL_ECONFLICT the function may run again. If a unique index has refused the commit, `*duplicate` becomes
 * pl_operation_duplicate(), which is good until the next commit.
 */
int pl_perilune_end_transaction(struct pl_perilune *db, int rc, struct pl_item *duplicate,
                                struct pl_reason *why);

/**
 * A table's stream, record by record. It begins at `from` ("oldest", "latest" or a position) and reads up to
 * the newest record; later calls read what was added since. Failures as pl_stream_reader_open().
 */
struct pl_perilune_tail;
int pl_perilune_tail_open(struct pl_perilune *db, struct pl_bytes table, struct pl_bytes from,
                          struct pl_perilune_tail **out, struct pl_reason *why);
/** A tail outlives its database, but then it can only be closed. NULL is allowed. */
void pl_perilune_tail_close(struct pl_perilune_tail *tail);

/** What TAIL shows of a record. Views are good until the next call with the tail. */
struct pl_perilune_record {
    enum pl_stream_event event;
    uint16_t partition;
    uint64_t sequence;
    int64_t at_ms;
    bool by_expiry, has_new, has_old, by_migration;
    struct pl_item keys, new, old; /* their bytes are contiguous, in this order */
};
/** PL_ENOTFOUND: no more for now. PL_ECLOSED; PL_EINUSE within the program's functions; PL_ETRIMMED, PL_ECORRUPT, PL_EIO, PL_ENOMEM. */
int pl_perilune_tail_next(struct pl_perilune_tail *tail, struct pl_perilune_record *out);

/** Append the position after the last record taken. PL_ECLOSED, PL_ENOMEM. */
int pl_perilune_tail_position(struct pl_perilune_tail *tail, struct pl_buf *out);

/** Load the scripts directory again. When the new modules are wrong, the old ones stay. */
int pl_perilune_reload(struct pl_perilune *db, struct pl_reason *why);

/** Append what a reload would change (node/reload_report.h), or fail as it would. Changes nothing. */
int pl_perilune_check_reload(struct pl_perilune *db, struct pl_buf *report, struct pl_reason *why);

/** Add a definition that the program has read (engine/script/program.h). When it is refused, the old ones stay. */
int pl_perilune_define(struct pl_perilune *db, struct pl_program_definition *definition,
                       struct pl_reason *why);

/** See pl_node_write_backup(). */
int pl_perilune_backup(struct pl_perilune *db, const char *path, struct pl_reason *why);

/**
 * Check all stored data against each other, as `perilune check` does. The result, a JSON object, is appended
 * to `report`.
 */
int pl_perilune_check(struct pl_perilune *db, struct pl_buf *report);

/**
 * Run the triggers that are due, for about 100 ms at most. A call that writes does this itself. So this is
 * for triggers that wait for a time, and for a program that only reads. Returns the time in ms until a
 * trigger will be due. 0: there is more to do now. UINT64_MAX: nothing until something is written.
 */
uint64_t pl_perilune_run_triggers(struct pl_perilune *db);

/**
 * Run triggers, jobs, expiry and interval syncs until nothing more is due, for about a minute at most. Returns as
 * pl_perilune_run_triggers(), for all of these.
 */
uint64_t pl_perilune_run_due(struct pl_perilune *db);

/** The figures of the database, or of one table when `table` is not empty: a JSON object, appended to `out`. */
void pl_perilune_stats(struct pl_perilune *db, struct pl_bytes table, struct pl_buf *out);

/** The identity that a server of this data directory would report. */
void pl_perilune_identity(struct pl_perilune *db, char out[PL_NODE_DATABASE_ID_LEN + 1]);

/** The newest tables, good until the next call. */
const struct pl_tables *pl_perilune_tables(struct pl_perilune *db);

/** Answer an errand of the program's own code (model/errand.h). */
void pl_perilune_run_errand(struct pl_perilune *db, struct pl_errand *errand);

/** A value from the file `script_settings`, valid until the database is closed. False if there is none. */
bool pl_perilune_setting(struct pl_perilune *db, struct pl_bytes name, struct pl_bytes *value);

#endif
