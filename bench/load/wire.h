/* SPDX-License-Identifier: MIT */
#ifndef LOAD_WIRE_H
#define LOAD_WIRE_H

#include <stdint.h>
#include <string.h>

/* Pieces of requests. PUT_LITERAL and the functions return the end of what they wrote. */

#define PUT_LITERAL(out, literal) ((char *)mempcpy(out, literal, sizeof(literal) - 1))

/* PostgreSQL's messages. The first one asks for protocol 3.0 and the user `bench`. */
#define POSTGRES_STARTUP "\0\0\0\x14\0\3\0\0user\0bench\0\0"
#define POSTGRES_EXECUTE "E\0\0\0\x09\0\0\0\0\0"
#define POSTGRES_SYNC    "S\0\0\0\x04"

static inline char *put_big_endian(char *out, int bytes, uint64_t number)
{
    while (bytes-- > 0)
        *out++ = (char)(number >> 8 * bytes);
    return out;
}

/** Fill in the length of a message, which has four bytes for it after its tag. */
static inline char *end_postgres_message(char *message, char *end)
{
    put_big_endian(message + 1, 4, (uint64_t)(end - message - 1));
    return end;
}

#endif
