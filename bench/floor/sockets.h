/* SPDX-License-Identifier: MIT */
#ifndef FLOOR_SOCKETS_H
#define FLOOR_SOCKETS_H

#include <stdbool.h>

/* What the small servers of the benchmarks share. Their sockets block, and send without delay. A failure ends the program. */

/** `error` 0 means errno. */
_Noreturn void fail(const char *what, int error);

static inline void check(bool holds, const char *what, int error)
{
    if (!holds)
        fail(what, error);
}

/** On a free port, which it prints. */
int listen_on_loopback(void);
int accept_socket(int listener);

/** -1: nobody listens there. */
int connect_to_loopback(const char *port);

/** Add `fd` to the set of epoll, for input. */
void watch(int poll_fd, int fd);

#endif
