/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_CALLER_H
#define PL_MODEL_CALLER_H

#include "model/operation.h"

/**
 * On whose behalf a CALL runs. A trusted client just names its caller. A *public* call comes from the gateway, and its caller is only
 * a claim until a run has found the session's item (node/procedure/callers.h).
 *
 *     session token   base64url(id) ▸ "." ▸ base64url(32 random bytes), without padding
 *     its item        { Caller = id, Session = hex(SHA-256(those bytes)), Ends = seconds since 1970 }
 */
struct pl_caller {
    const struct pl_due_call
        *due;                /* of a scheduled call (schedule.h), which has nothing else here. Never sent */
    struct pl_bytes id;      /* empty: nobody */
    struct pl_bytes session; /* the sort key of its item; empty: the id needs no proof */
    struct pl_bytes address; /* of a public client, as text */
    struct pl_bytes secret;  /* of a public call with an idempotency key; otherwise empty */
    uint32_t rate;           /* the gateway's limit of requests in a second; 0: none */
    bool is_public;
};

constexpr size_t PL_CALLER_ID_BYTES_MAX = 1024;
constexpr size_t PL_CALLER_SECRET_BYTES = 32;
constexpr size_t PL_SESSION_KEY_BYTES = 64;
constexpr size_t PL_SESSION_TOKEN_BYTES_MAX = (PL_CALLER_ID_BYTES_MAX + 2) / 3 * 4 + 1 + 43;

#define PL_SESSION_CALLER "Caller"
#define PL_SESSION_KEY    "Session"
#define PL_SESSION_ENDS   "Ends"

/** The message for whatever is private or unknown. */
#define PL_PUBLIC_NOT_FOUND "there is no such public procedure, route or file"

/** NULL unless the operation is a CALL that has one. */
static inline const struct pl_caller *pl_caller_of(const struct pl_operation *op)
{
    return op->name == PL_OP_CALL ? op->asked.caller : NULL;
}

static inline bool pl_call_is_public(const struct pl_operation *op)
{
    return pl_caller_of(op) != NULL && op->asked.caller->is_public;
}

static inline bool pl_call_is_due(const struct pl_operation *op)
{
    return pl_caller_of(op) != NULL && op->asked.caller->due != NULL;
}

/* ---- sessions ---- */

struct pl_new_session {
    char token[PL_SESSION_TOKEN_BYTES_MAX + 1]; /* both end with a zero byte */
    char key[PL_SESSION_KEY_BYTES + 1];
};

/** True for UTF-8 text of 1 to PL_CALLER_ID_BYTES_MAX bytes. */
bool pl_caller_id_is_valid(struct pl_bytes id);

/** Draw a new session for a valid id. */
void pl_session_make(struct pl_bytes id, struct pl_new_session *out);

bool pl_session_is_well_formed(struct pl_bytes token);

/* ---- calls. What these functions are given must live as long as the call. ---- */

/** A trusted client names the caller. PL_EINVALID with `why`, or PL_ENOMEM. */
[[nodiscard]] int pl_call_name_caller(struct pl_operation *call, struct pl_bytes id, struct pl_reason *why);

/**
 * Make the call public. A `session` that is not well-formed counts as none. If the call has a token, that is the client's idempotency
 * key, and is replaced: the stored token and the secret are both derived from the session and the key, and neither reveals the other.
 * PL_EINVALID with `why` for a stranger's short key, or PL_ENOMEM.
 */
[[nodiscard]] int pl_call_make_public(struct pl_operation *call, struct pl_bytes session,
                                      struct pl_bytes address, uint32_t rate, struct pl_reason *why);

/** The digest of a call that has a caller and a token. With a secret, nobody can test guesses of the arguments against it. */
struct pl_digest pl_call_digest(const struct pl_operation *call);

/** If the call has a secret, encrypt `reply.result`, which the token's record will store. PL_ENOMEM. */
[[nodiscard]] int pl_call_seal_result(struct pl_operation *call);

/** Undo that, for this run's result or a stored one. PL_EUNSURE: the call has committed, but its result cannot be read. */
[[nodiscard]] int pl_call_unseal_result(struct pl_operation *call);

/**
 * What a public client may see of an error's `message`. `code` is as from pl_error_code(). The node that has run the call must have
 * cleaned its refusals (node/procedure/callers.h). The result is a constant, or a view of `message`.
 */
struct pl_bytes pl_public_message(struct pl_bytes code, struct pl_bytes message);

/** The wire form (wire_format.h). It follows the fields of a CALL. */
struct pl_wire_reader;
void pl_caller_put(struct pl_buf *out, const struct pl_caller *caller);
const struct pl_caller *pl_caller_take(struct pl_wire_reader *r);

#endif
