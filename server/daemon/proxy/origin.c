/* SPDX-License-Identifier: MIT */
/*
 * One I/O thread's pool of HTTP connections to the origin, the database behind the cache. origin.h has the rules.
 *
 *     a call         queued ─▸ on a connection ─▸ done: with the reply, or failed
 *                      ▴─────────────╯ it was never sent, or it is a read whose connection has failed
 *
 *     a connection   RESOLVING ─▸ CONNECTING ─▸ OPEN: free ◂─▸ with one call ─▸ CLOSING ─▸ freed
 *
 * Normally pl_origin_send() queues a call. At the end of the loop's turn, pl_origin_flush() gives it to a free
 * connection, or opens one if the thread gets a *slot* of the limit that all threads share. write_call() signs it,
 * received() reads the response, and conclude() checks it, frees the connection and calls `done`. ticked() enforces all
 * deadlines. break_off() handles a connection that fails, and leave_url() turns to the next URL of --origin.
 *
 * The pool also sends a ListTables of its own, for three reasons:
 *
 *     greeting   on a connection for calls, before its first write: does this connection lead to the right database?
 *     check      on a connection of its own, when a URL keeps a call waiting: is the node slow, or is it silent?
 *     survey     on a connection of its own to each URL: do all URLs lead to the same database?
 */
#include "daemon/proxy/origin.h"

#include "daemon/proxy/credentials.h"
#include "daemon/proxy/health.h"
#include "daemon/proxy/origin_internal.h"
#include "daemon/proxy/origin_reply.h"
#include "daemon/proxy/urls.h"
#include "protocol/http/http_response.h"
#include "protocol/net/tls.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    TICK_MS = 100,
    CONNECT_MS_MAX = 3000,
    CHECK_AFTER_MS = 500, /* of silence while a call waits */
    IDENTIFIED_MS = 1000, /* only for a URL that closes each connection after one reply */
    CHECK_TICKS = 10,     /* not a time, so that a pause of this process does not count */
    SHUN_MS = 1000,       /* after a failure, a URL gets no calls as a leader's for this long */
    IDLE_MS_MAX = 50000,  /* balancers commonly close an idle connection after a minute */
    WAITING_MAX = 10000,
    WAITING_BYTES_MAX = 64 << 20,
    REPLY_BYTES_MAX = 64 << 20,
};

enum { BAD_GATEWAY = 502, GATEWAY_TIMEOUT = 504 }; /* with 503 between them: another URL may do better */

static const char list_one_table[] = "{\"Limit\":1}";

static void ticked(uv_timer_t *timer);
static void connect_to_next(struct connection *c, const char *last_failure);
static void write_call(struct connection *c, const struct pl_origin_call *call);
static bool send_to_leader(struct pl_origin *origin, struct pl_origin_call *call);

static uint64_t now_ms(const struct pl_origin *origin)
{
    return uv_now(&origin->thread->loop->uv);
}

static uint64_t timeout_ms(const struct pl_origin *origin)
{
    return origin->thread->proxy->options.settings.origin_timeout_ms;
}

int pl_origin_open(struct pl_proxy_thread *thread, struct pl_origin **out)
{
    const struct pl_proxy_options *options = &thread->proxy->options;
    struct pl_origin *origin = calloc(1, sizeof *origin);

    if (origin == NULL)
        return PL_ENOMEM;
    origin->thread = thread;
    origin->urls = thread->proxy->urls;
    origin->waiting_end = &origin->waiting;
    origin->signer.region = options->region;
    uv_timer_init(&thread->loop->uv, &origin->timer);
    *out = origin;
    return 0;
}

/* --- the queue --- */

static void enqueue(struct pl_origin *origin, struct pl_origin_call **at, struct pl_origin_call *call)
{
    struct pl_proxy *proxy = origin->thread->proxy;

    if (*at == &origin->greeting) /* the greeting stays first, because other calls may wait for it */
        at = &origin->greeting.next;
    call->next = *at;
    *at = call;
    if (call->next == NULL)
        origin->waiting_end = &call->next;
    origin->waiting_count++;
    proxy->waiting_count++;
    proxy->waiting_bytes += call->body.len;
    origin->thread->loop->touched = true;
}

static struct pl_origin_call *dequeue(struct pl_origin *origin, struct pl_origin_call **at)
{
    struct pl_proxy *proxy = origin->thread->proxy;
    struct pl_origin_call *call = *at;

    *at = call->next;
    if (*at == NULL)
        origin->waiting_end = at;
    origin->waiting_count--;
    proxy->waiting_count--;
    proxy->waiting_bytes -= call->body.len;
    return call;
}

static void start_ticking(struct pl_origin *origin)
{
    if (!uv_is_active((uv_handle_t *)&origin->timer))
        uv_timer_start(&origin->timer, ticked, TICK_MS, TICK_MS);
}

int pl_origin_send(struct pl_origin *origin, struct pl_origin_call *call)
{
    struct pl_proxy *proxy = origin->thread->proxy;

    if (origin->is_closing)
        return PL_ECLOSED;
    if (proxy->waiting_count >= WAITING_MAX || proxy->waiting_bytes + call->body.len > WAITING_BYTES_MAX)
        return PL_EOVERLOAD;
    call->deadline_ms = now_ms(origin) + timeout_ms(origin);
    call->repeats = 0;
    if (call->leader == 0 || !send_to_leader(origin, call))
        enqueue(origin, origin->waiting_end, call);
    start_ticking(origin);
    return 0;
}

/* --- failures --- */

static void fail(struct pl_origin *origin, struct pl_origin_call *call, bool may_have_run,
                 const struct pl_reason *why)
{
    struct pl_origin_answer reply = { .rc = PL_ECLOSED, .text = pl_str(why->text) };
    struct pl_reason unsure;

    if (may_have_run && call->is_write) {
        reply.rc = pl_reason_set(&unsure, PL_EUNSURE, "%s: %s", pl_error_sentence(PL_EUNSURE), why->text);
        reply.text = pl_str(unsure.text);
    }
    pl_cache_count_origin_error(origin->thread->cache);
    origin->thread->loop->touched = true;
    call->done(call, &reply);
}

/* Fail the calls that are queued now. New ones, which their callbacks may send, stay in the queue. */
static void fail_waiting(struct pl_origin *origin, const struct pl_reason *why)
{
    for (uint32_t left = origin->waiting_count; left > 0 && origin->waiting != NULL; left--)
        fail(origin, dequeue(origin, &origin->waiting), false, why);
}

/* Let new connections go to the next URL. False: another connection has already given up this one. */
static bool leave_url(struct pl_origin *origin, uint32_t url)
{
    origin->shunned_until_ms[url] = now_ms(origin) + SHUN_MS;
    if (url != origin->url)
        return false;
    origin->url = (url + 1) % origin->urls->addresses.count;
    return true;
}

static void explain(const struct connection *c, const char *sentence, struct pl_reason *why)
{
    pl_reason_set(why, 0, "the origin %s: %s", c->origin->urls->hosts[c->url], sentence);
}

/* Returns the call that was on the connection, or NULL. The caller must queue or fail it. */
static struct pl_origin_call *close_connection(struct connection *c)
{
    struct pl_origin_call *call = c->call;

    if (c->phase == RESOLVING)
        uv_cancel((uv_req_t *)&c->lookup);
    c->call = NULL;
    c->phase = CLOSING;
    if (c->has_link)
        pl_link_close(&c->link);
    return call;
}

static bool is_established(const struct connection *c)
{
    return c->phase == OPEN && (c->tls == NULL || pl_tls_is_open(c->tls));
}

static bool has_working_connection(const struct pl_origin *origin)
{
    const struct connection *c = origin->connections;

    while (c != NULL && !(c->phase == OPEN && c->has_answered && c->url == origin->url))
        c = c->next;
    return c != NULL;
}

/* Nothing was sent on this connection, so even a write can be queued again. Calls fail once every URL has failed. */
static void fail_to_connect(struct connection *c, const char *sentence)
{
    struct pl_origin *origin = c->origin;
    struct pl_origin_call *call = close_connection(c);
    struct pl_reason why;

    if (call != NULL)
        enqueue(origin, &origin->waiting, call);
    if (has_working_connection(origin)) {
        origin->pause_until_ms = now_ms(origin) + TICK_MS;
        return;
    }
    if (!leave_url(origin, c->url) || ++origin->failures < origin->urls->addresses.count)
        return;
    origin->failures = 0;
    pl_reason_set(&why, 0, "cannot reach the origin %s: %s", origin->urls->hosts[c->url], sentence);
    pl_origin_report_failure(origin->thread->proxy, &why);
    fail_waiting(origin, &why);
}

static bool repeat(struct pl_origin *origin, struct pl_origin_call *call, uint32_t repeats_max)
{
    if (call->is_write || call->repeats >= repeats_max || now_ms(origin) >= call->deadline_ms)
        return false;
    call->repeats++;
    enqueue(origin, &origin->waiting, call);
    return true;
}

/* The connection has failed. A read is sent again if no reply has begun. A write fails with an unknown outcome. */
static void break_off(struct connection *c, const char *sentence)
{
    struct pl_origin *origin = c->origin;
    struct pl_origin_call *call;
    struct pl_reason why;

    if (c->phase == CLOSING)
        return;
    /* Even a refusal is a sign of life: a node that stops still finishes its calls. */
    if (c->purpose != FOR_CALLS) {
        origin->heard_ms[c->url] = now_ms(origin);
        close_connection(c);
        return;
    }
    origin->shunned_until_ms[c->url] = now_ms(origin) + SHUN_MS;
    origin->identified_ms[c->url] = 0; /* another database may listen there next */
    if (!c->has_answered && !is_established(c)) {
        fail_to_connect(c, sentence);
        return;
    }
    call = close_connection(c);
    if (!c->has_answered)
        leave_url(origin, c->url);
    if (call == NULL || (!c->response.has_begun && repeat(origin, call, origin->urls->addresses.count)))
        return;
    explain(c, sentence, &why);
    fail(origin, call, true, &why);
}

struct pl_cache_value pl_origin_failure(const struct pl_origin_answer *reply)
{
    return (struct pl_cache_value){ .bytes = reply->text,
                                    .note = reply->status,
                                    .rc = (int16_t)(reply->rc != 0 ? reply->rc : reply->error) };
}

struct pl_cache_value pl_origin_failure_of(int rc)
{
    if (rc == PL_ESYNTAX)
        return (struct pl_cache_value){ .bytes = pl_str("the origin's reply does not fit the request"),
                                        .rc = PL_ECLOSED };
    return (struct pl_cache_value){ .bytes = pl_str(pl_error_sentence(rc)), .rc = (int16_t)rc };
}

/* --- replies --- */

/* Connections to a replaced database must be checked again. */
static void follow_replacements(struct pl_origin *origin)
{
    unsigned replacements = origin->thread->proxy->replacements;

    if (replacements == origin->replacements)
        return;
    origin->replacements = replacements;
    memset(origin->identified_ms, 0, sizeof origin->identified_ms);
    for (struct connection *c = origin->connections; c != NULL; c = c->next)
        c->has_identified = false;
}

/* A write that meets the origin's closing of an idle connection has an unknown outcome, so the cache closes first. */
static uint64_t idle_ms(const struct pl_http_response *response)
{
    uint64_t half_ms = (uint64_t)response->idle_s * 1000 / 2;

    return half_ms > 0 && half_ms < IDLE_MS_MAX ? half_ms : IDLE_MS_MAX;
}

/* The response is complete. */
static void conclude(struct connection *c)
{
    struct pl_origin *origin = c->origin;
    struct pl_origin_call *call = c->call;
    struct pl_origin_answer reply = { .status = c->response.status, .text = pl_buf_view(&c->response.body) };
    struct pl_reason why;
    struct pl_origin_exchange exchange = { origin->thread->proxy, c->url, call, &c->response,
                                           &origin->scratch };
    enum pl_origin_verdict verdict = pl_origin_check_reply(&exchange, &reply, &why);
    struct pl_buf reworded = { 0 };
    bool is_unavailable = reply.status >= BAD_GATEWAY && reply.status <= GATEWAY_TIMEOUT;
    bool is_single_use = !c->has_answered && !c->response.keep_alive;

    c->call = NULL;
    c->has_answered = true;
    c->deadline_ms = now_ms(origin) + idle_ms(&c->response);
    origin->failures = 0;
    origin->thread->loop->touched = true;
    if (!c->response.keep_alive || pl_link_unsent(&c->link) > 0 || pl_origin_owes_slot(origin) ||
        verdict == PL_ORIGIN_OTHER_DATABASE)
        close_connection(c);
    if (is_unavailable || verdict != PL_ORIGIN_USABLE)
        leave_url(origin, c->url);
    follow_replacements(origin);
    if (verdict == PL_ORIGIN_OTHER_DATABASE || !is_single_use)
        origin->identified_ms[c->url] = 0;
    if (verdict == PL_ORIGIN_USABLE && call->is_fill &&
        (c->response.database_id[0] != '\0' || call == &origin->greeting)) {
        c->has_identified = true;
        origin->identified_ms[c->url] = is_single_use ? now_ms(origin) : 0;
    }
    if ((is_unavailable || verdict == PL_ORIGIN_OTHER_DATABASE) &&
        repeat(origin, call, origin->urls->addresses.count - 1))
        return;
    if (verdict == PL_ORIGIN_KEY_REFUSED)
        origin->thread->proxy->is_key_refused = true;
    if (verdict != PL_ORIGIN_USABLE && verdict != PL_ORIGIN_UNREADABLE)
        pl_origin_report_failure(origin->thread->proxy, &why);
    if (verdict != PL_ORIGIN_USABLE) {
        fail(origin, call, verdict == PL_ORIGIN_UNREADABLE || reply.status == 200, &why);
        return;
    }
    if (reply.status >= 500)
        pl_cache_count_origin_error(origin->thread->cache);
    else if (reply.status == 200 || call->is_probe)
        pl_origin_report_success(origin->thread->proxy);
    if (reply.error == PL_EDENIED && pl_proxy_reword_denial(reply.text, &reworded))
        reply.text = pl_buf_view(&reworded);
    call->done(call, &reply);
    pl_buf_deinit(&reworded);
    pl_http_response_begin(&c->response, REPLY_BYTES_MAX); /* frees a long body */
}

static struct connection *of_link(struct pl_link *link)
{
    return pl_container_of(link, struct connection, link);
}

static void flush(struct pl_link *link)
{
    if (!link->closing && pl_link_flush(link) != 0)
        break_off(of_link(link), "the connection broke");
}

static void hear_survey(struct connection *c, struct pl_bytes bytes)
{
    struct pl_origin_exchange exchange = { .proxy = c->origin->thread->proxy,
                                           .url = c->url,
                                           .response = &c->response };
    struct pl_reason why;
    int rc = pl_http_response_read(&c->response, bytes, &why);

    if (rc == 0 && c->response.is_complete)
        (void)pl_origin_check_database(&exchange, &why);
    if (rc != 0 || c->response.is_complete)
        close_connection(c);
}

static void received(struct pl_link *link, struct pl_bytes bytes)
{
    struct connection *c = of_link(link);
    struct pl_reason why;

    c->origin->heard_ms[c->url] = now_ms(c->origin);
    if (c->purpose == FOR_SURVEY)
        hear_survey(c, bytes);
    else if (c->call == NULL)
        break_off(c, "it sends without being asked");
    else if (pl_http_response_read(&c->response, bytes, &why) != 0)
        break_off(c, why.text);
    else if (c->response.is_complete)
        conclude(c);
}

static void ended(struct pl_link *link, int rc)
{
    struct connection *c = of_link(link);
    struct pl_reason why;

    if (rc != 0 || c->call == NULL || !c->response.has_begun)
        break_off(c, rc == 0 ? "it closed the connection" : "the connection broke");
    else if (pl_http_response_end(&c->response, &why) != 0)
        break_off(c, why.text);
    else
        conclude(c);
}

static void tls_failed(struct pl_link *link, int rc, const struct pl_reason *why)
{
    break_off(of_link(link), pl_reason_text(why, rc));
}

/* --- connecting --- */

static void free_connection(struct connection *c)
{
    *c->link_to = c->next;
    if (c->next != NULL)
        c->next->link_to = c->link_to;
    if (c->purpose != FOR_SURVEY)
        pl_origin_return_slot(c->origin);
    pl_proxy_note_attempt(c->origin->thread->proxy, c->url);
    pl_proxy_release(c->origin->thread);
    uv_freeaddrinfo(c->found);
    pl_tls_free(c->tls);
    pl_http_response_deinit(&c->response);
    free(c);
}

static void link_closed(struct pl_link *link)
{
    struct connection *c = of_link(link);

    c->has_link = false;
    connect_to_next(c, "the connection broke");
}

static const struct pl_link_events link_events = {
    .received = received, .ended = ended, .drained = flush, .closed = link_closed, .tls_failed = tls_failed
};

static void fail_address(struct connection *c, const char *sentence)
{
    if (c->untried != NULL)
        pl_link_close(&c->link);
    else
        break_off(c, sentence);
}

static void connected(uv_connect_t *connect, int status)
{
    struct connection *c = pl_container_of(connect, struct connection, connect);
    struct pl_origin *origin = c->origin;
    struct pl_tls_keys *keys = origin->thread->proxy->origin_tls;
    int rc = 0;

    if (c->link.closing)
        return;
    if (status != 0) {
        fail_address(c, uv_strerror(status));
        return;
    }
    if (keys != NULL)
        rc = pl_tls_new_client(keys, origin->urls->addresses.each[c->url].host, &c->link.encrypted, &c->tls);
    pl_link_use_tls(&c->link, c->tls);
    if (rc == 0)
        rc = pl_link_read_start(&c->link);
    if (rc != 0) {
        break_off(c, pl_error_sentence(rc));
        return;
    }
    c->phase = OPEN;
    if (c->purpose != FOR_CALLS)
        write_call(c, &(struct pl_origin_call){ .call = &pl_dynamo_list_tables,
                                                .body = pl_str(list_one_table),
                                                .is_fill = c->purpose == FOR_SURVEY });
    origin->thread->loop->touched = true;
    flush(&c->link);
}

/* Each URL gets its share of a call's time. */
static uint64_t connect_deadline_ms(const struct pl_origin *origin)
{
    uint64_t share_ms = timeout_ms(origin) / (origin->urls->addresses.count + 1);

    return now_ms(origin) + (share_ms < CONNECT_MS_MAX ? share_ms : CONNECT_MS_MAX);
}

/* The connection has no link and no lookup. It ends here, unless another address of its host is left. */
static void connect_to_next(struct connection *c, const char *last_failure)
{
    struct pl_loop *loop = c->origin->thread->loop;
    const struct addrinfo *to = NULL;
    int fd = -1, rc;

    while (fd < 0 && c->phase != CLOSING && (to = c->untried) != NULL) {
        c->untried = to->ai_next;
        fd = socket(to->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        if (fd < 0)
            last_failure = strerror(errno);
    }
    if (fd < 0) {
        break_off(c, last_failure);
        free_connection(c);
        return;
    }
    c->has_link = true;
    c->deadline_ms = connect_deadline_ms(c->origin);
    if (pl_link_open(&c->link, &loop->uv, fd, &loop->scratch->wire, &link_events) != 0) {
        close(fd);
        return;
    }
    rc = uv_tcp_connect(&c->connect, &c->link.tcp, to->ai_addr, connected);
    if (rc != 0)
        fail_address(c, uv_strerror(rc));
}

static void resolved(uv_getaddrinfo_t *lookup, int status, struct addrinfo *found)
{
    struct connection *c = pl_container_of(lookup, struct connection, lookup);

    c->found = c->untried = found;
    if (c->phase == RESOLVING)
        c->phase = CONNECTING;
    connect_to_next(c, status != 0 ? uv_strerror(status) : "its name has no address");
}

/* The caller has taken a slot for it, unless it is a survey. After a failure, the slot has been returned. */
static bool open_connection(struct pl_origin *origin, uint32_t url, enum purpose purpose)
{
    const struct pl_address *address = &origin->urls->addresses.each[url];
    struct addrinfo hints = { .ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV };
    struct connection *c = calloc(1, sizeof *c);
    char port[8];

    snprintf(port, sizeof port, "%u", address->port);
    if (c == NULL ||
        uv_getaddrinfo(&origin->thread->loop->uv, &c->lookup, resolved, address->host, port, &hints) != 0) {
        free(c);
        if (purpose != FOR_SURVEY)
            pl_origin_return_slot(origin);
        return false;
    }
    c->origin = origin;
    c->url = url;
    c->purpose = purpose;
    c->sent_ms = now_ms(origin);
    c->deadline_ms = connect_deadline_ms(origin);
    pl_http_response_begin(&c->response, REPLY_BYTES_MAX);
    c->next = origin->connections;
    c->link_to = &origin->connections;
    if (c->next != NULL)
        c->next->link_to = &c->next;
    origin->connections = c;
    origin->thread->holds++;
    return true;
}

void pl_origin_survey(struct pl_origin *origin)
{
    uint32_t count = origin->urls->addresses.count;

    for (uint32_t url = 0; count > 1 && url < count; url++)
        if (open_connection(origin, url, FOR_SURVEY))
            start_ticking(origin);
}

/* --- sending --- */

static void write_call(struct connection *c, const struct pl_origin_call *call)
{
    struct pl_origin *origin = c->origin;
    struct pl_buf *out = pl_link_out(&c->link);
    struct pl_clock clock = pl_clock_system();
    char target[96];

    snprintf(target, sizeof target, "DynamoDB%s_20120810.%s", call->call->streams ? "Streams" : "",
             call->call->name);
    pl_credentials_renew(origin->thread->proxy->credentials, &origin->signer, &origin->key_version);
    pl_sigv4_write_call(&origin->signer, origin->urls->hosts[c->url], target, call->body,
                        pl_clock_wall_ms(&clock), out);
    if (!call->is_fill && !c->has_identified && origin->thread->proxy->identity.address_count > 1)
        pl_proxy_name_database(origin->thread->proxy, out);
    if (call->invocation_id.len > 0)
        pl_buf_append_format(out, "amz-sdk-invocation-id: %.*s\r\n", (int)call->invocation_id.len,
                             call->invocation_id.data);
    pl_buf_append_format(out, "Content-Length: %zu\r\nX-Perilune-Cache: 1\r\n%s\r\n", call->body.len,
                         call->is_fill ? "X-Perilune-Fill: 1\r\n" : "");
    pl_buf_append_bytes(out, call->body);
}

static void give_call(struct connection *c, struct pl_origin_call *call)
{
    c->call = call;
    c->sent_ms = now_ms(c->origin);
    pl_http_response_begin(&c->response, REPLY_BYTES_MAX);
    write_call(c, call);
}

static void send_call(struct connection *c, struct pl_origin_call *call)
{
    give_call(c, call);
    flush(&c->link);
}

/* A balancer, or a name with several addresses, may lead each connection to another database. */
static bool is_identified(const struct connection *c)
{
    uint64_t identified_ms = c->origin->identified_ms[c->url];

    return c->has_identified || (identified_ms != 0 && now_ms(c->origin) - identified_ms < IDENTIFIED_MS);
}

static bool needs_greeting(const struct connection *c, const struct pl_origin_call *call)
{
    struct pl_proxy *proxy = c->origin->thread->proxy;
    char id[PL_PROXY_DATABASE_ID_MAX];

    if (call->is_fill || proxy->identity.address_count == 1 || is_identified(c))
        return false;
    pl_proxy_database_id(proxy, id);
    return id[0] != '\0' || pl_proxy_is_watching(proxy); /* other origins have no identity */
}

static void greeted(struct pl_origin_call *greeting, const struct pl_origin_answer *reply)
{
    struct pl_reason why;

    greeting->call = NULL;
    if (reply->rc == 0)
        return;
    pl_reason_set(&why, 0, "%.*s", (int)reply->text.len, reply->text.data);
    fail_waiting(pl_container_of(greeting, struct pl_origin, greeting), &why);
}

/* Give a free connection the first waiting call. False: that call must wait for the greeting. */
static bool send_first(struct connection *c)
{
    struct pl_origin *origin = c->origin;

    if (!needs_greeting(c, origin->waiting)) {
        send_call(c, dequeue(origin, &origin->waiting));
        return true;
    }
    if (origin->greeting.call != NULL)
        return false;
    origin->greeting = (struct pl_origin_call){ .call = &pl_dynamo_list_tables,
                                                .body = pl_str(list_one_table),
                                                .is_fill = true,
                                                .done = greeted,
                                                .deadline_ms = now_ms(origin) + timeout_ms(origin) };
    send_call(c, &origin->greeting);
    return false;
}

/* Leave a URL that another thread has found silent. abandon_url() packs its index into `last_silence`. */
static void follow_other_threads(struct pl_origin *origin)
{
    uint64_t silence = origin->thread->proxy->last_silence;

    if (silence != origin->last_silence)
        leave_url(origin, (uint32_t)(silence % PL_ADDRESS_LIST_MAX));
    origin->last_silence = silence;
    follow_replacements(origin);
}

static bool is_url_of_leader(const struct pl_origin *origin, uint32_t url)
{
    const struct pl_proxy *proxy = origin->thread->proxy;

    return proxy->leaders.partition_count != 0 && (proxy->leaders.addresses >> url & 1) != 0 &&
           origin->urls->addresses.count == proxy->options.settings.origin_line.count &&
           now_ms(origin) >= origin->shunned_until_ms[url];
}

/* The connection is flushed at the end of the turn, because a failure must not call `done` yet. */
static bool send_to_leader(struct pl_origin *origin, struct pl_origin_call *call)
{
    uint32_t url = call->leader - 1;
    bool is_coming = false;

    follow_other_threads(origin);
    if (!is_url_of_leader(origin, url))
        return false;
    for (struct connection *c = origin->connections; c != NULL; c = c->next) {
        if (c->url != url || c->purpose != FOR_CALLS || c->call != NULL || c->phase == CLOSING)
            continue;
        is_coming = true;
        /* A complete response is still being read by the `done` that makes this call. */
        if (!is_established(c) || c->response.is_complete || needs_greeting(c, call))
            continue;
        give_call(c, call);
        c->needs_flush = origin->needs_flush = origin->thread->loop->touched = true;
        return true;
    }
    /* The last slot stays free for the URL in use, which the queue depends on. */
    if (!is_coming && origin->connection_count + 1 < pl_origin_fair_share(origin) &&
        now_ms(origin) >= origin->pause_until_ms && pl_origin_take_slot(origin))
        open_connection(origin, url, FOR_CALLS);
    return false;
}

static void flush_calls_to_leaders(struct pl_origin *origin)
{
    origin->needs_flush = false;
    for (struct connection *c = origin->connections; c != NULL; c = c->next) {
        bool needs_flush = c->needs_flush;

        c->needs_flush = false;
        if (needs_flush && c->phase == OPEN)
            flush(&c->link);
    }
}

/* Calls in the queue also take a leader's free connection, but none that may still fail to connect. */
static bool serves_queue(const struct connection *c)
{
    return c->url == c->origin->url || (is_established(c) && is_url_of_leader(c->origin, c->url));
}

void pl_origin_flush(struct pl_origin *origin)
{
    uint32_t coming = 0; /* connections that will soon be free for a queued call */

    follow_other_threads(origin);
    while (origin->needs_flush)
        flush_calls_to_leaders(origin);
    for (struct connection *c = origin->connections; c != NULL && origin->waiting != NULL; c = c->next)
        if (c->purpose != FOR_CALLS)
            continue;
        else if (c->phase < OPEN)
            coming += c->url == origin->url;
        else if (c->phase == OPEN && c->call == NULL && c->url != origin->url &&
                 !is_url_of_leader(origin, c->url))
            close_connection(c);
        else if (c->phase == OPEN && c->call == NULL && serves_queue(c))
            coming += !send_first(c);
        else if (c->call == &origin->greeting)
            coming++;
    while (coming < origin->waiting_count && now_ms(origin) >= origin->pause_until_ms &&
           pl_origin_take_slot(origin) && open_connection(origin, origin->url, FOR_CALLS))
        coming++;
}

/* --- silent nodes --- */

static void check_if_quiet(const struct connection *waiter, uint64_t now)
{
    struct pl_origin *origin = waiter->origin;

    if (origin->urls->addresses.count == 1 || now - waiter->sent_ms < CHECK_AFTER_MS ||
        now - origin->heard_ms[waiter->url] < CHECK_AFTER_MS)
        return;
    for (const struct connection *c = origin->connections; c != NULL; c = c->next)
        if (c->purpose == FOR_CHECK && c->url == waiter->url && c->phase != CLOSING)
            return;
    origin->connection_count++; /* beyond the limit, because all slots may be stuck at that node */
    origin->thread->proxy->spare_connections--;
    open_connection(origin, waiter->url, FOR_CHECK);
}

static void abandon_url(struct pl_origin *origin, uint32_t url, const struct pl_reason *why)
{
    origin->thread->proxy->last_silence = now_ms(origin) * PL_ADDRESS_LIST_MAX + url;
    for (struct connection *c = origin->connections; c != NULL; c = c->next) {
        bool may_be_sent;
        struct pl_origin_call *call;

        if (c->url != url || c->phase == CLOSING)
            continue;
        may_be_sent = c->has_answered || is_established(c);
        call = close_connection(c);
        if (call != NULL && !may_be_sent)
            enqueue(origin, &origin->waiting, call);
        else if (call != NULL && !repeat(origin, call, UINT32_MAX))
            fail(origin, call, true, why);
    }
    if (++origin->failures >= origin->urls->addresses.count) {
        origin->failures = 0;
        pl_origin_report_failure(origin->thread->proxy, why);
        fail_waiting(origin, why);
    }
}

static void await_check(struct connection *c)
{
    struct pl_reason why;

    if (c->origin->heard_ms[c->url] > c->sent_ms) {
        close_connection(c);
    } else if (c->phase != RESOLVING && ++c->check_ticks >= CHECK_TICKS) {
        explain(c, "it does not answer", &why);
        pl_log(c->origin->thread->proxy->options.logger, PL_LOG_WARN, "left a silent node of the origin",
               "%s", c->origin->urls->hosts[c->url]);
        abandon_url(c->origin, c->url, &why);
    }
}

/* --- deadlines --- */

static void check_connection(struct connection *c, uint64_t now)
{
    struct pl_origin *origin = c->origin;
    struct pl_reason why;

    if (c->purpose == FOR_CHECK)
        await_check(c);
    else if (c->purpose == FOR_SURVEY && now >= c->deadline_ms)
        close_connection(c);
    if (c->purpose != FOR_CALLS)
        return;
    if (c->call != NULL || c->phase == CONNECTING)
        check_if_quiet(c, now);
    if (!c->has_answered && !is_established(c)) {
        if (now >= c->deadline_ms && c->phase == CONNECTING)
            fail_address(c, "it does not answer");
        else if (now >= c->deadline_ms)
            break_off(c, "it does not answer");
    } else if (c->call == NULL) {
        if (now >= c->deadline_ms || pl_origin_owes_slot(origin))
            close_connection(c);
    } else if (now >= c->call->deadline_ms) {
        explain(c, "there was no reply in time", &why);
        if (now - c->sent_ms >= timeout_ms(origin) / 2) { /* otherwise it has lost its time in the queue */
            leave_url(origin, c->url);
            pl_origin_report_failure(origin->thread->proxy, &why);
        }
        fail(origin, close_connection(c), true, &why);
    }
}

static void ticked(uv_timer_t *timer)
{
    static const struct pl_reason late = { "no connection to the origin was free in time" };
    struct pl_origin *origin = pl_container_of(timer, struct pl_origin, timer);
    uint64_t now = now_ms(origin);

    for (struct connection *c = origin->connections; c != NULL; c = c->next)
        if (c->phase != CLOSING)
            check_connection(c, now);
    for (struct pl_origin_call **at = &origin->waiting; *at != NULL;)
        if (now >= (*at)->deadline_ms)
            fail(origin, dequeue(origin, at), false, &late);
        else
            at = &(*at)->next;
    if (origin->waiting != NULL)
        origin->thread->loop->touched = true;
    else if (origin->connections == NULL)
        uv_timer_stop(timer);
}

/* --- closing --- */

bool pl_origin_is_busy(const struct pl_origin *origin)
{
    const struct connection *c = origin->connections;

    while (c != NULL && c->call == NULL)
        c = c->next;
    return c != NULL || origin->waiting != NULL;
}

static void timer_closed(uv_handle_t *timer)
{
    pl_proxy_release(pl_container_of(timer, struct pl_origin, timer)->thread);
}

void pl_origin_close(struct pl_origin *origin)
{
    static const struct pl_reason stopping = { "the cache is stopping" };

    origin->is_closing = true;
    for (struct connection *c = origin->connections; c != NULL; c = c->next) {
        struct pl_origin_call *call = close_connection(c);

        if (call != NULL)
            fail(origin, call, true, &stopping);
    }
    fail_waiting(origin, &stopping);
    origin->thread->holds++;
    uv_close((uv_handle_t *)&origin->timer, timer_closed);
}

void pl_origin_free(struct pl_origin *origin)
{
    if (origin == NULL)
        return;
    pl_sigv4_signer_deinit(&origin->signer);
    pl_arena_deinit(&origin->scratch);
    free(origin);
}
