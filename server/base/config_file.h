/* SPDX-License-Identifier: MIT */
#ifndef PL_BASE_CONFIG_FILE_H
#define PL_BASE_CONFIG_FILE_H

#include "base/error.h"

#include <stdio.h>

/**
 * The syntax of perilune.conf, which does not depend on the settings:
 *
 *     # a comment begins at a line's start, or after a blank
 *     key = value              # blanks around a value do not belong to it
 *     key = " # and 'these' "  # between quotes, " or ', everything does; the quote itself stands there twice
 *
 * A no-break space is a space, except between quotes.
 */
struct pl_config_line {
    struct pl_bytes key; /* empty: the line has no setting */
    struct pl_bytes value;
};

/**
 * Read a line, without its end. The results are views of `text`, where quotes are removed. PL_ECONFIG, with a
 * sentence.
 */
int pl_config_line_read(char *text, size_t len, struct pl_config_line *out, struct pl_reason *why);

/**
 * Whether an error message may quote `text`, which was found in place of a setting's name. It may be a secret from another
 * file, so only short words without digits, spaces or colons are quoted.
 */
bool pl_config_may_quote(struct pl_bytes text);

/**
 * Whether a setting's value looks like a secret that was given in the wrong place: ID:SECRET, a URL with a password, a private
 * key, or a long random word.
 */
bool pl_config_looks_secret(struct pl_bytes value);

/** What a message shows of a setting's value: the value, or "***" if it looks like a secret. */
const char *pl_config_shown(const char *value);

/** What an error message says in place of text that it may not quote. */
#define PL_CONFIG_NOT_SHOWN "(not shown, because it may be a secret)"

/**
 * Write `key = value`, in quotes when they are needed. When a line cannot hold the value, write a comment, so
 * that no wrong value is read back.
 */
void pl_config_line_write(FILE *out, const char *key, const char *value);

#endif
