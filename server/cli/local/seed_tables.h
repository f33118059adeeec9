/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_LOCAL_SEED_TABLES_H
#define PL_CLI_LOCAL_SEED_TABLES_H

#include "cli/local/seed_plan.h"

/** The kinds of files in a seed. */
enum pl_seed_kind {
    PL_SEED_NO_TABLES,
    PL_SEED_REQUESTS, /* the input of CreateTable, or an array of several */
    PL_SEED_TEMPLATE, /* or a description: see seed_templates.h */
    PL_SEED_MODEL,    /* of NoSQL Workbench. It has items too */
    PL_SEED_BATCH,    /* the input of BatchWriteItem, which has only items */
};

/** `json` may be NULL. */
enum pl_seed_kind pl_seed_tables_detect(const cJSON *json);

/** Add the tables of PL_SEED_REQUESTS or PL_SEED_MODEL to `plan`. `path` is for messages. */
void pl_seed_tables_plan(const cJSON *json, const char *path, cJSON *plan);

/** The tables of PL_SEED_MODEL or PL_SEED_BATCH are the children of the result. */
const cJSON *pl_seed_tables_with_items(const cJSON *json);

#endif
