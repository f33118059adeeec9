/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_LOCAL_SEED_TEMPLATES_H
#define PL_CLI_LOCAL_SEED_TEMPLATES_H

#include "cli/local/seed_plan.h"
#include "cli/local/template.h"

/**
 * Add the tables of a document to `plan`. It is a template of CloudFormation or SAM, a serverless.yml, or one or several
 * tables as DescribeTable or CreateTable has them. False: it is none of these. A failure is left in the evaluator.
 *
 * `cdk_stack` is the name of the stack if the file is in a cdk.out folder, and otherwise NULL.
 */
bool pl_seed_templates_plan(struct pl_template_evaluator *evaluator, const struct pl_document *document,
                            const char *cdk_stack, cJSON *plan);

#endif
