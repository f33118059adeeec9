/* SPDX-License-Identifier: MIT */
#include "daemon/http/api_call.h"

#include "daemon/forward/forward.h"
#include "daemon/local/local.h"
#include "daemon/loop/audit.h"
#include "daemon/region/region_driver.h"
#include "node/advance.h"
#include "protocol/access/forwarded_key.h"
#include "protocol/dynamo/call.h"
#include "protocol/dynamo/failure.h"
#include "protocol/dynamo/simple_get.h"
#include "protocol/http/sigv4.h"

static struct pl_router *router_of(const struct pl_api_call *call)
{
    return call->guest == NULL ? call->loop->router : pl_attachment_router(call->guest->attachment);
}

/* A node or a cache that sends a call on has checked its regions. */
bool pl_api_call_is_signed_for(const void *http_head, struct pl_bytes region)
{
    struct pl_buf words = { 0 }, signer = { 0 };
    bool is_signed = http_head == NULL || pl_http_find(http_head, pl_str("x-perilune-cache")).data != NULL;

    if (!is_signed && pl_sigv4_append_signer(http_head, &words, &signer) == 0) {
        const char *start = (const char *)memchr(signer.data, '/', signer.len) + 1;

        is_signed = pl_bytes_equal(pl_bytes(start, (size_t)(signer.data + signer.len - start)), region);
    }
    pl_buf_deinit(&words);
    pl_buf_deinit(&signer);
    return is_signed;
}

static struct pl_dynamo_context context_of(const struct pl_api_call *call, struct pl_bytes endpoint)
{
    const struct pl_loop_guest *guest = call->guest;
    const struct pl_node *node = guest == NULL ? call->loop->options.node : guest->node;

    return (struct pl_dynamo_context){
        .tables = guest == NULL ? pl_loop_tables(call->loop) : pl_router_tables(router_of(call)),
        .region = call->asked.region,
        .account = call->asked.account,
        .endpoint = endpoint,
        .now_ms = pl_clock_wall_ms(&call->clock) +
                  (call->loop->options.local != NULL ? pl_node_advanced_ms(node) : 0),
        .partition_count = pl_node_partition_count(node),
        .leniency = call->loop->options.leniency,
        .table_delay_ms = call->asked.table_delay_ms,
    };
}

/* --- in a cluster --- */

/* Of PartiQL and transactions only the operation tells. A call that changes a table may describe it first. */
enum pl_forward_kind pl_api_call_kind(const struct pl_api_call *call)
{
    if (call->dynamo.step > 0 && call->dynamo.op.name != PL_OP_DESCRIBE)
        return pl_forward_kind_of(&call->dynamo.op);
    return pl_dynamo_only_reads(&call->dynamo) ? PL_FORWARD_READ : PL_FORWARD_WRITE;
}

/* A statement's meaning depends on the tables, and the leader's may be newer. Other calls are their one operation. */
struct pl_role_keys pl_api_call_keys(struct pl_api_call *call)
{
    struct pl_dynamo_request *dynamo = &call->dynamo;
    bool is_one_write = dynamo->call == &pl_dynamo_put_item || dynamo->call == &pl_dynamo_update_item ||
                        dynamo->call == &pl_dynamo_delete_item ||
                        dynamo->call == &pl_dynamo_batch_write_item ||
                        dynamo->call == &pl_dynamo_transact_write_items;

    if (!is_one_write || dynamo->op.reply.rc != PL_ENOTLEADER)
        return (struct pl_role_keys){ 0 };
    return pl_request_keys(call->loop, &dynamo->op);
}

/* The codec goes by this node's tables, and the leader's may be newer. So a follower keeps only answers to reads that it has done. */
static bool is_for_leader(const struct pl_api_call *call)
{
    const struct pl_role *role = call->loop->role;
    const struct pl_dynamo_request *dynamo = &call->dynamo;

    if (role == NULL || pl_role_lead_term(role) != 0 || call->outcome != PL_OUTCOME_UNCHANGED ||
        dynamo->input == NULL || call->was_sent || dynamo->names_other_region)
        return false;
    if (dynamo->access.key != NULL && dynamo->verdict != PL_DYNAMO_ALLOWED)
        return false; /* the leader does not check permissions */
    if (dynamo->status != 200)
        return dynamo->op.reply.rc != PL_ETHROUGHPUT &&
               !(pl_role_is_isolated(role) && pl_role_serves_reads(role));
    if (dynamo->call == &pl_dynamo_list_tables && pl_role_is_isolated(role) &&
        pl_loop_tables(call->loop)->catalog_version != 0)
        return false; /* as TABLES */
    return pl_api_call_kind(call) != PL_FORWARD_READ || (dynamo->step == 0 && !pl_role_serves_reads(role));
}

/* A call that may write in several steps travels whole: its later steps could not be repeated if the tables were to differ. */
static bool travels_whole(const struct pl_api_call *call)
{
    return call->send == NULL || call->outcome != PL_OUTCOME_UNCHANGED ||
           call->dynamo.call == &pl_dynamo_batch_execute_statement;
}

/* --- in a server for tests --- */

bool pl_api_call_inject_fault(struct pl_api_call *call)
{
    const struct pl_loop_options *options = &call->loop->options;

    return call->fault.kind == PL_FAULT_NONE &&
           pl_faults_inject(pl_local_faults(options->local),
                            call->guest == NULL ? options->node : call->guest->node, &call->dynamo,
                            &call->fault);
}

/* Some calls, such as ListTables, are answered without an operation. */
static void inject_into_answer(struct pl_api_call *call)
{
    struct pl_dynamo_request *dynamo = &call->dynamo;

    if (dynamo->step == 0 && dynamo->status == 200 && pl_api_call_inject_fault(call))
        pl_dynamo_failure_write(dynamo, dynamo->op.reply.rc);
    if (call->fault.kind == PL_FAULT_ERROR_AFTER_WRITE) {
        pl_dynamo_request_reset(dynamo);
        pl_dynamo_fail(dynamo, PL_EIO, &pl_fault_reason);
    }
}

/* --- running --- */

/* A call travels whole. Once a part of it is written, a part that is refused fails alone, with a code that programs repeat. */
static enum pl_dynamo_step advance(struct pl_api_call *call)
{
    static const struct pl_reason not_done = {
        "the leader has changed, and this was not done: send it again"
    };
    enum pl_outcome outcome =
        call->loop->role == NULL ? PL_OUTCOME_UNCHANGED : pl_outcome_of(&call->dynamo.op);
    struct pl_dynamo_context context;

    if (outcome == PL_OUTCOME_REFUSED && call->outcome == PL_OUTCOME_UNCHANGED) {
        call->outcome = PL_OUTCOME_REFUSED;
        return PL_DYNAMO_ANSWERED;
    }
    if (outcome == PL_OUTCOME_REFUSED)
        pl_operation_fail(&call->dynamo.op, PL_EOVERLOAD, &not_done);
    if (outcome > call->outcome)
        call->outcome = outcome;
    context = context_of(call, pl_bytes(NULL, 0));
    return pl_dynamo_advance(&call->dynamo, &context);
}

static void resume(struct pl_operation *op)
{
    struct pl_api_call *call = op->owner;

    if (call->check_cold != NULL)
        call->check_cold(call);
    if (pl_router_run(router_of(call), op))
        op->done(op);
}

static void commanded(struct pl_region_question *question)
{
    struct pl_api_call *call = question->owner;

    pl_region_question_conclude(question, &call->dynamo.op);
    pl_buf_deinit(question->answer);
    pl_router_renew_tables(call->loop->router);
    call->dynamo.op.done(&call->dynamo.op);
}

/* As a change of the schema, it runs where the meta group is led. True: it has failed at once. */
static bool run_command(struct pl_api_call *call)
{
    struct pl_operation *op = &call->dynamo.op;
    struct pl_bytes line = call->dynamo.command;
    size_t verb_len = strlen("REGION ");
    struct command {
        struct pl_region_question question;
        struct pl_buf answer;
    } *command = pl_arena_zalloc(&call->dynamo.arena, 1, sizeof *command);
    struct pl_reason why = { { 0 } };
    int rc = command == NULL ? PL_ENOMEM : pl_rpc_client_takes(call->loop->role, op) ? PL_ENOTLEADER : 0;

    if (rc == 0) {
        command->question =
            (struct pl_region_question){ .loop = call->loop,
                                         .text = pl_bytes(line.data + verb_len, line.len - verb_len),
                                         .answer = &command->answer,
                                         .done = commanded,
                                         .owner = call };
        rc = pl_region_ask(&command->question, &why);
    }
    return rc != 0 && pl_operation_fail(op, rc, &why) != 0;
}

/* Waiting for locks implies a confirmation of the lead. Unlike a consistent read it costs no more, and suits a global index. */
static void mark_fill(struct pl_operation *op)
{
    if (op->name != PL_OP_GET && op->name != PL_OP_BATCH_GET && op->name != PL_OP_QUERY &&
        op->name != PL_OP_SCAN)
        return;
    op->asked.is_fill = op->asked.waits_for_locks = true;
    for (uint32_t i = 0; i < op->child_count; i++)
        mark_fill(&op->children[i]);
}

/* Run the call's operations. Those that do not end at once continue in done(). */
static void go_on(struct pl_api_call *call, enum pl_dynamo_step step)
{
    struct pl_operation *op = &call->dynamo.op;

    for (; step != PL_DYNAMO_ANSWERED; step = advance(call)) {
        enum pl_forward_form form;

        if (call->loop->options.local != NULL && pl_api_call_inject_fault(call))
            continue;
        op->asked.deferrable = call->deferrable;
        if (call->asked.is_fill)
            mark_fill(op);
        form = pl_forward_choose(call->loop, op, travels_whole(call) ? PL_FORWARD_AS_BYTES : 0);
        if (step == PL_DYNAMO_COMMAND) {
            if (!run_command(call))
                return;
        } else if (form == PL_SEND_LEGS) {
            call->was_sent =
                call->was_sent || op->name != PL_OP_DESCRIBE || pl_dynamo_only_reads(&call->dynamo);
            if (!pl_scatter_run(call->loop, op, call->client, true))
                return;
        } else if (form == PL_RUN_HERE) {
            op->resume = resume;
            op->sequence = &call->sequence;
            op->is_abandoned = call->client == NULL ? NULL : &call->client->closing;
            if (!pl_router_run(router_of(call), op))
                return;
        } else if (form == PL_SEND_OPERATION) {
            call->was_sent = true;
            call->send(call);
            return;
        } else {
            pl_operation_fail(op, PL_ENOTLEADER, NULL);
        }
    }
    if (call->loop->options.local != NULL)
        inject_into_answer(call);
    if (is_for_leader(call))
        call->outcome = PL_OUTCOME_REFUSED;
    call->done(call);
}

void pl_api_call_resume(struct pl_api_call *call)
{
    enum pl_dynamo_step step = advance(call);

    if (step == PL_DYNAMO_RUN || call->outcome == PL_OUTCOME_REFUSED)
        pl_rpc_client_hurry(&call->loop->meta->rpc_client);
    go_on(call, step);
}

static void done(struct pl_operation *op)
{
    struct pl_api_call *call = op->owner;

    call->loop->touched = true;
    if (call->loop->is_spread || call->was_sent)
        pl_api_call_resume(call);
    else
        go_on(call, advance(call));
}

void pl_api_call_audit(const struct pl_api_call *call)
{
    const struct pl_dynamo_request *dynamo = &call->dynamo;

    if (dynamo->verdict == PL_DYNAMO_DENIED)
        pl_audit_refusal(call->loop, call->client, &dynamo->access, pl_dynamo_call_name(dynamo));
    else if (dynamo->access.permission == PL_PERMISSION_ADMIN && dynamo->access.key != &pl_forwarded_key)
        pl_audit_action(call->loop, call->client, &dynamo->access, pl_dynamo_call_name(dynamo),
                        dynamo->access.name);
}

/* True: the operation has its reply. */
static bool read_simple_get(struct pl_api_call *call, const struct pl_dynamo_simple_get *get)
{
    struct pl_operation *op = &call->dynamo.op;
    struct pl_router *router = router_of(call);
    struct pl_encoded_key *key = pl_arena_alloc(&op->arena, sizeof *key);

    op->asked.table_name = get->table;
    return key != NULL && pl_forward_choose(call->loop, op, 0) == PL_RUN_HERE &&
           pl_router_begin_simple_gets(router, op) &&
           pl_simple_key_encode(&get->key, &op->plan.table->keys, key) &&
           pl_router_prepare_simple_gets(router, op, key, 1) == 1 && pl_router_simple_get(router, op, key);
}

/* The short path of GetItem, as in daemon/line/simple_gets.h. False: the call is as it was, for the general path. */
static bool answer_simple_get(struct pl_api_call *call)
{
    const struct pl_access_key *key = call->dynamo.access.key;
    struct pl_dynamo_simple_get get;

    if (!pl_dynamo_take_simple_get(call->asked.head, call->asked.body, &get) || call->asked.is_fill ||
        call->loop->options.local != NULL || (key != NULL && !pl_key_may(key, PL_PERMISSION_READ, get.table)))
        return false;
    if (!read_simple_get(call, &get)) {
        pl_dynamo_operation(&call->dynamo, PL_OP_GET);
        return false;
    }
    pl_dynamo_adopt_simple_get(&call->dynamo);
    go_on(call, advance(call));
    return true;
}

static void run_in_engine(struct pl_api_call *call)
{
    struct pl_dynamo_context context;
    enum pl_dynamo_step step;

    call->outcome = PL_OUTCOME_UNCHANGED;
    call->was_sent = false;
    call->dynamo.op.done = done;
    call->dynamo.op.owner = call;
    if (answer_simple_get(call))
        return;
    context = context_of(call, call->asked.host);
    context.invocation_id = call->asked.invocation_id;
    context.is_signed_for = pl_api_call_is_signed_for;
    context.sender = call->http_head;
    call->dynamo.access.lacks_admin = pl_bytes_equal(call->asked.host, pl_str(PL_MARK_WITHOUT_ADMIN)) ||
                                      pl_has_mark_of_cache(call->asked.body);
    if (call->dynamo.access.key == NULL && call->dynamo.access.lacks_admin)
        call->dynamo.access.key = &pl_forwarded_key;
    step = pl_dynamo_read(&call->dynamo, call->asked.head, call->asked.body, &context);
    if (call->loop->role != NULL && call->dynamo.verdict == PL_DYNAMO_ALLOWED &&
        pl_key_needs_mark(call->dynamo.access.key) && !pl_dynamo_only_reads(&call->dynamo))
        call->asked.host = pl_str(PL_MARK_WITHOUT_ADMIN);
    if (call->dynamo.verdict != PL_DYNAMO_UNDECIDED)
        pl_api_call_audit(call);
    go_on(call, step);
}

void pl_api_call_run(struct pl_api_call *call)
{
    if (call->loop->options.backend != NULL)
        call->loop->options.backend->run_call(call);
    else
        run_in_engine(call);
}
