/* SPDX-License-Identifier: MIT */
#include "daemon/admin/port.h"

#include "daemon/http/web_origin.h"
#include "protocol/http/http.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

/*
 *     accept ─▸ received ┄▸ answer ┄▸ drained ─▸ shut ┄▸ ended ─▸ closed
 *
 * The client closes first. Closing a socket with unread bytes would reset the connection, and the reply could be lost.
 */
struct connection {
    struct pl_link link;
    struct pl_admin_port *admin;
    struct pl_buf input;
    struct pl_http_scan scan;
    uint64_t opened_ms;
    bool is_answered;
};

struct pl_admin_port {
    uv_loop_t uv;
    uv_thread_t thread;
    uv_async_t stop;
    uv_timer_t tick;
    int fds[PL_ADDRESS_SOCKETS_MAX];
    uv_poll_t polls[PL_ADDRESS_SOCKETS_MAX];
    uint32_t fd_count;
    struct connection *connections[PL_ADMIN_CONNECTIONS_MAX]; /* the oldest first */
    uint32_t connection_count;
    struct pl_link_scratch scratch;
    const char *origins;

    pthread_mutex_t lock; /* of the subject, and held while a page is written */
    struct pl_admin_subject subject;
};

enum { TICK_MS = 250 };

/* --- a connection --- */

static struct connection *of_link(struct pl_link *link)
{
    return pl_container_of(link, struct connection, link);
}

/* Its place is free at once, and its memory in closed(). */
static void disconnect(struct connection *c)
{
    struct pl_admin_port *admin = c->admin;
    uint32_t kept = 0;

    for (uint32_t i = 0; i < admin->connection_count; i++)
        if (admin->connections[i] != c)
            admin->connections[kept++] = admin->connections[i];
    admin->connection_count = kept;
    pl_link_close(&c->link);
}

static void closed(struct pl_link *link)
{
    struct connection *c = of_link(link);

    disconnect(c);
    pl_buf_deinit(&c->input);
    free(c);
}

static void drained(struct pl_link *link)
{
    if (link->ended)
        disconnect(of_link(link));
    else
        pl_link_shut(link);
}

static void ended(struct pl_link *link, int rc)
{
    if (rc != 0 || pl_link_unsent(link) == 0)
        disconnect(of_link(link));
}

static void answer(struct connection *c, unsigned status, struct pl_bytes body, bool has_body)
{
    char date[PL_HTTP_DATE_LEN] = { 0 };
    struct pl_http_reply reply = { .status = status,
                                   .date = pl_bytes(date, sizeof date),
                                   .content_type = pl_str("text/plain; version=0.0.4; charset=utf-8"),
                                   .more = pl_str(status == 405 ? "Allow: GET, HEAD\r\n" : ""),
                                   .body_len = body.len };

    c->is_answered = true;
    pl_http_date(time(NULL), date);
    pl_http_write_head(pl_link_out(&c->link), &reply);
    if (has_body)
        pl_buf_append_bytes(pl_link_out(&c->link), body);
    if (pl_link_flush(&c->link) != 0)
        disconnect(c);
    else if (pl_link_unsent(&c->link) == 0)
        drained(&c->link);
}

static void refuse(struct connection *c, unsigned status)
{
    answer(c, status, pl_str(""), false);
}

static void serve(struct connection *c, const struct pl_http_head *head)
{
    struct pl_admin_port *admin = c->admin;
    struct pl_buf page = { 0 };
    unsigned status;

    pthread_mutex_lock(&admin->lock);
    status = pl_admin_write_page(&admin->subject, pl_http_text(head, head->path),
                                 pl_http_text(head, head->query), &page);
    pthread_mutex_unlock(&admin->lock);
    if (pl_buf_status(&page) == 0)
        answer(c, status, pl_buf_view(&page), head->method == PL_HTTP_GET);
    else
        refuse(c, 503);
    pl_buf_deinit(&page);
}

static bool has_field(const struct pl_http_head *head, const char *name)
{
    for (uint16_t i = 0; i < head->field_count; i++)
        if (pl_http_word_equal(pl_http_text(head, head->fields[i].name), pl_str(name)))
            return true;
    return false;
}

/*
 * A page sends no Origin to its own host, whose name may have been pointed at this machine. Prometheus and probes use any name,
 * so only browsers are checked. They send Accept-Language, which a page cannot remove. Node's fetch() does too, but adds
 * Sec-Fetch-Mode, which a browser sends only to loopback names and over TLS, and which a page cannot set.
 */
static bool may_be_rebound(const struct pl_http_head *head)
{
    return pl_http_has(head, PL_HTTP_HOST) && has_field(head, "accept-language") &&
           !has_field(head, "sec-fetch-mode");
}

/* This port asks for no access key, so the server's keys make no difference. */
static bool is_from_foreign_page(const struct connection *c, const struct pl_http_head *head)
{
    if (pl_http_has(head, PL_HTTP_ORIGIN))
        return !pl_web_origin_is_allowed(pl_http_value(head, PL_HTTP_ORIGIN), c->admin->origins);
    return may_be_rebound(head) &&
           !pl_web_origin_is_host_allowed(pl_http_value(head, PL_HTTP_HOST), c->admin->origins);
}

/* The scan refuses a head that is too long, which bounds the input. Whatever follows the head is dropped. */
static void received(struct pl_link *link, struct pl_bytes bytes)
{
    struct connection *c = of_link(link);
    struct pl_http_head head;
    size_t head_len = 0;
    unsigned status;

    if (c->is_answered)
        return;
    pl_buf_append_bytes(&c->input, bytes);
    status =
        pl_buf_status(&c->input) != 0 ? 503 : pl_http_scan_head(&c->scan, pl_buf_view(&c->input), &head_len);
    if (status == 0 && head_len == 0)
        return;
    if (status == 0)
        status = pl_http_head_read(&head, pl_bytes(c->input.data, head_len));
    if (status != 0)
        refuse(c, status);
    else if (is_from_foreign_page(c, &head))
        answer(
            c, 403,
            pl_str("only web pages on loopback may use this port: add the page's origin to --http-origins\n"),
            head.method != PL_HTTP_HEAD);
    else if (head.method != PL_HTTP_GET && head.method != PL_HTTP_HEAD)
        refuse(c, 405);
    else
        serve(c, &head);
}

/* --- accepting --- */

static void welcome(struct pl_admin_port *admin, int fd)
{
    static const struct pl_link_events events = {
        .received = received, .ended = ended, .drained = drained, .closed = closed
    };
    struct connection *c = calloc(1, sizeof *c);

    if (c != NULL)
        *c = (struct connection){ .admin = admin, .opened_ms = uv_now(&admin->uv) };
    if (c == NULL || pl_link_open(&c->link, &admin->uv, fd, &admin->scratch, &events) != 0) {
        close(fd);
        return;
    }
    if (admin->connection_count == PL_ADMIN_CONNECTIONS_MAX)
        disconnect(admin->connections[0]);
    admin->connections[admin->connection_count++] = c;
    if (pl_link_read_start(&c->link) != 0)
        disconnect(c);
}

/* One in each turn of the loop, so that a request which has arrived is read before its connection can be replaced. */
static void readable(uv_poll_t *poll, int status, int events)
{
    struct pl_admin_port *admin = poll->data;
    int fd = accept4(admin->fds[poll - admin->polls], NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);

    (void)status;
    (void)events;
    if (fd >= 0)
        welcome(admin, fd);
    else if (errno != EAGAIN && errno != ECONNABORTED)
        uv_poll_stop(poll); /* until the next tick: without descriptors the failure would repeat at once */
}

static void ticked(uv_timer_t *timer)
{
    struct pl_admin_port *admin = timer->data;

    while (admin->connection_count > 0 &&
           uv_now(&admin->uv) - admin->connections[0]->opened_ms >= PL_ADMIN_TIMEOUT_MS)
        disconnect(admin->connections[0]);
    for (uint32_t i = 0; i < admin->fd_count; i++)
        if (!uv_is_active((uv_handle_t *)&admin->polls[i]))
            uv_poll_start(&admin->polls[i], UV_READABLE, readable);
}

/* --- the thread --- */

static void close_handle(uv_handle_t *handle, void *unused)
{
    (void)unused;
    if (!uv_is_closing(handle))
        uv_close(handle, NULL);
}

static void close_handles(struct pl_admin_port *admin)
{
    while (admin->connection_count > 0)
        disconnect(admin->connections[0]);
    uv_walk(&admin->uv, close_handle, NULL);
}

static void told_to_stop(uv_async_t *async)
{
    close_handles(async->data);
}

/* A start that waits for other nodes expects its signals on the main thread. */
static void thread_main(void *arg)
{
    struct pl_admin_port *admin = arg;
    sigset_t signals;

    pthread_setname_np(pthread_self(), "pl-admin");
    sigemptyset(&signals);
    sigaddset(&signals, SIGINT);
    sigaddset(&signals, SIGTERM);
    pthread_sigmask(SIG_BLOCK, &signals, NULL);
    uv_run(&admin->uv, UV_RUN_DEFAULT);
}

/* Returns an error of libuv. */
static int start(struct pl_admin_port *admin)
{
    int rc = uv_async_init(&admin->uv, &admin->stop, told_to_stop);

    for (uint32_t i = 0; rc == 0 && i < admin->fd_count; i++) {
        rc = uv_poll_init(&admin->uv, &admin->polls[i], admin->fds[i]);
        admin->polls[i].data = admin;
    }
    if (rc != 0)
        return rc;
    uv_timer_init(&admin->uv, &admin->tick);
    admin->stop.data = admin->tick.data = admin;
    uv_timer_start(&admin->tick, ticked, 0, TICK_MS);
    return uv_thread_create(&admin->thread, thread_main, admin);
}

static void free_admin(struct pl_admin_port *admin)
{
    close_handles(admin);
    uv_run(&admin->uv, UV_RUN_DEFAULT);
    PL_ASSERT(uv_loop_close(&admin->uv) == 0);
    for (uint32_t i = 0; i < admin->fd_count; i++)
        close(admin->fds[i]);
    pthread_mutex_destroy(&admin->lock);
    free(admin);
}

static int cannot_start(int uv_rc, struct pl_reason *why)
{
    return pl_reason_set(why, pl_error_from_errno(-uv_rc), "cannot start the admin port: %s",
                         uv_strerror(uv_rc));
}

int pl_admin_port_open(struct pl_address *address, const char *origins, struct pl_admin_port **out,
                       struct pl_reason *why)
{
    struct pl_admin_port *admin = calloc(1, sizeof *admin);
    int uv_rc = admin == NULL ? UV_ENOMEM : uv_loop_init(&admin->uv), rc;
    uint32_t fd_count;

    if (admin == NULL || uv_rc != 0) {
        free(admin);
        return cannot_start(uv_rc, why);
    }
    admin->origins = origins;
    pthread_mutex_init(&admin->lock, NULL);
    rc = pl_address_listen(address, admin->fds, &fd_count, why);
    if (rc == 0) {
        admin->fd_count = fd_count;
        uv_rc = start(admin);
        rc = uv_rc == 0 ? 0 : cannot_start(uv_rc, why);
    }
    if (rc == 0)
        *out = admin;
    else
        free_admin(admin);
    return rc;
}

void pl_admin_port_show(struct pl_admin_port *admin, const struct pl_admin_subject *subject)
{
    if (admin == NULL)
        return;
    pthread_mutex_lock(&admin->lock);
    admin->subject = subject == NULL ? (struct pl_admin_subject){ 0 } : *subject;
    pthread_mutex_unlock(&admin->lock);
}

void pl_admin_port_close(struct pl_admin_port *admin)
{
    if (admin == NULL)
        return;
    uv_async_send(&admin->stop);
    uv_thread_join(&admin->thread);
    free_admin(admin);
}
