/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LOOP_CENSUS_H
#define PL_DAEMON_LOOP_CENSUS_H

#include "daemon/loop/loop.h"

/**
 * Log which addresses and access keys hold the most connections. It is for a server that accepts no more, where
 * nobody can ask for CLIENTS.
 *
 * Returns at once. The loops count their clients one after the other, and the last one logs. Nothing is logged if
 * one of them is stopping, or without memory. Any thread may call it while all the loops exist.
 */
void pl_census_log(struct pl_loop *const *loops, uint32_t loop_count);

#endif
