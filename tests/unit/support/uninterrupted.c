/* SPDX-License-Identifier: MIT */
/*
 * Since libuv 1.45, each loop has an io_uring. Some time after the loop is closed, the kernel interrupts the thread that
 * created it, so a blocking send() or recv() of the next test would return early. This wrapper creates each loop on a
 * thread that ends at once.
 */
#include <pthread.h>
#include <uv.h>

int __real_uv_loop_init(uv_loop_t *loop);
int __wrap_uv_loop_init(uv_loop_t *loop);

struct creation {
    uv_loop_t *loop;
    int rc;
};

static void *create(void *state)
{
    struct creation *creation = state;

    creation->rc = __real_uv_loop_init(creation->loop);
    return NULL;
}

int __wrap_uv_loop_init(uv_loop_t *loop)
{
    struct creation creation = { loop, UV_EAGAIN };
    pthread_t thread;

    if (pthread_create(&thread, NULL, create, &creation) == 0)
        pthread_join(thread, NULL);
    return creation.rc;
}
