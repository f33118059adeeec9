/* SPDX-License-Identifier: MIT */
#include "engine/shard/memory.h"

#include "base/machine.h"
#include "engine/shard/checkpoint.h"
#include "engine/shard/health.h"
#include "engine/shard/internal.h"

enum {
    SHARE_BYTES_MIN = 1 << 20,
    CHECKPOINT_BYTES_MIN = 64 << 20,
    STORE_DIVISOR =
        3, /* even if a checkpoint rewrites the whole store, that is only three times its journal */
    DISK_DIVISOR = 16, /* each small write may need a new page, while the last checkpoint keeps the old one */
    ACTIVE_FACTOR_MAX = 2,     /* times the journal bytes between two checkpoints */
    RUN_BYTES_MAX = 256 << 20, /* of journal for one run: a restart replays that in two seconds */
    RUN_SHARE_DIVISOR = 4,
    FLUSH_DISK_DIVISOR = 4, /* two flushes are pending, and each may pass its limit until the next tick */
    FLUSH_DISK_BYTES_MIN = 4 << 20,
    READ_AROUND_BYTES_MIN = 32 << 20, /* a smaller store has too few pages for their faults to matter */
    /* The page cache can hold so many, because the default budget is an eighth of the memory. */
    CACHED_SHARES = 3,
};

static uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* Beyond memory, both the flush and the writes wait for the disk. With equal halves, neither rests while the other works. */
static uint64_t frozen_bytes_max(const struct pl_memory_limits *limits)
{
    return limits->share_bytes / 8 * (limits->is_beyond_memory ? 4 : 5);
}

/* A run costs the same for each record however many it has, so it need not be large. */
static uint64_t run_bytes(const struct pl_shard *shard)
{
    uint64_t bytes = smaller(shard->memory_limits.share_bytes / RUN_SHARE_DIVISOR, RUN_BYTES_MAX);
    uint64_t after_bytes = shard->options.settings.runs_after_bytes;

    if (shard->room.disk_free_bytes / DISK_DIVISOR < bytes)
        bytes = smaller(bytes, CHECKPOINT_BYTES_MIN);
    return after_bytes != 0 ? smaller(bytes, after_bytes) : bytes;
}

/* The journal may take its next segment at any time. */
static uint64_t flush_disk_bytes_max(const struct pl_store_room *room)
{
    uint64_t bytes = room->disk_free_bytes + room->headroom_bytes;

    return FLUSH_DISK_BYTES_MIN + (bytes - smaller(bytes, PL_JOURNAL_SEGMENT_BYTES)) / FLUSH_DISK_DIVISOR;
}

static uint64_t machine_bytes(void)
{
    static _Atomic uint64_t bytes; /* reading it opens several files */

    if (bytes == 0)
        bytes = pl_machine_memory_bytes();
    return bytes;
}

/* A budget above the default takes its memory from the page cache, so it says nothing about what that can hold. */
static bool fits_page_cache(const struct pl_shard *shard, uint64_t live_bytes, uint64_t shard_count)
{
    return live_bytes <= CACHED_SHARES * shard->memory_limits.share_bytes &&
           live_bytes * shard_count + shard->options.settings.memory_bytes <= machine_bytes() / 2;
}

void pl_shard_set_memory_limits(struct pl_shard *shard, const struct pl_store_room *room)
{
    const struct pl_shard_options *options = &shard->options;
    struct pl_memory_limits *limits = &shard->memory_limits;
    uint64_t spare_bytes = smaller(room->disk_free_bytes, room->map_bytes_max - room->used_bytes);
    uint64_t wanted = smaller(room->live_bytes / STORE_DIVISOR, spare_bytes / DISK_DIVISOR);
    uint64_t shard_count = options->shard_count == NULL ? 1 : atomic_load(options->shard_count);

    limits->share_bytes = options->settings.memory_bytes / shard_count;
    if (limits->share_bytes < SHARE_BYTES_MIN)
        limits->share_bytes = SHARE_BYTES_MIN;
    shard->room = *room;
    limits->has_runs = pl_store_runs(shard->files.store).is_used;
    limits->is_beyond_memory = !limits->has_runs && room->live_bytes > CACHED_SHARES * limits->share_bytes &&
                               room->live_bytes * shard_count > machine_bytes();
    if (limits->has_runs)
        wanted = run_bytes(shard);
    limits->is_store_large =
        (limits->has_runs || wanted > CHECKPOINT_BYTES_MIN) && options->checkpoint_journal_bytes == 0;
    if (!limits->is_store_large)
        wanted =
            options->checkpoint_journal_bytes != 0 ? options->checkpoint_journal_bytes : CHECKPOINT_BYTES_MIN;
    limits->checkpoint_bytes = smaller(wanted, frozen_bytes_max(limits));
    limits->flush_disk_bytes = flush_disk_bytes_max(room);
    pl_store_set_read_around(shard->files.store, !limits->has_runs &&
                                                     room->live_bytes >= READ_AROUND_BYTES_MIN &&
                                                     fits_page_cache(shard, room->live_bytes, shard_count));
    pl_journal_keep_spares(shard->files.journal, limits->is_store_large ? limits->checkpoint_bytes : 0);
}

/* Each key may lie in another page, which the flush copies. */
static uint64_t tree_flush_bytes(const struct pl_shard *shard, uint64_t bytes, uint64_t count)
{
    return PL_FLUSH_FACTOR * bytes +
           smaller(count * pl_store_page_bytes(shard->files.store), shard->room.live_bytes);
}

static uint64_t next_flush_bytes(const struct pl_shard *shard)
{
    return tree_flush_bytes(shard, pl_state_active_bytes(shard->state), pl_state_active_count(shard->state));
}

uint64_t pl_shard_memory_disk_bytes(const struct pl_shard *shard)
{
    const struct pl_state *state = shard->state;

    if (shard->memory_limits.has_runs)
        return PL_FLUSH_FACTOR * pl_state_active_bytes(state);
    if (pl_state_frozen_count(state) == 0)
        return next_flush_bytes(shard);
    return next_flush_bytes(shard) +
           tree_flush_bytes(shard, pl_state_frozen_bytes(state), pl_state_frozen_count(state));
}

bool pl_shard_memory_outgrows_disk(const struct pl_shard *shard)
{
    return !shard->memory_limits.has_runs && next_flush_bytes(shard) >= shard->memory_limits.flush_disk_bytes;
}

bool pl_shard_memory_needs_checkpoint(const struct pl_shard *shard)
{
    return pl_shard_unflushed_bytes(shard) >= shard->memory_limits.checkpoint_bytes ||
           pl_state_active_bytes(shard->state) >= frozen_bytes_max(&shard->memory_limits) ||
           pl_shard_memory_outgrows_disk(shard);
}

bool pl_shard_memory_urges_checkpoint(const struct pl_shard *shard)
{
    return pl_state_active_bytes(shard->state) >= shard->memory_limits.share_bytes / RUN_SHARE_DIVISOR &&
           pl_shard_memory_needs_checkpoint(shard);
}

/* A restart may freeze a whole share at once. Writes then get an eighth on top of it. */
static uint64_t active_bytes_max(const struct pl_shard *shard)
{
    const struct pl_memory_limits *limits = &shard->memory_limits;
    uint64_t frozen = smaller(pl_state_frozen_bytes(shard->state), limits->share_bytes / 8 * 7);
    uint64_t room = smaller(limits->share_bytes - frozen, ACTIVE_FACTOR_MAX * limits->checkpoint_bytes);
    double progress = pl_state_flush_progress(shard->state);

    /* A step of compaction ends as soon as a checkpoint is due. Only a disk that hangs lets memory fill meanwhile. */
    if (pl_shard_is_compacting(shard))
        return limits->share_bytes;
    if (!pl_shard_is_starved(shard) && pl_shard_memory_outgrows_disk(shard))
        return 0;
    /* The last part is for the time of the checkpoint's sync. A starved flush does not advance, and only deletes can end that. */
    if (progress >= 1 || pl_shard_is_starved(shard))
        return room;
    return (uint64_t)((double)room * (0.25 + 0.65 * progress));
}

bool pl_shard_memory_has_room(const struct pl_shard *shard)
{
    return !pl_shard_is_flushing(shard) || pl_state_active_bytes(shard->state) < active_bytes_max(shard);
}

bool pl_shard_memory_has_slack(const struct pl_shard *shard)
{
    return !pl_shard_is_flushing(shard) || pl_state_active_bytes(shard->state) < active_bytes_max(shard) / 2;
}

bool pl_shard_is_paced(const struct pl_shard *shard)
{
    return pl_shard_wants_checkpoint(shard) && !pl_shard_memory_has_room(shard);
}
