/* SPDX-License-Identifier: MIT */
#ifndef LOAD_REPLY_H
#define LOAD_REPLY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "load/request.h"

/** What the replies said, over all connections. */
struct reply_totals {
    uint64_t errors;
    uint64_t empty; /* a get that found nothing */
    uint64_t rows;
    char first_error[240];
};

/**
 * Where one connection's byte stream stands. Replies are counted as they pass by, in
 * whatever pieces they come, and are not kept.
 */
struct reply_reader {
    enum protocol protocol;
    uint32_t more_commands; /* RESP: in a request, after its first. Their replies count as one */
    char head[240];         /* the first bytes of the current line or frame; all of a RESP header */
    uint32_t head_len;
    uint64_t line_len;
    uint64_t skip; /* RESP: bytes of a bulk string still to come, its line end included. HTTP: of a body */
    uint64_t elements;       /* still missing from the current reply. gRPC: messages whose streams are open */
    uint64_t content_length; /* HTTP */
};

/** Count more bytes of the current line or frame, and keep those that fit into `head`. */
void reply_add_to_head(struct reply_reader *r, const char *data, size_t len);

/** How many replies end within these bytes. -1: these bytes are no reply. */
int64_t reply_count(struct reply_reader *r, const char *data, size_t len, struct reply_totals *totals);

#endif
