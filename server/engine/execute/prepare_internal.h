/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_PREPARE_INTERNAL_H
#define PL_ENGINE_EXECUTE_PREPARE_INTERNAL_H

#include "engine/execute/prepare.h"

/**
 * What the files that prepare an operation share. No other file includes this.
 *
 *     prepare_request.c   what can be checked without the table; expressions are parsed
 *     prepare.c           against the table: reads and writes of one item, batches
 *     prepare_walk.c      against the table: queries and scans
 *     prepare_search.c    searches of vector indexes
 *     lookup.c            gets by a unique value
 */

/* Beginnings of DynamoDB's sentences, and the arguments of "%.*s". */
#define P                "One or more parameter values were invalid: "
#define BAD_STARTING_KEY "The provided starting key is invalid"
#define SCHEMA_MISMATCH  "The provided key element does not match the schema"
#define NAME(bytes)      (int)(bytes).len, (bytes).data

/** The operation is refused with `sentence`. Returns PL_EINVALID. */
int pl_prepare_refuse(struct pl_operation *op, const char *sentence);

/**
 * The sentence for a key by which an item is looked up. It does not name a missing attribute or one of the
 * wrong type.
 */
int pl_prepare_lookup_failure(enum pl_key_found found, const struct pl_key_schema *keys,
                              const struct pl_key_attribute *bad, struct pl_item item, struct pl_reason *why);

/** How many attributes an item has at its top. */
uint32_t pl_prepare_attribute_count(struct pl_item item);

/** PL_EINVALID when a path leads into a key attribute of the table or an index: a key has no parts. */
int pl_prepare_check_key_paths(struct pl_operation *op, struct pl_path_list paths);

/** A QUERY or SCAN whose table is found: its index, range of keys and start. */
int pl_prepare_walk(struct pl_operation *op);

/** The checks of a SEARCH that need no table. Its expressions are parsed. */
int pl_prepare_search_request(struct pl_operation *op);

/** A SEARCH whose table is found: its index, vector and tenant. */
int pl_prepare_search(struct pl_operation *op);

/** Refuse a PUT whose item is too large. */
int pl_prepare_check_size(struct pl_operation *op);

/** True if `op`, which has an update, sets a key attribute of an index to an empty constant. */
bool pl_prepare_empties_index_key(const struct pl_operation *op);

#endif
