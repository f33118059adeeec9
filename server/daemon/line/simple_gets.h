/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LINE_SIMPLE_GETS_H
#define PL_DAEMON_LINE_SIMPLE_GETS_H

#include "daemon/line/connection.h"

/**
 * The short path of gets. It answers the simple gets (protocol/line/line_simple_get.h) of one table at the front of
 * `in`, PL_STORE_PREFETCH_MAX at most. They share one request, which never waits, and their lines are not copied.
 *
 * Returns how many bytes of `in` it has answered. It leaves a get to the general path if that must wait, travel or
 * fail, except for lack of throughput. The caller has checked that the connection has room for a request.
 */
size_t pl_simple_gets_answer(struct pl_connection *c, struct pl_bytes in);

#endif
