/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_LIBRARY_BIND_LOG_H
#define PL_ENGINE_SCRIPT_LIBRARY_BIND_LOG_H

#include "engine/script/diagnostics/log.h"

#include <lua.h>

/**
 * The logging functions of modules:
 *
 *     log.info(...)  log.warn(...)  log.error(...)  print(...)      print is log.info
 *
 * The arguments are shown as by tostring(), and items as JSON, with a tab in between. The module's name and
 * the line stand before them.
 */

enum { PL_PRINTED_BYTES_MAX = 64 * 1024 };

/** The destination of a Lua state's messages. It must outlive the state, and may be changed. */
struct pl_log_outlet {
    struct pl_script_log *log; /* NULL: nowhere */
    /** Not NULL: it gets the messages instead, as lines of UTF-8 without their place. After PL_PRINTED_BYTES_MAX, "..." ends it. */
    struct pl_buf *printed;
    struct pl_buf *held; /* not NULL: messages for `log` wait there for pl_log_write_held() */
};

/** Write the messages that have waited in `held`. They are lost if it has lacked memory. */
void pl_log_write_held(struct pl_script_log *log, const struct pl_buf *held);

/** Push the function that logs at `level`. `outlet` may be NULL: then messages are dropped. */
void pl_log_function_push(lua_State *L, const struct pl_log_outlet *outlet, enum pl_log_level level);

#endif
