/* SPDX-License-Identifier: MIT */
#include "node/tokens.h"

#include "engine/shard/maintain.h"
#include "node/internal.h"

static int forget(struct pl_shard *shard, void *state)
{
    (void)state;
    return pl_shard_forget_tokens(shard);
}

int pl_node_forget_tokens(struct pl_node *node)
{
    struct pl_host *host = pl_host_hold(node);
    int rc = host == NULL ? PL_ENOTLEADER : pl_driver_call(host->replica->driver, forget, NULL);

    pl_host_release(host);
    return rc;
}
