/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_INSTANCE_H
#define PL_MODEL_INSTANCE_H

#include "base/bytes.h"

/**
 * A copy of a database has the ID of its original. Clients tell the two apart by their *instance*, which has this text:
 *
 *     directory "-" start                a single server. Both are hexadecimal
 *     directory "-" start "/" age_ms     a cluster. What precedes the slash is the instance's *name*
 *
 * `directory` comes from the device and the inode, so it outlasts a restart. A cloned machine may have the same. `start` is random.
 * A cluster has the name of its first leader, and keeps it for as long as any of its nodes runs. So a new name is a restart of
 * all nodes, or a copy. It counts as a copy if it has another `directory`, or if its age shows that it ran while the old one still
 * answered.
 *
 * A majority that restarts while a node is cut off begins a second instance too. When they meet, that node gives up its own, and the
 * text gains "/" and the `start` of that *former* one, which clients may still know.
 */
enum { PL_INSTANCE_TEXT_BYTES = 64 };

/** Zeroes: there is none. */
struct pl_instance {
    uint64_t directory, start;
    uint64_t age_ms;
    uint64_t former; /* 0: none */
};

/** The text is empty if there is none. */
void pl_instance_format(struct pl_instance instance, bool is_cluster, char out[PL_INSTANCE_TEXT_BYTES]);

/** A view into `text`. */
struct pl_bytes pl_instance_name(struct pl_bytes text);

/** True if both have a name, and `reported` is neither `known` nor has it as its former one. */
bool pl_instances_differ(struct pl_bytes known, struct pl_bytes reported);

bool pl_instances_share_directory(struct pl_bytes known, struct pl_bytes reported);

/** True if `reported` is of a cluster that may be a restart of `known`, which last answered `silent_ms` ago. */
bool pl_instance_may_be_restart(struct pl_bytes known, struct pl_bytes reported, uint64_t silent_ms);

#endif
