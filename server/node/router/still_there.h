/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_ROUTER_STILL_THERE_H
#define PL_NODE_ROUTER_STILL_THERE_H

#include "model/operation.h"
#include "model/tables.h"

/** Fail a prepared read, or batch of reads, whose table or index is no longer among `tables`. Returns its status. */
int pl_check_still_there(const struct pl_tables *tables, struct pl_operation *op);

#endif
