/* SPDX-License-Identifier: MIT */
#include "node/worker/call_errand.h"

#include "model/caller.h"
#include "node/procedure/call.h"
#include "node/task/errands.h"

#include <xxhash.h>

struct call_job {
    struct pl_errand_job job;
    struct pl_operation *call;
};

static void answered(struct pl_errand_job *job)
{
    struct pl_operation *call = pl_container_of(job, struct call_job, job)->call;

    pl_attachment_return(call, call);
}

/*
 * An unknown name should meet the same limits as a known one, or they would tell which names exist. The other arguments stand for
 * it. The name may equal the password, so only one such value is left out.
 */
static uint64_t account_of(const struct pl_operation *call, const struct pl_errand *errand)
{
    struct pl_bytes rest = call->asked.item.bytes, name;
    uint64_t hash = pl_key_hash(errand->stored_hash);
    bool has_met_password = false;
    struct pl_value value;

    while (errand->stored_hash.len == 0 && pl_attribute_take(&rest, &name, &value)) {
        if (!has_met_password && pl_bytes_equal(value.payload, errand->password))
            has_met_password = true;
        else
            hash = XXH3_64bits_withSeed(value.whole.data, value.whole.len, hash);
    }
    return hash;
}

bool pl_call_errand_send(struct pl_workers *pool, struct pl_operation *call)
{
    struct pl_errand *errand = pl_call_errands_take(&pl_procedure_call_of(call)->errands);
    const struct pl_caller *caller = call->asked.caller;
    struct call_job *sent;

    pl_procedure_call_of(call)->awaits_errand = true;
    if (!pool->options.threads) {
        pl_errands_run(pool->options.errands, errand, NULL, NULL);
        return false;
    }
    sent = pl_arena_alloc(&call->arena, sizeof *sent);
    if (sent == NULL) {
        pl_errand_fail(errand, PL_ENOMEM, pl_error_sentence(PL_ENOMEM));
        return false;
    }
    *sent = (struct call_job){ { .errand = errand, .is_stopping = &pool->stopping, .done = answered }, call };
    if (caller != NULL && errand->kind != PL_ERRAND_CHECK_JWT)
        sent->job.client =
            (struct pl_password_client){ caller->address, caller->rate, account_of(call, errand) };
    pl_errands_submit(pool->options.errands, &sent->job);
    return true;
}
