/* SPDX-License-Identifier: MIT */
#include "node/owned.h"

#include "engine/records/ownership.h"
#include "node/internal.h"

#include <stdlib.h>

static int find_spans(struct pl_owned *owned)
{
    struct pl_ownership ownership;
    int rc = pl_snapshot_renew(owned->snapshot);

    if (rc == 0)
        rc = pl_ownership_read(owned->snapshot, owned->host->group, &ownership);
    for (uint32_t p = 0; rc == 0 && p < owned->host->node->partition_count; p++) {
        if (pl_ownership_epoch(&ownership, p) == 0)
            continue;
        if (p == 0 || pl_ownership_epoch(&ownership, p - 1) == 0)
            owned->spans[owned->span_count++].first = (uint16_t)p;
        owned->spans[owned->span_count - 1].last = (uint16_t)p;
    }
    pl_snapshot_reset(owned->snapshot);
    return rc;
}

int pl_owned_open(struct pl_host *host, struct pl_owned *out)
{
    int rc;

    *out =
        (struct pl_owned){ .host = host, .spans = calloc(host->node->partition_count, sizeof *out->spans) };
    rc = out->spans == NULL ? PL_ENOMEM : pl_snapshot_open(host->replica->state, &out->snapshot);
    return rc != 0 ? rc : find_spans(out);
}

void pl_owned_close(struct pl_owned *owned)
{
    if (owned->snapshot != NULL)
        pl_snapshot_close(owned->snapshot);
    free(owned->spans);
}
