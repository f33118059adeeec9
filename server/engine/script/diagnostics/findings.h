/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_DIAGNOSTICS_FINDINGS_H
#define PL_ENGINE_SCRIPT_DIAGNOSTICS_FINDINGS_H

#include "base/bytes.h"
#include "base/error.h"

/**
 * A finding is a mistake that a check at load has found in a module. The module can run nevertheless. Whoever installs it refuses it,
 * unless the database has accepted that code before: see engine/shard/accepted_code.h.
 */
struct pl_finding {
    uint64_t hash; /* of the code that causes it: a module's `text_hash` or `code_hash` (files.h) */
    struct pl_reason message; /* "orders.lua:12: the mistake: its cure" */
};

/** Zeroed memory is an empty list. Failures show in pl_buf_status() of `all`, which the owner frees. */
struct pl_findings {
    struct pl_buf all;
};

/** Further findings are dropped. */
enum { PL_FINDINGS_MAX = 1000 };

static inline size_t pl_findings_count(const struct pl_findings *findings)
{
    return findings->all.len / sizeof(struct pl_finding);
}

static inline struct pl_finding *pl_findings_at(const struct pl_findings *findings, size_t i)
{
    return (struct pl_finding *)(void *)findings->all.data + i;
}

void pl_findings_add(struct pl_findings *findings, uint64_t hash, const char *file, uint32_t line,
                     const char *message);

#endif
