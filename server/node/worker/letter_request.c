/* SPDX-License-Identifier: MIT */
#include "node/worker/letter_request.h"

#include "node/stream/dead_letters.h"

struct request {
    struct pl_letter_host host;
    struct pl_triggers *triggers;
    struct pl_trigger_context *context;
    void (*renew_script)(struct pl_trigger_context *context);
    struct pl_operation *op;
    struct pl_schedule_entry *entry; /* which it holds; may be NULL */
};

static int hold_trigger(struct request *request)
{
    struct pl_executor *executor = request->context->runner.executor;
    const struct pl_trigger *trigger;
    const struct pl_table *table;
    int rc = pl_dead_letters_find_trigger(request->op, executor->tables(executor), &table, &trigger);

    return rc != 0 ? rc
                   : pl_triggers_hold(request->triggers, trigger->id, &request->host.source, &request->entry);
}

static void release_trigger(struct request *request)
{
    struct pl_executor *executor = request->context->runner.executor;

    executor->wait(executor); /* releases the snapshot */
    if (request->entry != NULL)
        pl_triggers_release(request->triggers, request->entry);
    request->entry = NULL;
}

static int renew(struct pl_letter_host *host)
{
    struct request *request = pl_container_of(host, struct request, host);

    release_trigger(request);
    request->renew_script(request->context);
    return hold_trigger(request);
}

void pl_letter_request_serve(struct pl_triggers *triggers, struct pl_trigger_context *context,
                             void (*renew_script)(struct pl_trigger_context *context),
                             struct pl_operation *op)
{
    struct request request = {
        .host.renew = renew, .triggers = triggers, .context = context, .renew_script = renew_script, .op = op
    };
    /* A reply that there are no dead letters has no entry in the log, so only a confirmation proves it. */
    int rc = pl_triggers_confirm_lead(triggers) == 0 ? hold_trigger(&request) : PL_ENOTLEADER;

    if (rc == 0)
        pl_dead_letters_run(context, &request.host, op);
    else
        op->reply.rc = rc;
    release_trigger(&request);
}
