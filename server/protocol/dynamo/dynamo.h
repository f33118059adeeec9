/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_DYNAMO_DYNAMO_H
#define PL_PROTOCOL_DYNAMO_DYNAMO_H

#include "model/operation.h"
#include "model/tables.h"
#include "protocol/access/permission.h"

/**
 * DynamoDB's JSON 1.0 API: requests ⇄ operations. It knows neither sockets nor signatures.
 *
 *     read ─▸ RUN ─▸ the caller runs request->op, and when that is done: advance ─▸ RUN again, or
 *        └─▸ ANSWERED: status and body are there                               └─▸ ANSWERED
 *
 * Some calls take several operations, one after the other (DeleteTable describes the table that it then
 * drops), so advance() may ask for another one. The caller sets `op.done` and `op.owner` once, after init or
 * reset and before read(); they are kept for all steps. `op.row` belongs to the codec.
 *
 * It handles one request at a time, and uses its memory again for the next (reset). The memory for a request
 * is bounded by a multiple of its body and of the 1 MB of a page (16 MB of a BatchGetItem).
 */
struct pl_dynamo_call;
struct pl_dynamo_leniency;
struct pl_dynamo_named;
struct pl_dynamo_node;
struct pl_dynamo_parsed;

/** What a call needs from its server. Views must be good only during read() and advance(). */
struct pl_dynamo_context {
    const struct pl_tables *tables; /* the newest set that this thread has */
    struct pl_bytes region;         /* "us-east-1": stands in ARNs; UTF-8 that needs no escaping in JSON */
    struct pl_bytes account;        /* "000000000000", the same */
    struct pl_bytes endpoint; /* "127.0.0.1:8000": where the client has reached this server, as it says */
    int64_t now_ms;
    uint32_t table_delay_ms;  /* how long a table is shown as being created or updated; 0: not at all */
    uint32_t partition_count; /* a stream has the same number of shards */
    struct pl_dynamo_leniency *leniency; /* NULL: it refuses all that AWS refuses */
    struct pl_bytes invocation_id;       /* which an SDK gives to all attempts of one call; empty: none */
    /* Asked only for an ARN of another region than `region`. NULL: regions are not checked, or were checked before. */
    bool (*is_signed_for)(const void *sender, struct pl_bytes region);
    const void *sender;
};

enum pl_dynamo_step {
    PL_DYNAMO_ANSWERED,
    PL_DYNAMO_RUN,
    PL_DYNAMO_COMMAND, /* as RUN, but the caller runs `command`, and puts its result into `op.reply` */
};

/** Zeroed memory plus pl_dynamo_request_init() is an empty request. */
struct pl_dynamo_request {
    struct pl_operation op; /* to be run after PL_DYNAMO_RUN */

    /* Memory that is used again and again. */
    struct pl_buf body;    /* the answer: JSON; empty for TagResource and UntagResource */
    struct pl_arena arena; /* what outlives the single operation */
    struct pl_buf bytes;   /* encoded items of the request */

    /* Everything below is reset with the request. */
    uint16_t status;         /* of the answer, HTTP's: 200, 400, 500 or 503 */
    struct pl_bytes command; /* a REGION request of the line protocol, without a line feed */

    /* With a key in `access`, read() checks the permissions (authorize.h). It does not use the key later. */
    enum { PL_DYNAMO_UNDECIDED, PL_DYNAMO_ALLOWED, PL_DYNAMO_DENIED } verdict;
    struct pl_access access;
    bool needs_filter;        /* the answer lists tables that the key may not see (listing.h) */
    bool names_other_region;  /* in an ARN, so it is refused. Only the node that has the signature can tell */
    bool names_other_account; /* in the ARN of a table, so it will be refused */

    /* The codec's own. */
    const struct pl_dynamo_call *call;
    const struct pl_dynamo_node *input;
    const struct pl_dynamo_context *context; /* during read() and advance() */
    const char *error_type;                  /* when base/error.h does not have the error */
    struct pl_bytes sentence;                /* when it is longer than a reason, or not from the operation */
    struct pl_bytes more; /* further members of an error's body, each with a comma before it */
    bool untold;          /* the error has no sentence */
    uint32_t step;        /* how many operations were run */
    uint32_t row_count;
    uint32_t call_index;                   /* of `call`, in PL_DYNAMO_CALLS */
    struct pl_bytes region;                /* of the context, for rows that name it */
    void *state;                           /* the call's own data, in `arena` */
    const struct pl_dynamo_parsed *parsed; /* statements that were parsed ahead, and are not yet read */
    struct pl_dynamo_named *first_named, *last_named; /* of the statements that were parsed so far */
};

void pl_dynamo_request_init(struct pl_dynamo_request *request);
/** Forget the request and its answer; keep memory of ordinary size. `op.done` and `op.owner` are forgotten too. */
void pl_dynamo_request_reset(struct pl_dynamo_request *request);
void pl_dynamo_request_deinit(struct pl_dynamo_request *request);

/**
 * Read a request whose signature is good: `target` is the value of X-Amz-Target (empty: there was none),
 * `body` all of the body, which must live until the request is answered.
 */
enum pl_dynamo_step pl_dynamo_read(struct pl_dynamo_request *request, struct pl_bytes target,
                                   struct pl_bytes body, const struct pl_dynamo_context *context);

/**
 * The same in two steps, for a cache. The first checks JSON, constraints and permissions, and needs no table. False: it has
 * answered with an error. The second makes the operation.
 */
bool pl_dynamo_check(struct pl_dynamo_request *request, struct pl_bytes target, struct pl_bytes body,
                     const struct pl_dynamo_context *context);
enum pl_dynamo_step pl_dynamo_begin(struct pl_dynamo_request *request,
                                    const struct pl_dynamo_context *context);

/** `request->op` is done. Call it while views of its reply are still good: before the router rests. */
enum pl_dynamo_step pl_dynamo_advance(struct pl_dynamo_request *request,
                                      const struct pl_dynamo_context *context);

/**
 * The answer to a request whose signature is wrong: an error of `type`
 * ("MissingAuthenticationTokenException"). But DynamoDB first reports a body that is no JSON, and an unknown
 * target.
 */
void pl_dynamo_refuse(struct pl_dynamo_request *request, struct pl_bytes target, struct pl_bytes body,
                      const char *type, const char *sentence);

/** Can a call with this target use `invocation_id`? */
static inline bool pl_dynamo_uses_invocation_id(struct pl_bytes target)
{
    return pl_bytes_equal(target, pl_str("DynamoDB_20120810.ExecuteStatement"));
}

/** Such as "GetItem". Only for a request whose `verdict` is decided. */
const char *pl_dynamo_call_name(const struct pl_dynamo_request *request);

/** An error of the server itself, before or instead of an answer: by `rc` (PL_EOVERLOAD, PL_ENOMEM, ...). */
void pl_dynamo_fail(struct pl_dynamo_request *request, int rc, const struct pl_reason *why);

#endif
