/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_HTTP_JSON_CALL_H
#define PL_DAEMON_HTTP_JSON_CALL_H

#include "base/arena.h"
#include "base/error.h"
#include "protocol/http/http.h"

#define PL_JSON_CALL_TYPE "application/json"

struct pl_line_public;

/**
 * Translates a call with plain JSON into a CALL of the line protocol, and that line's reply into a status and a body. The
 * private port (procedure_endpoint.h), the gateway and its sockets all use it.
 *
 * The views are as the client has sent them. An optional one that is absent has NULL data.
 */
struct pl_json_call {
    struct pl_bytes name;
    struct pl_bytes args; /* a JSON object, or empty */
    bool is_live;
    struct pl_bytes key;                 /* optional: the idempotency key */
    struct pl_bytes seen;                /* optional: the version that a live read's client has */
    struct pl_bytes caller;              /* optional: whom a trusted client names */
    const struct pl_line_public *client; /* NULL: the client is trusted */
    uint32_t wait_ms;
    uint64_t deadline_ms; /* 0: none */
};

/** Could a procedure have this name? */
bool pl_json_call_is_name(struct pl_bytes name);

/** Set `key`, `seen`, `wait_ms` and `deadline_ms` from a request's header fields. PL_EINVALID. */
[[nodiscard]] int pl_json_call_read_head(struct pl_json_call *call, const struct pl_http_head *head,
                                         struct pl_reason *why);

/**
 * Write the line of a call whose name is one. Each part is checked, so that none can pass for another. The line asks for the
 * details of a refusal, unless that would make it longer than `bytes_max`. PL_ESYNTAX, PL_EINVALID, PL_ENOMEM.
 */
[[nodiscard]] int pl_json_call_write_line(const struct pl_json_call *call, size_t bytes_max,
                                          struct pl_arena *scratch, struct pl_buf *line,
                                          struct pl_reason *why);

/* These append a response's body, and return its status. A lack of memory shows in pl_buf_status(). */
unsigned pl_json_call_write_answer(struct pl_buf *body, const struct pl_buf *reply_lines);
unsigned pl_json_call_write_error(struct pl_buf *body, const char *code, const char *message);

#endif
