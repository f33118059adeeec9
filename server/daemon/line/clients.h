/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LINE_CLIENTS_H
#define PL_DAEMON_LINE_CLIENTS_H

#include "daemon/line/request.h"

/** The handler of CLIENTS, which lists the connections of this process or closes one. As pl_request_run(). */
bool pl_clients_run(struct pl_request *request);

#endif
