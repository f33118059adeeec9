/* SPDX-License-Identifier: MIT */
#include "node/digest.h"

#include "base/timed_wait.h"
#include "engine/shard/applier.h"
#include "engine/shard/heads.h"
#include "engine/shard/health.h"
#include "engine/shard/state_receiver.h"
#include "node/internal.h"
#include "storage/disk/xxh3.h"

#include <stdlib.h>

enum {
    IDLE_MS = 200, /* a log that has not grown for so long may never reach the entry */
    IDLE_WAITS_MAX = 10,
    RECORD_BYTES_MIN = 256, /* a small record counts as this much */
};

/* ---- a snapshot at one entry -------------------------------------------------------------------------- */

struct pinning {
    struct pl_driver_job begin, cancel;
    struct pl_entry_hook hook;
    struct pl_snapshot *snapshot;
    struct pl_digest_answer *answer;

    pthread_mutex_t lock; /* of the flags */
    pthread_cond_t changed;
    bool is_decided, is_cancelled;
};

static void set_flag(struct pinning *pinning, bool *flag)
{
    pthread_mutex_lock(&pinning->lock);
    *flag = true;
    pthread_cond_signal(&pinning->changed);
    pthread_mutex_unlock(&pinning->lock);
}

static bool await_flag(struct pinning *pinning, const bool *flag)
{
    struct timespec until = pl_timed_wait_end(IDLE_MS * PL_MS_NS);
    bool is_set;

    pthread_mutex_lock(&pinning->lock);
    while (!*flag && pthread_cond_timedwait(&pinning->changed, &pinning->lock, &until) == 0)
        continue;
    is_set = *flag;
    pthread_mutex_unlock(&pinning->lock);
    return is_set;
}

static enum pl_digest_status status_of(int rc)
{
    if (rc == PL_ECORRUPT)
        return PL_DIGEST_DAMAGED;
    return rc == 0 ? PL_DIGEST_DONE : rc == PL_EIO ? PL_DIGEST_UNREADABLE : PL_DIGEST_BUSY;
}

/* This function and the next two run on the shard's thread. */
static void pin(struct pl_shard *shard, struct pl_entry_hook *hook)
{
    struct pinning *pinning = pl_container_of(hook, struct pinning, hook);
    struct pl_digest_answer *answer = pinning->answer;

    answer->entry = pl_shard_applied(shard)->entry;
    if (pl_shard_is_receiving(shard) || pl_shard_has_failed(shard))
        answer->status = PL_DIGEST_ABSENT;
    else if (answer->entry != hook->entry)
        answer->status = PL_DIGEST_AHEAD;
    else
        answer->status = status_of(pl_snapshot_renew(pinning->snapshot));
    if (answer->status == PL_DIGEST_DONE)
        pl_snapshot_pin(pinning->snapshot);
    set_flag(pinning, &pinning->is_decided);
}

static void begin_pinning(struct pl_shard *shard, struct pl_driver_job *job)
{
    struct pinning *pinning = pl_container_of(job, struct pinning, begin);

    if (pl_shard_applied(shard)->entry >= pinning->hook.entry)
        pin(shard, &pinning->hook);
    else
        pl_shard_add_entry_hook(shard, &pinning->hook);
}

static void cancel_pinning(struct pl_shard *shard, struct pl_driver_job *job)
{
    struct pinning *pinning = pl_container_of(job, struct pinning, cancel);

    pl_shard_remove_entry_hook(shard, &pinning->hook);
    set_flag(pinning, &pinning->is_cancelled);
}

/* False: the hook may still be in the shard's list. */
static bool await_entry(struct pinning *pinning, struct pl_driver *driver)
{
    for (int i = 0; i < IDLE_WAITS_MAX; i++) {
        uint64_t applied = pl_driver_stats(driver).applied_entry;

        if (await_flag(pinning, &pinning->is_decided))
            return true;
        if (pl_driver_stats(driver).last_entry == applied)
            break;
    }
    return false;
}

static void pin_at(struct pl_driver *driver, uint64_t entry, struct pl_snapshot *snapshot,
                   struct pl_digest_answer *answer)
{
    struct pinning pinning = { .begin.body = begin_pinning,
                               .cancel.body = cancel_pinning,
                               .hook = { .entry = entry, .applied = pin },
                               .snapshot = snapshot,
                               .answer = answer };

    answer->status = PL_DIGEST_BEHIND;
    pthread_mutex_init(&pinning.lock, NULL);
    pl_timed_wait_cond_init(&pinning.changed);
    pl_driver_run(driver, &pinning.begin);
    if (!await_entry(&pinning, driver)) {
        pl_driver_run(driver, &pinning.cancel);
        while (!await_flag(&pinning, &pinning.is_cancelled))
            continue;
    }
    pthread_cond_destroy(&pinning.changed);
    pthread_mutex_destroy(&pinning.lock);
}

/* ---- the actions -------------------------------------------------------------------------------------- */

static uint64_t add_to_digest(uint64_t digest, struct pl_bytes bytes)
{
    return pl_xxh3_seeded(bytes, digest);
}

static int hash_range(struct pl_snapshot *snapshot, const struct pl_digest_request *request,
                      struct pl_digest_answer *answer)
{
    /* No key is empty, or less than a zero byte. */
    struct pl_bytes key = request->from.len > 0 ? pl_key_view(&request->from) : pl_bytes("", 1), value;
    size_t bytes = 0;
    int rc = pl_snapshot_seek(snapshot, key, &key, &value);

    for (; rc == 0; rc = pl_snapshot_next(snapshot, &key, &value)) {
        if (pl_heads_is_in(key))
            continue;
        if (bytes > request->bytes)
            break;
        answer->digest = add_to_digest(add_to_digest(answer->digest, key), value);
        bytes += key.len + value.len > RECORD_BYTES_MIN ? key.len + value.len : RECORD_BYTES_MIN;
    }
    if (rc != 0)
        return rc == PL_ENOTFOUND ? 0 : rc;
    if (key.len > sizeof answer->next.bytes)
        return PL_ECORRUPT;
    answer->next.len = (uint16_t)key.len;
    memcpy(answer->next.bytes, key.data, key.len);
    return 0;
}

static void read_range(struct pl_host *host, const struct pl_digest_request *request,
                       struct pl_digest_answer *answer)
{
    struct pl_snapshot *snapshot = NULL;

    answer->status = status_of(pl_snapshot_open(host->replica->state, &snapshot));
    if (answer->status == PL_DIGEST_DONE)
        pin_at(host->replica->driver, request->entry, snapshot, answer);
    if (answer->status == PL_DIGEST_DONE && request->from.len == 0)
        answer->status = status_of(pl_snapshot_verify_names(snapshot, NULL));
    if (answer->status == PL_DIGEST_DONE)
        answer->status = status_of(hash_range(snapshot, request, answer));
    pl_snapshot_close(snapshot);
    if (answer->status == PL_DIGEST_DONE && answer->next.len == 0)
        atomic_store(&host->scrubbed_ns, pl_clock_monotonic_ns(&host->node->options.clock));
}

static void reject_state(struct pl_shard *shard, struct pl_driver_job *job)
{
    pl_shard_reject_state(shard);
    free(job);
}

static enum pl_digest_status reject(struct pl_host *host)
{
    struct pl_driver_job *job = malloc(sizeof *job);

    if (job == NULL)
        return PL_DIGEST_BUSY;
    *job = (struct pl_driver_job){ .body = reject_state };
    pl_driver_run(host->replica->driver, job);
    return PL_DIGEST_DONE;
}

void pl_digest_serve(struct pl_node *node, const struct pl_digest_request *request,
                     struct pl_digest_answer *out)
{
    struct pl_host *host = pl_host_hold_group(node, request->group);

    *out = (struct pl_digest_answer){ .status = PL_DIGEST_DONE };
    if (host == NULL || host->replica->member_id != request->replica ||
        !pl_role_is_whole(host->replica->role))
        out->status = PL_DIGEST_ABSENT;
    else if (pl_role_is_corrupt(host->replica->role))
        out->status = PL_DIGEST_DAMAGED;
    else if (request->action == PL_DIGEST_READ)
        read_range(host, request, out);
    else if (request->action == PL_DIGEST_REJECT)
        out->status = reject(host);
    else
        out->entry = pl_role_applied(host->replica->role);
    pl_host_release(host);
}
