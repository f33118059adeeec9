/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_HTTP_HTTP_RESPONSE_H
#define PL_PROTOCOL_HTTP_HTTP_RESPONSE_H

#include "base/error.h"

#include <llhttp.h>

/** Reads one response of an HTTP/1.x server, from bytes that come in any pieces. It must not move while it reads. */
struct pl_http_response {
    bool has_begun, is_complete;

    /* Good once it is complete. */
    uint16_t status;
    struct pl_buf body;
    bool keep_alive;
    uint32_t idle_s;      /* for which the server keeps the connection, by its Keep-Alive field; 0: unknown */
    bool is_from_cache;   /* it has X-Perilune-Cache */
    char database_id[64]; /* X-Perilune-Database; empty: none */
    char instance[64];    /* X-Perilune-Instance; empty: none */

    /* Private. */
    llhttp_t parser;
    size_t body_bytes_max, head_bytes;
    struct pl_buf name, value; /* of the field that is being read */
    bool has_crc32;
    uint64_t crc32;
    const char *mistake;
};

/** Expect the next response. `response` is zeroed, or was used before: then its memory is kept. */
void pl_http_response_begin(struct pl_http_response *response, size_t body_bytes_max);
void pl_http_response_deinit(struct pl_http_response *response);

/**
 * Read more bytes. PL_ESYNTAX, with a sentence: they are no response, it is too long, or its x-amz-crc32 is wrong. PL_ENOMEM.
 * Bytes after a complete response clear `keep_alive`.
 */
int pl_http_response_read(struct pl_http_response *response, struct pl_bytes bytes, struct pl_reason *why);

/** The server has closed the connection. 0: that has completed the response. Otherwise PL_ESYNTAX. */
int pl_http_response_end(struct pl_http_response *response, struct pl_reason *why);

#endif
