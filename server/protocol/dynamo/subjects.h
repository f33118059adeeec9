/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_DYNAMO_SUBJECTS_H
#define PL_PROTOCOL_DYNAMO_SUBJECTS_H

#include "protocol/dynamo/dynamo.h"

/**
 * The *subjects* of a call are the tables and procedures that it names. They are taken from its input, because a call
 * that was denied, forwarded or passed on by a cache has no operation, and one with several steps has only its last.
 */
struct pl_dynamo_subject_visitor {
    /** `name` is as the client has sent it, but never empty. The same one may come several times. */
    void (*visit)(struct pl_dynamo_subject_visitor *visitor, struct pl_bytes name, bool is_procedure);
};

/** For a call that has ended, whose input need not be valid. Those of backups and restores are left out. */
void pl_dynamo_subjects_visit(struct pl_dynamo_request *request, struct pl_dynamo_subject_visitor *visitor);

/** False if the call's success would not show that its subjects exist. */
bool pl_dynamo_subjects_are_needed(const struct pl_dynamo_request *request);

#endif
