/* SPDX-License-Identifier: MIT */
#include "daemon/membership/waiting.h"

#include "base/clock.h"
#include "base/process.h"

#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <unistd.h>

enum { STEP_MS = 40 };

static atomic_bool stop_requested; /* a signal handler has no other place for its state */

/* Like the signal handlers, a wait belongs to the whole process. */
static pthread_mutex_t shown_lock = PTHREAD_MUTEX_INITIALIZER;
static struct pl_reason shown;

static void show(const struct pl_reason *line)
{
    pthread_mutex_lock(&shown_lock);
    shown = *line;
    pthread_mutex_unlock(&shown_lock);
}

void pl_waiting_describe(struct pl_reason *out)
{
    pthread_mutex_lock(&shown_lock);
    if (shown.text[0] != '\0')
        *out = shown;
    pthread_mutex_unlock(&shown_lock);
}

static void request_stop(int number)
{
    (void)number;
    atomic_store(&stop_requested, true);
}

static int poll_until_done(pl_waiting_fn poll, void *state, FILE *out, struct pl_reason *why)
{
    struct pl_clock clock = pl_clock_system();
    uint64_t began_ns = pl_clock_monotonic_ns(&clock);
    struct pl_reason printed = { { 0 } };

    while (!atomic_load(&stop_requested)) {
        struct pl_reason reason = { { 0 } };
        int rc = poll(state, (pl_clock_monotonic_ns(&clock) - began_ns) / 1000000, &reason);

        if (rc != PL_WAITING)
            return rc == 0 ? 0 : pl_reason_set(why, rc, "%s", reason.text);
        if (reason.text[0] != '\0' && strcmp(reason.text, printed.text) != 0) {
            printed = reason;
            pl_reason_set(&reason, 0, "waits for %s", printed.text);
            show(&reason);
            pl_process_notify_ready(reason.text);
            fprintf(out, "%s\n", reason.text);
            fflush(out);
        }
        usleep(STEP_MS * 1000);
    }
    return PL_ECLOSED;
}

int pl_waiting_run(pl_waiting_fn poll, void *state, FILE *out, struct pl_reason *why)
{
    struct sigaction action = { .sa_handler = request_stop, .sa_flags = SA_RESTART }, terminate, interrupt;
    int rc;

    sigaction(SIGTERM, &action, &terminate);
    sigaction(SIGINT, &action, &interrupt);
    rc = poll_until_done(poll, state, out, why);
    show(&(struct pl_reason){ { 0 } });
    sigaction(SIGTERM, &terminate, NULL);
    sigaction(SIGINT, &interrupt, NULL);
    if (atomic_exchange(&stop_requested, false))
        return pl_reason_set(why, PL_ECLOSED, "a signal ended the wait for other nodes");
    return rc;
}
