/* SPDX-License-Identifier: MIT */
#include "node/task/lambda.h"

#include "base/timed_wait.h"
#include "model/json/any.h"

#include <pthread.h>
#include <strings.h>

enum {
    POLL_MS = 200,
    RESULT_BYTES_MAX = (6 << 20) + 100, /* as at AWS */
};

/* ---- taking turns ----------------------------------------------------------------------------------- */

struct caller {
    struct pl_bytes url;
    pthread_cond_t wake;
    struct caller *next;
};

/* AWS's emulator crashes on two calls at once, so this queue is shared by the whole process. It has at most one entry for a thread. */
static struct caller *callers;
static pthread_mutex_t callers_lock = PTHREAD_MUTEX_INITIALIZER;

static struct caller **link_to(const struct caller *caller)
{
    struct caller **link = &callers;

    while (*link != caller)
        link = &(*link)->next;
    return link;
}

static void join_queue(struct caller *caller)
{
    pl_timed_wait_cond_init(&caller->wake);
    pthread_mutex_lock(&callers_lock);
    *link_to(NULL) = caller;
    pthread_mutex_unlock(&callers_lock);
}

static void leave_queue(struct caller *caller)
{
    pthread_mutex_lock(&callers_lock);
    *link_to(caller) = caller->next;
    for (struct caller *later = caller->next; later != NULL; later = later->next)
        pthread_cond_signal(&later->wake);
    pthread_mutex_unlock(&callers_lock);
    pthread_cond_destroy(&caller->wake);
}

/* If it is not the caller's turn, this waits a little before it says so. */
static bool has_turn(struct caller *caller, uint32_t concurrency)
{
    struct timespec until = pl_timed_wait_end(POLL_MS * PL_MS_NS);
    uint32_t ahead = 0;

    pthread_mutex_lock(&callers_lock);
    for (const struct caller *other = callers; other != caller; other = other->next)
        ahead += pl_bytes_equal(other->url, caller->url);
    if (ahead >= concurrency)
        pthread_cond_timedwait(&caller->wake, &callers_lock, &until);
    pthread_mutex_unlock(&callers_lock);
    return ahead < concurrency;
}

static int wait_for_turn(struct pl_task *task, struct caller *caller, uint32_t concurrency,
                         struct pl_reason *why)
{
    while (!has_turn(caller, concurrency) && pl_task_check(task) == 0)
        if (pl_clock_monotonic_ns(&task->options.clock) >= task->deadline_ns)
            return pl_reason_set(why, PL_ETHROUGHPUT, "lambda: the handler is busy with other calls");
    return pl_task_check(task);
}

/* ---- the call --------------------------------------------------------------------------------------- */

static int post(struct pl_task *task, struct pl_bytes url, struct pl_bytes event, struct pl_reason *why)
{
    struct pl_http_client_request request = { .method = "POST",
                                              .url = url,
                                              .body = event,
                                              .timeout_ms = (uint32_t)task->options.settings->task_time_ms };
    struct pl_reason failure = { { 0 } };
    int rc = pl_http_client_add_header(&task->client, pl_str("Content-Type"), pl_str("application/json"),
                                       &failure);

    if (pl_task_check_before_sending(task) != 0)
        return pl_reason_set(why, task->failure, "%s", task->why.text);
    task->client.body_bytes_max = RESULT_BYTES_MAX;
    if (rc == 0)
        rc = pl_http_client_send(&task->client, &request, &failure);
    task->client.body_bytes_max = 0;
    if (rc != 0)
        return pl_reason_set(why, rc == PL_ENOMEM ? rc : PL_EREJECTED, "lambda: %s",
                             pl_reason_text(&failure, rc));
    if (task->client.status / 100 != 2)
        return pl_reason_set(why, task->client.status == 429 ? PL_ETHROUGHPUT : PL_EREJECTED,
                             "lambda: the server answered with status %ld", task->client.status);
    return 0;
}

/*
 * An emulator answers 404 for a function that it lacks, and a gateway 503 while it has no server. A 502 or 504 may mean
 * that a record has crashed or stalled the handler.
 */
static bool has_missed_handler(const struct pl_http_client *client)
{
    return client->was_not_sent || client->status == 404 || client->status == 503;
}

/* ---- the result ------------------------------------------------------------------------------------- */

static bool has_error_header(const struct pl_http_client *client)
{
    static const char wanted[] = "X-Amz-Function-Error";
    struct pl_bytes rest = pl_buf_view(&client->headers), name, value;

    while (pl_http_client_take_header(&rest, &name, &value))
        if (name.len == strlen(wanted) && strncasecmp(name.data, wanted, name.len) == 0)
            return true;
    return false;
}

/* AWS's emulator reports a timeout as plain text, with status 200. */
static int check_body(struct pl_buf *body, struct pl_reason *why)
{
    struct pl_json_reader r;
    int rc;

    pl_json_reader_init(&r, pl_buf_view(body), NULL);
    rc = pl_json_peek(&r) == PL_JSON_END ? 0 : pl_json_any_prepare(body);
    if (rc != PL_ESYNTAX)
        return rc;
    return pl_reason_set(why, PL_EREJECTED, "lambda: the response is not JSON: %.*s",
                         pl_bytes_is_utf8(pl_buf_view(body)) ? (int)body->len : 0, body->data);
}

/* A failed handler answers with status 200. AWS's emulator omits the header that says so. */
static int check_for_error(const struct pl_http_client *client, struct pl_arena *arena, struct pl_reason *why)
{
    struct pl_bytes type_json, message_json, type = pl_str("Error"),
                                             message = pl_str("the handler has failed");
    int rc = pl_json_any_find(pl_buf_view(&client->body), "errorType", arena, &type_json);

    if (rc == 0)
        rc = pl_json_any_find(pl_buf_view(&client->body), "errorMessage", arena, &message_json);
    if (rc != 0 || (!has_error_header(client) && (type_json.len == 0 || message_json.len == 0)))
        return rc;
    rc = pl_json_any_read_string(type_json, arena, &type);
    if (rc == 0)
        rc = pl_json_any_read_string(message_json, arena, &message);
    if (rc != 0)
        return rc;
    return pl_reason_set(why, PL_EREJECTED, "lambda: %.*s: %.*s", (int)type.len, type.data, (int)message.len,
                         message.data);
}

static int take_identifier(struct pl_json_reader *r, struct pl_buf *identifiers)
{
    struct pl_bytes failure, json, identifier = pl_str("");
    int rc = pl_json_any_take(r, &failure);

    if (rc == 0)
        rc = pl_json_any_find(failure, "itemIdentifier", r->arena, &json);
    if (rc == 0)
        rc = pl_json_any_read_string(json, r->arena, &identifier);
    pl_buf_append(identifiers, identifier.data, strnlen(identifier.data, identifier.len));
    pl_buf_append_byte(identifiers, '\0');
    return rc != 0 ? rc : pl_buf_status(identifiers);
}

static int read_failures(struct pl_bytes body, struct pl_arena *arena, struct pl_lambda_result *out)
{
    struct pl_json_reader r;
    struct pl_bytes failures;
    enum pl_json_kind kind;
    bool more = false;
    int rc = pl_json_any_find(body, "batchItemFailures", arena, &failures);

    if (rc != 0)
        return rc;
    pl_json_reader_init(&r, failures, arena);
    kind = pl_json_peek(&r);
    out->has_no_list = kind != PL_JSON_ARRAY && kind != PL_JSON_NULL && kind != PL_JSON_END;
    if (kind == PL_JSON_ARRAY)
        rc = pl_json_enter_array(&r, &more, NULL);
    while (rc == 0 && more && (rc = take_identifier(&r, &out->failed_items)) == 0)
        rc = pl_json_next(&r, ']', &more, NULL);
    return rc;
}

static int read_result(struct pl_http_client *client, struct pl_lambda_result *out, struct pl_reason *why)
{
    struct pl_arena arena = { 0 };
    int rc = check_body(&client->body, why);

    if (rc == 0)
        rc = check_for_error(client, &arena, why);
    if (rc == 0)
        rc = read_failures(pl_buf_view(&client->body), &arena, out);
    pl_arena_deinit(&arena);
    return rc;
}

int pl_lambda_invoke(struct pl_task *task, struct pl_bytes url, uint32_t concurrency, struct pl_bytes event,
                     struct pl_lambda_result *out, struct pl_reason *why)
{
    struct caller caller = { .url = url };
    int rc;

    join_queue(&caller);
    rc = wait_for_turn(task, &caller, concurrency, why);
    if (rc == 0)
        rc = post(task, url, event, why);
    leave_queue(&caller);
    out->has_missed_handler = rc == PL_EREJECTED && has_missed_handler(&task->client);
    return rc != 0 ? rc : read_result(&task->client, out, why);
}
