/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LINE_PROBLEMS_H
#define PL_DAEMON_LINE_PROBLEMS_H

#include "daemon/line/request.h"
#include "daemon/rpc/rpc_server.h"

/** The handler of PROBLEMS, which asks every node for its report. As pl_request_run(). */
bool pl_problems_run(struct pl_request *request);

/** The named requests for those reports (daemon/rpc/named.h), and their handlers. They have no body. */
#define PL_PROBLEMS_REQUEST   "problems"
#define PL_JOBS_REQUEST       "jobs"
#define PL_SCRIPT_LOG_REQUEST "script log"

void pl_problems_serve(struct pl_rpc_server *server, uint32_t number, struct pl_bytes body);
void pl_problems_serve_jobs(struct pl_rpc_server *server, uint32_t number, struct pl_bytes body);
void pl_problems_serve_log(struct pl_rpc_server *server, uint32_t number, struct pl_bytes body);

#endif
