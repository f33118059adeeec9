/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_FILTER_CHECK_H
#define PL_MODEL_FILTER_CHECK_H

#include "model/operation.h"

/**
 * A filter must not test an attribute that a computed entry lacks, but its item has (engine/execute/read.h). In a ring the item
 * may be in another group than the entry. Then the node that has sent the QUERY or SCAN completes the check:
 *
 *     sender ─▸ entries' group    the walk, which accepts questions
 *            ◂─                   its rows, and in `reply.text` for each such entry: the item's key ▸ a question (both sized)
 *     sender ─▸ item's group      a GET with the question (engine/execute/filter_check.h)
 *            ◂─                   0, the refusal, or PL_ECONFLICT if the walk must be repeated
 *
 * Both requests borrow fields that such an operation has no other use for.
 */

static inline void pl_filter_check_accept_questions(struct pl_operation *walk, bool accepts)
{
    static const char null[] = { PL_TYPE_NULL, 0 };
    static struct pl_value mark = { PL_TYPE_NULL, { null + sizeof null, 0 }, { null, sizeof null } };

    walk->asked.condition_args = accepts ? &mark : NULL;
}

static inline bool pl_filter_check_accepts_questions(const struct pl_operation *op)
{
    return (op->name == PL_OP_QUERY || op->name == PL_OP_SCAN) && op->asked.condition_args != NULL;
}

/** If so, pl_wire_read_reply() has given no rows. */
static inline bool pl_filter_check_has_questions(const struct pl_operation *op)
{
    return op->reply.text.len > 0 && op->reply.rc == 0 && pl_filter_check_accepts_questions(op);
}

static inline void pl_filter_check_set_question(struct pl_operation *get, struct pl_bytes question)
{
    get->plan.walk.low = question;
}

/** Empty for an ordinary GET. */
static inline struct pl_bytes pl_filter_check_question(const struct pl_operation *get)
{
    return get->plan.walk.low;
}

#endif
