/* SPDX-License-Identifier: MIT */
#include "daemon/line/request.h"

#include "base/prefetch.h"
#include "daemon/forward/forward.h"
#include "daemon/forward/remote_operation.h"
#include "daemon/line/connection.h"
#include "daemon/line/handlers.h"
#include "daemon/line/waiting_call.h"
#include "daemon/loop/audit.h"
#include "model/attempt_deadline.h"
#include "model/caller.h"
#include "protocol/access/forwarded_key.h"
#include "protocol/line/line_authorize.h"
#include "protocol/line/line_reply.h"

#include <stdlib.h>

enum {
    SPARES_MAX = 1024,
    SPREAD_SPARES_MAX = 4096, /* with several groups, a loop also serves the requests of other nodes */
    KEPT_BYTES_MAX = 64 * 1024,
    SMALL_BYTES_MAX = 8 * 1024,
    LARGE_SPARES_BYTES_MAX = 4 << 20, /* of all spares that are not small, because no budget counts them */
    KEPT_REPLY_BYTES_MAX = 4096,
    FORGOTTEN_AT = offsetof(struct pl_request, line)
};

/* --- memory --- */

/* What an empty request keeps, or 0 if that is little. */
static size_t large_bytes_of(const struct pl_request *request)
{
    size_t bytes = pl_operation_buffer_bytes(&request->op) + pl_arena_kept_bytes(&request->op.arena);

    return bytes > SMALL_BYTES_MAX ? bytes : 0;
}

/* With many writes in flight, a spare has left this core's cache, or the shard's core has read it last. */
static void prefetch_spare(const struct pl_request *next, const struct pl_request *request)
{
    enum { KEY_BYTES_MAX = 256, FIRST_BYTES = 384 };

    if (request->op.bytes.capacity <= KEY_BYTES_MAX) /* it has only served reads, which stay on this core */
        return;
    pl_prefetch(request->op.arena.chunks, FIRST_BYTES);
    pl_prefetch(request->op.bytes.data, FIRST_BYTES);
    pl_prefetch(request->op.key_bytes.data, 1);
    pl_prefetch(next, sizeof *next);
}

struct pl_request *pl_request_take(struct pl_loop *loop)
{
    struct pl_request *request = loop->spare;

    if (request != NULL) {
        loop->spare = request->next;
        loop->spare_count--;
        loop->large_spare_bytes -= request->large_bytes;
        request->next = NULL;
        prefetch_spare(loop->spare, request);
        return request;
    }
    request = calloc(1, sizeof *request);
    if (request == NULL)
        return NULL;
    request->loop = loop;
    pl_operation_init(&request->op, PL_OP_GET);
    return request;
}

static void request_free(struct pl_request *request)
{
    pl_operation_deinit(&request->op);
    pl_buf_deinit(&request->text);
    pl_buf_deinit(&request->answer);
    pl_buf_deinit(&request->reply);
    free(request);
}

void pl_request_release(struct pl_request *request)
{
    struct pl_loop *loop = request->loop;

    /* Memory that a large request needed is not kept for small ones. */
    if (loop->spare_count >= (loop->is_spread ? SPREAD_SPARES_MAX : SPARES_MAX) ||
        pl_operation_buffer_bytes(&request->op) > KEPT_BYTES_MAX ||
        request->reply.capacity > KEPT_REPLY_BYTES_MAX) {
        request_free(request);
        return;
    }
    pl_operation_reset(&request->op, PL_OP_GET);
    request->large_bytes = large_bytes_of(request);
    if (loop->large_spare_bytes + request->large_bytes > LARGE_SPARES_BYTES_MAX) {
        request_free(request);
        return;
    }
    loop->large_spare_bytes += request->large_bytes;
    pl_buf_deinit(&request->text);
    pl_buf_deinit(&request->answer);
    memset((char *)request + FORGOTTEN_AT, 0, sizeof *request - FORGOTTEN_AT);
    request->next = loop->spare;
    loop->spare = request;
    loop->spare_count++;
}

void pl_request_free_spares(struct pl_loop *loop)
{
    while (loop->spare != NULL) {
        struct pl_request *request = loop->spare;

        loop->spare = request->next;
        request_free(request);
    }
    loop->spare_count = 0;
    loop->large_spare_bytes = 0;
}

/* --- the line --- */

static int copy_line(struct pl_request *request)
{
    struct pl_line *line = &request->line;
    struct pl_bytes copy = pl_arena_copy(&request->op.arena, line->text);
    const char *before = line->text.data;

    if (copy.data == NULL)
        return PL_ENOMEM;
    line->text = copy;
    if (line->tag.len > 0)
        line->tag.data = copy.data + (line->tag.data - before);
    line->rest.data = copy.data + (line->rest.data - before);
    return 0;
}

static bool is_verb(const struct pl_request *request, enum pl_verb_name name)
{
    return request->line.verb == &pl_verbs[name];
}

/* The request will outlive the input. A COUNT outlives its operation's arena too. */
static int keep_line(struct pl_request *request)
{
    request->kept = true;
    if (!is_verb(request, PL_VERB_COUNT))
        return copy_line(request);
    pl_buf_append_bytes(&request->text, request->line.text);
    return pl_buf_status(&request->text) != 0
               ? PL_ENOMEM
               : pl_line_read(pl_buf_view(&request->text), &request->line, NULL);
}

/*
 * Most reads do, so they use the input's bytes. A leader's may wait for a confirmation. In a ring, those of any other node may become
 * RPCs.
 */
static bool ends_at_once(const struct pl_request *request)
{
    const struct pl_verb *verb = request->line.verb;

    if (request->loop->is_spread)
        return false;
    if (is_verb(request, PL_VERB_GET))
        return !request->deferrable && !request->may_be_cold;
    if (request->loop->options.backend != NULL)
        return false;
    if ((is_verb(request, PL_VERB_QUERY) || is_verb(request, PL_VERB_SCAN)) && request->may_be_cold)
        return false;
    if (request->loop->role != NULL &&
        (pl_role_is_ring(request->loop->role) || pl_role_lead_term(request->loop->role) != 0))
        return false;
    return verb->kind == PL_VERB_OPERATION && pl_operation_kind(verb->operation) == PL_OPERATION_READ &&
           !is_verb(request, PL_VERB_BATCH) && !is_verb(request, PL_VERB_COUNT) &&
           !is_verb(request, PL_VERB_SEARCH);
}

/* False: the request has failed. */
static bool parse(struct pl_request *request)
{
    struct pl_reason why;
    int rc;

    why.text[0] = '\0';
    rc = pl_line_parse(&request->line, &request->op, &why);
    if (rc != 0)
        pl_operation_fail(&request->op, rc, &why);
    return rc == 0;
}

/* --- operations --- */

static int row(struct pl_operation *op, struct pl_item item)
{
    struct pl_request *request = op->owner;

    pl_line_write_row(request->rows, request->line.tag, op, item);
    return pl_buf_status(request->rows);
}

/* Add a page to the reply, which is for all pages. */
static void add_page(struct pl_request *request)
{
    struct pl_reply *reply = &request->op.reply;
    struct pl_capacity *used = &reply->capacity;

    reply->count = request->pages.count += reply->count;
    reply->scanned = request->pages.scanned += reply->scanned;
    used->table_halves = request->pages.table_halves += used->table_halves;
    if (used->index_count > 0)
        used->indexes[0].halves = request->pages.index_halves += used->indexes[0].halves;
}

/* True when a COUNT has another page to read; it is then on the loop's list. */
static bool goes_on_counting(struct pl_request *request)
{
    struct pl_reply *reply = &request->op.reply;

    if (!is_verb(request, PL_VERB_COUNT) || reply->rc != 0)
        return false;
    add_page(request);
    if (!reply->has_last_key || request->link->closing)
        return false;
    pl_buf_clear(&request->answer);
    pl_buf_append_bytes(&request->answer, reply->last_key.bytes);
    if (pl_buf_status(&request->answer) != 0) {
        pl_operation_fail(&request->op, PL_ENOMEM, NULL);
        return false;
    }
    request->next_counting = request->loop->counting;
    request->loop->counting = request;
    return true;
}

static void altered_table_described(struct pl_operation *op)
{
    struct pl_request *request = op->owner;

    if (op->reply.rc != 0)
        op->reply = (struct pl_reply){ 0 }; /* the table was altered all the same */
    op->name = PL_OP_ALTER;
    request->done(request);
}

/* The reply describes the table, and the router here has only its own group's counts. */
static void describe_altered_table(struct pl_request *request)
{
    struct pl_operation *op = &request->op;

    op->name = PL_OP_DESCRIBE;
    op->done = altered_table_described;
    if (pl_scatter_run(request->loop, op, request->link, false))
        altered_table_described(op);
}

static void operation_done(struct pl_operation *op)
{
    struct pl_request *request = op->owner;

    /* The replies of these do not say which groups their functions have written to. */
    if (request->loop->is_spread && (op->name == PL_OP_RUN_JOB || op->name == PL_OP_REPLAY_DEAD_LETTERS))
        atomic_fetch_add(&request->loop->routing->crossings, 1);
    if (op->name == PL_OP_ALTER && op->reply.rc == 0 && request->loop->is_spread)
        describe_altered_table(request);
    else if (!goes_on_counting(request))
        request->done(request);
}

/* As in pl_request_run(), the lead may end between two rows. */
static void resume(struct pl_operation *op)
{
    struct pl_request *request = op->owner;
    size_t before_rows = request->rows->len;

    if (request->link->closing)
        op->row = NULL;
    if (request->is_from_node)
        pl_rpc_server_check_cold(request->owner, op, &request->waiting);
    if (!pl_router_run(pl_request_router(request), op))
        return;
    if (op->reply.rc == PL_ENOTLEADER)
        request->rows->len = before_rows;
    operation_done(op);
}

/* Only a leader knows how far its backfill has come. Without one, any replica can still describe the table. */
static bool describes_backfill(const struct pl_request *request)
{
    const struct pl_role *role = request->loop->role;
    bool has_leader = role != NULL && pl_role_leader(role).node != 0;
    const struct pl_tables *tables = has_leader ? pl_loop_tables(request->loop) : NULL;
    const struct pl_table *table =
        tables == NULL ? NULL : pl_tables_find(tables, request->op.asked.table_name);

    for (uint32_t i = 0; table != NULL && i < table->index_count; i++)
        if (pl_index_fill_id(&table->indexes[i]) != 0)
            return true;
    return false;
}

/* The pages of a COUNT are read where the data is, and it goes on as it has begun. */
static inline enum pl_forward_form form_of(struct pl_request *request)
{
    unsigned rules =
        (request->behind_forwarded ? PL_FORWARD_BEHIND : 0) | (request->kept ? 0 : PL_FORWARD_AS_BYTES);

    if (is_verb(request, PL_VERB_COUNT))
        rules |= PL_FORWARD_AS_BYTES | (request->pages.scanned > 0 ? PL_FORWARD_NO_LEGS : 0);
    if (request->op.name == PL_OP_DESCRIBE)
        request->op.asked.consistent = describes_backfill(request);
    return pl_forward_choose(request->loop, &request->op, rules);
}

/* A replay can take hours, so it also ends if its client has only closed its end, or has left another node. */
static const atomic_bool *abandonment_of(const struct pl_request *request)
{
    if (request->is_attempt)
        return &request->is_cancelled;
    if (request->op.name != PL_OP_REPLAY_DEAD_LETTERS)
        return &request->link->closing;
    return request->is_from_node
               ? &request->waiting.is_withdrawn
               : &pl_container_of(request->link, const struct pl_client, link)->is_abandoned;
}

static void own_operation(struct pl_request *request)
{
    struct pl_operation *op = &request->op;

    op->owner = request;
    op->done = operation_done;
    op->row = row;
    for (uint32_t i = 0; i < op->child_count; i++) {
        op->children[i].owner = request;
        op->children[i].row = row;
    }
}

static bool scatter(struct pl_request *request)
{
    return pl_scatter_run(request->loop, &request->op, request->link, false) && !goes_on_counting(request);
}

void pl_request_leave(struct pl_request *request)
{
    if (scatter(request))
        request->done(request);
}

static bool run_operation(struct pl_request *request)
{
    struct pl_operation *op = &request->op;
    enum pl_forward_form form = request->is_scattered ? PL_SEND_LEGS : form_of(request);

    op->is_abandoned = abandonment_of(request);
    if (form == PL_SEND_LEGS) {
        bool is_held = !request->is_scattered && request->may_leave != NULL && !request->may_leave(request);

        request->is_scattered = true;
        request->rows = &request->answer;
        own_operation(request);
        return !is_held && scatter(request);
    }
    if (form != PL_RUN_HERE) {
        request->is_rpc = form == PL_SEND_OPERATION;
        return pl_request_end(request, PL_ENOTLEADER);
    }
    own_operation(request);
    op->asked.deferrable = request->deferrable;
    op->resume = (request->may_be_cold || op->name == PL_OP_BATCH_GET) && request->kept ? resume : NULL;
    op->sequence =
        request->is_from_node ? pl_rpc_server_sequence(request->owner, op->name) : request->sequence;
    return pl_router_run(pl_request_router(request), op) && !goes_on_counting(request);
}

static bool count_page(struct pl_request *request)
{
    struct pl_operation *op = &request->op;
    struct pl_item start_key = { .bytes = pl_buf_view(&request->answer),
                                 .size_bytes = op->reply.last_key.size_bytes };

    pl_operation_reset(op, PL_OP_SCAN);
    if (!parse(request))
        return true;
    op->asked.walk.has_start_key = true;
    op->asked.walk.start_key = start_key;
    return run_operation(request);
}

void pl_request_count_on(struct pl_request *request)
{
    if (request->link->closing ? pl_request_end(request, PL_ECLOSED) : count_page(request))
        request->done(request);
}

/* --- from line to reply --- */

static int admit_eval(struct pl_request *request)
{
    unsigned setting = request->eval != NULL ? *request->eval : request->loop->options.settings.eval;

    if (request->is_from_node)
        return 0;
    if (setting == PL_EVAL_OFF)
        return pl_operation_refuse(&request->op, PL_EDENIED, "EVAL is turned off by --eval off");
    if (setting == PL_EVAL_AUTO && request->authenticated == NULL)
        return pl_operation_refuse(&request->op, PL_EDENIED,
                                   "EVAL is off, because other machines can connect without an access key: "
                                   "require keys, or start with --eval on");
    return 0;
}

/* A spare records no features. If its leader is older, that refuses the call. */
static int admit_caller(struct pl_request *request)
{
    struct pl_node *node = request->loop->options.node;

    if (node == NULL || request->guest != NULL || (pl_node_features(node) & PL_FEATURE_RELEASE_8) != 0 ||
        (request->loop->role != NULL && !pl_role_is_whole(request->loop->role)))
        return 0;
    return pl_operation_refuse(&request->op, PL_ECLOSED, PL_FEATURE_NOT_ENABLED);
}

static int admit_marked_write(struct pl_request *request)
{
    struct pl_access access = { .key = &pl_forwarded_key,
                                .tables = pl_loop_tables(request->loop),
                                .lacks_admin = true };

    if (pl_line_authorize(&access, &request->line, &request->op) == 0)
        return 0;
    pl_audit_refusal(request->loop, NULL, &access, request->line.verb->word);
    return pl_access_explain(&access, request->line.verb->word, pl_operation_why(&request->op));
}

static bool run(struct pl_request *request)
{
    if (!ends_at_once(request) && keep_line(request) != 0)
        return pl_request_end(request, PL_ENOMEM);
    if (!parse(request))
        return true;
    if (request->is_public && !pl_call_is_public(&request->op))
        return pl_request_end(request, PL_ENOTFOUND);
    if (request->deadline_ms != 0 && pl_operation_has_token(&request->op))
        request->op.asked.call.deadline_ms = request->deadline_ms;
    if (request->authenticated != NULL &&
        !pl_auth_was_allowed(request->authenticated, &request->line, &request->op) &&
        pl_auth_authorize(request->authenticated, &request->line, &request->op) != 0)
        return true;
    if ((request->lacks_admin || pl_has_mark_of_cache(request->line.text)) &&
        (request->op.reply.rc = admit_marked_write(request)) != 0)
        return true;
    if (pl_caller_of(&request->op) != NULL && (request->op.reply.rc = admit_caller(request)) != 0)
        return true;
    if (pl_operation_is_eval(&request->op) && (request->op.reply.rc = admit_eval(request)) != 0)
        return true;
    if (pl_call_wait_ms(&request->op) > 0 && !request->is_from_node) {
        if (!request->is_attempt)
            return pl_waiting_call_run(request);
        request->op.asked.call.wait_ms = request->wait_left_ms;
        if (request->may_redirect && request->wait_left_ms > 0)
            request->op.asked.call.allows_redirect = true;
    }
    if (request->loop->options.backend != NULL && (request->line.verb->flags & PL_VERB_ABOUT_PROCESS) == 0)
        return request->loop->options.backend->lines->run(request);
    if (request->line.verb->kind == PL_VERB_OPERATION)
        return run_operation(request);
    return pl_line_handler_of(request->line.verb)->run(request);
}

/* The lead may end between two rows. */
bool pl_request_run(struct pl_request *request)
{
    size_t before_rows = request->rows->len;

    if (!run(request))
        return false;
    if (request->op.reply.rc != PL_ENOTLEADER)
        return true;
    request->rows->len = before_rows;
    if (!request->kept && keep_line(request) != 0)
        request->op.reply = (struct pl_reply){ .rc = PL_ENOMEM };
    return true;
}

/* The leader was lost while RING was on its way there. */
static void write_own_ring(const struct pl_request *request, struct pl_buf *out)
{
    struct pl_buf ring = { 0 };

    pl_node_ring(request->loop->options.node, &ring);
    if (pl_buf_status(&ring) != 0)
        pl_line_write_error(out, request->line.tag, PL_ENOMEM, NULL);
    else
        pl_line_write_ok(out, request->line.tag, pl_buf_view(&ring));
    pl_buf_deinit(&ring);
}

void pl_request_write_reply(const struct pl_request *request, struct pl_buf *out)
{
    const struct pl_reply *reply = &request->op.reply;

    if (request->is_scattered && reply->rc == 0 && !is_verb(request, PL_VERB_COUNT))
        pl_buf_append_bytes(out, pl_buf_view(&request->answer));
    if (request->line.verb->kind == PL_VERB_OPERATION)
        pl_line_write_reply(out, request->line.tag, &request->op);
    else if (reply->rc == PL_ENOTLEADER && is_verb(request, PL_VERB_RING) &&
             request->line.ring.action == PL_LINE_RING_SHOW)
        write_own_ring(request, out);
    else if (reply->rc != 0 || pl_buf_status(&request->answer) != 0)
        pl_line_write_error(out, request->line.tag, reply->rc != 0 ? reply->rc : PL_ENOMEM, reply->why);
    else if ((request->line.verb->flags & PL_VERB_WRITES_LINES) != 0)
        pl_buf_append_bytes(out, pl_buf_view(&request->answer));
    else
        pl_line_write_ok(out, request->line.tag, pl_buf_view(&request->answer));
}

/* --- attempts that travel as lines --- */

void pl_request_write_attempt(const struct pl_request *attempt, struct pl_buf *out)
{
    const struct pl_line *line = &attempt->line;
    const char *after_time = line->word.data + line->word.len;

    pl_buf_append_bytes(out, pl_str(line->verb->word));
    pl_buf_append(out, line->rest.data, (size_t)(line->word.data - line->rest.data));
    pl_buf_append_format(out, "%u", attempt->wait_left_ms);
    pl_buf_append(out, after_time, (size_t)(pl_request_deadline_clause(attempt).data - after_time));
}

/* A procedure's own error message may contain any words, so PL_EUNSURE also needs its code. */
void pl_request_take_error(struct pl_request *attempt, struct pl_bytes lines)
{
    struct pl_reply_line last = pl_reply_line_read_last(lines);
    int rc = pl_reply_line_error(&last);

    if (rc == PL_EUNSURE && !pl_reply_line_has_code(&last, PL_EUNSURE))
        rc = PL_EREJECTED;
    attempt->op.reply = (struct pl_reply){ .rc = rc };
    if (rc != 0)
        pl_operation_refuse(&attempt->op, rc, "%.*s", (int)last.message.len, last.message.data);
}

/* --- in a cluster --- */

/* CHECK is about this node's disk, unless a ring has put the data elsewhere. */
bool pl_request_may_travel(const struct pl_request *request)
{
    return (request->line.verb->flags & PL_VERB_STAYS_ON_NODE) == 0 &&
           (!is_verb(request, PL_VERB_CHECK) || pl_role_is_ring(request->loop->role));
}

/* Three of these verbs also have forms that only ask. */
static bool changes_cluster(const struct pl_request *request)
{
    const struct pl_line *line = &request->line;

    if (is_verb(request, PL_VERB_REGION))
        return line->region == PL_LINE_REGION_CHANGE;
    if (is_verb(request, PL_VERB_RING))
        return line->ring.action > PL_LINE_RING_WHERE;
    return (line->verb->flags & PL_VERB_CHANGES) != 0 && !line->only_checks;
}

enum pl_outcome pl_request_outcome(const struct pl_request *request)
{
    int rc = request->op.reply.rc;

    if (request->line.verb->kind == PL_VERB_OPERATION || rc == PL_ENOTLEADER)
        return pl_outcome_of(&request->op);
    return changes_cluster(request) && rc == 0 ? PL_OUTCOME_ALTERED : PL_OUTCOME_UNCHANGED;
}

static enum pl_forward_kind kind_of(const struct pl_request *request)
{
    if (request->line.verb->kind == PL_VERB_OPERATION)
        return pl_forward_kind_of(&request->op);
    return changes_cluster(request) ? PL_FORWARD_WRITE : PL_FORWARD_READ;
}

static bool needs_mark(const struct pl_request *request)
{
    return ((request->authenticated != NULL && pl_key_needs_mark(request->authenticated->key)) ||
            pl_has_mark_of_cache(request->line.text)) &&
           request->line.verb->kind == PL_VERB_OPERATION && request->op.name != PL_OP_CALL &&
           pl_operation_kind(request->op.name) == PL_OPERATION_WRITE;
}

static bool knows_tables(const struct pl_tables *tables, const struct pl_operation *op)
{
    for (uint32_t i = 0; i < op->child_count; i++)
        if (!knows_tables(tables, &op->children[i]))
            return false;
    return op->child_count > 0 || pl_tables_find(tables, op->asked.table_name) != NULL;
}

void pl_request_forward(struct pl_request *request, struct pl_retry_queue *queue,
                        void (*done)(struct pl_forward *forward, int rc, const struct pl_reason *why))
{
    struct pl_forward *forward = &request->forward;

    *forward = (struct pl_forward){ .client = request->link, .reply = &request->reply, .done = done };
    /* Only a line has room for the mark. */
    if (request->is_rpc &&
        (!needs_mark(request) || knows_tables(pl_loop_tables(request->loop), &request->op)) &&
        pl_forward_operation(request->loop, queue, forward, &request->op, NULL, &request->answer) == 0)
        return;
    /* Unlike the operation, the line needs no more memory. */
    request->is_rpc = false;
    forward->is_eventual = false;
    forward->kind = kind_of(request);
    if (request->line.verb->kind == PL_VERB_OPERATION && forward->kind != PL_FORWARD_READ)
        forward->keys = pl_request_keys(request->loop, &request->op);
    forward->may_wait = request->is_attempt;
    if (request->is_attempt || request->op.name == PL_OP_REPLAY_DEAD_LETTERS)
        forward->is_unwanted = abandonment_of(request);
    forward->request = (struct pl_rpc_request){ .protocol = PL_RPC_LINE, .head = request->line.text };
    if (request->is_attempt) {
        forward->request.head = pl_buf_view(&request->text);
        forward->request.body = pl_str(PL_WORKING_TIME_REQUEST);
    } else if (is_verb(request, PL_VERB_RELOAD)) {
        forward->request.body = pl_buf_view(&request->answer);
    } else if (needs_mark(request)) {
        forward->request.body = pl_str(PL_MARK_WITHOUT_ADMIN);
    }
    pl_rpc_client_add(&request->loop->meta->rpc_client, queue, forward);
}

int pl_request_complete_forward(struct pl_request *request)
{
    struct pl_buf encoded = request->reply;

    if (is_verb(request, PL_VERB_TABLES) && request->authenticated != NULL) {
        pl_line_filter_tables(&request->reply, request->line.tag, request->authenticated->key);
        return pl_buf_status(&request->reply);
    }
    if (!request->is_rpc && request->is_attempt)
        pl_request_take_error(request, pl_buf_view(&request->reply));
    if (!request->is_rpc)
        return 0;
    pl_buf_clear(&request->answer);
    request->rows = &request->answer;
    own_operation(request);
    pl_remote_operation_complete(&request->forward, request->loop, NULL, &request->op);
    pl_request_write_reply(request, &request->answer);
    request->reply = request->answer;
    request->answer = encoded;
    if (pl_buf_status(&request->reply) == 0)
        return 0;
    return request->forward.outcome >= PL_OUTCOME_WRITTEN ? PL_EUNSURE : PL_ENOMEM;
}
