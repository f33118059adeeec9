/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_TOP_SECTIONS_H
#define PL_CLI_TOP_SECTIONS_H

#include "cli/top/probe.h"
#include "cli/top/sheet.h"

/** What `perilune top` shows, added up over all nodes that answer. A rate is that between a node's last two samples. */
enum pl_top_section {
    PL_TOP_PROBLEMS,
    PL_TOP_NODES,
    PL_TOP_PROCEDURES,
    PL_TOP_TABLES,
    PL_TOP_KEYS,
    PL_TOP_SLOW_REQUESTS,
    PL_TOP_CONNECTIONS,
    PL_TOP_SPACE,
    PL_TOP_SECTION_COUNT,
};

/**
 * Fill a zeroed sheet for each section. They have views into the probes, so hold their lock until you are done with the
 * sheets. Deinit those after a failure too. PL_ENOMEM.
 */
int pl_top_sections_fill(const struct pl_top_probes *probes, uint64_t now_ms,
                         struct pl_sheet sheets[PL_TOP_SECTION_COUNT]);

#endif
