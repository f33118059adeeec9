/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_MEMBERSHIP_MODULE_WATCH_H
#define PL_DAEMON_MEMBERSHIP_MODULE_WATCH_H

#include "daemon/membership/cluster.h"
#include "daemon/membership/roster.h"

#include <stdatomic.h>

/**
 * Compares the files of --scripts with the modules that the cluster runs. New files reach the nodes at different times, so with
 * --watch the leader of group 0 reloads only when all members that are up have the same ones.
 *
 * A node with --scripts reports to the leader twice a second, and the leader tells all nodes its own hash. Both are frames of roll_call.h, which older
 * releases ignore. So such a node, like one without --scripts, never agrees.
 *
 *     MODULE_FILES   hash of the files u64, is_superseded u8 (struct pl_module_files)
 *     MODULES        hash of the cluster's modules u64, reloaded_ms u64 (struct pl_node_standing), which 0.7.0 leaves out
 *
 * Begin with zeroes. Called on the main thread, unless a function says otherwise.
 */
struct pl_module_watch {
    struct pl_script_poller *poller; /* NULL: no --scripts */
    struct pl_buf packed;            /* this node's files; empty if they cannot be read */
    struct pl_module_files own;
    uint64_t run_hash; /* of these files, if the cluster has run them since they last changed; else 0 */
    uint64_t sent_ms;
    atomic_bool differs; /* these files are not the cluster's modules. Any thread */

    /* At the leader. */
    uint64_t agreed_hash, replaced_hash; /* of the files that all have, or 0; of the modules that ran then */
    uint64_t due_ms, retry_ms;           /* the time of the next attempt to reload, and the pause after it */
};

/** Start to read the files, if there are any. `options` outlives the watch. PL_ENOMEM. */
int pl_module_watch_open(struct pl_module_watch *watch, const struct pl_cluster_options *options);
void pl_module_watch_close(struct pl_module_watch *watch);

/** Note a PL_FRAME_ROLL_CALL of `from`, under the roster's lock. Other kinds and malformed frames are ignored. Any thread. */
void pl_module_watch_hear(struct pl_roster_node *from, struct pl_bytes payload, uint64_t now_ms);

/** Take new files, call pl_module_watch_compare(), and send the frames that are due. */
void pl_module_watch_tick(struct pl_module_watch *watch, const struct pl_cluster_options *options,
                          const struct pl_roster *roster, struct pl_node *node, struct pl_peers *peers);

/** Of the modules that the cluster runs, also at a node without a replica. 0: not known. */
uint64_t pl_module_watch_running_hash(const struct pl_roster *roster);

/** Update `differs`, and decide whether and when to reload. */
void pl_module_watch_compare(struct pl_module_watch *watch, const struct pl_roster *roster);

/** True if the files should be loaded now. The empty `modules` then gets a copy. While that has no effect, it recurs ever less often. */
bool pl_module_watch_take(struct pl_module_watch *watch, uint64_t now_ms, struct pl_buf *modules);

#endif
