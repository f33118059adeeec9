/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LINE_PROBLEM_LIST_H
#define PL_DAEMON_LINE_PROBLEM_LIST_H

#include "node/problems.h"

struct cJSON;

/**
 * Merges the nodes' reports (node/problems.h) into the reply to PROBLEMS, which has one row for each thing that is wrong.
 * A lack of memory is remembered until the reply is written. The fields are private, except for `subject`.
 */
struct pl_problem_list {
    enum pl_problems_subject subject;
    struct cJSON *rows, *unanswered, *unknown_jobs;
    struct pl_buf gaps;     /* why the reply is incomplete, in words */
    struct pl_buf examined; /* a byte for each partition, which is 1 if its leader has reported */
    bool has_job_leader;
    double jobs_term; /* for PROBLEMS JOBS: of the leader whose jobs are the rows */
    double since_s;
};

void pl_problem_list_init(struct pl_problem_list *list, enum pl_problems_subject subject,
                          uint32_t partition_count);
void pl_problem_list_deinit(struct pl_problem_list *list);

/** Add a node's report. Unless `rc` is 0, the node has not answered. */
void pl_problem_list_add(struct pl_problem_list *list, const char *node, int rc, struct pl_bytes report);

/** Append the lines of the reply, once. PL_ENOMEM. */
int pl_problem_list_write(struct pl_problem_list *list, struct pl_bytes tag, struct pl_buf *out);

#endif
