/* SPDX-License-Identifier: MIT */
#include "model/fence.h"

#include "base/fields.h"

enum { ID_BYTES = 8 };

void pl_fence_init(struct pl_fence *fence)
{
    pthread_mutex_init(&fence->lock, NULL);
}

void pl_fence_deinit(struct pl_fence *fence)
{
    pl_buf_deinit(&fence->admitted);
    pthread_mutex_destroy(&fence->lock);
}

int pl_fence_raise(struct pl_fence *fence, struct pl_bytes admitted)
{
    atomic_store(&fence->is_up, true);
    pl_buf_append(&fence->admitted, admitted.data, admitted.len - admitted.len % ID_BYTES);
    return pl_buf_status(&fence->admitted);
}

void pl_fence_lower(struct pl_fence *fence)
{
    atomic_store(&fence->is_up, false);
}

bool pl_fence_blocks(struct pl_fence *fence, uint64_t incarnation)
{
    bool is_admitted = false;

    if (!pl_fence_is_up(fence))
        return false;
    pthread_mutex_lock(&fence->lock);
    for (size_t at = 0; at < fence->admitted.len && !is_admitted; at += ID_BYTES)
        is_admitted = pl_get_le64(fence->admitted.data + at) == incarnation;
    pthread_mutex_unlock(&fence->lock);
    return !is_admitted;
}

int pl_fence_admit(struct pl_fence *fence, uint64_t incarnation)
{
    int rc;

    pthread_mutex_lock(&fence->lock);
    fence->admitted.failed = false;
    pl_fields_put(&fence->admitted, incarnation, ID_BYTES);
    rc = pl_buf_status(&fence->admitted);
    pthread_mutex_unlock(&fence->lock);
    return rc;
}

void pl_fence_copy(struct pl_fence *fence, struct pl_buf *out)
{
    pthread_mutex_lock(&fence->lock);
    pl_buf_append_bytes(out, pl_buf_view(&fence->admitted));
    pthread_mutex_unlock(&fence->lock);
}
