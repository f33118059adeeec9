/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_RUN_LOOKUP_H
#define PL_STORAGE_STORE_RUN_LOOKUP_H

#include "storage/store/run_list.h"

/** Looks for single keys in a list of runs. It asks their filters, newest first, and searches only where they say yes. Any thread. */

/** The newest record of `key`, which may be a tombstone. PL_ENOTFOUND, PL_ECORRUPT. */
int pl_run_lookup(const struct pl_run_list *list, struct pl_bytes key, struct pl_run_record *out);

/**
 * Prefetch the memory that pl_run_lookup() needs for up to PL_STORE_PREFETCH_MAX keys. Those that must be looked for in the tree are
 * put into `rest`, and their number is returned.
 */
size_t pl_run_lookup_prefetch(const struct pl_run_list *list, const struct pl_bytes *keys, size_t count,
                              struct pl_bytes *rest);

/** False if no run from `first` on has the key, and neither has the tree. This reads no record. */
bool pl_run_lookup_may_have(const struct pl_run_list *list, uint32_t first, struct pl_bytes key);

/**
 * Estimate the size of the record in those runs that `newer` hides; 0: there is none. It reads a block only if the index suggests that
 * the two differ much in size.
 */
uint64_t pl_run_lookup_hidden_bytes(const struct pl_run_list *list, uint32_t first,
                                    const struct pl_run_record *newer);

/**
 * Whether the run has a key that begins with `prefix`, which has PL_PIECE_PREFIX_BYTES. `hash` is pl_filter_hash() of it.
 */
enum pl_filter_answer pl_run_ask_prefix(const struct pl_run *run, struct pl_bytes prefix, uint64_t hash);

/**
 * Call `visit` with the bytes that a read of `range` will probably touch, for each run, until it returns false. Returns true if the
 * read needs the tree too.
 */
bool pl_run_lookup_spans(const struct pl_run_list *list, const struct pl_store_range *range,
                         bool (*visit)(void *arg, struct pl_bytes span), void *arg);

/** True if the filters of several runs say maybe, so that a lookup may need more than the block that pl_run_lookup_spans() gives. */
bool pl_run_lookup_is_ambiguous(const struct pl_run_list *list, struct pl_bytes key);

/** A block, up to `more` that follow it in a walk within `prefix`, and one more on each side, into which a walk looks to find its ends. */
struct pl_bytes pl_run_lookup_blocks(const struct pl_piece *piece, uint32_t block, struct pl_bytes prefix,
                                     uint32_t more, bool is_descending);

#endif
