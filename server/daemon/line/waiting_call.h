/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LINE_WAITING_CALL_H
#define PL_DAEMON_LINE_WAITING_CALL_H

#include "daemon/line/request.h"

/**
 * A client's CALL with WAIT, at the node or cache that the client has asked. The opening comment of
 * waiting_call.c has its states and its normal path.
 */

/** As pl_request_run(), for a parsed request whose `link` is that of a struct pl_client. */
bool pl_waiting_call_run(struct pl_request *request);

/** End the wait of a request that is under way, as if its time were over. It gets its reply in a later turn. */
void pl_waiting_call_cancel(struct pl_request *request);

/** The memory that a call with such a line is counted with, and that the calls of one loop may have. SIZE_MAX: no limit. */
size_t pl_waiting_call_bytes(size_t line_len);
size_t pl_waiting_calls_bytes_max(size_t budget_bytes);

/** Interrupt the calls whose clients have left. They end in later turns. */
void pl_waiting_calls_withdraw(struct pl_loop *loop);

/** Call this about once a second. It lets connections go on whose calls have taken so long that they must be parked. */
void pl_waiting_calls_tick(struct pl_loop *loop);

/** The loop has new access keys. Close the connections whose waiting calls they do not allow. */
void pl_waiting_calls_check_keys(struct pl_loop *loop);

/* --- at the node that runs an attempt --- */

/** An attempt that is forwarded as a line asks for its working time with this body. */
#define PL_WORKING_TIME_REQUEST "TIME"

/** Give a CALL that has just come back from a router its working time (model/call_wait.h), if it was allowed to wait. */
void pl_waiting_call_note_time(struct pl_operation *op);

/** The same for a line that has asked for it. The time is appended to `out`, and the reply must follow it. */
void pl_waiting_call_write_time(struct pl_operation *op, struct pl_buf *out);

#endif
