/* SPDX-License-Identifier: MIT */
#include "daemon/proxy/call.h"

#include "daemon/proxy/origin.h"
#include "daemon/proxy/reads.h"
#include "daemon/proxy/tables.h"
#include "daemon/proxy/writes.h"
#include "protocol/access/forwarded_key.h"
#include "protocol/dynamo/arn.h"
#include "protocol/dynamo/consumed.h"
#include "protocol/dynamo/replies.h"
#include "protocol/dynamo/statement.h"

/*
 *     check, permissions ─┬─▸ items    prepare ─▸ hits, and fills for the rest ─▸ the codec writes the reply
 *                         ├─▸ a page   prepare ─▸ a hit, or a fill with the client's own bytes
 *                         └─▸ others   the client's own bytes go to the origin ┄▸ invalidate ─▸ its reply
 *
 * A call lives until it is answered, even if its client has left. So the fill of a page can be part of it.
 */
struct run {
    struct pl_api_call *call;
    struct pl_proxy_thread *thread;
    enum pl_dynamo_effect effect;
    bool has_mistake; /* the codec has found one, so the keys of a write are not known */
    struct pl_proxy_task task;
    struct pl_origin_call sent;
    struct pl_cache_waiter waiter;
    struct pl_cache_fill *fill;
    struct pl_bytes capacity; /* what the origin has reported for this call's fill */
};

static struct pl_dynamo_context context_of(const struct pl_api_call *call)
{
    return (struct pl_dynamo_context){ .tables = pl_proxy_tables(pl_proxy_thread_of(call->loop)),
                                       .region = call->asked.region,
                                       .account = call->asked.account,
                                       .endpoint = call->asked.host,
                                       .partition_count = 1,
                                       .is_signed_for = pl_api_call_is_signed_for,
                                       .sender = call->http_head };
}

static struct pl_dynamo_request *request_of(const struct run *run)
{
    return &run->call->dynamo;
}

/* --- answers --- */

static void set_body(struct pl_dynamo_request *request, uint16_t status, struct pl_bytes body,
                     int rc_without_memory)
{
    pl_buf_clear(&request->body);
    pl_buf_append_bytes(&request->body, body);
    request->status = status;
    if (request->body.failed)
        pl_dynamo_fail(request, rc_without_memory, NULL);
}

static void set_failure(struct pl_dynamo_request *request, const struct pl_cache_value *failure)
{
    struct pl_reason why = { "" };

    if (failure->note != 0) {
        set_body(request, (uint16_t)failure->note, failure->bytes, PL_ENOMEM);
        return;
    }
    if (failure->bytes.len > 0)
        pl_reason_set(&why, 0, "%.*s", (int)failure->bytes.len, failure->bytes.data);
    request->sentence = pl_bytes(NULL, 0);
    pl_dynamo_fail(request, failure->rc, &why);
}

static void answer(struct run *run)
{
    run->call->done(run->call);
}

static void answer_after_task(struct pl_proxy_task *task)
{
    answer(pl_container_of(task, struct run, task));
}

/* --- PartiQL --- */

static const struct pl_dynamo_node *first_statement(const struct pl_dynamo_request *request,
                                                    enum pl_partiql_call *call)
{
    *call = request->call == &pl_dynamo_execute_statement         ? PL_PARTIQL_ALONE
            : request->call == &pl_dynamo_batch_execute_statement ? PL_PARTIQL_IN_BATCH
                                                                  : PL_PARTIQL_IN_TRANSACTION;
    if (*call == PL_PARTIQL_ALONE)
        return request->input;
    return pl_dynamo_get(request->input, *call == PL_PARTIQL_IN_BATCH ? "Statements" : "TransactStatements")
        ->first;
}

/* A statement that the cache cannot parse counts as a write. */
static bool only_selects(struct pl_dynamo_request *request)
{
    enum pl_partiql_call call;
    const struct pl_dynamo_node *first = first_statement(request, &call);
    bool selects = request->parsed != NULL || pl_dynamo_statements_parse(request, first, call) == 0;

    for (const struct pl_dynamo_parsed *at = request->parsed; at != NULL; at = at->next)
        selects = selects && at->partiql.verb == PL_PARTIQL_SELECT;
    request->parsed = NULL;
    request->op.reply.why = NULL;
    return selects;
}

/* The keys of a statement depend on its table, which may have been loaded meanwhile. False: wait for `run->task`. */
static bool wrote_statements(struct run *run, enum pl_write_outcome outcome)
{
    struct pl_dynamo_request *request = request_of(run);
    struct pl_operation *op = &request->op;
    enum pl_partiql_call call;
    bool has_procedure = false;

    for (const struct pl_dynamo_node *at = first_statement(request, &call); at != NULL; at = at->next) {
        struct pl_dynamo_context context = context_of(run->call);
        struct pl_dynamo_statement statement;
        int rc;

        pl_dynamo_operation(request, PL_OP_GET);
        request->context = &context;
        rc = pl_dynamo_statement_read(request, at, call, &statement);
        request->context = NULL;
        if (rc == 0 && statement.partiql.verb == PL_PARTIQL_CALL) {
            has_procedure = true;
        } else if (rc == 0) {
            pl_dynamo_statement_operation(request, &statement, op);
            op->parent = call == PL_PARTIQL_ALONE ? NULL : op; /* no write-through for a part */
            pl_proxy_wrote(run->thread, op, outcome, NULL);
            op->parent = NULL;
        } else if (rc != PL_ENOTABLE && (outcome != PL_WRITE_REFUSED || rc == PL_ENOMEM)) {
            pl_proxy_invalidate_table(run->thread, statement.partiql.table);
        }
    }
    pl_dynamo_operation(request, PL_OP_CALL);
    return !has_procedure || pl_proxy_wrote(run->thread, op, outcome, &run->task);
}

/* --- passing through --- */

static bool invalidate(struct run *run, enum pl_write_outcome outcome)
{
    struct pl_dynamo_request *request = request_of(run);
    struct pl_bytes table;

    run->task.run = answer_after_task;
    switch (run->effect) {
    case PL_DYNAMO_ITEM_WRITE:
        if (!run->has_mistake)
            return pl_proxy_wrote(run->thread, &request->op, outcome, &run->task);
        if (outcome != PL_WRITE_REFUSED)
            pl_proxy_invalidate_table(run->thread, pl_str(""));
        return true;
    case PL_DYNAMO_STATEMENTS:
        return wrote_statements(run, outcome);
    case PL_DYNAMO_TABLE_CHANGE:
        table = pl_dynamo_get_text(request->input, pl_dynamo_has(request->input, "TargetTableName")
                                                       ? "TargetTableName"
                                                       : "TableName");
        if (pl_dynamo_arn_is(table))
            (void)pl_dynamo_arn_table(table, &table);
        pl_proxy_changed_table(run->thread, table, outcome);
        return true;
    default:
        return true;
    }
}

static enum pl_write_outcome outcome_of(const struct pl_origin_answer *reply)
{
    if (reply->rc == PL_EUNSURE || reply->status >= 500)
        return PL_WRITE_UNKNOWN;
    return reply->status == 200 ? PL_WRITE_DONE : PL_WRITE_REFUSED;
}

static void passed(struct pl_origin_call *sent, const struct pl_origin_answer *reply)
{
    struct run *run = pl_container_of(sent, struct run, sent);
    bool may_answer = !sent->is_write || reply->rc == PL_ECLOSED || invalidate(run, outcome_of(reply));
    struct pl_cache_value failure = pl_origin_failure(reply);

    if (run->effect == PL_DYNAMO_ITEM_READ && reply->status == 200)
        pl_proxy_read_past(run->thread, &request_of(run)->op);
    if (reply->rc == 0)
        set_body(request_of(run), reply->status, reply->text, sent->is_write ? PL_EUNSURE : PL_ENOMEM);
    else
        set_failure(request_of(run), &failure);
    if (may_answer)
        answer(run);
}

/* Only these calls have an operation. */
static uint32_t leader_of(struct run *run)
{
    bool is_parsed = run->effect == PL_DYNAMO_ITEM_READ || run->effect == PL_DYNAMO_PAGE_READ ||
                     (run->effect == PL_DYNAMO_ITEM_WRITE && !run->has_mistake);

    return is_parsed ? pl_proxy_leader_of(run->thread, &request_of(run)->op) : 0;
}

static int mark_body(struct run *run)
{
    struct pl_bytes body = run->sent.body, mark = pl_str(PL_MARK_OF_CACHE);
    char *marked = pl_arena_alloc(&request_of(run)->arena, body.len + mark.len);

    if (marked == NULL)
        return PL_ENOMEM;
    memcpy(mempcpy(marked, body.data, body.len), mark.data, mark.len);
    run->sent.body = pl_bytes(marked, body.len + mark.len);
    return 0;
}

/* A read of items goes as a fill, or a follower could answer it without a write that the cache has acknowledged. */
static void pass(struct run *run, bool is_write)
{
    struct pl_cache_value failure;
    int rc;

    pl_cache_count_passed(run->thread->cache);
    run->sent = (struct pl_origin_call){ .call = request_of(run)->call,
                                         .body = run->call->asked.body,
                                         .invocation_id = run->call->asked.invocation_id,
                                         .is_write = is_write,
                                         .is_fill = !is_write && run->effect != PL_DYNAMO_OTHER_READ,
                                         .leader = leader_of(run),
                                         .done = passed };
    rc = is_write && pl_key_needs_mark(request_of(run)->access.key) ? mark_body(run) : 0;
    if (rc == 0)
        rc = pl_origin_send(run->thread->origin, &run->sent);
    if (rc == 0)
        return;
    failure = pl_origin_failure_of(rc);
    set_failure(request_of(run), &failure);
    answer(run);
}

/* --- items --- */

static void answer_items(struct pl_operation *op)
{
    struct run *run = op->owner;
    struct pl_dynamo_request *request = request_of(run);
    struct pl_dynamo_context context = context_of(run->call);

    pl_dynamo_advance(request, &context);
    if (op->reply.rc != 0 && op->reply.text.data != NULL)
        set_body(request, request->status, op->reply.text, PL_ENOMEM);
    answer(run);
}

static void read_items(struct run *run)
{
    struct pl_operation *op = &request_of(run)->op;
    const struct pl_cache_value *held;
    enum pl_read_step step;

    op->done = answer_items;
    op->owner = run;
    step = pl_proxy_read_items(run->thread, op, &held);
    if (step == PL_READ_PASS) {
        pass(run, false);
        return;
    }
    run->call->cache_result = step == PL_READ_DONE && op->reply.rc == 0 ? "hit" : "miss";
    if (step == PL_READ_DONE)
        answer_items(op);
    pl_cache_release(held);
}

/* --- pages --- */

static void add_capacity(struct run *run)
{
    static const struct pl_capacity nothing;
    struct pl_dynamo_request *request = request_of(run);
    struct pl_buf *out = &request->body;

    out->len--;
    pl_buf_append_bytes(out, pl_str(",\"ConsumedCapacity\":"));
    if (run->capacity.data != NULL)
        pl_buf_append_bytes(out, run->capacity);
    else
        pl_dynamo_consumed_write(out, pl_dynamo_get_text(request->input, "TableName"), &nothing,
                                 request->op.asked.report);
    pl_buf_append_byte(out, '}');
    if (out->failed)
        pl_dynamo_fail(request, PL_ENOMEM, NULL);
}

static void answer_page(struct pl_cache_waiter *waiter, const struct pl_cache_value *value)
{
    struct run *run = pl_container_of(waiter, struct run, waiter);
    struct pl_dynamo_request *request = request_of(run);

    request->status = 200;
    if (value->rc != 0) {
        set_failure(request, value);
    } else if (request->op.asked.report == PL_CAPACITY_NONE) {
        run->call->cached_body = value->bytes;
    } else {
        set_body(request, 200, value->bytes, PL_ENOMEM);
        if (request->status == 200)
            add_capacity(run);
    }
    answer(run);
    pl_cache_release(value);
}

/* The call's own body is scratch until answer_page(). */
static struct pl_cache_value take_page(struct run *run, struct pl_bytes text)
{
    struct pl_dynamo_request *request = request_of(run);
    struct pl_bytes capacity;
    int rc;

    pl_buf_clear(&request->body);
    rc = pl_dynamo_reply_page(text, &request->arena, &request->body, &capacity);
    if (rc != 0) {
        pl_cache_count_origin_error(run->thread->cache);
        return pl_origin_failure_of(rc);
    }
    if (capacity.len > 0)
        run->capacity = pl_arena_copy(&request->arena, capacity);
    return (struct pl_cache_value){ .bytes = pl_buf_view(&request->body) };
}

static void page_came(struct pl_origin_call *sent, const struct pl_origin_answer *reply)
{
    struct run *run = pl_container_of(sent, struct run, sent);
    struct pl_cache_value value =
        reply->status == 200 ? take_page(run, reply->text) : pl_origin_failure(reply);

    pl_cache_finish(run->fill, &value);
}

static void fill_page(struct run *run)
{
    struct pl_cache_value failure;
    int rc;

    run->sent = (struct pl_origin_call){ .call = request_of(run)->call,
                                         .body = run->call->asked.body,
                                         .is_fill = true,
                                         .leader = leader_of(run),
                                         .done = page_came };
    rc = pl_origin_send(run->thread->origin, &run->sent);
    if (rc == 0)
        return;
    failure = pl_origin_failure_of(rc);
    pl_cache_finish(run->fill, &failure);
}

static void read_page(struct run *run)
{
    struct pl_cache_key key = pl_proxy_walk_key(&request_of(run)->op, PL_PROXY_HTTP, run->call->asked.body);
    uint64_t now_ns = pl_proxy_now_ns();
    const struct pl_cache_value *value = pl_cache_get(run->thread->cache, &key, now_ns);
    enum pl_cache_outcome outcome;

    run->capacity = pl_bytes(NULL, 0);
    if (value != NULL) {
        run->call->cache_result = "hit";
        answer_page(&run->waiter, value);
        return;
    }
    run->waiter.done = answer_page;
    outcome = pl_cache_miss(run->thread->cache, &key, now_ns, &run->waiter, &run->fill);
    if (outcome == PL_CACHE_PASS) {
        pass(run, false);
        return;
    }
    run->call->cache_result = "miss";
    if (outcome == PL_CACHE_FILL)
        fill_page(run);
}

/* --- the beginning --- */

static void read_cached(struct run *run, struct pl_proxy_task *task)
{
    enum pl_read_step step = pl_proxy_prepare(run->thread, &request_of(run)->op, task);

    if (step == PL_READ_PASS)
        pass(run, false);
    else if (step == PL_READ_DONE && run->effect == PL_DYNAMO_ITEM_READ)
        read_items(run);
    else if (step == PL_READ_DONE)
        read_page(run);
}

static void tables_loaded(struct pl_proxy_task *task)
{
    read_cached(pl_container_of(task, struct run, task), NULL);
}

/*
 * The wording of an error depends on the table, so the origin gets such a request too. It never gets one for the table of another
 * account, which the client's permissions do not cover.
 */
static void begin_operation(struct run *run, const struct pl_dynamo_context *context)
{
    struct pl_dynamo_request *request = request_of(run);
    bool is_valid = pl_dynamo_begin(request, context) == PL_DYNAMO_RUN,
         is_write = run->effect == PL_DYNAMO_ITEM_WRITE;

    run->task.run = tables_loaded;
    if (request->names_other_account && is_valid)
        pl_dynamo_fail(request, PL_EDENIED, &(struct pl_reason){ "Access is denied" });
    if (run->effect == PL_DYNAMO_ENDPOINT_READ || request->names_other_account) {
        answer(run);
    } else if (is_valid && !is_write) {
        read_cached(run, &run->task);
    } else {
        run->has_mistake = !is_valid;
        run->effect = is_write ? PL_DYNAMO_ITEM_WRITE : PL_DYNAMO_OTHER_READ;
        pass(run, is_write);
    }
}

static void begin(struct run *run, const struct pl_dynamo_context *context)
{
    struct pl_dynamo_request *request = request_of(run);

    switch (run->effect) {
    case PL_DYNAMO_ITEM_READ:
    case PL_DYNAMO_PAGE_READ:
    case PL_DYNAMO_ITEM_WRITE:
    case PL_DYNAMO_ENDPOINT_READ:
        begin_operation(run, context);
        break;
    case PL_DYNAMO_STATEMENTS:
        pass(run, !only_selects(request));
        break;
    default:
        pass(run, run->effect != PL_DYNAMO_OTHER_READ);
    }
}

void pl_proxy_run_call(struct pl_api_call *call)
{
    struct pl_dynamo_request *request = &call->dynamo;
    struct pl_dynamo_context context = context_of(call);
    bool is_allowed = pl_dynamo_check(request, call->asked.head, call->asked.body, &context);
    struct run *run = is_allowed ? pl_arena_alloc(&request->arena, sizeof *run) : NULL;

    call->outcome = PL_OUTCOME_UNCHANGED;
    if (request->verdict != PL_DYNAMO_UNDECIDED)
        pl_api_call_audit(call);
    if (run == NULL) {
        if (is_allowed)
            pl_dynamo_fail(request, PL_ENOMEM, NULL);
        call->done(call);
        return;
    }
    run->call = call;
    run->thread = pl_proxy_thread_of(call->loop);
    run->effect = pl_dynamo_effect_of(request);
    begin(run, &context);
}
