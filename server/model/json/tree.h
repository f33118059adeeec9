/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_JSON_TREE_H
#define PL_MODEL_JSON_TREE_H

#include "base/bytes.h"

#include <cjson/cJSON.h>

/**
 * Reading and building trees of cJSON: definitions, descriptions and reports. Items never become such trees, because
 * a double loses digits (see json.h).
 */

/* ---- reading: names are case-sensitive, and `object` may be NULL or of another type ---- */

/** NULL if there is no such member. */
cJSON *pl_json_get(const cJSON *object, const char *name);
cJSON *pl_json_find(const cJSON *object, struct pl_bytes name);

/** `otherwise` if the member is missing or has another type. The text belongs to the tree. */
const char *pl_json_get_text(const cJSON *object, const char *name, const char *otherwise);
double pl_json_get_number(const cJSON *object, const char *name, double otherwise);

/** Is `text` an element of `array`? */
bool pl_json_contains(const cJSON *array, const char *text);

/*
 * ---- building ----
 *
 * Like a pl_buf, a tree remembers a lack of memory, so only pl_json_status() or pl_json_print() needs a check.
 * `to` may be NULL, as returned by a step that failed. `name` is copied. It is NULL if `to` is an array.
 */

/** Takes `value`. NULL stands for a lack of memory. Returns `value`, or NULL after it was deleted. */
cJSON *pl_json_add(cJSON *to, const char *name, cJSON *value);

/** These return the new, empty member, or NULL. */
cJSON *pl_json_add_array(cJSON *to, const char *name);
cJSON *pl_json_add_object(cJSON *to, const char *name);
cJSON *pl_json_add_named_object(cJSON *to, struct pl_bytes name);

void pl_json_add_text(cJSON *to, const char *name, const char *text);
void pl_json_add_bytes(cJSON *to, const char *name, struct pl_bytes text);
/** Integers above 2^53 are rounded. */
void pl_json_add_number(cJSON *to, const char *name, double number);
void pl_json_add_bool(cJSON *to, const char *name, bool value);
/** Adds nothing if `value` is false. */
void pl_json_add_if_true(cJSON *to, const char *name, bool value);
/** Add what `json` holds, which is JSON text, or its lack of memory. */
void pl_json_add_raw(cJSON *to, const char *name, const struct pl_buf *json);

/** Record that something could not be added to `to` for lack of memory. */
void pl_json_fail(cJSON *to);

/** 0, or PL_ENOMEM if `json` is NULL or anything in it is incomplete. Walks the tree. */
int pl_json_status(const cJSON *json);

/** Append `json` without white space. A lack of memory, also while it was built, makes `out` fail. Returns the status of `out`. */
int pl_json_print(const cJSON *json, struct pl_buf *out);

/** The same, and delete `json`. */
int pl_json_print_and_delete(cJSON *json, struct pl_buf *out);

#endif
