/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_CLUSTER_REGION_LIST_H
#define PL_CLI_CLUSTER_REGION_LIST_H

struct cJSON;

/** Print the reply to REGION LIST for people: a line for each table and other region, and one for this region if it is not active. */
void pl_region_list_print(const struct cJSON *list);

#endif
