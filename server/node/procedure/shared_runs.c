/* SPDX-License-Identifier: MIT */
#include "node/procedure/shared_runs.h"

#include "base/timed_wait.h"
#include "model/caller.h"

#include <stdlib.h>
#include <xxhash.h>

enum {
    USED_BYTES_MAX = 8 << 20,
    /* Nothing validates the time of day. Nor are other groups' items validated while a call only waits. */
    UNCHECKED_AGE_MS_MAX = 100,
};

/* Its views point behind it. */
struct pl_shared_run {
    const struct pl_routine *routine; /* only compared */
    uint64_t reloads, tables_version;
    bool is_public, has_read_clock;
    uint64_t began_ns;
    int64_t until_ms;
    struct pl_bytes args, result;
    struct pl_reply_reads reads;
    char hash[PL_LIVE_HASH_DIGITS];
};

static size_t size_of(const struct pl_shared_run *earlier)
{
    return sizeof *earlier + earlier->args.len + earlier->result.len + earlier->reads.entries.len;
}

void pl_shared_runs_deinit(struct pl_shared_runs *shared)
{
    for (size_t i = 0; i < PL_SHARED_RUNS; i++)
        free(shared->all[i]);
    *shared = (struct pl_shared_runs){ 0 };
}

static struct pl_shared_run **slot_of(struct pl_shared_runs *shared, const struct pl_live_run *run)
{
    struct pl_bytes args = run->call->asked.item.bytes;
    uint64_t seed = (uintptr_t)run->routine + pl_call_is_public(run->call);

    return &shared->all[XXH3_64bits_withSeed(args.data, args.len, seed) % PL_SHARED_RUNS];
}

/* After a conflict, a run has a seed of its own. */
static bool has_usual_seed(const struct pl_live_run *run)
{
    return run->runner->options.conflicts == 0;
}

static uint64_t tables_version_of(const struct pl_live_run *run)
{
    return run->runner->executor->tables(run->runner->executor)->version;
}

static bool is_same_read(const struct pl_shared_run *earlier, const struct pl_live_run *run)
{
    return earlier->routine == run->routine && earlier->reloads == run->runner->options.wait->reloads &&
           earlier->is_public == pl_call_is_public(run->call) &&
           pl_bytes_equal(earlier->args, run->call->asked.item.bytes) &&
           earlier->tables_version == tables_version_of(run);
}

static bool is_recent(const struct pl_shared_run *earlier, const struct pl_live_run *run)
{
    struct pl_executor *executor = run->runner->executor;
    const struct pl_wait *wait = run->runner->options.wait;

    if (earlier->until_ms != 0 && earlier->until_ms <= wait->began_ms)
        return false;
    if ((earlier->has_read_clock || executor->is_spread(executor)) &&
        pl_timed_wait_passed(wait->run_began_ns, earlier->began_ns, UNCHECKED_AGE_MS_MAX))
        return false;
    return earlier->began_ns > run->previous_run_ns ||
           (!wait->was_woken &&
            pl_bytes_equal(pl_live_read_seen_hash(run->call), pl_bytes(earlier->hash, sizeof earlier->hash)));
}

bool pl_shared_runs_take(struct pl_shared_runs *shared, const struct pl_live_run *run,
                         struct pl_bytes *result)
{
    const struct pl_shared_run *earlier = *slot_of(shared, run);

    if (earlier == NULL || !has_usual_seed(run) || !is_same_read(earlier, run) || !is_recent(earlier, run))
        return false;
    if (earlier->reads.entries.len > 0 && !pl_read_set_merge(&run->runner->reads, &earlier->reads))
        return false;
    run->runner->options.wait->until_ms = earlier->until_ms;
    *result = earlier->result;
    return true;
}

static struct pl_bytes place(char **to, struct pl_bytes bytes)
{
    struct pl_bytes copy = pl_bytes(*to, bytes.len);

    if (bytes.len > 0)
        memcpy(*to, bytes.data, bytes.len);
    *to += bytes.len;
    return copy;
}

static struct pl_reply_reads own_reads_of(const struct pl_live_run *run)
{
    const struct pl_read_set *all = &run->runner->reads;
    const struct pl_reply_reads *before = &run->reads_before;
    size_t len = all->entries.len - before->entries.len;

    return (struct pl_reply_reads){ len == 0 ? pl_str("")
                                             : pl_bytes(all->entries.data + before->entries.len, len),
                                    all->item_count - before->item_count,
                                    all->size_bytes - before->size_bytes };
}

/* That read is only among those before the function, so the others would not wait for a change of it. */
static bool has_read_own_session(const struct pl_live_run *run)
{
    return run->reads_before.entries.len > 0 && run->runner->reads.repeats_first;
}

void pl_shared_runs_remember(struct pl_shared_runs *shared, const struct pl_live_run *run,
                             struct pl_bytes result, const char hash[PL_LIVE_HASH_DIGITS],
                             bool has_read_clock)
{
    const struct pl_wait *wait = run->runner->options.wait;
    struct pl_shared_run **slot = slot_of(shared, run);
    struct pl_shared_run made;
    char *to;

    if (!has_usual_seed(run) || run->runner->has_unvalidated || has_read_own_session(run) ||
        pl_buf_status(&run->runner->reads.entries) != 0)
        return;
    made = (struct pl_shared_run){ .routine = run->routine,
                                   .reloads = wait->reloads,
                                   .tables_version = tables_version_of(run),
                                   .is_public = pl_call_is_public(run->call),
                                   .has_read_clock = has_read_clock,
                                   .began_ns = wait->run_began_ns,
                                   .until_ms = wait->until_ms,
                                   .args = run->call->asked.item.bytes,
                                   .result = result,
                                   .reads = own_reads_of(run) };
    memcpy(made.hash, hash, sizeof made.hash);
    shared->used_bytes -= *slot == NULL ? 0 : size_of(*slot);
    free(*slot);
    *slot = NULL;
    if (shared->used_bytes + size_of(&made) > USED_BYTES_MAX)
        pl_shared_runs_deinit(shared);
    *slot = malloc(size_of(&made));
    if (*slot == NULL)
        return;
    to = (char *)(*slot + 1);
    made.args = place(&to, made.args);
    made.result = place(&to, made.result);
    made.reads.entries = place(&to, made.reads.entries);
    **slot = made;
    shared->used_bytes += size_of(&made);
}
