/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_ROUTE_H
#define PL_MODEL_ROUTE_H

#include "model/item.h"

/**
 * A *route* is a procedure that answers HTTP requests. Only the node that runs a call knows the routes. So every request is a CALL of
 * PL_ROUTE_PROCEDURE, whose only argument has the encoded request as a binary. Its result is the encoded response, as a binary too.
 */
#define PL_ROUTE_PROCEDURE "/ROUTE"
#define PL_ROUTE_ARGUMENT  "request"

/** `headers` is a list that pl_route_header_add() has made. */
struct pl_route_request {
    struct pl_bytes method;
    struct pl_bytes target; /* the path and the query, as they were sent */
    struct pl_bytes headers, body;
};

/** The names of its headers are in lower case. None of them frames the message. */
struct pl_route_response {
    unsigned status;
    struct pl_bytes headers, body;
};

/** A lack of memory shows in pl_buf_status(), as for the other functions that append. */
void pl_route_header_add(struct pl_buf *headers, struct pl_bytes name, struct pl_bytes value);

/** Take views of the first header. False at the end. */
bool pl_route_header_take(struct pl_bytes *headers, struct pl_bytes *name, struct pl_bytes *value);

void pl_route_request_encode(const struct pl_route_request *request, struct pl_buf *out);
void pl_route_response_encode(const struct pl_route_response *response, struct pl_buf *out);

/** The results are views. False: the bytes are malformed. */
[[nodiscard]] bool pl_route_request_decode(struct pl_bytes bytes, struct pl_route_request *out);
[[nodiscard]] bool pl_route_response_decode(struct pl_bytes bytes, struct pl_route_response *out);

/** The status of a failed call. `code` is as from pl_error_code(). */
unsigned pl_error_http_status(struct pl_bytes code);

/* ---- paths ---- */

/** A method, and a path whose segments are literal or begin with a colon: "GET /u/:name". */
struct pl_route_pattern {
    struct pl_bytes method, path;
};

/** `out` has views of `text`. PL_EINVALID with what was expected. */
[[nodiscard]] int pl_route_parse(struct pl_bytes text, struct pl_route_pattern *out, struct pl_reason *why);

/** True if both match the same requests. */
bool pl_route_is_equivalent(const struct pl_route_pattern *a, const struct pl_route_pattern *b);

bool pl_route_matches(const struct pl_route_pattern *route, const struct pl_route_request *request);

/** Of two routes that match one request: true if `a` has a literal where they first differ. */
bool pl_route_beats(const struct pl_route_pattern *a, const struct pl_route_pattern *b);

/** The part of a target before its question mark, and the part after it. */
struct pl_bytes pl_target_path(struct pl_bytes target);
struct pl_bytes pl_target_query(struct pl_bytes target);

/** Take the segment after the slash with which `*path` begins. False at the end. */
bool pl_path_take_segment(struct pl_bytes *path, struct pl_bytes *segment);

/** Decode escapes such as %20 into `out`, which has room for `text`, and return the length. In a query, a plus is a space. */
size_t pl_percent_decode(struct pl_bytes text, bool is_query, char *out);

#endif
