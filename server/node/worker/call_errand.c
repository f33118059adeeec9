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

/* The name may equal the password, so only one such value is left out. */
static uint64_t hash_other_arguments(const struct pl_operation *call, struct pl_bytes password)
{
    struct pl_bytes rest = call->asked.item.bytes, name;
    bool has_met_password = false;
    struct pl_value value;
    uint64_t hash = 0;

    while (pl_attribute_take(&rest, &name, &value)) {
        if (!has_met_password && pl_bytes_equal(value.payload, password))
            has_met_password = true;
        else
            hash = XXH3_64bits_withSeed(value.whole.data, value.whole.len, hash);
    }
    return hash;
}

/*
 * An unknown name must meet the same limits as a known one, or they would tell which names exist. The key under which the run has
 * looked for it stands for it, whatever else the request has. An unvalidated read leaves no such key.
 */
static uint64_t account_of(struct pl_operation *call, const struct pl_errand *errand)
{
    uint64_t last_read_hash = pl_procedure_call_of(call)->errands.last_read_hash;

    if (errand->stored_hash.len > 0)
        return pl_key_hash(errand->stored_hash);
    return last_read_hash != 0 ? last_read_hash : hash_other_arguments(call, errand->password);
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
