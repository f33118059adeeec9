/* SPDX-License-Identifier: MIT */
#include "engine/vector/blocks.h"

#include "base/hash_table.h"
#include "base/timed_wait.h"
#include "engine/records/change.h"

#include <stdlib.h>

enum {
    KIND_AT = 2, /* in a key */
    EVICTABLE_MS = 60 * 1000,
    UNUSED_MS = 10 * 60 * 1000,
    TICK_BLOCKS_MAX = 256,
    VERSION_COUNT = 512,
    BLOCK_OVERHEAD_BYTES = 32, /* malloc()'s, and its place in a range's list */
    RANGE_BYTES = 192,         /* with its bucket, and the list at its smallest */
};

/* The blocks of one range, in the order of their keys. They never overlap. */
struct range {
    char prefix[PL_KEY_PREFIX_BYTES];
    struct pl_hash_entry link;
    struct range *older, *newer; /* by their last use */
    uint64_t used_ns;
    struct pl_vector_block **blocks;
    uint32_t count, capacity;
};

struct pl_vector_blocks {
    uint64_t bytes_max;
    const atomic_uint *shard_count;
    _Atomic uint64_t watched; /* a bit for each index that was searched, by its id modulo 64 */
    _Atomic uint64_t bytes;
    atomic_uint generation;

    pthread_mutex_t lock; /* of everything below. Nobody reads the store while holding it */
    struct pl_hash_table ranges;
    struct range *oldest, *newest;
    /* These count the writes to ranges, by their hash. A block is kept only if there was none while it was read. */
    uint64_t versions[VERSION_COUNT];
};

static uint64_t hash_range(const char *key)
{
    return pl_key_hash(pl_bytes(key, PL_KEY_PREFIX_BYTES));
}

static uint64_t index_bit(struct pl_bytes key)
{
    return UINT64_C(1) << pl_get_be32(key.data + PL_KEY_KIND_BYTES) % 64;
}

static uint64_t cost_of(const struct pl_vector_block *block)
{
    return block->size_bytes + BLOCK_OVERHEAD_BYTES;
}

/* ---- one range -------------------------------------------------------------------------------------- */

/* The position of the first block that ends after `key`. */
static uint32_t find_position(const struct range *range, struct pl_bytes key)
{
    uint32_t low = 0, high = range->count;

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        struct pl_bytes to = range->blocks[middle]->to;

        if (to.len > 0 && pl_bytes_compare(to, key) <= 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static void drop_block(struct pl_vector_blocks *blocks, struct range *range, uint32_t position)
{
    atomic_fetch_sub(&blocks->bytes, cost_of(range->blocks[position]));
    pl_vector_block_unref(range->blocks[position]);
    range->count--;
    memmove(range->blocks + position, range->blocks + position + 1,
            (range->count - position) * sizeof *range->blocks);
}

static bool has_room_in_list(struct range *range)
{
    uint32_t capacity = 2 * range->capacity + 2;
    struct pl_vector_block **list;

    if (range->count < range->capacity)
        return true;
    list = realloc(range->blocks, capacity * sizeof *list);
    if (list == NULL)
        return false;
    range->blocks = list;
    range->capacity = capacity;
    return true;
}

static void add_block(struct pl_vector_blocks *blocks, struct range *range, struct pl_vector_block *block)
{
    uint32_t position = find_position(range, block->from);

    while (position < range->count &&
           (block->to.len == 0 || pl_bytes_compare(range->blocks[position]->from, block->to) < 0))
        drop_block(blocks, range, position);
    if (!has_room_in_list(range))
        return;
    memmove(range->blocks + position + 1, range->blocks + position,
            (range->count - position) * sizeof *range->blocks);
    range->blocks[position] = block;
    range->count++;
    atomic_fetch_add(&block->references, 1);
    atomic_fetch_add(&blocks->bytes, cost_of(block));
}

/* ---- all ranges ------------------------------------------------------------------------------------- */

/* The range of `key`, or NULL. */
static struct range *find_range(const struct pl_vector_blocks *blocks, const char *key)
{
    PL_HASH_TABLE_EACH_WITH (at, &blocks->ranges, hash_range(key)) {
        struct range *range = pl_container_of(at, struct range, link);

        if (memcmp(range->prefix, key, PL_KEY_PREFIX_BYTES) == 0)
            return range;
    }
    return NULL;
}

static void unlist(struct pl_vector_blocks *blocks, const struct range *range)
{
    *(range->older != NULL ? &range->older->newer : &blocks->oldest) = range->newer;
    *(range->newer != NULL ? &range->newer->older : &blocks->newest) = range->older;
}

static void list_as_newest(struct pl_vector_blocks *blocks, struct range *range, uint64_t now_ns)
{
    range->used_ns = now_ns;
    range->older = blocks->newest;
    range->newer = NULL;
    *(blocks->newest != NULL ? &blocks->newest->newer : &blocks->oldest) = range;
    blocks->newest = range;
}

/* NULL: no memory. */
static struct range *add_range(struct pl_vector_blocks *blocks, const char *key, uint64_t now_ns)
{
    struct range *range = calloc(1, sizeof *range);

    if (range == NULL)
        return NULL;
    memcpy(range->prefix, key, PL_KEY_PREFIX_BYTES);
    pl_hash_table_add(&blocks->ranges, &range->link, hash_range(key));
    list_as_newest(blocks, range, now_ns);
    atomic_fetch_add(&blocks->bytes, RANGE_BYTES);
    return range;
}

/* Drop one block of the range that was used least recently, or that range once it is empty. */
static void evict_one(struct pl_vector_blocks *blocks)
{
    struct range *range = blocks->oldest;

    if (range->count > 0) {
        drop_block(blocks, range, range->count - 1);
        return;
    }
    pl_hash_table_remove(&blocks->ranges, &range->link);
    unlist(blocks, range);
    atomic_fetch_sub(&blocks->bytes, RANGE_BYTES);
    free(range->blocks);
    free(range);
}

/* Another thread may have read the clock later than the caller. */
static bool has_unused(const struct pl_vector_blocks *blocks, uint64_t now_ns, uint64_t for_ms)
{
    return blocks->oldest != NULL && now_ns > blocks->oldest->used_ns &&
           pl_timed_wait_passed(now_ns, blocks->oldest->used_ns, for_ms);
}

static bool fits(const struct pl_vector_blocks *blocks, uint64_t more_bytes)
{
    uint32_t shares = blocks->shard_count == NULL ? 1 : atomic_load(blocks->shard_count);

    return atomic_load(&blocks->bytes) + more_bytes <= blocks->bytes_max / (shares > 0 ? shares : 1);
}

struct pl_vector_blocks *pl_vector_blocks_new(uint64_t bytes_max, const atomic_uint *shard_count)
{
    struct pl_vector_blocks *blocks = calloc(1, sizeof *blocks);

    if (blocks == NULL)
        return NULL;
    blocks->bytes_max = bytes_max;
    blocks->shard_count = shard_count;
    pthread_mutex_init(&blocks->lock, NULL);
    return blocks;
}

void pl_vector_blocks_free(struct pl_vector_blocks *blocks)
{
    if (blocks == NULL)
        return;
    pl_vector_blocks_reset(blocks);
    pthread_mutex_destroy(&blocks->lock);
    pl_hash_table_deinit(&blocks->ranges);
    free(blocks);
}

/* ---- the shard's thread ----------------------------------------------------------------------------- */

/* An addition, unlike a load, is ordered after the batch's publication. So a first search that is missed here sees the batch. */
uint64_t pl_vector_blocks_watched(struct pl_vector_blocks *blocks)
{
    return atomic_fetch_add(&blocks->watched, 0);
}

static void invalidate_key(struct pl_vector_blocks *blocks, struct pl_bytes key)
{
    struct range *range;
    uint32_t position;

    pthread_mutex_lock(&blocks->lock);
    blocks->versions[hash_range(key.data) % VERSION_COUNT]++;
    range = find_range(blocks, key.data);
    position = range == NULL ? 0 : find_position(range, key);
    if (range != NULL && position < range->count && pl_bytes_compare(range->blocks[position]->from, key) <= 0)
        drop_block(blocks, range, position);
    pthread_mutex_unlock(&blocks->lock);
}

void pl_vector_blocks_invalidate(struct pl_vector_blocks *blocks, uint64_t watched, struct pl_bytes change)
{
    struct pl_effect effect;

    while (pl_change_take(&change, &effect) == 1)
        if (effect.kind != PL_EFFECT_COUNT && effect.key.len >= PL_KEY_PREFIX_BYTES &&
            effect.key.data[KIND_AT] == PL_KIND_LOCAL_INDEX && (watched & index_bit(effect.key)) != 0)
            invalidate_key(blocks, effect.key);
}

void pl_vector_blocks_reset(struct pl_vector_blocks *blocks)
{
    pthread_mutex_lock(&blocks->lock);
    atomic_fetch_add(&blocks->generation, 1);
    for (size_t i = 0; i < VERSION_COUNT; i++)
        blocks->versions[i]++;
    while (blocks->oldest != NULL)
        evict_one(blocks);
    pthread_mutex_unlock(&blocks->lock);
}

/* The share of this cache shrinks when the node opens another shard. */
void pl_vector_blocks_tick(struct pl_vector_blocks *blocks, uint64_t now_ns)
{
    if (atomic_load(&blocks->bytes) == 0)
        return;
    pthread_mutex_lock(&blocks->lock);
    for (int i = 0; i < TICK_BLOCKS_MAX && blocks->oldest != NULL &&
                    (has_unused(blocks, now_ns, UNUSED_MS) || !fits(blocks, 0));
         i++)
        evict_one(blocks);
    pthread_mutex_unlock(&blocks->lock);
}

/* ---- searches --------------------------------------------------------------------------------------- */

uint32_t pl_vector_blocks_generation(const struct pl_vector_blocks *blocks)
{
    return atomic_load(&blocks->generation);
}

uint64_t pl_vector_blocks_bytes(const struct pl_vector_blocks *blocks)
{
    return atomic_load(&blocks->bytes);
}

/* A new reference, or NULL. */
static struct pl_vector_block *look_up(struct pl_vector_blocks *blocks, struct pl_bytes from, uint64_t now_ns)
{
    struct range *range = find_range(blocks, from.data);
    uint32_t position;

    if (range == NULL)
        return NULL;
    unlist(blocks, range);
    list_as_newest(blocks, range, now_ns);
    position = find_position(range, from);
    if (position == range->count || !pl_bytes_equal(range->blocks[position]->from, from))
        return NULL;
    atomic_fetch_add(&range->blocks[position]->references, 1);
    return range->blocks[position];
}

static void keep(struct pl_vector_blocks *blocks, struct pl_vector_block *block, uint64_t now_ns)
{
    uint64_t needed_bytes = cost_of(block) + RANGE_BYTES;
    struct range *range;

    while (!fits(blocks, needed_bytes) && has_unused(blocks, now_ns, EVICTABLE_MS))
        evict_one(blocks);
    if (!fits(blocks, needed_bytes))
        return;
    range = find_range(blocks, block->from.data);
    if (range == NULL)
        range = add_range(blocks, block->from.data, now_ns);
    if (range != NULL)
        add_block(blocks, range, block);
}

int pl_vector_blocks_get(struct pl_vector_blocks *blocks, struct pl_vector_reader *reader,
                         struct pl_bytes from, uint64_t now_ns, struct pl_vector_block **out)
{
    const uint64_t *version = &blocks->versions[hash_range(from.data) % VERSION_COUNT];
    struct pl_vector_block *block;
    uint64_t version_before;
    int rc;

    pthread_mutex_lock(&blocks->lock);
    block = look_up(blocks, from, now_ns);
    version_before = *version;
    pthread_mutex_unlock(&blocks->lock);
    if (block != NULL) {
        *out = block;
        return 0;
    }

    atomic_fetch_or(&blocks->watched, index_bit(from));
    rc = pl_vector_block_read(reader, from, out);
    if (rc != 0)
        return rc;
    pthread_mutex_lock(&blocks->lock);
    if (*version == version_before)
        keep(blocks, *out, now_ns);
    pthread_mutex_unlock(&blocks->lock);
    return 0;
}
