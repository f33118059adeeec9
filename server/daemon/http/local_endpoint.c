/* SPDX-License-Identifier: MIT */
#include "daemon/http/local_endpoint.h"

#include "daemon/http/console.h"
#include "daemon/http/endpoint.h"
#include "daemon/local/local.h"
#include "daemon/loop/audit.h"
#include "daemon/loop/client.h"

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
        return;
    }
    pl_dynamo_fail(&x->call.dynamo, rc, why);
    answer(x, x->call.dynamo.status, pl_buf_view(&x->call.dynamo.body));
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

/* The head is a view of the connection's input, unless it had to wait for its body. */
static int keep_head(struct pl_exchange *x)
{
    if (x->head_text.len == 0)
        pl_buf_append_bytes(&x->head_text, x->head.text);
    x->head.text = pl_buf_view(&x->head_text);
    return pl_buf_status(&x->head_text);
}

static void start_job(struct pl_exchange *x, struct pl_bytes pair, bool is_reset, struct pl_bytes body)
{
    struct job *job = malloc(sizeof *job + pair.len);
    int rc = job == NULL ? PL_ENOMEM : keep_head(x);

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

bool pl_local_endpoint_route(struct pl_exchange *x, struct pl_bytes body)
{
    struct pl_loop *loop = loop_of(x);
    struct pl_buf pair = { 0 };
    struct pl_node *node = NULL;
    int rc;

    if (!pl_local_options(loop->options.local)->mode.separates_pairs)
        return true;
    rc = pl_sigv4_append_signer(&x->head, &loop->http_shared->words, &pair);
    if (rc == 0)
        node = pl_local_find(loop->options.local, pl_buf_view(&pair));
    if (node != NULL)
        rc = find_or_attach(loop, node, &x->call.guest);
    if (rc != 0)
        fail(x, rc, NULL);
    else if (node == NULL)
        start_job(x, pl_buf_view(&pair), false, body);
    pl_buf_deinit(&pair);
    return rc == 0 && node != NULL;
}

/* ---- resets ----------------------------------------------------------------------------------------- */

/* False: it was refused. */
static bool authorize_reset(struct pl_exchange *x)
{
    struct pl_http_shared *shared = loop_of(x)->http_shared;
    struct pl_sigv4_request request = { .head = &x->head,
                                        .body = pl_buf_view(&x->body),
                                        .now_ms = pl_http_shared_now_ms(shared) };
    struct pl_sigv4_refusal refusal = { 0 };
    struct pl_access access = { 0 };
    struct pl_reason why;

    if (shared->sigv4.keys == NULL)
        return true;
    if (!pl_sigv4_verify(&shared->sigv4, &request, &shared->words, &refusal)) {
        if (refusal.key_id.len > 0)
            pl_audit_wrong_key(loop_of(x), &x->client->link, refusal.key_id);
        refuse_signature(x, refusal.type, refusal.sentence);
        return false;
    }
    access.key = shared->sigv4.key;
    if (pl_access_require(&access, PL_PERMISSION_ADMIN, PL_EVERYTHING) != 0) {
        pl_audit_refusal(loop_of(x), &x->client->link, &access, "reset");
        fail(x, pl_access_explain(&access, "reset", &why), &why);
        return false;
    }
    pl_audit_action(loop_of(x), &x->client->link, &access, "reset", pl_str(""));
    return true;
}

/* An unsigned request names its pair in the query. PL_ENOTFOUND: it does not. */
static int append_named_pair(const struct pl_http_head *head, struct pl_buf *pair)
{
    if (!pl_sigv4_append_parameter(head, "key", pair))
        return PL_ENOTFOUND;
    pl_buf_append_byte(pair, '/');
    return pl_sigv4_append_parameter(head, "region", pair) ? pl_buf_status(pair) : PL_ENOTFOUND;
}

static void reset(struct pl_exchange *x, const struct pl_local_options *options)
{
    static const struct pl_reason on_disk = {
        "only a server in memory can be reset: start it with -inMemory"
    };
    static const struct pl_reason unnamed = { "each pair of access key and region has its own tables: sign "
                                              "this request, or send it to /reset?key=ID&region=NAME" };
    struct pl_buf pair = { 0 };
    int rc = 0;

    if (options->folder != NULL) {
        fail(x, PL_EINVALID, &on_disk);
        return;
    }
    if (options->mode.separates_pairs)
        rc = pl_sigv4_append_signer(&x->head, &loop_of(x)->http_shared->words, &pair);
    if (rc == PL_ENOTFOUND)
        rc = append_named_pair(&x->head, &pair);
    if (rc == 0)
        start_job(x, pair.len > 0 ? pl_buf_view(&pair) : pl_str(""), true, pl_str(""));
    else if (rc == PL_ENOTFOUND)
        fail(x, PL_EINVALID, &unnamed);
    else
        fail(x, rc, NULL);
    pl_buf_deinit(&pair);
}

bool pl_local_endpoint_serve(struct pl_exchange *x)
{
    const struct pl_local_options *options = pl_local_options(loop_of(x)->options.local);

    if (options->mode.imitates_local && (x->head.method == PL_HTTP_GET || x->head.method == PL_HTTP_HEAD)) {
        x->keep_alive = false; /* a probe that does not read its answer would keep a Node.js program alive */
        refuse_signature(x, "MissingAuthenticationTokenException", "Request is missing Authentication Token");
        return true;
    }
    if (x->head.method != PL_HTTP_POST ||
        !pl_bytes_equal(pl_http_text(&x->head, x->head.path), pl_str("/reset")))
        return false;
    if (authorize_reset(x))
        reset(x, options);
    return true;
}
