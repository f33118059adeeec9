/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_EMBEDDED_H
#define PL_NODE_EMBEDDED_H

#include "node/node.h"

/** What an embedding program asks of a single node without threads. Each function returns when its work is done. */

/**
 * Load the node's scripts again from the texts that it has, with the current parts of its program (engine/script/program.h).
 * `done` is called as for pl_node_reload(). `*has_switched` is true if the new scripts are in use, which they may be
 * after a failure too.
 */
int pl_node_apply_program(struct pl_attachment *attachment, pl_node_done_fn done, void *state,
                          bool *has_switched, struct pl_reason *why);

/** For engine/shard/direct_fill.h. The shard has finished what it can. */
struct pl_shard *pl_node_idle_shard(struct pl_node *node);

/** As pl_attachment_flush(), but with PL_SYNC_ALWAYS the writes are not durable until pl_node_sync(). */
void pl_node_flush_unsynced(struct pl_attachment *attachment);
/** PL_EUNSURE: the sync has failed. */
int pl_node_sync(struct pl_node *node);

/** Delete expired items and old stream records now, whatever their periods are. True: something was written. */
bool pl_node_run_timed_work(struct pl_node *node);

/** Keep jobs and webhooks from running long after `wait_ms` from now. 0 ends that. */
void pl_node_set_wait(struct pl_node *node, uint32_t wait_ms);

/** Delete all expired items now, as far as writes are possible. */
void pl_node_delete_expired(struct pl_node *node);

/** Store a step forward of the clock that is in doubt. If the program is killed, its next run then knows the true age of what it wrote. */
void pl_node_store_clock_step(struct pl_node *node);
/** How long an expired item may wait for that. */
uint64_t pl_node_expiry_period_ms(const struct pl_node *node);

/** pl_script_checker() of the modules in use. */
const struct pl_call_checker *pl_node_call_checker(struct pl_node *node);

/** Milliseconds until items may expire, runs can be merged, or the sync interval ends. UINT64_MAX: none applies. */
uint64_t pl_node_timed_work_ms(struct pl_node *node);

/**
 * Write a backup into the directory `path`, which is new or empty, in the format of `perilune backup`. After a failure
 * nothing is left of it. PL_EINUSE, PL_ENOTFOUND, PL_EIO, PL_EFULL, PL_ECORRUPT, PL_ENOMEM.
 */
int pl_node_write_backup(struct pl_node *node, const char *path, struct pl_reason *why);

#endif
