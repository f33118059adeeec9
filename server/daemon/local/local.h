/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LOCAL_LOCAL_H
#define PL_DAEMON_LOCAL_LOCAL_H

#include "daemon/local/faults.h"
#include "daemon/local/pair_directory.h"
#include "daemon/local/seed.h"

/**
 * The databases of a server for tests: `perilune local`, or `perilune serve --in-memory`.
 *
 * The I/O threads are attached to the main node. If pairs are separate, that one stays empty, and each pair of access key and
 * region gets a node of its own at its first call. So pairs share no table, stream, trigger, backup or token. A node stays open
 * until the server stops.
 *
 *     FOLDER/shared/       the data directory of the main node, unless pairs are separate
 *     FOLDER/HASH/         that of a pair
 *     FOLDER/NAME.new/     while it is being seeded
 */
struct pl_local;

enum { PL_LOCAL_PAIRS_MAX = 256 };

/** Where `perilune local` differs from `perilune serve`. */
struct pl_local_mode {
    bool imitates_local; /* GET / is an error, as in DynamoDB Local */
    bool separates_pairs;
    uint32_t
        pairs_max; /* at most PL_LOCAL_PAIRS_MAX. Each pair has threads, which use some CPU time even when idle */
    bool is_lenient; /* see protocol/dynamo/leniency.h */
    bool exits_with_stdin;
};

/** Texts and the logger, which is required, are lent until pl_local_close(). */
struct pl_local_options {
    struct pl_local_mode mode;
    struct pl_node_options node;
    const char *folder; /* created if it does not exist; NULL: the databases are in memory */
    struct pl_bytes account;
    const char *seed_path;      /* NULL: there is no seed */
    const char *seed_variables; /* may be NULL */
    pl_seed_read_fn read_seed;
};

/** PL_ECONFIG: the seed or a module is wrong. No data directory is made then. */
int pl_local_open(const struct pl_local_options *options, struct pl_local **out, struct pl_reason *why);
/** As pl_node_close(), for all nodes. NULL is allowed. */
void pl_local_close(struct pl_local *local);

const struct pl_local_options *pl_local_options(const struct pl_local *local);
struct pl_node *pl_local_main_node(const struct pl_local *local);
struct pl_faults *pl_local_faults(struct pl_local *local);
/** NULL: it is strict. */
struct pl_dynamo_leniency *pl_local_leniency(struct pl_local *local);

/* Any thread may call the rest. A `pair` is the key's ID, a slash and the region. */

/** The node with the pair's tables. NULL: it is not open yet. Does not wait. */
struct pl_node *pl_local_find(const struct pl_local *local, struct pl_bytes pair);

/** Open the pair's node, unless it is open. Waits. PL_EINVALID: there are too many pairs. */
int pl_local_admit(struct pl_local *local, struct pl_bytes pair, struct pl_reason *why);

/** Drop the pair's tables, streams, backups and faults, and create the tables of the modules and the seed again. Waits. */
int pl_local_reset(struct pl_local *local, struct pl_bytes pair, struct pl_reason *why);

/** Load the modules again in the nodes of all pairs. Waits. Returns the first failure. */
int pl_local_reload_pairs(struct pl_local *local, struct pl_reason *why);

/** The node of the pair that came as number `i`, from 0. NULL after the last, and if `local` is NULL. */
struct pl_node *pl_local_pair_node(const struct pl_local *local, uint32_t i);

/** Call `visit` once for each pair that is open or has a directory. Does not wait. */
void pl_local_visit_pairs(const struct pl_local *local, void (*visit)(void *state, struct pl_bytes pair),
                          void *state);

#endif
