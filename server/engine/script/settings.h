/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_SETTINGS_H
#define PL_ENGINE_SCRIPT_SETTINGS_H

#include "base/error.h"

/**
 * A node's `--script-settings`: the values that perilune.setting() returns. Each is treated as a secret.
 *
 * Any thread may call these functions. Where `settings` is only read, NULL means that there are none.
 */
struct pl_script_settings;

enum { PL_SCRIPT_SETTINGS_BYTES_MAX = 256 * 1024 };

int pl_script_settings_new(struct pl_script_settings **out);
void pl_script_settings_free(struct pl_script_settings *settings);

/**
 * Replace the settings by those in `text`, which has the syntax of perilune.conf (base/config_file.h). Fails with
 * PL_ECONFIG ("file:line: ...", quoting nothing of the text) or PL_ENOMEM, and then keeps the previous values.
 */
int pl_script_settings_parse(struct pl_script_settings *settings, const char *file, struct pl_bytes text,
                             struct pl_reason *why);

/** False if there is no such setting. `value` stays valid until the settings are freed. */
bool pl_script_settings_get(struct pl_script_settings *settings, struct pl_bytes name,
                            struct pl_bytes *value);

/**
 * Copy as much of the message `text` as fits into `capacity` bytes, with "***" in place of every value that a
 * setting has or once had. Returns the copy, which is not NUL-terminated.
 *
 * A leading "file.lua:12:" is kept. A short value, such as "on", is hidden only where it is a separate word.
 */
struct pl_bytes pl_script_settings_redact(struct pl_script_settings *settings, struct pl_bytes text, char *to,
                                          size_t capacity);

#endif
