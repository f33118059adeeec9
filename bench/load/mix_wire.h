/* SPDX-License-Identifier: MIT */
#ifndef LOAD_MIX_WIRE_H
#define LOAD_MIX_WIRE_H

#include "load/mix.h"
#include "load/request.h"

/** The requests of a mix, in the line protocol or in PostgreSQL's, which gets prepared statements with binary values. */
enum {
    MIX_REQUEST_MAX = 32 * 1024, /* bytes that `out` must have room for */
    MIX_TEXT_OFFSETS = 4 * 1024 * 1024,
    MIX_ITEM_BYTES = 1000,
    MIX_MESSAGE_BYTES = 400,
};

/** Random text, from which each written value is cut at a random offset. */
struct mix_text {
    char bytes[MIX_TEXT_OFFSETS + MIX_ITEM_BYTES];
    uint64_t random;
};

void mix_text_init(struct mix_text *text, uint64_t seed);

/** Write one request, and return its length. */
size_t mix_write(const struct mix_request *request, enum protocol protocol, struct mix_text *text, char *out);

/** Write the messages that log in to PostgreSQL as `bench` and prepare the mix's statements. They get two replies. */
size_t mix_write_postgres_start(const struct mix *mix, char *out);

/** Whether a reply with so many rows has done all that was asked. `is_empty` says that a line's OK has no value. */
bool mix_reply_is_complete(const struct mix_request *request, enum protocol protocol, uint64_t rows,
                           bool is_empty);

#endif
