/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_PARTIQL_PARTIQL_H
#define PL_MODEL_PARTIQL_PARTIQL_H

#include "model/legacy.h"
#include "model/operation.h"

/**
 * The part of PartiQL that DynamoDB supports. A statement becomes the same trees as expressions, so the code
 * that uses them sees no difference.
 *
 *     text ─▸ syntax tree ─▸ statement ─▸ (the table's keys) ─▸ key reads or a scan (plan.c)
 *             syntax.h       translate.h                     └▸ one item (target.c)
 *
 *     SELECT * | path, ... FROM "Table"[."Index"] [WHERE condition] [ORDER BY key [ASC|DESC], ...]
 *     INSERT INTO "Table" VALUE {'name': value, ...}
 *     UPDATE "Table" (SET path = expression | REMOVE path) ... WHERE condition [RETURNING (ALL|MODIFIED) (OLD|NEW) *]
 *     FROM "Table" WHERE condition (SET .. | REMOVE ..) ... [RETURNING ..]                     an UPDATE
 *     DELETE FROM "Table" WHERE condition [RETURNING ALL OLD *]
 *     EXISTS (SELECT ...)
 *     CALL procedure([? | {'name': value, ...}])                                               not in DynamoDB
 *
 * Everything lives in the arena that the caller gives, and may point into the text and the parameters. Each
 * function returns 0, PL_ENOMEM, or PL_EINVALID with DynamoDB's sentence. `why` may be NULL.
 */
enum pl_partiql_verb {
    PL_PARTIQL_SELECT,
    PL_PARTIQL_INSERT,
    PL_PARTIQL_UPDATE,
    PL_PARTIQL_DELETE,
    PL_PARTIQL_EXISTS,
    PL_PARTIQL_CALL,
};

enum {
    PL_PARTIQL_TEXT_MAX = 8192, /* characters */
    PL_PARTIQL_PARTITIONS_MAX = 50,
    PL_PARTIQL_READS_MAX = 5000, /* a full IN list of sort keys in each partition */
};

/** The call that a statement is part of. Each has rules of its own. */
enum pl_partiql_call { PL_PARTIQL_ALONE, PL_PARTIQL_IN_BATCH, PL_PARTIQL_IN_TRANSACTION };

struct pl_partiql_source {
    struct pl_bytes text;
    const struct pl_value *parameters; /* one for each question mark; they may nest one level too deep */
    uint32_t parameter_count;
    enum pl_partiql_call call;
};

struct pl_expr_node;
struct pl_partiql_term;

struct pl_partiql {
    struct pl_partiql_source source;
    enum pl_partiql_verb verb;
    struct pl_bytes table;
    struct pl_bytes index;               /* empty: none */
    struct pl_projection *projection;    /* SELECT; NULL: all of it */
    struct pl_item item;                 /* INSERT; CALL: the arguments */
    struct pl_bytes procedure;           /* CALL, which has no table */
    struct pl_update *update;            /* UPDATE */
    struct pl_expr_node *where;          /* NULL: none */
    const struct pl_partiql_term *order; /* the first term of ORDER BY; NULL: none */
    enum pl_return_values returns;
};

/**
 * Read one statement, and check all that does not depend on its table. After a mistake in its columns, changes or
 * condition that is not in a literal, `out` still has the names of the table and the index.
 */
int pl_partiql_parse(const struct pl_partiql_source *source, struct pl_arena *arena, struct pl_partiql *out,
                     struct pl_reason *why);

/** A key read: one partition, or a range of it. */
struct pl_partiql_read {
    struct pl_legacy_condition conditions[2]; /* on the partition key, and the first one on the sort key */
    uint32_t condition_count;
    uint32_t partition_rank;   /* of its partition among those that the statement lists, from 0 */
    struct pl_bytes low, high; /* encoded sort keys, by all conditions: see pl_key_condition_range() */
    bool
        has_impossible_filter; /* on an attribute that the index lacks. Such reads come last, and are refused */
};

/** What a SELECT reads: a scan, or key reads in the order in which they are made. No two of them share a row. */
struct pl_partiql_walk {
    struct pl_partiql_read *reads;
    uint32_t read_count;         /* 0: a scan */
    struct pl_condition *filter; /* of the scan, or of every read; NULL: all rows are wanted */
    bool descending;             /* rows within a partition */
};

/** `keys` are those of the table or index that is read: one partition key attribute, at most one sort key. `table` may be NULL if no index is read. */
int pl_partiql_walk(const struct pl_partiql *statement, const struct pl_key_schema *keys,
                    const struct pl_table *table, struct pl_arena *arena, struct pl_partiql_walk *out,
                    struct pl_reason *why);

/** The one item of a write, or of a SELECT in a batch or a transaction. */
struct pl_partiql_target {
    struct pl_item item;            /* INSERT: the item; else its key */
    struct pl_condition *condition; /* of the write; NULL: none */
};

/**
 * `keys` are the table's. In a transaction the key may be incomplete or of another key type: that cancels the
 * transaction when it runs.
 */
int pl_partiql_target(const struct pl_partiql *statement, const struct pl_key_schema *keys,
                      struct pl_arena *arena, struct pl_partiql_target *out, struct pl_reason *why);

#endif
