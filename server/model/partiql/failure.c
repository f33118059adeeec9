/* SPDX-License-Identifier: MIT */
#include "model/partiql/syntax.h"

#include <stdarg.h>
#include <stdio.h>

static void stop(struct pl_partiql_parser *p, int rc)
{
    p->rc = rc;
    p->current.kind = PL_PARTIQL_TOKEN_END;
}

void *pl_partiql_fail(struct pl_partiql_parser *p, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    if (p->rc == 0)
        stop(p, pl_reason_vset(p->why, PL_EINVALID, format, args));
    va_end(args);
    return NULL;
}

void *pl_partiql_fail_at(struct pl_partiql_parser *p, struct pl_bytes token, const char *format, ...)
{
    va_list args;

    if (p->rc != 0)
        return NULL;
    va_start(args, format);
    pl_reason_vset(p->why, PL_EINVALID, format, args);
    va_end(args);
    stop(p, pl_partiql_append_position(p->why, p->source->text, token));
    return NULL;
}

/* DynamoDB splits the whole text into tokens first, and gives no reason when that fails. */
void *pl_partiql_fail_syntax(struct pl_partiql_parser *p, const char *error)
{
    while (p->current.kind != PL_PARTIQL_TOKEN_END && p->current.kind != PL_PARTIQL_TOKEN_INVALID)
        pl_partiql_advance(p);
    return pl_partiql_fail(p, PL_PARTIQL_MALFORMED "%s",
                           p->current.kind == PL_PARTIQL_TOKEN_END ? error : "");
}

void *pl_partiql_allocated(struct pl_partiql_parser *p, void *memory)
{
    if (memory == NULL && p->rc == 0)
        stop(p, PL_ENOMEM);
    return memory;
}

static bool begins_character(char byte)
{
    return ((unsigned char)byte & 0xC0) != 0x80;
}

int pl_partiql_append_position(struct pl_reason *why, struct pl_bytes text, struct pl_bytes token)
{
    uint32_t line = 1, column = 1, length = 0;
    size_t used;

    if (why == NULL)
        return PL_EINVALID;
    for (const char *at = text.data; at < token.data; at++) {
        line += *at == '\n';
        column = *at == '\n' ? 1 : column + begins_character(*at);
    }
    for (size_t i = 0; i < token.len; i++)
        length += begins_character(token.data[i]);
    used = strlen(why->text);
    snprintf(why->text + used, sizeof why->text - used, " at %u:%u:%u", line, column, length);
    return PL_EINVALID;
}
