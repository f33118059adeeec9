/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_TOP_PROBLEMS_H
#define PL_CLI_TOP_PROBLEMS_H

#include "cli/top/probe.h"
#include "cli/top/sheet.h"

/** Fill a zeroed sheet with the reply to PROBLEMS, as pl_top_sections_fill() does. An incomplete reply adds a first row. PL_ENOMEM. */
int pl_top_problems_fill(const struct pl_top_probes *probes, struct pl_sheet *sheet);

#endif
