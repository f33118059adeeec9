/* SPDX-License-Identifier: MIT */
/*
 * `delay PORT MICROSECONDS` passes connections on to that port of loopback, and delays their bytes in each direction. It prints its own
 * port. The timers of tests/disturbed/wan.mjs are too coarse for less than a few milliseconds, and not every kernel has netem.
 */
#include "floor/sockets.h"

#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum { FDS_MAX = 1024, PACKETS_MAX = 256, PACKET_BYTES = 32768, SECOND_NS = 1000000000 };

struct packet {
    int64_t due_ns;
    int to;
    ssize_t len; /* 0 or less: the connection has ended */
    char bytes[PACKET_BYTES];
};

struct relay {
    int poll_fd;
    int64_t delay_ns;
    int other_end[FDS_MAX];
    struct packet packets[PACKETS_MAX]; /* a circular queue, in the order in which they are due */
    uint64_t sent, received;
};

static int64_t now_ns(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * SECOND_NS + now.tv_nsec;
}

static void join(struct relay *r, int client, const char *port)
{
    int server = connect_to_loopback(port);

    check(client < FDS_MAX && server < FDS_MAX, "accept", EMFILE);
    if (server < 0) {
        close(client);
        return;
    }
    r->other_end[client] = server;
    r->other_end[server] = client;
    watch(r->poll_fd, client);
    watch(r->poll_fd, server);
}

static void receive(struct relay *r, int fd)
{
    struct packet *packet = &r->packets[r->received++ % PACKETS_MAX];

    packet->due_ns = now_ns() + r->delay_ns;
    packet->to = r->other_end[fd];
    packet->len = read(fd, packet->bytes, sizeof packet->bytes);
    if (packet->len > 0)
        return;
    epoll_ctl(r->poll_fd, EPOLL_CTL_DEL, fd, NULL);
    epoll_ctl(r->poll_fd, EPOLL_CTL_DEL, packet->to, NULL);
}

/* Returns how long the relay may sleep. */
static int64_t send_due(struct relay *r)
{
    for (; r->sent < r->received; r->sent++) {
        const struct packet *packet = &r->packets[r->sent % PACKETS_MAX];
        int64_t left_ns = packet->due_ns - now_ns();

        if (left_ns > 0)
            return left_ns;
        if (packet->len > 0) {
            send(packet->to, packet->bytes, (size_t)packet->len, MSG_NOSIGNAL);
        } else {
            close(r->other_end[packet->to]);
            close(packet->to);
        }
    }
    return SECOND_NS;
}

int main(int argc, char **argv)
{
    static struct relay r;
    int listener;

    check(argc == 3, "usage: delay PORT MICROSECONDS", EINVAL);
    prctl(PR_SET_TIMERSLACK, 1UL);
    r.delay_ns = 1000 * strtoll(argv[2], NULL, 10);
    r.poll_fd = epoll_create1(0);
    listener = listen_on_loopback();
    watch(r.poll_fd, listener);
    for (;;) {
        int64_t sleep_ns = send_due(&r);
        struct timespec wait = { sleep_ns / SECOND_NS, sleep_ns % SECOND_NS };
        struct epoll_event event;

        if (r.received - r.sent == PACKETS_MAX)
            nanosleep(&wait, NULL);
        else if (epoll_pwait2(r.poll_fd, &event, 1, &wait, NULL) != 1)
            continue;
        else if (event.data.fd == listener)
            join(&r, accept_socket(listener), argv[1]);
        else
            receive(&r, event.data.fd);
    }
}
