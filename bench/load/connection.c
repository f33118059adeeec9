/* SPDX-License-Identifier: MIT */
#include "load/connection.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

int connection_open(struct connection *c, const struct sockaddr_in *address, enum protocol protocol,
                    uint32_t pipeline, uint32_t request_bytes)
{
    int on = 1;

    *c = (struct connection){
        .fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0),
        .pipeline = pipeline,
        .made_ns = calloc(pipeline, sizeof *c->made_ns),
        /* Twice what may be in flight: there is always room for a window behind one partly sent. */
        .out_size = (size_t)pipeline * request_bytes * 2,
        .replies = { .protocol = protocol },
    };
    c->out = malloc(c->out_size);
    if (c->fd < 0 || c->made_ns == NULL || c->out == NULL)
        return -1;
    if (connect(c->fd, (const struct sockaddr *)address, sizeof *address) != 0)
        return -1;
    if (setsockopt(c->fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) != 0)
        return -1;
    return fcntl(c->fd, F_SETFL, O_NONBLOCK);
}

void connection_close(struct connection *c)
{
    if (c->fd >= 0)
        close(c->fd);
    SSL_free(c->tls);
    free(c->made_ns);
    free(c->out);
    *c = (struct connection){ .fd = -1 };
}

bool connection_start_tls(struct connection *c, SSL_CTX *context, const char *host)
{
    c->tls = SSL_new(context);
    if (c->tls == NULL)
        return false;
    SSL_set_verify(c->tls, SSL_VERIFY_PEER, NULL);
    SSL_set_mode(c->tls, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    SSL_set_mode(c->tls, SSL_MODE_RELEASE_BUFFERS); /* all connections then use the same, cached memory */
    SSL_set_read_ahead(c->tls, 1);                  /* one system call for a record, as without TLS */
    return SSL_set_fd(c->tls, c->fd) == 1 && SSL_set1_host(c->tls, host) == 1 && SSL_connect(c->tls) == 1;
}

/* The result of SSL_read() or SSL_write(), as a socket would report it. */
static ssize_t as_of_socket(const struct connection *c, int result)
{
    if (result > 0)
        return result;
    result = SSL_get_error(c->tls, result);
    errno = result == SSL_ERROR_WANT_READ || result == SSL_ERROR_WANT_WRITE ? EAGAIN : EPROTO;
    return -1;
}

static ssize_t send_bytes(struct connection *c, const char *bytes, size_t len)
{
    return c->tls == NULL ? send(c->fd, bytes, len, MSG_NOSIGNAL)
                          : as_of_socket(c, SSL_write(c->tls, bytes, (int)len));
}

ssize_t connection_receive(struct connection *c, char *to, size_t room)
{
    size_t total = 0;
    ssize_t len;

    if (c->tls == NULL)
        return recv(c->fd, to, room, 0);
    do {
        len = as_of_socket(c, SSL_read(c->tls, to + total, (int)(room - total)));
        total += len > 0 ? (size_t)len : 0;
    } while (len > 0 && total < room && SSL_has_pending(c->tls));
    return total > 0 ? (ssize_t)total : len;
}

void connection_ask(struct connection *c, const char *line, char reply[256])
{
    size_t len = 0;

    if (send_bytes(c, line, strlen(line)) == (ssize_t)strlen(line))
        while (len < 255 && connection_receive(c, &reply[len], 1) == 1 && reply[len] != '\n')
            len++;
    reply[len] = '\0';
    if (len == 0)
        strcpy(reply, "the connection ended");
}

char *connection_add_request(struct connection *c, size_t len, uint64_t now_ns)
{
    char *place;

    if (c->out_end + len > c->out_size) {
        memmove(c->out, c->out + c->out_begin, c->out_end - c->out_begin);
        c->out_end -= c->out_begin;
        c->out_begin = 0;
    }
    place = c->out + c->out_end;
    c->out_end += len;
    c->made_ns[(c->oldest + c->in_flight) % c->pipeline] = now_ns;
    c->in_flight++;
    return place;
}

uint64_t connection_take_reply(struct connection *c)
{
    uint64_t made_ns = c->made_ns[c->oldest];

    c->oldest = (c->oldest + 1) % c->pipeline;
    c->in_flight--;
    return made_ns;
}

int connection_send(struct connection *c)
{
    while (c->out_begin < c->out_end) {
        ssize_t sent = send_bytes(c, c->out + c->out_begin, c->out_end - c->out_begin);

        if (sent < 0 && errno == EINTR)
            continue;
        if (sent < 0)
            return errno == EAGAIN ? 0 : -1;
        c->out_begin += (size_t)sent;
    }
    c->out_begin = 0;
    c->out_end = 0;
    return 0;
}
