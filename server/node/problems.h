/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_PROBLEMS_H
#define PL_NODE_PROBLEMS_H

#include "node/node.h"

/**
 * One node's part of the reply to PROBLEMS, which daemon/line/problem_list.h merges with the others. Nodes of different releases
 * exchange these reports, so fields may only be added:
 *
 *     since        when the node started, in seconds since 1970
 *     partitions   the numbers of those that it leads, and has examined
 *     leads_jobs   true at the leader of group 0
 *     unknown_jobs the names of the jobs whose latest result that leader does not know
 *     rows         as in the reply, without `node` and `summary`. Several may describe the same thing
 *
 * A job has a row at the leader if its latest result is stored, and otherwise at the node that remembers it. The row has a leader's
 * `term`, and in a cluster the node's name in `ran_on`. Its `count` is 0 after a success, which cancels the failures of earlier terms.
 * A script's failure has the `place` in its file. A row about storage has its summary in `event`, where 0.5.0 looks for it.
 *
 * The report for PROBLEMS LOG has only `since` and `rows`. That for PROBLEMS JOBS has no rows. At the leader of group 0, it has the
 * leader's `term`, and `jobs` as in STATS.
 */
enum pl_problems_subject { PL_PROBLEMS_LIST, PL_PROBLEMS_LOG, PL_PROBLEMS_JOBS };

/**
 * Make the report on another thread. After 0, `done` is called once on the attachment's thread, and in a node without threads
 * before this returns. PL_ENOMEM.
 */
int pl_node_report_problems(struct pl_attachment *attachment, enum pl_problems_subject subject,
                            pl_node_report_fn done, void *state);

#endif
