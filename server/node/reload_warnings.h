/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_RELOAD_WARNINGS_H
#define PL_NODE_RELOAD_WARNINGS_H

#include "engine/script/diagnostics/log.h"

/** Collects the warnings that a reload would log, for the reply of RELOAD CHECK. Begin with zeroes, and do not move it. */
struct pl_reload_warnings {
    struct pl_logger logger;
    struct pl_script_log
        *script_log; /* writes to `logger`. It has no memory of earlier loads, so it leaves nothing out */
    char *lines;
    size_t lines_len;
};

/** The values of `hidden` are redacted. Close it after a failure too. PL_ENOMEM. */
int pl_reload_warnings_open(struct pl_reload_warnings *warnings, struct pl_clock clock,
                            struct pl_script_settings *hidden);

/** The scripts that use `script_log` must be freed first. */
void pl_reload_warnings_close(struct pl_reload_warnings *warnings);

/** Append `,"warnings":[{"event":..,"details":..}]`, unless there are none. PL_ENOMEM. */
int pl_reload_warnings_write(struct pl_reload_warnings *warnings, struct pl_buf *out);

#endif
