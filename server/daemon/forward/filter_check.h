/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_FORWARD_FILTER_CHECK_H
#define PL_DAEMON_FORWARD_FILTER_CHECK_H

#include "daemon/forward/leg.h"

/**
 * The sender's part of model/filter_check.h, for `leg->done` of a walk whose reply has questions. It asks the items' groups, and
 * repeats the walk if one of them cannot decide. Then it calls `leg->done` again, perhaps before it returns. By then the operation
 * has its rows and a reply without questions, or else a failure and none of these rows. Only scatter.c calls this.
 */
void pl_filter_check_run(struct pl_leg *leg);

#endif
