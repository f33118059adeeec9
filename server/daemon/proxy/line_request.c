/* SPDX-License-Identifier: MIT */
#include "daemon/proxy/line_request.h"

#include "daemon/cache/cache.h"
#include "daemon/loop/tally_report.h"
#include "daemon/proxy/line_read.h"
#include "daemon/proxy/tables.h"
#include "daemon/proxy/writes.h"
#include "model/json/writer.h"
#include "model/live_read.h"
#include "protocol/access/forwarded_key.h"
#include "protocol/line/line_authorize.h"

/* A request that the origin answers. It lives in the operation's arena. */
struct passage {
    struct pl_origin_request sent;
    struct pl_proxy_task after_write;
    struct pl_request *request;
};

static struct pl_proxy_thread *thread_of(const struct pl_request *request)
{
    return pl_proxy_thread_of(request->loop);
}

static enum pl_verb_name verb_of(const struct pl_request *request)
{
    return (enum pl_verb_name)(request->line.verb - pl_verbs);
}

static bool is_write(const struct pl_request *request)
{
    return request->line.verb->kind == PL_VERB_OPERATION &&
           pl_operation_kind(request->op.name) != PL_OPERATION_READ && !pl_call_is_live(&request->op);
}

static bool is_eventual_read(const struct pl_request *request)
{
    return (request->line.verb->clauses >> PL_CLAUSE_CONSISTENT & 1) != 0 && !request->op.asked.consistent &&
           request->op.name != PL_OP_BATCH_WRITE;
}

/* The origin's line port delays its answer to a wrong key, so a request would wait for seconds to learn the same. */
static bool is_locked_out(struct pl_proxy *proxy)
{
    return proxy->is_key_refused && !pl_cache_has_lease(proxy->cache, pl_proxy_now_ns());
}

/* --- replies --- */

void pl_line_request_append(struct pl_request *request, struct pl_bytes lines)
{
    while (request->line.tag.len > 0 && lines.len > 0) {
        const char *end = memchr(lines.data, '\n', lines.len);
        size_t len = end == NULL ? lines.len : (size_t)(end + 1 - lines.data);

        pl_buf_append_bytes(&request->reply, request->line.tag);
        pl_buf_append_byte(&request->reply, ' ');
        pl_buf_append(&request->reply, lines.data, len);
        lines = pl_bytes(lines.data + len, lines.len - len);
    }
    pl_buf_append_bytes(&request->reply, lines);
}

bool pl_line_request_fail(struct pl_request *request, int rc)
{
    request->op.reply = (struct pl_reply){ .rc = rc };
    return true;
}

bool pl_line_request_end(struct pl_request *request)
{
    request->written = pl_buf_status(&request->reply) == 0;
    return request->written || pl_line_request_fail(request, is_write(request) ? PL_EUNSURE : PL_ENOMEM);
}

/* --- HELLO --- */

static unsigned value_of_digit(char digit)
{
    return (unsigned)(digit <= '9' ? digit - '0' : digit - 'a' + 10) & 15;
}

/* The identity of the origin's database, in `memory`. Empty: it is unknown. */
static struct pl_bytes database_of(struct pl_proxy *proxy, char memory[PL_PROXY_DATABASE_ID_MAX])
{
    size_t len = 0;

    pl_proxy_database_id(proxy, memory);
    for (const char *digits = memory; digits[0] != '\0' && digits[1] != '\0'; digits += 2)
        memory[len++] = (char)(value_of_digit(digits[0]) << 4 | value_of_digit(digits[1]));
    return pl_bytes(memory, len);
}

static void write_hello(struct pl_request *request, struct pl_bytes database)
{
    struct pl_connection *c = request->owner;

    if (pl_line_write_hello(&request->reply, &request->line, database, pl_str(""), "") == 2)
        c->heartbeat_ms = uv_now(&request->loop->uv);
}

/* Clients keep the first identity that they see, and refuse another. So a cache that has just started asks the origin, whose connection brings it. */
static bool hello(struct pl_request *request)
{
    struct pl_proxy *proxy = thread_of(request)->proxy;
    char memory[PL_PROXY_DATABASE_ID_MAX];
    struct pl_bytes database = database_of(proxy, memory);

    if (database.len == 0 && pl_proxy_is_watching(proxy) && !is_locked_out(proxy))
        return pl_line_request_pass(request);
    write_hello(request, database);
    return pl_line_request_end(request);
}

/* Even if the origin is down, so that the shell can connect and ask for STATS. */
static void answer_hello(struct pl_request *request)
{
    struct pl_proxy *proxy = thread_of(request)->proxy;
    char memory[PL_PROXY_DATABASE_ID_MAX];

    write_hello(request, database_of(proxy, memory));
}

/* --- passing on --- */

const struct pl_buf *pl_line_request_text(const struct pl_request *request)
{
    const struct pl_line *line = &request->line;
    struct pl_buf *text = pl_proxy_lines_scratch(thread_of(request));

    if (verb_of(request) == PL_VERB_HELLO) { /* HELLO 2 would turn heartbeats on */
        pl_buf_append_bytes(text, pl_str("HELLO"));
        return text;
    }
    if (request->is_attempt) {
        pl_request_write_attempt(request, text);
        pl_buf_append_bytes(text, pl_request_deadline_clause(request));
        return text;
    }
    pl_buf_append_bytes(text, pl_str(line->verb->word));
    pl_buf_append(text, line->rest.data, line->arguments_len);
    if (is_eventual_read(request))
        pl_buf_append_bytes(text, pl_str(" FILL "));
    pl_buf_append(text, line->rest.data + line->arguments_len, line->rest.len - line->arguments_len);
    if (request->authenticated != NULL && pl_key_needs_mark(request->authenticated->key) && is_write(request))
        pl_buf_append_bytes(text, pl_str(PL_MARK_OF_CACHE));
    return text;
}

static void write_is_visible(struct pl_proxy_task *task)
{
    struct pl_request *request = pl_container_of(task, struct passage, after_write)->request;

    request->done(request);
}

/* Not only PL_EUNSURE has this code: a schema change may be stored, and not yet have reached all groups. */
static enum pl_write_outcome outcome_of(const struct pl_origin_reply *reply)
{
    if (reply->rc == 0)
        return PL_WRITE_DONE;
    return strcmp(pl_error_code(reply->rc), pl_error_code(PL_EUNSURE)) == 0 ? PL_WRITE_UNKNOWN
                                                                            : PL_WRITE_REFUSED;
}

static void passed(struct pl_origin_request *sent, const struct pl_origin_reply *reply)
{
    struct passage *passage = pl_container_of(sent, struct passage, sent);
    struct pl_request *request = passage->request;
    bool may_answer = !sent->is_write || reply->has_not_run ||
                      pl_proxy_wrote(sent->thread, &request->op, outcome_of(reply), &passage->after_write);

    if (verb_of(request) == PL_VERB_HELLO)
        answer_hello(request);
    else
        pl_line_request_append(request, reply->lines);
    if (verb_of(request) == PL_VERB_TABLES && request->authenticated != NULL)
        pl_line_filter_tables(&request->reply, request->line.tag, request->authenticated->key);
    if (request->is_attempt)
        pl_request_take_error(request, reply->lines);
    pl_line_request_end(request);
    if (may_answer)
        request->done(request);
}

/* The connection lets only GETs, or only writes and transactions, travel together. Anything else is alone, and may be slow. */
static bool needs_lane(const struct pl_request *request)
{
    enum pl_operation_name name = request->op.name;

    if (!request->in_order || request->line.verb->kind != PL_VERB_OPERATION)
        return false;
    if (name == PL_OP_GET)
        return request->op.asked.consistent;
    return name == PL_OP_TRANSACT_GET ||
           (pl_operation_kind(name) == PL_OPERATION_WRITE && name != PL_OP_CALL);
}

bool pl_line_request_pass(struct pl_request *request)
{
    struct passage *passage = pl_arena_alloc(&request->op.arena, sizeof *passage);
    int rc;

    if (passage == NULL)
        return pl_line_request_fail(request, PL_ENOMEM);
    *passage = (struct passage){
        .sent = { .thread = thread_of(request),
                  .in_order = needs_lane(request) ? request->owner : NULL,
                  .is_write = is_write(request),
                  .travels_with_writes = needs_lane(request) && request->op.name != PL_OP_GET,
                  .leader = pl_proxy_leader_of(thread_of(request), &request->op),
                  .wait_ms = pl_call_wait_ms(&request->op),
                  .done = passed },
        .after_write = { .run = write_is_visible },
        .request = request,
    };
    request->op.reply = (struct pl_reply){ 0 };
    request->op.origin = &passage->sent;
    pl_buf_clear(&request->reply); /* a batch may have written rows */
    rc = pl_proxy_lines_send(&passage->sent, pl_line_request_text(request));
    if (rc == 0 && verb_of(request) != PL_VERB_HELLO)
        pl_cache_count_passed(thread_of(request)->cache);
    return rc != 0 && pl_line_request_fail(request, rc);
}

/* --- verbs of the cache itself --- */

static bool stats(struct pl_request *request)
{
    struct pl_json_writer w = { .out = &request->answer };
    struct pl_cache_metrics metrics;

    pl_cache_measure(thread_of(request)->proxy->cache, pl_proxy_now_ns(), &metrics);
    pl_json_begin_object(&w, NULL);
#define PL_STATS_MEMBER(name, grows, description) pl_json_put_uint(&w, #name, metrics.name);
    PL_CACHE_METRIC_MAP(PL_STATS_MEMBER)
#undef PL_STATS_MEMBER
    pl_json_end_object(&w);
    return pl_request_end(request, pl_tally_report_stats(request->loop, &request->answer));
}

struct lookup {
    struct pl_proxy_task task;
    struct pl_request *request;
};

static bool refuse_missing_table(struct pl_request *request)
{
    struct pl_bytes name = pl_bytes_shortened(request->line.word, PL_TABLE_NAME_MAX);

    if (pl_proxy_table_is_missing(thread_of(request), request->line.word))
        request->op.reply.rc = pl_operation_refuse(&request->op, PL_ENOTABLE, "the origin has no table %.*s",
                                                   (int)name.len, name.data);
    return true;
}

static void looked_up(struct pl_proxy_task *task)
{
    struct pl_request *request = pl_container_of(task, struct lookup, task)->request;

    refuse_missing_table(request);
    request->done(request);
}

/* A table that the cache does not know has no entries. But its name may be a mistake, which only the origin can tell. */
static bool invalidate(struct pl_request *request)
{
    struct pl_proxy_thread *thread = thread_of(request);
    struct pl_bytes name = request->line.word;
    struct lookup *lookup;

    pl_proxy_invalidate_table(thread, name);
    if (name.len == 0 || pl_tables_find(pl_proxy_tables(thread), name) != NULL)
        return true;
    lookup = pl_arena_alloc(&request->op.arena, sizeof *lookup);
    if (lookup == NULL)
        return pl_line_request_fail(request, PL_ENOMEM);
    *lookup = (struct lookup){ .task.run = looked_up, .request = request };
    return !pl_proxy_tables_load(thread, name, &lookup->task) && refuse_missing_table(request);
}

static bool refuse(struct pl_request *request)
{
    const struct pl_address_list *origin = &thread_of(request)->proxy->options.settings.origin_line;
    char address[PL_ADDRESS_TEXT_MAX];

    if (origin->count == 0) {
        request->op.reply.rc = pl_operation_refuse(&request->op, PL_EINVALID,
                                                   "this cache has no --origin-line, so its line port only "
                                                   "takes STATS and INVALIDATE: use DynamoDB's API");
        return true;
    }
    pl_address_format(&origin->each[0], address);
    request->op.reply.rc = pl_operation_refuse(&request->op, PL_EINVALID, "this is a cache: ask %s", address);
    return true;
}

/* With a fill, another cache would take this one for its origin. */
static bool may_pass(const struct pl_request *request)
{
    return (request->line.verb->flags & PL_VERB_PASSES_CACHE) != 0 && !request->op.asked.is_fill;
}

static bool run(struct pl_request *request)
{
    struct pl_proxy_thread *thread = thread_of(request);

    pl_buf_clear(&request->reply);
    if (pl_proxy_is_watching(thread->proxy) && may_pass(request)) {
        if (!is_locked_out(thread->proxy))
            return is_eventual_read(request) ? pl_line_read_run(request) : pl_line_request_pass(request);
        pl_cache_count_origin_error(thread->cache);
        request->op.reply.rc =
            pl_operation_refuse(&request->op, PL_ECLOSED, "the origin refuses the cache's access key");
        return true;
    }
    switch (verb_of(request)) {
    case PL_VERB_HELLO:
        return hello(request);
    case PL_VERB_INVALIDATE:
        return invalidate(request);
    case PL_VERB_STATS:
        if (request->line.word.len == 0)
            return stats(request);
        return pl_proxy_is_watching(thread->proxy) ? pl_line_request_pass(request) : refuse(request);
    default:
        return refuse(request);
    }
}

static void withdraw(struct pl_request *request)
{
    pl_proxy_lines_withdraw(request->op.origin);
}

const struct pl_line_backend pl_proxy_line_backend = { .run = run, .withdraw = withdraw };
