/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_LINE_LINE_PUBLIC_H
#define PL_PROTOCOL_LINE_LINE_PUBLIC_H

#include "model/route.h"

/**
 * The lines of the gateway's calls (model/caller.h). All that is known of the client is in the line, so it goes wherever the call is
 * forwarded, and a node of 0.7.0 refuses it. A lack of memory shows in pl_buf_status().
 *
 *     CALL name {arguments} PUBLIC "address" rate "session" [TOKEN "key"] ...
 */
struct pl_line_public {
    struct pl_bytes address; /* as text, without a port */
    struct pl_bytes session; /* any bytes; empty: none */
    uint32_t rate;           /* --gateway-rate */
};

/** Append the clause PUBLIC. It must directly follow the arguments. */
void pl_line_write_public(struct pl_buf *line, const struct pl_line_public *client);

/** Append a line for a route's request, up to that clause. */
void pl_line_write_route(struct pl_buf *line, const struct pl_route_request *request);

/** Read the text of such a line's OK. `memory` is cleared, and `out` has views of it. PL_ESYNTAX, PL_ENOMEM. */
[[nodiscard]] int pl_line_read_route_response(struct pl_bytes json, struct pl_buf *memory,
                                              struct pl_route_response *out);

/** Remove from the whole reply to a public call what its client must not see. */
void pl_line_hide_from_public(struct pl_buf *reply);

#endif
