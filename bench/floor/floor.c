/* SPDX-License-Identifier: MIT */
/*
 * The floor of the line protocol: a server that counts line ends, and answers each with fixed bytes. It shows the
 * highest rate that the load generator and the kernel allow. It listens on loopback, and prints its port.
 *
 * All reads of a turn are one io_uring_enter(), and its sends are another. A connection's first letter decides
 * whether it gets the reply of a GET or of a QUERY.
 */
#include "sockets.h"

#include <errno.h>
#include <liburing.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

enum { FDS_MAX = 1024, EVENTS_MAX = 256, PIPELINE_MAX = 64, INPUT_BYTES = 32768, QUERY_ROWS = 100 };

struct reply {
    char *bytes; /* PIPELINE_MAX copies */
    size_t len;  /* of one */
};

struct floor {
    int listener, poll_fd;
    struct io_uring ring;
    struct reply get, query;
    const struct reply *replies[FDS_MAX]; /* by descriptor; NULL before the first request */
    char inputs[EVENTS_MAX][INPUT_BYTES];
};

static struct reply repeat(const char *text, int len)
{
    struct reply reply = { malloc((size_t)len * PIPELINE_MAX), (size_t)len };

    check(reply.bytes != NULL, "malloc", 0);
    for (size_t i = 0; i < PIPELINE_MAX; i++)
        memcpy(reply.bytes + i * reply.len, text, reply.len);
    return reply;
}

/* They are as long as the real ones, with values of 256 bytes. */
static void make_replies(struct floor *f)
{
    static char text[65536];
    int len = 0;

    f->get = repeat(text, sprintf(text, "OK {\"K\":\"k0000000\",\"V\":\"%0256d\"}\n", 0));
    for (int i = 0; i < QUERY_ROWS; i++)
        len += sprintf(text + len, "ROW {\"P\":\"p0000000\",\"S\":100,\"V\":\"%0256d\"}\n", 0);
    len += sprintf(text + len, "END {\"count\":%d}\n", QUERY_ROWS);
    f->query = repeat(text, len);
}

/* Kernels before 6.1 lack the flags. */
static void open_ring(struct floor *f)
{
    int rc =
        io_uring_queue_init(EVENTS_MAX, &f->ring, IORING_SETUP_SINGLE_ISSUER | IORING_SETUP_DEFER_TASKRUN);

    if (rc == -EINVAL)
        rc = io_uring_queue_init(EVENTS_MAX, &f->ring, 0);
    check(rc == 0, "io_uring", -rc);
}

static void accept_client(struct floor *f)
{
    int fd = accept_socket(f->listener);

    check(fd < FDS_MAX, "accept", EMFILE);
    f->replies[fd] = NULL;
    watch(f->poll_fd, fd);
}

/* Run the `count` prepared calls. Each result goes to the place that its user data names. */
static void run_calls(struct floor *f, unsigned count, int results[EVENTS_MAX])
{
    int rc = count == 0 ? 0 : io_uring_submit_and_wait(&f->ring, count);

    check(rc == (int)count, "io_uring_enter", rc < 0 ? -rc : EAGAIN);
    for (struct io_uring_cqe *cqe; count > 0; count--) {
        while ((rc = io_uring_wait_cqe(&f->ring, &cqe)) == -EINTR)
            continue;
        check(rc == 0, "io_uring_enter", -rc);
        results[cqe->user_data] = cqe->res;
        io_uring_cqe_seen(&f->ring, cqe);
    }
}

/* The bytes that answer the lines of `input`. */
static size_t reply_len(struct floor *f, int fd, const char *input, size_t len)
{
    size_t count = 0;

    if (f->replies[fd] == NULL)
        f->replies[fd] = input[0] == 'Q' ? &f->query : &f->get;
    for (const char *end = input + len; (input = memchr(input, '\n', (size_t)(end - input))) != NULL; input++)
        count++;
    check(count <= PIPELINE_MAX, "the pipeline is too long", E2BIG);
    return count * f->replies[fd]->len;
}

static void serve(struct floor *f, const int *fds, unsigned count)
{
    int results[EVENTS_MAX] = { 0 };
    struct io_uring_sqe *sqe;
    unsigned sends = 0;

    for (unsigned i = 0; i < count; i++) {
        sqe = io_uring_get_sqe(&f->ring);
        io_uring_prep_recv(sqe, fds[i], f->inputs[i], INPUT_BYTES, MSG_DONTWAIT);
        io_uring_sqe_set_data64(sqe, i);
    }
    run_calls(f, count, results);
    for (unsigned i = 0; i < count; i++) {
        size_t len = results[i] > 0 ? reply_len(f, fds[i], f->inputs[i], (size_t)results[i]) : 0;

        if (results[i] <= 0 && results[i] != -EAGAIN)
            close(fds[i]);
        if (len == 0)
            continue;
        sqe = io_uring_get_sqe(&f->ring);
        io_uring_prep_send(sqe, fds[i], f->replies[fds[i]]->bytes, len, MSG_NOSIGNAL | MSG_WAITALL);
        io_uring_sqe_set_data64(sqe, sends++);
    }
    run_calls(f, sends, results);
}

int main(void)
{
    static struct floor f;

    make_replies(&f);
    open_ring(&f);
    f.poll_fd = epoll_create1(0);
    f.listener = listen_on_loopback();
    watch(f.poll_fd, f.listener);
    for (;;) {
        struct epoll_event events[EVENTS_MAX];
        int ready = epoll_wait(f.poll_fd, events, EVENTS_MAX, -1), fds[EVENTS_MAX];
        unsigned count = 0;

        for (int i = 0; i < ready; i++) {
            if (events[i].data.fd == f.listener)
                accept_client(&f);
            else
                fds[count++] = events[i].data.fd;
        }
        serve(&f, fds, count);
    }
}
