/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_OPERATION_H
#define PL_MODEL_OPERATION_H

#include "base/feature.h"
#include "model/capacity.h"
#include "model/expr/expr.h"
#include "model/item.h"
#include "model/key.h"
#include "model/legacy.h"
#include "model/table.h"

/**
 * Every request for the data, whichever protocol it came by.
 *
 * X(name, kind)
 */
#define PL_OPERATION_MAP(X)                                                                                  \
    X(PUT, WRITE)                                                                                            \
    X(GET, READ)                                                                                             \
    X(UPDATE, WRITE)                                                                                         \
    X(DELETE, WRITE)                                                                                         \
    X(QUERY, READ)                                                                                           \
    X(SCAN, READ)                                                                                            \
    X(SEARCH, READ) /* of a vector or text index */                                                          \
    X(BATCH_GET, READ)                                                                                       \
    X(BATCH_WRITE, WRITE)                                                                                    \
    X(TRANSACT_GET, READ)                                                                                    \
    X(TRANSACT_WRITE, WRITE)                                                                                 \
    X(CONDITION_CHECK, WRITE) /* of a TRANSACT_WRITE: changes nothing */                                     \
    X(UPDATE_PROGRESS, WRITE) /* by the server itself: see engine/records/progress.h */                      \
    X(CALL, WRITE)            /* of a procedure. Once that has run, the shard treats it as a COMMIT */       \
    X(COMMIT, WRITE)          /* by the server itself: see engine/execute/commit.h */                        \
    X(DRY_RUN, READ)          /* by the server itself: see engine/execute/commit.h */                        \
    X(DEAD_LETTERS, READ)                                                                                    \
    X(REPLAY_DEAD_LETTERS, WRITE)                                                                            \
    X(PURGE_DEAD_LETTERS, WRITE)                                                                             \
    X(RUN_JOB, WRITE)                                                                                        \
    X(UPDATE_JOB, WRITE) /* by the server itself: see engine/records/job_record.h */                         \
    X(RECORDS, READ)     /* of one partition of a table's stream */                                          \
    X(TABLES, READ)                                                                                          \
    X(DESCRIBE, READ)                                                                                        \
    X(CREATE, SCHEMA)                                                                                        \
    X(ALTER, SCHEMA)                                                                                         \
    X(DROP, SCHEMA)                                                                                          \
    X(REGION_READ, READ) /* these three by the server itself: see region_request.h */                        \
    X(REGION_WRITE, WRITE)                                                                                   \
    X(REGION_ALTER, SCHEMA)                                                                                  \
    X(BACKUPS, READ) /* these two: see recovery.h */                                                         \
    X(RECOVER, SCHEMA)                                                                                       \
    X(LOCATE_TOKEN, WRITE) /* by the server itself: see token_home.h */                                      \
    X(UPGRADE, SCHEMA)     /* enables the newest feature: see base/feature.h */

enum pl_operation_name {
#define PL_OPERATION_NAME(name, kind) PL_OP_##name,
    PL_OPERATION_MAP(PL_OPERATION_NAME)
#undef PL_OPERATION_NAME
        PL_OP_COUNT
};

enum pl_operation_kind { PL_OPERATION_READ, PL_OPERATION_WRITE, PL_OPERATION_SCHEMA };

enum pl_operation_kind pl_operation_kind(enum pl_operation_name name);

enum pl_return_values {
    PL_RETURN_NONE,
    PL_RETURN_ALL_OLD,
    PL_RETURN_UPDATED_OLD,
    PL_RETURN_ALL_NEW,
    PL_RETURN_UPDATED_NEW,
};

/** On whose behalf. The stream's records show it: a deletion by the service is marked as its own. */
enum pl_actor {
    PL_ACTOR_CLIENT,
    PL_ACTOR_TRIGGER,
    PL_ACTOR_EXPIRY,
    PL_ACTOR_RAW, /* a client's write that skips before_write and triggers; needs PL_FEATURE_RAW_WRITES */
    PL_ACTOR_MIGRATION,     /* no request has it */
    PL_ACTOR_RAW_MIGRATION, /* skips what PL_ACTOR_RAW skips */

    /* A procedure that a client or a task has called. They are never stored. */
    PL_ACTOR_CLIENT_PROCEDURE = 16,
    PL_ACTOR_TRIGGER_PROCEDURE,
};

static inline bool pl_actor_is_raw(enum pl_actor actor)
{
    return actor == PL_ACTOR_RAW || actor == PL_ACTOR_RAW_MIGRATION;
}

static inline bool pl_actor_is_migration(enum pl_actor actor)
{
    return actor == PL_ACTOR_MIGRATION || actor == PL_ACTOR_RAW_MIGRATION;
}

/** "client", "trigger", "expiry", "migration". */
const char *pl_actor_name(enum pl_actor actor);

static inline enum pl_actor pl_actor_in_procedure(enum pl_actor caller)
{
    return caller == PL_ACTOR_TRIGGER ? PL_ACTOR_TRIGGER_PROCEDURE : PL_ACTOR_CLIENT_PROCEDURE;
}

static inline bool pl_actor_is_procedure(enum pl_actor actor)
{
    return actor >= PL_ACTOR_CLIENT_PROCEDURE;
}

/** The actor as records have it, where a procedure's write counts as its caller's. */
static inline enum pl_actor pl_actor_stored(enum pl_actor actor)
{
    if (!pl_actor_is_procedure(actor))
        return actor;
    return actor == PL_ACTOR_TRIGGER_PROCEDURE ? PL_ACTOR_TRIGGER : PL_ACTOR_CLIENT;
}

enum pl_select {
    PL_SELECT_DEFAULT,
    PL_SELECT_ALL,
    PL_SELECT_ALL_PROJECTED,
    PL_SELECT_SPECIFIC,
    PL_SELECT_COUNT
};

/** How a read uses the claims of a unique global index: see engine/execute/lookup.h. The numbers are sent between nodes. */
enum pl_claim_use {
    PL_CLAIMS_UNUSED,
    PL_CLAIMS_LOOKUP,     /* GET: the item that has a value. It takes the next two steps */
    PL_CLAIMS_FIND_OWNER, /* GET: the key of that item */
    PL_CLAIMS_READ_OWNER, /* GET: the item with the key `walk.start_key`, if it has the value */
    PL_CLAIMS_DUPLICATES, /* SCAN, QUERY: only the entries whose value is shared */
};

struct pl_operation;

enum { PL_RUN_EPOCH_BYTES = 4 };

/**
 * Where RECORDS begins. All but AFTER give no record: they only return a position. LAST is the partition's
 * last record, even if it was trimmed, and 0 when it never had one. NEWEST is behind the records of all
 * streams.
 */
enum pl_records_from { PL_RECORDS_OLDEST, PL_RECORDS_LAST, PL_RECORDS_NEWEST, PL_RECORDS_AFTER };

/** The line of a Lua file that made a request, for error messages. */
struct pl_call_site {
    struct pl_bytes file;
    uint32_t line; /* 0: unknown */
};

/** What a Lua loop over a query or scan keeps from one page to the next, for node/procedure/read_ahead.h. Begins as zeroes. */
struct pl_iteration {
    uint64_t run_seed;    /* identifies the run of the function that the other fields belong to */
    uint32_t write_count; /* how many writes the function had made when the loop began */
    uint32_t ahead_items; /* of the newest page, which do not count against the limit yet */
    uint64_t ahead_bytes;
    uint64_t scanned; /* by all pages so far */
};

/**
 * What is asked, as a codec has read it. A field is zero for the operations that do not use it.
 */
struct pl_asked {
    struct pl_bytes table_name;
    struct pl_item
        item; /* PUT: the item; GET, UPDATE, DELETE, CONDITION_CHECK: the key; CALL: the arguments */

    /* Expressions, where they are text, and the names and values that they use. */
    struct pl_expr_params params;
    struct pl_bytes condition_text;
    union {
        struct pl_bytes update_text;
        struct pl_bytes lua_source; /* CALL: see pl_operation_is_eval() */
    };
    union {
        struct pl_bytes projection_text;
        struct pl_bytes answer_form; /* TRANSACT_WRITE: see pl_transaction_digest(). Older nodes ignore it */
    };
    struct pl_bytes key_condition_text; /* QUERY */
    struct pl_bytes filter_text;        /* QUERY, SCAN, SEARCH */

    /* Writes of one item. */
    struct pl_bytes condition_name; /* a Lua condition of the table (IF @name args); empty: none */
    union {
        struct pl_value *condition_args; /* its arguments; NULL: none */
        struct pl_value
            *vector; /* SEARCH: what is searched for. It also uses `walk.index_name` and `walk.limit` */
    };
    struct pl_asked_text *text; /* SEARCH of a text index, instead of `vector`: see text/request.h */
    enum pl_return_values returns;
    bool return_old_on_failure; /* ReturnValuesOnConditionCheckFailure: ALL_OLD */
    bool failure_costs_old;     /* PartiQL: a failed write is charged by the stored item alone */
    enum pl_actor actor;
    uint8_t cascade_depth; /* PL_ACTOR_TRIGGER: one more than that of the record it handles */

    /* Reads. A deferrable GET may wait for others like it up to the end of the turn: see pl_router_run(). */
    bool consistent;
    bool
        is_fill; /* for a cache: it reads the newest state, global indexes too, at the price of an eventual read */
    bool deferrable;
    union {
        bool unvalidated; /* in a function transaction: the read does not join the read set */
        bool is_forced;   /* REPLAY_DEAD_LETTERS: overtaken ones too, as 0.6.0 always does */
        bool
            shows_duplicate; /* PUT, UPDATE, CALL: the sender wants `reply.duplicate`. Older nodes ignore it */
    };
    /* Reads that are sent to another group. The first two apply to consistent reads in any case. */
    bool needs_leader;    /* only the leader may answer, after a confirmation by a majority */
    bool waits_for_locks; /* on its item or partition key; this implies `needs_leader` */
    bool is_free;         /* it is neither throttled nor charged */
    bool wants_metrics;   /* DESCRIBE: `reply.text` gets those of its run (node/router/metrics_sum.h) */

    enum pl_capacity_report report;

    /*
     * In a ring with several groups: the partitions that a read is sent for, from `first` on. A SCAN or DESCRIBE covers only
     * these. `epochs` has a little-endian u32 for each, and a replica that owns one in an older epoch refuses the read.
     */
    struct pl_asked_run {
        struct pl_bytes
            epochs; /* empty: the operation is not routed, and the group must own all that it needs */
        uint16_t first;
    } run;

    /* Operations with pages: QUERY, SCAN, DEAD_LETTERS, RECORDS. */
    struct pl_asked_walk {
        struct pl_bytes index_name; /* empty: the table itself. DEAD_LETTERS: the trigger's name */
        /* In the older form without expressions, key conditions are only gathered, because they need the schema. */
        const struct pl_legacy_condition *key_conditions;
        uint32_t key_condition_count;
        bool legacy;          /* sentences name QueryFilter */
        bool of_statement;    /* PartiQL: the filter of a QUERY may speak of keys */
        bool filters_entries; /* of an index: what it does not hold is a missing attribute to the filter */
        bool looks_ahead;     /* QUERY: a full page has a last key only if another row follows */
        bool descending;
        bool has_segment;
        bool has_start_key;
        uint8_t claims; /* enum pl_claim_use */
        struct pl_item start_key;
        uint32_t segment, segment_count;
        uint32_t page_bytes; /* that earlier reads have put on the same page */
        uint32_t
            read_bytes; /* 1 + what other groups have read for the same SCAN, and charged; 0: it begins here */
        uint32_t limit; /* 0: none */
        enum pl_select select;
    } walk;

    /* CALL. A TRANSACT_WRITE and a LOCATE_TOKEN have only the deadline. */
    struct pl_asked_call {
        uint64_t deadline_ms; /* see attempt_deadline.h */
        uint32_t wait_ms;     /* for how long the procedure may use db:wait(): see call_wait.h */
        uint32_t target;      /* of a live read: 1 + the partition to which it was redirected, or 0 */
        struct pl_bytes seen; /* of a live read: the version that its client has; empty: none */
        bool is_live;         /* see live_read.h */
        /* Interrupt it in a group that lacks its key, so that the sender can choose a better one. */
        bool allows_redirect;
    } call;

    /* Of one operation each. */
    union {
        struct {
            /* GET, QUERY of a function transaction on another node: the seed for `reply.reads`. 0: none is wanted. */
            uint64_t read_seed;
            /* QUERY, SCAN: the caller follows `last_key` by itself, so the page may be shortened. Not sent. May be NULL. */
            struct pl_iteration *iteration;
        };
        /* CREATE: JSON text in the form of table.h. ALTER: a patch of it. */
        struct pl_bytes definition;
        /* DEAD_LETTERS: where to begin. REPLAY_, PURGE_DEAD_LETTERS: which one. Empty: all. */
        struct pl_bytes dead_letter;
        /* RECOVER */
        const struct pl_recovery_request *recovery;
        /* RUN_JOB: its name, and whether the request ends the current run instead of starting one. */
        struct {
            struct pl_bytes job;
            bool stops_job;
        };
        /* UPDATE_JOB */
        const struct pl_job_update *job_update;
        /* UPDATE_PROGRESS */
        struct pl_progress_update *progress_update;
        /* TRANSACT_WRITE: ClientRequestToken (data NULL: none), and for the digest the PartiQL of its children. */
        struct {
            struct pl_bytes token;
            union {
                struct pl_bytes statements;
                struct pl_bytes procedure; /* CALL, which may have a token too: the name */
            };
            struct pl_token_home *token_home; /* see token_home.h. May be NULL, except in a LOCATE_TOKEN */
            const struct pl_caller *caller;   /* of a CALL: see caller.h. May be NULL */
        };
        /* A write in the buffer of a function transaction. */
        struct pl_call_site site;
        /* RECORDS: of a partition of the stream `id` of the table; `after` is a position, for PL_RECORDS_AFTER. */
        struct {
            uint32_t id;
            uint16_t partition;
            enum pl_records_from from;
            uint64_t after;
        } records;
        /* REGION_READ, REGION_WRITE, REGION_ALTER */
        struct {
            struct pl_bytes body;
            uint16_t partition;
            struct pl_region_plan *plan; /* engine/execute/region_plan.h */
        } region;
    };
};

/** How far a backfill has come. A global index is filled in portions, whose entries are first sorted and then stored. */
struct pl_fill_progress {
    enum pl_fill_phase { PL_FILL_WALKING, PL_FILL_SORTING, PL_FILL_STORING, PL_FILL_ENDED } phase;
    uint64_t items_read;
    uint64_t items_done; /* whose entries are stored. Within a portion, this is an estimate */
};

/** 128 bits that tell requests apart. */
struct pl_digest {
    uint64_t high, low;
};

/**
 * What the operation means for the data: engine/execute/prepare.c makes it from what is asked and the table. For requests in
 * the older form without expressions, and for PartiQL, the codec has made the expressions' trees already.
 * For PartiQL it has also set the range of a query that has a condition on its sort key.
 */
struct pl_plan {
    struct pl_table *table; /* a reference of ours */
    struct pl_condition *condition;
    struct pl_update *update;
    struct pl_projection *projection;

    struct pl_bytes pk; /* encoded, with `tail`: the primary key of one item; QUERY: pk only */
    union {
        struct pl_bytes tail;
        struct pl_bytes tenant; /* SEARCH: the index's encoded partition key; empty if it has none */
    };
    struct pl_place place; /* of one item */
    uint16_t partition;    /* a write goes to its shard */
    bool shares_lock;      /* an UPDATE in a ring: see engine/execute/shared_lock.h */

    /* Function transactions: see engine/execute/commit.h. */
    bool is_final;    /* a write whose item came from a dry run, so before_write has run already */
    bool has_waited;  /* a read that the shard has held back for locks */
    bool awaits_fill; /* a lookup or CALL that the shard only holds back (engine/shard/fill_waits.h) */
    union {
        struct pl_commit *commit;     /* CALL, COMMIT, DRY_RUN, UPDATE_PROGRESS */
        struct pl_read_set *read_set; /* GET, QUERY: receives what is read. NULL outside a transaction */
    };

    const struct pl_index *index; /* QUERY, SCAN; NULL: the table itself */
    struct pl_condition *filter;
    struct pl_plan_walk {               /* QUERY, SCAN */
        struct pl_key_parts *key_parts; /* of the key condition's text */
        struct pl_bytes low, high;      /* QUERY: tails from `low` on and before `high` (empty: no end) */
        bool has_sort_condition;        /* the same, and not all of them */
        struct pl_bytes start_pk, start_tail; /* of the start key */
        bool fetches_item;                    /* a local index does not hold all that is asked for */
    } walk;

    union {
        struct pl_digest digest;   /* TRANSACT_WRITE with a token: of what is asked (transaction.h) */
        struct pl_text_plan *text; /* SEARCH of a text index */
        uint32_t shared_grants;    /* GET, QUERY: see pl_lock_table_shared_grants() */
    };
};

/** What a keyspace holds. */
struct pl_keyspace_size {
    int64_t items;
    int64_t size_bytes;
};

/** The read set of one GET or QUERY (engine/execute/read_set.h). */
struct pl_reply_reads {
    struct pl_bytes entries;
    uint32_t item_count;
    uint64_t size_bytes;
};

/**
 * The result of an operation. The codec turns it into bytes. A read's `item` may be a view into the
 * database's page or memory: write it out before the router rests. All else is good until the operation is
 * reset.
 */
struct pl_reply {
    int rc;                /* 0 or the failure */
    struct pl_reason *why; /* a failure's own sentence; NULL: the general one of `rc` */
    bool
        is_verbatim; /* `why` comes from perilune.refuse(), so a procedure passes it on without its own line */
    bool is_of_condition; /* a named condition has called it, and not before_write. Not sent to other nodes */
    bool has_item; /* GET found one; a write returns attributes; a failed condition shows the old item */
    struct pl_item item;
    uint64_t count;   /* QUERY, SCAN: rows given, or that would have been (COUNT) */
    uint64_t scanned; /* evaluated, before the filter */
    bool has_last_key;
    uint32_t page_bytes;     /* QUERY, SCAN: what the page has now, as its limit counts */
    uint32_t read_bytes;     /* SCAN: the `read_bytes` to ask the next group with */
    uint32_t epoch;          /* in a ring: in which the group owns the operation's first partition */
    struct pl_item last_key; /* where the next page starts */
    uint32_t unprocessed; /* BATCH_*: children that were left out, with rc PL_ETHROUGHPUT: to be sent again */
    /* Of an EVAL, also one that has failed, `text` has the lines that it has printed. Of a SEARCH it has the hits (vector/hits.h). */
    struct pl_bytes text; /* TABLES, DESCRIBE, CREATE, ALTER, DROP: a JSON object, ready to be sent */
    const struct pl_item *duplicate; /* see pl_operation_duplicate() */
    union {
        const struct pl_value *result;        /* CALL; NULL: the procedure returned nothing */
        const struct pl_text_page *text_page; /* SEARCH of a text index */
    };
    union {
        uint64_t position; /* RECORDS: of the last record given, or the one that was asked for */
        uint64_t stamp_ms; /* LOCATE_TOKEN: for struct pl_token_home */
    };
    struct pl_keyspace_size
        *keyspace_sizes; /* DESCRIBE: of the operation's table and then of its indexes, in their order */
    uint32_t keyspace_count;
    struct pl_capacity capacity;
    const struct pl_reply_reads *reads; /* see `asked.read_seed` */
    bool crosses_groups;                /* other groups than the one that replies may have been written to */
    bool has_collection; /* a write to a table with local indexes: what shares the item's partition key */
    uint16_t token_home; /* 1 + the home of the token; 0: it was not looked up, or there are no pointers */
    uint64_t collection_bytes;
    struct pl_reply_call {
        /* Of a call that may wait: its time at the node that has run it, while it was not parked. 0: unknown. */
        uint64_t working_ns;
        uint32_t redirect; /* of an interrupted live read: 1 + the partition of its first query, or 0 */
        /* If its commit has needed other groups only for its reads: the id of the table or index of one such read. Otherwise 0. */
        uint32_t remote_read_id;
    } call;
};

/** A stream's record as RECORDS gives it; engine/records/stream.h has the stored form. Views are good as long as a row's. */
struct pl_reply_record {
    const char *event; /* "insert", "modify", "remove" */
    enum pl_stream_view view;
    bool by_service; /* an expiry's */
    int64_t at_ms;
    uint64_t sequence;
    uint32_t size_bytes;
    struct pl_item keys;
    bool has_new, has_old;
    struct pl_item new, old;
};

/** One row of a QUERY, SCAN or BATCH_GET, handed over while `item`'s bytes are good: copy or write it out now. */
typedef int (*pl_row_fn)(struct pl_operation *op, struct pl_item item);
/** One record of RECORDS, in the same way. */
typedef int (*pl_reply_record_fn)(struct pl_operation *op, const struct pl_reply_record *record);
/** The operation has its reply. Called exactly once, on the thread that submitted it. */
typedef void (*pl_done_fn)(struct pl_operation *op);

/** Operations that must begin in their order, such as those of one connection. It lists those that are cold. Zeroes: none. */
struct pl_operation_sequence {
    struct pl_operation *first, *last;
    bool is_shared; /* by the clients of another node */
};

/**
 * One request, from its bytes to its reply:
 *
 *     asked ─▸ plan ─▸ reply
 *
 * A codec fills in what is asked. `engine/execute/prepare.c` checks it against the table and makes the plan. A read
 * then runs on the same thread; a write travels to its shard and back.
 *
 * All views point into the request's text or into the operation's own memory. Both live until the operation is
 * done and its reply written. pl_operation_deinit() gives back the table and the memory.
 */
struct pl_operation {
    enum pl_operation_name name;
    pl_feature_set
        features; /* that the shard must enable before it evaluates the operation; ignored in children */
    struct pl_asked asked;
    struct pl_plan plan;
    struct pl_reply reply;

    /*
     * BATCH_*: PUT, DELETE or GET operations. TRANSACT_WRITE: PUT, UPDATE, DELETE, CONDITION_CHECK;
     * TRANSACT_GET: GET. Each is complete and has its own reply.
     */
    struct pl_operation *children;
    uint32_t child_count;
    uint32_t pending;            /* of a batch: children not yet done */
    struct pl_operation *parent; /* of a batch's or transaction's child */

    /* The submitter's. */
    pl_row_fn row; /* may be NULL for operations without rows */
    pl_reply_record_fn record;
    pl_done_fn done; /* may be NULL when the caller runs the operation inline */
    void *owner;     /* a connection's request, a Lua call */
    /** With this, an operation may be set aside (node/router/cold_queue.h). It must call pl_router_run() again, and handle its result. */
    void (*resume)(struct pl_operation *op);
    struct pl_operation_sequence *sequence; /* may be NULL */
    const atomic_bool *is_abandoned; /* once this is true, a SEARCH ends with PL_ECLOSED; may be NULL */

    /* While it travels. */
    uint32_t holds; /* besides its batch, how many things its reply waits for (engine/shard/pipeline.h) */
    uint32_t fill_wait_ms; /* the low bits of the time when it first waited for a fill. 0: it has not */
    struct pl_operation *next;
    struct pl_cold_state *cold;
    void *origin; /* the way back: set and read by the code that carries it to its shard */

    /*
     * Memory, which the next request uses again. A buffer moves when it grows, so each stage has its own: the request
     * and the plan are still read when the reply has been made.
     */
    struct pl_arena arena;
    struct pl_buf bytes;       /* of `asked`: its encoded items */
    struct pl_buf key_bytes;   /* of `plan`: the encoded key */
    struct pl_buf reply_bytes; /* of `reply`: its item, last key, record or text */
};

/** Operations in their order, linked by `next`. Zeroes are an empty queue. Its owner does the locking. */
struct pl_operation_queue {
    struct pl_operation *first, *last;
};

/** Add the operations from `first` to `last`, which are linked already. `last->next` must be NULL. */
static inline void pl_operation_queue_append(struct pl_operation_queue *queue, struct pl_operation *first,
                                             struct pl_operation *last)
{
    if (queue->last == NULL)
        queue->first = first;
    else
        queue->last->next = first;
    queue->last = last;
}

static inline void pl_operation_queue_push(struct pl_operation_queue *queue, struct pl_operation *op)
{
    op->next = NULL;
    pl_operation_queue_append(queue, op, op);
}

/** Take the first operation. The queue must not be empty. */
static inline struct pl_operation *pl_operation_queue_pop(struct pl_operation_queue *queue)
{
    struct pl_operation *op = queue->first;

    queue->first = op->next;
    if (queue->first == NULL)
        queue->last = NULL;
    return op;
}

/** Empty the queue. Returns its first operation, to which the others stay linked, or NULL. */
static inline struct pl_operation *pl_operation_queue_take_all(struct pl_operation_queue *queue)
{
    struct pl_operation *first = queue->first;

    *queue = (struct pl_operation_queue){ 0 };
    return first;
}

/** An operation without memory of its own yet, whatever `op` held before. */
void pl_operation_init(struct pl_operation *op, enum pl_operation_name name);

/** Forget the request but keep the memory for the next one. */
void pl_operation_reset(struct pl_operation *op, enum pl_operation_name name);

void pl_operation_deinit(struct pl_operation *op);

/** What a reset would keep of the buffers that can become large. */
static inline size_t pl_operation_buffer_bytes(const struct pl_operation *op)
{
    return op->bytes.capacity + op->reply_bytes.capacity;
}

/** Parse the expressions that are asked as text into the plan. PL_EINVALID with the reply's sentence; PL_ENOMEM. */
int pl_operation_parse(struct pl_operation *op);

/** The sentence of a failure: its own, or the general one. */
const char *pl_reply_sentence(const struct pl_reply *reply);

/**
 * Where the sentence of the operation's failure is written. It is made in the arena when first asked for, and
 * empty. NULL: no memory; then the reply has the general sentence.
 */
struct pl_reason *pl_operation_why(struct pl_operation *op);

/** Write the sentence of a refusal. Returns `rc`; the caller puts it into the reply. */
int pl_operation_refuse(struct pl_operation *op, int rc, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/** Set the reply to a failure, with the sentence in `why` if there is one. Returns `rc`. `why` may be NULL. */
int pl_operation_fail(struct pl_operation *op, int rc, const struct pl_reason *why);

/** An EVAL is a CALL with `lua_source`. It has this name, which no procedure can have, so an older node finds none. */
#define PL_EVAL_PROCEDURE "(EVAL)"

static inline bool pl_operation_is_eval(const struct pl_operation *op)
{
    return op->name == PL_OP_CALL && op->asked.lua_source.data != NULL;
}

/** Make a GET that names an index a lookup of a unique value, which is always consistent. */
static inline void pl_operation_note_lookup(struct pl_operation *op)
{
    if (op->name != PL_OP_GET || op->asked.walk.index_name.len == 0)
        return;
    op->asked.walk.claims = PL_CLAIMS_LOOKUP;
    op->asked.consistent = true;
}

/** True for a lookup, and for its steps. */
static inline bool pl_operation_is_lookup(const struct pl_operation *op)
{
    return op->asked.walk.claims != PL_CLAIMS_UNUSED && op->name == PL_OP_GET;
}

/** How the message begins with which a unique index refuses a write. Programs match it. */
#define PL_DUPLICATE_REFUSAL "the unique index "

/**
 * What a unique index has refused in `op`, or in the first such child of a batch: {table, index, key}, where `key` has the
 * index's key attributes. NULL: `op` has no such failure, or a node of an older release has evaluated it.
 */
const struct pl_item *pl_operation_duplicate(const struct pl_operation *op);

/** Copy `duplicate`, which may be NULL, into the reply. Without memory the reply has none. */
void pl_operation_set_duplicate(struct pl_operation *op, const struct pl_item *duplicate);

#endif
