/* SPDX-License-Identifier: MIT */
#ifndef PL_BASE_TEXT_H
#define PL_BASE_TEXT_H

#include "base/error.h"

#include <stdio.h>

/** What people write by hand: text files as the editors of all systems save them, and names with typing errors. */

#define PL_TEXT_NOT_UTF8 "the file is not UTF-8: please save it as UTF-8"

/**
 * Remove the byte-order mark of UTF-8 and make each line end (CR LF, CR) a line feed, in place: the text
 * never grows. PL_ECONFIG, with PL_TEXT_NOT_UTF8: it has a zero byte, which no text in UTF-8 needs, and is unchanged.
 */
int pl_text_clean(char *text, size_t *len, struct pl_reason *why);

/** The first line, from 1, with bytes that are not UTF-8. 0: there is none. */
uint32_t pl_text_line_of_other_encoding(struct pl_bytes text);

/**
 * The number of letters to add, leave out, replace or swap with their neighbour to turn one name into the
 * other. UINT32_MAX when a name has more than 63 bytes.
 */
uint32_t pl_text_distance(struct pl_bytes a, struct pl_bytes b);

/**
 * Append `text` as valid UTF-8 that a terminal only displays. Control characters except the line feed, and bytes that are
 * not UTF-8, become escapes such as \u009b. JSON without line breaks keeps its meaning.
 */
void pl_text_escape(struct pl_buf *out, struct pl_bytes text);

/** fprintf() for text that others have stored. It is escaped if `is_for_person`, or if `out` is a terminal. */
void pl_text_print(FILE *out, bool is_for_person, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/** Copy `from`, or as much of it as there is room for, its NUL included. NULL is an empty text. */
void pl_text_fill(char *to, size_t room, const char *from);

/** A number of bytes as people read it: "0.3 MB", "412 MB", "3.1 GB". */
enum { PL_TEXT_SIZE_MAX = 32 };
void pl_text_size(char to[PL_TEXT_SIZE_MAX], double bytes);

#endif
