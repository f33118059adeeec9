/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_LINE_LINE_REPLY_H
#define PL_PROTOCOL_LINE_LINE_REPLY_H

#include "base/error.h"

/**
 * Takes apart the replies of the line protocol. A reply is any number of ROW lines, and then a line of another kind.
 *
 *     [#tag ]OK[ json]    [#tag ]ROW json    [#tag ]END json    [#tag ]ERR Code message
 */
enum pl_reply_kind { PL_REPLY_OK, PL_REPLY_ERR, PL_REPLY_ROW, PL_REPLY_END, PL_REPLY_MALFORMED };

/** Views into the line, without its line feed. A part that is missing is empty. */
struct pl_reply_line {
    enum pl_reply_kind kind;
    struct pl_bytes tag;  /* with its # */
    struct pl_bytes text; /* what follows the kind's word; of a malformed line, what follows the tag */
    struct pl_bytes code, message; /* the two parts of an ERR's text */
};

/** The line feed at the end of `line` is optional. */
struct pl_reply_line pl_reply_line_read(struct pl_bytes line);

/** The last of `lines`, which says how the reply has ended. */
struct pl_reply_line pl_reply_line_read_last(struct pl_bytes lines);

/** True for an ERR with the code of `error`. Several errors may have that code. */
bool pl_reply_line_has_code(const struct pl_reply_line *line, int error);

/** True for an ERR whose message says that a write may or may not have happened. */
bool pl_reply_line_is_unsure(const struct pl_reply_line *line);

/** 0 unless it is an ERR. Otherwise PL_EUNSURE, or the first error of base/error.h with its code, or PL_EIO. */
int pl_reply_line_error(const struct pl_reply_line *line);

#endif
