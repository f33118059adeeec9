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
 * all nodes, or a copy. It is a copy for certain if its age shows that it ran while the old one still answered.
 */
enum { PL_INSTANCE_TEXT_BYTES = 64 };

/** Zeroes: there is none. */
struct pl_instance {
    uint64_t directory, start;
    uint64_t age_ms;
};

/** The text is empty if there is none. */
void pl_instance_format(struct pl_instance instance, bool is_cluster, char out[PL_INSTANCE_TEXT_BYTES]);

/** A view into `text`. */
struct pl_bytes pl_instance_name(struct pl_bytes text);

/** True if both have a name, and the names differ. */
bool pl_instances_differ(struct pl_bytes a, struct pl_bytes b);

/** True if `text` is of a cluster that may have started since another instance last answered, `silent_ms` ago. */
bool pl_instance_may_be_restart(struct pl_bytes text, uint64_t silent_ms);

#endif
