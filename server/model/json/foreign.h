/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_JSON_FOREIGN_H
#define PL_MODEL_JSON_FOREIGN_H

#include "model/json/json.h"

/**
 * Other programs' JSON has objects such as {"$oid":"5f1d"} and {"$set":{"a":1}}, which the plain dialect refuses. Append `item` to
 * `out`, with each of those wrapped in {"$map":...}. An object that has the name and the kind of value of a marker stays one.
 *
 * `item` is an object that pl_json_skip() has accepted, which limits its depth. PL_ENOMEM.
 */
int pl_json_escape_foreign(struct pl_bytes item, struct pl_arena *arena, struct pl_buf *out);

#endif
