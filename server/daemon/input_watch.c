/* SPDX-License-Identifier: MIT */
#include "daemon/input_watch.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

/* The kernel closes a pipe however the process at its other end dies. */
static void read_input(uv_poll_t *handle, int status, int events)
{
    struct pl_input_watch *watch = handle->data;
    char bytes[4096];
    ssize_t len = status < 0 ? 0 : read(STDIN_FILENO, bytes, sizeof bytes);

    (void)events;
    if (len > 0 || (len < 0 && (errno == EINTR || errno == EAGAIN)))
        return;
    uv_poll_stop(handle);
    watch->ended(watch->state);
}

/* A file or /dev/null cannot be polled, and nothing has to be waited for to reach its end. */
void pl_input_watch_open(struct pl_input_watch *watch, uv_loop_t *uv, void (*ended)(void *state), void *state)
{
    int flags = fcntl(STDIN_FILENO, F_GETFL);

    *watch = (struct pl_input_watch){ .ended = ended, .state = state };
    if (uv_poll_init(uv, &watch->poll, STDIN_FILENO) != 0) {
        ended(state);
        return;
    }
    (void)fcntl(STDIN_FILENO, F_SETFL, flags); /* libuv sets O_NONBLOCK, which the parent would see too */
    watch->poll.data = watch;
    uv_poll_start(&watch->poll, UV_READABLE, read_input);
}

void pl_input_watch_close(struct pl_input_watch *watch)
{
    if (watch->poll.data != NULL)
        uv_close((uv_handle_t *)&watch->poll, NULL);
}
