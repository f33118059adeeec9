/* SPDX-License-Identifier: MIT */
#include "storage/journal/journal_pool.h"

#include <stdlib.h>

enum { GROWTH = 4, MARGIN_SHARE = 8 };

void pl_journal_pool_init(struct pl_journal_pool *pool, const struct pl_journal_files *files,
                          uint64_t segment_bytes)
{
    *pool = (struct pl_journal_pool){ .files = files, .segment_bytes = segment_bytes };
    pthread_mutex_init(&pool->lock, NULL);
    pthread_mutex_init(&pool->making, NULL);
}

void pl_journal_pool_deinit(struct pl_journal_pool *pool)
{
    for (size_t i = 0; i < pool->spare_count; i++)
        pl_journal_segment_close(pool->files, &pool->spares[i]);
    free(pool->trimmed);
    pthread_mutex_destroy(&pool->lock);
    pthread_mutex_destroy(&pool->making);
}

static void put(struct pl_journal_pool *pool, const struct pl_journal_segment *spare)
{
    pthread_mutex_lock(&pool->lock);
    PL_ASSERT(pool->spare_count < PL_JOURNAL_SPARES_MAX);
    pool->spares[pool->spare_count++] = *spare;
    pool->full = false;
    pthread_mutex_unlock(&pool->lock);
}

static size_t spare_count(struct pl_journal_pool *pool)
{
    size_t count;

    pthread_mutex_lock(&pool->lock);
    count = pool->spare_count;
    pthread_mutex_unlock(&pool->lock);
    return count;
}

int pl_journal_pool_adopt(struct pl_journal_pool *pool, uint64_t number, struct pl_reason *why)
{
    struct pl_journal_segment spare = { 0 };
    int rc;

    if (number >= pool->next_number)
        pool->next_number = number + 1;
    rc = pl_journal_segment_open(pool->files, number, ".reserve", &spare, why);
    if (rc != 0)
        return rc;
    if (pool->spare_count < PL_JOURNAL_SPARES_KEPT &&
        spare.bytes > PL_JOURNAL_DATA_OFFSET + PL_JOURNAL_RECORD_HEADER_BYTES) {
        put(pool, &spare);
        return 0;
    }
    pl_journal_segment_close(pool->files, &spare);
    return pl_journal_segment_remove(pool->files, number, ".reserve", why);
}

/* ---- Making ---- */

static uint64_t next_bytes(const struct pl_journal_pool *pool, uint64_t record_bytes)
{
    uint64_t grown = pool->made_bytes * GROWTH;
    uint64_t bytes = grown < pool->segment_bytes ? grown : pool->segment_bytes;
    uint64_t least = PL_JOURNAL_DATA_OFFSET + record_bytes + PL_JOURNAL_RECORD_HEADER_BYTES;

    return bytes > least ? bytes : (least + 4095) & ~UINT64_C(4095);
}

/* Ask for the free bytes first. Filling a disk to its last byte would harm all its users. */
static int check_space(struct pl_journal_pool *pool, uint64_t bytes, struct pl_reason *why)
{
    const struct pl_journal_files *files = pool->files;
    uint64_t left;
    int rc = pl_disk_free_bytes(files->disk, files->dir, &left, why);

    if (rc != 0)
        return rc;
    if (left < bytes + bytes / MARGIN_SHARE || left - bytes < atomic_load(&pool->leave_free_bytes))
        return pl_reason_set(why, PL_EFULL,
                             "%s: a journal segment of %llu bytes does not fit into the %llu left",
                             files->dir, (unsigned long long)bytes, (unsigned long long)left);
    return 0;
}

static int make(struct pl_journal_pool *pool, uint64_t record_bytes, struct pl_reason *why)
{
    uint64_t bytes = next_bytes(pool, record_bytes);
    struct pl_journal_segment spare;
    int rc;

    if (spare_count(pool) == PL_JOURNAL_SPARES_MAX)
        return pl_reason_set(why, PL_EFULL, "%s: too many journal segments wait to be used",
                             pool->files->dir);
    rc = check_space(pool, bytes, why);
    if (rc == 0)
        rc = pl_journal_segment_make(pool->files, pool->next_number, bytes, &pool->is_urgent, &spare, why);
    if (rc != 0)
        return rc;
    pool->next_number++;
    if (bytes <= pool->segment_bytes)
        pool->made_bytes = bytes;
    put(pool, &spare);
    return 0;
}

static int make_or_note(struct pl_journal_pool *pool, uint64_t record_bytes, struct pl_reason *why)
{
    int rc = make(pool, record_bytes, why);

    if (rc == PL_EFULL) {
        pthread_mutex_lock(&pool->lock);
        pool->full = true;
        pthread_mutex_unlock(&pool->lock);
    }
    return rc;
}

static uint64_t spare_room(struct pl_journal_pool *pool)
{
    uint64_t room = 0;

    pthread_mutex_lock(&pool->lock);
    for (size_t i = 0; i < pool->spare_count; i++)
        room += pl_journal_segment_room(&pool->spares[i]);
    pthread_mutex_unlock(&pool->lock);
    return room;
}

int pl_journal_pool_provide(struct pl_journal_pool *pool, uint64_t room_bytes, uint64_t record_bytes,
                            struct pl_reason *why)
{
    int rc = 0;

    if (spare_room(pool) >= room_bytes)
        return 0;
    if (pl_journal_pool_full(pool))
        return PL_EFULL;
    /* The worker may be making one: then that is waited for, and no second one is made. */
    pthread_mutex_lock(&pool->making);
    if (spare_room(pool) < room_bytes)
        rc = make_or_note(pool, record_bytes, why);
    pthread_mutex_unlock(&pool->making);
    return rc;
}

/* ---- Taking ---- */

static bool take(struct pl_journal_pool *pool, uint64_t record_bytes, struct pl_journal_segment *spare)
{
    bool found = false;

    pthread_mutex_lock(&pool->lock);
    for (size_t i = 0; i < pool->spare_count && !found; i++) {
        if (pl_journal_segment_room(&pool->spares[i]) < record_bytes)
            continue;
        *spare = pool->spares[i];
        pool->spare_count--;
        memmove(&pool->spares[i], &pool->spares[i + 1], (pool->spare_count - i) * sizeof *spare);
        found = true;
    }
    pthread_mutex_unlock(&pool->lock);
    return found;
}

int pl_journal_pool_take(struct pl_journal_pool *pool, uint64_t record_bytes,
                         struct pl_journal_segment *spare, struct pl_reason *why)
{
    int rc = 0;

    if (take(pool, record_bytes, spare))
        return 0;
    pl_journal_pool_set_urgent(pool, true);
    /* The worker may be making one: then that is waited for, and no second one is made. */
    pthread_mutex_lock(&pool->making);
    while (rc == 0 && !take(pool, record_bytes, spare))
        rc = make_or_note(pool, record_bytes, why);
    pthread_mutex_unlock(&pool->making);
    return rc;
}

bool pl_journal_pool_full(struct pl_journal_pool *pool)
{
    bool full;

    pthread_mutex_lock(&pool->lock);
    full = pool->full;
    pthread_mutex_unlock(&pool->lock);
    return full;
}

bool pl_journal_pool_is_ahead(struct pl_journal_pool *pool)
{
    bool ahead;

    pthread_mutex_lock(&pool->lock);
    ahead = pool->spare_count > 0 || pool->full;
    pthread_mutex_unlock(&pool->lock);
    return ahead;
}

/* ---- Trimmed segments ---- */

static int reserve_trimmed(struct pl_journal_pool *pool)
{
    size_t capacity = pool->trimmed_capacity + 16;
    struct pl_journal_segment *grown;

    if (pool->trimmed_count < pool->trimmed_capacity)
        return 0;
    grown = realloc(pool->trimmed, capacity * sizeof *grown);
    if (grown == NULL)
        return PL_ENOMEM;
    pool->trimmed = grown;
    pool->trimmed_capacity = capacity;
    return 0;
}

bool pl_journal_pool_trim(struct pl_journal_pool *pool, const struct pl_journal_segment *segment)
{
    bool room;

    pthread_mutex_lock(&pool->lock);
    room = reserve_trimmed(pool) == 0;
    if (room)
        pool->trimmed[pool->trimmed_count++] = *segment;
    pthread_mutex_unlock(&pool->lock);
    return room;
}

bool pl_journal_pool_wants(struct pl_journal_pool *pool, bool low)
{
    bool wants;

    pthread_mutex_lock(&pool->lock);
    wants = pool->trimmed_count > 0 || (low && pool->spare_count == 0 && !pool->full);
    pthread_mutex_unlock(&pool->lock);
    return wants;
}

static bool oldest_trimmed(struct pl_journal_pool *pool, struct pl_journal_segment *segment)
{
    bool any;

    pthread_mutex_lock(&pool->lock);
    any = pool->trimmed_count > 0;
    if (any)
        *segment = pool->trimmed[0];
    pthread_mutex_unlock(&pool->lock);
    return any;
}

static void forget_trimmed(struct pl_journal_pool *pool)
{
    pthread_mutex_lock(&pool->lock);
    pool->trimmed_count--;
    memmove(pool->trimmed, pool->trimmed + 1, pool->trimmed_count * sizeof pool->trimmed[0]);
    pthread_mutex_unlock(&pool->lock);
}

static int discard(struct pl_journal_pool *pool, const struct pl_journal_segment *old, struct pl_reason *why)
{
    int rc = pl_journal_segment_remove(pool->files, old->number, ".journal", why);

    if (rc == 0)
        forget_trimmed(pool);
    return rc;
}

int pl_journal_pool_clear(struct pl_journal_pool *pool)
{
    struct pl_journal_segment old;
    int rc = 0;

    while (rc == 0 && oldest_trimmed(pool, &old))
        rc = discard(pool, &old, NULL);
    while (rc == 0 && pool->spare_count > 0) {
        struct pl_journal_segment *spare = &pool->spares[--pool->spare_count];

        pl_journal_segment_close(pool->files, spare);
        rc = pl_journal_segment_remove(pool->files, spare->number, ".reserve", NULL);
    }
    return rc;
}

static int recycle(struct pl_journal_pool *pool, const struct pl_journal_segment *old, struct pl_reason *why)
{
    struct pl_journal_segment spare = { 0 };
    int rc = pl_journal_segment_open(pool->files, old->number, ".journal", &spare, why);

    if (rc != 0)
        return rc;
    rc = pl_journal_segment_recycle(pool->files, old->number, pool->next_number, why);
    if (rc != 0) {
        pl_journal_segment_close(pool->files, &spare);
        return rc;
    }
    spare.number = pool->next_number++;
    pool->made_bytes = old->bytes;
    forget_trimmed(pool);
    put(pool, &spare);
    return 0;
}

/* Oldest first, with a sync for each name. So the journal has no gap after a crash at any point. */
static int reuse_trimmed(struct pl_journal_pool *pool, struct pl_reason *why)
{
    struct pl_journal_segment old;

    while (oldest_trimmed(pool, &old)) {
        bool keep = old.bytes == pool->segment_bytes &&
                    spare_count(pool) < PL_JOURNAL_SPARES_KEPT + atomic_load(&pool->extra_spares);
        int rc = keep ? recycle(pool, &old, why) : discard(pool, &old, why);

        if (rc != 0)
            return rc;
    }
    return 0;
}

/* A spare may be left, and have been too small for what found the disk full: only another one shows that there is room again. */
int pl_journal_pool_prepare(struct pl_journal_pool *pool, struct pl_reason *why)
{
    int rc;

    pthread_mutex_lock(&pool->making);
    rc = reuse_trimmed(pool, why);
    if (rc == 0 && (spare_count(pool) == 0 || pl_journal_pool_full(pool)))
        rc = make_or_note(pool, 0, why);
    pthread_mutex_unlock(&pool->making);
    return rc;
}
