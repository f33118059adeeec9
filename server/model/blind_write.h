/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_BLIND_WRITE_H
#define PL_MODEL_BLIND_WRITE_H

#include "model/operation.h"

/** Whether `request` is a *blind* write or batch: one whose reply does not depend on stored data. */
static inline bool pl_write_is_blind(const struct pl_operation *request)
{
    const struct pl_asked *asked = &request->asked;

    return (request->name == PL_OP_PUT || request->name == PL_OP_DELETE || request->name == PL_OP_UPDATE ||
            request->name == PL_OP_BATCH_WRITE) &&
           asked->condition_text.len == 0 && asked->condition_name.len == 0 &&
           asked->returns == PL_RETURN_NONE && asked->report == PL_CAPACITY_NONE;
}

#endif
