/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_LOCAL_SEED_TABLES_H
#define PL_CLI_LOCAL_SEED_TABLES_H

#include "daemon/local/seed.h"
#include "model/json/tree.h"

/** The kinds of JSON files that define tables. */
enum pl_seed_kind {
    PL_SEED_NO_TABLES,
    PL_SEED_REQUESTS, /* the input of CreateTable, or an array of several */
    PL_SEED_TEMPLATE, /* of CloudFormation */
    PL_SEED_MODEL,    /* of NoSQL Workbench. It has items too */
};

/** `json` may be NULL. */
enum pl_seed_kind pl_seed_tables_detect(const cJSON *json);

/** Add the calls that create the tables of the file at `path`. PL_ECONFIG, PL_ENOMEM. */
int pl_seed_tables_add(struct pl_seed *seed, const cJSON *json, const char *path, struct pl_reason *why);

#endif
