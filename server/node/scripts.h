/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_SCRIPTS_H
#define PL_NODE_SCRIPTS_H

#include "node/worker/tasks.h"

struct pl_host;

/** A set of Lua modules on its way into a node: read, loaded, and then switched to. Begin with zeroes. */
struct pl_scripts {
    struct pl_buf packed;     /* engine/script/modules/pack.h */
    struct pl_script *script; /* for the shard */
    struct pl_worker_scripts trigger_scripts, procedure_scripts;
    struct pl_task_modules task_modules;
    struct pl_buf tables;          /* the names of the defined tables, each with a zero behind it */
    struct pl_buf procedures;      /* `defined_procedures` of STATS as JSON; empty if there are none */
    struct pl_buf procedure_names; /* in the form of `tables` */
    struct pl_buf code_hashes;     /* a module's full hash u64 ▸ its own hash u64, wherever they differ */
    struct pl_findings findings;   /* a copy of those of `script` */
    struct pl_script_settings *settings; /* NULL: the node's */
    struct pl_script_log *log;           /* borrowed. NULL: the node's */
};

/** Pack a `--scripts` directory, as described in node/script_folder.h. */
int pl_scripts_read(struct pl_scripts *scripts, const char *path, struct pl_reason *why);

/** Read the node's `--script-settings`, if it has any. After PL_ECONFIG or PL_ENOMEM the previous values stay. */
int pl_node_read_script_settings(struct pl_node *node, struct pl_reason *why);

/** The same for `scripts` alone, which must then never be switched to. The node keeps its values. */
int pl_scripts_read_settings(struct pl_scripts *scripts, const struct pl_node *node, struct pl_reason *why);

/** False if there is no such setting. `value` is valid until the node is closed. */
bool pl_node_script_setting(struct pl_node *node, struct pl_bytes name, struct pl_bytes *value);

/**
 * Load what is packed, on a thread with the stack that Lua needs. PL_ECONFIG, with file, line and field, when a module has a
 * mistake.
 */
int pl_scripts_load(struct pl_scripts *scripts, struct pl_host *host, struct pl_reason *why);

/** The shard has taken `script`: give the rest to its workers. */
void pl_scripts_switch(struct pl_scripts *scripts, struct pl_host *host);

/** On the shard's thread: pl_shard_load(), and if that succeeds, pl_scripts_switch(). */
int pl_scripts_install(struct pl_scripts *scripts, struct pl_host *host, struct pl_shard *shard,
                       struct pl_operation *op);

/** Is `table` among the names of `tables`, which came from a struct pl_scripts? */
bool pl_scripts_define(struct pl_bytes tables, struct pl_bytes table);

void pl_scripts_deinit(struct pl_scripts *scripts);

#endif
