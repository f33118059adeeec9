/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_PROXY_CALL_H
#define PL_DAEMON_PROXY_CALL_H

#include "daemon/http/api_call.h"

/** pl_api_call_run() in a cache. All views of the call are lent until its `done`. */
void pl_proxy_run_call(struct pl_api_call *call);

#endif
