/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_WORKER_LETTER_REQUEST_H
#define PL_NODE_WORKER_LETTER_REQUEST_H

#include "node/worker/triggers.h"

/**
 * Carry out a REPLAY or PURGE on the calling worker, and fill in its reply (node/stream/dead_letters.h). Between two letters of a
 * replay, `renew_script` must give the context the newest modules.
 */
void pl_letter_request_serve(struct pl_triggers *triggers, struct pl_trigger_context *context,
                             void (*renew_script)(struct pl_trigger_context *context),
                             struct pl_operation *op);

#endif
