/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_LINE_LINE_SIMPLE_GET_H
#define PL_PROTOCOL_LINE_LINE_SIMPLE_GET_H

#include "model/json/simple_key.h"

/** `[#tag] GET table key` with single blanks, a simple key (model/json/simple_key.h) and no clause. All are views. */
struct pl_line_simple_get {
    struct pl_bytes text, tag, rest; /* as in struct pl_line */
    struct pl_bytes table;
    struct pl_simple_key key;
    size_t len; /* of the line with its end */
};

/** True if `in` begins with such a line, and has its end. Otherwise `out` is undefined. */
bool pl_line_take_simple_get(struct pl_bytes in, struct pl_line_simple_get *out);

#endif
