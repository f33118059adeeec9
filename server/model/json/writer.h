/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_JSON_WRITER_H
#define PL_MODEL_JSON_WRITER_H

#include "model/json/json.h"

/**
 * Writes JSON straight into a buffer, without white space, and places the commas, quotes and escapes.
 *
 *     struct pl_json_writer w = { .out = out };
 *
 *     pl_json_begin_object(&w, NULL);                 {
 *     pl_json_put_bytes(&w, "table", table->name);    "table":"Orders"
 *     pl_json_begin_array(&w, "sizes");               ,"sizes":[
 *     pl_json_put_uint(&w, NULL, 12);                 12
 *     pl_json_end_array(&w);                          ]
 *     pl_json_end_object(&w);                         }
 *     return pl_buf_status(out);
 *
 * `name` is the member's name. It is NULL for an element of an array, for the outermost value, and for the value after
 * pl_json_put_name(). A lack of memory shows in pl_buf_status(). The caller ends what it has begun.
 *
 * Use json/tree.h only for JSON that is read or changed before it is printed.
 */
struct pl_json_writer {
    struct pl_buf *out;

    /* Start with true to continue an object or an array that has members already. */
    bool needs_comma;
};

void pl_json_begin_object(struct pl_json_writer *w, const char *name);
void pl_json_end_object(struct pl_json_writer *w);
void pl_json_begin_array(struct pl_json_writer *w, const char *name);
void pl_json_end_array(struct pl_json_writer *w);

/** Begin a member whose name is data. */
void pl_json_put_name(struct pl_json_writer *w, struct pl_bytes name);

/** A string. JSON cannot hold bytes that are not UTF-8, so each of them becomes U+FFFD, as it does in a name. */
void pl_json_put_bytes(struct pl_json_writer *w, const char *name, struct pl_bytes text);
void pl_json_put_text(struct pl_json_writer *w, const char *name, const char *text);

void pl_json_put_int(struct pl_json_writer *w, const char *name, int64_t number);
void pl_json_put_uint(struct pl_json_writer *w, const char *name, uint64_t number);
void pl_json_put_bool(struct pl_json_writer *w, const char *name, bool value);
void pl_json_put_item(struct pl_json_writer *w, const char *name, enum pl_json_dialect dialect,
                      struct pl_item item);

/** `json` is the text of one value, and is copied without a check. */
void pl_json_put_raw(struct pl_json_writer *w, const char *name, struct pl_bytes json);

/** Returns `w->out`, to which the caller then appends exactly one value, such as with pl_json_write_value(). */
struct pl_buf *pl_json_begin_value(struct pl_json_writer *w, const char *name);

#endif
