/* SPDX-License-Identifier: MIT */
#include "cli/shell/interrupt.h"

#include <sys/socket.h>

/* A signal handler has no argument of its own. */
static volatile sig_atomic_t waited_fd = -1, pressed;

static void hang_up(int number)
{
    (void)number;
    pressed = true;
    shutdown(waited_fd, SHUT_RDWR);
}

void pl_interrupt_begin(struct pl_interrupt *interrupt, int fd)
{
    struct sigaction action = { .sa_handler = hang_up, .sa_flags = SA_RESTART };

    pressed = false;
    waited_fd = fd;
    sigemptyset(&action.sa_mask);
    sigaction(SIGINT, &action, &interrupt->before);
}

bool pl_interrupt_was_pressed(void)
{
    return pressed != 0;
}

void pl_interrupt_end(const struct pl_interrupt *interrupt)
{
    sigaction(SIGINT, &interrupt->before, NULL);
    waited_fd = -1;
    pressed = false;
}
