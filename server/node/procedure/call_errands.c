/* SPDX-License-Identifier: MIT */
#include "node/procedure/call_errands.h"

static bool asks_the_same(const struct pl_errand *a, const struct pl_errand *b)
{
    for (size_t i = 0; i < PL_ERRAND_ARGUMENTS; i++)
        if (!pl_bytes_equal(a->arguments[i], b->arguments[i]))
            return false;
    return a->kind == b->kind;
}

bool pl_call_errands_recall(const struct pl_call_errands *errands, struct pl_errand *errand)
{
    for (uint32_t i = 0; i < errands->answered_count; i++) {
        if (asks_the_same(errands->all[i], errand)) {
            *errand = *errands->all[i];
            return true;
        }
    }
    return false;
}

int pl_call_errands_want(struct pl_call_errands *errands, const struct pl_errand *errand,
                         struct pl_arena *arena, struct pl_reason *why)
{
    struct pl_errand *copy;

    if (errands->answered_count == PL_CALL_ERRANDS_MAX)
        return pl_reason_set(
            why, PL_ESCRIPT,
            "a call can hash or check at most %u passwords and tokens. It runs again after each, "
            "so pass the same arguments in every run, and no random values",
            PL_CALL_ERRANDS_MAX);
    copy = pl_arena_alloc(arena, sizeof *copy);
    if (copy == NULL)
        return pl_reason_set(why, PL_ENOMEM, "%s", pl_error_sentence(PL_ENOMEM));
    *copy = *errand;
    for (size_t i = 0; i < PL_ERRAND_ARGUMENTS; i++) {
        copy->arguments[i] =
            errand->arguments[i].len == 0 ? pl_str("") : pl_arena_copy(arena, errand->arguments[i]);
        if (copy->arguments[i].data == NULL)
            return pl_reason_set(why, PL_ENOMEM, "%s", pl_error_sentence(PL_ENOMEM));
    }
    errands->wanted = copy;
    return 0;
}

struct pl_errand *pl_call_errands_take(struct pl_call_errands *errands)
{
    struct pl_errand *errand = errands->wanted;

    errands->all[errands->answered_count++] = errand;
    errands->wanted = NULL;
    return errand;
}
