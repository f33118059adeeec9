/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_CLIENT_JSON_MEMBER_H
#define PL_CLI_CLIENT_JSON_MEMBER_H

#include "base/arena.h"

/** One member of a JSON object as it is written: a view into `json`, empty when there is none. */
struct pl_bytes pl_json_member_find(struct pl_bytes json, const char *wanted, struct pl_arena *arena);

/** Take the next element from the front of a JSON array, as it is written. False: none is left, or it is malformed. */
bool pl_json_element_take(struct pl_bytes *array, struct pl_bytes *out);

#endif
