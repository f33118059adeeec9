/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_CATALOG_SCHEMA_REQUEST_H
#define PL_ENGINE_CATALOG_SCHEMA_REQUEST_H

#include "engine/catalog/catalog.h"
#include "engine/script/script.h"
#include "model/operation.h"

/**
 * Apply a CREATE, ALTER, DROP or REGION_ALTER to `next`, a copy of the catalog, and append its effects to `change`. `script` holds
 * the loaded modules and may be NULL; their tables can only be changed by a reload. A DROP by PL_ACTOR_RAW without a
 * name drops all tables, streams and backups. A refusal's message goes into the reply of `op`.
 * After a failure the caller frees `next` and `change`.
 */
int pl_schema_request_apply(struct pl_catalog *next, struct pl_operation *op, struct pl_script *script,
                            int64_t now_ms, struct pl_buf *change);

#endif
