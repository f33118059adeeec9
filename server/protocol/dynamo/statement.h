/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_DYNAMO_STATEMENT_H
#define PL_PROTOCOL_DYNAMO_STATEMENT_H

#include "model/partiql/partiql.h"
#include "protocol/dynamo/call.h"

/**
 * One PartiQL statement of a request, parsed, with its table. It lives in request->arena. The table and the
 * index are good during the step in which they were found.
 */
struct pl_dynamo_statement {
    const struct pl_dynamo_node *structure; /* has Statement and Parameters */
    struct pl_partiql partiql;
    const struct pl_table *table;
    const struct pl_index *index;    /* NULL: none */
    struct pl_key_schema keys;       /* of the index or else the table: a copy, good in later steps too */
    struct pl_partiql_target target; /* of all but a SELECT that stands alone */
};

#define PL_DYNAMO_DUPLICATE_ITEM "Duplicate primary key exists in table"

/** Shapes of the members that all three calls share. */
extern const struct pl_dynamo_shape pl_dynamo_statement_text, pl_dynamo_statement_parameters;

/** The failure of the first parameter that is no valid value. */
int pl_dynamo_statement_check_parameters(struct pl_dynamo_request *request,
                                         const struct pl_dynamo_node *structure);

struct pl_dynamo_parsed {
    const struct pl_dynamo_node *structure;
    struct pl_partiql partiql;
    const struct pl_dynamo_parsed *next;
};

/**
 * Parse the statement of `first`, and those after it in its list, into `request->parsed`. pl_dynamo_statement_read() takes
 * them from there, in their order. PL_EINVALID with the sentence in request->op.reply.why; PL_ENOMEM.
 */
int pl_dynamo_statements_parse(struct pl_dynamo_request *request, const struct pl_dynamo_node *first,
                               enum pl_partiql_call call);

/** The table or procedure of a statement, which every parsing notes in the request for subjects.h. */
struct pl_dynamo_named {
    const struct pl_dynamo_node *structure;
    struct pl_bytes name; /* empty: the parser has not come so far */
    bool is_procedure;
    struct pl_dynamo_named *next;
};

/** Note those of the statements after the last that was parsed. The request is answered, and has met its constraints. */
void pl_dynamo_statements_name_rest(struct pl_dynamo_request *request);

/**
 * Check its parameters, parse it, and find its table and its item. PL_EINVALID with the sentence in
 * request->op.reply.why; PL_ENOMEM; PL_ENOTABLE, and then `out->partiql` is complete.
 */
int pl_dynamo_statement_read(struct pl_dynamo_request *request, const struct pl_dynamo_node *structure,
                             enum pl_partiql_call call, struct pl_dynamo_statement *out);

/** True for a SELECT. */
bool pl_dynamo_statement_reads(const struct pl_dynamo_statement *statement);

/** Make `op`, which is fresh, the operation on the statement's item. */
void pl_dynamo_statement_operation(const struct pl_dynamo_request *request,
                                   const struct pl_dynamo_statement *statement, struct pl_operation *op);

/** True when `op`, made from a statement, is an INSERT that has found an item under its key. */
bool pl_dynamo_statement_is_duplicate(const struct pl_operation *op);

/**
 * Write `before` and a procedure's result as an item, or nothing if the result is missing or null. A result that
 * is no map becomes the attribute "result".
 */
void pl_dynamo_statement_write_result(struct pl_buf *out, const char *before, const struct pl_value *result);

#endif
