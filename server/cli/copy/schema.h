/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_COPY_SCHEMA_H
#define PL_CLI_COPY_SCHEMA_H

#include "cli/copy/copy.h"

/** The definitions of the source and the target. For the main thread. */

/** The element of `object[list]` whose `member` is `text`, or NULL. */
const cJSON *pl_copy_schema_find(const cJSON *object, const char *list, const char *member, const char *text);

/** The definition in a table's description of the attribute that an element of a key schema names, or NULL. */
const cJSON *pl_copy_schema_attribute(const cJSON *table, const cJSON *element);

/** For the description of a table or of an index. */
bool pl_copy_schema_is_deleting(const cJSON *described);

/**
 * Read a table's description and ID. PL_ENOTFOUND. PL_EMISMATCH: it is being deleted, or was created again since it was last
 * described.
 */
int pl_copy_schema_describe(struct pl_copy_table *table, enum pl_copy_side side, struct pl_reason *why);
int pl_copy_schema_describe_ttl(struct pl_copy_table *table, enum pl_copy_side side, struct pl_reason *why);
/** Both of those, for both sides. */
int pl_copy_schema_describe_both(struct pl_copy_table *table, struct pl_reason *why);

/** The time by the source's clock, as its last description gave it. It can be a second behind. */
int64_t pl_copy_source_now_ms(const struct pl_copy *copy);

/** The source's time, but not much later than the target's. So one wrong clock cannot make a missing item look expired. */
int64_t pl_copy_expiry_now_ms(const struct pl_copy *copy);

bool pl_copy_schema_has_stream(const struct pl_copy_table *table);

/** Fails if the target has other keys than its source, or is itself a source. */
int pl_copy_schema_check_target(const struct pl_copy_table *table, struct pl_reason *why);
int pl_copy_schema_check_empty(const struct pl_copy_table *table, struct pl_reason *why);

/** Create the target on demand, with the source's local indexes and time to live, and wait for it. It can be repeated. */
int pl_copy_schema_create(struct pl_copy_table *table, struct pl_reason *why);

/** True if the source has a global or vector index that the target lacks. */
bool pl_copy_schema_lacks_index(const struct pl_copy_table *table);

/**
 * Begin the next global or vector index that the target lacks, unless it is busy. `*is_complete`: all are active.
 * They come after the scan, because a table can hold items that a later index has skipped, and that a put would refuse.
 */
int pl_copy_schema_add_index(struct pl_copy_table *table, bool *is_complete, struct pl_reason *why);

#endif
