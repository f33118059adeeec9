/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_PROCEDURE_ONE_STATE_H
#define PL_NODE_PROCEDURE_ONE_STATE_H

#include "node/procedure/executor.h"

/**
 * No commit validates a scan or a read of a global index. So a procedure that makes one without `unvalidated` may not write, and all its
 * reads must show one state of the database:
 *
 *     one group        it pins a snapshot at the first such read, checks its earlier reads against that, and reads only from it afterwards
 *     several groups   it compares the versions of the partitions that it has scanned (engine/execute/scan_version.h). Global indexes lag
 *
 * A run that cannot have that ends with PL_ECONFLICT, and is repeated. So is one that meets an unmigrated item in its snapshot. That run
 * goes on without the snapshot, and so migrates what the next one will read (migrated.h).
 */
struct pl_runner;

/** Zeroed memory is ready. */
struct pl_one_state {
    struct pl_tables *tables; /* a reference, from when the run has pinned a snapshot. Otherwise NULL */
    bool is_final;            /* with one group: the run can no longer write, so its read set is not needed */
    bool has_outdated_scan;   /* that is why the run has a conflict */
    struct pl_scanned_table *scanned; /* with several groups. In the runner's arena */
};

/** Read from a snapshot from now on, if one can be had. */
void pl_one_state_pin(struct pl_runner *runner);

/** Call these around each page of such a read. A failure is also the reply of `walk`. */
[[nodiscard]] int pl_one_state_begin_page(struct pl_runner *runner, struct pl_operation *walk);
void pl_one_state_end_page(struct pl_runner *runner, const struct pl_operation *walk);

/** The function has ended with `rc`. Returns that, or else an error with its message in `why`. May wait for other groups. */
[[nodiscard]] int pl_one_state_conclude(struct pl_runner *runner, int rc, struct pl_reason *why);

/** Release the snapshot. A second call does nothing. */
void pl_one_state_end(struct pl_runner *runner);

#endif
