/* SPDX-License-Identifier: MIT */
#include "daemon/loop/listener.h"

#include "daemon/loop/census.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

enum { PAUSE_MS = 100, ACCEPTS_PER_TURN = 64, NO_FD = -1 };

static void readable(uv_poll_t *poll, int status, int events);
static void closed_one(uv_handle_t *handle);

/* --- opening --- */

static int keep_reserve(void)
{
    return open("/dev/null", O_RDONLY | O_CLOEXEC);
}

static void close_sockets(struct pl_listener *listener)
{
    for (uint32_t i = 0; i < listener->fd_count; i++)
        close(listener->fds[i]);
    if (listener->gathered_fd != NO_FD)
        close(listener->gathered_fd);
}

/* 0 or an errno. */
static int gather(struct pl_listener *listener)
{
    struct epoll_event event = { .events = EPOLLIN };

    listener->gathered_fd = epoll_create1(EPOLL_CLOEXEC);
    if (listener->gathered_fd < 0)
        return errno;
    for (uint32_t i = 0; i < listener->fd_count; i++)
        if (epoll_ctl(listener->gathered_fd, EPOLL_CTL_ADD, listener->fds[i], &event) != 0)
            return errno;
    return -uv_poll_init(listener->uv, &listener->poll, listener->gathered_fd);
}

static void listen_on(struct pl_listener *listener)
{
    int rc = uv_poll_start(&listener->poll, UV_READABLE, readable);

    PL_ASSERT(rc == 0); /* fails only for bad flags */
}

int pl_listener_open(struct pl_listener *listener, const struct pl_listener_options *options,
                     struct pl_reason *why)
{
    int rc;

    *listener = (struct pl_listener){
        .uv = options->uv,
        .gathered_fd = NO_FD,
        .address = options->address,
        .kind = options->kind,
        .loops = options->loops,
        .loop_count = options->loop_count,
        .open_loop_count = options->open_loop_count,
        .connections_max = options->connections_max,
        .logger = options->logger,
    };
    rc = pl_address_listen(&listener->address, listener->fds, &listener->fd_count, why);
    if (rc != 0)
        return rc;
    rc = gather(listener);
    if (rc != 0) {
        close_sockets(listener);
        return pl_reason_set(why, pl_error_from_errno(rc), "cannot watch the listening socket: %s",
                             strerror(rc));
    }
    uv_timer_init(options->uv, &listener->pause);
    listener->open_handles = 2;
    listener->reserve_fd = keep_reserve();
    listen_on(listener);
    return 0;
}

/* --- refusing --- */

/*
 * Tell the client why it is refused, and close. Its bytes are read first: closing a socket with unread bytes
 * resets the connection, and the reply would be lost.
 */
static void refuse(struct pl_listener *listener, int fd, int rc, const struct pl_reason *why)
{
    struct pl_buf out = { 0 };
    char sink[4096];

    listener->kind->refuse(&out, rc, why);
    while (recv(fd, sink, sizeof sink, MSG_DONTWAIT) > 0)
        continue;
    if (pl_buf_status(&out) == 0)
        (void)send(fd, out.data, out.len, MSG_DONTWAIT | MSG_NOSIGNAL);
    shutdown(fd, SHUT_WR);
    while (recv(fd, sink, sizeof sink, MSG_DONTWAIT) > 0)
        continue;
    close(fd);
    pl_buf_deinit(&out);
}

static void log_holders(struct pl_listener *listener)
{
    if (uv_now(listener->uv) < listener->next_census_ms || !pl_log_is_on(listener->logger, PL_LOG_WARN))
        return;
    listener->next_census_ms = uv_now(listener->uv) + PL_LOG_PERIOD_MS;
    pl_census_log(listener->loops, listener->loop_count);
}

static uint32_t connection_count(const struct pl_listener *listener)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < listener->loop_count; i++)
        count += pl_loop_connection_count(listener->loops[i]);
    return count;
}

static int accept_from(int fd)
{
    return accept4(fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
}

static void wait_a_moment(struct pl_listener *listener, int number);

/*
 * No descriptor is left. The reserved one is freed for a moment, to accept one client and tell it the reason.
 * False: no client was waiting, or another thread took the descriptor.
 */
static bool refuse_for_want_of_descriptors(struct pl_listener *listener, int from)
{
    static const struct pl_reason why = {
        .text = "the server has no file descriptor left for another connection"
    };
    int fd, number;

    if (listener->reserve_fd != NO_FD)
        close(listener->reserve_fd);
    fd = accept_from(from);
    number = errno;
    if (fd >= 0) {
        pl_log(listener->logger, PL_LOG_ERROR, "refused a connection",
               "no file descriptor left: see ulimit -n");
        log_holders(listener);
        refuse(listener, fd, PL_ELIMIT, &why);
    }
    listener->reserve_fd = keep_reserve();
    if (fd < 0 && number != EAGAIN)
        wait_a_moment(listener, number);
    return fd >= 0;
}

void pl_listener_refuse_waiting(struct pl_listener *listener, const struct pl_reason *why)
{
    int fd;

    for (uint32_t i = 0; i < listener->fd_count; i++)
        for (int n = 0; n < ACCEPTS_PER_TURN && (fd = accept_from(listener->fds[i])) >= 0; n++)
            refuse(listener, fd, PL_ECLOSED, why);
}

/* --- accepting --- */

static void welcome(struct pl_listener *listener, int fd)
{
    struct pl_reason why;
    int rc = PL_ELIMIT;

    if (connection_count(listener) >= listener->connections_max) {
        pl_reason_set(&why, rc, "the server has reached its limit of %u connections (--max-connections)",
                      listener->connections_max);
        pl_log(listener->logger, PL_LOG_WARN, "refused a connection", "limit of %u reached",
               listener->connections_max);
        log_holders(listener);
        refuse(listener, fd, rc, &why);
        return;
    }
    rc = pl_loop_adopt(listener->loops[listener->turn++ % listener->open_loop_count], listener->kind, fd);
    if (rc != 0)
        refuse(listener, fd, rc, NULL);
}

/* False: no more for now. */
static bool accept_one(struct pl_listener *listener, int from)
{
    int fd = accept_from(from);

    if (fd >= 0) {
        welcome(listener, fd);
        return true;
    }
    switch (errno) {
    case EINTR:
    case ECONNABORTED:
        return true; /* that client has disconnected, but the next may be there */
    case EAGAIN:
        return false;
    case EMFILE:
    case ENFILE:
        return refuse_for_want_of_descriptors(listener, from);
    default:
        wait_a_moment(listener, errno);
        return false;
    }
}

static void readable(uv_poll_t *poll, int status, int events)
{
    struct pl_listener *listener = pl_container_of(poll, struct pl_listener, poll);

    (void)events;
    if (status < 0)
        pl_log(listener->logger, PL_LOG_ERROR, "the listening socket failed", "%s", uv_strerror(status));
    for (uint32_t i = 0; i < listener->fd_count; i++)
        for (int n = 0; n < ACCEPTS_PER_TURN && accept_one(listener, listener->fds[i]); n++)
            continue;
}

static void go_on(uv_timer_t *timer)
{
    listen_on(pl_container_of(timer, struct pl_listener, pause));
}

/* The socket stays readable, so without a pause the loop would repeat the same failure without end. */
static void wait_a_moment(struct pl_listener *listener, int number)
{
    pl_log(listener->logger, PL_LOG_ERROR, "cannot accept connections for now", "%s", strerror(number));
    uv_poll_stop(&listener->poll);
    uv_timer_start(&listener->pause, go_on, PAUSE_MS, 0);
}

/* --- closing --- */

void pl_listener_close(struct pl_listener *listener, void (*closed)(struct pl_listener *listener))
{
    listener->closed = closed;
    listener->poll.data = listener->pause.data = listener;
    uv_close((uv_handle_t *)&listener->poll, closed_one);
    uv_close((uv_handle_t *)&listener->pause, closed_one);
    close_sockets(listener);
    if (listener->reserve_fd != NO_FD)
        close(listener->reserve_fd);
}

static void closed_one(uv_handle_t *handle)
{
    struct pl_listener *listener = handle->data;

    if (--listener->open_handles == 0 && listener->closed != NULL)
        listener->closed(listener);
}
