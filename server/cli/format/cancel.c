/* SPDX-License-Identifier: MIT */
#include "cli/format/cancel.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <unistd.h>

/* A signal does not interrupt poll() if it arrives just before the call, or in another thread. */
enum { RECHECK_MS = 200 };

static atomic_bool announced, requested, reported;
static atomic_uint delay_s;

static void request(int number)
{
    (void)number;
    requested = true;
}

void pl_cancel_on_signals(void)
{
    struct sigaction action = { .sa_handler = request, .sa_flags = SA_RESETHAND };

    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
}

static void announce(int number)
{
    (void)number;
    announced = true;
    alarm(delay_s);
}

void pl_cancel_on_signals_after(unsigned grace_s)
{
    struct sigaction action = { .sa_handler = announce, .sa_flags = SA_RESETHAND | SA_RESTART };

    delay_s = grace_s;
    sigaction(SIGALRM, &(struct sigaction){ .sa_handler = request }, NULL);
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
}

bool pl_cancel_was_announced(void)
{
    return announced || requested;
}

void pl_cancel_request(void)
{
    requested = true;
}

int pl_cancel_check(struct pl_reason *why)
{
    if (!requested || reported)
        return 0;
    reported = true;
    return pl_reason_set(why, PL_ECANCELLED, "interrupted");
}

bool pl_cancel_was_requested(void)
{
    return requested;
}

int pl_cancel_wait(int fd, short events, struct pl_reason *why)
{
    struct pollfd wait = { .fd = fd, .events = events };
    int rc;

    while ((rc = pl_cancel_check(why)) == 0) {
        int ready = poll(&wait, 1, RECHECK_MS);

        if (ready > 0 || (ready < 0 && errno != EINTR))
            break;
    }
    return rc;
}

void pl_cancel_sleep(uint64_t ms)
{
    for (uint64_t slept_ms = 0; slept_ms < ms && !requested; slept_ms += RECHECK_MS)
        poll(NULL, 0, ms - slept_ms < RECHECK_MS ? (int)(ms - slept_ms) : RECHECK_MS);
}
