/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LINE_STATUS_H
#define PL_DAEMON_LINE_STATUS_H

#include "daemon/line/handlers.h"

/** The handlers of the verbs that give any client what the commands and the admin port know. */

bool pl_line_status_run_health(struct pl_request *request);
bool pl_line_status_run_metrics(struct pl_request *request);
int pl_line_status_answer_whoami(struct pl_line_control *control);

#endif
