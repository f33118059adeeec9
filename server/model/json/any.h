/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_JSON_ANY_H
#define PL_MODEL_JSON_ANY_H

#include "model/json/json.h"

/**
 * Picking a few members out of any JSON that RFC 8259 allows. The reader of json.h alone would refuse deep nesting and
 * lone surrogates, which other programs do write. Results are views into the text or the arena.
 */

/** Replace each lone surrogate of `text` by \ufffd, and check that it is one JSON value. PL_ESYNTAX, PL_ENOMEM. */
int pl_json_any_prepare(struct pl_buf *text);

/* The rest is for prepared text, and the values in it. Each may return PL_ENOMEM. */

/** Step over a value of any depth. `out` gets its text. */
int pl_json_any_take(struct pl_json_reader *r, struct pl_bytes *out);

/** The text of the first member of `value` with this name. It is empty if there is none, or `value` is no object. */
int pl_json_any_find(struct pl_bytes value, const char *name, struct pl_arena *arena, struct pl_bytes *out);

/** If `value` is a string, `out` gets its contents. Otherwise `out` is unchanged. */
int pl_json_any_read_string(struct pl_bytes value, struct pl_arena *arena, struct pl_bytes *out);

#endif
