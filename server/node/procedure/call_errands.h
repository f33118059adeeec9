/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_PROCEDURE_CALL_ERRANDS_H
#define PL_NODE_PROCEDURE_CALL_ERRANDS_H

#include "base/arena.h"
#include "model/errand.h"

/** The errands of one call, from run to run (model/errand.h). They live in the call's arena. Zeroes: it has none. */
constexpr uint32_t PL_CALL_ERRANDS_MAX = 4;

struct pl_call_errands {
    struct pl_errand *all[PL_CALL_ERRANDS_MAX];
    uint32_t answered_count;
    struct pl_errand *wanted; /* it has ended the last run, and is the next of `all`; NULL: none has */
    uint64_t last_read_hash;  /* of the key that this run had read last, other than its session's; 0: none */
};

/** True if the same errand has been answered before. `errand` then gets that answer. */
bool pl_call_errands_recall(const struct pl_call_errands *errands, struct pl_errand *errand);

/** Make a copy of `errand` the wanted one. PL_ESCRIPT with `why` if the call has had all its errands, or PL_ENOMEM. */
[[nodiscard]] int pl_call_errands_want(struct pl_call_errands *errands, const struct pl_errand *errand,
                                       struct pl_arena *arena, struct pl_reason *why);

/** Return the wanted errand. It counts as answered, so the caller must have it answered before the next run. */
struct pl_errand *pl_call_errands_take(struct pl_call_errands *errands);

#endif
