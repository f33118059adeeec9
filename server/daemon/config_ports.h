/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_CONFIG_PORTS_H
#define PL_DAEMON_CONFIG_PORTS_H

#include "daemon/config.h"

/** For config.c: what the settings of the ports need beyond the kinds of their values. Both return PL_ECONFIG. */

/** Check the lists of origins, and set `proxies`. */
[[nodiscard]] int pl_config_read_web_lists(struct pl_config *config, struct pl_reason *why);

/** Refuse the ports that `perilune local` cannot have. */
[[nodiscard]] int pl_config_check_local(const struct pl_config *config, struct pl_reason *why);

#endif
