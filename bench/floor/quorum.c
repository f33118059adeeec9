/* SPDX-License-Identifier: MIT */
/*
 * The floor of a replicated put. `quorum FILE` is a follower, and `quorum FILE BYTES PORT PORT` the leader of two. Each prints its port.
 *
 * The leader only counts line ends. It sends BYTES for each line to both followers, and all three write and sync them. When the
 * leader and one follower have done so, each line gets OK. One batch is under way at a time.
 */
#include "sockets.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
    FILE_BYTES = 32 << 20,
    BATCH_BYTES_MAX = 8 << 20,
    PAGE_BYTES = 4096,
    EVENTS_MAX = 128,
    PIPELINE_MAX = 64,
    FOLLOWERS = 2
};

struct member {
    int file;
    off_t offset;
    struct {
        uint32_t len;
        char bytes[BATCH_BYTES_MAX];
    } batch;
    struct pollfd followers[FOLLOWERS];
    ssize_t unanswered[FOLLOWERS]; /* batches */
};

/* As in a journal's segment, all blocks are written beforehand, so that a sync changes no metadata. */
static void open_file(struct member *m, const char *path)
{
    m->file = open(path, O_WRONLY | O_CREAT, 0600);
    for (int done = 0; done < FILE_BYTES; done += PAGE_BYTES)
        check(m->file >= 0 && write(m->file, m->batch.bytes, PAGE_BYTES) == PAGE_BYTES, path, 0);
    check(fsync(m->file) == 0, path, 0);
}

static void store(struct member *m)
{
    if (m->offset + m->batch.len > FILE_BYTES)
        m->offset = 0;
    check(pwrite(m->file, m->batch.bytes, m->batch.len, m->offset) == m->batch.len && fdatasync(m->file) == 0,
          "write", 0);
    m->offset += m->batch.len;
}

static void follow(struct member *m, int leader)
{
    while (recv(leader, &m->batch.len, sizeof m->batch.len, MSG_WAITALL) == sizeof m->batch.len &&
           m->batch.len <= BATCH_BYTES_MAX &&
           recv(leader, m->batch.bytes, m->batch.len, MSG_WAITALL) == m->batch.len) {
        store(m);
        send(leader, "+", 1, MSG_NOSIGNAL);
    }
}

static void commit(struct member *m, size_t len)
{
    char answers[256];

    check(len <= BATCH_BYTES_MAX, "the batch is too large", E2BIG);
    m->batch.len = (uint32_t)len;
    for (int i = 0; i < FOLLOWERS; i++) {
        check(send(m->followers[i].fd, &m->batch, sizeof m->batch.len + len, MSG_NOSIGNAL) > 0, "send", 0);
        m->unanswered[i]++;
    }
    store(m);
    while (m->unanswered[0] > 0 && m->unanswered[1] > 0) {
        check(poll(m->followers, FOLLOWERS, -1) > 0, "poll", 0);
        for (int i = 0; i < FOLLOWERS; i++) {
            ssize_t count;

            if (m->followers[i].revents == 0)
                continue;
            count = read(m->followers[i].fd, answers, sizeof answers);
            check(count > 0, "a follower has ended", EPIPE);
            m->unanswered[i] -= count;
        }
    }
}

static size_t read_lines(int fd)
{
    char input[65536];
    ssize_t len = read(fd, input, sizeof input);
    size_t count = 0;

    if (len <= 0) {
        close(fd);
        return 0;
    }
    for (const char *at = input; (at = memchr(at, '\n', (size_t)(input + len - at))) != NULL; at++)
        count++;
    check(count <= PIPELINE_MAX, "the pipeline is too long", E2BIG);
    return count;
}

static void lead(struct member *m, int listener, size_t bytes_per_put)
{
    static const char ok[] = { 'O', 'K', '\n' };
    char replies[PIPELINE_MAX][sizeof ok];
    int poll_fd = epoll_create1(0);

    for (int i = 0; i < PIPELINE_MAX; i++)
        memcpy(replies[i], ok, sizeof ok);
    watch(poll_fd, listener);
    for (;;) {
        struct epoll_event events[EVENTS_MAX];
        int ready = epoll_wait(poll_fd, events, EVENTS_MAX, -1);
        size_t counts[EVENTS_MAX] = { 0 }, total = 0;

        for (int i = 0; i < ready; i++) {
            if (events[i].data.fd == listener)
                watch(poll_fd, accept_socket(listener));
            else
                total += counts[i] = read_lines(events[i].data.fd);
        }
        if (total > 0)
            commit(m, total * bytes_per_put);
        for (int i = 0; i < ready; i++)
            if (counts[i] > 0)
                send(events[i].data.fd, replies, counts[i] * sizeof ok, MSG_NOSIGNAL);
    }
}

int main(int argc, char **argv)
{
    static struct member m;

    check(argc == 2 || argc == 3 + FOLLOWERS, "usage: quorum FILE [BYTES PORT PORT]", EINVAL);
    open_file(&m, argv[1]);
    if (argc == 2) {
        follow(&m, accept_socket(listen_on_loopback()));
        return 0;
    }
    for (int i = 0; i < FOLLOWERS; i++) {
        m.followers[i] = (struct pollfd){ .fd = connect_to_loopback(argv[3 + i]), .events = POLLIN };
        check(m.followers[i].fd >= 0, argv[3 + i], ECONNREFUSED);
    }
    lead(&m, listen_on_loopback(), strtoul(argv[2], NULL, 10));
}
