/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_DIAGNOSTICS_SENTENCE_H
#define PL_ENGINE_SCRIPT_DIAGNOSTICS_SENTENCE_H

#include "base/error.h"

/** Parts of PL_ESCRIPT's messages. Only these say why a function has failed, once its error has come from another node. */
#define PL_SENTENCE_TIME         " ran longer than "
#define PL_SENTENCE_INSTRUCTIONS "the function ran more than "
#define PL_SENTENCE_MEMORY       "the function used more than "
#define PL_SENTENCE_NOT_LOADED   " is not loaded"
#define PL_SENTENCE_MIGRATION    " fails for the item "

/** True if the message has one of these parts. The same call may then succeed later. */
bool pl_sentence_is_of_passing_failure(const char *message);

/**
 * Turn a script's text into a sentence for a client: one line of UTF-8, whatever bytes it has. Returns `rc`.
 * `why` may be NULL.
 */
int pl_sentence_set(struct pl_reason *why, int rc, struct pl_bytes text);

/** The length of a position such as "orders.lua:12:" at the beginning of `text`, or 0. */
size_t pl_sentence_position_len(struct pl_bytes text);

/** Begin the sentence with "file: " unless it names a file already, as most of Lua's own messages do. */
void pl_sentence_name_file(struct pl_reason *why, const char *file);

struct pl_table;

/** `why` says that a function of `table` is not loaded. Append the table and what defines it. Returns PL_ESCRIPT. */
int pl_sentence_name_table(struct pl_reason *why, const struct pl_table *table);

#endif
