/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_DB_CALL_MISTAKES_H
#define PL_ENGINE_SCRIPT_DB_CALL_MISTAKES_H

#include "engine/script/db/call.h"

/** Arguments of `db` that are valid, but do something else than they seem to. These functions raise an error for them. */

/** Check the text of the option "condition" or "filter". PL_ENOMEM. */
int pl_call_check_condition(lua_State *L, struct pl_call *call, const char *option, struct pl_bytes text);

/** True for a name such as "Address.City" or "Lines[0]". */
static inline bool pl_name_looks_like_path(struct pl_bytes name)
{
    return name.len > 0 && (memchr(name.data, '.', name.len) != NULL ||
                            (name.data[name.len - 1] == ']' && memchr(name.data, '[', name.len) != NULL));
}

/** The table `field` has such a name. In the string form, the path would stand between `before` and `after`. */
void pl_call_report_path(lua_State *L, const char *field, struct pl_bytes name, const char *before,
                         const char *after);

#endif
