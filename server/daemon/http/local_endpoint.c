/* SPDX-License-Identifier: MIT */
#include "daemon/http/local_endpoint.h"

#include "daemon/http/console.h"
#include "daemon/http/endpoint.h"
#include "daemon/http/procedure_endpoint.h"
#include "daemon/local/controls.h"
#include "daemon/local/local.h"
#include "daemon/loop/audit.h"
#include "daemon/loop/client.h"
#include "node/advance.h"
#include "node/settle.h"

#include <stdlib.h>

static struct pl_loop *loop_of(const struct pl_exchange *x)
{
    return x->client->loop;
}

static void answer(struct pl_exchange *x, unsigned status, struct pl_bytes body)
{
    x->began_ns = 0;
    x->reply.status = status;
    x->reply.content_type = pl_str("application/x-amz-json-1.0");
    x->answer = body;
    x->answered(x);
}

static void fail(struct pl_exchange *x, int rc, const struct pl_reason *why)
{
    if (pl_console_is_for(x)) {
        pl_console_fail(x, rc, why);
    } else if (pl_procedure_endpoint_is_for(x)) {
        pl_procedure_endpoint_fail(x, rc, why);
    } else {
        pl_dynamo_fail(&x->call.dynamo, rc, why);
        answer(x, x->call.dynamo.status, pl_buf_view(&x->call.dynamo.body));
    }
}

static void refuse_signature(struct pl_exchange *x, const char *type, const char *message)
{
    pl_dynamo_refuse(&x->call.dynamo, pl_str("DynamoDB_20120810.ListTables"), pl_str(""), type, message);
    answer(x, x->call.dynamo.status, pl_buf_view(&x->call.dynamo.body));
}

/* ---- work that waits, on a thread of its own -------------------------------------------------------- */

struct job {
    struct pl_attachment_job job;
    struct pl_exchange *exchange;
    struct pl_local *local;
    bool is_reset;        /* otherwise it opens the pair's database for a call */
    struct pl_bytes body; /* of that call */
    int rc;
    struct pl_reason why;
    size_t pair_len;
    char pair[];
};

static void work(struct pl_attachment_job *base)
{
    struct job *job = pl_container_of(base, struct job, job);

    job->rc = (job->is_reset ? pl_local_reset
                             : pl_local_admit)(job->local, pl_bytes(job->pair, job->pair_len), &job->why);
    pl_attachment_post(&base->message);
}

static void worked(struct pl_attachment_job *base)
{
    struct job *job = pl_container_of(base, struct job, job);
    struct pl_exchange *x = job->exchange;

    if (job->rc != 0) {
        fail(x, job->rc, &job->why);
    } else if (job->is_reset) {
        answer(x, 200, pl_str("{}"));
    } else {
        pl_buf_clear(&x->more);
        pl_endpoint_serve(x, job->body);
    }
    free(job);
}

static void start_job(struct pl_exchange *x, struct pl_bytes pair, bool is_reset, struct pl_bytes body)
{
    struct job *job = malloc(sizeof *job + pair.len);
    int rc = job == NULL ? PL_ENOMEM : pl_exchange_keep_head(x);

    if (rc == 0) {
        *job = (struct job){ .job = { .body = work, .done = worked },
                             .exchange = x,
                             .local = loop_of(x)->options.local,
                             .is_reset = is_reset,
                             .body = body,
                             .pair_len = pair.len };
        memcpy(job->pair, pair.data, pair.len);
        rc = pl_attachment_start_job(loop_of(x)->attachment, &job->job);
    }
    if (rc != 0) {
        free(job);
        fail(x, rc, NULL);
    }
}

/* ---- calls ------------------------------------------------------------------------------------------ */

static void wake(void *state)
{
    uv_async_send(&((struct pl_loop *)state)->wake);
}

static int find_or_attach(struct pl_loop *loop, struct pl_node *node, const struct pl_loop_guest **out)
{
    struct pl_loop_guest *guest = loop->guests;
    int rc;

    while (guest != NULL && guest->node != node)
        guest = guest->next;
    if (guest == NULL) {
        guest = malloc(sizeof *guest);
        rc = guest == NULL ? PL_ENOMEM : pl_node_attach(node, wake, loop, &guest->attachment);
        if (rc != 0) {
            free(guest);
            return rc;
        }
        guest->node = node;
        guest->next = loop->guests;
        loop->guests = guest;
    }
    *out = guest;
    return 0;
}

/* An unsigned request names its pair in the query. A key that has authenticated can only name a region. */
static int append_named_pair(const struct pl_exchange *x, struct pl_buf *pair)
{
    if (x->call.dynamo.access.key != NULL)
        pl_buf_append_bytes(pair, x->call.dynamo.access.key->id);
    else if (!pl_sigv4_append_parameter(&x->head, "key", pair))
        return PL_ENOTFOUND;
    pl_buf_append_byte(pair, '/');
    return pl_sigv4_append_parameter(&x->head, "region", pair) ? pl_buf_status(pair) : PL_ENOTFOUND;
}

static int append_pair(const struct pl_exchange *x, struct pl_buf *pair, struct pl_reason *why)
{
    struct pl_bytes path = pl_bytes_shortened(pl_http_text(&x->head, x->head.path), 300);
    int rc = pl_sigv4_append_signer(&x->head, &loop_of(x)->http_shared->words, pair);

    why->text[0] = '\0';
    if (rc == PL_ENOTFOUND)
        rc = append_named_pair(x, pair);
    if (rc != PL_ENOTFOUND)
        return rc;
    return pl_reason_set(why, PL_EINVALID,
                         "each pair of access key and region has its own tables: sign "
                         "this request, or send it to %.*s?key=ID&region=NAME",
                         (int)path.len, path.data);
}

bool pl_local_endpoint_route(struct pl_exchange *x, struct pl_bytes body)
{
    struct pl_loop *loop = loop_of(x);
    struct pl_buf pair = { 0 };
    struct pl_node *node = NULL;
    struct pl_reason why;
    int rc;

    if (!pl_local_options(loop->options.local)->mode.separates_pairs)
        return true;
    rc = append_pair(x, &pair, &why);
    if (rc == 0)
        node = pl_local_find(loop->options.local, pl_buf_view(&pair));
    if (node != NULL)
        rc = find_or_attach(loop, node, &x->call.guest);
    if (rc != 0)
        fail(x, rc, &why);
    else if (node == NULL)
        start_job(x, pl_buf_view(&pair), false, body);
    pl_buf_deinit(&pair);
    return rc == 0 && node != NULL;
}

static struct pl_attachment *attachment_of(const struct pl_exchange *x)
{
    return x->call.guest == NULL ? loop_of(x)->attachment : x->call.guest->attachment;
}

static struct pl_node *node_of(const struct pl_exchange *x)
{
    return x->call.guest == NULL ? loop_of(x)->options.node : x->call.guest->node;
}

/* ---- answers that wait ------------------------------------------------------------------------------ */

enum { POLL_MS_MAX = 20 };

struct wait {
    uv_timer_t timer;
    struct pl_exchange *exchange;
    /** True: it has answered, as it must if `is_over`. */
    bool (*try_answer)(struct wait *wait, bool is_over);
    uint64_t deadline_ns, poll_ms;
    bool waits_for_retries;
    struct pl_advance advance;
};

static void free_wait(uv_handle_t *timer)
{
    free(pl_container_of(timer, struct wait, timer));
}

/* A wait also ends early, so that it holds neither a closed connection nor a server that stops. */
static void poll_wait(uv_timer_t *timer)
{
    struct wait *wait = pl_container_of(timer, struct wait, timer);
    struct pl_client *client = wait->exchange->client;

    client->loop->touched = true;
    wait->poll_ms += wait->poll_ms < POLL_MS_MAX;
    if (wait->try_answer(wait, uv_hrtime() >= wait->deadline_ns || client->loop->stopping ||
                                   !pl_client_is_open(client)))
        uv_close((uv_handle_t *)timer, free_wait);
    else
        uv_timer_start(timer, poll_wait, wait->poll_ms, 0);
}

static int start_wait(struct wait wanted, uint32_t time_ms)
{
    struct wait *wait = malloc(sizeof *wait);

    if (wait == NULL)
        return PL_ENOMEM;
    *wait = wanted;
    wait->deadline_ns = uv_hrtime() + (uint64_t)time_ms * 1000000;
    uv_timer_init(&loop_of(wait->exchange)->uv, &wait->timer);
    uv_timer_start(&wait->timer, poll_wait, 0, 0);
    return 0;
}

static bool answer_after_delay(struct wait *wait, bool is_over)
{
    if (is_over)
        wait->exchange->answered(wait->exchange);
    return is_over;
}

void pl_local_endpoint_delay(struct pl_exchange *x)
{
    if (start_wait((struct wait){ .exchange = x, .try_answer = answer_after_delay },
                   x->call.fault.delay_ms) != 0)
        x->answered(x);
}

static bool answer_if_settled(struct wait *wait, bool is_over)
{
    struct pl_reason why = { .text = "" };
    int rc = pl_node_check_settled(attachment_of(wait->exchange), &why);

    if (!is_over && (rc == PL_EINUSE || (rc == PL_ESCRIPT && wait->waits_for_retries)))
        return false;
    if (rc == 0)
        answer(wait->exchange, 200, pl_str("{}"));
    else
        fail(wait->exchange, rc, &why);
    return true;
}

static bool answer_if_advanced(struct wait *wait, bool is_over)
{
    struct pl_exchange *x = wait->exchange;
    struct pl_buf *body = &x->call.dynamo.body;
    struct pl_reason why = { .text = "" };
    int rc = pl_node_advance(node_of(x), &wait->advance, &why);

    if (rc == PL_EINUSE && !is_over)
        return false;
    pl_node_end_advance(node_of(x), &wait->advance);
    if (rc == 0) {
        pl_buf_clear(body);
        pl_buf_append_format(body, "{\"now\":%.3f}", (double)wait->advance.due_ms / 1000);
        rc = pl_buf_status(body);
    }
    if (rc == 0)
        answer(x, 200, pl_buf_view(body));
    else
        fail(x, rc, &why);
    return true;
}

/* ---- the routes: each answers, or returns an error -------------------------------------------------- */

static int reset(struct pl_exchange *x, struct pl_bytes body, struct pl_reason *why)
{
    const struct pl_local_options *options = pl_local_options(loop_of(x)->options.local);
    struct pl_buf pair = { 0 };
    int rc;

    if (options->folder != NULL)
        return pl_reason_set(why, PL_EINVALID,
                             "only a server in memory can be reset: start it with -inMemory");
    rc = options->mode.separates_pairs ? append_pair(x, &pair, why) : 0;
    if (rc == 0)
        start_job(x, pair.len > 0 ? pl_buf_view(&pair) : pl_str(""), true, body);
    pl_buf_deinit(&pair);
    return rc;
}

static int settle(struct pl_exchange *x, struct pl_bytes body, struct pl_reason *why)
{
    struct pl_settle_options options;
    int rc = pl_controls_read_settle(body, &options, why);

    if (rc == 0)
        rc = pl_exchange_keep_head(x);
    if (rc != 0 || !pl_local_endpoint_route(x, body))
        return rc;
    return start_wait((struct wait){ .exchange = x,
                                     .try_answer = answer_if_settled,
                                     .waits_for_retries = options.waits_for_retries },
                      options.timeout_ms);
}

static int advance(struct pl_exchange *x, struct pl_bytes body, struct pl_reason *why)
{
    struct pl_advance_options options = { 0 };
    int rc = pl_controls_read_advance(body, &options, why);

    if (rc == 0)
        rc = pl_exchange_keep_head(x);
    if (rc != 0 || !pl_local_endpoint_route(x, body))
        return rc;
    return start_wait(
        (struct wait){ .exchange = x, .try_answer = answer_if_advanced, .advance.time_ms = options.time_ms },
        options.timeout_ms);
}

static int add_fault(struct pl_exchange *x, struct pl_bytes body, struct pl_reason *why)
{
    struct pl_local *local = loop_of(x)->options.local;
    struct pl_fault_rule rule;
    int rc;

    if (pl_local_options(local)->folder != NULL)
        return pl_reason_set(why, PL_EINVALID,
                             "only a server in memory fails on request: start it with -inMemory");
    if (!pl_local_endpoint_route(x, body))
        return 0;
    rc = pl_controls_read_fault(body, pl_router_tables(pl_attachment_router(attachment_of(x))), &rule, why);
    if (rc == 0)
        rc = pl_faults_add(pl_local_faults(local), node_of(x), &rule, why);
    if (rc == 0)
        answer(x, 200, pl_str("{}"));
    return rc;
}

static const struct route {
    const char *path;
    int (*serve)(struct pl_exchange *x, struct pl_bytes body, struct pl_reason *why);
} routes[] = { { "/reset", reset }, { "/settle", settle }, { "/advance", advance }, { "/fail", add_fault } };

static int authorize(struct pl_exchange *x, const char *action, struct pl_reason *why)
{
    struct pl_access *access = &x->call.dynamo.access;

    if (pl_access_require(access, PL_PERMISSION_ADMIN, PL_EVERYTHING) != 0) {
        pl_audit_refusal(loop_of(x), &x->client->link, access, action);
        return pl_access_explain(access, action, why);
    }
    pl_audit_action(loop_of(x), &x->client->link, access, action, pl_str(""));
    return 0;
}

static void serve_route(struct pl_exchange *x, const struct route *route, struct pl_bytes body)
{
    bool has_keys = loop_of(x)->http_shared->sigv4.keys != NULL;
    struct pl_reason why = { .text = "" };
    struct pl_sigv4_refusal refusal;
    int rc;

    if (has_keys && !pl_exchange_verify(x, &refusal)) {
        refuse_signature(x, refusal.type, refusal.sentence);
        return;
    }
    rc = has_keys ? authorize(x, route->path + 1, &why) : 0;
    if (rc == 0)
        rc = route->serve(x, body, &why);
    if (rc != 0)
        fail(x, rc, &why);
}

bool pl_local_endpoint_serve(struct pl_exchange *x, struct pl_bytes body)
{
    const struct pl_local_options *options = pl_local_options(loop_of(x)->options.local);

    if (options->mode.imitates_local && (x->head.method == PL_HTTP_GET || x->head.method == PL_HTTP_HEAD)) {
        x->keep_alive = false; /* a probe that does not read its answer would keep a Node.js program alive */
        refuse_signature(x, "MissingAuthenticationTokenException", "Request is missing Authentication Token");
        return true;
    }
    for (size_t i = 0; x->head.method == PL_HTTP_POST && i < sizeof routes / sizeof routes[0]; i++) {
        if (pl_bytes_equal(pl_http_text(&x->head, x->head.path), pl_str(routes[i].path))) {
            serve_route(x, &routes[i], body);
            return true;
        }
    }
    return false;
}
