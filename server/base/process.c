/* SPDX-License-Identifier: MIT */
#include "base/process.h"

#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

enum { EXIT_BY_SIGNAL = 128, SEND_TIMEOUT_S = 5 };

static void end(int number)
{
    _exit(EXIT_BY_SIGNAL + number);
}

void pl_process_end_on_signals(void)
{
    if (getpid() != 1)
        return;
    (void)signal(SIGTERM, end);
    (void)signal(SIGINT, end);
}

void pl_process_notify_ready(const char *status)
{
    const char *path = getenv("NOTIFY_SOCKET");
    size_t len = path == NULL ? 0 : strlen(path);
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    struct timeval timeout = { .tv_sec = SEND_TIMEOUT_S };
    char message[1024];
    int fd;

    if (len == 0 || len > sizeof address.sun_path)
        return;
    memcpy(address.sun_path, path, len);
    if (path[0] == '@')
        address.sun_path[0] = '\0'; /* the abstract namespace */
    fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return;
    (void)snprintf(message, sizeof message, "READY=1\nSTATUS=%.*s", (int)strcspn(status, "\r\n"), status);
    (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
    (void)sendto(fd, message, strlen(message), MSG_NOSIGNAL, (struct sockaddr *)&address,
                 (socklen_t)(offsetof(struct sockaddr_un, sun_path) + len));
    close(fd);
}
