/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_DIGEST_H
#define PL_NODE_DIGEST_H

#include "model/key.h"
#include "node/node.h"

/**
 * One replica's part in a comparison (comparison.h). A *digest* is a hash of a range of records, as of one log entry. Only the
 * log and state transfers change those records, so sound replicas have equal digests, and end the range at the same key. Records
 * that each replica writes for itself are left out (engine/shard/heads.h).
 *
 * The numbers of both enums travel between nodes. A digest that is computed in another way needs a new action.
 */
struct pl_digest_request {
    enum pl_digest_action {
        PL_DIGEST_POSITION, /* only report the applied entry */
        PL_DIGEST_READ,
        PL_DIGEST_REJECT, /* the replica differs from two that agree, and must count as corrupt */
        PL_DIGEST_ACTIONS,
    } action;
    uint16_t group, replica;
    uint64_t entry;
    uint32_t bytes;     /* the range ends after about so many */
    struct pl_key from; /* empty: the first record */
};

struct pl_digest_answer {
    enum pl_digest_status {
        PL_DIGEST_SILENT, /* no answer has come */
        PL_DIGEST_DONE,
        PL_DIGEST_AHEAD,  /* it had applied a later entry already */
        PL_DIGEST_BEHIND, /* it has not reached the entry in time */
        PL_DIGEST_BUSY,   /* it lacks memory, threads or readers */
        PL_DIGEST_ABSENT, /* the replica has left the node, or is being copied */
        PL_DIGEST_DAMAGED,
        PL_DIGEST_UNREADABLE,
        PL_DIGEST_STATUSES,
    } status;
    uint64_t entry; /* that it had applied */
    uint64_t digest;
    struct pl_key next; /* the first key after the range; empty: there is none */
};

/**
 * Any thread. Only PL_DIGEST_READ waits: up to 2 s for its entry, and then for the disk. A read that reaches the last record
 * counts as the end of a scrub, so the caller must have asked for all records before it.
 */
void pl_digest_serve(struct pl_node *node, const struct pl_digest_request *request,
                     struct pl_digest_answer *out);

#endif
