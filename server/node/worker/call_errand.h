/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_WORKER_CALL_ERRAND_H
#define PL_NODE_WORKER_CALL_ERRAND_H

#include "node/worker/worker.h"

/**
 * The call has come back with PL_ECONFLICT, and its run wants an errand (node/procedure/call_errands.h). Have that answered. True: the
 * call will come back once more through pl_attachment_return(). False: it has the answer now.
 */
bool pl_call_errand_send(struct pl_workers *pool, struct pl_operation *call);

#endif
