/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LINE_RELOAD_H
#define PL_DAEMON_LINE_RELOAD_H

#include "daemon/line/request.h"

/**
 * Runs RELOAD and RELOAD CHECK, and returns as pl_request_run(). A node that does not lead refuses the request with the modules
 * in `answer`, so that they are forwarded. While no voter can load the stored modules there is no leader to forward them to.
 * They then go to a voter, which stores them when it is next elected.
 */
bool pl_reload_run(struct pl_request *request);

#endif
