/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_PROXY_WRITES_H
#define PL_DAEMON_PROXY_WRITES_H

#include "daemon/proxy/proxy.h"

/** What a write invalidates, whichever protocol it came by. A write needs no table before it is sent. */
enum pl_write_outcome {
    PL_WRITE_DONE,
    PL_WRITE_REFUSED, /* the origin has answered with an error; a part may be written all the same */
    PL_WRITE_UNKNOWN, /* it may have been sent, and there is no answer */
};

/**
 * Call this when the origin has answered, failed or timed out, and before the client hears of it. `op` is as a codec has read
 * it, and need not be prepared: a write of one item, a batch, a transaction, CREATE, ALTER, DROP or CALL. Reads are ignored.
 * A write-through is begun here.
 *
 * True: the client may be answered. False, only after a CALL: `task` runs on this thread once it may.
 */
bool pl_proxy_wrote(struct pl_proxy_thread *thread, struct pl_operation *op, enum pl_write_outcome outcome,
                    struct pl_proxy_task *task);

/** The same after a GET or BATCH_GET that was passed through. Without WATCH, a consistent one may have seen newer items. */
void pl_proxy_read_past(struct pl_proxy_thread *thread, const struct pl_operation *op);

/** The same after a call that creates, alters or drops a table. An empty name: it is not known which. */
void pl_proxy_changed_table(struct pl_proxy_thread *thread, struct pl_bytes name,
                            enum pl_write_outcome outcome);

/** Void all entries of a table and its indexes; with an empty name, of all tables. */
void pl_proxy_invalidate_table(struct pl_proxy_thread *thread, struct pl_bytes name);

#endif
