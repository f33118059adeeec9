/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_OWNED_H
#define PL_NODE_OWNED_H

#include "node/host.h"

/** The partitions that a replica's group owns, with a snapshot in which to read them. Any one thread. */
struct pl_owned {
    struct pl_host *host;
    struct pl_snapshot *snapshot; /* it is reset */
    struct pl_span *spans;        /* NULL: there was no memory */
    uint32_t span_count;
};

/** Hold `host` until pl_owned_close(), which is needed after a failure too. PL_ENOMEM, or an error of the store. */
int pl_owned_open(struct pl_host *host, struct pl_owned *out);
void pl_owned_close(struct pl_owned *owned);

#endif
