/* SPDX-License-Identifier: MIT */
#ifndef LOAD_TEMPLATE_H
#define LOAD_TEMPLATE_H

#include "load/request.h"

#include <stdbool.h>

/**
 * A request that is given as text, in which <N> is a random number from 1 to N, and <id> is unique to the request.
 * <~N> is a hot number: it follows Zipf's law with the exponent 1.5, and differs from the request's previous one.
 *
 *     line               CALL pay {"account":<1000>}   any request
 *     resp               FCALL pay 0 <1000>            any command, with spaces between its words
 *     iproto, postgres   pay <1000>                    a function and its arguments, which are unsigned integers
 */
enum {
    TEMPLATE_TEXT_MAX = 1024,
    TEMPLATE_WORDS_MAX = 15,                      /* does not apply to the line protocol */
    TEMPLATE_REQUEST_MAX = 8 * TEMPLATE_TEXT_MAX, /* bytes that `out` must have room for */
};

/** The other functions need a valid template. */
bool template_is_valid(const char *text, enum protocol protocol);

/** Write one request, and return its length. `seed` decides its random numbers. */
size_t template_write(const char *text, enum protocol protocol, uint64_t seed, uint64_t id, char *out);

/** Write the messages that log in to PostgreSQL as `bench` and prepare the call. They get two replies. */
size_t template_write_postgres_start(const char *text, char *out);

#endif
