/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_PROCEDURE_OWN_WRITES_H
#define PL_NODE_PROCEDURE_OWN_WRITES_H

#include "node/procedure/runner.h"

/** Run one page of a query of a table or local index, so that it shows the run's first `write_count` writes. Returns its `rc`. */
[[nodiscard]] int pl_runner_query_with_writes(struct pl_runner *runner, struct pl_operation *query,
                                              uint32_t write_count);

#endif
