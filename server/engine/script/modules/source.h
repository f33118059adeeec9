/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_MODULES_SOURCE_H
#define PL_ENGINE_SCRIPT_MODULES_SOURCE_H

#include "base/bytes.h"

/**
 * Finds line numbers in a module's text for error messages. It does not parse: it skips comments, and takes a
 * name before an '=' for a field.
 */

/**
 * The line (from 1) of the field `path` ("indexes.ByUser.sort_key"). Each part is searched behind the one
 * before it. When a part is missing, the result is the line of the last part found, or else that of the first
 * `return`.
 */
uint32_t pl_source_line_of_field(struct pl_bytes text, struct pl_bytes path);

/** The line where the token `first` is followed by the token `second`; 0: nowhere. */
uint32_t pl_source_line_of_tokens(struct pl_bytes text, struct pl_bytes first, struct pl_bytes second);

/**
 * The line where more than `steps_max` field accesses follow each other in one expression (a.b[c].d...); 0:
 * nowhere. For an error at the end of such a chain, Lua's message walks back over all of it. That takes
 * quadratic time and much of the C stack, and no hook runs there.
 */
uint32_t pl_source_line_of_chain(struct pl_bytes text, uint32_t steps_max);

/**
 * The line with the first character that is not ASCII and stands outside of strings and comments, where Lua
 * cannot read it; 0: nowhere. `text` is UTF-8, and `character` becomes a view of it. The result is exact up
 * to the place where Lua stops reading.
 */
uint32_t pl_source_line_of_foreign(struct pl_bytes text, struct pl_bytes *character);

/**
 * The next token from `*at` on, which it advances: a word, a string with its quotes or brackets, or an operator.
 * Comments are skipped. At the end of the text the token is empty.
 */
struct pl_bytes pl_source_next_token(struct pl_bytes text, size_t *at);

/** True for a string in quotes without escapes. `out` becomes a view of its contents. */
bool pl_source_unquote(struct pl_bytes token, struct pl_bytes *out);

/** True if `word` is one of `words`, which has a space before and after each. */
bool pl_source_is_among(struct pl_bytes word, const char *words);

/** A token with its neighbours, and whether it is inside a function. */
struct pl_source_scan {
    struct pl_bytes text;
    size_t at;
    struct pl_bytes before, token, after;
    uint32_t depth; /* of blocks, counted from the outermost function; 0: the file's own code */
};

/** A scan that stands before the first token. */
struct pl_source_scan pl_source_scan_begin(struct pl_bytes text);
/** False at the end of the text. */
bool pl_source_scan_next(struct pl_source_scan *scan);

/** True for a name, a keyword or a numeral. */
bool pl_source_is_word(struct pl_bytes token);
/** True for a name or a keyword, except nil, true and false. */
bool pl_source_is_name(struct pl_bytes token);

/** Advance over the next tokens if they match `pattern`, whose elements are as for pl_source_is_among(), or "" for any name. */
bool pl_source_take(struct pl_source_scan *scan, const char *const *pattern);
#define PL_TOKENS(...) ((const char *const[]){ __VA_ARGS__, NULL })

/** Advance from a function's name to the end of its arguments. */
void pl_source_skip_arguments(struct pl_source_scan *scan);

/** The line (from 1) of the byte `at`. */
uint32_t pl_source_line_at(struct pl_bytes text, size_t at);

#endif
