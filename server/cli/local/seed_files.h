/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_LOCAL_SEED_FILES_H
#define PL_CLI_LOCAL_SEED_FILES_H

#include "daemon/local/seed.h"

/**
 * The pl_seed_read_fn for --seed. `path` is a file, or a folder whose entries are read in the order of their names: first those
 * that define tables (seed_plan.h), then the items. A file of items is named after its table, which a Lua module may define.
 * PL_ECONFIG: the message names the file and the place.
 */
int pl_seed_files_read(struct pl_local_seed *seed, const char *path, struct pl_local_session *session,
                       struct pl_reason *why);

#endif
