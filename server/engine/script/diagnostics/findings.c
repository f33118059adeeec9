/* SPDX-License-Identifier: MIT */
#include "engine/script/diagnostics/findings.h"

void pl_findings_add(struct pl_findings *findings, uint64_t hash, const char *file, uint32_t line,
                     const char *message)
{
    struct pl_finding finding = { .hash = hash };

    pl_reason_set(&finding.message, 0, "%s:%u: %s", file, (unsigned)line, message);
    for (size_t i = 0; i < pl_findings_count(findings); i++)
        if (pl_findings_at(findings, i)->hash == hash &&
            strcmp(pl_findings_at(findings, i)->message.text, finding.message.text) == 0)
            return;
    if (pl_findings_count(findings) < PL_FINDINGS_MAX)
        pl_buf_append(&findings->all, &finding, sizeof finding);
}
