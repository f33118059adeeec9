/* SPDX-License-Identifier: MIT */
#include "node/task/kept_sockets.h"

#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>

static void forget(struct pl_kept_sockets *kept, uint32_t index)
{
    kept->count--;
    memmove(&kept->each[index], &kept->each[index + 1], (kept->count - index) * sizeof *kept->each);
}

/* The kernel takes no more input after the shutdown, so the loop ends. */
void pl_kept_socket_retire(int fd)
{
    char unread[4096];

    shutdown(fd, SHUT_RDWR);
    while (recv(fd, unread, sizeof unread, MSG_DONTWAIT) > 0)
        continue;
}

void pl_kept_sockets_add(struct pl_kept_sockets *kept, int fd)
{
    struct stat status;

    for (uint32_t i = 0; i < kept->count; i++)
        if (kept->each[i].fd == fd)
            return;
    if (fstat(fd, &status) != 0)
        return;
    if (kept->count == PL_KEPT_SOCKETS_MAX) {
        pl_kept_socket_retire(kept->each[0].fd);
        forget(kept, 0);
    }
    kept->each[kept->count++] = (struct pl_kept_socket){ .fd = fd, .inode = status.st_ino };
}

void pl_kept_sockets_remove(struct pl_kept_sockets *kept, int fd)
{
    for (uint32_t i = kept->count; i-- > 0;)
        if (kept->each[i].fd == fd)
            forget(kept, i);
}

/*
 * The input is encrypted, so a closing message cannot be told from a harmless one, such as a ping of HTTP/2. Mistaking
 * a ping only costs a new connection.
 */
void pl_kept_sockets_retire_closed(struct pl_kept_sockets *kept)
{
    struct pollfd polled[PL_KEPT_SOCKETS_MAX];

    for (uint32_t i = 0; i < kept->count; i++)
        polled[i] = (struct pollfd){ .fd = kept->each[i].fd, .events = POLLIN };
    if (kept->count == 0 || poll(polled, kept->count, 0) <= 0)
        return;
    for (uint32_t i = kept->count; i-- > 0;) {
        if (polled[i].revents == 0)
            continue;
        pl_kept_socket_retire(kept->each[i].fd);
        forget(kept, i);
    }
}
