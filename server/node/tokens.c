/* SPDX-License-Identifier: MIT */
#include "node/tokens.h"

#include "engine/shard/maintain.h"
#include "node/internal.h"

#include <semaphore.h>

struct forgetting {
    struct pl_driver_job job;
    int rc;
    sem_t done;
};

static void forget(struct pl_shard *shard, struct pl_driver_job *job)
{
    struct forgetting *forgetting = pl_container_of(job, struct forgetting, job);

    forgetting->rc = pl_shard_forget_tokens(shard);
    sem_post(&forgetting->done);
}

int pl_node_forget_tokens(struct pl_node *node)
{
    struct forgetting forgetting = { .job.body = forget };
    struct pl_host *host = pl_host_hold(node);

    if (host == NULL)
        return PL_ENOTLEADER;
    sem_init(&forgetting.done, 0, 0);
    pl_driver_run(host->replica->driver, &forgetting.job);
    while (sem_wait(&forgetting.done) != 0)
        continue; /* a signal */
    sem_destroy(&forgetting.done);
    pl_host_release(host);
    return forgetting.rc;
}
