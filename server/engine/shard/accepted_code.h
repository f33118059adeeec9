/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_ACCEPTED_CODE_H
#define PL_ENGINE_SHARD_ACCEPTED_CODE_H

#include "engine/shard/shard.h"

/**
 * The checks at load (engine/script/diagnostics/findings.h) refuse only changed code, so a release with a new check stops no database.
 *
 * A cluster has accepted the modules in its catalog. A single server reads its modules from a folder, so its catalog has a record of
 * their hashes (engine/catalog/catalog.h). A database with neither is from an earlier release or from a restore, and accepts any code
 * once.
 */

/** PL_ECONFIG with the first finding of `script` whose code is not accepted. PL_ENOMEM, PL_EIO, PL_ECORRUPT. */
int pl_shard_check_code(struct pl_shard *shard, const struct pl_script *script, struct pl_reason *why);

/** On a single server, append the effect that makes `script`, which may be NULL, the accepted code, unless it is already. Fails as above. */
int pl_shard_accept_code(struct pl_shard *shard, const struct pl_script *script, struct pl_buf *change);

/** Warn of each finding of `script`. */
void pl_shard_log_findings(const struct pl_script *script, const struct pl_logger *logger);

#endif
