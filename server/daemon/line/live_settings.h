/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LINE_LIVE_SETTINGS_H
#define PL_DAEMON_LINE_LIVE_SETTINGS_H

#include "daemon/line/request.h"

/** The handler of CONFIG, which shows and changes the settings that need no restart. As pl_request_run(). */
bool pl_live_settings_run(struct pl_request *request);

#endif
