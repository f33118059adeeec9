/* SPDX-License-Identifier: MIT */
#include "protocol/net/link.h"

#include "protocol/net/tls.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
    KEPT_BYTES_MAX =
        64 * 1024, /* a buffer that once held a large reply is not kept for a connection's lifetime */
    LONG_BYTES_MIN = 16 * 1024, /* to copy fewer costs less than a call to the kernel */
    READS_MAX = 32,             /* of one socket in one turn, as in libuv */
};

static int error_from_uv(int rc)
{
    switch (rc) {
    case 0:
    case UV_EOF:
        return 0;
    case UV_ENOMEM:
        return PL_ENOMEM;
    case UV_EPIPE:
    case UV_ECONNRESET:
    case UV_ECANCELED:
    case UV_ENOTCONN:
        return PL_ECLOSED;
    default:
        return PL_EIO;
    }
}

int pl_link_open(struct pl_link *link, uv_loop_t *loop, int fd, struct pl_link_scratch *scratch,
                 const struct pl_link_events *events)
{
    int rc;

    *link = (struct pl_link){ .scratch = scratch, .events = events };
    rc = uv_tcp_init(loop, &link->tcp);
    PL_ASSERT(rc == 0); /* fails only for flags, and there are none */
    rc = uv_tcp_open(&link->tcp, fd);
    if (rc != 0) {
        pl_link_close(link);
        return error_from_uv(rc);
    }
    /*
     * Replies are already gathered here, so waiting for more would only cost time. If the call fails, that
     * delay is all.
     */
    uv_tcp_nodelay(&link->tcp, 1);
    return 0;
}

void pl_link_use_tls(struct pl_link *link, struct pl_tls *tls)
{
    link->tls = tls;
    if (tls != NULL)
        pl_tls_move(tls, &link->encrypted);
}

int pl_link_socket(const struct pl_link *link)
{
    uv_os_fd_t fd;

    return uv_fileno((const uv_handle_t *)&link->tcp, &fd) == 0 ? fd : -1;
}

/* The link works without the option too. */
static void set_option(struct pl_link *link, int level, int name, const void *value, socklen_t len)
{
    (void)setsockopt(pl_link_socket(link), level, name, value, len);
}

void pl_link_limit_kernel_queue(struct pl_link *link)
{
    static const int queued_bytes = 16 * 1024;

    set_option(link, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &queued_bytes, sizeof queued_bytes);
}

/* --- reading --- */

static int send_buffer(struct pl_link *link, struct pl_buf *buf);

/* With an empty buffer, libuv reads nothing, reports UV_ENOBUFS, and goes on watching the socket. */
static void lend_scratch(uv_handle_t *handle, size_t suggested, uv_buf_t *out)
{
    struct pl_link *link = pl_container_of((uv_tcp_t *)handle, struct pl_link, tcp);
    bool is_put_off = link->events->readable != NULL && link->events->readable(link);

    (void)suggested;
    *out = uv_buf_init(link->scratch->bytes, is_put_off ? 0 : sizeof link->scratch->bytes);
}

static void end(struct pl_link *link, int rc)
{
    pl_link_read_stop(link);
    if (link->closing)
        return;
    if (link->ended) {
        /* The peer had only ended its own side. Now it is gone, and nobody can receive what is left. */
        if (rc != 0)
            pl_link_close(link);
        return;
    }
    link->ended = true;
    link->events->ended(link, rc);
}

/* All of `wire` is decrypted at once, so no complete record stays in OpenSSL, where it would cause no event. */
static void decrypt(struct pl_link *link, struct pl_bytes wire)
{
    char *plain = link->scratch->plain;
    struct pl_reason why;
    size_t total = 0;
    bool was_open = pl_tls_is_open(link->tls);
    int rc = 0, send_rc;

    why.text[0] = '\0';
    while (rc == 0 && wire.len > 0) {
        size_t len = 0;

        rc = pl_tls_read(link->tls, &wire, plain + total, sizeof link->scratch->plain - total, &len, &why);
        total += len;
    }
    /* These are messages of TLS itself. A client could ask for any number of them, and read none. */
    if (rc == 0 && link->encrypted.len > KEPT_BYTES_MAX && link->writing)
        rc = pl_reason_set(&why, PL_ELIMIT, "it does not read the messages of TLS");
    /* A client's first request has waited for the end of the handshake. */
    send_rc = rc == 0 && !was_open ? pl_link_flush(link) : send_buffer(link, &link->encrypted);
    if (rc != 0 && rc != PL_ECLOSED) {
        link->events->tls_failed(link, rc, &why);
        return;
    }
    if (total > 0)
        link->events->received(link, pl_bytes(plain, total));
    if (rc != 0 || send_rc != 0)
        end(link, send_rc);
}

void pl_link_end_read(struct pl_link *link, const char *bytes, ssize_t result)
{
    if (link->closing || result == -EAGAIN || result == -EINTR)
        return;
    if (result <= 0)
        end(link, error_from_uv((int)result));
    else if (link->tls != NULL)
        decrypt(link, pl_bytes(bytes, (size_t)result));
    else
        link->events->received(link, pl_bytes(bytes, (size_t)result));
}

static void received(uv_stream_t *stream, ssize_t len, const uv_buf_t *buf)
{
    struct pl_link *link = pl_container_of((uv_tcp_t *)stream, struct pl_link, tcp);
    bool is_put_off = len == UV_ENOBUFS && buf->len == 0;

    if (len != 0 && !is_put_off)
        pl_link_end_read(link, buf->base, len == UV_EOF ? 0 : len);
}

/* It calls read() like libuv, and not recv(), because a seccomp filter may allow only the former. */
void pl_link_read(struct pl_link *link)
{
    ssize_t len = PL_LINK_READ_BYTES;

    for (int i = 0; i < READS_MAX && len == PL_LINK_READ_BYTES && link->reading; i++) {
        len = read(pl_link_socket(link), link->scratch->bytes, PL_LINK_READ_BYTES);
        pl_link_end_read(link, link->scratch->bytes, len < 0 ? -errno : len);
    }
}

int pl_link_read_start(struct pl_link *link)
{
    int rc;

    if (link->reading || link->ended || link->closing)
        return 0;
    rc = uv_read_start((uv_stream_t *)&link->tcp, lend_scratch, received);
    link->reading = rc == 0;
    return error_from_uv(rc);
}

void pl_link_read_stop(struct pl_link *link)
{
    if (!link->reading)
        return;
    uv_read_stop((uv_stream_t *)&link->tcp);
    link->reading = false;
}

/* --- writing --- */

static void sent(uv_write_t *req, int status);

static void recycle(struct pl_buf *buf)
{
    if (buf->capacity > KEPT_BYTES_MAX) {
        pl_buf_deinit(buf);
        *buf = (struct pl_buf){ 0 };
    }
    pl_buf_clear(buf);
}

/* The kernel took the first `taken` bytes. The rest is sent when it has room. */
static int send_later(struct pl_link *link, struct pl_buf *buf, size_t taken)
{
    struct pl_buf emptied = link->sending;
    uv_buf_t rest;
    int rc;

    link->sending = *buf;
    *buf = emptied;
    rest = uv_buf_init(link->sending.data + taken, (unsigned)(link->sending.len - taken));
    rc = uv_write(&link->write, (uv_stream_t *)&link->tcp, &rest, 1, sent);
    if (rc != 0)
        return error_from_uv(rc);
    link->writing = true;
    return 0;
}

/* Offer what was gathered, and `more`. The number of bytes taken; 0 also when it fails, which the next flush will tell. */
static size_t offer(struct pl_link *link, struct pl_bytes more)
{
    uv_buf_t all[] = { uv_buf_init(link->out.data, (unsigned)link->out.len),
                       uv_buf_init((char *)(uintptr_t)more.data, (unsigned)more.len) };
    int rc;

    if (pl_buf_status(&link->out) != 0 || link->writing || link->closing || link->send_rc != 0)
        return 0;
    rc = uv_try_write((uv_stream_t *)&link->tcp, all, 2);
    return rc > 0 ? (size_t)rc : 0;
}

void pl_link_append(struct pl_link *link, struct pl_bytes bytes)
{
    size_t taken = bytes.len >= LONG_BYTES_MIN && link->tls == NULL ? offer(link, bytes) : 0;

    if (taken < link->out.len) {
        pl_buf_consume(&link->out, taken);
        taken = 0;
    } else if (taken > 0) {
        taken -= link->out.len;
        recycle(&link->out);
    }
    pl_buf_append(&link->out, bytes.data + taken, bytes.len - taken);
}

/* `result` is the count of bytes that the kernel has taken of `buf`, or a negative errno. */
static inline int end_send(struct pl_link *link, struct pl_buf *buf, ssize_t result)
{
    if (result == UV_EAGAIN || result == UV_EINTR || result == UV_ENOBUFS)
        result = 0;
    if (result < 0)
        return error_from_uv((int)result);
    if ((size_t)result < buf->len)
        return send_later(link, buf, (size_t)result);
    recycle(buf);
    return 0;
}

static inline int send_buffer(struct pl_link *link, struct pl_buf *buf)
{
    uv_buf_t all;

    if (pl_buf_status(buf) != 0)
        return PL_ENOMEM;
    if (buf->len == 0 || link->writing || link->closing)
        return 0;
    all = uv_buf_init(buf->data, (unsigned)buf->len);
    return end_send(link, buf, uv_try_write((uv_stream_t *)&link->tcp, &all, 1));
}

static int encrypt_output(struct pl_link *link)
{
    int rc = pl_buf_status(&link->out);

    if (rc == 0 && !link->writing && pl_tls_is_open(link->tls)) {
        rc = pl_tls_write(link->tls, pl_buf_view(&link->out));
        recycle(&link->out);
    }
    return rc;
}

static struct pl_buf *wire_of(struct pl_link *link)
{
    return link->tls != NULL ? &link->encrypted : &link->out;
}

int pl_link_flush(struct pl_link *link)
{
    int rc = link->send_rc == 0 && link->tls != NULL ? encrypt_output(link) : link->send_rc;

    return rc != 0 ? rc : send_buffer(link, wire_of(link));
}

struct pl_buf *pl_link_begin_send(struct pl_link *link)
{
    struct pl_buf *wire = wire_of(link);

    if (link->closing || link->writing || link->send_rc != 0)
        return NULL;
    if (link->tls != NULL)
        link->send_rc = encrypt_output(link);
    return link->send_rc == 0 && wire->len > 0 && pl_buf_status(wire) == 0 ? wire : NULL;
}

void pl_link_end_send(struct pl_link *link, ssize_t result)
{
    link->send_rc = end_send(link, wire_of(link), result);
}

/* libuv calls this before the close callback, so `link` is still alive. */
static void sent(uv_write_t *req, int status)
{
    struct pl_link *link = pl_container_of(req, struct pl_link, write);

    link->writing = false;
    recycle(&link->sending);
    if (link->closing)
        return;
    if (status < 0)
        end(link, error_from_uv(status));
    else
        link->events->drained(link);
}

size_t pl_link_unsent(const struct pl_link *link)
{
    return link->out.len + link->encrypted.len +
           uv_stream_get_write_queue_size((const uv_stream_t *)&link->tcp);
}

static size_t queue_length(const struct pl_link *link, unsigned long queue)
{
    int bytes = 0;

    return ioctl(pl_link_socket(link), queue, &bytes) == 0 ? (size_t)bytes : 0;
}

size_t pl_link_unacknowledged(const struct pl_link *link)
{
    return queue_length(link, SIOCOUTQ);
}

size_t pl_link_unread(const struct pl_link *link)
{
    return queue_length(link, SIOCINQ);
}

/* --- the other end --- */

static uint64_t network_of(const struct sockaddr_storage *address)
{
    const struct in6_addr *six = &((const struct sockaddr_in6 *)address)->sin6_addr;

    if (address->ss_family == AF_INET)
        return ntohl(((const struct sockaddr_in *)address)->sin_addr.s_addr);
    if (address->ss_family != AF_INET6)
        return 0;
    return IN6_IS_ADDR_V4MAPPED(six) ? pl_get_be32(&six->s6_addr[12]) : pl_get_be64(six->s6_addr);
}

void pl_link_remote(const struct pl_link *link, struct pl_remote *out)
{
    struct sockaddr_storage address = { 0 };
    int len = sizeof address;

    *out = (struct pl_remote){ 0 };
    if (uv_tcp_getpeername(&link->tcp, (struct sockaddr *)&address, &len) != 0)
        return;
    uv_ip_name((struct sockaddr *)&address, out->host, sizeof out->host);
    out->network = network_of(&address);
    if (address.ss_family == AF_INET)
        out->port = ntohs(((const struct sockaddr_in *)&address)->sin_port);
    else if (address.ss_family == AF_INET6)
        out->port = ntohs(((const struct sockaddr_in6 *)&address)->sin6_port);
}

/* --- closing --- */

int pl_link_duplicate(const struct pl_link *link)
{
    return fcntl(pl_link_socket(link), F_DUPFD_CLOEXEC, 3);
}

void pl_link_drop_duplicate(int fd)
{
    close(fd);
}

/* If the socket has no room for this, or replies are lost, the other side sees a connection that was cut. */
static void announce_end(struct pl_link *link)
{
    uv_buf_t alert;

    if (link->tls == NULL || link->closing || pl_link_unsent(link) > 0)
        return;
    pl_tls_shut(link->tls);
    alert = uv_buf_init(link->encrypted.data, (unsigned)link->encrypted.len);
    if (link->encrypted.len > 0)
        (void)uv_try_write((uv_stream_t *)&link->tcp, &alert, 1);
    pl_buf_clear(&link->encrypted);
}

void pl_link_shut(struct pl_link *link)
{
    /* uv_shutdown() would wait for the queue, which is empty. A failure shows when reading ends. */
    PL_ASSERT(pl_link_unsent(link) == 0);
    announce_end(link);
    if (!link->closing)
        shutdown(pl_link_socket(link), SHUT_WR);
}

static void free_output(struct pl_link *link)
{
    pl_buf_deinit(&link->out);
    pl_buf_deinit(&link->sending);
    pl_buf_deinit(&link->encrypted);
}

static void closed(uv_handle_t *handle)
{
    struct pl_link *link = pl_container_of((uv_tcp_t *)handle, struct pl_link, tcp);

    free_output(link);
    link->events->closed(link);
}

void pl_link_close(struct pl_link *link)
{
    if (link->closing)
        return;
    pl_link_read_stop(link);
    announce_end(link);
    link->closing = true;
    uv_close((uv_handle_t *)&link->tcp, closed);
}

/* uv_close() has closed the socket, so libuv reads no more of `sending`. */
void pl_link_abandon(struct pl_link *link)
{
    static const struct linger at_once = { .l_onoff = 1 };

    set_option(link, SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
    pl_link_close(link);
    free_output(link);
}
