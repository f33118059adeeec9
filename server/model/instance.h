/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_INSTANCE_H
#define PL_MODEL_INSTANCE_H

#include "base/bytes.h"

/**
 * A copy of a database has the ID of its original. Clients tell the two apart by their *instance*, which has this text:
 *
 *     directory "-" start                a single server. Both are hexadecimal
 *     directory "-" start "/" age_ms     a cluster. What precedes the slash is the instance's *name*
 *     directory "-" start "/"            the same at a node that has no leader
 *     directory "-" start "/cut"         and at one that is cut off from the majority
 *
 * `directory` comes from the device and the inode, so it outlasts a restart. A cloned machine may have the same. `start` is random.
 * A cluster has the name of its first leader, and keeps it for as long as any of its nodes runs. So a new name is a restart of
 * all nodes, or a copy. It counts as a copy if it has another `directory`, or if its age shows that it ran while the old one still
 * had a leader.
 *
 * A majority that restarts while a node is cut off begins a second instance too. When they meet, that node gives up its own, and the
 * text gains "/" and the `start` of that *former* one, which clients may still know.
 *
 * A server that founds a cluster gets a new ID, because two clusters that were founded from copies must never accept each other's
 * nodes. The founder reports its earlier ID as `founded_from`. A client follows it if the address and `directory` are the same too.
 */
enum { PL_INSTANCE_TEXT_BYTES = 64 };

/** Zeroes: there is none. */
struct pl_instance {
    uint64_t directory, start;
    uint64_t age_ms;
    uint64_t former; /* 0: none */
};

enum pl_instance_host {
    PL_INSTANCE_OF_SERVER,
    PL_INSTANCE_WITH_LEADER,
    PL_INSTANCE_WITHOUT_LEADER,
    PL_INSTANCE_CUT_OFF
};

/** The text is empty if there is none. */
void pl_instance_format(struct pl_instance instance, enum pl_instance_host host,
                        char out[PL_INSTANCE_TEXT_BYTES]);

/** A view into `text`. */
struct pl_bytes pl_instance_name(struct pl_bytes text);

/** False only if the text says that there is none. */
bool pl_instance_has_leader(struct pl_bytes text);
bool pl_instance_is_cut_off(struct pl_bytes text);

/** True if both have a name, and `reported` is neither `known` nor has it as its former one. */
bool pl_instances_differ(struct pl_bytes known, struct pl_bytes reported);

bool pl_instances_share_directory(struct pl_bytes known, struct pl_bytes reported);

/** True if `reported` is of a cluster that may be a restart of `known`, which was last seen with a leader `silent_ms` ago. */
bool pl_instance_may_be_restart(struct pl_bytes known, struct pl_bytes reported, uint64_t silent_ms);

#endif
