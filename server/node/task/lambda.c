/* SPDX-License-Identifier: MIT */
#include "node/task/lambda.h"

#include "base/deadline.h"
#include "model/json/json.h"

#include <pthread.h>
#include <strings.h>

enum { POLL_MS = 200 };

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
    pl_deadline_cond_init(&caller->wake);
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
    struct timespec until = pl_deadline_in(POLL_MS * PL_MS_NS);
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

    if (rc == 0)
        rc = pl_http_client_send(&task->client, &request, &failure);
    if (rc != 0)
        return pl_reason_set(why, rc == PL_ENOMEM ? rc : PL_EREJECTED, "lambda: %s",
                             pl_reason_text(&failure, rc));
    if (task->client.status / 100 != 2)
        return pl_reason_set(why, task->client.status == 429 ? PL_ETHROUGHPUT : PL_EREJECTED,
                             "lambda: the server answered with status %ld", task->client.status);
    return 0;
}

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
static int parse(struct pl_bytes body, cJSON **out, struct pl_reason *why)
{
    struct pl_json_reader r;

    pl_json_reader_init(&r, body, NULL);
    if (pl_json_peek(&r) == PL_JSON_END)
        return 0;
    if (pl_json_skip(&r, NULL) != 0 || pl_json_take_end(&r, NULL) != 0)
        return pl_reason_set(why, PL_EREJECTED, "lambda: the response is not JSON: %.*s",
                             pl_bytes_is_utf8(body) ? (int)body.len : 0, body.data);
    *out = cJSON_ParseWithLength(body.data, body.len);
    return *out != NULL ? 0 : PL_ENOMEM;
}

/* A failed handler answers with status 200. AWS's emulator omits the header that says so. */
static int read_result(const struct pl_http_client *client, cJSON **out, struct pl_reason *why)
{
    cJSON *result = NULL;
    int rc = client->body.len == 0 ? 0 : parse(pl_buf_view(&client->body), &result, why);

    if (rc == 0 && (has_error_header(client) || (pl_json_get(result, "errorType") != NULL &&
                                                 pl_json_get(result, "errorMessage") != NULL)))
        rc =
            pl_reason_set(why, PL_EREJECTED, "lambda: %s: %s", pl_json_get_text(result, "errorType", "Error"),
                          pl_json_get_text(result, "errorMessage", "the handler has failed"));
    if (rc == 0)
        *out = result;
    else
        cJSON_Delete(result);
    return rc;
}

int pl_lambda_invoke(struct pl_task *task, struct pl_bytes url, uint32_t concurrency, struct pl_bytes event,
                     cJSON **out, struct pl_reason *why)
{
    struct caller caller = { .url = url };
    int rc;

    join_queue(&caller);
    rc = wait_for_turn(task, &caller, concurrency, why);
    if (rc == 0)
        rc = post(task, url, event, why);
    leave_queue(&caller);
    return rc != 0 ? rc : read_result(&task->client, out, why);
}
