/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_TASK_KEPT_SOCKETS_H
#define PL_NODE_TASK_KEPT_SOCKETS_H

#include <stdint.h>

/**
 * The sockets of the connections that libcurl keeps open for one HTTP client.
 *
 * libcurl has no call that drops one connection, and its version 7.88 takes a connection for alive while the peer's
 * closing message of TLS is unread. But no version uses a socket that is at the end of its input. So a socket is
 * *retired*: shut down and emptied. It still belongs to libcurl, which closes it.
 *
 * Use the list only on the client's thread, and retire sockets only between requests. A zeroed list is empty.
 */
enum { PL_KEPT_SOCKETS_MAX = 8 }; /* libcurl keeps five */

struct pl_kept_socket {
    int fd;
    uint64_t inode; /* tells it from an earlier socket with the same `fd` */
};

struct pl_kept_sockets {
    struct pl_kept_socket each[PL_KEPT_SOCKETS_MAX]; /* the oldest first */
    uint32_t count;
};

/** Watch the socket that a request has left open. If the list is full, its oldest socket is retired. */
void pl_kept_sockets_add(struct pl_kept_sockets *kept, int fd);

/** Call this before any socket of the client is closed, because another thread can then get its `fd`. */
void pl_kept_sockets_remove(struct pl_kept_sockets *kept, int fd);

/** Retire each socket on which the peer has sent anything since its last response. Never waits. */
void pl_kept_sockets_retire_closed(struct pl_kept_sockets *kept);

/** Keep libcurl from using its open socket `fd` again. The socket need not be in a list. */
void pl_kept_socket_retire(int fd);

#endif
